// dt_lock_t: carries out on the I/O thread what client_lock_state decides.
//
// Other threads only say what they want (`asked`) and read the clock; the I/O thread alone moves
// the state on, sends and tells. An object given up stays in the client's list until the cluster
// has nothing of it.

#include <stdlib.h>
#include <time.h>

#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/coordination/client_lock_state.h"
#include "dtkv/client/coordination/client_objects.h"
#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_code.h"

#define S_MS INT64_C (1000000)

enum { LEASE_MS_MIN = 100, LEASE_MS_MAX = 86400000, ATTEMPT_MS_MIN = 50 };

struct dt_lock {
    // Constant.
    uint32_t process;
    dt_bytes_t path;
    dt_lock_request_t request; // value: owned
    bool parents;
    dt_lock_callback_t *callback;
    void *user;
    uint32_t timeout_ms; // the client's

    // Under mutex.
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    client_lock_state_t state;
    dt_client_t *client; // NULL: closed
    bool ask_release;    // asked for, not taken over by the I/O thread
    bool ask_acquire;    // after that
    bool ask_refused;    // an acquire that was released before it was taken over
    int64_t ask_wait_ms; // of the acquire; negative: for ever
    uint64_t acquires;   // ended so far
    int acquire_code;    // of the last one
    bool mute;           // its callback must not run any more
    bool destroyed;      // by its user
    bool telling;        // a callback runs

    // The I/O thread's.
    dt_buffer_t contender; // its node's path, while queued
    uint64_t queued_index; // as of which it waits
    dt_watch_t *watch;     // of that node; NULL: it is not queued
    uint32_t flights;      // requests not answered
    // The session that owns the grant or the place in the queue; NULL: none is known to. After a move
    // it stays that of the old group until a request in the new group succeeds.
    const client_session_t *owner;

    struct dt_lock *next; // in the client's list
};

// A request under way.
typedef struct {
    dt_lock_t *lock;
    uint64_t serial;
} s_flight_t;

// A clock that goes on while the machine sleeps, as leases do.
static int64_t s_now_ns (void)
{
    struct timespec now;
    clock_gettime (CLOCK_BOOTTIME, &now);
    return (int64_t) now.tv_sec * 1000000000 + now.tv_nsec;
}

static bool s_held (const dt_lock_t *self, int64_t now_ns)
{
    return !self->ask_release && client_lock_state_is_held (&self->state, now_ns);
}

// --- the I/O thread ------------------------------------------------------------------------------

static void s_free (dt_lock_t *self)
{
    pthread_mutex_destroy (&self->mutex);
    pthread_cond_destroy (&self->changed);
    dt_buffer_deinit (&self->contender);
    free ((void *) self->request.value.data);
    free ((void *) self->path.data);
    free (self);
}

// That of the group where the lock lives; NULL: none yet.
static client_session_t *s_session (const dt_lock_t *self)
{
    return client_session_of (self->client, client_route_of (self->client, self->path));
}

// How the lease is counted: it ends with the session at the latest, and every request that begins
// it anew also renews the session.
static int64_t s_lease_ns (const dt_lock_t *self)
{
    const client_session_t *session = s_session (self);
    uint64_t session_ms =
        session && session->ttl_ms ? session->ttl_ms : self->client->options.session_ttl_ms;
    uint64_t lease_ms = self->request.lease_ms;
    return (int64_t) (lease_ms && lease_ms < session_ms ? lease_ms : session_ms) * S_MS;
}

// Under mutex: what other threads asked for.
static client_lock_tell_t s_take_asked (dt_lock_t *self, int64_t now_ns)
{
    client_lock_tell_t tell = CLIENT_LOCK_TELL_NONE;
    if (self->ask_release) {
        self->ask_release = false;
        tell = client_lock_state_release (&self->state, now_ns);
    }
    if (tell == CLIENT_LOCK_TELL_NONE && self->ask_refused) {
        self->ask_refused = false;
        self->state.code = DT_CLOSED;
        return CLIENT_LOCK_TELL_REFUSED;
    }
    if (tell == CLIENT_LOCK_TELL_NONE && self->ask_acquire &&
        self->state.phase != CLIENT_LOCK_HELD) {
        self->ask_acquire = false;
        int64_t wait_ms = self->ask_wait_ms ? self->ask_wait_ms : self->timeout_ms;
        client_lock_state_acquire (&self->state, s_lease_ns (self), self->ask_wait_ms == 0,
                                   wait_ms < 0 ? INT64_MAX : now_ns + wait_ms * S_MS);
    }
    return tell;
}

