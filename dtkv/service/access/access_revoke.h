// access_revoke - finds the rules that would still give the access that a revocation is to end.

#ifndef ACCESS_REVOKE_H
#define ACCESS_REVOKE_H

#include "dtkv/service/service_caller.h"

typedef struct {
    const char *name; // Of the principal or role.
    bool is_role;
    const char *line; // The grant, role or client key to revoke. NULL: the whole principal.
} access_revoke_t;

// Call this before the change, after which the caller may be unable to read the rules. It appends a line
// for each of those rules to `left`. Returns 0, or what the caller has returned for a failure.
int access_revoke_find_left (const access_revoke_t *revoke, service_caller_t *caller,
                             dt_buffer_t *left);

#endif // ACCESS_REVOKE_H
