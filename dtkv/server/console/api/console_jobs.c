// console_jobs - lists a queue's jobs, shows their messages, and extends and settles them.

#include <sodium.h>

#include "base/dt_text.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "transport/protocol/protocol_queue.h"

static bool s_read_states (console_call_t *call, uint32_t *states)
{
    const char *text;
    if (!console_call_parameter (call, "state", &text)) {
        return false;
    }
    console_word_t word;
    for (text = console_path_word (&word, text); text;) {
        const size_t bytes = strcspn (text, ",");
        unsigned state = 0;
        while (state <= DT_JOB_DEAD && (strlen (topic_job_state (state)) != bytes ||
                                        memcmp (topic_job_state (state), text, bytes) != 0)) {
            state++;
        }
        if (state > DT_JOB_DEAD) {
            return console_invalid (
                call, "state must be held, delayed, ready or dead, or several of them with commas");
        }
        *states |= 1U << state;
        text = text[bytes] ? text + bytes + 1 : NULL;
    }
    return true;
}

// Returns NULL if the reply is malformed.
static json_t *s_show_jobs (const dt_result_t *result)
{
    dt_iterator_t jobs;
    bool has_more;
    if (!dt_result_jobs (result, &jobs, &has_more)) {
        return NULL;
    }
    json_t *items = json_array ();
    uint64_t next = 0;
    for (dt_job_info_t job; dt_job_info_next (&jobs, &job); next = job.offset + 1) {
        json_array_append_new (items, console_json_job (&job));
    }
    return console_json_page (items, &jobs, has_more ? console_json_number (next) : json_null ());
}

static void s_list (console_call_t *call)
{
    dt_job_list_t list = {0};
    uint64_t limit;
    if (!console_call_allows (call, CONSOLE_NAMES ("state", "from", "limit")) ||
        !s_read_states (call, &list.states) ||
        !console_call_number (call, "from", INT64_MAX, &list.offset) ||
        !console_call_limit (call, &limit)) {
        return;
    }
    list.items_max = (uint32_t) limit;
    const int code =
        dt_client_job_list (call->client, &call->queue, &list, NULL, console_reply (call));
    if (!console_call_charge_reply (call, call->result)) {
        return;
    }
    json_t *page = code == DT_SUCCESS ? s_show_jobs (call->result) : NULL;
    if (page) {
        const uint32_t group = call->result->group;
        json_object_set_new (
            page, "group",
            json_integer (group ? group : console_group_of (call->client, call->queue.topic)));
    }
    console_finish_json (call, code, 200, page);
}

static void s_show_message (console_call_t *call)
{
    uint64_t offset = PROTOCOL_OLDEST_WAITING;
    const char *text;
    if (!console_call_allows (call, CONSOLE_NAMES ("message")) ||
        !console_call_parameter (call, "message", &text)) {
        return;
    }
    const bool is_oldest = text && strcmp (text, "oldest") == 0;
    if (!is_oldest && !console_call_number (call, "message", INT64_MAX, &offset)) {
        return;
    }
    dt_topic_page_t page;
    dt_message_t message;
    const int code =
        dt_client_job_read (call->client, &call->queue, offset, NULL, console_reply (call));
    const bool has_page = code == DT_SUCCESS && dt_result_take_page (call->result, &page, NULL);
    const bool is_read = has_page && dt_message_next (&page, &message);
    if (is_oldest && has_page && !is_read) {
        console_refuse (call, 404, DT_NOT_FOUND, "no job is waiting for a worker");
        return;
    }
    console_masks_t masks;
    console_masks_init (&masks, call, console_call_is_from_page (call), false);
    json_t *shown = is_read ? console_show_message (&masks, &message) : NULL;
    console_masks_deinit (&masks);
    console_finish_json (call, code, 200, shown);
}

void console_jobs_get (console_call_t *call)
{
    if (console_call_split (call, NULL)) {
        (console_call_has (call, "message") ? s_show_message : s_list) (call);
    }
}

static int s_send (console_call_t *call, const dt_settle_t *settle)
{
    if (!console_once_marker (call)) {
        return dt_client_settle (call->client, &call->queue, settle, NULL, console_reply (call));
    }
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_settle (txn, &call->queue, settle);
    if (settle->action == DT_SETTLE_FAIL || settle->action == DT_SETTLE_REJECT) {
        console_once_keep_results (call); // The others make no dead letters.
    }
    return console_once_write (call, txn);
}