static void s_tell (dt_lock_t *self, client_lock_tell_t tell)
{
    static const dt_lock_event_kind_t kinds[] = {
        [CLIENT_LOCK_TELL_GRANTED] = DT_LOCK_EVENT_GRANTED,
        [CLIENT_LOCK_TELL_LOST] = DT_LOCK_EVENT_LOST,
        [CLIENT_LOCK_TELL_REFUSED] = DT_LOCK_EVENT_REFUSED,
        [CLIENT_LOCK_TELL_RENEWAL_FAILING] = DT_LOCK_EVENT_RENEWAL_FAILING,
        [CLIENT_LOCK_TELL_RELEASED] = DT_LOCK_EVENT_RELEASED,
    };
    if (tell == CLIENT_LOCK_TELL_NONE) {
        return;
    }
    pthread_mutex_lock (&self->mutex);
    int64_t left_ns = self->state.lease_end_ns - s_now_ns ();
    bool held = self->state.phase == CLIENT_LOCK_HELD && left_ns > 0;
    dt_lock_event_t event = {kinds[tell], self->state.code, self->state.token, held ? left_ns : 0};
    if (tell == CLIENT_LOCK_TELL_GRANTED || tell == CLIENT_LOCK_TELL_REFUSED) {
        self->acquires++;
        self->acquire_code = tell == CLIENT_LOCK_TELL_GRANTED ? DT_SUCCESS : self->state.code;
    }
    bool calls = self->callback && !self->mute;
    self->telling = calls;
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->mutex);
    if (!calls) {
        return;
    }
    dt_client_t *client = self->client;
    if (client) {
        client->calling = true;
    }
    self->callback (self->user, self, &event);
    if (client) {
        client->calling = false;
    }
    pthread_mutex_lock (&self->mutex);
    self->telling = false;
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->mutex);
}

static void s_note_contender (dt_lock_t *self, dt_bytes_t name)
{
    dt_buffer_clear (&self->contender);
    dt_buffer_append (&self->contender, self->path.data, self->path.bytes);
    dt_buffer_append (&self->contender, ".", 1);
    dt_buffer_append (&self->contender, name.data, name.bytes);
}

static void s_note_owner (dt_lock_t *self, const dt_result_t *result)
{
    self->owner = client_session_of (self->client, result->group);
}

static client_lock_answer_t s_read_answer (dt_lock_t *self, const dt_result_t *result)
{
    const int code = client_result_is_hidden_outage (result) ? DT_TIMEOUT : result->code;
    client_lock_answer_t answer = {.code = code,
                                   .uncertain = result->outcome == DT_OUTCOME_UNCERTAIN};
    dt_lock_answer_t lock;
    dt_node_t node;
    dt_contender_t contender;
    switch (result->operation) {
    case DT_OPERATION_LOCK:
        if (result->code < 64 && dt_result_lock (result, &lock)) {
            answer.token = lock.token;
            self->queued_index = result->index;
            s_note_contender (self, lock.contender);
            s_note_owner (self, result);
        } else if (dt_code_is_success (result->code) || result->code == DT_LOCK_BY_SELF) {
            answer = (client_lock_answer_t){.code = DT_OUTCOME_UNKNOWN, .uncertain = true};
        }
        break;
    case DT_OPERATION_LOCK_RENEW:
        if (result->code == DT_SUCCESS) {
            s_note_owner (self, result);
        }
        break;
    case DT_OPERATION_GET:
        answer.holding = result->code == DT_SUCCESS && dt_result_node (result, &node) &&
                         dt_contender_read (node.value, &contender) && contender.holding;
        break;
    default:
        break;
    }
    return answer;
}

