// raft_machine_snapshots - a machine's state to the snapshot actor, chunk by chunk, and back.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "raft/machine/raft_machine_internal.h"

// One step of a snapshot: what a write may have to wait for.
enum { SNAPSHOT_CHUNK_BYTES = 64 * 1024 };

// The history is only copied, so a step can be larger.
enum { HISTORY_CHUNK_BYTES = 256 * 1024 };

// Once a load is large, the heap is grown ahead of it after each step.
enum { LARGE_LOAD_BYTES = 32 * 1024 * 1024, HEAP_STEP_BYTES = 4 * 1024 * 1024 };

// An application's machine that has no bytes yet is asked for a short while, and then after a pause.
enum { EMPTY_CALLS_MAX = 1000, EMPTY_NS = 100 * 1000, EMPTY_PAUSE_NS = 1000 * 1000 };

// Whether the machine has just called dt_machine_fail.
static bool s_has_failed (const raft_machine_host_t *self, const char *verb)
{
    const char *why = dt_machine_failure ();
    if (why) {
        dt_log_error (self->env, actor_name (self->actor),
                      "the state machine cannot %s a snapshot: %s", verb, why);
    }
    return why != NULL;
}

void raft_machine_snapshot_begin (raft_machine_host_t *self, machine_snapshot_t *snapshot)
{
    // The snapshot actor tells this actor and the group that a snapshot has ended. If the three are on
    // different threads, the group's request for the next snapshot can arrive here first.
    if (self->reading) {
        raft_machine_snapshot_end (self);
        self->ends_overtaken++;
    }
    // If this commit fails, the group stops before anybody asks for a digest.
    if (self->disk && !self->stopped) {
        raft_machine_commit (self);
    }
    if (self->stopped) {
        actor_message_t *message = &snapshot->message; // the group hears that it has failed
        actor_message_free (&message);
        return;
    }
    raft_machine_send_outbox (self); // The snapshot names these blocks.
    dt_assert (self->machine->ops->applied (self->machine) == snapshot->meta.index);
    raft_machine_expire_past (self, (uint64_t) self->env->wall_ms (self->env));
    (void) dt_machine_failure ();
    self->reading = self->machine->ops->snapshot_begin (self->machine);
    self->has_snapshot_failed = s_has_failed (self, "save");
    if (self->side_effects.mark) {
        self->side_effects_mark = self->side_effects.mark (self->side_effects.context,
                                                           self->group_id, snapshot->meta.index);
    }
    snapshot->digest = self->machine->ops->digest (self->machine);
    const raft_history_ops_t *history = self->talk.history;
    snapshot->has_history = history && history->can_save (self->machine) &&
                            history->span (self->machine, &snapshot->history);
    snapshot->message.type = MACHINE_SNAPSHOT_BEGUN;
    actor_answer (self->actor, self->snapshot, &snapshot->message);
}

// A complete snapshot lets the log be compacted. That must wait until the side effects of those
// entries are on disk, because the entries could not be applied again to reproduce them.
void raft_machine_finish_snapshot (raft_machine_host_t *self)
{
    if (self->last_chunk &&
        (!self->side_effects.is_safe ||
         self->side_effects.is_safe (self->side_effects.context, self->side_effects_mark))) {
        actor_message_t *message = &self->last_chunk->message;
        self->last_chunk = NULL;
        actor_answer (self->actor, self->snapshot, message);
    }
}

// False if an application's machine has nothing yet.
static bool s_fill_chunk (raft_machine_host_t *self, machine_chunk_t *chunk)
{
    if (!self->has_snapshot_failed) {
        (void) dt_machine_failure ();
        self->machine->ops->snapshot_next (self->reading, SNAPSHOT_CHUNK_BYTES, &chunk->bytes,
                                           &chunk->done);
        self->has_snapshot_failed = s_has_failed (self, "save");
    }
    chunk->has_failed = self->has_snapshot_failed;
    return chunk->bytes.bytes > 0 || chunk->done || chunk->has_failed || !self->talk.name ||
           !self->talk.name (self->machine);
}

