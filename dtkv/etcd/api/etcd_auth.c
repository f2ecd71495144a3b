// The Auth service: logins, and etcd's users and roles.
//
// Every call first reads the table of users, so that it sees all earlier changes, and then takes its step.
// A step that has waited for a hash, or whose write has lost against another change, starts again from
// the read. So the caller's permission is always checked against the table that is changed.

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_base64.h"
#include "base/dt_memory.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/auth/etcd_guard.h"
#include "dtkv/etcd/auth/etcd_token.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_login.h"

enum {
    S_NAME_BYTES_MAX = 1024, // of a user, because its tokens must fit in a header
    // After this time no gateway permits anything by an older table. The margin is for clock drift.
    S_SPREAD_MS = ETCD_USERS_LEASE_MS + 50,
    S_ATTEMPTS_MAX = 200,
};

typedef struct s_auth s_auth_t;

// What a call does when the table has been read. It waits for something, or ends the call and frees self.
typedef void (s_step_t) (s_auth_t *self);

struct s_auth {
    etcd_users_waiter_t waiter; // first
    etcd_call_t *call;          // NULL: the client has gone
    etcd_guard_t *guard;
    etcd_store_t *store; // the gateway's own
    s_step_t *step;
    ProtobufCMessage *request; // owned
    etcd_password_job_t *job;  // NULL: none is under way
    char *hash;                // owned; of the request's password, or NULL
    bool asks_store;           // the result frees self if the client has gone
    bool restricts;            // the change forbids something
    uint32_t attempts;         // to write the change
    dt_buffer_t who;           // makes the change, for the log
    const dt_env_t *env;       // for the log; a write's result may come after the guard has gone
    tcp_timer_t timer;
};

static void s_free (s_auth_t *self)
{
    protobuf_c_message_free_unpacked (self->request, NULL);
    dt_buffer_deinit (&self->who);
    free (self->hash);
    free (self);
}

static void s_fail (s_auth_t *self, etcd_error_t error)
{
    etcd_error_end (self->call, error);
    s_free (self);
}

static void s_fail_with (s_auth_t *self, etcd_code_t code, const char *text)
{
    etcd_call_end (self->call, code, text);
    s_free (self);
}

// `response` is NULL if it has only a header.
static void s_reply (s_auth_t *self, ProtobufCMessage *response)
{
    etcd_unary_reply (&(etcd_unary_t){self->call, self->store}, response, 0);
    s_free (self);
}

static void s_on_gone (etcd_call_t *call)
{
    s_auth_t *self = etcd_call_context (call);
    if (!self) {
        return;
    }
    self->call = NULL;
    etcd_users_waiter_cancel (&self->waiter);
    tcp_timer_stop (&self->timer);
    if (self->job) {
        etcd_password_cancel (self->job);
    }
    if (!self->asks_store) {
        s_free (self);
    }
}

static void s_on_table (etcd_users_waiter_t *waiter, const dt_result_t *failure)
{
    s_auth_t *self = (s_auth_t *) waiter;
    if (failure) {
        s_fail (self, etcd_error_of_result (failure));
    } else {
        self->step (self);
    }
}

static void s_read_table (s_auth_t *self)
{
    etcd_users_cache_wait (etcd_guard_cache (self->guard), &self->waiter);
}

static s_auth_t *s_new (etcd_call_t *call, const ProtobufCMessage *request, s_step_t *step)
{
    s_auth_t *self = dt_zalloc (1, sizeof *self);
    self->waiter.done = s_on_table;
    self->call = call;
    self->guard = etcd_guard_of (call);
    self->store = etcd_call_store (call);
    self->step = step;
    self->request = etcd_message_copy (request);
    etcd_call_set_context (call, self);
    return self;
}

