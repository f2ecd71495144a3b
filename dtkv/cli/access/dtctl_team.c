// dtctl_team - the command team: sets up a team in one step.

#include <stdio.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/service/access/access_team.h"

static void s_report (void *user, const char *part, dt_bytes_t lines, bool is_changed)
{
    dtctl_t *self = user;
    const char *result = !is_changed                               ? "unchanged"
                         : dtctl_args_has (&self->args, "dry-run") ? "would be set"
                                                                   : "set";
    dt_buffer_t text = {0};
    for (dt_bytes_t line; access_next_line (&lines, &line);) {
        dt_buffer_printf (&text, "%s%.*s", text.bytes ? ", " : "", (int) line.bytes,
                          (const char *) line.data);
    }
    dt_buffer_printf (&text, "%s", text.bytes ? "" : "none");
    dtctl_output_simple (self->out, "%s\t%s\t", part, result);
    dtctl_output_simple_shown (self->out, text.data, text.bytes);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "team", self->args.arguments[1]);
    dtctl_output_text (self->out, "part", part);
    dtctl_output_text (self->out, "result", result);
    dtctl_output_bytes (self->out, "setting", text.data, text.bytes);
    dtctl_output_end (self->out);
    dt_buffer_deinit (&text);
}

static int s_take_size (dtctl_t *self, const char *flag, uint64_t *bytes)
{
    const char *text = dtctl_args_value (&self->args, flag);
    return !text || (dt_quantity_size (text, bytes) == 0 && *bytes <= INT64_MAX)
               ? 0
               : dtctl_usage (self, "--%s %s: give a size such as 64MiB or 2GiB", flag, text);
}

// The flags become the text that a node would read, so that its parser checks them.
static int s_take_limits (dtctl_t *self, protocol_own_limits_t *limits)
{
    dt_buffer_t text = {0};
    int rc = 0;
    for (const char *at = NULL; rc == 0 && (at = dtctl_args_next (&self->args, "limit", at));) {
        const char *equals = strchr (at, '=');
        const char *why = "give LIMIT=VALUE, such as connections=100 or watch-bytes=16MiB";
        uint64_t value;
        if (equals && dt_quantity_size (equals + 1, &value) == 0) {
            dt_buffer_printf (&text, "%.*s %llu\n", (int) (equals - at), at,
                              (unsigned long long) value);
            why = dtkv_access_limits_read (limits, (msgpack_slice_t){text.data, text.bytes},
                                           &(uint32_t){0});
        }
        rc = why ? dtctl_usage (self, "--limit %s: %s", at, why) : 0;
    }
    dt_buffer_deinit (&text);
    return rc;
}

static int dtctl_team (dtctl_t *self)
{
    if (strcmp (self->args.arguments[0], "add") != 0 || self->args.arguments_count != 3) {
        return dtctl_usage (self, "give add, the team's NAME, and its public key or key file; "
                                  "the flag --key is for your own key");
    }
    if (self->group || self->guard_count || self->owner_session) {
        return dtctl_usage (self, "team add cannot be used with --group, --guard or --session, "
                                  "which belong to one group");
    }
    char key_line[100], usual[ACCESS_NAME_BYTES + 8];
    access_team_t team = {.name = self->args.arguments[1],
                          .key_line = key_line,
                          .quota = {.keys_max = PROTOCOL_QUOTA_NONE,
                                    .bytes_max = PROTOCOL_QUOTA_NONE,
                                    .disk_max = PROTOCOL_QUOTA_NONE},
                          .is_dry_run = dtctl_args_has (&self->args, "dry-run"),
                          .report = s_report,
                          .user = self};
    (void) snprintf (usual, sizeof usual, "teams.%s", team.name);
    const char *directory = dtctl_args_value (&self->args, "dir");
    if (directory && strchr (directory, '\n')) { // The rest would be another line of the rule.
        return dtctl_usage (self, "--dir must not contain a line break");
    }
    int rc = dtctl_check_principal (self, team.name);
    rc = rc ? rc : dtctl_key_line (self->args.arguments[2], key_line, sizeof key_line);
    rc = rc ? rc : dtctl_take_number (self, "keys", INT64_MAX, &team.quota.keys_max);
    rc = rc ? rc : s_take_size (self, "bytes", &team.quota.bytes_max);
    rc = rc ? rc : s_take_size (self, "disk", &team.quota.disk_max);
    rc = rc ? rc : s_take_limits (self, &team.limits);
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc : dtctl_take_path (self, directory ? directory : usual, false, &team.directory);
    if (rc) {
        return rc;
    }
    dtctl_note_slashes (team.directory);
    team.group = dtctl_group_id (self);
    return access_team_add (&team, DTCTL_CALLER (self));
}

// clang-format off
static const dtctl_flag_t s_team_flags[] = {
    {"dir", 0, "PATH", "the team's directory (default: teams.NAME)", false},
    {"keys", 0, "NUMBER", "maximum number of keys and directories (default: 100000)", false},
    {"bytes", 0, "SIZE", "maximum total size of names and values (default: 256MiB)", false},
    {"disk", 0, "SIZE", "maximum size of the messages of all topics (default: 1GiB)", false},
    {"limit", 0, "LIMIT=VALUE", "one of the limits of dtctl limit; repeat the flag for more", true},
    {"dry-run", 'n', NULL, "check everything and show the result, but change nothing", false},
    {0},
};

const dtctl_command_t dtctl_command_team = {
    "team", DTCTL_SECTION_SECURITY, "add NAME KEY|FILE",
    "set up a team with its directory, quota, limits and permissions",
    "Creates the directory with a quota, and the principal NAME with the public key KEY, or the one in\n"
    "FILE. The principal gets the permissions `all` and `create` on the directory, so it can use keys,\n"
    "locks, topics, queues and versions there. It cannot change its quota or mount groups.\n"
    "\n"
    "You can run the command again, to complete the setup or to change it. Amounts and limits that you\n"
    "leave out then stay as they are, and so do other keys and permissions.\n"
    "\n"
    "To see or remove the parts, use dtctl access, dtctl quota and dtctl limit.\n"
    "\n"
    "  dtctl team add billing billing.key\n"
    "  dtctl team add shop shop.key --dir app.shop --bytes 1GiB --disk 10GiB --limit connections=100\n",
    s_team_flags, 1, 3, dtctl_team};
// clang-format on
