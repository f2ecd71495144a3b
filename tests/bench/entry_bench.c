// entry_bench - the processor time of the largest log entries, for which all other clients wait.
//
// usage: entry_bench [KEYS [NAME]]
//
// Each case fills a store with KEYS keys (default 1000000) and applies one entry. It then frees what
// the entry removed, in the slices that a node uses. NAME selects the cases whose names contain it.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_heap_posix.h"
#include "base/dt_level.h"
#include "tests/bench/core_bench.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    HISTORY_BYTES = 16 * 1024 * 1024, // The default of a node.
    BATCH = 10000,                    // The default of batch-items-max, and of a session's keys.
    RECORDED = 100000,                // The events of so many removals still fit into the history.
    ROLES = 10000,
    VALUE_BYTES = 16,
    TTL_MS = 3600000,
};

typedef struct {
    const char *name;
    void (*fill) (core_bench_t *self);
    int (*apply) (core_bench_t *self); // The part that is timed. Returns the entry's code.
    int code;
} s_case_t;

static double s_processor_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_THREAD_CPUTIME_ID, &now);
    return (double) now.tv_sec * 1e3 + (double) now.tv_nsec / 1e6;
}

static dt_buffer_t *s_begin (core_bench_t *self, uint32_t elements)
{
    dt_buffer_clear (&self->request);
    msgpack_write_array (&self->request, elements);
    return &self->request;
}

static void s_write_path (dt_buffer_t *out, const char *directory, uint64_t key, const char *below)
{
    char path[64];
    snprintf (path, sizeof path, "%s.key%011llu%s", directory, (unsigned long long) key, below);
    msgpack_write_text (out, path);
}

// Put one key. `number` is the time to live or the session, for the operations that have one.
static void s_put (core_bench_t *self, uint16_t operation, const char *directory, uint64_t key,
                   const char *below, uint64_t number)
{
    dt_buffer_t *out = s_begin (self, operation == PROTOCOL_PUT ? 3 : 4);
    s_write_path (out, directory, key, below);
    msgpack_write_bin (out, self->value, self->value_bytes);
    if (operation != PROTOCOL_PUT) {
        msgpack_write_uint (out, number);
    }
    msgpack_write_uint (out, PROTOCOL_FLAG_PARENTS);
    const int code = core_bench_apply (self, operation);
    dt_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

// The keys are made in an order that jumps about, so that neighbours are far apart in memory.
static uint64_t s_key (const core_bench_t *self, uint64_t i)
{
    return i * 7368787 % self->keys;
}

static void s_fill_plain (core_bench_t *self)
{
    for (uint64_t i = 0; i < self->keys; i++) {
        s_put (self, PROTOCOL_PUT, "benchmark", s_key (self, i), "", 0);
    }
}

static void s_fill_temporary (core_bench_t *self)
{
    for (uint64_t i = 0; i < self->keys; i++) {
        s_put (self, PROTOCOL_PUT_TEMP, "benchmark", s_key (self, i), "", TTL_MS);
    }
}

static void s_fill_directories (core_bench_t *self)
{
    for (uint64_t i = 0; i < self->keys; i++) {
        const uint64_t key = s_key (self, i);
        s_put (self, PROTOCOL_PUT, "benchmark", key, key % 2 ? ".below" : "", 0);
    }
}

static void s_fill_session (core_bench_t *self)
{
    s_fill_plain (self);
    core_bench_open_session (self);
    for (uint64_t i = 0; i < BATCH; i++) {
        s_put (self, PROTOCOL_PUT_ATTACHED, "benchmark", s_key (self, i), "a", self->session);
    }
}

static void s_fill_movable (core_bench_t *self)
{
    s_fill_plain (self);
    for (uint64_t i = 1; i < BATCH; i++) {
        s_put (self, PROTOCOL_PUT, "small", i, "", 0);
    }
}

static void s_fill_overwritten (core_bench_t *self)
{
    s_fill_plain (self);
    (void) dtkv_store_digest (self->store);
    for (uint64_t i = 0; i < BATCH; i++) {
        s_put (self, PROTOCOL_PUT, "benchmark", s_key (self, i), "", 0);
    }
}

// Apply the request for the administrator of the node's machine.
static int s_apply_locally (core_bench_t *self, uint16_t operation)
{
    const dt_entry_t entry = {.index = ++self->index,
                              .principal = DTKV_ACCESS_LOCAL,
                              .proven = true,
                              .payload = self->request.data,
                              .payload_bytes = (uint32_t) self->request.bytes,
                              .operation = operation,
                              .type = DT_ENTRY_COMMAND};
    dtkv_outcome_t outcome;
    return dtkv_store_apply (self->store, &entry, &self->reply, &outcome);
}

// The rules are read again after each entry that changes one, so a single batch writes them.
static int s_put_rules (core_bench_t *self, const char *text, uint32_t count)
{
    dt_buffer_t *out = s_begin (self, 2);
    msgpack_write_array (out, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_array (out, 2);
        s_write_path (out, DTKV_ACCESS_PATH_ROLES, i, "");
        msgpack_write_text (out, text);
    }
    msgpack_write_uint (out, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_ATOMIC);
    return s_apply_locally (self, PROTOCOL_BATCH_PUT);
}

static void s_fill_rules (core_bench_t *self)
{
    msgpack_write_text (s_begin (self, 1), DTKV_ACCESS_PATH);
    int code = s_apply_locally (self, PROTOCOL_MKDIR);
    dt_assert (code == DTKV_SUCCESS);
    code = s_put_rules (self, "read a\n", ROLES);
    dt_assert (code == DTKV_SUCCESS);
}

static int s_change_rule (core_bench_t *self)
{
    return s_put_rules (self, "read c\n", 1);
}

static void s_write_range (dt_buffer_t *out)
{
    msgpack_write_text (out, "benchmark");
    msgpack_write_nil (out);
    msgpack_write_nil (out);
}

static int s_remove_range (core_bench_t *self)
{
    s_write_range (s_begin (self, 3));
    return core_bench_apply (self, PROTOCOL_RANGE_REMOVE);
}

static int s_remove_recorded (core_bench_t *self)
{
    char end[32];
    snprintf (end, sizeof end, "key%011u", RECORDED);
    dt_buffer_t *out = s_begin (self, 3);
    msgpack_write_text (out, "benchmark");
    msgpack_write_nil (out);
    msgpack_write_text (out, end);
    return core_bench_apply (self, PROTOCOL_RANGE_REMOVE);
}

static int s_remove_subtree (core_bench_t *self)
{
    dt_buffer_t *out = s_begin (self, 2);
    msgpack_write_text (out, "benchmark");
    msgpack_write_uint (out, PROTOCOL_FLAG_RECURSIVE);
    return core_bench_apply (self, PROTOCOL_REMOVE);
}

static int s_transact (core_bench_t *self, bool fails)
{
    dt_buffer_t *out = s_begin (self, 2);
    msgpack_write_array (out, 0);
    msgpack_write_array (out, 1 + fails);
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, PROTOCOL_RANGE_REMOVE);
    msgpack_write_array (out, 3);
    s_write_range (out);
    if (fails) {
        msgpack_write_array (out, 2);
        msgpack_write_uint (out, PROTOCOL_REMOVE);
        msgpack_write_array (out, 1);
        msgpack_write_text (out, "none");
    }
    return core_bench_apply (self, PROTOCOL_TRANSACTION);
}

