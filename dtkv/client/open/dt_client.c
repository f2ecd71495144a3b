#include "dtkv/client/dt_client.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_env_posix.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_types_cache.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/coordination/client_objects.h"
#include "dtkv/client/dt_client_poll.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_io.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_silence.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/request/client_word.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/key_file_posix.h"

enum { SHARED_SOCKETS_MAX = 32768 }; // of all clients that share libzmq's threads

#define SESSION_BITS_MIN       4096
#define SESSION_WINDOW_DEFAULT 1000

void dt_client_options_init (dt_client_options_t *options)
{
    *options = (dt_client_options_t){.timeout_ms = 5000,
                                     .attempt_timeout_ms = 2000,
                                     .connect_timeout_ms = 5000,
                                     .in_flight_max = 10000,
                                     .in_flight_bytes_max = 64ULL << 20,
                                     .session_ttl_ms = 60000};
}

static const char *s_check_options (const dt_client_options_t *options)
{
    if (!options->endpoints) {
        return "endpoints: none given";
    }
    if (options->name && strlen (options->name) > CLIENT_NAME_BYTES_MAX) {
        return "name: longer than 64 bytes";
    }
    if (options->timeout_ms < 1 || options->timeout_ms > CLIENT_TIMEOUT_MS_MAX) {
        return "timeout_ms: must be between 1 and 600000";
    }
    if (options->attempt_timeout_ms < 1) {
        return "attempt_timeout_ms: must not be 0";
    }
    if (options->in_flight_max < 1 || options->in_flight_max > 1000000) {
        return "in_flight_max: must be between 1 and 1000000";
    }
    if (options->in_flight_bytes_max < 1 << 20 || options->in_flight_bytes_max > 1ULL << 40) {
        return "in_flight_bytes_max: must be between 1 MiB and 1 TiB";
    }
    if (options->session &&
        (options->session_ttl_ms < 1000 || options->session_ttl_ms > 86400000)) {
        return "session_ttl_ms: must be between 1000 and 86400000";
    }
    return NULL;
}

static void s_init_slots (dt_client_t *self)
{
    self->slot_count = self->options.in_flight_max + CLIENT_RESERVED_SLOTS;
    self->slots = dt_zalloc (self->slot_count, sizeof *self->slots);
    self->due_ms = dt_zalloc (self->slot_count, sizeof *self->due_ms);
    // Answers to whom had the client's number in the loop before must find nothing.
    uint32_t generation = 1 + (uint32_t) dt_random_below (&self->random, UINT32_MAX);
    self->watch_tags = generation % CLIENT_WATCH_TAGS;
    for (uint32_t number = self->slot_count; number-- > 0;) {
        self->slots[number].generation = generation;
        atomic_init (&self->due_ms[number], CLIENT_NEVER);
        client_free_push (
            self, number < self->options.in_flight_max ? &self->shared.free : &self->reserved,
            number);
    }
    self->shared.due_ms = self->own.due_ms = self->due_ms_next = CLIENT_NEVER;
    self->own.lanes.own = true;
}

static void s_init_session (dt_client_t *self)
{
    self->session_bits = SESSION_BITS_MIN;
    while (self->session_bits < 2ULL * self->slot_count) {
        self->session_bits *= 2;
    }
    client_session_init (&self->session, self, self->options.group);
    self->session.wanted = true;
    atomic_init (&self->session_window, SESSION_WINDOW_DEFAULT);
}

static dt_client_t *s_new (const dt_client_options_t *options)
{
    dt_client_t *self = dt_zalloc (1, sizeof *self);
    dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_ERROR);
    self->process = client_process ();
    self->options = *options;
    self->object_hooks = &client_object_hooks;
    self->task.group = options->group;
    char host[64] = "";
    (void) gethostname (host, sizeof host - 1);
    snprintf (self->label, sizeof self->label, "%.40s on %s (pid %d)",
              options->name && *options->name ? options->name : program_invocation_short_name, host,
              (int) getpid ());
    self->task.client_id = options->client_id;
    // Lower ids are the numbers of principals, and do not identify an owner after a move.
    while (options->client_id == 0 && self->task.client_id <= UINT32_MAX) {
        self->task.client_id = env.entropy (&env);
    }
    dt_random_init (&self->random, env.entropy (&env));
    self->groups = dt_zalloc (CLIENT_GROUPS_MAX, sizeof *self->groups);
    atomic_init (&self->frame_bytes_max, CLIENT_FRAME_BYTES_DEFAULT);
    pthread_mutex_init (&self->lock, NULL);
    pthread_mutex_init (&self->places_lock, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->room, &attributes);
    pthread_condattr_destroy (&attributes);
    s_init_slots (self);
    s_init_session (self);
    self->timer_ms = self->task.hello_ms = CLIENT_NEVER;
    self->task.check = true;
    return self;
}

