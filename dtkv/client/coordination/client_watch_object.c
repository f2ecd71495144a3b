// dt_watch_t: the functions that a user's thread calls (client_watch_io.h).

#include <stdio.h>

#include "base/dt_memory.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/coordination/client_watch_io.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_body.h"

enum {
    WINDOW_BYTES = 1 << 20,
    WINDOW_BYTES_MIN = 4096,
    WINDOW_BYTES_MAX = 8 << 20,
    STALE_MS = 3000,
    PATH_BYTES_MAX = 65535,
};

#define FOREVER_MS (UINT64_C (100) * 365 * 86400 * 1000)

void client_watch_pause (dt_watch_t *self, bool is_paused)
{
    if (self->is_paused && !is_paused) {
        self->resumes = true;
        client_watch_poke (self->client, self, false);
    }
    self->is_paused = is_paused;
}

void client_watch_weigh (dt_watch_t *self, client_watch_weigh_fn *weigh)
{
    self->weigh = weigh;
}

static bool s_are_valid (const dt_watch_options_t *options)
{
    return (options->path.data || options->path.bytes == 0) &&
           options->path.bytes <= PATH_BYTES_MAX && options->depth <= DT_WATCH_CHILDREN &&
           (options->filters & ~(uint32_t) DT_WATCH_MOVES) < 2 * DT_WATCH_PREVIOUS &&
           (options->window_bytes == 0 || (options->window_bytes >= WINDOW_BYTES_MIN &&
                                           options->window_bytes <= WINDOW_BYTES_MAX));
}

// Under mutex.
static int s_wait (dt_watch_t *self, uint64_t wait_ms, dt_watch_event_t *event)
{
    int64_t until_ms = client_now_ms () + (int64_t) (wait_ms < FOREVER_MS ? wait_ms : FOREVER_MS);
    struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    int code = DT_SUCCESS;
    while (code == DT_SUCCESS && !client_watch_take (self, event)) {
        if (self->events.last.code != 0 && self->events.last.kind == DT_WATCH_ENDED) {
            code = DT_CLOSED;
        } else if (client_now_ms () >= until_ms) {
            code = DT_TIMEOUT;
        } else if (!client_watch_hasten (self)) { // the node may wait for word that the last event was taken
            pthread_cond_timedwait (&self->changed, &self->mutex, &until);
        }
    }
    return code;
}

// Wait until a new watch has begun or ended, and otherwise destroy it.
static int s_await (dt_watch_t **self_p, dt_client_t *client)
{
    dt_watch_t *self = *self_p;
    pthread_mutex_lock (&self->mutex);
    int code = s_wait (self, client->options.timeout_ms, &self->first);
    code = code == DT_SUCCESS && self->first.kind == DT_WATCH_AWAY ? self->first.code : code;
    self->has_first = code == DT_SUCCESS;
    self->is_awaited = code != DT_SUCCESS;
    pthread_mutex_unlock (&self->mutex);
    if (code != DT_SUCCESS) {
        dt_watch_destroy (self_p);
        return client_refuse (code, "no node has begun to serve the watch; try again");
    }
    client_watch_poke (client, self, false);
    return DT_SUCCESS;
}

