// The subtrees that a replay records.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/core/tree/dtkv_focus.h"
#include "tests/run_suite.h"

static msgpack_slice_t s_path (const char *text)
{
    return (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
}

// The many paths have a directory in common, or only the root.
START_TEST (many_paths_displace_none_and_widen_as_little_as_they_can)
{
    dtkv_focus_t focus = {};
    dtkv_focus_add (&focus, s_path ("teams.quiet.price"));
    char paths[4 * DTKV_FOCUS_PATHS_MAX][40];
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        (void) snprintf (paths[i], sizeof paths[i], "%sc%zu.plan", _i ? "" : "teams.busy.", i);
        dtkv_focus_add (&focus, s_path (paths[i]));
        ck_assert_uint_le (focus.count, DTKV_FOCUS_PATHS_MAX);
        ck_assert (dtkv_focus_has_subtree (&focus, s_path ("teams.quiet.price")));
        for (size_t earlier = 0; earlier <= i; earlier++) {
            ck_assert (dtkv_focus_has_subtree (&focus, s_path (paths[earlier])));
        }
    }
    ck_assert (dtkv_focus_has_subtree (&focus, s_path ("teams.other")) == (_i == 1));
    dtkv_focus_deinit (&focus);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("focus");
    tcase_add_loop_test (tcase, many_paths_displace_none_and_widen_as_little_as_they_can, 0, 2);
    Suite *suite = suite_create ("dtkv_focus");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
