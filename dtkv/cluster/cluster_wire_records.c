// A catalog as named records. The value of a record is [ format, part ], with the part in its
// stored form. Ids in names are decimal. A mount is named by its parent and the hash of its path,
// because a path may be longer than a name and may contain any byte.

#include "dtkv/cluster/cluster_wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_quantity.h"
#include "dtkv/cluster/cluster_wire_parts.h"
#include "transport/protocol/msgpack_writer.h"

enum { NAME_BYTES = 48 };

// One of the catalog's arrays.
typedef struct {
    const char *prefix; // Of the names of its records.
    size_t item_bytes;
    uint64_t (*id) (const void *item); // For a mount, its parent.
    void (*write) (const void *item, dt_buffer_t *out);
} s_kind_t;

static uint64_t s_node_id (const void *item)
{
    return ((const cluster_node_t *) item)->id;
}

static uint64_t s_group_id (const void *item)
{
    return ((const cluster_group_t *) item)->id;
}

static uint64_t s_mount_id (const void *item)
{
    return ((const cluster_mount_t *) item)->parent;
}

static uint64_t s_plan_id (const void *item)
{
    return ((const cluster_plan_t *) item)->id;
}

static void s_write_head (const void *item, dt_buffer_t *out)
{
    cluster_wire_write_head (item, CLUSTER_WIRE_STORED, out);
}

static void s_write_node (const void *item, dt_buffer_t *out)
{
    cluster_wire_write_node (item, CLUSTER_WIRE_STORED, out);
}

static void s_write_group (const void *item, dt_buffer_t *out)
{
    cluster_wire_write_group (item, CLUSTER_WIRE_STORED, out);
}

static void s_write_mount (const void *item, dt_buffer_t *out)
{
    cluster_wire_write_mount (item, out);
}

static void s_write_plan (const void *item, dt_buffer_t *out)
{
    cluster_wire_write_plan (item, out);
}

static void s_write_rules (const void *item, dt_buffer_t *out)
{
    cluster_wire_write_rules (item, true, out);
}

static const s_kind_t s_rules = {"rules", sizeof (cluster_access_t), NULL, s_write_rules};
static const s_kind_t s_head = {"head", sizeof (cluster_catalog_t), NULL, s_write_head};
static const s_kind_t s_nodes = {"node.", sizeof (cluster_node_t), s_node_id, s_write_node};
static const s_kind_t s_groups = {"group.", sizeof (cluster_group_t), s_group_id, s_write_group};
static const s_kind_t s_mounts = {"mount.", sizeof (cluster_mount_t), s_mount_id, s_write_mount};
static const s_kind_t s_plans = {"plan.", sizeof (cluster_plan_t), s_plan_id, s_write_plan};

static void s_name (const s_kind_t *kind, const void *item, char name[NAME_BYTES])
{
    if (!kind->id) {
        snprintf (name, NAME_BYTES, "%s", kind->prefix);
    } else if (kind == &s_mounts) {
        const cluster_mount_t *mount = item;
        snprintf (name, NAME_BYTES, "%s%" PRIu32 "-%016" PRIx64, kind->prefix, mount->parent,
                  dt_hash64 (mount->path, mount->path_bytes, 0));
    } else {
        snprintf (name, NAME_BYTES, "%s%" PRIu64, kind->prefix, kind->id (item));
    }
}

static bool s_has_name (const s_kind_t *kind, const void *item, const char *name)
{
    char own[NAME_BYTES];
    s_name (kind, item, own);
    return strcmp (own, name) == 0;
}

static int s_compare (const s_kind_t *kind, const void *item, const void *other)
{
    if (kind == &s_mounts) {
        return cluster_mount_compare (item, other);
    }
    uint64_t id = kind->id (item), other_id = kind->id (other);
    return (id > other_id) - (id < other_id);
}

typedef struct {
    cluster_record_fn *fn;
    void *context;
    dt_buffer_t before; // The old value of the record in hand.
    dt_buffer_t after;  // Its new value.
} s_diff_t;

typedef struct {
    const void *items;
    size_t count;
} s_list_t;

static void s_encode (const s_kind_t *kind, const void *item, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, CLUSTER_CATALOG_FORMAT);
    kind->write (item, out);
}

// Comparing the encodings means that no list of the replicated fields has to be kept up to date.
static void s_diff_item (s_diff_t *diff, const s_kind_t *kind, const void *before,
                         const void *after)
{
    if (before && memcmp (before, after, kind->item_bytes) == 0) {
        return;
    }
    s_encode (kind, after, &diff->after);
    if (before) {
        s_encode (kind, before, &diff->before);
        if (diff->before.bytes == diff->after.bytes &&
            memcmp (diff->before.data, diff->after.data, diff->after.bytes) == 0) {
            return;
        }
    }
    char name[NAME_BYTES];
    s_name (kind, after, name);
    diff->fn (diff->context, name, diff->after.data, diff->after.bytes);
}