// What is left when nobody else uses it any more.
static void s_free_memory (dt_client_t *self)
{
    free (self->slots);
    free (self->due_ms);
    client_sessions_deinit (self);
    client_places_deinit (&self->places);
    client_types_forget (self);
    dt_buffer_deinit (&self->route_text);
    free (self->groups);
    free (self);
}

static void s_free (dt_client_t *self)
{
    client_lanes_deinit (&self->shared.lanes);
    client_lanes_deinit (&self->own.lanes);
    pthread_cond_destroy (&self->room);
    pthread_mutex_destroy (&self->lock);
    pthread_mutex_destroy (&self->places_lock);
    s_free_memory (self);
}

// A refusal that waiting does not change.
static bool s_is_final (const dt_client_t *self)
{
    switch (self->open_code) {
    case 0:
    case DT_TIMEOUT:
    case DT_NOT_LEADER:
    case DT_NOT_READY:
    case DT_BUSY:
    case DT_STOPPING:
    case DT_OUTCOME_UNKNOWN:
        return false;
    case DT_DENIED: // by all of them
    case DT_PROTOCOL_VERSION:
        return true;
    default:
        return self->hello_seen || self->loop->given == 1;
    }
}

// Under the lock, which is given up meanwhile. Nobody else runs a polled client yet.
static void s_wait (dt_client_t *self, int64_t deadline_ms)
{
    if (!self->loop->config.polled) {
        struct timespec until = {deadline_ms / 1000, deadline_ms % 1000 * 1000000};
        pthread_cond_timedwait (&self->room, &self->lock, &until);
        return;
    }
    pthread_mutex_unlock (&self->lock);
    int64_t left_ms = deadline_ms - client_now_ms ();
    struct pollfd loop = {.fd = self->loop->epoll, .events = POLLIN};
    (void) poll (&loop, 1, left_ms < 0 ? 0 : left_ms > 1000 ? 1000 : (int) left_ms);
    client_loop_turn (self->loop);
    pthread_mutex_lock (&self->lock);
}

static _Thread_local int s_open_reason;

int dt_client_open_reason (void)
{
    return s_open_reason;
}

static int s_wait_ready (dt_client_t *self, char *error, size_t error_bytes)
{
    int64_t deadline_ms = client_now_ms () + self->options.connect_timeout_ms;
    const int64_t last_ms = client_now_ms () + self->patience_ms;
    int code = DT_SUCCESS;
    pthread_mutex_lock (&self->lock);
    while (!self->hello_seen || (self->options.session && !atomic_load (&self->session.id))) {
        if (s_is_final (self)) {
            code = self->open_code;
            break;
        }
        const int64_t now_ms = client_now_ms ();
        if (now_ms >= deadline_ms) {
            const int64_t connecting_ms = client_silence_connecting_ms (self);
            deadline_ms = connecting_ms < last_ms ? connecting_ms : last_ms;
        }
        if (now_ms >= deadline_ms) {
            code = DT_TIMEOUT;
            break;
        }
        s_wait (self, deadline_ms);
    }
    s_open_reason = code ? self->open_reason : 0;
    if (code == DT_TIMEOUT && self->hello_seen && !s_open_reason) {
        s_open_reason = DT_REASON_NO_SESSION;
    }
    if (code && error && error_bytes) {
        const char *silence = self->hello_seen ? "cannot open a session" : "no node answered";
        snprintf (error, error_bytes, "%s", self->open_text[0] ? self->open_text : silence);
    }
    pthread_mutex_unlock (&self->lock);
    return code;
}

static int s_refuse (const char *text, char *error, size_t error_bytes)
{
    s_open_reason = 0;
    if (error && error_bytes) {
        snprintf (error, error_bytes, "%s", text);
    }
    return DT_INVALID;
}

// A client's keys, and the file that may have newer ones later.
typedef struct {
    client_secret_t secret;
    client_key_file_t file;
    void *zmq_context; // borrowed; NULL: none is given
    uint32_t patience_ms;
} s_keys_t;

