// history_seek gives the writes at a path one by one, and a diff in the same group shows what each has done.

#include "dtkv/service/tree/document_removals.h"

#include "dtkv/client/calls/client_seek.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/tree/document_types.h"

typedef struct {
    service_caller_t *caller;
    dt_bytes_t path; // The one that was asked for.
    document_removal_fn *each;
    void *user;
    dt_result_t *result; // Owned. Of the last request.
    bool has_found, is_stopped;
} s_search_t;

static dt_bytes_t s_parent (dt_bytes_t path)
{
    return document_directory (document_prefix (path));
}

static int s_seek (s_search_t *self, dt_bytes_t path, const client_seek_t *seek)
{
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    dt_result_free (&self->result);
    WAIT_FOR (self->caller->client, &self->result, client_seek_async, path, seek, &options);
}

static int s_diff (s_search_t *self, dt_bytes_t path, const dt_diff_range_t *range)
{
    const dt_call_options_t options = self->caller->options (self->caller, DT_KEYS_ONLY);
    WAIT_FOR (self->caller->client, &self->result, dt_client_diff_async, path, range, &options);
}

// The outermost directory above a path that was missing after an index (0: now), or else the path.
static dt_bytes_t s_climb (service_caller_t *caller, dt_bytes_t path, uint64_t index)
{
    const dt_call_options_t options = caller->options (caller, 0);
    for (dt_bytes_t above; (above = s_parent (path)).bytes > 0; path = above) {
        const int code = index ? dt_client_get_at (caller->client, above, index, &options, NULL)
                               : dt_client_get (caller->client, above, &options, NULL);
        if (code != DT_NOT_FOUND) {
            break;
        }
    }
    return path;
}

static bool s_has_changed (s_search_t *self, const document_removal_t *removal)
{
    const dt_call_options_t options = self->caller->options (self->caller, DT_KEYS_ONLY);
    const dt_diff_range_t since = {.from_index = removal->index};
    dt_iterator_t items;
    dt_diff_item_t item;
    // A subtree that is still mounted there would go back by time, perhaps further than the removal.
    client_walk_t walk = client_walk (self->caller->client, removal->path, options, 0);
    const bool has_mounts = client_walk_next (&walk);
    (void) client_walk_end (&walk);
    dt_result_free (&self->result);
    return has_mounts ||
           dt_client_diff (self->caller->client, removal->path, &since, &options, &self->result) ||
           !dt_result_diff (self->result, &items, NULL) || dt_diff_item_next (&items, &item);
}

// A removal above the path counts unless the path had gone before. This group cannot tell that for a
// path in a mounted subtree.
static bool s_concerns (const s_search_t *self, const document_removal_t *removal)
{
    if (client_path_is_within (removal->path, self->path)) {
        return true;
    }
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    return client_path_is_within (self->path, removal->path) &&
           (removal->has_mounts ||
            dt_client_get_at (self->caller->client, self->path, removal->index - 1, &options,
                              NULL) != DT_NOT_FOUND);
}

// `first` keeps the first path, of which that of the removal is a prefix.
static void s_add (document_removal_t *removal, dt_buffer_t *first, const dt_diff_item_t *item)
{
    if (item->has_after || document_is_types (item->path) ||
        item->before.flags & (DT_NODE_TOPIC | DT_NODE_LOCK | DT_NODE_TEMPORARY)) {
        return;
    }
    if (removal->count++ == 0) {
        dt_buffer_append (first, item->path.data, item->path.bytes);
        removal->path = dt_bytes (first->data, first->bytes);
    }
    while (!client_path_is_within (item->path, removal->path)) {
        removal->path = s_parent (removal->path);
    }
    removal->has_mounts |= (item->before.flags & DT_NODE_MOUNT) != 0;
}

// Report what one write has removed below `top`. Returns a code of the client.
static int s_examine (s_search_t *self, dt_bytes_t top, uint64_t index)
{
    document_removal_t removal = {.index = index};
    dt_diff_range_t range = {.from_index = index - 1, .to_index = index};
    dt_buffer_t first = {0};
    int code;
    do {
        dt_result_t *previous = self->result;
        code = s_diff (self, top, &range);
        dt_result_free (&previous);
        dt_iterator_t items;
        const bool is_read = code == 0 && dt_result_diff (self->result, &items, &range.after);
        for (dt_diff_item_t item; is_read && dt_diff_item_next (&items, &item);) {
            s_add (&removal, &first, &item);
        }
        code = code == 0 && (!is_read || items.malformed) ? DT_MALFORMED : code;
    } while (code == 0 && range.after.bytes > 0);
    const bool is_removal = code == 0 && removal.count > 0;
    const dt_bytes_t outer = is_removal ? s_climb (self->caller, top, index) : top;
    if (outer.bytes < top.bytes) { // That directory went too, and has been created again since.
        code = s_examine (self, outer, index);
    } else if (is_removal && s_concerns (self, &removal)) {
        removal.path = s_climb (self->caller, removal.path, 0); // A revert needs the parent.
        removal.has_changed = s_has_changed (self, &removal);
        self->has_found = true;
        self->is_stopped = !self->each (self->user, &removal);
    }
    dt_buffer_deinit (&first);
    return code;
}

static int s_search_group (s_search_t *self, dt_bytes_t top)
{
    client_seek_t seek = {0};
    int code;
    do {
        code = s_seek (self, top, &seek);
        code = code || client_seek_advance (&seek, self->result) ? code : DT_MALFORMED;
        if (code == 0 && seek.is_found) {
            code = s_examine (self, top, seek.index);
            seek.index--;
        }
    } while (code == 0 && seek.index > 0 && !self->is_stopped);
    return code == 0 || code == DT_COMPACTED
               ? 0
               : self->caller->fail (self->caller, top, code, self->result);
}

int document_removals_each (service_caller_t *caller, dt_bytes_t path, document_removal_fn *each,
                            void *user)
{
    s_search_t self = {caller, path, each, .user = user};
    // If the path was in a mounted subtree, its present group has only seen the mount point go.
    int rc = s_search_group (&self, s_climb (caller, path, 0));
    client_walk_t walk =
        client_walk (caller->client, path, caller->options (caller, DT_KEYS_ONLY), 0);
    while (rc == 0 && !self.is_stopped && client_walk_next (&walk)) {
        rc = s_search_group (&self, walk.path);
        client_walk_enter (&walk, caller->group);
    }
    if (walk.code != 0) {
        rc = caller->fail (caller, walk.path, walk.code, walk.result);
    }
    (void) client_walk_end (&walk);
    dt_result_free (&self.result);
    if (rc != 0 || self.has_found) {
        return rc;
    }
    return caller->refuse (caller, SERVICE_NOT_FOUND,
                           "the history shows no removal at this path. Check the path, and try "
                           "the directory above it. If the history does not reach back to the "
                           "removal, or was too small for it, use dtctl log --since, or else "
                           "dtctl backup restore");
}
