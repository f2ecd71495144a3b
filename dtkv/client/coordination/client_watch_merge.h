// client_watch_merge - merges the streams of several groups into one watch (docs/design/sharding.md). Pure. Python and
// JavaScript have the same module.
//
// The watched tree is divided into parts, and each group that has some gets a lane: a stream, and the first
// piece that has come from it. The rest waits in the stream. The nodes say how the parts change. A lane
// whose parts change is replaced by a new one, which begins where the old one was taken to. So the parts
// always describe exactly what has been taken, and are the cursor.
//
// A lane is held when its node has come to an entry that may concern a part of another lane. It continues
// once that lane has caught up with the present, or has handed the part over.
//
// A write with a tie begins a gathering. The merge then takes only from the lanes that have entries missing,
// and gives all as one write when none is. A state of several groups ends in the same way.

#ifndef CLIENT_WATCH_MERGE_H
#define CLIENT_WATCH_MERGE_H

#include "base/dt_by_id.h"
#include "dtkv/client/coordination/client_watch_cursor.h"
#include "dtkv/client/coordination/client_watch_gather.h"

typedef enum {
    CLIENT_MERGE_FINDING, // The groups are being found.
    CLIENT_MERGE_LOADING, // So is their state.
    CLIENT_MERGE_LIVE,
} client_merge_phase_t;

typedef enum {
    CLIENT_GATHERS_NOTHING,
    CLIENT_GATHERS_WRITES,
    CLIENT_GATHERS_STATE, // The changes are given as they come, and STATE_END is kept back.
} client_gathering_t;

// A whole write, a part of the state, or only progress.
typedef struct {
    dt_watch_event_t event; // CHANGES, STATE, STATE_END or PROGRESS.
    uint64_t reached;       // With it, everything up to this index has come; or CLIENT_NO_INDEX.
    dt_bytes_t stop;        // Borrowed, and checked: the stream ends with it. Usually empty.
    dt_bytes_t tie;         // Likewise: that of the write.
    uint64_t serial;        // In the order of arrival.
} client_merge_piece_t;

typedef struct client_merge_lane client_merge_lane_t;

struct client_merge_lane {
    client_merge_lane_t *next;
    void *stream;               // Set by the caller, who then frees the lane once it is closed.
    uint32_t group;             // 0: the stream has to find the watched path.
    uint64_t generation;        // That of the merge just before the lane was made.
    uint64_t after;             // Where the stream begins; CLIENT_NO_INDEX: now, or with the state.
    uint64_t passed;            // It is not to be held before the entries up to this index.
    uint64_t reached;           // Everything up to this index has been taken; or CLIENT_NO_INDEX.
    uint64_t horizon;           // The group's index when the stream was opened; or CLIENT_NO_INDEX.
    size_t rank;                // The states of higher directories come first.
    dt_buffer_t near;           // Its parts and those directly below them, as client_part_t *.
    client_merge_piece_t piece; // Set by the caller, together with `has_piece`.
    dt_bytes_t hold;            // Borrowed from a stop: the path that it waits for.
    client_settled_t settled;   // Set by the caller.
    bool has_piece;
    bool is_awaited; // The gathering needs its next piece.
    bool is_held;
    bool is_held_for_move;
    bool wants_state; // Its state has not been taken completely.
    bool is_sequel;   // It continues a watch that was running.
    bool has_given;   // Something has been taken.
    bool is_away;     // Set by the caller: the group does not answer.
    bool is_closed;
};

typedef struct {
    client_parts_t parts;       // Never empty.
    client_merge_lane_t *lanes; // Never NULL.
    dt_by_id_t by_group;        // The same lanes.
    client_merge_phase_t phase;
    uint64_t generation; // It rises whenever the lanes change.

    client_watch_gather_t gather; // After a gathering, it has the changes that were given.
    client_gathering_t gathering;
    uint64_t index_before;     // The position before the writes that are being gathered,
    dt_buffer_t cursor_before; // and the same as a cursor.
} client_merge_t;

// Takes the parts. They are either a cursor, or the watched path without an index.
void client_merge_init (client_merge_t *self, client_parts_t *parts, bool initial);
void client_merge_deinit (client_merge_t *self);

// Whether the watch has begun, and no state is under way.
bool client_merge_is_live (const client_merge_t *self);

// Up to where everything has been given in the watched path's group. 0 unless it is live.
uint64_t client_merge_index (const client_merge_t *self);

// Append the cursor. Appends nothing unless it is live.
void client_merge_write_cursor (const client_merge_t *self, dt_buffer_t *out);

// Forget the parts. A watch that had begun continues with the state.
void client_merge_restart (client_merge_t *self);

// Append the option `parts`: those of the lane, and those directly below them.
void client_merge_write_request (const client_merge_t *self, const client_merge_lane_t *lane,
                                 dt_buffer_t *out);

// So often a node may answer that a part of the lane is not there yet.
unsigned client_merge_patience (const client_merge_t *self, const client_merge_lane_t *lane);

// What a node has answered when it began to serve a lane.
typedef struct {
    uint32_t group;  // 0: the node has ignored the parts.
    uint64_t index;  // Of that group.
    dt_bytes_t news; // Checked: an array of parts; or empty.
    bool is_anew;    // The stream begins with the state.
} client_merge_answer_t;

// False: the watch has to restart.
bool client_merge_opened (client_merge_t *self, client_merge_lane_t *lane,
                          const client_merge_answer_t *answer);

// Take the next piece; false if there is none. The event has an index of the watched path's group. STATE_END
// comes once for all lanes. The others, and the writes that are kept back, are turned into PROGRESS. The
// changes are valid until the next call, and only while `*stream` is, unless that is NULL.
bool client_merge_take (client_merge_t *self, client_merge_piece_t *piece, void **stream);

// Whether the gathering waits for a transaction that is in doubt.
bool client_merge_is_in_doubt (const client_merge_t *self);

#endif // CLIENT_WATCH_MERGE_H
