#include "tests/reconciler/fake_cluster.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "actors/fiber/fiber_backend_sim.h"
#include "actors/fiber/fiber_dispatcher.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

fake_cluster_t fake;

static reconciler_plans_t *s_plans; // NULL between two terms.
static bool s_is_over;              // The term has ended.
static uint32_t s_answering;        // Fibers that are in reconciler_plans_answer.
static fiber_condition_t *s_changed;
static void (*s_script) (void);

static int64_t s_wall_ms (const dt_env_t *env)
{
    (void) env;
    return INT64_C (1800000000000) + fiber_now_ns () / 1000000;
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    if (getenv ("DT_TEST_LOG")) {
        fprintf (stderr, "%8.3f %s\n", (double) fiber_now_ns () / 1e9, line);
    }
}

static const dt_env_t s_env = {.wall_ms = s_wall_ms, .log = s_log, .log_level = DT_LOG_INFO};

void fake_sleep (double seconds)
{
    ck_assert_int_eq (fiber_sleep_until (fiber_now_ns () + FAKE_SECONDS (seconds)), 0);
}

static bool s_is_member (const fake_group_t *group, uint32_t id)
{
    return cluster_ids_has (&group->voters, id) || cluster_ids_has (&group->observers, id);
}

static bool s_is_active (const fake_group_t *group, uint32_t id)
{
    return !fake.is_down[id] && id != fake.mute_node && cluster_ids_has (&group->replicas, id);
}

static bool s_is_healthy (const fake_group_t *group, uint32_t id)
{
    return s_is_member (group, id) && s_is_active (group, id) &&
           fiber_now_ns () >= group->caught_up_ns[id];
}

static void s_elect (fake_group_t *group)
{
    uint32_t live = 0, heir = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        uint32_t id = group->voters.ids[i];
        live += s_is_active (group, id);
        heir = s_is_active (group, id) && (heir == 0 || id == group->leader) ? id : heir;
    }
    group->leader = live > group->voters.count / 2 ? heir : 0;
}

// Update the view, as folding the nodes' reports would.
static void s_fold (void)
{
    for (uint32_t i = 0; i < FAKE_GROUPS; i++) {
        fake_group_t *group = &fake.groups[i];
        if (group->id == 0) {
            cluster_lineage_drop_removed (&fake.catalog, i);
            continue;
        }
        s_elect (group);
        cluster_group_t *seen =
            i == FAKE_CATALOG ? &fake.catalog.group : cluster_catalog_put_group (&fake.catalog, i);
        *seen = (cluster_group_t){.id = group->id,
                                  .config_index = group->index,
                                  .voters = group->voters,
                                  .observers = group->observers,
                                  .is_tree = true,
                                  .leftovers = seen->leftovers,
                                  .rivals = seen->rivals,
                                  .leader = group->leader};
        for (uint32_t id = 1; id < FAKE_NODES; id++) {
            if (s_is_healthy (group, id)) {
                cluster_ids_add (&seen->healthy, id);
            }
        }
    }
    for (size_t i = 0; i < fake.catalog.nodes_count; i++) {
        fake.catalog.nodes[i].is_up = !fake.is_down[fake.catalog.nodes[i].id];
    }
    fake.catalog.reconciler = fake.groups[FAKE_CATALOG].leader;
    fiber_condition_signal_all (s_changed);
}

static int s_suspend (void)
{
    int rc = fiber_sleep_until (fiber_now_ns () + FAKE_SECONDS (0.001));
    if (++fake.suspensions == fake.crash_at) {
        s_is_over = true;
        fiber_condition_signal_all (s_changed);
    }
    return rc != 0 ? rc : s_is_over ? DT_ERR_NOT_LEADER : 0;
}

static const cluster_catalog_t *s_view (void *self)
{
    (void) self;
    return &fake.catalog;
}

static int s_refresh (void *self)
{
    (void) self;
    fake.calls++;
    s_fold ();
    return s_suspend ();
}

static int s_wait (void *self, int64_t deadline_ns)
{
    (void) self;
    int rc = s_is_over ? 0 : fiber_condition_wait (s_changed, deadline_ns);
    return s_is_over ? DT_ERR_NOT_LEADER : rc;
}

