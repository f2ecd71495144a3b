#include <check.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "raft/session/dtkv_rules.h"
#include "raft/session/machine/rules_board.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { ALICE = 0xaa };

#define KEY_ALICE "key 00000000000000aa000000000000000000000000000000000000000000000000\n"

static const rules_board_options_t s_founder = {.first_group = 1, .is_founder = true};
static const rules_board_options_t s_joiner = {.is_new = true};

static const net_memory_t s_unanswered = {.default_group = 1};

static kv_fixture_t s_source; // group 1
static kv_fixture_t s_other;  // group 5
static rules_board_t *s_board;
static unsigned s_news;

static void s_on_news (void *argument)
{
    (*(unsigned *) argument)++;
}

static void s_rule (const char *path, const char *value)
{
    int code = value ? kv_put (&s_source, path, value, PROTOCOL_FLAG_PARENTS)
                     : kv_remove (&s_source, path, PROTOCOL_FLAG_RECURSIVE);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
    rules_board_note (s_board, 1, dtkv_store_rules (s_source.store));
}

static void s_begin (void)
{
    kv_fixture_init (&s_source, &DTKV_LIMITS_DEFAULT);
    kv_fixture_init (&s_other, &DTKV_LIMITS_DEFAULT);
    s_source.context.principal = s_other.context.principal = DTKV_ACCESS_LOCAL;
    s_source.context.proven = s_other.context.proven = 1;
    s_board = rules_board_new (&s_founder);
    s_news = 0;
    rules_board_on_news (s_board, s_on_news, &s_news);
}

static void s_end (void)
{
    rules_board_destroy (&s_board);
    dtkv_store_check (s_other.store);
    kv_fixture_deinit (&s_source);
    kv_fixture_deinit (&s_other);
}

static bool s_apply (net_log_t *log, uint16_t operation, dt_buffer_t *payload)
{
    (void) log;
    dt_buffer_clear (&s_other.body);
    dt_buffer_append (&s_other.body, payload->data, payload->bytes);
    ck_assert_int_eq (kv_apply (&s_other, operation), DTKV_SUCCESS);
    rules_board_note (s_board, 5, dtkv_store_rules (s_other.store));
    return true;
}

// Have group 5 apply what it lacks. False: it lacks nothing.
static bool s_bring (bool first)
{
    const net_guard_t guard = rules_board_guard (s_board);
    if (!guard.lacks (s_board, 5, first)) {
        return false;
    }
    ck_assert (guard.renew (s_board, &(net_log_t){5, 1, true, s_apply}));
    return true;
}

static int s_judge (uint64_t who, uint32_t right)
{
    dt_buffer_t why = {0};
    int rc = rules_board_judge (s_board, who, right, &why);
    ck_assert ((rc != 0) == (why.bytes > 0));
    dt_buffer_deinit (&why);
    return rc;
}

START_TEST (without_rules_everybody_may_and_nobody_lacks_any)
{
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_ADMIN), 0);
    ck_assert (!s_bring (false));
    ck_assert_uint_eq (rules_board_guard (s_board).number (s_board, ALICE), ALICE);
    rules_board_note (s_board, 1, dtkv_store_rules (s_source.store));
    ck_assert_uint_eq (s_news, 0);
}
END_TEST

START_TEST (every_request_about_nodes_and_groups_takes_a_right)
{
    s_rule ("@access.who.alice", KEY_ALICE "all .");
#define RIGHT(NAME, number, name, kind, right, ...) PROTOCOL_RIGHT_##right,
    static const uint32_t rights[] = {PROTOCOL_NODE_TABLE (RIGHT) PROTOCOL_CLUSTER_TABLE (RIGHT)
                                          PROTOCOL_GROUP_TABLE (RIGHT)};
#undef RIGHT
    for (size_t i = 0; i < sizeof rights / sizeof *rights; i++) {
        ck_assert_int_eq (s_judge (ALICE, rights[i]), rights[i] ? DT_ERR_DENIED : 0);
        ck_assert_int_eq (s_judge (0, rights[i]), DT_ERR_DENIED);
        ck_assert_int_eq (s_judge (DTKV_ACCESS_LOCAL, rights[i]), 0);
    }
    s_rule ("@access.who.alice", KEY_ALICE "operate");
    ck_assert_int_eq (s_judge (ALICE, PROTOCOL_RIGHT_OPERATE), 0);
    ck_assert_int_eq (s_judge (ALICE, PROTOCOL_RIGHT_ADMIN), DT_ERR_DENIED);
}
END_TEST

