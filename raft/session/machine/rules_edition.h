// rules_edition - the access rules as they were at one entry of the group where they are made.
//
// An edition never changes, so any thread may read it. It is freed with its last reference.
// Editions travel between nodes, and to the disk, as records:
//
//     record  = [ is-copy, rules ]                  ; rules: bin, as in dtkv_rules.h
//     version = [ group, index, in-force, is-copy ] ; names an edition without its content

#ifndef RULES_EDITION_H
#define RULES_EDITION_H

#include <stdatomic.h>

#include "raft/session/dtkv_rules.h"

// Which edition this is. All zero: none is known.
typedef struct {
    uint32_t group; // The group where the rules are made, or would be made by default.
    uint64_t index; // The entry of that group. 0: there have never been any rules.
    bool in_force;  // False: there are no rules, because none were made or they were removed.
    bool is_copy;   // It was taken from another group's copy; the source group may not exist.
} rules_version_t;

typedef struct rules_edition {
    atomic_uint references;  // At least 1.
    rules_version_t version; // Its group is not 0.
    dtkv_access_t access;    // Shares its memory with the store or edition that it came from.
} rules_edition_t;

// Whether a node that has `known` should replace it by `offered`.
bool rules_version_outranks (const rules_version_t *offered, const rules_version_t *known);

// With `digests`, which may be NULL, it is a question (docs/internals/PEER_PROTOCOL.md).
void rules_version_write (const rules_version_t *self, const dt_buffer_t *digests,
                          dt_buffer_t *out);

// False: the bytes are not a version.
bool rules_version_read (rules_version_t *self, const void *data, size_t bytes);

// False: the version has no digests, so a node of 0.3.0 has written it.
bool rules_version_digests (const void *data, size_t bytes, msgpack_slice_t *digests);

// The version of the rules in a group's state, be they its own or a copy.
rules_version_t rules_version_of_state (uint32_t group_id, dtkv_rules_state_t state);

// Make an edition of a copy of an index.
rules_edition_t *rules_edition_new (const rules_version_t *version, const dtkv_access_t *access);

// The rules in a group's state, be they its own or a copy.
rules_edition_t *rules_edition_of_state (uint32_t group_id, dtkv_rules_state_t state);

// An edition which says that a group has no rules at an index.
rules_edition_t *rules_edition_of_none (uint32_t group_id, uint64_t index);

// Find the rules in a record, and their version. False: the bytes cannot be read.
bool rules_record_read (dtkv_rules_t *rules, rules_version_t *version, const void *record,
                        size_t bytes);

// The edition in a record that has all rules, or NULL.
rules_edition_t *rules_edition_read_record (const void *record, size_t bytes);

// Make a record of written rules.
void rules_edition_write_record (const rules_edition_t *self, const dt_buffer_t *rules,
                                 dt_buffer_t *out);

// Append the whole rules.
void rules_edition_write (const rules_edition_t *self, dt_buffer_t *out);

// Take one more reference, or give one up. Releasing accepts a NULL edition.
rules_edition_t *rules_edition_hold (rules_edition_t *self);
void rules_edition_release (rules_edition_t **self_p);

#endif // RULES_EDITION_H
