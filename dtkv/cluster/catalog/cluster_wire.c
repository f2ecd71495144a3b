// A whole catalog:
//
//     [ format, head, [ node ... ], [ group ... ], [ mount ... ], [ plan ... ], reconciler,
//       rules ? ]
//
// The lists are in the catalog's order, without repeats. cluster_wire_parts.h describes the parts.
//
// The value of a named record is [ format, part ], with the part in its private form. Ids in names
// are decimal. A mount is named by its parent and the hash of its path, because a path may be longer
// than a name and may contain any byte.

#include "dtkv/cluster/catalog/cluster_wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_quantity.h"
#include "dtkv/cluster/catalog/cluster_wire_parts.h"

enum { ELEMENTS = 7, NAME_BYTES = 48 };

// The kinds of parts. Those from NODE on are in the catalog's arrays.
typedef enum { HEAD, RULES, NODE, GROUP, MOUNT, PLAN, KINDS } s_kind_t;

static const struct {
    const char *prefix; // Of the names of its records.
    uint64_t id_max;    // 0 if its name has no number.
    size_t item_bytes;
    cluster_wire_part_fn *part;
} s_kinds[KINDS] = {
    [HEAD] = {"head", 0, sizeof (cluster_catalog_t), cluster_wire_head},
    [RULES] = {"rules", 0, sizeof (cluster_access_t), cluster_wire_rules},
    [NODE] = {"node.", UINT32_MAX, sizeof (cluster_node_t), cluster_wire_node},
    [GROUP] = {"group.", UINT32_MAX, sizeof (cluster_group_t), cluster_wire_group},
    [MOUNT] = {"mount.", UINT32_MAX, sizeof (cluster_mount_t), cluster_wire_mount},
    [PLAN] = {"plan.", UINT64_MAX, sizeof (cluster_plan_t), cluster_wire_plan},
};

// An item that is being read.
typedef union {
    cluster_access_t rules;
    cluster_node_t node;
    cluster_group_t group;
    cluster_mount_t mount;
    cluster_plan_t plan;
} s_item_t;

// One of the catalog's arrays.
typedef struct {
    s_kind_t kind;
    void *items;
    size_t count;
} s_list_t;

static s_list_t s_list (const cluster_catalog_t *self, s_kind_t kind)
{
    return kind == NODE    ? (s_list_t){kind, self->nodes, self->nodes_count}
           : kind == GROUP ? (s_list_t){kind, self->groups, self->groups_count}
           : kind == MOUNT ? (s_list_t){kind, self->mounts, self->mounts_count}
                           : (s_list_t){kind, self->plans, self->plans_count};
}

static void *s_at (s_list_t list, size_t place)
{
    return (char *) list.items + place * s_kinds[list.kind].item_bytes;
}

// The number in the name of an item of an array.
static uint64_t s_id (s_kind_t kind, const void *item)
{
    return kind == NODE    ? ((const cluster_node_t *) item)->id
           : kind == GROUP ? ((const cluster_group_t *) item)->id
           : kind == MOUNT ? ((const cluster_mount_t *) item)->parent
                           : ((const cluster_plan_t *) item)->id;
}

// Enter an item into its array, or replace it there. Returns its place; NULL if the array is full.
static void *s_put (cluster_catalog_t *self, s_kind_t kind, const s_item_t *item)
{
    if (kind == MOUNT) {
        cluster_mount_t *mount = cluster_catalog_put_mount (
            self, item->mount.parent, item->mount.path, item->mount.path_bytes);
        if (mount) {
            mount->group = item->mount.group;
        }
        return mount;
    }
    void *slot = kind == NODE    ? (void *) cluster_catalog_put_node (self, item->node.id)
                 : kind == GROUP ? (void *) cluster_catalog_put_group (self, item->group.id)
                                 : (void *) cluster_catalog_put_plan (self, item->plan.id);
    return slot ? memcpy (slot, item, s_kinds[kind].item_bytes) : NULL;
}

static int s_read_format (msgpack_cursor_t *cursor)
{
    const uint64_t format = msgpack_cursor_uint (cursor);
    if (format == 0) {
        return DT_ERR_MALFORMED;
    }
    return format > CLUSTER_CATALOG_FORMAT ? DT_ERR_NEWER_FORMAT : 0;
}

static void s_write_part (s_kind_t kind, const void *item, cluster_wire_form_t form,
                          dt_buffer_t *out)
{
    s_kinds[kind].part (msgpack_writing (out), (void *) item, form);
}

void cluster_wire_write (const cluster_catalog_t *self, cluster_wire_form_t form, dt_buffer_t *out)
{
    const bool has_rules = self->rules.index != 0;
    msgpack_write_array (out, ELEMENTS + has_rules);
    msgpack_write_uint (out, CLUSTER_CATALOG_FORMAT);
    s_write_part (HEAD, self, form, out);
    for (s_kind_t kind = NODE; kind < KINDS; kind++) {
        const s_list_t list = s_list (self, kind);
        msgpack_write_array (out, (uint32_t) list.count);
        for (size_t i = 0; i < list.count; i++) {
            s_write_part (kind, s_at (list, i), form, out);
        }
    }
    msgpack_write_uint (out, form == CLUSTER_WIRE_OBSERVED ? self->reconciler : 0);
    if (has_rules) {
        s_write_part (RULES, &self->rules, form, out);
    }
}

