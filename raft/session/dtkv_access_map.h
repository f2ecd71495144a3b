// dtkv_access_map - rules, ordered by a number and then by kind and name, in versions that share
// their memory.
//
// It is an AVL tree. A change copies those nodes on its path that another version also uses, so a
// version that is held never changes, and any thread may read it. Each node has the sum of the digests
// below it. Two maps are therefore compared in a time that depends on their differences, even if they
// share no memory. NULL is the empty map.

#ifndef DTKV_ACCESS_MAP_H
#define DTKV_ACCESS_MAP_H

#include "raft/session/dtkv_access_rule.h"

typedef struct dtkv_access_map dtkv_access_map_t;

enum { DTKV_ACCESS_MAP_ENTRY_BYTES = 64 }; // On the heap.

// The numbers from `first` to `last`, both included.
typedef struct {
    uint64_t first, last;
} dtkv_numbers_t;

#define DTKV_NUMBERS_ALL ((dtkv_numbers_t) {0, UINT64_MAX})

// Take one more reference to a version, or give one up.
dtkv_access_map_t *dtkv_access_map_hold (dtkv_access_map_t *self);
void dtkv_access_map_release (dtkv_access_map_t **self_p);

// Enter a rule under a number, in the place of one that has the same kind and name there. The map
// takes its own reference.
void dtkv_access_map_put (dtkv_access_map_t **self_p, uint64_t number, dtkv_access_rule_t *rule);

// Remove the rule of this kind and name under a number, if there is one.
void dtkv_access_map_remove (dtkv_access_map_t **self_p, uint64_t number, const dtkv_rule_t *named);

// The rule of this kind and name under a number, or the first one if `named` is NULL. NULL: none.
dtkv_access_rule_t *dtkv_access_map_find (const dtkv_access_map_t *self, uint64_t number,
                                          const dtkv_rule_t *named);

// The sum of the digests of the rules under these numbers.
uint64_t dtkv_access_map_digest (const dtkv_access_map_t *self, dtkv_numbers_t numbers);

// Told of a rule that differs. One of the two may be NULL. Returns whether to continue.
typedef bool (dtkv_access_differs_fn) (void *context, dtkv_access_rule_t *before,
                                       dtkv_access_rule_t *after);

// Report the differences under these numbers, in order. To visit the rules of a map, compare it with
// NULL. Returns false if `fn` has stopped it.
bool dtkv_access_map_compare (const dtkv_access_map_t *before, const dtkv_access_map_t *after,
                              dtkv_numbers_t numbers, dtkv_access_differs_fn *fn, void *context);

// Assert the whole invariant.
void dtkv_access_map_check (const dtkv_access_map_t *self);

#endif // DTKV_ACCESS_MAP_H
