#include "dtkv/client/wire/client_standby.h"

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { TICK_MS = 2, TICK_NS = TICK_MS * 1000000, QUEUED_MAX = 1000 };

// A plain wire behind the standby's lock.
typedef struct {
    client_wire_t base;
    client_standby_t *standby;
    client_wire_t *plain;    // Owned.
    client_message_t *queue; // Owned: a ring of the messages that the standby has received.
    uint32_t first, count;   // In that ring.
    bool is_open;            // The handshake is complete.
    bool is_malformed;       // What follows the queued messages cannot be read.
} s_wire_t;

struct client_standby {
    pthread_t thread;
    int timer_fd;         // The thread sleeps on it.
    pthread_mutex_t lock; // For the fields below, and for the wires.
    s_wire_t *wires[CLIENT_STANDBY_WIRES_MAX];
    uint32_t wire_count;
    uint64_t wakes;      // Counts how often the I/O thread has woken up.
    uint64_t timed_wake; // That count when the timer was set; 0: it is not set.
    bool is_awake;       // The I/O thread is.
    bool has_received;   // Since the I/O thread woke up.
    bool stop;
};

static s_wire_t *s_lock (client_wire_t *base)
{
    s_wire_t *self = (s_wire_t *) base;
    pthread_mutex_lock (&self->standby->lock);
    return self;
}

static void s_unlock (s_wire_t *self)
{
    pthread_mutex_unlock (&self->standby->lock);
}

static client_wire_status_t s_look (client_wire_t *base, const struct epoll_event *event,
                                    client_end_t *end)
{
    s_wire_t *self = s_lock (base);
    const client_wire_status_t news = self->plain->look (self->plain, event, end);
    self->is_open = self->is_open || news == CLIENT_WIRE_OPENED;
    s_unlock (self);
    // As with libzmq, a port that speaks another protocol is tried again: a node may follow there.
    if (news == CLIENT_WIRE_ENDED && *end == CLIENT_END_MALFORMED) {
        *end = CLIENT_END_ELSE;
    }
    return news;
}

static client_wire_status_t s_receive (client_wire_t *base, client_message_t *message)
{
    s_wire_t *self = s_lock (base);
    client_wire_status_t news = CLIENT_WIRE_MALFORMED;
    if (self->count > 0) {
        client_message_move (message, &self->queue[self->first]);
        self->first = (self->first + 1) % QUEUED_MAX;
        self->count--;
        news = CLIENT_WIRE_MESSAGE;
    } else if (!self->is_malformed) {
        news = self->plain->receive (self->plain, message);
    }
    s_unlock (self);
    return news;
}

static bool s_send (client_wire_t *base, const uint8_t *data, size_t bytes, client_arena_t *arena)
{
    s_wire_t *self = s_lock (base);
    const bool is_sent = self->plain->send (self->plain, data, bytes, arena);
    s_unlock (self);
    return is_sent;
}

static bool s_settle (client_wire_t *base)
{
    s_wire_t *self = s_lock (base);
    const bool has_more = self->plain->settle (self->plain) || self->count > 0;
    s_unlock (self);
    return has_more;
}

static void s_mute (client_wire_t *base, bool is_muted)
{
    s_wire_t *self = s_lock (base);
    self->plain->mute (self->plain, is_muted);
    s_unlock (self);
}

static void s_close (client_wire_t *base, int linger_ms)
{
    s_wire_t *self = s_lock (base);
    client_standby_t *standby = self->standby;
    uint32_t index = 0;
    while (standby->wires[index] != self) {
        index++;
    }
    standby->wires[index] = standby->wires[--standby->wire_count];
    s_unlock (self);
    for (uint32_t i = 0; i < self->count; i++) {
        client_message_release (&self->queue[(self->first + i) % QUEUED_MAX]);
    }
    self->plain->close (self->plain, linger_ms);
    free (self->queue);
    free (self);
}

client_wire_t *client_standby_wire_new (client_standby_t *self,
                                        const client_wire_options_t *options)
{
    client_wire_t *plain = client_wire_plain_new (options);
    if (!plain) {
        return NULL;
    }
    s_wire_t *wire = dt_zalloc (1, sizeof *wire);
    wire->base =
        (client_wire_t){s_look, s_receive, s_send, s_settle, s_mute, s_close, plain->fd, plain->fd};
    wire->standby = self;
    wire->plain = plain;
    wire->queue = dt_malloc (QUEUED_MAX * sizeof *wire->queue);
    pthread_mutex_lock (&self->lock);
    dt_assert (self->wire_count < CLIENT_STANDBY_WIRES_MAX);
    self->wires[self->wire_count++] = wire;
    pthread_mutex_unlock (&self->lock);
    return &wire->base;
}

