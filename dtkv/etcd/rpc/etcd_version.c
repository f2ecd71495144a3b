#include "dtkv/etcd/rpc/etcd_version.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { S_PARTS = 3, S_DIGITS_MAX = 4, S_MAJOR = 3, S_MINOR_MIN = 4 };

// Returns how many numbers the text has, or 0 if it is not a version. Parsers of semantic versions
// refuse leading zeros, so this one does too.
static size_t s_split (const char *text, unsigned parts[S_PARTS])
{
    for (size_t count = 0; count < S_PARTS; count++) {
        const size_t digits = strspn (text, "0123456789");
        if (digits == 0 || digits > S_DIGITS_MAX || (digits > 1 && *text == '0')) {
            return 0;
        }
        parts[count] = (unsigned) strtoul (text, NULL, 10);
        if (text[digits] != '.') {
            return text[digits] == 0 ? count + 1 : 0;
        }
        text += digits + 1;
    }
    return 0;
}

bool etcd_version_parse (etcd_version_t *self, const char *text)
{
    unsigned parts[S_PARTS] = {0};
    if (s_split (text, parts) != S_PARTS || parts[0] != S_MAJOR || parts[1] < S_MINOR_MIN) {
        return false;
    }
    self->minor = parts[1];
    snprintf (self->server, sizeof self->server, "%s", text);
    snprintf (self->cluster, sizeof self->cluster, "%d.%u.0", S_MAJOR, self->minor);
    return true;
}

bool etcd_version_parse_target (const char *text, unsigned *major, unsigned *minor)
{
    unsigned parts[S_PARTS] = {0};
    if (s_split (text, parts) < 2) {
        return false;
    }
    *major = parts[0];
    *minor = parts[1];
    return true;
}
