// The tables of quotas and mount points when they are large, and what a team can store below @quota.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/cluster/reconciler/cluster_report.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"

enum { PATH_BYTES = 16 };

static const dtkv_tree_t *s_tree (void)
{
    return dtkv_store_tree (permit_kv.store);
}

static __attribute__ ((format (printf, 2, 3))) int s_do (uint16_t operation, const char *format,
                                                         ...)
{
    char body[2048];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return permit_do (operation, body);
}

static void s_setup (void)
{
    permit_begin ();
    dtkv_store_agree (permit_kv.store, &(dtkv_agreed_t){.quotas = true});
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS);
    permit_rules ("@access.who.alice", KEY ("aa") "\nall app\nadmin app.t");
    permit_ask_as (DTKV_ACCESS_LOCAL);
}

// --- the index against a recount

// Names are such that a path can be a prefix of another one without being above it.
static const char *s_path (dt_random_t *random, char *path, const char *separator)
{
    static const char *const names[] = {"a", "a-", "b"};
    int bytes = 0;
    for (uint64_t left = 1 + dt_random_below (random, 4); left > 0; left--) {
        bytes += snprintf (path + bytes, (size_t) (PATH_BYTES - bytes), "%s%s",
                           bytes ? separator : "", names[dt_random_below (random, 3)]);
    }
    return path;
}

static void s_change_quotas (dt_random_t *random)
{
    char one[PATH_BYTES];
    char other[PATH_BYTES];
    s_path (random, one, "/");
    s_path (random, other, "/");
    const unsigned limit = 1 + (unsigned) dt_random_below (random, 30);
    switch (dt_random_below (random, 10)) {
    case 0:
        (void) s_do (PROTOCOL_REMOVE, "['@quota.%s']", one);
        break;
    case 1:
        (void) s_do (PROTOCOL_MOVE, "['@quota.%s' '@quota.%s']", one, other);
        break;
    case 2:
        (void) s_do (PROTOCOL_PUT_TEMP, "['@quota.%s' 'keys 1' 50 1]", one);
        break;
    case 3: // It is rolled back.
        (void) s_do (
            PROTOCOL_TRANSACTION,
            "[[] [[PUT ['@quota.%s' 'keys 2' 1]] [REMOVE ['@quota' 4]] [REMOVE ['none']]]]", one);
        break;
    default:
        (void) s_do (PROTOCOL_PUT, "['@quota.%s' 'keys %u\nbytes %u\ndisk 200' 1]", one, limit,
                     40 * limit);
    }
}

static void s_change_data (dt_random_t *random)
{
    char one[PATH_BYTES];
    char other[PATH_BYTES];
    s_path (random, one, ".");
    s_path (random, other, ".");
    switch (dt_random_below (random, 16)) {
    case 0:
        (void) s_do (PROTOCOL_REMOVE, "['%s' 4]", one);
        break;
    case 1:
        (void) s_do (PROTOCOL_MOVE, "['%s' '%s' 1]", one, other);
        break;
    case 2:
        (void) s_do (PROTOCOL_MOUNT, "['b.%s.m' 2 1]", one);
        (void) s_do (PROTOCOL_UNMOUNT, "['b.%s.m']", other);
        break;
    case 3:
        (void) s_do (PROTOCOL_TOPIC_SET, "['b.%s.t' 0 [] 1]", one);
        (void) s_do (PROTOCOL_PUBLISH, "['b.%s.t' [['0123456789']]]", one);
        break;
    case 4:
        (void) s_do (PROTOCOL_TRANSACTION, "[[] [[REMOVE ['%s' 4]] [REMOVE ['none']]]]", one);
        break;
    case 5:
        (void) s_do (PROTOCOL_PUT_TEMP, "['%s.e' 'value' 50 1]", one);
        break;
    case 6:
        kv_clock (&permit_kv, permit_kv.context.cluster_time_ms += 20);
        break;
    default:
        (void) s_do (PROTOCOL_PUT, "['%s.k' '%.*s' 1]", one, (int) dt_random_below (random, 30),
                     "012345678901234567890123456789");
    }
}

static bool s_finds_all_above (const char *path)
{
    const dtkv_quotas_t *quotas = s_tree ()->quotas;
    const uint8_t *bytes = (const uint8_t *) path;
    const dtkv_quota_t *found = dtkv_quotas_above (quotas, bytes, strlen (path));
    for (size_t i = quotas->count; i-- > 0;) {
        const dtkv_quota_t *quota = dt_ranked_at (&quotas->items, i);
        if (dtkv_path_is_below (bytes, strlen (path), quota->path, quota->path_bytes)) {
            if (found != quota) {
                return false;
            }
            found = found->above;
        }
    }
    return !found;
}

