// raft_snapshot_read - gives clients a snapshot's file, piece by piece: a backup of a node that
// goes on.
//
// Every request stands for itself: index and offset. A snapshot that newer ones have replaced
// meanwhile is gone, and the client begins anew.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_piece.h"
#include "raft/snapshot/raft_snapshot_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_admin.h"

enum {
    CODE_NOT_FOUND = 2, // docs/internals/PROTOCOL.md, 6
    CODE_REFUSED = 15,  // CLIENT_REQ_ERROR
};

#define HOLD_NS (30 * INT64_C (1000000000)) // After the last read of a snapshot that is in memory.

struct snapshot_serving {
    raft_snapshots_t *snapshots; // whose it is
    fiber_channel_t *requests;   // net_requests_t * and snapshot_reuse_t *, not answered yet
    bool runs;                   // there is a fiber for them
    uint8_t *piece;              // while a request is answered
    size_t piece_bytes;          // its size
    snapshot_image_t *held;      // Owned: a snapshot that is not on the disk, or NULL.
    int64_t held_until_ns;
    uint64_t charged_bytes; // What the node's budget counts for it, also while it is being built.
    uint32_t readers;       // So many have read its first piece, and not yet its last.
};

bool raft_snapshot_serving_charge (snapshot_serving_t *self, uint64_t bytes)
{
    return raft_held_budget_charge (self->snapshots->options.held_budget, &self->charged_bytes,
                                    self->charged_bytes + bytes);
}

void raft_snapshot_serving_release (snapshot_serving_t *self)
{
    snapshot_image_destroy (&self->held);
    (void) raft_held_budget_charge (self->snapshots->options.held_budget, &self->charged_bytes, 0);
    self->readers = 0;
}

void raft_snapshot_serving_hold (snapshot_serving_t *self, snapshot_image_t **image_p)
{
    dt_assert (!self->held);
    self->held = *image_p;
    *image_p = NULL;
    self->held_until_ns = fiber_now_ns () + HOLD_NS;
    actor_wake (self->snapshots->actor); // It has a deadline now.
}

uint64_t raft_snapshot_serving_renew (snapshot_serving_t *self, uint64_t index)
{
    if (!self->held || snapshot_image_index (self->held) != index) {
        return 0;
    }
    self->held_until_ns = fiber_now_ns () + HOLD_NS;
    return snapshot_image_bytes (self->held);
}

int64_t raft_snapshot_serving_expire (snapshot_serving_t *self)
{
    if (self->held && fiber_now_ns () >= self->held_until_ns) {
        raft_snapshot_serving_release (self);
    }
    return self->held ? self->held_until_ns : FIBER_FOREVER;
}

static int s_read (snapshot_serving_t *self, uint64_t index, uint64_t offset, size_t *got,
                   uint64_t *total)
{
    snapshot_store_t *store = self->snapshots->store;
    *total = raft_snapshot_serving_renew (self, index);
    if (*total > 0) {
        *got = snapshot_image_read (self->held, offset, self->piece, self->piece_bytes);
        self->readers += offset == 0;
        // The backup's next group may need the memory.
        if (*got > 0 && offset + *got == *total && self->readers > 0 && --self->readers == 0) {
            raft_snapshot_serving_release (self);
        }
        return offset <= *total ? 0 : DT_ERR_INVALID;
    }
    return store ? snapshot_store_read (store, index, offset, self->piece, self->piece_bytes, got,
                                        total)
                 : DT_ERR_NOT_FOUND;
}

static int s_code (int rc)
{
    switch (rc) {
    case DT_ERR_NOT_FOUND:
        return CODE_NOT_FOUND;
    case DT_ERR_INVALID: // an offset behind the end
    case DT_ERR_MALFORMED:
        return DT_ERR_MALFORMED;
    default:
        return DT_ERR_DISK_FAILED;
    }
}

