#include "dtkv/cli/cluster/dtctl_subtree.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_reconciler.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/cluster/admin_page.h"
#include "transport/protocol/msgpack_writer.h"

enum { S_RETRY_MS = 100, S_HOPS_MAX = 64 };

void dtctl_subtree_output (dtctl_output_t *out, const cluster_subtree_t *subtree)
{
    dtctl_output_bytes (out, "key", subtree->path, subtree->path_bytes);
    dtctl_output_number (out, "source", subtree->source);
    dtctl_output_number (out, "target", subtree->target);
    dtctl_output_number (out, "holder", subtree->holder);
}

// The read mode of the command line does not apply, because a stale answer could start a second move.
static dt_call_options_t s_options (const dtctl_t *self, uint32_t group)
{
    return (dt_call_options_t){.group = group, .timeout_ms = self->timeout_ms};
}

// For a question that a group without a leader must not hold up.
static dt_call_options_t s_brief_options (const dtctl_t *self, uint32_t group)
{
    const uint32_t wait_ms =
        self->timeout_ms < DTCTL_NODES_ASK_MS ? self->timeout_ms : DTCTL_NODES_ASK_MS;
    return (dt_call_options_t){.group = group, .timeout_ms = wait_ms};
}

// Send a request, and free its body.
static int s_ask (dtctl_t *self, dt_call_options_t options, dt_admin_t operation, dt_buffer_t *body,
                  dt_result_t **result)
{
    dt_result_free (result);
    int code = dt_client_admin (self->client, operation, dt_bytes (body->data, body->bytes),
                                &options, result);
    dt_buffer_deinit (body);
    return code;
}

static msgpack_slice_t s_body (const dt_result_t *result)
{
    return (msgpack_slice_t){result->body.data, result->body.bytes};
}

// *status points into *result.
static int s_status (dtctl_t *self, dt_call_options_t options, protocol_subtree_status_t *status,
                     dt_result_t **result)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 0);
    int code = s_ask (self, options, DT_ADMIN_SUBTREE_STATUS, &body, result);
    return code == DT_SUCCESS && !protocol_subtree_status_read (status, s_body (*result))
               ? DT_MALFORMED
               : code;
}

int dtctl_subtree_check (dtctl_t *self, uint32_t group, const cluster_subtree_t *subtree,
                         protocol_subtree_check_t *check, dt_result_t **result)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    msgpack_write_bin (&body, subtree->path, subtree->path_bytes);
    msgpack_write_uint (&body, subtree->source);
    msgpack_write_uint (&body, subtree->target);
    msgpack_write_uint (&body, subtree->holder);
    int code = s_ask (self, s_options (self, group), DT_ADMIN_SUBTREE_CHECK, &body, result);
    return code == DT_SUCCESS && !protocol_subtree_check_read (check, s_body (*result))
               ? DT_MALFORMED
               : code;
}

int dtctl_subtree_start (dtctl_t *self, const cluster_plan_t *move, dt_result_t **result)
{
    const cluster_subtree_t *subtree = &move->goal.subtree;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    msgpack_write_bin (&body, subtree->path, subtree->path_bytes);
    msgpack_write_uint (&body, subtree->target);
    msgpack_write_uint (&body, subtree->holder);
    msgpack_write_uint (&body, move->token);
    return s_ask (self, s_options (self, subtree->source), DT_ADMIN_SUBTREE_MOVE, &body, result);
}

int dtctl_subtree_cancel (dtctl_t *self, const cluster_plan_t *move, dt_result_t **result)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, move->token);
    return s_ask (self, s_options (self, move->goal.subtree.source), DT_ADMIN_SUBTREE_CANCEL, &body,
                  result);
}

static bool s_is_path (msgpack_slice_t path, dt_bytes_t other)
{
    return path.bytes > 0 && path.bytes == other.bytes &&
           memcmp (path.data, other.data, path.bytes) == 0;
}

