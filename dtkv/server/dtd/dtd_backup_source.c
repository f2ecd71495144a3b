#include "dtkv/server/dtd/dtd_backup_source.h"

#include <stdio.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_dir.h"
#include "transport/protocol/protocol_operation.h"

enum {
    GREETING_MS = 700, // The first calls over a new link can be lost, so they are repeated.
    GREETINGS_MAX = 4, // Each further one waits as long as all before it.
    REQUEST_MS = 5000,
    DISK_MS = 30000, // For a request that waits for the node's disk.
    SNAPSHOT_WAIT_MS = 600 * 1000,
};

static uint32_t s_timeout_ms (uint32_t operation)
{
    return operation == PROTOCOL_SNAPSHOT_TAKE || operation == PROTOCOL_SNAPSHOT_READ ||
                   operation == PROTOCOL_TOPIC_FILE_READ
               ? DISK_MS
               : REQUEST_MS;
}

// Returns the code of the reply or of the failure to get one: 0, a result of the store, or a
// DT_ERR_*.
static int s_call (dtd_backup_source_t *self, raft_call_t call, uint32_t timeout_ms)
{
    raft_calls_question_t question = {.call = call, .timeout_ms = timeout_ms};
    const int rc = self->port.ask (self->port.context, &question, &self->reply);
    if (rc != 0) {
        dt_buffer_deinit (&self->reply.body);
        self->reply = (raft_call_reply_t){.code = rc};
    }
    return self->reply.code;
}

// Make a call that is safe to repeat until the node answers. If it does not, it counts as silent.
static int s_greet (dtd_backup_source_t *self, raft_call_t call)
{
    int code = DT_ERR_TIMEOUT;
    const bool is_silent = backup_queue_has (&self->silent, call.node_id);
    const int greetings = self->port.is_in_haste ? 1 : GREETINGS_MAX;
    for (int i = 0; !is_silent && code == DT_ERR_TIMEOUT && i < greetings; i++) {
        code = s_call (self, call, GREETING_MS << (i > 0 ? i - 1 : 0));
    }
    if (code == DT_ERR_TIMEOUT) {
        backup_queue_push (&self->silent, call.node_id);
        dt_buffer_deinit (&self->reply.body);
        // Unlike a timeout, this says nothing about whether the node is behind.
        self->reply = (raft_call_reply_t){.code = DT_ERR_CLOSED, .text = "it does not answer"};
    } else if (code == 0) {
        backup_queue_push (&self->reached, call.node_id);
    }
    return self->reply.code;
}

static int s_reach (dtd_backup_source_t *self, raft_call_t call)
{
    if (call.operation == PROTOCOL_GROUP_LIST) {
        return s_greet (self, call);
    }
    const raft_call_t greeting = {.node_id = call.node_id, .operation = PROTOCOL_GROUP_LIST};
    const bool is_known =
        call.node_id == self->port.node_id || (backup_queue_has (&self->reached, call.node_id) &&
                                               !backup_queue_has (&self->silent, call.node_id));
    int code = is_known ? 0 : s_greet (self, greeting);
    code = code ? code : s_call (self, call, s_timeout_ms (call.operation));
    // A large snapshot outlasts the request, and is adopted when it is finished.
    if (call.operation == PROTOCOL_SNAPSHOT_TAKE &&
        (code == DT_ERR_TIMEOUT || code == DT_ERR_OUTCOME_UNKNOWN) &&
        s_greet (self, greeting) == 0) {
        self->reply.code = DT_ERR_SNAPSHOT_BUSY;
    }
    return self->reply.code;
}

// Do what a client does for a request, and give the reply the form of its result. Every read is
// linearizable.
static void s_send (void *context, uint32_t node_id, uint32_t operation, dt_bytes_t body,
                    uint32_t group, dt_result_t *result)
{
    dtd_backup_source_t *self = context;
    raft_call_reply_t *reply = &self->reply;
    raft_call_t call = {.node_id = node_id ? node_id : self->port.node_id,
                        .group_id = group,
                        .operation = operation,
                        .body = body.data,
                        .bytes = body.bytes};
    if (s_reach (self, call) == DT_ERR_NOT_LEADER && operation == PROTOCOL_SESSION_KEEPALIVE &&
        reply->leader_id != 0) {
        call.node_id = reply->leader_id;
        (void) s_reach (self, call);
    }
    const bool is_inner = reply->code <= DT_ERR_IO; // The client library has no such code.
    if (is_inner && !reply->text[0]) {
        snprintf (reply->text, sizeof reply->text, "%s", dt_error_text (reply->code));
    }
    *result = (dt_result_t){.code = is_inner          ? DT_CLOSED
                                    : reply->code < 0 ? -reply->code
                                                      : reply->code,
                            .operation = operation,
                            .node_id = call.node_id,
                            .index = reply->index,
                            .message = dt_text (reply->text),
                            .body = dt_bytes (reply->body.data, reply->body.bytes)};
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    const dtd_backup_source_t *self = context;
    return self->port.pause (self->port.context, duration_ms);
}

static void s_note (void *context, const char *text)
{
    dt_log_warn (((const dtd_backup_source_t *) context)->port.env, BACKUP_LOG_PART, "%s", text);
}

void dtd_backup_source_init (dtd_backup_source_t *self, const dtd_backup_port_t *port)
{
    *self = (dtd_backup_source_t){.port = *port};
    const save_port_t save = {
        .cluster = {.send = s_send,
                    .node_id = port->node_id,
                    .cluster_id = port->cluster_id,
                    .context = self},
        .env = port->env,
        .options.timeout_ms = REQUEST_MS,
        .busy_wait_ms = SNAPSHOT_WAIT_MS,
        .first_group = port->first_group,
        .context = self,
        .pause = s_pause,
        .note = s_note,
    };
    save_source_init (&self->save, &save);
}

void dtd_backup_source_deinit (dtd_backup_source_t *self)
{
    save_source_deinit (&self->save);
    dt_buffer_deinit (&self->reply.body);
    backup_queue_deinit (&self->reached);
    backup_queue_deinit (&self->silent);
}
