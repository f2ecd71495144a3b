#include "dtkv/etcd/store/etcd_key.h"

enum {
    S_GUARD = '}', // the next byte is itself
    S_DOT = '~',   // behind a "-": a dot
};

void etcd_key_encode (dt_buffer_t *name, const void *key, size_t bytes)
{
    const uint8_t *from = key;
    // A byte becomes two at most.
    uint8_t *to = dt_buffer_reserve (name, 2 * bytes);
    uint8_t before = 0;
    for (size_t i = 0; i < bytes; i++) {
        uint8_t byte = from[i];
        if (byte == '.') {
            *to++ = '-';
            *to++ = S_DOT;
        } else {
            if (before == '-' && byte >= S_GUARD) {
                *to++ = S_GUARD;
            }
            *to++ = byte;
        }
        before = byte;
    }
    name->bytes = (size_t) (to - name->data);
}

// Is it what etcd_key_encode makes of some key?
static bool s_is_name (const uint8_t *from, const uint8_t *end)
{
    while (from < end) {
        uint8_t byte = *from++;
        if (byte == '.') {
            return false;
        }
        if (byte != '-' || from == end || *from < S_GUARD) {
            continue;
        }
        if (*from == S_DOT) {
            from++;
        } else if (*from == S_GUARD && end - from > 1 && from[1] >= S_GUARD) {
            from += 2;
        } else {
            return false;
        }
    }
    return true;
}

bool etcd_key_decode (uint8_t *name, size_t *bytes)
{
    const uint8_t *end = name + *bytes;
    if (!s_is_name (name, end)) {
        return false;
    }
    uint8_t *to = name;
    for (const uint8_t *from = name; from < end;) {
        if (*from != '-' || end - from < 2 || from[1] < S_GUARD) {
            *to++ = *from++;
        } else if (from[1] == S_DOT) {
            *to++ = '.';
            from += 2;
        } else {
            *to++ = '-';
            *to++ = from[2];
            from += 3;
        }
    }
    *bytes = (size_t) (to - name);
    return true;
}
