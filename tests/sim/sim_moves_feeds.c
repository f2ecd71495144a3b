// The change feeds of the counters. Each topic is in the subtree after its counter's, so both move
// independently. A feed must have each increment once and in order, and no other message.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_moves_internal.h"

// Open a call whose body begins with the path of the topic for a subtree's counter.
static dt_buffer_t *s_call (sim_moves_t *self, sim_moves_client_t *client,
                            const sim_moves_tree_t *source, sim_moves_call_t call, uint32_t words)
{
    char path[SIM_MOVES_PATH_BYTES];
    call.key = (uint32_t) (source - self->trees);
    call.tree = &self->trees[(call.key + 1) % SIM_MOVES_TREES];
    dt_buffer_t *body = sim_moves_call (self, client, call, words);
    msgpack_write_text (body, sim_moves_path (call.tree, "feed", path));
    return body;
}

static void s_on_set (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    if (reply && reply->code != DTKV_SUCCESS) {
        sim_moves_unexpected (self, client, reply);
    }
}

void sim_moves_add_topic (sim_moves_t *self, sim_moves_client_t *client,
                          const sim_moves_tree_t *tree)
{
    const sim_moves_call_t call = {.operation = PROTOCOL_TOPIC_SET, .done = s_on_set};
    dt_buffer_t *body = s_call (self, client, tree, call, 3);
    msgpack_write_uint (body, 0);
    msgpack_write_array (body, 0);
}

void sim_moves_add_feed (sim_moves_t *self, sim_moves_client_t *client,
                         const sim_moves_tree_t *tree)
{
    char path[SIM_MOVES_PATH_BYTES];
    const sim_moves_call_t call = {.operation = PROTOCOL_TOPIC_SOURCE, .done = s_on_set};
    msgpack_write_text (s_call (self, client, tree, call, 2), sim_moves_path (tree, "count", path));
}

static void s_check_message (sim_moves_t *self, sim_moves_tree_t *source, msgpack_cursor_t *cursor)
{
    char expected[24];
    const int bytes = snprintf (expected, sizeof expected, "%" PRIu64, 2 + source->fed++);
    (void) msgpack_cursor_array (cursor);
    (void) msgpack_cursor_uint (cursor); // Its time.
    const msgpack_slice_t message = msgpack_cursor_object (cursor, 2);
    msgpack_cursor_t fields = sim_wire_cursor (message.data, message.bytes);
    (void) msgpack_cursor_array (&fields);
    const msgpack_slice_t value = msgpack_cursor_bytes (&fields);
    if (value.bytes != (size_t) bytes || memcmp (value.data, expected, value.bytes) != 0) {
        sim_fail (self, "the feed of %s has the count '%.*s' in the place of %s", source->path,
                  (int) value.bytes, value.data ? (const char *) value.data : "", expected);
    }
    self->totals->fed++;
}

static void s_on_page (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    for (int i = 0; i < 4; i++) {
        (void) msgpack_cursor_uint (&cursor);
    }
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && sim_is_fine (self); left--) {
        s_check_message (self, &self->trees[client->call.key], &cursor);
    }
    if (reply->code != DTKV_SUCCESS || cursor.rc != 0) {
        sim_moves_unexpected (self, client, reply);
    }
}

void sim_moves_read_feed (sim_moves_t *self, sim_moves_client_t *client,
                          const sim_moves_tree_t *tree)
{
    const sim_moves_call_t call = {.operation = PROTOCOL_TOPIC_READ, .done = s_on_page};
    dt_buffer_t *body = s_call (self, client, tree, call, 3);
    msgpack_write_uint (body, 0);
    msgpack_write_uint (body, tree->fed);
}
