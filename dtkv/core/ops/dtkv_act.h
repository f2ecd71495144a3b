// dtkv_act - an administrative act, done or refused, and the line that records it. Pure.
//
//     {"time":"2026-01-31T23:59:59.999Z","act":"group_remove","group":103,"entry":0,
//      "principal":"4","name":"bob","key":"5f0c9a41d2e87b36","details":"","code":0}
//
//     act         the operation's name
//     group       0: the act is about the node
//     entry       index of the log entry that carried it. Every replica has such a line, directly
//                 before the entry's own (dtkv_audit.h). 0: the act is not an entry that a client
//                 sent, and only the node that answered has the line
//     principal   as in dtkv_audit.h
//     name        of the principal; "anyone" for a client with no key, or a key that no principal has
//     key         the first 16 hex digits of the client key; null: the client showed none
//     details     what was asked for or changed, in words
//
// The line has neither "index" nor "operation" nor "paths", so readers that know only the lines of
// dtkv_audit.h pass over it.

#ifndef DTKV_ACT_H
#define DTKV_ACT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    uint64_t wall_ms;         // when it happened
    const char *operation;    // its name
    uint32_t group_id;        // 0: it is about the node
    uint64_t index;           // of the entry that carried it; 0: none did
    uint64_t principal;       // number of who asked
    msgpack_slice_t name;     // of who asked; no bytes: the node did it by itself
    uint64_t key;             // what the connection proved (dtkv_access_who)
    msgpack_slice_t details;  // any bytes
    uint32_t code;            // of the reply
    bool is_of_team;          // Rules are in force, and who asked has no say in them or in nodes.
    struct raft_pacer *pacer; // Of the entry that is being applied, or NULL.
} dtkv_act_t;

// Takes an act. It is borrowed for the call.
typedef void (dtkv_act_fn) (void *argument, const dtkv_act_t *act);

// Whether the code says that it was carried out.
bool dtkv_act_is_done (uint32_t code);

// Append the arguments of an administrative request, for the details: "index 17, offset 0".
// The body may be malformed.
void dtkv_act_describe (dt_buffer_t *details, uint32_t operation, msgpack_slice_t body);

// Shorten the details of a refused act, which any client may fill with anything.
void dtkv_act_shorten (dt_buffer_t *details);

// The next few kilobytes of the details from an offset on. The piece does not split a character.
// The work of escaping and recording it is charged to the act's pacer, so the call may yield.
msgpack_slice_t dtkv_act_next_piece (const dtkv_act_t *act, size_t offset);

// Append the line for an audit file, with its newline.
void dtkv_act_write (dt_buffer_t *out, const dtkv_act_t *act);

// Whether a whole line is such a line. Then *of_entry tells whether an entry's line follows it.
bool dtkv_act_is_line (const uint8_t *line, size_t bytes, bool *of_entry);

#endif // DTKV_ACT_H
