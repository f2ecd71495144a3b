// The rules for etcd's users: which keys a user may use, what each request needs, and when tokens end.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/auth/etcd_permit.h"
#include "dtkv/etcd/auth/etcd_token.h"
#include "dtkv/etcd/auth/etcd_users_loss.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/service/etcd/proto/v3electionpb.pb-c.h"
#include "dtkv/service/etcd/proto/v3lockpb.pb-c.h"
#include "tests/run_suite.h"

enum { DONE = -1, NOW_S = 1000000 };

#define READ      AUTHPB__PERMISSION__TYPE__READ
#define WRITE     AUTHPB__PERMISSION__TYPE__WRITE
#define READWRITE AUTHPB__PERMISSION__TYPE__READWRITE

static const ProtobufCBinaryData s_zero = {1, (uint8_t *) ""};
static etcd_users_t *s_users;
static bool s_restricted; // by the last change

static ProtobufCBinaryData s_key (const char *text)
{
    return (ProtobufCBinaryData){strlen (text), (uint8_t *) text};
}

// DONE, or the error.
static int s_change (const ProtobufCMessage *request)
{
    static etcd_users_input_t input = {.hash = "hash"};
    etcd_users_t *before = etcd_users_copy (s_users);
    etcd_error_t error;
    input.token_key[0]++;
    bool done = etcd_users_change (s_users, request, &input, &error);
    s_restricted = etcd_users_restrict (before, s_users);
    etcd_users_destroy (&before);
    return done ? DONE : (int) error;
}

