// A plan that moves a subtree. The source's leader carries out the move (docs/design/sharding.md). The plan only
// starts, follows and cancels it, and keeps no state of its own: the source knows the move by a token
// that every reconciler derives from the plan.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_subtree.h"

#define POLL_NS RECONCILER_MS (100)
// Progress is recorded no more often than this, and only in steps of PERCENT_STEP.
#define PERCENT_NS RECONCILER_MS (500)
// Other plans move leaders, and a new leader starts the copy again. So they have to wait, unless the
// move has been stuck for this long. One of them may be the repair that it needs.
#define TURN_NS RECONCILER_MS (15000)

enum {
    PERCENT_STEP = 5,
    CODE_MOVED = 43,
    LOOKUP_MS = 10000, // A client may have looked up the groups this long before it submits a plan.
};

typedef struct {
    reconciler_plans_t *plans;
    reconciler_run_t *run;
    cluster_plan_t plan; // A copy, because the view changes while the fiber is suspended.
    uint64_t token;
    reconciler_calls_t calls;
    dt_buffer_t body;
    dt_buffer_t reply;                // Of the last request.
    protocol_subtree_status_t status; // Of the group that was asked last. It points into `reply`.
    uint32_t percent;                 // The progress to record.
} s_poll_t;

// Send `body` to the leader of a group.
static int s_ask (s_poll_t *self, uint32_t group_id, uint32_t operation, const char *what)
{
    self->calls = (reconciler_calls_t){.port = self->plans->port, .group_id = group_id};
    int rc = reconciler_calls_ask (&self->calls, operation, &self->body, what, &self->reply);
    dt_buffer_clear (&self->body);
    return rc;
}

static int s_read_status (s_poll_t *self, uint32_t group_id)
{
    msgpack_write_array (&self->body, 0);
    int rc = s_ask (self, group_id, PROTOCOL_SUBTREE_STATUS, "report the moves of");
    const msgpack_slice_t reply = {self->reply.data, self->reply.bytes};
    if (rc == 0 && !protocol_subtree_status_read (&self->status, reply)) {
        reconciler_format (self->calls.why, sizeof self->calls.why,
                           "the reply of group %u cannot be read", group_id);
        return DT_ERR_AGAIN;
    }
    return rc;
}

// Note why the last request has failed. It is repeated at the next poll.
static int s_wait (s_poll_t *self, int rc)
{
    reconciler_format (self->run->waits_for, sizeof self->run->waits_for, "%s", self->calls.why);
    return reconciler_is_over (rc) ? rc : 0;
}

// Whether repeating the request would get the same refusal. The codes up to MALFORMED are about the path.
static bool s_is_final (int rc)
{
    return (rc < 0 && rc >= DT_ERR_MALFORMED) || rc == DT_ERR_BAD_CHANGE ||
           rc == DT_ERR_UNKNOWN_OPERATION || rc == DT_ERR_READ_ONLY || rc == DT_ERR_NOT_FOUND;
}

// End a plan whose move does not run and never will. `cause` is used unless the plan has one.
static int s_end_unmoved (s_poll_t *self, cluster_plan_state_t state, const char *cause)
{
    if (self->plan.state == CLUSTER_PLAN_CANCELLING) {
        state = self->plan.has_failed ? CLUSTER_PLAN_FAILED : CLUSTER_PLAN_CANCELLED;
        cause = NULL;
    }
    return reconciler_plans_end_as (self->plans, self->plan.id, state, cause);
}

// A source remembers only its latest move, so an earlier plan must have read its outcome first.
static bool s_waits_for_plan (s_poll_t *self)
{
    const cluster_catalog_t *view = reconciler_plans_view (self->plans);
    for (size_t i = 0; i < view->plans_count && view->plans[i].id < self->plan.id; i++) {
        const cluster_plan_t *other = &view->plans[i];
        if (!cluster_plan_has_ended (other) && other->state != CLUSTER_PLAN_QUEUED &&
            other->goal.subtree.source == self->plan.goal.subtree.source) {
            reconciler_format (self->run->waits_for, sizeof self->run->waits_for,
                               "plan %" PRIu64 " moves another subtree out of group %u", other->id,
                               other->goal.subtree.source);
            return true;
        }
    }
    return false;
}

