#include "dtkv/cluster/crossing/migrator_pace.h"

enum {
    PAGE_BYTES_MIN = 256 * 1024, // Applying such a page takes about a millisecond.
    NEAR_RESTS = 5,              // Clients get this many times as long as a page took.
    DISTANT_RESTS = 2,           // The same for a distant target: most of that time was the link's.
    DISTANT_NS = 10000000,       // A shorter latency of the target is ignored.
    // A page that took long has waited for a group or a node, and has not kept clients waiting.
    REST_NS_MAX = 1000000000,
};

migrator_pace_t migrator_pace (void)
{
    return (migrator_pace_t){.piece = dt_piece (MIGRATOR_PAGE_BYTES_MAX), .latency_ns = INT64_MAX};
}

void migrator_pace_note_step (migrator_pace_t *self, int64_t took_ns)
{
    if (took_ns < self->latency_ns) {
        self->latency_ns = took_ns < DISTANT_NS ? 0 : took_ns;
    }
}

void migrator_pace_note_page (migrator_pace_t *self, size_t bytes, int64_t took_ns)
{
    self->latency_ns = took_ns < self->latency_ns ? took_ns : self->latency_ns;
    dt_piece_note (&self->piece, bytes, took_ns - self->latency_ns);
}

size_t migrator_pace_page_bytes (const migrator_pace_t *self)
{
    const size_t wanted = self->is_hurried ? MIGRATOR_PAGE_BYTES_MAX : PAGE_BYTES_MIN;
    return wanted < self->piece.bytes ? wanted : self->piece.bytes;
}

int64_t migrator_pace_rest (migrator_pace_t *self, int64_t took_ns)
{
    const int64_t rests = self->latency_ns > 0 ? DISTANT_RESTS : NEAR_RESTS;
    const int64_t rest_ns = rests * (took_ns - self->latency_ns) - self->latency_ns;
    if (rest_ns < 0) {
        self->is_hurried = true;
        return 0;
    }
    return rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX;
}
