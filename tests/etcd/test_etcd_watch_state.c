// Which answers a Watch stream gets.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "dtkv/etcd/api/etcd_watch_state.h"
#include "tests/run_suite.h"

enum { BYTES_MAX = 4096, EVENTS_MAX = 64 };

typedef struct {
    int64_t revision, id, compacted;
    bool created, canceled, fragment;
    size_t events, bytes;
    char reason[100];
    char keys[EVENTS_MAX]; // their first bytes
} s_answer_t;

static struct {
    etcd_watch_state_t state;
    s_answer_t answers[1024];
    size_t count;
    Mvccpb__Event events[EVENTS_MAX];
    Mvccpb__KeyValue values[EVENTS_MAX];
    Mvccpb__Event *pointers[EVENTS_MAX];
} world;

static void s_on_answer (void *context, int64_t revision, Etcdserverpb__WatchResponse *answer)
{
    ck_assert_ptr_eq (context, &world);
    ck_assert_uint_lt (world.count, 1024);
    s_answer_t *heard = &world.answers[world.count++];
    *heard = (s_answer_t){.revision = revision,
                          .id = answer->watch_id,
                          .compacted = answer->compact_revision,
                          .created = answer->created,
                          .canceled = answer->canceled,
                          .fragment = answer->fragment,
                          .events = answer->n_events,
                          .bytes = protobuf_c_message_get_packed_size (&answer->base)};
    strncpy (heard->reason, answer->cancel_reason, sizeof heard->reason - 1);
    for (size_t i = 0; i < answer->n_events; i++) {
        heard->keys[i] = (char) answer->events[i]->kv->key.data[0];
    }
}

static void s_setup (void)
{
    memset (&world, 0, sizeof world);
    etcd_watch_state_init (&world.state, BYTES_MAX, s_on_answer, &world);
}

static void s_teardown (void)
{
    etcd_watch_state_check (&world.state);
    etcd_watch_state_deinit (&world.state);
}

static const s_answer_t *s_last (void)
{
    ck_assert_uint_gt (world.count, 0);
    return &world.answers[world.count - 1];
}

static ProtobufCBinaryData s_text (const char *text)
{
    return (ProtobufCBinaryData){.len = strlen (text), .data = (uint8_t *) text};
}

static etcd_watch_t *s_create (int64_t revision, int64_t id, int64_t start)
{
    Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    request.key = s_text ("a");
    request.watch_id = id;
    request.start_revision = start;
    return etcd_watch_state_create (&world.state, revision, &request);
}

// One revision puts so many keys, whose values have so many bytes.
static void s_happen (etcd_watch_t *watch, int64_t revision, size_t count, size_t bytes)
{
    static uint8_t value[BYTES_MAX * 2];
    for (size_t i = 0; i < count; i++) {
        static uint8_t keys[EVENTS_MAX];
        keys[i] = (uint8_t) ('0' + i);
        mvccpb__event__init (&world.events[i]);
        mvccpb__key_value__init (&world.values[i]);
        world.values[i].key = (ProtobufCBinaryData){.len = 1, .data = &keys[i]};
        world.values[i].value = (ProtobufCBinaryData){.len = bytes, .data = value};
        world.events[i].kv = &world.values[i];
        world.pointers[i] = &world.events[i];
    }
    etcd_watch_state_events (&world.state, watch, revision, world.pointers, count);
}

START_TEST (created_is_said_with_the_present_revision)
{
    const etcd_watch_t *watch = s_create (7, 0, 0);
    ck_assert (s_last ()->created && !s_last ()->canceled);
    ck_assert_int_eq (s_last ()->id, 0);
    ck_assert_int_eq (s_last ()->revision, 7);
    ck_assert_int_eq (watch->next, 8);
    ck_assert_int_eq (s_create (7, 0, 3)->next, 3);
}
END_TEST

START_TEST (ids_are_counted_around_those_that_clients_chose)
{
    ck_assert_int_eq (s_create (1, 0, 0)->id, 0);
    ck_assert_int_eq (s_create (1, 1, 0)->id, 1);
    ck_assert_int_eq (s_create (1, 5, 0)->id, 5);
    ck_assert_int_eq (s_create (1, 0, 0)->id, 2);
    ck_assert_int_eq (s_create (1, ETCD_WATCH_NONE, 0)->id, 3);
    ck_assert_int_eq (s_create (1, 0, 0)->id, 4);
    ck_assert_int_eq (s_create (1, 0, 0)->id, 6);
}
END_TEST

