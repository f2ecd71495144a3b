// console_slow - the requests that took longest, of all nodes, and where their time went.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/console/api/console_routes.h"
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

void console_slow (console_call_t *call)
{
    static const char *const parameters[] = {"limit", NULL};
    uint64_t limit = ITEMS_PRESET;
    if (!console_call_allows (call, parameters) ||
        !console_call_number (call, "limit", ITEMS_MAX, &limit)) {
        return;
    }
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    const console_asker_t asker = console_call_asker (call);
    const admin_cluster_source_t source = console_view_shared_source (&asker);
    admin_slow_t found = {0};
    dt_result_t *result = NULL;
    int code = console_view_config (&asker, 0, config, &result);
    bool denied = false;
    for (uint32_t i = 0; dt_code_is_success (code) && i < config->members_count; i++) {
        denied = admin_slow_ask (&found, &source, &config->members[i]) == DT_DENIED || denied;
    }
    if (denied) {
        console_refuse (call, 403, DT_REASON_NO_PERMISSION, "needs operate");
    } else if (!dt_code_is_success (code)) {
        console_fail (call, code, result);
    } else {
        json_t *items = json_array ();
        for (size_t i = 0; i < found.count && i < limit; i++) {
            json_array_append_new (items, s_show (&found.items[i]));
        }
        console_answer_json (call, 200, json_pack ("{s:o}", "items", items));
    }
    dt_result_free (&result);
    free (found.items);
    free (config);
}
