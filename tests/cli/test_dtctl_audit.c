// Lines of audit files, and which of them answer a question.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/access/dtctl_audit_line.h"
#include "tests/run_suite.h"

#define HEAD                                                                                       \
    "{\"time\":\"2026-01-31T23:59:59.999Z\",\"group\":2,\"index\":17,\"principal\":\"7\","         \
    "\"name\":"
#define PUT HEAD "\"alice\",\"session\":5,\"operation\":\"put\",\"paths\":[\"app.url\"],\"code\":0}"
#define MANY                                                                                       \
    HEAD "null,\"session\":0,\"operation\":\"transaction\",\"paths\":[\"app\",\"x\\\\xff]"         \
         "\\\\\\\"\"],"                                                                            \
         "\"operations\":[\"remove\",\"put\"],\"codes\":[2,0],\"repeats\":3,\"code\":0}"

static dtctl_audit_line_t s_line;
static dtctl_audit_question_t s_question;

static void s_end (void)
{
    dtctl_audit_question_deinit (&s_question);
}

static void s_read (const char *text)
{
    ck_assert_msg (dtctl_audit_line_read (&s_line, text, strlen (text)), "%s", text);
}

static void s_expect (dt_bytes_t found, const char *text)
{
    ck_assert_uint_eq (found.bytes, strlen (text));
    ck_assert_mem_eq (found.data, text, found.bytes);
}

START_TEST (a_line_is_read)
{
    dtctl_audit_deed_t deed;
    s_read (PUT);
    ck_assert_uint_eq (s_line.group, 2);
    ck_assert_uint_eq (s_line.index, 17);
    ck_assert_uint_eq (s_line.principal, 7);
    ck_assert_uint_eq (s_line.session, 5);
    s_expect (s_line.name, "alice");
    ck_assert (dtctl_audit_next (&s_line, &deed));
    s_expect (deed.path, "app.url");
    s_expect (deed.operation, "put");
    ck_assert (!dtctl_audit_next (&s_line, &deed));
}
END_TEST

START_TEST (each_path_of_a_transaction_has_its_operation_and_code)
{
    dtctl_audit_deed_t deed;
    dt_buffer_t path = {0};
    s_read (MANY);
    ck_assert_uint_eq (s_line.repeats, 3);
    ck_assert (dtctl_audit_next (&s_line, &deed));
    s_expect (deed.path, "app");
    s_expect (deed.operation, "remove");
    ck_assert_uint_eq (deed.code, 2);
    ck_assert (dtctl_audit_next (&s_line, &deed));
    s_expect (deed.operation, "put");
    ck_assert_uint_eq (deed.code, 0);
    dtctl_audit_text (deed.path, &path);
    ck_assert_uint_eq (path.bytes, 4);
    ck_assert_mem_eq (path.data, "x\xff]\"", 4);
    ck_assert (!dtctl_audit_next (&s_line, &deed));
    dt_buffer_deinit (&path);
}
END_TEST

START_TEST (what_is_cut_anywhere_is_no_line)
{
    static const char *const lines[] = {PUT, MANY};
    for (size_t i = 0; i < 2; i++) {
        for (size_t bytes = 0; bytes < strlen (lines[i]); bytes++) {
            ck_assert (!dtctl_audit_line_read (&s_line, lines[i], bytes));
        }
    }
}
END_TEST

// Does a put or removal of `done` answer a question for `asked`?
static bool s_concerns (const char *asked, const char *done, const char *operation)
{
    const dtctl_audit_deed_t deed = {
        .path = dt_text (done), .operation = dt_text (operation), .request = dt_text (operation)};
    dtctl_audit_ask_path (&s_question, asked, strlen (asked));
    return dtctl_audit_concerns (&s_question, &deed);
}