START_TEST (an_id_is_not_given_twice)
{
    etcd_watch_t *watch = s_create (1, 9, 0);
    ck_assert_ptr_null (s_create (1, 9, 0));
    ck_assert (s_last ()->created && s_last ()->canceled);
    ck_assert_int_eq (s_last ()->id, ETCD_WATCH_NONE);
    ck_assert_str_eq (s_last ()->reason, "mvcc: duplicate watch ID provided on the WatchStream");
    etcd_watch_state_cancel (&world.state, watch, 1, 0, NULL);
    ck_assert (s_last ()->canceled && !s_last ()->created);
    ck_assert_int_eq (s_last ()->id, 9);
    ck_assert_ptr_nonnull (s_create (1, 9, 0));
}
END_TEST

START_TEST (an_empty_range_is_refused)
{
    static const struct {
        const char *from, *to;
        bool good;
    } cases[] = {{"b", "a", false}, {"b", "b", false}, {"ab", "a", false}, {"a", "ab", true},
                 {"a", "b", true},  {"b", "", true},   {"", "a", true}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
        request.key = s_text (cases[i].from);
        request.range_end = s_text (cases[i].to);
        const etcd_watch_t *watch = etcd_watch_state_create (&world.state, 1, &request);
        ck_assert_msg ((watch != NULL) == cases[i].good, "%s %s", cases[i].from, cases[i].to);
        ck_assert (cases[i].good ||
                   strcmp (s_last ()->reason, "mvcc: watcher range is empty") == 0);
    }
    Etcdserverpb__WatchCreateRequest all = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    all.key = s_text ("b");
    all.range_end = (ProtobufCBinaryData){.len = 1, .data = (uint8_t *) ""}; // to the end
    ck_assert_ptr_nonnull (etcd_watch_state_create (&world.state, 1, &all));
}
END_TEST

START_TEST (a_revision_is_one_answer)
{
    etcd_watch_t *watch = s_create (1, 0, 0);
    s_happen (watch, 2, 10, BYTES_MAX);
    ck_assert_uint_eq (world.count, 2);
    ck_assert_uint_eq (s_last ()->events, 10);
    ck_assert (!s_last ()->fragment);
    ck_assert_int_eq (s_last ()->revision, 2);
}
END_TEST

START_TEST (fragments_are_as_large_as_allowed_and_marked)
{
    etcd_watch_t *watch = s_create (1, 0, 0);
    watch->fragment = true;
    s_happen (watch, 2, 10, 1000);
    ck_assert_uint_eq (world.count, 4); // created, then 4 + 4 + 2
    char keys[EVENTS_MAX + 1] = "";
    for (size_t i = 1; i < world.count - 1; i++) {
        strncat (keys, world.answers[i].keys, world.answers[i].events);
        ck_assert_uint_le (world.answers[i].bytes, BYTES_MAX);
    }
    ck_assert_str_eq (keys, "01234567");
    ck_assert (world.answers[1].fragment && world.answers[2].fragment && !s_last ()->fragment);
    // One event cannot be divided.
    s_happen (watch, 3, 1, 2 * BYTES_MAX);
    ck_assert_uint_eq (s_last ()->events, 1);
    ck_assert (!s_last ()->fragment);
}
END_TEST

START_TEST (progress_is_not_told_of_a_revision_that_is_still_to_come)
{
    etcd_watch_t *watch = s_create (1, 0, 100);
    watch->notify = true;
    etcd_watch_state_notify (&world.state, watch, 99);
    etcd_watch_state_notify (&world.state, watch, 99);
    ck_assert_uint_eq (world.count, 1);
    etcd_watch_state_notify (&world.state, watch, 100);
    ck_assert_uint_eq (world.count, 2);
}
END_TEST

START_TEST (progress_is_told_to_those_who_heard_nothing)
{
    etcd_watch_t *watch = s_create (1, 0, 0);
    etcd_watch_state_notify (&world.state, watch, 4);
    etcd_watch_state_notify (&world.state, watch, 4);
    ck_assert_uint_eq (world.count, 1); // it did not ask for it
    watch->notify = true;
    etcd_watch_state_notify (&world.state, watch, 4);
    ck_assert_uint_eq (world.count, 2);
    ck_assert_int_eq (s_last ()->revision, 4);
    ck_assert_uint_eq (s_last ()->events, 0);
    s_happen (watch, 5, 1, 1);
    etcd_watch_state_notify (&world.state, watch, 6);
    ck_assert_uint_eq (world.count, 3);
    etcd_watch_state_notify (&world.state, watch, 7);
    ck_assert_uint_eq (world.count, 4);
    etcd_watch_state_progress (&world.state, 8);
    ck_assert_int_eq (s_last ()->id, ETCD_WATCH_NONE);
    ck_assert_int_eq (s_last ()->revision, 8);
    ck_assert (!s_last ()->canceled && !s_last ()->created);
}
END_TEST

