#include "dtkv/cluster/crossing/feed_relay.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/migration/dtkv_step.h"
#include "raft/session/dtkv_result.h"

enum {
    DELIVERY_BYTES = 512 * 1024,
    SHRINKS_MAX = 7, // Each divides that by 8, so in the end a delivery has one parcel.
    ASKS_MAX = 16,   // In a row. Each takes about as long as a delivery.
    HOPS_MAX = 256,  // Mount points that are followed for one path.
};

void feed_relay_deinit (feed_relay_t *self)
{
    dt_buffer_deinit (&self->task);
    dt_buffer_deinit (&self->result);
}

static void s_take (feed_relay_t *self, const dtkv_tap_t *tap, const dtkv_tap_step_t *task)
{
    dt_buffer_clear (&self->task);
    dtkv_tap_step_write (task, &self->task);
    self->has_ended = tap->has_ended;
}

bool feed_relay_take_parcels (feed_relay_t *self, const dtkv_tap_t *tap)
{
    dt_buffer_t run = {0};
    dtkv_tap_step_t task = dtkv_tap_describe (tap);
    task.number = dtkv_tap_write_parcels (tap, (size_t) DELIVERY_BYTES >> 3 * self->shrinks, &run);
    task.data = dtkv_slice_of (&run);
    task.group = self->group;
    s_take (self, tap, &task);
    dt_buffer_deinit (&run);
    self->errand = 0;
    self->is_one_parcel = tap->first && tap->first->parcel.sequence == task.number;
    return task.number != 0;
}

bool feed_relay_take_errand (feed_relay_t *self, const dtkv_tap_t *tap, uint64_t cluster_ms)
{
    const dtkv_errand_t *errand = dtkv_tap_next_errand (tap, self->last_errand);
    if (!errand) {
        return false;
    }
    dtkv_tap_step_t task = dtkv_tap_describe (tap);
    task.number = self->last_errand = errand->number;
    task.group = errand->group;
    task.above = errand->above;
    task.code = errand->kind == DTKV_ERRAND_AWAIT
                    ? cluster_ms > errand->time_ms + DTKV_ERRAND_PATIENCE_MS
                    : errand->operation;
    task.path = dtkv_slice_of (&errand->path);
    task.data = dtkv_slice_of (&errand->request);
    s_take (self, tap, &task);
    dtkv_buffer_set (&self->result, errand->result.data, errand->result.bytes);
    self->errand = errand->kind;
    self->announcements = 0;
    for (size_t i = 0; i < tap->errand_count; i++) {
        self->announcements += tap->errands[i].kind == DTKV_ERRAND_ANNOUNCE;
    }
    return true;
}

// --- calls -----------------------------------------------------------------------------------------

typedef struct {
    dt_buffer_t body;
    dtkv_tap_step_t step; // It points into `body`.
} s_reply_t;

// `reply` may be NULL.
static int s_call (feed_relay_t *self, uint32_t group, dtkv_tap_step_t step, s_reply_t *reply)
{
    dt_buffer_t data = {0}, payload = {0}, body = {0};
    dtkv_tap_step_write (&step, &data);
    dtkv_step_write (&(dtkv_step_t){.kind = DTKV_STEP_FEED, .data = dtkv_slice_of (&data)},
                     &payload);
    self->waits_for = group;
    int code = self->port.call (self->port.argument, group, &payload, reply ? &reply->body : &body);
    if (code == 0 && reply && !dtkv_tap_step_read (&reply->step, dtkv_slice_of (&reply->body))) {
        code = DTKV_CLIENT_REQ_ERROR;
    }
    dt_buffer_deinit (&data);
    dt_buffer_deinit (&payload);
    dt_buffer_deinit (&body);
    return code;
}

static bool s_is_gone (const feed_relay_t *self, uint32_t group)
{
    return self->port.is_gone (self->port.argument, group);
}

static int s_settle (feed_relay_t *self, const dtkv_tap_step_t *task, uint32_t kind, bool has_lost)
{
    const dtkv_tap_step_t step = {
        .kind = kind,
        .name = task->name,
        .stamp = task->stamp,
        .number = task->number,
        .code = kind == DTKV_TAP_END ? self->has_lost_topic : has_lost,
        .data =
            self->errand == DTKV_ERRAND_OPEN ? dtkv_slice_of (&self->result) : (msgpack_slice_t){0},
    };
    return s_call (self, self->group, step, NULL);
}

