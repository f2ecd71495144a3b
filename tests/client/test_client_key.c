// Clients with keys, at nodes that encrypt their connections and at others.

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/client/wire/client_secret.h"
#include "tests/client/client_fixture.h"
#include "transport/security/curve_zmq.h"

enum { SOON_MS = 3000 }; // in which a person is told what is wrong with a key

static curve_pair_t s_node, s_other, s_alice, s_bob;
static char s_error[400];

static void s_make_pairs (void)
{
    curve_pair_t *const pairs[] = {&s_node, &s_other, &s_alice, &s_bob};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        ck_assert_int_eq (curve_zmq_make_pair (pairs[i]), 0);
    }
}

// A node that knows Alice.
static fake_server_t *s_encrypted (uint32_t node_id)
{
    key_table_t clients = {0};
    key_table_put (&clients, &s_alice.public_key, 7);
    return fake_server_new_encrypted (node_id, &s_node, &clients);
}

// The file of a client who trusts nodes with one of two keys; second may be NULL. Static memory.
static dt_bytes_t s_key (const curve_pair_t *own, const curve_pair_t *first,
                         const curve_pair_t *second, const char *endpoints)
{
    static dt_buffer_t text;
    key_file_t file = {.kind = KEY_FILE_CLIENT,
                       .own = {.pairs = {*own}, .count = 1},
                       .cluster_keys = {first->public_key},
                       .cluster_key_count = second ? 2 : 1};
    if (second) {
        file.cluster_keys[1] = second->public_key;
    }
    snprintf (file.endpoints, sizeof file.endpoints, "%s", endpoints ? endpoints : "");
    dt_buffer_clear (&text);
    key_file_format (&file, &text);
    return (dt_bytes_t){text.data, text.bytes};
}

static int s_open (dt_client_t **client, const dt_client_options_t *options, dt_bytes_t key)
{
    return dt_client_open_with_key (client, options, key, s_error, sizeof s_error);
}

// Opening fails, soon, and says why.
static void s_check_refused (const dt_client_options_t *options, const dt_bytes_t *key,
                             const char *why)
{
    dt_client_t *client;
    dt_client_options_t patient = *options;
    patient.connect_timeout_ms = 60000;
    struct timespec start, end;
    clock_gettime (CLOCK_MONOTONIC, &start);
    int code = key ? s_open (&client, &patient, *key)
                   : dt_client_open (&client, &patient, s_error, sizeof s_error);
    clock_gettime (CLOCK_MONOTONIC, &end);
    ck_assert_msg (code == DT_DENIED, "%d: %s", code, s_error);
    ck_assert_ptr_null (client);
    ck_assert_msg (strstr (s_error, why), "%s: %s", why, s_error);
    ck_assert_msg (strstr (s_error, "tcp://127.0.0.1:"), "%s", s_error);
    ck_assert_int_lt ((end.tv_sec - start.tv_sec) * 1000, SOON_MS + 1000);
}

static void s_put (dt_client_t *client, const char *value)
{
    int code = dt_client_put (client, dt_text ("k"), dt_text (value), NULL, NULL);
    ck_assert_msg (dt_code_is_success (code), "%d", code);
}