static void s_answer (dt_lock_t *self, uint64_t serial, const client_lock_answer_t *answer)
{
    pthread_mutex_lock (&self->mutex);
    client_lock_tell_t tell = client_lock_state_answer (&self->state, s_now_ns (), serial, answer);
    pthread_mutex_unlock (&self->mutex);
    s_tell (self, tell);
    if (self->client) {
        client_check_soon (self->client);
    }
}

static void s_answered (void *user, const dt_result_t *result)
{
    s_flight_t flight = *(s_flight_t *) user;
    free (user);
    flight.lock->flights--;
    client_lock_answer_t answer = s_read_answer (flight.lock, result);
    s_answer (flight.lock, flight.serial, &answer);
}

// What a request needs, as it was under the mutex.
typedef struct {
    client_lock_send_t send;
    uint64_t serial;
    uint64_t token;
    uint64_t wait_ms; // LOCK
    int64_t limit_ms; // of the request
} s_order_t;

static s_order_t s_order (const dt_lock_t *self, client_lock_send_t send, int64_t now_ns)
{
    const client_lock_state_t *state = &self->state;
    s_order_t order = {.send = send, .serial = state->serial, .token = state->token};
    bool waits = state->phase == CLIENT_LOCK_ASKING && !state->try_only;
    if (waits && state->wait_end_ns == INT64_MAX) {
        order.wait_ms = DT_WAIT_FOREVER;
    } else if (waits) {
        order.wait_ms = 1 + (uint64_t) (state->wait_end_ns - now_ns) / S_MS;
    }
    // An answer that takes longer does not help: the lease is counted from the sending.
    int64_t limit_ms = state->lease_ns / S_MS / 3;
    limit_ms = limit_ms < self->timeout_ms ? limit_ms : self->timeout_ms;
    order.limit_ms = limit_ms > ATTEMPT_MS_MIN ? limit_ms : ATTEMPT_MS_MIN;
    return order;
}

static int s_submit (dt_lock_t *self, const s_order_t *order, s_flight_t *flight)
{
    dt_call_options_t options = {.timeout_ms = (uint32_t) order->limit_ms};
    dt_lock_request_t request = self->request;
    switch (order->send) {
    case CLIENT_LOCK_SEND_LOCK:
        // DT_CONVERT takes over a grant that has moved to another group before its reply arrived.
        // That is safe only if no other session can contend under this client's id.
        options.flags =
            (self->parents ? DT_PARENTS : 0u) | (self->client->names_sessions ? 0u : DT_CONVERT);
        request.wait_ms = order->wait_ms;
        return dt_client_lock_async (self->client, self->path, &request, &options, s_answered,
                                     flight);
    case CLIENT_LOCK_SEND_LOOK:
        return dt_client_get_async (self->client,
                                    dt_bytes (self->contender.data, self->contender.bytes),
                                    &options, s_answered, flight);
    case CLIENT_LOCK_SEND_RENEW:
        return dt_client_lock_renew_async (self->client, self->path, order->token, 0, &options,
                                           s_answered, flight);
    default:
        return dt_client_unlock_async (self->client, self->path, order->token, &options, s_answered,
                                       flight);
    }
}

static void s_send (dt_lock_t *self, const s_order_t *order)
{
    s_flight_t *flight = dt_malloc (sizeof *flight);
    *flight = (s_flight_t){self, order->serial};
    self->flights++;
    int code = s_submit (self, order, flight);
    if (code) {
        client_lock_answer_t answer = {.code = code};
        free (flight);
        self->flights--;
        s_answer (self, order->serial, &answer);
    }
}

// The contender's node is watched; only it changes when its turn comes.
static void s_on_contender (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    dt_lock_t *self = user;
    (void) watch;
    pthread_mutex_lock (&self->mutex);
    switch (event->kind) {
    case DT_WATCH_READY:
        client_lock_state_follow (&self->state, s_now_ns (), true);
        break;
    case DT_WATCH_AWAY:
    case DT_WATCH_ENDED:
        client_lock_state_follow (&self->state, s_now_ns (), false);
        break;
    case DT_WATCH_CHANGES:
    case DT_WATCH_STATE_END: // it may have changed in what nobody remembers
        client_lock_state_changed (&self->state, s_now_ns ());
        break;
    default:
        break;
    }
    pthread_mutex_unlock (&self->mutex);
    client_check_soon (self->client);
}

