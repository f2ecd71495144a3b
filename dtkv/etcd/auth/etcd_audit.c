#include "dtkv/etcd/auth/etcd_audit.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_escape.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

static const char s_part[] = "audit"; // in log lines

enum {
    S_QUOTED_BYTES_MAX = 200, // Four such texts fit in a log line.
    S_LOGINS_PERIOD_MS = 10000,
    S_LOGINS_MAX = 5, // in a period
};

// Append words and a quoted text. Three dots after the quotes say that the text was cut.
static void s_add_bytes (dt_buffer_t *out, const char *words, const void *data, size_t bytes)
{
    dt_buffer_printf (out, "%s \"", words);
    const size_t start = out->bytes;
    size_t shown = bytes < S_QUOTED_BYTES_MAX ? bytes : S_QUOTED_BYTES_MAX;
    for (; shown > 0; shown /= 2) {
        dt_escape (out, data, shown, "\"\\");
        if (out->bytes - start <= S_QUOTED_BYTES_MAX) {
            break;
        }
        out->bytes = start;
    }
    dt_buffer_printf (out, "\"%s", shown < bytes ? "..." : "");
}

void etcd_audit_add_name (dt_buffer_t *out, const char *kind, const char *name)
{
    s_add_bytes (out, kind, name, strlen (name));
}

static void s_add_range (dt_buffer_t *out, ProtobufCBinaryData key, ProtobufCBinaryData end)
{
    s_add_bytes (out, " on", key.data, key.len);
    if (end.len > 0) {
        s_add_bytes (out, " up to", end.data, end.len);
    }
}

static void s_add_grant (dt_buffer_t *out,
                         const Etcdserverpb__AuthRoleGrantPermissionRequest *grant)
{
    etcd_audit_add_name (out, "granted role", grant->name);
    if (grant->perm) {
        const ProtobufCEnumValue *type = protobuf_c_enum_descriptor_get_value (
            &authpb__permission__type__descriptor, (int) grant->perm->permtype);
        dt_buffer_printf (out, " %s", type ? type->name : "an unknown permission");
        s_add_range (out, grant->perm->key, grant->perm->range_end);
    }
}

#define S_IS(type) (request->descriptor == &etcdserverpb__auth_##type##_request__descriptor)
#define S_AS(type) ((const Etcdserverpb__Auth##type##Request *) request)

static void s_add_change (dt_buffer_t *out, const ProtobufCMessage *request)
{
    if (S_IS (enable) || S_IS (disable)) {
        dt_buffer_printf (out, "%s authentication", S_IS (enable) ? "enabled" : "disabled");
    } else if (S_IS (user_add)) {
        etcd_audit_add_name (out, "added user", S_AS (UserAdd)->name);
    } else if (S_IS (user_delete)) {
        etcd_audit_add_name (out, "deleted user", S_AS (UserDelete)->name);
    } else if (S_IS (user_change_password)) {
        etcd_audit_add_name (out, "changed the password of user", S_AS (UserChangePassword)->name);
    } else if (S_IS (user_grant_role)) {
        etcd_audit_add_name (out, "granted role", S_AS (UserGrantRole)->role);
        etcd_audit_add_name (out, " to user", S_AS (UserGrantRole)->user);
    } else if (S_IS (user_revoke_role)) {
        etcd_audit_add_name (out, "revoked role", S_AS (UserRevokeRole)->role);
        etcd_audit_add_name (out, " from user", S_AS (UserRevokeRole)->name);
    } else if (S_IS (role_add)) {
        etcd_audit_add_name (out, "added role", S_AS (RoleAdd)->name);
    } else if (S_IS (role_delete)) {
        etcd_audit_add_name (out, "deleted role", S_AS (RoleDelete)->role);
    } else if (S_IS (role_grant_permission)) {
        s_add_grant (out, S_AS (RoleGrantPermission));
    } else if (S_IS (role_revoke_permission)) {
        etcd_audit_add_name (out, "revoked the permission of role",
                             S_AS (RoleRevokePermission)->role);
        s_add_range (out, S_AS (RoleRevokePermission)->key, S_AS (RoleRevokePermission)->range_end);
    } else {
        dt_buffer_printf (out, "made an %s", request->descriptor->short_name);
    }
}

void etcd_audit_log (const dt_env_t *env, const dt_buffer_t *who, const char *deed)
{
    dt_log_info (env, s_part, "%.*s %s", (int) who->bytes, (const char *) who->data, deed);
}

void etcd_audit_log_change (const dt_env_t *env, const dt_buffer_t *who,
                            const ProtobufCMessage *request, bool is_certain)
{
    dt_buffer_t deed = {0};
    dt_buffer_printf (&deed, "%s ", is_certain ? "has" : "may have");
    s_add_change (&deed, request);
    dt_buffer_append (&deed, "", 1);
    etcd_audit_log (env, who, (const char *) deed.data);
    dt_buffer_deinit (&deed);
}

void etcd_audit_log_failed_login (etcd_audit_t *self, const char *user, int64_t now_ms)
{
    if (now_ms >= self->period_end_ms) {
        self->period_end_ms = now_ms + S_LOGINS_PERIOD_MS;
        self->logged = 0;
    }
    if (self->logged == S_LOGINS_MAX) {
        self->omitted++;
        return;
    }
    self->logged++;
    dt_buffer_t line = {0};
    if (user) {
        etcd_audit_add_name (&line, "a login has failed for user", user);
    } else {
        dt_buffer_printf (&line, "a login has failed for a principal or an unknown user");
    }
    if (self->omitted > 0) {
        dt_buffer_printf (&line, "; %" PRIu64 " earlier failures were not logged", self->omitted);
        self->omitted = 0;
    }
    dt_log_info (self->env, s_part, "%.*s", (int) line.bytes, (const char *) line.data);
    dt_buffer_deinit (&line);
}
