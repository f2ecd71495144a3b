#include "dtkv/service/cluster/admin_hosts.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_cluster.h"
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

static void s_add (admin_hosts_t *self, const admin_host_t *host)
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

void admin_hosts_merge (admin_hosts_t *self, const admin_hosts_t *other)
{
    for (size_t i = 0; i < other->count; i++) {
        s_add (self, &other->items[i]);
    }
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
        if (admin_node_hosted (dt_bytes (state.data, state.bytes)) == ADMIN_HOSTED_ELSEWHERE) {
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
        s_add (self, &host);
    }
}

int admin_hosts_ask (admin_hosts_t *self, admin_link_t *link)
{
    const dt_call_options_t options = {.timeout_ms = admin_link_brief_ms (link->source)};
    // An older node refuses a request with flags, and counts it as malformed.
    if (admin_hosts_is_old (link->limits.server_version)) {
        return admin_link_ask (link, DT_ADMIN_GROUP_LIST, dt_bytes (NULL, 0), options);
    }
    const int code =
        admin_link_ask_number (link, DT_ADMIN_GROUP_LIST,
                               PROTOCOL_GROUP_LIST_OLDER | PROTOCOL_GROUP_LIST_REMOVED, options);
    if (code == DT_SUCCESS) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, link->result.body.data, link->result.body.bytes);
        for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
            s_read_entry (self, &cursor);
        }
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

// An older node that does not answer is taken to host what it last said. Its groups' configurations
// are not known, so it counts as a voter.
void admin_hosts_fold (admin_hosts_t *self, cluster_catalog_t *catalog)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        const admin_host_t *host = &self->items[i];
        const cluster_node_t *node = cluster_catalog_node (catalog, host->node);
        if (admin_host_is_unlisted (host, catalog) && !(node && node->is_up)) {
            self->items[kept++] = *host;
        }
    }
    for (size_t i = 0; i < kept; i++) {
        const admin_host_t *host = &self->items[i];
        cluster_node_t *node = cluster_catalog_put_node (catalog, host->node);
        cluster_group_t *group = cluster_catalog_put_group (catalog, host->group);
        if (node && !node->service[0]) {
            memcpy (node->service, host->service, sizeof node->service);
        }
        if (node && group) {
            (void) cluster_ids_add (&group->voters, node->id);
        }
    }
}

admin_host_t admin_hosts_check (const admin_cluster_source_t *source, cluster_catalog_t *catalog)
{
    admin_cluster_source_t brief = *source;
    brief.flags = ADMIN_CLUSTER_BRIEF;
    admin_probes_t probes = {0};
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        // A node that has never reported is older, and ignores node calls.
        if (node->is_up && node->state != CLUSTER_NODE_NEW && node->state != CLUSTER_NODE_REMOVED &&
            (node->version[0] || !source->send)) {
            admin_probes_add (&probes, node->id, dt_text (node->service));
        }
    }
    admin_probes_ask (&probes, &brief);
    admin_host_t unlisted = {0};
    for (size_t at = 0; at < probes.count; at++) {
        const admin_probe_t *probe = &probes.items[at];
        if (probe->node.id == probe->expected_id && probe->node.version[0]) {
            cluster_node_t *node = cluster_catalog_node (catalog, probe->node.id);
            memcpy (node->version, probe->node.version, sizeof node->version);
        }
        for (size_t i = 0; unlisted.group == 0 && i < probe->older.count; i++) {
            if (admin_host_is_unlisted (&probe->older.items[i], catalog)) {
                unlisted = probe->older.items[i];
            }
        }
    }
    admin_probes_deinit (&probes);
    return unlisted;
}

bool admin_hosts_may_be_missing (const admin_cluster_source_t *source, cluster_catalog_t *catalog)
{
    // A group whose nodes are all too old to report may be known only by its mount point.
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const uint32_t group = catalog->mounts[i].group;
        if (group != 0 && !cluster_catalog_group (catalog, group) &&
            !cluster_catalog_is_abandoned (catalog, group)) {
            return true;
        }
    }
    // The reconciler cannot reach a member that none of its groups has met, even if it is running.
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (admin_cluster_is_silent (&catalog->nodes[i]) && catalog->nodes[i].directory_id == 0) {
            return true;
        }
    }
    return admin_hosts_check (source, catalog).group != 0;
}
