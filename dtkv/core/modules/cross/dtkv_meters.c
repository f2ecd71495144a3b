// A reading is a run of the quota's group and path, and for keys and then for bytes: how many the part
// adds, how many it frees, and how many were left.

#include "dtkv/core/modules/cross/dtkv_meters.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "raft/session/dtkv_helpers.h"

enum { METERS_MAX = 64, KEYS = 0, BYTES = 1, UNITS = 2 };

typedef struct {
    uint32_t group; // In which the quota is set.
    msgpack_slice_t path;
    struct {
        uint64_t added, freed, left;
    } of[UNITS];
} s_reading_t;

typedef struct {
    const dtkv_quota_t *quota;
    dtkv_used_t own, all; // The usage before the part, in this group and in all of them.
    dtkv_used_t others;   // What the other parts add.
} s_meter_t;

void dtkv_meters_deinit (dtkv_meters_t *self)
{
    dt_buffer_deinit (&self->items);
}

static s_meter_t *s_meters (const dtkv_meters_t *self, size_t *count)
{
    *count = self->items.bytes / sizeof (s_meter_t);
    dt_assert (*count <= METERS_MAX);
    return (s_meter_t *) (void *) self->items.data;
}

static const s_meter_t *s_find (const dtkv_meters_t *self, const dtkv_quota_t *quota)
{
    size_t count;
    const s_meter_t *meters = s_meters (self, &count);
    for (size_t at = 0; at < count; at++) {
        if (meters[at].quota == quota) {
            return &meters[at];
        }
    }
    return NULL;
}

static s_reading_t s_name (const dtkv_meters_t *self, const dtkv_quota_t *quota)
{
    const dtkv_remote_t *bound = quota->bound;
    return bound ? (s_reading_t){.group = bound->home, .path = bound->quota_path}
                 : (s_reading_t){.group = self->group, .path = {quota->path, quota->path_bytes}};
}

static int s_compare (const void *one, const void *other)
{
    const s_reading_t *a = one, *b = other;
    return a->group != b->group ? (a->group > b->group) - (a->group < b->group)
                                : dtkv_slice_compare (a->path, b->path);
}

static bool s_next (msgpack_cursor_t *cursor, s_reading_t *reading)
{
    reading->group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    reading->path = msgpack_cursor_bytes (cursor);
    for (int unit = 0; unit < UNITS; unit++) {
        reading->of[unit].added = msgpack_cursor_uint (cursor);
        reading->of[unit].freed = msgpack_cursor_uint (cursor);
        reading->of[unit].left = msgpack_cursor_uint (cursor);
    }
    return cursor->rc == 0;
}

static void s_on_path (void *context, const dtkv_place_t *place)
{
    dtkv_meters_t *self = context;
    const dtkv_tree_t *tree = self->tree;
    const dtkv_quota_t *quota =
        dtkv_quotas_above (tree->quotas, place->path.data, place->path.bytes);
    for (; quota && self->items.bytes < METERS_MAX * sizeof (s_meter_t); quota = quota->above) {
        if (quota->spans && !s_find (self, quota)) {
            const s_meter_t meter = {.quota = quota,
                                     .own = dtkv_tree_used (tree, quota->path, quota->path_bytes),
                                     .all = dtkv_quota_used (quota, tree)};
            dt_buffer_append (&self->items, &meter, sizeof meter);
        }
    }
}

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_on_path (context, place);
    if (place->operation == PROTOCOL_PATCH) {
        dtkv_definition (PROTOCOL_PATCH)->list_changes (*place->request, s_on_path, context);
    }
}

void dtkv_meters_start (dtkv_meters_t *self, uint16_t operation, const dtkv_request_t *request,
                        msgpack_slice_t others)
{
    dt_assert (self->tree);
    dt_buffer_clear (&self->items);
    if (self->tree->quotas->spans) {
        dtkv_visit (operation, request, &DTKV_LIMITS_WIDEST, s_on_place, self);
    }
    size_t count;
    s_meter_t *meters = s_meters (self, &count);
    msgpack_cursor_t cursor = dtkv_cursor_of (others.data, others.bytes);
    for (s_reading_t other; count > 0 && s_next (&cursor, &other);) {
        for (size_t at = 0; at < count; at++) {
            const s_reading_t name = s_name (self, meters[at].quota);
            if (s_compare (&name, &other) == 0) {
                meters[at].others.keys += other.of[KEYS].added;
                meters[at].others.bytes += other.of[BYTES].added;
            }
        }
    }
}

