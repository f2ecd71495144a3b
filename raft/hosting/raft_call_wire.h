// raft_call_wire - node calls and their replies as bytes. Pure.
//
//     call       = [ id, directory-id, generation, term, timeout-ms, is-message, group, operation,
//                    read-mode ] body
//     call-reply = [ id, outcome, code, index, leader, text, reason ? ] body
//
// The body is raw and runs to the end. Readers ignore further elements at the end of the arrays.

#ifndef RAFT_CALL_WIRE_H
#define RAFT_CALL_WIRE_H

#include "raft/hosting/raft_calls.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    uint64_t id;           // Random, so that no other call of any process has the same.
    uint64_t directory_id; // Of the sender's data directory.
    uint32_t timeout_ms;   // How long the sender still waits; at most PROTOCOL_TIMEOUT_MS_MAX.
    bool is_message;       // It is for the service, and not a request of the client protocol.
    raft_call_t call;      // Its node id and deadline are not sent.
} raft_wire_call_t;

typedef enum {
    RAFT_CALL_ANSWERED = 0, // The code tells the result.
    RAFT_CALL_DEPOSED = 1,  // It was refused because of its epoch.
    RAFT_CALL_EARLY = 2,    // The receiver is still verifying the sender, which may send it again.
} raft_call_outcome_t;

typedef struct {
    uint64_t id;      // Of the call.
    uint32_t outcome; // A raft_call_outcome_t.
    int code;         // As in raft_call_reply_t.
    uint16_t reason;
    uint64_t index;
    uint32_t leader_id;
    msgpack_slice_t text;
    msgpack_slice_t body;
} raft_wire_reply_t;

// Append everything but the body.
void raft_wire_call_write (dt_buffer_t *head, const raft_wire_call_t *call);
void raft_wire_reply_write (dt_buffer_t *head, const raft_wire_reply_t *reply);

// The result points into `data`. False: the bytes are malformed, and the result is undefined.
bool raft_wire_call_read (raft_wire_call_t *call, const uint8_t *data, size_t bytes);
bool raft_wire_reply_read (raft_wire_reply_t *reply, const uint8_t *data, size_t bytes);

// Turn the code in a reply of the client protocol into a result code of the store or a DT_ERR_*.
int raft_wire_code (uint32_t number);

#endif // RAFT_CALL_WIRE_H