static int s_edit (void *self, reconciler_edit_fn *fn, void *context)
{
    (void) self;
    int rc = s_suspend ();
    if (rc != 0) {
        return rc;
    }
    cluster_catalog_t draft = {0};
    cluster_catalog_copy (&draft, &fake.catalog);
    if (fn (context, &draft)) {
        reconciler_plans_check_edit (&fake.catalog, &draft);
        draft.version++;
        fake.edits++;
        cluster_catalog_copy (&fake.catalog, &draft);
        fiber_condition_signal_all (s_changed);
    }
    cluster_catalog_deinit (&draft);
    return s_suspend ();
}

static void s_write_number (dt_buffer_t *out, const char *name, uint64_t value)
{
    msgpack_write_text (out, name);
    msgpack_write_uint (out, value);
}

static int s_config_get (const fake_group_t *group, dt_buffer_t *reply)
{
    msgpack_write_map (reply, 5);
    s_write_number (reply, "index", group->index);
    s_write_number (reply, "leader", group->leader);
    msgpack_write_text (reply, "voters");
    protocol_ids_write (reply, group->voters.ids, group->voters.count);
    msgpack_write_text (reply, "observers");
    protocol_ids_write (reply, group->observers.ids, group->observers.count);
    msgpack_write_text (reply, "members");
    msgpack_write_array (reply, group->voters.count + group->observers.count);
    for (uint32_t id = 1; id < FAKE_NODES; id++) {
        if (s_is_member (group, id)) {
            uint64_t match = s_is_healthy (group, id) && id != group->leader ? group->index : 0;
            msgpack_write_map (reply, 5);
            msgpack_write_text (reply, "disk_full");
            msgpack_write_bool (reply, id == fake.full_node);
            s_write_number (reply, "id", id);
            s_write_number (reply, "match", match);
            s_write_number (reply, "applied", match);
            msgpack_write_text (reply, "active");
            msgpack_write_bool (reply, s_is_active (group, id));
        }
    }
    return 0;
}

static cluster_ids_t s_read_ids (msgpack_cursor_t *cursor)
{
    cluster_ids_t ids = {0};
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0; left--) {
        cluster_ids_add (&ids, (uint32_t) msgpack_cursor_uint (cursor));
    }
    return ids;
}

static int s_config_prepare (fake_group_t *group, msgpack_cursor_t *body, dt_buffer_t *reply)
{
    ck_assert_uint_eq (msgpack_cursor_array (body), 6);
    cluster_ids_t voters = s_read_ids (body), observers = s_read_ids (body);
    msgpack_cursor_skip (body, 2);
    ck_assert_uint_eq (msgpack_cursor_uint (body), PROTOCOL_CHANGE_AUTO_COMMIT);
    msgpack_cursor_skip (body, 1);
    uint64_t made_from = msgpack_cursor_uint (body);
    ck_assert (msgpack_cursor_finished (body) && made_from != 0);
    if (made_from != group->index) {
        return DT_ERR_CHANGE_BUSY;
    }
    for (uint32_t id = 1; id < FAKE_NODES; id++) {
        if (cluster_ids_has (&voters, id) && !cluster_ids_has (&group->voters, id)) {
            ck_assert_msg (s_is_healthy (group, id), "node %u votes before it has caught up", id);
        } else if (cluster_ids_has (&observers, id) && !s_is_member (group, id)) {
            ck_assert (cluster_ids_has (&group->replicas, id));
            group->caught_up_ns[id] = fiber_now_ns () + fake.catch_up_ns;
        }
    }
    group->voters = voters;
    group->observers = observers;
    uint32_t count = 0;
    for (uint32_t i = 1; i < FAKE_GROUPS; i++) {
        count += fake.groups[i].observers.count;
    }
    fake.observers_max = count > fake.observers_max ? count : fake.observers_max;
    protocol_number_write (reply, ++group->index);
    return 0;
}

