// protocol_code - every code a reply may carry, one row each, with the one text that people read.
//
// What it means for whoever asked stands in docs/PROTOCOL.md, section 6.

#ifndef PROTOCOL_CODE_H
#define PROTOCOL_CODE_H

#include <stdint.h>

#include "base/dt_error.h"

// X (NAME, number, "text"). What the store answers: 0 .. 63, never used again.
#define PROTOCOL_RESULT_TABLE(X)                                                                   \
    X (SUCCESS, 0, "success")                                                                      \
    X (ERROR, 1, "error")                                                                          \
    X (NOT_FOUND, 2, "not found")                                                                  \
    X (SUCCESS_OVERWRITE, 3, "success, replaced a value")                                          \
    X (DIR_EXISTS, 4, "a directory is there")                                                      \
    X (VALUE_EXISTS, 5, "a value is there")                                                        \
    X (PARENT_NOT_DIR, 6, "the parent is not a directory")                                         \
    X (INVALID_KEY, 7, "invalid key")                                                              \
    X (INVALID_VALUE, 8, "invalid value")                                                          \
    X (PARENT_DIR_NOT_EXISTS, 9, "the parent directory does not exist")                            \
    X (HAS_CHILDREN, 10, "the directory has children")                                             \
    X (KEY_TOO_LONG, 11, "key too long or too deep")                                               \
    X (VALUE_TOO_LONG, 12, "value too long")                                                       \
    X (INSTALL_SNAPSHOT, 13, "a snapshot is being installed")                                      \
    X (CAS_MISMATCH, 14, "the condition does not hold")                                            \
    X (CLIENT_REQ_ERROR, 15, "wrong request")                                                      \
    X (REMOVE_WATCH, 16, "watch removed")                                                          \
    X (REMOVE_ALL_WATCH, 17, "all watches removed")                                                \
    X (NOT_OWNER, 18, "not the owner")                                                             \
    X (NOT_TEMP_NODE, 19, "not a temporary node")                                                  \
    X (IS_TEMP_NODE, 20, "a temporary node")                                                       \
    X (INVALID_TTL, 21, "invalid time to live")                                                    \
    X (TTL_INDEX_MISMATCH, 22, "the time to live has since been renewed")                          \
    X (UNDER_TEMP_DIR, 23, "under a temporary directory")                                          \
    X (PARENT_IS_LOCK, 24, "the parent is a lock")                                                 \
    X (NOT_LOCK_NODE, 25, "not a lock")                                                            \
    X (IS_LOCK_NODE, 26, "a lock")                                                                 \
    X (LOCK_BY_SELF, 27, "locked by the caller")                                                   \
    X (LOCK_BY_OTHER, 28, "locked by somebody else")                                               \
    X (BATCH_ABORTED, 29, "not done because another item of the batch failed")                     \
    X (BATCH_TOO_LARGE, 30, "batch too large for a single request")                                \
    X (SESSION_UNKNOWN, 31, "the session does not exist or has expired")                           \
    X (SESSION_SEQ_STALE, 32, "the sequence number was already acknowledged")                      \
    X (SESSION_WINDOW_FULL, 33, "too many unacknowledged writes in the session")                   \
    X (TOO_MANY_SESSIONS, 34, "too many sessions")                                                 \
    X (INVALID_CURSOR, 35, "invalid list cursor")                                                  \
    X (NOT_A_COUNTER, 36, "the value is not a counter, or would go out of range")                  \
    X (FENCED, 37, "the fencing token is not that of a current lock holder")                       \
    X (TOO_MANY_OWNED, 38, "the session owns too many keys, directories or locks")                 \
    X (COMPACTED, 39, "the index is older than the retained history")                              \
    X (WATCH_UNKNOWN, 40, "no such watch or stream")                                               \
    X (TOO_MANY_WATCHES, 41, "too many watches")                                                   \
    X (LAGGED, 42, "the watcher could not keep up")                                                \
    X (MOVED, 43, "the subtree lives in another group")                                            \
    X (MOUNT_POINT, 44, "the path is a mount point or contains one")                               \
    X (SPANS_GROUPS, 45, "the paths live in different groups")                                     \
    X (OVER_QUOTA, 46, "over a quota")                                                             \
    X (SESSION_EXISTS, 47, "a session with that id is already open")                               \
    X (IS_TOPIC, 48, "the path is a topic, is inside one or contains one")                         \
    X (NOT_TOPIC, 49, "not a topic")                                                               \
    X (TRIMMED, 50, "the message at that offset has been deleted")                                 \
    X (BEYOND_END, 51, "the offset is beyond the end of the topic")                                \
    X (TOPIC_FULL, 52, "the topic is full")                                                        \
    X (NOT_HELD, 53, "the worker no longer holds the job")                                         \
    X (WRONG_CONSUMER, 54, "a work queue was used as a position, or the other way round")          \
    X (DUPLICATE, 55, "the producer has already published these messages")                         \
    X (OUT_OF_SEQUENCE, 56, "the sequence number is not the producer's next one")

// All of them: from 64 on those of requests that did not reach the store, or not certainly.
#define PROTOCOL_CODE_TABLE(X)                                                                     \
    PROTOCOL_RESULT_TABLE (X)                                                                      \
    DT_ERROR_ANSWER_TABLE (X)

// The name of a code ("NOT_FOUND"); NULL: there is none of that number.
const char *protocol_code_name (uint32_t code);

// Its text; NULL as above.
const char *protocol_code_text (uint32_t code);

#endif // PROTOCOL_CODE_H
