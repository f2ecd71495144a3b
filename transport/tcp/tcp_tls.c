#include "transport/tcp/tcp_tls.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

enum { RECORD_BYTES = 16 * 1024 }; // that TLS encrypts at once, at most

typedef struct {
    STACK_OF (X509) * chain; // The server's certificate, then its intermediates.
    EVP_PKEY *key;
} s_pair_t;

struct tcp_tls {
    tcp_renewal_t pair_files,
        ca_file;               // Separate, so that a problem with one does not hold up the other.
    s_pair_t pair;             // In use.
    STACK_OF (X509) * anchors; // The client CAs in use. NULL: clients need no certificate.
    SSL_CTX *context;          // Made from `pair` and `anchors`.
    bool is_console;
};

struct tcp_tls_link {
    SSL *ssl;
    BIO *in, *out;   // its; what came from the socket, what is to go there
    const char *why; // see tcp_tls_why
};

// --- files ---------------------------------------------------------------------------------------

// The console and the gateway were released with different words for this.
static bool s_refuse (tcp_renewal_t *renewal, const tcp_renewal_file_t *file, const char *cause)
{
    const tcp_tls_t *self = renewal->options.server;
    return tcp_renewal_refuse (renewal,
                               !self->is_console ? "cannot load %s for TLS: %s"
                               : file->problem   ? "cannot read %s: %s"
                               : file == &renewal->key
                                   ? "cannot use %s, which must be a complete PEM file: %s"
                                   : "%s is not a certificate that can be used: %s",
                               file->path, cause);
}

// Returns NULL after refusing the file.
static BIO *s_open (tcp_renewal_t *renewal, const tcp_renewal_file_t *file)
{
    if (file->problem) {
        s_refuse (renewal, file, file->problem);
        return NULL;
    }
    BIO *in = BIO_new_mem_buf (file->text.data, (int) file->text.bytes);
    dt_assert (in);
    return in;
}

// Without this callback, OpenSSL would ask for the passphrase on the terminal.
static int s_no_passphrase (char *to, int bytes, int writes, void *user)
{
    (void) to;
    (void) bytes;
    (void) writes;
    (void) user;
    return -1;
}

// All certificates of a file, or NULL. A file that is still being written is refused as a whole.
static STACK_OF (X509) * s_parse_certificates (tcp_renewal_t *renewal)
{
    BIO *in = s_open (renewal, &renewal->certificates);
    if (!in) {
        return NULL;
    }
    STACK_OF (X509) *all = sk_X509_new_null ();
    dt_assert (all);
    ERR_clear_error ();
    for (X509 *one; (one = PEM_read_bio_X509_AUX (in, NULL, s_no_passphrase, NULL));) {
        const int count = sk_X509_push (all, one);
        dt_assert (count > 0);
    }
    const bool is_whole = ERR_GET_REASON (ERR_peek_last_error ()) == PEM_R_NO_START_LINE;
    BIO_free (in);
    if (is_whole && sk_X509_num (all) > 0) {
        return all;
    }
    s_refuse (renewal, &renewal->certificates,
              is_whole ? "the file has no certificate in PEM format"
                       : "a certificate in the file is damaged or incomplete");
    sk_X509_pop_free (all, X509_free);
    return NULL;
}

// An SSL_CTX has a slot for each kind of key, and would accept an RSA key beside an ECDSA
// certificate. So the two are compared here. The caller frees the pair even after a failure.
static bool s_parse_pair (tcp_renewal_t *renewal, s_pair_t *pair)
{
    pair->chain = s_parse_certificates (renewal);
    BIO *in = pair->chain ? s_open (renewal, &renewal->key) : NULL;
    if (!in) {
        return false;
    }
    pair->key = PEM_read_bio_PrivateKey (in, NULL, s_no_passphrase, NULL);
    BIO_free (in);
    if (!pair->key) {
        return s_refuse (renewal, &renewal->key,
                         "the file has no private key in PEM format, or the key has a passphrase");
    }
    return X509_check_private_key (sk_X509_value (pair->chain, 0), pair->key) == 1 ||
           tcp_renewal_refuse_key (renewal);
}

static void s_pair_deinit (s_pair_t *pair)
{
    sk_X509_pop_free (pair->chain, X509_free);
    EVP_PKEY_free (pair->key);
}

static int64_t s_moment_ms (const ASN1_TIME *moment)
{
    struct tm parts;
    return ASN1_TIME_to_tm (moment, &parts) == 1 ? 1000 * (int64_t) timegm (&parts) : 0;
}

static tcp_renewal_dates_t s_dates (const s_pair_t *pair)
{
    const X509 *leaf = sk_X509_value (pair->chain, 0);
    return (tcp_renewal_dates_t){.begins_ms = s_moment_ms (X509_get0_notBefore (leaf)),
                                 .expires_ms = s_moment_ms (X509_get0_notAfter (leaf))};
}

// --- contexts ------------------------------------------------------------------------------------

