// dt_ranked against a plain array, under random operations.

#include <check.h>

#include "base/dt_random.h"
#include "base/dt_ranked.h"
#include "tests/run_suite.h"

enum { ITEMS_MAX = 300, STEPS = 3000, PEAK = DT_RANKED_SUMS };

typedef struct {
    void *item;
    dt_figures_t figures;
} s_row_t;

static s_row_t s_rows[ITEMS_MAX];
static size_t s_count;

static bool s_is_before (const void *item, const void *end)
{
    const s_row_t *row = s_rows;
    while (row->item != item) {
        row++;
    }
    return row < (const s_row_t *) end;
}

// Each seed prefers another place, so that the tree leans in different ways.
static void s_change (dt_ranked_t *list, dt_random_t *random, void *item, int seed)
{
    const uint64_t choice = dt_random_below (random, 5);
    size_t at = seed == 0 ? 0 : seed == 1 ? s_count : dt_random_below (random, s_count + 1);
    if (s_count == 0 || (choice < 2 && s_count < ITEMS_MAX)) {
        memmove (s_rows + at + 1, s_rows + at, (s_count++ - at) * sizeof *s_rows);
        s_rows[at] = (s_row_t){.item = item};
        dt_ranked_insert (list, at, item);
        return;
    }
    at = dt_random_below (random, s_count);
    if (choice == 2) {
        ck_assert (dt_ranked_remove (list, at) == s_rows[at].item);
        memmove (s_rows + at, s_rows + at + 1, (--s_count - at) * sizeof *s_rows);
    } else {
        s_rows[at] =
            (s_row_t){item, {{dt_random_below (random, 3), [PEAK] = dt_random_below (random, 99)}}};
        dt_ranked_set (list, at, item, &s_rows[at].figures);
    }
}

static bool s_selects_alike (const dt_ranked_t *list, size_t from, dt_ranked_filter_t filter)
{
    dt_buffer_t expected = {0};
    dt_buffer_t found = {0};
    size_t next = s_count;
    for (size_t i = 0; i < s_count; i++) {
        if (s_rows[i].figures.of[filter.figure] >= filter.least) {
            dt_buffer_append (&expected, (const void *) &s_rows[i].item, sizeof (void *));
            next = i >= from && i < next ? i : next;
        }
    }
    dt_ranked_collect (list, filter, &found);
    const bool is_alike = dt_ranked_next (list, from, filter) == next &&
                          found.bytes == expected.bytes &&
                          (!expected.data || memcmp (found.data, expected.data, found.bytes) == 0);
    dt_buffer_deinit (&expected);
    dt_buffer_deinit (&found);
    return is_alike;
}

static bool s_adds_alike (const dt_ranked_t *list, size_t from, size_t to)
{
    dt_figures_t expected = {0};
    for (size_t i = from; i < to; i++) {
        const uint64_t *own = s_rows[i].figures.of;
        expected.of[0] += own[0];
        expected.of[PEAK] = own[PEAK] > expected.of[PEAK] ? own[PEAK] : expected.of[PEAK];
    }
    const dt_figures_t found = dt_ranked_range (list, from, to);
    return memcmp (&found, &expected, sizeof found) == 0;
}

START_TEST (it_behaves_like_an_array)
{
    static char items[STEPS];
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    dt_ranked_t list = {0};
    s_count = 0;
    for (int step = 0; step < STEPS; step++) {
        s_change (&list, &random, &items[step], _i);
        dt_ranked_check (&list);
        const size_t at = dt_random_below (&random, s_count + 1);
        void *last;
        const bool is_alike =
            dt_ranked_count (&list) == s_count &&
            dt_ranked_at (&list, at) == (at < s_count ? s_rows[at].item : NULL) &&
            dt_ranked_search (&list, s_is_before, s_rows + at, &last) == at &&
            last == (at > 0 ? s_rows[at - 1].item : NULL) &&
            s_adds_alike (&list, at, dt_random_below (&random, s_count + 1)) &&
            s_selects_alike (&list, at, (dt_ranked_filter_t){0, 1}) &&
            s_selects_alike (&list, at, (dt_ranked_filter_t){PEAK, dt_random_below (&random, 100)});
        ck_assert_msg (is_alike, "seed %d, step %d", _i, step);
    }
    dt_ranked_deinit (&list, NULL);
}
END_TEST

START_TEST (a_sum_does_not_wrap_around)
{
    dt_ranked_t list = {0};
    for (size_t i = 0; i < 3; i++) {
        dt_ranked_insert (&list, i, NULL);
        dt_ranked_set (&list, i, NULL, &(dt_figures_t){{UINT64_MAX / 2}});
    }
    ck_assert_uint_eq (dt_ranked_total (&list)->of[0], UINT64_MAX);
    dt_ranked_deinit (&list, NULL);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("ranked");
    TCase *tcase = tcase_create ("ranked");
    tcase_add_loop_test (tcase, it_behaves_like_an_array, 0, 3);
    tcase_add_test (tcase, a_sum_does_not_wrap_around);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