static void s_hash (s_auth_t *self, const char *name, const char *password, const char *hash,
                    etcd_password_done_t *done)
{
    self->job =
        etcd_password_hash (etcd_guard_passwords (self->guard), name, password, hash, done, self);
    if (!self->job) {
        s_fail (self, ETCD_ERROR_TOO_MANY_REQUESTS);
    }
}

// --- logins --------------------------------------------------------------------------------------

static void s_reply_token (s_auth_t *self, const char *token)
{
    Etcdserverpb__AuthenticateResponse response = ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
    response.token = (char *) token;
    s_reply (self, &response.base);
}

// NULL unless authentication is known to be enabled.
static const etcd_users_t *s_enabled_table (const s_auth_t *self)
{
    const etcd_users_t *users = etcd_users_cache_table (etcd_guard_cache (self->guard));
    return users && etcd_users_are_enabled (users) ? users : NULL;
}

static void s_fail_login (s_auth_t *self, etcd_error_t error)
{
    if (error == ETCD_ERROR_AUTH_FAILED || error == ETCD_ERROR_NO_PASSWORD_USER) {
        const Etcdserverpb__AuthenticateRequest *request = (const void *) self->request;
        const etcd_users_t *users = s_enabled_table (self);
        const etcd_user_t *user = users ? etcd_users_user (users, request->name) : NULL;
        etcd_audit_log_failed_login (etcd_guard_audit (self->guard), user ? user->name : NULL,
                                     tcp_loop_now_ms (etcd_call_loop (self->call)));
    }
    s_fail (self, error);
}

static void s_on_principal (void *user, const char *token, etcd_error_t error)
{
    s_auth_t *self = user;
    self->asks_store = false;
    if (!self->call) {
        s_free (self);
    } else if (token) {
        s_reply_token (self, token);
    } else {
        bool has_no_rules = error == ETCD_ERROR_AUTH_NOT_ENABLED;
        s_fail_login (self,
                      has_no_rules && s_enabled_table (self) ? ETCD_ERROR_AUTH_FAILED : error);
    }
}

// The name and the password are not those of an etcd user, but may be those of a principal of the cluster.
static void s_log_in_principal (s_auth_t *self, etcd_error_t otherwise)
{
    const Etcdserverpb__AuthenticateRequest *request = (const void *) self->request;
    etcd_logins_t *logins = etcd_store_logins (self->store);
    // The nodes know every unknown key as `anyone`, so that name proves nothing.
    if (!logins || (!etcd_guard_is_off (self->guard) && strcmp (request->name, "anyone") == 0)) {
        s_fail_login (self, otherwise);
        return;
    }
    self->asks_store = true;
    etcd_login (logins, request->name, request->password, s_on_principal, self);
}

static void s_on_compared (void *user, const char *hash)
{
    s_auth_t *self = user;
    self->job = NULL;
    if (!hash) {
        s_log_in_principal (self, ETCD_ERROR_AUTH_FAILED);
        return;
    }
    free (self->hash);
    self->hash = dt_strdup (hash);
    s_read_table (self); // the password may have changed meanwhile
}

static void s_log_in (s_auth_t *self)
{
    const Etcdserverpb__AuthenticateRequest *request = (const void *) self->request;
    const etcd_users_t *users = s_enabled_table (self);
    const etcd_user_t *user = users ? etcd_users_user (users, request->name) : NULL;
    if (!user || etcd_users_cache_is_suspended (etcd_guard_cache (self->guard), user->name)) {
        s_log_in_principal (self, users ? ETCD_ERROR_AUTH_FAILED : ETCD_ERROR_AUTH_NOT_ENABLED);
    } else if (!*user->hash) {
        s_log_in_principal (self, ETCD_ERROR_NO_PASSWORD_USER);
    } else if (!self->hash || strcmp (self->hash, user->hash) != 0) {
        s_hash (self, user->name, request->password, user->hash, s_on_compared);
    } else {
        dt_buffer_t token = {0};
        etcd_token_write (users, user, time (NULL), &token);
        s_reply_token (self, (const char *) token.data);
        dt_buffer_deinit (&token);
    }
}

