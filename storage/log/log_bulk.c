#include "storage/log/log_bulk.h"

enum {
    CREDIT_ON = 16,       // The log is in bulk from this credit on, in units of large_bytes.
    CREDIT_MAX = 32,      // The credit is capped, so that a change of workload is noticed soon.
    SMALL_SERIES_MIN = 4, // So few small flushes between large ones are not worth any zeros.
    FILL_AHEAD = 8,       // Bytes filled for each byte that the series has written so far.
    QUICK_NS = 1500000,   // A flush that takes less shows a quick disk,
    QUICK_FLUSHES = 256,  // for so many flushes, which a busy thread may notice late.
};

void log_bulk_note_time (log_bulk_t *self, int64_t taken_ns)
{
    self->quick_left =
        taken_ns < QUICK_NS ? QUICK_FLUSHES : self->quick_left - (self->quick_left > 0);
}

void log_bulk_note (log_bulk_t *self, uint64_t bytes, uint64_t mute_bytes)
{
    const uint64_t large = self->large_bytes;
    self->small_flushes = bytes < large ? self->small_flushes + 1 : 0;
    self->small_bytes = bytes < large ? self->small_bytes + bytes : 0;
    const uint64_t saved_bytes = self->quick_left > 0 ? bytes : mute_bytes;
    if (saved_bytes >= large) {
        const uint64_t credit = self->credit_bytes + saved_bytes;
        self->credit_bytes = credit < CREDIT_MAX * large ? credit : CREDIT_MAX * large;
    } else {
        self->credit_bytes = self->credit_bytes > large ? self->credit_bytes - large : 0;
    }
}

bool log_bulk_is_on (const log_bulk_t *self)
{
    return self->credit_bytes >= CREDIT_ON * self->large_bytes;
}

uint64_t log_bulk_fill_bytes (const log_bulk_t *self)
{
    return self->small_flushes < SMALL_SERIES_MIN ? 0 : FILL_AHEAD * self->small_bytes;
}
