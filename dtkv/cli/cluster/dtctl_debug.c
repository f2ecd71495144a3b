// dtctl_debug - the command debug bundle: what a maintainer needs to know of every node, in one text
// that people can read before they pass it on. No keys, no values, no secrets.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_memory.h"
#include "base/dt_version.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_stages.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_slow.h"

enum {
    GROUPS_MAX = 50, // of a node that are told in full
    SLOW_MAX = 50,
    REPORT_WAIT_MS = 4000, // a node's process takes about a second to put its report together
    REPORT_NAP_MS = 200,
};

typedef struct {
    dtctl_nodes_t nodes;
    admin_link_t *links; // Owned; one for each node. It is closed if the node does not answer.
    dt_buffer_t text;
} s_bundle_t;

static void s_section (s_bundle_t *self, const dt_group_node_t *node, const char *what)
{
    dt_buffer_printf (&self->text, "\n==== node %" PRIu32 ": %s\n", node->id, what);
}

// False: it was told why not.
static bool s_is_good (s_bundle_t *self, int code, const dt_result_t *result)
{
    if (!dt_code_is_success (code)) {
        dt_buffer_printf (&self->text, "not available: %s", dt_code_text (code));
        if (result && result->message.bytes > 0) {
            dt_buffer_printf (&self->text, " (%.*s)", (int) result->message.bytes,
                              (const char *) result->message.data);
        }
        dt_buffer_printf (&self->text, "\n");
    }
    return dt_code_is_success (code);
}

// --- groups --------------------------------------------------------------------------------------

static void s_add_item (dt_buffer_t *text, const dt_status_item_t *item)
{
    dt_buffer_printf (text, "%-24.*s ", (int) item->name.bytes, (const char *) item->name.data);
    switch (item->kind) {
    case DT_STATUS_BOOL:
        dt_buffer_printf (text, "%s\n", item->number ? "true" : "false");
        break;
    case DT_STATUS_UNSIGNED:
        dt_buffer_printf (text, "%" PRIu64 "\n", item->number);
        break;
    case DT_STATUS_SIGNED:
        dt_buffer_printf (text, "%" PRId64 "\n", (int64_t) item->number);
        break;
    case DT_STATUS_TEXT:
        dt_buffer_printf (text, "%.*s\n", (int) item->text.bytes, (const char *) item->text.data);
        break;
    default:
        dt_buffer_printf (text, "-\n");
    }
}

static void s_add_status (s_bundle_t *self, dt_client_t *client, const dt_call_options_t *options)
{
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_status_item_t item;
    if (s_is_good (self, dt_client_status (client, options, &result), result) &&
        dt_result_status (result, &items)) {
        while (dt_status_item_next (&items, &item)) {
            s_add_item (&self->text, &item);
        }
    }
    dt_result_free (&result);
}

static void s_add_ids (dt_buffer_t *text, const char *name, const dt_node_ids_t *ids)
{
    dt_buffer_printf (text, "%s:", name);
    for (uint32_t i = 0; i < ids->count; i++) {
        dt_buffer_printf (text, " %" PRIu32, ids->ids[i]);
    }
    dt_buffer_printf (text, "\n");
}

static void s_add_group (dt_buffer_t *text, const dt_group_t *group)
{
    dt_buffer_printf (text, "configuration %" PRIu64 ", term %" PRIu64 ", leader %" PRIu32 "%s\n",
                      group->index, group->term, group->leader, group->joint ? ", joint" : "");
    s_add_ids (text, "voters", &group->voters);
    s_add_ids (text, "observers", &group->observers);
    if (group->joint) {
        s_add_ids (text, "next voters", &group->next_voters);
        s_add_ids (text, "next observers", &group->next_observers);
    }
    for (uint32_t i = 0; i < group->members_count; i++) {
        const dt_group_node_t *node = &group->members[i];
        dt_buffer_printf (text, "node %" PRIu32 ": %s %s", node->id, node->peer, node->service);
        if (node->followed) {
            dt_buffer_printf (text,
                              " %s%s%s match %" PRIu64 " next %" PRIu64 " last %" PRIu64
                              " applied %" PRIu64 " in flight %" PRIu64,
                              node->state, node->active ? "" : ", silent",
                              node->repairing ? ", repairing" : "", node->match, node->next,
                              node->last, node->applied, node->in_flight);
        }
        dt_buffer_printf (text, "\n");
    }
    for (uint32_t i = 0; i < group->settings_count; i++) {
        dt_buffer_printf (text, "%s = %" PRIu64 "%s\n", group->settings[i].name,
                          group->settings[i].value,
                          group->settings[i].given ? " (set for the group)" : "");
    }
}

