// console_hold - acquires, renews and releases locks.
//
// A program that has opened a session contends as that, and keeps its place in the queue between requests.
// Otherwise each acquisition opens a session of its own with a random id, which the caller gets together with
// the fencing token. The store accepts a renewal or release only with both, so the console keeps no
// state, and two callers with the same client key are different holders.
//
// All copies of a numbered acquisition (console_once.h) have the same session, so they get the same
// grant. One of them may close that session only if the marker refuses them all.

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_wait.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_stored.h"

enum {
    WAIT_MS_MAX = 60000,
    LEASE_MS_MIN = 100,
    LEASE_MS_MAX = 86400000,
    PLACE_MS = 5000,          // If this node dies, its waiters leave the queue after this time.
    SESSION_EXTRA_MS = 10000, // A session outlives its lease, and its place in the queue.
    REPEAT_MS = 1000,         // A waiter renews its place this often.
    LOOK_MS = 25,             // A waiter that may not watch its place reads it at most this often.
    GROUPS_MAX = 8,           // That a request may pass on its way to the lock.
    SWITCH_MS = 5000,         // A renewal or release waits this long for the switch of a move,
    SWITCH_RETRY_MS = 100,    // and tries this often.
};

typedef enum { S_ACQUIRE, S_RENEW, S_RELEASE } s_step_t;

typedef struct {
    console_call_t *call;
    dt_lock_request_t request; // Of an acquisition.
    uint64_t session;          // Has the bit DT_SESSION_WISHED, unless it is the program's.
    uint64_t token;            // Of a renewal or release.
    uint32_t group;            // That has the lock and the session.
    // Of a waiter.
    int code; // Of its last request for the lock.
    int64_t deadline_ms, repeat_ms;
    dt_buffer_t place; // The path of its contender.
    dt_watch_t *watch; // Of that path, or NULL.
    bool is_watched;   // A node serves the watch.
    bool is_shown;     // The answer has the grant that the place has told of.
    bool has_news;     // The place has changed since it was read.
} s_hold_t;

static bool s_has_own_session (const s_hold_t *self)
{
    return self->session & DT_SESSION_WISHED;
}

// A renewal does not know its lease, so it must allow for the longest one.
static int s_open (s_hold_t *self)
{
    const uint64_t lease_ms = self->request.lease_ms ? self->request.lease_ms : LEASE_MS_MAX;
    char label[PROTOCOL_LABEL_BYTES_MAX + 1];
    console_sessions_label (self->call, label);
    client_chosen_sessions_follow_paths (self->call->client);
    return client_session_open_for (self->call->client, self->session, lease_ms + SESSION_EXTRA_MS,
                                    label, &(dt_call_options_t){.group = self->group},
                                    console_reply (self->call));
}

static void s_note_close (const console_call_t *call, int code)
{
    if (code != DT_SUCCESS && code != DT_SESSION_UNKNOWN) {
        dt_log_warn (call->env, "http",
                     "cannot close the session of a lock (%s); it ends after its lease",
                     dt_code_name (code));
    }
}

// This also ends a grant or a wait. If it fails, the session expires by itself.
static void s_close (const s_hold_t *self, uint32_t group)
{
    s_note_close (self->call, dt_client_session_close (self->call->client, self->session,
                                                       &(dt_call_options_t){.group = group}, NULL));
}

// After a subtree has moved, its new group recognizes a contender by the writer's id. The id of the
// console's client would be the same for all callers. DT_CONVERT lets a repetition take over the grant
// of a copy, whose token it does not know.
static dt_call_options_t s_options (const s_hold_t *self, s_step_t step)
{
    const uint32_t flags =
        DT_PARENTS |
        (s_has_own_session (self) && self->call->once.stage != CONSOLE_ONCE_NONE ? DT_CONVERT : 0U);
    return (dt_call_options_t){.flags = step == S_ACQUIRE ? flags : 0U,
                               .session = self->session,
                               .principal = self->session};
}

// While a subtree is switching groups, it is chance which of the two has answered last.
static void s_note_group (s_hold_t *self, const dt_result_t *result)
{
    if (result && result->code < DT_MALFORMED && !client_result_is_switching (result)) {
        self->group = result->group;
    }
}

static int s_send (s_hold_t *self, s_step_t step)
{
    dt_client_t *client = self->call->client;
    const dt_bytes_t path = console_call_path (self->call);
    const dt_call_options_t options = s_options (self, step);
    dt_result_t **result_p = console_reply (self->call);
    client_chosen_sessions_follow_paths (client); // So a lock needs no other group than its own.
    const int code =
        step == S_ACQUIRE ? dt_client_lock (client, path, &self->request, &options, result_p)
        : step == S_RENEW ? dt_client_lock_renew (client, path, self->token, 0, &options, result_p)
                          : dt_client_unlock (client, path, self->token, &options, result_p);
    s_note_group (self, *result_p);
    return code;
}

