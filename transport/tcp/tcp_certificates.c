#include "transport/tcp/tcp_certificates.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

static const char s_part[] = "tls"; // in log lines

enum { FILE_BYTES_MAX = 16 * 1024 * 1024, READ_BYTES = 16 * 1024, WHY_BYTES = 1024 };

typedef struct {
    char *path;       // Owned. NULL: this file is not configured.
    dt_buffer_t text; // The contents that were read last.
    int error;        // The errno of the last read; 0: it succeeded.
    bool is_pipe;     // It could be read only once, so `text` never changes.
} s_file_t;

typedef struct {
    STACK_OF (X509) * chain; // The server's certificate, then its intermediates. NULL: no pair.
    EVP_PKEY *key;
} s_pair_t;

struct tcp_certificates {
    const dt_env_t *env;
    void (*configure) (SSL_CTX *context);
    s_file_t cert, key, client_ca;
    s_pair_t pair;               // In use.
    s_pair_t next;               // Was read later and matches, but is not valid now.
    STACK_OF (X509) * anchors;   // The client CAs in use. NULL: clients need no certificate.
    SSL_CTX *context;            // Made from `pair` and `anchors`.
    char logged_next[WHY_BYTES]; // Why `next` is not valid, as last logged.
    char logged_pair[WHY_BYTES]; // The same for `pair`.
};

__attribute__ ((format (printf, 2, 3))) static bool s_fail (char *why, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (why, WHY_BYTES, format, arguments);
    va_end (arguments);
    return false;
}

static bool s_fail_in (char *why, const s_file_t *file, const char *cause)
{
    return s_fail (why, "cannot load %s for TLS: %s", file->path, cause);
}

// --- files ---------------------------------------------------------------------------------------

static void s_wipe (dt_buffer_t *text)
{
    if (text->data) {
        OPENSSL_cleanse (text->data, text->bytes);
    }
    dt_buffer_deinit (text);
}

// Returns 0 or an errno.
static int s_read_all (int fd, dt_buffer_t *text)
{
    ssize_t got = 0;
    do {
        got = read (fd, dt_buffer_reserve (text, READ_BYTES), READ_BYTES);
        text->bytes += got > 0 ? (size_t) got : 0;
    } while (got > 0 && text->bytes <= FILE_BYTES_MAX);
    return got < 0 ? errno : got > 0 ? EFBIG : 0;
}

// Returns whether the contents or the error have changed. Only the first read may wait for a pipe.
static bool s_read (s_file_t *self, bool is_first)
{
    if (!self->path || self->is_pipe) {
        return false;
    }
    dt_buffer_t text = {0};
    struct stat status;
    const int fd = open (self->path, O_RDONLY | O_CLOEXEC | (is_first ? 0 : O_NONBLOCK));
    const int error = fd < 0 ? errno : s_read_all (fd, &text);
    if (fd >= 0) {
        self->is_pipe = is_first && fstat (fd, &status) == 0 && !S_ISREG (status.st_mode);
        close (fd);
    }
    const bool is_same = error == self->error && text.bytes == self->text.bytes &&
                         (text.bytes == 0 || memcmp (text.data, self->text.data, text.bytes) == 0);
    s_wipe (&self->text);
    self->text = text;
    self->error = error;
    return !is_same;
}

