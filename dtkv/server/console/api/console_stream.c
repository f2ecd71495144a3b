// console_stream - changes as server-sent events, for EventSource and curl -N.
//
// An event's id is the watch's cursor, which is GROUP.INDEX@CLUSTER for a watch in one group.
//
// A stream takes its next event only when the socket has taken the last one. If the changes that pile up
// meanwhile exceed the caller's share, the stream drops its watch, and later resumes where it was.
// It does the same if the node has discarded an event because the console's connection was full. A
// principal's streams take turns to resume, because together they would only overflow again.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_flow.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_watch.h"

enum {
    QUIET_MS = 10000,         // then it says that it is still there
    DENIED_MS = 2000,         // A refused watch that has not ended by then is away.
    SLICE_BYTES = 256 * 1024, // A thread turns about so many changes into JSON at a time.
    TURNS_BYTES = 4 << 20,    // For all turns of a principal: half of what a connection buffers.
    TURNS_MIN = 2,
    TURNS_MAX = 256,
    TURN_MS = 1000,     // The longest turn.
    TURN_QUIET_MS = 10, // A stream that has had nothing more to send for so long has caught up.
};

// The streams of one principal that wait for a turn to resume, or have one.
typedef struct console_laggards {
    const client_account_t *account;
    size_t turns;
    size_t turns_max; // It follows the bytes that the last turn has sent.
    TAILQ_HEAD (, s_stream) waiting;
    LIST_ENTRY (console_laggards) link;
} s_laggards_t;

typedef struct s_stream {
    console_call_t *call;
    dt_watch_options_t options; // Of the next watch.
    dt_watch_t *watch;          // NULL: it has been dropped.
    dt_buffer_t id;    // The cursor after what was told, with a terminating zero; or empty.
    uint64_t index;    // up to which everything was told; 0 while a state comes
    int64_t spoke_ms;  // when something was sent last
    int64_t denied_ms; // When a node refused the watch, if that has not been told; otherwise 0.
    uint64_t backlog;  // What the watch counts as, among the caller's answers.
    bool names;        // without values
    bool masks;        // Secret values are masked. That takes requests, so a thread encodes.
    bool has_begun;    // a node has served the watch
    bool is_resuming;  // The watch replaces a dropped one, and has not been ready yet.
    bool is_away;      // That was the last event.
    bool is_blocked;   // The socket has not taken everything.
    bool is_postponed; // The task will tell of `event`.
    dt_watch_event_t event;
    http_task_t task;
    bool is_encoding;       // A thread works on the two fields below.
    dt_iterator_t changes;  // The rest of the present event.
    dt_buffer_t piece;      // To be sent next.
    s_laggards_t *laggards; // NULL unless it is among them.
    tcp_timer_t turn;       // It looks whether the turn is over.
    int64_t turn_ms;        // When the turn began; 0: it has none.
    size_t turn_bytes;      // Of changes, sent since then.
    TAILQ_ENTRY (s_stream) link;
} s_stream_t;

// --- events --------------------------------------------------------------------------------------

static void s_say_id (s_stream_t *self, dt_buffer_t *out)
{
    if (self->id.bytes > 0) {
        dt_buffer_printf (out, "id: %s\n", (const char *) self->id.data);
    }
}

// Everything up to the watch's present event has been told, or is about to be.
static void s_advance (s_stream_t *self, const dt_watch_event_t *event)
{
    dt_buffer_clear (&self->id);
    client_watch_write_cursor (self->watch, &self->id);
    self->index = self->id.bytes > 0 ? event->index : 0;
    dt_buffer_append (&self->id, "", self->id.bytes > 0);
}

static void s_say (s_stream_t *self, const char *event, json_t *data, dt_buffer_t *out)
{
    s_say_id (self, out);
    dt_buffer_printf (out, "event: %s\ndata: ", event);
    console_json_append (out, data);
    dt_buffer_append (out, "\n\n", 2);
}

// Append a slice of the present event's changes, and after the last one the end of the event.
static void s_say_slice (s_stream_t *self)
{
    size_t bytes = 0;
    dt_watch_change_t change;
    console_masks_t masks;
    console_masks_init (&masks, self->call, self->masks, false);
    if (self->masks) {
        document_secrets_recall_event (&masks.secrets, self->event.changes);
    }
    while (bytes < SLICE_BYTES && dt_watch_change_next (&self->changes, &change)) {
        console_json_append (&self->piece,
                             console_mask_change (&masks, self->event.index, &change,
                                                  console_watch_change (&change, !self->names)));
        dt_buffer_append (&self->piece, ", ", self->changes.left > 0 ? 2 : 0);
        bytes += console_watch_change_bytes (&change);
    }
    console_masks_deinit (&masks);
    if (bytes < SLICE_BYTES || self->changes.left == 0) {
        self->changes.left = 0;
        dt_buffer_append (&self->piece, "]}\n\n", 4);
    }
}

