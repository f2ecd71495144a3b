// How a keeper tells the hidden groups of the cluster's catalog from the others.
//
// On one node an id is either hidden or ordinary. It is ordinary if it is not reserved, or if the
// node's own catalog of groups has it from a release that reserved no ids. Clients see only ordinary
// groups. A node call with a reserved id means only the hidden group, so that the records of the
// cluster's catalog never end up in a user's tree.

#include "base/dt_error.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "storage/node/hidden_groups.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

bool raft_keeper_is_hidden (const raft_keeper_t *self, uint32_t group_id)
{
    return protocol_is_catalog_group (group_id) && !group_catalog_find (self->catalog, group_id);
}

raft_keeper_place_t raft_keeper_place (const raft_keeper_t *self, uint32_t group_id)
{
    return raft_keeper_is_hidden (self, group_id)
               ? (raft_keeper_place_t){self->options->hidden, self->hidden_vfs, &self->muted}
               : (raft_keeper_place_t){self->catalog, self->vfs, self->env};
}

static void s_log_id_taken (raft_keeper_t *self, uint32_t group_id)
{
    if (self->id_taken != group_id) {
        self->id_taken = group_id;
        dt_log_warn (self->env, actor_name (self->actor),
                     "generation %u of the cluster's catalog cannot run on this node, because "
                     "group %u has its id. That group is not affected",
                     protocol_catalog_generation (group_id), group_id);
    }
}

// Why a node call cannot be carried out; NULL if it can.
static const char *s_judge_call (raft_keeper_t *self, uint32_t group_id, uint32_t operation)
{
    if (!raft_keeper_is_hidden (self, group_id)) {
        if (operation == PROTOCOL_GROUP_ADD) {
            s_log_id_taken (self, group_id);
        }
        return "an ordinary group on this node has the id of this generation of the catalog";
    }
    if (!self->options->hidden) {
        return "this node cannot host the cluster's catalog; see its log";
    }
    return protocol_is (operation, PROTOCOL_KIND_NODE)
               ? NULL
               : "this node has no replica of this generation of the catalog";
}

bool raft_keeper_admits (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    uint32_t group_id = request->asked->group_id;
    uint32_t operation = request->asked->items[0].operation;
    bool adds = operation == PROTOCOL_GROUP_ADD;
    bool changes =
        adds || operation == PROTOCOL_GROUP_REMOVE || operation == PROTOCOL_GROUP_RESTART;
    // The other operations of a node ignore the request's group.
    if (!protocol_is_catalog_group (group_id) ||
        (!changes && protocol_is (operation, PROTOCOL_KIND_NODE))) {
        return true;
    }
    if (request->asked->by_node != 0) {
        const char *text = s_judge_call (self, group_id, operation);
        if (text) {
            raft_keeper_reply (
                self, request,
                &(net_answer_t){.code = adds ? DT_ERR_DENIED : DT_ERR_UNKNOWN_GROUP, .text = text});
        }
        return !text;
    }
    if (!changes || !raft_keeper_is_hidden (self, group_id)) {
        return true;
    }
    raft_keeper_refuse (self, request, adds ? DT_ERR_BAD_CHANGE : DT_ERR_UNKNOWN_GROUP,
                        adds ? "the group ids " PROTOCOL_CATALOG_IDS
                               " are reserved for the cluster's catalog; choose another id"
                             : "this node has never hosted this group");
    return false;
}

void raft_keeper_open_hidden (raft_keeper_t *self)
{
    size_t count = 0;
    const group_entry_t *entries =
        self->options->hidden ? group_catalog_entries (self->options->hidden, &count) : NULL;
    for (size_t i = 0; i < count; i++) {
        const group_entry_t *entry = &entries[i];
        if (!protocol_is_catalog_group (entry->group_id) ||
            (entry->state != GROUP_CREATING && entry->state != GROUP_SERVING)) {
            continue;
        }
        // After a downgrade, an earlier release may have given the id to an ordinary group.
        if (!raft_keeper_is_hidden (self, entry->group_id)) {
            s_log_id_taken (self, entry->group_id);
            continue;
        }
        const char *text = NULL;
        int rc = raft_keeper_open (self, entry->group_id, entry->state == GROUP_SERVING, &text);
        if (rc != 0) {
            dt_log_warn (self->env, actor_name (self->actor),
                         "this node's replica of the cluster's catalog cannot be opened (%s). The "
                         "node's groups are not affected",
                         dt_error_text (rc));
        }
    }
}
