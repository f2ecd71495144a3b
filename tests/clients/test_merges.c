// The merge of a watch's groups in the C library, with the cases of merges.json.

#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/client/coordination/client_watch_merge.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum { STEPS_MAX = 32 };

static json_t *s_cases;
static client_merge_t s_merge;
static dt_buffer_t s_bytes[STEPS_MAX];          // By step. The merge borrows them.
static client_merge_lane_t *s_lanes[STEPS_MAX]; // By step: a lane that it has given a stream.

// By step: a piece that waits in a stream, because a lane has only one.
static struct {
    client_merge_lane_t *lane;
    client_merge_piece_t piece;
} s_waiting[STEPS_MAX];

static void s_encode (const json_t *value, dt_buffer_t *out)
{
    if (json_is_array (value)) {
        msgpack_write_array (out, (uint32_t) json_array_size (value));
        for (size_t i = 0; i < json_array_size (value); i++) {
            s_encode (json_array_get (value, i), out);
        }
    } else if (json_is_string (value)) {
        msgpack_write_bin (out, json_string_value (value), (uint32_t) json_string_length (value));
    } else if (json_is_integer (value)) {
        msgpack_write_uint (out, (uint64_t) json_integer_value (value));
    } else if (json_is_boolean (value)) {
        msgpack_write_bool (out, json_is_true (value));
    } else {
        msgpack_write_nil (out);
    }
}

static uint64_t s_number (const json_t *array, size_t position)
{
    return (uint64_t) json_integer_value (json_array_get (array, position));
}

static const char *s_text (const json_t *array, size_t position)
{
    const char *text = json_string_value (json_array_get (array, position));
    return text ? text : "";
}

static void s_begin (const char *top, const char *cursor)
{
    client_parts_t parts = {0};
    if (cursor) {
        ck_assert (client_cursor_read (&parts, dt_text (top), cursor));
    } else {
        client_parts_set (&parts, (client_part_t){dt_text (top), 0, CLIENT_NO_INDEX});
    }
    client_merge_init (&s_merge, &parts, false);
}

static void s_expect_cursor (const char *expected)
{
    dt_buffer_t cursor = {0};
    client_merge_write_cursor (&s_merge, &cursor);
    dt_buffer_append (&cursor, "", 1);
    ck_assert_str_eq ((const char *) cursor.data, expected);
    dt_buffer_deinit (&cursor);
}

static bool s_take (client_merge_piece_t *piece)
{
    for (size_t i = 0; i < STEPS_MAX; i++) {
        client_merge_lane_t *lane = s_waiting[i].lane;
        if (lane && !lane->has_piece) {
            lane->has_piece = true;
            lane->piece = s_waiting[i].piece;
            s_waiting[i].lane = NULL;
        }
    }
    return client_merge_take (&s_merge, piece, &(void *){NULL});
}

// A write is an index, or an index and the number of its changes.
static void s_expect_writes (const json_t *writes)
{
    size_t count = 0;
    for (client_merge_piece_t piece; s_take (&piece);) {
        if (piece.event.kind == DT_WATCH_CHANGES) {
            const json_t *write = json_array_get (writes, count);
            const bool is_pair = json_is_array (write);
            ck_assert_uint_eq (piece.event.index,
                               is_pair ? s_number (write, 0) : s_number (writes, count));
            ck_assert_uint_eq (piece.event.count, is_pair ? s_number (write, 1) : 1);
            count++;
        }
    }
    ck_assert_uint_eq (count, json_array_size (writes));
}

static void s_step_in_lane (const json_t *step, size_t number, client_merge_lane_t *lane)
{
    const char *kind = s_text (step, 0);
    s_encode (json_array_get (step, json_array_size (step) - 1), &s_bytes[number]);
    const dt_bytes_t last = dt_bytes (s_bytes[number].data, s_bytes[number].bytes);
    if (strcmp (kind, "request") == 0) {
        dt_buffer_t request = {0};
        client_merge_write_request (&s_merge, lane, &request);
        ck_assert_uint_eq (request.bytes, last.bytes);
        ck_assert_mem_eq (request.data, last.data, last.bytes);
        dt_buffer_deinit (&request);
    } else if (strcmp (kind, "opened") == 0) {
        const client_merge_answer_t answer = {
            .group = (uint32_t) s_number (step, 2), .index = s_number (step, 3), .news = last};
        ck_assert (client_merge_opened (&s_merge, lane, &answer));
    } else if (strcmp (kind, "settled") == 0) {
        lane->settled = (client_settled_t){s_number (step, 2), s_number (step, 3), false};
    } else {
        client_merge_piece_t piece = {
            .event = {.kind = DT_WATCH_PROGRESS, .index = s_number (step, 2)},
            .reached = s_number (step, 2),
            .serial = number};
        if (strcmp (kind, "stop") == 0) {
            piece.stop = last;
        } else {
            const uint8_t *bytes = last.data;
            piece.event.kind = DT_WATCH_CHANGES;
            piece.event.count = 1;
            piece.event.changes = (dt_iterator_t){bytes, bytes + 1, 1, false};
            piece.tie = dt_bytes (bytes + 1, json_array_size (step) > 3 ? last.bytes - 1 : 0);
        }
        s_waiting[number].lane = lane;
        s_waiting[number].piece = piece;
    }
}

