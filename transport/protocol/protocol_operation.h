// protocol_operation - every operation of the client protocol, one row each.
//
// A row has what all parts of a node and the clients know about an operation. What only the store
// needs is beside the operation's handler (dtkv/core/ops/dtkv_definition.h). Every other list of
// operations is made from these rows or checked against them, also the client library's numbers and
// docs/internals/PROTOCOL.md. README.md in this folder says how to add one.
//
// X (NAME, number, name, kind, right, entry, level, paths, inside, audit, space, charge, "body", ...)
//
//     number   1 .. 255. A number is never used again. 127 is not available: the C libraries of 0.1.0
//              and 0.2.0 give it to a request that they withdraw, and leave its body as it is.
//     name     For people and logs. The function dtkv_<name> carries out an operation of the tree.
//     kind     Which part of a node takes the request: PROTOCOL_KIND_...
//     right    The permission that the client needs: PROTOCOL_RIGHT_...
//     entry    Whether the request goes to the group of the path's parent: PROTOCOL_ENTRY_...
//     level    The feature level that all members need before it may be in their log: DT_LEVEL_...
//              A new write, or a new read that transactions accept, gets a new level. An operation
//              that is never in a log has FIRST.
//     paths    Which arguments are paths: PROTOCOL_PATHS_...
//     inside   Which other requests may contain it: PROTOCOL_INSIDE_...
//     audit    When it is recorded: PROTOCOL_AUDIT_...
//     space    How much it may add to memory and disk: PROTOCOL_SPACE_...
//     charge   The pools of the ledger that it draws on: PROTOCOL_CHARGE_...
//     body     Its form. After a semicolon: limits on its numbers.
//     ...      The optional fields of protocol_row_t, by name.

#ifndef PROTOCOL_OPERATION_H
#define PROTOCOL_OPERATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "transport/protocol/protocol_ledger.h"

typedef enum {
    PROTOCOL_KIND_PORT,   // the client port itself answers
    PROTOCOL_KIND_NODE,   // about the groups a node has; the one that is named need not be there
    PROTOCOL_KIND_ADMIN,  // about a group: its members, its leader, its snapshots
    PROTOCOL_KIND_READ,   // asks a group's state machine
    PROTOCOL_KIND_WRITE,  // goes through the group's log; a transaction only if it holds a write
    PROTOCOL_KIND_STREAM, // about what a node of the group sends on its own
} protocol_kind_t;

// Bits: a principal holds a set of them.
typedef enum {
    PROTOCOL_RIGHT_NONE = 0, // any principal may
    PROTOCOL_RIGHT_LIST = 1,
    PROTOCOL_RIGHT_READ = 2,
    PROTOCOL_RIGHT_WATCH = 4,
    PROTOCOL_RIGHT_WRITE = 8,
    PROTOCOL_RIGHT_LOCK = 16,
    PROTOCOL_RIGHT_OPERATE = 32,
    PROTOCOL_RIGHT_ADMIN = 64,
    // The narrow rights are in no row. Each is enough for some operations instead of the row's right.
    PROTOCOL_RIGHT_PUBLISH = 128,
    PROTOCOL_RIGHT_CREATE = 256,
    PROTOCOL_RIGHTS_NARROW = PROTOCOL_RIGHT_PUBLISH | PROTOCOL_RIGHT_CREATE,
} protocol_right_t;

typedef enum {
    PROTOCOL_ENTRY_NO,         // the path is the node itself
    PROTOCOL_ENTRY_YES,        // what comes or goes is an entry; of move the path it leaves
    PROTOCOL_ENTRY_SEQUENTIAL, // with the flag SEQUENTIAL: the name is yet to be made up
} protocol_entry_t;

// Access rules, mount points and the audit file see exactly these paths (dtkv_visit.h).
typedef enum {
    PROTOCOL_PATHS_NONE,   // Its permission is checked at the root.
    PROTOCOL_PATHS_ONE,    // The first argument.
    PROTOCOL_PATHS_TWO,    // The first argument, and the second, which a move writes to.
    PROTOCOL_PATHS_SOURCE, // The first argument, and the second unless it is nil, which is watched.
    PROTOCOL_PATHS_ITEMS,  // One in each item of the first argument.
    PROTOCOL_PATHS_GUARDS, // One in each guard, and those of the write that it contains.
    PROTOCOL_PATHS_NESTED, // One in each condition, and those of the operations that it contains.
    PROTOCOL_PATHS_WATCHES, // One in each watch. The watch code checks each by itself.
} protocol_paths_t;

