#include "transport/zmtp/zmtp_opening.h"

#include <string.h>

#include "transport/security/pending_handshakes.h"

enum { AT_SIGNATURE_END = 9, AT_MAJOR = 10, AT_MECHANISM = 12, AT_FLAGS = 64, FLAG_LONG = 2 };

const uint8_t zmtp_opening_prompt[ZMTP_OPENING_PROMPT_BYTES] = {0xff, [8] = 1, 0x7f, 3};

void zmtp_opening_add (zmtp_opening_t *self, const uint8_t *data, size_t bytes)
{
    if (self->received < sizeof self->head) {
        size_t space = sizeof self->head - (size_t) self->received;
        memcpy (self->head + self->received, data, bytes < space ? bytes : space);
    }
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
    if (self->received < sizeof self->head || !(self->head[AT_FLAGS] & FLAG_LONG)) {
        return false;
    }
    uint64_t bytes = 0;
    for (size_t i = AT_FLAGS + 1; i < sizeof self->head; i++) {
        bytes = bytes << 8 | self->head[i];
    }
    return bytes > PENDING_HANDSHAKE_BYTES_MAX;
}
