// dtkv_watch_table - a hash table of links that grows and shrinks by one bucket at a time.
//
// This is linear hashing [Litwin 1980]. Rehashing a million watches at once would stop the watch actor
// for tens of milliseconds. Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_TABLE_H
#define DTKV_WATCH_TABLE_H

#include <stdint.h>

typedef struct watch_link watch_link_t;

// A member of the item's struct.
struct watch_link {
    watch_link_t *next; // In the same bucket.
    uint64_t hash;      // Several items may have the same.
};

// All zero: empty. Its owner frees `buckets`.
typedef struct {
    watch_link_t **buckets; // Owned.
    uint64_t capacity;      // The length of `buckets`: a power of 2, or 0.
    uint64_t used;          // The buckets in use: more than half of the capacity.
    uint64_t count;         // The items: at most one for each bucket in use.
} watch_table_t;

void watch_table_insert (watch_table_t *self, watch_link_t *link, uint64_t hash);
void watch_table_remove (watch_table_t *self, const watch_link_t *link);

// The items that have a hash, one after the other. NULL: there are no more.
watch_link_t *watch_table_first (const watch_table_t *self, uint64_t hash);
watch_link_t *watch_table_next (const watch_link_t *link);

#endif // DTKV_WATCH_TABLE_H
