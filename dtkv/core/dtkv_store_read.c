#include "dtkv/core/dtkv_store_read.h"

#include "base/dt_calendar.h"
#include "dtkv/core/dtkv_long_read.h"
#include "dtkv/core/dtkv_store_past.h"
#include "dtkv/core/dtkv_store_sessions.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_diff_part.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "raft/session/dtkv_internal.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_past.h"

enum { LONG_PAGE_BYTES = 64 * 1024 };

int dtkv_store_expect_page (const dtkv_store_t *self, const dt_buffer_t *reply, int code)
{
    if (reply->bytes >= LONG_PAGE_BYTES) {
        dtkv_store_keep_history_awake ((dtkv_store_t *) self,
                                       DTKV_HISTORY_AWAKE_MS); // It changes no result.
    }
    return code;
}

static int s_read_transaction (const dtkv_store_t *self, const dtkv_principal_t *who,
                               const dtkv_request_t *request, dt_buffer_t *reply)
{
    if (request->transaction.writes) {
        return dtkv_answer_nil (reply, DTKV_CLIENT_REQ_ERROR);
    }
    return dtkv_long_read (self, request, dtkv_store_work_ms_max (self, who), reply);
}

// Does a request about the past name an index that is still to come? Its answer would change.
static bool s_is_to_come (const dtkv_store_t *self, uint16_t operation,
                          const dtkv_request_t *request)
{
    bool at = operation == PROTOCOL_GET_AT || operation == PROTOCOL_RANGE_LIST;
    if (operation != PROTOCOL_DIFF) {
        return at && request->scan.index > self->applied_index;
    }
    // A diff from a later index is empty, unless that index looks like one of another group.
    const bool is_sharded = self->tree.mounts.count > 0 || self->tree.migration->is_used;
    return request->scan.to_index > self->applied_index ||
           (is_sharded && request->scan.index > self->applied_index + PROTOCOL_INDEX_DISTANCE / 16);
}

static int s_refuse_to_come (const dtkv_store_t *self)
{
    return dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                        "the index is in the future, or belongs to another group than this path; "
                        "use an index from a write at this path");
}

// Refuse a read of the past at an index that another group has given out. Returns 0 or the code.
static int s_judge_index (const dtkv_store_t *self, uint16_t operation,
                          const dtkv_request_t *request)
{
    uint64_t indexes[2] = {0};
    if (operation == PROTOCOL_GET_AT || operation == PROTOCOL_RANGE_LIST ||
        (operation == PROTOCOL_DIFF && !request->scan.ticket.data)) { // Its part is judged later.
        indexes[0] = request->scan.index;
        indexes[1] = request->scan.to_index;
    }
    const dtkv_switches_t *switches = &self->switches;
    for (size_t i = 0; i < 2 && (indexes[0] | indexes[1]) != 0; i++) {
        const dtkv_switch_t *arrival = dtkv_switches_last_arrival (switches, request->path.data,
                                                                   request->path.bytes, UINT64_MAX);
        if (dtkv_switches_is_foreign (switches, arrival, indexes[i])) {
            return dtkv_refuse_foreign_index (self->why, indexes[i]);
        }
    }
    return 0;
}

// Whether a path has come back from another group, by an unmount or a removal, since the index of a read.
static bool s_was_mounted (const dtkv_store_t *self, uint16_t operation,
                           const dtkv_request_t *request)
{
    // An unmount does not raise the index, so the other group's may be far ahead.
    const bool is_ahead = request->scan.index > self->applied_index + PROTOCOL_INDEX_DISTANCE / 16;
    const uint64_t index = is_ahead ? 0 : request->scan.index;
    return (operation == PROTOCOL_GET_AT ||
            (operation == PROTOCOL_RANGE_LIST && request->scan.index != 0)) &&
           index < self->history.unmounted_index &&
           dtkv_history_next_unmount (
               &self->history, (msgpack_slice_t){request->path.data, request->path.bytes}, index);
}

