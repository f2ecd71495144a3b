// An imported key has the version that it was given, unless its own was as high. That one then rises
// if the value or the session changes.

#include <inttypes.h>

#include "base/dt_hash.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "tests/sim/sim_all_internal.h"

static uint64_t s_content (const dtkv_node_t *key)
{
    return key ? dt_hash64 (dtkv_node_value (key), key->value_bytes, dtkv_node_lifetime (key).owner)
               : 0;
}

void sim_all_imports_see_entry (void *argument, const dtkv_store_t *store, const dt_entry_t *entry,
                                bool is_applied)
{
    sim_all_group_t *group = argument;
    dtkv_request_t request;
    if (entry->type != DT_ENTRY_COMMAND || entry->operation != PROTOCOL_PUT_IMPORTED ||
        dtkv_request_decode (&request, entry->operation, entry->payload, entry->payload_bytes,
                             &DTKV_LIMITS_WIDEST) != 0) {
        return;
    }
    const dtkv_node_t *key =
        dtkv_tree_find (dtkv_store_tree (store), request.path.data, request.path.bytes);
    if (!is_applied) {
        group->old_version = key ? key->version : 0;
        group->old_content = s_content (key);
        return;
    }
    const uint64_t wanted = group->old_version < request.key.version
                                ? request.key.version
                                : group->old_version + (s_content (key) != group->old_content);
    if (key && key->modify_index == dtkv_store_applied_index (store) && key->version != wanted) {
        sim_fail (group->all, "the imported key '%.*s' has the version %" PRIu64 ", not %" PRIu64,
                  (int) request.path.bytes, (const char *) request.path.data,
                  (uint64_t) key->version, wanted);
    }
}
