#include "dtkv/dtd/dtd_backup_source.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/backup/backup_dir.h"
#include "dtkv/backup/backup_moves.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/cluster/cluster_lineage.h"
#include "dtkv/cluster/cluster_wire.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/service/cluster/admin_hosts.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_operation.h"

enum {
    GREETING_MS = 700, // The first calls over a new link can be lost, so they are repeated.
    GREETINGS_MAX = 8,
    REQUEST_MS = 5000,
    DISK_MS = 30000, // For a request that waits for the node's disk.
};

#define SNAPSHOT_WAIT_NS (600 * INT64_C (1000000000))

// --- requests ------------------------------------------------------------------------------------

static bool s_is (msgpack_slice_t text, const char *other)
{
    return text.bytes == strlen (other) && memcmp (text.data, other, text.bytes) == 0;
}

static uint32_t s_timeout_ms (uint32_t operation)
{
    return operation == PROTOCOL_GROUP_LIST ? GREETING_MS
           : operation == PROTOCOL_SNAPSHOT_TAKE || operation == PROTOCOL_SNAPSHOT_READ ||
                   operation == PROTOCOL_TOPIC_FILE_READ
               ? DISK_MS
               : REQUEST_MS;
}

// Send a request, and free its body, which may be NULL. Returns the code of the reply or of the
// failure to get one: 0, a result of the store, or a DT_ERR_*.
static int s_ask (dtd_backup_source_t *self, backup_replica_t replica, uint32_t operation,
                  dt_buffer_t *body)
{
    raft_calls_question_t question = {
        .call = {.node_id = replica.node ? replica.node : self->port.node_id,
                 .group_id = replica.group,
                 .operation = operation,
                 .body = body ? body->data : NULL,
                 .bytes = body ? body->bytes : 0},
        .timeout_ms = s_timeout_ms (operation),
    };
    int rc = self->port.ask (self->port.context, &question, &self->reply);
    if (body) {
        dt_buffer_deinit (body);
    }
    if (rc != 0) {
        dt_buffer_deinit (&self->reply.body);
        self->reply = (raft_call_reply_t){.code = rc};
    }
    return self->reply.code;
}

static int s_ask_number (dtd_backup_source_t *self, backup_replica_t replica, uint32_t operation,
                         uint64_t number)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, number);
    return s_ask (self, replica, operation, &body);
}

static msgpack_cursor_t s_cursor (const dtd_backup_source_t *self)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->reply.body.data, self->reply.body.bytes);
    return cursor;
}

// Explain why the last request failed. Returns a DT_ERR_* code.
static int s_explain (const dtd_backup_source_t *self, backup_why_t *why)
{
    const raft_call_reply_t *reply = &self->reply;
    const char *text = *reply->text      ? reply->text
                       : reply->code > 0 ? dt_code_text (reply->code)
                                         : dt_error_text (reply->code);
    // One node that does not trust this one yet is no reason not to try the others.
    const bool is_passed_on = reply->code < 0 && reply->code != DT_ERR_DENIED;
    return backup_why (why, is_passed_on ? reply->code : DT_ERR_NOT_READY, "%s", text);
}

static int s_malformed (backup_why_t *why)
{
    return backup_why (why, DT_ERR_MALFORMED, "its reply is malformed");
}

// Ask a node for the list of its groups until it answers.
static int s_greet (dtd_backup_source_t *self, uint32_t node_id, backup_why_t *why)
{
    int code = DT_ERR_TIMEOUT;
    const bool is_silent = backup_queue_has (&self->silent, node_id);
    for (int i = 0; !is_silent && code == DT_ERR_TIMEOUT && i < GREETINGS_MAX; i++) {
        code = s_ask (self, (backup_replica_t){.node = node_id}, PROTOCOL_GROUP_LIST, NULL);
    }
    if (code == DT_ERR_TIMEOUT) {
        backup_queue_push (&self->silent, node_id);
        return backup_why (why, code, "it does not answer, or is older than 0.3.0");
    }
    if (code != 0) {
        return s_explain (self, why);
    }
    backup_queue_push (&self->reached, node_id);
    return 0;
}

static int s_reach (dtd_backup_source_t *self, uint32_t node_id, backup_why_t *why)
{
    const bool is_known = node_id == 0 || (backup_queue_has (&self->reached, node_id) &&
                                           !backup_queue_has (&self->silent, node_id));
    return is_known ? 0 : s_greet (self, node_id, why);
}

