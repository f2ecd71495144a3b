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

typedef struct {
    msgpack_slice_t left;
    msgpack_slice_t line; // With its line feed, if it has one.
    bool is_credential;
    dtkv_access_line_t read; // If it is one.
} s_lines_t;

static bool s_next (s_lines_t *self)
{
    if (self->left.bytes == 0) {
        return false;
    }
    const uint8_t *start = self->left.data, *end = memchr (start, '\n', self->left.bytes);
    self->line = (msgpack_slice_t){start, end ? (uint32_t) (end - start) + 1 : self->left.bytes};
    self->left = (msgpack_slice_t){start + self->line.bytes, self->left.bytes - self->line.bytes};
    self->is_credential =
        dtkv_access_text_next (&(dtkv_access_text_t){.left = self->line}, &s_limits, &self->read) &&
        s_is_credential (&self->read);
    return true;
}

static void s_append_credentials (msgpack_slice_t rule, dt_buffer_t *out)
{
    for (s_lines_t lines = {.left = rule}; s_next (&lines);) {
        if (lines.is_credential) {
            dt_buffer_append (out, lines.line.data, lines.line.bytes);
            dt_buffer_append (out, "\n", out->data[out->bytes - 1] != '\n');
        }
    }
}

static bool s_shares_credential (msgpack_slice_t rule, msgpack_slice_t later)
{
    bool shares = false;
    for (s_lines_t lines = {.left = rule}; !shares && s_next (&lines);) {
        shares = lines.is_credential && s_has (later, &lines.read);
    }
    return shares;
}

backup_revoked_t backup_drop_revoked (msgpack_slice_t rule, msgpack_slice_t later, bool may_replace,
                                      dt_buffer_t *out)
{
    may_replace = may_replace && !s_shares_credential (rule, later);
    backup_revoked_t done = BACKUP_REVOKED_NONE;
    for (s_lines_t lines = {.left = rule}; s_next (&lines);) {
        if (!lines.is_credential || s_has (later, &lines.read)) {
            dt_buffer_append (out, lines.line.data, lines.line.bytes);
        } else if (done == BACKUP_REVOKED_NONE) {
            const size_t bytes = out->bytes;
            s_append_credentials (may_replace ? later : (msgpack_slice_t){}, out);
            done = out->bytes > bytes ? BACKUP_REVOKED_REPLACED : BACKUP_REVOKED_DROPPED;
        }
    }
    return done;
}
