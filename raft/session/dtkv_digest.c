#include "raft/session/dtkv_digest.h"

#include <endian.h>

#include "base/dt_hash.h"

#define SEED_PATH  0x6b763170617468ULL
#define SEED_VALUE 0x6b763176616c75ULL
#define SEED_WORDS 0x6b7631776f7264ULL

// Hashed where they stand: to copy a few words takes as long as the rest.
static inline uint64_t s_words (uint64_t *words, size_t count, uint64_t value_hash)
{
    words[count - 1] = value_hash;
    for (size_t i = 0; i < count; i++) {
        words[i] = htole64 (words[i]);
    }
    return dt_hash64 (words, count * sizeof words[0], SEED_WORDS);
}

uint64_t dtkv_digest_words (uint64_t *words, size_t count, const void *data, size_t bytes)
{
    return s_words (words, count, dt_hash64 (data, bytes, SEED_VALUE));
}

static uint64_t s_value_hash (const dtkv_node_t *node)
{
    return dt_hash64 (dtkv_node_value (node), node->value_bytes, SEED_VALUE);
}

static inline uint64_t s_node (const uint8_t *path, size_t path_bytes, const dtkv_node_t *node,
                               uint64_t value_hash)
{
    enum { FOR_EVER = 10, WORDS = 13 }; // of a permanent node, and with a lifetime
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    uint64_t words[WORDS] = {
        dt_hash64 (path, path_bytes, SEED_PATH),
        node->create_index,
        node->modify_index,
        node->version,
        dtkv_node_child_version (node),
        node->create_ms,
        node->modify_ms,
        node->writer,
        node->flags,
        lifetime.owner,
        lifetime.ttl_ms,
        lifetime.deadline_ms,
    };
    return s_words (words, dtkv_node_is_temporary (node) ? WORDS : FOR_EVER, value_hash);
}

uint64_t dtkv_digest_node (const uint8_t *path, size_t path_bytes, const dtkv_node_t *node)
{
    return s_node (path, path_bytes, node, s_value_hash (node));
}

uint64_t dtkv_digest_node_cached (const uint8_t *path, size_t path_bytes, dtkv_node_t *node)
{
    if (!dtkv_node_is_large (node)) {
        return dtkv_digest_node (path, path_bytes, node);
    }
    dtkv_large_t *large = dtkv_node_large (node);
    if (large->hash == 0) {
        large->hash = s_value_hash (node);
    }
    return s_node (path, path_bytes, node, large->hash);
}

uint64_t dtkv_digest_state (uint64_t tree, uint64_t sessions, uint64_t applied_index,
                            uint64_t cluster_time_ms)
{
    uint64_t words[] = {tree, sessions, applied_index, cluster_time_ms, 0};
    return dtkv_digest_words (words, sizeof words / sizeof words[0], NULL, 0);
}