static void s_say_changes (s_stream_t *self, const char *name, const dt_watch_event_t *event,
                           dt_buffer_t *out)
{
    s_say_id (self, out);
    dt_buffer_printf (out, "event: %s\ndata: {\"index\": %" PRIu64 ", \"changes\": [", name,
                      event->index);
    self->changes = event->changes;
    if (console_watch_are_short (self->changes) && (!self->masks || self->changes.left == 0)) {
        s_say_slice (self);
    }
}

static json_t *s_show_index (const char *name, uint64_t index)
{
    return json_pack ("{s:I}", name, (json_int_t) index);
}

static json_t *s_show_error (const s_stream_t *self, int code)
{
    return console_watch_error (self->call, self->watch, code, !self->names);
}

// What came in between is lost: say so, and go on with the state as it is.
static void s_miss (s_stream_t *self, uint64_t after, dt_buffer_t *out)
{
    self->index = 0;
    dt_buffer_clear (&self->id);
    self->options.initial = true;
    s_say (self, "missed", s_show_index ("after", after), out);
}

static void s_drop (s_stream_t *self)
{
    dt_watch_destroy (&self->watch);
    http_share_set (self->call->request->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES, &self->backlog, 0);
}

static void s_tell_ready (s_stream_t *self, const dt_watch_event_t *event, dt_buffer_t *out)
{
    const bool is_resuming = self->is_resuming;
    self->has_begun = true;
    self->is_resuming = false;
    if (!is_resuming || self->is_away) {
        s_advance (self, event);
        s_say (self, "ready", s_show_index ("index", event->index), out);
    }
    self->is_away = false;
    self->denied_ms = 0;
}

// False: it was the last event.
static bool s_tell (s_stream_t *self, const dt_watch_event_t *event, dt_buffer_t *out)
{
    switch (event->kind) {
    case DT_WATCH_READY:
        s_tell_ready (self, event, out);
        break;
    case DT_WATCH_CHANGES:
        s_advance (self, event);
        s_say_changes (self, "change", event, out);
        break;
    case DT_WATCH_STATE_BEGIN:
        s_advance (self, event);
        self->options.initial = true;
        s_say (self, "begin", json_object (), out);
        break;
    case DT_WATCH_STATE:
        s_say_changes (self, "state", event, out);
        break;
    case DT_WATCH_STATE_END:
        s_advance (self, event);
        self->options.initial = false;
        s_say (self, "end", s_show_index ("index", event->index), out);
        break;
    case DT_WATCH_PROGRESS:
        s_advance (self, event);
        break;
    case DT_WATCH_AWAY:
        if (event->code == DT_TOO_MANY_WATCHES && !self->has_begun) {
            s_say (self, "ended", s_show_error (self, event->code), out);
            return false;
        }
        self->is_away = true;
        // The other nodes are asked now, and usually the watch then ends.
        self->denied_ms = event->code == DT_DENIED ? console_call_now_ms (self->call) : 0;
        if (event->code != DT_DENIED) {
            s_say (self, "away", s_show_error (self, event->code), out);
        }
        if (event->code == DT_LAGGED) {
            s_drop (self);
        }
        break;
    case DT_WATCH_GAP:
        self->is_resuming = false;
        s_miss (self, event->index, out);
        return dt_watch_restart (self->watch) == DT_SUCCESS;
    case DT_WATCH_ENDED:
        s_say (self, "ended", s_show_error (self, event->code), out);
        return false;
    }
    return true;
}

// --- turns to resume -----------------------------------------------------------------------------

static int s_open (s_stream_t *self);
static void s_check_turn (void *argument);

static void s_give_turns (s_laggards_t *laggards)
{
    for (s_stream_t *next;
         laggards->turns < laggards->turns_max && (next = TAILQ_FIRST (&laggards->waiting));
         laggards->turns++) {
        TAILQ_REMOVE (&laggards->waiting, next, link);
        next->turn_ms = console_call_now_ms (next->call);
        next->turn_bytes = next->event.count = 0;
        s_check_turn (next);
        const int code = s_open (next);
        dt_assert (code == DT_SUCCESS); // The first watch had the same options.
        client_watch_pause (next->watch, next->is_blocked);
    }
    if (laggards->turns == 0) {
        LIST_REMOVE (laggards, link);
        free (laggards);
    }
}

static void s_join_laggards (s_stream_t *self)
{
    console_port_t *port = self->call->port;
    const client_account_t *account = self->call->request->owner.account;
    s_laggards_t *laggards = LIST_FIRST (&port->laggards);
    while (laggards && laggards->account != account) {
        laggards = LIST_NEXT (laggards, link);
    }
    if (!laggards) {
        laggards = dt_zalloc (1, sizeof *laggards);
        laggards->account = account;
        laggards->turns_max = TURNS_MIN;
        TAILQ_INIT (&laggards->waiting);
        LIST_INSERT_HEAD (&port->laggards, laggards, link);
    }
    self->laggards = laggards;
    TAILQ_INSERT_TAIL (&laggards->waiting, self, link);
    s_give_turns (laggards);
}

