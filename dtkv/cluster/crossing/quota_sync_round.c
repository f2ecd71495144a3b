// One round: look at the groups that this node leads, send one message to each node that has to be
// asked, and write the records that have changed enough.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_sorted.h"
#include "dtkv/cluster/crossing/quota_sync_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/msgpack_writer.h"

#define CALL_NS  CLUSTER_MS (500)  // A node that is down delays a round by this much.
#define DRIFT_NS CLUSTER_MS (2000) // A small change is written after this time.
#define RETRY_NS CLUSTER_MS (1000) // After a refused write.

enum { FIBERS_MAX = 32 }; // Calls of a round that are in progress together.

// A question, and where it goes.
typedef struct {
    dtkv_question_t *question;
    uint32_t asker;
    uint32_t node;
} s_sent_t;

typedef struct s_round s_round_t;

// Takes the next piece of work, and returns false if there is none.
typedef bool (s_step_fn) (s_round_t *round);

struct s_round {
    quota_sync_t *sync;
    bool is_regular;
    quota_hint_t *hints; // Owned.
    size_t hints_count;
    s_sent_t *sent; // Owned, ordered by node.
    size_t sent_count;

    s_step_fn *step;         // What the fibers do.
    size_t next;             // The first item that no fiber has taken.
    size_t running;          // Fibers that have not ended.
    fiber_condition_t *done; // Signalled when one ends.
};

// Find a group, or insert it. Inserting moves the others.
static quota_group_t *s_group (quota_sync_t *self, uint32_t id)
{
    _Static_assert (offsetof (quota_group_t, route.id) == 0, "dt_sorted needs the id first");
    return dt_sorted_put (&self->groups, &self->groups_count, sizeof *self->groups, id);
}

// On the thread of the group.
static void s_visit_core (void *argument, const raft_inspected_t *seen)
{
    const s_round_t *round = argument;
    const raft_config_at_t *at = seen->core ? raft_core_config (seen->core) : NULL;
    if (!at) {
        return;
    }
    raft_status_t status;
    raft_core_status (seen->core, &status);
    quota_group_t *group = s_group (round->sync, seen->group_id);
    group->is_led = status.caught_up;
    if (status.leader != 0 && !status.retired) {
        group->route.node = status.leader;
    }
}

// On the thread of the state machine.
static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    const s_round_t *round = argument;
    quota_group_t *group = s_group (round->sync, seen->group_id);
    if (!group->is_led || !(round->is_regular || group->is_hurried) || group->exchange.questions ||
        !dtkv_machine_is (seen->machine)) {
        return;
    }
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (seen->machine));
    dtkv_link_t *hints = dt_zalloc (round->hints_count + 1, sizeof *hints);
    size_t count = 0;
    for (size_t i = 0; i < round->hints_count; i++) {
        if (round->hints[i].group == group->route.id) {
            hints[count++] = round->hints[i].link;
        }
    }
    if (tree->quotas->spans || count > 0) {
        dtkv_exchange_init (&group->exchange, tree, &group->turn, hints, count);
    }
    free (hints);
}

static int s_compare_nodes (const void *a, const void *b)
{
    const s_sent_t *one = a;
    const s_sent_t *other = b;
    return (one->node > other->node) - (one->node < other->node);
}

// Afterwards, every group that is asked is in the list, so the groups no longer move.
static void s_address (s_round_t *round)
{
    quota_sync_t *self = round->sync;
    size_t count = 0;
    for (size_t i = 0; i < self->groups_count; i++) {
        count += self->groups[i].exchange.count;
    }
    round->sent = dt_zalloc (count + 1, sizeof *round->sent);
    for (size_t i = 0; i < self->groups_count; i++) {
        const quota_group_t *group = &self->groups[i];
        for (uint32_t at = 0; at < group->exchange.count; at++) {
            round->sent[round->sent_count++] =
                (s_sent_t){.question = &group->exchange.questions[at], .asker = group->route.id};
        }
    }
    for (size_t i = 0; i < count; i++) {
        s_sent_t *sent = &round->sent[i];
        quota_group_t *asked = s_group (self, sent->question->link.group);
        sent->node = group_service_route (&self->service, &asked->route);
        // A group that no longer exists cannot say that its bounds are void.
        sent->question->is_answered = sent->question->link.kind == DTKV_LINK_BOUND &&
                                      group_service_is_gone (&self->service, &asked->route);
        asked->route.silent_ns = asked->route.silent_ns ? asked->route.silent_ns : fiber_now_ns ();
    }
    qsort (round->sent, count, sizeof *round->sent, s_compare_nodes);
}

static void s_take_answers (quota_sync_t *self, const s_sent_t *sent, size_t count,
                            const dt_buffer_t *answers)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, answers->data, answers->bytes);
    for (size_t i = 0; i < count; i++) {
        quota_group_t *asked = s_group (self, sent[i].question->link.group);
        if (!msgpack_cursor_has_bytes (&cursor)) {
            // Without a reply, the cursor fails and gives 0, which starts a search.
            asked->route.node = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
            continue;
        }
        const msgpack_slice_t records = msgpack_cursor_bytes (&cursor);
        if (cursor.rc == 0) {
            dtkv_question_take (sent[i].question, records);
            asked->route.silent_ns = 0;
        }
    }
}

