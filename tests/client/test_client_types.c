// What the installed headers say in numbers of their own is what the protocol says.

#include <check.h>
#include <stdlib.h>

#include "dtkv/client/dt_client.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/wire/client_code.h"
#include "tests/run_suite.h"
#include "transport/protocol/group_settings.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

START_TEST (operations_are_the_protocols)
{
#define SAME(NAME, ...) ck_assert_int_eq (DT_OPERATION_##NAME, PROTOCOL_##NAME);
    PROTOCOL_OPERATION_TABLE (SAME)
#undef SAME
}
END_TEST

START_TEST (codes_have_the_protocols_numbers_names_and_texts)
{
#define SAME(NAME, number, text, ...)                                                              \
    ck_assert_int_eq (DT_##NAME, number);                                                          \
    ck_assert_str_eq (dt_code_name (number), #NAME);                                               \
    ck_assert_str_eq (dt_code_text (number), text);
    PROTOCOL_CODE_TABLE (SAME)
#undef SAME
}
END_TEST

START_TEST (a_result_gives_the_reason_that_was_set)
{
    dt_result_t result = {.code = DT_OVER_QUOTA, .message = dt_text ("at most 9 workers can wait")};
    dt_stages_t stages;
    ck_assert_int_eq (dt_result_reason (NULL), 0);
    ck_assert_int_eq (dt_result_reason (&result), 0);
#define SAME(NAME, number, ...)                                                                    \
    client_result_set_reason (&result, DT_REASON_##NAME);                                          \
    ck_assert_int_eq (dt_result_reason (&result), number);                                         \
    ck_assert_str_eq (dt_code_name (number), #NAME);
    DT_REASON_TABLE (SAME)
#undef SAME
    ck_assert (!dt_result_stages (&result, &stages));
}
END_TEST

START_TEST (flags_are_the_protocols)
{
#define SAME(NAME, bit) ck_assert_int_eq (DT_##NAME, bit);
    PROTOCOL_FLAG_TABLE (SAME)
#undef SAME
    ck_assert_int_eq (DT_READ_LINEARIZABLE, PROTOCOL_READ_LINEARIZABLE);
    ck_assert_int_eq (DT_READ_INDEX, PROTOCOL_READ_INDEX);
    ck_assert_int_eq (DT_READ_STALE, PROTOCOL_READ_STALE);
}
END_TEST

START_TEST (groups_have_the_protocols_flags_and_limits)
{
    ck_assert_int_eq (DT_GROUP_AUTO_COMMIT, PROTOCOL_CHANGE_AUTO_COMMIT);
    ck_assert_int_eq (DT_GROUP_FORCE, PROTOCOL_CHANGE_FORCE);
    ck_assert_int_eq (DT_GROUP_PATIENT, PROTOCOL_CHANGE_PATIENT);
    ck_assert_int_eq (DT_GROUP_CHECK, PROTOCOL_GROUP_CHECK);
    ck_assert_int_eq (DT_GROUP_NODES_MAX, PROTOCOL_MEMBERS_MAX);
    ck_assert_int_eq (DT_GROUP_ENDPOINT_BYTES_MAX, PROTOCOL_ENDPOINT_BYTES_MAX);
    ck_assert_int_ge (DT_GROUP_SETTINGS_MAX, GROUP_SETTINGS);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_types");
    TCase *tcase = tcase_create ("client_types");
    tcase_add_test (tcase, operations_are_the_protocols);
    tcase_add_test (tcase, codes_have_the_protocols_numbers_names_and_texts);
    tcase_add_test (tcase, a_result_gives_the_reason_that_was_set);
    tcase_add_test (tcase, flags_are_the_protocols);
    tcase_add_test (tcase, groups_have_the_protocols_flags_and_limits);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
