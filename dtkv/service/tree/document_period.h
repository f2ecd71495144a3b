// document_period - reads the writes at a path between two moments, from the nodes' past or from kept versions.

#ifndef DOCUMENT_PERIOD_H
#define DOCUMENT_PERIOD_H

#include "dtkv/client/calls/client_past_log.h"
#include "dtkv/service/service_caller.h"

typedef struct {
    uint64_t from;  // The writes come after this moment,
    uint64_t to;    // and not after this one; 0 is the present.
    bool is_kept;   // Both are plain indexes of the kept versions. Otherwise they may be marked.
    uint64_t index; // If the period is one write, its index; otherwise 0.
    uint64_t stamp; // Of that write, if it is kept and that is not its index (client_version_next).
    uint64_t end_ms; // When that write was complete, if it is not kept; or 0.
    bool is_spread;  // It may have changed several groups.
} document_period_t;

// What stands for `from` or `to` in a request for kept versions.
static inline uint64_t document_period_kept (const document_period_t *self, uint64_t index)
{
    return self->stamp ? self->stamp - (self->to - index) : index;
}

// Returns false to stop. `write` is all zero for kept versions.
typedef bool (document_period_fn) (void *user, const dt_version_t *change,
                                   const client_past_write_t *write);

// Call `each` for the changes, newest write first, and report nothing. Returns a code of the client. *result_p
// is replaced, and explains a failure. `flags` may be DT_KEYS_ONLY.
int document_period_each (const document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                          uint32_t flags, document_period_fn *each, void *user,
                          dt_result_t **result_p);

// These two fill in a period and report a failure. The first takes plain indexes or times. The second sets
// *keeps_versions, and gives a period without changes if the write has not touched the path.
int document_period_between (document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                             uint64_t from, uint64_t to);
int document_period_of_write (document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                              uint64_t index, bool *keeps_versions);

#endif // DOCUMENT_PERIOD_H