static int s_start (s_poll_t *self)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    msgpack_write_array (&self->body, 4);
    msgpack_write_bin (&self->body, subtree->path, subtree->path_bytes);
    msgpack_write_uint (&self->body, subtree->target);
    msgpack_write_uint (&self->body, subtree->holder);
    msgpack_write_uint (&self->body, self->token);
    int rc = s_ask (self, subtree->source, PROTOCOL_SUBTREE_MOVE, "move the subtree out of");
    if (rc == 0) {
        self->run->turn_ns = fiber_now_ns () + TURN_NS;
        return 0;
    }
    if (rc == -CODE_MOVED) {
        reconciler_format (self->calls.why, sizeof self->calls.why,
                           "the path is no longer in group %u", subtree->source);
    }
    // An earlier request may still be on its way, so a plan that fails cancels its move too.
    return s_is_final (rc)
               ? reconciler_plans_stop (self->plans, self->plan.id, true, self->calls.why)
               : s_wait (self, rc);
}

// `has_begun`: the source has reported the plan's move as running.
static int s_cancel (s_poll_t *self, bool has_begun)
{
    msgpack_write_array (&self->body, 1);
    msgpack_write_uint (&self->body, self->token);
    int rc = s_ask (self, self->plan.goal.subtree.source, PROTOCOL_SUBTREE_CANCEL,
                    "cancel the move out of");
    // BAD_CHANGE means that the move has switched over. The next poll shows that.
    if (rc == 0 || (!has_begun && s_is_final (rc) && rc != DT_ERR_BAD_CHANGE)) {
        return s_end_unmoved (self, CLUSTER_PLAN_CANCELLED, NULL);
    }
    return s_wait (self, rc);
}

static bool s_edit_percent (void *context, cluster_catalog_t *draft)
{
    const s_poll_t *self = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, self->plan.id);
    if (!plan || cluster_plan_has_ended (plan)) {
        return false;
    }
    plan->steps_done = self->percent;
    return true;
}

// Show the note and the progress of a move that is running.
static int s_mirror (s_poll_t *self)
{
    reconciler_run_t *run = self->run;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const protocol_departure_t departure = self->status.departure;
    reconciler_format (run->waits_for, sizeof run->waits_for, "%.*s", (int) departure.note.bytes,
                       departure.note.bytes ? (const char *) departure.note.data : "");
    int rc = s_read_status (self, subtree->target);
    if (rc != 0) {
        return s_wait (self, rc);
    }
    const protocol_arrival_t *arrival = &self->status.arrival;
    const uint64_t keys = arrival->source == subtree->source
                              ? protocol_subtree_work (arrival->keys, arrival->disk_bytes)
                              : 0;
    const uint64_t total = protocol_subtree_work (departure.keys, departure.disk_bytes);
    if (departure.note.bytes == 0 || keys > run->keys_arrived) {
        run->turn_ns = fiber_now_ns () + TURN_NS;
    }
    run->keys_arrived = keys;
    self->percent = cluster_subtree_percent (keys, total) / PERCENT_STEP * PERCENT_STEP;
    // A plan's progress never decreases, so the message explains why it stands still.
    if (self->percent + PERCENT_STEP < self->plan.steps_done && departure.note.bytes == 0 &&
        departure.phase == PROTOCOL_SUBTREE_COPYING) {
        reconciler_format (run->waits_for, sizeof run->waits_for,
                           "the copy has started again, or the subtree has grown");
    }
    if (self->percent <= self->plan.steps_done || fiber_now_ns () < run->percent_ns) {
        return 0;
    }
    run->percent_ns = fiber_now_ns () + PERCENT_NS;
    return self->plans->port->edit (self->plans->port->self, s_edit_percent, self);
}

