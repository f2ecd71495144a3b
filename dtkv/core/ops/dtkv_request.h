// dtkv_request - a request of the store, decoded from its body.
//
// One decoder serves the check before a request is proposed, reads and apply, so they agree. It
// believes nothing of the bytes.

#ifndef DTKV_REQUEST_H
#define DTKV_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_path.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_stamp.h"
#include "raft/session/session_ops.h"

// The puts, mkdir_temp, update_ttl and increment.
typedef struct {
    uint64_t ttl_ms;
    uint64_t session; // To which the value is attached; 0: none.
    uint64_t version; // That an imported key had.
    int64_t delta;
} dtkv_key_request_t;

typedef struct {
    uint32_t condition; // dtkv_condition_t
    bool expects_absent;
    uint64_t expected_number;
    msgpack_slice_t expected_value;
} dtkv_cas_request_t;

// Ranges, reads of the past, history_seek, forget and raise_index.
typedef struct {
    dtkv_range_t range;
    uint64_t index;
    uint64_t to_index;              // 0: up to now.
    uint64_t time_ms, later_writes; // What history_seek looks for.
    msgpack_slice_t ticket; // Of a diff that covers the whole tree; otherwise its data is NULL.
    uint64_t margin_ms;     // Of such a diff (dtkv_history_moments.h).
    uint64_t marked[2]; // The two indexes as the client gave them, if they had marks (protocol_past.h).
    bool spares_past;       // Of a forget.
    msgpack_slice_t erased; // The path of a forget; its data is NULL if it has none.
} dtkv_scan_request_t;

typedef struct {
    uint64_t mode; // dtkv_lock_mode_t
    uint64_t wait_ms, permits, token;
    uint64_t lease_ms; // 0: as long as the session, or as before.
} dtkv_lock_request_t;

// Mount points and moves of subtrees.
typedef struct {
    dtkv_path_t checked; // It is not the request's path, because no mount point may redirect it.
    msgpack_slice_t enclaves; // Of subtree_check.
    uint64_t token;
    uint32_t source, target, holder; // Groups.
    uint64_t former_index;           // Of a mount that takes the path over; otherwise 0.
    bool is_any_target;              // Of unmount.
    bool has_sessions;               // Of subtree_status.
} dtkv_subtree_request_t;

typedef struct {
    uint64_t count, keep_ms, index;
    uint64_t mode; // Of versions_diff.
    uint64_t parts;      // A protocol_parts_t.
    uint64_t root_bytes; // Of versions_set.
    protocol_moment_t moment; // Of versions_diff: what all groups together know about the index.
} dtkv_versions_request_t;

// Topics, their restore, and positions.
typedef struct {
    uint64_t id; // That the topic must have; 0 accepts any.
    uint64_t mode, offset, time_ms, restore_id;
    uint32_t partitions; // 0: none any more.
    bool has_source;
    dtkv_path_t source;
    msgpack_cursor_t settings;
} dtkv_topic_request_t;

// publish, timers and named producers. The messages are the request's items.
typedef struct {
    msgpack_slice_t name;  // Of the timer or producer. Its data is NULL if there is none.
    uint64_t count, bytes; // The messages, and what they add to the topic's size.
    uint64_t epoch, sequence, next_sequence;
    union {
        struct {
            msgpack_slice_t checkpoint, digest;
        };
        struct {
            msgpack_slice_t cron, zone; // Of a timer. The data of `cron` is NULL unless it repeats.
        };
    };
    uint64_t delay_ms, time_ms, mode; // Of a timer, whose delay starts at that time; 0: now.
} dtkv_publish_request_t;

typedef struct {
    uint64_t id; // That the queue must have; 0 accepts any.
    uint64_t token, offset, count, wait_ms, lease_ms, delay_ms;
    uint64_t name; // Of a take, or 0.
    uint32_t mode, action, states;
    bool has_start, has_key, spares_repeated;
    uint64_t start;
    uint64_t key; // The hash of a message's key.
    msgpack_slice_t reason;
    msgpack_cursor_t settings;
} dtkv_queue_request_t;

