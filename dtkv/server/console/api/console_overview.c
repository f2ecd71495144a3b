// console_overview - the route that judges every group and node of the cluster
// (docs/reference/HTTP.md).
//
// What is not known is null or "unknown", and never a value that means "healthy".

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/server/console/api/console_routes.h"

// Which groups are listed, of all groups with the least healthy first.
typedef struct {
    uint32_t offset;
    uint32_t limit;
} s_range_t;

// Worst first.
typedef enum { UNAVAILABLE, UNKNOWN, DEGRADED, HEALTHY } s_verdict_t;

static const char *const s_verdicts[] = {"unavailable", "unknown", "degraded", "healthy"};

typedef struct {
    const cluster_group_t *group;
    s_verdict_t verdict;
    int tolerates;
} s_judged_t;

static json_t *s_number (uint64_t number)
{
    return json_integer ((json_int_t) number);
}

static json_t *s_number_or_null (uint64_t number)
{
    return number ? s_number (number) : json_null ();
}

// Texts come from other nodes and from clients, so they need not be UTF-8.
static json_t *s_text_or_null (const char *text)
{
    return *text ? console_json_text (dt_text (text)) : json_null ();
}

static json_t *s_ids (const cluster_ids_t *ids)
{
    json_t *list = json_array ();
    for (uint32_t i = 0; i < ids->count; i++) {
        json_array_append_new (list, s_number (ids->ids[i]));
    }
    return list;
}

// --- groups --------------------------------------------------------------------------------------

static s_judged_t s_judge (const cluster_group_t *group)
{
    const int tolerates = cluster_health_tolerates (group);
    const s_verdict_t verdict = group->voters.count == 0              ? UNKNOWN
                                : tolerates < 0 || group->leader == 0 ? UNAVAILABLE
                                : cluster_health_is_degraded (group)  ? DEGRADED
                                                                      : HEALTHY;
    return (s_judged_t){group, verdict, tolerates};
}

static int s_compare_groups (const void *one, const void *other)
{
    const s_judged_t *a = one, *b = other;
    if (a->verdict != b->verdict) {
        return a->verdict < b->verdict ? -1 : 1;
    }
    if (a->tolerates != b->tolerates) {
        return a->tolerates < b->tolerates ? -1 : 1;
    }
    return (a->group->id > b->group->id) - (a->group->id < b->group->id);
}

static int s_compare_mounts (const void *one, const void *other)
{
    return cluster_mount_compare (one, other);
}

// Whether a mount point leads to a group that has itself a mount point at that path.
static bool s_has_moved_on (const cluster_catalog_t *catalog, const cluster_mount_t *mount)
{
    const cluster_mount_t next = {mount->path, mount->path_bytes, .parent = mount->group};
    return bsearch (&next, catalog->mounts, catalog->mounts_count, sizeof next, s_compare_mounts);
}

// The first few subtrees that a group holds. The root has the empty path.
static void s_add_subtrees (json_t *shown, const cluster_catalog_t *catalog, uint32_t group)
{
    enum { SUBTREES_MAX = 5 };
    json_t *paths = json_array ();
    bool has_more = false;
    if (group == catalog->first_group) {
        json_array_append_new (paths, json_string (""));
    }
    for (size_t i = 0; i < catalog->mounts_count && !has_more; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        if (mount->group != group || s_has_moved_on (catalog, mount)) {
            continue;
        }
        json_t *path = console_json_path (dt_bytes (mount->path, mount->path_bytes), true);
        // A group that a subtree has left may still have a mount point for it.
        const bool is_new = !json_equal (path, json_array_get (paths, json_array_size (paths) - 1));
        has_more = is_new && json_array_size (paths) == SUBTREES_MAX;
        if (is_new && !has_more) {
            json_array_append (paths, path);
        }
        json_decref (path);
    }
    json_object_set_new (shown, "subtrees", paths);
    json_object_set_new (shown, "has_more_subtrees", json_boolean (has_more));
}

static json_t *s_show_group (const cluster_catalog_t *catalog, const s_judged_t *judged)
{
    const cluster_group_t *group = judged->group;
    json_t *self = json_object ();
    json_object_set_new (self, "group", s_number (group->id));
    json_object_set_new (self, "health", json_string (s_verdicts[judged->verdict]));
    json_object_set_new (self, "failures_tolerated",
                         judged->verdict == UNKNOWN ? json_null ()
                                                    : json_integer (judged->tolerates));
    json_object_set_new (self, "leader", s_number_or_null (group->leader));
    json_object_set_new (self, "voters", s_ids (&group->voters));
    json_object_set_new (self, "observers", s_ids (&group->observers));
    json_object_set_new (self, "healthy", s_ids (&group->healthy));
    json_object_set_new (self, "changing", json_boolean (group->is_changing));
    json_object_set_new (self, "bytes", s_number (group->bytes));
    s_add_subtrees (self, catalog, group->id);
    return self;
}

