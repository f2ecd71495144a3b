// tcp_tls - TLS between a socket and what is spoken on it, by OpenSSL. It sees no socket: bytes go in
// and come out.

#ifndef TCP_TLS_H
#define TCP_TLS_H

#include <stdbool.h>

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "transport/tcp/tcp_renewal.h"

typedef struct tcp_tls tcp_tls_t;           // certificates
typedef struct tcp_tls_link tcp_tls_link_t; // one connection

// A client must have finished its handshake and begun a request after so long.
enum { TCP_TLS_BEGIN_MS = 10000 };

typedef struct {
    const char *cert;      // File: the server's certificate, followed by any intermediates.
    const char *key;       // File: its key, without a passphrase.
    const char *client_ca; // File: clients need a certificate from one of these CAs. May be NULL.
    // For a node's console, which does not speak HTTP/2. Its files cannot be pipes, because a node reads
    // them once to check its settings and again to start.
    bool is_console;
} tcp_tls_files_t;

// Read the files. Their names are copied, and env is borrowed. An expired certificate is accepted, and
// logged by tcp_tls_renew. DT_ERR_USAGE: a file is unusable or the key does not match; `why` names the file
// and the cause.
int tcp_tls_new (tcp_tls_t **self_p, const tcp_tls_files_t *files, const dt_env_t *env,
                 char why[TCP_RENEWAL_WHY_BYTES]);

// Log a warning unless clients that connect to this name or IP address accept the certificate for it.
void tcp_tls_check_host (const tcp_tls_t *self, const char *host, const dt_env_t *env);

// Read the files again, for the connections that are made from now on. tcp_renewal.h has the rules.
void tcp_tls_renew (tcp_tls_t *self);

// Connections that there are go on. Accepts NULL.
void tcp_tls_destroy (tcp_tls_t **self_p);

tcp_tls_link_t *tcp_tls_link_new (tcp_tls_t *tls);
void tcp_tls_link_destroy (tcp_tls_link_t **self_p);

// Bytes from the socket: append what they say to `plain`, and what is to be sent in reply to `sealed`.
// False: the client has ended, or it speaks no TLS that is good here; tcp_tls_why says why not.
bool tcp_tls_open (tcp_tls_link_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *plain,
                   dt_buffer_t *sealed);

// Why no connection came about, in static words; NULL: it did, or nothing was wrong.
const char *tcp_tls_why (const tcp_tls_link_t *self);

// The common name (CN) in the client's verified certificate; free () it. NULL: there is no such
// certificate, or it has no name that is a C string.
char *tcp_tls_common_name (const tcp_tls_link_t *self);

// Append bytes for the client to `sealed`, as the socket is to carry them.
bool tcp_tls_seal (tcp_tls_link_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *sealed);

// Append that this was all.
void tcp_tls_end (tcp_tls_link_t *self, dt_buffer_t *sealed);

#endif // TCP_TLS_H
