#include "dtkv/console/api/console_ttl.h"

#include "dtkv/client/dt_client_lock.h"
#include "dtkv/console/api/console_rewrite.h"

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
    console_expect (txn, path, node->meta.modify_index);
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

void console_ttl (const console_fields_t *fields, int variant)
{
    s_ttl_t self = {.converts = variant == CONSOLE_SET_TTL};
    const bool removes = self.converts && json_is_null (json_object_get (fields->body, "ttl_ms"));
    dt_result_t written;
    if ((removes ||
         console_fields_number (fields, "ttl_ms", 1, CONSOLE_TTL_MS_MAX, &self.ttl_ms)) &&
        console_rewrite (fields->call, s_plan, &self, &written)) {
        console_answer_json (fields->call, 200,
                             json_pack ("{s:o}", "index", console_json_number (written.index)));
    }
}

bool console_ttl_put_flags (console_call_t *call, uint64_t ttl_ms, bool keeps_ttl, uint32_t *flags)
{
    if (ttl_ms > 0 && keeps_ttl) {
        console_refuse (call, 400, DT_INVALID, TXN_TTL_CONFLICT);
        return false;
    }
    *flags = DT_PARENTS | (keeps_ttl ? DT_KEEP_TTL : 0U);
    return true;
}
