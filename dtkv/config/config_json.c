// JSON [RFC 8259]. Numbers keep their digits and values keep their lines, which jansson cannot do.

#include "dtkv/config/config_private.h"

#define SPACE " \t\n"

static int s_expected (config_reader_t *reader, const char *what)
{
    const char *hint = config_is_in (*reader->at, "/#") ? "; JSON does not allow comments" : "";
    return CONFIG_SYNTAX (reader, "expected %s%s", what,
                          *reader->at ? hint : ", but the file ends");
}

static bool s_take (config_reader_t *reader, const char *word)
{
    config_reader_skip (reader, SPACE);
    return config_reader_take (reader, word);
}

// Read what follows the opening quote.
static int s_read_string (config_reader_t *reader, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    int rc = 0;
    while (rc == 0 && *reader->at != '"') {
        if ((uint8_t) *reader->at < 0x20) {
            return s_expected (reader, "a closing quote (line breaks and tabs need escapes)");
        }
        if (*reader->at++ != '\\') {
            dt_buffer_append (out, reader->at - 1, 1);
        } else if (config_reader_take (reader, "u")) {
            rc = config_reader_unicode (reader, 4, true, out);
        } else if (!config_reader_escape (reader, "\"\\/bfnrt", out)) {
            rc = CONFIG_SYNTAX (reader, "unknown escape; write a backslash as \\\\");
        }
    }
    reader->at += rc == 0;
    return rc;
}

static int s_read_value (config_reader_t *reader, config_value_t *parent);

static int s_read_name (config_reader_t *reader)
{
    if (!s_take (reader, "\"")) {
        return s_expected (reader, "a name in double quotes");
    }
    int rc = s_read_string (reader, &reader->name);
    return rc != 0 || s_take (reader, ":") ? rc : s_expected (reader, "':' after the name");
}

static int s_read_children (config_reader_t *reader, config_value_t *value)
{
    bool is_map = value->type == CONFIG_MAP;
    const char *end = is_map ? "}" : "]";
    int rc = 0;
    while (rc == 0 && !s_take (reader, end)) {
        if (value->count > 0 && !s_take (reader, ",")) {
            return s_expected (reader, is_map ? "',' or '}'" : "',' or ']'");
        }
        if (s_take (reader, end)) {
            return CONFIG_SYNTAX (reader, "JSON does not allow a comma before '%s'", end);
        }
        rc = is_map ? s_read_name (reader) : 0;
        rc = rc ? rc : s_read_value (reader, value);
    }
    return rc;
}

static int s_read_word (config_reader_t *reader, config_type_t *type, config_span_t *text)
{
    *text = (config_span_t){reader->at, strcspn (reader->at, SPACE ",]}/")};
    for (*type = CONFIG_NUMBER; *type <= CONFIG_NULL; ++*type) {
        if (config_type_accepts (*type, text->data, text->bytes) &&
            !config_is_one_of (*text, "inf -inf nan")) {
            reader->at += text->bytes;
            return 0;
        }
    }
    return s_expected (reader, "a JSON value");
}

static int s_read_value (config_reader_t *reader, config_value_t *parent)
{
    config_type_t type = CONFIG_TEXT;
    config_span_t text = CONFIG_EMPTY;
    int rc = 0;
    if (s_take (reader, "\"")) {
        rc = s_read_string (reader, &reader->text);
        text = config_span (&reader->text);
    } else if (config_is_in (*reader->at, "{[")) {
        type = *reader->at++ == '{' ? CONFIG_MAP : CONFIG_LIST;
    } else {
        rc = s_read_word (reader, &type, &text);
    }
    config_value_t *value =
        rc ? NULL : config_reader_add (reader, parent, config_span (&reader->name), type, text);
    if (!value) {
        return DT_ERR_INVALID;
    }
    return config_value_is_container (value) ? s_read_children (reader, value) : 0;
}

int config_json_read (config_reader_t *reader)
{
    int rc = s_read_value (reader, NULL);
    config_reader_skip (reader, SPACE);
    return rc == 0 && *reader->at ? s_expected (reader, "the end of the file") : rc;
}

static int s_write (const config_value_t *value, int indent, dt_buffer_t *out,
                    config_error_t *error)
{
    if (value->type == CONFIG_NUMBER && !config_is_finite (value)) {
        return CONFIG_REFUSE (error, value, "the json format cannot hold the number %s",
                              value->text);
    }
    if (value->type == CONFIG_TEXT) {
        config_quote (out, config_text (value));
        return 0;
    }
    if (!config_value_is_container (value)) {
        config_print (out, value->text);
        return 0;
    }
    bool is_map = value->type == CONFIG_MAP;
    int rc = 0;
    config_print (out, is_map ? "{" : "[");
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        dt_buffer_printf (out, "%s\n%*s", i ? "," : "", indent + 2, "");
        if (is_map) {
            config_quote (out, config_name (value->children[i]));
            config_print (out, ": ");
        }
        rc = s_write (value->children[i], indent + 2, out, error);
    }
    if (value->count > 0) {
        dt_buffer_printf (out, "\n%*s", indent, "");
    }
    config_print (out, is_map ? "}" : "]");
    return rc;
}

int config_json_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    int rc = s_write (document, 0, out, error);
    config_print (out, "\n");
    return rc;
}
