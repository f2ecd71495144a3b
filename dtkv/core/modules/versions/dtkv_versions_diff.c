// versions_diff: how the present differs from a kept state, in the form of the reply to diff.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/modules/versions/dtkv_splices.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/modules/versions/dtkv_versions_order.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_diff_part.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"

enum {
    MODE_MERGE = 2,     // The highest mode. All but 0 undo a write.
    MODE_LOST = 4,      // Added to a mode: paths whose version is gone are items, not failures.
    NODE_LOST = 1 << 15 // The flags of the old node of such an item.
};

typedef struct {
    const dtkv_view_t *view;
    dtkv_scope_t scope;
    uint64_t asked;              // The index of the state to go back to, as the client knows it.
    uint64_t index;              // The same as rows have it, so it may be a stamp.
    bool is_undo;                // Only the paths that the next entry changed go back.
    bool has_write;              // That entry is known to be `index` + 1.
    bool is_write_whole;         // All versions that this entry made are kept.
    bool merges_types;           // The caller deals with `%types` keys that were changed again.
    bool reports_lost;           // See MODE_LOST.
    dtkv_versions_order_t order; // All zero unless writes have to be placed by their stamps.
    dtkv_since_t since;
} s_diff_t;

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->versions.index = msgpack_cursor_uint (&decoder->cursor);
    request->versions.mode = dtkv_decoder_optional (decoder, MODE_LOST + MODE_MERGE);
    dtkv_require (&decoder->cursor, request->versions.mode % MODE_LOST <=
                                        (request->versions.index > 0 ? MODE_MERGE : 0));
    request->bytes_max = decoder->limits->list_bytes_max;
    dtkv_decoder_after (decoder, &request->after);
    request->versions.parts = dtkv_decoder_optional (decoder, PROTOCOL_PARTS_PAGE);
    request->versions.moment.kind = dtkv_decoder_optional (decoder, PROTOCOL_MOMENT_AMBIGUOUS);
    request->versions.moment.least = dtkv_decoder_optional (decoder, INT64_MAX);
    request->versions.moment.most = dtkv_decoder_optional (decoder, INT64_MAX);
    request->versions.moment.early_ms = dtkv_decoder_optional (decoder, INT64_MAX);
    request->versions.moment.late_ms = dtkv_decoder_optional (decoder, INT64_MAX);
}

// Words for the write with a stamp, whose index may no longer be known.
typedef struct {
    char text[32];
} s_named_t;

static s_named_t s_name (const s_diff_t *self, uint64_t stamp)
{
    s_named_t named = {"a later index"};
    const uint64_t index = dtkv_stamps_index (self->view->tree->versions, &self->scope, stamp);
    if (index > 0 || stamp == 0) {
        snprintf (named.text, sizeof named.text, "index %" PRIu64, index);
    }
    return named;
}

static int s_refuse_lost (const s_diff_t *self, msgpack_slice_t path, dtkv_state_t state)
{
    return dtkv_versions_refuse (
        self->view->why, DTKV_COMPACTED, path, " at index %" PRIu64 " %s %s", self->asked,
        state.kind == DTKV_STATE_ERASED ? "had a value that was erased; its next version begins at"
                                        : "is not kept; its versions go back to",
        s_name (self, state.until_index).text);
}

// Temporary keys, locks and topics have no versions, so the directories that hold them must stay.
static bool s_must_stay (const dtkv_tree_t *tree, const dtkv_node_t *node, msgpack_slice_t path)
{
    return node && dtkv_node_is_directory (node) &&
           (dtkv_node_directory (node)->sums.temporaries > 0 ||
            dtkv_topics_below (tree->topics, path.data, path.bytes));
}

