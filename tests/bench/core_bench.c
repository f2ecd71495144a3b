#include "tests/bench/core_bench.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_heap_posix.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

int64_t core_bench_now_ns (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (int64_t) now.tv_sec * 1000000000 + now.tv_nsec;
}

uint64_t core_bench_resident_bytes (void)
{
    unsigned long long pages = 0;
    unsigned long long resident = 0;
    FILE *file = fopen ("/proc/self/statm", "r");
    if (file) {
        if (fscanf (file, "%llu %llu", &pages, &resident) != 2) {
            resident = 0;
        }
        fclose (file);
    }
    return resident * (uint64_t) sysconf (_SC_PAGESIZE);
}

void core_bench_make_put (core_bench_t *self, uint64_t key)
{
    char path[32];
    int bytes = snprintf (path, sizeof path, "benchmark.key%011llu", (unsigned long long) key);
    dt_buffer_clear (&self->request);
    msgpack_write_array (&self->request, 2);
    msgpack_write_bin (&self->request, path, (uint32_t) bytes);
    msgpack_write_bin (&self->request, self->value, self->value_bytes);
}

int core_bench_apply (core_bench_t *self, uint16_t operation)
{
    dtkv_outcome_t outcome;
    dt_entry_t entry = {
        .index = ++self->index,
        .term = 1,
        .cluster_time_ms = self->index / 1000,
        .wall_ms = 1700000000000ULL + self->index / 1000,
        .principal = 7,
        .session_id = self->session,
        .session_seq = self->session ? self->index : 0,
        .session_ack = self->session ? self->index : 0,
        .payload = self->request.data,
        .payload_bytes = (uint32_t) self->request.bytes,
        .operation = operation,
        .type = DT_ENTRY_COMMAND,
    };
    dt_buffer_clear (&self->reply);
    return dtkv_store_apply (self->store, &entry, &self->reply, &outcome);
}

void core_bench_print (const char *name, double ns)
{
    printf ("%-44s %8.0f ns/op\n", name, ns);
    fflush (stdout);
}

void core_bench_open (core_bench_t *self, uint64_t history_bytes)
{
    dtkv_store_options_t options = {
        .limits = DTKV_LIMITS_DEFAULT,
        .hash_seed = 0x5eed,
        .history_bytes_max = history_bytes,
    };
    self->store = dtkv_store_new (&options);
    self->index = 0;
    self->session = 0;
    dt_buffer_clear (&self->request);
    msgpack_write_array (&self->request, 1);
    msgpack_write_text (&self->request, "benchmark");
    int code = core_bench_apply (self, PROTOCOL_MKDIR);
    dt_assert (code == DTKV_SUCCESS);
}

void core_bench_close (core_bench_t *self)
{
    dtkv_store_destroy (&self->store);
    dt_heap_trim ();
}

void core_bench_open_session (core_bench_t *self)
{
    dt_buffer_clear (&self->request);
    msgpack_write_array (&self->request, 1);
    msgpack_write_uint (&self->request, DTKV_SESSION_TTL_MS_MAX);
    int code = core_bench_apply (self, PROTOCOL_SESSION_OPEN);
    dt_assert (code == DTKV_SUCCESS);
    self->session = self->index;
}

uint64_t core_bench_number (const char *program, const char *text)
{
    char *end;
    errno = 0;
    unsigned long long number = strtoull (text, &end, 10);
    if (errno || *end || end == text || number == 0) {
        fprintf (stderr, "%s: not a number above 0: %s\n", program, text);
        exit (2);
    }
    return number;
}
