// The memory for watches: what each client may take of it, and that watches return what they took.

#include <check.h>
#include <string.h>

#include "raft/engine/watch_memory.h"
#include "tests/dtkv/dtkv_watch_local.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { KIB = 1024, MIB = 1024 * KIB, LIMIT = 64 * MIB };

static raft_memory_t s_memory;
static dtkv_watch_pool_t *s_pool;
static kv_fixture_t s_kv;
static dtkv_watch_local_t *s_watches;

static void s_setup (void)
{
    s_memory.bytes_max = LIMIT;
    s_memory.bytes = 0;
    s_pool = watch_memory_new (&s_memory, 7);
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    s_watches =
        dtkv_watch_local_new (&(dtkv_watches_options_t){40, 20, .pool = s_pool}, s_kv.store);
}

static void s_teardown (void)
{
    dtkv_watches_check (s_watches->watches);
    dtkv_watch_local_destroy (&s_watches);
    kv_fixture_deinit (&s_kv);
    for (uint64_t client = 0; client < 1000; client++) {
        const uint64_t held = s_pool->held (s_pool, client);
        if (held > 0) {
            s_pool->give (s_pool, client, held);
        }
    }
    watch_memory_destroy (&s_pool);
}

// Take as much as the client gets, and return the amount.
static uint64_t s_fill (uint64_t client)
{
    while (!s_pool->take (s_pool, client, KIB)) {
    }
    return s_pool->held (s_pool, client);
}

// A request from a connection, with an envelope of one byte.
static int s_ask (uint8_t connection, uint8_t envelope, uint32_t operation, const void *body,
                  size_t bytes)
{
    const uint8_t name[] = {connection, envelope, 0, 1, 0};
    dt_buffer_clear (&s_kv.reply);
    return dtkv_watch_local_request (s_watches, &(dtkv_watch_client_t){name, sizeof name, 0}, 1,
                                     operation, body, bytes, 1000, &s_kv.reply);
}

static int s_open (uint8_t connection, uint8_t envelope)
{
    return s_ask (connection, envelope, PROTOCOL_WATCH_OPEN, "\xc0", 1);
}

// Add a watch on a path of `bytes` times the letter a. Returns whether it was added.
static bool s_add (uint8_t connection, uint64_t stream, uint32_t id, size_t bytes, bool initial)
{
    char path[8000];
    memset (path, 'a', bytes);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, stream);
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, id);
    msgpack_write_bin (&body, path, (uint32_t) bytes);
    dt_buffer_append (&body, initial ? "\x81\x04\xc3" : "\x81\x04\xc2", 3);
    ck_assert_int_eq (s_ask (connection, 0, PROTOCOL_WATCH_ADD, body.data, body.bytes), 0);
    dt_buffer_deinit (&body);
    const bool added = s_kv.reply.data[s_kv.reply.bytes - 1] == DTKV_SUCCESS;
    ck_assert (added == !dtkv_watches_why (s_watches->watches));
    return added;
}

static void s_discard (void *context, const dtkv_watch_client_t *client, uint64_t request_id,
                       int code, uint64_t index, const uint8_t *body, size_t bytes)
{
    (void) context, (void) client, (void) request_id, (void) code;
    (void) index, (void) body, (void) bytes;
}

START_TEST (each_client_leaves_a_quarter_of_what_it_finds)
{
    ck_assert_uint_eq (s_fill (1), 24 * MIB);
    ck_assert_ptr_nonnull (strstr (s_pool->take (s_pool, 1, KIB), "its share of memory-max"));
    ck_assert_uint_eq (s_fill (2), 6 * MIB);
    ck_assert_uint_eq (s_memory.bytes, 30 * MIB);
    s_pool->give (s_pool, 1, 24 * MIB);
    ck_assert_uint_eq (s_memory.bytes, 6 * MIB);
    ck_assert_uint_eq (s_fill (2), 24 * MIB);
}
END_TEST

START_TEST (watches_get_half_of_what_the_data_leaves)
{
    s_memory.bytes = 48 * MIB;
    ck_assert_uint_eq (s_fill (1), 6 * MIB);
}
END_TEST

START_TEST (a_small_client_can_watch_after_the_data_has_grown)
{
    s_fill (1);
    s_memory.bytes = LIMIT;
    ck_assert_uint_eq (s_fill (2), WATCH_MEMORY_SMALL_BYTES);
}
END_TEST

START_TEST (any_number_of_clients_leave_space_for_small_writes)
{
    s_memory.bytes = LIMIT;
    for (uint64_t client = 0; client < 999; client++) {
        s_fill (client);
    }
    ck_assert_int_eq (raft_memory_room (&s_memory, RAFT_ROOM_SMALL), RAFT_ROOM_SMALL);
    ck_assert_ptr_nonnull (strstr (s_pool->take (s_pool, 999, KIB), "other clients"));
}
END_TEST

START_TEST (a_setting_limits_each_client_further)
{
    watch_memory_limit_clients (s_pool, 10 * KIB);
    ck_assert_uint_eq (s_fill (1), 10 * KIB);
    ck_assert_uint_eq (s_fill (2), 10 * KIB);
    ck_assert_ptr_nonnull (strstr (s_pool->take (s_pool, 1, 1), "client-watch-bytes-max"));
}
END_TEST

