// How each dialect of INI spells a value. Plain INI has no standard; docs/reference/FORMATS.md describes
// ours. The others follow PHP's parse_ini_file, MariaDB's option files and systemd.syntax(7).

#include "dtkv/service/config/config_ini.h"

#define BLANK CONFIG_INI_BLANK
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

static void s_append (config_reader_t *reader, config_span_t text)
{
    dt_buffer_append (&reader->text, text.data, text.bytes);
}

// The quote that closes the one at `open`, or else the zero or the byte of `ends` that comes first.
static const char *s_closing (const char *open, const char *ends, bool has_escapes)
{
    const char *at = open + 1;
    while (*at != *open && !strchr (ends, *at)) {
        at += has_escapes && *at == '\\' && !strchr (ends, at[1]) ? 2 : 1;
    }
    return at;
}

// Append a text in which a backslash and one of `letters` mean the byte at that place in `meanings`.
static void s_unescape (config_reader_t *reader, config_span_t text, const char *letters,
                        const char *meanings)
{
    for (const char *at = text.data, *end = at + text.bytes; at < end; at++) {
        const char *letter = *at == '\\' && at + 1 < end ? strchr (letters, at[1]) : NULL;
        dt_buffer_append (&reader->text, letter ? &meanings[letter - letters] : at, 1);
        at += letter != NULL;
    }
}

// The reverse, between quotes.
static void s_escape (const char *text, const char *quote, const char *letters,
                      const char *meanings, dt_buffer_t *out)
{
    config_print (out, quote);
    for (; *text; text++) {
        const char *meaning = strchr (meanings, *text);
        dt_buffer_append (out, "\\", meaning != NULL);
        dt_buffer_append (out, meaning ? &letters[meaning - meanings] : text, 1);
    }
    config_print (out, quote);
}

static uint8_t s_mark_of (char quote)
{
    return quote == '"' ? PROTOCOL_MARK_QUOTED : PROTOCOL_MARK_SINGLE;
}

// --- plain INI -----------------------------------------------------------------------------------

// There is no comment in `color = #fff`, or in `sh -c "a ; b"`.
config_span_t config_ini_read_until (config_reader_t *reader, const char *ends)
{
    const char *start = reader->at;
    const char *at = start;
    for (bool is_closed = true;
         !strchr (ends, *at) && !(config_is_in (*at, BLANK) &&
                                  (at[1] == ';' || (at[1] == '#' && strchr (BLANK "\n", at[2]))));
         at++) {
        if (is_closed && config_is_in (*at, "\"'") &&
            (at == start || config_is_in (at[-1], BLANK "="))) {
            const char *close = s_closing (at, ends, *at == '"');
            is_closed = *close == *at;
            at = is_closed ? close : at;
        }
    }
    reader->at = at;
    return config_trim (start, at);
}

// Append the rest of the line to the reader's text, and return its marks.
static uint8_t s_read_line (config_reader_t *reader)
{
    const char *open = reader->at + strspn (reader->at, BLANK);
    const char *close = config_is_in (*open, "\"'") ? s_closing (open, "\n", false) : NULL;
    if (close && *close == *open && config_ini_is_finished (close + 1)) {
        s_append (reader, (config_span_t){open + 1, (size_t) (close - open - 1)});
        reader->at = close + 1;
        return s_mark_of (*open);
    }
    const config_span_t text = config_ini_read_until (reader, "\n");
    s_append (reader, text);
    if (config_is_in (*reader->at, BLANK)) {
        CONFIG_NOTE (reader->options, reader->file, reader->line, NULL,
                     "the text from '%c' on is dropped as a comment, but Python's configparser "
                     "would keep it; if it is part of the value, remove the space before it",
                     reader->at[1]);
    }
    return config_has_any (text, "#;" CONFIG_PHP_SPECIAL) ? PROTOCOL_MARK_BARE : 0;
}

