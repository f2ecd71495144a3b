// dt_code_table - every result code and every reason, with all that programs know about them.
//
// This file is only data, and scripts read it too. Each program expands the columns that it needs.
// Numbers are part of the protocol, and are never used again (docs/design/store.md).
//
// A code is X (NAME, number, "text", exit, status, etcd, retry, "advice"):
//   exit    dtctl's exit code, a DTCTL_EXIT_*.
//   status  The HTTP status.
//   etcd    The gateway's error, an ETCD_ERROR_*. Clients of etcd repeat a request whose error is
//           UNAVAILABLE, so use such an error only for a failure that may pass.
//   retry   Who expects the failure to pass and tries again: COMMANDS (dtkv/service), OBJECTS (the
//           client library's locks, producers and workers), ALL or NEVER.
//   advice  What dtctl tells the user to do; "" if there is nothing general to say.

#ifndef DT_CODE_TABLE_H
#define DT_CODE_TABLE_H

// The store's answers: 0 .. 63.
#define DT_RESULT_TABLE(X)                                                                         \
    X (SUCCESS, 0, "success", OK, 200, REFUSED, NEVER, "")                                         \
    X (ERROR, 1, "error", ERROR, 500, REFUSED, NEVER, "")                                          \
    X (NOT_FOUND, 2, "not found", NOT_FOUND, 404, LEASE_NOT_FOUND, NEVER, "")                      \
    X (SUCCESS_OVERWRITE, 3, "success, replaced a value", OK, 200, REFUSED, NEVER, "")             \
    X (DIR_EXISTS, 4, "a directory is there", PRECONDITION, 409, REFUSED, NEVER,                   \
       "remove the directory first, or use another key")                                           \
    X (VALUE_EXISTS, 5, "a value is there", PRECONDITION, 409, REFUSED, NEVER,                     \
       "remove the key first, or use another path")                                                \
    X (PARENT_NOT_DIR, 6, "the parent is not a directory", PRECONDITION, 409, REFUSED, NEVER,      \
       "part of the path is a key, not a directory; check the parent path with dtctl ls")          \
    X (INVALID_KEY, 7, "invalid key", USAGE, 400, REFUSED, NEVER, "")                              \
    X (INVALID_VALUE, 8, "invalid value", USAGE, 400, REFUSED, NEVER, "")                          \
    X (PARENT_DIR_NOT_EXISTS, 9, "the parent directory does not exist", NOT_FOUND, 404,            \
       KEY_NOT_FOUND, NEVER, "give -p to create the parent directory, or run dtctl mkdir -p")      \
    X (HAS_CHILDREN, 10, "the directory has children", PRECONDITION, 409, REFUSED, NEVER,          \
       "dtctl rm -r removes the directory with all its contents")                                  \
    X (KEY_TOO_LONG, 11, "key too long or too deep", LIMIT, 414, REQUEST_TOO_LARGE, NEVER,         \
       "dtctl info lists the limits")                                                              \
    X (VALUE_TOO_LONG, 12, "value too long", LIMIT, 413, REQUEST_TOO_LARGE, NEVER,                 \
       "dtctl info lists the limits")                                                              \
    X (INSTALL_SNAPSHOT, 13, "a snapshot is being installed", UNAVAILABLE, 503, REFUSED, COMMANDS, \
       "")                                                                                         \
    X (CAS_MISMATCH, 14, "the condition does not hold", PRECONDITION, 412, REFUSED, NEVER, "")     \
    X (CLIENT_REQ_ERROR, 15, "wrong request", USAGE, 400, REFUSED, NEVER, "")                      \
    X (REMOVE_WATCH, 16, "watch removed", ERROR, 500, REFUSED, NEVER, "")                          \
    X (REMOVE_ALL_WATCH, 17, "all watches removed", ERROR, 500, REFUSED, NEVER, "")                \
    X (NOT_OWNER, 18, "not the owner", PRECONDITION, 409, REFUSED, NEVER,                          \
       "give --session with the owner's id, or take the key over for your own session with put "   \
       "or mkdir --take-over --session ID, which works only if both sessions belong to the same "  \
       "principal")                                                                                \
    X (NOT_TEMP_NODE, 19, "not a temporary node", PRECONDITION, 409, REFUSED, NEVER,               \
       "the key is permanent: add --convert to make it temporary, and leave out any --keep-ttl")   \
    X (IS_TEMP_NODE, 20, "a temporary node", PRECONDITION, 409, REFUSED, NEVER,                    \
       "the key is temporary: put --ttl writes and renews it, --keep-ttl replaces only its "       \
       "value, and --convert makes it permanent")                                                  \
    X (INVALID_TTL, 21, "invalid time to live", USAGE, 400, LEASE_TTL_TOO_LARGE, NEVER, "")        \
    X (TTL_INDEX_MISMATCH, 22, "the time to live has since been renewed", ERROR, 500, REFUSED,     \
       NEVER, "")                                                                                  \
    X (UNDER_TEMP_DIR, 23, "under a temporary directory", PRECONDITION, 409, REFUSED, NEVER,       \
       "leave out --ttl, --owned, --take-over and --attach: everything in a temporary directory "  \
       "ends with the directory")                                                                  \
    X (PARENT_IS_LOCK, 24, "the parent is a lock", PRECONDITION, 409, REFUSED, NEVER, "")          \
    X (NOT_LOCK_NODE, 25, "not a lock", PRECONDITION, 409, REFUSED, NEVER, "")                     \
    X (IS_LOCK_NODE, 26, "a lock", PRECONDITION, 409, REFUSED, NEVER, "")                          \
    X (LOCK_BY_SELF, 27, "locked by the caller", ERROR, 500, REFUSED, NEVER, "")                   \
    X (LOCK_BY_OTHER, 28, "locked by somebody else", PRECONDITION, 409, REFUSED, NEVER, "")        \
    X (BATCH_ABORTED, 29, "not done because another item of the batch failed", PRECONDITION, 409,  \
       REFUSED, NEVER, "")                                                                         \
    X (BATCH_TOO_LARGE, 30, "batch too large for a single request", LIMIT, 409, REQUEST_TOO_LARGE, \
       NEVER, "dtctl info lists the limits")                                                       \
    X (SESSION_UNKNOWN, 31, "the session does not exist or has expired", ERROR, 404,               \
       LEASE_NOT_FOUND, OBJECTS, "")                                                               \
    X (SESSION_SEQ_STALE, 32, "the sequence number was already acknowledged", ERROR, 500, REFUSED, \
       OBJECTS, "")                                                                                \
    X (SESSION_WINDOW_FULL, 33, "too many unacknowledged writes in the session", ERROR, 500,       \
       TOO_MANY_REQUESTS, OBJECTS, "")                                                             \
    X (TOO_MANY_SESSIONS, 34, "too many sessions", LIMIT, 503, TOO_MANY_LEASES, NEVER,             \
       "raise the limit with dtctl group set GROUP sessions-max=N")                                \
    X (INVALID_CURSOR, 35, "invalid list cursor", ERROR, 400, REFUSED, NEVER, "")                  \
    X (NOT_A_COUNTER, 36, "the value is not a counter, or would go out of range", PRECONDITION,    \
       409, REFUSED, NEVER, "")                                                                    \
    X (FENCED, 37, "the fencing token is not that of a current lock holder", PRECONDITION, 409,    \
       REFUSED, NEVER, "")                                                                         \
    X (TOO_MANY_OWNED, 38, "the session owns too many keys, directories or locks", LIMIT, 507,     \
       TOO_MANY_LEASED, NEVER, "dtctl info lists the limits")                                      \
    X (COMPACTED, 39, "the index is older than the retained history", ERROR, 410, COMPACTED,       \
       NEVER,                                                                                      \
       "the node settings history-bytes-max and history-bytes-total limit how much history is "    \
       "kept, and so do past-age and the time of your grant; a moved subtree does not bring its "  \
       "history along")                                                                            \
    X (WATCH_UNKNOWN, 40, "no such watch or stream", ERROR, 500, REFUSED, NEVER, "")               \
    X (TOO_MANY_WATCHES, 41, "too many watches", LIMIT, 503, TOO_MANY_WATCHES, NEVER,              \
       "close some watches, or raise the limit with dtctl limit set or in the node's settings; "   \
       "dtctl watch --list shows who uses what")                                                   \
    X (LAGGED, 42, "the watcher could not keep up", ERROR, 500, REFUSED, NEVER, "")                \
    X (MOVED, 43, "the subtree lives in another group", PRECONDITION, 409, REFUSED, NEVER,         \
       "dtctl mounts shows which group stores each subtree")                                       \
    X (MOUNT_POINT, 44, "the path is a mount point or contains one", PRECONDITION, 409, REFUSED,   \
       NEVER, "dtctl mounts lists the mount points; run dtctl unmount first")                      \
    X (SPANS_GROUPS, 45, "the paths live in different groups", PRECONDITION, 409, REFUSED, NEVER,  \
       "dtctl mounts shows which group stores each subtree")                                       \
    X (OVER_QUOTA, 46, "over a quota", LIMIT, 507, NO_SPACE, NEVER,                                \
       "remove keys or raise the quota; dtctl quota show prints the usage, dtctl quota set "       \
       "changes the limit")                                                                        \
    X (SESSION_EXISTS, 47, "a session with that id is already open", PRECONDITION, 409, REFUSED,   \
       NEVER, "")                                                                                  \
    X (IS_TOPIC, 48, "the path is a topic, is inside one or contains one", PRECONDITION, 409,      \
       IS_TOPIC, NEVER,                                                                            \
       "use dtctl topic to list, change or remove topics, dtctl position or dtctl queue for "      \
       "consumers, and dtctl timer or dtctl producer for the rest")                                \
    X (NOT_TOPIC, 49, "not a topic", PRECONDITION, 409, REFUSED, NEVER,                            \
       "dtctl topic list shows the topics")                                                        \
    X (TRIMMED, 50, "the message at that offset has been deleted", GAP, 410, REFUSED, NEVER,       \
       "to continue after the gap, move a consumer with dtctl position set PATH NAME first; "      \
       "without a consumer, read with --from first")                                               \
    X (BEYOND_END, 51, "the offset is beyond the end of the topic", PRECONDITION, 409, REFUSED,    \
       NEVER, "")                                                                                  \
    X (TOPIC_FULL, 52, "the topic is full", LIMIT, 507, REFUSED, NEVER, "")                        \
    X (NOT_HELD, 53, "the worker no longer holds the job", PRECONDITION, 409, REFUSED, NEVER, "")  \
    X (WRONG_CONSUMER, 54, "a work queue was used as a position, or the other way round",          \
       PRECONDITION, 409, REFUSED, NEVER,                                                          \
       "dtctl work and dtctl queue are for queues; dtctl read and dtctl position are for "         \
       "positions")                                                                                \
    X (DUPLICATE, 55, "the producer has already published these messages", PRECONDITION, 409,      \
       REFUSED, NEVER, "")                                                                         \
    X (OUT_OF_SEQUENCE, 56, "the sequence number is not the producer's next one", PRECONDITION,    \
       409, REFUSED, NEVER, "")

