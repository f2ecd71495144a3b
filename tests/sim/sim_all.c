#include <stdio.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "tests/sim/sim_all_internal.h"
#include "tests/sim/sim_origins.h"
#include "transport/protocol/protocol_admin.h"

#define MS SIM_CLUSTER_MS

enum {
    SEGMENT_BYTES = 256 * 1024,
    MEMORY_MAX = 1024 * 1024, // In the seeds in which memory may run out.
    QUIET_MS_MAX = 40000,     // Before all nodes restart.
    JUMP_MS_MAX = 20000,      // Of the wall clocks in that time.
    DEADLINES_AT_REST = 3,
};

// No other user writes there.
static const char *const s_places[SIM_CROSS_PLACES] = {"north", "east", "south", "west"};

bool sim_all_serves (uint32_t operation)
{
    // A committed transaction is too rarely in doubt for a sample. sim_cross_covers asks for one.
    return sim_generator_feature (operation) != SIM_FEATURE_UNSERVED &&
           operation != PROTOCOL_TRANSACTION_END;
}

// --- the director of the world -------------------------------------------------------------------

static uint64_t s_who (uint32_t client)
{
    const uint32_t user = client - SIM_ALL_FIRST_CLIENT;
    return user < SIM_ALL_USERS ? sim_generator_who (user) : DTKV_ACCESS_LOCAL;
}

static dt_machine_t *s_tap (void *argument, dt_machine_t *machine)
{
    sim_all_group_t *group = argument;
    return sim_ledger_tap (&group->ledger, machine);
}

static void s_configure (void *argument, const sim_cluster_node_t *node,
                         sim_node_options_t *options)
{
    sim_all_t *self = argument;
    for (size_t i = 0; i < options->groups_count; i++) {
        options->groups[i].later = i > 0;
        options->groups[i].wrap = node->is_left_out ? NULL : s_tap;
        options->groups[i].wrap_argument = &self->groups[i];
    }
    options->has_cluster_actor = options->has_migrator = true;
    options->who = s_who;
    options->contacts = &self->cluster->config; // As in dtd, founders have them too.
    options->service = raft_config_node (&self->cluster->contacts, node->id)->service;
    if (self->plans) {
        self->plans->director.configure (self->plans, node, options);
        sim_all_configure_addresses (self, node->id, options);
    }
}

static void s_look (void *argument, const sim_cluster_node_t *node)
{
    sim_all_t *self = argument;
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        if (self->groups[i].ledger.failure[0]) {
            sim_fail (self, "%s", self->groups[i].ledger.failure);
        }
    }
    if (self->plans) {
        self->plans->director.look (self->plans, node);
        sim_all_check_book (self, node);
    }
}

static void s_told (void *argument, uint32_t from, uint32_t to, const peer_part_t *part)
{
    const sim_all_t *self = argument;
    if (self->plans) {
        self->plans->director.told (self->plans, from, to, part);
    }
}

static void s_take (void *argument, const protocol_reply_t *reply)
{
    sim_all_t *self = argument;
    sim_coverage_count (&self->totals->coverage, sim_plans_operation_of (reply), reply->code == 0,
                        0, NULL);
    self->plans->director.take (self->plans, reply);
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    sim_cluster_t *cluster = argument;
    if (!cluster->director) {
        return; // The run has ended.
    }
    sim_all_t *self = cluster->director->self;
    if (client - SIM_ALL_FIRST_CLIENT >= SIM_ALL_USERS && client != SIM_ALL_CROSS_CLIENT) {
        self->world_reply (cluster, client, data, bytes);
        return;
    }
    msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
    for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
        sim_cluster_event (cluster,
                           reply.index << 8 ^ reply.code ^ (uint64_t) sim_cluster_now_ns (cluster));
        if (client == SIM_ALL_CROSS_CLIENT && self->cross) {
            sim_cross_take (self->cross, &reply);
        }
        for (sim_all_user_t *user = self->users; user < self->users + SIM_ALL_USERS; user++) {
            if (client != SIM_ALL_CROSS_CLIENT && user->sent.id == reply.id) {
                sim_all_user_take (self, user, &reply);
            }
        }
    }
}

static int64_t s_act (void *argument)
{
    sim_all_t *self = argument;
    const int64_t times_ns[] = {sim_all_users_act (self), sim_all_deadlines_act (self),
                                self->plans ? self->plans->director.act (self->plans) : INT64_MAX,
                                self->cross ? sim_cross_act (self->cross) : INT64_MAX};
    int64_t next_ns = INT64_MAX;
    for (size_t i = 0; i < sizeof times_ns / sizeof *times_ns; i++) {
        next_ns = times_ns[i] < next_ns ? times_ns[i] : next_ns;
    }
    return next_ns;
}

