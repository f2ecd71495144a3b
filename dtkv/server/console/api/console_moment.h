// console_moment - a moment of the past in a request: an index, or a time.
//
// A function that returns false has answered the request. A time becomes DT_AT_TIME, and needs a zone, because
// the node's may not be the caller's.

#ifndef CONSOLE_MOMENT_H
#define CONSOLE_MOMENT_H

#include "dtkv/server/console/api/console_call.h"
#include "dtkv/service/tree/document_past.h"

// A parameter, or a field of the body that can only be a time. *index stays as it is if there is none.
bool console_moment_parameter (console_call_t *call, const char *name, uint64_t *index);
bool console_moment_field (console_call_t *call, const char *name, uint64_t *index);

// If the index is a time, name it in the header Dongting-Moment.
void console_moment_answer (console_call_t *call, uint64_t index);

// Read the parameter `at`, if there is one, and prepare it with document_past_choose.
bool console_moment_at (console_call_t *call, document_past_use_t use, uint64_t *index);

// A time in UTC [RFC 3339].
json_t *console_moment_show (uint64_t time_ms);

#endif // CONSOLE_MOMENT_H