static int s_conclude (s_poll_t *self)
{
    const protocol_departure_t *departure = &self->status.departure;
    if (departure->phase == PROTOCOL_SUBTREE_DONE) {
        // Commands rely on the catalog's mount points when the group that holds one is down.
        const int rc = self->plans->port->refresh (self->plans->port->self);
        return reconciler_is_over (rc)
                   ? rc
                   : reconciler_plans_end_as (self->plans, self->plan.id, CLUSTER_PLAN_DONE, "");
    }
    if (departure->phase == PROTOCOL_SUBTREE_CANCELLED) {
        return s_end_unmoved (self, CLUSTER_PLAN_CANCELLED,
                              "the move was cancelled in its source group");
    }
    char note[CLUSTER_TEXT_BYTES];
    reconciler_format (note, sizeof note, "%.*s", (int) departure->note.bytes,
                       departure->note.bytes ? (const char *) departure->note.data : "");
    return reconciler_plans_end_as (self->plans, self->plan.id, CLUSTER_PLAN_FAILED, note);
}

static int s_poll (s_poll_t *self)
{
    int rc = s_read_status (self, self->plan.goal.subtree.source);
    // A leader of an older version may be passing, so only a group that is gone ends the plan here.
    if (rc != 0) {
        const cluster_group_t *source =
            cluster_catalog_group (reconciler_plans_view (self->plans), self->calls.group_id);
        return !reconciler_is_over (rc) && (!source || !source->is_tree)
                   ? s_end_unmoved (self, CLUSTER_PLAN_FAILED, self->calls.why)
                   : s_wait (self, rc);
    }
    self->run->waits_for[0] = '\0';
    const protocol_departure_t *departure = &self->status.departure;
    const bool is_cancelling = self->plan.state == CLUSTER_PLAN_CANCELLING;
    if (departure->token != self->token) {
        return s_waits_for_plan (self) ? 0
               : is_cancelling         ? s_cancel (self, false)
                                       : s_start (self);
    }
    if (!protocol_subtree_is_running (departure->phase)) {
        return s_conclude (self);
    }
    return is_cancelling && departure->phase != PROTOCOL_SUBTREE_SWITCHED ? s_cancel (self, true)
                                                                          : s_mirror (self);
}

int reconciler_plans_follow_subtree (reconciler_plans_t *plans, reconciler_run_t *run)
{
    if (fiber_now_ns () < run->replan_ns) {
        return 0;
    }
    if (run->replan_ns ==
        0) { // The source may be electing a leader when this reconciler first asks.
        run->turn_ns = fiber_now_ns () + TURN_NS;
    }
    s_poll_t *self = dt_zalloc (1, sizeof *self);
    self->plans = plans;
    self->run = run;
    self->plan = *cluster_catalog_plan (reconciler_plans_view (plans), run->id);
    self->token = reconciler_plans_move_token (&self->plan);
    int rc = s_poll (self);
    run->replan_ns = fiber_now_ns () + POLL_NS;
    dt_buffer_deinit (&self->body);
    dt_buffer_deinit (&self->reply);
    free (self);
    return rc;
}

// --- waiting in line -------------------------------------------------------------------------------

static bool s_is_within (const char *path, size_t bytes, const char *top, size_t top_bytes)
{
    return bytes >= top_bytes && memcmp (path, top, top_bytes) == 0 &&
           (bytes == top_bytes || path[top_bytes] == '.');
}

// Whether the group in which `lower` is found is the one that holds `upper`, and not that of a mount
// point between the two.
static bool s_is_carried (const cluster_catalog_t *catalog, const cluster_subtree_t *upper,
                          const cluster_subtree_t *lower)
{
    const uint32_t group = lower->holder ? lower->holder : lower->source;
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        if (mount->group == group && mount->path_bytes > upper->path_bytes &&
            mount->path_bytes < lower->path_bytes &&
            s_is_within (lower->path, lower->path_bytes, mount->path, mount->path_bytes)) {
            return false;
        }
    }
    return upper->path_bytes < lower->path_bytes &&
           s_is_within (lower->path, lower->path_bytes, upper->path, upper->path_bytes);
}

