#include "dtkv/service/backup/backup_revoked.h"

#include <string.h>

#include "raft/session/dtkv_access_text.h"

static const dtkv_limits_t s_limits = DTKV_LIMITS_DEFAULT;

// A token is a key, and a role that only records it (dtkv/service/access/access_token.h).
static bool s_is_credential (const dtkv_access_line_t *line)
{
    static const char token[] = "token:";
    return line->kind == DTKV_ACCESS_KEY ||
           (line->kind == DTKV_ACCESS_ROLE && line->text.bytes >= strlen (token) &&
            memcmp (line->text.data, token, strlen (token)) == 0);
}

static bool s_has (msgpack_slice_t rule, const dtkv_access_line_t *wanted)
{
    dtkv_access_text_t text = {.left = rule, .of_copy = true};
    for (dtkv_access_line_t line; dtkv_access_text_next (&text, &s_limits, &line);) {
        if (line.kind == wanted->kind &&
            (line.kind == DTKV_ACCESS_KEY
                 ? memcmp (line.key, wanted->key, sizeof line.key) == 0
                 : line.text.bytes == wanted->text.bytes &&
                       memcmp (line.text.data, wanted->text.data, line.text.bytes) == 0)) {
            return true;
        }
    }
    return false;
}

bool backup_drop_revoked (msgpack_slice_t rule, msgpack_slice_t later, dt_buffer_t *out)
{
    bool has_dropped = false;
    for (uint32_t at = 0, bytes; at < rule.bytes; at += bytes) {
        const uint8_t *start = rule.data + at, *end = memchr (start, '\n', rule.bytes - at);
        bytes = end ? (uint32_t) (end - start) + 1 : rule.bytes - at;
        dtkv_access_text_t text = {.left = {start, bytes}};
        dtkv_access_line_t line;
        if (dtkv_access_text_next (&text, &s_limits, &line) && s_is_credential (&line) &&
            !s_has (later, &line)) {
            has_dropped = true;
        } else {
            dt_buffer_append (out, start, bytes);
        }
    }
    return has_dropped;
}