START_TEST (another_group_takes_the_rules_over_with_their_numbers)
{
    s_rule ("@access.roles.r", "read a");
    s_rule ("@access.who.alice", KEY_ALICE "role r\nwrite b");
    uint64_t number = rules_board_guard (s_board).number (s_board, ALICE);
    ck_assert_uint_eq (number, s_source.context.index);
    ck_assert (s_bring (true));
    ck_assert (!s_bring (true));
    const dtkv_access_t *access = dtkv_store_own_access (s_other.store);
    const dtkv_principal_t *alice = dtkv_access_who (access, ALICE);
    ck_assert_uint_eq (alice->number, number);
    ck_assert (dtkv_access_may (access, alice, PROTOCOL_RIGHT_READ, (const uint8_t *) "a.x", 3));
    ck_assert (dtkv_access_may (access, alice, PROTOCOL_RIGHT_WRITE, (const uint8_t *) "b", 1));
    ck_assert (!dtkv_access_may (access, alice, PROTOCOL_RIGHT_WRITE, (const uint8_t *) "a", 1));
    // They are changed where they were made only.
    ck_assert_int_eq (kv_put (&s_other, "@access.who.alice", "admin .", 0), DTKV_CLIENT_REQ_ERROR);
}
END_TEST

START_TEST (later_rules_replace_earlier_ones_and_are_taken_back)
{
    s_rule ("@access.who.alice", KEY_ALICE "write b");
    ck_assert (s_bring (false));
    s_rule ("@access.who.bob", "read a");
    s_rule ("@access.who.alice", NULL);
    ck_assert (!s_bring (true)); // a group that nobody uses has some
    ck_assert (s_bring (false));
    ck_assert (!s_bring (false));
    ck_assert_int_eq (kv_get (&s_other, "@access.who.alice", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (&s_other, "@access.who.bob", 0), DTKV_SUCCESS);
    s_rule ("@access", NULL);
    ck_assert (s_bring (true)); // even if nobody uses the group
    ck_assert (!dtkv_store_own_access (s_other.store)->in_force);
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_ADMIN), 0);
}
END_TEST

START_TEST (what_other_nodes_tell_counts_if_it_is_news)
{
    dt_buffer_t old = {0};
    dt_buffer_t new = {0};
    s_rule ("@access.who.alice", KEY_ALICE "read a");
    rules_board_guard (s_board).tell (s_board, NET_TELL_NEWS, &old);
    s_rule ("@access.who.alice", KEY_ALICE "operate");
    rules_board_guard (s_board).tell (s_board, NET_TELL_NEWS, &new);
    rules_board_t *elsewhere = rules_board_new (&s_joiner);
    const net_guard_t guard = rules_board_guard (elsewhere);
    dt_buffer_t why = {0};
    guard.hear (elsewhere, (const uint8_t *) "nonsense", 8);
    ck_assert_int_eq (rules_board_judge (elsewhere, 0, PROTOCOL_RIGHT_ADMIN, &why), 0);
    guard.hear (elsewhere, new.data, new.bytes);
    guard.hear (elsewhere, old.data, old.bytes);
    ck_assert_int_eq (rules_board_judge (elsewhere, ALICE, PROTOCOL_RIGHT_OPERATE, &why), 0);
    ck_assert_int_eq (rules_board_judge (elsewhere, 0, PROTOCOL_RIGHT_OPERATE, &why),
                      DT_ERR_DENIED);
    ck_assert_int_eq (guard.knowledge (elsewhere), NET_RULES_UNKNOWN); // They may be outdated.
    rules_board_destroy (&elsewhere);
    dt_buffer_deinit (&why);
    dt_buffer_deinit (&old);
    dt_buffer_deinit (&new);
}
END_TEST

