// etcd_timeline - remembers which revision was current a fixed time ago. It does no I/O.
//
// It keeps about sixty samples, so its answer may be older than asked for by a sixtieth of that time, or
// by the time between two notes. The answer is never younger.

#ifndef ETCD_TIMELINE_H
#define ETCD_TIMELINE_H

#include <stdint.h>

enum { ETCD_TIMELINE_SAMPLES = 64 };

// Set `span_ms`, and zero the rest.
typedef struct {
    int64_t span_ms; // How far back it looks.
    uint64_t count;  // Of all samples so far. The newest ones are in the ring.
    struct {
        int64_t time_ms;
        uint64_t revision;
    } ring[ETCD_TIMELINE_SAMPLES];
} etcd_timeline_t;

// The store has reached this revision by now. Revision 0 means "not known", and is ignored.
void etcd_timeline_note (etcd_timeline_t *self, int64_t now_ms, uint64_t revision);

// A revision that the store had reached `span_ms` ago; 0 if the first note is younger than that.
uint64_t etcd_timeline_past (const etcd_timeline_t *self, int64_t now_ms);

// Like etcd_timeline_past, but falls back to the first note. Every higher revision is thus more recent
// than about `span_ms`. UINT64_MAX before the first note.
uint64_t etcd_timeline_recent_after (const etcd_timeline_t *self, int64_t now_ms);

#endif // ETCD_TIMELINE_H
