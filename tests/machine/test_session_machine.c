// What a machine of an application gets from the one that is wrapped around it.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "base/dt_random.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/machine/session_machine.h"
#include "tests/machine/tally.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static dt_machine_t *s_machine;
static dt_buffer_t s_body;
static uint64_t s_index;
static uint64_t s_now_ms;

static dt_machine_t *s_new (const char *name)
{
    session_options_t options = {.limits = DTKV_LIMITS_DEFAULT};
    return session_machine_new (tally_new (NULL), name, &options);
}

static void s_set_up (void)
{
    s_machine = s_new ("tally");
    s_index = 0;
    s_now_ms = 1000;
}

static void s_tear_down (void)
{
    s_machine->ops->destroy (s_machine);
    dt_buffer_deinit (&s_body);
}

static int s_apply (dt_entry_t entry)
{
    entry.index = ++s_index;
    entry.term = 1;
    entry.cluster_time_ms = s_now_ms;
    dt_buffer_clear (&s_body);
    return s_machine->ops->apply (s_machine, &entry, &s_body);
}

static void s_pack (dt_buffer_t *body, uint32_t number, const void *payload, size_t bytes)
{
    dt_buffer_clear (body);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, number);
    msgpack_write_bin (body, payload, bytes);
}

// Send a command; returns the code, the machine's answer is in s_body.
static int s_command (uint32_t number, uint8_t counter, uint8_t amount, uint64_t session,
                      uint64_t seq)
{
    dt_buffer_t body = {0};
    s_pack (&body, number, (uint8_t[]){counter, amount}, 2);
    int code = s_apply ((dt_entry_t){.type = DT_ENTRY_COMMAND,
                                     .operation = PROTOCOL_COMMAND,
                                     .payload = body.data,
                                     .payload_bytes = (uint32_t) body.bytes,
                                     .session_id = session,
                                     .session_seq = seq});
    dt_buffer_deinit (&body);
    return code;
}

static int s_session (uint16_t operation, uint64_t argument)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, argument);
    int code = s_apply ((dt_entry_t){.type = DT_ENTRY_COMMAND,
                                     .operation = operation,
                                     .payload = body.data,
                                     .payload_bytes = (uint32_t) body.bytes});
    dt_buffer_deinit (&body);
    return code;
}

// The answer in s_body: the machine's number, and the 8 bytes behind it, if they are there.
static int64_t s_answer (uint64_t *value)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, s_body.data, s_body.bytes);
    ck_assert_uint_eq (msgpack_cursor_array (&cursor), 2);
    int64_t number = msgpack_cursor_int (&cursor);
    msgpack_slice_t bytes = msgpack_cursor_bytes (&cursor);
    ck_assert (msgpack_cursor_finished (&cursor));
    *value = 0;
    for (size_t i = 0; i < bytes.bytes && i < 8; i++) {
        *value |= (uint64_t) bytes.data[i] << 8 * i;
    }
    return number;
}

static uint64_t s_get (uint8_t counter)
{
    dt_buffer_t body = {0};
    uint64_t value;
    s_pack (&body, TALLY_GET, &counter, 1);
    dt_buffer_clear (&s_body);
    ck_assert_int_eq (
        s_machine->ops->query (s_machine, PROTOCOL_QUERY, body.data, body.bytes, &s_body), 0);
    ck_assert_int_eq (s_answer (&value), 0);
    dt_buffer_deinit (&body);
    return value;
}

START_TEST (machine_gets_the_numbers_and_bytes_of_the_client)
{
    uint64_t value;
    ck_assert_int_eq (s_command (TALLY_ADD, 3, 5, 0, 0), 0);
    ck_assert_int_eq (s_command (TALLY_ADD, 3, 6, 0, 0), 0);
    ck_assert_int_eq (s_answer (&value), 0);
    ck_assert_uint_eq (value, 11);
    ck_assert_uint_eq (s_get (3), 11);
    ck_assert_int_eq (s_command (999, 3, 6, 0, 0), 0);
    ck_assert_int_eq (s_answer (&value), TALLY_UNKNOWN);
}
END_TEST

