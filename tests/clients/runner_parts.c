// What lasts from one call to another: clients, their locks and watches.

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/dt_client_watch.h"
#include "tests/clients/runner.h"

enum {
    NAME_BYTES = 64,
    PARTS_MAX = 64, // at a time
};

typedef enum {
    PART_CLIENT,
    PART_LOCK,
    PART_WATCH,
} part_kind_t;

// Something that lasts from one call to another.
typedef struct {
    part_kind_t kind;
    char client[NAME_BYTES];
    char name[NAME_BYTES]; // path of a lock, name of a watch
    dt_client_t *open;     // PART_CLIENT
    runner_reader_t read;  // PART_CLIENT
    runner_worker_t work;  // PART_CLIENT
    dt_producer_t *named;  // PART_CLIENT
    dt_lock_t *lock;       // PART_LOCK
    int lost;              // why the lock was lost; 0: it was not
    dt_watch_t *watch;     // PART_WATCH
    json_t *changes;       // came and were not asked for yet
    bool is_by_write;
} part_t;

static pthread_mutex_t s_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t s_lost = PTHREAD_COND_INITIALIZER; // a lock was
static part_t *s_parts[PARTS_MAX];

// Find a client's part by kind and name; NULL: there is none. The mutex is held.
static part_t **s_find (part_kind_t kind, const char *client, const char *name)
{
    for (size_t i = 0; i < PARTS_MAX; i++) {
        part_t *part = s_parts[i];
        if (part && part->kind == kind && !strcmp (part->client, client) &&
            !strcmp (part->name, name)) {
            return &s_parts[i];
        }
    }
    return NULL;
}

static part_t *s_part (const call_t *self, part_kind_t kind, const char *name)
{
    pthread_mutex_lock (&s_mutex);
    part_t **found = s_find (kind, runner_word (self, "client"), name);
    part_t *part = found ? *found : NULL;
    pthread_mutex_unlock (&s_mutex);
    return part;
}

static part_t *s_part_new (const call_t *self, part_kind_t kind, const char *name)
{
    part_t *part = calloc (1, sizeof *part);
    part->kind = kind;
    snprintf (part->client, sizeof part->client, "%s", runner_word (self, "client"));
    snprintf (part->name, sizeof part->name, "%s", name);
    return part;
}

static int s_part_keep (part_t *part)
{
    pthread_mutex_lock (&s_mutex);
    size_t i = 0;
    while (i < PARTS_MAX && s_parts[i]) {
        i++;
    }
    if (i < PARTS_MAX) {
        s_parts[i] = part;
    }
    pthread_mutex_unlock (&s_mutex);
    return i < PARTS_MAX ? DT_SUCCESS : DT_BUSY;
}

static void s_part_end (part_t *part)
{
    dt_lock_destroy (&part->lock);
    dt_watch_destroy (&part->watch);
    (void) runner_worker_close (&part->work);
    dt_producer_close (&part->named);
    dt_reader_close (&part->read.reader);
    dt_client_close (&part->open);
    json_decref (part->changes);
    free (part);
}

// End the parts of a client: all, or those of one kind and name.
static void s_drop (const char *client, const part_kind_t *kind, const char *name)
{
    for (size_t i = PARTS_MAX; i-- > 0;) { // what was made last goes first
        pthread_mutex_lock (&s_mutex);
        part_t *part = s_parts[i];
        bool drop = part && !strcmp (part->client, client) &&
                    (!kind || (part->kind == *kind && !strcmp (part->name, name)));
        if (drop) {
            s_parts[i] = NULL;
        }
        pthread_mutex_unlock (&s_mutex);
        if (drop) {
            s_part_end (part);
        }
    }
}

dt_client_t *runner_client (const call_t *self)
{
    part_t *client = s_part (self, PART_CLIENT, "");
    return client ? client->open : NULL;
}

runner_reader_t *runner_reader (const call_t *self)
{
    return &s_part (self, PART_CLIENT, "")->read;
}

