// How a keeper lists the groups of its node.

#include <inttypes.h>

#include "base/dt_error.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_revival.h"

static const char *s_state_name (raft_node_group_state_t state)
{
    static const char *const names[] = {
        [RAFT_NODE_GROUP_CLOSED] = "closed",        [RAFT_NODE_GROUP_STARTS] = "starts",
        [RAFT_NODE_GROUP_LEADS] = "leads",          [RAFT_NODE_GROUP_FOLLOWS] = "follows",
        [RAFT_NODE_GROUP_RETIRED] = "is left over", [RAFT_NODE_GROUP_FAILED] = "has failed",
    };
    return names[state];
}

static const char *s_hint (const raft_keeper_t *self, uint32_t group_id,
                           raft_node_group_state_t state)
{
    bool is_superseded;
    (void) raft_node_group_revival (self->node, group_id, &is_superseded);
    if (is_superseded) {
        return PROTOCOL_GROUP_SUPERSEDED;
    }
    if (state == RAFT_NODE_GROUP_RETIRED) {
        return "this node is no longer a member of the group, or the group was removed; remove the "
               "leftover replica with dtctl group rm GROUP --on NODE";
    }
    return raft_keeper_is_changing (self, group_id)
               ? "the group is being added, removed or restarted; if this takes a long time, check "
                 "whether its disk hangs"
               : "";
}

static void s_write_entry (raft_keeper_t *self, const group_entry_t *entry, dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, entry->group_id);
    if (entry->state == GROUP_REMOVED) {
        msgpack_write_text (body, "was removed");
        msgpack_write_text (body, "");
        return;
    }
    int failure;
    raft_node_group_state_t state = raft_node_group_state (self->node, entry->group_id, &failure);
    msgpack_write_text (body, s_state_name (state));
    msgpack_write_text (body,
                        failure ? dt_error_text (failure) : s_hint (self, entry->group_id, state));
}

void raft_keeper_list (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    uint64_t flags = raft_keeper_number (request, 0);
    bool lists_hidden = (flags & PROTOCOL_GROUP_LIST_CATALOG) && request->asked->by_node != 0;
    const group_catalog_t *catalog = lists_hidden ? self->options->hidden : self->catalog;
    size_t count = 0;
    const group_entry_t *entries = catalog ? group_catalog_entries (catalog, &count) : NULL;
    uint32_t listed = 0;
    dt_buffer_t items = {0};
    for (size_t i = 0; i < count; i++) {
        if ((entries[i].state != GROUP_REMOVED || (flags & PROTOCOL_GROUP_LIST_REMOVED)) &&
            raft_keeper_is_hidden (self, entries[i].group_id) == lists_hidden) {
            s_write_entry (self, &entries[i], &items);
            listed++;
        }
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, listed);
    if (listed > 0) {
        dt_buffer_append (&body, items.data, items.bytes);
    }
    raft_keeper_reply (self, request, &(net_answer_t){.body = body.data, .body_bytes = body.bytes});
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&items);
}
