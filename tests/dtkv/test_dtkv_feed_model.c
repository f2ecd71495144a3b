// Clients write to a feed's source while its parts and its topic move, are mounted and unmounted. The
// leaders' steps are lost, repeated and overtaken, groups are cut off, and stores restart from snapshots.
// The invariant: for each key, the topic has exactly its changes, in their order.

#include <check.h>
#include <stdio.h>

#include "base/dt_random.h"
#include "tests/dtkv/feed_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define COUNT(array) (sizeof (array) / sizeof *(array))

enum { SEEDS = 400, STEPS = 700, LATE_MAX = 16 };

static const char *const s_keys[] = {"top.s.k",   "top.s.a.k", "top.s.a.n.k",
                                     "top.s.b.k", "top.s.m.k", "top.other"};
static const char *const s_movable[] = {"top", "top.s", "top.s.a", "top.s.a.n", "top.s.b", "f"};
static const char *const s_topics[] = {"f.t", "top.t", "top.s.b.t"};

enum { MOUNTED_KEY = 4, OTHER_KEY = 5 };

typedef struct {
    feed_world_t world; // It comes first.
    dt_random_t random;
    const char *topic;
    bool is_asked;                       // A client has asked for the feed,
    bool is_open;                        // and has been told that it exists.
    dt_buffer_t changes[COUNT (s_keys)]; // As feed_world_read gives them, since it was asked for.
    size_t optional[COUNT (s_keys)];     // So many of those bytes are from before the answer.
    uint32_t mounting;                   // The group that is being mounted at top.s.m, or 0.
    struct {
        uint32_t group;
        dt_buffer_t payload;
    } late[LATE_MAX];
    int values;
    int depth; // Of the leaders that wait for a step.
} s_run_t;

static uint32_t s_below (s_run_t *run, uint64_t bound)
{
    return (uint32_t) dt_random_below (&run->random, bound);
}

static void s_record (s_run_t *run, size_t key, const char *change, const char *value)
{
    if (run->is_asked && key != OTHER_KEY) {
        dt_buffer_printf (&run->changes[key], "%s %s %s\n", change, s_keys[key], value);
        run->optional[key] = run->is_open ? run->optional[key] : run->changes[key].bytes;
    }
}

static int s_remove (s_run_t *run, size_t key)
{
    const int code = feed_world_ask (&run->world, 1, PROTOCOL_REMOVE, "['%s']", s_keys[key]);
    if (code == 0) {
        s_record (run, key, "remove", "-");
    }
    return code;
}

static void s_write (s_run_t *run)
{
    const size_t key = s_below (run, COUNT (s_keys));
    if (s_below (run, 4) == 0) {
        (void) s_remove (run, key);
        return;
    }
    char value[16];
    snprintf (value, sizeof value, "%d", ++run->values);
    const int code =
        feed_world_ask (&run->world, 1, PROTOCOL_PUT, "['%s' '%s']", s_keys[key], value);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE || code == DTKV_BUSY);
    if (code != DTKV_BUSY) {
        s_record (run, key, code == DTKV_SUCCESS ? "create" : "update", value);
    }
}

// Setting the same source again must not disturb the feed.
static void s_open (s_run_t *run)
{
    run->is_asked = true;
    const int code =
        feed_world_ask (&run->world, 1, PROTOCOL_TOPIC_SOURCE, "['%s' 'top.s']", run->topic);
    ck_assert_msg (code == 0 || code == DTKV_BUSY, "topic_source: %d", code);
    run->is_open |= code == 0;
}

