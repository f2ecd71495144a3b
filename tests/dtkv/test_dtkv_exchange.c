// Quotas across mount points: three stores exchange their figures as the leaders of groups do.
//
// Group 1 mounts group 2 at a.x and at a.y, and group 2 mounts group 3 at a.x.n.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/quotas/dtkv_exchange.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "raft/session/dtkv_record.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { GROUPS = 3, HINTS_MAX = 64, PATH_BYTES = 8192, MOUNTS = 3 };

typedef struct {
    kv_fixture_t kv;
    bool is_down;
    dtkv_exchange_turn_t turn;
    dtkv_link_t hints[HINTS_MAX];
    char paths[HINTS_MAX][PATH_BYTES]; // Of the hints.
    size_t hints_count;
} s_group_t;

static s_group_t s_groups[GROUPS + 1];

static kv_fixture_t *s_kv (uint32_t group)
{
    return &s_groups[group].kv;
}

static void s_ask (uint32_t asker, dtkv_question_t *question)
{
    const dtkv_link_t *link = &question->link;
    s_group_t *asked = &s_groups[link->group];
    if (asked->is_down) {
        return;
    }
    dt_buffer_t records = {0};
    if (dtkv_exchange_answer (dtkv_store_tree (asked->kv.store), asker, link, &records) &&
        asked->hints_count < HINTS_MAX) {
        const size_t i = asked->hints_count++;
        const uint8_t *path = memcpy (asked->paths[i], link->path.data, link->path.bytes);
        asked->hints[i] = (dtkv_link_t){DTKV_LINK_BOUND, asker, {path, link->path.bytes}};
    }
    dtkv_question_take (question, (msgpack_slice_t){records.data, records.bytes});
    dt_buffer_deinit (&records);
}

// One round of one group. It writes a change that is at least as pressing as `least`.
static dtkv_exchange_change_t s_round (uint32_t id, dtkv_exchange_change_t least)
{
    s_group_t *group = &s_groups[id];
    dtkv_exchange_t exchange;
    dtkv_exchange_init (&exchange, dtkv_store_tree (group->kv.store), &group->turn, group->hints,
                        group->hints_count);
    group->hints_count = 0;
    for (uint32_t i = 0; i < exchange.count; i++) {
        s_ask (id, &exchange.questions[i]);
    }
    dt_buffer_clear (&group->kv.body);
    const dtkv_exchange_change_t change = dtkv_exchange_finish (&exchange, &group->kv.body);
    dtkv_exchange_deinit (&exchange);
    if (change >= least) {
        ck_assert_int_eq (kv_apply (&group->kv, DTKV_REMOTE_SET), DTKV_SUCCESS);
    }
    return change;
}

static void s_settle (void)
{
    bool has_changed = true;
    for (int rounds = 0; has_changed; rounds++) {
        ck_assert_int_lt (rounds, 8);
        has_changed = false;
        for (uint32_t id = 1; id <= GROUPS; id++) {
            has_changed |= !s_groups[id].is_down && s_round (id, DTKV_EXCHANGE_DRIFT);
        }
    }
}

