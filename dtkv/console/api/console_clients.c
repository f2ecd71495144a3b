#include "dtkv/console/api/console_clients.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"

enum {
    CLIENTS_BESIDE_WATCHES = 32,
    CONNECT_MS = 2000,
    CONNECT_TO_NODE_MS = 1000, // that may be dead
    ANSWER_MS = 5000,
};

#define IDLE_NS INT64_C (300000000000) // then a client that nobody uses is closed

typedef struct {
    dt_client_t *client; // NULL: the place is free
    uint64_t number;     // of the client
    dt_buffer_t key;     // endpoint of a single node, zero, text of the key's file
    unsigned users;
    int64_t used_ns;     // last time
    uint64_t expires_ms; // Of its token, or 0.
} s_place_t;

struct console_clients {
    const dt_env_t *env;
    console_options_t options;
    char *endpoint;
    pthread_mutex_t lock;
    curve_keyring_t cluster_keys;
    uint64_t opened; // clients so far
    size_t places_count;
    s_place_t places[];
};

console_clients_t *console_clients_new (const console_options_t *options, const dt_env_t *env)
{
    const size_t count =
        CLIENTS_BESIDE_WATCHES + (options->watches_max > 32 ? options->watches_max : 32);
    console_clients_t *self = dt_zalloc (1, sizeof *self + count * sizeof *self->places);
    self->env = env;
    self->options = *options;
    self->options.node = self->endpoint = dt_strdup (options->node);
    self->places_count = count;
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

const console_options_t *console_clients_options (const console_clients_t *self)
{
    return &self->options;
}

void console_clients_set_keys (console_clients_t *self, const curve_keyring_t *keys)
{
    pthread_mutex_lock (&self->lock);
    self->cluster_keys = *keys;
    pthread_mutex_unlock (&self->lock);
}

static void s_wipe (dt_buffer_t *key)
{
    if (key->data) {
        explicit_bzero (key->data, key->capacity);
    }
    dt_buffer_deinit (key);
}

// Empty a place and return its client, which is to be closed without the lock.
static dt_client_t *s_clear (s_place_t *place)
{
    dt_client_t *client = place->client;
    s_wipe (&place->key);
    *place = (s_place_t){0};
    return client;
}

void console_clients_destroy (console_clients_t **self_p)
{
    console_clients_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (size_t i = 0; i < self->places_count; i++) {
            dt_client_t *client = s_clear (&self->places[i]);
            dt_client_close (&client);
        }
        pthread_mutex_destroy (&self->lock);
        curve_wipe (&self->cluster_keys, sizeof self->cluster_keys);
        free (self->endpoint);
        free (self);
    }
}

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

// The client of a key, if it is open; with it goes one use. Under the lock.
static dt_client_t *s_find (console_clients_t *self, const dt_buffer_t *key)
{
    for (size_t i = 0; i < self->places_count; i++) {
        s_place_t *place = &self->places[i];
        if (place->client && place->key.bytes == key->bytes &&
            memcmp (place->key.data, key->data, key->bytes) == 0) {
            place->users++;
            return place->client;
        }
    }
    return NULL;
}

// A free place, or the one that was not used for longest; NULL: all are in use. Under the lock.
static s_place_t *s_make_room (console_clients_t *self)
{
    s_place_t *room = NULL;
    for (size_t i = 0; i < self->places_count; i++) {
        s_place_t *place = &self->places[i];
        if (!place->client) {
            return place;
        }
        if (place->users == 0 && (!room || place->used_ns < room->used_ns)) {
            room = place;
        }
    }
    return room;
}

// Keep a client that was just opened, unless another thread was quicker. Returns the one to use, NULL
// if there is no room, and the one to close.
static dt_client_t *s_keep (console_clients_t *self, dt_client_t *client, dt_buffer_t *key,
                            uint64_t expires_ms, dt_client_t **to_close)
{
    pthread_mutex_lock (&self->lock);
    dt_client_t *found = s_find (self, key);
    s_place_t *room = found ? NULL : s_make_room (self);
    *to_close = client;
    if (room) {
        *to_close = s_clear (room);
        *room = (s_place_t){.client = client,
                            .number = ++self->opened,
                            .key = *key,
                            .users = 1,
                            .expires_ms = expires_ms};
        *key = (dt_buffer_t){0};
        found = client;
    }
    pthread_mutex_unlock (&self->lock);
    return found;
}

