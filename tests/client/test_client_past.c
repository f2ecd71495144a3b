// Requests about the past, byte by byte; and what their results say.

#include <stdlib.h>

#include "dtkv/client/dt_client_past.h"
#include "tests/client/client_fixture.h"
#include "tests/run_suite.h"

static fake_server_t *server;
static dt_client_t *client;
static const dt_bytes_t path = {"a", 1};

static void s_setup (void)
{
    server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    client = fixture_open (&options);
}

static void s_teardown (void)
{
    dt_client_close (&client);
    fake_server_destroy (&server);
}

// The last request of an operation had this body.
static void s_expect (uint32_t operation, const char *body, size_t bytes)
{
    fake_seen_t seen = {0};
    size_t count = fake_server_count (server, operation);
    ck_assert_uint_gt (count, 0);
    ck_assert (fake_server_seen (server, operation, count - 1, &seen));
    ck_assert_uint_eq (seen.body_bytes, bytes);
    ck_assert_mem_eq (seen.body, body, bytes);
}
#define EXPECT(operation, body) s_expect (operation, body, sizeof body - 1)

START_TEST (get_at_has_path_index_flags)
{
    dt_client_get_at (client, path, 5, NULL, NULL);
    EXPECT (96, "\x92\xc4\x01"
                "a\x05");
    dt_call_options_t meta = {.flags = DT_META};
    dt_client_get_at (client, path, 5, &meta, NULL);
    EXPECT (96, "\x93\xc4\x01"
                "a\x05\x10");
}
END_TEST

START_TEST (diff_has_range_and_page)
{
    dt_diff_range_t range = {.from_index = 5, .items_max = 10};
    dt_client_diff (client, path, &range, NULL, NULL);
    EXPECT (97, "\x98\xc4\x01"
                "a\x05\x00\x00\x0a\xc0\xc4\x00\x00");
    range.to_index = 7;
    range.after = dt_bytes ("b", 1);
    dt_call_options_t keys = {.flags = DT_KEYS_ONLY, .group = 9}; // One group needs no ticket.
    dt_client_diff (client, path, &range, &keys, NULL);
    EXPECT (97, "\x96\xc4\x01"
                "a\x05\x07\x08\x0a\xc4\x01"
                "b");
    ck_assert_int_eq (dt_client_diff (client, path, NULL, NULL, NULL), DT_INVALID);
}
END_TEST

// A change, a creation, a removal, and a next page.
static const char s_page[] = "\x92\x93"
                             "\x94\x03\xc4\x01"
                             "a\x92\x00\xc4\x01x\x92\x00\xc4\x01y"
                             "\x94\x01\xc4\x01"
                             "b\xc0\x92\x01\xc0"
                             "\x94\x02\xc4\x01"
                             "c\x92\x00\xc4\x01z\xc0"
                             "\xc4\x01"
                             "c";

START_TEST (a_page_of_diff_is_read)
{
    dt_result_t result = {.body = dt_bytes (s_page, sizeof s_page - 1)};
    dt_iterator_t iterator;
    dt_diff_item_t item;
    dt_bytes_t next;
    ck_assert (dt_result_diff (&result, &iterator, &next));
    ck_assert_mem_eq (next.data, "c", 1);
    ck_assert (dt_diff_item_next (&iterator, &item));
    ck_assert_int_eq (item.kind, DT_DIFF_CHANGED);
    ck_assert_mem_eq (item.before.value.data, "x", 1);
    ck_assert_mem_eq (item.after.value.data, "y", 1);
    ck_assert (dt_diff_item_next (&iterator, &item));
    ck_assert_int_eq (item.kind, DT_DIFF_CREATED);
    ck_assert (!item.has_before && item.has_after && !item.after.has_value);
    ck_assert (dt_diff_item_next (&iterator, &item));
    ck_assert_int_eq (item.kind, DT_DIFF_REMOVED);
    ck_assert (item.has_before && !item.has_after);
    ck_assert (!dt_diff_item_next (&iterator, &item));
    ck_assert (!iterator.malformed);
}
END_TEST

START_TEST (a_page_of_diff_that_is_cut_or_lies_is_refused)
{
    for (size_t bytes = 0; bytes < sizeof s_page - 1; bytes++) {
        dt_result_t result = {.body = dt_bytes (s_page, bytes)};
        dt_iterator_t iterator;
        ck_assert (!dt_result_diff (&result, &iterator, NULL));
    }
    // Created, with something before; an unknown kind.
    static const char lies[] = "\x92\x91\x94\x01\xc4\x01"
                               "a\x92\x00\xc4\x01x\x92\x00\xc4\x01y\xc0";
    static const char kind[] = "\x92\x91\x94\x04\xc4\x01"
                               "a\x92\x00\xc4\x01x\x92\x00\xc4\x01y\xc0";
    const dt_bytes_t bodies[] = {dt_bytes (lies, sizeof lies - 1),
                                 dt_bytes (kind, sizeof kind - 1)};
    for (size_t i = 0; i < 2; i++) {
        dt_result_t result = {.body = bodies[i]};
        dt_iterator_t iterator;
        dt_diff_item_t item;
        ck_assert (dt_result_diff (&result, &iterator, NULL));
        ck_assert (!dt_diff_item_next (&iterator, &item));
        ck_assert (iterator.malformed);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("past");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, get_at_has_path_index_flags);
    tcase_add_test (tcase, diff_has_range_and_page);
    tcase_add_test (tcase, a_page_of_diff_is_read);
    tcase_add_test (tcase, a_page_of_diff_that_is_cut_or_lies_is_refused);
    Suite *suite = suite_create ("client_past");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
