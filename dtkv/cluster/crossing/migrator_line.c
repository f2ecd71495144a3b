// Starts the moves that wait in a group's line, which takes the place of plans on a node that has no
// catalog. A move begins when it conflicts with none that runs or is ahead of it. Its source and its
// holder are looked up only then.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

#define LOOK_NS CLUSTER_MS (100)
// A source remembers only its latest move, and the client that follows it needs time to read its end.
#define REST_NS CLUSTER_MS (400)

enum { HOPS_MAX = 64, NOTE_BYTES = PROTOCOL_SUBTREE_NOTE_BYTES_MAX, NAME_BYTES = 120 };

_Static_assert ((int) PROTOCOL_LINE_PATH_BYTES_MAX <= (int) CLUSTER_PATH_BYTES_MAX, "a path fits");

typedef struct {
    uint64_t token;
    cluster_subtree_t subtree;
} s_move_t;

typedef struct {
    migrator_job_t *job;
    dt_buffer_t line;  // A copy of the group's.
    dt_buffer_t ahead; // An array of s_move_t: those that run, and those that were found waiting.
    size_t running;    // How many ran at the last look.
    int64_t rest_ns;   // No move begins before then.
} s_line_t;

static s_move_t s_move (uint64_t token, msgpack_slice_t path, uint32_t source, uint32_t target)
{
    s_move_t move = {token, {.source = source, .target = target}};
    cluster_subtree_t *subtree = &move.subtree;
    subtree->path_bytes =
        (uint32_t) (path.bytes < sizeof subtree->path ? path.bytes : sizeof subtree->path);
    memcpy (subtree->path, path.data, subtree->path_bytes);
    return move;
}

// On the thread of the state machine.
static void s_visit (void *argument, const raft_inspected_t *seen)
{
    s_line_t *self = argument;
    if (!dtkv_machine_is (seen->machine)) {
        return;
    }
    const dtkv_migration_t *migration =
        dtkv_store_tree (dtkv_machine_store (seen->machine))->migration;
    const dtkv_departure_t *departure = &migration->departure;
    if (seen->group_id == self->job->group_id) {
        dt_buffer_append (&self->line, migration->line.data, migration->line.bytes);
    }
    if (protocol_subtree_is_running (departure->phase)) {
        const msgpack_slice_t path = {departure->path.data, departure->path.bytes};
        const s_move_t move = s_move (departure->token, path, seen->group_id, departure->target);
        dt_buffer_append (&self->ahead, &move, sizeof move);
    }
}

// Whether any move is waiting.
static bool s_look (s_line_t *self)
{
    dt_buffer_clear (&self->line);
    dt_buffer_clear (&self->ahead);
    raft_node_inspect (raft_calls_node (self->job->migrator->service.calls),
                       &(raft_inspection_t){RAFT_INSPECT_MACHINES, 0, s_visit, self});
    const size_t running = self->ahead.bytes / sizeof (s_move_t);
    self->rest_ns = running < self->running ? fiber_now_ns () + REST_NS : self->rest_ns;
    self->running = running;
    return self->line.bytes > 0;
}

// Send a request to the source, and free its body.
static int s_ask (s_line_t *self, const s_move_t *move, uint32_t operation, dt_buffer_t *body)
{
    group_route_t route = {.id = move->subtree.source};
    const int code = migrator_call (self->job, &route, operation, body);
    dt_buffer_deinit (body);
    return code;
}

// Follow the mount points to the source, and return what it says about a move of the path.
static int s_locate (s_line_t *self, s_move_t *move)
{
    cluster_subtree_t *subtree = &move->subtree;
    for (int hops = 0; hops < HOPS_MAX; hops++) {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 4);
        msgpack_write_bin (&body, subtree->path, subtree->path_bytes);
        msgpack_write_uint (&body, subtree->source);
        msgpack_write_uint (&body, subtree->source == 1 ? 2 : 1); // Any target will do.
        msgpack_write_uint (&body, 0);
        const int code = s_ask (self, move, PROTOCOL_SUBTREE_CHECK, &body);
        if (code != DTKV_MOVED) {
            return code;
        }
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, self->job->reply.body.data, self->job->reply.body.bytes);
        msgpack_cursor_array (&cursor);
        const bool is_at_path = msgpack_cursor_bytes (&cursor).bytes == subtree->path_bytes;
        const uint32_t group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        if (group == 0) {
            break; // A switch is in progress.
        }
        subtree->holder = is_at_path ? subtree->source : 0;
        subtree->source = group;
    }
    return DTKV_BUSY;
}

static int s_dequeue (s_line_t *self, const s_move_t *move)
{
    return migrator_step (self->job, NULL,
                          &(dtkv_step_t){.kind = DTKV_STEP_DEQUEUE, .token = move->token});
}

