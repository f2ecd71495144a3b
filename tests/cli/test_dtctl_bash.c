#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/shell/dtctl_bash.h"
#include "tests/run_suite.h"

static const char s_breaks[] = " \t\n\"'@><=;|&(:"; // as bash has them

// What a buffer holds, as text; valid until the next.
static const char *s_text (dt_buffer_t *buffer)
{
    static char shown[256];
    snprintf (shown, sizeof shown, "%.*s", (int) buffer->bytes, (const char *) buffer->data);
    dt_buffer_deinit (buffer);
    return shown;
}

// The words of a line, joined by bars, the part of the last one that bash leaves alone in brackets.
static const char *s_split (const char *text)
{
    dtctl_bash_line_t line;
    dt_buffer_t out = {0};
    dtctl_bash_split (&line, text, s_breaks);
    for (int i = 0; i < line.count - 1; i++) {
        dt_buffer_printf (&out, "%s|", line.words[i]);
    }
    const char *last = line.words[line.count - 1];
    dt_buffer_printf (&out, "[%.*s]%s", (int) line.kept, last, last + line.kept);
    dtctl_bash_deinit (&line);
    return s_text (&out);
}

// What bash is to write behind a line whose last word becomes this one.
static const char *s_offer (const char *text, const char *word, bool whole)
{
    dtctl_bash_line_t line;
    dt_buffer_t out = {0};
    dtctl_bash_split (&line, text, s_breaks);
    dtctl_bash_offer (&line, word, strlen (word), whole, &out);
    dtctl_bash_deinit (&line);
    return s_text (&out);
}

START_TEST (words_are_taken_apart_as_bash_does)
{
    static const char *const cases[][2] = {
        {"", "[]"},
        {"dtctl", "[]dtctl"},
        {"dtctl ", "dtctl|[]"},
        {" dtctl  get\tk", "dtctl|get|[]k"},
        {"dtctl -e 127.0.0.1:9332 get a", "dtctl|-e|127.0.0.1:9332|get|[]a"},
        {"d -e h:9", "d|-e|[h:]9"},
        {"d --output=j", "d|[--output=]j"},
        {"d a\\ b", "d|[]a b"},
        {"d a\\:b", "d|[]a:b"},
        {"d 'a b", "d|[]a b"},
        {"d x:'a:b", "d|[x:]a:b"},
        {"d \"a\\\"\\b", "d|[]a\"\\b"},
        {"d 'a\\'", "d|[a\\]"},
        {"d '' ", "d||[]"},
        {"d a\\", "d|[]a\\"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_str_eq (s_split (cases[i][0]), cases[i][1]);
    }
}
END_TEST

START_TEST (what_bash_writes_reads_back_as_the_word)
{
    // Each ends where bash breaks a word, so that it writes behind the line.
    static const char *const lines[] = {"d ", "d '", "d \"", "d x:", "d 'x:'"};
    static const char *const words[] = {"x: y",      "x:$a`b`", "x:it's \"so\"",
                                        "x:*?[1]{}", "x:a\\b",  "x:#~&|;<>()"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        for (size_t j = 0; j < sizeof words / sizeof *words; j++) {
            char line[256];
            dtctl_bash_line_t read;
            snprintf (line, sizeof line, "%s%s", lines[i], s_offer (lines[i], words[j], true));
            dtctl_bash_split (&read, line, s_breaks);
            ck_assert_int_eq (read.count, 3);
            ck_assert_str_eq (read.words[1], words[j]);
            dtctl_bash_deinit (&read);
        }
    }
}
END_TEST

START_TEST (a_word_that_may_go_on_gets_no_end)
{
    ck_assert_str_eq (s_offer ("d a", "app", false), "app\n");
    ck_assert_str_eq (s_offer ("d a", "app", true), "app \n");
    ck_assert_str_eq (s_offer ("d 'a", "app", false), "app\n");
    ck_assert_str_eq (s_offer ("d 'a", "app", true), "app'\n");
    ck_assert_str_eq (s_offer ("d a:b", "a:bc", true), "bc \n");
}
END_TEST

START_TEST (what_a_line_cannot_hold_is_not_offered)
{
    ck_assert_str_eq (s_offer ("d ", "a\nb", true), "");
    ck_assert_str_eq (s_offer ("d ", "a\033b", true), "");
    ck_assert_str_eq (s_offer ("d \"", "a!b", true), "");
    ck_assert_str_eq (s_offer ("d ", "a!b", true), "a\\!b \n");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtctl_bash");
    TCase *tcase = tcase_create ("bash");
    tcase_add_test (tcase, words_are_taken_apart_as_bash_does);
    tcase_add_test (tcase, what_bash_writes_reads_back_as_the_word);
    tcase_add_test (tcase, a_word_that_may_go_on_gets_no_end);
    tcase_add_test (tcase, what_a_line_cannot_hold_is_not_offered);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
