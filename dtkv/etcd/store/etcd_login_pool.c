#include "dtkv/etcd/store/etcd_login_pool.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/open/client_open.h"

enum {
    S_TRIALS_MAX = 16,     // Connections with passwords that may be wrong, at one time.
    S_TRIAL_LOOK_MS = 10,  // Between looks at the connections while one is unconfirmed.
    S_LOOK_MS = 1000,      // Between looks otherwise.
    S_CHECK_MS = 3000,     // Between questions whether a key is still valid.
    S_GRACE_MS = 1000,     // The calls of a revoked key get this long to receive their answers.
    S_REFUSED_MS = 3000,   // Tokens of a refused key are refused this long without asking again.
    S_UNUSED_MS = 2000,    // A connection waits this long for the first call after a login,
    S_IDLE_MS = 60 * 1000, // and this long for further calls.
    // A method whose client has gone may still wait for another store's answer, and then use this
    // one. So the memory of a closed store is kept far longer than any request takes.
    S_KEPT_MS = 60 * 1000,
};

enum { S_LARGE_CONNECTIONS_MAX = 16 };

typedef enum { S_UNCONFIRMED, S_CONFIRMED, S_REVOKED, S_CLOSED } s_state_t;

struct etcd_login_connection {
    struct etcd_login_connection *next;
    etcd_login_pool_t *pool;
    curve_key_t secret;
    etcd_store_t *store;     // Owned. It is disconnected once the state is CLOSED.
    etcd_call_group_t calls; // The calls that use the store.
    dt_buffer_t name;        // The principal, as a node last named it.
    s_state_t state;
    int64_t changed_ms; // When the state became REVOKED or CLOSED.
    int64_t used_ms;    // When a call or a login last used it.
    int64_t check_ms;   // When to ask for the name again; INT64_MAX: the question is under way.
    bool has_served;    // A call has had the store.
    bool was_refused;   // It was closed because the nodes do not know the key.
};

struct etcd_login_pool {
    etcd_store_t *store; // The gateway's own.
    tcp_loop_t *loop;
    key_file_t keys;                 // The gateway's, as they were at the start.
    client_open_threads_t *threads;  // Owned. NULL until the first connection.
    etcd_login_connection_t *open;   // The most recently used one is first.
    etcd_login_connection_t *closed; // The most recently closed one is first.
    uint32_t count;                  // Of `open`.
    int64_t free_ms;                 // When to look for closed connections that can be freed.
    tcp_timer_t look;                // Runs while there are connections.
};

// --- what the nodes say of a key -------------------------------------------------------------------

static void s_change (etcd_login_connection_t *self, s_state_t state)
{
    self->state = state;
    self->changed_ms = tcp_loop_now_ms (self->pool->loop);
}

static void s_revoke (etcd_login_connection_t *self)
{
    if (self->state == S_UNCONFIRMED) {
        self->was_refused = true;
    } else if (self->state == S_CONFIRMED) {
        s_change (self, S_REVOKED);
    }
}

static void s_confirm (etcd_login_connection_t *self, dt_bytes_t name)
{
    if (self->state != S_CLOSED) {
        dt_buffer_clear (&self->name);
        dt_buffer_append (&self->name, name.data, name.bytes);
        self->was_refused = false;
        self->state = S_CONFIRMED;
    }
}

static bool s_has_name (const etcd_login_connection_t *self, dt_bytes_t name)
{
    return name.bytes == self->name.bytes &&
           (name.bytes == 0 || memcmp (name.data, self->name.data, name.bytes) == 0);
}

void etcd_login_connection_hear (etcd_login_connection_t *self, const dt_result_t *result)
{
    dt_node_t node = {0};
    if (result->code == DT_DENIED) {
        s_revoke (self);
    } else if (result->code == DT_NOT_FOUND || dt_result_node (result, &node)) {
        // If the rules admit `anyone`, a revoked key is not denied, but changes its name.
        if (self->state == S_UNCONFIRMED || s_has_name (self, node.value)) {
            s_confirm (self, node.value);
        } else {
            s_revoke (self);
        }
    }
}

void etcd_login_connection_accept (etcd_login_connection_t *self, const char *name)
{
    s_confirm (self, dt_text (name));
}

static void s_on_checked (void *user, const dt_result_t *result)
{
    etcd_login_connection_t *self = user;
    self->check_ms = tcp_loop_now_ms (self->pool->loop) + S_CHECK_MS;
    etcd_login_connection_hear (self, result);
}

static void s_check (etcd_login_connection_t *self)
{
    self->check_ms = INT64_MAX;
    ETCD_STORE_ASK (self->store, s_on_checked, self, dt_client_get_async,
                    dt_text (ETCD_LOGIN_OWN_NAME), NULL);
}

// --- closing ---------------------------------------------------------------------------------------

static bool s_is_idle (const etcd_login_connection_t *self)
{
    return !self->calls.first && etcd_store_is_idle (self->store);
}

