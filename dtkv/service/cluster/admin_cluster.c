#include "dtkv/service/cluster/admin_cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/cluster_wire.h"
#include "transport/protocol/msgpack_writer.h"

static void s_copy_text (char *place, size_t room, msgpack_slice_t text)
{
    snprintf (place, room, "%.*s", (int) text.bytes, text.bytes ? (const char *) text.data : "");
}

// A reply that is being read.
typedef struct {
    dt_result_t *result;     // Owned; NULL if the request was not accepted.
    msgpack_cursor_t cursor; // Over its body.
} s_reply_t;

// Send a request and free its body. In any case, end the reply with s_end.
static int s_ask (admin_cluster_call_t *call, dt_admin_t operation, dt_buffer_t *body,
                  s_reply_t *reply)
{
    const dt_call_options_t options = {.timeout_ms = call->timeout_ms};
    *reply = (s_reply_t){0};
    call->why[0] = 0;
    int code = dt_client_admin (call->client, operation, dt_bytes (body->data, body->bytes),
                                &options, &reply->result);
    dt_buffer_deinit (body);
    const dt_result_t *result = reply->result;
    if (!result) {
        return code;
    }
    msgpack_cursor_init (&reply->cursor, result->body.data, result->body.bytes);
    if (code != DT_SUCCESS) {
        s_copy_text (call->why, sizeof call->why,
                     (msgpack_slice_t){result->message.data, result->message.bytes});
    }
    return code;
}

static int s_end (s_reply_t *reply, int code)
{
    dt_result_free (&reply->result);
    return code == DT_SUCCESS && reply->cursor.rc != 0 ? DT_MALFORMED : code;
}

// Later versions may append elements to the array.
static void s_open_array (msgpack_cursor_t *cursor, uint32_t elements_min)
{
    if (msgpack_cursor_array (cursor) < elements_min) {
        msgpack_cursor_fail (cursor);
    }
}

enum { S_GET_FLAGS = ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_LOCAL | ADMIN_CLUSTER_PLANS };

static int s_read_catalog (const dt_result_t *result, cluster_catalog_t *catalog)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    const msgpack_slice_t bytes = msgpack_cursor_bytes (&cursor);
    cluster_catalog_t read = {0};
    if (cursor.rc != 0 || cluster_wire_read (&read, bytes.data, bytes.bytes) != 0) {
        return DT_MALFORMED;
    }
    cluster_catalog_deinit (catalog);
    *catalog = read;
    return DT_SUCCESS;
}

int admin_cluster_get (admin_cluster_call_t *call, uint32_t flags, cluster_catalog_t *catalog)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, flags & S_GET_FLAGS);
    s_reply_t reply;
    const int code = s_ask (call, DT_ADMIN_CLUSTER_GET, &body, &reply);
    return s_end (&reply, code == DT_SUCCESS ? s_read_catalog (reply.result, catalog) : code);
}

int admin_cluster_get_at (admin_link_t *link, uint32_t flags, cluster_catalog_t *catalog)
{
    const dt_call_options_t options = {.timeout_ms = link->source->timeout_ms};
    const int code =
        admin_link_ask_number (link, DT_ADMIN_CLUSTER_GET, flags & S_GET_FLAGS, options);
    return code == DT_SUCCESS ? s_read_catalog (&link->result, catalog) : code;
}

static void s_read_proposal (msgpack_cursor_t *cursor, admin_cluster_proposal_t *proposal)
{
    admin_cluster_proposal_t read = {0};
    s_open_array (cursor, 3);
    cluster_wire_read_plan (&read.plan, cursor);
    read.steps_count = msgpack_cursor_array (cursor);
    read.steps = dt_zalloc (read.steps_count + 1, sizeof *read.steps);
    for (size_t i = 0; i < read.steps_count && cursor->rc == 0; i++) {
        cluster_wire_read_step (&read.steps[i], cursor);
    }
    if (!msgpack_cursor_take_nil (cursor)) {
        s_copy_text (read.warning, sizeof read.warning, msgpack_cursor_bytes (cursor));
    }
    if (cursor->rc == 0) {
        *proposal = read;
    } else {
        free (read.steps);
    }
}

int admin_cluster_submit (admin_cluster_call_t *call, const cluster_goal_t *goal, uint64_t token,
                          admin_cluster_proposal_t *proposal)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    cluster_wire_write_goal (goal, &body);
    msgpack_write_uint (&body, token);
    msgpack_write_uint (&body, call->is_dry_run);
    s_reply_t reply;
    int code = s_ask (call, DT_ADMIN_PLAN_SUBMIT, &body, &reply);
    if (code == DT_SUCCESS) {
        s_read_proposal (&reply.cursor, proposal);
    }
    return s_end (&reply, code);
}

int admin_cluster_cancel (admin_cluster_call_t *call, uint64_t plan_id, cluster_plan_t *plan)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, plan_id);
    msgpack_write_uint (&body, call->is_dry_run);
    s_reply_t reply;
    cluster_plan_t read = {0};
    int code = s_ask (call, DT_ADMIN_PLAN_CANCEL, &body, &reply);
    if (code == DT_SUCCESS) {
        s_open_array (&reply.cursor, 1);
        cluster_wire_read_plan (&read, &reply.cursor);
    }
    code = s_end (&reply, code);
    if (code == DT_SUCCESS) {
        *plan = read;
    }
    return code;
}

int admin_cluster_set (admin_cluster_call_t *call, const admin_cluster_setting_t *settings,
                       size_t count)
{
    dt_assert (!call->is_dry_run);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, settings[i].name);
        if (settings[i].value) {
            msgpack_write_text (&body, settings[i].value);
        } else {
            msgpack_write_nil (&body);
        }
    }
    s_reply_t reply;
    return s_end (&reply, s_ask (call, DT_ADMIN_CLUSTER_SET, &body, &reply));
}

int admin_cluster_rebuild (admin_cluster_call_t *call, uint32_t *generation, cluster_ids_t *voters)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, call->is_dry_run);
    s_reply_t reply;
    uint32_t next = 0;
    cluster_ids_t ids = {0};
    int code = s_ask (call, DT_ADMIN_CATALOG_REBUILD, &body, &reply);
    if (code == DT_SUCCESS) {
        msgpack_cursor_t *cursor = &reply.cursor;
        s_open_array (cursor, 2);
        next = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
        for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
            if (!cluster_ids_add (&ids, (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX))) {
                msgpack_cursor_fail (cursor);
            }
        }
    }
    code = s_end (&reply, code);
    if (code == DT_SUCCESS) {
        *generation = next;
        *voters = ids;
    }
    return code;
}
