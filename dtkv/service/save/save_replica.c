// The index that a backup must reach is found here, by a linearizable read, and the snapshot's index
// is compared with it.

#include "dtkv/service/save/save_replica.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_moves.h"
#include "raft/session/dtkv_access.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

enum {
    POLL_MS = 50,
    MOVES_PAUSE_MS = 30000, // If the backup dies, moves continue after this.
    MOVES_RENEW_MS = 5000,
};

// The requests to one replica.
typedef struct {
    save_source_t *source;
    const save_port_t *port;
    admin_link_t *link;
    dt_call_options_t options; // The port's, with the group.
    backup_why_t *why;
    uint32_t at; // The node that is to answer; 0: any that the link reaches.
} s_visit_t;

// A node that does not answer is remembered, so it costs one wait at most.
static admin_link_t *s_link (save_source_t *self, uint32_t node_id)
{
    admin_link_t *links = (admin_link_t *) self->links.data;
    const size_t count = self->links.bytes / sizeof *links;
    for (size_t i = 0; i < count; i++) {
        if (links[i].node_id == node_id) {
            return &links[i];
        }
    }
    const cluster_node_t *node = cluster_catalog_node (&self->view.catalog, node_id);
    if (self->home.client && !(node && node->is_up)) {
        return NULL;
    }
    const admin_address_t address = {.node_id = node_id,
                                     .endpoint = node ? node->service : "",
                                     .name = "backup",
                                     .connect_ms = self->port.options.timeout_ms};
    admin_link_t link;
    if (admin_link_open (&link, &self->port.cluster, address) != DT_SUCCESS) {
        admin_link_close (&link);
        link.node_id = node_id;
    }
    dt_buffer_append (&self->links, &link, sizeof link);
    return (admin_link_t *) self->links.data + count;
}

static int s_begin (s_visit_t *self, save_source_t *source, backup_replica_t replica,
                    backup_why_t *why)
{
    *self = (s_visit_t){source,
                        &source->port,
                        replica.node ? s_link (source, replica.node) : &source->home,
                        source->port.options,
                        why,
                        0};
    self->options.group = replica.group;
    if (self->link && self->link->source) {
        return 0;
    }
    (void) backup_why (why, 0, "it does not answer");
    return DT_ERR_TIMEOUT;
}

// The same for requests that only one node can answer. A client would otherwise choose among its nodes.
static int s_begin_at (s_visit_t *self, save_source_t *source, backup_replica_t replica,
                       uint32_t node_id, backup_why_t *why)
{
    const int rc = s_begin (self, source, replica, why);
    self->at = node_id;
    return rc;
}

// Send a request and free its body. Returns the client's code.
static int s_send (const s_visit_t *self, uint32_t operation, dt_buffer_t *body,
                   dt_call_options_t options)
{
    const int code = admin_link_ask_at (self->link, self->at, operation,
                                        dt_bytes (body->data, body->bytes), options);
    dt_buffer_deinit (body);
    return code;
}

// Options without the bounds on the age of the data.
static dt_call_options_t s_plain (const s_visit_t *self, uint32_t read_mode)
{
    return (dt_call_options_t){.group = self->options.group,
                               .timeout_ms = self->options.timeout_ms,
                               .read_mode = read_mode};
}

static bool s_pause (const s_visit_t *self, uint32_t duration_ms)
{
    return self->port->pause (self->port->context, duration_ms);
}

static int64_t s_now_ns (const save_source_t *self)
{
    return self->port.env->now_ns (self->port.env);
}

static uint64_t s_now_ms (const s_visit_t *self)
{
    return (uint64_t) (s_now_ns (self->source) / 1000000);
}

// --- pauses --------------------------------------------------------------------------------------

static int s_send_to_node (save_source_t *self, uint32_t node_id, uint32_t operation,
                           dt_buffer_t *body)
{
    const backup_replica_t replica = {.node = node_id == self->home.limits.node_id ? 0 : node_id};
    s_visit_t visit;
    backup_why_t why;
    if (s_begin_at (&visit, self, replica, node_id, &why) != 0) {
        dt_buffer_deinit (body);
        return DT_TIMEOUT;
    }
    return s_send (&visit, operation, body, visit.options);
}

