// protocol_label - the text that says which program uses a session (docs/design/access.md).
//
// A client sends it as an option, which older nodes ignore. The node appends { label option: text } to the
// request's body, so that the log takes it to all replicas. Older replicas skip that element.

#ifndef PROTOCOL_LABEL_H
#define PROTOCOL_LABEL_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_operation.h"

enum { PROTOCOL_LABEL_BYTES_MAX = 128 }; // A longer label is cut.

static inline bool protocol_takes_label (uint32_t operation)
{
    return operation == PROTOCOL_SESSION_OPEN || operation == PROTOCOL_SESSION_OPEN_AS ||
           operation == PROTOCOL_SESSION_KEEPALIVE;
}

// Write a copy of `body`, which is an array, with the label as one more element.
void protocol_label_append (dt_buffer_t *out, msgpack_slice_t body, msgpack_slice_t label);

// The label at the end of a body, which may be any bytes. It is empty if there is none.
msgpack_slice_t protocol_label_find (msgpack_slice_t body);

#endif // PROTOCOL_LABEL_H
