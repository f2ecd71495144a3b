// The coordinator of a revival, with replicas that the test plays: when it refuses, and whom it believes.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "raft/group/raft_revival_wire.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_revival.h"

enum { NODES = 6, GROUP = 5 };

typedef struct {
    raft_survivor_t survivor;
    int codes[RAFT_REVIVAL_SUPERSEDE + 1]; // By kind of step.
    int steps;                             // Those that it was sent, apart from looks.
    bool loses_a_look, is_distrusted, never_commits;
} s_replica_t;

static cluster_actor_t s_actor; // Of node 1.
static cluster_group_t s_group;
static cluster_node_t s_nodes[NODES + 1]; // By id.
static s_replica_t s_replicas[NODES + 1]; // Likewise.
static protocol_revived_t s_revived;
static struct {
    fiber_fn *fn;
    void *argument;
    int waiting, left;
    int64_t now_ns;
} s_fibers;

// --- the surroundings of the coordinator ---------------------------------------------------------

int64_t fiber_now_ns (void)
{
    return s_fibers.now_ns;
}

int fiber_sleep_until (int64_t deadline_ns)
{
    s_fibers.now_ns = deadline_ns;
    return 0;
}

fiber_t *cluster_actor_spawn (const char *name, fiber_fn *fn, void *argument)
{
    (void) name;
    if (s_fibers.left-- == 0) {
        return NULL;
    }
    s_fibers.fn = fn;
    s_fibers.argument = argument;
    s_fibers.waiting++;
    return (fiber_t *) &s_fibers;
}

int fiber_condition_wait (fiber_condition_t *self, int64_t deadline_ns)
{
    (void) self;
    (void) deadline_ns;
    ck_assert_int_gt (s_fibers.waiting--, 0);
    s_fibers.fn (s_fibers.argument);
    return 0;
}

void fiber_condition_signal_all (fiber_condition_t *self)
{
    (void) self;
}

void cluster_actor_relink (cluster_actor_t *self)
{
    (void) self;
}

bool cluster_actor_is_removed (const cluster_actor_t *self)
{
    return s_nodes[self->facts.id].state == CLUSTER_NODE_REMOVED;
}

int cluster_actor_known (cluster_actor_t *self, cluster_catalog_t *known)
{
    (void) self;
    known->nodes = dt_memdup (&s_nodes[1], NODES * sizeof *s_nodes);
    known->nodes_count = NODES;
    return 0;
}

bool cluster_trust_has (const cluster_catalog_t *catalog, const cluster_node_t *node)
{
    (void) catalog;
    return !s_replicas[node->id].is_distrusted;
}

void cluster_actor_refuse (raft_call_reply_t *reply, int code, const char *format, ...)
{
    (void) format;
    reply->code = code;
}

const group_entry_t *group_catalog_find (const group_catalog_t *self, uint32_t group_id)
{
    (void) self;
    (void) group_id;
    return NULL;
}

raft_node_group_state_t raft_node_group_state (raft_node_t *self, uint32_t group_id, int *failure)
{
    (void) self;
    *failure = s_replicas[1].codes[RAFT_REVIVAL_LOOK];
    return group_id == GROUP ? RAFT_NODE_GROUP_FOLLOWS : RAFT_NODE_GROUP_CLOSED;
}

uint64_t raft_node_group_revival (raft_node_t *self, uint32_t group_id, bool *is_superseded)
{
    (void) self;
    (void) group_id;
    *is_superseded = false;
    return raft_term_revival (s_replicas[1].survivor.term);
}

int cluster_actor_request (cluster_actor_t *self, raft_call_t call, const dt_buffer_t *body,
                           raft_call_reply_t *reply)
{
    (void) self;
    s_replica_t *replica = &s_replicas[call.node_id];
    raft_revival_step_t step;
    ck_assert (raft_revival_step_read (&step, (msgpack_slice_t){body->data, body->bytes}));
    replica->steps += step.kind != RAFT_REVIVAL_LOOK;
    const int code = replica->loses_a_look ? DT_ERR_TIMEOUT : replica->codes[step.kind];
    replica->loses_a_look = false;
    if (code == 0 && step.kind == RAFT_REVIVAL_LOOK) {
        raft_survivor_write (&replica->survivor, &reply->body);
    } else if (code == 0 && step.kind == RAFT_REVIVAL_LEAD && !replica->never_commits) {
        replica->survivor.commit_term = (step.revival << RAFT_REVIVAL_SHIFT) + 1;
    }
    return code;
}

// --- the tests -----------------------------------------------------------------------------------

