// dtkv_access_rule - one value below `@access`, read and ready for use.
//
// A rule never changes once it is in an index, so indexes and threads share it. It is freed with its
// last reference.

#ifndef DTKV_ACCESS_RULE_H
#define DTKV_ACCESS_RULE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "raft/session/dtkv_limits.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_usage.h"

struct raft_pacer;

enum { DTKV_ACCESS_KEY_BYTES = 32 };

// In the order of their directories' names.
typedef enum {
    DTKV_RULE_LIMITS,
    DTKV_RULE_ROLE,
    DTKV_RULE_PRINCIPAL,
    DTKV_RULE_KINDS,
} dtkv_rule_kind_t;

// A rule as it is written. This is the same in the group that makes it and in a copy.
typedef struct {
    dtkv_rule_kind_t kind;
    msgpack_slice_t name;
    msgpack_slice_t text; // Without the line `number N` with which a copy begins.
    uint64_t number;      // Of a principal; 0 for the other kinds.
} dtkv_rule_t;

typedef struct {
    const uint8_t *path; // The subtree.
    uint32_t path_bytes;
    uint32_t rights : 16;  // protocol_right_t
    uint32_t readers : 16; // How many lines give at least `list` here.
    uint64_t since_ms;     // See dtkv_access_since.h.
} dtkv_grant_t;

typedef struct {
    uint64_t hash; // dtkv_rule_hash
    msgpack_slice_t name;
    uint64_t since_ms; // When the principal got the role.
} dtkv_role_name_t;

// A principal. A role uses only the name and the grants.
typedef struct {
    uint64_t number;
    const uint8_t *name;
    uint32_t name_bytes;
    uint32_t grants_count;
    dtkv_grant_t *grants;                // Its own, one for each path, in the order of bytes.
    dtkv_role_name_t *roles;             // The roles that it names. Those that exist come first,
    uint32_t roles_count;                // and are so many.
    const protocol_own_limits_t *limits; // NULL if none were set.
} dtkv_principal_t;

typedef struct {
    atomic_uint references;
    uint32_t named_count; // Of who.roles, with those that do not exist.
    uint32_t keys_count;
    uint32_t memory_bytes;                  // What it takes on the heap.
    dtkv_rule_t written;                    // Points into `bytes`.
    uint64_t hash;                          // Of its kind and name.
    uint64_t digest;                        // Of all that is written.
    dtkv_principal_t who;                   // Owns its arrays and limits.
    uint8_t (*keys)[DTKV_ACCESS_KEY_BYTES]; // Owned.
    uint8_t bytes[];
} dtkv_access_rule_t;

// How rules are read.
typedef struct {
    const dtkv_limits_t *limits;
    bool of_copy;             // They were made in another group.
    struct raft_pacer *pacer; // May be NULL.
} dtkv_rule_reading_t;

// The same on every node, because nodes compare their rules by it.
uint64_t dtkv_rule_hash (dtkv_rule_kind_t kind, msgpack_slice_t name);

// By kind, and then by name.
int dtkv_rule_compare (const dtkv_rule_t *one, const dtkv_rule_t *other);

// Read a rule up to its first wrong line. None of the roles that it names counts as existing yet.
dtkv_access_rule_t *dtkv_access_rule_new (const dtkv_rule_t *written,
                                          const dtkv_rule_reading_t *reading);

// Take one more reference, or give one up. Releasing accepts NULL.
dtkv_access_rule_t *dtkv_access_rule_hold (dtkv_access_rule_t *self);
void dtkv_access_rule_release (dtkv_access_rule_t **self_p);

// The own grant at exactly this path, and a role that the rule names; or NULL.
dtkv_grant_t *dtkv_access_rule_grant (const dtkv_principal_t *who, const uint8_t *path,
                                      size_t bytes);
dtkv_role_name_t *dtkv_access_rule_role (const dtkv_access_rule_t *self, msgpack_slice_t name);

// The rights that the own grants of a principal or role give on a path.
uint32_t dtkv_access_rule_given (const dtkv_principal_t *who, const uint8_t *path, size_t bytes);

#endif // DTKV_ACCESS_RULE_H
