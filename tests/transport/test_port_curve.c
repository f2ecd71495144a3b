// Encrypted listeners of the clients' port, and the admin socket: who is let in, and as whom.

#include <arpa/inet.h>
#include <check.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/port_zmq.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/zap_server_zmq.h"
#include "transport/transport_context.h"

enum { WAIT_MS = 20000, FRAME_BYTES = 100000, OPEN = 0, KEYED = 1, LOCAL = 2, OTHER_USER = 65534 };

const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

static dt_env_t s_env;
static pthread_mutex_t s_lock = PTHREAD_MUTEX_INITIALIZER;
static char s_log[16 * 1024];       // under s_lock
static void *s_context, *s_clients; // of the node and of those who connect
static zap_server_t *s_judge;
static transport_port_t *s_port;
static curve_pair_t s_cluster, s_alice, s_bob;
static char s_folder[] = "/tmp/dt-sock-XXXXXX";
static char s_admin_socket[64]; // the unix socket's endpoint

static void s_take_log (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) self;
    (void) level;
    pthread_mutex_lock (&s_lock);
    size_t used = strlen (s_log);
    snprintf (s_log + used, sizeof s_log - used, "%s\n", line);
    pthread_mutex_unlock (&s_lock);
}

static bool s_was_logged (const char *text)
{
    pthread_mutex_lock (&s_lock);
    bool found = strstr (s_log, text) != NULL;
    pthread_mutex_unlock (&s_lock);
    return found;
}

// Alice has number 42; what happens to others is the test's to say.
static void s_let_in (key_verdict_t others)
{
    key_table_t table = {.others = others};
    key_table_put (&table, &s_alice.public_key, 42);
    zap_server_set (s_judge, ZAP_CLIENTS, &table);
}

static void s_set_up (bool watched)
{
    s_log[0] = 0;
    dt_env_posix_init (&s_env, STDERR_FILENO, DT_LOG_INFO);
    s_env.log = s_take_log;
    s_context = transport_zmq_context_new (&s_env, 1, 64);
    s_clients = zmq_ctx_new ();
    ck_assert_int_eq (curve_zmq_make_pair (&s_cluster), 0);
    ck_assert_int_eq (curve_zmq_make_pair (&s_alice), 0);
    ck_assert_int_eq (curve_zmq_make_pair (&s_bob), 0);
    ck_assert_int_eq (zap_server_start (&s_judge, s_context, &s_env), 0);
    s_let_in (KEY_REFUSED);
    strcpy (s_folder, "/tmp/dt-sock-XXXXXX");
    ck_assert_ptr_nonnull (mkdtemp (s_folder));
    snprintf (s_admin_socket, sizeof s_admin_socket, "ipc://%s/admin.sock", s_folder);
    const port_zmq_listener_t listeners[] = {
        [OPEN] = {.endpoint = "tcp://127.0.0.1:*"},
        [KEYED] = {.endpoint = "tcp://127.0.0.1:*", .pair = &s_cluster, .domain = "clients"},
        [LOCAL] = {.endpoint = s_admin_socket, .domain = "local"},
    };
    const port_zmq_options_t options = {.listeners = listeners,
                                        .listeners_count = 3,
                                        .frame_bytes_max = FRAME_BYTES,
                                        .judge = watched ? s_judge : NULL};
    ck_assert_int_eq (port_zmq_new (&s_port, s_context, &s_env, &options), 0);
}

static void s_setup (void)
{
    s_set_up (true);
}

static void s_setup_unwatched (void)
{
    s_set_up (false);
}

static void s_teardown (void)
{
    s_port->close (&s_port);
    zap_server_stop (&s_judge);
    zmq_ctx_term (s_clients);
    zmq_ctx_term (s_context);
    unlink (s_admin_socket + strlen ("ipc://"));
    ck_assert_int_eq (rmdir (s_folder), 0);
}

// Who connects to a listener; without a pair plain.
static void *s_connect (int listener, const curve_pair_t *pair, const curve_pair_t *server)
{
    void *client = zmq_socket (s_clients, ZMQ_DEALER);
    int zero = 0, wait_ms = WAIT_MS;
    zmq_setsockopt (client, ZMQ_LINGER, &zero, sizeof zero);
    zmq_setsockopt (client, ZMQ_RCVTIMEO, &wait_ms, sizeof wait_ms);
    if (pair) {
        ck_assert_int_eq (curve_zmq_connect (client, pair, &server->public_key), 0);
    }
    ck_assert_int_eq (zmq_connect (client, port_zmq_endpoint (s_port, (size_t) listener)), 0);
    return client;
}

// Take a message as the net actor does. False: none came in time.
static bool s_receive (transport_message_t *message, int wait_ms)
{
    int rc;
    while ((rc = s_port->receive (s_port, message)) == DT_ERR_AGAIN) {
        zmq_pollitem_t items[] = {
            {.socket = s_port->poll_socket (s_port, 0), .events = ZMQ_POLLIN},
            {.socket = s_port->poll_socket (s_port, 1), .events = ZMQ_POLLIN},
        };
        ck_assert_ptr_null (s_port->poll_socket (s_port, 2));
        if (zmq_poll (items, 2, wait_ms) == 0) {
            return false;
        }
    }
    ck_assert_int_eq (rc, 0);
    return true;
}

