#include "dtkv/server/console/api/console_guard.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

// Whether "HOST:PORT" or "HOST" is this machine as it calls itself.
static bool s_is_here (const char *host)
{
    char name[64];
    size_t bytes = *host == '[' ? strcspn (host, "]") + 1 : strcspn (host, ":");
    if (bytes >= sizeof name || bytes > strlen (host)) {
        return false;
    }
    const char *port = host + bytes;
    if (*port && (*port != ':' || strspn (port + 1, "0123456789") != strlen (port + 1))) {
        return false;
    }
    memcpy (name, host, bytes);
    name[bytes] = 0;
    unsigned parts[4];
    int end = 0;
    bool v4 = sscanf (name, "%3u.%3u.%3u.%3u%n", parts, parts + 1, parts + 2, parts + 3, &end) == 4;
    return strcasecmp (name, "localhost") == 0 || strcmp (name, "[::1]") == 0 ||
           (v4 && name[end] == 0 && parts[0] == 127);
}

static bool s_is_listed (const char *host, const char *names)
{
    const size_t host_bytes = strcspn (host, ":");
    while (names && *names) {
        const size_t bytes = strcspn (names, ", ");
        if (bytes > 0 && bytes == host_bytes && strncasecmp (host, names, bytes) == 0) {
            return true;
        }
        names += bytes + (names[bytes] != 0);
    }
    return false;
}

const char *console_guard_refuse (const console_guard_t *self, bool page)
{
    const char *scheme = self->is_tls ? "https://" : "http://";
    size_t skipped = strlen (scheme);
    if (self->host && !self->is_tls && !s_is_here (self->host) &&
        !s_is_listed (self->host, self->hosts)) {
        return "use localhost or 127.0.0.1 as the host, or add the name to the setting "
               "console-hosts; other names are refused to prevent DNS rebinding";
    }
    // Browsers send Origin for the page's own scripts too, and those files are no secret.
    const bool is_own =
        self->has_own_header || (self->site && strcmp (self->site, "same-origin") == 0);
    if (self->origin && !page && !is_own &&
        (!self->host || strncmp (self->origin, scheme, skipped) != 0 ||
         strcasecmp (self->origin + skipped, self->host) != 0)) {
        return "cross-site requests are not allowed";
    }
    if (!page && self->site && strcmp (self->site, "same-origin") != 0 &&
        strcmp (self->site, "none") != 0) {
        return "cross-site requests are not allowed";
    }
    return NULL;
}

bool console_guard_is_json (const char *type)
{
    static const char json[] = "application/json";
    return type && strncasecmp (type, json, sizeof json - 1) == 0 &&
           strchr (" \t;", type[sizeof json - 1]);
}