static void s_answer (snapshot_serving_t *self, const net_requests_t *requests)
{
    raft_snapshots_t *owner = self->snapshots;
    const net_request_t *request = &requests->items[0];
    net_replies_t *replies = net_replies_new ();
    uint64_t index, offset, total = 0;
    size_t got = 0;
    int rc = protocol_piece_read ((msgpack_slice_t){request->body, request->body_bytes}, &index,
                                  &offset);
    const bool names_files = rc == 0 && owner->files && raft_files_are_named (owner->files, index);
    if (rc == 0 && owner->files) {
        raft_files_pin (owner->files, index);
    }
    if (rc == 0) {
        rc = s_read (self, index, offset, &got, &total);
    }
    if (rc == 0 && got > 0 && index == owner->kept.index) {
        owner->kept.until_ns = offset + got < total ? fiber_now_ns () + HOLD_NS : 0;
    }
    if (rc != 0) {
        const char *missing = "this node has no such snapshot, or has deleted it: take a new one";
        net_replies_add (replies, requests, 0,
                         &(net_answer_t){
                             .code = s_code (rc),
                             .text = rc == DT_ERR_NOT_FOUND ? missing : NULL,
                         });
    } else {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 2);
        msgpack_write_uint (&body, total);
        msgpack_write_bin (&body, self->piece, (uint32_t) got);
        const char *note = "this snapshot is not a whole backup without its message files";
        net_replies_add (replies, requests, 0,
                         &(net_answer_t){.index = index,
                                         .body = body.data,
                                         .body_bytes = body.bytes,
                                         .text = names_files ? note : NULL});
        dt_buffer_deinit (&body);
        if (got > 0 && offset + got == total && request->read_mode != PROTOCOL_READ_STALE &&
            !names_files) {
            snapshot_backed_up_t *backed_up = raft_snapshots_message_new (SNAPSHOT_BACKED_UP);
            backed_up->index = index;
            actor_answer (owner->actor, owner->group, &backed_up->message);
        }
    }
    net_replies_send (&replies, owner->actor, owner->net);
}

// Takes the message over.
static void s_reuse (snapshot_serving_t *self, snapshot_reuse_t *reuse)
{
    raft_snapshots_t *owner = self->snapshots;
    actor_message_t *message = &reuse->message;
    snapshot_info_t info;
    if (raft_snapshots_check_again (owner, reuse->index, &info) != 0) {
        message->type = SNAPSHOT_UNUSABLE;
        actor_answer (owner->actor, owner->group, message);
        return;
    }
    net_replies_t *replies = net_replies_new ();
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, info.index);
    msgpack_write_uint (&body, info.file_bytes);
    net_replies_add (
        replies, reuse->requests, 0,
        &(net_answer_t){.index = info.index, .body = body.data, .body_bytes = body.bytes});
    net_replies_send (&replies, owner->actor, owner->net);
    dt_buffer_deinit (&body);
    actor_message_free (&message);
}

// Lives as long as there are requests; one after the other, so that they take little from the log.
static void s_run (void *argument)
{
    snapshot_serving_t *self = argument;
    void *requests;
    while (fiber_channel_try_take (self->requests, &requests) == 0) {
        if (((actor_message_t *) requests)->type == SNAPSHOT_REUSE) {
            s_reuse (self, requests);
            continue;
        }
        const net_request_t *request = ((net_requests_t *) requests)->items;
        const uint64_t wanted =
            protocol_piece_bytes ((msgpack_slice_t){request->body, request->body_bytes});
        self->piece_bytes = wanted < DT_PIECE_BYTES_MAX ? wanted : DT_PIECE_BYTES_MAX;
        self->piece = dt_malloc (self->piece_bytes);
        s_answer (self, requests);
        free (self->piece);
        self->piece = NULL;
        net_requests_free (requests);
    }
    self->runs = false;
    raft_snapshots_fiber_ended (self->snapshots);
}

void raft_snapshot_serving_take (snapshot_serving_t *self, actor_message_t *message)
{
    // Without bound of its own: the network actor's holds.
    int rc = fiber_channel_offer (self->requests, message);
    dt_assert (rc == 0);
    if (!self->runs) {
        self->runs = true;
        raft_snapshots_fiber_start (self->snapshots, "read", s_run, self);
    }
}

snapshot_serving_t *raft_snapshot_serving_new (raft_snapshots_t *snapshots)
{
    snapshot_serving_t *self = dt_zalloc (1, sizeof *self);
    self->snapshots = snapshots;
    self->requests = fiber_channel_new ("snapshot read", 0);
    return self;
}

void raft_snapshot_serving_destroy (snapshot_serving_t **self_p)
{
    snapshot_serving_t *self = *self_p;
    *self_p = NULL;
    void *left;
    while (self && fiber_channel_try_take (self->requests, &left) == 0) {
        actor_message_t *message = left;
        actor_message_free (&message);
    }
    if (self) {
        snapshot_image_destroy (&self->held);
        fiber_channel_destroy (&self->requests);
        free (self);
    }
}
