// Bodies and results of temporary nodes.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"
#include "transport/protocol/msgpack_cursor.h"

// The longest: [ path, value, ttl-ms, flags ].
static size_t s_body_room (dt_bytes_t path, dt_bytes_t value)
{
    return 1 + client_room (path) + client_room (value) + 2 * MSGPACK_HEADER_BYTES_MAX;
}

// [ path, ttl-ms, flags ? ], or with a value behind the path.
static int s_call (dt_client_t *self, client_call_t *call, dt_bytes_t path, const dt_bytes_t *value,
                   uint64_t ttl_ms)
{
    dt_bytes_t bytes = value ? *value : dt_bytes (NULL, 0);
    if (!client_bytes_valid (path) || !client_bytes_valid (bytes)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_route_call (self, call, path);
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, call, s_body_room (path, bytes), &place);
    if (rc) {
        return rc;
    }
    uint32_t flags = client_flags (call->options);
    place = msgpack_put_array (place, 2 + (value != NULL) + (flags != 0));
    place = client_put_bytes (place, path);
    if (value) {
        place = client_put_bytes (place, bytes);
    }
    place = msgpack_put_uint (place, ttl_ms);
    if (flags) {
        place = msgpack_put_uint (place, flags);
    }
    client_request_end (&request, call, place);
    return 0;
}

typedef struct {
    dt_callback_t *callback;
    void *user;
} s_caller_t;

// Give the caller the result of a transaction's only operation: [ held, [ [ code, body ] ] ].
static void s_unwrap (void *argument, const dt_result_t *result)
{
    s_caller_t *caller = argument;
    dt_result_t inner = *result;
    inner.operation = DT_OPERATION_PUT_TEMP;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    (void) msgpack_cursor_array (&cursor);
    (void) msgpack_cursor_bool (&cursor);
    (void) msgpack_cursor_array (&cursor);
    (void) msgpack_cursor_array (&cursor);
    const int code = (int) msgpack_cursor_uint_max (&cursor, UINT16_MAX);
    if (cursor.rc == 0 && dt_code_is_success (result->code)) {
        inner.code = code;
        inner.body = dt_bytes (cursor.place, (size_t) (cursor.end - cursor.place));
    }
    if (caller->callback) {
        caller->callback (caller->user, &inner);
    }
    free (caller);
}

// Nodes ignore DT_KEEP_TTL in put_temp, so a transaction chooses between put and put_temp.
static int s_put_keeping_ttl (dt_client_t *self, const client_call_t *call, dt_bytes_t path,
                              dt_bytes_t value, uint64_t ttl_ms)
{
    const uint32_t flags = client_flags (call->options);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_exists (txn, path);
    dt_txn_put (txn, path, value, flags & ~(uint32_t) DT_OWNED);
    dt_txn_else (txn);
    dt_txn_put_temp (txn, path, value, ttl_ms, flags & ~(uint32_t) DT_KEEP_TTL);
    s_caller_t *caller = dt_memdup (&(s_caller_t){call->callback, call->user}, sizeof *caller);
    const int rc = dt_client_transaction_async (self, txn, call->options, s_unwrap, caller);
    if (rc != 0) {
        free (caller);
    }
    dt_txn_destroy (&txn);
    return rc;
}

int dt_client_put_temp_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t value, uint64_t ttl_ms,
                              const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_PUT_TEMP, SLOT_WRITE, options, callback, user, {0}};
    const uint32_t deciding = DT_KEEP_TTL | DT_CONVERT | DT_TAKE_OVER | DT_SEQUENTIAL;
    return (client_flags (options) & deciding) == DT_KEEP_TTL
               ? s_put_keeping_ttl (self, &call, path, value, ttl_ms)
               : s_call (self, &call, path, &value, ttl_ms);
}

int dt_client_mkdir_temp_async (dt_client_t *self, dt_bytes_t path, uint64_t ttl_ms,
                                const dt_call_options_t *options, dt_callback_t *callback,
                                void *user)
{
    client_call_t call = {DT_OPERATION_MKDIR_TEMP, SLOT_WRITE, options, callback, user, {0}};
    return s_call (self, &call, path, NULL, ttl_ms);
}

int dt_client_update_ttl_async (dt_client_t *self, dt_bytes_t path, uint64_t ttl_ms,
                                const dt_call_options_t *options, dt_callback_t *callback,
                                void *user)
{
    client_call_t call = {DT_OPERATION_UPDATE_TTL, SLOT_WRITE, options, callback, user, {0}};
    return client_flags (options) ? client_refuse (DT_INVALID, CLIENT_NO_FLAGS)
                                  : s_call (self, &call, path, NULL, ttl_ms);
}

bool dt_result_ttl (const dt_result_t *result, uint64_t *ttl_ms)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    if (msgpack_cursor_array (&cursor) < 1) {
        return false;
    }
    uint64_t read_ms = msgpack_cursor_uint (&cursor);
    if (cursor.rc) {
        return false;
    }
    *ttl_ms = read_ms;
    return true;
}
