// Money moves between three groups, and one account moves to another group, while the log is shipped. The
// leaders' clocks may be wrong. Any moment of that log must have all the money, and each account once.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/service/backup/backup_ship.h"
#include "storage/log/log_entry.h"
#include "tests/dtkv/cross_world.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 12, ROUNDS = 12, MOMENTS = 40, START = 1000, ENTRIES_MAX = 2000, HOUR_MS = 3600000 };

static const char *const s_accounts[CROSS_GROUPS] = {"a.k", "b.k", "c.k"};

typedef struct {
    log_entry_t entry; // It owns its payload.
    uint64_t true_ms;
} s_written_t;

typedef struct {
    int from, to, amount;
    uint64_t decided_ms; // 0: it has not committed.
} s_transfer_t;

typedef struct {
    cross_world_t *world;
    dt_random_t random;
    bool is_live;    // Entries are stamped and recorded.
    uint64_t now_ms; // The true time, which is also that of the node that ships.
    int64_t skews_ms[CROSS_GROUPS + 1];
    s_written_t logs[CROSS_GROUPS + 1][ENTRIES_MAX + 1]; // By group and index.
    uint64_t lasts[CROSS_GROUPS + 1];
    s_transfer_t transfers[CROSS_CALLS_MAX];
    int move_steps; // So many of those in s_move have been taken.
    dtkv_export_progress_t progress;
    uint64_t switch_ms, finish_ms;
    uint64_t round_ms_max; // From the start of one round to the end of the next.
    dt_env_t env;
    char base[PATH_MAX];
} s_bank_t;

static s_bank_t s_bank;

static uint64_t s_below (uint64_t bound)
{
    return dt_random_below (&s_bank.random, bound);
}

// --- the cluster ---------------------------------------------------------------------------------

// NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp)
int __wrap_fsync (int fd);
__typeof__ (dtkv_store_apply) __real_dtkv_store_apply, __wrap_dtkv_store_apply;

int __wrap_fsync (int fd)
{
    (void) fd;
    return 0;
}

int __wrap_dtkv_store_apply (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body,
                             dtkv_outcome_t *outcome)
{
    dt_entry_t stamped = *entry;
    const uint32_t group = dtkv_store_tree (store)->group_id;
    if (s_bank.is_live) {
        ck_assert (entry->index == ++s_bank.lasts[group] && entry->index <= ENTRIES_MAX);
        s_written_t *written = &s_bank.logs[group][entry->index];
        written->true_ms = ++s_bank.now_ms;
        stamped.term = 1;
        stamped.wall_ms = (uint64_t) ((int64_t) s_bank.now_ms + s_bank.skews_ms[group]);
        memcpy (&written->entry, &stamped, sizeof stamped);
        written->entry.payload = dt_memdup (entry->payload, entry->payload_bytes);
    }
    return __real_dtkv_store_apply (store, &stamped, body, outcome);
}
// NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp)

static void s_on_effect (cross_world_t *world, cross_call_t *call)
{
    s_bank.transfers[call - world->calls].decided_ms = s_bank.now_ms;
}

// Nobody can use the first account while it switches groups.
static void s_start_transfer (void)
{
    const int first = s_bank.switch_ms != 0 && s_bank.finish_ms == 0;
    const int count = CROSS_GROUPS - first, from = (int) s_below ((uint64_t) count);
    const s_transfer_t transfer = {
        first + from, first + (from + 1 + (int) s_below ((uint64_t) count - 1)) % count,
        1 + (int) s_below (1000), 0};
    char body[128];
    snprintf (body, sizeof body, "[[] [[%d ['%s' %d]] [%d ['%s' %d]]]]", PROTOCOL_INCREMENT,
              s_accounts[transfer.from], -transfer.amount, PROTOCOL_INCREMENT,
              s_accounts[transfer.to], transfer.amount);
    s_bank.transfers[s_bank.world->calls_count] = transfer;
    cross_world_send (s_bank.world, 1 + (uint32_t) s_below (CROSS_NODES),
                      cross_world_call (s_bank.world, PROTOCOL_TRANSACTION, body));
}