static void s_follow_contender (dt_lock_t *self, bool queued)
{
    if (!queued) {
        dt_watch_destroy (&self->watch);
    } else if (!self->watch) {
        dt_watch_options_t options = {
            .path = dt_bytes (self->contender.data, self->contender.bytes),
            .depth = DT_WATCH_NODE,
            .filters = DT_WATCH_KEYS_ONLY,
            .resume = true,
            .after_index = self->queued_index,
            .restart = true,
            .window_bytes = 4096,
            .callback = s_on_contender,
            .user = self,
        };
        dt_watch_new (&self->watch, self->client, &options); // without it the lock looks by itself
    }
}

// Bring one lock up to date. Returns when to do so again.
static int64_t s_run (dt_lock_t *self)
{
    for (;;) {
        client_lock_send_t send = CLIENT_LOCK_SEND_NONE;
        pthread_mutex_lock (&self->mutex);
        int64_t now_ns = s_now_ns ();
        client_lock_tell_t tell = s_take_asked (self, now_ns);
        if (tell == CLIENT_LOCK_TELL_NONE) {
            tell = client_lock_state_next (&self->state, now_ns, &send);
        }
        if (self->state.phase == CLIENT_LOCK_IDLE) {
            self->owner = NULL;
        }
        s_order_t order = s_order (self, send, now_ns);
        int64_t due_ns = client_lock_state_due (&self->state);
        bool queued = self->state.phase == CLIENT_LOCK_QUEUED;
        pthread_cond_broadcast (&self->changed);
        pthread_mutex_unlock (&self->mutex);
        s_follow_contender (self, queued);
        s_tell (self, tell);
        if (send) {
            s_send (self, &order);
        } else if (tell == CLIENT_LOCK_TELL_NONE) {
            return due_ns;
        }
    }
}

// True: its user gave it up and the cluster has nothing of it.
static bool s_is_over (dt_lock_t *self)
{
    pthread_mutex_lock (&self->mutex);
    bool over = self->destroyed && !self->ask_release && !self->state.in_flight &&
                self->state.phase == CLIENT_LOCK_IDLE && self->flights == 0;
    pthread_mutex_unlock (&self->mutex);
    return over;
}

void client_locks_check (dt_client_t *self)
{
    int64_t due_ns = INT64_MAX;
    pthread_mutex_lock (&self->lock);
    dt_lock_t *lock = self->locks;
    pthread_mutex_unlock (&self->lock);
    while (lock) {
        dt_lock_t *next = lock->next;
        int64_t lock_ns = s_run (lock);
        due_ns = lock_ns < due_ns ? lock_ns : due_ns;
        if (s_is_over (lock)) {
            pthread_mutex_lock (&self->lock);
            dt_lock_t **place = &self->locks;
            while (*place != lock) {
                place = &(*place)->next;
            }
            *place = next;
            pthread_mutex_unlock (&self->lock);
            s_free (lock);
        }
        lock = next;
    }
    int64_t left_ns = due_ns == INT64_MAX ? INT64_MAX : due_ns - s_now_ns ();
    self->locks_due_ms = left_ns == INT64_MAX ? CLIENT_NEVER
                         : left_ns <= 0       ? self->loop->now_ms
                                              : self->loop->now_ms + left_ns / S_MS + 1;
}

void client_locks_session_lost (dt_client_t *self, const client_session_t *session)
{
    pthread_mutex_lock (&self->lock);
    dt_lock_t *lock = self->locks;
    pthread_mutex_unlock (&self->lock);
    for (; lock; lock = lock->next) {
        const client_session_t *present = s_session (lock);
        if ((lock->owner ? lock->owner : present) != session) {
            continue;
        }
        pthread_mutex_lock (&lock->mutex);
        client_lock_tell_t tell =
            present == session ? client_lock_state_session_lost (&lock->state, s_now_ns ())
                               : client_lock_state_former_session_lost (&lock->state, s_now_ns ());
        pthread_mutex_unlock (&lock->mutex);
        s_tell (lock, tell);
    }
    client_check_soon (self);
}