// Bits.
typedef enum {
    PROTOCOL_INSIDE_NO = 0,
    PROTOCOL_INSIDE_TRANSACTION = 1, // It must give the same result on every replica.
    PROTOCOL_INSIDE_GUARDED = 2,     // It must be a write.
    PROTOCOL_INSIDE_BOTH = PROTOCOL_INSIDE_TRANSACTION | PROTOCOL_INSIDE_GUARDED,
} protocol_inside_t;

typedef enum {
    PROTOCOL_AUDIT_NO,     // A read that any client may send.
    PROTOCOL_AUDIT_YES,    // A write or an administrative act, whatever its result is.
    PROTOCOL_AUDIT_FAILED, // A renewal, which clients send all the time: only if it fails.
    PROTOCOL_AUDIT_DENIED, // A read that monitoring sends all the time: only without permission.
} protocol_audit_t;

// This decides which writes a group still accepts when memory or disk run out.
typedef enum {
    PROTOCOL_SPACE_NONE,    // It adds nothing.
    PROTOCOL_SPACE_SMALL,   // It adds a name at most.
    PROTOCOL_SPACE_ANY,     // It may add values of any size.
    PROTOCOL_SPACE_CONTENT, // It depends on the arguments.
} protocol_space_t;

// clang-format off

// A node.
#define PROTOCOL_NODE_TABLE(X) \
    X (PING,                1, ping,              PORT,   NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "nil") \
    X (HELLO,               2, hello,             PORT,   NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ protocol-version, features, client-name ? ]") \
    X (SLOW,              106, slow,              PORT,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ items-max ? ]") \
    X (REPORT,            107, report,            PORT,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "nil") \
    X (USAGE,             131, usage,             PORT,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ own ? ]") \
    X (GROUP_ADD,          52, group_add,         NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ [ voter ... ], [ observer ... ], [ [ node, peer, service ] ... ], add-flags ?, settings ?, term ? ]", \
       .labels = "voters,observers,nodes,flags,settings,term") \
    X (GROUP_REMOVE,       53, group_remove,      NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ remove-flags ?, config-index ?, term ? ]", .labels = "flags,configuration") \
    X (GROUP_LIST,         55, group_list,        NODE,   NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ list-flags ? ]") \
    X (GROUP_RESTART,      58, group_restart,     NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "nil") \
    X (NODE_SETTINGS,     119, node_settings,     NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "nil") \
    X (NODE_SET,          120, node_set,          NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ [ [ name, text or nil ] ... ], keep ? ]", .labels = "settings,keep")

// The cluster as a whole. Any node answers, with the help of the reconciler.
#define PROTOCOL_CLUSTER_TABLE(X) \
    X (CLUSTER_GET,       121, cluster_get,       NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ flags ? ]") \
    X (PLAN_SUBMIT,       122, plan_submit,       NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ goal, token, dry-run ]", .labels = "goal,token,dry run") \
    X (PLAN_CANCEL,       123, plan_cancel,       NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ plan-id, dry-run ? ]", .labels = "plan,dry run") \
    X (CLUSTER_SET,       124, cluster_set,       NODE,   OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ [ name, text or nil ] ... ]") \
    X (CATALOG_REBUILD,   125, catalog_rebuild,   NODE,   ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ dry-run ? ]", .labels = "dry run") \
    X (BACKUP_NOTE,       126, backup_note,       NODE,   ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ node ? ]") \
    X (TRANSACTION_PAUSE, 232, transaction_pause, NODE,   ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ duration-ms, waits ?, moves ? ]; duration-ms at most 5000, or 60000 with moves; waits and moves 0 or 1", \
       .labels = "duration-ms,waits,moves") \
    X (GROUP_REVIVE,      189, group_revive,      NODE,   ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ group, dry-run ?, source ?, last-index ? ]", .labels = "group,dry run,from node,last index") \
    X (RELAY,             199, relay,             NODE,   ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ group, operation, bytes ]; the operation must be get, remove or compare_and_set", .labels = "group,operation")

