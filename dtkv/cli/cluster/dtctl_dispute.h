// dtctl_dispute - reads the groups, and reports the subtrees about which they disagree.
// It also decides which copy of such a subtree may be removed.
//
// The rule is in dtkv/backup/backup_dispute.h. Call dtctl_connect first.

#ifndef DTCTL_DISPUTE_H
#define DTCTL_DISPUTE_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/cluster/admin_revival.h"
#include "transport/protocol/protocol_subtree.h"

// Complain about each such subtree, and return whether there is one. Nothing is asked unless a group
// has been revived or restored, because groups cannot disagree otherwise.
bool dtctl_dispute_tell (const dtctl_t *ctl, const admin_cluster_t *view);

// The same for one path, if `group` has one of two copies there.
bool dtctl_dispute_tell_path (dtctl_t *ctl, dt_bytes_t path, uint32_t group);

// Keep that copy, and remove the other. Returns 0, or an exit code after complaining.
int dtctl_dispute_repair (dtctl_t *ctl, dt_bytes_t path, uint32_t group);

// Report the disputes of revivals that have just been tried or carried out, and return whether any is
// left to the operator. If a revived group has only missed a move, its copy is removed, or a dry run
// says that it will be. `before` is from before the revivals. `positions` has a number for each group of
// `before`: the position of its revival in the log, or 0 if that is not known.
bool dtctl_dispute_settle_revived (const dtctl_t *ctl, const cluster_catalog_t *before,
                                   const admin_revival_t *items, size_t count,
                                   const uint64_t *positions);

// Only the numbers of *status are valid afterwards. False: the group does not say.
bool dtctl_dispute_read_status (dt_client_t *client, const dt_call_options_t *options,
                                protocol_subtree_status_t *status);

// Set *offset to what the source replica of a revival adds to log positions. False: it does not say.
bool dtctl_dispute_index_offset (const dtctl_t *ctl, const cluster_catalog_t *catalog,
                                 const admin_revival_t *item, uint64_t *offset);

#endif // DTCTL_DISPUTE_H
