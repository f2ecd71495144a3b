#include "dtkv/service/config/config_format.h"

#include <fnmatch.h>
#include <strings.h>

#include "base/dt_assert.h"
#include "base/dt_text.h"
#include "dtkv/service/config/config_private.h"

// What a format can hold besides maps and UTF-8 text. The bit of a type is 1 << type.
enum {
    HOLDS_TYPED = 1 << CONFIG_NUMBER | 1 << CONFIG_BOOLEAN | 1 << CONFIG_LIST,
    HOLDS_NULL = 1 << CONFIG_NULL,
    HOLDS_DATETIME = 1 << CONFIG_DATETIME,
    HOLDS_BYTES = 1 << 8,
    HOLDS_BYTE_NAMES = 1 << 9,
    HOLDS_ANY_ROOT = 1 << 10,
    HOLDS_DOCUMENTS = 1 << 11,
    HOLDS_ALL_TYPES = HOLDS_TYPED | HOLDS_NULL | HOLDS_DATETIME, // if only as text
};

enum { NOTES_BYTES_MAX = 4096 };

typedef struct {
    const char *name;
    config_read_fn *read;
    config_write_fn *write; // NULL: config_ini_write
    const char *files;      // patterns of paths, each with a space after it
    unsigned holds;
    // Of a dialect:
    config_format_t family;
    const char *sections; // Only its files have these.
    uint8_t mark;
} s_format_t;

// clang-format off
static const s_format_t FORMATS[] = {
    [CONFIG_FORMAT_JSON] = {"json", config_json_read, config_json_write,
        .holds = HOLDS_ALL_TYPES | HOLDS_ANY_ROOT, .files = "*.json "},
    [CONFIG_FORMAT_YAML] = {"yaml", config_yaml_read, config_yaml_write,
        .holds = HOLDS_ALL_TYPES | HOLDS_BYTES | HOLDS_ANY_ROOT, .files = "*.yaml *.yml "},
    [CONFIG_FORMAT_TOML] = {"toml", config_toml_read, config_toml_write,
        .holds = HOLDS_TYPED | HOLDS_DATETIME, .files = "*.toml "},
    [CONFIG_FORMAT_ENV] = {"env", config_env_read, config_env_write,
        .files = "*.env "},
    [CONFIG_FORMAT_PROPERTIES] = {"properties", config_properties_read, config_properties_write,
        .holds = HOLDS_ALL_TYPES | HOLDS_DOCUMENTS, .files = "*.properties "},
    [CONFIG_FORMAT_INI] = {"ini", config_ini_read, .holds = HOLDS_NULL, .files = "*.ini "},
    [CONFIG_FORMAT_PHP] = {"php", config_ini_read, .holds = HOLDS_ALL_TYPES,
        .files = "php.ini php.ini-* php-*.ini .user.ini php-fpm.conf conf.d/*php*.ini "
                 "mods-available/*.ini php.d/*.ini pool.d/*.conf php-fpm.d/*.conf ",
        .family = CONFIG_FORMAT_INI, .sections = "PHP", .mark = PROTOCOL_MARK_PHP},
    [CONFIG_FORMAT_MYSQL] = {"mysql", config_ini_read, .holds = HOLDS_ALL_TYPES,
        .files = "*.cnf my.ini ",
        .family = CONFIG_FORMAT_INI, .sections = "mysqld mariadbd client-server",
        .mark = PROTOCOL_MARK_MYSQL},
    [CONFIG_FORMAT_SYSTEMD] = {"systemd", config_ini_read, .holds = HOLDS_ALL_TYPES,
        .files = "*.service *.socket *.timer *.target *.mount *.automount *.swap *.path *.slice "
                 "*.scope *.device *.network *.netdev *.link *.nspawn *.container "
                 "*.service.d/*.conf *.socket.d/*.conf *.timer.d/*.conf *.slice.d/*.conf ",
        .family = CONFIG_FORMAT_INI, .sections = "Unit", .mark = PROTOCOL_MARK_SYSTEMD},
    [CONFIG_FORMAT_PLAIN_INI] = {"plain-ini", config_ini_read, .holds = HOLDS_NULL, .files = ""},
    [CONFIG_FORMAT_JSONC] = {"jsonc", config_jsonc_read, config_json_write,
        .holds = HOLDS_ALL_TYPES | HOLDS_ANY_ROOT,
        .files = "*.jsonc tsconfig*.json *.tsconfig.json jsconfig*.json *devcontainer.json "
                 ".eslintrc.json appsettings*.json .vscode/*.json ",
        .family = CONFIG_FORMAT_JSON},
    [CONFIG_FORMAT_CONSUL] = {"consul", config_consul_read, config_consul_write,
        .holds = HOLDS_BYTES, .files = ""},
    [CONFIG_FORMAT_ETCD] = {"etcd", config_etcd_read, config_etcd_write,
        .holds = HOLDS_BYTES | HOLDS_BYTE_NAMES, .files = ""},
};
// clang-format on