// keys NULL: connections are plain.
static int s_open (dt_client_t **client_p, const dt_client_options_t *options, const s_keys_t *keys,
                   bool polled, char *error, size_t error_bytes)
{
    *client_p = NULL;
    if (error && error_bytes) {
        *error = 0;
    }
    const char *wrong = s_check_options (options);
    if (wrong) {
        return s_refuse (wrong, error, error_bytes);
    }
    client_loop_config_t config = {.name = "", .polled = polled};
    char text[400];
    if (!client_endpoints_read (&config.endpoints, options->endpoints, text, sizeof text)) {
        return s_refuse (text, error, error_bytes);
    }
    snprintf (config.name, sizeof config.name, "%s", options->name ? options->name : "");
    if (keys) {
        config.secret = keys->secret;
        config.key_file = keys->file;
        config.zmq_context = keys->zmq_context;
    }
    dt_client_t *self = s_new (options);
    self->patience_ms = keys ? keys->patience_ms : 0;
    self->options.nonblocking = options->nonblocking || polled; // who waits makes no room
    wrong = client_loops_join (&self->loop, &self->task, &config, &client_loop_hooks);
    curve_wipe (&config, sizeof config);
    // Strings of the options are the caller's and were copied.
    self->options.endpoints = self->options.name = NULL;
    if (wrong) {
        s_free (self);
        return s_refuse (wrong, error, error_bytes);
    }
    client_poke (self);
    int code = options->connect_timeout_ms ? s_wait_ready (self, error, error_bytes) : DT_SUCCESS;
    if (code) {
        dt_client_close (&self);
        return code;
    }
    *client_p = self;
    return DT_SUCCESS;
}

int dt_client_open (dt_client_t **client_p, const dt_client_options_t *options, char *error,
                    size_t error_bytes)
{
    return s_open (client_p, options, NULL, false, error, error_bytes);
}

static bool s_read_key (key_file_t *key, const dt_client_key_t *given, key_file_complaint_t *why)
{
    if (given->file) {
        return key_file_load (key, given->file, KEY_FILE_CLIENT, why) == 0;
    }
    return key_file_parse (key, given->text.data, given->text.bytes, why) == 0 &&
           key_file_check (key, KEY_FILE_CLIENT, why) == 0;
}

static void s_take_keys (s_keys_t *keys, const key_file_t *key, const dt_client_key_t *given,
                         const client_open_key_t *follows)
{
    client_secret_take (&keys->secret, key);
    if (given->file) {
        client_key_file_init (&keys->file, given->file, false);
    } else if (follows) {
        // The text may be older than the file. If the file is unusable just now, the text serves.
        key_file_complaint_t why;
        client_key_file_init (&keys->file, follows->file, follows->cluster_keys_only);
        (void) client_key_file_read (&keys->file, &keys->secret, &why);
    }
}

// follows: the file that a key given as text came from; NULL: none.
static int s_open_with (dt_client_t **client_p, const dt_client_options_t *options,
                        const dt_client_key_t *given, const client_open_key_t *follows, bool polled,
                        char *error, size_t error_bytes)
{
    dt_client_options_t own = *options;
    key_file_t key;
    key_file_complaint_t why;
    int code;
    *client_p = NULL;
    if (!s_read_key (&key, given, &why)) {
        code = s_refuse (why.text, error, error_bytes);
    } else if (!curve_zmq_exists ()) {
        code = s_refuse ("the libzmq of this system cannot encrypt: it was built without CURVE",
                         error, error_bytes);
    } else {
        own.endpoints = !own.endpoints && *key.endpoints ? key.endpoints : own.endpoints;
        s_keys_t keys = {.zmq_context = follows ? follows->threads : NULL,
                         .patience_ms = follows ? follows->patience_ms : 0};
        s_take_keys (&keys, &key, given, follows);
        code = s_open (client_p, &own, &keys, polled, error, error_bytes);
        curve_wipe (&keys.secret, sizeof keys.secret);
    }
    key_file_wipe (&key);
    return code;
}

int dt_client_open_with_key_file (dt_client_t **client_p, const dt_client_options_t *options,
                                  const char *key_file, char *error, size_t error_bytes)
{
    const dt_client_key_t given = {.file = key_file};
    return s_open_with (client_p, options, &given, NULL, false, error, error_bytes);
}

int dt_client_open_with_key (dt_client_t **client_p, const dt_client_options_t *options,
                             dt_bytes_t text, char *error, size_t error_bytes)
{
    const dt_client_key_t given = {.text = text};
    return s_open_with (client_p, options, &given, NULL, false, error, error_bytes);
}

int client_open_following (dt_client_t **client_p, const dt_client_options_t *options,
                           const client_open_key_t *key, char *error, size_t error_bytes)
{
    if (key->is_plain) {
        const s_keys_t none = {.patience_ms = key->patience_ms};
        return s_open (client_p, options, &none, key->polled, error, error_bytes);
    }
    const dt_client_key_t given = {.text = key->text};
    return s_open_with (client_p, options, &given, key, key->polled, error, error_bytes);
}

