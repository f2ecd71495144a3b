// dtkv_exchange - how groups tell each other about quotas that span mount points. Pure.
//
// A group talks only to its neighbours. In each round, its leader asks the groups that it mounts for
// their usage, and the groups that mount it for their bounds (dtkv/core/modules/quotas/dtkv_remote.h). Answers
// come from replicated state alone and include what the answering group has recorded, so figures
// travel through nested mount points in both directions. A leader writes only to its own group, and
// every record is asked about again, so a record that is no longer true always goes away.
//
// A mounted group does not know who mounts it. It finds out when it is asked for its usage, and passes
// that link as a hint to its next round.
//
// A round asks about some 700 links, which take turns, and records only what has changed.

#ifndef DTKV_EXCHANGE_H
#define DTKV_EXCHANGE_H

#include "dtkv/core/modules/quotas/dtkv_remote.h"
#include "dtkv/core/tree/dtkv_tree.h"

// Usage is recorded at once when it has changed by this part of the space that is left.
enum { DTKV_EXCHANGE_PART = 16 };

typedef struct {
    dtkv_link_t link;      // Its path is owned.
    bool is_answered;      // Otherwise, the link keeps the records that it has.
    dtkv_remotes_t answer; // All records of the link.
    dtkv_remotes_t known;  // Those that it had when the round began.
} dtkv_question_t;

// Where a group's next round continues. It starts as zero.
typedef struct {
    size_t link;  // A position in the tree's remote records.
    size_t mount; // A position in its mount points.
} dtkv_exchange_turn_t;

// One round of one group. It does not point into the tree.
typedef struct {
    dtkv_question_t *questions; // Owned, in the order of their links.
    uint32_t count;
    dt_buffer_t dropped;  // The encoded usage of mount points that no quota covers any more.
    dtkv_used_t headroom; // The least space that is left in the quotas above those links.
    bool is_partial;      // Other links wait for their turn.
} dtkv_exchange_t;

typedef enum {
    DTKV_EXCHANGE_SAME,   // There is nothing to write.
    DTKV_EXCHANGE_DRIFT,  // Figures have changed a little. Writing them can wait.
    DTKV_EXCHANGE_URGENT, // Write them now.
} dtkv_exchange_change_t;

// Begin a round. `hints` are links of the kind BOUND, and may repeat.
void dtkv_exchange_init (dtkv_exchange_t *self, const dtkv_tree_t *tree, dtkv_exchange_turn_t *turn,
                         const dtkv_link_t *hints, size_t hints_count);
void dtkv_exchange_deinit (dtkv_exchange_t *self);

// Append the encoded records that the group `asker` should keep for its link `asked`. `tree` is the
// state of the group `asked->group`. Returns true if that group should be given the hint
// { DTKV_LINK_BOUND, asker, asked->path }.
bool dtkv_exchange_answer (const dtkv_tree_t *tree, uint32_t asker, const dtkv_link_t *asked,
                           dt_buffer_t *records);

// Append the links whose records go into what a group says about a path, up to DTKV_SOURCES_MAX of them.
// Each is its kind, its group and its path. `kind` is that of a neighbour's question, or
// DTKV_SOURCES_OF_WRITE for the judgement of writes at and below the path. Following the links from group
// to group comes to an end, because it leads up through bounds, and then only down.
enum { DTKV_SOURCES_OF_WRITE = DTKV_LINK_BOUND + 1, DTKV_SOURCES_MAX = 64 };
void dtkv_exchange_sources (const dtkv_tree_t *tree, uint32_t kind, msgpack_slice_t path,
                            dt_buffer_t *links);

// Take the answer to a question. One that is malformed or about another link is ignored.
void dtkv_question_take (dtkv_question_t *self, msgpack_slice_t records);

// Append the payload of the entry DTKV_REMOTE_SET that records the answers. If some do not fit, they are
// left out and is_partial is set.
dtkv_exchange_change_t dtkv_exchange_finish (dtkv_exchange_t *self, dt_buffer_t *payload);

// Apply that payload. If it is malformed, return false and change nothing.
bool dtkv_exchange_apply (dtkv_tree_t *tree, msgpack_slice_t payload, bool takes_changes);

#endif // DTKV_EXCHANGE_H
