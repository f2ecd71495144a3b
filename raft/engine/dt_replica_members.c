// A group's members. Each step of a change reads this node's configuration and proposes the next one. The
// leader refuses a step that was made from an outdated configuration, so no concurrent change is undone.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/engine/node_local.h"
#include "raft/engine/node_members.h"
#include "raft/group/raft_change.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_operation.h"

enum {
    PAUSE_MS = 20, // Between two steps.
    ASK_MS = 2000, // For each question to another node.
};

typedef struct {
    node_local_t *local;     // Borrowed.
    raft_call_t call;        // Has the group and the deadline.
    raft_node_info_t member; // Its addresses are empty if they were not given.
    dt_replica_role_t role;  // What it is to become.
    raft_config_t config;    // What the step proposes.
    raft_call_reply_t reply; // The last one.
    uint64_t needed_index;   // What a new voter must have applied; 0 until that is known.
    char obstacle[2 * RAFT_CALL_TEXT_BYTES]; // Why it has not; may be empty.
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

// --- the node that joins -------------------------------------------------------------------------

static uint64_t s_number (const raft_call_reply_t *reply, const char *name)
{
    return protocol_status_find ((msgpack_slice_t){reply->body.data, reply->body.bytes}, name)
        .number;
}

// A node that is down must leave time for the change itself.
static raft_call_t s_question (const s_change_t *self, raft_node_id_t node)
{
    const int64_t now_ns = self->local->env.now_ns (&self->local->env);
    const int64_t share_ns = (self->call.deadline_ns - now_ns) / 4;
    const int64_t wait_ns = share_ns < NODE_LOCAL_MS (ASK_MS) ? share_ns : NODE_LOCAL_MS (ASK_MS);
    return (raft_call_t){.node_id = node,
                         .group_id = self->call.group_id,
                         .operation = PROTOCOL_STATUS,
                         .deadline_ns = now_ns + wait_ns};
}

// A replica that was left behind may also name a leader that is not a voter, but it serves no read.
static bool s_has_other_group (const s_change_t *self, const raft_call_reply_t *status)
{
    raft_node_list_t voters = self->config.voters;
    s_read_ids ((msgpack_slice_t){self->reply.body.data, self->reply.body.bytes}, "next_voters",
                &voters);
    const raft_node_id_t leader = (raft_node_id_t) s_number (status, "leader");
    return leader != 0 && !raft_node_list_has (&voters, leader) &&
           node_local_catch_up (self->local, s_question (self, self->member.id)) == 0;
}

// The leader also hears from a member that this node cannot call.
static uint64_t s_applied_by_leaders_word (const s_change_t *self)
{
    raft_call_t call = s_question (self, (raft_node_id_t) s_number (&self->reply, "leader"));
    call.operation = PROTOCOL_CONFIG_GET;
    raft_call_reply_t reply;
    (void) node_local_ask (self->local, &call, &(dt_buffer_t){0}, &reply);
    const msgpack_slice_t members =
        protocol_status_find ((msgpack_slice_t){reply.body.data, reply.body.bytes}, "members").raw;
    uint64_t applied = 0;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, members.data, members.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        const msgpack_slice_t member = msgpack_cursor_object (&cursor, PROTOCOL_DEPTH_MAX);
        if (protocol_status_find (member, "id").number == self->member.id) {
            applied = protocol_status_find (member, "applied").number;
        }
    }
    dt_buffer_deinit (&reply.body);
    return applied;
}

// The leader checks only that the node has stored the log.
static int s_check_applied (s_change_t *self, const raft_call_reply_t *status)
{
    uint64_t applied = 0;
    const char *why = NULL;
    const char *detail = "";
    switch (status->code) {
    case 0:
        applied = s_number (status, "applied_index");
        why = "its state machine has not applied the log yet";
        break;
    case DT_ERR_UNKNOWN_GROUP:
        why = "it does not host the group";
        break;
    case DT_ERR_DENIED:
        applied = s_applied_by_leaders_word (self);
        why = "it has not joined the group; check that it hosts the group with the present "
              "members, and read its log";
        break;
    case DT_ERR_TIMEOUT:
    case DT_ERR_BUSY:
    case DT_ERR_NOT_READY:
    case DT_ERR_STOPPING:
    case DT_ERR_OUTCOME_UNKNOWN:
        applied = s_applied_by_leaders_word (self);
        break;
    default:
        why = "the group has failed on that node: ";
        detail = *status->text ? status->text : dt_error_text (status->code);
    }
    if (applied >= self->needed_index) {
        self->obstacle[0] = 0;
        return 0;
    }
    if (why) {
        snprintf (self->obstacle, sizeof self->obstacle,
                  "node %u cannot become a voter, because %s%s", self->member.id, why, detail);
    }
    return DT_ERR_NOT_CAUGHT_UP;
}

// The index is set once, or a node of a busy group might never reach it.
static int s_find_needed_index (s_change_t *self)
{
    raft_call_t call = self->call;
    call.operation = PROTOCOL_STATUS;
    raft_call_reply_t status;
    const int rc = node_local_ask (self->local, &call, &(dt_buffer_t){0}, &status);
    self->needed_index = s_number (&status, "commit_index");
    dt_buffer_deinit (&status.body);
    return rc;
}

