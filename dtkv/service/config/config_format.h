// config_format - reading and writing configuration files (docs/reference/FORMATS.md). Pure.

#ifndef CONFIG_FORMAT_H
#define CONFIG_FORMAT_H

#include "dtkv/service/config/config_value.h"

// The largest file that is read.
#define CONFIG_FILE_BYTES_MAX ((size_t) 256 << 20)

// The limits of config_read.
#define CONFIG_VALUES_MAX        8000000
#define CONFIG_EXPANSION_MIB_MAX 128

// For help and error messages.
#define CONFIG_FORMAT_NAMES                                                                        \
    "json, jsonc, yaml, toml, env, properties, ini, plain-ini, php, mysql, systemd, consul, etcd"

// The marks by which a document remembers its dialect of INI.
#define CONFIG_DIALECT_MARKS (PROTOCOL_MARK_PHP | PROTOCOL_MARK_MYSQL | PROTOCOL_MARK_SYSTEMD)

typedef enum {
    CONFIG_FORMAT_NONE,
    CONFIG_FORMAT_JSON,
    CONFIG_FORMAT_YAML,
    CONFIG_FORMAT_TOML,
    CONFIG_FORMAT_ENV,
    CONFIG_FORMAT_PROPERTIES,
    CONFIG_FORMAT_INI,
    CONFIG_FORMAT_PHP,
    CONFIG_FORMAT_MYSQL,
    CONFIG_FORMAT_SYSTEMD,
    CONFIG_FORMAT_PLAIN_INI, // As _INI, but it chooses no dialect and adds no quotes for one.
    CONFIG_FORMAT_JSONC,
    CONFIG_FORMAT_CONSUL,
    CONFIG_FORMAT_ETCD,
} config_format_t;

// What a file may grow to while it is read. Reading stops at the first value beyond a limit.
typedef struct {
    size_t values_max;        // maps, lists and scalars, and in YAML, anchors and aliased copies
    size_t expansion_mib_max; // of those copies: their names and texts, and 128 bytes for each
    bool bounds_time;         // Refuse YAML for which libyaml needs quadratic time.
    // May be NULL. Before memory is taken, it gets the total (config_cost.h). False stops the reading.
    bool (*reserve) (void *user, size_t bytes);
    void *user;
} config_limits_t;

// What the user has asked for. All may be zero.
typedef struct {
    const char *profiles; // Merge the documents that these profiles of Spring activate: "prod,eu".
    bool expands;         // In reading a .env file, replace each ${NAME} with its value.
    char *(*variable) (const char *name); // As getenv, for the names that the file does not set.
    bool last_wins; // In reading .env, .properties or plain INI, a repeated key replaces the first.
    bool no_types;  // In writing, make all scalars text, and lists maps.
    dt_buffer_t *notes; // Gets a line for each thing that the user should know.
    // Whether messages must quote nothing of this value. It is asked at most once for a file.
    bool (*is_secret) (void *user, const config_value_t *value);
    void *user;
} config_options_t;

// The format with one of CONFIG_FORMAT_NAMES, or CONFIG_FORMAT_NONE.
config_format_t config_format_named (const char *name);

// The format that a file's name suggests, or CONFIG_FORMAT_NONE. Never Consul's or etcd's.
config_format_t config_format_of_file (const char *path);

// The format in which a document is written if `format` is asked for. For INI, that is the dialect from
// which the document was read, or to which one of its sections belongs.
config_format_t config_format_of_document (config_format_t format, const config_value_t *document);

// Consul's or etcd's format if a document that was read as JSON looks like their output, or else
// CONFIG_FORMAT_NONE.
config_format_t config_format_of_dump (const config_value_t *document);

// Read the bytes of a file, in UTF-8 or UTF-16. `file` is its name in errors, or NULL. The caller owns the
// document, which in JSON and YAML can be a single scalar. JSON and INI are read in the dialect that the
// file's name or sections show. DT_ERR_INVALID: see `error`.
// DT_ERR_TOO_BIG: the file exceeds one of the limits, which `error` names.
int config_read_within (const config_limits_t *limits, config_format_t format, const char *file,
                        const void *data, size_t bytes, config_value_t **document,
                        config_error_t *error);

// As config_read_within, with CONFIG_VALUES_MAX and CONFIG_EXPANSION_MIB_MAX. These allow more than
// a gigabyte of memory, so a server must set its own limits for the files that it receives.
int config_read (config_format_t format, const char *file, const void *data, size_t bytes,
                 config_value_t **document, config_error_t *error);

// As config_read_within, with options. If `limits` is NULL, they are those of config_read.
int config_load (const config_limits_t *limits, const config_options_t *options,
                 config_format_t format, const char *file, const void *data, size_t bytes,
                 config_value_t **document, config_error_t *error);

// Append a document so that config_read gives an equal one, except for types that become text: dates in
// JSON, and all in .properties and the dialects of INI.
// DT_ERR_INVALID: the format cannot hold the key that `error` names; nothing is appended.
int config_write (config_format_t format, const config_value_t *document, dt_buffer_t *out,
                  config_error_t *error);

// As config_write, with options.
int config_export (const config_options_t *options, config_format_t format,
                   const config_value_t *document, dt_buffer_t *out, config_error_t *error);

// Return a copy in which all scalars are text and all lists are maps, for a user who wants to
// write a format that has no types.
config_value_t *config_without_types (const config_value_t *document);

#endif // CONFIG_FORMAT_H
