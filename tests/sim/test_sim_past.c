// The past on whole nodes, judged by a model that remembers everything.
//
// One team changes a few keys, while another writes so much that the history never reaches far.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_calendar.h"
#include "base/dt_error.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_past.h"

enum { KEYS = 4, STATES_MAX = 1000, PARTS_MAX = 64, KIB = 1024, HOUR_MS = 3600000 };

// The keys had these values; 0 means absent.
typedef struct {
    uint32_t values[KEYS];
    uint64_t index;                  // Of the write that led to it.
    uint64_t from_ms, to_ms;         // It was so for certain in this period,
    uint64_t may_from_ms, may_to_ms; // and perhaps in this one.
} s_state_t;

static few_nodes_t s_world;
static s_state_t s_states[STATES_MAX];
static uint32_t s_count; // Of states. The last one is the present.
static uint32_t s_home;  // The group that has the keys.

static uint64_t s_now_ms (void)
{
    return (uint64_t) (s_world.lan.epoch_ms + sim_lan_now_ns (&s_world.lan) / 1000000);
}

static uint32_t s_below (uint64_t count)
{
    return (uint32_t) dt_random_below (&s_world.lan.random, count);
}

static uint32_t s_leader (uint32_t group)
{
    for (int ms = 0;; ms += 100) {
        for (uint32_t id = 1; id <= FEW_NODES; id++) {
            if (s_world.lan.nodes[id].node && sim_node_core (s_world.lan.nodes[id].node, group) &&
                few_nodes_status (&s_world, id, group).role == RAFT_LEADER) {
                return id;
            }
        }
        ck_assert_int_lt (ms, 30000);
        few_nodes_pass (&s_world, 100);
    }
}

// Takes the body. A node that is replaying is asked again.
static uint32_t s_ask (uint32_t group, uint32_t operation, dt_buffer_t body)
{
    uint32_t code = -DT_ERR_BUSY;
    for (int attempts = 0; code == -DT_ERR_BUSY; attempts++) {
        ck_assert_int_lt (attempts, 100);
        few_request_t request = {s_leader (group), group, operation, {0}, true};
        dt_buffer_append (&request.body, body.data, body.bytes);
        code = few_nodes_ask (&s_world, request);
    }
    dt_buffer_deinit (&body);
    return code;
}

static dt_buffer_t s_body (uint32_t count, const char *path)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, count);
    msgpack_write_text (&body, path);
    return body;
}

static void s_restart (uint32_t id)
{
    few_nodes_crash (&s_world, id);
    few_nodes_start (&s_world, id);
    few_nodes_pass (&s_world, 2000);
}

static void s_setup (uint64_t seed, few_node_t options)
{
    few_nodes_init (&s_world, seed);
    few_nodes_found (&s_world, FEW_GUEST);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_world.nodes[id] = options;
        s_world.nodes[id].world = &s_world;
        s_world.nodes[id].history_bytes_max = 16 * KIB;
        s_world.nodes[id].has_cluster_actor = true;
        s_restart (id);
    }
    s_home = 1;
    ck_assert_uint_eq (s_ask (1, PROTOCOL_MKDIR, s_body (1, "shop")), 0);
    s_states[0] = (s_state_t){.index = s_world.index, s_now_ms (), 0, s_now_ms (), 0};
    s_count = 1;
}

// --- what happens --------------------------------------------------------------------------------

static const char *s_path (uint32_t key)
{
    static char path[16];
    (void) snprintf (path, sizeof path, "shop.k%u", key);
    return path;
}

// The present ends between two times, and the next state begins.
static s_state_t *s_next_state (uint64_t early_ms, uint64_t late_ms)
{
    ck_assert_uint_lt (s_count, STATES_MAX);
    s_state_t *last = &s_states[s_count - 1], *next = &s_states[s_count++];
    *next = *last;
    last->to_ms = early_ms - 1;
    last->may_to_ms = late_ms - 1;
    next->from_ms = late_ms;
    next->may_from_ms = early_ms;
    return next;
}

