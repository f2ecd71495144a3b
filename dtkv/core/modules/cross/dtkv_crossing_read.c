// The steps READ and CHECK, which any replica answers as linearizable reads (docs/design/sharding.md).
//
// They change nothing, so unlike the other steps they may differ between versions.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_read_state.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_reach.h"
#include "dtkv/core/ops/dtkv_transact.h"

enum { MOUNTS_BYTES_MAX = 2 * 1024 * 1024 };

typedef struct {
    dtkv_store_t *store;
    dtkv_cross_step_t step;
    uint16_t operation;
    dtkv_request_t request;
    dtkv_view_t view;
    dtkv_permit_t permit;
    const dtkv_principal_t *who;      // NULL without access rules.
    int code;                         // Of the part,
    dt_buffer_t reply, answers;       // and the rest of its vote.
    dt_buffer_t list, findings, seen; // For the verdict.
} s_part_t;

// The steps come from a node, but in the name of its client.
static int s_decode (s_part_t *self)
{
    const dtkv_store_t *store = self->store;
    const dtkv_cross_step_t *step = &self->step;
    const bool is_read = self->operation == PROTOCOL_LIST ||
                         self->operation == PROTOCOL_BATCH_GET ||
                         self->operation == PROTOCOL_TRANSACTION;
    if (!is_read || dtkv_operation_writes (self->operation, step->body.data, step->body.bytes)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const int code = dtkv_request_decode (&self->request, self->operation, step->body.data,
                                          step->body.bytes, &store->limits);
    const dtkv_access_t *access = dtkv_store_access (store);
    if (code || !access->in_force) {
        return code;
    }
    self->who = dtkv_access_who (access, step->flags & DTKV_CROSS_PROVEN ? step->principal
                                                                         : DTKV_ACCESS_NOBODY);
    self->permit = dtkv_store_permit (store, access, self->who);
    self->view.permit = &self->permit;
    return dtkv_permit (&self->permit, self->operation, &self->request);
}

static bool s_is_misrouted (s_part_t *self)
{
    const dtkv_store_t *store = self->store;
    const dtkv_mounts_t *mounts = &store->tree.mounts;
    dtkv_routes_t routes;
    (void) dtkv_routes_init (&routes, self->step.routes);
    bool is_misrouted = dtkv_route_list (&store->tree, self->operation, &self->request,
                                         &store->limits, &routes, &self->list);
    dtkv_routes_deinit (&routes);
    msgpack_cursor_t others = dtkv_cursor_of (self->step.places.data, self->step.places.bytes);
    while (!is_misrouted && msgpack_cursor_left (&others) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&others);
        is_misrouted = self->step.mounts != mounts->digest ||
                       !dtkv_mounts_above (mounts, path.data, path.bytes);
    }
    return is_misrouted;
}

// The mount point in which the page begins, if there is one, and those that follow.
static void s_list_mounts (s_part_t *self)
{
    const dtkv_mounts_t *mounts = &self->store->tree.mounts;
    const dtkv_path_t *top = &self->request.path;
    const msgpack_slice_t after = self->request.after;
    dt_buffer_t from = {0};
    dt_buffer_append (&from, top->data, top->bytes);
    dt_buffer_append (&from, ".", top->bytes > 0 && after.bytes > 0);
    dt_buffer_append (&from, after.data, after.bytes);
    const dtkv_mount_t *around = dtkv_mounts_node_above (mounts, from.data, from.bytes);
    size_t at = around ? dtkv_mounts_before (mounts, around->path, around->path_bytes)
                       : dtkv_mounts_before (mounts, from.data, from.bytes);
    const size_t end = dtkv_by_path_end (&mounts->items, top->data, top->bytes);
    for (size_t listed = 0; at < end && listed <= DTKV_CROSS_PAGE_MOUNTS_MAX; at++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (mounts, at);
        if (mount->group != 0) {
            msgpack_write_bin (&self->list, mount->path, mount->path_bytes);
            msgpack_write_uint (&self->list, mount->group);
            listed++;
        }
        raft_pacer_charge (self->store->tree.pacer, DTKV_COST_LISTED_NS);
    }
    dt_buffer_deinit (&from);
    if (self->list.bytes > MOUNTS_BYTES_MAX) {
        self->code = DTKV_MOUNT_POINT;
        dt_buffer_clear (&self->list);
    }
}

// Returns whether it has looked at a topic.
static bool s_run_transaction (s_part_t *self)
{
    dtkv_store_t *store = self->store;
    dtkv_context_t context = {.tree = &store->tree,
                              .limits = &store->limits,
                              .body = &self->reply,
                              .why = store->why,
                              .body_bytes_max = SIZE_MAX,
                              .work_ms_max = dtkv_store_work_ms_max (store, self->who)};
    dtkv_transact_t transact;
    dtkv_transact_init (&transact, &self->request, &store->limits);
    self->code = dtkv_transact_continue (&transact, &context);
    dt_assert (self->code != RAFT_READ_SUSPENDED);
    dt_buffer_append (&self->answers, transact.hold.data, transact.hold.bytes);
    dtkv_transact_deinit (&transact);
    return transact.reads_topics;
}

