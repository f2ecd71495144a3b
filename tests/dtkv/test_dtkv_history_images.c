// The history stores each large value once, and every event still shows its own images.

#include <check.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/tree/dtkv_history_mirror.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "dtkv/core/tree/dtkv_pack.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { VALUE_BYTES = 10000, KEYS = 4, EVENTS = 1500 };

// The fixture's history holds 1 MiB, which is about a hundred of these values.
START_TEST (an_update_adds_only_its_new_value)
{
    static char value[VALUE_BYTES + 1];
    kv_fixture_t kv;
    kv_fixture_init (&kv, &DTKV_LIMITS_DEFAULT);
    const dtkv_history_t *history = dtkv_store_history (kv.store);
    for (int i = 0; i < 90; i++) {
        memset (value, 'a' + i % 26, VALUE_BYTES);
        const char *key = i % 2 ? "one" : "other";
        if (_i == 0) {
            kv_put (&kv, key, value, 0);
        } else {
            kv_put_temp (&kv, key, value, 60000, 0);
        }
    }
    ck_assert_int_eq (kv_remove (&kv, "one", 0), 0);
    ck_assert_uint_eq (history->next - history->first, 91);
    ck_assert_uint_gt (dtkv_history_bytes (history), 90 * VALUE_BYTES);
    ck_assert_uint_lt (dtkv_history_bytes (history), 96 * VALUE_BYTES);
    for (int i = 0; i < 300; i++) {
        kv_put (&kv, "third", value, 0);
        ck_assert_uint_le (dtkv_history_bytes (history), history->bytes_max);
        ck_assert_uint_gt (history->next - history->first, 85);
    }
    dtkv_store_check (kv.store);
    kv_fixture_deinit (&kv);
}
END_TEST

// The table of images grows several times here, and must find each image meanwhile.
START_TEST (a_saved_history_also_stores_smaller_values_once)
{
    enum { BYTES = 500, NAMES = 50, UPDATES = 1100 };
    static char value[BYTES + 1];
    kv_fixture_t kv;
    kv_fixture_init (&kv, &DTKV_LIMITS_DEFAULT);
    kv.store->history_saved_above = _i ? 1024 * 1024 : 0;
    dtkv_store_keep_history (kv.store, 4 * 1024 * 1024);
    const dtkv_history_t *history = dtkv_store_history (kv.store);
    for (int i = 0; i < UPDATES; i++) {
        char key[16];
        snprintf (key, sizeof key, "k%d", i % NAMES);
        memset (value, 'a' + i % 26, BYTES);
        kv_put (&kv, key, value, 0);
        dtkv_history_check (history);
    }
    ck_assert_uint_eq (history->next - history->first, UPDATES);
    ck_assert_uint_eq (history->images.count, _i ? UPDATES : 0);
    ck_assert_int_eq (dtkv_history_bytes (history) < UPDATES * (BYTES + 200), _i);
    kv_fixture_deinit (&kv);
}
END_TEST

// A history beside plain copies of all images, by position.
typedef struct {
    dtkv_history_t history;
    dtkv_node_t *nodes[KEYS];
    dt_buffer_t before[EVENTS], after[EVENTS];
    dt_random_t random;
    uint64_t versions;
} s_twin_t;

static void s_copy_image (dt_buffer_t *image, const dtkv_node_t *node)
{
    dt_buffer_clear (image);
    if (node) {
        dtkv_reply_node (image, node, PROTOCOL_FLAG_META);
    }
}

