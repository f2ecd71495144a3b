// console_poll - a watch as a long poll: the changes after a cursor, and the cursor after them.
//
// The node keeps nothing between polls. Each opens a watch, and waits until it has caught up with all its
// groups. So an empty answer means that nothing has changed, and a quick group cannot hide a slow one.
// An answer ends where the watch has a cursor, which is never within a write or a state.

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_flow.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_watch.h"

enum {
    PAGE_BYTES = 1 << 20,        // A longer answer takes no further write.
    ANSWER_BYTES_MAX = 24 << 20, // One write, or the state, may take so much.
    SHORT_CURSOR_BYTES = 256,    // Such a cursor is written after every event.
    PATIENCE_MS = 5000,          // For the confirmation, if there is nothing to report,
    GATHER_MS = 200,             // and otherwise.
};

#define OPENING "{\"items\": ["

typedef struct {
    console_call_t *call;
    console_watching_t watching; // Its cursor follows the first `whole_bytes` of the answer.
    dt_watch_t *watch;
    size_t whole_bytes;
    bool is_behind;        // The answer has whole events beyond those.
    bool has_news;         // Changes, or the first cursor.
    uint64_t confirmation; // That it waits for; 0 until a node serves the watch.
    bool has_asked;        // It has sent a request for that confirmation.
    bool has_retried;      // With a completed cursor.
    int away;              // Why no node serves the watch, or 0.
    int failure;           // Why the poll must end now, or 0.
    int64_t start_ms;
    tcp_timer_t timer;
    bool is_due;      // s_decide will run at the end of this turn.
    http_task_t task; // For that.
    bool is_encoding; // A thread or a task works on `changes` and the answer.
    dt_iterator_t changes;
    uint64_t index;                 // Of their event.
    uint64_t answer_bytes, backlog; // What they count as, among the caller's answers.
} s_poll_t;

static const protocol_pool_t s_pool = PROTOCOL_POOL_HTTP_ANSWER_BYTES;

static bool s_has_values (const s_poll_t *self)
{
    return !(self->watching.options.filters & DT_WATCH_KEYS_ONLY);
}

static void s_refuse_lost (console_call_t *call, const char *why)
{
    console_refuse (
        call, 410, DT_COMPACTED,
        "the changes after this cursor %s; poll again with initial and without after, to "
        "get the current state",
        why);
}

static void s_refuse (s_poll_t *self, int code)
{
    console_call_t *call = self->call;
    if (code == DT_COMPACTED) {
        s_refuse_lost (call, "are no longer available");
    } else if (code == DT_TOO_BIG && !self->watching.options.initial) {
        s_refuse_lost (call, "include a write that is too large for one reply");
    } else if (code == DT_TOO_BIG) {
        console_refuse (call, 413, code,
                        "the current state exceeds %d MiB as JSON; poll without initial to get a "
                        "cursor, and then list the keys",
                        ANSWER_BYTES_MAX >> 20);
    } else if (self->failure == DT_BUSY) {
        console_refuse_share (call, code, s_pool, "too many changes are being sent at once");
    } else if (self->failure || code == DT_DENIED || code == DT_BUSY) {
        console_answer_json (call, console_status (code, DT_OUTCOME_NOT_DONE),
                             console_watch_error (call, self->watch, code, s_has_values (self)));
    } else {
        console_fail (call, console_wait_is_over (call) ? DT_STOPPING : DT_TIMEOUT, NULL);
    }
}

static void s_close_watch (s_poll_t *self)
{
    tcp_timer_stop (&self->timer);
    console_wait_listen (self->call, NULL);
    dt_watch_destroy (&self->watch);
}

// What was complete before a failure is still reported. The next poll then gets the failure.
static void s_end (s_poll_t *self, bool is_current)
{
    console_call_t *call = self->call;
    dt_buffer_t *out = &call->answer->body, *cursor = &self->watching.cursor;
    if (self->has_news || is_current) {
        dt_assert (cursor->bytes > 0);
        out->bytes = self->whole_bytes;
        dt_buffer_printf (out, "], \"next\": ");
        console_json_append_text (out, (const char *) cursor->data, cursor->bytes - 1);
        dt_buffer_printf (out, ", \"cluster\": \"%s\"}\n", self->watching.cluster);
        call->answer->status = 200;
        call->answer->type = "application/json";
    } else {
        s_refuse (self, self->failure ? self->failure : self->away);
    }
    s_close_watch (self);
    dt_buffer_deinit (cursor);
    http_share_set (call->request->owner, s_pool, &self->answer_bytes, 0);
    http_share_set (call->request->owner, s_pool, &self->backlog, 0);
    console_run_end (call);
}

static bool s_is_full (const s_poll_t *self)
{
    return self->failure || self->whole_bytes > PAGE_BYTES;
}