// Send a message and have it answered. Returns whom the port takes the client for.
static uint64_t s_talk (void *client)
{
    transport_message_t message;
    dt_buffer_t body = {0};
    char answer[4];
    ck_assert_int_eq (zmq_send (client, "who", 3, 0), 3);
    ck_assert (s_receive (&message, WAIT_MS));
    ck_assert_uint_eq (message.bytes, 3);
    dt_buffer_append (&body, "you", 3);
    ck_assert_int_eq (s_port->send (s_port, &message.route, false, &body), 0);
    ck_assert_int_eq (zmq_recv (client, answer, sizeof answer, 0), 3);
    transport_message_release (&message);
    dt_buffer_deinit (&body);
    return message.who;
}

START_TEST (each_is_who_his_key_says)
{
    void *alice = s_connect (KEYED, &s_alice, &s_cluster);
    void *nobody = s_connect (OPEN, NULL, NULL);
    for (int i = 0; i < 200; i++) { // after a poll, too, the property is there
        ck_assert_uint_eq (s_talk (alice), 42);
        ck_assert_uint_eq (s_talk (nobody), 0);
    }
    s_let_in (KEY_LET_IN);
    void *bob = s_connect (KEYED, &s_bob, &s_cluster);
    ck_assert_uint_eq (s_talk (bob), curve_key_number (s_bob.public_key.bytes)); // nobody's yet
    zmq_close (alice);
    zmq_close (nobody);
    zmq_close (bob);
}
END_TEST

START_TEST (a_busy_listener_does_not_starve_the_other)
{
    void *alice = s_connect (KEYED, &s_alice, &s_cluster);
    void *crowd = s_connect (OPEN, NULL, NULL);
    ck_assert_uint_eq (s_talk (crowd), 0);
    ck_assert_uint_eq (s_talk (alice), 42);
    for (int i = 0; i < 900; i++) {
        zmq_send (crowd, "x", 1, 0);
    }
    zmq_send (alice, "y", 1, 0);
    int before = 0;
    for (transport_message_t message = {0}; message.who != 42; before++) {
        ck_assert (s_receive (&message, WAIT_MS));
        transport_message_release (&message);
        if (before == 0) {
            zmq_poll (NULL, 0, 100); // until all are there
        }
    }
    ck_assert_int_lt (before, 200);
    zmq_close (alice);
    zmq_close (crowd);
}
END_TEST

// Nothing comes of who is refused, while others are served.
static void s_expect_nothing (void *client)
{
    transport_message_t message;
    zmq_send (client, "x", 1, ZMQ_DONTWAIT);
    ck_assert (!s_receive (&message, 300));
    zmq_close (client);
}

START_TEST (who_has_no_right_key_is_refused_and_told_in_the_log)
{
    char text[CURVE_KEY_TEXT_BYTES];
    s_expect_nothing (s_connect (KEYED, &s_bob, &s_cluster));
    ck_assert (s_was_logged (curve_key_text (&s_bob.public_key, text)));
    ck_assert (s_was_logged ("from 127.0.0.1"));
    zap_counters_t counters;
    zap_server_counters (s_judge, &counters);
    ck_assert_uint_ge (counters.refused[ZAP_CLIENTS], 1);
    ck_assert_uint_eq (counters.let_in[ZAP_CLIENTS], 0);
    s_expect_nothing (s_connect (KEYED, &s_alice, &s_bob)); // takes another cluster's for ours
    s_expect_nothing (s_connect (KEYED, NULL, NULL));
    ck_assert (s_was_logged ("connections ended before they were encrypted"));
    zap_server_counters (s_judge, &counters);
    ck_assert_uint_ge (counters.unencrypted, 2);
    s_expect_nothing (s_connect (OPEN, &s_alice, &s_cluster));
}
END_TEST

START_TEST (without_a_judge_nobody_new_comes_in_and_others_are_served)
{
    void *alice = s_connect (KEYED, &s_alice, &s_cluster);
    ck_assert_uint_eq (s_talk (alice), 42);
    zap_server_stop (&s_judge);
    s_expect_nothing (s_connect (KEYED, &s_alice, &s_cluster));
    s_expect_nothing (s_connect (LOCAL, NULL, NULL));
    ck_assert_uint_eq (s_talk (alice), 42);
    zmq_close (alice);
}
END_TEST

START_TEST (a_frame_of_just_the_limit_passes_encrypted)
{
    static uint8_t body[FRAME_BYTES + 1];
    void *clients[] = {s_connect (KEYED, &s_alice, &s_cluster), s_connect (OPEN, NULL, NULL)};
    for (int i = 0; i < 2; i++) {
        transport_message_t message;
        zmq_send (clients[i], body, FRAME_BYTES, 0);
        ck_assert (s_receive (&message, WAIT_MS));
        ck_assert_uint_eq (message.bytes, FRAME_BYTES);
        transport_message_release (&message);
        zmq_send (clients[i], body, FRAME_BYTES + 1, 0);
        ck_assert (!s_receive (&message, 100));
        zmq_close (clients[i]);
    }
}
END_TEST

