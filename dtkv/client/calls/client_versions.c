// The requests about kept versions, and their replies.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_cursor.h"
#include "dtkv/client/wire/client_topic_body.h"

// [ path, number ..., after ? ]
typedef struct {
    dt_operation_t operation;
    dt_bytes_t path;
    uint32_t count;
    uint64_t numbers[2];
    dt_bytes_t after;
} s_request_t;

static int s_send (dt_client_t *self, const s_request_t *request, const dt_call_options_t *options,
                   dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (request->after) || request->after.bytes > UINT16_MAX) {
        return client_refuse (DT_INVALID, "the cursor is not from an earlier result");
    }
    dt_buffer_t body = {0};
    for (uint32_t i = 0; i < request->count; i++) {
        msgpack_write_uint (&body, request->numbers[i]);
    }
    if (request->after.bytes > 0) {
        client_write_value (&body, request->after);
    }
    const int rc =
        client_topic_send (self, request->operation, request->path,
                           body.bytes > 0 ? dt_bytes (body.data, body.bytes) : dt_text (""),
                           request->count + (request->after.bytes > 0), options, callback, user);
    dt_buffer_deinit (&body);
    return rc;
}

int dt_client_versions_set (dt_client_t *self, dt_bytes_t path, dt_versions_limits_t limits,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    const s_request_t request = {
        DT_OPERATION_VERSIONS_SET, path, 2, {limits.count, limits.keep_ms}, {0}};
    WAIT_FOR (self, result_p, s_send, &request, options);
}

int dt_client_versions_list (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                             dt_result_t **result_p)
{
    const s_request_t request = {.operation = DT_OPERATION_VERSIONS_LIST, .path = path};
    WAIT_FOR (self, result_p, s_send, &request, options);
}

int dt_client_versions_log (dt_client_t *self, dt_bytes_t path, dt_versions_cursor_t cursor,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    const s_request_t request = {DT_OPERATION_VERSIONS_LOG, path, 1, {cursor.index}, cursor.path};
    WAIT_FOR (self, result_p, s_send, &request, options);
}

int dt_client_versions_diff (dt_client_t *self, dt_bytes_t path, dt_versions_diff_t diff,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    const s_request_t request = {
        DT_OPERATION_VERSIONS_DIFF,
        path,
        2,
        {diff.index, (diff.is_undo ? 1u + diff.merges_types : 0) + (diff.reports_lost ? 4 : 0)},
        diff.after};
    WAIT_FOR (self, result_p, s_send, &request, options);
}

int dt_client_versions_forget (dt_client_t *self, dt_bytes_t path, dt_versions_cursor_t cursor,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    const s_request_t request = {
        DT_OPERATION_VERSIONS_FORGET, path, 1, {cursor.index}, cursor.path};
    WAIT_FOR (self, result_p, s_send, &request, options);
}

static msgpack_cursor_t s_open (const dt_result_t *result, uint32_t elements)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    (void) client_cursor_enter (&cursor, elements);
    return cursor;
}

static bool s_read_next (msgpack_cursor_t *cursor, dt_versions_cursor_t *next)
{
    next->index = msgpack_cursor_uint (cursor);
    next->path = client_cursor_bytes (cursor);
    return cursor->rc == 0;
}

bool dt_result_versions (const dt_result_t *result, dt_iterator_t *iterator, bool *has_mounts)
{
    msgpack_cursor_t cursor = s_open (result, 2);
    *iterator = client_cursor_items (&cursor);
    client_cursor_skip (&cursor, iterator->left);
    *has_mounts = msgpack_cursor_bool (&cursor);
    return cursor.rc == 0;
}

bool dt_versions_info_next (dt_iterator_t *iterator, dt_versions_info_t *info)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (iterator, &cursor)) {
        return false;
    }
    const uint32_t more = client_cursor_enter (&cursor, 6);
    info->path = client_cursor_bytes (&cursor);
    info->limits.count = msgpack_cursor_uint (&cursor);
    info->limits.keep_ms = msgpack_cursor_uint (&cursor);
    info->oldest_index = msgpack_cursor_uint (&cursor);
    info->versions = msgpack_cursor_uint (&cursor);
    info->bytes = msgpack_cursor_uint (&cursor);
    client_cursor_skip (&cursor, more);
    return client_cursor_suspend (iterator, &cursor);
}

bool dt_result_versions_log (const dt_result_t *result, dt_iterator_t *iterator,
                             dt_versions_cursor_t *next)
{
    msgpack_cursor_t cursor = s_open (result, 3);
    *iterator = client_cursor_items (&cursor);
    client_cursor_skip (&cursor, iterator->left);
    return s_read_next (&cursor, next);
}

static dt_state_t s_read_state (msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_has_bytes (cursor)) {
        return (dt_state_t){DT_STATE_KEY, client_cursor_bytes (cursor)};
    }
    return (dt_state_t){.kind =
                            (dt_state_kind_t) msgpack_cursor_uint_max (cursor, DT_STATE_UNKNOWN)};
}

bool dt_version_next (dt_iterator_t *iterator, dt_version_t *version)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (iterator, &cursor)) {
        return false;
    }
    const uint32_t more = client_cursor_enter (&cursor, 10);
    version->index = msgpack_cursor_uint (&cursor);
    version->time_ms = msgpack_cursor_uint (&cursor);
    version->writer = msgpack_cursor_uint (&cursor);
    version->writer_name = client_cursor_bytes (&cursor);
    version->message = client_cursor_bytes (&cursor);
    version->is_complete = msgpack_cursor_bool (&cursor);
    version->path = client_cursor_bytes (&cursor);
    version->before = s_read_state (&cursor);
    version->after = s_read_state (&cursor);
    version->moved_from = client_cursor_bytes (&cursor);
    client_cursor_skip (&cursor, more);
    return client_cursor_suspend (iterator, &cursor);
}

bool dt_result_versions_forget (const dt_result_t *result, uint64_t *erased,
                                dt_versions_cursor_t *next)
{
    msgpack_cursor_t cursor = s_open (result, 3);
    *erased = msgpack_cursor_uint (&cursor);
    return s_read_next (&cursor, next);
}