static void s_advance (s_poll_t *self);
static void s_make_due (void *argument);
static void s_start (console_call_t *call);

// On a thread. Nodes refuse a cursor that lacks mounted subtrees, so no other poll pays for this.
static void s_retry (console_call_t *call)
{
    s_poll_t *self = call->state;
    self->has_retried = true;
    self->failure = console_watch_complete_cursor (call, &self->watching) ? 0 : DT_COMPACTED;
    console_wait_then (call, s_start);
}

// Until when a poll without news waits for its confirmation. One that is served may have only just asked.
static int64_t s_patience_ms (const s_poll_t *self)
{
    const int64_t due_ms = self->call->run.due_ms, limit_ms = self->start_ms + PATIENCE_MS;
    const bool is_served = self->confirmation > 0 && !self->away;
    return is_served || due_ms < limit_ms ? due_ms : limit_ms;
}

static void s_decide (void *argument)
{
    s_poll_t *self = argument;
    console_call_t *call = self->call;
    self->is_due = false;
    if (self->is_encoding) {
        return;
    }
    if (self->is_behind) {
        s_advance (self);
    }
    if (self->failure == DT_COMPACTED && self->confirmation == 0 && !self->has_retried) {
        s_close_watch (self);
        console_wait_work (call, s_retry);
        return;
    }
    const bool is_current = !self->failure && !self->away && self->watching.cursor.bytes > 0 &&
                            self->confirmation > 0 &&
                            client_watch_answered (self->watch) >= self->confirmation;
    const uint32_t wanted_ms =
        self->has_news ? 0 : console_wait_left_ms (call, call->run.due_ms - CONSOLE_OVERTIME_MS);
    const int64_t limit_ms = self->has_news ? self->start_ms + GATHER_MS : s_patience_ms (self);
    const uint32_t left_ms =
        wanted_ms > 0 || is_current ? wanted_ms : console_wait_left_ms (call, limit_ms);
    if (left_ms == 0 || s_is_full (self)) {
        s_end (self, is_current);
        return;
    }
    if (wanted_ms == 0 && self->confirmation > 0 && !self->has_asked) {
        self->has_asked = true;
        self->confirmation = client_watch_confirm (self->watch);
    }
    tcp_timer_start (http_loop_events (call->port->loop), &self->timer, left_ms, s_make_due, self);
}

// Events that have arrived together go into one answer.
static void s_make_due (void *argument)
{
    s_poll_t *self = argument;
    client_watch_pause (self->watch, self->is_encoding || s_is_full (self));
    if (!self->is_due) {
        self->is_due = true;
        console_port_t *port = self->call->port;
        http_loop_defer (port->loop, &port->due_polls, &self->task, s_decide, self);
    }
}

// Everything up to the watch's present event is in the answer.
static void s_advance (s_poll_t *self)
{
    dt_buffer_t *cursor = &self->watching.cursor;
    const size_t old_bytes = cursor->bytes;
    self->is_behind = false;
    if (!self->failure) {
        client_watch_write_cursor (self->watch, cursor);
    }
    if (cursor->bytes > old_bytes) {
        self->whole_bytes = self->call->answer->body.bytes;
        self->has_news |= old_bytes == 0 || self->whole_bytes > strlen (OPENING);
        cursor->bytes -= old_bytes;
        memmove (cursor->data, cursor->data + old_bytes, cursor->bytes);
        dt_buffer_append (cursor, "", 1);
    }
}

// The same, but a cursor of many mount points waits until the answer has grown by as much, or the turn ends.
static void s_advance_soon (s_poll_t *self)
{
    const size_t cursor_bytes = self->watching.cursor.bytes;
    self->is_behind = true;
    if (cursor_bytes <= SHORT_CURSOR_BYTES ||
        self->call->answer->body.bytes - self->whole_bytes >= cursor_bytes) {
        s_advance (self);
    }
}

// Returns why so many bytes cannot be counted, or 0.
static int s_count (const s_poll_t *self, uint64_t *counted, size_t bytes)
{
    const http_owner_t owner = self->call->request->owner;
    bytes = bytes > HTTP_FREE_BYTES ? bytes : 0;
    const bool fits = bytes <= *counted || http_share_fits (owner, s_pool, bytes - *counted);
    http_share_set (owner, s_pool, counted, bytes);
    return bytes > ANSWER_BYTES_MAX ? DT_TOO_BIG : fits ? 0 : DT_BUSY;
}

// The page gets secret values masked. That takes requests, so a thread encodes.
static bool s_masks (const s_poll_t *self)
{
    return self->changes.left > 0 && s_has_values (self) && console_call_is_from_page (self->call);
}

