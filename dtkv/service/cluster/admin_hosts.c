#include "dtkv/service/cluster/admin_hosts.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_admin.h"

enum { FIELDS = 5 }; // [ group, state, failure, node, service ]

bool admin_hosts_is_old (const char *version)
{
    return strncmp (version, "0.1.", 4) == 0 || strncmp (version, "0.2.", 4) == 0;
}

void admin_hosts_deinit (admin_hosts_t *self)
{
    free (self->items);
    *self = (admin_hosts_t){0};
}

void admin_hosts_add (admin_hosts_t *self, const admin_host_t *host)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].group == host->group && self->items[i].node == host->node) {
            return;
        }
    }
    if ((self->count & (self->count - 1)) == 0) {
        self->items = dt_realloc (self->items, (2 * self->count + 1) * sizeof *self->items);
    }
    self->items[self->count++] = *host;
}

static void s_read_entry (admin_hosts_t *self, msgpack_cursor_t *cursor)
{
    admin_host_t host = {0};
    uint32_t fields = msgpack_cursor_array (cursor);
    if (fields >= FIELDS) {
        host.group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
        const msgpack_slice_t state = msgpack_cursor_bytes (cursor);
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
        fields -= 3;
        if (state.bytes == strlen (PROTOCOL_GROUP_ELSEWHERE) &&
            memcmp (state.data, PROTOCOL_GROUP_ELSEWHERE, state.bytes) == 0) {
            host.node = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
            const msgpack_slice_t service = msgpack_cursor_bytes (cursor);
            fields -= 2;
            if (service.bytes > 0 && service.bytes < sizeof host.service) {
                memcpy (host.service, service.data, service.bytes);
            }
        }
    }
    for (; fields > 0 && cursor->rc == 0; fields--) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    }
    if (cursor->rc == 0 && host.group != 0 && host.node != 0) {
        admin_hosts_add (self, &host);
    }
}

void admin_hosts_read (admin_hosts_t *self, const void *body, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        s_read_entry (self, &cursor);
    }
}

int admin_hosts_ask (admin_hosts_t *self, dt_client_t *client, const dt_call_options_t *options,
                     dt_result_t **result_p)
{
    dt_buffer_t body = {0};
    dt_limits_t limits;
    // An older node refuses a request with flags, and counts it as malformed.
    if (dt_client_limits (client, &limits) == DT_SUCCESS &&
        !admin_hosts_is_old (limits.server_version)) {
        protocol_number_write (&body, PROTOCOL_GROUP_LIST_OLDER);
    }
    const int code = dt_client_admin (client, DT_ADMIN_GROUP_LIST, dt_bytes (body.data, body.bytes),
                                      options, result_p);
    dt_buffer_deinit (&body);
    if (code == DT_SUCCESS) {
        admin_hosts_read (self, (*result_p)->body.data, (*result_p)->body.bytes);
    }
    return code;
}

bool admin_host_is_unlisted (const admin_host_t *self, const cluster_catalog_t *catalog)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, self->node);
    return !cluster_catalog_group (catalog, self->group) &&
           !cluster_catalog_is_abandoned (catalog, self->group) &&
           !(node && node->state == CLUSTER_NODE_REMOVED);
}
