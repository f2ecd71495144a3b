#include "dtkv/cli/queue/dtctl_layout.h"

#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_mount.h"
#include "dtkv/client/dt_client_mount.h"

typedef struct {
    dtctl_t *dtctl;
    dt_bytes_t path;
    const dt_topic_settings_t *settings;
    uint64_t count;
    uint32_t groups[DT_PARTITIONS_MAX];
    uint32_t group_count; // 0 without --groups, and at most `count`.
    uint32_t home;        // The directory's group. Its partitions need no mount point.
} s_layout_t;

// Complain unless the step is done, and free its result.
static int s_end (const char *action, dt_bytes_t path, bool is_done, int code,
                  dt_result_t **result_p)
{
    const int rc =
        is_done || dt_code_is_success (code) ? 0 : dtctl_fail (action, path, code, *result_p);
    dt_result_free (result_p);
    return rc;
}

static int s_take_flags (s_layout_t *self)
{
    dtctl_t *dtctl = self->dtctl;
    const int rc = dtctl_take_number (dtctl, "partitions", DT_PARTITIONS_MAX, &self->count);
    if (rc || self->count == 0) {
        return rc ? rc
                  : dtctl_usage (dtctl, "give --partitions with a number from 1 to %d",
                                 DT_PARTITIONS_MAX);
    }
    const char *list = dtctl_args_value (&dtctl->args, "groups");
    if (list && (dtctl->group || dtctl->guard_count || dtctl->owner_session)) {
        return dtctl_usage (dtctl, "--groups cannot be used with --group, --guard or --session, "
                                   "which belong to one group");
    }
    for (const char *text = list; text; text = *text ? text + 1 : NULL) {
        uint64_t group;
        if (dt_quantity_digits (&text, UINT32_MAX, &group) != 0 || group == 0 ||
            (*text && *text != ',') || self->group_count == self->count) {
            return dtctl_usage (
                dtctl,
                "--groups %s: give group ids such as 2,3,4, and no more than there are partitions",
                list);
        }
        self->groups[self->group_count++] = (uint32_t) group;
    }
    return 0;
}

// Set *is_incomplete if a partition is missing. Returns 0, or an exit code after complaining.
static int s_find_missing (dtctl_t *dtctl, const dt_partitioned_t *topic, bool *is_incomplete)
{
    const dt_call_options_t options = {.group = dtctl->group};
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < dt_partitioned_count (topic); i++) {
        const dt_bytes_t path = dt_partitioned_path (topic, i);
        dt_result_t *result;
        const int code = dt_client_topic_get (dtctl->client, path, &options, &result);
        const bool is_missing =
            code == DT_NOT_FOUND || code == DT_NOT_TOPIC || (code == DT_MOVED && dtctl->group == 0);
        if (is_missing) {
            dtctl_complain (
                "note: %.*s is missing; it will get this command's settings, and no queues",
                (int) path.bytes, (const char *) path.data);
            *is_incomplete = true;
        }
        rc = s_end ("topic add", path, is_missing, code, &result);
    }
    return rc;
}