static void s_leave_laggards (s_stream_t *self)
{
    s_laggards_t *laggards = self->laggards;
    if (!laggards) {
        return;
    }
    if (self->turn_ms > 0) {
        laggards->turns--;
    } else {
        TAILQ_REMOVE (&laggards->waiting, self, link);
    }
    self->laggards = NULL;
    self->turn_ms = 0;
    tcp_timer_stop (&self->turn);
    s_give_turns (laggards);
}

static void s_check_turn (void *argument)
{
    s_stream_t *self = argument;
    const int64_t now_ms = console_call_now_ms (self->call);
    const bool is_busy = self->turn_bytes == 0 || self->is_postponed || self->is_encoding ||
                         now_ms - self->spoke_ms < TURN_QUIET_MS;
    if (is_busy && now_ms - self->turn_ms < TURN_MS) {
        tcp_timer_start (http_loop_events (self->call->port->loop), &self->turn, TURN_QUIET_MS,
                         s_check_turn, self);
        return;
    }
    const size_t turns = self->turn_bytes ? TURNS_BYTES / self->turn_bytes : 0;
    self->laggards->turns_max = turns < TURNS_MIN   ? TURNS_MIN
                                : turns < TURNS_MAX ? turns
                                                    : TURNS_MAX;
    s_leave_laggards (self);
}

// --- the stream ----------------------------------------------------------------------------------

static void s_continue (console_call_t *call);

static void s_end (s_stream_t *self)
{
    s_leave_laggards (self);
    s_drop (self);
    dt_buffer_deinit (&self->piece);
    dt_buffer_deinit (&self->id);
    console_run_end (self->call);
}

// Send the piece. False: it is long, and over the caller's share.
static bool s_send (s_stream_t *self)
{
    http_request_t *request = self->call->request;
    const bool fits =
        self->piece.bytes <= HTTP_SHORT_ANSWER_BYTES ||
        http_share_used (request->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES) == self->backlog ||
        http_request_has_space (request, self->piece.bytes);
    if (fits && self->piece.bytes > 0) {
        self->is_blocked = !http_request_write (request, &self->piece);
        self->spoke_ms = console_call_now_ms (self->call);
        self->turn_bytes += self->event.count > 0 ? self->piece.bytes : 0;
    }
    dt_buffer_deinit (&self->piece);
    return fits;
}

static void s_on_encoded (console_call_t *call)
{
    s_stream_t *self = call->state;
    self->is_encoding = false;
    if (s_send (self)) {
        s_continue (call);
    } else {
        s_end (self);
    }
}

// On a thread.
static void s_encode (console_call_t *call)
{
    s_say_slice (call->state);
    console_wait_then (call, s_on_encoded);
}

// If the watch has been dropped meanwhile, the next one will get the event again.
static void s_pass_on (void *argument)
{
    s_stream_t *self = argument;
    self->is_postponed = false;
    const bool goes_on = !self->watch || s_tell (self, &self->event, &self->piece);
    if ((self->changes.left > 0 || s_send (self)) && goes_on) {
        s_continue (self->call);
    } else {
        s_end (self);
    }
}

// One reply can hold an event for each of 10,000 streams, and other requests must not wait for them all.
// A long event is postponed too, so that s_weigh can drop it before any of it has been sent.
static void s_on_event (void *argument, dt_watch_t *watch, const dt_watch_event_t *event)
{
    s_stream_t *self = argument;
    http_loop_t *loop = self->call->port->loop;
    self->event = *event;
    self->is_postponed = event->count > 0 && (self->masks || http_loop_is_late (loop) ||
                                              !console_watch_are_short (event->changes));
    if (self->is_postponed) {
        client_watch_pause (watch, true);
        http_loop_postpone (loop, &self->task, s_pass_on, self);
    } else {
        s_pass_on (self);
    }
}

// Take back a job that waits for a thread. False: a thread is reading the event.
static bool s_interrupt (s_stream_t *self)
{
    console_call_t *call = self->call;
    self->is_encoding =
        self->is_encoding && !http_threads_cancel (call->port->threads, &call->run.job);
    return !self->is_encoding;
}

