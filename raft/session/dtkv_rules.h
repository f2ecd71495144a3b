// dtkv_rules - the access rules as they travel to other groups, to other nodes and to the disk.
//
// Each group decides by what stands in its own state, so that all its replicas decide alike. Rules
// are made in one group; a copy of them is an entry of the others' logs, put there by their leaders
// before the next client's write (net_guard_t.renew). Clients cannot send it.
//
//     whole   = [ group, index, rules or nil ]     ; where they were made, by an entry up to index;
//                                                  ; in the order of paths; nil: none are in force
//     changes = [ group, index, rules, digest or nil, buckets ]   ; from feature level 11 on
//     rules   = [ [ path, value, number ] ... ]    ; number: a principal's, else 0
//
// In changes, a value of nil removes a rule. `digest` is that of all rules afterwards, and nil if more
// changes follow. The first byte of a rule's hash is its bucket. Each byte of `buckets` names a bucket
// that `rules` replaces as a whole; a log entry has none.
//
// A copy keeps the principals' numbers, as a line `number N` of its own, and in `@access.copy` where
// it comes from.

#ifndef DTKV_RULES_H
#define DTKV_RULES_H

#include "base/dt_buffer.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_internal.h"

// What is to be written.
typedef struct {
    const dtkv_access_t *access;
    uint32_t group;
    uint64_t index;
    size_t page_bytes;        // Changes end with the rule or bucket that reaches this size.
    struct raft_pacer *pacer; // May be NULL.
    bool is_outdated;         // Buckets are never the last changes, because there are newer rules.
} dtkv_rules_writing_t;

// Write the whole rules. A copy is written so that taking it over gives the same copy.
void dtkv_rules_write (const dtkv_rules_writing_t *self, dt_buffer_t *out);

// Write the changes since `before`. Returns false if more of them follow.
bool dtkv_rules_write_changes (const dtkv_rules_writing_t *self, const dtkv_access_t *before,
                               dt_buffer_t *out);

// Append the digest of each bucket, by which another node finds out what this one lacks.
void dtkv_rules_write_digests (const dtkv_access_t *access, dt_buffer_t *out);

// The digest of all rules of that node.
uint64_t dtkv_rules_sum_digests (msgpack_slice_t digests);

// Write, as changes, the buckets that differ from these digests: all, if there are no digests.
void dtkv_rules_write_buckets (const dtkv_rules_writing_t *self, msgpack_slice_t digests,
                               dt_buffer_t *out);

// Written rules that were found to be sound. They borrow the bytes.
typedef struct {
    uint32_t group;
    uint64_t index;
    bool in_force;
    bool is_whole;
    bool is_last;            // No more changes follow.
    uint64_t digest;         // Of the last changes.
    msgpack_slice_t buckets; // Of changes.
    uint32_t count;          // Of rules.
    msgpack_cursor_t rules;  // At the first.
} dtkv_rules_t;

// False: the bytes are neither whole rules nor changes.
bool dtkv_rules_read (dtkv_rules_t *self, const void *data, size_t bytes);

// Change an index that belongs to no tree. Returns whether it now has exactly the sender's rules.
bool dtkv_rules_apply (const dtkv_rules_t *self, dtkv_access_t *access);

// Where a group keeps its copy, as keys below `@access`.
typedef struct {
    // It creates missing directories, and leaves a key alone that has the value already.
    void (*put) (void *context, const dtkv_path_t *path, msgpack_slice_t value);
    // The path may be missing, or a directory.
    void (*remove) (void *context, const dtkv_path_t *path);
    // Append the paths of the keys, as bin and in their order.
    void (*list) (void *context, dt_buffer_t *paths);
    void *context;
    const dtkv_limits_t *limits;
    struct raft_pacer *pacer; // May be NULL.
} dtkv_rules_target_t;

// Take over rules as they were written. Nothing changes, and the code is DTKV_CLIENT_REQ_ERROR, if
// the tree has rules of its own, or newer ones, or these cannot be read. After changes that are not
// the last, the copy is partial.
int dtkv_rules_take (const dtkv_rules_target_t *target, const dtkv_access_t *access,
                     const void *rules, size_t bytes);

// The rules in a group's state, as the node sees them. The pointers last as long as that state.
typedef struct {
    const dtkv_access_t *own; // Writes are judged by these.
    const dtkv_access_t *
        *newer; // Where the node puts its own, to judge reads. NULL there: by `own`.
    const dtkv_limits_t *limits; // With which `own` was read.
    uint64_t log_index;          // Of the last entry.
    uint64_t
        offset; // What editions add to positions in the log, so that a revival's are the latest.
} dtkv_rules_state_t;

#endif // DTKV_RULES_H