static void s_add_members (s_bundle_t *self, dt_client_t *client, const dt_call_options_t *options)
{
    dt_result_t *result = NULL;
    dt_group_t *group = dt_malloc (sizeof *group);
    if (s_is_good (self, dt_client_group_get (client, options, &result), result) &&
        dt_result_group (result, group)) {
        s_add_group (&self->text, group);
    }
    free (group);
    dt_result_free (&result);
}

static void s_add_groups (s_bundle_t *self, const dt_group_node_t *node, dt_client_t *client)
{
    dt_result_t *result = NULL;
    dt_iterator_t groups;
    dt_hosted_t hosted;
    uint32_t count = 0;
    dt_call_options_t options = dtctl_call_options (self->nodes.ctl, 0);
    options.timeout_ms = ADMIN_ASK_MS;
    s_section (self, node, "groups");
    bool good = s_is_good (self, dt_client_group_list (client, &options, &result), result) &&
                dt_result_hosted (result, &groups);
    for (; good && dt_hosted_next (&groups, &hosted); count++) {
        dt_buffer_printf (&self->text, "group %" PRIu32 " %.*s %.*s\n", hosted.group,
                          (int) hosted.state.bytes, (const char *) hosted.state.data,
                          (int) hosted.failure.bytes, (const char *) hosted.failure.data);
    }
    good = good && dt_result_hosted (result, &groups);
    for (uint32_t i = 0; good && i < GROUPS_MAX && dt_hosted_next (&groups, &hosted); i++) {
        char what[32];
        snprintf (what, sizeof what, "group %" PRIu32, hosted.group);
        s_section (self, node, what);
        options.group = hosted.group;
        s_add_status (self, client, &options);
        s_add_members (self, client, &options);
    }
    if (count > GROUPS_MAX) {
        dt_buffer_printf (&self->text, "\n%" PRIu32 " more groups are not shown\n",
                          count - GROUPS_MAX);
    }
    dt_result_free (&result);
}

// --- the node itself -----------------------------------------------------------------------------

static void s_add_limits (s_bundle_t *self, const dt_group_node_t *node, dt_client_t *client)
{
    dt_limits_t limits;
    s_section (self, node, "identity");
    if (s_is_good (self, dt_client_limits (client, &limits), NULL)) {
        dt_buffer_printf (&self->text,
                          "version %s\nnode %" PRIu32 " of cluster %" PRIu64 " at %s\n",
                          limits.server_version, limits.node_id, limits.cluster_id, node->service);
    }
}

// Without the paths, which may be secrets.
static void s_add_slow (s_bundle_t *self, const dt_group_node_t *node, dt_client_t *client)
{
    dt_result_t *result = NULL;
    s_section (self, node, "slow requests");
    if (s_is_good (self, dt_client_admin (client, DT_ADMIN_SLOW, dt_bytes (NULL, 0), NULL, &result),
                   result)) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
        uint32_t count = msgpack_cursor_array (&cursor);
        for (uint32_t i = 0; i < count && i < SLOW_MAX && cursor.rc == 0; i++) {
            protocol_slow_t slow;
            protocol_slow_read (&cursor, &slow);
            const char *name = protocol_operation_name (slow.operation);
            dtctl_text_time (&self->text, slow.time_ms);
            dt_buffer_printf (&self->text, " %.2f ms group %" PRIu32 " %s code %" PRIu32 ": ",
                              (double) slow.stages.answered_us / 1000, slow.group,
                              name ? name : "?", slow.code);
            dtctl_stages_tell (&self->text, &slow.stages);
            dt_buffer_printf (&self->text, "\n");
        }
    }
    dt_result_free (&result);
}

