// http_fibers - runs blocking handlers on fibers of the loop's thread, which saves four thread hops.
//
// Such a handler may block only in calls that know dt_pausable, and holds no mutex meanwhile.
// Everything here runs on the loop's thread, except http_fibers_destroy.

#ifndef HTTP_FIBERS_H
#define HTTP_FIBERS_H

#include "transport/http/http_loop.h"

enum { HTTP_HANDLER_STACK_BYTES = 512 * 1024 };

typedef struct http_fibers http_fibers_t;

// Called on the loop's own stack. `result_bytes` is the size of all results that the handler has waited for.
typedef void (http_fiber_end_fn) (void *argument, size_t result_bytes);

// The loop is borrowed.
http_fibers_t *http_fibers_new (http_loop_t *loop);

// After the loop's thread has ended, with no fiber left. Accepts NULL.
void http_fibers_destroy (http_fibers_t **self_p);

// Have `run` called soon, and `on_end` after it. False: there is no memory for a stack.
bool http_fibers_start (http_fibers_t *self, tcp_loop_function_t run, http_fiber_end_fn *on_end,
                        void *argument);

// Run a function that blocks in other ways. On a fiber, it gets a thread of its own for that.
// Any thread may call this. False: no thread could be started.
bool http_fibers_block (tcp_loop_function_t run, void *argument);

#endif // HTTP_FIBERS_H
