// Neither a backup nor the restore of a topic may take the memory that a node needs to serve.

#include <check.h>
#include <string.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_fill.h"
#include "transport/protocol/protocol_operation.h"

// A simulated node has half of memory-max to spare.
enum { GROUP = 1, VALUE_BYTES = 40000, MEMORY_MAX = 20 * VALUE_BYTES };

static few_nodes_t s_world;
static char s_value[VALUE_BYTES + 1];

static void s_setup (void)
{
    memset (s_value, 'v', VALUE_BYTES);
    few_nodes_init (&s_world, 1);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_world.nodes[id].memory_max = MEMORY_MAX;
        few_nodes_kill (&s_world, id);
        few_nodes_start (&s_world, id);
        few_nodes_pass (&s_world, 1000);
    }
    few_nodes_lead (&s_world, GROUP);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

static uint32_t s_ask (uint32_t operation, dt_buffer_t body)
{
    return few_nodes_ask (&s_world, (few_request_t){1, GROUP, operation, body, true});
}

// An element of the last reply.
static uint64_t s_number (int place)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, s_world.body.data, s_world.body.bytes);
    (void) msgpack_cursor_array (&cursor);
    for (int i = 0; i < place; i++) {
        (void) msgpack_cursor_uint (&cursor);
    }
    return msgpack_cursor_uint (&cursor);
}

// Call an operation for the keys from `first` to `last`, whose names are letters.
static void s_for_keys (uint32_t operation, int first, int last)
{
    for (int letter = first; letter <= last; letter++) {
        const char name[] = {(char) letter, 0};
        ck_assert_uint_eq (few_nodes_call (&s_world, 1, GROUP, operation, name,
                                           operation == PROTOCOL_PUT ? s_value : NULL),
                           DTKV_SUCCESS);
    }
}

static uint32_t s_hold (void)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, 1);
    return s_ask (PROTOCOL_SNAPSHOT_TAKE, body);
}

static uint32_t s_read (uint64_t index, uint64_t offset)
{
    return s_ask (PROTOCOL_SNAPSHOT_READ, few_nodes_numbers (index, offset));
}

START_TEST (a_snapshot_is_held_in_memory_only_if_the_node_can_spare_it)
{
    s_for_keys (PROTOCOL_PUT, 'a', 'q');
    ck_assert_uint_eq (s_hold (), -DT_ERR_NO_MEMORY);
    ck_assert_ptr_nonnull (strstr (s_world.text, "too little free memory"));
    s_for_keys (PROTOCOL_REMOVE, 'm', 'q');
    ck_assert_uint_eq (s_hold (), 0);
    s_for_keys (PROTOCOL_REMOVE, 'l', 'l');
    ck_assert_uint_eq (s_hold (), 0); // The memory of the one before was given back.
}
END_TEST

START_TEST (a_held_snapshot_is_freed_when_its_last_reader_has_finished)
{
    s_for_keys (PROTOCOL_PUT, 'a', 'h');
    ck_assert_uint_eq (s_hold (), 0);
    const uint64_t index = s_number (0);
    const uint64_t last = s_number (1) - 1;
    ck_assert_uint_eq (s_read (index, 0), 0);
    ck_assert_uint_eq (s_read (index, 0), 0);
    ck_assert_uint_eq (s_read (index, last), 0);
    ck_assert_uint_eq (s_read (index, last), 0);
    ck_assert_uint_eq (s_read (index, 0), DTKV_NOT_FOUND);
}
END_TEST

static dt_buffer_t s_open_body (uint32_t elements, uint64_t first, uint64_t second)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, elements);
    msgpack_write_text (&body, "t");
    msgpack_write_uint (&body, first);
    msgpack_write_uint (&body, second);
    return body;
}

// Restore a dead letter whose message only its queue has, or only create the queue.
static uint32_t s_fill (uint64_t restore_id, uint64_t offset, bool has_job)
{
    dt_buffer_t body = s_open_body (5, restore_id, PROTOCOL_FILL_QUEUE);
    msgpack_write_array (&body, 1);
    msgpack_write_text (&body, "q");
    msgpack_write_array (&body, has_job);
    if (has_job) {
        static const uint8_t rest[] = {3, 1, 0, 0, 0, 0xc0, 0, 0x92, 0, 0x91};
        msgpack_write_array (&body, 9);
        msgpack_write_uint (&body, offset);
        dt_buffer_append (&body, rest, sizeof rest);
        msgpack_write_bin (&body, s_value, VALUE_BYTES);
    }
    return s_ask (PROTOCOL_TOPIC_FILL, body);
}

START_TEST (restored_copies_of_messages_take_a_quarter_of_the_memory_at_most)
{
    dt_buffer_t body = s_open_body (4, 0, 100);
    msgpack_write_uint (&body, 0);
    ck_assert_uint_eq (s_ask (PROTOCOL_TOPIC_BEGIN, body), 0);
    const uint64_t restore_id = s_number (0);
    for (uint64_t offset = 0; offset < 5; offset++) {
        ck_assert_uint_eq (s_fill (restore_id, offset, true), 0);
    }
    ck_assert_uint_eq (s_fill (restore_id, 5, true), -DT_ERR_NO_MEMORY);
    ck_assert_uint_eq (s_fill (restore_id, 5, false), 0);
    s_for_keys (PROTOCOL_PUT, 'a', 'a');
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_backup_memory");
    TCase *tcase = tcase_create ("memory");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_snapshot_is_held_in_memory_only_if_the_node_can_spare_it);
    tcase_add_test (tcase, a_held_snapshot_is_freed_when_its_last_reader_has_finished);
    tcase_add_test (tcase, restored_copies_of_messages_take_a_quarter_of_the_memory_at_most);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