// Refuse a complete topic, another count or a mistyped group before anything is created.
static int s_check (const s_layout_t *self)
{
    dtctl_t *dtctl = self->dtctl;
    dtctl_partitions_t existing;
    int rc = dtctl_partitions_open (&existing, dtctl, self->path);
    bool is_incomplete = false;
    if (existing.partitioned && existing.count == self->count) {
        rc = s_find_missing (dtctl, existing.partitioned, &is_incomplete);
    }
    if (rc == 0 && existing.partitioned && !is_incomplete) {
        dtctl_complain ("topic add %s: it already exists, with %u partitions",
                        dtctl->args.arguments[1], existing.count);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    dtctl_partitions_close (&existing);
    for (uint32_t i = 0; rc == 0 && i < self->group_count; i++) {
        const dt_call_options_t options = {.group = self->groups[i]};
        if (dt_client_get (dtctl->client, self->path, &options, NULL) == DT_UNKNOWN_GROUP) {
            rc = dtctl_usage (
                dtctl,
                "--groups: no node that answers has group %u; dtctl group ls lists the groups",
                options.group);
        }
    }
    return rc;
}

static int s_make_directory (s_layout_t *self)
{
    const dt_call_options_t options = dtctl_write_options (self->dtctl, DT_PARENTS);
    dt_result_t *result;
    const int code = dt_client_mkdir (self->dtctl->client, self->path, &options, &result);
    if (result && self->group_count > 0) {
        self->home = result->group ? result->group : dtctl_group_id (self->dtctl);
    }
    return s_end ("topic add", self->path, code == DT_DIR_EXISTS, code, &result);
}

// The mount comes first. A failure then hides no topic in the other group, and only a mount clears
// what an earlier unmount has left there. The topic replaces the mount's empty directory.
static int s_mount (const s_layout_t *self, dt_bytes_t path, uint32_t group)
{
    dt_client_t *client = self->dtctl->client;
    dt_call_options_t options = dtctl_write_options (self->dtctl, 0);
    dt_result_t *result;
    int code = dt_client_mount (client, path, group, &options, &result);
    options.group = group;
    if (code == DT_SUCCESS) {
        dt_result_free (&result);
        code = dt_client_topic_ensure (client, path, self->settings, &options, &result);
    }
    return s_end ("topic add", path, false, code, &result);
}

// Create the partitions that belong in other groups.
static int s_place (const s_layout_t *self)
{
    const dt_call_options_t options = {.group = self->dtctl->group};
    dt_buffer_t text = {0};
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < self->count; i++) {
        dt_buffer_clear (&text);
        dt_buffer_printf (&text, "%.*s.%u", (int) self->path.bytes, (const char *) self->path.data,
                          i);
        const dt_bytes_t path = dt_bytes (text.data, text.bytes);
        const uint32_t group = self->group_count ? self->groups[i % self->group_count] : self->home;
        if (dt_client_topic_get (self->dtctl->client, path, &options, NULL) == DT_SUCCESS) {
            dtctl_complain ("note: %.*s already exists, and keeps its group and settings",
                            (int) text.bytes, (char *) text.data);
        } else if (group != self->home) {
            rc = s_mount (self, path, group);
        }
    }
    dt_buffer_deinit (&text);
    if (self->group_count > 0) {
        dtctl_mount_update_catalog (self->dtctl);
    }
    return rc;
}

int dtctl_layout_add (dtctl_t *dtctl, dt_bytes_t path, const dt_topic_settings_t *settings)
{
    s_layout_t self = {.dtctl = dtctl, .path = path, .settings = settings};
    int rc = s_take_flags (&self);
    rc = rc ? rc : s_check (&self);
    rc = rc ? rc : s_make_directory (&self);
    if (rc) {
        return rc;
    }
    rc = s_place (&self);
    if (rc == 0) {
        const dt_call_options_t options = dtctl_write_options (dtctl, DT_PARENTS);
        dt_result_t *result;
        const int code = dt_client_partitioned_add (dtctl->client, path, (uint32_t) self.count,
                                                    settings, &options, &result);
        rc = s_end ("topic add", path, false, code, &result);
    }
    if (rc) {
        dtctl_complain ("topic add: the topic is incomplete; once the problem is solved, run the "
                        "same command again");
        return rc;
    }
    dtctl_output_simple (dtctl->out, "created, %u partitions\n", (unsigned) self.count);
    dtctl_output_begin (dtctl->out);
    dtctl_output_bytes (dtctl->out, "topic", path.data, path.bytes);
    dtctl_output_text (dtctl->out, "result", "created");
    dtctl_output_number (dtctl->out, "partitions", self.count);
    dtctl_output_end (dtctl->out);
    return 0;
}

int dtctl_layout_unmount (dtctl_t *dtctl, dt_bytes_t partition)
{
    const dt_call_options_t options = {.group = dtctl->group};
    dt_result_t *result;
    dt_node_t node;
    int code = dt_client_unmount (dtctl->client, partition, &options, &result);
    if (code == DT_SUCCESS) {
        dt_result_free (&result);
        code = dt_client_get (dtctl->client, partition, &options, &result);
    }
    // An unmount leaves an empty directory. A key at that path is not ours.
    if (code == DT_SUCCESS && dt_result_node (result, &node) && node.flags & DT_NODE_DIRECTORY) {
        const dt_call_options_t write = dtctl_write_options (dtctl, 0);
        dt_result_free (&result);
        code = dt_client_remove (dtctl->client, partition, &write, &result);
    }
    return s_end ("topic rm", partition, code == DT_NOT_FOUND, code, &result);
}

int dtctl_layout_remove (dtctl_t *dtctl, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_write_options (dtctl, 0);
    dt_result_t *result;
    int code = dt_client_partitions_set (dtctl->client, path, 0, &options, &result);
    const int rc = s_end ("topic rm", path, code == DT_NOT_FOUND, code, &result);
    code = rc ? DT_SUCCESS : dt_client_remove (dtctl->client, path, &options, NULL);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        dtctl_complain ("note: the topic is removed, but its directory stays: %s",
                        dt_code_text (code));
    }
    return rc;
}
