#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/shell/dtctl_completion.h"
#include "tests/run_suite.h"

static const dtctl_flag_t s_global[] = {
    {"endpoint", 'e', "ADDRESS", "", true},
    {"output", 'o', "FORMAT", "", false},
    {"hex", 0, NULL, "", false},
    {0},
};
static const dtctl_flag_t s_put_flags[] = {
    {"file", 'f', "FILE", "", false},
    {"parents", 'p', NULL, "", false},
    {0},
};
static const dtctl_command_t s_commands[] = {
    {.name = "put", .arguments = "KEY VALUE | KEY --file FILE", .flags = s_put_flags},
    {.name = "purge", .arguments = ""},
    {.name = "move", .arguments = "KEY NEW-KEY"},
    {.name = "list", .arguments = "[PATH]"},
    {.name = "config", .arguments = "commit|abort"},
    {.name = "help", .arguments = "[COMMAND]"},
    {.name = "lock", .arguments = "PATH [-- COMMAND...]"},
    {.name = "many", .arguments = "KEY..."},
    {0},
};

// Complete a line whose words are separated by single blanks; the words found are joined by them.
static dtctl_complete_t s_kind;
static const char *s_complete (const char *line)
{
    static char found[256];
    char *words[16];
    int count = 0;
    char *text = strdup (line);
    char *rest = text;
    char *word;
    dt_buffer_t out = {0};
    while ((word = strsep (&rest, " "))) {
        words[count++] = word;
    }
    s_kind = dtctl_completion (s_commands, s_global, count, words, &out);
    size_t bytes = 0;
    for (size_t i = 0; i < out.bytes; i++) {
        if (out.data[i] != '\n') {
            found[bytes++] = (char) out.data[i];
        }
    }
    found[bytes] = 0;
    dt_buffer_deinit (&out);
    free (text);
    return found;
}

START_TEST (first_word_is_a_command)
{
    ck_assert_str_eq (s_complete ("pu"), "put purge ");
    ck_assert_str_eq (s_complete ("--hex -o json pur"), "purge ");
    ck_assert_str_eq (s_complete ("x"), "");
    ck_assert_str_eq (s_complete ("puts"), "");
    ck_assert_int_eq (s_kind, DTCTL_COMPLETE_WORDS);
}
END_TEST

START_TEST (flags_are_those_of_the_command_and_the_global_ones)
{
    ck_assert_str_eq (s_complete ("put --"), "--file --parents --endpoint --output --hex ");
    ck_assert_str_eq (s_complete ("list --"), "--endpoint --output --hex ");
    ck_assert_str_eq (s_complete ("--o"), "--output ");
}
END_TEST

START_TEST (value_of_a_flag_is_completed_by_its_kind)
{
    ck_assert_str_eq (s_complete ("put -o "), "simple table json ");
    ck_assert_str_eq (s_complete ("--output t"), "table ");
    s_complete ("put k --file ");
    ck_assert_int_eq (s_kind, DTCTL_COMPLETE_FILES);
    ck_assert_str_eq (s_complete ("put -e "), "");
    ck_assert_int_eq (s_kind, DTCTL_COMPLETE_WORDS);
}
END_TEST

START_TEST (arguments_are_what_the_help_calls_them)
{
    static const struct {
        const char *line;
        const char *words;
        dtctl_complete_t kind;
    } cases[] = {
        {"put ", "", DTCTL_COMPLETE_KEYS},
        {"put -p ", "", DTCTL_COMPLETE_KEYS},
        {"put --file f ", "", DTCTL_COMPLETE_KEYS},
        {"put k ", "", DTCTL_COMPLETE_WORDS},
        {"put k v ", "", DTCTL_COMPLETE_WORDS},
        {"move a b", "", DTCTL_COMPLETE_KEYS},
        {"list a", "", DTCTL_COMPLETE_KEYS},
        {"list a b", "", DTCTL_COMPLETE_WORDS},
        {"config ", "commit abort ", DTCTL_COMPLETE_WORDS},
        {"help pu", "put purge ", DTCTL_COMPLETE_WORDS},
        {"lock a -- l", "", DTCTL_COMPLETE_FILES},
        {"many a b c ", "", DTCTL_COMPLETE_KEYS},
        {"none a", "", DTCTL_COMPLETE_WORDS},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_str_eq (s_complete (cases[i].line), cases[i].words);
        ck_assert_msg (s_kind == cases[i].kind, "%s: %d", cases[i].line, s_kind);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtctl_completion");
    TCase *tcase = tcase_create ("all");
    tcase_add_test (tcase, first_word_is_a_command);
    tcase_add_test (tcase, flags_are_those_of_the_command_and_the_global_ones);
    tcase_add_test (tcase, value_of_a_flag_is_completed_by_its_kind);
    tcase_add_test (tcase, arguments_are_what_the_help_calls_them);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
