#include "dtkv/service/cluster/admin_usage.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"

enum { ASK_MS = 2000 };

static void s_add (admin_usage_t *self, const protocol_usage_t *usage, uint32_t node,
                   uint32_t group)
{
    if ((self->count & (self->count - 1)) == 0) {
        self->rows = dt_realloc (self->rows, (2 * self->count + 1) * sizeof *self->rows);
    }
    admin_usage_row_t *row = &self->rows[self->count++];
    const msgpack_slice_t name = usage->principal;
    *row = (admin_usage_row_t){*usage, node, group,
                               name.bytes ? dt_memdup (name.data, name.bytes) : NULL};
    row->usage.principal.data = row->name;
}

static void s_add_gap (admin_usage_t *self, admin_usage_gap_t gap)
{
    self->gaps = dt_realloc (self->gaps, (self->gaps_count + 1) * sizeof *self->gaps);
    self->gaps[self->gaps_count++] = gap;
}

void admin_usage_deinit (admin_usage_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->rows[i].name);
    }
    free (self->rows);
    free (self->gaps);
    *self = (admin_usage_t){0};
}

static int s_compare_names (msgpack_slice_t one, msgpack_slice_t other)
{
    return dtkv_bytes_compare (one.data, one.bytes, other.data, other.bytes);
}

// The first row about a principal's kept replies. NULL if there is none.
static admin_usage_row_t *s_find_kept (admin_usage_t *self, msgpack_slice_t principal)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->rows[i].usage.pool == PROTOCOL_POOL_KEPT_BYTES &&
            s_compare_names (self->rows[i].usage.principal, principal) == 0) {
            return &self->rows[i];
        }
    }
    return NULL;
}

// A node knows the limits of kept replies but not their size. Those rows go to `kept`.
static int s_ask_node (admin_usage_t *self, admin_usage_t *kept, dt_client_t *client, uint32_t id)
{
    const dt_call_options_t options = {.timeout_ms = ASK_MS};
    dt_result_t *result = NULL;
    static const uint8_t own[] = {0x91, 1};
    int code = dt_client_admin (client, DT_ADMIN_USAGE,
                                dt_bytes (own, self->is_own ? sizeof own : 0), &options, &result);
    if (code == DT_SUCCESS && result->node_id != id) {
        code = DT_TIMEOUT; // Another node has answered in its place.
    }
    if (code == DT_SUCCESS) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
        for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
            protocol_usage_t usage;
            protocol_usage_read (&cursor, &usage);
            if (cursor.rc != 0 || usage.pool == PROTOCOL_POOLS) {
                continue;
            }
            if (usage.pool != PROTOCOL_POOL_KEPT_BYTES) {
                s_add (self, &usage, id, 0);
            } else if (!s_find_kept (kept, usage.principal)) {
                s_add (kept, &usage, 0, 0);
            }
        }
        code = cursor.rc == 0 ? DT_SUCCESS : DT_MALFORMED;
    }
    dt_result_free (&result);
    return code;
}

static int s_visit_node (admin_usage_t *self, admin_usage_t *kept,
                         const admin_cluster_source_t *source, const cluster_node_t *node)
{
    dt_limits_t limits;
    if (dt_client_limits (source->client, &limits) == DT_SUCCESS && limits.node_id == node->id) {
        const int code = s_ask_node (self, kept, source->client, node->id);
        if (code != DT_TIMEOUT) {
            return code;
        }
    }
    admin_link_t link;
    const admin_address_t address = {
        .node_id = node->id, .endpoint = node->service, .name = "usage", .connect_ms = ASK_MS};
    int code = admin_link_open (&link, source, address);
    code = code == DT_SUCCESS ? s_ask_node (self, kept, link.client, node->id) : DT_TIMEOUT;
    admin_link_close (&link);
    return code;
}

// Reads [ [ row ... ], next ], and returns `next` or 0.
static uint64_t s_add_page (admin_usage_t *self, msgpack_cursor_t *cursor, uint32_t group)
{
    (void) msgpack_cursor_array (cursor);
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        protocol_usage_t usage;
        protocol_usage_read (cursor, &usage);
        if (cursor->rc == 0 && usage.pool != PROTOCOL_POOLS) {
            s_add (self, &usage, 0, group);
        }
    }
    return msgpack_cursor_take_nil (cursor) ? 0 : msgpack_cursor_uint (cursor);
}

