// etcd_remote_tls - checks a client's files for TLS before it connects.

#include <dlfcn.h>
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dtkv/service/etcd/etcd_curl.h"
#include "dtkv/service/etcd/etcd_remote.h"

enum { S_FILETYPE_PEM = 1 };

typedef int (s_password_fn) (char *buffer, int bytes, int is_writing, void *user);

// The functions of the OpenSSL that libcurl has loaded. dtctl itself does not link it.
typedef struct {
    const void *(*TLS_client_method) (void);
    void *(*SSL_CTX_new) (const void *method);
    void (*SSL_CTX_free) (void *context);
    void (*SSL_CTX_set_default_passwd_cb) (void *context, s_password_fn *ask);
    void (*SSL_CTX_set_default_passwd_cb_userdata) (void *context, void *user);
    int (*SSL_CTX_load_verify_locations) (void *context, const char *file, const char *directory);
    int (*SSL_CTX_use_PrivateKey_file) (void *context, const char *file, int type);
    int (*SSL_CTX_use_certificate_chain_file) (void *context, const char *file);
    int (*SSL_CTX_check_private_key) (const void *context);
    void (*ERR_clear_error) (void);
} s_openssl_t;

static bool s_find (void *library, void *function, const char *name)
{
    void *found = dlsym (library, name);
    memcpy (function, (const void *) &found, sizeof found);
    return found != NULL;
}

static bool s_load (s_openssl_t *ssl)
{
    etcd_curl_t curl;
#define S_FIND(name) s_find (curl.library, (void *) &ssl->name, #name)
    return etcd_curl_load (&curl) && S_FIND (TLS_client_method) && S_FIND (SSL_CTX_new) &&
           S_FIND (SSL_CTX_free) && S_FIND (SSL_CTX_set_default_passwd_cb) &&
           S_FIND (SSL_CTX_set_default_passwd_cb_userdata) &&
           S_FIND (SSL_CTX_load_verify_locations) && S_FIND (SSL_CTX_use_PrivateKey_file) &&
           S_FIND (SSL_CTX_use_certificate_chain_file) && S_FIND (SSL_CTX_check_private_key) &&
           S_FIND (ERR_clear_error);
#undef S_FIND
}

static bool s_refuse (service_caller_t *caller, const char *kind, const char *path, const char *why)
{
    service_note (caller, "cannot use the %s file %s: %s", kind, path, why);
    return false;
}

// Accepts a NULL path. Clears *are_plain if only libcurl may read it: a pipe, or a hardware token.
static bool s_is_readable (service_caller_t *caller, const char *kind, const char *path,
                           bool *are_plain)
{
    struct stat status;
    if (!path || strncasecmp (path, "pkcs11:", 7) == 0) {
        *are_plain &= !path;
        return true;
    }
    if (stat (path, &status) != 0 || access (path, R_OK) != 0) {
        return s_refuse (caller, kind, path, strerror (errno));
    }
    *are_plain &= S_ISREG (status.st_mode);
    return !S_ISDIR (status.st_mode) || s_refuse (caller, kind, path, "it is a directory");
}

// Asking for the password is left to libcurl.
static int s_on_password (char *buffer, int bytes, int is_writing, void *is_encrypted)
{
    (void) is_writing;
    memset (buffer, 0, (size_t) bytes);
    *(bool *) is_encrypted = true;
    return -1;
}

static bool s_check_contents (const s_openssl_t *ssl, void *context,
                              const etcd_remote_options_t *options, const char *key)
{
    if (options->ca && ssl->SSL_CTX_load_verify_locations (context, options->ca, NULL) != 1) {
        return s_refuse (options->caller, "CA", options->ca,
                         "it has no valid certificate in PEM format");
    }
    if (!options->cert) {
        return true;
    }
    bool is_encrypted = false;
    ssl->SSL_CTX_set_default_passwd_cb (context, s_on_password);
    ssl->SSL_CTX_set_default_passwd_cb_userdata (context, &is_encrypted);
    // In this order, a mismatch does not make either file fail to load.
    const bool has_key = ssl->SSL_CTX_use_PrivateKey_file (context, key, S_FILETYPE_PEM) == 1;
    ssl->ERR_clear_error ();
    if (ssl->SSL_CTX_use_certificate_chain_file (context, options->cert) != 1) {
        return s_refuse (options->caller, "certificate", options->cert,
                         "it has no certificate in PEM format, or one that is too weak");
    }
    if (!has_key) {
        return is_encrypted || s_refuse (options->caller, "private key", key,
                                         "it has no private key in PEM format");
    }
    if (ssl->SSL_CTX_check_private_key (context) != 1) {
        service_note (options->caller, "the private key in %s does not match the certificate in %s",
                      key, options->cert);
        return false;
    }
    return true;
}

bool etcd_remote_check_tls (const etcd_remote_options_t *options)
{
    const char *key = options->cert && options->cert_key ? options->cert_key : options->cert;
    bool are_plain = true;
    if (!s_is_readable (options->caller, "CA", options->ca, &are_plain) ||
        !s_is_readable (options->caller, "certificate", options->cert, &are_plain) ||
        !s_is_readable (options->caller, "private key", key, &are_plain)) {
        return false;
    }
    s_openssl_t ssl;
    void *context = are_plain && s_load (&ssl) ? ssl.SSL_CTX_new (ssl.TLS_client_method ()) : NULL;
    if (!context) {
        return true;
    }
    const bool is_usable = s_check_contents (&ssl, context, options, key);
    ssl.SSL_CTX_free (context);
    ssl.ERR_clear_error ();
    return is_usable;
}