START_TEST (who_has_a_key_is_served)
{
    fake_server_t *server = s_encrypted (1);
    dt_client_options_t options = fixture_options (server, NULL);
    dt_client_t *client;
    int code = s_open (&client, &options, s_key (&s_alice, &s_node, NULL, NULL));
    ck_assert_msg (code == DT_SUCCESS, "%s", s_error);
    s_put (client, "v");
    dt_client_close (&client);
    // The file says where the nodes are, too.
    options.endpoints = NULL;
    code =
        s_open (&client, &options, s_key (&s_alice, &s_node, NULL, fake_server_endpoint (server)));
    ck_assert_msg (code == DT_SUCCESS, "%s", s_error);
    s_put (client, "w");
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (a_value_as_large_as_allowed_passes_encrypted)
{
    fake_server_t *server = s_encrypted (1);
    dt_client_options_t options = fixture_options (server, NULL);
    dt_client_t *client;
    ck_assert_int_eq (s_open (&client, &options, s_key (&s_alice, &s_node, NULL, NULL)),
                      DT_SUCCESS);
    size_t bytes = 1 << 20;
    char *value = malloc (bytes);
    memset (value, 'v', bytes);
    dt_result_t *result;
    ck_assert_int_eq (dt_client_put (client, dt_text ("k"), (dt_bytes_t){value, bytes}, NULL, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), NULL, &result), DT_SUCCESS);
    dt_node_t node;
    ck_assert (dt_result_node (result, &node));
    ck_assert_uint_eq (node.value.bytes, bytes);
    dt_result_free (&result);
    free (value);
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (both_keys_of_a_cluster_are_tried)
{
    fake_server_t *server = s_encrypted (1);
    dt_client_options_t options = fixture_options (server, NULL);
    options.session = true; // writes survive the change
    dt_client_t *client;
    int code = s_open (&client, &options, s_key (&s_alice, &s_other, &s_node, NULL));
    ck_assert_msg (code == DT_SUCCESS, "%s", s_error);
    s_put (client, "old");
    // The node comes back with the other one.
    fake_server_down (server);
    fake_server_change_pair (server, &s_other);
    fake_server_up (server);
    s_put (client, "new");
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (whoever_is_refused_is_told_what_to_change)
{
    fake_server_t *encrypted = s_encrypted (1), *plain = fake_server_new (2);
    dt_client_options_t options = fixture_options (encrypted, NULL);
    s_check_refused (&options, NULL, "are encrypted; a key is needed");
    dt_bytes_t key = s_key (&s_bob, &s_node, NULL, NULL);
    s_check_refused (&options, &key, "does not know this client's key");
    key = s_key (&s_alice, &s_other, NULL, NULL);
    s_check_refused (&options, &key, "the key may be wrong");
    key = s_key (&s_alice, &s_other, &s_bob, NULL);
    s_check_refused (&options, &key, "the key may be wrong");
    options = fixture_options (plain, NULL);
    s_check_refused (&options, &key, "are not encrypted; leave the key out");
    fake_server_destroy (&encrypted);
    fake_server_destroy (&plain);
}
END_TEST

START_TEST (a_node_that_is_down_does_not_hide_that_another_wants_a_key)
{
    fake_server_t *encrypted = s_encrypted (1), *down = fake_server_new (2);
    fake_server_down (down);
    dt_client_options_t options = fixture_options (down, encrypted);
    s_check_refused (&options, NULL, "a key is needed");
    dt_bytes_t key = s_key (&s_alice, &s_other, NULL, NULL);
    s_check_refused (&options, &key, "the key may be wrong");
    fake_server_destroy (&encrypted);
    fake_server_destroy (&down);
}
END_TEST

START_TEST (one_node_that_lets_the_client_in_is_enough)
{
    fake_server_t *encrypted = s_encrypted (1), *plain = fake_server_new (2);
    dt_client_options_t options = fixture_options (encrypted, plain);
    dt_client_t *client = fixture_open (&options);
    s_put (client, "v");
    dt_client_close (&client);
    fake_server_destroy (&encrypted);
    fake_server_destroy (&plain);
}
END_TEST

START_TEST (a_request_in_vain_says_who_turns_the_client_away)
{
    fake_server_t *server = s_encrypted (1);
    dt_client_options_t options = fixture_options (server, NULL);
    options.connect_timeout_ms = 0;
    dt_client_t *client = fixture_open (&options);
    dt_result_t *result;
    dt_call_options_t call = {.timeout_ms = 500};
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), &call, &result), DT_TIMEOUT);
    ck_assert_msg (memmem (result->message.data, result->message.bytes, "a key is needed", 15),
                   "%.*s", (int) result->message.bytes, (const char *) result->message.data);
    dt_result_free (&result);
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (a_client_is_opened_with_a_file)
{
    char path[] = "/tmp/test_client_key.XXXXXX";
    fake_server_t *server = s_encrypted (1);
    dt_bytes_t key = s_key (&s_alice, &s_node, NULL, fake_server_endpoint (server));
    int fd = mkstemp (path);
    ck_assert_int_eq (write (fd, key.data, key.bytes), (ssize_t) key.bytes);
    dt_client_options_t options = fixture_options (server, NULL);
    options.endpoints = NULL;
    dt_client_t *client;
    int code = dt_client_open_with_key_file (&client, &options, path, s_error, sizeof s_error);
    ck_assert_msg (code == DT_SUCCESS, "%s", s_error);
    s_put (client, "v");
    dt_client_close (&client);
    ck_assert_int_eq (fchmod (fd, 0644), 0);
    close (fd);
    code = dt_client_open_with_key_file (&client, &options, path, s_error, sizeof s_error);
    ck_assert_int_eq (code, DT_INVALID);
    ck_assert_msg (strstr (s_error, "chmod 600"), "%s", s_error);
    ck_assert_ptr_null (client);
    unlink (path);
    fake_server_destroy (&server);
}
END_TEST

