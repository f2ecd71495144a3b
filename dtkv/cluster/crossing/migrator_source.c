// What the source's leader does: copy the subtree, freeze it, switch, and tell the other groups.

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/cluster/crossing/migrator_pace.h"
#include "dtkv/core/modules/migration/dtkv_export.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define PAUSE_MIN_NS  CLUSTER_MS (2)    // Before a request is repeated. It doubles each time,
#define PAUSE_MAX_NS  CLUSTER_MS (250)  // up to this.
#define NOTE_AFTER_NS CLUSTER_MS (1000) // A shorter wait is not worth an entry in the log.
#define STALL_NS CLUSTER_MS (1000) // For this long, the changes may come faster than they are sent.
#define FREEZE_MIN_NS CLUSTER_MS (100)  // A freeze is given up after this. It doubles when one has
#define FREEZE_MAX_NS CLUSTER_MS (1600) // brought no progress, up to this.

// The switch waits this long for the owners of keys to show their client ids. Most do by then, and
// so find their keys in the target without a delay.
#define QUIET_NS CLUSTER_MS (3000)

enum {
    PAGE_SHRINK = 8, // The divisor, when a page is too large.
    NOTE_BYTES = PROTOCOL_SUBTREE_NOTE_BYTES_MAX,
    REPOINT_HOPS_MAX = 16,
};

static const char s_part[] = "moves";

typedef struct {
    migrator_job_t *job;
    uint64_t token;        // Of the move that this job runs; 0 before it has looked.
    uint64_t attempt;      // That this job has begun.
    dtkv_departure_t seen; // As it was at the last look.
    dt_buffer_t quotas;    // Those of the subtree, once it has switched.
    bool has_hidden;       // At the last look, the store had a hidden subtree.
    bool has_frozen;       // This job has asked for a freeze, and not for its end.
    group_route_t target;
    uint64_t checked_index; // The target's index when it agreed to this attempt.

    dt_buffer_t page;                // The latest one,
    dtkv_export_progress_t progress; // and what is left after it.
    bool has_export;
    dt_buffer_t enclaves;    // Those that the target is told of (dtkv_subtree_list_enclaves).
    bool has_other_enclaves; // When it was last looked at, the subtree did not have exactly those.
    bool has_messages;       // The job's reply has those that the export has asked for.
    size_t page_bytes_limit; // It is lowered if the target's log has small files.
    migrator_pace_t pace;

    int64_t waiting_ns; // Since when the move has made no progress; 0 if it has.
    int64_t pause_ns;
} s_move_t;

// --- looking and waiting ---------------------------------------------------------------------------

static void s_copy_bytes (dt_buffer_t *to, const dt_buffer_t *from)
{
    dt_buffer_clear (to);
    dt_buffer_append (to, from->data, from->bytes);
}

static void s_visit_look (void *argument, dtkv_store_t *store)
{
    s_move_t *self = argument;
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    const dtkv_departure_t *departure = &tree->migration->departure;
    dtkv_departure_t seen = *departure;
    seen.path = self->seen.path;
    seen.note = self->seen.note;
    s_copy_bytes (&seen.path, &departure->path);
    s_copy_bytes (&seen.note, &departure->note);
    self->seen = seen;
    self->has_hidden = tree->hidden.top != NULL;
    dt_buffer_clear (&self->quotas);
    if (departure->phase == PROTOCOL_SUBTREE_SWITCHED) {
        dtkv_export_quotas (tree, &self->quotas);
    }
}

// Whether this job's move is still running, and still this node's to run.
static bool s_look (s_move_t *self)
{
    if (!migrator_leads (self->job) || !migrator_visit (self->job, s_visit_look, self)) {
        return false;
    }
    self->token = self->token ? self->token : self->seen.token;
    return self->seen.token == self->token && protocol_subtree_is_running (self->seen.phase);
}

static bool s_is_copying (s_move_t *self)
{
    return s_look (self) && dtkv_departure_is_copying (&self->seen) &&
           self->seen.attempt == self->attempt;
}

// Apply a step in the source.
static int s_own_step (s_move_t *self, dtkv_step_t step)
{
    step.token = self->token;
    step.attempt = self->attempt;
    return migrator_step (self->job, NULL, &step);
}