// A group, whatever its state machine.
#define PROTOCOL_GROUP_TABLE(X) \
    X (TRANSFER_LEADER,    44, transfer_leader,   ADMIN,  OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ node ? ]", .labels = "to node") \
    X (STATUS,             46, status,            ADMIN,  NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ latencies ? ]") \
    X (CONFIG_PREPARE,     47, config_prepare,    ADMIN,  OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ [ voter ... ], [ observer ... ], [ [ node, peer, service, succeeds ? ] ... ], change-flags ?, [ ] ?, " \
       "made-from ? ]", .labels = "voters,observers,nodes,flags,,made from") \
    X (CONFIG_COMMIT,      48, config_commit,     ADMIN,  OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ joint-index ? ]", .labels = "joint index") \
    X (CONFIG_ABORT,       49, config_abort,      ADMIN,  OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ joint-index ? ]", .labels = "joint index") \
    X (CONFIG_GET,         57, config_get,        ADMIN,  NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "nil") \
    X (CONFIG_SET,         59, config_set,        ADMIN,  OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ [ name, number or nil ] ... ]") \
    X (SNAPSHOT_READ,      99, snapshot_read,     ADMIN,  ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ index, offset, piece-bytes ? ]", .labels = "index,offset") \
    X (TOPIC_FILE_READ,   140, topic_file_read,   ADMIN,  ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ index, create-index, first-offset, block, blocks ]; at most 1024 blocks", \
       .labels = "index,topic,first offset,block") \
    X (REPLICA_REVIVE,    190, replica_revive,    ADMIN,  ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ step, revival, source, commit-index, last-index, last-term, [ node ... ] ]", \
       .labels = "step,revival,from node,commit index,last index") \
    X (SNAPSHOT_TAKE,     100, snapshot_take,     ADMIN,  OPERATE, NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ in-memory ? ]", .labels = "in memory") \
    X (SNAPSHOT_BEGIN,    233, snapshot_begin,    ADMIN,  ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "nil") \
    X (LOG_READ,          235, log_read,          ADMIN,  ADMIN,   NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ index, offset, piece-bytes ? ]", .labels = "index,offset")

// Sessions, which every group keeps.
#define PROTOCOL_SESSION_TABLE(X) \
    X (SESSION_OPEN,       90, session_open,      WRITE,  NONE,    NO,         FIRST,    NONE,    NO,          YES,    SMALL,   \
       SESSION, "[ ttl-ms ]") \
    X (SESSION_CLOSE,      91, session_close,     WRITE,  NONE,    NO,         FIRST,    NONE,    NO,          YES,    NONE,    \
       PORT, "[ session-id ]", .is_upkeep = true) \
    X (SESSION_KEEPALIVE,  92, session_keepalive, WRITE,  NONE,    NO,         FIRST,    NONE,    NO,          FAILED, NONE,    \
       PORT, "[ session-id ]", .is_upkeep = true, .is_renewal = true) \
    X (SESSION_LIST,      103, session_list,      READ,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ after ?, items-max ? ]") \
    X (SESSION_NODES,     104, session_nodes,     READ,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ session-id, after ?, items-max ? ]") \
    X (SESSION_OPEN_AS,   114, session_open_as,   WRITE,  NONE,    NO,         ATTACHED, NONE,    NO,          YES,    SMALL,   \
       SESSION, "[ session-id, ttl-ms, shared ? ]; the id must be at least 2^63") \
    X (SESSION_GET,       115, session_get,       READ,   NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ session-id, after ?, items-max ? ]") \
    X (GROUP_USAGE,       195, group_usage,       READ,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ after ? ]")

// The state machine of an application, and its handlers.
#define PROTOCOL_MACHINE_TABLE(X) \
    X (COMMAND,            68, command,           WRITE,  WRITE,   NO,         FIRST,    NONE,    GUARDED,     YES,    ANY,     \
       PORT, "[ number, bytes ]") \
    X (QUERY,              69, query,             READ,   READ,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ number, bytes ]") \
    X (RPC,               234, rpc,               PORT,   WRITE,   NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       WAIT, "[ number, bytes ]")

