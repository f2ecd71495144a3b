#include "transport/net/net_old_clients.h"

#include <stdlib.h>

#include "base/dt_memory.h"

// A client is forgotten only if so many other old ones connect while its snapshot is being written.
enum { IDS_MAX = 16 * 1024 };

void net_old_clients_deinit (net_old_clients_t *self)
{
    free (self->ids);
    *self = (net_old_clients_t){0};
}

void net_old_clients_greet (net_old_clients_t *self, const protocol_request_t *hello, bool strict)
{
    if (strict || hello->id != UINT64_MAX || hello->client_id == 0) {
        return;
    }
    self->ids = self->ids ? self->ids : dt_zalloc (IDS_MAX, sizeof *self->ids);
    self->ids[self->next] = hello->client_id;
    self->next = (self->next + 1) % IDS_MAX;
}

bool net_old_clients_have (const net_old_clients_t *self, const protocol_request_t *request,
                           bool strict)
{
    for (size_t i = 0; self->ids && !strict && request->client_id != 0 && i < IDS_MAX; i++) {
        if (self->ids[i] == request->client_id) {
            return true;
        }
    }
    return false;
}
