// dtkv_quotas - the index of a tree's quotas (transport/protocol/protocol_quota.h).
//
// Quotas are ordinary keys below `@quota`. This index is derived from them, so it is in neither digests
// nor snapshots. The tree notes which of those keys an entry touches, and they are read again after the
// entry. So a quota holds from the next entry on, and a rollback needs no work here (docs/design/store.md).
//
// Usage needs no index, because each directory counts what is below it. What other groups use comes from
// the tree's remote records (dtkv_remote.h). Each bound among them appears here as a quota on the path
// at which this group is mounted.

#ifndef DTKV_QUOTAS_H
#define DTKV_QUOTAS_H

#include "dtkv/core/modules/quotas/dtkv_remote.h"
#include "transport/protocol/protocol_quota.h"

struct dtkv_tree;

// With up to so many quotas, a status measures them all, and a write notes nothing.
enum { DTKV_QUOTAS_FEW = 64 };

typedef struct dtkv_quota dtkv_quota_t;

struct dtkv_quota {
    const uint8_t *path; // It is in the same allocation, or in `bound`.
    uint32_t path_bytes;
    bool spans;          // It is a bound, or there is a mount point below its path.
    dtkv_quota_t *above; // The next one that covers this path, or NULL. dtkv_quotas_above sets it.
    protocol_quota_t limits;
    const dtkv_remote_t *bound; // The record that it comes from; NULL if it is set in this group.

    // The keys below `@quota` that one log entry has added under this quota (dtkv_quota_keys.h).
    uint64_t added_index;
    dtkv_used_t added;

    // These belong to the index.
    uint64_t linked;    // The generation in which `above` was set.
    uint32_t key_bytes; // What its key counts, with the longest value that a quota can have.
    uint32_t stale_at;  // 1 + its position in `stale`, or 0.
    uint32_t percent;   // This and the next two are as it was last measured.
    bool is_near;
    bool has_teams; // The limits for teams applied.
    bool has_keys;
};

// All zero is an empty index.
typedef struct dtkv_quotas {
    dt_ranked_t items;   // Owned. By path; on one path, bounds come before the group's own quota.
    dt_ranked_t invalid; // Owned. Keys below `@quota` that name a path, but limit nothing.
    uint32_t count;      // Of `items`.
    uint32_t own_count;  // Those that are set in this group.
    uint32_t near;       // Those of them that were near when they were last measured.
    uint64_t memory;
    uint64_t generation; // It rises when an item comes or goes.
    dt_buffer_t
        touched; // The names below `@quota` that this entry has touched, each after its length.
    dt_buffer_t stale;   // Pointers to the own quotas whose usage may have changed.
    uint64_t built_from; // The tree's quota_changes at the last renewal.
    bool has_many;      // There have been more than DTKV_QUOTAS_FEW, so changes of usage are noted.
    bool is_backlogged; // So many are stale that the next renewal has to measure some.
    bool spans;         // At the last renewal, one spanned groups or the tree had remote records.
    bool in_force;      // The members have agreed on quotas. Before that there are none.
    bool knows_disk;    // All members can read a quota that limits messages.

    dtkv_links_t remotes; // What other groups use of quotas. Unlike the rest, it is replicated.
    void (*on_spans) (void *argument, bool spans); // As the store's options say.
    void *spans_argument;
} dtkv_quotas_t;

void dtkv_quotas_deinit (dtkv_quotas_t *self);

// The lowest quota at a path or above it, or NULL. The others follow through `above`.
const dtkv_quota_t *dtkv_quotas_above (const dtkv_quotas_t *self, const uint8_t *path,
                                       size_t bytes);

// The next quota from position *at on that is set in this group, if it is at or below a path; or NULL.
// *at moves past it. dtkv_by_path.h finds positions in `items`.
const dtkv_quota_t *dtkv_quotas_next_own (const dtkv_quotas_t *self, size_t *at,
                                          const uint8_t *path, size_t bytes);

// The first quota after a path that spans groups, or NULL.
const dtkv_quota_t *dtkv_quotas_next_spanning (const dtkv_quotas_t *self, const uint8_t *path,
                                               size_t bytes);

// The keys below `@quota` that name paths strictly below a path, and what their bytes count.
dtkv_used_t dtkv_quotas_keys_below (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes);

// What is stored below a path, which need not exist. The bytes include kept versions and copies
// of jobs.
dtkv_used_t dtkv_tree_used (const struct dtkv_tree *tree, const uint8_t *path, size_t bytes);

// What other groups hold below the mount points that are below a path, as far as it is recorded.
dtkv_used_t dtkv_tree_mounted (const struct dtkv_tree *tree, const uint8_t *path, size_t bytes);

// What other groups use of a quota, and what all groups use of it.
dtkv_used_t dtkv_quota_elsewhere (const dtkv_quota_t *self, const struct dtkv_tree *tree);
dtkv_used_t dtkv_quota_used (const dtkv_quota_t *self, const struct dtkv_tree *tree);

// The bytes of the versions at a quota's path that do not count, because they are kept for a path above it.
uint64_t dtkv_quota_exempt (const dtkv_quota_t *self, const struct dtkv_tree *tree);

// How many quotas are near, and how many percent of the fullest one are used. Call them between entries.
uint32_t dtkv_quotas_near (const dtkv_quotas_t *self, const struct dtkv_tree *tree);
uint32_t dtkv_quotas_use_percent (const dtkv_quotas_t *self, const struct dtkv_tree *tree);

// --- Keeping the index up to date.

// The node at a path below `@quota` has come, gone or changed.
void dtkv_quotas_note_key (dtkv_quotas_t *self, const uint8_t *path, size_t bytes);

// dtkv_tree_used may have changed for a path and those above it.
void dtkv_quotas_note_usage (dtkv_quotas_t *self, const uint8_t *path, size_t bytes);

// Everything below a path has been removed at once.
void dtkv_quotas_note_emptied (dtkv_quotas_t *self, const uint8_t *path, size_t bytes);

// A mount point has come or gone, or its record has changed.
void dtkv_quotas_note_mount (struct dtkv_tree *tree, const uint8_t *path, size_t bytes);

// Replace the remote records of each link that `records` has; or, if `drops`, remove them.
void dtkv_quotas_record (struct dtkv_tree *tree, const dtkv_remotes_t *records, bool drops);

// Set the two fields. If that changes them, all keys are read again at the next renewal.
void dtkv_quotas_follow (struct dtkv_tree *tree, bool in_force, bool knows_disk);

// Call this after an entry, if built_from is out of date or is_backlogged is set.
void dtkv_quotas_renew (struct dtkv_tree *tree);

// Assert that the index is what a recount gives, unless a renewal is due.
void dtkv_quotas_check (const struct dtkv_tree *tree);

// The limit on a team's keys that a quota implies if it limits only bytes; or PROTOCOL_QUOTA_NONE.
uint64_t dtkv_quota_team_keys_max (const dtkv_quota_t *self);

// The limit on keys to report beside a usage. That is the implied one if it applies and is near.
uint64_t dtkv_quota_binding_keys_max (const dtkv_quota_t *self, const struct dtkv_tree *tree,
                                      uint64_t keys);

#endif // DTKV_QUOTAS_H
