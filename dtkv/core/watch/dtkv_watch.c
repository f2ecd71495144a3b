#include "dtkv/core/watch/dtkv_watch.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/watch/dtkv_watch_body.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    TURN_COST = 256,          // Of the budget, for a stream's turn or tick, even if it does nothing.
    ITEM_COST = 1024,         // For a watch that is added or removed, or a stream that is listed,
    NAME_BYTE_COST = 2,       // and for each byte of a new watch's path and range.
    UNHEARD_MAX = 1024,       // Blocks are taken until this many events wait to be heard.
    LIST_MAX = 10000,         // streams watch_list shows
    MODEST_PART = 10,         // A client with less than this part of a limit may exceed the limit,
    EXCESS_PART = 4,          // by this part.
};

dtkv_watches_t *dtkv_watches_new (const dtkv_watches_options_t *options, uint64_t seed)
{
    dtkv_watches_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    watch_view_clear (&self->view);
    watch_registry_init (&self->registry, seed, options->pool);
    return self;
}

void dtkv_watches_release (dtkv_watches_t *self)
{
    dt_assert (self->registry.streams.count == 0);
    for (watch_stream_t *stream; (stream = watch_stream_find_closed (&self->registry));) {
        watch_stream_destroy (&self->registry, &stream);
    }
    watch_view_clear (&self->view);
    dtkv_watch_query_destroy (&self->answer);
    dt_buffer_deinit (&self->items);
    dt_buffer_deinit (&self->body);
    self->heard = 0;
    self->round.is_open = false;
    self->is_asking = false;
}

void dtkv_watches_destroy (dtkv_watches_t **self_p)
{
    dtkv_watches_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    while (self->registry.tick_first) {
        watch_stream_t *stream = self->registry.tick_first;
        watch_stream_destroy (&self->registry, &stream);
    }
    dtkv_watches_release (self);
    watch_registry_deinit (&self->registry);
    free (self);
}

// --- requests, carried out -----------------------------------------------------------------------

static int s_nil (dt_buffer_t *reply, int code)
{
    msgpack_write_nil (reply);
    return code;
}

void watch_spend (dtkv_watches_t *self, size_t cost)
{
    self->budget -= (int64_t) cost;
    if (self->budget < 0 && self->pause) {
        self->pause ();
        self->budget = WATCH_CALL_BUDGET;
    }
}

// The number of the client that a new stream counts for.
static uint64_t s_owner (const dtkv_watches_t *self, const dtkv_watch_client_t *client)
{
    const dtkv_access_t *access = &self->view.access;
    const dtkv_watch_pool_t *pool = self->options.pool;
    const uint64_t seed = pool ? pool->seed : self->registry.seed;
    if (access->in_force) {
        // A principal's number differs from group to group; its name does not.
        const dtkv_principal_t *principal = dtkv_access_who (access, client->who);
        return dt_hash64 (principal->name, principal->name_bytes, seed) +
               (principal->number == DTKV_ACCESS_LOCAL);
    }
    return pool ? pool->connection (pool, client->data, client->bytes)
                : dt_hash64 (client->data, client->bytes, ~seed);
}

// Whether a client that has `own` of all `total` streams or watches must not add another.
static bool s_is_full (uint64_t own, uint64_t total, uint64_t limit)
{
    return total >= limit + (own < limit / MODEST_PART ? limit / EXCESS_PART : 0);
}

