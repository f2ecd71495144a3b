#include "dtkv/cli/dtctl_reach.h"

#include <stdatomic.h>
#include <string.h>

static atomic_bool s_lacks_key;

bool dtctl_reach_lacks_key (void)
{
    return atomic_load (&s_lacks_key);
}

// The only way to a further node.
static int s_open (void *context, dt_client_t **client_p, const dt_client_options_t *options,
                   char why[ADMIN_WHY_BYTES])
{
    const dtctl_t *self = context;
    dtctl_secret_t secret; // dtctl_open changes it, and several threads may be here.
    dtctl_secret_copy (&secret, &self->secret);
    why[0] = 0;
    const int code =
        dtctl_open (&secret, client_p, options, self->timeout_ms, why, DTCTL_ERROR_BYTES);
    dtctl_secret_deinit (&secret);
    dtctl_note_connections (code, why);
    if (code == DT_DENIED && !self->secret.path && strncmp (self->endpoints, "ipc://", 6) == 0 &&
        !atomic_exchange (&s_lacks_key, true)) {
        dtctl_complain (
            "note: the admin socket reaches only its own node. The nodes' other ports "
            "need a client key, so running nodes may seem not to answer; add --key FILE");
    }
    if (!dtctl_is_telling (code)) {
        why[0] = 0;
    }
    return code;
}

admin_cluster_source_t dtctl_view_source (const dtctl_t *self, uint32_t flags)
{
    return (admin_cluster_source_t){.client = self->client,
                                    .endpoints = self->endpoints,
                                    .open = s_open,
                                    .context = (void *) self,
                                    .flags = flags,
                                    .timeout_ms = self->timeout_ms};
}
