#include "dtkv/core/tree/dtkv_past.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

static void s_clear (dtkv_past_t *self)
{
    dt_buffer_deinit (&self->path);
    free (self->changed);
    *self = (dtkv_past_t){0};
}

void dtkv_pasts_deinit (dtkv_pasts_t *self)
{
    for (int i = 0; i < DTKV_PASTS; i++) {
        s_clear (&self->pasts[i]);
    }
}

void dtkv_pasts_forget (dtkv_pasts_t *self, uint64_t floor)
{
    if (__builtin_expect (self->oldest >= floor || self->questions == 0, 1)) {
        return;
    }
    self->oldest = UINT64_MAX;
    for (int i = 0; i < DTKV_PASTS; i++) {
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

// Below one directory whole paths compare as names do.
static int s_compare_paths (const dtkv_event_t *a, const dtkv_event_t *b)
{
    return dtkv_bytes_compare (a->path, a->path_bytes, b->path, b->path_bytes);
}

static int s_compare_changed (const void *a, const void *b)
{
    const dtkv_event_t *one = ((const dtkv_changed_t *) a)->first;
    const dtkv_event_t *other = ((const dtkv_changed_t *) b)->first;
    int order = s_compare_paths (one, other);
    return order ? order : (one->position > other->position) - (one->position < other->position);
}

static dtkv_changed_t *s_find (const dtkv_past_t *self, const dtkv_event_t *event)
{
    size_t low = 0;
    size_t high = self->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = s_compare_paths (event, self->changed[middle].first);
        if (order == 0) {
            return &self->changed[middle];
        }
        if (order > 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

// One for each child, of changes in order of name and time. Returns how many are left.
static size_t s_unite (dtkv_changed_t *changed, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept && s_compare_paths (changed[kept - 1].first, changed[i].first) == 0) {
            changed[kept - 1].last = changed[i].last;
        } else {
            changed[kept++] = changed[i];
        }
    }
    return kept;
}

// Put children in that are not there yet, from the last one back: what stands before the first of
// them stays where it is.
static void s_merge (dtkv_past_t *self, const dtkv_changed_t *added, size_t count)
{
    size_t from = self->count;
    size_t to = self->count + count;
    if (to > self->room) {
        self->room = to + to / 2;
        self->changed = dt_realloc (self->changed, self->room * sizeof *self->changed);
    }
    self->count = to;
    while (count > 0) {
        bool old =
            from > 0 && s_compare_paths (self->changed[from - 1].first, added[count - 1].first) > 0;
        self->changed[--to] = old ? self->changed[--from] : added[--count];
    }
}

static void s_go_on (dtkv_past_t *self, const dtkv_history_t *history)
{
    dt_buffer_t buffer = {0};
    for (; self->seen < history->next; self->seen++) {
        const dtkv_event_t *event = dtkv_history_at (history, self->seen);
        bool itself;
        if (!s_concerns (self, event, &itself)) {
            continue;
        }
        if (itself) {
            self->itself = self->itself ? self->itself : event;
            continue;
        }
        dtkv_changed_t *known = s_find (self, event);
        if (known) {
            known->last = event;
        } else {
            const dtkv_changed_t changed = {event, event};
            dt_buffer_append (&buffer, &changed, sizeof changed);
        }
    }
    if (buffer.bytes > 0) {
        dtkv_changed_t *added = (dtkv_changed_t *) (void *) buffer.data;
        size_t count = buffer.bytes / sizeof *added;
        qsort (added, count, sizeof *added, s_compare_changed);
        s_merge (self, added, s_unite (added, count));
    }
    dt_buffer_deinit (&buffer);
}

// --- from outside --------------------------------------------------------------------------------

const dtkv_past_t *dtkv_pasts_get (dtkv_pasts_t *self, const dtkv_history_t *history,
                                   const dtkv_path_t *path, uint64_t index)
{
    dt_assert (index > 0);
    dt_assert (index >= history->floor);
    dtkv_past_t *found = NULL;
    dtkv_past_t *unused = &self->pasts[0];
    for (int i = 0; i < DTKV_PASTS && !found; i++) {
        dtkv_past_t *past = &self->pasts[i];
        if (past->index == index && past->path.bytes == path->bytes &&
            (path->bytes == 0 || memcmp (past->path.data, path->data, path->bytes) == 0)) {
            found = past;
        }
        unused = past->used < unused->used ? past : unused;
    }
    if (!found) {
        found = unused;
        s_clear (found);
        found->index = index;
        found->seen = dtkv_history_find (history, index);
        dt_buffer_append (&found->path, path->data, path->bytes);
        self->oldest = index < self->oldest ? index : self->oldest;
    }
    found->used = ++self->questions;
    s_go_on (found, history);
    return found;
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
    int64_t more = 0;
    *first = s_lower_bound (self, range->from);
    *end = range->to_end ? self->count : s_lower_bound (self, range->to);
    *end = *end < *first ? *first : *end;
    for (size_t i = *first; i < *end; i++) {
        more += self->changed[i].first->before_bytes > 0;
        more -= self->changed[i].last->after_bytes > 0;
    }
    return more;
}