START_TEST (a_subtree_is_what_is_below_and_what_was_removed_with_all_above)
{
    ck_assert (s_concerns ("", "a.b", "put"));
    ck_assert (s_concerns ("a", "a", "put"));
    ck_assert (s_concerns ("a", "a.b", "put"));
    ck_assert (!s_concerns ("a", "ab", "put"));
    ck_assert (!s_concerns ("a.b", "a", "put"));
    ck_assert (s_concerns ("a.b", "a", "remove"));
    ck_assert (s_concerns ("a.b", "a", "expire"));
    ck_assert (!s_concerns ("a.b", "a.bc", "remove"));
    s_question.operation = "remove";
    ck_assert (!s_concerns ("a", "a", "put"));
    ck_assert (s_concerns ("a", "a", "remove"));
}
END_TEST

START_TEST (a_session_that_owned_nothing_removed_no_key)
{
    const dtctl_audit_deed_t deed = {.operation = dt_text ("session_close"),
                                     .request = dt_text ("session_close")};
    dtctl_audit_ask_path (&s_question, "a", 1);
    ck_assert (!dtctl_audit_concerns (&s_question, &deed));
    dtctl_audit_ask_path (&s_question, "", 0);
    ck_assert (dtctl_audit_concerns (&s_question, &deed));
    ck_assert (s_concerns ("a", "", "remove"));
}
END_TEST

START_TEST (a_principal_is_asked_for_by_name_or_number)
{
    s_read (PUT);
    dtctl_audit_ask_who (&s_question, "alice");
    ck_assert (dtctl_audit_is_wanted (&s_question, &s_line));
    dtctl_audit_ask_who (&s_question, "7");
    ck_assert (dtctl_audit_is_wanted (&s_question, &s_line));
    dtctl_audit_ask_who (&s_question, "ali");
    ck_assert (!dtctl_audit_is_wanted (&s_question, &s_line));
    dtctl_audit_ask_who (&s_question, "alice");
    s_question.of_group = true;
    ck_assert (!dtctl_audit_is_wanted (&s_question, &s_line));
}
END_TEST

static bool s_in_time (const char *since, const char *until)
{
    s_question.since_bytes = dtctl_audit_moment (since, s_question.since);
    s_question.until_bytes = dtctl_audit_moment (until, s_question.until);
    ck_assert_uint_gt (s_question.since_bytes, 0);
    ck_assert_uint_gt (s_question.until_bytes, 0);
    return dtctl_audit_in_time (&s_question, PUT, strlen (PUT));
}

START_TEST (a_moment_may_be_given_by_its_beginning)
{
    ck_assert (s_in_time ("2026", "2026"));
    ck_assert (s_in_time ("2026-01-31 23:59", "2026-01-31T23:59:59.999Z"));
    ck_assert (!s_in_time ("2026-02", "2027"));
    ck_assert (!s_in_time ("2025", "2026-01-31T23:58"));
    static const char *const wrong[] = {"",       "2h",    "202",        "20260131",   "2026-13",
                                        "2026-1", "26-01", "2026-02-30", "2026-01-31T"};
    char moment[DT_CALENDAR_BYTES];
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        ck_assert_msg (dtctl_audit_moment (wrong[i], moment) == 0, "%s", wrong[i]);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("dtctl_audit");
    tcase_add_checked_fixture (tcase, NULL, s_end);
    tcase_add_test (tcase, a_line_is_read);
    tcase_add_test (tcase, each_path_of_a_transaction_has_its_operation_and_code);
    tcase_add_test (tcase, what_is_cut_anywhere_is_no_line);
    tcase_add_test (tcase, a_subtree_is_what_is_below_and_what_was_removed_with_all_above);
    tcase_add_test (tcase, a_session_that_owned_nothing_removed_no_key);
    tcase_add_test (tcase, a_principal_is_asked_for_by_name_or_number);
    tcase_add_test (tcase, a_moment_may_be_given_by_its_beginning);
    Suite *suite = suite_create ("dtctl_audit");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