cluster_subtree_t reconciler_plans_locate (const cluster_catalog_t *catalog,
                                           const cluster_plan_t *plan, bool is_outdated)
{
    cluster_subtree_t subtree = plan->goal.subtree;
    for (const cluster_plan_t *other = catalog->plans; other < plan; other++) {
        const cluster_subtree_t *moved = &other->goal.subtree;
        if (other->goal.kind != CLUSTER_PLAN_SUBTREE || !cluster_plan_has_ended (other) ||
            other->ended_ms + (is_outdated ? LOOKUP_MS : 0) <= plan->created_ms ||
            !s_is_carried (catalog, moved, &subtree)) {
            continue;
        }
        // The client may have named the group from before that plan, or the one that it expected.
        uint32_t *group = subtree.holder ? &subtree.holder : &subtree.source;
        if (other->state == CLUSTER_PLAN_DONE && *group == moved->source) {
            *group = moved->target;
        } else if (other->state != CLUSTER_PLAN_DONE && other->ended_ms > plan->created_ms &&
                   *group == moved->target) {
            *group = moved->source;
        }
    }
    subtree.holder = subtree.holder == subtree.source ? 0 : subtree.holder;
    if (plan->goal.flags & CLUSTER_PLAN_TO_PARENT) {
        subtree.target = subtree.holder ? subtree.holder : subtree.source;
    }
    return subtree;
}

// Ask the group that has the subtree's parent directory whether it still does. Returns -CODE_MOVED if not.
static int s_check_group (reconciler_plans_t *plans, reconciler_run_t *run,
                          const cluster_subtree_t *subtree)
{
    const uint32_t group = subtree->holder ? subtree->holder : subtree->source;
    const char *dot = memrchr (subtree->path, '.', subtree->path_bytes);
    dt_assert (dot); // A move of a directory above it has ended.
    if (!cluster_catalog_group (reconciler_plans_view (plans), group)) {
        return -CODE_MOVED;
    }
    s_poll_t *self = dt_zalloc (1, sizeof *self);
    self->plans = plans;
    self->run = run;
    msgpack_write_array (&self->body, 4);
    msgpack_write_bin (&self->body, subtree->path, (uint32_t) (dot - subtree->path));
    msgpack_write_uint (&self->body, group);
    msgpack_write_uint (&self->body,
                        group); // No group can be its own target, so this costs nothing.
    msgpack_write_uint (&self->body, 0);
    int rc = s_ask (self, group, PROTOCOL_SUBTREE_CHECK, "look for the subtree in");
    if (rc != -CODE_MOVED && s_is_final (rc)) {
        rc = 0;
    } else if (rc != -CODE_MOVED && rc != 0) {
        (void) s_wait (self, rc);
    }
    dt_buffer_deinit (&self->body);
    dt_buffer_deinit (&self->reply);
    free (self);
    return rc;
}

int reconciler_plans_begin_subtree (reconciler_plans_t *plans, reconciler_run_t *run)
{
    const cluster_catalog_t *view = reconciler_plans_view (plans);
    const cluster_plan_t *plan = cluster_catalog_plan (view, run->id);
    const cluster_subtree_t subtree = reconciler_plans_locate (view, plan, run->is_outdated);
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *other = &view->plans[i];
        if (other->goal.kind == CLUSTER_PLAN_SUBTREE && !cluster_plan_has_ended (other) &&
            (other->id < plan->id || other->state != CLUSTER_PLAN_QUEUED) &&
            cluster_subtree_conflicts (&other->goal.subtree, &subtree)) {
            reconciler_format (run->waits_for, sizeof run->waits_for, "plan %" PRIu64 " runs first",
                               other->id);
            return 0;
        }
    }
    // The client may have missed a move that has just ended. But the path may also have come back
    // without a plan, if its directory was removed and created again. Only the group knows.
    const cluster_subtree_t guess = reconciler_plans_locate (view, plan, true);
    if (guess.source != subtree.source || guess.holder != subtree.holder) {
        const int rc = s_check_group (plans, run, &subtree);
        plan = cluster_catalog_plan (reconciler_plans_view (plans), run->id);
        run->is_outdated = rc == -CODE_MOVED;
        if (reconciler_is_over (rc) || !plan || plan->state != CLUSTER_PLAN_QUEUED) {
            return reconciler_is_over (rc) ? rc : 0;
        }
        if (rc != 0) {
            return run->is_outdated ? reconciler_plans_begin_subtree (plans, run) : 0;
        }
    }
    if (subtree.source == subtree.target) {
        return reconciler_plans_end_as (plans, run->id, CLUSTER_PLAN_DONE,
                                        "an earlier plan has left the subtree in that group");
    }
    return reconciler_plans_turn (plans, run);
}
