// console_ttl - renews, sets and removes the time to live of a key or a directory.
//
// A renewal needs a temporary key or directory, and by default repeats its time to live. Setting the
// time to live also converts.

#include "dtkv/client/dt_client_lock.h"
#include "dtkv/server/console/api/console_rewrite.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/txn/txn_json.h"

typedef struct {
    uint64_t ttl_ms; // 0: a renewal keeps the length, and a conversion makes the key permanent.
    bool converts;   // Otherwise it renews.
} s_ttl_t;

static bool s_plan (console_call_t *call, const dt_node_t *node, const void *wanted, dt_txn_t *txn)
{
    const s_ttl_t *self = wanted;
    const dt_bytes_t path = console_call_path (call);
    const bool is_temporary = node->flags & DT_NODE_TEMPORARY;
    if (!console_check_target (call, node)) {
        return false;
    }
    if (!self->converts || (is_temporary && self->ttl_ms > 0)) {
        dt_txn_update_ttl (txn, path, self->ttl_ms ? self->ttl_ms : node->meta.ttl_ms);
    } else if (self->ttl_ms > 0 && console_is_directory (node)) {
        dt_txn_mkdir_temp (txn, path, self->ttl_ms, DT_CONVERT);
    } else if (self->ttl_ms > 0) {
        dt_txn_put_temp (txn, path, node->value, self->ttl_ms, DT_CONVERT);
    } else if (is_temporary && console_is_directory (node)) {
        dt_txn_mkdir (txn, path, DT_CONVERT);
    } else if (is_temporary) {
        dt_txn_put (txn, path, node->value, DT_CONVERT);
    } // Otherwise it is permanent already.
    return true;
}

void console_ttl (console_call_t *call)
{
    s_ttl_t self = {.converts = call->variant == CONSOLE_SET_TTL};
    const bool removes = self.converts && json_is_null (json_object_get (call->body, "ttl_ms"));
    dt_result_t written;
    if ((removes || console_fields_number (call, "ttl_ms", 1, TXN_TTL_MS_MAX, &self.ttl_ms)) &&
        console_rewrite (call, s_plan, &self, &written)) {
        console_answer_json (call, 200,
                             json_pack ("{s:o}", "index", console_json_number (written.index)));
    }
}
