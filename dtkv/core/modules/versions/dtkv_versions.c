#include "dtkv/core/modules/versions/dtkv_versions.h"

#include <endian.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "transport/protocol/protocol_types.h"

enum {
    ROW_MEMORY = 112,       // What the heap gives for a row, beside its key and value.
    VERSION_KEY_BYTES = 11, // Without the path.
    SCOPE_KEY_BYTES_MAX = DTKV_SCOPE_PATH_BYTES_MAX + 2,
};

dtkv_versions_t *dtkv_versions_of (dtkv_tree_t *tree)
{
    if (!tree->versions) {
        tree->versions = dt_zalloc (1, sizeof *tree->versions);
        tree->versions->due_ms = UINT64_MAX;
        dtkv_tree_listen (tree, DTKV_MODULE_versions, true);
    }
    tree->versions->tree = tree;
    return tree->versions;
}

void dtkv_versions_destroy (dtkv_versions_t **self_p)
{
    dtkv_versions_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dtkv_versions_discard (self);
        dtkv_rows_deinit (&self->rows);
        dtkv_rows_deinit (&self->by_index);
        dtkv_rows_deinit (&self->renames);
        dtkv_rows_deinit (&self->costly);
        free (self);
    }
}

uint64_t dtkv_versions_digest (const dtkv_versions_t *self)
{
    return self ? self->rows.digest : 0;
}

static uint64_t s_memory (const dtkv_rows_t *rows)
{
    return rows->bytes + rows->order.nodes * ROW_MEMORY;
}

uint64_t dtkv_versions_memory (const dtkv_versions_t *self)
{
    return self ? s_memory (&self->rows) + s_memory (&self->by_index) + s_memory (&self->renames)
                : 0;
}

// The C row and the K rows sort before all others.
bool dtkv_versions_need_one_tree (const dtkv_versions_t *self)
{
    const dtkv_row_t *first = self ? dtkv_rows_after (&self->rows, (msgpack_slice_t){0}, 0) : NULL;
    return first && *dtkv_node_name (first) < 'S';
}

uint64_t dtkv_versions_bytes (const dtkv_versions_t *self, const uint8_t *path, size_t bytes)
{
    dtkv_scope_t scope;
    if (!dtkv_scope_first (self, path, bytes, &scope) || scope.path_bytes < bytes) {
        return 0;
    }
    dtkv_versions_sum_t *known = (dtkv_versions_sum_t *) &self->sums[bytes % DTKV_VERSIONS_SUMS];
    if (known->scope_id == 0 || known->scope_id != scope.id || known->path_bytes != bytes) {
        *known = (dtkv_versions_sum_t){scope.id, bytes, scope.bytes};
        while (dtkv_scope_next (self, bytes, &scope)) {
            known->sum += scope.bytes;
        }
    }
    return known->sum;
}

// The code that reads rows relies on nothing more than this.
static bool s_is_sound (const dtkv_row_t *row)
{
    const msgpack_slice_t key = dtkv_row_key (row);
    switch (key.data[0]) {
    case 'C':
        return key.bytes == 1;
    case 'S':
        return key.bytes > 1 && key.bytes <= 1 + DTKV_SCOPE_PATH_BYTES_MAX &&
               dtkv_row_word (row, DTKV_SCOPE_PLAIN_WORDS) < key.bytes;
    case 'K':
    case 'T':
        return key.bytes == DTKV_WRITE_KEY_BYTES;
    case 'V':
        return key.bytes > VERSION_KEY_BYTES;
    case 'W':
        if (key.bytes > DTKV_WRITE_KEY_BYTES && !dt_planted (DT_PLANTED_VERSION_RENAME_MISREAD)) {
            return true; // A change of one path. Its data is a path, and has no writer's name.
        }
        return key.bytes >= DTKV_WRITE_KEY_BYTES &&
               dtkv_row_word (row, DTKV_WRITE_NAME_BYTES) <= dtkv_write_text (row).bytes;
    default:
        return false;
    }
}

int64_t dtkv_versions_restore (dtkv_tree_t *tree, const uint8_t *data, size_t bytes)
{
    dtkv_rows_t *rows = &dtkv_versions_of (tree)->rows;
    memset (tree->versions->sums, 0, sizeof tree->versions->sums);
    const int64_t taken = dtkv_rows_restore (rows, DTKV_RECORD_ROW, data, bytes);
    if (taken <= 0) {
        return taken;
    }
    const dtkv_row_t *row = dtkv_order_last (&rows->order);
    dtkv_stamps_note (tree->versions, row, true);
    dtkv_versions_index_rename (tree->versions, row, true);
    return s_is_sound (row) ? taken : DT_ERR_CORRUPT;
}

