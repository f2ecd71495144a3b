#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/cli/text/dtctl_line.h"
#include "dtkv/cli/text/dtctl_lines.h"
#include "tests/run_suite.h"

enum { LINE_BYTES_MAX = 100 };

// Append the operations of a text, as "put K=V|", or what is wrong with it. The text comes in
// pieces.
static void s_read_pieces (const char *text, size_t bytes, size_t piece, dt_buffer_t *out)
{
    dtctl_lines_t lines;
    size_t done = 0;
    int rc = 0;
    dtctl_lines_init (&lines, LINE_BYTES_MAX, 0);
    while (rc == 0) {
        const char *line;
        size_t line_bytes;
        rc = dtctl_lines_next (&lines, &line, &line_bytes);
        if (rc == 0 && line) {
            dt_buffer_t words = {0};
            dtctl_line_t read;
            const char *problem;
            size_t column;
            if (dtctl_line_parse (line, line_bytes, lines.separator, &words, &read, &problem,
                                  &column) != 0) {
                dt_buffer_printf (out, "line %d: %s|", (int) lines.number, problem);
            } else if (read.verb != TXN_NOTHING) {
                dt_buffer_printf (out, "%s %.*s=%.*s|", txn_verbs[read.verb].name,
                                  (int) read.key_bytes, words.data + read.key_at,
                                  (int) read.value_bytes, words.data + read.value_at);
            }
            dt_buffer_deinit (&words);
        } else if (rc == 0 && lines.is_complete) {
            break;
        } else if (rc == 0 && done == bytes) {
            rc = dtctl_lines_end (&lines);
        } else if (rc == 0) {
            size_t next = bytes - done < piece ? bytes - done : piece;
            rc = dtctl_lines_add (&lines, text + done, next);
            done += next;
        }
    }
    if (rc != 0) {
        dt_buffer_printf (out, "line %d: %s|", (int) lines.number, dt_error_name (rc));
    }
    dtctl_lines_deinit (&lines);
}

static void s_expect_bytes (const char *text, size_t bytes, const char *wanted)
{
    static const size_t pieces[] = {1, 2, 3, 7, 1000};
    for (size_t i = 0; i < sizeof pieces / sizeof pieces[0]; i++) {
        dt_buffer_t found = {0};
        s_read_pieces (text, bytes, pieces[i], &found);
        dt_buffer_append (&found, "", 1);
        ck_assert_str_eq ((char *) found.data, wanted);
        dt_buffer_deinit (&found);
    }
}

static void s_expect (const char *text, const char *wanted)
{
    s_expect_bytes (text, strlen (text), wanted);
}

START_TEST (every_kind_of_line_end_ends_a_line)
{
    s_expect ("put a 1\nrm b\n", "put a=1|rm b=|");
    s_expect ("put a 1\r\nrm b\r\n", "put a=1|rm b=|");
    s_expect ("put a 1\r\r\nrm b\r\r\n", "put a=1|rm b=|");
    s_expect ("put a 1\rrm b\r", "put a=1|rm b=|");
    s_expect ("put a 1\r\nrm b\nget c", "put a=1|rm b=|get c=|");
    s_expect ("", "");
    s_expect ("\n\n  \nrm b", "rm b=|");
}
END_TEST

START_TEST (a_carriage_return_inside_a_line_stays_in_the_value)
{
    s_expect ("put a 1\r2\nput b '\r'\n", "put a=1\r2|put b=\r|");
}
END_TEST

START_TEST (byte_order_marks_and_utf_16_do_no_harm)
{
    s_expect ("\xef\xbb\xbfput a 1\n\xef\xbb\xbfput b \xc3\xa4\n", "put a=1|put b=\xc3\xa4|");
    s_expect ("\xef\xbb\xbf", "");
    s_expect_bytes ("\xff\xfer\0m\0 \0\xe4\0\n\0", 12, "rm \xc3\xa4=|");
    s_expect_bytes ("\xfe\xff\0r\0m\0 \0\xe4\0\n", 12, "rm \xc3\xa4=|");
    s_expect_bytes ("\xff\xfer\0m\0 \0=\xd8\0\xde", 12, "rm \xf0\x9f\x98\x80=|");
}
END_TEST

START_TEST (a_damaged_or_unknown_encoding_is_refused)
{
    s_expect_bytes ("\xff\xfer\0m\0 \0=\xd8\n\0", 12, "line 0: INVALID|");
    s_expect_bytes ("\xff\xfer\0m\0 \0b", 9, "line 0: INVALID|");
    s_expect_bytes ("r\0m\0 \0b\0", 8, "line 0: INVALID|");
    s_expect_bytes ("\0r\0m\0 \0b", 8, "line 0: INVALID|");
    s_expect_bytes ("\xff\xfe\0\0r\0\0\0", 8, "line 0: INVALID|");
}
END_TEST