static int s_transfer (fake_group_t *group, msgpack_cursor_t *body)
{
    msgpack_cursor_array (body);
    group->leader = (uint32_t) msgpack_cursor_uint (body);
    ck_assert (cluster_ids_has (&group->voters, group->leader));
    if (group != &fake.groups[FAKE_CATALOG]) {
        int64_t gap_ns = fiber_now_ns () - fake.transfer_ns;
        fake.transfer_gap_ns = gap_ns < fake.transfer_gap_ns ? gap_ns : fake.transfer_gap_ns;
        fake.transfer_ns = fiber_now_ns ();
    }
    return 0;
}

static int s_subtree_status (const fake_group_t *group, dt_buffer_t *reply)
{
    protocol_subtree_status_t status = {.is_blank = group->is_blank};
    if (group->id == 1) {
        status.departure = fake.departure;
    } else if (fake.keys_arrived > 0) {
        status.arrival = (protocol_arrival_t){.source = 1, .keys = fake.keys_arrived};
    }
    protocol_subtree_status_write (&status, reply);
    return 0;
}

static int s_subtree_move (msgpack_cursor_t *body, dt_buffer_t *reply)
{
    ck_assert_uint_eq (msgpack_cursor_array (body), 4);
    msgpack_cursor_bytes (body);
    const uint32_t target = (uint32_t) msgpack_cursor_uint (body);
    msgpack_cursor_uint (body);
    const uint64_t token = msgpack_cursor_uint (body);
    if (fake.move_refusal) {
        msgpack_write_text (reply, fake.move_refusal);
        return DT_ERR_BAD_CHANGE;
    }
    if (token == fake.departure.token) {
        return 0;
    }
    if (protocol_subtree_is_running (fake.departure.phase)) {
        return DT_ERR_CHANGE_BUSY;
    }
    fake.departure = (protocol_departure_t){
        .token = token, .keys = 1000, .phase = PROTOCOL_SUBTREE_COPYING, .target = target};
    fake.moves_begun++;
    return 0;
}

static int s_subtree_cancel (msgpack_cursor_t *body)
{
    ck_assert_uint_eq (msgpack_cursor_array (body), 1);
    const uint64_t token = msgpack_cursor_uint (body);
    const uint32_t phase = fake.departure.phase;
    if (token != fake.departure.token && protocol_subtree_is_running (phase)) {
        return DT_ERR_CHANGE_BUSY;
    }
    if (token == fake.departure.token &&
        (phase == PROTOCOL_SUBTREE_SWITCHED || phase == PROTOCOL_SUBTREE_DONE)) {
        return DT_ERR_BAD_CHANGE;
    }
    fake.departure = (protocol_departure_t){.token = token, .phase = PROTOCOL_SUBTREE_CANCELLED};
    return 0;
}

static int s_serve (const reconciler_call_t *call, dt_buffer_t *reply)
{
    bool is_catalog = protocol_is_catalog_group (call->group_id);
    fake_group_t *group = &fake.groups[is_catalog ? FAKE_CATALOG : call->group_id];
    msgpack_cursor_t body;
    msgpack_cursor_init (&body, call->body ? call->body->data : NULL,
                         call->body ? call->body->bytes : 0);
    if (call->operation == PROTOCOL_GROUP_ADD && call->node_id == fake.lacks_machine &&
        !is_catalog) {
        msgpack_write_text (reply, "no such state machine");
        return DT_ERR_BAD_CHANGE;
    }
    if (call->node_id == fake.wary_node) {
        msgpack_write_text (reply, "the receiving node does not trust the calling node");
        msgpack_write_uint (reply, PROTOCOL_REASON_UNTRUSTED_NODE);
        return DT_ERR_DENIED;
    }
    if (call->operation == PROTOCOL_PING) {
        return 0;
    }
    if (call->operation == PROTOCOL_GROUP_ADD) {
        msgpack_cursor_array (&body);
        cluster_ids_t voters = s_read_ids (&body);
        ck_assert (!cluster_ids_has (&voters, call->node_id));
        cluster_ids_add (&group->replicas, call->node_id);
        return 0;
    }
    if (!cluster_ids_has (&group->replicas, call->node_id)) {
        return DT_ERR_UNKNOWN_GROUP;
    }
    if (call->operation == PROTOCOL_GROUP_REMOVE) {
        ck_assert_msg (group->id == 0 || group->is_blank || !s_is_member (group, call->node_id),
                       "a member's replica is deleted");
        cluster_ids_remove (&group->replicas, call->node_id);
        return 0;
    }
    s_elect (group);
    if (group->id == 0 || call->node_id != group->leader) {
        return DT_ERR_NOT_LEADER;
    }
    switch (call->operation) {
    case PROTOCOL_CONFIG_GET:
        return s_config_get (group, reply);
    case PROTOCOL_CONFIG_PREPARE:
        return s_config_prepare (group, &body, reply);
    case PROTOCOL_SUBTREE_STATUS:
        return s_subtree_status (group, reply);
    case PROTOCOL_SUBTREE_MOVE:
        return s_subtree_move (&body, reply);
    case PROTOCOL_SUBTREE_CHECK:
        return group->has_lost_path ? -DTKV_MOVED : DT_ERR_BAD_CHANGE;
    case PROTOCOL_SUBTREE_CANCEL:
        return s_subtree_cancel (&body);
    case PROTOCOL_CONFIG_COMMIT:
        fake.confirmations++;
        protocol_number_write (reply, group->index);
        return 0;
    default:
        ck_assert_uint_eq (call->operation, PROTOCOL_TRANSFER_LEADER);
        return s_transfer (group, &body);
    }
}

