// etcd_key - keys of etcd as names in the store. Pure.
//
// A key of etcd is any bytes but none at all; keys are flat and in the order of their bytes. They are the
// children of one directory. A name there may have any byte but the dot, which parts segments of a path.
// So a dot is written as "-~", and whatever could then be taken for it, or would stand in the wrong place,
// is told apart by a "}":
//
//     .                               -~      10.0.0.1     10-~0-~0-~1
//     - before a byte from } on       -}      a-~b, a-é    a-}~b, a-}é
//     anything else                   itself  /app/db-1    /app/db-1
//
// - Two keys have two names: behind a "-" the name has "~" for a dot alone, and "}" only where a byte is
//   to be taken as it is.
// - Names are in the order of the keys: what stands behind a "-" is below "}", then "}" itself and what
//   it guards, in its order, then "~", the dot; and "." is the byte behind "-".
// - The name of a prefix is a prefix of the name: a byte is written by what is before it alone.
//
// So bounds of ranges become names in the same way. Text stays text, and can be typed at a shell.

#ifndef ETCD_KEY_H
#define ETCD_KEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// Append the name of a key, or of the bound of a range.
void etcd_key_encode (dt_buffer_t *name, const void *key, size_t bytes);

// Turn a name into the key that it stands for, in its place; *bytes, which never grows, is the key's then.
// False, and nothing has changed: no key has this name; somebody put it there who is no client of etcd.
bool etcd_key_decode (uint8_t *name, size_t *bytes);

// What the key and range_end of a request mean [etcd, learning/api.md].
typedef enum {
    ETCD_KEY_ONE,    // no range_end: the key alone
    ETCD_KEY_BOUNDS, // from the key to before range_end
    ETCD_KEY_TO_END, // range_end is one zero byte: from the key on
} etcd_key_span_t;

static inline etcd_key_span_t etcd_key_span (const void *range_end, size_t bytes)
{
    if (bytes == 0) {
        return ETCD_KEY_ONE;
    }
    return bytes == 1 && *(const uint8_t *) range_end == 0 ? ETCD_KEY_TO_END : ETCD_KEY_BOUNDS;
}

#endif // ETCD_KEY_H