// Send what waits, and queue what has arrived. True: the queue can take more.
static bool s_serve (s_wire_t *self)
{
    client_end_t end;
    (void) self->plain->look (self->plain, &(struct epoll_event){.events = EPOLLIN | EPOLLOUT},
                              &end);
    while (self->count < QUEUED_MAX && !self->is_malformed) {
        client_message_t *last = &self->queue[(self->first + self->count) % QUEUED_MAX];
        const client_wire_status_t news = self->plain->receive (self->plain, last);
        if (news == CLIENT_WIRE_QUIET) {
            return true;
        }
        self->count += news == CLIENT_WIRE_MESSAGE;
        self->is_malformed = news == CLIENT_WIRE_MALFORMED;
        self->standby->has_received = true;
    }
    return false;
}

// Serve the wires, and then wait for more without the lock, for a tick at most.
static void s_step_in (client_standby_t *self)
{
    struct pollfd waits[CLIENT_STANDBY_WIRES_MAX];
    nfds_t count = 0;
    for (uint32_t i = 0; i < self->wire_count; i++) {
        if (self->wires[i]->is_open && s_serve (self->wires[i])) {
            waits[count++] = (struct pollfd){self->wires[i]->base.fd, POLLIN | POLLRDHUP, 0};
        }
    }
    pthread_mutex_unlock (&self->lock);
    bool has_ended = poll (waits, count, TICK_MS) < 0;
    for (nfds_t i = 0; i < count; i++) {
        has_ended = has_ended || waits[i].revents & ~POLLIN;
    }
    if (has_ended) { // Such a socket stays readable until the I/O thread closes it.
        (void) poll (NULL, 0, TICK_MS);
    }
    pthread_mutex_lock (&self->lock);
}

static void s_set_timer (client_standby_t *self, long wait_ns)
{
    self->timed_wake = self->wakes;
    const struct itimerspec once = {.it_value = {0, wait_ns}};
    const int rc = timerfd_settime (self->timer_fd, 0, &once, NULL);
    dt_assert (rc == 0);
}

static void *s_run (void *standby)
{
    client_standby_t *self = standby;
    for (bool stop = false; !stop;) {
        uint64_t expiries;
        const bool is_due = read (self->timer_fd, &expiries, sizeof expiries) > 0;
        pthread_mutex_lock (&self->lock);
        while (is_due && self->is_awake && self->wakes == self->timed_wake) {
            s_step_in (self);
        }
        self->timed_wake = 0;
        if (self->is_awake) {
            s_set_timer (self, TICK_NS);
        }
        stop = self->stop;
        pthread_mutex_unlock (&self->lock);
    }
    return NULL;
}

void client_standby_begin (client_standby_t *self)
{
    pthread_mutex_lock (&self->lock);
    self->wakes++;
    self->is_awake = true;
    if (self->timed_wake == 0) {
        s_set_timer (self, TICK_NS);
    }
    pthread_mutex_unlock (&self->lock);
}

bool client_standby_end (client_standby_t *self)
{
    pthread_mutex_lock (&self->lock);
    const bool may_sleep = !self->has_received;
    self->is_awake = !may_sleep;
    self->has_received = false;
    pthread_mutex_unlock (&self->lock);
    return may_sleep;
}

static void s_free (client_standby_t *self)
{
    if (self->timer_fd >= 0) {
        close (self->timer_fd);
    }
    pthread_mutex_destroy (&self->lock);
    free (self);
}

client_standby_t *client_standby_new (void)
{
    client_standby_t *self = dt_zalloc (1, sizeof *self);
    pthread_mutex_init (&self->lock, NULL);
    self->timer_fd = timerfd_create (CLOCK_MONOTONIC, TFD_CLOEXEC);
    if (self->timer_fd < 0 || pthread_create (&self->thread, NULL, s_run, self) != 0) {
        s_free (self);
        return NULL;
    }
    return self;
}

void client_standby_destroy (client_standby_t **self_p)
{
    client_standby_t *self = *self_p;
    if (!self) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    dt_assert (self->wire_count == 0);
    self->stop = true;
    self->is_awake = false;
    s_set_timer (self, 1);
    pthread_mutex_unlock (&self->lock);
    pthread_join (self->thread, NULL);
    s_free (self);
    *self_p = NULL;
}
