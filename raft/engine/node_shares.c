#include "raft/engine/node_shares.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/engine/watch_memory.h"
#include "transport/protocol/msgpack_writer.h"

struct node_shares {
    client_accounts_t *accounts; // Owned.
    dtkv_watch_pool_t *watches;  // Borrowed.
    pthread_mutex_t renewing;    // Keeps older rules from replacing newer ones.
    rules_edition_t *edition;    // Held, or NULL: the rules that the accounts follow.
};

static uint64_t s_watch_client (const node_shares_t *self, msgpack_slice_t name)
{
    return dt_hash64 (name.data, name.bytes, self->watches->seed);
}

static uint64_t s_watch_limit (void *argument, uint64_t client)
{
    const node_shares_t *self = argument;
    return client_accounts_limit (self->accounts, client, PROTOCOL_POOL_WATCH_BYTES);
}

node_shares_t *node_shares_new (const node_shares_options_t *options)
{
    const uint64_t sizes[PROTOCOL_POOLS_OF_PORTS] = {
        [PROTOCOL_POOL_CONNECTIONS] = options->pools.connection_bytes / options->connection_bytes,
        [PROTOCOL_POOL_REQUEST_BYTES] = options->pools.request_bytes,
        [PROTOCOL_POOL_REPLY_BYTES] = options->pools.reply_bytes,
        [PROTOCOL_POOL_UNFINISHED_BYTES] = options->pools.unfinished_bytes,
        [PROTOCOL_POOL_HTTP_CONNECTIONS] = options->pools.http.connections,
        [PROTOCOL_POOL_HTTP_KEYS] = options->pools.http.keys,
        [PROTOCOL_POOL_HTTP_WAITS] = options->pools.http.waits,
        [PROTOCOL_POOL_HTTP_BODY_BYTES] = options->pools.http.body_bytes,
        [PROTOCOL_POOL_HTTP_WORK_BYTES] = options->pools.http.work_bytes,
        [PROTOCOL_POOL_HTTP_ANSWER_BYTES] = options->pools.http.answer_bytes,
    };
    node_shares_t *self = dt_zalloc (1, sizeof *self);
    self->accounts = client_accounts_new (sizes);
    self->watches = options->watches;
    pthread_mutex_init (&self->renewing, NULL);
    client_accounts_seed (self->accounts, self->watches->seed);
    watch_memory_limit_by (self->watches, s_watch_limit, self);
    return self;
}

void node_shares_destroy (node_shares_t **self_p)
{
    node_shares_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        client_accounts_destroy (&self->accounts);
        pthread_mutex_destroy (&self->renewing);
        rules_edition_release (&self->edition);
        free (self);
    }
}

client_accounts_t *node_shares_accounts (const node_shares_t *self)
{
    return self->accounts;
}

static client_principal_t s_principal (const dtkv_principal_t *who)
{
    return (client_principal_t){{who->name, who->name_bytes}, who->limits};
}

static client_principal_t s_look_up (const void *access, uint64_t who)
{
    return s_principal (dtkv_access_who (access, who));
}

static bool s_follow_rule (void *argument, dtkv_access_rule_t *before, dtkv_access_rule_t *after)
{
    const node_shares_t *self = argument;
    const dtkv_rule_t *rule = after ? &after->written : &before->written;
    if (rule->kind != DTKV_RULE_ROLE) {
        const dtkv_access_rule_t *principal =
            dtkv_access_find (&self->edition->access,
                              &(dtkv_rule_t){.kind = DTKV_RULE_PRINCIPAL, .name = rule->name});
        client_accounts_update (
            self->accounts,
            &(client_principal_t){rule->name, principal ? principal->who.limits : NULL},
            principal != NULL);
    }
    return true;
}

static void s_follow (node_shares_t *self, const rules_edition_t *before, net_common_t *net)
{
    const dtkv_access_t *access = &self->edition->access;
    client_accounts_set (self->accounts, s_look_up, access->in_force ? access : NULL);
    dtkv_access_map_compare (before ? before->access.rules : NULL, access->rules, DTKV_NUMBERS_ALL,
                             s_follow_rule, self);
    const client_principal_t anyone = s_principal (&access->anyone);
    client_accounts_update (self->accounts, &anyone, access->in_force);
    net_common_renew_accounts (net, access->limits_rates > 0);
}

void node_shares_renew (node_shares_t *self, rules_board_t *board, net_common_t *net)
{
    pthread_mutex_lock (&self->renewing);
    rules_edition_t *before = self->edition ? rules_edition_hold (self->edition) : NULL;
    rules_board_take (board, &self->edition);
    if (self->edition != before) {
        s_follow (self, before, net);
    }
    pthread_mutex_unlock (&self->renewing);
    rules_edition_release (&before);
}

typedef struct {
    node_shares_t *shares;
    net_common_t *net;
    dt_buffer_t rows;
    uint32_t count;
    bool has_unused; // An account also gets rows for the pools that it does not use.
} s_report_t;

// Fill in a row for each pool: what an account, or (NULL) all clients, use and may use.
static void s_usage (const s_report_t *report, const client_account_t *account,
                     protocol_usage_t rows[PROTOCOL_POOLS])
{
    const node_shares_t *self = report->shares;
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        const bool is_counted =
            pool < PROTOCOL_POOLS_OF_PORTS && (client_accounts_size (self->accounts, pool) > 0 ||
                                               client_accounts_total (self->accounts, pool) > 0);
        rows[pool] = is_counted ? client_accounts_usage (self->accounts, account, pool)
                                : (protocol_usage_t){.pool = pool,
                                                     .used = PROTOCOL_USAGE_NONE,
                                                     .limit = PROTOCOL_USAGE_NONE};
    }
    net_common_usage (report->net, account, rows);
    protocol_usage_t *watches = &rows[PROTOCOL_POOL_WATCH_BYTES];
    if (!account) {
        watch_memory_total (self->watches, &watches->used, &watches->limit);
        return;
    }
    const uint64_t client =
        s_watch_client (self, (msgpack_slice_t){account->name, account->name_bytes});
    watches->used = self->watches->held (self->watches, client);
    watches->limit = watch_memory_share (self->watches, client);
}

// As a rule, an account gets a row only for the pools that it uses or has its own limit for.
static void s_report (void *argument, const client_account_t *account)
{
    s_report_t *report = argument;
    protocol_usage_t rows[PROTOCOL_POOLS];
    s_usage (report, account, rows);
    for (protocol_usage_t *row = rows; row < rows + PROTOCOL_POOLS; row++) {
        const uint64_t own = account && row->pool < PROTOCOL_POOLS_LIMITED
                                 ? atomic_load (&account->limits[row->pool])
                                 : 0;
        protocol_usage_lower (row, own);
        if (account) {
            row->principal = (msgpack_slice_t){account->name, account->name_bytes};
        }
        if (own > 0 || (row->used != PROTOCOL_USAGE_NONE &&
                        (row->used > 0 || !account || report->has_unused))) {
            protocol_usage_write (&report->rows, row);
            report->count++;
        }
    }
}

void node_shares_write_usage (void *self, net_common_t *net, const client_account_t *only,
                              dt_buffer_t *body)
{
    s_report_t report = {.shares = self, .net = net, .has_unused = only != NULL};
    s_report (&report, only);
    if (!only) {
        client_accounts_each (report.shares->accounts, s_report, &report);
    }
    msgpack_write_array (body, report.count);
    dt_buffer_append (body, report.rows.data, report.rows.bytes);
    dt_buffer_deinit (&report.rows);
}