static msgpack_slice_t s_slice (const char *text)
{
    return (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
}

static void s_note (s_move_t *self, const char *text)
{
    dt_buffer_t *note = &self->seen.note;
    const msgpack_slice_t data = s_slice (text);
    if (dtkv_bytes_compare (note->data, note->bytes, data.data, data.bytes) == 0 ||
        s_own_step (self, (dtkv_step_t){.kind = DTKV_STEP_NOTE, .data = data}) != 0) {
        return;
    }
    dt_buffer_clear (note);
    dt_buffer_append (note, data.data, data.bytes);
    if (data.bytes > 0) {
        dt_log_warn (self->job->migrator->service.env, s_part,
                     "group %" PRIu32 ": the move of a subtree is waiting: %s", self->job->group_id,
                     text);
    }
}

static void s_note_progress (s_move_t *self)
{
    self->waiting_ns = 0;
    self->pause_ns = PAUSE_MIN_NS;
    if (!self->has_frozen) {
        s_note (self, "");
    }
}

static void s_thaw (s_move_t *self)
{
    if (self->has_frozen) {
        self->has_frozen = false;
        (void) s_own_step (self, (dtkv_step_t){.kind = DTKV_STEP_THAW}); // It also ends by itself.
    }
}

// Pause before another try. Clients are not kept waiting meanwhile.
__attribute__ ((format (printf, 2, 3))) static void s_wait (s_move_t *self, const char *format, ...)
{
    char text[NOTE_BYTES];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    s_thaw (self);
    self->waiting_ns = self->waiting_ns ? self->waiting_ns : fiber_now_ns ();
    if (fiber_now_ns () - self->waiting_ns >= NOTE_AFTER_NS) {
        s_note (self, text);
    }
    migrator_pause (self->job, self->pause_ns);
    self->pause_ns = 2 * self->pause_ns < PAUSE_MAX_NS ? 2 * self->pause_ns : PAUSE_MAX_NS;
}

static const char *s_reason (const s_move_t *self, int code)
{
    const char *text = protocol_code (code)->text;
    return self->job->reply.text[0] ? self->job->reply.text : text ? text : "unknown error";
}

// The nodes of a group that is down give different reasons, and the note must not change with each.
static void s_wait_for_group (s_move_t *self, const group_route_t *route, int code)
{
    if (route->silent_ns != 0) {
        s_wait (self, "group %" PRIu32 " has no leader that this node can reach", route->id);
    } else {
        s_wait (self, "group %" PRIu32 " answers: %.160s", route->id, s_reason (self, code));
    }
}

__attribute__ ((format (printf, 2, 3))) static void s_fail (s_move_t *self, const char *format, ...)
{
    char text[NOTE_BYTES];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    const dtkv_step_t step = {
        .kind = DTKV_STEP_FAIL, .source_index = self->seen.switch_index, .data = s_slice (text)};
    if (s_own_step (self, step) == 0) {
        dt_log_warn (self->job->migrator->service.env, s_part,
                     "group %" PRIu32 ": the move of a subtree to group %" PRIu32 " has failed: %s",
                     self->job->group_id, self->seen.target, text);
    }
}

// Deal with another group's refusal before the switch. Returns whether to try again.
static bool s_may_retry (s_move_t *self, const group_route_t *route, int code)
{
    if (code == DTKV_BAD_CHANGE || code == DTKV_CLIENT_REQ_ERROR || code == DTKV_KEY_TOO_LONG) {
        s_fail (self, "%.190s", s_reason (self, code));
    } else if (code == -DT_ERR_UNKNOWN_OPERATION) {
        s_fail (self, "group %" PRIu32 " stores no tree, or has a member with an older version",
                route->id);
    } else if (group_service_is_gone (&self->job->migrator->service, route)) {
        s_fail (self, "group %" PRIu32 " does not exist", route->id);
    } else if (code != DTKV_NOT_FOUND) { // With that code, the target has dropped this attempt.
        s_wait_for_group (self, route, code);
        return s_is_copying (self);
    }
    return false;
}

// --- before the copy -------------------------------------------------------------------------------

static dtkv_step_t s_step_for_others (const s_move_t *self, uint32_t kind)
{
    // No other group serves the subtree, or leads to the target, before the source has given it up.
    dt_assert (kind == DTKV_STEP_OPEN ? dtkv_departure_is_copying (&self->seen)
                                      : self->seen.phase == PROTOCOL_SUBTREE_SWITCHED);
    return (dtkv_step_t){
        .kind = kind,
        .attempt = self->seen.attempt,
        .groups = {self->job->group_id, self->seen.target, self->seen.holder},
        .path = {self->seen.path.data, self->seen.path.bytes},
    };
}

// A step is proposed unchecked, so each group must first show with a read that it stores a tree.
// The move fails if the group has been removed.
static bool s_ask_status (s_move_t *self, group_route_t *route)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 0);
    int code;
    do {
        code = migrator_call (self->job, route, PROTOCOL_SUBTREE_STATUS, &body);
    } while (code != 0 && s_may_retry (self, route, code));
    dt_buffer_deinit (&body);
    return code == 0;
}

