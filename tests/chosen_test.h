// chosen_test - DT_TEST in the environment names the one test function that a program runs.
//
// The check library can only choose whole groups of functions, so the other functions are not
// added to their group. Included before everything else in what uses check (cmake/dongting.cmake).

#ifndef CHOSEN_TEST_H
#define CHOSEN_TEST_H

#include <check.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static inline bool test_is_chosen (const TTest *test)
{
    const char *name = getenv ("DT_TEST");
    return !name || strcmp (name, test->name) == 0;
}

// All of check's tcase_add_* macros for tests expand to this function.
#define _tcase_add_test(tcase, test, ...)                                                          \
    (test_is_chosen (test) ? _tcase_add_test (tcase, test, __VA_ARGS__) : (void) 0)

#endif // CHOSEN_TEST_H
