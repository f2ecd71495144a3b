// log_progress - long writes go in parts, so that a throttled disk can be told from a stalled one.

#ifndef LOG_PROGRESS_H
#define LOG_PROGRESS_H

#include <stdint.h>

typedef struct {
    int64_t part_ns;                  // A part should take no longer. 0: flushes are not divided.
    void (*on_part) (void *argument); // A part is on the disk. May be NULL.
    void *argument;
} log_progress_t;

static inline void log_progress_tell (const log_progress_t *self)
{
    if (self->on_part) {
        self->on_part (self->argument);
    }
}

#endif // LOG_PROGRESS_H
