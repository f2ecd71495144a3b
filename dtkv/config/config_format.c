#include "dtkv/config/config_format.h"

#include <strings.h>

#include "base/dt_assert.h"
#include "base/dt_text.h"
#include "dtkv/config/config_private.h"

// What a format can hold besides maps and UTF-8 text. The bit of a type is 1 << type.
enum {
    HOLDS_TYPED = 1 << CONFIG_NUMBER | 1 << CONFIG_BOOLEAN | 1 << CONFIG_LIST,
    HOLDS_NULL = 1 << CONFIG_NULL,
    HOLDS_DATETIME = 1 << CONFIG_DATETIME,
    HOLDS_BYTES = 1 << 8,
    HOLDS_BYTE_NAMES = 1 << 9,
    HOLDS_ANY_ROOT = 1 << 10,
};

typedef struct {
    const char *name;
    config_read_fn *read;
    config_write_fn *write;
    unsigned holds;
} s_format_t;

static const s_format_t FORMATS[] = {
    [CONFIG_FORMAT_JSON] = {"json", config_json_read, config_json_write,
                            HOLDS_TYPED | HOLDS_NULL | HOLDS_ANY_ROOT},
    [CONFIG_FORMAT_YAML] = {"yaml", config_yaml_read, config_yaml_write,
                            HOLDS_TYPED | HOLDS_NULL | HOLDS_DATETIME | HOLDS_BYTES |
                                HOLDS_ANY_ROOT},
    [CONFIG_FORMAT_TOML] = {"toml", config_toml_read, config_toml_write,
                            HOLDS_TYPED | HOLDS_DATETIME},
    [CONFIG_FORMAT_ENV] = {"env", config_env_read, config_env_write, 0},
    [CONFIG_FORMAT_PROPERTIES] = {"properties", config_properties_read, config_properties_write, 0},
    [CONFIG_FORMAT_INI] = {"ini", config_ini_read, config_ini_write, HOLDS_NULL},
    [CONFIG_FORMAT_CONSUL] = {"consul", config_consul_read, config_consul_write, HOLDS_BYTES},
    [CONFIG_FORMAT_ETCD] = {"etcd", config_etcd_read, config_etcd_write,
                            HOLDS_BYTES | HOLDS_BYTE_NAMES},
};

config_format_t config_format_named (const char *name)
{
    for (config_format_t format = CONFIG_FORMAT_JSON; format <= CONFIG_FORMAT_ETCD; format++) {
        if (strcasecmp (name, FORMATS[format].name) == 0) {
            return format;
        }
    }
    return strcasecmp (name, "yml") == 0 ? CONFIG_FORMAT_YAML : CONFIG_FORMAT_NONE;
}

config_format_t config_format_of_file (const char *path)
{
    const char *slash = strrchr (path, '/');
    const char *name = slash ? slash + 1 : path;
    const char *dot = strrchr (name, '.');
    config_format_t format = dot ? config_format_named (dot + 1) : CONFIG_FORMAT_NONE;
    if (format != CONFIG_FORMAT_NONE && format < CONFIG_FORMAT_CONSUL) {
        return format;
    }
    return strncmp (name, ".env.", 5) == 0 ? CONFIG_FORMAT_ENV : CONFIG_FORMAT_NONE;
}

static uint32_t s_line_at (const dt_buffer_t *text, size_t offset)
{
    uint32_t line = 1;
    for (size_t i = 0; i < offset; i++) {
        line += text->data[i] == '\n';
    }
    return line;
}

int config_decode (const char *file, const void *data, size_t bytes, dt_buffer_t *out,
                   config_error_t *error)
{
    if (bytes > CONFIG_FILE_BYTES_MAX) {
        return CONFIG_FAIL (error, file, 0, NULL, "the file is larger than %zu MiB",
                            CONFIG_FILE_BYTES_MAX >> 20);
    }
    dt_text_t decoder = {0};
    if (dt_text_decode (&decoder, bytes ? data : "", bytes, out) != 0 ||
        dt_text_end (&decoder, out) != 0) {
        return CONFIG_FAIL (error, file, s_line_at (out, out->bytes), NULL,
                            "unknown or damaged text encoding; save the file as UTF-8");
    }
    *dt_buffer_reserve (out, 1) = 0;
    size_t zero = strlen ((const char *) out->data);
    if (zero < out->bytes) {
        return CONFIG_FAIL (error, file, s_line_at (out, zero), NULL,
                            "the file contains a zero byte, so it is not text");
    }
    return 0;
}

static void s_from_latin1 (dt_buffer_t *text)
{
    dt_buffer_t latin1 = *text;
    dt_buffer_init (text);
    for (size_t i = 0; i < latin1.bytes; i++) {
        config_append_character (text, latin1.data[i]);
    }
    *dt_buffer_reserve (text, 1) = 0;
    dt_buffer_deinit (&latin1);
}

