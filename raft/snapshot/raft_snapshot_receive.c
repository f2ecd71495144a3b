// raft_snapshot_receive - takes in a leader's snapshot: one at a time, one fiber.
//
// Pieces are written in order, through the store's writer; what comes early or damaged is asked for
// again, what comes twice is acknowledged again. When the last one is there the writer makes the
// snapshot durable and verifies it; only then is the group told, and only then the sender
// [DISK-18]. The message files that it names are fetched before that.
//
// Which transfer wins. Every chunk carries the term of the leader that sends it. A chunk of a lower
// term than one seen before is dropped. A first piece of a higher term, or of the same term under
// another number, replaces the transfer that is under way: that leader has begun anew. Numbers that
// ended here are remembered for a while, so that a late copy of their first piece begins nothing. A
// chunk that is not a first piece and belongs to nothing known is answered with NOT_FOUND.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_message.h"
#include "raft/snapshot/raft_snapshot_internal.h"
#include "raft/snapshot/raft_snapshot_wire.h"

enum {
    ENDED_MAX = 8,
    QUEUED_EXTRA_BYTES = 1024, // what a message takes beside its body
    MS_NS = 1000000,
    REJECTED_MS = 60000, // for which a snapshot that has failed its check is not taken again
};

// How a transfer ended.
typedef struct {
    uint64_t transfer; // 0: none
    uint64_t next;     // how far it got
    int rc;            // what its sender is told: 0 when done
    bool replaced;     // the sender is told nothing
} s_ended_t;

struct snapshot_receiver {
    raft_snapshots_t *snapshots; // whose it is
    fiber_channel_t *messages;   // chunks not handled yet
    bool runs;                   // there is a fiber for them
    size_t queued_bytes;         // of them
    uint64_t term;               // highest term of a chunk
    // The transfer; writer NULL: none.
    snapshot_writer_t *writer;
    uint64_t transfer;          //
    uint32_t from;              // node
    uint64_t next;              // everything before was written
    uint64_t total;             //
    uint64_t state_digest;      //
    raft_snapshot_meta_t *meta; // owned; NULL: there was no transfer
    bool finishing;             // all was written, is being made durable
    bool is_replaced;           // Another transfer has begun meanwhile.
    topic_manifest_t manifest;  // The message files that it names.
    // What was received last and told to the group.
    raft_snapshot_meta_t *received_meta; // owned; NULL: nothing
    uint64_t received_bytes;
    uint64_t rejected_index;    // Of the last snapshot that has failed its check,
    int64_t rejected_until_ns;  // and until when it is refused at once.
    s_ended_t ended[ENDED_MAX]; // a ring
    unsigned ended_next;        // its oldest
};

// --- replies -------------------------------------------------------------------------------------

static void s_reply (snapshot_receiver_t *self, const peer_message_t *to,
                     const snapshot_reply_t *reply)
{
    dt_buffer_t head = {0};
    snapshot_reply_encode (reply, &head);
    // Under the term of the chunk, which the group has found to be its own.
    raft_snapshots_send (self->snapshots, to->node_id, to->term, RAFT_MESSAGE_SNAPSHOT_REPLY, &head,
                         NULL);
}

static void s_acknowledge (snapshot_receiver_t *self, const peer_message_t *to, bool again)
{
    s_reply (self, to,
             &(snapshot_reply_t){.transfer = self->transfer, .next = self->next, .again = again});
}

static void s_reply_ended (snapshot_receiver_t *self, const peer_message_t *to,
                           const s_ended_t *ended)
{
    s_reply (self, to,
             &(snapshot_reply_t){
                 .transfer = ended->transfer,
                 .next = ended->next,
                 .rc = ended->rc,
                 .done = ended->rc == 0,
             });
}

// --- ends of transfers ---------------------------------------------------------------------------

static const s_ended_t *s_find_ended (const snapshot_receiver_t *self, uint64_t transfer)
{
    for (unsigned i = 0; i < ENDED_MAX; i++) {
        if (self->ended[i].transfer == transfer) {
            return &self->ended[i];
        }
    }
    return NULL;
}

static const s_ended_t *s_note_ended (snapshot_receiver_t *self, const s_ended_t *ended)
{
    s_ended_t *place = &self->ended[self->ended_next];
    self->ended_next = (self->ended_next + 1) % ENDED_MAX;
    *place = *ended;
    return place;
}

