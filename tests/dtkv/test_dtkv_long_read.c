// Transactions that are suspended between slices while entries are applied. The program is compiled with
// the planted bugs. None is active unless a test plants it.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_planted.h"
#include "raft/machine/raft_pacer.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { HISTORY_BYTES = 1024 * 1024, KEYS = 500 };

static kv_fixture_t s_kv;
static raft_pacer_t s_pacer;
static dt_buffer_t s_body; // Of the read, which borrows it.
static dt_buffer_t s_reply;

// Every report ends the slice.
static void s_report (raft_pacer_t *pacer, uint64_t work_ns)
{
    (void) work_ns;
    pacer->is_due = pacer->wants_stop;
    pacer->unreported_ns = RAFT_PACER_REPORT_NS;
}

static void s_open (dtkv_limits_t limits, uint64_t history_bytes)
{
    kv_fixture_init (&s_kv, &limits);
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = dtkv_store_new (
        &(dtkv_store_options_t){.limits = limits, .history_bytes_max = history_bytes});
    s_pacer = (raft_pacer_t){.report = s_report, .unreported_ns = RAFT_PACER_REPORT_NS};
    dtkv_store_set_pacer (s_kv.store, &s_pacer);
}

static void s_close (void)
{
    dt_planted_bug = DT_PLANTED_NONE;
    kv_fixture_deinit (&s_kv);
    dt_buffer_deinit (&s_body);
    dt_buffer_deinit (&s_reply);
}

static int s_start (const dt_buffer_t *body)
{
    dt_buffer_clear (&s_body);
    dt_buffer_append (&s_body, body->data, body->bytes);
    dt_buffer_clear (&s_reply);
    s_pacer.may_suspend = true;
    const int code =
        dtkv_store_read (s_kv.store, PROTOCOL_TRANSACTION, s_body.data, s_body.bytes, &s_reply);
    s_pacer.may_suspend = false;
    ck_assert ((code == RAFT_READ_SUSPENDED) == (s_pacer.suspended != NULL));
    return code;
}

static int s_resume (void)
{
    const int code = s_pacer.suspended->resume (s_pacer.suspended, &s_reply);
    if (code != RAFT_READ_SUSPENDED) {
        s_pacer.suspended->destroy (s_pacer.suspended);
        s_pacer.suspended = NULL;
    }
    return code;
}

// Whether the read has the answer that it would get in one step now.
static bool s_is_current (int code)
{
    dt_buffer_t now = {0};
    const bool is_same = dtkv_store_read (s_kv.store, PROTOCOL_TRANSACTION, s_body.data,
                                          s_body.bytes, &now) == code &&
                         now.bytes == s_reply.bytes &&
                         memcmp (now.data, s_reply.data, now.bytes) == 0;
    dt_buffer_deinit (&now);
    return is_same;
}

// --- random programs -----------------------------------------------------------------------------

typedef struct {
    unsigned resumed, outdated, wrong;
} s_counts_t;

static s_counts_t s_run_program (uint64_t seed, unsigned reads, unsigned bug)
{
    s_counts_t counts = {0};
    const dtkv_limits_t limits = kv_program_limits ();
    s_open (limits, HISTORY_BYTES);
    dt_planted_bug = bug;
    kv_model_t *model = kv_model_new (&limits);
    kv_program_t program;
    kv_program_init (&program, seed, model);
    program.names = 3 + seed % 3;
    program.with_sessions = seed % 2;
    for (unsigned i = 0; i < reads; i++) {
        dt_buffer_clear (&program.body);
        kv_program_transaction (&program, true);
        int code = s_start (&program.body);
        const bool was_suspended = code == RAFT_READ_SUSPENDED;
        while (code == RAFT_READ_SUSPENDED) {
            dt_entry_t entry;
            kv_program_entry (&program, &entry);
            kv_program_apply_both (s_kv.store, model, &entry);
            code = s_resume ();
        }
        counts.outdated += code == RAFT_READ_OUTDATED;
        if (was_suspended && code != RAFT_READ_OUTDATED) {
            counts.resumed++;
            counts.wrong += !s_is_current (code);
        }
    }
    kv_program_deinit (&program);
    kv_model_destroy (&model);
    s_close ();
    return counts;
}

START_TEST (a_resumed_read_has_the_answer_of_the_state_in_which_it_ends)
{
    const s_counts_t counts = s_run_program ((uint64_t) _i, 3000, DT_PLANTED_NONE);
    ck_assert_uint_eq (counts.wrong, 0);
    ck_assert_uint_gt (counts.resumed, 300);
    ck_assert_uint_gt (counts.outdated, 30);
}
END_TEST

START_TEST (read_resumed_blindly_is_found)
{
    ck_assert_uint_gt (s_run_program (1, 3000, DT_PLANTED_READ_RESUMED_BLINDLY).wrong, 0);
}
END_TEST

// --- what outdates a read ------------------------------------------------------------------------

#define GET_META       "[ [ ] [ [ GET [ 'd.t' 16 ] ] [ GET [ 'x' ] ] ] ]"
#define LIST_META      "[ [ ] [ [ LIST [ 'd' 16 ] ] [ GET [ 'x' ] ] ] ]"
#define DIRECTORIES    "[ [ ] [ [ LIST [ 'd' 4100 ] ] [ GET [ 'x' ] ] ] ]"
#define RANGE_VERSIONS "[ [ [ 9 'd' [ 0 0 1 'k' 'l' ] ] ] [ ] ]"