static int s_begin (s_line_t *self, const s_move_t *move)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    msgpack_write_bin (&body, move->subtree.path, move->subtree.path_bytes);
    msgpack_write_uint (&body, move->subtree.target);
    msgpack_write_uint (&body, move->subtree.holder);
    msgpack_write_uint (&body, move->token);
    const int code = s_ask (self, move, PROTOCOL_SUBTREE_MOVE, &body);
    self->running += code == 0;
    if (code == 0 && s_dequeue (self, move) == DTKV_NOT_FOUND) { // It has just been cancelled.
        msgpack_write_array (&body, 1);
        msgpack_write_uint (&body, move->token);
        (void) s_ask (self, move, PROTOCOL_SUBTREE_CANCEL, &body);
    }
    return code;
}

// The move ahead that has the same token, or else the last one that conflicts; NULL if none does.
static const s_move_t *s_find_ahead (const s_line_t *self, const s_move_t *move)
{
    const s_move_t *ahead = (const s_move_t *) self->ahead.data;
    const s_move_t *found = NULL;
    for (size_t i = 0; i < self->ahead.bytes / sizeof *ahead; i++) {
        if (ahead[i].token == move->token) {
            return &ahead[i];
        }
        found = cluster_subtree_conflicts (&ahead[i].subtree, &move->subtree) ? &ahead[i] : found;
    }
    return found;
}

static void s_explain (s_line_t *self, const protocol_waiting_t *waiting, const char *text)
{
    const msgpack_slice_t note = {(const uint8_t *) text, strlen (text)};
    if (dtkv_bytes_compare (note.data, note.bytes, waiting->note.data, waiting->note.bytes) != 0) {
        (void) migrator_step (
            self->job, NULL,
            &(dtkv_step_t){.kind = DTKV_STEP_EXPLAIN, .token = waiting->token, .data = note});
    }
}

static void s_take_refusal (s_line_t *self, const protocol_waiting_t *waiting, const s_move_t *move,
                            int code)
{
    const char *reason =
        self->job->reply.text[0] ? self->job->reply.text : protocol_code (code)->text;
    char text[NOTE_BYTES];
    snprintf (text, sizeof text, "group %" PRIu32 " answers: %.160s", move->subtree.source,
              reason ? reason : "unknown error");
    const bool is_final = code == DTKV_BAD_CHANGE || code == DTKV_KEY_TOO_LONG ||
                          code == DTKV_INVALID_KEY || code == -DT_ERR_READ_ONLY ||
                          code == -DT_ERR_UNKNOWN_OPERATION;
    if (!is_final) {
        s_explain (self, waiting, text);
    } else if (s_dequeue (self, move) == 0) {
        dt_log_warn (self->job->migrator->service.env, "moves",
                     "group %" PRIu32 ": the waiting move of a subtree has failed: %s",
                     self->job->group_id, text);
        migrator_note_unmoved (self->job->migrator, move->token, move->subtree.target);
    }
}

static void s_attend (s_line_t *self, const protocol_waiting_t *waiting)
{
    s_move_t move = s_move (waiting->token, waiting->path, self->job->group_id, waiting->target);
    cluster_subtree_t *subtree = &move.subtree;
    int code = s_locate (self, &move);
    if (waiting->target == 0) {
        subtree->target = subtree->holder ? subtree->holder : subtree->source;
    }
    const s_move_t *ahead = s_find_ahead (self, &move);
    if (ahead && ahead->token != move.token) {
        char text[NOTE_BYTES];
        snprintf (text, sizeof text, "waiting for the move of %.*s to group %" PRIu32, NAME_BYTES,
                  ahead->subtree.path, ahead->subtree.target);
        s_explain (self, waiting, text);
    } else if (ahead || (code == 0 && subtree->source == subtree->target)) {
        (void) s_dequeue (self, &move); // It has begun before a restart, or has nothing to do.
    } else if (fiber_now_ns () >= self->rest_ns) {
        code = code == 0 ? s_begin (self, &move) : code;
        if (code != 0) {
            s_take_refusal (self, waiting, &move, code);
        }
    }
    dt_buffer_append (&self->ahead, &move, sizeof move);
}

void migrator_run_line (migrator_job_t *job)
{
    s_line_t self = {.job = job};
    for (bool is_first = true; migrator_leads (job) && s_look (&self); is_first = false) {
        msgpack_slice_t rest = {self.line.data, self.line.bytes};
        for (protocol_waiting_t waiting; protocol_waiting_next (&waiting, &rest);) {
            s_attend (&self, &waiting);
        }
        if (!is_first) {
            migrator_pause (job, LOOK_NS);
        }
    }
    dt_buffer_deinit (&self.line);
    dt_buffer_deinit (&self.ahead);
}
