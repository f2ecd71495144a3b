// The radix sort of events, against a sort that compares them.

#include <check.h>
#include <stdlib.h>

#include "base/dt_random.h"
#include "dtkv/core/tree/dtkv_event_order.h"
#include "raft/session/dtkv_path.h"
#include "tests/run_suite.h"

enum { EVENTS_MAX = 3000, PATH_BYTES = 40 };

static int s_compare_paths (const dtkv_event_t *a, const dtkv_event_t *b)
{
    return dtkv_path_compare (a->path, a->path_bytes, b->path, b->path_bytes);
}

static int s_compare (const void *a, const void *b)
{
    const dtkv_event_t *one = ((const dtkv_sorted_t *) a)->event;
    const dtkv_event_t *other = ((const dtkv_sorted_t *) b)->event;
    const int order = s_compare_paths (one, other);
    return order ? order : (one > other) - (one < other);
}

// Paths differ in few places, so that many share long beginnings or are equal.
START_TEST (events_are_in_order_of_path_and_then_of_time)
{
    static const uint8_t unusual[] = {0, '-', '.', '/', 0xff};
    static uint8_t paths[EVENTS_MAX][PATH_BYTES];
    static dtkv_event_t events[EVENTS_MAX];
    static dtkv_sorted_t sorted[EVENTS_MAX], expected[EVENTS_MAX];
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    const size_t count = _i < 3 ? (size_t) _i : dt_random_below (&random, EVENTS_MAX);
    const uint64_t shared = dt_random_below (&random, PATH_BYTES / 2);
    const uint64_t rarity = 1 + dt_random_below (&random, 30);
    for (size_t i = 0; i < count; i++) {
        for (size_t at = 0; at < PATH_BYTES; at++) {
            const bool is_usual = at < shared || dt_random_below (&random, rarity) > 0;
            paths[i][at] = is_usual ? 'k' : unusual[dt_random_below (&random, sizeof unusual)];
        }
        const uint64_t bytes = shared + dt_random_below (&random, PATH_BYTES - shared);
        events[i] = (dtkv_event_t){.path = paths[i], .path_bytes = (uint32_t) bytes};
        sorted[i].event = expected[i].event = &events[i];
    }
    dtkv_events_sort (sorted, count, NULL);
    qsort (expected, count, sizeof *expected, s_compare);
    size_t wrong = 0;
    for (size_t i = 0; i < count; i++) {
        const bool is_new = i == 0 || s_compare_paths (expected[i - 1].event, expected[i].event);
        wrong += sorted[i].event != expected[i].event || sorted[i].key != is_new;
    }
    ck_assert_uint_eq (wrong, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_event_order");
    TCase *tests = tcase_create ("dtkv_event_order");
    tcase_add_loop_test (tests, events_are_in_order_of_path_and_then_of_time, 0, 40);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
