// Merges the pages that several groups have listed into the page that one group would have given.

#include <stdlib.h>

#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

// An item, or the path at which a group's page has ended although more follows.
typedef struct {
    size_t name_at;
    msgpack_slice_t name; // Relative to the list's path. Its data is set when all names are there.
    msgpack_slice_t node; // Encoded; empty with KEYS_ONLY.
    bool is_end;
} s_item_t;

typedef struct {
    dt_buffer_t items, names;
    uint64_t counted; // Without being listed.
} s_pages_t;

static void s_add (s_pages_t *self, msgpack_slice_t prefix, msgpack_slice_t name, s_item_t item)
{
    item.name_at = self->names.bytes;
    dt_buffer_append (&self->names, prefix.data, prefix.bytes);
    dt_buffer_append (&self->names, ".", prefix.bytes > 0 && name.bytes > 0);
    dt_buffer_append (&self->names, name.data, name.bytes);
    item.name.bytes = self->names.bytes - item.name_at;
    dt_buffer_append (&self->items, &item, sizeof item);
}

// [ [ [ name, node ? ] ... ], next or nil, count ], or nil if a mounted directory is missing.
static void s_take_page (s_pages_t *self, msgpack_slice_t prefix, msgpack_slice_t page)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (page.data, page.bytes);
    (void) msgpack_cursor_array (&cursor);
    const uint32_t listed = msgpack_cursor_array (&cursor);
    for (uint32_t i = 0; i < listed && cursor.rc == 0; i++) {
        const bool has_node = msgpack_cursor_array (&cursor) > 1;
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        s_add (self, prefix, name,
               (s_item_t){.node = has_node ? msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX)
                                           : (msgpack_slice_t){0}});
    }
    if (cursor.rc == 0 && !msgpack_cursor_take_nil (&cursor)) {
        s_add (self, prefix, msgpack_cursor_bytes (&cursor), (s_item_t){.is_end = true});
    }
    const uint64_t count = msgpack_cursor_uint (&cursor);
    self->counted += count > listed ? count - listed : 0;
}

static int s_compare (const void *one, const void *other)
{
    const s_item_t *a = one, *b = other;
    const int order = dtkv_path_compare (a->name.data, a->name.bytes, b->name.data, b->name.bytes);
    return order != 0 ? order : (int) a->is_end - (int) b->is_end;
}

static void s_write_page (const s_pages_t *self, const dtkv_bundle_t *bundle, dt_buffer_t *reply)
{
    s_item_t *items = (s_item_t *) (void *) self->items.data;
    const size_t count = self->items.bytes / sizeof *items;
    for (size_t i = 0; i < count; i++) {
        items[i].name.data = self->names.data + items[i].name_at;
    }
    if (count > 0) {
        qsort (items, count, sizeof *items, s_compare);
    }
    uint32_t shown = 0;
    for (size_t bytes = 0; shown < count && shown < bundle->items && !items[shown].is_end;
         shown++) {
        bytes += items[shown].name.bytes + items[shown].node.bytes;
        if (shown > 0 && bytes > bundle->bytes_max) {
            break;
        }
    }
    msgpack_write_array (reply, 3);
    msgpack_write_array (reply, shown);
    for (size_t i = 0; i < shown; i++) {
        msgpack_write_array (reply, items[i].node.bytes > 0 ? 2 : 1);
        msgpack_write_bin (reply, items[i].name.data, (uint32_t) items[i].name.bytes);
        dt_buffer_append (reply, items[i].node.data, items[i].node.bytes);
    }
    if (shown < count) {
        const msgpack_slice_t next = items[shown - !items[shown].is_end].name;
        msgpack_write_bin (reply, next.data, (uint32_t) next.bytes);
    } else {
        msgpack_write_nil (reply);
    }
    msgpack_write_uint (reply, shown + self->counted);
}

void dtkv_spread_fold_pages (const dtkv_spread_t *self, const dtkv_bundle_t *bundle,
                             msgpack_cursor_t results, dt_buffer_t *reply)
{
    const size_t skip = bundle->path_bytes + (bundle->path_bytes > 0);
    s_pages_t pages = {0};
    for (size_t at = bundle->first; at < bundle->end; at++) {
        const uint32_t route = dtkv_spread_slot (self, at)->item;
        const msgpack_slice_t path =
            route ? self->table.hops[route - 1].path : (msgpack_slice_t){0};
        dtkv_require_array (&results, 2);
        (void) msgpack_cursor_uint (&results); // The code.
        s_take_page (&pages, route ? (msgpack_slice_t){path.data + skip, path.bytes - skip} : path,
                     msgpack_cursor_object (&results, MSGPACK_DEPTH_MAX));
    }
    s_write_page (&pages, bundle, reply);
    dt_buffer_deinit (&pages.items);
    dt_buffer_deinit (&pages.names);
}