START_TEST (requested_progress_is_not_from_before_the_start)
{
    (void) s_create (1, 0, 100);
    etcd_watch_state_progress (&world.state, 98);
    ck_assert_uint_eq (world.count, 1);
    etcd_watch_state_progress (&world.state, 99);
    ck_assert_uint_eq (world.count, 2);
    ck_assert_int_eq (s_last ()->id, ETCD_WATCH_NONE);
    ck_assert_int_eq (s_last ()->revision, 99);
}
END_TEST

START_TEST (progress_does_not_go_back_behind_an_event)
{
    etcd_watch_t *watch = s_create (1, 0, 0);
    watch->notify = watch->quiet = true;
    s_happen (watch, 7, 1, 1);
    etcd_watch_state_progress (&world.state, 5);
    ck_assert_int_eq (s_last ()->id, ETCD_WATCH_NONE);
    ck_assert_int_eq (s_last ()->revision, 7);
    etcd_watch_state_notify (&world.state, watch, 6);
    etcd_watch_state_notify (&world.state, watch, 6);
    ck_assert_uint_eq (world.count, 3);
}
END_TEST

START_TEST (watches_that_are_not_equally_far_get_their_own_progress)
{
    etcd_watch_t *ahead = s_create (1, 1, 0);
    etcd_watch_t *behind = s_create (1, 2, 0);
    s_happen (ahead, 7, 1, 1);
    etcd_watch_state_passed (behind, 5);
    etcd_watch_state_progress (&world.state, 5);
    ck_assert_uint_eq (world.count, 5);
    ck_assert_int_eq (world.answers[3].id, 1);
    ck_assert_int_eq (world.answers[3].revision, 7);
    ck_assert_int_eq (world.answers[4].id, 2);
    ck_assert_int_eq (world.answers[4].revision, 5);
    etcd_watch_state_passed (behind, 9);
    etcd_watch_state_progress (&world.state, 6);
    ck_assert_uint_eq (world.count, 6);
    ck_assert_int_eq (s_last ()->id, ETCD_WATCH_NONE);
    ck_assert_int_eq (s_last ()->revision, 7);
}
END_TEST

START_TEST (a_lost_history_ends_the_watch_with_the_oldest_revision)
{
    etcd_watch_state_cancel (&world.state, s_create (90, 0, 3), 90, 50, NULL);
    ck_assert (s_last ()->canceled);
    ck_assert_int_eq (s_last ()->compacted, 50);
    ck_assert_int_eq (s_last ()->revision, 90);
    ck_assert_ptr_null (etcd_watch_state_find (&world.state, 0));
}
END_TEST

// Changes come from sources that begin anywhere and say what others said before.
START_TEST (every_revision_comes_once_whatever_the_sources_repeat)
{
    dt_random_t random;
    uint64_t seed = (uint64_t) _i + 1;
    dt_random_init (&random, seed);
    int64_t start = (int64_t) dt_random_below (&random, 40) + 1;
    etcd_watch_t *watch = s_create (20, 0, start);
    while (watch->next < 60) {
        // A source begins at or before what is wanted, goes on for a while, and ends.
        int64_t at = watch->next - (int64_t) dt_random_below (&random, 5);
        int64_t end = at + (int64_t) dt_random_below (&random, 10);
        for (; at < end; at++) {
            if (at > 0 && at % 3) { // the others concern other keys
                s_happen (watch, at, 1, 1);
            } else {
                etcd_watch_state_passed (watch, at);
            }
        }
    }
    size_t next = 1;
    for (int64_t revision = start; revision < watch->next; revision++) {
        if (revision % 3) {
            ck_assert_msg (next < world.count && world.answers[next].revision == revision,
                           "seed %lu: revision %ld", seed, revision);
            next++;
        }
    }
    ck_assert_uint_eq (next, world.count);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_watch_state");
    TCase *tests = tcase_create ("answers");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, created_is_said_with_the_present_revision);
    tcase_add_test (tests, ids_are_counted_around_those_that_clients_chose);
    tcase_add_test (tests, an_id_is_not_given_twice);
    tcase_add_test (tests, an_empty_range_is_refused);
    tcase_add_test (tests, a_revision_is_one_answer);
    tcase_add_test (tests, fragments_are_as_large_as_allowed_and_marked);
    tcase_add_test (tests, progress_is_not_told_of_a_revision_that_is_still_to_come);
    tcase_add_test (tests, progress_is_told_to_those_who_heard_nothing);
    tcase_add_test (tests, requested_progress_is_not_from_before_the_start);
    tcase_add_test (tests, progress_does_not_go_back_behind_an_event);
    tcase_add_test (tests, watches_that_are_not_equally_far_get_their_own_progress);
    tcase_add_test (tests, a_lost_history_ends_the_watch_with_the_oldest_revision);
    tcase_add_loop_test (tests, every_revision_comes_once_whatever_the_sources_repeat, 0, 100);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
