// zmtp_budget - the memory that a port gives to large frames that have only partly arrived.
//
// A connection claims the whole size of such a frame before more of it is read, so a frame that
// has its memory can always be finished. A claim that does not fit waits its turn, and TCP holds the
// sender back meanwhile. Pure: no I/O and no clock.
//
//     none -> waiting -> granted -> none        (a claim may also be given up while it waits)

#ifndef ZMTP_BUDGET_H
#define ZMTP_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct zmtp_claim zmtp_claim_t;

// The claim of one connection. All zero: it has none.
struct zmtp_claim {
    size_t bytes;           // size of the frame
    bool waits;             // it is in the queue and has no memory yet
    int64_t granted_ns;     // when it got its memory
    zmtp_claim_t *next;     // in the queue
    zmtp_claim_t *previous; // in the queue
};

// Zero except for bytes_max at the start.
typedef struct {
    size_t bytes_max;    // limit of `bytes`; at least the size of the largest frame
    size_t bytes;        // sum of the granted claims
    zmtp_claim_t *first; // of the waiting claims, the oldest
    zmtp_claim_t *last;  // and the newest
} zmtp_budget_t;

// Whether a claim of this size would be granted at once.
bool zmtp_budget_has_room (const zmtp_budget_t *self, size_t bytes);

// Queue a claim for a connection that has none. Call zmtp_budget_grant afterwards.
void zmtp_budget_claim (zmtp_budget_t *self, zmtp_claim_t *claim, size_t bytes);

// End a claim, whether it waits or was granted. Call zmtp_budget_grant afterwards.
void zmtp_budget_release (zmtp_budget_t *self, zmtp_claim_t *claim);

// Grant the oldest waiting claim and return it. NULL: none waits, or it does not fit yet.
zmtp_claim_t *zmtp_budget_grant (zmtp_budget_t *self, int64_t now_ns);

// Whether a granted claim, of whose frame `received` bytes have arrived, must make way: others
// wait, and after a grace period of 2 seconds the frame has come at less than 256 KiB a second.
bool zmtp_budget_is_overdue (const zmtp_budget_t *self, const zmtp_claim_t *claim, size_t received,
                             int64_t now_ns);

#endif // ZMTP_BUDGET_H
