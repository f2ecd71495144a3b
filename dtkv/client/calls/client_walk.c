#include "dtkv/client/calls/client_walk.h"

#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/request/client_route.h"

enum { ENOUGH = -1 }; // No code has this number.

typedef struct {
    size_t path_bytes;
    uint32_t group;
} s_header_t;

client_walk_t client_walk (dt_client_t *client, dt_bytes_t path, dt_call_options_t options,
                           uint32_t how)
{
    client_walk_t self = {
        .path = path, .options = options, .client = client, .how = how, .top_bytes = path.bytes};
    client_walk_enter (&self, options.group);
    return self;
}

void client_walk_enter (client_walk_t *self, uint32_t group)
{
    const s_header_t header = {self->path.bytes, group};
    dt_buffer_append (&self->queue, &header, sizeof header);
    dt_buffer_append (&self->queue, self->path.data, self->path.bytes);
}

// Point `path` and `name` at an entry of the present subtree, or at the subtree itself.
static void s_point_at (client_walk_t *self, dt_bytes_t entry)
{
    dt_buffer_t *text = &self->text;
    text->bytes = self->subtree_bytes;
    dt_buffer_append (text, ".", text->bytes > 0 && entry.bytes > 0);
    dt_buffer_append (text, entry.data, entry.bytes);
    const size_t skipped = self->top_bytes + (self->top_bytes > 0);
    self->path = dt_bytes (text->data, text->bytes);
    self->name = text->bytes > skipped ? dt_bytes (text->data + skipped, text->bytes - skipped)
                                       : dt_bytes (NULL, 0);
}

static bool s_open_next (client_walk_t *self)
{
    dt_list_close (&self->list);
    if (self->queue_at == self->queue.bytes) {
        return false;
    }
    s_header_t header;
    memcpy (&header, self->queue.data + self->queue_at, sizeof header);
    const dt_bytes_t path = {self->queue.data + self->queue_at + sizeof header, header.path_bytes};
    self->queue_at += sizeof header + path.bytes;
    dt_buffer_clear (&self->text);
    dt_buffer_append (&self->text, path.data, path.bytes);
    self->subtree_bytes = path.bytes;
    self->options.group = header.group;
    self->options.flags |= DT_RECURSIVE | DT_MOUNTS_ONLY;
    self->list = dt_list_open (self->client, path, 0, &self->options);
    client_route_leave_group (&self->options);
    return true;
}

// Returns DT_NOT_FOUND after the last mount point of the present subtree, and ENOUGH if the filter
// wants no more of them.
static int s_next_of_subtree (client_walk_t *self)
{
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (self->list, &item)) == DT_SUCCESS) {
        self->group = 0;
        if (item.has_node && !dt_node_group (&item.node, &self->group)) {
            return DT_MALFORMED;
        }
        if (!item.has_node || self->group != 0 || self->how & CLIENT_WALK_DEPARTED) {
            self->meta = item.has_node ? item.node.meta : (dt_node_meta_t){0};
            s_point_at (self, item.name);
            const int order = self->filter ? self->filter (self->user, self->path) : 0;
            if (order >= 0) {
                return order == 0 ? DT_SUCCESS : ENOUGH;
            }
        }
    }
    return code;
}

bool client_walk_next (client_walk_t *self)
{
    bool is_open = self->list && self->code == DT_SUCCESS;
    self->code = DT_SUCCESS;
    self->result = NULL;
    for (; is_open || s_open_next (self); is_open = false) {
        const int code = s_next_of_subtree (self);
        if (code == DT_SUCCESS) {
            return true;
        }
        const bool is_empty = (code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR) &&
                              self->subtree_bytes > 0 && !(self->how & CLIENT_WALK_DIRECTORY);
        if (!dt_list_done (self->list) && !is_empty && code != ENOUGH) {
            const dt_result_t *result = dt_list_result (self->list); // It may be an earlier page.
            self->result = result && result->code == code ? result : NULL;
            self->code = code;
            self->group = self->options.group;
            s_point_at (self, dt_bytes (NULL, 0));
            break;
        }
    }
    return false;
}

int client_walk_end (client_walk_t *self)
{
    dt_list_close (&self->list);
    dt_buffer_deinit (&self->queue);
    dt_buffer_deinit (&self->text);
    return self->code;
}