// Apply a request of the Auth service that has these fields.
#define CHANGE(Type, type, ...)                                                                    \
    s_change (&(Etcdserverpb__Auth##Type##Request){                                                \
        PROTOBUF_C_MESSAGE_INIT (&etcdserverpb__auth_##type##_request__descriptor), __VA_ARGS__}   \
                   .base)

static int s_switch (bool on)
{
    Etcdserverpb__AuthEnableRequest enable = ETCDSERVERPB__AUTH_ENABLE_REQUEST__INIT;
    Etcdserverpb__AuthDisableRequest disable = ETCDSERVERPB__AUTH_DISABLE_REQUEST__INIT;
    return s_change (on ? &enable.base : &disable.base);
}

static int s_grant (char *role, Authpb__Permission__Type type, ProtobufCBinaryData key,
                    ProtobufCBinaryData range_end)
{
    Authpb__Permission permission = AUTHPB__PERMISSION__INIT;
    permission.permtype = type;
    permission.key = key;
    permission.range_end = range_end;
    return CHANGE (RoleGrantPermission, role_grant_permission, .name = role, .perm = &permission);
}

// Authentication is enabled, and ann has the empty roles one and two.
static void s_begin (void)
{
    s_users = etcd_users_new ();
    CHANGE (UserAdd, user_add, .name = "root");
    CHANGE (UserAdd, user_add, .name = "ann");
    CHANGE (RoleAdd, role_add, .name = "two");
    CHANGE (RoleAdd, role_add, .name = "one");
    CHANGE (UserGrantRole, user_grant_role, .user = "root", .role = "root");
    CHANGE (UserGrantRole, user_grant_role, .user = "ann", .role = "two");
    CHANGE (UserGrantRole, user_grant_role, .user = "ann", .role = "one");
    ck_assert_int_eq (s_switch (true), DONE);
    ck_assert (s_restricted);
}

static void s_end (void)
{
    etcd_users_destroy (&s_users);
}

// --- ranges, compared with a model that looks at each key ------------------------------------------

// In ascending order. Between two neighbours that requests may name there is always a key of this list,
// unless the second one is the first followed by a zero byte.
static const struct {
    ProtobufCBinaryData key;
    bool is_named;
} s_keys[] = {
    {{1, (uint8_t *) "a"}, true},      {{2, (uint8_t *) "a\0"}, true},
    {{3, (uint8_t *) "a\0\0"}, false}, {{2, (uint8_t *) "ab"}, true},
    {{3, (uint8_t *) "ab\0"}, false},  {{1, (uint8_t *) "b"}, true},
    {{2, (uint8_t *) "b\0"}, true},    {{3, (uint8_t *) "b\0\0"}, false},
    {{1, (uint8_t *) "\xff"}, true},   {{2, (uint8_t *) "\xff\0"}, false},
};
enum { KEYS = sizeof s_keys / sizeof *s_keys };

// Draw a range that is not empty, and return the set of its keys.
static unsigned s_draw (dt_random_t *random, ProtobufCBinaryData *key, ProtobufCBinaryData *end)
{
    size_t from;
    do {
        from = dt_random_next (random) % KEYS;
    } while (!s_keys[from].is_named);
    size_t to = dt_random_next (random) % (KEYS + 1);
    *key = s_keys[from].key;
    if (to == KEYS) {
        *end = s_zero;
    } else if (to > from && s_keys[to].is_named) {
        *end = s_keys[to].key;
    } else {
        *end = (ProtobufCBinaryData){0};
        to = from + 1;
    }
    return (1u << to) - (1u << from);
}

START_TEST (a_range_is_permitted_if_each_of_its_keys_is)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    for (int round = 0; round < 300; round++) {
        unsigned readable = 0;
        unsigned writable = 0;
        ProtobufCBinaryData ranges[4][2];
        ProtobufCBinaryData key, end;
        for (int i = 0; i < 4; i++) {
            const unsigned granted = s_draw (&random, &key, &end);
            ranges[i][0] = key;
            ranges[i][1] = end;
            if (i >= 2 && memcmp (ranges[i], ranges[i - 2], sizeof ranges[i]) == 0) {
                continue; // it would replace the role's earlier permission
            }
            Authpb__Permission__Type type =
                (Authpb__Permission__Type) (dt_random_next (&random) % 3);
            ck_assert_int_eq (s_grant (i % 2 ? "one" : "two", type, key, end), DONE);
            readable |= type != WRITE ? granted : 0;
            writable |= type != READ ? granted : 0;
        }
        for (unsigned i = 0; i < 30; i++) {
            unsigned rights = 1 + i % 3;
            unsigned keys = s_draw (&random, &key, &end);
            bool may = (!(rights & ETCD_MAY_READ) || !(keys & ~readable)) &&
                       (!(rights & ETCD_MAY_WRITE) || !(keys & ~writable));
            const etcd_user_t *ann = etcd_users_user (s_users, "ann");
            if (etcd_permit_range (s_users, ann, rights, &key, &end) != may) {
                ck_abort_msg ("seed %d, round %d, request %u", _i, round, i);
            }
        }
        s_end ();
        s_begin ();
    }
}
END_TEST

// --- requests ------------------------------------------------------------------------------------

static int64_t s_lease; // the last one that the last request named, or 0

static int s_permit (const char *name, const ProtobufCMessage *request)
{
    etcd_lease_needs_t leases;
    etcd_error_t error;
    ck_assert (!etcd_permit_is_open (request));
    bool may = etcd_permit (s_users, name, request, &leases, &error);
    s_lease = leases.count ? leases.ids[leases.count - 1] : 0;
    free (leases.ids);
    return may ? DONE : (int) error;
}

#define ASSERT_MAY(request) ck_assert_int_eq (s_permit ("ann", &(request).base), DONE)
#define ASSERT_MAY_NOT(request)                                                                    \
    ck_assert_int_eq (s_permit ("ann", &(request).base), ETCD_ERROR_PERMISSION_DENIED)

START_TEST (a_transaction_needs_everything_in_it_at_every_depth)
{
    s_grant ("one", WRITE, s_key ("w"), s_key (""));
    s_grant ("one", READ, s_key ("r"), s_key (""));
    Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
    Etcdserverpb__DeleteRangeRequest removal = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
    Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
    Etcdserverpb__TxnRequest inner = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__TxnRequest outer = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__RequestOp *operations[] = {
        &(Etcdserverpb__RequestOp){.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT,
                                   .request_put = &put},
        &(Etcdserverpb__RequestOp){.request_case =
                                       ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE,
                                   .request_delete_range = &removal},
        &(Etcdserverpb__RequestOp){.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE,
                                   .request_range = &range},
        &(Etcdserverpb__RequestOp){.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN,
                                   .request_txn = &inner},
    };
    Etcdserverpb__Compare *compares = &compare;
    put.key = removal.key = s_key ("w");
    put.lease = 7;
    range.key = compare.key = s_key ("r");
    inner.compare = &compares;
    inner.n_compare = 1;
    inner.success = operations;
    inner.n_success = 3;
    outer.failure = &operations[3];
    outer.n_failure = 1;
    ASSERT_MAY (outer);
    ck_assert_int_eq (s_lease, 7);

    protobuf_c_boolean *const previous[] = {&put.prev_kv, &removal.prev_kv};
    for (size_t i = 0; i < 2; i++) {
        *previous[i] = true;
        ASSERT_MAY_NOT (outer);
        *previous[i] = false;
    }
    ProtobufCBinaryData *const keys[] = {&put.key,          &removal.key,     &removal.range_end,
                                         &range.key,        &range.range_end, &compare.key,
                                         &compare.range_end};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const ProtobufCBinaryData permitted = *keys[i];
        *keys[i] = s_key ("z");
        ASSERT_MAY_NOT (outer);
        *keys[i] = permitted;
    }
}
END_TEST

