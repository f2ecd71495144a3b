// The checker finds every planted fault of tally, names it, and leaves the right machine alone.

#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/session/machine/session_machine.h"
#include "raft/machine/dt_machine_check.h"
#include "tests/dtkv/kv_program.h"
#include "tests/machine/tally.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 8 };

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define OWN_HEAP true // the sanitizer's heap never gives equal addresses or bytes a second time
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define OWN_HEAP true
#endif
#endif
#ifndef OWN_HEAP
#define OWN_HEAP false
#endif

static bool s_make (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload)
{
    (void) argument;
    uint8_t bytes[2] = {(uint8_t) (chance >> 8) % (TALLY_COUNTERS + 1), (uint8_t) (chance >> 16)};
    *operation = (uint16_t) (chance % 8);
    bool command = *operation <= TALLY_LEASE;
    dt_buffer_write (payload, bytes, command || *operation == TALLY_WAIT ? 2 : 1);
    return command;
}

// The first complaint of some seeds; NULL: none.
static const char *s_run (tally_fault_t fault)
{
    static char error[400];
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const dt_machine_check_t check = {
            .create = tally_new, .make = s_make, .argument = &fault, .seed = seed};
        if (dt_machine_check (&check, error, sizeof error) != 0) {
            return error;
        }
    }
    return NULL;
}

static void s_expect (tally_fault_t fault, const char *said)
{
    const char *error = s_run (fault);
    ck_assert_msg (error && strstr (error, said), "fault %d, expected '%s': %s", fault, said,
                   error ? error : "nothing was found");
}

START_TEST (right_machine_passes)
{
    const char *error = s_run (TALLY_RIGHT);
    ck_assert_msg (!error, "%s", error);
}
END_TEST

static dtkv_store_options_t s_store (void)
{
    static uint64_t seed; // of the hash table: the process's own, and another one for each replica
    dtkv_store_options_t options = {.limits = kv_program_limits (), .hash_seed = ++seed};
    return options;
}

static dt_machine_t *s_new_tree (void *argument)
{
    (void) argument;
    dtkv_store_options_t options = s_store ();
    return dtkv_machine_new (&options);
}

static void s_write_session (dt_buffer_t *body, uint64_t number)
{
    msgpack_write_array (body, 1);
    msgpack_write_uint (body, number);
}

static bool s_make_of_tree (void *argument, uint64_t chance, uint16_t *operation,
                            dt_buffer_t *payload)
{
    kv_program_t *program = argument;
    dt_random_init (&program->random, chance);
    dt_buffer_clear (&program->body);
    if (chance % 8 == 0) {
        s_write_session (payload, 1000000);
        *operation = PROTOCOL_SESSION_OPEN;
        return true;
    }
    bool writes = chance % 8 < 6;
    *operation = writes ? kv_program_write (program) : kv_program_read (program);
    dt_buffer_append (payload, program->body.data, program->body.bytes);
    return writes;
}

START_TEST (replicas_of_the_tree_stay_equal)
{
    char error[400];
    kv_program_t program;
    kv_program_init (&program, 1, NULL);
    dt_machine_check_t check = {.create = s_new_tree,
                                .make = s_make_of_tree,
                                .argument = &program,
                                .seed = (uint64_t) _i + 1};
    ck_assert_msg (dt_machine_check (&check, error, sizeof error) == 0, "%s", error);
    kv_program_deinit (&program);
}
END_TEST

static dt_machine_t *s_new_with_sessions (void *argument)
{
    (void) argument;
    const session_options_t options = {.limits = kv_program_limits ()};
    return session_machine_new (tally_new (NULL), "tally", &options);
}

static bool s_make_with_sessions (void *argument, uint64_t chance, uint16_t *operation,
                                  dt_buffer_t *payload)
{
    if (chance % 8 == 0) {
        s_write_session (payload, 1000000);
        *operation = PROTOCOL_SESSION_OPEN;
        return true;
    }
    uint16_t number;
    dt_buffer_t inner = {0};
    bool command = s_make (argument, chance, &number, &inner);
    *operation = command ? PROTOCOL_COMMAND : PROTOCOL_QUERY;
    msgpack_write_array (payload, 2);
    msgpack_write_uint (payload, number);
    msgpack_write_bin (payload, inner.data, inner.bytes);
    dt_buffer_deinit (&inner);
    return command;
}

