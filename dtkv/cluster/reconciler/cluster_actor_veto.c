// The node applies cluster_guard.h and cluster_removal.h to what it knows (docs/design/cluster.md).

#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_guard.h"
#include "dtkv/cluster/reconciler/cluster_actor_internal.h"
#include "dtkv/cluster/reconciler/cluster_removal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

#define ANSWER_AGE_NS CLUSTER_MS (250) // The keeper asks several times within this.

// Groups must be able to change while the catalog has no quorum. So a node that has looked for a
// newer copy for this many rounds goes by the one that it has.
enum { SEARCH_ROUNDS = 4 };

void cluster_actor_rely_on_copy (cluster_actor_t *self, bool is_confirmed)
{
    self->rounds_unconfirmed = is_confirmed ? 0 : self->rounds_unconfirmed + 1;
    if (is_confirmed || self->copy.generation == 0 || self->rounds_unconfirmed > SEARCH_ROUNDS) {
        self->relies_until_ns = self->env->now_ns (self->env) + CLUSTER_SILENT_NS;
    }
}

// The reason for which it is forbidden for good, or 0.
static int s_lasting_reason (const cluster_catalog_t *copy, raft_veto_act_t act, uint32_t group_id,
                             uint32_t node_id, char *why)
{
    const bool hosts = act == RAFT_VETO_HOST || act == RAFT_VETO_FOUND;
    // A founder may get its replica after another founder has been removed.
    const bool checks_node =
        act == RAFT_VETO_NAME
            ? !cluster_catalog_group (copy, group_id)
            : hosts || (act != RAFT_VETO_DROP && !dt_planted (DT_PLANTED_REMOVED_NODE_JOINS));
    if (checks_node && cluster_guard_node (copy, node_id, why)) {
        return PROTOCOL_REASON_NODE_REMOVED;
    }
    return hosts && cluster_guard_group (copy, group_id, why) ? PROTOCOL_REASON_GROUP_GIVEN_UP : 0;
}

// Whether the reply to a list of mount points is whole, and none of them leads to the group.
static bool s_lacks_mount (const dt_buffer_t *list, uint32_t group_id)
{
    char id[sizeof "4294967295"];
    const size_t id_bytes = (size_t) snprintf (id, sizeof id, "%u", group_id);
    const msgpack_codec_t codec = MSGPACK_READING (list->data, list->bytes);
    (void) msgpack_codec_enter (codec, 2, 0);
    for (uint32_t left = msgpack_cursor_array (codec.in); left > 0; left--) {
        const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
        (void) msgpack_cursor_bytes (codec.in);
        const uint32_t rest_of_key = msgpack_codec_enter (codec, 2, 0);
        (void) msgpack_cursor_uint (codec.in);
        const msgpack_slice_t value = msgpack_cursor_bytes (codec.in);
        if (codec.in->rc != 0 || (value.bytes == id_bytes && !memcmp (value.data, id, id_bytes))) {
            return false;
        }
        msgpack_codec_leave (codec, rest_of_key);
        msgpack_codec_leave (codec, rest);
    }
    return msgpack_cursor_take_nil (codec.in) && codec.in->rc == 0;
}

// Whether a linearizable read shows that `parent` has not mounted the group at any path.
static bool s_denies_mount (cluster_actor_t *self, uint32_t parent, uint32_t group_id)
{
    const cluster_group_t *group = cluster_catalog_group (&self->copy, parent);
    const cluster_ids_t voters = group ? group->voters : (cluster_ids_t){0};
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_bin (&body, NULL, 0);
    msgpack_write_uint (&body, PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_MOUNTS_ONLY);
    raft_call_reply_t reply = {0};
    int rc = DT_ERR_UNKNOWN_GROUP;
    for (uint32_t i = 0; rc != 0 && i < voters.count; i++) {
        const raft_call_t call = {.node_id = voters.ids[i],
                                  .group_id = parent,
                                  .operation = PROTOCOL_LIST,
                                  .deadline_ns = fiber_now_ns () + CLUSTER_CALL_NS};
        rc = cluster_actor_request (self, call, &body, &reply);
    }
    const bool denies = rc == 0 && s_lacks_mount (&reply.body, group_id);
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    return denies;
}

