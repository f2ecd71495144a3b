// raft_past - how a state machine answers queries about a past that it no longer has in memory (docs/design/history.md).
//
// The machine refuses such a query, and its actor then makes a replay: a second machine of the same kind,
// which loads an old snapshot and applies the log up to the present. Once the two have the same digest,
// the replay answers. It is kept for a while, because clients read the past in many pages.

#ifndef RAFT_PAST_H
#define RAFT_PAST_H

#include "raft/machine/dt_machine.h"

// A replay must begin no later than this. UINT64_MAX leaves either open.
typedef struct {
    uint64_t wall_ms;
    uint64_t index; // A position in the log.
} raft_past_start_t;

typedef struct {
    uint16_t operation;
    const uint8_t *body;
    size_t bytes;
} raft_past_query_t;

// Why a replay has no answer. They are apart from the codes of dt_machine.h.
enum {
    RAFT_PAST_NOT_RECORDED = DT_MACHINE_STOP + 30, // A new replay would record what is asked for.
    RAFT_PAST_TOO_SHORT,                           // It began too late.
    RAFT_PAST_CROWDED, // It has lost what is asked for, because it records too much else.
};

// `live` is the group's own machine.
typedef struct {
    // Whether a machine of any kind has a past. The other functions are called only if it does.
    bool (*has_past) (const dt_machine_t *live);
    // Whether clients rely on its history until they discard it themselves.
    bool (*has_revisions) (const dt_machine_t *live);
    // Drop the earlier values that its snapshots would have, as far as they are too old at this time. Returns
    // when all the rest will be; 0 if none is left. It may be NULL.
    uint64_t (*expire) (dt_machine_t *live, uint64_t now_ms);
    // The machine has just refused a query with this code. Could a replay answer it, and from where?
    bool (*wants_replay) (dt_machine_t *live, const raft_past_query_t *query, int code,
                          raft_past_start_t *start);
    // Make an empty machine for the queries that were noted since the last `forget_queries`.
    dt_machine_t *(*new_replay) (dt_machine_t *live);
    void (*note_query) (dt_machine_t *live, const raft_past_query_t *query);
    void (*forget_queries) (dt_machine_t *live);
    // The replay has its first state, which is known to have been current at this time.
    void (*tell_start) (dt_machine_t *replay, uint64_t wall_ms);
    // Answer a query for the client that `live` was last told of. Returns its code, or one of those above.
    int (*ask) (dt_machine_t *live, dt_machine_t *replay, const raft_past_query_t *query,
                dt_buffer_t *reply);
    // Have a replay record no more than fits into so much memory. Returns what it takes, or will soon.
    uint64_t (*fit) (const dt_machine_t *live, dt_machine_t *replay, uint64_t room_bytes);
    // Destroy a replay. The live machine frees the bulk of it later, in slices.
    void (*retire) (dt_machine_t *live, dt_machine_t **replay_p);
    // The earliest time that the machine answers for, if the oldest base is at `oldest`. Either time is 0
    // if it is not known.
    uint64_t (*earliest_ms) (const dt_machine_t *live, raft_past_start_t oldest);
} raft_past_ops_t;

#endif // RAFT_PAST_H
