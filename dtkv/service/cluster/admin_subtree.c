#include "dtkv/service/cluster/admin_subtree.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_page.h"
#include "transport/protocol/msgpack_writer.h"

static dt_call_options_t s_brief (const service_caller_t *caller, uint32_t group)
{
    return (dt_call_options_t){.group = group,
                               .timeout_ms = admin_link_brief_ms (&caller->cluster)};
}

int admin_subtree_ask (dt_client_t *client, dt_call_options_t options, dt_admin_t operation,
                       dt_buffer_t *body, dt_result_t **result)
{
    dt_result_free (result);
    const int code =
        dt_client_admin (client, operation, dt_bytes (body->data, body->bytes), &options, result);
    dt_buffer_deinit (body);
    return code;
}

int admin_subtree_status (dt_client_t *client, dt_call_options_t options,
                          protocol_subtree_status_t *status, dt_result_t **result)
{
    dt_result_t *own = NULL;
    result = result ? result : &own;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 0);
    int code = admin_subtree_ask (client, options, DT_ADMIN_SUBTREE_STATUS, &body, result);
    if (code == DT_SUCCESS) {
        const msgpack_slice_t reply = {(*result)->body.data, (*result)->body.bytes};
        code = protocol_subtree_status_read (status, reply) ? DT_SUCCESS : DT_MALFORMED;
    }
    dt_result_free (&own);
    return code;
}

static int s_status (service_caller_t *caller, uint32_t group, protocol_subtree_status_t *status,
                     dt_result_t **result)
{
    return admin_subtree_status (caller->client, s_brief (caller, group), status, result);
}

static bool s_is_path (msgpack_slice_t path, dt_bytes_t other)
{
    return path.bytes > 0 && path.bytes == other.bytes &&
           memcmp (path.data, other.data, path.bytes) == 0;
}

// The progress of a move that is running; `known` if its target does not say.
static uint32_t s_percent (service_caller_t *caller, const protocol_departure_t *departure,
                           uint32_t known)
{
    protocol_subtree_status_t status;
    dt_result_t *result = NULL;
    if (s_status (caller, departure->target, &status, &result) == DT_SUCCESS &&
        s_is_path (status.arrival.path, dt_bytes (departure->path.data, departure->path.bytes))) {
        known = cluster_subtree_percent (
            protocol_subtree_work (status.arrival.keys, status.arrival.disk_bytes),
            protocol_subtree_work (departure->keys, departure->disk_bytes));
    }
    dt_result_free (&result);
    return known;
}

