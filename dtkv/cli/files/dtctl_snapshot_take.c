// Nodes before 0.3.0 take a snapshot of whatever they have. So the index that a backup must reach
// is found here, by a linearizable read, and the snapshot's index is compared with it.

#include "dtkv/cli/files/dtctl_snapshot_take.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/backup/backup_moves.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/core/tree/dtkv_access.h"

enum { POLL_MS = 50, BUSY_WAIT_MS = 10 * 60 * 1000 };

// One request for a snapshot.
typedef struct {
    dtctl_t *ctl;
    const char *action; // For messages.
    bool is_backup;
    backup_why_t
        *why; // Takes the reason of a failure that another node might not have; may be NULL.
} s_request_t;

static int s_refuse_old (const s_request_t *request, const char *cause)
{
    static const char risk[] = "the backup could lack acknowledged writes";
    if (request->why) {
        return backup_why (request->why, DTCTL_EXIT_UNAVAILABLE, "%s, because %s", risk, cause);
    }
    dtctl_complain ("%s: nothing is saved, because %s: %s", request->action, risk, cause);
    dtctl_complain ("%s: name another node with --endpoint (dtctl cluster shows them), wait longer "
                    "with --timeout, or save this node's old data with --consistency stale",
                    request->action);
    return DTCTL_EXIT_UNAVAILABLE;
}

int dtctl_snapshot_fail (const char *action, int code, const dt_result_t *result, backup_why_t *why)
{
    if (!why || code == DT_DENIED) {
        return dtctl_fail (action, dt_bytes (NULL, 0), code, result);
    }
    int rc = dtctl_exit_of (code, DT_OUTCOME_NOT_DONE);
    bool is_absent = code == DT_UNKNOWN_GROUP || code == DT_OUTCOME_UNKNOWN;
    const char *text = code == DT_NO_MEMORY
                           ? "neither its disk nor its memory has space for a snapshot"
                           : dt_code_text (code);
    return backup_why (why, is_absent ? DTCTL_EXIT_UNAVAILABLE : rc, "%s", text);
}

// --- access rules --------------------------------------------------------------------------------

// Read the key that marks a group's rules as a copy. Returns the client's code.
static int s_get_copy_mark (dtctl_t *self, uint32_t read_mode)
{
    const dt_call_options_t options = {
        .group = self->group, .timeout_ms = self->timeout_ms, .read_mode = read_mode};
    return dt_client_get (self->client, dt_text (DTKV_ACCESS_PATH_COPY), &options, NULL);
}

// Call this when a step before the download was denied. It asks for the download itself, so that
// the node names the permission for a backup and records a refused backup. Returns an exit code
// after complaining, or 0 if the download is not denied.
static int s_refuse_denied (const s_request_t *request)
{
    dtctl_t *self = request->ctl;
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    int code = dt_client_snapshot_read (self->client, 0, 0, &options, &result);
    int rc = code == DT_DENIED ? dtctl_fail (request->action, dt_bytes (NULL, 0), code, result) : 0;
    dt_result_free (&result);
    return rc;
}

static bool s_is_read_only (dtctl_t *self)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    bool is_read_only =
        dt_code_is_success (dt_client_group_get (self->client, &options, &result)) &&
        dt_result_group (result, config) && dtctl_nodes_read_only_since (config) != 0;
    dt_result_free (&result);
    free (config);
    return is_read_only;
}

// A group's copy of the rules is as old as its last write, because a leader renews the copy before
// each write. So send one that changes nothing, and raise *index to it. Audit files leave out
// this very request. A group that takes no writes is still worth a backup.
static void s_renew_rules (dtctl_t *self, uint64_t *index)
{
    if (s_get_copy_mark (self, self->read_mode) != DT_SUCCESS) {
        return;
    }
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    // A read-only group with old rules would answer NOT_READY until the time is up.
    int code = s_is_read_only (self)
                   ? DT_READ_ONLY
                   : dt_client_session_keepalive (self->client, INT64_MAX, &options, &result);
    if (code == DT_SESSION_UNKNOWN && result) {
        *index = result->index > *index ? result->index : *index;
    } else {
        char group[32] = "";
        if (self->group) {
            snprintf (group, sizeof group, " of group %" PRIu32, self->group);
        }
        dtctl_complain ("note: the access rules in this backup%s date from the group's last write "
                        "and may be outdated, because the group is not accepting writes: %s",
                        group, dt_code_text (code));
    }
    dt_result_free (&result);
}

// --- the index to reach --------------------------------------------------------------------------

// Send a request whose reply carries the group's current index. No single request is known to all
// versions and all state machines, so up to three are tried.
static int s_probe (dtctl_t *self, dt_result_t **result_p)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    // A read of a session that does not exist needs no permission.
    int code =
        dt_client_session_get (self->client, INT64_MAX, dt_bytes (NULL, 0), 1, &options, result_p);
    if (code == DT_UNKNOWN_OPERATION) { // a node of 0.1.0
        dt_result_free (result_p);
        code = dt_client_get (self->client, dt_bytes (NULL, 0), &options, result_p);
    }
    if (code == DT_UNKNOWN_OPERATION) { // and an application's state machine
        // Renewing a session that does not exist goes through the log and changes nothing.
        dt_result_free (result_p);
        code = dt_client_session_keepalive (self->client, INT64_MAX, &options, result_p);
    }
    return code;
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

