#include <check.h>

#include "tests/run_suite.h"
#include "transport/protocol/protocol_endpoint_list.h"

static void s_expect (const char *text, const char *endpoints)
{
    dt_buffer_t out = {0};
    protocol_endpoint_list_read (&out, text, &(protocol_endpoint_defaults_t){"127.0.0.1", "9332"});
    dt_buffer_append (&out, "", 1);
    ck_assert_str_eq ((char *) out.data, endpoints);
    dt_buffer_deinit (&out);
}

START_TEST (a_node_is_named_in_every_usual_form)
{
    static const char *const forms[][2] = {
        {"db1", "tcp://db1:9332"},
        {"db1:", "tcp://db1:9332"},
        {"db1:77", "tcp://db1:77"},
        {"tcp://db1", "tcp://db1:9332"},
        {"TCP://db1:77/", "tcp://db1:77"},
        {":77", "tcp://127.0.0.1:77"},
        {"::1", "tcp://[::1]:9332"},
        {"[::1]", "tcp://[::1]:9332"},
        {"[::1]:77", "tcp://[::1]:77"},
        {"tcp://[fe80::1%eth0]:77", "tcp://[fe80::1%eth0]:77"},
        {"ipc:///run/x,y", "ipc:///run/x,tcp://y:9332"},
        {"ipc:///my data/x , y", "ipc:///my data/x,tcp://y:9332"},
    };
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        s_expect (forms[i][0], forms[i][1]);
    }
}
END_TEST

START_TEST (commas_and_blanks_stand_between_nodes)
{
    static const char *const forms[] = {"a,b:7", "a b:7", "a, b:7,", " ,a ,\tb:7\n",
                                        "tcp://a,,b:7 "};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        s_expect (forms[i], "tcp://a:9332,tcp://b:7");
    }
    s_expect ("", "");
    s_expect (" , ", "");
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("endpoints");
    tcase_add_test (tcase, a_node_is_named_in_every_usual_form);
    tcase_add_test (tcase, commas_and_blanks_stand_between_nodes);
    Suite *suite = suite_create ("protocol_endpoint_list");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
