// Documents as keys. Keys are given as lines of path=value.

#include "dtkv/service/config/config_keys.h"
#include "tests/config/documents.h"
#include "tests/run_suite.h"

static int s_build (const char *lines, config_value_t **document, config_error_t *error)
{
    config_builder_t *builder = config_builder_new ();
    while (*lines) {
        size_t path = strcspn (lines, "=");
        size_t line = strcspn (lines, "\n");
        config_builder_add (builder,
                            &(config_key_t){lines, path, false, lines + path + 1, line - path - 1});
        lines += line + 1;
    }
    return config_builder_finish (&builder, document, error);
}

static int s_print (void *out, const config_key_t *key, const config_value_t *value)
{
    (void) value;
    dt_buffer_printf (out, "%.*s%s%.*s\n", (int) key->path_bytes, key->path,
                      key->is_directory ? "" : "=", (int) key->value_bytes,
                      (const char *) key->value);
    return 0;
}

START_TEST (flattening_gives_plain_values_and_reuses_spellings)
{
    config_value_t *document = document_of ("{z: 1, 100%: 2, a.b: [true, x], '': {}, '%types': ~}");
    config_value_t *existing = NULL;
    config_error_t error;
    dt_buffer_t out = {0};
    ck_assert_int_eq (s_build ("100%=old\n", &existing, &error), 0);
    ck_assert_int_eq (config_flatten (document, existing, s_print, &out), 0);
    ck_assert_str_eq (text_of (&out),
                      "%types={\"number\":[\"100%\",\"z\"],\"null\":[\"%25types\"]}\n"
                      "z=1\n100%=2\na%2Eb\n"
                      "a%2Eb.%types={\"list\":true,\"boolean\":[\"0\"]}\n"
                      "a%2Eb.0=true\na%2Eb.1=x\n%-\n%25types=null\n");
    dt_buffer_deinit (&out);
    config_value_destroy (&existing);
    config_value_destroy (&document);
}
END_TEST

START_TEST (marks_are_read_copied_and_stored)
{
    static const char keys[] = "%types={\"secret\":[\".\"],\"quoted\":[\"a\"],\"bare\":[\"b\"]}\n"
                               "a=x\nb=y\n";
    config_value_t *document = NULL;
    config_error_t error;
    dt_buffer_t out = {0};
    ck_assert_int_eq (s_build (keys, &document, &error), 0);
    config_value_t *copy = config_value_copy (document);
    ck_assert_int_eq (config_value_get (copy, "a")->marks, PROTOCOL_MARK_QUOTED);
    ck_assert_int_eq (config_flatten (copy, NULL, s_print, &out), 0);
    ck_assert_str_eq (text_of (&out), keys);
    dt_buffer_deinit (&out);
    config_value_destroy (&copy);
    config_value_destroy (&document);
}
END_TEST

static const struct {
    config_type_t type;
    const char *given;
    const char *stored; // NULL: it does not fit.
} CONVERTED[] = {
    {CONFIG_BOOLEAN, "False\r\n", "false"},
    {CONFIG_BOOLEAN, "ON", "true"},
    {CONFIG_BOOLEAN, "", NULL},
    {CONFIG_BOOLEAN, "yes on", NULL},
    {CONFIG_NUMBER, " 8080\n", "8080"},
    {CONFIG_NUMBER, "-0X1f", "-31"},
    {CONFIG_NUMBER, "+1_000.", "1000.0"},
    {CONFIG_NUMBER, ".5E3", "0.5e3"},
    {CONFIG_NUMBER, "0755", NULL},
    {CONFIG_NUMBER, "1,5", NULL},
    {CONFIG_NUMBER, "-", NULL},
    {CONFIG_NUMBER, "1__0", NULL},
    {CONFIG_NULL, "None", "null"},
    {CONFIG_NULL, "", NULL},
    {CONFIG_DATETIME, "2031-02-03\n", "2031-02-03"},
    {CONFIG_TEXT, " Off\n", " Off\n"},
};

START_TEST (usual_spellings_are_read_as_their_type)
{
    dt_buffer_t out = {0};
    const char *given = CONVERTED[_i].given;
    const bool fits = config_type_convert (CONVERTED[_i].type, given, strlen (given), &out);
    ck_assert_pstr_eq (fits ? text_of (&out) : NULL, CONVERTED[_i].stored);
    dt_buffer_deinit (&out);
}
END_TEST

static const struct {
    const char *keys;
    const char *document;
    const char *error;
} EDITED[] = {
    {"a=x\nb=2\nc=3\n%types={\"number\":[\"a\",\"b\",\"gone\"]}\n", "{a: x, b: 2, c: \"3\"}", NULL},
    {"10=b\n9=a\n%types2={\"list\":true}\n", "[a, b]", NULL},
    {"0=a\nx=b\n%types={\"list\":true}\n", "{0: a, x: b}", NULL},
    {"%types1=x\n%types={\"later\":1}\n", "\"%types1\": x", NULL},
    {"=5\n", "\"5\"", NULL},
    {"a.%types={\n", NULL, "a.%types is malformed"},
    {"%types={\"number\":\"a\"}\n", NULL, "%types is malformed"},
    {"a.1%=\na.1%25=\n", NULL, "a.1%: has the same name as 1%25"},
};

START_TEST (keys_edited_by_hand_give_a_document_or_an_error)
{
    config_value_t *document = NULL;
    config_error_t error;
    int rc = s_build (EDITED[_i].keys, &document, &error);
    if (EDITED[_i].error) {
        ck_assert_int_eq (rc, DT_ERR_INVALID);
        ck_assert_ptr_nonnull (strstr (error.text, EDITED[_i].error));
        return;
    }
    config_value_t *expected = document_of (EDITED[_i].document);
    ck_assert (documents_equal (expected, document));
    config_value_destroy (&expected);
    config_value_destroy (&document);
}
END_TEST

START_TEST (the_types_of_a_long_list_continue_in_further_keys)
{
    config_value_t *list = config_value_new (CONFIG_LIST, NULL, 0);
    for (int i = 0; i < 40000; i++) {
        config_value_append (list, config_value_new (CONFIG_NUMBER, "1", 1));
        config_value_append (list, config_value_new (CONFIG_NULL, "null", 4));
    }
    assert_round_trips (list);
    config_value_destroy (&list);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("config_keys");
    TCase *tests = tcase_create ("keys");
    tcase_add_test (tests, flattening_gives_plain_values_and_reuses_spellings);
    tcase_add_test (tests, marks_are_read_copied_and_stored);
    tcase_add_loop_test (tests, usual_spellings_are_read_as_their_type, 0, COUNT_OF (CONVERTED));
    tcase_add_loop_test (tests, keys_edited_by_hand_give_a_document_or_an_error, 0,
                         COUNT_OF (EDITED));
    tcase_add_test (tests, the_types_of_a_long_list_continue_in_further_keys);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
