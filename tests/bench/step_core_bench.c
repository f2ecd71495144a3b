// step_core_bench - the processor time of the most expensive reads and transactions within the default
// limits, and the longest part of each that cannot be interrupted.
//
// usage: step_core_bench [KEYS]
//
// The store has KEYS values in the directory "benchmark", a tenth as many in "mixed", where every
// hundredth child is a directory, and a full history.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "raft/machine/raft_pacer.h"
#include "tests/bench/core_bench.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    ITEMS = 9999,
    HISTORY_BYTES = 16 * 1024 * 1024,
    LARGE_BYTES = 1024 * 1024,
    LONG_PATH_BYTES = 800, // ITEMS of these fill a frame.
    HOLDERS = 10000,
    STRIDE = 7368787, // A prime: its multiples visit all keys in an order that jumps about.
};

typedef struct {
    raft_pacer_t pacer; // First.
    core_bench_t core;
    int64_t reported_ns;
    int64_t longest_ns;
} s_bench_t;

typedef void (s_item_fn) (s_bench_t *self, uint64_t number);

static int64_t s_processor_ns (void)
{
    struct timespec now;
    clock_gettime (CLOCK_THREAD_CPUTIME_ID, &now);
    return (int64_t) now.tv_sec * 1000000000 + now.tv_nsec;
}

static void s_report (raft_pacer_t *pacer, uint64_t work_ns)
{
    (void) work_ns;
    s_bench_t *self = (s_bench_t *) pacer;
    const int64_t now_ns = s_processor_ns ();
    if (now_ns - self->reported_ns > self->longest_ns) {
        self->longest_ns = now_ns - self->reported_ns;
    }
    self->reported_ns = now_ns;
}

static int s_run (core_bench_t *core, uint16_t operation)
{
    dt_buffer_clear (&core->reply);
    return dtkv_operation_writes (operation, core->request.data, core->request.bytes)
               ? core_bench_apply (core, operation)
               : dtkv_store_read (core->store, operation, core->request.data, core->request.bytes,
                                  &core->reply);
}

// Reading the processor time is a system call, so the steps are measured in a run of their own. A read
// of the past leaves its work in a cache, and is therefore run only once.
static void s_measure (s_bench_t *self, const char *name, uint16_t operation, bool only_once)
{
    dtkv_store_set_pacer (self->core.store, &self->pacer);
    self->longest_ns = 0;
    int64_t begun_ns = self->reported_ns = s_processor_ns ();
    const int code = s_run (&self->core, operation);
    s_report (&self->pacer, 0);
    dtkv_store_set_pacer (self->core.store, NULL);
    if (!only_once) {
        begun_ns = s_processor_ns ();
        (void) s_run (&self->core, operation);
    }
    printf ("%-58s %8.1f %8.1f %5d\n", name, (double) (s_processor_ns () - begun_ns) / 1e6,
            (double) self->longest_ns / 1e6, code);
    fflush (stdout);
}

static dt_buffer_t *s_begin (s_bench_t *self, uint32_t elements, const char *path)
{
    dt_buffer_t *request = &self->core.request;
    dt_buffer_clear (request);
    msgpack_write_array (request, elements);
    if (path) {
        msgpack_write_text (request, path);
    }
    return request;
}

static void s_write_key (dt_buffer_t *out, const char *prefix, uint64_t key)
{
    char path[LONG_PATH_BYTES + 64];
    snprintf (path, sizeof path, "%skey%011llu", prefix, (unsigned long long) key);
    msgpack_write_text (out, path);
}

static const char *s_long_prefix (void)
{
    static char prefix[LONG_PATH_BYTES];
    memset (prefix, 'p', sizeof prefix - 1);
    prefix[sizeof prefix - 2] = '.';
    return prefix;
}

// --- the data ------------------------------------------------------------------------------------

static void s_create (s_bench_t *self, uint16_t operation, const char *prefix, uint64_t key,
                      uint32_t value_bytes, uint32_t flags)
{
    dt_buffer_t *request = s_begin (self, operation == PROTOCOL_MKDIR ? 2 : 3, NULL);
    s_write_key (request, prefix, key);
    if (operation != PROTOCOL_MKDIR) {
        msgpack_write_bin (request, self->core.value, value_bytes);
    }
    msgpack_write_uint (request, flags | PROTOCOL_FLAG_PARENTS);
    const int code = core_bench_apply (&self->core, operation);
    dt_assert (code == DTKV_SUCCESS);
}

