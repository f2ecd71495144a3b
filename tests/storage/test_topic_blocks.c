// Message files against a plain array of messages: every message can be found, and damage costs only
// the messages that have bytes in the damaged blocks.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_random.h"
#include "storage/topic/topic_file.h"
#include "storage/topic/topic_manifest.h"
#include "storage/topic/topic_scan.h"
#include "tests/run_suite.h"

enum { MESSAGES = 200, FIRST = 1000, LONGEST = 3 * TOPIC_BLOCK_BYTES, BLOCKS_MAX = 4 * MESSAGES };

static struct {
    uint64_t time_ms;
    uint32_t position; // In the stream of payloads.
    uint32_t bytes;    // Its content is s_noise, from the message's number on.
} s_messages[MESSAGES];

static uint8_t s_noise[LONGEST + MESSAGES];
static uint8_t s_blocks[BLOCKS_MAX][TOPIC_BLOCK_BYTES];
static topic_extent_t s_file;
static dt_random_t s_random;
static unsigned s_loads;

static void s_store (void *context, topic_file_id_t file, uint32_t number, uint8_t *block)
{
    (void) context;
    ck_assert (topic_block_is_sound (block, file, number));
    memcpy (s_blocks[number], block, TOPIC_BLOCK_BYTES);
    free (block);
}

static const uint8_t *s_load (void *context, uint32_t number, bool reads_on)
{
    (void) context;
    (void) reads_on;
    s_loads++;
    return topic_block_is_sound (s_blocks[number], s_file.id, number) ? s_blocks[number] : NULL;
}

// Some messages end at or just before the end of a block, so that the next header is split.
static uint32_t s_length (uint32_t position)
{
    switch (dt_random_below (&s_random, 6)) {
    case 0:
        return (uint32_t) dt_random_below (&s_random, LONGEST);
    case 1:
        return 2 * TOPIC_BLOCK_PAYLOAD_BYTES - position % TOPIC_BLOCK_PAYLOAD_BYTES -
               TOPIC_MESSAGE_HEADER_BYTES - (uint32_t) dt_random_below (&s_random, 4) * 4;
    default:
        return (uint32_t) dt_random_below (&s_random, 300);
    }
}

static void s_fill (uint64_t seed)
{
    dt_random_init (&s_random, seed);
    for (size_t i = 0; i < sizeof s_noise; i++) {
        s_noise[i] = (uint8_t) dt_random_next (&s_random);
    }
    topic_tail_t tail = {0};
    s_file = (topic_extent_t){.id = {7, FIRST}};
    const topic_appender_t appender = {&s_file, &tail, s_store, NULL};
    uint32_t position = 0;
    for (size_t i = 0; i < MESSAGES; i++) {
        const uint64_t previous_ms = i > 0 ? s_messages[i - 1].time_ms : 0;
        s_messages[i].time_ms = previous_ms + (dt_random_chance (&s_random, 1, 5) ? 2 : 0);
        s_messages[i].position = position;
        s_messages[i].bytes = s_length (position);
        position += TOPIC_MESSAGE_HEADER_BYTES + s_messages[i].bytes;
        topic_append (&appender, &(topic_message_t){FIRST + i, s_messages[i].time_ms, previous_ms,
                                                    s_noise + i, s_messages[i].bytes});
        (void) topic_tail_checksum (&tail);
    }
    topic_append_padding (&appender);
}

static topic_scan_t s_scan (void)
{
    return (topic_scan_t){
        .load = s_load, .first = FIRST, .end = FIRST + MESSAGES, .blocks = s_file.blocks};
}

static int s_compare_current (topic_scan_t *scan, size_t i)
{
    dt_buffer_t copy = {0};
    const int rc = topic_scan_copy (scan, &copy);
    ck_assert (scan->offset == FIRST + i && scan->time_ms == s_messages[i].time_ms);
    ck_assert (rc != 0 || (copy.bytes == s_messages[i].bytes &&
                           memcmp (copy.data, s_noise + i, copy.bytes) == 0));
    dt_buffer_deinit (&copy);
    return rc;
}

START_TEST (every_message_is_found_by_offset_and_time_in_few_loads)
{
    s_fill ((uint64_t) _i);
    for (int turn = 0; turn < 300; turn++) {
        const topic_target_t target = {
            FIRST + dt_random_below (&s_random, MESSAGES + 1),
            dt_random_below (&s_random, s_messages[MESSAGES - 1].time_ms + 2)};
        size_t i = target.offset - FIRST;
        while (i < MESSAGES && s_messages[i].time_ms < target.time_ms) {
            i++;
        }
        topic_scan_t scan = s_scan ();
        const bool knows =
            turn % 2 && i < MESSAGES && target.time_ms < s_messages[target.offset - FIRST].time_ms;
        scan.guess = knows ? s_messages[i].position / TOPIC_BLOCK_PAYLOAD_BYTES : (uint32_t) turn;
        s_loads = 0;
        int rc = topic_scan_seek (&scan, target, 0);
        ck_assert_uint_le (s_loads, knows && scan.guess > 0 ? 4 : 13);
        for (const size_t end = i + 3; i < end && i < MESSAGES; i++) {
            ck_assert (rc == 0 && s_compare_current (&scan, i) == 0);
            rc = topic_scan_next (&scan);
        }
        ck_assert_int_eq (rc, i < MESSAGES ? 0 : DT_ERR_NOT_FOUND);
    }
}
END_TEST