START_TEST (who_is_let_in_follows_from_the_rules)
{
    const uint8_t alice[32] = {[7] = ALICE};
    const uint8_t forged[32] = {[7] = ALICE, [31] = 1};
    const uint8_t stranger[32] = {[7] = ALICE + 1};
    const uint8_t local[32] = {[7] = DTKV_ACCESS_LOCAL};
    ck_assert (rules_board_admits (s_board, stranger));
    ck_assert (!rules_board_admits (s_board, local));
    s_rule ("@access.who.alice", KEY_ALICE "read a");
    ck_assert (rules_board_admits (s_board, alice));
    ck_assert (!rules_board_admits (s_board, stranger));
    s_rule ("@access.who.anyone", "read a");
    ck_assert (rules_board_admits (s_board, stranger));
    ck_assert (!rules_board_admits (s_board, forged));
    ck_assert (!rules_board_admits (s_board, local));
}
END_TEST

// Start the node again. keeps: it finds its file.
static net_guard_t s_restart (const rules_board_options_t *options, bool keeps)
{
    dt_buffer_t record = {0};
    if (keeps) {
        rules_board_guard (s_board).write_record (s_board, NULL, &record);
        ck_assert_uint_gt (record.bytes, 0);
    }
    rules_board_destroy (&s_board);
    s_board = rules_board_new (options);
    const net_guard_t guard = rules_board_guard (s_board);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_UNKNOWN);
    ck_assert (!guard.awaits (s_board, 1)); // The file may name another group.
    guard.recall (s_board, record.data, record.bytes);
    dt_buffer_deinit (&record);
    return guard;
}

static bool s_vouches (void)
{
    dt_buffer_t record = {0};
    rules_board_guard (s_board).write_record (s_board, NULL, &record);
    bool vouches = record.bytes > 0;
    dt_buffer_deinit (&record);
    return vouches;
}

// A founder that is sure of rules in which only Alice operates.
static void s_be_sure_of_rules (void)
{
    const net_guard_t guard = s_restart (&s_founder, false);
    s_rule ("@access.who.alice", KEY_ALICE "operate");
    guard.caught_up (s_board, 1, s_source.context.index);
}

START_TEST (a_founder_is_sure_once_its_first_group_has_caught_up)
{
    const net_guard_t guard = s_restart (&s_founder, false);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_UNKNOWN);
    ck_assert (!guard.awaits (s_board, 5));
    guard.caught_up (s_board, 5, 9);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_UNKNOWN);
    ck_assert (!s_vouches ());
    ck_assert (guard.awaits (s_board, 1));
    guard.caught_up (s_board, 1, 9);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_SURE);
    ck_assert (s_vouches ());
    ck_assert (!guard.awaits (s_board, 1));
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_OPERATE), 0);
}
END_TEST

START_TEST (a_node_that_joins_waits_until_it_has_something_to_go_by)
{
    const net_guard_t guard = s_restart (&s_joiner, false);
    ck_assert (!guard.go_by_memory (s_board, &s_unanswered));
    guard.hear_record (s_board, (const uint8_t *) "nonsense", 8);
    ck_assert (guard.awaits (s_board, 5));
    guard.caught_up (s_board, 5, 9);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_UNKNOWN); // Hubs may know better.
    ck_assert (guard.go_by_memory (s_board, &s_unanswered));
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_SURE);
}
END_TEST

START_TEST (remembered_rules_hold_but_are_not_sure)
{
    s_be_sure_of_rules ();
    const net_guard_t guard = s_restart (&s_joiner, true);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_RECALLED);
    ck_assert (!s_vouches ());
    ck_assert (guard.awaits (s_board, 1));
    ck_assert (!guard.lacks (s_board, 1, false)); // It has yet to replay them.
    ck_assert (guard.go_by_memory (s_board, &s_unanswered));
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_SURE);
    ck_assert (s_vouches ());
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_OPERATE), DT_ERR_DENIED);
    ck_assert_int_eq (s_judge (ALICE, PROTOCOL_RIGHT_OPERATE), 0);
}
END_TEST

START_TEST (rules_that_were_removed_while_the_node_was_down_do_not_come_back)
{
    s_be_sure_of_rules ();
    const net_guard_t guard = s_restart (&s_founder, true);
    guard.caught_up (s_board, 1, s_source.context.index + 1);
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_OPERATE), 0);
}
END_TEST

