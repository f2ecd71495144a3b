#include "dtkv/node/node_shares.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/machine/watch_memory.h"
#include "transport/protocol/msgpack_writer.h"

typedef struct {
    uint64_t client; // As the watch pool knows the principal.
    uint64_t bytes_max;
} s_watch_limit_t;

struct node_shares {
    client_accounts_t *accounts;   // Owned.
    dtkv_watch_pool_t *watches;    // Borrowed.
    pthread_mutex_t renewing;      // Keeps older rules from replacing newer ones.
    pthread_mutex_t lock;          // Protects the fields below. Nothing else is locked inside it.
    s_watch_limit_t *watch_limits; // Owned, ascending by client.
    size_t watch_limits_count;
};

static uint64_t s_watch_client (const node_shares_t *self, msgpack_slice_t name)
{
    return dt_hash64 (name.data, name.bytes, self->watches->seed);
}

static int s_compare_watch_limits (const void *one, const void *other)
{
    const uint64_t a = ((const s_watch_limit_t *) one)->client;
    const uint64_t b = ((const s_watch_limit_t *) other)->client;
    return (a > b) - (a < b);
}

static uint64_t s_watch_limit (void *argument, uint64_t client)
{
    node_shares_t *self = argument;
    pthread_mutex_lock (&self->lock);
    const s_watch_limit_t *found =
        self->watch_limits_count > 0
            ? bsearch (&(s_watch_limit_t){.client = client}, self->watch_limits,
                       self->watch_limits_count, sizeof *found, s_compare_watch_limits)
            : NULL;
    const uint64_t bytes_max = found ? found->bytes_max : 0;
    pthread_mutex_unlock (&self->lock);
    return bytes_max;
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
    pthread_mutex_init (&self->lock, NULL);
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
        pthread_mutex_destroy (&self->lock);
        free (self->watch_limits);
        free (self);
    }
}

client_accounts_t *node_shares_accounts (const node_shares_t *self)
{
    return self->accounts;
}

static void s_limit_watches (node_shares_t *self, const client_rules_t *rules)
{
    s_watch_limit_t *limits = dt_zalloc (rules->principals_count + 1, sizeof *limits);
    size_t count = 0;
    for (uint32_t i = 0; i < rules->principals_count; i++) {
        const client_principal_t *principal = &rules->principals[i];
        const uint64_t bytes_max = principal->limits.values[PROTOCOL_POOL_WATCH_BYTES];
        if (bytes_max > 0) {
            limits[count++] = (s_watch_limit_t){s_watch_client (self, principal->name), bytes_max};
        }
    }
    qsort (limits, count, sizeof *limits, s_compare_watch_limits);
    pthread_mutex_lock (&self->lock);
    free (self->watch_limits);
    self->watch_limits = limits;
    self->watch_limits_count = count;
    pthread_mutex_unlock (&self->lock);
}

static void s_follow (node_shares_t *self, const client_rules_t *rules, net_common_t *net)
{
    bool has_rates = false;
    for (uint32_t i = 0; i < rules->principals_count; i++) {
        const uint64_t *values = rules->principals[i].limits.values;
        has_rates = has_rates || values[PROTOCOL_POOL_IN_FLIGHT] || values[PROTOCOL_POOL_WRITES];
    }
    client_accounts_set (self->accounts, rules);
    s_limit_watches (self, rules);
    net_common_renew_accounts (net, has_rates);
}

static client_principal_t s_principal (const dtkv_principal_t *who)
{
    client_principal_t principal = {.name = {who->name, who->name_bytes}};
    if (who->limits) {
        principal.limits = *who->limits;
    }
    return principal;
}

