// The C mirror's typing rules, against the cases in documents.json.

#include <check.h>
#include <jansson.h>

#include "dtkv/client/mirror/client_view.h"
#include "tests/run_suite.h"

static json_t *s_json (const dt_value_t *value)
{
    dt_value_type_t type = dt_value_type (value);
    dt_bytes_t text = dt_value_bytes (value);
    if (type == DT_VALUE_TEXT) {
        return json_stringn (text.data, text.bytes);
    }
    int64_t integer;
    double number;
    if (type == DT_VALUE_NUMBER && dt_value_double (value, &number)) {
        return dt_value_integer (value, &integer) ? json_integer (integer) : json_real (number);
    }
    if (type != DT_VALUE_MAP && type != DT_VALUE_LIST) {
        return json_loadb (text.data, text.bytes, JSON_DECODE_ANY, NULL);
    }
    json_t *json = type == DT_VALUE_MAP ? json_object () : json_array ();
    for (size_t i = 0; i < dt_value_count (value); i++) {
        const dt_value_t *item = dt_value_at (value, i);
        dt_bytes_t name = dt_value_name (item);
        ck_assert_ptr_eq (dt_value_member (value, name), item);
        int rc = type == DT_VALUE_MAP ? json_object_set_new (json, name.data, s_json (item))
                                      : json_array_append_new (json, s_json (item));
        ck_assert_int_eq (rc, 0);
    }
    return json;
}

// A case with a path is about a single key. The tree is then the key's directory.
static dt_view_t *s_view (const json_t *test, client_tree_t *tree, dt_mirror_status_t *status)
{
    const char *path = json_string_value (json_object_get (test, "path"));
    if (!path) {
        return client_view_new (tree, 1, dt_text (""), status);
    }
    const char *dot = strrchr (path, '.');
    return client_view_of_key (tree, 1, dt_bytes (path, dot ? (size_t) (dot - path) : 0),
                               dt_text (dot ? dot + 1 : path), status);
}

static void s_run_case (const json_t *test, bool key_by_key)
{
    const char *about = json_string_value (json_object_get (test, "about"));
    const char *fails = json_string_value (json_object_get (test, "fails"));
    json_t *keys = json_object_get (test, "keys");
    client_tree_t tree = {0};
    dt_mirror_status_t status = {0};
    client_tree_set (&tree, dt_text (""), &(dt_node_t){.flags = DT_NODE_DIRECTORY});
    for (void *at = json_object_iter (keys); at; at = json_object_iter_next (keys, at)) {
        const json_t *value = json_object_iter_value (at);
        dt_node_t node = {.flags = json_is_null (value) ? DT_NODE_DIRECTORY : 0,
                          .value =
                              dt_bytes (json_string_value (value), json_string_length (value))};
        dt_view_t *earlier = key_by_key ? s_view (test, &tree, &status) : NULL;
        const char *path = json_object_iter_key (at);
        const char *dot = json_object_get (test, "path") ? strrchr (path, '.') : NULL;
        ck_assert (client_tree_set (&tree, dt_text (dot ? dot + 1 : path), &node));
        dt_view_release (&earlier);
    }
    dt_view_t *view = s_view (test, &tree, &status);
    client_tree_deinit (&tree);
    json_t *given = view ? s_json (dt_view_get (view, dt_text (""))) : NULL;
    ck_assert_msg (fails ? !view && strstr (status.message, fails)
                         : json_equal (given, json_object_get (test, "gives")),
                   "%s", about);
    void *wanted = json_object_get (test, "ordered")
                       ? json_object_iter (json_object_get (test, "gives"))
                       : NULL;
    for (void *at = json_object_iter (given); wanted; at = json_object_iter_next (given, at)) {
        ck_assert_str_eq (json_object_iter_key (at), json_object_iter_key (wanted));
        wanted = json_object_iter_next (json_object_get (test, "gives"), wanted);
    }
    json_decref (given);
    dt_view_release (&view);
}

START_TEST (keys_give_the_same_document_as_in_the_other_clients)
{
    json_t *file = json_load_file (DOCUMENTS_FILE, JSON_ALLOW_NUL, NULL);
    const json_t *tests = json_object_get (file, _i ? "single_keys" : "documents");
    ck_assert_uint_gt (json_array_size (tests), 0);
    for (size_t i = 0; i < json_array_size (tests); i++) {
        s_run_case (json_array_get (tests, i), false);
        s_run_case (json_array_get (tests, i), true);
    }
    json_decref (file);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("documents");
    TCase *tcase = tcase_create ("documents");
    tcase_add_loop_test (tcase, keys_give_the_same_document_as_in_the_other_clients, 0, 2);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
