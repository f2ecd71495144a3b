#include "dtkv/server/console/api/console_clients.h"

#include <pthread.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_poll.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "transport/http/http_fibers.h"
#include "transport/http/http_share.h"

enum {
    CONNECT_MS = 2000,
    CONNECT_TO_NODE_MS = 1000, // that may be dead
    ANSWER_MS = 5000,
    IDLE_MS = 60000, // Then a client that nobody uses is closed.
    GRACE_MS = 500,  // When the node stops, requests have this long to finish,
    HURRY_MS = 10,   // and later ones this long.
    FILES = 9,       // Of an encrypted client, with the node's end of its connection.
    // A key's first client serves everything. If very many requests wait, further ones serve only those.
    // They ask less often, and so take longer to notice a node that hangs.
    FIRST_CALLS = 1024,
    FIRST_WAITS = 256,
    FURTHER_CALLS = 8192,
    FURTHER_WAITS = 4000,
    FURTHER_ATTEMPT_MS = 8000,
};

// What tells the clients apart.
typedef struct {
    const char *authorization; // Empty: no key is used.
    const char *endpoint;      // Of a single node, or empty.
    uint32_t keyring; // Counts the changes of the cluster keys, which a token's client holds.
    uint32_t rank;    // 0 for a key's first client.
} s_name_t;

typedef struct s_place {
    s_name_t name; // It owns its texts. It comes first, so that a place can be found by a name.
    console_clients_t *clients;
    dt_client_t *client;
    uint64_t number;
    uint64_t who;
    uint64_t expires_ms; // Of its token, or 0.
    http_owner_t owner;
    // Under the lock.
    unsigned users, waits;
    int64_t used_ms;
    bool is_revoked; // See s_stays_revoked.
    TAILQ_ENTRY (s_place) idle;
    // The loop's.
    tcp_source_t source;
    http_task_t closing;
    const client_account_t *principal; // The last one that its key was seen to have, or NULL.
    uint32_t checked_keyring;          // The last one with which its token was opened.
    bool is_outdated;                  // That has failed.
} s_place_t;

struct console_clients {
    const dt_env_t *env;
    console_options_t options;
    char *endpoint;
    http_loop_t *loop;
    tcp_timer_t sweep;
    atomic_bool stops;
    pthread_mutex_t lock; // For what follows.
    curve_keyring_t cluster_keys;
    uint32_t keyring;
    client_open_threads_t *threads; // NULL until a key is used.
    uint64_t opened;                // clients so far
    void *by_name, *by_client;      // Search trees of the places.
    TAILQ_HEAD (, s_place) idle;    // Those without users; the oldest comes first.
};

// --- places --------------------------------------------------------------------------------------

