#include "dtkv/service/access/access_team.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_calendar.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/cluster/admin_quotas.h"
#include "dtkv/service/service_past.h"
#include "dtkv/service/txn_marker.h"
#include "transport/protocol/protocol_operation.h"

#define PARTLY_SUSPENDED "partly suspended: revoke both `all` and `create` to suspend it"

#define MARKERS_QUOTA                                                                              \
    ((protocol_quota_t){.keys_max = 100000, .bytes_max = 32 << 20, .disk_max = 1 << 20})

typedef struct {
    access_team_t *team;
    service_caller_t *caller;
    dt_buffer_t found;     // The bytes of the team's directory, if none was given.
    bool is_new;           // The team does not have the directory yet.
    bool is_grant;         // It gets the directory by a grant, not by a setup.
    bool shows;            // The parts are reported as they are, without defaults.
    uint32_t home;         // The group that holds the directory.
    bool writes;           // Otherwise the parts only read.
    bool is_changed;       // Of the current part.
    dt_buffer_t lines;     // The same.
    int rc;                // Of a visit of all principals.
    bool has_rule;         // The principal exists.
    bool is_explicit;      // A key or a directory was given.
    bool has_rights;       // The principal has some permission on the directory.
    bool may_write;        // The principal can already write in the directory.
    bool grants;           // It gets the permissions of a team.
    dt_buffer_t markers;   // The path of the directory for its markers, if it is to get that.
    admin_quotas_t quotas; // For showing: those below `teams`.
} s_setup_t;

// --- checks --------------------------------------------------------------------------------------

static int s_may_manage (service_caller_t *caller, dt_bytes_t path, bool *may)
{
    uint32_t rights = 0;
    const int rc = access_own_rights (caller, path, &rights);
    *may = rights & PROTOCOL_RIGHT_ADMIN;
    return rights == ACCESS_NO_RULES
               ? service_refuse (caller, SERVICE_NOT_FOUND,
                                 "there are no access rules; run dtctl access init first")
               : rc;
}

static int s_check_caller (const s_setup_t *self)
{
    const dt_bytes_t paths[] = {dt_text (DTKV_ACCESS_PATH), self->team->directory};
    int rc = 0;
    for (size_t i = 0; i < 2 && rc == 0; i++) {
        bool may;
        rc = s_may_manage (self->caller, paths[i], &may);
        if (rc == 0 && !may) {
            rc = service_refuse (self->caller, SERVICE_DENIED,
                                 "you need the permission admin on %.*s to set up a team",
                                 (int) paths[i].bytes, (const char *) paths[i].data);
        }
    }
    return rc;
}

// Find the next directory of a team in `rest`, which is a part of `rule`. A principal is a team
// wherever it has both of the lines that s_principal writes.
static bool s_next_directory (dt_bytes_t rule, dt_bytes_t *rest, dt_bytes_t *directory)
{
    enum { CREATE = sizeof "create " - 1, ALL = sizeof "all " - 1 };
    for (dt_bytes_t line, other; access_next_line (rest, &line);) {
        if (line.bytes <= CREATE || memcmp (line.data, "create ", CREATE) != 0) {
            continue;
        }
        *directory = dt_bytes ((const char *) line.data + CREATE, line.bytes - CREATE);
        for (dt_bytes_t left = rule; access_next_line (&left, &other);) {
            if (other.bytes == ALL + directory->bytes && memcmp (other.data, "all ", ALL) == 0 &&
                memcmp ((const char *) other.data + ALL, directory->data, directory->bytes) == 0 &&
                *(const char *) directory->data != '.') {
                return true;
            }
        }
    }
    return false;
}

