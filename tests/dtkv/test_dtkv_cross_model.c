// Random requests run concurrently on three groups, while steps are delayed, lost and repeated, and
// coordinators die. A twin has the whole tree in one group. It gets each request at the moment at which the
// request takes effect, which lies between its call and its answer. All answers and the final trees must be
// equal, so the requests are strictly serializable, and applied exactly once. A read that no entry decides must
// have an answer that the twin has had between its call and its answer.

#include <check.h>
#include <stdio.h>

#include "base/dt_hash.h"
#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { SEEDS = 150, CALLS = 120, CLIENTS = 5, TREE_CALLS = 12, TREE_RUNS = 10 };

typedef struct {
    dt_buffer_t reply;
    int code;
    int effects;
    dt_buffer_t possible; // Of a read: the digests of those answers.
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

// Without values, because a mount point shows its group in place of one.
static uint16_t s_list (const char *across)
{
    static const char *const tops[] = {"", "", "b"};
    static const char *const afters[] = {"nil",   "'a.k1'",   "'b'",   "'b.k0'", "'b.n'",
                                         "'b.o'", "'b.n.k1'", "'c.s'", "'n.k0'"};
    static const unsigned kinds[] = {0, 0, PROTOCOL_FLAG_COUNT_ONLY,
                                     PROTOCOL_FLAG_DIRECTORIES_ONLY};
    const char *top = tops[s_below (3)];
    const unsigned flags = PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_KEYS_ONLY | kinds[s_below (4)];
    // A page of directories may end at any key before the next directory.
    const unsigned items_max = flags & PROTOCOL_FLAG_DIRECTORIES_ONLY ? 0 : s_below (8);
    SAY ("['%s' %u %u 0 %s %s]", top, flags, items_max,
         afters[s_below (sizeof afters / sizeof *afters)], across);
    return PROTOCOL_LIST;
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
        } else if (kind == 2 && depth < 2 && s_only >= 4) {
            operation = s_list ("");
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
    const unsigned kind = s_below (12);
    uint16_t operation = PROTOCOL_TRANSACTION;
    dt_buffer_clear (&s_text);
    s_only = s_below (16);
    if (kind < 3) {
        operation = s_single (false);
    } else if (kind < 5) {
        operation = s_batch ();
    } else if (kind >= 10) {
        operation = s_list ("true");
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

// Without the groups that a list names at its end.
static uint64_t s_digest (const cross_call_t *call, int code, const dt_buffer_t *reply)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (reply->data, reply->bytes);
    const bool is_page = call->operation == PROTOCOL_LIST && code == 0;
    for (uint32_t left = is_page ? msgpack_cursor_array (&cursor) - 1 : 1; left > 0; left--) {
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    }
    return dt_hash64 (reply->data, reply->bytes - msgpack_cursor_left (&cursor), (uint64_t) code);
}

static int s_ask_twin (const cross_call_t *call)
{
    dt_buffer_clear (&s_twin.reply);
    return dtkv_store_read (s_twin.store, call->operation, call->body.data, call->body.bytes,
                            &s_twin.reply);
}

static void s_note_possible (s_expected_t *expected, const cross_call_t *read)
{
    const uint64_t digest = s_digest (read, s_ask_twin (read), &s_twin.reply);
    dt_buffer_append (&expected->possible, &digest, sizeof digest);
}

static void s_on_effect (cross_world_t *world, cross_call_t *call)
{
    s_expected_t *expected = &s_expected[call - world->calls];
    dtkv_buffer_set (&s_twin.body, call->body.data, call->body.bytes);
    ck_assert (expected->effects++ == 0 || !s_writes (call));
    expected->code = s_writes (call) ? kv_apply (&s_twin, call->operation) : s_ask_twin (call);
    dtkv_buffer_set (&expected->reply, s_twin.reply.data, s_twin.reply.bytes);
    for (size_t i = 0; i < world->calls_count; i++) {
        if (world->calls[i].is_pending && !s_writes (&world->calls[i])) {
            s_note_possible (&s_expected[i], &world->calls[i]);
        }
    }
}

static void s_assert_reply (const dt_buffer_t *found, const dt_buffer_t *wanted)
{
    if (found->bytes == wanted->bytes &&
        (wanted->bytes == 0 || memcmp (found->data, wanted->data, found->bytes) == 0)) {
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
        if (!s_writes (call)) {
            expected->effects = 0;
            dt_buffer_clear (&expected->possible);
            s_note_possible (expected, call);
        }
        cross_world_send (world, 1 + s_below (CROSS_NODES), call);
        return false;
    }
    const uint64_t digest = s_digest (call, call->code, &call->reply);
    if (!s_writes (call) && expected->effects == 0) {
        ck_assert (
            memmem (expected->possible.data, expected->possible.bytes, &digest, sizeof digest));
        return true;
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
                  "[[] [[RANGE_LIST ['%s' 'k' 'l']] [LIST ['%s.s']] [PUBLISH ['%s.t' [['m']]]]]]",
                  name, name, name);
        ck_assert_int_eq (cross_world_do (world, PROTOCOL_TRANSACTION, body), 0);
        ck_assert_int_eq (kv_apply_text (&s_twin, PROTOCOL_TRANSACTION, body), 0);
        dt_buffer_t wanted = {0};
        dt_buffer_append (&wanted, s_twin.reply.data, s_twin.reply.bytes);
        s_assert_reply (&world->groups[1].reply, &wanted);
        dt_buffer_deinit (&wanted);
    }
}

static cross_world_t *s_begin (uint64_t seed)
{
    dt_random_init (&s_random, seed);
    memset (s_expected, 0, sizeof s_expected);
    kv_fixture_init (&s_twin, &DTKV_LIMITS_DEFAULT);
    dtkv_store_tell_level (s_twin.store, DT_LEVEL_CORRECTIONS);
    return cross_world_new ();
}

static void s_run (cross_world_t *world, uint64_t seed, size_t calls,
                   cross_call_t *(*new_call) (cross_world_t *) )
{
    world->on_effect = s_on_effect;
    world->silent = (uint32_t) (seed % 5);
    const unsigned faults = seed % 3 == 0 ? 0 : seed % 3 == 1 ? 10 : 50; // In a thousand.
    cross_call_t *clients[CLIENTS] = {0};
    for (size_t done = 0, turns = 0; done < calls; turns++) {
        if (turns == 1000000) {
            ck_abort_msg ("requests do not end");
        }
        cross_call_t **call = &clients[s_below (CLIENTS)];
        if (!*call && world->calls_count < calls) {
            *call = new_call (world);
        } else if (*call && s_below (4) == 0 && s_follow (world, *call)) {
            *call = NULL;
            done++;
        }
        s_disturb (world, faults);
    }
    cross_world_settle (world);
}

static void s_end (cross_world_t *world)
{
    cross_world_destroy (&world);
    kv_fixture_deinit (&s_twin);
    dt_buffer_deinit (&s_text);
    for (size_t i = 0; i < CALLS; i++) {
        dt_buffer_deinit (&s_expected[i].reply);
        dt_buffer_deinit (&s_expected[i].possible);
    }
}

START_TEST (three_groups_answer_as_one_does)
{
    cross_world_t *world = s_begin ((uint64_t) _i);
    s_add_directories (world);
    s_run (world, (uint64_t) _i, CALLS, s_new_call);
    s_assert_same_trees (world);
    s_end (world);
}
END_TEST

// --- removing, moving and patching subtrees ----------------------------------------------------------
// These requests use up the mount points, so a run is short. Group 2 is also mounted at `a.m`.

static const char *const s_places[] = {"a", "a.m", "b", "b.n", "c", "a.d", "b.d", "b.n.d", "c.d"};

// Says a random path relative to `top`. Returns false, and says nothing, if the path is not below that.
static bool s_say_path (const char *top)
{
    static const char *const names[] = {"", ".k0", ".k0", ".k1", ".k1", ".new"};
    char path[32];
    const char *place = s_places[s_below (sizeof s_places / sizeof *s_places)];
    snprintf (path, sizeof path, "%s%s", place, names[s_below (6)]);
    const size_t skip = strlen (top);
    const bool is_below = strncmp (path, top, skip) == 0;
    if (is_below) {
        SAY ("'%s' ", path + skip + (skip > 0 && path[skip] == '.'));
    }
    return is_below;
}

static uint16_t s_tree_operation (void)
{
    const unsigned kind = s_below (10);
    const unsigned recursive = s_below (4) ? PROTOCOL_FLAG_RECURSIVE : 0;
    const unsigned parents = s_below (2) ? PROTOCOL_FLAG_PARENTS : 0;
    SAY (kind < 2 ? "[[" : "[");
    for (unsigned left = kind < 2 ? 1 + s_below (5) : kind < 5 ? 2 : 1; left > 0; left--) {
        (void) s_say_path ("");
    }
    if (kind < 2) {
        SAY ("] %u]",
             recursive | PROTOCOL_FLAG_PREVIOUS | (s_below (3) ? 0 : PROTOCOL_FLAG_ATOMIC));
        return PROTOCOL_BATCH_REMOVE;
    }
    if (kind < 5) {
        SAY ("%u]", parents);
        return PROTOCOL_MOVE;
    }
    if (kind < 7) {
        SAY ("%u]", recursive | PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_ABSENT_OK);
        return PROTOCOL_REMOVE;
    }
    SAY (kind < 9 ? "'%u' %u]" : "'k' 'l']", s_below (100), parents);
    return kind < 9 ? PROTOCOL_PUT : PROTOCOL_RANGE_REMOVE;
}

static void s_tree_transaction (void)
{
    SAY ("[[");
    for (unsigned left = s_below (2); left > 0; left--) {
        SAY ("[0 ");
        (void) s_say_path ("");
        SAY ("] ");
    }
    SAY ("] ");
    for (int branch = 0; branch < 2; branch++) {
        SAY ("[");
        for (unsigned left = 1 + s_below (3); left > 0; left--) {
            SAY ("[000 ");
            const size_t number_at = s_text.bytes - 4;
            char number[8];
            snprintf (number, sizeof number, "%3u", s_tree_operation ());
            memcpy (s_text.data + number_at, number, 3);
            SAY ("] ");
        }
        SAY ("] ");
    }
    SAY ("]");
}

static void s_patch (void)
{
    static const char *const tops[] = {"", "", "a", "b"};
    const char *top = tops[s_below (4)];
    SAY ("['%s' 'why' %s [", top, s_below (8) ? "nil" : "12345");
    for (unsigned left = s_below (5); left > 0; left--) {
        const unsigned action = s_below (2) ? 0 : s_below (4);
        SAY ("[%u ", action);
        while (!s_say_path (top)) {
        }
        SAY (action == 0 ? "'p'] " : "] ");
    }
    SAY ("]]");
}

static cross_call_t *s_new_tree_call (cross_world_t *world)
{
    const unsigned kind = s_below (4);
    uint16_t operation = kind == 0 ? PROTOCOL_PATCH : PROTOCOL_TRANSACTION;
    dt_buffer_clear (&s_text);
    if (kind == 0) {
        s_patch ();
    } else if (kind == 1) {
        s_tree_transaction ();
    } else {
        operation = s_tree_operation ();
    }
    dt_buffer_append (&s_text, "", 1);
    return cross_world_call (world, operation, (const char *) s_text.data);
}

// The group that has a path, and the node there.
static const dtkv_node_t *s_find (cross_world_t *world, const void *path, size_t bytes,
                                  uint32_t *group)
{
    const dtkv_tree_t *tree = dtkv_store_tree (world->groups[ *group = 1].store);
    for (const dtkv_mount_t *mount; (mount = dtkv_mounts_above (&tree->mounts, path, bytes));) {
        ck_assert_uint_ne (*group = mount->group, 0);
        tree = dtkv_store_tree (world->groups[*group].store);
    }
    return dtkv_tree_find (tree, path, bytes);
}

static void s_add_both (cross_world_t *world, uint16_t operation, const char *path,
                        const char *rest)
{
    char body[96];
    uint32_t group;
    (void) s_find (world, path, strlen (path), &group);
    snprintf (body, sizeof body, "['%s' %s]", path, rest);
    ck_assert_int_eq (kv_apply_text (&s_twin, operation, body),
                      kv_apply_text (&world->groups[group], operation, body));
}

// Each directory gets keys with types. A topic keeps one of them from being removed or moved.
static void s_add_places (cross_world_t *world)
{
    enum { PLACES = sizeof s_places / sizeof *s_places, MOUNTED = 5 };
    ck_assert_int_eq (kv_apply_text (&world->groups[1], PROTOCOL_MOUNT, "['a.m' 2]"), 0);
    ck_assert_int_eq (kv_mkdir (&world->groups[2], "a.m", PROTOCOL_FLAG_PARENTS), 0);
    const unsigned with_topic = s_below (2 * PLACES);
    for (unsigned i = 0; i < PLACES; i++) {
        char path[32];
        if (i < MOUNTED) {
            ck_assert_int_eq (kv_mkdir (&s_twin, s_places[i], 0), 0);
        } else {
            s_add_both (world, PROTOCOL_MKDIR, s_places[i], "");
        }
        snprintf (path, sizeof path, "%s.k0", s_places[i]);
        for (unsigned left = s_below (4); left > 0; left--) {
            s_add_both (world, PROTOCOL_PUT, path, "'7'");
        }
        snprintf (path, sizeof path, "%s.%%types", s_places[i]);
        if (s_below (3) > 0) {
            s_add_both (world, PROTOCOL_PUT, path, "'{\"number\":[\"k0\"]}'");
        }
        snprintf (path, sizeof path, "%s.t", s_places[i]);
        if (i == with_topic) {
            s_add_both (world, PROTOCOL_TOPIC_SET, path, "0 []");
        }
    }
}

static uint64_t s_count_children (const dtkv_node_t *node)
{
    return dtkv_node_is_directory (node) ? dtkv_node_directory (node)->children.nodes : 0;
}

static void s_assert_same_nodes (cross_world_t *world)
{
    const dtkv_directory_t *root = dtkv_store_tree (s_twin.store)->root;
    ck_assert_uint_eq (dtkv_store_tree (world->groups[1].store)->root->children.nodes,
                       root->children.nodes);
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, root, NULL, 0);
    for (const dtkv_node_t *wanted; (wanted = dtkv_walk_next (&walk));) {
        uint32_t group;
        const dtkv_node_t *found = s_find (world, walk.path.data, walk.path.bytes, &group);
        const bool is_topic = wanted->flags & DTKV_NODE_TOPIC;
        ck_assert_msg (
            found && found->flags == wanted->flags && found->version == wanted->version &&
                s_count_children (found) == s_count_children (wanted) &&
                (is_topic ||
                 dtkv_bytes_compare (dtkv_node_value (found), found->value_bytes,
                                     dtkv_node_value (wanted), wanted->value_bytes) == 0),
            "%.*s differs in group %u", (int) walk.path.bytes, walk.path.data, group);
    }
    dtkv_walk_deinit (&walk);
}

START_TEST (subtrees_are_removed_moved_and_patched_as_in_one_group)
{
    for (uint64_t seed = (uint64_t) _i * TREE_RUNS; seed < (uint64_t) (_i + 1) * TREE_RUNS;
         seed++) {
        cross_world_t *world = s_begin (seed);
        s_add_places (world);
        s_run (world, seed, TREE_CALLS, s_new_tree_call);
        s_assert_same_nodes (world);
        s_end (world);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_model");
    TCase *tcase = tcase_create ("model");
    tcase_add_loop_test (tcase, three_groups_answer_as_one_does, 0, SEEDS);
    tcase_add_loop_test (tcase, subtrees_are_removed_moved_and_patched_as_in_one_group, 0, SEEDS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
