// console_wait - requests that wait without a thread: watches, takes, reads of messages and locks.
//
// The handler calls console_wait_begin and returns. The request then continues in steps on the loop, which
// must not block. Each step ends with exactly one of these: an asynchronous call, whose callback is the
// next step; console_wait_sleep; console_wait_work; or console_run_end.

#ifndef CONSOLE_WAIT_H
#define CONSOLE_WAIT_H

#include "dtkv/server/console/api/console_run.h"

// The kind of the jobs that begin and end waits.
extern const http_kind_t console_waiting;

// --- on a thread ---------------------------------------------------------------------------------

// Count the request in the pools that its route names for waiting, and continue with `first` after the
// handler. It may change call->client. False, after answering: the caller is over its share.
bool console_wait_begin (console_call_t *call, console_handler_fn *first);

// Continue with `next` on the loop, after the present step.
void console_wait_then (console_call_t *call, console_handler_fn *next);

// --- anywhere ------------------------------------------------------------------------------------

// The caller has left, its credential has ended, or the node stops. The request must then take nothing.
bool console_wait_is_over (const console_call_t *call);

// The time until a deadline; 0 if the wait is over.
uint32_t console_wait_left_ms (const console_call_t *call, int64_t deadline_ms);

// The options for a request to the node, with a timeout that ends when the answer is due.
dt_call_options_t console_wait_options (const console_call_t *call);

// Whether to ask again, because a move has frozen or is switching the subtree, and time is left.
// `result` may be NULL.
bool console_wait_is_for_move (const console_call_t *call, const dt_result_t *result,
                               int64_t deadline_ms);

// --- on the loop ---------------------------------------------------------------------------------

// Pass it what an asynchronous call has returned. If that is an error, the callback gets it at once.
void console_wait_asked (console_call_t *call, dt_callback_t *callback, int code);

// Copy a reply to call->result. A long one is dropped instead, and must be read again on a thread, because
// thousands of requests may get one at the same moment.
void console_wait_keep (console_call_t *call, const dt_result_t *result);

// Continue after a while, or as soon as the wait is over.
void console_wait_sleep (console_call_t *call, int64_t duration_ms, console_handler_fn *next);

// End a sleep early. Nothing happens if the request does not sleep.
void console_wait_wake (console_call_t *call);

// Continue on a thread, as console_run_job does.
void console_wait_work (console_call_t *call, console_handler_fn *step);

// Have `on_news` called every second, when the wait is over, and when a stream has been drained. That may
// be while one of the request's steps runs on a thread.
void console_wait_listen (console_call_t *call, console_handler_fn *on_news);

// For console_run.c: pass on such news; and stop counting a request that ends.
void console_wait_tell (console_call_t *call);
void console_wait_end (console_call_t *call);

#endif // CONSOLE_WAIT_H
