// dtkv_permit - may somebody have a request carried out?
//
// Asked once for a whole request, before anything of it is done and before anything is said about
// what is there: it is allowed whole or refused whole, and the answer is the same whether or not a
// path exists. Every operation is judged by the places it is about (dtkv_visit.h).
//
// What is put below `@access` is judged here, too, since it could not be taken back afterwards.

#ifndef DTKV_PERMIT_H
#define DTKV_PERMIT_H

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/access_permit.h"

// 0, or the code to answer: DTKV_DENIED; of what is put below `@access` DTKV_CLIENT_REQ_ERROR and
// DTKV_VALUE_TOO_LONG.
int dtkv_permit (const dtkv_permit_t *self, uint16_t operation, const dtkv_request_t *request);

#endif // DTKV_PERMIT_H
