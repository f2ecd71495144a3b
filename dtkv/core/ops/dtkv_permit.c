#include "dtkv/core/ops/dtkv_permit.h"

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_forget.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "raft/session/dtkv_access_limits.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol_quota.h"

enum {
    CHANGES = PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_LOCK | PROTOCOL_RIGHT_ADMIN,
    TOP_BYTES = sizeof DTKV_ACCESS_PATH - 1,
    QUOTA_BYTES = sizeof PROTOCOL_QUOTA_PATH - 1,
};

typedef struct {
    const dtkv_permit_t *permit;
    int code; // of the first place that is refused
    uint16_t operation;
    uint64_t bytes; // put below @access
    uint32_t made;  // principals that come to be
} s_judge_t;

// --- rights --------------------------------------------------------------------------------------

// Does somebody have rights on whatever may have to be made for a path? Saves looking for it.
static bool s_may_make_all (const dtkv_permit_t *self, const dtkv_place_t *place)
{
    const uint8_t *path = place->path.data;
    const uint8_t *dot = memchr (path, '.', place->right_bytes);
    size_t bytes = dot ? (size_t) (dot - path) : place->right_bytes;
    return dtkv_access_may (self->access, self->who, place->rights, path, bytes);
}

// The topmost directory that has to be made for a path; its own length if none has.
// Below a mount point only the mounted group knows. Lower feature levels take all there as missing.
static size_t s_topmost (const dtkv_permit_t *self, const dtkv_path_t *path)
{
    const dtkv_tree_t *tree = self->tree;
    if (self->limits->unknown_rights == 0 &&
        dtkv_mounts_above (&tree->mounts, path->data, path->parent_bytes)) {
        return path->bytes;
    }
    size_t missing = path->bytes;
    size_t bytes = path->parent_bytes;
    while (bytes > 0 && !dtkv_tree_find (tree, path->data, bytes)) {
        const uint8_t *dot = memrchr (path->data, '.', bytes);
        missing = bytes;
        bytes = dot ? (size_t) (dot - path->data) : 0;
    }
    return missing;
}

// --- what is put below @access -------------------------------------------------------------------

static bool s_is_name (msgpack_slice_t name)
{
    for (size_t at = 0; at < name.bytes;) {
        size_t letter = dtkv_permit_letter (name.data + at, name.bytes - at);
        if (letter == 0 || name.data[at] == ' ') {
            return false;
        }
        at += letter;
    }
    return true;
}

// Who has a key already, if it is not this one; NULL: nobody.
static const dtkv_principal_t *s_other_owner (const dtkv_permit_t *self, uint64_t key,
                                              msgpack_slice_t name)
{
    const dtkv_principal_t *owner = dtkv_access_who (self->access, key);
    bool same = owner->name_bytes == name.bytes && memcmp (owner->name, name.data, name.bytes) == 0;
    bool has = self->access->in_force && owner->number != DTKV_ACCESS_NOBODY;
    return has && !same ? owner : NULL;
}

static int s_judge_text (const dtkv_permit_t *self, msgpack_slice_t name, bool of_role,
                         const msgpack_slice_t *value)
{
    dtkv_access_line_t line;
    dtkv_access_text_t text = {
        .left = *value, .of_role = of_role, .has_since = self->tree->has_level_14};
    while (dtkv_access_text_next (&text, self->limits, &line)) {
        const dtkv_principal_t *owner =
            line.kind == DTKV_ACCESS_KEY ? s_other_owner (self, line.number, name) : NULL;
        if (owner) {
            dt_buffer_clear (self->why);
            dt_buffer_printf (self->why, "line %u: ", text.line);
            dtkv_permit_say (self->why, owner->name, owner->name_bytes);
            dt_buffer_printf (self->why, " already has this client key");
            return protocol_why_end (self->why, DTKV_CLIENT_REQ_ERROR);
        }
    }
    return text.why
               ? dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR, "line %u: %s", text.line, text.why)
               : 0;
}

