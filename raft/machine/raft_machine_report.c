// raft_machine_report - what a machine's actor tells its group: the applied index, deadlines and digests.

#include "raft/machine/raft_machine_internal.h"

void raft_machine_take_mark (raft_machine_host_t *self, uint64_t index)
{
    if (index > self->mark_index) {
        self->mark_index = index;
        self->mark_digest = self->machine->ops->digest (self->machine);
        self->mark_told = false;
    }
}

void raft_machine_rest (raft_machine_host_t *self)
{
    if (self->rest_ns != FIBER_FOREVER && self->env->now_ns (self->env) >= self->rest_ns) {
        self->rest_ns = FIBER_FOREVER;
        raft_machine_end_loading (self);
        if (!self->stopped) {
            raft_machine_take_mark (self, self->applied);
        }
    }
}

static uint64_t s_wall_due_ms (const raft_machine_host_t *self)
{
    return self->talk.wall_due_ms ? self->talk.wall_due_ms (self->machine) : UINT64_MAX;
}

void raft_machine_tell_applied (raft_machine_host_t *self, bool stopped)
{
    if (self->applied == self->applied_told && self->mark_told && !stopped) {
        return;
    }
    if (self->applied != self->applied_told) {
        raft_machine_begin_rest (self);
    }
    self->applied_told = self->applied;
    machine_applied_t *applied = raft_machine_message_new (MACHINE_APPLIED);
    applied->index = self->applied;
    applied->due_ms = self->machine->ops->due_ms (self->machine);
    applied->wall_due_ms = s_wall_due_ms (self);
    applied->index_offset = raft_machine_index_offset (self);
    applied->is_sharded = self->talk.is_sharded && self->talk.is_sharded (self->machine);
    applied->erasure = self->talk.erasure ? self->talk.erasure (self->machine) : 0;
    applied->stopped = stopped;
    applied->is_on_disk = self->disk != NULL;
    applied->may_want_copies =
        self->outbox ? self->talk.may_want_copies (self->machine) : RAFT_COPIES_NONE;
    applied->mark_index = self->mark_index;
    applied->mark_digest = self->mark_digest;
    self->mark_told = true;
    actor_answer (self->actor, self->group, &applied->message);
}

void raft_machine_adopt_state (raft_machine_host_t *self)
{
    self->applied = self->machine->ops->applied (self->machine);
    self->applied_told = self->applied;
    self->committed = self->applied;
    self->mark_span = 0;
    self->mark_index = 0;
    raft_machine_note_past (self, NULL);
    raft_machine_begin_rest (self);
}
