// The requests of dt_replica.h in terms of the client protocol.

#include "raft/engine/dt_replica.h"

#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/engine/node_local.h"
#include "raft/engine/node_metrics.h"
#include "raft/engine/node_metrics_names.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { METRICS_ANSWER_MS = 1000, METRICS_PAGE_MS = 4000 };

// --- commands and reads --------------------------------------------------------------------------

static int s_encode (const dt_replica_t *self, const dt_replica_request_t *request,
                     raft_call_t *call, dt_buffer_t *body)
{
    if (!self || !request || (unsigned) request->kind > DT_REPLICA_READ_STALE ||
        (!request->payload && request->bytes > 0)) {
        return DT_SERVER_USAGE;
    }
    if (request->bytes > DT_REPLICA_PAYLOAD_BYTES_MAX) {
        return DT_REPLICA_TOO_BIG;
    }
    *call = (raft_call_t){
        .group_id = self->group_id,
        .operation = request->kind == DT_REPLICA_COMMAND ? PROTOCOL_COMMAND : PROTOCOL_QUERY,
        .read_mode = request->kind == DT_REPLICA_READ_STALE ? PROTOCOL_READ_STALE
                                                            : PROTOCOL_READ_LINEARIZABLE,
        .deadline_ns = node_local_deadline_ns (self->local, request->timeout_ms),
    };
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, request->operation);
    msgpack_write_bin (body, request->payload ? request->payload : "", request->bytes);
    return 0;
}

static int s_error (const raft_call_reply_t *reply)
{
    // A result code with an index comes from `apply` of a machine that speaks the protocol itself.
    if (reply->code == DT_ERR_DISK_FAILED || (reply->code > 0 && reply->index != 0)) {
        return DT_REPLICA_OUTCOME_UNKNOWN;
    }
    return reply->code > 0 || reply->code == DT_ERR_UNKNOWN_OPERATION ? DT_SERVER_INVALID
                                                                      : reply->code;
}

// Replace the body [ number, bytes ] by the bytes.
static bool s_unpack (dt_buffer_t *body, int *result)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body->data, body->bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const int64_t number = msgpack_cursor_int (&cursor);
    const msgpack_slice_t answer = msgpack_cursor_bytes (&cursor);
    if (elements < 2 || cursor.rc != 0) {
        return false;
    }
    *result = (int) number;
    memmove (body->data, answer.data, answer.bytes);
    body->bytes = answer.bytes;
    return true;
}

int node_local_convert (raft_call_reply_t *from, dt_replica_reply_t *to)
{
    *to = (dt_replica_reply_t){.index = from->code == 0 ? from->index : 0};
    int error = s_error (from);
    if (error == 0 && !s_unpack (&from->body, &to->result)) {
        error = DT_REPLICA_OUTCOME_UNKNOWN;
    }
    if (error != 0) {
        dt_buffer_clear (&from->body);
        dt_buffer_printf (&from->body, "%s", *from->text ? from->text : dt_error_text (error));
    }
    *dt_buffer_reserve (&from->body, 1) = 0;
    to->data = (char *) dt_buffer_detach (&from->body, &to->bytes);
    return error;
}

int dt_replica_call (dt_replica_t *replica, const dt_replica_request_t *request,
                     dt_replica_reply_t *reply)
{
    raft_call_t call;
    dt_buffer_t body = {0};
    raft_call_reply_t answer = {.code = s_encode (replica, request, &call, &body)};
    if (answer.code == 0) {
        (void) node_local_ask (replica->local, &call, &body, &answer);
    }
    dt_replica_reply_t unwanted = {0};
    const int error = node_local_convert (&answer, reply ? reply : &unwanted);
    free (unwanted.data);
    return error;
}

int dt_replica_submit (dt_replica_t *replica, const dt_replica_request_t *request,
                       dt_replica_done_fn *done, void *argument)
{
    raft_call_t call;
    dt_buffer_t body = {0};
    const int rc = done ? s_encode (replica, request, &call, &body) : DT_SERVER_USAGE;
    return rc ? rc
              : node_local_submit (replica->local, &call, &body, done, argument,
                                   request->is_done_quick);
}

// Any linearizable read will do. Every group can list one session, without the application's `query`.
int node_local_catch_up (node_local_t *self, raft_call_t call)
{
    call.operation = PROTOCOL_SESSION_LIST;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, 0);
    msgpack_write_uint (&body, 1);
    raft_call_reply_t reply;
    (void) node_local_ask (self, &call, &body, &reply);
    dt_buffer_deinit (&reply.body);
    return s_error (&reply);
}

int dt_replica_catch_up (dt_replica_t *replica, uint32_t timeout_ms)
{
    if (!replica) {
        return DT_SERVER_USAGE;
    }
    const raft_call_t call = {.group_id = replica->group_id,
                              .deadline_ns = node_local_deadline_ns (replica->local, timeout_ms)};
    return node_local_catch_up (replica->local, call);
}

int node_local_explain (int rc, const char *text, char *error, size_t error_bytes)
{
    if (rc != 0 && error) {
        snprintf (error, error_bytes, "%s", *text ? text : dt_error_text (rc));
    }
    return rc;
}

// --- metrics -------------------------------------------------------------------------------------

static const char *s_ask_for_metrics (void *argument, uint32_t operation, uint32_t group_id,
                                      dt_buffer_t *body)
{
    const raft_call_t call = {.group_id = group_id,
                              .operation = operation,
                              .deadline_ns = node_local_deadline_ns (argument, METRICS_ANSWER_MS)};
    raft_call_reply_t reply;
    const int code = node_local_ask (argument, &call, &(dt_buffer_t){0}, &reply);
    *body = reply.body;
    return code == 0 ? NULL : dt_error_text (code);
}

int dt_replica_metrics (dt_replica_t *replica, char **text_p)
{
    if (!replica || !text_p || fiber_self ()) {
        return DT_SERVER_USAGE;
    }
    node_local_t *local = replica->local;
    if (node_local_is_gone (local)) {
        return DT_SERVER_STOPPING;
    }
    pthread_mutex_lock (&local->node_lock);
    if (local->is_stopping) {
        pthread_mutex_unlock (&local->node_lock);
        return DT_SERVER_STOPPING;
    }
    // The application's locale may write numbers with a comma.
    const locale_t locale = uselocale (newlocale (LC_ALL_MASK, "C", (locale_t) 0));
    metrics_text_t *text = dt_zalloc (1, sizeof *text);
    text->prefix = "dongting_";
    text->help = metrics_help;
    metrics_add_process (text, &(metrics_process_t){local->config, local->node, local->start_ms});
    dt_buffer_t complaints = {0};
    const metrics_groups_t groups = {.ask = s_ask_for_metrics,
                                     .client = local,
                                     .env = &local->env,
                                     .deadline_ns = node_local_deadline_ns (local, METRICS_PAGE_MS),
                                     .complaints = &complaints,
                                     .needs_group = local->config->groups_count > 0};
    pthread_mutex_unlock (&local->node_lock);
    metrics_add (text, "up", metrics_add_groups (text, &groups).is_listed);
    metrics_add (text, "ready", complaints.bytes == 0);
    dt_buffer_t page = {0};
    metrics_text_write (text, &page);
    dt_buffer_append (&page, "", 1);
    *text_p = (char *) page.data;
    dt_buffer_deinit (&complaints);
    free (text);
    freelocale (uselocale (locale));
    return 0;
}