// Another one has come, or nothing has for a long time.
static void s_give_up (snapshot_receiver_t *self, const char *why)
{
    raft_snapshots_t *owner = self->snapshots;
    if (!self->writer) {
        return;
    }
    dt_log_info (owner->env, actor_name (owner->actor),
                 "snapshot %llu from node %u abandoned after %llu of %llu bytes: %s",
                 (unsigned long long) self->meta->index, self->from,
                 (unsigned long long) self->next, (unsigned long long) self->total, why);
    snapshot_writer_abort (&self->writer);
}

static void s_fail (snapshot_receiver_t *self, const peer_message_t *message, int rc)
{
    raft_snapshots_t *owner = self->snapshots;
    dt_log_warn (owner->env, actor_name (owner->actor),
                 "snapshot %llu from node %u cannot be stored: %s",
                 (unsigned long long) self->meta->index, message->node_id, dt_error_text (rc));
    snapshot_writer_abort (&self->writer);
    s_reply_ended (self, message,
                   s_note_ended (self, &(s_ended_t){.transfer = self->transfer, .rc = rc}));
    raft_snapshots_see_error (owner, rc);
}

static void s_tell_group (snapshot_receiver_t *self, uint32_t from)
{
    raft_snapshots_t *owner = self->snapshots;
    snapshot_received_t *received = raft_snapshots_message_new (SNAPSHOT_RECEIVED);
    received->from = from;
    received->meta = *self->received_meta;
    received->bytes = self->received_bytes;
    actor_answer (owner->actor, owner->group, &received->message);
}

static void s_done (snapshot_receiver_t *self, const peer_message_t *message)
{
    s_reply_ended (
        self, message,
        s_note_ended (self, &(s_ended_t){.transfer = self->transfer, .next = self->next}));
}

static int s_fetch_files (snapshot_receiver_t *self)
{
    raft_snapshots_t *owner = self->snapshots;
    const raft_config_t *config = &self->meta->config;
    raft_files_fetch_t fetch = {self->meta->index, &self->manifest, {0}, &self->is_replaced};
    raft_node_list_t *sources = &fetch.sources;
    sources->ids[sources->count++] = self->from;
    for (uint32_t i = 0; i < config->nodes_count && sources->count < RAFT_CONFIG_NODES_MAX; i++) {
        const uint32_t id = config->nodes[i].id;
        if (id != self->from && id != owner->options.identity.node_id) {
            sources->ids[sources->count++] = id;
        }
    }
    self->is_replaced = false;
    const int rc = raft_files_fetch (owner->files, &fetch);
    topic_manifest_deinit (&self->manifest);
    return rc;
}

static void s_finish (snapshot_receiver_t *self, const peer_message_t *message)
{
    raft_snapshots_t *owner = self->snapshots;
    if (dt_planted (DT_PLANTED_INSTALL_ACKED_EARLY)) {
        s_done (self, message);
    }
    snapshot_finishing_t snapshot = {
        .index = self->meta->index, .state_digest = self->state_digest, .from = self->from};
    self->finishing = true;
    int rc = owner->files ? s_fetch_files (self) : 0;
    rc = rc ? rc : raft_snapshots_finish (owner, &self->writer, &snapshot);
    self->finishing = false;
    const snapshot_info_t info = snapshot.info;
    if (snapshot.is_rejected) {
        self->rejected_index = snapshot.index;
        self->rejected_until_ns = fiber_now_ns () + (int64_t) REJECTED_MS * MS_NS;
    }
    if (rc != 0) {
        s_fail (self, message, rc);
        return;
    }
    dt_log_info (owner->env, actor_name (owner->actor),
                 "snapshot %llu from node %u received, %llu bytes", (unsigned long long) info.index,
                 self->from, (unsigned long long) info.file_bytes);
    free (self->received_meta);
    self->received_meta = dt_memdup (self->meta, sizeof *self->meta);
    self->received_bytes = info.file_bytes;
    s_tell_group (self, self->from);
    if (!dt_planted (DT_PLANTED_INSTALL_ACKED_EARLY)) {
        s_done (self, message);
    }
    // Whatever cannot be removed now can be after the next snapshot; the store logs why.
    (void) raft_snapshots_prune (owner);
}

// --- pieces --------------------------------------------------------------------------------------

