// console_figures - the counters of all nodes and the number of keys, for the console's graphs.
//
// A node's counters come with its report, which it makes on request within about a second.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "base/dt_pause_posix.h"
#include "dtkv/server/console/api/console_figures_json.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_samples.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/msgpack_cursor.h"

enum { ASK_MS = 1000, PAUSE_MS = 200, WAIT_MS = 4000, GROUPS_MAX = 100 };

// Sets *figures and adds to `samples` if the node's report is ready. Returns a code.
static int s_ask_node (console_call_t *call, const cluster_node_t *node, json_t **figures,
                       dt_buffer_t *samples)
{
    const console_asker_t asker = console_call_asker (call);
    const admin_cluster_source_t source = console_view_shared_source (&asker);
    const admin_address_t address = {.endpoint = *node->service ? node->service : source.endpoints};
    admin_link_t link;
    const dt_result_t *result = &link.result;
    int code = admin_link_open (&link, &source, address) == DT_SUCCESS
                   ? admin_link_ask (&link, DT_ADMIN_REPORT, dt_bytes (NULL, 0),
                                     (dt_call_options_t){.timeout_ms = ASK_MS})
                   : DT_TIMEOUT;
    if (code == DT_SUCCESS && result->node_id != node->id) {
        code = DT_TIMEOUT; // The client has lost its node, and turned to another.
    }
    if (code == DT_SUCCESS) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
        uint32_t left = msgpack_cursor_take_nil (&cursor) ? 0 : msgpack_cursor_array (&cursor);
        for (; left > 0 && !*figures && msgpack_cursor_array (&cursor) == 2; left--) {
            const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
            const msgpack_slice_t text = msgpack_cursor_bytes (&cursor);
            if (admin_says (dt_bytes (name.data, name.bytes), "metrics")) {
                *figures = console_figures_json (dt_bytes (text.data, text.bytes),
                                                 call->env->wall_ms (call->env));
                json_object_set_new (*figures, "id", json_integer (node->id));
                console_samples_read (samples, (const char *) text.data, text.bytes);
            }
        }
    }
    admin_link_close (&link);
    return code;
}

// Ask in rounds, so that the nodes make their reports at the same time. False: permission is missing.
static bool s_ask_nodes (console_call_t *call, const cluster_catalog_t *catalog, json_t *nodes,
                         json_t *left_out, dt_buffer_t *samples)
{
    struct {
        json_t *figures;
        int code;
    } *answers = dt_zalloc (catalog->nodes_count + 1, sizeof *answers);
    const int64_t end_ns = call->env->now_ns (call->env) + WAIT_MS * INT64_C (1000000);
    for (bool waits = true; waits && !http_request_is_abandoned (call->request);) {
        waits = false;
        for (size_t i = 0; i < catalog->nodes_count; i++) {
            if (catalog->nodes[i].is_up && answers[i].code == DT_SUCCESS && !answers[i].figures &&
                call->env->now_ns (call->env) < end_ns) {
                answers[i].code =
                    s_ask_node (call, &catalog->nodes[i], &answers[i].figures, samples);
                waits = waits || (answers[i].code == DT_SUCCESS && !answers[i].figures);
            }
        }
        dt_pause_ms (waits ? PAUSE_MS : 0);
    }
    bool is_allowed = true;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        is_allowed = is_allowed && answers[i].code != DT_DENIED;
        if (answers[i].figures) {
            json_array_append_new (nodes, answers[i].figures);
        } else if (catalog->nodes[i].is_up || admin_cluster_is_silent (&catalog->nodes[i])) {
            json_array_append_new (left_out, json_integer (catalog->nodes[i].id));
        }
    }
    free (answers);
    return is_allowed;
}

static bool s_add_keys (dt_client_t *client, uint32_t group, uint64_t *keys)
{
    const dt_call_options_t options = {.timeout_ms = ASK_MS, .group = group};
    dt_result_t *result = NULL;
    dt_iterator_t items;
    bool is_added = false;
    if (dt_client_status (client, &options, &result) == DT_SUCCESS &&
        dt_result_status (result, &items)) {
        for (dt_status_item_t item; !is_added && dt_status_item_next (&items, &item);) {
            is_added = admin_says (item.name, "nodes");
            *keys += is_added ? item.number : 0;
        }
    }
    dt_result_free (&result);
    return is_added;
}

// Null rather than a sum that lacks a group.
static json_t *s_count_keys (console_call_t *call, const admin_cluster_t *view)
{
    uint64_t keys = 0;
    bool is_whole = view->is_complete && view->catalog.groups_count <= GROUPS_MAX;
    for (size_t i = 0; is_whole && i < view->catalog.groups_count; i++) {
        is_whole = s_add_keys (call->client, view->catalog.groups[i].id, &keys);
    }
    return is_whole ? json_integer ((json_int_t) keys) : json_null ();
}

void console_figures (console_call_t *call)
{
    static const char *const parameters[] = {"past", NULL};
    admin_cluster_t view = {0};
    dt_buffer_t samples = {0};
    bool past;
    if (console_call_allows (call, parameters) && console_call_flag (call, "past", &past) &&
        console_overview_view (call, &view)) {
        json_t *nodes = json_array (), *left_out = json_array ();
        json_t *answer = json_pack ("{s:o, s:o}", "nodes", nodes, "left_out", left_out);
        if (s_ask_nodes (call, &view.catalog, nodes, left_out, &samples)) {
            if (past) {
                json_object_set_new (answer, "past", console_samples_json (&samples));
            }
            json_object_set_new (answer, "keys", s_count_keys (call, &view));
            console_answer_json (call, 200, answer);
        } else {
            json_decref (answer);
            console_refuse (call, 403, DT_REASON_NO_PERMISSION, "needs operate");
        }
    }
    dt_buffer_deinit (&samples);
    admin_cluster_deinit (&view);
}
