// Whose calls a node carries out: the list of nodes, and the epoch.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/hosting/raft_calls_internal.h"
#include "transport/protocol/protocol_code.h"

void raft_calls_set_nodes (raft_calls_t *self, const raft_call_node_t *nodes, size_t count)
{
    peer_listed_t *listed = peer_listed_new (count);
    self->nodes = dt_realloc (self->nodes, (count + 1) * sizeof *self->nodes);
    self->nodes_count = 0;
    size_t links = 0;
    for (size_t i = 0; i < count; i++) {
        const raft_call_node_t *node = &nodes[i];
        dt_assert (node->node_id != 0);
        if (node->node_id == self->options->node_id) {
            continue;
        }
        peer_listing_t *listing = &listed->nodes[self->nodes_count];
        self->nodes[self->nodes_count++] = *node;
        listing->node_id = node->node_id;
        // Without a key, any holder of the cluster key could claim to be this node.
        listing->is_trusted =
            node->trust == RAFT_CALL_TRUST_ALWAYS && curve_key_is_set (&node->key);
        listing->key = node->key;
        if (node->trust != RAFT_CALL_TRUST_IF_MEMBER) {
            listing->directory_id = node->directory_id ? node->directory_id : UINT64_MAX;
        }
        // The port has a limited number of sockets, and the groups must always find some.
        if (node->endpoint[0] && links++ < RAFT_CALLS_LINKS_MAX) {
            memcpy (listing->endpoint, node->endpoint, sizeof listing->endpoint);
        }
    }
    listed->count = self->nodes_count;
    actor_answer (self->actor, self->peers, &listed->message);
}

static const raft_call_node_t *s_find (const raft_calls_t *self, uint32_t node_id)
{
    for (size_t i = 0; i < self->nodes_count; i++) {
        if (self->nodes[i].node_id == node_id) {
            return &self->nodes[i];
        }
    }
    return NULL;
}

// The peer actor reports a key only if a group or the list has recorded it for this node id. So any
// reported key will do, and a renewed key counts as soon as one of the two has it.
raft_call_sender_t raft_calls_judge (const raft_calls_t *self, const peer_call_t *message,
                                     uint64_t directory_id)
{
    raft_call_sender_t sender = {
        .node_id = message->base.node_id,
        .directory_id = directory_id,
        .key = message->key,
    };
    if (directory_id == 0 || (message->needs_key && !curve_key_is_set (&message->key))) {
        return sender;
    }
    const raft_call_node_t *listed = s_find (self, sender.node_id);
    raft_call_trust_t trust = listed ? listed->trust : RAFT_CALL_TRUST_IF_MEMBER;
    sender.is_member = message->member_directory_id == directory_id;
    sender.is_trusted = (sender.is_member && trust != RAFT_CALL_TRUST_NEVER) ||
                        (trust == RAFT_CALL_TRUST_ALWAYS && listed->directory_id == directory_id);
    return sender;
}

raft_call_sender_t raft_calls_identity (const raft_calls_t *self)
{
    return (raft_call_sender_t){
        .node_id = self->options->node_id,
        .directory_id = self->options->directory_id,
        .key = raft_node_own_key (self->node),
        .is_member = true,
        .is_trusted = true,
    };
}

static bool s_is_lower (raft_call_epoch_t one, raft_call_epoch_t other)
{
    return one.generation != other.generation ? one.generation < other.generation
                                              : one.term < other.term;
}

bool raft_calls_admit (raft_calls_t *self, const raft_call_sender_t *sender, bool is_message,
                       raft_call_epoch_t epoch, raft_call_reply_t *reply)
{
    if (!is_message && !sender->is_trusted && !dt_planted (DT_PLANTED_UNTRUSTED_OBEYED)) {
        raft_calls_refuse (reply, PROTOCOL_REASON_UNTRUSTED_NODE,
                           "the receiving node does not trust the calling node: it does not know "
                           "that node's id, data directory and node key as those of a member");
        return false;
    }
    if (epoch.generation == 0 && epoch.term == 0) {
        return true;
    }
    if (s_is_lower (epoch, self->epoch)) {
        raft_calls_refuse (reply, DT_ERR_DENIED,
                           "the receiving node has already heard from a newer reconciler");
        reply->is_deposed = true;
        return false;
    }
    // If a stranger could raise the epoch, it could lock out every reconciler.
    if (sender->is_trusted) {
        self->epoch = epoch;
    }
    return true;
}

raft_call_epoch_t raft_calls_epoch (const raft_calls_t *self)
{
    return self->epoch;
}

void raft_calls_set_epoch (raft_calls_t *self, raft_call_epoch_t epoch)
{
    self->epoch = epoch;
}