// The tree. To list names only takes the right LIST; what is guarded, its own right too.
#define PROTOCOL_TREE_TABLE(X) \
    X (GET,                 5, get,               READ,   READ,    NO,         FIRST,    ONE,     TRANSACTION, NO,     NONE,    \
       PORT, "[ path, flags ? ]", .more_flags = PROTOCOL_FLAG_NO_VALUES) \
    X (PUT,                 6, put,               WRITE,  WRITE,   SEQUENTIAL, FIRST,    ONE,     BOTH,        YES,    ANY,     \
       DATA, "[ path, value, flags ? ]") \
    X (REMOVE,             70, remove,            WRITE,  WRITE,   YES,        FIRST,    ONE,     BOTH,        YES,    NONE,    \
       PORT, "[ path, flags ? ]", .more_flags = PROTOCOL_FLAG_ABSENT_OK) \
    X (MKDIR,              71, mkdir,             WRITE,  WRITE,   SEQUENTIAL, FIRST,    ONE,     BOTH,        YES,    SMALL,   \
       DATA, "[ path, flags ? ]") \
    X (LIST,               72, list,              READ,   READ,    NO,         FIRST,    ONE,     TRANSACTION, NO,     NONE,    \
       PORT, "[ path, flags ?, items-max ?, bytes-max ?, after ?, across ?, moment ? ]") \
    X (BATCH_GET,          73, batch_get,         READ,   READ,    NO,         FIRST,    ITEMS,   TRANSACTION, NO,     NONE,    \
       PORT, "[ [ path ... ], flags ? ]") \
    X (BATCH_PUT,          74, batch_put,         WRITE,  WRITE,   SEQUENTIAL, FIRST,    ITEMS,   BOTH,        YES,    ANY,     \
       DATA, "[ [ [ path, value ] ... ], flags ? ]") \
    X (BATCH_REMOVE,       75, batch_remove,      WRITE,  WRITE,   YES,        FIRST,    ITEMS,   BOTH,        YES,    NONE,    \
       PORT, "[ [ path ... ], flags ? ]", .more_flags = PROTOCOL_FLAG_ABSENT_OK) \
    X (COMPARE_AND_SET,    76, compare_and_set,   WRITE,  WRITE,   NO,         FIRST,    ONE,     BOTH,        YES,    CONTENT, \
       DATA, "[ path, condition, expected or nil, value or nil, flags ? ]") \
    X (PUT_TEMP,           80, put_temp,          WRITE,  WRITE,   SEQUENTIAL, FIRST,    ONE,     BOTH,        YES,    ANY,     \
       DATA, "[ path, value, ttl-ms, flags ? ]", .more_flags = PROTOCOL_FLAG_TAKE_OVER) \
    X (MKDIR_TEMP,         81, mkdir_temp,        WRITE,  WRITE,   SEQUENTIAL, FIRST,    ONE,     BOTH,        YES,    SMALL,   \
       DATA, "[ path, ttl-ms, flags ? ]", .more_flags = PROTOCOL_FLAG_TAKE_OVER) \
    X (UPDATE_TTL,         82, update_ttl,        WRITE,  WRITE,   NO,         FIRST,    ONE,     BOTH,        YES,    NONE,    \
       PORT, "[ path, ttl-ms ]") \
    X (LOCK,               83, lock,              WRITE,  LOCK,    NO,         FIRST,    ONE,     NO,          YES,    SMALL,   \
       DATA, "[ path, mode, wait-ms, lease-ms ?, value ?, permits ?, flags ? ]; mode 0 to 2") \
    X (UNLOCK,             84, unlock,            WRITE,  LOCK,    NO,         FIRST,    ONE,     NO,          YES,    NONE,    \
       PORT, "[ path, token, flags ? ]", .is_upkeep = true) \
    X (LOCK_RENEW,         86, lock_renew,        WRITE,  LOCK,    NO,         FIRST,    ONE,     NO,          FAILED, NONE,    \
       PORT, "[ path, token, lease-ms ? ]", .is_upkeep = true, .is_renewal = true) \
    X (MOVE,               87, move,              WRITE,  WRITE,   YES,        FIRST,    TWO,     BOTH,        YES,    SMALL,   \
       DATA, "[ from, to, flags ? ]") \
    X (INCREMENT,          88, increment,         WRITE,  WRITE,   NO,         FIRST,    ONE,     BOTH,        YES,    SMALL,   \
       DATA, "[ path, delta, flags ? ]") \
    X (TRANSACTION,        89, transaction,       WRITE,  WRITE,   NO,         FIRST,    NESTED,  BOTH,        YES,    CONTENT, \
       INSIDE, "[ [ condition ... ], [ [ operation, body ] ... ], [ [ operation, body ] ... ] ?, flags ? ]") \
    X (GUARDED,            94, guarded,           WRITE,  LOCK,    NO,         FIRST,    GUARDS,  NO,          YES,    CONTENT, \
       INSIDE, "[ [ [ lock-path, token ] ... ], operation, body ]; 1 to 16 guards; the operation must be a write, " \
       "but not a session, lock or guarded operation") \
    X (GET_AT,             96, get_at,            READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, index, flags ? ]", .more_flags = PROTOCOL_FLAG_NO_VALUES) \
    X (DIFF,               97, diff,              READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, from-index, to-index ?, flags ?, items-max ?, after ?, ticket ?, margin-ms ? ]") \
    X (MOUNT,             101, mount,             WRITE,  ADMIN,   YES,        FIRST,    ONE,     GUARDED,     YES,    SMALL,   \
       MOUNT, "[ path, group, flags ?, former-index ? ]", .labels = "path,group,flags,former index") \
    X (UNMOUNT,           102, unmount,           WRITE,  ADMIN,   YES,        FIRST,    ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, group ? ]", .labels = "path,group") \
    X (QUOTA_LIST,        105, quota_list,        READ,   LIST,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, items-max ?, after ? ]") \
    X (RANGE_LIST,        108, range_list,        READ,   READ,    NO,         RANGES,   ONE,     TRANSACTION, NO,     NONE,    \
       PORT, "[ path, from or nil, to or nil, flags ?, items-max ?, bytes-max ?, index ? ]", \
       .more_flags = PROTOCOL_FLAG_ABSENT_OK | PROTOCOL_FLAG_REVERSE | PROTOCOL_FLAG_NO_VALUES) \
    X (RANGE_REMOVE,      109, range_remove,      WRITE,  WRITE,   NO,         RANGES,   ONE,     BOTH,        YES,    NONE,    \
       PORT, "[ path, from or nil, to or nil, flags ? ]", .more_flags = PROTOCOL_FLAG_ABSENT_OK | PROTOCOL_FLAG_REVERSE) \
    X (PATCH,             160, patch,             WRITE,  WRITE,   NO,         PATCH,    ONE,     GUARDED,     YES,    CONTENT, \
       DATA, "[ path, message or nil, [ index, count ] or nil, [ [ action, name, value ? ] ... ] ]; action 0 to 3, a value " \
       "only with action 0, a message of at most 1024 bytes") \
    X (PUT_ATTACHED,      113, put_attached,      WRITE,  WRITE,   SEQUENTIAL, ATTACHED, ONE,     BOTH,        YES,    ANY,     \
       DATA, "[ path, value, session-id, flags ? ]") \
    X (PUT_IMPORTED,      180, put_imported,      WRITE,  WRITE,   SEQUENTIAL, IMPORTED_VERSIONS, ONE, BOTH,   YES,    ANY,     \
       DATA, "[ path, value, session-id, version, flags ? ]; version 1 to 2^52") \
    X (HISTORY_SEEK,      181, history_seek,      READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, writes, time-ms ?, index ? ]") \
    X (FORGET,            116, forget,            WRITE,  OPERATE, NO,         ATTACHED, NONE,    GUARDED,     YES,    NONE,    \
       PORT, "[ index, path or nil ? ]", .labels = "up to index,path") \
    X (RAISE_INDEX,       166, raise_index,       WRITE,  ADMIN,   NO,         SUBTREES, NONE,    NO,          YES,    NONE,    \
       PORT, "[ index ]; the index is at most 2^52", .labels = "to index") \
    X (VERSIONS_SET,      161, versions_set,      WRITE,  ADMIN,   NO,         VERSIONS, ONE,     GUARDED,     YES,    NONE,    \
       VERSIONED, "[ path, count, keep-ms, root-bytes ? ]; count at most 1000000, keep-ms 0 or from 1 s to 100 years", \
       .labels = "path,count,keep-ms") \
    X (VERSIONS_LIST,     162, versions_list,     READ,   LIST,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, parts ? ]") \
    X (VERSIONS_LOG,      163, versions_log,      READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, index ?, after ?, parts ? ]") \
    X (VERSIONS_DIFF,     164, versions_diff,     READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, index, mode ?, after ?, parts ?, kind ?, least ?, most ?, early-ms ?, late-ms ? ]; mode 0, or 1 with an index above 0") \
    X (VERSIONS_FORGET,   165, versions_forget,   WRITE,  ADMIN,   NO,         VERSIONS, ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, index ?, after ?, parts ? ]", .labels = "path,from index,from path") \
    X (TRACK,             167, track,             WRITE,  WRITE,   NO,         TRACKS,   ONE,     NO,          YES,    SMALL,   \
       TRACK, "[ path, stop ? ]; stop 0 or 1", .labels = "path,stop") \
    X (SUBTREE_MOVE,      141, subtree_move,      WRITE,  OPERATE, NO,         SUBTREES, ONE,     NO,          YES,    NONE,    \
       PORT, "[ path, target, holder, token ]; the token must not be 0", .labels = "path,to group,mounted by group,token") \
    X (SUBTREE_CANCEL,    128, subtree_cancel,    WRITE,  OPERATE, NO,         SUBTREES, NONE,    NO,          YES,    NONE,    \
       PORT, "[ token ]; the token must not be 0", .labels = "token") \
    X (SUBTREE_STATUS,    129, subtree_status,    READ,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ [ [ session-id, opened ] ... ] ? ]; at most 4096 sessions") \
    X (SUBTREE_CHECK,     130, subtree_check,     READ,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ path, source, target, holder ]") \
    X (TRANSACTION_LIST,  230, transaction_list,  READ,   OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "[ items-max ?, first-id ? ]; items-max at most 1000") \
    X (TRANSACTION_END,   231, transaction_end,   WRITE,  ADMIN,   NO,      CORRECTIONS, NONE,    NO,          YES,    NONE,    \
       PORT, "[ id, commits ]; commits 0 or 1", .labels = "transaction,commits") \
    X (TOPIC_SET,         132, topic_set,         WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    SMALL,   \
       TOPIC, "[ path, mode, [ keep-ms ?, bytes-max ?, messages-max ?, until-consumed ?, refuse-when-full ? ], flags ? ]; " \
       "mode 0 to 3, keep-ms 0 or from 1 s to 100 years, bytes-max 0 or at least 65536", \
       .labels = "path,mode,settings,flags") \
    X (TOPIC_REMOVE,      133, topic_remove,      WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, topic-id ? ]", .labels = "path,topic") \
    X (TOPIC_TRIM,        134, topic_trim,        WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, offset, topic-id ? ]", .labels = "path,before offset,topic") \
    X (TOPIC_GET,         135, topic_get,         READ,   READ,    NO,         TOPICS,   ONE,     TRANSACTION, NO,     NONE,    \
       PORT, "[ path ]") \
    X (TOPIC_LIST,        136, topic_list,        READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, items-max ?, after ? ]") \
    X (PUBLISH,           137, publish,           WRITE,  WRITE,   NO,         TOPICS,   ONE,     BOTH,        FAILED, ANY,     \
       MESSAGES, "[ path, [ message ... ], [ producer-name, epoch, sequence, next-sequence, checkpoint ?, digest ? ] ? ]; at least one " \
       "message, each an array of a value, an optional key, and the names and values of at most 128 headers") \
    X (TOPIC_READ,        138, topic_read,        READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       WAIT, "[ path, start, number, items-max ?, bytes-max ?, wait-ms ?, topic-id ? ]; start 0 to 3, wait-ms at most 60000") \
    X (POSITION_SET,      139, position_set,      WRITE,  WRITE,   NO,         TOPICS,   ONE,     BOTH,        FAILED, SMALL,   \
       DATA, "[ path, offset or nil, topic-id ? ]", .is_upkeep = true) \
    X (QUEUE_SET,         142, queue_set,         WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    SMALL,   \
       QUEUE, "[ path, mode, [ lease-ms ?, max-attempts ?, backoff-ms ?, max-backoff-ms ?, max-open ?, paused ?, " \
       "order-by-key ?, fair ?, jitter-percent ?, rate ?, rate-period-ms ?, rate-per-key ?, rate-per-key-period-ms ? ], " \
       "offset ? ]; mode 0 to 4", .labels = "path,mode,settings,to offset") \
    X (QUEUE_REMOVE,      143, queue_remove,      WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, queue-id ? ]", .labels = "path,queue") \
    X (TAKE,              144, take,              WRITE,  WRITE,   NO,         TOPICS,   ONE,     NO,          FAILED, SMALL,   \
       JOB, "[ path, count, wait-ms ?, lease-ms ?, queue-id ?, read-from ?, name ? ]; count 1 to 1000, lease-ms 0 or from " \
       "100 ms to 7 days") \
    X (TAKE_READ,         145, take_read,         READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       WAIT, "[ path, token, offset ?, wait-ms ? ]; wait-ms at most 60000", .is_upkeep = true, .is_renewal = true) \
    X (TAKE_EXTEND,       146, take_extend,       WRITE,  WRITE,   NO,         TOPICS,   ONE,     NO,          FAILED, NONE,    \
       PORT, "[ path, token, lease-ms ? ]; lease-ms 0 or from 100 ms to 7 days", .is_upkeep = true, .is_renewal = true) \
    X (TAKE_END,          147, take_end,          WRITE,  WRITE,   NO,         TOPICS,   ONE,     NO,          FAILED, NONE,    \
       PORT, "[ path, token, repeats ? ]; repeats 0", .is_upkeep = true) \
    X (SETTLE,            148, settle,            WRITE,  WRITE,   NO,         TOPICS,   ONE,     BOTH,        FAILED, NONE,    \
       JOB, "[ path, token, action, offset, count ?, delay-ms ?, reason ? ]; action 0 to 3, count at most 1000, delay-ms at " \
       "most 7 days and only with action 1 or 3, reason at most 256 bytes and only with action 1 or 2", .is_upkeep = true) \
    X (JOB_LIST,          149, job_list,          READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, states ?, offset ?, items-max ? ]; states at most 15") \
    X (DEAD_SETTLE,       150, dead_settle,       WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, action, offset ?, count ? ]; action 0 or 1", .labels = "path,redrive,from offset,count") \
    X (JOB_CANCEL,        198, job_cancel,        WRITE,  ADMIN,   NO,      CORRECTIONS, ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, offset, message-key ? ]", .labels = "path,offset,key") \
    X (TIMER_SET,         151, timer_set,         WRITE,  WRITE,   NO,         TOPICS,   ONE,     BOTH,        YES,    ANY,     \
       MESSAGES, "[ path, name or nil, [ message ... ] or nil, delay-ms or nil, time-ms ?, mode ?, cron ?, zone ? ]; a name or a message, a delay or cron, mode 0 to 3") \
    X (TIMER_CANCEL,      152, timer_cancel,      WRITE,  WRITE,   NO,         TOPICS,   ONE,     BOTH,        YES,    NONE,    \
       PORT, "[ path, name ]") \
    X (TIMER_GET,         153, timer_get,         READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, name ]") \
    X (TIMER_LIST,        154, timer_list,        READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, items-max ?, after ? ]") \
    X (PRODUCER_OPEN,     155, producer_open,     WRITE,  WRITE,   NO,         TOPICS,   ONE,     GUARDED,     YES,    SMALL,   \
       DATA, "[ path, name ]") \
    X (PRODUCER_REMOVE,   156, producer_remove,   WRITE,  WRITE,   NO,         TOPICS,   ONE,     GUARDED,     YES,    NONE,    \
       PORT, "[ path, name ]") \
    X (PRODUCER_LIST,     157, producer_list,     READ,   READ,    NO,         FIRST,    ONE,     NO,          NO,     NONE,    \
       PORT, "[ path, items-max ?, after ? ]") \
    X (TOPIC_SOURCE,      158, topic_source,      WRITE,  ADMIN,   NO,         TOPICS,   SOURCE,  NO,          YES,    SMALL,   \
       FEED, "[ path, source-path or nil ]", .labels = "path,source") \
    X (PARTITIONS_SET,    159, partitions_set,    WRITE,  ADMIN,   NO,         TOPICS,   ONE,     GUARDED,     YES,    SMALL,   \
       DATA, "[ path, count or nil ]; count 1 to 256", .labels = "path,count") \
    X (TOPIC_BEGIN,       192, topic_begin,       WRITE,  ADMIN,   NO,    TOPIC_RESTORE, ONE,     GUARDED,     YES,    SMALL,   \
       TOPIC, "[ path, topic-id, first, time-ms ]; first and time-ms at most 2^53", \
       .labels = "path,replaces topic,first offset,time") \
    X (TOPIC_FILL,        193, topic_fill,        WRITE,  WRITE,   NO,    TOPIC_RESTORE, ONE,     GUARDED,     FAILED, ANY,     \
       RESTORE, "[ path, restore-id, kind, [ field ... ], [ item ... ] ]; kind 0 to 5, at most 1000 items") \
    X (TOPIC_FINISH,      194, topic_finish,      WRITE,  ADMIN,   NO,    TOPIC_RESTORE, SOURCE,  GUARDED,     YES,    SMALL,   \
       FEED, "[ path, source-path or nil, restore-id, retention, owner ? ]", .labels = "path,source,restore,settings,owner")

