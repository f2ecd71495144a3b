#include "transport/security/curve_key_read.h"

#include <string.h>

static const char s_z85[] =
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";

static const char s_strange[] = "it contains a character that is not valid in a key";

static const char *s_read_hex (curve_key_t *key, const char *text)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    for (int i = 0; i < 2 * CURVE_KEY_BYTES; i++) {
        const char *digit = strchr (digits, text[i]);
        if (!digit) {
            return s_strange;
        }
        uint8_t value = (uint8_t) (digit - digits) & 15;
        key->bytes[i / 2] = (uint8_t) (key->bytes[i / 2] << 4 | value);
    }
    return NULL;
}

static const char *s_read_z85 (curve_key_t *key, const char *text)
{
    for (int i = 0; i < CURVE_KEY_BYTES; i += 4) {
        uint64_t word = 0;
        for (int j = 0; j < 5; j++) {
            const char *digit = strchr (s_z85, *text++);
            if (!digit) {
                return s_strange;
            }
            word = word * 85 + (uint64_t) (digit - s_z85);
        }
        if (word > UINT32_MAX) {
            return "it is not a valid key: at least one of its characters is wrong";
        }
        for (int j = 3; j >= 0; j--, word >>= 8) {
            key->bytes[i + j] = (uint8_t) word;
        }
    }
    return NULL;
}

const char *curve_key_read (curve_key_t *key, const char *text)
{
    size_t length = strlen (text);
    if (length == CURVE_KEY_Z85_BYTES - 1) {
        return s_read_z85 (key, text);
    }
    if (length == CURVE_KEY_TEXT_BYTES - 1) {
        return s_read_hex (key, text);
    }
    return length == 0 ? "it is empty"
           : length < CURVE_KEY_Z85_BYTES - 1
               ? "it is truncated: a key has 40 characters, in quotes, or 64 hex digits"
               : "it is not a key: a key has 40 characters or 64 hex digits";
}

const char *curve_key_z85 (const curve_key_t *key, char text[CURVE_KEY_Z85_BYTES])
{
    char *end = text;
    for (int i = 0; i < CURVE_KEY_BYTES; i += 4) {
        uint32_t word = 0;
        for (int j = 0; j < 4; j++) {
            word = word << 8 | key->bytes[i + j];
        }
        for (int j = 4; j >= 0; j--, word /= 85) {
            end[j] = s_z85[word % 85];
        }
        end += 5;
    }
    *end = 0;
    return text;
}
