#include "raft/engine/node_store.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_rejoin.h"
#include "dtkv/cluster/crossing/cross_service.h"
#include "dtkv/cluster/crossing/home_guard.h"
#include "dtkv/cluster/crossing/migrator.h"
#include "dtkv/cluster/crossing/quota_sync.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "dtkv/server/audit/node_acts.h"
#include "dtkv/server/store/node_tree.h"
#include "storage/node/hidden_groups.h"

struct node_store {
    const node_config_t *config;  // Borrowed.
    const dt_env_t *env;          // Borrowed.
    rules_board_t *rules;         // Borrowed.
    node_audit_t *audit;          // NULL without the setting audit-file.
    node_acts_t *acts;            // Records administrative acts.
    quota_sync_t *quotas;         // Counts quotas across groups.
    home_guard_t *homes;          // Keeps writes where their quotas count them.
    migrator_t *migrator;         // Moves subtrees between groups.
    cross_service_t *crossing;    // Coordinates transactions across groups.
    cluster_actor_t *cluster;     // NULL if the node has no peer endpoint.
    dtkv_history_share_t history; // The memory for the last changes of all trees.
    dtkv_teams_budget_t teams;    // The same for the past of all teams.
};

static int s_create (node_store_t **self_p, const node_config_t *config, const dt_env_t *env)
{
    node_store_t *self = *self_p = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    self->history.bytes_max = config->history_bytes_total;
    self->teams.age_ms = config->past_age_ms;
    return 0;
}

static int s_open (node_store_t *self, vfs_t *vfs, const data_dir_identity_t *identity,
                   node_groups_t *groups)
{
    if (*self->config->replicate) {
        groups->hidden = hidden_groups_load (vfs, self->env, identity);
    }
    const node_audit_options_t audit = {
        .path = self->config->audit_file,
        .env = self->env,
        .node_id = self->config->node_id,
        .directory_id = identity->id,
    };
    return *audit.path ? node_audit_open (&self->audit, &audit) : 0;
}

static void s_heed (node_store_t *self, rules_board_t *rules)
{
    self->rules = rules;
    self->acts = node_acts_new (self->env, self->audit, rules);
    self->quotas = quota_sync_new (self->env);
    self->migrator = migrator_new (self->env);
    self->crossing = cross_service_new (self->env);
    self->homes = home_guard_new (self->env);
}

static dtkv_audit_t *s_audit_of (node_store_t *self, uint32_t group_id)
{
    return self->audit ? node_audit_of_group (self->audit, group_id) : NULL;
}

static void s_on_applied (const session_witness_t *witness, const session_applied_t *applied)
{
    const dtkv_recorder_t recorder = {witness->of_group, node_acts_take_entry, witness->of_node};
    dtkv_recorder_tell (&recorder, applied);
}

static void s_on_loaded (const session_witness_t *witness, uint64_t log_index)
{
    dtkv_audit_t *audit = witness->of_group;
    if (audit) {
        audit->skip (audit, log_index);
    }
}

static session_witness_t s_witness (node_store_t *self, uint32_t group_id)
{
    return (session_witness_t){s_on_applied, s_on_loaded, self->acts, s_audit_of (self, group_id)};
}

void node_store_listen (node_store_t *self, dtkv_store_options_t *options)
{
    options->history_share = &self->history;
    options->teams_budget = self->teams.age_ms > 0 ? &self->teams : NULL;
    options->audit = s_audit_of (self, options->group_id);
    options->on_act = node_acts_take_entry;
    options->act_argument = self->acts;
    options->on_spans = quota_sync_on_spans;
    options->spans_argument = self->quotas;
    options->on_migration = migrator_on_migration;
    options->migration_argument = self->migrator;
    options->on_holds = cross_service_on_holds;
    options->holds_argument = self->crossing;
}

static void s_serve (node_store_t *self, const peer_address_t *listening,
                     raft_node_options_t *options)
{
    const node_config_t *config = self->config;
    options->needs = dtkv_room_needed;
    options->level = dtkv_operation_level;
    options->new_hidden_machine = node_machine_new_hidden;
    options->is_built_in = dtkv_machine_is;
    options->witness = (net_witness_t){self->acts, node_acts_take_request};
    if (self->audit) {
        options->trail = node_audit_side_effects (self->audit);
    }
    if (options->peer_port) {
        const cluster_actor_options_t cluster = {
            .advertised = peer_address_of (config->advertise_peer, config->advertise_service),
            .listening = *listening,
            .members = config->members,
            .seed = config->seed,
            .zone = config->zone,
            .is_embedded = !config->steered,
            .has_rejoined = config->has_rejoined,
            .rejoin_step = config->rejoin ? DT_REJOIN_STEP : 0,
            .first_group = !config->join && config->groups_count > 0 ? config->groups[0] : 0,
            .groups = config->groups,
            .groups_count = config->groups_count,
        };
        self->cluster = cluster_actor_new (&cluster, options);
    }
    quota_sync_serve (self->quotas, self->cluster, options);
    migrator_serve (self->migrator, self->cluster, options);
    cross_service_serve (self->crossing, self->cluster, options);
    home_guard_serve (self->homes, self->rules, self->cluster, options);
}

static void s_destroy (node_store_t **self_p)
{
    node_store_t *self = *self_p;
    *self_p = NULL;
    cluster_actor_destroy (&self->cluster);
    quota_sync_destroy (&self->quotas);
    migrator_destroy (&self->migrator);
    cross_service_destroy (&self->crossing);
    home_guard_destroy (&self->homes);
    node_acts_destroy (&self->acts);
    node_audit_close (&self->audit);
    free (self);
}

static void s_watch (node_store_t *self)
{
    node_acts_watch (self->acts);
}

static void s_hold_links (node_store_t *self, bool holds)
{
    cluster_actor_hold_links (self->cluster, holds);
}

static void s_reopen_audit (node_store_t *self)
{
    if (self->audit) {
        node_audit_reopen (self->audit);
    }
}

static node_audit_state_t s_audit (const node_store_t *self)
{
    return node_audit_state (self->audit);
}

cluster_summary_t node_cluster_summary (const node_t *node)
{
    return cluster_actor_summary (node_store_of (node)->cluster);
}

const node_store_ops_t node_store = {
    .new_tree = node_tree_new,
    .create = s_create,
    .open = s_open,
    .heed = s_heed,
    .witness = s_witness,
    .serve = s_serve,
    .destroy = s_destroy,
    .watch = s_watch,
    .hold_links = s_hold_links,
    .reopen_audit = s_reopen_audit,
    .audit = s_audit,
};