static void s_close (etcd_login_connection_t *self)
{
    etcd_login_pool_t *pool = self->pool;
    etcd_login_connection_t **at = &pool->open;
    while (*at != self) {
        at = &(*at)->next;
    }
    *at = self->next;
    pool->count--;
    self->next = pool->closed;
    pool->closed = self;
    // "Invalid token" tells a client that nothing was done. If the key has worked, a write may have
    // been applied, so the store answers the open requests first, with an unknown outcome.
    const bool has_worked = self->state != S_UNCONFIRMED;
    self->was_refused = self->was_refused || self->state == S_REVOKED;
    s_change (self, S_CLOSED);
    if (has_worked) {
        etcd_store_disconnect (self->store);
    }
    etcd_call_group_end (&self->calls, ETCD_UNAUTHENTICATED,
                         etcd_error_text (ETCD_ERROR_INVALID_AUTH_TOKEN));
    etcd_store_disconnect (self->store);
}

static void s_free_closed (etcd_login_pool_t *self, bool all)
{
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    for (etcd_login_connection_t **at = &self->closed; *at;) {
        etcd_login_connection_t *connection = *at;
        const bool is_kept = connection->has_served && now_ms - connection->changed_ms < S_KEPT_MS;
        if (!all && (is_kept || !s_is_idle (connection))) {
            at = &connection->next;
            continue;
        }
        *at = connection->next;
        etcd_store_close (&connection->store);
        dt_buffer_deinit (&connection->name);
        curve_wipe (&connection->secret, sizeof connection->secret);
        free (connection);
    }
    self->free_ms = now_ms + S_LOOK_MS;
}

static bool s_must_close (const etcd_login_connection_t *self, int64_t now_ms)
{
    if (self->state == S_REVOKED) {
        return now_ms - self->changed_ms >= S_GRACE_MS;
    }
    const int64_t idle_ms = self->has_served             ? S_IDLE_MS
                            : self->state == S_CONFIRMED ? S_UNUSED_MS
                                                         : 0;
    return self->was_refused || (s_is_idle (self) && now_ms - self->used_ms >= idle_ms);
}

// Closing a connection runs methods, which may change the list. So the search starts over after each.
static void s_on_look (void *argument)
{
    etcd_login_pool_t *self = argument;
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    bool has_unconfirmed = false;
    for (etcd_login_connection_t *connection = self->open; connection;) {
        connection->used_ms = connection->calls.first ? now_ms : connection->used_ms;
        if (client_open_is_refused (etcd_store_client (connection->store))) {
            s_revoke (connection);
        }
        if (s_must_close (connection, now_ms)) {
            s_close (connection);
            connection = self->open;
            continue;
        }
        if (connection->has_served && now_ms >= connection->check_ms) {
            s_check (connection);
        }
        has_unconfirmed = has_unconfirmed || connection->state == S_UNCONFIRMED;
        connection = connection->next;
    }
    if (now_ms >= self->free_ms) {
        s_free_closed (self, false);
    }
    if (self->open || self->closed) {
        tcp_timer_start (self->loop, &self->look, has_unconfirmed ? S_TRIAL_LOOK_MS : S_LOOK_MS,
                         s_on_look, self);
    }
}

// --- opening ---------------------------------------------------------------------------------------

static bool s_has_key (const etcd_login_connection_t *self, const curve_key_t *secret)
{
    return CRYPTO_memcmp (&self->secret, secret, sizeof *secret) == 0;
}

static etcd_login_connection_t *s_find (etcd_login_pool_t *self, const curve_key_t *secret)
{
    for (etcd_login_connection_t **at = &self->open; *at; at = &(*at)->next) {
        etcd_login_connection_t *connection = *at;
        if (s_has_key (connection, secret)) {
            *at = connection->next;
            connection->next = self->open;
            self->open = connection;
            connection->used_ms = tcp_loop_now_ms (self->loop);
            return connection;
        }
    }
    return NULL;
}

static bool s_was_just_refused (const etcd_login_pool_t *self, const curve_key_t *secret)
{
    const int64_t since_ms = tcp_loop_now_ms (self->loop) - S_REFUSED_MS;
    for (const etcd_login_connection_t *connection = self->closed;
         connection && connection->changed_ms > since_ms; connection = connection->next) {
        if (s_has_key (connection, secret)) {
            return connection->was_refused;
        }
    }
    return false;
}

// If the pool is full, close the idle connection that was used least recently. False: none is idle.
static bool s_make_room (etcd_login_pool_t *self)
{
    if (self->count < ETCD_LOGIN_CONNECTIONS_MAX) {
        return true;
    }
    etcd_login_connection_t *oldest = NULL;
    for (etcd_login_connection_t *other = self->open; other; other = other->next) {
        oldest = s_is_idle (other) ? other : oldest;
    }
    if (oldest) {
        s_close (oldest);
    }
    return oldest != NULL;
}

static bool s_public_key (const curve_key_t *secret, curve_key_t *public_key)
{
    size_t bytes = sizeof public_key->bytes;
    EVP_PKEY *pair =
        EVP_PKEY_new_raw_private_key (EVP_PKEY_X25519, NULL, secret->bytes, sizeof secret->bytes);
    bool done = pair && EVP_PKEY_get_raw_public_key (pair, public_key->bytes, &bytes) == 1;
    EVP_PKEY_free (pair);
    return done;
}