static bool s_is_damaged (size_t i)
{
    const uint32_t last =
        s_messages[i].position + TOPIC_MESSAGE_HEADER_BYTES + s_messages[i].bytes - 1;
    bool is_damaged = false;
    for (uint32_t at = s_messages[i].position / TOPIC_BLOCK_PAYLOAD_BYTES;
         at <= last / TOPIC_BLOCK_PAYLOAD_BYTES; at++) {
        is_damaged |= !s_load (NULL, at, false);
    }
    return is_damaged;
}

START_TEST (damage_costs_only_the_messages_in_the_damaged_blocks)
{
    s_fill ((uint64_t) _i);
    for (int i = 0; i < 4 * _i; i++) {
        uint8_t *block = s_blocks[dt_random_below (&s_random, s_file.blocks)];
        block[dt_random_below (&s_random, TOPIC_BLOCK_BYTES)]++;
    }
    unsigned lost = 0;
    for (size_t i = 0; i < MESSAGES; i++) {
        topic_scan_t scan = s_scan ();
        int rc = topic_scan_seek (&scan, (topic_target_t){FIRST + i, 0}, 0);
        rc = rc ? rc : s_compare_current (&scan, i);
        ck_assert_int_eq (rc, s_is_damaged (i) ? DT_ERR_CORRUPT : 0);
        if (rc != 0) {
            lost++;
            const size_t end = topic_scan_end_of_damage (&scan) - FIRST;
            ck_assert (end > i && end <= MESSAGES && s_is_damaged (end - 1));
        }
    }
    ck_assert_uint_gt (lost, 0);
}
END_TEST

START_TEST (a_block_is_sound_only_unchanged_and_in_its_own_place)
{
    s_fill (1);
    ck_assert (!topic_block_is_sound (s_blocks[1], s_file.id, 2));
    ck_assert (!topic_block_is_sound (s_blocks[1], (topic_file_id_t){8, FIRST}, 1));
    ck_assert (!topic_block_is_sound (s_blocks[1], (topic_file_id_t){7, FIRST + 1}, 1));
    for (size_t i = 0; i < TOPIC_BLOCK_BYTES; i++) {
        s_blocks[1][i] ^= 16;
        ck_assert (!topic_block_is_sound (s_blocks[1], s_file.id, 1));
        s_blocks[1][i] ^= 16;
    }
}
END_TEST

START_TEST (a_manifest_is_read_in_pieces_of_any_size)
{
    dt_buffer_t content = {0};
    dt_buffer_printf (&content, "sixteen bytes...");
    topic_manifest_write_head (2, &content);
    const topic_extent_t files[] = {{{1, 0}, 3, 4}, {{UINT64_MAX, 9}, 1, UINT32_MAX}};
    topic_manifest_write_file (&files[0], &content);
    topic_manifest_write_file (&files[1], &content);
    dt_buffer_printf (&content, "and the state");
    for (size_t piece = 1; piece <= content.bytes; piece++) {
        topic_manifest_t manifest = {0};
        for (size_t at = 0; at < content.bytes; at += piece) {
            const size_t left = content.bytes - at;
            ck_assert_int_eq (
                topic_manifest_feed (&manifest, content.data + at, left < piece ? left : piece), 0);
        }
        ck_assert_uint_eq (manifest.count, 2);
        const topic_extent_t last = topic_manifest_at (&manifest, 1);
        ck_assert_int_eq (memcmp (&last, &files[1], sizeof last), 0);
        topic_manifest_deinit (&manifest);
    }
    dt_buffer_deinit (&content);
}
END_TEST

START_TEST (only_the_exact_name_is_that_of_a_message_file)
{
    topic_file_id_t id;
    ck_assert (topic_file_parse_name ("00000000000000000003-18446744073709551615.msg", &id));
    ck_assert (id.topic == 3 && id.first == UINT64_MAX);
    ck_assert (!topic_file_parse_name ("00000000000000000003-18446744073709551616.msg", &id));
    ck_assert (!topic_file_parse_name ("00000000000000000003-00000000000000000000.bak", &id));
    ck_assert (!topic_file_parse_name ("3-0.msg", &id));
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("blocks");
    tcase_add_loop_test (tcase, every_message_is_found_by_offset_and_time_in_few_loads, 1, 9);
    tcase_add_loop_test (tcase, damage_costs_only_the_messages_in_the_damaged_blocks, 1, 13);
    tcase_add_test (tcase, a_block_is_sound_only_unchanged_and_in_its_own_place);
    tcase_add_test (tcase, a_manifest_is_read_in_pieces_of_any_size);
    tcase_add_test (tcase, only_the_exact_name_is_that_of_a_message_file);
    Suite *suite = suite_create ("topic_blocks");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
