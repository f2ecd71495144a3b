// dtkv_access - who may do what in a tree: the rules below `@access`, made ready for use.
//
// They are in force once the local administrator has made the directory `@access`; before that
// everybody may do everything. What stands there (dtkv_access_text.h) is ordinary state: it is
// replicated, and in snapshots, the history and backups. This index is derived from it, and is no
// part of digests or snapshots. What cannot be read there grants nothing.
//
// A change costs time in proportion to the values that changed. A copy shares the index's memory,
// never changes with it, and may go to another thread (docs/design/access.md).
//
// A principal is known by the create index of his node, which nobody else ever gets.

#ifndef DTKV_ACCESS_H
#define DTKV_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/session/dtkv_access_map.h"
#include "raft/session/dtkv_limits.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_usage.h"

// Where they stand. Their parts: `roles` and `who`.
#define DTKV_ACCESS_PATH       "@access"
#define DTKV_ACCESS_PATH_ROLES "@access.roles"
#define DTKV_ACCESS_PATH_WHO   "@access.who"
#define DTKV_ACCESS_PATH_COPY  "@access.copy" // of which group's rules these are a copy
#define DTKV_ACCESS_ANYONE     "anyone"       // the principal that are all who prove no key

#define DTKV_ACCESS_PATH_LIMITS "@access.limits" // See dtkv_access_limits.h.
#define DTKV_ACCESS_PATH_WRITER "@access.writer" // With a principal's number, it reads as its name.

enum {
    // Of one rule. Below feature level 11 also of all names and values, and limits may have a quarter.
    DTKV_ACCESS_BYTES_MAX = 1024 * 1024,
    DTKV_ACCESS_SIZE_MAX = 64 * 1024 * 1024, // Of dtkv_access_size, from that level on.
    DTKV_ACCESS_RULE_BYTES = 40,             // What a rule counts beside its name and text.
    DTKV_ACCESS_NOBODY = 0,                  // who asks has proved nothing
    DTKV_ACCESS_LOCAL = 1,                   // the administrator at the node's admin socket
};

typedef struct {
    bool in_force;
    bool is_partial;       // A copy between two editions. It allows only the local administrator.
    bool has_anyone;       // there is a principal of that name
    uint32_t source;       // group of whose rules these are a copy; 0: its own
    uint64_t source_index; // up to which entry there
    uint64_t copied_at;    // The entry that completed this copy, or that made it partial.
    uint64_t built_from;   // changes of the tree's rules that it knows
    dtkv_access_map_t *rules;   // All, by dtkv_rule_hash.
    dtkv_access_map_t *keys;    // Principals, by the numbers of their keys,
    dtkv_access_map_t *numbers; // by their own numbers,
    dtkv_access_map_t *holders; // and by the hashes of the roles that they name.
    dtkv_principal_t anyone;    // Borrows from `rules`.
    uint64_t count;             // Of `rules`.
    uint64_t bytes;             // Of the names and texts of roles and principals,
    uint64_t limits_bytes;      // and of limits.
    uint64_t memory_bytes;      // What it takes on the heap.
    uint64_t limits_kept_bytes; // How many limits there are for kept replies,
    uint64_t limits_rates;      // and how many for writes or requests in flight.
} dtkv_access_t;                // all zero: not in force

void dtkv_access_deinit (dtkv_access_t *self);

// Make a copy in constant time.
void dtkv_access_copy (dtkv_access_t *copy, const dtkv_access_t *self);

// The same for use outside the group, with the lines that these limits have made it ignore.
void dtkv_access_copy_whole (dtkv_access_t *copy, const dtkv_access_t *self,
                             const dtkv_limits_t *limits);

// Set what the value of DTKV_ACCESS_PATH_COPY says. `index` is that of its last change.
void dtkv_access_read_origin (dtkv_access_t *self, msgpack_slice_t value, uint64_t index);

// Changes an index, which must not be used until dtkv_access_finish.
typedef struct {
    dtkv_access_t *access;
    dtkv_rule_reading_t reading;
    dtkv_access_map_t
        *outdated; // Principals whose limits have changed, or whose roles came or went.
} dtkv_access_editor_t;

void dtkv_access_put (dtkv_access_editor_t *self, const dtkv_rule_t *written);
// The same for the value of a key, which in a copy begins with the principal's number.
void dtkv_access_put_stored (dtkv_access_editor_t *self, dtkv_rule_t named, msgpack_slice_t value,
                             uint64_t create_index);
void dtkv_access_remove (dtkv_access_editor_t *self, const dtkv_rule_t *named);
void dtkv_access_finish (dtkv_access_editor_t *self);

// Cut a directory of rules and a dot off a path. False: it does not begin so, or has further dots.
bool dtkv_access_name_below (const dtkv_path_t *path, const char *directory, msgpack_slice_t *name);

// The directory of a kind of rules.
const char *dtkv_access_directory (dtkv_rule_kind_t kind);

// Set the kind and the name of the rule at a path, and clear the rest. False: no rule can be there.
bool dtkv_access_name_rule (msgpack_slice_t path, dtkv_rule_t *named);

// The rule of this kind and name, or NULL.
dtkv_access_rule_t *dtkv_access_find (const dtkv_access_t *self, const dtkv_rule_t *named);

// What the limit on all rules applies to. They take no more than this when they are written down.
static inline uint64_t dtkv_access_size (const dtkv_access_t *self)
{
    return self->bytes + self->limits_bytes + self->count * DTKV_ACCESS_RULE_BYTES;
}

// By how much a value at a path would raise that size; 0 if it would not, or is no rule.
uint64_t dtkv_access_growth (const dtkv_access_t *self, const dtkv_path_t *path,
                             size_t value_bytes);

// Whether somebody may have lost a permission, or a key or a principal is gone. A change that only
// adds rules or appends lines is not a loss. Takes time in proportion to the differences.
bool dtkv_access_has_lost (const dtkv_access_t *before, const dtkv_access_t *after);

// Whether the handshake lets a client key in: it is registered, or unknown keys have permissions and
// its number is not that of a registered key.
bool dtkv_access_admits (const dtkv_access_t *self, const uint8_t key[DTKV_ACCESS_KEY_BYTES]);

// Who a number of a message or an entry stands for: DTKV_ACCESS_NOBODY, DTKV_ACCESS_LOCAL or a
// key's. Whoever has a key that no principal has is anyone. Never NULL; valid until the next change.
const dtkv_principal_t *dtkv_access_who (const dtkv_access_t *self, uint64_t key);

// The principal that has a number, as sessions and nodes keep it. NULL: it was removed.
const dtkv_principal_t *dtkv_access_numbered (const dtkv_access_t *self, uint64_t number);

// The first principal that was created at or after *index, which becomes its own index; NULL: none.
const dtkv_principal_t *dtkv_access_next (const dtkv_access_t *self, uint64_t *index);

// Has he any right at all?
bool dtkv_access_may_anything (const dtkv_principal_t *who);

// Does he have all of these rights (protocol_right_t) on a path? They are in force.
bool dtkv_access_may (const dtkv_access_t *self, const dtkv_principal_t *who, uint32_t rights,
                      const uint8_t *path, size_t bytes);

// Tell of the grants of a principal, and then of those of its roles.
typedef void (dtkv_access_grant_fn) (void *context, const dtkv_grant_t *grant);
void dtkv_access_each_grant (const dtkv_access_t *self, const dtkv_principal_t *who,
                             dtkv_access_grant_fn *fn, void *context);

#endif // DTKV_ACCESS_H
