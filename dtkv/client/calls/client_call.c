// The asynchronous calls: bodies of requests.

#include <string.h>

#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"
#include "dtkv/client/calls/client_sync.h"

static int s_call_nil (dt_client_t *self, const client_call_t *call)
{
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, call, 1, &place);
    if (rc == 0) {
        place = msgpack_put_nil (place);
        client_request_end (&request, call, place);
    }
    return rc;
}

// [ path, flags ? ]
static int s_call_path (dt_client_t *self, client_call_t *call, dt_bytes_t path)
{
    if (!client_bytes_valid (path)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_route_call (self, call, path);
    client_request_t request;
    uint8_t *place;
    uint32_t flags = client_flags (call->options);
    int rc = client_request_begin (&request, self, call, 6 + client_room (path), &place);
    if (rc) {
        return rc;
    }
    place = msgpack_put_array (place, flags ? 2 : 1);
    place = client_put_bytes (place, path);
    if (flags) {
        place = msgpack_put_uint (place, flags);
    }
    client_request_end (&request, call, place);
    return 0;
}

// [ number ]
static int s_call_number (dt_client_t *self, const client_call_t *call, uint64_t number)
{
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, call, 1 + MSGPACK_HEADER_BYTES_MAX, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, 1);
        place = msgpack_put_uint (place, number);
        client_request_end (&request, call, place);
    }
    return rc;
}

int dt_client_ping_async (dt_client_t *self, const dt_call_options_t *options,
                          dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_PING, SLOT_SAFE, options, callback, user, {0}};
    return s_call_nil (self, &call);
}

int dt_client_status_async (dt_client_t *self, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_STATUS, SLOT_SAFE, options, callback, user, {0}};
    return s_call_nil (self, &call);
}

static int s_group_status_async (dt_client_t *self, const dt_call_options_t *options,
                                 dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_STATUS, SLOT_SAFE, options, callback, user, {0}};
    call.route.seeks_host = true;
    return s_call_nil (self, &call);
}

int client_group_status (dt_client_t *self, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_group_status_async, options);
}

int dt_client_admin_async (dt_client_t *self, dt_admin_t operation, dt_bytes_t body,
                           const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    // What changes something is not sent again after silence, though repeating it does no harm: who
    // asked should look first.
    bool reads = operation == DT_ADMIN_CONFIG_GET || operation == DT_ADMIN_GROUP_LIST ||
                 operation == DT_ADMIN_WATCH_LIST || operation == DT_ADMIN_SNAPSHOT_READ ||
                 operation == DT_ADMIN_SESSION_LIST || operation == DT_ADMIN_SESSION_NODES ||
                 operation == DT_ADMIN_QUOTA_LIST || operation == DT_ADMIN_SLOW ||
                 operation == DT_ADMIN_REPORT || operation == DT_ADMIN_NODE_SETTINGS ||
                 operation == DT_ADMIN_CLUSTER_GET || operation == DT_ADMIN_SUBTREE_STATUS ||
                 operation == DT_ADMIN_SUBTREE_CHECK || operation == DT_ADMIN_USAGE ||
                 operation == (dt_admin_t) DT_OPERATION_STATUS ||
                 operation == (dt_admin_t) DT_OPERATION_PING ||
                 operation == (dt_admin_t) DT_OPERATION_GET ||
                 operation == (dt_admin_t) DT_OPERATION_SESSION_GET ||
                 operation == (dt_admin_t) DT_OPERATION_GROUP_USAGE ||
                 operation == (dt_admin_t) DT_OPERATION_TRANSACTION_LIST ||
                 operation == (dt_admin_t) DT_OPERATION_TRANSACTION_PAUSE ||
                 operation == (dt_admin_t) DT_OPERATION_SESSION_KEEPALIVE ||
                 operation == (dt_admin_t) DT_OPERATION_LOG_READ ||
                 operation == (dt_admin_t) DT_OPERATION_TOPIC_FILE_READ;
    const bool writes = operation != (dt_admin_t) DT_OPERATION_SNAPSHOT_TAKE &&
                        operation != (dt_admin_t) DT_OPERATION_SNAPSHOT_BEGIN;
    uint8_t flags = reads ? SLOT_SAFE : writes ? SLOT_WRITE : 0;
    client_call_t call = {(uint8_t) operation, flags, options, callback, user, {0}};
    if (body.bytes == 0) {
        return s_call_nil (self, &call);
    }
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, &call, body.bytes, &place);
    if (rc == 0) {
        memcpy (place, body.data, body.bytes);
        client_request_end (&request, &call, place + body.bytes);
    }
    return rc;
}

