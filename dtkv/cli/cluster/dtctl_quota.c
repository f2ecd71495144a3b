// dtctl_quota - how much may stand below a path: quota set, show, rm.
//
// Quotas are values below `@quota` (transport/protocol/protocol_quota.h), in the group where their
// subtree lives; what is used is asked of that group.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_mount.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/cluster/admin_quotas.h"
#include "transport/protocol/protocol_quota.h"

// How long `quota set` waits for the usage of mounted groups, which is exchanged four times a second.
enum { MOUNTED_WAIT_MS = 600, MOUNTED_POLL_MS = 50, MOUNTED_ASK_MS = 2000 };

static void s_simple_use (dtctl_t *self, const char *name, uint64_t used, uint64_t most)
{
    dtctl_output_simple (self->out, " %s=%llu", name, (unsigned long long) used);
    if (most != PROTOCOL_QUOTA_NONE) {
        dtctl_output_simple (self->out, "/%llu", (unsigned long long) most);
    }
}

static void s_record_max (dtctl_t *self, const char *name, uint64_t most)
{
    if (most == PROTOCOL_QUOTA_NONE) {
        dtctl_output_null (self->out, name);
    } else {
        dtctl_output_number (self->out, name, most);
    }
}

static void s_show (dtctl_t *self, const admin_quota_row_t *row)
{
    const admin_quota_t *quota = &row->quota;
    const dt_bytes_t path = quota->path.bytes ? quota->path : dt_bytes (".", 1);
    dtctl_output_simple_bytes (self->out, path.data, path.bytes);
    dtctl_output_simple (self->out, "\t%s", admin_quota_state (quota));
    s_simple_use (self, "keys", quota->keys, quota->limits.keys_max);
    s_simple_use (self, "bytes", quota->bytes, quota->limits.bytes_max);
    dtctl_output_simple (self->out, " warn=%u%%", quota->limits.warn_percent);
    const bool has_disk = quota->limits.disk_max != PROTOCOL_QUOTA_NONE;
    if (has_disk) {
        s_simple_use (self, "disk", quota->disk, quota->limits.disk_max);
    }
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "path", path.data, path.bytes);
    dtctl_output_text (self->out, "state", admin_quota_state (quota));
    dtctl_output_number (self->out, "keys", quota->keys);
    s_record_max (self, "keys_max", quota->limits.keys_max);
    dtctl_output_number (self->out, "bytes", quota->bytes);
    s_record_max (self, "bytes_max", quota->limits.bytes_max);
    dtctl_output_number (self->out, "warn", quota->limits.warn_percent);
    dtctl_output_number (self->out, "group", row->group);
    s_record_max (self, "disk", has_disk ? quota->disk : PROTOCOL_QUOTA_NONE);
    s_record_max (self, "disk_max", quota->limits.disk_max);
    dtctl_output_end (self->out);
}

static bool s_is_ok (const admin_quota_row_t *row)
{
    return strcmp (admin_quota_state (&row->quota), "ok") == 0;
}

// The group in which a path lives, or one above it if the principal may not read the path. 0: not known.
static uint32_t s_home (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    (void) dt_client_get (self->client, path, &options, &result);
    const uint32_t group = result ? result->group : 0;
    dt_result_free (&result);
    return group;
}

