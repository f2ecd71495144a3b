// config_private - what the files of this folder share: errors, scalars, readers and writers.

#ifndef CONFIG_PRIVATE_H
#define CONFIG_PRIVATE_H

#include "base/dt_error.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/config/config_format.h"

// Write "file:line: path: cause". file and value may be NULL, and line may be 0.
void config_error_set (config_error_t *self, const char *file, uint32_t line,
                       const config_value_t *value, const char *format, ...)
    __attribute__ ((format (printf, 5, 6)));

// These set an error and are DT_ERR_INVALID: in general, about a value, at a reader's line.
#define CONFIG_FAIL(...)                 (config_error_set (__VA_ARGS__), DT_ERR_INVALID)
#define CONFIG_REFUSE(error, value, ...) CONFIG_FAIL (error, NULL, 0, value, __VA_ARGS__)
#define CONFIG_SYNTAX(reader, ...)                                                                 \
    CONFIG_FAIL ((reader)->error, (reader)->file, (reader)->line, NULL, __VA_ARGS__)

// Add a line to the notes of the options. The other arguments are those of config_error_set.
#define CONFIG_NOTE(options, ...)                                                                  \
    do {                                                                                           \
        config_error_t note;                                                                       \
        if (config_has_room_for_note (options)) {                                                  \
            config_error_set (&note, __VA_ARGS__);                                                 \
            dt_buffer_printf ((options)->notes, "%s\n", note.text);                                \
        }                                                                                          \
    } while (0)

// False if no notes are wanted, or if there are so many that a last one has said so.
bool config_has_room_for_note (const config_options_t *options);

const char *config_format_name (config_format_t format);

// No value is in both kinds of quotes, so these marks together say that YAML had it as !!binary. Bytes
// that are not UTF-8 need no mark.
#define CONFIG_BINARY_MARKS (PROTOCOL_MARK_QUOTED | PROTOCOL_MARK_SINGLE)

static inline bool config_is_binary (const config_value_t *value)
{
    return (value->marks & CONFIG_BINARY_MARKS) == CONFIG_BINARY_MARKS;
}

// True for the list of the documents of one file.
static inline bool config_is_documents (const config_value_t *value)
{
    return value->type == CONFIG_LIST && value->marks & PROTOCOL_MARK_BARE && value->count > 0;
}

// Make a new document of those that the profiles of the options activate.
int config_merge_profiles (const config_options_t *options, const config_value_t *file,
                           config_value_t **merged, config_error_t *error);

// Note the files that Spring would import.
void config_note_imports (const config_options_t *options, const config_value_t *file);

// Extend the key of a parent, as Spring spells it, to that of its child: a.b[0].
void config_properties_key (const config_value_t *child, dt_buffer_t *key);

// Note the values that a shell and python-dotenv cannot both read from the written file.
void config_env_note (const config_options_t *options, const config_value_t *document);

#define CONFIG_DIGITS "0123456789"
#define CONFIG_WORD   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-" CONFIG_DIGITS

// Borrowed bytes.
typedef struct {
    const char *data;
    size_t bytes;
} config_span_t;

#define CONFIG_EMPTY ((config_span_t) {"", 0})

static inline config_span_t config_span (const dt_buffer_t *buffer)
{
    return buffer->data ? (config_span_t) {(const char *) buffer->data, buffer->bytes}
                        : CONFIG_EMPTY;
}

static inline config_span_t config_name (const config_value_t *value)
{
    return value->name ? (config_span_t) {value->name, value->name_bytes} : CONFIG_EMPTY;
}

static inline config_span_t config_text (const config_value_t *value)
{
    return (config_span_t) {value->text, value->bytes};
}

static inline void config_print (dt_buffer_t *out, const char *text)
{
    dt_buffer_append (out, text, strlen (text));
}

// True if the byte is in the set; never for a zero.
static inline bool config_is_in (char byte, const char *set)
{
    return byte != 0 && strchr (set, byte) != NULL;
}

// True if the text has one of the bytes of the set.
bool config_has_any (config_span_t text, const char *set);

// The text from start to end, without white space around it.
config_span_t config_trim (const char *start, const char *end);

// Bytewise order, as memcmp.
int config_span_compare (config_span_t left, config_span_t right);

// For qsort of an array of children: by name, bytewise.
int config_compare_names (const void *left, const void *right);

// True if the text is one of the words, which are separated by spaces.
bool config_is_one_of (config_span_t text, const char *words);

// The length of a text for "%.*s" in an error.
static inline int config_shown (size_t bytes)
{
    return bytes < 100 ? (int) bytes : 100;
}

// Append the segment under which a child is stored.
void config_value_segment (const config_value_t *self, dt_buffer_t *out);

// Destroy the children of a map for which `drops` is true. It must not search this map. A list
// can only be emptied.
void config_value_sift (config_value_t *self, bool (*drops) (void *user, config_value_t *child),
                        void *user);

// Use a map as a table of borrowed pointers. A name that was never set gives NULL.
void config_table_set (config_value_t *table, config_span_t name, const void *pointer);
void *config_table_get (const config_value_t *table, config_span_t name);

// The value of a hexadecimal digit; 16 for any other byte.
unsigned config_digit (char byte);

