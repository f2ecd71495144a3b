// Who changed what: the line of each entry, fact by fact.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/core/ops/dtkv_audit.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;
static dtkv_audit_t s_audit;
static dt_buffer_t s_taken; // last line; empty: none came
static uint64_t s_skipped;

static void s_take (dtkv_audit_t *self, const uint8_t *line, size_t bytes)
{
    ck_assert_ptr_eq (self, &s_audit);
    ck_assert_uint_eq (s_taken.bytes, 0);
    dt_buffer_append (&s_taken, line, bytes);
}

static void s_skip (dtkv_audit_t *self, uint64_t index)
{
    ck_assert_ptr_eq (self, &s_audit);
    s_skipped = index;
}

static void s_begin (void)
{
    s_audit = (dtkv_audit_t){.group_id = 9, .take = s_take, .skip = s_skip};
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init_with (&s_kv, &limits, &s_audit);
    s_skipped = 0;
}

static void s_end (void)
{
    kv_fixture_deinit (&s_kv);
    dtkv_audit_deinit (&s_audit);
    dt_buffer_deinit (&s_taken);
}

// The last line behind the session, once; "": there was none.
static const char *s_line (void)
{
    static char text[4096];
    dt_buffer_append (&s_taken, "", 1);
    const char *found = strstr ((const char *) s_taken.data, "\"operation\"");
    snprintf (text, sizeof text, "%s", found ? found : (const char *) s_taken.data);
    dt_buffer_clear (&s_taken);
    return text;
}

START_TEST (a_line_says_when_where_who_what_and_how_it_ended)
{
    s_kv.context.wall_ms = 1769903999999;
    s_kv.context.index = 16;
    kv_put (&s_kv, "app", "secret", 0);
    dt_buffer_append (&s_taken, "", 1);
    ck_assert_str_eq ((const char *) s_taken.data,
                      "{\"time\":\"2026-01-31T23:59:59.999Z\",\"group\":9,\"index\":17,"
                      "\"principal\":\"7\",\"name\":null,\"session\":0,\"operation\":\"put\","
                      "\"paths\":[\"app\"],\"code\":0}\n");
}
END_TEST

START_TEST (a_refused_write_has_its_code)
{
    kv_remove (&s_kv, "nobody", 0);
    ck_assert_str_eq (s_line (), "\"operation\":\"remove\",\"paths\":[\"nobody\"],\"code\":2}\n");
    kv_put (&s_kv, "a..b", "1", 0);
    ck_assert_str_eq (s_line (), "\"operation\":\"put\",\"paths\":[],\"code\":7}\n");
    s_kv.body.bytes = 0;
    kv_apply (&s_kv, 254);
    ck_assert_str_eq (s_line (), "\"operation\":\"unknown\",\"paths\":[],\"code\":15}\n");
}
END_TEST

START_TEST (rules_that_come_from_another_group_are_told)
{
    s_kv.body.bytes = 0;
    kv_apply (&s_kv, DTKV_RULES_COPY);
    ck_assert_str_eq (s_line (),
                      "\"operation\":\"rules_copy\",\"paths\":[\"@access\"],\"code\":15}\n");
}
END_TEST

START_TEST (a_made_up_name_is_told_whole)
{
    kv_put (&s_kv, "job-", "1", PROTOCOL_FLAG_SEQUENTIAL);
    ck_assert_str_eq (s_line (), "\"operation\":\"put\",\"paths\":[\"job-00000000000000000001\"],"
                                 "\"code\":0}\n");
    kv_batch_put (&s_kv, "q=1 q=2", PROTOCOL_FLAG_SEQUENTIAL);
    ck_assert_str_eq (s_line (), "\"operation\":\"batch_put\",\"paths\":[\"q00000000000000000002\","
                                 "\"q00000000000000000003\"],\"code\":0}\n");
}
END_TEST

START_TEST (timers_and_settings_of_topics_are_told_by_name)
{
    kv_apply_text (&s_kv, PROTOCOL_TOPIC_SET, "['t' 1 [nil nil 5]]");
    (void) s_line ();
    dt_buffer_t details = {0};
    dtkv_act_describe (&details, PROTOCOL_TOPIC_SET,
                       (msgpack_slice_t){s_kv.body.data, s_kv.body.bytes});
    dt_buffer_append (&details, "", 1);
    ck_assert_str_eq ((const char *) details.data, "path t, mode 1, max-messages 5");
    dt_buffer_deinit (&details);
    kv_apply_text (&s_kv, PROTOCOL_TIMER_SET, "['t' nil [['v']] 5]");
    ck_assert_ptr_nonnull (strstr (s_line (), "[\"t.@timers.@2-000000\"],\"code\":0"));
    kv_apply_text (&s_kv, PROTOCOL_TIMER_CANCEL, "['t' 'x']");
    ck_assert_ptr_nonnull (strstr (s_line (), "[\"t.@timers.x\"],\"code\":0"));
}
END_TEST