static void s_visit_limits (void *argument, dtkv_store_t *store)
{
    const dtkv_limits_t *limits = dtkv_store_limits (store);
    *(protocol_subtree_check_t *) argument =
        (protocol_subtree_check_t){.key_bytes_max = limits->key_bytes_max,
                                   .value_bytes_max = limits->value_bytes_max,
                                   .depth_max = limits->depth_max};
}

static void s_list_enclaves (const dtkv_tree_t *tree, dt_buffer_t *run)
{
    const dtkv_departure_t *move = &tree->migration->departure;
    dtkv_subtree_list_enclaves (tree, (msgpack_slice_t){move->path.data, move->path.bytes},
                                move->target, run);
}

static bool s_has_other_enclaves (const s_move_t *self, const dtkv_tree_t *tree)
{
    dt_buffer_t now = {0};
    s_list_enclaves (tree, &now);
    const bool differs =
        dtkv_bytes_compare (now.data, now.bytes, self->enclaves.data, self->enclaves.bytes) != 0;
    dt_buffer_deinit (&now);
    return differs;
}

static void s_visit_enclaves (void *argument, dtkv_store_t *store)
{
    s_move_t *self = argument;
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    dt_buffer_clear (&self->enclaves);
    if (dtkv_subtree_may_have_borders (tree)) {
        s_list_enclaves (tree, &self->enclaves);
    }
    self->has_other_enclaves = s_has_other_enclaves (self, tree);
}

// Only the enclaves that the target knows of replace their mount points. With any other mount point that
// leads to the target, it would redirect requests to itself.
static bool s_check_mounts (s_move_t *self)
{
    if (self->has_other_enclaves && self->enclaves.bytes == 0) {
        s_fail (self,
                "the subtree has a mount point that leads to the target, group %" PRIu32
                "; unmount it first",
                self->target.id);
    } else if (self->has_other_enclaves) {
        s_fail (self,
                "the mount points in the subtree that lead to the target, group %" PRIu32
                ", have changed; start the move again",
                self->target.id);
    }
    return !self->has_other_enclaves;
}

static void s_visit_compare (void *argument, dtkv_store_t *store)
{
    s_move_t *self = argument;
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    self->has_other_enclaves = self->enclaves.bytes > 0 && s_has_other_enclaves (self, tree);
}

// Have the target move back the enclave that its check has named. Returns whether to check again.
static bool s_fetch_enclave (s_move_t *self, msgpack_slice_t named)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, named.data, named.bytes);
    const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
    const uint64_t token = self->attempt ^ (self->enclaves.bytes << 1); // Each has its own.
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (&body, self->job->group_id);
    msgpack_write_uint (&body, self->job->group_id);
    msgpack_write_uint (&body, token);
    int code = migrator_call (self->job, &self->target, PROTOCOL_SUBTREE_MOVE, &body);
    dt_buffer_clear (&body);
    msgpack_write_array (&body, 0);
    code = code ? code : migrator_call (self->job, &self->target, PROTOCOL_SUBTREE_STATUS, &body);
    dt_buffer_deinit (&body);
    if (code != 0) {
        return s_may_retry (self, &self->target, code);
    }
    const dt_buffer_t *answer = &self->job->reply.body;
    protocol_subtree_status_t status;
    const protocol_departure_t *fetch = &status.departure;
    if (protocol_subtree_status_read (&status, (msgpack_slice_t){answer->data, answer->bytes}) &&
        fetch->token == token &&
        (fetch->phase == PROTOCOL_SUBTREE_FAILED || fetch->phase == PROTOCOL_SUBTREE_CANCELLED)) {
        s_fail (self, "a part that keeps versions has not moved back: %.*s",
                fetch->note.bytes ? (int) fetch->note.bytes : NOTE_BYTES,
                fetch->note.bytes ? (const char *) fetch->note.data : "its move was cancelled");
        return false;
    }
    s_wait (self, "a part that keeps versions first moves back from group %" PRIu32,
            self->target.id);
    return s_is_copying (self);
}

