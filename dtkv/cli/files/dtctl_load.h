// dtctl_load - reads a document from a file, from standard input or from a directory of files.

#ifndef DTCTL_LOAD_H
#define DTCTL_LOAD_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/config/config_format.h"

// An int is 0, or an exit code after complaining.

// Read the flag --format. Without it, the format is CONFIG_FORMAT_NONE.
int dtctl_take_format (dtctl_t *dtctl, config_format_t *format);

// Read `file`; `-` is standard input. Without a format, the name decides. The caller owns the document.
int dtctl_load (dtctl_t *dtctl, const char *file, config_format_t format,
                const config_options_t *options, config_value_t **document);

// Print the notes of config_options_t, and free them.
void dtctl_print_file_notes (dt_buffer_t *notes);

// What messages call the file.
const char *dtctl_load_name (const char *file);

#endif // DTCTL_LOAD_H
