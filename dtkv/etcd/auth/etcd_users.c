#include "dtkv/etcd/auth/etcd_users.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_key.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

// --- sorted lists --------------------------------------------------------------------------------

// The name of the item at an index of a list.
typedef const char *(s_name_t) (const void *items, size_t index);

static const char *s_user_name (const void *items, size_t index)
{
    return ((etcd_user_t *const *) items)[index]->name;
}

static const char *s_role_name (const void *items, size_t index)
{
    return ((etcd_role_t *const *) items)[index]->name;
}

static const char *s_text (const void *items, size_t index)
{
    return ((char *const *) items)[index];
}

// Set *at to the index that a name has, or would have. False: it is not in the list.
static bool s_find (const void *items, size_t count, s_name_t *name_of, const char *name,
                    size_t *at)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (strcmp (name_of (items, middle), name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *at = low;
    return low < count && strcmp (name_of (items, low), name) == 0;
}

static bool s_is_sorted (const void *items, size_t count, s_name_t *name_of)
{
    for (size_t i = 1; i < count; i++) {
        if (strcmp (name_of (items, i - 1), name_of (items, i)) >= 0) {
            return false;
        }
    }
    return true;
}

// These work on any array of pointers. s_insert returns the new array.
static void *s_insert (void *items, size_t *count, size_t at, const void *item)
{
    uint8_t *bytes = dt_realloc (items, (*count + 1) * sizeof item);
    memmove (bytes + (at + 1) * sizeof item, bytes + at * sizeof item, (*count - at) * sizeof item);
    memcpy (bytes + at * sizeof item, (const void *) &item, sizeof item);
    ++*count;
    return bytes;
}

static void s_remove (void *items, size_t *count, size_t at)
{
    const size_t size = sizeof (void *);
    --*count;
    memmove ((uint8_t *) items + at * size, (uint8_t *) items + (at + 1) * size,
             (*count - at) * size);
}

static etcd_user_t *s_user (const etcd_users_t *self, const char *name)
{
    size_t at;
    return s_find (self->users, self->n_users, s_user_name, name, &at) ? self->users[at] : NULL;
}

static etcd_role_t *s_role (const etcd_users_t *self, const char *name)
{
    size_t at;
    return s_find (self->roles, self->n_roles, s_role_name, name, &at) ? self->roles[at] : NULL;
}

// --- the table -----------------------------------------------------------------------------------

etcd_users_t *etcd_users_new (void)
{
    etcd_users_t *self = dt_malloc (sizeof *self);
    userspb__table__init (self);
    self->format = ETCD_USERS_FORMAT;
    self->revision = 1;
    return self;
}

static bool s_is_valid (const etcd_users_t *self)
{
    bool valid = self->format == ETCD_USERS_FORMAT && self->revision > 0 &&
                 (self->token_key.len == 0 || self->token_key.len == ETCD_TOKEN_KEY_BYTES) &&
                 s_is_sorted (self->users, self->n_users, s_user_name) &&
                 s_is_sorted (self->roles, self->n_roles, s_role_name);
    for (size_t i = 0; valid && i < self->n_users; i++) {
        valid = s_is_sorted (self->users[i]->roles, self->users[i]->n_roles, s_text);
    }
    return valid;
}

etcd_users_t *etcd_users_read (const void *data, size_t bytes)
{
    etcd_users_t *self = userspb__table__unpack (NULL, bytes, data);
    if (self && !s_is_valid (self)) {
        etcd_users_destroy (&self);
    }
    return self;
}

// Every table begins with its format and its revision. One that enables authentication also names root,
// both as a user and as that user's role. Damage in one place leaves one of these signs.
bool etcd_users_resemble (const void *data, size_t bytes)
{
    static const char user[] = "\x0a\x04" ETCD_ROOT, role[] = "\x22\x04" ETCD_ROOT;
    const uint8_t *at = data;
    return bytes > 0 && ((at[0] == 0x08 && (bytes < 3 || at[2] == 0x10)) ||
                         memmem (data, bytes, user, sizeof user - 1) ||
                         memmem (data, bytes, role, sizeof role - 1));
}

void etcd_users_write (const etcd_users_t *self, dt_buffer_t *out)
{
    dt_buffer_reserve (out, userspb__table__get_packed_size (self));
    out->bytes += userspb__table__pack (self, out->data + out->bytes);
}

etcd_users_t *etcd_users_copy (const etcd_users_t *self)
{
    etcd_users_t *copy = etcd_message_copy (&self->base);
    dt_assert (s_is_valid (copy));
    return copy;
}

void etcd_users_destroy (etcd_users_t **self_p)
{
    if (*self_p) {
        userspb__table__free_unpacked (*self_p, NULL);
        *self_p = NULL;
    }
}

bool etcd_users_are_enabled (const etcd_users_t *self)
{
    return self->token_key.len > 0;
}

const etcd_user_t *etcd_users_user (const etcd_users_t *self, const char *name)
{
    return s_user (self, name);
}

const etcd_role_t *etcd_users_role (const etcd_users_t *self, const char *name)
{
    return s_role (self, name);
}

bool etcd_user_has_role (const etcd_user_t *user, const char *role)
{
    size_t at;
    return s_find (user->roles, user->n_roles, s_text, role, &at);
}

// --- changes -------------------------------------------------------------------------------------

typedef struct {
    etcd_users_t *table;
    const void *request;
    const etcd_users_input_t *input;
    etcd_error_t error;
} s_change_t;

static bool s_refuse (s_change_t *self, etcd_error_t error)
{
    self->error = error;
    return false;
}

static bool s_commit (s_change_t *self)
{
    self->table->revision++;
    return true;
}

// While authentication is enabled, somebody must remain who can disable it.
static bool s_is_needed (const s_change_t *self, const char *name)
{
    return etcd_users_are_enabled (self->table) && strcmp (name, ETCD_ROOT) == 0;
}

// As in etcd, enabling does not raise the revision.
static bool s_enable (s_change_t *self)
{
    const etcd_user_t *root = s_user (self->table, ETCD_ROOT);
    if (!root) {
        return s_refuse (self, ETCD_ERROR_ROOT_USER_NOT_EXIST);
    }
    if (!etcd_user_has_role (root, ETCD_ROOT)) {
        return s_refuse (self, ETCD_ERROR_ROOT_ROLE_NOT_EXIST);
    }
    if (!etcd_users_are_enabled (self->table)) {
        self->table->token_key = etcd_binary_copy (
            etcd_binary (dt_bytes (self->input->token_key, ETCD_TOKEN_KEY_BYTES)));
    }
    return true;
}

static bool s_disable (s_change_t *self)
{
    if (!etcd_users_are_enabled (self->table)) {
        return true;
    }
    free (self->table->token_key.data);
    self->table->token_key = (ProtobufCBinaryData){0};
    return s_commit (self);
}

static bool s_add_user (s_change_t *self)
{
    const Etcdserverpb__AuthUserAddRequest *request = self->request;
    etcd_users_t *table = self->table;
    size_t at;
    if (!*request->name) {
        return s_refuse (self, ETCD_ERROR_USER_EMPTY);
    }
    if (s_find (table->users, table->n_users, s_user_name, request->name, &at)) {
        return s_refuse (self, ETCD_ERROR_USER_EXISTS);
    }
    etcd_user_t *user = dt_malloc (sizeof *user);
    userspb__user__init (user);
    user->name = dt_strdup (request->name);
    user->hash = self->input->hash ? dt_strdup (self->input->hash) : user->hash;
    user->password_revision = table->revision;
    table->users = s_insert (table->users, &table->n_users, at, user);
    return s_commit (self);
}

static bool s_delete_user (s_change_t *self)
{
    const Etcdserverpb__AuthUserDeleteRequest *request = self->request;
    etcd_users_t *table = self->table;
    size_t at;
    if (s_is_needed (self, request->name)) {
        return s_refuse (self, ETCD_ERROR_INVALID_AUTH_MANAGEMENT);
    }
    if (!s_find (table->users, table->n_users, s_user_name, request->name, &at)) {
        return s_refuse (self, ETCD_ERROR_USER_NOT_FOUND);
    }
    userspb__user__free_unpacked (table->users[at], NULL);
    s_remove (table->users, &table->n_users, at);
    return s_commit (self);
}

// As in etcd, a user that was added without a password never gets one.
static bool s_change_password (s_change_t *self)
{
    const Etcdserverpb__AuthUserChangePasswordRequest *request = self->request;
    etcd_user_t *user = s_user (self->table, request->name);
    if (!user) {
        return s_refuse (self, ETCD_ERROR_USER_NOT_FOUND);
    }
    if (*user->hash) {
        free (user->hash);
        user->hash = dt_strdup (self->input->hash);
    }
    user->password_revision = self->table->revision;
    return s_commit (self);
}

static bool s_grant_role (s_change_t *self)
{
    const Etcdserverpb__AuthUserGrantRoleRequest *request = self->request;
    etcd_user_t *user = s_user (self->table, request->user);
    size_t at;
    if (!user) {
        return s_refuse (self, ETCD_ERROR_USER_NOT_FOUND);
    }
    if (strcmp (request->role, ETCD_ROOT) != 0 && !s_role (self->table, request->role)) {
        return s_refuse (self, ETCD_ERROR_ROLE_NOT_FOUND);
    }
    if (s_find (user->roles, user->n_roles, s_text, request->role, &at)) {
        return true;
    }
    user->roles = s_insert (user->roles, &user->n_roles, at, dt_strdup (request->role));
    return s_commit (self);
}

static bool s_take_role (etcd_user_t *user, const char *role)
{
    size_t at;
    if (!s_find (user->roles, user->n_roles, s_text, role, &at)) {
        return false;
    }
    free (user->roles[at]);
    s_remove (user->roles, &user->n_roles, at);
    return true;
}

static bool s_revoke_role (s_change_t *self)
{
    const Etcdserverpb__AuthUserRevokeRoleRequest *request = self->request;
    etcd_user_t *user = s_user (self->table, request->name);
    if (s_is_needed (self, request->name) && s_is_needed (self, request->role)) {
        return s_refuse (self, ETCD_ERROR_INVALID_AUTH_MANAGEMENT);
    }
    if (!user) {
        return s_refuse (self, ETCD_ERROR_USER_NOT_FOUND);
    }
    return s_take_role (user, request->role) ? s_commit (self)
                                             : s_refuse (self, ETCD_ERROR_ROLE_NOT_GRANTED);
}

static bool s_add_role (s_change_t *self)
{
    const Etcdserverpb__AuthRoleAddRequest *request = self->request;
    etcd_users_t *table = self->table;
    size_t at;
    if (!*request->name) {
        return s_refuse (self, ETCD_ERROR_ROLE_EMPTY);
    }
    if (s_find (table->roles, table->n_roles, s_role_name, request->name, &at)) {
        return s_refuse (self, ETCD_ERROR_ROLE_EXISTS);
    }
    etcd_role_t *role = dt_malloc (sizeof *role);
    userspb__role__init (role);
    role->name = dt_strdup (request->name);
    table->roles = s_insert (table->roles, &table->n_roles, at, role);
    return s_commit (self);
}

static bool s_delete_role (s_change_t *self)
{
    const Etcdserverpb__AuthRoleDeleteRequest *request = self->request;
    etcd_users_t *table = self->table;
    size_t at;
    if (s_is_needed (self, request->role)) {
        return s_refuse (self, ETCD_ERROR_INVALID_AUTH_MANAGEMENT);
    }
    if (!s_find (table->roles, table->n_roles, s_role_name, request->role, &at)) {
        return s_refuse (self, ETCD_ERROR_ROLE_NOT_FOUND);
    }
    userspb__role__free_unpacked (table->roles[at], NULL);
    s_remove (table->roles, &table->n_roles, at);
    for (size_t i = 0; i < table->n_users; i++) {
        (void) s_take_role (table->users[i], request->role);
    }
    return s_commit (self);
}

// Set *at to the index that the permission on a range has, or would have. False: the role has none.
static bool s_find_permission (const etcd_role_t *role, const ProtobufCBinaryData *key,
                               const ProtobufCBinaryData *range_end, size_t *at)
{
    for (*at = 0; *at < role->n_permissions; ++*at) {
        int order = etcd_binary_compare (role->permissions[*at]->key, *key);
        if (order > 0) {
            return false;
        }
        if (order == 0 &&
            etcd_binary_compare (role->permissions[*at]->range_end, *range_end) == 0) {
            return true;
        }
    }
    return false;
}

static bool s_is_valid_permission (const Authpb__Permission *self)
{
    return self->key.len > 0 && (unsigned) self->permtype <= AUTHPB__PERMISSION__TYPE__READWRITE &&
           (etcd_key_span (self->range_end.data, self->range_end.len) != ETCD_KEY_BOUNDS ||
            etcd_binary_compare (self->key, self->range_end) < 0);
}

static bool s_grant_permission (s_change_t *self)
{
    const Etcdserverpb__AuthRoleGrantPermissionRequest *request = self->request;
    const Authpb__Permission *given = request->perm;
    etcd_role_t *role = s_role (self->table, request->name);
    size_t at;
    if (!given) {
        return s_refuse (self, ETCD_ERROR_PERMISSION_NOT_GIVEN);
    }
    if (!s_is_valid_permission (given)) {
        return s_refuse (self, ETCD_ERROR_INVALID_AUTH_MANAGEMENT);
    }
    if (!role) {
        return s_refuse (self, ETCD_ERROR_ROLE_NOT_FOUND);
    }
    if (!s_find_permission (role, &given->key, &given->range_end, &at)) {
        Authpb__Permission *added = dt_malloc (sizeof *added);
        authpb__permission__init (added);
        added->key = etcd_binary_copy (given->key);
        added->range_end = etcd_binary_copy (given->range_end);
        role->permissions = s_insert (role->permissions, &role->n_permissions, at, added);
    }
    role->permissions[at]->permtype = given->permtype;
    return s_commit (self);
}

static bool s_revoke_permission (s_change_t *self)
{
    const Etcdserverpb__AuthRoleRevokePermissionRequest *request = self->request;
    etcd_role_t *role = s_role (self->table, request->role);
    size_t at;
    if (!role) {
        return s_refuse (self, ETCD_ERROR_ROLE_NOT_FOUND);
    }
    if (!s_find_permission (role, &request->key, &request->range_end, &at)) {
        return s_refuse (self, ETCD_ERROR_PERMISSION_NOT_GRANTED);
    }
    authpb__permission__free_unpacked (role->permissions[at], NULL);
    s_remove (role->permissions, &role->n_permissions, at);
    return s_commit (self);
}

static const struct {
    const ProtobufCMessageDescriptor *request;
    bool (*apply) (s_change_t *self);
} s_changes[] = {
    {&etcdserverpb__auth_enable_request__descriptor, s_enable},
    {&etcdserverpb__auth_disable_request__descriptor, s_disable},
    {&etcdserverpb__auth_user_add_request__descriptor, s_add_user},
    {&etcdserverpb__auth_user_delete_request__descriptor, s_delete_user},
    {&etcdserverpb__auth_user_change_password_request__descriptor, s_change_password},
    {&etcdserverpb__auth_user_grant_role_request__descriptor, s_grant_role},
    {&etcdserverpb__auth_user_revoke_role_request__descriptor, s_revoke_role},
    {&etcdserverpb__auth_role_add_request__descriptor, s_add_role},
    {&etcdserverpb__auth_role_delete_request__descriptor, s_delete_role},
    {&etcdserverpb__auth_role_grant_permission_request__descriptor, s_grant_permission},
    {&etcdserverpb__auth_role_revoke_permission_request__descriptor, s_revoke_permission},
};

bool etcd_users_change (etcd_users_t *self, const ProtobufCMessage *request,
                        const etcd_users_input_t *input, etcd_error_t *error)
{
    size_t row = 0;
    while (s_changes[row].request != request->descriptor) {
        row++;
        dt_assert (row < sizeof s_changes / sizeof *s_changes);
    }
    s_change_t change = {.table = self, .request = request, .input = input};
    bool done = s_changes[row].apply (&change);
    if (!done) {
        *error = change.error;
    }
    return done;
}

// Whether a user of the old table has lost its password or a role.
static bool s_user_has_lost (const etcd_user_t *before, const etcd_user_t *after)
{
    return !after || after->password_revision != before->password_revision ||
           after->n_roles < before->n_roles;
}

static bool s_role_has_lost (const etcd_role_t *before, const etcd_role_t *after)
{
    if (!after || after->n_permissions != before->n_permissions) {
        return !after || after->n_permissions < before->n_permissions;
    }
    for (size_t i = 0; i < after->n_permissions; i++) {
        if (after->permissions[i]->permtype != before->permissions[i]->permtype) {
            return true;
        }
    }
    return false;
}

bool etcd_users_restrict (const etcd_users_t *before, const etcd_users_t *after)
{
    if (!etcd_users_are_enabled (before) || !etcd_users_are_enabled (after)) {
        return etcd_users_are_enabled (after);
    }
    bool lost = false;
    for (size_t i = 0; !lost && i < before->n_users; i++) {
        lost = s_user_has_lost (before->users[i], s_user (after, before->users[i]->name));
    }
    for (size_t i = 0; !lost && i < before->n_roles; i++) {
        lost = s_role_has_lost (before->roles[i], s_role (after, before->roles[i]->name));
    }
    return lost;
}