// Watches of the tree.
#define PROTOCOL_WATCH_TABLE(X) \
    X (WATCH_OPEN,         77, watch_open,        STREAM, NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       WATCH, "[ window-bytes ?, flags ? ] or nil; flags 0") \
    X (WATCH_REMOVE,       78, watch_remove,      STREAM, NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ stream-id, [ watch ... ] or nil ]; at most 4096 watches", .is_upkeep = true) \
    X (WATCH_ADD,          79, watch_add,         STREAM, WATCH,   NO,         FIRST,    WATCHES, NO,          NO,     NONE,    \
       WATCH, "[ stream-id, [ [ watch, path, watch-options ?, from ?, to ? ] ... ] ]; at most 4096 watches, depth 0 to 2, mode " \
       "0 or 1, initial true or false, filters 0 to 15, overflow 0 or 1") \
    X (WATCH_ACK,          95, watch_ack,         STREAM, NONE,    NO,         FIRST,    NONE,    NO,          NO,     NONE,    \
       PORT, "[ stream-id, seq ]", .is_upkeep = true, .is_renewal = true) \
    X (WATCH_LIST,         98, watch_list,        STREAM, OPERATE, NO,         FIRST,    NONE,    NO,          DENIED, NONE,    \
       PORT, "nil")

// clang-format on

