// test_protocol_types - the escapes in the names of a `%types` key.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "transport/protocol/protocol_types.h"

static void s_keep (void *name, protocol_type_t, const void *data, size_t bytes)
{
    (void) snprintf (name, 32, "%.*s", (int) bytes, (const char *) data);
}

static const struct {
    const char *escaped, *name; // NULL: it is refused.
} s_cases[] = {
    {"\\u007f\\u0080", "\x7f\xc2\x80"},
    {"\\u07FF\\u0800", "\xdf\xbf\xe0\xa0\x80"},
    {"\\ud7ff\\ue000\\uffff", "\xed\x9f\xbf\xee\x80\x80\xef\xbf\xbf"},
    {"\\ud800\\udc00\\udbff\\udfff", "\xf0\x90\x80\x80\xf4\x8f\xbf\xbf"},
    {"\\ud83d", NULL},
    {"\\ude00\\ude00", NULL},
    {"\\ud83d\\ud83d", NULL},
    {"\\ud83d\\ue000", NULL},
    {"\\ud83dx\\ude00", NULL},
    {"\\u00g0", NULL},
};

START_TEST (escapes_become_utf_8)
{
    char json[100], name[32] = "";
    const int bytes = snprintf (json, sizeof json, "{\"number\":[\"%s\"]}", s_cases[_i].escaped);
    const bool is_valid = protocol_types_read (json, (size_t) bytes, s_keep, name);
    ck_assert_pstr_eq (is_valid ? name : NULL, s_cases[_i].name);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("protocol_types");
    TCase *cases = tcase_create ("escapes");
    tcase_add_loop_test (cases, escapes_become_utf_8, 0, sizeof s_cases / sizeof *s_cases);
    suite_add_tcase (suite, cases);
    SRunner *runner = srunner_create (suite);
    srunner_run_all (runner, CK_NORMAL);
    const int failed = srunner_ntests_failed (runner);
    srunner_free (runner);
    return failed > 0;
}