START_TEST (each_lease_of_a_transaction_is_checked_once)
{
    enum { PUTS = 6 };
    static const int64_t ids[PUTS] = {9, 0, INT64_MAX, 9, 3, INT64_MAX};
    Etcdserverpb__PutRequest puts[PUTS];
    Etcdserverpb__RequestOp operations[PUTS], *pointers[PUTS];
    Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
    s_grant ("one", WRITE, s_key ("w"), s_key (""));
    for (size_t i = 0; i < PUTS; i++) {
        puts[i] = (Etcdserverpb__PutRequest){.key = s_key ("w"), .lease = ids[i]};
        operations[i] = (Etcdserverpb__RequestOp){
            .request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT, .request_put = &puts[i]};
        pointers[i] = &operations[i];
    }
    txn.success = pointers;
    txn.n_success = PUTS;
    etcd_lease_needs_t leases;
    ck_assert (etcd_permit (s_users, "ann", &txn.base, &leases, &(etcd_error_t){0}));
    ck_assert_uint_eq (leases.rights, ETCD_MAY_WRITE);
    ck_assert_uint_eq (leases.count, 3);
    ck_assert_mem_eq (leases.ids, ((const int64_t[]){3, 9, INT64_MAX}), 3 * sizeof (int64_t));
    free (leases.ids);
}
END_TEST

START_TEST (locks_and_elections_need_the_keys_of_their_queue)
{
    V3lockpb__LockRequest lock = V3LOCKPB__LOCK_REQUEST__INIT;
    V3lockpb__UnlockRequest unlock = V3LOCKPB__UNLOCK_REQUEST__INIT;
    V3electionpb__CampaignRequest campaign = V3ELECTIONPB__CAMPAIGN_REQUEST__INIT;
    V3electionpb__LeaderRequest observe = V3ELECTIONPB__LEADER_REQUEST__INIT;
    V3electionpb__ProclaimRequest proclaim = V3ELECTIONPB__PROCLAIM_REQUEST__INIT;
    V3electionpb__ResignRequest resign = V3ELECTIONPB__RESIGN_REQUEST__INIT;
    V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;
    lock.name = campaign.name = observe.name = s_key ("q");
    lock.lease = leader.lease = 0x1f;
    unlock.key = leader.key = s_key ("q/1f");
    proclaim.leader = resign.leader = &leader;
    ASSERT_MAY_NOT (observe);
    s_grant ("one", READ, s_key ("q/"), s_key ("q0"));
    ASSERT_MAY (observe);
    ASSERT_MAY_NOT (lock);
    ASSERT_MAY_NOT (unlock);
    ASSERT_MAY_NOT (proclaim);
    ASSERT_MAY_NOT (resign);
    s_grant ("two", WRITE, s_key ("q/1f"), s_key (""));
    ASSERT_MAY (lock);
    ck_assert_int_eq (s_lease, 0x1f);
    ASSERT_MAY (unlock);
    ASSERT_MAY (proclaim);
    ck_assert_int_eq (s_lease, 0x1f);
    ASSERT_MAY (resign);
    ASSERT_MAY_NOT (campaign); // without a lease, its key could be any in the queue
    campaign.lease = 0x1f;
    ASSERT_MAY (campaign);
}
END_TEST