// The nodes are greeted first, so that a pause waits neither for a connection nor for a dead node. A
// node that is left out can only make the backup try again.
static void s_greet_nodes (save_source_t *self)
{
    dt_buffer_clear (&self->paused);
    for (size_t i = 0; i < self->view.catalog.nodes_count; i++) {
        const cluster_node_t *node = &self->view.catalog.nodes[i];
        if (node->is_up &&
            s_send_to_node (self, node->id, DT_OPERATION_PING, &(dt_buffer_t){0}) == DT_SUCCESS) {
            dt_buffer_append (&self->paused, &node->id, sizeof node->id);
        }
    }
}

typedef enum { PAUSE_TRANSACTIONS, PAUSE_AND_WAIT, PAUSE_MOVES } s_pause_kind_t;

static void s_send_pause (save_source_t *self, s_pause_kind_t kind, uint32_t duration_ms)
{
    const uint32_t *nodes = (const uint32_t *) (const void *) self->paused.data;
    for (size_t i = 0; i < self->paused.bytes / sizeof *nodes; i++) {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 3);
        msgpack_write_uint (&body, duration_ms);
        msgpack_write_uint (&body, kind == PAUSE_AND_WAIT);
        msgpack_write_uint (&body, kind == PAUSE_MOVES);
        (void) s_send_to_node (self, nodes[i], DT_OPERATION_TRANSACTION_PAUSE, &body);
    }
}

static void s_hold_back (void *context, uint32_t duration_ms)
{
    save_source_t *self = context;
    self->held_ms = duration_ms;
    if (duration_ms == 0) {
        s_send_pause (self, PAUSE_TRANSACTIONS, 0);
        return;
    }
    s_greet_nodes (self);
    s_send_pause (self, PAUSE_TRANSACTIONS, duration_ms);
    self->held_at_ms = (uint64_t) (s_now_ns (self) / 1000000);
    s_send_pause (self, PAUSE_AND_WAIT, duration_ms);
}

// A cut takes some round trips for each group, so no fixed pause is long enough.
static void s_keep_holding (save_source_t *self)
{
    const uint64_t now_ms = (uint64_t) (s_now_ns (self) / 1000000);
    if (self->held_ms > 0 && now_ms >= self->held_at_ms + self->held_ms / 2) {
        self->held_at_ms = now_ms;
        s_send_pause (self, PAUSE_TRANSACTIONS, self->held_ms);
    }
}

static void s_hold_moves (void *context, bool holds)
{
    save_source_t *self = context;
    const uint64_t now_ms = (uint64_t) (s_now_ns (self) / 1000000);
    if (holds && now_ms >= self->renew_ms) {
        self->renew_ms = now_ms + MOVES_RENEW_MS;
        s_greet_nodes (self);
        s_send_pause (self, PAUSE_MOVES, MOVES_PAUSE_MS);
    } else if (!holds && self->renew_ms != 0) {
        self->renew_ms = 0;
        s_send_pause (self, PAUSE_MOVES, 0);
    }
}

// Begin to fetch something from a node. That is what takes long, so the pause of moves is renewed here.
static int s_begin_fetch (s_visit_t *self, save_source_t *source, backup_replica_t replica,
                          uint32_t node_id, backup_why_t *why)
{
    s_hold_moves (source, source->renew_ms != 0);
    if (source->read_node != node_id) {
        source->piece = dt_piece (PROTOCOL_PIECE_BYTES);
    }
    source->read_node = node_id;
    return s_begin_at (self, source, replica, node_id, why);
}

// --- failures ------------------------------------------------------------------------------------

// The DT_ERR_* for a request that has failed. One node that does not trust node calls yet is no
// reason not to try the others, but a client's permissions are the same everywhere.
static int s_error (const s_visit_t *self)
{
    return self->link->client && self->link->result.code == DT_DENIED ? DT_ERR_DENIED
           : s_pause (self, 0)                                        ? DT_ERR_NOT_READY
                                                                      : DT_ERR_INTERRUPTED;
}

