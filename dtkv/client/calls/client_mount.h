// client_mount - the single requests of which a mount or an unmount consists.

#ifndef CLIENT_MOUNT_H
#define CLIENT_MOUNT_H

#include "dtkv/client/dt_client.h"

// Make a mount point in options->group only, with options->flags. It leads to `target`; 0 says that
// the subtree has left the group. *result_p is as in dt_client.h.
int client_mount_make (dt_client_t *self, dt_bytes_t path, uint32_t target,
                       const dt_call_options_t *options, dt_result_t **result_p);

// Replace a mount point by an empty directory, in options->group only.
int client_mount_remove (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                         dt_result_t **result_p);

#endif // CLIENT_MOUNT_H