// A path is cut off where it is longer than that of any scope.
static msgpack_slice_t s_scope_key (uint8_t *restrict key, const uint8_t *path, size_t bytes)
{
    enum { BLOCK = 16 }; // Compilers turn a loop of this length into vector instructions.
    size_t used = 1;
    key[0] = 'S';
    for (; used + BLOCK <= bytes && used + BLOCK <= SCOPE_KEY_BYTES_MAX; used += BLOCK) {
        for (size_t i = 0; i < BLOCK; i++) {
            key[used + i] = dtkv_path_sort_byte (path[used + i - 1]);
        }
    }
    for (; used <= bytes && used < SCOPE_KEY_BYTES_MAX; used++) {
        key[used] = dtkv_path_sort_byte (path[used - 1]);
    }
    return (msgpack_slice_t){key, used};
}

static bool s_load (const dtkv_row_t *row, dtkv_scope_t *scope)
{
    if (!row) {
        return false;
    }
    dt_assert (dtkv_node_name (row)[0] == 'S' && row->name_bytes - 1u <= sizeof scope->path);
    _Static_assert (offsetof (dtkv_scope_t, path_bytes) == DTKV_SCOPE_WORDS * sizeof (uint64_t),
                    "a scope begins with the words of its row");
    uint64_t words[DTKV_SCOPE_WORDS] = {0};
    for (size_t i = 0; i < DTKV_SCOPE_WORDS && i * sizeof *words < row->value_bytes; i++) {
        words[i] = dtkv_row_word (row, i);
    }
    memcpy (scope, words, sizeof words);
    scope->path_bytes = row->name_bytes - 1u;
    for (size_t i = 0; i < scope->path_bytes; i++) {
        scope->path[i] = dtkv_path_unsort_byte (dtkv_node_name (row)[i + 1]);
    }
    return true;
}

bool dtkv_scope_first_stored (const dtkv_versions_t *self, const uint8_t *path, size_t bytes,
                              dtkv_scope_t *scope)
{
    if (!self) {
        return false;
    }
    uint8_t buffer[SCOPE_KEY_BYTES_MAX];
    const msgpack_slice_t key = s_scope_key (buffer, path, bytes);
    return (s_load (dtkv_rows_before (&self->rows, key, 1), scope) &&
            dtkv_path_is_below (path, bytes, scope->path, scope->path_bytes)) ||
           (s_load (dtkv_rows_from (&self->rows, key, key.bytes), scope) &&
            dtkv_path_is_below (scope->path, scope->path_bytes, path, bytes));
}

static bool s_next_stored (const dtkv_versions_t *self, size_t path_bytes, dtkv_scope_t *scope)
{
    uint8_t buffer[SCOPE_KEY_BYTES_MAX];
    return scope->path_bytes > path_bytes &&
           s_load (dtkv_rows_after (&self->rows,
                                    s_scope_key (buffer, scope->path, scope->path_bytes),
                                    1 + path_bytes + (path_bytes > 0)),
                   scope);
}

static bool s_is_in (const dtkv_scope_t *scope, const dt_buffer_t *top)
{
    return dtkv_path_is_below (scope->path, scope->path_bytes, top->data, top->bytes);
}

static bool s_is_hidden (const dtkv_versions_t *self, const dtkv_scope_t *scope)
{
    return self->tree->hidden.top && s_is_in (scope, &self->tree->hidden.path);
}

bool dtkv_scope_first (const dtkv_versions_t *self, const uint8_t *path, size_t bytes,
                       dtkv_scope_t *scope)
{
    return dtkv_scope_first_stored (self, path, bytes, scope) &&
           (!s_is_hidden (self, scope) || dtkv_scope_next (self, bytes, scope));
}

bool dtkv_scope_next (const dtkv_versions_t *self, size_t path_bytes, dtkv_scope_t *scope)
{
    while (s_next_stored (self, path_bytes, scope)) {
        if (!s_is_hidden (self, scope)) {
            return true;
        }
    }
    return false;
}

