#include <check.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "dtkv/service/backup/backup_save.h"
#include "dtkv/client/dt_client.h"
#include "raft/engine/dt_server.h"
#include "tests/backup/fake_cluster.h"
#include "tests/node/cluster_key.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/key_file.h"

enum { WAIT_MS = 30000, NODES = 3 };

// libzmq is not built with the sanitizer, which does not see how it hands messages over.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

// One test exits while fibers wait. That check would move their variables to where the search for leaks
// does not look.
const char *__asan_default_options (void);
const char *__asan_default_options (void)
{
    return "detect_stack_use_after_return=0";
}

static char s_place[64];

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

static void s_set_up (void)
{
    temporary_directory (s_place, sizeof s_place);
    ck_assert_ptr_nonnull (freopen (s_place, "r", stdin));
}

// Whatever a test did, the application's standard input is still its own.
static void s_tear_down (void)
{
    struct stat input, place;
    ck_assert_int_eq (fstat (STDIN_FILENO, &input), 0);
    ck_assert_int_eq (stat (s_place, &place), 0);
    ck_assert_uint_eq (input.st_ino, place.st_ino);
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

static void s_count (void *argument, dt_server_log_level_t level, const char *line)
{
    (void) level;
    (void) line;
    __atomic_add_fetch ((int *) argument, 1, __ATOMIC_RELAXED);
}

// Start a node of its own in a directory below the test's.
static int s_start (dt_server_t **node, const char *name, char *error, size_t error_bytes)
{
    char directory[128];
    char service[160];
    snprintf (directory, sizeof directory, "%s/%s", s_place, name);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    const dt_server_setting_t settings[] = {{"data-dir", directory}, {"service", service}};
    return dt_server_start (node, &(dt_server_options_t){.settings = settings, .settings_count = 2},
                            error, error_bytes);
}

static dt_client_t *s_open (const char *endpoints)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoints;
    options.timeout_ms = options.connect_timeout_ms = WAIT_MS;
    dt_client_t *client;
    char error[200] = "";
    int code = dt_client_open (&client, &options, error, sizeof error);
    ck_assert_msg (code == DT_SUCCESS, "%d: %s", code, error);
    return client;
}

static void s_put (const char *endpoints, const char *key, const char *value)
{
    dt_client_t *client = s_open (endpoints);
    int code = dt_client_put (client, dt_text (key), dt_text (value), NULL, NULL);
    ck_assert_msg (dt_code_is_success (code), "put %s: %s", key, dt_code_text (code));
    dt_client_close (&client);
}

static void s_expect (const char *endpoints, const char *key, const char *value)
{
    dt_client_t *client = s_open (endpoints);
    dt_result_t *result = NULL;
    int code = dt_client_get (client, dt_text (key), NULL, &result);
    ck_assert_msg (dt_code_is_success (code), "get %s: %s", key, dt_code_text (code));
    dt_node_t found;
    ck_assert (dt_result_node (result, &found));
    ck_assert_uint_eq (found.value.bytes, strlen (value));
    ck_assert_mem_eq (found.value.data, value, strlen (value));
    dt_result_free (&result);
    dt_client_close (&client);
}

START_TEST (codes_are_those_of_the_errors)
{
#define SAME(name) ck_assert_int_eq (DT_SERVER_##name, DT_ERR_##name)
    SAME (UNKNOWN_GROUP);
    SAME (TIMEOUT);
    SAME (STOPPING);
    SAME (DISK_FAILED);
    SAME (DENIED);
    SAME (BAD_CHANGE);
    SAME (CORRUPT);
    SAME (IO);
    SAME (NOT_FOUND);
    SAME (INVALID);
    SAME (IN_USE);
    SAME (NEWER_FORMAT);
    SAME (FOREIGN);
    SAME (PERMISSION);
    SAME (USAGE);
#undef SAME
}
END_TEST

START_TEST (node_serves_the_process_it_is_in_and_keeps_its_data)
{
    dt_server_t *node;
    for (int life = 0; life < 2; life++) {
        ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
        ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
        ck_assert (dt_server_is_ready (node));
        ck_assert_int_eq (dt_server_check (node), 0);
        if (life == 0) {
            s_put (dt_server_endpoint (node), "color", "blue");
        }
        s_expect (dt_server_endpoint (node), "color", "blue");
        ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
        ck_assert_ptr_null (node);
    }
}
END_TEST

