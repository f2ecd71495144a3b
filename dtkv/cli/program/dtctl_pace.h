// dtctl_pace - when render or exec acts on a change: after the burst has ended, and then after a random
// delay, so that the instances on many machines do not act together.

#ifndef DTCTL_PACE_H
#define DTCTL_PACE_H

#include "dtkv/cli/dtctl.h"

typedef struct {
    uint64_t settle_ms, settle_max_ms, stagger_ms; // The flags of these names.
    bool is_waiting;                               // A change has not been acted on.
    uint64_t first_ms, last_ms;                    // When the first and the last such change came.
    uint64_t due_ms;                               // When to act. 0 until the burst has ended.
} dtctl_pace_t;

// Read the flags, which are refused unless the command `follows` changes. Returns 0, or an exit code
// after complaining.
int dtctl_pace_init (dtctl_pace_t *self, dtctl_t *ctl, bool follows);

// Say whether there is a new change. True: act now on all changes so far.
bool dtctl_pace_is_due (dtctl_pace_t *self, bool changed, uint64_t now_ms);

// How long the caller may sleep before it asks again; at most `most_ms`.
static inline int dtctl_pace_wait_ms (const dtctl_pace_t *self, uint64_t now_ms, int most_ms)
{
    const uint64_t settled_ms = self->last_ms + self->settle_ms;
    const uint64_t latest_ms = self->first_ms + self->settle_max_ms;
    const uint64_t next_ms = self->due_ms             ? self->due_ms
                             : settled_ms < latest_ms ? settled_ms
                                                      : latest_ms;
    if (!self->is_waiting || next_ms >= now_ms + (uint64_t) most_ms) {
        return most_ms;
    }
    return next_ms > now_ms ? (int) (next_ms - now_ms) : 0;
}

#endif // DTCTL_PACE_H
