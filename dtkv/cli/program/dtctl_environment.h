// dtctl_environment - the keys of a feed as environment variables: db.port becomes DB_PORT.

#ifndef DTCTL_ENVIRONMENT_H
#define DTCTL_ENVIRONMENT_H

#include "base/dt_buffer.h"
#include "dtkv/cli/program/dtctl_feed.h"

// A zeroed environment is empty.
typedef struct {
    // Owned, sorted by name. Each is NAME=VALUE, a zero, `t` for a temporary key or else `p`, a
    // letter for its layer, and the key's path.
    char **variables;
    size_t count;       // Of the variables.
    bool has_secrets;   // A key is marked.
    dt_buffer_t script; // The same as lines that a shell can read.
} dtctl_environment_t;

typedef struct {
    const char *prefix;  // Comes before every name.
    const char *allowed; // Protected names that keys may set, separated by commas.
} dtctl_environment_options_t;

// The keys behind the variables that differ between two environments.
typedef struct {
    size_t count;
    const char *first;   // The path of one of them, borrowed from an environment.
    size_t shared_bytes; // All the paths begin with so many bytes of that one.
    bool has_permanent;  // Not all of the keys are temporary.
} dtctl_environment_changes_t;

// False: the feed's state is refused, and the notice has said why. Deinit it in any case.
bool dtctl_environment_init (dtctl_environment_t *self, dtctl_feed_t *feed,
                             const dtctl_environment_options_t *options, dtctl_notice_t *notice);
void dtctl_environment_deinit (dtctl_environment_t *self);

// A variable counts as temporary unless a permanent key sets it, before or after.
dtctl_environment_changes_t dtctl_environment_compare (const dtctl_environment_t *before,
                                                       const dtctl_environment_t *after,
                                                       bool ignores_temporary);

// Add the variables to the environment of this process, which is about to become the program.
void dtctl_environment_install (const void *environment);

#endif // DTCTL_ENVIRONMENT_H
