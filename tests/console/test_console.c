// The pure parts of the console: addresses, conditions, who may ask, JSON.

#include <check.h>
#include <string.h>

#include "dtkv/server/console/api/console_condition.h"
#include "dtkv/server/console/api/console_guard.h"
#include "dtkv/server/console/api/console_json.h"
#include "dtkv/server/console/api/console_names.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/api/console_samples.h"
#include "dtkv/server/console/api/console_trends.h"
#include "dtkv/service/service_json.h"
#include "tests/run_suite.h"

// --- addresses -----------------------------------------------------------------------------------

static void s_expect_path (const char *address, const char *path, size_t bytes, bool directory)
{
    dt_buffer_t found = {0};
    bool ended;
    ck_assert_msg (service_path_read (&found, address, &ended), "%s", address);
    ck_assert_msg (found.bytes == bytes && (bytes == 0 || memcmp (found.data, path, bytes) == 0),
                   "%s", address);
    ck_assert_msg (ended == directory, "%s", address);
    dt_buffer_deinit (&found);
}

START_TEST (an_address_names_a_key)
{
    s_expect_path ("app/db/url", "app.db.url", 10, false);
    s_expect_path ("app.db.url", "app.db.url", 10, false);
    s_expect_path ("app/db/", "app.db", 6, true);
    s_expect_path ("", "", 0, true);
    s_expect_path ("/", "", 0, true);
    s_expect_path ("a%2Fb/%00%ff", "a/b.\0\xff", 6, false);
    s_expect_path ("a//b", "a..b", 4, false); // no key, as the node will say
}
END_TEST

START_TEST (a_percent_sign_needs_two_digits)
{
    static const char *const wrong[] = {"%", "a%2", "%zz", "%%41", "%2\xff"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        dt_buffer_t path = {0};
        bool directory;
        ck_assert_msg (!service_path_read (&path, wrong[i], &directory), "%s", wrong[i]);
        dt_buffer_deinit (&path);
    }
}
END_TEST

START_TEST (a_key_has_an_address)
{
    dt_buffer_t address = {0};
    console_path_write (&address, "a b.c/d.\0?#%\xc3\xa9.@access", 22);
    dt_buffer_append (&address, "", 1);
    ck_assert_str_eq ((char *) address.data, "a%20b/c%2Fd/%00%3F%23%25;%C3%A9/@access");
    dt_buffer_deinit (&address);
}
END_TEST

// --- conditions ----------------------------------------------------------------------------------

static console_verdict_t s_judge (const char *match, const char *none_match, uint64_t index,
                                  bool reads)
{
    const console_condition_t condition = {.match = match, .none_match = none_match};
    return console_condition_judge (&condition, index, reads);
}

