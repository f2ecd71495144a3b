// dtkv_rules - the rules of one group taken over by another.
//
// Each group decides by what stands in its own state, so that all its replicas decide alike. Rules
// are made in one group; a copy of them is an entry of the others' logs, put there by their leaders
// before the next client's write (raft_group_options_t.preface). Clients cannot send it.
//
//     [ group, index, rules ]                     ; where they were made, by an entry up to index
//     rules = [ [ path, value, number ] ... ]     ; number: a principal's, 0: a role's; nil: none are
//                                                 ; in force
//
// A copy keeps the principals' numbers, as a line `number N` of its own, and in `@access.copy` where
// it comes from.

#ifndef DTKV_RULES_H
#define DTKV_RULES_H

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_access.h"

// The operation of such an entry: above all that clients can name.
enum { DTKV_RULES_COPY = 256 };

// Write down a tree's rules. A copy is written so that taking it over gives the same copy.
void dtkv_rules_write (const dtkv_tree_t *tree, const dtkv_access_t *access, uint32_t group,
                       uint64_t index, dt_buffer_t *out);

// Where written rules come from; both 0: they cannot be read.
void dtkv_rules_origin (const void *rules, size_t bytes, uint32_t *group, uint64_t *index);

// Take over rules as they were written. Nothing changes, and the code is DTKV_CLIENT_REQ_ERROR, if
// the tree has rules of its own, or newer ones, or these cannot be read.
int dtkv_rules_take (dtkv_context_t *context, const dtkv_access_t *access, const void *rules,
                     size_t bytes);

#endif // DTKV_RULES_H