static void s_follow_access (node_shares_t *self, const dtkv_access_t *access, net_common_t *net)
{
    client_principal_t *principals = dt_zalloc (access->principals_count + 1, sizeof *principals);
    uint32_t *places = dt_zalloc (access->principals_count + 1, sizeof *places);
    client_key_t *keys = dt_zalloc (access->keys_capacity + 1, sizeof *keys);
    client_rules_t rules = {principals, 1, keys, 0};
    principals[0] = s_principal (&access->anyone);
    for (uint32_t i = 0; i < access->principals_count; i++) {
        if (access->principals[i].name != access->anyone.name) {
            places[i] = rules.principals_count++;
            principals[places[i]] = s_principal (&access->principals[i]);
        }
    }
    for (uint32_t i = 0; i < access->keys_capacity; i++) {
        if (access->keys[i].key != 0) {
            keys[rules.keys_count++] =
                (client_key_t){access->keys[i].key, places[access->keys[i].who]};
        }
    }
    s_follow (self, &rules, net);
    free (keys);
    free (places);
    free (principals);
}

void node_shares_renew (node_shares_t *self, rules_board_t *board, net_common_t *net)
{
    rules_edition_t *edition = NULL;
    pthread_mutex_lock (&self->renewing);
    rules_board_take (board, &edition);
    if (edition && edition->access.in_force) {
        s_follow_access (self, &edition->access, net);
    } else if (edition) {
        s_follow (self, &(client_rules_t){0}, net);
    }
    pthread_mutex_unlock (&self->renewing);
    rules_edition_release (&edition);
}

typedef struct {
    node_shares_t *shares;
    net_common_t *net;
    dt_buffer_t rows;
    uint32_t count;
} s_report_t;

// What the node uses and allows in a pool, for an account or (NULL) for all clients.
static protocol_usage_t s_usage (const s_report_t *report, const client_account_t *account,
                                 protocol_pool_t pool)
{
    const node_shares_t *self = report->shares;
    protocol_usage_t row = {
        .pool = pool, .used = PROTOCOL_USAGE_NONE, .limit = PROTOCOL_USAGE_NONE};
    if (account) {
        row.principal = (msgpack_slice_t){account->name, account->name_bytes};
    }
    switch (pool) {
    case PROTOCOL_POOL_KEPT_BYTES: // Only the groups know.
        break;
    case PROTOCOL_POOL_WATCH_BYTES:
        if (account) {
            const uint64_t client = s_watch_client (self, row.principal);
            row.used = self->watches->held (self->watches, client);
            row.limit = watch_memory_share (self->watches, client);
        } else {
            watch_memory_total (self->watches, &row.used, &row.limit);
        }
        break;
    case PROTOCOL_POOL_REQUEST_BYTES:
    case PROTOCOL_POOL_IN_FLIGHT:
    case PROTOCOL_POOL_WRITES:
        net_common_usage (report->net, account, &row);
        break;
    default: {
        const uint64_t size = client_accounts_size (self->accounts, pool);
        const uint64_t total = client_accounts_total (self->accounts, pool);
        row.used = account ? atomic_load (&account->used[pool]) : total;
        row.limit = account ? protocol_share (size, total, row.used) : size;
    }
    }
    return row;
}

// An account gets a row only for the pools that it uses or has its own limit for.
static void s_report (void *argument, const client_account_t *account)
{
    s_report_t *report = argument;
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOL_WAITS; pool++) {
        protocol_usage_t row = s_usage (report, account, pool);
        const uint64_t own = account ? atomic_load (&account->limits[pool]) : 0;
        row.is_own_limit = own > 0 && own <= row.limit;
        row.limit = row.is_own_limit ? own : row.limit;
        if (own > 0 || (row.used != PROTOCOL_USAGE_NONE && (row.used > 0 || !account))) {
            protocol_usage_write (&report->rows, &row);
            report->count++;
        }
    }
}

void node_shares_write_usage (void *self, net_common_t *net, dt_buffer_t *body)
{
    s_report_t report = {.shares = self, .net = net};
    s_report (&report, NULL);
    client_accounts_each (report.shares->accounts, s_report, &report);
    msgpack_write_array (body, report.count);
    dt_buffer_append (body, report.rows.data, report.rows.bytes);
    dt_buffer_deinit (&report.rows);
}