// dtkv_store_check measures every quota that is not marked as stale, and a status leaves none so marked.
START_TEST (the_index_of_many_quotas_is_what_a_recount_gives)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    for (int i = 0; i <= DTKV_QUOTAS_FEW; i++) {
        ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.x%d' 'keys 9' 1]", i), 0);
    }
    ck_assert_int_eq (s_do (PROTOCOL_VERSIONS_SET, "['a-.a' 3 0]"), 0);
    uint32_t near_most = 0;
    for (int step = 0; step < 1500; step++) {
        (dt_random_chance (&random, 1, 5) ? s_change_quotas : s_change_data) (&random);
        dtkv_store_check (permit_kv.store);
        const uint32_t near = dtkv_store_quotas_near (permit_kv.store);
        near_most = near > near_most ? near : near_most;
        char path[PATH_BYTES];
        ck_assert_msg (s_tree ()->quotas->stale.bytes == 0 &&
                           s_finds_all_above (s_path (&random, path, ".")),
                       "seed %d, step %d", _i, step);
    }
    ck_assert_uint_gt (near_most, 3);
    ck_assert_uint_gt (s_tree ()->mounts.changes, 3);
    ck_assert_int_eq (s_do (PROTOCOL_REMOVE, "['@quota' 4]"), 0);
    ck_assert_uint_eq (s_tree ()->quotas->memory, 0);
    ck_assert_uint_eq (dtkv_store_quotas_near (permit_kv.store), 0);
}
END_TEST

START_TEST (a_status_is_exact_after_more_changes_than_it_measures)
{
    enum { MANY = 1500 };
    for (int i = 0; i < MANY; i++) {
        ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.c/%d' 'keys 1' 1]", i), 0);
        ck_assert_int_eq (s_do (PROTOCOL_PUT, "['c.%d.k' '' 1]", i), 0);
    }
    ck_assert_uint_lt (s_tree ()->quotas->stale.bytes / sizeof (void *), MANY / 2);
    ck_assert_uint_eq (dtkv_store_quotas_near (permit_kv.store), MANY);
    ck_assert_uint_eq (dtkv_quotas_use_percent (s_tree ()->quotas, s_tree ()), 100);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['c' 'd']"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['d.77.l' '']"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['d' 'c']"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (s_do (PROTOCOL_REMOVE, "['d.77.l']"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['d' 'c']"), 0);
    ck_assert_uint_eq (dtkv_store_quotas_near (permit_kv.store), MANY);
    ck_assert_int_eq (s_do (PROTOCOL_REMOVE, "['c' 4]"), 0);
    ck_assert_uint_eq (dtkv_store_quotas_near (permit_kv.store), 0);
    ck_assert_uint_eq (dtkv_quotas_use_percent (s_tree ()->quotas, s_tree ()), 0);
}
END_TEST

// --- keys below @quota

START_TEST (a_team_sets_as_many_quotas_as_its_own_allows_keys_even_if_that_is_full)
{
    permit_rules ("@quota.app", "keys 2");
    permit_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['app.more' '']"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.app/t/a' 'keys 1']"), 0);
    ck_assert_int_eq (
        s_do (PROTOCOL_BATCH_PUT, "[[['@quota.app/t/b' 'keys 1'] ['@quota.app/t/c' 'keys 1']] 32]"),
        DTKV_OVER_QUOTA);
    ck_assert_int_eq (s_do (PROTOCOL_MKDIR, "['@quota.app/t/b']"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.app/t/c' 'keys 1']"), DTKV_OVER_QUOTA);
    ck_assert_str_eq (permit_why (),
                      "the quota of app has no space for another quota below it: "
                      "those take 2 keys and 174 bytes; remove one, or have it raised");
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.app/t/a' 'keys 1000']"),
                      DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (s_do (PROTOCOL_REMOVE, "['@quota.app/t/b']"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.app/t/c' 'keys 1']"), 0);
    permit_rules ("@quota.app/t/d", "keys 1");
}
END_TEST

START_TEST (the_names_of_quotas_are_limited_from_level_11_on)
{
    permit_rules ("@quota.app", "bytes 500");
    permit_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.app/t/%0500d' 'keys 1']", 0), DTKV_OVER_QUOTA);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS - 1);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['@quota.app/t/%0500d' 'keys 1']", 0), 0);
}
END_TEST

START_TEST (a_team_cannot_keep_data_below_the_quotas)
{
    permit_rules ("@quota.app", "bytes 5000");
    permit_ask_as (ALICE);
    ck_assert_int_eq (s_do (PROTOCOL_PUT, "['app.large' '%0500d']", 0), 0);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['app.large' '@quota.app/t/a']"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (s_do (PROTOCOL_MOVE, "['app.b' '@quota.app/t/a']"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (s_do (PROTOCOL_PUT_TEMP, "['@quota.app/t/a' 'keys 1' 5000]"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_PUT_TEMP, "['@quota.app/t/a' '%0500d' 5000]", 0),
                      DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 5000), 0);
    permit_kv.context.session_id = permit_kv.outcome.index;
    ck_assert_int_eq (s_do (PROTOCOL_LOCK, "['@quota.app/t/l' 0 0]"), DTKV_OVER_QUOTA);
}
END_TEST

// --- mount points

START_TEST (a_group_has_more_mount_points_than_a_batch_has_items_from_level_11_on)
{
    dtkv_store_agree (permit_kv.store, &(dtkv_agreed_t){.batch_items_max = 2});
    ck_assert_int_eq (s_do (PROTOCOL_MOUNT, "['m1' 2]"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_MOUNT, "['m2' 2]"), 0);
    ck_assert_int_eq (s_do (PROTOCOL_MOUNT, "['m3' 2]"), DTKV_BATCH_TOO_LARGE);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS);
    ck_assert_int_eq (s_do (PROTOCOL_MOUNT, "['m3' 2]"), 0);
}
END_TEST

