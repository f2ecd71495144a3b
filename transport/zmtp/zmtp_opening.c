#include "transport/zmtp/zmtp_opening.h"

#include <string.h>

#include "transport/security/pending_handshakes.h"

enum { AT_SIGNATURE_END = 9, AT_MAJOR = 10, AT_MECHANISM = 12, AT_FLAGS = 64 };
enum { FLAG_MORE = 1, FLAG_LONG = 2, FLAG_COMMAND = 4, QUEUED_FRAME_BYTES = 64 };

const uint8_t zmtp_opening_prompt[ZMTP_OPENING_PROMPT_BYTES] = {0xff, [8] = 1, 0x7f, 3};

// The size in a long header. libzmq refuses far smaller frames than the largest size that this returns.
static uint64_t s_long_size (const uint8_t *header)
{
    uint64_t bytes = 0;
    for (size_t i = 1; i <= sizeof bytes; i++) {
        bytes = bytes << 8 | header[i];
    }
    return bytes < UINT32_MAX ? bytes : UINT32_MAX;
}

// `data` follows what was received so far.
static void s_follow_frames (zmtp_opening_t *self, const uint8_t *data, size_t bytes)
{
    const uint8_t *header = self->header;
    for (uint64_t at = self->received; self->parts_bytes <= PENDING_HANDSHAKE_BYTES_MAX; at++) {
        const uint64_t start = AT_FLAGS + self->frame_at;
        at = at > start ? at : start;
        if (at >= self->received + bytes) {
            return;
        }
        self->header[at - start] = data[at - self->received];
        const size_t header_bytes = header[0] & FLAG_LONG ? sizeof self->header : 2;
        if (at - start + 1 < header_bytes) {
            continue;
        }
        const uint64_t size = header[0] & FLAG_LONG ? s_long_size (header) : header[1];
        self->frame_at += header_bytes + size;
        if (header[0] & FLAG_MORE) {
            self->parts_bytes += QUEUED_FRAME_BYTES + size;
        } else if (!(header[0] & FLAG_COMMAND)) {
            self->parts_bytes = 0;
        }
    }
}

void zmtp_opening_add (zmtp_opening_t *self, const uint8_t *data, size_t bytes)
{
    if (self->received < sizeof self->head) {
        size_t space = sizeof self->head - (size_t) self->received;
        memcpy (self->head + self->received, data, bytes < space ? bytes : space);
    }
    s_follow_frames (self, data, bytes);
    self->received += bytes;
}

bool zmtp_opening_is_plain (const zmtp_opening_t *self)
{
    static const char name[ZMTP_OPENING_MECHANISM_BYTES - AT_MECHANISM] = "NULL";
    const uint8_t *head = self->head;
    return self->received >= ZMTP_OPENING_MECHANISM_BYTES && head[0] == 0xff &&
           (head[AT_SIGNATURE_END] & 1) && head[AT_MAJOR] >= 3 &&
           memcmp (head + AT_MECHANISM, name, sizeof name) == 0;
}

bool zmtp_opening_is_oversized (const zmtp_opening_t *self, uint64_t written)
{
    if (!zmtp_opening_is_plain (self)) {
        return written <= PENDING_HANDSHAKE_ENCRYPTED_WRITTEN_MAX &&
               self->received > PENDING_HANDSHAKE_BYTES_MAX;
    }
    // A plain handshake is a single command, and messages of any size may follow it at once.
    return self->parts_bytes > PENDING_HANDSHAKE_BYTES_MAX ||
           (self->received >= sizeof self->head && (self->head[AT_FLAGS] & FLAG_LONG) &&
            s_long_size (self->head + AT_FLAGS) > PENDING_HANDSHAKE_BYTES_MAX);
}
