// Topics move back and forth under random requests. A twin store gets the same requests at the same
// indexes, and never moves them. The invariant: no reply shows a difference between the two.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_random.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "tests/dtkv/kv_topic_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 60, MOVES = 4, TWIN = 2, BODY_BYTES = 4096 };

typedef struct {
    kv_group_t groups[TWIN + 1];
    kv_topic_move_t move; // Its source serves the subtree.
    dt_random_t random;
    uint64_t session; // It is open in the twin and in the source; or 0.
    bool is_topic;    // The subtree is one topic, and not a directory of them.
    int seed;
} s_run_t;

static const char *const s_topics[] = {"a.t", "a.d.u", "a.f"};

static int s_below (s_run_t *run, uint64_t bound)
{
    return (int) dt_random_below (&run->random, bound);
}

// Give the next entry the same index in all stores.
static void s_align (s_run_t *run)
{
    uint64_t index = 0;
    for (int i = 0; i <= TWIN; i++) {
        const uint64_t applied = dtkv_store_applied_index (run->groups[i].kv.store);
        index = applied > index ? applied : index;
    }
    for (int i = 0; i <= TWIN; i++) {
        kv_fixture_t *kv = &run->groups[i].kv;
        kv->context.index = index - dtkv_store_tree (kv->store)->index_offset;
        kv->context.wall_ms = index;
    }
}

static void s_pass (s_run_t *run, int ms)
{
    s_align (run);
    for (int i = 0; i <= TWIN; i++) {
        kv_clock (&run->groups[i].kv, run->groups[i].kv.context.cluster_time_ms + (uint64_t) ms);
    }
}

static __attribute__ ((format (printf, 3, 4))) int s_ask (s_run_t *run, uint16_t operation,
                                                          const char *format, ...)
{
    char body[BODY_BYTES];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    kv_group_t *both[] = {run->move.source, &run->groups[TWIN]};
    const bool is_owned = operation == PROTOCOL_TAKE && s_below (run, 2);
    int codes[2];
    s_align (run);
    for (int i = 0; i < 2; i++) {
        both[i]->kv.context.session_id = is_owned ? run->session : 0;
        codes[i] = protocol_row (operation)->kind == PROTOCOL_KIND_READ
                       ? kv_group_read (both[i], operation, body)
                       : kv_apply_text (&both[i]->kv, operation, body);
        both[i]->kv.context.session_id = 0;
    }
    const dt_buffer_t *got = &both[0]->kv.reply;
    const dt_buffer_t *wanted = &both[1]->kv.reply;
    if (codes[0] != codes[1] || codes[0] == DTKV_CLIENT_REQ_ERROR ||
        dtkv_bytes_compare (got->data, got->bytes, wanted->data, wanted->bytes) != 0) {
        ck_abort_msg ("seed %d: operation %d %.80s gives %d %.300s, and %d in the twin", run->seed,
                      operation, body, codes[0], kv_reply (&both[0]->kv), codes[1]);
    }
    return codes[0];
}

static const dtkv_topic_t *s_find (const s_run_t *run, const char *path)
{
    return dtkv_topics_find (kv_group_topics (&run->groups[TWIN]), (const uint8_t *) path,
                             strlen (path));
}

// Do what a leader does for queues that need messages or their keys.
static void s_copy (s_run_t *run)
{
    kv_group_t *twin = &run->groups[TWIN];
    kv_fixture_t *source = &run->move.source->kv;
    dt_buffer_clear (&twin->kv.reply);
    dt_buffer_clear (&twin->kv.body);
    if (dtkv_job_copy_plan (kv_group_topics (twin), twin->kv.context.cluster_time_ms, true,
                            &twin->kv.reply, &twin->kv.body)) {
        kv_group_follow_plan (twin, RAFT_READ_PLANNED);
        dt_buffer_append (&twin->kv.body, twin->kv.reply.data, twin->kv.reply.bytes);
        dt_buffer_clear (&source->body);
        dt_buffer_append (&source->body, twin->kv.body.data, twin->kv.body.bytes);
        s_align (run);
        ck_assert_int_eq (kv_apply (&twin->kv, DTKV_JOB_COPY), 0);
        ck_assert_int_eq (kv_apply (source, DTKV_JOB_COPY), 0);
    }
}

