// Sessions with a client-chosen id, keys attached to them, and compaction of the history.

#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"

static int s_open_as (dt_client_t *self, uint64_t id, uint64_t ttl_ms, bool shared,
                      const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    self->names_sessions = true;
    client_call_t call = {DT_OPERATION_SESSION_OPEN_AS, SLOT_WRITE, options, callback, user, {0}};
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, &call, 2 + 2 * MSGPACK_HEADER_BYTES_MAX, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, shared ? 3 : 2);
        place = msgpack_put_uint (place, DT_SESSION_WISHED | id);
        place = msgpack_put_uint (place, ttl_ms);
        if (shared) {
            *place++ = 0xc3; // MessagePack's true
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}

int dt_client_session_open_as_async (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                     const dt_call_options_t *options, dt_callback_t *callback,
                                     void *user)
{
    return s_open_as (self, id, ttl_ms, false, options, callback, user);
}

int client_session_open_shared_async (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                      const dt_call_options_t *options, dt_callback_t *callback,
                                      void *user)
{
    return s_open_as (self, id, ttl_ms, true, options, callback, user);
}

// [ session-id, after ?, items-max ? ]
int dt_client_session_get_async (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                 uint32_t items_max, const dt_call_options_t *options,
                                 dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (after)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_SESSION_GET, SLOT_SAFE, options, callback, user, {0}};
    client_request_t request;
    uint8_t *place;
    size_t room = 1 + 2 * MSGPACK_HEADER_BYTES_MAX + client_room (after);
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, 3);
        place = msgpack_put_uint (place, session_id);
        place = after.bytes ? client_put_bytes (place, after) : msgpack_put_nil (place);
        place = msgpack_put_uint (place, items_max);
        client_request_end (&request, &call, place);
    }
    return rc;
}

int dt_client_put_attached_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                  uint64_t session_id, const dt_call_options_t *options,
                                  dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (path) || !client_bytes_valid (value)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_PUT_ATTACHED, SLOT_WRITE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    size_t room = 1 + 2 * MSGPACK_HEADER_BYTES_MAX + client_room (path) + client_room (value);
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, 4);
        place = client_put_bytes (place, path);
        place = client_put_bytes (place, value);
        place = msgpack_put_uint (place, session_id);
        place = msgpack_put_uint (place, client_flags (options));
        client_request_end (&request, &call, place);
    }
    return rc;
}

// Send a write whose only argument is an index.
static int s_write_index (dt_client_t *self, client_call_t call, uint64_t index)
{
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, &call, 1 + MSGPACK_HEADER_BYTES_MAX, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, 1);
        place = msgpack_put_uint (place, index);
        client_request_end (&request, &call, place);
    }
    return rc;
}

int dt_client_forget_async (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    const client_call_t call = {DT_OPERATION_FORGET, SLOT_WRITE, options, callback, user, {0}};
    return s_write_index (self, call, index);
}

int dt_client_raise_index_async (dt_client_t *self, uint64_t index,
                                 const dt_call_options_t *options, dt_callback_t *callback,
                                 void *user)
{
    const client_call_t call = {DT_OPERATION_RAISE_INDEX, SLOT_WRITE, options, callback, user, {0}};
    return s_write_index (self, call, index);
}

// --- results -------------------------------------------------------------------------------------

// [ [ session-id, ttl-ms, left-ms, owned ], [ path ... ], next ]
bool dt_result_session_get (const dt_result_t *result, dt_session_t *session, dt_iterator_t *paths)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    if (msgpack_cursor_array (&cursor) < 3 || msgpack_cursor_array (&cursor) < 4) {
        return false;
    }
    dt_session_t read = {0};
    read.id = msgpack_cursor_uint (&cursor);
    read.ttl_ms = msgpack_cursor_uint (&cursor);
    read.left_ms = msgpack_cursor_uint (&cursor);
    read.nodes = msgpack_cursor_uint (&cursor);
    msgpack_slice_t page = msgpack_cursor_object (&cursor, 1);
    if (!msgpack_cursor_take_nil (&cursor)) {
        msgpack_slice_t next = msgpack_cursor_bytes (&cursor);
        read.next = dt_bytes (next.data, next.bytes);
    }
    if (cursor.rc) {
        return false;
    }
    msgpack_cursor_init (&cursor, page.data, page.bytes);
    uint32_t count = msgpack_cursor_array (&cursor);
    if (cursor.rc) {
        return false;
    }
    *paths = (dt_iterator_t){.place = cursor.place, .end = cursor.end, .left = count};
    *session = read;
    return true;
}

bool dt_session_path_next (dt_iterator_t *paths, dt_bytes_t *path)
{
    msgpack_cursor_t cursor;
    if (paths->left == 0 || paths->malformed) {
        return false;
    }
    msgpack_cursor_init (&cursor, paths->place, (size_t) (paths->end - paths->place));
    msgpack_slice_t read = msgpack_cursor_bytes (&cursor);
    paths->left--;
    paths->place = cursor.place;
    paths->malformed = cursor.rc != 0;
    *path = dt_bytes (read.data, read.bytes);
    return !paths->malformed;
}