static int s_order (uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

static int s_compare_names (const void *one, const void *other)
{
    const s_name_t *a = one, *b = other;
    int order = strcmp (a->authorization, b->authorization);
    order = order ? order : strcmp (a->endpoint, b->endpoint);
    order = order ? order : s_order (a->keyring, b->keyring);
    return order ? order : s_order (a->rank, b->rank);
}

static int s_compare_clients (const void *one, const void *other)
{
    return s_order ((uintptr_t) ((const s_place_t *) one)->client,
                    (uintptr_t) ((const s_place_t *) other)->client);
}

static int64_t s_now_ms (const console_clients_t *self)
{
    return self->env->now_ns (self->env) / 1000000;
}

static void s_count (http_owner_t owner, int64_t clients)
{
    http_share_add (owner, PROTOCOL_POOL_HTTP_KEYS, clients);
    http_share_add (owner, PROTOCOL_POOL_HTTP_CONNECTIONS, clients * FILES);
}

static void s_free (void *argument)
{
    s_place_t *place = argument;
    explicit_bzero ((char *) place->name.authorization, strlen (place->name.authorization));
    free ((char *) place->name.authorization);
    free ((char *) place->name.endpoint);
    free (place);
}

static void s_close (void *argument)
{
    s_place_t *place = argument;
    dt_client_close (&place->client);
    place->source.fd = -1;
    tcp_loop_finish (http_loop_events (place->clients->loop), s_free, place);
}

// Remove an idle place. Under the lock; the caller has s_close run.
static void s_remove (console_clients_t *self, s_place_t *place)
{
    TAILQ_REMOVE (&self->idle, place, idle);
    tdelete (place, &self->by_name, s_compare_names);
    tdelete (place, &self->by_client, s_compare_clients);
    s_count (place->owner, -1);
}

static void s_evict (console_clients_t *self, s_place_t *place)
{
    s_remove (self, place);
    http_loop_post (self->loop, &place->closing, s_close, place);
}

static bool s_is_principal (const client_account_t *account)
{
    return account && (account->name_bytes != strlen (DTKV_ACCESS_ANYONE) ||
                       memcmp (account->name, DTKV_ACCESS_ANYONE, account->name_bytes) != 0);
}

// Whether the place's key had lost its principal at the previous sweep too. A program that keeps sending
// such a key would otherwise hold the place for ever. Under the lock.
static bool s_stays_revoked (s_place_t *place)
{
    const http_owner_t owner = place->owner;
    const bool was_revoked = place->is_revoked;
    place->is_revoked = s_is_principal (owner.account) &&
                        client_accounts_find (owner.accounts, place->who) != owner.account;
    return was_revoked && place->is_revoked;
}

static void s_sweep (void *argument)
{
    console_clients_t *self = argument;
    const int64_t oldest_ms = s_now_ms (self) - IDLE_MS;
    pthread_mutex_lock (&self->lock);
    for (s_place_t *next = TAILQ_FIRST (&self->idle), *place; (place = next);) {
        next = TAILQ_NEXT (place, idle);
        if (place->used_ms < oldest_ms || s_stays_revoked (place)) {
            s_evict (self, place);
        }
    }
    pthread_mutex_unlock (&self->lock);
    tcp_timer_start (http_loop_events (self->loop), &self->sweep, IDLE_MS / 8, s_sweep, self);
}

static void s_hurry_place (const void *node, VISIT visit, int depth)
{
    const s_place_t *place = *(s_place_t *const *) node;
    (void) depth;
    if ((visit == leaf || visit == postorder) && place->users > 0) {
        client_open_hurry (place->client);
    }
}

static void s_hurry (void *argument)
{
    console_clients_t *self = argument;
    const bool is_first = !atomic_exchange (&self->stops, true);
    pthread_mutex_lock (&self->lock);
    twalk (is_first ? NULL : self->by_name, s_hurry_place);
    pthread_mutex_unlock (&self->lock);
    tcp_timer_start (http_loop_events (self->loop), &self->sweep, is_first ? GRACE_MS : HURRY_MS,
                     s_hurry, self);
}

// Borrow the place with a name and the present keyring; NULL: there is none.
static s_place_t *s_borrow (console_clients_t *self, s_name_t *name)
{
    pthread_mutex_lock (&self->lock);
    name->keyring = self->keyring;
    s_place_t *const *found = tfind (name, &self->by_name, s_compare_names);
    s_place_t *place = found ? *found : NULL;
    if (place && place->users++ == 0) {
        TAILQ_REMOVE (&self->idle, place, idle);
    }
    pthread_mutex_unlock (&self->lock);
    return place;
}

static s_place_t *s_place_of (console_clients_t *self, const dt_client_t *client)
{
    const s_place_t wanted = {.client = (dt_client_t *) client};
    pthread_mutex_lock (&self->lock);
    s_place_t *const *found = tfind (&wanted, &self->by_client, s_compare_clients);
    dt_assert (found);
    s_place_t *place = *found;
    pthread_mutex_unlock (&self->lock);
    return place;
}

static void s_give_back (console_clients_t *self, s_place_t *place, unsigned waits)
{
    const int64_t now_ms = s_now_ms (self);
    pthread_mutex_lock (&self->lock);
    place->waits -= waits;
    if (--place->users == 0) {
        place->used_ms = now_ms;
        TAILQ_INSERT_TAIL (&self->idle, place, idle);
    }
    pthread_mutex_unlock (&self->lock);
}

// --- opening -------------------------------------------------------------------------------------

static bool s_read_credential (console_clients_t *self, const char *authorization,
                               console_credential_t *credential, char error[CONSOLE_ERROR_BYTES])
{
    pthread_mutex_lock (&self->lock);
    curve_keyring_t keys = self->cluster_keys;
    pthread_mutex_unlock (&self->lock);
    const bool is_read = console_credential_read (credential, authorization, &keys,
                                                  self->env->wall_ms (self->env), error);
    curve_wipe (&keys, sizeof keys);
    return is_read;
}

// The name of the caller's first client.
static s_name_t s_name (const console_clients_t *self, const char *authorization)
{
    const plain_access_t *plain = self->options.plain;
    const bool is_plain = !self->options.needs_key ||
                          (!authorization && plain && atomic_load (&plain->clients.is_allowed));
    // A missing header must not find the client that uses no key.
    return (s_name_t){.authorization = is_plain                          ? ""
                                       : authorization && *authorization ? authorization
                                                                         : "none",
                      .endpoint = ""};
}

static bool s_has_expired (const console_clients_t *self, const s_place_t *place)
{
    return place->expires_ms > 0 && (uint64_t) self->env->wall_ms (self->env) >= place->expires_ms;
}

// Borrow the place, or else read the credential. False: the caller is refused.
static bool s_identify (console_clients_t *self, s_name_t *name, s_place_t **place_p,
                        console_credential_t *credential, char error[CONSOLE_ERROR_BYTES])
{
    *credential = (console_credential_t){0};
    *place_p = s_borrow (self, name);
    if (*place_p && s_has_expired (self, *place_p)) {
        s_give_back (self, *place_p, 0);
        *place_p = NULL;
    }
    return *place_p || !*name->authorization ||
           s_read_credential (self, name->authorization, credential, error);
}

// The oldest idle place of a principal, or else of one that has more clients; NULL: there is none.
static s_place_t *s_victim (const console_clients_t *self, http_owner_t owner)
{
    const uint64_t used = http_share_used (owner, PROTOCOL_POOL_HTTP_KEYS);
    s_place_t *other = NULL;
    for (s_place_t *place = TAILQ_FIRST (&self->idle); place; place = TAILQ_NEXT (place, idle)) {
        if (place->owner.account == owner.account) {
            return place;
        }
        if (!other && http_share_used (place->owner, PROTOCOL_POOL_HTTP_KEYS) > used) {
            other = place;
        }
    }
    return other;
}

// Count a new client, after closing idle ones if necessary. A principal that is at its share of connections must still be able to acknowledge and release with another token.
static bool s_reserve (console_clients_t *self, http_owner_t owner, char error[CONSOLE_ERROR_BYTES])
{
    pthread_mutex_lock (&self->lock);
    protocol_pool_t full;
    for (;;) {
        full = !http_share_fits (owner, PROTOCOL_POOL_HTTP_KEYS, 1) ? PROTOCOL_POOL_HTTP_KEYS
               : !http_share_stretches (owner, PROTOCOL_POOL_HTTP_CONNECTIONS, FILES)
                   ? PROTOCOL_POOL_HTTP_CONNECTIONS
                   : PROTOCOL_POOLS;
        s_place_t *place = full == PROTOCOL_POOLS ? NULL : s_victim (self, owner);
        if (!place) {
            break;
        }
        s_evict (self, place);
    }
    if (full == PROTOCOL_POOLS) {
        s_count (owner, 1);
    } else {
        dt_buffer_t why = {0};
        snprintf (error, CONSOLE_ERROR_BYTES, "too many tokens and keys are in use at once: %s",
                  http_share_refuse (owner, full, &why));
        dt_buffer_deinit (&why);
    }
    pthread_mutex_unlock (&self->lock);
    return full == PROTOCOL_POOLS;
}

static uint32_t s_timeout_ms (const s_name_t *name)
{
    return name->rank ? FURTHER_ATTEMPT_MS + ANSWER_MS : ANSWER_MS;
}

static int s_connect (console_clients_t *self, const s_name_t *name, const dt_buffer_t *key,
                      dt_client_t **client, char error[CONSOLE_ERROR_BYTES])
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    // Whatever the key's file says: nobody sends us elsewhere.
    options.endpoints = *name->endpoint ? name->endpoint : self->endpoint;
    options.name = *name->endpoint ? "console-node" : "console";
    options.connect_timeout_ms = *name->endpoint ? CONNECT_TO_NODE_MS : CONNECT_MS;
    options.in_flight_max = name->rank ? FURTHER_CALLS : FIRST_CALLS;
    options.attempt_timeout_ms = name->rank ? FURTHER_ATTEMPT_MS : options.attempt_timeout_ms;
    options.timeout_ms = s_timeout_ms (name);
    if (key->bytes == 0) {
        return dt_client_open_polled (client, &options, NULL, error, CONSOLE_ERROR_BYTES);
    }
    pthread_mutex_lock (&self->lock);
    self->threads = self->threads ? self->threads : client_open_threads_new ();
    const client_open_key_t given = {.text = dt_bytes (key->data, key->bytes),
                                     .file = "",
                                     .polled = true,
                                     .threads = self->threads};
    pthread_mutex_unlock (&self->lock);
    return client_open_following (client, &options, &given, error, CONSOLE_ERROR_BYTES);
}

