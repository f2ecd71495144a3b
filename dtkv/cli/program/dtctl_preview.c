#include "dtkv/cli/program/dtctl_preview.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/config/config_repeats.h"

#define S_MASK "********"

// Beyond this, all lines between the first and the last difference are shown as replaced.
enum { S_CELLS_MAX = 16 << 20 };

typedef struct {
    const char *data;
    size_t bytes; // With the newline, if there is one.
} s_line_t;

typedef struct {
    s_line_t *lines;
    size_t count;
} s_text_t;

// The sets are maps whose names are their members.
typedef struct {
    s_text_t before, after;
    config_value_t *public_lines; // NULL: there are no secrets.
    config_value_t *public_words; // The first words of the public lines.
    config_value_t *secret_words; // The first words of the other new lines.
    config_value_t *secrets;      // A list of the secret values.
    bool has_removed;             // A secret is gone, so any old line may hold it.
    dt_buffer_t *out;
} s_diff_t;

static s_text_t s_split (const dt_buffer_t *text)
{
    dt_buffer_t lines = {0};
    for (size_t at = 0; text && at < text->bytes;) {
        const char *start = (const char *) text->data + at;
        const char *end = memchr (start, '\n', text->bytes - at);
        const s_line_t line = {start, end ? (size_t) (end + 1 - start) : text->bytes - at};
        dt_buffer_append (&lines, &line, sizeof line);
        at += line.bytes;
    }
    return (s_text_t){(s_line_t *) lines.data, lines.bytes / sizeof (s_line_t)};
}

static bool s_equal (s_line_t one, s_line_t other)
{
    return one.bytes == other.bytes && memcmp (one.data, other.data, one.bytes) == 0;
}

// With the indentation before it.
static s_line_t s_first_word (s_line_t line)
{
    size_t bytes = 0;
    while (bytes < line.bytes && strchr (" \t", line.data[bytes])) {
        bytes++;
    }
    while (bytes < line.bytes && !strchr (" \t\n=:", line.data[bytes])) {
        bytes++;
    }
    return (s_line_t){line.data, bytes};
}

static bool s_has (const config_value_t *set, s_line_t member)
{
    return config_value_find (set, member.data, member.bytes) != NULL;
}

static void s_add (config_value_t *set, s_line_t member)
{
    if (!s_has (set, member)) {
        config_value_put (set, member.data, member.bytes, config_value_new (CONFIG_TEXT, NULL, 0));
    }
}

// Move the secret values below a container to a list, and put the mask in their place.
static void s_take_secrets (config_value_t *self, bool is_secret, config_value_t *secrets)
{
    for (size_t i = 0; i < self->count; i++) {
        config_value_t *child = self->children[i];
        const bool hides = is_secret || (child->marks & PROTOCOL_MARK_SECRET);
        if (config_value_is_container (child)) {
            s_take_secrets (child, hides, secrets);
        } else if (hides) {
            config_value_replace (child, config_value_new (CONFIG_TEXT, S_MASK, strlen (S_MASK)));
            config_value_append (secrets, child);
        }
    }
}

static bool s_quotes_secret (const s_diff_t *self, s_line_t line)
{
    bool found = false;
    for (size_t i = 0; !found && i < self->secrets->count; i++) {
        const config_value_t *secret = self->secrets->children[i];
        found = secret->bytes > 0 && memmem (line.data, line.bytes, secret->text, secret->bytes);
    }
    return found;
}

// If the template fails with the other secrets, no line is public.
static void s_find_public (s_diff_t *self, const dtctl_preview_t *preview)
{
    config_value_t *masked = config_value_copy (preview->document);
    const bool is_secret = preview->secrecy.is_whole || (masked->marks & PROTOCOL_MARK_SECRET);
    self->secrets = config_value_new (CONFIG_LIST, NULL, 0);
    config_repeats_share_secrets (masked, masked);
    s_take_secrets (masked, is_secret, self->secrets);
    self->has_removed = preview->secrecy.has_removed;
    if (self->secrets->count > 0 || is_secret || self->has_removed ||
        preview->secrecy.is_past_lost) {
        dt_buffer_t output = {0};
        config_error_t error;
        const bool is_filled =
            config_value_is_container (masked) &&
            dtctl_template_fill (preview->template, masked, &output, &error) == 0;
        const s_text_t text = s_split (is_filled ? &output : NULL);
        self->public_lines = config_value_new (CONFIG_MAP, NULL, 0);
        self->public_words = config_value_new (CONFIG_MAP, NULL, 0);
        self->secret_words = config_value_new (CONFIG_MAP, NULL, 0);
        for (size_t i = 0; i < text.count; i++) {
            s_add (self->public_lines, text.lines[i]);
            s_add (self->public_words, s_first_word (text.lines[i]));
            if (memmem (text.lines[i].data, text.lines[i].bytes, S_MASK, strlen (S_MASK))) {
                s_add (self->secret_words, s_first_word (text.lines[i]));
            }
        }
        for (size_t i = 0; i < self->after.count; i++) {
            if (!s_has (self->public_lines, self->after.lines[i])) {
                s_add (self->secret_words, s_first_word (self->after.lines[i]));
            }
        }
        free (text.lines);
        dt_buffer_deinit (&output);
    }
    config_value_destroy (&masked);
}

