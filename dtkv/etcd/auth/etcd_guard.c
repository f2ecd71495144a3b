#include "dtkv/etcd/auth/etcd_guard.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/etcd/auth/etcd_lease_permit.h"
#include "dtkv/etcd/auth/etcd_token.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_login.h"
#include "dtkv/etcd/store/etcd_txn_check.h"

enum { S_HELD_BYTES = 256 }; // of memory for a held request, besides its contents

struct etcd_guard {
    etcd_gate_t gate; // first
    etcd_store_t *store;
    etcd_users_cache_t *cache;
    etcd_passwords_t *passwords;
    etcd_token_uses_t *uses; // Owned; of the users' tokens.
    etcd_audit_t audit;
    etcd_call_group_t lasting; // The calls that are checked again when the users change.
    bool requires_auth;
};

// --- verdicts ------------------------------------------------------------------------------------

typedef struct {
    enum { S_PERMITTED, S_REFUSED, S_PRINCIPAL } kind; // the nodes check what a principal may do
    etcd_error_t error;                                // of a refusal
    const char *name;                                  // of the user; borrowed
    etcd_lease_needs_t leases;                         // remain to be checked
} s_verdict_t;

static s_verdict_t s_refusal (etcd_error_t error)
{
    return (s_verdict_t){.kind = S_REFUSED, .error = error};
}

static bool s_is_of (const etcd_call_t *call, const char *prefix)
{
    return strncmp (call->route->method->path, prefix, strlen (prefix)) == 0;
}

// Whether the client claims to have logged in as a principal. etcd_store_of checks that.
static bool s_is_principal (const etcd_guard_t *self, const etcd_call_t *call)
{
    return etcd_call_token (call) && etcd_store_logins (self->store);
}

static bool s_is_watch (const etcd_call_t *call)
{
    return call->route->method->request == &etcdserverpb__watch_request__descriptor;
}

// The user of the call's token; NULL if that is not valid. A stream of keep-alives needs a token that has
// not expired only at its start, because a lease would otherwise end with its holder's token.
static const etcd_user_t *s_token_user (const etcd_guard_t *self, const etcd_call_t *call)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    const char *token = etcd_call_user_token (call);
    if (!token || !users || !etcd_users_are_enabled (users)) {
        return NULL;
    }
    const etcd_user_t *user = etcd_token_user (users, token, self->uses, time (NULL));
    if (user ||
        call->route->method->request != &etcdserverpb__lease_keep_alive_request__descriptor) {
        return user;
    }
    const int64_t age_ms = tcp_loop_now_ms (etcd_call_loop (call)) - call->begun_ms;
    const bool was_admitted = etcd_call_context (call) != NULL;
    return etcd_token_user (users, token, NULL,
                            was_admitted ? 0 : time (NULL) - (age_ms + 999) / 1000);
}

bool etcd_guard_is_off (const etcd_guard_t *self)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    return !self->requires_auth && users && !etcd_users_are_enabled (users);
}

static etcd_error_t s_why_no_table (const etcd_guard_t *self)
{
    const etcd_users_state_t state = etcd_users_cache_state (self->cache);
    return state == ETCD_USERS_DAMAGED    ? ETCD_ERROR_USERS_DAMAGED
           : state == ETCD_USERS_REVERTED ? ETCD_ERROR_USERS_REVERTED
                                          : ETCD_ERROR_USE_ACCESS;
}

// As in etcd, a token takes precedence over a certificate.
static s_verdict_t s_judge_user (const etcd_guard_t *self, const etcd_call_t *call,
                                 const ProtobufCMessage *request)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    s_verdict_t verdict = {.kind = S_PERMITTED, .name = call->link->common_name};
    const char *token = etcd_call_user_token (call);
    if (token || etcd_call_token (call)) {
        const etcd_user_t *user = s_token_user (self, call);
        if (!user) {
            return s_refusal (ETCD_ERROR_INVALID_AUTH_TOKEN);
        }
        verdict.name = user->name;
    }
    if (verdict.name && etcd_users_cache_is_suspended (self->cache, verdict.name)) {
        return s_refusal (token ? ETCD_ERROR_INVALID_AUTH_TOKEN : ETCD_ERROR_PERMISSION_DENIED);
    }
    // The size of a transaction limits the work of checking it.
    if (request->descriptor == &etcdserverpb__txn_request__descriptor &&
        !etcd_txn_check ((const Etcdserverpb__TxnRequest *) request,
                         etcd_call_limits (call)->txn_operations, &verdict.error)) {
        return s_refusal (verdict.error);
    }
    return etcd_permit (users, verdict.name, request, &verdict.leases, &verdict.error)
               ? verdict
               : s_refusal (verdict.error);
}