static void s_write_item (dt_buffer_t *out, msgpack_slice_t path, dtkv_state_t before,
                          const dtkv_node_t *node)
{
    msgpack_write_array (out, 4);
    msgpack_write_uint (out, before.kind == DTKV_STATE_ABSENT ? DTKV_DIFF_CREATED
                             : node                           ? DTKV_DIFF_CHANGED
                                                              : DTKV_DIFF_REMOVED);
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    if (before.kind != DTKV_STATE_ABSENT) {
        msgpack_write_array (out, 2);
        msgpack_write_uint (out, before.kind == DTKV_STATE_KEY         ? 0
                                 : before.kind == DTKV_STATE_DIRECTORY ? DTKV_NODE_DIRECTORY
                                                                       : NODE_LOST);
    }
    if (before.kind == DTKV_STATE_KEY) {
        msgpack_write_bin (out, before.value.data, (uint32_t) before.value.bytes);
    } else {
        msgpack_write_nil (out);
    }
    if (node) {
        dtkv_reply_node (out, node, PROTOCOL_FLAG_META);
    } else {
        msgpack_write_nil (out);
    }
}

// Whether an earlier state was replaced before the reader's permission.
static bool s_is_hidden (const dtkv_versions_t *versions, const dtkv_scope_t *scope,
                         dtkv_state_t state, const dtkv_since_t *since)
{
    return since->since_ms != 0 && state.until_index != 0 && state.kind != DTKV_STATE_ABSENT &&
           state.kind != DTKV_STATE_UNKNOWN &&
           dtkv_write_is_hidden (dtkv_scope_write (versions, scope, state.until_index), since);
}

// Append an item if the path has to go back. Returns 0, or why it cannot.
static int s_compare (const s_diff_t *self, msgpack_slice_t path, dt_buffer_t scratch[2],
                      dt_buffer_t *out)
{
    const dtkv_tree_t *tree = self->view->tree;
    dtkv_state_t before = dtkv_state_at (tree, &self->scope, path, self->index);
    const bool is_in_write = before.kind == DTKV_STATE_UNKNOWN
                                 ? !self->is_write_whole
                                 : self->has_write && before.until_index == self->index + 1;
    if ((self->is_undo && !is_in_write) || dtkv_versions_is_away (tree->versions, path)) {
        return 0;
    }
    const uint64_t doubt = self->order.view && before.kind != DTKV_STATE_UNKNOWN
                               ? dtkv_versions_order_doubt (&self->order, path)
                               : 0;
    if (doubt != 0) {
        return dtkv_versions_refuse (
            self->view->why, PROTOCOL_REASON_FOREIGN_INDEX, path,
            " was changed at %s, and the clocks cannot show whether that came "
            "before index %" PRIu64 ", which belongs to another group; %s",
            s_name (self, doubt).text, self->asked,
            self->has_write ? "use another index, or revert --undo"
                            : "use an index that dtctl log shows");
    }
    if (before.until_index == 0) {
        return 0;
    }
    if (s_is_hidden (tree->versions, &self->scope, before, &self->since)) {
        return dtkv_since_refuse (&self->since, self->view->why);
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, path.data, path.bytes);
    before = dtkv_splices_resolve (tree->versions, path, before, &scratch[0]);
    if (before.kind >= DTKV_STATE_ERASED) {
        if (!self->reports_lost) {
            return s_refuse_lost (self, path, before);
        }
        s_write_item (out, path, before, node);
        return 0;
    }
    const dtkv_state_t now = dtkv_state_of_node (node);
    raft_pacer_charge (tree->pacer, dtkv_cost_of_item (before.value.bytes));
    if (dtkv_state_equals (before, now) ||
        (before.kind == DTKV_STATE_ABSENT && s_must_stay (tree, node, path))) {
        return 0;
    }
    dtkv_state_t after =
        self->is_undo ? dtkv_state_at (tree, &self->scope, path, self->index + 1) : now;
    after = dtkv_splices_resolve (tree->versions, path, after, &scratch[1]);
    if (!dtkv_state_equals (after, now) && !(self->merges_types && dtkv_versions_is_types (path))) {
        return dtkv_versions_refuse (self->view->why, DTKV_CAS_MISMATCH, path,
                                     " was changed again at %s; undo the later changes first",
                                     s_name (self, after.until_index).text);
    }
    s_write_item (out, path, before, node);
    return 0;
}