// The enclaves are listed again for each try, because the target may be busy moving one of them.
static bool s_ask_target (s_move_t *self)
{
    while (migrator_visit (self->job, s_visit_enclaves, self)) {
        const dt_buffer_t *enclaves = &self->enclaves;
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 4 + (enclaves->bytes > 0));
        msgpack_write_bin (&body, self->seen.path.data, (uint32_t) self->seen.path.bytes);
        msgpack_write_uint (&body, self->job->group_id);
        msgpack_write_uint (&body, self->seen.target);
        msgpack_write_uint (&body, self->seen.holder);
        if (enclaves->bytes > 0) {
            msgpack_write_bin (&body, enclaves->data, (uint32_t) enclaves->bytes);
        }
        const int code = migrator_call (self->job, &self->target, PROTOCOL_SUBTREE_CHECK, &body);
        dt_buffer_deinit (&body);
        const dt_buffer_t *answer = &self->job->reply.body;
        protocol_subtree_check_t check;
        if (code == 0 && (!protocol_subtree_check_read (
                              &check, (msgpack_slice_t){answer->data, answer->bytes}) ||
                          check.enclaves.bytes == 0)) {
            self->checked_index = self->job->reply.index;
            return true;
        }
        if (code == DTKV_BAD_CHANGE && migrator_visit (self->job, s_visit_compare, self) &&
            self->has_other_enclaves) {
            continue; // One has come back since they were listed.
        }
        if (code == 0 ? !s_fetch_enclave (self, check.enclaves)
                      : !s_may_retry (self, &self->target, code)) {
            return false;
        }
    }
    return false;
}

// A client that follows the mount points during a switch takes that move's source for the holder. The
// real holder must lead here before the subtree moves on, or the two moves could reach it out of order.
static bool s_await_holder (s_move_t *self)
{
    const dt_buffer_t *answer = &self->job->reply.body;
    const dt_buffer_t *path = &self->seen.path;
    group_route_t holder = {.id = self->seen.holder};
    while (s_ask_status (self, &holder)) {
        protocol_subtree_status_t status;
        const protocol_departure_t *earlier = &status.departure;
        if (!protocol_subtree_status_read (&status,
                                           (msgpack_slice_t){answer->data, answer->bytes}) ||
            earlier->phase != PROTOCOL_SUBTREE_SWITCHED || earlier->holder == 0 ||
            dtkv_bytes_compare (earlier->path.data, earlier->path.bytes, path->data, path->bytes) !=
                0) {
            return true;
        }
        s_wait (self, "its move from group %" PRIu32 " has not ended yet", holder.id);
        if (!s_is_copying (self)) {
            break;
        }
    }
    return false;
}

static bool s_check_groups (s_move_t *self)
{
    const dt_buffer_t *answer = &self->job->reply.body;
    protocol_subtree_check_t own;
    protocol_subtree_check_t target;
    const bool is_fit =
        (self->seen.holder == 0 || s_await_holder (self)) && s_ask_target (self) &&
        protocol_subtree_check_read (&target, (msgpack_slice_t){answer->data, answer->bytes}) &&
        migrator_visit (self->job, s_visit_limits, &own);
    const char *lower = is_fit ? protocol_subtree_lower_limit (&own, &target) : NULL;
    if (lower) {
        s_fail (self, "the setting %s is lower in group %" PRIu32 " than in group %" PRIu32, lower,
                self->seen.target, self->job->group_id);
    }
    return is_fit && !lower;
}

static void s_visit_begin (void *argument, dtkv_store_t *store)
{
    dtkv_export_begin (dtkv_store_mover (store), ((s_move_t *) argument)->attempt);
}