static const struct {
    const char *read;
    const char *write;
    uint16_t operation;
    bool outdates;
} s_cases[] = {
    {RANGE_VERSIONS, "[ 'other' 'v' ]", PROTOCOL_PUT, false},
    {RANGE_VERSIONS, "[ 'q' [ [ 'v' ] ] ]", PROTOCOL_PUBLISH, false},
    {"[ [ [ 10 'q' 0 ] ] [ [ GET [ 'x' ] ] ] ]", "[ 'q' [ [ 'v' ] ] ]", PROTOCOL_PUBLISH, true},
    {"[ [ ] [ [ TOPIC_GET [ 'q' ] ] [ GET [ 'x' ] ] ] ]", "[ 'q' [ [ 'v' ] ] ]", PROTOCOL_PUBLISH,
     true},
    {RANGE_VERSIONS, "[ 'd.sub.k' 'v' ]", PROTOCOL_PUT, false},
    {RANGE_VERSIONS, "[ 'd.k000' 'v' ]", PROTOCOL_PUT, true},
    {RANGE_VERSIONS, "[ 'd.k400' 'e' ]", PROTOCOL_MOVE, true},
    {RANGE_VERSIONS, "[ 'd' 4 ]", PROTOCOL_REMOVE, true},
    {RANGE_VERSIONS, "[ 'd' 'k' 'l' ]", PROTOCOL_RANGE_REMOVE, true},
    // This transaction fails, and what it has done is taken back.
    {RANGE_VERSIONS, "[ [ ] [ [ RANGE_REMOVE [ 'd' nil nil ] ] [ REMOVE [ 'x' ] ] ] ]",
     PROTOCOL_TRANSACTION, false},
    {DIRECTORIES, "[ 'd.k000' 'v' ]", PROTOCOL_PUT, false},
    {DIRECTORIES, "[ 'd.sub.new' ]", PROTOCOL_MKDIR, true},
    {LIST_META, "[ 'd.sub.k' 'v' ]", PROTOCOL_PUT, true},
    {GET_META, "[ 'd.k000' 'v' ]", PROTOCOL_PUT, false},
    {GET_META, "[ 'd.t' 5000 ]", PROTOCOL_UPDATE_TTL, false},
    {GET_META, "[ 'd.t' 6000 ]", PROTOCOL_UPDATE_TTL, true},
};

static void s_suspend (const char *read, uint64_t history_bytes)
{
    s_open (DTKV_LIMITS_DEFAULT, history_bytes);
    kv_apply_text (&s_kv, PROTOCOL_TOPIC_SET, "[ 'q' 1 [ ] ]");
    ck_assert_int_eq (kv_mkdir (&s_kv, "d.sub", PROTOCOL_FLAG_PARENTS), 0);
    ck_assert_int_eq (kv_put_temp (&s_kv, "d.t", "v", 5000, 0), 0);
    for (int i = 0; i < KEYS; i++) {
        char path[16];
        snprintf (path, sizeof path, "d.k%03d", i);
        ck_assert_int_eq (kv_put (&s_kv, path, "v", 0), 0);
    }
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TRANSACTION, read), 0);
    ck_assert_int_eq (s_start (&s_kv.body), RAFT_READ_SUSPENDED);
}

static int s_finish (void)
{
    int code;
    while ((code = s_resume ()) == RAFT_READ_SUSPENDED) {
    }
    ck_assert (code == RAFT_READ_OUTDATED || s_is_current (code));
    s_close ();
    return code;
}

START_TEST (only_a_change_of_what_it_reads_outdates_a_read)
{
    s_suspend (s_cases[_i].read, HISTORY_BYTES);
    const int code = kv_apply_text (&s_kv, s_cases[_i].operation, s_cases[_i].write);
    if (s_cases[_i].operation == PROTOCOL_TRANSACTION) {
        ck_assert_int_eq (code, DTKV_NOT_FOUND);
    } else {
        ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
    }
    ck_assert_int_eq (s_finish (), s_cases[_i].outdates ? RAFT_READ_OUTDATED : 0);
}
END_TEST

START_TEST (without_a_history_every_entry_outdates_a_read)
{
    s_suspend (RANGE_VERSIONS, 0);
    ck_assert_int_eq (s_resume (), RAFT_READ_SUSPENDED);
    kv_put (&s_kv, "other", "v", 0);
    ck_assert_int_eq (s_finish (), RAFT_READ_OUTDATED);
}
END_TEST

START_TEST (a_change_that_has_left_the_history_outdates_a_read)
{
    s_suspend (RANGE_VERSIONS, 4096);
    kv_put (&s_kv, "d.k000", "v", 0);
    for (int i = 0; i < KEYS; i++) {
        kv_put (&s_kv, "other", "v", 0);
    }
    ck_assert_int_eq (s_finish (), RAFT_READ_OUTDATED);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_long_read");
    TCase *tests = tcase_create ("dtkv_long_read");
    tcase_add_loop_test (tests, a_resumed_read_has_the_answer_of_the_state_in_which_it_ends, 1, 9);
    tcase_add_test (tests, read_resumed_blindly_is_found);
    tcase_add_loop_test (tests, only_a_change_of_what_it_reads_outdates_a_read, 0,
                         sizeof s_cases / sizeof *s_cases);
    tcase_add_test (tests, without_a_history_every_entry_outdates_a_read);
    tcase_add_test (tests, a_change_that_has_left_the_history_outdates_a_read);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
