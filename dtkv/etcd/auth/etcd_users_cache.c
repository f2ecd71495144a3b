#include "dtkv/etcd/auth/etcd_users_cache.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/etcd/auth/etcd_users_loss.h"
#include "dtkv/etcd/rpc/etcd_list.h"

static const char s_part[] = "auth"; // in log lines

enum {
    S_PERIOD_MS = ETCD_USERS_LEASE_MS / 4,
    S_HIDDEN_PERIOD_MS = 5000, // nodes count every denied read
};

// Half of what a revival or a restore adds to the index. The other half is for the lost entries.
#define S_LEAP_MIN UINT64_C (500000000000)

typedef struct {
    etcd_users_cache_t *cache;
    uint64_t number;
    int64_t sent_ms;
    etcd_users_waiter_t *waiters;
    bool has_asked_name;
} s_read_t;

struct etcd_users_cache {
    const dt_env_t *env;
    etcd_store_t *store; // NULL: the cache is freed when its last read has ended
    tcp_loop_t *loop;
    dt_buffer_t path;  // with a zero byte
    dt_buffer_t clash; // the text of etcd_users_cache_clash, with a zero byte
    char name[256];    // The gateway's principal, once it has been denied.
    bool is_foreign;   // When `table` was read, the key held another application's data.
    bool requires_auth;
    bool is_refusing; // The log has said that requests are refused.
    bool is_reverted; // See ETCD_USERS_REVERTED. This outlasts other states.
    etcd_users_state_t state;
    etcd_users_t *table;  // owned; the last one that was read, or NULL
    uint64_t index;       // at which the key was modified; 0: it does not exist
    uint64_t read_index;  // of the group, when a read last showed `table`
    int64_t fresh_ms;     // the state is fresh before this time
    int64_t sent_ms;      // of the last read
    uint64_t sent, taken; // the numbers of the last read that was sent, and whose result was used
    uint32_t reads;       // linearizable ones under way
    bool reads_locally;   // a stale read is under way
    etcd_users_waiter_t *waiters;                       // for the next read
    etcd_users_waiter_t *local_waiters, *local_readers; // for the next stale read, and for this one
    tcp_timer_t timer;
    void (*on_change) (void *user); // may be NULL
    void *user;
    etcd_regained_t regained;
    uint64_t regained_index; // like `index`, of the table that `regained` was last updated with
};

// The start of the loop's turn may be long past, and a lease must not be measured by it.
static int64_t s_now_ms (const etcd_users_cache_t *self)
{
    return (int64_t) (self->env->now_ns (self->env) / 1000000);
}

static dt_bytes_t s_path (const etcd_users_cache_t *self)
{
    return dt_bytes (self->path.data, self->path.bytes - 1);
}

static void s_free_if_unused (etcd_users_cache_t *self)
{
    if (!self->store && self->reads == 0 && !self->reads_locally) {
        etcd_users_destroy (&self->table);
        etcd_regained_deinit (&self->regained);
        dt_buffer_deinit (&self->path);
        dt_buffer_deinit (&self->clash);
        free (self);
    }
}

// --- results -------------------------------------------------------------------------------------

bool etcd_users_cache_was_enabled (const etcd_users_cache_t *self)
{
    return self->table && etcd_users_are_enabled (self->table);
}

const char *etcd_users_cache_obstacle (const etcd_users_cache_t *self)
{
    switch (self->state) {
    case ETCD_USERS_KNOWN:
        return self->requires_auth && !etcd_users_cache_was_enabled (self)
                   ? "authentication is required but disabled"
                   : NULL;
    case ETCD_USERS_DAMAGED:
        return "the stored users are damaged or too new";
    case ETCD_USERS_HIDDEN:
        return "the gateway may not read the users";
    case ETCD_USERS_REVERTED:
        return "the cluster has lost the change that enabled authentication";
    default:
        return "the gateway has not read the users yet";
    }
}