// --- the cluster ---------------------------------------------------------------------------------

// Add the groups of one node to a catalog that may be outdated.
static int s_add_groups (dtd_backup_source_t *self, cluster_catalog_t *catalog,
                         cluster_node_t *node, backup_why_t *why)
{
    int rc = s_greet (self, node->id, why);
    node->is_up = rc == 0;
    if (rc != 0) {
        return rc;
    }
    msgpack_cursor_t cursor = s_cursor (self);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        const uint32_t fields = msgpack_cursor_array (&cursor);
        const uint32_t id = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        const msgpack_slice_t state = msgpack_cursor_bytes (&cursor);
        for (uint32_t i = 2; i < fields; i++) {
            msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
        }
        const bool counts = id != 0 && !s_is (state, "is left over") && !s_is (state, "closed");
        cluster_group_t *group = counts ? cluster_catalog_put_group (catalog, id) : NULL;
        if (group) {
            (void) cluster_ids_add (&group->healthy, node->id);
        }
        if (group && !cluster_group_has (group, node->id)) {
            (void) cluster_ids_add (&group->voters, node->id);
        }
    }
    return cursor.rc == 0 ? 0 : s_malformed (why);
}

// Without a reconciler, the nodes themselves say which groups there are.
static int s_ask_nodes (dtd_backup_source_t *self, cluster_catalog_t *catalog, backup_why_t *why)
{
    cluster_node_t *own = cluster_catalog_put_node (catalog, self->port.node_id);
    if (own && own->state == 0) {
        own->state = CLUSTER_NODE_ACTIVE;
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        cluster_node_t *node = &catalog->nodes[i];
        if (self->has_catalog && node->state != CLUSTER_NODE_ACTIVE &&
            node->state != CLUSTER_NODE_DRAINING) {
            continue;
        }
        backup_why_t cause;
        int rc = s_add_groups (self, catalog, node, &cause);
        if (rc != 0 && (!self->has_catalog || rc == DT_ERR_INTERRUPTED)) {
            return backup_why (why, rc, "there is no catalog, and node %" PRIu32 " is needed: %s",
                               node->id, cause.text);
        }
        if (rc != 0) {
            dt_log_warn (self->port.env, BACKUP_LOG_PART,
                         "the catalog has no reconciler, and node %" PRIu32
                         " cannot be asked (%s); "
                         "a new group that only this node knows is not in the backup",
                         node->id, cause.text);
        }
    }
    return 0;
}

static int s_get_catalog (dtd_backup_source_t *self, cluster_catalog_t *catalog, backup_why_t *why)
{
    int code =
        s_ask_number (self, (backup_replica_t){0}, PROTOCOL_CLUSTER_GET, PROTOCOL_CLUSTER_FRESH);
    if (code == DT_ERR_UNKNOWN_OPERATION) { // This node has no peer endpoint.
        return 0;
    }
    if (code != 0) {
        return s_explain (self, why);
    }
    msgpack_cursor_t cursor = s_cursor (self);
    const msgpack_slice_t encoded = msgpack_cursor_bytes (&cursor);
    return cluster_wire_read (catalog, encoded.data, encoded.bytes) == 0 ? 0 : s_malformed (why);
}

// Such a node and this one do not trust each other, so its groups cannot be fetched.
static int s_refuse_unlisted (const cluster_catalog_t *catalog, backup_why_t *why)
{
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const uint32_t id = catalog->nodes[i].id;
        if (catalog->nodes[i].groups_unlisted > 0) {
            return backup_why (why, DT_ERR_NOT_READY,
                               "node %" PRIu32 " hosts groups but was never added to the cluster; "
                               "run `dtctl node add %" PRIu32 " --empty`, or `dtctl node remove "
                               "%" PRIu32 "` if it is gone for good",
                               id, id, id);
        }
    }
    return 0;
}

