// Sessions with a client-chosen id, keys attached to them, and compaction of the history.

#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/msgpack_writer.h"

static int s_open_as (dt_client_t *self, uint64_t id, uint64_t ttl_ms, bool shared,
                      const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    client_route_note_session (self, options);
    const client_element_t body[] = {client_as_number (DT_SESSION_WISHED | id),
                                     client_as_number (ttl_ms),
                                     {.kind = CLIENT_AS_TRUE}};
    return client_send (self, DT_OPERATION_SESSION_OPEN_AS, body, shared ? 3 : 2, options, callback,
                        user);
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

static int s_open_for (dt_client_t *self, uint64_t id, uint64_t ttl_ms, const char *label,
                       const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    client_route_note_session (self, options);
    const client_call_t call = {id ? DT_OPERATION_SESSION_OPEN_AS : DT_OPERATION_SESSION_OPEN,
                                SLOT_WRITE,
                                options,
                                callback,
                                user,
                                {0}};
    client_request_t request;
    uint8_t *place;
    const int rc =
        client_request_begin (&request, self, &call, 1 + 2 * MSGPACK_HEADER_BYTES_MAX, &place);
    if (rc == 0) {
        request.label = label;
        place = msgpack_put_array (place, id ? 2 : 1);
        place = id ? msgpack_put_uint (place, DT_SESSION_WISHED | id) : place;
        client_request_end (&request, &call, msgpack_put_uint (place, ttl_ms));
    }
    return rc;
}

int client_session_open_for (dt_client_t *self, uint64_t id, uint64_t ttl_ms, const char *label,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_open_for, id, ttl_ms, label, options);
}

void client_sessions_follow_paths (dt_client_t *self)
{
    self->has_sessions_elsewhere = true;
}

void client_chosen_sessions_follow_paths (dt_client_t *self)
{
    self->has_chosen_elsewhere = true;
}

// [ session-id, after ?, items-max ? ]
int dt_client_session_get_async (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                 uint32_t items_max, const dt_call_options_t *options,
                                 dt_callback_t *callback, void *user)
{
    const client_element_t body[] = {client_as_number (session_id),
                                     client_nil_if (after.bytes == 0, client_as_bytes (after)),
                                     client_as_number (items_max)};
    return client_send (self, DT_OPERATION_SESSION_GET, body, 3, options, callback, user);
}

int dt_client_put_attached_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                  uint64_t session_id, const dt_call_options_t *options,
                                  dt_callback_t *callback, void *user)
{
    const client_element_t body[] = {client_as_path (path), client_as_bytes (value),
                                     client_as_number (session_id),
                                     client_as_number (client_flags (options))};
    return client_send (self, DT_OPERATION_PUT_ATTACHED, body, 4, options, callback, user);
}

int dt_client_forget_async (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    const client_element_t body = client_as_number (index);
    return client_send (self, DT_OPERATION_FORGET, &body, 1, options, callback, user);
}

int client_compact_async (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                          dt_callback_t *callback, void *user)
{
    const client_element_t body[] = {client_as_number (index), {.kind = CLIENT_AS_NIL}};
    return client_send (self, DT_OPERATION_FORGET, body, 2, options, callback, user);
}

int dt_client_raise_index_async (dt_client_t *self, uint64_t index,
                                 const dt_call_options_t *options, dt_callback_t *callback,
                                 void *user)
{
    const client_element_t body = client_as_number (index);
    return client_send (self, DT_OPERATION_RAISE_INDEX, &body, 1, options, callback, user);
}

// --- results -------------------------------------------------------------------------------------

// [ [ session-id, ttl-ms, left-ms, owned ], [ path ... ], next ]
bool dt_result_session_get (const dt_result_t *result, dt_session_t *session, dt_iterator_t *paths)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    if (msgpack_cursor_array (&cursor) < 3 || msgpack_cursor_array (&cursor) < 4) {
        return false;
    }
    dt_session_t read = {0};
    read.id = msgpack_cursor_uint (&cursor);
    read.ttl_ms = msgpack_cursor_uint (&cursor);
    read.left_ms = msgpack_cursor_uint (&cursor);
    read.nodes = msgpack_cursor_uint (&cursor);
    const msgpack_slice_t page = msgpack_cursor_object (&cursor, 1);
    read.next = client_cursor_value (&cursor);
    if (cursor.rc) {
        return false;
    }
    msgpack_cursor_init (&cursor, page.data, page.bytes);
    const dt_iterator_t items = client_cursor_items (&cursor);
    if (cursor.rc) {
        return false;
    }
    *paths = items;
    *session = read;
    return true;
}

bool dt_session_path_next (dt_iterator_t *paths, dt_bytes_t *path)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (paths, &cursor)) {
        return false;
    }
    *path = client_cursor_bytes (&cursor);
    return client_cursor_suspend (paths, &cursor);
}
