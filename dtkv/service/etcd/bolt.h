// bolt - reads a database of bbolt, the storage library of etcd, from memory. Pure.
//
// The file consists of pages of one size. All numbers are little-endian.
//
//     page    u64 id, u16 kind, u16 elements, u32 further pages that belong to it
//     meta    pages 0 and 1: u32 magic, version, page size, flags; u64 root page, sequence, free list,
//             pages in use, transaction; u64 FNV-1a of all that. The later transaction counts.
//     branch  for each element: u32 distance to its key, u32 key size, u64 child page
//     leaf    for each element: u32 flags, u32 distance to its key, u32 key size, u32 value size
//     bucket  a value in the root's tree: u64 root page, u64 sequence, and a leaf if the page is 0
//
// No input is trusted. A walk takes time in proportion to the size of the file at most.

#ifndef BOLT_H
#define BOLT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct {
    const uint8_t *data; // Points into the file.
    size_t bytes;
} bolt_slice_t;

typedef struct {
    bolt_slice_t file;  // The pages that are in use. Borrowed.
    size_t page_bytes;  // The size of a page.
    uint64_t root_page; // The root of the tree that lists the buckets.
} bolt_t;

// Whether the file begins as a database of bbolt does.
bool bolt_has_magic (bolt_slice_t file);

// Returns NULL, or a static text that says how the file is damaged.
const char *bolt_open (bolt_t *self, bolt_slice_t file);

// Returns NULL to continue, or a static text, which ends the walk and becomes its result.
typedef const char *(bolt_visit_fn) (void *context, bolt_slice_t key, bolt_slice_t value);

// Visit the pairs of a top-level bucket, in the order of their keys. A bucket that does not exist has
// no pairs; *exists, unless NULL, tells it from an empty one. Returns as bolt_open does.
const char *bolt_walk (const bolt_t *self, const char *bucket, bool *exists, bolt_visit_fn *visit,
                       void *context);

#endif // BOLT_H
