// dtctl_dispute - reads the groups, and reports the subtrees about which they disagree.
//
// The rule is in dtkv/backup/backup_dispute.h. Call dtctl_connect first.

#ifndef DTCTL_DISPUTE_H
#define DTCTL_DISPUTE_H

#include "dtkv/admin/admin_revival.h"
#include "dtkv/cli/dtctl.h"

// Complain about each such subtree, and return whether there is one. Nothing is asked unless a group
// has been revived or restored, because groups cannot disagree otherwise.
bool dtctl_dispute_tell (const dtctl_t *ctl, const admin_cluster_t *view);

// The same for revivals that have just been tried or carried out. `before` is from before them.
// Each of these groups is read on the node that it is revived from.
bool dtctl_dispute_tell_revived (const dtctl_t *ctl, const cluster_catalog_t *before,
                                 const admin_revival_t *items, size_t count);

// Set *offset to what the source replica of a revival adds to log positions. False: it does not say.
bool dtctl_dispute_index_offset (const dtctl_t *ctl, const cluster_catalog_t *catalog,
                                 const admin_revival_t *item, uint64_t *offset);

#endif // DTCTL_DISPUTE_H
