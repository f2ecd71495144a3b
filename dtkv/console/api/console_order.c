// console_order - a page of a directory in numeric order.
//
// The store orders names by their bytes. So each page looks at all names of the directory, keeps the
// lowest ones, and then fetches those keys.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/console/api/console_masks.h"
#include "dtkv/console/api/console_names.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/service/tree/document_stored.h"
#include "dtkv/service/tree/document_types.h"

enum { NAMES_MAX = 500000, PAGE_BYTES = 1024 * 1024 }; // The second is for the paths of a page.

typedef struct {
    dt_bytes_t *paths; // Owned, with their bytes. There is space for twice the limit.
    size_t count, bytes, limit;
    dt_bytes_t beyond; // Owned: the lowest path that was left out, or no bytes.
    uint64_t index;
    dt_bytes_t moment; // Of the listing (client_list.h). The console's page has none.
    console_masks_t masks;
} s_page_t;

static int s_compare (const void *one, const void *other)
{
    return console_names_compare (*(const dt_bytes_t *) one, *(const dt_bytes_t *) other);
}

// Sort the paths, and leave out those that do not fit.
static void s_cut (s_page_t *self)
{
    qsort (self->paths, self->count, sizeof *self->paths, s_compare);
    while (self->count > self->limit || (self->count > 1 && self->bytes > PAGE_BYTES)) {
        free ((void *) self->beyond.data);
        self->beyond = self->paths[--self->count];
        self->bytes -= self->beyond.bytes;
    }
}

// Returns false after answering.
static bool s_choose (console_call_t *call, s_page_t *page, dt_bytes_t after)
{
    const dt_call_options_t options = console_call_reading (call, DT_KEYS_ONLY);
    dt_list_t *list = client_list_open (call->client, console_call_path (call), 0, &options);
    if (!console_call_is_from_page (call)) {
        client_list_keep_moment (list, page->moment);
    }
    dt_buffer_t scratch = {0};
    dt_list_item_t item;
    int code;
    for (size_t names = 0; (code = dt_list_next (list, &item)) == DT_SUCCESS && names < NAMES_MAX;
         names++) {
        const dt_bytes_t path = document_whole_path (&scratch, console_call_path (call), item.name);
        if (console_names_compare (item.name, after) > 0 &&
            (page->beyond.bytes == 0 || s_compare (&path, &page->beyond) < 0)) {
            page->paths[page->count++] = dt_bytes (dt_memdup (path.data, path.bytes), path.bytes);
            page->bytes += path.bytes;
        }
        if (page->count == 2 * page->limit || page->bytes > 2 * PAGE_BYTES) {
            s_cut (page);
        }
    }
    s_cut (page);
    page->index = client_list_index (list);
    page->moment = console_call_keep (call, client_list_moment (list));
    if (page->moment.bytes > 0) { // It has one group, and then the index.
        msgpack_cursor_t moment;
        msgpack_cursor_init (&moment, page->moment.data, page->moment.bytes);
        (void) msgpack_cursor_uint (&moment);
        page->index = msgpack_cursor_uint (&moment);
    }
    const bool is_done = dt_list_done (list);
    if (code == DT_SUCCESS) {
        console_refuse (call, 413, DT_TOO_BIG,
                        "a directory with more than %d items can only be listed in byte order",
                        NAMES_MAX);
    } else if (!is_done) {
        console_fail (call, code, dt_list_result (list));
    }
    dt_list_close (&list);
    dt_buffer_deinit (&scratch);
    return is_done;
}

// Set the items of the mount points. They are not fetched, so that a group that is down hides nothing.
// Returns false after answering.
static bool s_show_mounts (console_call_t *call, const s_page_t *page, json_t *items)
{
    client_walk_t walk =
        client_walk (call->client, console_call_path (call), console_call_reading (call, 0), 0);
    while (client_walk_next (&walk)) {
        const dt_bytes_t *found =
            bsearch (&walk.path, page->paths, page->count, sizeof *page->paths, s_compare);
        if (found) {
            json_t *item = console_json_key (walk.path, true);
            json_object_set_new (item, "kind", json_string ("mount point"));
            json_object_set_new (item, "group", json_integer (walk.group));
            json_array_set_new (items, (size_t) (found - page->paths), item);
        }
    }
    const bool is_read = walk.code == DT_SUCCESS || console_fail (call, walk.code, walk.result);
    (void) client_walk_end (&walk);
    return is_read;
}