// Open the session and send the request. A group checks the session before it refers the client to
// the group behind a mount point, so the session may have to be opened again there.
static int s_open_and_send (s_hold_t *self, s_step_t step)
{
    const service_retry_t retry = service_retry (SWITCH_MS, SWITCH_RETRY_MS, NULL);
    const bool is_shared = step == S_ACQUIRE && console_once_marker (self->call);
    for (int i = 0; i < GROUPS_MAX || (step != S_ACQUIRE && service_retry_wait (&retry)); i++) {
        const uint32_t group = self->group;
        int code = s_open (self);
        // A copy of the request may have opened it.
        const bool existed = code == DT_SESSION_EXISTS && (is_shared || step != S_ACQUIRE);
        if (code == DT_SUCCESS || existed) {
            // The look comes second, so a release or refusal that it misses closes this session.
            code = is_shared ? console_once_look (self->call) : DT_SUCCESS;
        }
        if (code != DT_SUCCESS) {
            return code;
        }
        code = s_send (self, step);
        const bool holds_nothing = step != S_ACQUIRE && code != DT_SUCCESS && code < DT_MALFORMED;
        if (!is_shared && !existed &&
            (self->group != group || holds_nothing || code == DT_DENIED)) {
            s_close (self, group);
        }
        if (code != DT_SESSION_UNKNOWN) {
            return code;
        }
        if (existed && !is_shared && self->group == group) { // It is another principal's.
            return DT_SESSION_EXISTS;
        }
    }
    // Each group has referred the request to one that lacks the session.
    dt_result_t switching = {.code = DT_MOVED, .outcome = DT_OUTCOME_NOT_DONE};
    client_result_set_switching (&switching);
    *console_reply (self->call) = client_result_copy (&switching);
    return DT_MOVED;
}

// An unknown session does not prove that the grant has ended: the request may not have reached the
// lock's group, or the lock may have moved there with its subtree, which leaves sessions behind.
static int s_ask (s_hold_t *self, s_step_t step)
{
    const int code = s_send (self, step);
    return code == DT_SESSION_UNKNOWN && s_has_own_session (self) ? s_open_and_send (self, step)
                                                                  : code;
}

static void s_show_grant (const s_hold_t *self, uint64_t token, uint64_t lease_ms)
{
    console_answer_json (self->call, 200,
                         json_pack ("{s:o, s:o, s:o}", "token", console_json_number (token),
                                    "session", console_json_digits (self->session), "lease_ms",
                                    lease_ms ? console_json_number (lease_ms) : json_null ()));
}

static bool s_answer_grant (s_hold_t *self)
{
    dt_lock_answer_t grant;
    if (!dt_result_lock (self->call->result, &grant)) {
        return console_fail_reply (self->call, DT_MALFORMED);
    }
    s_show_grant (self, grant.token, grant.lease_ms);
    return true;
}

// Answer an acquisition that does not wait any longer. Returns whether the caller gets the lock.
static bool s_conclude (s_hold_t *self)
{
    if (self->code == DT_LOCK_BY_OTHER && self->request.wait_ms == DT_WAIT_FOREVER) {
        console_error_field (self->call, "queued", json_true ());
    }
    if (self->code != DT_SUCCESS && self->code != DT_LOCK_BY_SELF) {
        return console_fail_reply (self->call, self->code);
    }
    return console_wait_is_over (self->call) ? console_fail (self->call, DT_STOPPING, NULL)
                                             : s_answer_grant (self);
}

// The same for a numbered one, on a thread. An unlock without a token leaves the queue, but keeps a grant.
static void s_conclude_numbered (s_hold_t *self)
{
    console_call_t *call = self->call;
    const bool is_granted = s_conclude (self);
    if (console_wait_is_over (call)) {
        console_fail (call, DT_STOPPING, NULL);
        // If the node stops, a repetition keeps the place.
        if (!console_clients_are_stopping (call->clients)) {
            (void) s_send (self, S_RELEASE);
        }
        return;
    }
    console_once_seal (call, TXN_MARK_DONE);
    const bool contends = is_granted || self->code == DT_LOCK_BY_OTHER;
    if (call->once.mark.kind == TXN_MARK_REFUSED ||
        (contends && call->once.stage == CONSOLE_ONCE_UNUSABLE)) {
        s_close (self, self->group);
    } else if (!is_granted && call->answer->status == 200) {
        // Another copy has got the lock, either just now, or so long ago that its lease has ended.
        (void) s_send (self, S_RELEASE);
        self->request.wait_ms = 0;
        self->code = s_send (self, S_ACQUIRE);
        (void) s_conclude (self);
    }
}

