#include "dtkv/etcd/auth/etcd_permit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/etcd/store/etcd_key.h"
#include "dtkv/etcd/store/etcd_txn_check.h"
#include "dtkv/service/etcd/proto/dongtingpb.pb-c.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/service/etcd/proto/healthpb.pb-c.h"
#include "dtkv/service/etcd/proto/v3electionpb.pb-c.h"
#include "dtkv/service/etcd/proto/v3lockpb.pb-c.h"

static const ProtobufCBinaryData s_one_key = {0}; // as a range_end

// --- ranges --------------------------------------------------------------------------------------

// A position in the order of keys.
typedef struct {
    const ProtobufCBinaryData *key; // NULL: after all keys
    bool is_next;                   // it is the key followed by a zero byte, which is the next key
} s_bound_t;

static s_bound_t s_end_of (const ProtobufCBinaryData *key, const ProtobufCBinaryData *range_end)
{
    etcd_key_span_t span = etcd_key_span (range_end->data, range_end->len);
    return span == ETCD_KEY_ONE ? (s_bound_t){key, true}
                                : (s_bound_t){span == ETCD_KEY_BOUNDS ? range_end : NULL, false};
}

// -1: the bound has no byte at this index.
static int s_byte (s_bound_t bound, size_t index)
{
    return index < bound.key->len                     ? bound.key->data[index]
           : index == bound.key->len && bound.is_next ? 0
                                                      : -1;
}

static bool s_is_before (s_bound_t a, s_bound_t b)
{
    if (!a.key || !b.key) {
        return a.key != NULL;
    }
    size_t at = a.key->len < b.key->len ? a.key->len : b.key->len;
    int order = at ? memcmp (a.key->data, b.key->data, at) : 0;
    for (; order == 0 && (s_byte (a, at) >= 0 || s_byte (b, at) >= 0); at++) {
        order = s_byte (a, at) - s_byte (b, at);
    }
    return order < 0;
}

// Move *covered past every permission of the role that includes it. False: none does.
static bool s_advance (const etcd_role_t *role, Authpb__Permission__Type type, s_bound_t *covered)
{
    bool moved = false;
    for (size_t i = 0; i < role->n_permissions; i++) {
        const Authpb__Permission *permission = role->permissions[i];
        s_bound_t end = s_end_of (&permission->key, &permission->range_end);
        if (s_is_before (*covered, (s_bound_t){&permission->key, false})) {
            break; // the remaining ones begin even later
        }
        if ((permission->permtype == type ||
             permission->permtype == AUTHPB__PERMISSION__TYPE__READWRITE) &&
            s_is_before (*covered, end)) {
            *covered = end;
            moved = true;
        }
    }
    return moved;
}

// An empty range needs the permission on its first key.
static bool s_covers (const etcd_users_t *users, const etcd_user_t *user,
                      Authpb__Permission__Type type, const ProtobufCBinaryData *key, s_bound_t end)
{
    s_bound_t covered = {key, false};
    for (bool moved = true; moved;) {
        moved = false;
        for (size_t i = 0; i < user->n_roles; i++) {
            const etcd_role_t *role = etcd_users_role (users, user->roles[i]);
            if (role && s_advance (role, type, &covered)) {
                if (!s_is_before (covered, end)) {
                    return true;
                }
                moved = true;
            }
        }
    }
    return false;
}

bool etcd_permit_range (const etcd_users_t *users, const etcd_user_t *user, unsigned rights,
                        const ProtobufCBinaryData *key, const ProtobufCBinaryData *range_end)
{
    // No key is empty, so an empty one stands for the lowest that there can be.
    static const ProtobufCBinaryData lowest = {1, (uint8_t *) ""};
    key = key->len ? key : &lowest;
    const s_bound_t end = s_end_of (key, range_end);
    return etcd_user_has_role (user, ETCD_ROOT) ||
           ((!(rights & ETCD_MAY_READ) ||
             s_covers (users, user, AUTHPB__PERMISSION__TYPE__READ, key, end)) &&
            (!(rights & ETCD_MAY_WRITE) ||
             s_covers (users, user, AUTHPB__PERMISSION__TYPE__WRITE, key, end)));
}

// --- the rule for each type of request -------------------------------------------------------------

typedef struct {
    const etcd_users_t *users;
    const etcd_user_t *user; // does not have the role root
    dt_buffer_t lease_ids;   // int64_t, as often as the request names them
    unsigned lease_rights;
} s_check_t;

static bool s_may (const s_check_t *self, unsigned rights, const ProtobufCBinaryData *key,
                   const ProtobufCBinaryData *range_end)
{
    return etcd_permit_range (self->users, self->user, rights, key, range_end);
}

