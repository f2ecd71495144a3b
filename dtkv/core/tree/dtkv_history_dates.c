#include "dtkv/core/tree/dtkv_history_dates.h"

typedef struct {
    uint64_t first, index; // The first and the last entry of this millisecond.
    uint64_t wall_ms;
} s_date_t;

static size_t s_count (const dtkv_history_dates_t *self)
{
    return self->dates.bytes / sizeof (s_date_t);
}

static const s_date_t *s_at (const dtkv_history_dates_t *self, size_t place)
{
    return (const s_date_t *) self->dates.data + place;
}

void dtkv_history_dates_deinit (dtkv_history_dates_t *self)
{
    dt_buffer_deinit (&self->dates);
    *self = (dtkv_history_dates_t){0};
}

void dtkv_history_dates_add (dtkv_history_dates_t *self, uint64_t index, uint64_t wall_ms)
{
    // The new date replaces those of the same millisecond, and those from before the clock went back.
    s_date_t date = {index, index, wall_ms};
    while (s_count (self) > self->dropped && s_at (self, s_count (self) - 1)->wall_ms >= wall_ms) {
        const s_date_t *last = s_at (self, s_count (self) - 1);
        date.first = last->wall_ms == wall_ms ? last->first : date.first;
        self->dates.bytes -= sizeof (s_date_t);
    }
    dt_buffer_append (&self->dates, &date, sizeof date);
}

void dtkv_history_dates_trim (dtkv_history_dates_t *self, uint64_t floor)
{
    while (self->dropped < s_count (self) && s_at (self, self->dropped)->index <= floor) {
        self->dropped++;
    }
    const size_t left = s_count (self) - self->dropped;
    if (self->dropped > left) {
        dt_buffer_t kept = {0};
        dt_buffer_append (&kept, s_at (self, self->dropped), left * sizeof (s_date_t));
        dtkv_history_dates_deinit (self);
        self->dates = kept;
    }
}

void dtkv_history_dates_limit (dtkv_history_dates_t *self, size_t count_max)
{
    if (s_count (self) - self->dropped > count_max) {
        dtkv_history_dates_trim (self, s_at (self, s_count (self) - count_max - 1)->index);
        self->is_cut = true;
    }
}

uint64_t dtkv_history_dates_find (const dtkv_history_dates_t *self, uint64_t wall_ms)
{
    size_t low = self->dropped;
    size_t high = s_count (self);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s_at (self, middle)->wall_ms > wall_ms) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low > self->dropped ? s_at (self, low - 1)->index : 0;
}

// The place of the first date whose last entry is at or after an index.
static size_t s_place (const dtkv_history_dates_t *self, uint64_t index)
{
    size_t low = self->dropped;
    size_t high = s_count (self);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s_at (self, middle)->index >= index) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

uint64_t dtkv_history_dates_time_of (const dtkv_history_dates_t *self, uint64_t index)
{
    const size_t at = s_place (self, index);
    return at < s_count (self) && s_at (self, at)->first <= index ? s_at (self, at)->wall_ms : 0;
}

uint64_t dtkv_history_dates_latest (const dtkv_history_dates_t *self, uint64_t index)
{
    const uint64_t own_ms = dtkv_history_dates_time_of (self, index);
    const size_t at = s_place (self, index);
    return own_ms != 0 || at == self->dropped ? own_ms : s_at (self, at - 1)->wall_ms;
}

uint64_t dtkv_history_dates_first (const dtkv_history_dates_t *self)
{
    return self->dropped < s_count (self) ? s_at (self, self->dropped)->first : 0;
}