static const void *s_item (const s_kind_t *kind, s_list_t list, size_t place)
{
    return (const char *) list.items + place * kind->item_bytes;
}

// Advance *place through the ordered list to the counterpart of `item`. NULL if there is none.
static const void *s_seek (const s_kind_t *kind, s_list_t list, size_t *place, const void *item)
{
    for (; *place < list.count; ++*place) {
        int order = s_compare (kind, s_item (kind, list, *place), item);
        if (order >= 0) {
            return order == 0 ? s_item (kind, list, (*place)++) : NULL;
        }
    }
    return NULL;
}

// Removals come first, so that a full array has space for what is added.
static void s_diff_list (s_diff_t *diff, const s_kind_t *kind, s_list_t before, s_list_t after)
{
    for (size_t i = 0, place = 0; i < before.count; i++) {
        if (!s_seek (kind, after, &place, s_item (kind, before, i))) {
            char name[NAME_BYTES];
            s_name (kind, s_item (kind, before, i), name);
            diff->fn (diff->context, name, NULL, 0);
        }
    }
    for (size_t i = 0, place = 0; i < after.count; i++) {
        const void *item = s_item (kind, after, i);
        s_diff_item (diff, kind, s_seek (kind, before, &place, item), item);
    }
}

// An edition never changes, so its content, which may be large, need not be compared.
static void s_diff_rules (s_diff_t *diff, const cluster_access_t *before,
                          const cluster_access_t *after)
{
    if (before->group == after->group && before->index == after->index) {
        return;
    }
    if (after->index == 0) {
        diff->fn (diff->context, s_rules.prefix, NULL, 0);
    } else {
        s_diff_item (diff, &s_rules, NULL, after);
    }
}

void cluster_wire_diff (const cluster_catalog_t *before, const cluster_catalog_t *after,
                        cluster_record_fn *fn, void *context)
{
    s_diff_t diff = {.fn = fn, .context = context};
    s_diff_item (&diff, &s_head, before, after);
    s_diff_rules (&diff, &before->rules, &after->rules);
    s_diff_list (&diff, &s_nodes, (s_list_t){before->nodes, before->nodes_count},
                 (s_list_t){after->nodes, after->nodes_count});
    s_diff_list (&diff, &s_groups, (s_list_t){before->groups, before->groups_count},
                 (s_list_t){after->groups, after->groups_count});
    s_diff_list (&diff, &s_mounts, (s_list_t){before->mounts, before->mounts_count},
                 (s_list_t){after->mounts, after->mounts_count});
    s_diff_list (&diff, &s_plans, (s_list_t){before->plans, before->plans_count},
                 (s_list_t){after->plans, after->plans_count});
    dt_buffer_deinit (&diff.before);
    dt_buffer_deinit (&diff.after);
}

// A record that is being applied.
typedef struct {
    const char *name;
    uint64_t id;             // The number in the name.
    bool is_removed;         // If so, the cursor is not used.
    msgpack_cursor_t cursor; // At the part.
    uint32_t unknown;        // Elements that follow the part.
} s_record_t;

// Whether the whole value was sound, and the item that was read from it belongs under its name.
static bool s_finish (s_record_t *record, const s_kind_t *kind, const void *item)
{
    cluster_wire_leave (&record->cursor, record->unknown);
    return msgpack_cursor_finished (&record->cursor) && s_has_name (kind, item, record->name);
}

static bool s_apply_head (cluster_catalog_t *self, s_record_t *record)
{
    dt_buffer_t empty = {0};
    if (record->is_removed) {
        s_write_head (&(cluster_catalog_t){0}, &empty);
        msgpack_cursor_init (&record->cursor, empty.data, empty.bytes);
    }
    cluster_catalog_t draft = *self;
    cluster_wire_read_head (&draft, &record->cursor);
    bool is_sound = s_finish (record, &s_head, &draft);
    if (is_sound) {
        *self = draft;
    }
    dt_buffer_deinit (&empty);
    return is_sound;
}

static bool s_apply_rules (cluster_catalog_t *self, s_record_t *record)
{
    cluster_access_t rules = {0};
    if (!record->is_removed) {
        cluster_wire_read_rules (&rules, &record->cursor);
        if (!s_finish (record, &s_rules, &rules)) {
            return false;
        }
    }
    cluster_access_copy (&self->rules, &rules);
    return true;
}

