#include "dtkv/cli/cluster/dtctl_dispute.h"

#include <string.h>

#include "dtkv/backup/backup_dispute.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_peers.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/client/dt_client_mount.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_subtree.h"

enum { S_READINGS_MAX = 3 };

typedef struct {
    const dtctl_t *ctl;
    const cluster_catalog_t *catalog;
    const admin_revival_t *items;
    size_t count;
} s_check_t;

// How one group is read.
typedef struct {
    dt_client_t *client; // NULL if the group cannot be reached.
    dt_client_t *own;    // The same, if it has to be closed.
    dt_call_options_t options;
} s_reader_t;

static s_reader_t s_open_source (const dtctl_t *ctl, const cluster_catalog_t *catalog,
                                 const admin_revival_t *item)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, item->revived.source);
    s_reader_t reader = {.options = {.group = item->request.group, .timeout_ms = ctl->timeout_ms}};
    reader.client = reader.own = node ? dtctl_peers_open (ctl, node->service) : NULL;
    if (item->request.is_dry_run) {
        reader.options.read_mode = DT_READ_STALE;
        reader.options.timeout_ms = DTCTL_NODES_ASK_MS;
    }
    return reader;
}

static const admin_revival_t *s_revival (const s_check_t *self, uint32_t group)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].request.group == group) {
            return &self->items[i];
        }
    }
    return NULL;
}

static s_reader_t s_open (const s_check_t *self, const cluster_group_t *group)
{
    const admin_revival_t *item = s_revival (self, group->id);
    if (item) {
        return s_open_source (self->ctl, self->catalog, item);
    }
    return (s_reader_t){.client = group->leader != 0 ? self->ctl->client : NULL,
                        .options = {.group = group->id, .timeout_ms = DTCTL_NODES_ASK_MS}};
}

// Only the numbers of *status are valid afterwards.
static bool s_read_status (const s_reader_t *reader, protocol_subtree_status_t *status)
{
    dt_buffer_t body = {0};
    dt_result_t *result = NULL;
    msgpack_write_array (&body, 0);
    const bool is_read =
        reader->client &&
        dt_client_admin (reader->client, DT_ADMIN_SUBTREE_STATUS, dt_bytes (body.data, body.bytes),
                         &reader->options, &result) == DT_SUCCESS &&
        protocol_subtree_status_read (status,
                                      (msgpack_slice_t){result->body.data, result->body.bytes});
    dt_result_free (&result);
    dt_buffer_deinit (&body);
    return is_read;
}

// False: the outline is full, or the tree has changed between two pages.
static bool s_take (backup_outline_t *outline, const dt_list_item_t *item)
{
    const uint8_t *path = item->name.data;
    uint32_t group;
    if (dt_node_group (&item->node, &group)) {
        const bool fits = !dtkv_mounts_above (&outline->mounts, path, item->name.bytes) &&
                          !dtkv_mounts_below (&outline->mounts, path, item->name.bytes);
        if (fits) {
            dtkv_mounts_add (&outline->mounts, path, item->name.bytes, group);
        }
        return fits;
    }
    const backup_directory_t directory = {
        .path = {.data = (uint8_t *) path, .bytes = item->name.bytes},
        .create_index = item->node.meta.create_index,
        .create_ms = item->node.meta.create_time_ms,
        .has_content = item->node.meta.child_version > 0 || item->node.flags & DT_NODE_TOPIC,
    };
    return backup_outline_add (outline, &directory);
}

static bool s_list (const s_reader_t *reader, uint32_t flags, backup_outline_t *outline)
{
    dt_call_options_t options = reader->options;
    options.flags = DT_RECURSIVE | flags;
    dt_list_t *list = dt_list_open (reader->client, dt_bytes (NULL, 0), 0, &options);
    dt_list_item_t item;
    bool goes_on = true;
    while (goes_on && dt_list_next (list, &item) == DT_SUCCESS) {
        goes_on = s_take (outline, &item);
    }
    const bool is_read = outline->is_cut_short || (goes_on && dt_list_done (list));
    dt_list_close (&list);
    return is_read;
}

