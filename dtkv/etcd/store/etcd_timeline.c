#include "dtkv/etcd/store/etcd_timeline.h"

enum { S_SAMPLES_PER_SPAN = ETCD_TIMELINE_SAMPLES - 4 }; // So a full ring covers the span.

void etcd_timeline_note (etcd_timeline_t *self, int64_t now_ms, uint64_t revision)
{
    const int64_t last_ms = self->ring[(self->count - 1) % ETCD_TIMELINE_SAMPLES].time_ms;
    if (revision > 0 &&
        (self->count == 0 || now_ms - last_ms > self->span_ms / S_SAMPLES_PER_SPAN)) {
        self->ring[self->count % ETCD_TIMELINE_SAMPLES].time_ms = now_ms;
        self->ring[self->count % ETCD_TIMELINE_SAMPLES].revision = revision;
        self->count++;
    }
}

uint64_t etcd_timeline_past (const etcd_timeline_t *self, int64_t now_ms)
{
    for (uint64_t back = 1; back <= self->count && back <= ETCD_TIMELINE_SAMPLES; back++) {
        const uint64_t at = (self->count - back) % ETCD_TIMELINE_SAMPLES;
        if (now_ms - self->ring[at].time_ms >= self->span_ms) {
            return self->ring[at].revision;
        }
    }
    return 0;
}

uint64_t etcd_timeline_recent_after (const etcd_timeline_t *self, int64_t now_ms)
{
    const uint64_t past = etcd_timeline_past (self, now_ms);
    return past > 0 ? past : self->count > 0 ? self->ring[0].revision : UINT64_MAX;
}