// Returns NULL after setting `why`.
static etcd_store_t *s_connect (etcd_login_pool_t *self, const curve_key_t *secret, char *why,
                                size_t why_bytes)
{
    key_file_t file = self->keys;
    file.own.pairs[0].secret_key = *secret;
    etcd_store_t *store = NULL;
    self->threads = self->threads ? self->threads : client_open_threads_new ();
    if (!s_public_key (secret, &file.own.pairs[0].public_key)) {
        snprintf (why, why_bytes, "OpenSSL cannot derive the public key");
    } else {
        dt_buffer_t text = {0};
        dt_buffer_reserve (&text, KEY_FILE_BYTES_MAX);
        key_file_format (&file, &text);
        etcd_store_options_t options = etcd_store_options (self->store);
        options.key = dt_bytes (text.data, text.bytes);
        options.threads = self->threads;
        options.is_small = self->count >= S_LARGE_CONNECTIONS_MAX;
        (void) etcd_store_open (&store, self->loop, &options, why, why_bytes);
        curve_wipe (text.data, text.bytes);
        dt_buffer_deinit (&text);
    }
    key_file_wipe (&file);
    return store;
}

// Returns NULL after logging the reason.
static etcd_login_connection_t *s_open (etcd_login_pool_t *self, const curve_key_t *secret)
{
    char why[256];
    snprintf (why, sizeof why, "%d other keys have calls in progress, which is the gateway's limit",
              ETCD_LOGIN_CONNECTIONS_MAX);
    etcd_store_t *store = s_make_room (self) ? s_connect (self, secret, why, sizeof why) : NULL;
    if (!store) {
        etcd_store_log_refused (self->store, ETCD_REFUSED_LOGIN, dt_text (why));
        return NULL;
    }
    etcd_login_connection_t *connection = dt_zalloc (1, sizeof *connection);
    connection->pool = self;
    connection->secret = *secret;
    connection->store = store;
    connection->used_ms = tcp_loop_now_ms (self->loop);
    connection->check_ms = connection->used_ms + S_CHECK_MS;
    connection->next = self->open;
    self->open = connection;
    self->count++;
    if (!tcp_timer_runs (&self->look) ||
        self->look.due_ms > connection->used_ms + S_TRIAL_LOOK_MS) {
        tcp_timer_start (self->loop, &self->look, S_TRIAL_LOOK_MS, s_on_look, self);
    }
    return connection;
}

etcd_store_t *etcd_login_pool_serve (etcd_login_pool_t *self, const curve_key_t *secret,
                                     etcd_call_t *call)
{
    etcd_login_connection_t *connection = s_find (self, secret);
    if (connection ? connection->state == S_REVOKED : s_was_just_refused (self, secret)) {
        etcd_error_end (call, ETCD_ERROR_INVALID_AUTH_TOKEN);
        return NULL;
    }
    if (!connection) {
        connection = s_open (self, secret);
        if (!connection) {
            etcd_error_end (call, ETCD_ERROR_TOO_MANY_REQUESTS);
            return NULL;
        }
        s_check (connection);
    }
    connection->has_served = true;
    etcd_call_join (call, &connection->calls);
    return connection->store;
}

etcd_login_connection_t *etcd_login_pool_try (etcd_login_pool_t *self, const curve_key_t *secret,
                                              etcd_error_t *error)
{
    etcd_login_connection_t *connection = s_find (self, secret);
    if (connection) {
        return connection;
    }
    uint32_t trials = 0;
    for (connection = self->open; connection; connection = connection->next) {
        trials += connection->state == S_UNCONFIRMED && !connection->has_served;
    }
    *error = trials < S_TRIALS_MAX ? ETCD_ERROR_TOO_MANY_REQUESTS : ETCD_ERROR_TIMEOUT;
    return trials < S_TRIALS_MAX ? s_open (self, secret) : NULL;
}

bool etcd_login_pool_has (etcd_login_pool_t *self, const curve_key_t *secret)
{
    return s_find (self, secret) != NULL;
}

etcd_store_t *etcd_login_connection_store (const etcd_login_connection_t *self)
{
    return self->store;
}

bool etcd_login_connection_was_refused (const etcd_login_connection_t *self)
{
    return self->state == S_CLOSED && self->was_refused;
}

// --- lifecycle -------------------------------------------------------------------------------------

etcd_login_pool_t *etcd_login_pool_new (etcd_store_t *store, const key_file_t *keys)
{
    etcd_login_pool_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->loop = etcd_store_loop (store);
    self->keys = *keys;
    return self;
}

void etcd_login_pool_destroy (etcd_login_pool_t **self_p)
{
    etcd_login_pool_t *self = *self_p;
    *self_p = NULL;
    while (self->open) {
        s_close (self->open);
    }
    s_free_closed (self, true);
    tcp_timer_stop (&self->look);
    client_open_threads_destroy (&self->threads);
    key_file_wipe (&self->keys);
    free (self);
}