START_TEST (a_request_without_a_rule_needs_the_role_root)
{
    Etcdserverpb__SnapshotRequest snapshot = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
    Etcdserverpb__AlarmRequest alarm = ETCDSERVERPB__ALARM_REQUEST__INIT;
    s_grant ("one", READWRITE, s_zero, s_zero);
    ASSERT_MAY_NOT (snapshot);
    ck_assert_int_eq (s_permit (NULL, &snapshot.base), ETCD_ERROR_USER_EMPTY);
    ck_assert_int_eq (s_permit ("nobody", &snapshot.base), ETCD_ERROR_USER_NOT_FOUND);
    ck_assert_int_eq (s_permit ("root", &snapshot.base), DONE);
    ASSERT_MAY (alarm);
    alarm.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
    ASSERT_MAY_NOT (alarm);
    Etcdserverpb__PutResponse unknown = ETCDSERVERPB__PUT_RESPONSE__INIT;
    ck_assert (!etcd_permit_has_rule (unknown.base.descriptor));
    ASSERT_MAY_NOT (unknown);
}
END_TEST

START_TEST (every_method_has_a_rule)
{
    const etcd_method_t *const tables[] = {ETCD_METHOD_TABLES};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        for (const etcd_method_t *method = tables[i]; method->path; method++) {
            ck_assert_msg (method->on_page || etcd_permit_has_rule (method->request),
                           "%s has no row in etcd_permit.c", method->path);
        }
    }
}
END_TEST

START_TEST (a_common_name_without_a_user_has_no_roles)
{
    Etcdserverpb__StatusRequest status = ETCDSERVERPB__STATUS_REQUEST__INIT;
    Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
    ck_assert_int_eq (s_permit ("nobody", &status.base), DONE);
    ck_assert_int_eq (s_permit ("nobody", &put.base), ETCD_ERROR_PERMISSION_DENIED);
}
END_TEST

// --- changes -------------------------------------------------------------------------------------

#define ASSERT_RESTRICTS(change, expected)                                                         \
    do {                                                                                           \
        int result_ = (change);                                                                    \
        ck_assert_int_eq (result_, DONE);                                                          \
        ck_assert_int_eq (s_restricted, expected);                                                 \
    } while (0)

START_TEST (every_change_that_takes_something_away_is_recognized)
{
    ASSERT_RESTRICTS (s_grant ("one", READWRITE, s_key ("a"), s_key ("")), false);
    ASSERT_RESTRICTS (s_grant ("one", READWRITE, s_key ("a"), s_key ("b")), false);
    ASSERT_RESTRICTS (s_grant ("one", READ, s_key ("a"), s_key ("b")), true);
    ASSERT_RESTRICTS (
        CHANGE (RoleRevokePermission, role_revoke_permission, .role = "one", .key = s_key ("a")),
        true);
    ASSERT_RESTRICTS (CHANGE (UserAdd, user_add, .name = "bob"), false);
    ASSERT_RESTRICTS (CHANGE (UserChangePassword, user_change_password, .name = "bob"), true);
    ASSERT_RESTRICTS (CHANGE (UserDelete, user_delete, .name = "bob"), true);
    ASSERT_RESTRICTS (CHANGE (UserRevokeRole, user_revoke_role, .name = "ann", .role = "two"),
                      true);
    ASSERT_RESTRICTS (CHANGE (RoleDelete, role_delete, .role = "one"), true);
    ck_assert_uint_eq (etcd_users_user (s_users, "ann")->n_roles, 0);
    ASSERT_RESTRICTS (s_switch (false), false);
}
END_TEST

START_TEST (a_permission_on_no_keys_is_refused)
{
    ck_assert_int_eq (s_grant ("one", READ, s_key ("b"), s_key ("a")),
                      ETCD_ERROR_INVALID_AUTH_MANAGEMENT);
    ck_assert_int_eq (s_grant ("one", READ, s_key (""), s_key ("")),
                      ETCD_ERROR_INVALID_AUTH_MANAGEMENT);
}
END_TEST

START_TEST (an_empty_or_newer_table_is_not_read)
{
    dt_buffer_t stored = {0};
    s_users->format++;
    etcd_users_write (s_users, &stored);
    ck_assert_ptr_null (etcd_users_read (stored.data, stored.bytes));
    ck_assert_ptr_null (etcd_users_read (stored.data, 0));
    dt_buffer_deinit (&stored);
}
END_TEST