// The session was closed with the client: nothing is left at the cluster.
void client_locks_close (dt_client_t *self)
{
    for (dt_lock_t *lock = self->locks, *next; lock; lock = next) {
        next = lock->next;
        dt_watch_destroy (&lock->watch);
        pthread_mutex_lock (&lock->mutex);
        bool held = lock->state.phase == CLIENT_LOCK_HELD;
        bool wanted = lock->state.wanted || lock->ask_acquire || lock->ask_refused;
        client_lock_state_init (&lock->state, false);
        lock->state.code = DT_CLOSED;
        lock->ask_acquire = lock->ask_release = false;
        lock->client = NULL;
        bool destroyed = lock->destroyed;
        pthread_mutex_unlock (&lock->mutex);
        s_tell (lock, held     ? CLIENT_LOCK_TELL_LOST
                      : wanted ? CLIENT_LOCK_TELL_REFUSED
                               : CLIENT_LOCK_TELL_NONE);
        if (destroyed) {
            s_free (lock);
        }
    }
    self->locks = NULL;
}

// --- any thread ----------------------------------------------------------------------------------

// Have the I/O thread look at the locks.
static void s_poke (dt_client_t *client)
{
    if (client_on_io_thread (client)) {
        client_check_soon (client);
        return;
    }
    atomic_store (&client->locks_poked, true);
    client_poke (client);
}

static dt_bytes_t s_copy (dt_bytes_t bytes)
{
    return dt_bytes (dt_memdup (bytes.data, bytes.bytes), bytes.bytes);
}

int dt_lock_new (dt_lock_t **lock_p, dt_client_t *client, const dt_lock_options_t *options)
{
    *lock_p = NULL;
    if (client_is_inherited (client->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    bool valid = options->path.data && options->path.bytes && options->path.bytes < 65536 &&
                 options->mode <= DT_LOCK_SEMAPHORE &&
                 (options->value.data || options->value.bytes == 0) &&
                 (options->lease_ms == 0 ||
                  (options->lease_ms >= LEASE_MS_MIN && options->lease_ms <= LEASE_MS_MAX));
    if (!valid) {
        return client_refuse (DT_INVALID,
                              "invalid lock options: the path must have 1 to 65535 bytes, lease_ms "
                              "must be 0 or 100 to 86400000, and mode and value must be valid");
    }
    if (!client->options.session) {
        return client_refuse (DT_INVALID, "a lock needs a client with a session");
    }
    dt_lock_t *self = dt_zalloc (1, sizeof *self);
    self->process = client->process;
    self->path = s_copy (options->path);
    self->request = (dt_lock_request_t){.mode = options->mode,
                                        .permits = options->permits,
                                        .lease_ms = options->lease_ms,
                                        .value = s_copy (options->value)};
    self->parents = options->parents;
    self->callback = options->callback;
    self->user = options->user;
    self->timeout_ms = client->options.timeout_ms;
    self->client = client;
    pthread_mutex_init (&self->mutex, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->changed, &attributes);
    pthread_condattr_destroy (&attributes);
    client_lock_state_init (&self->state, !options->no_renewal);
    bool entered = client_enter (client);
    self->next = client->locks;
    client->locks = self;
    client_exit (client, entered);
    *lock_p = self;
    return DT_SUCCESS;
}

void dt_lock_destroy (dt_lock_t **lock_p)
{
    dt_lock_t *self = *lock_p;
    if (!self) {
        return;
    }
    *lock_p = NULL;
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
    // From here on the I/O thread frees it as soon as it gets the mutex.
    self->destroyed = true;
    self->ask_acquire = false;
    self->ask_release = client != NULL;
    pthread_mutex_unlock (&self->mutex);
    if (client) {
        s_poke (client); // the I/O thread frees it
    } else {
        s_free (self);
    }
    if (left) {
        dt_client_batch_begin (client);
    }
}

// Under mutex. 0, or why not.
static int s_ask (dt_lock_t *self, uint64_t wait_ms)
{
    bool held = self->state.phase == CLIENT_LOCK_HELD && !self->ask_release;
    bool wanted = self->state.wanted && !self->ask_release;
    if (!self->client) {
        return DT_CLOSED;
    }
    if (held || wanted || self->ask_acquire) {
        return DT_BUSY;
    }
    self->ask_acquire = true;
    self->ask_wait_ms = wait_ms < DT_WAIT_FOREVER / 1000000 ? (int64_t) wait_ms : -1;
    return 0;
}

int dt_lock_acquire_async (dt_lock_t *self, uint64_t wait_ms)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    pthread_mutex_lock (&self->mutex);
    int code = s_ask (self, wait_ms);
    dt_client_t *client = self->client;
    pthread_mutex_unlock (&self->mutex);
    if (code == 0) {
        s_poke (client);
    }
    return code;
}

int dt_lock_acquire (dt_lock_t *self, uint64_t wait_ms)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    pthread_mutex_lock (&self->mutex);
    dt_client_t *client = self->client;
    int code = client ? client_may_wait (client) : 0;
    code = code ? code : s_ask (self, wait_ms);
    // An earlier acquire, given up and not told yet, ends first.
    uint64_t end = self->acquires + 1 + self->state.wanted + self->ask_refused;
    pthread_mutex_unlock (&self->mutex);
    if (code) {
        return code;
    }
    s_poke (client);
    pthread_mutex_lock (&self->mutex);
    while (self->acquires < end) {
        pthread_cond_wait (&self->changed, &self->mutex);
    }
    code = self->acquire_code;
    pthread_mutex_unlock (&self->mutex);
    return code;
}

