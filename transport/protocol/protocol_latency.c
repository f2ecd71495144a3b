#include "transport/protocol/protocol_latency.h"

#include "base/dt_assert.h"

const protocol_stage_t protocol_node_stages[PROTOCOL_NODE_STAGE_COUNT] = {
    PROTOCOL_STAGE_QUEUE, PROTOCOL_STAGE_DISK,   PROTOCOL_STAGE_QUORUM,
    PROTOCOL_STAGE_APPLY, PROTOCOL_STAGE_LEADER,
};

static const struct {
    const char *name;
    const char *field;
} s_stages[PROTOCOL_STAGE_COUNT] = {
    [PROTOCOL_STAGE_CONNECT] = {"connect", "connect_us"},
    [PROTOCOL_STAGE_REDIRECT] = {"redirect", "redirect_us"},
    [PROTOCOL_STAGE_LEADER] = {"leader", "leader_us"},
    [PROTOCOL_STAGE_RETRY] = {"retry", "retry_us"},
    [PROTOCOL_STAGE_NETWORK] = {"network", "network_us"},
    [PROTOCOL_STAGE_QUEUE] = {"queue", "queue_us"},
    [PROTOCOL_STAGE_DISK] = {"disk", "disk_us"},
    [PROTOCOL_STAGE_QUORUM] = {"quorum", "quorum_us"},
    [PROTOCOL_STAGE_APPLY] = {"apply", "apply_us"},
    [PROTOCOL_STAGE_UNKNOWN] = {"unknown", "unknown_us"},
};

const char *protocol_stage_name (protocol_stage_t stage)
{
    dt_assert ((unsigned) stage < PROTOCOL_STAGE_COUNT);
    return s_stages[stage].name;
}

const char *protocol_stage_field (protocol_stage_t stage)
{
    dt_assert ((unsigned) stage < PROTOCOL_STAGE_COUNT);
    return s_stages[stage].field;
}

static uint64_t s_clamp (uint64_t value, uint64_t low, uint64_t high)
{
    if (value < low) {
        return low;
    }
    return value < high ? value : high;
}

protocol_latency_t protocol_latency_of_node (const protocol_stages_t *stages)
{
    const uint64_t end_us = stages->answered_us;
    const uint64_t waited_us = stages->abandoned_us ? stages->abandoned_us : stages->agreed_us;
    const uint64_t taken_us = s_clamp (stages->taken_us, 0, end_us);
    const uint64_t written_us =
        s_clamp (stages->is_unwritten ? waited_us : stages->durable_us, taken_us, end_us);
    const uint64_t ready_us = s_clamp (waited_us, written_us, end_us);
    // A request that waits for the disk would wait just as long with a leader.
    const uint64_t leaderless_us = s_clamp (stages->leaderless_us, 0, ready_us - written_us);

    protocol_latency_t self = {.agreed_by = stages->agreed_by,
                               .is_link_full = stages->is_link_full};
    self.us[PROTOCOL_STAGE_QUEUE] = taken_us;
    self.us[PROTOCOL_STAGE_DISK] = written_us - taken_us;
    self.us[PROTOCOL_STAGE_LEADER] = leaderless_us;
    self.us[PROTOCOL_STAGE_QUORUM] = ready_us - written_us - leaderless_us;
    self.us[PROTOCOL_STAGE_APPLY] = end_us - ready_us;
    return self;
}

uint64_t protocol_latency_total_us (const protocol_latency_t *self)
{
    uint64_t total_us = 0;
    for (protocol_stage_t stage = 0; stage < PROTOCOL_STAGE_COUNT; stage++) {
        total_us += self->us[stage];
    }
    return total_us;
}
