// Access rules are made in one group, and every group decides by its own state. So a leader puts
// what its group lacks into the log before the next client's write or CLOCK entry, and at once if its
// machine wants that (MACHINE_RULES). Any other group gets only its first rules, so that its
// backups have some.
//
// After a start the node does not know whether the rules changed while it was down. The group where
// they are made finds out by a linearizable read, the barrier.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/group/raft_group_internal.h"
#include "raft/machine/raft_topic_outbox.h"

#define BARRIER_NS       (2 * INT64_C (1000000000)) // for one read
#define BARRIER_PAUSE_NS (20 * INT64_C (1000000))   // before the next one, if that failed

typedef struct {
    net_log_t log; // First.
    raft_group_t *group;
} s_log_t;

static bool s_propose (net_log_t *log, uint16_t operation, dt_buffer_t *payload)
{
    raft_group_t *self = ((s_log_t *) log)->group;
    const uint64_t before = raft_group_last_as_leader (self);
    size_t bytes;
    uint8_t *data = dt_buffer_detach (payload, &bytes);
    log_batch_t *batch = log_batch_new (1);
    batch->count = 1;
    batch->blob = dt_blob_wrap (data, bytes, free, data);
    batch->entries[0] = (log_entry_t){
        .principal = 1, // the local administrator
        .payload = data,
        .payload_bytes = (uint32_t) bytes,
        .operation = operation,
        .type = LOG_ENTRY_COMMAND,
        .proven = 1,
    };
    raft_group_step (self,
                     &(raft_event_t){.kind = RAFT_EVENT_PROPOSE,
                                     .propose = {.batch = batch, .needs = RAFT_ROOM_REMOVALS}});
    const uint64_t last = raft_group_last_as_leader (self);
    self->rules.index = last > before ? last : self->rules.index;
    return last > before;
}

// Entries of earlier terms may bring rules of which this node does not know yet.
static bool s_leads (raft_group_t *self, raft_status_t *status)
{
    raft_core_status (self->core, status);
    if (status->role == RAFT_LEADER && self->rules.term != status->hard_state.term) {
        self->rules.term = status->hard_state.term;
        self->rules.index = status->last;
    }
    return status->role == RAFT_LEADER;
}

bool raft_group_renew_rules (raft_group_t *self, bool first)
{
    const net_guard_t *guard = &self->options.guard;
    raft_group_rules_t *rules = &self->rules;
    raft_status_t status;
    if (!guard->lacks || !self->core ||
        !guard->lacks (guard->argument, self->options.group_id, first) ||
        !s_leads (self, &status)) {
        return true;
    }
    s_log_t log = {
        {self->options.group_id, rules->term, self->applied >= rules->index, s_propose},
        self,
    };
    const bool is_done = guard->renew (guard->argument, &log.log);
    rules->is_unfinished = !is_done && self->applied < rules->index;
    return is_done;
}

// A log that refuses the rules refuses all writes too. Leases must still end there.
void raft_group_propose_clock (raft_group_t *self)
{
    if (raft_group_awaits_clocks (self)) {
        return;
    }
    (void) raft_group_renew_rules (self, false);
    const raft_topic_gate_t *gate = self->options.topic_gate;
    // Only schedules heed it.
    const bool is_low = gate && raft_group_low_disk_node (self, self->env->now_ns (self->env)) != 0;
    raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_CLOCK,
                                           .clock_operation = is_low ? RAFT_CLOCK_DISK_LOW : 0});
}

static void s_free_message (actor_message_t *message)
{
    free (message);
}

