// etcd_loop_run - the loop for whoever runs it and has sockets on it. Methods need etcd_loop.h only.

#ifndef ETCD_LOOP_RUN_H
#define ETCD_LOOP_RUN_H

#include "dtkv/etcd/etcd_loop.h"

// A descriptor that the loop looks after. It stands within what it belongs to, which is freed by
// etcd_loop_finish: this turn may have an event for it yet.
typedef struct etcd_source {
    int fd;                                                       // -1: none
    void (*on_ready) (struct etcd_source *self, uint32_t events); // EPOLLIN and the like
} etcd_source_t;

// NULL: the process may have no more descriptors.
etcd_loop_t *etcd_loop_new (void);

// Run what is deferred, and end. Accepts a NULL loop.
void etcd_loop_destroy (etcd_loop_t **self_p);

// Have on_ready called when one of `events` is there. -1: errno says why not.
int etcd_loop_watch (etcd_loop_t *self, etcd_source_t *source, uint32_t events);

// Wait for other events.
void etcd_loop_change (etcd_loop_t *self, etcd_source_t *source, uint32_t events);

// Close the descriptor; on_ready is not called any more.
void etcd_loop_close (etcd_loop_t *self, etcd_source_t *source);

// Run function (argument) when everything else of this turn is done: what writes to sockets, and what
// frees sources. What comes while these run has its turn at the end of the next one, which begins at
// once.
void etcd_loop_finish (etcd_loop_t *self, etcd_loop_function_t function, void *argument);

// One turn: wait until there is something to do, at most wait_ms, and do it.
void etcd_loop_turn (etcd_loop_t *self, int wait_ms);

#endif // ETCD_LOOP_RUN_H
