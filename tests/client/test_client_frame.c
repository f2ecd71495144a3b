// Frames of requests in their arenas.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_frame.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_request.h"

#define CLIENT 0x1234

static void s_add (client_lane_t *lane, size_t bytes, uint8_t fill)
{
    uint8_t *place = client_lane_reserve (lane, bytes, CLIENT);
    memset (place, fill, bytes);
    client_lane_commit (lane, bytes);
}

static void s_release (client_frame_t *frame)
{
    for (uint32_t left = frame->requests; left > 0; left--) {
        client_frame_release (frame);
    }
}

static size_t s_take_and_release (client_lane_t *lane, size_t *requests)
{
    client_frame_queue_t queue = {NULL, NULL};
    client_lane_close (lane);
    client_lane_take (lane, &queue);
    size_t frames = 0;
    *requests = 0;
    for (client_frame_t *frame; (frame = client_frame_queue_pop (&queue)); frames++) {
        *requests += frame->requests - 1;
        s_release (frame);
    }
    return frames;
}

START_TEST (requests_of_one_round_share_a_frame)
{
    client_lane_t lane = {0};
    size_t requests;
    for (int i = 0; i < 10; i++) {
        s_add (&lane, 300, 1);
    }
    ck_assert_uint_eq (s_take_and_release (&lane, &requests), 1);
    ck_assert_uint_eq (requests, 10);
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (frames_never_exceed_an_arena_and_lose_nothing)
{
    client_lane_t lane = {0};
    client_frame_queue_t queue = {NULL, NULL};
    for (int i = 0; i < 5000; i++) {
        s_add (&lane, 300, (uint8_t) i);
    }
    client_lane_close (&lane);
    client_lane_take (&lane, &queue);
    int seen = 0;
    for (client_frame_t *frame; (frame = client_frame_queue_pop (&queue));) {
        ck_assert_uint_le (frame->bytes, CLIENT_ARENA_BYTES_MAX);
        for (uint32_t at = CLIENT_HEADER_BYTES; at < frame->bytes; at += 300) {
            ck_assert_uint_eq (frame->data[at], (uint8_t) seen);
            ck_assert_uint_eq (frame->data[at + 299], (uint8_t) seen);
            seen++;
        }
        s_release (frame);
    }
    ck_assert_int_eq (seen, 5000);
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (every_frame_asks_for_strict_checking)
{
    client_lane_t lane = {.key.session = _i};
    s_add (&lane, 10, 1);
    if (lane.key.session) {
        client_frame_set_session (lane.open, 19, 4);
    }
    protocol_frame_t read;
    protocol_frame_init (&read, lane.open->data, lane.open->bytes);
    ck_assert (read.strict);
    ck_assert_uint_eq (read.session_id, _i ? 19 : 0);
    ck_assert_uint_eq (msgpack_cursor_left (&read.cursor), 10);
    s_take_and_release (&lane, &(size_t){0});
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (large_request_gets_a_frame_of_its_own)
{
    client_lane_t lane = {0};
    size_t requests;
    s_add (&lane, 300, 1);
    s_add (&lane, 1 << 20, 2);
    s_add (&lane, 300, 3);
    ck_assert_uint_eq (s_take_and_release (&lane, &requests), 3);
    ck_assert_uint_eq (requests, 3);
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (frames_taken_one_by_one_share_an_arena)
{
    client_lane_t lane = {0};
    size_t requests;
    s_add (&lane, 100, 1);
    const client_arena_t *arena = lane.arena;
    for (int i = 0; i < 20; i++) {
        ck_assert_uint_eq (s_take_and_release (&lane, &requests), 1);
        ck_assert_uint_eq (requests, 1);
        s_add (&lane, 100, 1);
        ck_assert_ptr_eq (lane.arena, arena);
    }
    s_take_and_release (&lane, &requests);
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (reserved_room_may_stay_unused)
{
    client_lane_t lane = {0};
    size_t requests;
    client_lane_reserve (&lane, 100, CLIENT);
    client_lane_reserve (&lane, 1 << 20, CLIENT);
    ck_assert_uint_eq (s_take_and_release (&lane, &requests), 0);
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (header_says_client_principal_session_and_ack)
{
    client_lane_t lane = {.key = {.session = true, .principal = 77}};
    client_frame_queue_t queue = {NULL, NULL};
    static const uint8_t ping[] = {0x95, 9, 1, 0, 0, 0xc0};
    memcpy (client_lane_reserve (&lane, sizeof ping, CLIENT), ping, sizeof ping);
    client_lane_commit (&lane, sizeof ping);
    client_lane_close (&lane);
    client_lane_take (&lane, &queue);
    client_frame_t *frame = client_frame_queue_pop (&queue);
    client_frame_set_session (frame, 500, 42);
    protocol_frame_t reader;
    protocol_request_t request;
    protocol_frame_init (&reader, frame->data, frame->bytes);
    ck_assert_int_eq (protocol_frame_next (&reader, &request), 1);
    ck_assert_uint_eq (request.client_id, 77);
    ck_assert_uint_eq (request.session_id, 500);
    ck_assert_uint_eq (request.session_ack, 42);
    s_release (frame);
    client_lane_deinit (&lane);
}
END_TEST

START_TEST (the_lanes_of_former_principals_are_freed)
{
    client_lanes_t lanes = {0};
    client_lanes_find (&lanes, &(client_key_t){0})->link = 5;
    client_lanes_find (&lanes, &(client_key_t){.principal = 1})->link = 6;
    client_lanes_find (&lanes, &(client_key_t){.principal = 2})->dirty = true;
    for (uint64_t principal = 3; principal < 1000; principal++) {
        client_lane_reserve (client_lanes_find (&lanes, &(client_key_t){.principal = principal}), 1,
                             CLIENT);
        ck_assert_uint_eq (client_lanes_find (&lanes, &(client_key_t){.principal = 1})->link, 6);
        client_lanes_sweep (&lanes);
        ck_assert_uint_eq (lanes.count, 4);
    }
    ck_assert_uint_eq (client_lanes_find (&lanes, &(client_key_t){0})->link, 5);
    client_lanes_deinit (&lanes);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_frame");
    TCase *tcase = tcase_create ("frame");
    tcase_add_test (tcase, requests_of_one_round_share_a_frame);
    tcase_add_test (tcase, frames_never_exceed_an_arena_and_lose_nothing);
    tcase_add_loop_test (tcase, every_frame_asks_for_strict_checking, 0, 2);
    tcase_add_test (tcase, large_request_gets_a_frame_of_its_own);
    tcase_add_test (tcase, frames_taken_one_by_one_share_an_arena);
    tcase_add_test (tcase, reserved_room_may_stay_unused);
    tcase_add_test (tcase, header_says_client_principal_session_and_ack);
    tcase_add_test (tcase, the_lanes_of_former_principals_are_freed);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
