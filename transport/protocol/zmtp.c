#include "transport/protocol/zmtp.h"

#include <string.h>

#include "base/dt_error.h"

// Flags of a frame; 1.0 knows MORE only.
enum { MORE = 1, LARGE = 2, COMMAND = 4, FLAGS = MORE | LARGE | COMMAND };

enum {
    SIGNATURE_BYTES = 10,
    GREETING_BYTES = 53, // of 3.x, behind signature and revision
    MECHANISM = 1,       // its place there, behind the minor version
    MECHANISM_BYTES = 20,
    SOCKET_REQ = 3, // numbers of socket types in 2.0
    SOCKET_DEALER = 5,
    SOCKET_ROUTER = 6,
    PING_TTL_UNIT_MS = 100,
    PING_CONTEXT_BYTES_MAX = 16,
};

// In 1.0 the signature is the header of a frame with an empty identity.
static const uint8_t s_signature[SIGNATURE_BYTES] = {0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f};
static const uint8_t s_null[MECHANISM_BYTES] = "NULL";
static const uint8_t s_ready[] = "\4\51\5READY\13Socket-Type\0\0\0\6ROUTER\10Identity\0\0\0";
static const uint8_t s_dealer_ready[] = "\4\34\5READY\13Socket-Type\0\0\0\6DEALER";
static const uint8_t s_curve[MECHANISM_BYTES] = "CURVE";
static const uint8_t s_revision = 3;

typedef struct {
    uint8_t flags;
    size_t header; // bytes of it
    size_t bytes;  // behind it
} s_frame_t;

void zmtp_init (zmtp_t *self, size_t frame_bytes_max, dt_buffer_t *answer)
{
    *self = (zmtp_t){.frame_bytes_max = frame_bytes_max};
    dt_buffer_append (answer, s_signature, sizeof s_signature);
}

void zmtp_init_dealer (zmtp_t *self, size_t frame_bytes_max, dt_buffer_t *answer)
{
    zmtp_init (self, frame_bytes_max, answer);
    self->is_dealer = true;
    dt_buffer_append (answer, &s_revision, 1);
}

static int s_refuse (zmtp_item_t *item, const char *why)
{
    item->why = why;
    return DT_ERR_MALFORMED;
}

static int s_want (zmtp_item_t *item, size_t bytes)
{
    item->wanted = bytes;
    return 0;
}

static int s_take (zmtp_item_t *item, size_t bytes)
{
    item->taken = bytes;
    return 1;
}

// --- frames --------------------------------------------------------------------------------------

static uint64_t s_read_size (const uint8_t *data)
{
    uint64_t size = 0;
    for (int i = 0; i < 8; i++) {
        size = size << 8 | data[i];
    }
    return size;
}

// Read a header. 1.0 has the size first, which counts the flags.
static int s_read_header (const zmtp_t *self, const uint8_t *data, size_t bytes, s_frame_t *frame,
                          zmtp_item_t *item)
{
    if (bytes < 2) {
        return s_want (item, 2);
    }
    bool large = self->old_frames ? data[0] == 0xff : data[0] & LARGE;
    frame->header = large ? (self->old_frames ? 10 : 9) : 2;
    if (bytes < frame->header) {
        return s_want (item, frame->header);
    }
    frame->flags = data[self->old_frames ? frame->header - 1 : 0];
    const uint8_t *place = self->old_frames && !large ? data : data + 1;
    uint64_t size = large ? s_read_size (place) : *place;
    if (self->old_frames) {
        if (size == 0) {
            return s_refuse (item, "it sent a frame without flags");
        }
        size--;
        frame->flags &= MORE;
    }
    if (frame->flags & ~FLAGS) {
        return s_refuse (item, "it sent a frame with unknown flags");
    }
    if (size > self->frame_bytes_max) {
        return s_refuse (item, "it sent a frame that exceeds the size limit");
    }
    frame->bytes = (size_t) size;
    return 1;
}