bool dtkv_versions_is_frozen (const dtkv_versions_t *self, msgpack_slice_t path)
{
    const dtkv_departure_t *departure = &self->tree->migration->departure;
    const dt_buffer_t *top = &departure->path;
    return departure->phase == PROTOCOL_SUBTREE_FROZEN &&
           (dtkv_path_is_below (path.data, path.bytes, top->data, top->bytes) ||
            dtkv_path_is_below (top->data, top->bytes, path.data, path.bytes));
}

void dtkv_versions_disturb (dtkv_versions_t *self, msgpack_slice_t path, uint64_t index)
{
    if (dtkv_versions_is_frozen (self, path)) {
        self->tree->migration->departure.frozen_index = index;
    }
}

uint32_t dtkv_versions_count_scopes (const dtkv_tree_t *tree)
{
    uint32_t count = 0;
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first_stored (tree->versions, NULL, 0, &scope); has;
         has = s_next_stored (tree->versions, 0, &scope)) {
        count += tree->migration->arrival.attempt != 0 || !s_is_hidden (tree->versions, &scope);
    }
    return count;
}

uint64_t dtkv_versions_whole_bytes (const dtkv_versions_t *self, const dt_buffer_t *path)
{
    uint64_t bytes = 0;
    dtkv_scope_t scope;
    for (bool has =
             path->bytes > 0 && dtkv_scope_first_stored (self, path->data, path->bytes, &scope);
         has; has = s_next_stored (self, path->bytes, &scope)) {
        bytes += dtkv_scope_is_divided_by (&scope, path->bytes) ? 0 : scope.bytes;
    }
    return bytes;
}

static void s_note_usage (dtkv_versions_t *self, const dtkv_scope_t *scope)
{
    dtkv_quotas_note_usage (self->tree->quotas, scope->path, scope->path_bytes);
    memset (self->sums, 0, sizeof self->sums);
}

static void s_note_division (dtkv_versions_t *self, dtkv_scope_t *scope, uint64_t switch_index)
{
    dtkv_stamps_observe (self, 0);
    if (!dtkv_scope_has_stamps (scope)) {
        scope->first = (dtkv_stamped_t){switch_index, switch_index};
    }
    scope->split_stamp = dtkv_stamps_latest (self);
    if (!self->tree->hidden
             .top) { // It has arrived, perhaps before a lower count was applied to it.
        dtkv_versions_recount (self, scope);
    }
    dtkv_scope_store (self, scope);
}

void dtkv_versions_note_switch (dtkv_versions_t *self, const dt_buffer_t *path,
                                uint64_t switch_index)
{
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first_stored (self, path->data, path->bytes, &scope); has;
         has = s_next_stored (self, path->bytes, &scope)) {
        if (dtkv_scope_is_divided_by (&scope, path->bytes)) {
            s_note_division (self, &scope, switch_index);
        }
        s_note_usage (self, &scope);
    }
    if (self) {
        dtkv_versions_schedule_all (self);
    }
}

static void s_observe (const dtkv_versions_t *self, const dtkv_scope_t *scope, msgpack_slice_t key,
                       bool removes)
{
    if (self->observe) {
        self->observe (self->export, scope, key, removes);
    }
}

bool dtkv_versions_overlap (const dtkv_versions_t *self, const dtkv_path_t *path)
{
    dtkv_scope_t scope;
    return dtkv_scope_first (self, path->data, path->bytes, &scope);
}

void dtkv_scope_lose_before (dtkv_scope_t *scope, dtkv_stamped_t write)
{
    if (write.stamp > scope->oldest_index) {
        scope->oldest_index = write.stamp;
        scope->first = write.stamp < PROTOCOL_STAMP_LEAST ? scope->first : write;
    }
}

