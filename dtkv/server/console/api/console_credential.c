#include "dtkv/server/console/api/console_credential.h"

#include <stdio.h>
#include <strings.h>

#include "base/dt_base64.h"
#include "base/dt_calendar.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/service/access/access_token.h"
#include "transport/security/key_file.h"

// What follows "Bearer ", or "" for any other header.
static const char *s_bearer (const char *authorization)
{
    static const char scheme[] = "Bearer ";
    const size_t skipped = sizeof scheme - 1;
    if (!authorization || strncasecmp (authorization, scheme, skipped) != 0) {
        return "";
    }
    return authorization + skipped + strspn (authorization + skipped, " ");
}

static void s_write_key_file (const curve_pair_t *own, const curve_keyring_t *cluster,
                              dt_buffer_t *out)
{
    key_file_t file = {.kind = KEY_FILE_CLIENT,
                       .own = {.pairs = {*own}, .count = 1},
                       .cluster_key_count = cluster->count};
    for (size_t i = 0; i < cluster->count; i++) {
        file.cluster_keys[i] = cluster->pairs[i].public_key;
    }
    key_file_format (&file, out);
    key_file_wipe (&file);
}

static uint64_t s_who (const dt_buffer_t *text)
{
    key_file_t file;
    key_file_complaint_t why;
    const bool is_key = key_file_parse (&file, text->data, text->bytes, &why) == 0 &&
                        key_file_check (&file, KEY_FILE_CLIENT, &why) == 0;
    const uint64_t who = is_key ? curve_key_number (file.own.pairs[0].public_key.bytes) : 0;
    key_file_wipe (&file);
    return who;
}

bool console_credential_read (console_credential_t *self, const char *authorization,
                              const curve_keyring_t *cluster, int64_t now_ms,
                              char error[CONSOLE_ERROR_BYTES])
{
    const char *text = s_bearer (authorization);
    const size_t bytes = strcspn (text, " ");
    *self = (console_credential_t){0};
    if (strncmp (text, ACCESS_TOKEN_PREFIX, strlen (ACCESS_TOKEN_PREFIX)) != 0) {
        const bool is_read = bytes > 0 && dt_base64_read (&self->key_file, text, bytes) == 0;
        if (!is_read) {
            snprintf (
                error, CONSOLE_ERROR_BYTES,
                "%s: send a token from dtctl token new, or the client key file, "
                "base64-encoded, in the header Authorization: Bearer (ZeroMQ: the field token)",
                bytes > 0 ? "the token is malformed" : "a key is needed");
        }
        self->who = is_read ? s_who (&self->key_file) : 0;
        return is_read;
    }
    access_token_t token;
    if (!access_token_open (&token, text, bytes, cluster)) {
        snprintf (error, CONSOLE_ERROR_BYTES,
                  "the token is not valid: it is incomplete, or was made for another cluster or "
                  "an earlier cluster key");
        return false;
    }
    const bool is_current = (uint64_t) now_ms < token.expires_ms;
    if (is_current) {
        self->expires_ms = token.expires_ms;
        self->who = curve_key_number (token.pair.public_key.bytes);
        s_write_key_file (&token.pair, cluster, &self->key_file);
    } else {
        char moment[DT_CALENDAR_BYTES];
        dt_calendar_write (token.expires_ms, moment);
        snprintf (error, CONSOLE_ERROR_BYTES,
                  "the token expired at %.*s; get a new one with dtctl token new",
                  DT_CALENDAR_BYTES, moment);
    }
    curve_wipe (&token, sizeof token);
    return is_current;
}

bool console_credential_is_revoked (dt_client_t *client)
{
    // The store checks each request anyway, so this does not wait for a group that is down.
    const dt_call_options_t options = {.timeout_ms = 300, .read_mode = DT_READ_STALE};
    dt_result_t *result = NULL;
    dt_node_t node;
    const int code = dt_client_get (client, dt_text (DTKV_OWN_PATH), &options, &result);
    const bool is_anyone = code == DT_SUCCESS && dt_result_node (result, &node) &&
                           node.value.bytes == strlen (DTKV_ACCESS_ANYONE) &&
                           memcmp (node.value.data, DTKV_ACCESS_ANYONE, node.value.bytes) == 0;
    dt_result_free (&result);
    return is_anyone || code == DT_DENIED || code == DT_NOT_FOUND;
}

void console_credential_deinit (console_credential_t *self)
{
    if (self->key_file.data) {
        curve_wipe (self->key_file.data, self->key_file.capacity);
    }
    dt_buffer_deinit (&self->key_file);
}