size_t zmtp_put_header (const zmtp_t *self, uint8_t header[ZMTP_HEADER_BYTES_MAX], bool delimiter,
                        size_t bytes)
{
    uint8_t *place = header;
    if (delimiter) {
        *place++ = MORE; // 1.0: a size of 1, for the flags
        *place++ = self->old_frames ? MORE : 0;
    }
    uint64_t size = bytes + self->old_frames;
    bool large = size >= 255;
    if (!self->old_frames) {
        *place++ = large ? LARGE : 0;
    } else if (large) {
        *place++ = 0xff;
    }
    for (int shift = large ? 56 : 0; shift >= 0; shift -= 8) {
        *place++ = (uint8_t) (size >> shift);
    }
    if (self->old_frames) {
        *place++ = 0;
    }
    return (size_t) (place - header);
}

size_t zmtp_put_envelope (const zmtp_t *self, uint8_t prefix[ZMTP_PREFIX_BYTES_MAX],
                          const uint8_t *envelope, size_t bytes)
{
    uint8_t *place = prefix;
    for (size_t at = 0; at < bytes; at += 1 + (size_t) envelope[at]) {
        const uint8_t size = envelope[at]; // short enough for a size of one byte in every version
        *place++ = self->old_frames ? (uint8_t) (size + 1) : MORE;
        *place++ = self->old_frames ? MORE : size;
        memcpy (place, envelope + at + 1, size);
        place += size;
    }
    return (size_t) (place - prefix);
}

// --- until both sides have said who they are -----------------------------------------------------

// There is no signature, but the frame with the identity of 1.0.
static int s_on_oldest (zmtp_t *self, zmtp_item_t *item)
{
    if (self->is_dealer) {
        return s_refuse (item, "its ZMTP greeting is older than any that a Dongting node sends");
    }
    self->old_frames = true;
    self->stage = ZMTP_IDENTITY;
    return s_take (item, 0);
}

static int s_on_signature (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
                           dt_buffer_t *answer)
{
    if (bytes > 0 && data[0] != 0xff) { // a short frame
        return s_on_oldest (self, item);
    }
    if (bytes < SIGNATURE_BYTES) {
        return s_want (item, bytes ? SIGNATURE_BYTES : 1);
    }
    if (!(data[SIGNATURE_BYTES - 1] & 1)) { // a long one
        return s_on_oldest (self, item);
    }
    if (!self->is_dealer) {
        dt_buffer_append (answer, &s_revision, 1);
    }
    self->stage = ZMTP_REVISION;
    return s_take (item, SIGNATURE_BYTES);
}

static void s_greet (dt_buffer_t *answer)
{
    uint8_t greeting[GREETING_BYTES] = {1};
    memcpy (greeting + MECHANISM, s_null, sizeof s_null);
    dt_buffer_append (answer, greeting, sizeof greeting);
}

static int s_on_revision (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
                          dt_buffer_t *answer)
{
    if (bytes < 1) {
        return s_want (item, 1);
    }
    if (data[0] < s_revision && self->is_dealer) {
        return s_refuse (item, "its ZMTP greeting is older than any that a Dongting node sends");
    }
    if (data[0] < s_revision) {
        self->old_frames = data[0] == 0;
        uint8_t identity = self->old_frames; // the size of an empty one's frame
        dt_buffer_append (answer, (uint8_t[]){SOCKET_ROUTER, identity, 0}, 3);
        self->stage = ZMTP_SOCKET;
        return s_take (item, 1);
    }
    // A libzmq that encrypts hangs up on reading NULL, perhaps before it has sent its own mechanism. So a
    // DEALER that wants to learn that mechanism hears it first.
    if (!self->is_dealer || self->greets_at_once) {
        s_greet (answer);
    }
    self->stage = ZMTP_GREETING;
    return s_take (item, 1);
}

static int s_on_greeting (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
                          dt_buffer_t *answer)
{
    if (bytes < GREETING_BYTES) {
        return s_want (item, GREETING_BYTES);
    }
    if (memcmp (data + MECHANISM, s_null, sizeof s_null) != 0) {
        bool encrypts = memcmp (data + MECHANISM, s_curve, sizeof s_curve) == 0;
        item->fault = encrypts ? ZMTP_ENCRYPTED : ZMTP_STRANGE;
        return s_refuse (item, "it requests a security mechanism other than NULL");
    }
    if (self->is_dealer && !self->greets_at_once) {
        s_greet (answer);
    }
    if (self->is_dealer) {
        dt_buffer_append (answer, s_dealer_ready, sizeof s_dealer_ready - 1);
    } else {
        dt_buffer_append (answer, s_ready, sizeof s_ready);
    }
    self->stage = ZMTP_READY;
    return s_take (item, GREETING_BYTES);
}

