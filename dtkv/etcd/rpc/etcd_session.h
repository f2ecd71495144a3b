// etcd_session - one client's connection above its bytes: HTTP/2 or HTTP/1.1.
//
// Bytes come in by take, and go out by give. What carries them, a socket, TLS or a test, is its
// owner's business.

#ifndef ETCD_SESSION_H
#define ETCD_SESSION_H

#include "base/dt_buffer.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"

typedef struct etcd_session etcd_session_t;

typedef struct {
    // Bytes of the client. False: it cannot go on; what give has at once is still sent.
    bool (*take) (etcd_session_t *self, const uint8_t *data, size_t bytes);
    // Append what is to be sent, until `out` has `most` bytes or a little more. False: that was all,
    // the connection ends once it is sent.
    bool (*give) (etcd_session_t *self, dt_buffer_t *out, size_t most);
    // No new calls. Those that last are ended, others may finish; then give returns false.
    void (*stop) (etcd_session_t *self);
    void (*destroy) (etcd_session_t *self);
    int64_t idle_ms; // a client without a call that says nothing for so long is not needed
} etcd_session_type_t;

struct etcd_session {
    const etcd_session_type_t *type;
    bool outlasts_input; // The present request is answered even if the client has stopped sending.
    // The client stopped sending before these bytes were read. It may have made a later write
    // elsewhere, so none of them runs.
    bool is_abandoned;
    etcd_link_t link;
    void (*on_more) (void *owner); // give has something, again and again until it is asked
    void *owner;
};

// A client that speaks HTTP/2 begins with these bytes.
#define ETCD_HTTP2_PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

etcd_session_t *etcd_http2_new (etcd_service_t *service, void (*on_more) (void *owner),
                                void *owner);

etcd_session_t *etcd_http1_new (etcd_service_t *service, void (*on_more) (void *owner),
                                void *owner);

#endif // ETCD_SESSION_H
