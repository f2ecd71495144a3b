#include "dtkv/core/dtkv_store_past.h"

#include "base/dt_calendar.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/ops/dtkv_diff_part.h"
#include "dtkv/core/ops/dtkv_diff_writes.h"
#include "dtkv/core/ops/dtkv_patch.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_past.h"

bool dtkv_store_find_marks (uint16_t operation, dtkv_request_t *request)
{
    dtkv_scan_request_t *scan = &request->scan;
    if (operation != PROTOCOL_GET_AT && operation != PROTOCOL_RANGE_LIST &&
        operation != PROTOCOL_DIFF) {
        return false;
    }
    if (scan->ticket.bytes > 0) {
        dtkv_diff_part_read_marks (scan->ticket, scan->marked);
    } else {
        scan->marked[0] = protocol_past_is_marked (scan->index) ? scan->index : 0;
        scan->marked[1] = protocol_past_is_marked (scan->to_index) ? scan->to_index : 0;
    }
    return (scan->marked[0] | scan->marked[1]) != 0;
}

static int s_refuse_future (const dtkv_store_t *self)
{
    char now[DT_CALENDAR_BYTES];
    dt_calendar_write (self->read_wall_ms, now);
    return dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                        "that time is in the future; the cluster's clock says %.*s",
                        DT_CALENDAR_BYTES, now);
}

int dtkv_store_remove_marks (const dtkv_store_t *self, uint16_t operation, dtkv_request_t *request)
{
    dtkv_scan_request_t *scan = &request->scan;
    if (!dtkv_store_find_marks (operation, request)) {
        return 0;
    }
    const dtkv_view_t view = dtkv_store_view (self, 0, NULL);
    uint64_t *const indexes[] = {&scan->index, &scan->to_index};
    int code = 0;
    for (size_t i = 0; i < 2 && code == 0; i++) {
        const uint64_t time_ms = protocol_past_time_ms (scan->marked[i]);
        if (scan->marked[i] == 0 || scan->ticket.bytes > 0) {
            continue;
        }
        *indexes[i] = time_ms ? 0 : scan->marked[i] & (PROTOCOL_PAST_INDEX - 1);
        if (scan->marked[i] == PROTOCOL_PAST_TIME) {
            code = DTKV_CLIENT_REQ_ERROR;
        } else if (self->read_wall_ms != 0 && time_ms > self->read_wall_ms + PROTOCOL_SKEW_MS) {
            code = s_refuse_future (self);
        } else if (time_ms != 0 && !scan->ticket.data) { // Otherwise each part finds it.
            code = dtkv_diff_part_locate (&view, request, time_ms, indexes[i]);
        }
    }
    const bool needs_writers = operation == PROTOCOL_DIFF && dtkv_diff_lists_writes (request);
    return code == 0 && needs_writers && !self->history.focus ? DTKV_COMPACTED : code;
}

// --- asking for a replay -------------------------------------------------------------------------

static bool s_decode_marked (const dtkv_store_t *self, const raft_past_query_t *query,
                             dtkv_request_t *request)
{
    return dtkv_request_decode (request, query->operation, query->body, query->bytes,
                                &self->limits) == 0 &&
           dtkv_store_find_marks (query->operation, request);
}

// Whether a longer history could change the outcome of the last read.
static bool s_lacks_history (const dtkv_store_t *self, int code)
{
    const int reason = code == DTKV_COMPACTED ? protocol_why_reason (self->why, code) : 0;
    // A store itself gives the second reason only after an erasure.
    return code == DTKV_COMPACTED && !self->is_past_known &&
           reason != PROTOCOL_REASON_BEFORE_MOVE && reason != PROTOCOL_REASON_BEFORE_PAST;
}

bool dtkv_store_wants_replay (const dtkv_store_t *self, const raft_past_query_t *query, int code,
                              raft_past_start_t *start)
{
    dtkv_request_t request;
    if (!s_lacks_history (self, code) || !s_decode_marked (self, query, &request)) {
        return false;
    }
    const uint64_t time_ms = protocol_past_time_ms (request.scan.marked[0]);
    const uint64_t index = request.scan.marked[0] & (PROTOCOL_PAST_INDEX - 1);
    const uint64_t offset = self->tree.index_offset; // It was no larger then.
    *start = time_ms ? (raft_past_start_t){time_ms, UINT64_MAX}
                     : (raft_past_start_t){UINT64_MAX, index > offset ? index - offset : 0};
    if (self->setbacks.count > 0) { // The replay must see where the clock went wrong.
        start->index = 0;
    }
    return true;
}

