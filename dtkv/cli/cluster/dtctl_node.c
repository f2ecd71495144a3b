// dtctl_node - the commands about a node: ping, status, info.

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_moment_posix.h"
#include "base/dt_pause_posix.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_msgpack.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/protocol/protocol_hello.h"

static int dtctl_ping (dtctl_t *self)
{
    uint64_t count = 1;
    int rc = dtctl_take_number (self, "count", UINT32_MAX, &count);
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc != 0) {
        return rc;
    }
    dtctl_catch_signals ();
    for (uint64_t i = 0; i < count && rc == 0; i++) {
        if (i > 0) {
            dt_pause_ms (1000);
        }
        if (dtctl_interrupted ()) {
            return DTCTL_EXIT_SIGNAL;
        }
        dt_call_options_t options = dtctl_call_options (self, 0);
        dt_result_t *result;
        int64_t start_ns = dtctl_now_ns ();
        int code = dt_client_ping (self->client, &options, &result);
        double round_trip_ms = (double) (dtctl_now_ns () - start_ns) / 1e6;
        if (!dt_code_is_success (code)) {
            return dtctl_fail_free ("ping", dt_text (self->endpoints), code, &result);
        }
        dt_result_free (&result);
        dtctl_output_simple (self->out, "%s answers, %.3f ms\n", self->endpoints, round_trip_ms);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "endpoint", self->endpoints);
        dtctl_output_real (self->out, "round_trip_ms", round_trip_ms);
        dtctl_output_end (self->out);
        dtctl_output_flush (self->out);
        if (dtctl_output_is_unread (self->out)) {
            break;
        }
    }
    return rc;
}

// One item of status, as a field of one JSON object or as a row of its own. Positions in the log
// are shown as the indexes that other commands take.
static void s_status_item (dtctl_t *self, const dt_status_item_t *item, uint64_t index_offset)
{
    dtctl_output_t *out = self->out;
    bool json = dtctl_output_format (out) == DTCTL_FORMAT_JSON;
    dt_buffer_t value = {0};
    dt_buffer_t name = {0};
    dtctl_text_escape (&name, item->name.data, item->name.bytes);
    dt_buffer_append (&name, "", 1);
    if (item->kind == DT_STATUS_TEXT && !json) {
        dtctl_text_escape (&value, item->text.data, item->text.bytes);
    } else if (item->kind == DT_STATUS_UNSIGNED && item->number > 0 &&
               fnmatch ("*_index", (const char *) name.data, 0) == 0) {
        dt_buffer_printf (&value, "%" PRIu64, item->number + index_offset);
    } else if (item->kind == DT_STATUS_UNSIGNED && !json) {
        dt_buffer_printf (&value, "%" PRIu64, item->number);
    } else {
        dtctl_msgpack_json (&value, item->raw.data, item->raw.bytes);
    }
    const char *field = (const char *) name.data;
    if (json && (strcmp (field, "digest") == 0 || strcmp (field, "compared_digest") == 0)) {
        dtctl_output_id (out, field, item->number);
    } else if (json) {
        dtctl_output_json (out, (char *) name.data, value.data, value.bytes);
    } else {
        dtctl_output_simple (out, "%-28s ", (char *) name.data);
        dtctl_output_simple_raw (out, value.data, value.bytes);
        dtctl_output_simple (out, "\n");
        dtctl_output_begin (out);
        dtctl_output_text (out, "name", (char *) name.data);
        dtctl_output_json (out, "value", value.data, value.bytes);
        dtctl_output_end (out);
    }
    dt_buffer_deinit (&value);
    dt_buffer_deinit (&name);
}

// The library looks for a missing group until its time is up. So a node that may lack the first group is
// asked briefly at first.
static int s_ask_status (dtctl_t *self, const dt_call_options_t *options, dt_result_t **result)
{
    enum { BRIEF_MS = 200 };
    uint32_t lowest = 0;
    (void) dt_client_groups (self->client, &lowest, 1);
    if (self->group == 0 && lowest != 1) {
        dt_call_options_t brief = *options;
        brief.timeout_ms = BRIEF_MS;
        const int code = dt_client_status (self->client, &brief, result);
        if (code == DT_SUCCESS || code == DT_UNKNOWN_GROUP) {
            return code;
        }
        dt_result_free (result);
    }
    return dt_client_status (self->client, options, result);
}

// A node without groups has no replica that could answer.
static int s_status_without_groups (dtctl_t *self)
{
    dtctl_output_simple (self->out, "%-28s none\n%-28s %" PRIu32 "\n", "role", "node",
                         self->limits.node_id);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "role", "none");
    dtctl_output_number (self->out, "node", self->limits.node_id);
    dtctl_output_end (self->out);
    dtctl_output_flush (self->out);
    dtctl_complain ("note: this node is running, but hosts no group; see dtctl node ls");
    return DTCTL_EXIT_OK;
}

