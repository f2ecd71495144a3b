// console_hold - acquires, renews and releases locks for callers that have no session.
//
// Each acquisition opens a session of its own with a random id, which the caller gets together with
// the fencing token. The store accepts a renewal or release only with both, so the console keeps no
// state, and two callers with the same client key are different holders.

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_stored.h"

enum {
    WAITERS_MAX = 32,
    WAIT_MS_MAX = 60000,
    LEASE_MS_MIN = 100,
    LEASE_MS_MAX = 86400000,
    PLACE_MS = 5000,          // If this node dies, its waiters leave the queue after this time.
    SESSION_EXTRA_MS = 10000, // A session outlives its lease, and its place in the queue.
    REPEAT_MS = 1000,         // A waiter renews its place this often.
    LOOK_MS = 25,             // A waiter checks this often for its grant, and for its caller.
    GROUPS_MAX = 8,           // That a request may pass on its way to the lock.
};

typedef enum { S_ACQUIRE, S_RENEW, S_RELEASE } s_step_t;

typedef struct {
    console_call_t *call;
    dt_lock_request_t request; // Of an acquisition.
    uint64_t session;          // Has the bit DT_SESSION_WISHED.
    uint64_t token;            // Of a renewal or release.
    uint32_t group;            // That has the lock and the session.
} s_hold_t;

static atomic_uint s_waiters;

// A renewal does not know its lease, so it must allow for the longest one.
static int s_open (s_hold_t *self)
{
    const uint64_t lease_ms = self->request.lease_ms ? self->request.lease_ms : LEASE_MS_MAX;
    return dt_client_session_open_as (
        self->call->client, self->session & ~DT_SESSION_WISHED, lease_ms + SESSION_EXTRA_MS,
        &(dt_call_options_t){.group = self->group}, console_reply (self->call));
}

// This also ends a grant or a wait. If it fails, the session expires by itself.
static void s_close (const s_hold_t *self, uint32_t group)
{
    const int code = dt_client_session_close (self->call->client, self->session,
                                              &(dt_call_options_t){.group = group}, NULL);
    if (code != DT_SUCCESS && code != DT_SESSION_UNKNOWN) {
        dt_log_warn (self->call->env, "http",
                     "cannot close the session of a lock (%s); it ends after its lease",
                     dt_code_name (code));
    }
}

// After a subtree has moved, its new group recognizes a contender by the writer's id. The id of the
// console's client would be the same for all callers.
static int s_send (s_hold_t *self, s_step_t step)
{
    dt_client_t *client = self->call->client;
    const dt_bytes_t path = console_call_path (self->call);
    const dt_call_options_t options = {.flags = step == S_ACQUIRE ? DT_PARENTS : 0U,
                                       .session = self->session,
                                       .principal = self->session};
    dt_result_t **result_p = console_reply (self->call);
    const int code =
        step == S_ACQUIRE ? dt_client_lock (client, path, &self->request, &options, result_p)
        : step == S_RENEW ? dt_client_lock_renew (client, path, self->token, 0, &options, result_p)
                          : dt_client_unlock (client, path, self->token, &options, result_p);
    if (*result_p && (*result_p)->code < DT_MALFORMED) {
        self->group = (*result_p)->group;
    }
    return code;
}

// Open the session and send the request. A group checks the session before it refers the client to
// the group behind a mount point, so the session may have to be opened again there.
static int s_open_and_send (s_hold_t *self, s_step_t step)
{
    for (int i = 0; i < GROUPS_MAX; i++) {
        const uint32_t group = self->group;
        int code = s_open (self);
        if (code != DT_SUCCESS) {
            return code;
        }
        code = s_send (self, step);
        const bool holds_nothing = step != S_ACQUIRE && code != DT_SUCCESS && code < DT_MALFORMED;
        if (self->group != group || holds_nothing || code == DT_DENIED) {
            s_close (self, group);
        }
        if (code != DT_SESSION_UNKNOWN) {
            return code;
        }
    }
    return DT_SESSION_UNKNOWN;
}

// An unknown session does not prove that the grant has ended: the request may not have reached the
// lock's group, or the lock may have moved there with its subtree, which leaves sessions behind.
static int s_ask (s_hold_t *self, s_step_t step)
{
    const int code = s_send (self, step);
    return code == DT_SESSION_UNKNOWN ? s_open_and_send (self, step) : code;
}

// Without the permission to read, the waiter learns of its grant when it renews its place.
static bool s_still_waits (const s_hold_t *self, dt_bytes_t contender_path)
{
    dt_result_t *result = NULL;
    dt_node_t node;
    dt_contender_t contender;
    const int code = dt_client_get (self->call->client, contender_path, NULL, &result);
    const bool waits =
        code == DT_DENIED || (code == DT_SUCCESS && dt_result_node (result, &node) &&
                              dt_contender_read (node.value, &contender) && !contender.holding);
    dt_result_free (&result);
    return waits;
}

