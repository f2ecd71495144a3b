// dtctl_slow - the command slow: where the time of requests went.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_stages.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_slow.h"
#include "transport/protocol/protocol_operation.h"

static void s_show_simple (dtctl_t *self, const admin_slow_item_t *item, const char *operation)
{
    const protocol_slow_t *slow = &item->slow;
    dt_buffer_t text = {0};
    dtctl_text_time (&text, slow->time_ms);
    dtctl_output_simple (self->out, "%.*s\t%.2f ms\tnode %" PRIu32 "\t%s ", (int) text.bytes,
                         (const char *) text.data, (double) slow->stages.answered_us / 1000,
                         item->node, operation);
    dtctl_output_simple_bytes (self->out, slow->path, slow->path_bytes);
    if (slow->requests > 1) {
        dtctl_output_simple (self->out, " and %" PRIu32 " more", slow->requests - 1);
    }
    dt_buffer_clear (&text);
    dtctl_stages_tell (&text, &slow->stages);
    dtctl_output_simple (self->out, "\t%.*s", (int) text.bytes, (const char *) text.data);
    if (!dt_code_is_success ((int) slow->code)) {
        dtctl_output_simple (self->out, ": %s", dt_code_text ((int) slow->code));
    }
    dtctl_output_simple (self->out, "\n");
    dt_buffer_deinit (&text);
}

static void s_show (dtctl_t *self, const admin_slow_item_t *item)
{
    const protocol_slow_t *slow = &item->slow;
    const char *name = protocol_operation_name (slow->operation);
    const char *operation = name ? name : "?";
    s_show_simple (self, item, operation);
    dtctl_output_begin (self->out);
    dtctl_output_time (self->out, "time", slow->time_ms);
    dtctl_output_number (self->out, "node", item->node);
    dtctl_output_number (self->out, "group", slow->group);
    dtctl_output_text (self->out, "operation", operation);
    dtctl_output_bytes (self->out, "key", slow->path, slow->path_bytes);
    dtctl_output_number (self->out, "requests", slow->requests);
    dtctl_output_id (self->out, "principal", slow->principal);
    dtctl_output_number (self->out, "code", slow->code);
    dtctl_output_number (self->out, "took_us", slow->stages.answered_us);
    dtctl_output_number (self->out, "taken_us", slow->stages.taken_us);
    dtctl_output_number (self->out, "durable_us", slow->stages.durable_us);
    dtctl_output_number (self->out, "agreed_us", slow->stages.agreed_us);
    dtctl_output_number (self->out, "agreed_by", slow->stages.agreed_by);
    const protocol_latency_t latency = protocol_latency_of_node (&slow->stages);
    for (size_t i = 0; i < PROTOCOL_NODE_STAGE_COUNT; i++) {
        const protocol_stage_t stage = protocol_node_stages[i];
        dtctl_output_number (self->out, protocol_stage_field (stage), latency.us[stage]);
    }
    dtctl_output_end (self->out);
}

// Ask each node. Returns the exit code.
static int s_gather (const admin_roster_t *roster, admin_slow_t *items)
{
    admin_cluster_source_t source = roster->work.caller->cluster;
    source.group = roster->work.caller->group;
    int rc = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        const dt_group_node_t *node = &roster->nodes[i];
        const int code = admin_slow_ask (items, &source, node);
        if (code == DT_DENIED) {
            return dtctl_fail_right ("slow", dt_bytes (NULL, 0), code, "operate");
        }
        if (code != DT_SUCCESS) {
            rc = DTCTL_EXIT_UNAVAILABLE;
            dtctl_complain ("node %" PRIu32 " was left out: %s", node->id, dt_code_text (code));
        }
    }
    return rc;
}

static int dtctl_slow (dtctl_t *self)
{
    uint64_t count = 20;
    int rc = dtctl_take_number (self, "count", UINT32_MAX, &count);
    dtctl_nodes_t nodes = {0};
    admin_slow_t items = {0};
    rc = rc == 0 ? dtctl_nodes_begin_all (&nodes, self) : rc;
    rc = rc == 0 ? s_gather (&nodes.roster, &items) : rc;
    for (size_t i = 0; i < items.count && i < count; i++) {
        s_show (self, &items.items[i]);
    }
    free (items.items);
    admin_roster_deinit (&nodes.roster);
    return rc == 0 && nodes.lacks_nodes ? DTCTL_EXIT_UNAVAILABLE : rc;
}

// clang-format off
static const dtctl_flag_t s_slow_flags[] = {
    {"count", 'c', "NUMBER", "show at most this many requests (default: 20)", false},
    {"node", 0, "NODE", "also contact this node: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};

const dtctl_command_t dtctl_command_slow = {
    "slow", DTCTL_SECTION_MONITORING, "", "show the slowest recent requests, with the latency of each stage",
    "Asks each node of the cluster for its slowest requests in each minute of the last hour. Prints\n"
    "one line per request, slowest first: the time, the latency, the node, the operation, and the\n"
    "milliseconds spent in each stage. Requests that were processed together share one line.\n"
    "The stages add up to the time in the node. With --group, only that group and its nodes count.\n"
    "If a node cannot be asked, the command names it, prints the rest, and exits with code 6.\n"
    "\n"
    "  dtctl slow\n"
    "  dtctl slow -o json | jq 'select(.took_us > 100000)'\n",
    s_slow_flags, 0, 0, dtctl_slow};
// clang-format on
