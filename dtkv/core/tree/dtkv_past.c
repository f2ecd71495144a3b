#include "dtkv/core/tree/dtkv_past.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_event_order.h"
#include "raft/session/dtkv_cost.h"

enum { AHEAD = 8 }; // This many events are on their way into the cache.

static void s_clear (dtkv_past_t *self)
{
    dt_buffer_deinit (&self->path);
    free (self->changed);
    *self = (dtkv_past_t){0};
}

void dtkv_pasts_deinit (dtkv_pasts_t *self)
{
    for (int i = 0; i < 2 * DTKV_PASTS; i++) {
        s_clear (&self->pasts[i]);
    }
    dtkv_moments_walks_deinit (&self->walks);
}

void dtkv_pasts_forget (dtkv_pasts_t *self, uint64_t floor)
{
    if (__builtin_expect (self->oldest >= floor || self->questions == 0, 1)) {
        return;
    }
    self->oldest = UINT64_MAX;
    for (int i = 0; i < 2 * DTKV_PASTS; i++) {
        dtkv_past_t *past = &self->pasts[i];
        if (past->index < floor) {
            s_clear (past);
        } else if (past->index < self->oldest) {
            self->oldest = past->index;
        }
    }
}

// --- what is new in the history ------------------------------------------------------------------

// Is it about a child of the directory, or about the directory itself?
static bool s_concerns (const dtkv_past_t *self, const dtkv_event_t *event, bool *itself)
{
    size_t top = self->path.bytes;
    if (self->is_subtree) {
        *itself = false;
        return dtkv_path_is_below (event->path, event->path_bytes, self->path.data, top);
    }
    if (event->path_bytes < top || (top && memcmp (event->path, self->path.data, top) != 0)) {
        return false;
    }
    *itself = event->path_bytes == top;
    if (*itself || (top && event->path[top] != '.')) {
        return *itself;
    }
    size_t skip = top ? top + 1 : 0;
    return !memchr (event->path + skip, '.', event->path_bytes - skip);
}

static int s_compare_paths (const dtkv_event_t *a, const dtkv_event_t *b)
{
    return dtkv_path_compare (a->path, a->path_bytes, b->path, b->path_bytes);
}