static void s_write (uint32_t key, bool removes)
{
    char value[16];
    (void) snprintf (value, sizeof value, "%u", s_count);
    dt_buffer_t body = s_body (removes ? 1 : 2, s_path (key));
    if (!removes) {
        msgpack_write_text (&body, value);
    }
    uint64_t early_ms = s_now_ms ();
    ck_assert_uint_le (s_ask (s_home, removes ? PROTOCOL_REMOVE : PROTOCOL_PUT, body),
                       DTKV_SUCCESS_OVERWRITE);
    uint64_t late_ms = s_now_ms ();
    if (!removes) {
        const dtkv_store_t *store =
            sim_node_store (s_world.lan.nodes[s_leader (s_home)].node, s_home);
        const char *path = s_path (key);
        early_ms = late_ms =
            dtkv_tree_find (dtkv_store_tree (store), (const uint8_t *) path, strlen (path))
                ->modify_ms;
    }
    s_state_t *state = s_next_state (early_ms, late_ms);
    state->values[key] = removes ? 0 : s_count - 1;
    state->index = s_world.index;
    few_nodes_pass (&s_world, 20);
}

static void s_make_noise (uint32_t group, int count)
{
    static char value[8 * KIB];
    memset (value, 'x', sizeof value - 1);
    for (int i = 0; i < count; i++) {
        dt_buffer_t body = s_body (2, "other");
        msgpack_write_text (&body, value);
        ck_assert_msg (s_ask (group, PROTOCOL_PUT, body) <= DTKV_SUCCESS_OVERWRITE, "%u %s",
                       s_world.code, s_world.text);
    }
}

static void s_move (void)
{
    const uint32_t target = s_home == 1 ? FEW_GUEST : 1;
    dt_buffer_t body = s_body (4, "shop");
    msgpack_write_uint (&body, target);
    msgpack_write_uint (&body, s_home == 1 ? 0 : 1);
    msgpack_write_uint (&body, s_now_ms ());
    ck_assert_msg (s_ask (s_home, PROTOCOL_SUBTREE_MOVE, body) == 0, "%s", s_world.text);
    few_nodes_pass (&s_world, 3000);
    s_home = target;
}

static void s_set_clocks_back (void)
{
    const uint64_t before_ms = s_now_ms ();
    s_world.lan.epoch_ms -= 1 + s_below (300);
    s_state_t *state = s_next_state (before_ms, before_ms);
    state->from_ms = state->may_from_ms = s_now_ms ();
}

// --- questions -----------------------------------------------------------------------------------

static uint32_t s_read_value (msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_take_nil (cursor)) {
        return 0;
    }
    ck_assert_uint_eq (msgpack_cursor_array (cursor), 2);
    (void) msgpack_cursor_uint (cursor);
    const msgpack_slice_t value = msgpack_cursor_bytes (cursor);
    char text[16] = "";
    memcpy (text, value.data, value.bytes < sizeof text ? value.bytes : 0);
    return (uint32_t) strtoul (text, NULL, 10);
}

static uint32_t s_get_at (uint32_t key, uint64_t index, uint32_t *value)
{
    dt_buffer_t body = s_body (2, s_path (key));
    msgpack_write_uint (&body, index);
    const uint32_t code = s_ask (s_home, PROTOCOL_GET_AT, body);
    msgpack_cursor_t cursor = sim_wire_cursor (s_world.body.data, s_world.body.bytes);
    *value = code == 0 ? s_read_value (&cursor) : 0;
    return code == DTKV_NOT_FOUND ? 0 : code;
}

typedef struct {
    uint32_t group;
    dt_buffer_t ticket;
} s_part_t;

typedef struct {
    s_part_t parts[PARTS_MAX];
    uint32_t count;
    uint32_t values[KEYS];
    uint64_t firsts[KEYS]; // The order of the change from which each value is known.
} s_diff_t;

