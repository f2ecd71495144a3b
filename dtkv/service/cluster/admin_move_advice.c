// What to do instead of a move after which a group would come twice on the way to a key (docs/design/sharding.md).

#include <inttypes.h>

#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_move.h"

// Whether a mount point shows that the target is above the subtree or inside it, with a group in between.
static bool s_repeats_target (const cluster_subtree_t *subtree, const cluster_mount_t *mount)
{
    const dt_bytes_t moved = dt_bytes (subtree->path, subtree->path_bytes);
    const dt_bytes_t mounted = dt_bytes (mount->path, mount->path_bytes);
    if (client_path_is_below (moved, mounted)) {
        return mount->parent == subtree->target && mount->group != 0;
    }
    return client_path_is_below (mounted, moved) && mount->group == subtree->target &&
           mount->parent != subtree->source;
}

static void s_advise (service_caller_t *caller, const cluster_subtree_t *subtree,
                      const cluster_mount_t *mount)
{
    const dt_call_options_t options = {.group = subtree->target, .timeout_ms = caller->timeout_ms};
    dt_group_t config;
    if (admin_read_config (caller->client, options, &config, NULL) != DT_SUCCESS) {
        return;
    }
    dt_buffer_t voters = {0};
    for (uint32_t i = 0; i < config.voters.count; i++) {
        dt_buffer_printf (&voters, "%s%" PRIu32, i > 0 ? "," : "", config.voters.ids[i]);
    }
    service_warn (
        caller,
        "group %" PRIu32 " would come twice in a chain of mount points, because group %" PRIu32
        " mounts group %" PRIu32 " at %.*s",
        subtree->target, mount->parent, mount->group, (int) mount->path_bytes, mount->path);
    service_warn (caller,
                  "to move the subtree to the same nodes, run dtctl move-subtree %.*s --to new "
                  "--voters %.*s",
                  (int) subtree->path_bytes, subtree->path, (int) voters.bytes,
                  (const char *) voters.data);
    dt_buffer_deinit (&voters);
}

void admin_move_advise (service_caller_t *caller, const cluster_subtree_t *subtree)
{
    admin_cluster_source_t source = caller->cluster;
    source.flags = ADMIN_CLUSTER_ALL_MOUNTS;
    admin_cluster_t view = {0};
    (void) admin_cluster_view (&view, &source); // After a failure the view is empty.
    for (size_t i = 0; i < view.catalog.mounts_count; i++) {
        if (s_repeats_target (subtree, &view.catalog.mounts[i])) {
            s_advise (caller, subtree, &view.catalog.mounts[i]);
            break;
        }
    }
    admin_cluster_deinit (&view);
}