// A change that does not lengthen a rule always fits, so that permissions can be revoked at the limit.
static int s_judge_size (s_judge_t *judge, const dtkv_place_t *place, bool of_limits)
{
    const dtkv_permit_t *self = judge->permit;
    const dtkv_access_t *access = self->access;
    const uint64_t bytes = place->path.bytes + place->value->bytes;
    const char *why = NULL;
    if (self->takes_large_rules) {
        const uint64_t growth = dtkv_access_growth (access, &place->path, place->value->bytes);
        judge->bytes += growth;
        if (growth > 0 && bytes > DTKV_ACCESS_BYTES_MAX / (of_limits ? 4 : 1)) {
            why = of_limits ? "the limits of one principal must not exceed 256 KiB of text"
                            : "a principal or a role must not exceed 1 MiB; move some of its "
                              "permissions into another role";
        } else if (growth > 0 && dtkv_access_size (access) + judge->bytes > DTKV_ACCESS_SIZE_MAX) {
            why = "the access rules would exceed 64 MiB; move shared permissions into roles";
        }
    } else if (of_limits) {
        judge->bytes += bytes;
        if (access->limits_bytes + judge->bytes > DTKV_ACCESS_BYTES_MAX / 4) {
            why = "the limits of all principals would exceed 256 KiB of text; feature level 11 "
                  "allows more (dtctl level raise)";
        }
    } else if (access->bytes + (judge->bytes += bytes) > DTKV_ACCESS_BYTES_MAX) {
        why = "the access rules would exceed 1 MiB; move shared permissions into roles, or upgrade "
              "all nodes and run dtctl level raise";
    }
    return why ? dtkv_refuse (self->why, DTKV_VALUE_TOO_LONG, "%s", why) : 0;
}

// Below the feature level the code is the one that version 0.2.0 gives for this path.
static int s_judge_limits (s_judge_t *judge, const dtkv_place_t *place)
{
    const dtkv_permit_t *self = judge->permit;
    if (!self->takes_limits) {
        return dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                            "limits for a principal need feature level 10; upgrade all nodes, and "
                            "then run dtctl level raise");
    }
    const int code = s_judge_size (judge, place, true);
    if (code) {
        return code;
    }
    protocol_own_limits_t limits;
    uint32_t line;
    const char *why = dtkv_access_limits_read (&limits, *place->value, &line);
    if (limits.values[PROTOCOL_POOL_WORK_MS] != 0 && self->limits->unknown_rights != 0) {
        why = "the limit work-ms needs feature level 11; upgrade all nodes, and then run dtctl "
              "level raise";
    }
    return why ? dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR, "line %u: %s", line, why) : 0;
}

static int s_judge_value (s_judge_t *judge, const dtkv_place_t *place)
{
    const dtkv_permit_t *self = judge->permit;
    const dtkv_path_t *path = &place->path;
    msgpack_slice_t name;
    if (dtkv_access_name_below (path, DTKV_ACCESS_PATH_LIMITS, &name) && s_is_name (name)) {
        return s_judge_limits (judge, place);
    }
    bool of_role = dtkv_access_name_below (path, DTKV_ACCESS_PATH_ROLES, &name);
    if ((!of_role && !dtkv_access_name_below (path, DTKV_ACCESS_PATH_WHO, &name)) ||
        !s_is_name (name)) {
        return dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                            "rules belong in @access.roles.NAME or @access.who.NAME, and NAME must "
                            "not contain spaces or control characters");
    }
    judge->made += !of_role && !dtkv_tree_find (self->tree, path->data, path->bytes);
    if (judge->made > 1) { // they would be known by the same number
        return dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                            "a request can create only one principal");
    }
    const int code = s_judge_size (judge, place, false);
    return code ? code : s_judge_text (self, name, of_role, place->value);
}

static bool s_changes_rules (const dtkv_place_t *place)
{
    return dtkv_operation_has (place->operation, DTKV_EDITS_RULES) &&
           !(place->flags & (PROTOCOL_FLAG_SEQUENTIAL | PROTOCOL_FLAG_CONVERT));
}

