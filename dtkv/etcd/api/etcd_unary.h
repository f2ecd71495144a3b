// etcd_unary - what a method keeps while the store is asked for a call that is answered once.
//
// The client may go meanwhile; the store's answer comes all the same, and finds the context without its
// call. A context is a struct of the method's that begins with an etcd_unary_t:
//
//     s_put_t *put = etcd_unary_new (call, sizeof *put);       // on_message; on_gone is etcd_unary_gone
//     ...
//     if (put->unary.call) { etcd_call_reply (put->unary.call, ...); }        // the store has answered
//     free (put);

#ifndef ETCD_UNARY_H
#define ETCD_UNARY_H

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_call.h"

typedef struct {
    etcd_call_t *call; // NULL: the client has gone, there is nobody to answer
} etcd_unary_t;

// A zeroed context of so many bytes, free () it when the store has answered for the last time.
static inline void *etcd_unary_new (etcd_call_t *call, size_t bytes)
{
    etcd_unary_t *self = dt_zalloc (1, bytes);
    self->call = call;
    etcd_call_set_context (call, self);
    return self;
}

// The on_gone of such a method.
static inline void etcd_unary_gone (etcd_call_t *call)
{
    etcd_unary_t *self = etcd_call_context (call);
    if (self) {
        self->call = NULL;
    }
}

#endif // ETCD_UNARY_H