// An item that does not land in a new last place is out of order, a repeat, or over the limit.
// Refusing it also keeps reading linear in time.
static void s_read_list (cluster_catalog_t *self, s_kind_t kind, msgpack_codec_t codec)
{
    const uint32_t count = msgpack_cursor_array (codec.in);
    for (uint32_t i = 0; i < count && codec.in->rc == 0; i++) {
        s_item_t item;
        memset (&item, 0, s_kinds[kind].item_bytes);
        s_kinds[kind].part (codec, &item, CLUSTER_WIRE_PRIVATE);
        const void *slot = kind == MOUNT || s_id (kind, &item) ? s_put (self, kind, &item) : NULL;
        msgpack_codec_require (codec, slot && slot == s_at (s_list (self, kind), i));
    }
}

int cluster_wire_read (cluster_catalog_t *self, const void *data, size_t bytes)
{
    cluster_catalog_deinit (self);
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    // The format is judged first, because a newer one may have fewer elements.
    uint32_t rest = msgpack_codec_enter (codec, 1, 0);
    int rc = s_read_format (codec.in);
    if (rc != 0 || !msgpack_codec_take (&rest, ELEMENTS - 1)) {
        return rc != 0 ? rc : DT_ERR_MALFORMED;
    }
    cluster_wire_head (codec, self, CLUSTER_WIRE_PRIVATE);
    for (s_kind_t kind = NODE; kind < KINDS; kind++) {
        s_read_list (self, kind, codec);
    }
    msgpack_codec_u32 (codec, &self->reconciler);
    if (msgpack_cursor_kind (codec.in) == MSGPACK_KIND_ARRAY && msgpack_codec_take (&rest, 1)) {
        cluster_access_t rules = {0};
        cluster_wire_rules (codec, &rules, CLUSTER_WIRE_PRIVATE);
        cluster_access_copy (&self->rules, &rules);
    }
    rc = msgpack_codec_finish (codec, rest);
    if (rc != 0) {
        cluster_catalog_deinit (self);
    }
    return rc;
}

static void s_name (s_kind_t kind, const void *item, char name[NAME_BYTES])
{
    const char *prefix = s_kinds[kind].prefix;
    if (kind < NODE) {
        snprintf (name, NAME_BYTES, "%s", prefix);
    } else if (kind == MOUNT) {
        const cluster_mount_t *mount = item;
        snprintf (name, NAME_BYTES, "%s%" PRIu32 "-%016" PRIx64, prefix, mount->parent,
                  dt_hash64 (mount->path, mount->path_bytes, 0));
    } else {
        snprintf (name, NAME_BYTES, "%s%" PRIu64, prefix, s_id (kind, item));
    }
}

static bool s_has_name (s_kind_t kind, const void *item, const char *name)
{
    char own[NAME_BYTES];
    s_name (kind, item, own);
    return strcmp (own, name) == 0;
}

static int s_compare (s_kind_t kind, const void *item, const void *other)
{
    if (kind == MOUNT) {
        return cluster_mount_compare (item, other);
    }
    const uint64_t id = s_id (kind, item), other_id = s_id (kind, other);
    return (id > other_id) - (id < other_id);
}

typedef struct {
    cluster_record_fn *fn;
    void *context;
    dt_buffer_t before; // The old value of the record in hand.
    dt_buffer_t after;  // Its new value.
} s_diff_t;

static void s_encode (s_kind_t kind, const void *item, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, CLUSTER_CATALOG_FORMAT);
    s_write_part (kind, item, CLUSTER_WIRE_PRIVATE, out);
}

