// tcp_certificates - the certificate, key and client CAs of a TLS server, which follow their files.
//
// The contents of the files are compared, not their times, so it does not matter how they are replaced:
// in place, by a rename, or by a symbolic link. A certificate and key that cannot be read, do not match
// or are not valid now are logged, and never replace the pair in use. The client CAs are renewed
// independently of the pair, so that a problem with one of them does not hold up the other.
// Only tcp_tls.c uses this file.

#ifndef TCP_CERTIFICATES_H
#define TCP_CERTIFICATES_H

#include <openssl/ssl.h>

#include "transport/tcp/tcp_tls.h"

typedef struct tcp_certificates tcp_certificates_t;

// Read the files, as tcp_tls_new describes. `configure` is applied to every context that is made.
int tcp_certificates_new (tcp_certificates_t **self_p, const tcp_tls_files_t *files,
                          void (*configure) (SSL_CTX *context), const dt_env_t *env);

// Accepts NULL.
void tcp_certificates_destroy (tcp_certificates_t **self_p);

// Read the files again, and use what is new and good.
void tcp_certificates_renew (tcp_certificates_t *self);

// The context for a new connection. It is borrowed until the next renewal.
SSL_CTX *tcp_certificates_context (const tcp_certificates_t *self);

#endif // TCP_CERTIFICATES_H
