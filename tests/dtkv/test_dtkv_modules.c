// Every row of the table of modules goes through a snapshot, a move, a revocation and a revival: first
// alone, and then with all others. A new module needs a sample in s_samples.

#include <check.h>
#include <stdio.h>

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "raft/core/raft_types.h"
#include "tests/dtkv/kv_topic_move.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"

#define DO(group, operation, body)                                                                 \
    ck_assert_int_eq (kv_apply_text (&(group)->kv, PROTOCOL_##operation, body), DTKV_SUCCESS)

// The directories `a` and `b` exist, and `a` is the one that moves. Alice sends the requests.
typedef struct {
    void (*make) (kv_group_t *group);       // Give the module some state.
    bool (*has) (kv_group_t *group);        // Whether a group has that state.
    bool (*is_working) (kv_group_t *group); // For Alice. It is needed if the module has `revoke`.
    bool stays;                             // It stays in its group when `a` moves.
    bool has_part_that_stays;
    // A module that has `export` needs these: a key whose writes it records, and how many it has recorded.
    const char *key;
    uint64_t (*count) (kv_group_t *group);
} s_sample_t;

static dtkv_tree_t *s_tree (const kv_group_t *group)
{
    return &group->kv.store->tree;
}

static void s_apply_as_node (kv_group_t *group, uint16_t operation)
{
    group->kv.context.principal = DTKV_ACCESS_LOCAL;
    ck_assert_int_eq (kv_apply (&group->kv, operation), DTKV_SUCCESS);
    group->kv.context.principal = ALICE;
}

static void s_make_quota (kv_group_t *group)
{
    DO (group, PUT, "['@quota.a' 'keys 100' 1]");
    DO (group, MOUNT, "['b.m' 7]");
    dt_buffer_clear (&group->kv.body);
    kv_pack (&group->kv.body, "[<[7 'b.m' 3 30]>]");
    s_apply_as_node (group, DTKV_REMOTE_SET);
}

static bool s_has_quota (kv_group_t *group)
{
    const dtkv_quota_t *quota =
        dtkv_quotas_above (s_tree (group)->quotas, (const uint8_t *) "a", 1);
    return quota && quota->limits.keys_max == 100;
}

static void s_make_track (kv_group_t *group)
{
    DO (group, TRACK, "['a']");
}

static bool s_has_track (kv_group_t *group)
{
    const protocol_changed_t changed =
        dtkv_tracks_find (s_tree (group)->tracks, protocol_changed_id ("a", 1));
    return changed.index > 0 && changed.index >= s_tree (group)->forgotten;
}

static void s_make_hold (kv_group_t *group)
{
    dt_buffer_t put = {0};
    kv_pack (&put, "['b.held' 'x']");
    const dtkv_cross_step_t step = {.kind = DTKV_CROSS_PREPARE,
                                    .flags = DTKV_CROSS_PROVEN,
                                    .id = 5,
                                    .home = 9,
                                    .round = 1,
                                    .principal = ALICE,
                                    .operation = PROTOCOL_PUT,
                                    .body = dtkv_slice_of (&put)};
    dt_buffer_clear (&group->kv.body);
    dtkv_cross_step_write (&step, &group->kv.body);
    s_apply_as_node (group, DTKV_CROSS);
    dt_buffer_deinit (&put);
}

static bool s_has_hold (kv_group_t *group)
{
    return kv_get (&group->kv, "b.held", 0) == DTKV_BUSY;
}

static void s_make_feed (kv_group_t *group)
{
    DO (group, TOPIC_SET, "['a.t' 0 []]");
    DO (group, MKDIR, "['a.s']");
    DO (group, TOPIC_SOURCE, "['a.t' 'a.s']");
    DO (group, PUT, "['a.s.k' 'fed']");
}

static bool s_has_feed (kv_group_t *group)
{
    return kv_group_read (group, PROTOCOL_TOPIC_READ, "['a.t' 0 0]") == DTKV_SUCCESS &&
           strstr (kv_reply (&group->kv), "fed");
}

static uint64_t s_count_in_reply (kv_group_t *group, const char *text)
{
    uint64_t count = 0;
    for (const char *at = kv_reply (&group->kv); (at = strstr (at, text)); at++) {
        count++;
    }
    return count;
}

static uint64_t s_count_fed (kv_group_t *group)
{
    return s_has_feed (group) ? s_count_in_reply (group, "a.s.k") : 0;
}

static bool s_is_feeding (kv_group_t *group)
{
    return !kv_group_topics (group)->feeds.items[0].is_stopped;
}

static void s_make_line (kv_group_t *group)
{
    DO (group, SUBTREE_MOVE, "['" PROTOCOL_LINE_PREFIX "b' 3 0 77]");
}

static bool s_has_line (kv_group_t *group)
{
    return s_tree (group)->migration->line.bytes > 0;
}

static void s_make_version (kv_group_t *group)
{
    DO (group, PUT, "['a.v.k' 'former' 1]");
    DO (group, VERSIONS_SET, "['a.v' 50 0]");
    DO (group, REMOVE, "['a.v.k']");
}

static bool s_has_version (kv_group_t *group)
{
    return kv_group_read (group, PROTOCOL_VERSIONS_LOG, "['a.v']") == DTKV_SUCCESS &&
           strstr (kv_reply (&group->kv), "a.v.k");
}

static uint64_t s_count_versions (kv_group_t *group)
{
    return s_has_version (group) ? s_count_in_reply (group, "a.v.k") : 0;
}

static const s_sample_t s_samples[DTKV_MODULES] = {
    [DTKV_MODULE_quotas] = {s_make_quota, s_has_quota, .has_part_that_stays = true},
    [DTKV_MODULE_tracks] = {s_make_track, s_has_track, .stays = true},
    [DTKV_MODULE_cross] = {s_make_hold, s_has_hold, .stays = true},
    [DTKV_MODULE_topics] = {s_make_feed, s_has_feed, s_is_feeding, .key = "a.s.k",
                            .count = s_count_fed},
    [DTKV_MODULE_migration] = {s_make_line, s_has_line, .stays = true},
    [DTKV_MODULE_versions] = {s_make_version, s_has_version, .key = "a.v.k",
                              .count = s_count_versions},
};

#define ROW(name, ...)  &dtkv_##name##_module,
#define NAME(name, ...) #name,
static const dtkv_module_t *const s_rows[] = {DTKV_ENTRY_ORDER (ROW, )};
static const char *const s_names[] = {DTKV_ENTRY_ORDER (NAME, )};

#define EXPECT(i, condition)                                                                       \
    ck_assert_msg (condition, "%s, after %s: not %s", s_names[i], s_stage, #condition)

static kv_group_t s_source, s_target;
static int s_first, s_end; // The modules that have state.
static const char *s_stage;
static uint64_t s_counts[DTKV_MODULES]; // What `count` should say.

static void s_set_rule (kv_group_t *group, const char *rule)
{
    group->kv.context.principal = DTKV_ACCESS_LOCAL;
    group->kv.context.proven = true;
    const int code = kv_put (&group->kv, "@access.who.alice", rule, PROTOCOL_FLAG_PARENTS);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

static void s_expect_whole_rows (void)
{
    s_stage = "the start";
    for (int i = 0; i < DTKV_MODULES; i++) {
        const dtkv_module_t *row = s_rows[i];
        EXPECT (i, s_samples[i].make && row->digest && row->check && row->deinit);
        EXPECT (i, row->save || row->hooks->write_head);
        EXPECT (i, !row->save || (row->format && row->begin_save && row->end_save && row->load));
        EXPECT (i, !row->save || row->memory);
        EXPECT (i, !row->export || (row->end_export && row->discard && s_samples[i].count));
        EXPECT (i, !row->export || (row->import && row->moved_bytes) || row->hooks->end_page);
        EXPECT (i, !row->revoke == !s_samples[i].is_working);
    }
}

// Each key gets a write that is undone, and one that stands.
static void s_write (kv_group_t *group)
{
    for (int i = s_first; i < s_end; i++) {
        char text[256];
        if (s_samples[i].key) {
            snprintf (text, sizeof text, "[[] [[PUT ['%s' 'undone']] [PUT ['no.parent' '']]]]",
                      s_samples[i].key);
            EXPECT (i, kv_apply_text (&group->kv, PROTOCOL_TRANSACTION, text) != DTKV_SUCCESS);
            snprintf (text, sizeof text, "[[] [[PUT ['%s' '%d']]]]", s_samples[i].key,
                      (int) ++s_counts[i]);
            DO (group, TRANSACTION, text);
            EXPECT (i, s_samples[i].count (group) == s_counts[i]);
        }
    }
}

static void s_make_all (void)
{
    // The index of her rule is Alice's number, which has to be the same in both groups.
    s_source.kv.context.index = s_target.kv.context.index = 10;
    s_set_rule (&s_source, KEY ("aa") "\nadmin .");
    s_set_rule (&s_target, KEY ("aa") "\nadmin .");
    s_source.kv.context.principal = ALICE;
    DO (&s_source, MKDIR, "['a']");
    DO (&s_source, MKDIR, "['b']");
    for (int i = s_first; i < s_end; i++) {
        EXPECT (i, s_rows[i]->digest (s_target.kv.store) == 0);
        s_samples[i].make (&s_source);
        EXPECT (i, s_rows[i]->digest (s_source.kv.store) != 0);
        EXPECT (i, !s_rows[i]->memory || s_rows[i]->memory (s_source.kv.store) > 0);
        s_counts[i] = s_samples[i].count ? s_samples[i].count (&s_source) : 0;
    }
}

// Both groups restart from snapshots. Then exactly one of them has each state.
static void s_expect_at (kv_group_t *owner, const char *stage)
{
    s_stage = stage;
    kv_group_restart (&s_source);
    kv_group_restart (&s_target);
    for (int i = s_first; i < s_end; i++) {
        const bool is_in_source = s_samples[i].stays || owner == &s_source;
        EXPECT (i, s_samples[i].has (&s_source) == is_in_source);
        EXPECT (i, s_samples[i].has (&s_target) != is_in_source);
        EXPECT (i, !s_samples[i].count || s_samples[i].count (owner) == s_counts[i]);
    }
}

// A snapshot shows nothing of what happens after its beginning.
static void s_during_snapshot (kv_group_t *group, void (*change) (kv_group_t *group))
{
    dt_buffer_t before = {0}, meanwhile = {0};
    kv_snapshot (group->kv.store, 1, &before);
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (group->kv.store);
    change (group);
    for (bool done = false; !done;) {
        dtkv_snapshot_next (snapshot, 1, &meanwhile, &done);
    }
    dtkv_snapshot_destroy (&snapshot);
    ck_assert_int_eq (
        dtkv_bytes_compare (before.data, before.bytes, meanwhile.data, meanwhile.bytes), 0);
    dt_buffer_deinit (&before);
    dt_buffer_deinit (&meanwhile);
}

static void s_discard (kv_group_t *group)
{
    while (s_tree (group)->hidden.top) {
        kv_clock (&group->kv, dtkv_store_due_ms (group->kv.store));
    }
    s_stage = "the copy was deleted";
    for (int i = s_first; i < s_end; i++) {
        const bool may_stay = s_samples[i].stays || s_samples[i].has_part_that_stays;
        EXPECT (i, may_stay || s_rows[i]->digest (group->kv.store) == 0);
    }
}

static void s_move (void)
{
    kv_topic_move_t move = {.source = &s_source, .target = &s_target};
    kv_topic_move_begin (&move);
    kv_topic_move_freeze (&move);
    DO (&s_source, SUBTREE_CANCEL, "[1]");
    ck_assert_int_eq (kv_topic_move_step (&move, DTKV_STEP_DISCARD), 0);
    s_during_snapshot (&s_target, s_discard);

    kv_topic_move_begin (&move);
    do {
        ck_assert_int_eq (kv_topic_move_advance (&move, 1), 0);
    } while (!move.progress.is_empty);
    s_write (&s_source);
    ck_assert_int_eq (kv_topic_move_step (&move, DTKV_STEP_FREEZE), 0);
    while (move.progress.frozen_index == 0) {
        ck_assert_int_eq (kv_topic_move_advance (&move, 1), 0);
    }
    s_expect_at (&s_source, "the last page");
    ck_assert_int_eq (kv_topic_move_step (&move, DTKV_STEP_SWITCH), 0);
    kv_group_restart (&s_source);
    kv_topic_move_finish (&move);
    s_during_snapshot (&s_source, s_discard);
}

static void s_expect_working (bool is_working)
{
    for (int i = s_first; i < s_end; i++) {
        kv_group_t *group = s_samples[i].stays ? &s_source : &s_target;
        if (s_samples[i].is_working) {
            EXPECT (i, s_samples[i].is_working (group) == is_working);
            EXPECT (i, !is_working || s_rows[i]->has_grants (s_tree (group)));
        }
    }
}

static void s_revive (kv_group_t *group)
{
    uint64_t digests[DTKV_MODULES];
    dtkv_store_tell_level (group->kv.store, DT_LEVEL_SAFE_DEFAULTS);
    for (int i = 0; i < DTKV_MODULES; i++) {
        digests[i] = s_rows[i]->digest (group->kv.store);
    }
    const dt_entry_t entry = {.type = DT_ENTRY_CONFIG,
                              .operation = PROTOCOL_GROUP_REVIVE,
                              .index = ++group->kv.context.index,
                              .term = (UINT64_C (1) << RAFT_REVIVAL_SHIFT) + 1};
    (void) dtkv_store_apply (group->kv.store, &entry, &group->kv.reply, &group->kv.outcome);
    for (int i = 0; i < DTKV_MODULES; i++) {
        const bool has_duty = s_rows[i]->revive && digests[i] != 0;
        EXPECT (i, !has_duty || s_rows[i]->digest (group->kv.store) != digests[i]);
    }
}

START_TEST (state_survives_a_snapshot_a_move_a_revocation_and_a_revival)
{
    s_first = _i < DTKV_MODULES ? _i : 0;
    s_end = _i < DTKV_MODULES ? _i + 1 : DTKV_MODULES;
    kv_group_init (&s_source, 1);
    kv_group_init (&s_target, 2);
    s_expect_whole_rows ();
    s_make_all ();
    s_during_snapshot (&s_source, s_write);
    s_expect_at (&s_source, "a snapshot");
    s_move ();
    s_expect_at (&s_target, "a move");
    s_write (&s_target);
    s_expect_working (true);
    s_set_rule (&s_source, KEY ("aa"));
    s_set_rule (&s_target, KEY ("aa"));
    s_expect_at (&s_target, "a revocation");
    s_expect_working (false);
    s_revive (&s_source);
    s_revive (&s_target);
    s_expect_at (&s_target, "a revival");
    kv_group_deinit (&s_source);
    kv_group_deinit (&s_target);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_modules");
    TCase *tcase = tcase_create ("rows");
    tcase_add_loop_test (tcase, state_survives_a_snapshot_a_move_a_revocation_and_a_revival, 0,
                         DTKV_MODULES + 1);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
