// One page shows one state, and so do the pages of one group that have one index.
// Otherwise the subtree is read until two passes in a row agree
// in all modify indexes and child versions: they then show the state at the moment between them.
// This needs no history, and works across groups.

#include "dtkv/service/tree/document_stored.h"

#include <stdio.h>

#include "base/dt_hash.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_patch.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/service/tree/document_types.h"
#include "raft/session/dtkv_path.h"

enum { PASSES_MAX = 10, FOREIGN = DT_NODE_LOCK | DT_NODE_TEMPORARY | DT_NODE_TOPIC };

typedef struct {
    document_stored_t *stored;
    service_caller_t *caller;
    dt_bytes_t path;
    bool for_patch;
    uint64_t index;          // The marked index of the moment to read; 0 for the present.
    bool is_mixed;           // The pass has seen several indexes or groups.
    uint64_t child_versions; // Their sum.
    dt_buffer_t whole;       // For document_whole_path.
} s_pass_t;

dt_bytes_t document_whole_path (dt_buffer_t *buffer, dt_bytes_t top, dt_bytes_t relative)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, top.data, top.bytes);
    dt_buffer_append (buffer, ".", top.bytes > 0 && relative.bytes > 0);
    dt_buffer_append (buffer, relative.data, relative.bytes);
    dt_buffer_append (buffer, "", 1);
    return dt_bytes (buffer->data, buffer->bytes - 1);
}

static int s_refuse (const s_pass_t *self, dt_bytes_t name, service_fault_t fault, const char *why)
{
    dt_buffer_t buffer = {0};
    const dt_bytes_t path = document_whole_path (&buffer, self->path, name);
    const int rc = service_refuse (self->caller, fault, "%s %s",
                                   path.bytes > 0 ? (const char *) path.data : "the root", why);
    dt_buffer_deinit (&buffer);
    return rc;
}

static int s_add (s_pass_t *self, dt_bytes_t name, const dt_node_t *node)
{
    document_stored_t *stored = self->stored;
    document_entry_t entry = {.path = name,
                              .is_directory = (node->flags & DT_NODE_DIRECTORY) != 0,
                              .is_foreign = (node->flags & FOREIGN) != 0};
    entry.type = entry.is_directory ? CONFIG_MAP : CONFIG_TEXT;
    if (name.bytes == 0 && (entry.is_foreign || !entry.is_directory)) {
        return s_refuse (self, name, SERVICE_IN_THE_WAY,
                         entry.is_foreign
                             ? "is temporary, a lock or a topic, and cannot hold a document"
                             : "is a key, but a document needs a directory");
    }
    if (entry.is_foreign) {
        stored->foreign++;
    } else {
        entry.value = node->value;
        const uint64_t seed = dt_hash64 (name.data, name.bytes, node->meta.modify_index);
        stored->fingerprint += dt_hash64 (entry.value.data, entry.value.bytes, seed);
        if (self->for_patch) {
            stored->digest +=
                dt_patch_digest (document_whole_path (&self->whole, self->path, name), node);
        }
        self->child_versions += node->meta.child_version;
    }
    const service_room_t *room = self->caller->room;
    if (document_entries_add (&stored->entries, entry, room)) {
        return service_reserve (
            self->caller, document_entries_cost (stored->entries.count, stored->entries.bytes));
    }
    char why[128];
    (void) snprintf (why, sizeof why, "has more than %s, which is too much for a document",
                     room->text);
    return s_refuse (self, dt_text (""), SERVICE_TOO_BIG, why);
}

// Add the top of the subtree, or the directory behind a mount point, if it exists.
static int s_add_top (s_pass_t *self, dt_bytes_t name)
{
    const dt_call_options_t options = self->caller->options (self->caller, DT_META);
    dt_buffer_t buffer = {0};
    const dt_bytes_t path = document_whole_path (&buffer, self->path, name);
    dt_result_t *result = NULL;
    dt_node_t node;
    const int code =
        self->index ? dt_client_get_at (self->caller->client, path, self->index, &options, &result)
                    : dt_client_get (self->caller->client, path, &options, &result);
    int rc = 0;
    if (code == DT_SUCCESS) {
        rc = dt_result_node (result, &node) ? s_add (self, name, &node)
                                            : service_refuse_reply (self->caller);
        self->stored->index = name.bytes == 0 ? result->index : self->stored->index;
        self->stored->group = name.bytes == 0 ? result->group : self->stored->group;
    } else if (code != DT_NOT_FOUND) {
        rc = self->caller->fail (self->caller, path, code, result);
    } else if (name.bytes == 0 && result) {
        self->stored->state_index = result->index;
    }
    dt_result_free (&result);
    dt_buffer_deinit (&buffer);
    return rc;
}

