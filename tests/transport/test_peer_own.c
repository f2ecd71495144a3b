// What a node announces about its addresses, and which announcement its book keeps.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/peer/peer_book.h"

enum { NODE = 2, DIRECTORY = 22 };

static peer_own_t s_own;

// The addresses of a host; none for NULL.
static peer_address_t s_at (const char *host)
{
    peer_address_t address = {{0}, {0}};
    if (host) {
        snprintf (address.peer, sizeof address.peer, "tcp://%s:9331", host);
        snprintf (address.service, sizeof address.service, "tcp://%s:9332", host);
    }
    return address;
}

static void s_begin (const char *named, const char *listening)
{
    peer_own_init (&s_own, NODE, DIRECTORY,
                   &(peer_own_settings_t){.named = s_at (named), .listening = s_at (listening)});
}

static void s_restart_with (const peer_own_settings_t *settings)
{
    dt_buffer_t stored = {0};
    msgpack_cursor_t cursor;
    peer_own_write (&s_own, &stored);
    msgpack_cursor_init (&cursor, stored.data, stored.bytes);
    peer_own_read (&s_own, &cursor);
    ck_assert (msgpack_cursor_finished (&cursor));
    dt_buffer_deinit (&stored);
    peer_own_restart (&s_own, settings);
}

static void s_restart (const char *named, const char *listening)
{
    s_restart_with (&(peer_own_settings_t){.named = s_at (named), .listening = s_at (listening)});
}

static void s_reach (const char *reached, const char *failed)
{
    peer_own_hear (&s_own, &(peer_reach_t){.reached = s_at (reached), .failed = s_at (failed)});
}

// Whether a record of one host leads to another.
static bool s_leads (const char *recorded, const char *host)
{
    peer_address_t address = s_at (recorded);
    const peer_address_t expected = s_at (host);
    (void) peer_announcement_apply (&s_own.announcement, address.peer, address.service);
    return peer_address_equals (&address, &expected);
}

static bool s_offers (const char *host, bool is_early)
{
    char offers[PEER_OFFERS][PEER_ADDRESS_BYTES];
    peer_own_offer (&s_own, is_early, offers);
    bool has = false;
    for (size_t i = 0; i < PEER_OFFERS; i++) {
        has = has || strcmp (offers[i], s_at (host).peer) == 0;
    }
    return has;
}

START_TEST (a_node_that_stays_announces_nothing)
{
    s_begin ("a", "a");
    s_reach ("a", NULL);
    s_restart (NULL, "a");
    s_reach ("a", NULL);
    ck_assert_uint_eq (s_own.announcement.serial, 0);
}
END_TEST

START_TEST (a_corrected_members_setting_is_announced_at_once_even_with_wildcards)
{
    s_begin ("a", NULL);
    s_restart ("b", NULL);
    ck_assert (s_leads ("a", "b"));
    s_restart ("a", NULL);
    ck_assert (s_leads ("b", "a") && s_leads ("a", "a"));
}
END_TEST

START_TEST (an_outdated_members_setting_brings_no_address_back)
{
    s_begin ("a", "a");
    s_reach ("a", NULL);
    s_restart (NULL, "b");
    ck_assert (s_offers ("b", true));
    s_reach ("b", NULL);
    s_restart ("a", "b");
    ck_assert (s_leads ("a", "b") && !s_offers ("a", false));
}
END_TEST

START_TEST (the_first_and_the_latest_addresses_are_remembered)
{
    s_begin ("first", "first");
    for (int i = 0; i <= 100; i++) {
        char host[16];
        snprintf (host, sizeof host, "h%d", i);
        s_restart (host, host);
    }
    ck_assert (s_leads ("first", "h100") && s_leads ("h90", "h100"));
}
END_TEST

START_TEST (a_first_start_at_a_new_address_replaces_the_record_that_has_failed)
{
    s_begin (NULL, "b");
    ck_assert (!s_offers ("b", true) && s_offers ("b", false));
    s_reach ("b", "a");
    ck_assert (s_leads ("a", "b") && s_leads ("proxy", "proxy"));
}
END_TEST

START_TEST (the_address_of_a_proxy_stays)
{
    s_begin (NULL, "a");
    s_reach ("proxy", NULL);
    s_restart (NULL, "a");
    ck_assert (!s_offers ("a", false));
    s_reach ("a", "proxy");
    ck_assert (s_leads ("proxy", "proxy"));
    ck_assert_str_eq (peer_own_guess (&s_own).peer, "");

    s_restart (NULL, "b");
    ck_assert (!s_offers ("b", true));
    s_reach ("proxy", NULL);
    ck_assert (s_leads ("proxy", "proxy") && !s_offers ("b", false));
}
END_TEST