static bool s_ask_next (s_round_t *round)
{
    if (round->next == round->sent_count) {
        return false;
    }
    quota_sync_t *self = round->sync;
    const s_sent_t *first = &round->sent[round->next];
    dt_buffer_t body = {0};
    size_t count = 0;
    for (; round->next < round->sent_count && first[count].node == first->node; round->next++) {
        const dtkv_link_t *link = &first[count].question->link;
        msgpack_write_array (&body, 4);
        msgpack_write_uint (&body, link->kind);
        msgpack_write_uint (&body, link->group);
        msgpack_write_bin (&body, link->path.data, (uint32_t) link->path.bytes);
        msgpack_write_uint (&body, first[count++].asker);
    }
    const raft_call_t call = {.node_id = first->node,
                              .operation = CLUSTER_QUOTAS,
                              .body = body.data,
                              .bytes = body.bytes,
                              .deadline_ns = fiber_now_ns () + CALL_NS,
                              .grace_ns = CLUSTER_GRACE_NS};
    raft_call_reply_t reply = {0};
    if (call.node_id != 0 && call.node_id != self->service.node_id) {
        cluster_actor_want_link (self->service.cluster, call.node_id);
    }
    if (call.node_id == 0 || raft_calls_message (self->service.calls, &call, &reply) != 0 ||
        reply.code) {
        dt_buffer_clear (&reply.body);
    }
    s_take_answers (self, first, count, &reply.body);
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    return true;
}

static bool s_is_due (quota_group_t *group, dtkv_exchange_change_t change)
{
    const int64_t now_ns = fiber_now_ns ();
    if (change == DTKV_EXCHANGE_SAME) {
        group->drift_ns = 0;
        return false;
    }
    group->drift_ns = group->drift_ns ? group->drift_ns : now_ns;
    return now_ns >= group->retry_ns && (change == DTKV_EXCHANGE_URGENT || group->is_hurried ||
                                         now_ns - group->drift_ns >= DRIFT_NS);
}

// A write that arrives late does no harm, because the next round compares with the state again.
static bool s_record_next (s_round_t *round)
{
    quota_sync_t *self = round->sync;
    while (round->next < self->groups_count && !self->groups[round->next].exchange.questions) {
        round->next++;
    }
    if (round->next == self->groups_count) {
        return false;
    }
    quota_group_t *group = &self->groups[round->next++];
    dt_buffer_t payload = {0};
    if (s_is_due (group, dtkv_exchange_finish (&group->exchange, &payload))) {
        const raft_call_t call = {.node_id = self->service.node_id,
                                  .group_id = group->route.id,
                                  .operation = DTKV_REMOTE_SET,
                                  .body = payload.data,
                                  .bytes = payload.bytes,
                                  .deadline_ns = fiber_now_ns () + CALL_NS};
        raft_call_reply_t reply = {0};
        const int rc = raft_calls_request (self->service.calls, &call, &reply);
        if (rc == 0 && reply.code == 0) {
            group->drift_ns = 0;
        } else if (rc == 0) {
            group->retry_ns = fiber_now_ns () + RETRY_NS;
        }
        dt_buffer_deinit (&reply.body);
    }
    dt_buffer_deinit (&payload);
    return true;
}

static void s_work (void *argument)
{
    s_round_t *round = argument;
    while (round->step (round)) {
        fiber_yield ();
    }
    round->running--;
    fiber_condition_signal_later (round->done);
}

// Run the steps in several fibers, so that one slow node or disk does not hold up the others.
static void s_run_steps (s_round_t *round, s_step_fn *step, size_t count)
{
    round->step = step;
    round->next = 0;
    round->running = 1;
    while (round->running < count && round->running < FIBERS_MAX &&
           cluster_actor_spawn ("quota-call", s_work, round)) {
        round->running++;
    }
    s_work (round);
    while (round->running > 0) {
        (void) fiber_condition_wait (round->done, FIBER_FOREVER);
    }
}

static void s_end_round (quota_group_t *group)
{
    dtkv_exchange_deinit (&group->exchange);
    group->is_led = group->is_hurried = false;
}

void quota_sync_round (quota_sync_t *self, bool is_regular)
{
    s_round_t round = {.sync = self, .is_regular = is_regular};
    if (is_regular) {
        round.hints = self->hints;
        round.hints_count = self->hints_count;
        self->hints = NULL;
        self->hints_count = 0;
    }
    const uint32_t *hurried = (const void *) self->hurried.data;
    for (size_t i = 0; i < self->hurried.bytes / sizeof *hurried; i++) {
        s_group (self, hurried[i])->is_hurried = true;
    }
    dt_buffer_clear (&self->hurried);
    for (size_t i = 0; i < round.hints_count; i++) {
        quota_group_t *asker = s_group (self, round.hints[i].link.group);
        asker->route.node = round.hints[i].node;
        asker->route.silent_ns = 0;
    }
    raft_node_t *node = raft_calls_node (self->service.calls);
    raft_node_inspect (node, &(raft_inspection_t){RAFT_INSPECT_CORES, 0, s_visit_core, &round});
    raft_node_inspect (node,
                       &(raft_inspection_t){RAFT_INSPECT_MACHINES, 0, s_visit_machine, &round});
    s_address (&round);
    round.done = fiber_condition_new ("calls about quotas");
    s_run_steps (&round, s_ask_next, round.sent_count);
    s_run_steps (&round, s_record_next, round.sent_count);
    for (size_t i = 0; i < self->groups_count; i++) {
        s_end_round (&self->groups[i]);
    }
    fiber_condition_destroy (&round.done);
    quota_hints_free (round.hints, round.hints_count);
    free (round.sent);
}