static void s_on_ready (tcp_source_t *source, uint32_t events)
{
    (void) events;
    dt_client_run (((s_place_t *) ((char *) source - offsetof (s_place_t, source)))->client);
}

// The thread that has opened the client cannot wait for it until the loop has run it.
static void s_adopt (void *argument)
{
    s_place_t *place = argument;
    const int rc =
        tcp_loop_watch (http_loop_events (place->clients->loop), &place->source, EPOLLIN);
    place->source.fd = rc == 0 ? place->source.fd : -1;
    dt_client_run (place->client);
}

// List a place that has just been opened. False: another thread was quicker.
static bool s_list (console_clients_t *self, s_place_t *place)
{
    pthread_mutex_lock (&self->lock);
    s_place_t *const *listed = tsearch (place, &self->by_name, s_compare_names);
    dt_assert (listed);
    const bool is_first = *listed == place;
    if (is_first) {
        place->number = ++self->opened;
        listed = tsearch (place, &self->by_client, s_compare_clients);
        dt_assert (listed);
    }
    pthread_mutex_unlock (&self->lock);
    return is_first;
}

// Open a client and borrow its place. With DT_SUCCESS, *place_p stays NULL if another thread was quicker.
static int s_open (console_clients_t *self, const s_name_t *name,
                   const console_credential_t *credential, s_place_t **place_p, int *reason,
                   char error[CONSOLE_ERROR_BYTES])
{
    client_accounts_t *accounts = self->options.accounts;
    const http_owner_t owner = {accounts, client_accounts_find (accounts, credential->who)};
    if (!s_reserve (self, owner, error)) {
        *reason = DT_REASON_OVER_SHARE;
        return DT_BUSY;
    }
    dt_client_t *client;
    const int code = s_connect (self, name, &credential->key_file, &client, error);
    if (code != DT_SUCCESS) {
        *reason = dt_client_open_reason ();
        s_count (owner, -1);
        return code;
    }
    client_open_let_others_wait (client);
    client_open_wait_in_line (client, true);
    s_place_t *place = dt_malloc (sizeof *place);
    *place = (s_place_t){.name = {dt_strdup (name->authorization), dt_strdup (name->endpoint),
                                  name->keyring, name->rank},
                         .clients = self,
                         .client = client,
                         .who = credential->who,
                         .expires_ms = credential->expires_ms,
                         .owner = owner,
                         .users = 1,
                         .source = {dt_client_fd (client), s_on_ready},
                         .checked_keyring = name->keyring};
    http_loop_call (self->loop, s_adopt, place);
    const bool is_adopted = place->source.fd >= 0;
    if (is_adopted && s_list (self, place)) {
        *place_p = place;
        return DT_SUCCESS;
    }
    s_count (owner, -1);
    http_loop_post (self->loop, &place->closing, s_close, place);
    return is_adopted ? DT_SUCCESS : DT_BUSY;
}

