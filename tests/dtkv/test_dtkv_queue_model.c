// Work queues in the store against queue_model, with random requests. The loop's number is the seed.
//
// A twin store applies the same entries. It is restored again and again, from snapshots that are written
// while further entries are applied.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "tests/dtkv/kv_request.h"
#include "tests/dtkv/queue_model.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

// All times are multiples of TICK_MS, so that requests often meet a deadline exactly.
// The last FLOW_SEEDS run at feature level 11, with turns, rates and cancellations.
// NAMED_SEEDS follow at level 13, where takes have names.
enum {
    NAMED_SEEDS = 20,
    FLOW_SEEDS = 30,
    SEEDS = 90,
    ENTRIES = 800,
    TICK_MS = 100,
    SESSION_MS = 1500,
    TEXT_BYTES = 512
};

typedef struct {
    dt_entry_t context;
    char body[TEXT_BYTES];
    uint64_t digest; // After it.
} s_entry_t;

static const char *const s_messages[] = {"['v']", "['v' '']", "['v' 'a']",
                                         "[nil 'b' 'h' 'a']"}; // By key.

static queue_model_t s_model;
static bool s_has_names;
static bool s_prefers_order;   // In this run.
static bool s_has_flow;        // Likewise.
static model_queue_t *s_queue; // The one that the current request is for.
static dt_random_t s_random;
static kv_fixture_t s_kv, s_twin;
static s_entry_t s_log[ENTRIES];
static dtkv_snapshot_t *s_snapshot; // Or NULL.
static dt_buffer_t s_stream;

// The next request and its reply, in the notation of kv_request.h. A * stands for any number.
static dt_buffer_t s_request, s_expected;
#define ASK(...)    dt_buffer_printf (&s_request, __VA_ARGS__)
#define EXPECT(...) dt_buffer_printf (&s_expected, __VA_ARGS__)

static int s_below (int limit)
{
    return (int) dt_random_below (&s_random, (uint64_t) limit);
}

static int s_next_index (void)
{
    return (int) s_kv.context.index + 1;
}

// Empties the buffer. The text is valid until the next one is written.
static const char *s_take_text (dt_buffer_t *buffer)
{
    dt_buffer_append (buffer, "", 1);
    buffer->bytes = 0;
    return (const char *) buffer->data;
}

// The pattern may have a space before a closing bracket.
static bool s_matches (const char *text, const char *pattern)
{
    for (; *pattern; pattern++) {
        if (*pattern == '*') {
            text += strspn (text, "0123456789");
        } else if (strncmp (pattern, " ]", 2) != 0 && *text++ != *pattern) {
            return false;
        }
    }
    return *text == 0;
}

static void s_compare (uint16_t operation, const char *body, int code, int expected_code)
{
    const char *expected = s_take_text (&s_expected);
    if (code != expected_code ||
        (code == 0 && !s_matches (kv_reply (&s_kv), *expected ? expected : "nil"))) {
        const s_entry_t *last = &s_log[s_kv.context.index - 1];
        ck_abort_msg ("after entry %d (%u %s), %u %s gives\n%d %.900s instead of\n%d %.900s",
                      s_next_index () - 1, last->context.operation, last->body, operation, body,
                      code, kv_reply (&s_kv), expected_code, expected);
    }
}

static void s_apply (uint16_t operation, int code)
{
    s_entry_t *entry = &s_log[s_kv.context.index];
    snprintf (entry->body, sizeof entry->body, "%s", s_take_text (&s_request));
    s_kv.now_ms = s_kv.context.cluster_time_ms = (uint64_t) s_model.now_ms;
    s_kv.context.wall_ms = (uint64_t) s_model.wall_ms;
    s_kv.context.type = operation ? DT_ENTRY_COMMAND : DT_ENTRY_CLOCK;
    s_kv.context.operation = operation;
    entry->context = s_kv.context;
    s_compare (operation, entry->body, kv_apply_text (&s_kv, operation, entry->body), code);
    entry->digest = dtkv_store_digest (s_kv.store);
    s_kv.context.session_id = 0;
    queue_model_finish_entry (&s_model);
}

static void s_ask_queue (void)
{
    ASK ("['t.%d' ", (int) (s_queue - s_model.queues));
}

static void s_ask_number (int number)
{
    if (number == MODEL_NIL) {
        ASK ("nil ");
    } else {
        ASK ("%d ", number);
    }
}

