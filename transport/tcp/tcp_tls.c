#include "transport/tcp/tcp_tls.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/tcp/tcp_certificates.h"

enum { RECORD_BYTES = 16 * 1024 }; // that TLS encrypts at once, at most

struct tcp_tls {
    tcp_certificates_t *certificates;
};

struct tcp_tls_link {
    SSL *ssl;
    BIO *in, *out;   // its; what came from the socket, what is to go there
    const char *why; // see tcp_tls_why
};

// --- certificates --------------------------------------------------------------------------------

// gRPC wants to be asked for by name: its clients refuse a server that does not choose h2.
static int s_choose_protocol (SSL *ssl, const unsigned char **chosen, unsigned char *bytes,
                              const unsigned char *offered, unsigned offered_bytes, void *context)
{
    static const unsigned char known[] = "\x02h2\x08http/1.1";
    (void) ssl;
    (void) context;
    unsigned char *found = NULL;
    int rc = SSL_select_next_proto (&found, bytes, known, sizeof known - 1, offered, offered_bytes);
    *chosen = found;
    return rc == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

static void s_configure (SSL_CTX *context)
{
    SSL_CTX_set_min_proto_version (context, TLS1_2_VERSION);
    SSL_CTX_set_options (context, SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode (context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_alpn_select_cb (context, s_choose_protocol, NULL);
}

int tcp_tls_new (tcp_tls_t **self_p, const tcp_tls_files_t *files, const dt_env_t *env)
{
    tcp_certificates_t *certificates = NULL;
    const int rc = tcp_certificates_new (&certificates, files, s_configure, env);
    if (rc == 0) {
        *self_p = dt_zalloc (1, sizeof **self_p);
        (*self_p)->certificates = certificates;
    }
    return rc;
}

void tcp_tls_renew (tcp_tls_t *self)
{
    tcp_certificates_renew (self->certificates);
}

void tcp_tls_destroy (tcp_tls_t **self_p)
{
    if (*self_p) {
        tcp_certificates_destroy (&(*self_p)->certificates);
        free (*self_p);
        *self_p = NULL;
    }
}

// --- connections ---------------------------------------------------------------------------------

tcp_tls_link_t *tcp_tls_link_new (tcp_tls_t *tls)
{
    tcp_tls_link_t *self = dt_zalloc (1, sizeof *self);
    self->ssl = SSL_new (tcp_certificates_context (tls->certificates));
    self->in = BIO_new (BIO_s_mem ());
    self->out = BIO_new (BIO_s_mem ());
    dt_assert (self->ssl && self->in && self->out);
    SSL_set_bio (self->ssl, self->in, self->out);
    SSL_set_accept_state (self->ssl);
    return self;
}

void tcp_tls_link_destroy (tcp_tls_link_t **self_p)
{
    if (*self_p) {
        SSL_free ((*self_p)->ssl);
        free (*self_p);
        *self_p = NULL;
    }
}

static void s_take_out (tcp_tls_link_t *self, dt_buffer_t *sealed)
{
    char *data = NULL;
    long bytes = BIO_get_mem_data (self->out, &data);
    if (bytes > 0) {
        dt_buffer_append (sealed, data, (size_t) bytes);
        (void) BIO_reset (self->out);
    }
}

bool tcp_tls_open (tcp_tls_link_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *plain,
                   dt_buffer_t *sealed)
{
    dt_assert (bytes <= INT_MAX);
    int put = BIO_write (self->in, data, (int) bytes);
    dt_assert (put == (int) bytes);
    ERR_clear_error ();
    int got = 0;
    do {
        uint8_t *to = dt_buffer_reserve (plain, RECORD_BYTES);
        got = SSL_read (self->ssl, to, RECORD_BYTES);
        plain->bytes += got > 0 ? (size_t) got : 0;
    } while (got > 0);
    int error = SSL_get_error (self->ssl, got);
    if (error == SSL_ERROR_SSL && !SSL_is_init_finished (self->ssl)) {
        const long verdict = SSL_get_verify_result (self->ssl);
        self->why = verdict != X509_V_OK ? X509_verify_cert_error_string (verdict)
                                         : ERR_reason_error_string (ERR_peek_last_error ());
    }
    s_take_out (self, sealed);
    return error == SSL_ERROR_WANT_READ;
}

const char *tcp_tls_why (const tcp_tls_link_t *self)
{
    return self->why;
}

char *tcp_tls_common_name (const tcp_tls_link_t *self)
{
    const X509 *certificate = SSL_get0_peer_certificate (self->ssl);
    if (!certificate || SSL_get_verify_result (self->ssl) != X509_V_OK) {
        return NULL;
    }
    // Of several common names, Go takes the last.
    const X509_NAME *subject = X509_get_subject_name (certificate);
    int last = -1;
    for (int at = -1; (at = X509_NAME_get_index_by_NID (subject, NID_commonName, at)) >= 0;) {
        last = at;
    }
    if (last < 0) {
        return NULL;
    }
    unsigned char *text = NULL;
    int bytes =
        ASN1_STRING_to_UTF8 (&text, X509_NAME_ENTRY_get_data (X509_NAME_get_entry (subject, last)));
    char *name = bytes > 0 && !memchr (text, 0, (size_t) bytes) ? dt_strdup ((char *) text) : NULL;
    OPENSSL_free (text);
    return name;
}

bool tcp_tls_seal (tcp_tls_link_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *sealed)
{
    dt_assert (bytes <= INT_MAX);
    ERR_clear_error ();
    // Memory is never full: it is all or nothing.
    bool good = bytes == 0 || SSL_write (self->ssl, data, (int) bytes) == (int) bytes;
    s_take_out (self, sealed);
    return good;
}

void tcp_tls_end (tcp_tls_link_t *self, dt_buffer_t *sealed)
{
    ERR_clear_error ();
    if (SSL_is_init_finished (self->ssl)) {
        (void) SSL_shutdown (self->ssl);
        s_take_out (self, sealed);
    }
    ERR_clear_error ();
}
