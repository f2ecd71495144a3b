#include "transport/security/zap_request.h"

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_quantity.h"

enum { VERSION, ID, DOMAIN, ADDRESS, ROUTING_ID, MECHANISM, CREDENTIALS };

static bool s_is (const zap_frame_t *frame, const char *text)
{
    return frame->bytes == strlen (text) && memcmp (frame->data, text, frame->bytes) == 0;
}

static void s_copy_address (const zap_frame_t *frame, char address[ZAP_ADDRESS_BYTES])
{
    size_t bytes = frame->bytes < ZAP_ADDRESS_BYTES ? frame->bytes : ZAP_ADDRESS_BYTES - 1;
    for (size_t i = 0; i < bytes; i++) {
        uint8_t c = frame->data[i];
        address[i] = c > ' ' && c < 127 ? (char) c : '?';
    }
    address[bytes] = 0;
}

int zap_request_read (zap_request_t *self, const zap_frame_t *frames, size_t count)
{
    *self = (zap_request_t){0};
    if (count <= MECHANISM || !s_is (&frames[VERSION], "1.0") ||
        frames[ID].bytes > ZAP_ID_BYTES_MAX) {
        return DT_ERR_MALFORMED;
    }
    self->curve = s_is (&frames[MECHANISM], "CURVE");
    if (self->curve) {
        if (count != CREDENTIALS + 1 || frames[CREDENTIALS].bytes != CURVE_KEY_BYTES) {
            return DT_ERR_MALFORMED;
        }
        memcpy (self->key.bytes, frames[CREDENTIALS].data, CURVE_KEY_BYTES);
    } else if (!s_is (&frames[MECHANISM], "NULL")) {
        return DT_ERR_MALFORMED; // a password, say: no listener of ours takes one
    }
    self->id = frames[ID];
    self->domain = frames[DOMAIN];
    s_copy_address (&frames[ADDRESS], self->address);
    return 0;
}

bool zap_request_user (const zap_request_t *self, uint32_t *uid)
{
    static const char local[] = "localhost:";
    uint64_t number = 0;
    const char *at = self->address + sizeof local - 1;
    // A TCP address has no second colon.
    if (strncmp (self->address, local, sizeof local - 1) != 0 ||
        dt_quantity_digits (&at, UINT32_MAX, &number) != 0 || *at != ':') {
        return false;
    }
    *uid = (uint32_t) number;
    return true;
}