typedef struct {
    console_clients_t *clients;
    const s_name_t *name;
    const console_credential_t *credential;
    s_place_t **place_p;
    int code, *reason;
    char *error;
} s_opening_t;

static void s_run_opening (void *argument)
{
    s_opening_t *self = argument;
    self->code = s_open (self->clients, self->name, self->credential, self->place_p, self->reason,
                         self->error);
}

static int s_take (console_clients_t *self, s_name_t *name, s_place_t **place_p, int *reason,
                   char error[CONSOLE_ERROR_BYTES])
{
    int code;
    *reason = 0;
    do {
        console_credential_t credential;
        code = s_identify (self, name, place_p, &credential, error) ? DT_SUCCESS : DT_DENIED;
        if (code == DT_SUCCESS && !*place_p) {
            s_opening_t opening = {self, name, &credential, place_p, DT_BUSY, reason, error};
            (void) http_fibers_block (s_run_opening, &opening);
            code = opening.code;
            // Another request with the same key may have got the principal's last connection.
            *place_p = code != DT_SUCCESS && code != DT_DENIED ? s_borrow (self, name) : *place_p;
            code = *place_p ? DT_SUCCESS : code;
        }
        if (code == DT_DENIED && credential.expires_ms > 0) {
            snprintf (error, CONSOLE_ERROR_BYTES, CONSOLE_REVOKED_TEXT);
        }
        console_credential_deinit (&credential);
    } while (code == DT_SUCCESS && !*place_p);
    return code;
}