static void s_set_state (etcd_users_cache_t *self, etcd_users_state_t state)
{
    const char *path = (const char *) self->path.data;
    const etcd_users_state_t before = self->state;
    self->state = state;
    const char *obstacle = etcd_users_cache_obstacle (self);
    if (state == before && (obstacle != NULL) == self->is_refusing) {
        return;
    }
    if (self->is_refusing && !obstacle) {
        dt_log_info (self->env, s_part, "requests are served again");
    }
    self->is_refusing = obstacle != NULL;
    if (state == ETCD_USERS_DAMAGED) {
        dt_log_error (
            self->env, s_part,
            "requests are refused, because the key %s is damaged or was written by a newer "
            "gateway; upgrade this gateway, or restore the key",
            path);
    } else if (state == ETCD_USERS_HIDDEN) {
        dt_log_error (self->env, s_part,
                      "requests are refused, because the gateway's client key may not read etcd's "
                      "users in %s; run: dtctl access grant %s all %s",
                      path, *self->name ? self->name : "PRINCIPAL", path);
    } else if (state == ETCD_USERS_REVERTED) {
        dt_log_error (
            self->env, s_part,
            "requests are refused, because authentication was enabled and the cluster has "
            "lost that change, as in a revival or a restore; start another gateway, check "
            "the users there and run etcdctl auth enable, or restart this gateway to "
            "serve without authentication");
    } else if (state == ETCD_USERS_KNOWN && obstacle) {
        dt_log_error (self->env, s_part,
                      "requests are refused, because this gateway requires a login and "
                      "authentication is disabled; run etcdctl auth enable at another gateway, on "
                      "127.0.0.1 and without --auth required");
    }
}

// Whether a change at this index came after the cached table, with no revival or restore in between.
static bool s_follows_table (const etcd_users_cache_t *self, uint64_t index)
{
    return index > self->index && index < self->read_index + S_LEAP_MIN;
}

// Whether a table would disable authentication although nobody may have asked for that. `index` is that of
// the table's change. If a login is required, such a table lets nobody in anyway.
static bool s_reverts (const etcd_users_cache_t *self, const etcd_users_t *table, uint64_t index)
{
    return !self->requires_auth && etcd_users_cache_was_enabled (self) &&
           !etcd_users_are_enabled (table) && (self->is_reverted || !s_follows_table (self, index));
}

// Whether a stored table, which was changed at `index`, comes before the cached one.
static bool s_is_older (const etcd_users_cache_t *self, const etcd_users_t *table, uint64_t index)
{
    return index < self->index ||
           (etcd_users_cache_was_enabled (self) && etcd_users_are_enabled (table) &&
            table->revision <= self->table->revision);
}

// Keep track of what users have regained. `index` is that of the table's change, or 0 if the key does not
// exist. `is_loss`: the cluster has lost the cached table, and has gone back to this one.
static void s_follow_loss (etcd_users_cache_t *self, const etcd_users_t *table, uint64_t index,
                           bool is_loss)
{
    if (!is_loss && index == self->regained_index) {
        return;
    }
    if (is_loss && etcd_users_loss_log ((etcd_users_loss_t){self->table, table}, self->env)) {
        dt_log_error (self->env, s_part,
                      "the users and roles have gone back to an earlier state, as in a revival; "
                      "repeat the lost changes as root before you restart this gateway. It refuses "
                      "every other user that still has a regained password, role or permission");
    }
    self->regained_index = index;
    etcd_regained_update (&self->regained, is_loss ? self->table : NULL, table);
    etcd_regained_log (&self->regained, table, self->env);
}

// A gateway that has just started cannot know what was lost, but it can see that the index has leapt.
static void s_warn_of_leap (const etcd_users_cache_t *self)
{
    if (self->state == ETCD_USERS_KNOWN && self->table->n_users > 0 &&
        self->read_index >= self->index + S_LEAP_MIN) {
        dt_log_warn (self->env, s_part,
                     "the group was probably revived or restored after the last change to etcd's "
                     "users, so later changes may be lost. Check for deleted users, old passwords "
                     "and revoked roles or permissions that work again, and check etcdctl auth "
                     "status. Gateways log this at their start until a user or role is changed");
    }
}

