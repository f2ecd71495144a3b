// Reads across groups without holds (docs/design/sharding.md), and the admission of requests (docs/design/sharding.md).

#include <check.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "dtkv/cluster/crossing/cross_admission.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "tests/dtkv/cross_world.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"
#include "transport/net/net_batch.h"

// Each reads b.k in group 2, and something in group 3.
static const struct {
    uint16_t operation;
    const char *body;
} s_reads[] = {
    {PROTOCOL_BATCH_GET, "[['b.k' 'c.k']]"},
    {PROTOCOL_TRANSACTION, "[[] [[GET ['b.k']] [GET ['c.k']]]]"},
    {PROTOCOL_TRANSACTION, "[[[0 'c.missing']] [] [[GET ['b.k']]]]"},
    {PROTOCOL_TRANSACTION, "[[] [[LIST ['' 4]]]]"},
    {PROTOCOL_LIST, "['' 4 0 0 nil true]"},
};

enum { READS = sizeof s_reads / sizeof *s_reads };

static cross_world_t *s_world;
static kv_fixture_t *s_groups;

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_groups = s_world->groups;
    ck_assert_int_eq (kv_put (&s_groups[2], "b.k", "old", 0), 0);
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_GET, "[['a' 'b' 'c' 'b.n']]"), 0);
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

static cross_call_t *s_send (uint16_t operation, const char *body)
{
    cross_call_t *call = cross_world_call (s_world, operation, body);
    cross_world_send (s_world, 1, call);
    return call;
}

static void s_expect (const cross_call_t *call, const char *value)
{
    cross_world_run (s_world, 0);
    ck_assert (!call->is_pending);
    ck_assert_int_eq (call->code, 0);
    ck_assert_ptr_nonnull (memmem (call->reply.data, call->reply.bytes, value, strlen (value)));
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        ck_assert_uint_eq (dtkv_store_tree (s_groups[id].store)->cross->holds.granted, 0);
    }
}

START_TEST (a_read_without_a_conflict_writes_no_entry)
{
    const cross_call_t *call = s_send (s_reads[_i].operation, s_reads[_i].body);
    while (s_world->count > 0) {
        (void) kv_put (&s_groups[2], "unrelated", "1", 0);
        cross_world_deliver (s_world, 0);
    }
    s_expect (call, "old");
    ck_assert_uint_eq (s_world->entries, 0);
    ck_assert_uint_eq (s_world->postponed, 0);
}
END_TEST

START_TEST (a_change_before_the_check_is_noticed_also_without_a_history)
{
    const cross_call_t *call = s_send (s_reads[_i / 2].operation, s_reads[_i / 2].body);
    cross_world_run (s_world, DTKV_CROSS_CHECK);
    (void) kv_put (&s_groups[2], "b.k", "new", 0);
    if (_i % 2) {
        cross_world_reload (s_world, 2);
    }
    s_expect (call, "new");
    ck_assert_uint_eq (s_world->entries, 0);
}
END_TEST

// The key c.k exists only while b.gone does.
START_TEST (a_key_that_came_and_went_is_a_conflict)
{
    const cross_call_t *call = s_send (PROTOCOL_BATCH_GET, "[['b.gone' 'c.k']]");
    while (s_world->messages[0]->group != 3) {
        cross_world_deliver (s_world, 0);
    }
    ck_assert_int_eq (kv_put (&s_groups[2], "b.gone", "1", 0), 0);
    ck_assert_int_eq (kv_put (&s_groups[3], "c.k", "torn", 0), 0);
    cross_world_run (s_world, DTKV_CROSS_CHECK);
    ck_assert_uint_eq (s_world->messages[2]->group, 3);
    cross_world_deliver (s_world, 2);
    ck_assert_int_eq (kv_remove (&s_groups[3], "c.k", 0), 0);
    ck_assert_int_eq (kv_remove (&s_groups[2], "b.gone", 0), 0);
    s_expect (call, "");
    ck_assert_ptr_null (memmem (call->reply.data, call->reply.bytes, "torn", 4));
}
END_TEST

START_TEST (a_read_ends_under_steady_writes_that_leave_no_history)
{
    const cross_call_t *call = s_send (s_reads[_i].operation, s_reads[_i].body);
    while (s_world->count > 0) {
        (void) kv_put (&s_groups[2], "b.k", "new", 0);
        cross_world_reload (s_world, 2);
        cross_world_deliver (s_world, 0);
    }
    s_expect (call, "new");
}
END_TEST

