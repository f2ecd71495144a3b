// kv_core_bench - what the pure store costs: nanoseconds for an operation, bytes for a key.
//
// usage: kv_core_bench [--keys N] [--ops N] [--value BYTES]
//
// Keys are "benchmark.key" and digits, 24 bytes together, in one directory.

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_random.h"
#include "tests/bench/core_bench.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static void s_make_get (core_bench_t *self, uint64_t key)
{
    char path[32];
    int bytes = snprintf (path, sizeof path, "benchmark.key%011llu", (unsigned long long) key);
    dt_buffer_clear (&self->request);
    msgpack_write_array (&self->request, 1);
    msgpack_write_bin (&self->request, path, (uint32_t) bytes);
}

// What making the requests alone costs, to be taken off the others.
static double s_overhead_ns (core_bench_t *self, bool put, uint64_t keys)
{
    dt_random_t random;
    dt_random_init (&random, 5);
    int64_t start = core_bench_now_ns ();
    for (uint64_t i = 0; i < self->ops; i++) {
        uint64_t key = dt_random_below (&random, keys);
        if (put) {
            core_bench_make_put (self, key);
        } else {
            s_make_get (self, key);
        }
    }
    return (double) (core_bench_now_ns () - start) / (double) self->ops;
}

// Put keys 0 .. count - 1 in rising order, or in an order that jumps about.
static void s_fill (core_bench_t *self, uint64_t count, bool jumping, const char *name)
{
    // Odd and coprime to count: visits every key once.
    uint64_t step = jumping ? 7368787 : 1;
    uint64_t key = 0;
    int64_t longest = 0;
    int64_t start = core_bench_now_ns ();
    for (uint64_t i = 0; i < count; i++) {
        int64_t before = core_bench_now_ns ();
        core_bench_make_put (self, key);
        int code = core_bench_apply (self, PROTOCOL_PUT);
        dt_assert (code == DTKV_SUCCESS);
        key = (key + step) % count;
        int64_t took = core_bench_now_ns () - before;
        longest = took > longest ? took : longest;
    }
    double ns = (double) (core_bench_now_ns () - start) / (double) count;
    core_bench_print (name, ns - s_overhead_ns (self, true, count));
    printf ("%-44s %8.0f us\n", "  longest", (double) longest / 1000);
}

static void s_overwrite (core_bench_t *self, uint64_t keys, const char *name)
{
    dt_random_t random;
    dt_random_init (&random, 5);
    int64_t start = core_bench_now_ns ();
    for (uint64_t i = 0; i < self->ops; i++) {
        core_bench_make_put (self, dt_random_below (&random, keys));
        int code = core_bench_apply (self, PROTOCOL_PUT);
        dt_assert (code == DTKV_SUCCESS_OVERWRITE);
    }
    double ns = (double) (core_bench_now_ns () - start) / (double) self->ops;
    core_bench_print (name, ns - s_overhead_ns (self, true, keys));
}

static void s_get (core_bench_t *self, uint64_t keys, const char *name)
{
    dt_random_t random;
    dt_random_init (&random, 5);
    int64_t start = core_bench_now_ns ();
    for (uint64_t i = 0; i < self->ops; i++) {
        s_make_get (self, dt_random_below (&random, keys));
        dt_buffer_clear (&self->reply);
        int code = dtkv_store_read (self->store, PROTOCOL_GET, self->request.data,
                                    self->request.bytes, &self->reply);
        dt_assert (code == DTKV_SUCCESS);
    }
    double ns = (double) (core_bench_now_ns () - start) / (double) self->ops;
    core_bench_print (name, ns - s_overhead_ns (self, false, keys));
}

// Take a snapshot into memory in steps, with overwrites between them, and restore it.
static size_t s_heap_bytes (void)
{
    const struct mallinfo2 info = mallinfo2 ();
    return info.uordblks + info.hblkhd;
}

// What a node does with each snapshot that it has written.
static void s_check (const dt_buffer_t *stream)
{
    const size_t before = s_heap_bytes ();
    size_t peak = before;
    int64_t longest = 0;
    int64_t total = 0;
    dtkv_restore_t *restore = dtkv_restore_new_checking (0x5eed);
    for (size_t at = 0; at < stream->bytes; at += 65536) {
        const size_t bytes = stream->bytes - at < 65536 ? stream->bytes - at : 65536;
        const int64_t start = core_bench_now_ns ();
        (void) dtkv_restore_feed (restore, stream->data + at, bytes);
        const int64_t took = core_bench_now_ns () - start;
        longest = took > longest ? took : longest;
        total += took;
        const size_t heap = s_heap_bytes ();
        peak = heap > peak ? heap : peak;
    }
    dt_assert (dtkv_restore_verdict (restore) == 0);
    dtkv_restore_destroy (&restore);
    printf ("%-44s %8.3f ms\n", "check: longest step of 64 KiB", (double) longest / 1e6);
    printf ("%-44s %8.0f ms\n", "check: all steps", (double) total / 1e6);
    printf ("%-44s %8zu KiB\n", "check: peak memory", (peak - before) / 1024);
}

