// dt_by_id against a table with a place for each id, under random operations.

#include <check.h>

#include "base/dt_by_id.h"
#include "base/dt_random.h"
#include "tests/run_suite.h"

enum { IDS = 200, STEPS = 4000 };

static bool s_is_listed[IDS]; // Their addresses are the items.

static uint64_t s_id (size_t number)
{
    return number == IDS - 1 ? UINT64_MAX : number * (UINT64_MAX / IDS);
}

static bool s_agrees (const dt_by_id_t *list)
{
    size_t count = 0;
    bool agrees = true;
    for (size_t number = 0; number < IDS; number++) {
        const bool *item = s_is_listed[number] ? &s_is_listed[number] : NULL;
        agrees &= dt_by_id_position (list, s_id (number)) == count &&
                  dt_by_id_find (list, s_id (number)) == item &&
                  (!item || dt_by_id_at (list, count++) == item);
    }
    return agrees && list->count == count && !dt_by_id_at (list, count) &&
           (count > 0 || !list->slots);
}

static void s_release (void *item)
{
    *(bool *) item = false;
}

// With seed 0, the list fills and empties in the order of ids. With seed 1, it stays very short.
START_TEST (it_behaves_like_a_table)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    dt_by_id_t list = {0};
    for (size_t step = 0; step < STEPS; step++) {
        const size_t number = _i == 0 ? step % IDS : dt_random_below (&random, _i == 1 ? 3 : IDS);
        bool *item = &s_is_listed[number];
        ck_assert (dt_by_id_take (&list, s_id (number)) == (*item ? item : NULL));
        *item = !*item;
        if (*item) {
            dt_by_id_add (&list, s_id (number), item);
        }
        ck_assert (s_agrees (&list));
    }
    dt_by_id_deinit (&list, s_release);
    ck_assert (s_agrees (&list));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("by_id");
    TCase *tcase = tcase_create ("by_id");
    tcase_add_loop_test (tcase, it_behaves_like_a_table, 0, 3);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
