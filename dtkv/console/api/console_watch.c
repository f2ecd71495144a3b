// console_watch - changes as server-sent events, for EventSource and curl -N.
//
// An event's id is GROUP.INDEX: an index alone would mean something else once the subtree lives in
// another group.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/console/api/console_path.h"
#include "dtkv/console/api/console_routes.h"

enum {
    WINDOW_BYTES = 256 * 1024,
    QUIET_S = 10, // then it says that it is still there
};

typedef struct {
    const dt_env_t *env;
    console_clients_t *clients;
    atomic_uint *watches;
    pthread_mutex_t *encoding; // Borrowed; see console_call_t.
    dt_client_t *client;
    uint64_t expires_ms; // Of the caller's token, or 0.
    int64_t checked_ns;  // When the token was last found not to be revoked.
    dt_watch_t *watch;
    dt_buffer_t path;
    uint32_t group;   // where the path lives
    uint64_t index;   // up to which everything was told
    int64_t spoke_ns; // when something was sent last
    bool names;       // without values
    bool has_begun;   // a node has served the watch
} s_stream_t;

// --- events --------------------------------------------------------------------------------------

static int s_append (const char *text, size_t bytes, void *buffer)
{
    dt_buffer_append (buffer, text, bytes);
    return 0;
}

static void s_say_id (s_stream_t *self, dt_buffer_t *out)
{
    if (self->index > 0) {
        dt_buffer_printf (out, "id: %" PRIu32 ".%" PRIu64 "\n", self->group, self->index);
    }
}

static void s_say (s_stream_t *self, const char *event, json_t *data, dt_buffer_t *out)
{
    s_say_id (self, out);
    dt_buffer_printf (out, "event: %s\ndata: ", event);
    (void) json_dump_callback (data, s_append, out, 0);
    dt_buffer_append (out, "\n\n", 2);
    json_decref (data);
}

static json_t *s_show_change (const s_stream_t *self, const dt_watch_change_t *change)
{
    const dt_node_t *node = change->has_node ? &change->node : NULL;
    json_t *shown = node ? console_json_node (change->path, node, !self->names, UINT64_MAX)
                         : console_json_key (change->path, false);
    if (change->removed) {
        json_object_set_new (shown, "removed", json_true ());
    } else if (change->created) {
        json_object_set_new (shown, "created", json_true ());
    }
    if (change->has_previous) {
        json_object_set_new (
            shown, "previous",
            console_json_node (change->path, &change->previous, !self->names, UINT64_MAX));
    }
    return shown;
}

static json_t *s_show_changes (const s_stream_t *self, const dt_watch_event_t *event)
{
    json_t *list = json_array ();
    dt_iterator_t changes = event->changes;
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        json_array_append_new (list, s_show_change (self, &change));
    }
    return json_pack ("{s:I, s:o}", "index", (json_int_t) event->index, "changes", list);
}

// One watch at a time, because a large change takes several times its size meanwhile.
static void s_say_changes (s_stream_t *self, const char *name, const dt_watch_event_t *event,
                           dt_buffer_t *out)
{
    pthread_mutex_lock (self->encoding);
    s_say (self, name, s_show_changes (self, event), out);
    pthread_mutex_unlock (self->encoding);
}

static json_t *s_show_index (const char *name, uint64_t index)
{
    return json_pack ("{s:I}", name, (json_int_t) index);
}

// Nodes tell a watch no more than its code, unless it is over a limit.
static json_t *s_show_error (const s_stream_t *self, int code)
{
    if (code == DT_TOO_MANY_WATCHES) {
        char text[DT_WATCH_MESSAGE_BYTES];
        return console_json_error (code, 0, DT_OUTCOME_NOT_DONE,
                                   dt_text (dt_watch_message (self->watch, text, sizeof text)));
    }
    const char *needs = self->names ? "needs list on it or above" : "needs watch on it or above";
    const bool is_denied = code == DT_DENIED;
    return console_json_error (code, is_denied ? DT_REASON_NO_PERMISSION : 0, DT_OUTCOME_NOT_DONE,
                               dt_text (is_denied ? needs : ""));
}

