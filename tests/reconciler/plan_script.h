// What the tests of whole plans share.

#ifndef PLAN_SCRIPT_H
#define PLAN_SCRIPT_H

#include <check.h>
#include <string.h>

#include "tests/reconciler/fake_cluster.h"

enum { NOT_FOUND = 2, MALFORMED = 64, BAD_CHANGE = 84 };

// A test whose body runs in a fiber, beside the reconciler of a cluster with this many groups.
#define SCRIPT(name, groups)                                                                       \
    static void s_##name (void);                                                                   \
    START_TEST (name)                                                                              \
    {                                                                                              \
        fake_run (groups, s_##name);                                                               \
    }                                                                                              \
    END_TEST                                                                                       \
    static void s_##name (void)

#define ASSERT_SAYS(text, part) ck_assert_msg (strstr (text, part), "unexpected text: %s", text)

static inline cluster_goal_t s_admission (uint32_t node)
{
    return (cluster_goal_t) {.kind = CLUSTER_PLAN_ADD, .flags = CLUSTER_PLAN_EMPTY, .node = node};
}

#endif // PLAN_SCRIPT_H
