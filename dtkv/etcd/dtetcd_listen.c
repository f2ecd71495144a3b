#include "dtkv/etcd/dtetcd_listen.h"

#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/etcd/dtetcd_url.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/tcp/tcp_listen.h"

static const char s_part[] = "dtetcd"; // in log lines

enum { BACKLOG = 4096 }; // after a failure, all clients reconnect at once

// Clients are told to go there: an address that means everywhere means this machine's name.
static void s_name (dtetcd_listen_t *self, const char *address)
{
    char host[256] = "localhost";
    const char *port = strrchr (address, ':');
    bool everywhere = strncmp (address, "0.0.0.0:", 8) == 0;
    if (everywhere) {
        (void) gethostname (host, sizeof host - 1);
    }
    snprintf (self->url, sizeof self->url, "%s://%s%s", self->secure[0] ? "https" : "http",
              everywhere ? host : address, everywhere ? port : "");
}

// Go listens at the IPv4 address of a name that has both kinds, and clients that are given 127.0.0.1
// for a server at localhost rely on that. Returns whether the host was a name, not an address.
static bool s_prefer_ipv4 (char endpoint[DTETCD_URL_BYTES], char host[PROTOCOL_HOST_BYTES])
{
    (void) protocol_endpoint_host (endpoint, host);
    if (strchr (host, ':') || host[strspn (host, "0123456789.*")] == 0) {
        return false;
    }
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char address[INET_ADDRSTRLEN], port[8];
    if (getaddrinfo (host, NULL, &hints, &found) != 0) {
        return true;
    }
    if (getnameinfo (found->ai_addr, found->ai_addrlen, address, sizeof address, NULL, 0,
                     NI_NUMERICHOST) == 0) {
        snprintf (port, sizeof port, "%s", strrchr (endpoint, ':'));
        snprintf (endpoint, DTETCD_URL_BYTES, "tcp://%s%s", address, port);
    }
    freeaddrinfo (found);
    return true;
}

static int s_listen (dtetcd_listen_t *self, const char *url, size_t bytes,
                     const dtetcd_options_t *options, const dt_env_t *env)
{
    bool secure = bytes > 8 && strncasecmp (url, "https://", 8) == 0;
    bytes -= bytes > 0 && url[bytes - 1] == '/';
    bool bare = !memchr (url, '/', bytes) && memchr (url, ':', bytes); // HOST:PORT
    size_t skip = bare ? 0 : secure ? 8 : 7;
    char endpoint[DTETCD_URL_BYTES], address[TCP_ADDRESS_BYTES];
    if (bytes <= skip || (skip == 7 && strncasecmp (url, "http://", 7) != 0) || bytes > 300) {
        dt_log_error (env, s_part, "%s: %.*s is not a URL like http://127.0.0.1:2379",
                      self->setting, (int) (bytes < 100 ? bytes : 100), url);
        return DT_ERR_USAGE;
    }
    if (secure && !*options->cert) {
        dt_log_error (env, s_part, "%s: an https URL needs --cert and --cert-key", self->setting);
        return DT_ERR_USAGE;
    }
    if (self->count == DTETCD_LISTEN_MAX) {
        dt_log_error (env, s_part, "%s: at most %d URLs are allowed", self->setting,
                      DTETCD_LISTEN_MAX);
        return DT_ERR_USAGE;
    }
    snprintf (endpoint, sizeof endpoint, "tcp://%.*s", (int) (bytes - skip), url + skip);
    const char *why = protocol_endpoint_refuse (endpoint, strlen (endpoint));
    if (why) {
        dt_log_error (env, s_part, "%s: %.*s is not a URL like http://127.0.0.1:2379: %s",
                      self->setting, (int) bytes, url,
                      memchr (url + skip, '/', bytes - skip) ? "it has a path" : why);
        return DT_ERR_USAGE;
    }
    char host[PROTOCOL_HOST_BYTES], named[PROTOCOL_HOST_BYTES + 8];
    const bool is_name = s_prefer_ipv4 (endpoint, host);
    int rc =
        tcp_listen (env, self->setting, endpoint, BACKLOG, &self->sockets[self->count], address);
    if (rc == 0) {
        self->secure[self->count] = secure;
        if (self->count++ == 0) {
            // A certificate is usually issued for the name, so clients are given the name.
            snprintf (named, sizeof named, "%s%.7s", host, strrchr (address, ':'));
            s_name (self, is_name && secure ? named : address);
        }
    }
    return rc;
}

static bool s_is_exposed (const dtetcd_listen_t *self, const dtetcd_options_t *options)
{
    bool exposed = false;
    for (size_t i = 0; i < self->count; i++) {
        bool guarded = self->secure[i] && *options->client_ca;
        exposed = exposed || (!guarded && !dtetcd_url_is_near (self->sockets[i]));
    }
    return exposed;
}

// An operator who gives a certificate believes that the clients' connections use it.
static int s_check_tls_is_used (const dtetcd_listen_t *self, const dtetcd_options_t *options,
                                const dt_env_t *env)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->secure[i]) {
            return 0;
        }
    }
    if (*options->client_ca) {
        dt_log_error (env, s_part,
                      "client-ca: no URL in --listen begins with https://, so no client would be "
                      "asked for a certificate");
        return DT_ERR_USAGE;
    }
    if (*options->cert && !strcasestr (options->listen_metrics, "https://")) {
        dt_log_error (env, s_part,
                      "cert: no URL in --listen begins with https://, so clients would connect "
                      "without TLS; use https://, or leave out --cert and --cert-key");
        return DT_ERR_USAGE;
    }
    return 0;
}

static int s_listen_at_all (dtetcd_listen_t *self, const char *urls,
                            const dtetcd_options_t *options, const dt_env_t *env)
{
    int rc = 0;
    for (const char *url = urls; rc == 0 && *url;) {
        size_t bytes = strcspn (url, ", ");
        rc = s_listen (self, url, bytes, options, env);
        url += bytes + strspn (url + bytes, ", ");
    }
    return rc;
}

int dtetcd_listen_metrics (dtetcd_listen_t *self, const dtetcd_options_t *options,
                           const dt_env_t *env)
{
    *self = (dtetcd_listen_t){.setting = "listen-metrics"};
    const int rc = s_listen_at_all (self, options->listen_metrics, options, env);
    while (rc != 0 && self->count > 0) {
        close (self->sockets[--self->count]);
    }
    return rc;
}

int dtetcd_listen (dtetcd_listen_t *self, const dtetcd_options_t *options, const dt_env_t *env)
{
    *self = (dtetcd_listen_t){.setting = "listen"};
    int rc = s_listen_at_all (self, options->listen, options, env);
    if (rc == 0 && self->count == 0) {
        dt_log_error (env, s_part, "listen: no URL is given; use one like http://127.0.0.1:2379");
        rc = DT_ERR_USAGE;
    }
    rc = rc ? rc : s_check_tls_is_used (self, options, env);
    self->is_exposed = s_is_exposed (self, options);
    if (rc == 0 && *options->advertise) {
        snprintf (self->url, sizeof self->url, "%s", options->advertise);
    } else if (rc == 0) {
        dtetcd_url_choose (self, options);
    }
    while (rc != 0 && self->count > 0) {
        close (self->sockets[--self->count]);
    }
    return rc;
}
