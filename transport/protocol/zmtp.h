// zmtp - what travels on a ZeroMQ connection, as a ROUTER that was connected to, or the DEALER
// that connected, reads and writes it. Pure.
//
// ZMTP 3.0 and 3.1 with mechanism NULL (ZeroMQ RFC 23 and 37), and 2.0 (RFC 15) and 1.0 (RFC 13) of old
// libraries. Frames come out as messages of clients (transport_port.h): a body, perhaps after an envelope
// and an empty frame; any other message is dropped as it comes, so that one that never ends costs nothing.
//
//     connect -> SIGNATURE -> REVISION -> GREETING -> READY -> TRAFFIC       3.x
//                    |            `-----> SOCKET -> IDENTITY ---^            2.0
//                    `-------------------------------> IDENTITY ---^         1.0
//
// A DEALER takes the first line only: no node is older.

#ifndef ZMTP_H
#define ZMTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/protocol_envelope.h"

enum {
    ZMTP_HEADER_BYTES_MAX = 12,    // of a message: an empty frame, and the body's flags and size
    ZMTP_COMMAND_BYTES_MAX = 8192, // larger ones end the connection
    // The frames of an envelope, then a header.
    ZMTP_PREFIX_BYTES_MAX =
        PROTOCOL_ENVELOPE_BYTES_MAX + PROTOCOL_ENVELOPE_FRAMES_MAX + ZMTP_HEADER_BYTES_MAX,
};

typedef enum {
    ZMTP_SIGNATURE,
    ZMTP_REVISION,
    ZMTP_GREETING,
    ZMTP_READY,
    ZMTP_SOCKET,
    ZMTP_IDENTITY,
    ZMTP_TRAFFIC,
} zmtp_stage_t;

// One connection. A plain value.
typedef struct {
    zmtp_stage_t stage;     // what comes next
    bool is_dealer;         // this side
    bool greets_at_once;    // A dealer names its mechanism before it has heard the other's.
    bool old_frames;        // framed as in 1.0
    bool delimiter;         // of the message being read
    bool dropping;          // it, up to its last frame
    size_t skip;            // bytes of a frame that is dropped, still to come
    size_t frame_bytes_max; // larger ones end the connection
    uint32_t
        patience_ms; // the client's last PING: if it is silent for so long, it is gone; 0: never
    protocol_envelope_t envelope; // of the message being read; a DEALER accepts none
} zmtp_t;

typedef enum {
    ZMTP_NOTHING, // nobody need know what was read
    ZMTP_MESSAGE, // data and bytes are the body of a message
    ZMTP_DROPPED, // a message has other frames than those, and is being dropped
} zmtp_kind_t;

// Why a connection is of no use.
typedef enum {
    ZMTP_STRANGE,   // the other side says what cannot be
    ZMTP_ENCRYPTED, // it wants the mechanism CURVE
    ZMTP_REFUSED,   // it does not let this side in: status 400 [ZMQ RFC 27]
    ZMTP_FAILED,    // it has an error of its own
} zmtp_fault_t;

typedef struct {
    zmtp_kind_t kind;
    bool delimiter;         // an empty frame stood before the body
    uint8_t envelope_bytes; // of the zmtp_t's envelope.data, which is valid until the next call
    const uint8_t *data;    // inside what was read
    size_t bytes;           //
    size_t taken;           // bytes that were read
    size_t wanted;          // so many there have to be before more can be read
    zmtp_fault_t fault;     // of an error
    const char *why;        // the same, in static words
} zmtp_item_t;

// A client has connected. What the functions append to *answer is to be sent to it.
void zmtp_init (zmtp_t *self, size_t frame_bytes_max, dt_buffer_t *answer);

// The same for who has connected to a node.
void zmtp_init_dealer (zmtp_t *self, size_t frame_bytes_max, dt_buffer_t *answer);

// Read on from bytes that came, beginning after those taken before. 1: item->taken of them were read.
// 0: it takes item->wanted of them. DT_ERR_MALFORMED: the connection is of no use, item->why.
int zmtp_next (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
               dt_buffer_t *answer);

// Whether a message can be sent: client and node have said who they are.
static inline bool zmtp_is_open (const zmtp_t *self)
{
    return self->stage == ZMTP_TRAFFIC;
}

// Write what stands before a body of so many bytes, after an empty frame if `delimiter`. Its length.
size_t zmtp_put_header (const zmtp_t *self, uint8_t header[ZMTP_HEADER_BYTES_MAX], bool delimiter,
                        size_t bytes);

// Write the frames of an envelope, given as in protocol_envelope_t; the header follows them. Returns
// their length.
size_t zmtp_put_envelope (const zmtp_t *self, uint8_t prefix[ZMTP_PREFIX_BYTES_MAX],
                          const uint8_t *envelope, size_t bytes);

#endif // ZMTP_H