static bool s_apply_node (cluster_catalog_t *self, s_record_t *record)
{
    uint32_t id = (uint32_t) record->id;
    if (record->is_removed) {
        cluster_catalog_drop_node (self, id);
        return true;
    }
    cluster_node_t *slot = cluster_catalog_node (self, id);
    cluster_node_t node = slot ? *slot : (cluster_node_t){0};
    cluster_wire_read_node (&node, &record->cursor);
    slot = s_finish (record, &s_nodes, &node) ? cluster_catalog_put_node (self, id) : NULL;
    if (slot) {
        *slot = node;
    }
    return slot != NULL;
}

static bool s_apply_group (cluster_catalog_t *self, s_record_t *record)
{
    uint32_t id = (uint32_t) record->id;
    if (record->is_removed) {
        cluster_catalog_drop_group (self, id);
        return true;
    }
    cluster_group_t *slot = cluster_catalog_group (self, id);
    cluster_group_t group = slot ? *slot : (cluster_group_t){0};
    cluster_wire_read_group (&group, &record->cursor);
    slot = s_finish (record, &s_groups, &group) ? cluster_catalog_put_group (self, id) : NULL;
    if (slot) {
        *slot = group;
    }
    return slot != NULL;
}

static bool s_apply_mount (cluster_catalog_t *self, s_record_t *record)
{
    if (record->is_removed) {
        for (size_t i = 0; i < self->mounts_count; i++) {
            const cluster_mount_t *mount = &self->mounts[i];
            if (mount->parent == record->id && s_has_name (&s_mounts, mount, record->name)) {
                cluster_catalog_drop_mount (self, mount->parent, mount->path, mount->path_bytes);
                break;
            }
        }
        return true;
    }
    cluster_mount_t mount, *slot = NULL;
    cluster_wire_read_mount (&mount, &record->cursor);
    if (s_finish (record, &s_mounts, &mount)) {
        slot = cluster_catalog_put_mount (self, mount.parent, mount.path, mount.path_bytes);
    }
    if (slot) {
        slot->group = mount.group;
    }
    return slot != NULL;
}

static bool s_apply_plan (cluster_catalog_t *self, s_record_t *record)
{
    if (record->is_removed) {
        cluster_catalog_drop_plan (self, record->id);
        return true;
    }
    cluster_plan_t plan;
    cluster_wire_read_plan (&plan, &record->cursor);
    cluster_plan_t *slot =
        s_finish (record, &s_plans, &plan) ? cluster_catalog_put_plan (self, plan.id) : NULL;
    if (slot) {
        *slot = plan;
    }
    return slot != NULL;
}

static const struct {
    const s_kind_t *kind;
    uint64_t id_max; // 0 if its name has no number.
    bool (*apply) (cluster_catalog_t *self, s_record_t *record);
} s_handlers[] = {
    {&s_head, 0, s_apply_head},
    {&s_rules, 0, s_apply_rules},
    {&s_nodes, UINT32_MAX, s_apply_node},
    {&s_groups, UINT32_MAX, s_apply_group},
    {&s_mounts, UINT32_MAX, s_apply_mount},
    {&s_plans, UINT64_MAX, s_apply_plan},
};

// Read the number that follows the prefix of a name. Each id has only one spelling.
static bool s_parse_id (const s_kind_t *kind, const char *text, uint64_t id_max, uint64_t *id)
{
    bool is_mount = kind == &s_mounts;
    return (is_mount || *text != '0') && dt_quantity_digits (&text, id_max, id) == 0 &&
           *text == (is_mount ? '-' : '\0');
}

int cluster_wire_apply (cluster_catalog_t *self, const char *name, const void *value, size_t bytes)
{
    for (size_t i = 0; i < sizeof s_handlers / sizeof *s_handlers; i++) {
        const s_kind_t *kind = s_handlers[i].kind;
        const uint64_t id_max = s_handlers[i].id_max;
        const size_t length = strlen (kind->prefix);
        if (strncmp (name, kind->prefix, id_max ? length : length + 1) != 0) {
            continue;
        }
        s_record_t record = {.name = name, .is_removed = value == NULL};
        if (id_max && !s_parse_id (kind, name + length, id_max, &record.id)) {
            return DT_ERR_MALFORMED;
        }
        if (value) {
            msgpack_cursor_init (&record.cursor, value, bytes);
            record.unknown = cluster_wire_enter (&record.cursor, 2);
            int rc = cluster_wire_read_format (&record.cursor);
            if (rc != 0) {
                return rc;
            }
        }
        return s_handlers[i].apply (self, &record) ? 0 : DT_ERR_MALFORMED;
    }
    return 0; // A later version may store more kinds of records.
}