static void s_read_group (const s_check_t *self, const cluster_group_t *group,
                          backup_outline_t *outline)
{
    s_reader_t reader = s_open (self, group);
    protocol_subtree_status_t status = {0};
    outline->is_known = s_read_status (&reader, &status) &&
                        status.departure.phase != PROTOCOL_SUBTREE_SWITCHED &&
                        s_list (&reader, DT_MOUNTS_ONLY, outline) &&
                        s_list (&reader, DT_DIRECTORIES_ONLY | DT_META, outline);
    outline->is_revived = group->revival != 0 || s_revival (self, group->id);
    outline->has_sent = status.departure.token != 0;
    outline->switch_index = status.switch_index;
    dt_client_close (&reader.own);
}

// Returns the groups that could not be read in full.
static dtctl_ids_t s_find (const s_check_t *self, dt_buffer_t *lines)
{
    const cluster_catalog_t *catalog = self->catalog;
    backup_outlines_t all = {.first_group = catalog->first_group,
                             .before = self->count > 0 ? catalog : NULL};
    dtctl_ids_t unread = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        if (group->is_tree) {
            backup_outline_t *outline = backup_outlines_add (&all, group->id);
            s_read_group (self, group, outline);
            if (!outline->is_known || outline->is_cut_short) {
                dtctl_ids_add (&unread, group->id);
            }
        }
    }
    (void) backup_dispute_find (&all, lines);
    backup_outlines_deinit (&all);
    return unread;
}

// The groups are read one after another, so a move can fake a dispute. It must be seen twice.
static bool s_tell (const s_check_t *self)
{
    dt_buffer_t lines = {0};
    dtctl_ids_t unread = {0};
    bool is_sure = self->catalog->groups_count < 2;
    for (int i = 0; !is_sure && i < S_READINGS_MAX; i++) {
        dt_buffer_t earlier = lines;
        lines = (dt_buffer_t){0};
        unread = s_find (self, &lines);
        is_sure = lines.bytes == 0 || (lines.bytes == earlier.bytes &&
                                       memcmp (lines.data, earlier.data, lines.bytes) == 0);
        dt_buffer_deinit (&earlier);
    }
    for (size_t at = 0; at < lines.bytes; at += strlen ((const char *) lines.data + at) + 1) {
        dtctl_complain ("%s", (const char *) lines.data + at);
    }
    if (unread.count > 0) {
        dtctl_view_remark ("note: %s could not be checked for subtrees that a revival or restore "
                           "has left in dispute",
                           dtctl_ids_text (&unread, "group"));
    }
    const bool has_any = lines.bytes > 0;
    dt_buffer_deinit (&lines);
    return has_any;
}

bool dtctl_dispute_tell (const dtctl_t *ctl, const admin_cluster_t *view)
{
    bool has_gone_back = false;
    for (size_t i = 0; i < view->catalog.groups_count; i++) {
        const cluster_group_t *group = &view->catalog.groups[i];
        has_gone_back |= group->revival != 0 || group->config_index >= BACKUP_DISPUTE_LEAP;
    }
    return has_gone_back && view->code != DT_DENIED &&
           s_tell (&(s_check_t){.ctl = ctl, .catalog = &view->catalog});
}

bool dtctl_dispute_tell_revived (const dtctl_t *ctl, const cluster_catalog_t *before,
                                 const admin_revival_t *items, size_t count)
{
    return count > 0 && s_tell (&(s_check_t){ctl, before, items, count});
}

bool dtctl_dispute_index_offset (const dtctl_t *ctl, const cluster_catalog_t *catalog,
                                 const admin_revival_t *item, uint64_t *offset)
{
    s_reader_t reader = s_open_source (ctl, catalog, item);
    protocol_subtree_status_t status;
    const bool is_read = s_read_status (&reader, &status);
    if (is_read) {
        *offset = status.index_offset;
    }
    dt_client_close (&reader.own);
    return is_read;
}
