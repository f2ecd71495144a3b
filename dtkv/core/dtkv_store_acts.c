// Which log entries are administrative acts (dtkv_act.h), and what each of them did.
//
// An entry is one if it needs the right `admin` or `operate`, changes access rules or quotas or
// tries to, or closes another principal's session. All of this follows from the log, so every
// replica writes the same line.

#include <inttypes.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_access_changes.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_quota.h"

enum {
    RIGHTS = PROTOCOL_RIGHT_OPERATE | PROTOCOL_RIGHT_ADMIN,
    VALUE_BYTES_MAX = 200, // of a value that is quoted
};

// What is found out about one entry.
typedef struct {
    const dtkv_store_t *store; // NULL in the group of an application
    const session_applied_t *applied;
    bool is_done;        // it was carried out
    bool is_act;         // it is administrative
    dt_buffer_t details; // owned
} s_finding_t;

static void s_begin_detail (s_finding_t *self, const char *words)
{
    self->is_act = true;
    dt_buffer_printf (&self->details, "%s%s", self->details.bytes > 0 ? "; " : "", words);
}

static void s_add_path (s_finding_t *self, const char *words, const dtkv_path_t *path)
{
    s_begin_detail (self, words);
    dt_buffer_append (&self->details, path->data, path->bytes);
}

// Rules and quotas are lines of text, and are not secret.
static void s_add_value (s_finding_t *self, const uint8_t *value, size_t bytes)
{
    const char *separator = ": ";
    for (size_t i = 0; i < bytes && i < VALUE_BYTES_MAX; i++) {
        if (value[i] == '\n') {
            separator = ", ";
        } else {
            dt_buffer_printf (&self->details, "%s", separator);
            dt_buffer_append (&self->details, &value[i], 1);
            separator = "";
        }
    }
    dt_buffer_printf (&self->details, "%s", bytes > VALUE_BYTES_MAX ? "..." : "");
}

// The tree says what a quota is now. The request would not: a transaction has two branches.
static void s_add_quota (s_finding_t *self, const dtkv_path_t *path)
{
    dt_assert (self->is_done); // a refused entry left the tree as it was
    const dtkv_node_t *node = dtkv_tree_find (&self->store->tree, path->data, path->bytes);
    s_add_path (self, node ? "quota " : "no quota ", path);
    if (node && dtkv_access_is_rule (node)) {
        s_add_value (self, dtkv_node_value (node), node->value_bytes);
    }
}

static bool s_is_below (const dtkv_path_t *path, const char *top)
{
    return dtkv_path_is_below (path->data, path->bytes, (const uint8_t *) top, strlen (top));
}

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_finding_t *self = context;
    bool writes = place->rights & PROTOCOL_RIGHT_WRITE;
    bool of_quota = writes && s_is_below (&place->path, PROTOCOL_QUOTA_PATH);
    bool of_rules = writes && s_is_below (&place->path, DTKV_ACCESS_PATH);
    if (place->rights & RIGHTS) {
        s_begin_detail (self, place->flags & PROTOCOL_FLAG_FORCE ? "forced " : "");
        dt_buffer_printf (&self->details, "%s ", protocol_operation_name (place->operation));
        dt_buffer_append (&self->details, place->path.data, place->path.bytes);
    } else if (of_quota && self->is_done) {
        s_add_quota (self, &place->path);
    } else if ((of_quota || of_rules) && !self->is_done) {
        s_add_path (self, place->value ? "wanted " : "wanted to change ", &place->path);
        if (place->value) {
            s_add_value (self, place->value->data, place->value->bytes);
        }
    }
}

static void s_find_in_request (s_finding_t *self, uint16_t operation, msgpack_slice_t body)
{
    const dtkv_limits_t *limits = &self->store->limits;
    dtkv_request_t request;
    bool decodes = !dtkv_request_decode (&request, operation, body.data, body.bytes, limits);
    if (decodes && operation == PROTOCOL_GUARDED) {
        operation = request.guarded.operation;
        body = request.guarded.body;
        decodes = !dtkv_request_decode (&request, operation, body.data, body.bytes, limits);
    }
    const protocol_row_t *row = protocol_row (operation);
    if (row && (row->right & RIGHTS)) {
        s_begin_detail (self, "");
        dtkv_act_describe (&self->details, operation, body);
    } else if (decodes) {
        dtkv_visit (operation, &request, limits, s_on_place, self);
    }
}

static void s_find_changes_of_rules (s_finding_t *self)
{
    const dtkv_store_t *store = self->store;
    if (store->access.built_from == store->tree.access_changes) {
        return;
    }
    dtkv_access_t after;
    size_t before = self->details.bytes;
    dtkv_access_copy (&after, &store->access);
    dtkv_access_renew (&after, &store->tree, &store->usual);
    dtkv_access_describe_changes (&self->details, &store->access, &after, store->tree.has_level_14,
                                  store->tree.pacer);
    dtkv_access_deinit (&after);
    self->is_act |= self->details.bytes > before;
}

