#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_base64.h"
#include "base/dt_error.h"
#include "dtkv/cli/data/dtctl_statement.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/txn/txn_json.h"
#include "tests/run_suite.h"

static dtctl_statements_t s_statements;
static dtctl_statement_problem_t s_problem;

static void s_setup (void)
{
    dtctl_statements_init (&s_statements);
}

static void s_teardown (void)
{
    dtctl_statements_deinit (&s_statements);
}

// Read a text and write it again, a line with its section for each statement.
static void s_expect (const char *text, const char *expected)
{
    dt_buffer_t out = {0};
    int rc = dtctl_statements_parse (&s_statements, text, strlen (text), &s_problem);
    ck_assert_msg (rc == 0, "%s: %s", text, s_problem.problem);
    for (size_t i = 0; i < s_statements.txn.count; i++) {
        dt_buffer_printf (&out, "%s ", txn_sections[s_statements.txn.items[i].section]);
        dtctl_statement_write (&s_statements.txn, &s_statements.txn.items[i], &out);
        dt_buffer_printf (&out, "\n");
    }
    dt_buffer_append (&out, "", 1);
    ck_assert_str_eq ((char *) out.data, expected);
    dt_buffer_deinit (&out);
    dtctl_statements_deinit (&s_statements);
}

static void s_refuse (const char *text, const char *problem, uint64_t line, size_t column)
{
    int rc = dtctl_statements_parse (&s_statements, text, strlen (text), &s_problem);
    ck_assert_int_eq (rc, DT_ERR_INVALID);
    ck_assert_msg (strstr (s_problem.problem, problem), "%s: %s", text, s_problem.problem);
    ck_assert_uint_eq (s_problem.line, line);
    ck_assert_uint_eq (s_problem.column, column);
    dtctl_statements_deinit (&s_statements);
}

START_TEST (sections_stand_alone_or_before_a_statement)
{
    s_expect ("# all of it\nif\n exists a\n version a 7\nthen put a 1\n rm -r b # c\nelse\n\nget a",
              "if exists \"a\"\nif version \"a\" 7\nthen put \"a\" \"1\"\nthen rm -r \"b\"\n"
              "else get \"a\"\n");
    s_expect ("put a 1\nelse\nget a", "then put \"a\" \"1\"\nelse get \"a\"\n");
}
END_TEST

START_TEST (every_verb_is_read)
{
    s_expect ("if exists a\nabsent a\nvalue a ''\nversion a 1\nindex a 2\ncreate-index a 3\n"
              "child-version . 4\nlock a 18446744073709551615",
              "if exists \"a\"\nif absent \"a\"\nif value \"a\" \"\"\nif version \"a\" 1\n"
              "if index \"a\" 2\nif create-index \"a\" 3\nif child-version \".\" 4\n"
              "if lock \"a\" 18446744073709551615\n");
    s_expect ("get a\nls -R a\nput -p --previous a \"\\0\\xff\"\nrm --previous a\nmkdir -p a\n"
              "mv -p a b\nincr a\nincr -p a -9223372036854775808\nincr a +3",
              "then get \"a\"\nthen ls -r \"a\"\nthen put -p --previous \"a\" \"\\x00\\xff\"\n"
              "then rm --previous \"a\"\nthen mkdir -p \"a\"\nthen mv -p \"a\" \"b\"\n"
              "then incr \"a\" 1\nthen incr -p \"a\" -9223372036854775808\nthen incr \"a\" 3\n");
}
END_TEST

START_TEST (a_quoted_word_is_no_flag_and_no_section)
{
    s_expect ("put '-p' -p", "then put \"-p\" \"-p\"\n");
    s_refuse ("'if' exists a", "unknown operation", 1, 1);
}
END_TEST