static int s_on_socket (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item)
{
    if (bytes < 1) {
        return s_want (item, 1);
    }
    if (data[0] != SOCKET_REQ && data[0] != SOCKET_DEALER && data[0] != SOCKET_ROUTER) {
        return s_refuse (item, "its socket is not a DEALER, REQ or ROUTER");
    }
    self->stage = ZMTP_IDENTITY;
    return s_take (item, 1);
}

// Nobody is called by what it calls itself.
static int s_on_identity (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item)
{
    s_frame_t frame;
    int rc = s_read_header (self, data, bytes, &frame, item);
    if (rc != 1) {
        return rc;
    }
    if (frame.bytes > 255 || frame.flags) {
        return s_refuse (item, "its first frame is not an identity");
    }
    if (bytes < frame.header + frame.bytes) {
        return s_want (item, frame.header + frame.bytes);
    }
    self->stage = ZMTP_TRAFFIC;
    return s_take (item, frame.header + frame.bytes);
}

// --- commands ------------------------------------------------------------------------------------

static bool s_is_named (const uint8_t *data, size_t bytes, const char *name)
{
    size_t length = strlen (name);
    return bytes > length && data[0] == length && memcmp (data + 1, name, length) == 0;
}

static bool s_is_text (const uint8_t *data, size_t bytes, const char *text)
{
    return bytes == strlen (text) && memcmp (data, text, bytes) == 0;
}

// Names of properties are case-insensitive [ZMQ RFC 37]. strncasecmp would depend on the locale of the
// program that uses the client library.
static bool s_is_property (const uint8_t *data, size_t bytes, const char *lower_case)
{
    bool same = bytes == strlen (lower_case);
    for (size_t i = 0; same && i < bytes; i++) {
        same = (data[i] >= 'A' && data[i] <= 'Z' ? data[i] - 'A' + 'a' : data[i]) == lower_case[i];
    }
    return same;
}

// The properties of READY: names and values. False: they are none, or the socket is of a wrong type.
static bool s_is_ready (const zmtp_t *self, const uint8_t *data, size_t bytes)
{
    bool fits = true; // Socket-Type is optional
    for (size_t at = 6; at < bytes;) {
        size_t name = data[at++];
        if (bytes - at < name + 4) {
            return false;
        }
        const uint8_t *size = data + at + name;
        size_t value =
            (size_t) size[0] << 24 | (size_t) size[1] << 16 | (size_t) size[2] << 8 | size[3];
        if (bytes - at - name - 4 < value) {
            return false;
        }
        if (s_is_property (data + at, name, "socket-type")) {
            const uint8_t *type = size + 4;
            fits = s_is_text (type, value, "DEALER") || s_is_text (type, value, "ROUTER") ||
                   (!self->is_dealer && s_is_text (type, value, "REQ"));
        }
        at += name + 4 + value;
    }
    return fits;
}

static int s_on_command (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
                         dt_buffer_t *answer)
{
    if (self->stage == ZMTP_READY) {
        if (s_is_named (data, bytes, "ERROR")) {
            item->fault = s_is_named (data + 6, bytes - 6, "400") ? ZMTP_REFUSED : ZMTP_FAILED;
            return s_refuse (item, "it sent an ERROR command");
        }
        if (!s_is_named (data, bytes, "READY") || !s_is_ready (self, data, bytes)) {
            return s_refuse (item, "it did not send READY as a DEALER, REQ or ROUTER");
        }
        self->stage = ZMTP_TRAFFIC;
    } else if (s_is_named (data, bytes, "PING") && bytes >= 7) {
        size_t context = bytes - 7;
        if (context > PING_CONTEXT_BYTES_MAX) {
            return s_refuse (item, "it sent a PING that is too long");
        }
        self->patience_ms = ((uint32_t) data[5] << 8 | data[6]) * PING_TTL_UNIT_MS;
        dt_buffer_append (answer, (uint8_t[]){COMMAND, (uint8_t) (5 + context)}, 2);
        dt_buffer_append (answer, "\4PONG", 5);
        dt_buffer_append (answer, data + 7, context);
    }
    return 1; // others are for sockets that publish
}

