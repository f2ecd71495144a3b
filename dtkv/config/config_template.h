// config_template - Mustache templates, filled from a document (docs/FORMATS.md). Pure.
//
// Nothing is escaped for HTML. {{#servers.*}}{{*}}={{.}}{{/servers.*}} goes through the names and
// values of a map. A missing variable or map is an error; any other missing section is false.

#ifndef CONFIG_TEMPLATE_H
#define CONFIG_TEMPLATE_H

#include "dtkv/config/config_value.h"

typedef struct config_template config_template_t;

// Parse a template, copying what it needs. `file` is its name in errors.
// DT_ERR_INVALID: see `error`.
int config_template_new (const char *file, const void *data, size_t bytes,
                         config_template_t **self_p, config_error_t *error);

// Accepts NULL.
void config_template_destroy (config_template_t **self_p);

// Append the filled template. DT_ERR_INVALID: see `error`; nothing is appended.
int config_template_render (const config_template_t *self, const config_value_t *document,
                            dt_buffer_t *out, config_error_t *error);

#endif // CONFIG_TEMPLATE_H
