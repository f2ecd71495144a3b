#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/topics/dtkv_publish.h"
#include "dtkv/core/modules/topics/dtkv_schedule_limit.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "raft/session/dtkv_cost.h"

enum {
    HOUR_MS = 3600 * 1000,
    RETRY_MS = 1000,         // While the zone's offsets are missing, or there is no space.
    RETRY_MS_MAX = 60000,    // The pauses grow to this, because each try adds to the log.
    WAKE_WORK = 3,           // Of finding the next occurrence, counted in removed keys.
    SEARCH_WORK = 16,        // The same for finding the last of those that were missed.
    NOTED_BYTES = 64 * 1024, // Requests note no further paths beyond this.
    PLANNED_MAX = 256,       // The leader checks so many schedules in one step,
    PLANNED_BYTES = 1 << 22, // and lets one entry rewrite values of about this size.
};

static dtkv_lifetime_t s_retry (uint64_t waited_ms, uint64_t now_ms)
{
    const uint64_t pause_ms = dtkv_least (RETRY_MS + waited_ms / 8, RETRY_MS_MAX);
    return (dtkv_lifetime_t){.ttl_ms = pause_ms, .deadline_ms = now_ms + pause_ms};
}

static dtkv_lifetime_t s_lifetime (const dtkv_schedule_t *schedule, uint64_t wall_ms,
                                   uint64_t now_ms)
{
    const uint64_t next_ms = dtkv_schedule_next_ms (schedule);
    const uint64_t longest_ms =
        dtkv_zone_is_utc (schedule->zone_name) ? DTKV_TTL_MS_MAX : HOUR_MS - wall_ms % HOUR_MS;
    if (next_ms == 0) {
        return s_retry (dtkv_left (wall_ms, (uint64_t) schedule->after_s * 1000), now_ms);
    }
    const uint64_t left_ms = dtkv_left (next_ms, wall_ms);
    return (dtkv_lifetime_t){.ttl_ms = dtkv_most (dtkv_least (left_ms, longest_ms), 1),
                             .deadline_ms =
                                 DTKV_DEADLINE_WALL +
                                 (left_ms > longest_ms ? wall_ms + longest_ms : next_ms)};
}

int dtkv_schedule_begin (dtkv_context_t *context, const dtkv_request_t *request,
                         const dtkv_node_t *old, dt_buffer_t *value, dtkv_lifetime_t *lifetime)
{
    if (!context->has_wall_timers) {
        return DTKV_CLIENT_REQ_ERROR; // As in older releases. No leader proposes such a request.
    }
    dtkv_schedule_t schedule, replaced;
    const int code = dtkv_schedule_init (&schedule, request->publish.cron, request->publish.zone,
                                         context->change.wall_ms, context->why);
    if (code) {
        return code;
    }
    msgpack_cursor_t messages = request->items;
    for (uint64_t i = 0; i < request->publish.count; i++) {
        if (!dtkv_schedule_takes_message (&messages)) {
            return dtkv_refuse (context->why, DTKV_INVALID_VALUE,
                                "a schedule adds the headers schedule, occurrence and "
                                "missed-since, so its messages must not have them, and must leave "
                                "room for %d headers and %d bytes",
                                DTKV_SCHEDULE_HEADERS, DTKV_SCHEDULE_HEADER_BYTES);
        }
    }
    if (old && dtkv_schedule_read (&replaced, old)) {
        dtkv_schedule_succeed (&schedule, &replaced);
    }
    dtkv_schedule_write (&schedule, value);
    *lifetime = s_lifetime (&schedule, context->change.wall_ms, context->now_ms);
    context->tree->temporaries.had_schedule = true;
    return 0;
}

bool dtkv_schedule_is_any (const dtkv_tree_t *tree)
{
    const dtkv_temporaries_t *all = &tree->temporaries;
    for (int kind = DTKV_EXPIRY_WALL_TIMERS; all->had_schedule && kind != DTKV_EXPIRY_KEYS;
         kind--) {
        for (uint32_t i = 0; i < dtkv_deadlines_count (&all->deadlines[kind]); i++) {
            const dtkv_temporary_t *timer = dtkv_deadlines_at (&all->deadlines[kind], i);
            if (dtkv_temporaries_is_in_tree (all, timer) && dtkv_node_is_schedule (timer->node)) {
                return true;
            }
        }
    }
    return false;
}

static void s_note (dtkv_tree_t *tree, const dtkv_path_t *path)
{
    msgpack_write_bin (&tree->topics->zones_to_check, path->data, path->bytes);
}

