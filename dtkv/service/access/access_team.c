#include "dtkv/service/access/access_team.h"

#include <inttypes.h>

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/service/cluster/admin_level.h"
#include "dtkv/service/cluster/admin_quotas.h"
#include "transport/protocol/protocol_operation.h"

typedef struct {
    const access_team_t *team;
    service_caller_t *caller;
    uint32_t home;     // The group that holds the directory.
    bool writes;       // Otherwise the parts only read.
    bool is_changed;   // Of the current part.
    dt_buffer_t lines; // The same.
    int rc;            // Of the search for the key's owner.
} s_setup_t;

// --- checks --------------------------------------------------------------------------------------

static int s_is_admin (service_caller_t *caller, dt_bytes_t name, dt_bytes_t path, bool *is_admin)
{
    uint32_t rights = 0;
    access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, name);
    if (access_rule_read (&rule)) {
        rule.rc = access_rights (caller, dt_bytes (rule.text.data, rule.text.bytes),
                                 (msgpack_slice_t){path.data, path.bytes}, &rights);
    }
    *is_admin = rights & PROTOCOL_RIGHT_ADMIN;
    return access_rule_end (&rule);
}

static int s_check_caller (const s_setup_t *self)
{
    service_caller_t *caller = self->caller;
    access_rule_t own = access_rule (caller, DTKV_OWN_PATH, dt_text (""));
    if (access_rule_read (&own) && !own.exists) {
        own.rc = service_refuse (caller, SERVICE_NOT_FOUND,
                                 "there are no access rules; run dtctl access init first");
    }
    const dt_bytes_t name = dt_bytes (own.text.data, own.text.bytes);
    const dt_bytes_t paths[] = {dt_text (DTKV_ACCESS_PATH), self->team->directory};
    // Only the local administrator, who has no rule, has a space in its name.
    for (size_t i = 0; i < 2 && own.rc == 0 && !memchr (name.data, ' ', name.bytes); i++) {
        bool is_admin;
        own.rc = s_is_admin (caller, name, paths[i], &is_admin);
        if (own.rc == 0 && !is_admin) {
            own.rc = service_refuse (caller, SERVICE_DENIED,
                                     "you need the permission admin on %.*s to set up a team",
                                     (int) paths[i].bytes, (const char *) paths[i].data);
        }
    }
    return access_rule_end (&own);
}

static int s_check_level (service_caller_t *caller, uint32_t group)
{
    const uint32_t level = admin_level_of_group (&caller->cluster, group);
    if (level == 0) {
        return service_refuse (caller, SERVICE_UNSTEADY,
                               "group %" PRIu32 " did not report its feature level", group);
    }
    return level >= DT_LEVEL_NARROW_RIGHTS
               ? 0
               : service_refuse (caller, DT_UNKNOWN_OPERATION,
                                 "a team needs feature level %d, but group %" PRIu32
                                 " has level %" PRIu32
                                 "; upgrade all nodes, and then run dtctl level raise",
                                 DT_LEVEL_NARROW_RIGHTS, group, level);
}

static void s_check_key (void *user, dt_bytes_t name, dt_bytes_t text)
{
    s_setup_t *self = user;
    const access_team_t *team = self->team;
    const bool is_team =
        name.bytes == strlen (team->name) && memcmp (name.data, team->name, name.bytes) == 0;
    if (self->rc == 0 && !is_team && text.bytes > 0 &&
        memmem (text.data, text.bytes, team->key_line, strlen (team->key_line))) {
        self->rc =
            service_refuse (self->caller, SERVICE_IN_THE_WAY, "%.*s already has this client key",
                            (int) name.bytes, (const char *) name.data);
    }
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
    const dt_call_options_t options = caller->options (caller, 0);
    self->home = admin_mounts_group_of (caller->client, team->directory, &options);
    self->home = self->home ? self->home : team->group;
    bool is_admin = false;
    int rc = s_check_caller (self);
    rc = rc ? rc : s_check_level (caller, team->group);
    rc = rc || self->home == team->group ? rc : s_check_level (caller, self->home);
    rc = rc ? rc : s_is_admin (caller, dt_text (team->name), team->directory, &is_admin);
    if (rc == 0 && is_admin) {
        return service_refuse (caller, SERVICE_IN_THE_WAY,
                               "%s has the permission admin on the directory, and could remove "
                               "its own quota; revoke that first (see dtctl access show %s)",
                               team->name, team->name);
    }
    rc = rc ? rc : access_each (caller, "team add", DTKV_ACCESS_PATH_WHO, s_check_key, self);
    return rc ? rc : self->rc;
}