static bool s_need_lease (s_check_t *self, unsigned rights, int64_t id)
{
    if (id > 0) {
        dt_buffer_append (&self->lease_ids, &id, sizeof id);
        self->lease_rights |= rights;
    }
    return true;
}

static int s_compare_ids (const void *one, const void *other)
{
    const int64_t a = *(const int64_t *) one, b = *(const int64_t *) other;
    return (a > b) - (a < b);
}

// One transaction can name tens of thousands of leases, so repetitions are found by sorting.
static etcd_lease_needs_t s_take_leases (s_check_t *self)
{
    etcd_lease_needs_t leases = {.rights = self->lease_rights};
    size_t bytes = self->lease_ids.bytes;
    if (bytes > 0) {
        leases.ids = (void *) dt_buffer_detach (&self->lease_ids, &bytes);
        qsort (leases.ids, bytes / sizeof *leases.ids, sizeof *leases.ids, s_compare_ids);
    }
    for (size_t i = 0; i < bytes / sizeof *leases.ids; i++) {
        if (i == 0 || leases.ids[i] != leases.ids[leases.count - 1]) {
            leases.ids[leases.count++] = leases.ids[i];
        }
    }
    return leases;
}

static bool s_any_user (s_check_t *self, const void *message)
{
    (void) self;
    (void) message;
    return true;
}

static bool s_only_root (s_check_t *self, const void *message)
{
    (void) self;
    (void) message;
    return false;
}

static bool s_range (s_check_t *self, const void *message)
{
    const Etcdserverpb__RangeRequest *request = message;
    return s_may (self, ETCD_MAY_READ, &request->key, &request->range_end);
}

// A user may attach a key only to a lease that the user could revoke.
static bool s_put (s_check_t *self, const void *message)
{
    const Etcdserverpb__PutRequest *request = message;
    return s_may (self, ETCD_MAY_WRITE | (request->prev_kv ? ETCD_MAY_READ : 0), &request->key,
                  &s_one_key) &&
           s_need_lease (self, ETCD_MAY_WRITE, request->lease);
}

static bool s_delete (s_check_t *self, const void *message)
{
    const Etcdserverpb__DeleteRangeRequest *request = message;
    return s_may (self, ETCD_MAY_WRITE | (request->prev_kv ? ETCD_MAY_READ : 0), &request->key,
                  &request->range_end);
}

// Both branches count, whichever of them would run. The depth of the recursion is limited, because
// rpc/etcd_shape.h has checked the request.
static bool s_txn (s_check_t *self, const void *message)
{
    const Etcdserverpb__TxnRequest *request = message;
    for (size_t i = 0; i < request->n_compare; i++) {
        const Etcdserverpb__Compare *compare = request->compare[i];
        if (!s_may (self, ETCD_MAY_READ, &compare->key, &compare->range_end)) {
            return false;
        }
    }
    bool may = true;
    const Etcdserverpb__RequestOp *operation;
    for (size_t i = 0; may && (operation = etcd_txn_operation (request, i)); i++) {
        switch (operation->request_case) {
        case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
            may = s_range (self, operation->request_range);
            break;
        case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
            may = s_put (self, operation->request_put);
            break;
        case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
            may = s_delete (self, operation->request_delete_range);
            break;
        case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
            may = s_txn (self, operation->request_txn);
            break;
        default:
            break; // an empty operation, which the method refuses
        }
    }
    return may;
}

static bool s_watch (s_check_t *self, const void *message)
{
    const Etcdserverpb__WatchCreateRequest *request =
        ((const Etcdserverpb__WatchRequest *) message)->create_request;
    return s_may (self, ETCD_MAY_READ, &request->key, &request->range_end);
}

static bool s_revoke (s_check_t *self, const void *message)
{
    return s_need_lease (self, ETCD_MAY_WRITE,
                         ((const Etcdserverpb__LeaseRevokeRequest *) message)->id);
}

static bool s_keep_alive (s_check_t *self, const void *message)
{
    return s_need_lease (self, ETCD_MAY_WRITE,
                         ((const Etcdserverpb__LeaseKeepAliveRequest *) message)->id);
}

static bool s_list_leases (s_check_t *self, const void *message)
{
    static const ProtobufCBinaryData zero = {1, (uint8_t *) ""};
    (void) message;
    self->lease_rights = s_may (self, ETCD_MAY_READ, &zero, &zero) ? 0 : ETCD_MAY_READ;
    return true;
}

static bool s_time_to_live (s_check_t *self, const void *message)
{
    const Etcdserverpb__LeaseTimeToLiveRequest *request = message;
    return !request->keys || s_need_lease (self, ETCD_MAY_READ, request->id);
}

