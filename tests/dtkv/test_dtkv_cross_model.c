// Random requests run concurrently on three groups, while steps are delayed, lost and repeated, and
// coordinators die. A twin has the whole tree in one group. It gets each request at the moment at which the
// request takes effect, which lies between its call and its answer. All answers and the final trees must be
// equal, so the requests are strictly serializable, and applied exactly once.

#include <check.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 150, CALLS = 120, CLIENTS = 5 };

typedef struct {
    dt_buffer_t reply;
    int code;
    int effects;
} s_expected_t;

static const char *const s_directories[] = {"a", "b", "c", "b.n"};
static dt_random_t s_random;
static kv_fixture_t s_twin;
static s_expected_t s_expected[CALLS];
static dt_buffer_t s_text;
static size_t s_only; // The directory of all paths of the request; 4: any.

#define SAY(...) dt_buffer_printf (&s_text, __VA_ARGS__)

static unsigned s_below (unsigned bound)
{
    return (unsigned) dt_random_below (&s_random, bound);
}

static const char *s_directory (void)
{
    return s_directories[s_only < 4 ? s_only : s_below (4)];
}

static void s_key (void)
{
    const char *directory = s_directory ();
    SAY ("'%s.k%u' ", directory, s_below (3));
}

// Returns the operation.
static uint16_t s_batch (void)
{
    const unsigned kind = s_below (3);
    SAY ("[[");
    for (unsigned left = 1 + s_below (4); left > 0; left--) {
        SAY (kind == 0 ? "[" : " ");
        s_key ();
        SAY (kind == 0 ? "'%u'] " : " ", s_below (3));
    }
    SAY ("] %u]",
         kind == 2 ? 0 : PROTOCOL_FLAG_PREVIOUS | (s_below (2) ? PROTOCOL_FLAG_ATOMIC : 0));
    return kind == 0 ? PROTOCOL_BATCH_PUT : kind == 1 ? PROTOCOL_BATCH_REMOVE : PROTOCOL_BATCH_GET;
}

static uint16_t s_single (bool only_reads)
{
    static const struct {
        uint16_t operation;
        const char *rest; // After the path.
    } kinds[] = {
        {PROTOCOL_GET, "k"},
        {PROTOCOL_RANGE_LIST, "d 'k' 'l' 0"},
        {PROTOCOL_PUT, "k '0' 2"},
        {PROTOCOL_PUT, "k '1'"},
        {PROTOCOL_INCREMENT, "k 1"},
        {PROTOCOL_INCREMENT, "k 2"},
        {PROTOCOL_REMOVE, "k 16384"},
        {PROTOCOL_REMOVE, "k"},
        {PROTOCOL_COMPARE_AND_SET, "k 0 '1' '2'"},
        {PROTOCOL_RANGE_REMOVE, "d 'k2' 'l' 2"},
        {PROTOCOL_PUBLISH, "t [['m']]"},
        {PROTOCOL_PUT, "s 'v' 1024"},
    };
    const unsigned at = s_below (only_reads ? 2 : sizeof kinds / sizeof *kinds);
    const char place = *kinds[at].rest;
    SAY ("[");
    if (place == 'k') {
        s_key ();
    } else {
        SAY ("'%s%s' ", s_directory (), place == 't' ? ".t" : place == 's' ? ".s.x" : "");
    }
    SAY ("%s]", kinds[at].rest + 1);
    return kinds[at].operation;
}

static void s_transaction (unsigned depth, bool only_reads);

static void s_branch (unsigned count, unsigned depth, bool only_reads)
{
    SAY ("[");
    for (; count > 0; count--) {
        SAY ("[000 ");
        const size_t number_at = s_text.bytes - 4;
        const unsigned kind = s_below (10);
        uint16_t operation = PROTOCOL_TRANSACTION;
        if (kind == 0 && depth < 2) {
            SAY ("<");
            s_transaction (depth + 1, only_reads);
            SAY (">");
        } else {
            operation = kind == 1 && !only_reads ? s_batch () : s_single (only_reads);
        }
        char number[8];
        snprintf (number, sizeof number, "%3u", operation);
        memcpy (s_text.data + number_at, number, 3);
        SAY ("] ");
    }
    SAY ("] ");
}