static void s_authenticate (etcd_call_t *call, const ProtobufCMessage *request)
{
    s_auth_t *self = s_new (call, request, s_log_in);
    const dt_client_t *client = etcd_store_client (self->store);
    // Logins of principals do not depend on a table that the gateway cannot read.
    if (etcd_users_cache_state (etcd_guard_cache (self->guard)) == ETCD_USERS_HIDDEN) {
        s_log_in (self);
    } else if (client && client_open_connection_limit (client)) {
        s_log_in_principal (self, ETCD_ERROR_TOO_MANY_CONNECTIONS);
    } else {
        s_read_table (self);
    }
}

// --- changes -------------------------------------------------------------------------------------

static void s_on_spread (void *auth)
{
    s_reply (auth, NULL);
}

static void s_on_written (void *user, const dt_result_t *result)
{
    s_auth_t *self = user;
    bool succeeded = false;
    const bool is_answered = dt_code_is_success (result->code) &&
                             dt_result_txn (result, &succeeded, &(dt_iterator_t){0});
    self->asks_store = false;
    if (succeeded || result->outcome == DT_OUTCOME_UNCERTAIN) { // also if the client has gone
        etcd_audit_log_change (self->env, &self->who, self->request, succeeded);
    }
    if (!self->call) {
        s_free (self);
    } else if (result->code == DT_DENIED) {
        s_fail (self, ETCD_ERROR_USE_ACCESS);
    } else if (result->code == DT_VALUE_TOO_LONG) {
        s_fail_with (self, ETCD_RESOURCE_EXHAUSTED,
                     "etcdserver: the users and roles would exceed the group's value-bytes-max");
    } else if (!is_answered) {
        s_fail (self, etcd_error_of_result (result));
    } else if (!succeeded && ++self->attempts == S_ATTEMPTS_MAX) {
        s_fail (self, ETCD_ERROR_TOO_MANY_REQUESTS);
    } else if (!succeeded) {
        s_read_table (self);
    } else if (self->restricts) {
        tcp_timer_start (etcd_call_loop (self->call), &self->timer, S_SPREAD_MS, s_on_spread, self);
    } else {
        s_reply (self, NULL);
    }
}

static void s_on_hashed (void *user, const char *hash)
{
    s_auth_t *self = user;
    self->job = NULL;
    if (!hash) {
        s_fail_with (self, ETCD_INTERNAL, "etcdserver: libcrypt cannot compute a bcrypt hash");
        return;
    }
    self->hash = dt_strdup (hash);
    s_read_table (self);
}

// Get self->hash from a password, or from a hash in base64 if there is no password, and start again.
static void s_prepare_hash (s_auth_t *self, const char *password, const char *hashed)
{
    if (strlen (password) > ETCD_PASSWORD_BYTES_MAX) {
        s_fail (self, ETCD_ERROR_PASSWORD_TOO_LONG);
        return;
    }
    if (*password || !*hashed) {
        s_hash (self, "", password, NULL, s_on_hashed);
        return;
    }
    dt_buffer_t hash = {0};
    int rc = dt_base64_read (&hash, hashed, strlen (hashed));
    dt_buffer_append (&hash, "", 1);
    if (rc == 0 && etcd_password_is_hash ((const char *) hash.data)) {
        s_on_hashed (self, (const char *) hash.data);
    } else {
        s_fail_with (self, ETCD_INVALID_ARGUMENT,
                     "etcdserver: hashedPassword must be a bcrypt hash with a cost of 4 to 14, "
                     "in base64");
    }
    dt_buffer_deinit (&hash);
}

