// A whole catalog:
//
//     [ format, head, [ node ... ], [ group ... ], [ mount ... ], [ plan ... ], reconciler,
//       rules ? ]
//
// The lists are in the catalog's order, without repeats. cluster_wire_parts.h describes the parts.

#include "dtkv/cluster/cluster_wire.h"

#include "dtkv/cluster/cluster_wire_parts.h"
#include "transport/protocol/msgpack_writer.h"

enum { ELEMENTS = 7 };

void cluster_wire_write (const cluster_catalog_t *self, cluster_wire_form_t form, dt_buffer_t *out)
{
    const bool has_rules = self->rules.index != 0;
    const bool is_private = form == CLUSTER_WIRE_PRIVATE;
    form = is_private ? CLUSTER_WIRE_STORED : form;
    msgpack_write_array (out, ELEMENTS + has_rules);
    msgpack_write_uint (out, CLUSTER_CATALOG_FORMAT);
    cluster_wire_write_head (self, form, out);
    msgpack_write_array (out, (uint32_t) self->nodes_count);
    for (size_t i = 0; i < self->nodes_count; i++) {
        cluster_wire_write_node (&self->nodes[i], form, out);
    }
    msgpack_write_array (out, (uint32_t) self->groups_count);
    for (size_t i = 0; i < self->groups_count; i++) {
        cluster_wire_write_group (&self->groups[i], form, out);
    }
    msgpack_write_array (out, (uint32_t) self->mounts_count);
    for (size_t i = 0; i < self->mounts_count; i++) {
        cluster_wire_write_mount (&self->mounts[i], out);
    }
    msgpack_write_array (out, (uint32_t) self->plans_count);
    for (size_t i = 0; i < self->plans_count; i++) {
        cluster_wire_write_plan (&self->plans[i], out);
    }
    msgpack_write_uint (out, form == CLUSTER_WIRE_OBSERVED ? self->reconciler : 0);
    if (has_rules) {
        cluster_wire_write_rules (&self->rules, is_private, out);
    }
}

// Each of these reads one item and appends it. An item that does not land in a new last place is out
// of order, a repeat, or over the limit. Refusing it also keeps reading linear in time.
typedef bool (s_append_fn) (cluster_catalog_t *self, size_t place, msgpack_cursor_t *cursor);

static bool s_append_node (cluster_catalog_t *self, size_t place, msgpack_cursor_t *cursor)
{
    cluster_node_t node = {0};
    cluster_wire_read_node (&node, cursor);
    cluster_node_t *slot = node.id ? cluster_catalog_put_node (self, node.id) : NULL;
    if (!slot || slot != self->nodes + place) {
        return false;
    }
    *slot = node;
    return true;
}

static bool s_append_group (cluster_catalog_t *self, size_t place, msgpack_cursor_t *cursor)
{
    cluster_group_t group = {0};
    cluster_wire_read_group (&group, cursor);
    cluster_group_t *slot = group.id ? cluster_catalog_put_group (self, group.id) : NULL;
    if (!slot || slot != self->groups + place) {
        return false;
    }
    *slot = group;
    return true;
}

static bool s_append_mount (cluster_catalog_t *self, size_t place, msgpack_cursor_t *cursor)
{
    cluster_mount_t mount;
    cluster_wire_read_mount (&mount, cursor);
    cluster_mount_t *slot =
        cluster_catalog_put_mount (self, mount.parent, mount.path, mount.path_bytes);
    if (!slot || slot != self->mounts + place) {
        return false;
    }
    slot->group = mount.group;
    return true;
}

static bool s_append_plan (cluster_catalog_t *self, size_t place, msgpack_cursor_t *cursor)
{
    cluster_plan_t plan;
    cluster_wire_read_plan (&plan, cursor);
    cluster_plan_t *slot = plan.id ? cluster_catalog_put_plan (self, plan.id) : NULL;
    if (!slot || slot != self->plans + place) {
        return false;
    }
    *slot = plan;
    return true;
}

static void s_read_list (cluster_catalog_t *self, s_append_fn *append, msgpack_cursor_t *cursor)
{
    uint32_t count = msgpack_cursor_array (cursor);
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        if (!append (self, i, cursor)) {
            msgpack_cursor_fail (cursor);
        }
    }
}

int cluster_wire_read (cluster_catalog_t *self, const void *data, size_t bytes)
{
    cluster_catalog_deinit (self);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    // The format is judged first, because a newer one may have fewer elements.
    uint32_t elements = 1 + cluster_wire_enter (&cursor, 1);
    int rc = cluster_wire_read_format (&cursor);
    if (rc != 0 || elements < ELEMENTS) {
        return rc != 0 ? rc : DT_ERR_MALFORMED;
    }
    cluster_wire_read_head (self, &cursor);
    s_read_list (self, s_append_node, &cursor);
    s_read_list (self, s_append_group, &cursor);
    s_read_list (self, s_append_mount, &cursor);
    s_read_list (self, s_append_plan, &cursor);
    self->reconciler = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    if (elements > ELEMENTS && msgpack_cursor_kind (&cursor) == MSGPACK_KIND_ARRAY) {
        cluster_access_t rules;
        cluster_wire_read_rules (&rules, &cursor);
        cluster_access_copy (&self->rules, &rules);
        elements--;
    }
    cluster_wire_leave (&cursor, elements - ELEMENTS);
    if (!msgpack_cursor_finished (&cursor)) {
        cluster_catalog_deinit (self);
        return DT_ERR_MALFORMED;
    }
    return 0;
}
