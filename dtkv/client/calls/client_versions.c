// The requests about kept versions, and their replies.

#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_cursor.h"

// The last element says where the page begins. It is left out if it is empty.
static int s_send_page (dt_client_t *self, dt_operation_t operation, const client_element_t *body,
                        uint32_t count, const dt_call_options_t *options, dt_callback_t *callback,
                        void *user)
{
    const dt_bytes_t after = body[count - 1].bytes;
    if (!client_bytes_valid (after) || after.bytes > UINT16_MAX) {
        return client_refuse (DT_INVALID, "the cursor is not from an earlier result");
    }
    return client_send (self, operation, body, count - (after.bytes == 0), options, callback, user);
}

int dt_client_versions_set (dt_client_t *self, dt_bytes_t path, dt_versions_limits_t limits,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (limits.count),
                                     client_as_number (limits.keep_ms)};
    WAIT_FOR (self, result_p, client_send, DT_OPERATION_VERSIONS_SET, body, 3, options);
}

int dt_client_versions_list (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                             dt_result_t **result_p)
{
    const client_element_t body = client_as_path (path);
    WAIT_FOR (self, result_p, client_send, DT_OPERATION_VERSIONS_LIST, &body, 1, options);
}

int dt_client_versions_log (dt_client_t *self, dt_bytes_t path, dt_versions_cursor_t cursor,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (cursor.index),
                                     client_as_bytes (cursor.path)};
    WAIT_FOR (self, result_p, s_send_page, DT_OPERATION_VERSIONS_LOG, body, 3, options);
}

int dt_client_versions_diff (dt_client_t *self, dt_bytes_t path, dt_versions_diff_t diff,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    const uint32_t how = (diff.is_undo ? 1u + diff.merges_types : 0) + (diff.reports_lost ? 4 : 0);
    const client_element_t body[] = {client_as_path (path), client_as_number (diff.index),
                                     client_as_number (how), client_as_bytes (diff.after)};
    WAIT_FOR (self, result_p, s_send_page, DT_OPERATION_VERSIONS_DIFF, body, 4, options);
}

int dt_client_versions_forget (dt_client_t *self, dt_bytes_t path, dt_versions_cursor_t cursor,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (cursor.index),
                                     client_as_bytes (cursor.path)};
    WAIT_FOR (self, result_p, s_send_page, DT_OPERATION_VERSIONS_FORGET, body, 3, options);
}

static msgpack_cursor_t s_open (const dt_result_t *result, uint32_t elements)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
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
