// dtkv_access - who may do what in a tree: the rules below `@access`, made ready for use.
//
// They are in force once the local administrator has made the directory `@access`; before that
// everybody may do everything. What stands there (dtkv_access_text.h) is ordinary state: it is
// replicated, and in snapshots, the history and backups. This index is derived from it, as
// dtkv_mounts is: rebuilt when something there changed, no part of digests or snapshots. What cannot
// be read there grants nothing.
//
// A principal is known by the create index of his node, which nobody else ever gets.

#ifndef DTKV_ACCESS_H
#define DTKV_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/core/tree/dtkv_limits.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_usage.h"

struct dtkv_node;
struct dtkv_tree;

// Where they stand. Their parts: `roles` and `who`.
#define DTKV_ACCESS_PATH       "@access"
#define DTKV_ACCESS_PATH_ROLES "@access.roles"
#define DTKV_ACCESS_PATH_WHO   "@access.who"
#define DTKV_ACCESS_PATH_COPY  "@access.copy" // of which group's rules these are a copy
#define DTKV_ACCESS_ANYONE     "anyone"       // the principal that are all who prove no key

#define DTKV_ACCESS_PATH_LIMITS "@access.limits" // See dtkv_access_limits.h.

enum {
    DTKV_ACCESS_BYTES_MAX = 1024 * 1024, // of all names and values
    DTKV_ACCESS_NOBODY = 0,              // who asks has proved nothing
    DTKV_ACCESS_LOCAL = 1,               // the administrator at the node's admin socket
};

typedef struct {
    const uint8_t *path; // the subtree; in the index's text
    uint32_t path_bytes;
    uint32_t rights; // protocol_right_t
} dtkv_grant_t;

// Positions in a list of the index.
typedef struct {
    uint32_t from, to;
} dtkv_span_t;

typedef struct {
    uint64_t number;
    const uint8_t *name; // in the index's text
    uint32_t name_bytes;
    dtkv_span_t grants;                  // his own
    dtkv_span_t roles;                   // of which he has all grants
    const protocol_own_limits_t *limits; // In the index; NULL if none were set.
} dtkv_principal_t;

// A value below `@access.roles` or `@access.who`, as it was when the index was built.
typedef struct {
    msgpack_slice_t name; // in the index's text
    msgpack_slice_t text; // the same
    bool is_role;
    bool is_limits; // It is a value below `@access.limits` instead.
} dtkv_access_rule_t;

typedef struct dtkv_access_slot {
    uint64_t key; // 0: free
    uint32_t who; // position of the principal
} dtkv_access_slot_t;

typedef struct {
    bool in_force;
    uint32_t source;                    // group of whose rules these are a copy; 0: its own
    uint64_t source_index;              // up to which entry there
    uint64_t built_from;                // changes of the tree's rules that it knows
    uint64_t bytes;                     // of names and values
    uint8_t *text;                      // owned: a copy of them
    uint32_t grants_count, roles_count; // Of the next two.
    dtkv_grant_t *grants;
    dtkv_span_t *roles; // of each role that a principal names: its grants
    dtkv_principal_t *principals;
    uint32_t principals_count;
    struct dtkv_access_slot *keys; // owned: hash table of keys' numbers
    uint32_t keys_capacity;        // power of 2
    dtkv_principal_t anyone;
    bool has_anyone;           // there is a principal of that name
    dtkv_access_rule_t *rules; // owned: roles, principals and limits, each in the order of names
    uint32_t rules_count;
    protocol_own_limits_t *limits; // Owned: one for each value below `@access.limits`.
    uint64_t limits_bytes;  // Of their names and values. Version 0.2.0 leaves them out of `bytes`.
    bool limits_kept_bytes; // Some principal has a limit for its kept replies.
} dtkv_access_t;            // all zero: not in force

void dtkv_access_deinit (dtkv_access_t *self);

// Read the rules of a tree again.
void dtkv_access_build (dtkv_access_t *self, const struct dtkv_tree *tree,
                        const dtkv_limits_t *limits);

// Copy what judging a request takes, for another thread. The copy has no `rules`.
void dtkv_access_copy (dtkv_access_t *copy, const dtkv_access_t *self);

// Is a node below `@access` of the kind that holds a rule?
bool dtkv_access_is_rule (const struct dtkv_node *node);

// Cut a directory of rules and a dot off a path. False: it does not begin so, or has further dots.
bool dtkv_access_name_below (const dtkv_path_t *path, const char *directory, msgpack_slice_t *name);

// Tell of each key of a principal, whole: who is let in.
typedef void (dtkv_access_key_fn) (void *context, const uint8_t key[32]);
void dtkv_access_each_key (const struct dtkv_tree *tree, const dtkv_limits_t *limits,
                           dtkv_access_key_fn *fn, void *context);

// Who a number of a message or an entry stands for: DTKV_ACCESS_NOBODY, DTKV_ACCESS_LOCAL or a
// key's. Whoever has a key that no principal has is anyone. Never NULL; valid until the next build.
const dtkv_principal_t *dtkv_access_who (const dtkv_access_t *self, uint64_t key);

// The principal that has a number, as sessions and nodes keep it. NULL: it was removed. Takes time in
// proportion to the number of principals.
const dtkv_principal_t *dtkv_access_numbered (const dtkv_access_t *self, uint64_t number);

// Tell of each grant of a principal, including those of its roles.
typedef void (dtkv_access_grant_fn) (void *context, const dtkv_grant_t *grant);
void dtkv_access_each_grant (const dtkv_access_t *self, const dtkv_principal_t *who,
                             dtkv_access_grant_fn *fn, void *context);

// The principal at a position, in the order of names; NULL after the last.
const dtkv_principal_t *dtkv_access_principal_at (const dtkv_access_t *self, uint64_t position);

// Has he any right at all?
bool dtkv_access_may_anything (const dtkv_principal_t *who);

// Does he have all of these rights (protocol_right_t) on a path? They are in force.
bool dtkv_access_may (const dtkv_access_t *self, const dtkv_principal_t *who, uint32_t rights,
                      const uint8_t *path, size_t bytes);

#endif // DTKV_ACCESS_H
