#include "dtkv/client/wire/client_work_body.h"

#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/protocol_queue.h"

_Static_assert (DT_TAKE_MAX == PROTOCOL_TAKE_MAX &&
                    DT_REASON_BYTES_MAX == PROTOCOL_REASON_BYTES_MAX,
                "the public header repeats the limits");

static uint8_t *s_put_reason (uint8_t *place, dt_bytes_t reason)
{
    if (reason.bytes <= DT_REASON_BYTES_MAX) {
        return reason.bytes ? client_put_bytes (place, reason) : msgpack_put_nil (place);
    }
    const uint8_t *text = reason.data;
    uint32_t kept = DT_REASON_BYTES_MAX - 3;
    // A character of UTF-8 has at most three continuation bytes.
    for (int i = 0; i < 3 && (text[kept] & 0xc0) == 0x80; i++) {
        kept--;
    }
    return mempcpy (mempcpy (msgpack_put_bin (place, kept + 3), text, kept), "...", 3);
}

uint8_t *client_put_settle (uint8_t *place, const dt_settle_t *settle)
{
    if (!settle || !client_bytes_valid (settle->reason)) {
        return NULL;
    }
    place = msgpack_put_uint (place, settle->token);
    place = msgpack_put_uint (place, settle->action);
    place = msgpack_put_uint (place, settle->offset);
    place = msgpack_put_uint (place, settle->count ? settle->count : 1);
    const uint64_t usual_ms = settle->action == DT_SETTLE_FAIL ? DT_BACKOFF : 0;
    place = settle->delay_ms == usual_ms ? msgpack_put_nil (place)
                                         : msgpack_put_uint (place, settle->delay_ms);
    return s_put_reason (place, settle->reason);
}

bool dt_result_count (const dt_result_t *result, uint64_t *count)
{
    return dt_result_offset (result, count);
}

bool dt_result_taken (const dt_result_t *result, dt_taken_t *taken)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    (void) client_cursor_enter (&cursor, 7);
    taken->queue_id = msgpack_cursor_uint (&cursor);
    taken->token = msgpack_cursor_uint (&cursor);
    taken->count = msgpack_cursor_uint (&cursor);
    taken->lease_ms = msgpack_cursor_uint (&cursor);
    taken->missed = msgpack_cursor_uint (&cursor);
    taken->blocked = (dt_blocked_t) msgpack_cursor_uint (&cursor);
    taken->unfinished = msgpack_cursor_uint (&cursor);
    return cursor.rc == 0 && taken->lease_ms <= UINT32_MAX;
}

bool client_narrow_to_page (dt_result_t *taken)
{
    msgpack_cursor_t cursor = client_cursor_of (taken);
    const uint32_t more = client_cursor_enter (&cursor, 7);
    client_cursor_skip (&cursor, 7);
    if (more == 0 || msgpack_cursor_take_nil (&cursor) || cursor.rc != 0) {
        return false;
    }
    taken->body = dt_bytes (cursor.place, (size_t) (cursor.end - cursor.place));
    return true;
}

bool dt_result_take_page (const dt_result_t *result, dt_topic_page_t *page, uint64_t *attempt)
{
    if (!dt_result_topic_page (result, page)) {
        return false;
    }
    if (attempt) {
        *attempt = page->first;
    }
    page->topic_id = page->first = 0;
    return true;
}

bool dt_result_jobs (const dt_result_t *result, dt_iterator_t *iterator, bool *more)
{
    return client_read_listing (result, iterator, more);
}

bool dt_job_info_next (dt_iterator_t *iterator, dt_job_info_t *job)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (iterator, &cursor)) {
        return false;
    }
    const uint32_t more = client_cursor_enter (&cursor, 9);
    job->offset = msgpack_cursor_uint (&cursor);
    job->state = (dt_job_state_t) msgpack_cursor_uint (&cursor);
    job->attempts = msgpack_cursor_uint (&cursor);
    job->token = msgpack_cursor_uint (&cursor);
    job->session_id = msgpack_cursor_uint (&cursor);
    job->left_ms = msgpack_cursor_uint (&cursor);
    job->time_ms = msgpack_cursor_uint (&cursor);
    job->cause = (dt_cause_t) msgpack_cursor_uint (&cursor);
    job->reason = client_cursor_value (&cursor);
    client_cursor_skip (&cursor, more);
    return client_cursor_suspend (iterator, &cursor);
}