// The first item from `low` on whose path comes after the event's. It is usually near.
static size_t s_seek (const dtkv_past_t *self, size_t low, const dtkv_event_t *event)
{
    size_t high = low;
    for (size_t step = 1;
         high < self->count && s_compare_paths (self->changed[high].first, event) <= 0; step *= 2) {
        low = high + 1;
        high += step;
    }
    high = high < self->count ? high : self->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s_compare_paths (self->changed[middle].first, event) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

// A child that is not among the changed ones yet, and the one before which it belongs.
typedef struct {
    dtkv_changed_t changed;
    size_t place;
} s_added_t;

// Put children in, from the last one back: what stands before the first of them stays where it is.
static void s_insert (dtkv_past_t *self, const s_added_t *added, size_t count)
{
    size_t end = self->count;
    self->count += count;
    if (self->count > self->room) {
        self->room = self->count + self->count / 2;
        self->changed = dt_realloc (self->changed, self->room * sizeof *self->changed);
    }
    for (; count > 0; count--) {
        const size_t place = added[count - 1].place;
        memmove (self->changed + place + count, self->changed + place,
                 (end - place) * sizeof *self->changed);
        self->changed[place + count - 1] = added[count - 1].changed;
        end = place;
    }
}

// Take in new events, which are in order of name and time.
static void s_merge (dtkv_past_t *self, const dtkv_sorted_t *events, size_t count,
                     raft_pacer_t *pacer)
{
    s_added_t *added = dt_malloc (count * sizeof *added);
    size_t added_count = 0;
    for (size_t i = 0, end, place = 0; i < count; i = end) {
        if (i + AHEAD < count) {
            __builtin_prefetch (events[i + AHEAD].event);
        }
        end = self->is_subtree ? i + 1 : dtkv_events_path_end (events, count, i);
        const dtkv_event_t *first = events[i].event;
        const bool is_there = events[end - 1].event->after_bytes > 0;
        place = s_seek (self, place, first);
        if (!self->is_subtree && place > 0 &&
            s_compare_paths (self->changed[place - 1].first, first) == 0) {
            self->changed[place - 1].is_there = is_there;
        } else {
            added[added_count++] =
                (s_added_t){{first, first->before_bytes > 0, is_there, 0}, place};
        }
        raft_pacer_charge (pacer, DTKV_COST_VISIT_NS);
    }
    s_insert (self, added, added_count);
    free (added);
    int32_t lost = 0;
    for (size_t i = 0; !self->is_subtree && i < self->count; i++) {
        lost += self->changed[i].was_there - self->changed[i].is_there;
        self->changed[i].lost = lost;
    }
}

static void s_go_on (dtkv_past_t *self, const dtkv_history_t *history, uint64_t until,
                     raft_pacer_t *pacer)
{
    if (self->seen >= until) {
        return;
    }
    dtkv_sorted_t *events = dt_malloc ((until - self->seen) * sizeof *events);
    size_t count = 0;
    for (; self->seen < until; self->seen++) {
        const dtkv_event_t *event = dtkv_history_at (history, self->seen);
        bool itself;
        raft_pacer_charge (pacer, DTKV_COST_VISIT_NS);
        if (!s_concerns (self, event, &itself)) {
            continue;
        }
        if (itself) {
            self->itself = self->itself ? self->itself : event;
        } else {
            events[count++].event = event;
        }
    }
    if (count > 0) {
        dtkv_events_sort (events, count, pacer);
        s_merge (self, events, count, pacer);
    }
    free (events);
}

// --- from outside --------------------------------------------------------------------------------

// The length of the longest path that both are at or below.
static size_t s_common_bytes (const dt_buffer_t *top, const dtkv_path_t *path)
{
    size_t bytes = top->bytes;
    while (!dtkv_path_is_below (path->data, path->bytes, top->data, bytes)) {
        const uint8_t *dot = memrchr (top->data, '.', bytes);
        bytes = dot ? (size_t) (dot - top->data) : 0;
    }
    return bytes;
}

// The subtrees of one index share a past, which is widened to hold them all. So a reader that asks for
// many of them looks through the history only a few times.
static dtkv_past_t *s_find (dtkv_pasts_t *self, const dtkv_history_t *history,
                            const dtkv_path_t *path, uint64_t index, bool is_subtree)
{
    dt_assert (index >= history->floor);
    dtkv_past_t *pasts = self->pasts + (is_subtree ? DTKV_PASTS : 0);
    dtkv_past_t *found = NULL, *unused = pasts;
    for (dtkv_past_t *past = pasts; past < pasts + DTKV_PASTS && !found; past++) {
        const bool has_path =
            dtkv_bytes_compare (past->path.data, past->path.bytes, path->data, path->bytes) == 0;
        found = past->used > 0 && past->index == index && (is_subtree || has_path) ? past : NULL;
        unused = past->used < unused->used ? past : unused;
    }
    const size_t bytes = found ? s_common_bytes (&found->path, path) : path->bytes;
    if (!found || bytes < found->path.bytes) {
        found = found ? found : unused;
        s_clear (found);
        found->index = index;
        found->is_subtree = is_subtree;
        found->seen = dtkv_history_find (history, index);
        dt_buffer_append (&found->path, path->data, bytes);
        self->oldest = index < self->oldest ? index : self->oldest;
    }
    found->used = ++self->questions;
    return found;
}

const dtkv_past_t *dtkv_pasts_get (dtkv_pasts_t *self, const dtkv_history_t *history,
                                   const dtkv_path_t *path, uint64_t index, raft_pacer_t *pacer)
{
    dt_assert (index > 0);
    dtkv_past_t *past = s_find (self, history, path, index, false);
    s_go_on (past, history, history->next, pacer);
    return past;
}

// Where a search stops: at a path, after it, or after all that is below it.
typedef enum { STOP_AT, STOP_AFTER, STOP_BEYOND } s_stop_t;

static const dtkv_changed_t *s_search (dtkv_changes_t changes, msgpack_slice_t path, s_stop_t stop)
{
    while (changes.at < changes.end) {
        const dtkv_changed_t *middle = changes.at + (changes.end - changes.at) / 2;
        const msgpack_slice_t other = dtkv_event_path (middle->first);
        const int order = dtkv_path_compare (other.data, other.bytes, path.data, path.bytes);
        if (order < 0 || (order == 0 && stop != STOP_AT) ||
            (stop == STOP_BEYOND &&
             dtkv_path_is_below (other.data, other.bytes, path.data, path.bytes))) {
            changes.at = middle + 1;
        } else {
            changes.end = middle;
        }
    }
    return changes.at;
}

dtkv_changes_t dtkv_pasts_get_subtree (dtkv_pasts_t *self, const dtkv_history_t *history,
                                       const dtkv_path_t *path, uint64_t index, uint64_t until,
                                       raft_pacer_t *pacer)
{
    dtkv_past_t *past = s_find (self, history, path, index, true);
    s_go_on (past, history, until, pacer);
    const msgpack_slice_t top = {path->data, path->bytes};
    const dtkv_changes_t all = {past->changed, past->count ? past->changed + past->count : NULL};
    return (dtkv_changes_t){s_search (all, top, STOP_AT), s_search (all, top, STOP_BEYOND)};
}

void dtkv_changes_skip (dtkv_changes_t *self, msgpack_slice_t path)
{
    self->at = s_search (*self, path, STOP_AFTER);
}

msgpack_slice_t dtkv_past_name (const dtkv_past_t *self, const dtkv_changed_t *changed)
{
    size_t skip = self->path.bytes ? self->path.bytes + 1 : 0;
    return (msgpack_slice_t){changed->first->path + skip, changed->first->path_bytes - skip};
}

// The first changed child whose name is not below `name`.
static size_t s_lower_bound (const dtkv_past_t *self, msgpack_slice_t name)
{
    size_t low = 0;
    size_t high = self->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        msgpack_slice_t other = dtkv_past_name (self, &self->changed[middle]);
        if (dtkv_bytes_compare (other.data, other.bytes, name.data, name.bytes) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

int64_t dtkv_past_find (const dtkv_past_t *self, const dtkv_range_t *range, size_t *first,
                        size_t *end)
{
    *first = s_lower_bound (self, range->from);
    *end = range->to_end ? self->count : s_lower_bound (self, range->to);
    *end = *end < *first ? *first : *end;
    return (int64_t) (*end ? self->changed[*end - 1].lost : 0) -
           (*first ? self->changed[*first - 1].lost : 0);
}
