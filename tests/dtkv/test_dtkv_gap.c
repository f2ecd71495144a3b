// A gap concerns every watch that covers one of its keys, and few others.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/core/tree/dtkv_gap.h"
#include "tests/run_suite.h"

enum { NAMES = 4, PATHS = 1 + 4 + 16 + 64, PATH_BYTES = 16 };

static const char *const s_names[NAMES] = {"a", "ab", "b", "c"};

// The root, then the paths of one name, of two and of three. The parent of path i is (i - 1) / NAMES.
static char s_paths[PATHS][PATH_BYTES];

static msgpack_slice_t s_slice (const char *text)
{
    return (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
}

// By how many levels a key is below a path, or -1 if it is not. *name: the child that leads to it.
static int s_levels_below (int key, int path, int *name)
{
    int levels = 0;
    for (; key > path; key = (key - 1) / NAMES, levels++) {
        *name = (key - 1) % NAMES;
    }
    return key == path ? levels : -1;
}

// Names are given by their numbers. A range from -1 stands for no range.
typedef struct {
    int path, from, to;
} s_area_t;

static bool s_gap_has (s_area_t gap, int key)
{
    int name = 0;
    const int levels = s_levels_below (key, gap.path, &name);
    return gap.from < 0 ? levels >= 0 : levels == 1 && name >= gap.from && name <= gap.to;
}

static bool s_watch_covers (s_area_t watch, int depth, int key)
{
    int name = 0;
    const int levels = s_levels_below (key, watch.path, &name);
    return levels >= 0 && (depth == 2 || levels <= depth) &&
           (watch.from < 0 || (levels > 0 && name >= watch.from && name < watch.to));
}

static bool s_concerns (s_area_t area, s_area_t watch, int depth)
{
    dtkv_gap_t gap = {0}, copy;
    dtkv_gap_set_subtree (&gap, s_slice (s_paths[area.path]));
    if (area.from >= 0) {
        dtkv_gap_set_subtree (&gap, s_slice (s_paths[area.path * NAMES + 1 + area.from]));
        dtkv_gap_widen (&gap, s_slice (s_paths[area.path * NAMES + 1 + area.to]));
    }
    dtkv_gap_copy (&copy, &gap);
    const dtkv_range_t range = {s_slice (watch.from < 0 ? "" : s_names[watch.from]),
                                s_slice (watch.to < NAMES ? s_names[watch.to] : ""),
                                watch.to == NAMES};
    const bool concerns = dtkv_gap_concerns (&copy, s_slice (s_paths[watch.path]), (uint32_t) depth,
                                             watch.from < 0 ? NULL : &range);
    dtkv_gap_deinit (&gap);
    dtkv_gap_deinit (&copy);
    return concerns;
}

static void s_setup (void)
{
    for (int i = 1; i < PATHS; i++) {
        char path[2 * PATH_BYTES];
        snprintf (path, sizeof path, "%.8s%s%s", s_paths[(i - 1) / NAMES], i > NAMES ? "." : "",
                  s_names[(i - 1) % NAMES]);
        memcpy (s_paths[i], path, strlen (path) + 1);
    }
}

START_TEST (a_gap_concerns_every_watch_that_covers_one_of_its_keys)
{
    enum { ENDS = NAMES + 1, AREAS = (1 + 4 + 16) * ENDS * ENDS };
    unsigned covering = 0;
    for (int i = 0; i < AREAS * AREAS * 3; i++) {
        const int g = i % AREAS, w = i / AREAS % AREAS, depth = i / AREAS / AREAS;
        const s_area_t gap = {g / ENDS / ENDS, g / ENDS % ENDS - 1, g % ENDS};
        const s_area_t watch = {w / ENDS / ENDS, w / ENDS % ENDS - 1, w % ENDS};
        bool covers = false;
        for (int key = 0; key < PATHS && gap.to < NAMES && !covers; key++) {
            covers = s_gap_has (gap, key) && s_watch_covers (watch, depth, key);
        }
        if (covers && !s_concerns (gap, watch, depth)) {
            ck_abort_msg ("case %d is missed", i);
        }
        covering += covers;
    }
    ck_assert_uint_gt (covering, 10000);
}
END_TEST

START_TEST (a_gap_does_not_concern_the_watches_beside_it)
{
    enum { A = 1, AB = 2, A_A = 5, A_C = 8 };
    const s_area_t subtree = {A, -1, 0}, range = {A, 1, 2}; // The children ab and b of a.
    ck_assert (!s_concerns (subtree, (s_area_t){AB, -1, 0}, 2));
    ck_assert (!s_concerns (subtree, (s_area_t){0, -1, 0}, 0));
    ck_assert (!s_concerns (subtree, (s_area_t){0, 1, NAMES}, 2));
    ck_assert (!s_concerns (range, (s_area_t){A, -1, 0}, 0));
    ck_assert (!s_concerns (range, (s_area_t){A_A, -1, 0}, 2));
    ck_assert (!s_concerns (range, (s_area_t){A_C, -1, 0}, 2));
    ck_assert (!s_concerns (range, (s_area_t){A, 0, 1}, 1));
    ck_assert (!s_concerns (range, (s_area_t){A, 3, NAMES}, 1));
}
END_TEST

// The watches are on a key or on a directory above it, with the narrowest range that has the key.
START_TEST (a_widened_gap_concerns_every_watch_on_its_paths)
{
    for (int i = 0; i < PATHS * PATHS * PATHS; i += 7) {
        const int keys[] = {i % PATHS, i / PATHS % PATHS, i / PATHS / PATHS};
        dtkv_gap_t gap = {0};
        dtkv_gap_set_subtree (&gap, s_slice (s_paths[keys[0]]));
        dtkv_gap_widen (&gap, s_slice (s_paths[keys[1]]));
        dtkv_gap_widen (&gap, s_slice (s_paths[keys[2]]));
        for (int k = 0; k < 3; k++) {
            bool concerns = dtkv_gap_concerns (&gap, s_slice (s_paths[keys[k]]), 0, NULL);
            for (int key = keys[k]; key > 0; key = (key - 1) / NAMES) {
                const int name = (key - 1) % NAMES;
                const dtkv_range_t range = {s_slice (s_names[name]),
                                            s_slice (s_names[(name + 1) % NAMES]),
                                            name + 1 == NAMES};
                concerns &= dtkv_gap_concerns (&gap, s_slice (s_paths[(key - 1) / NAMES]),
                                               key == keys[k] ? 1 : 2, &range);
            }
            if (!concerns) {
                ck_abort_msg ("case %d is missed", i);
            }
        }
        dtkv_gap_deinit (&gap);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("gap");
    tcase_add_checked_fixture (tcase, s_setup, NULL);
    tcase_add_test (tcase, a_gap_concerns_every_watch_that_covers_one_of_its_keys);
    tcase_add_test (tcase, a_gap_does_not_concern_the_watches_beside_it);
    tcase_add_test (tcase, a_widened_gap_concerns_every_watch_on_its_paths);
    Suite *suite = suite_create ("dtkv_gap");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
