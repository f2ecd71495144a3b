// A large directory of a mirror, against an array of its keys.

#include <check.h>
#include <stdio.h>

#include "base/dt_random.h"
#include "dtkv/client/mirror/client_view.h"
#include "tests/run_suite.h"

enum { KEYS = 2000, VIEWS = 4, ROUNDS = 120 };

typedef struct {
    dt_view_t *view;
    int64_t values[KEYS]; // 0: the key is missing.
    bool has_types;       // They make the last key a number.
} s_state_t;

static void s_set (client_tree_t *tree, s_state_t *state, size_t key, int64_t value)
{
    char name[16], text[24];
    (void) snprintf (name, sizeof name, "k%04zu", key);
    (void) snprintf (text, sizeof text, "%d", (int) value);
    ck_assert (client_tree_set (tree, dt_text (name),
                                value ? &(dt_node_t){.value = dt_text (text)} : NULL));
    state->values[key] = value;
}

static void s_check (const s_state_t *state)
{
    const dt_value_t *root = dt_view_get (state->view, dt_text (""));
    size_t position = 0, wrong = 0;
    for (size_t key = 0; key < KEYS; key++) {
        char name[16];
        (void) snprintf (name, sizeof name, "k%04zu", key);
        const dt_value_t *item = dt_value_member (root, dt_text (name));
        const dt_value_type_t type =
            state->has_types && key == KEYS - 1 ? DT_VALUE_NUMBER : DT_VALUE_TEXT;
        int64_t value = 0;
        (void) dt_value_integer (item, &value);
        wrong += value != state->values[key] ||
                 (item && (item != dt_value_at (root, position++) || dt_value_type (item) != type));
    }
    ck_assert_uint_eq (wrong, 0);
    ck_assert_uint_eq (dt_value_count (root), position);
}

START_TEST (older_views_stay_as_they_were_while_a_large_directory_changes)
{
    static s_state_t now, kept[VIEWS];
    client_tree_t tree = {0};
    dt_mirror_status_t status;
    dt_random_t random;
    dt_random_init (&random, 1);
    for (uint64_t round = 0; round < ROUNDS; round++) {
        // Runs of keys fill and empty whole chunks. Single keys leave most chunks shared.
        const size_t first = dt_random_below (&random, KEYS);
        const size_t count = round % 2 ? 1 : dt_random_below (&random, 700);
        const bool removes = dt_random_chance (&random, 1, 3);
        for (size_t key = first; key < first + count && key < KEYS; key++) {
            s_set (&tree, &now, key, removes ? 0 : (int64_t) round + 1);
        }
        s_set (&tree, &now, KEYS - 1, 7);
        now.has_types = round % 10 >= 8;
        const dt_node_t types = {.value = dt_text ("{\"number\":[\"k1999\"]}")};
        ck_assert (client_tree_set (&tree, dt_text ("%types"), now.has_types ? &types : NULL));
        now.view = client_view_new (&tree, round, dt_text (""), &status);
        dt_view_release (&kept[round % VIEWS].view);
        kept[round % VIEWS] = now;
        for (size_t i = 0; i < VIEWS; i++) {
            s_check (&kept[i]);
        }
    }
    for (size_t i = 0; i < VIEWS; i++) {
        dt_view_release (&kept[i].view);
    }
    ck_assert (client_tree_set (&tree, dt_text (""), NULL));
    ck_assert_uint_eq (tree.bytes, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_view");
    TCase *tests = tcase_create ("client_view");
    tcase_add_test (tests, older_views_stay_as_they_were_while_a_large_directory_changes);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