// The next step of moving `a` from group 1 to group 2.
static void s_move (void)
{
    cross_world_t *world = s_bank.world;
    if (s_bank.move_steps == 1) {
        cross_world_settle (world);
    }
    kv_move_t move = {world->groups[KV_SOURCE], world->groups[KV_TARGET], s_bank.progress};
    switch (s_bank.move_steps++) {
    case 0:
        kv_move_begin (&move);
        break;
    case 1:
        kv_move_freeze (&move);
        kv_move_switch (&move);
        s_bank.switch_ms = s_bank.now_ms;
        break;
    case 2:
        kv_move_attach (&move);
        break;
    case 3:
        ck_assert_int_eq (kv_move_step (&move.source, (dtkv_step_t){.kind = DTKV_STEP_FINISH}), 0);
        s_bank.finish_ms = s_bank.now_ms;
        break;
    default:
        break;
    }
    world->groups[KV_SOURCE] = move.source;
    world->groups[KV_TARGET] = move.target;
    s_bank.progress = move.progress;
}

static void s_pass_time (void)
{
    cross_world_t *world = s_bank.world;
    s_bank.now_ms++;
    if (world->count < 3 && world->calls_count < CROSS_CALLS_MAX) {
        s_start_transfer ();
    }
    for (uint64_t left = s_below (7); left > 0 && world->count > 0; left--) {
        cross_world_deliver (world, s_below (world->count));
    }
    if (s_below (s_bank.move_steps < 2 ? 40 : 8) == 0) {
        s_move ();
    }
}

// --- shipping ------------------------------------------------------------------------------------

static int64_t s_wall_ms (const dt_env_t *env)
{
    (void) env;
    return (int64_t) ++s_bank.now_ms;
}

static int s_survey (void *context, cluster_catalog_t *catalog, backup_why_t *why)
{
    (void) context, (void) why;
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        (void) cluster_catalog_put_group (catalog, id);
    }
    return 0;
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    (void) context, (void) duration_ms;
    return true;
}

// A page may end inside an entry.
static int s_ask_log (void *context, backup_replica_t replica, uint64_t index, uint64_t offset,
                      dt_buffer_t *body, backup_why_t *why)
{
    (void) context, (void) why;
    s_pass_time ();
    dt_buffer_t all = {0};
    for (uint64_t at = index; at <= s_bank.lasts[replica.group]; at++) {
        const log_entry_t *entry = &s_bank.logs[replica.group][at].entry;
        const size_t bytes = LOG_ENTRY_HEADER_BYTES + entry->payload_bytes;
        (void) log_entry_encode (dt_buffer_reserve (&all, bytes), entry);
        all.bytes += bytes;
    }
    const size_t left = all.bytes - offset, most = 1 + s_below (5000);
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, s_bank.lasts[replica.group]);
    msgpack_write_uint (body, index > 1);
    msgpack_write_bin (body, left ? all.data + offset : NULL,
                       (uint32_t) (left < most ? left : most));
    dt_buffer_deinit (&all);
    return 0;
}

