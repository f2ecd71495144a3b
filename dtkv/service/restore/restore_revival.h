// restore_revival - keeps a revival from undoing revocations, and its lost writes from counting as done.
//
// The other groups have copies of the access rules, which may show revocations that the revived group has
// lost. And they may have the markers of transactions whose other parts were lost.

#ifndef RESTORE_REVIVAL_H
#define RESTORE_REVIVAL_H

#include <jansson.h>

#include "dtkv/service/cluster/admin_revival.h"

// Before the revivals, whose rules replace those copies. Returns the rule of each principal by its name,
// which the caller releases; or NULL if no group has later rules than the revived one will have.
json_t *restore_revival_find_rules (const admin_revivals_t *work);

// After them. `rules` may be NULL. Returns 0, or what the caller has returned for a failure.
int restore_revival_mend (const admin_revivals_t *work, const json_t *rules);

#endif // RESTORE_REVIVAL_H