static int s_if_found (int code)
{
    return s_queue->id ? code : DTKV_NOT_FOUND;
}

// Mostly that of a job in this state.
static int s_draw_offset (int state)
{
    int skipped = s_below (10) ? s_below (MAX (1, queue_model_count (s_queue, state))) : -1;
    for (int i = 0; i < s_queue->next; i++) {
        if (s_queue->jobs[i].exists && s_queue->jobs[i].state == state && skipped-- == 0) {
            return i;
        }
    }
    return s_below (s_model.end + 1);
}

static int s_draw_token (void)
{
    return s_queue->take_count && s_below (4) == 0
               ? s_queue->takes[s_below (s_queue->take_count)].token
               : s_queue->jobs[s_draw_offset (PROTOCOL_JOB_HELD)].take.token;
}

// --- workers -------------------------------------------------------------------------------------

// The token of an earlier copy of the take, or 0. *count is the number of its jobs.
static int s_repeat (model_take_t take, int *count)
{
    int token = 0;
    for (model_job_t *job = s_queue->jobs; job < s_queue->jobs + s_queue->next; job++) {
        if (job->take.name == take.name && job->take.session == take.session &&
            queue_model_holds (&s_model, job, token ? token : job->take.token)) {
            token = job->take.token;
            job->take.is_repeated = true;
            job->due_ms = s_model.now_ms + job->take.lease_ms;
            ++*count;
        }
    }
    for (model_take_t *at = s_queue->takes; !token && at < s_queue->takes + s_queue->take_count;
         at++) {
        if (at->name == take.name && at->session == take.session && at->due_ms > s_model.now_ms) {
            token = at->token;
            at->is_repeated = true;
        }
    }
    return token;
}

static void s_take (void)
{
    model_session_t *session = &s_model.sessions[s_below (MODEL_SESSIONS)];
    model_take_t take = {.token = s_next_index (), .count = 1 + s_below (6)};
    const int wait_ms = s_queue->take_count < MODEL_TAKES ? s_below (3) * 4 * TICK_MS : 0;
    const int id = s_below (2) * s_queue->id + (s_below (20) == 0);
    take.lease_ms = s_below (3) * 5 * TICK_MS;
    if (session->due_ms > s_model.now_ms) {
        session->due_ms = s_model.now_ms + SESSION_MS;
        take.session = session->id;
        s_kv.context.session_id = (uint64_t) session->id;
    }
    s_ask_queue ();
    take.name = s_has_names ? s_below (4) : 0;
    ASK ("%d %d %d %d nil %d]", take.count, wait_ms, take.lease_ms, id, take.name);
    if (id && id != s_queue->id) {
        s_apply (PROTOCOL_TAKE, DTKV_NOT_FOUND);
        return;
    }
    if (!s_queue->id) {
        queue_model_add (&s_model, s_queue, take.token);
    }
    take.lease_ms = take.lease_ms ? take.lease_ms : s_queue->settings[PROTOCOL_QUEUE_LEASE_MS];
    take.due_ms = s_model.now_ms + MIN (wait_ms, take.lease_ms);
    int count = 0, token = take.name ? s_repeat (take, &count) : 0;
    if (!token) {
        count = queue_model_take (&s_model, s_queue, take);
        token = count || wait_ms ? take.token : 0;
        if (count == 0 && wait_ms > 0) {
            s_queue->takes[s_queue->take_count++] = take;
        }
    }
    EXPECT ("[%d %d %d %d %d %d %d]", s_queue->id, token, count, take.lease_ms, s_queue->missed,
            queue_model_blocked (s_queue),
            queue_model_open (s_queue) + s_model.end - queue_model_next (s_queue));
    s_apply (PROTOCOL_TAKE, 0);
}

static void s_extend (void)
{
    const int token = s_draw_token ();
    const int lease_ms = s_below (3) * TICK_MS;
    int count = 0;
    for (model_job_t *job = s_queue->jobs; job < s_queue->jobs + s_queue->next; job++) {
        if (queue_model_holds (&s_model, job, token)) {
            job->due_ms = s_model.now_ms + (lease_ms ? lease_ms : job->take.lease_ms);
            count++;
        }
    }
    s_ask_queue ();
    ASK ("%d %d]", token, lease_ms);
    EXPECT ("%d", count);
    s_apply (PROTOCOL_TAKE_EXTEND, s_if_found (count ? 0 : DTKV_NOT_HELD));
}