static uint32_t s_aim (void *argument)
{
    const sim_all_t *self = argument;
    return sim_plans_aim (self->plans);
}

static void s_see_entry (void *argument, const dtkv_store_t *store, const dt_entry_t *entry,
                         bool is_applied)
{
    sim_all_group_t *group = argument;
    if (is_applied && group->all->cross) {
        sim_cross_see_entry (group->all->cross, group->ledger.group_id, store, entry);
    }
    sim_all_deadlines_see_entry (group, store, entry, is_applied);
    sim_all_imports_see_entry (group, store, entry, is_applied);
    sim_all_types_see_entry (group, store, entry, is_applied);
}

// Take over a world whose nodes have not started yet.
static void s_direct (sim_all_t *self, sim_cluster_t *cluster)
{
    self->cluster = cluster;
    self->director =
        (sim_cluster_director_t){self, s_configure, s_look, s_told, s_take, s_act, s_aim};
    self->world_reply = cluster->options.reply;
    self->timed_ns = cluster->director_ns = sim_cluster_now_ns (cluster);
    cluster->director = &self->director;
    cluster->options.reply = s_on_reply;
    cluster->has_no_clients = true;
    cluster->calm = true;
    for (uint32_t i = 0; i < cluster->groups_count; i++) {
        sim_all_group_t *group = &self->groups[i];
        self->totals->snapshots += group->ledger.snapshots;
        sim_ledger_deinit (&group->ledger);
        dt_buffer_deinit (&group->typed);
        *group = (sim_all_group_t){.all = self,
                                   .ledger = {.group_id = i + 1,
                                              .limits = cluster->options.store.limits,
                                              .on_entry = s_see_entry,
                                              .argument = group}};
    }
}

// --- what is awaited -----------------------------------------------------------------------------

void sim_all_await (sim_all_t *self, const char *(*lacks) (sim_all_t *) )
{
    sim_wait_t wait = sim_wait_begin (self->cluster, SIM_ALL_WITHIN_S);
    for (const char *why; sim_is_fine (self) && (why = lacks (self));) {
        if (wait.took_ns > MS (10000) && self->plans) {
            sim_plans_restart_failed (self->plans);
        }
        const int64_t step_ns = wait.took_ns < MS (2000) ? MS (10) + wait.took_ns / 4 : MS (500);
        sim_wait_step (&wait, step_ns, "%s", why);
    }
}

static const char *s_group_lacks_rest (const sim_all_t *self, uint32_t group_id)
{
    const sim_cluster_t *cluster = self->cluster;
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (cluster, group_id, &status);
    if (!leader || status.applied != status.last) {
        return "a group has no leader that has applied its log";
    }
    for (const sim_cluster_node_t *node = cluster->nodes;
         node < cluster->nodes + cluster->nodes_count; node++) {
        // A sole voter needs no revival, so its observers stay members while their nodes are lost.
        const bool is_lost = node->is_left_out && !node->node;
        if (!is_lost && raft_config_is_member (&raft_core_config (leader)->config, node->id) &&
            (!sim_cluster_node_core (node, group_id) ||
             dtkv_store_log_index (sim_node_store (node->node, group_id)) <
                 sim_ledger_last (&self->groups[group_id - 1].ledger))) {
            return "a member lacks entries that were applied";
        }
    }
    const dtkv_tree_t *tree =
        dtkv_store_tree (sim_node_store (cluster->nodes[status.leader - 1].node, group_id));
    if (tree->cross->holds.memory > 0) {
        return "a group keeps a hold or a record of a transaction";
    }
    return dtkv_departure_is_copying (&tree->migration->departure) || tree->hidden.top ||
                   tree->migration->departure.phase == PROTOCOL_SUBTREE_SWITCHED
               ? "the move of a subtree has not ended"
               : NULL;
}

static const char *s_lacks_rest (sim_all_t *self)
{
    for (size_t i = 0; i < SIM_ALL_USERS; i++) {
        if (self->users[i].sent.operation != 0) {
            return "a request has no outcome";
        }
    }
    const char *why = NULL;
    for (uint32_t id = 1; !why && id <= self->groups_count; id++) {
        why = s_group_lacks_rest (self, id);
    }
    return why;
}

