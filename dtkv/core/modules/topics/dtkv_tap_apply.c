// Applies the steps of change feeds that span groups (dtkv_tap_step.h).

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_feed_span.h"
#include "dtkv/core/modules/topics/dtkv_tap_step.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/modules/topics/dtkv_topics_duties.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/tree/dtkv_behalf.h"

typedef struct {
    dtkv_context_t *context;
    dtkv_tree_t *tree;
    dtkv_taps_t *taps;
    dtkv_tap_t *tap; // The one that the step names, or NULL.
    dtkv_tap_step_t step;
    dtkv_topic_now_t now;
} s_self_t;

static int s_reply (const s_self_t *self, dtkv_tap_step_t reply)
{
    dtkv_tap_step_write (&reply, self->context->body);
    return DTKV_SUCCESS;
}

// A backup starts again if a group has such an entry after its snapshot (dtkv/service/backup/backup_cut.h). So
// its groups agree on who has a tap, and on where the topic is.
static void s_note_for_backups (const s_self_t *self)
{
    dtkv_tree_t *tree = self->tree;
    tree->cross->holds.written_position = self->context->change.index - tree->index_offset;
}

// --- in the topic's group --------------------------------------------------------------------------

// It changes whenever the topic or its source does, so a step that comes late is not carried out.
static uint64_t s_fence (const s_self_t *self)
{
    const msgpack_slice_t path = self->step.name.topic;
    const dtkv_node_t *topic = dtkv_tree_find (self->tree, path.data, path.bytes);
    const dtkv_node_t *key = dtkv_feed_key (self->tree, path);
    if (!topic || !dtkv_node_is_directory (topic)) {
        return 1;
    }
    return dt_hash_mix (dt_hash_mix (topic->create_index) +
                        (key ? dt_hash_mix (key->modify_index)
                             : dtkv_node_directory (topic)->child_version)) |
           1;
}

static bool s_has_source (const dtkv_node_t *key, msgpack_slice_t source)
{
    return key && dtkv_bytes_compare (dtkv_node_value (key), key->value_bytes, source.data,
                                      source.bytes) == 0;
}

// The group that took the request has checked its permissions.
static int s_run_request (const s_self_t *self, dt_buffer_t *body)
{
    const dtkv_tap_step_t *step = &self->step;
    dtkv_request_t request;
    dtkv_context_t context = *self->context;
    context.change.writer = step->writer;
    context.body = body;
    context.has_level_11 = context.has_taps = true;
    context.access = self->tree->access;
    context.who = context.access->in_force ? dtkv_behalf_of (context.access, step->writer) : NULL;
    int code = step->code == PROTOCOL_TOPIC_SOURCE || step->code == PROTOCOL_TOPIC_FINISH
                   ? dtkv_request_decode (&request, (uint16_t) step->code, step->data.data,
                                          step->data.bytes, context.limits)
                   : DTKV_CLIENT_REQ_ERROR;
    if (code == 0 && (dtkv_bytes_compare (request.path.data, request.path.bytes,
                                          step->name.topic.data, step->name.topic.bytes) != 0 ||
                      !request.topic.has_source ||
                      dtkv_bytes_compare (request.topic.source.data, request.topic.source.bytes,
                                          step->name.source.data, step->name.source.bytes) != 0)) {
        code = DTKV_CLIENT_REQ_ERROR;
    }
    if (code) {
        return dtkv_answer_nil (body, code);
    }
    const dtkv_topic_t *topic =
        dtkv_topics_find (self->tree->topics, request.path.data, request.path.bytes);
    if (step->code == PROTOCOL_TOPIC_FINISH && dtkv_feed_tap (self->tree, step->name.topic) &&
        s_has_source (dtkv_feed_key (self->tree, step->name.topic), step->name.source)) {
        dt_assert (topic);
        msgpack_write_uint (body, topic->end); // The reply to an earlier step was lost.
        return DTKV_SUCCESS;
    }
    return dtkv_run_write (&context, (uint16_t) step->code, &request);
}