// range NULL: of the path's children all. cursor NULL: the options say where it begins.
static int s_new (dt_watch_t **watch_p, dt_client_t *client, const dt_watch_options_t *options,
                  const dt_range_t *range, const char *cursor, bool may_wait)
{
    *watch_p = NULL;
    if (client_is_inherited (client->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    if (!s_are_valid (options)) {
        return client_refuse (
            DT_INVALID,
            "invalid watch options: the path may have at most 65535 bytes, window_bytes must be 0 "
            "or 4096 to 8388608, and depth and filters must be valid");
    }
    client_parts_t parts = {0};
    if (cursor && (!client_cursor_read (&parts, options->path, cursor) ||
                   (parts.count > 1 && (options->filters & DT_WATCH_MOVES)))) {
        client_parts_deinit (&parts);
        return client_refuse (DT_INVALID,
                              "invalid cursor: it must be an index or come from dt_watch_cursor, and "
                              "must have only one group for a watch with DT_WATCH_MOVES");
    }
    dt_watch_options_t filled = *options;
    filled.window_bytes = options->window_bytes ? options->window_bytes : WINDOW_BYTES;
    filled.stale_ms = options->stale_ms ? options->stale_ms : STALE_MS;
    dt_watch_t *self = dt_zalloc (1, sizeof *self);
    self->callback = options->callback;
    self->process = client->process;
    self->user = options->user;
    const bool stays = options->group != 0 && options->group != client->options.group;
    self->group = stays ? options->group : client_route_of (client, options->path);
    self->client = client;
    self->number = CLIENT_WATCH_NO_NUMBER;
    pthread_mutex_init (&self->mutex, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->changed, &attributes);
    pthread_condattr_destroy (&attributes);
    client_watch_events_init (&self->events, &filled, range, &parts);
    self->events.stays = stays;
    // A state or a position covers what is written before the watch begins.
    const bool waits = may_wait && !cursor && !options->initial && !options->resume &&
                       client_may_wait (client) == 0;
    self->is_awaited = waits;
    *watch_p = self; // before the callback can run
    client_watch_poke (client, self, false);
    return waits ? s_await (watch_p, client) : DT_SUCCESS;
}

static bool s_is_valid_range (const dt_range_t *range, const dt_watch_options_t *options)
{
    return client_bytes_valid (range->from) && range->from.bytes <= PATH_BYTES_MAX &&
           (range->to_end ||
            (client_bytes_valid (range->to) && range->to.bytes <= PATH_BYTES_MAX)) &&
           options->depth != DT_WATCH_NODE;
}

int dt_watch_new (dt_watch_t **watch_p, dt_client_t *client, const dt_watch_options_t *options)
{
    return s_new (watch_p, client, options, NULL, NULL, true);
}

static int s_new_ranged (dt_watch_t **watch_p, dt_client_t *client,
                         const dt_watch_options_t *options, const dt_range_t *range,
                         const char *cursor)
{
    if (!range || !s_is_valid_range (range, options)) {
        *watch_p = NULL;
        return client_refuse (DT_INVALID,
                              "invalid range watch: the range must not be NULL, each bound may "
                              "have at most 65535 bytes, and the depth must not be DT_WATCH_NODE");
    }
    return s_new (watch_p, client, options, range, cursor, true);
}

int client_watch_start (dt_watch_t **watch_p, dt_client_t *client,
                        const dt_watch_options_t *options, const dt_range_t *range,
                        const char *cursor)
{
    return range && !s_is_valid_range (range, options)
               ? s_new_ranged (watch_p, client, options, range, cursor)
               : s_new (watch_p, client, options, range, cursor, false);
}

int dt_watch_range_new (dt_watch_t **watch_p, dt_client_t *client,
                        const dt_watch_options_t *options, const dt_range_t *range)
{
    return s_new_ranged (watch_p, client, options, range, NULL);
}

int dt_watch_resume (dt_watch_t **watch_p, dt_client_t *client, const dt_watch_options_t *options,
                     const char *cursor)
{
    return s_new (watch_p, client, options, NULL, cursor, true);
}

int dt_watch_range_resume (dt_watch_t **watch_p, dt_client_t *client,
                           const dt_watch_options_t *options, const dt_range_t *range,
                           const char *cursor)
{
    return s_new_ranged (watch_p, client, options, range, cursor);
}

void dt_watch_destroy (dt_watch_t **self_p)
{
    dt_watch_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    if (client_is_inherited (self->process)) {
        return;
    }
    pthread_mutex_lock (&self->mutex);
    dt_client_t *client = self->client;
    bool own = client && client_on_io_thread (client);
    self->mute = true;
    bool left = client && self->telling && client_leave_batch (client, &self->mutex);
    while (self->telling && !own) {
        pthread_cond_wait (&self->changed, &self->mutex);
    }
    pthread_mutex_unlock (&self->mutex);
    if (client) {
        client_watch_poke (client, self, true); // the I/O thread frees it
    } else {
        client_watch_free (self);
    }
    if (left) {
        dt_client_batch_begin (client);
    }
}

int dt_watch_next (dt_watch_t *self, uint64_t wait_ms, dt_watch_event_t *event)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    pthread_mutex_lock (&self->mutex);
    dt_client_t *client = self->client;
    int code = self->callback
                   ? client_refuse (DT_INVALID,
                                    "dt_watch_next cannot be used on a watch that has a callback")
               : client ? client_may_wait (client)
                        : DT_SUCCESS;
    code = code ? code : s_wait (self, wait_ms, event);
    client_watch_hasten (self);
    pthread_mutex_unlock (&self->mutex);
    return code;
}

int dt_watch_restart (dt_watch_t *self)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    pthread_mutex_lock (&self->mutex);
    bool restarts = client_watch_events_restart (&self->events);
    dt_client_t *client = self->client;
    pthread_mutex_unlock (&self->mutex);
    if (restarts && client) {
        client_watch_poke (client, self, false);
    }
    return restarts
               ? DT_SUCCESS
               : client_refuse (DT_INVALID,
                                "a watch can be restarted only after it has reported DT_WATCH_GAP");
}

