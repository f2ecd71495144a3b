// The calls of dt_server.h about the groups that a node hosts.

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/engine/node_local.h"
#include "raft/engine/node_plan.h"
#include "raft/group/raft_change.h"
#include "transport/protocol/protocol_operation.h"

static int s_may_change (dt_server_t *node, node_complaint_t *why)
{
    if (fiber_self ()) {
        return node_complain (why, "a state machine or a fiber cannot wait for a change of groups");
    }
    return node_of (node) ? 0 : node_complain (why, "the node was stopped");
}

static int s_add (dt_server_t *node, uint32_t group, const raft_config_t *config, uint64_t term,
                  node_complaint_t *why)
{
    dt_buffer_t body = {0};
    raft_change_write (&body, config, 0, term);
    const int rc = node_change_group (node_of (node), PROTOCOL_GROUP_ADD, group, &body, why);
    dt_buffer_deinit (&body);
    return rc;
}

static int s_host (dt_server_t *node, uint32_t group, const dt_server_group_t *plan,
                   node_complaint_t *why)
{
    node_local_t *local = node_local_of (node);
    raft_config_t *config = dt_malloc (sizeof *config);
    int rc = node_plan_read (plan, local->config->members, config, why);
    rc = rc ? rc : s_add (node, group, config, 0, why);
    if (rc == DT_ERR_DENIED && !raft_config_is_voter (config, local->config->node_id)) {
        const uint64_t term = node_local_return_term (local, group, &config->voters);
        (void) node_complain (
            why, "this node's vote in the group is lost, and no member has confirmed that "
                 "the node has left the voters; make it an observer, and try again");
        rc = term ? s_add (node, group, config, term, why) : rc;
    }
    free (config);
    return rc;
}

int dt_server_group_add (dt_server_t *node, uint32_t group, const dt_server_group_t *plan,
                         char *error, size_t error_bytes)
{
    node_complaint_t why = {""};
    int rc = s_may_change (node, &why);
    rc = rc ? rc : s_host (node, group, plan ? plan : &(dt_server_group_t){0}, &why);
    return node_local_explain (rc, why.text, error, error_bytes);
}

// Takes the body.
static int s_change (dt_server_t *node, uint32_t operation, uint32_t group, dt_buffer_t body,
                     char *error, size_t error_bytes)
{
    node_complaint_t why = {""};
    int rc = s_may_change (node, &why);
    rc = rc ? rc : node_change_group (node_of (node), operation, group, &body, &why);
    dt_buffer_deinit (&body);
    return node_local_explain (rc, why.text, error, error_bytes);
}

int dt_server_group_remove (dt_server_t *node, uint32_t group, char *error, size_t error_bytes)
{
    return s_change (node, PROTOCOL_GROUP_REMOVE, group, (dt_buffer_t){0}, error, error_bytes);
}

int dt_server_group_restart (dt_server_t *node, uint32_t group, char *error, size_t error_bytes)
{
    return s_change (node, PROTOCOL_GROUP_RESTART, group, (dt_buffer_t){0}, error, error_bytes);
}

int dt_server_group_discard (dt_server_t *node, uint32_t group, char *error, size_t error_bytes)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, PROTOCOL_GROUP_DISCARD);
    return s_change (node, PROTOCOL_GROUP_REMOVE, group, body, error, error_bytes);
}

static dt_server_group_state_t s_state (msgpack_slice_t name)
{
    static const char *const names[] = {
        [DT_SERVER_GROUP_LEADING] = "leads",
        [DT_SERVER_GROUP_FOLLOWING] = "follows",
        [DT_SERVER_GROUP_LEFT_OVER] = "is left over",
        [DT_SERVER_GROUP_FAILED] = "has failed",
    };
    for (size_t i = DT_SERVER_GROUP_LEADING; i < sizeof names / sizeof *names; i++) {
        if (name.bytes == strlen (names[i]) && memcmp (name.data, names[i], name.bytes) == 0) {
            return (dt_server_group_state_t) i;
        }
    }
    return DT_SERVER_GROUP_WAITING;
}

int dt_server_groups (dt_server_t *node, dt_server_hosted_t **groups_p, size_t *count)
{
    if (!node || !groups_p || !count) {
        return DT_SERVER_USAGE;
    }
    node_local_t *local = node_local_of (node);
    const raft_call_t call = {.operation = PROTOCOL_GROUP_LIST,
                              .deadline_ns = node_local_deadline_ns (local, 0)};
    raft_call_reply_t reply;
    if (node_local_ask (local, &call, &(dt_buffer_t){0}, &reply) == 0) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, reply.body.data, reply.body.bytes);
        *count = msgpack_cursor_array (&cursor);
        *groups_p = dt_zalloc (*count + 1, sizeof **groups_p);
        for (size_t i = 0; i < *count; i++) {
            (void) msgpack_cursor_array (&cursor);
            (*groups_p)[i].group = (uint32_t) msgpack_cursor_uint (&cursor);
            (*groups_p)[i].state = s_state (msgpack_cursor_bytes (&cursor));
            (void) msgpack_cursor_bytes (&cursor);
        }
    }
    dt_buffer_deinit (&reply.body);
    return reply.code;
}