// A line for people, whose time can be given to revert.
static void s_status_past (dtctl_t *self, const dt_result_t *result)
{
    const msgpack_slice_t status = {result->body.data, result->body.bytes};
    const uint64_t from_ms = protocol_status_find (status, "past_from_ms").number;
    const uint64_t now_ms = protocol_status_find (status, "wall_ms").number;
    char from[DT_MOMENT_TEXT_BYTES] = "none";
    dt_buffer_t age = {0};
    if (from_ms != 0) {
        dt_moment_write (from_ms, from);
        dt_buffer_printf (&age, " (");
        dtctl_text_duration (&age, now_ms > from_ms ? (now_ms - from_ms) / 1000 * 1000 : 0);
        dt_buffer_printf (&age, " ago)");
    }
    dtctl_output_simple (self->out, "%-28s %s%.*s\n", "past_from", from, (int) age.bytes,
                         age.bytes ? (const char *) age.data : "");
    dt_buffer_deinit (&age);
}

static int dtctl_status (dtctl_t *self)
{
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_iterator_t iterator;
    dt_status_item_t item;
    int code = s_ask_status (self, &options, &result);
    if (code == DT_UNKNOWN_GROUP && self->group == 0) {
        dt_result_free (&result);
        if (dt_client_groups (self->client, &options.group, 1) == 0) {
            return s_status_without_groups (self);
        }
        code = dt_client_status (self->client, &options, &result);
    }
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("status", dt_bytes (NULL, 0), code, &result);
    }
    if (!dt_result_status (result, &iterator)) {
        dt_result_free (&result);
        return dtctl_fail_answer ("status");
    }
    bool json = dtctl_output_format (self->out) == DTCTL_FORMAT_JSON;
    if (json) {
        dtctl_output_begin (self->out);
    }
    admin_node_t state = {0};
    admin_node_read (&state, result);
    while (dt_status_item_next (&iterator, &item)) {
        s_status_item (self, &item, state.index_offset);
    }
    s_status_past (self, result);
    if (json) {
        dtctl_output_end (self->out);
    }
    rc = iterator.malformed ? dtctl_fail_answer ("status") : DTCTL_EXIT_OK;
    dt_result_free (&result);
    return rc;
}

// A name and a number of info, in whatever format.
static void s_info (dtctl_t *self, const char *name, uint64_t value)
{
    dtctl_output_simple (self->out, "%-20s %" PRIu64 "\n", name, value);
    dtctl_output_number (self->out, name, value);
}

static int dtctl_info (dtctl_t *self)
{
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    const dt_limits_t *limits = &self->limits;
    uint32_t groups[256];
    size_t count = dt_client_groups (self->client, groups, 256);
    dt_buffer_t list = {0};
    dt_buffer_append (&list, "[", 1);
    for (size_t i = 0; i < count && i < 256; i++) {
        dt_buffer_printf (&list, "%s%" PRIu32, i ? "," : "", groups[i]);
    }
    dt_buffer_append (&list, "]", 1);

    dtctl_output_begin (self->out);
    dtctl_output_simple (self->out, "%-20s %s\n", "server_version", limits->server_version);
    dtctl_output_text (self->out, "server_version", limits->server_version);
    s_info (self, "protocol_version", limits->protocol_version);
    s_info (self, "features", limits->features);
    dtctl_output_simple (self->out, "%-20s %" PRIu64 "\n", "cluster_id", limits->cluster_id);
    dtctl_output_id (self->out, "cluster_id", limits->cluster_id);
    s_info (self, "node_id", limits->node_id);
    dtctl_output_simple (self->out, "%-20s ", "groups");
    dtctl_output_simple_raw (self->out, list.data, list.bytes);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_json (self->out, "groups", list.data, list.bytes);
    s_info (self, "frame_bytes_max", limits->frame_bytes_max);
    s_info (self, "key_bytes_max", limits->key_bytes_max);
    s_info (self, "value_bytes_max", limits->value_bytes_max);
    s_info (self, "depth_max", limits->depth_max);
    s_info (self, "batch_items_max", limits->batch_items_max);
    s_info (self, "sessions_max", limits->sessions_max);
    s_info (self, "session_replies_max", limits->session_replies_max);
    s_info (self, "in_flight_max", limits->in_flight_max);
    s_info (self, "session_nodes_max", limits->session_nodes_max);
    dtctl_output_end (self->out);
    dt_buffer_deinit (&list);
    return DTCTL_EXIT_OK;
}

// clang-format off
const dtctl_command_t dtctl_command_status = {
    "status", DTCTL_SECTION_MONITORING, "", "show the current state of one node",
    "Without --group, it shows the first group, or another one if the node does not host that group.\n"
    "past_from is the earliest time that this replica can answer for, as in dtctl revert PATH TIME.\n"
    "\n"
    "  dtctl status\n"
    "  dtctl status -o json\n",
    NULL, 0, 0, dtctl_status};

const dtctl_command_t dtctl_command_info = {
    "info", DTCTL_SECTION_MONITORING, "", "show a node's version, cluster id, groups and limits",
    "  dtctl info\n"
    "  dtctl info -o json | jq .value_bytes_max\n",
    NULL, 0, 0, dtctl_info};

static const dtctl_flag_t s_ping_flags[] = {
    {"count", 'c', "NUMBER", "send this many pings, one per second (default: 1)", false},
    {0},
};

const dtctl_command_t dtctl_command_ping = {
    "ping", DTCTL_SECTION_MONITORING, "", "measure the round-trip time to a node",
    "  dtctl ping\n"
    "  dtctl -e db1:9332 ping -c 5\n",
    s_ping_flags, 0, 0, dtctl_ping};
// clang-format on
