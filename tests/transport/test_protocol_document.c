// Every number and name in the tables of docs/internals/PROTOCOL.md is the code's, and the other way round.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/run_suite.h"
#include "tests/transport/document.h"
#include "transport/protocol/group_settings.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_operation.h"

#define CHECK_TABLE(title, number_column, name_column, ...)                                        \
    do {                                                                                           \
        static const document_row_t code[] = {__VA_ARGS__};                                        \
        document_row_t rows[64];                                                                   \
        char *text = document_read ("docs/internals/PROTOCOL.md");                                                \
        int count = document_table (text, title, number_column, name_column, rows, 64);            \
        document_compare (rows, count, code, sizeof code / sizeof *code);                          \
        free (text);                                                                               \
    } while (0)

#define ROW_NAMED(NAME, number, name) {number, name},
#define ROW_UPPER(NAME, number)       {number, #NAME},

START_TEST (operations_are_those_of_the_document)
{
    char *text = document_read ("docs/reference/OPERATIONS.md");
    char *place = strstr (text, "| number | operation | body |");
    ck_assert_ptr_nonnull (place);
    char *line, *cells[4];
    int found = 0;
    document_line (&place, &line);
    document_line (&place, &line);
    for (uint32_t last = 0; document_line (&place, &line) && document_cells (line, cells, 4) > 2;) {
        uint32_t number = (uint32_t) strtoul (cells[0], NULL, 10);
        const protocol_row_t *row = protocol_row (number);
        ck_assert_msg (row != NULL, "%s", cells[0]);
        ck_assert_uint_gt (number, last);
        ck_assert_str_eq (cells[1], row->name);
        // The table adds what numbers are taken.
        char form[256];
        snprintf (form, sizeof form, "%s takes %s", cells[1], cells[2]);
        ck_assert_msg (number == PROTOCOL_HELLO || strcspn (row->form, ";") == strlen (form),
                       "%s: %s", form, row->form);
        ck_assert_msg (number == PROTOCOL_HELLO || strstr (row->form, form) == row->form, "%s: %s",
                       form, row->form);
        last = number;
        found++;
    }
#define ONE(...) +1
    ck_assert_int_eq (found, 0 PROTOCOL_OPERATION_TABLE (ONE));
#undef ONE
    free (text);
}
END_TEST

START_TEST (settings_of_groups_are_in_the_document)
{
    char *text = document_read ("docs/internals/PROTOCOL.md");
    char *place = strstr (text, "- **config_set** ");
    ck_assert_ptr_nonnull (place);
    *strstr (place, "- **config_prepare** ") = 0;
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        char name[64];
        snprintf (name, sizeof name, "`%s`", group_settings_table[i].name);
        ck_assert_msg (strstr (place, name) != NULL, "%s", name);
    }
    free (text);
}
END_TEST

START_TEST (request_flags_are_those_of_the_document)
{
    char *text = document_read ("docs/internals/PROTOCOL.md");
    char *flags = strstr (text, "Request flags");
    ck_assert_ptr_nonnull (flags);
    static const document_row_t code[] = {PROTOCOL_FLAG_TABLE (ROW_UPPER)};
    document_row_t rows[64];
    int count = document_table (flags, "name", 0, 1, rows, 64);
    document_compare (rows, count, code, sizeof code / sizeof *code);
    free (text);
}
END_TEST

START_TEST (option_and_extra_keys_are_those_of_the_document)
{
    CHECK_TABLE ("header", 0, 1, PROTOCOL_HEADER_TABLE (ROW_NAMED));
    CHECK_TABLE ("option", 0, 2, PROTOCOL_OPTION_TABLE (ROW_NAMED));
    CHECK_TABLE ("extra", 0, 3, PROTOCOL_EXTRA_TABLE (ROW_NAMED));
}
END_TEST

START_TEST (limits_are_those_of_the_document)
{
    CHECK_TABLE ("limit", 1, 0, PROTOCOL_LIMIT_TABLE (ROW_NAMED));
}
END_TEST

static void s_see (const char *number, const char *name, int *found)
{
    char *after;
    uint32_t code = (uint32_t) strtoul (number, &after, 10);
    if (after != number) { // else a table's head, or a cell left empty
        ck_assert_msg (protocol_code ((int) code)->name != NULL, "%u", (unsigned) code);
        ck_assert_str_eq (name, protocol_code ((int) code)->name);
        (*found)++;
    }
}

START_TEST (codes_are_those_of_the_document)
{
    char *text = document_read ("docs/internals/PROTOCOL.md");
    char *place = strstr (text, "## 6. Codes");
    char *end = strstr (text, "## 7. ");
    ck_assert_ptr_nonnull (place);
    ck_assert_ptr_nonnull (end);
    *end = 0;
    char *line, *cells[8];
    int found = 0;
    while (document_line (&place, &line)) {
        int count = document_cells (line, cells, 8);
        for (int i = 0; i + 1 < count && (i == 0 || count == 6); i += 2) {
            s_see (cells[i], cells[i + 1], &found);
        }
    }
#define ONE(...) +1
    ck_assert_int_eq (found, 0 PROTOCOL_CODE_TABLE (ONE));
#undef ONE
    free (text);
}
END_TEST

START_TEST (hello_limits_are_in_the_document)
{
    char *text = document_read ("docs/internals/PROTOCOL.md");
#define CHECK_LIMIT(member) ck_assert_ptr_nonnull (strstr (text, "`" #member "`"));
    PROTOCOL_HELLO_LIMIT_TABLE (CHECK_LIMIT)
    free (text);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("protocol_document");
    TCase *tests = tcase_create ("protocol_document");
    tcase_add_test (tests, operations_are_those_of_the_document);
    tcase_add_test (tests, request_flags_are_those_of_the_document);
    tcase_add_test (tests, option_and_extra_keys_are_those_of_the_document);
    tcase_add_test (tests, limits_are_those_of_the_document);
    tcase_add_test (tests, codes_are_those_of_the_document);
    tcase_add_test (tests, hello_limits_are_in_the_document);
    tcase_add_test (tests, settings_of_groups_are_in_the_document);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
