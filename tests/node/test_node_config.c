// Settings as people, shells and other programs write them.

#include <check.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "raft/engine/node_config.h"
#include "tests/run_suite.h"

static node_config_t s_config;
static node_texts_t s_texts;
static node_complaint_t s_why;

static void s_end (void)
{
    node_config_deinit (&s_config);
    node_texts_deinit (&s_texts);
}

static void s_set (const char *name, const char *value)
{
    int at = node_setting_find (name, strlen (name));
    ck_assert_int_ge (at, 0);
    ck_assert_int_eq (node_setting_set (&s_texts, at, value, NODE_SOURCE_FLAG, &s_why), 0);
}

// What a value is understood as; a complaint if it is refused.
static const char *s_read (const char *name, const char *value)
{
    static char said[600];
    s_set (name, value);
    bool good = node_config_load (&s_config, &s_texts, &s_why) == 0;
    snprintf (said, sizeof said, "%s",
              good ? s_texts.values[node_setting_find (name, strlen (name))] : s_why.text);
    s_end ();
    return said;
}

static void s_refuse (const char *name, const char *value, const char *why)
{
    const char *said = s_read (name, value);
    ck_assert_msg (strstr (said, why), "%s %s: %s", name, value, said);
}

START_TEST (a_name_is_found_in_any_spelling)
{
    ck_assert_int_eq (node_setting_find ("data-dir", 8), node_setting_find ("DATA_DIR", 8));
    ck_assert_int_eq (node_setting_find ("data-dirs", 9), -1);
    ck_assert_int_eq (node_setting_find ("data", 4), -1);
    ck_assert_int_eq (node_setting_find ("", 0), -1);
    ck_assert_str_eq (node_setting_near ("DATADIR", 7), "data-dir");
    ck_assert_str_eq (node_setting_near ("segmentsize", 11), "segment-size");
    ck_assert_ptr_null (node_setting_near ("xyz", 3));
}
END_TEST

START_TEST (a_node_that_runs_takes_other_values_of_some_settings)
{
    s_set ("slow-request", "1s");
    s_set ("sessions-max", "5");
    ck_assert_int_eq (node_config_load (&s_config, &s_texts, &s_why), 0);
    s_set ("slow-request", "20ms");
    s_set ("log-level", "error");
    s_set ("in-flight-max", "7");
    s_set ("catch-up-rate", "3MiB");
    s_set ("sessions-max", "6");
    node_config_adjust (&s_config, &s_texts);
    ck_assert_uint_eq (s_config.slow_ms, 20);
    ck_assert_int_eq (s_config.log_level, DT_LOG_ERROR);
    ck_assert_uint_eq (s_config.in_flight_max, 7);
    ck_assert_uint_eq (s_config.catch_up_rate, 3 << 20);
    ck_assert_uint_eq (s_config.sessions_max, 5); // takes a restart
    s_end ();
}
END_TEST