// --- traffic -------------------------------------------------------------------------------------

static int s_skip (zmtp_t *self, size_t bytes, zmtp_item_t *item)
{
    size_t some = self->skip < bytes ? self->skip : bytes;
    self->skip -= some;
    return some ? s_take (item, some) : s_want (item, 1);
}

// A frame of a message that is none of ours. It is dropped without being whole.
static int s_drop (zmtp_t *self, const s_frame_t *frame, zmtp_item_t *item)
{
    item->kind = self->dropping ? ZMTP_NOTHING : ZMTP_DROPPED;
    self->dropping = frame->flags & MORE;
    self->delimiter = false;
    self->envelope.frames = self->envelope.bytes = 0;
    self->skip = frame->bytes;
    return s_take (item, frame->header);
}

// A frame that is not the last of its message: a part of the envelope, or the empty delimiter.
static int s_on_prefix (zmtp_t *self, const uint8_t *data, size_t bytes, const s_frame_t *frame,
                        zmtp_item_t *item)
{
    const bool envelopes =
        !self->is_dealer && protocol_envelope_fits (&self->envelope, frame->bytes);
    if (self->delimiter || (frame->bytes > 0 && !envelopes)) {
        return s_drop (self, frame, item);
    }
    const size_t whole = frame->header + frame->bytes;
    if (bytes < whole) {
        return s_want (item, whole);
    }
    if (envelopes) {
        protocol_envelope_add (&self->envelope, data + frame->header, frame->bytes);
    }
    self->delimiter = !envelopes;
    return s_take (item, whole);
}

static int s_on_frame (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
                       dt_buffer_t *answer)
{
    s_frame_t frame;
    int rc = s_read_header (self, data, bytes, &frame, item);
    if (rc != 1) {
        return rc;
    }
    bool command = frame.flags & COMMAND;
    if (command && (frame.flags & MORE || frame.bytes > ZMTP_COMMAND_BYTES_MAX)) {
        return s_refuse (item, "it sent a malformed command");
    }
    if (!command && self->stage != ZMTP_TRAFFIC) {
        return s_refuse (item, "it sent data before completing the handshake");
    }
    if (!command && self->dropping) {
        return s_drop (self, &frame, item);
    }
    if (frame.flags & MORE) {
        return s_on_prefix (self, data, bytes, &frame, item);
    }
    size_t whole = frame.header + frame.bytes;
    if (bytes < whole) {
        return s_want (item, whole);
    }
    if (command) {
        rc = s_on_command (self, data + frame.header, frame.bytes, item, answer);
        return rc == 1 ? s_take (item, whole) : rc;
    }
    item->kind = ZMTP_MESSAGE;
    item->delimiter = self->delimiter;
    item->envelope_bytes = self->envelope.bytes;
    item->data = data + frame.header;
    item->bytes = frame.bytes;
    self->delimiter = false;
    self->envelope.frames = self->envelope.bytes = 0;
    return s_take (item, whole);
}

int zmtp_next (zmtp_t *self, const uint8_t *data, size_t bytes, zmtp_item_t *item,
               dt_buffer_t *answer)
{
    *item = (zmtp_item_t){0};
    if (self->skip > 0) {
        return s_skip (self, bytes, item);
    }
    switch (self->stage) {
    case ZMTP_SIGNATURE:
        return s_on_signature (self, data, bytes, item, answer);
    case ZMTP_REVISION:
        return s_on_revision (self, data, bytes, item, answer);
    case ZMTP_GREETING:
        return s_on_greeting (self, data, bytes, item, answer);
    case ZMTP_SOCKET:
        return s_on_socket (self, data, bytes, item);
    case ZMTP_IDENTITY:
        return s_on_identity (self, data, bytes, item);
    default:
        return s_on_frame (self, data, bytes, item, answer);
    }
}