#define PROTOCOL_OPERATION_TABLE(X)                                                                \
    PROTOCOL_NODE_TABLE (X)                                                                        \
    PROTOCOL_CLUSTER_TABLE (X)                                                                     \
    PROTOCOL_GROUP_TABLE (X)                                                                       \
    PROTOCOL_SESSION_TABLE (X)                                                                     \
    PROTOCOL_MACHINE_TABLE (X)                                                                     \
    PROTOCOL_TREE_TABLE (X)                                                                        \
    PROTOCOL_WATCH_TABLE (X)

typedef enum {
#define PROTOCOL_OPERATION_ENUM(NAME, number, ...) PROTOCOL_##NAME = (number),
    PROTOCOL_OPERATION_TABLE (PROTOCOL_OPERATION_ENUM)
#undef PROTOCOL_OPERATION_ENUM
} protocol_operation_t;

// The flags of cluster_get.
enum {
    PROTOCOL_CLUSTER_FRESH = 1, // The reconciler first asks all nodes for new reports.
    PROTOCOL_CLUSTER_LOCAL = 2, // The node answers from its own copy.
    PROTOCOL_CLUSTER_PLANS = 4, // The reply has only the head and the plans.
};

#define PROTOCOL_OR_IS(NAME, ...) || operation == PROTOCOL_##NAME

