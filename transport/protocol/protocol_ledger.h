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
       "Open connections. A plain one takes 16 KiB of the pool's memory, and an encrypted one 64 KiB.", \
       "A quarter of `memory-max`, and at least 32 MiB. It grows to what one principal needs for `max-clients` " \
       "connections, up to half of the spare memory. The admin socket takes 256 more connections.", \
       "The connection is refused or closed.") \
    X (REQUEST_BYTES, "request-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Unanswered requests, and 512 bytes for each. This includes reads that wait for their turn or for an index, " \
       "and writes that are held back. Requests below 4 KiB count only while the node is busy.", \
       "A quarter of `memory-max`, and at least 32 MiB. `waits` takes its memory from this pool, and 4 MiB are kept " \
       "for `renewals` and `releases`.", "BUSY.") \
    X (REPLY_BYTES, "reply-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Replies and watch events that the client has not read.", "A quarter of `memory-max`, and at most 256 MiB.", \
       "A long reply is replaced by BUSY, or by OUTCOME_UNKNOWN if it answers a write. Watch events, short replies and " \
       "the messages of taken jobs may exceed the share by an eighth of the pool. Beyond that, events and short " \
       "replies may be dropped, unless little waits on their connection.") \
    X (WATCH_BYTES, "watch-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "About 4.5 KiB for a stream, and 330 bytes plus its path for a watch.", \
       "Half of what the data leaves of `memory-max`, and at least 1/32 of `memory-max`. A client's first 64 KiB can " \
       "also come from a reserve of another 1/32. `client-watch-bytes-max` lowers the share.", "TOO_MANY_WATCHES.") \
    X (KEPT_BYTES, "kept-bytes", PRINCIPAL, GROUP, BYTES, 2, \
       "Replies that sessions keep until they are acknowledged.", \
       "192 MiB, and 64 MiB more for writes with small replies.", \
       "SESSION_WINDOW_FULL, unless the write has a small reply.") \
    X (IN_FLIGHT, "in-flight", PRINCIPAL, NODE, COUNT, 0, \
       "Unanswered requests, except those in `waits`, `renewals` and `releases`.", \
       "`in-flight-max`, and `client-in-flight-max` for one client. The last sixteenth is kept for clients with few " \
       "unanswered requests, unless `in-flight-max` is below about 14,000.", "BUSY.") \
    X (WRITES, "writes", PRINCIPAL, NODE, COUNT, 0, \
       "Writes per second, except those in `renewals` and `releases`. A batch or a transaction is one write.", \
       "`client-writes-max` for one client. By default there is no limit.", "BUSY.") \
    X (WORK_MS, "work-ms", PRINCIPAL, GROUP, COUNT, 0, \
       "The time that reads, writes and watch requests take. `dtctl usage` shows only a principal's own limit.", \
       "Owners with waiting reads get equal time. An owner may have 16 ms of work in the group's log, and as much " \
       "again for `renewals` and for `releases`. One transaction or patch may take `transaction-work-max`, or the " \
       "principal's own limit if that is lower.", \
       "The request waits for its owner's turn. A transaction or patch over the limit gets BATCH_TOO_LARGE.") \
    X (UNFINISHED_BYTES, "unfinished-bytes", PRINCIPAL, NODE, BYTES, 0, \
       "Frames of more than 8 KiB that have partly arrived.", "A quarter of `memory-max`, from 32 to 256 MiB.", \
       "When the pool is full, a plain connection waits its turn. Of the encrypted connections, the node closes " \
       "those of the principal that holds the most.") \
    X (WAITS, "waits", PRINCIPAL, NODE, COUNT, 3, \
       "Reads with `wait-ms`: one for each, and one more for each KiB of the request. They end within seconds when " \
       "their connection is closed. An `rpc` call counts 64 more, until its handler returns.", \
       "One for every 2 KiB of `request-bytes`, and at most 65,536.", \
       "BUSY, unless there is something to read at once.")

// More of the client port. The accounts of a node have no place for these.
#define PROTOCOL_TURN_POOLS(X) \
    X (RENEWALS, "renewals", PRINCIPAL, NODE, COUNT, 3, \
       "Unanswered requests that keep a session, lock, job or watch alive, counted like `waits`. They overtake their " \
       "owner's other requests.", \
       "2,048; one short request always fits. Under a limit on `writes`, that rate plus 20,000 per second.", \
       "The request counts as any other.") \
    X (RELEASES, "releases", PRINCIPAL, NODE, COUNT, 3, \
       "Unanswered requests that acknowledge or release something, counted like `waits`. So do `update_ttl` and " \
       "transactions with a `settle` or `position_set`; these also count in `writes`, which they may overdraw by " \
       "10 seconds.", \
       "2,048; one short request always fits. Under a limit on `writes`, that rate plus 2,000 per second.", \
       "The request counts as any other.")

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
       "Memory for parsing and for long answers, and 12 MiB for a request that reads a subtree.", \
       "160 to 416 MiB.", \
       "The request waits, and gets status 503 after 20 seconds.") \
    X (HTTP_ANSWER_BYTES, "http-answer-bytes", PRINCIPAL, NODE, BYTES, 3, \
       "Answers and events that the client has not read.", "64 to 128 MiB.", \
       "Status 503 instead of a long answer to a read. Otherwise the connection is closed.")

