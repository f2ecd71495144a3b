// Changes of membership. Each step reads this node's configuration and proposes the next one. The leader
// refuses a step that was made from an outdated configuration, so no concurrent change is undone.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/node/node_local.h"
#include "dtkv/node/node_members.h"
#include "raft/group/raft_change.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_operation.h"

enum { PAUSE_MS = 20 }; // Between two steps.

typedef struct {
    node_local_t *local;     // Borrowed.
    raft_call_t call;        // Has the group and the deadline.
    raft_node_info_t member; // Its addresses are empty if they were not given.
    dt_replica_role_t role;  // What it is to become.
    raft_config_t config;    // What the step proposes.
    raft_call_reply_t reply; // The last one.
} s_change_t;

static int s_refuse (s_change_t *self, int rc, const char *why)
{
    snprintf (self->reply.text, sizeof self->reply.text, "%s", why);
    return rc;
}

static int s_read_member (s_change_t *self, const char *text)
{
    const char *why = "give one member, as ID or as ID=PEER-ENDPOINT,SERVICE-ENDPOINT";
    const char *at;
    if (text[strspn (text, "0123456789")] == 0) {
        const unsigned long long id = strtoull (text, NULL, 10);
        self->member.id = id <= UINT32_MAX ? (uint32_t) id : 0;
    } else if (node_members_parse (text, false, &self->config, &at, &why) == 0 &&
               self->config.nodes_count == 1) {
        self->member = self->config.nodes[0];
    }
    return self->member.id != 0 ? 0 : s_refuse (self, DT_SERVER_USAGE, why);
}

static int s_ask (s_change_t *self, uint32_t operation, dt_buffer_t *body)
{
    self->call.operation = operation;
    dt_buffer_deinit (&self->reply.body);
    return node_local_ask (self->local, &self->call, body, &self->reply);
}

static void s_read_ids (msgpack_slice_t config, const char *name, raft_node_list_t *list)
{
    const msgpack_slice_t ids = protocol_status_find (config, name).raw;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, ids.data, ids.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        (void) raft_node_list_add (list, (raft_node_id_t) msgpack_cursor_uint (&cursor));
    }
}

// With all addresses in the proposal, the leader can refuse one that is missing or in use.
static void s_read_config (msgpack_slice_t body, raft_config_t *config)
{
    *config = (raft_config_t){0};
    s_read_ids (body, "voters", &config->voters);
    s_read_ids (body, "observers", &config->observers);
    const msgpack_slice_t members = protocol_status_find (body, "members").raw;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, members.data, members.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        const msgpack_slice_t member = msgpack_cursor_object (&cursor, PROTOCOL_DEPTH_MAX);
        const msgpack_slice_t peer = protocol_status_find (member, "peer").text;
        const msgpack_slice_t service = protocol_status_find (member, "service").text;
        raft_node_info_t node = {.id = (raft_node_id_t) protocol_status_find (member, "id").number};
        snprintf (node.peer, sizeof node.peer, "%.*s", (int) peer.bytes, (const char *) peer.data);
        snprintf (node.service, sizeof node.service, "%.*s", (int) service.bytes,
                  (const char *) service.data);
        (void) raft_config_describe (config, &node);
    }
}

// DT_ERR_NOT_CAUGHT_UP also if a new voter has just become an observer, as it must first.
static int s_step (s_change_t *self)
{
    dt_buffer_t body = {0};
    int rc = s_ask (self, PROTOCOL_CONFIG_GET, &body);
    if (rc != 0) {
        return rc;
    }
    const msgpack_slice_t present = {self->reply.body.data, self->reply.body.bytes};
    raft_config_t *config = &self->config;
    s_read_config (present, config);
    const raft_node_id_t id = self->member.id;
    const bool is_member = raft_node_list_remove (&config->voters, id) ||
                           raft_node_list_remove (&config->observers, id);
    const bool votes = self->role == DT_REPLICA_VOTER && is_member;
    if (self->role != DT_REPLICA_REMOVED) {
        if (!is_member && !*self->member.peer) {
            return s_refuse (self, DT_ERR_BAD_CHANGE, "a new member needs its endpoints");
        }
        if (!raft_node_list_add (votes ? &config->voters : &config->observers, id) ||
            (*self->member.peer && !raft_config_describe (config, &self->member))) {
            return s_refuse (self, DT_ERR_BAD_CHANGE, "the group would have too many nodes");
        }
    }
    raft_change_write (&body, config, PROTOCOL_CHANGE_AUTO_COMMIT | PROTOCOL_CHANGE_READY,
                       protocol_status_find (present, "index").number);
    rc = s_ask (self, PROTOCOL_CONFIG_PREPARE, &body);
    return rc == 0 && self->role == DT_REPLICA_VOTER && !votes ? DT_ERR_NOT_CAUGHT_UP : rc;
}

static int s_change (s_change_t *self)
{
    int rc;
    while ((rc = s_step (self)) == DT_ERR_NOT_CAUGHT_UP || rc == DT_ERR_CHANGE_BUSY) {
        if (node_local_deadline_ns (self->local, 2 * PAUSE_MS) >= self->call.deadline_ns) {
            return s_refuse (self, DT_SERVER_TIMEOUT, dt_error_text (rc));
        }
        usleep (PAUSE_MS * 1000);
    }
    if (rc == DT_ERR_DISK_FAILED) {
        return DT_REPLICA_OUTCOME_UNKNOWN;
    }
    return rc > 0 || rc == DT_ERR_NO_QUORUM || rc == DT_ERR_MALFORMED ? DT_SERVER_BAD_CHANGE : rc;
}

int dt_replica_set_member (dt_replica_t *replica, const char *member, dt_replica_role_t role,
                           uint32_t timeout_ms, char *error, size_t error_bytes)
{
    s_change_t *self = dt_zalloc (1, sizeof *self);
    int rc = DT_SERVER_USAGE;
    if (replica && member && (unsigned) role <= DT_REPLICA_REMOVED) {
        self->local = replica->local;
        self->call.group_id = replica->group_id;
        self->call.deadline_ns = node_local_deadline_ns (self->local, timeout_ms);
        self->role = role;
        rc = s_read_member (self, member);
        // A follower may not know yet of a member that was just added elsewhere.
        rc = rc ? rc : dt_replica_catch_up (replica, timeout_ms);
        rc = rc ? rc : s_change (self);
    }
    if (rc != 0 && error && error_bytes > 0) {
        snprintf (error, error_bytes, "%s",
                  *self->reply.text ? self->reply.text : dt_error_text (rc));
    }
    dt_buffer_deinit (&self->reply.body);
    free (self);
    return rc;
}
