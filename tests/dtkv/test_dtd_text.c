// The pure parts of dtd: how metrics stand on their page, what a configuration file says, and which
// variables are not for dtd.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_zpl.h"
#include "dtkv/server/dtd/dtd_environment.h"
#include "raft/engine/node_metrics_names.h"
#include "tests/run_suite.h"
#include "transport/http/http_metrics.h"

START_TEST (samples_of_a_metric_stand_together)
{
    metrics_text_t *text = calloc (1, sizeof *text);
    text->prefix = "dongting_";
    text->help = metrics_help;
    dt_buffer_t out = {0};
    metrics_text_add (text, "groups", 6, "group=\"1\"", 1);
    metrics_text_add (text, "b-c_total", 9, "", 18446744073709551615.0);
    metrics_text_add (text, "groups", 6, "group=\"2\"", 0.5);
    metrics_text_write (text, &out);
    dt_buffer_append (&out, "", 1);
    ck_assert_str_eq ((char *) out.data,
                      "# HELP dongting_groups Groups that the node hosts.\n"
                      "# TYPE dongting_groups gauge\n"
                      "dongting_groups{group=\"1\"} 1\n"
                      "dongting_groups{group=\"2\"} 0.5\n"
                      "# HELP dongting_b_c_total A value reported by the group's state machine.\n"
                      "# TYPE dongting_b_c_total counter\n"
                      "dongting_b_c_total 1.844674407370955e+19\n");
    ck_assert_uint_eq (text->count, 0);
    dt_buffer_deinit (&out);
    free (text);
}
END_TEST

START_TEST (too_many_metrics_are_left_out)
{
    metrics_text_t *text = calloc (1, sizeof *text);
    text->prefix = "dongting_";
    text->help = metrics_help;
    dt_buffer_t out = {0};
    char name[16];
    for (int i = 0; i < METRICS_MAX + 10; i++) {
        int bytes = snprintf (name, sizeof name, "m%d", i);
        metrics_text_add (text, name, (size_t) bytes, "", i);
    }
    ck_assert_uint_eq (text->count, METRICS_MAX);
    metrics_text_write (text, &out);
    dt_buffer_deinit (&out);
    free (text);
}
END_TEST

// What a file says, as "name=value;" for each setting, and "LINE: why" for what is wrong.
static const char *s_read_config (const char *text, size_t bytes)
{
    static char said[400];
    char *copy = malloc (bytes + 1);
    memcpy (copy, text, bytes);
    dt_zpl_t lines;
    const char *why = dt_zpl_begin (&lines, copy, bytes);
    size_t used = 0;
    said[0] = 0;
    while (!why && dt_zpl_next (&lines, &why)) {
        used +=
            (size_t) snprintf (said + used, sizeof said - used, "%s=%s;", lines.name, lines.value);
    }
    if (why) {
        snprintf (said + used, sizeof said - used, "%u: %s", lines.line, why);
    }
    free (copy);
    return said;
}

START_TEST (settings_are_read_as_editors_save_them)
{
    static const char *const texts[] = {
        "a = x y\nb = 2\n",
        "a = x y\r\nb = 2\r\n",
        "a = x y\rb = 2",
        "a=x y\n\n\n  b=2",
        "\ta\t=\tx y\t\n\tb\t=\t2\t\n",
        "# about\na = \"x y\" # two\n  # more\nb = '2'# one",
        "a = x y # two\nb =\302\2402\302\240\n", // blanks that are no ASCII
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        ck_assert_str_eq (s_read_config (texts[i], strlen (texts[i])), "a=x y;b=2;");
    }
}
END_TEST

START_TEST (a_setting_may_have_no_value)
{
    const char text[] = "a\nb =\nc = # none\nd = \"\"\ne # none\nf = ' # '\n";
    ck_assert_str_eq (s_read_config (text, sizeof text - 1), "a=;b=;c=;d=;e=;f= # ;");
}
END_TEST

START_TEST (a_long_line_is_read_whole)
{
    char text[4000];
    memset (text, 'x', sizeof text);
    memcpy (text, "a = ", 4);
    dt_zpl_t lines;
    const char *why = dt_zpl_begin (&lines, text, sizeof text - 1);
    ck_assert_ptr_null (why);
    ck_assert (dt_zpl_next (&lines, &why));
    ck_assert_uint_eq (strlen (lines.value), sizeof text - 5);
}
END_TEST

START_TEST (what_is_wrong_with_a_file_is_named_with_its_line)
{
    static const struct {
        const char *text;
        size_t bytes;
        const char *why;
    } cases[] = {
        {"a\0 = b", 6, "0: it is not a text file"},
        {"abc\0", 4, "0: it is not a text file"},
        {"a = b\r\nc: d\r\n", 13, "a=b;2: expected name = value"},
        {"a b\n", 4, "1: expected name = value"},
        {"= b\n", 4, "1: expected name = value"},
        {"\n\na = \"b\n", 9, "3: a closing quote is missing"},
        {"a = \"b\" c\n", 10, "1: there is text after"},
        {"a = \x01\n", 6, "1: the line contains a control character"},
        {"a = \xe2\x80\x9c"
         "b\xe2\x80\x9d\n",
         12, "1: the value has typographic quotes"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *said = s_read_config (cases[i].text, cases[i].bytes);
        ck_assert_msg (strncmp (said, cases[i].why, strlen (cases[i].why)) == 0, "%zu: %s", i,
                       said);
    }
}
END_TEST

START_TEST (variables_of_neighbours_are_known)
{
    static const char *const foreign[] = {
        "DTD_SERVICE_HOST=10.0.0.5",
        "DTD_SERVICE_PORT=9332",
        "DTD_SERVICE_PORT_CLIENTS=9332",
        "DTD_PORT=tcp://10.0.0.5:9332",
        "DTD_PORT_9332_TCP=tcp://10.0.0.5:9332",
        "DTD_PORT_9332_TCP_PROTO=tcp",
        "DTD_PORT_9332_TCP_PORT=9332",
        "DTD_PORT_9332_TCP_ADDR=10.0.0.5",
        "DTD_METRICS_SERVICE_HOST=10.0.0.6", // of a service named dtd-metrics
        "DTD_METRICS_PORT_53_UDP=udp://10.0.0.6:53",
    };
    static const char *const others[] = {"DTD_PORT=9332", "DTD_SERVICES=tcp://*:9332",
                                         "DTD_DATA=/srv", "DTD_PORTS=tcp://*:9332"};
    for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++) {
        ck_assert_msg (dtd_environment_is_foreign (foreign[i]), "%s", foreign[i]);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        ck_assert_msg (!dtd_environment_is_foreign (others[i]), "%s", others[i]);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtd_text");
    TCase *tcase = tcase_create ("pages");
    tcase_add_test (tcase, settings_are_read_as_editors_save_them);
    tcase_add_test (tcase, a_setting_may_have_no_value);
    tcase_add_test (tcase, a_long_line_is_read_whole);
    tcase_add_test (tcase, what_is_wrong_with_a_file_is_named_with_its_line);
    tcase_add_test (tcase, variables_of_neighbours_are_known);
    tcase_add_test (tcase, samples_of_a_metric_stand_together);
    tcase_add_test (tcase, too_many_metrics_are_left_out);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