static s_verdict_t s_judge (const etcd_guard_t *self, const etcd_call_t *call,
                            const ProtobufCMessage *request)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    if (s_is_principal (self, call)) {
        return (s_verdict_t){.kind = S_PRINCIPAL};
    }
    if (etcd_guard_is_off (self) || etcd_permit_is_open (request)) {
        return (s_verdict_t){.kind = S_PERMITTED};
    }
    if (!users) {
        return s_refusal (s_why_no_table (self));
    }
    return etcd_users_are_enabled (users) ? s_judge_user (self, call, request)
                                          : s_refusal (ETCD_ERROR_AUTH_REQUIRED);
}

// Clients open a stream again after these errors, but never repeat a watch that was cancelled.
static bool s_may_pass (etcd_error_t error)
{
    return error == ETCD_ERROR_TIMEOUT || error == ETCD_ERROR_NO_LEADER ||
           error == ETCD_ERROR_STOPPED || error == ETCD_ERROR_UNHEALTHY ||
           error == ETCD_ERROR_TOO_MANY_REQUESTS || error == ETCD_ERROR_TOO_MANY_CONNECTIONS;
}

// Clients compare the reason for cancelling a watch with the text of Go's gRPC error.
static void s_write_reason (dt_buffer_t *reason, etcd_error_t error)
{
    dt_buffer_clear (reason);
    dt_buffer_printf (reason, "rpc error: code = %s desc = %s%c",
                      error == ETCD_ERROR_PERMISSION_DENIED    ? "PermissionDenied"
                      : error == ETCD_ERROR_INVALID_AUTH_TOKEN ? "Unauthenticated"
                      : error == ETCD_ERROR_USER_EMPTY         ? "InvalidArgument"
                                                               : "FailedPrecondition",
                      etcd_error_text (error), 0);
}

static void s_end (etcd_call_t *call, etcd_error_t error)
{
    if (s_is_watch (call) && error == ETCD_ERROR_NO_LEADER) {
        etcd_error_refuse (call, ETCD_ERROR_TIMEOUT); // Go's client would give up all its watches.
    } else if (s_is_of (call, "/v3")) { // etcd's locks and elections give all errors this code
        etcd_call_refuse (call, ETCD_UNKNOWN, "%s", etcd_error_text (error));
    } else {
        etcd_error_refuse (call, error);
    }
}

static void s_refuse (etcd_call_t *call, const ProtobufCMessage *request, etcd_error_t error)
{
    if (s_is_watch (call) && !s_may_pass (error)) { // the stream's other watches continue
        dt_buffer_t reason = {0};
        s_write_reason (&reason, error);
        etcd_call_deliver (call, request, (const char *) reason.data);
        dt_buffer_deinit (&reason);
    } else {
        s_end (call, error);
    }
}

// --- who calls -----------------------------------------------------------------------------------

// What the guard keeps about a call that lasts, or whose body waits.
typedef struct {
    etcd_users_waiter_t waiter; // first
    etcd_call_t *call;
    char *name;                // owned; of the user, or NULL if the call began without one
    ProtobufCMessage *request; // owned; NULL if the method has on_permissions
} s_notes_t;

static s_notes_t *s_notes (etcd_call_t *call)
{
    if (!call->notes) {
        call->notes = dt_memdup (&(s_notes_t){.call = call}, sizeof (s_notes_t));
    }
    return call->notes;
}

static void s_on_deinit (etcd_call_t *call)
{
    s_notes_t *notes = call->notes;
    etcd_users_waiter_cancel (&notes->waiter);
    protobuf_c_message_free_unpacked (notes->request, NULL);
    free (notes->name);
    free (notes);
}

// The name in the caller's token, or else in its certificate. NULL: it has none, or the token is not valid.
static const char *s_user_name (const etcd_guard_t *self, const etcd_call_t *call)
{
    const etcd_user_t *user = s_token_user (self, call);
    return user ? user->name : call->token ? NULL : call->link->common_name;
}