START_TEST (where_a_node_listens_may_be_written_short)
{
    static const char *const cases[][3] = {
        {"service", "tcp://127.0.0.1:7000", "tcp://127.0.0.1:7000"},
        {"service", "127.0.0.1:7000", "tcp://127.0.0.1:7000"},
        {"service", "7000", "tcp://127.0.0.1:7000"},
        {"service", "localhost:7000", "tcp://127.0.0.1:7000"},
        {"service", "TCP://LocalHost:7000/", "tcp://127.0.0.1:7000"},
        {"service", "*:7000", "tcp://*:7000"},
        {"service", "[::1]:7000", "tcp://[::1]:7000"},
        {"service", " \"tcp://[fe80::1%eth0]:7000\"\r\n", "tcp://[fe80::1%eth0]:7000"},
        {"service", "ipc://@dongting", "ipc://@dongting"},
        {"replicate", "10.0.0.1:7000", "tcp://10.0.0.1:7000"},
        {"replicate", "", ""},
        {"metrics", "9333", "tcp://127.0.0.1:9333"},
        {"metrics", "http://[::1]:9333/metrics", "tcp://[::1]:9333"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_str_eq (s_read (cases[i][0], cases[i][1]), cases[i][2]);
    }
    s_refuse ("service", "", "service has no value");
    s_refuse ("service", ":7000", "use * for all addresses of this machine");
    s_refuse ("service", "::1:7000", "in brackets");
    s_refuse ("service", "127.0.0.1", "no port");
    s_refuse ("service", "127.0.0.1:70000", "from 0 to 65535");
    s_refuse ("service", "http://127.0.0.1:7000", "tcp://");
    s_refuse ("service", "tcp://a:1,tcp://b:2", "is not a valid endpoint");
    s_refuse ("replicate", "7000", "a port alone is not enough");
}
END_TEST

START_TEST (choices_may_be_any_usual_word)
{
    static const char *const cases[][3] = {
        {"read-lease", "No", "no"},       {"read-lease", "off", "no"},
        {"read-lease", "FALSE", "no"},    {"read-lease", "0", "no"},
        {"read-lease", "true", "yes"},    {"read-lease", "1", "yes"},
        {"read-lease", "On", "yes"},      {"log-level", "WARNING", "warn"},
        {"log-format", "'JSON'", "json"}, {"placement", "Spread", "spread"},
        {"placement", " 64 ", "64"},      {"placement", "1", "1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_str_eq (s_read (cases[i][0], cases[i][1]), cases[i][2]);
    }
    s_refuse ("read-lease", "maybe", "not one of: no, yes");
    s_refuse ("read-lease", "", "no value");
    s_refuse ("log-level", "trace", "not one of: debug, info, warn, error");
    s_refuse ("placement", "wide", "not one of: auto, compact, spread, or a number up to 64");
    s_refuse ("placement", "65", "outside of 1 .. 64");
    s_refuse ("placement", "0", "outside of 1 .. 64");
    s_refuse ("placement", "4x", "is not a valid value; an example is 4");
}
END_TEST

START_TEST (paths_are_taken_as_they_are_or_refused)
{
    ck_assert_str_eq (s_read ("data-dir", "/srv/a b"), "/srv/a b");
    s_refuse ("data-dir", "/srv/a\r", "around it");
    s_refuse ("data-dir", "\"/srv/a\"", "around it");
    s_refuse ("data-dir", "", "no value");
    ck_assert_str_eq (s_read ("log-file", ""), "");
}
END_TEST

START_TEST (groups_may_have_blanks_between_them)
{
    s_set ("groups", "1, 5,10 - 12"); // a range is one word
    ck_assert_int_ne (node_config_load (&s_config, &s_texts, &s_why), 0);
    s_end ();
    s_set ("groups", " 1, 5 10-12,");
    ck_assert_int_eq (node_config_load (&s_config, &s_texts, &s_why), 0);
    ck_assert_uint_eq (s_config.groups_count, 5);
    ck_assert_uint_eq (s_config.groups[4], 12);
    s_end ();
    s_refuse ("groups", ",", "lists no group");
    s_refuse ("groups", "", "no value");
}
END_TEST

// --- numbers -------------------------------------------------------------------------------------

#define KIB UINT64_C (1024)
#define MIB (1024 * KIB)

// Where each number goes, in what unit, and which are the least and the greatest.
static const struct {
    const char *name;
    size_t at, bytes; // of the field
    const char *text;
    uint64_t number; // that it stands for
    const char *low, *below, *high, *above;
} s_numbers[] = {
#define S_FIELD(field) offsetof (node_config_t, field), sizeof s_config.field
    {"election-time", S_FIELD (election_timeout_ms), "10s", 10000, "300ms", "49ms", "1m", "61s"},
    {"heartbeat", S_FIELD (heartbeat_ms), "0.2s", 200, "5ms", "4ms", "333ms", "7s"},
    {"sleep-after", S_FIELD (presets.values[GROUP_SETTING_SLEEP_AFTER]), "1.5m", 90000, "0s", "-1s",
     "1d", "25h"},
    {"node-id", S_FIELD (node_id), "10", 10, "1", "0", "4294967295", "4294967296"},
    {"cluster-id", S_FIELD (cluster_id), "10", 10, "0", "-1", "18446744073709551615",
     "18446744073709551616"},
    {"segment-size", S_FIELD (segment_bytes), "640MiB", 640 * MIB, "64KiB", "60KiB", "1GiB",
     "1028MiB"},
    {"snapshot-after", S_FIELD (presets.values[GROUP_SETTING_SNAPSHOT_AFTER]), "5GiB", 5120 * MIB,
     "64KiB", "63KiB", "1TiB", "2TiB"},
    {"catch-up-rate", S_FIELD (catch_up_rate), "640MiB", 640 * MIB, "1MiB", "1MB", "1TiB", "2TiB"},
    {"in-flight-max", S_FIELD (in_flight_max), "2000000", 2000000, "1", "0", "10000000",
     "10000001"},
    {"client-in-flight-max", S_FIELD (client_in_flight_max), "1000", 1000, "0", "-1", "10000000",
     "10000001"},
    {"client-writes-max", S_FIELD (client_writes_max), "1000", 1000, "0", "-1", "10000000",
     "10000001"},
    {"client-watch-bytes-max", S_FIELD (client_watch_bytes_max), "64MiB", 64 * MIB, "0", "-1",
     "1TiB", "2TiB"},
    {"sessions-max", S_FIELD (sessions_max), "999999", 999999, "1", "0", "1000000", "1000001"},
    {"memory-max", S_FIELD (memory_max), "1.5GiB", 1536 * MIB, "0", "-1", "1TiB", "2TiB"},
    {"history-bytes-max", S_FIELD (presets.values[GROUP_SETTING_HISTORY_BYTES_MAX]), "160MiB",
     160 * MIB, "0", "-1", "1TiB", "2TiB"},
    {"history-bytes-total", S_FIELD (history_bytes_total), "640MB", 640000000, "64KiB", "0", "1TiB",
     "2TiB"},
    {"watches-max", S_FIELD (watches_max), "10000000", 10000000, "0", "-1", "100000000",
     "100000001"},
    {"max-clients", S_FIELD (max_clients), "99999", 99999, "1", "0", "100000", "100001"},
    {"stop-timeout", S_FIELD (stop_timeout_ms), "5m", 300000, "100ms", "0s", "10m", "601s"},
};

// The field of the number as loaded.
static uint64_t s_field (size_t i)
{
    uint64_t number = 0;
    memcpy (&number, (const char *) &s_config + s_numbers[i].at, s_numbers[i].bytes);
    return number;
}

START_TEST (each_number_is_the_one_that_was_given)
{
    for (size_t i = 0; i < sizeof s_numbers / sizeof *s_numbers; i++) {
        s_set (s_numbers[i].name, s_numbers[i].text);
        ck_assert_msg (node_config_load (&s_config, &s_texts, &s_why) == 0, "%s", s_why.text);
        ck_assert_msg (s_field (i) == s_numbers[i].number, "%s %s", s_numbers[i].name,
                       s_numbers[i].text);
        s_end ();
    }
}
END_TEST

START_TEST (numbers_have_bounds)
{
    for (size_t i = 0; i < sizeof s_numbers / sizeof *s_numbers; i++) {
        const char *name = s_numbers[i].name;
        ck_assert_str_eq (s_read (name, s_numbers[i].low), s_numbers[i].low);
        ck_assert_str_eq (s_read (name, s_numbers[i].high), s_numbers[i].high);
        s_refuse (name, s_numbers[i].below, name);
        s_refuse (name, s_numbers[i].above, name);
        s_refuse (name, "", name);
        s_refuse (name, "many", name);
        s_refuse (name, "10 apples", name);
    }
}
END_TEST

START_TEST (a_zone_is_a_short_plain_name)
{
    char name[NODE_ZONE_BYTES_MAX + 2] = "";
    memset (name, 'z', NODE_ZONE_BYTES_MAX);
    const char *const names[][2] = {{"", ""}, {" 'eu-West_1.a' ", "eu-West_1.a"}, {name, name}};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        s_set ("zone", names[i][0]);
        ck_assert_int_eq (node_config_load (&s_config, &s_texts, &s_why), 0);
        ck_assert_str_eq (s_config.zone, names[i][1]);
        s_end ();
    }
    name[NODE_ZONE_BYTES_MAX] = 'z';
    s_refuse ("zone", name, "at most 63");
    s_refuse ("zone", "rack 1", "only letters");
    s_refuse ("zone", "a,b", "only letters");
    s_refuse ("zone", "a\033[2J", "only letters");
}
END_TEST

// --- members -------------------------------------------------------------------------------------

#define A1 "tcp://10.0.0.1:9331"
#define B1 "tcp://10.0.0.1:9332"
#define A2 "tcp://[fd00::2]:9331"
#define B2 "tcp://db2.example:9332"

static int s_load_members (const char *members)
{
    s_set ("members", members);
    s_set ("replicate", A1);
    s_set ("cluster-id", "7");
    return node_config_load (&s_config, &s_texts, &s_why);
}

START_TEST (members_may_be_joined_by_blanks_or_commas)
{
    static const char *const texts[] = {
        "1=" A1 "," B1 " 2=" A2 "," B2,
        "1=" A1 "," B1 ",2=" A2 "," B2,
        "1=" A1 ", " B1 ", 2=" A2 ", " B2 ",",
        " 1=" A1 " " B1 "\n2=" A2 "\t" B2 " ,\r\n",
        "'1=10.0.0.1:9331,10.0.0.1:9332,2=[fd00::2]:9331,db2.example:9332'",
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        ck_assert_msg (s_load_members (texts[i]) == 0, "%s: %s", texts[i], s_why.text);
        ck_assert_uint_eq (s_config.members->voters.count, 2);
        ck_assert_str_eq (raft_config_node (s_config.members, 1)->peer, A1);
        ck_assert_str_eq (raft_config_node (s_config.members, 1)->service, B1);
        ck_assert_str_eq (raft_config_node (s_config.members, 2)->peer, A2);
        ck_assert_str_eq (raft_config_node (s_config.members, 2)->service, B2);
        s_end ();
    }
}
END_TEST

START_TEST (members_may_stand_one_by_one)
{
    s_set ("members", "2=" A2 "," B2);
    ck_assert_int_eq (s_load_members ("1=" A1 "," B1), 0);
    ck_assert_uint_eq (s_config.members->voters.count, 2);
    s_end ();
    s_set ("members", "1=" A1 "," B1 " 3=" A2 "," B2); // was corrected
    ck_assert_int_eq (s_load_members ("1=" A1 "," B1 " 2=" A2 "," B2), 0);
    ck_assert (raft_config_is_member (s_config.members, 2));
    ck_assert (!raft_config_is_member (s_config.members, 3));
    s_end ();
}
END_TEST

START_TEST (no_list_of_members_is_taken_for_a_shorter_one)
{
    static const char *const texts[] = {
        "1=" A1 "," B1 ",2=" A2,               // one without its second endpoint
        "1=" A1 ",2=" A2,                      // as etcd has them
        "1=" A1 "," B1 "," A2 "," B2,          // without the other's number
        "1=" A1 "," B1 ";2=" A2 "," B2,        //
        "1=" A1 "," B1 "2=" A2 "," B2,         //
        "1=" A1 "," B1 ",1=" A2 "," B2,        // twice
        "1=" A1 "," B1 ",0=" A2 "," B2,        //
        "1=" A1 "," B1 ",two=" A2 "," B2,      //
        "1=" A1 "," B1 ",2=http://b:1," B2,    //
        "1=" A1 "," B1 ",2=tcp://*:9331," B2,  // nobody can go there
        "1=" A1 "," B1 ",2=tcp://b:99999," B2, //
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        ck_assert_msg (s_load_members (texts[i]) != 0, "%s", texts[i]);
        ck_assert_msg (strncmp (s_why.text, "members: ", 9) == 0, "%s", s_why.text);
        s_end ();
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("node_config");
    TCase *tcase = tcase_create ("settings");
    tcase_add_test (tcase, a_name_is_found_in_any_spelling);
    tcase_add_test (tcase, a_node_that_runs_takes_other_values_of_some_settings);
    tcase_add_test (tcase, where_a_node_listens_may_be_written_short);
    tcase_add_test (tcase, choices_may_be_any_usual_word);
    tcase_add_test (tcase, paths_are_taken_as_they_are_or_refused);
    tcase_add_test (tcase, groups_may_have_blanks_between_them);
    tcase_add_test (tcase, each_number_is_the_one_that_was_given);
    tcase_add_test (tcase, numbers_have_bounds);
    tcase_add_test (tcase, a_zone_is_a_short_plain_name);
    tcase_add_test (tcase, members_may_be_joined_by_blanks_or_commas);
    tcase_add_test (tcase, members_may_stand_one_by_one);
    tcase_add_test (tcase, no_list_of_members_is_taken_for_a_shorter_one);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
