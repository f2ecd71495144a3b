// dtkv_limits - how large things may be.
//
// Limits decide results, so they are part of the state machine: every replica of a group must run
// with the same ones, and they may only be raised while all replicas agree on the log so far.

#ifndef DTKV_LIMITS_H
#define DTKV_LIMITS_H

#include <stdint.h>

typedef struct dtkv_limits {
    uint32_t key_bytes_max;         // path, 1 .. DTKV_KEY_BYTES_CEILING
    uint32_t value_bytes_max;       // value, 0 .. DTKV_VALUE_BYTES_CEILING
    uint32_t depth_max;             // segments of a path, 1 .. DTKV_DEPTH_CEILING
    uint32_t batch_items_max;       // items of a batch, nodes removed by one request; at least 1
    uint32_t list_items_max;        // items of a list's page; at least 1
    uint32_t list_bytes_max;        // reply bytes of a list's page
    uint32_t reply_bytes_max;       // node bytes in one batch's reply: items beyond get code 30
    uint32_t sessions_max;          // sessions of the group
    uint32_t session_replies_max;   // replies kept for one session, 1 .. 65536
    uint32_t session_nodes_max;     // nodes owned by one session
    uint64_t range_items_max;       // values of ranges that one request removes, or compares
    uint64_t session_bytes_max;     // bytes of the replies kept for one session
    uint64_t session_all_bytes_max; // bytes of the replies kept for all sessions
    uint64_t transaction_ms_max;    // A transaction's work (dtkv_cost.h); 0: no limit.
    // The rights (protocol_right_t) that the group's feature level lacks. The store sets this. A rule
    // is read only up to the first line that grants one of them, as older versions read it.
    uint64_t unknown_rights;
} dtkv_limits_t;

enum {
    DTKV_KEY_BYTES_CEILING = 32 * 1024,
    DTKV_VALUE_BYTES_CEILING = 8 * 1024 * 1024,
    DTKV_DEPTH_CEILING = 1024,
    DTKV_SESSION_REPLIES_CEILING = 65536,
    DTKV_SESSION_TTL_MS_MIN = 1000,
    DTKV_SESSION_TTL_MS_MAX = 86400000,
};

// The size up to which a kept reply counts as small: 4 KiB, unless a session may keep very little.
static inline uint64_t dtkv_limits_small_reply_bytes (const dtkv_limits_t *self)
{
    return self->session_bytes_max / 2 < 4096 ? self->session_bytes_max / 2 : 4096;
}

#define DTKV_TTL_MS_MAX 3153600000000ull // of a node: 100 years

#define DTKV_LIMITS_DEFAULT                                                                        \
    ((dtkv_limits_t){.key_bytes_max = 8192,                                                        \
                     .value_bytes_max = 1024 * 1024,                                               \
                     .depth_max = 128,                                                             \
                     .batch_items_max = 10000,                                                     \
                     .list_items_max = 10000,                                                      \
                     .list_bytes_max = 1024 * 1024,                                                \
                     .reply_bytes_max = 4 * 1024 * 1024,                                           \
                     .sessions_max = 100000,                                                       \
                     .session_replies_max = 1024,                                                  \
                     .session_nodes_max = 10000,                                                   \
                     .range_items_max = 1000000,                                                   \
                     .session_bytes_max = 1024 * 1024,                                             \
                     .session_all_bytes_max = 256 * 1024 * 1024})

// For who looks at a request wherever it is to be carried out: a group's settings may allow so much.
#define DTKV_LIMITS_WIDEST                                                                         \
    ((dtkv_limits_t){.key_bytes_max = DTKV_KEY_BYTES_CEILING,                                      \
                     .value_bytes_max = DTKV_VALUE_BYTES_CEILING,                                  \
                     .depth_max = DTKV_DEPTH_CEILING,                                              \
                     .batch_items_max = UINT32_MAX})

#endif // DTKV_LIMITS_H
