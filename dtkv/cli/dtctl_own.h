// dtctl_own - lets a command show a client its own part, if it may not see everything.

#ifndef DTCTL_OWN_H
#define DTCTL_OWN_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/access/access_rule.h"

// Find the name of the client's principal. False: there are no access rules, or no node has told it.
bool dtctl_own_name (dtctl_t *self, char name[ACCESS_NAME_BYTES]);

// Visit each subtree in which the client has one of these permissions. If it may list the whole tree,
// or has no such subtree, visit the root instead. Returns the first exit code that is not 0.
int dtctl_own_each_path (dtctl_t *self, uint32_t rights,
                         int (*visit) (dtctl_t *self, dt_bytes_t path));

#endif // DTCTL_OWN_H