// Requests that did not reach the store, or may not have reached it: 64 .. 127.
#define DT_ANSWER_TABLE(X)                                                                         \
    X (MALFORMED, 64, "malformed message", ERROR, 500, REFUSED, NEVER, "")                         \
    X (PROTOCOL_VERSION, 65, "protocol version not supported", ERROR, 500, REFUSED, NEVER, "")     \
    X (UNKNOWN_OPERATION, 66, "unknown operation", ERROR, 500, OLD_NODES, NEVER,                   \
       "the group is not a key-value store, or the node is older than this dtctl")                 \
    X (UNKNOWN_GROUP, 67, "unknown raft group", USAGE, 404, REFUSED, NEVER,                        \
       "dtctl group ls shows which nodes host each group")                                         \
    X (NOT_LEADER, 68, "the node is not the leader of the group", UNAVAILABLE, 503, NO_LEADER,     \
       ALL, "check the nodes with dtctl cluster, or wait longer with --timeout")                   \
    X (NOT_READY, 69, "group not ready yet", UNAVAILABLE, 503, NO_LEADER, ALL,                     \
       "try again; check the node with dtctl status, or wait longer with --timeout")               \
    X (BUSY, 70, "too many requests in progress", UNAVAILABLE, 503, TOO_MANY_REQUESTS, ALL,        \
       "try again in a moment")                                                                    \
    X (TIMEOUT, 71, "the request timed out", UNAVAILABLE, 504, TIMEOUT, ALL,                       \
       "try again; check the node with dtctl status, or wait longer with --timeout")               \
    X (NO_SPACE, 72, "no space left on the node's disk", LIMIT, 507, NO_SPACE, OBJECTS,            \
       "free space on the node's disk, or remove keys; reads still work")                          \
    X (STOPPING, 73, "the node is stopping", UNAVAILABLE, 503, STOPPED, ALL,                       \
       "try again, or name another node with --endpoint")                                          \
    X (DISK_FAILED, 74, "the node's disk failed", UNAVAILABLE, 503, UNHEALTHY, ALL,                \
       "repair the node's disk, then run dtctl group restart")                                     \
    X (TOO_BIG, 75, "over the size limit", LIMIT, 413, REQUEST_TOO_LARGE, NEVER,                   \
       "dtctl info lists the limits")                                                              \
    X (DENIED, 76, "operation not allowed here", DENIED, 403, PERMISSION_DENIED, NEVER, "")        \
    X (OUTCOME_UNKNOWN, 77, "outcome unknown: it may or may not have happened", UNKNOWN, 504,      \
       TIMEOUT, ALL, "")                                                                           \
    X (CORRUPT, 78, "data is corrupt", CORRUPT, 500, CORRUPT, NEVER, "")                           \
    X (SNAPSHOT_BUSY, 79, "a snapshot is already being taken", UNAVAILABLE, 503, REFUSED,          \
       COMMANDS, "")                                                                               \
    X (TOO_STALE, 80, "the node's data is older than the request allows", UNAVAILABLE, 503,        \
       REFUSED, COMMANDS, "")                                                                      \
    X (CHANGE_BUSY, 81, "another membership change is still in progress", UNAVAILABLE, 503,        \
       REFUSED, COMMANDS, "")                                                                      \
    X (NOT_CAUGHT_UP, 82, "the node cannot become a voter until it has caught up", PRECONDITION,   \
       409, REFUSED, NEVER, "")                                                                    \
    X (NO_QUORUM, 83, "the change would leave too few live voters for a quorum", PRECONDITION,     \
       409, REFUSED, COMMANDS, "")                                                                 \
    X (BAD_CHANGE, 84, "the change is not valid for the group's current membership", PRECONDITION, \
       409, REFUSED, NEVER, "")                                                                    \
    X (READ_ONLY, 85, "the group is read-only", DENIED, 403, READ_ONLY, NEVER, "")                 \
    X (NO_MEMORY, 86, "the nodes have reached their memory limit for data", LIMIT, 507, NO_SPACE,  \
       OBJECTS, "remove keys, or raise the nodes' memory-max setting; reads still work")

