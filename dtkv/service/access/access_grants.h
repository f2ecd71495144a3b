// access_grants - works out what a principal's rule permits, by itself and through its roles.

#ifndef ACCESS_GRANTS_H
#define ACCESS_GRANTS_H

#include "dtkv/service/access/access_rule.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    dt_bytes_t path; // Empty for the whole tree.
    uint32_t rights; // With all that they include.
    dt_bytes_t line; // As it is written.
    dt_bytes_t role; // That has the line; empty if the text itself has it.
} access_grant_t;

// Visit the grants in a principal's text, and those of its roles.
typedef void (access_grant_fn) (void *user, const access_grant_t *grant);
int access_each_grant (service_caller_t *caller, dt_bytes_t text, access_grant_fn *visit,
                       void *user);

// Add to *rights what a principal's text grants at a path, by itself or through its roles.
int access_rights (service_caller_t *caller, dt_bytes_t text, msgpack_slice_t path,
                   uint32_t *rights);

// Set *rights to what the principal with a name has at a path.
int access_rights_of (service_caller_t *caller, dt_bytes_t name, dt_bytes_t path, uint32_t *rights);

// The same for the caller. Without access rules, it has ACCESS_NO_RULES, which includes all rights.
constexpr uint32_t ACCESS_NO_RULES = UINT32_MAX;
int access_own_rights (service_caller_t *caller, dt_bytes_t path, uint32_t *rights);

// The caller's name, which is empty without access rules.
int access_own_name (service_caller_t *caller, char name[ACCESS_NAME_BYTES]);

// The subtrees in which some permission is granted. Only `rights` is set at first.
typedef struct {
    uint32_t rights;   // Any of these is enough.
    dt_bytes_t *items; // Owned, with their bytes. They are ordered, and none is below another.
    size_t count;
} access_paths_t;

// Add the subtrees of a rule's text, and those of its roles.
int access_paths_find (access_paths_t *self, service_caller_t *caller, dt_bytes_t text);
void access_paths_deinit (access_paths_t *self);

#endif // ACCESS_GRANTS_H
