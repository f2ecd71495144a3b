// curve_key - keys for encrypted connections (ZeroMQ's CURVE), as plain bytes.
//
// Secret keys are wiped with curve_wipe when nobody needs them any more, and are never logged.

#ifndef CURVE_KEY_H
#define CURVE_KEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
    CURVE_KEY_BYTES = 32,
    CURVE_KEYRING_PAIRS = 2, // a key that is being changed, and its successor
    CURVE_KEY_TEXT_BYTES = 2 * CURVE_KEY_BYTES + 1,
};

typedef struct {
    uint8_t bytes[CURVE_KEY_BYTES];
} curve_key_t;

typedef struct {
    curve_key_t public_key;
    curve_key_t secret_key;
} curve_pair_t;

// The pairs that make a process a node of a cluster; the first is the one it shows.
typedef struct {
    curve_pair_t pairs[CURVE_KEYRING_PAIRS];
    size_t count; // 0: the cluster has no key, its connections are plain
} curve_keyring_t;

// By which a client's key is known where rules name principals (raft/session/dtkv_access.h): its first
// 8 bytes. 0 and 1 are no key's: they are nobody in particular and the local administrator.
static inline uint64_t curve_key_number (const uint8_t key[CURVE_KEY_BYTES])
{
    uint64_t number = 0;
    for (int i = 0; i < 8; i++) {
        number = number << 8 | key[i];
    }
    return number;
}

// Overwrite secrets before their memory is given back.
void curve_wipe (void *secret, size_t bytes);

// -1, 0 or 1, as memcmp; for public keys only, since how long it takes tells about both.
int curve_key_compare (const curve_key_t *one, const curve_key_t *other);

// Whether there is one: no key is all zero.
static inline bool curve_key_is_set (const curve_key_t *self)
{
    static const curve_key_t none;
    return memcmp (self, &none, sizeof none) != 0;
}

// Write a public key as people see it: 64 hex digits. Returns text.
const char *curve_key_text (const curve_key_t *key, char text[CURVE_KEY_TEXT_BYTES]);

// Whether a public key is of one of the pairs.
bool curve_keyring_has (const curve_keyring_t *self, const curve_key_t *public_key);

#endif // CURVE_KEY_H