int dt_client_snapshot_take_async (dt_client_t *self, const dt_call_options_t *options,
                                   dt_callback_t *callback, void *user)
{
    // A snapshot changes nothing, but a second one is work: not sent again after silence.
    client_call_t call = {DT_OPERATION_SNAPSHOT_TAKE, 0, options, callback, user, {0}};
    return s_call_nil (self, &call);
}

int dt_client_ask_async (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                         const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    const protocol_row_t *row = protocol_row (operation);
    if (!row || (row->kind != PROTOCOL_KIND_READ && row->kind != PROTOCOL_KIND_WRITE)) {
        return client_refuse (DT_INVALID, "the operation is neither a read nor a write");
    }
    uint8_t flags = row->kind == PROTOCOL_KIND_READ ? SLOT_SAFE : SLOT_WRITE;
    client_call_t call = {(uint8_t) operation, flags, options, callback, user, {0}};
    return s_call_path (self, &call, path);
}

int dt_client_get_async (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                         dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_GET, SLOT_SAFE, options, callback, user, {0}};
    return s_call_path (self, &call, path);
}

int dt_client_remove_async (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_REMOVE, SLOT_WRITE, options, callback, user, {0}};
    return s_call_path (self, &call, path);
}

int dt_client_mkdir_async (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                           dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_MKDIR, SLOT_WRITE, options, callback, user, {0}};
    return s_call_path (self, &call, path);
}

int dt_client_put_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                         const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (path) || !client_bytes_valid (value)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_PUT, SLOT_WRITE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    uint32_t flags = client_flags (options);
    int rc = client_request_begin (&request, self, &call,
                                   6 + client_room (path) + client_room (value), &place);
    if (rc) {
        return rc;
    }
    place = msgpack_put_array (place, flags ? 3 : 2);
    place = client_put_bytes (place, path);
    place = client_put_bytes (place, value);
    if (flags) {
        place = msgpack_put_uint (place, flags);
    }
    client_request_end (&request, &call, place);
    return 0;
}

int dt_client_list_async (dt_client_t *self, dt_bytes_t path, const dt_page_t *page,
                          const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    return client_list_page_async (self, path, page, false, NULL, options, callback, user);
}

int client_list_page_async (dt_client_t *self, dt_bytes_t path, const dt_page_t *page, bool crosses,
                            const dt_bytes_t *moment, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    static const dt_page_t whole;
    const dt_page_t *from = page ? page : &whole;
    if (!client_bytes_valid (path) || !client_bytes_valid (from->after)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_LIST, SLOT_SAFE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    size_t room = 2 + 3 * MSGPACK_HEADER_BYTES_MAX + client_room (path) + client_room (from->after);
    room += moment ? client_room (*moment) : 0;
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc) {
        return rc;
    }
    place = msgpack_put_array (place, moment                               ? 7
                                      : crosses                            ? 6
                                      : from->after.bytes                  ? 5
                                      : from->items_max || from->bytes_max ? 4
                                                                           : 2);
    uint8_t count = place[-1] & 0x0f;
    place = client_put_bytes (place, path);
    place = msgpack_put_uint (place, client_flags (options));
    if (count > 2) {
        place = msgpack_put_uint (place, from->items_max ? from->items_max : 10000);
        place = msgpack_put_uint (place, from->bytes_max ? from->bytes_max : 1u << 20);
    }
    if (count > 4) {
        place = client_put_bytes (place, from->after);
    }
    if (count > 5) {
        *place++ = crosses ? 0xc3 : 0xc0; // true or nil
    }
    if (moment) {
        place = moment->bytes ? client_put_bytes (place, *moment) : msgpack_put_uint (place, 0);
    }
    client_request_end (&request, &call, place);
    return 0;
}