// --- the parts -----------------------------------------------------------------------------------

// The directory, or else the nearest path above it that exists, must be able to hold topics.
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
        const bool is_plain =
            code || (dt_result_node (result, &node) && node.flags == DT_NODE_DIRECTORY);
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
    const int rc = s_find_directory (self);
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

static uint64_t s_amount (uint64_t given, uint64_t present, uint64_t usual)
{
    return given != PROTOCOL_QUOTA_NONE ? given : present != PROTOCOL_QUOTA_NONE ? present : usual;
}

static int s_quota (s_setup_t *self)
{
    service_caller_t *caller = self->caller;
    const admin_quotas_query_t query = {.client = caller->client,
                                        .options = caller->options (caller, 0),
                                        .path = self->team->directory,
                                        .group = self->home,
                                        .rows_max = 1,
                                        .skips_mounted = true,
                                        .on_failure = s_fail_quota,
                                        .context = caller};
    admin_quotas_t found = {0};
    int rc = admin_quotas_collect (&found, &query);
    const bool exists = found.count > 0 && found.rows->quota.path.bytes == query.path.bytes;
    const protocol_quota_t usual = ACCESS_TEAM_QUOTA, given = self->team->quota;
    const protocol_quota_t old = exists ? found.rows->quota.limits : usual;
    const protocol_quota_t quota = {
        .keys_max = s_amount (given.keys_max, old.keys_max, usual.keys_max),
        .bytes_max = s_amount (given.bytes_max, old.bytes_max, usual.bytes_max),
        .disk_max = s_amount (given.disk_max, old.disk_max, usual.disk_max),
        .warn_percent = old.warn_percent};
    protocol_quota_write (&quota, &self->lines);
    self->is_changed = !exists || quota.keys_max != old.keys_max ||
                       quota.bytes_max != old.bytes_max || quota.disk_max != old.disk_max;
    if (rc == 0 && self->is_changed && self->writes) {
        rc = admin_quotas_set (&found, caller, query, &quota);
    }
    admin_quotas_deinit (&found);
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
        self->is_changed = false;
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

static int s_principal (s_setup_t *self)
{
    static const char *const verbs[] = {"all", "create"};
    const access_team_t *team = self->team;
    access_rule_t rule = access_rule (self->caller, DTKV_ACCESS_PATH_WHO, dt_text (team->name));
    dt_buffer_t line = {0};
    while (access_rule_change (&rule)) {
        self->is_changed = access_rule_add (&rule, team->key_line);
        for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++) {
            dt_buffer_clear (&line);
            dt_buffer_printf (&line, "%s %.*s%c", verbs[i], (int) team->directory.bytes,
                              (const char *) team->directory.data, 0);
            self->is_changed |= access_rule_add (&rule, (const char *) line.data);
        }
        if (!self->is_changed || !self->writes) {
            break;
        }
    }
    dt_buffer_deinit (&line);
    dt_buffer_append (&self->lines, rule.text.data, rule.text.bytes);
    return access_rule_end (&rule);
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
            self->team->report (self->team->user, parts[i].name,
                                dt_bytes (self->lines.data, self->lines.bytes), self->is_changed);
        }
    }
    return rc;
}

int access_team_add (const access_team_t *team, service_caller_t *caller)
{
    s_setup_t self = {.team = team, .caller = caller};
    int rc = s_check (&self);
    rc = rc ? rc : s_run_parts (&self, team->is_dry_run);
    if (rc == 0 && !team->is_dry_run) {
        self.writes = true;
        rc = s_run_parts (&self, true);
        if (rc) {
            service_note (caller, "the setup may be incomplete; run the same command again");
        }
    }
    dt_buffer_deinit (&self.lines);
    return rc;
}
