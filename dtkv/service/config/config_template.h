// config_template - Mustache templates and jq programs, filled from a document
// (docs/reference/FORMATS.md).
//
// Nothing is escaped for HTML. {{#servers.*}}{{*}}={{.}}{{/servers.*}} goes through the names and
// values of a map. A missing variable or map is an error; any other missing section is false.
// A tag may hold a jq expression. The warning in config_jq.h then applies to compiling and rendering.

#ifndef CONFIG_TEMPLATE_H
#define CONFIG_TEMPLATE_H

#include "dtkv/service/config/config_value.h"

typedef struct config_template config_template_t;

// Parse a template, copying what it needs. `file` is its name, for errors and the ending `.jq`.
// DT_ERR_INVALID: see `error`.
int config_template_new (const char *file, const void *data, size_t bytes,
                         config_template_t **self_p, config_error_t *error);

// Accepts NULL.
void config_template_destroy (config_template_t **self_p);

// Name the file that the output is for. If the template's name without its ending, or else that name,
// suggests a format, the output must pass config_output_check.
void config_template_aim (config_template_t *self, const char *target);

bool config_template_has_expressions (const config_template_t *self);

// From now on, store the line of each expression at `line` before it is compiled or run.
void config_template_trace (config_template_t *self, volatile uint32_t *line);

// Compile the expressions now instead of at the first rendering, which reports any errors.
void config_template_compile (config_template_t *self);

// Append the filled template. DT_ERR_INVALID: see `error`; nothing is appended.
int config_template_render (config_template_t *self, const config_value_t *document,
                            dt_buffer_t *out, config_error_t *error);

#endif // CONFIG_TEMPLATE_H