// `node` is NULL if there is no such key at `read_index`.
static void s_take_table (etcd_users_cache_t *self, const dt_node_t *node, uint64_t read_index)
{
    const uint64_t index = node ? node->meta.modify_index : 0;
    etcd_users_t *table = node ? etcd_users_read (node->value.data, node->value.bytes) : NULL;
    // Whatever has replaced a table that enabled authentication counts as damage.
    const bool is_foreign = node && !table && !etcd_users_cache_was_enabled (self) &&
                            !etcd_users_resemble (node->value.data, node->value.bytes);
    if (!node || is_foreign) {
        table = etcd_users_new ();
    }
    if (table && s_reverts (self, table, node ? index : read_index)) {
        s_follow_loss (self, table, index, !self->is_reverted);
        etcd_users_destroy (&table);
        self->is_reverted = true;
        s_set_state (self, ETCD_USERS_REVERTED);
        return;
    }
    if (is_foreign && !self->is_foreign) {
        dt_log_warn (self->env, s_part, "%s", (const char *) self->clash.data);
    }
    self->is_foreign = is_foreign;
    if (table && etcd_users_are_enabled (table) != etcd_users_cache_was_enabled (self)) {
        dt_log_info (self->env, s_part, "authentication is %s",
                     etcd_users_are_enabled (table) ? "enabled" : "disabled");
    }
    const bool is_changed = table && (index != self->index || self->state != ETCD_USERS_KNOWN);
    if (table) {
        const bool is_overtaken = read_index < self->index; // by a later read
        s_follow_loss (self, table, index,
                       self->table && !self->is_reverted && !is_overtaken && index != 0 &&
                           index != self->index && s_is_older (self, table, index));
        etcd_users_destroy (&self->table);
        self->table = table;
        self->index = index;
        self->read_index = read_index;
        self->is_reverted = false;
    }
    s_set_state (self, table ? ETCD_USERS_KNOWN : ETCD_USERS_DAMAGED);
    if (is_changed && self->on_change) {
        self->on_change (self->user);
    }
}

void etcd_users_cache_listen (etcd_users_cache_t *self, void (*on_change) (void *user), void *user)
{
    self->on_change = on_change;
    self->user = user;
}

// Use the result of a get. False: it says nothing about the key.
static bool s_take_get (etcd_users_cache_t *self, const dt_result_t *result, uint64_t read_index)
{
    dt_node_t node;
    if (result->code == DT_DENIED) {
        s_set_state (self, ETCD_USERS_HIDDEN);
    } else if (result->code == DT_NOT_FOUND) {
        s_take_table (self, NULL, read_index);
    } else if (dt_code_is_success (result->code) && dt_result_node (result, &node)) {
        s_take_table (self, &node, read_index);
    } else {
        return false;
    }
    return true;
}

// Use the result of a get, or of the transaction that gets the key only if it has changed.
static bool s_take (etcd_users_cache_t *self, const dt_result_t *result)
{
    bool is_same;
    dt_iterator_t results;
    dt_result_t got;
    if (result->operation != DT_OPERATION_TRANSACTION || !dt_code_is_success (result->code)) {
        return s_take_get (self, result, result->index);
    }
    if (!dt_result_txn (result, &is_same, &results)) {
        return false;
    }
    if (is_same) {
        self->read_index = result->index;
        return true;
    }
    return dt_txn_result_next (&results, &got) && s_take_get (self, &got, result->index);
}

// --- reads ---------------------------------------------------------------------------------------

static void s_on_time (void *argument);

static void s_push (etcd_users_waiter_t **list, etcd_users_waiter_t *waiter)
{
    dt_assert (!waiter->at);
    ETCD_LIST_PUSH (list, waiter);
}

// This reverses the list, so that the oldest waiter is served first.
static void s_move (etcd_users_waiter_t **to, etcd_users_waiter_t **from)
{
    while (*from) {
        etcd_users_waiter_t *waiter = *from;
        etcd_users_waiter_cancel (waiter);
        s_push (to, waiter);
    }
}

static void s_wake (etcd_users_waiter_t **list, const dt_result_t *failure)
{
    while (*list) {
        etcd_users_waiter_t *waiter = *list;
        etcd_users_waiter_cancel (waiter);
        waiter->done (waiter, failure);
    }
}