// Comparing the encodings means that no list of the replicated fields has to be kept up to date.
static void s_diff_item (s_diff_t *diff, s_kind_t kind, const void *before, const void *after)
{
    if (before && memcmp (before, after, s_kinds[kind].item_bytes) == 0) {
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

// Advance *place through the ordered list to the counterpart of `item`. NULL if there is none.
static const void *s_seek (s_list_t list, size_t *place, const void *item)
{
    for (; *place < list.count; ++*place) {
        int order = s_compare (list.kind, s_at (list, *place), item);
        if (order >= 0) {
            return order == 0 ? s_at (list, (*place)++) : NULL;
        }
    }
    return NULL;
}

// Removals come first, so that a full array has space for what is added.
static void s_diff_list (s_diff_t *diff, s_list_t before, s_list_t after)
{
    for (size_t i = 0, place = 0; i < before.count; i++) {
        if (!s_seek (after, &place, s_at (before, i))) {
            char name[NAME_BYTES];
            s_name (before.kind, s_at (before, i), name);
            diff->fn (diff->context, name, NULL, 0);
        }
    }
    for (size_t i = 0, place = 0; i < after.count; i++) {
        s_diff_item (diff, after.kind, s_seek (before, &place, s_at (after, i)), s_at (after, i));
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
        diff->fn (diff->context, s_kinds[RULES].prefix, NULL, 0);
    } else {
        s_diff_item (diff, RULES, NULL, after);
    }
}

void cluster_wire_diff (const cluster_catalog_t *before, const cluster_catalog_t *after,
                        cluster_record_fn *fn, void *context)
{
    s_diff_t diff = {.fn = fn, .context = context};
    s_diff_item (&diff, HEAD, before, after);
    s_diff_rules (&diff, &before->rules, &after->rules);
    for (s_kind_t kind = NODE; kind < KINDS; kind++) {
        s_diff_list (&diff, s_list (before, kind), s_list (after, kind));
    }
    dt_buffer_deinit (&diff.before);
    dt_buffer_deinit (&diff.after);
}

// A record that is being applied.
typedef struct {
    s_kind_t kind;
    const char *name;
    uint64_t id; // The number in the name.
} s_record_t;

// Read a record's value over `item`. It is malformed if it does not belong under its name.
static int s_read_value (const s_record_t *record, const void *value, size_t bytes, void *item)
{
    const msgpack_codec_t codec = MSGPACK_READING (value, bytes);
    const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
    const int rc = s_read_format (codec.in);
    if (rc != 0) {
        return rc;
    }
    s_kinds[record->kind].part (codec, item, CLUSTER_WIRE_PRIVATE);
    const bool is_sound =
        msgpack_codec_finish (codec, rest) == 0 && s_has_name (record->kind, item, record->name);
    return is_sound ? 0 : DT_ERR_MALFORMED;
}

static int s_store (cluster_catalog_t *self, const s_record_t *record, const void *value,
                    size_t bytes)
{
    if (record->kind == HEAD) {
        cluster_catalog_t draft = *self;
        const int rc = s_read_value (record, value, bytes, &draft);
        if (rc == 0) {
            *self = draft;
        }
        return rc;
    }
    // Nodes and groups have observed fields, which stay.
    const uint32_t id = (uint32_t) record->id;
    const void *known = record->kind == NODE    ? (void *) cluster_catalog_node (self, id)
                        : record->kind == GROUP ? (void *) cluster_catalog_group (self, id)
                                                : NULL;
    s_item_t item;
    memset (&item, 0, sizeof item);
    if (known) {
        memcpy (&item, known, s_kinds[record->kind].item_bytes);
    }
    const int rc = s_read_value (record, value, bytes, &item);
    if (rc == 0 && record->kind == RULES) {
        cluster_access_copy (&self->rules, &item.rules);
    } else if (rc == 0 && !s_put (self, record->kind, &item)) {
        return DT_ERR_MALFORMED;
    }
    return rc;
}

static void s_remove_mount (cluster_catalog_t *self, const s_record_t *record)
{
    for (size_t i = 0; i < self->mounts_count; i++) {
        const cluster_mount_t *mount = &self->mounts[i];
        if (mount->parent == record->id && s_has_name (MOUNT, mount, record->name)) {
            cluster_catalog_drop_mount (self, mount->parent, mount->path, mount->path_bytes);
            return;
        }
    }
}

static int s_remove (cluster_catalog_t *self, const s_record_t *record)
{
    int rc = 0;
    if (record->kind == HEAD) {
        dt_buffer_t empty = {0};
        s_encode (HEAD, &(cluster_catalog_t){0}, &empty);
        rc = s_store (self, record, empty.data, empty.bytes);
        dt_buffer_deinit (&empty);
    } else if (record->kind == RULES) {
        cluster_access_copy (&self->rules, &(cluster_access_t){0});
    } else if (record->kind == NODE) {
        cluster_catalog_drop_node (self, (uint32_t) record->id);
    } else if (record->kind == GROUP) {
        cluster_catalog_drop_group (self, (uint32_t) record->id);
    } else if (record->kind == MOUNT) {
        s_remove_mount (self, record);
    } else {
        cluster_catalog_drop_plan (self, record->id);
    }
    return rc;
}

// Read the number that follows the prefix of a name. Each id has only one spelling.
static bool s_parse_id (s_kind_t kind, const char *text, uint64_t *id)
{
    return (kind == MOUNT || *text != '0') &&
           dt_quantity_digits (&text, s_kinds[kind].id_max, id) == 0 &&
           *text == (kind == MOUNT ? '-' : '\0');
}

int cluster_wire_apply (cluster_catalog_t *self, const char *name, const void *value, size_t bytes)
{
    for (s_kind_t kind = HEAD; kind < KINDS; kind++) {
        const bool has_id = kind >= NODE;
        const size_t length = strlen (s_kinds[kind].prefix);
        if (strncmp (name, s_kinds[kind].prefix, has_id ? length : length + 1) != 0) {
            continue;
        }
        s_record_t record = {.kind = kind, .name = name};
        if (has_id && !s_parse_id (kind, name + length, &record.id)) {
            return DT_ERR_MALFORMED;
        }
        return value ? s_store (self, &record, value, bytes) : s_remove (self, &record);
    }
    return 0; // A later version may store more kinds of records.
}
