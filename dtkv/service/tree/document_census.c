// document_census - counts a subtree for the precondition of a patch.

#include "dtkv/service/tree/document_revert_parts.h"

#include "dtkv/client/calls/client_list.h"

// `skipped` is the last name that was not ordinary, with a dot. What is below it does not count either.
static bool s_counts (const dt_list_item_t *item, bool is_in_root, dt_buffer_t *skipped)
{
    const dt_bytes_t name = item->name;
    if (skipped->bytes > 0 && name.bytes > skipped->bytes &&
        memcmp (name.data, skipped->data, skipped->bytes) == 0) {
        return false;
    }
    if (item->node.flags & ~(uint32_t) DT_NODE_DIRECTORY) {
        dt_buffer_clear (skipped);
        dt_buffer_append (skipped, name.data, name.bytes);
        dt_buffer_append (skipped, ".", 1);
        return false;
    }
    return !is_in_root || name.bytes == 0 || *(const char *) name.data != '@';
}

static int s_count_below (service_caller_t *caller, dt_bytes_t path, uint64_t *count)
{
    const dt_call_options_t options = caller->options (caller, DT_RECURSIVE);
    dt_list_t *list = client_list_open (caller->client, path, 0, &options);
    dt_buffer_t skipped = {0};
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        *count += s_counts (&item, path.bytes == 0, &skipped);
    }
    const int rc =
        dt_list_done (list) ? 0 : caller->fail (caller, path, code, dt_list_result (list));
    dt_list_close (&list);
    dt_buffer_deinit (&skipped);
    return rc;
}

int document_census (service_caller_t *caller, dt_bytes_t path, dt_patch_t *patch)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result;
    const int code = dt_client_get (caller->client, path, &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return service_fail_free (caller, path, code, &result);
    }
    dt_node_t top = {0};
    const bool exists = code == DT_SUCCESS && dt_result_node (result, &top);
    patch->if_unchanged = true;
    patch->read_index = result->index;
    patch->read_count = exists && !(top.flags & ~(uint32_t) DT_NODE_DIRECTORY);
    dt_result_free (&result);
    return top.flags == DT_NODE_DIRECTORY ? s_count_below (caller, path, &patch->read_count) : 0;
}
