// .env files: NAME=value, with the quotes of dotenv libraries and without expanding variables.

#include "dtkv/config/config_private.h"

#define BLANK " \t"
#define NAME  CONFIG_WORD "."

// What has a meaning between a shell's double quotes.
#define SPECIAL "\"\\$`"

static int s_read_quoted (config_reader_t *reader)
{
    uint32_t line = reader->line;
    char quote = *reader->at++;
    // Between single quotes, a shell writes a quote as '\''.
    for (char byte; (byte = *reader->at++) != quote ||
                    (quote == '\'' && config_reader_take (reader, "\\''"));) {
        if (!byte) {
            reader->line = line;
            return CONFIG_SYNTAX (reader, "the closing quote is missing");
        }
        reader->line += byte == '\n';
        bool is_escape = byte == '\\' && quote == '"' &&
                         (config_reader_take (reader, "\n") ||
                          config_reader_escape (reader, SPECIAL "nrt", &reader->text));
        dt_buffer_append (&reader->text, &byte, !is_escape);
    }
    config_reader_skip (reader, BLANK);
    if (!strchr ("#\n", *reader->at)) {
        return CONFIG_SYNTAX (
            reader, "unexpected text after the quoted value that begins on line %u", line);
    }
    return 0;
}

static int s_read_value (config_reader_t *reader)
{
    dt_buffer_clear (&reader->text);
    config_reader_skip (reader, BLANK);
    if (config_is_in (*reader->at, "\"'")) {
        return s_read_quoted (reader);
    }
    const char *start = reader->at;
    for (const char *at = start;
         *at && *at != '\n' && !(*at == '#' && config_is_in (at[-1], BLANK)); at++) {
        if (!config_is_in (*at, BLANK)) {
            reader->at = at + 1;
        }
    }
    dt_buffer_append (&reader->text, start, (size_t) (reader->at - start));
    return 0;
}

static config_span_t s_read_name (config_reader_t *reader)
{
    config_span_t name = {reader->at, strspn (reader->at, NAME)};
    reader->at += name.bytes;
    config_reader_skip (reader, BLANK);
    return name;
}

int config_env_read (config_reader_t *reader)
{
    while (config_reader_next (reader, "#")) {
        config_span_t name = s_read_name (reader);
        if (config_is_one_of (name, "export") && *reader->at != '=') {
            name = s_read_name (reader);
        }
        if (name.bytes == 0 || !config_reader_take (reader, "=")) {
            return CONFIG_SYNTAX (
                reader, "expected NAME=value, with a name of letters, digits, '_', '-' and '.'");
        }
        if (s_read_value (reader) != 0 ||
            !config_reader_add (reader, reader->root, name, CONFIG_TEXT,
                                config_span (&reader->text))) {
            return DT_ERR_INVALID;
        }
    }
    return 0;
}

// A shell that reads the output expands and runs nothing.
static void s_write_value (const config_value_t *value, dt_buffer_t *out)
{
    if (strspn (value->text, NAME "/:@%+,=") == value->bytes) {
        config_print (out, value->text);
    } else if (!strpbrk (value->text, "'\\\r")) {
        dt_buffer_printf (out, "'%s'", value->text);
    } else {
        config_print (out, "\"");
        for (const char *at = value->text; *at; at++) {
            dt_buffer_append (out, "\\", config_is_in (*at, SPECIAL "\r"));
            dt_buffer_append (out, *at == '\r' ? "r" : at, 1);
        }
        config_print (out, "\"");
    }
}

int config_env_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    for (size_t i = 0; i < document->count; i++) {
        const config_value_t *value = document->children[i];
        if (value->type == CONFIG_MAP) {
            return CONFIG_REFUSE (error, value, "the env format cannot hold a nested map");
        }
        if (value->name_bytes == 0 || strspn (value->name, NAME) != value->name_bytes) {
            return CONFIG_REFUSE (
                error, value, "the env format needs a name of letters, digits, '_', '-' and '.'");
        }
        if (config_has_controls (config_text (value), "\n\r\t")) {
            return CONFIG_REFUSE (error, value, "the env format cannot hold control characters");
        }
        dt_buffer_printf (out, "%s=", value->name);
        s_write_value (value, out);
        config_print (out, "\n");
    }
    return 0;
}