// Ask move's source whether it is moving the path, or else whether it has the path. With DT_MOVED,
// *result says where to go on.
static int s_look (dtctl_t *self, cluster_plan_t *move, dt_result_t **result)
{
    cluster_subtree_t *subtree = &move->goal.subtree;
    protocol_subtree_status_t status;
    int code = s_status (self, s_options (self, subtree->source), &status, result);
    if (code != DT_SUCCESS) {
        return code;
    }
    const protocol_departure_t *departure = &status.departure;
    if (protocol_subtree_is_running (departure->phase) &&
        cluster_subtree_is_at (subtree, departure->path.data, departure->path.bytes)) {
        subtree->target = departure->target;
        subtree->holder = departure->holder;
        move->token = departure->token;
        move->state = CLUSTER_PLAN_RUNNING;
        return DT_SUCCESS;
    }
    // Unlike a read of the path, this needs no other permission than the move itself. The real target
    // may not be known yet, and is checked later.
    cluster_subtree_t trial = *subtree;
    trial.target = subtree->source == 1 ? 2 : 1;
    protocol_subtree_check_t check;
    code = dtctl_subtree_check (self, subtree->source, &trial, &check, result);
    return code == DT_CHANGE_BUSY ? DT_SUCCESS : code;
}

// Returns DT_MOVED if the mount points lead nowhere, as they do while they are being changed.
static int s_descend (dtctl_t *self, uint32_t start, cluster_plan_t *move, dt_result_t **result)
{
    cluster_subtree_t *subtree = &move->goal.subtree;
    subtree->source = start;
    subtree->holder = 0;
    for (int hops = 0; hops < S_HOPS_MAX; hops++) {
        dt_bytes_t mount;
        uint32_t group;
        int code = s_look (self, move, result);
        if (code != DT_MOVED || !dt_result_moved (*result, &mount, &group) || group == 0) {
            return code;
        }
        subtree->holder = mount.bytes == subtree->path_bytes ? subtree->source : 0;
        subtree->source = group;
    }
    return DT_MOVED;
}

