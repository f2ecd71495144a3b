// dtctl_stored - reads a subtree as it was at one moment, also across pages and mount points.

#ifndef DTCTL_STORED_H
#define DTCTL_STORED_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/files/dtctl_entries.h"

typedef struct {
    dtctl_entries_t entries; // Sorted. There are none if the path does not exist.
    size_t foreign;          // How many of them are foreign.
    uint64_t index;          // At which the reading began.
    uint64_t fingerprint;    // Of the paths, values and modify indexes that are not foreign.
} dtctl_stored_t;

// Read the directory at `path` into a zeroed struct; free its entries in any case. `for_patch` refuses
// mount points, and does not check that the pages agree, because the patch's precondition does.
// Returns 0, or an exit code after complaining.
int dtctl_stored_read (dtctl_stored_t *self, dtctl_t *dtctl, dt_bytes_t path, bool for_patch);

// Replace the buffer's content with a whole path, and return that. A zero follows it.
dt_bytes_t dtctl_whole_path (dt_buffer_t *buffer, dt_bytes_t top, dt_bytes_t relative);

#endif // DTCTL_STORED_H