static void s_fill (s_bench_t *self)
{
    core_bench_t *core = &self->core;
    for (uint64_t i = 0; i < HOLDERS; i++) {
        core->session = 0;
        core_bench_open_session (core);
        dt_buffer_t *request = s_begin (self, 3, "lock");
        msgpack_write_uint (request, DTKV_LOCK_SHARED);
        msgpack_write_uint (request, 0);
        const int code = core_bench_apply (core, PROTOCOL_LOCK);
        dt_assert (code == DTKV_SUCCESS);
    }
    core->session = 0;
    s_create (self, PROTOCOL_PUT, "large.", 0, 1, 0);
    s_create (self, PROTOCOL_PUT, "large.", 1, LARGE_BYTES, 0);
    for (uint64_t i = 0; i < core->keys / 10; i++) {
        s_create (self, i % 100 ? PROTOCOL_PUT : PROTOCOL_MKDIR, "mixed.", i, 1, 0);
    }
    for (uint64_t i = 0; i < core->keys; i++) {
        s_create (self, PROTOCOL_PUT, "benchmark.", i * STRIDE % core->keys, 8, 0);
    }
}

// --- parts of transactions -----------------------------------------------------------------------

static dt_buffer_t *s_begin_item (s_bench_t *self, uint64_t number, uint32_t elements)
{
    dt_buffer_t *request = &self->core.request;
    msgpack_write_array (request, 2);
    msgpack_write_uint (request, number);
    msgpack_write_array (request, elements);
    return request;
}

static void s_list (s_bench_t *self, const char *path, uint32_t flags, uint32_t bytes_max,
                    uint64_t after)
{
    dt_buffer_t *request = s_begin_item (self, PROTOCOL_LIST, after ? 5 : 4);
    msgpack_write_text (request, path);
    msgpack_write_uint (request, flags);
    msgpack_write_uint (request, 0);
    msgpack_write_uint (request, bytes_max);
    if (after) {
        s_write_key (request, "", after);
    }
}

static void s_list_directories (s_bench_t *self, uint64_t number)
{
    s_list (self, "benchmark", PROTOCOL_FLAG_DIRECTORIES_ONLY, 0,
            number * (self->core.keys / (ITEMS + 1)));
}

static void s_list_directories_below (s_bench_t *self, uint64_t number)
{
    s_list (self, "benchmark", PROTOCOL_FLAG_DIRECTORIES_ONLY | PROTOCOL_FLAG_RECURSIVE, 0,
            number * (self->core.keys / (ITEMS + 1)));
}

static void s_count_mixed (s_bench_t *self, uint64_t number)
{
    s_list (self, "mixed", PROTOCOL_FLAG_DIRECTORIES_ONLY | PROTOCOL_FLAG_COUNT_ONLY, 0, number);
}

static void s_count_mixed_below (s_bench_t *self, uint64_t number)
{
    s_list (self, "mixed",
            PROTOCOL_FLAG_DIRECTORIES_ONLY | PROTOCOL_FLAG_COUNT_ONLY | PROTOCOL_FLAG_RECURSIVE, 0,
            number);
}

static void s_list_keys (s_bench_t *self, uint64_t number)
{
    s_list (self, "benchmark", PROTOCOL_FLAG_KEYS_ONLY, 0, number * 10000 % self->core.keys);
}

static void s_list_before_large (s_bench_t *self, uint64_t number)
{
    (void) number;
    s_list (self, "large", 0, 100, 0);
}

static void s_count_range (s_bench_t *self, uint64_t number)
{
    dt_buffer_t *request = s_begin_item (self, PROTOCOL_RANGE_LIST, 4);
    msgpack_write_text (request, "benchmark");
    s_write_key (request, "", number);
    msgpack_write_nil (request);
    msgpack_write_uint (request, PROTOCOL_FLAG_COUNT_ONLY);
}

static void s_get_long_path (s_bench_t *self, uint64_t number)
{
    s_write_key (s_begin_item (self, PROTOCOL_GET, 1), s_long_prefix (), number);
}

static void s_overwrite (s_bench_t *self, uint64_t number)
{
    dt_buffer_t *request = s_begin_item (self, PROTOCOL_PUT, 2);
    s_write_key (request, "benchmark.", number * STRIDE % self->core.keys);
    msgpack_write_bin (request, self->core.value, 8);
}

static void s_if_range (s_bench_t *self, uint64_t number)
{
    dt_buffer_t *request = &self->core.request;
    msgpack_write_array (request, 3);
    msgpack_write_uint (request, DTKV_IF_ALL_COMPARE);
    msgpack_write_text (request, "benchmark");
    msgpack_write_array (request, 5);
    msgpack_write_uint (request, DTKV_WHAT_VERSION);
    msgpack_write_uint (request, DTKV_RELATION_GREATER);
    msgpack_write_uint (request, 0);
    s_write_key (request, "", number);
    s_write_key (request, "", DTKV_LIMITS_DEFAULT.range_items_max);
}

// The last holder's token is the index of its entry.
static void s_if_lock_token (s_bench_t *self, uint64_t number)
{
    (void) number;
    dt_buffer_t *request = &self->core.request;
    msgpack_write_array (request, 3);
    msgpack_write_uint (request, DTKV_IF_LOCK_TOKEN);
    msgpack_write_text (request, "lock");
    msgpack_write_uint (request, 1 + 2 * HOLDERS);
}