static const char *s_lacks_deadlines (sim_all_t *self)
{
    return self->deadlines_count < self->deadlines_wanted ? "a deadline is not set"
                                                          : s_lacks_rest (self);
}

static const char *s_lacks_expiry (sim_all_t *self)
{
    for (uint32_t i = 0; i < self->deadlines_count; i++) {
        if (self->deadlines[i].is_pending) {
            return "a deadline has not passed";
        }
    }
    return NULL;
}

// --- phases --------------------------------------------------------------------------------------

static void s_set_busy (sim_all_t *self, bool is_busy)
{
    self->is_busy = is_busy;
    self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
    for (sim_all_user_t *user = self->users; user < self->users + SIM_ALL_USERS; user++) {
        user->next_ns = user->sent.operation ? user->next_ns : self->cluster->director_ns;
    }
}

static void s_set_up (sim_all_t *self)
{
    sim_all_call (self, PROTOCOL_TOPIC_SET, (sim_fact_t){.group = 1},
                  "[ '" SIM_ALL_DEADLINES_PATH ".mail 3 [ ] 1 ]");
    sim_all_call (self, PROTOCOL_MKDIR, (sim_fact_t){.group = SIM_MOUNT_GROUP},
                  "[ '" SIM_MOUNT_PATH " 1 ]");
    // The timekeeper's locks need sessions, which must outlast the run.
    sim_all_user_t *user = &self->users[SIM_ALL_TIMEKEEPER];
    for (uint32_t group = 1; group <= self->groups_count; group++) {
        sim_generator_compose (self->generator, PROTOCOL_SESSION_OPEN,
                               (sim_fact_t){.user = SIM_ALL_TIMEKEEPER, .group = group},
                               "[ 86400000 ] => private [ A", &user->request);
        sim_all_user_begin (self, user, UINT32_MAX / 2);
        sim_all_await (self, s_lacks_rest);
    }
    if (self->cross) {
        sim_cross_set_up (self->cross);
    }
}

// The group that has a place of sim_cross; 0 if no leader says so.
static uint32_t s_find_place (const sim_all_t *self, const char *path)
{
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        raft_status_t status;
        const dtkv_node_t *node =
            sim_cluster_leader (self->cluster, id, &status)
                ? dtkv_tree_find (dtkv_store_tree (sim_node_store (
                                      self->cluster->nodes[status.leader - 1].node, id)),
                                  (const uint8_t *) path, strlen (path))
                : NULL;
        if (node && dtkv_node_is_directory (node)) {
            return id;
        }
    }
    return 0;
}

static void s_submit_move (sim_all_t *self, const sim_fact_t *fact)
{
    if (!fact || strlen (fact->path) >= CLUSTER_PATH_BYTES_MAX ||
        sim_plans_asks_open (self->plans) > SIM_PLANS_ASKS_MAX / 4) {
        return;
    }
    const uint32_t steps = (uint32_t) sim_all_below (self, self->groups_count - 1);
    cluster_goal_t goal = {.kind = CLUSTER_PLAN_SUBTREE,
                           .subtree = {.source = fact->group,
                                       .target = (fact->group + steps) % self->groups_count + 1,
                                       .holder = fact->holder}};
    goal.subtree.path_bytes =
        (uint32_t) snprintf (goal.subtree.path, sizeof goal.subtree.path, "%s", fact->path);
    sim_cluster_say (self->cluster, "move %.80s from group %u to %u", fact->path, fact->group,
                     goal.subtree.target);
    sim_plans_submit (self->plans, &goal);
}

static void s_move_place (sim_all_t *self)
{
    const char *path = s_places[sim_all_below (self, SIM_CROSS_PLACES)];
    const uint32_t group = s_find_place (self, path);
    s_submit_move (self,
                   group ? &(sim_fact_t){.path = path, .group = group, .holder = group > 1} : NULL);
}

// Have a plan move a subtree, which may be that of the deadlines.
static void s_plan_move (sim_all_t *self)
{
    const uint32_t home =
        self->deadlines_count ? self->deadlines[self->deadlines_count - 1].group : 0;
    const sim_fact_t deadlines = {
        .path = SIM_ALL_DEADLINES_PATH, .group = home, .holder = home > 1};
    const sim_fact_t *fact =
        home && sim_all_below (self, 3) == 0 ? &deadlines : sim_generator_subtree (self->generator);
    s_submit_move (self, fact);
}