static void s_end (void)
{
    const int token = s_draw_token ();
    const bool gives_up = s_has_names && s_below (2);
    int count = 0;
    for (model_job_t *job = s_queue->jobs; job < s_queue->jobs + s_queue->next; job++) {
        if (queue_model_holds (&s_model, job, token) && !(gives_up && job->take.is_repeated)) {
            queue_model_uncount_start (&s_model, s_queue, job);
            queue_model_settle (&s_model, s_queue, job,
                                (model_outcome_t){.action = PROTOCOL_SETTLE_RELEASE});
            count++;
        }
    }
    queue_model_end_wait (s_queue, token);
    s_ask_queue ();
    ASK ("%d %s]", token, gives_up ? "0" : "nil");
    EXPECT ("%d", count);
    s_apply (PROTOCOL_TAKE_END, s_if_found (0));
}

// This and the next one write a body and its reply, and return the code.
static int s_write_settle (int offset, int token)
{
    const int count = s_below (3) ? 1 : 2 + s_below (2);
    model_outcome_t outcome = {.action = s_below (6) % 4, .delay_ms = MODEL_NIL};
    const bool fails = outcome.action == PROTOCOL_SETTLE_FAIL;
    outcome.cause = fails ? PROTOCOL_CAUSE_FAILED : PROTOCOL_CAUSE_REJECTED;
    outcome.has_reason = (fails || outcome.action == PROTOCOL_SETTLE_REJECT) && s_below (2);
    if ((fails || outcome.action == PROTOCOL_SETTLE_RELEASE) && s_below (2)) {
        outcome.delay_ms = s_below (3) * TICK_MS;
    }
    s_ask_queue ();
    ASK ("%d %d %d %d ", token, outcome.action, offset, count);
    s_ask_number (outcome.delay_ms);
    ASK ("%s]", outcome.has_reason ? "'why'" : "nil");
    for (int i = 0; i < count; i++) {
        if (!queue_model_holds (&s_model, &s_queue->jobs[offset + i], token)) {
            return s_if_found (DTKV_NOT_HELD);
        }
    }
    int dead = 0;
    for (int i = 0; i < count; i++) {
        dead += queue_model_settle (&s_model, s_queue, &s_queue->jobs[offset + i], outcome);
    }
    EXPECT ("%d", dead);
    return 0;
}

static int s_write_publish (void)
{
    EXPECT ("%d", s_model.end);
    ASK ("['t' [");
    for (int count = 1 + s_below (4); count > 0; count--) {
        s_model.keys[s_model.end] = s_below (sizeof s_messages / sizeof *s_messages);
        ASK ("%s", s_messages[s_model.keys[s_model.end++]]);
    }
    ASK ("]]");
    return 0;
}

static void s_settle (void)
{
    const int offset = s_draw_offset (PROTOCOL_JOB_HELD);
    s_apply (PROTOCOL_SETTLE, s_write_settle (offset, s_below (8) ? s_queue->jobs[offset].take.token
                                                                  : s_draw_token ()));
}

static void s_settle_nothing (void)
{
    const int offset = s_draw_offset (PROTOCOL_JOB_HELD);
    s_ask_queue ();
    ASK ("%d 0 %d 0]", s_queue->jobs[offset].take.token, offset);
    s_apply (PROTOCOL_SETTLE, DTKV_CLIENT_REQ_ERROR);
}

static void s_publish (void)
{
    s_apply (PROTOCOL_PUBLISH, s_write_publish ());
}

// It draws its jobs from the state before it, so it may settle one twice.
static void s_transact (void)
{
    static queue_model_t before;
    int code = 0;
    before = s_model;
    ASK ("[[] [");
    EXPECT ("[true [");
    for (int count = 1 + s_below (3); count > 0 && code == 0; count--) {
        const bool publishes = s_below (5) == 0;
        const int number = s_below (MODEL_QUEUES);
        s_queue = &before.queues[number];
        const int offset = s_draw_offset (PROTOCOL_JOB_HELD);
        const int token = s_queue->jobs[offset].take.token;
        s_queue = &s_model.queues[number];
        ASK ("[%d ", publishes ? PROTOCOL_PUBLISH : PROTOCOL_SETTLE);
        EXPECT ("[0 ");
        code = publishes ? s_write_publish () : s_write_settle (offset, token);
        ASK ("]");
        EXPECT ("] ");
    }
    if (code == 0 && s_below (5) == 0) {
        ASK ("[%d ['absent']]", PROTOCOL_REMOVE);
        code = DTKV_NOT_FOUND;
    }
    ASK ("]]");
    EXPECT ("]]");
    if (code) {
        s_model = before;
    }
    s_apply (PROTOCOL_TRANSACTION, code);
}