static void s_encode (s_poll_t *self)
{
    console_masks_t masks;
    console_masks_init (&masks, self->call, s_masks (self), false);
    if (masks.is_on) { // The node has applied what it reports.
        self->call->reading = (dt_call_options_t){.read_mode = DT_READ_STALE};
        document_secrets_recall_event (&masks.secrets, self->changes);
    }
    dt_buffer_t *out = &self->call->answer->body;
    for (dt_watch_change_t change;
         !self->failure && dt_watch_change_next (&self->changes, &change);) {
        dt_buffer_append (out, ", ", out->bytes > strlen (OPENING) ? 2 : 0);
        json_t *shown = console_watch_change (&change, s_has_values (self));
        if (masks.is_on) { // The page also needs to know which changes belong together.
            json_object_set_new (shown, "event", console_json_number (self->index));
        }
        console_json_append (out, console_mask_change (&masks, self->index, &change, shown));
        self->failure = s_count (self, &self->answer_bytes, out->bytes);
    }
    console_masks_deinit (&masks);
}

static void s_on_encoded (console_call_t *call)
{
    s_poll_t *self = call->state;
    self->is_encoding = false;
    s_advance_soon (self);
    s_make_due (self);
}

static void s_encode_on_thread (console_call_t *call)
{
    s_encode (call->state);
    console_wait_then (call, s_on_encoded);
}

static void s_encode_on_loop (void *argument)
{
    console_call_t *call = argument;
    s_encode (call->state);
    s_on_encoded (call);
}

static void s_on_event (void *argument, dt_watch_t *watch, const dt_watch_event_t *event)
{
    s_poll_t *self = argument;
    console_call_t *call = self->call;
    self->changes = event->changes;
    self->index = event->index;
    if (self->is_behind && event->kind >= DT_WATCH_AWAY) { // A failure would keep the cursor back.
        s_advance (self);
    }
    if (event->kind == DT_WATCH_READY) {
        self->away = 0;
        // A cursor without a group may have another group's index, which proves nothing here.
        self->has_asked = self->watching.group == 0 && self->watching.index > 0;
        self->confirmation =
            (self->has_asked ? client_watch_confirm : client_watch_confirm_start) (watch);
    } else if (event->kind == DT_WATCH_STATE_BEGIN) { // It begins again at another node.
        call->answer->body.bytes = self->whole_bytes;
        self->failure = self->watching.cursor.bytes > 0 ? DT_COMPACTED : 0;
    } else if (event->kind == DT_WATCH_GAP) {
        self->failure = DT_COMPACTED;
    } else if (event->kind == DT_WATCH_ENDED || event->code == DT_TOO_MANY_WATCHES) {
        self->failure = event->code;
    } else if (event->kind == DT_WATCH_AWAY) {
        self->away = event->code ? event->code : DT_TIMEOUT;
    }
    const bool is_long =
        s_masks (self) || (event->count > 0 && !console_watch_are_short (event->changes));
    self->is_encoding = is_long || (event->count > 0 && http_loop_is_late (call->port->loop));
    if (is_long) {
        console_run_job (call, &console_encoding, s_encode_on_thread);
    } else if (self->is_encoding) {
        http_loop_defer (call->port->loop, &call->port->due_polls, &call->run.task,
                         s_encode_on_loop, call);
    } else {
        s_encode (self);
        s_advance_soon (self);
    }
    s_make_due (self);
}

// While a thread encodes, the watch is paused, so its window bounds what it gets.
static void s_weigh (void *argument, size_t bytes)
{
    s_poll_t *self = argument;
    const int code = s_count (self, &self->backlog, bytes);
    if (code != 0 && !self->is_encoding && !self->failure) {
        self->failure = code;
        s_make_due (self);
    }
}

static void s_on_news (console_call_t *call)
{
    if (console_wait_is_over (call)) {
        s_make_due (call->state);
    }
}

static void s_start (console_call_t *call)
{
    s_poll_t *self = call->state;
    if (!self->failure) {
        self->failure = dt_watch_resume (&self->watch, call->client, &self->watching.options,
                                         (const char *) self->watching.cursor.data);
    }
    if (!self->failure) {
        client_watch_weigh (self->watch, s_weigh);
        console_wait_listen (call, s_on_news);
    }
    s_decide (self);
}

void console_poll (console_call_t *call, console_watching_t *watching)
{
    if (watching->is_lost) {
        s_refuse_lost (call, "are not known, because it belongs to another group");
    } else if (console_wait_begin (call, s_start)) {
        s_poll_t *self = call->state = dt_zalloc (1, sizeof *self);
        self->call = call;
        self->start_ms = console_call_now_ms (call);
        self->watching = *watching;
        self->watching.options.callback = s_on_event;
        self->watching.options.user = self;
        watching->cursor = (dt_buffer_t){0};
        dt_buffer_clear (&call->answer->body);
        dt_buffer_printf (&call->answer->body, OPENING);
        self->whole_bytes = strlen (OPENING);
    }
}