static void s_read (s_part_t *self)
{
    bool reads_topics = false;
    if (self->operation == PROTOCOL_TRANSACTION) {
        reads_topics = s_run_transaction (self);
    } else {
        self->code = dtkv_run_read (&self->view, self->operation, &self->request, &self->reply);
    }
    if (self->operation == PROTOCOL_LIST && self->code == DTKV_SUCCESS) {
        (void) dtkv_get (&self->view, &self->request, &self->findings);
        s_list_mounts (self);
    }
    const dtkv_read_state_t state = dtkv_read_state_take (self->store, reads_topics);
    msgpack_write_uint (&self->seen, state.index);
    msgpack_write_uint (&self->seen, state.unrecorded);
    msgpack_write_bool (&self->seen, state.reads_topics);
}

static bool s_has_changed (const s_part_t *self)
{
    const dtkv_store_t *store = self->store;
    const dtkv_hold_t *own = dtkv_holds_find (&store->tree.cross->holds, self->step.id);
    if ((own && own->ticket == self->step.ticket) || dt_planted (DT_PLANTED_CROSS_READ_UNCHECKED)) {
        return false;
    }
    msgpack_cursor_t seen = dtkv_cursor_of (self->step.seen.data, self->step.seen.bytes);
    dtkv_read_state_t state = {.index = msgpack_cursor_uint (&seen)};
    state.unrecorded = msgpack_cursor_uint (&seen);
    state.reads_topics = msgpack_cursor_bool (&seen);
    dtkv_read_set_t set;
    dtkv_read_set_init (&set, self->operation, &self->request, &store->limits, store->tree.seed);
    const bool has_changed = seen.rc != 0 || dtkv_read_state_is_outdated (&state, store, &set);
    dtkv_read_set_deinit (&set);
    return has_changed;
}

static dtkv_verdict_kind_t s_judge (s_part_t *self)
{
    const dtkv_store_t *store = self->store;
    const bool checks = self->step.kind == DTKV_CROSS_CHECK;
    self->code = s_decode (self);
    if (self->code) {
        msgpack_write_nil (&self->reply);
        return checks ? DTKV_VERDICT_BLOCKED : DTKV_VERDICT_VOTED;
    }
    if (s_is_misrouted (self)) {
        return DTKV_VERDICT_REDIRECTED;
    }
    const dtkv_hold_t *hold =
        store->tree.cross->holds.granted > 0
            ? dtkv_claims_obstacle (&store->tree, self->operation, &self->request, &store->limits)
            : NULL;
    if (hold && hold->state == DTKV_HOLD_DOUBTFUL) {
        self->code = dtkv_claims_refuse (hold, store->why);
        return DTKV_VERDICT_ENDED;
    }
    if (!checks) {
        s_read (self);
    }
    if ((self->step.flags & DTKV_CROSS_SHORT) &&
        self->reply.bytes + self->list.bytes > DTKV_CROSS_SHORT_BYTES) {
        self->reply.bytes = self->list.bytes = 0;
        return DTKV_VERDICT_EXCEEDS;
    }
    // Below level 11, a transaction treats mount points differently. A hold raises the level.
    const bool needs_level = self->operation == PROTOCOL_TRANSACTION && !store->agreed.has_level_11;
    return hold || needs_level || (checks && s_has_changed (self)) ? DTKV_VERDICT_BLOCKED
                                                                   : DTKV_VERDICT_VOTED;
}

int dtkv_store_read_step (dtkv_store_t *store, msgpack_slice_t payload, uint64_t now_ms,
                          dt_buffer_t *body)
{
    s_part_t self = {.store = store, .view = dtkv_store_view (store, now_ms, NULL)};
    if (!dtkv_cross_step_read (&self.step, payload) || !dtkv_cross_only_reads (self.step.kind)) {
        return dtkv_answer_nil (body, DTKV_CLIENT_REQ_ERROR);
    }
    self.operation = (uint16_t) self.step.operation;
    const dtkv_verdict_kind_t kind = s_judge (&self);
    dt_buffer_t vote = {0};
    dtkv_vote_write (&(dtkv_vote_t){.group = store->tree.group_id,
                                    .code = (uint32_t) self.code,
                                    .answers = dtkv_slice_of (&self.answers),
                                    .reply = dtkv_slice_of (&self.reply)},
                     &vote);
    dtkv_verdict_write (&(dtkv_verdict_t){.kind = kind,
                                          .index = store->applied_index,
                                          .mounts = store->tree.mounts.digest,
                                          .list = dtkv_slice_of (&self.list),
                                          .findings = dtkv_slice_of (&self.findings),
                                          .vote = dtkv_slice_of (&vote),
                                          .seen = dtkv_slice_of (&self.seen)},
                        body);
    dt_buffer_deinit (&vote);
    dt_buffer_deinit (&self.reply);
    dt_buffer_deinit (&self.answers);
    dt_buffer_deinit (&self.list);
    dt_buffer_deinit (&self.findings);
    dt_buffer_deinit (&self.seen);
    dt_assert (store->obstacle == RAFT_OBSTACLE_NONE); // The coordinator deals with all of them.
    return self.code;
}
