#include "dtkv/cli/files/dtctl_changes_show.h"

#include <string.h>

static void s_begin_line (dtctl_t *dtctl, const char *indent, char mark)
{
    const char *color = mark == '+' ? "\033[32m" : mark == '-' ? "\033[31m" : "\033[33m";
    dtctl_output_simple (dtctl->out, "%s%s%c ", dtctl->color_out ? color : "", indent, mark);
}

static void s_end_line (dtctl_t *dtctl)
{
    dtctl_output_simple (dtctl->out, "%s\n", dtctl->color_out ? "\033[0m" : "");
}

static void s_show_lines (dtctl_t *dtctl, char mark, const char *at, const char *end)
{
    while (at < end) {
        const char *newline = memchr (at, '\n', (size_t) (end - at));
        s_begin_line (dtctl, "    ", mark);
        dtctl_output_simple_shown (dtctl->out, at, (size_t) ((newline ? newline : end) - at));
        dtctl_output_simple (dtctl->out, "%s", newline ? "" : "\t(no newline)");
        s_end_line (dtctl);
        at = newline ? newline + 1 : end;
    }
}

// Show two texts from the first line that differs to the last.
static void s_show_texts (dtctl_t *dtctl, dt_bytes_t before, dt_bytes_t after)
{
    const char *a = before.data, *b = after.data;
    const size_t shorter = before.bytes < after.bytes ? before.bytes : after.bytes;
    size_t head = 0, tail = 0;
    for (size_t i = 0; i < shorter && a[i] == b[i]; i++) {
        head = a[i] == '\n' ? i + 1 : head;
    }
    for (size_t i = 0; head + i <= shorter; i++) {
        // The start of a text counts as the end of a line.
        const char *last_a = i < before.bytes ? &a[before.bytes - 1 - i] : "\n";
        const char *last_b = i < after.bytes ? &b[after.bytes - 1 - i] : "\n";
        if (*last_a != *last_b) {
            break;
        }
        tail = *last_a == '\n' ? i : tail;
    }
    s_show_lines (dtctl, '-', a + head, a + before.bytes - tail);
    s_show_lines (dtctl, '+', b + head, b + after.bytes - tail);
}

static void s_show_value (dtctl_t *dtctl, const document_entry_t *entry)
{
    if (entry && !entry->is_directory) {
        dtctl_output_simple (dtctl->out, "\t");
        dtctl_output_simple_shown (dtctl->out, entry->value.data, entry->value.bytes);
    }
}

static void s_simple (dtctl_t *dtctl, dt_bytes_t path, const document_change_t *change,
                      bool with_values)
{
    const document_entry_t *before = change->before, *after = change->after;
    const bool by_lines = before && after &&
                          memchr (before->value.data, '\n', before->value.bytes) &&
                          memchr (after->value.data, '\n', after->value.bytes);
    s_begin_line (dtctl, "", *(!before ? "+" : !after ? "-" : "~"));
    dtctl_output_simple_shown (dtctl->out, path.data, path.bytes);
    dtctl_output_simple (dtctl->out, "%s", document_change_entry (change)->is_directory ? "." : "");
    if (with_values && !by_lines) {
        s_show_value (dtctl, before);
        s_show_value (dtctl, after);
    }
    if (before && after && before->type != after->type) {
        dtctl_output_simple (dtctl->out, "\t(%s -> %s)", config_type_name (before->type),
                             config_type_name (after->type));
    }
    s_end_line (dtctl);
    if (with_values && by_lines) {
        s_show_texts (dtctl, before->value, after->value);
    }
}

static void s_record_value (dtctl_t *dtctl, const char *name, const document_entry_t *entry)
{
    if (entry && !entry->is_directory) {
        dtctl_output_bytes (dtctl->out, name, entry->value.data, entry->value.bytes);
    } else {
        dtctl_output_null (dtctl->out, name);
    }
}

static void s_record_type (dtctl_t *dtctl, const char *name, const document_entry_t *entry)
{
    if (entry) {
        dtctl_output_text (dtctl->out, name, config_type_name (entry->type));
    } else {
        dtctl_output_null (dtctl->out, name);
    }
}

void dtctl_change_show (dtctl_t *dtctl, dt_bytes_t path, const document_change_t *change)
{
    const bool with_values = !dtctl_args_has (&dtctl->args, "keys-only");
    s_simple (dtctl, path, change, with_values);
    dtctl_output_begin (dtctl->out);
    dtctl_output_text (dtctl->out, "change",
                       !change->before  ? "created"
                       : !change->after ? "removed"
                                        : "changed");
    dtctl_output_bytes (dtctl->out, "path", path.data, path.bytes);
    dtctl_output_bool (dtctl->out, "directory", document_change_entry (change)->is_directory);
    s_record_value (dtctl, "before", with_values ? change->before : NULL);
    s_record_value (dtctl, "after", with_values ? change->after : NULL);
    s_record_type (dtctl, "before_type", change->before);
    s_record_type (dtctl, "after_type", change->after);
    dtctl_output_end (dtctl->out);
}