START_TEST (a_read_waits_for_the_commit_of_an_acknowledged_write)
{
    const cross_call_t *write = s_send (PROTOCOL_BATCH_PUT, "[[['a.k' 'x'] ['b.k' 'new']]]");
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    ck_assert (!write->is_pending);
    const cross_call_t *call = s_send (s_reads[_i].operation, s_reads[_i].body);
    while (s_world->count > 1) {
        cross_world_deliver (s_world, 1);
    }
    ck_assert (call->is_pending);
    s_expect (call, "new");
}
END_TEST

START_TEST (a_dead_group_causes_no_hold_even_beside_a_conflict)
{
    (void) s_send (PROTOCOL_BATCH_PUT, "[[['a.k' 'x'] ['b.k' 'new']]]");
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    const uint64_t entries = s_world->entries;
    const cross_call_t *call = s_send (s_reads[_i].operation, s_reads[_i].body);
    while (s_world->count > 1) {
        if (s_world->messages[1]->group == 3) {
            cross_world_lose (s_world, 1, false);
        } else {
            cross_world_deliver (s_world, 1);
        }
    }
    ck_assert_int_eq (call->code, DTKV_BUSY);
    ck_assert_ptr_nonnull (strstr (call->text, "group 3, which is unavailable"));
    ck_assert_uint_eq (s_world->entries, entries);
}
END_TEST

START_TEST (a_write_holds_nothing_while_it_waits_for_a_silent_group)
{
    s_world->silent = 3;
    const cross_call_t *call = s_send (PROTOCOL_BATCH_PUT, "[[['b.k' 'new'] ['c.k' 'new']] 2]");
    ck_assert_uint_eq (s_world->count, 1);
    ck_assert_uint_eq (s_world->messages[0]->group, 3);
    cross_world_run (s_world, 0);
    s_expect (call, "old");
}
END_TEST

static void s_run_with_older_group_2 (void)
{
    while (s_world->count > 0) {
        cross_message_t *message = s_world->messages[0];
        if (message->group == 2 && dtkv_cross_only_reads (message->step.kind)) {
            message->head.code = -DT_ERR_MALFORMED;
            message->is_applied = true;
        }
        cross_world_deliver (s_world, 0);
    }
}

START_TEST (an_older_node_is_read_in_the_older_way)
{
    const cross_call_t *call = s_send (s_reads[_i].operation, s_reads[_i].body);
    s_run_with_older_group_2 ();
    if (call->operation == PROTOCOL_LIST) {
        ck_assert_int_eq (call->code, DTKV_MOUNT_POINT);
    } else {
        s_expect (call, "old");
    }
}
END_TEST

START_TEST (a_read_that_meets_an_older_node_and_a_new_mount_point_is_answered)
{
    ck_assert_int_eq (kv_apply_text (&s_groups[3], PROTOCOL_MOUNT, "['c.m' 2]"), 0);
    const cross_call_t *call = s_send (PROTOCOL_BATCH_GET, "[['b.k' 'c.m.k']]");
    s_run_with_older_group_2 ();
    s_expect (call, "old");
}
END_TEST

START_TEST (each_group_checks_the_permissions_of_the_client)
{
    s_groups[2].context.principal = DTKV_ACCESS_LOCAL;
    s_groups[2].context.proven = true;
    ck_assert_int_eq (kv_put (&s_groups[2], "@access.who.alice", KEY ("aa") "\nall b", 1), 0);
    for (int is_alice = 0; is_alice < 2; is_alice++) {
        cross_call_t *call = cross_world_call (s_world, s_reads[_i].operation, s_reads[_i].body);
        call->key = is_alice ? ALICE : 0;
        call->client_id = ALICE; // Saying so proves nothing.
        cross_world_send (s_world, 1, call);
        cross_world_run (s_world, 0);
        ck_assert_int_eq (call->code, is_alice ? 0 : DTKV_DENIED);
    }
}
END_TEST

START_TEST (a_long_reply_is_admitted_separately)
{
    static char value[DTKV_CROSS_SHORT_BYTES + 1];
    memset (value, 'v', sizeof value - 1);
    (void) kv_put (&s_groups[2], "b.k", value, 0);
    s_expect (s_send (s_reads[_i].operation, s_reads[_i].body), value);
    ck_assert_uint_eq (s_world->postponed, 1);
    s_expect (s_send (PROTOCOL_BATCH_PUT, "[[['a.k' 'x'] ['b.k' 'new']] 2]"), value);
    ck_assert_uint_eq (s_world->postponed, 2);
}
END_TEST