// Send parcels in a group's name. Without any, this makes the group known to the topic, which has to
// come before its tap. On success, `feed` is up to date. DTKV_NOT_FOUND: the feed has ended.
static int s_deliver (feed_relay_t *self, dtkv_tap_step_t *feed, uint32_t group,
                      msgpack_slice_t parcels)
{
    s_reply_t reply = {0};
    const dtkv_tap_step_t step = {
        .kind = DTKV_TAP_DELIVER, .name = feed->name, .group = group, .data = parcels};
    const int code = s_call (self, feed->topic_group, step, &reply);
    if (code == 0) {
        feed->stamp = reply.step.stamp;
        feed->writer = reply.step.writer;
        feed->number = reply.step.number;
    }
    dt_buffer_deinit (&reply.body);
    self->has_lost_topic = code != 0 && s_is_gone (self, feed->topic_group);
    return self->has_lost_topic ? DTKV_NOT_FOUND : code;
}

static int s_tap (feed_relay_t *self, dtkv_tap_step_t step, s_reply_t *reply)
{
    const int code = s_deliver (self, &step, step.group, (msgpack_slice_t){0});
    step.kind = reply ? DTKV_TAP_EXPLORE : DTKV_TAP_INSTALL;
    step.data = (msgpack_slice_t){0};
    return code ? code : s_call (self, step.group, step, reply);
}

// Tap a group for a path, and then, level by level, the groups that it mounts there.
static int s_explore (feed_relay_t *self, dtkv_tap_step_t step)
{
    dt_buffer_t level = {0}, next = {0};
    s_reply_t reply = {0};
    msgpack_write_bin (&next, step.path.data, (uint32_t) step.path.bytes);
    msgpack_write_uint (&next, step.group);
    int code = 0;
    for (int hops = 0; code == 0 && next.bytes > 0; hops++) {
        dtkv_buffer_set (&level, next.data, next.bytes);
        dt_buffer_clear (&next);
        code = hops < HOPS_MAX ? 0 : DTKV_BUSY;
        for (msgpack_cursor_t cursor = dtkv_cursor_of (level.data, level.bytes);
             code == 0 && msgpack_cursor_left (&cursor) > 0;) {
            step.path = msgpack_cursor_bytes (&cursor);
            step.group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
            code = cursor.rc == 0 ? s_tap (self, step, &reply) : DTKV_CLIENT_REQ_ERROR;
            dt_buffer_append (&next, reply.step.data.data, code ? 0 : reply.step.data.bytes);
        }
        step.above = DTKV_ABOVE_TAPPED;
    }
    dt_buffer_deinit (&level);
    dt_buffer_deinit (&next);
    dt_buffer_deinit (&reply.body);
    return code;
}

// --- tasks -----------------------------------------------------------------------------------------

static int s_run_delivery (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    dtkv_tap_step_t feed = *task;
    const int code = s_deliver (self, &feed, self->group, task->data);
    const bool is_too_big = code == -DT_ERR_TOO_BIG;
    if (is_too_big && !self->is_one_parcel) {
        self->shrinks += self->shrinks < SHRINKS_MAX;
        return code;
    }
    return code == DTKV_NOT_FOUND    ? s_settle (self, task, DTKV_TAP_END, false)
           : code == 0 || is_too_big ? s_settle (self, task, DTKV_TAP_DELIVERED, is_too_big)
                                     : code;
}

// Follow the mount points from this group to the topic. DTKV_NOT_FOUND: no group has it any more.
static int s_call_topic (feed_relay_t *self, dtkv_tap_step_t step, s_reply_t *reply)
{
    uint32_t group = self->group;
    for (int hops = 0; hops < HOPS_MAX; hops++) {
        const int code = s_call (self, group, step, reply);
        if (code == 0 && reply->step.code == DTKV_BUSY) {
            step.stamp = reply->step.stamp;
            continue;
        }
        if (code != DTKV_MOVED) {
            return code != 0 && s_is_gone (self, group) ? DTKV_NOT_FOUND : code;
        }
        msgpack_cursor_t cursor = dtkv_cursor_of (reply->body.data, reply->body.bytes);
        (void) msgpack_cursor_array (&cursor);
        (void) msgpack_cursor_bytes (&cursor);
        const uint32_t next = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        if (next == 0) { // This group gives no path away meanwhile, except by an unmount.
            return group == self->group ? DTKV_NOT_FOUND : DTKV_BUSY;
        }
        group = next;
    }
    return DTKV_BUSY;
}