// An older node neither reports to the catalog nor supplies snapshots. It tells only some nodes
// which groups it hosts, so all nodes are asked. One that does not answer is passed over.
static int s_refuse_older (dtd_backup_source_t *self, const cluster_catalog_t *catalog,
                           backup_why_t *why)
{
    admin_hosts_t older = {0};
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        const backup_replica_t replica = {.node = node->id};
        const bool may_answer = node->is_up && node->state != CLUSTER_NODE_NEW &&
                                (node->version[0] || backup_queue_has (&self->reached, node->id));
        backup_why_t ignored;
        if (may_answer && s_reach (self, node->id, &ignored) == 0 &&
            s_ask_number (self, replica, PROTOCOL_GROUP_LIST, PROTOCOL_GROUP_LIST_OLDER) == 0) {
            admin_hosts_read (&older, self->reply.body.data, self->reply.body.bytes);
        }
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < older.count; i++) {
        if (admin_host_is_unlisted (&older.items[i], catalog)) {
            rc = backup_why (why, DT_ERR_NOT_READY,
                             "group %" PRIu32 " is on node %" PRIu32 ", which runs a version older "
                             "than 0.3.0; upgrade that node, or use `dtctl backup save`",
                             older.items[i].group, older.items[i].node);
        }
    }
    admin_hosts_deinit (&older);
    return rc;
}

static int s_survey (void *context, cluster_catalog_t *catalog, backup_why_t *why)
{
    dtd_backup_source_t *self = context;
    int rc = s_get_catalog (self, catalog, why);
    const cluster_node_t *own = cluster_catalog_node (catalog, self->port.node_id);
    if (rc == 0 && own && own->state == CLUSTER_NODE_REMOVED) {
        rc = backup_why (why, DT_ERR_NOT_READY,
                         "this node was removed from the cluster; set backup-dir on a member");
    }
    rc = rc ? rc : s_refuse_unlisted (catalog, why);
    char rivalry[CLUSTER_TEXT_BYTES];
    if (rc == 0 && cluster_lineage_has_rivals (catalog, rivalry)) {
        rc = backup_why (why, DT_ERR_NOT_READY, "%s", rivalry);
    }
    catalog->cluster_id = self->port.cluster_id;
    self->has_catalog = catalog->generation != 0;
    if (rc == 0 && catalog->reconciler == 0) {
        rc = s_ask_nodes (self, catalog, why);
    }
    rc = rc ? rc : s_refuse_older (self, catalog, why);
    if (catalog->first_group == 0 && catalog->groups_count > 0) {
        const uint32_t first = self->port.first_group;
        catalog->first_group =
            cluster_catalog_group (catalog, first) ? first : catalog->groups[0].id;
    }
    return rc;
}

// --- one replica ---------------------------------------------------------------------------------

// A group's copy of the access rules is as old as its last write, so send one that changes nothing.
// A group that takes no writes is still worth a backup.
static void s_renew_rules (dtd_backup_source_t *self, backup_replica_t replica)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_bin (&body, DTKV_ACCESS_PATH_COPY, strlen (DTKV_ACCESS_PATH_COPY));
    if (s_ask (self, replica, PROTOCOL_GET, &body) != 0) {
        return;
    }
    backup_why_t why;
    int code = s_ask_number (self, replica, PROTOCOL_SESSION_KEEPALIVE, INT64_MAX);
    if (code == DT_ERR_NOT_LEADER && self->reply.leader_id != 0) {
        replica.node = self->reply.leader_id;
        const bool is_reached = s_reach (self, replica.node, &why) == 0;
        code = s_ask_number (self, replica, PROTOCOL_SESSION_KEEPALIVE, INT64_MAX);
        if (!is_reached && code == DT_ERR_TIMEOUT) {
            dt_log_warn (self->port.env, BACKUP_LOG_PART,
                         "the access rules in the backup of group %" PRIu32 " may be outdated, "
                         "because its leader, node %" PRIu32 ", cannot be asked: %s",
                         replica.group, replica.node, why.text);
            return;
        }
    }
    if (code != DT_SESSION_UNKNOWN && code != DT_ERR_INTERRUPTED) {
        (void) s_explain (self, &why);
        dt_log_warn (self->port.env, BACKUP_LOG_PART,
                     "the access rules in the backup of group %" PRIu32 " may be outdated, because "
                     "the group is not accepting writes: %s",
                     replica.group, why.text);
    }
}