const char *config_format_name (config_format_t format)
{
    return FORMATS[format].name;
}

config_format_t config_format_named (const char *name)
{
    for (config_format_t format = CONFIG_FORMAT_JSON; format <= CONFIG_FORMAT_ETCD; format++) {
        if (strcasecmp (name, FORMATS[format].name) == 0) {
            return format;
        }
    }
    return strcasecmp (name, "yml") == 0 ? CONFIG_FORMAT_YAML : CONFIG_FORMAT_NONE;
}

// A pattern is compared with as many names at the end of the path as it has.
static bool s_matches (const char *path, const char *patterns)
{
    for (const char *end; (end = strchr (patterns, ' ')) != NULL; patterns = end + 1) {
        char pattern[32] = "";
        dt_assert ((size_t) (end - patterns) < sizeof pattern);
        memcpy (pattern, patterns, (size_t) (end - patterns));
        const char *tail = path + strlen (path);
        for (int names = strchr (pattern, '/') ? 2 : 1; tail > path; tail--) {
            if (tail[-1] == '/' && --names == 0) {
                break;
            }
        }
        if (fnmatch (pattern, tail, FNM_CASEFOLD) == 0) {
            return true;
        }
    }
    return false;
}

config_format_t config_format_of_file (const char *path)
{
    // Dialects come after their families. OpenSSL's files are not MySQL's.
    config_format_t format = CONFIG_FORMAT_ETCD;
    while (format != CONFIG_FORMAT_NONE && !s_matches (path, FORMATS[format].files)) {
        format--;
    }
    if (s_matches (path, "*openssl*.cnf ")) {
        return CONFIG_FORMAT_NONE;
    }
    const bool is_env =
        (format == CONFIG_FORMAT_NONE || FORMATS[format].family == CONFIG_FORMAT_INI) &&
        s_matches (path, ".env.* ");
    return is_env ? CONFIG_FORMAT_ENV : format;
}

static config_format_t s_format_of_section (config_span_t name)
{
    for (config_format_t format = CONFIG_FORMAT_PHP; format <= CONFIG_FORMAT_SYSTEMD; format++) {
        if (config_is_one_of (name, FORMATS[format].sections)) {
            return format;
        }
    }
    return CONFIG_FORMAT_INI;
}

// The dialect that the name or the sections of a file show, or else the format itself.
static config_format_t s_format_of_text (config_format_t format, const char *file, const char *text)
{
    const config_format_t named = file ? config_format_of_file (file) : CONFIG_FORMAT_NONE;
    if (format == CONFIG_FORMAT_PLAIN_INI) {
        return CONFIG_FORMAT_INI;
    }
    if (FORMATS[named].family == format) {
        return named;
    }
    for (const char *at = text; format == CONFIG_FORMAT_INI && at; at = strchr (at, '\n')) {
        at += *at == '\n';
        if (*at == '[') {
            format = s_format_of_section ((config_span_t){at + 1, strcspn (at + 1, "]\n")});
        }
    }
    return format;
}

config_format_t config_format_of_document (config_format_t format, const config_value_t *document)
{
    for (config_format_t dialect = CONFIG_FORMAT_PHP; dialect <= CONFIG_FORMAT_SYSTEMD; dialect++) {
        if (format == CONFIG_FORMAT_INI && document->marks & FORMATS[dialect].mark) {
            return dialect;
        }
    }
    for (size_t i = 0; format == CONFIG_FORMAT_INI && i < document->count; i++) {
        if (document->children[i]->type == CONFIG_MAP) {
            format = s_format_of_section (config_name (document->children[i]));
        }
    }
    return format;
}