// Group 2 does not know that the path now leads elsewhere.
START_TEST (the_home_refutes_an_old_route)
{
    ck_assert_int_eq (kv_apply_text (&s_groups[1], PROTOCOL_UNMOUNT, "['b' 2]"), 0);
    ck_assert_int_eq (kv_apply_text (&s_groups[1], PROTOCOL_MOUNT, "['b' 3]"), 0);
    ck_assert_int_eq (kv_put (&s_groups[3], "b.k", "new", 0), 0);
    s_expect (s_send (PROTOCOL_BATCH_GET, "[['a' 'b.k']]"), "new");
}
END_TEST

// --- pages -----------------------------------------------------------------------------------------

static const char *s_list (const char *body)
{
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_LIST, body), 0);
    return kv_reply (&s_groups[1]);
}

START_TEST (a_page_needs_only_the_groups_that_it_shows)
{
    ck_assert_str_eq (
        s_list ("['' 4 3 0 nil true]"),
        "[[[\"a\" [1 nil]] [\"b\" [9 \"2\"]] [\"b.k\" [0 \"old\"]]] \"b.k\" 3 0 [2]]");
    ck_assert_str_eq (s_list ("['' 12 0 0 'b.k' true]"), "[[[\"b.n\"] [\"c\"]] nil 2 0 [2 3 3]]");
    ck_assert_str_eq (s_list ("['a' 12 0 0 nil true]"), "[[] nil 0 0 []]");
}
END_TEST

START_TEST (a_page_that_its_home_ends_at_a_mount_point_continues_after_the_mounted_keys)
{
    char value[200] = "";
    memset (value, 'v', sizeof value - 1);
    ck_assert_int_eq (kv_put (&s_groups[1], "bb", value, 0), 0);
    ck_assert_ptr_nonnull (strstr (s_list ("['' 4 0 100 nil true]"), "]] \"b.n\" 4 "));
}
END_TEST

START_TEST (too_many_mount_points_end_a_page_and_refuse_a_count)
{
    for (int i = 0; i <= DTKV_CROSS_PAGE_MOUNTS_MAX; i++) {
        char body[32];
        snprintf (body, sizeof body, "['a.%04d' 2]", i);
        ck_assert_int_eq (kv_apply_text (&s_groups[1], PROTOCOL_MOUNT, body), 0);
        snprintf (body, sizeof body, "a.%04d", i);
        ck_assert_int_eq (kv_mkdir (&s_groups[2], body, PROTOCOL_FLAG_PARENTS), 0);
    }
    ck_assert_ptr_nonnull (strstr (s_list ("['a' 12 0 0 nil true]"), "]] \"0999\" 1000 "));
    ck_assert_str_eq (s_list ("['a' 12 0 0 '0999' true]"), "[[[\"1000\"]] nil 1 0 [2 2]]");
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_LIST, "['a' 68 0 0 nil true]"),
                      DTKV_MOUNT_POINT);
}
END_TEST

// --- admission -------------------------------------------------------------------------------------

enum { MIB = 1024 * 1024, DEADLINE_NS = 100 };

static cross_admission_t s_admission;
static net_requests_t *s_running[200];
static size_t s_started;

static void s_arrive (uint64_t owner, uint64_t id, uint32_t bytes)
{
    net_batch_t batch = {0};
    net_batch_add (&batch, &(net_batch_place_t){NET_WRITE, 1, NULL},
                   &(net_client_t){.owner = owner},
                   &(protocol_request_t){.id = id, .body = {(const uint8_t *) "\x90", 1}});
    net_requests_t *request = net_batch_take (&batch);
    net_batch_deinit (&batch);
    request->items->body_bytes = bytes;
    request->deadline_ns = DEADLINE_NS;
    cross_admission_add (&s_admission, (cross_arrival_t){request, CROSS_SPANS});
}

// Returns how many requests start.
static size_t s_start (int64_t now_ns)
{
    const size_t before = s_started;
    for (cross_arrival_t next; cross_admission_next (&s_admission, now_ns, &next);) {
        s_running[s_started++] = next.request;
    }
    return s_started - before;
}

