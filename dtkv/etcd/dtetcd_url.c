#include "dtkv/etcd/dtetcd_url.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "transport/tcp/tcp_listen.h"

enum { HOST_BYTES = 256 };

typedef struct {
    X509 *certificate;     // owned; NULL without TLS
    bool takes_ipv6;       // The socket does.
    char route[IFNAMSIZ];  // the interface that has the default route; "" if none has
    char host[HOST_BYTES]; // the best so far
    int rank;              // of `host`; higher is better
} s_choice_t;

static X509 *s_read_certificate (const char *path)
{
    FILE *file = fopen (path, "re");
    X509 *certificate = file ? PEM_read_X509 (file, NULL, NULL, NULL) : NULL;
    if (file) {
        fclose (file);
    }
    return certificate;
}

static void s_find_default_route (char route[IFNAMSIZ])
{
    char line[256], name[IFNAMSIZ], destination[16];
    FILE *file = fopen ("/proc/net/route", "re");
    while (file && !*route && fgets (line, sizeof line, file)) {
        if (sscanf (line, "%15s %15s", name, destination) == 2 &&
            strcmp (destination, "00000000") == 0) {
            memcpy (route, name, IFNAMSIZ);
        }
    }
    if (file) {
        fclose (file);
    }
}

// A host for which the certificate is valid beats all others, because clients would refuse those.
static void s_offer (s_choice_t *self, const char *host, int rank)
{
    if (self->certificate && (X509_check_ip_asc (self->certificate, host, 0) == 1 ||
                              X509_check_host (self->certificate, host, 0,
                                               X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1)) {
        rank += 100;
    }
    if (rank > self->rank) {
        self->rank = rank;
        snprintf (self->host, sizeof self->host, "%s", host);
    }
}

static void s_offer_interface (s_choice_t *self, const struct ifaddrs *interface)
{
    const struct sockaddr *address = interface->ifa_addr;
    if (!address || !(interface->ifa_flags & IFF_UP)) {
        return;
    }
    const bool is_ipv4 = address->sa_family == AF_INET;
    const bool is_ipv6 =
        address->sa_family == AF_INET6 && self->takes_ipv6 &&
        !IN6_IS_ADDR_LINKLOCAL (&((const struct sockaddr_in6 *) address)->sin6_addr);
    char host[HOST_BYTES];
    if ((is_ipv4 || is_ipv6) &&
        getnameinfo (address, is_ipv4 ? sizeof (struct sockaddr_in) : sizeof (struct sockaddr_in6),
                     host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0) {
        const int reach = interface->ifa_flags & IFF_LOOPBACK              ? 2
                          : strcmp (interface->ifa_name, self->route) == 0 ? 8
                                                                           : 6;
        s_offer (self, host, reach + is_ipv4);
    }
}

// The best host for a socket that listens on all addresses.
static void s_choose_host (s_choice_t *self)
{
    // Without TLS the host's name is the last resort, because clients often cannot resolve it.
    char name[HOST_BYTES] = "localhost";
    (void) gethostname (name, sizeof name - 1);
    s_offer (self, name, self->certificate ? 4 : 1);
    s_find_default_route (self->route);
    struct ifaddrs *interfaces = NULL;
    if (getifaddrs (&interfaces) == 0) {
        for (const struct ifaddrs *interface = interfaces; interface;
             interface = interface->ifa_next) {
            s_offer_interface (self, interface);
        }
        freeifaddrs (interfaces);
    }
}

static bool s_begins (const char *text, const char *start)
{
    return strncmp (text, start, strlen (start)) == 0;
}

bool dtetcd_url_is_near (int socket)
{
    char address[TCP_ADDRESS_BYTES];
    tcp_listen_name (socket, false, address);
    return s_begins (address, "127.") || s_begins (address, "[::1]");
}

void dtetcd_url_choose (dtetcd_listen_t *listen, const dtetcd_options_t *options)
{
    size_t chosen = 0;
    while (chosen < listen->count && dtetcd_url_is_near (listen->sockets[chosen])) {
        chosen++;
    }
    if (chosen == listen->count) {
        return;
    }
    char address[TCP_ADDRESS_BYTES];
    tcp_listen_name (listen->sockets[chosen], false, address);
    const char *scheme = listen->secure[chosen] ? "https" : "http";
    if (!s_begins (address, "0.0.0.0:") && !s_begins (address, "[::]:")) {
        if (chosen > 0) {
            snprintf (listen->url, sizeof listen->url, "%s://%s", scheme, address);
        }
        return;
    }
    s_choice_t choice = {
        .certificate = listen->secure[chosen] ? s_read_certificate (options->cert) : NULL,
        .takes_ipv6 = *address == '[',
    };
    s_choose_host (&choice);
    const bool is_ipv6 = strchr (choice.host, ':');
    snprintf (listen->url, sizeof listen->url, "%s://%s%s%s%s", scheme, is_ipv6 ? "[" : "",
              choice.host, is_ipv6 ? "]" : "", strrchr (address, ':'));
    X509_free (choice.certificate);
    ERR_clear_error ();
}
