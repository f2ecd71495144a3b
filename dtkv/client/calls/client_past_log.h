// client_past_log - what a page of dt_client_past_log says about each write. It is not exported from the
// shared library.

#ifndef CLIENT_PAST_LOG_H
#define CLIENT_PAST_LOG_H

#include "dtkv/client/dt_client_versions.h"

enum { CLIENT_PAST_LOG_BYTES_MAX = 32 << 20 }; // About the most that reading one page holds.

typedef struct {
    // The moment at which the log's path had all older writes, and not this one: DT_AT_TIME, or a plain index.
    uint64_t before;
    uint64_t end_ms;   // When the last of its groups carried it out.
    uint64_t home;     // The group that decided it, if it spans groups; otherwise 0.
    uint64_t decision; // The index of that decision.
} client_past_write_t;

// As dt_version_next.
bool client_past_log_next (dt_iterator_t *iterator, dt_version_t *change,
                           client_past_write_t *write);

#endif // CLIENT_PAST_LOG_H
