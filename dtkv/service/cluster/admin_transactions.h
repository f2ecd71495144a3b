// admin_transactions - shows unfinished transactions across groups, and ends those whose home is lost
// (docs/design/backups.md).

#ifndef ADMIN_TRANSACTIONS_H
#define ADMIN_TRANSACTIONS_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "transport/protocol/protocol_holds.h"

// Takes a transaction as one group knows it. Its slices are valid until the function returns.
typedef void (admin_transaction_fn) (void *context, uint32_t group, const protocol_hold_t *hold);

// "waiting", "prepared", "in doubt" or "committed".
const char *admin_transaction_state (const protocol_hold_t *hold);

// List those of the caller's group, or of all groups if it has none. A group without a quorum is asked for
// what a replica knows. If any group could not be asked, the call fails after listing the rest.
int admin_transactions_list (service_caller_t *caller, admin_transaction_fn *fn, void *context);

// Commit or abort a transaction in each of those groups in which it is in doubt, and wait until they have
// done that. `fn` is told of each.
int admin_transactions_end (service_caller_t *caller, uint64_t id, bool commits,
                            admin_transaction_fn *fn, void *context);

// Warn of the groups of a survey that have transactions in doubt, or have failed to carry one out. Returns
// whether there are any.
bool admin_transactions_tell (service_caller_t *caller, const admin_cluster_t *view);

// Before a group is removed: wait briefly for the transactions in which it takes part, and refuse if any
// are left. If no replica answers, the group is not judged, because it must remain removable.
int admin_transactions_check_removal (service_caller_t *caller, uint32_t group);

#endif // ADMIN_TRANSACTIONS_H
