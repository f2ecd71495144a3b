#include "dtkv/console/console_clients.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/dt_base64.h"
#include "base/dt_memory.h"

enum {
    CLIENTS_MAX = 64,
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
    int64_t used_ns; // last time
} s_place_t;

struct console_clients {
    const dt_env_t *env;
    char *endpoint;
    bool needs_key;
    const plain_access_t *plain; // Borrowed; may be NULL.
    pthread_mutex_t lock;
    uint64_t opened; // clients so far
    s_place_t places[CLIENTS_MAX];
};

console_clients_t *console_clients_new (const char *endpoint, bool needs_key,
                                        const plain_access_t *plain, const dt_env_t *env)
{
    console_clients_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->endpoint = dt_strdup (endpoint);
    self->needs_key = needs_key;
    self->plain = plain;
    pthread_mutex_init (&self->lock, NULL);
    return self;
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
        for (size_t i = 0; i < CLIENTS_MAX; i++) {
            dt_client_t *client = s_clear (&self->places[i]);
            dt_client_close (&client);
        }
        pthread_mutex_destroy (&self->lock);
        free (self->endpoint);
        free (self);
    }
}

// Append the text of a key's file, from "Bearer BASE64".
static bool s_read_key (const char *authorization, dt_buffer_t *key)
{
    static const char scheme[] = "Bearer ";
    size_t skipped = sizeof scheme - 1;
    if (!authorization || strncasecmp (authorization, scheme, skipped) != 0) {
        return false;
    }
    authorization += skipped + strspn (authorization + skipped, " ");
    size_t bytes = strcspn (authorization, " ");
    return bytes > 0 && dt_base64_read (key, authorization, bytes) == 0;
}

// The client of a key, if it is open; with it goes one use. Under the lock.
static dt_client_t *s_find (console_clients_t *self, const dt_buffer_t *key)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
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
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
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
                            dt_client_t **to_close)
{
    pthread_mutex_lock (&self->lock);
    dt_client_t *found = s_find (self, key);
    s_place_t *room = found ? NULL : s_make_room (self);
    *to_close = client;
    if (room) {
        *to_close = s_clear (room);
        *room = (s_place_t){.client = client, .number = ++self->opened, .key = *key, .users = 1};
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
                          dt_client_t **client, char error[CONSOLE_ERROR_BYTES])
{
    dt_buffer_t key = {0};
    endpoint = endpoint ? endpoint : "";
    dt_buffer_append (&key, endpoint, strlen (endpoint) + 1);
    bool is_plain = !authorization && self->plain && atomic_load (&self->plain->clients.is_allowed);
    if (self->needs_key && !is_plain && !s_read_key (authorization, &key)) {
        snprintf (error, CONSOLE_ERROR_BYTES,
                  "a key is needed: send the client key file, base64-encoded, in the header "
                  "Authorization: Bearer");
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
        if (code == DT_SUCCESS) {
            dt_client_t *to_close;
            *client = s_keep (self, opened, &key, &to_close);
            dt_client_close (&to_close);
        }
    }
    s_wipe (&key);
    if (code == DT_SUCCESS && !*client) {
        snprintf (error, CONSOLE_ERROR_BYTES,
                  "all %d connections from the console to the cluster are in use; try again later",
                  CLIENTS_MAX);
        return DT_BUSY;
    }
    return code;
}

int console_clients_open (const console_clients_t *self, const char *authorization,
                          const dt_client_options_t *options, dt_client_t **client)
{
    if (!self->needs_key) {
        return dt_client_open (client, options, NULL, 0);
    }
    dt_buffer_t key = {0};
    char error[CONSOLE_ERROR_BYTES];
    int code = s_read_key (authorization, &key)
                   ? dt_client_open_with_key (client, options, dt_bytes (key.data, key.bytes),
                                              error, sizeof error)
                   : DT_DENIED;
    s_wipe (&key);
    return code;
}

const char *console_clients_endpoint (const console_clients_t *self)
{
    return self->endpoint;
}

uint64_t console_clients_number (console_clients_t *self, const dt_client_t *client)
{
    uint64_t number = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        number = self->places[i].client == client ? self->places[i].number : number;
    }
    pthread_mutex_unlock (&self->lock);
    return number;
}

dt_client_t *console_clients_share (console_clients_t *self, dt_client_t *client)
{
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        self->places[i].users += self->places[i].client == client;
    }
    pthread_mutex_unlock (&self->lock);
    return client;
}

void console_clients_give_back (console_clients_t *self, dt_client_t *client)
{
    int64_t now_ns = self->env->now_ns (self->env);
    dt_client_t *idle[CLIENTS_MAX] = {0};
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        s_place_t *place = &self->places[i];
        if (place->client == client) {
            place->users--;
            place->used_ns = now_ns;
        } else if (place->client && place->users == 0 && now_ns - place->used_ns > IDLE_NS) {
            idle[i] = s_clear (place);
        }
    }
    pthread_mutex_unlock (&self->lock);
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        dt_client_close (&idle[i]);
    }
}