// Translate the indexes of a read of the past across the moves of subtrees. False if the data that it
// asks about was in another group then.
static bool s_look_back (const dtkv_store_t *self, uint16_t operation, dtkv_request_t *request)
{
    const dtkv_switches_t *switches = &self->switches;
    const dtkv_path_t *path = &request->path;
    if (operation == PROTOCOL_DIFF) {
        return request->scan.ticket.data || // It follows the moves.
               dtkv_switches_look_back (switches, path->data, path->bytes, true,
                                        &request->scan.index);
    }
    const bool is_past = operation == PROTOCOL_GET_AT ||
                         (operation == PROTOCOL_RANGE_LIST && request->scan.index != 0);
    return !is_past ||
           dtkv_switches_look_back (switches, path->data, path->bytes, false, &request->scan.index);
}

// A tracked subtree can be read at an index that the history has lost, if it did not change between
// that index and one that can be read. Returns the operation that does so.
static uint16_t s_skip_quiet_past (const dtkv_store_t *self, uint16_t operation,
                                   dtkv_request_t *request)
{
    if ((operation != PROTOCOL_GET_AT && operation != PROTOCOL_RANGE_LIST) ||
        request->scan.index == 0) {
        return operation;
    }
    const uint64_t until =
        dtkv_tracks_same_until (self->tree.tracks, &request->path, request->scan.index);
    if (until <= request->scan.index) {
        return operation;
    }
    const bool is_present = until == self->applied_index;
    request->scan.index = is_present ? 0 : until;
    return is_present && operation == PROTOCOL_GET_AT ? PROTOCOL_GET : operation;
}

// Prepare a read of the past. Returns true if that has already answered it, with *code.
static bool s_answers_past (const dtkv_store_t *self, const dtkv_view_t *view, uint16_t *operation,
                            dtkv_request_t *request, dt_buffer_t *reply, int *code)
{
    *code = dtkv_store_remove_marks (self, *operation, request);
    if (*code != 0) {
        msgpack_write_nil (reply);
        return true;
    }
    *code = s_is_to_come (self, *operation, request) ? s_refuse_to_come (self)
            : self->tree.migration->is_used          ? s_judge_index (self, *operation, request)
                                                     : 0;
    if (*code == 0 && *operation == PROTOCOL_GET_AT &&
        dtkv_versions_get_at (view, request, reply)) {
        return true;
    }
    if (s_was_mounted (self, *operation, request) ||
        (*code == 0 && self->switches.count > 0 && !s_look_back (self, *operation, request))) {
        dt_buffer_clear (self->why);
        *code = dtkv_refuse (self->why, PROTOCOL_REASON_BEFORE_MOVE,
                             "the subtree has changed groups since then");
    }
    if (*code != 0) {
        msgpack_write_nil (reply);
    } else if (self->tree.tracks) {
        *operation = s_skip_quiet_past (self, *operation, request);
    }
    return *code != 0;
}

// A larger history would not help with an index from before a leap, or with another group's.
static void s_explain_compacted (const dtkv_store_t *self, uint16_t operation,
                                 const dtkv_request_t *request)
{
    if (!self->why || self->why->bytes > 0 ||
        (operation != PROTOCOL_GET_AT && operation != PROTOCOL_RANGE_LIST &&
         operation != PROTOCOL_DIFF)) {
        return;
    }
    const uint64_t index = request->scan.index;
    if (protocol_index_may_be_lost (index, self->applied_index)) {
        (void) dtkv_refuse (self->why, DTKV_COMPACTED, PROTOCOL_INDEX_LOST_TEXT);
    } else if (index != 0 && index < self->tree.index_offset &&
               protocol_index_is_far (index, self->applied_index)) {
        (void) dtkv_refuse (self->why, DTKV_COMPACTED,
                            "the index belongs to another group than this path, or is older than "
                            "the retained history");
    }
}

typedef struct {
    uint16_t operation;
    dtkv_request_t *request; // Its indexes are replaced.
    uint64_t now_ms;
    const dtkv_permit_t *permit;
} s_read_t;

