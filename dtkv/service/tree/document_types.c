#include "dtkv/service/tree/document_types.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_types_cache.h"
#include "dtkv/service/config/config_cost.h"

void document_map_set (json_t **map, dt_bytes_t name, json_t *value)
{
    *map = *map ? *map : json_object ();
    const int rc =
        json_object_setn_new_nocheck (*map, name.bytes ? name.data : "", name.bytes, value);
    dt_assert (rc == 0);
}

dt_bytes_t document_prefix (dt_bytes_t path)
{
    while (path.bytes > 0 && ((const char *) path.data)[path.bytes - 1] != '.') {
        path.bytes--;
    }
    return path;
}

dt_bytes_t document_segment (dt_bytes_t path)
{
    const size_t start = document_prefix (path).bytes;
    return start ? dt_bytes ((const char *) path.data + start, path.bytes - start) : path;
}

dt_bytes_t document_own_prefix (dt_buffer_t *buffer, dt_bytes_t directory)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, directory.data, directory.bytes);
    dt_buffer_append (buffer, ".", directory.bytes > 0);
    return dt_bytes (buffer->data, buffer->bytes);
}

bool document_is_types (dt_bytes_t path)
{
    return protocol_types_is_path (path.data, path.bytes);
}

dt_bytes_t document_types_path (dt_buffer_t *buffer, dt_bytes_t prefix, size_t part)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, prefix.data, prefix.bytes);
    protocol_types_append_segment (buffer, part);
    return dt_bytes (buffer->data, buffer->bytes);
}

dt_bytes_t document_types_subject (dt_buffer_t *buffer, dt_bytes_t prefix, dt_bytes_t name)
{
    if (name.bytes == 1 && memcmp (name.data, PROTOCOL_TYPES_SELF, 1) == 0) {
        return document_directory (prefix);
    }
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, prefix.data, prefix.bytes);
    dt_buffer_append (buffer, name.data, name.bytes);
    return dt_bytes (buffer->data, buffer->bytes);
}

bool document_exists_since (service_caller_t *caller, dt_bytes_t path, uint64_t index)
{
    const dt_call_options_t options = caller->options (caller, DT_META);
    dt_result_t *result = NULL;
    dt_node_t node;
    const bool exists = dt_client_get (caller->client, path, &options, &result) == DT_SUCCESS &&
                        dt_result_node (result, &node) && node.meta.create_index <= index;
    dt_result_free (&result);
    return exists;
}

static int s_read_parts (document_types_t *self, service_caller_t *caller, dt_result_t **result_p)
{
    protocol_types_t *table = &self->table;
    dt_buffer_t buffer = {0};
    int code = DT_SUCCESS;
    while (code == DT_SUCCESS && !protocol_types_is_too_large (table)) {
        const dt_bytes_t path = document_types_path (&buffer, self->prefix, table->parts.bytes);
        dt_call_options_t options = caller->options (caller, DT_META);
        options.group = self->group ? self->group : options.group;
        dt_node_t node;
        dt_result_free (result_p);
        code = dt_client_get (caller->client, path, &options, result_p);
        code = code == DT_SUCCESS && !dt_result_node (*result_p, &node) ? DT_MALFORMED : code;
        if (code == DT_SUCCESS && service_reserve (caller, (table->read_bytes + node.value.bytes) *
                                                               CONFIG_COST_TYPES_BYTE)) {
            code = DT_BUSY;
        }
        if (code != DT_SUCCESS) {
            break;
        }
        const bool is_valid = protocol_types_add_part (table, node.value.data, node.value.bytes);
        if ((!is_valid || protocol_types_is_too_large (table)) && self->malformed.bytes == 0) {
            dt_buffer_append (&self->malformed, path.data, path.bytes);
        }
        dt_buffer_append (&self->indexes, &node.meta.modify_index, sizeof (uint64_t));
    }
    dt_buffer_deinit (&buffer);
    self->is_denied = code == DT_DENIED;
    return self->is_denied || code == DT_NOT_FOUND || code == DT_KEY_TOO_LONG ? DT_SUCCESS : code;
}

// Parts that were read at different moments may list a name twice, and so only seem to be malformed.
static bool s_is_torn (const document_types_t *self, service_caller_t *caller)
{
    dt_call_options_t options = caller->options (caller, 0);
    options.group = self->group ? self->group : options.group;
    return self->table.is_irregular && self->table.parts.bytes > 1 && !self->is_denied &&
           !protocol_types_is_too_large (&self->table) &&
           !client_types_hold (caller->client, self->prefix, &self->indexes, &options);
}

int document_types_read (document_types_t *self, service_caller_t *caller, dt_result_t **result_p)
{
    enum { READS_MAX = 16 };
    int code = s_read_parts (self, caller, result_p);
    for (int reads = 1; code == DT_SUCCESS && s_is_torn (self, caller); reads++) {
        document_types_deinit (self);
        code = reads < READS_MAX ? s_read_parts (self, caller, result_p) : DT_BUSY;
    }
    if (code == DT_BUSY && *result_p && (*result_p)->code != DT_BUSY) {
        dt_result_free (result_p);
    }
    return code;
}

