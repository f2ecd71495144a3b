// A subtree as it was at a moment, in whichever groups it has been since.
//
// A diff knows what each changed path was. All other paths are as they are now, unless they were created and
// removed again, which a diff leaves out. So the present is listed before and after the diff, and a path
// that is not the same node in both listings is asked for by itself.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/calls/client_sync.h"
#include "transport/protocol/msgpack_writer.h"

enum { HELD_BYTES_MAX = 512 << 20, PAGE_ITEMS = 10000 };

#define TOO_LARGE "this listing of the past is too large; list its subdirectories one by one"

// In the order in which they count for a path.
typedef enum { FROM_DIFF, FROM_FIRST_LISTING, FROM_SECOND_LISTING } s_source_t;

typedef struct {
    dt_bytes_t name; // Owned. The node's value follows it.
    dt_node_t node;
    bool exists;
    s_source_t source;
} s_entry_t;

typedef struct {
    dt_client_t *client;
    dt_bytes_t path;
    const dt_range_t *range;
    dt_call_options_t options;
    uint32_t flags;      // As the caller gave them.
    dt_buffer_t entries; // Of s_entry_t.
    size_t held_bytes;   // Of those, with their names and values.
    int code_of_top;     // Whether the path was a directory, as a listing would say it.
    dt_result_t *result; // Of the last request.
} s_past_t;

static bool s_is_wanted (const s_past_t *self, dt_bytes_t name)
{
    const dt_range_t *range = self->range;
    return (self->flags & DT_RECURSIVE || !memchr (name.data, '.', name.bytes)) &&
           client_compare_paths (name, range->from) >= 0 &&
           (range->to_end || client_compare_paths (name, range->to) < 0);
}

static s_entry_t s_copy (s_entry_t entry, bool keeps_value)
{
    const dt_bytes_t value = keeps_value ? entry.node.value : dt_bytes (NULL, 0);
    uint8_t *copy = dt_malloc (entry.name.bytes + value.bytes);
    memcpy (copy, entry.name.data, entry.name.bytes);
    if (value.bytes > 0) {
        memcpy (copy + entry.name.bytes, value.data, value.bytes);
    }
    entry.name.data = copy;
    entry.node.value = dt_bytes (copy + entry.name.bytes, value.bytes);
    return entry;
}

static int s_add (s_past_t *self, s_entry_t entry)
{
    if (!s_is_wanted (self, entry.name)) {
        return DT_SUCCESS;
    }
    entry = s_copy (entry, entry.source != FROM_SECOND_LISTING &&
                               !(self->flags & (DT_KEYS_ONLY | DT_COUNT_ONLY | DT_NO_VALUES)));
    dt_buffer_append (&self->entries, &entry, sizeof entry);
    self->held_bytes += sizeof entry + entry.name.bytes + entry.node.value.bytes;
    const size_t bytes_max = self->range->bytes_max ? self->range->bytes_max : HELD_BYTES_MAX;
    return self->held_bytes <= bytes_max ? DT_SUCCESS : DT_TOO_BIG;
}

// Returns DT_SUCCESS also if the path is not a directory now.
static int s_list_present (s_past_t *self, s_source_t source)
{
    self->options.flags = DT_META | (self->flags & DT_RECURSIVE);
    dt_list_t *list = client_list_open (self->client, self->path, 0, &self->options);
    client_list_join_groups (list);
    int code = DT_SUCCESS;
    for (dt_list_item_t item; code == DT_SUCCESS && (code = dt_list_next (list, &item)) == 0;) {
        code = s_add (self, (s_entry_t){item.name, item.node, true, source});
    }
    code = dt_list_done (list) ? DT_SUCCESS : code;
    const dt_result_t *last = dt_list_result (list);
    dt_result_free (&self->result);
    self->result = last && last->code == code ? client_result_copy (last) : NULL;
    dt_list_close (&list);
    self->code_of_top = source == FROM_FIRST_LISTING ? code : self->code_of_top;
    return code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR ? DT_SUCCESS : code;
}

