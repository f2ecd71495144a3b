// console_order - a page of a directory in numeric order.
//
// The store orders names by their bytes. So a page goes through the names in that order, keeps the
// lowest ones that follow `after`, and then fetches those keys.
//
// The first page reads all names. A later one starts at `after`, where it soon finds enough names to
// have an upper bound, `beyond`. It then jumps over each prefix with which no name between these two
// can begin, and at the end wraps around. A whole listing thus reads each name about once for each
// length that its numbers can have.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_names.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_stored.h"
#include "dtkv/service/tree/document_types.h"

enum { NAMES_MAX = 500000, PAGE_BYTES = 1024 * 1024 }; // The second is for the paths of a page.
enum {
    JUMP_BYTES_MAX = 128, // Only so much of a name decides about a jump.
    SLICE_MIN = 64,       // The names that are read after a jump. This doubles until the next one.
    SLICE_MAX = 10000,
};

typedef struct {
    dt_bytes_t *paths; // Owned, with their bytes. There is space for twice the limit.
    size_t count, bytes, limit;
    dt_bytes_t beyond; // Owned: the lowest path that was left out, or no bytes.
    dt_bytes_t after;  // The name that the page follows.
    size_t looks;      // The names that were read.
    dt_buffer_t scratch;
    uint64_t index;
    dt_bytes_t moment; // Of the listing (client_list.h). The console's page has none.
    console_masks_t masks;
} s_page_t;

static int s_compare (const void *one, const void *other)
{
    return console_names_compare (*(const dt_bytes_t *) one, *(const dt_bytes_t *) other);
}

static int s_compare_bytes (dt_bytes_t one, dt_bytes_t other)
{
    const size_t common = one.bytes < other.bytes ? one.bytes : other.bytes;
    const int order = common ? memcmp (one.data, other.data, common) : 0;
    return order ? order : (one.bytes > other.bytes) - (one.bytes < other.bytes);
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

static void s_consider (s_page_t *self, dt_bytes_t directory, dt_bytes_t name)
{
    const dt_bytes_t path = document_whole_path (&self->scratch, directory, name);
    if (console_names_compare (name, self->after) > 0 &&
        (self->beyond.bytes == 0 || s_compare (&path, &self->beyond) < 0)) {
        self->paths[self->count++] = dt_bytes (dt_memdup (path.data, path.bytes), path.bytes);
        self->bytes += path.bytes;
    }
    if (self->count == 2 * self->limit || self->bytes > 2 * PAGE_BYTES) {
        s_cut (self);
    }
}

// The lowest or the highest name that continues a prefix with so many digits. It is in the scratch.
static dt_bytes_t s_extreme (s_page_t *self, dt_bytes_t prefix, size_t digits, bool is_highest)
{
    dt_buffer_t *name = &self->scratch;
    dt_buffer_clear (name);
    dt_buffer_append (name, prefix.data, prefix.bytes);
    memset (dt_buffer_reserve (name, digits), is_highest ? '9' : '0', digits);
    name->bytes += digits;
    dt_buffer_append (name, "\xff", is_highest);
    return dt_bytes (name->data, name->bytes);
}

// Whether a name with this prefix may lie between `after` and `beyond`. If the prefix ends in a number,
// the best chance is with the fewest further digits that get past `after`.
static bool s_may_hold (s_page_t *self, dt_bytes_t prefix)
{
    const uint8_t last = ((const uint8_t *) prefix.data)[prefix.bytes - 1];
    const size_t too_many = last >= '0' && last <= '9' ? self->after.bytes + 2 : 1;
    size_t digits = 0;
    for (size_t end = too_many; digits < end;) {
        const size_t middle = (digits + end) / 2;
        if (console_names_compare (s_extreme (self, prefix, middle, true), self->after) > 0) {
            end = middle;
        } else {
            digits = middle + 1;
        }
    }
    return digits < too_many && console_names_compare (s_extreme (self, prefix, digits, false),
                                                       document_segment (self->beyond)) < 0;
}

// Move a position in byte order over the names that cannot be on the page. False: no other follows.
static bool s_jump (s_page_t *self, dt_buffer_t *position)
{
    if (self->beyond.bytes == 0 || self->after.bytes == 0 ||
        memchr (self->after.data, 0xff, self->after.bytes)) { // s_extreme would be too low.
        return true;
    }
    uint8_t prefix[JUMP_BYTES_MAX + 1];
    size_t bytes = 0;
    do {
        if (bytes == position->bytes || bytes == JUMP_BYTES_MAX) {
            return true;
        }
        prefix[bytes] = position->data[bytes];
    } while (s_may_hold (self, dt_bytes (prefix, ++bytes)));
    do { // Count up to the next prefix that may hold a name.
        while (bytes > 0 && prefix[bytes - 1] == 0xff) {
            bytes--;
        }
        if (bytes == 0) {
            return false;
        }
        prefix[bytes - 1]++;
    } while (!s_may_hold (self, dt_bytes (prefix, bytes)));
    // A listing begins after its position, which must be a valid name: no dot, and not too long.
    prefix[bytes - 1] -= prefix[bytes - 1] == '.' + 1 ? 2 : 1;
    prefix[bytes++] = 0xff;
    if (bytes <= position->bytes &&
        s_compare_bytes (dt_bytes (prefix, bytes), dt_bytes (position->data, position->bytes)) >
            0) {
        memcpy (position->data, prefix, bytes);
        position->bytes = bytes;
    }
    return true;
}

// Consider up to `items` names after *position, but none after `last` unless that is empty. *position is
// then where to continue, or empty at the end. Returns false after answering.
static bool s_read_slice (console_call_t *call, s_page_t *page, size_t items, dt_bytes_t last,
                          dt_buffer_t *position)
{
    const dt_call_options_t options = console_call_reading (call, DT_KEYS_ONLY);
    dt_list_t *list =
        client_list_open (call->client, console_call_path (call), (uint32_t) items, &options);
    if (!console_call_is_from_page (call)) {
        client_list_keep_moment (list, page->moment);
    }
    client_list_slice (list, dt_bytes (position->data, position->bytes));
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS &&
           (last.bytes == 0 || s_compare_bytes (item.name, last) <= 0)) {
        s_consider (page, console_call_path (call), item.name);
        page->looks++;
    }
    dt_buffer_clear (position);
    if (code == CLIENT_LIST_PAUSED) {
        client_list_position (list, position);
    }
    page->index = client_list_index (list);
    if (page->moment.bytes == 0) {
        page->moment = console_call_keep (call, client_list_moment (list));
    }
    const bool is_read = code == DT_SUCCESS || code == CLIENT_LIST_PAUSED || dt_list_done (list) ||
                         console_fail (call, code, dt_list_result (list));
    dt_list_close (&list);
    return is_read &&
           (page->looks <= NAMES_MAX ||
            console_refuse (call, 413, DT_TOO_BIG,
                            "a directory with more than %d items can only be listed in byte order",
                            NAMES_MAX));
}