static bool s_node_checks_backups (const dtctl_t *self)
{
    const char *version = self->limits.server_version;
    version += strcspn (version, "0123456789");
    return strncmp (version, "0.1.", 4) != 0 && strncmp (version, "0.2.", 4) != 0;
}

static int s_find_index_to_reach (const s_request_t *request, uint64_t *index)
{
    dtctl_t *self = request->ctl;
    *index = self->min_index;
    if (self->read_mode == DT_READ_STALE && self->max_age_ms == 0) {
        return 0;
    }
    dt_result_t *result = NULL;
    int rc = 0;
    int code = s_probe (self, &result);
    // Codes below DT_MALFORMED come from the state machine, so the request got that far.
    if (code >= 0 && code < DT_MALFORMED && result && result->index > 0) {
        *index = result->index > *index ? result->index : *index;
    } else if (s_cause (code)) {
        rc = s_refuse_old (request, s_cause (code));
    } else if (code != DT_UNKNOWN_OPERATION) {
        rc = code == DT_DENIED ? s_refuse_denied (request) : 0;
        rc = rc ? rc : dtctl_snapshot_fail (request->action, code, result, request->why);
        rc = rc ? rc : DTCTL_EXIT_ERROR;
    } else if (!s_node_checks_backups (self) || self->read_mode == DT_READ_STALE) {
        rc = s_refuse_old (request,
                           "dtctl cannot check that the node is up to date, because the group's "
                           "state machine has no read request that reports its index");
    }
    dt_result_free (&result);
    return rc;
}

int dtctl_snapshot_ask_moves (dtctl_t *self, uint32_t read_mode, dt_result_t **result_p)
{
    static const uint8_t no_sessions[] = {0x90}; // An empty array.
    const dt_call_options_t options = {
        .group = self->group, .timeout_ms = self->timeout_ms, .read_mode = read_mode};
    return dt_client_admin (self->client, DT_ADMIN_SUBTREE_STATUS,
                            dt_bytes (no_sessions, sizeof no_sessions), &options, result_p);
}

static bool s_is (dt_bytes_t name, const char *text)
{
    return name.bytes == strlen (text) && memcmp (name.data, text, name.bytes) == 0;
}

// Unlike subtree_status, this needs no permission, so a refused backup is not recorded under that name.
static bool s_has_offset (dtctl_t *self)
{
    const dt_call_options_t options = {.group = self->group, .timeout_ms = self->timeout_ms};
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_status_item_t item;
    bool has_offset = false;
    const bool is_known = dt_code_is_success (dt_client_status (self->client, &options, &result)) &&
                          dt_result_status (result, &items);
    while (is_known && !has_offset && dt_status_item_next (&items, &item)) {
        has_offset = s_is (item.name, "index_offset");
    }
    dt_result_free (&result);
    return has_offset;
}

// The log position that a snapshot needs in order to contain the index of a reply. If the offset
// cannot be read, it counts as 0, which never accepts a snapshot that is too old.
static uint64_t s_position (dtctl_t *self, uint64_t index)
{
    dt_result_t *result = NULL;
    if (index > 0 && s_has_offset (self) &&
        dtctl_snapshot_ask_moves (self, DT_READ_STALE, &result) == DT_SUCCESS) {
        const msgpack_slice_t status = {result->body.data, result->body.bytes};
        index = backup_moves_position (index, status, result->index);
    }
    dt_result_free (&result);
    return index;
}

// --- taking --------------------------------------------------------------------------------------

// Under heavy writes a node begins each snapshot as soon as the last one ends, so a request would
// never get its turn. Any snapshot that reaches what was committed at the first refusal will do.
// *wanted is that index, 0 before the first call. Returns whether the node has such a snapshot.
static bool s_adopt (dtctl_t *self, uint32_t node_id, uint64_t *wanted, backup_taken_t *taken)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_status_item_t item;
    bool known = dt_code_is_success (dt_client_status (self->client, &options, &result)) &&
                 result->node_id == node_id && dt_result_status (result, &items);
    *taken = (backup_taken_t){.node_id = node_id};
    while (known && dt_status_item_next (&items, &item)) {
        if (s_is (item.name, "commit_index") && *wanted == 0) {
            *wanted = item.number;
        } else if (s_is (item.name, "snapshot_index")) {
            taken->index = item.number;
        } else if (s_is (item.name, "snapshot_bytes")) {
            taken->bytes = item.number;
        }
    }
    dt_result_free (&result);
    return *wanted > 0 && taken->index >= *wanted;
}

