// Move: the calls that `dtctl import-etcd` needs at its destination, and that etcd does not have.

#include <stdio.h>
#include <string.h>

#include "dtkv/client/calls/client_txn.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_txn.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_range.h"
#include "dtkv/service/cluster/admin_page.h"
#include "dtkv/service/etcd/proto/dongtingpb.pb-c.h"

// --- RaiseRevision -------------------------------------------------------------------------------

static void s_on_raised (void *user, const dt_result_t *result)
{
    etcd_unary_t *self = user;
    Dongtingpb__RaiseRevisionResponse answer = DONGTINGPB__RAISE_REVISION_RESPONSE__INIT;
    if (!self->call) {
        // The client has gone.
    } else if (result->code == DT_CLIENT_REQ_ERROR) {
        etcd_call_end (self->call, ETCD_INVALID_ARGUMENT,
                       "etcdserver: the revision must be between 0 and 2^52");
    } else if (result->code == DT_CHANGE_BUSY) {
        etcd_call_end (self->call, ETCD_UNAVAILABLE,
                       "etcdserver: the revision cannot be raised while a subtree is being moved");
    } else if (!dt_code_is_success (result->code)) {
        etcd_error_end (self->call, etcd_error_of_result (result));
    } else if (!dt_result_number (result, &answer.revision)) {
        etcd_error_end (self->call, ETCD_ERROR_INTERNAL);
    } else {
        etcd_call_reply (self->call, &answer.base);
    }
    free (self);
}

static void s_raise (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Dongtingpb__RaiseRevisionRequest *request = (const void *) message;
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        ETCD_STORE_ASK (self->store, s_on_raised, self, dt_client_raise_index_async,
                        (uint64_t) request->revision, NULL);
    }
}

// --- Limits --------------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary;
    Dongtingpb__LimitsResponse answer;
} s_limits_t;

// The client library knows the limits as they were when it connected. The group's settings may have
// changed since.
static void s_take_settings (dt_limits_t *limits, const dt_result_t *result)
{
    dt_group_t group;
    const uint32_t count = dt_result_group (result, &group) ? group.settings_count : 0;
    for (uint32_t i = 0; i < count; i++) {
        const dt_group_setting_t *setting = &group.settings[i];
        if (setting->value > 0 && strcmp (setting->name, "key-bytes-max") == 0) {
            limits->key_bytes_max = setting->value;
        } else if (setting->value > 0 && strcmp (setting->name, "value-bytes-max") == 0) {
            limits->value_bytes_max = setting->value;
        }
    }
}

// A caller that may not list quotas is told of none. Its writes are still held to them.
static void s_on_quotas (void *user, const dt_result_t *result)
{
    s_limits_t *self = user;
    if (result->code == DT_SUCCESS) {
        admin_page_t page;
        admin_quota_t quota;
        admin_page_open (&page, result);
        if (admin_page_next_quota (&page, &quota) &&
            quota.path.bytes == etcd_store_root (self->unary.store).bytes) {
            self->answer.quota_keys_max = quota.limits.keys_max;
            self->answer.quota_bytes_max = quota.limits.bytes_max;
        }
    }
    if (self->unary.call) {
        etcd_call_reply (self->unary.call, &self->answer.base);
    }
    free (self);
}

static void s_on_config (void *user, const dt_result_t *result)
{
    s_limits_t *self = user;
    dt_client_t *client = etcd_store_client (self->unary.store);
    dt_limits_t limits;
    if (!etcd_unary_check (&self->unary, result)) {
        free (self);
        return;
    }
    if (!client || dt_client_limits (client, &limits) != 0) {
        etcd_error_end (self->unary.call, ETCD_ERROR_NO_LEADER);
        free (self);
        return;
    }
    s_take_settings (&limits, result);
    const dt_bytes_t root = etcd_store_root (self->unary.store);
    const uint64_t prefix_bytes = root.bytes + 1; // With the dot after it.
    Dongtingpb__LimitsResponse *answer = &self->answer;
    dongtingpb__limits_response__init (answer);
    answer->key_bytes_max =
        limits.key_bytes_max > prefix_bytes ? limits.key_bytes_max - prefix_bytes : 0;
    answer->value_bytes_max = limits.value_bytes_max;
    answer->request_bytes_max = etcd_call_limits (self->unary.call)->bytes;
    answer->has_import = true;
    answer->leases_max = limits.sessions_max;
    answer->lease_keys_max = limits.session_nodes_max;
    answer->quota_keys_max = answer->quota_bytes_max = PROTOCOL_QUOTA_NONE;
    dt_buffer_t body = {0};
    admin_page_ask_quotas (&body, root, 1, NULL);
    ETCD_STORE_ASK (self->unary.store, s_on_quotas, self, dt_client_admin_async,
                    DT_ADMIN_QUOTA_LIST, dt_bytes (body.data, body.bytes), NULL);
    dt_buffer_deinit (&body);
}