static void s_take_items (s_diff_t *diff, msgpack_cursor_t *cursor)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0; left--) {
        const bool is_merged = msgpack_cursor_array (cursor) == 6;
        (void) msgpack_cursor_uint (cursor);
        const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
        ck_assert_uint_eq (path.bytes, strlen (s_path (0)));
        const uint32_t key = path.data[path.bytes - 1] - '0', before = s_read_value (cursor);
        (void) s_read_value (cursor);
        const uint64_t first = is_merged ? msgpack_cursor_uint (cursor) : 0;
        (void) (is_merged && msgpack_cursor_uint (cursor));
        if (first < diff->firsts[key]) {
            diff->firsts[key] = first;
            diff->values[key] = before;
        }
    }
    ck_assert (msgpack_cursor_take_nil (cursor));
}

static void s_take_referrals (s_diff_t *diff, msgpack_cursor_t *cursor)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0; left--) {
        ck_assert_uint_eq (msgpack_cursor_array (cursor), 3);
        (void) msgpack_cursor_bytes (cursor);
        ck_assert_uint_lt (diff->count, PARTS_MAX);
        s_part_t *part = &diff->parts[diff->count++];
        part->group = (uint32_t) msgpack_cursor_uint (cursor);
        const msgpack_slice_t ticket = msgpack_cursor_bytes (cursor);
        dt_buffer_append (&part->ticket, ticket.data, ticket.bytes);
    }
}

// Undo the diff from an index to the present, as a revert would.
static uint32_t s_diff (uint64_t index, uint32_t values[KEYS])
{
    s_diff_t diff = {.parts = {{s_home, {0}}}, .count = 1};
    memcpy (diff.values, s_states[s_count - 1].values, sizeof diff.values);
    memset (diff.firsts, 0xff, sizeof diff.firsts);
    uint32_t code = 0;
    for (uint32_t i = 0; i < diff.count; i++) {
        dt_buffer_t body = s_body (7, "shop");
        msgpack_write_uint (&body, i == 0 ? index : 0);
        for (int zeros = 0; zeros < 3; zeros++) {
            msgpack_write_uint (&body, 0);
        }
        msgpack_write_nil (&body);
        msgpack_write_bin (&body, diff.parts[i].ticket.data, (uint32_t) diff.parts[i].ticket.bytes);
        dt_buffer_deinit (&diff.parts[i].ticket);
        code = code ? code : s_ask (diff.parts[i].group, PROTOCOL_DIFF, body);
        msgpack_cursor_t cursor = sim_wire_cursor (s_world.body.data, s_world.body.bytes);
        if (code == 0) {
            ck_assert_uint_eq (msgpack_cursor_array (&cursor), 3);
            s_take_items (&diff, &cursor);
            s_take_referrals (&diff, &cursor);
            ck_assert (msgpack_cursor_finished (&cursor));
        }
    }
    memcpy (values, diff.values, sizeof diff.values);
    return code;
}

// After the clocks have gone back, several states can have had the same time.
static bool s_was (uint64_t time_ms, const uint32_t *values, uint32_t first, uint32_t count)
{
    s_states[s_count - 1].may_to_ms = s_now_ms ();
    for (const s_state_t *state = s_states; state < s_states + s_count; state++) {
        if (state->may_from_ms <= time_ms && time_ms <= state->may_to_ms &&
            memcmp (state->values + first, values, count * sizeof *values) == 0) {
            return true;
        }
    }
    return false;
}

// Returns whether the node has answered.
static bool s_judge_time (uint64_t time_ms)
{
    uint32_t values[KEYS];
    const uint32_t key = s_below (KEYS);
    if (s_get_at (key, PROTOCOL_PAST_TIME | time_ms, values) == 0) {
        ck_assert_msg (s_was (time_ms, values, key, 1), "get_at gives %u", values[0]);
    }
    const uint32_t code = s_diff (PROTOCOL_PAST_TIME | time_ms, values);
    ck_assert_msg (code != 0 || s_was (time_ms, values, 0, KEYS), "the diff is wrong");
    return code == 0;
}

// The first or the last millisecond of a state, or one in between. 0 if it has none.
static uint64_t s_time_in (const s_state_t *state)
{
    const uint64_t to_ms = state->to_ms < s_now_ms () ? state->to_ms : s_now_ms ();
    if (to_ms < state->from_ms) {
        return 0;
    }
    const uint32_t choice = s_below (3);
    return choice == 0 ? to_ms
                       : state->from_ms + (choice - 1) * s_below (to_ms - state->from_ms + 1);
}