static void s_transaction (unsigned depth, bool only_reads)
{
    SAY ("[[");
    for (unsigned left = s_below (3); left > 0; left--) {
        const unsigned kind = s_below (6);
        if (kind == 5) {
            SAY ("[9 '%s' [3 1 '1' 'k' 'l']] ", s_directory ());
            continue;
        }
        SAY ("[%u ", kind < 3 ? 0 : kind == 3 ? 1 : 4);
        s_key ();
        SAY (kind == 4 ? "'1'] " : "] ");
    }
    SAY ("] ");
    s_branch (1 + s_below (4), depth, only_reads);
    s_branch (s_below (3), depth, only_reads);
    SAY ("]");
}

static cross_call_t *s_new_call (cross_world_t *world)
{
    const unsigned kind = s_below (10);
    uint16_t operation = PROTOCOL_TRANSACTION;
    dt_buffer_clear (&s_text);
    s_only = s_below (16);
    if (kind < 3) {
        operation = s_single (false);
    } else if (kind < 5) {
        operation = s_batch ();
    } else {
        s_transaction (0, kind == 5);
    }
    dt_buffer_append (&s_text, "", 1);
    return cross_world_call (world, operation, (const char *) s_text.data);
}

static bool s_writes (const cross_call_t *call)
{
    return dtkv_operation_writes (call->operation, call->body.data, call->body.bytes);
}

static void s_on_effect (cross_world_t *world, cross_call_t *call)
{
    s_expected_t *expected = &s_expected[call - world->calls];
    dtkv_buffer_set (&s_twin.body, call->body.data, call->body.bytes);
    if (s_writes (call)) {
        ck_assert_int_eq (expected->effects++, 0);
        expected->code = kv_apply (&s_twin, call->operation);
    } else {
        dt_buffer_clear (&s_twin.reply);
        expected->code = dtkv_store_read (s_twin.store, call->operation, call->body.data,
                                          call->body.bytes, &s_twin.reply);
    }
    dtkv_buffer_set (&expected->reply, s_twin.reply.data, s_twin.reply.bytes);
}

static void s_assert_reply (const dt_buffer_t *found, const dt_buffer_t *wanted)
{
    if (found->bytes == wanted->bytes && memcmp (found->data, wanted->data, found->bytes) == 0) {
        return;
    }
    char text[2000];
    dtkv_buffer_set (&s_twin.reply, wanted->data, wanted->bytes);
    snprintf (text, sizeof text, "%s", kv_reply (&s_twin));
    dtkv_buffer_set (&s_twin.reply, found->data, found->bytes);
    ck_abort_msg ("the reply is %s instead of %s", kv_reply (&s_twin), text);
}

// Returns whether the client is done with the call. Otherwise it may have sent it again.
static bool s_follow (cross_world_t *world, cross_call_t *call)
{
    s_expected_t *expected = &s_expected[call - world->calls];
    if (call->is_pending) {
        return false;
    }
    if (call->code >= DTKV_BUSY || call->code == DTKV_MOVED) {
        cross_world_send (world, 1 + s_below (CROSS_NODES), call);
        return false;
    }
    ck_assert_int_eq (call->code, expected->code);
    s_assert_reply (&call->reply, &expected->reply);
    return true;
}

