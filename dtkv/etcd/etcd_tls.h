// etcd_tls - TLS between a socket and what is spoken on it, by OpenSSL. It sees no socket: bytes go in
// and come out.

#ifndef ETCD_TLS_H
#define ETCD_TLS_H

#include <stdbool.h>

#include "base/dt_buffer.h"

typedef struct etcd_tls etcd_tls_t;           // certificates
typedef struct etcd_tls_link etcd_tls_link_t; // one connection

typedef struct {
    const char *cert,
        *key; // files: the server's certificate with those that vouch for it, and its key
    const char
        *client_ca; // file: clients need a certificate that one of these vouches for; NULL: none
} etcd_tls_files_t;

// Read the files, which need not stay. DT_ERR_USAGE: one of them is no good; `why` says which.
int etcd_tls_new (etcd_tls_t **self_p, const etcd_tls_files_t *files, char *why, size_t why_bytes);

// Connections that there are go on. Accepts NULL.
void etcd_tls_destroy (etcd_tls_t **self_p);

etcd_tls_link_t *etcd_tls_link_new (etcd_tls_t *tls);
void etcd_tls_link_destroy (etcd_tls_link_t **self_p);

// Bytes from the socket: append what they say to `plain`, and what is to be sent in reply to `sealed`.
// False: the client has ended, or it speaks no TLS that is good here; etcd_tls_why says why not.
bool etcd_tls_open (etcd_tls_link_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *plain,
                    dt_buffer_t *sealed);

// Why no connection came about, in static words; NULL: it did, or nothing was wrong.
const char *etcd_tls_why (const etcd_tls_link_t *self);

// Append bytes for the client to `sealed`, as the socket is to carry them.
bool etcd_tls_seal (etcd_tls_link_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *sealed);

// Append that this was all.
void etcd_tls_end (etcd_tls_link_t *self, dt_buffer_t *sealed);

#endif // ETCD_TLS_H
