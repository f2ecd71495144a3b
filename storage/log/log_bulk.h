// log_bulk - decides from a log's recent flushes whether its files are filled with zeros.
//
// The part of a segment that the log has not reached must read as zeros wherever it is not known to
// be stale (log_sector.h). There are two ways to achieve that:
//
//   filled   Zeros are written. The disk writes every byte twice, but a flush changes no metadata.
//   cleared  The file system marks the blocks as unwritten (`clear` in vfs.h). Nothing is written
//            twice, but each flush also has to make a change of metadata durable.
//
// The change of metadata is cheap for a large flush and expensive for a small one. A log is *in
// bulk* while large flushes of long records dominate, and only then are its spares cleared. If
// small flushes follow in a segment that was cleared, the log fills the space just ahead of them.
// Short records need zeros only in new files, so they count only on a quick disk (docs/design/log.md).
// Recovery reads zeros in both cases, and need not know which way was taken. Pure: no I/O.

#ifndef LOG_BULK_H
#define LOG_BULK_H

#include <stdbool.h>
#include <stdint.h>

enum { LOG_BULK_LARGE_BYTES = 64 * 1024 };

typedef struct {
    uint64_t large_bytes;   // A flush of this size or more is large. Never 0.
    uint64_t credit_bytes;  // Large flushes add the zeros that they would save, others subtract.
    uint64_t small_flushes; // How many flushes there were since the last large one.
    uint64_t small_bytes;   // The total size of those flushes.
    uint32_t quick_left;    // For so many more flushes, the disk counts as quick.
} log_bulk_t;

// A flush has ended after this time.
void log_bulk_note_time (log_bulk_t *self, int64_t taken_ns);

// Count a flush of `bytes`, of which `mute_bytes` may leave mute sectors.
void log_bulk_note (log_bulk_t *self, uint64_t bytes, uint64_t mute_bytes);

// Whether the next spare should be cleared instead of filled.
bool log_bulk_is_on (const log_bulk_t *self);

// How many bytes to fill if the flush that was counted last goes to space that is only cleared. The
// result is 0 for a large flush and for the first few small ones, and grows with the series.
uint64_t log_bulk_fill_bytes (const log_bulk_t *self);

#endif // LOG_BULK_H
