#include "dtkv/core/ops/dtkv_reach.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_definition.h"

typedef struct {
    dtkv_reach_fn *fn;
    void *context;
} s_reaching_t;

static msgpack_slice_t s_path (const dtkv_place_t *place)
{
    return (msgpack_slice_t){place->path.data, place->path.bytes};
}

static bool s_is_below (msgpack_slice_t path, msgpack_slice_t top)
{
    return dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

static void s_on_item (void *context, const dtkv_place_t *item)
{
    const s_reaching_t *self = context;
    if (item->path.bytes > 0) {
        self->fn (self->context, s_path (item), item->operation == PROTOCOL_REMOVE);
    }
}

// Outside a transaction, the client asks each group by itself.
static bool s_lists_subtree (const dtkv_place_t *place)
{
    return place->is_inside && dtkv_reach_lists_subtree (place->operation, place->flags);
}

bool dtkv_reach_spares_directory (const dtkv_place_t *place)
{
    if (place->operation == PROTOCOL_COMPARE_AND_SET) { // A directory has no value to compare.
        return !place->request->only_removes ||
               place->request->cas.condition == DTKV_CONDITION_VALUE;
    }
    return place->operation == PROTOCOL_MKDIR_TEMP && !(place->flags & PROTOCOL_FLAG_CONVERT);
}

void dtkv_reach (const dtkv_place_t *place, dtkv_reach_fn *fn, void *context)
{
    const uint16_t operation = place->operation;
    const bool is_removal = operation == PROTOCOL_REMOVE || operation == PROTOCOL_BATCH_REMOVE;
    const bool is_source = operation == PROTOCOL_MOVE && !place->creates;
    if (s_lists_subtree (place) ||
        (operation == PROTOCOL_PATCH && place->request->patch.has_digest)) {
        fn (context, s_path (place), true);
    } else if (operation == PROTOCOL_PATCH && !place->request->patch.is_conditional) {
        dtkv_definition (operation)->list_changes (*place->request, s_on_item,
                                                   &(s_reaching_t){fn, context});
    } else if (place->path.bytes > 0 && (is_removal || is_source)) { // The root cannot go.
        fn (context, s_path (place), is_source || (place->flags & PROTOCOL_FLAG_RECURSIVE));
    }
}

// The position of the first mount point above or at a path, or below it. *end is the one after the last.
static size_t s_reached (const dtkv_mounts_t *mounts, msgpack_slice_t path, bool is_subtree,
                         size_t *end)
{
    const dtkv_mount_t *above = dtkv_mounts_node_above (mounts, path.data, path.bytes);
    const size_t first = above ? dtkv_mounts_before (mounts, above->path, above->path_bytes)
                               : dtkv_mounts_before (mounts, path.data, path.bytes);
    *end = above        ? first + 1
           : is_subtree ? dtkv_by_path_end (&mounts->items, path.data, path.bytes)
                        : first;
    dt_assert (first <= *end);
    dt_assert (!above || dtkv_mounts_at (mounts, first) == above);
    return first;
}

typedef struct {
    const dtkv_mounts_t *mounts;
    const dtkv_mount_t *found;
    bool passes_marks; // A mark makes a write fail anyway, so its search ends there.
} s_search_t;

static void s_search (void *context, msgpack_slice_t path, bool is_subtree)
{
    s_search_t *self = context;
    size_t end;
    size_t first = s_reached (self->mounts, path, is_subtree, &end);
    while (self->passes_marks && first < end && dtkv_mounts_at (self->mounts, first)->group == 0) {
        first++;
    }
    if (first < end && dtkv_mounts_at (self->mounts, first)->group != 0) {
        self->found = dtkv_mounts_at (self->mounts, first);
    }
}

const dtkv_mount_t *dtkv_reach_mount (const dtkv_mounts_t *mounts, const dtkv_place_t *place)
{
    s_search_t search = {mounts, NULL, s_lists_subtree (place)};
    if ((search.passes_marks ||
         dtkv_operation_has (place->operation, DTKV_UPROOTS | DTKV_REACHES_BELOW)) &&
        dtkv_mounts_below (mounts, place->path.data, place->path.bytes)) {
        dtkv_reach (place, s_search, &search);
    }
    return search.found;
}

// --- routes ----------------------------------------------------------------------------------------

static int s_compare (const void *one, const void *other)
{
    const dtkv_hop_t *a = one, *b = other;
    const int order = dtkv_path_compare (a->path.data, a->path.bytes, b->path.data, b->path.bytes);
    return order != 0 ? order : (a->group > b->group) - (a->group < b->group);
}

static const dtkv_hop_t *s_climb (const dtkv_hop_t *hop, msgpack_slice_t path)
{
    while (hop && !s_is_below (path, hop->path)) {
        hop = hop->above;
    }
    return hop;
}

bool dtkv_routes_init (dtkv_routes_t *self, msgpack_slice_t run)
{
    dt_buffer_t hops = {0};
    msgpack_cursor_t cursor = dtkv_cursor_of (run.data, run.bytes);
    while (msgpack_cursor_left (&cursor) > 0 && cursor.rc == 0) {
        dtkv_hop_t hop = {.path = msgpack_cursor_bytes (&cursor)};
        hop.group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        dtkv_require (&cursor, hop.path.bytes > 0 && hop.group != 0);
        dt_buffer_append (&hops, &hop, sizeof hop);
    }
    *self = (dtkv_routes_t){.hops = (dtkv_hop_t *) (void *) hops.data};
    const size_t count = cursor.rc == 0 ? hops.bytes / sizeof *self->hops : 0;
    if (count > 0) {
        qsort (self->hops, count, sizeof *self->hops, s_compare);
    }
    for (size_t i = 0; i < count; i++) {
        const dtkv_hop_t *last = self->count > 0 ? &self->hops[self->count - 1] : NULL;
        dtkv_hop_t hop = self->hops[i];
        if (!last || dtkv_slice_compare (last->path, hop.path) != 0) {
            hop.above = s_climb (last, hop.path);
            dt_assert (!hop.above || hop.above->path.bytes < hop.path.bytes);
            self->hops[self->count++] = hop;
        }
    }
    return cursor.rc == 0 && self->count <= DTKV_ROUTES_MAX;
}

void dtkv_routes_deinit (dtkv_routes_t *self)
{
    free (self->hops);
    *self = (dtkv_routes_t){0};
}

// How many routes come before a path, or are at it.
static size_t s_through (const dtkv_routes_t *self, msgpack_slice_t path)
{
    size_t low = 0;
    for (size_t high = self->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (s_compare (&self->hops[middle], &(dtkv_hop_t){path, UINT32_MAX, NULL}) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const dtkv_hop_t *dtkv_routes_above (const dtkv_routes_t *self, msgpack_slice_t path)
{
    const size_t end = s_through (self, path);
    return end > 0 ? s_climb (&self->hops[end - 1], path) : NULL;
}

size_t dtkv_routes_within (const dtkv_routes_t *self, msgpack_slice_t path, bool is_subtree,
                           size_t *end)
{
    *end = s_through (self, path);
    const size_t first = *end - (*end > 0 && s_is_below (self->hops[*end - 1].path, path));
    dt_assert (first == *end || self->hops[first].path.bytes == path.bytes);
    while (is_subtree && *end < self->count && s_is_below (self->hops[*end].path, path)) {
        ++*end;
    }
    return first;
}

bool dtkv_routes_have (const dtkv_routes_t *self, const dtkv_mount_t *mount)
{
    const dtkv_hop_t *hop =
        dtkv_routes_above (self, (msgpack_slice_t){mount->path, mount->path_bytes});
    return hop && hop->path.bytes == mount->path_bytes && hop->group == mount->group;
}

typedef struct {
    const dtkv_routes_t *routes;
    const dtkv_mounts_t *mounts;
    size_t home_bytes; // A route that is no longer than this has led here.
    dt_buffer_t *list;
} s_correcting_t;

// The coordinator learns the rest at its next attempt.
static bool s_is_full (const dt_buffer_t *list)
{
    return list->bytes > 1024 * 1024;
}

static void s_correct (void *context, msgpack_slice_t path, bool is_subtree)
{
    const s_correcting_t *self = context;
    size_t end;
    for (size_t at = dtkv_routes_within (self->routes, path, is_subtree, &end); at < end; at++) {
        const msgpack_slice_t route = self->routes->hops[at].path;
        const dtkv_mount_t *mount = dtkv_mounts_above (self->mounts, route.data, route.bytes);
        if (route.bytes > self->home_bytes && (!mount || mount->group == 0) &&
            !s_is_full (self->list)) {
            msgpack_write_bin (self->list, route.data, (uint32_t) route.bytes);
            msgpack_write_uint (self->list, 0);
        }
    }
    for (size_t at = s_reached (self->mounts, path, is_subtree, &end);
         at < end && !s_is_full (self->list); at++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (self->mounts, at);
        if (mount->group != 0 && !dtkv_routes_have (self->routes, mount)) {
            msgpack_write_bin (self->list, mount->path, mount->path_bytes);
            msgpack_write_uint (self->list, mount->group);
        }
    }
}

void dtkv_routes_correct (const dtkv_routes_t *self, const dtkv_mounts_t *mounts,
                          const dtkv_place_t *place, dt_buffer_t *list)
{
    dtkv_reach (place, s_correct, &(s_correcting_t){self, mounts, place->home_bytes, list});
}

// --- conditions on ranges --------------------------------------------------------------------------

// Whether a child of a directory that is in a range is a mount point.
static bool s_has_mounted_child (const dtkv_tree_t *tree, msgpack_slice_t path,
                                 const dtkv_range_t *range)
{
    const dt_ranked_t *mounts = &tree->mounts.items;
    const size_t end = dtkv_by_path_end (mounts, path.data, path.bytes);
    for (size_t at = dtkv_by_path_through (mounts, path.data, path.bytes, NULL); at < end;) {
        const dtkv_mount_t *mount = dt_ranked_at (mounts, at);
        const msgpack_slice_t name =
            dtkv_child_name (path.bytes, (msgpack_slice_t){mount->path, mount->path_bytes});
        const size_t child_bytes = (size_t) (name.data + name.bytes - mount->path);
        dt_assert (child_bytes <= mount->path_bytes);
        if (child_bytes == mount->path_bytes && dtkv_range_has (range, name.data, name.bytes)) {
            return true;
        }
        at = dtkv_by_path_end (mounts, mount->path, child_bytes);
        raft_pacer_charge (tree->pacer, DTKV_COST_LISTED_NS);
    }
    return false;
}

int dtkv_reach_judge_range (const dtkv_tree_t *tree, const dtkv_compare_t *condition, bool *holds,
                            dt_buffer_t *why)
{
    // A mount point has the version and the owner of a directory.
    if (!tree->has_shares || tree->mounts.count == 0 || condition->what == DTKV_WHAT_VERSION ||
        condition->what == DTKV_WHAT_OWNER ||
        !s_has_mounted_child (tree, condition->path, &condition->range)) {
        return 0;
    }
    *holds = false; // A directory has no value.
    return condition->what == DTKV_WHAT_VALUE
               ? 0
               : dtkv_refuse (
                     why, DTKV_MOUNT_POINT,
                     "the range of a condition includes a mounted directory, whose indexes "
                     "belong to another group; give that directory a condition of its own");
}
