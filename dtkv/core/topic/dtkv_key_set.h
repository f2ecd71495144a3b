// dtkv_key_set - the hashes of the keys that are in use, while an ordered queue looks for a job.

#ifndef DTKV_KEY_SET_H
#define DTKV_KEY_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// A zeroed set is empty.
typedef struct {
    uint64_t *slots; // Owned. 0 marks a free one.
    size_t capacity; // A power of two.
    size_t count;
} dtkv_key_set_t;

void dtkv_key_set_deinit (dtkv_key_set_t *self);

// Add a key. False if it is in use already. 0 stands for no key, and is never in use.
bool dtkv_key_set_claim (dtkv_key_set_t *self, uint64_t key);

#endif // DTKV_KEY_SET_H
