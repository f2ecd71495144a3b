// console_write_headers - refuses a write whose headers ask for something the console cannot do.
//
// If such a header were ignored, a part of a value or its compressed form would be stored as the
// value, or a conditional write would happen unconditionally.

#ifndef CONSOLE_WRITE_HEADERS_H
#define CONSOLE_WRITE_HEADERS_H

#include "dtkv/console/api/console_call.h"

// Check a PUT, POST or DELETE. False: the answer names the header that is refused.
bool console_write_headers_check (console_call_t *call);

#endif // CONSOLE_WRITE_HEADERS_H