static void s_take_piece (snapshot_receiver_t *self, const peer_message_t *message,
                          const snapshot_chunk_t *chunk)
{
    if (chunk->index != self->meta->index || chunk->term != self->meta->term ||
        chunk->total != self->total) {
        s_fail (self, message, DT_ERR_MALFORMED);
        return;
    }
    if (chunk->offset != self->next) {
        s_acknowledge (self, message, chunk->offset > self->next);
        return;
    }
    int rc = snapshot_writer_add (self->writer, chunk->data, chunk->bytes);
    if (rc == 0 && self->snapshots->files) {
        raft_files_keep_unnamed (self->snapshots->files);
        rc = topic_manifest_feed (&self->manifest, chunk->data, chunk->bytes);
    }
    if (rc != 0) {
        s_fail (self, message, rc);
        return;
    }
    self->next += chunk->bytes;
    if (self->next == self->total) {
        s_finish (self, message);
    } else {
        s_acknowledge (self, message, false);
    }
}

// A snapshot that cannot fit would fill the disk at each attempt, and so degrade the node's other
// groups. A replica that has a snapshot tries all the same: a full disk makes it delete its older
// snapshot and compact its log, which may free the space that it needs.
static bool s_is_too_large (snapshot_receiver_t *self)
{
    raft_snapshots_t *owner = self->snapshots;
    vfs_t *vfs = owner->options.vfs;
    uint64_t free_bytes;
    if (owner->base != 0 || vfs->ops->free_bytes (vfs, owner->directory, &free_bytes) != 0) {
        return false;
    }
    const disk_reserve_t *reserve = owner->options.reserve;
    return self->total > free_bytes + (reserve ? disk_reserve_held (reserve) : 0);
}

static int s_open_writer (snapshot_receiver_t *self, const snapshot_chunk_t *chunk)
{
    snapshot_meta_t meta = {
        .index = chunk->index,
        .term = chunk->term,
        .cluster_time_ms = chunk->cluster_time_ms,
        .origin = self->snapshots->origin,
        .config_index = chunk->config_index,
        .config = chunk->config,
        .config_bytes = chunk->config_bytes,
    };
    int rc = raft_config_decode (chunk->config, chunk->config_bytes, &self->meta->config);
    return rc ? rc : snapshot_writer_begin (self->snapshots->store, &meta, &self->writer);
}

static void s_begin (snapshot_receiver_t *self, const peer_message_t *message,
                     const snapshot_chunk_t *chunk)
{
    if (self->writer) {
        s_note_ended (self, &(s_ended_t){.transfer = self->transfer, .replaced = true});
        s_give_up (self, "another transfer has started");
    }
    self->transfer = chunk->transfer;
    self->from = message->node_id;
    self->next = 0;
    topic_manifest_deinit (&self->manifest);
    self->total = chunk->total;
    self->state_digest = chunk->state_digest;
    self->meta = self->meta ? self->meta : dt_zalloc (1, sizeof *self->meta);
    self->meta->index = chunk->index;
    self->meta->term = chunk->term;
    self->meta->cluster_time_ms = chunk->cluster_time_ms;
    self->meta->config_index = chunk->config_index;
    const raft_snapshot_meta_t *had = self->received_meta;
    bool again = had && chunk->index == had->index && chunk->term == had->term;
    if (chunk->index <= self->snapshots->base || again) {
        if (chunk->index > self->snapshots->base) {
            s_tell_group (self, self->from); // it may have had no use for it before
        }
        s_done (self, message); // all that is in it is here, durably
        return;
    }
    if (chunk->index == self->rejected_index && fiber_now_ns () < self->rejected_until_ns) {
        const s_ended_t ended = {.transfer = self->transfer, .rc = DT_ERR_CORRUPT};
        s_reply_ended (self, message, s_note_ended (self, &ended));
        return;
    }
    int rc = s_is_too_large (self) ? DT_ERR_NO_SPACE : s_open_writer (self, chunk);
    if (rc != 0) {
        s_fail (self, message, rc);
        return;
    }
    s_take_piece (self, message, chunk);
}

static void s_take_chunk (snapshot_receiver_t *self, const peer_message_t *message,
                          const snapshot_chunk_t *chunk)
{
    if (message->term < self->term) {
        return; // of a leader that was
    }
    self->term = message->term;
    if (self->writer && chunk->transfer == self->transfer && message->node_id == self->from) {
        s_take_piece (self, message, chunk);
        return;
    }
    const s_ended_t *ended = s_find_ended (self, chunk->transfer);
    if (ended) {
        if (!ended->replaced) {
            s_reply_ended (self, message, ended);
        }
    } else if (chunk->offset != 0) {
        s_reply (self, message,
                 &(snapshot_reply_t){.transfer = chunk->transfer, .rc = DT_ERR_NOT_FOUND});
    } else {
        s_begin (self, message, chunk);
    }
}