// Begin the arrival, and measure the target's latency. A slow answer may be an accident, so the step is
// then repeated.
static bool s_open_target (s_move_t *self)
{
    dt_assert (self->seen.attempt == self->attempt);
    // A deposed leader may have made its check after the move. The log refuses this step then.
    if (s_own_step (self, (dtkv_step_t){.kind = DTKV_STEP_THAW}) != 0) {
        return false;
    }
    self->pace = migrator_pace ();
    for (int answers = 0; answers < 2 && self->pace.latency_ns > 0;) {
        dtkv_step_t open = s_step_for_others (self, DTKV_STEP_OPEN);
        open.checked_index = self->checked_index;
        open.data = (msgpack_slice_t){self->enclaves.data, self->enclaves.bytes};
        const int64_t start_ns = fiber_now_ns ();
        const int refusal = migrator_step (self->job, &self->target, &open);
        if (refusal == 0) {
            migrator_pace_note_step (&self->pace, fiber_now_ns () - start_ns);
            answers++;
        } else if (!s_may_retry (self, &self->target, refusal)) {
            return false;
        }
    }
    return true;
}

static bool s_begin_attempt (s_move_t *self)
{
    dt_assert (dtkv_departure_is_copying (&self->seen));
    const dt_env_t *env = self->job->migrator->service.env;
    self->attempt = env->entropy (env) | 1;
    self->has_frozen = false;
    const int code = s_own_step (self, (dtkv_step_t){.kind = DTKV_STEP_RESTART});
    if (code != 0 || !s_is_copying (self)) {
        return false;
    }
    while (self->has_hidden) {
        s_wait (self, "group %" PRIu32 " is deleting what an earlier move has left",
                self->job->group_id);
        if (!s_is_copying (self)) {
            return false;
        }
    }
    if (!s_check_groups (self) || !s_check_mounts (self) || !s_open_target (self)) {
        return false;
    }
    dt_log_info (env, s_part, "group %" PRIu32 ": copying a subtree to group %" PRIu32,
                 self->job->group_id, self->seen.target);
    // The export counts time from the latest entry, so that entry must be recent.
    return s_own_step (self, (dtkv_step_t){.kind = DTKV_STEP_THAW}) == 0 &&
           migrator_visit (self->job, s_visit_begin, self);
}

// --- the copy --------------------------------------------------------------------------------------

static void s_visit_page (void *argument, dtkv_store_t *store)
{
    s_move_t *self = argument;
    const dt_env_t *env = self->job->migrator->service.env;
    const size_t bytes =
        dtkv_least (migrator_pace_page_bytes (&self->pace), self->page_bytes_limit);
    if (self->has_messages) {
        const dt_buffer_t *reply = &self->job->reply.body;
        dtkv_export_add_messages (dtkv_store_mover (store), self->attempt,
                                  (msgpack_slice_t){reply->data, reply->bytes});
    }
    dt_buffer_clear (&self->page);
    self->has_export = dtkv_export_next (dtkv_store_mover (store), self->attempt,
                                         (uint64_t) env->now_ns (env) / 1000000, bytes, &self->page,
                                         &self->progress);
    self->has_other_enclaves = self->has_export && self->progress.frozen_index != 0 &&
                               s_has_other_enclaves (self, dtkv_store_tree (store));
}

// An entry has to fit into one file of the target's log. A page cannot be made again, so the next
// attempt has smaller ones. In the end, each page has a single key.
static void s_shrink_pages (s_move_t *self)
{
    const size_t limit = self->page_bytes_limit;
    self->page_bytes_limit = (self->page.bytes < limit ? self->page.bytes : limit) / PAGE_SHRINK;
    if (self->page_bytes_limit == 0) {
        self->page_bytes_limit = MIGRATOR_PAGE_BYTES_MAX; // In case the failure is not recorded.
        s_fail (self,
                "a value or a message is too large for the log of group %" PRIu32
                "; raise segment-size on its nodes",
                self->target.id);
    }
}

static void s_wait_for_messages (s_move_t *self, int code)
{
    msgpack_cursor_t request;
    msgpack_cursor_init (&request, self->page.data, self->page.bytes);
    msgpack_cursor_array (&request);
    const msgpack_slice_t path = msgpack_cursor_bytes (&request);
    char name[64] = "";
    for (size_t i = 0; i < path.bytes && i + 1 < sizeof name; i++) {
        name[i] = (char) (path.data[i] >= ' ' && path.data[i] <= '~' ? path.data[i] : '?');
    }
    if (code == DTKV_KEY_TOO_LONG) { // Waiting would not help.
        s_fail (self,
                "the path of the topic %s exceeds key-bytes-max or depth-max of group %" PRIu32
                "; raise that setting first",
                name, self->job->group_id);
    } else {
        s_wait (self, "cannot read the topic %s: %s", name, s_reason (self, code));
    }
}