// Returns NULL after setting `why`.
static BIO *s_open (const s_file_t *file, char *why)
{
    if (file->error != 0 || file->text.bytes == 0) {
        s_fail_in (why, file, file->error != 0 ? strerror (file->error) : "the file is empty");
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
static STACK_OF (X509) * s_parse_certificates (const s_file_t *file, char *why)
{
    BIO *in = s_open (file, why);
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
    s_fail_in (why, file,
               is_whole ? "the file has no certificate in PEM format"
                        : "a certificate in the file is damaged or incomplete");
    sk_X509_pop_free (all, X509_free);
    return NULL;
}

// --- pairs ---------------------------------------------------------------------------------------

static void s_pair_deinit (s_pair_t *pair)
{
    sk_X509_pop_free (pair->chain, X509_free);
    EVP_PKEY_free (pair->key);
    *pair = (s_pair_t){0};
}

// An SSL_CTX has a slot for each kind of key, and would accept an RSA key beside an ECDSA
// certificate. So the two are compared here.
static bool s_parse_pair (const tcp_certificates_t *self, s_pair_t *pair, char *why)
{
    pair->chain = s_parse_certificates (&self->cert, why);
    BIO *in = pair->chain ? s_open (&self->key, why) : NULL;
    if (in) {
        pair->key = PEM_read_bio_PrivateKey (in, NULL, s_no_passphrase, NULL);
        BIO_free (in);
        if (!pair->key) {
            s_fail_in (why, &self->key,
                       "the file has no private key in PEM format, or the key has a passphrase");
        } else if (X509_check_private_key (sk_X509_value (pair->chain, 0), pair->key) == 1) {
            return true;
        } else {
            s_fail (why, "%s is not the key of the first certificate in %s", self->key.path,
                    self->cert.path);
        }
    }
    s_pair_deinit (pair);
    return false;
}

static int64_t s_moment_ms (const ASN1_TIME *moment)
{
    struct tm parts;
    return ASN1_TIME_to_tm (moment, &parts) == 1 ? 1000 * (int64_t) timegm (&parts) : 0;
}

// Logs why a pair is not valid, unless that is what `logged` holds.
static bool s_check_dates (const tcp_certificates_t *self, const s_pair_t *pair, char *logged,
                           const char *consequence)
{
    const X509 *leaf = sk_X509_value (pair->chain, 0);
    const int64_t now_ms = self->env->wall_ms (self->env);
    const int64_t begins_ms = s_moment_ms (X509_get0_notBefore (leaf));
    const int64_t expires_ms = s_moment_ms (X509_get0_notAfter (leaf));
    const bool is_early = now_ms < begins_ms;
    char why[WHY_BYTES] = "";
    if (is_early || now_ms > expires_ms) {
        char moment[DT_CALENDAR_BYTES];
        dt_calendar_write ((uint64_t) (is_early ? begins_ms : expires_ms), moment);
        s_fail (why, "the certificate from %s %s %.*s", self->cert.path,
                is_early ? "is not valid before" : "expired at", DT_CALENDAR_BYTES, moment);
    }
    if (*why && strcmp (why, logged) != 0) {
        dt_log_error (self->env, s_part, "%s; %s", why, consequence);
    }
    memcpy (logged, why, sizeof why);
    return !*why;
}

// --- contexts ------------------------------------------------------------------------------------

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

// Replace the context. False: OpenSSL refuses the certificates, for example for a weak key.
static bool s_use (tcp_certificates_t *self, const s_pair_t *pair, STACK_OF (X509) * anchors,
                   char *why)
{
    SSL_CTX *context = SSL_CTX_new (TLS_server_method ());
    dt_assert (context);
    self->configure (context);
    ERR_clear_error ();
    bool presents = SSL_CTX_use_certificate (context, sk_X509_value (pair->chain, 0)) == 1 &&
                    SSL_CTX_use_PrivateKey (context, pair->key) == 1;
    for (int i = 1; presents && i < sk_X509_num (pair->chain); i++) {
        presents = SSL_CTX_add1_chain_cert (context, sk_X509_value (pair->chain, i)) == 1;
    }
    if (!presents || (anchors && !s_require_clients (context, anchors))) {
        const char *reason = ERR_reason_error_string (ERR_peek_last_error ());
        SSL_CTX_free (context);
        return s_fail_in (why, presents ? &self->client_ca : &self->cert,
                          reason ? reason : "OpenSSL does not accept it");
    }
    SSL_CTX_free (self->context); // Existing connections hold their own references.
    self->context = context;
    return true;
}

// --- renewal -------------------------------------------------------------------------------------

static void s_renew_pair (tcp_certificates_t *self)
{
    static const char kept[] = "the current certificate stays in use";
    char why[WHY_BYTES] = "";
    const bool has_new_cert = s_read (&self->cert, false);
    const bool has_new_key = s_read (&self->key, false);
    if (has_new_cert || has_new_key) {
        s_pair_deinit (&self->next);
        *self->logged_next = 0;
        (void) s_parse_pair (self, &self->next, why);
    }
    if (self->next.chain && s_check_dates (self, &self->next, self->logged_next, kept)) {
        if (s_use (self, &self->next, self->anchors, why)) {
            const s_pair_t old = self->pair;
            self->pair = self->next;
            self->next = old;
            dt_log_info (self->env, s_part, "using the new certificate in %s", self->cert.path);
        }
        s_pair_deinit (&self->next);
    }
    if (*why) {
        dt_log_error (self->env, s_part, "%s; %s", why, kept);
    }
}

static void s_renew_anchors (tcp_certificates_t *self)
{
    if (!s_read (&self->client_ca, false)) {
        return;
    }
    char why[WHY_BYTES] = "";
    STACK_OF (X509) *anchors = s_parse_certificates (&self->client_ca, why);
    if (anchors && s_use (self, &self->pair, anchors, why)) {
        sk_X509_pop_free (self->anchors, X509_free);
        self->anchors = anchors;
        dt_log_info (self->env, s_part, "using the new client CAs in %s", self->client_ca.path);
    } else {
        sk_X509_pop_free (anchors, X509_free);
        dt_log_error (self->env, s_part, "%s; the current client CAs stay in use", why);
    }
}

static void s_check_pair_in_use (tcp_certificates_t *self)
{
    (void) s_check_dates (self, &self->pair, self->logged_pair,
                          "it is in use, so clients will refuse to connect");
}

void tcp_certificates_renew (tcp_certificates_t *self)
{
    s_renew_pair (self);
    s_renew_anchors (self);
    s_check_pair_in_use (self);
    ERR_clear_error ();
}

// --- lifecycle -----------------------------------------------------------------------------------

static void s_file_init (s_file_t *self, const char *path)
{
    self->path = path ? dt_strdup (path) : NULL;
    (void) s_read (self, true);
}

static void s_file_deinit (s_file_t *self)
{
    s_wipe (&self->text);
    free (self->path);
}

int tcp_certificates_new (tcp_certificates_t **self_p, const tcp_tls_files_t *files,
                          void (*configure) (SSL_CTX *context), const dt_env_t *env)
{
    tcp_certificates_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->configure = configure;
    s_file_init (&self->cert, files->cert);
    s_file_init (&self->key, files->key);
    s_file_init (&self->client_ca, files->client_ca);
    char why[WHY_BYTES] = "";
    bool good = s_parse_pair (self, &self->pair, why);
    if (good && files->client_ca) {
        self->anchors = s_parse_certificates (&self->client_ca, why);
        good = self->anchors != NULL;
    }
    good = good && s_use (self, &self->pair, self->anchors, why);
    ERR_clear_error ();
    if (!good) {
        dt_log_error (env, s_part, "%s", why);
        tcp_certificates_destroy (&self);
        return DT_ERR_USAGE;
    }
    s_check_pair_in_use (self);
    *self_p = self;
    return 0;
}

void tcp_certificates_destroy (tcp_certificates_t **self_p)
{
    tcp_certificates_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        SSL_CTX_free (self->context);
        sk_X509_pop_free (self->anchors, X509_free);
        s_pair_deinit (&self->pair);
        s_pair_deinit (&self->next);
        s_file_deinit (&self->cert);
        s_file_deinit (&self->key);
        s_file_deinit (&self->client_ca);
        free (self);
    }
}

SSL_CTX *tcp_certificates_context (const tcp_certificates_t *self)
{
    return self->context;
}