// The queue of a lock or an election consists of the keys NAME/LEASE. With a lease, the rights are needed
// on that one key, and otherwise on all of them.
static bool s_may_queue (const s_check_t *self, unsigned rights, const ProtobufCBinaryData *name,
                         int64_t lease)
{
    dt_buffer_t key = {0};
    dt_buffer_t end = {0};
    dt_buffer_append (&key, name->data, name->len);
    dt_buffer_append (&key, "/", 1);
    if (lease) {
        dt_buffer_printf (&key, "%" PRIx64, (uint64_t) lease);
    } else {
        dt_buffer_append (&end, name->data, name->len);
        dt_buffer_append (&end, "0", 1); // the byte after the slash
    }
    bool may = s_may (self, rights, &(ProtobufCBinaryData){key.bytes, key.data},
                      &(ProtobufCBinaryData){end.bytes, end.data});
    dt_buffer_deinit (&key);
    dt_buffer_deinit (&end);
    return may;
}

static bool s_contend (s_check_t *self, const ProtobufCBinaryData *name, int64_t lease)
{
    return s_may_queue (self, ETCD_MAY_READ, name, 0) &&
           s_may_queue (self, ETCD_MAY_WRITE, name, lease) &&
           s_need_lease (self, ETCD_MAY_WRITE, lease);
}

static bool s_lock (s_check_t *self, const void *message)
{
    const V3lockpb__LockRequest *request = message;
    return s_contend (self, &request->name, request->lease);
}

static bool s_unlock (s_check_t *self, const void *message)
{
    return s_may (self, ETCD_MAY_WRITE, &((const V3lockpb__UnlockRequest *) message)->key,
                  &s_one_key);
}

static bool s_campaign (s_check_t *self, const void *message)
{
    const V3electionpb__CampaignRequest *request = message;
    return s_contend (self, &request->name, request->lease);
}

// The method refuses a request that has no leader key.
static bool s_may_lead (const s_check_t *self, const V3electionpb__LeaderKey *leader)
{
    return !leader || s_may (self, ETCD_MAY_READ | ETCD_MAY_WRITE, &leader->key, &s_one_key);
}

static bool s_proclaim (s_check_t *self, const void *message)
{
    const V3electionpb__LeaderKey *leader =
        ((const V3electionpb__ProclaimRequest *) message)->leader;
    return s_may_lead (self, leader) &&
           s_need_lease (self, ETCD_MAY_WRITE, leader ? leader->lease : 0);
}

static bool s_resign (s_check_t *self, const void *message)
{
    return s_may_lead (self, ((const V3electionpb__ResignRequest *) message)->leader);
}

static bool s_observe (s_check_t *self, const void *message)
{
    return s_may_queue (self, ETCD_MAY_READ, &((const V3electionpb__LeaderRequest *) message)->name,
                        0);
}

static bool s_alarm (s_check_t *self, const void *message)
{
    (void) self;
    return ((const Etcdserverpb__AlarmRequest *) message)->action ==
           ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET;
}

static bool s_get_user (s_check_t *self, const void *message)
{
    return strcmp (((const Etcdserverpb__AuthUserGetRequest *) message)->name, self->user->name) ==
           0;
}

static bool s_get_role (s_check_t *self, const void *message)
{
    return etcd_user_has_role (self->user,
                               ((const Etcdserverpb__AuthRoleGetRequest *) message)->role);
}

typedef struct {
    const ProtobufCMessageDescriptor *request;
    // For a user without the role root. NULL: the request needs no user.
    bool (*permits) (s_check_t *self, const void *message);
    etcd_copy_t copy;
} s_rule_t;

