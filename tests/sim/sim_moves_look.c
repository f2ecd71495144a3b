// The real state of the groups, and what must hold for it. It is read from the replicas' stores after
// each turn of a node. The state of a group is that of the replica that has applied the most.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "tests/sim/sim_moves_merged.h"

enum { LOOKS_PER_CHECK = 200 }; // dtkv_store_check reads all values.

int sim_moves_read (sim_moves_t *self, const dtkv_store_t *store, uint16_t operation,
                    const char *path)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, path ? 1 : 0);
    if (path) {
        msgpack_write_text (&body, path);
    }
    dt_buffer_clear (&self->reply);
    int code = dtkv_store_read_at (store, operation, body.data, body.bytes,
                                   dtkv_store_cluster_time_ms (store), &self->reply);
    dt_buffer_deinit (&body);
    return code;
}

// SUCCESS if the store serves the subtree. Each subtree has its counter from the start.
static int s_probe (sim_moves_t *self, const dtkv_store_t *store, const sim_moves_tree_t *tree)
{
    char path[SIM_MOVES_PATH_BYTES];
    return sim_moves_read (self, store, PROTOCOL_GET, sim_moves_path (tree, "count", path));
}

// Its slices are valid until the next read.
static protocol_subtree_status_t s_status (sim_moves_t *self, const dtkv_store_t *store)
{
    protocol_subtree_status_t status;
    int code = sim_moves_read (self, store, PROTOCOL_SUBTREE_STATUS, NULL);
    dt_assert (code == DTKV_SUCCESS);
    bool is_read = protocol_subtree_status_read (
        &status, (msgpack_slice_t){self->reply.data, self->reply.bytes});
    dt_assert (is_read);
    return status;
}

// --- always --------------------------------------------------------------------------------------

// A client that was led here by the mount point of the parent forgets only what the reply names.
static void s_look_at_redirect (sim_moves_t *self, const sim_moves_tree_t *tree, uint32_t group)
{
    msgpack_cursor_t cursor = sim_wire_cursor (self->reply.data, self->reply.bytes);
    msgpack_cursor_array (&cursor);
    const sim_wire_moved_t moved = sim_wire_read_moved (&cursor, self->cluster->groups_count);
    if (tree->parent && (tree->parent->homes & 1U << group) && moved.group == 0 &&
        moved.mount.bytes > strlen (tree->parent->path)) {
        sim_fail (self, "group %u does not tell the clients of %s that %s has left it", group,
                  tree->path, tree->parent->path);
    }
}

static void s_count_arrival (sim_moves_t *self, const sim_moves_tree_t *tree, uint32_t group,
                             const dtkv_store_t *store)
{
    self->totals->enclaves +=
        dtkv_borders_above (&dtkv_store_tree (store)->mounts, DTKV_ENCLAVE,
                            (const uint8_t *) tree->path, strlen (tree->path)) != NULL;
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        self->totals->joins += self->trees[i].parent == tree && self->trees[i].home == group;
    }
}

static void s_look_at_tree (sim_moves_t *self, sim_moves_tree_t *tree, uint32_t group,
                            const dtkv_store_t *store)
{
    int code = s_probe (self, store, tree);
    if (code != DTKV_SUCCESS) {
        tree->home = tree->home == group ? 0 : tree->home;
        // A client with an old route could create the path again in such a group.
        if (code != DTKV_MOVED && (tree->homes & 1U << group)) {
            sim_fail (self, "group %u has had %s, and now neither serves nor redirects it", group,
                      tree->path);
        } else if (code == DTKV_MOVED) {
            s_look_at_redirect (self, tree, group);
        }
        return;
    }
    if (tree->home != 0 && tree->home != group) {
        sim_fail (self, "groups %u and %u both serve %s", tree->home, group, tree->path);
    } else if (tree->home == 0) {
        sim_say (self, "group %u serves %s at %" PRIu64, group, tree->path,
                 dtkv_store_applied_index (store));
        sim_moves_tempt (self, group);
        s_count_arrival (self, tree, group, store);
    }
    tree->home = group;
    tree->homes |= 1U << group;
    sim_moves_claims_look (self, tree, store);
}

static const sim_moves_tree_t *s_find_tree (const sim_moves_t *self, msgpack_slice_t path)
{
    const sim_moves_tree_t *tree = self->trees;
    while (strlen (tree->path) != path.bytes || memcmp (tree->path, path.data, path.bytes) != 0) {
        tree++;
        dt_assert (tree < self->trees + SIM_MOVES_TREES);
    }
    return tree;
}

