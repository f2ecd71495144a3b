#include "transport/protocol/protocol_histogram.h"

#include <inttypes.h>

#include "transport/protocol/protocol_hello.h"

// From 125 us to 8.192 s. Each bound is twice the one before, and from 1 ms on they are etcd's.
enum { FIRST_BOUND_NS = 125000, BOUNDS = 17 };

void protocol_histogram_add (dt_buffer_t *pairs, const char *name, const dt_histogram_t *histogram)
{
    uint64_t bounds_ns[BOUNDS], counts[BOUNDS];
    for (int i = 0; i < BOUNDS; i++) {
        bounds_ns[i] = (uint64_t) FIRST_BOUND_NS << i;
    }
    const uint64_t count = dt_histogram_below (histogram, bounds_ns, counts, BOUNDS);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%" PRIu64 " %" PRIu64, count, dt_histogram_get (&histogram->sum));
    for (int i = 0; i < BOUNDS; i++) {
        dt_buffer_printf (&text, " %" PRIu64 ":%" PRIu64, bounds_ns[i], counts[i]);
    }
    dt_buffer_append (&text, "", 1);
    protocol_status_add_text (pairs, name, (const char *) text.data);
    dt_buffer_deinit (&text);
}

// Read `before`, unless it is 0, and then a number.
static bool s_number (const char **at, const char *end, char before, uint64_t *number)
{
    if (before && (*at == end || *(*at)++ != before)) {
        return false;
    }
    const char *start = *at;
    for (*number = 0; *at < end && **at >= '0' && **at <= '9'; ++*at) {
        if (__builtin_mul_overflow (*number, 10, number) ||
            __builtin_add_overflow (*number, **at - '0', number)) {
            return false;
        }
    }
    return *at > start;
}

bool protocol_histogram_read (protocol_histogram_t *self, const void *text, size_t bytes)
{
    if (bytes == 0) {
        return false;
    }
    const char *at = text, *end = at + bytes;
    bool good = s_number (&at, end, 0, &self->count) && s_number (&at, end, ' ', &self->sum_ns);
    for (self->bounds = 0; good && at < end; self->bounds++) {
        good = self->bounds < PROTOCOL_HISTOGRAM_BOUNDS_MAX &&
               s_number (&at, end, ' ', &self->bounds_ns[self->bounds]) &&
               s_number (&at, end, ':', &self->counts[self->bounds]);
    }
    return good;
}
