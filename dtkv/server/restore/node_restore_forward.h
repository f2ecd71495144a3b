// node_restore_forward - carries into a restored cluster what must never go back.
//
// Client keys, tokens and principals that were revoked after the backup stay revoked, etcd's users stay
// as they last were, and indexes pass those of earlier restores. That is known only from the backups and
// logs beside the restored one (backup_later.h), so the operator is told how far they reach.

#ifndef NODE_RESTORE_FORWARD_H
#define NODE_RESTORE_FORWARD_H

#include "dtkv/service/backup/backup_later.h"

typedef struct {
    backup_later_t later; // Only `env` is set if the backup has no manifest.

    uint32_t rules_group; // Whose later rules have been looked for; 0 before that.
    dtkv_access_t
        rules[2]; // Owned: those of the cluster and of its heir, as far as they are in force.
    size_t rules_count;
    bool has_told_rules;  // Each group has a copy of them, and one report is enough.
    bool has_credentials; // A restored group has access rules or etcd's users.
    bool has_changes;     // Some of those were changed.
    uint64_t known_ms;    // Revocations are known up to this time; 0: up to the backup.
} node_restore_forward_t;

// `reader` may be NULL. The arguments are borrowed. `path` is as in backup_later_t.
void node_restore_forward_init (node_restore_forward_t *self, const backup_reader_t *reader,
                                const char *path, const char *key_file, const dt_env_t *env);
void node_restore_forward_deinit (node_restore_forward_t *self);

// By how much the log positions of a group rise. `manifest` may be made up, or NULL.
uint64_t node_restore_forward_step (const node_restore_forward_t *self,
                                    const backup_manifest_t *manifest, uint32_t group);

// Change a store as a part of the entry at `position`, which is applied next. Returns a hash of the
// changes, or 0 if there are none.
uint64_t node_restore_forward_revoke (node_restore_forward_t *self, dtkv_store_t *store,
                                      uint64_t position);

// After all groups: tell the operator what has come back unseen, and what the other nodes need.
void node_restore_forward_report (const node_restore_forward_t *self);

#endif // NODE_RESTORE_FORWARD_H