static void s_show_line (const s_diff_t *self, char sign, s_line_t line)
{
    const s_line_t word = s_first_word (line);
    const bool has_public_word = s_has (self->public_words, word);
    const bool is_public = !self->public_lines || s_has (self->public_lines, line) ||
                           (sign == '-' && !self->has_removed && has_public_word &&
                            !s_has (self->secret_words, word) && !s_quotes_secret (self, line));
    const bool has_end = line.data[line.bytes - 1] == '\n';
    const size_t bytes = is_public ? line.bytes - has_end : has_public_word ? word.bytes : 0;
    dt_buffer_append (self->out, &sign, 1);
    dt_buffer_append (self->out, line.data, bytes);
    dt_buffer_printf (self->out, "%s\n%s",
                      is_public ? ""
                      : bytes   ? " " S_MASK
                                : S_MASK,
                      has_end ? "" : "\\ No newline at end of file\n");
}

// The lines from `old` to `old_end` are replaced by those from `fresh` to `fresh_end`.
static void s_show_hunk (const s_diff_t *self, size_t old, size_t old_end, size_t fresh,
                         size_t fresh_end)
{
    if (old < old_end || fresh < fresh_end) {
        dt_buffer_printf (self->out, "@@ -%zu,%zu +%zu,%zu @@\n", old + (old < old_end),
                          old_end - old, fresh + (fresh < fresh_end), fresh_end - fresh);
    }
    while (old < old_end) {
        s_show_line (self, '-', self->before.lines[old++]);
    }
    while (fresh < fresh_end) {
        s_show_line (self, '+', self->after.lines[fresh++]);
    }
}

// Keep the longest common subsequence of the lines from `start` on.
static void s_compare (const s_diff_t *self, size_t start, size_t rows, size_t columns)
{
    const s_line_t *old = self->before.lines + start, *fresh = self->after.lines + start;
    const size_t width = columns + 1;
    uint16_t *common = dt_zalloc ((rows + 1) * width, sizeof *common);
    for (size_t i = rows; i-- > 0;) {
        for (size_t j = columns; j-- > 0;) {
            uint16_t *cell = &common[i * width + j];
            *cell = s_equal (old[i], fresh[j]) ? (uint16_t) (cell[width + 1] + 1)
                    : cell[width] > cell[1]    ? cell[width]
                                               : cell[1];
        }
    }
    size_t shown_i = 0, shown_j = 0;
    for (size_t i = 0, j = 0; i < rows && j < columns;) {
        if (s_equal (old[i], fresh[j])) {
            s_show_hunk (self, start + shown_i, start + i, start + shown_j, start + j);
            shown_i = ++i;
            shown_j = ++j;
        } else if (common[(i + 1) * width + j] > common[i * width + j + 1]) {
            i++;
        } else {
            j++;
        }
    }
    s_show_hunk (self, start + shown_i, start + rows, start + shown_j, start + columns);
    free (common);
}

bool dtctl_preview (const dtctl_preview_t *self, dt_buffer_t *out)
{
    s_diff_t diff = {.before = s_split (self->before), .after = s_split (self->after), .out = out};
    const s_line_t *old = diff.before.lines, *fresh = diff.after.lines;
    size_t start = 0, old_end = diff.before.count, fresh_end = diff.after.count;
    while (start < old_end && start < fresh_end && s_equal (old[start], fresh[start])) {
        start++;
    }
    while (start < old_end && start < fresh_end &&
           s_equal (old[old_end - 1], fresh[fresh_end - 1])) {
        old_end--;
        fresh_end--;
    }
    if (!self->reveals) {
        s_find_public (&diff, self);
    }
    dt_buffer_printf (out, "--- %s\n+++ %s\n", self->before ? self->path : "/dev/null", self->path);
    const size_t rows = old_end - start, columns = fresh_end - start;
    if (rows > 0 && columns > 0 && rows <= S_CELLS_MAX / columns) {
        s_compare (&diff, start, rows, columns);
    } else {
        s_show_hunk (&diff, start, old_end, start, fresh_end);
    }
    free (diff.before.lines);
    free (diff.after.lines);
    config_value_destroy (&diff.public_lines);
    config_value_destroy (&diff.public_words);
    config_value_destroy (&diff.secret_words);
    config_value_destroy (&diff.secrets);
    return memmem (out->data, out->bytes, S_MASK, strlen (S_MASK)) != NULL;
}