// [ [ path ... ], flags ? ]
static int s_call_paths (dt_client_t *self, client_call_t *call, const dt_bytes_t *paths,
                         size_t count)
{
    size_t room = 1 + 2 * MSGPACK_HEADER_BYTES_MAX;
    for (size_t i = 0; i < count && room < CLIENT_BYTES_LIMIT; i++) {
        if (!client_bytes_valid (paths[i])) {
            return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
        }
        room += client_room (paths[i]);
        client_route_call (self, call, paths[i]);
    }
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, call, room, &place);
    if (rc) {
        return rc;
    }
    uint32_t flags = client_flags (call->options);
    place = msgpack_put_array (place, flags ? 2 : 1);
    place = msgpack_put_array (place, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        place = client_put_bytes (place, paths[i]);
    }
    if (flags) {
        place = msgpack_put_uint (place, flags);
    }
    client_request_end (&request, call, place);
    return 0;
}

int dt_client_batch_get_async (dt_client_t *self, const dt_bytes_t *paths, size_t count,
                               const dt_call_options_t *options, dt_callback_t *callback,
                               void *user)
{
    client_call_t call = {DT_OPERATION_BATCH_GET, SLOT_SAFE, options, callback, user, {0}};
    return s_call_paths (self, &call, paths, count);
}

int dt_client_batch_remove_async (dt_client_t *self, const dt_bytes_t *paths, size_t count,
                                  const dt_call_options_t *options, dt_callback_t *callback,
                                  void *user)
{
    client_call_t call = {DT_OPERATION_BATCH_REMOVE, SLOT_WRITE, options, callback, user, {0}};
    return s_call_paths (self, &call, paths, count);
}

int dt_client_batch_put_async (dt_client_t *self, const dt_pair_t *pairs, size_t count,
                               const dt_call_options_t *options, dt_callback_t *callback,
                               void *user)
{
    client_call_t call = {DT_OPERATION_BATCH_PUT, SLOT_WRITE, options, callback, user, {0}};
    size_t room = 1 + 2 * MSGPACK_HEADER_BYTES_MAX;
    for (size_t i = 0; i < count && room < CLIENT_BYTES_LIMIT; i++) {
        if (!client_bytes_valid (pairs[i].path) || !client_bytes_valid (pairs[i].value)) {
            return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
        }
        room += 1 + client_room (pairs[i].path) + client_room (pairs[i].value);
        client_route_call (self, &call, pairs[i].path);
    }
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc) {
        return rc;
    }
    uint32_t flags = client_flags (options);
    place = msgpack_put_array (place, flags ? 2 : 1);
    place = msgpack_put_array (place, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        place = msgpack_put_array (place, 2);
        place = client_put_bytes (place, pairs[i].path);
        place = client_put_bytes (place, pairs[i].value);
    }
    if (flags) {
        place = msgpack_put_uint (place, flags);
    }
    client_request_end (&request, &call, place);
    return 0;
}

// The expected value or number: nil and 0 stand for "must not exist".
static uint8_t *s_put_expected (uint8_t *place, const dt_condition_t *condition)
{
    if (condition->compare == DT_COMPARE_VALUE) {
        if (!condition->absent) {
            return client_put_bytes (place, condition->value);
        }
        place = msgpack_put_nil (place);
        return place;
    }
    return msgpack_put_uint (place, condition->absent ? 0 : condition->number);
}