// What one group does of a remove, move or patch that concerns several (dtkv_piece.h). It is stored.
typedef enum {
    DTKV_PIECE_NONE,    // The request is a client's.
    DTKV_PIECE_OUTER,   // The path goes, with the mount points at and below it.
    DTKV_PIECE_MOUNTED, // The same where the path is mounted. A mark takes its place.
    DTKV_PIECE_ARRIVAL, // Of a move: the keys are created at the destination.
    DTKV_PIECE_ITEMS,   // Of a patch: items that concern only this group.
    DTKV_PIECE_DIGEST,  // Of a patch: this group's share of the precondition.
} dtkv_piece_role_t;

typedef struct {
    dtkv_piece_role_t role;
    uint32_t number;       // Under which it reports what it finds.
    msgpack_slice_t cargo; // The keys that arrive.
} dtkv_piece_t;

// What the operation does not have is zero. docs/internals/PROTOCOL.md explains the arguments.
typedef struct {
    dtkv_path_t path;
    msgpack_slice_t value;  // That it would store, which may also be a checkpoint or a reason.
    uint32_t flags;         // PROTOCOL_FLAG_...
    uint32_t rights;        // That it needs at its path; 0: those that its row and flags ask for.
    bool only_removes;      // It needs no space, if its row says CONTENT.
    bool unknown;           // It has elements that this version does not know.
    uint32_t item_count;    // How many items it counts as.
    msgpack_cursor_t items; // At the first item, guard or message, or a transaction's conditions.
    uint64_t items_max, bytes_max; // Of the page that it asks for, clamped to the limits.
    msgpack_slice_t after;         // The path behind which that page begins; no bytes: none.
    union {                        // By the operation's family.
        bool has_values;           // A batch, whose items are [ path, value ].
        bool stops_tracking;       // track
        dtkv_key_request_t key;
        dtkv_cas_request_t cas;
        dtkv_scan_request_t scan;
        dtkv_lock_request_t lock;
        dtkv_session_request_t session;
        dtkv_subtree_request_t subtree;
        dtkv_versions_request_t versions;
        dtkv_topic_request_t topic;
        dtkv_publish_request_t publish;
        dtkv_queue_request_t queue;
        struct {
            uint64_t id; // With which a page begins, or of the transaction to end.
            bool commits;
        } hold;
        struct {
            bool crosses_mounts;
            bool wants_moment;      // The reply has one (dtkv_moment.h).
            msgpack_slice_t moment; // That the page shows; no bytes: the present.
        } list;
        struct {
            bool writes, nests;
        } transaction;
        struct {
            uint16_t operation;
            msgpack_slice_t body; // It has been checked.
        } guarded;
        struct {
            dtkv_path_t to;     // move
            dtkv_piece_t piece; // remove, move and patch
            struct {
                bool is_conditional;
                bool has_digest;       // The precondition is `digest`,
                uint64_t digest;       // which protocol_patch.h defines.
                uint64_t index, count; // Otherwise there must be so many keys, and no newer one.
            } patch;
        };
        struct {
            uint64_t topic_id, wait_ms;
            uint64_t start, start_at; // PROTOCOL_START_..., and its offset, distance or time.
        } reading;
        struct {
            uint64_t restore_id, kind; // Its fields and then its items are at `items`.
        } fill;
    };
} dtkv_request_t;

// Decode the body of an operation. 0, or the code to answer: CLIENT_REQ_ERROR for what is not of
// the operation's form (and for an unknown operation), else what is wrong with key, value, cursor,
// ttl or number of items. Slices point into body.
int dtkv_request_decode (dtkv_request_t *self, uint16_t operation, const void *body, size_t bytes,
                         const dtkv_limits_t *limits);

// Read the next item of a batch: its path, and its value if it has one (else value may be NULL).
// Codes as above; the cursor has moved behind the item in any case.
int dtkv_request_item (dtkv_request_t *self, dtkv_path_t *path, msgpack_slice_t *value,
                       const dtkv_limits_t *limits);

// Read the next guard: a lock's path and a token.
void dtkv_request_guard (dtkv_request_t *self, msgpack_slice_t *path, uint64_t *token);

// These are faster than decoding, for a body that was checked before. The first replaces a guarded write
// by the write that it contains. The second reads flags that follow the required arguments.
void dtkv_request_unguard (uint16_t *operation, msgpack_slice_t *body);
uint64_t dtkv_request_peek_flags (uint16_t operation, msgpack_slice_t body);

#endif // DTKV_REQUEST_H