// --- the interface -------------------------------------------------------------------------------

console_clients_t *console_clients_new (const console_options_t *options, http_loop_t *loop,
                                        const dt_env_t *env)
{
    console_clients_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->options = *options;
    self->options.node = self->endpoint = dt_strdup (options->node);
    self->loop = loop;
    TAILQ_INIT (&self->idle);
    pthread_mutex_init (&self->lock, NULL);
    s_sweep (self);
    return self;
}

void console_clients_stop (console_clients_t *self)
{
    http_loop_call (self->loop, s_hurry, self);
}

bool console_clients_are_stopping (const console_clients_t *self)
{
    return atomic_load (&self->stops);
}

void console_clients_destroy (console_clients_t **self_p)
{
    console_clients_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        tcp_timer_stop (&self->sweep);
        for (s_place_t *place; (place = TAILQ_FIRST (&self->idle));) {
            s_remove (self, place);
            s_close (place);
        }
        dt_assert (!self->by_name);
        client_open_threads_destroy (&self->threads);
        pthread_mutex_destroy (&self->lock);
        curve_wipe (&self->cluster_keys, sizeof self->cluster_keys);
        free (self->endpoint);
        free (self);
    }
}

const console_options_t *console_clients_options (const console_clients_t *self)
{
    return &self->options;
}

const char *console_clients_endpoint (const console_clients_t *self)
{
    return self->endpoint;
}

void console_clients_set_keys (console_clients_t *self, const curve_keyring_t *keys)
{
    pthread_mutex_lock (&self->lock);
    self->keyring +=
        keys->count != self->cluster_keys.count ||
        memcmp (keys->pairs, self->cluster_keys.pairs, keys->count * sizeof *keys->pairs) != 0;
    self->cluster_keys = *keys;
    pthread_mutex_unlock (&self->lock);
}

bool console_clients_find (console_clients_t *self, const char *authorization, uint64_t *who,
                           client_account_t **account, dt_client_t **client,
                           char error[CONSOLE_ERROR_BYTES])
{
    s_name_t name = s_name (self, authorization);
    s_place_t *place;
    console_credential_t credential;
    const bool is_known = s_identify (self, &name, &place, &credential, error);
    *who = place ? place->who : credential.who;
    *account = client_accounts_find (self->options.accounts, *who);
    console_credential_deinit (&credential);
    if (place && place->expires_ms > 0 && !s_is_principal (*account)) {
        s_give_back (self, place, 0);
        place = NULL;
    }
    *client = place ? place->client : NULL;
    return is_known;
}