START_TEST (rows_of_a_table_are_lines_too)
{
    s_expect ("put,a,1\nrm,b,\nget,c\n", "put a=1|rm b=|get c=|");
    s_expect ("put;a;1,5\r\nput;b;\r\n;;\r\n", "put a=1,5|put b=|");
    s_expect ("\"put\",\"a\",\"\"\"x\"\", \\n\"\n\"rm\",\"b\",\"\"\n", "put a=\"x\", \\n|rm b=|");
    s_expect (",put,a,1,,\n,,,\nPut,b,2", "put a=1|put b=2|");
    s_expect ("put,a, two words \nput, b, 2 ,\n put ,c,3\n", "put a= two words |put b=2|put c=3|");
}
END_TEST

START_TEST (a_cell_may_hold_lines)
{
    s_expect ("put,a,\"1\n\n2\"\nrm,b,\nbad\n",
              "put a=1\n\n2|rm b=|line 5: unknown verb; a line must begin with put, rm or get|");
    s_expect ("put\ta\t\"1\n2\"\nrm\tb\t\n", "put a=1\n2|rm b=|");
    s_expect ("rm,a,\nput,b,\"1\nrm,c,\n", "rm a=|line 2: this quote is never closed|");
}
END_TEST

START_TEST (tabs_separate_words_unless_only_a_spreadsheet_writes_so)
{
    s_expect ("put\ta\t'1 2'\nput\tb\t\"\\t\\\"\"\nput\tc\t3 # and\nput\td\t\"\"\n",
              "put a=1 2|put b=\t\"|put c=3|put d=|");
    s_expect ("put\ta\t1 2\nput\tb\tC:\\x\nput\tc\t\"5\"\" wide\"\nput\td\t\n",
              "put a=1 2|put b=C:\\x|put c=5\" wide|put d=|");
    ck_assert (dtctl_line_is_doubtful ("put\ta\t1 # and", 13));
    ck_assert (!dtctl_line_is_doubtful ("put\ta\t1", 7));
    ck_assert (!dtctl_line_is_doubtful ("put a 1 # and", 13));
}
END_TEST

START_TEST (a_first_line_may_tell_the_separator)
{
    s_expect ("sep=\t\r\nput\ta\t1 # 2\r\nput\tb\t'3'\r\n", "put a=1 # 2|put b='3'|");
    s_expect ("sep=;\nput;a;1\n", "put a=1|");
    s_expect ("rm a\nsep=;\n",
              "rm a=|line 2: unknown verb; a line must begin with put, rm or get|");
}
END_TEST

START_TEST (what_is_no_good_row_is_refused)
{
    s_expect ("put,a,1,2\n", "line 1: too many words; quote text that contains spaces|");
    s_expect ("put,a\n", "line 1: the value is missing; write '' for an empty value|");
    s_expect ("put,a,5\" wide\n",
              "line 1: a cell that contains a quote must be quoted, with the inner quote doubled|");
    s_expect (
        "put,a,\"5\" wide\n",
        "line 1: text follows the cell's closing quote; to put a quote inside a cell, double it|");
}
END_TEST

START_TEST (a_line_over_the_limit_is_refused_and_little_of_it_is_kept)
{
    char text[1000];
    memset (text, 'x', sizeof text);
    memcpy (text, "rm a\n", 5);
    dtctl_lines_t lines;
    const char *line;
    size_t bytes;
    s_expect_bytes (text, sizeof text, "rm a=|line 2: TOO_BIG|");
    memcpy (text, "rm a\nput,b,\"\n", 13);
    s_expect_bytes (text, sizeof text, "rm a=|line 2: TOO_BIG|");
    text[5 + LINE_BYTES_MAX] = '\n';
    s_expect_bytes (text, sizeof text, "rm a=|line 2: TOO_BIG|");

    dtctl_lines_init (&lines, LINE_BYTES_MAX, 0);
    for (int i = 0; i < 100; i++) {
        ck_assert_int_eq (dtctl_lines_add (&lines, "rm abcdefghijklmnopqrstuvwxyz\n", 30), 0);
        ck_assert_int_eq (dtctl_lines_next (&lines, &line, &bytes), 0);
        ck_assert_uint_eq (bytes, 30);
    }
    ck_assert_uint_le (lines.text.bytes, 60);
    dtctl_lines_deinit (&lines);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("lines");
    tcase_add_test (tcase, every_kind_of_line_end_ends_a_line);
    tcase_add_test (tcase, a_carriage_return_inside_a_line_stays_in_the_value);
    tcase_add_test (tcase, byte_order_marks_and_utf_16_do_no_harm);
    tcase_add_test (tcase, a_damaged_or_unknown_encoding_is_refused);
    tcase_add_test (tcase, rows_of_a_table_are_lines_too);
    tcase_add_test (tcase, a_cell_may_hold_lines);
    tcase_add_test (tcase, tabs_separate_words_unless_only_a_spreadsheet_writes_so);
    tcase_add_test (tcase, a_first_line_may_tell_the_separator);
    tcase_add_test (tcase, what_is_no_good_row_is_refused);
    tcase_add_test (tcase, a_line_over_the_limit_is_refused_and_little_of_it_is_kept);
    Suite *suite = suite_create ("dtctl_lines");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
