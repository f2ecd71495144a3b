// etcd_unary - what a method keeps while the store is asked for a call that is answered once.
//
// The client may go meanwhile; the store's answer comes all the same, and finds the context without its
// call. A context is an etcd_unary_t, or a struct of the method's that begins with one:
//
//     s_put_t *put = etcd_unary_begin (call, sizeof *put);     // on_message; on_gone is etcd_unary_gone
//     ...
//     if (etcd_unary_check (&put->unary, result)) {            // the store has answered
//         etcd_unary_reply (&put->unary, &answer.base, result->index);
//     }
//     free (put);

#ifndef ETCD_UNARY_H
#define ETCD_UNARY_H

#include <stdlib.h>

#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"

typedef struct {
    etcd_call_t *call;   // NULL: the client has gone, there is nobody to answer
    etcd_store_t *store; // as the caller sees it
} etcd_unary_t;

// A zeroed context of so many bytes, free () it when the store has answered for the last time.
// NULL: the caller has no store (etcd_store_of), and the call was ended.
void *etcd_unary_begin (etcd_call_t *call, size_t bytes);

// The same for a page, which uses the gateway's own store. Never NULL.
void *etcd_unary_begin_page (etcd_call_t *call, size_t bytes);

// The on_gone of such a method.
void etcd_unary_gone (etcd_call_t *call);

// End the call with an error, unless the client has gone.
void etcd_unary_fail (const etcd_unary_t *self, etcd_error_t error);

// Whether the result is a success, and the client still waits. A failure ends the call.
bool etcd_unary_check (const etcd_unary_t *self, const dt_result_t *result);

// Answer and end the call, which must exist. The answer gets the header that etcd_store_header makes of
// `index`. It may be NULL if the method's answers have nothing else.
void etcd_unary_reply (const etcd_unary_t *self, ProtobufCMessage *answer, uint64_t index);

#endif // ETCD_UNARY_H