static void s_look_at_move (sim_moves_t *self, uint32_t id, const dtkv_store_t *store)
{
    static const char *const phases[] = {"none", "copying", "frozen",   "switched",
                                         "done", "failed",  "cancelled"};
    sim_moves_group_t *group = &self->groups[id];
    protocol_subtree_status_t status = s_status (self, store);
    const protocol_departure_t *departure = &status.departure;
    if (group->is_target != (status.arrival.source != 0)) {
        group->is_target = !group->is_target;
        sim_moves_tempt (self, id);
    }
    if (departure->token == group->token && departure->phase == group->phase) {
        return;
    }

    dt_assert (departure->phase <= PROTOCOL_SUBTREE_CANCELLED);
    group->token = departure->token;
    group->phase = departure->phase;
    sim_say (self, "move %" PRIu64 " is %s at %" PRIu64 " %.*s", group->token, phases[group->phase],
             group->applied, (int) departure->note.bytes,
             departure->note.data ? (const char *) departure->note.data : "");
    self->totals->ends[group->phase]++;
    bool has_switched =
        group->phase == PROTOCOL_SUBTREE_SWITCHED || group->phase == PROTOCOL_SUBTREE_DONE;
    if (has_switched && group->switched_token != group->token) {
        group->switched_token = group->token;
        dt_assert (self->switches < sizeof self->switched / sizeof *self->switched);
        self->switched[self->switches++] = group->token;
    }
    group->leaving = NULL;
    if (protocol_subtree_is_running (group->phase)) {
        group->leaving = s_find_tree (self, departure->path);
        sim_moves_tempt (self, sim_moves_chance (self, 2) ? id : departure->target);
    }
    if (self->uses_plans || group->token > self->moves_count) { // A node may start a move too.
        return;
    }
    sim_moves_move_t *move = &self->moves[group->token];
    move->has_switched = move->has_switched || has_switched;
    if (move->has_switched && move->is_cancelled) {
        sim_fail (self, "move %" PRIu64 " switches after it was cancelled", group->token);
    }
}

static void s_look_at_newest (sim_moves_t *self, uint32_t id, const dtkv_store_t *store)
{
    uint64_t applied = self->groups[id].applied = dtkv_store_applied_index (store);
    for (uint32_t i = 0; i < self->sessions_count; i++) {
        sim_moves_session_t *session = &self->sessions[i];
        if (session->group == id && !session->has_ended && session->index <= applied) {
            session->has_ended = !dtkv_sessions_find (dtkv_store_session_table (store), session->id,
                                                      dtkv_store_cluster_time_ms (store));
        }
    }
    s_look_at_move (self, id, store);
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        s_look_at_tree (self, &self->trees[i], id, store);
        if (self->trees[i].versions_kept > 0) {
            sim_moves_versions_look (self, &self->trees[i], id, store);
        }
    }
}

static void s_look_at_hosts (const sim_moves_t *self, sim_moves_group_t *group,
                             const raft_core_t *core)
{
    const raft_config_t *config = &raft_core_config (core)->config;
    group->hosts = 0;
    for (uint32_t node = 1; node <= self->cluster->nodes_count; node++) {
        group->hosts |= raft_config_is_member (config, node) ? 1U << node : 0;
    }
}

static bool s_is_in_move (sim_moves_t *self, const dtkv_store_t *store)
{
    return dtkv_store_tree (store)->hidden.top ||
           protocol_subtree_is_running (s_status (self, store).departure.phase);
}

void sim_moves_look (sim_moves_t *self, const sim_cluster_node_t *node)
{
    for (uint32_t id = 1; id <= self->cluster->groups_count; id++) {
        sim_moves_group_t *group = &self->groups[id];
        if (group->ledger.failure[0]) {
            sim_fail (self, "%s", group->ledger.failure);
        }
        if (!sim_cluster_node_core (node, id)) {
            group->seen[node->id] = 0;
            continue;
        }
        const dtkv_store_t *store = sim_node_store (node->node, id);
        uint64_t applied = dtkv_store_applied_index (store);
        if (applied == group->seen[node->id]) {
            continue;
        }
        bool is_first = group->seen[node->id] == 0;
        bool is_new = is_first || store != group->stores[node->id];
        if (is_new || ++self->looks % LOOKS_PER_CHECK == 0) {
            dtkv_store_check (store);
        }
        if (is_new && s_is_in_move (self, store)) {
            self->totals->recovered += is_first;
            self->totals->installed += !is_first;
        }
        group->stores[node->id] = store;
        group->seen[node->id] = applied;
        if (applied > group->applied) {
            s_look_at_hosts (self, group, sim_cluster_node_core (node, id));
            s_look_at_newest (self, id, store);
        }
    }
}

// --- at rest -------------------------------------------------------------------------------------

const dtkv_store_t *sim_moves_common_store (sim_moves_t *self, uint32_t id)
{
    const sim_moves_group_t *group = &self->groups[id];
    for (uint32_t node = 1; node <= self->cluster->nodes_count; node++) {
        if ((group->hosts & 1U << node) && group->seen[node] != group->applied) {
            return NULL;
        }
    }
    raft_status_t status;
    return sim_cluster_leader (self->cluster, id, &status)
               ? sim_node_store (self->cluster->nodes[status.leader - 1].node, id)
               : NULL;
}

