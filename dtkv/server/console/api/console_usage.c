// console_usage - what each principal uses of the nodes and groups, and may use.

#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_usage_quotas.h"

enum { QUOTAS_MAX = 1000 };

static json_t *s_number (uint64_t number, uint64_t none)
{
    return number == none ? json_null () : json_integer ((json_int_t) number);
}

static json_t *s_show_row (const admin_usage_row_t *row, bool with_quotas)
{
    const protocol_usage_t *usage = &row->usage;
    const dt_bytes_t name = dt_bytes (usage->principal.data, usage->principal.bytes);
    json_t *self = json_pack (
        "{s:o, s:s, s:o, s:o, s:o, s:o, s:b}", "principal",
        name.bytes ? console_json_text (name) : json_null (), "pool",
        protocol_pool_name (usage->pool), "node", s_number (row->node, 0), "group",
        s_number (row->group, 0), "used", s_number (usage->used, PROTOCOL_USAGE_NONE), "limit",
        s_number (usage->limit, PROTOCOL_USAGE_NONE), "own_limit", usage->is_own_limit);
    if (with_quotas) {
        const char *unit = protocol_pool_counts_bytes (usage->pool) ? "bytes" : "count";
        json_object_update_new (self, json_pack ("{s:s, s:n}", "unit", unit, "path"));
    }
    return self;
}

static void s_add_quota (void *items, dt_bytes_t path, const admin_usage_row_t *row)
{
    json_t *item = s_show_row (row, true);
    json_object_set_new (item, "path", console_json_path (path, false));
    json_array_append_new (items, console_json_with_params (item));
}

static json_t *s_show (const admin_usage_t *usage, dt_client_t *client, bool with_quotas)
{
    json_t *items = json_array ();
    json_t *left_out = json_array ();
    for (size_t i = 0; i < usage->count; i++) {
        json_array_append_new (items, s_show_row (&usage->rows[i], with_quotas));
    }
    for (size_t i = 0; i < usage->gaps_count; i++) {
        const admin_usage_gap_t *gap = &usage->gaps[i];
        dt_buffer_t text = {0};
        admin_usage_describe_gap (gap, &text);
        json_array_append_new (left_out,
                               json_pack ("{s:o, s:o, s:s, s:s}", "node", s_number (gap->node, 0),
                                          "group", s_number (gap->group, 0), "error",
                                          dt_code_name (gap->code), "detail", (char *) text.data));
        dt_buffer_deinit (&text);
    }
    json_t *self = json_pack ("{s:o, s:o}", "items", items, "left_out", left_out);
    if (with_quotas) {
        const bool has_all = admin_usage_each_quota (
            client, console_group_of (client, dt_bytes (NULL, 0)), QUOTAS_MAX, s_add_quota, items);
        json_object_set_new (self, "has_all_quotas", json_boolean (has_all));
    }
    return self;
}

void console_usage (console_call_t *call)
{
    bool with_quotas;
    if (!console_call_allows (call, CONSOLE_NAMES ("quotas")) ||
        !console_call_flag (call, "quotas", &with_quotas)) {
        return;
    }
    const console_asker_t asker = console_call_asker (call);
    const admin_cluster_source_t source = console_view_source (&asker);
    admin_usage_t usage = {0};
    const int code = admin_usage_collect (&usage, &source);
    if (code == DT_DENIED) {
        console_refuse (call, 403, DT_REASON_NO_PERMISSION, "needs operate");
    } else if (code != DT_SUCCESS) {
        console_fail (call, code, NULL);
    } else if (console_call_charge_json (call, usage.count + (with_quotas ? 3 * QUOTAS_MAX : 0),
                                         0)) {
        console_answer_json (call, 200, s_show (&usage, call->client, with_quotas));
    }
    admin_usage_deinit (&usage);
}