START_TEST (a_host_name_in_members_stays_while_the_name_server_lags)
{
    s_begin ("name", "10.0.0.1");
    s_reach ("name", NULL);
    s_restart ("name", "10.0.0.2");
    ck_assert (!s_offers ("10.0.0.2", false) && s_leads ("name", "name"));
}
END_TEST

START_TEST (a_new_service_address_alone_is_announced)
{
    s_begin ("a", "a");
    s_restart_with (&(peer_own_settings_t){
        .named = s_at ("a"), .listening = peer_address_of (s_at ("a").peer, "tcp://a:1")});
    const peer_announcement_t *newest = &s_own.announcement;
    ck_assert_str_eq (peer_announcement_resolve (newest, PEER_FOR_CLIENTS, "tcp://a:9332"),
                      "tcp://a:1");
    ck_assert_str_eq (peer_announcement_resolve (newest, PEER_FOR_CLIENTS, "tcp://balancer:1"),
                      "tcp://balancer:1");
}
END_TEST

START_TEST (an_advertised_address_replaces_every_record_while_it_is_set)
{
    s_begin ("a", "a");
    s_restart_with (&(peer_own_settings_t){s_at ("outer"), s_at ("a"), s_at ("a")});
    s_reach ("a", "outer");
    ck_assert (s_leads ("proxy", "outer") && s_leads ("a", "outer") && !s_offers ("a", false));
    s_restart ("a", "a");
    ck_assert (s_leads ("outer", "a") && s_leads ("proxy", "proxy"));
}
END_TEST

START_TEST (a_node_that_has_forgotten_its_announcements_outbids_them)
{
    s_begin ("a", "a");
    const peer_own_t forgetful = s_own;
    s_restart ("b", "b");
    s_restart ("c", "c");
    const peer_announcement_t known = s_own.announcement;
    s_own = forgetful;
    s_restart ("d", "d");
    peer_own_recall (&s_own, &known);
    ck_assert_uint_gt (s_own.announcement.serial, known.serial);
    ck_assert (s_leads ("b", "d") && s_leads ("c", "d"));
}
END_TEST

static peer_book_t *s_open_book (const dt_buffer_t *stored, int expected)
{
    static const dt_env_t quiet = {.log_level = DT_LOG_ERROR};
    peer_book_t *book =
        peer_book_new (&(peer_book_options_t){.env = &quiet, .node_id = 1, .directory_id = 11});
    ck_assert_int_eq (peer_book_open (book, stored->data, stored->bytes), expected);
    return book;
}

START_TEST (the_book_keeps_the_newest_announcement_of_the_recorded_directory)
{
    s_begin ("a", "a");
    s_restart ("b", "b");
    const peer_announcement_t older = s_own.announcement;
    s_restart ("c", "c");
    peer_announcement_t foreign = older;
    foreign.directory_id++;
    foreign.serial += 9;
    dt_buffer_t stored = {0};
    peer_book_t *book = s_open_book (&stored, 0);
    peer_book_take (book, &s_own.announcement, DIRECTORY);
    peer_book_write (book, &stored);
    peer_book_destroy (&book);

    book = s_open_book (&stored, 0);
    peer_book_take (book, &older, DIRECTORY);
    peer_book_take (book, &foreign, DIRECTORY);
    peer_book_take (book, &foreign, 0);
    ck_assert_str_eq (peer_book_find (book, NODE, DIRECTORY).address.peer, "tcp://c:9331");
    ck_assert_uint_eq (peer_book_find (book, NODE, foreign.directory_id).serial, 0);
    peer_book_destroy (&book);

    for (stored.bytes--; stored.bytes > 0; stored.bytes--) {
        book = s_open_book (&stored, DT_ERR_CORRUPT);
        ck_assert_uint_eq (peer_book_find (book, NODE, 0).serial, 0);
        peer_book_destroy (&book);
    }
    dt_buffer_deinit (&stored);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("peer_own");
    TCase *tests = tcase_create ("peer_own");
    tcase_add_test (tests, a_node_that_stays_announces_nothing);
    tcase_add_test (tests, a_corrected_members_setting_is_announced_at_once_even_with_wildcards);
    tcase_add_test (tests, an_outdated_members_setting_brings_no_address_back);
    tcase_add_test (tests, the_first_and_the_latest_addresses_are_remembered);
    tcase_add_test (tests, a_first_start_at_a_new_address_replaces_the_record_that_has_failed);
    tcase_add_test (tests, the_address_of_a_proxy_stays);
    tcase_add_test (tests, a_host_name_in_members_stays_while_the_name_server_lags);
    tcase_add_test (tests, a_new_service_address_alone_is_announced);
    tcase_add_test (tests, an_advertised_address_replaces_every_record_while_it_is_set);
    tcase_add_test (tests, a_node_that_has_forgotten_its_announcements_outbids_them);
    tcase_add_test (tests, the_book_keeps_the_newest_announcement_of_the_recorded_directory);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
