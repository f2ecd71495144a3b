#include "dtkv/service/cluster/admin_token.h"

#include <sodium.h>

#include "base/dt_assert.h"

enum {
    TOKEN_VERSION = 1,
    EXPIRY_AT = 1,
    SECRET_AT = EXPIRY_AT + 8,
    PLAIN_BYTES = SECRET_AT + CURVE_KEY_BYTES,
    SEALED_BYTES = PLAIN_BYTES + crypto_box_SEALBYTES,
    PREFIX_BYTES = sizeof ADMIN_TOKEN_PREFIX - 1,
    ALPHABET = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
};

_Static_assert(PREFIX_BYTES + sodium_base64_ENCODED_LEN (SEALED_BYTES, ALPHABET) ==
                   ADMIN_TOKEN_TEXT_BYTES,
               "the text has a fixed length");

bool admin_token_create (const curve_key_t *cluster, uint64_t expires_ms, curve_key_t *public_key,
                         char text[ADMIN_TOKEN_TEXT_BYTES])
{
    uint8_t plain[PLAIN_BYTES] = {TOKEN_VERSION}, sealed[SEALED_BYTES];
    const int started = sodium_init ();
    dt_assert (started >= 0);
    for (int i = EXPIRY_AT; i < SECRET_AT; i++) {
        plain[i] = (uint8_t) (expires_ms >> 8 * (SECRET_AT - 1 - i));
    }
    const bool is_sealed = crypto_box_keypair (public_key->bytes, plain + SECRET_AT) == 0 &&
                           crypto_box_seal (sealed, plain, sizeof plain, cluster->bytes) == 0;
    sodium_memzero (plain, sizeof plain);
    if (is_sealed) {
        memcpy (text, ADMIN_TOKEN_PREFIX, sizeof ADMIN_TOKEN_PREFIX);
        sodium_bin2base64 (text + PREFIX_BYTES, ADMIN_TOKEN_TEXT_BYTES - PREFIX_BYTES, sealed,
                           sizeof sealed, ALPHABET);
    }
    return is_sealed;
}

bool admin_token_open (admin_token_t *self, const char *text, size_t bytes,
                       const curve_keyring_t *cluster)
{
    uint8_t plain[PLAIN_BYTES], sealed[SEALED_BYTES];
    if (bytes != ADMIN_TOKEN_TEXT_BYTES - 1 ||
        memcmp (text, ADMIN_TOKEN_PREFIX, PREFIX_BYTES) != 0 || sodium_init () < 0 ||
        sodium_base642bin (sealed, sizeof sealed, text + PREFIX_BYTES, bytes - PREFIX_BYTES, NULL,
                           NULL, NULL, ALPHABET) != 0) {
        return false;
    }
    bool is_open = false;
    for (size_t i = 0; i < cluster->count && !is_open; i++) {
        const curve_pair_t *pair = &cluster->pairs[i];
        is_open = crypto_box_seal_open (plain, sealed, sizeof sealed, pair->public_key.bytes,
                                        pair->secret_key.bytes) == 0;
    }
    is_open = is_open && plain[0] == TOKEN_VERSION &&
              crypto_scalarmult_base (self->pair.public_key.bytes, plain + SECRET_AT) == 0;
    if (is_open) {
        memcpy (self->pair.secret_key.bytes, plain + SECRET_AT, CURVE_KEY_BYTES);
        self->expires_ms = 0;
        for (int i = EXPIRY_AT; i < SECRET_AT; i++) {
            self->expires_ms = self->expires_ms << 8 | plain[i];
        }
    }
    sodium_memzero (plain, sizeof plain);
    return is_open;
}