// Of the voters 1 to 5, nodes 1 and 2 are left. A higher id has a longer log.
static void s_setup (void)
{
    s_fibers.left = 1000;
    s_group = (cluster_group_t){.id = GROUP};
    s_actor = (cluster_actor_t){.facts.id = 1,
                                .copy = {.generation = 1, .groups = &s_group, .groups_count = 1}};
    raft_config_t config = {.voters = {5, {1, 2, 3, 4, 5}}};
    for (uint32_t id = 1; id <= 5; id++) {
        raft_config_describe (&config, &(raft_node_info_t){.id = id});
    }
    for (uint32_t id = 1; id <= NODES; id++) {
        s_nodes[id] = (cluster_node_t){.id = id};
        s_replicas[id] = (s_replica_t){.survivor = {.node = id,
                                                    .directory_id = id,
                                                    .term = 2,
                                                    .commit = 10,
                                                    .commit_term = 2,
                                                    .last = 10 + id,
                                                    .last_term = 2,
                                                    .config = config},
                                       .codes = {id <= 2 ? 0 : DT_ERR_TIMEOUT}};
    }
}

static int s_ask (protocol_revive_t wish)
{
    dt_buffer_t body = {0};
    raft_call_reply_t reply = {0};
    wish.group = wish.group ? wish.group : GROUP;
    protocol_revive_write (&wish, &body);
    cluster_actor_on_revive (
        &s_actor,
        &(raft_call_asked_t){.body = body.data,
                             .bytes = body.bytes,
                             .deadline_ns = s_fibers.now_ns + CLUSTER_MS (100)},
        &reply);
    ck_assert (
        reply.code != 0 ||
        protocol_revived_read (&s_revived, (msgpack_slice_t){reply.body.data, reply.body.bytes}));
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&reply.body);
    return reply.code;
}

static int s_revive (void)
{
    return s_ask ((protocol_revive_t){0});
}

static void s_check_refused (int code)
{
    ck_assert_int_eq (s_revive (), code);
    ck_assert_int_eq (s_replicas[1].steps + s_replicas[2].steps, 0);
}

START_TEST (only_what_a_dry_run_has_shown_is_carried_out)
{
    s_group.revival = 3;
    ck_assert_int_eq (s_ask ((protocol_revive_t){.is_dry_run = true}), 0);
    ck_assert_int_eq (s_ask ((protocol_revive_t){.source = 1, .last_index = 12}),
                      DT_ERR_CHANGE_BUSY);
    ck_assert_int_eq (s_ask ((protocol_revive_t){.source = 2, .last_index = 11}),
                      DT_ERR_CHANGE_BUSY);
    ck_assert_int_eq (s_replicas[1].steps + s_replicas[2].steps, 0);
    ck_assert_int_eq (s_ask ((protocol_revive_t){.source = 2, .last_index = 12}), 0);
    ck_assert (s_replicas[1].steps == 1 && s_replicas[2].steps == 1);
    ck_assert_uint_eq (s_revived.revival, 4);
}
END_TEST

START_TEST (a_member_that_is_up_but_says_nothing_prevents_it)
{
    const int codes[] = {
        DT_ERR_UNKNOWN_OPERATION, DT_ERR_DENIED, DT_ERR_NOT_READY, DT_ERR_BUSY, DT_ERR_STOPPING, 0};
    s_replicas[3].survivor.node = s_replicas[6].survivor.node = 4; // Their answers are another's.
    s_replicas[3].codes[RAFT_REVIVAL_LOOK] = s_replicas[6].codes[RAFT_REVIVAL_LOOK] = codes[_i];
    s_check_refused (DT_ERR_CHANGE_BUSY);
    s_replicas[3].codes[RAFT_REVIVAL_LOOK] = DT_ERR_UNKNOWN_GROUP;
    s_group.observers = (cluster_ids_t){1, {6}}; // Only the catalog knows this member.
    s_check_refused (DT_ERR_CHANGE_BUSY);
    s_group.observers.count = 0;
    ck_assert_int_eq (s_revive (), 0);
}
END_TEST

START_TEST (a_removed_untrusted_rival_or_replaced_node_is_not_believed)
{
    s_replicas[1].is_distrusted = true; // A node always believes itself.
    s_nodes[2].state = _i == 0 ? CLUSTER_NODE_REMOVED : s_nodes[2].state;
    s_replicas[2].is_distrusted = _i == 1;
    s_group.rivals = (cluster_ids_t){_i == 2, {2}};
    s_nodes[2].directory_id = _i == 3 ? 99 : 2;
    ck_assert_int_eq (s_revive (), 0);
    ck_assert_uint_eq (s_revived.source, _i == 4 ? 2 : 1);
}
END_TEST