static int s_fail (const s_visit_t *self, save_fault_t fault, const char *text)
{
    const save_port_t *port = self->port;
    const int rc = s_error (self);
    if (port->fail && port->fail (port->context, fault, self->link, text)) {
        return backup_why (self->why, rc, "see the message above%s",
                           rc == DT_ERR_DENIED ? ". For backups, the permission `backup` is enough"
                                               : "");
    }
    return backup_why (
        self->why, rc, "%s%s",
        fault == SAVE_NOT_CURRENT ? "the backup could lack acknowledged writes, because " : "",
        text);
}

static int s_fail_request (const s_visit_t *self)
{
    const dt_result_t *result = &self->link->result;
    backup_why_t cause;
    if (result->code == DT_NO_MEMORY) {
        (void) backup_why (&cause, 0, "neither its disk nor its memory has space for a snapshot");
    } else if (self->link->client && result->code == DT_UNKNOWN_GROUP &&
               result->leader_address.bytes > 0) { // The client was sent on to another node.
        (void) backup_why (&cause, 0,
                           "no node that hosts the group has served the request, so the group may "
                           "have no quorum");
    } else if (!self->link->client && result->message.bytes > 0) {
        (void) backup_why (&cause, 0, "%.*s", (int) result->message.bytes,
                           (const char *) result->message.data);
    } else {
        (void) backup_why (&cause, 0, "%s", dt_code_text (result->code));
    }
    return s_fail (self, SAVE_REQUEST_FAILED, cause.text);
}

static int s_ask_piece (const s_visit_t *self, uint32_t operation, uint64_t index, uint64_t offset)
{
    dt_piece_t *piece = &self->source->piece;
    const int64_t start_ns = s_now_ns (self->source);
    int code;
    do {
        dt_buffer_t body = {0};
        protocol_piece_write_sized (&body, index, offset, piece->bytes);
        code = s_send (self, operation, &body, self->options);
    } while (code == DT_TIMEOUT && dt_piece_fall_back (piece));
    if (code == DT_SUCCESS) {
        dt_piece_note (piece, self->link->result.body.bytes, s_now_ns (self->source) - start_ns);
    }
    return code;
}

// If a client's step before the download was denied, ask for the download itself, so that the node
// names the permission for a backup and records a refused backup. Returns 0 unless that is denied.
static int s_refuse_denied (const s_visit_t *self)
{
    if (self->link->result.code != DT_DENIED || !self->link->client) {
        return 0;
    }
    admin_link_t link = {.source = self->link->source, .client = self->link->client};
    s_visit_t visit = *self;
    visit.link = &link;
    const int rc = s_ask_piece (&visit, DT_ADMIN_SNAPSHOT_READ, 0, 0) == DT_DENIED
                       ? s_fail_request (&visit)
                       : 0;
    admin_link_close (&link);
    return rc;
}

static int s_fail_step (const s_visit_t *self)
{
    const int rc = s_refuse_denied (self);
    return rc ? rc : s_fail_request (self);
}

// --- the index to reach --------------------------------------------------------------------------

static int s_get (const s_visit_t *self, const char *path, dt_call_options_t options)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_bin (&body, path, (uint32_t) strlen (path));
    return s_send (self, DT_OPERATION_GET, &body, options);
}

// Renewing a session that does not exist goes through the log and changes nothing.
static int s_write_nothing (const s_visit_t *self)
{
    return admin_link_ask_number (self->link, DT_OPERATION_SESSION_KEEPALIVE, INT64_MAX,
                                  self->options);
}

static bool s_is_read_only (const s_visit_t *self)
{
    dt_group_t config;
    bool is_read_only = false;
    const bool is_known =
        s_send (self, DT_ADMIN_CONFIG_GET, &(dt_buffer_t){0}, self->options) == DT_SUCCESS &&
        dt_result_group (&self->link->result, &config);
    for (uint32_t i = 0; is_known && i < config.settings_count; i++) {
        is_read_only |=
            strcmp (config.settings[i].name, "read-only") == 0 && config.settings[i].value;
    }
    return is_read_only;
}