// Append in decimal an integer of base 2, 8 or 16. False: no digits, a wrong one, or too many.
#define CONFIG_RADIX_DIGITS_MAX 256
bool config_append_decimal (dt_buffer_t *out, config_span_t digits, unsigned base);

// True for a word or number, such as `yes` or `0755`, that YAML 1.1 does not read as text.
bool config_yaml_is_special (config_span_t text);

// False for the numbers inf, -inf and nan.
bool config_is_finite (const config_value_t *number);

// Append a code point as UTF-8.
void config_append_character (dt_buffer_t *out, uint32_t code);

// Take the first code point off well-formed UTF-8 that is not empty.
uint32_t config_take_character (config_span_t *text);

// True if the UTF-8 has a control or layout character other than those in `allowed`.
bool config_has_controls (config_span_t text, const char *allowed);

// Append UTF-8 in double quotes, with the escapes that JSON, YAML and TOML have in common.
void config_quote (dt_buffer_t *out, config_span_t text);

// The state of reading one file.
typedef struct {
    const char *file;                // its name in errors
    config_format_t format;          // with its dialect
    const config_options_t *options; // the caller's
    const char *start;               // of the text
    const char *at;         // the rest: UTF-8 with LF for CRLF, which ends at its only zero
    uint32_t line;          // the line of `at`
    size_t values;          // number of values made so far
    size_t memory;          // what has been reserved so far
    config_limits_t limits; // the caller's
    bool is_too_big;        // the error is that one of the limits is exceeded
    config_value_t *root;   // owned; may be incomplete after an error
    dt_buffer_t name;       // scratch space for a name
    dt_buffer_t text;       // scratch space for a scalar
    config_error_t *error;  // borrowed
} config_reader_t;

// Reserve so many more bytes of memory with the caller. Returns 0, or DT_ERR_INVALID with the error set.
int config_reader_reserve (config_reader_t *self, size_t bytes);

// Add a value to a map or list, or as the root if parent is NULL. Only a map uses the name.
// NULL, with the error set: the name is a duplicate, or a limit is reached.
config_value_t *config_reader_add (config_reader_t *self, config_value_t *parent,
                                   config_span_t name, config_type_t type, config_span_t text);

// Return the list of the file's documents. The first call makes it the root, with the old root as its
// first item. NULL, with the error set: a limit is reached.
config_value_t *config_reader_documents (config_reader_t *self);

// Add a text or map below the root, at a key such as a.b.c. Returns as config_reader_add.
config_value_t *config_reader_add_flat (config_reader_t *self, config_span_t key, char separator,
                                        config_type_t type, config_span_t text);

// Pass all bytes that are in the set.
void config_reader_skip (config_reader_t *self, const char *set);

// Pass white space and comments, which begin with one of `marks`. False at the end of the file.
bool config_reader_next (config_reader_t *self, const char *marks);

// Pass a word if it comes next.
bool config_reader_take (config_reader_t *self, const char *word);

// Read the digits after \u or \U. `has_pairs`: a surrogate may be completed by a second escape.
int config_reader_unicode (config_reader_t *self, size_t digits, bool has_pairs, dt_buffer_t *out);

// After a backslash: if one of `letters` comes next, pass it and append what it means in C.
bool config_reader_escape (config_reader_t *self, const char *letters, dt_buffer_t *out);

// The reader has failed. If an invisible character is the cause, say that instead. `read` reads a
// whole file with a new reader.
void config_blame_invisible (config_reader_t *self, int (*read) (config_reader_t *reader));

// Note an invisible character in a name or in a text without quotes, if a space would be syntax there.
void config_note_invisible (const config_reader_t *self, uint32_t line, config_span_t text);

// Append a file as UTF-8 without a byte order mark, followed by a zero that does not count.
int config_decode (const char *file, const void *data, size_t bytes, dt_buffer_t *out,
                   config_error_t *error);

// How a format with keys such as a.b.c is written.
typedef struct {
    char separator;
    bool has_folders; // an empty key that ends with the separator is a map
    void (*entry) (dt_buffer_t *out, config_span_t key, config_span_t text);
} config_flat_t;

// Write each text of a document that has only maps and texts.
int config_write_flat (const config_flat_t *flat, const config_value_t *document, dt_buffer_t *out,
                       config_error_t *error);

// A writer gets only the types that its row in config_format.c allows.
typedef int config_read_fn (config_reader_t *reader);
typedef int config_write_fn (const config_value_t *document, dt_buffer_t *out,
                             config_error_t *error);

config_read_fn config_json_read, config_jsonc_read, config_yaml_read, config_toml_read,
    config_env_read, config_properties_read, config_ini_read, config_consul_read, config_etcd_read;
config_write_fn config_json_write, config_json_write_line, config_yaml_write, config_toml_write,
    config_env_write, config_properties_write, config_consul_write, config_etcd_write;

// A name without the ~2 of a repeat.
config_span_t config_ini_without_suffix (config_span_t name);

// The writer of all dialects of INI.
int config_ini_write (config_format_t format, const config_value_t *document, dt_buffer_t *out,
                      config_error_t *error);

#endif // CONFIG_PRIVATE_H