void document_types_deinit (document_types_t *self)
{
    protocol_types_deinit (&self->table);
    dt_buffer_deinit (&self->indexes);
    dt_buffer_deinit (&self->malformed);
}

typedef struct {
    dt_bytes_t prefix;
    dt_txn_t *txn;
    dt_buffer_t path; // Scratch space.
} s_writing_t;

static void s_write_part (void *user, size_t part, const void *json, size_t bytes)
{
    s_writing_t *self = user;
    const dt_bytes_t path = document_types_path (&self->path, self->prefix, part);
    if (bytes > 0) {
        dt_txn_put (self->txn, path, dt_bytes (json, bytes), 0);
    } else {
        dt_txn_remove (self->txn, path, 0);
    }
}

void document_types_require (const document_types_t *self, dt_txn_t *txn)
{
    client_types_require (self->prefix, &self->indexes, txn);
}

void document_types_put (const document_types_t *self, size_t bytes_max, dt_txn_t *txn)
{
    s_writing_t writing = {.prefix = self->prefix, .txn = txn};
    if (self->table.has_changed) {
        protocol_types_write (&self->table, bytes_max, false, s_write_part, &writing);
    }
    dt_buffer_deinit (&writing.path);
}

void document_types_write (const document_types_t *self, size_t bytes_max, dt_txn_t *txn)
{
    if (self->table.has_changed) {
        document_types_require (self, txn);
        document_types_put (self, bytes_max, txn);
    }
}

static dt_bytes_t s_name (const protocol_types_t *table, size_t item)
{
    return dt_bytes (protocol_types_name (table, item), table->items[item].bytes);
}

static int s_by_rank (const void *one, const void *other, void *table)
{
    const protocol_types_item_t *items = ((const protocol_types_t *) table)->items;
    const uint64_t a = items[*(const size_t *) one].rank, b = items[*(const size_t *) other].rank;
    return (a > b) - (a < b);
}

// The positions of the items that the order lists, in that order. The caller frees them.
static size_t *s_order (const protocol_types_t *table, size_t *count)
{
    size_t *order = dt_malloc ((table->count + 1) * sizeof *order);
    *count = 0;
    for (size_t i = 0; i < table->count; i++) {
        order[*count] = i;
        *count += table->items[i].rank > 0;
    }
    qsort_r (order, *count, sizeof *order, s_by_rank, (void *) table);
    return order;
}

void document_types_print_order (const protocol_types_t *table, dt_buffer_t *out)
{
    size_t count, *order = s_order (table, &count);
    for (size_t i = 0; i < count; i++) {
        const dt_bytes_t name = s_name (table, order[i]);
        dt_buffer_append (out, ", ", i > 0 ? 2 : 0);
        dt_buffer_append (out, name.data, name.bytes);
    }
    free (order);
}

bool document_types_are_reordered (const protocol_types_t *one, const protocol_types_t *other)
{
    size_t count, *order = s_order (one, &count);
    bool is_swapped = false;
    uint64_t last = 0;
    for (size_t i = 0; i < count; i++) {
        const dt_bytes_t name = s_name (one, order[i]);
        const uint64_t rank = protocol_types_rank (other, name.data, name.bytes);
        is_swapped |= rank > 0 && rank < last;
        last = rank ? rank : last;
    }
    free (order);
    return is_swapped;
}

void document_types_merge_order (protocol_types_t *table, const protocol_types_t *source,
                                 document_takes_fn *takes, void *user)
{
    size_t count, old_count, *order = s_order (source, &count), *old = s_order (table, &old_count);
    bool is_equal = count == old_count;
    for (size_t i = 0; is_equal && i < count; i++) {
        const dt_bytes_t name = s_name (source, order[i]);
        is_equal = protocol_types_find (table, name.data, name.bytes) == &table->items[old[i]];
    }
    const bool had_changed = table->has_changed;
    uint64_t last = 0;
    for (size_t i = 0; !is_equal && i < count; i++) {
        const dt_bytes_t name = s_name (source, order[i]);
        if (takes (user, name)) {
            protocol_types_set_rank (table, name.data, name.bytes, last + 1);
        }
        const uint64_t rank = protocol_types_rank (table, name.data, name.bytes);
        last = rank ? rank : last;
    }
    for (size_t i = 0; i < old_count; i++) {
        const dt_bytes_t name = s_name (table, old[i]);
        if (!protocol_types_rank (source, name.data, name.bytes) && takes (user, name)) {
            protocol_types_set_rank (table, name.data, name.bytes, 0);
        }
    }
    free (order);
    order = s_order (table, &count); // New ranks may give the same order.
    table->has_changed =
        had_changed || count != old_count || memcmp (order, old, count * sizeof *old) != 0;
    free (order);
    free (old);
}