// Make a linearizable read. It fails much sooner than a snapshot would on a replica that is cut off.
// *index becomes the group's index, or 0 if its state machine does not know the request.
static int s_confirm (dtd_backup_source_t *self, backup_replica_t replica, uint64_t *index,
                      backup_why_t *why)
{
    int code = s_ask_number (self, replica, PROTOCOL_SESSION_GET, INT64_MAX);
    *index = code >= 0 ? self->reply.index : 0;
    if (code == DT_ERR_TIMEOUT || code == DT_ERR_NOT_READY) {
        return backup_why (why, code, "it is down, cut off or behind, or the group has no quorum");
    }
    const bool is_unknown = code == DT_ERR_UNKNOWN_OPERATION || code == DT_ERR_MALFORMED;
    return code >= 0 || is_unknown ? 0 : s_explain (self, why);
}

static int s_ask_subtree_status (dtd_backup_source_t *self, backup_replica_t replica)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 0);
    return s_ask (self, replica, PROTOCOL_SUBTREE_STATUS, &body);
}

// The log position that a snapshot needs in order to contain the index of a reply. If the offset
// cannot be read, it counts as 0, which never accepts a snapshot that is too old.
static uint64_t s_position (dtd_backup_source_t *self, backup_replica_t replica, uint64_t index)
{
    if (index == 0 || s_ask_subtree_status (self, replica) != 0) {
        return index;
    }
    const msgpack_slice_t status = {self->reply.body.data, self->reply.body.bytes};
    return backup_moves_position (index, status, self->reply.index);
}

// Under heavy writes a node begins each snapshot as soon as the last one ends, so a request would
// never get its turn. Returns whether the node has a snapshot of its own that is recent enough.
static bool s_adopt (dtd_backup_source_t *self, backup_replica_t replica, backup_taken_t *taken)
{
    if (self->wanted_index == 0 || s_ask (self, replica, PROTOCOL_STATUS, NULL) != 0) {
        return false;
    }
    msgpack_cursor_t cursor = s_cursor (self);
    for (uint32_t left = msgpack_cursor_map (&cursor); left > 0 && cursor.rc == 0; left--) {
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        if (s_is (name, "snapshot_index")) {
            taken->index = msgpack_cursor_uint (&cursor);
        } else if (s_is (name, "snapshot_bytes")) {
            taken->bytes = msgpack_cursor_uint (&cursor);
        } else {
            msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
        }
    }
    return cursor.rc == 0 && taken->index >= self->wanted_index;
}

static int s_request_snapshot (dtd_backup_source_t *self, backup_replica_t replica,
                               backup_taken_t *taken, backup_why_t *why)
{
    const dt_env_t *env = self->port.env;
    int code = s_ask (self, replica, PROTOCOL_SNAPSHOT_TAKE, NULL);
    if (code == DT_ERR_NO_SPACE) {
        code = s_ask_number (self, replica, PROTOCOL_SNAPSHOT_TAKE, 1); // In memory.
    }
    // A large snapshot outlasts the request, and is adopted when it is finished.
    if (code == DT_ERR_SNAPSHOT_BUSY || code == DT_ERR_TIMEOUT || code == DT_ERR_OUTCOME_UNKNOWN) {
        return backup_why (
            why, env->now_ns (env) < self->give_up_ns ? DT_ERR_SNAPSHOT_BUSY : DT_ERR_TIMEOUT,
            "it did not finish a snapshot in time");
    }
    if (code != 0) {
        return s_explain (self, why);
    }
    msgpack_cursor_t cursor = s_cursor (self);
    (void) msgpack_cursor_array (&cursor);
    taken->index = msgpack_cursor_uint (&cursor);
    taken->bytes = msgpack_cursor_uint (&cursor);
    if (cursor.rc != 0) {
        return s_malformed (why);
    }
    return taken->index >= self->wanted_index ? 0 : backup_why (why, DT_ERR_AGAIN, "it is behind");
}

// The request may have made a quiet group write its time into the log. A snapshot that was there
// before lacks that entry, and must not be adopted.
static void s_want_next_entry (dtd_backup_source_t *self, backup_replica_t replica)
{
    backup_why_t why;
    uint64_t index = 0;
    if (self->wanted_index > 0 && s_confirm (self, replica, &index, &why) == 0 &&
        s_position (self, replica, index) > self->wanted_index) {
        self->wanted_index++;
    }
}