START_TEST (watches_count_their_paths_and_return_all_that_they_took)
{
    watch_memory_limit_clients (s_pool, 25000);
    ck_assert_int_eq (s_open (1, 0), 0);
    ck_assert (s_add (1, 1, 1, 8000, false));
    ck_assert (s_add (1, 1, 2, 8000, false));
    ck_assert (!s_add (1, 1, 3, 8000, false));
    ck_assert (s_add (1, 1, 3, 10, false));
    ck_assert_int_eq (s_open (1, 9), DTKV_TOO_MANY_WATCHES); // Another envelope does not help.
    ck_assert_uint_eq (s_memory.bytes, dtkv_watches_bytes (s_watches->watches));
    dtkv_watches_check (s_watches->watches);
    ck_assert_int_eq (s_ask (1, 0, PROTOCOL_WATCH_REMOVE, "\x92\x01\x91\x01", 4), 0);
    ck_assert (s_add (1, 1, 4, 8000, false));
    ck_assert_int_eq (s_ask (1, 0, PROTOCOL_WATCH_REMOVE, "\x92\x01\xc0", 3), 0);
    ck_assert_uint_eq (s_memory.bytes, 0);
}
END_TEST

START_TEST (the_cursor_of_an_interrupted_initial_state_is_counted)
{
    char key[5001] = "a.";
    memset (key + 2, 'k', sizeof key - 3);
    kv_put (&s_kv, key, "1", PROTOCOL_FLAG_PARENTS);
    kv_put (&s_kv, "a.z", "1", 0);
    ck_assert_int_eq (s_ask (1, 0, PROTOCOL_WATCH_OPEN, "\x91\xcd\x04\x00", 4), 0);
    ck_assert (s_add (1, 1, 1, 1, true));
    uint64_t deadline_ms;
    dtkv_watch_local_push (s_watches, 1000, s_discard, NULL, &deadline_ms);
    const uint64_t before = s_memory.bytes;
    ck_assert (s_add (1, 1, 2, 1, true));
    ck_assert_uint_gt (s_memory.bytes, before + sizeof key);
}
END_TEST

START_TEST (a_client_at_the_limits_of_a_group_does_not_lock_others_out)
{
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq (s_open (1, 0), 0);
    }
    ck_assert_int_eq (s_open (1, 0), DTKV_TOO_MANY_WATCHES);
    for (uint32_t id = 0; id <= 40; id++) {
        ck_assert (s_add (1, 1, id, 1, false) == (id < 40));
    }
    ck_assert_ptr_nonnull (strstr (dtkv_watches_why (s_watches->watches), "watches-max"));
    for (uint8_t connection = 2; connection < 7; connection++) {
        ck_assert_int_eq (s_open (connection, 0), 0);
    }
    ck_assert_int_eq (s_open (7, 0), DTKV_TOO_MANY_WATCHES);
    for (uint32_t id = 0; id <= 4; id++) {
        ck_assert (s_add (2, 21, id, 1, false) == (id < 4));
    }
}
END_TEST

static uint64_t s_own_limit (void *argument, uint64_t client)
{
    (void) argument;
    return client * 10 * KIB;
}

START_TEST (a_clients_own_limit_replaces_the_setting)
{
    watch_memory_limit_by (s_pool, s_own_limit, NULL);
    ck_assert_uint_eq (watch_memory_share (s_pool, 0), LIMIT / 2 * 3 / 4);
    watch_memory_limit_clients (s_pool, LIMIT);
    ck_assert_uint_eq (watch_memory_share (s_pool, 0), LIMIT / 2 * 3 / 4);
    watch_memory_limit_clients (s_pool, 15 * KIB);
    ck_assert_uint_eq (watch_memory_share (s_pool, 0), 15 * KIB);
    ck_assert_uint_eq (s_fill (1), 10 * KIB);
    ck_assert_uint_eq (watch_memory_share (s_pool, 1), LIMIT / 2 * 3 / 4);
    ck_assert_uint_eq (s_fill (2), 20 * KIB);
    s_memory.bytes_max = 0;
    ck_assert_ptr_null (s_pool->take (s_pool, 999, 9 * MIB));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("watch_memory");
    TCase *facts = tcase_create ("facts");
    tcase_add_checked_fixture (facts, s_setup, s_teardown);
    tcase_add_test (facts, each_client_leaves_a_quarter_of_what_it_finds);
    tcase_add_test (facts, watches_get_half_of_what_the_data_leaves);
    tcase_add_test (facts, a_small_client_can_watch_after_the_data_has_grown);
    tcase_add_test (facts, any_number_of_clients_leave_space_for_small_writes);
    tcase_add_test (facts, a_setting_limits_each_client_further);
    tcase_add_test (facts, watches_count_their_paths_and_return_all_that_they_took);
    tcase_add_test (facts, the_cursor_of_an_interrupted_initial_state_is_counted);
    tcase_add_test (facts, a_client_at_the_limits_of_a_group_does_not_lock_others_out);
    tcase_add_test (facts, a_clients_own_limit_replaces_the_setting);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