static int s_ask_report (dt_client_t *client, dt_result_t **result)
{
    return dt_client_admin (client, DT_ADMIN_REPORT, dt_bytes (NULL, 0), NULL, result);
}

// The command of backup-upload may hold a password, and so may its output in the log.
static void s_add_lines (dt_buffer_t *out, const char *at, size_t bytes)
{
    static const char setting[] = "backup-upload";
    for (const char *end = at + bytes, *next; at < end; at = next) {
        next = memchr (at, '\n', (size_t) (end - at));
        next = next ? next + 1 : end;
        const char *cut = memmem (at, (size_t) (next - at), setting, strlen (setting));
        while (cut && cut < next && *cut != '=' && *cut != ':') {
            cut++;
        }
        const bool hides = cut && next - cut > 4 && memcmp (cut, "= \"\"", 4) != 0;
        dt_buffer_append (out, at, (size_t) ((hides ? cut + 1 : next) - at));
        dt_buffer_printf (out, "%s", hides ? " (left out)\n" : "");
    }
}

// False: it is still being made.
static bool s_take_report (s_bundle_t *self, const dt_group_node_t *node, const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    if (msgpack_cursor_take_nil (&cursor)) {
        return false;
    }
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        uint32_t elements = msgpack_cursor_array (&cursor);
        msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        msgpack_slice_t text = msgpack_cursor_bytes (&cursor);
        if (elements != 2 || cursor.rc != 0) {
            break;
        }
        char what[32];
        snprintf (what, sizeof what, "%.*s", (int) name.bytes, (const char *) name.data);
        s_section (self, node, what);
        s_add_lines (&self->text, (const char *) text.data, text.bytes);
    }
    return true;
}

static void s_add_report (s_bundle_t *self, const dt_group_node_t *node, dt_client_t *client)
{
    const service_retry_t retry = service_retry (REPORT_WAIT_MS, REPORT_NAP_MS, NULL);
    bool done;
    do {
        dt_result_t *result = NULL;
        int code = s_ask_report (client, &result);
        if (!dt_code_is_success (code)) {
            s_section (self, node, "settings, metrics, log");
            done = !s_is_good (self, code, result);
        } else {
            done = s_take_report (self, node, result);
        }
        dt_result_free (&result);
    } while (!done && service_retry_wait (&retry));
    if (!done) {
        s_section (self, node, "settings, metrics, log");
        dt_buffer_printf (&self->text, "not available: the application that runs this node does "
                                       "not collect this information\n");
    }
}

// --- the bundle ----------------------------------------------------------------------------------

// All reports are begun before the first is waited for.
static uint32_t s_connect_all (s_bundle_t *self)
{
    admin_roster_t *roster = &self->nodes.roster;
    uint32_t answer = 0;
    self->links = dt_zalloc (roster->count + 1, sizeof *self->links);
    for (uint32_t i = 0; i < roster->count; i++) {
        const dt_group_node_t *node = &roster->nodes[i];
        if (admin_work_link (&roster->work, node, &self->links[i])) {
            (void) s_ask_report (self->links[i].client, NULL);
            answer++;
        } else {
            const char *why = roster->work.unreached;
            dtctl_complain ("note: node %" PRIu32 " was left out: it does not answer", node->id);
            s_section (self, node, "identity");
            dt_buffer_printf (&self->text, "the node does not answer at %s%s%s\n", node->service,
                              *why ? ": " : "", why);
        }
    }
    return answer;
}

