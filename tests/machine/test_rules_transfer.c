// Large access rules on their way to another group, another node and the disk.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "raft/session/machine/rules_board.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { PRINCIPALS = 400, PAGE_BYTES = 2000, ONE_CHANGE_BYTES = 200, COPY = 5, FIRST_KEY = 2 };

static kv_fixture_t s_source;  // Group 1.
static kv_fixture_t s_copy;    // Group COPY.
static rules_board_t *s_board; // Of the node that hosts both.
static rules_board_t *s_other; // Of a node that hosts neither.
static net_guard_t s_guard;    // Its functions serve both.
static dt_buffer_t s_entries[2];
static size_t s_entries_count; // Proposed, and not applied yet.

static void s_put (const char *path, const char *text)
{
    const int code = text ? kv_put (&s_source, path, text, PROTOCOL_FLAG_PARENTS)
                          : kv_remove (&s_source, path, PROTOCOL_FLAG_RECURSIVE);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
    rules_board_note (s_board, 1, dtkv_store_rules (s_source.store));
}

// `grants` NULL removes the principal.
static void s_set (unsigned number, const char *grants)
{
    char path[40];
    char text[200];
    snprintf (path, sizeof path, "@access.who.p%u", number);
    snprintf (text, sizeof text, "key %016x%048d\n%s", FIRST_KEY + number, 0, grants ? grants : "");
    s_put (path, grants ? text : NULL);
}

static rules_board_t *s_new_board (void)
{
    rules_board_t *board =
        rules_board_new (&(rules_board_options_t){.first_group = 1, .is_founder = true});
    rules_board_set_sizes (board, 0, PAGE_BYTES);
    return board;
}

static void s_begin (void)
{
    kv_fixture_init (&s_source, &DTKV_LIMITS_DEFAULT);
    kv_fixture_init (&s_copy, &DTKV_LIMITS_DEFAULT);
    s_source.context.principal = s_copy.context.principal = DTKV_ACCESS_LOCAL;
    s_source.context.proven = s_copy.context.proven = 1;
    dtkv_store_tell_level (s_source.store, DT_LEVEL);
    s_board = s_new_board ();
    s_other = s_new_board ();
    s_guard = rules_board_guard (s_board);
    s_guard.recall (s_board, NULL, 0);
    s_guard.caught_up (s_board, 1, 0);
    s_entries_count = 0;
    for (unsigned i = 0; i < PRINCIPALS; i++) {
        s_set (i, "operate");
    }
}

static void s_end (void)
{
    rules_board_destroy (&s_board);
    rules_board_destroy (&s_other);
    dtkv_store_check (s_copy.store);
    kv_fixture_deinit (&s_source);
    kv_fixture_deinit (&s_copy);
    dt_buffer_deinit (&s_entries[0]);
    dt_buffer_deinit (&s_entries[1]);
}

static bool s_is_current (const dtkv_access_t *access)
{
    return !access->is_partial &&
           dtkv_access_map_digest (access->rules, DTKV_NUMBERS_ALL) ==
               dtkv_access_map_digest (dtkv_store_own_access (s_source.store)->rules,
                                       DTKV_NUMBERS_ALL);
}

// --- another group -------------------------------------------------------------------------------

static bool s_propose (net_log_t *log, uint16_t operation, dt_buffer_t *payload)
{
    ck_assert_uint_eq (log->group_id, COPY);
    ck_assert_uint_eq (operation, DTKV_RULES_COPY);
    ck_assert_uint_lt (s_entries_count, 2);
    dt_buffer_clear (&s_entries[s_entries_count]);
    dt_buffer_append (&s_entries[s_entries_count++], payload->data, payload->bytes);
    return true;
}

static bool s_renew (uint64_t term)
{
    return s_guard.renew (s_board, &(net_log_t){COPY, term, s_entries_count == 0, s_propose});
}