static int s_write_page (const s_diff_t *self, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_versions_t *versions = self->view->tree->versions;
    const msgpack_slice_t top = {request->path.data, request->path.bytes};
    const dtkv_row_t *row =
        request->after.bytes > 0
            ? dtkv_versions_seek (versions, top.bytes, request->after, UINT64_MAX, false)
            : dtkv_versions_seek (versions, top.bytes, top, 0, false);
    const dtkv_row_t *done = NULL;
    dt_buffer_t buffer = {0}, scratch[2] = {0};
    dtkv_page_t page;
    int code = 0;
    const bool refers = request->versions.parts && dtkv_scope_has_stamps (&self->scope);
    msgpack_write_array (reply, refers ? 3 : 2);
    dtkv_page_open (&page, reply, DTKV_VERSIONS_STEP, request->bytes_max);
    for (uint32_t i = 0; row && i < DTKV_VERSIONS_STEP; i++) {
        const msgpack_slice_t path = dtkv_versions_row_path (row, &buffer);
        const size_t start = reply->bytes;
        code = s_compare (self, path, scratch, reply);
        if (code || (reply->bytes > start && !dtkv_page_keep (&page, start))) {
            break;
        }
        done = row;
        row = dtkv_versions_seek (versions, top.bytes, path, UINT64_MAX, false);
    }
    dt_assert (code || !row || done); // Otherwise the reply would claim to be complete.
    dtkv_page_close (&page);
    if (row && done) {
        const msgpack_slice_t last = dtkv_versions_row_path (done, &buffer);
        msgpack_write_bin (reply, last.data, (uint32_t) last.bytes);
    } else {
        msgpack_write_nil (reply);
    }
    if (refers) {
        dtkv_versions_refer (self->view->tree, &request->path, reply);
    }
    dt_buffer_deinit (&buffer);
    dt_buffer_deinit (&scratch[0]);
    dt_buffer_deinit (&scratch[1]);
    return code;
}

static int s_refuse_future (const dtkv_view_t *view, uint64_t index)
{
    return dtkv_refuse (view->why, DTKV_CLIENT_REQ_ERROR, "index %" PRIu64 " is in the future",
                        index);
}

// These two find what the request's index stands for. They return 0 or a code.
static int s_place_index (s_diff_t *self, const dtkv_request_t *request)
{
    const dtkv_view_t *view = self->view;
    const uint64_t index = request->versions.index;
    const dtkv_switch_t *arrival = dtkv_switches_last_arrival (view->switches, request->path.data,
                                                               request->path.bytes, UINT64_MAX);
    if (dtkv_switches_is_foreign (view->switches, arrival, index) ||
        dtkv_scope_has_skipped (view->tree->versions, &self->scope, index)) {
        return dtkv_refuse_foreign_index (view->why, index);
    }
    const dtkv_row_t *write = dtkv_scope_write (view->tree->versions, &self->scope, index);
    self->index = self->asked;
    self->has_write = true;
    self->is_write_whole = write && dtkv_row_word (write, DTKV_WRITE_EXTENT) == DTKV_EXTENT_ALL;
    return index > view->applied_index ? s_refuse_future (view, index) : 0;
}