// --- the leader and operators --------------------------------------------------------------------

static void s_clock (void)
{
    if (queue_model_expire (&s_model)) {
        ck_assert_uint_le (dtkv_store_due_ms (s_kv.store), s_model.now_ms);
    }
    ASK ("nil");
    s_apply (0, 0);
    ck_assert_uint_gt (dtkv_store_due_ms (s_kv.store), s_model.now_ms);
}

static void s_session (void)
{
    model_session_t *session = &s_model.sessions[s_below (MODEL_SESSIONS)];
    if (!session->id) {
        *session = (model_session_t){s_next_index (), s_model.now_ms + SESSION_MS};
        ASK ("[%d]", SESSION_MS);
        EXPECT ("[%d %d]", session->id, SESSION_MS);
        s_apply (PROTOCOL_SESSION_OPEN, 0);
    } else if (session->due_ms > s_model.now_ms) {
        ASK ("[%d]", session->id);
        queue_model_end_session (&s_model, session);
        s_apply (PROTOCOL_SESSION_CLOSE, 0);
    } else {
        s_clock ();
    }
}

// A copy can arrive after anything has happened to its job or its queue.
static void s_copy (void)
{
    const int offset = s_draw_offset (s_below (PROTOCOL_JOB_STATES));
    const int id = s_below (10) ? s_queue->id : 1;
    ASK ("['t' [%d 0 0 %d [", id, offset);
    for (int i = offset, end = offset + 1 + s_below (3); i < end; i++) {
        ASK ("[7 ['%03d']]", i);
        s_queue->jobs[i].is_copied |= id == s_queue->id;
    }
    ASK ("]]]");
    s_apply (DTKV_JOB_COPY, 0);
}

static uint64_t s_hash_of_key (int key)
{
    dt_buffer_t packed = {0};
    msgpack_cursor_t cursor;
    kv_pack (&packed, s_messages[key]);
    msgpack_cursor_init (&cursor, packed.data, packed.bytes);
    const dtkv_message_t message = dtkv_message_read (&cursor);
    const uint64_t hash = dtkv_message_key_hash (&message);
    dt_buffer_deinit (&packed);
    return hash;
}

// The queue may have moved either way since the leader read these keys.
static void s_read_ahead (void)
{
    const int near = s_queue->next + (s_below (3) ? 0 : s_below (8) - 5);
    const int from = MAX (0, near);
    const int wanted = from + 1 + s_below (16);
    const int to = MIN (wanted, s_model.end);
    const int id = s_below (10) ? s_queue->id : 1;
    ASK ("['t' [%d %d {", id, from);
    for (int i = from; i < to; i++) {
        ASK ("%" PRIu64 " ", s_model.hashes[s_model.keys[i]]);
    }
    ASK ("}]]");
    if (id == s_queue->id) {
        queue_model_learn_keys (&s_model, s_queue, from, to);
    }
    s_apply (DTKV_JOB_COPY, 0);
}

static bool s_refuses_order (void)
{
    return !s_queue->settings[PROTOCOL_QUEUE_ORDER_BY_KEY] &&
           queue_model_open (s_queue) + queue_model_count (s_queue, PROTOCOL_JOB_DEAD) > 0;
}

static int s_code_of_set (int mode, int offset, bool orders)
{
    if (mode == (s_queue->id ? PROTOCOL_TOPIC_CREATE : PROTOCOL_TOPIC_CHANGE)) {
        return s_if_found (DTKV_IS_TOPIC);
    }
    if (s_queue->id && mode == PROTOCOL_TOPIC_CREATE_OR_KEEP) {
        return orders && !s_queue->settings[PROTOCOL_QUEUE_ORDER_BY_KEY] ? DTKV_CLIENT_REQ_ERROR
                                                                         : DTKV_SUCCESS_OVERWRITE;
    }
    if (offset == MODEL_NIL || (offset >= s_model.first && offset <= s_model.end)) {
        if (orders && s_refuses_order ()) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        return s_queue->id ? DTKV_SUCCESS_OVERWRITE : DTKV_SUCCESS;
    }
    return offset < s_model.first ? DTKV_TRIMMED : DTKV_BEYOND_END;
}