// Data.
#define PROTOCOL_QUOTA_POOLS(X) \
    X (KEYS, "keys", QUOTA, TREE, COUNT, 0, \
       "Keys, directories and locks.", \
       "`quota set --keys`. Without it, one key for every 32 of `--bytes`, and at least 32,768.", \
       "OVER_QUOTA.") \
    X (BYTES, "bytes", QUOTA, TREE, BYTES, 0, \
       "Names, values, kept versions, pending timers, and copies of jobs, " \
       "but not the one value at the quota's own path.", \
       "`quota set --bytes`.", "OVER_QUOTA.") \
    X (DISK, "disk", QUOTA, TREE, BYTES, 0, \
       "The messages of topics.", "`quota set --disk`.", \
       "OVER_QUOTA for publishes and new timers. Pending timers still fire, so they can add what `bytes` allows.") \
    X (TOPIC_MEMORY, "topic-memory", QUOTA, GROUP, BYTES, 0, \
       "4.5 KiB and its path for a topic; 192 bytes and its reason for a job or a waiting worker. " \
       "A queue counts as at least 100 jobs.", "As much as `--bytes`, and at least 8 MiB.", \
       "OVER_QUOTA for a new topic or queue. Each queue can have only 100 jobs and 100 waiting workers.")

// The tables of a group.
#define PROTOCOL_GROUP_POOLS(X) \
    X (SESSIONS, "sessions", PRINCIPAL, GROUP, COUNT, 1, \
       "Open sessions.", "`sessions-max`. A share is at most a tenth of it.", "TOO_MANY_SESSIONS.") \
    X (LEASES, "leases", PRINCIPAL, GROUP, COUNT, 3, \
       "Shared sessions, such as etcd's leases. Principals that may write the same paths count as one.", \
       "A third more than `sessions-max`. Principals that may write nothing have a tenth of that " \
       "for themselves.", "TOO_MANY_SESSIONS.") \
    X (WATCHES, "watches", PRINCIPAL, GROUP, COUNT, 0, \
       "Watches, and their streams.", "`watches-max`, and 10,000 streams. Clients that have less " \
       "than a tenth of that can use a quarter more.", "TOO_MANY_WATCHES.") \
    X (HOLD_BYTES, "hold-bytes", PRINCIPAL, GROUP, BYTES, 3, \
       "Unfinished transactions across groups, and writes that wait for one: the group's part of the request, and " \
       "about 100 bytes for each path.", "64 MiB.", "BUSY.") \
    X (OUTBOX_BYTES, "outbox-bytes", PRINCIPAL, GROUP, BYTES, 3, \
       "Changes that wait for a change feed whose topic is in another group. They count for the principal that set " \
       "the feed's source, whoever has made them.", \
       "64 MiB. One feed may use two thirds of what its owner's other feeds leave of the share.", \
       "No write is refused. The feed gets a `reload` message instead of the further changes.") \
    X (VERSIONED, "versioned-subtrees", GRANTS, GROUP, COUNT, 3, \
       "Subtrees that keep versions.", "256.", "OVER_QUOTA.") \
    X (TRACKS, "tracked-paths", GRANTS, GROUP, COUNT, 3, \
       "Paths whose last change is tracked, such as the root of an etcd gateway.", "64.", "OVER_QUOTA.") \
    X (TOPICS, "topics", GRANTS, GROUP, COUNT, 3, \
       "Topics, also while they are being restored.", "150,000.", "OVER_QUOTA.") \
    X (QUEUES, "queues", GRANTS, GROUP, COUNT, 3, \
       "Work queues.", "10,000.", "OVER_QUOTA.") \
    X (FEEDS, "feeds", GRANTS, GROUP, COUNT, 3, \
       "Change feeds.", "100.", "OVER_QUOTA.") \
    X (MOUNTS, "mount-points", GRANTS, GROUP, COUNT, 3, \
       "Mount points.", "150,000.", "OVER_QUOTA.") \
    X (JOBS, "jobs", QUOTA, GROUP, COUNT, 3, \
       "Unfinished jobs, dead letters and waiting workers. Each top-level directory also has a share.", \
       "250,000.", "Each queue can have only 100 jobs and 100 waiting workers.") \
    X (COPIES, "job-copies", QUOTA, GROUP, BYTES, 3, \
       "Copies of dead letters and stuck jobs. Each top-level directory also has a share.", \
       "A quarter of `memory-max`, at most 256 MiB.", "The message stays in its topic.")

