// protocol_ledger - everything that a request can make a node keep or do, one row for each pool.
//
// The code that refuses a request, dtctl usage, the console and the manual all read these rows. Each
// operation (protocol_operation.h) and each HTTP route names the pools that it is charged to.
//
// X (NAME, "name", owner, place, unit, quarters, "cost", "size", "beyond")
//
//     name      Only the names of pools are stored and sent, never their numbers.
//     owner     Who is charged: PROTOCOL_OWNER_...
//     place     What has one such pool: PROTOCOL_PLACE_...
//     unit      PROTOCOL_UNIT_...
//     quarters  An owner's share is so many quarters of what the others leave. 0: there is no share,
//               only a quota or a limit that was set for the owner.
//     cost      For the manual: what is counted.
//     size      For the manual: how large the pool is.
//     beyond    For the manual: what happens to an owner that is over its share.

#ifndef PROTOCOL_LEDGER_H
#define PROTOCOL_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

typedef enum {
    PROTOCOL_OWNER_PRINCIPAL, // Who sent the request. It is freed when the principal is removed.
    PROTOCOL_OWNER_GRANTS, // It is stored at a path, and counts for whoever was granted that path.
    PROTOCOL_OWNER_QUOTA,  // It is stored at a path, and counts for each quota above that path.
} protocol_owner_t;

typedef enum {
    PROTOCOL_PLACE_NODE,
    PROTOCOL_PLACE_GROUP,
    PROTOCOL_PLACE_TREE, // All groups together.
    PROTOCOL_PLACE_GATEWAY,
} protocol_place_t;

typedef enum {
    PROTOCOL_UNIT_COUNT,
    PROTOCOL_UNIT_BYTES,
} protocol_unit_t;

// clang-format off