START_TEST (a_founder_with_an_empty_disk_waits_for_the_others)
{
    const net_guard_t guard = s_restart (
        &(rules_board_options_t){.first_group = 1, .is_founder = true, .is_new = true}, false);
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_RECALLED);
    ck_assert (!guard.go_by_memory (s_board, &s_unanswered));
    ck_assert_int_eq (guard.knowledge (s_board), NET_RULES_RECALLED);
    ck_assert (!s_vouches ());
    ck_assert (guard.go_by_memory (s_board, &(net_memory_t){.default_group = 1, .is_alone = true}));
    ck_assert (s_vouches ());
}
END_TEST

START_TEST (a_copy_guards_the_node_until_the_local_administrator_removes_it)
{
    s_be_sure_of_rules ();
    uint64_t number = rules_board_guard (s_board).number (s_board, ALICE);
    ck_assert (s_bring (true));
    const net_guard_t guard = s_restart (&s_founder, false);
    rules_reader_t reader = {.board = s_board, .group_id = 5};
    rules_reader_note (&reader, dtkv_store_rules (s_other.store), NULL);
    guard.caught_up (s_board, 1, 1000); // A new group 1 says nothing about the old one's rules.
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_OPERATE), DT_ERR_DENIED);
    ck_assert_int_eq (s_judge (ALICE, PROTOCOL_RIGHT_OPERATE), 0);
    ck_assert_uint_eq (rules_board_guard (s_board).number (s_board, ALICE), number);
    ck_assert_int_eq (kv_remove (&s_other, "@access", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    rules_reader_note (&reader, dtkv_store_rules (s_other.store),
                       &(dt_entry_t){.operation = PROTOCOL_REMOVE, .index = s_other.context.index});
    ck_assert_int_eq (s_judge (0, PROTOCOL_RIGHT_OPERATE), 0);
    ck_assert (!s_bring (false));
    dtkv_store_guard_by (s_other.store, NULL);
    rules_reader_deinit (&reader);
}
END_TEST

START_TEST (versions_rank_by_index_then_by_how_they_are_known)
{
    static const struct {
        rules_version_t offered, known;
        bool outranks;
    } rows[] = {
        {{1, 0, false, false}, {0}, true},
        {{1, 0, false, false}, {1, 5, true, true}, false},
        {{7, 5, true, true}, {1, 0, false, false}, true},
        {{1, 6, false, false}, {1, 5, true, false}, true},
        {{1, 5, true, false}, {1, 6, false, false}, false},
        {{1, 5, true, false}, {1, 5, true, false}, false},
        {{1, 5, true, false}, {1, 5, true, true}, true},
        {{1, 5, true, true}, {7, 2, true, false}, false},
        {{7, 2, true, false}, {1, 5, true, true}, true},
        {{7, 2, false, false}, {1, 5, true, true}, false},
        {{7, 9, true, false}, {1, 5, true, false}, false},
        {{7, 2, true, false}, {1, 5, false, false}, true},
        {{1, 9, false, false}, {7, 5, true, false}, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        ck_assert_msg (rules_version_outranks (&rows[i].offered, &rows[i].known) ==
                           rows[i].outranks,
                       "row %zu", i);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("rules_board");
    TCase *tcase = tcase_create ("board");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, without_rules_everybody_may_and_nobody_lacks_any);
    tcase_add_test (tcase, every_request_about_nodes_and_groups_takes_a_right);
    tcase_add_test (tcase, another_group_takes_the_rules_over_with_their_numbers);
    tcase_add_test (tcase, later_rules_replace_earlier_ones_and_are_taken_back);
    tcase_add_test (tcase, what_other_nodes_tell_counts_if_it_is_news);
    tcase_add_test (tcase, who_is_let_in_follows_from_the_rules);
    tcase_add_test (tcase, a_founder_is_sure_once_its_first_group_has_caught_up);
    tcase_add_test (tcase, a_node_that_joins_waits_until_it_has_something_to_go_by);
    tcase_add_test (tcase, remembered_rules_hold_but_are_not_sure);
    tcase_add_test (tcase, rules_that_were_removed_while_the_node_was_down_do_not_come_back);
    tcase_add_test (tcase, a_founder_with_an_empty_disk_waits_for_the_others);
    tcase_add_test (tcase, a_copy_guards_the_node_until_the_local_administrator_removes_it);
    tcase_add_test (tcase, versions_rank_by_index_then_by_how_they_are_known);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