// The base has no groups, so the log has each from its first entry. Returns when the base was finished.
static uint64_t s_live (int seed, int64_t skew_ms)
{
    memset (&s_bank, 0, sizeof s_bank);
    s_bank.now_ms = UINT64_C (1800000000000);
    s_bank.is_live = true;
    dt_random_init (&s_bank.random, (uint64_t) seed);
    dt_env_posix_init (&s_bank.env, -1, DT_LOG_ERROR);
    s_bank.env.wall_ms = s_wall_ms;
    cross_world_t *world = s_bank.world = cross_world_new ();
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        ck_assert_int_eq (kv_put (&world->groups[id], s_accounts[id - 1], "1000", 0), 0);
    }
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        s_bank.skews_ms[id] = (int64_t) s_below (2 * (uint64_t) skew_ms + 1) - skew_ms;
    }
    world->on_effect = s_on_effect;
    const uint64_t base_ms = s_bank.now_ms;
    const char *parent = getenv ("TMPDIR");
    snprintf (s_bank.base, sizeof s_bank.base, "%s/moment-XXXXXX", parent ? parent : "/tmp");
    ck_assert_ptr_nonnull (mkdtemp (s_bank.base));
    strcpy (s_bank.base + strlen (s_bank.base), "/base");
    backup_ship_t ship = {.env = &s_bank.env, .is_open = true};
    backup_log_path (s_bank.base, ship.path);
    const backup_source_t source = {.survey = s_survey, .pause = s_pause, .ask_log = s_ask_log};
    for (int round = 0; round < ROUNDS; round++) {
        const uint64_t before_ms = ship.reach_ms ? ship.reach_ms : base_ms;
        for (uint64_t left = s_below (12); left > 0; left--) {
            s_pass_time ();
        }
        backup_why_t why = {""};
        ck_assert_msg (backup_ship_round (&ship, &source, &why) == 0, "%s", why.text);
        if (s_bank.now_ms - before_ms > s_bank.round_ms_max) {
            s_bank.round_ms_max = s_bank.now_ms - before_ms;
        }
    }
    backup_ship_close (&ship);
    s_bank.is_live = false;
    return base_ms;
}

static void s_clean_up (void)
{
    backup_log_remove (s_bank.base);
    *strrchr (s_bank.base, '/') = 0;
    ck_assert_int_eq (rmdir (s_bank.base), 0);
    s_bank.world->on_effect = NULL;
    cross_world_destroy (&s_bank.world);
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        for (uint64_t index = 1; index <= s_bank.lasts[id]; index++) {
            free ((void *) s_bank.logs[id][index].entry.payload);
        }
    }
}

// --- restoring -----------------------------------------------------------------------------------

// With bounds, the moment watches.
static dtkv_store_t *s_replay (uint32_t group, uint64_t end, backup_moment_t *moment,
                               const backup_bounds_t *bounds)
{
    dtkv_store_t *store =
        dtkv_store_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT, .group_id = group});
    dtkv_store_agree (store, &(dtkv_agreed_t){.quotas = true});
    dtkv_store_tell_level (store, DT_LEVEL_CORRECTIONS);
    if (bounds) {
        backup_moment_add (moment, *bounds, store);
    }
    dt_buffer_t reply = {0};
    dt_entry_t entry = {0};
    for (uint64_t index = 1; index <= end; index++) {
        memcpy (&entry, &s_bank.logs[group][index].entry, sizeof entry);
        dt_buffer_clear (&reply);
        (void) dtkv_store_apply (store, &entry, &reply, &(dtkv_outcome_t){0});
        if (bounds) {
            backup_moment_see (moment, store, &entry, &reply);
        }
    }
    dt_buffer_deinit (&reply);
    if (!bounds) {
        backup_moment_finish (moment, group, store, &entry);
    }
    return store;
}

// Returns how many groups serve each account, multiplied.
static int s_read_balances (backup_moment_t *moment, int64_t balances[CROSS_GROUPS])
{
    int copies[CROSS_GROUPS] = {0};
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        kv_fixture_t group = {.store = s_replay (id, backup_moment_end (moment, id), moment, NULL)};
        ck_assert_uint_eq (dtkv_store_broken_promises (group.store), 0);
        dtkv_store_tell_stale (group.store, true);
        for (int i = 0; i < CROSS_GROUPS; i++) {
            if (kv_get (&group, s_accounts[i], 0) == 0) {
                const char *reply = kv_reply (&group);
                balances[i] = strtoll (reply + strcspn (reply, "\"") + 1, NULL, 10);
                copies[i]++;
            }
        }
        kv_fixture_deinit (&group);
    }
    return copies[0] * copies[1] * copies[2];
}

