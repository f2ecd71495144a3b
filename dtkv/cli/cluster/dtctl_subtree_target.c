// dtctl_subtree_target - the group for `move-subtree --to new`.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_subtree.h"

enum {
    S_ID_COUNTED_MAX =
        1000000000, // New ids follow the highest one up to this, far from the reserved ones.
    S_IDS_TRIED_MAX = 1000,
};

typedef struct {
    dtctl_nodes_t nodes;
    dt_group_t source; // Its configuration.
    dt_group_plan_t plan;
    admin_cluster_t view;
} s_work_t;

static int s_take_voters (dtctl_nodes_t *nodes)
{
    int rc = dtctl_nodes_read_ids (nodes->ctl, "voters", &nodes->voters);
    dtctl_nodes_look_up (nodes, &nodes->voters);
    for (uint32_t i = 0; rc == 0 && i < nodes->voters.count; i++) {
        if (!dtctl_nodes_find (nodes, nodes->voters.ids[i])) {
            rc = dtctl_usage (nodes->ctl,
                              "node %" PRIu32 " is not known; dtctl node ls lists the nodes",
                              nodes->voters.ids[i]);
        }
    }
    return rc;
}

static int s_read (s_work_t *self, const cluster_subtree_t *subtree)
{
    dtctl_t *ctl = self->nodes.ctl;
    const dt_call_options_t options = {.group = subtree->source, .timeout_ms = ctl->timeout_ms};
    dt_result_t *result = NULL;
    int code = dt_client_group_get (ctl->client, &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("move-subtree", dt_bytes (NULL, 0), code, &result);
    }
    const bool is_sound = dt_result_group (result, &self->source);
    dt_result_free (&result);
    if (!is_sound) {
        return dtctl_fail_answer ("move-subtree");
    }
    dtctl_nodes_know (&self->nodes, &self->source);
    int rc = s_take_voters (&self->nodes);
    if (self->nodes.voters.count == 0) {
        self->nodes.voters = self->source.voters;
    }
    rc = rc ? rc : dtctl_view_get (ctl, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_MOUNTS, &self->view);
    if (rc == 0 && !self->view.is_complete) {
        dtctl_view_tell_gaps (&self->view);
        dtctl_complain (
            "move-subtree: no unused id can be chosen, because not all groups are known. Create "
            "the group with dtctl group add, and give its id to --to");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    return rc;
}

static bool s_keeps_voters (const s_work_t *self)
{
    uint32_t shared = 0;
    for (uint32_t i = 0; i < self->nodes.voters.count; i++) {
        shared += admin_change_has (&self->source.voters, self->nodes.voters.ids[i]);
    }
    return shared == self->nodes.voters.count && shared == self->source.voters.count;
}

// Whether the subtree is all that is mounted on its group. That is the outcome of an earlier run.
static bool s_is_alone (const cluster_catalog_t *catalog, const cluster_subtree_t *subtree)
{
    bool is_alone = subtree->holder != 0 && subtree->source != catalog->first_group;
    for (size_t i = 0; is_alone && i < catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        is_alone = mount->group != subtree->source ||
                   cluster_subtree_is_at (subtree, mount->path, mount->path_bytes);
    }
    return is_alone;
}

static bool s_is_limit (const char *name)
{
    return strcmp (name, "key-bytes-max") == 0 || strcmp (name, "value-bytes-max") == 0 ||
           strcmp (name, "depth-max") == 0 || strcmp (name, "batch-items-max") == 0;
}

// Other nodes may have lower limits than the source's nodes, so the group then gets limits of its own.
static void s_copy_settings (s_work_t *self)
{
    dt_group_plan_t *plan = &self->plan;
    plan->settings[plan->settings_count++] =
        (dt_group_setting_t){"machine", dt_group_machine ("tree"), true};
    for (uint32_t i = 0; i < self->source.settings_count; i++) {
        dt_group_setting_t setting = self->source.settings[i];
        setting.given = setting.given || (s_is_limit (setting.name) && !s_keeps_voters (self));
        if (setting.given && strcmp (setting.name, "machine") != 0 &&
            strcmp (setting.name, "read-only") != 0 &&
            plan->settings_count < DT_GROUP_SETTINGS_MAX) {
            plan->settings[plan->settings_count++] = setting;
        }
    }
}

// Only the nodes remember the ids of removed groups. If all attempts fail, `group add` says why.
static void s_choose_id (s_work_t *self)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    uint32_t *id = &self->nodes.group;
    for (size_t i = 0; i < catalog->groups_count && catalog->groups[i].id <= S_ID_COUNTED_MAX;
         i++) {
        *id = catalog->groups[i].id;
    }
    for (int tried = 0; tried < S_IDS_TRIED_MAX; tried++) {
        do {
            ++*id;
        } while (cluster_catalog_group (catalog, *id) ||
                 cluster_catalog_is_abandoned (catalog, *id));
        if (!dtctl_group_was_removed (&self->nodes, &self->plan)) {
            return;
        }
    }
}

// The lines of `group add` go to standard error, because the command's result is the move.
static int s_create (s_work_t *self)
{
    dtctl_t *ctl = self->nodes.ctl;
    dtctl_output_t *out = ctl->out;
    ctl->out = dtctl_output_new (STDERR_FILENO, DTCTL_FORMAT_SIMPLE, false);
    int rc = dtctl_group_create (&self->nodes, &self->plan);
    (void) dtctl_output_destroy (&ctl->out, NULL);
    ctl->out = out;
    if (rc == DTCTL_EXIT_UNAVAILABLE) {
        dtctl_complain ("move-subtree: the move has not begun, and group %" PRIu32
                        " may exist on some nodes. "
                        "Remove it with dtctl group rm %" PRIu32 " before you try again",
                        self->nodes.group, self->nodes.group);
    }
    return rc;
}

int dtctl_subtree_make_target (dtctl_t *ctl, cluster_subtree_t *subtree)
{
    s_work_t *self = dt_zalloc (1, sizeof *self);
    self->nodes.ctl = ctl;
    int rc = s_read (self, subtree);
    if (rc == 0 && s_keeps_voters (self) && s_is_alone (&self->view.catalog, subtree)) {
        subtree->target = subtree->source;
    } else if (rc == 0) {
        s_copy_settings (self);
        s_choose_id (self);
        rc = s_create (self);
        subtree->target = self->nodes.group;
    }
    admin_cluster_deinit (&self->view);
    free (self);
    return rc;
}