// Look at a node before it is added or promoted. `config` and `reply` have the present members.
static int s_check_node (s_change_t *self)
{
    const raft_node_id_t id = self->member.id;
    const bool observes = raft_node_list_has (&self->config.observers, id);
    if (self->role == DT_REPLICA_REMOVED || raft_node_list_has (&self->config.voters, id) ||
        (observes && self->role == DT_REPLICA_OBSERVER)) {
        return 0;
    }
    int rc = observes && self->needed_index == 0 ? s_find_needed_index (self) : 0;
    if (rc != 0) {
        return rc;
    }
    const raft_call_t call = s_question (self, id);
    raft_call_reply_t status;
    if (node_local_ask (self->local, &call, &(dt_buffer_t){0}, &status) == 0 &&
        s_has_other_group (self, &status)) {
        rc = s_refuse (self, DT_ERR_BAD_CHANGE,
                       "the node hosts a different group with this id; remove that group from the "
                       "node, and add it there with this group's present members");
    } else if (observes) {
        rc = s_check_applied (self, &status);
    }
    dt_buffer_deinit (&status.body);
    return rc;
}

// --- the change ----------------------------------------------------------------------------------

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
    rc = s_check_node (self);
    if (rc != 0) {
        return rc;
    }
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
    while ((rc = s_step (self)) == DT_ERR_NOT_CAUGHT_UP || rc == DT_ERR_CHANGE_BUSY ||
           rc == DT_ERR_NOT_READY) {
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
    const bool is_held_up = rc == DT_SERVER_TIMEOUT && *self->obstacle;
    rc =
        node_local_explain (rc, is_held_up ? self->obstacle : self->reply.text, error, error_bytes);
    dt_buffer_deinit (&self->reply.body);
    free (self);
    return rc;
}

// After a linearizable read, a member has the latest committed configuration, and a leader's term.
uint64_t node_local_return_term (node_local_t *self, uint32_t group_id,
                                 const raft_node_list_t *voters)
{
    uint64_t term = 0;
    for (uint32_t i = 0; term == 0 && i < voters->count; i++) {
        const raft_call_t call = {.node_id = voters->ids[i],
                                  .group_id = group_id,
                                  .operation = PROTOCOL_CONFIG_GET,
                                  .deadline_ns = node_local_deadline_ns (self, ASK_MS)};
        raft_call_reply_t reply = {0};
        if (node_local_catch_up (self, call) == 0 &&
            node_local_ask (self, &call, &(dt_buffer_t){0}, &reply) == 0) {
            const msgpack_slice_t config = {reply.body.data, reply.body.bytes};
            raft_node_list_t present = {0};
            raft_node_list_t next = {0};
            s_read_ids (config, "voters", &present);
            s_read_ids (config, "next_voters", &next);
            const bool has_left = !raft_node_list_has (&present, self->config->node_id) &&
                                  next.count == 0 &&
                                  protocol_status_find (config, "index").number <= reply.index;
            term = has_left ? protocol_status_find (config, "term").number : 0;
        }
        dt_buffer_deinit (&reply.body);
    }
    return term;
}

// --- what this node knows ------------------------------------------------------------------------

// As a stale read, it is refused by a node that has left the group.
static int s_look (dt_replica_t *replica, raft_call_reply_t *reply)
{
    const raft_call_t call = {.group_id = replica->group_id,
                              .operation = PROTOCOL_CONFIG_GET,
                              .read_mode = PROTOCOL_READ_STALE,
                              .deadline_ns = node_local_deadline_ns (replica->local, 0)};
    const int rc = node_local_ask (replica->local, &call, &(dt_buffer_t){0}, reply);
    return rc == DT_ERR_NOT_LEADER ? DT_SERVER_UNKNOWN_GROUP : rc;
}

int dt_replica_leader (dt_replica_t *replica, uint32_t *leader)
{
    raft_call_reply_t reply = {0};
    const int rc = replica && leader ? s_look (replica, &reply) : DT_SERVER_USAGE;
    const msgpack_slice_t config = {reply.body.data, reply.body.bytes};
    if (rc == 0 || rc == DT_ERR_NOT_READY) {
        *leader = rc == 0 ? (uint32_t) protocol_status_find (config, "leader").number : 0;
    }
    dt_buffer_deinit (&reply.body);
    return rc == DT_ERR_NOT_READY ? 0 : rc;
}

typedef struct {
    dt_replica_member_t members[RAFT_CONFIG_NODES_MAX]; // First, because the application frees it.
    raft_config_t config;                               // Holds their texts.
} s_listing_t;

int dt_replica_members (dt_replica_t *replica, dt_replica_member_t **members_p, size_t *count)
{
    raft_call_reply_t reply = {0};
    const int rc = replica && members_p && count ? s_look (replica, &reply) : DT_SERVER_USAGE;
    if (rc == 0) {
        s_listing_t *listing = dt_malloc (sizeof *listing);
        raft_config_t *config = &listing->config;
        s_read_config ((msgpack_slice_t){reply.body.data, reply.body.bytes}, config);
        raft_config_forget_strangers (config);
        for (uint32_t i = 0; i < config->nodes_count; i++) {
            const raft_node_info_t *node = &config->nodes[i];
            const dt_replica_role_t role =
                raft_config_is_voter (config, node->id) ? DT_REPLICA_VOTER : DT_REPLICA_OBSERVER;
            listing->members[i] = (dt_replica_member_t){node->id, role, node->peer, node->service};
        }
        *members_p = listing->members;
        *count = config->nodes_count;
    }
    dt_buffer_deinit (&reply.body);
    return rc == DT_ERR_NOT_READY ? DT_SERVER_TIMEOUT : rc;
}
