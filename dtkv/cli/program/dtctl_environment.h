// dtctl_environment - the keys of a view as environment variables: db.port becomes DB_PORT.

#ifndef DTCTL_ENVIRONMENT_H
#define DTCTL_ENVIRONMENT_H

#include "base/dt_buffer.h"
#include "dtkv/cli/program/dtctl_notice.h"
#include "dtkv/client/dt_client_mirror.h"

// A zeroed environment is empty.
typedef struct {
    char **variables;   // Owned, sorted by name. Each is NAME=VALUE, a zero, and the key's path.
    size_t count;       // Of the variables.
    dt_buffer_t script; // The same as lines that a shell can read.
} dtctl_environment_t;

typedef struct {
    const char *prefix;  // Comes before every name.
    const char *allowed; // Protected names that keys may set, separated by commas.
} dtctl_environment_options_t;

// False: the view is refused, and the notice has said why. Deinit it in any case.
bool dtctl_environment_init (dtctl_environment_t *self, const dt_view_t *view,
                             const dtctl_environment_options_t *options, dtctl_notice_t *notice);
void dtctl_environment_deinit (dtctl_environment_t *self);

// Add the variables to the environment of this process, which is about to become the program.
void dtctl_environment_install (const void *environment);

#endif // DTCTL_ENVIRONMENT_H