// Make the next page, and read the messages that it needs. False if the attempt is over.
static bool s_make_page (s_move_t *self)
{
    self->has_messages = false;
    while (migrator_visit (self->job, s_visit_page, self) && self->has_export) {
        if (!self->progress.needs_read) {
            return true;
        }
        const int code = migrator_call (self->job, NULL, PROTOCOL_TOPIC_READ, &self->page);
        self->has_messages = code == 0;
        // The export skips messages that have just been deleted.
        if (code != 0 && code != DTKV_TRIMMED) {
            s_wait_for_messages (self, code);
            if (!s_is_copying (self)) {
                return false;
            }
        }
    }
    return false;
}

// Make the next page, and have the target store it. False if the attempt is over.
static bool s_send_page (s_move_t *self)
{
    if (!s_make_page (self)) {
        return false;
    }
    if (self->progress.is_empty) {
        return true;
    }
    const int64_t start_ns = fiber_now_ns ();
    int code;
    while ((code = migrator_call (self->job, &self->target, DTKV_STEP, &self->page)) != 0) {
        if (code == -DT_ERR_TOO_BIG) {
            s_shrink_pages (self);
            return false;
        }
        if (!s_may_retry (self, &self->target, code)) {
            return false;
        }
    }
    migrator_pace_note_page (&self->pace, self->page.bytes, fiber_now_ns () - start_ns);
    s_note_progress (self);
    return true;
}

// Change feeds refuse both of these steps with DTKV_BUSY until they are ready (dtkv_feed_span.h).
static bool s_freeze (s_move_t *self)
{
    dt_assert (!self->has_frozen);
    int code;
    while ((code = s_own_step (self, (dtkv_step_t){.kind = DTKV_STEP_FREEZE})) == DTKV_BUSY) {
        s_wait (self, "%.190s", s_reason (self, code));
        if (!s_is_copying (self) || !s_ask_status (self, &self->target)) {
            return false;
        }
    }
    self->has_frozen = true;
    if (code == DTKV_BAD_CHANGE) {
        s_fail (self, "%.190s", s_reason (self, code));
    }
    return code == 0;
}

static int s_switch (s_move_t *self, uint64_t frozen_index, int64_t end_ns)
{
    dt_assert (frozen_index != 0);
    const dtkv_step_t step = {.kind = DTKV_STEP_SWITCH, .frozen_index = frozen_index};
    int code;
    while ((code = s_own_step (self, step)) == DTKV_BUSY && fiber_now_ns () < end_ns) {
        migrator_pause (self->job, PAUSE_MIN_NS);
    }
    return code;
}

// Freeze the subtree, send what is left, and switch if that takes less than `limit_ns`. Returns false
// if the attempt is over, which it also is after the switch.
static bool s_try_switch (s_move_t *self, int64_t limit_ns)
{
    bool goes_on = s_freeze (self);
    const int64_t start_ns = fiber_now_ns ();
    self->pace.is_hurried = true;
    while (goes_on && s_send_page (self)) {
        const uint64_t frozen_index = self->progress.frozen_index;
        int code = DTKV_NOT_FOUND; // The switch needs another page.
        if (!s_check_mounts (self)) {
            break;
        }
        if (frozen_index != 0) {
            // The target has just stored a page, and nothing is left to send.
            dt_assert (!self->progress.is_empty);
            dt_assert (!self->progress.is_scanning);
            dt_assert (self->progress.changed == 0);
            code = s_switch (self, frozen_index, start_ns + limit_ns);
            if (code == 0) {
                self->has_frozen = false;
                return false;
            }
            if (code == DTKV_BAD_CHANGE) {
                s_fail (self, "%.190s", s_reason (self, code));
            }
        }
        goes_on = code == DTKV_NOT_FOUND && self->has_frozen && !self->progress.is_empty &&
                  fiber_now_ns () - start_ns < limit_ns;
    }
    s_thaw (self);
    return s_is_copying (self);
}

static void s_visit_skip (void *argument, dtkv_store_t *store)
{
    dtkv_mover_t *mover = dtkv_store_mover (store);
    if (mover->agreed->has_level_11) {
        dtkv_export_skip_unknown (mover, ((s_move_t *) argument)->attempt);
    }
}

