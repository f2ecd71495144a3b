#include "dtkv/client/coordination/client_lock_state.h"

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/client/dt_client_types.h"
#include "dtkv/client/wire/client_code.h"

#define S_MS INT64_C (1000000)

enum {
    LOOK_MS_MIN = 100, // a waiter looks after its place so often at first
    LOOK_MS_MAX = 1000,
    RETRY_MS_MIN = 20,
    RETRY_MS_MAX = 1000,
};

void client_lock_state_init (client_lock_state_t *self, bool renews)
{
    memset (self, 0, sizeof *self);
    self->renews = renews;
}

void client_lock_state_acquire (client_lock_state_t *self, int64_t lease_ns, bool try_only,
                                int64_t wait_end_ns)
{
    dt_assert (!self->wanted);
    dt_assert (self->phase != CLIENT_LOCK_HELD);
    self->wanted = true;
    self->blind = false; // he may have been given the right meanwhile
    self->lease_ns = lease_ns;
    self->try_only = try_only;
    self->wait_end_ns = wait_end_ns;
}

// min_ms doubled by each failure, max_ms at most.
static int64_t s_pause_ns (const client_lock_state_t *self, int64_t min_ms, int64_t max_ms)
{
    int64_t pause_ms = min_ms << (self->failures < 10 ? self->failures : 10);
    return (pause_ms < max_ms ? pause_ms : max_ms) * S_MS;
}

static void s_retry (client_lock_state_t *self, int64_t now_ns)
{
    self->due_ns = now_ns + s_pause_ns (self, RETRY_MS_MIN, RETRY_MS_MAX);
    self->failures++;
}

static void s_enter (client_lock_state_t *self, client_lock_phase_t phase, int64_t now_ns)
{
    self->phase = phase;
    self->due_ns = now_ns;
    self->failures = 0;
}

static client_lock_tell_t s_tell (client_lock_state_t *self, client_lock_tell_t tell, int code)
{
    self->code = code;
    if (tell != CLIENT_LOCK_TELL_RENEWAL_FAILING && tell != CLIENT_LOCK_TELL_RELEASED) {
        self->wanted = false;
    }
    return tell;
}

// Nothing is at the cluster any more.
static client_lock_tell_t s_gone (client_lock_state_t *self, int64_t now_ns)
{
    self->token = 0;
    self->maybe = self->claims = false;
    s_enter (self, CLIENT_LOCK_IDLE, now_ns);
    return CLIENT_LOCK_TELL_RELEASED;
}

static void s_leave (client_lock_state_t *self, int64_t now_ns)
{
    if (self->in_flight == CLIENT_LOCK_SEND_RENEW) {
        // Carried out before the release it does no harm, and behind it nothing.
        self->in_flight = CLIENT_LOCK_SEND_NONE;
        self->serial++;
    }
    self->claims = false;
    s_enter (self, CLIENT_LOCK_LEAVING, now_ns);
}

// Stop asking, or standing in the queue.
static void s_give_up (client_lock_state_t *self, int64_t now_ns)
{
    if (self->phase == CLIENT_LOCK_QUEUED || self->maybe || self->in_flight) {
        self->token = 0;
        s_leave (self, now_ns);
    } else {
        s_gone (self, now_ns);
    }
}

client_lock_tell_t client_lock_state_release (client_lock_state_t *self, int64_t now_ns)
{
    bool wanted = self->wanted;
    switch (self->phase) {
    case CLIENT_LOCK_IDLE:
        break;
    case CLIENT_LOCK_ASKING:
    case CLIENT_LOCK_QUEUED:
        s_give_up (self, now_ns);
        break;
    case CLIENT_LOCK_HELD:
        s_leave (self, now_ns);
        return CLIENT_LOCK_TELL_NONE;
    case CLIENT_LOCK_LEAVING:
        break;
    }
    return wanted ? s_tell (self, CLIENT_LOCK_TELL_REFUSED, DT_CLOSED) : CLIENT_LOCK_TELL_NONE;
}

client_lock_tell_t client_lock_state_session_lost (client_lock_state_t *self, int64_t now_ns)
{
    switch (self->phase) {
    case CLIENT_LOCK_HELD:
        s_leave (self, now_ns);
        s_gone (self, now_ns);
        return s_tell (self, CLIENT_LOCK_TELL_LOST, DT_SESSION_UNKNOWN);
    case CLIENT_LOCK_QUEUED:
        if (!self->in_flight) {
            s_enter (self, CLIENT_LOCK_ASKING, now_ns);
        }
        return CLIENT_LOCK_TELL_NONE;
    case CLIENT_LOCK_LEAVING:
        // What is under way may reach the cluster under the next session.
        return self->in_flight ? CLIENT_LOCK_TELL_NONE : s_gone (self, now_ns);
    default:
        return CLIENT_LOCK_TELL_NONE;
    }
}