// --- what a client calls itself ------------------------------------------------------------------

static void s_write (int fd, const void *data, size_t bytes)
{
    ck_assert_int_eq (write (fd, data, bytes), (ssize_t) bytes);
}

static void s_read (int fd, size_t bytes)
{
    uint8_t data[256];
    ck_assert_int_eq (recv (fd, data, bytes, MSG_WAITALL), (ssize_t) bytes);
}

// A property of ZMTP's READY.
static size_t s_add_property (uint8_t *at, const char *name, const char *value)
{
    size_t name_bytes = strlen (name), value_bytes = strlen (value);
    at[0] = (uint8_t) name_bytes;
    memcpy (at + 1, name, name_bytes);
    memset (at + 1 + name_bytes, 0, 3);
    at[4 + name_bytes] = (uint8_t) value_bytes;
    memcpy (at + 5 + name_bytes, value, value_bytes);
    return 5 + name_bytes + value_bytes;
}

START_TEST (whoever_calls_himself_the_administrator_is_nobody)
{
    const char *port = strrchr (port_zmq_endpoint (s_port, OPEN), ':') + 1;
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons ((uint16_t) atoi (port)),
                                  .sin_addr.s_addr = htonl (INADDR_LOOPBACK)};
    int fd = socket (AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq (connect (fd, (struct sockaddr *) &address, sizeof address), 0);
    const uint8_t greeting[64] = {[0] = 0xff, [9] = 0x7f, [10] = 3, [12] = 'N', 'U', 'L', 'L'};
    uint8_t ready[64] = {4, 0, 5, 'R', 'E', 'A', 'D', 'Y'};
    size_t bytes = 8;
    bytes += s_add_property (ready + bytes, "Socket-Type", "DEALER");
    bytes += s_add_property (ready + bytes, "User-Id", "1");
    ready[1] = (uint8_t) (bytes - 2);
    s_write (fd, greeting, sizeof greeting);
    s_write (fd, ready, bytes);
    uint8_t theirs[2];
    s_read (fd, sizeof greeting);
    ck_assert_int_eq (recv (fd, theirs, sizeof theirs, MSG_WAITALL), sizeof theirs);
    s_read (fd, theirs[1]); // their READY: only then is it a connection
    s_write (fd, "\0\1x", 3);
    transport_message_t message;
    ck_assert (s_receive (&message, WAIT_MS));
    ck_assert_uint_eq (message.bytes, 1);
    ck_assert_uint_eq (message.who, 0);
    transport_message_release (&message);
    close (fd);
}
END_TEST

// --- the admin socket ----------------------------------------------------------------------------

START_TEST (at_the_admin_socket_the_nodes_own_user_is_the_administrator)
{
    void *me = s_connect (LOCAL, NULL, NULL);
    ck_assert_uint_eq (s_talk (me), ZAP_ADMINISTRATOR);
    zmq_close (me);
}
END_TEST

// Another user's process: 0 if it could connect.
static int s_knock_as_another (void)
{
    pid_t child = fork ();
    if (child == 0) {
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        strcpy (address.sun_path, s_admin_socket + strlen ("ipc://"));
        int fd = socket (AF_UNIX, SOCK_STREAM, 0);
        bool other = setgid (OTHER_USER) == 0 && setuid (OTHER_USER) == 0;
        _exit (!other                                                            ? 2
               : connect (fd, (struct sockaddr *) &address, sizeof address) == 0 ? 0
                                                                                 : 1);
    }
    int status = 0;
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    return WEXITSTATUS (status);
}

START_TEST (at_the_admin_socket_another_user_finds_no_way_in)
{
    if (geteuid () != 0) {
        return; // only root can be somebody else
    }
    ck_assert_int_eq (s_knock_as_another (), 1);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("port_curve");
    TCase *tests = tcase_create ("port_curve");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, each_is_who_his_key_says);
    tcase_add_test (tests, a_busy_listener_does_not_starve_the_other);
    tcase_add_test (tests, who_has_no_right_key_is_refused_and_told_in_the_log);
    tcase_add_test (tests, a_frame_of_just_the_limit_passes_encrypted);
    tcase_add_test (tests, whoever_calls_himself_the_administrator_is_nobody);
    tcase_add_test (tests, at_the_admin_socket_the_nodes_own_user_is_the_administrator);
    tcase_add_test (tests, at_the_admin_socket_another_user_finds_no_way_in);
    suite_add_tcase (suite, tests);
    TCase *planted = tcase_create ("planted"); // who is watched must not lose the judge
    tcase_add_checked_fixture (planted, s_setup_unwatched, s_teardown);
    tcase_add_test (planted, without_a_judge_nobody_new_comes_in_and_others_are_served);
    suite_add_tcase (suite, planted);
    return run_suite (suite);
}