// These are the steps of dtctl. The group is one that has nothing on the way to the path.
static void s_mount_or_unmount (s_run_t *run)
{
    feed_world_t *world = &run->world;
    uint32_t holder;
    const uint32_t group = feed_world_find (world, "top.s.m", &holder);
    (void) s_remove (run, MOUNTED_KEY);
    if (holder != 0) {
        ck_assert_int_eq (feed_world_ask (world, group, PROTOCOL_MOUNT, "['top.s.m' 0 0]"), 0);
        ck_assert_int_eq (feed_world_ask (world, holder, PROTOCOL_UNMOUNT, "['top.s.m']"), 0);
        return;
    }
    kv_fixture_t *other = &world->groups[FEED_GROUPS].kv;
    const dtkv_taps_t *taps = feed_world_taps (world, group);
    // dtctl takes the mark away at once. With that, a late CONFIRM would rightly cause a reload.
    for (size_t i = 0; i < taps->count; i++) {
        if (dtkv_tap_awaits (taps->items[i], UINT64_MAX)) {
            return;
        }
    }
    (void) kv_apply_text (other, PROTOCOL_UNMOUNT, "['top.s.m' 0]");
    (void) kv_mkdir (other, "top.s.m", PROTOCOL_FLAG_PARENTS);
    const int code = feed_world_ask (world, 1, PROTOCOL_MOUNT, "['top.s.m' %d 0]", FEED_GROUPS);
    ck_assert_msg (code == 0 || code == DTKV_BUSY, "mount: %d", code);
    run->mounting = code == 0 ? 0 : FEED_GROUPS;
}

// No group may come twice on the way to a key.
static bool s_may_move (const s_run_t *run, const char *path, uint32_t target)
{
    uint32_t holder, ignored;
    const uint32_t source = feed_world_find (&run->world, path, &holder);
    bool is_on_way = target == 1 && holder != 1;
    for (size_t i = 0; i < COUNT (s_movable); i++) {
        const size_t bytes = strlen (s_movable[i]);
        is_on_way |= bytes < strlen (path) && strncmp (path, s_movable[i], bytes) == 0 &&
                     feed_world_find (&run->world, s_movable[i], &ignored) == target &&
                     holder != target;
    }
    return source != target && !is_on_way;
}

static void s_move (s_run_t *run)
{
    const uint32_t choice = s_below (run, COUNT (s_movable) + 1);
    const char *path = choice < COUNT (s_movable) ? s_movable[choice] : run->topic;
    const uint32_t target = 1 + s_below (run, FEED_GROUPS - 1);
    if (run->world.next != 0) {
        (void) feed_world_advance (&run->world);
    } else if (s_below (run, run->mounting ? 2 : 8) == 0) {
        s_mount_or_unmount (run);
    } else if (s_may_move (run, path, target)) {
        (void) feed_world_begin_move (&run->world, path, target);
    }
}

static void s_act (s_run_t *run)
{
    feed_world_t *world = &run->world;
    const uint32_t group = 1 + s_below (run, FEED_GROUPS);
    const uint32_t choice = s_below (run, 100);
    if (choice < 25) {
        s_write (run);
    } else if (choice < 70) {
        feed_world_relay (world, group, s_below (run, 3) / 2, s_below (run, 2));
    } else if (choice < 90) {
        s_move (run);
    } else if (choice < 94) {
        dt_buffer_t reply = {0};
        const size_t at = s_below (run, LATE_MAX);
        if (run->late[at].group != 0) {
            (void) feed_world_apply (world, run->late[at].group, &run->late[at].payload, &reply);
        }
        dt_buffer_deinit (&reply);
    } else if (choice < 96) {
        world->is_down[group] = s_below (run, 4) == 0;
    } else if (choice < 97) {
        if (world->next == 0 || world->move.source->id != group) { // That would end the export.
            kv_group_restart (&world->groups[group]);
        }
    } else if (!run->is_open || s_below (run, 8) == 0) {
        s_open (run);
    }
}

static int s_network (feed_world_t *world, uint32_t group, const dt_buffer_t *payload,
                      dt_buffer_t *reply)
{
    s_run_t *run = (s_run_t *) world;
    if (s_below (run, 3) == 0) {
        const size_t at = s_below (run, LATE_MAX);
        run->late[at].group = group;
        dtkv_buffer_set (&run->late[at].payload, payload->data, payload->bytes);
    }
    for (run->depth++; run->depth < 3 && s_below (run, 2) == 0;) {
        s_act (run);
    }
    run->depth--;
    const uint32_t fate = s_below (run, 20);
    const int code = fate == 0 ? FEED_LOST : feed_world_apply (world, group, payload, reply);
    return fate == 1 ? FEED_LOST : code;
}

