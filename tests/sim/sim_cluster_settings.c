// An operator who changes the settings of the groups while everything else goes wrong. What a group
// has said of them stays true, whatever becomes of its leaders and members; each node does what the
// newest configuration it has says (raft_core_check).

#include "tests/sim/sim_cluster_internal.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_settings.h"

#define MS SIM_CLUSTER_MS

enum { REQUEST_MS = 2000, PAUSE_MS_MAX = 1500, HISTORY_BYTES = 1024 * 1024 };

void sim_cluster_settings_init (sim_cluster_t *self)
{
    sim_cluster_settings_t *settings = &self->settings;
    dt_random_init_stream (&settings->random, self->seed, "settings");
    bool changes = dt_random_chance (&settings->random, 1, 4);
    settings->next_ns = changes ? sim_cluster_now_ns (self) + MS (1000) : INT64_MAX;
}

static void s_draw (sim_cluster_settings_t *settings, group_setting_t setting, uint64_t value,
                    group_settings_t *wanted)
{
    uint64_t part = dt_random_below (&settings->random, 3);
    if (part == 0) {
        wanted->taken |= 1u << setting;
    } else if (part == 1) {
        group_settings_give (wanted, setting, value);
    }
}

void sim_cluster_settings_act (sim_cluster_t *self)
{
    sim_cluster_settings_t *settings = &self->settings;
    if (self->calm || sim_cluster_now_ns (self) < settings->next_ns) {
        return;
    }
    settings->next_ns = sim_cluster_now_ns (self) + 1 +
                        (int64_t) dt_random_below (&settings->random, MS (PAUSE_MS_MAX));
    const sim_cluster_group_t *group =
        &self->groups[dt_random_below (&settings->random, self->groups_count)];
    raft_status_t status;
    if (settings->count == SIM_CLUSTER_SETTINGS_MAX ||
        !sim_cluster_leader (self, group->id, &status)) {
        return;
    }
    // Each asks for a number of its own, by which it is known again.
    uint32_t number = settings->count++;
    group_settings_t wanted =
        group_settings_one (GROUP_SETTING_HISTORY_BYTES_MAX, HISTORY_BYTES + number);
    s_draw (settings, GROUP_SETTING_SLEEP_AFTER, dt_random_below (&settings->random, 3) * 700,
            &wanted);
    s_draw (settings, GROUP_SETTING_READ_LEASE, dt_random_below (&settings->random, 2), &wanted);
    if (self->seed % 16 == 11) { // values that were taken are refused, and the other way round
        group_settings_give (&wanted, GROUP_SETTING_VALUE_BYTES_MAX, 1024 + number * 700 % 3000);
    }
    dt_buffer_t body = {0};
    protocol_settings_write (&body, &wanted);
    uint32_t client = (group->id - 1) * SIM_CLUSTER_NUMBERS + SIM_CLUSTER_SETTINGS;
    sim_wire_send (sim_node_port (self->nodes[status.leader - 1].node), client,
                   &(protocol_request_t){.id = number,
                                         .operation = PROTOCOL_CONFIG_SET,
                                         .group = group->id,
                                         .timeout_ms = REQUEST_MS,
                                         .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

void sim_cluster_settings_take (sim_cluster_t *self, sim_cluster_group_t *group,
                                const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    protocol_reply_t reply;
    while (protocol_reply_next (&cursor, &reply) == 1) {
        if (reply.code == 0) {
            self->settings.index[reply.id] = reply.index;
            group->set_index = reply.index > group->set_index ? reply.index : group->set_index;
            self->totals->settings++;
        }
    }
}

void sim_cluster_settings_judge (sim_cluster_t *self, const sim_cluster_group_t *group)
{
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (self, group->id, &status);
    if (!leader || group->set_index == 0) {
        return;
    }
    uint64_t number =
        raft_core_config (leader)->config.settings.values[GROUP_SETTING_HISTORY_BYTES_MAX];
    // One that nobody was told of may have come after it.
    uint64_t index = number ? self->settings.index[number - HISTORY_BYTES] : 0;
    if (number == 0 || (index != 0 && index != group->set_index)) {
        sim_check_fail (group->check, "group %u has lost settings it had taken at %llu", group->id,
                        (unsigned long long) group->set_index);
    }
}