START_TEST (items_of_a_batch_that_failed_have_their_codes)
{
    kv_put (&s_kv, "a", "1", 0);
    (void) s_line ();
    kv_batch_remove (&s_kv, "a..x b a", 0); // the first is no path
    ck_assert_str_eq (s_line (), "\"operation\":\"batch_remove\",\"paths\":[\"b\",\"a\"],"
                                 "\"codes\":[2,0],\"code\":0}\n");
}
END_TEST

START_TEST (a_transaction_tells_what_it_did_and_not_what_it_might_have_done)
{
    static const char body[] =
        "[[[0 'a']] [[REMOVE ['a']] [PUT ['b' '1']] [GET ['b']]] [[PUT ['a' '1']]]]";
    kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, body);
    ck_assert_str_eq (s_line (), "\"operation\":\"transaction\",\"paths\":[\"a\"],"
                                 "\"operations\":[\"put\"],\"code\":0}\n");
    kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, body);
    ck_assert_str_eq (s_line (), "\"operation\":\"transaction\",\"paths\":[\"a\",\"b\"],"
                                 "\"operations\":[\"remove\",\"put\"],\"code\":0}\n");
}
END_TEST

static void s_fill (void)
{
    kv_batch_put (&s_kv, "d.a=1 d.b=1 d.bb.below=1 d.c=1 d.e=1", PROTOCOL_FLAG_PARENTS);
    (void) s_line ();
}

START_TEST (a_range_tells_the_values_that_went)
{
    s_fill ();
    kv_apply_text (&s_kv, PROTOCOL_RANGE_REMOVE, "['d' 'b' 'e']");
    ck_assert_str_eq (s_line (),
                      "\"operation\":\"range_remove\",\"paths\":[\"d.b\",\"d.c\"],\"code\":0}\n");
    kv_apply_text (&s_kv, PROTOCOL_RANGE_REMOVE, "['d' 'b' 'e']");
    ck_assert_str_eq (s_line (), "\"operation\":\"range_remove\",\"paths\":[],\"code\":0}\n");
    kv_apply_text (&s_kv, PROTOCOL_RANGE_REMOVE, "['no' nil nil]");
    ck_assert_str_eq (s_line (), "\"operation\":\"range_remove\",\"paths\":[\"no\"],\"code\":2}\n");
}
END_TEST

// The directory's name is long in the first run, and the names of the keys are in the second.
START_TEST (a_range_whose_paths_are_too_long_for_a_line_names_its_directory)
{
    enum { NAME_BYTES = 8000 };
    static char path[NAME_BYTES + 64], expected[NAME_BYTES + 64];
    const int directory_bytes = _i ? 1 : NAME_BYTES;
    for (unsigned i = 0; i < DTKV_AUDIT_RANGE_BYTES_MAX / NAME_BYTES + 100; i++) {
        snprintf (path, sizeof path, "%0*u.%0*u", directory_bytes, 0u, _i ? NAME_BYTES : 1, i);
        ck_assert_int_eq (kv_put (&s_kv, path, "", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
        dt_buffer_clear (&s_taken);
    }
    snprintf (path, sizeof path, "['%0*u' nil nil]", directory_bytes, 0u);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_RANGE_REMOVE, path), DTKV_SUCCESS);
    snprintf (expected, sizeof expected, "\"paths\":[\"%0*u\"],\"code\":0}\n", directory_bytes, 0u);
    const size_t bytes = strlen (expected);
    ck_assert_uint_lt (s_taken.bytes, bytes + 200);
    ck_assert (memcmp (s_taken.data + s_taken.bytes - bytes, expected, bytes) == 0);
}
END_TEST

START_TEST (nested_transactions_tell_their_ranges_in_turn)
{
    s_fill ();
    kv_apply_text (
        &s_kv, PROTOCOL_TRANSACTION,
        "[[] [[RANGE_REMOVE ['d' 'x' 'y']] [RANGE_REMOVE ['d' 'e' nil]] [PUT_ATTACHED ['n' '1' 0]]"
        " [TRANSACTION <[[[0 'no']] [[RANGE_REMOVE ['d' nil nil]]] [[RANGE_REMOVE ['d' 'a' "
        "'c']]]]>]]]");
    ck_assert_str_eq (s_line (),
                      "\"operation\":\"transaction\",\"paths\":[\"d.e\",\"n\",\"d.a\",\"d.b\"],"
                      "\"operations\":[\"range_remove\",\"put_attached\",\"range_remove\","
                      "\"range_remove\"],\"code\":0}\n");
}
END_TEST

