#include "dtkv/console/api/console_hold.h"

#include <time.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/console/api/console_fields.h"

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
    MS_NS = 1000000,
};

typedef enum { S_ACQUIRE, S_RENEW, S_RELEASE } s_step_t;

typedef struct {
    console_call_t *call;
    dt_lock_request_t request; // Of an acquisition.
    uint64_t session;          // Has the bit DT_SESSION_WISHED.
    uint64_t token;            // Of a renewal or release.
    uint32_t group;            // That has the lock and the session.
    dt_result_t *result;       // The last reply. Owned.
} s_hold_t;

static atomic_uint s_waiters;

static int64_t s_now_ms (const s_hold_t *self)
{
    return self->call->env->now_ns (self->call->env) / MS_NS;
}

// A renewal does not know its lease, so it must allow for the longest one.
static int s_open (s_hold_t *self)
{
    const uint64_t lease_ms = self->request.lease_ms ? self->request.lease_ms : LEASE_MS_MAX;
    dt_result_free (&self->result);
    return dt_client_session_open_as (self->call->client, self->session & ~DT_SESSION_WISHED,
                                      lease_ms + SESSION_EXTRA_MS,
                                      &(dt_call_options_t){.group = self->group}, &self->result);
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
    dt_result_free (&self->result);
    const int code =
        step == S_ACQUIRE ? dt_client_lock (client, path, &self->request, &options, &self->result)
        : step == S_RENEW
            ? dt_client_lock_renew (client, path, self->token, 0, &options, &self->result)
            : dt_client_unlock (client, path, self->token, &options, &self->result);
    if (self->result && self->result->code < DT_MALFORMED) {
        self->group = self->result->group;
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
    const int64_t repeat_ms = s_now_ms (self) + REPEAT_MS;
    dt_lock_answer_t place = {0};
    (void) dt_result_lock (self->result, &place);
    dt_buffer_t path = {0};
    dt_buffer_append (&path, self->call->path.data, self->call->path.bytes);
    dt_buffer_append (&path, ".", 1);
    dt_buffer_append (&path, place.contender.data, place.contender.bytes);
    do {
        nanosleep (&(struct timespec){.tv_nsec = (long) LOOK_MS * MS_NS}, NULL);
    } while (s_now_ms (self) < repeat_ms && s_now_ms (self) < deadline_ms &&
             !http_request_is_abandoned (self->call->request) &&
             s_still_waits (self, dt_bytes (path.data, path.bytes)));
    dt_buffer_deinit (&path);
}

// Wait in the queue. DT_TOO_MANY_WATCHES: the console has too many waiters.
static int s_wait (s_hold_t *self, int64_t deadline_ms)
{
    int code =
        atomic_fetch_add (&s_waiters, 1) < WAITERS_MAX ? DT_LOCK_BY_OTHER : DT_TOO_MANY_WATCHES;
    while (code == DT_LOCK_BY_OTHER && s_now_ms (self) < deadline_ms) {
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
    if (!dt_result_lock (self->result, &grant)) {
        console_fail (self->call, DT_MALFORMED, self->result);
        return false;
    }
    console_answer_json (self->call, 200,
                         json_pack ("{s:o, s:o, s:o}", "token", console_json_number (grant.token),
                                    "session", console_json_digits (self->session), "lease_ms",
                                    console_json_number (grant.lease_ms)));
    return true;
}

static bool s_read_mode (const console_fields_t *fields, dt_lock_request_t *request)
{
    uint64_t is_shared = 0, permits = 0;
    if (!console_fields_flag (fields, "shared", &is_shared) ||
        !console_fields_number (fields, "permits", 1, UINT32_MAX, &permits)) {
        return false;
    }
    if (is_shared && permits) {
        console_refuse (fields->call, 400, DT_INVALID, "shared cannot be combined with permits");
        return false;
    }
    request->mode = permits ? DT_LOCK_SEMAPHORE : is_shared ? DT_LOCK_SHARED : DT_LOCK_EXCLUSIVE;
    request->permits = (uint32_t) permits;
    return true;
}

// Find the lock's group, as far as the caller may read. Without a quorum, this fails before any write.
static int s_locate (s_hold_t *self)
{
    console_call_t *call = self->call;
    const int code = dt_client_get (call->client, console_call_path (call), NULL, &self->result);
    if (!self->result || (code >= DT_MALFORMED && code != DT_DENIED)) {
        return code;
    }
    self->group = self->result->group;
    return DT_SUCCESS;
}

// Returns whether the caller gets the lock.
static bool s_contend (s_hold_t *self, uint64_t wait_ms)
{
    console_call_t *call = self->call;
    const int64_t deadline_ms = s_now_ms (self) + (int64_t) wait_ms;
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
        console_refuse (call, 503, DT_BUSY,
                        "%d requests are already waiting for locks, which is the console's limit",
                        WAITERS_MAX);
    } else {
        console_fail (call, code, self->result);
    }
    return false;
}

static void s_acquire (const console_fields_t *fields, int variant)
{
    (void) variant;
    console_call_t *call = fields->call;
    s_hold_t self = {.call = call};
    uint64_t wait_ms = 0;
    if (!console_fields_number (fields, "lease_ms", LEASE_MS_MIN, LEASE_MS_MAX,
                                &self.request.lease_ms) ||
        !console_fields_number (fields, "wait_ms", 0, WAIT_MS_MAX, &wait_ms) ||
        !console_fields_bytes (fields, "value", &self.request.value) ||
        !s_read_mode (fields, &self.request)) {
        return;
    }
    if (call->has_turn && wait_ms > 0) { // It would delay reads, or hold memory beyond the limit.
        console_refuse (call, 413, DT_VALUE_TOO_LONG,
                        "a request that waits for a lock may have a body of at most 16 KiB");
        return;
    }
    const int code = s_locate (&self);
    if (code != DT_SUCCESS) {
        console_fail (call, code, self.result);
    } else if (!s_contend (&self, wait_ms)) {
        s_close (&self, self.group);
    } else if (http_request_is_abandoned (call->request)) {
        s_close (&self, self.group);
        console_fail (call, DT_STOPPING, NULL);
    }
    dt_result_free (&self.result);
}

static void s_continue (const console_fields_t *fields, int step)
{
    console_call_t *call = fields->call;
    s_hold_t self = {.call = call};
    if (!console_fields_number (fields, "session", DT_SESSION_WISHED, UINT64_MAX, &self.session) ||
        !console_fields_number (fields, "token", 1, UINT64_MAX, &self.token)) {
        return;
    }
    const int code = s_ask (&self, (s_step_t) step);
    if (code == DT_FENCED || code == DT_NOT_FOUND || code == DT_SESSION_EXISTS) {
        console_refuse (call, 409, DT_FENCED,
                        "this session and token do not hold the lock: it was released, its lease "
                        "has ended, or another principal acquired it");
    } else if (code != DT_SUCCESS) {
        console_fail (call, code, self.result);
    } else if (step == S_RENEW) {
        (void) s_answer_grant (&self);
    } else {
        s_close (&self, self.group);
        console_answer_empty (call, 204);
    }
    dt_result_free (&self.result);
}

void console_hold (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"acquire", s_acquire, 0, 2, {"do", "lease_ms", "wait_ms", "shared", "permits", "value"}},
        {"renew", s_continue, S_RENEW, 3, {"do", "session", "token"}},
        {"release", s_continue, S_RELEASE, 3, {"do", "session", "token"}},
        {0}};
    if (console_call_is_unconditional (call) && console_call_has_path (call)) {
        console_fields_run (&(console_fields_t){.call = call}, actions);
    }
}
