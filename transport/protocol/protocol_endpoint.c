#include "transport/protocol/protocol_endpoint.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static const char s_tcp[] = "tcp://";
static const char s_ipc[] = "ipc://";

enum { SCHEME_BYTES = 6 };

static bool s_begins (const char *text, size_t bytes, const char *with)
{
    return bytes >= strlen (with) && strncmp (text, with, strlen (with)) == 0;
}

static bool s_is_port (const char *text, size_t bytes)
{
    unsigned port = 0;
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] < '0' || text[i] > '9' || i == 5) {
            return bytes == 1 && text[0] == '*';
        }
        port = port * 10 + (unsigned) (text[i] - '0');
    }
    return bytes > 0 && port <= 65535;
}

// An address between brackets, with or without a zone: fe80::1%eth0.
static bool s_is_ipv6 (const char *text, size_t bytes, struct in6_addr *address)
{
    char copy[INET6_ADDRSTRLEN];
    const char *zone = memchr (text, '%', bytes);
    size_t length = zone ? (size_t) (zone - text) : bytes;
    if (length >= sizeof copy || (zone && zone + 1 == text + bytes)) {
        return false;
    }
    memcpy (copy, text, length);
    copy[length] = 0;
    return inet_pton (AF_INET6, copy, address) == 1;
}

static bool s_is_ipv4 (const char *text, size_t bytes)
{
    char copy[INET_ADDRSTRLEN];
    struct in_addr address;
    if (bytes >= sizeof copy) {
        return false;
    }
    memcpy (copy, text, bytes);
    copy[bytes] = 0;
    return inet_pton (AF_INET, copy, &address) == 1;
}

// A name of a machine or of an interface. What consists of digits and dots is an address, or wrong.
static bool s_is_host (const char *text, size_t bytes)
{
    bool numeric = true;
    for (size_t i = 0; i < bytes; i++) {
        char c = text[i];
        bool digit = (c >= '0' && c <= '9') || c == '.';
        if (!digit && !(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && c != '-' && c != '_') {
            return false;
        }
        numeric = numeric && digit;
    }
    return bytes > 0 && bytes < PROTOCOL_HOST_BYTES && text[0] != '.' && text[0] != '-' &&
           (!numeric || s_is_ipv4 (text, bytes));
}

static const char *s_refuse_tcp (const char *text, size_t bytes)
{
    struct in6_addr address;
    const char *end = text + bytes;
    const char *colon = memrchr (text, ':', bytes);
    const char *bracket = memrchr (text, ']', bytes);
    if (!colon || colon < bracket) {
        return "it has no port";
    }
    if (!s_is_port (colon + 1, (size_t) (end - colon - 1))) {
        return "its port is not a number from 0 to 65535";
    }
    size_t host_bytes = (size_t) (colon - text);
    if (host_bytes == 0) {
        return "it has no host; use * for all addresses of this machine";
    }
    if (text[0] == '[') {
        return bracket == colon - 1 && s_is_ipv6 (text + 1, host_bytes - 2, &address)
                   ? NULL
                   : "there is no IPv6 address between its brackets";
    }
    if (memchr (text, ':', host_bytes)) {
        return "an IPv6 address must be in brackets, like tcp://[::1]:9332";
    }
    bool good = (host_bytes == 1 && text[0] == '*') || s_is_host (text, host_bytes);
    return good ? NULL : "its host is neither a name nor an address";
}

const char *protocol_endpoint_refuse (const char *text, size_t bytes)
{
    if (s_begins (text, bytes, s_ipc)) {
        return bytes > SCHEME_BYTES ? NULL : "it has no path after ipc://";
    }
    return s_begins (text, bytes, s_tcp) ? s_refuse_tcp (text + SCHEME_BYTES, bytes - SCHEME_BYTES)
                                         : "it does not begin with tcp://";
}

bool protocol_endpoint_is_valid (const char *text, size_t bytes)
{
    return protocol_endpoint_refuse (text, bytes) == NULL;
}

// Whether the host of a valid endpoint is all of this machine's.
static bool s_is_everywhere (const char *text, size_t bytes)
{
    struct in6_addr address;
    const char *host = text + SCHEME_BYTES;
    size_t host_bytes = (size_t) ((const char *) memrchr (text, ':', bytes) - host);
    return host[0] == '*' || (host_bytes == 7 && strncmp (host, "0.0.0.0", 7) == 0) ||
           (host[0] == '[' && s_is_ipv6 (host + 1, host_bytes - 2, &address) &&
            IN6_IS_ADDR_UNSPECIFIED (&address));
}

// Whether the port of a valid endpoint is any that is free.
static bool s_is_any_port (const char *text, size_t bytes)
{
    const char *port = (const char *) memrchr (text, ':', bytes) + 1;
    while (port < text + bytes && *port == '0') {
        port++;
    }
    return port == text + bytes || *port == '*';
}

bool protocol_endpoint_is_address (const char *text, size_t bytes)
{
    if (!protocol_endpoint_is_valid (text, bytes)) {
        return false;
    }
    if (s_begins (text, bytes, s_ipc)) {
        return text[SCHEME_BYTES] != '*';
    }
    return !s_is_everywhere (text, bytes) && !s_is_any_port (text, bytes);
}

const char *protocol_endpoint_read (const char *text, size_t bytes, char *endpoint, size_t room)
{
    bool is_tcp = bytes >= SCHEME_BYTES && strncasecmp (text, s_tcp, SCHEME_BYTES) == 0;
    const char *scheme = is_tcp || !memmem (text, bytes, "://", 3) ? s_tcp : "";
    text += is_tcp ? SCHEME_BYTES : 0;
    bytes -= is_tcp ? SCHEME_BYTES : 0;
    bytes -= *scheme && bytes > 0 && text[bytes - 1] == '/'; // as browsers leave it
    size_t length = strlen (scheme) + bytes;
    if (length >= room) {
        return "it is too long";
    }
    strcpy (endpoint, scheme);
    memcpy (endpoint + strlen (scheme), text, bytes);
    endpoint[length] = 0;
    return protocol_endpoint_refuse (endpoint, length);
}

bool protocol_endpoint_host (const char *endpoint, char host[PROTOCOL_HOST_BYTES])
{
    size_t bytes = strlen (endpoint);
    if (!s_begins (endpoint, bytes, s_tcp)) {
        return false;
    }
    const char *start = endpoint + SCHEME_BYTES;
    const char *end = strrchr (start, ':');
    bool brackets = *start == '[';
    snprintf (host, PROTOCOL_HOST_BYTES, "%.*s", (int) (end - start) - 2 * brackets,
              start + brackets);
    return true;
}