// A backup that was saved during faults must restore too.
static void s_try_backup (sim_all_t *self)
{
    if (sim_all_backup_save (self)) {
        vfs_sim_disk_t *disk = vfs_sim_disk_new (1, &self->cluster->nodes[0].env);
        sim_all_backup_restore (self, disk, &self->cluster->config, 1);
        vfs_sim_disk_destroy (&disk);
    }
}

static void s_storm (sim_all_t *self, int64_t ns)
{
    sim_cluster_t *cluster = self->cluster;
    const int64_t until_ns = sim_cluster_now_ns (cluster) + ns;
    const bool saves_backups = sim_all_below (self, 4) == 0;
    const bool changes_addresses = sim_all_below (self, 3) == 0;
    self->plans->operator_ns = sim_all_below (self, 4) ? sim_cluster_now_ns (cluster) : INT64_MAX;
    s_set_busy (self, true);
    if (self->cross) {
        s_move_place (self);
        sim_cross_set_busy (self->cross, true);
    }
    sim_cluster_storm_begin (cluster);
    while (sim_is_fine (self) && sim_cluster_now_ns (cluster) < until_ns) {
        sim_cluster_pass (cluster, (int64_t) sim_all_below (self, MS (3000)));
        if (sim_generator_has (self->generator, SIM_FEATURE_MOVES)) {
            s_plan_move (self);
        }
        if (self->cross && sim_all_below (self, 2) == 0) {
            s_move_place (self);
        }
        if (changes_addresses && sim_all_below (self, 3) == 0) {
            sim_all_change_addresses (self, false);
        }
        if (saves_backups && self->plans->newest.generation != 0 && sim_all_below (self, 3) == 0) {
            s_try_backup (self);
        }
    }
    sim_cluster_storm_end (cluster);
    if (self->cross) {
        sim_cross_set_busy (self->cross, false);
    }
    self->plans->operator_ns = INT64_MAX;
}

static void s_change_addresses (sim_all_t *self)
{
    sim_all_await (self, sim_all_lacks_addresses);
    sim_cluster_pass (self->cluster, MS (2000)); // The nodes save what they know.
    sim_all_change_addresses (self, true);
}

static void s_come_to_order (sim_all_t *self)
{
    sim_cluster_pass (self->cluster, MS (1000));
    s_set_busy (self, false);
    sim_plans_await_order (self->plans);
    static void (*const chores[]) (sim_all_t *) = {sim_all_change_members, s_change_addresses,
                                                   sim_all_remove_spare_group, NULL};
    void (*const chore) (sim_all_t *) = chores[self->cluster->seed / 2 % 4];
    if (sim_is_fine (self) && chore) {
        s_set_busy (self, true);
        chore (self);
        s_set_busy (self, false);
        sim_plans_await_order (self->plans);
    }
    if (self->cross) {
        sim_cross_finish (self->cross);
        sim_cross_destroy (&self->cross);
    }
    sim_all_await (self, s_lacks_rest);
}

static void s_restart_all (sim_all_t *self)
{
    sim_cluster_t *cluster = self->cluster;
    sim_cluster_say (cluster, "all nodes restart");
    const uint64_t way = sim_all_below (self, 3);
    for (sim_cluster_node_t *node = cluster->nodes; node < cluster->nodes + cluster->nodes_count;
         node++) {
        if (node->node && way == 0) {
            sim_cluster_node_stop (node);
        } else if (node->node) {
            sim_cluster_node_end (node, way == 1 ? sim_node_kill : sim_node_crash, MS (1000));
        }
    }
    sim_cluster_pass (cluster, MS (1000));
    for (size_t i = 0; i < cluster->nodes_count; i++) {
        while (sim_is_fine (self) && cluster->nodes[i].node &&
               cluster->nodes[i].stop_by_ns != INT64_MAX) {
            sim_cluster_pass (cluster, MS (100));
        }
    }
    sim_all_await (self, s_lacks_rest);
}

// Deadlines that are set in a quiet cluster, and those that are left from the faults, pass in time.
static void s_await_deadlines (sim_all_t *self)
{
    self->deadlines_wanted = self->deadlines_count + DEADLINES_AT_REST;
    s_set_busy (self, false);
    sim_all_deadlines_set_clocks (self, 0);
    sim_all_await (self, s_lacks_deadlines);
    const int64_t quiet_ns = (int64_t) sim_all_below (self, MS (QUIET_MS_MAX));
    sim_cluster_pass (self->cluster, quiet_ns / 2);
    sim_all_deadlines_set_clocks (self, JUMP_MS_MAX -
                                            (int64_t) sim_all_below (self, JUMP_MS_MAX * 3 / 2));
    sim_cluster_pass (self->cluster, quiet_ns / 2);
    s_restart_all (self);
    sim_all_await (self, s_lacks_expiry);
}