static void s_toggle (dtkv_mounts_t *mounts, uint64_t number, uint32_t group, int digits)
{
    char text[1024];
    const size_t bytes = (size_t) snprintf (text, sizeof text, "%0*u", digits, (unsigned) number);
    if (dtkv_mounts_above (mounts, (const uint8_t *) text, bytes)) {
        dtkv_mounts_remove (mounts, (const uint8_t *) text, bytes);
    } else {
        dtkv_mounts_add (mounts, (const uint8_t *) text, bytes, group);
    }
}

START_TEST (a_copy_of_the_mount_points_gets_only_the_changes_unless_it_is_far_behind)
{
    dt_random_t random;
    dt_random_init (&random, 1);
    dtkv_mounts_t mounts = {0};
    dtkv_mounts_t copy = {0};
    dt_buffer_t changes = {0};
    for (int round = 0; round < 40; round++) {
        const uint64_t version = mounts.version;
        const int count = round % 10 == 9 ? 1200 : 2;
        for (int i = 0; i < count; i++) {
            s_toggle (&mounts, dt_random_below (&random, 100), (uint32_t) round, 1000);
        }
        dt_buffer_clear (&changes);
        dtkv_mounts_write_since (&mounts, version, &changes);
        dtkv_mounts_replay (&copy, &changes);
        ck_assert_uint_lt (changes.bytes, count == 2 ? 2100 : 105000);
        ck_assert_uint_eq (copy.digest, mounts.digest);
    }
    dt_buffer_deinit (&changes);
    dtkv_mounts_deinit (&mounts);
    dtkv_mounts_deinit (&copy);
}
END_TEST

START_TEST (a_report_of_very_many_mount_points_names_each_group_twice)
{
    dtkv_mounts_t mounts = {0};
    for (uint32_t i = 0; i < 1025; i++) {
        s_toggle (&mounts, i, i < 1024 ? i % 2 * 7 : 9, 4);
    }
    dt_buffer_t expected = {0};
    dt_buffer_t written = {0};
    kv_pack (&expected, "[['0001' 7] ['0003' 7] ['1024' 9]]");
    cluster_report_write_mounts (&mounts, &written);
    ck_assert_uint_eq (written.bytes, expected.bytes);
    ck_assert_mem_eq (written.data, expected.data, expected.bytes);
    dt_buffer_deinit (&expected);
    dt_buffer_deinit (&written);
    dtkv_mounts_deinit (&mounts);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_tables");
    TCase *tcase = tcase_create ("tables");
    tcase_add_checked_fixture (tcase, s_setup, permit_end);
    tcase_add_loop_test (tcase, the_index_of_many_quotas_is_what_a_recount_gives, 1, 3);
    tcase_add_test (tcase, a_status_is_exact_after_more_changes_than_it_measures);
    tcase_add_test (tcase, a_team_sets_as_many_quotas_as_its_own_allows_keys_even_if_that_is_full);
    tcase_add_test (tcase, the_names_of_quotas_are_limited_from_level_11_on);
    tcase_add_test (tcase, a_team_cannot_keep_data_below_the_quotas);
    tcase_add_test (tcase, a_group_has_more_mount_points_than_a_batch_has_items_from_level_11_on);
    tcase_add_test (tcase,
                    a_copy_of_the_mount_points_gets_only_the_changes_unless_it_is_far_behind);
    tcase_add_test (tcase, a_report_of_very_many_mount_points_names_each_group_twice);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
