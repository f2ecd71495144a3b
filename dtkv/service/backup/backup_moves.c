#include "dtkv/service/backup/backup_moves.h"

#include <inttypes.h>

#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "dtkv/service/backup/backup_fetch.h"
#include "transport/protocol/protocol_subtree.h"

enum {
    WAIT_MS = 30000, // For switches to end. It allows for a few elections.
    POLL_MS = 50,
    PATH_SHOWN_BYTES = 300,
};

// What one check has learned from the group that it asked last.
typedef struct {
    backup_moves_t *moves;
    dt_buffer_t body;                 // Of the reply.
    protocol_subtree_status_t status; // Points into `body`. All zero if the group knows no moves.
    bool has_named_move;              // moves->why names a move, which is the best explanation.
} s_check_t;

static int s_ask_replica (s_check_t *self, backup_replica_t replica, backup_why_t *why)
{
    const backup_source_t *source = self->moves->source;
    dt_buffer_clear (&self->body);
    self->status = (protocol_subtree_status_t){0};
    int rc = source->ask_moves (source->context, replica, &self->body, why);
    if (rc == 0 && !protocol_subtree_status_read (
                       &self->status, (msgpack_slice_t){self->body.data, self->body.bytes})) {
        rc = backup_why (why, DT_ERR_MALFORMED, "its reply is malformed");
    }
    // An application's state machine takes no part in moves.
    return rc == DT_ERR_UNKNOWN_OPERATION ? 0 : rc;
}

// DT_ERR_NO_QUORUM: no member answered.
static int s_ask_group (s_check_t *self, uint32_t group)
{
    backup_moves_t *moves = self->moves;
    uint32_t nodes[BACKUP_MEMBERS_MAX];
    const size_t count = backup_fetch_order (moves->source, moves->catalog, group, nodes);
    backup_why_t why = {""};
    int rc = DT_ERR_NO_QUORUM;
    for (size_t i = 0; i < count && rc == DT_ERR_NO_QUORUM; i++) {
        rc = s_ask_replica (self, (backup_replica_t){group, nodes[i]}, &why);
        rc = rc == 0 || rc == DT_ERR_DENIED || rc == DT_ERR_INTERRUPTED ? rc : DT_ERR_NO_QUORUM;
    }
    if (rc != 0 && (rc != DT_ERR_NO_QUORUM || !self->has_named_move)) {
        (void) backup_why (&moves->why, 0,
                           "group %" PRIu32 " cannot be asked whether a subtree has moved: %s",
                           group, why.text);
    }
    return rc;
}

static void s_name_move (s_check_t *self, uint32_t source, const char *problem)
{
    const protocol_departure_t *departure = &self->status.departure;
    dt_buffer_t path = {0};
    dt_escape (&path, departure->path.data, departure->path.bytes, "");
    (void) backup_why (&self->moves->why, 0,
                       "the move of %.*s from group %" PRIu32 " to group %" PRIu32 " %s",
                       (int) (path.bytes < PATH_SHOWN_BYTES ? path.bytes : PATH_SHOWN_BYTES),
                       (const char *) path.data, source, departure->target, problem);
    dt_buffer_deinit (&path);
    self->has_named_move = true;
}

// Ask a group until it is not in the middle of a switch.
static int s_await_switch (s_check_t *self, uint32_t group)
{
    backup_moves_t *moves = self->moves;
    int rc = s_ask_group (self, group);
    while (rc == 0 && self->status.departure.phase == PROTOCOL_SUBTREE_SWITCHED) {
        if (moves->waited_ms >= WAIT_MS) {
            s_name_move (self, group,
                         "is stuck in the middle of its switch; try again when it has ended");
            return DT_ERR_CHANGE_BUSY;
        }
        moves->waited_ms += POLL_MS;
        rc = moves->source->pause (moves->source->context, POLL_MS)
                 ? s_ask_group (self, group)
                 : backup_why (&moves->why, DT_ERR_INTERRUPTED, "interrupted");
    }
    return rc;
}

// A group remembers only its latest departure, and nothing about a subtree that has arrived.
static void s_explain (s_check_t *self, const backup_group_t *group, const backup_queue_t *due)
{
    const protocol_departure_t *departure = &self->status.departure;
    const bool has_left = departure->phase == PROTOCOL_SUBTREE_DONE;
    if (has_left && (!self->has_named_move || backup_queue_has (due, departure->target))) {
        s_name_move (self, group->id, "switched while the groups were being saved");
    } else if (!self->has_named_move) {
        (void) backup_why (&self->moves->why, 0,
                           "a subtree moved into or out of group %" PRIu32 " after it was saved",
                           group->id);
    }
}

static int s_check_group (s_check_t *self, backup_group_t *group, backup_queue_t *due)
{
    const int rc = s_await_switch (self, group->id);
    if (rc == DT_ERR_NO_QUORUM) {
        // The group may have been removed, which the attempt to save it finds out.
        backup_queue_push (due, group->id);
        return 0;
    }
    if (rc == 0 && (group->is_switching || group->switch_index != self->status.switch_index)) {
        s_explain (self, group, due);
        if (group->is_unread) { // Its next snapshot has this switch, unless another one follows.
            group->switch_index = self->status.switch_index;
            group->is_switching = true;
        }
        backup_queue_push (due, group->id);
    }
    return rc;
}

int backup_moves_check (backup_moves_t *self, backup_manifest_t *saved, backup_queue_t *due)
{
    s_check_t check = {.moves = self};
    int rc = 0;
    self->why = (backup_why_t){""};
    for (size_t i = 0; rc == 0 && i < saved->groups_count; i++) {
        rc = saved->groups[i].is_tree ? s_check_group (&check, &saved->groups[i], due) : 0;
    }
    dt_buffer_deinit (&check.body);
    return rc;
}

uint64_t backup_moves_position (uint64_t index, msgpack_slice_t status, uint64_t status_index)
{
    protocol_subtree_status_t read;
    if (!protocol_subtree_status_read (&read, status) || read.index_offset == 0 ||
        read.index_offset > status_index) {
        return index;
    }
    // An offset only rises, so it is at least this one from the position of the reply onwards.
    return (index > status_index ? index : status_index) - read.index_offset;
}
