// INI files. There is no standard; docs/FORMATS.md describes this dialect.

#include "dtkv/config/config_private.h"

#define BLANK " \t\f"

// True if only blanks and a comment are left on the line.
static bool s_is_finished (const char *at)
{
    return strchr (";#\n", at[strspn (at, BLANK)]) != NULL;
}

// Read up to one of `ends` or a comment. In `color = #fff` there is no comment.
static config_span_t s_read_until (config_reader_t *reader, const char *ends)
{
    const char *start = reader->at;
    const char *at = start;
    while (!strchr (ends, *at) &&
           !(config_is_in (*at, BLANK) &&
             (at[1] == ';' || (at[1] == '#' && strchr (BLANK "\n", at[2]))))) {
        at++;
    }
    reader->at = at;
    return config_trim (start, at);
}

// Append the rest of the line to the reader's text.
static void s_read_line (config_reader_t *reader)
{
    const char *open = reader->at + strspn (reader->at, BLANK);
    config_span_t text = s_read_until (reader, "\n");
    if (config_is_in (*open, "\"'")) {
        size_t bytes = strcspn (open + 1, *open == '"' ? "\"\n" : "'\n");
        if (open[bytes + 1] == *open && s_is_finished (open + bytes + 2)) {
            text = (config_span_t){open + 1, bytes};
            reader->at = open + bytes + 2;
        }
    }
    dt_buffer_append (&reader->text, text.data, text.bytes);
}

static size_t s_indent (const config_reader_t *reader, const char *file_start)
{
    const char *at = reader->at;
    while (at > file_start && at[-1] != '\n') {
        at--;
    }
    return (size_t) (reader->at - at);
}

// Read a value and the lines that continue it, which are indented more than its name.
static int s_read_value (config_reader_t *reader, const char *file_start, size_t indent)
{
    s_read_line (reader);
    bool began_empty = reader->text.bytes == 0;
    while (config_reader_next (reader, ";#") && s_indent (reader, file_start) > indent) {
        bool looks_like_entry =
            *reader->at == '[' || reader->at[strcspn (reader->at, "=\"'\n")] == '=';
        if (looks_like_entry && !began_empty) {
            return CONFIG_SYNTAX (reader,
                                  "this indented line could be a new entry or continue the value "
                                  "above; remove the indentation or put the line in quotes");
        }
        config_print (&reader->text, "\n");
        s_read_line (reader);
    }
    return 0;
}

static int s_read_entry (config_reader_t *reader, config_value_t *section, const char *file_start)
{
    uint32_t first_line = reader->line;
    size_t indent = s_indent (reader, file_start);
    config_span_t name = s_read_until (reader, "=:\n");
    bool has_value = config_is_in (*reader->at, "=:");
    if (name.bytes == 0 || (!has_value && strspn (name.data, CONFIG_WORD ".") != name.bytes)) {
        return CONFIG_SYNTAX (reader, "expected name = value or [section]");
    }
    dt_buffer_clear (&reader->text);
    reader->at += has_value;
    if (!has_value) {
        config_print (&reader->text, "null");
    } else if (s_read_value (reader, file_start, indent) != 0) {
        return DT_ERR_INVALID;
    }
    uint32_t next_line = reader->line;
    reader->line = first_line;
    const config_value_t *value = config_reader_add (
        reader, section, name, has_value ? CONFIG_TEXT : CONFIG_NULL, config_span (&reader->text));
    reader->line = next_line;
    return value ? 0 : DT_ERR_INVALID;
}

static int s_read_section (config_reader_t *reader, config_value_t **section)
{
    config_span_t name = s_read_until (reader, "]\n");
    if (!config_reader_take (reader, "]") || !s_is_finished (reader->at)) {
        return CONFIG_SYNTAX (reader,
                              "expected ']' and the end of the line after the section's name");
    }
    *section = config_reader_add (reader, reader->root, name, CONFIG_MAP, CONFIG_EMPTY);
    return *section ? 0 : DT_ERR_INVALID;
}

int config_ini_read (config_reader_t *reader)
{
    const char *file_start = reader->at;
    config_value_t *section = reader->root;
    int rc = 0;
    while (rc == 0 && config_reader_next (reader, ";#")) {
        rc = config_reader_take (reader, "[") ? s_read_section (reader, &section)
                                              : s_read_entry (reader, section, file_start);
    }
    return rc;
}

static void s_write_lines (const config_value_t *value, bool is_quoted, dt_buffer_t *out)
{
    dt_buffer_printf (out, value->type == CONFIG_MAP ? "[%s]" : "%s", value->name);
    for (size_t at = 0; value->type == CONFIG_TEXT && at <= value->bytes;) {
        const char *line = value->text + at;
        size_t bytes = strcspn (line, "\n");
        const char *quote = !is_quoted ? "" : memchr (line, '"', bytes) ? "'" : "\"";
        config_print (out, at ? "\n   " : " =");
        if (bytes > 0 || is_quoted) {
            dt_buffer_printf (out, " %s%.*s%s", quote, (int) bytes, line, quote);
        }
        at += bytes + 1;
    }
    config_print (out, "\n");
}

static bool s_reads_back (const config_value_t *value, const void *data, size_t bytes)
{
    config_value_t *document = NULL;
    config_error_t error;
    if (config_read (CONFIG_FORMAT_INI, NULL, data, bytes, &document, &error) != 0) {
        return false;
    }
    const config_value_t *read = config_value_get (document, value->name);
    bool is_same = read && read->type == value->type && strcmp (read->text, value->text) == 0;
    config_value_destroy (&document);
    return is_same;
}

// Write an entry or a section's header. INI has no escapes, so the reader decides what fits.
static int s_write_entry (const config_value_t *value, dt_buffer_t *out, config_error_t *error)
{
    if (config_has_controls (config_name (value), "\t") ||
        config_has_controls (config_text (value), "\n\t")) {
        return CONFIG_REFUSE (error, value, "the ini format cannot hold control characters");
    }
    size_t start = out->bytes;
    for (int attempt = 0; attempt < 2; attempt++) {
        out->bytes = start;
        s_write_lines (value, attempt > 0, out);
        if (s_reads_back (value, out->data + start, out->bytes - start)) {
            return 0;
        }
    }
    return CONFIG_REFUSE (
        error, value, "the ini format cannot hold this name or value, because it has no escapes");
}

int config_ini_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < document->count; i++) {
        if (document->children[i]->type != CONFIG_MAP) {
            rc = s_write_entry (document->children[i], out, error);
        }
    }
    for (size_t i = 0; rc == 0 && i < document->count; i++) {
        const config_value_t *section = document->children[i];
        if (section->type == CONFIG_MAP) {
            config_print (out, out->bytes ? "\n" : "");
            rc = s_write_entry (section, out, error);
        }
        for (size_t k = 0; rc == 0 && k < section->count; k++) {
            const config_value_t *value = section->children[k];
            rc = value->type == CONFIG_MAP
                     ? CONFIG_REFUSE (error, value,
                                      "the ini format cannot hold a map inside a section")
                     : s_write_entry (value, out, error);
        }
    }
    return rc;
}