// The rate of a key has one value, because the store forgets a key when that no longer limits it.
static void s_ask_flow (bool changes)
{
    static const int values[PROTOCOL_QUEUE_FLOW_SETTINGS][4] = {
        {MODEL_NIL, 0, 1, 1},          {MODEL_NIL, 0, 0, 0}, {0, 0, 8, 40},
        {MODEL_NIL, 1000, 1000, 1560}, {MODEL_NIL, 0, 0, 4}, {MODEL_NIL, MODEL_NIL, 1000, 1000}};
    int *settings = s_queue->settings;
    for (int i = PROTOCOL_QUEUE_BASIC_SETTINGS; i < PROTOCOL_QUEUE_SETTINGS; i++) {
        const int value = values[i - PROTOCOL_QUEUE_BASIC_SETTINGS][s_below (4)];
        s_ask_number (value);
        settings[i] = !changes                             ? settings[i]
                      : value != MODEL_NIL                 ? value
                      : i == PROTOCOL_QUEUE_RATE_PERIOD_MS ? 1000
                                                           : settings[i];
    }
    s_queue->turn *= (uint64_t) settings[PROTOCOL_QUEUE_FAIR];
    queue_model_follow_rates (&s_model, s_queue);
}

static void s_cancel (void)
{
    const int offset =
        s_below (2) ? s_draw_offset (s_below (PROTOCOL_JOB_STATES)) : s_queue->next + s_below (4);
    s_ask_queue ();
    ASK ("%d]", offset);
    EXPECT ("%d", s_queue->id && queue_model_cancel (&s_model, s_queue, offset));
    s_apply (PROTOCOL_JOB_CANCEL, s_if_found (0));
}

static void s_set (void)
{
    static const int values[PROTOCOL_QUEUE_ORDER_BY_KEY][5] = {
        {MODEL_NIL, 100, 500, 1000, 5000}, {MODEL_NIL, 0, 1, 2, 4},
        {MODEL_NIL, 0, 100, 100, 300},     {MODEL_NIL, 0, 300, 500, 5000},
        {MODEL_NIL, 1, 5, 20, 100},        {MODEL_NIL, 0, 0, 0, 1}};
    const int mode = s_below (4);
    const int offset =
        s_below (4) ? MODEL_NIL : s_model.first - 1 + s_below (s_model.end - s_model.first + 3);
    const bool is_usual = s_below (20) > 0;
    const int order = !is_usual                           ? !s_prefers_order
                      : s_refuses_order () && s_below (4) ? MODEL_NIL
                                                          : s_prefers_order;
    const int code = s_code_of_set (mode, offset, order == 1);
    const bool changes =
        code == 0 || (code == DTKV_SUCCESS_OVERWRITE && mode != PROTOCOL_TOPIC_CREATE_OR_KEEP);
    if (code == 0) {
        queue_model_add (&s_model, s_queue, s_next_index ());
    }
    s_ask_queue ();
    ASK ("%d [", mode);
    for (int i = 0; i < PROTOCOL_QUEUE_BASIC_SETTINGS; i++) {
        const int value = i == PROTOCOL_QUEUE_ORDER_BY_KEY ? order : values[i][s_below (5)];
        s_ask_number (value);
        s_queue->settings[i] = changes && value != MODEL_NIL ? value : s_queue->settings[i];
    }
    if (s_has_flow) {
        s_ask_flow (changes);
    }
    if (changes && offset != MODEL_NIL) {
        memset (s_queue->is_cancelled, 0, (size_t) offset);
        for (int i = 0; i < s_queue->next; i++) {
            s_queue->jobs[i].exists &=
                (s_queue->jobs[i].state == PROTOCOL_JOB_DEAD || offset == s_model.first) &&
                i < offset;
        }
        s_queue->next = offset;
    }
    ASK ("] ");
    s_ask_number (offset);
    ASK ("]");
    s_apply (PROTOCOL_QUEUE_SET, code);
}

static void s_remove (void)
{
    const int id = s_below (2) ? 1 : s_below (2) * s_queue->id;
    const int code = id == 1 ? DTKV_NOT_FOUND : s_if_found (0);
    if (code == 0) {
        *s_queue = (model_queue_t){0};
    }
    s_ask_queue ();
    ASK ("%d]", id);
    s_apply (PROTOCOL_QUEUE_REMOVE, code);
}