static void s_compare (s_run_t *run)
{
    dt_buffer_t lines = {0}, got[COUNT (s_keys)] = {0};
    feed_world_read (&run->world, run->topic, &lines);
    for (char *line = (char *) lines.data, *end; (end = strchr (line, '\n')); line = end + 1) {
        char path[32];
        ck_assert_int_eq (sscanf (line, "%*s %31s", path), 1);
        size_t key = 0;
        while (key < OTHER_KEY && strcmp (path, s_keys[key]) != 0) {
            key++;
        }
        ck_assert_msg (key < OTHER_KEY, "no client has caused: %.*s", (int) (end - line), line);
        dt_buffer_append (&got[key], line, (size_t) (end + 1 - line));
    }
    for (size_t key = 0; key < OTHER_KEY; key++) {
        const dt_buffer_t *all = &run->changes[key];
        const size_t bytes = got[key].bytes;
        ck_assert_msg (
            bytes <= all->bytes && bytes >= all->bytes - run->optional[key] &&
                (bytes == 0 || memcmp (got[key].data, all->data + all->bytes - bytes, bytes) == 0),
            "%s has other changes than its clients made", s_keys[key]);
        dt_buffer_deinit (&got[key]);
    }
    dt_buffer_deinit (&lines);
}

// Once a request has been answered, no errand of it is left.
static void s_repeat (s_run_t *run, const char *source)
{
    int code = DTKV_BUSY;
    for (int tries = 0; code == DTKV_BUSY && tries < 3; tries++) {
        code =
            feed_world_ask (&run->world, 1, PROTOCOL_TOPIC_SOURCE, "['%s' %s]", run->topic, source);
        feed_world_settle (&run->world);
    }
    ck_assert_int_eq (code, 0);
}

START_TEST (a_feed_has_each_change_once_and_in_order_wherever_its_parts_are)
{
    s_run_t run = {.topic = s_topics[(size_t) _i % COUNT (s_topics)]};
    feed_world_t *world = &run.world;
    dt_random_init (&run.random, (uint64_t) _i);
    feed_world_init (world);
    const char *const directories[] = {"top.s.a.n", "top.s.b", "top.s.m", "f"};
    for (size_t i = 0; i < COUNT (directories); i++) {
        ck_assert_int_eq (kv_mkdir (&world->groups[1].kv, directories[i], PROTOCOL_FLAG_PARENTS),
                          0);
    }
    ck_assert_int_eq (feed_world_ask (world, 1, PROTOCOL_TOPIC_SET, "['%s' 1 []]", run.topic), 0);
    for (uint32_t moves = s_below (&run, 3) * 20; moves > 0; moves--) {
        s_move (&run);
    }
    world->network = s_network;
    for (int step = 0; step < STEPS; step++) {
        s_act (&run);
    }
    world->network = NULL;
    memset (world->is_down, 0, sizeof world->is_down);
    feed_world_finish_move (world);
    s_repeat (&run, "'top.s'");
    run.is_asked = run.is_open = true;
    for (int writes = 0; writes < 20; writes++) {
        s_write (&run);
    }
    s_repeat (&run, "nil");
    s_compare (&run);
    for (uint32_t id = 1; id <= FEED_GROUPS; id++) {
        const dtkv_taps_t *taps = feed_world_taps (world, id);
        for (size_t i = 0; i < taps->count; i++) {
            ck_assert_uint_eq (taps->items[i]->id, 0);
        }
    }
    for (size_t i = 0; i < LATE_MAX; i++) {
        dt_buffer_deinit (&run.late[i].payload);
    }
    for (size_t key = 0; key < COUNT (s_keys); key++) {
        dt_buffer_deinit (&run.changes[key]);
    }
    feed_world_deinit (world);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_feed_model");
    TCase *tcase = tcase_create ("model");
    tcase_add_loop_test (tcase, a_feed_has_each_change_once_and_in_order_wherever_its_parts_are, 0,
                         SEEDS);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