runner_worker_t *runner_worker (const call_t *self)
{
    return &s_part (self, PART_CLIENT, "")->work;
}

dt_producer_t **runner_producer (const call_t *self)
{
    return &s_part (self, PART_CLIENT, "")->named;
}

int call_open (call_t *self)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    char endpoints[1024] = "";
    size_t i;
    json_t *endpoint;
    json_array_foreach (runner_argument (self, "endpoints"), i, endpoint)
    {
        size_t used = strlen (endpoints);
        snprintf (endpoints + used, sizeof endpoints - used, "%s%s", i ? "," : "",
                  json_string_value (endpoint));
    }
    options.endpoints = endpoints;
    options.session = true;
    options.timeout_ms = (uint32_t) runner_integer (self, "timeout_ms");
    options.session_ttl_ms = (uint32_t) runner_integer (self, "session_ttl_ms");
    options.connect_timeout_ms = 30000;
    part_t *part = s_part_new (self, PART_CLIENT, "");
    const char *key_file = runner_word (self, "key_file");
    int code = *key_file ? dt_client_open_with_key_file (&part->open, &options, key_file,
                                                         self->says, sizeof self->says)
                         : dt_client_open (&part->open, &options, self->says, sizeof self->says);
    if (!code) {
        code = s_part_keep (part);
    }
    if (code) {
        s_part_end (part);
    }
    return code;
}

int call_close (call_t *self)
{
    s_drop (runner_word (self, "client"), NULL, NULL);
    return DT_SUCCESS;
}

// Locks ----------------------------------------------------------------------------------------------

static void s_on_lock (void *user, dt_lock_t *lock, const dt_lock_event_t *event)
{
    (void) lock;
    part_t *part = user;
    if (event->kind == DT_LOCK_EVENT_LOST) {
        pthread_mutex_lock (&s_mutex);
        part->lost = event->code;
        pthread_cond_broadcast (&s_lost);
        pthread_mutex_unlock (&s_mutex);
    }
}

int call_lock (call_t *self, dt_bytes_t path)
{
    const char *name = runner_word (self, "path");
    part_t *part = s_part (self, PART_LOCK, name);
    if (!part) {
        part = s_part_new (self, PART_LOCK, name);
        dt_lock_options_t options = {.path = path,
                                     .lease_ms = (uint32_t) runner_integer (self, "lease_ms"),
                                     .callback = s_on_lock,
                                     .user = part};
        int code = dt_lock_new (&part->lock, self->client, &options);
        code = code ? code : s_part_keep (part);
        if (code) {
            s_part_end (part);
            return code;
        }
    }
    part->lost = 0;
    int code = dt_lock_acquire (part->lock, runner_integer (self, "wait_ms"));
    runner_give (self, "token", runner_digits (dt_lock_token (part->lock)));
    return code;
}

int call_held (call_t *self)
{
    part_t *part = s_part (self, PART_LOCK, runner_word (self, "path"));
    runner_give (self, "held", json_boolean (part && dt_lock_held (part->lock)));
    return DT_SUCCESS;
}

int call_lost (call_t *self)
{
    part_t *part = s_part (self, PART_LOCK, runner_word (self, "path"));
    if (!part) {
        return DT_INVALID;
    }
    pthread_mutex_lock (&s_mutex);
    while (!part->lost) {
        pthread_cond_wait (&s_lost, &s_mutex);
    }
    pthread_mutex_unlock (&s_mutex);
    return DT_SUCCESS;
}

int call_unlock (call_t *self)
{
    part_t *part = s_part (self, PART_LOCK, runner_word (self, "path"));
    return part ? dt_lock_release (part->lock) : DT_INVALID;
}

// Watches --------------------------------------------------------------------------------------------

// Something was missed: the state follows.
static void s_take_gap (part_t *part)
{
    json_array_append_new (part->changes, json_pack ("[s]", "gap"));
    (void) dt_watch_restart (part->watch);
}