static bool s_identify (etcd_gate_t *gate, const etcd_call_t *call, dt_buffer_t *name)
{
    const etcd_guard_t *self = (etcd_guard_t *) gate;
    const uint64_t key = s_is_principal (self, call)
                             ? etcd_login_key_number (etcd_store_logins (self->store), call->token)
                             : 0;
    const char *user = s_user_name (self, call);
    if (key) {
        dt_buffer_printf (name, "key %" PRIx64 "%c", key, 0);
    } else if (user) {
        dt_buffer_printf (name, ETCD_ACCOUNT_USER "%s%c", user, 0);
    }
    return name->bytes > 0 || etcd_guard_is_off (self);
}

static void s_on_table_for_stranger (etcd_users_waiter_t *waiter, const dt_result_t *failure)
{
    etcd_call_t *call = ((s_notes_t *) waiter)->call;
    const etcd_guard_t *self = etcd_guard_of (call);
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    if (call->ended || !etcd_call_identify (call)) {
        return;
    }
    if (!etcd_call_is_stranger (call)) {
        etcd_call_resume (call);
        return;
    }
    s_end (call, failure                           ? etcd_error_of_result (failure)
                 : s_is_principal (self, call)     ? ETCD_ERROR_INVALID_AUTH_TOKEN
                 : !users                          ? s_why_no_table (self)
                 : !etcd_users_are_enabled (users) ? ETCD_ERROR_AUTH_REQUIRED
                 : call->token                     ? ETCD_ERROR_INVALID_AUTH_TOKEN
                                                   : ETCD_ERROR_USER_EMPTY);
}

static void s_on_stranger (etcd_call_t *call)
{
    s_notes_t *notes = s_notes (call);
    notes->waiter.done = s_on_table_for_stranger;
    etcd_users_cache_wait (etcd_guard_of (call)->cache, &notes->waiter);
}

// --- calls that last -----------------------------------------------------------------------------

// Whether the user of a lasting call may still make a request. Its token may have expired since.
static bool s_still_permits (const etcd_call_t *call, const ProtobufCMessage *request,
                             etcd_error_t *error)
{
    const etcd_users_cache_t *cache = etcd_guard_of (call)->cache;
    const char *name = ((const s_notes_t *) call->notes)->name;
    etcd_lease_needs_t leases = {0};
    *error = ETCD_ERROR_PERMISSION_DENIED;
    const bool permits =
        !(name && etcd_users_cache_is_suspended (cache, name)) &&
        etcd_permit (etcd_users_cache_table (cache), name, request, &leases, error);
    free (leases.ids);
    return permits;
}

bool etcd_guard_denies (const etcd_call_t *call, const ProtobufCMessage *request,
                        dt_buffer_t *reason)
{
    etcd_error_t error;
    if (etcd_permit_is_open (request) || s_still_permits (call, request, &error)) {
        return false;
    }
    s_write_reason (reason, error);
    return true;
}

static void s_check_again (etcd_call_t *call)
{
    const s_notes_t *notes = call->notes;
    etcd_error_t error;
    if (notes->request) {
        if (!s_still_permits (call, notes->request, &error)) {
            s_end (call, error);
        }
    } else if (notes->name) {
        call->route->method->on_permissions (call);
    } else { // It began before a login was required. A client that has a password opens it again.
        s_end (call, ETCD_ERROR_TIMEOUT);
    }
}

static void s_on_users_changed (void *user)
{
    etcd_guard_t *self = user;
    etcd_shares_t *shares = etcd_store_shares (self->store);
    shares->generation++;
    shares->needs_login = !etcd_guard_is_off (self);
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    shares->has_teams = etcd_users_are_enabled (users) && users->n_users > 2;
    if (etcd_users_are_enabled (users)) {
        etcd_call_group_each (&self->lasting, s_check_again);
    }
}