// A group's copy of the rules is as old as its last write, because a leader renews the copy before
// each write. So send one that changes nothing, and raise *index to it. Audit files leave out
// this very request. A group that takes no writes is still worth a backup.
static void s_renew_rules (const s_visit_t *self, uint64_t *index)
{
    if (s_get (self, DTKV_ACCESS_PATH_COPY, s_plain (self, self->options.read_mode)) !=
        DT_SUCCESS) {
        return;
    }
    // A read-only group with old rules would answer NOT_READY until the time is up.
    const int code = s_is_read_only (self) ? DT_READ_ONLY : s_write_nothing (self);
    if (code == DT_SESSION_UNKNOWN) {
        *index = self->link->result.index > *index ? self->link->result.index : *index;
    } else if (s_pause (self, 0)) {
        char group[32] = "";
        if (self->options.group) {
            snprintf (group, sizeof group, " of group %" PRIu32, self->options.group);
        }
        save_note (self->source,
                   "the access rules in this backup%s date from the group's last write and may be "
                   "outdated, because the group is not accepting writes: %s",
                   group, dt_code_text (code));
    }
}

// Send a request whose reply carries the group's current index.
static int s_probe (const s_visit_t *self)
{
    // A read of a session that does not exist needs no permission.
    const int code =
        admin_link_ask_number (self->link, DT_OPERATION_SESSION_GET, INT64_MAX, self->options);
    // An application's state machine does not know it.
    return code == DT_UNKNOWN_OPERATION ? s_write_nothing (self) : code;
}

// Why a probe that failed with this code shows that the node is not current. NULL: it does not.
static const char *s_cause (int code)
{
    switch (code) {
    case DT_NOT_READY:
        return "the node has no leader; it is cut off or starting, or the group has no quorum";
    case DT_NOT_LEADER:
        return "the node was removed from the group or is being repaired, and no other member "
               "answered";
    case DT_TIMEOUT:
    case DT_OUTCOME_UNKNOWN:
    case DT_INSTALL_SNAPSHOT:
        return "the node did not confirm in time that it is up to date; it is behind or cut off";
    case DT_TOO_STALE:
        return "the node's data may be older than --max-age";
    default:
        return NULL;
    }
}

static int s_find_index_to_reach (const s_visit_t *self, uint64_t *index)
{
    const bool is_stale = self->options.read_mode == DT_READ_STALE;
    *index = self->options.min_index;
    if (is_stale && self->options.max_age_ms == 0) {
        return 0;
    }
    const int code = s_probe (self);
    const dt_result_t *result = &self->link->result;
    // Codes below DT_MALFORMED come from the state machine, so the request got that far.
    if (code >= 0 && code < DT_MALFORMED && result->index > 0) {
        *index = result->index > *index ? result->index : *index;
        return 0;
    }
    if (s_cause (code)) {
        return s_fail (self, SAVE_NOT_CURRENT, s_cause (code));
    }
    if (code != DT_UNKNOWN_OPERATION) {
        return s_fail_step (self);
    }
    return is_stale
               ? s_fail (
                     self, SAVE_NOT_CURRENT,
                     "dtctl cannot check that the node is up to date, because the group's state "
                     "machine has no read request that reports its index")
               : 0;
}

static int s_ask_subtree_status (const s_visit_t *self, uint32_t read_mode)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 0); // No sessions.
    return s_send (self, DT_ADMIN_SUBTREE_STATUS, &body, s_plain (self, read_mode));
}

static admin_node_t s_status (const s_visit_t *self, dt_call_options_t options)
{
    admin_node_t status = {0};
    if (s_send (self, DT_OPERATION_STATUS, &(dt_buffer_t){0}, options) == DT_SUCCESS) {
        admin_node_read (&status, &self->link->result);
    }
    return status;
}