void dtkv_schedule_note (dtkv_tree_t *tree, const dtkv_path_t *path)
{
    if (tree->topics->zones_to_check.bytes < NOTED_BYTES) {
        s_note (tree, path);
    }
}

// The timer keeps its messages and its principal.
static void s_store (dtkv_tree_t *tree, dtkv_node_t *timer, const dtkv_path_t *path,
                     const dtkv_schedule_t *schedule, const dtkv_change_t *change, uint64_t now_ms)
{
    const dtkv_lifetime_t lifetime = s_lifetime (schedule, change->wall_ms, now_ms);
    const msgpack_slice_t messages = dtkv_timer_batch (timer);
    dt_buffer_t value = {0};
    dtkv_schedule_write (schedule, &value);
    dt_buffer_append (&value, messages.data, messages.bytes);
    dtkv_tree_overwrite_for (tree, &(dtkv_change_t){change->index, change->wall_ms, timer->writer},
                             timer, path, value.data, value.bytes, &lifetime);
    dt_buffer_deinit (&value);
}

// A timer that fires once may exceed the topic's limits. A schedule would do so without end.
// `why` may be NULL.
static bool s_has_space (const dtkv_tree_t *tree, const dtkv_node_t *timer, const dtkv_path_t *path,
                         dt_buffer_t *why)
{
    const dtkv_path_t timers = dtkv_path_parent (path);
    dtkv_request_t request = {.path = dtkv_path_parent (&timers)};
    msgpack_cursor_t messages;
    request.publish.count = dtkv_timer_messages (timer, &messages);
    request.publish.bytes = msgpack_cursor_left (&messages);
    const dtkv_topic_t *topic =
        dtkv_topics_find (tree->topics, request.path.data, request.path.bytes);
    dt_assert (topic);
    const dtkv_context_t context = {.tree = (dtkv_tree_t *) tree, .why = why}; // It only reads.
    return dtkv_publish_judge (&context, topic, &request) == 0;
}

// The result borrows from `text`.
static dtkv_path_t s_path (const dtkv_node_t *timer, dt_buffer_t *text)
{
    dtkv_path_t path;
    dt_buffer_clear (text);
    dtkv_node_path (timer, text);
    const int code = dtkv_path_parse (&path, text->data, text->bytes, &DTKV_LIMITS_WIDEST);
    dt_assert (code == 0);
    return path;
}

// Let an occurrence stand for all that are due.
static void s_merge_due (dtkv_schedule_t *schedule, uint64_t wall_ms, dtkv_occurrence_t *occurrence)
{
    const int64_t since_s =
        occurrence->missed_since_s ? occurrence->missed_since_s : occurrence->time_s;
    while (dtkv_schedule_advance (schedule, wall_ms, occurrence)) {
        occurrence->missed_since_s = since_s;
    }
}

uint64_t dtkv_schedule_wake (dtkv_tree_t *tree, dtkv_node_t *timer, const dtkv_change_t *change,
                             uint64_t now_ms)
{
    dtkv_schedule_t schedule;
    const bool is_read = dtkv_schedule_read (&schedule, timer);
    dt_assert (is_read);
    dt_buffer_t text = {0};
    const dtkv_path_t path = s_path (timer, &text);
    const int64_t after_s = schedule.after_s;
    dtkv_occurrence_t occurrence = {0};
    const bool is_due = dtkv_schedule_advance (&schedule, change->wall_ms, &occurrence);
    if (is_due && dtkv_schedule_is_paused (tree, timer)) {
        s_merge_due (&schedule, change->wall_ms, &occurrence);
    }
    const bool waits =
        is_due && (tree->topics->is_disk_low || !s_has_space (tree, timer, &path, NULL));
    if (waits || !dtkv_zone_is_utc (schedule.zone_name)) {
        s_note (tree, &path);
    }
    uint64_t work = WAKE_WORK + (occurrence.missed_since_s ? SEARCH_WORK : 0);
    if (is_due && !waits) {
        const dtkv_topic_now_t now = {change->wall_ms, now_ms};
        work += dtkv_timer_fire (tree, timer, &occurrence, now);
        dtkv_schedule_count (tree, timer, &path, occurrence, now);
    }
    if (waits) {
        tree->topics->schedule_waits++;
        const int64_t since_s =
            occurrence.missed_since_s ? occurrence.missed_since_s : occurrence.time_s;
        const dtkv_lifetime_t lifetime =
            s_retry (dtkv_left (change->wall_ms, (uint64_t) since_s * 1000), now_ms);
        dtkv_tree_renew (tree, change, timer, &path, &lifetime);
    } else if (schedule.after_s != after_s) {
        s_store (tree, timer, &path, &schedule, change, now_ms);
    } else {
        dt_assert (!is_due);
        const dtkv_lifetime_t lifetime = s_lifetime (&schedule, change->wall_ms, now_ms);
        dtkv_tree_renew (tree, change, timer, &path, &lifetime);
    }
    dt_buffer_deinit (&text);
    return work;
}