int call_watch (call_t *self, dt_bytes_t path)
{
    part_t *part = s_part_new (self, PART_WATCH, runner_word (self, "name"));
    part->changes = json_array ();
    bool previous = json_is_true (runner_argument (self, "previous"));
    const char *cursor = runner_argument (self, "cursor") ? runner_word (self, "cursor") : NULL;
    part->is_by_write = json_is_true (runner_argument (self, "by_write"));
    dt_watch_options_t options = {.path = path,
                                  .depth = json_is_true (runner_argument (self, "children"))
                                               ? DT_WATCH_CHILDREN
                                               : DT_WATCH_SUBTREE,
                                  .filters = previous ? DT_WATCH_PREVIOUS : 0,
                                  .initial = json_is_true (runner_argument (self, "initial")),
                                  .resume = runner_argument (self, "after") != NULL,
                                  .after_index = runner_integer (self, "after")};
    dt_watch_event_t event;
    const json_t *ends = runner_argument (self, "range");
    dt_range_t range = runner_range (ends);
    int code = ends ? dt_watch_range_resume (&part->watch, self->client, &options, &range, cursor)
                    : dt_watch_resume (&part->watch, self->client, &options, cursor);
    runner_range_free (&range);
    code = code ? code : dt_watch_next (part->watch, DT_WATCH_FOREVER, &event);
    if (!code && event.kind == DT_WATCH_ENDED) {
        code = event.code;
    } else if (!code && event.kind == DT_WATCH_GAP) {
        s_take_gap (part);
    }
    code = code ? code : s_part_keep (part);
    if (code) {
        s_part_end (part);
    }
    return code;
}

static void s_note_changes (json_t *list, const dt_watch_event_t *event)
{
    dt_iterator_t changes = event->changes;
    dt_watch_change_t change;
    while (dt_watch_change_next (&changes, &change)) {
        json_t *item = json_array ();
        json_array_append_new (item, json_string (change.removed ? "remove" : "put"));
        json_array_append_new (item, runner_text (change.path));
        if (!change.removed) {
            json_array_append_new (item, runner_value (&change.node));
        }
        json_array_append_new (list, item);
    }
}

int call_changes (call_t *self)
{
    part_t *part = s_part (self, PART_WATCH, runner_word (self, "name"));
    size_t count = runner_integer (self, "count");
    if (!part) {
        return DT_INVALID;
    }
    while (json_array_size (part->changes) < count) {
        dt_watch_event_t event;
        int code = dt_watch_next (part->watch, DT_WATCH_FOREVER, &event);
        if (code || event.kind == DT_WATCH_ENDED) {
            return code ? code : event.code;
        }
        if (event.kind == DT_WATCH_CHANGES && part->is_by_write) {
            json_t *write = json_array ();
            s_note_changes (write, &event);
            json_array_append_new (part->changes, write);
        } else if (event.kind == DT_WATCH_CHANGES || event.kind == DT_WATCH_STATE) {
            s_note_changes (part->changes, &event);
        } else if (event.kind == DT_WATCH_STATE_END) {
            json_array_append_new (part->changes, json_pack ("[s]", "complete"));
        } else if (event.kind == DT_WATCH_GAP) {
            s_take_gap (part);
        }
    }
    json_t *taken = json_array ();
    for (size_t i = 0; i < count; i++) {
        json_array_append (taken, json_array_get (part->changes, 0));
        json_array_remove (part->changes, 0);
    }
    runner_give (self, "changes", taken);
    return DT_SUCCESS;
}

int call_position (call_t *self)
{
    part_t *part = s_part (self, PART_WATCH, runner_word (self, "name"));
    char cursor[4096];
    if (!part || dt_watch_cursor (part->watch, cursor, sizeof cursor) >= sizeof cursor) {
        return DT_INVALID;
    }
    runner_give (self, "cursor", *cursor ? json_string (cursor) : json_null ());
    return DT_SUCCESS;
}

int call_unwatch (call_t *self)
{
    const part_kind_t watch = PART_WATCH;
    s_drop (runner_word (self, "client"), &watch, runner_word (self, "name"));
    return DT_SUCCESS;
}