static void s_step (const json_t *step, size_t number)
{
    if (strcmp (s_text (step, 0), "take") == 0) {
        s_expect_writes (json_array_get (step, 1));
        return;
    }
    if (strcmp (s_text (step, 0), "cursor") == 0) {
        s_expect_cursor (s_text (step, 1));
        return;
    }
    client_merge_lane_t *lane = s_merge.lanes;
    while (lane->group != s_number (step, 1)) {
        lane = lane->next;
    }
    if (!lane->stream) {
        lane->stream = s_lanes[number] = lane;
    }
    s_step_in_lane (step, number, lane);
}

START_TEST (cursors_are_read_and_written)
{
    size_t i;
    const json_t *item;
    json_array_foreach (json_object_get (s_cases, "cursors"), i, item)
    {
        s_begin (s_text (item, 0), s_text (item, 1));
        s_expect_cursor (s_text (item, 2));
        client_merge_deinit (&s_merge);
    }
    json_array_foreach (json_object_get (s_cases, "not_cursors"), i, item)
    {
        const char *text = json_string_value (item);
        ck_assert_msg (!client_cursor_read (&(client_parts_t){0}, dt_text ("app"), text), "%s",
                       text);
    }
}
END_TEST

START_TEST (a_merge_does_what_its_case_says)
{
    const json_t *merge = json_array_get (json_object_get (s_cases, "merges"), (size_t) _i);
    const json_t *steps = json_object_get (merge, "steps");
    ck_assert_uint_le (json_array_size (steps), STEPS_MAX);
    s_begin ("app", json_string_value (json_object_get (merge, "cursor")));
    for (size_t i = 0; i < json_array_size (steps); i++) {
        s_step (json_array_get (steps, i), i);
    }
    client_merge_deinit (&s_merge);
    for (size_t i = 0; i < STEPS_MAX; i++) {
        dt_buffer_deinit (&s_bytes[i]);
        free (s_lanes[i]);
        s_lanes[i] = s_waiting[i].lane = NULL;
    }
}
END_TEST

// With a search through all parts for each lane, this would take minutes.
START_TEST (a_lane_costs_nothing_for_the_parts_of_others)
{
    enum { MOUNTS = 60000 };
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "1.5");
    for (int i = 0; i < MOUNTS; i++) {
        dt_buffer_printf (&text, ",%d.7:m%05d", i + 2, i);
    }
    dt_buffer_append (&text, "", 1);
    s_begin ("app", (const char *) text.data);
    s_expect_cursor ((const char *) text.data);
    for (const client_merge_lane_t *lane = s_merge.lanes; lane; lane = lane->next) {
        dt_buffer_clear (&text);
        client_merge_write_request (&s_merge, lane, &text);
        msgpack_cursor_t request;
        msgpack_cursor_init (&request, text.data, text.bytes);
        ck_assert_uint_eq (msgpack_cursor_array (&request), lane->group == 1 ? MOUNTS + 2 : 2);
    }
    client_merge_deinit (&s_merge);
    dt_buffer_deinit (&text);
}
END_TEST

int main (void)
{
    s_cases = json_load_file (MERGES_FILE, 0, NULL);
    if (!s_cases) {
        return EXIT_FAILURE;
    }
    Suite *suite = suite_create ("merges");
    TCase *tcase = tcase_create ("cases");
    tcase_add_test (tcase, cursors_are_read_and_written);
    tcase_add_loop_test (tcase, a_merge_does_what_its_case_says, 0,
                         (int) json_array_size (json_object_get (s_cases, "merges")));
    tcase_add_test (tcase, a_lane_costs_nothing_for_the_parts_of_others);
    suite_add_tcase (suite, tcase);
    const int code = run_suite (suite);
    json_decref (s_cases);
    return code;
}