static void s_disturb (cross_world_t *world, unsigned faults)
{
    const unsigned dice = s_below (1000);
    const size_t at = world->count == 0 || s_below (2) ? 0 : s_below ((unsigned) world->count);
    if (dice < faults && world->count > 0) {
        const cross_message_t *message = world->messages[at];
        // A read that is decided late would replace what the twin has said to its retry.
        cross_world_lose (world, at,
                          s_below (2) && (message->step.kind != DTKV_CROSS_DECIDE ||
                                          message->step.session_id != 0));
    } else if (dice < faults + faults / 8) {
        const uint32_t node = 1 + s_below (CROSS_NODES);
        for (size_t i = 0; i < world->count; i++) {
            const cross_message_t *message = world->messages[i];
            if (message->node == node && !message->is_applied &&
                message->step.kind == DTKV_CROSS_DECIDE && message->step.session_id == 0) {
                cross_world_deliver (world, i);
            }
        }
        cross_world_kill (world, node);
    } else if (dice < faults + faults / 4) {
        cross_world_reload (world, 1 + s_below (CROSS_GROUPS));
    } else if (dice >= 990 || (faults > 0 && dice >= 960 && world->count < 30)) {
        cross_world_search (world);
    } else if (dice >= 940 && world->count < 30) {
        cross_world_tick (world);
    } else if (world->count > 0) {
        cross_world_deliver (world, at);
    }
}

static void s_add_directories (cross_world_t *world)
{
    static const uint32_t groups[] = {1, 2, 3, 3};
    char body[64];
    for (size_t i = 0; i < 4; i++) {
        kv_fixture_t *both[] = {&s_twin, &world->groups[groups[i]]};
        for (size_t j = 0; j < 2; j++) {
            snprintf (body, sizeof body, "['%s.s' 1]", s_directories[i]);
            ck_assert_int_eq (kv_apply_text (both[j], PROTOCOL_MKDIR, body), 0);
            snprintf (body, sizeof body, "['%s.t' 0 []]", s_directories[i]);
            ck_assert_int_eq (kv_apply_text (both[j], PROTOCOL_TOPIC_SET, body), 0);
        }
    }
}

// The publish shows the end of the topic.
static void s_assert_same_trees (cross_world_t *world)
{
    char body[256];
    world->on_effect = NULL;
    for (size_t i = 0; i < 4; i++) {
        const char *name = s_directories[i];
        snprintf (body, sizeof body,
                  "[[] [[108 ['%s' 'k' 'l']] [72 ['%s.s']] [137 ['%s.t' [['m']]]]]]", name, name,
                  name);
        ck_assert_int_eq (cross_world_do (world, PROTOCOL_TRANSACTION, body), 0);
        ck_assert_int_eq (kv_apply_text (&s_twin, PROTOCOL_TRANSACTION, body), 0);
        dt_buffer_t wanted = {0};
        dt_buffer_append (&wanted, s_twin.reply.data, s_twin.reply.bytes);
        s_assert_reply (&world->groups[1].reply, &wanted);
        dt_buffer_deinit (&wanted);
    }
}

START_TEST (three_groups_answer_as_one_does)
{
    cross_world_t *world = cross_world_new ();
    dt_random_init (&s_random, (uint64_t) _i);
    memset (s_expected, 0, sizeof s_expected);
    kv_fixture_init (&s_twin, &DTKV_LIMITS_DEFAULT);
    dtkv_store_tell_level (s_twin.store, DT_LEVEL_CORRECTIONS);
    s_add_directories (world);
    world->on_effect = s_on_effect;
    const unsigned faults = _i % 3 == 0 ? 0 : _i % 3 == 1 ? 10 : 50; // In a thousand.
    cross_call_t *clients[CLIENTS] = {0};
    for (size_t done = 0, turns = 0; done < CALLS; turns++) {
        if (turns == 1000000) {
            ck_abort_msg ("requests do not end");
        }
        cross_call_t **call = &clients[s_below (CLIENTS)];
        if (!*call && world->calls_count < CALLS) {
            *call = s_new_call (world);
        } else if (*call && s_below (4) == 0 && s_follow (world, *call)) {
            *call = NULL;
            done++;
        }
        s_disturb (world, faults);
    }
    cross_world_settle (world);
    s_assert_same_trees (world);
    cross_world_destroy (&world);
    kv_fixture_deinit (&s_twin);
    dt_buffer_deinit (&s_text);
    for (size_t i = 0; i < CALLS; i++) {
        dt_buffer_deinit (&s_expected[i].reply);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_model");
    TCase *tcase = tcase_create ("model");
    tcase_set_timeout (tcase, 120);
    tcase_add_loop_test (tcase, three_groups_answer_as_one_does, 0, SEEDS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
