// dtctl_show_usage - the command usage: what each principal uses of the nodes, and may use.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_usage_quotas.h"
#include "dtkv/service/cluster/admin_work.h"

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

static void s_show_simple (dtctl_t *self, const admin_usage_row_t *row, const dt_bytes_t *path)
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
    if (path) {
        dtctl_output_simple (self->out, path->bytes > 0 ? "quota on " : "quota on .");
        dtctl_output_simple_shown (self->out, path->data, path->bytes);
    } else if (usage->principal.bytes > 0) {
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

// `path` is that of a quota, or NULL.
static void s_show (dtctl_t *self, const admin_usage_row_t *row, const dt_bytes_t *path)
{
    const protocol_usage_t *usage = &row->usage;
    s_show_simple (self, row, path);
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
    if (path) {
        dtctl_output_bytes (self->out, "path", path->data, path->bytes);
    } else {
        dtctl_output_null (self->out, "path");
    }
    dtctl_output_end (self->out);
    dt_buffer_deinit (&name);
}

static void s_show_quota (void *self, dt_bytes_t path, const admin_usage_row_t *row)
{
    s_show (self, row, &path);
}

static int s_show_pools (dtctl_t *self)
{
    static const struct {
        const char *name, *cost, *size, *beyond;
    } pools[] = {
#define ROW(NAME, name, owner, place, unit, quarters, cost, size, beyond)                          \
    {name, cost, size, beyond},
        PROTOCOL_POOL_TABLE (ROW)
#undef ROW
    };
    for (size_t i = 0; i < PROTOCOL_POOLS; i++) {
        dtctl_output_simple (self->out, "%s\n  counts: %s\n  size:   %s\n  beyond: %s\n",
                             pools[i].name, pools[i].cost, pools[i].size, pools[i].beyond);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "pool", pools[i].name);
        dtctl_output_text (self->out, "counts", pools[i].cost);
        dtctl_output_text (self->out, "size", pools[i].size);
        dtctl_output_text (self->out, "beyond", pools[i].beyond);
        dtctl_output_end (self->out);
    }
    return 0;
}

static int s_show_own (dtctl_t *self)
{
    static const uint8_t own[] = {0x91, 1};
    dt_result_t *result = NULL;
    int code =
        dt_client_admin (self->client, DT_ADMIN_USAGE, dt_bytes (own, sizeof own), NULL, &result);
    if (code == DT_SUCCESS) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
        for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
            admin_usage_row_t row = {.node = result->node_id};
            protocol_usage_read (&cursor, &row.usage);
            if (cursor.rc == 0 && row.usage.pool != PROTOCOL_POOLS) {
                s_show (self, &row, NULL);
            }
        }
        code = cursor.rc == 0 ? DT_SUCCESS : DT_MALFORMED;
    }
    dt_result_free (&result);
    return code == DT_SUCCESS ? 0 : dtctl_fail_right ("usage", dt_bytes (NULL, 0), code, "operate");
}

static int s_show_cluster (dtctl_t *self, const char *name)
{
    admin_work_t work = {.caller = DTCTL_CALLER (self), .group = self->group};
    int rc = 0;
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
            s_show (self, &usage.rows[i], NULL);
            shown++;
        }
    }
    if (!name && !admin_usage_each_quota (self->client, admin_work_group_id (&work), 0,
                                          s_show_quota, self)) {
        dtctl_complain ("note: some quotas may be missing; dtctl quota show says why");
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

static int dtctl_show_usage (dtctl_t *self)
{
    const char *name = self->args.arguments_count > 0 ? self->args.arguments[0] : NULL;
    const bool is_own = dtctl_args_has (&self->args, "own");
    const bool lists_pools = dtctl_args_has (&self->args, "pools");
    if (is_own + lists_pools + (name != NULL) > 1) {
        return dtctl_usage (self, "usage: give only one of NAME, --own and --pools");
    }
    if (lists_pools) {
        return s_show_pools (self);
    }
    const int rc = dtctl_connect (self);
    return rc ? rc : is_own ? s_show_own (self) : s_show_cluster (self, name);
}

// clang-format off
static const dtctl_flag_t s_flags[] = {
    {"own", 0, NULL, "show only what you use of the node that answers; this needs no permission", false},
    {"pools", 0, NULL, "describe the pools, without asking a node", false},
    {0},
};

const dtctl_command_t dtctl_command_usage = {
    "usage", DTCTL_SECTION_MONITORING, "[NAME]", "show what each principal uses of the nodes, and its limits",
    "Asks every node and group. Prints one line for each principal, pool and node or group: the\n"
    "amount in use, and the limit. The limit is the principal's share at this moment, or its own\n"
    "limit (see dtctl limit) if that is lower. A principal appears only in the pools that it uses or\n"
    "has a limit for. The limits of all quotas follow. With NAME, only that principal is shown.\n"
    "\n"
    "It needs the permission `operate`. If a node or group cannot be asked, the command names it,\n"
    "prints the rest, and exits with code 6.\n"
    "\n"
    "  dtctl usage\n"
    "  dtctl usage alice -o json\n",
    s_flags, 0, 1, dtctl_show_usage};
// clang-format on
