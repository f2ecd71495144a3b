// A subtree moves while random requests change it, and while both stores write snapshots.

#include <check.h>
#include <stdio.h>

#include "dtkv/core/tree/dtkv_walk.h"
#include "tests/dtkv/kv_move.h"
#include "tests/dtkv/kv_program.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 300 };

// A snapshot that is written a little at a time.
typedef struct {
    dtkv_snapshot_t *snapshot;
    dt_buffer_t stream;
    uint64_t digest; // Of the state when it began.
} s_writer_t;

typedef struct {
    kv_move_t move;
    kv_program_t program;
    s_writer_t writers[2];
    int seed;
} s_run_t;

static uint64_t s_below (s_run_t *run, uint64_t bound)
{
    return dt_random_below (&run->program.random, bound);
}

static void s_write_more (s_run_t *run, s_writer_t *writer, dtkv_store_t *store)
{
    if (!writer->snapshot) {
        writer->snapshot = dtkv_snapshot_new (store);
        writer->digest = dtkv_store_digest (store);
        return;
    }
    bool is_done;
    dtkv_snapshot_next (writer->snapshot, 1 + s_below (run, 300), &writer->stream, &is_done);
    if (is_done) {
        dtkv_store_t *restored = NULL;
        dtkv_snapshot_destroy (&writer->snapshot);
        const int rc = kv_restore (&writer->stream, 500, dtkv_store_limits (store), &restored);
        ck_assert_msg (rc == 0 && dtkv_store_digest (restored) == writer->digest, "seed %d",
                       run->seed);
        dtkv_store_destroy (&restored);
        dt_buffer_deinit (&writer->stream);
    }
}

static void s_write_snapshots (s_run_t *run)
{
    s_write_more (run, &run->writers[0], run->move.source.store);
    s_write_more (run, &run->writers[1], run->move.target.store);
}

// Apply random entries to the source. With `passes_time` false, they do not end a freeze.
static void s_change (s_run_t *run, uint64_t count, bool passes_time)
{
    kv_fixture_t *source = &run->move.source;
    for (uint64_t i = 0; i < count; i++) {
        dt_entry_t entry;
        run->program.index = source->context.index;
        kv_program_entry (&run->program, &entry);
        if (!passes_time) {
            entry.cluster_time_ms = run->program.time_ms = source->context.cluster_time_ms;
        }
        source->context.index = entry.index;
        source->context.cluster_time_ms = run->program.time_ms;
        dt_buffer_clear (&source->reply);
        dtkv_store_apply (source->store, &entry, &source->reply, &source->outcome);
    }
    s_write_snapshots (run);
}

// All that a client can see of a subtree, but for the ids of owners and the versions of contenders.
static void s_dump (const dtkv_directory_t *top, dt_buffer_t *out)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, top, NULL, 0);
    for (const dtkv_node_t *node = &top->node; node; node = dtkv_walk_next (&walk)) {
        const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
        const uint64_t words[] = {node->create_index,
                                  node->modify_index,
                                  node->flags & DTKV_NODE_LOCK ? 0 : node->version,
                                  dtkv_node_child_version (node),
                                  node->create_ms,
                                  node->modify_ms,
                                  node->writer,
                                  node->flags,
                                  lifetime.ttl_ms,
                                  lifetime.owner != 0};
        dt_buffer_append (out, walk.path.data, walk.path.bytes);
        dt_buffer_append (out, words, sizeof words);
        dt_buffer_append (out, dtkv_node_value (node), node->value_bytes);
    }
    dtkv_walk_deinit (&walk);
}

static void s_compare (const s_run_t *run)
{
    const dtkv_tree_t *source = dtkv_store_tree (run->move.source.store);
    const dtkv_tree_t *target = dtkv_store_tree (run->move.target.store);
    dt_buffer_t given = {0};
    dt_buffer_t taken = {0};
    s_dump (source->hidden.top, &given);
    s_dump (dtkv_node_directory (dtkv_tree_find (target, (const uint8_t *) "a", 1)), &taken);
    ck_assert_msg (dtkv_bytes_compare (given.data, given.bytes, taken.data, taken.bytes) == 0,
                   "seed %d", run->seed);
    dt_buffer_deinit (&given);
    dt_buffer_deinit (&taken);
}

static void s_prepare (s_run_t *run)
{
    kv_fixture_t *source = &run->move.source;
    dtkv_limits_t limits = kv_program_limits ();
    limits.sessions_max = 1000;
    kv_move_init (&run->move, &limits);
    kv_program_init (&run->program, (uint64_t) run->seed, NULL);
    run->program.names = 2 + (unsigned) s_below (run, 3);
    run->program.values_max = 20;
    run->program.with_sessions = true;
    dtkv_store_tell_sender (source->store, 1);
    // Either group may be ahead, in its indexes and in its time.
    source->context.index = s_below (run, 2) * 100000;
    run->move.target.context.index = s_below (run, 2) * 200000;
    run->move.target.context.cluster_time_ms = 1 + s_below (run, 100000);
    for (int i = 0; i < 30; i++) {
        char path[32];
        snprintf (path, sizeof path, "a.%s.k%d", i % 2 ? "a" : "zz", i);
        kv_put (source, path, "value", PROTOCOL_FLAG_PARENTS);
    }
}

static void s_run_seed (int seed)
{
    s_run_t run = {.seed = seed};
    kv_move_t *move = &run.move;
    s_prepare (&run);
    kv_move_begin (move);
    run.program.with_mounts = seed % 4 == 0;
    for (uint64_t pages = s_below (&run, 200); pages > 0; pages--) {
        s_change (&run, s_below (&run, 20), true);
        kv_move_page (move, 1 + s_below (&run, 400));
        kv_clock (&move->target, move->target.context.cluster_time_ms + s_below (&run, 3000));
        dtkv_store_check (move->target.store);
    }
    kv_move_freeze (move);
    s_change (&run, 50, false);
    kv_move_switch (move);
    s_write_snapshots (&run);
    kv_move_attach (move);
    s_compare (&run);
    s_change (&run, 50, true);
    ck_assert_int_eq (kv_move_step (&move->source, (dtkv_step_t){.kind = DTKV_STEP_FINISH}), 0);
    while (dtkv_store_tree (move->source.store)->hidden.top) {
        s_change (&run, 5, true);
    }
    for (int i = 0; i < 2; i++) {
        while (run.writers[i].snapshot) {
            s_write_more (&run, &run.writers[i], i == 0 ? move->source.store : move->target.store);
        }
    }
    kv_move_deinit (move);
    kv_program_deinit (&run.program);
}

START_TEST (the_target_gets_what_the_source_had_at_the_switch)
{
    for (int seed = 1; seed <= SEEDS; seed++) {
        s_run_seed (seed);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_migrate_model");
    TCase *tcase = tcase_create ("model");
    tcase_add_test (tcase, the_target_gets_what_the_source_had_at_the_switch);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