static int s_open (dtkv_watches_t *self, const dtkv_watch_client_t *client, uint64_t request_id,
                   uint64_t window_bytes, dt_buffer_t *reply)
{
    watch_stream_t *stream = watch_stream_new (&self->registry, self->last_stream + 1, client->data,
                                               client->bytes, s_owner (self, client));
    const bool is_full = s_is_full (stream->owner->streams - 1, self->registry.streams.count - 1,
                                    self->options.streams_max);
    self->why = is_full ? "this node has reached its limit of watch streams for the group; close "
                          "some, watch a common parent directory, or use another node"
                        : watch_stream_charge (stream, watch_stream_bytes (stream));
    if (self->why) {
        watch_stream_destroy (&self->registry, &stream);
        return s_nil (reply, DTKV_TOO_MANY_WATCHES);
    }
    self->last_stream++;
    stream->request_id = request_id;
    stream->who = client->who;
    stream->window_bytes = window_bytes == 0 ? DTKV_WATCH_WINDOW_BYTES
                           : window_bytes > DTKV_WATCH_WINDOW_BYTES_MAX
                               ? DTKV_WATCH_WINDOW_BYTES_MAX
                               : window_bytes;
    stream->seen = self->view.applied;
    stream->heard_ms = stream->pushed_ms = self->now_ms;
    watch_stream_set_tick (&self->registry, stream, self->now_ms + DTKV_WATCH_PROGRESS_MS);
    msgpack_write_array (reply, 3);
    msgpack_write_uint (reply, 0);
    msgpack_write_uint (reply, stream->id);
    msgpack_write_uint (reply, DTKV_WATCH_KEEPALIVE_MS);
    return DTKV_SUCCESS;
}

static uint32_t s_same (const dtkv_watches_t *self, const watch_stream_t *stream,
                        const watch_wanted_t *wanted)
{
    uint32_t count = 0;
    const msgpack_slice_t *path = &wanted->path;
    const watch_place_t *place =
        wanted->ranged
            ? watch_place_find_range (&self->registry, path->data, path->bytes, &wanted->range)
            : watch_place_find (&self->registry, path->data, path->bytes);
    watch_t *watch = place ? watch_on_place (&self->registry, stream, place, NULL) : NULL;
    for (; watch; watch = watch_on_place (&self->registry, stream, place, watch)) {
        count++;
    }
    return count;
}

// The mount point behind which the watched path lives; NULL: it lives here.
static const dtkv_mount_t *s_mount (const dtkv_watches_t *self, const watch_wanted_t *wanted)
{
    return dtkv_mounts_above (&self->view.mounts, wanted->path.data,
                              wanted->path.bytes);
}

// Where a watch begins, given the moves of subtrees since its after-index.
typedef struct {
    uint64_t after;             // Its after-index, in this group's history.
    uint64_t oldest;            // The lowest after-index that is accepted for it.
    const dtkv_switch_t *until; // It gets the changes before the subtree left; or NULL.
} s_start_t;

static s_start_t s_find_start (const dtkv_watches_t *self, const watch_stream_t *stream,
                               const watch_wanted_t *wanted)
{
    const dtkv_switches_t *switches = &self->view.switches;
    const msgpack_slice_t path = wanted->path;
    const watch_asked_t asked = {stream->who, path, wanted->after,
                                 wanted->filters & WATCH_FILTER_PREVIOUS};
    s_start_t start = {wanted->after, watch_view_oldest (&self->view, &asked), NULL};
    uint32_t i = dtkv_switches_start (switches, path.data, path.bytes, start.after);
    for (; i < switches->count && !start.until; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        const bool covers = dtkv_switch_covers (moved, path.data, path.bytes);
        if (moved->index <= start.after) {
            continue;
        }
        if (covers && dtkv_switch_translates (moved, start.after) &&
            !dtkv_switch_joins (moved, path.data, path.bytes)) {
            start.after = dt_planted (DT_PLANTED_SUBTREE_WATCH_SKIPS)
                              ? self->view.applied
                              : moved->index;
        } else if (covers && !moved->is_arrival && wanted->resumes && start.after >= start.oldest) {
            start.until = moved;
        } else if (covers || (!wanted->reports_moves &&
                              watch_spans_switch (moved, path, wanted->depth,
                                                  wanted->ranged ? &wanted->range : NULL))) {
            start.oldest = moved->index > start.oldest ? moved->index : start.oldest;
        }
    }
    return start;
}