dtkv_used_t dtkv_meters_count (const dtkv_meters_t *self, const dtkv_quota_t *quota,
                               dtkv_used_t used)
{
    const s_meter_t *meter = self ? s_find (self, quota) : NULL;
    if (!meter || self->is_strict) {
        return meter ? dtkv_used_add (used, meter->others) : used;
    }
    const dtkv_used_t elsewhere = dtkv_quota_elsewhere (quota, self->tree);
    return (dtkv_used_t){dtkv_left (used.keys, elsewhere.keys),
                         dtkv_left (used.bytes, elsewhere.bytes), used.disk};
}

static void s_write_change (dt_buffer_t *readings, uint64_t before, uint64_t after)
{
    msgpack_write_uint (readings, dtkv_left (after, before));
    msgpack_write_uint (readings, dtkv_left (before, after));
}

void dtkv_meters_read (const dtkv_meters_t *self, dtkv_growth_t margin, dt_buffer_t *readings)
{
    size_t count;
    const s_meter_t *meters = s_meters (self, &count);
    for (size_t at = 0; at < count; at++) {
        const s_meter_t *meter = &meters[at];
        const dtkv_quota_t *quota = meter->quota;
        const s_reading_t name = s_name (self, quota);
        const dtkv_used_t own = dtkv_tree_used (self->tree, quota->path, quota->path_bytes);
        msgpack_write_uint (readings, name.group);
        msgpack_write_bin (readings, name.path.data, (uint32_t) name.path.bytes);
        s_write_change (readings, meter->own.keys, own.keys);
        msgpack_write_uint (readings,
                            dtkv_left (quota->limits.keys_max, meter->all.keys + margin.keys));
        s_write_change (readings, meter->own.bytes, own.bytes);
        msgpack_write_uint (readings,
                            dtkv_left (quota->limits.bytes_max, meter->all.bytes + margin.bytes));
    }
}

void dtkv_meters_collect (const dtkv_split_t *split, const dtkv_vote_t *votes, size_t parts,
                          const uint8_t *outcome, size_t except, dt_buffer_t *readings)
{
    dt_assert (parts <= DTKV_PARTS_MAX);
    for (size_t part = 0; part < parts; part++) {
        if (part != except && votes[part].readings.bytes > 0 &&
            dtkv_split_role (split, (uint8_t) part, outcome) == DTKV_PART_WRITES) {
            dt_buffer_append (readings, votes[part].readings.data, votes[part].readings.bytes);
        }
    }
}

// What is left goes by the groups that grow, as it would if each of them were written alone.
static bool s_fits (const s_reading_t *readings, size_t count, int unit)
{
    uint64_t added = 0, freed = 0, left = UINT64_MAX;
    for (const s_reading_t *reading = readings; reading < readings + count; reading++) {
        dt_assert (s_compare (reading, readings) == 0);
        added += reading->of[unit].added;
        freed += reading->of[unit].freed;
        left = reading->of[unit].added > 0 ? dtkv_least (left, reading->of[unit].left) : left;
    }
    return dtkv_left (added, freed) <= left;
}

bool dtkv_meters_fit (msgpack_slice_t readings)
{
    dt_buffer_t all = {0};
    msgpack_cursor_t cursor = dtkv_cursor_of (readings.data, readings.bytes);
    for (s_reading_t reading; readings.bytes > 0 && s_next (&cursor, &reading);) {
        dt_buffer_append (&all, &reading, sizeof reading);
    }
    s_reading_t *items = (s_reading_t *) (void *) all.data;
    const size_t count = all.bytes / sizeof *items;
    if (count > 0) {
        qsort (items, count, sizeof *items, s_compare);
    }
    bool fits = true;
    for (size_t first = 0, end = 0; fits && first < count; first = end) {
        while (end < count && s_compare (&items[first], &items[end]) == 0) {
            end++;
        }
        fits =
            s_fits (&items[first], end - first, KEYS) && s_fits (&items[first], end - first, BYTES);
    }
    dt_buffer_deinit (&all);
    return fits;
}