static void s_settle_dead (void)
{
    const int action = s_below (3) ? PROTOCOL_DEAD_REDRIVE : PROTOCOL_DEAD_DISCARD;
    const int offset = s_draw_offset (PROTOCOL_JOB_DEAD);
    const int count = s_below (3) ? s_below (5) : MODEL_NIL;
    int settled = 0;
    for (int i = offset; i < s_queue->next && i != offset + count; i++) {
        model_job_t *job = &s_queue->jobs[i];
        if (job->exists && job->state == PROTOCOL_JOB_DEAD) {
            job->exists = action == PROTOCOL_DEAD_REDRIVE;
            job->state = PROTOCOL_JOB_READY;
            job->attempts = 0;
            settled++;
        }
    }
    s_ask_queue ();
    ASK ("%d %d ", action, offset);
    s_ask_number (count);
    ASK ("]");
    EXPECT ("%d", settled);
    s_apply (PROTOCOL_DEAD_SETTLE, s_if_found (0));
}

static void s_retain (void)
{
    s_model.messages_max = s_below (3) * 12;
    s_model.until_consumed = s_below (2);
    ASK ("['t' 0 [0 0 %d %d]]", s_model.messages_max, s_model.until_consumed);
    s_apply (PROTOCOL_TOPIC_SET, s_kv.context.index ? DTKV_SUCCESS_OVERWRITE : 0);
}

static void s_trim (void)
{
    const int count = s_below (s_model.end - s_model.first + 1);
    s_model.first += count;
    ASK ("['t' %d]", s_model.first);
    EXPECT ("%d", count);
    s_apply (PROTOCOL_TOPIC_TRIM, 0);
}

// --- reads ---------------------------------------------------------------------------------------

// A planned read is shown as its page, with the number of messages in place of them.
static void s_read (uint16_t operation, int expected_code)
{
    const char *body = s_take_text (&s_request);
    int code = kv_read_text (&s_kv, operation, body);
    if (code == RAFT_READ_PLANNED) {
        raft_topic_plan_t plan;
        memcpy (&plan, s_kv.reply.data, sizeof plan);
        dt_buffer_clear (&s_kv.reply);
        protocol_topic_page_write (&plan.page, 1, &s_kv.reply);
        msgpack_write_uint (&s_kv.reply, plan.items_max);
        code = 0;
    }
    s_compare (operation, body, code, expected_code);
}

// Until the next CLOCK entry, the store may or may not have ended such a wait.
static bool s_has_overdue_wait (const model_queue_t *queue)
{
    bool has = false;
    for (int i = 0; i < queue->take_count; i++) {
        has |= queue->takes[i].due_ms <= s_model.now_ms;
    }
    return has;
}

static void s_expect_queue (const model_queue_t *queue)
{
    enum { COPY_BYTES = 8 };
    int position = queue->next;
    int copies = 0;
    for (int i = queue->next; i-- > 0;) {
        position =
            queue->jobs[i].exists && queue->jobs[i].state != PROTOCOL_JOB_DEAD ? i : position;
        copies += queue->jobs[i].exists && queue->jobs[i].is_copied;
    }
    EXPECT ("[\"%d\" %d * [%d %d ", (int) (queue - s_model.queues), position, queue->id,
            queue_model_next (queue));
    for (int state = 0; state < PROTOCOL_JOB_STATES; state++) {
        EXPECT ("%d ", queue_model_count (queue, state));
    }
    EXPECT ("%d %d %d ", queue->acknowledged, queue->failures, queue->missed);
    EXPECT (s_has_overdue_wait (queue) ? "*" : "%d", queue->take_count);
    const int *settings = queue->settings;
    const bool has_rate = settings[PROTOCOL_QUEUE_RATE] || settings[PROTOCOL_QUEUE_KEY_RATE];
    const bool has_flow = has_rate || settings[PROTOCOL_QUEUE_FAIR] ||
                          settings[PROTOCOL_QUEUE_RATE_PERIOD_MS] != 1000;
    EXPECT (has_rate && !queue_model_blocked (queue) ? " *" : " %d", queue_model_blocked (queue));
    EXPECT (" %d [", copies * COPY_BYTES);
    for (int i = 0; i < (has_flow ? PROTOCOL_QUEUE_SETTINGS : PROTOCOL_QUEUE_BASIC_SETTINGS); i++) {
        EXPECT ("%d ", queue->settings[i]);
    }
    EXPECT ("]]] ");
}

