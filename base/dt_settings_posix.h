// dt_settings_posix - reads a program's settings from flags, the environment and a file.
//
// The program owns its table and its values, and decides which source wins. Reading returns
// 0, or DT_ERR_USAGE after writing a message to `error`.

#ifndef DT_SETTINGS_POSIX_H
#define DT_SETTINGS_POSIX_H

#include <stdbool.h>
#include <stddef.h>

typedef enum { DT_SOURCE_FILE = 1, DT_SOURCE_ENVIRONMENT, DT_SOURCE_FLAG } dt_source_t;

// A flag that is not a setting. A list of them ends with a NULL name.
typedef struct {
    const char *name;   // With its dashes for a switch ("--help"), else without ("config").
    bool *on;           // Set for a switch, which takes no value.
    const char **value; // Otherwise receives a pointer into argv.
} dt_settings_flag_t;

typedef struct {
    const char *program; // For hints like "see dtd --help".
    // The row of a setting, or -1. The name of a variable comes without its prefix.
    int (*find) (const char *name, size_t bytes, dt_source_t source);
    // The setting that a misspelled name may mean, or NULL.
    const char *(*near) (const char *name, size_t bytes);
    // Store a copy of a value.
    int (*set) (void *context, int row, const char *value, dt_source_t source);
    // Optional: called for a variable ("NAME=VALUE") that has the prefix but is not a setting.
    int (*other_variable) (void *context, const char *variable);
    void *context;      // Passed to the two functions above.
    char *error;        // Receives the message.
    size_t error_bytes; // Size of that buffer.
} dt_settings_t;

// Turn on the switches in argv. It cannot fail, so --help works whatever else is wrong.
void dt_settings_read_switches (const dt_settings_flag_t *flags, int argc, char **argv);

// Read --name VALUE and --name=VALUE. One dash works too, as in etcd and Consul.
int dt_settings_read_flags (const dt_settings_t *self, const dt_settings_flag_t *flags, int argc,
                            char **argv);

// Read the variables whose names start with a prefix, like "DTD_".
int dt_settings_read_environment (const dt_settings_t *self, const char *prefix);

// Read a file of at most 64 KiB (base/dt_zpl.h).
int dt_settings_read_file (const dt_settings_t *self, const char *path);

// Add to the message in `error` what an unknown name may mean.
int dt_settings_suggest (const dt_settings_t *self, const char *name, size_t bytes);

// Print the entry of a setting for --help, with its text wrapped at 100 columns.
void dt_settings_print_help (const char *name, const char *preset, const char *help);

#endif // DT_SETTINGS_POSIX_H
