// Which release a node can go back to.

#include <check.h>

#include "base/dt_level.h"
#include "dtkv/service/cluster/admin_level.h"
#include "tests/run_suite.h"

static const struct {
    const char *version;
    const char *oldest;
    uint32_t level;
    bool can_go_back;
} s_cases[] = {
    {"0.7.0", "0.7.0", DT_LEVEL_MIN, false},
    {"0.8.0", "0.7.0", DT_LEVEL_MIN, true},
    {"0.8.0", "0.8.0", DT_LEVEL, false},
};

START_TEST (node_can_go_back_to_the_oldest_release_that_knows_its_level)
{
    const admin_needs_t needs = {.level = s_cases[_i].level};
    ck_assert_str_eq (admin_level_oldest_version (needs, s_cases[_i].version), s_cases[_i].oldest);
    ck_assert (admin_level_can_go_back (needs, s_cases[_i].version) == s_cases[_i].can_go_back);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("admin_level");
    TCase *tests = tcase_create ("level");
    tcase_add_loop_test (tests, node_can_go_back_to_the_oldest_release_that_knows_its_level, 0,
                         sizeof s_cases / sizeof *s_cases);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