static int s_add_change (s_past_t *self, const dt_diff_item_t *item)
{
    if (item->path.bytes <= self->path.bytes) {
        self->code_of_top = !item->has_before                        ? DT_NOT_FOUND
                            : item->before.flags & DT_NODE_DIRECTORY ? DT_SUCCESS
                                                                     : DT_PARENT_NOT_DIR;
        return DT_SUCCESS;
    }
    const size_t skipped = self->path.bytes + (self->path.bytes > 0);
    const dt_bytes_t name =
        dt_bytes ((const char *) item->path.data + skipped, item->path.bytes - skipped);
    return s_add (self, (s_entry_t){name, item->before, item->has_before, FROM_DIFF});
}

static int s_read_changes (s_past_t *self)
{
    dt_diff_range_t range = {.from_index = self->range->index, .items_max = PAGE_ITEMS};
    self->options.flags = DT_META;
    int code;
    do {
        dt_result_t *previous = self->result;
        dt_iterator_t items = {0};
        self->result = NULL;
        code = dt_client_diff (self->client, self->path, &range, &self->options, &self->result);
        dt_result_free (&previous);
        if (code == DT_SUCCESS && !dt_result_diff (self->result, &items, &range.after)) {
            code = DT_MALFORMED;
        }
        for (dt_diff_item_t item; code == DT_SUCCESS && dt_diff_item_next (&items, &item);) {
            code = s_add_change (self, &item);
        }
        code = items.malformed ? DT_MALFORMED : code;
    } while (code == DT_SUCCESS && range.after.bytes > 0);
    return code;
}

// Replace an entry by what its path was; or by what it is now, if it is a mount point.
static int s_ask_again (s_past_t *self, s_entry_t *entry, bool is_mount)
{
    dt_buffer_t buffer = {0};
    dt_buffer_append (&buffer, self->path.data, self->path.bytes);
    dt_buffer_append (&buffer, ".", self->path.bytes > 0);
    dt_buffer_append (&buffer, entry->name.data, entry->name.bytes);
    const dt_bytes_t path = dt_bytes (buffer.data, buffer.bytes);
    self->options.flags = DT_META;
    dt_result_t *result = NULL;
    const int code = is_mount ? dt_client_get (self->client, path, &self->options, &result)
                              : dt_client_get_at (self->client, path, self->range->index,
                                                  &self->options, &result);
    s_entry_t found = {.name = entry->name};
    found.exists = code == DT_SUCCESS && dt_result_node (result, &found.node);
    *entry = s_copy (found, !(self->flags & DT_NO_VALUES));
    free ((void *) found.name.data);
    dt_buffer_deinit (&buffer);
    if (code == DT_SUCCESS || code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR) {
        dt_result_free (&result);
        return DT_SUCCESS;
    }
    dt_result_free (&self->result);
    self->result = result;
    return code;
}

static int s_compare (const void *one, const void *other)
{
    const s_entry_t *a = one, *b = other;
    const int order = client_compare_paths (a->name, b->name);
    return order ? order : (int) a->source - (int) b->source;
}

// Sort the entries, and leave `exists` set only in one for each path that existed.
static int s_settle (s_past_t *self, s_entry_t *entries, size_t count)
{
    if (count > 0) {
        qsort (entries, count, sizeof *entries, s_compare);
    }
    int code = DT_SUCCESS;
    for (size_t first = 0, end; code == DT_SUCCESS && first < count; first = end) {
        s_entry_t *entry = &entries[first];
        bool has_stayed = false;
        for (end = first + 1;
             end < count && client_compare_paths (entry->name, entries[end].name) == 0; end++) {
            entries[end].exists = false;
            has_stayed = entries[end].node.meta.create_index == entry->node.meta.create_index;
        }
        entry->exists &= entry->source != FROM_SECOND_LISTING;
        if (entry->source == FROM_FIRST_LISTING &&
            (!has_stayed || entry->node.flags & DT_NODE_MOUNT)) {
            code = s_ask_again (self, entry, has_stayed);
        }
    }
    return code;
}

