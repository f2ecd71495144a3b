// console_overview - the route that judges every group and node of the cluster.

#include "dtkv/console/api/console_overview_json.h"
#include "dtkv/console/api/console_routes.h"

bool console_overview_view (console_call_t *call, admin_cluster_t *view)
{
    const console_asker_t asker = console_call_asker (call);
    const admin_cluster_source_t source = console_view_source (&asker);
    const int code = admin_cluster_view (view, &source);
    if (code != DT_SUCCESS) {
        console_fail (call, code, NULL);
    }
    return code == DT_SUCCESS;
}

// The question has the limit in its upper half, and the offset in its lower half.
static void s_look (console_call_t *call, uint64_t question)
{
    const console_overview_range_t range = {.offset = (uint32_t) question,
                                            .limit = (uint32_t) (question >> 32)};
    admin_cluster_t view = {0};
    if (console_overview_view (call, &view)) {
        console_answer_json (call, 200, console_overview_json (&view, range));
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
