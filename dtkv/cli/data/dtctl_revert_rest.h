// dtctl_revert_rest - says what a revert leaves out.

#ifndef DTCTL_REVERT_REST_H
#define DTCTL_REVERT_REST_H

#include "dtkv/cli/dtctl.h"

// Some paths, of which the first few are named. Start with all zero.
typedef struct {
    size_t count;
    dt_buffer_t names;
} dtctl_skipped_t;

void dtctl_skipped_add (dtctl_skipped_t *self, dt_bytes_t path);

// Complain with the reason and the names, unless there are none.
void dtctl_skipped_say (const dtctl_skipped_t *self, const char *reason);

// Complain with a sentence that begins with a path.
void dtctl_revert_say (dt_bytes_t path, const char *rest);

// Name the mount points below a path. Returns an exit code, which is 0 if none are found.
int dtctl_revert_say_mounts (dtctl_t *ctl, dt_bytes_t path);

// Name what the write at an index changed outside a path. If the history cannot tell, warn if
// `may_be_move`.
void dtctl_revert_say_outside (dtctl_t *ctl, dt_bytes_t path, uint64_t index, bool may_be_move);

#endif // DTCTL_REVERT_REST_H
