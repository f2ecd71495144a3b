// etcd_arena - memory for one message: taken in pieces, given back at once.
//
// protobuf-c allocates each part of a message it unpacks. The bytes on the wire bound that only
// loosely, since two of them can make an empty message of a hundred bytes: so the sum is bounded here.

#ifndef ETCD_ARENA_H
#define ETCD_ARENA_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

enum {
    ETCD_ARENA_BLOCK_BYTES = 64 * 1024,       // kept between messages
    ETCD_ARENA_BYTES_MAX = 256 * 1024 * 1024, // of one message, unpacked
};

typedef struct etcd_arena_more etcd_arena_more_t;

typedef struct {
    ProtobufCAllocator allocator; // takes from this arena; frees nothing
    char *block;                  // owned; NULL until first use
    size_t used;                  // of it
    etcd_arena_more_t *more;      // what did not fit
    size_t more_bytes;            // in all of them
} etcd_arena_t;

void etcd_arena_init (etcd_arena_t *self);
void etcd_arena_deinit (etcd_arena_t *self);

// Aligned for anything, uninitialised. NULL: over ETCD_ARENA_BYTES_MAX.
void *etcd_arena_take (etcd_arena_t *self, size_t bytes);

// Give back all that was taken.
void etcd_arena_clear (etcd_arena_t *self);

#endif // ETCD_ARENA_H
