#include "dtkv/etcd/store/etcd_writes.h"

#include "dtkv/etcd/rpc/etcd_message.h"

// Its bounds stand one behind the other in `names`.
typedef struct {
    size_t at, from_bytes, to_bytes;
    bool to_end;
} s_span_t;

// A place between names: before this one, or behind all.
typedef struct {
    dt_bytes_t name;
    bool end;
} s_edge_t;

static int s_compare (s_edge_t a, s_edge_t b)
{
    if (a.end || b.end) {
        return a.end - b.end;
    }
    return etcd_binary_compare (etcd_binary (a.name), etcd_binary (b.name));
}

void etcd_writes_deinit (etcd_writes_t *self)
{
    dt_buffer_deinit (&self->spans);
    dt_buffer_deinit (&self->names);
    self->count = 0;
}

void etcd_writes_add (etcd_writes_t *self, const dt_range_t *range)
{
    if (s_compare ((s_edge_t){.name = range->from}, (s_edge_t){range->to, range->to_end}) >= 0) {
        return;
    }
    const s_span_t span = {self->names.bytes, range->from.bytes, range->to.bytes, range->to_end};
    dt_buffer_append (&self->spans, &span, sizeof span);
    dt_buffer_append (&self->names, range->from.data, range->from.bytes);
    dt_buffer_append (&self->names, range->to.data, range->to.bytes);
    self->count++;
}

// Does who reads the range come to one edge before the other?
static bool s_is_first (const dt_range_t *range, s_edge_t one, s_edge_t other)
{
    return range->reverse ? s_compare (one, other) > 0 : s_compare (one, other) < 0;
}

// Is an edge still ahead of who begins to read the range? Then that ends there at the latest.
static bool s_stop_at (dt_range_t *range, s_edge_t edge)
{
    const s_edge_t low = {.name = range->from};
    const s_edge_t high = {range->to, range->to_end};
    if (!s_is_first (range, range->reverse ? high : low, edge)) {
        return false;
    }
    if (range->reverse && s_is_first (range, edge, low)) {
        range->from = edge.name;
    } else if (!range->reverse && s_is_first (range, edge, high)) {
        range->to = edge.name;
        range->to_end = false;
    }
    return true;
}

bool etcd_writes_narrow (const etcd_writes_t *self, size_t earlier, dt_range_t *range)
{
    if (earlier == self->count) {
        return false;
    }
    const s_span_t *spans = (const s_span_t *) self->spans.data;
    size_t first = self->count; // that has the names with which the range begins
    for (size_t i = 0; i < self->count; i++) {
        const uint8_t *from = self->names.data + spans[i].at;
        const s_edge_t low = {.name = dt_bytes (from, spans[i].from_bytes)};
        const s_edge_t high = {dt_bytes (from + spans[i].from_bytes, spans[i].to_bytes),
                               spans[i].to_end};
        if (s_stop_at (range, low) != s_stop_at (range, high) && i < first) {
            first = i;
        }
    }
    return first >= earlier && first < self->count;
}