bool config_has_room_for_note (const config_options_t *options)
{
    static const char LAST[] = "further notes are left out\n";
    dt_buffer_t *notes = options->notes;
    if (notes && notes->bytes > NOTES_BYTES_MAX &&
        memcmp (notes->data + notes->bytes - strlen (LAST), LAST, strlen (LAST)) != 0) {
        config_print (notes, LAST);
    }
    return notes && notes->bytes <= NOTES_BYTES_MAX;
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
                            "unknown or damaged text encoding; save the file as UTF-8, "
                            "or as UTF-16 with a byte order mark");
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
    if (format != CONFIG_FORMAT_PROPERTIES && FORMATS[format].read != config_ini_read &&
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
    reader->at = reader->start = (const char *) data;
    return 0;
}

// Count the texts with references, and find the first.
static size_t s_count_references (config_format_t format, const config_value_t *value,
                                  const config_value_t **first)
{
    const bool is_live = format == CONFIG_FORMAT_ENV && value->marks & PROTOCOL_MARK_BARE;
    size_t count = is_live || strstr (value->text, "${");
    *first = count > 0 && !*first ? value : *first;
    for (size_t i = 0; i < value->count; i++) {
        count += s_count_references (format, value->children[i], first);
    }
    return count;
}

// Only the name of a reference is shown, because its default may be a secret. So may what only resembles a
// reference in a value that is not marked yet. So the reference must begin a word, and be closed.
static void s_note_references (const config_reader_t *reader)
{
    const config_value_t *first = NULL;
    const size_t count = s_count_references (reader->format, reader->root, &first);
    if (!first) {
        return;
    }
    const config_options_t *options = reader->options;
    const char *open = strstr (first->text, "${");
    const bool is_shown = open && (open == first->text || strchr (" \n\"':/=@,", open[-1])) &&
                          strchr (open, '}') &&
                          !(options->is_secret && options->is_secret (options->user, first));
    const char *name = is_shown ? open + 2 : "";
    const size_t bytes = strspn (name, CONFIG_WORD ".");
    CONFIG_NOTE (reader->options, reader->file, first->line, first,
                 "the reference ${%.*s%s} is stored as text (values with references: %zu); %s",
                 config_shown (bytes), name, name[bytes] == '}' ? "" : "...", count,
                 reader->format == CONFIG_FORMAT_ENV && !reader->options->expands
                     ? "--expand stores its value instead"
                     : "the program that reads it must expand it");
}

// In the dialects of INI a later line can undo an earlier one, and in a .env file it can refer to one.
static void s_keep_order (const config_reader_t *reader)
{
    const config_value_t *root = reader->root;
    bool matters = FORMATS[reader->format].mark != 0;
    for (size_t i = 0; reader->format == CONFIG_FORMAT_ENV && i < root->count; i++) {
        matters |= root->children[i]->marks & PROTOCOL_MARK_BARE;
    }
    for (size_t i = 0; matters && i < root->count; i++) {
        root->children[i]->is_placed = true;
    }
}

static int s_finish (config_reader_t *reader)
{
    dt_assert (reader->root != NULL);
    if (reader->options->notes &&
        (reader->format == CONFIG_FORMAT_YAML || reader->format == CONFIG_FORMAT_PROPERTIES)) {
        config_note_imports (reader->options, reader->root);
    }
    if (reader->options->profiles) {
        // A copy of the values, and two tables of them.
        config_value_t *merged = NULL;
        if (config_reader_reserve (reader, 3 * reader->memory) != 0 ||
            config_merge_profiles (reader->options, reader->root, &merged, reader->error) != 0) {
            return DT_ERR_INVALID;
        }
        config_value_destroy (&reader->root);
        reader->root = merged;
    } else if (config_is_documents (reader->root)) {
        CONFIG_NOTE (reader->options, reader->file, 0, NULL,
                     "the %zu documents are stored as a list; --profile merges those of a profile",
                     reader->root->count);
    }
    reader->root->marks |= FORMATS[reader->format].mark;
    s_keep_order (reader);
    if (reader->options->notes) {
        s_note_references (reader);
    }
    return 0;
}

// Read the text once more, into a new root.
static int s_read_plain (config_reader_t *reader)
{
    reader->root = NULL;
    reader->format = CONFIG_FORMAT_INI;
    reader->at = reader->start;
    reader->line = 1;
    reader->values = 0;
    return config_reader_add (reader, NULL, CONFIG_EMPTY, CONFIG_MAP, CONFIG_EMPTY)
               ? config_ini_read (reader)
               : DT_ERR_INVALID;
}