// The result does not depend on the order of the deadlines, which differs between replicas. A schedule
// whose deadline is not by the wall clock wakes up anyway.
bool dtkv_schedule_rewind_all (dtkv_tree_t *tree, msgpack_slice_t payload,
                               const dtkv_change_t *change, uint64_t now_ms)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (payload.data, payload.bytes);
    if (!msgpack_cursor_take_nil (&cursor)) {
        return false;
    }
    const dtkv_deadlines_t *timers = &tree->temporaries.deadlines[DTKV_EXPIRY_WALL_TIMERS];
    dt_buffer_t found = {0}, text = {0};
    for (uint32_t i = 0; i < dtkv_deadlines_count (timers); i++) {
        const dtkv_temporary_t *timer = dtkv_deadlines_at (timers, i);
        dtkv_schedule_t schedule;
        raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
        if (dtkv_temporaries_is_in_tree (&tree->temporaries, timer) &&
            dtkv_schedule_read (&schedule, timer->node) &&
            dtkv_schedule_is_ahead (&schedule, change->wall_ms)) {
            dt_buffer_append (&found, &timer->node, sizeof timer->node);
        }
    }
    dtkv_node_t *const *nodes = (const void *) found.data;
    for (size_t i = 0; i < found.bytes / sizeof *nodes; i++) {
        const dtkv_path_t path = s_path (nodes[i], &text);
        dtkv_tree_renew (tree, change, nodes[i], &path,
                         &(dtkv_lifetime_t){.ttl_ms = 1, .deadline_ms = now_ms + 1});
        raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
    }
    dt_buffer_deinit (&found);
    dt_buffer_deinit (&text);
    return true;
}

// --- zones ---------------------------------------------------------------------------------------

typedef struct {
    const dtkv_zones_t *zones;
    msgpack_slice_t unknown;
} s_search_t;

// Transactions nest only as deep as the decoder lets them.
static void s_search (void *context, uint16_t operation, msgpack_slice_t body)
{
    s_search_t *self = context;
    dtkv_request_t request;
    dtkv_zone_t zone;
    dtkv_request_unguard (&operation, &body);
    // However a transaction encodes the number of timer_set, that byte is in it.
    const bool may_set = operation == PROTOCOL_TRANSACTION
                             ? memchr (body.data, PROTOCOL_TIMER_SET, body.bytes) != NULL
                             : operation == PROTOCOL_TIMER_SET;
    if (!may_set || self->unknown.data ||
        dtkv_request_decode (&request, operation, body.data, body.bytes, &DTKV_LIMITS_WIDEST)) {
        return;
    }
    if (operation == PROTOCOL_TRANSACTION) {
        dtkv_transaction_visit (request.items, NULL, s_search, self);
    } else if (!dtkv_zone_is_utc (request.publish.zone) &&
               !dtkv_zone_look_up (&zone, self->zones, request.publish.zone, 0)) {
        self->unknown = request.publish.zone;
    }
}

msgpack_slice_t dtkv_schedule_unknown_zone (const dtkv_zones_t *zones, uint16_t operation,
                                            msgpack_slice_t body)
{
    s_search_t search = {.zones = zones};
    s_search (&search, operation, body);
    return search.unknown;
}

// The schedule at a path; or NULL.
static dtkv_node_t *s_find (const dtkv_tree_t *tree, msgpack_slice_t path,
                            dtkv_schedule_t *schedule)
{
    dtkv_node_t *timer = dtkv_tree_find (tree, path.data, path.bytes);
    return timer && dtkv_node_is_timer (timer) && !dtkv_hidden_has (&tree->hidden, timer) &&
                   dtkv_schedule_read (schedule, timer)
               ? timer
               : NULL;
}

// A disk that is nearly full has its own warning.
static void s_warn_if_full (const dtkv_tree_t *tree, const dtkv_node_t *timer, dt_buffer_t *warning)
{
    dt_buffer_t text = {0}, why = {0};
    const dtkv_path_t path = s_path (timer, &text);
    if (!s_has_space (tree, timer, &path, &why)) {
        dt_buffer_printf (warning, "the schedule ");
        dt_escape (warning, path.data, path.bytes, "");
        dt_buffer_printf (warning, " waits: %s",
                          why.bytes > 0 ? (const char *) why.data : "no space");
    }
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&why);
}