static void s_conclude_later (console_call_t *call)
{
    s_conclude_numbered (call->state);
}

// --- waiting, on the loop ------------------------------------------------------------------------
//
//     decide -> pause <-> look      The waiter reads its place when that has changed,
//      |  ^       v                 and asks for the lock when the place says that it holds it,
//      |  +---- repeat              or when the place must be renewed.
//      v
//     leave

static void s_decide (console_call_t *call);
static void s_pause (console_call_t *call);

static void s_on_close (void *argument, const dt_result_t *result)
{
    s_note_close (argument, result->code);
    console_run_end (argument);
}

static void s_leave (s_hold_t *self)
{
    console_call_t *call = self->call;
    dt_watch_destroy (&self->watch);
    dt_buffer_deinit (&self->place);
    if (console_once_marker (call)) {
        console_wait_work (call, s_conclude_later);
        return;
    }
    if (self->is_shown || s_conclude (self) || !s_has_own_session (self)) {
        console_run_end (call);
        return;
    }
    const dt_call_options_t options = {.group = self->group};
    console_wait_asked (
        call, s_on_close,
        dt_client_session_close_async (call->client, self->session, &options, s_on_close, call));
}

// On a thread.
static void s_reopen (console_call_t *call)
{
    s_hold_t *self = call->state;
    self->code = s_open_and_send (self, S_ACQUIRE);
    console_wait_then (call, s_decide);
}

static void s_on_lock (void *argument, const dt_result_t *result)
{
    console_call_t *call = argument;
    s_hold_t *self = call->state;
    self->code = result->code;
    s_note_group (self, result);
    console_wait_keep (call, result);
    if (result->code == DT_SESSION_UNKNOWN && s_has_own_session (self) &&
        !console_wait_is_over (call)) {
        console_wait_work (call, s_reopen);
    } else {
        s_decide (call);
    }
}

static void s_repeat (console_call_t *call)
{
    s_hold_t *self = call->state;
    const dt_call_options_t options = s_options (self, S_ACQUIRE);
    console_wait_asked (call, s_on_lock,
                        dt_client_lock_async (call->client, console_call_path (call),
                                              &self->request, &options, s_on_lock, call));
}

// Without the permission to read, the waiter learns of its grant when it renews its place. A grant that has
// no lease to restart is answered at once.
static void s_on_look (void *argument, const dt_result_t *result)
{
    s_hold_t *self = ((console_call_t *) argument)->state;
    dt_node_t node;
    dt_contender_t contender;
    const bool is_read = result->code == DT_SUCCESS && dt_result_node (result, &node) &&
                         dt_contender_read (node.value, &contender);
    if (is_read && contender.holding && contender.lease_ms == 0) {
        s_show_grant (self, contender.token, 0);
        self->is_shown = true;
        s_leave (self);
    } else {
        (result->code == DT_DENIED || (is_read && !contender.holding) ? s_pause
                                                                      : s_repeat) (argument);
    }
}

static void s_look (console_call_t *call)
{
    s_hold_t *self = call->state;
    if (console_wait_is_over (call)) {
        self->code = DT_STOPPING;
        dt_result_free (&call->result);
        s_leave (self);
    } else if (console_call_now_ms (call) >= self->repeat_ms) {
        s_repeat (call);
    } else {
        self->has_news = false;
        const dt_bytes_t place = dt_bytes (self->place.data, self->place.bytes);
        console_wait_asked (call, s_on_look,
                            dt_client_get_async (call->client, place, NULL, s_on_look, call));
    }
}

// Together, the waiters of a principal read their places at most a thousand times a second.
static void s_pause (console_call_t *call)
{
    const s_hold_t *self = call->state;
    const int64_t left_ms = self->repeat_ms - console_call_now_ms (call);
    const int64_t look_ms =
        LOOK_MS + (int64_t) http_share_used (call->request->owner, PROTOCOL_POOL_HTTP_WAITS);
    const int64_t pause_ms = self->is_watched || left_ms < look_ms ? left_ms : look_ms;
    console_wait_sleep (call, self->has_news ? 0 : pause_ms, s_look);
}

static void s_on_change (void *argument, dt_watch_t *watch, const dt_watch_event_t *event)
{
    s_hold_t *self = argument;
    (void) watch;
    self->is_watched = event->kind == DT_WATCH_READY || event->kind == DT_WATCH_CHANGES;
    self->has_news = true;
    console_wait_wake (self->call);
}

