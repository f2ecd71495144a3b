// console_body - what is checked before the body of a request is parsed: first the caller's permission,
// and then its share of memory. Each function returns false after answering.

#ifndef CONSOLE_BODY_H
#define CONSOLE_BODY_H

#include "dtkv/server/console/api/console_call.h"

enum { CONSOLE_UNASKED_BYTES = 8 * 1024 }; // Up to this size, a body is parsed without asking.

// Ask a node whether the caller has a permission that suits the route. This only saves work: the store
// still checks each operation, so the request continues if no node answers.
bool console_body_permit (console_call_t *call);

// Before the body is read: its announced length is within the limit of the path's group for a value, or that
// limit is not known.
bool console_body_fits_value (console_call_t *call);

// The body may be parsed as JSON. The caller has been charged for that.
bool console_body_admit_json (console_call_t *call);

#endif // CONSOLE_BODY_H
