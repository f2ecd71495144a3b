#include "dtkv/server/store/node_tree.h"

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/core/dtkv_snapshot_check.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/machine/machine_past.h"
#include "dtkv/core/machine/machine_removals.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "dtkv/core/ops/dtkv_work.h"
#include "dtkv/server/zones/node_zones.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/machine/session_machine.h"

enum { WATCH_STREAMS_MAX = 10000 }; // of a group

// The default of history-bytes-max. A group whose limit was raised has clients that depend on its history.
enum { HISTORY_SAVED_ABOVE = 16 * 1024 * 1024 };

dt_machine_t *node_tree_new (const node_config_t *config, uint32_t group_id, const dt_env_t *env,
                             const node_machine_shares_t *shares)
{
    dtkv_store_options_t store = {
        .limits = DTKV_LIMITS_DEFAULT,
        .node_sessions_max = (uint32_t) config->sessions_max,
        .hash_seed = env->entropy (env),
        .history_bytes_max = config->presets.values[GROUP_SETTING_HISTORY_BYTES_MAX],
        .history_saved_above = HISTORY_SAVED_ABOVE,
        .memory = shares ? shares->memory : NULL,
        .group_id = group_id,
    };
    if (shares && shares->store) {
        node_store_listen (shares->store, &store);
    }
    dt_machine_t *machine = dtkv_machine_new (&store);
    dtkv_machine_let_save_history (machine, env);
    dtkv_machine_use_zones (machine, (dtkv_zones_t){.read = node_zones_read});
    if (shares) {
        dtkv_machine_count_memory (machine, shares->memory);
        dtkv_machine_heed (machine, shares->rules);
        dtkv_machine_let_warn (machine, env);
    }
    if (store.history_bytes_max) {
        const dtkv_watches_options_t watches = {config->watches_max, WATCH_STREAMS_MAX,
                                                .pool = shares ? shares->watches : NULL};
        dtkv_machine_let_watch (machine, &watches);
    }
    return machine;
}

dt_machine_t *node_machine_new_hidden (const dt_env_t *env, uint32_t group_id)
{
    // The access rules are one record, so that a crash cannot leave parts of two editions.
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    limits.value_bytes_max = CLUSTER_ACCESS_BYTES_MAX + 1024;
    return dtkv_machine_new (&(dtkv_store_options_t){
        .limits = limits,
        .hash_seed = env->entropy (env),
        .group_id = group_id,
    });
}

static void s_tell_time (dt_machine_t *machine, uint64_t cluster_ms)
{
    if (!dtkv_machine_tell_time (machine, cluster_ms)) {
        session_machine_tell_time (machine, cluster_ms);
    }
}

static void s_tell_settings (dt_machine_t *machine, const group_settings_t *settings)
{
    const uint64_t bytes_max = settings->values[GROUP_SETTING_HISTORY_BYTES_MAX];
    if (machine->ops->keep_history) {
        machine->ops->keep_history (machine, bytes_max);
    }
    if (bytes_max > 0) { // Otherwise the machine keeps the limit that it was created with.
        dtkv_machine_tell_history_inherited (
            machine, !group_settings_has (settings, GROUP_SETTING_HISTORY_BYTES_MAX));
    }
}

static void s_tell_who (dt_machine_t *machine, uint64_t who)
{
    if (!dtkv_machine_tell_who (machine, who)) {
        session_machine_tell_who (machine, who);
    }
}

static const dt_buffer_t *s_why (const dt_machine_t *machine)
{
    const dt_buffer_t *why = dtkv_machine_why (machine);
    return why ? why : session_machine_why (machine);
}

static void s_limits (const void *machine, protocol_limits_t *limits)
{
    dtkv_machine_tell_limits (machine, limits);
}

