// raft_machine_disk - when a machine on disk opens, commits and closes its files.

#include "raft/machine/raft_machine_internal.h"

// A crash costs the replay of this much work.
#define COMMIT_NS INT64_C (1000000000)

void raft_machine_open (raft_machine_host_t *self, machine_open_t *open)
{
    open->rc = open->starts_over ? self->disk->start_over (self->machine)
                                 : self->disk->open (self->machine, &open->found);
    raft_machine_adopt_state (self);
    open->message.type = MACHINE_OPENED;
    actor_answer (self->actor, self->snapshot, &open->message);
}

void raft_machine_commit (raft_machine_host_t *self)
{
    const int rc = self->disk->commit (self->machine);
    self->commit_ns = rc == DT_ERR_BUSY ? self->env->now_ns (self->env) + COMMIT_NS : FIBER_FOREVER;
    if (rc == 0) {
        self->committed = self->applied;
    } else if (rc != DT_ERR_BUSY) {
        self->stopped = true;
        raft_machine_tell_applied (self, true);
    }
}

void raft_machine_commit_if_due (raft_machine_host_t *self)
{
    if (self->stopped || self->committed == self->applied) {
        self->commit_ns = FIBER_FOREVER;
        return;
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    if (self->commit_ns == FIBER_FOREVER) {
        // A new replica must not seem to have caught up if it cannot commit at all.
        self->commit_ns = self->committed == 0 ? now_ns : now_ns + COMMIT_NS;
    }
    if (now_ns >= self->commit_ns) {
        raft_machine_commit (self);
    }
}

int raft_machine_end_query (raft_machine_host_t *self, int code)
{
    if (code != DT_MACHINE_STOP) {
        return code;
    }
    self->stopped = true;
    raft_machine_tell_applied (self, true);
    return DT_ERR_NOT_READY; // The client asks another replica.
}

void raft_machine_close (raft_machine_host_t *self)
{
    if (self->reading) {
        raft_machine_snapshot_end (self);
    }
    if (!self->stopped && self->committed != self->applied) {
        (void) self->disk->commit (self->machine); // If it fails, the next start replays more.
    }
    self->disk->close (self->machine);
}
