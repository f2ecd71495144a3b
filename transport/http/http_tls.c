#include "transport/http/http_tls.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

enum { FILE_BYTES_MAX = 1024 * 1024 };

#define CHECK_EVERY_NS INT64_C (1000000000)

struct http_tls_pair {
    atomic_uint users;
    char *certificate, *key;                      // The contents of the files.
    gnutls_certificate_credentials_t credentials; // NULL until they have been parsed.
    int64_t begins_ms, expires_ms;                // The certificate is valid in between.
};

struct http_tls {
    const dt_env_t *env;
    char *certificate_file, *key_file;
    pthread_mutex_t lock; // For the members below.
    http_tls_pair_t *pair;
    int64_t checked_ns;
    char logged[HTTP_TLS_WHY_BYTES]; // The last problem, so that each is logged once.
};

// Returns NULL after setting `why`.
static char *s_read (const char *path, char *why)
{
    struct stat status;
    const int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const bool is_open = fd >= 0 && fstat (fd, &status) == 0;
    char *text = NULL;
    if (is_open && (!S_ISREG (status.st_mode) || status.st_size > FILE_BYTES_MAX)) {
        snprintf (why, HTTP_TLS_WHY_BYTES, "%s is not a regular file of at most 1 MiB", path);
    } else {
        text = is_open ? dt_zalloc ((size_t) status.st_size + 1, 1) : NULL;
        if (!text || read (fd, text, (size_t) status.st_size) < 0) {
            snprintf (why, HTTP_TLS_WHY_BYTES, "cannot read %s: %s", path, strerror (errno));
            free (text);
            text = NULL;
        }
    }
    if (fd >= 0) {
        close (fd);
    }
    return text;
}

static http_tls_pair_t *s_read_pair (const http_tls_t *self, char *why)
{
    http_tls_pair_t *pair = dt_zalloc (1, sizeof *pair);
    atomic_init (&pair->users, 1);
    pair->certificate = s_read (self->certificate_file, why);
    pair->key = pair->certificate ? s_read (self->key_file, why) : NULL;
    if (!pair->key) {
        http_tls_release (pair);
        return NULL;
    }
    return pair;
}

static gnutls_datum_t s_datum (char *text)
{
    return (gnutls_datum_t){(unsigned char *) text, (unsigned) strlen (text)};
}

static bool s_parse (const http_tls_t *self, http_tls_pair_t *pair, char *why)
{
    const gnutls_datum_t certificate = s_datum (pair->certificate), key = s_datum (pair->key);
    gnutls_x509_crt_t leaf;
    int rc = gnutls_x509_crt_init (&leaf);
    dt_assert (rc == 0);
    rc = gnutls_x509_crt_import (leaf, &certificate, GNUTLS_X509_FMT_PEM);
    if (rc == 0) {
        pair->begins_ms = 1000 * (int64_t) gnutls_x509_crt_get_activation_time (leaf);
        pair->expires_ms = 1000 * (int64_t) gnutls_x509_crt_get_expiration_time (leaf);
    }
    gnutls_x509_crt_deinit (leaf);
    if (rc != 0) {
        snprintf (why, HTTP_TLS_WHY_BYTES, "%s is not a certificate in PEM format",
                  self->certificate_file);
        return false;
    }
    rc = gnutls_certificate_allocate_credentials (&pair->credentials);
    dt_assert (rc == 0);
    rc = gnutls_certificate_set_x509_key_mem (pair->credentials, &certificate, &key,
                                              GNUTLS_X509_FMT_PEM);
    if (rc == GNUTLS_E_CERTIFICATE_KEY_MISMATCH) {
        snprintf (why, HTTP_TLS_WHY_BYTES, "%s is not the key of the first certificate in %s",
                  self->key_file, self->certificate_file);
    } else if (rc < 0) {
        snprintf (why, HTTP_TLS_WHY_BYTES,
                  "cannot use %s with %s; both must be complete PEM files, and the key must have "
                  "no password (%s)",
                  self->certificate_file, self->key_file, gnutls_strerror (rc));
    }
    return rc >= 0;
}

static bool s_is_valid_now (const http_tls_t *self, const http_tls_pair_t *pair, char *why)
{
    const int64_t now_ms = self->env->wall_ms (self->env);
    const bool is_early = now_ms < pair->begins_ms;
    if (!is_early && now_ms <= pair->expires_ms) {
        return true;
    }
    char moment[DT_CALENDAR_BYTES];
    dt_calendar_write ((uint64_t) (is_early ? pair->begins_ms : pair->expires_ms), moment);
    snprintf (why, HTTP_TLS_WHY_BYTES, "the certificate in %s %s %.*s", self->certificate_file,
              is_early ? "is not valid before" : "expired at", DT_CALENDAR_BYTES, moment);
    return false;
}

static void s_check_files (http_tls_t *self)
{
    char why[HTTP_TLS_WHY_BYTES] = "";
    http_tls_pair_t *pair = s_read_pair (self, why);
    if (pair && strcmp (pair->certificate, self->pair->certificate) == 0 &&
        strcmp (pair->key, self->pair->key) == 0) {
        (void) s_is_valid_now (self, self->pair, why);
    } else if (pair && s_parse (self, pair, why) && s_is_valid_now (self, pair, why)) {
        http_tls_pair_t *old = self->pair;
        self->pair = pair;
        pair = old;
        dt_log_info (self->env, "http", "using the new certificate in %s", self->certificate_file);
    }
    http_tls_release (pair);
    if (*why && strcmp (why, self->logged) != 0) {
        dt_log_error (self->env, "http", "%s; the node keeps its current certificate", why);
    }
    memcpy (self->logged, why, sizeof why);
}

int http_tls_new (http_tls_t **self_p, const http_tls_files_t *files, const dt_env_t *env,
                  char why[HTTP_TLS_WHY_BYTES])
{
    http_tls_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->certificate_file = dt_strdup (files->certificate);
    self->key_file = dt_strdup (files->key);
    self->checked_ns = env->now_ns (env) - CHECK_EVERY_NS;
    pthread_mutex_init (&self->lock, NULL);
    self->pair = s_read_pair (self, why);
    if (!self->pair || !s_parse (self, self->pair, why)) {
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
        free (self->certificate_file);
        free (self->key_file);
        free (self);
    }
}

http_tls_pair_t *http_tls_acquire (http_tls_t *self)
{
    pthread_mutex_lock (&self->lock);
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns - self->checked_ns >= CHECK_EVERY_NS) {
        self->checked_ns = now_ns;
        s_check_files (self);
    }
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
    if (pair->credentials) {
        gnutls_certificate_free_credentials (pair->credentials);
    }
    if (pair->key) {
        explicit_bzero (pair->key, strlen (pair->key));
    }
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
