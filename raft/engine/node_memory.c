#include "raft/engine/node_memory.h"

#include <sys/resource.h>

#include "raft/group/raft_memory.h"
#include "transport/net/net_common.h"
#include "transport/zmq_census.h"

#define MIB (UINT64_C (1) << 20)

#define PROGRAM_BYTES  (96 * MIB)  // The idle process, and the log buffers of one busy group.
#define CONSOLE_BYTES  (384 * MIB) // Its threads, and its smallest pools.
#define POOL_BYTES_MIN (32 * MIB)  // Four of the largest frames.
#define POOL_BYTES_MAX (256 * MIB) // Of replies, and of unfinished frames.

enum {
    POOL_PART = 4,  // A pool is at most this part of memory-max,
    SPARE_PART = 8, // and this part of the spare memory. Connections get the rest of that.
};

static uint64_t s_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static uint64_t s_most (uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

static uint64_t s_minus (uint64_t from, uint64_t amount)
{
    return from > amount ? from - amount : 0;
}

uint64_t node_memory_for_states (uint64_t found, uint64_t histories)
{
    return (found - s_least (histories, found / 4)) / 2;
}

uint64_t node_memory_ceiling (uint64_t found, uint64_t histories)
{
    return found - s_least (histories, found / 4) - s_least (PROGRAM_BYTES, found / 4);
}

static uint64_t s_total (const node_memory_options_t *options, uint64_t states,
                         const node_pools_t *pools)
{
    return PROGRAM_BYTES + options->history_bytes + states + states / RAFT_MEMORY_OVERDRAFT +
           pools->connection_bytes + pools->reply_bytes + pools->unfinished_bytes +
           pools->request_bytes + pools->request_bytes / NET_UNCHARGED_PART +
           (options->has_peers ? zmq_census_peer_bytes (pools->unfinished_bytes) : 0) +
           (options->console ? CONSOLE_BYTES + pools->http.extra_bytes : 0);
}

static const node_pools_t s_least_pools = {
    POOL_BYTES_MIN, POOL_BYTES_MIN, POOL_BYTES_MIN, POOL_BYTES_MIN, {0}};

// The highest memory-max that fits beside the smallest pools.
static uint64_t s_fitting_states (const node_memory_options_t *options)
{
    const uint64_t left = s_minus (options->found_bytes, s_total (options, 0, &s_least_pools));
    return left / (RAFT_MEMORY_OVERDRAFT + 1) * RAFT_MEMORY_OVERDRAFT;
}

// The most connections for which the HTTP port may use file descriptors.
static uint64_t s_http_files (void)
{
    struct rlimit limit;
    return getrlimit (RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max / 4 * 3 : UINT64_MAX;
}

// Add to the smallest pools at most `spare`, of which connections may take three quarters.
static node_http_pools_t s_http_pools (node_console_t console, uint64_t spare)
{
    enum { CONNECTIONS_MIN = 1024, KEYS_MIN = 64, KEYS_MAX = 4096 };
    const uint64_t each = (console == NODE_CONSOLE_TLS ? 40 : 12) * UINT64_C (1024);
    const uint64_t most = s_least (NODE_HTTP_CONNECTIONS_MAX, s_http_files ());
    const uint64_t more = s_least (s_minus (most, CONNECTIONS_MIN), spare / 4 * 3 / each);
    const uint64_t part = s_least ((spare - more * each) / 12, 64 * MIB);
    const uint64_t connections = s_least (most, CONNECTIONS_MIN + more);
    // A key takes 1 MiB, and counts as nine connections too.
    const uint64_t keys = s_least (s_minus (s_least (KEYS_MAX, connections / 8), KEYS_MIN),
                                   (spare - more * each - 6 * part) / MIB);
    return (node_http_pools_t){.connections = connections,
                               .waits = connections - connections / 16,
                               .keys = KEYS_MIN + keys,
                               .body_bytes = 64 * MIB + part,
                               .work_bytes = 160 * MIB + 4 * part,
                               .answer_bytes = 64 * MIB + part,
                               .extra_bytes = more * each + 6 * part + keys * MIB};
}

static node_pools_t s_pools (const node_memory_options_t *options, uint64_t states)
{
    const uint64_t found = options->found_bytes ? options->found_bytes : UINT64_MAX;
    const uint64_t spare = s_minus (found, s_total (options, states, &(node_pools_t){0}));
    const uint64_t most = states ? states / POOL_PART : POOL_BYTES_MAX;
    const uint64_t part = s_most (s_least (most, spare / SPARE_PART), POOL_BYTES_MIN);
    node_pools_t pools = {
        .request_bytes = part,
        .reply_bytes = s_least (most ? s_least (most, part) : part, POOL_BYTES_MAX),
        .unfinished_bytes = s_least (part, POOL_BYTES_MAX),
    };
    const uint64_t rest = s_minus (found, s_total (options, states, &pools));
    // One principal gets three quarters of the pool. Beyond its part of memory-max, the pool leaves
    // half of the rest to what is not counted.
    const uint64_t wanted = s_least (options->clients_bytes / 3 * 4 + MIB, rest / 2);
    pools.connection_bytes = s_most (s_most (s_least (most, rest), wanted), POOL_BYTES_MIN);
    if (options->console) {
        const uint64_t left = s_minus (found, s_total (options, states, &pools));
        pools.http = s_http_pools (options->console, left / 4 * 3);
    }
    return pools;
}

node_memory_plan_t node_memory_plan (const node_memory_options_t *options)
{
    const uint64_t derived = node_memory_for_states (options->found_bytes, options->history_bytes);
    const uint64_t states = options->states_bytes ? options->states_bytes : derived;
    // Small pools cannot save a node whose memory-max is too high, so it gets the default ones.
    const bool is_too_high = options->found_bytes > 0 && states > derived &&
                             s_total (options, states, &s_least_pools) > options->found_bytes;
    const node_pools_t pools = s_pools (options, is_too_high ? derived : states);
    // On a small node, the worst case is mostly buffers. Giving up the data for them is poor advice.
    const uint64_t fitting = s_fitting_states (options);
    return (node_memory_plan_t){states, pools, s_total (options, states, &pools), fitting,
                                fitting < derived / 2 ? derived : fitting};
}
