// dtctl_snapshot_file - reading the file of a saved snapshot. No node is asked.

#ifndef DTCTL_SNAPSHOT_FILE_H
#define DTCTL_SNAPSHOT_FILE_H

#include "dtkv/cli/dtctl.h"
#include "storage/snapshot/snapshot_store.h"

// Gets the state piece by piece. An error, DT_ERR_*, ends the reading.
typedef int (dtctl_snapshot_fn) (void *argument, const void *data, size_t bytes);

// Read all of a file; each piece is checked before `take` (NULL: nobody) gets it. Returns 0, or an
// exit code after complaining that `action` failed. A signal ends it, too. The file - is standard
// input.
int dtctl_snapshot_read (const char *action, const char *file, dtctl_snapshot_fn *take,
                         void *argument, snapshot_info_t *info, storage_identity_t *identity);

#endif // DTCTL_SNAPSHOT_FILE_H
