// admin_token - tokens for the HTTP API (docs/adr/0052-a-token-is-a-sealed-client-key.md).
//
// A token is a client key of its own and a time of expiry, encrypted to the cluster's public key:
//
//     "dtt_" base64url (crypto_box_seal (version 1, expiry in ms since 1970 (big-endian), secret key))
//
// Only nodes can open it, so its holder can neither change the expiry nor use the key elsewhere.

#ifndef ADMIN_TOKEN_H
#define ADMIN_TOKEN_H

#include <stdbool.h>
#include <stdint.h>

#include "transport/security/curve_key.h"

#define ADMIN_TOKEN_PREFIX "dtt_"

enum { ADMIN_TOKEN_TEXT_BYTES = 124 }; // With the terminating zero.

typedef struct {
    curve_pair_t pair;   // Wipe it after use.
    uint64_t expires_ms; // By the wall clock of the node that gets the request.
} admin_token_t;

// Create a token with a new key pair. Sets the public key, which a principal must be given, and the
// text. Returns false if `cluster` is not a usable public key.
bool admin_token_create (const curve_key_t *cluster, uint64_t expires_ms, curve_key_t *public_key,
                         char text[ADMIN_TOKEN_TEXT_BYTES]);

// Open a token with any of the cluster's keys. Returns false if the text was changed, or was made for
// another key. Whether the token has expired or is registered is for the caller to check.
bool admin_token_open (admin_token_t *self, const char *text, size_t bytes,
                       const curve_keyring_t *cluster);

#endif // ADMIN_TOKEN_H