static void s_find_group (s_stream_t *self)
{
    self->group = console_group_of (self->client, dt_bytes (self->path.data, self->path.bytes));
}

// What came in between is lost: say so, and go on with the state as it is.
static void s_miss (s_stream_t *self, uint64_t after, int code, dt_buffer_t *out)
{
    self->index = 0;
    s_say (self, "missed", s_show_index ("after", after), out);
    if (code == DT_MOVED) {
        s_find_group (self);
    }
}

// False: it was the last event.
static bool s_tell (s_stream_t *self, const dt_watch_event_t *event, dt_buffer_t *out)
{
    switch (event->kind) {
    case DT_WATCH_READY:
        self->has_begun = true;
        if (self->index > 0) { // It was live before, and may have followed its subtree.
            s_find_group (self);
        }
        self->index = event->index;
        s_say (self, "ready", s_show_index ("index", event->index), out);
        break;
    case DT_WATCH_CHANGES:
        // While a state comes the index says nothing yet.
        self->index = self->index > 0 ? event->index : 0;
        s_say_changes (self, "change", event, out);
        break;
    case DT_WATCH_STATE_BEGIN:
        self->index = 0;
        s_say (self, "begin", json_object (), out);
        break;
    case DT_WATCH_STATE:
        s_say_changes (self, "state", event, out);
        break;
    case DT_WATCH_STATE_END:
        self->index = event->index;
        s_say (self, "end", s_show_index ("index", event->index), out);
        break;
    case DT_WATCH_PROGRESS:
        self->index = event->index;
        break;
    case DT_WATCH_AWAY:
        if (event->code == DT_TOO_MANY_WATCHES && !self->has_begun) {
            s_say (self, "ended", s_show_error (self, event->code), out);
            return false;
        }
        s_say (self, "away", s_show_error (self, event->code), out);
        break;
    case DT_WATCH_GAP:
        s_miss (self, event->index, event->code, out);
        return dt_watch_restart (self->watch) == DT_SUCCESS;
    case DT_WATCH_ENDED:
        s_say (self, "ended", s_show_error (self, event->code), out);
        return false;
    }
    return true;
}

// --- the stream ----------------------------------------------------------------------------------

// Why the caller's token is no longer valid, or NULL.
static const char *s_check_token (s_stream_t *self)
{
    if (self->expires_ms == 0) {
        return NULL;
    }
    if ((uint64_t) self->env->wall_ms (self->env) >= self->expires_ms) {
        return "the token has expired; resume the watch with a new one";
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns - self->checked_ns < INT64_C (2000000000)) {
        return NULL;
    }
    self->checked_ns = now_ns;
    return console_credential_is_revoked (self->client) ? "the token has been revoked" : NULL;
}

static bool s_next (void *argument, uint32_t wait_ms, dt_buffer_t *piece)
{
    s_stream_t *self = argument;
    dt_watch_event_t event;
    int code = dt_watch_next (self->watch, wait_ms, &event);
    const char *why = s_check_token (self);
    if (why) {
        s_say (self, "ended", console_json_error (DT_DENIED, 0, DT_OUTCOME_NOT_DONE, dt_text (why)),
               piece);
        return false;
    }
    bool goes_on = code == DT_SUCCESS ? s_tell (self, &event, piece) : code == DT_TIMEOUT;
    int64_t now_ns = self->env->now_ns (self->env);
    if (piece->bytes == 0 && now_ns - self->spoke_ns > QUIET_S * INT64_C (1000000000)) {
        // An id alone is no event, but EventSource keeps it.
        s_say_id (self, piece);
        dt_buffer_append (piece, self->index > 0 ? "\n" : ":\n\n", self->index > 0 ? 1 : 3);
    }
    self->spoke_ns = piece->bytes > 0 ? now_ns : self->spoke_ns;
    return goes_on;
}

static void s_end (void *argument)
{
    s_stream_t *self = argument;
    dt_watch_destroy (&self->watch);
    console_clients_give_back (self->clients, self->client);
    atomic_fetch_sub (self->watches, 1);
    dt_buffer_deinit (&self->path);
    free (self);
}

