// Growing the heap ahead of use never changes memory that is in use.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_heap_posix.h"
#include "base/dt_memory.h"
#include "tests/run_suite.h"

enum { BLOCKS = 20000, BLOCK_BYTES = 4000, STEP = 2500 };

START_TEST (blocks_keep_their_content_while_the_heap_grows_and_is_given_back)
{
    static uint8_t *blocks[BLOCKS];
    uint8_t wanted[BLOCK_BYTES];
    dt_heap_keep ();
    for (int i = 0; i < BLOCKS; i++) {
        if (i % STEP == 0) {
            dt_heap_grow (i / STEP % 3 != 2);
        }
        blocks[i] = dt_malloc (BLOCK_BYTES);
        memset (blocks[i], 1 + i % 255, BLOCK_BYTES);
    }
    dt_heap_grow (false);
    int changed = 0;
    for (int i = 0; i < BLOCKS; i++) {
        memset (wanted, 1 + i % 255, sizeof wanted);
        changed += memcmp (blocks[i], wanted, sizeof wanted) != 0;
        free (blocks[i]);
    }
    ck_assert_int_eq (changed, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("heap");
    TCase *tcase = tcase_create ("heap");
    tcase_add_test (tcase, blocks_keep_their_content_while_the_heap_grows_and_is_given_back);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