static int s_take (void *context, backup_replica_t replica, backup_taken_t *taken,
                   backup_why_t *why)
{
    dtd_backup_source_t *self = context;
    const dt_env_t *env = self->port.env;
    const bool is_repeated =
        self->waiting_for.group == replica.group && self->waiting_for.node == replica.node;
    uint64_t index = 0;
    *taken = (backup_taken_t){.node_id = replica.node ? replica.node : self->port.node_id};
    int rc = s_reach (self, replica.node, why);
    rc = rc ? rc : s_confirm (self, replica, &index, why);
    if (rc == 0 && !is_repeated) {
        s_renew_rules (self, replica);
        index = index > 0 && self->reply.index > index ? self->reply.index : index;
        self->wanted_index = s_position (self, replica, index);
        self->give_up_ns = env->now_ns (env) + SNAPSHOT_WAIT_NS;
    }
    if (rc == 0 && !(is_repeated && s_adopt (self, replica, taken))) {
        rc = s_request_snapshot (self, replica, taken, why);
    }
    if (rc == DT_ERR_SNAPSHOT_BUSY && !is_repeated) {
        s_want_next_entry (self, replica);
    }
    self->waiting_for = rc == DT_ERR_SNAPSHOT_BUSY ? replica : (backup_replica_t){0};
    return rc;
}

static int s_read (void *context, backup_replica_t replica, const backup_taken_t *taken,
                   uint64_t offset, dt_buffer_t *piece, backup_why_t *why)
{
    dtd_backup_source_t *self = context;
    dt_buffer_t body = {0};
    protocol_piece_write (&body, taken->index, offset);
    int code = s_ask (self, replica, PROTOCOL_SNAPSHOT_READ, &body);
    if (code == DT_NOT_FOUND || code == DT_ERR_NO_QUORUM) {
        return backup_why (why, DT_ERR_AGAIN, "it has %s",
                           code == DT_NOT_FOUND ? "replaced the snapshot with newer ones"
                                                : "lost its leader while it took the snapshot");
    }
    if (code != 0) {
        return s_explain (self, why);
    }
    msgpack_cursor_t cursor = s_cursor (self);
    (void) msgpack_cursor_array (&cursor);
    const uint64_t total = msgpack_cursor_uint (&cursor);
    const msgpack_slice_t bytes = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0 || total != taken->bytes) {
        return s_malformed (why);
    }
    dt_buffer_append (piece, bytes.data, bytes.bytes);
    return 0;
}

static int s_ask_moves (void *context, backup_replica_t replica, dt_buffer_t *body,
                        backup_why_t *why)
{
    dtd_backup_source_t *self = context;
    int rc = s_reach (self, replica.node, why);
    if (rc == 0 && s_ask_subtree_status (self, replica) != 0) {
        rc = s_explain (self, why);
    }
    if (rc == 0) {
        dt_buffer_append (body, self->reply.body.data, self->reply.body.bytes);
    }
    return rc;
}

static int s_ask_blocks (void *context, backup_replica_t replica, const dt_buffer_t *request,
                         dt_buffer_t *body, backup_why_t *why)
{
    dtd_backup_source_t *self = context;
    dt_buffer_t copy = {0};
    dt_buffer_append (&copy, request->data, request->bytes);
    const int code = s_ask (self, replica, PROTOCOL_TOPIC_FILE_READ, &copy);
    if (code != 0) {
        return code == DT_NOT_FOUND ? backup_why (why, DT_ERR_AGAIN, "the node has deleted it")
                                    : s_explain (self, why);
    }
    dt_buffer_append (body, self->reply.body.data, self->reply.body.bytes);
    return 0;
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    const dtd_backup_source_t *self = context;
    return self->port.pause (self->port.context, duration_ms);
}

void dtd_backup_source_init (dtd_backup_source_t *self, const dtd_backup_port_t *port)
{
    *self = (dtd_backup_source_t){
        .source = {self, port->node_id, s_survey, s_take, s_read, s_ask_moves, s_pause,
                   s_ask_blocks},
        .port = *port,
    };
}

void dtd_backup_source_deinit (dtd_backup_source_t *self)
{
    dt_buffer_deinit (&self->reply.body);
    backup_queue_deinit (&self->reached);
    backup_queue_deinit (&self->silent);
}

int dtd_backup_source_note (dtd_backup_source_t *self, backup_why_t *why)
{
    const bool is_done =
        !self->has_catalog ||
        s_ask_number (self, (backup_replica_t){0}, PROTOCOL_BACKUP_NOTE, self->port.node_id) == 0;
    return is_done ? 0 : s_explain (self, why);
}