static int s_transact_and_succeed (core_bench_t *self)
{
    return s_transact (self, false);
}

static int s_transact_and_fail (core_bench_t *self)
{
    return s_transact (self, true);
}

static int s_batch (core_bench_t *self, uint16_t operation)
{
    dt_buffer_t *out = s_begin (self, 2);
    msgpack_write_array (out, BATCH);
    for (uint64_t i = 0; i < BATCH; i++) {
        if (operation == PROTOCOL_BATCH_PUT) {
            msgpack_write_array (out, 2);
            s_write_path (out, "benchmark", s_key (self, i), "a");
            msgpack_write_bin (out, self->value, self->value_bytes);
        } else {
            s_write_path (out, "benchmark", s_key (self, i), "");
        }
    }
    msgpack_write_uint (out, PROTOCOL_FLAG_ATOMIC);
    return core_bench_apply (self, operation);
}

static int s_put_batch (core_bench_t *self)
{
    return s_batch (self, PROTOCOL_BATCH_PUT);
}

static int s_remove_batch (core_bench_t *self)
{
    return s_batch (self, PROTOCOL_BATCH_REMOVE);
}

static int s_move (core_bench_t *self)
{
    dt_buffer_t *out = s_begin (self, 2);
    msgpack_write_text (out, "small");
    msgpack_write_text (out, "moved");
    return core_bench_apply (self, PROTOCOL_MOVE);
}

static int s_close_session (core_bench_t *self)
{
    msgpack_write_uint (s_begin (self, 1), self->session);
    self->session = 0;
    return core_bench_apply (self, PROTOCOL_SESSION_CLOSE);
}

static int s_expire (core_bench_t *self)
{
    const dt_entry_t entry = {
        .index = ++self->index, .cluster_time_ms = 2 * (uint64_t) TTL_MS, .type = DT_ENTRY_CLOCK};
    dtkv_outcome_t outcome;
    return dtkv_store_apply (self->store, &entry, &self->reply, &outcome);
}

static int s_set_quota (core_bench_t *self)
{
    dt_buffer_t *out = s_begin (self, 3);
    msgpack_write_text (out, "@quota.benchmark");
    msgpack_write_text (out, "keys 1000\n");
    msgpack_write_uint (out, PROTOCOL_FLAG_PARENTS);
    return core_bench_apply (self, PROTOCOL_PUT);
}

