// etcd_connection - a client's socket, and what is spoken on it.

#ifndef ETCD_CONNECTION_H
#define ETCD_CONNECTION_H

#include "base/dt_buffer.h"
#include "dtkv/etcd/rpc/etcd_session.h"
#include "transport/tcp/tcp_loop_run.h"
#include "transport/tcp/tcp_tls.h"

// Buffers that all connections share, since one at a time reads or writes.
typedef struct {
    uint8_t *in;
    dt_buffer_t out;
    dt_buffer_t plain, sealed; // what TLS makes of them
} etcd_buffers_t;

typedef struct etcd_connection {
    tcp_source_t source;                // first
    struct etcd_connection *next, **at; // of the gateway
    etcd_service_t *service;
    etcd_buffers_t *buffers;
    tcp_tls_link_t *tls;     // NULL: the socket has what is spoken
    char *common_name;       // owned; in the client's certificate, or NULL
    etcd_session_t *session; // NULL: nobody knows yet what the client speaks
    dt_buffer_t begun;       // the bytes that do not tell it yet
    dt_buffer_t unsent;      // what the socket did not take
    int64_t heard_ms;        // when the client last sent something, or connected
    bool input_ended;        // The client has closed its half, and waits for a last answer.
    bool is_abandoned;       // As in etcd_session_t.
    bool pages_only;         // see etcd_link_t
    bool ends;               // once it has been written to
    bool flushes;            // its turn to write comes at the end of this one of the loop
    bool waits_for_room;     // of the socket
    void (*on_closed) (void *owner, struct etcd_connection *self);
    void (*on_bad_tls) (void *owner, const struct etcd_connection *self, const char *why);
    void *owner;
} etcd_connection_t;

// Take over a socket that was accepted; with TLS unless that is NULL. NULL: it cannot be watched, and is
// closed.
etcd_connection_t *etcd_connection_new (etcd_service_t *service, etcd_buffers_t *buffers,
                                        tcp_tls_t *tls, int fd);

// Close the socket, end all calls, call on_closed; the memory is freed at the end of the loop's turn.
void etcd_connection_close (etcd_connection_t *self);

// End it if the client keeps it without a use.
void etcd_connection_look (etcd_connection_t *self);

// No new calls; it ends when those that there are have been answered.
void etcd_connection_stop (etcd_connection_t *self);

#endif // ETCD_CONNECTION_H
