// console_run - takes a request from its head to its answer, and decides when each part has its turn.
//
//     identify the caller -> count the connection -> read the body -> run the handler -> answer
//                                                                           v               ^
//                                                                    console_wait.h --------+
//
// Handlers run on the pool of threads, or on fibers if they are short. Most polls need neither. Everything here runs on the loop.

#ifndef CONSOLE_RUN_H
#define CONSOLE_RUN_H

#include "dtkv/server/console/api/console_routes.h"

enum {
    CONSOLE_BODY_BYTES_MAX = 4 * 1024 * 1024,
    CONSOLE_SHORT_BODY_BYTES = 16 * 1024,
    CONSOLE_TURN_WAIT_MS = 20000, // For a thread, and for memory.
    CONSOLE_OVERTIME_MS =
        5500, // A long poll gives up so long after its wait_ms. Clients allow 7 s.
};

// The call lives until console_run_end. All arguments are borrowed.
console_call_t *console_run_new (console_port_t *port, console_clients_t *clients,
                                 const dt_env_t *env, http_request_t *request);

// False, after answering: the server has refused the body.
bool console_run_check_body (console_call_t *call);

// Serve a request whose path has been read.
void console_run_begin (console_call_t *call, const console_route_t *route);

// Run `step` on a thread. Afterwards the call ends, unless the step has used console_wait_then.
void console_run_job (console_call_t *call, const http_kind_t *kind, console_handler_fn *step);

// For a handler that runs on the loop and would have to block: run it again on a thread, after it has returned.
void console_run_again (console_call_t *call);

// Send the answer, or end the stream, and free the call.
void console_run_end (console_call_t *call);

#endif // CONSOLE_RUN_H