static int s_open (s_self_t *self)
{
    const dtkv_tap_step_t *step = &self->step;
    const msgpack_slice_t topic = step->name.topic;
    dtkv_tree_t *tree = self->tree;
    const dtkv_mount_t *mount = dtkv_mounts_above (&tree->mounts, topic.data, topic.bytes);
    if (mount) {
        return dtkv_reply_moved (self->context->body, mount);
    }
    if (step->name.id != 0) {
        const dtkv_tap_t *tap = self->tap;
        return tap && dtkv_feed_key_of (tree, step->name) ? s_reply (self, dtkv_tap_describe (tap))
                                                          : DTKV_NOT_FOUND;
    }
    if (dtkv_feed_is_frozen (tree, topic) ||
        dtkv_holds_against (&tree->cross->holds, topic, true, DTKV_HOLD_GRANTED)) {
        return DTKV_BUSY;
    }
    if (step->stamp != s_fence (self)) {
        return s_reply (self, (dtkv_tap_step_t){.stamp = s_fence (self), .code = DTKV_BUSY});
    }
    const uint64_t index = self->context->change.index;
    if (s_has_source (dtkv_feed_key (tree, topic), step->name.source) &&
        !dtkv_feed_tap (tree, topic)) { // The feed continues, and has its whole source here.
        dtkv_tap_add_part (dtkv_feed_ensure_tap (tree, topic, index), step->name.source);
    }
    dt_buffer_t body = {0};
    const int code = s_run_request (self, &body);
    if (code == DTKV_BUSY) { // The topic's former feed is ending.
        dt_buffer_deinit (&body);
        return code;
    }
    dtkv_tap_step_t reply = {0};
    if (code == 0) {
        reply = dtkv_tap_describe (dtkv_feed_ensure_tap (tree, topic, index));
        tree->needs_review = dtkv_feed_lacks (tree->access, dtkv_feed_key (tree, topic)) != 0;
        s_note_for_backups (self);
    }
    reply.code = (uint32_t) code;
    reply.data = dtkv_slice_of (&body);
    reply.path = dtkv_slice_of (self->context->why);
    (void) s_reply (self, reply);
    dt_buffer_deinit (&body);
    return DTKV_SUCCESS;
}

static int s_deliver (s_self_t *self)
{
    const dtkv_tap_step_t *step = &self->step;
    dtkv_tree_t *tree = self->tree;
    msgpack_cursor_t cursor = dtkv_cursor_of (step->data.data, step->data.bytes);
    for (uint64_t count; cursor.rc == 0 && msgpack_cursor_left (&cursor) > 0;) {
        (void) dtkv_parcel_read (&cursor, &count);
    }
    if (cursor.rc != 0 || step->group == 0) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    // A group that the topic has left keeps its tap until the feed ends.
    const msgpack_slice_t topic = step->name.topic;
    const bool is_here = dtkv_feed_key_of (tree, step->name) != NULL;
    if (!self->tap || self->tap->has_ended ||
        !(is_here || dtkv_mounts_above (&tree->mounts, topic.data, topic.bytes))) {
        return DTKV_NOT_FOUND;
    }
    if (!is_here || dtkv_feed_is_frozen (tree, topic)) {
        return dtkv_refuse (self->context->why, DTKV_BUSY, "the topic is changing groups");
    }
    const dtkv_change_t *change = &self->context->change;
    // This group needs to hear of the topic's later moves too.
    (void) dtkv_tap_accept (tree, change, self->now, step->name, tree->group_id,
                            (msgpack_slice_t){0});
    dtkv_tap_step_t reply = dtkv_tap_describe (dtkv_feed_ensure_tap (tree, topic, change->index));
    dt_assert (reply.name.id == step->name.id);
    reply.number = dtkv_tap_accept (tree, change, self->now, step->name, step->group, step->data);
    return s_reply (self, reply);
}

// --- in a group that has or needs a tap ------------------------------------------------------------

static int s_install (s_self_t *self)
{
    const dtkv_tap_step_t *step = &self->step;
    if (step->name.id == 0 || step->topic_group == 0 ||
        (step->path.bytes > 0 && !dtkv_slice_is_below (step->path, step->name.source))) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (!self->tap && self->taps->count >= DTKV_TAPS_MAX) {
        return dtkv_refuse (self->context->why, DTKV_BUSY,
                            "it already takes part in %d change feeds that span groups",
                            DTKV_TAPS_MAX);
    }
    dtkv_tap_t *tap = self->tap ? self->tap : dtkv_tap_install (self->tree, step->name);
    if (tap->has_ended) {
        return DTKV_SUCCESS;
    }
    if (step->stamp > tap->stamp) {
        tap->stamp = step->stamp;
        tap->writer = step->writer;
        tap->group = step->topic_group;
        dtkv_tap_review (self->tree, tap);
    }
    if (step->path.bytes > 0) {
        dtkv_tap_add_part (tap, step->path);
    }
    if (step->path.bytes == step->name.source.bytes && step->above != DTKV_ABOVE_UNCHANGED) {
        tap->is_tapped_above = step->above == DTKV_ABOVE_TAPPED;
    }
    s_note_for_backups (self);
    return DTKV_SUCCESS;
}

