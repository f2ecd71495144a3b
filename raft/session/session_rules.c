#include "raft/session/session_rules.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_digest.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_rules.h"

typedef struct {
    dtkv_node_record_t record;
    uint32_t path_bytes;
    uint8_t data[]; // The path, and then the value.
} s_row_t;

static msgpack_slice_t s_text (const char *text)
{
    return (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
}

static msgpack_slice_t s_path (const s_row_t *row)
{
    return (msgpack_slice_t){row->data, row->path_bytes};
}

static msgpack_slice_t s_value (const s_row_t *row)
{
    return (msgpack_slice_t){row->data + row->path_bytes, row->record.value_bytes};
}

static bool s_is_directory (const s_row_t *row)
{
    return row->record.flags & DTKV_NODE_DIRECTORY;
}

static uint64_t s_digest (const s_row_t *row)
{
    const msgpack_slice_t value = s_value (row);
    return dtkv_digest_record (row->data, row->path_bytes, &row->record,
                               dtkv_digest_value (value.data, value.bytes));
}

// --- rows ----------------------------------------------------------------------------------------

static bool s_is_before (const void *row, const void *key)
{
    const msgpack_slice_t own = s_path (row), *path = key;
    return dtkv_path_compare (own.data, own.bytes, path->data, path->bytes) < 0;
}

static size_t s_position (const session_rules_t *self, msgpack_slice_t path)
{
    return dt_ranked_search (&self->rows, s_is_before, &path, NULL);
}

static s_row_t *s_find (const session_rules_t *self, msgpack_slice_t path)
{
    s_row_t *row = dt_ranked_at (&self->rows, s_position (self, path));
    return row && dtkv_slice_compare (s_path (row), path) == 0 ? row : NULL;
}

static void s_insert (session_rules_t *self, const dtkv_node_record_t *record, msgpack_slice_t path,
                      const uint8_t *value)
{
    s_row_t *row = dt_malloc (sizeof *row + path.bytes + record->value_bytes);
    *row = (s_row_t){*record, (uint32_t) path.bytes};
    memcpy (mempcpy (row->data, path.data, path.bytes), value, record->value_bytes);
    dt_ranked_insert (&self->rows, s_position (self, path), row);
    self->digest += s_digest (row);
    self->changes++;
    dtkv_rule_t named;
    if (!s_is_directory (row) && dtkv_access_name_rule (path, &named)) {
        dtkv_access_put_stored (&self->editor, named, s_value (row), record->create_index);
    }
}

// The index keeps its rule, because another row may replace it.
static void s_delete (session_rules_t *self, size_t at)
{
    s_row_t *row = dt_ranked_remove (&self->rows, at);
    self->digest -= s_digest (row);
    self->changes++;
    free (row);
}

void session_rules_init (session_rules_t *self, const dtkv_limits_t *limits)
{
    *self = (session_rules_t){.editor = {.access = &self->index, .reading = {limits, true, NULL}}};
    s_insert (self, &(dtkv_node_record_t){.flags = DTKV_NODE_DIRECTORY}, s_text (""),
              s_text ("").data);
    self->changes = 0;
}

void session_rules_deinit (session_rules_t *self)
{
    dtkv_access_finish (&self->editor);
    dtkv_access_deinit (&self->index);
    dt_ranked_deinit (&self->rows, free);
}

uint64_t session_rules_since (const session_rules_t *self)
{
    const s_row_t *top = s_find (self, s_text (DTKV_ACCESS_PATH));
    return top ? top->record.create_index : 0;
}

void session_rules_publish (session_rules_t *self, dtkv_access_t *access)
{
    dtkv_access_finish (&self->editor);
    dtkv_access_deinit (access);
    dtkv_access_copy (access, &self->index);
    access->in_force = session_rules_since (self) > 0;
    access->built_from = self->changes;
    const s_row_t *origin = s_find (self, s_text (DTKV_ACCESS_PATH_COPY));
    if (origin) {
        dtkv_access_read_origin (access, s_value (origin), origin->record.modify_index);
    }
}

// --- entries -------------------------------------------------------------------------------------

typedef struct {
    session_rules_t *rules;
    const dt_entry_t *entry;
} s_change_t;

static s_row_t *s_parent (const session_rules_t *self, const dtkv_path_t *path)
{
    return s_find (self, (msgpack_slice_t){path->data, path->parent_bytes});
}

// A child has come or gone.
static void s_count_child (session_rules_t *self, s_row_t *directory)
{
    dt_assert (s_is_directory (directory));
    self->digest -= s_digest (directory);
    directory->record.child_version++;
    self->digest += s_digest (directory);
}

static void s_write (const s_change_t *change, dtkv_node_record_t record, const dtkv_path_t *path,
                     msgpack_slice_t value)
{
    record.version++;
    record.modify_index = change->entry->index;
    record.modify_ms = change->entry->wall_ms;
    record.writer = DTKV_ACCESS_LOCAL;
    record.value_bytes = (uint32_t) value.bytes;
    s_insert (change->rules, &record, (msgpack_slice_t){path->data, path->bytes}, value.data);
}

// It also creates the missing directories. Returns false if a key is in the place of one.
static bool s_create (const s_change_t *change, const dtkv_path_t *path, uint8_t flags,
                      msgpack_slice_t value)
{
    const dtkv_path_t above = dtkv_path_parent (path);
    if (!s_parent (change->rules, path) &&
        !s_create (change, &above, DTKV_NODE_DIRECTORY, s_text (""))) {
        return false;
    }
    s_row_t *parent = s_parent (change->rules, path);
    if (!s_is_directory (parent)) {
        return false;
    }
    s_count_child (change->rules, parent);
    const dtkv_node_record_t record = {.flags = flags,
                                       .depth = parent->record.depth + 1,
                                       .name_bytes = (uint16_t) dtkv_path_name_bytes (path),
                                       .create_index = change->entry->index,
                                       .create_ms = change->entry->wall_ms};
    s_write (change, record, path, value);
    return true;
}

static void s_put (void *context, const dtkv_path_t *path, msgpack_slice_t value)
{
    const s_change_t *change = context;
    const msgpack_slice_t whole = {path->data, path->bytes};
    const s_row_t *row = s_find (change->rules, whole);
    if (!row) {
        (void) s_create (change, path, 0, value);
    } else if (!s_is_directory (row) && dtkv_slice_compare (s_value (row), value) != 0) {
        const dtkv_node_record_t record = row->record;
        s_delete (change->rules, s_position (change->rules, whole));
        s_write (change, record, path, value);
    }
}

static void s_remove (void *context, const dtkv_path_t *path)
{
    session_rules_t *self = ((const s_change_t *) context)->rules;
    const msgpack_slice_t whole = {path->data, path->bytes};
    if (!s_find (self, whole)) {
        return;
    }
    const size_t at = s_position (self, whole);
    for (const s_row_t *row;
         (row = dt_ranked_at (&self->rows, at)) &&
         dtkv_path_is_below (row->data, row->path_bytes, whole.data, whole.bytes);) {
        dtkv_rule_t named;
        if (dtkv_access_name_rule (s_path (row), &named)) {
            dtkv_access_remove (&self->editor, &named);
        }
        s_delete (self, at);
    }
    s_count_child (self, s_parent (self, path));
}

static void s_list (void *context, dt_buffer_t *paths)
{
    const dt_ranked_t *rows = &((const s_change_t *) context)->rules->rows;
    const s_row_t *row;
    for (size_t at = 0; (row = dt_ranked_at (rows, at)); at++) {
        if (!s_is_directory (row)) {
            msgpack_write_bin (paths, row->data, row->path_bytes);
        }
    }
}

int session_rules_take (session_rules_t *self, const dtkv_access_t *before,
                        const dtkv_limits_t *limits, const dt_entry_t *entry)
{
    s_change_t change = {self, entry};
    const dtkv_rules_target_t target = {s_put, s_remove, s_list, &change, limits, NULL};
    return dtkv_rules_take (&target, before, entry->payload, entry->payload_bytes);
}

// --- snapshots -----------------------------------------------------------------------------------

void session_rules_save (const session_rules_t *self, dt_buffer_t *out)
{
    const s_row_t *row;
    for (size_t at = 0; (row = dt_ranked_at (&self->rows, at)); at++) {
        const uint8_t *value = s_value (row).data;
        dtkv_record_write_fields (&row->record, value - row->record.name_bytes, value, out);
    }
}

// The digest covers the other fields.
static bool s_is_sound (const dtkv_node_record_t *record, const uint8_t *name)
{
    const dtkv_lifetime_t *lifetime = &record->lifetime;
    return record->sound && (record->flags == 0 || record->flags == DTKV_NODE_DIRECTORY) &&
           (lifetime->owner | lifetime->ttl_ms | lifetime->deadline_ms) == 0 &&
           (record->depth == 0) == (record->name_bytes == 0) &&
           !memchr (name, '.', record->name_bytes);
}

bool session_rules_load (session_rules_t *self, const dtkv_node_record_t *record,
                         const uint8_t *data)
{
    const size_t count = dt_ranked_count (&self->rows);
    const s_row_t *last = dt_ranked_at (&self->rows, count - 1);
    const bool is_first = self->changes == 0;
    if (!s_is_sound (record, data) || is_first != (record->depth == 0) ||
        record->depth > last->record.depth + s_is_directory (last)) {
        return false;
    }
    // The parent's path is the beginning of the last row's.
    size_t bytes = last->path_bytes;
    for (uint32_t depth = last->record.depth; !is_first && depth >= record->depth; depth--) {
        const uint8_t *dot = memrchr (last->data, '.', bytes);
        bytes = dot ? (size_t) (dot - last->data) : 0;
    }
    dt_buffer_t buffer = {0};
    (void) dt_buffer_reserve (&buffer, 0);
    dt_buffer_append (&buffer, last->data, bytes);
    dt_buffer_append (&buffer, ".", bytes > 0);
    dt_buffer_append (&buffer, data, record->name_bytes);
    const msgpack_slice_t path = dtkv_slice_of (&buffer), top = s_text (DTKV_ACCESS_PATH);
    const bool fits = is_first
                          ? record->flags == DTKV_NODE_DIRECTORY
                          : s_is_before (last, &path) && path.bytes <= DTKV_KEY_BYTES_CEILING &&
                                dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
    if (fits && is_first) {
        s_delete (self, 0);
    }
    if (fits) {
        s_insert (self, record, path, data + record->name_bytes);
    }
    dt_buffer_deinit (&buffer);
    return fits;
}