static size_t s_indent (const config_reader_t *reader)
{
    const char *at = reader->at;
    while (at > reader->start && at[-1] != '\n') {
        at--;
    }
    return strspn (at, BLANK);
}

// Lines that are indented more than the name continue the value.
static int s_plain_read (config_reader_t *reader, uint8_t *marks)
{
    const size_t indent = s_indent (reader);
    *marks = s_read_line (reader);
    bool began_empty = reader->text.bytes == 0;
    while (config_reader_next (reader, ";#") && s_indent (reader) > indent) {
        bool looks_like_entry =
            *reader->at == '[' || reader->at[strcspn (reader->at, "=\"'\n")] == '=';
        if (looks_like_entry && !began_empty) {
            return CONFIG_SYNTAX (reader,
                                  "this indented line could be a new entry or continue the value "
                                  "above; remove the indentation or put the line in quotes");
        }
        config_print (&reader->text, "\n");
        s_read_line (reader);
        *marks = 0;
    }
    return 0;
}

static bool s_plain_needs_quotes (const char *text)
{
    return strpbrk (text, "#;") != NULL;
}

static void s_plain_write (const char *text, const char *quote, dt_buffer_t *out)
{
    for (const char *line = text;; line++) {
        const size_t bytes = strcspn (line, "\n");
        const char *own = *quote && memchr (line, '"', bytes) ? "'" : quote;
        if (line > text) {
            config_print (out, bytes > 0 || *quote ? "\n    " : "\n   ");
        }
        dt_buffer_printf (out, "%s%.*s%s", own, (int) bytes, line, own);
        line += bytes;
        if (!*line) {
            return;
        }
    }
}

// --- PHP -----------------------------------------------------------------------------------------

#define PHP_ESCAPED "\\\"$"

// As s_closing. For the sake of "C:\dir\", a backslash does not escape the last byte of a line.
static const char *s_php_closing (const char *open, bool *has_reference)
{
    const char *at = open + 1;
    for (; *at && *at != *open; at++) {
        *has_reference |= *open == '"' && at[0] == '$' && at[1] == '{';
        at += *open == '"' && at[0] == '\\' && at[1] && !(at[1] == '"' && strchr ("\n", at[2]));
    }
    return at;
}

// What PHP computes is kept as it is written: operators, constants, ${NAME} and joined strings.
// One string with a reference loses its quotes, keeps its escapes, and is both quoted and bare.
static int s_php_read (config_reader_t *reader, uint8_t *marks)
{
    config_reader_skip (reader, BLANK);
    const char *start = reader->at, *first_close = NULL, *at = start;
    bool has_reference = false;
    for (; !strchr (";\n", *at); at++) {
        if (*at == '=') {
            return CONFIG_SYNTAX (reader, "PHP needs quotes around a value that contains '='");
        }
        if (config_is_in (*at, "\"'")) {
            at = s_php_closing (at, &has_reference);
            first_close = first_close ? first_close : at;
        }
        if (!*at) {
            return CONFIG_SYNTAX (reader, "the closing quote is missing");
        }
    }
    for (; reader->at < at; reader->at++) {
        reader->line += *reader->at == '\n';
    }
    const config_span_t text = config_trim (start, at);
    if (config_is_in (*start, "\"'") && first_close == start + text.bytes - 1) {
        s_unescape (reader, (config_span_t){start + 1, text.bytes - 2},
                    *start == '"' && !has_reference ? PHP_ESCAPED : "", PHP_ESCAPED);
        *marks = s_mark_of (*start) | (has_reference ? PROTOCOL_MARK_BARE : 0);
        return 0;
    }
    s_append (reader, text);
    const bool may_have_constant = config_has_any (text, BLANK) && config_has_any (text, UPPER);
    *marks =
        may_have_constant || config_has_any (text, CONFIG_PHP_SPECIAL) ? PROTOCOL_MARK_BARE : 0;
    return 0;
}

