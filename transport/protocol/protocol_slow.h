// protocol_slow - where the time of a request went, and the requests that took longest, as nodes
// tell them (docs/internals/PROTOCOL.md: want-stages, slow).
//
//     stages = [ taken, durable, agreed, agreed-by, answered, leaderless ?, abandoned ?, unwritten ?,
//                link-full ? ]
//     slow   = [ time-ms, operation, group, code, requests, principal, path, stages ]
//
// Times are microseconds since the node had read the request; leaderless is a duration. What a later
// version adds stands behind these. protocol_latency.h turns them into the duration of each stage.

#ifndef PROTOCOL_SLOW_H
#define PROTOCOL_SLOW_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum { PROTOCOL_SLOW_PATH_BYTES = 200 }; // longer paths are cut

typedef struct {
    uint64_t taken_us;      // the group began with it; before, it stood in queues
    uint64_t durable_us;    // a write: it was on this node's disk; 0: else
    uint64_t agreed_us;     // a write: on a quorum's disks; a read: this node might answer
    uint32_t agreed_by;     // the node whose word was the last that this took; 0: nobody was asked
    uint64_t answered_us;   // the reply was ready
    uint64_t leaderless_us; // How long it waited for a leader after it was taken.
    uint64_t abandoned_us;  // The group stopped waiting and refused it; 0 if it did not.
    bool is_unwritten;      // It is an abandoned write that was still waiting for this node's disk.
    bool is_link_full;      // Entries were queued on the link to the node `agreed_by`.
} protocol_stages_t;

typedef struct {
    uint64_t time_ms;   // wall clock: when it was answered
    uint32_t operation; //
    uint32_t group;     //
    uint32_t code;      // of the reply
    uint32_t requests;  // that went the same way together, this one included
    uint64_t principal; // who asked; 0: not said
    uint32_t path_bytes;
    uint8_t path[PROTOCOL_SLOW_PATH_BYTES]; // the first that it names; none: it names none
    protocol_stages_t stages;
} protocol_slow_t;

void protocol_stages_write (dt_buffer_t *buffer, const protocol_stages_t *stages);
void protocol_slow_write (dt_buffer_t *buffer, const protocol_slow_t *slow);

// Errors stick to the cursor.
void protocol_stages_read (msgpack_cursor_t *cursor, protocol_stages_t *stages);
void protocol_slow_read (msgpack_cursor_t *cursor, protocol_slow_t *slow);

// Note the path that a request's body names first, if its operation has any.
void protocol_slow_take_path (protocol_slow_t *slow, uint32_t operation, const uint8_t *body,
                              size_t bytes);

#endif // PROTOCOL_SLOW_H