// Whether the operation is one of PROTOCOL_CLUSTER_TABLE.
static inline bool protocol_is_of_cluster (uint32_t operation)
{
    return false PROTOCOL_CLUSTER_TABLE (PROTOCOL_OR_IS);
}

// A row.
typedef struct {
    const char *name;
    const char *form; // "get takes [ path, flags ? ]"
    uint8_t kind;     // protocol_kind_t
    uint8_t right;    // protocol_right_t
    uint8_t entry;    // protocol_entry_t
    uint8_t level;    // DT_LEVEL_...
    uint8_t paths;    // protocol_paths_t
    uint8_t inside;   // protocol_inside_t
    uint8_t audit;    // protocol_audit_t
    uint8_t space;    // protocol_space_t
    protocol_charge_t charge;
    // Optional:
    bool is_upkeep; // It renews, acknowledges or releases, so no limit on other work may refuse it.
                    // This decides results of log entries, so a change needs a new feature level.
    bool is_renewal;     // It is upkeep that may overtake its client's earlier requests.
    uint32_t more_flags; // Its flags from ABSENT_OK on. They must follow the required arguments.
    const char *labels;  // What the audit file calls its arguments, separated by commas.
} protocol_row_t;

// By number. Each request is looked up several times, so that is done in place.
enum { PROTOCOL_ROWS = 256 };
extern const protocol_row_t protocol_rows[PROTOCOL_ROWS];

