#include "dtkv/cluster/reconciler/reconciler_step_calls.h"

#include <stdarg.h>
#include <stdio.h>

#include "actors/fiber/fiber.h"
#include "base/dt_assert.h"
#include "base/dt_text.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

#define READ_NS   INT64_C (1000000000)
#define CHANGE_NS INT64_C (5000000000)

cluster_group_t *reconciler_find_group (const cluster_catalog_t *catalog, uint32_t group_id)
{
    return group_id == catalog->group.id ? (cluster_group_t *) &catalog->group
                                         : cluster_catalog_group (catalog, group_id);
}

bool reconciler_can_call (const cluster_catalog_t *view, uint32_t node_id)
{
    const cluster_node_t *node = cluster_catalog_node (view, node_id);
    return node && node->is_up && node->version[0];
}

bool reconciler_is_over (int rc)
{
    return rc == DT_ERR_CANCELLED || rc == DT_ERR_NOT_LEADER;
}

void reconciler_format (char *text, size_t size, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, size, format, arguments);
    va_end (arguments);
    size_t left = strlen (text);
    for (size_t length; left > 0 && (length = dt_utf8_length ((uint8_t *) text, left)) > 0;) {
        text += length;
        left -= length;
    }
    *text = '\0';
}

static const cluster_catalog_t *s_view (const reconciler_calls_t *self)
{
    return self->port->view (self->port->self);
}

// Send a request. `what` completes the sentence "node 4 cannot ... group 7".
static int s_call (reconciler_calls_t *self, reconciler_call_t call, const char *what,
                   dt_buffer_t *reply)
{
    bool reads = call.operation == PROTOCOL_CONFIG_GET ||
                 call.operation == PROTOCOL_SUBTREE_STATUS ||
                 call.operation == PROTOCOL_SUBTREE_CHECK;
    call.group_id = self->group_id;
    call.deadline_ns = fiber_now_ns () + (reads ? READ_NS : CHANGE_NS);
    dt_buffer_clear (reply);
    int code = self->port->call (self->port->self, &call, reply);
    if (code == 0) {
        return 0;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->data, reply->bytes);
    msgpack_slice_t reason = msgpack_cursor_bytes (&cursor);
    if (code < 0 || reason.bytes == 0) {
        const char *text = code < 0 ? "it does not answer" : dt_error_text (-code);
        reason = (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
    }
    // A node that has just been admitted trusts nobody until the catalog has reached it.
    if (-code == DT_ERR_DENIED && msgpack_cursor_uint (&cursor) == PROTOCOL_REASON_UNTRUSTED_NODE) {
        reconciler_format (self->why, sizeof self->why,
                           "node %u has yet to learn that it was admitted to the cluster",
                           call.node_id);
        return DT_ERR_DENIED;
    }
    reconciler_format (self->why, sizeof self->why, "node %u cannot %s group %u: %.*s",
                       call.node_id, what, self->group_id, (int) reason.bytes, reason.data);
    // That a node does not lead its group must not be taken for the end of the reconciler's term.
    return code < 0 ? code : -code == DT_ERR_NOT_LEADER ? DT_ERR_NOT_READY : -code;
}

// Send a request whose reply holds at most a number, and free its body. `number` may be NULL.
static int s_send (reconciler_calls_t *self, reconciler_call_t call, const char *what,
                   dt_buffer_t *body, uint64_t *number)
{
    dt_buffer_t reply = {0};
    call.body = body->bytes > 0 ? body : NULL;
    int rc = s_call (self, call, what, &reply);
    if (rc == 0 && number) {
        rc = protocol_number_read ((msgpack_slice_t){reply.data, reply.bytes}, number);
    }
    dt_buffer_deinit (&reply);
    dt_buffer_deinit (body);
    return rc;
}

// Ask one node for the configuration. DT_ERR_NOT_READY: it is not the leader.
static int s_read_at (reconciler_calls_t *self, uint32_t node_id)
{
    dt_buffer_t reply = {0};
    reconciler_call_t call = {.node_id = node_id, .operation = PROTOCOL_CONFIG_GET};
    int rc = s_call (self, call, "read", &reply);
    rc = rc == 0 ? reconciler_config_read (&self->config, reply.data, reply.bytes) : rc;
    dt_buffer_deinit (&reply);
    self->leader = rc == 0 ? self->config.leader : 0;
    if (rc == 0 && (self->leader != node_id || self->config.index < self->index_min)) {
        return DT_ERR_NOT_READY;
    }
    return rc;
}

// The next node that may lead the group or know its leader; 0 if all have been asked.
static uint32_t s_next_to_ask (const reconciler_calls_t *self, const cluster_ids_t *asked)
{
    const cluster_catalog_t *view = s_view (self);
    const cluster_group_t *group = reconciler_find_group (view, self->group_id);
    if (!group) {
        return 0;
    }
    const cluster_ids_t leaders = {2, {self->leader, group->leader}};
    const cluster_ids_t *lists[] = {&leaders, &group->voters, &group->next_voters,
                                    &group->observers};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        for (uint32_t j = 0; j < lists[i]->count; j++) {
            uint32_t id = lists[i]->ids[j];
            if (reconciler_can_call (view, id) && !cluster_ids_has (asked, id)) {
                return id;
            }
        }
    }
    return 0;
}