START_TEST (a_wrong_line_is_refused_with_the_place)
{
    s_refuse ("if\nput a 1", "an operation is not allowed in the `if` section", 2, 1);
    s_refuse ("version a 1", "a condition is not allowed in a `then` or `else` section", 1, 1);
    s_refuse ("then get a\nif exists a", "out of order", 2, 1);
    s_refuse ("else get a\nthen get a", "out of order", 2, 1);
    s_refuse ("if set a", "unknown condition", 1, 4);
    s_refuse ("get", "path is missing", 1, 4);
    s_refuse ("get -p a", "unknown flag for this statement", 1, 5);
    s_refuse ("put a", "value is missing", 1, 6);
    s_refuse ("mv a", "destination path is missing", 1, 5);
    s_refuse ("if version a", "number is missing", 1, 13);
    s_refuse ("if version a -1", "not an unsigned 64-bit", 1, 14);
    s_refuse ("if version a 18446744073709551616", "not an unsigned 64-bit", 1, 14);
    s_refuse ("incr a 9223372036854775808", "not a signed 64-bit", 1, 8);
    s_refuse ("get a b", "too many words", 1, 7);
    s_refuse ("put a 'b", "never closed", 1, 7);
}
END_TEST

START_TEST (json_says_the_same)
{
    s_expect (
        " {\"if\":[{\"verb\":\"version\",\"path\":\"a\",\"number\":\"18446744073709551615\"}],"
        "\"then\":[{\"verb\":\"put\",\"path\":{\"text\":\"a\",\"base64\":\"YQ==\"},"
        "\"value\":{\"hex\":\"00fF\"},\"parents\":true},"
        "{\"verb\":\"mv\",\"path\":\"a\",\"to\":\"b\\u0000\"}],"
        "\"else\":[{\"verb\":\"incr\",\"path\":\"n\",\"number\":-4.0}]}",
        "if version \"a\" 18446744073709551615\nthen put -p \"a\" \"\\x00\\xff\"\n"
        "then mv \"a\" \"b\\x00\"\nelse incr \"n\" -4\n");
}
END_TEST

START_TEST (wrong_json_is_refused)
{
    s_refuse ("{\"then\":[\n{", "", 2, 1);
    s_refuse ("{\"do\":[]}", "there is no `do`", 0, 0);
    s_refuse ("{\"if\":{\"a\":1}}", "`if` must be a list", 0, 0);
    s_refuse ("{\"then\":[7]}", "then, item 1: an item must be an object", 0, 0);
    s_refuse ("{\"then\":[{\"verb\":\"exists\",\"path\":\"a\"}]}", "no operation `exists`", 0, 0);
    s_refuse ("{\"then\":[{\"verb\":\"get\"}]}", "`path` is missing", 0, 0);
    s_refuse ("{\"then\":[{\"verb\":\"get\",\"path\":7}]}", "`path` must be a string", 0, 0);
    s_refuse ("{\"then\":[{\"verb\":\"get\",\"path\":\"a\",\"vlaue\":1}]}", "no field `vlaue`", 0,
              0);
    s_refuse ("{\"then\":[{\"verb\":\"put\",\"path\":\"a\",\"value\":{\"base64\":\"A\"}}]}",
              "`value` is not valid base64", 0, 0);
    s_refuse ("{\"if\":[{\"verb\":\"version\",\"path\":\"a\",\"number\":-1}]}",
              "not a 64-bit integer", 0, 0);
    s_refuse ("{\"if\":[{\"verb\":\"version\",\"path\":\"a\",\"number\":1.5}]}",
              "not a 64-bit integer", 0, 0);
    s_refuse ("{\"then\":[{\"verb\":\"rm\",\"path\":\"a\",\"recursive\":1}]}", "true or false", 0,
              0);
}
END_TEST

static int s_unhex (dt_buffer_t *out, const char *text, size_t bytes)
{
    json_t *string = json_stringn (text, bytes);
    const bool is_valid = service_json_decode (out, "hex", string);
    json_decref (string);
    return is_valid ? 0 : DT_ERR_INVALID;
}

