#include "raft/session/dtkv_config.h"

#include <stdlib.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "raft/core/raft_config.h"

bool dtkv_config_read (const dt_entry_t *entry, dtkv_agreed_t *agreed)
{
    raft_config_t *config = dt_malloc (sizeof *config);
    const int rc = raft_config_decode (entry->payload, entry->payload_bytes, config);
    if (rc == 0) {
        const uint64_t *values = config->settings.values; // 0 where none is given
        *agreed = (dtkv_agreed_t){
            .quotas = config->level >= DT_LEVEL_QUOTA,
            .reply_shares = config->level >= DT_LEVEL_REPLY_SHARES,
            .large_removals = config->level >= DT_LEVEL_LARGE_REMOVALS,
            .wall_timers = config->level >= DT_LEVEL_WALL_TIME,
            .has_level_11 = config->level >= DT_LEVEL_CORRECTIONS,
            .voids_sessions = config->level >= DT_LEVEL_VOID_SESSIONS,
            .splices_types = config->level >= DT_LEVEL_SPLICES,
            .carries_marks = config->level >= DT_LEVEL_INHERITED_MARKS,
            .has_level_13 = config->level >= DT_LEVEL_SAFE_DEFAULTS,
            .has_level_14 = config->level >= DT_LEVEL_OWN_PAST,
            .has_timer_turns = config->level >= DT_LEVEL_TIMER_TURNS,
            .has_many_rates = config->level >= DT_LEVEL_MANY_RATES,
            .key_bytes_max = (uint32_t) values[GROUP_SETTING_KEY_BYTES_MAX],
            .value_bytes_max = (uint32_t) values[GROUP_SETTING_VALUE_BYTES_MAX],
            .depth_max = (uint32_t) values[GROUP_SETTING_DEPTH_MAX],
            .batch_items_max = (uint32_t) values[GROUP_SETTING_BATCH_ITEMS_MAX],
            .sessions_max = (uint32_t) values[GROUP_SETTING_SESSIONS_MAX],
            .transaction_ms_max = (uint32_t) values[GROUP_SETTING_TRANSACTION_WORK_MAX],
        };
    }
    free (config);
    return rc == 0;
}

void dtkv_machine_limits (const dtkv_limits_t *limits, protocol_limits_t *told)
{
    told->key_bytes_max = limits->key_bytes_max;
    told->value_bytes_max = limits->value_bytes_max;
    told->depth_max = limits->depth_max;
    told->batch_items_max = limits->batch_items_max;
    told->sessions_max = limits->sessions_max;
    told->session_replies_max = limits->session_replies_max;
    told->session_nodes_max = limits->session_nodes_max;
}