int admin_subtree_poll (service_caller_t *caller, cluster_plan_t *move)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    int code = s_status (caller, move->goal.subtree.source, &status, &result);
    code = code == DT_SUCCESS && departure->token != move->token ? DT_NOT_FOUND : code;
    if (code == DT_SUCCESS && departure->target != 0) { // They may have changed while it waited.
        move->goal.subtree.target = departure->target;
        move->goal.subtree.holder = departure->holder;
    }
    if (code == DT_SUCCESS) {
        admin_take_text (move->message, sizeof move->message,
                         dt_bytes (departure->note.data, departure->note.bytes));
        if (protocol_subtree_is_running (departure->phase)) {
            move->steps_done = s_percent (caller, departure, move->steps_done);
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

uint32_t admin_subtree_next_group (service_caller_t *caller, uint32_t group, dt_bytes_t path,
                                   uint64_t index)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    uint32_t next = 0;
    if (s_status (caller, group, &status, &result) == DT_SUCCESS) {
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

bool admin_subtree_tell_move (service_caller_t *caller, uint32_t group)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    dt_call_options_t options = s_brief (caller, group);
    options.read_mode = caller->options (caller, 0).read_mode;
    int code = admin_subtree_status (caller->client, options, &status, &result);
    if (code == DT_SUCCESS && protocol_subtree_is_running (departure->phase)) {
        service_warn (caller, "note: %.*s is being moved to group %" PRIu32 "%s%.*s",
                      (int) departure->path.bytes, (const char *) departure->path.data,
                      departure->target, departure->note.bytes ? ": " : "",
                      (int) departure->note.bytes,
                      departure->note.bytes ? (const char *) departure->note.data : "");
    }
    dt_result_free (&result);
    return code != DT_DENIED;
}

static int s_refuse_removal (service_caller_t *caller, uint32_t group, const char *direction,
                             msgpack_slice_t path)
{
    return service_complain (
        caller, DT_BAD_CHANGE,
        "group %" PRIu32 " was not removed from any node: the subtree %.*s is being moved %s it. "
        "Wait for the move, or cancel it with dtctl move-subtree %.*s --cancel",
        group, (int) path.bytes, (const char *) path.data, direction, (int) path.bytes,
        (const char *) path.data);
}

// Ask each group of the node whether it is moving a subtree to `target`.
static int s_check_sources (service_caller_t *caller, uint32_t target)
{
    const size_t count = dt_client_groups (caller->client, NULL, 0);
    uint32_t *groups = dt_zalloc (count + 1, sizeof *groups);
    (void) dt_client_groups (caller->client, groups, count);
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (groups[i] == target || s_status (caller, groups[i], &status, &result) != DT_SUCCESS) {
            continue;
        }
        if (protocol_subtree_is_running (departure->phase) && departure->target == target) {
            rc = s_refuse_removal (caller, target, "into", departure->path);
        }
        for (protocol_waiting_t move; rc == 0 && protocol_waiting_next (&move, &status.line);) {
            rc = move.target == target ? s_refuse_removal (caller, target, "into", move.path) : 0;
        }
    }
    dt_result_free (&result);
    free (groups);
    return rc;
}

// A target does not know of a move until the copy begins, and a source not while the plan is queued.
// The plans know, and on a node that is alone, the other groups do.
static int s_check_plans (service_caller_t *caller, uint32_t group)
{
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (caller->client, caller->timeout_ms, ADMIN_CLUSTER_PLANS, &catalog);
    int rc = catalog.generation == 0 ? s_check_sources (caller, group) : 0;
    for (size_t i = 0; rc == 0 && i < catalog.plans_count; i++) {
        const cluster_subtree_t *subtree = &catalog.plans[i].goal.subtree;
        if (!cluster_plan_has_ended (&catalog.plans[i]) &&
            (subtree->source == group || subtree->target == group)) {
            rc = s_refuse_removal (
                caller, group, subtree->source == group ? "out of" : "into",
                (msgpack_slice_t){(const uint8_t *) subtree->path, subtree->path_bytes});
        }
    }
    cluster_catalog_deinit (&catalog);
    return rc;
}

// A target keeps the copy of a cancelled move until it has asked the source.
static bool s_is_arriving (service_caller_t *caller, uint32_t group,
                           const protocol_arrival_t *arrival)
{
    protocol_subtree_status_t status;
    const int code = s_status (caller, arrival->source, &status, NULL);
    return code == DT_SUCCESS ? protocol_subtree_is_running (status.departure.phase) &&
                                    status.departure.target == group
                              : code != DT_UNKNOWN_GROUP;
}

// Sessions stay behind in a move. The group cannot tell which of them own something elsewhere.
static int s_check_sessions (service_caller_t *caller, uint32_t group)
{
    const dt_call_options_t options = s_brief (caller, group);
    dt_result_t *result;
    admin_page_t page;
    const int code = admin_page_sessions (&page, caller->client, &options, 0, 1, &result);
    const bool has_none = code == DT_SUCCESS && page.left == 0;
    dt_result_free (&result);
    return has_none ? 0
                    : service_complain (
                          caller, DT_BAD_CHANGE,
                          "group %" PRIu32 " was not removed from any node: it %s open sessions, "
                          "and the keys and locks that they own in a moved subtree would expire. "
                          "Restart their programs (see dtctl --group %" PRIu32 " session ls), or "
                          "give --yes to end the sessions",
                          group, code == DT_SUCCESS ? "still has" : "may still have", group);
}

int admin_subtree_check_removal (service_caller_t *caller, uint32_t group, bool ends_sessions)
{
    protocol_subtree_status_t status;
    const protocol_departure_t *departure = &status.departure;
    dt_result_t *result = NULL;
    int rc = s_check_plans (caller, group);
    if (rc != 0 || s_status (caller, group, &status, &result) != DT_SUCCESS) {
        dt_result_free (&result);
        return rc;
    }
    if (protocol_subtree_is_running (departure->phase)) {
        rc = s_refuse_removal (caller, group, "out of", departure->path);
    } else if (status.arrival.source != 0 && s_is_arriving (caller, group, &status.arrival)) {
        rc = s_refuse_removal (caller, group, "into", status.arrival.path);
    } else if (!ends_sessions &&
               (departure->phase == PROTOCOL_SUBTREE_DONE || status.switch_index != 0)) {
        rc = s_check_sessions (caller, group);
    }
    dt_result_free (&result);
    return rc;
}
