// dtctl_cache - the last state that render or exec used, for a start without the cluster.
//
// The file is IDENTITY.JOB.COMMAND. Both names are hashes of the key file, the group and the path:
// IDENTITY with the endpoints, and JOB with what the command does with the state.
// It holds these MessagePack values, and then the 32 bytes of their BLAKE2b hash:
//
//     version, IDENTITY, cluster-id, endpoints, index, time-ms, (path, node-flags, value) ...

#ifndef DTCTL_CACHE_H
#define DTCTL_CACHE_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/program/dtctl_notice.h"
#include "dtkv/client/dt_client_mirror.h"

enum {
    DTCTL_CACHE_VERSION = 1,
};

typedef struct {
    char *folder;      // Owned. NULL: there is no cache.
    char *file;        // Owned. NULL likewise.
    char identity[33]; // In hexadecimal.
    char job[33];      // Likewise.
    const dtctl_t *ctl;
    dtctl_notice_t notice; // About failures to save or remove.
} dtctl_cache_t;

// Choose the file by --cache and the environment.
void dtctl_cache_init (dtctl_cache_t *self, const dtctl_t *ctl, dt_bytes_t path,
                       const dt_buffer_t *job);
void dtctl_cache_deinit (dtctl_cache_t *self);

// Save a view, also in the files that this job has for overlapping endpoints of the same cluster.
// A failure is reported, and removes the outdated file. A NULL view removes those files.
void dtctl_cache_save (dtctl_cache_t *self, const dt_view_t *view, uint64_t cluster_id);

// Load the view and say so, or return NULL and say why not. `cluster_id` is 0 if no node answers.
dt_view_t *dtctl_cache_load (const dtctl_cache_t *self, uint64_t cluster_id);

// Remove the files with this IDENTITY or JOB whose view `is_unwanted`, and return whether there was one.
bool dtctl_cache_purge (dtctl_cache_t *self,
                        bool (*is_unwanted) (void *user, const dt_view_t *view), void *user);

// Remove the files of all jobs with this IDENTITY.
void dtctl_cache_forget (dtctl_cache_t *self);

#endif // DTCTL_CACHE_H