static json_t *s_show_groups (const cluster_catalog_t *catalog, s_range_t range)
{
    s_judged_t *judged = dt_zalloc (catalog->groups_count + 1, sizeof *judged);
    for (size_t i = 0; i < catalog->groups_count; i++) {
        judged[i] = s_judge (&catalog->groups[i]);
    }
    qsort (judged, catalog->groups_count, sizeof *judged, s_compare_groups);
    json_t *list = json_array ();
    for (size_t i = range.offset; i < catalog->groups_count && i - range.offset < range.limit;
         i++) {
        json_array_append_new (list, s_show_group (catalog, &judged[i]));
    }
    free (judged);
    return list;
}

// --- nodes and plans -----------------------------------------------------------------------------

static const char *s_sickness (const cluster_node_t *node)
{
    return node->is_up && node->state != CLUSTER_NODE_REMOVED ? node->sickness : "";
}

static json_t *s_show_nodes (const cluster_catalog_t *catalog)
{
    json_t *list = json_array ();
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        const cluster_share_t share = cluster_health_share (catalog, node->id);
        json_t *self = json_object ();
        json_object_set_new (self, "id", s_number (node->id));
        json_object_set_new (self, "state", json_string (cluster_node_state_name (node->state)));
        json_object_set_new (self, "up", json_boolean (node->is_up));
        json_object_set_new (self, "zone", s_text_or_null (node->zone));
        json_object_set_new (self, "version", s_text_or_null (node->version));
        json_object_set_new (self, "service", s_text_or_null (node->service));
        json_object_set_new (self, "peer", s_text_or_null (node->peer));
        json_object_set_new (self, "replicas", s_number (share.replicas));
        json_object_set_new (self, "leaders", s_number (share.leaders));
        json_object_set_new (self, "bytes", s_number (share.bytes));
        json_object_set_new (self, "disk_full",
                             node->is_up ? json_boolean (node->is_disk_full) : json_null ());
        json_object_set_new (self, "problem", s_text_or_null (s_sickness (node)));
        json_array_append_new (list, self);
    }
    return list;
}

static json_t *s_show_subtree (const cluster_subtree_t *subtree)
{
    if (subtree->path_bytes == 0) {
        return json_null ();
    }
    json_t *self = json_object ();
    json_object_set_new (self, "path",
                         console_json_text (dt_bytes (subtree->path, subtree->path_bytes)));
    json_object_set_new (self, "path_param",
                         console_json_param (dt_bytes (subtree->path, subtree->path_bytes)));
    json_object_set_new (self, "source", s_number (subtree->source));
    json_object_set_new (self, "target", s_number (subtree->target));
    return self;
}

// Newest first.
static json_t *s_show_plans (const cluster_catalog_t *catalog)
{
    json_t *list = json_array ();
    for (size_t i = catalog->plans_count; i-- > 0;) {
        const cluster_plan_t *plan = &catalog->plans[i];
        json_t *self = json_object ();
        json_object_set_new (self, "id", s_number (plan->id));
        json_object_set_new (self, "kind", json_string (cluster_plan_kind_name (plan->goal.kind)));
        json_object_set_new (self, "node", s_number_or_null (plan->goal.node));
        json_object_set_new (self, "successor", s_number_or_null (plan->goal.successor));
        json_object_set_new (self, "subtree", s_show_subtree (&plan->goal.subtree));
        json_object_set_new (self, "state", json_string (cluster_plan_state_name (plan->state)));
        json_object_set_new (self, "steps_done", s_number (plan->steps_done));
        json_object_set_new (self, "steps_total", s_number (plan->steps_total));
        json_object_set_new (self, "created_ms", s_number (plan->created_ms));
        json_object_set_new (self, "ended_ms", s_number_or_null (plan->ended_ms));
        json_object_set_new (self, "asked_by", s_text_or_null (plan->asked_by));
        json_object_set_new (self, "message", s_text_or_null (plan->message));
        json_array_append_new (list, self);
    }
    return list;
}

// --- the whole -----------------------------------------------------------------------------------