START_TEST (base64_and_hex_read_back)
{
    static const char *const wrong[] = {
        "A", "AA=A", "====", "AB==", "AAB=", "A===", "AA\n=", "AA==AA==", "AA-_", "AAA\xe9", "AA", "AA="};
    uint8_t data[300];
    for (size_t i = 0; i < sizeof data; i++) {
        data[i] = (uint8_t) (i * 7);
    }
    for (size_t bytes = 0; bytes < sizeof data; bytes++) {
        dt_buffer_t text = {0};
        dt_buffer_t hex = {0};
        dt_buffer_t back = {0};
        dt_base64_write (&text, data, bytes);
        dtctl_text_hex (&hex, data, bytes);
        ck_assert_int_eq (dt_base64_read (&back, (char *) text.data, text.bytes), 0);
        ck_assert_int_eq (s_unhex (&back, (char *) hex.data, hex.bytes), 0);
        ck_assert_uint_eq (back.bytes, 2 * bytes);
        ck_assert (bytes == 0 || memcmp (back.data, data, bytes) == 0);
        ck_assert (bytes == 0 || memcmp (back.data + bytes, data, bytes) == 0);
        dt_buffer_deinit (&text);
        dt_buffer_deinit (&hex);
        dt_buffer_deinit (&back);
    }
    dt_buffer_t out = {0};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        ck_assert_msg (dt_base64_read (&out, wrong[i], strlen (wrong[i])) == DT_ERR_INVALID,
                       "%s", wrong[i]);
        ck_assert_uint_eq (out.bytes, 0);
    }
    ck_assert_int_eq (s_unhex (&out, "abc", 3), DT_ERR_INVALID);
    ck_assert_int_eq (s_unhex (&out, "0g", 2), DT_ERR_INVALID);
    ck_assert_int_eq (s_unhex (&out, "g0", 2), DT_ERR_INVALID);
    dt_buffer_deinit (&out);
}
END_TEST

START_TEST (conditions_compare_in_words)
{
    s_expect ("if version a > 3\nindex a = 0\nvalue a != x\nowner --children d < 9\nvalue a <\n"
              "value a = =\nthen put --attach=7 -p a b",
              "if version \"a\" > 3\nif index \"a\" = 0\nif value \"a\" != \"x\"\n"
              "if owner --children \"d\" < 9\nif value \"a\" \"<\"\nif value \"a\" = \"=\"\n"
              "then put -p --attach=7 \"a\" \"b\"\n");
    s_expect (
        "{\"if\": [{\"verb\": \"version\", \"path\": \"a\", \"relation\": \"<\", \"number\": 2,"
        "\"children\": true}], \"then\": [{\"verb\": \"put\", \"path\": \"a\", \"value\": \"\","
        "\"attach\": \"9223372036854775809\"}]}",
        "if version --children \"a\" < 2\nthen put --attach=9223372036854775809 \"a\" \"\"\n");
    s_refuse ("if version a > ", "not an unsigned 64-bit", 1, 14);
    s_refuse ("put --attach=x a b", "unknown flag for this statement", 1, 5);
    s_refuse ("if child-version a > 3", "not an unsigned 64-bit", 1, 20);
}
END_TEST

// Turn single quotes into double ones. The text is valid until the next call.
static const char *s_json (const char *text)
{
    static char json[1000];
    snprintf (json, sizeof json, "%s", text);
    for (char *quote = json; (quote = strchr (quote, '\''));) {
        *quote = '"';
    }
    return json;
}

