// Which of the watched ranges have a name, against a plain list of them.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/core/watch/dtkv_watch_range.h"
#include "tests/run_suite.h"

enum { RANGES = 300, NAMES_MAX = 4 };

typedef struct {
    watch_range_t range;
    char from[NAMES_MAX + 1];
    char to[NAMES_MAX + 1];
    bool in;
} s_twin_t;

static s_twin_t s_twins[RANGES];

static msgpack_slice_t s_draw (dt_random_t *random, char *name)
{
    size_t bytes = dt_random_below (random, NAMES_MAX + 1);
    for (size_t i = 0; i < bytes; i++) {
        name[i] = (char) ('a' + dt_random_below (random, 4));
    }
    name[bytes] = 0;
    return (msgpack_slice_t){(const uint8_t *) name, bytes};
}

static void s_toggle (watch_range_t **root, s_twin_t *twin, dt_random_t *random)
{
    if (twin->in) {
        watch_ranges_remove (root, &twin->range);
        twin->in = false;
        return;
    }
    twin->range = (watch_range_t){.priority = dt_random_next (random)};
    dtkv_range_t *names = &twin->range.names;
    names->from = s_draw (random, twin->from);
    names->to_end = dt_random_chance (random, 1, 10);
    names->to = names->to_end ? (msgpack_slice_t){0} : s_draw (random, twin->to);
    if (!watch_ranges_find (*root, names)) {
        watch_ranges_insert (root, &twin->range);
        twin->in = true;
    }
}

static void s_compare (watch_range_t *root, dt_random_t *random)
{
    char text[NAMES_MAX + 1];
    msgpack_slice_t name = s_draw (random, text);
    uint64_t expected = 0;
    for (int i = 0; i < RANGES; i++) {
        expected +=
            s_twins[i].in && dtkv_range_has (&s_twins[i].range.names, name.data, name.bytes);
    }
    uint64_t found = 0;
    const watch_range_t *before = NULL;
    for (watch_range_t *range = watch_ranges_first (root, name); range;
         range = watch_ranges_next (range, name)) {
        ck_assert_ptr_ne (range, before);
        ck_assert (dtkv_range_has (&range->names, name.data, name.bytes));
        before = range;
        found++;
    }
    ck_assert_uint_eq (found, expected);
}

START_TEST (a_name_finds_the_ranges_around_it)
{
    const char *given = getenv ("DT_SEED");
    uint64_t seed = given ? strtoull (given, NULL, 10) : (uint64_t) _i + 1;
    printf ("seed %llu\n", (unsigned long long) seed);
    fflush (stdout);
    dt_random_t random;
    dt_random_init (&random, seed);
    watch_range_t *root = NULL;
    memset (s_twins, 0, sizeof s_twins);
    uint64_t count = 0;
    for (int step = 0; step < 3000; step++) {
        s_twin_t *twin = &s_twins[dt_random_below (&random, RANGES)];
        count -= twin->in;
        s_toggle (&root, twin, &random);
        count += twin->in;
        s_compare (root, &random);
        if (step % 50 == 0) {
            ck_assert_uint_eq (watch_ranges_check (root), count);
        }
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("ranges");
    tcase_add_loop_test (tcase, a_name_finds_the_ranges_around_it, 0, 10);
    Suite *suite = suite_create ("dtkv_watch_range");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