// The log position that a snapshot needs in order to contain the index of a reply. If the offset
// cannot be read, it counts as 0, which never accepts a snapshot that is too old. The status comes
// first because it needs no permission, so a refused backup is not recorded under another name.
static uint64_t s_position (const s_visit_t *self, uint64_t index)
{
    const dt_result_t *result = &self->link->result;
    if (index == 0 || s_status (self, s_plain (self, 0)).index_offset == 0 ||
        s_ask_subtree_status (self, DT_READ_STALE) != DT_SUCCESS) {
        return index;
    }
    const msgpack_slice_t status = {result->body.data, result->body.bytes};
    return backup_moves_position (index, status, result->index);
}

// --- taking --------------------------------------------------------------------------------------

// Under heavy writes a node begins each snapshot as soon as the last one ends, so a request would
// never get its turn. Any snapshot that reaches what was committed at the first refusal will do.
// *wanted is that index, 0 before the first call. Returns whether the node has such a snapshot.
static bool s_adopt (const s_visit_t *self, uint64_t *wanted, backup_taken_t *taken)
{
    const uint32_t node_id = self->link->result.node_id;
    const admin_node_t status = s_status (self, self->options);
    if (!status.answers || self->link->result.node_id != node_id) {
        return false;
    }
    *wanted = *wanted ? *wanted : status.commit_index;
    *taken = (backup_taken_t){status.snapshot_index, status.snapshot_bytes, node_id};
    return *wanted > 0 && taken->index >= *wanted;
}

// A node whose disk has no space can hold the snapshot of a backup in memory. *in_memory: that was
// needed before.
static int s_ask_snapshot (const s_visit_t *self, dt_call_options_t options, bool is_backup,
                           bool *in_memory)
{
    if (!*in_memory) {
        const int code = s_send (self, DT_OPERATION_SNAPSHOT_TAKE, &(dt_buffer_t){0}, options);
        if (code != DT_NO_SPACE || !is_backup) {
            return code;
        }
        *in_memory = true;
    }
    return admin_link_ask_number (self->link, DT_OPERATION_SNAPSHOT_TAKE, 1, options);
}

// Ask until the node is not busy with another snapshot. `node_checks`: only the node can tell
// whether the snapshot is current, so each attempt must ask it to.
static int s_take_one (const s_visit_t *self, bool is_backup, bool node_checks,
                       backup_taken_t *taken)
{
    const uint64_t deadline_ms = s_now_ms (self) + self->port->busy_wait_ms;
    const dt_result_t *result = &self->link->result;
    dt_call_options_t options = self->options;
    uint64_t wanted = 0;
    bool in_memory = false;
    for (;;) {
        // The node confirmed its state at the first attempt. Doing so again would raise the index
        // that it demands of a backup before it resets the alarm.
        options.read_mode = wanted > 0 || !is_backup ? DT_READ_STALE : self->options.read_mode;
        if (s_ask_snapshot (self, options, is_backup, &in_memory) != DT_SNAPSHOT_BUSY) {
            break;
        }
        if (!node_checks && s_adopt (self, &wanted, taken)) {
            return 0;
        }
        if (s_now_ms (self) >= deadline_ms) {
            return s_fail (self, SAVE_STILL_BUSY, "it did not finish a snapshot in time");
        }
        if (!s_pause (self, POLL_MS)) {
            return s_fail (self, SAVE_INTERRUPTED,
                           "interrupted while the node was writing another snapshot");
        }
    }
    if (!dt_code_is_success (result->code)) {
        return is_backup ? s_fail_step (self) : s_fail_request (self);
    }
    taken->node_id = result->node_id;
    return dt_result_snapshot (result, &taken->index, &taken->bytes)
               ? 0
               : s_fail (self, SAVE_BAD_REPLY, "its reply is malformed");
}

int save_source_snapshot (save_source_t *self, uint32_t group, backup_taken_t *taken,
                          backup_why_t *why)
{
    s_visit_t visit;
    const int rc = s_begin (&visit, self, (backup_replica_t){.group = group}, why);
    return rc ? rc : s_take_one (&visit, false, false, taken);
}

