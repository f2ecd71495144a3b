// How a keeper lists the groups of its node.

#include <inttypes.h>

#include "base/dt_error.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_revival.h"

enum { NAMED_MAX = 32 }; // Groups in one line of the log.

#define WARN_AGAIN_NS (10 * INT64_C (1000000000))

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

// The lowest id above `after` of a group that other nodes host and this one does not; or 0.
static uint32_t s_next_missing (const raft_keeper_t *self, uint32_t after)
{
    uint32_t next = 0;
    for (uint32_t i = 0; i < self->hosts.count; i++) {
        const raft_host_t *host = &self->hosts.nodes[i];
        for (uint32_t at = 0; at < host->count && (next == 0 || host->groups[at] < next); at++) {
            const uint32_t id = host->groups[at];
            if (id > after && !raft_keeper_is_hidden (self, id) && !raft_keeper_hosts (self, id)) {
                next = id;
            }
        }
    }
    return next;
}

// `snapshot save --all` of 0.2.0 saves the groups on this list, as its manual says. It cannot be refused,
// because a job that asks every node gets a whole backup by the very same requests.
static void s_warn_of_old_backup (raft_keeper_t *self)
{
    if (fiber_now_ns () < self->warn_old_list_ns) {
        return;
    }
    dt_buffer_t ids = {0};
    uint32_t id = s_next_missing (self, 0);
    for (int i = 0; id != 0 && i < NAMED_MAX; i++, id = s_next_missing (self, id)) {
        dt_buffer_printf (&ids, "%s%" PRIu32, i > 0 ? ", " : "", id);
    }
    if (ids.bytes > 0) {
        self->warn_old_list_ns = fiber_now_ns () + WARN_AGAIN_NS;
        dt_log_warn (self->env, actor_name (self->actor),
                     "a client older than 0.3.0 has listed this node's groups. If it is taking "
                     "a backup, that lacks at least these groups of other nodes: "
                     "%.*s%s. Use `dtctl backup save` of version 0.3.0 or later",
                     (int) ids.bytes, (const char *) ids.data, id != 0 ? " and more" : "");
    }
    dt_buffer_deinit (&ids);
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
    if (request->asked->clients && request->asked->clients[0].predates_topics) {
        s_warn_of_old_backup (self);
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
