#include "base/dt_base64.h"

#include <sodium.h>

#include "base/dt_error.h"

enum { VARIANT = sodium_base64_VARIANT_ORIGINAL };

int dt_base64_read (dt_buffer_t *out, const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] & 0x80) { // libsodium 1.0.18 takes such a byte for a digit.
            return DT_ERR_INVALID;
        }
    }
    const size_t most = bytes / 4 * 3;
    size_t count = 0;
    if (bytes > 0 && sodium_base642bin (dt_buffer_reserve (out, most + 1), most, text, bytes,
                                        nullptr, &count, nullptr, VARIANT) != 0) {
        return DT_ERR_INVALID;
    }
    out->bytes += count;
    return 0;
}

void dt_base64_write (dt_buffer_t *out, const void *data, size_t bytes)
{
    const size_t size = sodium_base64_encoded_len (bytes, VARIANT); // With a terminating zero.
    sodium_bin2base64 ((char *) dt_buffer_reserve (out, size), size, data, bytes, VARIANT);
    out->bytes += size - 1;
}