void raft_group_tell_members (raft_group_t *self)
{
    const net_guard_t *guard = &self->options.guard;
    if (!self->keeper || self->nodes.count == 0 || !guard->source ||
        guard->source (guard->argument) != self->options.group_id) {
        return;
    }
    size_t bytes = self->nodes.count * sizeof *self->nodes.items;
    raft_group_members_t *members = dt_zalloc (1, sizeof *members + bytes);
    members->message.type = RAFT_GROUP_MEMBERS;
    members->message.free_fn = s_free_message;
    members->group_id = self->options.group_id;
    members->index = self->nodes.index;
    members->leads = self->leader == self->options.node_id;
    members->count = self->nodes.count;
    memcpy (members->nodes, self->nodes.items, bytes);
    actor_answer (self->actor, self->keeper, &members->message);
}

void raft_group_on_rules (raft_group_t *self)
{
    const net_guard_t *guard = &self->options.guard;
    raft_status_t status;
    if (self->core) {
        (void) s_leads (self, &status); // So that the first write of a term need not wait.
    }
    raft_group_tell_members (self);
    self->barrier.is_wanted =
        guard->awaits && guard->awaits (guard->argument, self->options.group_id);
    // What a node remembers from before its start may be outdated, and is not worth an entry.
    if (guard->knowledge && guard->knowledge (guard->argument) == NET_RULES_SURE) {
        (void) raft_group_renew_rules (self, true);
    }
}

bool raft_group_on_barrier (raft_group_t *self, const raft_effect_t *effect)
{
    raft_group_barrier_t *barrier = &self->barrier;
    if (effect->read.request != barrier) {
        return false;
    }
    dt_assert (barrier->is_reading);
    barrier->is_reading = false;
    barrier->index = effect->read.rc == 0 ? effect->read.index : barrier->index;
    barrier->next_ns = self->env->now_ns (self->env) + BARRIER_PAUSE_NS;
    return true;
}

// A sole voter knows how far its log is committed only once it leads.
static void s_note_replayed (raft_group_t *self)
{
    raft_status_t status;
    raft_core_status (self->core, &status);
    if (self->applied >= status.commit && raft_group_takes_part (self)) {
        atomic_store (&self->has_entries, self->applied > 0);
        atomic_store (&self->replayed, true);
    }
}

static void s_begin_barrier (raft_group_t *self, int64_t now_ns)
{
    self->barrier.is_reading = true;
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_READ,
                               .read = {.request = &self->barrier,
                                        .mode = RAFT_READ_INDEX,
                                        .deadline_ns = now_ns + BARRIER_NS},
                           });
    raft_group_carry_out (self);
}

int64_t raft_group_follow_rules (raft_group_t *self)
{
    raft_group_barrier_t *barrier = &self->barrier;
    if (self->core && !atomic_load_explicit (&self->replayed, memory_order_relaxed)) {
        s_note_replayed (self);
    }
    if (self->rules.is_unfinished && self->applied >= self->rules.index && self->core &&
        !self->stop_told) {
        self->rules.is_unfinished = false;
        (void) raft_group_renew_rules (self, false);
        raft_group_carry_out (self);
    }
    if (!barrier->is_wanted || !self->core || self->stop_told) {
        return FIBER_FOREVER;
    }
    if (barrier->index == 0 && atomic_load (&self->ready)) {
        // This node was elected after its start, and has committed an entry of its own term.
        raft_status_t status;
        raft_core_status (self->core, &status);
        barrier->index = status.commit;
    }
    bool may_begin = !barrier->is_reading && barrier->index == 0 && self->leader != 0 &&
                     self->leader != self->options.node_id;
    int64_t now_ns = self->env->now_ns (self->env);
    if (may_begin && now_ns >= barrier->next_ns) {
        s_begin_barrier (self, now_ns);
        may_begin = !barrier->is_reading && barrier->index == 0;
    }
    if (barrier->index != 0 && self->applied >= barrier->index && self->install_index == 0) {
        const net_guard_t *guard = &self->options.guard;
        barrier->is_wanted = false;
        guard->caught_up (guard->argument, self->options.group_id, self->applied);
    }
    return may_begin ? barrier->next_ns : FIBER_FOREVER;
}
