// A log that lost entries it may have acknowledged: the node neither votes nor counts until it has
// them back [DISK-12].
//
// Which they were is known roughly at best. But whatever was committed with this disk's help, or
// still can be by an answer that it gave, the leader has, and had when this life began. So the node
// asks it how far its log reaches, in a question that no earlier life can have asked, and is whole
// when its own agrees up to there.

#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

bool raft_repair_asks (const raft_core_t *self)
{
    return self->repair_until > 0 && self->repair_term != self->hard_state.term;
}

void raft_repair_note_last (raft_core_t *self, raft_index_t last)
{
    if (!raft_repair_asks (self) || last == 0) {
        return;
    }
    self->repair_term = self->hard_state.term;
    if (last < self->repair_until) {
        self->repair_until = last;
    }
    raft_trace (self, DT_LOG_INFO, "repair: entries may be missing up to index %lu", self->repair_until);
}

void raft_repair_settle (raft_core_t *self, raft_effects_t *effects)
{
    raft_index_t sound = self->verified < self->durable ? self->verified : self->durable;
    if (self->repair_until == 0 || self->role != RAFT_FOLLOWER || sound < self->repair_until) {
        return;
    }
    raft_trace (self, self->options.recovered.has_returned ? DT_LOG_INFO : DT_LOG_WARN,
                "repaired: the log is complete again up to index %lu", sound);
    // What was lost may have been shown.
    self->shown = self->shown > self->repair_until ? self->shown : self->repair_until;
    self->repair_until = 0;
    raft_effects_add (effects, RAFT_EFFECT_REPAIRED);
}
