// Snapshots that clients ask for, and which of them may be handed out as a backup.
//
// A backup must contain every write that was acknowledged before it began. So snapshot_take first
// waits as a linearizable read does, and takes the snapshot after that. A node that cannot confirm
// its state takes the snapshot all the same, because operators also use snapshots to shorten the
// log of a node without a quorum. It then refuses snapshot_read of that snapshot, unless the client
// asks for stale data. The read also brings the group's present time into the log, because a snapshot
// has only the time of its last entry.
//
// A client can ask for a snapshot in memory, after the disk has had no space for one. The core takes that
// for a snapshot that has failed, and only the client is told otherwise.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_operation.h"

static bool s_accepts_stale (const net_requests_t *requests)
{
    return (raft_read_mode_t) requests->read_mode == RAFT_READ_STALE;
}

static bool s_wants_memory (const net_requests_t *requests)
{
    const msgpack_slice_t body = {requests->items[0].body, requests->items[0].body_bytes};
    uint64_t in_memory = 0;
    return protocol_number_read (body, &in_memory) == 0 && in_memory == 1;
}

// snapshot_begin is answered as soon as the snapshot's index is known. The core gets no request.
static void s_begin (raft_group_t *self, net_requests_t *requests)
{
    if (requests->passed.agreed_ns == 0) {
        raft_group_refuse_all (self, requests, DT_ERR_NO_QUORUM,
                               "this node has not confirmed that it has all acknowledged writes");
        return;
    }
    const size_t before = self->effects.count;
    raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_TAKE});
    dt_assert (self->effects.count > before);
    const raft_effect_t *effect = &self->effects.items[before];
    const bool is_new = effect->kind == RAFT_EFFECT_SNAPSHOT;
    dt_assert (is_new || effect->kind == RAFT_EFFECT_SNAPSHOT_ANSWER);
    if (!is_new && effect->snapshot_answer.rc != 0) {
        raft_group_refuse_all (self, requests, effect->snapshot_answer.rc, NULL);
        return;
    }
    const uint64_t index = is_new ? effect->snapshot.index : effect->snapshot_answer.index;
    snapshot_keep_t *keep = raft_snapshots_message_new (SNAPSHOT_KEEP);
    keep->index = index;
    actor_answer (self->actor, self->snapshot, &keep->message);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, index);
    raft_group_answer (self, requests, 0, index, &body, NULL);
    dt_buffer_deinit (&body);
}

// The snapshot at `bad_index` is not used again. 0: none is bad.
static void s_take (raft_group_t *self, net_requests_t *requests, raft_index_t bad_index)
{
    if (requests->items[0].operation == PROTOCOL_SNAPSHOT_BEGIN) {
        s_begin (self, requests);
        return;
    }
    const size_t before = self->effects.count;
    raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_TAKE,
                                           .snapshot_take = {requests, bad_index}});
    // The first effect is the core's response: a new snapshot, or the answer.
    if (self->effects.count > before && self->effects.items[before].kind == RAFT_EFFECT_SNAPSHOT) {
        self->backups.is_holding = s_wants_memory (requests);
    }
}

void raft_group_on_snapshot_take (raft_group_t *self, net_requests_t *requests)
{
    if (s_accepts_stale (requests)) {
        s_take (self, requests, 0);
        return;
    }
    // Half of the request's time is left for writing the snapshot.
    int64_t now_ns = self->env->now_ns (self->env);
    int64_t deadline_ns = now_ns + (requests->deadline_ns - now_ns) / 2;
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_READ,
                               .read = {.request = requests,
                                        .mode = (raft_read_mode_t) requests->read_mode,
                                        .min_index = requests->min_index,
                                        .deadline_ns = deadline_ns,
                                        .wants_time = true},
                           });
}

void raft_group_queue_snapshot (raft_group_t *self, const raft_effect_t *effect)
{
    net_requests_t *requests = effect->read.request;
    raft_group_backups_t *backups = &self->backups;
    if (effect->read.rc == 0 && effect->read.index > 0) {
        requests->passed.agreed_ns = self->env->now_ns (self->env);
        backups->confirmed_index = effect->read.index;
        if (backups->unconfirmed_index >= effect->read.index) {
            backups->unconfirmed_index = effect->read.index - 1;
        }
    }
    requests->message.next = self->backups.queued;
    self->backups.queued = &requests->message;
}