static void s_on_read (void *user, const dt_result_t *result);

static void s_on_name (void *user, const dt_result_t *result)
{
    s_read_t *read = user;
    dt_node_t node;
    if (result->code == DT_SUCCESS && dt_result_node (result, &node)) {
        (void) snprintf (read->cache->name, sizeof read->cache->name, "%.*s",
                         (int) node.value.bytes, (const char *) node.value.data);
    }
    s_on_read (read, &(dt_result_t){.code = DT_DENIED});
}

static void s_on_read (void *user, const dt_result_t *result)
{
    s_read_t *read = user;
    etcd_users_cache_t *self = read->cache;
    if (self->store && result->code == DT_DENIED && self->state != ETCD_USERS_HIDDEN &&
        !read->has_asked_name) {
        read->has_asked_name = true;
        ETCD_STORE_ASK (self->store, s_on_name, read, dt_client_get_async, dt_text (DTKV_OWN_PATH),
                        NULL);
        return;
    }
    // A read that was sent later and has already ended serves this one's waiters as well.
    bool is_known = read->number < self->taken;
    if (self->store && !is_known && s_take (self, result)) {
        is_known = true;
        if (self->taken == 0) {
            s_warn_of_leap (self);
        }
        self->taken = read->number;
        self->fresh_ms = read->sent_ms + ETCD_USERS_LEASE_MS;
    }
    s_wake (&read->waiters, is_known ? NULL : result);
    free (read);
    self->reads--;
    if (self->store && self->waiters && is_known) {
        s_on_time (self);
    }
    s_free_if_unused (self);
}