static void s_settle (s_run_t *run, const char *path, const dtkv_topic_t *topic, int offset)
{
    const dtkv_queue_t *queue = topic->queues[s_below (run, topic->queue_count)];
    const dtkv_job_t *job = dtkv_jobs_find (&queue->jobs, PROTOCOL_JOB_HELD, (uint64_t) offset);
    const int token = job ? (int) job->token : 1;
    const int action = s_below (run, 4);
    offset = job ? (int) job->offset : offset;
    for (int name = 0; name < 2; name++) {
        s_ask (run, PROTOCOL_TAKE_READ, "['%s.q%d' %d]", path, name, token);
        s_ask (run, PROTOCOL_TAKE_EXTEND, "['%s.q%d' %d]", path, name, token);
        s_ask (run, PROTOCOL_SETTLE, "['%s.q%d' %d %d %d 1 nil '%s']", path, name, token, action,
               offset, action == PROTOCOL_SETTLE_FAIL ? "why" : "");
    }
}

static void s_administer (s_run_t *run, const char *path, int offset)
{
    const int name = s_below (run, 2);
    const int choice = s_below (run, 4);
    switch (s_below (run, run->is_topic ? 6 : 8)) {
    case 0:
        s_ask (run, PROTOCOL_TOPIC_SET, "['%s' 2 [%d 0 %d %d]]", path, name * 6000,
               choice == 1 ? 20 : 0, choice == 2);
        break;
    case 1:
        s_ask (run, PROTOCOL_TOPIC_TRIM, "['%s' %d]", path, offset);
        break;
    case 2:
        s_ask (run, PROTOCOL_QUEUE_SET, "['%s.q%d' 0 [3000 3 500] %d]", path, name, offset);
        break;
    case 3:
        s_ask (run, PROTOCOL_QUEUE_REMOVE, "['%s.q%d']", path, name);
        s_ask (run, PROTOCOL_QUEUE_SET, "['%s.q%d' 0 [4000 2 nil nil nil nil %d]]", path, name,
               choice % 2);
        break;
    case 4:
        s_ask (run, PROTOCOL_DEAD_SETTLE, "['%s.q%d' %d %d]", path, name, choice % 2, offset);
        break;
    case 5:
        s_ask (run, PROTOCOL_PRODUCER_OPEN, "['%s' 'p%d']", path, name);
        break;
    default:
        if (strcmp (path, "a.f") != 0) { // A feed cannot be made again during a move.
            s_ask (run, PROTOCOL_TOPIC_REMOVE, "['%s']", path);
            s_ask (run, PROTOCOL_PUT, "['%s%s' 'v' %d]", path, name ? ".q0" : "",
                   PROTOCOL_FLAG_PARENTS);
        }
    }
}

static void s_change (s_run_t *run)
{
    const char *path = run->is_topic ? "a" : s_topics[s_below (run, 3)];
    const dtkv_topic_t *topic = s_find (run, path);
    if (!topic) {
        s_ask (run, PROTOCOL_REMOVE, "['%s' %d]", path, PROTOCOL_FLAG_RECURSIVE);
        s_ask (run, PROTOCOL_TOPIC_SET, "['%s' 1 [] %d]", path, PROTOCOL_FLAG_PARENTS);
        return;
    }
    const int offset = (int) topic->first + s_below (run, topic->end - topic->first + 1);
    const int number = s_below (run, 3000);
    const int choice = s_below (run, 20);
    if (choice < 5) {
        s_ask (run, PROTOCOL_PUBLISH, "['%s' [['%*d' 'k%d'] [nil nil 'h' 'v']]]", path, number,
               offset, number % 5);
    } else if (choice < 8) {
        s_ask (run, PROTOCOL_TAKE, "['%s.q%d' %d]", path, number % 2, 1 + number % 5);
    } else if (choice < 12 && topic->queue_count > 0) {
        s_settle (run, path, topic, number % 2 * offset);
    } else if (choice < 14) {
        s_copy (run);
    } else if (choice == 14) {
        s_ask (run, PROTOCOL_POSITION_SET, "['%s.c' %d]", path, offset);
    } else if (choice == 15) {
        s_ask (run, PROTOCOL_TIMER_SET, "['%s' 'n%d' [['late']] %d]", path, number % 9, number);
    } else if (choice == 16) {
        s_ask (run, PROTOCOL_PUT, "['a.k.%d' '%d' %d]", number % 4, number, PROTOCOL_FLAG_PARENTS);
    } else if (choice == 17) {
        s_administer (run, path, offset);
    } else {
        s_pass (run, number / 4);
    }
}