static void s_check_exact (uint64_t time_ms, const int64_t balances[CROSS_GROUPS])
{
    int64_t expected[CROSS_GROUPS] = {START, START, START};
    for (size_t i = 0; i < s_bank.world->calls_count; i++) {
        const s_transfer_t *transfer = &s_bank.transfers[i];
        if (transfer->decided_ms != 0 && transfer->decided_ms <= time_ms) {
            expected[transfer->from] -= transfer->amount;
            expected[transfer->to] += transfer->amount;
        }
    }
    for (int i = 0; i < CROSS_GROUPS; i++) {
        ck_assert_int_eq (balances[i], expected[i]);
    }
}

// A wrong clock costs no more than its error, and no more than two rounds.
static void s_check_ends (const backup_moment_t *moment, uint64_t skew_ms)
{
    const uint64_t slack_ms = skew_ms < 2 * s_bank.round_ms_max ? skew_ms : 2 * s_bank.round_ms_max;
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        const uint64_t end = backup_moment_end (moment, id);
        ck_assert_uint_le (s_bank.logs[id][end].true_ms, moment->time_ms + slack_ms);
        ck_assert (end == s_bank.lasts[id] ||
                   s_bank.logs[id][end + 1].true_ms + slack_ms > moment->time_ms);
    }
}

static void s_check_moment (backup_log_t *log, uint64_t time_ms, uint64_t skew_ms)
{
    backup_moment_t moment = {.time_ms = time_ms};
    ck_assert (backup_log_narrow (log, time_ms));
    for (size_t i = 0; i < log->groups_count; i++) {
        const backup_log_group_t *group = &log->groups[i];
        dtkv_store_t *store = s_replay (group->bounds.id, group->index, &moment, &group->bounds);
        dtkv_store_destroy (&store);
    }
    uint64_t switch_ms;
    const bool is_whole = backup_moment_cut (&moment, &switch_ms);
    const bool is_switching = s_bank.switch_ms != 0 && s_bank.switch_ms <= time_ms &&
                              (s_bank.finish_ms == 0 || time_ms < s_bank.finish_ms);
    ck_assert (skew_ms > 0 || is_whole || (is_switching && switch_ms == s_bank.switch_ms));
    s_check_ends (&moment, skew_ms);
    int64_t balances[CROSS_GROUPS] = {0};
    if (is_whole) {
        ck_assert_int_eq (s_read_balances (&moment, balances), 1);
        ck_assert_int_eq (balances[0] + balances[1] + balances[2], (int64_t) CROSS_GROUPS * START);
    }
    if (is_whole && skew_ms == 0) {
        s_check_exact (time_ms, balances);
    }
    backup_moment_deinit (&moment);
}

static void s_run (int seed, uint64_t skew_ms)
{
    const backup_manifest_t base = {.finished_ms = s_live (seed, (int64_t) skew_ms)};
    backup_log_t log;
    backup_log_open (&log, s_bank.base, &base);
    ck_assert_msg (log.rc == 0, "%s", log.fault.text);
    const uint64_t reach_ms = log.pieces[log.count - 1].span.to_ms;
    const uint64_t step_ms = 2 * (reach_ms - base.finished_ms) / MOMENTS;
    for (uint64_t time_ms = reach_ms; time_ms >= base.finished_ms;
         time_ms -= 1 + s_below (step_ms)) {
        s_check_moment (&log, time_ms, skew_ms);
    }
    backup_log_close (&log);
    s_clean_up ();
}

START_TEST (a_moment_has_exactly_the_transactions_that_were_decided_by_then)
{
    s_run (_i, 0);
}
END_TEST

START_TEST (clocks_that_differ_split_nothing)
{
    s_run (_i, 20);
}
END_TEST

START_TEST (clocks_that_are_far_off_cost_at_most_two_rounds)
{
    s_run (_i, HOUR_MS);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("backup_moment");
    TCase *tcase = tcase_create ("transfers");
    tcase_add_loop_test (tcase, a_moment_has_exactly_the_transactions_that_were_decided_by_then, 0,
                         SEEDS);
    tcase_add_loop_test (tcase, clocks_that_differ_split_nothing, 0, SEEDS);
    tcase_add_loop_test (tcase, clocks_that_are_far_off_cost_at_most_two_rounds, 0, SEEDS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