// --- the request ---------------------------------------------------------------------------------

static bool s_read_depth (console_call_t *call, dt_watch_depth_t *depth)
{
    const char *text;
    if (!console_call_parameter (call, "depth", &text)) {
        return false;
    }
    console_word_t word;
    text = console_path_word (&word, text);
    if (!text || strcmp (text, "subtree") == 0) {
        *depth = DT_WATCH_SUBTREE;
    } else if (strcmp (text, "node") == 0) {
        *depth = DT_WATCH_NODE;
    } else if (strcmp (text, "children") == 0) {
        *depth = DT_WATCH_CHILDREN;
    } else {
        console_refuse (call, 400, DT_INVALID, "depth must be node, children or subtree");
        return false;
    }
    return true;
}

// Where to go on: the id of an event that was heard. *group 0: there is none.
static bool s_read_id (console_call_t *call, uint32_t *group, uint64_t *index)
{
    const char *id = http_request_header (call->request, "Last-Event-ID");
    int end = 0;
    if (!id && !console_call_parameter (call, "after", &id)) {
        return false;
    }
    if (!id) {
        return true;
    }
    console_word_t word;
    id = console_path_word (&word, id);
    if (sscanf (id, "%9" SCNu32 ".%18" SCNu64 "%n", group, index, &end) != 2 || id[end] ||
        *group == 0) {
        console_refuse (call, 400, DT_INVALID,
                        "the parameter after must be an event id, like 1.5021");
        return false;
    }
    return true;
}

void console_watch (console_call_t *call)
{
    static const char *const parameters[] = {"after", "initial",  "depth",
                                             "names", "previous", NULL};
    uint32_t group = 0;
    dt_watch_options_t options = {
        .path = console_call_path (call), .progress = true, .window_bytes = WINDOW_BYTES};
    bool names, initial, previous;
    if (!console_call_allows (call, parameters) || !console_call_flag (call, "names", &names) ||
        !console_call_flag (call, "initial", &initial) ||
        !console_call_flag (call, "previous", &previous) || !s_read_depth (call, &options.depth) ||
        !s_read_id (call, &group, &options.after_index)) {
        return;
    }
    const unsigned watches_max = console_clients_options (call->clients)->watches_max;
    if (atomic_fetch_add (call->watches, 1) >= watches_max) {
        atomic_fetch_sub (call->watches, 1);
        console_refuse (
            call, 503, DT_TOO_MANY_WATCHES,
            "the console already has %u open watches, which is its limit (console-watches-max)",
            watches_max);
        return;
    }
    s_stream_t *self = dt_zalloc (1, sizeof *self);
    self->env = call->env;
    self->spoke_ns = self->checked_ns = call->env->now_ns (call->env);
    self->clients = call->clients;
    self->watches = call->watches;
    self->encoding = call->encoding;
    self->client = console_clients_share (call->clients, call->client);
    self->expires_ms = console_clients_expiry (call->clients, call->client);
    self->path = call->path;
    call->path = (dt_buffer_t){0};
    self->names = names;
    s_find_group (self);
    bool missed = group > 0 && self->group > 0 && group != self->group; // it moved meanwhile
    options.resume = group > 0 && !missed;
    options.initial = missed || (initial && !options.resume);
    options.filters = (self->names ? DT_WATCH_KEYS_ONLY : 0) | (previous ? DT_WATCH_PREVIOUS : 0u);
    int code = dt_watch_new (&self->watch, self->client, &options);
    if (code != DT_SUCCESS) {
        s_end (self);
        console_fail (call, code, NULL);
        return;
    }
    if (missed) {
        s_miss (self, options.after_index, DT_SUCCESS, &call->answer->body);
    }
    http_answer_header (call->answer, "X-Accel-Buffering", "no"); // nginx would hold events back.
    call->answer->status = 200;
    call->answer->type = "text/event-stream";
    call->answer->stream = s_next;
    call->answer->stream_end = s_end;
    call->answer->stream_argument = self;
}