// Put or remove a key. Values are small, large, or near the size at which they become large.
static void s_change (s_twin_t *self, uint64_t index)
{
    static uint8_t value[3 * VALUE_BYTES];
    const uint8_t key = (uint8_t) dt_random_below (&self->random, KEYS);
    const uint64_t kind = dt_random_below (&self->random, 5);
    dtkv_node_t *node = NULL;
    if (kind > 0 || !self->nodes[key]) {
        const size_t bytes = kind == 1 ? dt_random_below (&self->random, 400)
                             : kind == 2
                                 ? DTKV_IMAGE_LARGE_BYTES - dt_random_below (&self->random, 40)
                                 : dt_random_below (&self->random, sizeof value);
        // Equal ends make images collide that differ only in their first byte.
        value[0] = (uint8_t) ++self->versions;
        node = dtkv_node_new_value (&key, 1, value, bytes);
    }
    s_copy_image (&self->before[self->history.next], self->nodes[key]);
    s_copy_image (&self->after[self->history.next], node);
    dtkv_history_begin (&self->history, &key, 1, self->nodes[key]);
    dtkv_history_end (&self->history, index, node);
    dtkv_node_destroy (&self->nodes[key]);
    self->nodes[key] = node;
}

static bool s_equals (const dt_buffer_t *copy, const uint8_t *image, size_t bytes)
{
    return copy->bytes == bytes && (bytes == 0 || memcmp (copy->data, image, bytes) == 0);
}

static void s_compare (const s_twin_t *self, const dtkv_history_t *history)
{
    bool same = true;
    for (uint64_t at = history->first; at < history->next; at++) {
        const dtkv_event_t *event = dtkv_history_at (history, at);
        same &= s_equals (&self->before[at], dtkv_event_before (event), event->before_bytes) &&
                s_equals (&self->after[at], dtkv_event_after (event), event->after_bytes);
    }
    ck_assert (same);
}

static void *s_free_mirror (void *mirror)
{
    dtkv_history_mirror_deinit (mirror);
    return NULL;
}

START_TEST (events_keep_their_images_while_others_are_dropped)
{
    static s_twin_t twin;
    s_twin_t *self = &twin;
    dtkv_history_mirror_t mirror = {0};
    dtkv_history_mark_t mark = {0};
    dt_random_init (&self->random, (uint64_t) _i);
    dtkv_history_init (&self->history, (uint64_t) 65536 << (2 * _i), NULL);
    for (uint64_t index = 1; self->history.next < EVENTS - 8; index++) {
        const uint64_t events = 1 + dt_random_below (&self->random, 8);
        self->history.is_compact = dt_random_below (&self->random, 2);
        for (uint64_t i = 0; i < events; i++) {
            s_change (self, index);
        }
        if (dt_random_below (&self->random, 4) == 0) {
            dtkv_history_drop_last (&self->history, 1 + dt_random_below (&self->random, events));
        }
        dtkv_history_trim (&self->history);
        dtkv_history_check (&self->history);
        ck_assert_uint_le (dtkv_history_bytes (&self->history), self->history.bytes_max + 4096);
        s_compare (self, &self->history);
        s_compare (self, &mirror.history);
        if (dt_random_below (&self->random, 10) == 0) {
            dtkv_history_part_t part;
            dtkv_history_cut (&self->history, &mark, &part);
            dtkv_history_mirror_add (&mirror, &part);
            dtkv_history_part_deinit (&part);
        }
    }
    // Either thread may be the last to release an image.
    pthread_t thread;
    ck_assert_int_eq (pthread_create (&thread, NULL, s_free_mirror, &mirror), 0);
    dtkv_history_deinit (&self->history);
    pthread_join (thread, NULL);
    for (int i = 0; i < EVENTS; i++) {
        dt_buffer_deinit (&self->before[i]);
        dt_buffer_deinit (&self->after[i]);
    }
    for (int i = 0; i < KEYS; i++) {
        dtkv_node_destroy (&self->nodes[i]);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_history_images");
    TCase *facts = tcase_create ("facts");
    tcase_add_loop_test (facts, an_update_adds_only_its_new_value, 0, 2);
    tcase_add_loop_test (facts, a_saved_history_also_stores_smaller_values_once, 0, 2);
    tcase_add_loop_test (facts, events_keep_their_images_while_others_are_dropped, 0, 3);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
