// TOML 1.0.

#include "dtkv/service/config/config_private.h"

#define BLANK " \t"

// How a value was defined, which decides what may add to it later.
enum {
    MARK_CLOSED,  // after `=`: nothing
    MARK_IMPLIED, // a in [a.b]: its own header, longer headers and dotted keys
    MARK_HEADER,  // [a]: longer headers
    MARK_DOTTED,  // a in a.b = 1: longer headers and dotted keys
    MARK_TABLES,  // [[a]]: the same header and longer ones
};

static bool s_is_control (char byte)
{
    return ((uint8_t) byte < 0x20 && byte != '\t') || byte == 0x7F;
}

static bool s_take (config_reader_t *reader, const char *word)
{
    config_reader_skip (reader, BLANK);
    return config_reader_take (reader, word);
}

// Pass comments and line ends. True if a line or the file has ended.
static bool s_skip_lines (config_reader_t *reader)
{
    uint32_t line = reader->line;
    do {
        if (s_take (reader, "#")) {
            while (!s_is_control (*reader->at)) {
                reader->at++;
            }
        }
    } while (config_reader_take (reader, "\n"));
    return reader->line != line || !*reader->at;
}

static int s_read_escape (config_reader_t *reader, bool is_multiline, dt_buffer_t *out)
{
    if (config_is_in (*reader->at, "uU")) {
        size_t digits = *reader->at++ == 'u' ? 4 : 8;
        return config_reader_unicode (reader, digits, false, out);
    }
    if (config_reader_escape (reader, "\"\\bfnrt", out)) {
        return 0;
    }
    if (is_multiline && s_take (reader, "\n")) {
        config_reader_skip (reader, BLANK "\n");
        return 0;
    }
    return CONFIG_SYNTAX (reader, "unknown escape; write a backslash as \\\\");
}

static int s_read_string (config_reader_t *reader, bool is_value, dt_buffer_t *out)
{
    char quote = *reader->at;
    const char *triple = quote == '"' ? "\"\"\"" : "'''";
    uint32_t line = reader->line;
    bool is_multiline = is_value && config_reader_take (reader, triple);
    const char *end = is_multiline ? triple : triple + 2;
    config_reader_take (reader, is_multiline ? "\n" : end);
    int rc = 0;
    while (rc == 0 && !(*reader->at == quote && config_reader_take (reader, end))) {
        char byte = *reader->at;
        if (!byte || (byte == '\n' && !is_multiline)) {
            reader->line = line;
            return CONFIG_SYNTAX (reader, "the closing quote is missing");
        }
        if (byte != '\n' && s_is_control (byte)) {
            return CONFIG_SYNTAX (reader, "a control character needs an escape");
        }
        reader->line += *reader->at++ == '\n';
        if (byte == '\\' && quote == '"') {
            rc = s_read_escape (reader, is_multiline, out);
        } else {
            dt_buffer_append (out, &byte, 1);
        }
    }
    // Up to two quotes next to the closing three belong to the text.
    for (int i = 0; is_multiline && i < 2 && *reader->at == quote; i++) {
        dt_buffer_append (out, reader->at++, 1);
    }
    return rc;
}

static int s_read_name (config_reader_t *reader)
{
    dt_buffer_clear (&reader->name);
    config_reader_skip (reader, BLANK);
    if (config_is_in (*reader->at, "\"'")) {
        return s_read_string (reader, false, &reader->name);
    }
    size_t bytes = strspn (reader->at, CONFIG_WORD);
    dt_buffer_append (&reader->name, reader->at, bytes);
    reader->at += bytes;
    return bytes ? 0 : CONFIG_SYNTAX (reader, "expected a name");
}

// Return the child with the name just read if the mark may reopen it, or else add it.
static config_value_t *s_open (config_reader_t *reader, config_value_t *table, uint8_t mark)
{
    config_span_t name = config_span (&reader->name);
    config_value_t *child = config_value_find (table, name.data, name.bytes);
    if (child && mark == MARK_IMPLIED && child->mark != MARK_CLOSED) {
        return child->mark == MARK_TABLES ? child->children[child->count - 1] : child;
    }
    bool is_open = child && ((child->mark == mark && mark != MARK_HEADER) ||
                             (child->mark == MARK_IMPLIED && mark != MARK_TABLES));
    if (!is_open) {
        child = config_reader_add (reader, table, name,
                                   mark == MARK_TABLES ? CONFIG_LIST : CONFIG_MAP, CONFIG_EMPTY);
    }
    if (child) {
        child->mark = mark;
    }
    return child;
}

// Read a dotted key and the word after it. Return the table of its last name, or NULL.
static config_value_t *s_read_key (config_reader_t *reader, config_value_t *table, uint8_t mark,
                                   const char *end)
{
    while (table && s_read_name (reader) == 0) {
        if (s_take (reader, end)) {
            return table;
        }
        if (!s_take (reader, ".")) {
            config_error_set (reader->error, reader->file, reader->line, NULL,
                              "expected '%s' after the name", end);
            return NULL;
        }
        table = s_open (reader, table, mark);
    }
    return NULL;
}

