#include "dtkv/cli/dtctl_survey.h"

#include "dtkv/client/dt_client_mount.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/service_retry.h"

enum { S_RETRY_MS = 200 };

void dtctl_survey_tell_unasked (void)
{
    dtctl_complain ("note: not every group could be asked for its mount points, so a new one may "
                    "have been missed; dtctl cluster shows the groups that are down");
}

typedef struct {
    uint32_t holder; // 0 if no mount point was found.
    int code;        // The holder's answer about it.
    bool is_certain; // Every group has listed its mount points.
} s_found_t;

// The catalog may still list a mount point that has just been changed or removed.
static s_found_t s_confirm (dtctl_t *self, const cluster_mount_t *mount)
{
    const dt_call_options_t options = {.group = mount->parent, .timeout_ms = self->timeout_ms};
    dt_result_t *result = NULL;
    dt_bytes_t path;
    uint32_t group;
    const int code =
        dt_client_get (self->client, dt_bytes (mount->path, mount->path_bytes), &options, &result);
    const bool is_gone = code == DT_MOVED
                             ? dt_result_moved (result, &path, &group) && group != mount->group
                             : code == DT_SUCCESS || code == DT_NOT_FOUND;
    dt_result_free (&result);
    return (s_found_t){.holder = is_gone ? 0 : mount->parent, .code = code};
}

static s_found_t s_find (dtctl_t *self, uint32_t group, dt_bytes_t top, dt_buffer_t *path)
{
    const admin_cluster_source_t source = dtctl_view_source (self, DTCTL_SURVEY_MOUNTS);
    admin_cluster_t view = {0};
    s_found_t found = {0};
    (void) admin_cluster_view (&view, &source); // After a failure the view is empty.
    for (size_t i = 0; found.holder == 0 && i < view.catalog.mounts_count; i++) {
        const cluster_mount_t *mount = &view.catalog.mounts[i];
        dt_buffer_clear (path);
        dt_buffer_append (path, mount->path, mount->path_bytes);
        if (mount->group == group &&
            (top.bytes == 0 || dtkv_path_is_below (path->data, path->bytes, top.data, top.bytes))) {
            found = s_confirm (self, mount);
        }
    }
    found.is_certain = found.holder != 0 || (view.knows_mounts && view.is_complete);
    admin_cluster_deinit (&view);
    return found;
}

// An unknown holder has either all its nodes down or has just been removed. In the second case the
// catalog soon drops its mount points.
uint32_t dtctl_survey_find_mount (dtctl_t *self, uint32_t group, dt_bytes_t top, dt_buffer_t *path)
{
    const service_retry_t retry = service_retry (self->timeout_ms, S_RETRY_MS, NULL);
    s_found_t found = s_find (self, group, top, path);
    while (found.holder != 0 && found.code == DT_UNKNOWN_GROUP && service_retry_wait (&retry)) {
        found = s_find (self, group, top, path);
    }
    if (!found.is_certain) {
        dtctl_survey_tell_unasked ();
    }
    return found.holder;
}