// Complain about a failure, and return its exit code.
static int s_complain (const dtctl_t *self, const admin_quotas_failure_t *failure)
{
    char action[64] = "quota";
    if (failure->is_mounted) {
        snprintf (action, sizeof action, "quota: cannot ask group %" PRIu32 " about",
                  failure->group);
    }
    if (failure->code == DT_UNKNOWN_OPERATION) {
        dtctl_complain ("%s: quotas are not available: the node runs an older version, or the "
                        "group is not a key-value store",
                        action);
        return DTCTL_EXIT_ERROR;
    }
    if (failure->code == DT_UNKNOWN_GROUP && failure->group == 0 && !failure->result) {
        dtctl_complain ("quota: mounted groups are left out, because no node told the number of "
                        "the first group; name it with --group");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (failure->code == DT_MALFORMED) {
        return dtctl_fail_answer ("quota");
    }
    // A group that a mount point names is out of reach. That is no mistake of the user.
    const bool is_down = failure->code == DT_UNKNOWN_GROUP && failure->group != self->group;
    const int rc = dtctl_fail (action, failure->path, failure->code, failure->result);
    return is_down ? DTCTL_EXIT_UNAVAILABLE : rc;
}

typedef struct {
    const dtctl_t *ctl;
    int rc; // The exit code of the first failure.
} s_outcome_t;

static void s_on_failure (void *context, const admin_quotas_failure_t *failure)
{
    s_outcome_t *outcome = context;
    const int rc = s_complain (outcome->ctl, failure);
    outcome->rc = outcome->rc ? outcome->rc : rc;
}

// A query for the first quota that the group of a path has at or below it.
static admin_quotas_query_t s_query_first (dtctl_t *self, dt_bytes_t path)
{
    const uint32_t group = s_home (self, path);
    return (admin_quotas_query_t){.client = self->client,
                                  .options = dtctl_call_options (self, 0),
                                  .path = path,
                                  .group = group,
                                  .rows_max = 1,
                                  .skips_mounted = true};
}

// Returns 0, or an exit code after complaining.
static int s_collect (const dtctl_t *self, admin_quotas_query_t query, admin_quotas_t *found)
{
    s_outcome_t outcome = {.ctl = self};
    query.on_failure = s_on_failure;
    query.context = &outcome;
    admin_quotas_collect (found, &query);
    return outcome.rc;
}

// The quota on the path itself, or NULL.
static const admin_quota_row_t *s_own_row (const admin_quotas_t *found, dt_bytes_t path)
{
    return found->count > 0 && found->rows[0].quota.path.bytes == path.bytes ? found->rows : NULL;
}

// A quota above the path limits the path too. One that the principal may not list is passed over.
static void s_note_quotas_above (dtctl_t *self, dt_bytes_t path)
{
    admin_quotas_t found = {0};
    for (size_t bytes = 0; bytes < path.bytes; bytes++) {
        if (bytes > 0 && ((const char *) path.data)[bytes] != '.') {
            continue;
        }
        const admin_quotas_query_t query = s_query_first (self, dt_bytes (path.data, bytes));
        admin_quotas_collect (&found, &query);
        const admin_quota_row_t *row = s_own_row (&found, query.path);
        if (row && !s_is_ok (row)) {
            dtctl_view_remark (
                "note: the quota on %.*s, which is above this path, is %s; "
                "dtctl quota show prints its usage",
                bytes ? (int) bytes : 1, bytes ? (const char *) path.data : ".",
                strcmp (admin_quota_state (&row->quota), "full") == 0 ? "full" : "almost full");
        }
    }
    admin_quotas_deinit (&found);
}

static bool s_is_below (const admin_quota_mount_t *mount, dt_bytes_t path)
{
    return mount->path.bytes > path.bytes &&
           dtkv_path_is_below (mount->path.data, mount->path.bytes, path.data, path.bytes);
}

static bool s_lacks_level (dtctl_t *self, uint32_t group)
{
    const uint32_t level = dtctl_level_of_group (self, group);
    if (level == 0) {
        dtctl_complain ("note: group %" PRIu32 " did not report its feature level, so quotas may "
                        "not cross its mount points; see dtctl level show",
                        group);
    }
    return level > 0 && level < DT_LEVEL_REMOTE_USAGE;
}

// Name the mounted groups that a quota leaves out, and return an exit code. A quota in a group that
// lacks the level works as it did in 0.2.0, so the command still succeeds.
static int s_tell_uncounted (dtctl_t *self, const admin_quotas_t *found,
                             const admin_quota_row_t *row)
{
    const dt_bytes_t path = row->quota.path.bytes ? row->quota.path : dt_bytes (".", 1);
    dtctl_ids_t mounted = {0};
    bool stops = false;
    int rc = 0;
    for (size_t i = 0; i < found->mounts_count; i++) {
        const admin_quota_mount_t *mount = &found->mounts[i];
        if (mount->group == row->group || !s_is_below (mount, row->quota.path)) {
            continue;
        }
        stops = mounted.count == 0 ? s_lacks_level (self, row->group) : stops;
        dtctl_ids_add (&mounted, mount->group);
        if (!stops && s_lacks_level (self, mount->group)) {
            dtctl_complain ("the quota on %.*s does not cover group %" PRIu32 ", which is mounted "
                            "at %.*s, or any group mounted below it, because that group is below "
                            "feature level %d. Upgrade its nodes, then run dtctl level raise",
                            (int) path.bytes, (const char *) path.data, mount->group,
                            (int) mount->path.bytes, (const char *) mount->path.data,
                            DT_LEVEL_REMOTE_USAGE);
            rc = DTCTL_EXIT_ERROR;
        }
    }
    if (stops) {
        dtctl_complain ("note: the quota on %.*s does not cover the mounted %s, because its own "
                        "group, %" PRIu32 ", is below feature level %d. Upgrade all nodes, then "
                        "run dtctl level raise",
                        (int) path.bytes, (const char *) path.data,
                        dtctl_ids_text (&mounted, "group"), row->group, DT_LEVEL_REMOTE_USAGE);
    }
    return rc;
}

static int s_list (dtctl_t *self, dt_bytes_t path)
{
    admin_quotas_query_t query = s_query_first (self, path);
    query.group = query.group ? query.group : dtctl_group_id (self);
    query.rows_max = 0;
    query.skips_mounted = false;
    admin_quotas_t found = {0};
    int rc = s_collect (self, query, &found);
    for (size_t i = 0; i < found.count; i++) {
        if (!dtctl_args_has (&self->args, "near") || !s_is_ok (&found.rows[i])) {
            s_show (self, &found.rows[i]);
        }
    }
    if (rc == 0) {
        s_note_quotas_above (self, path);
    }
    for (size_t i = 0; i < found.count; i++) {
        const int uncounted = s_tell_uncounted (self, &found, &found.rows[i]);
        rc = rc ? rc : uncounted;
    }
    admin_quotas_deinit (&found);
    return rc;
}

// Read a flag that is a limit; what is not given is none.
static int s_take_limits (dtctl_t *self, protocol_quota_t *limits)
{
    const char *bytes = dtctl_args_value (&self->args, "bytes");
    const char *disk = dtctl_args_value (&self->args, "disk");
    uint64_t warn = PROTOCOL_QUOTA_WARN;
    *limits = (protocol_quota_t){.keys_max = PROTOCOL_QUOTA_NONE,
                                 .bytes_max = PROTOCOL_QUOTA_NONE,
                                 .disk_max = PROTOCOL_QUOTA_NONE};
    int rc = dtctl_take_number (self, "keys", INT64_MAX, &limits->keys_max);
    rc = rc ? rc : dtctl_take_number (self, "warn", 100, &warn);
    if (rc == 0 && bytes && dt_quantity_size (bytes, &limits->bytes_max) != 0) {
        rc = dtctl_usage (self, "--bytes %s: give a size such as 64MiB or 2GiB", bytes);
    }
    if (rc == 0 && disk && dt_quantity_size (disk, &limits->disk_max) != 0) {
        rc = dtctl_usage (self, "--disk %s: give a size such as 64MiB or 2GiB", disk);
    }
    if (rc == 0 && warn == 0) {
        rc = dtctl_usage (self, "--warn must be a percentage from 1 to 100");
    }
    if (rc == 0 &&
        (limits->keys_max & limits->bytes_max & limits->disk_max) == PROTOCOL_QUOTA_NONE) {
        rc = dtctl_usage (self, "quota set: give --keys, --bytes or --disk");
    }
    limits->warn_percent = (uint32_t) warn;
    return rc;
}

static void s_write_node (dt_bytes_t path, dt_buffer_t *node)
{
    dt_buffer_printf (node, PROTOCOL_QUOTA_PATH ".");
    protocol_quota_name_write (path.data, path.bytes, node);
}

static bool s_has_mount_below (dtctl_t *self, const admin_quotas_query_t *query)
{
    dtctl_places_t places = {0};
    dtctl_places_add (&places, query->path, dt_bytes (NULL, 0), query->group);
    (void) dtctl_places_explore (self, &places, 0, DTCTL_EXPLORE_QUIET, "quota");
    const bool has_mount = places.count > 1;
    dtctl_places_deinit (&places);
    return has_mount;
}

// A group learns the usage of its mounted groups only once it has a quota above them. It does not say
// when the figures have arrived, so a change of the usage is taken for that.
static int s_await_mounted (dtctl_t *self, const admin_quotas_query_t *query, admin_quotas_t *found)
{
    const uint64_t keys = found->rows[0].quota.keys;
    const uint64_t deadline_ms = dtctl_now_ms () + MOUNTED_WAIT_MS;
    int rc = 0;
    while (rc == 0 && s_own_row (found, query->path) && found->rows[0].quota.keys == keys &&
           dtctl_now_ms () < deadline_ms) {
        dtctl_nap (MOUNTED_POLL_MS);
        rc = s_collect (self, *query, found);
    }
    dtctl_view_remark ("note: other groups are mounted below this path, and it can take a few "
                       "seconds until all of their usage is counted; see dtctl quota show");
    return rc;
}

// The quota is set, so a mounted group that does not answer is passed over after a short wait.
static int s_check_mounted (dtctl_t *self, admin_quotas_query_t query, const admin_quota_row_t *row)
{
    admin_quotas_t below = {0};
    query.skips_mounted = false;
    query.options.read_mode = DT_READ_STALE;
    query.options.timeout_ms =
        self->timeout_ms < MOUNTED_ASK_MS ? self->timeout_ms : MOUNTED_ASK_MS;
    admin_quotas_collect (&below, &query);
    const int rc = s_tell_uncounted (self, &below, row);
    admin_quotas_deinit (&below);
    return rc;
}

static int s_store (dtctl_t *self, const admin_quotas_query_t *query,
                    const protocol_quota_t *limits)
{
    dt_buffer_t node = {0};
    dt_buffer_t value = {0};
    dt_result_t *result;
    dt_call_options_t options = dtctl_write_options (self, DT_PARENTS);
    options.group = query->group ? query->group : options.group;
    s_write_node (query->path, &node);
    protocol_quota_write (limits, &value);
    int code = dt_client_put (self->client, dt_bytes (node.data, node.bytes),
                              dt_bytes (value.data, value.bytes), &options, &result);
    dt_buffer_deinit (&node);
    dt_buffer_deinit (&value);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("quota set", query->path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

static int s_set (dtctl_t *self, dt_bytes_t path, const protocol_quota_t *limits)
{
    admin_quotas_query_t query = s_query_first (self, path);
    admin_quotas_t found = {0};
    int rc = s_collect (self, query, &found); // This also shows whether the node knows quotas.
    const bool is_new = !s_own_row (&found, path);
    query.group = found.group || rc != 0 ? found.group : dtctl_group_id (self);
    rc = rc ? rc : s_store (self, &query, limits);
    rc = rc ? rc : s_collect (self, query, &found);
    const bool spans = rc == 0 && s_own_row (&found, path) && s_has_mount_below (self, &query);
    if (spans && is_new) {
        rc = s_await_mounted (self, &query, &found);
    }
    if (rc == 0 && found.count > 0) {
        s_show (self, found.rows);
    }
    if (rc == 0 && spans && s_own_row (&found, path)) {
        rc = s_check_mounted (self, query, found.rows);
    }
    admin_quotas_deinit (&found);
    return rc;
}

static int s_remove (dtctl_t *self, dt_bytes_t path)
{
    dt_buffer_t node = {0};
    dt_result_t *result;
    const uint32_t group = s_home (self, path);
    dt_call_options_t options = dtctl_write_options (self, 0);
    options.group = group ? group : options.group;
    s_write_node (path, &node);
    int code = dt_client_remove (self->client, dt_bytes (node.data, node.bytes), &options, &result);
    dt_buffer_deinit (&node);
    if (code == DT_NOT_FOUND) {
        dt_result_free (&result);
        dtctl_complain ("quota rm: no quota is set on %s", self->args.arguments[1]);
        return DTCTL_EXIT_NOT_FOUND;
    }
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("quota rm", path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

static int dtctl_quota (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const bool set = strcmp (verb, "set") == 0;
    const bool show = strcmp (verb, "show") == 0;
    const char *text = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    if (!set && !show && strcmp (verb, "rm") != 0) {
        return dtctl_usage (
            self, "quota %s: unknown subcommand; the subcommands are set, show and rm", verb);
    }
    if (!show && !text) {
        return dtctl_usage (
            self, "quota %s: specify which path the quota applies to; use . for the whole tree",
            verb);
    }
    if ((!set && (dtctl_args_has (&self->args, "keys") || dtctl_args_has (&self->args, "bytes") ||
                  dtctl_args_has (&self->args, "disk") || dtctl_args_has (&self->args, "warn"))) ||
        (!show && dtctl_args_has (&self->args, "near"))) {
        return dtctl_usage (self, "--keys, --bytes, --disk and --warn are only for quota set, "
                                  "and --near is only for quota show");
    }
    protocol_quota_t limits;
    dt_bytes_t path;
    int rc = set ? s_take_limits (self, &limits) : 0;
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc : dtctl_take_path (self, text ? text : ".", true, &path);
    if (rc != 0) {
        return rc;
    }
    return set ? s_set (self, path, &limits) : show ? s_list (self, path) : s_remove (self, path);
}

// clang-format off
static const dtctl_flag_t s_quota_flags[] = {
    {"keys", 0, "NUMBER", "set: maximum number of keys and directories (default: no limit)", false},
    {"bytes", 0, "SIZE",
     "set: maximum total size of names and values, such as 64MiB (default: no limit)", false},
    {"disk", 0, "SIZE", "set: the maximum size of the messages of all topics", false},
    {"warn", 0, "PERCENT",
     "set: mark the quota `near` (nearly full) at this percentage used (default: 80)", false},
    {"near", 0, NULL, "show: list only quotas that are full or nearly full", false},
    {0},
};

const dtctl_command_t dtctl_command_quota = {
    "quota", DTCTL_SECTION_SECURITY, "set|show|rm [PATH]", "limit the number of keys or bytes in a subtree",
    "set     set or replace the quota on PATH. If you omit --keys, --bytes or --disk, that amount is not\n"
    "        limited. Use . as PATH for the whole tree\n"
    "show    print each quota at or below PATH: the path, the state (ok, near or full) and the usage.\n"
    "        It follows mount points, and fails if it cannot ask one of the mounted groups. A\n"
    "        quota above PATH that is near or full is noted on standard error\n"
    "rm      remove the quota on PATH. No keys are removed\n"
    "\n"
    "Quotas can be nested, and all of them apply. A write that would exceed a quota fails with exit\n"
    "code 8. A write that does not increase the usage is always allowed.\n"
    "\n"
    "  dtctl quota set app.billing --keys 100000 --bytes 64MiB\n"
    "  dtctl quota set . --bytes 2GiB --warn 70\n"
    "  dtctl quota show --near\n"
    "  dtctl quota rm app.billing\n",
    s_quota_flags, 1, 2, dtctl_quota};
// clang-format on
