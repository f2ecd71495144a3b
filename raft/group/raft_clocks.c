#include "raft/group/raft_clocks.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "raft/group/raft_wall_watch.h"

enum {
    FRESH_MS = 1500, // An older reading is of an earlier round, and its clock may have been set.
    NOISE_MS = 250,  // A smaller difference may be the delay of a message.
};

static bool s_is_near (int64_t one_ms, int64_t other_ms)
{
    return llabs (one_ms - other_ms) < RAFT_WALL_JUMP_MS;
}

static void s_go_by (raft_clocks_t *self, int64_t offset_ms)
{
    if (s_is_near (offset_ms, self->own_offset_ms) || dt_planted (DT_PLANTED_ONE_CLOCK_BELIEVED)) {
        self->offset_ms = self->own_offset_ms;
    } else if (llabs (offset_ms - self->offset_ms) >= NOISE_MS) {
        self->offset_ms = offset_ms;
    }
}

bool raft_clocks_see (raft_clocks_t *self, int64_t own_offset_ms)
{
    if (!self->has_started) {
        self->has_started = true;
        self->offset_ms = self->own_offset_ms = own_offset_ms;
    }
    const bool has_jumped = !s_is_near (own_offset_ms, self->own_offset_ms);
    self->count = has_jumped ? 0 : self->count;
    self->own_offset_ms = own_offset_ms;
    s_go_by (self, self->offset_ms);
    return has_jumped;
}

// Forget the readings that a new one outdates.
static void s_forget (raft_clocks_t *self, const raft_node_list_t *voters,
                      const raft_clock_reading_t *reading)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const raft_clock_reading_t old = self->readings[i];
        if (old.node_id != reading->node_id && raft_node_list_has (voters, old.node_id) &&
            reading->passed_ms - old.passed_ms < FRESH_MS) {
            self->readings[count++] = old;
        }
    }
    self->count = count;
}

static int s_compare (const void *one, const void *other)
{
    const int64_t a = *(const int64_t *) one, b = *(const int64_t *) other;
    return (a > b) - (a < b);
}

static void s_decide (raft_clocks_t *self, const raft_clocks_group_t *group, int64_t passed_ms)
{
    int64_t offsets[RAFT_CONFIG_NODES_MAX] = {self->own_offset_ms};
    uint32_t count = raft_node_list_has (group->voters, group->node_id);
    dt_assert (count + self->count <= group->voters->count); // Each voter counts once.
    for (uint32_t i = 0; i < self->count; i++) {
        offsets[count++] = self->readings[i].wall_ms - self->readings[i].passed_ms;
    }
    qsort (offsets, count, sizeof *offsets, s_compare);

    // Without a time to keep, take the earliest that the log allows: late is better than early.
    int64_t offset_ms = self->offset_ms;
    for (uint32_t i = 0; i < count && !self->is_confirmed; i++) {
        if (passed_ms + offsets[i] + RAFT_WALL_JUMP_MS > group->logged_ms) {
            offset_ms = offsets[i];
            break;
        }
    }
    const uint32_t quorum = group->voters->count / 2 + 1;
    if (count >= quorum) {
        const int64_t least_ms = offsets[count - quorum]; // Most clocks have reached this,
        const int64_t most_ms = offsets[quorum - 1];      // and most have not passed this.
        dt_assert (least_ms <= most_ms);
        offset_ms = offset_ms < least_ms ? least_ms : offset_ms;
        offset_ms = offset_ms > most_ms ? most_ms : offset_ms;
        self->is_confirmed |= s_is_near (least_ms, most_ms);
    }
    s_go_by (self, offset_ms);
}

void raft_clocks_hear (raft_clocks_t *self, const raft_clocks_group_t *group,
                       const raft_clock_reading_t *reading)
{
    dt_assert (self->has_started);
    const int64_t offset_ms = reading->wall_ms - reading->passed_ms;
    const bool may_be_old = !reading->is_prompt && !s_is_near (offset_ms, self->own_offset_ms) &&
                            offset_ms < self->offset_ms;
    if (may_be_old || reading->node_id == group->node_id ||
        !raft_node_list_has (group->voters, reading->node_id)) {
        return;
    }
    s_forget (self, group->voters, reading);
    self->readings[self->count++] = *reading;
    if (!self->is_confirmed && reading->confirmed_ms != 0) {
        self->is_confirmed = true;
        s_go_by (self, reading->confirmed_ms - reading->passed_ms);
    }
    s_decide (self, group, reading->passed_ms);
}

bool raft_clocks_agree (const raft_clocks_t *self)
{
    return self->is_confirmed && self->offset_ms == self->own_offset_ms;
}
