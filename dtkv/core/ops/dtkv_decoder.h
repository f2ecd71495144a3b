// dtkv_decoder - reads the body of an operation of the store, element by element.
//
// dtkv_request_decode opens the body, reads the paths, lets the operation's decoder read the other
// arguments, and closes the body.

#ifndef DTKV_DECODER_H
#define DTKV_DECODER_H

#include "dtkv/core/ops/dtkv_request.h"
#include "raft/session/body_decoder.h"

typedef void (dtkv_decode_fn) (dtkv_request_t *request, dtkv_decoder_t *decoder);

// Decoders that several operations have.
dtkv_decode_fn dtkv_decode_flags; // [ path, flags ? ]
dtkv_decode_fn dtkv_decode_page;  // [ path, items-max ?, after ? ]
dtkv_decode_fn dtkv_decode_batch; // [ [ path ... ], flags ? ], or [ path, value ] with has_values

// A lease or a time to live, in ms.
uint64_t dtkv_decoder_ttl (dtkv_decoder_t *self);

#endif // DTKV_DECODER_H
