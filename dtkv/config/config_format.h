// config_format - reading and writing configuration files (docs/FORMATS.md). Pure.

#ifndef CONFIG_FORMAT_H
#define CONFIG_FORMAT_H

#include "dtkv/config/config_value.h"

// The largest file that is read.
#define CONFIG_FILE_BYTES_MAX ((size_t) 256 << 20)

// The limits of config_read.
#define CONFIG_VALUES_MAX        8000000
#define CONFIG_EXPANSION_MIB_MAX 128

// For help and error messages.
#define CONFIG_FORMAT_NAMES "json, yaml, toml, env, properties, ini, consul, etcd"

typedef enum {
    CONFIG_FORMAT_NONE,
    CONFIG_FORMAT_JSON,
    CONFIG_FORMAT_YAML,
    CONFIG_FORMAT_TOML,
    CONFIG_FORMAT_ENV,
    CONFIG_FORMAT_PROPERTIES,
    CONFIG_FORMAT_INI,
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

// The format with one of CONFIG_FORMAT_NAMES, or CONFIG_FORMAT_NONE.
config_format_t config_format_named (const char *name);

// The format that a file's name suggests, or CONFIG_FORMAT_NONE. Never Consul's or etcd's.
config_format_t config_format_of_file (const char *path);

// Consul's or etcd's format if a document that was read as JSON looks like their output, or else
// CONFIG_FORMAT_NONE.
config_format_t config_format_of_dump (const config_value_t *document);

// Read the bytes of a file, in UTF-8 or UTF-16. `file` is its name in errors, or NULL. The caller owns the
// document, which in JSON and YAML can be a single scalar. DT_ERR_INVALID: see `error`.
// DT_ERR_TOO_BIG: the file exceeds one of the limits, which `error` names.
int config_read_within (const config_limits_t *limits, config_format_t format, const char *file,
                        const void *data, size_t bytes, config_value_t **document,
                        config_error_t *error);

// As config_read_within, with CONFIG_VALUES_MAX and CONFIG_EXPANSION_MIB_MAX. These allow more than
// a gigabyte of memory, so a server must set its own limits for the files that it receives.
int config_read (config_format_t format, const char *file, const void *data, size_t bytes,
                 config_value_t **document, config_error_t *error);

// Append a document so that config_read gives an equal one.
// DT_ERR_INVALID: the format cannot hold the key that `error` names; nothing is appended.
int config_write (config_format_t format, const config_value_t *document, dt_buffer_t *out,
                  config_error_t *error);

// Return a copy in which all scalars are text and all lists are maps, for a user who wants to
// write a format that has no types.
config_value_t *config_without_types (const config_value_t *document);

#endif // CONFIG_FORMAT_H