static void s_describe (void)
{
    ASK ("['t']");
    EXPECT ("[1 %d %d * * [* * * * *] [", s_model.first, s_model.end);
    for (int i = 0; i < MODEL_QUEUES; i++) {
        if (s_model.queues[i].id) {
            s_expect_queue (&s_model.queues[i]);
        }
    }
    EXPECT ("] 0 0 nil]");
    s_read (PROTOCOL_TOPIC_GET, 0);
}

// An ordered queue would stall unless the leader both wakes up and reads the keys that it lacks.
static void s_check_plan (void)
{
    bool lacks_keys = false;
    for (const model_queue_t *queue = s_model.queues; queue < s_model.queues + MODEL_QUEUES;
         queue++) {
        lacks_keys |= queue_model_is_keyed (queue) && queue->next < s_model.end &&
                      !queue->settings[PROTOCOL_QUEUE_PAUSED];
    }
    dt_buffer_t plan = {0}, payload = {0};
    const bool has_plan = dtkv_job_copy_plan (dtkv_store_tree (s_kv.store)->topics, s_kv.now_ms,
                                              false, &plan, &payload);
    if (has_plan != lacks_keys ||
        (lacks_keys && dtkv_store_due_ms (s_twin.store) > s_kv.now_ms + 1000)) {
        ck_abort_msg ("the leader reads ahead wrongly after entry %d", s_next_index () - 1);
    }
    dt_buffer_deinit (&plan);
    dt_buffer_deinit (&payload);
}

static void s_list (void)
{
    const bool is_whole = s_below (2);
    const int states = is_whole ? 0 : s_below (1 << PROTOCOL_JOB_STATES);
    const int offset = is_whole ? 0 : s_draw_offset (PROTOCOL_JOB_DEAD);
    int left = is_whole ? MODEL_OFFSETS : 1 + s_below (5);
    s_ask_queue ();
    ASK ("%d %d %d]", states, offset, left);
    EXPECT ("[[");
    for (int i = offset; i < s_queue->next; i++) {
        const model_job_t *job = &s_queue->jobs[i];
        if (job->exists && (states == 0 || states & 1 << job->state) && left-- > 0) {
            EXPECT ("[%d %d %d %d %d %d %d %d %s] ", i, job->state, job->attempts, job->take.token,
                    job->take.session, MAX (0, job->due_ms - s_model.now_ms), job->time_ms,
                    job->cause, job->has_reason ? "\"why\"" : "nil");
        }
    }
    EXPECT ("] %s]", left < 0 ? "true" : "false");
    s_read (PROTOCOL_JOB_LIST, s_if_found (0));
}

// False if there is no message to return.
static bool s_expect_page (int token, int from)
{
    int offset = 0, end = 0, count = 0;
    for (int i = from; i < (token ? s_queue->next : from + 1); i++) {
        const model_job_t *job = &s_queue->jobs[i];
        if (job->exists && (job->is_copied || i >= s_model.first) &&
            (!token || (job->take.token == token && job->due_ms > s_model.now_ms))) {
            offset = count ? offset : i;
            count += i == offset + count;
            end = i + 1;
        }
    }
    EXPECT ("[%d %d %d %d [", token, count ? s_queue->jobs[offset].attempts : 0, end, offset);
    for (int i = offset; i < offset + count && s_queue->jobs[i].is_copied; i++) {
        EXPECT ("[7 [\"%03d\"]] ", i);
    }
    EXPECT (count && !s_queue->jobs[offset].is_copied ? "%d]]" : "]]", count);
    return count > 0;
}

static void s_read_jobs (void)
{
    const int token = s_below (3) && !s_has_overdue_wait (s_queue) ? s_draw_token () : 0;
    const int from = token && s_below (2) ? 0 : s_draw_offset (s_below (PROTOCOL_JOB_STATES));
    bool succeeds = s_expect_page (token, from);
    for (int i = 0; i < s_queue->take_count; i++) {
        succeeds |= s_queue->takes[i].token == token;
    }
    s_ask_queue ();
    ASK ("%d %d]", token, from);
    s_read (PROTOCOL_TAKE_READ, succeeds ? 0 : token ? DTKV_NOT_HELD : DTKV_NOT_FOUND);
}

// --- a run ---------------------------------------------------------------------------------------