static int s_call (void *self, const reconciler_call_t *call, dt_buffer_t *reply)
{
    (void) self;
    fake.calls++;
    int rc = s_suspend ();
    if (rc == 0 && fake.is_down[call->node_id]) {
        rc = fiber_sleep_until (call->deadline_ns);
        return rc != 0 ? rc : DT_ERR_TIMEOUT;
    }
    int code = rc == 0 ? -s_serve (call, reply) : 0;
    rc = rc == 0 ? s_suspend () : rc;
    return rc != 0 ? rc : code;
}

static const reconciler_port_t s_port = {.env = &s_env,
                                         .view = s_view,
                                         .refresh = s_refresh,
                                         .wait = s_wait,
                                         .edit = s_edit,
                                         .call = s_call};

static void s_reconcile (void *argument)
{
    (void) argument;
    while (!fiber_cancelled (fiber_self ())) {
        fake.terms++;
        s_is_over = false;
        s_plans = reconciler_plans_new (&s_port);
        reconciler_plans_run (s_plans);
        while (s_answering > 0) {
            (void) fiber_sleep_until (fiber_now_ns () + FAKE_SECONDS (0.001));
        }
        reconciler_plans_destroy (&s_plans);
    }
}

static void s_report (void *argument)
{
    (void) argument;
    while (fiber_sleep_until (fiber_now_ns () + FAKE_SECONDS (0.5)) == 0) {
        s_fold ();
    }
}

static void s_direct (void *argument)
{
    fiber_group_t *group = argument;
    fiber_t *reconciler = fiber_start (group, "reconciler", s_reconcile, NULL, NULL);
    fiber_t *reporter = fiber_start (group, "reporter", s_report, NULL, NULL);
    s_script ();
    fiber_cancel (reconciler);
    fiber_cancel (reporter);
    fiber_group_request_stop (group);
}

void fake_place (uint32_t group_id, cluster_ids_t voters)
{
    fake.groups[group_id] =
        (fake_group_t){.id = group_id == FAKE_CATALOG ? protocol_catalog_group (1) : group_id,
                       .index = fake.groups[group_id].index + 1,
                       .leader = voters.ids[0],
                       .voters = voters,
                       .replicas = voters};
    for (uint32_t i = 0; i < voters.count; i++) {
        cluster_catalog_node (&fake.catalog, voters.ids[i])->state = CLUSTER_NODE_ACTIVE;
    }
}

