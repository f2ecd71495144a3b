// document_census - counts a subtree for the precondition of a patch.

#include "dtkv/service/tree/document_revert_parts.h"

#include "dtkv/client/calls/client_list.h"
#include "dtkv/service/tree/document_stored.h"

typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    uint32_t flags; // A digest needs DT_META.
    uint64_t index, count, digest;
    bool has_mounts;
} s_census_t;

// `skipped` is the last name that was not ordinary, with a dot. What is below it does not count either.
static bool s_counts (const dt_list_item_t *item, bool is_in_root, dt_buffer_t *skipped)
{
    const dt_bytes_t name = item->name;
    if (skipped->bytes > 0 && name.bytes > skipped->bytes &&
        memcmp (name.data, skipped->data, skipped->bytes) == 0) {
        return false;
    }
    if (item->node.flags & ~(uint32_t) (DT_NODE_DIRECTORY | DT_NODE_MOUNT)) {
        dt_buffer_clear (skipped);
        dt_buffer_append (skipped, name.data, name.bytes);
        dt_buffer_append (skipped, ".", 1);
        return false;
    }
    return !is_in_root || name.bytes == 0 || *(const char *) name.data != '@';
}

// Count the top of the subtree, or the directory behind a mount point. *flags is set if it exists.
static int s_count_top (s_census_t *self, dt_bytes_t path, uint32_t *flags)
{
    service_caller_t *caller = self->caller;
    const dt_call_options_t options = caller->options (caller, self->flags);
    dt_result_t *result;
    const int code = dt_client_get (caller->client, path, &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return service_fail_free (caller, path, code, &result);
    }
    dt_node_t top = {0};
    if (code == DT_SUCCESS && dt_result_node (result, &top) &&
        !(top.flags & ~(uint32_t) DT_NODE_DIRECTORY)) {
        self->count++;
        self->digest += dt_patch_digest (path, &top);
    }
    *flags = top.flags;
    self->index = self->index ? self->index : result->index;
    dt_result_free (&result);
    return 0;
}

static int s_count (s_census_t *self)
{
    service_caller_t *caller = self->caller;
    uint32_t flags = 0;
    int rc = s_count_top (self, self->path, &flags);
    if (rc != 0 || flags != DT_NODE_DIRECTORY) {
        return rc;
    }
    const dt_call_options_t options = caller->options (caller, DT_RECURSIVE | self->flags);
    dt_list_t *list = client_list_open (caller->client, self->path, 0, &options);
    dt_buffer_t skipped = {0}, whole = {0};
    dt_list_item_t item;
    int code = DT_SUCCESS;
    while (rc == 0 && (code = dt_list_next (list, &item)) == DT_SUCCESS) {
        if (!s_counts (&item, self->path.bytes == 0, &skipped)) {
            continue;
        }
        const dt_bytes_t path = document_whole_path (&whole, self->path, item.name);
        if (item.node.flags & DT_NODE_MOUNT) {
            self->has_mounts = true;
            rc = s_count_top (self, path, &flags);
        } else {
            self->count++;
            self->digest += self->flags ? dt_patch_digest (path, &item.node) : 0;
        }
    }
    if (rc == 0 && !dt_list_done (list)) {
        rc = caller->fail (caller, self->path, code, dt_list_result (list));
    }
    dt_list_close (&list);
    dt_buffer_deinit (&skipped);
    dt_buffer_deinit (&whole);
    return rc;
}

int document_census (service_caller_t *caller, dt_bytes_t path, dt_patch_t *patch, bool *has_mounts,
                     uint64_t *digest)
{
    s_census_t census = {caller, path, .flags = digest ? DT_META : 0};
    const int rc = s_count (&census);
    patch->if_unchanged = true;
    patch->read_index = census.index;
    patch->read_count = census.count;
    if (digest) {
        *has_mounts = census.has_mounts;
        *digest = census.digest;
    }
    return rc;
}