static void s_mount (uint32_t holder, const char *path, uint32_t group)
{
    char body[64];
    snprintf (body, sizeof body, "['%s' %u %u]", path, group, (unsigned) PROTOCOL_FLAG_PARENTS);
    ck_assert_int_eq (kv_mkdir (s_kv (group), path, PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (s_kv (holder), PROTOCOL_MOUNT, body), DTKV_SUCCESS);
}

static void s_set (uint32_t group, const char *key, const char *text)
{
    const int code = kv_put (s_kv (group), key, text, PROTOCOL_FLAG_PARENTS);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

static void s_setup (void)
{
    for (uint32_t id = 1; id <= GROUPS; id++) {
        s_groups[id] = (s_group_t){0};
        kv_fixture_init (s_kv (id), &DTKV_LIMITS_DEFAULT);
        dtkv_store_agree (s_kv (id)->store, &(dtkv_agreed_t){.quotas = true});
        dtkv_store_tell_level (s_kv (id)->store, DT_LEVEL_MIN);
    }
    s_mount (1, "a.x", 2);
    s_mount (1, "a.y", 2);
    s_mount (2, "a.x.n", 3);
}

static void s_teardown (void)
{
    for (uint32_t id = 1; id <= GROUPS; id++) {
        dtkv_store_check (s_kv (id)->store);
        kv_fixture_deinit (s_kv (id));
    }
}

static uint32_t s_records (uint32_t group)
{
    return dtkv_store_tree (s_kv (group)->store)->quotas->remotes.count;
}

// The three mount points and a key in group 3 fill the quota.
static void s_fill (void)
{
    s_set (1, "@quota.a", "keys 4");
    s_set (3, "a.x.n.k", "v");
    s_settle ();
}

START_TEST (a_full_quota_refuses_in_every_group_and_is_named)
{
    s_fill ();
    ck_assert_int_eq (kv_put (s_kv (1), "a.k", "", 0), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv (1)->store), "the quota of a: 4 of 4 keys are used");
    ck_assert_int_eq (kv_put (s_kv (2), "a.y.k", "", 0), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_put (s_kv (3), "a.x.n.l", "", 0), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv (3)->store),
                      "the quota of a in group 1: 4 of 4 keys are used");
    ck_assert_int_eq (kv_put (s_kv (3), "other", "", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (only_the_group_of_a_quota_reports_it)
{
    s_set (2, "@quota.a/x", "keys 100");
    s_set (2, "@quota.a/y/z", "keys 100");
    s_fill ();
    kv_read_text (s_kv (1), PROTOCOL_QUOTA_LIST, "['']");
    ck_assert_str_eq (kv_reply (s_kv (1)), "[[[\"a\" 4 4 8 nil 80]] nil]");
    kv_read_text (s_kv (2), PROTOCOL_QUOTA_LIST, "['' 1]");
    ck_assert_str_eq (kv_reply (s_kv (2)), "[[[\"a.x\" 2 100 4 nil 80]] \"a.x\"]");
    kv_read_text (s_kv (2), PROTOCOL_QUOTA_LIST, "['' 1 'a.x']");
    ck_assert_str_eq (kv_reply (s_kv (2)), "[[[\"a.y.z\" 0 100 0 nil 80]] nil]");
    ck_assert_uint_eq (dtkv_store_quotas_near (s_kv (1)->store), 1);
    ck_assert_uint_eq (dtkv_store_quotas_near (s_kv (2)->store), 0);
}
END_TEST

START_TEST (without_a_quota_above_a_mount_point_nothing_is_asked_or_kept)
{
    s_set (1, "@quota.b", "keys 1");
    s_set (1, "@quota.a/x", "keys 1");
    ck_assert (!dtkv_store_tree (s_kv (1)->store)->quotas->spans);
    ck_assert_int_eq (s_round (1, DTKV_EXCHANGE_DRIFT), DTKV_EXCHANGE_SAME);
    ck_assert_uint_eq (s_groups[2].hints_count, 0);
}
END_TEST

START_TEST (removing_the_quota_removes_all_records)
{
    s_fill ();
    ck_assert_int_eq (kv_remove (s_kv (1), "@quota.a", 0), DTKV_SUCCESS);
    s_settle ();
    for (uint32_t id = 1; id <= GROUPS; id++) {
        ck_assert_uint_eq (s_records (id), 0);
        ck_assert (!dtkv_store_tree (s_kv (id)->store)->quotas->spans);
    }
}
END_TEST

START_TEST (an_unmount_frees_the_space_at_once_and_then_the_mounted_groups)
{
    s_fill ();
    ck_assert_int_eq (kv_apply_text (s_kv (1), PROTOCOL_UNMOUNT, "['a.x']"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (s_kv (1), "a.k", "", 0), DTKV_SUCCESS);
    s_settle ();
    ck_assert_uint_eq (s_records (2), 1);
    ck_assert_uint_eq (s_records (3), 0);
}
END_TEST

START_TEST (the_last_figures_hold_while_a_group_is_down)
{
    s_fill ();
    s_groups[2].is_down = true;
    s_settle ();
    ck_assert_int_eq (kv_put (s_kv (1), "a.k", "", 0), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_put (s_kv (3), "a.x.n.l", "", 0), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_remove (s_kv (3), "a.x.n.k", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (s_kv (3), "a.x.n.l", "", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (without_news_each_group_can_use_the_free_space_once)
{
    static const char *const directories[] = {NULL, "a", "a.x", "a.x.n"};
    s_set (1, "@quota.a", "keys 13");
    s_settle ();
    for (uint32_t id = 1; id <= GROUPS; id++) {
        for (int i = 0; i <= 10; i++) {
            char path[PATH_BYTES];
            snprintf (path, sizeof path, "%s.k%d", directories[id], i);
            ck_assert_int_eq (kv_put (s_kv (id), path, "", 0), i < 10 ? 0 : DTKV_OVER_QUOTA);
        }
    }
}
END_TEST

START_TEST (a_figure_crosses_one_mount_point_in_each_round)
{
    s_set (1, "@quota.a", "keys 4");
    s_settle ();
    s_set (1, "a.k", "");
    ck_assert_int_eq (s_round (3, DTKV_EXCHANGE_URGENT), DTKV_EXCHANGE_SAME);
    ck_assert_int_eq (s_round (2, DTKV_EXCHANGE_URGENT), DTKV_EXCHANGE_URGENT);
    ck_assert_int_eq (s_round (3, DTKV_EXCHANGE_URGENT), DTKV_EXCHANGE_URGENT);
    ck_assert_int_eq (kv_put (s_kv (3), "a.x.n.k", "", 0), DTKV_OVER_QUOTA);
}
END_TEST

START_TEST (a_change_is_urgent_from_a_sixteenth_of_the_free_space)
{
    s_set (1, "@quota.a", "bytes 166"); // The mount points take 6 bytes.
    s_settle ();
    s_set (2, "a.y.k", "12345678");
    ck_assert_int_eq (s_round (1, DTKV_EXCHANGE_URGENT), DTKV_EXCHANGE_DRIFT);
    s_set (2, "a.y.k", "123456789");
    ck_assert_int_eq (s_round (1, DTKV_EXCHANGE_URGENT), DTKV_EXCHANGE_URGENT);
    ck_assert_int_eq (s_round (1, DTKV_EXCHANGE_URGENT), DTKV_EXCHANGE_SAME);
}
END_TEST

START_TEST (records_are_in_snapshots_and_only_they_raise_the_format)
{
    dt_buffer_t stream = {0};
    kv_snapshot (s_kv (3)->store, 64, &stream);
    ck_assert_uint_eq (stream.data[8], DTKV_SNAPSHOT_AGREED);
    s_fill ();
    dt_buffer_clear (&stream);
    kv_snapshot (s_kv (3)->store, 64, &stream);
    ck_assert_uint_eq (stream.data[8], DTKV_SNAPSHOT_VERSION);
    const uint64_t digest = dtkv_store_digest (s_kv (3)->store);
    dtkv_store_destroy (&s_kv (3)->store);
    ck_assert_int_eq (kv_restore (&stream, 1, &DTKV_LIMITS_DEFAULT, &s_kv (3)->store), 0);
    ck_assert_uint_eq (dtkv_store_digest (s_kv (3)->store), digest);
    ck_assert_int_eq (kv_put (s_kv (3), "a.x.n.l", "", 0), DTKV_OVER_QUOTA);
    const size_t end = 88 + dtkv_store_tree (s_kv (3)->store)->quotas->remotes.bytes;
    for (size_t at = 80; at < end; at++) {
        dtkv_store_t *store = NULL;
        stream.data[at] ^= 1;
        ck_assert_int_eq (kv_restore (&stream, 7, &DTKV_LIMITS_DEFAULT, &store), DT_ERR_CORRUPT);
        stream.data[at] ^= 1;
    }
    dt_buffer_deinit (&stream);
}
END_TEST

START_TEST (the_entry_needs_its_level_and_is_no_operation_of_clients)
{
    ck_assert_uint_eq (dtkv_operation_level (DTKV_REMOTE_SET, NULL, 0), DT_LEVEL_REMOTE_USAGE);
    ck_assert (!dtkv_operation_known (DTKV_REMOTE_SET));
    s_fill ();
    ck_assert_int_ne (kv_apply_text (s_kv (3), PROTOCOL_TRANSACTION, "[[] [[257 ['']]]]"), 0);
    ck_assert_int_eq (kv_apply_text (s_kv (3), DTKV_REMOTE_SET, "['junk']"), DTKV_CLIENT_REQ_ERROR);
    ck_assert_uint_eq (s_records (3), 1);
}
END_TEST

START_TEST (a_disk_quota_counts_the_messages_of_all_groups)
{
    const char *near = "['a.t' [['0123456789']]]"; // Each message counts 25 bytes.
    const char *far = "['a.x.n.t' [['0123456789']]]";
    dtkv_store_tell_level (s_kv (1)->store, DT_LEVEL_ATTACHED);
    ck_assert_int_eq (kv_put (s_kv (1), "@quota.a", "disk 25", PROTOCOL_FLAG_PARENTS),
                      DTKV_INVALID_VALUE);
    dtkv_store_tell_level (s_kv (1)->store, DT_LEVEL_MIN);
    s_set (1, "@quota.a", "disk 25");
    ck_assert_int_eq (kv_apply_text (s_kv (1), PROTOCOL_TOPIC_SET, "['a.t' 0 []]"), 0);
    ck_assert_int_eq (kv_apply_text (s_kv (3), PROTOCOL_TOPIC_SET, "['a.x.n.t' 0 []]"), 0);
    ck_assert_int_eq (kv_apply_text (s_kv (1), PROTOCOL_PUBLISH, near), 0);
    s_settle ();
    ck_assert_int_eq (kv_apply_text (s_kv (3), PROTOCOL_PUBLISH, far), 0);
    ck_assert_int_eq (kv_apply_text (s_kv (3), PROTOCOL_PUBLISH, far), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv (3)->store),
                      "the quota of a in group 1: 50 of 25 bytes for messages are used");
    s_settle ();
    ck_assert_int_eq (kv_apply_text (s_kv (1), PROTOCOL_PUBLISH, near), DTKV_OVER_QUOTA);
    s_set (1, "a.key", "v");
    ck_assert_int_eq (kv_apply_text (s_kv (3), PROTOCOL_TOPIC_REMOVE, "['a.x.n.t']"), 0);
    s_settle ();
    ck_assert_int_eq (kv_apply_text (s_kv (1), PROTOCOL_PUBLISH, near), 0);
}
END_TEST

static void s_long_path (char *path, int number, const char *tail)
{
    snprintf (path, PATH_BYTES, "a.%04000d.m%d%s", 0, number, tail);
}

static void s_run_rounds (int rounds)
{
    for (int i = 0; i < rounds * GROUPS; i++) {
        (void) s_round (1 + (uint32_t) i % GROUPS, DTKV_EXCHANGE_URGENT);
    }
}

START_TEST (a_quota_covers_more_mount_points_than_one_entry_can_describe)
{
    enum { MANY = 300, ROUNDS = 24 };
    char path[PATH_BYTES];
    char body[PATH_BYTES + 32];
    for (int i = 0; i < MANY; i++) {
        s_long_path (path, i, "");
        ck_assert_int_eq (kv_mkdir (s_kv (2), path, PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
        snprintf (body, sizeof body, "['%s' 2 1]", path);
        ck_assert_int_eq (kv_apply_text (s_kv (1), PROTOCOL_MOUNT, body), DTKV_SUCCESS);
    }
    s_set (1, "@quota.a", "keys 305");
    s_long_path (path, 99, ".k"); // The last in the order of paths.
    s_set (2, path, "");
    s_run_rounds (ROUNDS);
    ck_assert_int_eq (kv_put (s_kv (1), "a.k", "", 0), DTKV_OVER_QUOTA);
    for (uint32_t id = 1; id <= 2; id++) {
        ck_assert_uint_gt (dtkv_store_tree (s_kv (id)->store)->quotas->remotes.bytes,
                           DTKV_REMOTE_BYTES_MAX);
        dt_buffer_t stream = {0};
        kv_snapshot (s_kv (id)->store, 4096, &stream);
        dtkv_store_destroy (&s_kv (id)->store);
        ck_assert_int_eq (kv_restore (&stream, 65536, &DTKV_LIMITS_DEFAULT, &s_kv (id)->store), 0);
        dtkv_store_tell_level (s_kv (id)->store, DT_LEVEL_MIN);
        dt_buffer_deinit (&stream);
    }
    for (int i = 0; i < MANY; i++) {
        s_long_path (path, i, ".l");
        ck_assert_int_eq (kv_put (s_kv (2), path, "", 0), DTKV_OVER_QUOTA);
    }
    ck_assert_int_eq (kv_remove (s_kv (1), "@quota.a", 0), DTKV_SUCCESS);
    s_run_rounds (ROUNDS);
    ck_assert_uint_eq (s_records (1) + s_records (2) + s_records (3), 0);
}
END_TEST

START_TEST (of_many_quotas_above_a_mount_point_the_tightest_are_recorded)
{
    char key[64] = "@quota.b";
    for (int depth = 0; depth < 19; depth++) {
        s_set (1, key, depth == 5 ? "keys 15" : depth == 9 ? "bytes 40" : "keys 999\nbytes 9999");
        snprintf (key + strlen (key), 3, "/b");
    }
    const char *mount = "b.b.b.b.b.b.b.b.b.b.b.b.b.b.b.b.b.b.b.b";
    s_mount (1, mount, 3);
    s_settle ();
    ck_assert_uint_lt (dtkv_store_tree (s_kv (3)->store)->quotas->count, 4);
    snprintf (key, sizeof key, "%s.k", mount);
    ck_assert_int_eq (kv_put (s_kv (3), key, "123456789012345678901234567890", 0), DTKV_OVER_QUOTA);
    s_set (3, key, "");
    snprintf (key, sizeof key, "%s.l", mount);
    ck_assert_int_eq (kv_put (s_kv (3), key, "", 0), DTKV_OVER_QUOTA);
}
END_TEST

START_TEST (an_entry_with_changes_needs_level_11)
{
    dtkv_store_tell_level (s_kv (1)->store, DT_LEVEL_REMOTE_USAGE);
    ck_assert_int_eq (kv_apply_text (s_kv (1), DTKV_REMOTE_SET, "['' '']"), DTKV_CLIENT_REQ_ERROR);
    dtkv_store_tell_level (s_kv (1)->store, DT_LEVEL_CORRECTIONS);
    ck_assert_int_eq (kv_apply_text (s_kv (1), DTKV_REMOTE_SET, "['' '']"), DTKV_SUCCESS);
}
END_TEST

// The naive twin is a table of value lengths. It knows nothing about groups.
enum { PLACES = 4, NAMES = 6 };

static bool s_twin_fits (int values[PLACES][NAMES], int from, dtkv_used_t used, dtkv_used_t most)
{
    for (int place = from; place < PLACES; place++) {
        for (int name = 0; name < NAMES; name++) {
            used.keys += values[place][name] >= 0;
            used.bytes += (uint64_t) (values[place][name] + 1);
        }
    }
    return used.keys <= most.keys && used.bytes <= most.bytes;
}

START_TEST (settled_groups_refuse_what_one_table_would)
{
    static const char *const directories[PLACES] = {"a", "a.y", "a.x", "a.x.n"};
    static const uint32_t groups[PLACES] = {1, 2, 2, 3};
    int values[PLACES][NAMES];
    memset (values, -1, sizeof values);
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    s_set (1, "@quota.a", "keys 16\nbytes 90");
    s_set (2, "@quota.a/x", "keys 8\nbytes 50");
    int refused = 0;
    for (int step = 0; step < 500; step++) {
        s_settle ();
        const int place = (int) dt_random_below (&random, PLACES);
        const int name = (int) dt_random_below (&random, NAMES);
        const int before = values[place][name];
        char path[PATH_BYTES];
        snprintf (path, sizeof path, "%s.%d", directories[place], name);
        if (dt_random_chance (&random, 1, 4)) {
            (void) kv_remove (s_kv (groups[place]), path, 0);
            values[place][name] = -1;
            continue;
        }
        const int bytes = values[place][name] = (int) dt_random_below (&random, 12);
        const bool fits = s_twin_fits (values, 0, (dtkv_used_t){MOUNTS, 2 * MOUNTS, 0},
                                       (dtkv_used_t){16, 90, 0}) &&
                          s_twin_fits (values, 2, (dtkv_used_t){1, 2, 0}, (dtkv_used_t){8, 50, 0});
        const int code = kv_put (s_kv (groups[place]), path, &"vvvvvvvvvvv"[11 - bytes], 0);
        ck_assert_msg ((code != DTKV_OVER_QUOTA) == fits, "seed %d, step %d", _i, step);
        values[place][name] = fits ? bytes : before;
        refused += !fits;
    }
    ck_assert_int_gt (refused, 10);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_exchange");
    TCase *tcase = tcase_create ("exchange");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_full_quota_refuses_in_every_group_and_is_named);
    tcase_add_test (tcase, only_the_group_of_a_quota_reports_it);
    tcase_add_test (tcase, without_a_quota_above_a_mount_point_nothing_is_asked_or_kept);
    tcase_add_test (tcase, removing_the_quota_removes_all_records);
    tcase_add_test (tcase, an_unmount_frees_the_space_at_once_and_then_the_mounted_groups);
    tcase_add_test (tcase, the_last_figures_hold_while_a_group_is_down);
    tcase_add_test (tcase, without_news_each_group_can_use_the_free_space_once);
    tcase_add_test (tcase, a_figure_crosses_one_mount_point_in_each_round);
    tcase_add_test (tcase, a_change_is_urgent_from_a_sixteenth_of_the_free_space);
    tcase_add_test (tcase, records_are_in_snapshots_and_only_they_raise_the_format);
    tcase_add_test (tcase, a_disk_quota_counts_the_messages_of_all_groups);
    tcase_add_test (tcase, the_entry_needs_its_level_and_is_no_operation_of_clients);
    tcase_add_test (tcase, a_quota_covers_more_mount_points_than_one_entry_can_describe);
    tcase_add_test (tcase, of_many_quotas_above_a_mount_point_the_tightest_are_recorded);
    tcase_add_test (tcase, an_entry_with_changes_needs_level_11);
    tcase_add_loop_test (tcase, settled_groups_refuse_what_one_table_would, 1, 5);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
