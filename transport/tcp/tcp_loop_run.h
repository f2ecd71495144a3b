// tcp_loop_run - the loop for whoever runs it and has sockets on it. Methods need tcp_loop.h only.

#ifndef TCP_LOOP_RUN_H
#define TCP_LOOP_RUN_H

#include "base/dt_env.h"
#include "transport/tcp/tcp_loop.h"

// A descriptor that the loop looks after. It stands within what it belongs to, which is freed by
// tcp_loop_finish: this turn may have an event for it yet.
typedef struct tcp_source {
    int fd;                                                      // -1: none
    void (*on_ready) (struct tcp_source *self, uint32_t events); // EPOLLIN and the like
} tcp_source_t;

// env is borrowed. NULL: the process is out of file descriptors.
tcp_loop_t *tcp_loop_new (const dt_env_t *env);

// Run what is deferred, and end. Accepts a NULL loop.
void tcp_loop_destroy (tcp_loop_t **self_p);

// Have on_ready called when one of `events` is there. -1: errno says why not.
int tcp_loop_watch (tcp_loop_t *self, tcp_source_t *source, uint32_t events);

// Wait for other events.
void tcp_loop_change (tcp_loop_t *self, tcp_source_t *source, uint32_t events);

// Close the descriptor; on_ready is not called any more.
void tcp_loop_close (tcp_loop_t *self, tcp_source_t *source);

// Run function (argument) when everything else of this turn is done: what writes to sockets, and what
// frees sources. What comes while these run has its turn at the end of the next one, which begins at
// once.
void tcp_loop_finish (tcp_loop_t *self, tcp_loop_function_t function, void *argument);

// One turn: wait until there is something to do, at most wait_ms, and do it.
void tcp_loop_turn (tcp_loop_t *self, int wait_ms);

#endif // TCP_LOOP_RUN_H
