#include "dtkv/service/backup/backup_cipher.h"

#include <sodium.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"

enum { OVERHEAD_BYTES = crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES };

_Static_assert (BACKUP_SEALED_KEY_BYTES == BACKUP_KEY_BYTES + crypto_box_SEALBYTES, "sealed box");
_Static_assert (BACKUP_KEY_BYTES == crypto_secretbox_KEYBYTES, "secret box");
_Static_assert (BACKUP_KEY_BYTES == crypto_secretstream_xchacha20poly1305_KEYBYTES, "stream");

void backup_cipher_init (void)
{
    int rc = sodium_init ();
    dt_assert (rc >= 0);
}

void backup_key_generate (backup_key_t *self)
{
    randombytes_buf (self->bytes, sizeof self->bytes);
}

void backup_key_derive (const backup_key_t *self, const char *name, backup_key_t *derived)
{
    int rc = crypto_generichash (derived->bytes, sizeof derived->bytes, (const uint8_t *) name,
                                 strlen (name), self->bytes, sizeof self->bytes);
    dt_assert (rc == 0);
}

int backup_key_seal (const backup_key_t *self, const curve_key_t *public_key,
                     backup_recipient_t *recipient)
{
    recipient->public_key = *public_key;
    int rc =
        crypto_box_seal (recipient->sealed_key, self->bytes, sizeof self->bytes, public_key->bytes);
    return rc == 0 ? 0 : DT_ERR_INVALID;
}

int backup_key_unseal (backup_key_t *self, const backup_recipient_t *recipients, size_t count,
                       const curve_keyring_t *keyring)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < keyring->count; j++) {
            const curve_pair_t *pair = &keyring->pairs[j];
            if (crypto_box_seal_open (self->bytes, recipients[i].sealed_key,
                                      BACKUP_SEALED_KEY_BYTES, pair->public_key.bytes,
                                      pair->secret_key.bytes) == 0) {
                return 0;
            }
        }
    }
    return DT_ERR_PERMISSION;
}

void backup_key_encrypt (const backup_key_t *self, const dt_buffer_t *text, dt_buffer_t *out)
{
    uint8_t *nonce = dt_buffer_reserve (out, OVERHEAD_BYTES + text->bytes);
    randombytes_buf (nonce, crypto_secretbox_NONCEBYTES);
    int rc = crypto_secretbox_easy (nonce + crypto_secretbox_NONCEBYTES, text->data, text->bytes,
                                    nonce, self->bytes);
    dt_assert (rc == 0);
    out->bytes += OVERHEAD_BYTES + text->bytes;
}

int backup_key_decrypt (const backup_key_t *self, const dt_buffer_t *text, dt_buffer_t *out)
{
    if (text->bytes < OVERHEAD_BYTES ||
        crypto_secretbox_open_easy (
            dt_buffer_reserve (out, text->bytes), text->data + crypto_secretbox_NONCEBYTES,
            text->bytes - crypto_secretbox_NONCEBYTES, text->data, self->bytes) != 0) {
        return DT_ERR_CORRUPT;
    }
    out->bytes += text->bytes - OVERHEAD_BYTES;
    return 0;
}
