#include <check.h>
#include <jansson.h>
#include <string.h>

#include "dtkv/client/dt_client_path.h"
#include "tests/run_suite.h"

START_TEST (names_are_escaped_and_the_parent_is_not)
{
    const dt_bytes_t names[] = {dt_text ("a.b"), dt_bytes (NULL, 0), dt_text ("%-")};
    dt_path_t *path;
    ck_assert_int_eq (dt_path_join (dt_text ("100%.x%2e%-%2"), names, 3, &path), 0);
    ck_assert_str_eq (path->path.data, "100%.x%2e%-%2.a%2Eb.%-.%25-");
    ck_assert_uint_eq (path->count, 5);
    ck_assert_str_eq (path->names[0].data, "100%");
    ck_assert_str_eq (path->names[1].data, "x%2e%-%2");
    dt_path_free (&path);
    ck_assert_ptr_null (path);
}
END_TEST

START_TEST (every_short_name_survives_joining_and_splitting)
{
    static const char letters[] = ".%25E-"; // The closing 0 is a letter too.
    for (size_t number = 0; number < 20000; number++) {
        char text[8] = {0};
        size_t bytes = 0;
        for (size_t rest = number; rest > 0; rest = (rest - 1) / sizeof letters) {
            text[bytes++] = letters[(rest - 1) % sizeof letters];
        }
        const dt_bytes_t name = dt_bytes (text, bytes);
        dt_path_t *path;
        if (dt_path_join (dt_text (""), &name, 1, &path) != 0 || path->count != 1 ||
            path->names[0].bytes != bytes || memcmp (path->names[0].data, text, bytes + 1) != 0) {
            ck_abort_msg ("name %zu has changed", number);
        }
        dt_path_free (&path);
    }
}
END_TEST

START_TEST (the_root_has_no_names_and_an_empty_segment_is_refused)
{
    static const char *const wrong[] = {".", ".a", "a.", "a..b"};
    dt_path_t *path;
    ck_assert_int_eq (dt_path_split (dt_bytes (NULL, 0), &path), 0);
    ck_assert_uint_eq (path->count, 0);
    dt_path_free (&path);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        ck_assert_int_eq (dt_path_split (dt_text (wrong[i]), &path), DT_INVALID);
    }
    ck_assert_int_eq (dt_path_join (dt_text ("a"), NULL, 1, &path), DT_INVALID);
    ck_assert_int_eq (dt_path_split (dt_bytes (NULL, 1), &path), DT_INVALID);
}
END_TEST

static void s_check_case (const json_t *item, bool joins)
{
    const char *text = json_string_value (json_object_get (item, "path"));
    const json_t *names = json_object_get (item, "names");
    dt_path_t *path;
    ck_assert_int_eq (dt_path_split (dt_text (text), &path), 0);
    ck_assert_uint_eq (path->count, json_array_size (names));
    for (size_t i = 0; i < path->count; i++) {
        ck_assert_str_eq (path->names[i].data, json_string_value (json_array_get (names, i)));
    }
    dt_path_t *joined;
    ck_assert_int_eq (dt_path_join (dt_text (""), path->names, path->count, &joined), 0);
    ck_assert_int_eq (strcmp (joined->path.data, text) == 0, joins);
    dt_path_free (&joined);
    dt_path_free (&path);
}

START_TEST (names_are_spelled_as_in_the_other_libraries)
{
    json_t *file = json_load_file (DT_SHARED_CASES, JSON_ALLOW_NUL, NULL);
    for (int joins = 0; joins < 2; joins++) {
        const json_t *cases = json_object_get (file, joins ? "names" : "split_only");
        ck_assert_uint_gt (json_array_size (cases), 0);
        for (size_t i = 0; i < json_array_size (cases); i++) {
            s_check_case (json_array_get (cases, i), joins);
        }
    }
    json_decref (file);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("path");
    tcase_add_test (tcase, names_are_escaped_and_the_parent_is_not);
    tcase_add_test (tcase, every_short_name_survives_joining_and_splitting);
    tcase_add_test (tcase, the_root_has_no_names_and_an_empty_segment_is_refused);
    tcase_add_test (tcase, names_are_spelled_as_in_the_other_libraries);
    Suite *suite = suite_create ("client_path");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
