#include "raft/group/raft_clocks.h"

#include "base/dt_assert.h"
#include "raft/group/raft_wall_watch.h"

void raft_clocks_hear (raft_clocks_t *self, const raft_node_list_t *voters,
                       const raft_clock_reading_t *reading)
{
    bool is_believed = reading->is_warning;
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->behind[i].node_id == reading->node_id) {
            is_believed = true;
        } else if (raft_node_list_has (voters, self->behind[i].node_id)) {
            self->behind[count++] = self->behind[i];
        }
    }
    if (is_believed && reading->own_wall_ms - reading->wall_ms >= RAFT_WALL_JUMP_MS &&
        raft_node_list_has (voters, reading->node_id)) {
        dt_assert (count < voters->count); // Each voter counts once.
        self->behind[count].node_id = reading->node_id;
        self->behind[count++].lead_ms = reading->wall_ms - reading->passed_ms;
    }
    self->count = count;
}

int64_t raft_clocks_limit (const raft_clocks_t *self, const raft_node_list_t *voters,
                           int64_t wall_ms, int64_t passed_ms)
{
    int64_t lead_ms = INT64_MAX;
    for (uint32_t i = 0; i < self->count; i++) {
        uint32_t count = 0;
        for (uint32_t j = 0; j < self->count; j++) {
            count += self->behind[j].lead_ms <= self->behind[i].lead_ms &&
                     raft_node_list_has (voters, self->behind[j].node_id);
        }
        dt_assert (count <= voters->count);
        if (count > voters->count / 2 && self->behind[i].lead_ms < lead_ms) {
            lead_ms = self->behind[i].lead_ms;
        }
    }
    return lead_ms <= wall_ms - passed_ms - RAFT_WALL_JUMP_MS ? passed_ms + lead_ms : wall_ms;
}