int console_clients_take (console_clients_t *self, const char *authorization, const char *endpoint,
                          dt_client_t **client, int *reason, char error[CONSOLE_ERROR_BYTES])
{
    s_name_t name = s_name (self, authorization);
    name.endpoint = endpoint ? endpoint : "";
    s_place_t *place;
    const int code = s_take (self, &name, &place, reason, error);
    *client = place ? place->client : NULL;
    return code;
}

int console_clients_take_to_wait (console_clients_t *self, const char *authorization,
                                  dt_client_t **client, int *reason,
                                  char error[CONSOLE_ERROR_BYTES])
{
    for (s_name_t name = s_name (self, authorization);; name.rank++) {
        s_place_t *place;
        const int code = s_take (self, &name, &place, reason, error);
        if (code != DT_SUCCESS) {
            return code;
        }
        pthread_mutex_lock (&self->lock);
        const bool has_space = place->waits < (name.rank ? FURTHER_WAITS : FIRST_WAITS);
        place->waits += has_space;
        pthread_mutex_unlock (&self->lock);
        if (has_space) {
            *client = place->client;
            return DT_SUCCESS;
        }
        s_give_back (self, place, 0);
    }
}

void console_clients_give_back (console_clients_t *self, dt_client_t *client)
{
    s_give_back (self, s_place_of (self, client), 0);
}

void console_clients_give_back_waited (console_clients_t *self, dt_client_t *client)
{
    s_give_back (self, s_place_of (self, client), 1);
}

int console_clients_open (console_clients_t *self, const char *authorization,
                          const dt_client_options_t *options, dt_client_t **client)
{
    if (!self->options.needs_key) {
        return dt_client_open (client, options, NULL, 0);
    }
    console_credential_t credential;
    const dt_buffer_t *key = &credential.key_file;
    char error[CONSOLE_ERROR_BYTES];
    int code = s_read_credential (self, authorization, &credential, error)
                   ? dt_client_open_with_key (client, options, dt_bytes (key->data, key->bytes),
                                              error, sizeof error)
                   : DT_DENIED;
    console_credential_deinit (&credential);
    return code;
}

uint64_t console_clients_number (console_clients_t *self, const dt_client_t *client)
{
    return s_place_of (self, client)->number;
}

uint32_t console_clients_timeout_ms (console_clients_t *self, const dt_client_t *client)
{
    return s_timeout_ms (&s_place_of (self, client)->name);
}

uint64_t console_clients_expiry (console_clients_t *self, const dt_client_t *client)
{
    return s_place_of (self, client)->expires_ms;
}

// Whether the cluster keys have changed so that they do not open the place's token any more.
static bool s_is_outdated (console_clients_t *self, s_place_t *place)
{
    pthread_mutex_lock (&self->lock);
    const uint32_t keyring = self->keyring;
    pthread_mutex_unlock (&self->lock);
    if (keyring != place->checked_keyring) {
        console_credential_t credential;
        char error[CONSOLE_ERROR_BYTES];
        place->checked_keyring = keyring;
        place->is_outdated =
            !s_read_credential (self, place->name.authorization, &credential, error);
        console_credential_deinit (&credential);
    }
    return place->is_outdated;
}

const char *console_clients_why_ended (console_clients_t *self, const dt_client_t *client,
                                       const client_account_t *account)
{
    s_place_t *place = s_place_of (self, client);
    const client_account_t *present = client_accounts_find (self->options.accounts, place->who);
    // A new key may have been accepted before this node's rules had it.
    place->principal = s_is_principal (present) ? present : place->principal;
    account = s_is_principal (account) ? account : place->principal;
    const bool has_changed = account && present != account;
    if (place->expires_ms == 0) { // Without access rules, every key has full access.
        return has_changed && present ? "the client key has been revoked" : NULL;
    }
    return s_has_expired (self, place) ? "the token has expired; resume the watch with a new one"
           : has_changed || s_is_outdated (self, place) ? "the token has been revoked"
                                                        : NULL;
}
