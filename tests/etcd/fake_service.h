// fake_service - a gateway without sockets: fake_methods on a loop of their own.

#ifndef FAKE_SERVICE_H
#define FAKE_SERVICE_H

#include "dtkv/etcd/rpc/etcd_session.h"
#include "tests/etcd/fake_methods.h"
#include "transport/tcp/tcp_loop_run.h"

typedef struct {
    etcd_service_t service;
    etcd_shares_t shares;
    etcd_session_t *session;
    bool more; // the session has something to give
    bool ends; // it will not take any more
} fake_service_t;

// The real clock, for loops of tests.
const dt_env_t *fake_env (void);

// Begin a session, by etcd_http1_new or etcd_http2_new.
void fake_service_init (fake_service_t *self,
                        etcd_session_t *(*begin) (etcd_service_t *, void (*) (void *), void *) );

// End it. No call is left then, and no byte is held.
void fake_service_deinit (fake_service_t *self);

// Give the session bytes of its client, then have the loop's turn end.
void fake_service_take (fake_service_t *self, const void *data, size_t bytes);

// Append what it has for its client, at most about `most` bytes.
void fake_service_give (fake_service_t *self, dt_buffer_t *out, size_t most);

#endif // FAKE_SERVICE_H