// Go on without the client ids of quiet sessions, if both groups can pass them on later. A target
// that cannot do so refuses the step.
static void s_skip_quiet (s_move_t *self)
{
    if (migrator_step (self->job, &self->target, &(dtkv_step_t){.kind = DTKV_STEP_RECOGNIZE}) ==
        0) {
        (void) migrator_visit (self->job, s_visit_skip, self);
    }
}

static void s_copy (s_move_t *self)
{
    int64_t quiet_ns = fiber_now_ns () + QUIET_NS;
    do {
        const int64_t start_ns = fiber_now_ns ();
        if (!s_send_page (self)) {
            return;
        }
        if (self->progress.is_scanning) {
            const int64_t took_ns = fiber_now_ns () - start_ns;
            migrator_pause (self->job, migrator_pace_rest (&self->pace, took_ns));
        }
    } while (self->progress.is_scanning);

    uint64_t fewest = UINT64_MAX; // Changed paths that were left after a page.
    int64_t stall_ns = fiber_now_ns () + STALL_NS;
    int64_t freeze_ns = FREEZE_MIN_NS;
    for (;;) {
        const dtkv_export_progress_t *left = &self->progress;
        if (left->unknown > 0 && fiber_now_ns () >= quiet_ns) {
            s_skip_quiet (self);
            quiet_ns = fiber_now_ns () + QUIET_NS;
        }
        if (left->is_behind &&
            (left->is_gaining || left->unknown > 0 || fiber_now_ns () < stall_ns)) {
            self->pace.is_hurried = true;
            if (!s_send_page (self)) {
                return;
            }
            continue;
        }
        if (left->changed == 0 && left->unknown > 0) {
            s_wait (self, "sessions that own keys in the subtree have not been renewed since this "
                          "node became the leader");
            if (!s_is_copying (self)) {
                return;
            }
        } else if (fiber_now_ns () < self->job->migrator->paused_until_ns) {
            s_wait (self, "a backup is being taken");
            if (!s_is_copying (self)) {
                return;
            }
        } else if (left->changed == 0 || (left->unknown == 0 && fiber_now_ns () >= stall_ns)) {
            // If the changes come too fast, short freezes hold the writers back.
            const uint64_t before = left->changed;
            if (!s_try_switch (self, freeze_ns)) {
                return;
            }
            const bool is_stuck = left->changed >= before || left->is_behind;
            freeze_ns *= is_stuck && freeze_ns < FREEZE_MAX_NS ? 2 : 1;
            // Unlike changed keys, new messages have no bound, so publishers get only short turns.
            stall_ns = fiber_now_ns () + (left->is_behind ? FREEZE_MIN_NS : freeze_ns);
            migrator_pause (self->job, before == 0 && !left->is_behind ? freeze_ns : 0);
        } else if (left->changed < fewest - fewest / 16) {
            fewest = left->changed;
            stall_ns = fiber_now_ns () + STALL_NS;
        }
        // Other writes wait behind a page, so pages are large only while small ones fall behind.
        self->pace.is_hurried = left->changed > fewest + fewest / 16;
        if (!s_send_page (self)) {
            return;
        }
    }
}

// --- after the switch ------------------------------------------------------------------------------

// The source has the only other copy, so it waits for the target until an operator gives that up.
static bool s_attach (s_move_t *self)
{
    dtkv_step_t step = s_step_for_others (self, DTKV_STEP_ATTACH);
    step.source_index = self->seen.switch_index;
    step.frozen_index = self->seen.frozen_index;
    step.source_ms = self->seen.thaw_ms - DTKV_FREEZE_MS; // No worker could renew a lease since.
    step.data = (msgpack_slice_t){self->quotas.data, self->quotas.bytes};
    const int code = migrator_step (self->job, &self->target, &step);
    if (code == 0) {
        return true;
    }
    if (migrator_is_abandoned (self->job, self->target.id)) {
        s_fail (self, "group %" PRIu32 " was given up after the switch", self->target.id);
    } else if (code == DTKV_NOT_FOUND) {
        s_wait (self, "group %" PRIu32 " has lost its copy of the subtree; restore a backup",
                self->target.id);
    } else {
        s_wait_for_group (self, &self->target, code);
    }
    return false;
}