// Joining two files leaves a byte order mark at the start of a line. These formats would make it an
// invisible part of a name; the syntax of the others refuses it.
static int s_check_marks (config_reader_t *reader, config_format_t format, const dt_buffer_t *text)
{
    if (format != CONFIG_FORMAT_PROPERTIES && format != CONFIG_FORMAT_INI &&
        format != CONFIG_FORMAT_YAML) {
        return 0;
    }
    const char *start = (const char *) text->data;
    for (const char *at = start; (at = strstr (at, "\xEF\xBB\xBF")); at++) {
        if (at > start && config_is_in (at[-1], "\r\n")) {
            reader->line = s_line_at (text, (size_t) (at - start));
            return CONFIG_SYNTAX (reader, "the line begins with a byte order mark (U+FEFF), as "
                                          "when two files are joined; remove it");
        }
    }
    return 0;
}

// Make decoded text what config_reader_t promises.
static int s_prepare (config_reader_t *reader, config_format_t format, dt_buffer_t *text)
{
    // Java's resource bundles fall back in the same way.
    if (format == CONFIG_FORMAT_PROPERTIES && !dt_utf8_is_valid (text->data, text->bytes)) {
        s_from_latin1 (text);
    }
    uint8_t *data = text->data;
    size_t kept = 0;
    for (size_t i = 0; i < text->bytes;) {
        if (data[i] == '\r' && data[i + 1] == '\n') {
            i++;
        } else if (data[i] == '\r' && format != CONFIG_FORMAT_TOML) {
            data[i] = '\n';
        }
        size_t length = data[i] < 0x80 ? 1 : dt_utf8_length (data + i, text->bytes - i);
        if (length == 0) {
            reader->line = s_line_at (text, kept);
            return CONFIG_SYNTAX (reader, "byte 0x%02X is not valid UTF-8; save the file as UTF-8",
                                  data[i]);
        }
        for (; length > 0; length--) {
            data[kept++] = data[i++];
        }
    }
    data[kept] = 0;
    reader->at = (const char *) data;
    return 0;
}

int config_read_within (const config_limits_t *limits, config_format_t format, const char *file,
                        const void *data, size_t bytes, config_value_t **document,
                        config_error_t *error)
{
    dt_assert (format != CONFIG_FORMAT_NONE);
    dt_assert (limits->values_max > 0);
    config_reader_t reader = {.file = file, .line = 1, .limits = *limits, .error = error};
    int rc = config_reader_reserve (&reader, CONFIG_COST_FILE_BYTE * bytes);
    if (rc == 0 && !(FORMATS[format].holds & HOLDS_ANY_ROOT) &&
        !config_reader_add (&reader, NULL, CONFIG_EMPTY, CONFIG_MAP, CONFIG_EMPTY)) {
        rc = DT_ERR_INVALID;
    }
    dt_buffer_t text = {0};
    rc = rc ? rc : config_decode (file, data, bytes, &text, error);
    rc = rc ? rc : s_check_marks (&reader, format, &text);
    rc = rc ? rc : s_prepare (&reader, format, &text);
    rc = rc ? rc : FORMATS[format].read (&reader);
    if (rc == 0) {
        dt_assert (reader.root != NULL);
        *document = reader.root;
    } else {
        config_value_destroy (&reader.root);
    }
    dt_buffer_deinit (&reader.name);
    dt_buffer_deinit (&reader.text);
    dt_buffer_deinit (&text);
    return reader.is_too_big ? DT_ERR_TOO_BIG : rc;
}

int config_read (config_format_t format, const char *file, const void *data, size_t bytes,
                 config_value_t **document, config_error_t *error)
{
    static const config_limits_t LIMITS = {.values_max = CONFIG_VALUES_MAX,
                                           .expansion_mib_max = CONFIG_EXPANSION_MIB_MAX};
    return config_read_within (&LIMITS, format, file, data, bytes, document, error);
}

static int s_check_held (const s_format_t *format, const config_value_t *value,
                         config_error_t *error)
{
    if (value->type != CONFIG_TEXT && value->type != CONFIG_MAP &&
        !(format->holds & 1U << value->type)) {
        return CONFIG_REFUSE (error, value, "the %s format cannot hold a %s", format->name,
                              config_type_name (value->type));
    }
    if (!(format->holds & HOLDS_BYTES) && !dt_utf8_is_valid (value->text, value->bytes)) {
        return CONFIG_REFUSE (error, value, "the %s format cannot hold a value that is not UTF-8",
                              format->name);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        if (!(format->holds & HOLDS_BYTE_NAMES) &&
            !dt_utf8_is_valid (child->name, child->name_bytes)) {
            return CONFIG_REFUSE (
                error, child, "the %s format cannot hold a name that is not UTF-8", format->name);
        }
        rc = s_check_held (format, child, error);
    }
    return rc;
}

int config_write (config_format_t format, const config_value_t *document, dt_buffer_t *out,
                  config_error_t *error)
{
    dt_assert (format != CONFIG_FORMAT_NONE);
    const s_format_t *row = &FORMATS[format];
    if (document->type != CONFIG_MAP && !(row->holds & HOLDS_ANY_ROOT)) {
        return CONFIG_REFUSE (error, document,
                              "the %s format needs a map at the top level, not a %s value",
                              row->name, config_type_name (document->type));
    }
    size_t start = out->bytes;
    int rc = s_check_held (row, document, error);
    rc = rc ? rc : row->write (document, out, error);
    if (rc != 0) {
        out->bytes = start;
    }
    return rc;
}
