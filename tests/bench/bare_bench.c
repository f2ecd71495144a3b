// bare_bench - connections with one request each, to a node or to Redis, by one thread with the kernel's
// sockets and no library. So both are asked by the same client, and one that costs little.
//
// usage: bare_bench dongting|redis PORT put|get|watch CONNECTIONS SECONDS
//
// Every answer is checked. A request of `watch` is a put, and lasts until all connections know of it.

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_histogram.h"
#include "base/dt_memory.h"
#include "dtkv/cli/bench/dtbench_process.h"
#include "tests/bench/bare_dialect.h"

enum {
    EVENTS_MAX = 128,
    SILENCE_MS = 10000,
    WATCH_ROUNDS_MAX = 200, // a node sends no more than 256 pushes that are not acknowledged
};

typedef struct {
    int fd;
    bare_talk_t talk;
    char key[32];
    uint8_t in[1024]; // not understood yet
    size_t in_bytes;
    uint64_t asked_ns;
} s_link_t;

typedef struct {
    const bare_dialect_t *dialect;
    int epoll;
    s_link_t *links;
    uint32_t count;
    uint8_t value[BARE_VALUE_BYTES];
    uint32_t awaited;  // answers and changes
    uint64_t until_ns; // A connection repeats its request until then. 0: answers are not timed.
    dt_histogram_t times;
} s_bench_t;

static void s_need (bool holds, const char *what)
{
    if (!holds) {
        fprintf (stderr, "bare_bench: %s (%s)\n", what, strerror (errno));
        exit (1);
    }
}

static void s_flush (s_link_t *link)
{
    dt_buffer_t *out = &link->talk.out;
    s_need (out->bytes == 0 || write (link->fd, out->data, out->bytes) == (ssize_t) out->bytes,
            "cannot send");
    dt_buffer_clear (out);
}

static void s_ask (s_bench_t *self, s_link_t *link, bare_ask_t what)
{
    link->talk.asked = what;
    link->asked_ns = dtbench_now_ns ();
    self->dialect->ask (&link->talk);
    self->awaited++;
    s_flush (link);
}

static void s_on_heard (s_bench_t *self, s_link_t *link, bare_heard_t heard)
{
    s_need (heard != BARE_WRONG, "wrong reply");
    self->awaited -= heard != BARE_NOTHING;
    uint64_t now_ns = dtbench_now_ns ();
    if (heard != BARE_ANSWER || self->until_ns == 0) {
        return;
    }
    // A late answer counts too, because the rate is taken over the time until the last answer.
    dt_histogram_add (&self->times, now_ns - link->asked_ns);
    if (now_ns < self->until_ns) {
        s_ask (self, link, link->talk.asked);
    }
}

static void s_read (s_bench_t *self, s_link_t *link)
{
    ssize_t got = read (link->fd, link->in + link->in_bytes, sizeof link->in - link->in_bytes);
    s_need (got > 0, "the connection was closed");
    link->in_bytes += (size_t) got;
    size_t at = 0;
    for (size_t taken = 1; taken > 0 && at < link->in_bytes; at += taken) {
        bare_heard_t heard;
        taken = self->dialect->hear (&link->talk, link->in + at, link->in_bytes - at, &heard);
        if (taken > 0) {
            s_on_heard (self, link, heard);
        }
    }
    link->in_bytes -= at;
    memmove (link->in, link->in + at, link->in_bytes);
    s_flush (link);
}

static void s_await (s_bench_t *self)
{
    while (self->awaited > 0) {
        struct epoll_event events[EVENTS_MAX];
        int ready = epoll_wait (self->epoll, events, EVENTS_MAX, SILENCE_MS);
        s_need (ready > 0, "timed out waiting for a reply");
        for (int i = 0; i < ready; i++) {
            s_read (self, events[i].data.ptr);
        }
    }
}

// The first so many connections ask, and are answered.
static void s_all (s_bench_t *self, uint32_t count, bare_ask_t what)
{
    for (uint32_t i = 0; i < count; i++) {
        s_ask (self, &self->links[i], what);
    }
    s_await (self);
}

static void s_connect (s_bench_t *self, s_link_t *link, uint16_t port, uint32_t key)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons (port), .sin_addr = {htonl (INADDR_LOOPBACK)}};
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = link};
    snprintf (link->key, sizeof link->key, "bare%u", key);
    link->talk = (bare_talk_t){.key = link->key, .value = self->value};
    link->fd = socket (AF_INET, SOCK_STREAM, 0);
    s_need (link->fd >= 0 &&
                setsockopt (link->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof (int)) == 0 &&
                connect (link->fd, (const struct sockaddr *) &address, sizeof address) == 0 &&
                epoll_ctl (self->epoll, EPOLL_CTL_ADD, link->fd, &event) == 0,
            "cannot connect");
}

// The last connection writes what the others watch.
static void s_watch (s_bench_t *self, uint64_t until_ns)
{
    s_link_t *writer = &self->links[self->count - 1];
    s_all (self, self->count - 1, BARE_WATCH);
    for (int round = 0; round == 0 || (round < WATCH_ROUNDS_MAX && dtbench_now_ns () < until_ns);
         round++) {
        self->awaited += self->count - 1;
        s_ask (self, writer, BARE_PUT);
        s_await (self);
        dt_histogram_add (&self->times, dtbench_now_ns () - writer->asked_ns);
    }
}

static int s_usage (void)
{
    fprintf (stderr, "usage: bare_bench dongting|redis PORT put|get|watch CONNECTIONS SECONDS\n");
    return 2;
}

int main (int argc, char **argv)
{
    static s_bench_t self;
    if (argc != 6) {
        return s_usage ();
    }
    self.dialect = strcmp (argv[1], bare_redis.name) == 0 ? &bare_redis : &bare_dongting;
    int port = atoi (argv[2]), connections = atoi (argv[4]), seconds = atoi (argv[5]);
    bool watches = strcmp (argv[3], "watch") == 0, gets = strcmp (argv[3], "get") == 0;
    if (strcmp (argv[1], self.dialect->name) != 0 || port <= 0 || port > UINT16_MAX ||
        connections <= 0 || seconds <= 0 || !(watches || gets || strcmp (argv[3], "put") == 0)) {
        return s_usage ();
    }
    memset (self.value, 'v', sizeof self.value);
    self.epoll = epoll_create1 (0);
    self.count = (uint32_t) connections + watches;
    self.links = dt_zalloc (self.count, sizeof *self.links);
    for (uint32_t i = 0; i < self.count; i++) {
        s_connect (&self, &self.links[i], (uint16_t) port, watches ? 0 : i);
    }
    s_all (&self, self.count, BARE_GREET);
    s_all (&self, self.count, BARE_PUT);
    uint64_t start_ns = dtbench_now_ns ();
    uint64_t until_ns = start_ns + (uint64_t) seconds * 1000000000;
    if (watches) {
        s_watch (&self, until_ns);
    } else {
        self.until_ns = until_ns;
        s_all (&self, self.count, gets ? BARE_GET : BARE_PUT);
    }
    printf ("{\"per_second\": %.1f, \"p50_ms\": %.3f, \"p99_ms\": %.3f}\n",
            (double) dt_histogram_count (&self.times) * 1e9 /
                (double) (dtbench_now_ns () - start_ns),
            (double) dt_histogram_quantile (&self.times, 0.5) / 1e6,
            (double) dt_histogram_quantile (&self.times, 0.99) / 1e6);
    if (watches) {
        s_all (&self, self.count - 1, BARE_UNWATCH);
    }
    return 0;
}