static void s_compare (s_run_t *run, const char *path)
{
    const dtkv_topic_t *topic = s_find (run, path);
    s_ask (run, PROTOCOL_TOPIC_READ, "['%s' 1 0]", path);
    for (size_t i = 0; topic && i < topic->file_count; i++) {
        s_ask (run, PROTOCOL_TOPIC_READ, "['%s' 0 %d]", path, (int) topic->files[i].end);
        s_ask (run, PROTOCOL_TOPIC_READ, "['%s' 3 %d]", path, (int) topic->files[i].time_ms);
    }
    for (int name = 0; topic && name < 2; name++) {
        s_ask (run, PROTOCOL_JOB_LIST, "['%s.q%d']", path, name);
        for (int offset = 0; offset < (int) topic->first; offset++) {
            s_ask (run, PROTOCOL_TAKE_READ, "['%s.q%d' 0 %d]", path, name, offset);
        }
    }
    s_ask (run, PROTOCOL_TIMER_LIST, "['%s']", path);
    s_ask (run, PROTOCOL_PRODUCER_LIST, "['%s']", path);
    s_ask (run, PROTOCOL_GET, "['%s']", path);
    s_ask (run, PROTOCOL_GET, "['%s.c']", path);
}

static void s_copy_under_load (s_run_t *run)
{
    kv_topic_move_begin (&run->move);
    for (int steps = s_below (run, 150); steps > 0; steps--) {
        for (int i = s_below (run, 4); i > 0; i--) {
            s_change (run);
        }
        const size_t bytes = (size_t) 1 << s_below (run, 17);
        ck_assert_msg (kv_topic_move_advance (&run->move, bytes) == 0, "seed %d", run->seed);
        if (s_below (run, 30) == 0) {
            kv_group_restart (run->move.target);
        }
    }
}

static void s_move (s_run_t *run)
{
    kv_topic_move_t *move = &run->move;
    ck_assert_int_eq (s_ask (run, PROTOCOL_SESSION_OPEN, "[3600000]"), 0);
    run->session = move->source->kv.outcome.index;
    s_copy_under_load (run);
    kv_topic_move_freeze (move);
    ck_assert_int_eq (s_ask (run, PROTOCOL_SESSION_CLOSE, "[%d]", (int) run->session), 0);
    run->session = 0;
    if (s_below (run, 4) == 0) {
        ck_assert_int_eq (kv_topic_move_step (move, DTKV_STEP_FAIL), 0);
        ck_assert_int_eq (kv_topic_move_step (move, DTKV_STEP_DISCARD), 0);
        return;
    }
    if (kv_topic_move_step (move, DTKV_STEP_SWITCH) != 0) {
        kv_topic_move_freeze (move);
        ck_assert_int_eq (kv_topic_move_step (move, DTKV_STEP_SWITCH), 0);
    }
    kv_group_restart (&run->groups[s_below (run, 2)]);
    kv_topic_move_finish (move);
}

START_TEST (no_reply_shows_that_the_topics_have_moved)
{
    s_run_t run = {.seed = _i, .is_topic = _i % 3 == 0};
    run.move = (kv_topic_move_t){.source = &run.groups[0], .target = &run.groups[1]};
    dt_random_init (&run.random, (uint64_t) _i);
    for (int i = 0; i <= TWIN; i++) {
        kv_group_init (&run.groups[i], (uint32_t) i + 1);
        // Files expire at whole seconds.
        run.groups[i].kv.context.cluster_time_ms += 50000 * (uint64_t) s_below (&run, 3);
    }
    s_ask (&run, PROTOCOL_TOPIC_SET, "['%s' 1 [] %d]", run.is_topic ? "a" : "a.f",
           PROTOCOL_FLAG_PARENTS);
    ck_assert (run.is_topic || s_ask (&run, PROTOCOL_TOPIC_SOURCE, "['a.f' 'a.k']") == 0);
    for (int moves = 0; moves < MOVES; moves++) {
        for (int i = 0; i < 100; i++) {
            s_change (&run);
        }
        s_move (&run);
        for (int i = 0; i < (run.is_topic ? 1 : 3); i++) {
            s_compare (&run, run.is_topic ? "a" : s_topics[i]);
        }
        s_pass (&run, 10);
        ck_assert_uint_eq (kv_group_topics (run.move.target)->count, 0);
        ck_assert_uint_eq (kv_group_files (run.move.target), 0);
        ck_assert_uint_le (kv_group_files (run.move.source), kv_group_files (&run.groups[TWIN]));
    }
    for (int i = 0; i <= TWIN; i++) {
        kv_group_deinit (&run.groups[i]);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_topic_move_model");
    TCase *tcase = tcase_create ("model");
    tcase_add_loop_test (tcase, no_reply_shows_that_the_topics_have_moved, 0, SEEDS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
