// watch_core_bench - what watches cost in the pure store: time for a write that nobody watches,
// bytes for a watch, time until a write was sent to all who watch it.
//
// usage: watch_core_bench [--keys N] [--ops N] [--value BYTES] [--watches N]

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_random.h"
#include "tests/bench/core_bench.h"
#include "tests/dtkv/dtkv_watch_local.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { HISTORY_BYTES = 16 << 20, ROUNDS = 21, TOGETHER = 16, STREAMS = 100, WATCHERS = 10000 };

static const uint8_t s_client = 'c';

static uint64_t s_ask (dtkv_watch_local_t *watches, uint32_t operation, const dt_buffer_t *body,
                       dt_buffer_t *reply)
{
    dt_buffer_clear (reply);
    int code = dtkv_watch_local_request (watches, &(dtkv_watch_client_t){&s_client, 1, 0}, 1, operation,
                                     body->data, body->bytes, 1000, reply);
    dt_assert (code == 0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->data, reply->bytes);
    msgpack_cursor_array (&cursor);
    if (operation == PROTOCOL_WATCH_OPEN) {
        msgpack_cursor_uint (&cursor);
        return msgpack_cursor_uint (&cursor);
    }
    // Of watch_add: the first watch's code.
    msgpack_cursor_array (&cursor);
    msgpack_cursor_uint (&cursor);
    return msgpack_cursor_uint (&cursor);
}

static uint64_t s_open_stream (dtkv_watch_local_t *watches, dt_buffer_t *reply)
{
    const dt_buffer_t nil = {.data = (uint8_t *) "\xc0", .bytes = 1};
    return s_ask (watches, PROTOCOL_WATCH_OPEN, &nil, reply);
}

// Add watches `from` .. to a stream, each of a path of 24 bytes that is `same` or its own.
static void s_add (core_bench_t *self, dtkv_watch_local_t *watches, uint64_t stream, uint64_t from,
                   uint32_t count, bool same)
{
    dt_buffer_clear (&self->request);
    msgpack_write_array (&self->request, 2);
    msgpack_write_uint (&self->request, stream);
    msgpack_write_array (&self->request, count);
    for (uint64_t i = from; i < from + count; i++) {
        char path[32];
        int bytes = snprintf (path, sizeof path, "benchmark.%s%011llu", same ? "key" : "foo",
                              same ? 0 : (unsigned long long) i);
        msgpack_write_array (&self->request, 2);
        msgpack_write_uint (&self->request, i);
        msgpack_write_bin (&self->request, path, (uint32_t) bytes);
    }
    uint64_t code = s_ask (watches, PROTOCOL_WATCH_ADD, &self->request, &self->reply);
    dt_assert (code == 0);
}

// --- a write that nobody watches -----------------------------------------------------------------

static void s_count (void *context, const dtkv_watch_client_t *client, uint64_t request_id,
                     int code, uint64_t index, const uint8_t *body, size_t bytes)
{
    (void) client;
    (void) request_id;
    (void) code;
    (void) index;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    msgpack_cursor_array (&cursor);
    msgpack_cursor_uint (&cursor);
    msgpack_cursor_uint (&cursor);
    *(uint64_t *) context += msgpack_cursor_array (&cursor);
}

// Overwrite some keys as a node does: known to the store before they come.
static void s_overwrite_some (core_bench_t *self, dt_random_t *random)
{
    static dt_buffer_t requests[TOGETHER];
    dt_coming_t coming[TOGETHER];
    dt_buffer_t own = self->request;
    for (int i = 0; i < TOGETHER; i++) {
        self->request = requests[i];
        core_bench_make_put (self, dt_random_below (random, self->keys));
        requests[i] = self->request;
        coming[i] = (dt_coming_t){self->request.data, (uint32_t) self->request.bytes, PROTOCOL_PUT};
    }
    dtkv_store_foresee (self->store, coming, TOGETHER);
    for (int i = 0; i < TOGETHER; i++) {
        self->request = requests[i];
        core_bench_apply (self, PROTOCOL_PUT);
    }
    self->request = own;
}

// Nanoseconds for an overwrite; pushes are looked for after each 64, as after a batch.
static double s_overwrite (core_bench_t *self, dtkv_watch_local_t *watches, uint64_t ops)
{
    uint64_t items = 0;
    uint64_t deadline_ms;
    dt_random_t random;
    dt_random_init (&random, 5);
    int64_t took = 0;
    for (uint64_t done = 0; done < ops; done += 64) {
        int64_t start = core_bench_now_ns ();
        for (int i = 0; i < 64 / TOGETHER; i++) {
            s_overwrite_some (self, &random);
        }
        if (watches) {
            dtkv_watch_local_push (watches, 1000, s_count, &items, &deadline_ms);
        }
        took += core_bench_now_ns () - start;
    }
    dt_assert (items == 0);
    return (double) took / (double) ops;
}

static void s_fill (core_bench_t *self)
{
    for (uint64_t i = 0; i < self->keys; i++) {
        core_bench_make_put (self, i);
        core_bench_apply (self, PROTOCOL_PUT);
    }
}

static int s_compare (const void *one, const void *other)
{
    double difference = *(const double *) one - *(const double *) other;
    return difference < 0 ? -1 : difference > 0;
}

