// config_output - checks that a filled template means in its format what was put into it. Pure.
//
// A template prints a value as it is, so a quote or a backslash in it can break the file, add a setting,
// or arrive as another value. The output is therefore read back, and must have each such value unchanged.

#ifndef CONFIG_OUTPUT_H
#define CONFIG_OUTPUT_H

#include "dtkv/service/config/config_format.h"

// A value that a tag has printed. The text is borrowed.
typedef struct {
    const char *text;
    size_t bytes;
    uint32_t line; // Of the tag.
} config_printed_t;

// Whether a value has something that this format may take for syntax.
bool config_output_is_risky (config_format_t format, const char *text, size_t bytes);

// `printed` has the risky values in their order. DT_ERR_INVALID: `error` has the cause, which quotes
// nothing of the output, and the line of the tag or 0.
int config_output_check (config_format_t format, const char *text, size_t bytes,
                         const config_printed_t *printed, size_t count, config_error_t *error);

#endif // CONFIG_OUTPUT_H
