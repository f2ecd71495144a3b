// dtctl_team - the command team: sets up a team in one step, and shows it.

#include <stdio.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "dtkv/service/access/access_team.h"
#include "transport/security/key_file_posix.h"

static void s_report (const access_team_t *team, const char *part, dt_bytes_t lines,
                      bool is_changed)
{
    dtctl_t *self = team->user;
    const bool adds = strcmp (self->args.arguments[0], "add") == 0;
    const char *result = !is_changed                               ? "unchanged"
                         : dtctl_args_has (&self->args, "dry-run") ? "would be set"
                                                                   : "set";
    dt_buffer_t text = {0};
    for (dt_bytes_t line; access_next_line (&lines, &line);) {
        dt_buffer_printf (&text, "%s%.*s", text.bytes ? ", " : "", (int) line.bytes,
                          (const char *) line.data);
    }
    dt_buffer_printf (&text, "%s", text.bytes ? "" : "none");
    if (adds) {
        dtctl_output_simple (self->out, "%s\t%s\t", part, result);
    } else {
        dtctl_output_simple_shown (self->out, team->name, strlen (team->name));
        dtctl_output_simple (self->out, "\t%s\t", part);
    }
    dtctl_output_simple_shown (self->out, text.data, text.bytes);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "team", team->name);
    dtctl_output_text (self->out, "part", part);
    if (adds) {
        dtctl_output_text (self->out, "result", result);
    }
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

static int s_take_limits (dtctl_t *self, protocol_own_limits_t *limits)
{
    int rc = 0;
    for (const char *at = NULL; rc == 0 && (at = dtctl_args_next (&self->args, "limit", at));) {
        const char *equals = strchr (at, '=');
        const protocol_pool_t pool = protocol_pool_find (at, equals ? (size_t) (equals - at) : 0);
        uint64_t value = 0;
        const char *why = NULL;
        if (equals && pool >= PROTOCOL_POOLS_LIMITED) {
            why = "there is no such limit; use " PROTOCOL_POOLS_LIMITED_TEXT;
        } else if (!equals || dt_quantity_size (equals + 1, &value) != 0) {
            why = "give LIMIT=VALUE, such as connections=100, watch-bytes=16MiB or work-ms=50";
        } else if (value == 0 || value > DTKV_ACCESS_LIMIT_MAX) {
            why = "a limit must be a whole number from 1 to 2^50";
        } else if (limits->values[pool] != 0) {
            why = "this limit is given twice";
        } else {
            limits->values[pool] = value;
        }
        rc = why ? dtctl_usage (self, "--limit %s: %s", at, why) : 0;
    }
    return rc;
}

// A cluster key is known by the kind of its file, or because our own key file trusts it.
static int s_check_key (dtctl_t *self, const char *given, const char *key_line)
{
    key_file_t file = {0};
    bool is_of_cluster =
        dtctl_key_file_is_meant (given) &&
        key_file_load (&file, given, KEY_FILE_UNKNOWN, &(key_file_complaint_t){0}) == 0 &&
        file.kind == KEY_FILE_CLUSTER;
    key_file_wipe (&file);
    for (size_t i = 0; i < self->secret.file.cluster_key_count; i++) {
        char digits[CURVE_KEY_TEXT_BYTES];
        is_of_cluster |=
            strstr (key_line, curve_key_text (&self->secret.file.cluster_keys[i], digits)) != NULL;
    }
    return is_of_cluster ? dtctl_usage (self,
                                        "%s is the cluster key, but a team needs a client key; "
                                        "create one with dtctl key new",
                                        given)
                         : 0;
}

static int s_add (dtctl_t *self, access_team_t team)
{
    char key_line[100];
    const char *key = self->args.arguments_count > 2 ? self->args.arguments[2] : NULL;
    const char *directory = dtctl_args_value (&self->args, "dir");
    if (directory && strchr (directory, '\n')) { // The rest would be another line of the rule.
        return dtctl_usage (self, "--dir must not contain a line break");
    }
    int rc = key ? dtctl_key_line (key, key_line, sizeof key_line) : 0;
    rc = rc ? rc : dtctl_take_number (self, "keys", INT64_MAX, &team.quota.keys_max);
    rc = rc ? rc : s_take_size (self, "bytes", &team.quota.bytes_max);
    rc = rc ? rc : s_take_size (self, "disk", &team.quota.disk_max);
    rc = rc ? rc : s_take_limits (self, &team.limits);
    rc = rc ? rc : dtctl_connect (self);
    rc = rc || !key ? rc : s_check_key (self, key, key_line);
    rc = rc || !directory ? rc : dtctl_take_path (self, directory, false, &team.directory);
    if (rc) {
        return rc;
    }
    if (directory) {
        dtctl_note_slashes (team.directory);
    }
    team.key_line = key ? key_line : NULL;
    team.has_past = dtctl_args_has (&self->args, "with-past");
    team.is_dry_run = dtctl_args_has (&self->args, "dry-run");
    team.group = dtctl_group_id (self);
    return access_team_add (&team, DTCTL_CALLER (self));
}