START_TEST (command_sent_twice_in_a_session_is_carried_out_once)
{
    uint64_t value;
    ck_assert_int_eq (s_session (PROTOCOL_SESSION_OPEN, 5000), 0);
    uint64_t session = s_index;
    ck_assert_int_eq (s_command (TALLY_ADD, 0, 5, session, 1), 0);
    uint64_t first = s_index;
    ck_assert_int_eq (s_command (TALLY_ADD, 0, 5, session, 1), 0);
    ck_assert_uint_eq (s_machine->ops->reply_index (s_machine), first);
    s_answer (&value);
    ck_assert_uint_eq (value, 5);
    ck_assert_uint_eq (s_get (0), 5);
}
END_TEST

START_TEST (command_of_an_expired_session_never_reaches_the_machine)
{
    ck_assert_int_eq (s_session (PROTOCOL_SESSION_OPEN, 5000), 0);
    uint64_t session = s_index;
    s_now_ms += 5000;
    ck_assert_int_eq (s_command (TALLY_ADD, 0, 5, session, 1), DTKV_SESSION_UNKNOWN);
    ck_assert_uint_eq (s_get (0), 0);
}
END_TEST

START_TEST (sessions_around_any_machine_are_listed)
{
    static const uint8_t all[] = {0x90};
    bool writes = true;
    const char *text;
    ck_assert_int_eq (s_session (PROTOCOL_SESSION_OPEN, 5000), 0);
    ck_assert (session_machine_tell_time (s_machine, 1001));
    ck_assert_int_eq (
        s_machine->ops->check (s_machine, PROTOCOL_SESSION_LIST, all, sizeof all, &writes, &text),
        0);
    ck_assert (!writes);
    dt_buffer_clear (&s_body);
    ck_assert_int_eq (
        s_machine->ops->query (s_machine, PROTOCOL_SESSION_LIST, all, sizeof all, &s_body), 0);
    static const uint8_t expected[] = {0x92,       0x91, 0x94,      1,          0xcd, 5000 >> 8,
                                       5000 & 255, 0xcd, 4999 >> 8, 4999 & 255, 0,    0xc0};
    ck_assert_uint_eq (s_body.bytes, sizeof expected);
    ck_assert_mem_eq (s_body.data, expected, sizeof expected);
}
END_TEST

START_TEST (clock_reaches_the_machine_when_its_time_has_come)
{
    ck_assert_uint_eq (s_machine->ops->due_ms (s_machine), UINT64_MAX);
    s_command (TALLY_ADD, 0, 5, 0, 0);
    s_command (TALLY_LEASE, 0, 100, 0, 0);
    ck_assert_uint_eq (s_machine->ops->due_ms (s_machine), s_now_ms + 100);
    s_now_ms += 99;
    s_apply ((dt_entry_t){.type = DT_ENTRY_CLOCK});
    ck_assert_uint_eq (s_get (0), 5);
    s_now_ms += 1;
    s_apply ((dt_entry_t){.type = DT_ENTRY_CLOCK});
    ck_assert_uint_eq (s_get (0), 0);
}
END_TEST

START_TEST (entries_of_the_group_itself_do_not_reach_the_machine)
{
    uint64_t digest = s_machine->ops->digest (s_machine);
    s_apply ((dt_entry_t){.type = DT_ENTRY_NOOP});
    s_apply ((dt_entry_t){.type = DT_ENTRY_CONFIG});
    ck_assert_uint_eq (s_machine->ops->applied (s_machine), 2);
    ck_assert_uint_ne (s_machine->ops->digest (s_machine), digest);
    ck_assert_uint_eq (s_get (0), 0);
}
END_TEST

static int s_check (uint32_t operation, uint32_t number, bool *writes, const char **text)
{
    dt_buffer_t body = {0};
    s_pack (&body, number, "ab", 2);
    int code = s_machine->ops->check (s_machine, operation, body.data, body.bytes, writes, text);
    dt_buffer_deinit (&body);
    return code;
}