// The first value at or below `one` that `other` does not have in the same way; or NULL.
static const config_value_t *s_find_difference (const config_value_t *one,
                                                const config_value_t *other)
{
    if (!other || one->type != other->type || strcmp (one->text, other->text) != 0) {
        return one;
    }
    const config_value_t *found = NULL;
    for (size_t i = 0; !found && i < one->count; i++) {
        found =
            s_find_difference (one->children[i], config_value_get (other, one->children[i]->name));
    }
    return found || one->count == other->count ? found : one;
}

// Say so if a dialect gives other values than plain INI, which is all that 0.3.0 knew.
static int s_note_dialect (config_reader_t *reader)
{
    const config_reader_t read = *reader;
    const config_options_t silent = {0};
    reader->options = &silent;
    const config_value_t *value =
        s_read_plain (reader) == 0 ? s_find_difference (read.root, reader->root) : NULL;
    config_value_destroy (&reader->root);
    reader->root = read.root;
    reader->format = read.format;
    reader->options = read.options;
    if (value) {
        CONFIG_NOTE (
            read.options, read.file, value->line, value,
            "the file is read in the format %s, which gives another value here than plain INI; "
            "--format plain-ini reads it as version 0.3.0 did",
            FORMATS[read.format].name);
    }
    return reader->is_too_big ? DT_ERR_INVALID : 0;
}

// A dialect of INI that was only guessed must not refuse a file that is valid as plain INI.
static int s_read (config_reader_t *reader, config_format_t format)
{
    reader->format = s_format_of_text (format, reader->file, reader->at);
    const int rc = FORMATS[reader->format].read (reader);
    if (rc == 0 && reader->options->notes && FORMATS[reader->format].mark &&
        (format == CONFIG_FORMAT_INI || (reader->file && s_matches (reader->file, "*.ini ")))) {
        return s_note_dialect (reader);
    }
    if (rc == 0 || format != CONFIG_FORMAT_INI || reader->format == format || reader->is_too_big) {
        return rc;
    }
    const config_error_t first = *reader->error;
    config_value_destroy (&reader->root);
    if (s_read_plain (reader) == 0) {
        return 0;
    }
    *reader->error = first;
    return rc;
}

// As config_blame_invisible needs it.
static int s_read_again (config_reader_t *reader)
{
    const s_format_t *format = &FORMATS[reader->format];
    const bool has_root = format->holds & HOLDS_ANY_ROOT ||
                          config_reader_add (reader, NULL, CONFIG_EMPTY, CONFIG_MAP, CONFIG_EMPTY);
    return has_root ? format->read (reader) : DT_ERR_INVALID;
}

int config_load (const config_limits_t *limits, const config_options_t *options,
                 config_format_t format, const char *file, const void *data, size_t bytes,
                 config_value_t **document, config_error_t *error)
{
    static const config_limits_t LIMITS = {.values_max = CONFIG_VALUES_MAX,
                                           .expansion_mib_max = CONFIG_EXPANSION_MIB_MAX};
    limits = limits ? limits : &LIMITS;
    dt_assert (format != CONFIG_FORMAT_NONE);
    dt_assert (limits->values_max > 0);
    if (options->expands && format != CONFIG_FORMAT_ENV) {
        return CONFIG_FAIL (error, file, 0, NULL, "references are expanded only in the env format");
    }
    config_reader_t reader = {
        .file = file, .options = options, .line = 1, .limits = *limits, .error = error};
    int rc = config_reader_reserve (&reader, CONFIG_COST_FILE_BYTE * bytes);
    if (rc == 0 && !(FORMATS[format].holds & HOLDS_ANY_ROOT) &&
        !config_reader_add (&reader, NULL, CONFIG_EMPTY, CONFIG_MAP, CONFIG_EMPTY)) {
        rc = DT_ERR_INVALID;
    }
    dt_buffer_t text = {0};
    rc = rc ? rc : config_decode (file, data, bytes, &text, error);
    rc = rc ? rc : s_check_marks (&reader, format, &text);
    rc = rc ? rc : s_prepare (&reader, format, &text);
    const bool is_text = rc == 0;
    const size_t noted_bytes = options->notes ? options->notes->bytes : 0;
    rc = rc ? rc : s_read (&reader, format);
    if (rc != 0 && is_text && !reader.is_too_big) {
        config_blame_invisible (&reader, s_read_again);
        if (options->notes) { // They say how things are stored, but nothing is.
            options->notes->bytes = noted_bytes;
        }
    }
    rc = rc ? rc : s_finish (&reader);
    if (rc == 0) {
        *document = reader.root;
    } else {
        config_value_destroy (&reader.root);
    }
    dt_buffer_deinit (&reader.name);
    dt_buffer_deinit (&reader.text);
    dt_buffer_deinit (&text);
    return reader.is_too_big ? DT_ERR_TOO_BIG : rc;
}

