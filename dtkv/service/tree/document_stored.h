// document_stored - reads a subtree as it was at one moment, also across pages and mount points.

#ifndef DOCUMENT_STORED_H
#define DOCUMENT_STORED_H

#include "dtkv/service/service_caller.h"
#include "dtkv/service/tree/document_entries.h"

typedef struct {
    document_entries_t entries; // Sorted. There are none if the path does not exist.
    size_t foreign;             // How many of them are foreign.
    uint64_t index;             // At which the reading began.
    uint64_t state_index;       // At which the path's own group had these entries. Not for a patch.
    uint64_t fingerprint;       // Of the paths, values and modify indexes that are not foreign.
    uint64_t digest;            // Of the same, as dt_client_patch_if takes it.
    uint32_t group;             // That has the path.
    bool has_mounts;            // A part of the subtree is in another group.
} document_stored_t;

// Read the directory at `path` into a zeroed struct; free its entries in any case. `for_patch` does
// not check that the pages agree, because the patch's precondition does.
int document_stored_read (document_stored_t *self, service_caller_t *caller, dt_bytes_t path,
                          bool for_patch);

// The same at a marked index (document_past.h), or in the present for 0.
int document_stored_read_at (document_stored_t *self, service_caller_t *caller, dt_bytes_t path,
                             uint64_t index);

// Replace the buffer's content with a whole path, and return that. A zero follows it.
dt_bytes_t document_whole_path (dt_buffer_t *buffer, dt_bytes_t top, dt_bytes_t relative);

#endif // DOCUMENT_STORED_H
