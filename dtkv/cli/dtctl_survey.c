#include "dtkv/cli/dtctl_survey.h"

#include "dtkv/client/dt_client_mount.h"
#include "dtkv/core/tree/dtkv_path.h"

// dtctl_open records what it learns in the secret, so each thread works on a copy.
static int s_open (void *context, dt_client_t **client_p, const dt_client_options_t *options)
{
    const dtctl_t *self = context;
    dtctl_secret_t secret;
    char error[DTCTL_ERROR_BYTES];
    dtctl_secret_copy (&secret, &self->secret);
    int code = dtctl_open (&secret, client_p, options, error, sizeof error);
    dtctl_secret_deinit (&secret);
    return code;
}

admin_cluster_source_t dtctl_view_source (dtctl_t *self, uint32_t flags)
{
    return (admin_cluster_source_t){.client = self->client,
                                    .endpoints = self->endpoints,
                                    .open = s_open,
                                    .context = self,
                                    .flags = flags,
                                    .timeout_ms = self->timeout_ms};
}

// The catalog may still list a mount point that has just been changed or removed.
static bool s_is_gone (dtctl_t *self, const cluster_mount_t *mount)
{
    const dt_call_options_t options = {.group = mount->parent, .timeout_ms = self->timeout_ms};
    dt_result_t *result = NULL;
    dt_bytes_t path;
    uint32_t group;
    const int code =
        dt_client_get (self->client, dt_bytes (mount->path, mount->path_bytes), &options, &result);
    const bool is_gone =
        code == DT_MOVED ? dt_result_moved (result, &path, &group) && group != mount->group
                         : code == DT_SUCCESS || code == DT_NOT_FOUND || code == DT_UNKNOWN_GROUP;
    dt_result_free (&result);
    return is_gone;
}

uint32_t dtctl_survey_find_mount (dtctl_t *self, uint32_t group, dt_bytes_t top, dt_buffer_t *path)
{
    const admin_cluster_source_t source =
        dtctl_view_source (self, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_MOUNTS);
    admin_cluster_t view = {0};
    uint32_t holder = 0;
    (void) admin_cluster_view (&view, &source); // After a failure the view is empty.
    for (size_t i = 0; holder == 0 && i < view.catalog.mounts_count; i++) {
        const cluster_mount_t *mount = &view.catalog.mounts[i];
        const bool is_below =
            top.bytes == 0 || dtkv_path_is_below ((const uint8_t *) mount->path, mount->path_bytes,
                                                  top.data, top.bytes);
        if (mount->group == group && is_below && !s_is_gone (self, mount)) {
            holder = mount->parent;
            dt_buffer_append (path, mount->path, mount->path_bytes);
        }
    }
    admin_cluster_deinit (&view);
    return holder;
}
