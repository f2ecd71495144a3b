#include "transport/http/http_tls.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/tcp/tcp_renewal.h"

struct http_tls_pair {
    atomic_uint users;
    char *certificate, *key; // The contents of the files.
    gnutls_certificate_credentials_t credentials;
};

struct http_tls {
    pthread_mutex_t lock; // For the members below.
    tcp_renewal_t renewal;
    http_tls_pair_t *pair;
};

static gnutls_datum_t s_datum (char *text)
{
    return (gnutls_datum_t){(unsigned char *) text, (unsigned) strlen (text)};
}

// Returns whether the pair may be used.
static bool s_parse (http_tls_pair_t *pair, tcp_renewal_t *renewal)
{
    const gnutls_datum_t certificate = s_datum (pair->certificate), key = s_datum (pair->key);
    tcp_renewal_dates_t dates = {0};
    gnutls_x509_crt_t leaf;
    int rc = gnutls_x509_crt_init (&leaf);
    dt_assert (rc == 0);
    rc = gnutls_x509_crt_import (leaf, &certificate, GNUTLS_X509_FMT_PEM);
    if (rc == 0) {
        dates.begins_ms = 1000 * (int64_t) gnutls_x509_crt_get_activation_time (leaf);
        dates.expires_ms = 1000 * (int64_t) gnutls_x509_crt_get_expiration_time (leaf);
    }
    gnutls_x509_crt_deinit (leaf);
    if (rc != 0) {
        return tcp_renewal_refuse (renewal, "%s is not a certificate in PEM format",
                                   renewal->certificates.path);
    }
    rc = gnutls_certificate_set_x509_key_mem (pair->credentials, &certificate, &key,
                                              GNUTLS_X509_FMT_PEM);
    if (rc == GNUTLS_E_CERTIFICATE_KEY_MISMATCH) {
        return tcp_renewal_refuse_key (renewal);
    }
    if (rc < 0) {
        return tcp_renewal_refuse (
            renewal,
            "cannot use %s with %s; both must be complete PEM files, and the key must have "
            "no password (%s)",
            renewal->certificates.path, renewal->key.path, gnutls_strerror (rc));
    }
    return tcp_renewal_admits (renewal, dates);
}

static bool s_load (void *server, tcp_renewal_t *renewal)
{
    http_tls_t *self = server;
    const tcp_renewal_file_t *file =
        renewal->certificates.problem ? &renewal->certificates : &renewal->key;
    if (file->problem) {
        return tcp_renewal_refuse (renewal, "cannot read %s: %s", file->path, file->problem);
    }
    http_tls_pair_t *pair = dt_zalloc (1, sizeof *pair);
    atomic_init (&pair->users, 1);
    pair->certificate = dt_strdup ((const char *) renewal->certificates.text.data);
    pair->key = dt_strdup ((const char *) renewal->key.text.data);
    const int rc = gnutls_certificate_allocate_credentials (&pair->credentials);
    dt_assert (rc == 0);
    if (!s_parse (pair, renewal)) {
        http_tls_release (pair);
        return false;
    }
    http_tls_release (self->pair);
    self->pair = pair;
    return true;
}

int http_tls_new (http_tls_t **self_p, const http_tls_files_t *files, const dt_env_t *env,
                  char why[HTTP_TLS_WHY_BYTES])
{
    http_tls_t *self = dt_zalloc (1, sizeof *self);
    pthread_mutex_init (&self->lock, NULL);
    // No pipes: a node reads the files once to check its settings, and again to start its console.
    const tcp_renewal_options_t options = {
        .env = env, .part = "http", .load = s_load, .server = self};
    if (!tcp_renewal_start (&self->renewal, &options, files->certificate, files->key)) {
        snprintf (why, HTTP_TLS_WHY_BYTES, "%s", self->renewal.why);
        http_tls_destroy (&self);
        return DT_ERR_USAGE;
    }
    *self_p = self;
    return 0;
}

void http_tls_destroy (http_tls_t **self_p)
{
    http_tls_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        http_tls_release (self->pair);
        pthread_mutex_destroy (&self->lock);
        tcp_renewal_deinit (&self->renewal);
        free (self);
    }
}

http_tls_pair_t *http_tls_acquire (http_tls_t *self)
{
    pthread_mutex_lock (&self->lock);
    tcp_renewal_check (&self->renewal);
    http_tls_pair_t *pair = self->pair;
    atomic_fetch_add (&pair->users, 1);
    pthread_mutex_unlock (&self->lock);
    return pair;
}

void http_tls_release (http_tls_pair_t *pair)
{
    if (!pair || atomic_fetch_sub (&pair->users, 1) > 1) {
        return;
    }
    gnutls_certificate_free_credentials (pair->credentials);
    explicit_bzero (pair->key, strlen (pair->key));
    free (pair->certificate);
    free (pair->key);
    free (pair);
}

const char *http_tls_certificate (const http_tls_pair_t *pair)
{
    return pair->certificate;
}

const char *http_tls_key (const http_tls_pair_t *pair)
{
    return pair->key;
}

void http_tls_present (const http_tls_pair_t *pair, void *session)
{
    const int rc = gnutls_credentials_set (session, GNUTLS_CRD_CERTIFICATE, pair->credentials);
    dt_assert (rc == 0);
}
