// fuzz_protocol_admin - hostile bytes as bodies of admin requests and replies.

#include "base/dt_assert.h"
#include "dtkv/client/wire/client_plan.h"
#include "raft/group/raft_change.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    static raft_plan_t plan;
    static dt_group_t group;
    msgpack_slice_t body = {data, bytes};
    uint64_t number;
    if (!raft_change_read (body, &plan)) {
        dt_assert (raft_config_validate (&plan.config) == 0);
        dt_assert (plan.settings.bytes < bytes);
    }
    if (client_plan_read (body, &group)) {
        dt_assert (group.members_count <= DT_GROUP_NODES_MAX);
        dt_assert (group.voters.count <= DT_GROUP_NODES_MAX);
    }
    group_settings_t settings;
    const char *why;
    protocol_settings_read (plan.settings, &settings, &why);
    if (protocol_settings_read (body, &settings, &why) == 0) {
        dt_assert (!(settings.given & settings.taken));
        dt_assert ((settings.given | settings.taken) < 1u << GROUP_SETTINGS);
    }
    protocol_number_read (body, &number);
    protocol_piece_read (body, &number, &number);
    return 0;
}