// Nothing expires in a group that is read-only, so its data can be compared. Paths from before a limit
// was lowered must be readable for that.
static void s_set_read_only (sim_all_t *self, bool is_read_only)
{
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        sim_all_call (self, PROTOCOL_CONFIG_SET, (sim_fact_t){.group = id, .a = is_read_only},
                      "[ [ 'read-only $a ] [ 'key-bytes-max 32768 ] [ 'depth-max 1024 ] ]");
    }
}

static void s_check_stores (sim_all_t *self)
{
    sim_cluster_t *cluster = self->cluster;
    for (uint32_t id = 1; id <= self->groups_count && sim_is_fine (self); id++) {
        raft_status_t status;
        if (sim_cluster_leader (cluster, id, &status)) {
            dtkv_store_check (sim_node_store (cluster->nodes[status.leader - 1].node, id));
        }
    }
}

// --- a run ---------------------------------------------------------------------------------------

static void s_init (sim_all_t *self, dt_random_t *swarm)
{
    sim_cluster_t *cluster = self->plans->cluster;
    sim_node_options_t *options = &cluster->options;
    dtkv_limits_t *limits = &options->store.limits;
    limits->value_bytes_max = 1024U << dt_random_below (swarm, 7);
    limits->key_bytes_max = 256U << dt_random_below (swarm, 6);
    limits->depth_max = 8U << dt_random_below (swarm, 5);
    limits->batch_items_max = dt_random_chance (swarm, 1, 4) ? limits->batch_items_max : 100;
    limits->sessions_max = cluster->seed % 4 == 0 ? 60 : limits->sessions_max;
    // Users abandon sessions that last a day. One reply in such a session would fill the tiny space
    // that the other presets draw, and then no client could write for the rest of the run.
    limits->session_all_bytes_max = DTKV_LIMITS_DEFAULT.session_all_bytes_max;
    options->store.history_bytes_max = dt_random_between (swarm, 70000, 1000000);
    options->store.history_saved_above = dt_random_chance (swarm, 1, 3);
    options->segment_bytes = SEGMENT_BYTES;
    options->memory_max = options->memory_max ? MEMORY_MAX : 0;
    options->in_flight_max += SIM_ALL_USERS + SIM_CROSS_CLIENTS;
    self->groups_count = self->plans->kept_groups =
        cluster->groups_count - self->plans->works_by_hand;
    self->pause_ns = (int64_t) dt_random_between (swarm, MS (20), MS (200));
    self->generator = sim_generator_new (&(sim_generator_options_t){
        .seed = cluster->seed, .limits = *limits, .groups = self->groups_count});
    dt_random_init_stream (&self->random, cluster->seed, "users");
    self->plans->operator_ns = INT64_MAX;
    s_direct (self, cluster);
    if (cluster->seed % 3 == 1) {
        self->cross = sim_cross_new (
            &(sim_cross_options_t){.cluster = cluster,
                                   .totals = &self->totals->cross,
                                   .places = {s_places[0], s_places[1], s_places[2], s_places[3]},
                                   .groups = self->groups_count,
                                   .client = SIM_ALL_CROSS_CLIENT,
                                   .has_rivals = true});
    }
}

// All phases in the first cluster. It ends with a backup, whose content is in `dump`.
static void s_live (sim_all_t *self, dt_buffer_t *dump)
{
    const bool has_deadlines = sim_all_below (self, 3) == 0;
    s_set_up (self);
    self->deadlines_wanted = has_deadlines ? SIM_ALL_DEADLINES_MAX - DEADLINES_AT_REST : 0;
    s_storm (self, (int64_t) dt_random_between (&self->random, MS (5000), MS (20000)));
    if (sim_is_fine (self) && self->cluster->seed % 7 == 3) {
        sim_plans_outage (self->plans);
    }
    self->deadlines_wanted = self->deadlines_count;
    s_come_to_order (self);
    if (has_deadlines) {
        s_await_deadlines (self);
    }
    s_set_read_only (self, true);
    sim_all_dump (self, dump);
    s_restart_all (self);
    sim_all_compare (self, dump, "a restart of all nodes");
    s_check_stores (self);
    sim_plans_await_order (self->plans);
    sim_all_await (self, sim_all_lacks_addresses);
    if (sim_is_fine (self)) {
        sim_all_backup_save (self);
    }
}