int dt_client_open_polled (dt_client_t **client_p, const dt_client_options_t *options,
                           const dt_client_key_t *key, char *error, size_t error_bytes)
{
    return key ? s_open_with (client_p, options, key, NULL, true, error, error_bytes)
               : s_open (client_p, options, NULL, true, error, error_bytes);
}

int dt_client_fd (const dt_client_t *self)
{
    return !client_is_inherited (self->process) && self->loop->config.polled ? self->loop->epoll
                                                                             : -1;
}

int dt_client_run (dt_client_t *self)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    if (!self->loop->config.polled) {
        return client_refuse (
            DT_INVALID, "dt_client_run needs a client that was opened with dt_client_open_polled");
    }
    if (client_on_io_thread (self) || client_in_batch (self)) {
        return client_refuse (
            DT_INVALID, "dt_client_run cannot be called in the client's callbacks or in a batch");
    }
    client_loop_turn (self->loop);
    return DT_SUCCESS;
}

void dt_client_close (dt_client_t **client_p)
{
    dt_client_t *self = *client_p;
    if (!self) {
        return;
    }
    if (client_is_inherited (self->process)) {
        // Its sockets and what they hold on to stay as they are.
        s_free_memory (self);
        *client_p = NULL;
        return;
    }
    dt_client_batch_flush (self); // if the caller forgot
    _Atomic (uint32_t) closed = 0;
    pthread_mutex_lock (&self->lock);
    self->closing = true;
    self->closed = &closed;
    pthread_cond_broadcast (&self->room);
    client_poke (
        self); // before the loop can see that it is to end, as nobody may poke it after that
    pthread_mutex_unlock (&self->lock);
    if (client_on_io_thread (self)) {
        // In a callback of another client of the loop it may be.
        dt_assert (!self->calling && !self->loop->config.polled);
        client_io_run (self);
    } else if (self->loop->config.polled) {
        client_loop_turn (self->loop);
    }
    client_word_wait (&closed);
    client_loops_leave (self->loop, &self->task);
    s_free (self);
    *client_p = NULL;
}

size_t dt_client_groups (dt_client_t *self, uint32_t *groups, size_t groups_max)
{
    if (client_is_inherited (self->process)) {
        return 0;
    }
    bool entered = client_enter (self);
    size_t count = self->group_count;
    size_t copied = count < groups_max ? count : groups_max;
    if (copied) {
        memcpy (groups, self->groups, copied * sizeof *groups);
    }
    client_exit (self, entered);
    return count;
}

void dt_client_stats (dt_client_t *self, dt_client_stats_t *stats)
{
    if (client_is_inherited (self->process)) {
        *stats = (dt_client_stats_t){0};
        return;
    }
    bool entered = client_enter (self);
    *stats = self->stats;
    client_exit (self, entered);
}

uint64_t dt_client_writes (const dt_client_t *self)
{
    return atomic_load_explicit (&self->writes, memory_order_relaxed);
}

uint64_t dt_client_session_id (dt_client_t *self)
{
    return atomic_load_explicit (&self->session.id, memory_order_relaxed);
}

void dt_client_read_at (dt_client_t *self, uint32_t node)
{
    atomic_store_explicit (&self->read_at, node, memory_order_relaxed);
}

void client_open_let_others_wait (dt_client_t *self)
{
    self->others_may_wait = true;
}

void client_open_set_patience (dt_client_t *self, uint32_t patience_ms)
{
    atomic_store (&self->patience_ms, patience_ms);
}

void client_open_wait_in_line (dt_client_t *self, bool is_on)
{
    atomic_store (&self->waits_in_line, is_on);
}

void client_open_hurry (dt_client_t *self)
{
    client_expire_soon (self);
}

uint32_t client_open_group_of (dt_client_t *self, dt_bytes_t path)
{
    return client_route_of (self, path);
}

bool client_open_is_refused (const dt_client_t *self)
{
    return client_links_refuse_key (self->loop);
}

client_open_threads_t *client_open_threads_new (void)
{
    void *context = zmq_ctx_new ();
    if (context) { // Each connection takes three sockets, and the default is 1023.
        (void) zmq_ctx_set (context, ZMQ_MAX_SOCKETS, SHARED_SOCKETS_MAX);
    }
    return context;
}

void client_open_threads_destroy (client_open_threads_t **self_p)
{
    while (*self_p && zmq_ctx_term (*self_p) != 0 && errno == EINTR) {
    }
    *self_p = NULL;
}

const char *client_open_connection_limit (const dt_client_t *self)
{
    for (uint32_t i = 0; i < self->loop->link_count; i++) {
        if (self->loop->links[i].failures == 0) {
            return NULL;
        }
    }
    const client_link_t *limited = client_links_limited (self->loop);
    return limited ? limited->limit : NULL;
}