bool raft_group_take_queued_snapshots (raft_group_t *self)
{
    bool any = self->backups.queued != NULL;
    while (self->backups.queued) {
        net_requests_t *requests = (net_requests_t *) self->backups.queued;
        self->backups.queued = requests->message.next;
        requests->message.next = NULL;
        if (self->drained || self->lost) {
            raft_group_refuse_all (self, requests, DT_ERR_STOPPING, NULL);
        } else {
            s_take (self, requests, 0);
        }
    }
    return any;
}

void raft_group_answer_snapshot (raft_group_t *self, const raft_effect_t *effect)
{
    net_requests_t *requests = effect->snapshot_answer.request;
    if (!requests) {
        return; // It was taken to release message files.
    }
    int rc = effect->snapshot_answer.rc;
    uint64_t index = effect->snapshot_answer.index;
    uint64_t bytes = effect->snapshot_answer.bytes;
    if (rc == DT_ERR_NO_SPACE && self->backups.held_bytes > 0 && s_wants_memory (requests)) {
        rc = 0;
        index = self->backups.held_index;
        bytes = self->backups.held_bytes;
        self->backups.held_bytes = 0;
    }
    // An idle node answers with the same snapshot again and again. One that was complete yesterday
    // is no backup of today if the node has been cut off since.
    bool confirmed = requests->passed.agreed_ns != 0;
    if (rc == 0 && !confirmed && !s_accepts_stale (requests)) {
        self->backups.unconfirmed_index = index;
        self->backups.confirmed_index = 0;
    }
    if (effect->snapshot_answer.is_reused) {
        snapshot_reuse_t *reuse = raft_snapshots_message_new (SNAPSHOT_REUSE);
        reuse->index = index;
        reuse->requests = requests;
        actor_answer (self->actor, self->snapshot, &reuse->message);
        return;
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, index);
    msgpack_write_uint (&body, bytes);
    const char *why =
        rc == DT_ERR_CORRUPT
            ? "the node has written a snapshot but cannot load it, so it has discarded "
              "the snapshot and kept its log; the node's log says why"
        : rc == DT_ERR_NO_MEMORY
            ? "the node has too little free memory to hold the snapshot; free some space on its "
              "disk, or take the backup from another node"
            : NULL;
    raft_group_answer (self, requests, rc, index, &body, why);
    dt_buffer_deinit (&body);
}

void raft_group_on_snapshot_unusable (raft_group_t *self, snapshot_reuse_t *reuse)
{
    net_requests_t *requests = reuse->requests;
    reuse->requests = NULL;
    if (self->drained || self->lost) {
        raft_group_refuse_all (self, requests, DT_ERR_STOPPING, NULL);
        return;
    }
    s_take (self, requests, reuse->index);
}

void raft_group_on_snapshot_read (raft_group_t *self, net_requests_t *requests)
{
    const msgpack_slice_t body = {requests->items[0].body, requests->items[0].body_bytes};
    uint64_t index = 0;
    uint64_t offset = 0;
    // Only the first piece is refused: a backup that began while the node was current may finish.
    bool begins = protocol_piece_read (body, &index, &offset) == 0 && index > 0 && offset == 0;
    if (begins && index <= self->backups.unconfirmed_index && !s_accepts_stale (requests)) {
        raft_group_refuse_all (self, requests, DT_ERR_NO_QUORUM,
                               "this snapshot may lack acknowledged writes: the node is cut off, "
                               "has no leader, is behind or was removed. Take the backup from "
                               "another node, or set the read mode to `stale` to accept old data");
        return;
    }
    actor_answer (self->actor, self->snapshot, &requests->message);
}

void raft_group_on_backed_up (raft_group_t *self, const snapshot_backed_up_t *backed_up)
{
    if (self->backups.confirmed_index > 0 && backed_up->index >= self->backups.confirmed_index) {
        self->backups.confirmed_index = 0; // fetching it again tomorrow makes no newer backup
        self->tally.backup_taken_ms = (uint64_t) self->env->wall_ms (self->env);
    }
}