void dtkv_scope_store (dtkv_versions_t *self, const dtkv_scope_t *scope)
{
    uint8_t buffer[SCOPE_KEY_BYTES_MAX];
    const msgpack_slice_t key = s_scope_key (buffer, scope->path, scope->path_bytes);
    uint64_t words[DTKV_SCOPE_WORDS];
    memcpy (words, scope, sizeof words);
    const bool is_plain = scope->root_bytes == 0 && !dtkv_scope_has_stamps (scope);
    const bool stays = dtkv_scope_is_on (scope) || scope->bytes > 0;
    s_note_usage (self, scope);
    s_observe (self, scope, (msgpack_slice_t){0}, !stays);
    if (!dtkv_scope_is_on (scope)) {
        dtkv_rows_remove (&self->costly, dtkv_rows_get (&self->costly, dtkv_scope_top (scope)));
    }
    if (stays) {
        dtkv_rows_put (
            &self->rows, key,
            (dtkv_row_value_t){words, is_plain ? DTKV_SCOPE_PLAIN_WORDS : DTKV_SCOPE_WORDS, {0}});
    } else {
        dtkv_rows_remove (&self->rows, dtkv_rows_get (&self->rows, key));
        dtkv_scope_drop_skips (self, scope, 0);
        dtkv_stamps_tidy (self);
    }
    if (stays && !is_plain) {
        dtkv_stamps_observe (self, scope->first.stamp);
    }
}

void dtkv_scope_put (dtkv_versions_t *self, dtkv_scope_t *scope, msgpack_slice_t key,
                     dtkv_row_value_t value)
{
    dt_assert (key.data[0] == 'V' || key.data[0] == 'W');
    s_observe (self, scope, key, false);
    // The key may point into the row that is replaced.
    uint8_t copy[DTKV_WRITE_KEY_BYTES];
    const bool is_write =
        key.bytes == sizeof copy && key.data[0] == 'W' && dtkv_stamps_latest (self);
    const bool is_change = key.bytes > sizeof copy && key.data[0] == 'W';
    const dtkv_row_t *old = is_write ? dtkv_rows_get (&self->rows, key) : NULL;
    if (old) {
        dtkv_stamps_note (self, old, false);
        key.data = memcpy (copy, key.data, sizeof copy);
    }
    const uint64_t before = self->rows.bytes;
    dtkv_rows_put (&self->rows, key, value);
    scope->bytes += self->rows.bytes - before;
    if (is_write) {
        dtkv_stamps_note (self, dtkv_rows_get (&self->rows, key), true);
    } else if (is_change && value.data.bytes > 0) {
        dtkv_versions_index_rename (self, dtkv_rows_get (&self->rows, key), true);
    }
}

void dtkv_scope_remove (dtkv_versions_t *self, dtkv_scope_t *scope, const dtkv_row_t *row)
{
    if (!row) {
        return;
    }
    s_observe (self, scope, dtkv_row_key (row), true);
    dtkv_stamps_note (self, row, false);
    dtkv_versions_index_rename (self, row, false);
    const uint64_t before = self->rows.bytes;
    dtkv_rows_remove (&self->rows, row);
    scope->bytes -= before - self->rows.bytes;
}

static void s_append_number (dt_buffer_t *key, uint64_t number)
{
    const uint64_t word = htobe64 (number);
    dt_buffer_append (key, &word, sizeof word);
}

msgpack_slice_t dtkv_version_key (dt_buffer_t *key, msgpack_slice_t path, uint64_t index)
{
    dt_buffer_clear (key);
    dt_buffer_append (key, "V", 1);
    dtkv_path_sort_key (path.data, path.bytes, key);
    dt_buffer_append (key, "\0", 2);
    s_append_number (key, index);
    return (msgpack_slice_t){key->data, key->bytes};
}

msgpack_slice_t dtkv_write_key (dt_buffer_t *key, const dtkv_scope_t *scope, uint64_t index,
                                msgpack_slice_t path)
{
    dt_buffer_clear (key);
    dt_buffer_append (key, "W", 1);
    s_append_number (key, scope->id);
    s_append_number (key, ~index);
    if (path.bytes > 0) {
        dtkv_path_sort_key (path.data, path.bytes, key);
        dt_buffer_append (key, "", 1);
    }
    return (msgpack_slice_t){key->data, key->bytes};
}

msgpack_slice_t dtkv_cursor_key (dt_buffer_t *key, const dtkv_scope_t *scope)
{
    const msgpack_slice_t made = dtkv_write_key (key, scope, 0, (msgpack_slice_t){0});
    key->data[0] = 'T';
    return made;
}

uint64_t dtkv_versions_row_index (const dtkv_row_t *row)
{
    const msgpack_slice_t key = dtkv_row_key (row);
    const bool is_version = key.data[0] == 'V';
    dt_assert (is_version ? key.bytes > VERSION_KEY_BYTES : key.bytes >= DTKV_WRITE_KEY_BYTES);
    uint64_t word;
    memcpy (&word, key.data + (is_version ? key.bytes - 8 : DTKV_WRITE_SCOPE_BYTES), sizeof word);
    return be64toh (is_version ? word : ~word);
}

