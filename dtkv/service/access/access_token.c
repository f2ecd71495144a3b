#include "dtkv/service/access/access_token.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_quantity.h"
#include "dtkv/service/service_retry.h"

enum {
    LINE_BYTES = 300,
    TOKEN_VERSION = 1,
    EXPIRY_AT = 1,
    SECRET_AT = EXPIRY_AT + 8,
    PLAIN_BYTES = SECRET_AT + CURVE_KEY_BYTES,
    SEALED_BYTES = PLAIN_BYTES + crypto_box_SEALBYTES,
    PREFIX_BYTES = sizeof ACCESS_TOKEN_PREFIX - 1,
    ALPHABET = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
};

_Static_assert (PREFIX_BYTES + sodium_base64_ENCODED_LEN (SEALED_BYTES, ALPHABET) ==
                    ACCESS_TOKEN_TEXT_BYTES,
                "the text has a fixed length");

bool access_token_create (const curve_key_t *cluster, uint64_t expires_ms, curve_key_t *public_key,
                          char text[ACCESS_TOKEN_TEXT_BYTES])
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
        memcpy (text, ACCESS_TOKEN_PREFIX, sizeof ACCESS_TOKEN_PREFIX);
        sodium_bin2base64 (text + PREFIX_BYTES, ACCESS_TOKEN_TEXT_BYTES - PREFIX_BYTES, sealed,
                           sizeof sealed, ALPHABET);
    }
    return is_sealed;
}

bool access_token_open (access_token_t *self, const char *text, size_t bytes,
                        const curve_keyring_t *cluster)
{
    uint8_t plain[PLAIN_BYTES], sealed[SEALED_BYTES];
    if (bytes != ACCESS_TOKEN_TEXT_BYTES - 1 ||
        memcmp (text, ACCESS_TOKEN_PREFIX, PREFIX_BYTES) != 0 || sodium_init () < 0 ||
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

// Lines that concern tokens are short, so others may be cut.
static bool s_next_line (dt_bytes_t *rule, char line[LINE_BYTES])
{
    dt_bytes_t taken;
    return access_next_line (rule, &taken) &&
           snprintf (line, LINE_BYTES, "%.*s", (int) taken.bytes, (const char *) taken.data) >= 0;
}

bool access_token_read_record (const char *line, access_record_t *record)
{
    int id_end = 0;
    *record = (access_record_t){0};
    if (sscanf (line, "role token:%16[0-9a-f]:%n", record->id, &id_end) != 1 || id_end == 0 ||
        strlen (record->id) != ACCESS_TOKEN_ID_DIGITS) {
        return false;
    }
    const char *rest = line + id_end;
    if (dt_quantity_digits (&rest, UINT64_MAX, &record->expires_ms) != 0 || *rest != ':') {
        return false;
    }
    snprintf (record->name, sizeof record->name, "%s", rest + 1);
    return true;
}

// Returns whether the rule has a key that begins with `id`, and sets `line` to that line.
static bool s_find_key (dt_bytes_t rule, const char *id, char line[LINE_BYTES])
{
    while (s_next_line (&rule, line)) {
        if (strncmp (line, "key ", 4) == 0 && strncmp (line + 4, id, ACCESS_TOKEN_ID_DIGITS) == 0) {
            return true;
        }
    }
    return false;
}

bool access_token_next (dt_bytes_t rule, dt_bytes_t *left, access_record_t *record)
{
    for (char line[LINE_BYTES]; s_next_line (left, line);) {
        if (access_token_read_record (line, record) && s_find_key (rule, record->id, line)) {
            return true;
        }
    }
    return false;
}

// `which` is an id or a name, or NULL for the tokens that have expired.
static void s_remove (access_rule_t *rule, const char *which, dt_buffer_t *removed)
{
    char line[LINE_BYTES];
    access_record_t record;
    dt_buffer_t before = {0};
    dt_buffer_append (&before, rule->text.data, rule->text.bytes);
    dt_buffer_clear (removed);
    for (dt_bytes_t left = dt_bytes (before.data, before.bytes); s_next_line (&left, line);) {
        if (access_token_read_record (line, &record) &&
            (which ? strcmp (which, record.id) == 0 || strcmp (which, record.name) == 0
                   : record.expires_ms <= service_wall_ms ())) {
            (void) access_rule_remove (rule, line);
            while (s_find_key (dt_bytes (rule->text.data, rule->text.bytes), record.id, line) &&
                   access_rule_remove (rule, line)) {
                // A rule that was edited by hand may repeat the line.
            }
            dt_buffer_append (removed, &record, sizeof record);
        }
    }
    dt_buffer_deinit (&before);
}

void access_token_register (access_rule_t *rule, const curve_key_t *key, access_record_t *record)
{
    char line[LINE_BYTES], digits[CURVE_KEY_TEXT_BYTES];
    dt_buffer_t expired = {0};
    memcpy (record->id, curve_key_text (key, digits), ACCESS_TOKEN_ID_DIGITS);
    while (access_rule_change (rule) && rule->exists) {
        s_remove (rule, NULL, &expired);
        snprintf (line, sizeof line, "key %s", digits);
        (void) access_rule_add (rule, line);
        snprintf (line, sizeof line, "role token:%s:%" PRIu64 ":%s", record->id, record->expires_ms,
                  record->name);
        (void) access_rule_add (rule, line);
    }
    dt_buffer_deinit (&expired);
}

void access_token_revoke (access_rule_t *rule, const char *which, dt_buffer_t *removed)
{
    while (access_rule_change (rule)) {
        s_remove (rule, which, removed);
        if (removed->bytes == 0) {
            break;
        }
    }
}