START_TEST (a_damaged_table_is_not_taken_for_other_data)
{
    dt_buffer_t stored = {0};
    etcd_users_write (s_users, &stored);
    for (size_t at = 0; at < stored.bytes; at++) {
        stored.data[at] ^= 0xff;
        ck_assert (etcd_users_resemble (stored.data, stored.bytes));
        stored.data[at] ^= 0xff;
        ck_assert (etcd_users_resemble (stored.data, at + 1));
    }
    memset (stored.data, 0, 32);
    ck_assert (etcd_users_resemble (stored.data, stored.bytes));
    dt_buffer_deinit (&stored);
    const char *const others[] = {"", "oidc", "{\"user\": \"root\"}", "\x08\x01\x12\x01x"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        ck_assert_ptr_null (etcd_users_read (others[i], strlen (others[i])));
        ck_assert (!etcd_users_resemble (others[i], strlen (others[i])));
    }
}
END_TEST

// --- tokens --------------------------------------------------------------------------------------

START_TEST (a_token_ends_with_its_password_its_user_its_time_or_authentication)
{
    dt_buffer_t buffer = {0};
    etcd_token_write (s_users, etcd_users_user (s_users, "ann"), NOW_S, &buffer);
    const char *token = (const char *) buffer.data;
    int64_t now_s = NOW_S + ETCD_TOKEN_SECONDS - 1;
    etcd_token_uses_t *uses = etcd_token_uses_new ();
    s_grant ("one", READ, s_key ("a"), s_key (""));
    ck_assert_ptr_eq (etcd_token_user (s_users, token, uses, now_s),
                      etcd_users_user (s_users, "ann"));
    for (int i = 0; i < 1000; i++) {
        now_s += ETCD_TOKEN_IDLE_SECONDS;
        ck_assert_ptr_nonnull (etcd_token_user (s_users, token, uses, now_s));
    }
    if (_i == 0) {
        CHANGE (UserChangePassword, user_change_password, .name = "ann");
    } else if (_i == 1) {
        CHANGE (UserDelete, user_delete, .name = "ann");
        CHANGE (UserAdd, user_add, .name = "ann");
    } else if (_i == 2) {
        now_s += ETCD_TOKEN_IDLE_SECONDS + 1;
    } else {
        s_switch (false);
        s_switch (true);
    }
    ck_assert_ptr_null (etcd_token_user (s_users, token, uses, now_s));
    ck_assert_ptr_null (etcd_token_user (s_users, token, uses, now_s)); // A refusal renews nothing.
    etcd_token_uses_destroy (&uses);
    dt_buffer_deinit (&buffer);
}
END_TEST

// How many of an owner's tokens outlast their day, which ends at `now_s`.
static int s_count_renewed (etcd_token_uses_t *uses, uint64_t owner, int count, int64_t now_s)
{
    int renewed = 0;
    for (int i = 0; i < count; i++) {
        char text[32];
        (void) snprintf (text, sizeof text, "%d-%d", count, i);
        const etcd_token_t token = {text, owner << 60, now_s - ETCD_TOKEN_SECONDS};
        renewed += etcd_token_uses_renew (uses, &token, now_s - 1) &&
                   etcd_token_uses_renew (uses, &token, now_s);
    }
    return renewed;
}

START_TEST (one_user_cannot_keep_the_tokens_of_others_from_being_renewed)
{
    enum { SHARE = ETCD_TOKEN_USES_MAX / 2 };
    etcd_token_uses_t *uses = etcd_token_uses_new ();
    ck_assert_int_eq (s_count_renewed (uses, 1, SHARE + 10, NOW_S), SHARE);
    ck_assert_int_eq (s_count_renewed (uses, 2, 10, NOW_S), 10);
    ck_assert_int_eq (s_count_renewed (uses, 1, 10, NOW_S + 3600), 10);
    etcd_token_uses_destroy (&uses);
}
END_TEST

START_TEST (a_token_with_a_changed_or_missing_character_is_not_valid)
{
    dt_buffer_t buffer = {0};
    etcd_token_write (s_users, etcd_users_user (s_users, "ann"), NOW_S, &buffer);
    char *token = (char *) buffer.data;
    // The last group of base64 has bits that mean nothing.
    for (size_t at = strlen (ETCD_USER_TOKEN_PREFIX); at + 4 < strlen (token); at++) {
        const char right = token[at];
        token[at] = right == 'A' ? 'B' : 'A';
        ck_assert_ptr_null (etcd_token_user (s_users, token, NULL, NOW_S));
        token[at] = 0;
        ck_assert_ptr_null (etcd_token_user (s_users, token, NULL, NOW_S));
        token[at] = right;
    }
    dt_buffer_deinit (&buffer);
}
END_TEST