enum { MOVES = 1, SETBACKS = 2, STEPS = 60, QUESTIONS = 25 };

static void s_step (int faults)
{
    const uint32_t key = s_below (KEYS), choice = s_below (20);
    s_write (key, s_states[s_count - 1].values[key] != 0 && s_below (4) == 0);
    s_make_noise (s_below (2) ? 1 : FEW_GUEST, (int) s_below (4));
    if (choice < 2) {
        s_restart (1 + s_below (FEW_NODES));
    } else if (choice == 2 && (faults & MOVES)) {
        s_move ();
    } else if (choice == 3 && (faults & SETBACKS)) {
        s_set_clocks_back ();
    } else if (choice == 4) {
        s_world.lan.epoch_ms += s_below (60000);
        few_nodes_pass (&s_world, 2000); // A group follows a jump once its voters agree on it.
    }
}

static void s_ask_under_faults (int faults)
{
    int asked = 0, answered = 0;
    for (int step = 0; step < STEPS; step++) {
        s_step (faults);
        const s_state_t *state = &s_states[s_below (s_count - 1)];
        const uint64_t time_ms = s_time_in (state);
        if (time_ms == 0 || s_below (STEPS) >= QUESTIONS) {
            continue;
        }
        asked++;
        const bool is_answered = s_judge_time (time_ms);
        answered += is_answered;
        ck_assert_msg (is_answered || ((faults & SETBACKS) && strstr (s_world.text, "clock")),
                       "%u %s", s_world.code, s_world.text);
        uint32_t values[KEYS];
        if (!(faults & SETBACKS)) {
            ck_assert_msg (s_diff (PROTOCOL_PAST_INDEX | state->index, values) == 0, "%s",
                           s_world.text);
            ck_assert_mem_eq (values, state->values, sizeof values);
        }
    }
    ck_assert_int_gt (answered, asked / 4); // Writes around a setback cannot be placed.
    ck_assert (!few_nodes_logged (&s_world, "a replay of the past has not led"));
}

START_TEST (any_moment_is_answered_exactly_under_crashes_moves_and_clock_jumps)
{
    s_setup ((uint64_t) _i + 1, (few_node_t){.past_age_ms = 24 * HOUR_MS});
    s_ask_under_faults (_i % 4);
}
END_TEST

static void s_add_team (const char *grants)
{
    s_world.who = DTKV_ACCESS_LOCAL;
    dt_buffer_t rule = s_body (3, "@access.who.team");
    msgpack_write_text (&rule, grants);
    msgpack_write_uint (&rule, PROTOCOL_FLAG_PARENTS);
    ck_assert_uint_eq (s_ask (1, PROTOCOL_PUT, rule), 0);
    few_nodes_pass (&s_world, 2000);
}

// The nodes retain no log, so only the team's own history can answer.
START_TEST (a_team_has_every_moment_although_its_group_has_none)
{
    s_setup ((uint64_t) _i + 1, (few_node_t){.teams = {.age_ms = 24 * HOUR_MS}});
    s_add_team ("all shop\ncreate shop");
    s_write (0, false);
    s_states[0] = s_states[--s_count];
    s_ask_under_faults (_i % 4);
}
END_TEST

// --- how far it reaches --------------------------------------------------------------------------

static void s_write_much (int rounds)
{
    for (int i = 0; i < rounds; i++) {
        s_write (0, false);
        s_make_noise (1, 8);
    }
    few_nodes_pass (&s_world, 2000);
}

// The first state is refused. Returns the time that the refusal names.
static uint64_t s_expect_refusal (void)
{
    ck_assert (!s_judge_time (s_states[1].from_ms));
    const char *time = strstr (s_world.text, "the earliest time is ");
    uint64_t earliest_ms;
    ck_assert_msg (time && dt_calendar_read (strrchr (time, ' ') + 1, &earliest_ms), "%s",
                   s_world.text);
    return earliest_ms;
}

