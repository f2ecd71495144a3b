// protocol - flags, keys and limits of the client protocol, each in one table.
//
// docs/internals/PROTOCOL.md says what they mean; a test compares the two. All tables are append-only:
// numbers are never reused. Operations stand in protocol_operation.h.

#ifndef PROTOCOL_H
#define PROTOCOL_H

// X (NAME, bit): request flags, one set of bits for all operations.
#define PROTOCOL_FLAG_TABLE(X)                                                                     \
    X (PARENTS, 1)                                                                                 \
    X (PREVIOUS, 2)                                                                                \
    X (RECURSIVE, 4)                                                                               \
    X (KEYS_ONLY, 8)                                                                               \
    X (META, 16)                                                                                   \
    X (ATOMIC, 32)                                                                                 \
    X (COUNT_ONLY, 64)                                                                             \
    X (OWNED, 128)                                                                                 \
    X (KEEP_TTL, 256)                                                                              \
    X (CONVERT, 512)                                                                               \
    X (SEQUENTIAL, 1024)                                                                           \
    X (FORCE, 2048)                                                                                \
    X (DIRECTORIES_ONLY, 4096)                                                                     \
    X (MOUNTS_ONLY, 8192)                                                                          \
    X (ABSENT_OK, 16384)                                                                           \
    X (REVERSE, 32768)                                                                             \
    X (TAKE_OVER, 65536)                                                                           \
    X (NO_VALUES, 131072)

enum {
#define PROTOCOL_FLAG_ENUM(NAME, bit) PROTOCOL_FLAG_##NAME = (bit),
    PROTOCOL_FLAG_TABLE (PROTOCOL_FLAG_ENUM)
#undef PROTOCOL_FLAG_ENUM
};

// A put_temp with this flag stores the results of its transaction after its value (PROTOCOL.md). It shares its
// bit with a flag of reads, so that nodes before feature level 13 ignore it.
enum { PROTOCOL_FLAG_WITH_RESULTS = PROTOCOL_FLAG_MOUNTS_ONLY, PROTOCOL_KEPT_RESULTS_BYTES_MAX = 1024 };

// X (NAME, number, "name"): keys of a frame's header, of a request's options, of a reply's extras.
#define PROTOCOL_HEADER_TABLE(X)                                                                   \
    X (CLIENT_ID, 1, "client-id")                                                                  \
    X (SESSION_ID, 2, "session-id")                                                                \
    X (SESSION_ACK, 3, "session-ack")                                                              \
    X (STRICT, 4, "strict")

#define PROTOCOL_OPTION_TABLE(X)                                                                   \
    X (SESSION_SEQ, 1, "session-seq")                                                              \
    X (SESSION_ID, 2, "session-id")                                                                \
    X (SESSION_ACK, 3, "session-ack")                                                              \
    X (MIN_INDEX, 4, "min-index")                                                                  \
    X (READ_MODE, 5, "read-mode")                                                                  \
    X (WANT_DIGEST, 6, "want-digest")                                                              \
    X (TRACE, 7, "trace")                                                                          \
    X (MAX_AGE_MS, 8, "max-age-ms")                                                                \
    X (WANT_STAGES, 9, "want-stages")                                                              \
    X (WANT_CHANGED, 10, "want-changed")                                                           \
    X (SESSIONS_HERE, 11, "sessions-here")                                                         \
    X (LABEL, 12, "label")

#define PROTOCOL_WATCH_OPTION_TABLE(X)                                                             \
    X (DEPTH, 1, "depth")                                                                          \
    X (MODE, 2, "mode")                                                                            \
    X (AFTER_INDEX, 3, "after-index")                                                              \
    X (INITIAL, 4, "initial")                                                                      \
    X (FILTERS, 5, "filters")                                                                      \
    X (OVERFLOW, 6, "overflow")                                                                    \
    X (RESUMES, 7, "resumes")                                                                      \
    X (MOVES, 8, "moves")                                                                          \
    X (PIECES, 9, "pieces")                                                                        \
    X (PARTS, 10, "parts")

#define PROTOCOL_EXTRA_TABLE(X)                                                                    \
    X (DIGEST, 1, "digest")                                                                        \
    X (LEADER_NODE_ID, 2, "leader-node-id")                                                        \
    X (MESSAGE, 3, "message")                                                                      \
    X (LEADER_ADDRESS, 4, "leader-address")                                                        \
    X (TRACE, 5, "trace")                                                                          \
    X (STAGES, 6, "stages")                                                                        \
    X (CHANGED, 7, "changed")                                                                      \
    X (REASON, 8, "reason")

enum {
#define PROTOCOL_KEY_ENUM(NAME, number, name) PROTOCOL_HEADER_##NAME = (number),
    PROTOCOL_HEADER_TABLE (PROTOCOL_KEY_ENUM)
#undef PROTOCOL_KEY_ENUM
#define PROTOCOL_KEY_ENUM(NAME, number, name) PROTOCOL_OPTION_##NAME = (number),
        PROTOCOL_OPTION_TABLE (PROTOCOL_KEY_ENUM)
#undef PROTOCOL_KEY_ENUM
#define PROTOCOL_KEY_ENUM(NAME, number, name) PROTOCOL_EXTRA_##NAME = (number),
            PROTOCOL_EXTRA_TABLE (PROTOCOL_KEY_ENUM)
#undef PROTOCOL_KEY_ENUM
};

enum {
#define PROTOCOL_KEY_ENUM(NAME, number, name) PROTOCOL_WATCH_OPTION_##NAME = (number),
    PROTOCOL_WATCH_OPTION_TABLE (PROTOCOL_KEY_ENUM)
#undef PROTOCOL_KEY_ENUM
};

// What the check of a request body returns if the body is valid but has elements or keys that this
// version does not know. It is never sent: the request is refused if its client asked for strict
// checking, and carried out otherwise.
enum { PROTOCOL_HAS_UNKNOWN = 0x7fffffff };

typedef enum {
    PROTOCOL_READ_LINEARIZABLE = 0, // the leader's lease, else ReadIndex
    PROTOCOL_READ_INDEX = 1,        // always ReadIndex
    PROTOCOL_READ_STALE = 2,        // what this node has
} protocol_read_mode_t;

// X (NAME, value, "name"): limits that are part of the protocol itself. Those a node announces in
// its hello are not among them, but for the size of a frame, which libzmq enforces.
#define PROTOCOL_LIMIT_TABLE(X)                                                                    \
    X (VERSION, 1, "protocol-version")                                                             \
    X (FRAME_BYTES_MAX, 8388608, "frame-bytes-max")                                                \
    X (DEPTH_MAX, 8, "depth-max")                                                                  \
    X (TIMEOUT_MS_DEFAULT, 5000, "timeout-ms-default")                                             \
    X (TIMEOUT_MS_MAX, 600000, "timeout-ms-max")                                                   \
    X (TRACE_BYTES_MAX, 64, "trace-bytes-max")                                                     \
    X (PORT_DEFAULT, 9332, "port-default")

enum {
#define PROTOCOL_LIMIT_ENUM(NAME, value, name) PROTOCOL_##NAME = (value),
    PROTOCOL_LIMIT_TABLE (PROTOCOL_LIMIT_ENUM)
#undef PROTOCOL_LIMIT_ENUM
};

#endif // PROTOCOL_H