static void s_settle (console_call_t *call)
{
    dt_settle_t settle = {.action = (dt_settle_action_t) call->variant,
                          .delay_ms = call->variant == DT_SETTLE_FAIL ? DT_BACKOFF : 0};
    uint64_t count = 1;
    if (console_fields_number (call, "token", 1, UINT64_MAX, &settle.token) &&
        console_fields_number (call, "offset", 0, INT64_MAX, &settle.offset) &&
        console_fields_number (call, "count", 1, DT_TAKE_MAX, &count) &&
        console_fields_number (call, "delay_ms", 0, PROTOCOL_QUEUE_MS_MAX, &settle.delay_ms) &&
        console_fields_text (call, "reason", &settle.reason)) {
        settle.count = (uint32_t) count;
        console_finish_number (call, s_send (call, &settle), "dead", dt_result_count);
    }
}

static void s_extend (console_call_t *call)
{
    uint64_t token = 0, lease_ms = 0;
    console_once_exempt (call);
    if (console_fields_number (call, "token", 1, UINT64_MAX, &token) &&
        console_fields_number (call, "lease_ms", PROTOCOL_LEASE_MS_MIN, PROTOCOL_QUEUE_MS_MAX,
                               &lease_ms)) {
        const int code = dt_client_take_extend (call->client, &call->queue, token,
                                                (uint32_t) lease_ms, NULL, console_reply (call));
        console_finish_number (call, code, "count", dt_result_count);
    }
}

static void s_end (console_call_t *call)
{
    uint64_t token = 0;
    if (console_fields_number (call, "token", 1, UINT64_MAX, &token) && console_once_claim (call)) {
        const int code =
            dt_client_take_end (call->client, &call->queue, token, NULL, console_reply (call));
        console_finish_number (call, code, "count", dt_result_count);
    }
}

// The code of an escape such as \ud83d; 0 if there is none at that place.
static unsigned s_escape_at (const dt_buffer_t *text, size_t at)
{
    uint8_t code[2];
    const bool is_escape =
        at + 6 <= text->bytes && memcmp (text->data + at, "\\u", 2) == 0 &&
        sodium_hex2bin (code, 2, (const char *) text->data + at + 2, 4, NULL, NULL, NULL) == 0;
    return is_escape ? code[0] << 8 | code[1] : 0;
}

// A reason quotes whatever a job has choked on, and must not keep the job from being settled. No other field
// of these requests is free text.
static void s_repair_text (dt_buffer_t *text)
{
    enum { HALF = 0xFC00, HIGH = 0xD800, LOW = 0xDC00 };
    for (size_t at = 0, step; at < text->bytes; at += step) {
        const unsigned half = s_escape_at (text, at) & HALF;
        step = text->data[at] == '\\' ? 2 : dt_utf8_length (text->data + at, text->bytes - at);
        if (half == HIGH && (s_escape_at (text, at + 6) & HALF) == LOW) {
            step = 12;
        } else if (half == HIGH || half == LOW) {
            memcpy (text->data + at + 2, (const char[]){'F', 'F', 'F', 'D'}, 4);
        } else if (step == 0) {
            text->data[at] = '?';
        }
    }
}

void console_jobs_post (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"take", console_take, 0, 1, {"do", "count", "wait_ms", "lease_ms", "queue_id"}},
        {"ack", s_settle, DT_SETTLE_ACK, 3, {"do", "token", "offset", "count"}},
        {"fail",
         s_settle,
         DT_SETTLE_FAIL,
         3,
         {"do", "token", "offset", "count", "delay_ms", "reason"}},
        {"reject", s_settle, DT_SETTLE_REJECT, 3, {"do", "token", "offset", "count", "reason"}},
        {"release", s_settle, DT_SETTLE_RELEASE, 3, {"do", "token", "offset", "count", "delay_ms"}},
        {"extend", s_extend, 0, 2, {"do", "token", "lease_ms"}},
        {"end", s_end, 0, 2, {"do", "token"}},
        {0},
    };
    if (console_call_split (call, NULL)) {
        s_repair_text (&call->request->body);
        console_fields_run (call, actions);
    }
}
