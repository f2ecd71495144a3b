// cross_pause - holds back new writes across groups while a backup begins its snapshots (docs/design/backups.md).
//
// Transactions that have begun are not affected. Nothing depends on the pause for its correctness. Pure.

#ifndef CROSS_PAUSE_H
#define CROSS_PAUSE_H

#include "dtkv/cluster/crossing/cross_coordinator.h"

enum { CROSS_PAUSE_MOVES_MS_MAX = 60000 };

// The body of transaction_pause.
typedef struct {
    uint64_t duration_ms;
    bool waits;    // For the running transactions.
    bool of_moves; // The switches of moves are held back instead of transactions.
} cross_pause_request_t;

// Returns false if the body is malformed.
bool cross_pause_read (cross_pause_request_t *request, const void *body, size_t bytes);

// All zero: there is no pause. The owner sets `until_ns`.
typedef struct {
    int64_t until_ns;
    dt_buffer_t waiting; // Owned batches of one request. The net actors bound their number.
} cross_pause_t;

// Keep the request for later, if it has to wait. Returns whether it does.
bool cross_pause_takes (cross_pause_t *self, net_requests_t *request, cross_cause_t cause,
                        int64_t now_ns);

// If the pause is over, hand the waiting requests to the coordinator in their order.
void cross_pause_resume (cross_pause_t *self, cross_coordinator_t *coordinator, int64_t now_ns);

// When to call that; INT64_MAX if nothing waits.
int64_t cross_pause_due_ns (const cross_pause_t *self);

#endif // CROSS_PAUSE_H