// The client port. The pools for which a principal can have its own limit come first.
#define PROTOCOL_CLIENT_POOLS(X) \
    X (CONNECTIONS, "connections", PRINCIPAL, NODE, COUNT, 3, \
       "Open connections: 16 KiB for a plain one, and 64 KiB for an encrypted one.", \
       "A quarter of `memory-max`, at least 32 MiB.", "The connection is refused or closed.") \
    X (REQUEST_BYTES, "request-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Unanswered requests, and 512 bytes for each.", \
       "A quarter of `memory-max`, at least 32 MiB.", "BUSY.") \
    X (REPLY_BYTES, "reply-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Replies that the client has not read.", "A quarter of `memory-max`, at most 256 MiB.", \
       "A long reply is replaced by BUSY, or by OUTCOME_UNKNOWN if it answers a write.") \
    X (WATCH_BYTES, "watch-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "About 4.5 KiB for a stream, and 330 bytes plus its path for a watch.", \
       "Half of what the data leaves of `memory-max`.", "TOO_MANY_WATCHES.") \
    X (KEPT_BYTES, "kept-bytes", PRINCIPAL, GROUP, BYTES, 2, \
       "Replies that sessions keep until they are acknowledged.", "192 MiB.", \
       "SESSION_WINDOW_FULL, unless the write has a small reply.") \
    X (IN_FLIGHT, "in-flight", PRINCIPAL, NODE, COUNT, 0, \
       "Unanswered requests.", "`in-flight-max`.", "BUSY.") \
    X (WRITES, "writes", PRINCIPAL, NODE, COUNT, 0, \
       "Writes per second.", "No limit.", "BUSY.") \
    X (UNFINISHED_BYTES, "unfinished-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Large frames that have partly arrived.", "A quarter of `memory-max`, from 32 to 256 MiB.", \
       "A plain connection waits, and an encrypted one is closed.") \
    X (WAITS, "waits", PRINCIPAL, NODE, COUNT, 3, \
       "Requests that wait for a message or a job.", "Half of `in-flight-max`.", "BUSY.")

// The HTTP port.
#define PROTOCOL_HTTP_POOLS(X) \
    X (HTTP_CONNECTIONS, "http-connections", PRINCIPAL, NODE, COUNT, 3, \
       "Open connections, and 9 for each of `http-keys`.", \
       "32,768, or fewer if memory or open files are short.", \
       "Status 503, except for acknowledgements, renewals and releases.") \
    X (HTTP_KEYS, "http-keys", PRINCIPAL, NODE, COUNT, 3, \
       "Tokens and client keys in use. Each has a connection to the client port.", \
       "4,096, or fewer if memory is short.", "Idle ones are closed, and then status 503.") \
    X (HTTP_WAITS, "http-waits", PRINCIPAL, NODE, COUNT, 3, \
       "Watches, and requests that wait for a lock, a message or a job.", \
       "15/16 of `http-connections`.", "Status 503.") \
    X (HTTP_WATCHES, "http-watches", PRINCIPAL, NODE, COUNT, 0, \
       "Watches.", "`console-watches-max` for each principal.", "Status 503.") \
    X (HTTP_BODY_BYTES, "http-body-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Requests of more than 4 KiB, by the length that they announce.", "64 to 128 MiB.", \
       "The request waits, and gets status 503 after 5 seconds.") \
    X (HTTP_WORK_BYTES, "http-work-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Memory for parsing, and 12 MiB for a request that reads a subtree.", "160 to 416 MiB.", \
       "The request waits, and gets status 503 after 20 seconds.") \
    X (HTTP_ANSWER_BYTES, "http-answer-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Answers and events that the client has not read.", "64 to 128 MiB.", \
       "Status 503 instead of a long answer to a read. Otherwise the connection is closed.")

// Data.
#define PROTOCOL_QUOTA_POOLS(X) \
    X (KEYS, "keys", QUOTA, TREE, COUNT, 0, \
       "Keys, directories and locks.", "`quota set --keys`.", "OVER_QUOTA.") \
    X (BYTES, "bytes", QUOTA, TREE, BYTES, 0, \
       "Names, values, kept versions and pending timers.", "`quota set --bytes`.", "OVER_QUOTA.") \
    X (DISK, "disk", QUOTA, TREE, BYTES, 0, \
       "The messages of topics.", "`quota set --disk`.", "OVER_QUOTA.")

// The tables of a group.
#define PROTOCOL_GROUP_POOLS(X) \
    X (SESSIONS, "sessions", PRINCIPAL, GROUP, COUNT, 3, \
       "Open sessions.", "`sessions-max`.", "TOO_MANY_SESSIONS.") \
    X (WATCHES, "watches", PRINCIPAL, GROUP, COUNT, 3, \
       "Watches.", "`watches-max`.", "TOO_MANY_WATCHES.") \
    X (VERSIONED, "versioned-subtrees", GRANTS, GROUP, COUNT, 3, \
       "Subtrees that keep versions.", "256.", "OVER_QUOTA.") \
    X (TRACKS, "tracked-paths", GRANTS, GROUP, COUNT, 3, \
       "Paths whose last change is tracked.", "", "OVER_QUOTA.") \
    X (TOPICS, "topics", GRANTS, GROUP, COUNT, 3, \
       "Topics.", "100,000.", "OVER_QUOTA.") \
    X (QUEUES, "queues", GRANTS, GROUP, COUNT, 3, \
       "Work queues.", "10,000.", "OVER_QUOTA.") \
    X (FEEDS, "feeds", GRANTS, GROUP, COUNT, 3, \
       "Change feeds.", "100.", "OVER_QUOTA.") \
    X (JOBS, "jobs", GRANTS, GROUP, COUNT, 3, \
       "Jobs that are held or wait for a retry, dead letters, and waiting workers.", "250,000.", \
       "Each queue can have only 100 jobs and 100 waiting workers.") \
    X (MOUNTS, "mount-points", GRANTS, GROUP, COUNT, 3, \
       "Mount points.", "", "OVER_QUOTA.")

// An etcd gateway.
#define PROTOCOL_GATEWAY_POOLS(X) \
    X (GATEWAY_CONNECTIONS, "gateway-connections", PRINCIPAL, GATEWAY, COUNT, 3, \
       "Open connections.", "", "The connection is closed.")

// clang-format on

#define PROTOCOL_POOL_TABLE(X)                                                                     \
    PROTOCOL_CLIENT_POOLS (X)                                                                      \
    PROTOCOL_HTTP_POOLS (X)                                                                        \
    PROTOCOL_QUOTA_POOLS (X)                                                                       \
    PROTOCOL_GROUP_POOLS (X)                                                                       \
    PROTOCOL_GATEWAY_POOLS (X)

#define PROTOCOL_POOL_ENUM(NAME, ...) PROTOCOL_POOL_##NAME,
typedef enum {
    PROTOCOL_POOL_TABLE (PROTOCOL_POOL_ENUM) PROTOCOL_POOLS,
    PROTOCOL_POOLS_LIMITED = PROTOCOL_POOL_UNFINISHED_BYTES, // Those before can have own limits.
    PROTOCOL_POOLS_OF_PORTS = PROTOCOL_POOL_KEYS, // A node counts those before in its accounts.
} protocol_pool_t;
#undef PROTOCOL_POOL_ENUM

// A set of pools.
typedef uint64_t protocol_charge_t;
#define PROTOCOL_IN(NAME) (UINT64_C (1) << PROTOCOL_POOL_##NAME)

// What an operation is charged to, besides the pools of its port. A write is also charged to `writes`
// and `kept-bytes`.
#define PROTOCOL_CHARGE_PORT      0
#define PROTOCOL_CHARGE_DATA      (PROTOCOL_IN (KEYS) | PROTOCOL_IN (BYTES))
#define PROTOCOL_CHARGE_MESSAGES  (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (DISK))
#define PROTOCOL_CHARGE_INSIDE    (PROTOCOL_CHARGE_MESSAGES | PROTOCOL_CHARGE_JOB)
#define PROTOCOL_CHARGE_SESSION   PROTOCOL_IN (SESSIONS)
#define PROTOCOL_CHARGE_WAIT      PROTOCOL_IN (WAITS)
#define PROTOCOL_CHARGE_WATCH     (PROTOCOL_IN (WATCHES) | PROTOCOL_IN (WATCH_BYTES))
#define PROTOCOL_CHARGE_VERSIONED PROTOCOL_IN (VERSIONED)
#define PROTOCOL_CHARGE_TRACK     PROTOCOL_IN (TRACKS)
#define PROTOCOL_CHARGE_TOPIC     (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (TOPICS))
#define PROTOCOL_CHARGE_QUEUE     (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (QUEUES))
#define PROTOCOL_CHARGE_FEED      (PROTOCOL_CHARGE_MESSAGES | PROTOCOL_IN (FEEDS))
#define PROTOCOL_CHARGE_JOB       (PROTOCOL_IN (BYTES) | PROTOCOL_IN (JOBS))
#define PROTOCOL_CHARGE_RESTORE   (PROTOCOL_CHARGE_INSIDE | PROTOCOL_IN (QUEUES))
#define PROTOCOL_CHARGE_MOUNT     (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (MOUNTS))

typedef struct {
    const char *name;
    protocol_owner_t owner;
    protocol_place_t place;
    protocol_unit_t unit;
    uint8_t quarters;
} protocol_ledger_row_t;

extern const protocol_ledger_row_t protocol_ledger[PROTOCOL_POOLS];

// The pool with a name, or PROTOCOL_POOLS if there is none.
protocol_pool_t protocol_pool_find (const void *name, size_t bytes);

// How much one owner may use of a pool of which `total` is in use, `used` of it by this owner. The share
// depends on what the others use, so no owner can take everything. It decides the results of log entries,
// so changing the formula, or the quarters of a group's pool, needs a new feature level.
static inline uint64_t protocol_ledger_share (protocol_pool_t pool, uint64_t size, uint64_t total,
                                              uint64_t used)
{
    const uint64_t others = total > used ? total - used : 0;
    const uint64_t left = size > others ? size - others : 0;
    const uint8_t quarters = protocol_ledger[pool].quarters;
    return quarters == 0 ? left : left - left * (4U - quarters) / 4;
}

// Append the sentence that refuses an owner, with its NUL. `is_own_limit`: `limit` was set for the owner,
// and is not its share.
void protocol_ledger_refuse (dt_buffer_t *why, protocol_pool_t pool, uint64_t limit,
                             bool is_own_limit);

#endif // PROTOCOL_LEDGER_H
