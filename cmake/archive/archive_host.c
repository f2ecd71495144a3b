// archive_host - adapts the libraries of the portable archive to a host of any distribution.
//
// Each program of the archive loads this library before all others, so its functions take the place
// of glibc's. It sets no environment variable, because other programs would inherit it.

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <limits.h>
#include <locale.h>
#include <netdb.h>
#include <nss.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_archive.h"

// These are set before main.
static char s_zones[PATH_MAX], s_certificates[PATH_MAX], s_locales[PATH_MAX], s_charsets[PATH_MAX];

const char *dt_archive_zones (void)
{
    return s_zones;
}

const char *dt_archive_certificates (void)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                // Debian, Arch
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // Fedora
        "/etc/pki/tls/certs/ca-bundle.crt",                  // Red Hat
        "/etc/ssl/ca-bundle.pem",                            // SUSE
        "/etc/ssl/cert.pem",                                 // Alpine
        NULL,
    };
    for (const char *const *file = files; *file; file++) {
        if (access (*file, F_OK) == 0) {
            return *file;
        }
    }
    return s_certificates;
}

// The host's configuration is for another OpenSSL, and may name providers that this one lacks.
char *secure_getenv (const char *name)
{
    if (strcmp (name, "OPENSSL_CONF") == 0) {
        return "/dev/null";
    }
    return getauxval (AT_SECURE) ? NULL : getenv (name);
}

// A host may leave `localhost` to an NSS module, or have no /etc/hosts.
int getaddrinfo (const char *name, const char *service, const struct addrinfo *hints,
                 struct addrinfo **found)
{
    __typeof__ (getaddrinfo) *next = dlsym (RTLD_NEXT, "getaddrinfo");
    const int rc = next (name, service, hints, found);
    const bool is_numeric = hints && (hints->ai_flags & AI_NUMERICHOST);
    if (rc == 0 || !name || is_numeric || strcasecmp (name, "localhost") != 0) {
        return rc;
    }
    return next ("127.0.0.1", service, hints, found);
}

typedef struct {
    char **own;
    int directory;
} s_loan_t;

// Until s_end_loan, the environment has one variable, which names a directory. Such variables are
// lists, so they could not hold a path with a colon. Unlike setenv, this frees nothing that another
// thread may be reading.
static s_loan_t s_lend (const char *name, const char *path)
{
    static char variable[64], *variables[] = {variable, NULL};
    const s_loan_t loan = {environ, open (path, O_PATH | O_CLOEXEC)};
    snprintf (variable, sizeof variable, "%s=/proc/self/fd/%d", name, loan.directory);
    environ = variables;
    return loan;
}

static void s_end_loan (s_loan_t loan)
{
    environ = loan.own;
    close (loan.directory);
}

// Without a locale that glibc can read, dtctl's shell would drop every character outside ASCII.
char *setlocale (int category, const char *locale)
{
    __typeof__ (setlocale) *next = dlsym (RTLD_NEXT, "setlocale");
    char *chosen = next (category, locale);
    if (!chosen && category == LC_CTYPE) {
        const s_loan_t loan = s_lend ("LOCPATH", s_locales);
        chosen = next (category, "C.utf8");
        s_end_loan (loan);
    }
    return chosen;
}

// The host's iconv modules are built for another glibc. An open converter keeps ours loaded.
static void s_load_utf16 (void)
{
    [[maybe_unused]] static iconv_t converters[2];
    const s_loan_t loan = s_lend ("GCONV_PATH", s_charsets);
    converters[0] = iconv_open ("UTF-8", "UTF-16LE");
    converters[1] = iconv_open ("UTF-8", "UTF-16BE");
    s_end_loan (loan);
}

// The host's NSS modules are built for another glibc. These two sources are part of glibc itself.
static void s_limit_name_services (void)
{
    static const char *const databases[] = {"passwd",    "group",    "services",
                                            "protocols", "networks", NULL};
    for (const char *const *database = databases; *database; database++) {
        __nss_configure_lookup (*database, "files");
    }
    __nss_configure_lookup ("hosts", "files dns");
}

// glibc keeps the zone that it has read for as long as TZ stays the same.
static void s_load_local_zone (void)
{
    if (getenv ("TZ") && !getenv ("TZDIR") && access ("/usr/share/zoneinfo", F_OK) != 0) {
        setenv ("TZDIR", s_zones, 1);
        tzset ();
        unsetenv ("TZDIR");
    }
}

// The launcher names the program by its absolute path, FOLDER/libexec/NAME.
__attribute__ ((constructor)) static void s_adapt (void)
{
    const char *path = program_invocation_name;
    const int bytes = (int) (program_invocation_short_name - path);
    snprintf (s_zones, PATH_MAX, "%.*s../share/dongting/zoneinfo", bytes, path);
    snprintf (s_certificates, PATH_MAX, "%.*s../share/dongting/certificates.pem", bytes, path);
    snprintf (s_locales, PATH_MAX, "%.*s../share/dongting/locale", bytes, path);
    snprintf (s_charsets, PATH_MAX, "%.*s../share/dongting/gconv", bytes, path);
    s_limit_name_services ();
    s_load_utf16 ();
    s_load_local_zone ();
}