// Without a directory, a team keeps the one that it has, and a new team gets teams.NAME.
static int s_choose_directory (s_setup_t *self)
{
    access_team_t *team = self->team;
    access_rule_t rule = access_rule (self->caller, DTKV_ACCESS_PATH_WHO, dt_text (team->name));
    if (access_rule_read (&rule) && !rule.exists && !team->key_line) {
        rule.rc = service_refuse (self->caller, SERVICE_NOT_FOUND,
                                  "there is no team %s; to create it, also give its public key or "
                                  "key file (the flag --key is for your own key)",
                                  team->name);
    }
    const dt_bytes_t text = dt_bytes (rule.text.data, rule.text.bytes), given = team->directory;
    size_t count = 0;
    self->has_rule = rule.exists;
    self->is_explicit = given.data || team->key_line;
    self->is_new = true;
    for (dt_bytes_t rest = text, path; s_next_directory (text, &rest, &path); count++) {
        dt_buffer_clear (&self->found);
        dt_buffer_append (&self->found, path.data, path.bytes);
        self->is_new &=
            given.data && (given.bytes != path.bytes || !client_path_is_within (given, path));
    }
    if (rule.rc == 0 && count > 1 && !given.data) {
        rule.rc = service_refuse (self->caller, SERVICE_BAD_RANGE,
                                  "%s has several directories; choose one with --dir", team->name);
    } else if (count > 0 && self->is_new) {
        service_warn (self->caller, "note: %s also keeps its directory %.*s, and no data is moved",
                      team->name, (int) self->found.bytes, (const char *) self->found.data);
    } else if (count == 0) {
        dt_buffer_printf (&self->found, "teams.%s", team->name);
    }
    team->directory = given.data ? given : dt_bytes (self->found.data, self->found.bytes);
    return access_rule_end (&rule);
}

static int s_read_quota (const s_setup_t *self, protocol_quota_t *limits, bool *exists);

static bool s_overlap (dt_bytes_t one, dt_bytes_t other)
{
    return client_path_is_within (one, other) || client_path_is_within (other, one);
}

static int s_has_quota (const s_setup_t *self, dt_bytes_t path, bool *has_quota)
{
    access_team_t team = {.directory = path};
    const s_setup_t there = {.team = &team, .caller = self->caller, .home = self->team->group};
    return s_read_quota (&there, &(protocol_quota_t){0}, has_quota);
}

// `path` is the directory of the team `name`. A grant may share that very directory.
static void s_check_apart (s_setup_t *self, dt_bytes_t name, dt_bytes_t path)
{
    const access_team_t *team = self->team;
    bool is_team = self->rc == 0 && self->is_new && s_overlap (path, team->directory);
    if (is_team && self->is_grant) {
        self->rc = s_has_quota (self, team->directory, &is_team);
        is_team &= path.bytes != team->directory.bytes;
    }
    if (!is_team) {
        return;
    }
    const char *remedy =
        self->is_grant ? "remove one of the teams, or grant only one of `all` and `create`"
                       : "give dtctl team add another --dir, or share it with dtctl access grant";
    if (client_path_is_within (path, team->directory)) {
        self->rc = service_refuse (self->caller, SERVICE_IN_THE_WAY,
                                   "%s would get %.*s, which is the directory of the team %.*s; %s",
                                   team->name, (int) path.bytes, (const char *) path.data,
                                   (int) name.bytes, (const char *) name.data, remedy);
    } else {
        self->rc = service_refuse (
            self->caller, SERVICE_IN_THE_WAY,
            "the directory is inside %.*s, so the team %.*s could read and change it; %s",
            (int) path.bytes, (const char *) path.data, (int) name.bytes, (const char *) name.data,
            remedy);
    }
}

static void s_check_other (void *user, dt_bytes_t name, dt_bytes_t text)
{
    s_setup_t *self = user;
    const access_team_t *team = self->team;
    if (self->rc || text.bytes == 0 ||
        (name.bytes == strlen (team->name) && memcmp (name.data, team->name, name.bytes) == 0)) {
        return;
    }
    if (team->key_line && memmem (text.data, text.bytes, team->key_line, strlen (team->key_line))) {
        self->rc =
            service_refuse (self->caller, SERVICE_IN_THE_WAY, "%.*s already has this client key",
                            (int) name.bytes, (const char *) name.data);
    }
    bool is_active = false;
    for (dt_bytes_t rest = text, path; s_next_directory (text, &rest, &path); is_active = true) {
        s_check_apart (self, name, path);
    }
    // A suspended team is known by its quota on teams.NAME, or else at its next grant.
    char usual[sizeof "teams." + ACCESS_NAME_BYTES];
    (void) snprintf (usual, sizeof usual, "teams.%.*s", (int) name.bytes, (const char *) name.data);
    const dt_bytes_t path = dt_text (usual);
    if (self->rc == 0 && self->is_new && !is_active && s_overlap (path, team->directory)) {
        bool has_quota;
        self->rc = s_has_quota (self, path, &has_quota);
        if (has_quota) {
            s_check_apart (self, name, path);
        }
    }
}