static void s_add_all (s_bundle_t *self)
{
    for (uint32_t i = 0; i < self->nodes.roster.count; i++) {
        const dt_group_node_t *node = &self->nodes.roster.nodes[i];
        dt_client_t *client = self->links[i].client;
        if (client) {
            s_add_limits (self, node, client);
            s_add_groups (self, node, client);
            s_add_slow (self, node, client);
            s_add_report (self, node, client);
            admin_link_close (&self->links[i]);
        }
    }
}

static int s_write (const s_bundle_t *self, const char *name)
{
    dtctl_target_t target;
    int error = dtctl_target_open (&target, name);
    if (error == 0) {
        error = dtctl_target_write (&target, self->text.data, self->text.bytes);
        error = error ? error : dtctl_target_finish (&target);
        dtctl_target_abandon (&target);
    }
    if (error != 0) {
        dtctl_complain ("debug bundle: %s: %s", name, strerror (error));
    }
    return error ? DTCTL_EXIT_ERROR : 0;
}

static int s_bundle (dtctl_t *self, const char *name)
{
    s_bundle_t bundle = {0};
    int rc = dtctl_nodes_begin_all (&bundle.nodes, self);
    const uint32_t count = bundle.nodes.roster.count;
    if (rc == 0) {
        dt_buffer_printf (&bundle.text,
                          "Diagnostics collected by dtctl " DT_VERSION " from %" PRIu32 " nodes, ",
                          count);
        dtctl_text_time (&bundle.text, (uint64_t) time (NULL) * 1000);
        dt_buffer_printf (&bundle.text, "\n");
        uint32_t answer = s_connect_all (&bundle);
        s_add_all (&bundle);
        rc = s_write (&bundle, name);
        rc = rc == 0 && answer == 0 ? DTCTL_EXIT_UNAVAILABLE : rc;
        if (rc == 0 && strcmp (name, "-") != 0) {
            dtctl_output_simple (
                self->out, "%s: %zu bytes of diagnostics about %" PRIu32 " of %" PRIu32 " nodes\n",
                name, bundle.text.bytes, answer, count);
            dtctl_output_begin (self->out);
            dtctl_output_text (self->out, "file", name);
            dtctl_output_number (self->out, "nodes", count);
            dtctl_output_number (self->out, "answered", answer);
            dtctl_output_end (self->out);
        }
    }
    dt_buffer_deinit (&bundle.text);
    admin_roster_deinit (&bundle.nodes.roster);
    free (bundle.links);
    return rc;
}

static int dtctl_debug (dtctl_t *self)
{
    const char *name = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    char preset[64];
    if (strcmp (self->args.arguments[0], "bundle") != 0) {
        return dtctl_usage (self, "debug %s: unknown subcommand; use debug bundle",
                            self->args.arguments[0]);
    }
    if (!name) {
        time_t now = time (NULL);
        struct tm utc;
        gmtime_r (&now, &utc);
        strftime (preset, sizeof preset, "dongting-%Y%m%d-%H%M%S.txt", &utc);
        name = preset;
    }
    return s_bundle (self, name);
}

// clang-format off
static const dtctl_flag_t s_debug_flags[] = {
    {"node", 0, "NODE", "also contact this node: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};

const dtctl_command_t dtctl_command_debug = {
    "debug", DTCTL_SECTION_MONITORING, "bundle [FILE]",
    "collect diagnostics from every node into a text file for a bug report",
    "Collects the status, members, settings, metrics, slow requests and recent log lines of each\n"
    "node of the cluster, and lists the nodes that do not answer. With --group, it asks only that\n"
    "group's nodes. The file contains no keys, values or secrets. It does contain host names,\n"
    "addresses and file paths, so read it before you share it.\n"
    "The default FILE is dongting-DATE-TIME.txt; - is standard output.\n"
    "\n"
    "  dtctl debug bundle\n"
    "  dtctl debug bundle - | less\n",
    s_debug_flags, 1, 2, dtctl_debug};
// clang-format on