static void s_read (etcd_users_cache_t *self)
{
    s_read_t *read = dt_malloc (sizeof *read);
    self->sent_ms = s_now_ms (self);
    *read = (s_read_t){self, ++self->sent, self->sent_ms, NULL, false};
    s_move (&read->waiters, &self->waiters);
    self->reads++;
    if (self->state != ETCD_USERS_KNOWN || self->index == 0) {
        ETCD_STORE_ASK (self->store, s_on_read, read, dt_client_get_async, s_path (self),
                        &(dt_call_options_t){.flags = DT_META});
        return;
    }
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_modify_index (txn, s_path (self), self->index);
    dt_txn_else (txn);
    dt_txn_get (txn, s_path (self), DT_META);
    ETCD_STORE_ASK (self->store, s_on_read, read, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_read_locally (etcd_users_cache_t *self);

// The node may be behind, so its copy must not replace a newer one.
static bool s_is_newer (const etcd_users_cache_t *self, const dt_result_t *result)
{
    dt_node_t node;
    return self->state == ETCD_USERS_UNKNOWN ||
           (self->state == ETCD_USERS_KNOWN && dt_code_is_success (result->code) &&
            dt_result_node (result, &node) && node.meta.modify_index > self->index);
}

static void s_on_read_locally (void *user, const dt_result_t *result)
{
    etcd_users_cache_t *self = user;
    const bool is_known = dt_code_is_success (result->code) || result->code == DT_NOT_FOUND;
    if (self->store && is_known && s_is_newer (self, result)) {
        (void) s_take_get (self, result, result->index);
    }
    s_wake (&self->local_readers, is_known ? NULL : result);
    self->reads_locally = false;
    if (self->store && self->local_waiters) {
        s_read_locally (self);
    }
    s_free_if_unused (self);
}

// Without a quorum, serializable reads are checked against one node's copy. That copy is never fresh.
static void s_read_locally (etcd_users_cache_t *self)
{
    self->reads_locally = true;
    s_move (&self->local_readers, &self->local_waiters);
    dt_call_options_t options = {.flags = DT_META};
    etcd_store_t *source = etcd_store_serializable (self->store, &options);
    ETCD_STORE_ASK (source, s_on_read_locally, self, dt_client_get_async, s_path (self), &options);
}

static void s_on_time (void *argument)
{
    etcd_users_cache_t *self = argument;
    bool is_due =
        self->state != ETCD_USERS_HIDDEN || s_now_ms (self) - self->sent_ms >= S_HIDDEN_PERIOD_MS;
    if (self->state == ETCD_USERS_UNKNOWN && !self->reads_locally) {
        s_read_locally (self);
    }
    if (self->waiters || (self->reads == 0 && is_due)) {
        s_read (self);
    }
    tcp_timer_start (self->loop, &self->timer, S_PERIOD_MS, s_on_time, self);
}

// While a read is under way, waiters gather until it ends or the timer fires.
void etcd_users_cache_wait (etcd_users_cache_t *self, etcd_users_waiter_t *waiter)
{
    s_push (&self->waiters, waiter);
    if (self->reads == 0) {
        s_read (self);
    }
}

void etcd_users_cache_wait_locally (etcd_users_cache_t *self, etcd_users_waiter_t *waiter)
{
    s_push (&self->local_waiters, waiter);
    if (!self->reads_locally) {
        s_read_locally (self);
    }
}

void etcd_users_waiter_cancel (etcd_users_waiter_t *waiter)
{
    ETCD_LIST_REMOVE (waiter);
}

// --- the cache -----------------------------------------------------------------------------------

etcd_users_cache_t *etcd_users_cache_new (const dt_env_t *env, etcd_store_t *store,
                                          bool requires_auth)
{
    static const char suffix[] = "-auth";
    etcd_users_cache_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->store = store;
    self->requires_auth = requires_auth;
    self->loop = etcd_store_loop (store);
    dt_buffer_append (&self->path, etcd_store_root (store).data, etcd_store_root (store).bytes);
    dt_buffer_append (&self->path, suffix, sizeof suffix);
    dt_buffer_printf (&self->clash,
                      "etcd's users and roles cannot be used, because the gateway stores them in "
                      "%s, which holds other data; to use them, rename it with dtctl mv%c",
                      (const char *) self->path.data, 0);
    s_on_time (self);
    return self;
}

void etcd_users_cache_destroy (etcd_users_cache_t **self_p)
{
    etcd_users_cache_t *self = *self_p;
    if (self) {
        dt_assert (!self->waiters && !self->local_waiters);
        tcp_timer_stop (&self->timer);
        self->store = NULL;
        s_free_if_unused (self);
        *self_p = NULL;
    }
}

etcd_users_state_t etcd_users_cache_state (const etcd_users_cache_t *self)
{
    return self->state;
}

bool etcd_users_cache_is_fresh (const etcd_users_cache_t *self)
{
    return s_now_ms (self) < self->fresh_ms;
}

const etcd_users_t *etcd_users_cache_table (const etcd_users_cache_t *self)
{
    return self->state == ETCD_USERS_KNOWN ? self->table : NULL;
}

bool etcd_users_cache_is_suspended (const etcd_users_cache_t *self, const char *name)
{
    dt_assert (self->state == ETCD_USERS_KNOWN);
    const etcd_user_t *user = self->regained.table ? etcd_users_user (self->table, name) : NULL;
    return user && etcd_regained_refuses (&self->regained, user);
}

const char *etcd_users_cache_clash (const etcd_users_cache_t *self)
{
    return self->state == ETCD_USERS_KNOWN && self->is_foreign ? (const char *) self->clash.data
                                                               : NULL;
}

void etcd_users_cache_replace (etcd_users_cache_t *self, const etcd_users_t *table,
                               etcd_store_done_t *done, void *user)
{
    dt_assert (self->state == ETCD_USERS_KNOWN);
    dt_assert (!self->is_foreign);
    dt_buffer_t stored = {0};
    etcd_users_write (table, &stored);
    dt_txn_t *txn = dt_txn_new ();
    if (self->index == 0) {
        dt_txn_if_absent (txn, s_path (self));
    } else {
        dt_txn_if_modify_index (txn, s_path (self), self->index);
    }
    dt_txn_put (txn, s_path (self), dt_bytes (stored.data, stored.bytes), DT_PARENTS);
    ETCD_STORE_ASK (self->store, done, user, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
    dt_buffer_deinit (&stored);
}