// Consider the names after `from` up to `last` in byte order. An empty bound is open. Returns false after
// answering.
static bool s_read_range (console_call_t *call, s_page_t *page, dt_bytes_t from, dt_bytes_t last)
{
    dt_buffer_t position = {0};
    dt_buffer_append (&position, from.data, from.bytes);
    size_t items = SLICE_MIN + (last.bytes ? 0 : page->limit);
    bool is_read;
    while ((is_read = s_read_slice (call, page, items < SLICE_MAX ? items : SLICE_MAX, last,
                                    &position)) &&
           position.bytes > 0) {
        if (page->count > page->limit) {
            s_cut (page);
        }
        const dt_bytes_t before =
            console_call_keep (call, dt_bytes (position.data, position.bytes));
        if (!s_jump (page, &position)) {
            break;
        }
        const bool has_jumped =
            s_compare_bytes (before, dt_bytes (position.data, position.bytes)) != 0;
        items = has_jumped ? SLICE_MIN : items < SLICE_MAX ? 2 * items : items;
    }
    dt_buffer_deinit (&position);
    return is_read;
}

// Returns false after answering.
static bool s_choose (console_call_t *call, s_page_t *page)
{
    dt_bytes_t start =
        dt_bytes (page->after.data, 0); // The caller's `after` need not be a valid name.
    while (start.bytes < page->after.bytes && start.bytes < JUMP_BYTES_MAX &&
           ((const char *) start.data)[start.bytes] != '.') {
        start.bytes++;
    }
    if (!s_read_range (call, page, start, dt_text ("")) ||
        (start.bytes > 0 && !s_read_range (call, page, dt_text (""), start))) {
        return false;
    }
    s_cut (page);
    if (page->moment.bytes > 0) { // It has one group, and then the index.
        msgpack_cursor_t moment;
        msgpack_cursor_init (&moment, page->moment.data, page->moment.bytes);
        (void) msgpack_cursor_uint (&moment);
        page->index = msgpack_cursor_uint (&moment);
    }
    return true;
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
        console_items_t items = {0};
        for (size_t i = 0; i < count; i++) {
            if (!json_is_null (json_array_get (found, i))) {
                console_items_add (&items, json_incref (json_array_get (found, i)));
            }
        }
        const bool has_more = count < page->count || page->beyond.bytes > 0;
        console_list_answer (call, &items, page->index,
                             has_more ? document_segment (page->paths[count - 1]) : dt_text (""),
                             page->moment, 0);
    }
    json_decref (found);
}

void console_list_in_order (console_call_t *call, uint64_t limit, dt_bytes_t after,
                            dt_bytes_t moment, bool names, bool values, bool reveals)
{
    s_page_t page = {.paths = dt_zalloc (2 * limit, sizeof *page.paths), .limit = limit};
    page.after = after;
    page.moment = moment;
    console_masks_init (&page.masks, call, values && console_call_is_from_page (call), reveals);
    if (console_call_take_turn (call) && s_choose (call, &page) &&
        console_call_charge_json (call, page.count, page.bytes)) {
        s_answer (call, &page, names, values);
    }
    console_masks_deinit (&page.masks);
    while (page.count > 0) {
        free ((void *) page.paths[--page.count].data);
    }
    free ((void *) page.beyond.data);
    free (page.paths);
    dt_buffer_deinit (&page.scratch);
}
