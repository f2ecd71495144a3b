// The addresses of a group's members. The configuration records them, and the node's address book says
// which of them are outdated (transport/peer/peer_address.h). The leader corrects the configuration, for
// the sake of the catalog and of nodes that have no book.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/group/raft_group_internal.h"
#include "transport/peer/peer_book.h"

_Static_assert ((int) PEER_ADDRESS_BYTES == RAFT_ENDPOINT_BYTES_MAX + 1, "one endpoint");

void raft_group_on_moved (raft_group_t *self, const peer_nodes_t *moved)
{
    const raft_config_at_t *at = self->core ? raft_core_config (self->core) : NULL;
    if (!at || at->index != moved->config_index || self->leader != self->options.node_id ||
        raft_config_is_joint (&at->config)) {
        return;
    }
    raft_config_t *target = dt_zalloc (1, sizeof *target);
    for (const peer_node_t *node = moved->nodes; node < moved->nodes + moved->count; node++) {
        const raft_node_info_t *known = raft_config_node (&at->config, node->node_id);
        if (known && known->directory_id != 0 && known->directory_id == node->directory_id) {
            raft_node_info_t info = {.id = node->node_id};
            memcpy (info.peer, node->endpoint, sizeof info.peer);
            memcpy (info.service, node->service, sizeof info.service);
            (void) raft_config_describe (target, &info); // It fits, as it did in the other one.
        }
    }
    if (target->nodes_count > 0) {
        const raft_change_t change = {.kind = RAFT_CHANGE_MOVE, .target = target};
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE,
                                               .config_change.change = change});
    }
    free (target);
}

void raft_group_resolve_target (const raft_group_t *self, raft_config_t *target)
{
    const raft_config_at_t *at = raft_core_config (self->core);
    for (uint32_t i = 0; at && i < target->nodes_count; i++) {
        raft_node_info_t *node = &target->nodes[i];
        const raft_node_info_t *known = raft_config_node (&at->config, node->id);
        if (known && known->directory_id != 0 &&
            peer_book_resolve (self->options.book, node->id, known->directory_id, node->peer,
                               node->service)) {
            dt_log_warn (self->env, actor_name (self->actor),
                         "a change of members names an address that node %" PRIu32
                         " has replaced; using %s and %s instead. To override these, set "
                         "advertise-peer and advertise-service on that node",
                         node->id, node->peer, node->service);
        }
    }
}

const char *raft_group_service_of (raft_group_t *self, const raft_node_info_t *node)
{
    raft_node_info_t *hinted = &self->hinted;
    *hinted = *node;
    (void) peer_book_resolve (self->options.book, node->id, node->directory_id, hinted->peer,
                              hinted->service);
    return hinted->service;
}