START_TEST (replicas_stay_equal_with_their_sessions)
{
    char error[400];
    dt_machine_check_t check = {
        .create = s_new_with_sessions, .make = s_make_with_sessions, .seed = (uint64_t) _i + 1};
    ck_assert_msg (dt_machine_check (&check, error, sizeof error) == 0, "%s", error);
}
END_TEST

START_TEST (clocks_and_chance_are_found_and_named)
{
    s_expect (TALLY_ASKS_TIME, "replies differ starting at byte");
    s_expect (TALLY_ASKS_TIME, "the state machine called time ()");
    s_expect (TALLY_ASKS_CHANCE, "the state machine called random ()");
}
END_TEST

START_TEST (where_a_replica_runs_is_found_and_named)
{
    s_expect (TALLY_ASKS_PROCESS, "the state machine called getpid ()");
    s_expect (TALLY_ASKS_THREAD, "the state machine called pthread_self ()");
    s_expect (TALLY_ASKS_THREAD_ID, "the state machine called gettid ()");
    s_expect (TALLY_ASKS_HOST, "the state machine called gethostname ()");
    s_expect (TALLY_ASKS_PROCESSOR, "the state machine called sched_getcpu ()");
    s_expect (TALLY_ASKS_VARIABLE, "the state machine called getenv ()");
}
END_TEST

START_TEST (order_of_addresses_is_found)
{
    s_expect (TALLY_SORTS_ADDRESSES, "replies differ");
}
END_TEST

START_TEST (bytes_nobody_wrote_are_found)
{
    s_expect (TALLY_SHOWS_GAPS, "replies differ");
    s_expect (TALLY_SHOWS_PADDING, "replies differ");
}
END_TEST

START_TEST (snapshot_that_forgets_is_found)
{
    s_expect (TALLY_FORGETS, "differ");
    s_expect (TALLY_FORGETS_LEASES, "a different reply or digest");
}
END_TEST

START_TEST (snapshot_that_moves_is_found)
{
    s_expect (TALLY_SNAPSHOT_MOVES, "read in pieces while further entries were being applied");
}
END_TEST

START_TEST (query_that_changes_something_is_found)
{
    s_expect (TALLY_QUERY_CHANGES, "differ");
}
END_TEST

static bool s_make_nothing (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload)
{
    (void) argument, (void) chance, (void) payload;
    *operation = 0;
    return true;
}

static dt_machine_t *s_given (void *machine)
{
    return machine;
}

START_TEST (a_missing_function_is_named)
{
    char error[200];
    dt_machine_t machine = {&(dt_machine_ops_t){0}};
    const dt_machine_check_t check = {.create = s_given, .make = s_make_nothing, .argument = &machine};
    ck_assert_int_eq (dt_machine_check (&check, error, sizeof error), 1);
    ck_assert_ptr_nonnull (strstr (error, "no function `apply`"));
}
END_TEST

START_TEST (clocks_go_on_outside_of_the_machine)
{
    struct timespec now;
    time_t before = time (NULL);
    ck_assert_int_eq (clock_gettime (CLOCK_REALTIME, &now), 0);
    ck_assert_int_ge (now.tv_sec, before);
    ck_assert_int_le (now.tv_sec, before + 60);
    ck_assert_int_eq (getpid (), (pid_t) syscall (SYS_getpid));
    ck_assert_int_eq (gettid (), (pid_t) syscall (SYS_gettid));
    ck_assert_ptr_eq (getenv ("TALLY_MORE"), NULL);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("machine_check");
    tcase_add_test (tcase, right_machine_passes);
    tcase_add_loop_test (tcase, replicas_of_the_tree_stay_equal, 0, 5);
    tcase_add_loop_test (tcase, replicas_stay_equal_with_their_sessions, 0, 5);
    tcase_add_test (tcase, clocks_and_chance_are_found_and_named);
    tcase_add_test (tcase, where_a_replica_runs_is_found_and_named);
    if (!OWN_HEAP) {
        tcase_add_test (tcase, order_of_addresses_is_found);
        tcase_add_test (tcase, bytes_nobody_wrote_are_found);
    }
    tcase_add_test (tcase, snapshot_that_forgets_is_found);
    tcase_add_test (tcase, snapshot_that_moves_is_found);
    tcase_add_test (tcase, query_that_changes_something_is_found);
    tcase_add_test (tcase, a_missing_function_is_named);
    tcase_add_test (tcase, clocks_go_on_outside_of_the_machine);
    Suite *suite = suite_create ("machine_check");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