// Set the item of a key that has changed since the listing's moment. Returns false after answering.
static bool s_show_former (console_call_t *call, s_page_t *page, bool values, json_t *items,
                           size_t at)
{
    const dt_call_options_t options = console_call_reading (call, DT_META);
    dt_result_t *result = NULL;
    dt_node_t node;
    const dt_bytes_t path = page->paths[at];
    const int code = dt_client_get_at (call->client, path, page->index, &options, &result);
    bool is_read = code == DT_SUCCESS && dt_result_node (result, &node);
    if (is_read) {
        json_t *item = console_json_node (path, &node, values, UINT64_MAX);
        json_array_set_new (items, at, console_mask (&page->masks, path, item));
        is_read = console_call_charge_json (call, 0, values ? node.value.bytes : 0);
    } else {
        console_fail (call, code ? code : DT_MALFORMED, result);
    }
    dt_result_free (&result);
    return is_read;
}

// Set the other items. *count becomes smaller if their values are too large for one reply. Returns false
// after answering.
static bool s_show_keys (console_call_t *call, s_page_t *page, bool values, json_t *items,
                         size_t *count)
{
    dt_bytes_t *wanted = dt_zalloc (page->count + 1, sizeof *wanted);
    size_t wanted_count = 0;
    for (size_t i = 0; i < page->count; i++) {
        if (json_is_null (json_array_get (items, i))) {
            wanted[wanted_count++] = page->paths[i];
        }
    }
    const dt_call_options_t options = console_call_reading (call, DT_META);
    dt_iterator_t nodes = {0};
    const int code = wanted_count == 0 ? DT_SUCCESS
                                       : dt_client_gather (call->client, wanted, wanted_count,
                                                           &options, NULL, console_reply (call));
    free (wanted);
    if (wanted_count > 0 &&
        (!dt_code_is_success (code) || !dt_result_batch (call->result, &nodes))) {
        return console_fail_reply (call, code);
    }
    if (values && wanted_count > 0 &&
        !console_call_charge_json (call, 0, call->result->body.bytes)) {
        return false;
    }
    dt_batch_item_t node;
    for (size_t i = 0; i < *count; i++) {
        if (!json_is_null (json_array_get (items, i)) || !dt_batch_item_next (&nodes, &node)) {
            continue;
        }
        if (page->moment.bytes > 0 && (node.has_node ? node.node.meta.modify_index > page->index
                                                     : node.code != DT_BATCH_TOO_LARGE)) {
            if (!s_show_former (call, page, values, items, i)) {
                return false;
            }
        } else if (node.has_node) {
            json_t *item = console_json_node (page->paths[i], &node.node, values, UINT64_MAX);
            json_array_set_new (items, i, console_mask (&page->masks, page->paths[i], item));
        } else if (node.code == DT_BATCH_TOO_LARGE && i > 0) {
            *count = i;
        } else if (node.code == DT_BATCH_TOO_LARGE) {
            json_array_set_new (items, i, console_json_key (page->paths[i], false));
        } // Otherwise it was removed meanwhile.
    }
    return true;
}

static void s_answer (console_call_t *call, s_page_t *page, bool names, bool values)
{
    json_t *found = json_array ();
    size_t count = page->count;
    for (size_t i = 0; i < count; i++) {
        json_array_append_new (found,
                               names ? console_json_key (page->paths[i], false) : json_null ());
    }
    if (names ||
        (s_show_mounts (call, page, found) && s_show_keys (call, page, values, found, &count))) {
        json_t *items = json_array ();
        for (size_t i = 0; i < count; i++) {
            if (!json_is_null (json_array_get (found, i))) {
                json_array_append (items, json_array_get (found, i));
            }
        }
        const bool has_more = count < page->count || page->beyond.bytes > 0;
        console_list_answer (call, items, page->index,
                             has_more ? document_segment (page->paths[count - 1]) : dt_text (""),
                             page->moment, 0);
        json_decref (items);
    }
    json_decref (found);
}

void console_list_in_order (console_call_t *call, uint64_t limit, dt_bytes_t after,
                            dt_bytes_t moment, bool names, bool values, bool reveals)
{
    s_page_t page = {.paths = dt_zalloc (2 * limit, sizeof *page.paths), .limit = limit};
    page.moment = moment;
    console_masks_init (&page.masks, call, values && console_call_is_from_page (call), reveals);
    if (console_call_take_turn (call) && s_choose (call, &page, after) &&
        console_call_charge_json (call, page.count, page.bytes)) {
        s_answer (call, &page, names, values);
    }
    console_masks_deinit (&page.masks);
    while (page.count > 0) {
        free ((void *) page.paths[--page.count].data);
    }
    free ((void *) page.beyond.data);
    free (page.paths);
}