START_TEST (if_match_wants_a_key_as_it_was)
{
    ck_assert_int_eq (s_judge (NULL, NULL, 0, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("\"17\"", NULL, 17, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("\"16\", \"17\"", NULL, 17, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("*", NULL, 17, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("\"17\"", NULL, 18, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("\"1\"", NULL, 17, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("W/\"17\"", NULL, 17, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("\"17-gzip\"", NULL, 17, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("W/\"16\", \"17-other\"", NULL, 17, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("16, 17", NULL, 17, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge ("1, 170, 17.5", NULL, 17, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("\"17", NULL, 17, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("", NULL, 17, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("*", NULL, 0, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge ("\"0\"", NULL, 0, false), CONSOLE_FAILS);
}
END_TEST

START_TEST (if_none_match_wants_another_one_or_none)
{
    ck_assert_int_eq (s_judge (NULL, "*", 0, false), CONSOLE_HOLDS);
    ck_assert_int_eq (s_judge (NULL, "*", 17, false), CONSOLE_FAILS);
    ck_assert_int_eq (s_judge (NULL, "\"17\"", 17, true), CONSOLE_SAME_AS_IS);
    ck_assert_int_eq (s_judge (NULL, "W/\"17\"", 17, true), CONSOLE_SAME_AS_IS);
    ck_assert_int_eq (s_judge (NULL, "\"16\",\"17\"", 17, true), CONSOLE_SAME_AS_IS);
    ck_assert_int_eq (s_judge (NULL, "\"16\"", 17, true), CONSOLE_HOLDS);
}
END_TEST

// --- who may ask ---------------------------------------------------------------------------------

static bool s_may (const char *host, const char *origin, const char *site)
{
    const console_guard_t guard = {.host = host, .origin = origin, .site = site};
    return !console_guard_refuse (&guard, false);
}

START_TEST (only_this_machine_is_asked_for)
{
    static const char *const here[] = {"localhost", "LOCALHOST:9334", "127.0.0.1:9334",
                                       "127.1.2.3", "[::1]:9334",     "[::1]"};
    static const char *const elsewhere[] = {"example.org",
                                            "example.org:9334",
                                            "127.0.0.1.example.org",
                                            "localhost.example.org",
                                            "10.0.0.1",
                                            "0.0.0.0:9334",
                                            "[::1",
                                            "[fe80::1]",
                                            "127.0.0.1:9334:9334",
                                            "127.0.0.1:x",
                                            "",
                                            "127.0.0.1x",
                                            "127.0.0",
                                            "localhost/",
                                            ":9334"};
    for (size_t i = 0; i < sizeof here / sizeof *here; i++) {
        ck_assert_msg (s_may (here[i], NULL, NULL), "%s", here[i]);
    }
    for (size_t i = 0; i < sizeof elsewhere / sizeof *elsewhere; i++) {
        ck_assert_msg (!s_may (elsewhere[i], NULL, NULL), "%s", elsewhere[i]);
    }
}
END_TEST

START_TEST (pages_of_other_sites_get_nothing)
{
    const char *host = "localhost:9334";
    ck_assert (s_may (host, "http://localhost:9334", "same-origin"));
    ck_assert (s_may (host, NULL, "none"));
    ck_assert (!s_may (host, "http://localhost:3000", NULL));
    ck_assert (!s_may (host, "https://localhost:9334", NULL));
    ck_assert (!s_may (host, "http://127.0.0.1:9334", NULL));
    ck_assert (!s_may (host, "https://example.org", NULL));
    ck_assert (!s_may (host, "null", NULL));
    ck_assert (!s_may (host, NULL, "cross-site"));
    ck_assert (!s_may (host, NULL, "same-site"));
    ck_assert (!s_may (NULL, "http://localhost:9334", NULL));
    const console_guard_t link = {.host = host, .site = "cross-site"};
    ck_assert (!console_guard_refuse (&link, true)); // to the page itself
}
END_TEST

START_TEST (json_is_known_by_its_type)
{
    ck_assert (console_guard_is_json ("application/json"));
    ck_assert (console_guard_is_json ("Application/JSON; charset=utf-8"));
    ck_assert (!console_guard_is_json ("text/plain; application/json"));
    ck_assert (!console_guard_is_json ("application/jsonp"));
    ck_assert (!console_guard_is_json (NULL));
}
END_TEST

// --- JSON ----------------------------------------------------------------------------------------

static void s_expect_json (json_t *json, const char *expected)
{
    char *text = json_dumps (json, JSON_COMPACT | JSON_ENCODE_ANY);
    ck_assert_str_eq (text, expected);
    free (text);
    json_decref (json);
}

START_TEST (any_bytes_have_a_form)
{
    s_expect_json (console_json_bytes (dt_text ("a\"b")), "{\"text\":\"a\\\"b\"}");
    s_expect_json (console_json_bytes (dt_bytes (NULL, 0)), "{\"text\":\"\"}");
    s_expect_json (console_json_bytes (dt_bytes ("\0", 1)), "{\"text\":\"\\u0000\"}");
    s_expect_json (console_json_bytes (dt_bytes ("\xff", 1)), "{\"base64\":\"/w==\"}");
    s_expect_json (console_json_text (dt_text ("a\xff\xc3\xa9")), "\"a\xef\xbf\xbd\xc3\xa9\"");
    s_expect_json (console_json_digits (UINT64_MAX), "\"18446744073709551615\"");
}
END_TEST

START_TEST (a_node_says_what_it_is)
{
    dt_node_t node = {.has_value = true, .has_meta = true, .value = dt_text ("v")};
    node.meta = (dt_node_meta_t){.modify_index = 9, .version = 2, .writer = 7, .ttl_ms = 50};
    s_expect_json (console_json_node (dt_text ("a.b"), &node, true, UINT64_MAX),
                   "{\"name\":\"b\",\"path\":\"a/"
                   "b\",\"path_param\":\"a.b\",\"kind\":\"value\",\"bytes\":1,\"version\":2,"
                   "\"index\":9,\"create_index\":0,\"create_time_ms\":0,\"modify_time_ms\":0,"
                   "\"writer\":\"7\",\"value\":{\"text\":\"v\"}}");
    const dt_node_t directory = {.flags = DT_NODE_DIRECTORY | DT_NODE_TEMPORARY};
    s_expect_json (
        console_json_node (dt_text ("a"), &directory, true, UINT64_MAX),
        "{\"name\":\"a\",\"path\":\"a/\",\"path_param\":\"a\",\"kind\":\"temporary directory\"}");
}
END_TEST

START_TEST (errors_have_the_words_of_the_client)
{
    s_expect_json (console_json_error (DT_NOT_FOUND, 0, DT_OUTCOME_NOT_DONE, dt_text ("not found")),
                   "{\"error\":\"NOT_FOUND\",\"code\":2,\"text\":\"not found\",\"detail\":null,"
                   "\"outcome\":\"not done\"}");
    s_expect_json (console_json_error (DT_TIMEOUT, 0, DT_OUTCOME_UNCERTAIN, dt_text ("late")),
                   "{\"error\":\"TIMEOUT\",\"code\":71,\"text\":\"the request timed out\","
                   "\"detail\":\"late\",\"outcome\":\"unknown\"}");
    ck_assert_int_eq (console_status (DT_NOT_FOUND, DT_OUTCOME_NOT_DONE), 404);
    ck_assert_int_eq (console_status (DT_NOT_LEADER, DT_OUTCOME_NOT_DONE), 503);
    ck_assert_int_eq (console_status (DT_NOT_LEADER, DT_OUTCOME_UNCERTAIN), 504);
}
END_TEST

START_TEST (json_is_written_as_jansson_writes_it)
{
    char text[3000];
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (char) (i % 128);
    }
    json_t *all = json_pack ("[s%, s, s, {s:[], s:{}, s:[n, b, b]}, I, I, f]", text, sizeof text,
                             "", "\xc2\x80\xe2\x80\xa8\xf0\x9f\x98\x80", "", "\x1f\"", "a/b", 1, 0,
                             (json_int_t) INT64_MIN, (json_int_t) 0, 0.1);
    char *expected = json_dumps (all, 0);
    dt_buffer_t found = {0};
    console_json_append (&found, all);
    ck_assert_uint_eq (found.bytes, strlen (expected));
    ck_assert (memcmp (found.data, expected, found.bytes) == 0);
    dt_buffer_deinit (&found);
    free (expected);
}
END_TEST

START_TEST (numbers_in_names_are_ordered_by_their_values)
{
    static const char *const names[] = {"",
                                        "-",
                                        "0",
                                        "00",
                                        "2",
                                        "02",
                                        "2a",
                                        "10",
                                        "99999999999999999999998",
                                        "99999999999999999999999",
                                        "a",
                                        "a2",
                                        "a2b9",
                                        "a2b10",
                                        "a10",
                                        "b"};
    const int count = sizeof names / sizeof *names;
    for (int a = 0; a < count; a++) {
        for (int b = 0; b < count; b++) {
            const int order = console_names_compare (dt_text (names[a]), dt_text (names[b]));
            ck_assert_msg ((order > 0) - (order < 0) == (a > b) - (a < b), "%s, %s", names[a],
                           names[b]);
        }
    }
}
END_TEST

static bool s_finds (const char *text, const char *path)
{
    console_search_t search;
    console_search_init (&search, dt_text (text));
    const bool finds = console_search_path (&search, dt_text (path));
    console_search_deinit (&search);
    return finds;
}

START_TEST (a_name_is_found_as_it_is_shown)
{
    ck_assert (s_finds ("NGINX.conf", "etc.nginx%2Econf"));
    ck_assert (s_finds ("etc/nginx%2Econf", "etc.nginx%2Econf"));
    ck_assert (s_finds ("MÜNCHEN ost", "city.München \t Ost"));
    ck_assert (s_finds ("ΟΔΟΣ", "οδος"));
    ck_assert (s_finds ("a%FF", "a\xff"));
    ck_assert (!s_finds ("munchen", "München"));
    ck_assert (!s_finds ("nginxconf", "etc.nginx%2Econf"));
}
END_TEST

static double s_field (const json_t *points, size_t at, const char *name)
{
    const json_t *field = json_object_get (json_array_get (points, at), name);
    ck_assert (json_is_number (field) || json_is_null (field));
    return json_is_null (field) ? -1 : json_number_value (field);
}

// Each node leads one of two groups, and answers ten requests a second within 50 to 100 us.
static void s_sample (dt_buffer_t *text, uint64_t step, uint64_t length_ms)
{
    console_sample_t sample = {step,      length_ms,    .memory_bytes = 5,
                               .keys = 7, .counted = 1, .groups = 2};
    for (size_t i = 1; i <= CONSOLE_BOUNDS; i++) {
        sample.requests[i] = 100;
    }
    console_sample_write (&sample, text);
}

START_TEST (a_restart_draws_no_spike)
{
    dt_buffer_t text = {0}, samples = {0};
    dt_buffer_printf (&text, "# sample 1 2\ndongting_up 1\n");
    for (uint64_t step = 1000; step < 1004; step++) {
        s_sample (&text, step, CONSOLE_STEP_MS);
    }
    s_sample (&text, 1001, 50); // The other node has started, and its report lacks the last step.
    s_sample (&text, 1002, CONSOLE_STEP_MS);
    console_samples_read (&samples, (const char *) text.data, text.bytes);
    json_t *points = console_samples_json (&samples);
    ck_assert_uint_eq (json_array_size (points), 3);
    for (size_t at = 0; at < 3; at++) {
        ck_assert_double_eq (s_field (points, at, "requests"), at == 0 ? 10 : 20);
        ck_assert_double_eq (s_field (points, at, "median_us"), 75);
        ck_assert_double_eq (s_field (points, at, "keys"), at == 0 ? -1 : 14);
    }
    json_decref (points);
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&samples);
}
END_TEST

// Note a topic unless `end` is negative, and return its past.
static json_t *s_trend (console_trends_t *trends, int64_t step, int id, int end)
{
    const int64_t now_ms = (1000000 + step) * CONSOLE_STEP_MS;
    json_t *topic = json_pack ("{s:s, s:o, s:i}", "path", "t", "topic_id",
                               console_json_digits ((uint64_t) id), "end", end);
    if (end >= 0) {
        console_trends_note (trends, now_ms, topic);
    }
    console_trends_show (trends, now_ms, topic);
    json_t *past = json_incref (json_object_get (topic, "past"));
    json_decref (topic);
    return past;
}

START_TEST (topics_have_a_bounded_past)
{
    console_trends_t *trends = console_trends_new ();
    for (int id = 0; id <= CONSOLE_TRENDS_MAX; id++) {
        json_t *past = s_trend (trends, 0, id, 5000);
        ck_assert (json_is_true (json_object_get (past, "complete")) == (id < CONSOLE_TRENDS_MAX));
        json_decref (past);
    }
    for (int step = 1; step < 2 * CONSOLE_STEPS; step++) {
        json_t *past = s_trend (trends, step, 0, 5000 + 30 * step);
        const json_t *points = json_object_get (past, "points");
        ck_assert_int_eq ((int) json_array_size (points),
                          step < CONSOLE_STEPS ? step : CONSOLE_STEPS);
        ck_assert_double_eq (s_field (points, 0, "published"), 3);
        json_decref (past);
    }
    // Idle topics have given up their places, and a jump after missed steps is not drawn.
    json_decref (s_trend (trends, 2 * CONSOLE_STEPS, CONSOLE_TRENDS_MAX, 0));
    json_t *past = s_trend (trends, 2 * CONSOLE_STEPS + 2, CONSOLE_TRENDS_MAX, 9000);
    ck_assert (json_is_true (json_object_get (past, "complete")));
    ck_assert_uint_eq (json_array_size (json_object_get (past, "points")), 0);
    json_decref (past);
    console_trends_destroy (&trends);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("console");
    TCase *tcase = tcase_create ("pure");
    tcase_add_test (tcase, an_address_names_a_key);
    tcase_add_test (tcase, a_percent_sign_needs_two_digits);
    tcase_add_test (tcase, a_key_has_an_address);
    tcase_add_test (tcase, if_match_wants_a_key_as_it_was);
    tcase_add_test (tcase, if_none_match_wants_another_one_or_none);
    tcase_add_test (tcase, only_this_machine_is_asked_for);
    tcase_add_test (tcase, pages_of_other_sites_get_nothing);
    tcase_add_test (tcase, json_is_known_by_its_type);
    tcase_add_test (tcase, any_bytes_have_a_form);
    tcase_add_test (tcase, a_node_says_what_it_is);
    tcase_add_test (tcase, errors_have_the_words_of_the_client);
    tcase_add_test (tcase, json_is_written_as_jansson_writes_it);
    tcase_add_test (tcase, numbers_in_names_are_ordered_by_their_values);
    tcase_add_test (tcase, a_name_is_found_as_it_is_shown);
    tcase_add_test (tcase, a_restart_draws_no_spike);
    tcase_add_test (tcase, topics_have_a_bounded_past);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
