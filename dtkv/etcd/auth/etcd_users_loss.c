#include "dtkv/etcd/auth/etcd_users_loss.h"

#include <stdlib.h>
#include <string.h>

#include "dtkv/etcd/auth/etcd_audit.h"
#include "dtkv/etcd/rpc/etcd_message.h"

static const char s_part[] = "auth"; // in log lines

enum { S_LINES_MAX = 100, S_REFUSED_LINES_MAX = 20 };
enum { S_READ = 1, S_WRITE = 2 };

static bool s_equals (ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return etcd_binary_compare (a, b) == 0;
}

static unsigned s_rights (const Authpb__Permission *permission)
{
    return permission->permtype == AUTHPB__PERMISSION__TYPE__READ    ? S_READ
           : permission->permtype == AUTHPB__PERMISSION__TYPE__WRITE ? S_WRITE
                                                                     : S_READ | S_WRITE;
}

// The rights that a role has on exactly the range of `wanted`. The role may be NULL.
static unsigned s_granted (const etcd_role_t *role, const Authpb__Permission *wanted)
{
    for (size_t i = 0; role && i < role->n_permissions; i++) {
        const Authpb__Permission *given = role->permissions[i];
        if (s_equals (given->key, wanted->key) && s_equals (given->range_end, wanted->range_end)) {
            return s_rights (given);
        }
    }
    return 0;
}

// `other` may be NULL.
static bool s_shares_password (const etcd_user_t *user, const etcd_user_t *other)
{
    return other && user->password_revision == other->password_revision &&
           strcmp (user->hash, other->hash) == 0;
}

// Whether a role has a permission that the other one lacks. Both may be NULL.
static bool s_role_exceeds (const etcd_role_t *role, const etcd_role_t *other)
{
    for (size_t i = 0; role && i < role->n_permissions; i++) {
        if (s_rights (role->permissions[i]) & ~s_granted (other, role->permissions[i])) {
            return true;
        }
    }
    return false;
}

// Whether a user has a password or a role that the other one lacks. `other` may be NULL.
static bool s_user_exceeds (const etcd_user_t *user, const etcd_user_t *other)
{
    bool exceeds = !s_shares_password (user, other);
    for (size_t i = 0; !exceeds && i < user->n_roles; i++) {
        exceeds = !etcd_user_has_role (other, user->roles[i]);
    }
    return exceeds;
}

typedef struct {
    const dt_env_t *env;
    size_t count; // of differences
} s_report_t;

static void s_log (s_report_t *self, const char *kind, const char *name, const char *what)
{
    if (++self->count <= S_LINES_MAX) {
        dt_buffer_t who = {0};
        etcd_audit_add_name (&who, kind, name);
        dt_log_error (self->env, s_part, "a change was lost: %.*s %s", (int) who.bytes,
                      (const char *) who.data, what);
        dt_buffer_deinit (&who);
    }
}

static void s_log_users (etcd_users_loss_t self, s_report_t *report)
{
    for (size_t i = 0; i < self.current->n_users; i++) {
        const etcd_user_t *user = self.current->users[i];
        const etcd_user_t *lost = etcd_users_user (self.lost, user->name);
        if (!lost) {
            s_log (report, "user", user->name, "exists again");
        } else if (s_user_exceeds (user, lost) || s_user_exceeds (lost, user)) {
            s_log (report, "user", user->name, "has an earlier password or earlier roles");
        }
    }
    for (size_t i = 0; i < self.lost->n_users; i++) {
        if (!etcd_users_user (self.current, self.lost->users[i]->name)) {
            s_log (report, "user", self.lost->users[i]->name, "is missing");
        }
    }
}

static void s_log_roles (etcd_users_loss_t self, s_report_t *report)
{
    for (size_t i = 0; i < self.current->n_roles; i++) {
        const etcd_role_t *role = self.current->roles[i];
        const etcd_role_t *lost = etcd_users_role (self.lost, role->name);
        if (!lost) {
            s_log (report, "role", role->name, "exists again");
        } else if (s_role_exceeds (role, lost) || s_role_exceeds (lost, role)) {
            s_log (report, "role", role->name, "has earlier permissions");
        }
    }
    for (size_t i = 0; i < self.lost->n_roles; i++) {
        if (!etcd_users_role (self.current, self.lost->roles[i]->name)) {
            s_log (report, "role", self.lost->roles[i]->name, "is missing");
        }
    }
}

bool etcd_users_loss_log (etcd_users_loss_t self, const dt_env_t *env)
{
    s_report_t report = {.env = env};
    s_log_users (self, &report);
    s_log_roles (self, &report);
    if (report.count > S_LINES_MAX) {
        dt_log_error (env, s_part, "changes to %zu more users and roles were lost",
                      report.count - S_LINES_MAX);
    }
    const bool has_old_secret = etcd_users_are_enabled (self.current) &&
                                !s_equals (self.current->token_key, self.lost->token_key);
    if (has_old_secret) {
        dt_log_error (env, s_part,
                      "a change was lost: tokens from before etcdctl auth disable are valid again");
    }
    return report.count > 0 || has_old_secret;
}

// --- what is regained ----------------------------------------------------------------------------