START_TEST (a_bulk_load_is_bounded_and_keeps_nobody_else_out)
{
    for (uint64_t id = 0; id < 50; id++) {
        s_arrive (1, id, MIB);
    }
    ck_assert_uint_eq (s_start (0), CROSS_RUNNING_BYTES / MIB);
    cross_admission_end (&s_admission, s_running[0]);
    ck_assert_uint_eq (s_start (0), 1);
    ck_assert_uint_eq (s_running[s_started - 1]->items->id, s_started - 1);
    for (uint64_t owner = 2; owner < 52; owner++) {
        s_arrive (owner, 0, MIB);
    }
    ck_assert_uint_eq (s_start (0), (CROSS_RUNNING_BYTES_MAX - CROSS_RUNNING_BYTES) / MIB);
    s_arrive (99, 0, 100);
    ck_assert_uint_eq (s_start (0), 1);
    (void) s_start (DEADLINE_NS);
    ck_assert_uint_eq (s_started, 101);
    while (s_started-- > 0) {
        cross_admission_end (&s_admission, s_running[s_started]);
        net_requests_free (s_running[s_started]);
    }
    ck_assert_uint_eq (s_admission.owners.count, 0);
    cross_admission_deinit (&s_admission);
}
END_TEST

START_TEST (an_overloaded_node_runs_only_what_it_finishes_in_time)
{
    enum { FIRST = 90, LATER = 100 };
    s_admission = (cross_admission_t){0};
    s_started = 0;
    for (uint64_t owner = 1; owner <= FIRST; owner++) {
        s_arrive (owner, 0, 100);
        cross_admission_tick (&s_admission, 0);
        ck_assert_uint_eq (s_start (0), 1); // Although none ends.
    }
    for (uint64_t owner = 1; owner <= LATER; owner++) {
        s_arrive (FIRST + owner, 0, 100);
    }
    cross_admission_tick (&s_admission, 10 * CROSS_TICK_NS);
    ck_assert_uint_eq (s_start (0), CROSS_TICK_STARTS);
    for (size_t at = 0; at < FIRST; at++) {
        cross_admission_end (&s_admission, s_running[at]);
    }
    ck_assert_uint_eq (s_start (0), CROSS_WINDOW_MIN - CROSS_TICK_STARTS);
    // Either the next tick is late although many have ended, or the ticks are on time again.
    for (int tick = 0; tick < (_i ? 6 : 1); tick++) {
        cross_admission_tick (&s_admission, _i ? 0 : CROSS_TICK_NS);
        (void) s_start (0);
    }
    ck_assert_uint_eq (s_started, FIRST + LATER);
    while (s_started > 0) {
        cross_admission_end (&s_admission, s_running[--s_started]);
        net_requests_free (s_running[s_started]);
    }
    cross_admission_deinit (&s_admission);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_reads");
    TCase *tcase = tcase_create ("reads");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, a_read_without_a_conflict_writes_no_entry, 0, READS);
    tcase_add_loop_test (tcase, a_change_before_the_check_is_noticed_also_without_a_history, 0,
                         2 * READS);
    tcase_add_test (tcase, a_key_that_came_and_went_is_a_conflict);
    tcase_add_loop_test (tcase, a_read_ends_under_steady_writes_that_leave_no_history, 0, READS);
    tcase_add_loop_test (tcase, a_read_waits_for_the_commit_of_an_acknowledged_write, 0, READS);
    tcase_add_loop_test (tcase, a_dead_group_causes_no_hold_even_beside_a_conflict, 0, READS);
    tcase_add_loop_test (tcase, an_older_node_is_read_in_the_older_way, 0, READS);
    tcase_add_loop_test (tcase, each_group_checks_the_permissions_of_the_client, 0, READS);
    tcase_add_loop_test (tcase, a_long_reply_is_admitted_separately, 0, READS);
    tcase_add_test (tcase, a_write_holds_nothing_while_it_waits_for_a_silent_group);
    tcase_add_test (tcase, a_read_that_meets_an_older_node_and_a_new_mount_point_is_answered);
    tcase_add_test (tcase, the_home_refutes_an_old_route);
    tcase_add_test (tcase, a_page_needs_only_the_groups_that_it_shows);
    tcase_add_test (tcase,
                    a_page_that_its_home_ends_at_a_mount_point_continues_after_the_mounted_keys);
    tcase_add_test (tcase, too_many_mount_points_end_a_page_and_refuse_a_count);
    tcase_add_test (tcase, a_bulk_load_is_bounded_and_keeps_nobody_else_out);
    tcase_add_loop_test (tcase, an_overloaded_node_runs_only_what_it_finishes_in_time, 0, 2);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