int reconciler_calls_read (reconciler_calls_t *self)
{
    cluster_ids_t asked = {0};
    uint32_t id;
    while ((id = s_next_to_ask (self, &asked)) != 0 && cluster_ids_add (&asked, id)) {
        int rc = s_read_at (self, id);
        if (rc == 0 || reconciler_is_over (rc)) {
            return rc;
        }
    }
    const cluster_group_t *group = reconciler_find_group (s_view (self), self->group_id);
    reconciler_format (self->why, sizeof self->why, "group %u %s", self->group_id,
                       group ? "has no leader that answers" : "has been removed");
    return group ? DT_ERR_NO_QUORUM : DT_ERR_NOT_FOUND;
}

int reconciler_calls_ask (reconciler_calls_t *self, uint32_t operation, const dt_buffer_t *body,
                          const char *what, dt_buffer_t *reply)
{
    int rc = reconciler_calls_read (self);
    reconciler_call_t call = {.node_id = self->leader, .operation = operation, .body = body};
    return rc == 0 ? s_call (self, call, what, reply) : rc;
}

int reconciler_calls_change (reconciler_calls_t *self, const reconciler_lists_t *lists)
{
    dt_buffer_t body = {0};
    reconciler_config_write_change (&self->config, lists, s_view (self), &body);
    reconciler_call_t call = {.node_id = self->config.leader, .operation = PROTOCOL_CONFIG_PREPARE};
    uint64_t index = 0;
    int rc = s_send (self, call, "change the members of", &body, &index);
    if (rc == 0 && index > self->index_min) {
        self->index_min = index;
    }
    return rc;
}

// Without a joint configuration config_commit has nothing to do, but the leader accepts it only
// once its latest configuration is committed, and answers with that configuration's index.
int reconciler_calls_confirm (reconciler_calls_t *self)
{
    if (self->config.index == 0) {
        return DT_ERR_NOT_READY; // The index 0 would commit any change that has begun since.
    }
    dt_assert (!self->config.is_joint);
    dt_buffer_t body = {0};
    protocol_number_write (&body, self->config.index);
    reconciler_call_t call = {.node_id = self->config.leader, .operation = PROTOCOL_CONFIG_COMMIT};
    uint64_t index = 0;
    int rc = s_send (self, call, "confirm the members of", &body, &index);
    if (rc == DT_ERR_BAD_CHANGE || (rc == 0 && index != self->config.index)) {
        reconciler_format (self->why, sizeof self->why, "the members of group %u keep changing",
                           self->group_id);
        return DT_ERR_CHANGE_BUSY;
    }
    return rc;
}

int reconciler_calls_transfer (reconciler_calls_t *self, uint32_t node_id)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, node_id);
    reconciler_call_t call = {.node_id = self->config.leader,
                              .operation = PROTOCOL_TRANSFER_LEADER};
    int rc = s_send (self, call, "hand over the lead of", &body, NULL);
    self->leader = rc == 0 ? node_id : self->leader;
    return rc == DT_ERR_BAD_CHANGE ? DT_ERR_CHANGE_BUSY : rc; // The node was a voter just now.
}

int reconciler_calls_give (reconciler_calls_t *self, uint32_t node_id)
{
    dt_buffer_t body = {0};
    reconciler_config_write_replica (&self->config, node_id, s_view (self), &body);
    reconciler_call_t call = {.node_id = node_id, .operation = PROTOCOL_GROUP_ADD};
    int rc = s_send (self, call, "host", &body, NULL);
    return rc == DT_ERR_TOO_BIG ? DT_ERR_BAD_CHANGE : rc;
}

int reconciler_calls_ping (reconciler_calls_t *self, uint32_t node_id)
{
    dt_buffer_t body = {0};
    reconciler_call_t call = {.node_id = node_id, .operation = PROTOCOL_PING};
    return s_send (self, call, "be asked to delete its replica of", &body, NULL);
}

static bool s_is_rival (const reconciler_calls_t *self, uint32_t node_id)
{
    const cluster_group_t *group = reconciler_find_group (s_view (self), self->group_id);
    return group && cluster_ids_has (&group->rivals, node_id);
}

// The index makes the node refuse a request that arrives after it has joined the group again.
int reconciler_calls_delete (reconciler_calls_t *self, uint32_t node_id)
{
    dt_assert (!self->config.is_joint);
    dt_assert (!cluster_ids_has (&self->config.voters, node_id));
    dt_assert (!cluster_ids_has (&self->config.observers, node_id));
    if (s_is_rival (self, node_id)) {
        return 0; // The replica there belongs to another group, so this one has none to delete.
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, PROTOCOL_GROUP_DISCARD);
    msgpack_write_uint (&body, self->config.index);
    msgpack_write_uint (&body, self->config.term);
    reconciler_call_t call = {.node_id = node_id, .operation = PROTOCOL_GROUP_REMOVE};
    int rc = s_send (self, call, "delete its replica of", &body, NULL);
    return rc == DT_ERR_UNKNOWN_GROUP ? 0 : rc;
}

int reconciler_calls_retire (reconciler_calls_t *self, uint32_t node_id)
{
    dt_buffer_t body = {0};
    reconciler_call_t call = {.node_id = node_id, .operation = PROTOCOL_GROUP_REMOVE};
    int rc = s_send (self, call, "remove its replica of", &body, NULL);
    return rc == DT_ERR_UNKNOWN_GROUP ? 0 : rc;
}