// Append the paths and groups to which the mount points above or below a path lead.
static void s_write_mounts (const dtkv_mounts_t *mounts, msgpack_slice_t path, dt_buffer_t *run)
{
    const dtkv_mount_t *above = dtkv_mounts_above (mounts, path.data, path.bytes);
    if (above && above->group != 0) {
        msgpack_write_bin (run, path.data, (uint32_t) path.bytes);
        msgpack_write_uint (run, above->group);
    }
    const size_t end = above ? 0 : dtkv_by_path_end (&mounts->items, path.data, path.bytes);
    for (size_t at = dtkv_mounts_before (mounts, path.data, path.bytes); at < end; at++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (mounts, at);
        if (mount->group != 0) {
            msgpack_write_bin (run, mount->path, mount->path_bytes);
            msgpack_write_uint (run, mount->group);
        }
    }
}

// From this entry on, the group hands its tap over with any part that leaves. The reply has the others.
static int s_explore (s_self_t *self)
{
    const dtkv_mounts_t *mounts = &self->tree->mounts;
    const msgpack_slice_t path = self->step.path;
    const dtkv_mount_t *above = dtkv_mounts_above (mounts, path.data, path.bytes);
    const int code =
        path.bytes == 0 ? DTKV_CLIENT_REQ_ERROR
        : above && above->group == 0
            ? dtkv_refuse (self->context->why, DTKV_BUSY, "a part of the source is changing groups")
            : s_install (self);
    if (code) {
        return code;
    }
    dt_buffer_t run = {0};
    s_write_mounts (mounts, path, &run);
    (void) s_reply (self, (dtkv_tap_step_t){.data = dtkv_slice_of (&run)});
    dt_buffer_deinit (&run);
    return DTKV_SUCCESS;
}

// A part that has moved on as a whole leaves no mount point here that leads to it.
static void s_write_departure (const dtkv_departure_t *departure, msgpack_slice_t part,
                               dt_buffer_t *run)
{
    if (departure->switch_index != 0 &&
        dtkv_slice_is_below (part, dtkv_slice_of (&departure->path))) {
        msgpack_write_bin (run, part.data, (uint32_t) part.bytes);
        msgpack_write_uint (run, departure->target);
    }
}

static void s_write_groups (const dtkv_tree_t *tree, const dtkv_tap_t *tap, dt_buffer_t *run)
{
    dt_buffer_t list = {0};
    dtkv_tap_list_groups (tree, tap, &list);
    const uint32_t *groups = (const void *) list.data;
    for (size_t i = 0; i < list.bytes / sizeof *groups; i++) {
        msgpack_write_uint (run, groups[i]);
    }
    dt_buffer_deinit (&list);
}

static int s_inspect (s_self_t *self)
{
    const dtkv_tree_t *tree = self->tree;
    const dtkv_tap_t *tap = self->tap;
    const msgpack_slice_t path = self->step.path;
    if (path.bytes > 0) {
        const dtkv_mount_t *above = dtkv_mounts_above (&tree->mounts, path.data, path.bytes);
        const bool is_arriving = tree->migration->arrival.attempt != 0 &&
                                 dtkv_slice_is_below (path, dtkv_slice_of (&tree->hidden.path));
        const bool has_left = above && above->group == 0 && !is_arriving;
        const bool is_tapped =
            tap && dtkv_borders_above (&tap->parts, DTKV_ENCLAVE, path.data, path.bytes);
        return s_reply (self, (dtkv_tap_step_t){.code = !has_left && !is_tapped});
    }
    dt_buffer_t run = {0};
    const dtkv_mount_t *border;
    for (size_t at = 0; tap && (border = dt_ranked_at (&tap->parts.borders[DTKV_ENCLAVE], at));
         at++) {
        const msgpack_slice_t part = {border->path, border->path_bytes};
        s_write_mounts (&tree->mounts, part, &run);
        s_write_departure (&tree->migration->departure, part, &run);
    }
    dt_buffer_t groups = {0};
    if (tap && dtkv_feed_key_of (tree, self->step.name)) {
        s_write_groups (tree, tap, &groups);
    }
    (void) s_reply (self, (dtkv_tap_step_t){.code = tap && tap->group == 0,
                                            .path = dtkv_slice_of (&groups),
                                            .data = dtkv_slice_of (&run)});
    dt_buffer_deinit (&groups);
    dt_buffer_deinit (&run);
    return DTKV_SUCCESS;
}