// The revisions of etcd's clients last until those compact them.
static uint64_t s_past_age_ms (const dtkv_store_t *self, const dtkv_request_t *request)
{
    const bool is_revision =
        self->tree.tracks && !self->history.focus &&
        dtkv_tracks_same_until (self->tree.tracks, &request->path, self->applied_index) != 0;
    return is_revision ? 0 : self->past_age_ms;
}

static int s_read (const dtkv_store_t *self, s_read_t read, dt_buffer_t *reply)
{
    dtkv_view_t view = dtkv_store_view (self, read.now_ms, read.permit);
    view.past_age_ms = s_past_age_ms (self, read.request);
    int code;
    if (s_answers_past (self, &view, &read.operation, read.request, reply, &code)) {
        return code;
    }
    code = dtkv_run_read (&view, read.operation, read.request, reply);
    if (code == DTKV_COMPACTED) {
        s_explain_compacted (self, read.operation, read.request);
    }
    return code;
}

// Read from a copy of the store's head that has a team's history in the place of the group's.
static int s_read_team (dtkv_store_t *self, dtkv_team_t *team, s_read_t read, dt_buffer_t *reply)
{
    dtkv_teams_t *teams = self->tree.teams;
    dtkv_team_history_t *history = dtkv_team_history (team, &teams->space);
    history->read_ms = self->read_wall_ms;
    dtkv_store_t other = *self;
    other.history = history->events;
    other.tree.history = &other.history;
    other.dates = history->dates;
    other.pasts = &history->pasts;
    other.switches = teams->switches;
    other.setbacks = teams->setbacks;
    return s_read (&other, read, reply);
}

static int s_refuse_before_team (const dtkv_store_t *self, const dtkv_team_t *team)
{
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (team ? team->start.wall_ms : 0, time);
    dt_buffer_clear (self->why);
    return team ? dtkv_refuse (
                      self->why, PROTOCOL_REASON_BEFORE_PAST,
                      "the team's own past does not reach that far; the earliest time is %.*s",
                      DT_CALENDAR_BYTES, time)
                : dtkv_refuse (self->why, PROTOCOL_REASON_BEFORE_PAST,
                               "no team has a past of its own at this path");
}

// Let a team's own history answer a marked read. False if the group's history or a replay may know more.
static bool s_asks_team (dtkv_store_t *self, s_read_t read, dt_buffer_t *reply, int *code)
{
    dtkv_request_t request = *read.request;
    const msgpack_slice_t path = {request.path.data, request.path.bytes};
    dtkv_team_t *team = dtkv_teams_find (self->tree.teams, path, self->read_wall_ms);
    const size_t start = reply->bytes;
    read.request = &request;
    *code = team ? s_read_team (self, team, read, reply) : dtkv_answer_nil (reply, DTKV_COMPACTED);
    const int reason = *code == DTKV_COMPACTED ? protocol_why_reason (self->why, *code) : 0;
    // Unlike a time, an index of another group can be placed by the writes at other paths.
    const bool is_lost = *code == DTKV_COMPACTED &&
                         (reason == 0 || (reason == PROTOCOL_REASON_FOREIGN_INDEX &&
                                          !protocol_past_time_ms (request.scan.marked[0])));
    if (is_lost && read.operation == PROTOCOL_DIFF && (request.flags & PROTOCOL_FLAG_COUNT_ONLY)) {
        *code = s_refuse_before_team (self, team);
    } else if (is_lost) {
        reply->bytes = start;
        dt_buffer_clear (self->why);
        return false;
    }
    return self->is_past_known = true;
}

// Whether the node puts a list together from several groups. A count of directories has no items at which
// the pages of the groups could be joined.
static bool s_can_cross (const dtkv_store_t *self, const dtkv_request_t *list)
{
    const uint32_t counts_directories = PROTOCOL_FLAG_COUNT_ONLY | PROTOCOL_FLAG_DIRECTORIES_ONLY;
    return self->agreed.has_level_11 && !self->reads_stale &&
           (list->flags & counts_directories) != counts_directories;
}

int dtkv_store_read (const dtkv_store_t *self, uint16_t operation, const void *body, size_t bytes,
                     dt_buffer_t *reply)
{
    return dtkv_store_read_at (self, operation, body, bytes, 0, reply);
}