// False: the change cannot be applied yet, or the call has ended.
static bool s_is_prepared (s_auth_t *self)
{
    if (self->request->descriptor == &etcdserverpb__auth_user_add_request__descriptor) {
        const Etcdserverpb__AuthUserAddRequest *add = (const void *) self->request;
        if (strlen (add->name) > S_NAME_BYTES_MAX) {
            s_fail_with (self, ETCD_INVALID_ARGUMENT,
                         "etcdserver: a user name can have at most 1024 bytes");
            return false;
        }
        if (!self->hash && !(add->options && add->options->no_password)) {
            s_prepare_hash (self, add->password, add->hashedpassword);
            return false;
        }
    } else if (!self->hash && self->request->descriptor ==
                                  &etcdserverpb__auth_user_change_password_request__descriptor) {
        const Etcdserverpb__AuthUserChangePasswordRequest *change = (const void *) self->request;
        s_prepare_hash (self, change->password, change->hashedpassword);
        return false;
    }
    return true;
}

static void s_change (s_auth_t *self, const etcd_users_t *before)
{
    if (!s_is_prepared (self)) {
        return;
    }
    etcd_users_input_t input = {.hash = self->hash};
    randombytes_buf (input.token_key, sizeof input.token_key);
    etcd_users_t *after = etcd_users_copy (before);
    etcd_error_t error;
    if (!etcd_users_change (after, self->request, &input, &error)) {
        s_fail (self, error);
    } else if (after->revision == before->revision &&
               etcd_users_are_enabled (after) == etcd_users_are_enabled (before)) {
        s_reply (self, NULL);
    } else {
        etcd_guard_describe_caller (self->guard, self->call, &self->who);
        self->env = etcd_guard_audit (self->guard)->env;
        self->restricts = etcd_users_restrict (before, after);
        self->asks_store = true;
        etcd_users_cache_replace (etcd_guard_cache (self->guard), after, s_on_written, self);
    }
    etcd_users_destroy (&after);
}

// --- queries -------------------------------------------------------------------------------------

static void s_status (s_auth_t *self, const etcd_users_t *users)
{
    Etcdserverpb__AuthStatusResponse response = ETCDSERVERPB__AUTH_STATUS_RESPONSE__INIT;
    response.enabled = etcd_users_are_enabled (users);
    response.authrevision = users->revision;
    s_reply (self, &response.base);
}

static void s_get_user (s_auth_t *self, const etcd_users_t *users)
{
    const Etcdserverpb__AuthUserGetRequest *request = (const void *) self->request;
    Etcdserverpb__AuthUserGetResponse response = ETCDSERVERPB__AUTH_USER_GET_RESPONSE__INIT;
    const etcd_user_t *user = etcd_users_user (users, request->name);
    if (user) {
        response.roles = user->roles;
        response.n_roles = user->n_roles;
        s_reply (self, &response.base);
    } else {
        s_fail (self, ETCD_ERROR_USER_NOT_FOUND);
    }
}

static void s_get_role (s_auth_t *self, const etcd_users_t *users)
{
    const Etcdserverpb__AuthRoleGetRequest *request = (const void *) self->request;
    Etcdserverpb__AuthRoleGetResponse response = ETCDSERVERPB__AUTH_ROLE_GET_RESPONSE__INIT;
    Authpb__Permission everything = AUTHPB__PERMISSION__INIT;
    Authpb__Permission *of_root = &everything;
    everything.permtype = AUTHPB__PERMISSION__TYPE__READWRITE;
    everything.range_end = (ProtobufCBinaryData){1, (uint8_t *) ""};
    const etcd_role_t *role = etcd_users_role (users, request->role);
    if (role) {
        const bool is_root = strcmp (role->name, ETCD_ROOT) == 0;
        response.perm = is_root ? &of_root : role->permissions;
        response.n_perm = is_root ? 1 : role->n_permissions;
        s_reply (self, &response.base);
    } else {
        s_fail (self, ETCD_ERROR_ROLE_NOT_FOUND);
    }
}

