// console_guard - whether a request comes from our own page, or from no page at all. Pure.
//
// A browser lets pages of any site send requests to this machine. They must not work here, and no
// name that somebody points at 127.0.0.1 may make a foreign page count as ours (DNS rebinding).

#ifndef CONSOLE_GUARD_H
#define CONSOLE_GUARD_H

#include <stdbool.h>

// Headers as they were sent; NULL: not sent.
typedef struct {
    const char *host;   // Host
    const char *origin; // Origin
    const char *site;   // Sec-Fetch-Site
    // X-Requested-With was sent. A browser lets another site's page add a header only if the server has
    // allowed it (CORS), which the console never does. So the page is ours, whatever a proxy did to Host.
    bool has_own_header;
    bool is_tls; // Any Host is accepted, because a browser has checked it against the certificate.
    const char *hosts; // Further names for Host, with commas between them; may be NULL.
} console_guard_t;

// Why a request is refused, in static words; NULL: it is not. `page`: it asks for the page itself, to
// which other sites may lead.
const char *console_guard_refuse (const console_guard_t *self, bool page);

// Whether a value of Content-Type is JSON. Other sites' pages cannot send that unasked.
bool console_guard_is_json (const char *type);

#endif // CONSOLE_GUARD_H