// Why a watch cannot be added; 0: it can. `start` is zero unless the watch has an after-index.
static int s_refusal (const dtkv_watches_t *self, const watch_stream_t *stream,
                      const watch_wanted_t *wanted, const s_start_t *start)
{
    dtkv_path_t path;
    int code = dtkv_path_parse (&path, wanted->path.data, wanted->path.bytes,
                                &self->view.limits);
    if (!code && (wanted->range.from.bytes > DTKV_KEY_BYTES_CEILING ||
                  wanted->range.to.bytes > DTKV_KEY_BYTES_CEILING)) {
        code = DTKV_KEY_TOO_LONG;
    }
    if (code) {
        return code;
    }
    if (watch_find (&self->registry, stream, wanted->id)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    // A second watch could rewind the stream while it is paused within an entry.
    if (stream->first && (wanted->pieces || stream->first->pieces)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (wanted->parts.bytes > 0 && (!wanted->pieces || wanted->reports_moves)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (!watch_may (self, stream->who, wanted->filters, wanted->path.data, wanted->path.bytes)) {
        return DTKV_DENIED;
    }
    if (wanted->parts.bytes > 0) {
        return 0;
    }
    if (!start->until && s_mount (self, wanted)) {
        return DTKV_MOVED;
    }
    return start->after < start->oldest ? DTKV_COMPACTED : 0;
}

// Charge the stream for a new watch. Returns NULL, or which limit prevents that.
static const char *s_charge (const dtkv_watches_t *self, watch_stream_t *stream,
                             const watch_wanted_t *wanted)
{
    if (s_is_full (stream->owner->watches, self->registry.watches.count,
                   self->options.watches_max)) {
        return "this node has reached watches-max for the group; close some watches, or raise the "
               "setting";
    }
    if (s_same (self, stream, wanted) >= DTKV_WATCH_SAME_MAX) {
        return "the stream has reached its limit of watches on one path; use another stream";
    }
    const char *refusal = wanted->initial ? watch_stream_charge_paging (stream) : NULL;
    const size_t bytes = watch_bytes (wanted->path.bytes, wanted->ranged ? &wanted->range : NULL);
    return refusal ? refusal : watch_stream_charge (stream, bytes);
}

// Entries may have been applied that nobody of this stream was told of.
static void s_go_back (dtkv_watches_t *self, watch_stream_t *stream, uint64_t after)
{
    if (after < self->view.applied) {
        watch_rewind (self, stream, dtkv_history_find (&self->view.mirror.history, after));
    }
}

// Give a new watch its parts, and let it begin where they do. Returns 0 or the code that refuses it.
static int s_add_parts (dtkv_watches_t *self, watch_t *watch, const watch_wanted_t *wanted,
                        s_start_t *start)
{
    watch_stream_t *stream = watch->stream;
    const bool resumes = wanted->has_after && !wanted->initial;
    stream->parts = watch_parts_new (wanted->parts, wanted->path, self->view.group);
    if (!stream->parts) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    start->oldest = dtkv_history_oldest_watch (&self->view.mirror.history);
    const int code = watch_begin_parts (self, watch, resumes ? &wanted->after : NULL);
    if (code) {
        return code;
    }
    const size_t bytes = watch_parts_bytes (stream->parts);
    if ((self->why = watch_stream_charge (stream, bytes))) {
        return DTKV_TOO_MANY_WATCHES;
    }
    stream->parts->charged = bytes;
    (void) watch_parts_page_from (stream->parts, 0);
    watch->after = wanted->initial ? 0 : stream->parts->start;
    s_go_back (self, stream, stream->parts->start);
    // Another stream of the client may wait until this one has caught up.
    if (stream->parts->count > 1 || !stream->parts->items->is_top ||
        stream->parts->items->is_news) {
        stream->asked = true;
        watch_stream_set_ready (&self->registry, stream, true);
    }
    return 0;
}

static int s_add_one (dtkv_watches_t *self, watch_stream_t *stream, const watch_wanted_t *wanted,
                      s_start_t *start)
{
    int code = s_refusal (self, stream, wanted, start);
    if (code) {
        return code;
    }
    const char *refusal = s_charge (self, stream, wanted);
    if (refusal) {
        self->why = refusal;
        return DTKV_TOO_MANY_WATCHES;
    }
    uint64_t applied = self->view.applied;
    watch_t like = {
        .id = wanted->id,
        .after = wanted->initial     ? 0
                 : wanted->has_after ? start->after
                                     : applied,
        .depth = (uint8_t) wanted->depth,
        .filters = (uint8_t) wanted->filters,
        .latest = wanted->mode == 1,
        .falls_back = wanted->overflow == 1,
        .follows = wanted->follows,
        .reports_moves = wanted->reports_moves,
        .pieces = wanted->pieces,
    };
    if (dt_planted (DT_PLANTED_WATCH_RESUME_REPEATS) && wanted->has_after && like.after) {
        like.after--;
    }
    if (!wanted->initial && wanted->parts.bytes == 0) {
        s_go_back (self, stream, like.after);
    }
    watch_t *watch = watch_new (&self->registry, stream, wanted->path.data, wanted->path.bytes,
                                wanted->ranged ? &wanted->range : NULL, &like);
    code = wanted->parts.bytes > 0 ? s_add_parts (self, watch, wanted, start) : 0;
    if (!code && !start->until && watch_is_blind (self, watch)) {
        self->why = "the watch would miss the subtrees that are mounted below its path. Its client "
                    "sends neither `parts` nor `moves`, or " DT_TOO_OLD;
        code = DTKV_SPANS_GROUPS;
    }
    if (code) {
        watch_destroy (&self->registry, &watch);
        return code;
    }
    stream->has_had_watch = true;
    if (start->until) {
        watch_stop_at_switch (self, watch, start->until);
    }
    if (wanted->initial) {
        watch_set_paging (watch, true);
        watch_stream_set_ready (&self->registry, stream, true);
    } else if (watch->after < applied) {
        watch_set_replaying (watch, true);
    }
    return DTKV_SUCCESS;
}

static int s_add (dtkv_watches_t *self, watch_stream_t *stream, watch_body_t *body, dt_buffer_t *reply)
{
    if (stream->open_entry != 0 && stream->mid_entry && body->may_rewind) {
        self->why = "the stream is in the middle of a large log entry; acknowledge its pushes and "
                    "try again";
        return s_nil (reply, DT_ERR_BUSY);
    }
    if (body->count == 0) {
        stream->asked = true;
        watch_stream_set_ready (&self->registry, stream, true);
    }
    const size_t reply_bytes = reply->bytes;
    msgpack_write_array (reply, body->count);
    for (uint32_t i = 0; i < body->count; i++) {
        watch_wanted_t wanted;
        watch_wanted_read (&body->watches, &wanted);
        s_start_t start = wanted.has_after && !wanted.initial && wanted.parts.bytes == 0
                              ? s_find_start (self, stream, &wanted)
                              : (s_start_t){0};
        int code = s_add_one (self, stream, &wanted, &start);
        watch_spend (self, ITEM_COST + NAME_BYTE_COST * (wanted.path.bytes + wanted.range.from.bytes +
                                                         wanted.range.to.bytes));
        if (code == DTKV_SPANS_GROUPS && body->count == 1) { // Clients show only a request's text.
            reply->bytes = reply_bytes;
            return s_nil (reply, DTKV_CLIENT_REQ_ERROR);
        }
        const dtkv_mount_t *mount = code == DTKV_MOVED ? s_mount (self, &wanted) : NULL;
        const bool has_parts = code == DTKV_SUCCESS && stream->parts;
        msgpack_write_array (reply, mount || has_parts ? 5 : code == DTKV_COMPACTED ? 3 : 2);
        msgpack_write_uint (reply, wanted.id);
        msgpack_write_uint (reply, (uint64_t) code);
        if (code == DTKV_COMPACTED) {
            msgpack_write_uint (reply, start.oldest);
        }
        if (has_parts) {
            msgpack_write_uint (reply, 0);
            msgpack_write_uint (reply, self->view.group);
            watch_parts_write_news (stream->parts, reply);
        }
        if (mount) { // the same places as in the push that says so later
            msgpack_write_uint (reply, 0);
            msgpack_write_bin (reply, mount->path, mount->path_bytes);
            msgpack_write_uint (reply, mount->group);
        }
    }
    return DTKV_SUCCESS;
}

static int s_remove (dtkv_watches_t *self, watch_stream_t *stream, watch_body_t *body,
                     dt_buffer_t *reply)
{
    if (body->all) {
        watch_stream_close (&self->registry, stream);
        watch_sweep_closed (self, stream);
    }
    for (uint32_t i = 0; i < body->count; i++) {
        uint32_t id = (uint32_t) msgpack_cursor_uint (&body->watches);
        watch_t *watch = watch_find (&self->registry, stream, id);
        if (watch) {
            watch_destroy (&self->registry, &watch);
            watch_spend (self, ITEM_COST);
        }
    }
    return s_nil (reply, DTKV_SUCCESS);
}

static int s_ack (dtkv_watches_t *self, watch_stream_t *stream, uint64_t seq, dt_buffer_t *reply)
{
    if (seq > stream->seq) {
        return s_nil (reply, DTKV_CLIENT_REQ_ERROR);
    }
    if (seq > stream->acked) {
        stream->acked = seq;
        stream->acked_bytes = stream->totals[seq % WATCH_UNACKED_MAX];
        watch_stream_set_ready (&self->registry, stream, true);
    }
    return s_nil (reply, DTKV_SUCCESS);
}

// Append the name of a stream's client, and the bytes that the client holds in all groups.
static void s_write_owner (const dtkv_watches_t *self, const watch_stream_t *stream,
                           dt_buffer_t *reply)
{
    const dtkv_access_t *access = &self->view.access;
    const uint64_t number = stream->owner->link.hash;
    dtkv_watch_pool_t *pool = self->options.pool;
    if (access->in_force) {
        const dtkv_principal_t *principal = dtkv_access_who (access, stream->who);
        msgpack_write_bin (reply, principal->name, principal->name_bytes);
    } else {
        char name[32];
        int bytes = snprintf (name, sizeof name, "connection-%08x", (unsigned) (number >> 32));
        msgpack_write_bin (reply, name, (uint32_t) bytes);
    }
    msgpack_write_uint (reply, pool ? pool->held (pool, number) : 0);
}

static int s_list (dtkv_watches_t *self, dt_buffer_t *reply)
{
    uint64_t count = self->registry.streams.count;
    uint64_t applied = self->view.applied;
    count = count < LIST_MAX ? count : LIST_MAX;
    msgpack_write_array (reply, (uint32_t) count);
    const watch_stream_t *stream = self->registry.tick_first;
    for (uint64_t i = 0; i < count; i++, stream = stream->tick_next) {
        bool behind = stream->scanning || stream->pending_count || stream->paging;
        msgpack_write_array (reply, 9);
        msgpack_write_uint (reply, stream->id);
        msgpack_write_uint (reply, stream->count);
        msgpack_write_uint (reply, stream->seq);
        msgpack_write_uint (reply, stream->acked);
        msgpack_write_uint (reply, stream->sent_bytes - stream->acked_bytes);
        msgpack_write_uint (reply, behind ? applied - stream->seen : 0);
        msgpack_write_uint (reply, stream->charged);
        s_write_owner (self, stream, reply);
        watch_spend (self, ITEM_COST);
    }
    return DTKV_SUCCESS;
}

// May he ask about streams at all? What he may watch is judged watch by watch.
static int s_judge (const dtkv_watches_t *self, uint64_t who, uint32_t operation)
{
    const dtkv_access_t *access = &self->view.access;
    const dtkv_principal_t *principal = dtkv_access_who (access, who);
    bool lists = operation == PROTOCOL_WATCH_LIST;
    if (!access->in_force) {
        return 0;
    }
    bool may = lists ? dtkv_access_may (access, principal, PROTOCOL_RIGHT_OPERATE, NULL, 0)
                     : dtkv_access_may_anything (principal);
    return may ? 0 : DTKV_DENIED;
}

int dtkv_watches_request (dtkv_watches_t *self, const dtkv_watch_client_t *client,
                          uint64_t request_id, uint32_t operation, const void *body, size_t bytes,
                          uint64_t now_ms, dt_buffer_t *reply)
{
    dt_assert (!dtkv_watches_is_busy (self));
    watch_body_t read;
    self->now_ms = now_ms;
    self->why = NULL;
    self->budget = WATCH_CALL_BUDGET;
    int code = watch_body_read (&read, operation, body, bytes);
    code = code ? code : s_judge (self, client->who, operation);
    if (code) {
        return s_nil (reply, code);
    }
    if (operation == PROTOCOL_WATCH_OPEN) {
        return s_open (self, client, request_id, read.number, reply);
    }
    if (operation == PROTOCOL_WATCH_LIST) {
        return s_list (self, reply);
    }
    watch_stream_t *stream = watch_stream_find (&self->registry, read.number);
    if (!stream || stream->client_bytes != client->bytes ||
        memcmp (stream->client, client->data, client->bytes) != 0) {
        return s_nil (reply, DTKV_WATCH_UNKNOWN);
    }
    stream->heard_ms = now_ms;
    switch (operation) {
    case PROTOCOL_WATCH_ADD:
        return s_add (self, stream, &read, reply);
    case PROTOCOL_WATCH_REMOVE:
        return s_remove (self, stream, &read, reply);
    default:
        return s_ack (self, stream, read.seq, reply);
    }
}

void dtkv_watches_set_pause (dtkv_watches_t *self, void (*pause) (void))
{
    self->pause = pause;
}

const char *dtkv_watches_why (const dtkv_watches_t *self)
{
    return self->why;
}

// --- streams -------------------------------------------------------------------------------------

static void s_end_stream (dtkv_watches_t *self, watch_stream_t *stream, int code)
{
    static const uint8_t nil = 0xc0;
    self->send (self->context, &(dtkv_watch_client_t){stream->client, stream->client_bytes, 0},
                stream->request_id, code, 0, &nil, 1);
    watch_stream_close (&self->registry, stream);
    watch_sweep_closed (self, stream);
}

static void s_tick (dtkv_watches_t *self, watch_stream_t *stream)
{
    if (self->now_ms >= stream->heard_ms + 3 * DTKV_WATCH_KEEPALIVE_MS) {
        s_end_stream (self, stream, DT_ERR_TIMEOUT);
        return;
    }
    // Released clients take the index of an empty stream for that of the watch that they are adding.
    if (stream->has_had_watch && !stream->ready.next &&
        self->now_ms >= stream->pushed_ms + DTKV_WATCH_PROGRESS_MS &&
        watch_has_credit (stream) && watch_serve (self, stream) && !stream->paging) {
        watch_send_progress (self, stream);
    }
    watch_stream_set_tick (&self->registry, stream, self->now_ms + DTKV_WATCH_PROGRESS_MS);
}

// Everything was sent, as far as the client lets. If he asked how far that is, say so.
static void s_answer (dtkv_watches_t *self, watch_stream_t *stream)
{
    if (stream->asked && watch_has_credit (stream) && !stream->paging) {
        stream->asked = false;
        watch_send_progress (self, stream);
    }
}

static void s_take_turn (dtkv_watches_t *self, watch_stream_t *stream)
{
    if (stream->closed.next) {
        watch_sweep_closed (self, stream);
        return;
    }
    const bool is_done = watch_serve (self, stream);
    if (stream->is_broken) {
        s_end_stream (self, stream, DT_ERR_TIMEOUT);
    } else if (is_done) {
        watch_stream_set_ready (&self->registry, stream, false);
        s_answer (self, stream);
    }
}

static bool s_has_ready (const dtkv_watches_t *self)
{
    return !watch_ring_is_empty (&self->registry.prompt) ||
           !watch_ring_is_empty (&self->registry.ready);
}

// Pages, turns and ticks have a budget each, so that none of them starves the others.
bool dtkv_watches_push (dtkv_watches_t *self, uint64_t now_ms, dtkv_watch_send_fn *send,
                        void *context, uint64_t *deadline_ms)
{
    self->now_ms = now_ms;
    self->send = send;
    self->context = context;
    self->last_client = 0;
    self->budget = WATCH_CALL_BUDGET;
    if (!watch_hear (self) || !watch_send_pages (self)) {
        self->send = NULL;
        *deadline_ms = now_ms;
        return true;
    }
    watch_stream_t *stream;
    for (int64_t left = WATCH_CALL_BUDGET;
         left > 0 && (stream = watch_stream_next_ready (&self->registry));) {
        self->budget = WATCH_TURN_BUDGET;
        s_take_turn (self, stream);
        left -= TURN_COST + WATCH_TURN_BUDGET - self->budget;
    }
    for (int64_t left = WATCH_CALL_BUDGET;
         left > 0 && (stream = self->registry.tick_first) && stream->tick_ms <= now_ms;) {
        self->budget = WATCH_TURN_BUDGET;
        s_tick (self, stream);
        left -= TURN_COST + WATCH_TURN_BUDGET - self->budget;
    }
    self->send = NULL;
    stream = self->registry.tick_first;
    *deadline_ms = stream ? stream->tick_ms : UINT64_MAX;
    return s_has_ready (self) || (stream && stream->tick_ms <= now_ms);
}

void dtkv_watches_set_led (dtkv_watches_t *self, bool led)
{
    self->cut_off = !led;
}

void dtkv_watches_take (dtkv_watches_t *self, dtkv_watch_block_t **block_p)
{
    dt_assert (!dtkv_watches_is_busy (self));
    dtkv_watch_block_t *block = *block_p;
    const uint64_t mounts_added = self->view.mounts.changes;
    // Hearing is otherwise left to the next push, so that many small blocks share one round.
    if (!block->is_first && self->heard < block->changes.mark.first) {
        while (!watch_hear (self)) {
        }
    }
    watch_view_add (&self->view, block);
    watch_hear_block (self, block, block->is_first || mounts_added != self->view.mounts.changes);
    self->answer = block->answer;
    self->answer_first = self->answer_next = self->answer_calls = 0;
    block->answer = NULL;
    dtkv_watch_block_destroy (block_p);
}

bool dtkv_watches_is_busy (const dtkv_watches_t *self)
{
    return self->round.is_open || self->view.mirror.history.next - self->heard > UNHEARD_MAX ||
           self->answer;
}

bool dtkv_watches_is_idle (const dtkv_watches_t *self)
{
    return self->registry.owners.count == 0 && !self->is_asking;
}

void dtkv_watches_end (dtkv_watches_t *self, int code, dtkv_watch_send_fn *send, void *context)
{
    self->send = send;
    self->context = context;
    self->budget = WATCH_CALL_BUDGET;
    while (self->registry.tick_first) {
        s_end_stream (self, self->registry.tick_first, code);
    }
    self->send = NULL;
}

uint64_t dtkv_watches_count (const dtkv_watches_t *self)
{
    return self->registry.watches.count;
}

uint32_t dtkv_watches_streams (const dtkv_watches_t *self)
{
    return (uint32_t) self->registry.streams.count;
}

uint64_t dtkv_watches_bytes (const dtkv_watches_t *self)
{
    uint64_t bytes = 0;
    const watch_stream_t *stream = self->registry.tick_first;
    for (; stream; stream = stream->tick_next) {
        bytes += stream->charged;
    }
    return bytes;
}

uint64_t dtkv_watches_lag (const dtkv_watches_t *self)
{
    uint64_t applied = self->view.applied;
    uint64_t lag = 0;
    const watch_stream_t *stream = self->registry.tick_first;
    for (; stream; stream = stream->tick_next) {
        bool behind = stream->scanning || stream->pending_count;
        if (behind && applied - stream->seen > lag) {
            lag = applied - stream->seen;
        }
    }
    return lag;
}

void dtkv_watches_check (const dtkv_watches_t *self)
{
    watch_registry_check (&self->registry);
    dt_assert (self->items_count == 0);
}