// That time is the first that works.
static void s_expect_shortened (void)
{
    const uint64_t earliest_ms = s_expect_refusal ();
    ck_assert_msg (s_judge_time (earliest_ms), "%s", s_world.text);
    ck_assert (!s_judge_time (earliest_ms - 1));
}

static uint64_t s_used_bytes (void)
{
    return vfs_sim_used_bytes (s_world.lan.nodes[s_leader (1)].disk);
}

START_TEST (the_past_of_all_groups_stays_within_its_space)
{
    enum { BYTES_MAX = 1024 * KIB };
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS, .past_bytes_max = BYTES_MAX});
    s_write_much (4);
    s_make_noise (FEW_GUEST, 32);
    ck_assert (s_judge_time (s_states[1].from_ms));
    const uint64_t used_bytes = s_used_bytes ();
    s_make_noise (FEW_GUEST, 400);
    few_nodes_pass (&s_world, 2000);
    ck_assert_msg (s_judge_time (s_states[1].from_ms), "the larger group gives way first");
    s_write_much (40);
    ck_assert_uint_lt (s_used_bytes (), used_bytes + BYTES_MAX + BYTES_MAX / 2);
    s_expect_shortened ();
    ck_assert (s_judge_time (s_states[s_count - 4].from_ms));
}
END_TEST

START_TEST (the_past_of_a_quiet_group_goes_when_it_is_too_old)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS});
    s_write_much (20);
    s_restart (s_leader (1));
    s_world.lan.epoch_ms += HOUR_MS - 60000;
    few_nodes_pass (&s_world, 2000);
    ck_assert (s_judge_time (s_states[1].from_ms));
    const int files = few_nodes_count_files (&s_world, s_leader (1), "groups/1/log");
    s_world.lan.epoch_ms += 60000;
    few_nodes_pass (&s_world, 2000);
    ck_assert_msg (s_judge_time (s_expect_refusal ()), "%s", s_world.text);
    ck_assert_int_lt (few_nodes_count_files (&s_world, s_leader (1), "groups/1/log"), files / 2);
    ck_assert_int_le (few_nodes_count_files (&s_world, s_leader (1), "groups/1/snapshots"), 3);
}
END_TEST

START_TEST (a_time_before_the_group_began_or_in_the_future_is_refused)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS});
    s_write (0, false);
    uint32_t values[KEYS];
    ck_assert_uint_eq (s_diff (PROTOCOL_PAST_TIME | 1, values), DTKV_COMPACTED);
    ck_assert_ptr_nonnull (strstr (s_world.text, "the earliest time is "));
    ck_assert_uint_eq (s_diff (PROTOCOL_PAST_TIME | (s_now_ms () + HOUR_MS), values),
                       DTKV_CLIENT_REQ_ERROR);
    ck_assert_ptr_nonnull (strstr (s_world.text, "future"));
}
END_TEST

START_TEST (a_plain_index_starts_no_replay)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS});
    s_write_much (10);
    uint32_t value;
    ck_assert_uint_eq (s_get_at (0, s_states[1].index, &value), DTKV_COMPACTED);
    ck_assert_uint_eq (s_get_at (0, PROTOCOL_PAST_INDEX | s_states[1].index, &value), 0);
    ck_assert_uint_eq (value, 1);
}
END_TEST

// The disk fills up from outside, and more is written than the space that is left.
START_TEST (the_past_gives_way_before_a_write_is_refused)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS, .reserve_bytes = 256 * KIB});
    s_write_much (60);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        vfs_sim_disk_t *disk = s_world.lan.nodes[id].disk;
        vfs_sim_set_faults (disk, &(vfs_sim_faults_t){.capacity_bytes = vfs_sim_used_bytes (disk) +
                                                                        (uint64_t) _i * 200 * KIB});
    }
    s_write_much (60);
    s_expect_shortened ();
    ck_assert (!few_nodes_logged (&s_world, "no space left"));
}
END_TEST