void dt_watch_ask (dt_watch_t *self)
{
    if (client_is_inherited (self->process)) {
        return;
    }
    pthread_mutex_lock (&self->mutex);
    client_watch_events_ask (&self->events);
    client_watch_hasten (self);
    pthread_mutex_unlock (&self->mutex);
}

uint64_t client_watch_confirm (dt_watch_t *self)
{
    pthread_mutex_lock (&self->mutex);
    const uint64_t number = client_watch_events_confirm (&self->events);
    client_watch_hasten (self);
    pthread_mutex_unlock (&self->mutex);
    return number;
}

uint64_t client_watch_confirm_start (dt_watch_t *self)
{
    pthread_mutex_lock (&self->mutex);
    const uint64_t number = ++self->events.asked;
    pthread_mutex_unlock (&self->mutex);
    return number;
}

uint64_t client_watch_confirmed (dt_watch_t *self)
{
    pthread_mutex_lock (&self->mutex);
    const uint64_t number = self->events.merge.parts.count > 1 ? self->events.confirmed : UINT64_MAX;
    pthread_mutex_unlock (&self->mutex);
    return number;
}

uint64_t client_watch_answered (dt_watch_t *self)
{
    pthread_mutex_lock (&self->mutex);
    const uint64_t number = self->events.confirmed;
    pthread_mutex_unlock (&self->mutex);
    return number;
}

void client_watch_write_cursor (dt_watch_t *self, dt_buffer_t *out)
{
    pthread_mutex_lock (&self->mutex);
    const size_t before = out->bytes;
    client_merge_write_cursor (&self->events.merge, out);
    client_cursor_write_cluster (out->bytes > before ? self->events.cluster : 0, out);
    pthread_mutex_unlock (&self->mutex);
}

size_t dt_watch_cursor (dt_watch_t *self, char *text, size_t text_bytes)
{
    dt_buffer_t cursor = {0};
    if (!client_is_inherited (self->process)) {
        client_watch_write_cursor (self, &cursor);
    }
    const size_t bytes = cursor.bytes;
    // A cursor that is cut short could be a valid one for another position.
    (void) snprintf (text, text_bytes, "%.*s", bytes < text_bytes ? (int) bytes : 0,
                     bytes > 0 ? (const char *) cursor.data : "");
    dt_buffer_deinit (&cursor);
    return bytes;
}

const char *dt_watch_message (dt_watch_t *self, char *text, size_t text_bytes)
{
    if (client_is_inherited (self->process)) {
        (void) snprintf (text, text_bytes, "%s", "");
        return text;
    }
    pthread_mutex_lock (&self->mutex);
    (void) snprintf (text, text_bytes, "%s", client_watch_events_message (&self->events));
    pthread_mutex_unlock (&self->mutex);
    return text;
}

void dt_watch_status (dt_watch_t *self, dt_watch_status_t *status)
{
    if (client_is_inherited (self->process)) {
        *status = (dt_watch_status_t){.code = DT_CLOSED};
        return;
    }
    pthread_mutex_lock (&self->mutex);
    client_watch_events_status (&self->events, status);
    pthread_mutex_unlock (&self->mutex);
}