static void s_find_home (s_setup_t *self)
{
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    self->home = admin_mounts_group_of (self->caller->client, self->team->directory, &options);
    self->home = self->home ? self->home : self->team->group;
}

static int s_check (s_setup_t *self)
{
    const access_team_t *team = self->team;
    service_caller_t *caller = self->caller;
    if (strcmp (team->name, DTKV_ACCESS_ANYONE) == 0 || team->directory.bytes == 0 ||
        *(const char *) team->directory.data == '@') {
        return service_refuse (caller, SERVICE_BAD_RANGE,
                               "a team cannot be named anyone, and its directory cannot be the "
                               "root or begin with @");
    }
    if (self->is_new && client_path_is_within (team->directory, dt_text (TXN_MARKERS_PATH))) {
        return service_refuse (caller, SERVICE_BAD_RANGE,
                               "the directory " TXN_MARKERS_PATH
                               " is for the markers of numbered requests; "
                               "give another --dir");
    }
    s_find_home (self);
    uint32_t rights = 0;
    int rc = s_check_caller (self);
    rc = rc ? rc : access_rights_of (caller, dt_text (team->name), team->directory, &rights);
    self->has_rights = rights != 0;
    self->may_write = rights & PROTOCOL_RIGHT_WRITE;
    if (rc == 0 && rights & PROTOCOL_RIGHT_ADMIN) {
        return service_refuse (caller, SERVICE_IN_THE_WAY,
                               "%s has the permission admin on the directory, and could remove "
                               "its own quota; revoke that first (see dtctl access show %s)",
                               team->name, team->name);
    }
    rc = rc ? rc : access_each (caller, "team add", DTKV_ACCESS_PATH_WHO, s_check_other, self);
    return rc ? rc : self->rc;
}

// --- the parts -----------------------------------------------------------------------------------

// A new directory, or else the nearest path above it that exists, must be able to hold topics. A team
// may have replaced its own directory by anything.
static int s_find_directory (s_setup_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_call_options_t options = caller->options (caller, 0);
    for (dt_bytes_t path = self->team->directory; path.bytes > 0;) {
        dt_result_t *result;
        dt_node_t node;
        const int code = dt_client_get (caller->client, path, &options, &result);
        if (code && code != DT_NOT_FOUND && !(code == DT_DENIED && self->is_changed)) {
            return service_fail_free (caller, path, code, &result);
        }
        const bool is_plain = code || (!self->is_changed && (self->may_write || !self->grants)) ||
                              (dt_result_node (result, &node) && node.flags == DT_NODE_DIRECTORY);
        dt_result_free (&result);
        if (code != DT_NOT_FOUND) {
            return is_plain ? 0
                            : service_refuse_at (caller, SERVICE_IN_THE_WAY, path,
                                                 "exists, but is not a permanent directory");
        }
        self->is_changed = true;
        const char *dot = memrchr (path.data, '.', path.bytes);
        path.bytes = dot ? (size_t) (dot - (const char *) path.data) : 0;
    }
    return 0;
}

