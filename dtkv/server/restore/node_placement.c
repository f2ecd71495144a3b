#include "dtkv/server/restore/node_placement.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_sorted.h"

typedef struct {
    uint32_t id; // First, for dt_sorted.h.
    bool votes;  // In some group.
} s_old_t;

typedef struct {
    uint32_t id;
    bool may_vote;   // It is in `members`, and not in `observers`.
    uint32_t old_id; // The node whose place it takes; 0 if there is none.
    uint64_t bytes;  // Of the groups that it has been given.
} s_new_t;

typedef struct {
    s_old_t *old; // Owned. The voters come first, and each kind is ordered by id.
    size_t old_count;
    s_new_t nodes[2 * RAFT_CONFIG_NODES_MAX]; // In the same order.
    size_t count;
} s_match_t;

bool node_placed_has (const node_placed_t *self, uint32_t node_id)
{
    return raft_node_list_has (&self->voters, node_id) ||
           raft_node_list_has (&self->observers, node_id);
}

static void s_note_old (s_match_t *self, const raft_node_list_t *list, bool votes)
{
    for (uint32_t i = 0; i < list->count; i++) {
        s_old_t *old = dt_sorted_put (&self->old, &self->old_count, sizeof *old, list->ids[i]);
        old->votes |= votes;
    }
}

static int s_compare_old (const void *one, const void *other)
{
    const s_old_t *a = one;
    const s_old_t *b = other;
    return a->votes != b->votes ? b->votes - a->votes : (a->id > b->id) - (a->id < b->id);
}

// The new node that takes the place of an old one. With the id 0, the first that takes nobody's.
static s_new_t *s_heir (s_match_t *self, uint32_t old_id)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->nodes[i].old_id == old_id) {
            return &self->nodes[i];
        }
    }
    return NULL;
}

static void s_match (s_match_t *self, const raft_config_t *cluster)
{
    for (uint32_t i = 0; i < cluster->voters.count; i++) {
        self->nodes[self->count++] = (s_new_t){.id = cluster->voters.ids[i], .may_vote = true};
    }
    for (uint32_t i = 0; i < cluster->observers.count; i++) {
        self->nodes[self->count++] = (s_new_t){.id = cluster->observers.ids[i]};
    }
    qsort (self->old, self->old_count, sizeof *self->old, s_compare_old);
    for (size_t i = 0; i < self->old_count; i++) {
        for (size_t j = 0; j < self->count; j++) {
            if (self->nodes[j].id == self->old[i].id) {
                self->nodes[j].old_id = self->old[i].id;
            }
        }
    }
    for (size_t i = 0; i < self->old_count; i++) {
        s_new_t *spare = s_heir (self, 0);
        if (spare && !s_heir (self, self->old[i].id)) {
            spare->old_id = self->old[i].id;
        }
    }
}

static void s_give (node_placed_t *group, s_new_t *node, bool votes)
{
    if (!raft_node_list_remove (&group->observers, node->id)) {
        node->bytes += group->bytes;
    }
    (void) raft_node_list_add (votes ? &group->voters : &group->observers, node->id);
}

static void s_inherit (s_match_t *self, const node_placed_t *old, node_placed_t *group)
{
    group->voters = group->observers = (raft_node_list_t){0};
    for (s_new_t *node = self->nodes; node < self->nodes + self->count; node++) {
        if (node_placed_has (old, node->old_id)) {
            s_give (group, node, node->may_vote && raft_node_list_has (&old->voters, node->old_id));
        }
    }
}

// The emptiest node that lacks the group. A vote goes to one of its observers if there is no such node.
static s_new_t *s_substitute (s_match_t *self, const node_placed_t *group, bool votes)
{
    s_new_t *best = NULL;
    s_new_t *observer = NULL;
    for (s_new_t *node = self->nodes; node < self->nodes + self->count; node++) {
        if (votes && !node->may_vote) {
            continue;
        }
        if (!node_placed_has (group, node->id)) {
            best = !best || node->bytes < best->bytes ? node : best;
        } else if (votes && !observer && raft_node_list_has (&group->observers, node->id)) {
            observer = node;
        }
    }
    return best ? best : observer;
}

static void s_fill (s_match_t *self, node_placed_t *group, bool votes, uint32_t wanted)
{
    while ((votes ? group->voters.count : group->observers.count) < wanted) {
        s_new_t *node = s_substitute (self, group, votes);
        if (!node) {
            return;
        }
        s_give (group, node, votes);
    }
}

static void s_place (s_match_t *self, node_placed_t *groups, size_t count)
{
    node_placed_t *old = dt_memdup (groups, count * sizeof *groups);
    for (size_t i = 0; i < count; i++) {
        s_inherit (self, &old[i], &groups[i]);
    }
    for (size_t i = 0; i < count; i++) {
        s_fill (self, &groups[i], true, old[i].voters.count);
        s_fill (self, &groups[i], false, old[i].observers.count);
        dt_assert ((groups[i].voters.count > 0) == (old[i].voters.count > 0));
    }
    free (old);
}

void node_placement_choose (node_placed_t *groups, size_t count, const raft_config_t *cluster)
{
    s_match_t self = {0};
    for (size_t i = 0; i < count; i++) {
        s_note_old (&self, &groups[i].voters, true);
        s_note_old (&self, &groups[i].observers, false);
    }
    // A single node has no placement to keep. Restoring it onto several is a way to replicate it.
    const bool has_placement = self.old_count > 1;
    if (has_placement) {
        s_match (&self, cluster);
        s_place (&self, groups, count);
    }
    for (size_t i = 0; i < count; i++) {
        if (!has_placement || groups[i].voters.count == 0) {
            groups[i].voters = cluster->voters;
            groups[i].observers = cluster->observers;
        }
    }
    free (self.old);
}