bool document_types_merge (protocol_types_t *table, const protocol_types_t *source,
                           size_t bytes_max, document_takes_fn *takes, void *user)
{
    const size_t count = table->count;
    for (size_t i = 0; i < count + source->count; i++) {
        const protocol_types_t *listing = i < count ? table : source;
        const size_t item = i < count ? i : i - count;
        const dt_bytes_t name = s_name (listing, item);
        const protocol_traits_t traits = protocol_types_traits (source, name.data, name.bytes);
        if (traits != protocol_types_traits (table, name.data, name.bytes) && takes (user, name)) {
            protocol_types_set_traits (table, name.data, name.bytes, traits);
        }
    }
    document_types_merge_order (table, source, takes, user);
    const dt_buffer_t *others = &source->others; // The members of later versions cannot be merged.
    return !source->is_irregular && protocol_types_is_editable (table, 0, bytes_max) &&
           (others->bytes == 0 || (others->bytes == table->others.bytes &&
                                   memcmp (others->data, table->others.data, others->bytes) == 0));
}

// False if the state of a `%types` key is unknown or malformed.
static bool s_read (dt_state_t state, protocol_types_fn *each, void *user)
{
    return state.kind == DT_STATE_ABSENT ||
           (state.kind == DT_STATE_KEY &&
            protocol_types_read (state.value.data, state.value.bytes, each, user));
}

typedef struct {
    dt_bytes_t name;
    protocol_type_t type;
} s_search_t;

static bool s_is_type (protocol_type_t member)
{
    return member != PROTOCOL_TYPE_OTHER && member <= PROTOCOL_TYPE_LIST;
}

static void s_compare (void *user, protocol_type_t type, const void *name, size_t bytes)
{
    s_search_t *self = user;
    if (s_is_type (type) && bytes > 0 && bytes == self->name.bytes &&
        memcmp (name, self->name.data, bytes) == 0) {
        self->type = type;
    }
}

bool document_types_find (dt_state_t part, dt_bytes_t name, protocol_type_t *type)
{
    s_search_t search = {name, PROTOCOL_TYPE_TEXT};
    const bool is_read = s_read (part, s_compare, &search);
    *type = search.type;
    return is_read;
}

typedef struct {
    protocol_types_t *table; // NULL to count only.
    dt_bytes_t prefix;
    size_t cost;
    dt_buffer_t path; // Scratch space.
} s_reading_t;

static void s_add (void *user, protocol_type_t type, const void *name, size_t bytes)
{
    s_reading_t *self = user;
    if (!self->table) {
        self->cost += CONFIG_COST_TYPES_NAME + self->prefix.bytes + bytes;
    } else if (s_is_type (type) && bytes > 0 && !memchr (name, '.', bytes)) {
        dt_buffer_clear (&self->path);
        dt_buffer_append (&self->path, self->prefix.data, self->prefix.bytes);
        dt_buffer_append (&self->path, name, bytes);
        protocol_types_set (self->table, self->path.data, self->path.bytes, type);
    }
}

// Each name is kept with its whole path, so short names in a long directory take far more than their text.
bool document_retypes_add (document_retypes_t *self, const service_room_t *room, dt_bytes_t path,
                           dt_state_t before, dt_state_t after)
{
    s_reading_t reading = {.prefix = document_prefix (path), .cost = self->cost};
    if (!s_read (before, s_add, &reading) || !s_read (after, s_add, &reading) ||
        reading.cost > document_retypes_cost_max (room)) {
        return false;
    }
    self->cost = reading.cost;
    reading.table = &self->before;
    (void) s_read (before, s_add, &reading);
    reading.table = &self->after;
    (void) s_read (after, s_add, &reading);
    dt_buffer_deinit (&reading.path);
    return true;
}

document_retype_t document_retype (protocol_type_t before, protocol_type_t after)
{
    return before == after ? (document_retype_t){0}
                           : (document_retype_t){.before = protocol_type_name (before),
                                                 .after = protocol_type_name (after)};
}

document_retype_t document_retypes_take (document_retypes_t *self, dt_bytes_t path)
{
    const protocol_type_t before = protocol_types_get (&self->before, path.data, path.bytes);
    const protocol_type_t after = protocol_types_get (&self->after, path.data, path.bytes);
    protocol_types_set (&self->before, path.data, path.bytes, PROTOCOL_TYPE_TEXT);
    protocol_types_set (&self->after, path.data, path.bytes, PROTOCOL_TYPE_TEXT);
    return document_retype (before, after);
}

bool document_retypes_next (document_retypes_t *self, dt_bytes_t *path)
{
    for (; self->next < self->before.count + self->after.count; self->next++) {
        const bool is_before = self->next < self->before.count;
        const protocol_types_t *table = is_before ? &self->before : &self->after;
        const size_t item = self->next - (is_before ? 0 : self->before.count);
        *path = dt_bytes (protocol_types_name (table, item), table->items[item].bytes);
        if (protocol_types_get (&self->before, path->data, path->bytes) !=
            protocol_types_get (&self->after, path->data, path->bytes)) {
            return true;
        }
    }
    return false;
}

void document_retypes_deinit (document_retypes_t *self)
{
    protocol_types_deinit (&self->before);
    protocol_types_deinit (&self->after);
    self->next = self->cost = 0;
}