// Reduce a user to what is regained. False: nothing is. `earlier` and `lost` may be NULL.
static bool s_reduce_user (etcd_user_t *user, const etcd_users_t *earlier, const etcd_users_t *lost)
{
    const etcd_user_t *regained = earlier ? etcd_users_user (earlier, user->name) : NULL;
    const etcd_user_t *seen = lost ? etcd_users_user (lost, user->name) : NULL;
    if (!s_shares_password (user, regained) && (!lost || s_shares_password (user, seen))) {
        user->password_revision = 0;
    }
    size_t kept = 0;
    for (size_t i = 0; i < user->n_roles; i++) {
        char *role = user->roles[i];
        if ((regained && etcd_user_has_role (regained, role)) ||
            (lost && !(seen && etcd_user_has_role (seen, role)))) {
            user->roles[kept++] = role;
        } else {
            free (role);
        }
    }
    user->n_roles = kept;
    return kept > 0 || user->password_revision != 0;
}

// The same for a role.
static bool s_reduce_role (etcd_role_t *role, const etcd_users_t *earlier, const etcd_users_t *lost)
{
    const etcd_role_t *regained = earlier ? etcd_users_role (earlier, role->name) : NULL;
    const etcd_role_t *seen = lost ? etcd_users_role (lost, role->name) : NULL;
    size_t kept = 0;
    for (size_t i = 0; i < role->n_permissions; i++) {
        Authpb__Permission *permission = role->permissions[i];
        const unsigned unseen = lost ? ~s_granted (seen, permission) : 0;
        const unsigned rights = s_rights (permission) & (s_granted (regained, permission) | unseen);
        if (rights == 0) {
            authpb__permission__free_unpacked (permission, NULL);
            continue;
        }
        if (rights != s_rights (permission)) {
            permission->permtype =
                rights == S_READ ? AUTHPB__PERMISSION__TYPE__READ : AUTHPB__PERMISSION__TYPE__WRITE;
        }
        role->permissions[kept++] = permission;
    }
    role->n_permissions = kept;
    return kept > 0;
}

void etcd_regained_update (etcd_regained_t *self, const etcd_users_t *lost,
                           const etcd_users_t *current)
{
    if (!self->table && !lost) {
        return;
    }
    etcd_users_t *table = etcd_users_copy (current);
    bool has_any = false;
    for (size_t i = 0; i < table->n_users; i++) {
        has_any |= s_reduce_user (table->users[i], self->table, lost);
    }
    for (size_t i = 0; i < table->n_roles; i++) {
        has_any |= s_reduce_role (table->roles[i], self->table, lost);
    }
    if (!has_any) {
        etcd_users_destroy (&table);
    }
    etcd_users_destroy (&self->table);
    self->table = table;
}

typedef struct {
    const char *what; // NULL: the user is not refused
    const char *role; // completes `what`; or NULL
} s_cause_t;

static s_cause_t s_cause (const etcd_regained_t *self, const etcd_user_t *user)
{
    const etcd_user_t *regained = self->table ? etcd_users_user (self->table, user->name) : NULL;
    if (!regained || strcmp (user->name, ETCD_ROOT) == 0) {
        return (s_cause_t){0};
    }
    if (regained->password_revision != 0) {
        return (s_cause_t){"its account or an earlier password", NULL};
    }
    if (regained->n_roles > 0) {
        return (s_cause_t){"the role", regained->roles[0]};
    }
    for (size_t i = 0; i < user->n_roles; i++) {
        const etcd_role_t *role = etcd_users_role (self->table, user->roles[i]);
        if (role && role->n_permissions > 0) {
            return (s_cause_t){"a permission of the role", role->name};
        }
    }
    return (s_cause_t){0};
}

bool etcd_regained_refuses (const etcd_regained_t *self, const etcd_user_t *user)
{
    return s_cause (self, user).what != NULL;
}

static void s_log_refusal (const dt_env_t *env, const char *name, s_cause_t cause)
{
    dt_buffer_t line = {0};
    etcd_audit_add_name (&line, "user", name);
    dt_buffer_printf (&line, " is refused, because it has regained ");
    if (cause.role) {
        etcd_audit_add_name (&line, cause.what, cause.role);
    } else {
        dt_buffer_printf (&line, "%s", cause.what);
    }
    dt_log_warn (env, s_part, "%.*s", (int) line.bytes, (const char *) line.data);
    dt_buffer_deinit (&line);
}

void etcd_regained_log (etcd_regained_t *self, const etcd_users_t *current, const dt_env_t *env)
{
    size_t refused = 0;
    for (size_t i = 0; self->table && i < current->n_users; i++) {
        const s_cause_t cause = s_cause (self, current->users[i]);
        if (cause.what && ++refused <= S_REFUSED_LINES_MAX) {
            s_log_refusal (env, current->users[i]->name, cause);
        }
    }
    if (refused > S_REFUSED_LINES_MAX) {
        dt_log_warn (env, s_part, "%zu more users are refused", refused - S_REFUSED_LINES_MAX);
    } else if (refused == 0 && self->refused > 0) {
        dt_log_info (env, s_part, "no user is refused any more because of lost changes");
    }
    self->refused = refused;
}

void etcd_regained_deinit (etcd_regained_t *self)
{
    etcd_users_destroy (&self->table);
}