// The contender gets another name if the waiter has lost its place.
static void s_watch_place (s_hold_t *self)
{
    console_call_t *call = self->call;
    dt_lock_answer_t answer = {0};
    (void) (call->result && dt_result_lock (call->result, &answer));
    dt_buffer_t buffer = {0};
    const dt_bytes_t path =
        document_whole_path (&buffer, console_call_path (call), answer.contender);
    if (path.bytes != self->place.bytes || memcmp (path.data, self->place.data, path.bytes) != 0) {
        dt_buffer_clear (&self->place);
        dt_buffer_append (&self->place, path.data, path.bytes);
        dt_watch_destroy (&self->watch);
        self->is_watched = false;
        const dt_watch_options_t options = {.path = path,
                                            .depth = DT_WATCH_NODE,
                                            .filters = DT_WATCH_KEYS_ONLY,
                                            .callback = s_on_change,
                                            .user = self};
        (void) dt_watch_new (&self->watch, call->client, &options);
    }
    dt_buffer_deinit (&buffer);
}

static void s_decide (console_call_t *call)
{
    s_hold_t *self = call->state;
    const uint32_t left_ms = console_wait_left_ms (call, self->deadline_ms);
    if (console_wait_is_for_move (call, call->result, self->deadline_ms)) {
        self->repeat_ms = 0;
        console_wait_sleep (call, left_ms < REPEAT_MS ? left_ms : REPEAT_MS, s_look);
        return;
    }
    if (self->code != DT_LOCK_BY_OTHER || left_ms == 0) {
        s_leave (self);
        return;
    }
    s_watch_place (self);
    self->repeat_ms = console_call_now_ms (call) + (left_ms < REPEAT_MS ? left_ms : REPEAT_MS);
    s_pause (call);
}

// --- requests ------------------------------------------------------------------------------------

static bool s_read_mode (console_call_t *call, dt_lock_request_t *request)
{
    uint64_t is_shared = 0, permits = 0;
    if (!console_fields_flag (call, "shared", &is_shared) ||
        !console_fields_number (call, "permits", 1, UINT32_MAX, &permits)) {
        return false;
    }
    if (is_shared && permits) {
        return console_invalid (call, "shared cannot be combined with permits");
    }
    request->mode = permits ? DT_LOCK_SEMAPHORE : is_shared ? DT_LOCK_SHARED : DT_LOCK_EXCLUSIVE;
    request->permits = (uint32_t) permits;
    return true;
}

// Find the lock's group, as far as the caller may read. Without a quorum, this fails before any write.
static int s_locate (s_hold_t *self)
{
    console_call_t *call = self->call;
    const int code =
        dt_client_get (call->client, console_call_path (call), NULL, console_reply (call));
    if (!call->result || (code >= DT_MALFORMED && code != DT_DENIED)) {
        return code;
    }
    self->group = call->result->group;
    return DT_SUCCESS;
}

// Nodes of all versions must compute the same id.
static uint64_t s_session_of (const txn_marker_t *marker)
{
    return dt_hash64 (marker->path.data, marker->path.bytes,
                      dt_hash64 (marker->digest, TXN_DIGEST_DIGITS, marker->sequence));
}

static void s_contend (s_hold_t *self, uint64_t wait_ms)
{
    console_call_t *call = self->call;
    self->deadline_ms = console_call_now_ms (call) + (int64_t) wait_ms;
    const txn_marker_t *marker = console_once_marker (call);
    if (self->session != 0) {
        self->request.wait_ms = wait_ms ? DT_WAIT_FOREVER : 0;
        self->code = s_send (self, S_ACQUIRE);
    } else {
        self->request.wait_ms = wait_ms ? PLACE_MS : 0;
        self->session =
            DT_SESSION_WISHED | (marker ? s_session_of (marker) : call->env->entropy (call->env));
        self->code = s_open_and_send (self, S_ACQUIRE);
    }
    call->persists = wait_ms > 0;
    const bool waits = (self->code == DT_LOCK_BY_OTHER && wait_ms > 0) ||
                       console_wait_is_for_move (call, call->result, self->deadline_ms);
    if (waits && console_wait_begin (call, s_decide)) {
        call->state = dt_memdup (self, sizeof *self);
    } else if (marker && waits) {
        (void) s_send (self, S_RELEASE);
    } else if (marker) {
        s_conclude_numbered (self);
    } else if ((waits || !s_conclude (self)) && s_has_own_session (self)) {
        s_close (self, self->group);
    }
}