static void s_handle (snapshot_receiver_t *self, const peer_message_t *message)
{
    raft_snapshots_t *owner = self->snapshots;
    snapshot_chunk_t chunk;
    int rc = snapshot_chunk_decode (message->data, message->bytes, &chunk);
    if (rc == 0) {
        s_take_chunk (self, message, &chunk);
        return;
    }
    dt_log_warn (owner->env, actor_name (owner->actor),
                 "ignoring a snapshot chunk from node %u (%zu bytes): %s", message->node_id,
                 message->bytes, dt_error_text (rc));
    if (rc == DT_ERR_CORRUPT && self->writer && message->node_id == self->from) {
        s_acknowledge (self, message, true);
    }
}

// --- the fiber -----------------------------------------------------------------------------------

// Lives as long as a transfer does.
static void s_run (void *argument)
{
    snapshot_receiver_t *self = argument;
    int64_t idle_ns = (int64_t) self->snapshots->options.idle_ms * MS_NS;
    for (;;) {
        void *item;
        int rc = self->writer
                     ? fiber_channel_take (self->messages, &item, fiber_now_ns () + idle_ns)
                     : fiber_channel_try_take (self->messages, &item);
        if (rc == DT_ERR_TIMEOUT) {
            s_give_up (self, "no more data arrived");
            continue;
        }
        if (rc != 0) {
            break;
        }
        peer_message_t *message = item;
        s_handle (self, message);
        self->queued_bytes -= message->bytes + QUEUED_EXTRA_BYTES;
        peer_message_destroy (&message);
    }
    s_give_up (self, "the node is stopping");
    self->runs = false;
    raft_snapshots_fiber_ended (self->snapshots);
}

// A sender that waits for the disk here must not think that nobody is there.
static bool s_answer_while_finishing (snapshot_receiver_t *self, const peer_message_t *message)
{
    snapshot_chunk_t chunk;
    if (!self->finishing || snapshot_chunk_decode (message->data, message->bytes, &chunk) != 0) {
        return false;
    }
    if (chunk.transfer != self->transfer || message->node_id != self->from) {
        self->is_replaced |= chunk.offset == 0 && message->term >= self->term &&
                             !s_find_ended (self, chunk.transfer);
        return false;
    }
    s_acknowledge (self, message, false);
    return true;
}

void raft_snapshot_receiver_take (snapshot_receiver_t *self, peer_message_t *message)
{
    // Whoever sends more than a window at a time sends it for nothing.
    size_t bytes_max =
        2 * (size_t) self->snapshots->options.window_bytes + SNAPSHOT_PIECE_BYTES_MAX;
    if (s_answer_while_finishing (self, message) ||
        self->queued_bytes + message->bytes > bytes_max) {
        peer_message_destroy (&message);
        return;
    }
    self->queued_bytes += message->bytes + QUEUED_EXTRA_BYTES;
    int rc = fiber_channel_offer (self->messages, message);
    dt_assert (rc == 0);
    if (!self->runs) {
        self->runs = true;
        raft_snapshots_fiber_start (self->snapshots, "receive", s_run, self);
    }
}

void raft_snapshot_receiver_stop (snapshot_receiver_t *self)
{
    fiber_channel_close (self->messages);
}

snapshot_receiver_t *raft_snapshot_receiver_new (raft_snapshots_t *snapshots)
{
    snapshot_receiver_t *self = dt_zalloc (1, sizeof *self);
    self->snapshots = snapshots;
    self->messages = fiber_channel_new ("snapshot chunks", 0);
    return self;
}

void raft_snapshot_receiver_destroy (snapshot_receiver_t **self_p)
{
    snapshot_receiver_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    void *left;
    while (fiber_channel_try_take (self->messages, &left) == 0) {
        peer_message_t *message = left;
        peer_message_destroy (&message);
    }
    fiber_channel_destroy (&self->messages);
    topic_manifest_deinit (&self->manifest);
    free (self->meta);
    free (self->received_meta);
    free (self);
}