msgpack_slice_t dtkv_versions_row_path (const dtkv_row_t *row, dt_buffer_t *path)
{
    const msgpack_slice_t key = dtkv_row_key (row);
    const bool is_version = key.data[0] == 'V';
    const size_t end = key.bytes - (is_version ? VERSION_KEY_BYTES - 1 : 1);
    dt_buffer_clear (path);
    uint8_t *place = dt_buffer_reserve (path, key.bytes);
    for (size_t at = is_version ? 1 : DTKV_WRITE_KEY_BYTES; at < end; at++) {
        place[path->bytes++] = dtkv_path_unsort_byte (key.data[at]);
    }
    return (msgpack_slice_t){place, path->bytes};
}

const dtkv_row_t *dtkv_scope_write (const dtkv_versions_t *self, const dtkv_scope_t *scope,
                                    uint64_t stamp)
{
    dt_buffer_t key = {0};
    const dtkv_row_t *row =
        dtkv_rows_get (&self->rows, dtkv_write_key (&key, scope, stamp, (msgpack_slice_t){0}));
    dt_buffer_deinit (&key);
    return row;
}

uint64_t dtkv_write_index (const dtkv_row_t *write)
{
    const uint64_t stamp = dtkv_versions_row_index (write);
    return stamp < PROTOCOL_STAMP_LEAST ? stamp : dtkv_row_word (write, DTKV_WRITE_INDEX);
}

msgpack_slice_t dtkv_write_text (const dtkv_row_t *write)
{
    return dtkv_row_data (write, dtkv_write_words (dtkv_versions_row_index (write)));
}

const dtkv_row_t *dtkv_versions_seek (const dtkv_versions_t *self, size_t top_bytes,
                                      msgpack_slice_t path, uint64_t index, bool is_exact)
{
    dt_buffer_t key = {0};
    const dtkv_row_t *row = dtkv_rows_from (&self->rows, dtkv_version_key (&key, path, index),
                                            top_bytes + 2 + is_exact);
    dt_buffer_deinit (&key);
    return row;
}

bool dtkv_versions_is_types (msgpack_slice_t path)
{
    return protocol_types_is_path (path.data, path.bytes) && memchr (path.data, '.', path.bytes);
}

dtkv_state_t dtkv_state_of_node (const dtkv_node_t *node)
{
    if (!node || (node->flags & ~DTKV_NODE_DIRECTORY) || dtkv_tree_temporary_above (node->parent)) {
        return (dtkv_state_t){.kind = DTKV_STATE_ABSENT};
    }
    return (dtkv_state_t){.kind = node->flags ? DTKV_STATE_DIRECTORY : DTKV_STATE_KEY,
                          .value = {dtkv_node_value (node), node->value_bytes}};
}

dtkv_state_t dtkv_state_of_row (const dtkv_row_t *row)
{
    return (dtkv_state_t){dtkv_row_word (row, DTKV_VERSION_KIND),
                          dtkv_row_data (row, DTKV_VERSION_WORDS), dtkv_versions_row_index (row)};
}

bool dtkv_state_equals (dtkv_state_t one, dtkv_state_t other)
{
    return one.kind == other.kind && dtkv_bytes_compare (one.value.data, one.value.bytes,
                                                         other.value.data, other.value.bytes) == 0;
}

dtkv_state_t dtkv_state_at (const dtkv_tree_t *tree, const dtkv_scope_t *scope,
                            msgpack_slice_t path, uint64_t index)
{
    if (index < scope->oldest_index) {
        return (dtkv_state_t){.kind = DTKV_STATE_UNKNOWN, .until_index = scope->oldest_index};
    }
    const dtkv_row_t *next = dtkv_versions_seek (tree->versions, path.bytes, path, index + 1, true);
    if (!next) {
        return dtkv_state_of_node (dtkv_tree_find (tree, path.data, path.bytes));
    }
    // A version after `index` that the search did not find has been trimmed.
    const uint64_t since = dtkv_row_word (next, DTKV_VERSION_SINCE);
    return since > index && !dt_planted (DT_PLANTED_VERSION_LOSS_UNNOTICED)
               ? (dtkv_state_t){.kind = DTKV_STATE_UNKNOWN, .until_index = since}
               : dtkv_state_of_row (next);
}