START_TEST (a_small_past_outlasts_a_disk_that_another_group_fills)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS, .reserve_bytes = 4096 * KIB});
    s_write (0, false);
    s_write (0, false);
    s_make_noise (1, 4);
    s_make_noise (FEW_GUEST, 200);
    const uint32_t id = s_leader (1);
    vfs_sim_disk_t *disk = s_world.lan.nodes[id].disk;
    const uint64_t used_bytes = vfs_sim_used_bytes (disk);
    vfs_sim_set_faults (disk, &(vfs_sim_faults_t){.capacity_bytes = used_bytes});
    s_make_noise (FEW_GUEST, 40);
    few_nodes_pass (&s_world, 3000);
    ck_assert_uint_lt (vfs_sim_used_bytes (disk), used_bytes - 512 * KIB);
    ck_assert_msg (s_judge_time (s_states[1].from_ms), "%s", s_world.text);
}
END_TEST

// A replay meets the damage, and then a start does.
START_TEST (damage_to_the_past_stops_no_group)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS});
    s_write_much (20);
    const uint32_t id = s_leader (1);
    vfs_sim_disk_t *disk = s_world.lan.nodes[id].disk;
    ck_assert_int_eq (vfs_sim_rot (disk, "groups/1/log/00000000000000000005.log", 9000, 1), 0);
    ck_assert (!s_judge_time (s_states[1].from_ms));
    ck_assert_ptr_nonnull (strstr (s_world.text, "damaged"));
    ck_assert (s_judge_time (s_states[s_count - 2].from_ms));
    ck_assert_int_eq (vfs_sim_rot (disk, "groups/1/log/00000000000000000006.log", 40, 1), 0);
    s_restart (id);
    s_write (0, false);
    ck_assert (!sim_node_group_has_failed (s_world.lan.nodes[id].node, 1));
    ck_assert (!few_nodes_logged (&s_world, "REPAIR"));
}
END_TEST

// --- erasure -------------------------------------------------------------------------------------

static const char s_secret[] = "this has leaked";

static void s_put_text (const char *path, const char *value)
{
    dt_buffer_t body = s_body (2, path);
    msgpack_write_text (&body, value);
    ck_assert_uint_le (s_ask (s_home, PROTOCOL_PUT, body), DTKV_SUCCESS_OVERWRITE);
}

static void s_erase (uint32_t group, const char *path)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, 0);
    msgpack_write_text (&body, path);
    ck_assert_msg (s_ask (group, PROTOCOL_FORGET, body) == 0, "%s", s_world.text);
}

static void s_expect_erased (uint32_t code)
{
    ck_assert_uint_eq (code, DTKV_COMPACTED);
    ck_assert_msg (strstr (s_world.text, "were erased"), "%s", s_world.text);
}

// The erasure is in the log, then in a snapshot, and then in a group that the path has left.
START_TEST (an_erased_path_is_refused_by_the_replay_and_others_are_not)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS});
    s_write (1, false);
    s_write_much (6);
    s_write (1, false);
    const s_state_t last = s_states[s_count - 1];
    s_erase (1, "shop.k0");
    uint32_t values[KEYS];
    for (int round = 0; round < 2; round++) {
        s_expect_erased (s_get_at (0, PROTOCOL_PAST_INDEX | s_states[2].index, values));
        s_expect_erased (s_diff (PROTOCOL_PAST_TIME | s_states[2].from_ms, values));
        ck_assert_uint_eq (s_get_at (1, PROTOCOL_PAST_INDEX | s_states[2].index, values), 0);
        ck_assert_uint_eq (values[0], 1);
        ck_assert (s_judge_time (last.from_ms));
        s_make_noise (1, 64);
        for (uint32_t id = 1; id <= FEW_NODES; id++) {
            s_restart (id);
        }
    }
    s_move ();
    s_expect_erased (s_diff (PROTOCOL_PAST_INDEX | s_states[2].index, values));
}
END_TEST

START_TEST (too_many_erased_paths_become_their_directory)
{
    s_setup (1, (few_node_t){0});
    s_write (0, false);
    s_write (0, false);
    uint32_t value;
    for (uint32_t key = 1; key <= DTKV_ERASURES_PER_OWNER + 1; key++) {
        ck_assert_uint_eq (s_get_at (0, s_states[1].index, &value), 0);
        s_erase (1, s_path (key));
    }
    s_expect_erased (s_get_at (0, s_states[1].index, &value));
}
END_TEST

