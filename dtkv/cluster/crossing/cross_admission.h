// cross_admission - limits how many requests the coordinator works on at a time (docs/design/sharding.md).
//
// A request that waits here takes only its own bytes, which the pool request-bytes counts. One that runs has
// several copies of them, holds paths and fills the queues to other groups. The owners take turns, and the
// requests of each owner start in their order. Pure.

#ifndef CROSS_ADMISSION_H
#define CROSS_ADMISSION_H

#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_coordinator.h"

// Of the costs of the running requests. The cost of a request is roughly its size, or that of its reply.
enum {
    CROSS_RUNNING_BYTES = 4 * 1024 * 1024,      // Up to here, any owner may start a request.
    CROSS_RUNNING_BYTES_MAX = 16 * 1024 * 1024, // Up to here, an owner that has few running may.
};

// Of the number of requests, while the node is overloaded.
enum {
    CROSS_WINDOW_MIN = 24, // So many may always run,
    CROSS_TICK_STARTS = 2, // and so many may start in each tick, whatever the others wait for.
};

// All zero is empty.
typedef struct {
    dt_by_id_t owners;     // Owned: those that have requests, by their ids.
    dt_by_id_t running;    // Owned, by the address of the request.
    uint64_t cost;         // Of those.
    size_t waiting;        // How many requests.
    size_t turn;           // The position of the owner that is asked next.
    size_t window;         // How many requests may run, while the node is overloaded; otherwise 0.
    size_t started, ended; // Since the last tick.
    size_t calm_ticks;     // Since the last one that was late.
} cross_admission_t;

// No request may be waiting.
void cross_admission_deinit (cross_admission_t *self);

void cross_admission_add (cross_admission_t *self, cross_arrival_t arrival);

// Take out a request that may start, or whose deadline has passed. False if there is none. It counts as
// running until cross_admission_end.
bool cross_admission_next (cross_admission_t *self, int64_t now_ns, cross_arrival_t *arrival);

// Call this at each tick of the coordinator, with the time by which the tick is late. While ticks
// are late, the window shrinks to what the node finishes in time. Afterwards it grows until it is not needed.
void cross_admission_tick (cross_admission_t *self, int64_t late_ns);

// It ignores a request that is not running.
void cross_admission_end (cross_admission_t *self, const net_requests_t *request);

#endif // CROSS_ADMISSION_H