// What the table says of an operation; NULL: there is none of that number.
static inline const protocol_row_t *protocol_row (uint32_t operation)
{
    bool known = operation < PROTOCOL_ROWS && protocol_rows[operation].name;
    return known ? &protocol_rows[operation] : NULL;
}

// The name of an operation; NULL as above.
const char *protocol_operation_name (uint32_t operation);

// Is the operation of that kind? False for unknown ones.
static inline bool protocol_is (uint32_t operation, protocol_kind_t kind)
{
    const protocol_row_t *row = protocol_row (operation);
    return row && row->kind == kind;
}

// Whether a transaction, or a guarded write, may contain the operation. False for unknown ones.
static inline bool protocol_may_be_inside (uint64_t operation, protocol_inside_t outer)
{
    return operation < PROTOCOL_ROWS && (protocol_rows[operation].inside & outer);
}

// Whether it asks about sessions, which every group answers.
static inline bool protocol_reads_sessions (uint32_t operation)
{
    return protocol_is (operation, PROTOCOL_KIND_READ) &&
           (false PROTOCOL_SESSION_TABLE (PROTOCOL_OR_IS));
}

// Does it open a session, end it or keep it alive? Such a write is carried out under no session.
static inline bool protocol_is_of_sessions (uint32_t operation)
{
    return (false PROTOCOL_SESSION_TABLE (PROTOCOL_OR_IS)) &&
           protocol_is (operation, PROTOCOL_KIND_WRITE);
}

// Is its path, with these request flags, the name of an entry? False for unknown ones.
bool protocol_names_entry (uint32_t operation, uint32_t flags);

#endif // PROTOCOL_OPERATION_H