void dtkv_store_add_query (const dtkv_store_t *self, const raft_past_query_t *query,
                           dtkv_focus_t *focus)
{
    dtkv_request_t request;
    if (s_decode_marked (self, query, &request)) {
        dtkv_focus_add (focus, (msgpack_slice_t){request.path.data, request.path.bytes});
    }
}

// --- the replay ----------------------------------------------------------------------------------

uint64_t dtkv_store_expire_past (dtkv_store_t *self, uint64_t now_ms)
{
    return dtkv_teams_exist (self->tree.teams) ? dtkv_teams_expire (self->tree.teams, now_ms) : 0;
}

void dtkv_store_tell_start (dtkv_store_t *self, uint64_t wall_ms)
{
    self->dates.opening_index = self->history_start;
    self->dates.opening_ms = wall_ms;
    dtkv_setbacks_observe (&self->setbacks, self->applied_index, wall_ms);
}

void dtkv_store_note_writer (dtkv_store_t *self, const dt_entry_t *entry)
{
    dtkv_teams_t *teams = self->tree.teams;
    const bool has_events = self->history.focus ? self->history.next != self->history_dated ||
                                                      dtkv_store_will_review (self)
                                                : teams->events.bytes > 0;
    if (!has_events) {
        return;
    }
    dtkv_focus_write_t write = {entry->index, entry->wall_ms, .writer = entry->principal};
    if (entry->type == DT_ENTRY_COMMAND) {
        write.name =
            self->who ? (msgpack_slice_t){self->who->name, self->who->name_bytes} : write.name;
        write.message = dtkv_patch_message (entry->operation, entry->payload, entry->payload_bytes);
    }
    if (self->history.focus) {
        dtkv_focus_note (self->history.focus, &write);
    } else {
        dtkv_teams_note_write (teams, write);
    }
}

// The history has overflowed, and has lost what a read asks for.
static int s_on_overflow (dtkv_store_t *replay, msgpack_slice_t path)
{
    const dtkv_focus_t *focus = replay->history.focus;
    if (focus->count > 1 || focus->paths[0].bytes < path.bytes) {
        return RAFT_PAST_CROWDED;
    }
    dt_buffer_clear (replay->why);
    return dtkv_refuse (replay->why, DTKV_COMPACTED,
                        "the changes at this path since then take more than the %llu MiB of memory "
                        "that the node can spare for them (memory-max); give a later time, or the "
                        "paths below it one by one",
                        (unsigned long long) (replay->history.bytes_max - 1) / (1024 * 1024) + 1);
}

int dtkv_store_read_replay (dtkv_store_t *replay, const dtkv_store_t *live, uint64_t who,
                            const raft_past_query_t *query, dt_buffer_t *reply)
{
    dtkv_request_t request;
    (void) s_decode_marked (live, query, &request);
    const msgpack_slice_t path = {request.path.data, request.path.bytes};
    const dtkv_focus_t *focus = replay->history.focus;
    if (!(query->operation == PROTOCOL_GET_AT ? dtkv_focus_meets (focus, path)
                                              : dtkv_focus_has_subtree (focus, path))) {
        return RAFT_PAST_NOT_RECORDED;
    }
    // The read has already waited for the holds that it met in the group's own store.
    replay->reads_stale = true;
    replay->read_wall_ms = live->read_wall_ms;
    replay->past_age_ms = live->past_age_ms;
    dtkv_store_guard_by (replay, dtkv_store_access (live));
    const int code =
        dtkv_store_read_for (replay, who, query->operation, query->body, query->bytes, 0, reply);
    dtkv_store_guard_by (replay, NULL);
    replay->reads_stale = false;
    if (!s_lacks_history (replay, code)) {
        return code;
    }
    if (dtkv_history_complete_after (&replay->history) > replay->history_start) {
        return s_on_overflow (replay, path);
    }
    return protocol_why_reason (replay->why, code) == 0 ? RAFT_PAST_TOO_SHORT : code;
}
