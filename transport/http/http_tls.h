// http_tls - the certificate of an HTTPS server, which follows its files when they are renewed.
//
// transport/tcp/tcp_renewal.h has the rules. GnuTLS parses the files.
// All functions but http_tls_new and http_tls_destroy may be called from any thread.

#ifndef HTTP_TLS_H
#define HTTP_TLS_H

#include "base/dt_env.h"

typedef struct http_tls http_tls_t;
typedef struct http_tls_pair http_tls_pair_t;

typedef struct {
    const char *certificate; // PEM: the server's certificate, followed by any intermediates.
    const char *key;         // PEM, without a password.
} http_tls_files_t;

enum { HTTP_TLS_WHY_BYTES = 1024 };

// Read the files. Their names are copied, and env is borrowed. An expired certificate is accepted here,
// so that it cannot keep a node from starting. DT_ERR_USAGE: `why` names the file and the cause.
int http_tls_new (http_tls_t **self_p, const http_tls_files_t *files, const dt_env_t *env,
                  char why[HTTP_TLS_WHY_BYTES]);

// All pairs must have been released. Accepts NULL.
void http_tls_destroy (http_tls_t **self_p);

// Check the files, and return the current pair, which stays valid until it is released.
http_tls_pair_t *http_tls_acquire (http_tls_t *self);
void http_tls_release (http_tls_pair_t *pair);

// The pair as text.
const char *http_tls_certificate (const http_tls_pair_t *pair);
const char *http_tls_key (const http_tls_pair_t *pair);

// Make a gnutls_session_t present this pair. Call it before the handshake.
void http_tls_present (const http_tls_pair_t *pair, void *session);

#endif // HTTP_TLS_H