// A change at or below @access, by somebody who may write there.
static int s_judge_rules (s_judge_t *judge, const dtkv_place_t *place)
{
    const dtkv_permit_t *self = judge->permit;
    const dtkv_path_t *path = &place->path;
    // Without the directory everybody may do everything: no remote slip of the hand can do that.
    if (path->bytes == TOP_BYTES && self->who->number != DTKV_ACCESS_LOCAL) {
        return dtkv_refuse (
            self->why, DTKV_DENIED,
            "only the local administrator may change @access itself; run dtctl access "
            "on a node's machine");
    }
    int code = dtkv_permit_path (self, PROTOCOL_RIGHT_ADMIN, path->data, path->bytes);
    if (!code && self->access->source && path->bytes > TOP_BYTES) {
        return dtkv_refuse (
            self->why, DTKV_CLIENT_REQ_ERROR,
            "this group has only a copy of the access rules; change them in the group "
            "that the key @access.copy names");
    }
    if (!code && !s_changes_rules (place)) {
        code = dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                            "access rules can be changed only with put, mkdir, remove, batch_put, "
                            "batch_remove and compare_and_set");
    }
    return code || !place->value ? code : s_judge_value (judge, place);
}

// --- what is put below @quota --------------------------------------------------------------------

static bool s_changes_below (const dtkv_place_t *place, const char *top, size_t top_bytes)
{
    return (place->rights & CHANGES) && dtkv_path_is_below (place->path.data, place->path.bytes,
                                                            (const uint8_t *) top, top_bytes);
}

// Who may only write must not lift his own limits: a quota is the administrator's of its path. What
// is no single quota is about all of them.
static int s_judge_quota (const dtkv_permit_t *self, const dtkv_place_t *place)
{
    const uint8_t *path = place->path.data;
    dt_buffer_t of = {0};
    if (place->right_bytes > QUOTA_BYTES) {
        (void) protocol_quota_name_read (path + QUOTA_BYTES + 1,
                                         place->right_bytes - QUOTA_BYTES - 1, &of);
    }
    int code = dtkv_permit_path (self, PROTOCOL_RIGHT_ADMIN, of.data, of.bytes);
    dt_buffer_deinit (&of);
    return code ? code
                : dtkv_permit_path (self, place->rights & ~(uint32_t) CHANGES, path,
                                    place->right_bytes);
}

// --- the narrow rights (docs/design/access.md) ----------------------------------------------------------------

static bool s_may (const dtkv_permit_t *self, uint32_t rights, const dtkv_path_t *path,
                   size_t bytes)
{
    return dtkv_access_may (self->access, self->who, rights, path->data, bytes);
}

// No narrow right reaches rules or quotas.
static bool s_is_ordinary (const dtkv_path_t *path)
{
    return path->bytes > 0 && *path->data != '@';
}

// The narrow right that is enough at a place, or 0. The source of a change feed has none.
static uint32_t s_narrow_right (const dtkv_place_t *place)
{
    const uint32_t traits = dtkv_definition (place->operation)->traits;
    if ((traits & DTKV_FOR_PUBLISHERS) ||
        (dt_planted (DT_PLANTED_PUBLISHER_SETTLES) && place->operation == PROTOCOL_SETTLE)) {
        return place->rights == PROTOCOL_RIGHT_WRITE ? PROTOCOL_RIGHT_PUBLISH : 0;
    }
    return (traits & DTKV_FOR_CREATORS) && place->rights == PROTOCOL_RIGHT_ADMIN
               ? PROTOCOL_RIGHT_CREATE
               : 0;
}

// False if the client has the row's right instead, which is then judged as usual.
static bool s_judge_narrow (s_judge_t *judge, const dtkv_place_t *place, uint32_t narrow)
{
    const dtkv_permit_t *self = judge->permit;
    const dtkv_path_t *path = &place->path;
    size_t bytes = path->bytes;
    bool may = s_may (self, narrow, path, bytes);
    if (may && (place->flags & PROTOCOL_FLAG_PARENTS)) {
        bytes = s_topmost (self, path);
        may = s_may (self, narrow, path, bytes);
    }
    if (!may && s_may (self, place->rights, path, bytes)) {
        return false;
    }
    judge->code = may ? 0 : dtkv_permit_deny (self, place->rights | narrow, path->data, bytes);
    return true;
}