// Returns the bytes of the entries.
static size_t s_apply (void)
{
    size_t bytes = 0;
    for (size_t i = 0; i < s_entries_count; i++) {
        dt_buffer_clear (&s_copy.body);
        dt_buffer_append (&s_copy.body, s_entries[i].data, s_entries[i].bytes);
        ck_assert_int_eq (kv_apply (&s_copy, DTKV_RULES_COPY), DTKV_SUCCESS);
        rules_board_note (s_board, COPY, dtkv_store_rules (s_copy.store));
        bytes += s_entries[i].bytes;
    }
    s_entries_count = 0;
    return bytes;
}

static void s_bring_all (void)
{
    while (s_guard.lacks (s_board, COPY, false)) {
        (void) s_renew (1);
        ck_assert_uint_gt (s_apply (), 0);
    }
    ck_assert (s_is_current (dtkv_store_own_access (s_copy.store)));
}

START_TEST (a_copy_in_pages_allows_nothing_until_its_last_page)
{
    ck_assert (!s_renew (1));
    ck_assert (!s_renew (1)); // The next page waits for this one.
    ck_assert_uint_le (s_apply (), PAGE_BYTES + ONE_CHANGE_BYTES);
    ck_assert (s_guard.lacks (s_board, COPY, true));

    // A node that has nothing but a snapshot of this state refuses everybody, and tells nobody.
    dt_buffer_t bytes = {0};
    dtkv_store_t *restored = NULL;
    kv_snapshot (s_copy.store, 1000, &bytes);
    ck_assert_int_eq (kv_restore (&bytes, 1000, &DTKV_LIMITS_DEFAULT, &restored), 0);
    rules_board_note (s_other, COPY, dtkv_store_rules (restored));
    dtkv_store_destroy (&restored);
    for (unsigned i = 0; i < PRINCIPALS; i++) {
        ck_assert_int_ne (rules_board_judge (s_other, FIRST_KEY + i, 0, &bytes), 0);
    }
    s_guard.recall (s_other, NULL, 0);
    ck_assert (s_guard.go_by_memory (s_other, &(net_memory_t){1, true, true}));
    dt_buffer_clear (&bytes);
    s_guard.write_answer (s_other, NULL, 0, &bytes);
    ck_assert_uint_eq (bytes.bytes, 0);
    dt_buffer_deinit (&bytes);

    for (unsigned i = 0; i < PRINCIPALS; i += 2) {
        s_set (i, NULL);
    }
    s_bring_all ();
}
END_TEST

START_TEST (a_group_gets_only_what_changed_since_the_last_entry_of_its_log)
{
    s_bring_all ();
    s_set (7, "admin .");
    ck_assert (s_renew (1));
    ck_assert (s_renew (1));
    s_set (7, "operate");     // As in the group's state, but not as in its log.
    ck_assert (!s_renew (2)); // Another leader does not know what the log holds.
    ck_assert (s_renew (1));
    ck_assert_uint_le (s_apply (), 2 * (size_t) ONE_CHANGE_BYTES);
    ck_assert (s_is_current (dtkv_store_own_access (s_copy.store)));
}
END_TEST

static void s_put_large_roles (int count)
{
    static char text[DTKV_ACCESS_BYTES_MAX - 100];
    memset (text, '\n', sizeof text - 1);
    for (int i = 0; i < count; i++) {
        char path[40];
        snprintf (path, sizeof path, "@access.roles.r%d", i);
        s_put (path, text);
    }
}

// --- another node --------------------------------------------------------------------------------

static bool s_other_is_current (void)
{
    rules_edition_t *edition = NULL;
    rules_board_take (s_other, &edition);
    const bool is_current = edition && s_is_current (&edition->access);
    rules_edition_release (&edition);
    return is_current;
}

static net_heard_t s_ask (size_t bytes_max)
{
    dt_buffer_t question = {0};
    dt_buffer_t answer = {0};
    s_guard.write_question (s_other, &question);
    s_guard.write_answer (s_board, question.data, question.bytes, &answer);
    ck_assert_uint_le (answer.bytes, bytes_max);
    const net_heard_t heard = s_guard.hear_record (s_other, answer.data, answer.bytes);
    dt_buffer_deinit (&question);
    dt_buffer_deinit (&answer);
    return heard;
}