// Under mutex. False: there is nothing to release.
static bool s_ask_release (dt_lock_t *self)
{
    if (!self->client) {
        return false;
    }
    self->ask_release = true;
    if (self->ask_acquire) {
        self->ask_acquire = false;
        self->ask_refused = true;
    }
    return true;
}

void dt_lock_release_async (dt_lock_t *self)
{
    if (client_is_inherited (self->process)) {
        return; // it is the parent's
    }
    pthread_mutex_lock (&self->mutex);
    dt_client_t *client = s_ask_release (self) ? self->client : NULL;
    pthread_mutex_unlock (&self->mutex);
    if (client) {
        s_poke (client);
    }
}

int dt_lock_release (dt_lock_t *self)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    dt_lock_release_async (self);
    int64_t until_ms = client_now_ms () + self->timeout_ms;
    struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    int rc = 0;
    pthread_mutex_lock (&self->mutex);
    if (self->client && client_may_wait (self->client)) {
        rc = -1;
    }
    while (rc == 0 && (self->ask_release || self->state.phase != CLIENT_LOCK_IDLE)) {
        rc = pthread_cond_timedwait (&self->changed, &self->mutex, &until);
    }
    pthread_mutex_unlock (&self->mutex);
    return rc ? DT_OUTCOME_UNKNOWN : DT_SUCCESS;
}

bool dt_lock_held (dt_lock_t *self)
{
    return dt_lock_remaining_ns (self) > 0;
}

int64_t dt_lock_remaining_ns (dt_lock_t *self)
{
    if (client_is_inherited (self->process)) {
        return 0; // the parent holds it
    }
    pthread_mutex_lock (&self->mutex);
    int64_t now_ns = s_now_ns ();
    int64_t left_ns = s_held (self, now_ns) ? self->state.lease_end_ns - now_ns : 0;
    pthread_mutex_unlock (&self->mutex);
    return left_ns;
}

uint64_t dt_lock_token (dt_lock_t *self)
{
    if (client_is_inherited (self->process)) {
        return 0;
    }
    pthread_mutex_lock (&self->mutex);
    uint64_t token = s_held (self, s_now_ns ()) ? self->state.token : 0;
    pthread_mutex_unlock (&self->mutex);
    return token;
}

bool dt_lock_guard (dt_lock_t *self, dt_guard_t *guard)
{
    uint64_t token = dt_lock_token (self);
    if (token) {
        *guard = (dt_guard_t){.path = self->path, .token = token};
    }
    return token != 0;
}