typedef struct {
    vfs_t *vfs;
    const char *directory;
    int found;
} s_search_t;

static void s_search_file (void *argument, const char *name, bool is_directory)
{
    s_search_t *search = argument;
    char path[256];
    (void) snprintf (path, sizeof path, "%s/%s", search->directory, name);
    vfs_file_t *file;
    uint64_t bytes;
    size_t got;
    ck_assert (!is_directory);
    ck_assert_int_eq (search->vfs->ops->open (search->vfs, path, VFS_READ, &file), 0);
    ck_assert_int_eq (file->ops->size (file, &bytes), 0);
    char *content = malloc (bytes + 1);
    ck_assert_int_eq (file->ops->read (file, content, bytes, 0, &got), 0);
    search->found += memmem (content, got, s_secret, strlen (s_secret)) != NULL;
    free (content);
    ck_assert_int_eq (file->ops->close (file), 0);
}

static int s_files_with_secret (uint32_t id)
{
    vfs_sim_t *mount = vfs_sim_mount (s_world.lan.nodes[id].disk, "", NULL, NULL);
    s_search_t search = {.vfs = vfs_sim_vfs (mount)};
    const char *const directories[] = {"groups/1/log", "groups/1/snapshots"};
    for (size_t i = 0; i < 2; i++) {
        search.directory = directories[i];
        ck_assert_int_eq (
            search.vfs->ops->list (search.vfs, directories[i], s_search_file, &search), 0);
    }
    vfs_sim_unmount (&mount);
    return search.found;
}

// Without a past, the secret is in recycled segments. One node is absent, and another loses its power.
START_TEST (an_erasure_reaches_all_files_despite_crashes)
{
    s_setup ((uint64_t) _i + 1, (few_node_t){.past_age_ms = _i % 2 ? HOUR_MS : 0});
    for (int i = 0; i < 10; i++) {
        s_put_text ("shop.secret", s_secret);
        s_make_noise (1, 1 + (int) s_below (8));
    }
    s_put_text ("shop.secret", "new");
    const uint32_t absent = s_leader (1) % FEW_NODES + 1;
    few_nodes_pass (&s_world, 200);
    ck_assert_int_gt (s_files_with_secret (absent), 0);
    few_nodes_crash (&s_world, absent);
    s_erase (1, "");
    few_nodes_pass (&s_world, s_below (_i % 4 < 2 ? 30 : 200));
    s_restart (s_below (2) ? s_leader (1) : absent % FEW_NODES + 1);
    few_nodes_start (&s_world, absent);
    few_nodes_pass (&s_world, s_below (1500));
    s_restart (absent);
    few_nodes_pass (&s_world, 8000);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        ck_assert_msg (s_files_with_secret (id) == 0, "node %u", id);
    }
    s_write (0, false);
    const s_state_t after = s_states[s_count - 1];
    s_write_much (4);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_restart (id);
    }
    ck_assert_msg (_i % 2 == 0 || s_judge_time (after.from_ms), "no erasure is repeated");
    ck_assert (!few_nodes_logged (&s_world, "REPAIR"));
}
END_TEST

static void s_pass_minutes (int minutes)
{
    for (int passed = 0; passed < minutes; passed += 5) {
        s_world.lan.epoch_ms += 5 * 60000;
        few_nodes_pass (&s_world, 3000);
    }
}

enum { TRICKLE = 1, RESTARTS = 2, BUSY = 4, TEAM = 8 };