// The read may have been answered by another node, which is further than this one.
static int s_take_from (const s_visit_t *self, uint64_t index, bool node_checks,
                        backup_taken_t *taken)
{
    const uint64_t deadline_ms = s_now_ms (self) + self->options.timeout_ms;
    for (;;) {
        const uint64_t position =
            s_position (self, index); // It may rise while the node catches up.
        const int rc = s_take_one (self, true, node_checks, taken);
        if (rc != 0 || taken->index >= position) {
            return rc;
        }
        if (s_now_ms (self) >= deadline_ms) {
            char cause[128];
            snprintf (cause, sizeof cause,
                      "node %" PRIu32 " is behind: it is at index %" PRIu64
                      ", but must reach index %" PRIu64,
                      taken->node_id, taken->index, position);
            return s_fail (self, SAVE_NOT_CURRENT, cause);
        }
        if (!s_pause (self, 4 * POLL_MS)) {
            return s_fail (self, SAVE_INTERRUPTED, "interrupted; nothing is saved");
        }
    }
}

// Find the arguments for that function.
static int s_get_ready (const s_visit_t *self, uint64_t *index, bool *node_checks)
{
    int rc = 0;
    // Nodes do not record a denied read, so this finds most refusals without a misleading line.
    if (self->link->client) {
        (void) s_get (self, DTKV_ACCESS_PATH_COPY, s_plain (self, DT_READ_STALE));
        rc = s_refuse_denied (self);
    }
    rc = rc ? rc : s_find_index_to_reach (self, index);
    const bool is_current = self->options.read_mode != DT_READ_STALE;
    *node_checks = is_current && *index == self->options.min_index;
    if (rc == 0 && is_current) {
        s_renew_rules (self, index);
    }
    return rc;
}

static int s_take (void *context, backup_replica_t replica, backup_taken_t *taken,
                   backup_why_t *why)
{
    s_visit_t visit;
    uint64_t index = 0;
    bool node_checks = false;
    int rc = s_begin (&visit, context, replica, why);
    rc = rc ? rc : s_get_ready (&visit, &index, &node_checks);
    return rc ? rc : s_take_from (&visit, index, node_checks, taken);
}

// --- taking at a cut -----------------------------------------------------------------------------

// Wait until the node has a snapshot from `index` on, or writes none. `*status` is the last answer.
static int s_wait_for_snapshot (const s_visit_t *self, uint64_t index, admin_node_t *status)
{
    const uint64_t deadline_ms = s_now_ms (self) + self->port->busy_wait_ms;
    for (uint32_t poll_ms = 2;; poll_ms = poll_ms < POLL_MS / 2 ? 2 * poll_ms : POLL_MS) {
        *status = s_status (self, self->options);
        if (!status->answers) {
            return s_fail_request (self);
        }
        if (status->snapshot_index >= index || !status->is_taking_snapshot) {
            return 0;
        }
        if (s_now_ms (self) >= deadline_ms) {
            return s_fail (self, SAVE_STILL_BUSY, "it did not finish a snapshot in time");
        }
        if (!s_pause (self, poll_ms)) {
            return s_fail (self, SAVE_INTERRUPTED, "interrupted; nothing is saved");
        }
    }
}

// The index needs no check later, because snapshot_begin is a linearizable read.
static int s_prepare (void *context, backup_replica_t replica, backup_why_t *why)
{
    s_visit_t visit;
    uint64_t index = 0;
    bool node_checks = false;
    int rc = s_begin (&visit, context, replica, why);
    rc = rc ? rc : s_get_ready (&visit, &index, &node_checks);
    if (rc != 0) {
        return rc;
    }
    admin_node_t status = s_status (&visit, visit.options);
    return status.is_taking_snapshot
               ? s_wait_for_snapshot (&visit, status.snapshot_index + 1, &status)
               : 0;
}

