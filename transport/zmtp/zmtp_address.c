#include "transport/zmtp/zmtp_address.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "transport/protocol/protocol_endpoint.h"

static socklen_t s_read_path (zmtp_address_t *self, const char *path)
{
    size_t bytes = strlen (path);
    if (bytes == 0 || bytes >= sizeof self->path.sun_path || *path == '*') {
        return 0;
    }
    self->path.sun_family = AF_UNIX;
    memcpy (self->path.sun_path, path, bytes + 1);
    if (*path == '@') { // it is no file
        self->path.sun_path[0] = 0;
        return (socklen_t) (offsetof (struct sockaddr_un, sun_path) + bytes);
    }
    return sizeof self->path;
}

// An interface by its name or its number; 0: there is none.
static uint32_t s_read_zone (const char *zone)
{
    uint32_t number = if_nametoindex (zone);
    return number ? number : (uint32_t) strtoul (zone, NULL, 10);
}

static socklen_t s_read_host (zmtp_address_t *self, char *host, uint16_t port)
{
    if (inet_pton (AF_INET, strcmp (host, "*") == 0 ? "0.0.0.0" : host, &self->ipv4.sin_addr) ==
        1) {
        self->ipv4.sin_family = AF_INET;
        self->ipv4.sin_port = htons (port);
        return sizeof self->ipv4;
    }
    char *zone = strchr (host, '%');
    if (zone) {
        *zone = 0;
        self->ipv6.sin6_scope_id = s_read_zone (zone + 1);
    }
    if ((zone && self->ipv6.sin6_scope_id == 0) ||
        inet_pton (AF_INET6, host, &self->ipv6.sin6_addr) != 1) {
        return 0;
    }
    self->ipv6.sin6_family = AF_INET6;
    self->ipv6.sin6_port = htons (port);
    return sizeof self->ipv6;
}

socklen_t zmtp_address_read (zmtp_address_t *self, const char *endpoint)
{
    char host[PROTOCOL_HOST_BYTES];
    memset (self, 0, sizeof *self);
    if (!protocol_endpoint_is_valid (endpoint, strlen (endpoint))) {
        return 0;
    }
    if (!protocol_endpoint_host (endpoint, host)) {
        return s_read_path (self, endpoint + strlen ("ipc://"));
    }
    return s_read_host (self, host, (uint16_t) strtoul (strrchr (endpoint, ':') + 1, NULL, 10));
}
