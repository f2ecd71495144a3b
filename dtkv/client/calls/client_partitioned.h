// client_partitioned - what producers and workers need of a partitioned topic.

#ifndef CLIENT_PARTITIONED_H
#define CLIENT_PARTITIONED_H

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/wire/client_partition_rule.h"

struct dt_partitioned {
    dt_client_t *client;
    dt_bytes_t *paths; // Of the partitions.
    dt_bytes_t path;   // Of their directory. It points into paths[0].
    uint32_t count;
    _Atomic (uint32_t) turn; // It chooses the partition of the next message without a key.
};

// One partition's request, among several that are in flight together. Start from a zeroed struct.
typedef struct {
    client_waiter_t waiter;
    bool is_pending;     // It has been submitted, or is about to be.
    int code;            // Of the submission, and then of the reply.
    dt_result_t *result; // NULL if nothing was sent.
    bool is_uncertain;   // An attempt has ended with its outcome unknown.
    uint64_t offset;     // Of its first message, after a publish has succeeded.
} client_part_t;

// Prepare an attempt, on a thread that may wait. Returns the user for client_waiter_done. Store
// what the submission returns in `code`.
client_waiter_t *client_part_begin (client_part_t *self, dt_client_t *client);

// Wait for the attempt's reply.
void client_part_wait (client_part_t *self);

// Free an array of parts. Returns the code of the first that has failed, and gives its result.
int client_parts_end (client_part_t *parts, uint32_t count, dt_result_t **result_p);

#endif // CLIENT_PARTITIONED_H