static int s_directory (s_setup_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->team->directory;
    dt_buffer_append (&self->lines, path.data, path.bytes);
    const int rc = self->shows ? 0 : s_find_directory (self);
    if (rc || !self->is_changed || !self->writes) {
        return rc;
    }
    dt_call_options_t options = caller->write_options (caller);
    options.flags = DT_PARENTS;
    dt_result_t *result;
    const int code = dt_client_mkdir (caller->client, path, &options, &result);
    if (code != DT_SUCCESS && code != DT_DIR_EXISTS) {
        return service_fail_free (caller, path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

static int s_fail_quota (void *caller, const admin_quotas_failure_t *failure)
{
    return service_fail_as (caller, "quota", failure->path, failure->code, failure->result);
}

static admin_quotas_query_t s_query (const s_setup_t *self)
{
    return (admin_quotas_query_t){.client = self->caller->client,
                                  .options = self->caller->options (self->caller, 0),
                                  .path = self->team->directory,
                                  .group = self->home,
                                  .rows_max = 1,
                                  .skips_mounted = true,
                                  .on_failure = s_fail_quota,
                                  .context = self->caller};
}

// `limits` stays as it is if the directory has no quota.
static int s_read_quota (const s_setup_t *self, protocol_quota_t *limits, bool *exists)
{
    const admin_quotas_query_t query = s_query (self);
    admin_quotas_t found = {0};
    const int rc = admin_quotas_collect (&found, &query);
    *exists = found.count > 0 && found.rows->quota.path.bytes == query.path.bytes;
    *limits = *exists ? found.rows->quota.limits : *limits;
    admin_quotas_deinit (&found);
    return rc;
}

static bool s_has_amounts (const access_team_t *team)
{
    return team->quota.keys_max != PROTOCOL_QUOTA_NONE ||
           team->quota.bytes_max != PROTOCOL_QUOTA_NONE ||
           team->quota.disk_max != PROTOCOL_QUOTA_NONE ||
           memcmp (&team->limits, &(protocol_own_limits_t){0}, sizeof team->limits) != 0;
}

// The rules do not record what was revoked. So a principal that exists gets a directory only if that is
// asked for and it has no quota yet, and gets the rest of a team's permissions only if no amount is given.
static int s_choose_grants (s_setup_t *self)
{
    const access_team_t *team = self->team;
    bool has_quota;
    const int rc = s_read_quota (self, &(protocol_quota_t){0}, &has_quota);
    if (rc || !self->is_new) {
        return rc;
    }
    if (self->has_rule && !self->may_write && !has_quota && !self->is_explicit) {
        return service_refuse (
            self->caller, SERVICE_NOT_FOUND,
            "%s is not a team, or it is suspended; name its directory with --dir", team->name);
    }
    self->grants = !self->has_rule || (self->may_write ? !s_has_amounts (team) : !has_quota);
    if (!self->grants) {
        service_warn (self->caller,
                      "note: %s %s, and its permissions stay as they are; to change that, grant it "
                      "`all` and `create` on %.*s with dtctl access grant",
                      team->name,
                      self->has_rights ? "lacks a permission of a team" : "is suspended",
                      (int) team->directory.bytes, (const char *) team->directory.data);
    }
    return 0;
}

// A team that can already write below `once` keeps that directory as it is.
static int s_choose_markers (s_setup_t *self)
{
    const access_team_t *team = self->team;
    if (self->is_new ? !self->grants : s_has_amounts (team)) {
        return 0;
    }
    dt_buffer_printf (&self->markers, TXN_MARKERS_PATH ".%s", team->name);
    const dt_bytes_t path = dt_bytes (self->markers.data, self->markers.bytes);
    uint32_t rights;
    bool may = false;
    int rc = access_rights_of (self->caller, dt_text (team->name), path, &rights);
    if (rc == 0 && !(rights & PROTOCOL_RIGHT_WRITE)) {
        rc = s_may_manage (self->caller, path, &may);
        if (rc == 0 && !may) {
            service_warn (self->caller,
                          "note: %s cannot number its requests until this command is run with the "
                          "permission admin on " TXN_MARKERS_PATH ".%s",
                          team->name, team->name);
        }
    }
    self->markers.bytes = may ? self->markers.bytes : 0;
    return rc;
}

static uint64_t s_amount (uint64_t given, uint64_t otherwise)
{
    return given != PROTOCOL_QUOTA_NONE ? given : otherwise;
}

static int s_quota (s_setup_t *self)
{
    protocol_quota_t old = {.keys_max = PROTOCOL_QUOTA_NONE,
                            .bytes_max = PROTOCOL_QUOTA_NONE,
                            .disk_max = PROTOCOL_QUOTA_NONE,
                            .warn_percent = PROTOCOL_QUOTA_WARN};
    bool exists;
    int rc = s_read_quota (self, &old, &exists);
    const protocol_quota_t given = self->team->quota;
    protocol_quota_t quota = !exists && self->grants && !self->may_write ? ACCESS_TEAM_QUOTA : old;
    quota.keys_max = s_amount (given.keys_max, quota.keys_max);
    quota.bytes_max = s_amount (given.bytes_max, quota.bytes_max);
    quota.disk_max = s_amount (given.disk_max, quota.disk_max);
    self->is_changed = quota.keys_max != old.keys_max || quota.bytes_max != old.bytes_max ||
                       quota.disk_max != old.disk_max;
    if (exists || self->is_changed) {
        protocol_quota_write (&quota, &self->lines);
    }
    if (rc == 0 && self->is_changed && self->writes) {
        admin_quotas_t found = {0};
        rc = admin_quotas_set (&found, self->caller, s_query (self), &quota);
        admin_quotas_deinit (&found);
    }
    return rc;
}

static int s_limits (s_setup_t *self)
{
    const access_team_t *team = self->team;
    access_rule_t rule = access_rule (self->caller, DTKV_ACCESS_PATH_LIMITS, dt_text (team->name));
    while (access_rule_change (&rule)) {
        protocol_own_limits_t limits;
        (void) dtkv_access_limits_read (&limits, (msgpack_slice_t){rule.text.data, rule.text.bytes},
                                        &(uint32_t){0});
        uint64_t *work_ms = &limits.values[PROTOCOL_POOL_WORK_MS];
        self->is_changed = self->grants && !self->may_write && *work_ms == 0;
        *work_ms = self->is_changed ? ACCESS_TEAM_WORK_MS : *work_ms;
        for (size_t i = 0; i < sizeof limits.values / sizeof *limits.values; i++) {
            const uint64_t given = team->limits.values[i];
            self->is_changed |= given != 0 && given != limits.values[i];
            limits.values[i] = given ? given : limits.values[i];
        }
        dt_buffer_clear (&rule.text);
        dtkv_access_limits_write (&limits, &rule.text);
        if (!self->is_changed || !self->writes) {
            break;
        }
    }
    dt_buffer_append (&self->lines, rule.text.data, rule.text.bytes);
    return access_rule_end (&rule);
}

// Markers have a quota of their own, so that a team whose data is at its quota can still remove some.
static int s_prepare_markers (const s_setup_t *self)
{
    access_team_t team = {.directory = dt_bytes (self->markers.data, self->markers.bytes),
                          .quota = MARKERS_QUOTA,
                          .group = self->team->group};
    s_setup_t there = {
        .team = &team, .caller = self->caller, .writes = self->writes, .grants = true};
    s_find_home (&there);
    bool has_quota = false;
    int rc = s_directory (&there);
    rc = rc ? rc : s_read_quota (&there, &(protocol_quota_t){0}, &has_quota);
    rc = rc || has_quota ? rc : s_quota (&there);
    if (rc == 0 && self->writes && self->home != there.home && self->home != team.group) {
        service_warn (self->caller,
                      "note: the team's numbered requests are faster after dtctl move-subtree %.*s "
                      "--to %" PRIu32,
                      (int) self->markers.bytes, (const char *) self->markers.data, self->home);
    }
    dt_buffer_deinit (&there.lines);
    return rc;
}

static bool s_grant (access_rule_t *rule, const char *permission, dt_bytes_t path)
{
    dt_buffer_t line = {0};
    dt_buffer_printf (&line, "%s %.*s%c", permission, (int) path.bytes, (const char *) path.data,
                      0);
    const bool is_new = access_rule_add (rule, (const char *) line.data);
    dt_buffer_deinit (&line);
    return is_new;
}

static int s_principal (s_setup_t *self)
{
    const access_team_t *team = self->team;
    const dt_bytes_t markers = dt_bytes (self->markers.data, self->markers.bytes);
    const int rc = markers.bytes > 0 ? s_prepare_markers (self) : 0;
    if (rc) {
        return rc;
    }
    access_rule_t rule = access_rule (self->caller, DTKV_ACCESS_PATH_WHO, dt_text (team->name));
    while (access_rule_change (&rule)) {
        self->is_changed = team->key_line && access_rule_add (&rule, team->key_line);
        self->is_changed |= self->grants && s_grant (&rule, "all", team->directory);
        self->is_changed |= self->grants && s_grant (&rule, "create", team->directory);
        self->is_changed |= markers.bytes > 0 && s_grant (&rule, "all", markers);
        self->is_changed |= team->has_past && s_grant (&rule, "since 0 read", team->directory);
        if (!self->is_changed || !self->writes) {
            break;
        }
    }
    const dt_bytes_t text = access_without_times (dt_bytes (rule.text.data, rule.text.bytes));
    dt_buffer_append (&self->lines, text.data, text.bytes);
    return access_rule_end (&rule);
}

// The group's log may reach further, until other teams push it out.
static void s_show_past (s_setup_t *self)
{
    uint64_t from_ms;
    char text[sizeof "since " + DT_CALENDAR_BYTES] = "since ";
    const int code = service_past_of_team (self->caller, self->team->directory, &from_ms);
    dt_calendar_write (from_ms, text + strlen (text));
    self->team->report (self->team, "past",
                        dt_text (code == DT_SUCCESS     ? text
                                 : code == DT_COMPACTED ? "shared with the rest of its group"
                                                        : "unknown"),
                        false);
}

static int s_run_parts (s_setup_t *self, bool reports)
{
    static const struct {
        const char *name;
        int (*run) (s_setup_t *self);
    } parts[] = {{"directory", s_directory},
                 {"quota", s_quota},
                 {"limits", s_limits},
                 {"principal", s_principal}};
    int rc = 0;
    for (size_t i = 0; i < sizeof parts / sizeof *parts && rc == 0; i++) {
        self->is_changed = false;
        dt_buffer_clear (&self->lines);
        rc = parts[i].run (self);
        if (rc == 0 && reports) {
            self->team->report (self->team, parts[i].name,
                                dt_bytes (self->lines.data, self->lines.bytes), self->is_changed);
        }
    }
    if (rc == 0 && self->shows) {
        s_show_past (self);
    }
    return rc;
}

int access_team_add (const access_team_t *team, service_caller_t *caller)
{
    access_team_t chosen = *team;
    s_setup_t self = {.team = &chosen, .caller = caller};
    int rc = s_choose_directory (&self);
    rc = rc ? rc : s_check (&self);
    rc = rc ? rc : s_choose_grants (&self);
    rc = rc ? rc : s_choose_markers (&self);
    rc = rc ? rc : s_run_parts (&self, team->is_dry_run);
    if (rc == 0 && !team->is_dry_run) {
        self.writes = true;
        rc = s_run_parts (&self, true);
        if (rc) {
            service_note (caller, "the setup may be incomplete; run the same command again");
        }
    }
    dt_buffer_deinit (&self.markers);
    dt_buffer_deinit (&self.lines);
    dt_buffer_deinit (&self.found);
    return rc;
}

int access_team_check_grant (service_caller_t *caller, uint32_t group, const char *name,
                             const char *line)
{
    const char *space = strchr (line, ' ');
    access_team_t team = {
        .name = name, .directory = dt_text (space ? space + 1 : ""), .group = group};
    s_setup_t self = {.team = &team, .caller = caller, .is_grant = true};
    access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, dt_text (name));
    if ((strncmp (line, "all ", 4) == 0 || strncmp (line, "create ", 7) == 0) &&
        access_rule_read (&rule) && access_rule_add (&rule, line)) {
        const dt_bytes_t text = dt_bytes (rule.text.data, rule.text.bytes);
        for (dt_bytes_t rest = text, path; s_next_directory (text, &rest, &path);) {
            self.is_new |= path.bytes == team.directory.bytes && s_overlap (path, team.directory);
        }
    }
    if (rule.rc == 0 && self.is_new) {
        rule.rc = access_each (caller, "access grant", DTKV_ACCESS_PATH_WHO, s_check_other, &self);
    }
    const int rc = access_rule_end (&rule);
    return rc ? rc : self.rc;
}

// A principal that lacks the permissions of a team is still known as one by a quota on teams.NAME.
static int s_show_by_quota (s_setup_t *self)
{
    access_team_t *team = self->team;
    dt_buffer_clear (&self->found);
    dt_buffer_printf (&self->found, "teams.%s", team->name);
    team->directory = dt_bytes (self->found.data, self->found.bytes);
    for (size_t i = 0; i < self->quotas.count; i++) {
        const dt_bytes_t path = self->quotas.rows[i].quota.path;
        if (path.bytes == team->directory.bytes && client_path_is_within (path, team->directory)) {
            uint32_t rights;
            s_find_home (self);
            int rc = access_rights_of (self->caller, dt_text (team->name), path, &rights);
            rc = rc ? rc : s_run_parts (self, true);
            if (rc == 0 && !(rights & PROTOCOL_RIGHT_WRITE)) {
                team->report (team, "state", dt_text (rights ? PARTLY_SUSPENDED : "suspended"),
                              false);
            }
            return rc;
        }
    }
    return 0;
}

static void s_show (void *user, dt_bytes_t name, dt_bytes_t text)
{
    s_setup_t *self = user;
    char named[ACCESS_NAME_BYTES];
    (void) snprintf (named, sizeof named, "%.*s", (int) name.bytes, (const char *) name.data);
    self->team->name = named;
    if (self->rc == 0 &&
        !s_next_directory (text, &(dt_bytes_t){text.data, text.bytes}, &self->team->directory)) {
        self->rc = s_show_by_quota (self);
    }
    for (dt_bytes_t rest = text;
         self->rc == 0 && s_next_directory (text, &rest, &self->team->directory);) {
        s_find_home (self);
        self->rc = s_run_parts (self, true);
    }
    self->team->name = NULL;
}

int access_team_show (const access_team_t *team, service_caller_t *caller)
{
    access_team_t each = *team;
    s_setup_t self = {.team = &each, .caller = caller, .shows = true};
    (void) admin_quotas_collect (&self.quotas,
                                 &(admin_quotas_query_t){.client = caller->client,
                                                         .options = caller->options (caller, 0),
                                                         .path = dt_text ("teams"),
                                                         .group = team->group});
    int rc = 0;
    const char *name = team->name;
    char own[ACCESS_NAME_BYTES];
    const dt_call_options_t options = caller->options (caller, 0);
    if (!name &&
        dt_client_get (caller->client, dt_text (DTKV_ACCESS_PATH_WHO), &options, NULL) ==
            DT_DENIED &&
        access_own_name (caller, own) == 0) {
        name = own;
    }
    if (name) {
        access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, dt_text (name));
        if (access_rule_read (&rule) && rule.exists) {
            s_show (&self, rule.name, dt_bytes (rule.text.data, rule.text.bytes));
        }
        rc = access_rule_end (&rule);
        rc = rc || self.rc || self.lines.data
                 ? rc
                 : service_refuse (caller, SERVICE_NOT_FOUND, "there is no team %s", name);
    } else {
        rc = access_each (caller, "team show", DTKV_ACCESS_PATH_WHO, s_show, &self);
    }
    admin_quotas_deinit (&self.quotas);
    dt_buffer_deinit (&self.found);
    dt_buffer_deinit (&self.lines);
    return rc ? rc : self.rc;
}

// --- the markers of teams that move ----------------------------------------------------------------

static void s_add_markers (dt_buffer_t *paths, dt_bytes_t name, dt_bytes_t top)
{
    const size_t start = paths->bytes;
    dt_buffer_printf (paths, TXN_MARKERS_PATH ".%.*s%c", (int) name.bytes, (const char *) name.data,
                      0);
    if (name.bytes >= ACCESS_NAME_BYTES ||
        s_overlap (dt_text ((const char *) paths->data + start), top)) {
        paths->bytes = start;
    }
}

// A move of `top` may end between two reads, so its group is read before and after the directory's.
static bool s_shares_group (dt_client_t *client, dt_bytes_t directory, dt_bytes_t top,
                            const dt_call_options_t *options)
{
    const uint32_t before = admin_mounts_group_of (client, top, options);
    const uint32_t group = admin_mounts_group_of (client, directory, options);
    return group == before || group == admin_mounts_group_of (client, top, options);
}

void access_team_list_markers (service_caller_t *caller, dt_bytes_t top, dt_buffer_t *paths)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_list_t *list = dt_list_open (caller->client, dt_text (DTKV_ACCESS_PATH_WHO), 0, &options);
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        dt_bytes_t rest = item.node.value, directory;
        if (s_next_directory (item.node.value, &rest, &directory) &&
            client_path_is_within (directory, top) &&
            (directory.bytes == top.bytes ||
             s_shares_group (caller->client, directory, top, &options))) {
            s_add_markers (paths, item.name, top);
        }
    }
    dt_list_close (&list);
    const size_t usual = strlen ("teams.");
    if (code == DT_DENIED && top.bytes > usual && memcmp (top.data, "teams.", usual) == 0) {
        const dt_bytes_t name = dt_bytes ((const char *) top.data + usual, top.bytes - usual);
        if (!memchr (name.data, '.', name.bytes)) {
            s_add_markers (paths, name, top);
        }
    }
}
