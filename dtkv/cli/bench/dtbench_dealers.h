// dtbench_dealers - connections without the library: plain DEALERs that one thread polls.
//
// After the first call of dtbench_dealers_take requests are sent only by the function that takes replies,
// or where nothing is under way: a send may take note of what has arrived, and then nothing else tells
// of it [ZMQ-15].

#ifndef DTBENCH_DEALERS_H
#define DTBENCH_DEALERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/cli/bench/dtbench_options.h"
#include "transport/protocol/protocol_reply.h"

typedef struct {
    void *context;  // owned, as all of them
    void **sockets; //
    uint32_t count; // of sockets
    int epoll;      // on their descriptors
    bool begun;     // somebody looked what has come
} dtbench_dealers_t;

typedef void (dtbench_reply_fn) (void *argument, uint32_t dealer, const protocol_reply_t *reply);

// Connect so many; ends the program if there cannot be one.
void dtbench_dealers_open (dtbench_dealers_t *self, const dtbench_options_t *options,
                           uint32_t count);
void dtbench_dealers_close (dtbench_dealers_t *self);

void dtbench_dealers_send (const dtbench_dealers_t *self, uint32_t dealer, const void *frame,
                           size_t bytes);

// Wait until something comes, the first time only look, and have fn (argument) take all of it. How many
// frames were no replies; -1: nothing came in time.
int dtbench_dealers_take (dtbench_dealers_t *self, int timeout_ms, dtbench_reply_fn *fn,
                          void *argument);

// A DEALER connected to an endpoint, with the key in a file or NULL; ends the program if there cannot
// be one.
void *dtbench_dealer_new (void *context, const char *endpoint, const char *key);

#endif // DTBENCH_DEALERS_H
