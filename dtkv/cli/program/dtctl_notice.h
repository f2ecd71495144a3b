// dtctl_notice - reports a problem that lasts, without repeating it at every attempt.

#ifndef DTCTL_NOTICE_H
#define DTCTL_NOTICE_H

#include <stdbool.h>
#include <stdint.h>

// A zeroed notice has no problem.
typedef struct {
    char text[2048];  // What was reported last; empty if the problem is over.
    uint64_t said_ms; // When that was.
} dtctl_notice_t;

// Complain, unless the same text was reported within the last minute.
void dtctl_notice (dtctl_notice_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// End the problem. Returns whether there was one.
bool dtctl_notice_clear (dtctl_notice_t *self);

#endif // DTCTL_NOTICE_H
