// Backups of three groups between which money is being transferred (docs/design/backups.md). A "snapshot" is a group's
// balance at a position. Transactions make progress during every request of the backup.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_random.h"
#include "dtkv/service/backup/backup_cut.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 60, ROUNDS = 8, START = 1000, TOTAL = CROSS_GROUPS * START };

static const char *const s_accounts[] = {NULL, "a.k", "b.k", "c.k"};

typedef struct {
    cross_world_t *world;
    dt_random_t random;
    cluster_catalog_t catalog;
    uint32_t groups_in_use; // Transfers are between the first so many groups.
    uint32_t leak_percent;  // So often, a node misses the pause.
    bool is_paused;
    uint32_t pauses;
    int64_t begun[CROSS_GROUPS + 1], saved[CROSS_GROUPS + 1]; // Balances.
    backup_why_t why;
} s_bank_t;

static s_bank_t s_bank;

static void s_start_transfer (void)
{
    const uint64_t count = s_bank.groups_in_use;
    const uint64_t from = 1 + dt_random_below (&s_bank.random, count);
    const uint64_t to = 1 + (from + dt_random_below (&s_bank.random, count - 1)) % count;
    const int amount = 1 + (int) dt_random_below (&s_bank.random, 1000);
    char body[128];
    snprintf (body, sizeof body, "[[] [[%d ['%s' %d]] [%d ['%s' %d]]]]", PROTOCOL_INCREMENT,
              s_accounts[from], -amount, PROTOCOL_INCREMENT, s_accounts[to], amount);
    cross_world_send (s_bank.world, 1, cross_world_call (s_bank.world, PROTOCOL_TRANSACTION, body));
}

static void s_pass_time (void)
{
    cross_world_t *world = s_bank.world;
    const bool may_start =
        !s_bank.is_paused || dt_random_below (&s_bank.random, 100) < s_bank.leak_percent;
    if (s_bank.groups_in_use > 1 && may_start && world->count == 0) {
        s_start_transfer ();
    }
    for (uint64_t left = dt_random_below (&s_bank.random, 7); left > 0 && world->count > 0;
         left--) {
        cross_world_deliver (world, dt_random_below (&s_bank.random, world->count));
    }
}

static int64_t s_balance (uint32_t group, uint64_t *position)
{
    kv_fixture_t *fixture = &s_bank.world->groups[group];
    s_pass_time ();
    dtkv_store_tell_stale (fixture->store, true);
    ck_assert_int_eq (kv_get (fixture, s_accounts[group], 0), 0);
    dtkv_store_tell_stale (fixture->store, false);
    *position = dtkv_store_log_index (fixture->store);
    const char *reply = kv_reply (fixture);
    return strtoll (reply + strcspn (reply, "\"") + 1, NULL, 10);
}

static int s_ask_holds (void *context, backup_replica_t replica, bool is_stale,
                        protocol_holds_t *holds, backup_why_t *why)
{
    (void) context, (void) is_stale, (void) why;
    kv_fixture_t *group = &s_bank.world->groups[replica.group];
    s_pass_time ();
    ck_assert_int_eq (kv_read_text (group, PROTOCOL_TRANSACTION_LIST, "[]"), 0);
    ck_assert (
        protocol_holds_read (holds, (msgpack_slice_t){group->reply.data, group->reply.bytes}));
    return 0;
}

static int s_prepare (void *context, backup_replica_t replica, backup_why_t *why)
{
    (void) context, (void) replica, (void) why;
    s_pass_time ();
    return 0;
}

static void s_hold_back (void *context, uint32_t duration_ms)
{
    (void) context;
    s_bank.is_paused = duration_ms > 0;
    s_bank.pauses += s_bank.is_paused;
    while (s_bank.is_paused && cross_coordinator_is_writing (s_bank.world->nodes[1].coordinator)) {
        cross_world_deliver (s_bank.world, 0);
    }
}

static int s_begin (void *context, backup_begun_t *begun, backup_why_t *why)
{
    (void) context, (void) why;
    s_bank.begun[begun->replica.group] = s_balance (begun->replica.group, &begun->taken.index);
    return 0;
}

static bool s_sleep (void *context, uint32_t duration_ms)
{
    (void) context, (void) duration_ms;
    s_pass_time ();
    return true;
}