// Returns when the lock request is worth repeating, or the caller has left.
static void s_pause (const s_hold_t *self, int64_t deadline_ms)
{
    const int64_t repeat_ms = console_call_now_ms (self->call) + REPEAT_MS;
    dt_lock_answer_t place = {0};
    (void) dt_result_lock (self->call->result, &place);
    dt_buffer_t buffer = {0};
    const dt_bytes_t path =
        document_whole_path (&buffer, console_call_path (self->call), place.contender);
    do {
        service_sleep (LOOK_MS);
    } while (console_call_now_ms (self->call) < repeat_ms &&
             console_call_now_ms (self->call) < deadline_ms &&
             !http_request_is_abandoned (self->call->request) && s_still_waits (self, path));
    dt_buffer_deinit (&buffer);
}

// Wait in the queue. DT_TOO_MANY_WATCHES: the console has too many waiters.
static int s_wait (s_hold_t *self, int64_t deadline_ms)
{
    int code =
        atomic_fetch_add (&s_waiters, 1) < WAITERS_MAX ? DT_LOCK_BY_OTHER : DT_TOO_MANY_WATCHES;
    while (code == DT_LOCK_BY_OTHER && console_call_now_ms (self->call) < deadline_ms) {
        s_pause (self, deadline_ms);
        code =
            http_request_is_abandoned (self->call->request) ? DT_STOPPING : s_ask (self, S_ACQUIRE);
    }
    atomic_fetch_sub (&s_waiters, 1);
    return code;
}

static bool s_answer_grant (s_hold_t *self)
{
    dt_lock_answer_t grant;
    if (!dt_result_lock (self->call->result, &grant)) {
        return console_fail_reply (self->call, DT_MALFORMED);
    }
    console_answer_json (self->call, 200,
                         json_pack ("{s:o, s:o, s:o}", "token", console_json_number (grant.token),
                                    "session", console_json_digits (self->session), "lease_ms",
                                    console_json_number (grant.lease_ms)));
    return true;
}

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

// Returns whether the caller gets the lock.
static bool s_contend (s_hold_t *self, uint64_t wait_ms)
{
    console_call_t *call = self->call;
    const int64_t deadline_ms = console_call_now_ms (self->call) + (int64_t) wait_ms;
    self->request.wait_ms = wait_ms ? PLACE_MS : 0;
    self->session = DT_SESSION_WISHED | call->env->entropy (call->env);
    int code = s_open_and_send (self, S_ACQUIRE);
    if (code == DT_LOCK_BY_OTHER && wait_ms > 0) {
        code = s_wait (self, deadline_ms);
    }
    if (code == DT_SUCCESS || code == DT_LOCK_BY_SELF) {
        return s_answer_grant (self);
    }
    if (code == DT_TOO_MANY_WATCHES) {
        return console_refuse (
            call, 503, DT_BUSY,
            "%d requests are already waiting for locks, which is the console's limit", WAITERS_MAX);
    }
    return console_fail_reply (call, code);
}

static void s_acquire (console_call_t *call)
{
    s_hold_t self = {.call = call};
    uint64_t wait_ms = 0;
    if (!console_fields_number (call, "lease_ms", LEASE_MS_MIN, LEASE_MS_MAX,
                                &self.request.lease_ms) ||
        !console_fields_number (call, "wait_ms", 0, WAIT_MS_MAX, &wait_ms) ||
        !console_fields_bytes (call, "value", &self.request.value) ||
        !s_read_mode (call, &self.request)) {
        return;
    }
    if (call->has_turn && wait_ms > 0) { // It would delay reads, or hold memory beyond the limit.
        console_refuse (call, 413, DT_VALUE_TOO_LONG,
                        "a request that waits for a lock may have a body of at most 16 KiB");
        return;
    }
    const int code = s_locate (&self);
    if (code != DT_SUCCESS) {
        console_fail_reply (call, code);
    } else if (!s_contend (&self, wait_ms)) {
        s_close (&self, self.group);
    } else if (http_request_is_abandoned (call->request)) {
        s_close (&self, self.group);
        console_fail (call, DT_STOPPING, NULL);
    }
}

static void s_continue (console_call_t *call)
{
    s_hold_t self = {.call = call};
    if (!console_fields_number (call, "session", DT_SESSION_WISHED, UINT64_MAX, &self.session) ||
        !console_fields_number (call, "token", 1, UINT64_MAX, &self.token)) {
        return;
    }
    const int code = s_ask (&self, (s_step_t) call->variant);
    if (code == DT_FENCED || code == DT_NOT_FOUND || code == DT_SESSION_EXISTS) {
        console_refuse (call, 409, DT_FENCED,
                        "this session and token do not hold the lock: it was released, its lease "
                        "has ended, or another principal acquired it");
    } else if (code != DT_SUCCESS) {
        console_fail_reply (call, code);
    } else if (call->variant == S_RENEW) {
        (void) s_answer_grant (&self);
    } else {
        s_close (&self, self.group);
        console_answer_empty (call, 204);
    }
}

void console_hold (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"acquire", s_acquire, 0, 2, {"do", "lease_ms", "wait_ms", "shared", "permits", "value"}},
        {"renew", s_continue, S_RENEW, 3, {"do", "session", "token"}},
        {"release", s_continue, S_RELEASE, 3, {"do", "session", "token"}},
        {0}};
    if (console_call_has_path (call)) {
        console_fields_run (call, actions);
    }
}