int dtctl_subtree_locate (dtctl_t *self, cluster_plan_t *move)
{
    const cluster_subtree_t *subtree = &move->goal.subtree;
    const uint32_t start = dtctl_group_id (self);
    if (start == 0) {
        dtctl_complain (
            "move-subtree: the first group does not answer; check it with dtctl cluster");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    const uint64_t deadline_ms = dtctl_now_ms () + self->timeout_ms;
    dt_result_t *result = NULL;
    int code;
    while ((code = s_descend (self, start, move, &result)) == DT_MOVED &&
           dtctl_now_ms () < deadline_ms) {
        dtctl_nap (S_RETRY_MS);
    }
    int rc = code == DT_SUCCESS ? 0 : dtctl_subtree_fail (subtree, code, result);
    dt_result_free (&result);
    return rc;
}

int dtctl_subtree_fail (const cluster_subtree_t *subtree, int code, const dt_result_t *result)
{
    const int rc =
        dtctl_fail ("move-subtree", dt_bytes (subtree->path, subtree->path_bytes), code, result);
    if (code == DT_UNKNOWN_OPERATION) {
        dtctl_complain ("a move needs version 0.3.0 or later on all nodes of its groups; dtctl "
                        "cluster shows the versions");
    }
    return rc;
}

// The catalog may still list a mount point that an earlier move has just changed. A group whose
// nodes are all down may be reported as unknown.
static bool s_is_outdated (dtctl_t *self, const cluster_mount_t *mount)
{
    cluster_subtree_t trial = {
        .source = mount->parent, .target = mount->group, .path_bytes = mount->path_bytes};
    if (mount->path_bytes > sizeof trial.path) {
        return false;
    }
    memcpy (trial.path, mount->path, mount->path_bytes);
    protocol_subtree_check_t check;
    dt_result_t *result = NULL;
    dt_bytes_t path;
    uint32_t group;
    const int code = dtctl_subtree_check (self, mount->parent, &trial, &check, &result);
    const bool is_outdated = code == DT_MOVED
                                 ? dt_result_moved (result, &path, &group) && group != mount->group
                                 : code != DT_UNKNOWN_GROUP && !dtctl_reconciler_may_recover (code);
    dt_result_free (&result);
    return is_outdated;
}

static bool s_is_left_behind (const cluster_subtree_t *subtree, const cluster_mount_t *mount)
{
    const bool is_holders = mount->parent == subtree->holder &&
                            cluster_subtree_is_at (subtree, mount->path, mount->path_bytes);
    return mount->group == subtree->source && !is_holders &&
           dtkv_path_is_below ((const uint8_t *) mount->path, mount->path_bytes,
                               (const uint8_t *) subtree->path, subtree->path_bytes);
}

int dtctl_subtree_check_mounts (dtctl_t *self, const cluster_subtree_t *subtree, uint32_t target)
{
    admin_cluster_t view = {0};
    const cluster_catalog_t *catalog = &view.catalog;
    int rc = dtctl_view_get (self, DTCTL_SURVEY_MOUNTS, &view);
    for (size_t i = 0; rc == 0 && i < catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        if (s_is_left_behind (subtree, mount) && !s_is_outdated (self, mount)) {
            dtctl_complain ("move-subtree: the mount point %s in group %" PRIu32
                            " leads into this subtree, and would not follow it. Move that path "
                            "instead, with --group %" PRIu32,
                            mount->path, mount->parent, mount->parent);
            rc = DTCTL_EXIT_PRECONDITION;
        }
    }
    if (rc == 0 && !(view.knows_mounts && view.is_complete)) {
        dtctl_survey_tell_unasked ();
    }
    const uint32_t first = catalog->first_group;
    if (rc == 0 && target != 0 && target == first && self->group != 0 && self->group != first) {
        dtctl_complain ("move-subtree: the subtree belongs to the tree of group %" PRIu32
                        ", and in the first group it would become part of the main tree too. "
                        "Choose another target, or leave out --group and unset DTCTL_GROUP",
                        self->group);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    admin_cluster_deinit (&view);
    return rc;
}

// The progress of a move that is running; `known` if its target does not say.
static uint32_t s_percent (dtctl_t *self, const protocol_departure_t *departure, uint32_t known)
{
    protocol_subtree_status_t status;
    dt_result_t *result = NULL;
    if (s_status (self, s_brief_options (self, departure->target), &status, &result) ==
            DT_SUCCESS &&
        s_is_path (status.arrival.path, dt_bytes (departure->path.data, departure->path.bytes))) {
        known = cluster_subtree_percent (
            protocol_subtree_work (status.arrival.keys, status.arrival.disk_bytes),
            protocol_subtree_work (departure->keys, departure->disk_bytes));
    }
    dt_result_free (&result);
    return known;
}

int dtctl_subtree_poll (dtctl_t *self, cluster_plan_t *move)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    int code = s_status (self, s_brief_options (self, move->goal.subtree.source), &status, &result);
    code = code == DT_SUCCESS && departure->token != move->token ? DT_NOT_FOUND : code;
    if (code == DT_SUCCESS) {
        snprintf (move->message, sizeof move->message, "%.*s", (int) departure->note.bytes,
                  departure->note.bytes ? (const char *) departure->note.data : "");
        if (protocol_subtree_is_running (departure->phase)) {
            move->steps_done = s_percent (self, departure, move->steps_done);
        } else if (departure->phase == PROTOCOL_SUBTREE_DONE) {
            move->state = CLUSTER_PLAN_DONE;
            move->steps_done = move->steps_total;
        } else {
            move->state = departure->phase == PROTOCOL_SUBTREE_CANCELLED ? CLUSTER_PLAN_CANCELLED
                                                                         : CLUSTER_PLAN_FAILED;
        }
    }
    dt_result_free (&result);
    return code;
}

uint32_t dtctl_subtree_next_group (dtctl_t *self, uint32_t group, dt_bytes_t path, uint64_t index)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    uint32_t next = 0;
    if (s_status (self, s_brief_options (self, group), &status, &result) == DT_SUCCESS) {
        const bool has_left = departure->phase == PROTOCOL_SUBTREE_SWITCHED ||
                              departure->phase == PROTOCOL_SUBTREE_DONE;
        const bool has_switched_since = status.switch_index > index;
        next = has_switched_since || s_is_path (status.arrival.path, path) ? group
               : has_left && s_is_path (departure->path, path)             ? departure->target
                                                                           : 0;
    }
    dt_result_free (&result);
    return next;
}

bool dtctl_subtree_tell_move (dtctl_t *self, uint32_t group)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    dt_call_options_t options = s_brief_options (self, group);
    options.read_mode = self->read_mode;
    int code = s_status (self, options, &status, &result);
    if (code == DT_SUCCESS && protocol_subtree_is_running (departure->phase)) {
        dtctl_complain ("note: %.*s is being moved to group %" PRIu32 "%s%.*s",
                        (int) departure->path.bytes, (const char *) departure->path.data,
                        departure->target, departure->note.bytes ? ": " : "",
                        (int) departure->note.bytes,
                        departure->note.bytes ? (const char *) departure->note.data : "");
    }
    dt_result_free (&result);
    return code != DT_DENIED;
}