static void s_limits (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_limits_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        ETCD_STORE_ASK (self->unary.store, s_on_config, self, dt_client_admin_async,
                        DT_ADMIN_CONFIG_GET, dt_bytes (NULL, 0), NULL);
    }
}

// --- Import --------------------------------------------------------------------------------------

#define S_VERSION_MAX (INT64_C (1) << 52) // Of put_imported.

typedef struct {
    etcd_unary_t unary;
    bool is_guarded;
} s_import_t;

static void s_list_refused (const dt_result_t *result, dt_buffer_t *refused)
{
    dt_iterator_t changes, inner;
    dt_result_t change;
    const bool is_valid = dt_result_txn (result, NULL, &changes);
    while (is_valid && dt_txn_result_next (&changes, &change)) {
        bool held = false;
        const uint8_t is_refused = !dt_result_txn (&change, &held, &inner) || !held;
        dt_buffer_append (refused, &is_refused, 1);
    }
}

static void s_on_imported (void *user, const dt_result_t *result)
{
    etcd_unary_t *self = user;
    const int code = result->code;
    if (!self->call) {
        // The client has gone.
    } else if (!dt_code_is_success (code)) {
        etcd_error_end (self->call, etcd_error_of_result (result));
    } else {
        Dongtingpb__ImportResponse answer = DONGTINGPB__IMPORT_RESPONSE__INIT;
        answer.revision =
            (int64_t) etcd_head_revision (etcd_store_head (self->store), result->index);
        dt_buffer_t refused = {0};
        if (((s_import_t *) self)->is_guarded) {
            s_list_refused (result, &refused);
        }
        answer.refused = (ProtobufCBinaryData){refused.bytes, refused.data};
        answer.has_guards = true;
        etcd_call_reply (self->call, &answer.base);
        dt_buffer_deinit (&refused);
    }
    free (self);
}

static void s_add_change (dt_txn_t *txn, etcd_store_t *store, const Dongtingpb__Change *change)
{
    if (change->version == 0 || change->recreates) {
        dt_buffer_t names = {0};
        const dt_range_t range = etcd_range_of (&change->key, &(ProtobufCBinaryData){0}, &names);
        dt_txn_range_remove (txn, etcd_store_root (store), &range, DT_ABSENT_OK);
        dt_buffer_deinit (&names);
    }
    if (change->version == 0) {
        return;
    }
    const client_imported_t key = {
        .path = etcd_store_path (store, change->key.data, change->key.len),
        .value = dt_bytes (change->value.data, change->value.len),
        .session_id = etcd_store_session (change->lease),
        .version = (uint64_t) change->version,
        .flags = DT_PARENTS,
    };
    client_txn_put_imported (txn, &key);
}

static void s_add_guarded (dt_txn_t *txn, etcd_store_t *store, const Dongtingpb__Change *change)
{
    const dt_comparison_t guard = {.what = DT_TXN_MODIFY_INDEX, .number = (uint64_t) change->guard};
    dt_txn_t *guarded = dt_txn_new ();
    dt_txn_compare (guarded, etcd_store_path (store, change->key.data, change->key.len), &guard);
    s_add_change (guarded, store, change);
    dt_txn_nested (txn, guarded);
    dt_txn_destroy (&guarded);
}

static void s_import (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Dongtingpb__ImportRequest *request = (const void *) message;
    for (size_t i = 0; i < request->n_changes; i++) {
        const Dongtingpb__Change *change = request->changes[i];
        if (change->key.len == 0 || change->version < 0 || change->version > S_VERSION_MAX) {
            etcd_call_end (call, ETCD_INVALID_ARGUMENT,
                           "etcdserver: a change needs a key, and a version between 0 and 2^52");
            return;
        }
    }
    s_import_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    self->is_guarded = request->is_guarded;
    etcd_store_t *store = self->unary.store;
    dt_txn_t *txn = dt_txn_new ();
    for (size_t i = 0; i < request->n_changes; i++) {
        (self->is_guarded ? s_add_guarded : s_add_change) (txn, store, request->changes[i]);
    }
    if (request->n_changes == 0) { // This branch never runs.
        dt_txn_else (txn);
        s_add_change (txn, store, &(Dongtingpb__Change){.key = {1, (uint8_t *) "k"}, .version = 1});
    }
    ETCD_STORE_ASK (store, s_on_imported, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

const etcd_method_t etcd_move_methods[] = {
    {ETCD_UNARY ("/dongtingpb.Move/Import", NULL, dongtingpb__import, s_import)},
    {ETCD_UNARY ("/dongtingpb.Move/RaiseRevision", NULL, dongtingpb__raise_revision, s_raise)},
    {ETCD_UNARY ("/dongtingpb.Move/Limits", NULL, dongtingpb__limits, s_limits)},
    {0},
};