static int s_open (console_clients_t *self, const dt_buffer_t *key, dt_client_t **client,
                   char error[CONSOLE_ERROR_BYTES])
{
    const char *endpoint = (char *) key->data;
    size_t skipped = strlen (endpoint) + 1;
    dt_client_options_t options;
    dt_client_options_init (&options);
    // Whatever the key's file says: nobody sends us elsewhere.
    options.endpoints = *endpoint ? endpoint : self->endpoint;
    // Clients with the same name and endpoints would share a connection, which follows referrals.
    options.name = *endpoint ? "console-node" : "console";
    options.timeout_ms = ANSWER_MS;
    options.connect_timeout_ms = *endpoint ? CONNECT_TO_NODE_MS : CONNECT_MS;
    dt_bytes_t text = dt_bytes (key->data + skipped, key->bytes - skipped);
    return text.bytes ? dt_client_open_with_key (client, &options, text, error, CONSOLE_ERROR_BYTES)
                      : dt_client_open (client, &options, error, CONSOLE_ERROR_BYTES);
}

int console_clients_take (console_clients_t *self, const char *authorization, const char *endpoint,
                          dt_client_t **client, int *reason, char error[CONSOLE_ERROR_BYTES])
{
    dt_buffer_t key = {0};
    *reason = 0;
    endpoint = endpoint ? endpoint : "";
    dt_buffer_append (&key, endpoint, strlen (endpoint) + 1);
    const plain_access_t *plain = self->options.plain;
    bool is_plain = !authorization && plain && atomic_load (&plain->clients.is_allowed);
    console_credential_t credential = {0};
    const bool is_known = !self->options.needs_key || is_plain ||
                          s_read_credential (self, authorization, &credential, error);
    dt_buffer_append (&key, credential.key_file.data, credential.key_file.bytes);
    console_credential_deinit (&credential);
    if (!is_known) {
        s_wipe (&key);
        return DT_DENIED;
    }
    pthread_mutex_lock (&self->lock);
    *client = s_find (self, &key);
    pthread_mutex_unlock (&self->lock);
    int code = DT_SUCCESS;
    if (!*client) {
        dt_client_t *opened = NULL;
        code = s_open (self, &key, &opened, error);
        *reason = dt_client_open_reason ();
        if (code == DT_DENIED && credential.expires_ms > 0) {
            snprintf (error, CONSOLE_ERROR_BYTES, CONSOLE_REVOKED_TEXT);
        }
        if (code == DT_SUCCESS) {
            dt_client_t *to_close;
            *client = s_keep (self, opened, &key, credential.expires_ms, &to_close);
            dt_client_close (&to_close);
        }
    }
    s_wipe (&key);
    if (code == DT_SUCCESS && !*client) {
        snprintf (error, CONSOLE_ERROR_BYTES,
                  "all %zu connections from the console to the cluster are in use; try again later",
                  self->places_count);
        return DT_BUSY;
    }
    return code;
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

uint64_t console_clients_expiry (console_clients_t *self, const dt_client_t *client)
{
    uint64_t expires_ms = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->places_count; i++) {
        expires_ms = self->places[i].client == client ? self->places[i].expires_ms : expires_ms;
    }
    pthread_mutex_unlock (&self->lock);
    return expires_ms;
}

const char *console_clients_endpoint (const console_clients_t *self)
{
    return self->endpoint;
}

uint64_t console_clients_number (console_clients_t *self, const dt_client_t *client)
{
    uint64_t number = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->places_count; i++) {
        number = self->places[i].client == client ? self->places[i].number : number;
    }
    pthread_mutex_unlock (&self->lock);
    return number;
}

dt_client_t *console_clients_share (console_clients_t *self, dt_client_t *client)
{
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->places_count; i++) {
        self->places[i].users += self->places[i].client == client;
    }
    pthread_mutex_unlock (&self->lock);
    return client;
}

void console_clients_give_back (console_clients_t *self, dt_client_t *client)
{
    int64_t now_ns = self->env->now_ns (self->env);
    dt_client_t *idle = NULL; // Each request closes at most one.
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->places_count; i++) {
        s_place_t *place = &self->places[i];
        if (place->client == client) {
            place->users--;
            place->used_ns = now_ns;
        } else if (!idle && place->client && place->users == 0 &&
                   now_ns - place->used_ns > IDLE_NS) {
            idle = s_clear (place);
        }
    }
    pthread_mutex_unlock (&self->lock);
    dt_client_close (&idle);
}