// --- lost changes --------------------------------------------------------------------------------

static void s_take_from_ann (int what)
{
    if (what == 0) {
        CHANGE (UserChangePassword, user_change_password, .name = "ann");
    } else if (what == 1) {
        CHANGE (UserRevokeRole, user_revoke_role, .name = "ann", .role = "two");
    } else {
        s_grant ("one", READ, s_key ("a"), s_key (""));
    }
}

static bool s_refuses_ann (etcd_regained_t *regained)
{
    etcd_regained_update (regained, NULL, s_users);
    return etcd_regained_refuses (regained, etcd_users_user (s_users, "ann"));
}

START_TEST (a_user_is_refused_until_each_lost_change_is_repeated)
{
    etcd_regained_t regained = {0};
    s_grant ("one", READWRITE, s_key ("a"), s_key (""));
    etcd_users_t *older = etcd_users_copy (s_users);
    for (int what = 0; what < 3; what++) {
        s_take_from_ann (what);
    }
    etcd_regained_update (&regained, s_users, older);
    etcd_users_destroy (&s_users);
    s_users = older;
    s_grant ("one", READ, s_key ("b"), s_key (""));
    for (int i = 0; i < 3; i++) {
        ck_assert (s_refuses_ann (&regained));
        s_take_from_ann ((_i + i) % 3);
    }
    ck_assert (!s_refuses_ann (&regained));
    CHANGE (UserGrantRole, user_grant_role, .user = "ann", .role = "two");
    s_grant ("one", READWRITE, s_key ("a"), s_key (""));
    ck_assert (!s_refuses_ann (&regained)); // These were granted on purpose.
    etcd_regained_deinit (&regained);
}
END_TEST

START_TEST (a_second_loss_adds_to_the_first)
{
    etcd_regained_t regained = {0};
    s_grant ("one", READWRITE, s_key ("a"), s_key (""));
    etcd_users_t *older = etcd_users_copy (s_users);
    for (int what = 1; what < 3; what++) {
        s_take_from_ann (what);
        etcd_regained_update (&regained, s_users, older);
        etcd_users_destroy (&s_users);
        s_users = etcd_users_copy (older);
    }
    s_take_from_ann (_i);
    ck_assert (s_refuses_ann (&regained));
    s_take_from_ann (3 - _i);
    ck_assert (!s_refuses_ann (&regained));
    etcd_regained_deinit (&regained);
    etcd_users_destroy (&older);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_permit");
    TCase *tcase = tcase_create ("rules");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_loop_test (tcase, a_range_is_permitted_if_each_of_its_keys_is, 1, 4);
    tcase_add_test (tcase, a_transaction_needs_everything_in_it_at_every_depth);
    tcase_add_test (tcase, each_lease_of_a_transaction_is_checked_once);
    tcase_add_test (tcase, locks_and_elections_need_the_keys_of_their_queue);
    tcase_add_test (tcase, a_request_without_a_rule_needs_the_role_root);
    tcase_add_test (tcase, every_method_has_a_rule);
    tcase_add_test (tcase, a_common_name_without_a_user_has_no_roles);
    tcase_add_test (tcase, a_damaged_table_is_not_taken_for_other_data);
    tcase_add_test (tcase, every_change_that_takes_something_away_is_recognized);
    tcase_add_test (tcase, a_permission_on_no_keys_is_refused);
    tcase_add_test (tcase, an_empty_or_newer_table_is_not_read);
    tcase_add_loop_test (tcase, a_token_ends_with_its_password_its_user_its_time_or_authentication,
                         0, 4);
    tcase_add_test (tcase, one_user_cannot_keep_the_tokens_of_others_from_being_renewed);
    tcase_add_test (tcase, a_token_with_a_changed_or_missing_character_is_not_valid);
    tcase_add_loop_test (tcase, a_user_is_refused_until_each_lost_change_is_repeated, 0, 3);
    tcase_add_loop_test (tcase, a_second_loss_adds_to_the_first, 1, 3);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
