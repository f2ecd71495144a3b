// The requests about kept versions, and their replies.

#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_versions_parts.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/protocol_past.h"

#define NO_MARKS "kept versions take only a plain index, not DT_AT_TIME or DT_AT_INDEX"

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

static int s_ask (dt_client_t *self, dt_operation_t operation, const client_element_t *body,
                  uint32_t count, const dt_call_options_t *options, dt_result_t **result_p)
{
    const bool is_page =
        operation != DT_OPERATION_VERSIONS_SET && operation != DT_OPERATION_VERSIONS_LIST;
    WAIT_FOR (self, result_p, (is_page ? s_send_page : client_send), operation, body, count,
              options);
}

static bool s_may_cross (const dt_client_t *self, const dt_call_options_t *options)
{
    return !options || client_route_crosses (self, options);
}

// Whether the path's group has said that other groups are needed too.
static bool s_needs_parts (const dt_client_t *self, const dt_call_options_t *options,
                           const dt_result_t *result)
{
    return result && result->code == DT_MOUNT_POINT &&
           dt_result_reason (result) != DT_REASON_MUST_BE_ONE_GROUP && s_may_cross (self, options);
}

int dt_client_versions_set (dt_client_t *self, dt_bytes_t path, dt_versions_limits_t limits,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (limits.count),
                                     client_as_number (limits.keep_ms)};
    dt_result_t *result = NULL;
    int code = s_ask (self, DT_OPERATION_VERSIONS_SET, body, 3, options, &result);
    // An interrupted call may have turned only the top off.
    if (s_needs_parts (self, options, result) ||
        (code == DT_NOT_FOUND && result && s_may_cross (self, options))) {
        code = client_versions_set (self, path, limits, options, &result);
    }
    return client_return_result (code, &result, result_p);
}

int dt_client_versions_list (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                             dt_result_t **result_p)
{
    const client_element_t body = client_as_path (path);
    dt_result_t *result = NULL;
    int code = s_ask (self, DT_OPERATION_VERSIONS_LIST, &body, 1, options, &result);
    if (code == DT_SUCCESS && s_may_cross (self, options)) {
        code = client_versions_list (self, options, &result);
    }
    return client_return_result (code, &result, result_p);
}

int dt_client_versions_log (dt_client_t *self, dt_bytes_t path, dt_versions_cursor_t cursor,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    if (protocol_past_is_marked (cursor.index)) {
        return client_return_failure (client_refuse (DT_INVALID, NO_MARKS), NULL, result_p);
    }
    const client_element_t body[] = {client_as_path (path), client_as_number (cursor.index),
                                     client_as_bytes (cursor.path)};
    dt_result_t *result = NULL;
    int code = s_ask (self, DT_OPERATION_VERSIONS_LOG, body, 3, options, &result);
    if (s_needs_parts (self, options, result)) {
        code = client_versions_log (self, path, cursor, options, &result);
    }
    return client_return_result (code, &result, result_p);
}

int dt_client_versions_diff (dt_client_t *self, dt_bytes_t path, dt_versions_diff_t diff,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    if (protocol_past_is_marked (diff.index)) {
        return client_return_failure (client_refuse (DT_INVALID, NO_MARKS), NULL, result_p);
    }
    const client_element_t body[] = {client_as_path (path), client_as_number (diff.index),
                                     client_as_number (client_versions_mode (diff)),
                                     client_as_bytes (diff.after)};
    dt_result_t *result = NULL;
    int code = s_ask (self, DT_OPERATION_VERSIONS_DIFF, body, 4, options, &result);
    if (s_needs_parts (self, options, result)) {
        code = client_versions_diff (self, path, diff, 0, options, &result);
    }
    return client_return_result (code, &result, result_p);
}

int dt_client_versions_forget (dt_client_t *self, dt_bytes_t path, dt_versions_cursor_t cursor,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (cursor.index),
                                     client_as_bytes (cursor.path)};
    dt_result_t *result = NULL;
    int code = s_ask (self, DT_OPERATION_VERSIONS_FORGET, body, 3, options, &result);
    if (s_needs_parts (self, options, result)) {
        code = client_versions_forget (self, path, cursor, options, &result);
    }
    return client_return_result (code, &result, result_p);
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
    return client_versions_info_next (iterator, info, &(uint64_t){0});
}

bool client_versions_info_next (dt_iterator_t *iterator, dt_versions_info_t *info,
                                uint64_t *oldest_stamp)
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
    *oldest_stamp = more > 0 ? msgpack_cursor_uint (&cursor) : 0;
    client_cursor_skip (&cursor, more - (more > 0));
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
    return client_version_next (iterator, version, &(uint64_t){0});
}

bool client_version_next (dt_iterator_t *iterator, dt_version_t *version, uint64_t *stamp)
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
    *stamp = more > 0 ? msgpack_cursor_uint (&cursor) : version->index;
    client_cursor_skip (&cursor, more - (more > 0));
    return client_cursor_suspend (iterator, &cursor);
}

bool dt_result_versions_forget (const dt_result_t *result, uint64_t *erased,
                                dt_versions_cursor_t *next)
{
    msgpack_cursor_t cursor = s_open (result, 3);
    *erased = msgpack_cursor_uint (&cursor);
    return s_read_next (&cursor, next);
}