// One word is left to PHP, so that On and E_ALL work. So is an expression of error levels.
static bool s_php_needs_quotes (const char *text)
{
    const bool is_level = strncmp (text, "E_", 2) == 0 && !text[strspn (text, UPPER "_ &|~^()")];
    return !is_level && text[strspn (text, CONFIG_WORD "./:@+,*%")];
}

static void s_php_write (const char *text, const char *quote, dt_buffer_t *out)
{
    s_escape (text, quote, PHP_ESCAPED, *quote == '"' ? PHP_ESCAPED : "", out);
}

// --- MySQL and MariaDB ---------------------------------------------------------------------------

#define MYSQL_LETTERS  "ntrb\\\""
#define MYSQL_MEANINGS "\n\t\r\b\\\""

static int s_mysql_read (config_reader_t *reader, uint8_t *marks)
{
    const char *start = reader->at, *at = start;
    while (!strchr ("#\n", *at)) {
        at = config_is_in (*at, "\"'") ? s_closing (at, "\n", true) : at;
        at += !strchr ("\n", *at);
    }
    reader->at = at;
    config_span_t text = config_trim (start, at);
    if (text.bytes > 1 && config_is_in (*text.data, "\"'") &&
        text.data[text.bytes - 1] == *text.data) {
        *marks = PROTOCOL_MARK_QUOTED;
        text = (config_span_t){text.data + 1, text.bytes - 2};
    }
    s_unescape (reader, text, MYSQL_LETTERS "'s", MYSQL_MEANINGS "' ");
    return 0;
}

static bool s_mysql_needs_quotes (const char *text)
{
    return strpbrk (text, "#'" MYSQL_MEANINGS) != NULL;
}

static void s_mysql_write (const char *text, const char *quote, dt_buffer_t *out)
{
    s_escape (text, quote, MYSQL_LETTERS, MYSQL_MEANINGS, out);
}

// --- systemd -------------------------------------------------------------------------------------

// Quotes and escapes belong to the value, because each setting has its own rules for them.
static int s_systemd_read (config_reader_t *reader, uint8_t *marks)
{
    dt_buffer_t *text = &reader->text;
    *marks = 0;
    for (bool continues = true, is_first = true; continues; is_first = false) {
        const char *line = reader->at;
        const size_t bytes = strcspn (line, "\n");
        reader->at += bytes;
        if (is_first || !config_is_in (line[strspn (line, BLANK)], "#;")) {
            continues = false;
            for (size_t i = 0; i < bytes; i++) {
                continues = !continues && line[i] == '\\';
            }
            dt_buffer_append (text, line, bytes - continues);
            dt_buffer_append (text, " ", continues);
        }
        continues = continues && config_reader_take (reader, "\n");
    }
    const config_span_t all = config_span (text);
    const config_span_t kept = config_trim (all.data, all.data + all.bytes);
    if (kept.bytes > 0) {
        memmove (text->data, kept.data, kept.bytes);
    }
    text->bytes = kept.bytes;
    return 0;
}

// A space keeps a final backslash from joining the next line.
static void s_systemd_write (const char *text, const char *quote, dt_buffer_t *out)
{
    (void) quote;
    dt_buffer_printf (out, "%s%s", text, *text && text[strlen (text) - 1] == '\\' ? " " : "");
}

const config_dialect_t *config_dialect (config_format_t format)
{
    static const config_dialect_t DIALECTS[] = {
        [CONFIG_FORMAT_INI] = {" = ", "=:\n", "\n\t", s_plain_read, s_plain_needs_quotes,
                               s_plain_write},
        [CONFIG_FORMAT_PHP] = {" = ", "=;\n", "\n\t", s_php_read, s_php_needs_quotes, s_php_write},
        [CONFIG_FORMAT_MYSQL] = {" = ", "=#\n", "\n\t\r\b", s_mysql_read, s_mysql_needs_quotes,
                                 s_mysql_write},
        [CONFIG_FORMAT_SYSTEMD] = {"=", "=\n", "\t", s_systemd_read, NULL, s_systemd_write},
    };
    return &DIALECTS[format];
}
