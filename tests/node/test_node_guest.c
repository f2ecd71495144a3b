// An embedded node works inside a program that has its own czmq, signals, limits and children.

#include <check.h>
#include <czmq.h>
#include <ftw.h>
#include <sys/resource.h>

#include "raft/engine/dt_replica.h"
#include "tests/node/counter_machine.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 30000, MIB = 1024 * 1024 };

const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1"; // As libzmq is.
}

static char s_place[64], s_directory[128], s_service[128], s_error[512], s_warnings[4096];
static counter_machine_t s_counters[2];
static dt_machine_ops_t s_ops; // Those of the counter, as a test has changed them.
static size_t s_depth_bytes;   // How much stack `apply` uses.
static dt_server_t *s_node;
static bool s_is_reaper_late; // libzmq's thread that frees closed sockets.

// Replaces the C library's function, which each thread of libzmq calls when it starts.
int pthread_setname_np (pthread_t thread, const char *name)
{
    (void) thread;
    if (s_is_reaper_late && strstr (name, "Reaper")) {
        zclock_sleep (300);
    }
    return 0;
}

static void s_use_stack (size_t bytes)
{
    volatile char *scratch = alloca (bytes + 1);
    for (size_t at = 0; at <= bytes; at += 1024) {
        scratch[bytes - at] = 1;
    }
}

static void s_before_apply (dt_machine_t *machine, const dt_entry_t *entry)
{
    (void) machine, (void) entry;
    s_use_stack (s_depth_bytes);
}

static int s_check (const dt_machine_t *self, uint32_t operation, const uint8_t *payload,
                    size_t bytes, bool *writes, const char **text)
{
    (void) self, (void) operation, (void) payload, (void) bytes, (void) writes, (void) text;
    s_use_stack (MIB);
    return 0;
}

static void s_destroy (dt_machine_t *self)
{
    (void) self;
    s_use_stack (MIB);
}

static dt_machine_t *s_create (void *counter)
{
    s_use_stack (MIB);
    dt_machine_t *machine = counter_machine_create (counter);
    ((counter_machine_t *) counter)->before_apply = s_before_apply;
    machine->ops = &s_ops;
    return machine;
}

static dt_machine_t *s_create_nothing (void *argument)
{
    return argument;
}

static void s_log (void *argument, dt_server_log_level_t level, const char *line)
{
    (void) argument;
    if (level == DT_SERVER_LOG_WARN) {
        strncat (s_warnings, line, sizeof s_warnings - strlen (s_warnings) - 1);
    }
}

static int s_try (const char *name, const char *value)
{
    static const dt_server_machine_t machines[] = {{1, "counter", s_create, &s_counters[0], 0},
                                                   {2, "counter", s_create, &s_counters[1], 0},
                                                   {3, "nothing", s_create_nothing, NULL, 0}};
    const dt_server_setting_t settings[] = {
        {"data-dir", s_directory}, {"service", s_service}, {"disk-reserve", "1MiB"}, {name, value}};
    const dt_server_options_t options = {settings, name ? 4 : 3, s_log, NULL, machines, 3};
    return dt_server_start (&s_node, &options, s_error, sizeof s_error);
}

static void s_command (uint32_t group)
{
    dt_replica_t *replica;
    ck_assert_int_eq (dt_replica_open (&replica, s_node, group), 0);
    ck_assert_int_eq (
        dt_replica_call (replica, &(dt_replica_request_t){.timeout_ms = WAIT_MS}, NULL), 0);
    dt_replica_close (&replica);
}

static void s_start (const char *name, const char *value)
{
    ck_assert_msg (s_try (name, value) == 0, "%s", s_error);
    s_command (1);
}

static void s_stop (void)
{
    ck_assert_int_eq (dt_server_stop (&s_node, WAIT_MS), 0);
}

static void s_set_up (void)
{
    temporary_directory (s_place, sizeof s_place);
    snprintf (s_directory, sizeof s_directory, "%s/data", s_place);
    snprintf (s_service, sizeof s_service, "ipc://@%s", s_place);
    s_ops = *counter_machine_create (&s_counters[0])->ops;
    s_ops.check = s_check;
    s_ops.destroy = s_destroy;
}

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status, (void) kind, (void) where;
    return remove (path);
}