static void s_write_file (const char *path, dt_bytes_t key)
{
    int fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ck_assert_int_eq (write (fd, key.data, key.bytes), (ssize_t) key.bytes);
    close (fd);
}

// Ask until a request that timed out names this cause.
static void s_wait_for_cause (dt_client_t *client, const char *cause)
{
    bool is_named = false;
    for (int i = 0; i < 100 && !is_named; i++) {
        dt_result_t *result;
        dt_call_options_t call = {.timeout_ms = 200};
        ck_assert_int_eq (dt_client_get (client, dt_text ("k"), &call, &result), DT_TIMEOUT);
        is_named = memmem (result->message.data, result->message.bytes, cause, strlen (cause));
        dt_result_free (&result);
    }
    ck_assert_msg (is_named, "%s", cause);
}

START_TEST (a_refused_client_reads_its_file_again_after_a_change_of_directory)
{
    char directory[] = "/tmp/test_client_key.XXXXXX", path[64];
    snprintf (path, sizeof path, "%s/key", mkdtemp (directory));
    fake_server_t *server = s_encrypted (1);
    dt_client_options_t options = fixture_options (server, NULL);
    options.connect_timeout_ms = 0;
    options.session = true;
    options.timeout_ms = 20000;
    dt_client_t *client;
    s_write_file (path, s_key (&s_bob, &s_node, NULL, NULL));
    ck_assert_int_eq (chdir (directory), 0);
    ck_assert_int_eq (dt_client_open_with_key_file (&client, &options, "key", NULL, 0), 0);
    ck_assert_int_eq (chdir ("/"), 0);
    s_write_file (path, s_key (&s_alice, &s_node, NULL, NULL));
    s_put (client, "with a new client key");

    fake_server_down (server);
    fake_server_change_pair (server, &s_other);
    fake_server_up (server);
    ck_assert_int_eq (unlink (path), 0);
    s_wait_for_cause (client, "cannot read the key in /");
    dt_bytes_t key = s_key (&s_alice, &s_other, NULL, NULL);
    s_write_file (path, dt_bytes (key.data, key.bytes - 20));
    s_wait_for_cause (client, "/key cannot be used");
    s_write_file (path, key);
    s_put (client, "with a new cluster key");
    dt_client_close (&client);
    unlink (path);
    rmdir (directory);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (what_is_no_key_of_a_client_is_refused)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    dt_client_t *client;
    ck_assert_int_eq (s_open (&client, &options, dt_text ("secret")), DT_INVALID);
    ck_assert_str_eq (s_error, "there is no key in it");
    ck_assert_ptr_null (client);
    ck_assert_int_eq (s_open (&client, &options, dt_text ("")), DT_INVALID);
    fake_server_destroy (&server);
}
END_TEST

int main (void)
{
    if (!curve_zmq_exists ()) {
        printf ("skipped: this libzmq cannot encrypt\n");
        return EXIT_SUCCESS;
    }
    const TTest *const tests[] = {
        who_has_a_key_is_served,
        a_value_as_large_as_allowed_passes_encrypted,
        both_keys_of_a_cluster_are_tried,
        whoever_is_refused_is_told_what_to_change,
        a_node_that_is_down_does_not_hide_that_another_wants_a_key,
        one_node_that_lets_the_client_in_is_enough,
        a_request_in_vain_says_who_turns_the_client_away,
        a_client_is_opened_with_a_file,
        a_refused_client_reads_its_file_again_after_a_change_of_directory,
        what_is_no_key_of_a_client_is_refused,
    };
    s_make_pairs ();
    return fixture_run ("client_key", tests, sizeof tests / sizeof *tests);
}