static net_heard_t s_push (bool is_lost)
{
    dt_buffer_t news = {0};
    s_guard.tell (s_board, NET_TELL_NEWS, &news);
    ck_assert_uint_le (news.bytes, ONE_CHANGE_BYTES);
    const net_heard_t heard =
        is_lost ? NET_HEARD_ALL : s_guard.hear (s_other, news.data, news.bytes);
    dt_buffer_deinit (&news);
    return heard;
}

START_TEST (a_new_node_becomes_sure_with_the_last_page_although_the_rules_keep_changing)
{
    unsigned pages = 0;
    while (s_ask (5 * (size_t) PAGE_BYTES) == NET_HEARD_PAGE) {
        ck_assert_int_eq (s_guard.knowledge (s_other), NET_RULES_UNKNOWN);
        ck_assert_uint_lt (++pages, 100);
        for (unsigned i = 0; i < 40; i++) { // They are in more buckets than a page holds.
            s_set (i, pages % 2 ? "read a" : "read b");
        }
        dt_buffer_t news = {0};
        s_guard.tell (s_board, NET_TELL_NEWS, &news);
        ck_assert_int_eq (s_guard.hear (s_other, news.data, news.bytes), NET_HEARD_GAP);
        dt_buffer_deinit (&news);
    }
    ck_assert_uint_gt (pages, 10);
    ck_assert_int_eq (s_guard.knowledge (s_other), NET_RULES_SURE);
    ck_assert (s_other_is_current ());
    s_set (3, NULL);
    ck_assert_int_eq (s_ask (ONE_CHANGE_BYTES), NET_HEARD_ALL);
    ck_assert (s_other_is_current ());
}
END_TEST

START_TEST (a_node_that_misses_a_change_notices_and_asks)
{
    while (s_ask (2 * (size_t) PAGE_BYTES) == NET_HEARD_PAGE) {
    }
    ck_assert_int_eq (s_push (false), NET_HEARD_ALL);
    const uint64_t losses = s_guard.losses (s_other);
    s_set (1, "operate\nread a");
    ck_assert_int_eq (s_push (false), NET_HEARD_ALL);
    s_set (PRINCIPALS, "read a");
    ck_assert_int_eq (s_push (false), NET_HEARD_ALL);
    ck_assert (s_other_is_current ());
    ck_assert_uint_eq (s_guard.losses (s_other), losses);
    s_set (2, NULL);
    s_push (true);
    s_set (3, "read a");
    ck_assert_int_eq (s_push (false), NET_HEARD_GAP);
    ck_assert_int_eq (s_ask (PAGE_BYTES), NET_HEARD_ALL);
    ck_assert (s_other_is_current ());
    ck_assert_uint_gt (s_guard.losses (s_other), losses);
}
END_TEST

START_TEST (large_rules_come_back_from_the_disk)
{
    s_put_large_roles (_i);
    s_put ("@access.limits.p1", "writes 5");
    dt_buffer_t record = {0};
    s_guard.write_record (s_board, NULL, &record);
    s_guard.recall (s_other, record.data, record.bytes);
    ck_assert (s_other_is_current ());
    dt_buffer_deinit (&record);
}
END_TEST

START_TEST (a_copy_below_their_level_gives_its_node_the_narrow_permissions)
{
    s_set (7, "publish t");
    s_bring_all ();
    rules_board_note (s_other, COPY, dtkv_store_rules (s_copy.store));
    dt_buffer_t why = {0};
    ck_assert_int_eq (rules_board_judge (s_other, FIRST_KEY + 7, 0, &why), 0);
    dt_buffer_deinit (&why);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("rules_transfer");
    TCase *tcase = tcase_create ("transfer");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, a_copy_in_pages_allows_nothing_until_its_last_page);
    tcase_add_test (tcase, a_group_gets_only_what_changed_since_the_last_entry_of_its_log);
    tcase_add_test (tcase,
                    a_new_node_becomes_sure_with_the_last_page_although_the_rules_keep_changing);
    tcase_add_test (tcase, a_node_that_misses_a_change_notices_and_asks);
    tcase_add_loop_test (tcase, large_rules_come_back_from_the_disk, 0, 2);
    tcase_add_test (tcase, a_copy_below_their_level_gives_its_node_the_narrow_permissions);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