static int dtctl_team (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const size_t count = self->args.arguments_count;
    const bool adds = strcmp (verb, "add") == 0;
    if (adds ? count < 2 : strcmp (verb, "show") != 0 || count > 2) {
        return dtctl_usage (self,
                            "use team add NAME [KEY|FILE] or team show [NAME]; the help lists "
                            "the steps that remove a team");
    }
    if (self->group || self->guard_count || self->owner_session) {
        return dtctl_usage (self, "team cannot be used with --group, --guard or --session, "
                                  "which belong to one group");
    }
    for (const dtctl_flag_t *flag = self->command->flags; !adds && flag->name; flag++) {
        if (dtctl_args_has (&self->args, flag->name)) {
            return dtctl_usage (self, "--%s is only for team add", flag->name);
        }
    }
    access_team_t team = {.name = count > 1 ? self->args.arguments[1] : NULL,
                          .quota = {.keys_max = PROTOCOL_QUOTA_NONE,
                                    .bytes_max = PROTOCOL_QUOTA_NONE,
                                    .disk_max = PROTOCOL_QUOTA_NONE},
                          .report = s_report,
                          .user = self};
    int rc = team.name ? dtctl_check_principal (self, team.name) : 0;
    if (rc == 0 && adds) {
        return s_add (self, team);
    }
    rc = rc ? rc : dtctl_connect (self);
    team.group = rc ? 0 : dtctl_group_id (self);
    return rc ? rc : access_team_show (&team, DTCTL_CALLER (self));
}

// clang-format off
static const dtctl_flag_t s_team_flags[] = {
    {"dir", 0, "PATH", "the team's directory (default: the one that it has, or teams.NAME)", false},
    {"keys", 0, "NUMBER", "maximum number of keys and directories (default: 100000)", false},
    {"bytes", 0, "SIZE", "maximum total size of names and values (default: 256MiB)", false},
    {"disk", 0, "SIZE", "maximum size of the messages of all topics (default: 1GiB)", false},
    {"limit", 0, "LIMIT=VALUE", "a limit of dtctl limit; repeat it for more (default: work-ms=20)", true},
    {"with-past", 0, NULL, "let the team read the values that its directory had before the team got it", false},
    {"dry-run", 'n', NULL, "check everything and show the result, but change nothing", false},
    DTCTL_FLAG_PARENTS_ALWAYS ("add: "),
    {0},
};

const dtctl_command_t dtctl_command_team = {
    "team", DTCTL_SECTION_SECURITY, "add NAME [KEY|FILE] | show [NAME]",
    "set up a team with its directory, quota, limits and permissions",
    "add     create the directory with a quota, and the principal NAME with the public key KEY, or the\n"
    "        one in FILE. The principal gets the permissions `all` and `create` on the directory, so it\n"
    "        can use keys, locks, topics, queues and versions there. It cannot set quotas or mount\n"
    "        groups. The directory must not be or contain that of another team. The team also\n"
    "        gets `all` on once.NAME, with a quota of its own, for the markers of numbered requests\n"
    "show    print the directory, quota, limits and permissions of all teams, or of NAME, and\n"
    "        how far back each team's own past reaches. A team sees only itself\n"
    "\n"
    "Run add again to complete the setup or to change it. What you leave out stays as it is: the\n"
    "defaults are only for a new team. To suspend a team, revoke both `all` and `create`. It stays\n"
    "suspended until you grant them again, and show lists it if teams.NAME has a quota.\n"
    "\n"
    "  dtctl team add shop shop.key --bytes 1GiB --disk 10GiB --limit connections=100\n"
    "  dtctl team add shop --bytes 2GiB\n"
    "  dtctl team add billing billing.key --dir app.billing\n"
    "\n"
    "The first step below removes a team with its limits, sessions and locks. The others delete its\n"
    "data, which counts towards the pools of its group until then.\n"
    "\n"
    "  dtctl access rm shop\n"
    "  dtctl topic rm -y TOPIC            for each one in dtctl topic list teams.shop\n"
    "  dtctl versions --off -y PATH       for each one in dtctl versions teams.shop\n"
    "  dtctl quota rm PATH                for each one in dtctl quota show teams.shop\n"
    "  dtctl unmount --remove PATH        for each of its mount points in dtctl mounts, from last to first\n"
    "  dtctl rm -r -y teams.shop\n"
    "  dtctl quota rm once.shop\n"
    "  dtctl rm -r -y once.shop\n"
    "\n"
    "A group that a subtree has left keeps a mount point that redirects clients, and dtctl usage\n"
    "counts it. Once no client uses the path any more, remove it with dtctl -g GROUP unmount PATH.\n",
    s_team_flags, 1, 3, dtctl_team};
// clang-format on