// Whether a get shows no more than how topics are laid out. A timer can be named `partitions` too.
static bool s_may_see_layout (const dtkv_permit_t *self, const dtkv_path_t *path)
{
    const dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    const bool is_count = dtkv_bytes_compare (dtkv_path_name (path), dtkv_path_name_bytes (path),
                                              (const uint8_t *) PROTOCOL_PARTITIONS_KEY,
                                              strlen (PROTOCOL_PARTITIONS_KEY)) == 0 &&
                          (!node || ((node->flags & DTKV_NODE_TOPIC) &&
                                     !(node->parent->node.flags & DTKV_NODE_TOPIC)));
    return (is_count && s_may (self, PROTOCOL_RIGHT_PUBLISH, path, path->bytes)) ||
           ((is_count || !node || dtkv_node_is_directory (node)) &&
            s_may (self, PROTOCOL_RIGHT_CREATE, path, path->bytes));
}

// Whether a request to ensure a topic changes nothing in this group.
static bool s_ensures_existing (const dtkv_tree_t *tree, uint16_t operation,
                                const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    const bool is_mounted = dtkv_mounts_above (&tree->mounts, path->data, path->bytes);
    if (operation == PROTOCOL_TOPIC_SET) {
        return request->topic.mode == PROTOCOL_TOPIC_CREATE_OR_KEEP &&
               (is_mounted || dtkv_topics_find (tree->topics, path->data, path->bytes));
    }
    const dtkv_directory_t *directory = dtkv_find_directory (tree, path->data, path->bytes);
    return request->topic.partitions > 0 &&
           (is_mounted || (directory && dtkv_topic_child (directory, PROTOCOL_PARTITIONS_KEY)));
}

// What clients send on their way to publishing, working or creating. It is allowed only by itself,
// not inside another request.
static bool s_may_prepare (const dtkv_permit_t *self, uint16_t operation,
                           const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    switch (s_is_ordinary (path) && self->limits->unknown_rights == 0 ? operation : 0) {
    case PROTOCOL_GET:
        return s_may_see_layout (self, path);
    case PROTOCOL_TOPIC_GET:
        return s_may (self, PROTOCOL_RIGHT_CREATE, path, path->bytes);
    case PROTOCOL_MKDIR:
        return !(request->flags & ~(uint32_t) PROTOCOL_FLAG_PARENTS) &&
               s_may (self, PROTOCOL_RIGHT_CREATE, path, s_topmost (self, path));
    case PROTOCOL_TOPIC_SET:
    case PROTOCOL_PARTITIONS_SET:
        return s_may (self, PROTOCOL_RIGHT_PUBLISH, path, path->bytes) &&
               s_ensures_existing (self->tree, operation, request);
    case PROTOCOL_QUEUE_SET: // These modes change no existing queue, and a take creates one too.
        return (request->queue.mode == PROTOCOL_TOPIC_CREATE_OR_KEEP ||
                request->queue.mode == PROTOCOL_TOPIC_DECLARE) &&
               s_may (self, PROTOCOL_RIGHT_WRITE, path, path->bytes) &&
               s_may (self, PROTOCOL_RIGHT_READ, path, path->parent_bytes);
    default:
        return false;
    }
}

// --- the whole -----------------------------------------------------------------------------------

// Whoever mounts has the directory made in the other group first, which has nothing above it yet.
static bool s_may_mount (const dtkv_permit_t *self, const dtkv_place_t *place)
{
    return place->operation == PROTOCOL_MKDIR && !(place->flags & PROTOCOL_FLAG_SEQUENTIAL) &&
           dtkv_access_may (self->access, self->who, PROTOCOL_RIGHT_ADMIN, place->path.data,
                            place->path.bytes);
}

