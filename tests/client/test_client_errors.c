// What a program is told when something is wrong: the cause, by name.

#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/wire/client_endpoints.h"
#include "tests/client/client_fixture.h"

static void s_expect (const char *list, const char *why)
{
    client_endpoints_t endpoints;
    char text[200] = "";
    ck_assert_msg (!client_endpoints_read (&endpoints, list, text, sizeof text), "%s is taken",
                   list);
    ck_assert_str_eq (text, why);
}

START_TEST (a_wrong_list_of_nodes_is_quoted)
{
    s_expect ("", "endpoints: none given");
    s_expect ("a:1;b:2", "endpoints: 'tcp://a:1;b:2': an IPv6 address must be in brackets, like "
                         "tcp://[::1]:9332");
    s_expect ("a:0", "endpoints: 'tcp://a:0': its port is not a number from 1 to 65535");
    s_expect ("a:1, b:x", "endpoints: 'tcp://b:x': its port is not a number from 0 to 65535");
    s_expect ("a:1 :7", "endpoints: 'tcp://:7': it has no host");
    s_expect ("udp://a:1", "endpoints: 'udp://a:1': it does not begin with tcp://");
    s_expect ("1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17", "endpoints: 'tcp://1:9332': its host is "
                                                           "neither a name nor an address");
    s_expect ("a b c d e f g h i j k l m n o p q", "endpoints: at most 16 are allowed");
}
END_TEST

START_TEST (nodes_are_named_as_people_write_them)
{
    client_endpoints_t endpoints;
    char text[200];
    ck_assert (client_endpoints_read (&endpoints, "a b:7,tcp://c:8 ::1", text, sizeof text));
    ck_assert_uint_eq (endpoints.count, 4);
    ck_assert_str_eq (endpoints.addresses[0], "tcp://a:9332");
    ck_assert_str_eq (endpoints.addresses[1], "tcp://b:7");
    ck_assert_str_eq (endpoints.addresses[2], "tcp://c:8");
    ck_assert_str_eq (endpoints.addresses[3], "tcp://[::1]:9332");
}
END_TEST

START_TEST (a_refused_call_says_why)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    dt_client_t *client = fixture_open (&options);
    dt_lock_options_t lock_options = {.path = dt_text ("lock")};
    dt_lock_t *lock;
    ck_assert_int_eq (dt_lock_new (&lock, client, &lock_options), DT_INVALID);
    ck_assert_str_eq (dt_client_why (), "a lock needs a client with a session");
    dt_call_options_t call = {.timeout_ms = 600001};
    ck_assert_int_eq (dt_client_get (client, dt_text ("a"), &call, NULL), DT_INVALID);
    ck_assert_str_eq (dt_client_why (), "timeout_ms must not exceed 600000");
    ck_assert_int_eq (dt_client_get (client, dt_bytes (NULL, 3), NULL, NULL), DT_INVALID);
    ck_assert_str_eq (dt_client_why (), "an argument is NULL or out of range");
    dt_client_batch_begin (client);
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_INVALID);
    dt_client_batch_flush (client);
    ck_assert_str_eq (dt_client_why (),
                      "a blocking call is not allowed in a callback or in a batch");
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

// Open a client where so many files may be open; returns whether the text names the cause.
static int s_open_with (unsigned files)
{
    struct rlimit limit;
    getrlimit (RLIMIT_NOFILE, &limit);
    limit.rlim_cur = files;
    setrlimit (RLIMIT_NOFILE, &limit);
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = "127.0.0.1:1";
    options.connect_timeout_ms = 200;
    char text[200] = "";
    dt_client_t *client;
    int code = dt_client_open (&client, &options, text, sizeof text);
    return code != DT_SUCCESS && strstr (text, "no file descriptor left") ? 0 : 1;
}

START_TEST (want_of_descriptors_is_named)
{
    int status;
    pid_t child = fork ();
    if (child == 0) {
        int next = dup (0);
        _exit (s_open_with ((unsigned) next + 6));
    }
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert_int_eq (status, 0);
}
END_TEST

START_TEST (every_code_has_a_text)
{
#define CHECK_CODE(name, number, text)                                                             \
    ck_assert_str_eq (dt_code_name (number), #name);                                               \
    ck_assert_str_ne (dt_code_text (number), "");
    DT_CODE_TABLE (CHECK_CODE)
#undef CHECK_CODE
}
END_TEST

int main (void)
{
    const TTest *tests[] = {a_wrong_list_of_nodes_is_quoted, nodes_are_named_as_people_write_them,
                            a_refused_call_says_why, want_of_descriptors_is_named,
                            every_code_has_a_text};
    return fixture_run ("client_errors", tests, sizeof tests / sizeof *tests);
}