// Returns whether the backup claims to have only whole transactions.
static bool s_back_up (void)
{
    const backup_source_t source = {.pause = s_sleep,
                                    .ask_holds = s_ask_holds,
                                    .prepare = s_prepare,
                                    .hold_back = s_hold_back,
                                    .begin = s_begin};
    backup_cut_t cut = {.source = &source, .catalog = &s_bank.catalog};
    backup_manifest_t saved = {0};
    backup_queue_t due = {0};
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        backup_queue_push (&due, id);
    }
    for (int round = 1; due.count > 0; round++) {
        ck_assert_int_eq (backup_cut_make (&cut, &due, s_bank.world->groups[1].context.wall_ms), 0);
        ck_assert (!s_bank.is_paused);
        for (uint32_t id; backup_queue_pop (&due, &id);) {
            const backup_begun_t *begun = backup_cut_snapshot (&cut, id);
            backup_group_t group = {.id = id, .is_tree = true};
            const int64_t now = s_balance (id, &group.index);
            s_bank.saved[id] = begun ? s_bank.begun[id] : now;
            group.index = begun ? begun->taken.index : group.index;
            backup_manifest_put (&saved, &group);
        }
        ck_assert_int_eq (backup_cut_check (&cut, &saved, round < ROUNDS ? &due : NULL), 0);
    }
    s_bank.why = cut.why;
    backup_cut_deinit (&cut);
    backup_manifest_deinit (&saved);
    backup_queue_deinit (&due);
    return !*s_bank.why.text;
}

static int64_t s_saved_total (void)
{
    return s_bank.saved[1] + s_bank.saved[2] + s_bank.saved[3];
}

static void s_setup (void)
{
    s_bank = (s_bank_t){.world = cross_world_new ()};
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        (void) cluster_catalog_put_group (&s_bank.catalog, id);
        s_bank.world->groups[id].context.wall_ms = 1000000;
        ck_assert_int_eq (kv_put (&s_bank.world->groups[id], s_accounts[id], "1000", 0), 0);
    }
    ck_assert_int_eq (cross_world_do (s_bank.world, PROTOCOL_BATCH_GET, "[['a' 'b' 'c']]"), 0);
}

static void s_teardown (void)
{
    cluster_catalog_deinit (&s_bank.catalog);
    cross_world_destroy (&s_bank.world);
}

static void s_start_bank (int seed, uint32_t groups, int steps)
{
    dt_random_init (&s_bank.random, (uint64_t) seed + 1);
    s_bank.groups_in_use = groups;
    for (int i = 0; i < steps; i++) {
        s_pass_time ();
    }
}

// In some runs, the first transactions come only during the backup.
START_TEST (a_backup_during_transfers_has_the_total)
{
    s_start_bank (_i, 2 + _i % 2, _i % 3 * 20);
    ck_assert_msg (s_back_up (), "%s", s_bank.why.text);
    ck_assert_int_eq (s_saved_total (), TOTAL);
}
END_TEST

START_TEST (a_backup_whose_pause_leaks_has_the_total_or_says_so)
{
    s_start_bank (_i, 3, 40);
    s_bank.leak_percent = _i % 2 ? 100 : 30;
    if (s_back_up ()) {
        ck_assert_int_eq (s_saved_total (), TOTAL);
    } else {
        ck_assert_ptr_nonnull (strstr (s_bank.why.text, "continued during the pause"));
    }
}
END_TEST

START_TEST (a_cluster_without_such_transactions_is_not_paused)
{
    s_start_bank (0, 0, 0);
    cross_world_reload (s_bank.world, 2);
    const uint64_t entries = s_bank.world->entries;
    ck_assert (s_back_up ());
    ck_assert_uint_eq (s_bank.pauses, 0);
    ck_assert_uint_eq (s_bank.world->entries, entries);
}
END_TEST

START_TEST (a_transaction_in_doubt_is_named)
{
    s_start_bank (0, 2, 0);
    s_start_transfer ();
    s_bank.groups_in_use = 0;
    cross_world_run (s_bank.world, DTKV_CROSS_COMMIT);
    cross_world_lose (s_bank.world, 0, false);
    while (s_bank.world->count == 0) {
        cross_world_search (s_bank.world);
    }
    cross_world_lose (s_bank.world, cross_world_find (s_bank.world, DTKV_CROSS_COMMIT), false);
    cross_world_lose (s_bank.world, cross_world_find (s_bank.world, DTKV_CROSS_ASK), false);
    ck_assert (!s_back_up ());
    ck_assert_ptr_nonnull (strstr (s_bank.why.text, "in doubt in group 2"));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("backup_cut");
    TCase *tcase = tcase_create ("transfers");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, a_backup_during_transfers_has_the_total, 0, SEEDS);
    tcase_add_loop_test (tcase, a_backup_whose_pause_leaks_has_the_total_or_says_so, 0, SEEDS);
    tcase_add_test (tcase, a_cluster_without_such_transactions_is_not_paused);
    tcase_add_test (tcase, a_transaction_in_doubt_is_named);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
