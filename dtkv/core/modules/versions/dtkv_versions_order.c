#include "dtkv/core/modules/versions/dtkv_versions_order.h"

#include "dtkv/core/tree/dtkv_setbacks.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_index.h"

enum { WRITES_MAX = 1024 }; // So many writes on one side of the moment are looked at.

// The stamp of the nearest kept write above or below a stamp; or 0.
static uint64_t s_neighbour (const dtkv_versions_order_t *self, uint64_t stamp, bool is_above)
{
    const dtkv_tree_t *tree = self->view->tree;
    dt_buffer_t buffer = {0};
    const msgpack_slice_t key =
        dtkv_write_key (&buffer, self->scope, is_above ? stamp : stamp - 1, (msgpack_slice_t){0});
    const dtkv_row_t *row =
        is_above ? dtkv_rows_before (&tree->versions->rows, key, DTKV_WRITE_SCOPE_BYTES)
                 : dtkv_rows_from (&tree->versions->rows, key, DTKV_WRITE_SCOPE_BYTES);
    dt_buffer_deinit (&buffer);
    raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
    return row ? dtkv_versions_row_index (row) : 0;
}

// When the write with a stamp was made. If it is no longer kept, only the stamp tells.
static protocol_period_t s_period (const dtkv_versions_order_t *self, uint64_t stamp)
{
    const dtkv_view_t *view = self->view;
    const dtkv_row_t *write = dtkv_scope_write (view->tree->versions, self->scope, stamp);
    protocol_period_t period = protocol_stamp_period (
        stamp, write ? dtkv_row_word (write, DTKV_WRITE_WALL_MS) : protocol_stamp_ms (stamp));
    if (period.latest_ms != PROTOCOL_NEVER_MS) {
        const dtkv_dated_t dated = {.wall_ms = period.earliest_ms};
        period.earliest_ms =
            dated.wall_ms > self->setback_ms
                ? 0
                : dtkv_setbacks_period (view->setbacks, dated, view->wall_ms).earliest_ms;
    }
    return period;
}

// Allow for the error of a kept write at one end of the moment.
static void s_widen (dtkv_versions_order_t *self, uint64_t stamp)
{
    if (dtkv_scope_write (self->view->tree->versions, self->scope, stamp)) {
        const protocol_period_t period = s_period (self, stamp);
        const uint64_t stamp_ms = protocol_stamp_ms (stamp);
        self->moment.early_ms = dtkv_most (self->moment.early_ms, stamp_ms - period.earliest_ms);
        self->moment.late_ms = dtkv_most (self->moment.late_ms, period.latest_ms - stamp_ms);
    }
}

dtkv_versions_order_t dtkv_versions_order (const dtkv_view_t *view, const dtkv_scope_t *scope,
                                           uint64_t index, protocol_moment_t moment)
{
    dtkv_versions_order_t self = {view, scope, index, moment, PROTOCOL_NEVER_MS};
    uint64_t stamp = moment.least;
    for (int i = 0; i < WRITES_MAX && (stamp = s_neighbour (&self, stamp, true)); i++) {
        const protocol_period_t period = s_period (&self, stamp);
        if (period.latest_ms == PROTOCOL_NEVER_MS) {
            self.setback_ms = dtkv_least (self.setback_ms, period.earliest_ms);
        }
    }
    s_widen (&self, moment.least);
    if (moment.kind < PROTOCOL_MOMENT_EXACT) {
        s_widen (&self, protocol_moment_latest (moment) + 1);
    }
    return self;
}

// Whether a write is certain to be on the side of the moment that its stamp says.
static bool s_is_certain (const dtkv_versions_order_t *self, uint64_t stamp)
{
    const protocol_moment_t moment = self->moment;
    if (stamp < PROTOCOL_STAMP_LEAST || (moment.kind >= PROTOCOL_MOMENT_EXACT &&
                                         protocol_stamps_share_group (stamp, moment.least))) {
        return true;
    }
    // Indexes that are near to each other come from one log.
    const dtkv_row_t *write = dtkv_scope_write (self->view->tree->versions, self->scope, stamp);
    const uint64_t index = write ? dtkv_write_index (write) : UINT64_MAX;
    const protocol_period_t period = s_period (self, stamp);
    if (stamp <= moment.least) {
        return (index <= self->index && self->index - index < PROTOCOL_INDEX_DISTANCE) ||
               period.latest_ms + moment.early_ms < protocol_stamp_ms (moment.least + 1);
    }
    return (index > self->index && index - self->index < PROTOCOL_INDEX_DISTANCE) ||
           period.earliest_ms >
               protocol_stamp_ms (protocol_moment_latest (moment)) + moment.late_ms;
}

// A write is also placed by one of its own group that lies between it and the moment.
static bool s_is_placed (const dtkv_versions_order_t *self, uint64_t stamp)
{
    const bool is_above = stamp > self->moment.least;
    bool is_placed = s_is_certain (self, stamp);
    uint64_t other = self->moment.least + !is_above;
    for (int i = 0; !is_placed && i < WRITES_MAX; i++) {
        other = s_neighbour (self, other, is_above);
        if (other == 0 || (is_above ? other >= stamp : other <= stamp)) {
            break;
        }
        is_placed = protocol_stamps_share_group (other, stamp) && s_is_certain (self, other);
    }
    return is_placed;
}

uint64_t dtkv_versions_order_doubt (const dtkv_versions_order_t *self, msgpack_slice_t path)
{
    const dtkv_rows_t *rows = &self->view->tree->versions->rows;
    const uint64_t least = self->moment.least;
    dt_buffer_t buffer = {0};
    const msgpack_slice_t key = dtkv_version_key (&buffer, path, least + 1);
    const dtkv_row_t *last = dtkv_rows_before (rows, key, key.bytes - sizeof least);
    const dtkv_row_t *next = dtkv_rows_from (rows, key, key.bytes - sizeof least);
    dt_buffer_deinit (&buffer);
    const uint64_t before = last ? dtkv_versions_row_index (last) : 0;
    const uint64_t after = next ? dtkv_versions_row_index (next) : 0;
    if (after != 0 && after <= protocol_moment_latest (self->moment)) {
        return after;
    }
    // The changes of one path are in order, and so is all from before the subtree was divided.
    if (self->moment.kind >= PROTOCOL_MOMENT_EXACT &&
        (before == least || least < PROTOCOL_STAMP_LEAST)) {
        return 0;
    }
    return !s_is_placed (self, before) ? before : !s_is_placed (self, after) ? after : 0;
}
