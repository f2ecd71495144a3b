// dt_error - every error of the system in one table.
//
// Functions return 0 or one of these negative codes. In a reply an error is its number, without the
// sign; numbers 0 .. 63 are results of the store there (transport/protocol/protocol_code.h), so the
// two never meet. The table is append-only: numbers are part of the protocol.

#ifndef DT_ERROR_H
#define DT_ERROR_H

// X (name, number, text): the text completes the sentence "failed: ...".

// Answered to clients and peers: 64 .. 127.
#define DT_ERROR_ANSWER_TABLE(X)                                                                   \
    X (MALFORMED, 64, "malformed message")                                                         \
    X (PROTOCOL_VERSION, 65, "protocol version not supported")                                     \
    X (UNKNOWN_OPERATION, 66, "unknown operation")                                                 \
    X (UNKNOWN_GROUP, 67, "unknown raft group")                                                    \
    X (NOT_LEADER, 68, "the node is not the leader of the group")                                  \
    X (NOT_READY, 69, "group not ready yet")                                                       \
    X (BUSY, 70, "too many requests in progress")                                                  \
    X (TIMEOUT, 71, "the request timed out")                                                       \
    X (NO_SPACE, 72, "no space left on the node's disk")                                           \
    X (STOPPING, 73, "the node is stopping")                                                       \
    X (DISK_FAILED, 74, "the node's disk failed")                                                  \
    X (TOO_BIG, 75, "over the size limit")                                                         \
    X (DENIED, 76, "operation not allowed here")                                                   \
    X (OUTCOME_UNKNOWN, 77, "outcome unknown: it may or may not have happened")                    \
    X (CORRUPT, 78, "data is corrupt")                                                             \
    X (SNAPSHOT_BUSY, 79, "a snapshot is already being taken")                                     \
    X (TOO_STALE, 80, "the node's data is older than the request allows")                          \
    X (CHANGE_BUSY, 81, "another membership change is still in progress")                          \
    X (NOT_CAUGHT_UP, 82, "the node cannot become a voter until it has caught up")                 \
    X (NO_QUORUM, 83, "the change would leave too few live voters for a quorum")                   \
    X (BAD_CHANGE, 84, "the change is not valid for the group's current membership")               \
    X (READ_ONLY, 85, "the group is read-only")                                                    \
    X (NO_MEMORY, 86, "the nodes have reached their memory limit for data")

// Inside one process.
#define DT_ERROR_INNER_TABLE(X)                                                                    \
    X (IO, 128, "input/output error")                                                              \
    X (NOT_FOUND, 129, "not found")                                                                \
    X (EXISTS, 130, "already exists")                                                              \
    X (CLOSED, 131, "closed")                                                                      \
    X (INTERRUPTED, 132, "interrupted")                                                            \
    X (CANCELLED, 133, "cancelled")                                                                \
    X (INVALID, 134, "invalid value")                                                              \
    X (IN_USE, 135, "in use by another process")                                                   \
    X (NEWER_FORMAT, 136, "written by a newer version in a format this version cannot read")       \
    X (FOREIGN, 137, "belongs to another node or cluster")                                         \
    X (AGAIN, 138, "nothing available now")                                                        \
    X (PERMISSION, 139, "permission denied")                                                       \
    X (UNSUPPORTED, 140, "not supported on this machine")                                          \
    X (USAGE, 141, "wrong usage")                                                                  \
    X (GAP, 142, "entries are missing between the snapshot and the log")                           \
    X (NO_FILES, 143, "the process has reached its limit on open files")

#define DT_ERROR_TABLE(X)                                                                          \
    DT_ERROR_ANSWER_TABLE (X)                                                                      \
    DT_ERROR_INNER_TABLE (X)

enum {
#define DT_ERROR_ENUM(name, number, text) DT_ERR_##name = -(number),
    DT_ERROR_TABLE (DT_ERROR_ENUM)
#undef DT_ERROR_ENUM
};

// The name of an error without prefix ("NO_SPACE"); "OK" for 0, "UNKNOWN" for anything else.
const char *dt_error_name (int rc);

// The text of an error; "success" for 0, "unknown error" for anything else.
const char *dt_error_text (int rc);

#endif // DT_ERROR_H
