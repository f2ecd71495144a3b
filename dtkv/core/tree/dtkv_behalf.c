#include "dtkv/core/tree/dtkv_behalf.h"

#include "transport/protocol/protocol_operation.h"

const dtkv_principal_t *dtkv_behalf_of (const dtkv_access_t *rules, uint64_t number)
{
    const dtkv_principal_t *who = dtkv_access_numbered (rules, number);
    return who ? who : dtkv_access_who (rules, number);
}

bool dtkv_behalf_may_at (const dtkv_access_t *rules, const dtkv_principal_t *who,
                         uint16_t operation, msgpack_slice_t path)
{
    const uint32_t narrow = operation == PROTOCOL_TIMER_SET      ? PROTOCOL_RIGHT_PUBLISH
                            : operation == PROTOCOL_TOPIC_SOURCE ? PROTOCOL_RIGHT_CREATE
                                                                 : 0;
    return dtkv_access_may (rules, who, protocol_row (operation)->right, path.data, path.bytes) ||
           (narrow && dtkv_access_may (rules, who, narrow, path.data, path.bytes));
}

bool dtkv_behalf_may (const dtkv_access_t *rules, const dtkv_principal_t *who, uint16_t operation,
                      const dtkv_node_t *node)
{
    dt_buffer_t path = {0};
    dtkv_node_path (node, &path);
    const bool may =
        dtkv_behalf_may_at (rules, who, operation, (msgpack_slice_t){path.data, path.bytes});
    dt_buffer_deinit (&path);
    return may;
}

bool dtkv_behalf_has_lost (const dtkv_tree_t *tree, const dtkv_session_t *session,
                           const dtkv_node_t *node)
{
    const dtkv_access_t *rules = dtkv_behalf_rules (tree);
    // A session from before the rules has no principal, even if it is the local administrator's.
    const bool is_local =
        session->principal == DTKV_ACCESS_NOBODY && node->writer == DTKV_ACCESS_LOCAL;
    if (!rules || rules->is_partial || is_local || dtkv_node_is_attached (node)) {
        return false;
    }
    const dtkv_principal_t *who = dtkv_behalf_of (rules, session->principal);
    return node->flags & DTKV_NODE_LOCK
               ? !dtkv_behalf_may (rules, who, PROTOCOL_LOCK, &node->parent->node)
               : !dtkv_behalf_may (rules, who, PROTOCOL_PUT_TEMP, node);
}