static int s_add_item (s_pass_t *self, const dt_list_t *list, const dt_list_item_t *item)
{
    const document_entries_t *entries = &self->stored->entries;
    const document_entry_t *last = &entries->items[entries->count - 1];
    if ((last->is_foreign && document_entry_covers (last, item->name)) ||
        (self->path.bytes == 0 && *(const char *) item->name.data == '@')) {
        return 0;
    }
    if (!(item->node.flags & DT_NODE_MOUNT)) {
        return s_add (self, item->name, &item->node);
    }
    self->is_mixed |= !client_list_is_one_moment (list);
    self->stored->has_mounts = true;
    // A mount point that leads nowhere has its own metadata.
    if (!client_list_is_joined (list) || !(item->node.flags & DT_NODE_DIRECTORY)) {
        return s_add_top (self, item->name);
    }
    return s_add (self, item->name,
                  &(dt_node_t){.flags = item->node.flags, .meta = item->node.meta});
}

static int s_list (s_pass_t *self)
{
    const dt_call_options_t options = self->caller->options (self->caller, DT_RECURSIVE | DT_META);
    // The same keys are held twice while a listing of the past is put together.
    const dt_range_t past = {.to_end = true,
                             .index = self->index,
                             .bytes_max = (uint32_t) (2 * self->caller->room->bytes_max)};
    dt_list_t *list = self->index
                          ? dt_list_range_open (self->caller->client, self->path, &past, &options)
                          : client_list_open (self->caller->client, self->path, 0, &options);
    client_list_join_groups (list);
    dt_list_item_t item;
    uint64_t first_index = 0;
    int code = DT_SUCCESS, rc = 0;
    while (rc == 0 && code == DT_SUCCESS) {
        code = dt_list_next (list, &item);
        const dt_result_t *page = dt_list_result (list);
        if (page) {
            first_index = first_index ? first_index : page->index;
            self->is_mixed |= page->index != first_index;
        }
        if (code == DT_SUCCESS) {
            rc = s_add_item (self, list, &item);
        } else if (!dt_list_done (list)) {
            rc = self->caller->fail (self->caller, self->path, code,
                                     page && page->code == code ? page : NULL);
        }
    }
    self->stored->state_index = first_index;
    dt_list_close (&list);
    return rc;
}

static int s_read (const s_pass_t fresh)
{
    document_stored_t *self = fresh.stored;
    const dt_bytes_t path = fresh.path;
    if (path.bytes > 0 && *(const char *) path.data == '@') {
        return s_refuse (&fresh, dt_text (""), SERVICE_INVALID,
                         "begins with @, and cannot hold a document");
    }
    uint64_t previous = 0;
    for (int i = 0; i < PASSES_MAX; i++) {
        s_pass_t pass = fresh;
        document_entries_deinit (&self->entries);
        *self = (document_stored_t){0};
        int rc = s_add_top (&pass, dt_text (""));
        rc = rc || self->entries.count == 0 ? rc : s_list (&pass);
        dt_buffer_deinit (&pass.whole);
        if (rc) {
            return rc;
        }
        const uint64_t seen = self->fingerprint + pass.child_versions;
        if (fresh.for_patch || !pass.is_mixed || (i > 0 && seen == previous)) {
            document_entries_sort (&self->entries);
            return 0;
        }
        previous = seen;
    }
    return s_refuse (&fresh, dt_text (""), SERVICE_UNSTEADY,
                     "kept changing while it was read; try again, or choose a smaller subtree");
}

int document_stored_read (document_stored_t *self, service_caller_t *caller, dt_bytes_t path,
                          bool for_patch)
{
    return s_read ((s_pass_t){self, caller, path, .for_patch = for_patch});
}

int document_stored_read_at (document_stored_t *self, service_caller_t *caller, dt_bytes_t path,
                             uint64_t index)
{
    return s_read ((s_pass_t){self, caller, path, .index = index});
}