int config_read_within (const config_limits_t *limits, config_format_t format, const char *file,
                        const void *data, size_t bytes, config_value_t **document,
                        config_error_t *error)
{
    return config_load (limits, &(config_options_t){0}, format, file, data, bytes, document, error);
}

int config_read (config_format_t format, const char *file, const void *data, size_t bytes,
                 config_value_t **document, config_error_t *error)
{
    return config_read_within (NULL, format, file, data, bytes, document, error);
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
    format = config_format_of_document (format, document);
    const s_format_t *row = &FORMATS[format];
    if (document->type != CONFIG_MAP && !(row->holds & HOLDS_ANY_ROOT) &&
        !(row->holds & HOLDS_DOCUMENTS && config_is_documents (document))) {
        return CONFIG_REFUSE (error, document,
                              "the %s format needs a map at the top level, not a %s value",
                              row->name, config_type_name (document->type));
    }
    size_t start = out->bytes;
    int rc = s_check_held (row, document, error);
    if (rc == 0) {
        rc = row->write ? row->write (document, out, error)
                        : config_ini_write (format, document, out, error);
    }
    if (rc != 0) {
        out->bytes = start;
    }
    return rc;
}

static void s_unmark (config_value_t *value)
{
    value->marks = 0;
    for (size_t i = 0; i < value->count; i++) {
        s_unmark (value->children[i]);
    }
}

static bool s_has_list (const config_value_t *value)
{
    bool has_list = value->type == CONFIG_LIST;
    for (size_t i = 0; !has_list && i < value->count; i++) {
        has_list = s_has_list (value->children[i]);
    }
    return has_list;
}

// Say so if INI has been written with quotes or in a dialect that nothing in the store asks for.
static void s_note_spelling (const config_options_t *options, config_format_t format,
                             const config_value_t *document, config_span_t written)
{
    dt_buffer_t plain = {0};
    config_error_t error;
    if (options->notes && config_write (CONFIG_FORMAT_PLAIN_INI, document, &plain, &error) == 0 &&
        config_span_compare (config_span (&plain), written) != 0) {
        CONFIG_NOTE (options, NULL, 0, NULL,
                     "%s%s; --format plain-ini writes the file as version 0.3.0 did",
                     format == CONFIG_FORMAT_INI ? "some values get quotes, which Python's "
                                                   "configparser takes for a part of the value"
                                                 : "a section's name has selected the format ",
                     format == CONFIG_FORMAT_INI ? "" : FORMATS[format].name);
    }
    dt_buffer_deinit (&plain);
}

int config_export (const config_options_t *options, config_format_t format,
                   const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    config_value_t *merged = NULL, *plain = NULL;
    const bool is_guessed =
        format == CONFIG_FORMAT_INI && !(document->marks & CONFIG_DIALECT_MARKS);
    const size_t start = out->bytes;
    format = config_format_of_document (format, document);
    if (options->profiles && config_merge_profiles (options, document, &merged, error) != 0) {
        return DT_ERR_INVALID;
    }
    document = merged ? merged : document;
    // Repeated names and documents are text already, and must stay lists.
    const bool is_properties = format == CONFIG_FORMAT_PROPERTIES;
    if (options->no_types && FORMATS[format].family != CONFIG_FORMAT_INI &&
        !(is_properties && config_is_documents (document))) {
        if (is_properties && s_has_list (document)) {
            CONFIG_NOTE (options, NULL, 0, NULL,
                         "a list is written as list.0; leave out --no-types for Spring's list[0]");
        }
        document = plain = config_without_types (document);
        if (format == CONFIG_FORMAT_YAML) {
            s_unmark (plain); // Otherwise `yes` would be a boolean for YAML 1.1.
        }
    }
    const int rc = config_write (format, document, out, error);
    if (rc == 0 && format == CONFIG_FORMAT_ENV) {
        config_env_note (options, document);
    } else if (rc == 0 && is_guessed && out->bytes > start) {
        s_note_spelling (options, format, document,
                         (config_span_t){(const char *) out->data + start, out->bytes - start});
    }
    config_value_destroy (&plain);
    config_value_destroy (&merged);
    return rc;
}
