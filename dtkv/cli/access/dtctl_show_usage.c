// dtctl_show_usage - the command usage: what each principal uses of the nodes, and may use.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_usage.h"

static void s_append_amount (dt_buffer_t *text, protocol_pool_t pool, uint64_t amount)
{
    if (amount == PROTOCOL_USAGE_NONE) {
        dt_buffer_printf (text, "-");
    } else if (protocol_pool_counts_bytes (pool)) {
        dtctl_text_size (text, amount);
    } else {
        dt_buffer_printf (text, "%" PRIu64, amount);
    }
}

static void s_show_simple (dtctl_t *self, const admin_usage_row_t *row)
{
    const protocol_usage_t *usage = &row->usage;
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "\t%s\t", protocol_pool_name (usage->pool));
    if (row->node || row->group) {
        dt_buffer_printf (&text, "%s %" PRIu32 "\t", row->node ? "node" : "group",
                          row->node ? row->node : row->group);
    } else {
        dt_buffer_printf (&text, "each group\t");
    }
    s_append_amount (&text, usage->pool, usage->used);
    dt_buffer_printf (&text, " of ");
    s_append_amount (&text, usage->pool, usage->limit);
    if (usage->principal.bytes > 0) {
        dtctl_output_simple_shown (self->out, usage->principal.data, usage->principal.bytes);
    } else {
        dtctl_output_simple (self->out, "all clients"); // No principal has a space in its name.
    }
    dtctl_output_simple (self->out, "%.*s%s\n", (int) text.bytes, (const char *) text.data,
                         usage->is_own_limit ? " (own limit)" : "");
    dt_buffer_deinit (&text);
}

static void s_record_number (dtctl_t *self, const char *name, uint64_t number, uint64_t none)
{
    if (number == none) {
        dtctl_output_null (self->out, name);
    } else {
        dtctl_output_number (self->out, name, number);
    }
}

static void s_show (dtctl_t *self, const admin_usage_row_t *row)
{
    const protocol_usage_t *usage = &row->usage;
    s_show_simple (self, row);
    dt_buffer_t name = {0};
    dt_buffer_append (&name, usage->principal.data, usage->principal.bytes);
    dt_buffer_append (&name, "", 1);
    dtctl_output_begin (self->out);
    if (usage->principal.bytes > 0) {
        dtctl_output_text (self->out, "principal", (const char *) name.data);
    } else {
        dtctl_output_null (self->out, "principal");
    }
    dtctl_output_text (self->out, "pool", protocol_pool_name (usage->pool));
    s_record_number (self, "node", row->node, 0);
    s_record_number (self, "group", row->group, 0);
    s_record_number (self, "used", usage->used, PROTOCOL_USAGE_NONE);
    s_record_number (self, "limit", usage->limit, PROTOCOL_USAGE_NONE);
    dtctl_output_bool (self->out, "own_limit", usage->is_own_limit);
    dtctl_output_end (self->out);
    dt_buffer_deinit (&name);
}

static int dtctl_show_usage (dtctl_t *self)
{
    const char *name = self->args.arguments_count > 0 ? self->args.arguments[0] : NULL;
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    const admin_cluster_source_t source = dtctl_view_source (self, 0);
    admin_usage_t usage = {0};
    const int code = admin_usage_collect (&usage, &source);
    if (code != DT_SUCCESS) {
        admin_usage_deinit (&usage);
        return dtctl_fail_right ("usage", dt_bytes (NULL, 0), code, "operate");
    }
    size_t shown = 0;
    for (size_t i = 0; i < usage.count; i++) {
        const msgpack_slice_t principal = usage.rows[i].usage.principal;
        if (!name || (principal.bytes > 0 && principal.bytes == strlen (name) &&
                      memcmp (principal.data, name, principal.bytes) == 0)) {
            s_show (self, &usage.rows[i]);
            shown++;
        }
    }
    if (name && shown == 0) {
        dtctl_complain ("note: no principal named %s uses anything or has a limit; dtctl access "
                        "show lists all principals",
                        name);
    }
    for (size_t i = 0; i < usage.gaps_count; i++) {
        dt_buffer_t text = {0};
        admin_usage_describe_gap (&usage.gaps[i], &text);
        dtctl_complain ("usage: %s", (const char *) text.data);
        dt_buffer_deinit (&text);
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    admin_usage_deinit (&usage);
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_usage = {
    "usage", DTCTL_SECTION_MONITORING, "[NAME]", "show what each principal uses of the nodes, and its limits",
    "Asks every node and group. Prints one line for each principal, pool and node or group: the\n"
    "amount in use, and the limit. The limit is the principal's share at this moment, or its own\n"
    "limit (see dtctl limit) if that is lower. A principal appears only in the pools that it uses or\n"
    "has a limit for. With NAME, only that principal is shown.\n"
    "\n"
    "It needs the permission `operate`. If a node or group cannot be asked, the command names it,\n"
    "prints the rest, and exits with code 6.\n"
    "\n"
    "  dtctl usage\n"
    "  dtctl usage alice -o json\n",
    NULL, 0, 1, dtctl_show_usage};
// clang-format on
