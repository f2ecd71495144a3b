// console_file - reads the configuration file that a request carries, in bounded memory.

#ifndef CONSOLE_FILE_H
#define CONSOLE_FILE_H

#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/service/config/config_format.h"

// Set the format with a name. Returns false after answering.
bool console_file_format (console_call_t *call, dt_bytes_t name, config_format_t *format);

// The media type of a format.
const char *console_file_type (config_format_t format);

// The format that a Content-Type names; JSON if it names none or is NULL.
config_format_t console_file_format_of_type (const char *type);

// Whether a file may have this size. Returns false after answering with `code`.
bool console_file_fits (console_call_t *call, uint64_t bytes, int code);

// Parse a file. Returns false after answering that it is too large, or that the caller lacks the
// permission or the memory. Otherwise *document belongs to the caller, or is NULL if the file is invalid;
// the text of `error` is then the cause without the line.
bool console_file_read (console_caller_t *caller, config_format_t format,
                        const config_options_t *options, dt_bytes_t text, config_value_t **document,
                        config_error_t *error);

#endif // CONSOLE_FILE_H
