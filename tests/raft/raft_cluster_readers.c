// Replicas that answer linearizable reads by themselves. In seeds that are run with --readers.
//
// Clients read at one or two nodes, often enough for these to ask for leases, and now and then move
// on. Now and then one that answers reads by itself is cut off from all, and at that moment the group
// is given another leader, or is to go on without that node. After every step of anybody it is looked at from outside: whoever could answer a read at this
// moment, by its own clock, has acknowledged everything that was ever committed [RL-11].

#include "tests/raft/raft_cluster_internal.h"

enum { READS_MIN = 3, STAY_PERMILLE = 995, CUTS_PERMILLE = 10 };

void cluster_readers_begin (cluster_t *self)
{
    if (!self->options.readers) {
        return;
    }
    dt_random_init_stream (&self->reading, self->options.seed, "readers");
    if (self->options.seed % 3 == 0) {
        self->delay_ns = 20 * MS; // answers take long, but come before the question is repeated
    }
    cluster_push (self, (cluster_event_t){.kind = EVENT_READER}, MS);
}

void cluster_readers_set (const cluster_t *self, raft_core_options_t *options)
{
    // Without them, seeds stay what they are.
    group_settings_give (&options->presets, GROUP_SETTING_READ_LEASE,
                         self->options.readers ? GROUP_READ_LEASE_YES : GROUP_READ_LEASE_LEADER);
    options->replica_reads_min = READS_MIN;
}

static bool s_reads (const cluster_t *self, const cluster_node_t *node, raft_status_t *status)
{
    if (!node->core || node->asleep_ns) {
        return false; // who sleeps answers nothing,
    }
    raft_core_status (node->core, status);
    bool woke = status->suspended_ns != node->told_ns; // and hears of it before it does
    return status->reads_until_ns > cluster_clock_ns (self, node) && !woke;
}

static void s_cut (cluster_t *self, raft_node_id_t id, bool on)
{
    for (unsigned other = 1; other <= self->nodes_count; other++) {
        self->cut[id][other] = self->cut[other][id] = on && other != id;
    }
}

static void s_go_on_without (cluster_t *self, cluster_node_t *leader, const cluster_node_t *node)
{
    raft_config_t target = raft_core_config (leader->core)->config;
    raft_node_list_remove (&target.voters, node->id);
    raft_node_list_remove (&target.observers, node->id);
    if (raft_config_is_joint (&target) || target.voters.count < 3) {
        return; // one may have lost something, and need the others
    }
    raft_config_forget_strangers (&target);
    cluster_change (
        self, leader,
        &(raft_change_t){
            .kind = RAFT_CHANGE_PREPARE, .auto_commit = true, .force = true, .target = &target});
}

// Cut somebody off who answers reads by itself; or end that.
static void s_trouble (cluster_t *self)
{
    if (self->reader_cut) {
        s_cut (self, self->reader_cut, false);
        self->reader_cut = 0;
        return;
    }
    cluster_node_t *node = &self->nodes[self->read_at[0]];
    cluster_node_t *leader = cluster_leader (self);
    raft_status_t status;
    if (!leader || leader->paused || !s_reads (self, node, &status)) {
        return;
    }
    cluster_say (self, "node %u answers reads, and is cut off", node->id);
    self->reader_cut = node->id;
    s_cut (self, node->id, true);
    uint64_t what = dt_random_below (&self->reading, 3);
    if (what == 1) {
        cluster_hand_over (self, leader, 0);
    } else if (what == 2) {
        s_go_on_without (self, leader, node);
    }
}

void cluster_reader (cluster_t *self)
{
    // A wild clock is noticed by the leader that it belongs to, not at once by another one.
    bool calm = self->healing || self->scheme.wild;
    if (!calm && dt_random_chance (&self->reading, CUTS_PERMILLE, 1000)) {
        s_trouble (self);
    }
    for (int i = 0; i < 2; i++) {
        raft_node_id_t *place = &self->read_at[i];
        if (*place == 0 || !dt_random_chance (&self->reading, STAY_PERMILLE, 1000)) {
            *place = cluster_some_node (self, &self->reading)->id;
        }
        cluster_node_t *node = &self->nodes[*place];
        if (node->core && !node->paused) {
            cluster_ask (self, node, RAFT_READ_LINEARIZABLE);
        }
    }
    cluster_push (self, (cluster_event_t){.kind = EVENT_READER},
                  (int64_t) dt_random_between (&self->reading, 1, 12) * MS);
}

void cluster_readers_check (cluster_t *self)
{
    raft_index_t committed = cluster_log_last (&self->shadow);
    for (unsigned id = 1; self->options.readers && id <= self->nodes_count; id++) {
        const cluster_node_t *node = &self->nodes[id];
        raft_status_t status;
        if (!s_reads (self, node, &status)) {
            continue;
        }
        self->result->reader_steps++;
        CLUSTER_RULE (self, status.reads_from >= committed,
                      "%lu is committed while node %u may answer reads from %lu on, for %ld us "
                      "[RL-11]",
                      committed, id, status.reads_from,
                      (long) (status.reads_until_ns - cluster_clock_ns (self, node)) / 1000);
    }
}