static const s_rule_t s_rules[] = {
    {&etcdserverpb__range_request__descriptor, s_range, ETCD_COPY_OF_NODE},
    {&etcdserverpb__put_request__descriptor, s_put, ETCD_COPY_CURRENT},
    {&etcdserverpb__txn_request__descriptor, s_txn, ETCD_COPY_CURRENT},
    {&etcdserverpb__delete_range_request__descriptor, s_delete, ETCD_COPY_CURRENT},
    {&etcdserverpb__compaction_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__watch_request__descriptor, s_watch, ETCD_COPY_BEST_EFFORT},
    {&etcdserverpb__lease_grant_request__descriptor, s_any_user, ETCD_COPY_CURRENT},
    {&etcdserverpb__lease_revoke_request__descriptor, s_revoke, ETCD_COPY_CURRENT},
    {&etcdserverpb__lease_keep_alive_request__descriptor, s_keep_alive, ETCD_COPY_CURRENT},
    {&etcdserverpb__lease_time_to_live_request__descriptor, s_time_to_live, ETCD_COPY_CURRENT},
    {&etcdserverpb__lease_leases_request__descriptor, s_list_leases, ETCD_COPY_CURRENT},
    {&v3lockpb__lock_request__descriptor, s_lock, ETCD_COPY_CURRENT},
    {&v3lockpb__unlock_request__descriptor, s_unlock, ETCD_COPY_CURRENT},
    {&v3electionpb__campaign_request__descriptor, s_campaign, ETCD_COPY_CURRENT},
    {&v3electionpb__proclaim_request__descriptor, s_proclaim, ETCD_COPY_CURRENT},
    {&v3electionpb__resign_request__descriptor, s_resign, ETCD_COPY_CURRENT},
    {&v3electionpb__leader_request__descriptor, s_observe, ETCD_COPY_CURRENT},
    {&etcdserverpb__member_list_request__descriptor, s_any_user, ETCD_COPY_LAST_KNOWN},
    {&etcdserverpb__member_add_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__member_remove_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__member_update_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__member_promote_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__status_request__descriptor, s_any_user, ETCD_COPY_LAST_KNOWN},
    {&etcdserverpb__alarm_request__descriptor, s_alarm, ETCD_COPY_LAST_KNOWN},
    {&etcdserverpb__defragment_request__descriptor, s_only_root, ETCD_COPY_LAST_KNOWN},
    {&etcdserverpb__hash_request__descriptor, s_only_root, ETCD_COPY_LAST_KNOWN},
    {&etcdserverpb__hash_kvrequest__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__snapshot_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__move_leader_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__downgrade_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__authenticate_request__descriptor, NULL, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_enable_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_disable_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_status_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_add_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_get_request__descriptor, s_get_user, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_list_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_delete_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_change_password_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_grant_role_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_user_revoke_role_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_role_add_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_role_get_request__descriptor, s_get_role, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_role_list_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_role_delete_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_role_grant_permission_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&etcdserverpb__auth_role_revoke_permission_request__descriptor, s_only_root,
     ETCD_COPY_CURRENT},
    {&dongtingpb__raise_revision_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&dongtingpb__import_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&dongtingpb__limits_request__descriptor, s_only_root, ETCD_COPY_CURRENT},
    {&grpc__health__v1__health_check_request__descriptor, NULL, ETCD_COPY_CURRENT},
};

static const s_rule_t s_no_rule = {NULL, s_only_root, ETCD_COPY_CURRENT};

static const s_rule_t *s_rule_of (const ProtobufCMessageDescriptor *type)
{
    for (size_t i = 0; i < sizeof s_rules / sizeof *s_rules; i++) {
        if (s_rules[i].request == type) {
            return &s_rules[i];
        }
    }
    return &s_no_rule;
}

bool etcd_permit_has_rule (const ProtobufCMessageDescriptor *type)
{
    return s_rule_of (type) != &s_no_rule;
}

bool etcd_permit (const etcd_users_t *users, const char *name, const ProtobufCMessage *request,
                  etcd_lease_needs_t *leases, etcd_error_t *error)
{
    *leases = (etcd_lease_needs_t){0};
    if (!name) {
        *error = ETCD_ERROR_USER_EMPTY;
        return false;
    }
    // As in etcd, a certificate whose common name is not a user's counts as a user without roles.
    const etcd_user_t stranger = {.name = (char *) name};
    const etcd_user_t *user = etcd_users_user (users, name);
    const s_rule_t *rule = s_rule_of (request->descriptor);
    s_check_t check = {.users = users, .user = user ? user : &stranger};
    if (etcd_user_has_role (check.user, ETCD_ROOT) || !rule->permits ||
        rule->permits (&check, request)) {
        *leases = s_take_leases (&check);
        return true;
    }
    dt_buffer_deinit (&check.lease_ids);
    *error = user || rule->permits != s_only_root ? ETCD_ERROR_PERMISSION_DENIED
                                                  : ETCD_ERROR_USER_NOT_FOUND;
    return false;
}

bool etcd_permit_is_open (const ProtobufCMessage *request)
{
    if (request->descriptor == &etcdserverpb__watch_request__descriptor) {
        return ((const Etcdserverpb__WatchRequest *) request)->request_union_case !=
               ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    }
    return !s_rule_of (request->descriptor)->permits;
}

etcd_copy_t etcd_permit_copy (const ProtobufCMessage *request)
{
    const ProtobufCMessageDescriptor *type = request->descriptor;
    const bool needs_quorum =
        (type == &etcdserverpb__range_request__descriptor &&
         !((const Etcdserverpb__RangeRequest *) request)->serializable) ||
        (type == &etcdserverpb__alarm_request__descriptor && !s_alarm (NULL, request));
    return needs_quorum ? ETCD_COPY_CURRENT : s_rule_of (type)->copy;
}
