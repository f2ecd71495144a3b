// dtctl_template - fills a template without risk to this process.
//
// libjq cannot be interrupted, and aborts when its memory runs out. So a template with expressions is
// filled in a child process whose time and memory are limited.

#ifndef DTCTL_TEMPLATE_H
#define DTCTL_TEMPLATE_H

#include "dtkv/service/config/config_template.h"

typedef struct {
    const char *file;          // Borrowed. Its name in errors.
    config_template_t *parsed; // Owned.
    bool is_compilable; // A child has survived compiling it, so this process may do that too.
} dtctl_template_t;

// As config_template_render.
int dtctl_template_fill (dtctl_template_t *self, const config_value_t *document, dt_buffer_t *out,
                         config_error_t *error);

#endif // DTCTL_TEMPLATE_H
