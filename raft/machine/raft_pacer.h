// raft_pacer - lets a state machine interrupt one long request (docs/design/threads.md).
//
// The machine charges its work to the pacer while it goes, as an estimate that depends only on the
// keys and bytes that it has visited. The host looks at the clock now and then. When the slice is
// over, one of two things happens:
//
// - Usually the host lets the other fibers of its thread run, inside the call that charges. Nothing
//   uses the machine meanwhile, so the request continues as if nothing had happened.
// - A read that has set `wants_stop` sees `is_due` instead. It saves its progress in a
//   raft_suspended_t and returns, and the host may apply entries before it resumes the read.

#ifndef RAFT_PACER_H
#define RAFT_PACER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// Codes of a query, beside those of dt_machine.h.
enum {
    RAFT_READ_SUSPENDED = -2147483645, // It has not finished, and has appended nothing.
    RAFT_READ_OUTDATED = -2147483644,  // What it had read has changed, so it must start again.
};

enum { RAFT_PACER_REPORT_NS = 50 * 1000 }; // The host hears of work in amounts of this size.

typedef struct raft_suspended raft_suspended_t;
typedef struct raft_pacer raft_pacer_t;

// The progress of a read. It borrows the request's body and the machine's state, so the host
// destroys it before either of them goes.
struct raft_suspended {
    // Continue for a slice. Returns the read's code and fills the empty `reply`, or returns one of
    // the two codes above. Only after RAFT_READ_SUSPENDED may it be called again.
    int (*resume) (raft_suspended_t *self, dt_buffer_t *reply);
    void (*destroy) (raft_suspended_t *self);
};

struct raft_pacer {
    void (*report) (raft_pacer_t *self, uint64_t work_ns); // The host's function.
    uint64_t unreported_ns;                                // Work that the host has not heard of.
    bool may_suspend;            // Set by the host: this query may return RAFT_READ_SUSPENDED.
    bool wants_stop;             // Set by the machine while it runs a read that it can suspend.
    bool is_due;                 // Set by the host: that read should stop as soon as it can.
    raft_suspended_t *suspended; // Left here by a query that is suspended. The host takes it.
};

// All these functions accept NULL, which stands for a host that never interrupts.

// Report the work so far at once, because it may have taken far longer than its estimate.
static inline void raft_pacer_report (raft_pacer_t *self)
{
    if (self) {
        const uint64_t work_ns = self->unreported_ns;
        self->unreported_ns = 0;
        self->report (self, work_ns);
    }
}

static inline void raft_pacer_charge (raft_pacer_t *self, uint64_t work_ns)
{
    if (self && (self->unreported_ns += work_ns) >= RAFT_PACER_REPORT_NS) {
        raft_pacer_report (self);
    }
}

static inline bool raft_pacer_is_due (const raft_pacer_t *self)
{
    return self && self->is_due;
}

#endif // RAFT_PACER_H