static void s_inquire (void *argument)
{
    cluster_actor_t *self = argument;
    const uint64_t generation = self->copy.generation, version = self->copy.version;
    bool is_unmounted = true;
    for (size_t i = 0; is_unmounted && i < self->copy.mounts_count; i++) {
        const cluster_mount_t mount = self->copy.mounts[i];
        is_unmounted = mount.group != self->doubted_group || mount.parent == mount.group ||
                       s_denies_mount (self, mount.parent, mount.group);
    }
    if (is_unmounted && self->copy.generation == generation && self->copy.version == version) {
        self->unmounted_group = self->doubted_group;
        self->unmounted_until_ns = fiber_now_ns () + ANSWER_AGE_NS;
    }
    self->doubted_group = 0;
}

// Only the actor's fibers can call other nodes. The keeper finds the answer when it asks again.
static int s_check_removal (cluster_actor_t *self, bool is_kept, uint32_t group_id, char *why)
{
    cluster_removal_t removal = {&self->report, &self->copy, is_kept,
                                 self->unmounted_group == group_id &&
                                     fiber_now_ns () < self->unmounted_until_ns};
    const int rc = cluster_removal_check (&removal, group_id, why);
    removal.is_unmounted = true;
    if (rc != 0 && !is_kept && self->doubted_group == 0 && !self->is_stopping &&
        cluster_removal_check (&removal, group_id, (char[CLUSTER_TEXT_BYTES]){0}) == 0 &&
        fiber_start (self->fibers, "ask-mounts", s_inquire, self, NULL)) {
        self->doubted_group = group_id;
    }
    return rc;
}

// What the copy forbids stays forbidden however old the copy is.
static int s_present_obstacle (cluster_actor_t *self, bool is_kept, raft_veto_act_t act,
                               uint32_t group_id, uint32_t node_id, char *why)
{
    switch (act) {
    case RAFT_VETO_JOIN:
        return cluster_guard_joining (&self->copy, group_id, why) ? DT_ERR_CHANGE_BUSY : 0;
    case RAFT_VETO_FOUND:
        return cluster_guard_founding (&self->copy, group_id, node_id, why) ? DT_ERR_CHANGE_BUSY
                                                                            : 0;
    case RAFT_VETO_DROP:
        return s_check_removal (self, is_kept, group_id, why);
    default:
        return 0;
    }
}

static bool s_is_unsure (cluster_actor_t *self, raft_veto_act_t act)
{
    if (act == RAFT_VETO_USE || act == RAFT_VETO_NAME || act == RAFT_VETO_HOST) {
        return act != RAFT_VETO_USE && !self->is_loaded;
    }
    // Only the keeper asks about a removal, and it runs on the actor's thread.
    return self->env->now_ns (self->env) >= self->relies_until_ns ||
           (act == RAFT_VETO_DROP && cluster_actor_scan (self, true) != 0);
}

int cluster_actor_veto (void *argument, raft_veto_act_t act, uint32_t group_id, uint32_t node_id,
                        char why[RAFT_VETO_TEXT_BYTES])
{
    _Static_assert ((int) RAFT_VETO_TEXT_BYTES >= CLUSTER_TEXT_BYTES, "the reason fits");
    cluster_actor_t *self = argument;
    const bool is_unsure = s_is_unsure (self, act);
    const bool is_kept = cluster_actor_summary (self).reconciler != 0;
    pthread_mutex_lock (&self->lock);
    int rc = s_lasting_reason (&self->copy, act, group_id, node_id, why);
    if (rc == 0 && is_unsure) {
        snprintf (why, RAFT_VETO_TEXT_BYTES,
                  "this node is bringing its copy of the cluster's catalog up to date; try again");
        rc = DT_ERR_NOT_READY;
    } else if (rc == 0) {
        rc = s_present_obstacle (self, is_kept, act, group_id, node_id, why);
    }
    pthread_mutex_unlock (&self->lock);
    return rc;
}
