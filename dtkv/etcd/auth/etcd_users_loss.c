#include "dtkv/etcd/auth/etcd_users_loss.h"

#include <string.h>

#include "dtkv/etcd/auth/etcd_audit.h"

static const char s_part[] = "auth"; // in log lines

enum { S_LINES_MAX = 100 };

static bool s_equals (ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return a.len == b.len && (a.len == 0 || memcmp (a.data, b.data, a.len) == 0);
}

static bool s_grants (const etcd_role_t *role, const Authpb__Permission *wanted)
{
    for (size_t i = 0; role && i < role->n_permissions; i++) {
        const Authpb__Permission *given = role->permissions[i];
        if (s_equals (given->key, wanted->key) && s_equals (given->range_end, wanted->range_end)) {
            return given->permtype == wanted->permtype ||
                   given->permtype == AUTHPB__PERMISSION__TYPE__READWRITE;
        }
    }
    return false;
}

// Whether a role has a permission that the other one lacks. Both may be NULL.
static bool s_role_exceeds (const etcd_role_t *role, const etcd_role_t *other)
{
    for (size_t i = 0; role && i < role->n_permissions; i++) {
        if (!s_grants (other, role->permissions[i])) {
            return true;
        }
    }
    return false;
}

// Whether a user has a password or a role that the other one lacks. `other` may be NULL.
static bool s_user_exceeds (const etcd_user_t *user, const etcd_user_t *other)
{
    bool exceeds = !other || user->password_revision != other->password_revision ||
                   strcmp (user->hash, other->hash) != 0;
    for (size_t i = 0; !exceeds && i < user->n_roles; i++) {
        exceeds = !etcd_user_has_role (other, user->roles[i]);
    }
    return exceeds;
}

bool etcd_users_loss_favours (etcd_users_loss_t self, const char *name)
{
    const etcd_user_t *user = etcd_users_user (self.current, name);
    if (!user || strcmp (name, ETCD_ROOT) == 0) {
        return false;
    }
    bool exceeds = s_user_exceeds (user, etcd_users_user (self.lost, name));
    for (size_t i = 0; !exceeds && i < user->n_roles; i++) {
        exceeds = s_role_exceeds (etcd_users_role (self.current, user->roles[i]),
                                  etcd_users_role (self.lost, user->roles[i]));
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