// Deliver a request that is permitted. The nodes end a principal's calls themselves, and each keep-alive
// is checked on its own.
static void s_deliver (etcd_call_t *call, const ProtobufCMessage *request)
{
    etcd_guard_t *self = etcd_guard_of (call);
    const etcd_method_t *method = call->route->method;
    if ((method->on_permissions || method->waits || (method->streams && !method->on_end)) &&
        !call->in_group.at && !s_is_principal (self, call) && !etcd_permit_is_open (request)) {
        s_notes_t *notes = s_notes (call);
        const char *name = s_user_name (self, call);
        notes->name = name ? dt_strdup (name) : NULL;
        notes->request = method->on_permissions ? NULL : etcd_message_copy (request);
        call->head_bytes += notes->request ? call->message_bytes : 0;
        etcd_call_account (call);
        etcd_call_join (call, &self->lasting);
    }
    etcd_call_deliver (call, request, NULL);
}

// The verdict has no leases.
static void s_carry_out (etcd_call_t *call, const ProtobufCMessage *request,
                         const s_verdict_t *verdict)
{
    if (verdict->kind == S_REFUSED) {
        s_refuse (call, request, verdict->error);
        return;
    }
    // Not every method looks at the token. A stream's first request has shown that it is valid.
    if (verdict->kind == S_PERMITTED || etcd_call_context (call) || etcd_store_of (call)) {
        s_deliver (call, request);
    }
}

// --- requests that wait --------------------------------------------------------------------------

typedef struct s_held {
    struct s_held *next;
    ProtobufCMessage *request; // owned
    size_t bytes;              // that are charged to the call
} s_held_t;

// The requests of one call that wait, oldest first.
typedef struct {
    etcd_users_waiter_t waiter; // first
    etcd_guard_t *guard;
    etcd_call_t *call; // NULL: it has ended while s_release runs
    s_held_t *first, **end;
    size_t count;
    size_t covered;              // so many arrived before the waiter began to wait
    bool is_releasing;           // s_release runs, and frees the hold if need be
    etcd_lease_permit_t *leases; // checks the first request; or NULL
} s_hold_t;

static s_held_t *s_pop (s_hold_t *self)
{
    s_held_t *held = self->first;
    self->first = held->next;
    self->end = self->first ? self->end : &self->first;
    self->count--;
    if (self->call) {
        etcd_call_charge (self->call, -(ptrdiff_t) held->bytes);
    }
    return held;
}

static void s_free_held (s_held_t *held)
{
    protobuf_c_message_free_unpacked (held->request, NULL);
    free (held);
}

static void s_free_hold (s_hold_t *self)
{
    while (self->first) {
        s_free_held (s_pop (self));
    }
    etcd_call_t *call = self->call;
    free (self);
    if (call) {
        etcd_call_end_hold (call);
    }
}

static void s_on_gone (etcd_call_t *call)
{
    s_hold_t *self = call->hold;
    call->hold = NULL;
    self->call = NULL;
    etcd_users_waiter_cancel (&self->waiter);
    if (self->leases) {
        etcd_lease_permit_cancel (self->leases);
    }
    if (!self->is_releasing) {
        s_free_hold (self);
    }
}

static void s_wait (s_hold_t *self)
{
    self->covered = self->count;
    etcd_users_cache_t *cache = self->guard->cache;
    // A request that needs no quorum must not wait for one. Such calls have a single request.
    if (!etcd_users_cache_is_fresh (cache) && etcd_users_cache_table (cache) &&
        etcd_permit_copy (self->first->request) == ETCD_COPY_OF_NODE) {
        etcd_users_cache_wait_locally (cache, &self->waiter);
    } else {
        etcd_users_cache_wait (cache, &self->waiter);
    }
}

// Carry out the verdict on the first request. Its call may end meanwhile.
static void s_release (s_hold_t *self, const s_verdict_t *verdict)
{
    s_held_t *held = s_pop (self);
    self->is_releasing = true;
    self->call->message_bytes = held->bytes - S_HELD_BYTES;
    s_carry_out (self->call, held->request, verdict);
    self->is_releasing = false;
    s_free_held (held);
}

static void s_on_table (etcd_users_waiter_t *waiter, const dt_result_t *failure);

static void s_on_leases (void *user, bool passed, etcd_error_t error)
{
    s_hold_t *self = user;
    const s_verdict_t verdict = passed ? (s_verdict_t){.kind = S_PERMITTED} : s_refusal (error);
    self->leases = NULL;
    if (!passed && error == ETCD_ERROR_PERMISSION_DENIED && self->covered == 0) {
        s_wait (self); // the table is older than the request
        return;
    }
    self->covered -= self->covered > 0;
    s_release (self, &verdict);
    s_on_table (&self->waiter, NULL); // for a stream's further requests
}

