// raft_admission - lets the program around the node refuse clients' writes before they reach the log,
// for reasons that lie outside of the group (docs/design/access.md).

#ifndef RAFT_ADMISSION_H
#define RAFT_ADMISSION_H

#include <stdatomic.h>

#include "transport/net/net_messages.h"

enum { RAFT_ADMISSION_TEXT_BYTES = 512 };

typedef struct {
    // A DT_ERR_*, or a result code of the state machine. With DT_ERR_AGAIN the write waits, and is judged
    // again when there is news.
    int rc;
    char text[RAFT_ADMISSION_TEXT_BYTES];
} raft_refusal_t;

// All zero admits everything.
typedef struct {
    void *argument;
    // The position of the first write from `from` on that is not admitted, for which it sets
    // *refusal; or the number of writes. Any thread. It does not wait.
    uint32_t (*judge) (void *argument, const net_requests_t *writes, uint32_t from,
                       raft_refusal_t *refusal);
    const atomic_uint *news; // It changes when a waiting write may get another answer.
} raft_admission_t;

#endif // RAFT_ADMISSION_H
