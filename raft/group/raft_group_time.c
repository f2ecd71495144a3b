// What a group tells the node about its time, so that a restart does not lose it (raft_times.h).

#include "raft/group/raft_group_internal.h"

// A follower's view of the time varies with the delay of messages. Less than this is not told.
enum { TOLERANCE_MS = 250 };

static uint64_t s_clock_ms (int64_t ns)
{
    return (uint64_t) (ns / 1000000);
}

static bool s_differs (const time_record_t *a, const time_record_t *b)
{
    return a->position != b->position || a->is_running != b->is_running ||
           (a->base_ms - b->base_ms > TOLERANCE_MS && b->base_ms - a->base_ms > TOLERANCE_MS);
}

void raft_group_tell_time (raft_group_t *self, bool has_ended)
{
    if (!self->core) {
        return;
    }
    const raft_time_state_t state = raft_core_time_state (self->core);
    const bool is_running = state.is_running && !has_ended;
    time_record_t record = self->time_told;
    if (state.position != 0) {
        record = (time_record_t){self->options.group_id, is_running, state.position,
                                 state.time_ms - (is_running ? s_clock_ms (state.at_ns) : 0)};
        self->time_told_entry_ms = state.entry_ms;
    } else if (!is_running) {
        time_record_stop (&record, s_clock_ms (state.at_ns));
    }
    if (s_differs (&record, &self->time_told)) {
        self->time_told = record;
        raft_times_tell (self->options.times, self->actor, &record, self->time_told_entry_ms);
    }
}