static void s_snapshot (core_bench_t *self)
{
    dt_buffer_t stream = {0};
    bool done = false;
    int64_t longest = 0;
    int64_t total = 0;
    uint64_t digest = dtkv_store_digest (self->store);
    int64_t start = core_bench_now_ns ();
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (self->store);
    int64_t begin = core_bench_now_ns () - start;
    dt_buffer_reserve (&stream, (size_t) (self->keys * (self->value_bytes + 128)) + 4096);
    while (!done) {
        start = core_bench_now_ns ();
        dtkv_snapshot_next (snapshot, 256 * 1024, &stream, &done);
        int64_t took = core_bench_now_ns () - start;
        longest = took > longest ? took : longest;
        total += took;
        for (int i = 0; i < 100; i++) {
            core_bench_make_put (self,
                                 (uint64_t) (stream.bytes * 31 + (size_t) i * 7919) % self->keys);
            core_bench_apply (self, PROTOCOL_PUT);
        }
    }
    dtkv_snapshot_destroy (&snapshot);
    printf ("%-44s %8.3f ms\n", "snapshot: begin", (double) begin / 1e6);
    printf ("%-44s %8.3f ms\n", "snapshot: longest step of 256 KiB", (double) longest / 1e6);
    printf ("%-44s %8.0f ms\n", "snapshot: all steps", (double) total / 1e6);
    s_check (&stream);
    core_bench_close (self);
    dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .hash_seed = 0x5eed};
    start = core_bench_now_ns ();
    dtkv_restore_t *restore = dtkv_restore_new (&options);
    for (size_t at = 0; at < stream.bytes; at += 65536) {
        size_t bytes = stream.bytes - at < 65536 ? stream.bytes - at : 65536;
        int rc = dtkv_restore_feed (restore, stream.data + at, bytes);
        dt_assert (rc == 0);
    }
    int rc = dtkv_restore_finish (restore, &self->store);
    dt_assert (rc == 0);
    dtkv_restore_destroy (&restore);
    printf ("%-44s %8.0f ms\n", "restore", (double) (core_bench_now_ns () - start) / 1e6);
    dt_assert (dtkv_store_digest (self->store) == digest);
    dt_buffer_deinit (&stream);
}

static void s_run (core_bench_t *self)
{
    core_bench_open (self, 0);
    s_fill (self, 10000, false, "put, new, 10 000 keys, in order");
    s_overwrite (self, 10000, "put, overwrite, among 10 000 keys");
    s_get (self, 10000, "get, among 10 000 keys");
    core_bench_open_session (self);
    s_overwrite (self, 10000, "put, overwrite, under a session");
    core_bench_close (self);

    uint64_t before = core_bench_resident_bytes ();
    core_bench_open (self, 0);
    s_fill (self, self->keys, false, "put, new, all keys, in order");
    uint64_t resident = core_bench_resident_bytes ();
    double data = (double) self->keys * (24.0 + self->value_bytes);
    printf ("%-44s %8.1f B/key, %.3f x the data, %.0f MB resident\n", "memory, in order",
            (double) (resident - before) / (double) self->keys, (double) resident / data,
            (double) resident / 1e6);
    s_overwrite (self, self->keys, "put, overwrite, among all keys");
    s_get (self, self->keys, "get, among all keys");
    s_snapshot (self);
    core_bench_close (self);

    core_bench_open (self, 0);
    s_fill (self, self->keys, true, "put, new, all keys, jumping about");
    resident = core_bench_resident_bytes ();
    printf ("%-44s %8.1f B/key, %.3f x the data, %.0f MB resident\n", "memory, jumping about",
            (double) (resident - before) / (double) self->keys, (double) resident / data,
            (double) resident / 1e6);
    core_bench_close (self);
}

int main (int argc, char **argv)
{
    core_bench_t bench = {.keys = 1000000, .ops = 2000000, .value_bytes = 256};
    for (int i = 1; i < argc; i += 2) {
        if (i + 1 < argc && strcmp (argv[i], "--keys") == 0) {
            bench.keys = core_bench_number ("kv_core_bench", argv[i + 1]);
        } else if (i + 1 < argc && strcmp (argv[i], "--ops") == 0) {
            bench.ops = core_bench_number ("kv_core_bench", argv[i + 1]);
        } else if (i + 1 < argc && strcmp (argv[i], "--value") == 0) {
            bench.value_bytes = (uint32_t) core_bench_number ("kv_core_bench", argv[i + 1]);
        } else {
            fprintf (stderr, "usage: kv_core_bench [--keys N] [--ops N] [--value BYTES]\n");
            return 2;
        }
    }
    bench.value = malloc (bench.value_bytes);
    if (!bench.value || bench.value_bytes > DTKV_LIMITS_DEFAULT.value_bytes_max) {
        fprintf (stderr, "kv_core_bench: --value exceeds the maximum value size\n");
        return 2;
    }
    memset (bench.value, 'v', bench.value_bytes);
    s_run (&bench);
    free (bench.value);
    dt_buffer_deinit (&bench.request);
    dt_buffer_deinit (&bench.reply);
    return 0;
}