// Codes that the client library reports itself: 128 .. 255.
#define DT_LIBRARY_TABLE(X)                                                                        \
    X (CLOSED, 131, "the client was closed", UNAVAILABLE, 503, STOPPED, COMMANDS, "")              \
    X (INVALID, 134, "invalid argument", USAGE, 400, REFUSED, NEVER, "")

// A reason tells the causes of one code apart, so that no program has to search a message. Numbers
// are 256 .. 511. A reason is X (NAME, number, CODE, "text", etcd, "advice"):
//   CODE    The code that it refines. Older programs see only the code, so the exit code, the status
//           and the retry are always the code's.
//   etcd    SAME keeps the code's error.
//   advice  NULL keeps the code's advice. "" drops it, because the message says what to do.
#define DT_REASON_TABLE(X)                                                                         \
    X (NO_PERMISSION, 256, DENIED, "the principal lacks a permission", SAME, NULL)                 \
    X (NO_READ_PERMISSION, 257, DENIED, "the principal lacks the permission read", SAME, NULL)     \
    X (GROUP_ID_USED, 258, DENIED, "a group with this id was removed from the node", SAME, NULL)   \
    X (UNTRUSTED_NODE, 259, DENIED, "the called node does not trust the calling node", SAME, NULL) \
    X (KEY_REFUSED, 260, DENIED, "a node does not accept the client's key or user", SAME, NULL)    \
    X (CONNECTION_LIMIT, 261, BUSY, "the principal has too many connections",                      \
       TOO_MANY_CONNECTIONS, NULL)                                                                 \
    X (UNREACHABLE, 262, TIMEOUT, "the node that the cluster names cannot be reached", SAME, "")   \
    X (UNKNOWN_HOST, 263, TIMEOUT, "a host name cannot be resolved", SAME, NULL)                   \
    X (TOO_MUCH_WORK, 264, BATCH_TOO_LARGE,                                                        \
       "the work exceeds the group's transaction-work-max or the principal's work-ms",             \
       TOO_MUCH_WORK, "")                                                                          \
    X (REPLY_TOO_LARGE, 265, BATCH_TOO_LARGE, "the reply would exceed its size limit", SAME, "")   \
    X (KEY_QUOTA, 266, OVER_QUOTA, "a quota on keys or bytes is used up", SAME, NULL)              \
    X (VERSIONS_QUOTA, 267, OVER_QUOTA, "a quota is used up, partly by kept versions", SAME, "")   \
    X (MESSAGE_QUOTA, 268, OVER_QUOTA, "a quota on messages is used up", SAME,                     \
       "delete messages with dtctl topic trim, or raise the quota with dtctl quota set")           \
    X (FIXED_LIMIT, 269, OVER_QUOTA, "a fixed limit of topics or queues is reached", SAME,         \
       "this limit is fixed, so remove one that is no longer needed")                              \
    X (TOO_MANY_WORKERS, 270, OVER_QUOTA, "too many workers are waiting at the queue", SAME,       \
       "run fewer workers")                                                                        \
    X (FEED_LIMIT, 271, OVER_QUOTA, "a limit of change feeds is reached", SAME, "")                \
    X (CHANGE_FEED, 272, IS_TOPIC, "a change feed prevents the request", SAME, "")                 \
    X (TOPIC_RESTORING, 273, NOT_TOPIC, "the topic is being restored", SAME, "")                   \
    X (BEING_MOVED, 274, MOUNT_POINT, "the subtree is being moved to another group", SAME,         \
       "dtctl mounts lists the running moves")                                                     \
    X (MUST_BE_ONE_GROUP, 275, MOUNT_POINT,                                                        \
       "a feed's source or kept versions cannot be divided in this way", SAME, "")                 \
    X (VERSION_LOST, 276, COMPACTED, "a revert needs a version that is no longer kept", SAME,      \
       NULL)                                                                                       \
    X (MOVED_HERE, 277, BAD_CHANGE, "an undo cannot move a key back", SAME, NULL)                  \
    X (NODE_REMOVED, 278, BAD_CHANGE, "the node was removed from the cluster", SAME, NULL)         \
    X (GROUP_GIVEN_UP, 279, BAD_CHANGE, "the group with this id was given up", SAME, NULL)         \
    X (OVER_SHARE, 280, OVER_QUOTA, "the client has used up its share of a pool", SAME,            \
       "dtctl usage shows who uses what")                                                          \
    X (FOREIGN_INDEX, 281, COMPACTED, "the index belongs to another group", SAME, "")              \
    X (BEFORE_MOVE, 282, COMPACTED, "the subtree has changed groups since that index", SAME, NULL) \
    X (MOUNT_HAS_SETTINGS, 283, BUSY, "a mounted directory has to move back before it can go",     \
       SAME, "try again; if it does not move, dtctl move-subtree PATH --to parent says why")       \
    X (BEFORE_PAST, 284, COMPACTED, "the past that the node keeps does not reach that far", SAME,  \
       "dtctl status shows how far back each group reaches")                                       \
    X (IN_DOUBT, 290, BUSY, "a transaction whose group does not answer holds the path", SAME,      \
       "dtctl transactions shows which group must come back, and what to do if it is lost")        \
    X (NO_SESSION, 291, TIMEOUT, "a new C client reached a node, but got no session", SAME, NULL)  \
    X (REPLAYING, 292, BUSY, "the node is still reading its past", SAME,                           \
       "the node goes on, so repeat the command, or give it a longer --timeout")

#endif // DT_CODE_TABLE_H