client_lock_tell_t client_lock_state_former_session_lost (client_lock_state_t *self, int64_t now_ns)
{
    if (self->phase == CLIENT_LOCK_HELD) {
        s_leave (self, now_ns);
        return s_tell (self, CLIENT_LOCK_TELL_LOST, DT_SESSION_UNKNOWN);
    }
    client_lock_state_changed (self, now_ns);
    return CLIENT_LOCK_TELL_NONE;
}

void client_lock_state_follow (client_lock_state_t *self, int64_t now_ns, bool followed)
{
    self->followed = followed;
    if (self->phase == CLIENT_LOCK_QUEUED) {
        self->due_ns = followed ? INT64_MAX : now_ns;
    }
}

void client_lock_state_changed (client_lock_state_t *self, int64_t now_ns)
{
    if (self->phase == CLIENT_LOCK_QUEUED) {
        self->maybe = true;
        s_enter (self, CLIENT_LOCK_ASKING, now_ns);
    }
}

// Repeating the request, now or later, has no prospect.
static bool s_is_final (const client_lock_answer_t *answer)
{
    return !answer->uncertain && !client_code_is_transient (answer->code);
}

static client_lock_tell_t s_granted (client_lock_state_t *self, int64_t now_ns, uint64_t token)
{
    self->token = token;
    if (!self->wanted) {
        s_leave (self, now_ns);
        return CLIENT_LOCK_TELL_NONE;
    }
    int64_t end_ns = self->sent_ns + self->lease_ns / 100 * 99;
    if (end_ns <= now_ns) { // the answer took longer than the lease
        self->maybe = true;
        s_retry (self, now_ns);
        return CLIENT_LOCK_TELL_NONE;
    }
    s_enter (self, CLIENT_LOCK_HELD, now_ns);
    self->lease_end_ns = end_ns;
    self->due_ns = self->sent_ns + self->lease_ns / 3;
    return s_tell (self, CLIENT_LOCK_TELL_GRANTED, DT_SUCCESS);
}

// A lock request was answered while the lock is given up: its token was asked for, or it was on its
// way.
static client_lock_tell_t s_answer_claim (client_lock_state_t *self, int64_t now_ns,
                                          const client_lock_answer_t *answer)
{
    if (answer->token) {
        self->token = answer->token;
        self->claims = false;
        self->due_ns = now_ns;
    } else if (answer->code == DT_LOCK_BY_OTHER && !self->claims) {
        self->due_ns = now_ns; // it is in the queue now
    } else if (answer->code == DT_LOCK_BY_OTHER || s_is_final (answer)) {
        return s_gone (self, now_ns);
    } else {
        s_retry (self, now_ns);
    }
    return CLIENT_LOCK_TELL_NONE;
}

static client_lock_tell_t s_answer_lock (client_lock_state_t *self, int64_t now_ns,
                                         const client_lock_answer_t *answer)
{
    if (self->phase == CLIENT_LOCK_LEAVING) {
        return s_answer_claim (self, now_ns, answer);
    }
    if (answer->token) {
        return s_granted (self, now_ns, answer->token);
    }
    if (answer->code == DT_LOCK_BY_OTHER && !self->try_only && self->blind) {
        self->maybe = true;
        self->due_ns = now_ns + LOOK_MS_MAX * S_MS; // each is a write
    } else if (answer->code == DT_LOCK_BY_OTHER && !self->try_only) {
        s_enter (self, CLIENT_LOCK_QUEUED, now_ns);
        self->followed = false;
        self->due_ns = now_ns + LOOK_MS_MIN * S_MS;
    } else if (s_is_final (answer)) {
        s_give_up (self, now_ns);
        return s_tell (self, CLIENT_LOCK_TELL_REFUSED, answer->code);
    } else {
        self->maybe |= answer->uncertain;
        self->code = answer->code;
        s_retry (self, now_ns);
    }
    return CLIENT_LOCK_TELL_NONE;
}

static client_lock_tell_t s_answer_look (client_lock_state_t *self, int64_t now_ns,
                                         const client_lock_answer_t *answer)
{
    if (self->phase != CLIENT_LOCK_QUEUED) {
        self->due_ns = now_ns;
    } else if (answer->holding || answer->code == DT_NOT_FOUND || answer->code == DT_DENIED) {
        // Who waited for a look that is refused would keep the lock from everybody once he has it.
        self->blind = answer->code == DT_DENIED;
        client_lock_state_changed (self, now_ns);
    } else if (!self->followed) {
        self->due_ns = now_ns + s_pause_ns (self, LOOK_MS_MIN, LOOK_MS_MAX);
        self->failures++;
    }
    return CLIENT_LOCK_TELL_NONE;
}