static void s_rest (const s_self_t *self, dtkv_tap_t *tap)
{
    dt_assert (tap->id != 0);
    dt_assert (!tap->has_ended);
    tap->group = 0;
    tap->has_gap = true;
    dtkv_tap_review (self->tree, tap);
    dtkv_tap_dequeue (self->taps, tap, UINT64_MAX);
    dt_assert (tap->bytes == 0);
    while (tap->errand_count > 0) {
        dtkv_tap_remove_errand (tap, &tap->errands[tap->errand_count - 1]);
    }
}

static int s_end (s_self_t *self)
{
    dtkv_tap_t *tap = self->tap;
    if (tap && tap->id != 0 && (self->step.stamp == 0 || self->step.stamp == tap->stamp) &&
        !dtkv_feed_key_of (self->tree, self->step.name)) {
        if (self->step.code == 1 && !tap->has_ended) {
            s_rest (self, tap);
        } else {
            dtkv_tap_end (self->taps, tap);
        }
        s_note_for_backups (self);
    }
    return DTKV_SUCCESS;
}

static int s_confirm (s_self_t *self)
{
    const dtkv_tree_t *tree = self->tree;
    const msgpack_slice_t path = self->step.path;
    if (dtkv_holds_against (&tree->cross->holds, path, true, DTKV_HOLD_GRANTED)) {
        return dtkv_refuse (self->context->why, DTKV_BUSY, "a transaction is unfinished");
    }
    const dtkv_node_t *mark = dtkv_tree_find (tree, path.data, path.bytes);
    const uint64_t index = mark && dtkv_node_is_mount (mark) ? mark->create_index : UINT64_MAX;
    const dtkv_parcel_t *parcel = self->tap ? dtkv_tap_find_parcel (self->tap, path, index) : NULL;
    // Two groups can wait for each other if both have lost a mount point at the same moment.
    const dtkv_errand_t *awaited = parcel ? dtkv_tap_awaits (self->tap, parcel->index) : NULL;
    if (awaited && self->step.code == 1 &&
        !dtkv_slices_overlap (dtkv_slice_of (&awaited->path), path)) {
        self->tap->has_gap = true;
    } else if (parcel) {
        return dtkv_refuse (self->context->why, DTKV_BUSY, "it has older changes to deliver");
    }
    return s_reply (
        self, (dtkv_tap_step_t){.code = !dtkv_mounts_above (&tree->mounts, path.data, path.bytes)});
}

static int s_drain (s_self_t *self)
{
    const dtkv_tap_t *tap = self->tap;
    if (tap && ((tap->first && tap->first->parcel.sequence <= self->step.number) ||
                (tap->has_gap && !tap->feed.is_stopped) || dtkv_tap_awaits (tap, 0))) {
        return dtkv_refuse (self->context->why, DTKV_BUSY, "it has changes to deliver");
    }
    const bool is_held = dtkv_holds_against (&self->tree->cross->holds, self->step.name.source,
                                             false, DTKV_HOLD_GRANTED);
    return s_reply (
        self, (dtkv_tap_step_t){.number = tap && tap->first ? tap->sequence : 0, .code = is_held});
}

// --- in the leader's own group ---------------------------------------------------------------------

static int s_delivered (s_self_t *self)
{
    dtkv_tap_t *tap = self->tap;
    if (tap && tap->first && tap->first->parcel.sequence <= self->step.number) {
        tap->has_gap |= self->step.code == 1;
        dtkv_tap_dequeue (self->taps, tap, self->step.number);
        dtkv_tap_deliver_here (self->tree, &self->context->change, self->now, tap);
    }
    return DTKV_SUCCESS;
}

// The client gets this reply, and its session may keep it.
static bool s_is_sound_result (msgpack_slice_t encoded, dtkv_tap_step_t *result)
{
    if (!dtkv_tap_step_read (result, encoded)) {
        return false;
    }
    msgpack_cursor_t body = dtkv_cursor_of (result->data.data, result->data.bytes);
    msgpack_cursor_skip (&body, 1);
    return msgpack_cursor_finished (&body) && result->code < DTKV_RESULT_COUNT &&
           (result->path.bytes == 0 || memchr (result->path.data, 0, result->path.bytes));
}