static void s_find_closed_session (s_finding_t *self)
{
    const session_applied_t *applied = self->applied;
    const dtkv_closing_t *closing = applied->closing;
    if (closing->index != applied->entry->index || !applied->access->in_force) {
        return;
    }
    dt_assert (applied->who); // while rules are in force, every entry is applied for a principal
    if (closing->principal == applied->who->number ||
        dtkv_principal_is_shared (closing->principal)) {
        return;
    }
    const dtkv_principal_t *owner = dtkv_access_numbered (applied->access, closing->principal);
    s_begin_detail (self, "");
    dt_buffer_printf (&self->details, "session %" PRIu64 " of ", closing->session_id);
    if (owner) {
        dt_buffer_append (&self->details, owner->name, owner->name_bytes);
    } else {
        dt_buffer_printf (&self->details, "principal %" PRIu64 ", which was removed",
                          closing->principal);
    }
}

static bool s_is_team (const dtkv_access_t *access, const dtkv_principal_t *who)
{
    const uint8_t *rules = (const uint8_t *) DTKV_ACCESS_PATH;
    return access->in_force && !dtkv_access_may (access, who, PROTOCOL_RIGHT_OPERATE, rules, 0) &&
           !dtkv_access_may (access, who, PROTOCOL_RIGHT_ADMIN, rules, strlen (DTKV_ACCESS_PATH));
}

static void s_tell (const s_finding_t *self, const dtkv_recorder_t *recorder)
{
    const session_applied_t *applied = self->applied;
    dt_assert (self->is_act);
    const dtkv_principal_t *who = dtkv_access_who (applied->access, applied->key);
    dt_assert (who); // an unknown key is `anyone`
    const dtkv_act_t act = {
        .wall_ms = applied->entry->wall_ms,
        .operation = protocol_operation_name (applied->entry->operation),
        .group_id = applied->group_id,
        .index = applied->log_index,
        .principal = applied->entry->principal,
        .name = {who->name, who->name_bytes},
        .key = applied->key,
        .details = {self->details.data, self->details.bytes},
        .code = (uint32_t) applied->outcome->code,
        .is_of_team = s_is_team (applied->access, who),
        .pacer = self->store ? self->store->tree.pacer : NULL,
    };
    dt_assert (act.operation); // only writes get here, and each has a row
    if (recorder->audit) {
        dtkv_audit_note_act (recorder->audit, &act);
    } else {
        recorder->on_act (recorder->argument, &act);
    }
}

// These can make the index jump too.
static bool s_may_skip (const dt_entry_t *entry)
{
    uint16_t operation = entry->operation;
    dtkv_request_unguard (&operation, &(msgpack_slice_t){entry->payload, entry->payload_bytes});
    return operation == PROTOCOL_VERSIONS_SET || operation == PROTOCOL_MOUNT;
}

static void s_tell_act (const dtkv_store_t *store, const dtkv_recorder_t *recorder,
                        const session_applied_t *applied)
{
    const dt_entry_t *entry = applied->entry;
    const dtkv_outcome_t *outcome = applied->outcome;
    dt_assert (entry->index > 0); // in an act, 0 means that no entry carried it
    dt_assert (entry->index == applied->index || entry->operation >= PROTOCOL_ROWS ||
               entry->operation == PROTOCOL_RAISE_INDEX || s_may_skip (entry));
    if ((!recorder->audit && !recorder->on_act) || entry->type != DT_ENTRY_COMMAND ||
        !protocol_is (entry->operation, PROTOCOL_KIND_WRITE) || outcome->repeated ||
        outcome->code < 0 || outcome->code == DTKV_MOVED) { // The mounted group records it.
        return;
    }
    s_finding_t finding = {store, applied, dtkv_act_is_done ((uint32_t) outcome->code), false, {0}};
    if (protocol_is_of_sessions (entry->operation)) {
        s_find_closed_session (&finding);
    } else if (store) {
        s_find_changes_of_rules (&finding);
        s_find_in_request (&finding, entry->operation,
                           (msgpack_slice_t){entry->payload, entry->payload_bytes});
    }
    if (!finding.is_done) {
        dtkv_act_shorten (&finding.details);
    }
    dt_assert (finding.is_act || finding.details.bytes == 0); // nothing that was found is dropped
    if (finding.is_act) {
        s_tell (&finding, recorder);
    }
    dt_buffer_deinit (&finding.details);
}

void dtkv_store_tell_act (const dtkv_store_t *self, const session_applied_t *applied)
{
    s_tell_act (self, &(dtkv_recorder_t){self->tree.audit, self->on_act, self->act_argument},
                applied);
}

void dtkv_recorder_tell (const dtkv_recorder_t *self, const session_applied_t *applied)
{
    if (protocol_is_of_sessions (applied->entry->operation)) {
        s_tell_act (NULL, self, applied);
    }
    if (self->audit) {
        dtkv_audit_tell_applied (self->audit, applied);
    }
}