START_TEST (requests_are_refused_with_the_reason)
{
    bool writes;
    const char *text = NULL;
    ck_assert_int_eq (s_check (PROTOCOL_COMMAND, TALLY_ADD, &writes, &text), 0);
    ck_assert (writes);
    ck_assert_int_eq (s_check (PROTOCOL_QUERY, TALLY_GET, &writes, &text), 0);
    ck_assert (!writes);
    ck_assert_ptr_null (text);
    ck_assert_int_eq (s_check (PROTOCOL_QUERY, TALLY_ADD, &writes, &text), DTKV_CLIENT_REQ_ERROR);
    ck_assert_str_eq (text, "operations 1 and 2 are commands, 3 to 6 queries");
    ck_assert_int_eq (s_check (PROTOCOL_COMMAND, 65536, &writes, &text), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (s_check (PROTOCOL_PUT, 1, &writes, &text), DT_ERR_UNKNOWN_OPERATION);
    ck_assert_ptr_nonnull (strstr (text, "command and query"));
}
END_TEST

// A machine with sessions, kept replies and counters.
static void s_fill (void)
{
    for (uint64_t i = 0; i < 40; i++) {
        s_session (PROTOCOL_SESSION_OPEN, 5000 + i);
        uint64_t session = s_index;
        s_command (TALLY_ADD, (uint8_t) (i % TALLY_COUNTERS), (uint8_t) i, session, 1);
        s_command (TALLY_ADD, (uint8_t) (i % TALLY_COUNTERS), 1, 0, 0);
    }
}

static void s_snapshot (dt_buffer_t *out, size_t bytes_max)
{
    dt_machine_snapshot_t *snapshot = s_machine->ops->snapshot_begin (s_machine);
    for (bool done = false; !done;) {
        s_machine->ops->snapshot_next (snapshot, bytes_max, out, &done);
        s_command (TALLY_ADD, 0, 1, 0, 0); // must not show
    }
    s_machine->ops->snapshot_end (&snapshot);
    ck_assert_ptr_null (snapshot);
}

static int s_restore (dt_machine_t *machine, const uint8_t *data, size_t bytes, dt_random_t *random)
{
    int rc = machine->ops->restore_begin (machine);
    while (rc == 0 && bytes > 0) {
        size_t piece = 1 + dt_random_below (random, 50);
        piece = piece < bytes ? piece : bytes;
        rc = machine->ops->restore_feed (machine, data, piece);
        data += piece;
        bytes -= piece;
    }
    return rc == 0 ? machine->ops->restore_finish (machine) : rc;
}

START_TEST (snapshot_brings_back_sessions_and_machine_in_pieces_of_any_size)
{
    dt_random_t random;
    dt_random_init (&random, 1);
    s_fill ();
    for (size_t bytes_max = 1; bytes_max < 100000; bytes_max *= 7) {
        uint64_t digest = s_machine->ops->digest (s_machine);
        uint64_t applied = s_machine->ops->applied (s_machine);
        dt_buffer_t bytes = {0};
        s_snapshot (&bytes, bytes_max);
        dt_machine_t *other = s_new ("tally");
        ck_assert_int_eq (s_restore (other, bytes.data, bytes.bytes, &random), 0);
        ck_assert_uint_eq (other->ops->digest (other), digest);
        ck_assert_uint_eq (other->ops->applied (other), applied);
        dt_buffer_deinit (&bytes);
        s_machine->ops->destroy (s_machine);
        s_machine = other;
        s_index = applied;
    }
}
END_TEST

START_TEST (indexes_leap_at_a_revival_and_stay_there_after_a_snapshot)
{
    dt_random_t random;
    dt_random_init (&random, 3);
    s_fill ();
    s_apply ((dt_entry_t){.type = DT_ENTRY_CONFIG, .operation = PROTOCOL_GROUP_REVIVE});
    const uint64_t applied = s_index;
    dt_buffer_t bytes = {0};
    s_snapshot (&bytes, 100000);
    s_machine->ops->destroy (s_machine);
    s_machine = s_new ("tally");
    ck_assert_int_eq (s_restore (s_machine, bytes.data, bytes.bytes, &random), 0);
    dt_buffer_deinit (&bytes);
    ck_assert_uint_eq (s_machine->ops->applied (s_machine), applied);

    s_index = applied;
    ck_assert_int_eq (s_command (TALLY_ADD, 0, 5, 0, 0), 0);
    ck_assert_uint_gt (s_machine->ops->reply_index (s_machine), UINT64_C (1000000000000));
}
END_TEST

START_TEST (snapshot_of_another_machine_is_refused)
{
    dt_random_t random;
    dt_random_init (&random, 2);
    dt_buffer_t bytes = {0};
    s_fill ();
    s_snapshot (&bytes, 1000);
    dt_machine_t *other = s_new ("tallies");
    ck_assert_int_eq (s_restore (other, bytes.data, bytes.bytes, &random), DT_ERR_FOREIGN);
    other->ops->destroy (other);
    dt_buffer_deinit (&bytes);
}
END_TEST

START_TEST (snapshot_cut_anywhere_is_refused)
{
    dt_random_t random;
    dt_random_init (&random, 3);
    dt_buffer_t bytes = {0};
    s_command (TALLY_ADD, 0, 1, 0, 0);
    s_snapshot (&bytes, 100);
    for (size_t cut = 0; cut < bytes.bytes; cut++) {
        dt_machine_t *other = s_new ("tally");
        ck_assert_int_lt (s_restore (other, bytes.data, cut, &random), 0);
        other->ops->destroy (other);
    }
    dt_buffer_deinit (&bytes);
}
END_TEST

// --- large replies -------------------------------------------------------------------------------

static size_t s_reply_bytes;

static int s_apply_at_length (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
{
    (void) self;
    (void) entry;
    dt_buffer_reserve (reply, s_reply_bytes);
    memset (reply->data + reply->bytes, 0, s_reply_bytes);
    reply->bytes += s_reply_bytes;
    return 5;
}

static void s_destroy_nothing (dt_machine_t *self)
{
    (void) self;
}

START_TEST (reply_over_the_limit_is_left_out_and_said_so)
{
    static const dt_machine_ops_t ops = {.apply = s_apply_at_length, .destroy = s_destroy_nothing};
    static dt_machine_t talker = {.ops = &ops};
    session_options_t options = {.limits = DTKV_LIMITS_DEFAULT};
    uint64_t value;
    s_machine->ops->destroy (s_machine);
    s_machine = session_machine_new (&talker, "talker", &options);
    s_reply_bytes = DT_MACHINE_REPLY_BYTES_MAX;
    ck_assert_int_eq (s_command (1, 0, 0, 0, 0), DTKV_SUCCESS);
    ck_assert_int_eq (s_answer (&value), 5);
    ck_assert_uint_gt (s_body.bytes, DT_MACHINE_REPLY_BYTES_MAX);
    s_reply_bytes++;
    ck_assert_int_eq (s_command (1, 0, 0, 0, 0), DTKV_SUCCESS);
    ck_assert_int_eq (s_answer (&value), DT_MACHINE_TOO_BIG);
    ck_assert_uint_lt (s_body.bytes, 100);
}
END_TEST

static int s_apply_stop (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
{
    (void) self, (void) entry, (void) reply;
    return DT_MACHINE_STOP;
}

static uint64_t s_due_at_once (const dt_machine_t *self)
{
    (void) self;
    return 0;
}

START_TEST (machine_can_stop_at_a_clock_entry)
{
    static const dt_machine_ops_t ops = {
        .apply = s_apply_stop, .due_ms = s_due_at_once, .destroy = s_destroy_nothing};
    static dt_machine_t stopper = {.ops = &ops};
    session_options_t options = {.limits = DTKV_LIMITS_DEFAULT};
    s_machine->ops->destroy (s_machine);
    s_machine = session_machine_new (&stopper, "stopper", &options);
    ck_assert_int_eq (s_apply ((dt_entry_t){.type = DT_ENTRY_CLOCK}), DT_MACHINE_STOP);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("session_machine");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, machine_gets_the_numbers_and_bytes_of_the_client);
    tcase_add_test (tcase, command_sent_twice_in_a_session_is_carried_out_once);
    tcase_add_test (tcase, command_of_an_expired_session_never_reaches_the_machine);
    tcase_add_test (tcase, sessions_around_any_machine_are_listed);
    tcase_add_test (tcase, machine_can_stop_at_a_clock_entry);
    tcase_add_test (tcase, clock_reaches_the_machine_when_its_time_has_come);
    tcase_add_test (tcase, entries_of_the_group_itself_do_not_reach_the_machine);
    tcase_add_test (tcase, requests_are_refused_with_the_reason);
    tcase_add_test (tcase, snapshot_brings_back_sessions_and_machine_in_pieces_of_any_size);
    tcase_add_test (tcase, indexes_leap_at_a_revival_and_stay_there_after_a_snapshot);
    tcase_add_test (tcase, snapshot_of_another_machine_is_refused);
    tcase_add_test (tcase, snapshot_cut_anywhere_is_refused);
    tcase_add_test (tcase, reply_over_the_limit_is_left_out_and_said_so);
    Suite *suite = suite_create ("session_machine");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
