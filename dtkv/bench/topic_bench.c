// topic_bench - measures topics through the C library, for scripts/bench-topics.
//
// Each message begins with its own offset, and every reply is checked. The topic `bench` must exist and
// have no other publisher.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_histogram.h"
#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "dtkv/bench/dtbench_process.h"
#include "dtkv/client/dt_client_queue.h"

#define TOPIC dt_text ("bench")

typedef struct {
    dt_client_t *client;
    uint64_t count; // Of messages or puts.
    uint64_t end;   // The topic's, as the next publish must find it.
    uint8_t *value;
    dt_message_t message; // Its value is `value`.
    dt_histogram_t latencies;
} s_bench_t;

static void s_require (bool is_true, const char *what)
{
    if (!is_true) {
        fprintf (stderr, "topic_bench: %s\n", what);
        _Exit (1);
    }
}

static void s_check (int code)
{
    s_require (code == DT_SUCCESS || code == DT_SUCCESS_OVERWRITE, dt_code_text (code));
}

static const dt_message_t *s_message_at (s_bench_t *self, uint64_t offset)
{
    memcpy (self->value, &offset, sizeof offset);
    return &self->message;
}

static void s_verify (const s_bench_t *self, const dt_message_t *message)
{
    const uint8_t *value = message->value.data;
    const size_t head = sizeof message->offset;
    s_require (message->value.bytes == self->message.value.bytes &&
                   memcmp (value, &message->offset, head) == 0 &&
                   memcmp (value + head, self->value + head, message->value.bytes - head) == 0,
               "a message has the wrong content");
}

static void s_bulk (s_bench_t *self)
{
    dt_publisher_t *publisher = dt_publisher_open (self->client, TOPIC, NULL);
    for (uint64_t i = 0; i < self->count; i++) {
        s_check (dt_publisher_add (publisher, s_message_at (self, self->end++)));
    }
    dt_publisher_progress_t progress;
    s_check (dt_publisher_flush (publisher));
    dt_publisher_progress (publisher, &progress);
    s_require (progress.last + 1 == self->end, "a message got the wrong offset");
    s_check (dt_publisher_close (&publisher));
}

static void s_read (s_bench_t *self)
{
    dt_reader_t *reader = dt_reader_open (self->client, TOPIC, NULL, NULL);
    for (uint64_t i = 0; i < self->count; i++) {
        dt_message_t message;
        s_check (dt_reader_next (reader, &message));
        s_verify (self, &message);
    }
    dt_reader_close (&reader);
}

// s_put, s_publish and s_deliver do one operation, and return how long it took.

static uint64_t s_put (s_bench_t *self)
{
    const uint64_t begun_ns = dtbench_now_ns ();
    s_check (dt_client_put (self->client, dt_text ("key"), self->message.value, NULL, NULL));
    return dtbench_now_ns () - begun_ns;
}

static uint64_t s_publish (s_bench_t *self)
{
    uint64_t offset = 0;
    const uint64_t begun_ns = dtbench_now_ns ();
    s_check (dt_client_publish (self->client, TOPIC, s_message_at (self, self->end), NULL, &offset,
                                NULL));
    s_require (offset == self->end++, "a message got the wrong offset");
    return dtbench_now_ns () - begun_ns;
}

static void s_on_published (void *user, const dt_result_t *result)
{
    (void) user;
    s_check (result->code);
}

// The read is sent right after the publish, so it waits at the node while the disk writes.
static uint64_t s_deliver (s_bench_t *self)
{
    const dt_topic_read_t read = {.from = DT_FROM_OFFSET, .number = self->end, .wait_ms = 1000};
    const uint64_t begun_ns = dtbench_now_ns ();
    s_check (dt_client_publish_async (self->client, TOPIC, s_message_at (self, self->end++), NULL,
                                      s_on_published, NULL));
    for (bool is_here = false; !is_here;) {
        dt_result_t *result = NULL;
        dt_topic_page_t page;
        dt_message_t message;
        s_check (dt_client_topic_read (self->client, TOPIC, &read, NULL, &result));
        is_here = dt_result_topic_page (result, &page) && dt_message_next (&page, &message);
        if (is_here) {
            s_verify (self, &message);
        }
        dt_result_free (&result);
    }
    return dtbench_now_ns () - begun_ns;
}

static const struct {
    const char *name;
    void (*all) (s_bench_t *self);
    uint64_t (*one) (s_bench_t *self);
} s_works[] = {{"bulk", s_bulk, NULL},
               {"read", s_read, NULL},
               {"put", NULL, s_put},
               {"publish", NULL, s_publish},
               {"deliver", NULL, s_deliver}};

static void s_connect (s_bench_t *self, const char *endpoints)
{
    dt_client_options_t options;
    dt_result_t *result = NULL;
    dt_topic_t topic;
    dt_client_options_init (&options);
    options.endpoints = endpoints;
    s_check (dt_client_open (&self->client, &options, NULL, 0));
    (void) s_put (self); // This finds the leader and opens the session.
    s_check (dt_client_topic_get (self->client, TOPIC, NULL, &result));
    s_require (dt_result_topic (result, &topic), "the description of the topic is malformed");
    self->end = topic.end;
    dt_result_free (&result);
}

int main (int argc, char **argv)
{
    static s_bench_t bench;
    enum { WORKS = sizeof s_works / sizeof *s_works };
    size_t work = 0;
    uint64_t bytes = 0;
    while (argc == 5 && work < WORKS && strcmp (argv[2], s_works[work].name) != 0) {
        work++;
    }
    if (argc != 5 || work == WORKS || dt_quantity_size (argv[3], &bench.count) != 0 ||
        bench.count == 0 || dt_quantity_size (argv[4], &bytes) != 0 || bytes < 8 ||
        bytes > 1 << 20) {
        fputs (
            "usage: topic_bench ENDPOINTS bulk|read|put|publish|deliver COUNT BYTES (8 to 1MiB)\n",
            stderr);
        return 2;
    }
    bench.value = memset (dt_malloc (bytes), 'v', bytes);
    bench.message.value = (dt_bytes_t){bench.value, bytes};
    s_connect (&bench, argv[1]);
    const uint64_t begun_ns = dtbench_now_ns ();
    if (s_works[work].all) {
        s_works[work].all (&bench);
    }
    for (uint64_t i = 0; s_works[work].one && i < bench.count; i++) {
        dt_histogram_add (&bench.latencies, s_works[work].one (&bench));
    }
    printf ("{\"per_second\": %.1f, \"p50_us\": %.1f, \"p99_us\": %.1f}\n",
            (double) bench.count * 1e9 / (double) (dtbench_now_ns () - begun_ns),
            (double) dt_histogram_quantile (&bench.latencies, 0.5) / 1e3,
            (double) dt_histogram_quantile (&bench.latencies, 0.99) / 1e3);
    (void) s_put (&bench); // The reply to the last publish arrives before this one.
    dt_client_close (&bench.client);
    return 0;
}
