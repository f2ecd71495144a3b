// patient_check - the one time limit of all test functions in C.
//
// It only ends a test that hangs, so it is far above what a test takes on a busy machine, also
// under a sanitizer. Included before everything else in what uses check (cmake/dongting.cmake).

#ifndef PATIENT_CHECK_H
#define PATIENT_CHECK_H

#include <check.h>

enum { TEST_HANG_SECONDS = 300 };

static inline TCase *test_case_new (const char *name)
{
    TCase *tcase = tcase_create (name);
    tcase_set_timeout (tcase, TEST_HANG_SECONDS);
    return tcase;
}

#define tcase_create test_case_new

#endif // PATIENT_CHECK_H