static void s_acquire (console_call_t *call)
{
    s_hold_t self = {.call = call};
    uint64_t wait_ms = 0;
    if (!console_fields_number (call, "lease_ms", LEASE_MS_MIN, LEASE_MS_MAX,
                                &self.request.lease_ms) ||
        !console_fields_number (call, "wait_ms", 0, WAIT_MS_MAX, &wait_ms) ||
        !console_fields_number (call, "session", 1, DT_SESSION_WISHED - 1, &self.session) ||
        !console_fields_bytes (call, "value", &self.request.value) ||
        !s_read_mode (call, &self.request)) {
        return;
    }
    if (self.session == 0 && self.request.lease_ms == 0) {
        console_invalid (call, "acquire needs the field lease_ms or session");
        return;
    }
    if (call->request->body.bytes > CONSOLE_SHORT_BODY_BYTES &&
        wait_ms > 0) { // It stays in memory.
        console_refuse (call, 413, DT_VALUE_TOO_LONG,
                        "a request that waits for a lock may have a body of at most 16 KiB");
        return;
    }
    const int code = self.session ? console_once_look (call) : s_locate (&self);
    if (self.session != 0) {
        console_once_exempt (call);
    }
    if (code != DT_SUCCESS) {
        console_fail_reply (call, code);
    } else {
        s_contend (&self, wait_ms);
    }
}

static bool s_is_fenced (int code)
{
    return code == DT_FENCED || code == DT_NOT_FOUND || code == DT_SESSION_EXISTS ||
           code == DT_SESSION_UNKNOWN;
}

// A numbered release proves that it holds the lock, and is marked as done, before it lets go. So no copy
// takes another one's release for a lost lease. A marker that cannot be written does not keep the lock.
static int s_release_numbered (s_hold_t *self)
{
    console_call_t *call = self->call;
    int code = s_ask (self, S_RENEW);
    code = code ? code : console_once_mark_ahead (call);
    if (code != DT_SUCCESS) {
        return code;
    }
    code = s_ask (self, S_RELEASE);
    return s_is_fenced (code) ? DT_SUCCESS : code;
}

static void s_continue (console_call_t *call)
{
    s_hold_t self = {.call = call};
    if (!console_fields_number (call, "session", 1, UINT64_MAX, &self.session) ||
        !console_fields_number (call, "token", 1, UINT64_MAX, &self.token)) {
        return;
    }
    if (call->variant == S_RENEW) {
        console_once_exempt (call);
    }
    const int code = console_once_marker (call) ? s_release_numbered (&self)
                                                : s_ask (&self, (s_step_t) call->variant);
    if (s_is_fenced (code)) {
        console_refuse (call, 409, DT_FENCED,
                        "this session and token do not hold the lock: it was released, its lease "
                        "has ended, or another principal acquired it");
    } else if (code != DT_SUCCESS) {
        console_fail_reply (call, code);
    } else if (call->variant == S_RENEW) {
        (void) s_answer_grant (&self);
    } else {
        if (s_has_own_session (&self)) {
            s_close (&self, self.group);
        }
        console_answer_empty (call, 204);
    }
}

// An unlock without a token leaves the queue, but keeps a grant. A renewal cannot tell the grant's token.
static void s_withdraw (console_call_t *call)
{
    s_hold_t self = {.call = call};
    console_once_exempt (call);
    if (!console_fields_number (call, "session", 1, DT_SESSION_WISHED - 1, &self.session) ||
        !s_read_mode (call, &self.request)) {
        return;
    }
    dt_lock_answer_t grant = {0};
    int code = s_send (&self, S_RELEASE);
    code = code == DT_FENCED ? s_send (&self, S_ACQUIRE) : code;
    if ((code == DT_SUCCESS || code == DT_LOCK_BY_SELF) && dt_result_lock (call->result, &grant)) {
        self.token = grant.token;
        code = s_send (&self, S_RELEASE);
    }
    console_finish (call, code == DT_LOCK_BY_OTHER || s_is_fenced (code) ? DT_SUCCESS : code, 204);
}

void console_hold (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"acquire",
         s_acquire,
         0,
         1,
         {"do", "lease_ms", "session", "wait_ms", "shared", "permits", "value"}},
        {"withdraw", s_withdraw, 0, 2, {"do", "session", "shared", "permits"}},
        {"renew", s_continue, S_RENEW, 3, {"do", "session", "token"}},
        {"release", s_continue, S_RELEASE, 3, {"do", "session", "token"}},
        {0}};
    if (console_call_has_path (call)) {
        console_fields_run (call, actions);
    }
}