static void s_tear_down (void)
{
    s_stop ();
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

// Its hosts need more sockets than the program's czmq has.
START_TEST (a_node_starts_beside_the_sockets_of_a_czmq_program)
{
    s_is_reaper_late = true;
    zsys_set_max_sockets (20);
    zsock_t *own = zsock_new_pull ("inproc://own");
    s_start ("placement", "spread");
    s_stop ();
    zsock_destroy (&own);
}
END_TEST

START_TEST (a_node_can_leave_signals_limits_and_the_environment_alone)
{
    setenv ("ZSYS_LINGER", "7", 1);
    struct rlimit limit;
    getrlimit (RLIMIT_NOFILE, &limit);
    limit.rlim_cur = 1000;
    ck_assert_int_eq (setrlimit (RLIMIT_NOFILE, &limit), 0);
    zsock_t *own = _i ? zsock_new (ZMQ_PULL) : NULL;
    struct sigaction before, after;
    sigaction (SIGTERM, NULL, &before);
    s_start ("adjust-process", "no");
    sigaction (SIGTERM, NULL, &after);
    ck_assert (before.sa_handler == after.sa_handler);
    getrlimit (RLIMIT_NOFILE, &limit);
    ck_assert_uint_eq (limit.rlim_cur, 1000);
    ck_assert_str_eq (getenv ("ZSYS_LINGER"), "7");
    if (!own) {
        zsys_catch_interrupts ();
    }
    raise (SIGINT);
    ck_assert (zsys_interrupted);
    s_command (1);
    zsock_destroy (&own);
    own = zsock_new (ZMQ_PULL);
    ck_assert_int_eq (zsock_linger (own), 7);
    zsock_destroy (&own);
}
END_TEST

START_TEST (a_machine_has_the_stack_of_a_thread_or_that_of_the_setting)
{
    s_depth_bytes = _i ? 20 * MIB : MIB;
    s_start ("machine-stack", _i ? "32MiB" : "0");
    ck_assert_int_eq (dt_server_group_add (s_node, 2, NULL, NULL, 0), 0);
    s_command (2);
    ck_assert_int_eq (dt_server_group_restart (s_node, 2, NULL, 0), 0);
    s_command (2);
    ck_assert_uint_eq (s_counters[1].count, 2);
}
END_TEST

START_TEST (an_incomplete_machine_is_refused_when_its_group_starts)
{
    const dt_machine_ops_t whole = s_ops;
    s_ops.restore_feed = NULL;
    ck_assert_int_eq (s_try (NULL, NULL), DT_SERVER_USAGE);
    ck_assert_msg (strstr (s_error, "counter of group 1") && strstr (s_error, "`restore_feed`"),
                   "%s", s_error);
    s_ops = whole;
    s_start (NULL, NULL);
    ck_assert_int_eq (dt_server_group_add (s_node, 3, NULL, s_error, sizeof s_error),
                      DT_SERVER_BAD_CHANGE);
    s_command (1);
}
END_TEST

START_TEST (a_setting_without_effect_gets_a_warning)
{
    s_start ("pid-file", _i ? "" : "node.pid");
    s_stop ();
    ck_assert_int_eq (strstr (s_warnings, "pid-file has no effect") != NULL, !_i);
    ck_assert (!strstr (s_warnings, "service has no effect"));
}
END_TEST

START_TEST (a_small_node_has_a_small_reserve)
{
    s_start (NULL, NULL);
    char path[160];
    snprintf (path, sizeof path, "%s/reserve", s_directory);
    while (zsys_file_size (path) <= 0) {
        s_command (1);
    }
    ck_assert_int_eq (zsys_file_size (path), MIB);
}
END_TEST

START_TEST (a_node_starts_again_while_a_forked_child_lives)
{
    char audit[128], byte = 0;
    snprintf (audit, sizeof audit, "%s/audit", s_place);
    if (_i) {
        strcpy (s_service, "tcp://127.0.0.1:*");
    }
    s_start ("audit-file", audit);
    strcpy (s_service, dt_server_endpoint (s_node));
    int pair[2], status;
    ck_assert_int_eq (socketpair (AF_UNIX, SOCK_STREAM, 0, pair), 0);
    dt_replica_t *replica;
    ck_assert_int_eq (dt_replica_open (&replica, s_node, 1), 0);
    const pid_t child = fork ();
    if (child == 0) {
        close (pair[0]);
        const bool has_no_node = dt_server_check (s_node) == DT_SERVER_STOPPING &&
                                 dt_replica_catch_up (replica, 0) == DT_SERVER_STOPPING &&
                                 dt_server_stop (&s_node, WAIT_MS) == 0;
        _exit (has_no_node && write (pair[1], &byte, 1) == 1 && read (pair[1], &byte, 1) == 0 ? 0
                                                                                              : 1);
    }
    close (pair[1]);
    dt_replica_close (&replica);
    ck_assert_int_eq (read (pair[0], &byte, 1), 1);
    s_command (1);
    s_stop ();
    s_start ("audit-file", audit);
    close (pair[0]);
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert_int_eq (status, 0);
}
END_TEST

static int s_query_later (const dt_machine_t *self, uint16_t operation, const uint8_t *payload,
                          size_t bytes, dt_buffer_t *reply)
{
    (void) self, (void) operation, (void) payload, (void) bytes, (void) reply;
    return DT_MACHINE_LATER;
}

static void s_ignore (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument, (void) error, (void) reply;
}

START_TEST (waiting_reads_leave_room_for_commands)
{
    s_ops.query = s_query_later;
    s_start (NULL, NULL);
    dt_replica_t *replica;
    ck_assert_int_eq (dt_replica_open (&replica, s_node, 1), 0);
    const dt_replica_request_t read = {.kind = DT_REPLICA_READ, .timeout_ms = WAIT_MS};
    for (int i = 0; i < 768; i++) {
        ck_assert_int_eq (dt_replica_submit (replica, &read, s_ignore, NULL), 0);
    }
    ck_assert_int_eq (dt_replica_catch_up (replica, 0), DT_REPLICA_BUSY);
    s_command (1);
    dt_replica_close (&replica);
}
END_TEST

static void s_on_signal (int number)
{
    (void) number;
}

START_TEST (a_node_ends_only_the_signal_handlers_of_czmq)
{
    signal (SIGINT, SIG_DFL);
    zsys_init ();
    signal (SIGTERM, s_on_signal);
    s_start (NULL, NULL);
    ck_assert (signal (SIGTERM, SIG_DFL) == s_on_signal);
    ck_assert (signal (SIGINT, SIG_DFL) == SIG_DFL);
}
END_TEST

static void s_stop_at_exit (void)
{
    _exit (dt_server_stop (&s_node, WAIT_MS) != 0 || s_node);
}

START_TEST (a_global_destructor_can_stop_the_node)
{
    const pid_t child = fork ();
    if (child == 0) {
        atexit (s_stop_at_exit);
        s_start (NULL, NULL);
        exit (2);
    }
    int status;
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert_int_eq (status, 0);
    s_start (NULL, NULL);
    ck_assert_uint_eq (s_counters[0].count, 2);
}
END_TEST

START_TEST (missing_arguments_and_descriptors_get_an_error)
{
    ck_assert_int_eq (dt_server_start (&s_node, NULL, NULL, 0), DT_SERVER_USAGE);
    ck_assert_int_eq (dt_server_restore (&(dt_server_options_t){.settings_count = 1}, "", NULL, 0),
                      DT_SERVER_USAGE);
    ck_assert_int_eq (dt_server_wait_ready (NULL, 0), DT_SERVER_STOPPING);
    ck_assert_int_eq (dt_server_group_add (NULL, 2, NULL, NULL, 0), DT_SERVER_USAGE);
    ck_assert_int_eq (setrlimit (RLIMIT_NOFILE, &(struct rlimit){24, 24}), 0);
    ck_assert_int_eq (s_try (NULL, NULL), DT_SERVER_IO);
    ck_assert_msg (strstr (s_error, "ulimit -n"), "%s", s_error);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("node_guest");
    TCase *tcase = tcase_create ("guest");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, a_node_starts_beside_the_sockets_of_a_czmq_program);
    tcase_add_loop_test (tcase, a_node_can_leave_signals_limits_and_the_environment_alone, 0, 2);
    tcase_add_loop_test (tcase, a_machine_has_the_stack_of_a_thread_or_that_of_the_setting, 0, 2);
    tcase_add_test (tcase, an_incomplete_machine_is_refused_when_its_group_starts);
    tcase_add_loop_test (tcase, a_setting_without_effect_gets_a_warning, 0, 2);
    tcase_add_test (tcase, a_small_node_has_a_small_reserve);
    tcase_add_loop_test (tcase, a_node_starts_again_while_a_forked_child_lives, 0, 2);
    tcase_add_test (tcase, waiting_reads_leave_room_for_commands);
    tcase_add_test (tcase, a_node_ends_only_the_signal_handlers_of_czmq);
    tcase_add_test (tcase, a_global_destructor_can_stop_the_node);
    tcase_add_test (tcase, missing_arguments_and_descriptors_get_an_error);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