// A new cluster starts from the backup, has the same data, and takes requests again.
static void s_restore (sim_all_t *self, sim_cluster_t *cluster, const sim_node_options_t *old,
                       const dt_buffer_t *dump)
{
    sim_cluster_draw_options (cluster, cluster->nodes_count, &self->random);
    cluster->options.store = old->store;
    cluster->options.segment_bytes = old->segment_bytes;
    cluster->options.memory_max = 0;
    cluster->options.is_read_only = true; // A restore drops that setting of a group.
    cluster->options.cluster_id = SIM_ALL_RESTORED_CLUSTER_ID;
    while (cluster->groups_count < self->groups_count) {
        sim_cluster_add_group (cluster, &self->random);
    }
    s_direct (self, cluster);
    for (uint32_t id = 1; id <= cluster->nodes_count; id++) {
        sim_cluster_node_init (cluster, id, false);
        sim_all_backup_restore (self, cluster->nodes[id - 1].disk, &cluster->config, id);
    }
    sim_all_compare_restored (self, dump);
    s_set_read_only (self, false);
    s_set_busy (self, true);
    sim_cluster_pass (cluster, MS (1500));
    s_set_busy (self, false);
    sim_all_await (self, s_lacks_rest);
    s_check_stores (self);
}

static void s_work (sim_all_t *self)
{
    s_set_busy (self, true);
    sim_cluster_pass (self->cluster, MS (1000));
    s_set_busy (self, false);
    sim_all_await (self, s_lacks_rest);
}

// The users' indexes and fencing tokens must keep rising through all of this (sim_all_calls.c).
static void s_revive (sim_all_t *self)
{
    s_set_busy (self, true);
    const uint32_t survivor = sim_all_revive_cut_off (self);
    s_set_busy (self, false);
    if (survivor == 0) {
        return;
    }
    sim_all_revive (self, survivor);
    s_work (self);
    sim_all_revive_return (self, survivor);
    s_work (self);
    s_check_stores (self);
}

static void s_deinit (sim_all_t *self)
{
    sim_all_backup_delete (self);
    sim_coverage_end_run (&self->totals->coverage);
    sim_generator_destroy (&self->generator);
    for (size_t i = 0; i < SIM_CLUSTER_GROUPS_MAX; i++) {
        self->totals->snapshots += self->groups[i].ledger.snapshots;
        sim_ledger_deinit (&self->groups[i].ledger);
        dt_buffer_deinit (&self->groups[i].typed);
    }
    for (size_t i = 0; i < SIM_ALL_USERS; i++) {
        dt_buffer_deinit (&self->users[i].request.body);
    }
    dt_buffer_deinit (&self->reply_body);
    dt_buffer_deinit (&self->floors);
    dt_buffer_deinit (&self->hashes);
}

void sim_all_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                  sim_result_t *result)
{
    sim_all_t *self = dt_zalloc (1, sizeof *self);
    dt_buffer_t dump = {0};
    dt_random_t swarm;
    dt_random_init_stream (&swarm, seed, "swarm");
    self->totals = totals;
    self->plans =
        sim_plans_new (sim_cluster_new (seed, verbose, events, &self->totals->plans.cluster),
                       &self->totals->plans, (sim_plans_range_t){3, 4}, &swarm);
    s_init (self, &swarm);
    s_live (self, &dump);
    const sim_node_options_t options = self->cluster->options;
    sim_plans_destroy (&self->plans, result);
    if (!result->failure[0]) {
        const sim_result_t first = *result;
        self->deadlines_count = self->deadlines_wanted = 0;
        sim_cluster_t *cluster =
            sim_cluster_new (seed, verbose, events, &self->totals->plans.cluster);
        // Only three nodes are revived. Chance alone can leave a whole sample without that.
        cluster->nodes_count = sim_all_below (self, 4) == 0 || seed % 8 == 0 ? 3 : 1;
        s_restore (self, cluster, &options, &dump);
        if (sim_is_fine (self) && cluster->nodes_count == 3) {
            s_revive (self);
        }
        if (sim_is_fine (self)) {
            sim_all_backup_restore_topics (self);
            s_check_stores (self);
        }
        sim_cluster_destroy (&cluster, result);
        result->trace = dt_hash_mix (result->trace + first.trace);
        result->virtual_ns += first.virtual_ns;
    }
    if (!result->failure[0]) {
        sim_origins_run (seed, verbose, result);
    }
    s_deinit (self);
    dt_buffer_deinit (&dump);
    free (self);
}