static int s_refuse_removal (uint32_t group, const char *direction, const void *path, size_t bytes)
{
    dtctl_complain (
        "group %" PRIu32 " was not removed from any node: the subtree %.*s is being moved %s it. "
        "Wait for the move, or cancel it with dtctl move-subtree %.*s --cancel",
        group, (int) bytes, (const char *) path, direction, (int) bytes, (const char *) path);
    return DTCTL_EXIT_PRECONDITION;
}

// Ask each group of the node whether it is moving a subtree to `target`.
static int s_check_sources (dtctl_t *self, uint32_t target)
{
    const size_t count = dt_client_groups (self->client, NULL, 0);
    uint32_t *groups = dt_zalloc (count + 1, sizeof *groups);
    (void) dt_client_groups (self->client, groups, count);
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (groups[i] != target &&
            s_status (self, s_brief_options (self, groups[i]), &status, &result) == DT_SUCCESS &&
            protocol_subtree_is_running (departure->phase) && departure->target == target) {
            rc = s_refuse_removal (target, "into", departure->path.data, departure->path.bytes);
        }
    }
    dt_result_free (&result);
    free (groups);
    return rc;
}

// A target does not know of a move until the copy begins, and a source not while the plan is queued.
// The plans know, and on a node that is alone, the other groups do.
static int s_check_plans (dtctl_t *self, uint32_t group)
{
    cluster_catalog_t catalog = {0};
    admin_cluster_call_t call = {.client = self->client, .timeout_ms = self->timeout_ms};
    (void) admin_cluster_get (&call, ADMIN_CLUSTER_PLANS, &catalog);
    int rc = catalog.generation == 0 ? s_check_sources (self, group) : 0;
    for (size_t i = 0; rc == 0 && i < catalog.plans_count; i++) {
        const cluster_subtree_t *subtree = &catalog.plans[i].goal.subtree;
        if (!cluster_plan_has_ended (&catalog.plans[i]) &&
            (subtree->source == group || subtree->target == group)) {
            rc = s_refuse_removal (group, subtree->source == group ? "out of" : "into",
                                   subtree->path, subtree->path_bytes);
        }
    }
    cluster_catalog_deinit (&catalog);
    return rc;
}

// A target keeps the copy of a cancelled move until it has asked the source.
static bool s_is_arriving (dtctl_t *self, uint32_t group, const protocol_arrival_t *arrival)
{
    protocol_subtree_status_t status;
    dt_result_t *result = NULL;
    int code = s_status (self, s_brief_options (self, arrival->source), &status, &result);
    dt_result_free (&result);
    return code == DT_SUCCESS ? protocol_subtree_is_running (status.departure.phase) &&
                                    status.departure.target == group
                              : code != DT_UNKNOWN_GROUP;
}

static void s_warn_of_sessions (dtctl_t *self, uint32_t group,
                                const protocol_departure_t *departure)
{
    dt_buffer_t body = {0};
    dt_result_t *result = NULL;
    admin_page_t page = {0};
    admin_page_ask_sessions (&body, 0, 1);
    if (s_ask (self, s_brief_options (self, group), DT_ADMIN_SESSION_LIST, &body, &result) ==
        DT_SUCCESS) {
        admin_page_open (&page, result);
    }
    if (page.left > 0) {
        dtctl_complain (
            "warning: group %" PRIu32 " has moved %.*s to group %" PRIu32
            " and still has open sessions. "
            "Once it is removed, the keys and locks that they own there expire after the session's "
            "time to live, unless their client has a session in group %" PRIu32,
            group, (int) departure->path.bytes, (const char *) departure->path.data,
            departure->target, departure->target);
    }
    dt_result_free (&result);
}

int dtctl_subtree_check_removal (dtctl_t *self, uint32_t group)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    int rc = s_check_plans (self, group);
    if (rc != 0 || s_status (self, s_brief_options (self, group), &status, &result) != DT_SUCCESS) {
        dt_result_free (&result);
        return rc;
    }
    if (protocol_subtree_is_running (departure->phase)) {
        rc = s_refuse_removal (group, "out of", departure->path.data, departure->path.bytes);
    } else if (status.arrival.source != 0 && s_is_arriving (self, group, &status.arrival)) {
        rc = s_refuse_removal (group, "into", status.arrival.path.data, status.arrival.path.bytes);
    } else if (departure->phase == PROTOCOL_SUBTREE_DONE) {
        s_warn_of_sessions (self, group, departure);
    }
    dt_result_free (&result);
    return rc;
}