START_TEST (signals_stay_the_applications)
{
    struct sigaction before[32], after;
    for (int number = 1; number < 32; number++) {
        sigaction (number, NULL, &before[number]);
    }
    dt_server_t *node;
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    for (int number = 1; number < 32; number++) {
        sigaction (number, NULL, &after);
        ck_assert_msg (after.sa_sigaction == before[number].sa_sigaction, "signal %d", number);
    }
}
END_TEST

// czmq draws some of them, but must not begin them anew.
START_TEST (random_numbers_stay_the_applications)
{
    long numbers[100];
    srandom (42);
    for (int i = 0; i < 100; i++) {
        numbers[i] = random ();
    }
    srandom (42);
    dt_server_t *node;
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    long next = random ();
    bool known = false;
    for (int i = 0; i < 100; i++) {
        known = known || numbers[i] == next;
    }
    ck_assert (known);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

START_TEST (node_is_made_of_what_another_left)
{
    dt_server_t *node;
    char old[128], new[128], error[512] = "";
    snprintf (old, sizeof old, "%s/a", s_place);
    snprintf (new, sizeof new, "%s/b", s_place);
    const dt_server_setting_t settings[] = {{"data-dir", new}};
    const dt_server_options_t options = {.settings = settings, .settings_count = 1};
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    s_put (dt_server_endpoint (node), "color", "blue");
    ck_assert_int_eq (dt_server_restore (&options, old, error, sizeof error), DT_SERVER_IN_USE);
    ck_assert_msg (strstr (error, "stop that node first"), "%s", error);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_restore (&options, old, NULL, 0), 0);
    ck_assert_int_eq (dt_server_restore (&options, "/nowhere", NULL, 0), DT_SERVER_FOREIGN);
    ck_assert_int_eq (s_start (&node, "b", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    s_expect (dt_server_endpoint (node), "color", "blue");
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

START_TEST (two_nodes_of_one_process_do_not_share_data)
{
    dt_server_t *a;
    dt_server_t *b;
    ck_assert_int_eq (s_start (&a, "a", NULL, 0), 0);
    ck_assert_int_eq (s_start (&b, "b", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (a, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_wait_ready (b, WAIT_MS), 0);
    s_put (dt_server_endpoint (a), "who", "a");
    s_put (dt_server_endpoint (b), "who", "b");
    s_expect (dt_server_endpoint (a), "who", "a");
    ck_assert_int_eq (dt_server_stop (&a, WAIT_MS), 0);
    s_expect (dt_server_endpoint (b), "who", "b");
    ck_assert_int_eq (dt_server_stop (&b, WAIT_MS), 0);
}
END_TEST

START_TEST (three_nodes_of_one_process_are_a_cluster)
{
    char members[1024] = "";
    char peers[NODES][128], services[NODES][128], directories[NODES][128];
    char endpoints[512] = "";
    for (int i = 0; i < NODES; i++) {
        snprintf (directories[i], sizeof directories[i], "%s/%d", s_place, i + 1);
        snprintf (peers[i], sizeof peers[i], "ipc://@%s-peer-%d", s_place, i + 1);
        snprintf (services[i], sizeof services[i], "ipc://@%s-service-%d", s_place, i + 1);
        size_t used = strlen (members);
        snprintf (members + used, sizeof members - used, "%s%d=%s,%s", i ? " " : "", i + 1,
                  peers[i], services[i]);
        used = strlen (endpoints);
        snprintf (endpoints + used, sizeof endpoints - used, "%s%s", i ? "," : "", services[i]);
    }
    dt_server_t *nodes[NODES];
    for (int i = 0; i < NODES; i++) {
        char id[2] = {(char) ('1' + i), 0};
        const dt_server_setting_t settings[] = {
            {"node-id", id},        {"cluster-id", "5"},     {"data-dir", directories[i]},
            {"members", members},   {"replicate", peers[i]}, {"service", services[i]},
            {"heartbeat", "100ms"}, {"election-time", "1s"},
        };
        char error[512] = "";
        const dt_server_options_t options = {.settings = settings, .settings_count = 8};
        int rc = dt_server_start (&nodes[i], &options, error, sizeof error);
        ck_assert_msg (rc == DT_SERVER_USAGE && strstr (error, "dt_server_create"), "%s", error);
        ck_assert_int_eq (dt_server_create (&options, NULL, 0), 0);
        rc = dt_server_start (&nodes[i], &options, error, sizeof error);
        ck_assert_int_eq (dt_server_create (&options, NULL, 0), DT_SERVER_USAGE);
        ck_assert_msg (rc == 0, "node %d: %s", i + 1, error);
    }
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq (dt_server_wait_ready (nodes[i], WAIT_MS), 0);
    }
    s_put (endpoints, "shared", "yes");
    for (int i = 0; i < NODES; i++) {
        s_expect (services[i], "shared", "yes"); // each answers itself
    }
    ck_assert_int_eq (dt_server_stop (&nodes[0], WAIT_MS), 0);
    s_put (endpoints, "shared", "still");
    s_expect (services[1], "shared", "still");
    for (int i = 1; i < NODES; i++) {
        ck_assert_int_eq (dt_server_stop (&nodes[i], WAIT_MS), 0);
    }
}
END_TEST

START_TEST (groups_come_and_go_by_the_application)
{
    dt_server_t *node;
    char error[256] = "";
    ck_assert_int_eq (s_start (&node, "groups", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    dt_server_group_t plan = {.members = "not a member"};
    ck_assert_int_eq (dt_server_group_add (node, 7, &plan, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, "write a node as"));
    plan = (dt_server_group_t){.observers = "2=tcp://127.0.0.1:1,tcp://127.0.0.1:2"};
    ck_assert_int_eq (dt_server_group_add (node, 7, &plan, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, "but `members` is not set"));
    plan = (dt_server_group_t){.settings = "read-only=no sleep-after=soon"};
    ck_assert_int_eq (dt_server_group_add (node, 7, &plan, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, "'sleep-after=soon': sleep-after is a time"));
    plan.settings = " sleep-after=2s  read-only=no ";
    ck_assert_int_eq (dt_server_group_add (node, 7, &plan, error, sizeof error), 0);
    ck_assert_int_eq (dt_server_group_add (node, 7, &plan, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_add (node, 7, NULL, error, sizeof error),
                      DT_SERVER_BAD_CHANGE);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_group_restart (node, 7, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_remove (node, 7, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_restart (node, 7, NULL, 0), DT_SERVER_UNKNOWN_GROUP);
    ck_assert_int_eq (dt_server_group_add (node, 7, NULL, error, sizeof error), DT_SERVER_DENIED);
    ck_assert_ptr_nonnull (strstr (error, "use another id"));
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

START_TEST (the_ids_of_the_catalog_are_refused_and_a_zone_is_taken)
{
    dt_server_t *node;
    char error[256] = "";
    char directory[128];
    char service[160];
    snprintf (directory, sizeof directory, "%s/reserved", s_place);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    const dt_server_setting_t settings[] = {
        {"data-dir", directory}, {"service", service}, {"zone", "a"}, {"groups", "1,4294960001"}};
    dt_server_options_t options = {.settings = settings, .settings_count = 4};
    ck_assert_int_eq (dt_server_start (&node, &options, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, "reserved for the cluster's catalog"));
    options.settings_count = 3;
    ck_assert_int_eq (dt_server_start (&node, &options, error, sizeof error), 0);
    ck_assert_int_eq (dt_server_group_add (node, 4294965000, NULL, error, sizeof error),
                      DT_SERVER_BAD_CHANGE);
    ck_assert_ptr_nonnull (strstr (error, "4294960001 to 4294965000 are reserved"));
    ck_assert_int_eq (dt_server_group_remove (node, 4294965000, NULL, 0), DT_SERVER_UNKNOWN_GROUP);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

START_TEST (process_that_ends_without_a_stop_has_its_own_exit_code)
{
    for (int i = 0; i < 5; i++) {
        pid_t child = fork ();
        if (child == 0) {
            dt_server_t *node;
            int rc = s_start (&node, "ends", NULL, 0);
            exit (rc ? 1 : dt_server_wait_ready (node, WAIT_MS) ? 2 : 3);
        }
        int status;
        ck_assert_int_eq (waitpid (child, &status, 0), child);
        ck_assert (WIFEXITED (status));
        ck_assert_int_eq (WEXITSTATUS (status), 3);
    }
}
END_TEST

START_TEST (log_goes_to_the_application)
{
    int lines = 0;
    char directory[128];
    snprintf (directory, sizeof directory, "%s/logged", s_place);
    const dt_server_setting_t settings[] = {{"data-dir", directory},
                                            {"service", "tcp://127.0.0.1:*"}};
    dt_server_t *node;
    ck_assert_int_eq (dt_server_start (&node,
                                       &(dt_server_options_t){.settings = settings,
                                                              .settings_count = 2,
                                                              .log = s_count,
                                                              .log_argument = &lines},
                                       NULL, 0),
                      0);
    ck_assert_ptr_nonnull (strstr (dt_server_endpoint (node), "tcp://127.0.0.1:"));
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    ck_assert_int_gt (lines, 0);
}
END_TEST

static void s_hang (void *argument, dt_server_log_level_t level, const char *line)
{
    (void) level;
    (void) line;
    while (__atomic_load_n ((bool *) argument, __ATOMIC_SEQ_CST)) {
        usleep (1000);
    }
}

START_TEST (log_function_that_hangs_holds_up_nothing_but_the_stop)
{
    bool hangs = true;
    char directory[128], service[160];
    snprintf (directory, sizeof directory, "%s/hanging", s_place);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    const dt_server_setting_t settings[] = {{"data-dir", directory}, {"service", service}};
    dt_server_t *node;
    ck_assert_int_eq (dt_server_start (&node,
                                       &(dt_server_options_t){.settings = settings,
                                                              .settings_count = 2,
                                                              .log = s_hang,
                                                              .log_argument = &hangs},
                                       NULL, 0),
                      0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    dt_client_t *client = s_open (service);
    ck_assert_int_eq (dt_client_put (client, dt_text ("a"), dt_text ("b"), NULL, NULL), DT_SUCCESS);
    dt_client_close (&client);
    int rc;
    do { // as long as it takes under a sanitizer; then only the log function is left
        rc = dt_server_stop (&node, 1000);
        ck_assert_int_eq (rc, DT_SERVER_TIMEOUT);
    } while (dt_server_check (node) != DT_SERVER_STOPPING);
    ck_assert (!dt_server_is_ready (node));
    ck_assert_str_eq (dt_server_endpoint (node), "");
    __atomic_store_n (&hangs, false, __ATOMIC_SEQ_CST);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    ck_assert_ptr_null (node);
}
END_TEST

START_TEST (wrong_settings_are_named)
{
    const struct {
        dt_server_setting_t setting;
        const char *said;
    } cases[] = {
        {{"data-dirr", "x"}, "data-dirr"},
        {{"data-dir", NULL}, "data-dir"},
        {{NULL, "x"}, "unknown setting"},
        {{"segment-size", "12"}, "segment-size"},
        {{"heartbeat", "900ms"}, "heartbeat"},
        {{"members", "1=tcp://127.0.0.1:1"}, "members"},
        {{"members", "1=tcp://*:9331,tcp://a:9332"}, "use the machine's name or address"},
        {{"members", "1=tcp://a:9331,tcp://0.0.0.0:9332"}, "use the machine's name or address"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dt_server_t *node;
        char error[300] = "";
        dt_server_options_t options = {.settings = &cases[i].setting, .settings_count = 1};
        ck_assert_int_eq (dt_server_start (&node, &options, error, sizeof error), DT_SERVER_USAGE);
        ck_assert_ptr_null (node);
        ck_assert_msg (strstr (error, cases[i].said) != NULL, "case %zu: %s", i, error);
    }
}
END_TEST

START_TEST (an_encrypted_backup_is_restored_only_with_its_key)
{
    char backup[128], directory[128], key[128], other[128], error[512] = "";
    snprintf (backup, sizeof backup, "%s/backup", s_place);
    snprintf (directory, sizeof directory, "%s/a", s_place);
    snprintf (key, sizeof key, "%s/key", s_place);
    snprintf (other, sizeof other, "%s/other", s_place);
    const curve_key_t recipient = cluster_key_write (key);
    (void) cluster_key_write (other);
    dt_env_t env;
    fake_cluster_t cluster;
    backup_manifest_t manifest;
    dt_env_posix_init (&env, -1, DT_LOG_ERROR);
    fake_cluster_init (&cluster, 1);
    fake_cluster_put (&cluster, 1, "saved", 0);
    const backup_save_options_t save = {backup, &cluster.source, &env, &recipient, 1, NULL};
    ck_assert_int_eq (backup_save (&save, &manifest), 0);
    backup_manifest_deinit (&manifest);
    fake_cluster_deinit (&cluster);

    const dt_server_setting_t settings[] = {{"data-dir", directory}};
    const dt_server_options_t options = {.settings = settings, .settings_count = 1};
    ck_assert_int_eq (dt_server_restore (&options, backup, NULL, 0), DT_SERVER_PERMISSION);
    ck_assert_int_eq (dt_server_restore_with_key (&options, backup, other, error, sizeof error),
                      DT_SERVER_PERMISSION);
    ck_assert_msg (strstr (error, "does not open it"), "%s", error);
    ck_assert_int_ne (access (directory, F_OK), 0);
    ck_assert_int_eq (dt_server_restore_with_key (&options, backup, key, NULL, 0), 0);
    dt_server_t *node;
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    s_expect (dt_server_endpoint (node), "saved", "");
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

START_TEST (key_of_the_cluster_is_read_again)
{
    char directory[128], key[128], admin_socket[160], error[512] = "";
    snprintf (directory, sizeof directory, "%s/a", s_place);
    snprintf (key, sizeof key, "%s/key", s_place);
    snprintf (admin_socket, sizeof admin_socket, "ipc://%s/admin.sock", directory);
    const dt_server_setting_t settings[] = {
        {"data-dir", directory}, {"service", "tcp://127.0.0.1:*"}, {"cluster-key", key}};
    const dt_server_options_t options = {.settings = settings, .settings_count = 3};
    dt_server_t *node;
    ck_assert_int_eq (dt_server_start (&node, &options, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, key)); // there is no such file yet
    cluster_key_write (key);
    ck_assert_int_eq (dt_server_start (&node, &options, error, sizeof error), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    cluster_key_write (key);
    ck_assert_int_eq (dt_server_read_keys (node, NULL, 0), 0);
    s_put (admin_socket, "color", "blue"); // the admin socket needs no client key
    ck_assert_int_eq (unlink (key), 0);
    ck_assert_int_eq (dt_server_read_keys (node, error, sizeof error), DT_SERVER_USAGE);
    ck_assert_ptr_nonnull (strstr (error, key));
    s_expect (admin_socket, "color", "blue");
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

START_TEST (directory_in_use_is_refused_and_said)
{
    dt_server_t *node;
    dt_server_t *second;
    char error[300] = "";
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    ck_assert_int_eq (s_start (&second, "a", error, sizeof error), DT_SERVER_IN_USE);
    ck_assert_msg (strstr (error, s_place) != NULL, "%s", error);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

// Flip a bit in every log file of a node's first group.
static int s_rot (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) where;
    const char *dot = strrchr (path, '.');
    if (kind == FTW_F && dot && strcmp (dot, ".log") == 0 && status->st_size > 5000) {
        FILE *file = fopen (path, "r+b");
        ck_assert_ptr_nonnull (file);
        fseek (file, 4096 + 50, SEEK_SET);
        int byte = fgetc (file);
        fseek (file, 4096 + 50, SEEK_SET);
        fputc (byte ^ 4, file);
        fclose (file);
    }
    return 0;
}

START_TEST (rotten_log_is_reported_and_the_process_lives)
{
    dt_server_t *node;
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    for (int i = 0; i < 20; i++) {
        s_put (dt_server_endpoint (node), "key", "value");
    }
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    nftw (s_place, s_rot, 16, FTW_PHYS);
    ck_assert_int_eq (s_start (&node, "a", NULL, 0), 0);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), DT_SERVER_CORRUPT);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    ck_assert_int_eq (s_start (&node, "b", NULL, 0), 0); // others are not concerned
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dt_server");
    TCase *tcase = tcase_create ("nodes");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, codes_are_those_of_the_errors);
    tcase_add_test (tcase, node_serves_the_process_it_is_in_and_keeps_its_data);
    tcase_add_test (tcase, signals_stay_the_applications);
    tcase_add_test (tcase, random_numbers_stay_the_applications);
    tcase_add_test (tcase, node_is_made_of_what_another_left);
    tcase_add_test (tcase, an_encrypted_backup_is_restored_only_with_its_key);
    tcase_add_test (tcase, two_nodes_of_one_process_do_not_share_data);
    tcase_add_test (tcase, three_nodes_of_one_process_are_a_cluster);
    tcase_add_test (tcase, groups_come_and_go_by_the_application);
    tcase_add_test (tcase, the_ids_of_the_catalog_are_refused_and_a_zone_is_taken);
    tcase_add_test (tcase, log_goes_to_the_application);
    tcase_add_test (tcase, log_function_that_hangs_holds_up_nothing_but_the_stop);
    tcase_add_test (tcase, process_that_ends_without_a_stop_has_its_own_exit_code);
    tcase_add_test (tcase, wrong_settings_are_named);
    tcase_add_test (tcase, key_of_the_cluster_is_read_again);
    tcase_add_test (tcase, directory_in_use_is_refused_and_said);
    tcase_add_test (tcase, rotten_log_is_reported_and_the_process_lives);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
