// A node stops the replicas that the cluster has given up while the node was away. Their files are
// kept, as after group_remove, because they may be the only copy of a group.

#include "dtkv/cluster/reconciler/reconciler.h"

#define DISMISS_NS CLUSTER_MS (200)
#define RETRY_NS   CLUSTER_MS (10000)

static bool s_is_hosted (const group_entry_t *entry)
{
    return entry && entry->state != GROUP_REMOVED;
}

// Returns false if the replica is still there.
static bool s_stop (cluster_actor_t *self, uint32_t group, const char *why)
{
    const bool is_stopped = cluster_actor_remove_replica (self, group) == 0;
    if (is_stopped) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "stopped group %u, because %s; its files are kept in groups/removed-%u", group,
                     why, group);
    }
    return is_stopped;
}

// The lowest group above `after` that the node hosts; 0 if there is none.
static uint32_t s_next_hosted (const cluster_actor_t *self, uint32_t after)
{
    size_t count;
    const group_entry_t *entries = group_catalog_entries (self->options.catalog, &count);
    for (size_t i = 0; i < count; i++) {
        if (entries[i].group_id > after && s_is_hosted (&entries[i])) {
            return entries[i].group_id;
        }
    }
    return 0;
}

bool cluster_actor_is_removed (const cluster_actor_t *self)
{
    const cluster_node_t *own = cluster_catalog_node (&self->copy, self->facts.id);
    return own && own->state == CLUSTER_NODE_REMOVED;
}

// The copy is marked last. A node that stops halfway is then told again, and a node that an older
// reconciler has since let back into a group does not drop that replica.
static bool s_leave_cluster (cluster_actor_t *self)
{
    bool is_done = true;
    for (uint32_t group = 0; (group = s_next_hosted (self, group)) != 0;) {
        is_done &= s_stop (self, group, "this node was removed from the cluster");
    }
    cluster_catalog_t marked = {0};
    cluster_catalog_copy (&marked, &self->copy);
    cluster_node_t *own = cluster_catalog_put_node (&marked, self->facts.id);
    if (is_done && own) {
        own->state = CLUSTER_NODE_REMOVED;
        cluster_actor_adopt (self, &marked);
    }
    cluster_catalog_deinit (&marked);
    return is_done;
}

void cluster_actor_leave (cluster_actor_t *self)
{
    const bool must_leave = self->is_told_removed && !cluster_actor_is_removed (self);
    self->is_told_removed = false;
    if (fiber_now_ns () < self->next_leave_ns) {
        return;
    }
    bool is_done = !must_leave || s_leave_cluster (self);
    for (uint32_t i = 0; i < self->copy.abandoned.count; i++) {
        const uint32_t group = self->copy.abandoned.groups[i];
        if (s_is_hosted (group_catalog_find (self->options.catalog, group))) {
            is_done &= s_stop (self, group, "the cluster has given it up as lost");
        }
    }
    self->next_leave_ns = is_done ? 0 : fiber_now_ns () + RETRY_NS;
    if (cluster_actor_is_removed (self) && !self->has_logged_removal) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "this node was removed from the cluster; stop it. To use the machine again, "
                     "start it with %s",
                     self->rejoin_step != 0 ? "the same settings and its newer data directory, if "
                                              "it has rejoined with one, or else an empty one"
                                            : "a new id and an empty data directory");
    }
    self->has_logged_removal = cluster_actor_is_removed (self);
}

void cluster_actor_dismiss (cluster_actor_t *self, uint32_t node_id)
{
    // Only a copy that a reconciler keeps up to date shows that the removal still stands.
    const cluster_node_t *node = cluster_catalog_node (&self->copy, node_id);
    if (!node || node->state != CLUSTER_NODE_REMOVED ||
        !cluster_actor_poller (self, CLUSTER_LONELY_NS)) {
        return;
    }
    self->dismissed = node_id;
    self->dismissed_ns = fiber_now_ns ();
    cluster_actor_relink (self);
    dt_buffer_t body = {0};
    cluster_greeting_codec (msgpack_writing (&body),
                            &(cluster_greeting_t){.stamp = cluster_stamp_of (&self->copy)});
    // The node greets again if this is lost.
    (void) cluster_actor_send (self, node_id, CLUSTER_DISMISS, &body, fiber_now_ns () + DISMISS_NS,
                               NULL);
    dt_buffer_deinit (&body);
}

void cluster_actor_on_dismiss (cluster_actor_t *self, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply)
{
    cluster_greeting_t greeting;
    const cluster_stamp_t own = cluster_stamp_of (&self->copy);
    reply->code = cluster_greeting_codec (MSGPACK_READING (asked->body, asked->bytes), &greeting);
    self->is_told_removed |= reply->code == 0 && own.generation != 0 &&
                             greeting.stamp.created_ms == own.created_ms &&
                             cluster_stamp_supersedes (&greeting.stamp, &own);
}