static void s_judge (void *context, const dtkv_place_t *place)
{
    s_judge_t *judge = context;
    const dtkv_permit_t *self = judge->permit;
    const dtkv_path_t *path = &place->path;
    if (judge->code ||
        (dt_planted (DT_PLANTED_ACCESS_NOT_NESTED) && place->operation != judge->operation)) {
        return;
    }
    bool gets = place->operation == PROTOCOL_GET || place->operation == PROTOCOL_BATCH_GET;
    if (gets && place->operation == judge->operation && dtkv_own_rule (self, path)) {
        return;
    }
    dtkv_path_t erased;
    if (place->operation == PROTOCOL_FORGET && place->request &&
        dtkv_forget_is_of_subtree (self->tree, self->limits, place->request, &erased)) {
        judge->code = dtkv_permit_path (self, PROTOCOL_RIGHT_ADMIN, erased.data, erased.bytes);
        return;
    }
    const uint32_t narrow = s_narrow_right (place);
    if (narrow && s_is_ordinary (path) && s_judge_narrow (judge, place, narrow)) {
        return;
    }
    if (s_changes_below (place, PROTOCOL_QUOTA_PATH, QUOTA_BYTES)) {
        judge->code = s_judge_quota (self, place);
        return;
    }
    bool makes = place->creates && (place->flags & PROTOCOL_FLAG_PARENTS);
    if (!makes || !s_may_make_all (self, place)) {
        judge->code = dtkv_permit_path (self, place->rights, path->data, place->right_bytes);
        if (!judge->code && makes && !s_may_mount (self, place)) {
            judge->code = dtkv_permit_path (self, place->rights & CHANGES, path->data,
                                            s_topmost (self, path));
        }
    }
    if (!judge->code && s_changes_below (place, DTKV_ACCESS_PATH, TOP_BYTES)) {
        judge->code = s_judge_rules (judge, place);
    } else if (judge->code && s_changes_below (place, DTKV_ACCESS_PATH, TOP_BYTES)) {
        if (!s_may (self, PROTOCOL_RIGHT_ADMIN, path, path->bytes)) { // Nothing less would help.
            judge->code = dtkv_permit_deny (self, PROTOCOL_RIGHT_ADMIN, path->data, path->bytes);
        }
    }
}

// An operator has to know where a group is mounted before removing it, also without a catalog.
static bool s_may_list_mounts (const dtkv_permit_t *self, const dtkv_request_t *request)
{
    return request->flags == (PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_MOUNTS_ONLY) &&
           (dtkv_access_may (self->access, self->who, PROTOCOL_RIGHT_OPERATE, NULL, 0) ||
            dtkv_permit_may_back_up (self));
}

// `create` lists what it manages. Topics are listed group by group, so that includes mount points.
static bool s_may_list_created (const dtkv_permit_t *self, uint16_t operation,
                                const dtkv_request_t *request)
{
    const bool lists =
        operation == PROTOCOL_LIST
            ? (request->flags & ~(uint32_t) PROTOCOL_FLAG_KEYS_ONLY) ==
                  (PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_MOUNTS_ONLY)
            : operation == PROTOCOL_TOPIC_LIST || operation == PROTOCOL_VERSIONS_LIST;
    return lists && self->limits->unknown_rights == 0 &&
           s_may (self, PROTOCOL_RIGHT_CREATE, &request->path, request->path.bytes);
}

int dtkv_permit (const dtkv_permit_t *self, uint16_t operation, const dtkv_request_t *request)
{
    if ((operation == PROTOCOL_LIST && s_may_list_mounts (self, request)) ||
        s_may_list_created (self, operation, request)) {
        return 0;
    }
    if (operation == PROTOCOL_GROUP_USAGE && request->session.first_principal == DTKV_OWN_USAGE) {
        return dtkv_permit_anything (self);
    }
    s_judge_t judge = {.permit = self, .operation = operation};
    dtkv_visit (operation, request, self->limits, s_judge, &judge);
    if (judge.code == DTKV_DENIED &&
        (s_may_prepare (self, operation, request) || dtkv_permit_for_backup (self, operation))) {
        dt_buffer_clear (self->why);
        return 0;
    }
    // Permissions on a consumer's path alone must not open the messages of its topic.
    if (!judge.code && dtkv_operation_has (operation, DTKV_READS_PARENT)) {
        return dtkv_permit_path (self, PROTOCOL_RIGHT_READ, request->path.data,
                                 request->path.parent_bytes);
    }
    return judge.code;
}