static int s_begin_snapshot (void *context, backup_begun_t *begun, backup_why_t *why)
{
    s_keep_holding (context);
    s_visit_t visit;
    const int rc = s_begin (&visit, context, begun->replica, why);
    if (rc != 0) {
        return rc;
    }
    const dt_result_t *result = &visit.link->result;
    visit.options.timeout_ms = visit.source->held_ms;
    const int code = s_send (&visit, DT_OPERATION_SNAPSHOT_BEGIN, &(dt_buffer_t){0}, visit.options);
    if (code != DT_SUCCESS) {
        return code == DT_SNAPSHOT_BUSY
                   ? backup_why (why, DT_ERR_SNAPSHOT_BUSY, "the node is writing another snapshot")
                   : s_fail_request (&visit);
    }
    begun->taken = (backup_taken_t){.node_id = result->node_id};
    const msgpack_slice_t body = {result->body.data, result->body.bytes};
    return protocol_number_read (body, &begun->taken.index) == 0 && begun->taken.index > 0
               ? 0
               : s_fail (&visit, SAVE_BAD_REPLY, "its reply is malformed");
}

static int s_await (void *context, const backup_begun_t *begun, backup_taken_t *taken,
                    backup_why_t *why)
{
    s_visit_t visit;
    admin_node_t status;
    int rc = s_begin_fetch (&visit, context, begun->replica, begun->taken.node_id, why);
    rc = rc ? rc : s_wait_for_snapshot (&visit, begun->taken.index, &status);
    if (rc != 0) {
        return rc;
    }
    *taken = begun->taken;
    taken->bytes = status.snapshot_bytes;
    dt_bytes_t piece;
    return status.snapshot_index == taken->index ||
                   (s_ask_piece (&visit, DT_ADMIN_SNAPSHOT_READ, taken->index, 0) == DT_SUCCESS &&
                    dt_result_piece (&visit.link->result, &piece, &taken->bytes))
               ? 0
               : backup_why (why, DT_ERR_AGAIN, "the node does not have the snapshot");
}

static int s_ask_holds (void *context, backup_replica_t replica, bool is_stale,
                        protocol_holds_t *holds, backup_why_t *why)
{
    s_keep_holding (context);
    s_visit_t visit;
    const int rc = s_begin (&visit, context, replica, why);
    if (rc != 0) {
        return rc;
    }
    const dt_result_t *result = &visit.link->result;
    const int code =
        admin_link_ask_number (visit.link, DT_OPERATION_TRANSACTION_LIST, 0,
                               s_plain (&visit, is_stale ? DT_READ_STALE : DT_READ_LINEARIZABLE));
    if (code != DT_SUCCESS) {
        return backup_why (
            why, code == DT_UNKNOWN_OPERATION ? DT_ERR_UNKNOWN_OPERATION : s_error (&visit), "%s",
            dt_code_text (code));
    }
    return protocol_holds_read (holds, (msgpack_slice_t){result->body.data, result->body.bytes})
               ? 0
               : backup_why (why, DT_ERR_MALFORMED, "its reply is malformed");
}

// --- reading -------------------------------------------------------------------------------------

static int s_receive (const s_visit_t *self, dt_buffer_t *buffer, dt_bytes_t bytes)
{
    dt_buffer_append (buffer, bytes.data, bytes.bytes);
    if (self->port->count) {
        self->port->count (self->port->context, bytes.bytes);
    }
    return 0;
}

// Why a reply shows that the snapshot can no longer be read. NULL: it does not.
static const char *s_loss (const dt_result_t *result, const backup_taken_t *taken)
{
    const int code = result->code;
    if ((dt_code_is_success (code) || code == DT_NOT_FOUND) && result->node_id != taken->node_id) {
        return "the node that took the snapshot stopped answering";
    }
    return code == DT_NOT_FOUND   ? "the node has replaced the snapshot with newer ones"
           : code == DT_NO_QUORUM ? "the node lost its leader while it took the snapshot"
                                  : NULL;
}