void fake_run (uint32_t groups, void (*script) (void))
{
    fake = (fake_cluster_t){.catch_up_ns = FAKE_SECONDS (0.1),
                            .transfer_gap_ns = INT64_MAX,
                            .catalog = {.generation = 1, .first_group = 1}};
    for (uint32_t id = 1; id <= 5; id++) {
        cluster_node_t *node = cluster_catalog_put_node (&fake.catalog, id);
        node->state = CLUSTER_NODE_NEW;
        snprintf (node->peer, sizeof node->peer, "tcp://node%u:9331", id);
        snprintf (node->service, sizeof node->service, "tcp://node%u:9332", id);
        snprintf (node->version, sizeof node->version, "0.3.0");
    }
    for (uint32_t id = 0; id <= groups; id++) {
        fake_place (id, (cluster_ids_t){3, {1, 2, 3}});
    }
    s_script = script;
    s_changed = fiber_condition_new ("view");
    fiber_backend_sim_t *backend = fiber_backend_sim_new (1, false);
    fiber_dispatcher_t *dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "fake", .backend = fiber_backend_sim_base (backend), .env = &s_env});
    fiber_group_t *group = fiber_group_new (dispatcher, "fake");
    fiber_start (group, "script", s_direct, group, NULL);
    while (fiber_dispatcher_turn (dispatcher, FIBER_FOREVER)) {
    }
    fiber_dispatcher_destroy (&dispatcher);
    fiber_backend_sim_destroy (&backend);
    fiber_condition_destroy (&s_changed);
    cluster_catalog_deinit (&fake.catalog);
}

// As a client does, this repeats a request when the term ends.
int fake_answer (uint32_t operation, const dt_buffer_t *body, cluster_plan_t *plan)
{
    dt_buffer_t reply = {0};
    int code;
    do {
        FAKE_AWAIT (s_plans && !s_is_over);
        s_answering++;
        code =
            reconciler_plans_answer (s_plans, operation, body->data, body->bytes, "alice", &reply);
        s_answering--;
    } while (code == DT_ERR_NOT_LEADER);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply.data, reply.bytes);
    if (code == 0) {
        msgpack_cursor_array (&cursor);
        cluster_wire_read_plan (plan, &cursor);
    } else {
        protocol_text_read (&cursor, fake.reason, sizeof fake.reason);
    }
    ck_assert_int_eq (cursor.rc, 0);
    dt_buffer_deinit (&reply);
    return code;
}

int fake_submit (cluster_goal_t goal, uint64_t token, bool is_dry_run, cluster_plan_t *plan)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    cluster_wire_write_goal (&goal, &body);
    msgpack_write_uint (&body, token);
    msgpack_write_bool (&body, is_dry_run);
    int code = fake_answer (PROTOCOL_PLAN_SUBMIT, &body, plan);
    dt_buffer_deinit (&body);
    return code;
}

int fake_cancel (uint64_t plan_id, bool is_dry_run)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, plan_id);
    msgpack_write_bool (&body, is_dry_run);
    cluster_plan_t plan;
    int code = fake_answer (PROTOCOL_PLAN_CANCEL, &body, &plan);
    dt_buffer_deinit (&body);
    return code;
}

uint64_t fake_start (cluster_goal_t goal)
{
    static uint64_t token = 1000;
    cluster_plan_t plan;
    int code = fake_submit (goal, ++token, false, &plan);
    ck_assert_msg (code == 0, "refused: %s", fake.reason);
    return plan.id;
}

const cluster_plan_t *fake_plan (uint64_t id)
{
    const cluster_plan_t *plan = cluster_catalog_plan (&fake.catalog, id);
    ck_assert_ptr_nonnull (plan);
    return plan;
}

uint32_t fake_node_state (uint32_t id)
{
    return cluster_catalog_node (&fake.catalog, id)->state;
}

uint32_t fake_finish (uint64_t plan_id)
{
    FAKE_AWAIT (cluster_plan_has_ended (fake_plan (plan_id)));
    ck_assert_uint_eq (fake_plan (plan_id)->steps_count, 0);
    return fake_plan (plan_id)->state;
}

void fake_assert_tidy (void)
{
    FAKE_AWAIT (fake.catalog.tending.kind == 0);
    for (const fake_group_t *group = fake.groups; group < fake.groups + FAKE_GROUPS; group++) {
        ck_assert_uint_eq (group->observers.count, 0);
        for (uint32_t id = 1; id < FAKE_NODES; id++) {
            ck_assert_msg (fake.is_down[id] ||
                               cluster_ids_has (&group->replicas, id) == s_is_member (group, id),
                           "node %u and its replica of group %u do not match", id, group->id);
        }
    }
}