static void s_transaction (s_bench_t *self, const char *name, s_item_fn *item, uint32_t count,
                           bool are_conditions)
{
    dt_buffer_t *request = s_begin (self, 2, NULL);
    if (!are_conditions) {
        msgpack_write_array (request, 0);
    }
    msgpack_write_array (request, count);
    for (uint32_t i = 0; i < count; i++) {
        item (self, i);
    }
    if (are_conditions) {
        msgpack_write_array (request, 0);
    }
    s_measure (self, name, PROTOCOL_TRANSACTION, false);
}

// --- the cases -----------------------------------------------------------------------------------

static void s_measure_past (s_bench_t *self)
{
    const uint64_t oldest = dtkv_history_oldest (dtkv_store_history (self->core.store));
    msgpack_write_uint (s_begin (self, 2, "absent"), oldest);
    s_measure (self, "get_at at the oldest index", PROTOCOL_GET_AT, false);
    msgpack_write_uint (s_begin (self, 2, "benchmark"), oldest);
    s_measure (self, "diff over the whole history", PROTOCOL_DIFF, false);
    dt_buffer_t *request = s_begin (self, 7, "benchmark");
    msgpack_write_nil (request);
    msgpack_write_nil (request);
    for (int i = 0; i < 3; i++) {
        msgpack_write_uint (request, 0);
    }
    msgpack_write_uint (request, oldest + 1);
    s_measure (self, "range_list at the oldest index, first page", PROTOCOL_RANGE_LIST, true);
    s_measure (self, "  a further page", PROTOCOL_RANGE_LIST, true);
}

static void s_measure_reads (s_bench_t *self)
{
    msgpack_write_uint (s_begin (self, 2, "benchmark"), PROTOCOL_FLAG_META);
    s_measure (self, "list, a full page", PROTOCOL_LIST, false);
    dt_buffer_t *request = s_begin (self, 1, NULL);
    msgpack_write_array (request, ITEMS);
    for (uint64_t i = 0; i < ITEMS; i++) {
        s_write_key (request, "benchmark.", i * STRIDE % self->core.keys);
    }
    s_measure (self, "batch_get of 9,999 keys", PROTOCOL_BATCH_GET, false);
    s_begin (self, 0, NULL);
    s_measure (self, "session_list, a full page", PROTOCOL_SESSION_LIST, false);
    core_bench_open_session (&self->core);
    for (uint64_t i = 0; i < ITEMS; i++) {
        request = s_begin (self, 4, NULL);
        s_write_key (request, s_long_prefix (), i * STRIDE % ITEMS);
        msgpack_write_bin (request, self->core.value, 1);
        msgpack_write_uint (request, 0);
        msgpack_write_uint (request, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_OWNED);
        const int code = core_bench_apply (&self->core, PROTOCOL_PUT_TEMP);
        dt_assert (code == DTKV_SUCCESS);
    }
    msgpack_write_uint (s_begin (self, 1, NULL), self->core.session);
    self->core.session = 0;
    s_measure (self, "session_get, 9,999 keys of 800 bytes", PROTOCOL_SESSION_GET, false);
}

static void s_measure_transactions (s_bench_t *self)
{
    s_transaction (self, "transaction: a range condition on 1 M keys", s_if_range, 1, true);
    s_transaction (self, "  9,999 conditions on a lock with 10,000 holders", s_if_lock_token, ITEMS,
                   true);
    s_transaction (self, "  9,999 lists of directories among values", s_list_directories, ITEMS,
                   false);
    s_transaction (self, "  the same, recursive", s_list_directories_below, ITEMS, false);
    s_transaction (self, "  9,999 counts of directories, one in 100 children", s_count_mixed, ITEMS,
                   false);
    s_transaction (self, "  the same, recursive", s_count_mixed_below, ITEMS, false);
    s_transaction (self, "  lists until the reply is too large", s_list_keys, ITEMS, false);
    s_transaction (self, "  9,999 lists that end before a value of 1 MiB", s_list_before_large,
                   ITEMS, false);
    s_transaction (self, "  9,999 counts of a range", s_count_range, ITEMS, false);
    s_transaction (self, "  9,999 gets with paths of 800 bytes", s_get_long_path, ITEMS, false);
    s_transaction (self, "  9,999 puts", s_overwrite, ITEMS, false);
}

int main (int argc, char **argv)
{
    s_bench_t self = {.pacer = {.report = s_report}};
    self.core.keys = argc > 1 ? core_bench_number (argv[0], argv[1]) : 1000000;
    self.core.value = dt_zalloc (1, LARGE_BYTES);
    core_bench_open (&self.core, HISTORY_BYTES);
    s_fill (&self);
    printf ("%-58s %8s %8s %5s\n", "request", "ms", "step ms", "code");
    s_measure_past (&self);
    s_measure_reads (&self);
    s_measure_transactions (&self);
    core_bench_close (&self.core);
    dt_buffer_deinit (&self.core.request);
    dt_buffer_deinit (&self.core.reply);
    free (self.core.value);
    return 0;
}