int dt_client_compare_and_set_async (dt_client_t *self, dt_bytes_t path,
                                     const dt_condition_t *condition, const dt_bytes_t *value,
                                     const dt_call_options_t *options, dt_callback_t *callback,
                                     void *user)
{
    if (!client_bytes_valid (path) || !condition || condition->compare > DT_COMPARE_INDEX ||
        !client_bytes_valid (condition->value) || (value && !client_bytes_valid (*value))) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    // 0 would mean absent, which is another question than "equals 0", which nothing does.
    if (condition->compare != DT_COMPARE_VALUE && !condition->absent && condition->number == 0) {
        return client_refuse (DT_INVALID, "the version or index in a condition must not be 0; set "
                                          "`absent` to require that the key does not exist");
    }
    client_call_t call = {DT_OPERATION_COMPARE_AND_SET, SLOT_WRITE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    size_t room = 1 + 3 * MSGPACK_HEADER_BYTES_MAX + client_room (path) +
                  client_room (condition->value) + (value ? client_room (*value) : 1);
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc) {
        return rc;
    }
    uint32_t flags = client_flags (options);
    place = msgpack_put_array (place, flags ? 5 : 4);
    place = client_put_bytes (place, path);
    place = msgpack_put_uint (place, condition->compare);
    place = s_put_expected (place, condition);
    if (value) {
        place = client_put_bytes (place, *value);
    } else {
        place = msgpack_put_nil (place);
    }
    if (flags) {
        place = msgpack_put_uint (place, flags);
    }
    client_request_end (&request, &call, place);
    return 0;
}

int dt_client_move_async (dt_client_t *self, dt_bytes_t from, dt_bytes_t to,
                          const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (from) || !client_bytes_valid (to)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_MOVE, SLOT_WRITE, options, callback, user, {0}};
    client_route_call (self, &call, from);
    client_route_add (self, &call.route, to, false);
    client_request_t request;
    uint8_t *place;
    size_t room = 1 + MSGPACK_HEADER_BYTES_MAX + client_room (from) + client_room (to);
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, 3);
        place = client_put_bytes (place, from);
        place = client_put_bytes (place, to);
        place = msgpack_put_uint (place, client_flags (options));
        client_request_end (&request, &call, place);
    }
    return rc;
}

int dt_client_increment_async (dt_client_t *self, dt_bytes_t path, int64_t delta,
                               const dt_call_options_t *options, dt_callback_t *callback,
                               void *user)
{
    if (!client_bytes_valid (path)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_INCREMENT, SLOT_WRITE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    size_t room = 1 + 2 * MSGPACK_HEADER_BYTES_MAX + client_room (path);
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, 3);
        place = client_put_bytes (place, path);
        place = msgpack_put_int64 (place, delta);
        place = msgpack_put_uint (place, client_flags (options));
        client_request_end (&request, &call, place);
    }
    return rc;
}

int dt_client_session_open_async (dt_client_t *self, uint32_t ttl_ms,
                                  const dt_call_options_t *options, dt_callback_t *callback,
                                  void *user)
{
    client_route_note_session (self, options);
    client_call_t call = {DT_OPERATION_SESSION_OPEN, SLOT_WRITE, options, callback, user, {0}};
    return s_call_number (self, &call, ttl_ms);
}

int dt_client_session_close_async (dt_client_t *self, uint64_t session_id,
                                   const dt_call_options_t *options, dt_callback_t *callback,
                                   void *user)
{
    client_call_t call = {DT_OPERATION_SESSION_CLOSE, SLOT_WRITE, options, callback, user, {0}};
    return s_call_number (self, &call, session_id);
}

int dt_client_session_keepalive_async (dt_client_t *self, uint64_t session_id,
                                       const dt_call_options_t *options, dt_callback_t *callback,
                                       void *user)
{
    self->names_sessions = true;
    client_call_t call = {DT_OPERATION_SESSION_KEEPALIVE, SLOT_SAFE, options, callback, user, {0}};
    return s_call_number (self, &call, session_id);
}
