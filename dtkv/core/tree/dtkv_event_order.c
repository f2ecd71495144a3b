#include "dtkv/core/tree/dtkv_event_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_path.h"

// A key has the next KEY_BYTES of a path, filled up with zeros. Its lowest byte says how many bytes the
// path has left, or GOES_ON if those are more than the key holds.
enum { KEY_BYTES = 7, GOES_ON = KEY_BYTES + 1 };

enum {
    RADIX_ITEMS_MIN = 48, // Fewer items are sorted by insertion.
    AHEAD = 8,            // This many events are on their way into the cache.
    MOVE_NS = 4,          // The cost of one item in one pass.
};

// Items that still have to be sorted. Their paths begin with the same `shared` bytes.
typedef struct {
    dtkv_sorted_t *items;
    size_t count;
    size_t shared;
} s_group_t;

static const dtkv_event_t *s_fetch (const s_group_t *group, size_t i, raft_pacer_t *pacer)
{
    if (i + AHEAD < group->count) {
        __builtin_prefetch (group->items[i + AHEAD].event);
    }
    raft_pacer_charge (pacer, DTKV_COST_VISIT_NS);
    return group->items[i].event;
}

// Skip all further bytes that the paths have in common.
static void s_extend_shared (s_group_t *group, raft_pacer_t *pacer)
{
    const dtkv_event_t *first = group->items[0].event;
    const size_t from = group->shared;
    size_t end = first->path_bytes;
    for (size_t i = 1; i < group->count && end > from; i++) {
        const dtkv_event_t *event = s_fetch (group, i, pacer);
        end = event->path_bytes < end ? event->path_bytes : end;
        if (memcmp (first->path + from, event->path + from, end - from) != 0) {
            for (end = from; first->path[end] == event->path[end]; end++) {
            }
        }
    }
    group->shared = end;
}

static uint64_t s_key (const dtkv_event_t *event, size_t shared)
{
    const size_t left = event->path_bytes - shared;
    uint64_t key = 0;
    for (size_t i = 0; i < KEY_BYTES; i++) {
        key = key << 8 | (i < left ? dtkv_path_sort_byte (event->path[shared + i]) : 0);
    }
    return key << 8 | (left < GOES_ON ? left : GOES_ON);
}

static void s_sort_by_insertion (dtkv_sorted_t *items, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        const dtkv_sorted_t item = items[i];
        size_t to = i;
        for (; to > 0 && items[to - 1].key > item.key; to--) {
            items[to] = items[to - 1];
        }
        items[to] = item;
    }
}

// One pass for each byte in which the keys differ, from the lowest one.
static void s_sort_by_radix (const s_group_t *group, uint64_t differing, dtkv_sorted_t *spare,
                             raft_pacer_t *pacer)
{
    dtkv_sorted_t *from = group->items;
    for (unsigned shift = 0; shift < 64; shift += 8) {
        if ((uint8_t) (differing >> shift) == 0) {
            continue;
        }
        size_t places[UINT8_MAX + 1] = {0};
        for (size_t i = 0; i < group->count; i++) {
            places[(uint8_t) (from[i].key >> shift)]++;
        }
        for (size_t byte = 0, before = 0; byte <= UINT8_MAX; byte++) {
            const size_t count = places[byte];
            places[byte] = before;
            before += count;
        }
        dtkv_sorted_t *to = from == spare ? group->items : spare;
        for (size_t i = 0; i < group->count; i++) {
            to[places[(uint8_t) (from[i].key >> shift)]++] = from[i];
        }
        from = to;
        raft_pacer_charge (pacer, group->count * MOVE_NS);
    }
    if (from == spare) {
        memcpy (group->items, spare, group->count * sizeof *spare);
    }
}

// Sort a group by its next bytes. The items that these do not tell apart are added to `groups`.
static void s_sort_group (s_group_t *group, dtkv_sorted_t *spare, dt_buffer_t *groups,
                          raft_pacer_t *pacer)
{
    dtkv_sorted_t *items = group->items;
    s_extend_shared (group, pacer);
    uint64_t differing = 0;
    for (size_t i = 0; i < group->count; i++) {
        items[i].key = s_key (s_fetch (group, i, pacer), group->shared);
        differing |= items[i].key ^ items[0].key;
    }
    if (group->count < RADIX_ITEMS_MIN) {
        s_sort_by_insertion (items, group->count);
    } else {
        s_sort_by_radix (group, differing, spare, pacer);
    }
    for (size_t first = 0, end; first < group->count; first = end) {
        const uint64_t key = items[first].key;
        items[first].key = 1;
        for (end = first + 1; end < group->count && items[end].key == key; end++) {
            items[end].key = 0;
        }
        if (end - first > 1 && (uint8_t) key == GOES_ON) {
            const s_group_t tied = {items + first, end - first, group->shared + KEY_BYTES};
            dt_buffer_append (groups, &tied, sizeof tied);
        }
    }
}

void dtkv_events_sort (dtkv_sorted_t *items, size_t count, raft_pacer_t *pacer)
{
    if (count == 0) {
        return;
    }
    dtkv_sorted_t *spare = dt_malloc (count * sizeof *spare);
    dt_buffer_t groups = {0};
    s_group_t group = {items, count, 0};
    s_sort_group (&group, spare, &groups, pacer);
    while (groups.bytes > 0) {
        groups.bytes -= sizeof group;
        memcpy (&group, groups.data + groups.bytes, sizeof group);
        s_sort_group (&group, spare, &groups, pacer);
    }
    dt_buffer_deinit (&groups);
    free (spare);
}