// An etcd gateway. The owner is an etcd user or a principal; without a login, a certificate's name or else
// a connection. etcd_shares.h relies on the first and the last row.
#define PROTOCOL_GATEWAY_POOLS(X) \
    X (GATEWAY_CONNECTIONS, "gateway-connections", PRINCIPAL, GATEWAY, COUNT, 3, \
       "Open connections, from their first call on.", "The limit on open files, minus 100.", \
       "Calls on a further connection get `too many requests`.") \
    X (GATEWAY_BYTES, "gateway-bytes", PRINCIPAL, GATEWAY, BYTES, 3, \
       "Requests, unread responses and watches, and 1 KiB for each open call or stream.", \
       "An eighth of the gateway's memory, at most 1 GiB.", \
       "New calls get `too many requests`, long responses time out, and watches pause.") \
    X (GATEWAY_REQUEST_BYTES, "gateway-request-bytes", PRINCIPAL, GATEWAY, BYTES, 3, \
       "Requests that the nodes have not answered, at least 2.5 KiB for each.", \
       "A sixteenth of the gateway's memory, at most 224 MiB.", "`too many requests`.") \
    X (GATEWAY_RANGE_BYTES, "gateway-range-bytes", PRINCIPAL, GATEWAY, BYTES, 3, \
       "The keys and values of ranges that are still being read, and 128 bytes for each key.", \
       "A quarter of the gateway's memory, at most 3 GiB.", "`too many requests`.") \
    X (GATEWAY_WATCH_BYTES, "gateway-watch-bytes", PRINCIPAL, GATEWAY, BYTES, 3, \
       "5,000 bytes and its keys for each watched key or range. They count only if etcd has several users " \
       "besides `root`, and never for `root`.", "50 million bytes.", "The watch is cancelled.") \
    X (GATEWAY_LEASES, "gateway-leases", PRINCIPAL, GATEWAY, COUNT, 3, \
       "Leases that the gateway has granted since its start, for the same users as `gateway-watch-bytes`. An ended " \
       "lease counts until some user reaches its share.", "`sessions-max`.", "No lease is granted.") \
    X (GATEWAY_LOGINS, "gateway-logins", PRINCIPAL, GATEWAY, COUNT, 3, \
       "Passwords that wait for their check. They count for the name that is logging in.", "1,024.", \
       "`too many requests`.")

// clang-format on

#define PROTOCOL_POOL_TABLE(X)                                                                     \
    PROTOCOL_CLIENT_POOLS (X)                                                                      \
    PROTOCOL_HTTP_POOLS (X)                                                                        \
    PROTOCOL_QUOTA_POOLS (X)                                                                       \
    PROTOCOL_GROUP_POOLS (X)                                                                       \
    PROTOCOL_TURN_POOLS (X)                                                                        \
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
// and `kept-bytes`, and to `hold-bytes` if it waits for another group.
#define PROTOCOL_CHARGE_PORT     0
#define PROTOCOL_CHARGE_DATA     (PROTOCOL_IN (KEYS) | PROTOCOL_IN (BYTES))
#define PROTOCOL_CHARGE_MESSAGES (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (DISK))
#define PROTOCOL_CHARGE_INSIDE                                                                     \
    (PROTOCOL_CHARGE_RESTORE | PROTOCOL_CHARGE_TOPIC | PROTOCOL_CHARGE_FEED |                      \
     PROTOCOL_CHARGE_VERSIONED | PROTOCOL_CHARGE_MOUNT | PROTOCOL_IN (HOLD_BYTES))
#define PROTOCOL_CHARGE_SESSION   (PROTOCOL_IN (SESSIONS) | PROTOCOL_IN (LEASES))
#define PROTOCOL_CHARGE_WAIT      PROTOCOL_IN (WAITS)
#define PROTOCOL_CHARGE_WATCH     (PROTOCOL_IN (WATCHES) | PROTOCOL_IN (WATCH_BYTES))
#define PROTOCOL_CHARGE_VERSIONED PROTOCOL_IN (VERSIONED)
#define PROTOCOL_CHARGE_TRACK     PROTOCOL_IN (TRACKS)
#define PROTOCOL_CHARGE_TOPIC                                                                      \
    (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (TOPIC_MEMORY) | PROTOCOL_IN (TOPICS))
#define PROTOCOL_CHARGE_QUEUE                                                                      \
    (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (TOPIC_MEMORY) | PROTOCOL_IN (QUEUES))
#define PROTOCOL_CHARGE_FEED                                                                       \
    (PROTOCOL_CHARGE_MESSAGES | PROTOCOL_IN (FEEDS) | PROTOCOL_IN (OUTBOX_BYTES))
#define PROTOCOL_CHARGE_JOB     (PROTOCOL_CHARGE_QUEUE | PROTOCOL_IN (JOBS) | PROTOCOL_IN (COPIES))
#define PROTOCOL_CHARGE_RESTORE (PROTOCOL_CHARGE_MESSAGES | PROTOCOL_CHARGE_JOB)
#define PROTOCOL_CHARGE_MOUNT   (PROTOCOL_CHARGE_DATA | PROTOCOL_IN (MOUNTS))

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
