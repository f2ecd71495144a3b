// protocol_explain - what is wrong with the form of a request, in words, for who writes a client.
//
// Compares msgpack with the forms that protocol_operation.h and docs/internals/PROTOCOL.md give:
// "`ttl-ms` is a float and not a number". Only what was refused already comes here, and what is
// asked so rarely that it may be looked at twice: nothing of this is on the way of a put.

#ifndef PROTOCOL_EXPLAIN_H
#define PROTOCOL_EXPLAIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_request.h"

enum { PROTOCOL_EXPLAINED_MAX = 65536 }; // Enough for a transaction of 10,000 puts.

// Append what is wrong with the body of an operation, ended by a 0 that does not count. False, and
// nothing appended: the form is right, whatever is wrong with the content, or there is no such
// operation. Unknown elements and keys count as wrong only if `strict`.
bool protocol_explain_body (dt_buffer_t *out, uint32_t operation, msgpack_slice_t body,
                            bool strict);

// The same for a body that is refused in any case. This is slow, so *elements counts what it looks at,
// over all requests of a frame. It returns false once that reaches PROTOCOL_EXPLAINED_MAX.
bool protocol_explain_refusal (dt_buffer_t *out, const protocol_request_t *request, bool strict,
                               uint32_t *elements);

// The same of what protocol_frame_next refused last; says something in any case.
void protocol_explain_request (dt_buffer_t *out, const protocol_frame_t *frame);

// How many levels of transactions there may be below the outermost one, and the refusal of more.
enum { PROTOCOL_TRANSACTION_NESTED_MAX = 3 };
#define PROTOCOL_TRANSACTION_TOO_DEEP "transactions can be nested at most 3 levels deep"

#endif // PROTOCOL_EXPLAIN_H