// A node whose disk has no space can hold the snapshot of a backup in memory. *in_memory: that was
// needed before.
static int s_ask (const s_request_t *request, const dt_call_options_t *options, bool *in_memory,
                  dt_result_t **result_p)
{
    static const uint8_t body[] = {0x91, 1};
    dt_client_t *client = request->ctl->client;
    if (!*in_memory) {
        const int code = dt_client_snapshot_take (client, options, result_p);
        if (code != DT_NO_SPACE || !request->is_backup) {
            return code;
        }
        dt_result_free (result_p);
        *in_memory = true;
    }
    const int code = dt_client_admin (client, (dt_admin_t) DT_OPERATION_SNAPSHOT_TAKE,
                                      dt_bytes (body, sizeof body), options, result_p);
    if (code == DT_MALFORMED) { // The node is too old for that.
        dt_result_free (result_p);
        return DT_NO_SPACE;
    }
    return code;
}

// Ask until the node is not busy with another snapshot. `node_checks`: only the node can tell
// whether the snapshot is current, so each attempt must ask it to.
static int s_take (const s_request_t *request, bool node_checks, backup_taken_t *taken)
{
    dtctl_t *self = request->ctl;
    const char *action = request->action;
    uint64_t wait_ms = dtctl_args_has (&self->args, "timeout") ? self->timeout_ms : BUSY_WAIT_MS;
    uint64_t deadline_ms = dtctl_now_ms () + wait_ms;
    uint64_t wanted = 0;
    bool in_memory = false;
    dt_result_t *result = NULL;
    int code;
    for (;;) {
        dt_call_options_t options = dtctl_call_options (self, 0);
        // The node confirmed its state at the first attempt. Doing so again would raise the index
        // that it demands of a backup before it resets the alarm.
        options.read_mode = wanted > 0 || !request->is_backup ? DT_READ_STALE : self->read_mode;
        code = s_ask (request, &options, &in_memory, &result);
        if (code != DT_SNAPSHOT_BUSY) {
            break;
        }
        uint32_t node_id = result->node_id;
        dt_result_free (&result);
        if (!node_checks && s_adopt (self, node_id, &wanted, taken)) {
            return 0;
        }
        if (dtctl_interrupted ()) {
            dtctl_complain ("%s: interrupted while the node was writing another snapshot", action);
            return DTCTL_EXIT_SIGNAL;
        }
        if (dtctl_now_ms () >= deadline_ms) {
            dtctl_complain ("%s: the node is still writing another snapshot after %" PRIu64
                            " ms; use --timeout to wait longer",
                            action, wait_ms);
            return DTCTL_EXIT_UNAVAILABLE;
        }
        dtctl_nap (POLL_MS);
    }
    int refused = code == DT_DENIED && request->is_backup ? s_refuse_denied (request) : 0;
    if (refused) {
        dt_result_free (&result);
        return refused;
    }
    if (!dt_code_is_success (code)) {
        int rc = dtctl_snapshot_fail (action, code, result, request->why);
        dt_result_free (&result);
        return rc;
    }
    bool good = dt_result_snapshot (result, &taken->index, &taken->bytes);
    taken->node_id = result->node_id;
    dt_result_free (&result);
    return good ? 0 : dtctl_fail_answer (action);
}

int dtctl_snapshot_take (dtctl_t *self, backup_taken_t *taken)
{
    return s_take (&(s_request_t){.ctl = self, .action = "snapshot take"}, false, taken);
}

int dtctl_snapshot_take_for_backup (dtctl_t *self, const char *action, backup_taken_t *taken,
                                    backup_why_t *why)
{
    const s_request_t *request = &(s_request_t){self, action, true, why};
    uint64_t index = 0;
    // Nodes do not record a denied read, so this finds most refusals without a misleading line.
    int rc = s_get_copy_mark (self, DT_READ_STALE) == DT_DENIED ? s_refuse_denied (request) : 0;
    rc = rc ? rc : s_find_index_to_reach (request, &index);
    bool node_checks = index == self->min_index && self->read_mode != DT_READ_STALE;
    if (rc == 0 && self->read_mode != DT_READ_STALE) {
        s_renew_rules (self, &index);
    }
    uint64_t deadline_ms = dtctl_now_ms () + self->timeout_ms;
    uint64_t position = rc ? 0 : s_position (self, index);
    rc = rc ? rc : s_take (request, node_checks, taken);
    // The read may have been answered by another node, which is further than this one.
    while (rc == 0 && taken->index < position) {
        if (dtctl_interrupted ()) {
            dtctl_complain ("%s: interrupted; nothing is saved", action);
            return DTCTL_EXIT_SIGNAL;
        }
        if (dtctl_now_ms () >= deadline_ms) {
            char cause[128];
            snprintf (cause, sizeof cause,
                      "node %" PRIu32 " is behind: it is at index %" PRIu64
                      ", but must reach index %" PRIu64,
                      taken->node_id, taken->index, position);
            return s_refuse_old (request, cause);
        }
        dtctl_nap (4 * POLL_MS);
        position = s_position (self, index); // The offset may rise while the node catches up.
        rc = s_take (request, node_checks, taken);
    }
    return rc;
}