static int s_place_stamp (s_diff_t *self, const dtkv_request_t *request)
{
    const dtkv_view_t *view = self->view;
    const dtkv_scope_t *scope = &self->scope;
    const uint64_t index = request->versions.index;
    protocol_moment_t moment;
    const int code = dtkv_versions_place (view, request, scope, &moment);
    if (code) {
        return code;
    }
    if (moment.kind == PROTOCOL_MOMENT_AMBIGUOUS) {
        return dtkv_refuse (view->why, DTKV_CAS_MISMATCH,
                            "the log has two entries with index %" PRIu64
                            "; name a path that only one of them has changed",
                            index);
    }
    const bool is_old =
        (index < scope->first.index && scope->first.index - index < PROTOCOL_INDEX_DISTANCE) ||
        (index < scope->oldest_index && scope->oldest_index < PROTOCOL_STAMP_LEAST);
    if (moment.kind == PROTOCOL_MOMENT_UNKNOWN && !is_old) {
        return index > view->applied_index ? s_refuse_future (view, index)
                                           : dtkv_refuse_foreign_index (view->why, index);
    }
    if (moment.kind != PROTOCOL_MOMENT_UNKNOWN && !is_old && moment.least == 0 &&
        moment.most > scope->oldest_index) {
        return dtkv_refuse (
            view->why, PROTOCOL_REASON_FOREIGN_INDEX,
            "it is not known which writes of other groups came before index %" PRIu64
            "; use an index that dtctl log shows",
            index);
    }
    self->has_write = moment.kind >= PROTOCOL_MOMENT_WRITE && moment.least > 0;
    self->index = dtkv_least (moment.least, moment.most) - (self->is_undo && self->has_write);
    if (!self->is_undo && !(index & PROTOCOL_STAMP_GIVEN)) {
        moment.least = self->index;
        self->order = dtkv_versions_order (view, scope, index, moment);
    }
    // Without a row, this group either had no share in the write, or has lost all of it.
    const dtkv_row_t *write = dtkv_scope_write (view->tree->versions, scope, moment.least);
    self->is_write_whole = moment.kind == PROTOCOL_MOMENT_WRITE &&
                           moment.least > (write ? scope->joined_stamp : scope->lost_stamp);
    return 0;
}

static int s_diff (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const uint64_t mode = request->versions.mode % MODE_LOST;
    dt_assert (mode == 0 || request->versions.index > 0);
    s_diff_t self = {.view = view,
                     .asked = request->versions.index - (mode > 0),
                     .is_undo = mode > 0,
                     .merges_types = mode == MODE_MERGE,
                     .reports_lost = request->versions.mode >= MODE_LOST,
                     .since = dtkv_view_since (view, request)};
    int code = dtkv_versions_lookup (view->tree, request, &self.scope, view->why);
    if (code == 0) {
        code = dtkv_scope_has_stamps (&self.scope) ? s_place_stamp (&self, request)
                                                   : s_place_index (&self, request);
    }
    if (code) {
        return code;
    }
    if (self.index < self.scope.oldest_index) {
        return s_refuse_lost (&self, (msgpack_slice_t){request->path.data, request->path.bytes},
                              (dtkv_state_t){.until_index = self.scope.oldest_index});
    }
    return s_write_page (&self, request, reply);
}

int dtkv_versions_diff (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const size_t start = reply->bytes;
    const int code = s_diff (view, request, reply);
    if (code) {
        reply->bytes = start;
        msgpack_write_nil (reply);
    }
    return code;
}

bool dtkv_versions_get_at (const dtkv_view_t *view, const dtkv_request_t *request,
                           dt_buffer_t *reply)
{
    const dtkv_tree_t *tree = view->tree;
    const uint64_t index = request->scan.index;
    dtkv_scope_t scope;
    if (index >= tree->migration->switch_index || index < tree->forgotten ||
        (request->flags & (PROTOCOL_FLAG_META | PROTOCOL_FLAG_NO_VALUES)) ||
        dtkv_versions_lookup (tree, &(dtkv_request_t){.path = request->path}, &scope, NULL) != 0 ||
        dtkv_scope_has_skipped (tree->versions, &scope, index) ||
        (dtkv_scope_has_stamps (&scope) && index > scope.first.index)) {
        return false;
    }
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    const dtkv_since_t since = dtkv_view_since (view, request);
    dtkv_state_t state = dtkv_state_at (tree, &scope, path, index);
    if (s_is_hidden (tree->versions, &scope, state, &since)) {
        return false;
    }
    dt_buffer_t value = {0};
    state = dtkv_splices_resolve (tree->versions, path, state, &value);
    if (state.kind == DTKV_STATE_KEY) {
        msgpack_write_array (reply, 2);
        msgpack_write_uint (reply, 0);
        msgpack_write_bin (reply, state.value.data, (uint32_t) state.value.bytes);
    }
    dt_buffer_deinit (&value);
    return state.kind == DTKV_STATE_KEY;
}

DTKV_READ (versions_diff, 2, s_decode);