// Write a number in its stored form into an empty buffer. False if the word is not a number.
static bool s_number (config_span_t word, dt_buffer_t *out)
{
    const char *data = word.data;
    unsigned base = 10;
    size_t start = (data[0] == '+' && data[1] != '-') || config_is_one_of (word, "-nan");
    if (data[0] == '0' && config_is_in (data[1], "xob")) {
        base = data[1] == 'x' ? 16 : data[1] == 'o' ? 8 : 2;
        start = 2;
    }
    for (size_t i = start; i < word.bytes; i++) {
        bool is_separator = data[i] == '_' && i > start && config_digit (data[i - 1]) < base &&
                            config_digit (data[i + 1]) < base;
        dt_buffer_append (out, data + i, !is_separator);
    }
    if (base == 10) {
        return config_type_accepts (CONFIG_NUMBER, config_span (out).data, out->bytes);
    }
    dt_buffer_t digits = *out;
    dt_buffer_init (out);
    bool is_number = config_append_decimal (out, config_span (&digits), base);
    dt_buffer_deinit (&digits);
    return is_number;
}

static int s_read_word (config_reader_t *reader, config_type_t *type)
{
    static const char ENDS[] = BLANK "\n,]}#";
    const char *at = reader->at;
    size_t bytes = strcspn (at, ENDS);
    if (bytes == strlen ("2000-01-01") && at[bytes] == ' ' && config_digit (at[bytes + 1]) < 10) {
        bytes += 1 + strcspn (at + bytes + 1, ENDS);
    }
    reader->at += bytes;
    *type = config_is_in (*at, "tf") ? CONFIG_BOOLEAN : CONFIG_DATETIME;
    if (config_type_accepts (*type, at, bytes)) {
        dt_buffer_append (&reader->text, at, bytes);
        return 0;
    }
    *type = CONFIG_NUMBER;
    if (!s_number ((config_span_t){at, bytes}, &reader->text)) {
        return CONFIG_SYNTAX (reader,
                              "expected a valid number, boolean or date, or text in quotes");
    }
    return 0;
}

static int s_read_value (config_reader_t *reader, config_value_t *parent);

static int s_read_pair (config_reader_t *reader, config_value_t *table)
{
    table = s_read_key (reader, table, MARK_DOTTED, "=");
    return table ? s_read_value (reader, table) : DT_ERR_INVALID;
}

static int s_read_inline_table (config_reader_t *reader, config_value_t *table)
{
    int rc = 0;
    while (rc == 0 && !s_take (reader, "}")) {
        if (table->count > 0 && !s_take (reader, ",")) {
            return CONFIG_SYNTAX (reader, "expected ',' or '}' on the same line");
        }
        rc = s_read_pair (reader, table);
    }
    return rc;
}

static int s_read_array (config_reader_t *reader, config_value_t *list)
{
    for (s_skip_lines (reader); !s_take (reader, "]"); s_skip_lines (reader)) {
        int rc = s_read_value (reader, list);
        if (rc != 0) {
            return rc;
        }
        s_skip_lines (reader);
        if (*reader->at != ']' && !s_take (reader, ",")) {
            return CONFIG_SYNTAX (reader, "expected ',' or ']'");
        }
    }
    return 0;
}

static int s_read_value (config_reader_t *reader, config_value_t *parent)
{
    config_type_t type = CONFIG_TEXT;
    int rc = 0;
    dt_buffer_clear (&reader->text);
    config_reader_skip (reader, BLANK);
    if (config_is_in (*reader->at, "\"'")) {
        rc = s_read_string (reader, true, &reader->text);
    } else if (config_is_in (*reader->at, "{[")) {
        type = *reader->at++ == '{' ? CONFIG_MAP : CONFIG_LIST;
    } else {
        rc = s_read_word (reader, &type);
    }
    config_value_t *value = rc ? NULL
                               : config_reader_add (reader, parent, config_span (&reader->name),
                                                    type, config_span (&reader->text));
    if (!value) {
        return DT_ERR_INVALID;
    }
    if (type == CONFIG_MAP) {
        return s_read_inline_table (reader, value);
    }
    return type == CONFIG_LIST ? s_read_array (reader, value) : 0;
}

// Read what follows the first bracket. Return the table, or NULL.
static config_value_t *s_read_header (config_reader_t *reader)
{
    bool is_list = config_reader_take (reader, "[");
    config_value_t *table = s_read_key (reader, reader->root, MARK_IMPLIED, is_list ? "]]" : "]");
    table = table ? s_open (reader, table, is_list ? MARK_TABLES : MARK_HEADER) : NULL;
    return table && is_list
               ? config_reader_add (reader, table, CONFIG_EMPTY, CONFIG_MAP, CONFIG_EMPTY)
               : table;
}

int config_toml_read (config_reader_t *reader)
{
    config_value_t *table = reader->root;
    int rc = 0;
    s_skip_lines (reader);
    while (rc == 0 && *reader->at) {
        if (s_take (reader, "[")) {
            table = s_read_header (reader);
            rc = table ? 0 : DT_ERR_INVALID;
        } else {
            rc = s_read_pair (reader, table);
        }
        if (rc == 0 && !s_skip_lines (reader)) {
            rc = CONFIG_SYNTAX (reader, "expected the end of the line");
        }
    }
    return rc;
}