// If the work of a transaction is limited, a write whose work depends on the data is assumed to
// use all of it, however fast the client's earlier writes were. A principal's own limit does that only to
// scans, so that a team's workers can have many takes and acknowledgements in the log.
static net_weight_t s_weigh (const void *machine, uint16_t operation, const uint8_t *body,
                             size_t bytes, uint64_t own_work_ms)
{
    dtkv_work_t work = dtkv_work_of (operation, body, bytes);
    uint64_t us = DTKV_COST_OPERATION_NS * (uint64_t) work.items / 1000;
    if (work.is_open_ended) {
        us += 1 + 1000 * dtkv_work_limit (dtkv_machine_transaction_ms_max (machine),
                                          work.scans ? own_work_ms : 0);
    } else if (machine_removals_may_be_slow (dtkv_machine_removals (machine), operation,
                                             (msgpack_slice_t){body, bytes})) {
        work.is_open_ended = true;
        us++;
    }
    return (net_weight_t){.us = us < UINT16_MAX ? (uint16_t) us : UINT16_MAX,
                          .is_open_ended = work.is_open_ended};
}

static int s_judge (const void *machine, const net_request_t *write, bool is_memory_full,
                    const char **text)
{
    return machine_removals_judge (dtkv_machine_removals (machine), write->operation,
                                   (msgpack_slice_t){write->body, write->body_bytes},
                                   is_memory_full, text);
}

static uint32_t s_orphans (dt_machine_t *machine, uint64_t *session_ids, uint32_t count_max)
{
    uint32_t count = dtkv_machine_orphans (machine, session_ids, count_max);
    return count > 0 ? count : session_machine_orphans (machine, session_ids, count_max);
}

static void s_tell_pacer (dt_machine_t *machine, raft_pacer_t *pacer)
{
    if (dtkv_machine_is (machine)) {
        dtkv_store_set_pacer (dtkv_machine_store (machine), pacer);
    }
}

static snapshot_check_new_fn *s_snapshot_check (const dt_machine_t *machine)
{
    if (dtkv_machine_is (machine)) {
        return dtkv_snapshot_check_new;
    }
    return session_machine_is (machine) ? session_machine_check_new : NULL;
}

static uint64_t s_index_offset (const dt_machine_t *machine)
{
    return dtkv_machine_is (machine) ? dtkv_machine_index_offset (machine)
                                     : session_machine_index_offset (machine);
}

const raft_machine_talk_t node_machine_talk = {
    .tell_time = s_tell_time,
    .tell_wall_time = dtkv_machine_tell_wall_time,
    .wall_due_ms = dtkv_machine_wall_due_ms,
    .tell_settings = s_tell_settings,
    .tell_who = s_tell_who,
    .name = session_machine_name,
    .disk = &session_machine_disk_ops,
    .why = s_why,
    .limits = s_limits,
    .weigh = s_weigh,
    .judge = s_judge,
    .tell_pacer = s_tell_pacer,
    .orphans = s_orphans,
    .wants_rules = dtkv_machine_wants_rules,
    .tell_sender = dtkv_machine_tell_sender,
    .obstacle = dtkv_machine_obstacle,
    .releases = dtkv_machine_releases,
    .tell_stale = dtkv_machine_tell_stale,
    .restores_aside = dtkv_machine_is,
    .restores_other_digest = dtkv_machine_restores_other_digest,
    .snapshot_check = s_snapshot_check,
    .tell_level = dtkv_machine_tell_level,
    .index_offset = s_index_offset,
    .is_sharded = dtkv_machine_is_sharded,
    .erasure = dtkv_machine_erasure,
    .changed = dtkv_machine_changed,
    .history = &dtkv_machine_history_ops,
    .past = &machine_past_ops,
    .feed = dtkv_machine_feed,
    .outbox = dtkv_machine_outbox,
    .may_want_copies = dtkv_machine_wants_copies,
    .plan_copy = dtkv_machine_plan_copy,
    .review_takes = dtkv_machine_review_takes,
    .publishes = dtkv_room_publishes,
};
