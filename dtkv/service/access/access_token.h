// access_token - tokens for the HTTP API (docs/design/access.md).
//
// A token is a client key of its own and a time of expiry, encrypted to the cluster's public key:
//
//     "dtt_" base64url (crypto_box_seal (version 1, expiry in ms since 1970 (big-endian), secret key))
//
// Only nodes can open it, so its holder can neither change the expiry nor use the key elsewhere.
//
// It is registered as two lines of its principal's rule. The second one is only a record: it names a
// role that does not exist, which nodes of every version ignore.
//
//     key PUBLIC-KEY
//     role token:ID:EXPIRY:NAME       ID: the key's first 16 digits. EXPIRY: ms since 1970.

#ifndef ACCESS_TOKEN_H
#define ACCESS_TOKEN_H

#include "dtkv/service/access/access_rule.h"
#include "transport/security/curve_key.h"

#define ACCESS_TOKEN_PREFIX "dtt_"

enum { ACCESS_TOKEN_TEXT_BYTES = 124 }; // With the terminating zero.

typedef struct {
    curve_pair_t pair;   // Wipe it after use.
    uint64_t expires_ms; // By the wall clock of the node that gets the request.
} access_token_t;

// Create a token with a new key pair. Sets the public key, which a principal must be given, and the
// text. Returns false if `cluster` is not a usable public key.
bool access_token_create (const curve_key_t *cluster, uint64_t expires_ms, curve_key_t *public_key,
                          char text[ACCESS_TOKEN_TEXT_BYTES]);

// Open a token with any of the cluster's keys. Returns false if the text was changed, or was made for
// another key. Whether the token has expired or is registered is for the caller to check.
bool access_token_open (access_token_t *self, const char *text, size_t bytes,
                        const curve_keyring_t *cluster);

enum { ACCESS_TOKEN_ID_DIGITS = 16, ACCESS_TOKEN_NAME_BYTES_MAX = 64 };

typedef struct {
    char id[ACCESS_TOKEN_ID_DIGITS + 1];
    uint64_t expires_ms;
    char name[ACCESS_TOKEN_NAME_BYTES_MAX + 1]; // May be empty.
} access_record_t;

// Read a line of a rule. False: it is not the record of a token.
bool access_token_read_record (const char *line, access_record_t *record);

// Take the next token off `left`, which begins as the whole rule. False: there is none.
bool access_token_next (dt_bytes_t rule, dt_bytes_t *left, access_record_t *record);

// Register a token in the rule of a principal, if that exists, and drop the tokens that have expired.
// Sets record->id.
void access_token_register (access_rule_t *rule, const curve_key_t *key, access_record_t *record);

// Revoke the tokens with this id or name, and set `removed` to their access_record_t.
void access_token_revoke (access_rule_t *rule, const char *which, dt_buffer_t *removed);

#endif // ACCESS_TOKEN_H
