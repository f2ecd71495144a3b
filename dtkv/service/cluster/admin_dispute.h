// admin_dispute - reads the groups, and reports the subtrees about which they disagree.
// It also decides which copy of such a subtree may be removed.
//
// The rule is in dtkv/service/backup/backup_dispute.h.

#ifndef ADMIN_DISPUTE_H
#define ADMIN_DISPUTE_H

#include "dtkv/service/cluster/admin_revival.h"

// Warn of each such subtree, and return whether there is one. Nothing is asked unless a group has been
// revived or restored, because groups cannot disagree otherwise.
bool admin_dispute_tell (service_caller_t *caller, const admin_cluster_t *view);

// The same for one path, if `group` has one of two copies there.
bool admin_dispute_tell_path (service_caller_t *caller, const admin_cluster_t *view,
                              dt_bytes_t path, uint32_t group);

// Keep that copy, and remove the other. With `is_forced`, do so even if the other is in use.
int admin_dispute_repair (service_caller_t *caller, const admin_cluster_t *view, dt_bytes_t path,
                          uint32_t group, bool is_forced);

// Report the disputes of revivals that have just been tried or carried out, and return whether any is
// left to the operator. If a revived group has only missed a move, its copy is removed, or a dry run
// says that it will be.
bool admin_dispute_settle (const admin_revivals_t *revivals);

#endif // ADMIN_DISPUTE_H
