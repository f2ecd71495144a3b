// dtctl_versions - the commands about kept versions. All functions return an exit code.

#ifndef DTCTL_VERSIONS_H
#define DTCTL_VERSIONS_H

#include "dtkv/cli/dtctl.h"

// The last one is `forget --versions`.
dtctl_run_fn dtctl_versions, dtctl_log, dtctl_forget_versions;

// Not an exit code: the versions cannot answer, but the node's history may.
enum { DTCTL_ASK_HISTORY = -1 };

// As dtctl_diff_each up to the present, but from the kept versions. It heeds the flag --undo. After
// DTCTL_ASK_HISTORY it has not complained, and what `each` has got must be thrown away.
int dtctl_versions_diff_each (dtctl_t *self, dt_bytes_t path, uint64_t index, dtctl_diff_fn *each,
                              void *user);

#endif // DTCTL_VERSIONS_H