static bool s_group_rests (sim_moves_t *self, uint32_t id, char why[SIM_WHY_BYTES])
{
    const dtkv_store_t *store = sim_moves_common_store (self, id);
    if (!store) {
        return sim_lacks (why, "group %u has no leader, or a replica that lags", id);
    }
    protocol_subtree_status_t status = s_status (self, store);
    const protocol_departure_t *departure = &status.departure;
    if (protocol_subtree_is_running (departure->phase)) {
        return sim_lacks (why, "move %" PRIu64 " is still in phase %u %.*s", departure->token,
                          departure->phase, (int) departure->note.bytes,
                          departure->note.data ? (const char *) departure->note.data : "");
    }
    if (status.arrival.source != 0 || status.leftover_keys != 0 ||
        dtkv_tree_nodes (dtkv_store_tree (store)) != dtkv_store_tree (store)->root->descendants) {
        return sim_lacks (why, "group %u still has a hidden subtree", id);
    }
    if (dtkv_store_tree (store)->cross->holds.memory > 0) {
        return sim_lacks (why, "group %u keeps a hold or a record of a transaction", id);
    }
    if (sim_moves_has_stray_versions (store)) {
        return sim_lacks (why, "group %u keeps versions of a subtree that it does not serve", id);
    }
    return true;
}

// The group that holds the directory above the subtree serves it, or names its home.
static bool s_is_mounted (sim_moves_t *self, const sim_moves_tree_t *tree)
{
    uint32_t above = tree->parent ? tree->parent->home : SIM_MOVES_FIRST_GROUP;
    if (above == 0 || above == tree->home) {
        return above != 0;
    }
    int code = s_probe (self, sim_moves_common_store (self, above), tree);
    msgpack_cursor_t cursor = sim_wire_cursor (self->reply.data, self->reply.bytes);
    msgpack_cursor_array (&cursor);
    return code == DTKV_MOVED &&
           sim_wire_read_moved (&cursor, self->cluster->groups_count).group == tree->home;
}

bool sim_moves_is_at_rest (sim_moves_t *self, char why[SIM_WHY_BYTES])
{
    if (self->uses_plans && !sim_moves_plans_rest (self, why)) {
        return false;
    }
    for (uint32_t id = 1; id <= self->cluster->groups_count; id++) {
        if (!s_group_rests (self, id, why)) {
            return false;
        }
    }
    for (const sim_moves_tree_t *tree = self->trees; tree < self->trees + SIM_MOVES_TREES; tree++) {
        if (tree->home == 0) {
            return sim_lacks (why, "no group serves %s", tree->path);
        }
        if (!s_is_mounted (self, tree)) {
            return sim_lacks (why, "the mount point at %s does not name group %u", tree->path,
                              tree->home);
        }
    }
    for (uint32_t i = 0; i <= SIM_MOVES_OPERATOR; i++) {
        const sim_moves_call_t *call = &self->clients[i].call;
        if (call->operation != 0) {
            return sim_lacks (why, "%s of client %u has no answer from group %u",
                              protocol_operation_name (call->operation), i, call->group);
        }
    }
    for (size_t i = 0; i < SIM_MOVES_WATCHERS; i++) {
        const sim_moves_watcher_t *watcher = &self->watchers[i];
        if (!sim_moves_watcher_agrees (watcher,
                                       sim_moves_common_store (self, watcher->tree->home))) {
            return sim_lacks (why, "a watcher of %s has not been told everything",
                              watcher->tree->path);
        }
    }
    return !self->merged || sim_moves_merged_agrees (self->merged, why);
}

// Only a move makes this directory outside the first group, and only a mount point or a subtree
// keeps it there.
static bool s_keeps_empty_parent (const dtkv_store_t *store)
{
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    const dtkv_node_t *node = dtkv_tree_find (tree, (const uint8_t *) "teams", strlen ("teams"));
    return node && dtkv_node_subtree_nodes (node) == 1;
}

bool sim_moves_is_bare (sim_moves_t *self, char why[SIM_WHY_BYTES])
{
    if (!sim_moves_is_at_rest (self, why)) {
        return false;
    }
    for (uint32_t id = 1; id <= self->cluster->groups_count; id++) {
        const dtkv_store_t *store = sim_moves_common_store (self, id);
        if (dtkv_store_tree (store)->temporaries.count != 0) {
            return sim_lacks (why, "group %u keeps a key whose session or TTL has ended", id);
        }
        if (s_keeps_empty_parent (store)) {
            return sim_lacks (why, "group %u keeps a directory that a move has made", id);
        }
        if (dtkv_store_sessions (store) != 0) {
            return sim_lacks (why, "group %u keeps a session that nobody renews", id);
        }
    }
    return true;
}

void sim_moves_check_stores (sim_moves_t *self)
{
    for (uint32_t i = 0; i < self->cluster->nodes_count; i++) {
        const sim_cluster_node_t *node = &self->cluster->nodes[i];
        for (uint32_t id = 1; id <= self->cluster->groups_count; id++) {
            if (sim_cluster_node_core (node, id)) {
                dtkv_store_check (sim_node_store (node->node, id));
            }
        }
    }
}
