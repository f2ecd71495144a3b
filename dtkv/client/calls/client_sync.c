// Synchronous calls: an asynchronous one and a wait for its callback.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_command.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/request/client_word.h"

static dt_bytes_t s_copy_bytes (uint8_t **place, dt_bytes_t bytes)
{
    dt_bytes_t copy = {*place, bytes.bytes};
    if (bytes.bytes) {
        memcpy (*place, bytes.data, bytes.bytes);
    }
    *place += bytes.bytes;
    return copy;
}

dt_result_t *client_result_copy (const dt_result_t *result)
{
    dt_result_t *copy =
        dt_malloc (sizeof *copy + result->message.bytes + result->leader_address.bytes +
                   result->body.bytes + result->tail_bytes);
    uint8_t *place = (uint8_t *) (copy + 1);
    *copy = *result;
    copy->message = s_copy_bytes (&place, result->message);
    copy->leader_address = s_copy_bytes (&place, result->leader_address);
    copy->body = s_copy_bytes (&place, result->body);
    if (result->tail_bytes) {
        memcpy (place, result->body.data + result->body.bytes, result->tail_bytes);
    }
    return copy;
}

int client_return_failure (int code, dt_result_t **last_p, dt_result_t **result_p)
{
    dt_result_t *last = last_p ? *last_p : NULL;
    if (last) {
        *last_p = NULL;
        if (!result_p || dt_code_is_success (code) || last->code != code) {
            dt_result_free (&last);
        }
    }
    if (result_p) {
        *result_p = last;
    }
    return code;
}

int client_return_result (int code, dt_result_t **last_p, dt_result_t **result_p)
{
    if (!result_p || !dt_code_is_success (code)) {
        return client_return_failure (code, last_p, result_p);
    }
    *result_p = *last_p;
    *last_p = NULL;
    return code;
}

void client_waiter_done (void *user, const dt_result_t *result)
{
    client_waiter_t *self = user;
    self->code = result->code;
    if (self->result_p) {
        *self->result_p = client_result_copy (result);
    }
    if (self->fiber && self->has_paused) {
        self->fiber->resume (self->fiber, result->body.bytes);
    }
    client_word_set (&self->done);
}

int client_waiter_init (client_waiter_t *self, dt_client_t *client, dt_result_t **result_p)
{
    if (result_p) {
        *result_p = NULL;
    }
    atomic_init (&self->done, 0);
    self->result_p = result_p;
    self->has_paused = false;
    self->fiber = client_on_fiber (client);
    return self->fiber ? 0 : client_may_wait (client);
}

int client_waiter_wait (client_waiter_t *self, int submitted)
{
    if (submitted) {
        return submitted;
    }
    if (self->fiber && atomic_load (&self->done) == 0) {
        self->has_paused = true;
        self->fiber->pause (self->fiber, -1);
    }
    client_word_wait (&self->done);
    return self->code;
}

void dt_result_free (dt_result_t **result_p)
{
    free (*result_p);
    *result_p = NULL;
}

int dt_client_ping (dt_client_t *self, const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_ping_async, options);
}

int dt_client_ask (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_ask_async, operation, path, options);
}

int dt_client_get (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                   dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_get_async, path, options);
}

int dt_client_put (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_put_async, path, value, options);
}

int dt_client_remove (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                      dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_remove_async, path, options);
}

int dt_client_mkdir (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                     dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_mkdir_async, path, options);
}

int dt_client_batch_get (dt_client_t *self, const dt_bytes_t *paths, size_t count,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_batch_get_async, paths, count, options);
}

int dt_client_batch_put (dt_client_t *self, const dt_pair_t *pairs, size_t count,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_batch_put_async, pairs, count, options);
}

int dt_client_batch_remove (dt_client_t *self, const dt_bytes_t *paths, size_t count,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_batch_remove_async, paths, count, options);
}

int dt_client_compare_and_set (dt_client_t *self, dt_bytes_t path, const dt_condition_t *condition,
                               const dt_bytes_t *value, const dt_call_options_t *options,
                               dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_compare_and_set_async, path, condition, value, options);
}

int dt_client_move (dt_client_t *self, dt_bytes_t from, dt_bytes_t to,
                    const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_move_async, from, to, options);
}

int dt_client_increment (dt_client_t *self, dt_bytes_t path, int64_t delta,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_increment_async, path, delta, options);
}

int dt_client_transaction (dt_client_t *self, const dt_txn_t *txn, const dt_call_options_t *options,
                           dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_transaction_async, txn, options);
}

int dt_client_status (dt_client_t *self, const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_status_async, options);
}

int dt_client_admin (dt_client_t *self, dt_admin_t operation, dt_bytes_t body,
                     const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_admin_async, operation, body, options);
}

int dt_client_snapshot_take (dt_client_t *self, const dt_call_options_t *options,
                             dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_snapshot_take_async, options);
}

int dt_client_session_open (dt_client_t *self, uint32_t ttl_ms, const dt_call_options_t *options,
                            dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_session_open_async, ttl_ms, options);
}

int dt_client_session_close (dt_client_t *self, uint64_t session_id,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_session_close_async, session_id, options);
}

int dt_client_session_keepalive (dt_client_t *self, uint64_t session_id,
                                 const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_session_keepalive_async, session_id, options);
}

int dt_client_put_temp (dt_client_t *self, dt_bytes_t path, dt_bytes_t value, uint64_t ttl_ms,
                        const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_put_temp_async, path, value, ttl_ms, options);
}

int dt_client_mkdir_temp (dt_client_t *self, dt_bytes_t path, uint64_t ttl_ms,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_mkdir_temp_async, path, ttl_ms, options);
}

int dt_client_update_ttl (dt_client_t *self, dt_bytes_t path, uint64_t ttl_ms,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_update_ttl_async, path, ttl_ms, options);
}

int dt_client_lock (dt_client_t *self, dt_bytes_t path, const dt_lock_request_t *request,
                    const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_lock_async, path, request, options);
}

int dt_client_unlock (dt_client_t *self, dt_bytes_t path, uint64_t token,
                      const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_unlock_async, path, token, options);
}

int dt_client_lock_renew (dt_client_t *self, dt_bytes_t path, uint64_t token, uint64_t lease_ms,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_lock_renew_async, path, token, lease_ms, options);
}

int dt_client_range_remove (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_range_remove_async, path, range, options);
}

int dt_client_command (dt_client_t *self, uint32_t number, dt_bytes_t bytes,
                       const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_command_async, number, bytes, options);
}

int dt_client_query (dt_client_t *self, uint32_t number, dt_bytes_t bytes,
                     const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_query_async, number, bytes, options);
}

int dt_client_rpc (dt_client_t *self, uint32_t node, uint32_t number, dt_bytes_t bytes,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_rpc_async, node, number, bytes, options);
}

int dt_client_session_open_as (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_session_open_as_async, id, ttl_ms, options);
}

int dt_client_session_get (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                           uint32_t items_max, const dt_call_options_t *options,
                           dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_session_get_async, session_id, after, items_max, options);
}

int dt_client_put_attached (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                            uint64_t session_id, const dt_call_options_t *options,
                            dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_put_attached_async, path, value, session_id, options);
}

int dt_client_forget (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                      dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_forget_async, index, options);
}

int dt_client_raise_index (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                           dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_raise_index_async, index, options);
}