void raft_machine_snapshot_next (raft_machine_host_t *self)
{
    dt_assert (self->reading || self->has_snapshot_failed);
    machine_chunk_t *chunk = raft_machine_message_new (MACHINE_SNAPSHOT_CHUNK);
    const int64_t begun_ns = self->env->now_ns (self->env);
    self->chunk_due_ns = FIBER_FOREVER;
    for (int calls = 1; !s_fill_chunk (self, chunk); calls++) {
        const int64_t now_ns = self->env->now_ns (self->env);
        if (calls == EMPTY_CALLS_MAX || now_ns - begun_ns >= EMPTY_NS) {
            self->chunk_due_ns = now_ns + EMPTY_PAUSE_NS;
            actor_message_t *message = &chunk->message;
            actor_message_free (&message);
            return;
        }
    }
    if (chunk->done) {
        self->last_chunk = chunk;
        raft_machine_finish_snapshot (self);
    } else {
        actor_answer (self->actor, self->snapshot, &chunk->message);
    }
}

void raft_machine_history_next (raft_machine_host_t *self, const machine_history_next_t *next)
{
    dt_assert (self->reading);
    machine_chunk_t *chunk = raft_machine_message_new (MACHINE_SNAPSHOT_CHUNK);
    chunk->done = self->talk.history->save (self->machine, next->is_first ? &next->span : NULL,
                                            HISTORY_CHUNK_BYTES, &chunk->bytes);
    actor_answer (self->actor, self->snapshot, &chunk->message);
}

void raft_machine_history_load (raft_machine_host_t *self, const machine_restore_t *piece)
{
    machine_restored_t *loaded = raft_machine_message_new (MACHINE_RESTORED);
    loaded->rc = self->talk.history->load (self->machine, &piece->bytes, piece->first, piece->last);
    actor_answer (self->actor, self->snapshot, &loaded->message);
}

void raft_machine_snapshot_end (raft_machine_host_t *self)
{
    self->machine->ops->snapshot_end (&self->reading);
    self->chunk_due_ns = FIBER_FOREVER;
    if (self->last_chunk) {
        actor_message_t *message = &self->last_chunk->message;
        self->last_chunk = NULL;
        actor_message_free (&message);
    }
}

void raft_machine_note_loaded (raft_machine_host_t *self, uint64_t bytes)
{
    const uint64_t before = self->loaded_bytes;
    self->loaded_bytes += bytes;
    if (self->grow_heap && self->loaded_bytes >= LARGE_LOAD_BYTES &&
        before / HEAP_STEP_BYTES != self->loaded_bytes / HEAP_STEP_BYTES) {
        self->grow_heap (true);
    }
}

void raft_machine_end_loading (raft_machine_host_t *self)
{
    if (self->grow_heap && self->loaded_bytes >= LARGE_LOAD_BYTES) {
        self->grow_heap (false);
    }
    self->loaded_bytes = 0;
}

void raft_machine_restore (raft_machine_host_t *self, const machine_restore_t *restore)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    if (restore->abandon) {
        int rc = ops->restore_begin (self->machine); // This frees what was restored so far.
        dt_assert (rc == 0);
        return;
    }
    raft_machine_note_loaded (self, restore->bytes.bytes);
    machine_restored_t *restored = raft_machine_message_new (MACHINE_RESTORED);
    raft_machine_send_outbox (self);
    raft_machine_end_topic_waits (self);
    raft_machine_end_past (self);
    // A machine need not answer queries while its state is being replaced.
    raft_machine_refuse_reads (self, DT_ERR_NOT_READY,
                               "this node is loading a snapshot; try again soon");
    if (restore->first) {
        self->committed = self->applied; // The old state needs no commit any more.
        restored->rc = self->stopped ? DT_ERR_IO : ops->restore_begin (self->machine);
    }
    if (restored->rc == 0) {
        restored->rc = ops->restore_feed (self->machine, restore->bytes.data, restore->bytes.bytes);
    }
    // This keeps the old state, so that the start can go on without this snapshot.
    if (restored->rc == 0 && restore->last && self->talk.restores_other_digest &&
        self->talk.restores_other_digest (self->machine, restore->digest)) {
        restored->rc = DT_ERR_CORRUPT;
    }
    if (restored->rc == 0 && restore->last) {
        restored->rc = ops->restore_finish (self->machine);
    }
    if (restored->rc == 0 && restore->last) {
        raft_machine_offer_pacer (self);
        if (self->talk.tell_level) {
            self->talk.tell_level (self->machine, restore->level);
        }
        restored->digest = ops->digest (self->machine);
        raft_machine_adopt_state (self);
        if (self->disk && restored->digest == restore->digest) {
            restored->rc = self->disk->commit (self->machine);
        }
    }
    if (restored->rc != 0) {
        (void) s_has_failed (self, "load");
    }
    actor_answer (self->actor, self->snapshot, &restored->message);
}