// Too little is written for a snapshot, or so much that segments are recycled. Snapshots have a team's past too.
START_TEST (a_replaced_value_leaves_all_files_after_its_time)
{
    s_setup ((uint64_t) _i + 1, (few_node_t){.past_age_ms = HOUR_MS, .teams.age_ms = HOUR_MS});
    if (_i & TEAM) {
        s_add_team ("all vault\ncreate vault");
    }
    ck_assert_uint_eq (s_ask (1, PROTOCOL_MKDIR, s_body (1, "vault")), 0);
    s_write (0, false);
    s_make_noise (1, _i & BUSY ? 100 : 0);
    s_put_text ("vault.secret", s_secret);
    s_make_noise (1, _i & BUSY ? 100 : 0);
    s_put_text ("vault.secret", "new");
    s_write (0, false);
    for (int minutes = 0; minutes < (_i & TEAM ? 160 : 100); minutes += 10) {
        if (minutes == 50) {
            ck_assert_int_gt (s_files_with_secret (s_leader (1)), 0);
            ck_assert_msg (s_judge_time (s_states[1].from_ms), "%s", s_world.text);
        }
        if (minutes == 70) {
            ck_assert_uint_gt (s_expect_refusal (), s_now_ms () - HOUR_MS);
        }
        if (_i & TRICKLE) {
            s_write (1, false);
        }
        if (_i & RESTARTS) {
            s_restart (1 + s_below (FEW_NODES));
        }
        s_pass_minutes (10);
    }
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        ck_assert_msg (s_files_with_secret (id) == 0, "node %u", id);
    }
    s_write (0, false);
    ck_assert_msg (s_judge_time (s_now_ms () - HOUR_MS + 60000), "%s", s_world.text);
    ck_assert (!few_nodes_logged (&s_world, "REPAIR"));
}
END_TEST

// The first state is refused at once, and the refusal names a time that works and is not after this one.
static void s_expect_shortened_to (uint64_t time_ms)
{
    const uint64_t earliest_ms = s_expect_refusal ();
    ck_assert_uint_le (earliest_ms, time_ms);
    ck_assert_msg (s_judge_time (earliest_ms), "%s", s_world.text);
}

// The erasure's snapshot is the group's first, and the log then lacks the entry that would give its time.
START_TEST (the_first_write_after_an_erasure_can_be_undone)
{
    s_setup (1, (few_node_t){.past_age_ms = HOUR_MS});
    s_write (0, false);
    s_write (0, false);
    s_erase (1, "");
    few_nodes_pass (&s_world, 5000);
    s_expect_shortened_to (s_now_ms () - 2000);
    const uint64_t time_ms = s_now_ms () - 1000;
    s_write (0, true);
    s_make_noise (1, _i * 64);
    ck_assert_msg (s_judge_time (time_ms), "%s", s_world.text);
    s_expect_shortened_to (time_ms);
}
END_TEST

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

int main (void)
{
    const char *seeds = getenv ("DT_PAST_SEEDS");
    Suite *suite = suite_create ("sim_past");
    TCase *tcase = tcase_create ("past");
    tcase_add_checked_fixture (tcase, NULL, s_teardown);
    tcase_add_loop_test (tcase, any_moment_is_answered_exactly_under_crashes_moves_and_clock_jumps,
                         0, seeds ? (int) strtol (seeds, NULL, 10) : 32);
    tcase_add_loop_test (tcase, a_team_has_every_moment_although_its_group_has_none, 0,
                         seeds ? (int) strtol (seeds, NULL, 10) : 12);
    tcase_add_test (tcase, the_past_of_all_groups_stays_within_its_space);
    tcase_add_test (tcase, the_past_of_a_quiet_group_goes_when_it_is_too_old);
    tcase_add_test (tcase, a_time_before_the_group_began_or_in_the_future_is_refused);
    tcase_add_test (tcase, a_plain_index_starts_no_replay);
    tcase_add_loop_test (tcase, the_past_gives_way_before_a_write_is_refused, 0, 2);
    tcase_add_test (tcase, a_small_past_outlasts_a_disk_that_another_group_fills);
    tcase_add_loop_test (tcase, a_replaced_value_leaves_all_files_after_its_time, 0, 16);
    tcase_add_test (tcase, damage_to_the_past_stops_no_group);
    tcase_add_test (tcase, an_erased_path_is_refused_by_the_replay_and_others_are_not);
    tcase_add_loop_test (tcase, the_first_write_after_an_erasure_can_be_undone, 0, 2);
    tcase_add_test (tcase, too_many_erased_paths_become_their_directory);
    tcase_add_loop_test (tcase, an_erasure_reaches_all_files_despite_crashes, 0,
                         seeds ? (int) strtol (seeds, NULL, 10) : 8);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