START_TEST (a_range_that_was_taken_back_names_no_value)
{
    s_fill ();
    kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                   "[[] [[RANGE_REMOVE ['d' nil nil]] [REMOVE ['no']]]]");
    ck_assert_str_eq (s_line (), "\"operation\":\"transaction\",\"paths\":[\"d\",\"no\"],"
                                 "\"operations\":[\"range_remove\",\"remove\"],\"code\":2}\n");
    kv_apply_text (&s_kv, PROTOCOL_RANGE_REMOVE, "['d' 'e' nil]");
    ck_assert_str_eq (s_line (),
                      "\"operation\":\"range_remove\",\"paths\":[\"d.e\"],\"code\":0}\n");
}
END_TEST

START_TEST (a_write_behind_guards_tells_what_it_did)
{
    kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000);
    (void) s_line ();
    s_kv.context.session_id = s_kv.context.index;
    kv_apply_text (&s_kv, PROTOCOL_LOCK, "['l' 0 0]");
    ck_assert_str_eq (s_line (), "\"operation\":\"lock\",\"paths\":[\"l\"],\"code\":0}\n");
    char text[80];
    snprintf (text, sizeof text, "[[['l' %llu]] REMOVE ['x']]",
              (unsigned long long) s_kv.context.index);
    kv_apply_text (&s_kv, PROTOCOL_GUARDED, text);
    ck_assert_str_eq (s_line (), "\"operation\":\"guarded\",\"paths\":[\"x\"],"
                                 "\"operations\":[\"remove\"],\"code\":2}\n");
}
END_TEST

START_TEST (what_ends_by_itself_is_told)
{
    kv_put_temp (&s_kv, "t", "1", 1000, 0);
    (void) s_line ();
    kv_clock (&s_kv, 1500);
    ck_assert_str_eq (s_line (), "");
    kv_clock (&s_kv, 5000);
    ck_assert_str_eq (s_line (), "\"operation\":\"expire\",\"paths\":[\"t\"],\"code\":0}\n");
    kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000);
    (void) s_line ();
    uint64_t session = s_kv.context.index;
    s_kv.context.session_id = session;
    kv_put_temp (&s_kv, "mine", "1", 0, PROTOCOL_FLAG_OWNED);
    (void) s_line ();
    s_kv.context.session_id = 0;
    kv_session (&s_kv, PROTOCOL_SESSION_KEEPALIVE, session);
    ck_assert_str_eq (s_line (), "");
    kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session);
    ck_assert_str_eq (s_line (),
                      "\"operation\":\"session_close\",\"paths\":[\"mine\"],\"code\":0}\n");
}
END_TEST

START_TEST (what_nobody_asked_for_has_no_name)
{
    s_kv.context.proven = true;
    s_kv.context.principal = DTKV_ACCESS_LOCAL;
    kv_put (&s_kv, "@access.who.anyone", "all .", PROTOCOL_FLAG_PARENTS);
    s_kv.context.principal = s_kv.context.proven = 0;
    dt_buffer_clear (&s_taken);
    kv_put_temp (&s_kv, "t", "1", 1000, 0);
    dt_buffer_append (&s_taken, "", 1);
    ck_assert_ptr_nonnull (strstr ((const char *) s_taken.data, "\"name\":\"anyone\""));
    dt_buffer_clear (&s_taken);
    kv_clock (&s_kv, 5000);
    dt_buffer_append (&s_taken, "", 1);
    ck_assert_ptr_nonnull (strstr ((const char *) s_taken.data,
                                   "\"principal\":\"0\",\"name\":null,\"session\":0,"
                                   "\"operation\":\"expire\",\"paths\":[\"t\"]"));
}
END_TEST

START_TEST (a_repeated_write_names_the_first)
{
    kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 30000);
    (void) s_line ();
    s_kv.context.session_id = s_kv.context.index;
    s_kv.context.session_seq = 1;
    kv_put (&s_kv, "a", "1", 0);
    uint64_t first = s_kv.context.index;
    (void) s_line ();
    kv_put (&s_kv, "a", "1", 0);
    char text[120];
    snprintf (text, sizeof text,
              "\"operation\":\"put\",\"paths\":[\"a\"],\"repeats\":%llu,\"code\":0}\n",
              (unsigned long long) first);
    ck_assert_str_eq (s_line (), text);
}
END_TEST

