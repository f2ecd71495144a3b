// console_once - requests with the parameters `once` and `sequence`, which are safe to repeat (docs/design/clients.md).
//
// A handler protects such a request in one of three ways:
//
//     guard    Its write is a transaction that also writes the marker, or fails.
//     claim    It cannot be one. The marker says "begun" before it, and gets the outcome afterwards.
//     exempt   A repetition does no harm.
//
// The handler answers as usual. A refusal is then sealed: it is written to the marker, so that no other
// copy of the request can take effect. If the marker has an outcome already, that replaces the answer.
// All of this runs on a thread, and does nothing for a request without the parameters.

#ifndef CONSOLE_ONCE_H
#define CONSOLE_ONCE_H

#include "dtkv/server/console/api/console_call.h"

// Read the parameters, and take them out of the request. False, after answering: they are invalid.
bool console_once_begin (console_call_t *call);

// Call this when the handler has answered.
void console_once_end (console_call_t *call);

// Whether a request that has waited on the loop still needs that.
bool console_once_needs_seal (const console_call_t *call);

// For txn_marker_guard. NULL unless the request is numbered, and still has to be protected.
static inline const txn_marker_t *console_once_marker (const console_call_t *call)
{
    return call->once.stage == CONSOLE_ONCE_OPEN ? &call->once.marker : NULL;
}

// Guard, send and destroy a transaction of one operation. The call's reply is then that operation's,
// whose code is returned.
int console_once_write (console_call_t *call, dt_txn_t *txn);

// Have the marker keep the results of the transaction that is guarded next. They must show no stored values.
static inline void console_once_keep_results (console_call_t *call)
{
    call->once.marker.keeps_results = true;
}

// Call this with the code of that transaction, and with the mark that it has written, if any. If an earlier
// copy has left its results, they replace the call's reply, and the handler answers as if they were new.
// Returns the code to go on with.
int console_once_recall (console_call_t *call, int code, txn_mark_kind_t written);

// A number that all copies of the request share, for the name of a take. 0 unless it is numbered.
uint64_t console_once_name (const console_call_t *call);

// False, after answering: the request must not run.
bool console_once_claim (console_call_t *call);

// Mark a request as done that each of its copies goes on to finish. Returns DT_SUCCESS also if the marker
// is unusable, and DT_OUT_OF_SEQUENCE as console_once_look does.
int console_once_mark_ahead (console_call_t *call);

// The handler's answer is final, and the marker stays as it is.
void console_once_exempt (console_call_t *call);

// Read the marker. Returns DT_OUT_OF_SEQUENCE if the request was refused, or its client has gone on.
int console_once_look (console_call_t *call);

// The same for a request that may run again. False, after answering: it must not.
bool console_once_is_awaited (console_call_t *call);

// Write the present answer to the marker, unless that answer asks for a repetition. `success` is the
// mark for a status below 300. Afterwards, call->once.mark is the marker's, or all zero if unknown.
void console_once_seal (console_call_t *call, txn_mark_kind_t success);

// Answer that the request had taken effect before.
void console_once_answer_repeated (console_call_t *call, txn_mark_kind_t kind, uint64_t index);

// On the loop, just before the answer is sent: give it its header, and free the marker.
void console_once_deinit (console_call_t *call);

#endif // CONSOLE_ONCE_H