static int s_ask_group (admin_usage_t *self, dt_client_t *client, const cluster_group_t *group)
{
    const dt_call_options_t options = {
        .group = group->id, .timeout_ms = ASK_MS, .read_mode = DT_READ_STALE};
    dt_buffer_t body = {0};
    uint64_t after = self->is_own ? DTKV_OWN_USAGE : 0;
    int code;
    do {
        dt_result_t *result = NULL;
        dt_buffer_clear (&body);
        msgpack_write_array (&body, 1);
        msgpack_write_uint (&body, after);
        code = dt_client_admin (client, (dt_admin_t) DT_OPERATION_GROUP_USAGE,
                                dt_bytes (body.data, body.bytes), &options, &result);
        if (code == DT_SUCCESS) {
            msgpack_cursor_t cursor;
            msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
            after = s_add_page (self, &cursor, group->id);
            code = cursor.rc == 0 ? DT_SUCCESS : DT_MALFORMED;
        }
        dt_result_free (&result);
    } while (code == DT_SUCCESS && after > 0);
    dt_buffer_deinit (&body);
    return code == DT_UNKNOWN_OPERATION ? DT_SUCCESS : code; // An application's state machine.
}

static int s_compare_rows (const void *one, const void *other)
{
    const admin_usage_row_t *a = one;
    const admin_usage_row_t *b = other;
    int order = s_compare_names (a->usage.principal, b->usage.principal);
    order = order ? order : (int) a->usage.pool - (int) b->usage.pool;
    order = order ? order : (a->node > b->node) - (a->node < b->node);
    return order ? order : (a->group > b->group) - (a->group < b->group);
}

static int s_ask_all (admin_usage_t *self, const admin_cluster_source_t *source,
                      const cluster_catalog_t *catalog)
{
    admin_usage_t kept = {0};
    int code = DT_SUCCESS;
    for (size_t i = 0; i < catalog->nodes_count && code != DT_DENIED; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        code = admin_cluster_is_admitted (catalog, node) ? s_visit_node (self, &kept, source, node)
                                                         : DT_SUCCESS;
        if (code != DT_SUCCESS) {
            s_add_gap (self, (admin_usage_gap_t){.node = node->id, .code = code});
        }
    }
    for (size_t i = 0; i < catalog->groups_count && code != DT_DENIED; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        code = s_ask_group (self, source->client, group);
        if (code != DT_SUCCESS) {
            s_add_gap (self, (admin_usage_gap_t){.group = group->id, .code = code});
        }
    }
    for (size_t i = 0; i < kept.count; i++) { // A limit is shown even if nothing counts for it.
        protocol_usage_t *usage = &kept.rows[i].usage;
        usage->used = 0;
        if (!s_find_kept (self, usage->principal)) {
            s_add (self, usage, 0, 0);
        }
    }
    admin_usage_deinit (&kept);
    return code == DT_DENIED ? DT_DENIED : DT_SUCCESS;
}

int admin_usage_collect (admin_usage_t *self, const admin_cluster_source_t *source)
{
    admin_cluster_t view = {0};
    int code = admin_cluster_view (&view, source);
    dt_limits_t limits;
    if (code == DT_SUCCESS) {
        code = s_ask_all (self, source, &view.catalog);
    } else if (self->is_own && dt_client_limits (source->client, &limits) == DT_SUCCESS) {
        // A client at its limits cannot make a survey, but its node still answers `usage`.
        admin_usage_t kept = {0};
        code = s_ask_node (self, &kept, source->client, limits.node_id);
        admin_usage_deinit (&kept);
    }
    if (code == DT_SUCCESS && !view.is_complete && self->gaps_count == 0) {
        s_add_gap (self, (admin_usage_gap_t){.code = DT_TIMEOUT});
    }
    if (self->count > 0) {
        qsort (self->rows, self->count, sizeof *self->rows, s_compare_rows);
    }
    admin_cluster_deinit (&view);
    return code;
}

void admin_usage_describe_gap (const admin_usage_gap_t *gap, dt_buffer_t *text)
{
    const char *why = gap->code == DT_UNKNOWN_GROUP ? "no node that hosts it answers"
                      : gap->code == DT_TIMEOUT     ? "it does not answer"
                                                    : dt_code_text (gap->code);
    if (gap->node || gap->group) {
        dt_buffer_printf (text, "%s %u was left out: %s", gap->node ? "node" : "group",
                          gap->node ? gap->node : gap->group, why);
    } else {
        dt_buffer_printf (text, "nodes may have been left out, because not all groups of the "
                                "cluster could be found");
    }
    dt_buffer_append (text, "", 1);
}
