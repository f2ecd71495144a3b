// The queue against its naive twin, with snapshots in between; against the checker of replicas; and
// its limits.

#include <check.h>
#include <stdlib.h>

#include "dt_machine_check.h"
#include "tests/queue/queue_twin.h"
#include "tests/run_suite.h"

static dt_machine_t *s_queue;
static dt_buffer_t *s_payload, *s_reply, *s_expected;
static uint64_t s_index;

static void s_set_up (void)
{
    s_queue = queue_machine_new (NULL);
    s_payload = dt_buffer_new ();
    s_reply = dt_buffer_new ();
    s_expected = dt_buffer_new ();
    s_index = 0;
}

static void s_tear_down (void)
{
    s_queue->ops->destroy (s_queue);
    dt_buffer_destroy (&s_payload);
    dt_buffer_destroy (&s_reply);
    dt_buffer_destroy (&s_expected);
}

// Ask with what is in s_payload; the answer's bytes are in s_reply.
static int s_ask (uint16_t operation, uint64_t wall_ms)
{
    size_t bytes;
    const uint8_t *payload = dt_buffer_bytes (s_payload, &bytes);
    dt_buffer_empty (s_reply);
    if (operation >= QUEUE_READ && operation <= QUEUE_TOPICS) {
        return s_queue->ops->query (s_queue, operation, payload, bytes, s_reply);
    }
    return s_queue->ops->apply (s_queue,
                                &(dt_entry_t){.index = ++s_index,
                                              .wall_ms = wall_ms,
                                              .type = DT_ENTRY_COMMAND,
                                              .operation = operation,
                                              .payload = payload,
                                              .payload_bytes = (uint32_t) bytes},
                                s_reply);
}

static void s_compare (uint64_t seed, uint64_t step)
{
    size_t got, wanted;
    const uint8_t *reply = dt_buffer_bytes (s_reply, &got);
    const uint8_t *expected = dt_buffer_bytes (s_expected, &wanted);
    ck_assert_msg (got == wanted, "seed %llu, step %llu: %zu bytes, expected %zu",
                   (unsigned long long) seed, (unsigned long long) step, got, wanted);
    if (got > 0) {
        ck_assert_mem_eq (reply, expected, got);
    }
}

// Go on with a machine that was restored from a snapshot of this one.
static void s_replace (size_t piece)
{
    dt_buffer_t *bytes = dt_buffer_new ();
    dt_machine_snapshot_t *snapshot = s_queue->ops->snapshot_begin (s_queue);
    for (bool done = false; !done;) {
        s_queue->ops->snapshot_next (snapshot, piece, bytes, &done);
    }
    s_queue->ops->snapshot_end (&snapshot);
    dt_machine_t *other = queue_machine_new (NULL);
    size_t left;
    const uint8_t *data = dt_buffer_bytes (bytes, &left);
    ck_assert_int_eq (other->ops->restore_begin (other), 0);
    for (; left > 0; data += piece, left -= piece) {
        piece = piece < left ? piece : left;
        ck_assert_int_eq (other->ops->restore_feed (other, data, piece), 0);
    }
    ck_assert_int_eq (other->ops->restore_finish (other), 0);
    ck_assert_uint_eq (other->ops->digest (other), s_queue->ops->digest (s_queue));
    dt_buffer_destroy (&bytes);
    s_queue->ops->destroy (s_queue);
    s_queue = other;
}

static uint64_t s_mix (uint64_t word)
{
    word = (word ^ word >> 30) * 0xbf58476d1ce4e5b9;
    word = (word ^ word >> 27) * 0x94d049bb133111eb;
    return word ^ word >> 31;
}

START_TEST (queue_answers_as_its_twin_does)
{
    uint64_t seed = (uint64_t) _i;
    queue_twin_t *twin = queue_twin_new ();
    for (uint64_t step = 0; step < 3000; step++) {
        program_request_t request = program_make (s_mix (seed * 100000 + step));
        dt_buffer_empty (s_payload);
        dt_buffer_empty (s_expected);
        program_encode (&request, s_payload);
        int expected = queue_twin_ask (twin, &request, 1000 + step, s_expected);
        int answer = s_ask (request.operation, 1000 + step);
        ck_assert_msg (answer == expected, "seed %llu, step %llu, operation %u: %d, expected %d",
                       (unsigned long long) seed, (unsigned long long) step, request.operation,
                       answer, expected);
        s_compare (seed, step);
        if (step % 500 == 499) {
            s_replace (1 + s_mix (step) % 3000);
        }
    }
    queue_twin_destroy (&twin);
}
END_TEST

static bool s_make (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload)
{
    (void) argument;
    program_request_t request = program_make (chance);
    program_encode (&request, payload);
    *operation = request.operation;
    return request.operation < QUEUE_READ;
}

START_TEST (replicas_of_the_queue_stay_equal)
{
    char error[400];
    dt_machine_check_t check = {
        .create = queue_machine_new, .make = s_make, .seed = (uint64_t) _i + 1};
    ck_assert_msg (dt_machine_check (&check, error, sizeof error) == 0, "%s", error);
}
END_TEST

static int s_create_numbered (int number, uint64_t bytes_max)
{
    uint8_t payload[] = {2, (uint8_t) (number >> 8), (uint8_t) number, [18] = 0};
    queue_put_number (payload + 3, bytes_max, 8);
    dt_buffer_empty (s_payload);
    dt_buffer_write (s_payload, payload, sizeof payload);
    return s_ask (QUEUE_CREATE, 0);
}

START_TEST (topics_are_bounded_in_number_and_in_all_they_keep)
{
    for (int i = 0; i < QUEUE_TOPICS_MAX; i++) {
        ck_assert_int_eq (s_create_numbered (i, 1000), QUEUE_OK);
    }
    ck_assert_int_eq (s_create_numbered (QUEUE_TOPICS_MAX, 1000), QUEUE_TOO_MANY);
    ck_assert_int_eq (s_create_numbered (0, QUEUE_BYTES_MAX), QUEUE_FULL);
    ck_assert_int_eq (s_create_numbered (0, UINT64_MAX), QUEUE_FULL);
    ck_assert_int_eq (s_create_numbered (0, QUEUE_BYTES_MAX - (QUEUE_TOPICS_MAX - 1) * 1000),
                      QUEUE_OK);
}
END_TEST

START_TEST (consumers_of_a_topic_are_bounded)
{
    ck_assert_int_eq (s_create_numbered (0, 1000), QUEUE_OK);
    for (int i = 0; i <= 1000; i++) {
        uint8_t payload[] = {2, 0, 0, 2, (uint8_t) (i >> 8), (uint8_t) i, [13] = 0};
        dt_buffer_empty (s_payload);
        dt_buffer_write (s_payload, payload, sizeof payload);
        ck_assert_int_eq (s_ask (QUEUE_COMMIT, 0), i < 1000 ? QUEUE_OK : QUEUE_TOO_MANY);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("queue");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_loop_test (tcase, queue_answers_as_its_twin_does, 0, 20);
    tcase_add_loop_test (tcase, replicas_of_the_queue_stay_equal, 0, 10);
    tcase_add_test (tcase, topics_are_bounded_in_number_and_in_all_they_keep);
    tcase_add_test (tcase, consumers_of_a_topic_are_bounded);
    Suite *suite = suite_create ("queue");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