int dtkv_store_read_at (const dtkv_store_t *self, uint16_t operation, const void *body,
                        size_t bytes, uint64_t now_ms, dt_buffer_t *reply)
{
    return dtkv_store_read_for (self, DTKV_ACCESS_LOCAL, operation, body, bytes, now_ms, reply);
}

int dtkv_store_read_for (const dtkv_store_t *self, uint64_t who, uint16_t operation,
                         const void *body, size_t bytes, uint64_t now_ms, dt_buffer_t *reply)
{
    dtkv_store_t *noting = (dtkv_store_t *) self; // Only its obstacle is set.
    noting->obstacle = RAFT_OBSTACLE_NONE;
    dtkv_request_t request;
    int code = dtkv_request_decode (&request, operation, body, bytes, &self->limits);
    dt_buffer_clear (self->why);
    const dtkv_access_t *access = dtkv_store_access (self);
    dtkv_permit_t permit;
    if (!code && access->in_force) {
        permit = dtkv_store_permit (self, access, dtkv_access_who (access, who));
        if (dtkv_own_name (&permit, operation, &request, reply)) {
            return DTKV_SUCCESS;
        }
        if (!dtkv_own_may (&permit, operation, &request, &code)) {
            code = dtkv_permit (&permit, operation, &request);
        } else if (!code) {
            code = DTKV_NOT_FOUND;
        }
    }
    if (operation == DTKV_CROSS) {
        return dtkv_store_read_step (noting, (msgpack_slice_t){body, bytes}, now_ms, reply);
    }
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    // A ticket may ask for the past of a subtree that has left.
    const bool has_ticket = operation == PROTOCOL_DIFF && request.scan.ticket.bytes > 0;
    int elsewhere = has_ticket ? 0 : dtkv_store_route (noting, operation, &request, reply);
    if (elsewhere) {
        // A stale read must not need a quorum, so its client asks each group by itself.
        if (self->reads_stale && operation == PROTOCOL_BATCH_GET) {
            noting->obstacle = RAFT_OBSTACLE_NONE;
        }
        return elsewhere;
    }
    if (__builtin_expect (self->tree.cross->holds.granted > 0, 0) && !self->reads_stale &&
        dtkv_store_check_holds (noting, operation, &request)) {
        return dtkv_answer_nil (reply, DTKV_BUSY);
    }
    if (operation == PROTOCOL_TRANSACTION) {
        code = s_read_transaction (self, access->in_force ? permit.who : NULL, &request, reply);
        return dtkv_store_expect_page (self, reply, code);
    }
    const dtkv_permit_t *judged = access->in_force ? &permit : NULL;
    if (operation == PROTOCOL_GET) {
        const dtkv_view_t view = dtkv_store_view (self, now_ms, judged);
        return dtkv_run_read (&view, operation, &request, reply);
    }
    const s_read_t read = {operation, &request, now_ms, judged};
    noting->is_past_known = false;
    if (!dtkv_store_find_marks (operation, &request) || !s_asks_team (noting, read, reply, &code)) {
        code = s_read (self, read, reply);
    }
    if (operation == PROTOCOL_LIST && code == DTKV_MOUNT_POINT && s_can_cross (self, &request)) {
        noting->obstacle = RAFT_OBSTACLE_SPANS;
        return DTKV_SPANS_GROUPS;
    }
    if ((operation == PROTOCOL_SESSION_GET || operation == PROTOCOL_SESSION_NODES) && code == 0 &&
        dtkv_store_needs_survey (self, request.session.id)) {
        noting->obstacle = RAFT_OBSTACLE_SESSION;
    }
    const bool has_pages = operation == PROTOCOL_RANGE_LIST ||
                           (operation == PROTOCOL_LIST && request.list.wants_moment);
    return has_pages ? dtkv_store_expect_page (self, reply, code) : code;
}

raft_obstacle_t dtkv_store_obstacle (const dtkv_store_t *self)
{
    return self->obstacle;
}

void dtkv_store_tell_stale (dtkv_store_t *self, bool is_stale)
{
    self->reads_stale = is_stale;
}