static void s_tell_level (dtkv_store_t *store)
{
    if (s_model.keeps_leases) {
        dtkv_store_tell_level (store, s_has_names ? DT_LEVEL_SAFE_DEFAULTS : DT_LEVEL_CORRECTIONS);
    }
}

static void s_follow (void)
{
    bool is_done = false;
    if (s_snapshot) {
        dtkv_snapshot_next (s_snapshot, 1 + (size_t) s_below (400), &s_stream, &is_done);
    } else if (s_below (10) == 0) {
        s_snapshot = dtkv_snapshot_new (s_kv.store);
    }
    if (is_done) {
        dtkv_snapshot_destroy (&s_snapshot);
        dtkv_store_destroy (&s_twin.store);
        ck_assert_int_eq (
            kv_restore (&s_stream, 1 + (size_t) s_below (200), &DTKV_LIMITS_DEFAULT, &s_twin.store),
            0);
        s_tell_level (s_twin.store);
        dtkv_store_check (s_twin.store);
        dt_buffer_clear (&s_stream);
    }
    for (uint64_t i = dtkv_store_applied_index (s_twin.store); i < s_kv.context.index; i++) {
        s_twin.context = s_log[i].context;
        (void) kv_apply_text (&s_twin, s_twin.context.operation, s_log[i].body);
        if (dtkv_store_digest (s_twin.store) != s_log[i].digest) {
            ck_abort_msg ("the twin differs after entry %d", (int) i + 1);
        }
    }
}

static void s_write (void)
{
    static const struct {
        void (*write) (void);
        int percent;
    } writes[] = {{s_take, 20},  {s_settle_nothing, 1}, {s_settle, 19}, {s_transact, 10},
                  {s_clock, 10}, {s_publish, 7},        {s_set, 6},     {s_copy, 5},
                  {s_extend, 4}, {s_session, 4},        {s_end, 3},     {s_settle_dead, 3},
                  {s_retain, 2}, {s_trim, 1},           {s_remove, 1},  {s_read_ahead, 4}};
    size_t at = 0;
    for (int percent = s_below (100); percent >= writes[at].percent; at++) {
        percent -= writes[at].percent;
    }
    const int then_ms = s_model.now_ms;
    s_model.now_ms += s_below (30) ? (s_below (4) == 0) * TICK_MS : 8 * TICK_MS;
    s_model.wall_ms = s_below (100000);
    s_queue = &s_model.queues[s_below (MODEL_QUEUES)];
    if (s_has_flow && s_model.now_ms > then_ms) {
        s_clock (); // The model serves a take as soon as its rate allows, and the store needs an entry.
    } else if (s_has_flow && s_below (15) == 0) {
        s_cancel ();
    } else if (s_has_names && writes[at].write == s_remove) { // The model knows no removed names.
        s_take ();
    } else {
        (s_prefers_order && !s_queue->id ? s_set : writes[at].write) ();
    }
}

START_TEST (queues_behave_like_their_model)
{
    enum { SPARE_OFFSETS = 20 }; // More than one request can reach beyond the end.
    dt_random_init_stream (&s_random, (uint64_t) _i, "queues");
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    kv_fixture_init (&s_twin, &DTKV_LIMITS_DEFAULT);
    s_has_flow = _i >= SEEDS - FLOW_SEEDS;
    s_has_names = _i >= SEEDS;
    s_model = (queue_model_t){.now_ms = TICK_MS, .keeps_leases = s_has_flow || _i / 2 % 2};
    s_tell_level (s_kv.store);
    s_tell_level (s_twin.store);
    s_prefers_order = _i % 2;
    for (int key = 0; key < MODEL_KEYS; key++) {
        s_model.hashes[key] = s_hash_of_key (key);
    }
    s_retain ();
    while (s_kv.context.index < ENTRIES && s_model.end < MODEL_OFFSETS - SPARE_OFFSETS) {
        s_write ();
        s_describe ();
        s_list ();
        s_read_jobs ();
        dtkv_store_check (s_kv.store);
        s_follow ();
        s_check_plan ();
    }
    dtkv_snapshot_destroy (&s_snapshot);
    dt_buffer_deinit (&s_stream);
    kv_fixture_deinit (&s_kv);
    kv_fixture_deinit (&s_twin);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_queue_model");
    TCase *tcase = tcase_create ("model");
    tcase_add_loop_test (tcase, queues_behave_like_their_model, 0, SEEDS + NAMED_SEEDS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
