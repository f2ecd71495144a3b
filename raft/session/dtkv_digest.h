// dtkv_digest - order-independent digest of the state: what replicas compare.
//
// The digest of a tree is the sum modulo 2^64 of a hash for each node, root included; that of the
// sessions likewise. So it is maintained for each change at the cost of the changed item. Hashes
// have fixed seeds and are made of canonical bytes (little-endian words): equal on every machine,
// part of the snapshot format, and not secret. It finds divergence and damage, not forgery.

#ifndef DTKV_DIGEST_H
#define DTKV_DIGEST_H

#include <endian.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_hash.h"
#include "raft/session/dtkv_agreed.h"
#include "raft/session/node_fields.h"

static inline uint64_t dtkv_digest_value (const void *data, size_t bytes)
{
    return dt_hash64 (data, bytes, 0x6b763176616c75ULL);
}

// Hashed where they stand: to copy a few words takes as long as the rest.
static inline uint64_t dtkv_digest_in_place (uint64_t *words, size_t count, uint64_t value_hash)
{
    words[count - 1] = value_hash;
    for (size_t i = 0; i < count; i++) {
        words[i] = htole64 (words[i]);
    }
    return dt_hash64 (words, count * sizeof words[0], 0x6b7631776f7264ULL);
}

// What a node at a path adds: hash of path, value and all metadata.
static inline uint64_t dtkv_digest_record (const uint8_t *path, size_t path_bytes,
                                           const dtkv_node_record_t *node, uint64_t value_hash)
{
    enum { FOR_EVER = 10, WORDS = 13 }; // of a permanent node, and with a lifetime
    uint64_t words[WORDS] = {
        dt_hash64 (path, path_bytes, 0x6b763170617468ULL),
        node->create_index,
        node->modify_index,
        node->version,
        node->child_version,
        node->create_ms,
        node->modify_ms,
        node->writer,
        node->flags,
        node->lifetime.owner,
        node->lifetime.ttl_ms,
        node->lifetime.deadline_ms,
    };
    return dtkv_digest_in_place (words, node->flags & DTKV_NODE_TEMPORARY ? WORDS : FOR_EVER,
                                 value_hash);
}

// It is 0 while nothing has been agreed on, as older programs compute it.
uint64_t dtkv_digest_agreed (const dtkv_agreed_t *agreed);

// Hash of numbers and a run of bytes, for things that are no nodes. The last of the `count` words is
// none of the numbers but room for the hash of the bytes; what they are afterwards does not matter.
uint64_t dtkv_digest_words (uint64_t *words, size_t count, const void *data, size_t bytes);

// The digest of a whole state out of its parts.
uint64_t dtkv_digest_state (uint64_t tree, uint64_t sessions, uint64_t applied_index,
                            uint64_t cluster_time_ms);

#endif // DTKV_DIGEST_H
