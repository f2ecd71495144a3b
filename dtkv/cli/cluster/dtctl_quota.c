// dtctl_quota - how much may stand below a path: quota set, show, rm.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_own.h"
#include "dtkv/service/cluster/admin_quotas.h"
#include "transport/protocol/protocol_operation.h"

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
    s_simple_use (self, "keys", quota->keys, quota->keys_max);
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
    s_record_max (self, "keys_max", quota->keys_max);
    dtctl_output_number (self->out, "bytes", quota->bytes);
    s_record_max (self, "bytes_max", quota->limits.bytes_max);
    dtctl_output_number (self->out, "warn", quota->limits.warn_percent);
    dtctl_output_number (self->out, "group", row->group);
    s_record_max (self, "disk", has_disk ? quota->disk : PROTOCOL_QUOTA_NONE);
    s_record_max (self, "disk_max", quota->limits.disk_max);
    dtctl_output_end (self->out);
}

// Complain about a failure, and return its exit code.
static int s_complain (void *context, const admin_quotas_failure_t *failure)
{
    const dtctl_t *self = context;
    char action[64] = "quota";
    if (failure->is_mounted) {
        snprintf (action, sizeof action, "quota: cannot ask group %" PRIu32 " about",
                  failure->group);
    }
    if (failure->code == DT_UNKNOWN_OPERATION) {
        dtctl_complain ("%s: quotas are not available: the group is not a key-value store", action);
        return DTCTL_EXIT_ERROR;
    }
    if (failure->code == DT_UNKNOWN_GROUP && failure->group == 0 && !failure->result) {
        dtctl_complain ("quota: mounted groups are left out, because no node reported the id of "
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

// Set the quota on a path and print it. Without limits, print the quotas at and below the path.
static int s_run (dtctl_t *self, dt_bytes_t path, const protocol_quota_t *limits)
{
    admin_quotas_query_t query = {.client = self->client,
                                  .options = dtctl_call_options (self, 0),
                                  .path = path,
                                  .on_failure = s_complain,
                                  .context = self};
    query.group = admin_mounts_group_of (self->client, path, &query.options);
    query.group = query.group ? query.group : dtctl_group_id (self);
    admin_quotas_t found = {0};
    service_caller_t *caller = DTCTL_CALLER (self);
    const int rc = limits ? admin_quotas_set (&found, caller, query, limits)
                          : admin_quotas_show (&found, caller, &query);
    for (size_t i = 0; i < found.count; i++) {
        if (!dtctl_args_has (&self->args, "near") ||
            strcmp (admin_quota_state (&found.rows[i].quota), "ok") != 0) {
            s_show (self, &found.rows[i]);
        }
    }
    admin_quotas_deinit (&found);
    return rc;
}

static int s_show_below (dtctl_t *self, dt_bytes_t path)
{
    return s_run (self, path, NULL);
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
    rc = rc ? rc : dtctl_take_scope (self, text ? text : ".", &path);
    if (rc != 0 || !text) {
        return rc ? rc : dtctl_own_each_path (self, PROTOCOL_RIGHT_LIST, s_show_below);
    }
    return set || show ? s_run (self, path, set ? &limits : NULL)
                       : admin_quotas_remove (DTCTL_CALLER (self), path, text);
}

// clang-format off
static const dtctl_flag_t s_quota_flags[] = {
    {"keys", 0, "NUMBER", "set: maximum number of keys (default: no limit)", false},
    {"bytes", 0, "SIZE",
     "set: maximum total size, such as 64MiB (default: no limit)", false},
    {"disk", 0, "SIZE", "set: maximum size of the messages of all topics (default: no limit)", false},
    {"warn", 0, "PERCENT",
     "set: mark the quota `near` (nearly full) at this percentage used (default: 80)", false},
    {"near", 0, NULL, "show: list only quotas that are full or nearly full", false},
    {0},
};

const dtctl_command_t dtctl_command_quota = {
    "quota", DTCTL_SECTION_SECURITY, "set|show|rm [PATH]", "limit the keys, bytes and messages in a subtree",
    "set     set or replace the quota on PATH. If you omit --keys, --bytes or --disk, that amount is not\n"
    "        limited. Use . as PATH for the whole tree\n"
    "show    print each quota at or below PATH: the path, the state (ok, near or full) and the usage.\n"
    "        It follows mount points, and fails if it cannot ask one of the mounted groups. A\n"
    "        quota above PATH that is near or full is noted on standard error. Without PATH,\n"
    "        it prints the quotas of all subtrees that you may list\n"
    "rm      remove the quota on PATH. No keys are removed\n"
    "\n"
    "--keys counts keys, directories and locks. --bytes counts their names and values, kept versions,\n"
    "pending timers and copies of jobs. Only --disk counts messages. set and rm need `admin` on PATH.\n"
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