START_TEST (a_principal_has_the_name_he_had_then)
{
    s_kv.context.proven = true;
    s_kv.context.principal = DTKV_ACCESS_LOCAL;
    kv_put (&s_kv, "@access.who.alice",
            "key 00000000000000aa000000000000000000000000000000000000000000000000\nall app",
            PROTOCOL_FLAG_PARENTS);
    s_kv.context.principal = 0xaa;
    dt_buffer_clear (&s_taken);
    kv_put (&s_kv, "other", "1", 0);
    dt_buffer_append (&s_taken, "", 1);
    ck_assert_ptr_nonnull (strstr ((const char *) s_taken.data, "\"name\":\"alice\""));
    ck_assert_ptr_nonnull (
        strstr ((const char *) s_taken.data, "\"paths\":[\"other\"],\"code\":76}"));
}
END_TEST

START_TEST (what_is_known_is_not_told_again)
{
    s_audit.known = 2;
    kv_put (&s_kv, "a", "1", 0);
    kv_put (&s_kv, "b", "1", 0);
    ck_assert_str_eq (s_line (), "");
    kv_put (&s_kv, "c", "1", 0);
    ck_assert_str_eq (s_line (), "\"operation\":\"put\",\"paths\":[\"c\"],\"code\":0}\n");
    ck_assert_uint_eq (s_audit.known, 3);
}
END_TEST

START_TEST (a_state_that_came_as_a_snapshot_has_no_lines_of_what_led_to_it)
{
    kv_put (&s_kv, "a", "1", 0);
    (void) s_line ();
    kv_put (&s_kv, "t", "1", 0);
    dt_buffer_t stream = {0};
    kv_snapshot (s_kv.store, 1000, &stream);
    dtkv_store_options_t options = {
        .limits = DTKV_LIMITS_DEFAULT, .hash_seed = 1, .audit = &s_audit};
    dtkv_restore_t *restore = dtkv_restore_new (&options);
    dtkv_store_t *store;
    ck_assert_int_eq (dtkv_restore_feed (restore, stream.data, stream.bytes), 0);
    ck_assert_uint_eq (s_skipped, 0);
    ck_assert_int_eq (dtkv_restore_finish (restore, &store), 0);
    ck_assert_uint_eq (s_skipped, 2);
    dtkv_restore_destroy (&restore);
    dtkv_store_destroy (&store);
    dt_buffer_deinit (&stream);
}
END_TEST

START_TEST (places_are_read_from_whole_lines_only)
{
    dt_buffer_t line = {0};
    uint32_t group = 0;
    uint64_t index = 0;
    dtkv_audit_write_missing (&line, 4000000000, 5, UINT64_MAX, 1);
    size_t bytes = line.bytes - 1;
    ck_assert (dtkv_audit_read_place (line.data, bytes, &group, &index));
    ck_assert_uint_eq (group, 4000000000);
    ck_assert_uint_eq (index, UINT64_MAX);
    for (size_t i = 0; i < bytes; i++) {
        ck_assert (!dtkv_audit_read_place (line.data, i, &group, &index));
    }
    dt_buffer_deinit (&line);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("audit");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, a_line_says_when_where_who_what_and_how_it_ended);
    tcase_add_test (tcase, a_refused_write_has_its_code);
    tcase_add_test (tcase, rules_that_come_from_another_group_are_told);
    tcase_add_test (tcase, a_made_up_name_is_told_whole);
    tcase_add_test (tcase, items_of_a_batch_that_failed_have_their_codes);
    tcase_add_test (tcase, a_transaction_tells_what_it_did_and_not_what_it_might_have_done);
    tcase_add_test (tcase, a_range_tells_the_values_that_went);
    tcase_add_loop_test (tcase, a_range_whose_paths_are_too_long_for_a_line_names_its_directory, 0,
                         2);
    tcase_add_test (tcase, nested_transactions_tell_their_ranges_in_turn);
    tcase_add_test (tcase, a_range_that_was_taken_back_names_no_value);
    tcase_add_test (tcase, a_write_behind_guards_tells_what_it_did);
    tcase_add_test (tcase, timers_and_settings_of_topics_are_told_by_name);
    tcase_add_test (tcase, what_ends_by_itself_is_told);
    tcase_add_test (tcase, what_nobody_asked_for_has_no_name);
    tcase_add_test (tcase, a_repeated_write_names_the_first);
    tcase_add_test (tcase, a_principal_has_the_name_he_had_then);
    tcase_add_test (tcase, what_is_known_is_not_told_again);
    tcase_add_test (tcase, a_state_that_came_as_a_snapshot_has_no_lines_of_what_led_to_it);
    tcase_add_test (tcase, places_are_read_from_whole_lines_only);
    Suite *suite = suite_create ("audit");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