static int s_read (void *context, backup_replica_t replica, const backup_taken_t *taken,
                   uint64_t offset, dt_buffer_t *piece, backup_why_t *why)
{
    s_visit_t visit;
    const int rc = s_begin_fetch (&visit, context, replica, taken->node_id, why);
    if (rc != 0) {
        return rc;
    }
    const int code = s_ask_piece (&visit, DT_ADMIN_SNAPSHOT_READ, taken->index, offset);
    const char *loss = s_loss (&visit.link->result, taken);
    if (loss || !dt_code_is_success (code)) {
        return loss ? backup_why (why, DT_ERR_AGAIN, "%s", loss) : s_fail_request (&visit);
    }
    dt_bytes_t bytes = {0};
    uint64_t total = 0;
    return dt_result_piece (&visit.link->result, &bytes, &total) && total == taken->bytes
               ? s_receive (&visit, piece, bytes)
               : backup_why (why, DT_ERR_MALFORMED, "the node's answer does not fit its snapshot");
}

static int s_ask_moves (void *context, backup_replica_t replica, dt_buffer_t *body,
                        backup_why_t *why)
{
    s_visit_t visit;
    const int rc = s_begin (&visit, context, replica, why);
    if (rc != 0) {
        return rc;
    }
    const int code = s_ask_subtree_status (&visit, DT_READ_LINEARIZABLE);
    if (code != DT_SUCCESS) {
        return backup_why (
            why, code == DT_UNKNOWN_OPERATION ? DT_ERR_UNKNOWN_OPERATION : s_error (&visit), "%s",
            dt_code_text (code));
    }
    dt_buffer_append (body, visit.link->result.body.data, visit.link->result.body.bytes);
    return 0;
}

static int s_ask_blocks (void *context, backup_replica_t replica, const dt_buffer_t *request,
                         dt_buffer_t *body, backup_why_t *why)
{
    save_source_t *source = context;
    s_visit_t visit;
    const int rc = s_begin_fetch (&visit, source, replica, source->read_node, why);
    if (rc != 0) {
        return rc;
    }
    switch (admin_link_ask_at (visit.link, visit.at, DT_OPERATION_TOPIC_FILE_READ,
                               dt_bytes (request->data, request->bytes), visit.options)) {
    case DT_SUCCESS:
        return s_receive (&visit, body, visit.link->result.body);
    case DT_NOT_FOUND:
        return backup_why (why, DT_ERR_AGAIN, "the node has deleted it");
    case DT_CORRUPT:
        return backup_why (why, DT_ERR_CORRUPT,
                           "it is damaged beyond repair; trim the topic past it");
    case DT_MALFORMED:
    case DT_TIMEOUT:
        return backup_why (why, DT_ERR_TOO_BIG, "%s", dt_code_text (visit.link->result.code));
    default:
        return s_fail_request (&visit);
    }
}

static int s_ask_log (void *context, backup_replica_t replica, uint64_t index, uint64_t offset,
                      dt_buffer_t *body, backup_why_t *why)
{
    s_visit_t visit;
    const int rc = s_begin_fetch (&visit, context, replica, replica.node, why);
    if (rc != 0) {
        return rc;
    }
    switch (s_ask_piece (&visit, DT_OPERATION_LOG_READ, index, offset)) {
    case DT_SUCCESS:
        return s_receive (&visit, body, visit.link->result.body);
    case DT_COMPACTED:
    case DT_CORRUPT:
        return backup_why (why, DT_ERR_GAP, "its nodes no longer have entry %" PRIu64, index);
    case DT_UNKNOWN_OPERATION:
        return backup_why (why, DT_ERR_UNKNOWN_OPERATION, "its nodes run an older version");
    default:
        return s_fail_request (&visit);
    }
}

void save_replica_connect (backup_source_t *source)
{
    source->take = s_take;
    source->read = s_read;
    source->ask_moves = s_ask_moves;
    source->ask_blocks = s_ask_blocks;
    source->ask_log = s_ask_log;
    source->hold_moves = s_hold_moves;
    source->ask_holds = s_ask_holds;
    source->prepare = s_prepare;
    source->hold_back = s_hold_back;
    source->begin = s_begin_snapshot;
    source->await = s_await;
}