static void s_list_users (s_auth_t *self, const etcd_users_t *users)
{
    Etcdserverpb__AuthUserListResponse response = ETCDSERVERPB__AUTH_USER_LIST_RESPONSE__INIT;
    response.users = dt_zalloc (users->n_users + 1, sizeof *response.users);
    for (; response.n_users < users->n_users; response.n_users++) {
        response.users[response.n_users] = users->users[response.n_users]->name;
    }
    s_reply (self, &response.base);
    free (response.users);
}

static void s_list_roles (s_auth_t *self, const etcd_users_t *users)
{
    Etcdserverpb__AuthRoleListResponse response = ETCDSERVERPB__AUTH_ROLE_LIST_RESPONSE__INIT;
    response.roles = dt_zalloc (users->n_roles + 1, sizeof *response.roles);
    for (; response.n_roles < users->n_roles; response.n_roles++) {
        response.roles[response.n_roles] = users->roles[response.n_roles]->name;
    }
    s_reply (self, &response.base);
    free (response.roles);
}

// --- the service ---------------------------------------------------------------------------------

static void s_serve (s_auth_t *self)
{
    const ProtobufCMessageDescriptor *type = self->request->descriptor;
    const etcd_users_t *users = etcd_guard_admit (self->guard, self->call, self->request);
    if (!users) { // The caller may not make the request, and the call has ended.
        s_free (self);
    } else if (type == &etcdserverpb__auth_status_request__descriptor) {
        s_status (self, users);
    } else if (type == &etcdserverpb__auth_user_get_request__descriptor) {
        s_get_user (self, users);
    } else if (type == &etcdserverpb__auth_role_get_request__descriptor) {
        s_get_role (self, users);
    } else if (type == &etcdserverpb__auth_user_list_request__descriptor) {
        s_list_users (self, users);
    } else if (type == &etcdserverpb__auth_role_list_request__descriptor) {
        s_list_roles (self, users);
    } else {
        s_change (self, users);
    }
}

static void s_manage (etcd_call_t *call, const ProtobufCMessage *request)
{
    s_read_table (s_new (call, request, s_serve));
}

#define S_METHOD(name, json, type, function)                                                       \
    {ETCD_METHOD ("/etcdserverpb.Auth/" name, "/v3/auth/" json, etcdserverpb__##type, function),   \
     .on_gone = s_on_gone}

const etcd_method_t etcd_auth_methods[] = {
    S_METHOD ("Authenticate", "authenticate", authenticate, s_authenticate),
    S_METHOD ("AuthEnable", "enable", auth_enable, s_manage),
    S_METHOD ("AuthDisable", "disable", auth_disable, s_manage),
    S_METHOD ("AuthStatus", "status", auth_status, s_manage),
    S_METHOD ("UserAdd", "user/add", auth_user_add, s_manage),
    S_METHOD ("UserGet", "user/get", auth_user_get, s_manage),
    S_METHOD ("UserList", "user/list", auth_user_list, s_manage),
    S_METHOD ("UserDelete", "user/delete", auth_user_delete, s_manage),
    S_METHOD ("UserChangePassword", "user/changepw", auth_user_change_password, s_manage),
    S_METHOD ("UserGrantRole", "user/grant", auth_user_grant_role, s_manage),
    S_METHOD ("UserRevokeRole", "user/revoke", auth_user_revoke_role, s_manage),
    S_METHOD ("RoleAdd", "role/add", auth_role_add, s_manage),
    S_METHOD ("RoleGet", "role/get", auth_role_get, s_manage),
    S_METHOD ("RoleList", "role/list", auth_role_list, s_manage),
    S_METHOD ("RoleDelete", "role/delete", auth_role_delete, s_manage),
    S_METHOD ("RoleGrantPermission", "role/grant", auth_role_grant_permission, s_manage),
    S_METHOD ("RoleRevokePermission", "role/revoke", auth_role_revoke_permission, s_manage),
    {0},
};
