// console_slow - the requests that took longest, of all nodes, and where their time went.

#include <stdlib.h>

#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_roster.h"
#include "dtkv/service/cluster/admin_slow.h"
#include "transport/protocol/protocol_latency.h"
#include "transport/protocol/protocol_operation.h"

enum {
    ITEMS_MAX = 1000,
    ITEMS_PRESET = 20,
};

static json_t *s_show (const admin_slow_item_t *item)
{
    const protocol_slow_t *slow = &item->slow;
    const protocol_stages_t *stages = &slow->stages;
    const char *operation = protocol_operation_name (slow->operation);
    json_t *self = console_json_key (dt_bytes (slow->path, slow->path_bytes), false);
    json_object_update_new (
        self, json_pack ("{s:I, s:I, s:I, s:s, s:I, s:o, s:I}", "time_ms",
                         (json_int_t) slow->time_ms, "node", (json_int_t) item->node, "group",
                         (json_int_t) slow->group, "operation", operation ? operation : "?",
                         "requests", (json_int_t) slow->requests, "principal",
                         console_json_digits (slow->principal), "code", (json_int_t) slow->code));
    json_object_update_new (self, json_pack ("{s:I, s:I, s:I, s:I, s:I}", "took_us",
                                             (json_int_t) stages->answered_us, "taken_us",
                                             (json_int_t) stages->taken_us, "durable_us",
                                             (json_int_t) stages->durable_us, "agreed_us",
                                             (json_int_t) stages->agreed_us, "agreed_by",
                                             (json_int_t) stages->agreed_by));
    const protocol_latency_t latency = protocol_latency_of_node (stages);
    for (size_t i = 0; i < PROTOCOL_NODE_STAGE_COUNT; i++) {
        const protocol_stage_t stage = protocol_node_stages[i];
        json_object_set_new (self, protocol_stage_field (stage),
                             json_integer ((json_int_t) latency.us[stage]));
    }
    return self;
}

// Ask each node of the cluster, and note those that fail. Returns DT_DENIED or DT_SUCCESS.
static int s_gather (const console_asker_t *asker, const cluster_catalog_t *catalog,
                     admin_slow_t *found, json_t *left_out)
{
    const admin_cluster_source_t source = console_view_shared_source (asker);
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const dt_group_node_t node = admin_roster_place (&catalog->nodes[i]);
        const int code = admin_cluster_is_admitted (catalog, &catalog->nodes[i])
                             ? admin_slow_ask (found, &source, &node)
                             : DT_SUCCESS;
        if (code == DT_DENIED) {
            return code;
        }
        if (code != DT_SUCCESS) {
            json_array_append_new (left_out, json_integer (node.id));
        }
    }
    return DT_SUCCESS;
}

void console_slow (console_call_t *call)
{
    static const char *const parameters[] = {"limit", NULL};
    uint64_t limit = ITEMS_PRESET;
    if (!console_call_allows (call, parameters) ||
        !console_call_limit_to (call, ITEMS_MAX, &limit)) {
        return;
    }
    const console_asker_t asker = console_call_asker (call);
    const admin_cluster_source_t source = console_view_source (&asker);
    admin_cluster_t view = {0};
    admin_slow_t found = {0};
    json_t *left_out = json_array ();
    int code = admin_cluster_view (&view, &source);
    code = code ? code : s_gather (&asker, &view.catalog, &found, left_out);
    if (code == DT_DENIED) {
        console_refuse (call, 403, DT_REASON_NO_PERMISSION, "needs operate");
    } else if (code != DT_SUCCESS) {
        console_fail (call, code, NULL);
    } else {
        json_t *items = json_array ();
        for (size_t i = 0; i < found.count && i < limit; i++) {
            json_array_append_new (items, s_show (&found.items[i]));
        }
        console_answer_json (call, 200,
                             json_pack ("{s:o, s:O}", "items", items, "left_out", left_out));
    }
    json_decref (left_out);
    free (found.items);
    admin_cluster_deinit (&view);
}