static const char *s_catalog_state (const admin_cluster_t *view)
{
    if (view->code != DT_SUCCESS && view->code != DT_UNKNOWN_OPERATION) {
        return view->code == DT_DENIED ? "denied" : "unknown";
    }
    return view->catalog.generation == 0   ? "none"
           : view->catalog.reconciler == 0 ? "no reconciler"
                                           : "ok";
}

static json_t *s_show_catalog (const admin_cluster_t *view)
{
    const cluster_catalog_t *catalog = &view->catalog;
    return json_pack ("{s:s, s:o, s:o, s:o}", "state", s_catalog_state (view), "reconciler",
                      s_number_or_null (catalog->reconciler), "failures_tolerated",
                      catalog->reconciler
                          ? json_integer (cluster_health_tolerates (&catalog->group))
                          : json_null (),
                      "backup_ms", s_number_or_null (catalog->backup.taken_ms));
}

static json_t *s_show_health (const admin_cluster_t *view)
{
    const cluster_health_t health = cluster_health (&view->catalog);
    // cluster_health counts a group whose members nobody has reported as unavailable.
    const uint32_t unavailable = health.groups_unavailable - view->groups_unknown;
    const bool is_known = view->is_complete && view->catalog.groups_count > 0;
    bool is_degraded = health.groups_degraded > 0;
    for (size_t i = 0; i < view->catalog.nodes_count; i++) {
        is_degraded |= *s_sickness (&view->catalog.nodes[i]) != 0;
    }
    const s_verdict_t verdict = unavailable > 0 ? UNAVAILABLE
                                : !is_known     ? UNKNOWN
                                : is_degraded   ? DEGRADED
                                                : HEALTHY;
    json_t *self = json_object ();
    json_object_set_new (self, "verdict", json_string (s_verdicts[verdict]));
    json_object_set_new (self, "complete", json_boolean (view->is_complete));
    json_object_set_new (self, "failures_tolerated",
                         is_known ? json_integer (health.tolerates) : json_null ());
    json_object_set_new (self, "weakest_group", s_number_or_null (health.weakest_group));
    json_object_set_new (self, "groups", s_number (view->catalog.groups_count));
    json_object_set_new (self, "groups_unavailable", s_number (unavailable));
    json_object_set_new (self, "groups_degraded", s_number (health.groups_degraded));
    json_object_set_new (self, "groups_unknown", s_number (view->groups_unknown));
    // Only the catalog knows the zones.
    json_object_set_new (self, "groups_at_zone_risk",
                         view->catalog.generation ? s_number (health.groups_at_zone_risk)
                                                  : json_null ());
    json_object_set_new (self, "nodes_down", s_number (health.nodes_down));
    return self;
}

// The verdict covers every group, whichever are listed.
static json_t *s_show (const admin_cluster_t *view, s_range_t range)
{
    const cluster_catalog_t *catalog = &view->catalog;
    return json_pack ("{s:o, s:o, s:o, s:o, s:o, s:o}", "cluster_id",
                      console_json_digits (catalog->cluster_id), "health", s_show_health (view),
                      "catalog", s_show_catalog (view), "nodes", s_show_nodes (catalog), "groups",
                      s_show_groups (catalog, range), "plans",
                      catalog->generation ? s_show_plans (catalog) : json_null ());
}

bool console_overview_view (console_call_t *call, admin_cluster_t *view)
{
    const console_asker_t asker = console_call_asker (call);
    const admin_cluster_source_t source = console_view_source (&asker);
    const int code = admin_cluster_view (view, &source);
    if (code == DT_DENIED) {
        console_refuse (call, 403, DT_REASON_NO_PERMISSION, "%s", "");
    } else if (code != DT_SUCCESS) {
        console_fail (call, code, NULL);
    }
    return code == DT_SUCCESS;
}

// The question has the limit in its upper half, and the offset in its lower half.
static void s_look (console_call_t *call, uint64_t question)
{
    const s_range_t range = {.offset = (uint32_t) question, .limit = (uint32_t) (question >> 32)};
    admin_cluster_t view = {0};
    if (console_overview_view (call, &view)) {
        if (!view.is_surveyed) { // A survey has judged each replica.
            cluster_health_discount_sick (&view.catalog);
        }
        console_answer_json (call, 200, s_show (&view, range));
    }
    admin_cluster_deinit (&view);
}

void console_overview (console_call_t *call)
{
    static const char *const parameters[] = {"limit", "offset", NULL};
    uint64_t limit = 0, offset = 0;
    if (console_call_allows (call, parameters) && console_call_limit (call, &limit) &&
        console_call_number (call, "offset", UINT32_MAX, &offset)) {
        console_answer_seen (call, call->overview, limit << 32 | offset, s_look);
    }
}
