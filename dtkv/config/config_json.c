// JSON [RFC 8259]. yajl parses, and hands over numbers as text, so they keep their digits.

#include <yajl/yajl_parse.h>

#include "base/dt_assert.h"
#include "dtkv/config/config_private.h"

#define SPACE " \t\n"

typedef struct {
    config_reader_t *reader; // follows the parser, to count lines
    config_span_t text;      // the whole file
    yajl_handle parser;
    config_value_t *open; // the innermost open map or list
} s_json_t;

// Move the reader to the parser's position. This refuses what yajl lets through: half a surrogate
// pair, which it turns into another character, and form feeds and vertical tabs.
static bool s_follow (s_json_t *self)
{
    config_reader_t *reader = self->reader;
    const char *end = self->text.data + yajl_get_bytes_consumed (self->parser);
    int rc = 0;
    dt_buffer_clear (&reader->text);
    while (rc == 0 && reader->at < end) {
        char byte = *reader->at++;
        reader->line += byte == '\n';
        if (byte == '\f' || byte == '\v') {
            rc = CONFIG_SYNTAX (reader, "JSON does not allow this control character");
        } else if (byte == '\\' && *reader->at++ == 'u') {
            rc = config_reader_unicode (reader, 4, true, &reader->text);
        }
    }
    return rc == 0;
}

// Like all callbacks of yajl, this returns 0 to stop.
static int s_add (s_json_t *self, config_type_t type, const void *text, size_t bytes)
{
    if (!s_follow (self)) {
        return 0;
    }
    config_value_t *value =
        config_reader_add (self->reader, self->open, config_span (&self->reader->name), type,
                           (config_span_t){text, bytes});
    if (value && config_value_is_container (value)) {
        self->open = value;
    }
    return value != NULL;
}

static int s_on_null (void *self)
{
    return s_add (self, CONFIG_NULL, "null", strlen ("null"));
}

static int s_on_boolean (void *self, int is_true)
{
    const char *text = is_true ? "true" : "false";
    return s_add (self, CONFIG_BOOLEAN, text, strlen (text));
}

static int s_on_number (void *self, const char *text, size_t bytes)
{
    return s_add (self, CONFIG_NUMBER, text, bytes);
}

static int s_on_string (void *self, const uint8_t *text, size_t bytes)
{
    return s_add (self, CONFIG_TEXT, text, bytes);
}

static int s_on_map (void *self)
{
    return s_add (self, CONFIG_MAP, "", 0);
}

static int s_on_list (void *self)
{
    return s_add (self, CONFIG_LIST, "", 0);
}

static int s_on_name (void *context, const uint8_t *name, size_t bytes)
{
    s_json_t *self = context;
    dt_buffer_clear (&self->reader->name);
    dt_buffer_append (&self->reader->name, name, bytes);
    return s_follow (self);
}

static int s_on_end (void *context)
{
    s_json_t *self = context;
    self->open = self->open->parent;
    return s_follow (self);
}

// Report a syntax error, in plainer words than yajl's for the common ones.
static int s_explain (s_json_t *self)
{
    config_reader_t *reader = self->reader;
    config_reader_skip (reader, SPACE);
    bool has_comma = *reader->at == ',';
    reader->at += config_is_in (*reader->at, ",:");
    config_reader_skip (reader, SPACE);
    if (has_comma && config_is_in (*reader->at, "]}")) {
        return CONFIG_SYNTAX (reader, "JSON does not allow a comma before '%c'", *reader->at);
    }
    if (config_is_in (*reader->at, "/#")) {
        return CONFIG_SYNTAX (reader, "JSON does not allow comments");
    }
    if (!*reader->at) {
        return CONFIG_SYNTAX (reader, "expected %s, but the file ends",
                              self->open ? "the rest of a map or list" : "a JSON value");
    }
    char *message = (char *) yajl_get_error (self->parser, 0, NULL, 0);
    dt_assert (message != NULL);
    int rc = CONFIG_SYNTAX (reader, "%.*s", (int) strcspn (message, "\n"), message);
    yajl_free_error (self->parser, (uint8_t *) message);
    return rc;
}

int config_json_read (config_reader_t *reader)
{
    static const yajl_callbacks CALLBACKS = {
        .yajl_null = s_on_null,
        .yajl_boolean = s_on_boolean,
        .yajl_number = s_on_number,
        .yajl_string = s_on_string,
        .yajl_start_map = s_on_map,
        .yajl_map_key = s_on_name,
        .yajl_end_map = s_on_end,
        .yajl_start_array = s_on_list,
        .yajl_end_array = s_on_end,
    };
    s_json_t self = {.reader = reader, .text = {reader->at, strlen (reader->at)}};
    self.parser = yajl_alloc (&CALLBACKS, NULL, &self);
    dt_assert (self.parser != NULL);
    // The end is checked below, because yajl overlooks an unfinished string there.
    yajl_config (self.parser, yajl_allow_trailing_garbage, 1);
    // The final zero ends a number, and is an error in any unfinished value.
    yajl_status status =
        yajl_parse (self.parser, (const uint8_t *) self.text.data, self.text.bytes + 1);
    int rc = status == yajl_status_client_canceled ? DT_ERR_INVALID : 0;
    if (rc == 0 && (!reader->root || self.open)) {
        rc = s_explain (&self);
    }
    yajl_free (self.parser);
    config_reader_skip (reader, SPACE);
    return rc == 0 && *reader->at ? CONFIG_SYNTAX (reader, "expected the end of the file") : rc;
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