// Backlogs leave a third of the share to the text that the sockets have not taken. A stream that is within
// an event cannot drop its watch, so it may use the whole share, and ends beyond that.
static void s_weigh (void *argument, size_t bytes)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_ANSWER_BYTES;
    s_stream_t *self = argument;
    const http_owner_t owner = self->call->request->owner;
    const uint64_t size = client_accounts_size (owner.accounts, pool);
    const uint64_t backlog = bytes > HTTP_FREE_BYTES ? bytes : 0;
    const uint64_t used = http_share_used (owner, pool);
    const bool is_alone = used == self->backlog;
    const bool is_in_event = self->is_encoding || self->changes.left > 0;
    const bool fits =
        backlog <= self->backlog ||
        (is_alone ? is_in_event || backlog <= size - size / 4
                  : http_share_fits (owner, pool,
                                     backlog - self->backlog + (is_in_event ? 0 : used / 2)));
    if (fits || !s_interrupt (self)) {
        http_share_set (owner, pool, &self->backlog, backlog);
        return;
    }
    if (is_in_event) {
        s_end (self);
        return;
    }
    if (is_alone) { // This write will never fit.
        s_miss (self, self->index, &self->piece);
        (void) s_send (self);
    }
    s_drop (self);
}

static int s_open (s_stream_t *self)
{
    dt_watch_options_t *options = &self->options;
    self->is_resuming = self->has_begun && !options->initial;
    const char *cursor = self->id.bytes > 0 ? (const char *) self->id.data : NULL;
    const int code = dt_watch_resume (&self->watch, self->call->client, options, cursor);
    if (code == DT_SUCCESS) {
        client_watch_weigh (self->watch, s_weigh);
    }
    return code;
}

// Do what comes next: end, encode, wait for the socket, or take the next event.
static void s_continue (console_call_t *call)
{
    s_stream_t *self = call->state;
    const bool is_in_event = self->changes.left > 0;
    if (console_wait_is_over (call)) {
        const char *why = atomic_load (&call->run.ended);
        if (why && !is_in_event) {
            s_say (self, "ended",
                   console_json_error (DT_DENIED, 0, DT_OUTCOME_NOT_DONE, dt_text (why)),
                   &self->piece);
            (void) s_send (self);
        }
        s_end (self);
        return;
    }
    if (self->watch) {
        client_watch_pause (self->watch, self->is_blocked || is_in_event);
    } else if (!self->laggards && !self->is_blocked) {
        s_join_laggards (self);
    }
    if (is_in_event && !self->is_blocked) {
        self->is_encoding = true;
        console_run_job (call, &console_encoding, s_encode);
    }
}

static void s_on_news (console_call_t *call)
{
    s_stream_t *self = call->state;
    if (self->is_postponed ||
        (self->is_encoding && !(console_wait_is_over (call) && s_interrupt (self)))) {
        return;
    }
    self->is_blocked = !http_request_write (call->request, &(dt_buffer_t){0});
    if (!self->is_blocked && self->changes.left == 0 && !console_wait_is_over (call)) {
        if (self->denied_ms && console_call_now_ms (call) - self->denied_ms > DENIED_MS) {
            self->denied_ms = 0;
            s_say (self, "away", s_show_error (self, DT_DENIED), &self->piece);
            (void) s_send (self);
        } else if (console_call_now_ms (call) - self->spoke_ms > QUIET_MS) {
            // An id alone is not an event, but EventSource keeps it.
            s_say_id (self, &self->piece);
            dt_buffer_printf (&self->piece, self->id.bytes > 0 ? "\n" : ":\n\n");
            (void) s_send (self);
        }
    }
    s_continue (call);
}

static void s_start (console_call_t *call)
{
    s_stream_t *self = call->state;
    const int code = s_open (self);
    if (code != DT_SUCCESS) {
        console_fail (call, code, NULL);
        s_end (self);
        return;
    }
    http_answer_header (call->answer, "X-Accel-Buffering", "no"); // nginx would hold events back.
    call->answer->status = 200;
    call->answer->type = "text/event-stream";
    call->answer->is_stream = call->run.is_streaming = true;
    http_request_answer (call->request, call->answer);
    self->spoke_ms = console_call_now_ms (call);
    console_wait_listen (call, s_on_news);
    if (strcmp (call->request->method, "HEAD") == 0) {
        s_end (self);
    } else {
        s_on_news (call);
    }
}

void console_stream (console_call_t *call, console_watching_t *watching)
{
    (void) console_watch_complete_cursor (call, watching);
    if (!console_wait_begin (call, s_start)) {
        return;
    }
    s_stream_t *self = call->state = dt_zalloc (1, sizeof *self);
    self->call = call;
    self->names = watching->options.filters & DT_WATCH_KEYS_ONLY;
    self->masks = !self->names && console_call_is_from_page (call);
    call->reading.read_mode = DT_READ_STALE; // For the marks. The node has applied what it reports.
    self->id = watching->cursor;
    watching->cursor = (dt_buffer_t){0};
    self->options = watching->options;
    self->options.callback = s_on_event;
    self->options.user = self;
    if (watching->is_lost) {
        s_miss (self, watching->index, &call->answer->body);
    }
}