static void s_check_leases (s_hold_t *self, const s_verdict_t *verdict)
{
    self->leases = etcd_lease_permit_start (self->guard->store, self->guard->cache, verdict->name,
                                            &verdict->leases, s_on_leases, self);
}

// Whether the last known table decides on a request if there is no quorum.
static bool s_outlasts_quorum (const etcd_guard_t *self, const ProtobufCMessage *request)
{
    const etcd_copy_t copy = etcd_permit_copy (request);
    return (copy == ETCD_COPY_BEST_EFFORT || copy == ETCD_COPY_LAST_KNOWN) &&
           etcd_users_cache_state (self->cache) != ETCD_USERS_UNKNOWN;
}

// A backup job may drop the error, so the failure of a snapshot is logged too. The error is not
// UNAVAILABLE, after which etcdctl would try a hundred more times.
static s_verdict_t s_without_table (const s_hold_t *self, const dt_result_t *failure)
{
    if (self->first->request->descriptor != &etcdserverpb__snapshot_request__descriptor) {
        return s_refusal (etcd_error_of_result (failure));
    }
    etcd_store_log_error (self->guard->store, etcd_error_text (ETCD_ERROR_NO_SNAPSHOT));
    return s_refusal (ETCD_ERROR_NO_SNAPSHOT);
}

static void s_on_table (etcd_users_waiter_t *waiter, const dt_result_t *failure)
{
    s_hold_t *self = (s_hold_t *) waiter;
    for (; self->call && self->covered > 0; self->covered--) {
        const ProtobufCMessage *request = self->first->request;
        const s_verdict_t verdict = failure && !s_outlasts_quorum (self->guard, request)
                                        ? s_without_table (self, failure)
                                        : s_judge (self->guard, self->call, request);
        if (verdict.leases.rights) {
            s_check_leases (self, &verdict);
            return;
        }
        s_release (self, &verdict);
    }
    if (self->call && self->first) {
        s_wait (self);
    } else {
        s_free_hold (self);
    }
}

static s_hold_t *s_hold (etcd_guard_t *guard, etcd_call_t *call, const ProtobufCMessage *request)
{
    s_hold_t *self = call->hold;
    if (!self) {
        self = dt_zalloc (1, sizeof *self);
        *self = (s_hold_t){
            .waiter.done = s_on_table, .guard = guard, .call = call, .end = &self->first};
        call->hold = self;
    }
    s_held_t *held = dt_zalloc (1, sizeof *held);
    held->request = etcd_message_copy (request);
    held->bytes = S_HELD_BYTES + call->message_bytes;
    etcd_call_charge (call, (ptrdiff_t) held->bytes);
    *self->end = held;
    self->end = &held->next;
    self->count++;
    return self;
}

// --- the gate ------------------------------------------------------------------------------------

// Checking a token renews it. This does so for the requests that may end without such a check.
static void s_renew_token (const etcd_guard_t *self, const etcd_call_t *call,
                           const ProtobufCMessage *request)
{
    if (s_is_principal (self, call) && etcd_call_context (call)) {
        (void) etcd_login_key_number (etcd_store_logins (self->store), call->token);
    } else if (call->token &&
               (etcd_permit_is_open (request) || !etcd_users_cache_is_fresh (self->cache))) {
        (void) s_token_user (self, call);
    }
}

