// What the first entry of a revival does to the store (ADR 0068).
//
// The lost replicas may have gone on for any time, and nobody knows which indexes they gave out. The
// index therefore leaps. Tokens, versions and the ids of sessions and topics are all indexes.

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/topic/dtkv_tap_topic.h"
#include "dtkv/core/topic/dtkv_topic_space.h"
#include "raft/core/raft_types.h"

// These decide results, so they are a part of the state machine.
#define LEAP           UINT64_C (1000000000000) // A million writes a second reach it in 11 days.
#define EPOCH_MS       UINT64_C (1577836800000) // The beginning of 2020.
#define TIME_INDEX_MAX (UINT64_C (1) << 51)     // With all leaps, JavaScript still counts exactly.

// The microseconds since the epoch. This orders two revivals that know nothing of each other, and
// exceeds what an unseen raise_index or the arrival of a subtree is likely to have reached.
static uint64_t s_index_of_time (uint64_t wall_ms)
{
    const bool is_plausible = wall_ms > EPOCH_MS && wall_ms - EPOCH_MS < TIME_INDEX_MAX / 1000;
    return is_plausible ? (wall_ms - EPOCH_MS) * 1000 : 0;
}

// Offsets are given out again, so a reader that names the former id must be refused. An unfinished
// topic has no id, and would become usable if it got one.
static void s_renew_topics (dtkv_topics_t *topics, uint64_t rise)
{
    for (size_t i = 0; i < topics->count; i++) {
        if (!dtkv_topics_at (topics, i)->is_hidden &&
            !dtkv_topic_is_unfinished (dtkv_topics_at (topics, i))) {
            dtkv_topic_t *topic = dtkv_topics_edit (topics, dtkv_topics_at (topics, i));
            dtkv_topics_end_waits (topics, topic);
            dtkv_topic_charge (topic, topics->tree);
            topic->id += rise;
            dtkv_topics_keep (topics, topic);
        }
    }
}

void dtkv_store_revive (dtkv_store_t *self, const dt_entry_t *entry)
{
    dtkv_tree_t *tree = &self->tree;
    dtkv_migration_t *migration = &tree->migration;
    // Each revival that this replica has missed may have leapt too.
    const uint64_t revival = raft_term_revival (entry->term);
    const uint64_t leaps = revival > migration->revivals ? revival - migration->revivals : 1;
    const uint64_t index = entry->index + migration->index_offset;
    const uint64_t by_time = s_index_of_time (entry->wall_ms);
    const uint64_t rise = (by_time > index ? by_time - index : 0) + leaps * LEAP;
    migration->revivals += leaps;
    migration->index_offset += rise;
    migration->is_used = true;
    // A watcher that has seen lost writes must not resume as if it had missed nothing.
    tree->forgotten = index + rise;
    if (tree->history) {
        dtkv_history_forget (tree->history, tree->forgotten);
    }
    s_renew_topics (&self->topics, rise);
    dtkv_taps_restart (tree, index + rise, true);
    tree->access_changes++; // Other nodes may hold lost rules, which these have to replace.
}

uint64_t dtkv_store_rules_offset (const dtkv_store_t *self)
{
    return self->tree.migration.revivals * LEAP;
}