START_TEST (text_and_both_spellings_say_the_same)
{
    static const char expected[] =
        "if position \"t\" \"c\" 2\nthen put -p --ttl=5000ms \"a.b\" \"\\x00\"\n"
        "then renew --ttl=9ms \"a.b\"\nthen ack --token=7 --count=2 \"t\" \"q\" 3\n"
        "then timer-move --delay=1ms \"t\" \"n\"\n"
        "then publish --messages \"[{\\\"value\\\":null}]\" \"t\"\nelse rm --absent-ok \"a\"\n";
    s_expect (expected, expected);
    s_expect (s_json ("{'if': [{'path': 't/c', 'position': 2}], 'then': ["
                      "{'do': 'put', 'path': 'a/%62', 'value': {'base64': 'AA=='}, 'ttl_ms': 5000},"
                      "{'do': 'renew', 'path': 'a/b', 'ttl_ms': '9'},"
                      "{'do': 'ack', 'path': 't/q', 'token': 7, 'offset': 3, 'count': 2},"
                      "{'do': 'timer_set', 'path': 't/@timers/n', 'delay_ms': 1},"
                      "{'do': 'publish', 'path': 't', 'messages': [{'value': null}]}],"
                      "'else': [{'do': 'delete', 'path': 'a', 'absent_ok': true}]}"),
              expected);
    s_expect (
        s_json ("{'if': [{'verb': 'position', 'path': 't', 'consumer': 'c', 'number': 2}], 'then': ["
                "{'verb': 'put', 'path': 'a.b', 'value': {'hex': '00'}, 'ttl': '5s', 'parents': true},"
                "{'verb': 'renew', 'path': 'a.b', 'ttl': '9ms'},"
                "{'verb': 'ack', 'path': 't', 'consumer': 'q', 'token': 7, 'number': 3, 'count': 2},"
                "{'verb': 'timer-move', 'path': 't', 'name': 'n', 'delay': '1ms'},"
                "{'verb': 'publish', 'path': 't', 'messages': [{'value': null}]}],"
                "'else': [{'verb': 'rm', 'path': 'a', 'absent_ok': true}]}"),
        expected);
}
END_TEST

START_TEST (fields_that_exclude_each_other_are_refused)
{
    s_refuse ("put --ttl 1s --keep-ttl a b", "only one of them", 1, 26);
    s_refuse ("publish -k a --messages {} t", "give no other value or key", 1, 29);
    s_refuse ("publish --messages [] t", "at least one message", 1, 24);
    s_refuse ("ack t q 1", "write --token", 1, 6);
    s_refuse (s_json ("{'then': [{'verb': 'renew', 'path': 'a', 'ttl': 5}]}"), "must be a string", 0,
              0);
    s_refuse (s_json ("{'then': [{'do': 'get', 'path': 'a'}, {'verb': 'get', 'path': 'a'}]}"),
              "then, item 2: the two spellings are mixed", 0, 0);
    s_refuse (s_json ("{'if': [{'path': 'a', 'exists': true}], 'then': [{'verb': 'get'}]}"),
              "if, item 1: the two spellings are mixed", 0, 0);
    s_refuse (s_json ("{'if': [{'verb': 'exists', 'path': 'a'}], 'then': [{'do': 'get'}]}"),
              "if, item 1: the two spellings are mixed", 0, 0);
    s_refuse (s_json ("{'then': [{'verb': 'get', 'path': 'a'}, {'do': 'get', 'path': 'a'}]}"),
              "then, item 2: the two spellings are mixed", 0, 0);
    s_refuse (s_json ("{'then': [{'verb': 'ack', 'queue': 'q'}]}"),
              "no field `queue`; it takes: verb, path, consumer, number, token, count", 0, 0);
    s_refuse (s_json ("{'then': [{'verb': 'get', 'path': {'text': 'a', 'txt': 'a'}}]}"), "agree", 0, 0);
}
END_TEST

START_TEST (text_that_contradicts_base64_is_refused)
{
    s_refuse (s_json ("{'then': [{'verb': 'get', 'path': {'text': 'b', 'base64': 'YQ=='}}]}"), "agree",
              0, 0);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("statement");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, sections_stand_alone_or_before_a_statement);
    tcase_add_test (tcase, every_verb_is_read);
    tcase_add_test (tcase, a_quoted_word_is_no_flag_and_no_section);
    tcase_add_test (tcase, a_wrong_line_is_refused_with_the_place);
    tcase_add_test (tcase, conditions_compare_in_words);
    tcase_add_test (tcase, json_says_the_same);
    tcase_add_test (tcase, wrong_json_is_refused);
    tcase_add_test (tcase, text_and_both_spellings_say_the_same);
    tcase_add_test (tcase, fields_that_exclude_each_other_are_refused);
    tcase_add_test (tcase, text_that_contradicts_base64_is_refused);
    tcase_add_test (tcase, base64_and_hex_read_back);
    Suite *suite = suite_create ("dtctl_statement");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
