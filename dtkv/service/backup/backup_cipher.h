// backup_cipher - the keys of an encrypted backup. All cryptography is libsodium's.
//
// Each backup has a random backup key. The manifest holds that key once for each recipient, in a
// sealed box for the recipient's public key. Each file, and the secret part of the manifest, is
// encrypted with a key of its own, which is derived from the backup key and the file's name. So a
// file cannot be decrypted under another name, or as a part of another backup.

#ifndef BACKUP_CIPHER_H
#define BACKUP_CIPHER_H

#include "dtkv/service/backup/backup_source.h"
#include "transport/security/curve_key.h"

enum {
    BACKUP_RECIPIENTS_MAX = 16,
    BACKUP_KEY_BYTES = 32,
    BACKUP_SEALED_KEY_BYTES = BACKUP_KEY_BYTES + 48,
};

// Whoever holds one wipes it with curve_wipe.
typedef struct {
    uint8_t bytes[BACKUP_KEY_BYTES];
} backup_key_t;

typedef struct {
    curve_key_t public_key;
    uint8_t sealed_key[BACKUP_SEALED_KEY_BYTES]; // The backup key, encrypted to public_key.
} backup_recipient_t;

// Make libsodium ready. This may be called any number of times, on any thread.
void backup_cipher_init (void);

void backup_key_generate (backup_key_t *self);

// The key for the file with this name.
void backup_key_derive (const backup_key_t *self, const char *name, backup_key_t *derived);

// Encrypt the key to a public key. DT_ERR_INVALID: nothing can be encrypted to that public key.
int backup_key_seal (const backup_key_t *self, const curve_key_t *public_key,
                     backup_recipient_t *recipient);

// Recover the key. DT_ERR_PERMISSION: the keyring has no secret key of any of the recipients.
int backup_key_unseal (backup_key_t *self, const backup_recipient_t *recipients, size_t count,
                       const curve_keyring_t *keyring);

// Encrypt or decrypt a short text in one piece, and append the result to `out`. DT_ERR_CORRUPT: the
// text was changed, or was encrypted with another key.
void backup_key_encrypt (const backup_key_t *self, const dt_buffer_t *text, dt_buffer_t *out);
int backup_key_decrypt (const backup_key_t *self, const dt_buffer_t *text, dt_buffer_t *out);

#endif // BACKUP_CIPHER_H
