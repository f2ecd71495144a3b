// Auth: logins, where the cluster has keys (etcd_login.h). Users and roles are the cluster's principals and
// rules, which `dtctl access` changes: an etcd without logins would let everybody change its own, and here
// nobody has the right to by being near.

#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_login.h"

typedef struct {
    etcd_unary_t unary;
    etcd_store_t *store;
} s_login_t;

static void s_on_login (void *user, const char *token, etcd_error_t error)
{
    s_login_t *self = user;
    if (self->unary.call && token) {
        Etcdserverpb__AuthenticateResponse answer = ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, 0);
        answer.header = &header;
        answer.token = (char *) token;
        etcd_call_reply (self->unary.call, &answer.base);
    } else if (self->unary.call) {
        etcd_error_end (self->unary.call, error);
    }
    free (self);
}

static void s_authenticate (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthenticateRequest *request =
        (const Etcdserverpb__AuthenticateRequest *) message;
    etcd_store_t *store = etcd_call_store (call); // whatever token there is may be an old one
    etcd_logins_t *logins = etcd_store_logins (store);
    if (!logins) {
        etcd_error_end (call, ETCD_ERROR_AUTH_NOT_ENABLED);
        return;
    }
    s_login_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    etcd_login (logins, request->name, request->password, s_on_login, self);
}

// End what is about users and roles: as an etcd does that has none, or with a hint where there are some.
static void s_end (etcd_call_t *call, etcd_error_t without_logins)
{
    bool some = etcd_store_logins (etcd_call_store (call)) != NULL;
    etcd_error_end (call, some ? ETCD_ERROR_USE_ACCESS : without_logins);
}

// An empty list, or nothing to do.
#define S_EMPTY(function, Type, TYPE)                                                              \
    static void function (etcd_call_t *call, const ProtobufCMessage *message)                      \
    {                                                                                              \
        (void) message;                                                                            \
        if (etcd_store_logins (etcd_call_store (call))) {                                          \
            etcd_error_end (call, ETCD_ERROR_USE_ACCESS);                                          \
            return;                                                                                \
        }                                                                                          \
        Etcdserverpb__##Type answer = ETCDSERVERPB__##TYPE##__INIT;                                \
        Etcdserverpb__ResponseHeader header;                                                       \
        etcd_store_header (etcd_call_store (call), &header, 0);                                    \
        answer.header = &header;                                                                   \
        etcd_call_reply (call, &answer.base);                                                      \
    }

S_EMPTY (s_disable, AuthDisableResponse, AUTH_DISABLE_RESPONSE)
S_EMPTY (s_list_users, AuthUserListResponse, AUTH_USER_LIST_RESPONSE)
S_EMPTY (s_list_roles, AuthRoleListResponse, AUTH_ROLE_LIST_RESPONSE)

static void s_enable (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_end (call, ETCD_ERROR_ROOT_USER_NOT_EXIST);
}

static void s_add (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_end (call, ETCD_ERROR_USE_ACCESS);
}

static void s_of_user (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_end (call, ETCD_ERROR_USER_NOT_FOUND);
}

static void s_of_role (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_end (call, ETCD_ERROR_ROLE_NOT_FOUND);
}

#define S_METHOD(name, json, type, function)                                                       \
    {                                                                                              \
        .path = "/etcdserverpb.Auth/" name, .json_path = "/v3/auth/" json,                         \
        .request = &etcdserverpb__##type##_request__descriptor,                                    \
        .answer = &etcdserverpb__##type##_response__descriptor, .on_message = (function),          \
        .on_gone = etcd_unary_gone,                                                                \
    }

const etcd_method_t etcd_auth_methods[] = {
    S_METHOD ("Authenticate", "authenticate", authenticate, s_authenticate),
    S_METHOD ("AuthEnable", "enable", auth_enable, s_enable),
    S_METHOD ("AuthDisable", "disable", auth_disable, s_disable),
    S_METHOD ("UserAdd", "user/add", auth_user_add, s_add),
    S_METHOD ("UserGet", "user/get", auth_user_get, s_of_user),
    S_METHOD ("UserList", "user/list", auth_user_list, s_list_users),
    S_METHOD ("UserDelete", "user/delete", auth_user_delete, s_of_user),
    S_METHOD ("UserChangePassword", "user/changepw", auth_user_change_password, s_of_user),
    S_METHOD ("UserGrantRole", "user/grant", auth_user_grant_role, s_of_user),
    S_METHOD ("UserRevokeRole", "user/revoke", auth_user_revoke_role, s_of_user),
    S_METHOD ("RoleAdd", "role/add", auth_role_add, s_add),
    S_METHOD ("RoleGet", "role/get", auth_role_get, s_of_role),
    S_METHOD ("RoleList", "role/list", auth_role_list, s_list_roles),
    S_METHOD ("RoleDelete", "role/delete", auth_role_delete, s_of_role),
    S_METHOD ("RoleGrantPermission", "role/grant", auth_role_grant_permission, s_of_role),
    S_METHOD ("RoleRevokePermission", "role/revoke", auth_role_revoke_permission, s_of_role),
    {0},
};