static int s_forget (core_bench_t *self)
{
    msgpack_write_uint (s_begin (self, 1), self->index);
    return core_bench_apply (self, PROTOCOL_FORGET);
}

static int s_take_digest (core_bench_t *self)
{
    (void) dtkv_store_digest (self->store);
    return DTKV_SUCCESS;
}

static int s_replace_store (core_bench_t *self)
{
    dtkv_store_t *old = self->store;
    core_bench_open (self, HISTORY_BYTES);
    dtkv_store_retire (self->store, &old);
    return DTKV_SUCCESS;
}

static const s_case_t s_cases[] = {
    {"remove: a subtree", s_fill_plain, s_remove_subtree, 0},
    {"remove: a range", s_fill_plain, s_remove_range, 0},
    {"remove: a range in a transaction", s_fill_plain, s_transact_and_succeed, 0},
    {"remove: the same, taken back", s_fill_plain, s_transact_and_fail, DTKV_NOT_FOUND},
    {"a range of 100 000 keys, with its events", s_fill_plain, s_remove_recorded, 0},
    {"a range in which half are directories", s_fill_directories, s_remove_range, 0},
    {"a range of temporary keys", s_fill_temporary, s_remove_range, 0},
    {"one step of expiry", s_fill_temporary, s_expire, 0},
    {"close a session with 10 000 keys", s_fill_session, s_close_session, 0},
    {"a batch of 10 000 new keys", s_fill_plain, s_put_batch, 0},
    {"a batch of 10 000 removals", s_fill_plain, s_remove_batch, 0},
    {"move 10 000 keys", s_fill_movable, s_move, 0},
    {"set a quota", s_fill_plain, s_set_quota, 0},
    {"change one of 10 000 access roles", s_fill_rules, s_change_rule, 0},
    {"forget the history", s_fill_plain, s_forget, 0},
    {"take the digest", s_fill_overwritten, s_take_digest, 0},
    {"replace the store after a restore", s_fill_plain, s_replace_store, 0},
};

static void s_run (core_bench_t *self, const s_case_t *run)
{
    core_bench_open (self, HISTORY_BYTES);
    dtkv_store_agree (self->store, &(dtkv_agreed_t){.quotas = true});
    dtkv_store_tell_level (self->store, DT_LEVEL);
    run->fill (self);
    const double start = s_processor_ms ();
    const int code = run->apply (self);
    const double applied = s_processor_ms ();
    double longest = 0, now = applied;
    for (bool more = true; more;) {
        const double before = now;
        more = dtkv_store_sweep (self->store);
        if (!more) { // The allocator may have put off work until the next large allocation.
            dt_buffer_t large = {0};
            dt_buffer_reserve (&large, 65536);
            dt_buffer_deinit (&large);
        }
        now = s_processor_ms ();
        longest = now - before > longest ? now - before : longest;
    }
    printf ("%-44s %9.2f %13.2f %11.0f%s\n", run->name, applied - start, longest, now - applied,
            code == run->code ? "" : "  (refused)");
    fflush (stdout);
    core_bench_close (self);
}

// The hash table, a directory's leaves and the heap all grow in steps.
static void s_run_growth (core_bench_t *self, const char *name)
{
    enum { PUTS = 16 }; // Between two readings of the clock.
    core_bench_open (self, HISTORY_BYTES);
    double longest = 0, before = s_processor_ms ();
    for (uint64_t i = 0; i < self->keys; i++) {
        s_put (self, PROTOCOL_PUT, "benchmark", s_key (self, i), "", 0);
        if (i % PUTS == 0) {
            const double now = s_processor_ms ();
            longest = now - before > longest ? now - before : longest;
            before = now;
        }
    }
    printf ("%-44s %9.2f\n", name, longest);
    core_bench_close (self);
}

int main (int argc, char **argv)
{
    static uint8_t value[VALUE_BYTES];
    core_bench_t self = {.value = value, .value_bytes = VALUE_BYTES};
    self.keys = argc > 1 ? core_bench_number ("entry_bench", argv[1]) : 1000000;
    dt_heap_keep ();
    printf ("%-44s %9s %13s %11s\n", "milliseconds of processor time", "entry", "longest slice",
            "all slices");
    for (size_t i = 0; i < sizeof s_cases / sizeof s_cases[0]; i++) {
        if (argc < 3 || strstr (s_cases[i].name, argv[2])) {
            s_run (&self, &s_cases[i]);
        }
    }
    const char *growth = "the slowest 16 puts while the store grows";
    if (argc < 3 || strstr (growth, argv[2])) {
        s_run_growth (&self, growth);
    }
    dt_buffer_deinit (&self.request);
    dt_buffer_deinit (&self.reply);
    return 0;
}
