#include "dtkv/etcd/auth/etcd_token.h"

#include <endian.h>
#include <sodium.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_hash.h"

enum { S_SIGNATURE_BYTES = 32 };

// What precedes the name.
typedef struct {
    uint8_t signature[S_SIGNATURE_BYTES];
    uint64_t issued_s; // little-endian
} s_head_t;

static void s_sign (const etcd_users_t *users, const etcd_user_t *user, uint64_t issued_s,
                    uint8_t signature[S_SIGNATURE_BYTES])
{
    dt_assert (etcd_users_are_enabled (users));
    const uint64_t numbers[] = {htole64 (issued_s), htole64 (user->password_revision)};
    crypto_generichash_state state;
    crypto_generichash_init (&state, users->token_key.data, users->token_key.len,
                             S_SIGNATURE_BYTES);
    crypto_generichash_update (&state, (const uint8_t *) numbers, sizeof numbers);
    crypto_generichash_update (&state, (const uint8_t *) user->name, strlen (user->name));
    crypto_generichash_final (&state, signature, S_SIGNATURE_BYTES);
}

void etcd_token_write (const etcd_users_t *users, const etcd_user_t *user, int64_t now_s,
                       dt_buffer_t *out)
{
    s_head_t head = {.issued_s = htole64 ((uint64_t) now_s)};
    s_sign (users, user, (uint64_t) now_s, head.signature);
    dt_buffer_t plain = {0};
    dt_buffer_append (&plain, &head, sizeof head);
    dt_buffer_append (&plain, user->name, strlen (user->name));
    dt_buffer_append (out, ETCD_USER_TOKEN_PREFIX, strlen (ETCD_USER_TOKEN_PREFIX));
    dt_base64_write (out, plain.data, plain.bytes);
    dt_buffer_append (out, "", 1);
    dt_buffer_deinit (&plain);
}

static const etcd_user_t *s_verify (const etcd_users_t *users, const uint8_t *plain,
                                    etcd_token_t *token)
{
    const etcd_user_t *user = etcd_users_user (users, (const char *) plain + sizeof (s_head_t));
    const uint64_t issued_s = le64toh (((const s_head_t *) plain)->issued_s);
    uint8_t signature[S_SIGNATURE_BYTES];
    if (!user) {
        return NULL;
    }
    token->owner = dt_hash64 (user->name, strlen (user->name), 0);
    token->issued_s = (int64_t) issued_s;
    s_sign (users, user, issued_s, signature);
    return sodium_memcmp (signature, plain, sizeof signature) == 0 ? user : NULL;
}

const etcd_user_t *etcd_token_user (const etcd_users_t *users, const char *token,
                                    etcd_token_uses_t *uses, int64_t now_s)
{
    const char *text = token + strlen (ETCD_USER_TOKEN_PREFIX);
    const etcd_user_t *user = NULL;
    etcd_token_t checked = {.text = token};
    dt_buffer_t plain = {0};
    if (dt_base64_read (&plain, text, strlen (text)) == 0 && plain.bytes > sizeof (s_head_t)) {
        dt_buffer_append (&plain, "", 1);
        user = s_verify (users, plain.data, &checked);
    }
    dt_buffer_deinit (&plain);
    return user && etcd_token_uses_renew (uses, &checked, now_s) ? user : NULL;
}
