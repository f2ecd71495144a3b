#include "dtkv/cli/bench/dtbench_dealers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cli/bench/dtbench_process.h"
#include "transport/resolver.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/key_file_posix.h"

enum {
    ROUND = 64,              // sockets looked at after one wait
    SOCKETS_BESIDES = 8,     // of the context
    DESCRIPTORS_BESIDES = 64 // of the process: its clients, its terminal
};

static void s_fail (const char *what, const char *why)
{
    fprintf (stderr, "dtbench: %s: %s\n", what, why);
    exit (3);
}

// The address of the endpoint's host, which libzmq is not to look up itself.
static void s_resolve (const char *endpoint, char address[RESOLVER_GIVEN_BYTES])
{
    char full[RESOLVER_GIVEN_BYTES];
    const char *why = protocol_endpoint_read (endpoint, strlen (endpoint), full, sizeof full);
    if (why) {
        s_fail (endpoint, why);
    }
    resolver_t *resolver = resolver_new (NULL, NULL);
    resolver_name_t *name = resolver_open (resolver, full);
    do {
        resolver_round (resolver, (int64_t) dtbench_now_ns ());
    } while (name->state != RESOLVER_RESTING && usleep (100) == 0);
    const char *found = resolver_name_connect (name);
    if (!found) {
        s_fail (endpoint, name->answer.why);
    }
    snprintf (address, RESOLVER_GIVEN_BYTES, "%s", found);
    resolver_close (resolver, &name);
    resolver_destroy (&resolver);
}

// The first of the cluster's keys: there is no other try.
static void s_use_key (void *dealer, const char *path)
{
    key_file_t key;
    key_file_complaint_t why;
    if (key_file_load (&key, path, KEY_FILE_CLIENT, &why) != 0) {
        fprintf (stderr, "dtbench: %s\n", why.text);
        exit (2);
    }
    int zmq_errno = curve_zmq_connect (dealer, &key.own.pairs[0], &key.cluster_keys[0]);
    key_file_wipe (&key);
    if (zmq_errno) {
        s_fail (path, zmq_strerror (zmq_errno));
    }
}

static void *s_connect (void *context, const char *address, const char *key)
{
    void *dealer = zmq_socket (context, ZMQ_DEALER);
    if (!dealer) {
        s_fail ("cannot create a socket", zmq_strerror (zmq_errno ()));
    }
    int zero = 0, ipv6 = strchr (address, '[') != NULL;
    zmq_setsockopt (dealer, ZMQ_LINGER, &zero, sizeof zero);
    zmq_setsockopt (dealer, ZMQ_SNDHWM, &zero, sizeof zero);
    zmq_setsockopt (dealer, ZMQ_RCVHWM, &zero, sizeof zero);
    zmq_setsockopt (dealer, ZMQ_IPV6, &ipv6, sizeof ipv6);
    if (key) {
        s_use_key (dealer, key);
    }
    if (zmq_connect (dealer, address)) {
        s_fail (address, zmq_strerror (zmq_errno ()));
    }
    return dealer;
}

void *dtbench_dealer_new (void *context, const char *endpoint, const char *key)
{
    char address[RESOLVER_GIVEN_BYTES];
    s_resolve (endpoint, address);
    return s_connect (context, address, key);
}

// Each socket takes a descriptor of its own beside the connection's.
static void s_make_room (void *context, uint32_t count)
{
    struct rlimit limit;
    rlim_t need = 2 * (rlim_t) count + DESCRIPTORS_BESIDES;
    if (getrlimit (RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < need) {
        limit.rlim_cur = limit.rlim_max < need ? limit.rlim_max : need;
        (void) setrlimit (RLIMIT_NOFILE, &limit);
        if (limit.rlim_cur < need) {
            s_fail ("--connections", "the open file limit is too low (ulimit -n)");
        }
    }
    if (zmq_ctx_set (context, ZMQ_MAX_SOCKETS, (int) count + SOCKETS_BESIDES) != 0) {
        s_fail ("--connections", zmq_strerror (zmq_errno ()));
    }
}

void dtbench_dealers_open (dtbench_dealers_t *self, const dtbench_options_t *options,
                           uint32_t count)
{
    char address[RESOLVER_GIVEN_BYTES];
    s_resolve (options->endpoint, address);
    self->context = zmq_ctx_new ();
    self->count = count;
    self->sockets = dt_zalloc (count, sizeof *self->sockets);
    s_make_room (self->context, count);
    self->epoll = epoll_create1 (EPOLL_CLOEXEC);
    for (uint32_t i = 0; i < count; i++) {
        int fd = -1;
        size_t bytes = sizeof fd;
        struct epoll_event event = {.events = EPOLLIN, .data.u32 = i};
        self->sockets[i] = s_connect (self->context, address, options->key);
        zmq_getsockopt (self->sockets[i], ZMQ_FD, &fd, &bytes);
        if (epoll_ctl (self->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
            s_fail ("epoll", strerror (errno));
        }
    }
}

void dtbench_dealers_close (dtbench_dealers_t *self)
{
    close (self->epoll);
    for (uint32_t i = 0; i < self->count; i++) {
        zmq_close (self->sockets[i]);
    }
    zmq_ctx_term (self->context);
    free (self->sockets);
}

void dtbench_dealers_send (const dtbench_dealers_t *self, uint32_t dealer, const void *frame,
                           size_t bytes)
{
    int rc;
    do {
        rc = zmq_send (self->sockets[dealer], frame, bytes, 0);
    } while (rc < 0 && zmq_errno () == EINTR);
    dt_assert (rc >= 0); // nothing bounds what waits
}

// Until there is no more: only then the descriptor tells of the next. How many frames were no replies.
static int s_drain (const dtbench_dealers_t *self, uint32_t dealer, dtbench_reply_fn *fn,
                    void *argument)
{
    int malformed = 0;
    zmq_msg_t message;
    zmq_msg_init (&message);
    for (;;) {
        if (zmq_msg_recv (&message, self->sockets[dealer], ZMQ_DONTWAIT) < 0) {
            if (zmq_errno () == EINTR) {
                continue;
            }
            break;
        }
        msgpack_cursor_t cursor;
        protocol_reply_t reply;
        msgpack_cursor_init (&cursor, zmq_msg_data (&message), zmq_msg_size (&message));
        int rc;
        while ((rc = protocol_reply_next (&cursor, &reply)) == 1) {
            fn (argument, dealer, &reply);
        }
        malformed += rc != 0;
    }
    zmq_msg_close (&message);
    return malformed;
}

int dtbench_dealers_take (dtbench_dealers_t *self, int timeout_ms, dtbench_reply_fn *fn,
                          void *argument)
{
    int malformed = 0;
    if (!self->begun) { // The descriptors tell of what comes after somebody looked and found nothing.
        self->begun = true;
        for (uint32_t i = 0; i < self->count; i++) {
            malformed += s_drain (self, i, fn, argument);
        }
        return malformed;
    }
    struct epoll_event events[ROUND];
    int ready;
    do {
        ready = epoll_wait (self->epoll, events, ROUND, timeout_ms);
    } while (ready < 0 && errno == EINTR);
    for (int i = 0; i < ready; i++) {
        malformed += s_drain (self, events[i].data.u32, fn, argument);
    }
    return ready > 0 ? malformed : -1;
}
