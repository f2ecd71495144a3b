// dtctl_show_usage - the command usage: what each principal uses of the nodes, and may use.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_own.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/cluster/admin_usage_quotas.h"
#include "transport/protocol/protocol_operation.h"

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

static int s_show_quotas (dtctl_t *self, dt_bytes_t path)
{
    if (!admin_usage_each_quota_at (self->client, path, dtctl_group_id (self), 0, s_show_quota,
                                    self)) {
        dtctl_complain ("note: some quotas may be missing; dtctl quota show says why");
    }
    return 0;
}

// The quotas in the subtrees that a principal may write. The client may not be allowed to read its rule.
static void s_show_quotas_of (dtctl_t *self, const char *name)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    access_paths_t paths = {.rights = PROTOCOL_RIGHT_WRITE};
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, DTKV_ACCESS_PATH_WHO ".%s", name);
    dt_result_t *result;
    dt_node_t rule;
    if (dt_client_get (self->client, dt_bytes (path.data, path.bytes), &options, &result) ==
            DT_SUCCESS &&
        dt_result_node (result, &rule)) {
        (void) access_paths_find (&paths, DTCTL_CALLER (self), rule.value);
    }
    for (size_t i = 0; i < paths.count && paths.items[i].bytes > 0; i++) {
        (void) s_show_quotas (self, paths.items[i]);
    }
    dt_result_free (&result);
    dt_buffer_deinit (&path);
    access_paths_deinit (&paths);
}

// Returns DENIED without complaining, if other principals were asked for.
static int s_show_cluster (dtctl_t *self, const char *name, bool is_own)
{
    int rc = 0;
    const admin_cluster_source_t source = dtctl_view_source (self, 0);
    admin_usage_t usage = {.is_own = is_own};
    const int code = admin_usage_collect (&usage, &source);
    if (code != DT_SUCCESS) {
        admin_usage_deinit (&usage);
        return code == DT_DENIED && !is_own
                   ? DTCTL_EXIT_DENIED
                   : dtctl_fail_right ("usage", dt_bytes (NULL, 0), code, "operate");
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
    const bool lacks_groups = usage.gaps_count > 0 && !usage.gaps->node && !usage.gaps->group;
    if (name) {
        s_show_quotas_of (self, name);
    } else if (!(is_own && lacks_groups)) {
        (void) dtctl_own_each_path (self, PROTOCOL_RIGHT_LIST, s_show_quotas);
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
        rc = is_own ? 0 : DTCTL_EXIT_UNAVAILABLE;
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
    int rc = dtctl_connect (self);
    if (rc != 0 || (rc = s_show_cluster (self, name, is_own)) != DTCTL_EXIT_DENIED || is_own) {
        return rc;
    }
    char own[ACCESS_NAME_BYTES];
    if (dtctl_own_name (self, own) && (!name || strcmp (name, own) == 0)) {
        rc = s_show_cluster (self, NULL, true);
        if (name) {
            return rc;
        }
        dtctl_complain ("note: only your own usage is shown, as with dtctl usage --own");
    }
    return dtctl_fail_right ("usage", dt_bytes (NULL, 0), DT_DENIED, "operate");
}

// clang-format off
static const dtctl_flag_t s_flags[] = {
    {"own", 0, NULL, "show only your own usage, shares, limits and quotas; any principal may do that", false},
    {"pools", 0, NULL, "describe the pools, without asking a node", false},
    {0},
};

const dtctl_command_t dtctl_command_usage = {
    "usage", DTCTL_SECTION_MONITORING, "[NAME]", "show what each principal uses of the nodes, and its limits",
    "Asks every node and group. Prints one line for each principal, pool and node or group: the\n"
    "amount in use, and the limit. The limit is the principal's share at this moment, or its own\n"
    "limit (see dtctl limit) if that is lower. A principal appears only in the pools that it uses or\n"
    "has a limit for. The limits of all quotas follow. With NAME, only that principal is shown,\n"
    "with the quotas in the subtrees that it may write.\n"
    "\n"
    "To see other principals, you need the permission `operate`. If a node or group cannot be asked,\n"
    "the command names it, prints the rest, and exits with code 6. With --own, the code is then 0.\n"
    "\n"
    "  dtctl usage\n"
    "  dtctl usage alice -o json\n",
    s_flags, 0, 1, dtctl_show_usage};
// clang-format on