static client_lock_tell_t s_answer_renew (client_lock_state_t *self, int64_t now_ns,
                                          const client_lock_answer_t *answer)
{
    switch (answer->code) {
    case DT_SUCCESS:
        self->failures = 0;
        self->lease_end_ns = self->sent_ns + self->lease_ns / 100 * 99;
        self->due_ns = self->sent_ns + self->lease_ns / 3;
        return CLIENT_LOCK_TELL_NONE;
    case DT_FENCED:
    case DT_NOT_FOUND:
    case DT_NOT_LOCK_NODE:
    case DT_SESSION_UNKNOWN:
        s_gone (self, now_ns);
        return s_tell (self, CLIENT_LOCK_TELL_LOST, answer->code);
    default:
        s_retry (self, now_ns);
        return s_tell (self, CLIENT_LOCK_TELL_RENEWAL_FAILING, answer->code);
    }
}

static client_lock_tell_t s_answer_unlock (client_lock_state_t *self, int64_t now_ns,
                                           const client_lock_answer_t *answer)
{
    if (answer->code == DT_FENCED && self->token == 0) {
        self->claims = true; // it was granted in the meantime, or is not there
        self->due_ns = now_ns;
    } else if (s_is_final (answer) || answer->code == DT_SESSION_UNKNOWN) {
        return s_gone (self, now_ns);
    } else {
        s_retry (self, now_ns);
    }
    return CLIENT_LOCK_TELL_NONE;
}

client_lock_tell_t client_lock_state_answer (client_lock_state_t *self, int64_t now_ns,
                                             uint64_t serial, const client_lock_answer_t *answer)
{
    client_lock_send_t asked = self->in_flight;
    if (serial != self->serial) {
        return CLIENT_LOCK_TELL_NONE;
    }
    self->in_flight = CLIENT_LOCK_SEND_NONE;
    switch (asked) {
    case CLIENT_LOCK_SEND_LOCK:
        return s_answer_lock (self, now_ns, answer);
    case CLIENT_LOCK_SEND_LOOK:
        return s_answer_look (self, now_ns, answer);
    case CLIENT_LOCK_SEND_RENEW:
        return s_answer_renew (self, now_ns, answer);
    case CLIENT_LOCK_SEND_UNLOCK:
        return s_answer_unlock (self, now_ns, answer);
    case CLIENT_LOCK_SEND_NONE:
        break;
    }
    return CLIENT_LOCK_TELL_NONE;
}

// The request that is due in this phase.
static client_lock_send_t s_due_request (const client_lock_state_t *self, int64_t now_ns)
{
    if (self->in_flight || now_ns < self->due_ns) {
        return CLIENT_LOCK_SEND_NONE;
    }
    switch (self->phase) {
    case CLIENT_LOCK_ASKING:
        return CLIENT_LOCK_SEND_LOCK;
    case CLIENT_LOCK_QUEUED:
        return CLIENT_LOCK_SEND_LOOK;
    case CLIENT_LOCK_HELD:
        return self->renews ? CLIENT_LOCK_SEND_RENEW : CLIENT_LOCK_SEND_NONE;
    case CLIENT_LOCK_LEAVING:
        return self->claims ? CLIENT_LOCK_SEND_LOCK : CLIENT_LOCK_SEND_UNLOCK;
    case CLIENT_LOCK_IDLE:
        break;
    }
    return CLIENT_LOCK_SEND_NONE;
}

client_lock_tell_t client_lock_state_next (client_lock_state_t *self, int64_t now_ns,
                                           client_lock_send_t *send)
{
    *send = CLIENT_LOCK_SEND_NONE;
    if (self->phase == CLIENT_LOCK_HELD && now_ns >= self->lease_end_ns) {
        s_leave (self, now_ns);
        return s_tell (self, CLIENT_LOCK_TELL_LOST, DT_TIMEOUT);
    }
    if (self->wanted && now_ns >= self->wait_end_ns) {
        if (self->phase == CLIENT_LOCK_ASKING || self->phase == CLIENT_LOCK_QUEUED) {
            s_give_up (self, now_ns);
        }
        return s_tell (self, CLIENT_LOCK_TELL_REFUSED, DT_TIMEOUT);
    }
    if (self->phase == CLIENT_LOCK_IDLE && self->wanted) {
        s_enter (self, CLIENT_LOCK_ASKING, now_ns);
    }
    *send = s_due_request (self, now_ns);
    if (*send) {
        self->in_flight = *send;
        self->serial++;
        self->sent_ns = now_ns;
    }
    return CLIENT_LOCK_TELL_NONE;
}

int64_t client_lock_state_due (const client_lock_state_t *self)
{
    int64_t due_ns = INT64_MAX;
    if (self->wanted) {
        due_ns = self->phase == CLIENT_LOCK_IDLE ? 0 : self->wait_end_ns;
    }
    if (self->phase == CLIENT_LOCK_HELD) {
        due_ns = self->lease_end_ns;
    }
    bool sends = self->phase != CLIENT_LOCK_IDLE && !self->in_flight &&
                 (self->phase != CLIENT_LOCK_HELD || self->renews);
    return sends && self->due_ns < due_ns ? self->due_ns : due_ns;
}