// Stores with and without history take turns, so that both meet the same machine.
static void s_unwatched (core_bench_t *self)
{
    core_bench_t with = *self;
    with.request = with.reply = (dt_buffer_t){0};
    double off[ROUNDS], on[ROUNDS], watched[ROUNDS];
    core_bench_open (self, 0);
    core_bench_open (&with, HISTORY_BYTES);
    s_fill (self);
    s_fill (&with);
    dtkv_watch_local_t *watches = dtkv_watch_local_new (
        &(dtkv_watches_options_t){.watches_max = 1000000, .streams_max = 10}, with.store);
    for (int i = 0; i < ROUNDS; i++) {
        off[i] = s_overwrite (self, NULL, self->ops / ROUNDS);
        on[i] = s_overwrite (&with, watches, self->ops / ROUNDS);
    }
    s_add (&with, watches, s_open_stream (watches, &with.reply), 0, 4096, false);
    for (int i = 0; i < ROUNDS; i++) {
        watched[i] = s_overwrite (&with, watches, self->ops / ROUNDS);
    }
    qsort (off, ROUNDS, sizeof *off, s_compare);
    qsort (on, ROUNDS, sizeof *on, s_compare);
    qsort (watched, ROUNDS, sizeof *watched, s_compare);
    core_bench_print ("put, no history (fastest of 21 rounds)", off[0]);
    core_bench_print ("put, history, nobody watches", on[0]);
    core_bench_print ("put, history, others are watched", watched[0]);
    dtkv_watch_local_destroy (&watches);
    core_bench_close (&with);
    core_bench_close (self);
    dt_buffer_deinit (&with.request);
    dt_buffer_deinit (&with.reply);
}

// --- many watches --------------------------------------------------------------------------------

static void s_register (core_bench_t *self, uint64_t count)
{
    core_bench_open (self, HISTORY_BYTES);
    dtkv_watch_local_t *watches = dtkv_watch_local_new (
        &(dtkv_watches_options_t){.watches_max = count, .streams_max = STREAMS}, self->store);
    uint64_t streams[STREAMS];
    for (int i = 0; i < STREAMS; i++) {
        streams[i] = s_open_stream (watches, &self->reply);
    }
    uint64_t before = core_bench_resident_bytes ();
    int64_t start = core_bench_now_ns ();
    for (uint64_t i = 0; i < count; i += 1000) {
        uint32_t some = count - i < 1000 ? (uint32_t) (count - i) : 1000;
        s_add (self, watches, streams[i / 1000 % STREAMS], i, some, false);
    }
    double ns = (double) (core_bench_now_ns () - start) / (double) count;
    double bytes = (double) (core_bench_resident_bytes () - before) / (double) count;
    core_bench_print ("watch_add, each on a different path", ns);
    printf ("%-44s %8.0f bytes\n", "memory of a watch", bytes);
    dtkv_watch_local_destroy (&watches);
    core_bench_close (self);
}

// One write to 10 000 watches of one node, 100 on each of 100 streams.
static void s_fan_out (core_bench_t *self)
{
    core_bench_open (self, HISTORY_BYTES);
    dtkv_watch_local_t *watches = dtkv_watch_local_new (
        &(dtkv_watches_options_t){.watches_max = WATCHERS, .streams_max = STREAMS}, self->store);
    for (uint64_t i = 0; i < STREAMS; i++) {
        s_add (self, watches, s_open_stream (watches, &self->reply), i * 100, 100, true);
    }
    double took[ROUNDS];
    for (int i = 0; i < ROUNDS; i++) {
        uint64_t items = 0;
        uint64_t deadline_ms;
        int64_t start = core_bench_now_ns ();
        core_bench_make_put (self, 0);
        core_bench_apply (self, PROTOCOL_PUT);
        while (dtkv_watch_local_push (watches, 1000, s_count, &items, &deadline_ms)) {
        }
        took[i] = (double) (core_bench_now_ns () - start) / 1e6;
        dt_assert (items == WATCHERS);
    }
    qsort (took, ROUNDS, sizeof *took, s_compare);
    printf ("%-44s %8.2f ms\n", "a write packed for 10 000 watches", took[ROUNDS / 2]);
    dtkv_watch_local_destroy (&watches);
    core_bench_close (self);
}

int main (int argc, char **argv)
{
    core_bench_t bench = {.keys = 10000, .ops = 2000000, .value_bytes = 256};
    uint64_t watches = 1000000;
    for (int i = 1; i < argc; i += 2) {
        static const char *const names[] = {"--keys", "--ops", "--value", "--watches"};
        int which = 0;
        while (which < 4 && strcmp (argv[i], names[which]) != 0) {
            which++;
        }
        if (which == 4 || i + 1 == argc) {
            fprintf (stderr, "usage: watch_core_bench [--keys N] [--ops N] [--value BYTES] "
                             "[--watches N]\n");
            return 2;
        }
        uint64_t number = core_bench_number ("watch_core_bench", argv[i + 1]);
        uint64_t *const places[] = {&bench.keys, &bench.ops, NULL, &watches};
        if (places[which]) {
            *places[which] = number;
        } else if (number <= DTKV_LIMITS_DEFAULT.value_bytes_max) {
            bench.value_bytes = (uint32_t) number;
        } else {
            fprintf (stderr, "watch_core_bench: --value exceeds the maximum value size\n");
            return 2;
        }
    }
    bench.value = calloc (1, bench.value_bytes);
    dt_assert (bench.value);
    s_unwatched (&bench);
    s_register (&bench, watches);
    s_fan_out (&bench);
    free (bench.value);
    dt_buffer_deinit (&bench.request);
    dt_buffer_deinit (&bench.reply);
    return 0;
}