static int s_finish_request (s_self_t *self, dtkv_errand_t *errand)
{
    dt_assert (self->tap->errand_count == 1);
    dt_assert (!errand->is_done);
    dtkv_tap_step_t result;
    if (self->step.data.bytes > 0 && errand->result.bytes == 0) {
        if (!s_is_sound_result (self->step.data, &result)) {
            return DTKV_CLIENT_REQ_ERROR;
        }
        dtkv_buffer_set (&errand->result, self->step.data.data, self->step.data.bytes);
    }
    errand->is_done = self->step.kind == DTKV_TAP_DONE;
    errand->time_ms = self->now.cluster_ms;
    // A restored topic has its reload message from before the source was tapped.
    if (errand->is_done && errand->operation == PROTOCOL_TOPIC_FINISH &&
        dtkv_tap_step_read (&result, dtkv_slice_of (&errand->result)) && result.name.id != 0) {
        dtkv_tap_t *tap = dtkv_taps_find (self->taps, result.name);
        if (tap && !tap->has_ended) {
            tap->has_gap = true;
        }
    }
    return DTKV_SUCCESS;
}

static int s_settle_errand (s_self_t *self)
{
    dtkv_tap_t *tap = self->tap;
    const dtkv_tap_step_t *step = &self->step;
    dtkv_errand_t *errand = NULL;
    for (size_t i = 0; tap && i < tap->errand_count; i++) {
        errand = tap->errands[i].number == step->number ? &tap->errands[i] : errand;
    }
    if (!errand || errand->is_done) {
        return DTKV_NOT_FOUND;
    }
    const bool is_asked_for = errand->kind == DTKV_ERRAND_MOVE ||
                              errand->kind == DTKV_ERRAND_MOUNT ||
                              errand->kind == DTKV_ERRAND_DRAIN;
    if (step->kind == DTKV_TAP_FAILED) {
        if (is_asked_for && self->now.cluster_ms > errand->time_ms + DTKV_ERRAND_PATIENCE_MS) {
            dtkv_tap_remove_errand (tap, errand);
        }
    } else if (tap->id == 0) {
        return s_finish_request (self, errand);
    } else if (is_asked_for) {
        errand->is_done = true;
        errand->time_ms = self->now.cluster_ms;
    } else {
        const bool differs = errand->kind == DTKV_ERRAND_VERIFY &&
                             (step->stamp < tap->delivered || step->stamp >= errand->number);
        tap->has_gap |= (step->code == 1 || differs) && !tap->has_ended;
        dtkv_tap_remove_errand (tap, errand);
        self->taps->has_news = true; // Parcels may have been held back.
        if (tap->has_ended) {
            dtkv_tap_end (self->taps, tap);
        }
    }
    return DTKV_SUCCESS;
}

static int s_dispatch (dtkv_stepping_t *stepping)
{
    static int (*const handlers[]) (s_self_t *) = {
        [DTKV_TAP_OPEN] = s_open,
        [DTKV_TAP_DELIVER] = s_deliver,
        [DTKV_TAP_INSTALL] = s_install,
        [DTKV_TAP_EXPLORE] = s_explore,
        [DTKV_TAP_END] = s_end,
        [DTKV_TAP_CONFIRM] = s_confirm,
        [DTKV_TAP_DELIVERED] = s_delivered,
        [DTKV_TAP_OPENED] = s_settle_errand,
        [DTKV_TAP_DONE] = s_settle_errand,
        [DTKV_TAP_FAILED] = s_settle_errand,
        [DTKV_TAP_DRAIN] = s_drain,
        [DTKV_TAP_INSPECT] = s_inspect,
    };
    dtkv_context_t *context = &stepping->context;
    s_self_t self = {.context = context,
                     .tree = context->tree,
                     .taps = &context->tree->topics->taps,
                     .now = {context->change.wall_ms, context->now_ms}};
    const dtkv_tap_step_t *step = &self.step;
    dtkv_path_t path;
    if (!dtkv_tap_step_read (&self.step, stepping->step.data) || step->kind == 0 ||
        step->kind >= sizeof handlers / sizeof *handlers ||
        !dtkv_stepping_path (&path, step->name.topic) || !dtkv_feed_can_span (step->name.topic) ||
        !dtkv_stepping_path (&path, step->name.source) ||
        (step->path.bytes > 0 && !dtkv_stepping_path (&path, step->path))) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    self.tap = dtkv_taps_find (self.taps, step->name);
    const int code = handlers[step->kind](&self);
    if (step->kind != DTKV_TAP_INSPECT) {
        dtkv_feeds_mend (self.tree, context->change.index);
    }
    return code;
}

bool dtkv_topics_step (dtkv_stepping_t *stepping, int *code)
{
    if (stepping->step.kind != DTKV_STEP_FEED || !stepping->mover->agreed->has_level_11) {
        return false;
    }
    *code = s_dispatch (stepping);
    stepping->has_reply = *code == 0 && stepping->context.body->bytes > 0;
    return true;
}