static int s_run_request (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    dtkv_tap_step_t step = *task, before;
    const bool was_opened = dtkv_tap_step_read (&before, dtkv_slice_of (&self->result));
    step.kind = DTKV_TAP_OPEN;
    step.name.id = was_opened ? before.name.id : 0;
    s_reply_t reply = {0};
    int code = s_call_topic (self, step, &reply);
    const bool has_feed = code == 0 && reply.step.code == 0;
    if (code == 0 && !was_opened) {
        dtkv_buffer_set (&self->result, reply.body.data, reply.body.bytes);
        code = has_feed ? s_settle (self, task, DTKV_TAP_OPENED, false) : 0;
    }
    if (code == 0 && has_feed) {
        step = reply.step;
        step.group = self->group;
        step.path = task->name.source;
        code = s_explore (self, step);
    }
    dt_buffer_deinit (&reply.body);
    return code == 0 || code == DTKV_NOT_FOUND ? s_settle (self, task, DTKV_TAP_DONE, false) : code;
}

// The errand is dropped if its request no longer comes.
static int s_fail (feed_relay_t *self, const dtkv_tap_step_t *task, int code)
{
    const uint32_t waits_for = self->waits_for;
    (void) s_settle (self, task, DTKV_TAP_FAILED, false);
    self->waits_for = waits_for;
    return code;
}

// A busy source is never without parcels or holds, so this waits only for those that it finds first.
static int s_run_drain (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    s_reply_t reply = {0};
    dtkv_tap_step_t step = {.kind = DTKV_TAP_DRAIN, .name = task->name};
    int code, asks = 0;
    do {
        code = s_call (self, task->group, step, &reply);
    } while (code == 0 && reply.step.code == 1 && ++asks < ASKS_MAX);
    step.number = reply.step.number;
    dt_buffer_deinit (&reply.body);
    if (code == 0 && step.number != 0) {
        for (asks = 0;
             (code = s_call (self, task->group, step, NULL)) == DTKV_BUSY && asks < ASKS_MAX;
             asks++) {
        }
    }
    return code == 0 || s_is_gone (self, task->group) ? s_settle (self, task, DTKV_TAP_DONE, false)
                                                      : s_fail (self, task, code);
}

// A group that is gone, or whose leader is too old to tell, gives an empty reply.
static int s_inspect (feed_relay_t *self, dtkv_tap_step_t step, s_reply_t *reply)
{
    step.kind = DTKV_TAP_INSPECT;
    const int code = s_call (self, step.group, step, reply);
    return code == DTKV_CLIENT_REQ_ERROR || (code != 0 && s_is_gone (self, step.group)) ? 0 : code;
}

// Tap a part whose changes nobody has collected. Its tap rests first, so that it adds a reload message
// even if this leader stops half way.
static int s_recover_part (feed_relay_t *self, dtkv_tap_step_t step)
{
    dtkv_tap_step_t without_part = step;
    without_part.path = (msgpack_slice_t){0};
    const dtkv_tap_step_t rest = {.kind = DTKV_TAP_END, .name = step.name, .code = 1};
    int code = s_tap (self, without_part, NULL);
    code = code ? code : s_call (self, step.group, rest, NULL);
    return code ? code : s_explore (self, step);
}

// Look where a group's parts are now.
static int s_follow_parts (feed_relay_t *self, dtkv_tap_step_t step)
{
    const dtkv_tap_step_t asked = step;
    s_reply_t parts = {0};
    int code = s_inspect (self, step, &parts);
    msgpack_cursor_t cursor = dtkv_cursor_of (parts.step.data.data, parts.step.data.bytes);
    while (code == 0 && msgpack_cursor_left (&cursor) > 0) {
        s_reply_t part = {0};
        step.path = msgpack_cursor_bytes (&cursor);
        step.group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        code = cursor.rc == 0 ? s_inspect (self, step, &part) : DTKV_CLIENT_REQ_ERROR;
        if (code == 0 && part.step.code == 1) {
            self->has_found_part = true;
            code = s_recover_part (self, step);
        }
        dt_buffer_deinit (&part.body);
    }
    s_reply_t again = {0}; // A part may have moved on before its group was asked.
    code = code ? code : s_inspect (self, asked, &again);
    if (code == 0 && dtkv_slice_compare (parts.step.data, again.step.data) != 0) {
        code = DTKV_BUSY;
    }
    dt_buffer_deinit (&again.body);
    dt_buffer_deinit (&parts.body);
    return code;
}

// The parts of a resting tap are followed before it wakes, so that its reload message covers them.
static int s_prepare_waking (feed_relay_t *self, dtkv_tap_step_t step)
{
    s_reply_t reply = {0};
    step.path = (msgpack_slice_t){0};
    step.above = DTKV_ABOVE_UNCHANGED;
    const int code = s_inspect (self, step, &reply);
    const bool rests = reply.step.code == 1;
    dt_buffer_deinit (&reply.body);
    self->must_search |= rests || s_is_gone (self, step.group);
    return code == 0 && rests ? s_follow_parts (self, step) : code;
}