static void s_warn_of_zone (msgpack_slice_t name, dt_buffer_t *warning)
{
    dt_buffer_clear (warning);
    dt_buffer_printf (warning, "a schedule has the time zone ");
    dt_escape (warning, name.data, name.bytes, "");
    dt_buffer_printf (warning, ", which this node does not know; install the package tzdata. Until "
                               "then, the schedule keeps the offsets that it has from an earlier "
                               "leader, or waits if it has none");
}

void dtkv_schedule_plan_zones (const dtkv_tree_t *tree, dt_buffer_t *payload, dt_buffer_t *warning)
{
    dt_buffer_t *noted = &tree->topics->zones_to_check;
    msgpack_cursor_t paths = dtkv_cursor_of (noted->data, noted->bytes);
    for (size_t count = 0, bytes = 0;
         msgpack_cursor_left (&paths) > 0 && count < PLANNED_MAX && bytes < PLANNED_BYTES;
         count++) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&paths);
        dtkv_schedule_t schedule;
        dtkv_zone_t zone;
        const dtkv_node_t *timer = s_find (tree, path, &schedule);
        if (timer && warning->bytes == 0 && dtkv_node_expiry (timer) == DTKV_EXPIRY_TIMERS) {
            s_warn_if_full (tree, timer, warning);
        }
        if (!timer || dtkv_zone_is_utc (schedule.zone_name)) {
            continue;
        }
        if (!dtkv_zone_look_up (&zone, &tree->topics->zones, schedule.zone_name,
                                timer->modify_ms)) {
            s_warn_of_zone (schedule.zone_name, warning);
        } else if (zone.count != schedule.zone.count ||
                   memcmp (zone.periods, schedule.zone.periods,
                           zone.count * sizeof *zone.periods) != 0) {
            msgpack_write_bin (payload, path.data, (uint32_t) path.bytes);
            msgpack_write_bin (payload, schedule.zone_name.data,
                               (uint32_t) schedule.zone_name.bytes);
            dtkv_zone_write (&zone, payload);
            bytes += timer->value_bytes;
        }
    }
    dt_assert (paths.rc == 0);
    noted->bytes = msgpack_cursor_left (&paths);
    if (noted->bytes > 0) {
        memmove (noted->data, paths.place, noted->bytes);
    }
    dt_buffer_append (payload, tree->topics->pauses.data, tree->topics->pauses.bytes);
    dt_buffer_clear (&tree->topics->pauses);
}

static bool s_pause (dtkv_tree_t *tree, msgpack_slice_t text, msgpack_cursor_t *cursor,
                     const dtkv_change_t *change, uint64_t now_ms)
{
    const uint64_t until_ms = msgpack_cursor_uint_max (cursor, now_ms + DTKV_TTL_MS_MAX);
    dtkv_path_t path;
    if (cursor->rc != 0 || dtkv_path_parse (&path, text.data, text.bytes, &DTKV_LIMITS_WIDEST)) {
        return false;
    }
    dtkv_schedule_t schedule;
    dtkv_node_t *timer = s_find (tree, text, &schedule);
    if (timer && !dtkv_claims_keep_node (tree, timer)) {
        dtkv_schedule_pause (tree, timer, &path, until_ms, change, now_ms);
    }
    return true;
}

bool dtkv_schedule_set_zones (dtkv_tree_t *tree, msgpack_slice_t payload,
                              const dtkv_change_t *change, uint64_t now_ms)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (payload.data, payload.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t text = msgpack_cursor_bytes (&cursor);
        if (tree->has_timer_turns && msgpack_cursor_take_nil (&cursor)) {
            if (!s_pause (tree, text, &cursor, change, now_ms)) {
                return false;
            }
            continue;
        }
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        dtkv_zone_t zone;
        dtkv_zone_read (&zone, &cursor);
        dtkv_path_t path;
        if (cursor.rc != 0 || zone.count == 0 ||
            dtkv_path_parse (&path, text.data, text.bytes, &DTKV_LIMITS_WIDEST) != 0) {
            return false;
        }
        dtkv_schedule_t schedule;
        dtkv_node_t *timer = s_find (tree, text, &schedule);
        if (timer && !dtkv_zone_is_utc (name) &&
            dtkv_slice_compare (name, schedule.zone_name) == 0 &&
            !dtkv_claims_keep_node (tree, timer)) {
            dtkv_schedule_set_zone (&schedule, &zone);
            s_store (tree, timer, &path, &schedule, change, now_ms);
        }
    }
    return true;
}
