// dtctl_revoked - tells an administrator which change feeds and timers lack a permission.

#ifndef DTCTL_REVOKED_H
#define DTCTL_REVOKED_H

#include "dtkv/cli/dtctl.h"

// Call this after a change of the rules. It prints notes on standard error, and never fails. If
// `rule`, the path of the changed rule, is not NULL, it first waits a little for each group with a
// feed to get that rule. `lost` has the lines that were taken away. Feeds and timers outside their
// subtrees are left out.
void dtctl_revoked_note (dtctl_t *self, const char *rule, dt_bytes_t lost);

#endif // DTCTL_REVOKED_H