// Have the holder mount the target. Returns 0, DTKV_NOT_FOUND if the source has to keep forwarding
// clients, or another code if this must be tried again.
static int s_repoint (s_move_t *self, group_route_t *holder)
{
    const dtkv_step_t step = s_step_for_others (self, DTKV_STEP_REPOINT);
    for (int hops = 0; hops < REPOINT_HOPS_MAX; hops++) {
        const int code = migrator_step (self->job, holder, &step);
        if (code != DTKV_MOVED) {
            return code != 0 && migrator_is_abandoned (self->job, holder->id) ? DTKV_NOT_FOUND
                                                                              : code;
        }
        // The directory with the mount point has moved on, or the client has named an earlier source.
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, self->job->reply.body.data, self->job->reply.body.bytes);
        msgpack_cursor_array (&cursor);
        if (msgpack_cursor_bytes (&cursor).bytes == step.path.bytes && hops > 0) {
            return DTKV_NOT_FOUND; // Nothing leads to the source.
        }
        *holder = (group_route_t){.id = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX)};
        const cluster_actor_t *cluster = self->job->migrator->service.cluster;
        if (holder->id == 0 && cluster) {
            holder->id = cluster->copy.first_group; // Resolve the path again, as a client does.
        }
        // If the source holds the parent itself, its own mount point is the one that has to stay.
        if (holder->id == 0 || holder->id == self->job->group_id) {
            return DTKV_NOT_FOUND;
        }
    }
    // The groups point at each other until the move of that directory has attached it.
    return DTKV_BUSY;
}

static void s_complete (s_move_t *self)
{
    if (!s_attach (self)) {
        return;
    }
    group_route_t holder = {.id = self->seen.holder == self->seen.target ? 0 : self->seen.holder};
    holder.id = dt_planted (DT_PLANTED_SUBTREE_HOLDER_FORGOTTEN) ? 0 : holder.id;
    int code = DTKV_NOT_FOUND;
    while (holder.id != 0 && (code = s_repoint (self, &holder)) != 0 && code != DTKV_NOT_FOUND) {
        s_wait_for_group (self, &holder, code);
        // A revival can take the source back to before the switch.
        if (!s_look (self) || self->seen.phase != PROTOCOL_SUBTREE_SWITCHED) {
            return;
        }
    }
    const dtkv_step_t finish = {.kind = DTKV_STEP_FINISH,
                                .groups.holder = code == 0 ? holder.id : 0};
    if (s_own_step (self, finish) == 0) {
        dt_log_info (self->job->migrator->service.env, s_part,
                     "group %" PRIu32 ": the subtree has moved to group %" PRIu32,
                     self->job->group_id, self->seen.target);
    }
}

void migrator_send_subtree (migrator_job_t *job)
{
    s_move_t self = {
        .job = job, .page_bytes_limit = MIGRATOR_PAGE_BYTES_MAX, .pause_ns = PAUSE_MIN_NS};
    for (bool goes_on = s_look (&self); goes_on;) {
        if (dt_planted (DT_PLANTED_SUBTREE_NOT_RESUMED) && self.attempt == 0 &&
            self.seen.attempt != 0) {
            break;
        }
        const uint32_t phase = self.seen.phase;
        self.target.id = self.seen.target;
        if (phase == PROTOCOL_SUBTREE_SWITCHED) {
            s_complete (&self);
        } else if (s_begin_attempt (&self)) {
            s_copy (&self);
        }
        dt_assert (!self.has_frozen); // It has switched, or has asked for the end of its freeze.
        goes_on = s_look (&self);
        if (goes_on && self.seen.phase != PROTOCOL_SUBTREE_SWITCHED) {
            s_wait (&self, "the copy has to start again");
        } else if (goes_on && phase == PROTOCOL_SUBTREE_SWITCHED) {
            migrator_pause (job, self.pause_ns); // The source may be refusing its own step.
        }
    }
    if (self.seen.phase == PROTOCOL_SUBTREE_FAILED ||
        self.seen.phase == PROTOCOL_SUBTREE_CANCELLED) {
        migrator_note_unmoved (job->migrator, self.seen.token, self.seen.target);
    }
    dt_buffer_deinit (&self.seen.path);
    dt_buffer_deinit (&self.seen.note);
    dt_buffer_deinit (&self.quotas);
    dt_buffer_deinit (&self.page);
    dt_buffer_deinit (&self.enclaves);
}
