#include "raft/engine/node_options.h"

#include "raft/engine/node_machine.h"
#include "transport/protocol/protocol.h"

enum { DEFAULT_GROUP = 1 }; // of a node that begins with none: it sends clients to who has it

void node_options_take (raft_node_options_t *options, const node_config_t *config)
{
    options->node_id = config->node_id;
    options->election_timeout_ms = config->election_timeout_ms;
    options->heartbeat_ms = config->heartbeat_ms;
    options->presets = config->presets;
    options->replay_ceiling_bytes = config->memory_max;
    options->past_age_ms = config->past_age_ms;
    options->catch_up_rate = config->catch_up_rate;
    options->default_group = config->groups_count ? config->groups[0] : DEFAULT_GROUP;
    options->leadership = config->leadership;
    options->contacts = config->members;
    options->founds_no_group = config->groups_count == 0;
    options->data_name = config->data_dir;
    node_machine_limits (config, &options->limits);
    options->limits.frame_bytes_max = PROTOCOL_FRAME_BYTES_MAX;
    options->limits.in_flight_max = config->in_flight_max;
    options->shares.in_flight_max = config->client_in_flight_max;
    options->shares.writes_max = config->client_writes_max;
    options->slow_ns = (int64_t) config->slow_ms * 1000000;
}