static void s_write_item (dt_buffer_t *out, const s_entry_t *entry, uint32_t flags)
{
    msgpack_write_array (out, flags & DT_KEYS_ONLY ? 1 : 2);
    msgpack_write_bin (out, entry->name.data, (uint32_t) entry->name.bytes);
    if (flags & DT_KEYS_ONLY) {
        return;
    }
    const dt_node_t *node = &entry->node;
    msgpack_write_array (out, flags & DT_META ? 3 : 2);
    msgpack_write_uint (out, node->flags);
    if (node->has_value && !(flags & DT_NO_VALUES)) {
        msgpack_write_bin (out, node->value.data, (uint32_t) node->value.bytes);
    } else {
        msgpack_write_nil (out);
    }
    if (flags & DT_META) {
        const dt_node_meta_t *meta = &node->meta;
        const uint64_t numbers[] = {meta->create_index,  meta->modify_index,   meta->version,
                                    meta->child_version, meta->create_time_ms, meta->modify_time_ms,
                                    meta->writer,        meta->owner_session,  meta->ttl_ms};
        msgpack_write_array (out, sizeof numbers / sizeof *numbers);
        for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
            msgpack_write_uint (out, numbers[i]);
        }
    }
}

// The reply that one group would have given: [ items, next or nil, count ].
static void s_write_page (const s_past_t *self, const s_entry_t *entries, size_t count,
                          dt_buffer_t *out)
{
    const dt_range_t *range = self->range;
    const size_t most = self->flags & DT_COUNT_ONLY ? 0
                        : range->items_max          ? range->items_max
                                                    : count;
    dt_buffer_t items = {0};
    dt_bytes_t next = {0};
    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        const s_entry_t *entry = &entries[range->reverse ? count - 1 - i : i];
        total += entry->exists;
        if (entry->exists && total <= most) {
            s_write_item (&items, entry, self->flags);
        }
        next = entry->exists && total == most + !range->reverse ? entry->name : next;
    }
    msgpack_write_array (out, 3);
    msgpack_write_array (out, (uint32_t) (total < most ? total : most));
    dt_buffer_append (out, items.data, items.bytes);
    if (total > most && most > 0) {
        msgpack_write_bin (out, next.data, (uint32_t) next.bytes);
    } else {
        msgpack_write_nil (out);
    }
    msgpack_write_uint (out, total);
    dt_buffer_deinit (&items);
}

static int s_finish (s_past_t *self, const s_entry_t *entries, size_t count)
{
    const bool is_empty = self->code_of_top == DT_NOT_FOUND && self->flags & DT_ABSENT_OK;
    dt_result_t page = self->result ? *self->result : (dt_result_t){0};
    dt_buffer_t body = {0};
    page.code = is_empty ? DT_SUCCESS : self->code_of_top;
    if (page.code == DT_SUCCESS) {
        s_write_page (self, entries, count, &body);
    }
    page.operation = DT_OPERATION_RANGE_LIST;
    page.outcome = page.code == DT_SUCCESS ? DT_OUTCOME_DONE : DT_OUTCOME_NOT_DONE;
    page.message = dt_bytes (NULL, 0);
    page.body = dt_bytes (body.data, body.bytes);
    page.tail_bytes = 0;
    dt_result_t *copy = client_result_copy (&page);
    dt_result_free (&self->result);
    self->result = copy;
    dt_buffer_deinit (&body);
    return page.code;
}

int client_past_list (dt_client_t *client, dt_bytes_t path, const dt_range_t *range,
                      const dt_call_options_t *options, dt_result_t **result_p)
{
    s_past_t self = {client, path, range, .options = options ? *options : (dt_call_options_t){0}};
    self.flags = self.options.flags;
    int code = s_list_present (&self, FROM_FIRST_LISTING);
    code = code ? code : s_read_changes (&self);
    code = code ? code : s_list_present (&self, FROM_SECOND_LISTING);
    s_entry_t *entries = (s_entry_t *) (void *) self.entries.data;
    const size_t count = self.entries.bytes / sizeof *entries;
    code = code ? code : s_settle (&self, entries, count);
    code = code ? code : s_finish (&self, entries, count);
    if (code == DT_TOO_BIG) {
        dt_result_free (&self.result);
        self.result = client_result_copy (&(dt_result_t){
            .code = code, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (TOO_LARGE)});
    }
    for (size_t i = 0; i < count; i++) {
        free ((void *) entries[i].name.data);
    }
    dt_buffer_deinit (&self.entries);
    return client_return_result (code, &self.result, result_p);
}