static int s_visit_groups (feed_relay_t *self, dtkv_tap_step_t step,
                           int (*visit) (feed_relay_t *, dtkv_tap_step_t))
{
    s_reply_t own = {0};
    step.group = self->group;
    int code = s_inspect (self, step, &own);
    msgpack_cursor_t groups = dtkv_cursor_of (own.step.path.data, own.step.path.bytes);
    while (code == 0 && groups.rc == 0 && msgpack_cursor_left (&groups) > 0) {
        step.group = (uint32_t) msgpack_cursor_uint_max (&groups, UINT32_MAX);
        code = visit (self, step);
    }
    dt_buffer_deinit (&own.body);
    return code;
}

static int s_run_handover (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    int code = s_prepare_waking (self, *task);
    if (code == 0) {
        code =
            self->errand == DTKV_ERRAND_MOUNT ? s_explore (self, *task) : s_tap (self, *task, NULL);
    }
    if (code == 0 || code == DTKV_NOT_FOUND) {
        return s_settle (self, task, code == 0 ? DTKV_TAP_DONE : DTKV_TAP_END, false);
    }
    return s_fail (self, task, code);
}

// A tap that rests is not handed over with a part that leaves. Any group may have that part's mount point.
// The search comes after the tap has woken, so that it does not wait for the other groups.
static int s_run_announcement (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    int code = self->has_ended ? 0 : s_prepare_waking (self, *task);
    if (code == 0) {
        dtkv_tap_step_t step = *task;
        step.kind = self->has_ended ? DTKV_TAP_END : DTKV_TAP_INSTALL;
        step.stamp = self->has_ended ? 0 : step.stamp;
        code = s_call (self, task->group, step, NULL);
        code = code != 0 && s_is_gone (self, task->group) ? 0 : code;
    }
    // No tap can begin to rest now. If a group of the feed is gone, any of them may have rested unseen.
    if (code == 0 && self->announcements == 1 && !self->has_ended) {
        code = s_visit_groups (self, *task, s_prepare_waking);
    }
    if (code == 0 && self->must_search) {
        code = s_visit_groups (self, *task, s_follow_parts);
        self->must_search = code != 0;
    }
    // The topic's own tap cannot rest, so a part that has come to it gets its reload message here.
    code = code ? code : s_settle (self, task, DTKV_TAP_DONE, self->has_found_part);
    self->has_found_part &= code != 0;
    return code;
}

static int s_run_wait (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    s_reply_t reply = {0};
    dtkv_tap_step_t step = *task;
    step.kind = DTKV_TAP_CONFIRM;
    const int code = s_call (self, task->group, step, &reply);
    const bool has_lost = code != 0 || reply.step.code == 1;
    dt_buffer_deinit (&reply.body);
    return code == 0 || s_is_gone (self, task->group)
               ? s_settle (self, task, DTKV_TAP_DONE, has_lost)
               : code;
}

static int s_run_verification (feed_relay_t *self, const dtkv_tap_step_t *task)
{
    dtkv_tap_step_t feed = *task, result = *task;
    const int code = s_deliver (self, &feed, self->group, (msgpack_slice_t){0});
    result.stamp = feed.number;
    return code == 0                ? s_settle (self, &result, DTKV_TAP_DONE, false)
           : code == DTKV_NOT_FOUND ? s_settle (self, task, DTKV_TAP_END, false)
                                    : code;
}

int feed_relay_run (feed_relay_t *self)
{
    static int (*const runners[]) (feed_relay_t *, const dtkv_tap_step_t *) = {
        [0] = s_run_delivery,
        [DTKV_ERRAND_OPEN] = s_run_request,
        [DTKV_ERRAND_MOVE] = s_run_handover,
        [DTKV_ERRAND_MOUNT] = s_run_handover,
        [DTKV_ERRAND_ANNOUNCE] = s_run_announcement,
        [DTKV_ERRAND_AWAIT] = s_run_wait,
        [DTKV_ERRAND_DRAIN] = s_run_drain,
        [DTKV_ERRAND_VERIFY] = s_run_verification,
    };
    dtkv_tap_step_t task;
    const bool is_sound = dtkv_tap_step_read (&task, dtkv_slice_of (&self->task));
    dt_assert (is_sound);
    return runners[self->errand](self, &task);
}