// gRPC wants to be asked for by name: its clients refuse a server that does not choose h2.
static int s_choose_protocol (SSL *ssl, const unsigned char **chosen, unsigned char *bytes,
                              const unsigned char *offered, unsigned offered_bytes, void *server)
{
    static const unsigned char known[] = "\x02h2\x08http/1.1";
    const unsigned skipped = ((const tcp_tls_t *) server)->is_console ? 3 : 0;
    (void) ssl;
    unsigned char *found = NULL;
    int rc = SSL_select_next_proto (&found, bytes, known + skipped, sizeof known - 1 - skipped,
                                    offered, offered_bytes);
    *chosen = found;
    return rc == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

static bool s_require_clients (SSL_CTX *context, STACK_OF (X509) * anchors)
{
    X509_STORE *store = SSL_CTX_get_cert_store (context);
    // As in Go, every certificate in the file is a trust anchor, even if it is not a root.
    bool good = X509_STORE_set_flags (store, X509_V_FLAG_PARTIAL_CHAIN) == 1;
    for (int i = 0; good && i < sk_X509_num (anchors); i++) {
        X509 *anchor = sk_X509_value (anchors, i);
        good = X509_STORE_add_cert (store, anchor) == 1 &&
               SSL_CTX_add_client_CA (context, anchor) == 1;
    }
    SSL_CTX_set_verify (context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    // A resumed session skips verification, so it would outlive the client's certificate.
    SSL_CTX_set_session_cache_mode (context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options (context, SSL_OP_NO_TICKET);
    return good && SSL_CTX_set_num_tickets (context, 0) == 1;
}

// Replace the context. False: OpenSSL refuses what `renewal` has read, for example for a weak key.
static bool s_use (tcp_tls_t *self, tcp_renewal_t *renewal, const s_pair_t *pair,
                   STACK_OF (X509) * anchors)
{
    SSL_CTX *context = SSL_CTX_new (TLS_server_method ());
    dt_assert (context);
    SSL_CTX_set_min_proto_version (context, TLS1_2_VERSION);
    SSL_CTX_set_options (context, SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode (context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_alpn_select_cb (context, s_choose_protocol, self);
    ERR_clear_error ();
    bool presents = SSL_CTX_use_certificate (context, sk_X509_value (pair->chain, 0)) == 1 &&
                    SSL_CTX_use_PrivateKey (context, pair->key) == 1;
    for (int i = 1; presents && i < sk_X509_num (pair->chain); i++) {
        presents = SSL_CTX_add1_chain_cert (context, sk_X509_value (pair->chain, i)) == 1;
    }
    if (!presents || (anchors && !s_require_clients (context, anchors))) {
        const char *reason = ERR_reason_error_string (ERR_peek_last_error ());
        SSL_CTX_free (context);
        return s_refuse (renewal, &renewal->certificates,
                         reason ? reason : "OpenSSL does not accept it");
    }
    SSL_CTX_free (self->context); // Existing connections hold their own references.
    self->context = context;
    return true;
}

static bool s_load_pair (void *server, tcp_renewal_t *renewal)
{
    tcp_tls_t *self = server;
    s_pair_t pair = {0};
    if (!s_parse_pair (renewal, &pair) || !tcp_renewal_admits (renewal, s_dates (&pair)) ||
        !s_use (self, renewal, &pair, self->anchors)) {
        s_pair_deinit (&pair);
        return false;
    }
    s_pair_deinit (&self->pair);
    self->pair = pair;
    return true;
}

static bool s_load_anchors (void *server, tcp_renewal_t *renewal)
{
    tcp_tls_t *self = server;
    STACK_OF (X509) *anchors = s_parse_certificates (renewal);
    if (!anchors || !s_use (self, renewal, &self->pair, anchors)) {
        sk_X509_pop_free (anchors, X509_free);
        return false;
    }
    sk_X509_pop_free (self->anchors, X509_free);
    self->anchors = anchors;
    return true;
}

int tcp_tls_new (tcp_tls_t **self_p, const tcp_tls_files_t *files, const dt_env_t *env,
                 char why[TCP_RENEWAL_WHY_BYTES])
{
    tcp_tls_t *self = dt_zalloc (1, sizeof *self);
    self->is_console = files->is_console;
    tcp_renewal_options_t options = {.env = env,
                                     .part = files->is_console ? "http" : "tls",
                                     .takes_pipes = !files->is_console,
                                     .load = s_load_pair,
                                     .server = self};
    tcp_renewal_t *last = &self->pair_files;
    bool good = tcp_renewal_start (last, &options, files->cert, files->key);
    if (good && files->client_ca) {
        last = &self->ca_file;
        options.load = s_load_anchors;
        good = tcp_renewal_start (last, &options, files->client_ca, NULL);
    }
    if (!good) {
        ERR_clear_error ();
        snprintf (why, TCP_RENEWAL_WHY_BYTES, "%s", last->why);
        tcp_tls_destroy (&self);
        return DT_ERR_USAGE;
    }
    *self_p = self;
    return 0;
}

void tcp_tls_check_host (const tcp_tls_t *self, const char *host, const dt_env_t *env)
{
    X509 *own = sk_X509_value (self->pair.chain, 0);
    if (X509_check_ip_asc (own, host, 0) != 1 &&
        X509_check_host (own, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) != 1) {
        dt_log_warn (env, "tls",
                     "clients that connect to %s will refuse the certificate, because that is not "
                     "among its subject alternative names",
                     host);
    }
}

void tcp_tls_renew (tcp_tls_t *self)
{
    tcp_renewal_check (&self->pair_files);
    tcp_renewal_check (&self->ca_file);
    ERR_clear_error ();
}

void tcp_tls_destroy (tcp_tls_t **self_p)
{
    tcp_tls_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        SSL_CTX_free (self->context);
        sk_X509_pop_free (self->anchors, X509_free);
        s_pair_deinit (&self->pair);
        tcp_renewal_deinit (&self->pair_files);
        tcp_renewal_deinit (&self->ca_file);
        free (self);
    }
}

// --- connections ---------------------------------------------------------------------------------

tcp_tls_link_t *tcp_tls_link_new (tcp_tls_t *tls)
{
    tcp_tls_link_t *self = dt_zalloc (1, sizeof *self);
    self->ssl = SSL_new (tls->context);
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
