#include "dtkv/client/wire/client_endpoints.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "transport/protocol/protocol_endpoint_list.h"

// Why nobody can connect there; NULL: it is an address.
static const char *s_refuse (const char *address, size_t bytes)
{
    if (bytes >= RESOLVER_GIVEN_BYTES) {
        return "it is over 255 bytes long";
    }
    if (strncmp (address, "tcp://:", 7) == 0) {
        return "it has no host";
    }
    const char *why = protocol_endpoint_refuse (address, bytes);
    const char *colon = memrchr (address, ':', bytes);
    bool has_port = strncmp (address, "tcp://", 6) != 0 || strtoul (colon + 1, NULL, 10) > 0;
    return why || has_port ? why : "its port is not a number from 1 to 65535";
}

static bool s_add (client_endpoints_t *self, const char *address, size_t bytes, char *why,
                   size_t why_bytes)
{
    const char *wrong = s_refuse (address, bytes);
    if (wrong) {
        snprintf (why, why_bytes, "endpoints: '%.*s': %s", (int) (bytes < 80 ? bytes : 80), address,
                  wrong);
        return false;
    }
    if (self->count == CLIENT_ENDPOINTS_MAX) {
        snprintf (why, why_bytes, "endpoints: at most %d are allowed", CLIENT_ENDPOINTS_MAX);
        return false;
    }
    memcpy (self->addresses[self->count], address, bytes);
    self->addresses[self->count++][bytes] = 0;
    return true;
}

bool client_endpoints_read (client_endpoints_t *self, const char *text, char *why, size_t why_bytes)
{
    static const protocol_endpoint_defaults_t defaults = {"", PROTOCOL_SERVICE_PORT};
    dt_buffer_t list = {0};
    protocol_endpoint_list_read (&list, text, &defaults);
    dt_buffer_append (&list, "", 1);
    *self = (client_endpoints_t){.count = 0};
    const char *place = (const char *) list.data;
    bool good = true;
    while (good && *place) {
        size_t bytes = strcspn (place, ",");
        good = s_add (self, place, bytes, why, why_bytes);
        place += bytes + (place[bytes] == ',');
    }
    dt_buffer_deinit (&list);
    if (good && self->count == 0) {
        snprintf (why, why_bytes, "endpoints: none given");
        return false;
    }
    return good;
}