static void s_on_message (etcd_gate_t *gate, etcd_call_t *call, const ProtobufCMessage *request)
{
    etcd_guard_t *self = (etcd_guard_t *) gate;
    s_renew_token (self, call, request);
    if (call->hold) {
        (void) s_hold (self, call, request);
        return;
    }
    const bool is_final = etcd_call_is_leaderless (call) && s_outlasts_quorum (self, request);
    const bool uses_cache = etcd_users_cache_is_fresh (self->cache) || is_final ||
                            etcd_permit_copy (request) == ETCD_COPY_LAST_KNOWN;
    if ((uses_cache && etcd_guard_is_off (self)) || etcd_permit_is_open (request) ||
        s_is_of (call, "/etcdserverpb.Auth/")) {
        s_deliver (call, request);
        return;
    }
    const s_verdict_t verdict = uses_cache || s_is_principal (self, call)
                                    ? s_judge (self, call, request)
                                    : s_refusal (ETCD_ERROR_TIMEOUT);
    const dt_client_t *client = etcd_store_client (self->store);
    if (verdict.leases.rights) {
        s_check_leases (s_hold (self, call, request), &verdict);
    } else if (verdict.kind != S_REFUSED || is_final) {
        s_carry_out (call, request, &verdict);
    } else if (client && client_open_connection_limit (client) && !etcd_call_context (call)) {
        // The table cannot be read, and most clients would give up before the read times out.
        etcd_error_end (call, ETCD_ERROR_TOO_MANY_CONNECTIONS);
    } else {
        s_wait (s_hold (self, call, request));
    }
}

etcd_guard_t *etcd_guard_new (const dt_env_t *env, etcd_store_t *store, bool requires_auth)
{
    int rc = sodium_init ();
    dt_assert (rc >= 0);
    etcd_guard_t *self = dt_zalloc (1, sizeof *self);
    self->gate = (etcd_gate_t){s_on_message, s_on_gone, s_identify, s_on_stranger, s_on_deinit};
    self->store = store;
    self->cache = etcd_users_cache_new (env, store, requires_auth);
    etcd_users_cache_listen (self->cache, s_on_users_changed, self);
    self->passwords = etcd_passwords_new (etcd_store_loop (store));
    self->uses = etcd_token_uses_new ();
    self->audit.env = env;
    self->requires_auth = requires_auth;
    return self;
}

void etcd_guard_destroy (etcd_guard_t **self_p)
{
    etcd_guard_t *self = *self_p;
    if (self) {
        etcd_passwords_destroy (&self->passwords);
        etcd_token_uses_destroy (&self->uses);
        etcd_users_cache_destroy (&self->cache);
        free (self);
        *self_p = NULL;
    }
}

etcd_gate_t *etcd_guard_gate (etcd_guard_t *self)
{
    return &self->gate;
}

// --- for methods ---------------------------------------------------------------------------------

etcd_guard_t *etcd_guard_of (const etcd_call_t *call)
{
    return (etcd_guard_t *) call->link->service->gate;
}

etcd_users_cache_t *etcd_guard_cache (etcd_guard_t *self)
{
    return self->cache;
}

etcd_passwords_t *etcd_guard_passwords (etcd_guard_t *self)
{
    return self->passwords;
}

etcd_audit_t *etcd_guard_audit (etcd_guard_t *self)
{
    return &self->audit;
}

void etcd_guard_describe_caller (const etcd_guard_t *self, const etcd_call_t *call,
                                 dt_buffer_t *who)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    const char *name = users && etcd_users_are_enabled (users) ? s_user_name (self, call) : NULL;
    dt_buffer_clear (who);
    if (name) {
        etcd_audit_add_name (who, "user", name);
    } else {
        dt_buffer_printf (who, "a client without an etcd user");
    }
}

const etcd_users_t *etcd_guard_admit (etcd_guard_t *self, etcd_call_t *call,
                                      const ProtobufCMessage *request)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    const char *clash = etcd_users_cache_clash (self->cache);
    if (clash && request->descriptor != &etcdserverpb__auth_status_request__descriptor) {
        char text[ETCD_ERROR_TEXT_BYTES];
        (void) snprintf (text, sizeof text, "etcdserver: %s", clash);
        etcd_call_end (call, ETCD_FAILED_PRECONDITION, text);
        return NULL;
    }
    s_verdict_t verdict = {.kind = S_PERMITTED};
    if (!users) {
        verdict = s_refusal (s_why_no_table (self));
    } else if (!etcd_users_are_enabled (users)) {
        verdict = self->requires_auth ? s_refusal (ETCD_ERROR_AUTH_REQUIRED) : verdict;
    } else if (s_is_principal (self, call)) {
        verdict = s_refusal (ETCD_ERROR_PERMISSION_DENIED); // a principal has no role
    } else {
        verdict = s_judge_user (self, call, request);
    }
    if (verdict.kind == S_REFUSED) {
        etcd_error_end (call, verdict.error);
        return NULL;
    }
    return users;
}