START_TEST (each_verdict_of_the_plan_is_a_refusal)
{
    s_group.revival = RAFT_REVIVALS_MAX;
    s_check_refused (DT_ERR_TOO_BIG);
    s_replicas[2].survivor.flags = RAFT_SURVIVOR_BUSY;
    s_check_refused (DT_ERR_CHANGE_BUSY);
    s_replicas[1].survivor.flags = s_replicas[2].survivor.flags = RAFT_SURVIVOR_ASTRAY;
    s_check_refused (DT_ERR_NO_QUORUM);
    s_actor.copy = (cluster_catalog_t){0};
    s_check_refused (DT_ERR_NO_QUORUM);
    s_replicas[3].codes[RAFT_REVIVAL_LOOK] = 0;
    s_replicas[3].loses_a_look = true;
    s_check_refused (DT_ERR_BAD_CHANGE);
    s_replicas[1].survivor.leader = 4;
    s_check_refused (DT_ERR_BAD_CHANGE);
}
END_TEST

START_TEST (it_needs_a_member_that_can_ask_everybody_and_a_group_that_is_wanted)
{
    ck_assert_int_eq (s_ask ((protocol_revive_t){.group = protocol_catalog_group (1)}),
                      DT_ERR_BAD_CHANGE);
    s_fibers.left = 0;
    s_check_refused (DT_ERR_BUSY);
    s_actor.copy.abandoned = (cluster_abandoned_t){.count = 1, .groups = {GROUP}};
    s_check_refused (DT_ERR_BAD_CHANGE);
    s_actor.copy.abandoned.count = 0;
    s_nodes[1].state = CLUSTER_NODE_REMOVED;
    s_check_refused (DT_ERR_BAD_CHANGE);
}
END_TEST

START_TEST (the_source_leads_only_after_all_invitations_and_success_needs_its_commit)
{
    s_replicas[1].codes[RAFT_REVIVAL_INVITE] = DT_ERR_TIMEOUT;
    ck_assert_int_eq (s_revive (), DT_ERR_CHANGE_BUSY);
    s_replicas[1].codes[RAFT_REVIVAL_INVITE] = DT_ERR_BAD_CHANGE;
    ck_assert_int_eq (s_revive (), DT_ERR_TOO_BIG);
    ck_assert_int_eq (s_replicas[2].steps, 0);
    s_replicas[1].codes[RAFT_REVIVAL_INVITE] = 0;
    s_replicas[2].codes[RAFT_REVIVAL_LEAD] = DT_ERR_CHANGE_BUSY;
    ck_assert_int_eq (s_revive (), DT_ERR_CHANGE_BUSY);
    s_replicas[2].codes[RAFT_REVIVAL_LEAD] = DT_ERR_TIMEOUT;
    ck_assert_int_eq (s_revive (), DT_ERR_OUTCOME_UNKNOWN);
    s_replicas[2].codes[RAFT_REVIVAL_LEAD] = 0;
    s_replicas[2].never_commits = true;
    ck_assert_int_eq (s_revive (), DT_ERR_OUTCOME_UNKNOWN);
}
END_TEST

START_TEST (the_catalog_supersedes_only_a_running_replica_that_was_left_out)
{
    s_group.superseded = (cluster_ids_t){_i != 0, {1}};
    s_group.revival = _i != 1;
    s_group.id += _i == 2;
    s_replicas[1].codes[RAFT_REVIVAL_LOOK] = _i == 3 ? DT_ERR_IO : 0;
    cluster_actor_supersede (&s_actor);
    ck_assert_int_eq (s_replicas[1].steps, _i == 4);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_revive");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, s_setup, NULL);
    tcase_add_test (tcase, only_what_a_dry_run_has_shown_is_carried_out);
    tcase_add_loop_test (tcase, a_member_that_is_up_but_says_nothing_prevents_it, 0, 6);
    tcase_add_loop_test (tcase, a_removed_untrusted_rival_or_replaced_node_is_not_believed, 0, 5);
    tcase_add_test (tcase, each_verdict_of_the_plan_is_a_refusal);
    tcase_add_test (tcase, it_needs_a_member_that_can_ask_everybody_and_a_group_that_is_wanted);
    tcase_add_test (tcase,
                    the_source_leads_only_after_all_invitations_and_success_needs_its_commit);
    tcase_add_loop_test (tcase, the_catalog_supersedes_only_a_running_replica_that_was_left_out, 0,
                         5);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
