#include "dtkv/core/modules/versions/dtkv_versions_move.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/versions/dtkv_splices.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "raft/session/dtkv_helpers.h"
#include "storage/storage_bytes.h"
#include "transport/protocol/msgpack_writer.h"

enum { ID_BYTES = sizeof (uint64_t), END_OF_ROWS = 0 };

static const msgpack_slice_t s_none = {0};

// The first version at or below a path after a key, or the first of all if the key is empty.
static const dtkv_row_t *s_version_after (const dtkv_versions_t *versions, msgpack_slice_t top,
                                          msgpack_slice_t key)
{
    return key.bytes > 0 ? dtkv_rows_after (&versions->rows, key, top.bytes + 2)
                         : dtkv_versions_seek (versions, top.bytes, top, 0, false);
}

// The row of a scope after a key, or the first one if the key is empty. V rows come before W rows.
static const dtkv_row_t *s_row_after (const dtkv_versions_t *versions, const dtkv_scope_t *scope,
                                      msgpack_slice_t key)
{
    if (key.bytes > 0 && key.data[0] == 'W') {
        return dtkv_rows_after (&versions->rows, key, DTKV_WRITE_SCOPE_BYTES);
    }
    const dtkv_row_t *row = s_version_after (versions, dtkv_scope_top (scope), key);
    if (!row) {
        dt_buffer_t first = {0};
        row = dtkv_rows_from (&versions->rows, dtkv_write_key (&first, scope, UINT64_MAX, s_none),
                              DTKV_WRITE_SCOPE_BYTES);
        dt_buffer_deinit (&first);
    }
    return row;
}

// --- the source's leader ---------------------------------------------------------------------------

// What the source's leader has yet to send.
typedef struct dtkv_versions_export {
    dtkv_versions_t *versions; // Borrowed.
    const dt_buffer_t *top;    // Borrowed: the subtree's path.
    dtkv_stamped_t begun;      // The rows of later writes are all in `changed`.
    dt_buffer_t scope;         // The path of the scope that the first pass is in,
    dt_buffer_t passed;        // and the key of the last row that it has sent of that.
    // Under a scope's id, its path. Under the id and a row's key, whether the target may have that row.
    // A row that comes and goes unsent is forgotten, so this is bounded by the rows of the two groups.
    dtkv_rows_t changed;
    dt_buffer_t key;  // Scratch space.
    bool is_scanning; // The first pass is not finished.
    bool is_overrun;  // A scope has been deleted, so the copy has to begin again.
} dtkv_versions_export_t;

static msgpack_slice_t s_changed_key (dtkv_versions_export_t *self, const dtkv_scope_t *scope,
                                      msgpack_slice_t key)
{
    dtkv_buffer_set (&self->key, (const uint8_t *) &scope->id, ID_BYTES);
    dt_buffer_append (&self->key, key.data, key.bytes);
    return dtkv_slice_of (&self->key);
}

static bool s_is_part (const dtkv_versions_export_t *self, const dtkv_scope_t *scope)
{
    return dtkv_scope_is_divided_by (scope, self->top->bytes);
}

// The key of the V row that has to be sent when a row of a part changes; or an empty key.
static msgpack_slice_t s_version_for (dtkv_versions_export_t *self, const dtkv_scope_t *scope,
                                      msgpack_slice_t key, dt_buffer_t *buffer)
{
    const dtkv_rows_t *rows = &self->versions->rows;
    const msgpack_slice_t top = dtkv_slice_of (self->top);
    if (key.data[0] == 'V') {
        const msgpack_slice_t first = dtkv_version_key (buffer, top, 0);
        return key.bytes > top.bytes + 2 && memcmp (key.data, first.data, top.bytes + 2) == 0
                   ? key
                   : s_none;
    }
    // A write that has lost a version is sent again with any of the others.
    const dtkv_row_t *write = key.bytes == DTKV_WRITE_KEY_BYTES ? dtkv_rows_get (rows, key) : NULL;
    const uint64_t stamp = write ? dtkv_versions_row_index (write) : 0;
    const dtkv_row_t *change =
        write ? dtkv_rows_from (rows, dtkv_write_key (buffer, scope, stamp, top),
                                DTKV_WRITE_KEY_BYTES + top.bytes + 1)
              : NULL;
    return change ? dtkv_version_key (buffer, dtkv_versions_row_path (change, &self->key), stamp)
                  : s_none;
}

static void s_note_row (dtkv_versions_export_t *self, const dtkv_scope_t *scope,
                        msgpack_slice_t key, bool removes)
{
    const dtkv_row_t *noted = dtkv_rows_get (&self->changed, s_changed_key (self, scope, key));
    if (!noted) {
        const uint64_t may_be_sent = dtkv_rows_get (&self->versions->rows, key) != NULL;
        dtkv_rows_put (&self->changed, dtkv_slice_of (&self->key),
                       (dtkv_row_value_t){&may_be_sent, 1, {0}});
    } else if (removes && !dtkv_row_word (noted, 0)) {
        dtkv_rows_remove (&self->changed, noted);
    }
}

static void s_observe (void *context, const dtkv_scope_t *scope, msgpack_slice_t key, bool removes)
{
    dtkv_versions_export_t *self = context;
    const dt_buffer_t *top = self->top;
    if (!dtkv_path_is_below (scope->path, scope->path_bytes, top->data, top->bytes) &&
        !dtkv_path_is_below (top->data, top->bytes, scope->path, scope->path_bytes)) {
        return;
    }
    if (!dtkv_rows_get (&self->changed, s_changed_key (self, scope, s_none))) {
        dtkv_rows_put (&self->changed, dtkv_slice_of (&self->key),
                       (dtkv_row_value_t){.data = dtkv_scope_top (scope)});
    }
    if (key.bytes == 0) {
        self->is_overrun |= removes;
        return;
    }
    dt_buffer_t buffer = {0};
    key = s_is_part (self, scope) ? s_version_for (self, scope, key, &buffer) : key;
    if (key.bytes > 0) {
        s_note_row (self, scope, key, removes);
    }
    dt_buffer_deinit (&buffer);
}

// Go on with this scope, if there is one.
static void s_scan_next (dtkv_versions_export_t *self, bool exists, const dtkv_scope_t *scope)
{
    self->is_scanning = exists;
    dt_buffer_clear (&self->passed);
    if (exists) {
        dtkv_buffer_set (&self->scope, scope->path, scope->path_bytes);
    }
}

static void s_begin (dtkv_versions_t *versions, uint64_t index, const dt_buffer_t *top)
{
    dtkv_versions_export_t *self = versions->export = dt_zalloc (1, sizeof *self);
    self->versions = versions;
    self->top = top;
    self->begun = (dtkv_stamped_t){dtkv_stamps_latest (versions), index};
    versions->observe = dt_planted (DT_PLANTED_SUBTREE_CHANGES_UNTRACKED) ? NULL : s_observe;
    dtkv_scope_t scope;
    s_scan_next (self, dtkv_scope_first (versions, top->data, top->bytes, &scope), &scope);
}

static dtkv_versions_export_t *s_export_of (const dtkv_store_t *store)
{
    return store->tree.versions ? store->tree.versions->export : NULL;
}

static void s_write_bin (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.bytes > 0 ? bytes.data : (const uint8_t *) "",
                       (uint32_t) bytes.bytes);
}

// Send the row with a key as it is now, which may be absent. Returns whether it exists.
static bool s_write_row (dtkv_versions_export_t *self, msgpack_slice_t key, dt_buffer_t *out)
{
    const dtkv_row_t *row = dtkv_rows_get (&self->versions->rows, key);
    dtkv_row_t *absent = row ? NULL : dtkv_node_new_value (key.data, key.bytes, NULL, 0);
    const dtkv_row_t *shown = row ? row : absent;
    const bool is_spliced = key.data[0] == 'V' && dtkv_state_is_spliced (dtkv_state_of_row (shown));
    msgpack_write_uint (out, is_spliced ? 'P' : key.data[0]);
    msgpack_write_uint (out, dtkv_versions_row_index (shown));
    s_write_bin (out, dtkv_versions_row_path (shown, &self->key));
    msgpack_write_bool (out, row != NULL);
    s_write_bin (out, dtkv_row_data (shown, 0));
    dtkv_node_destroy (&absent);
    return row != NULL;
}

// Load the scope at a path, and begin its record.
static void s_write_scope (dtkv_versions_export_t *self, msgpack_slice_t path, dtkv_scope_t *scope,
                           dt_buffer_t *out)
{
    const bool exists = dtkv_scope_first (self->versions, path.data, path.bytes, scope);
    dt_assert (exists && scope->path_bytes == path.bytes);
    const bool is_part = s_is_part (self, scope);
    const dtkv_row_t *cursor =
        dtkv_rows_get (&self->versions->rows, dtkv_cursor_key (&self->key, scope));
    msgpack_write_uint (out, DTKV_RECORD_ROW);
    s_write_bin (out, is_part ? dtkv_slice_of (self->top) : path);
    msgpack_write_uint (out, scope->count);
    msgpack_write_uint (out, scope->keep_ms);
    msgpack_write_uint (out, scope->oldest_index);
    s_write_bin (out, cursor && !is_part ? dtkv_row_data (cursor, 0) : s_none);
    msgpack_write_uint (out, is_part ? dtkv_scope_root (scope).bytes : scope->root_bytes);
    msgpack_write_uint (out, scope->first.stamp);
    msgpack_write_uint (out, scope->first.index);
    msgpack_write_uint (out, scope->split_stamp);
    msgpack_write_uint (out, scope->lost_stamp);
    msgpack_write_uint (out, scope->joined_stamp);
    for (const dtkv_row_t *skip = NULL;
         (skip = dtkv_scope_next_skip (self->versions, scope, skip));) {
        msgpack_write_uint (out, 'K');
        msgpack_write_uint (out, dtkv_row_word (skip, 0));
        msgpack_write_uint (out, dtkv_versions_row_index (skip));
    }
    // A gap has no version to come with. The latest one explains where the log ends.
    const dtkv_row_t *gap = dtkv_scope_write (self->versions, scope, scope->oldest_index);
    if (is_part && gap && dtkv_row_word (gap, DTKV_WRITE_EXTENT) == DTKV_EXTENT_GAP) {
        (void) s_write_row (self, dtkv_row_key (gap), out);
    }
}

// Send a row, which then no longer counts as changed.
static void s_send (dtkv_versions_export_t *self, const dtkv_scope_t *scope, msgpack_slice_t key,
                    dt_buffer_t *out)
{
    if (s_write_row (self, key, out) && s_is_part (self, scope)) {
        const dtkv_row_t *version = dtkv_rows_get (&self->versions->rows, key);
        const uint64_t stamp = dtkv_versions_row_index (version);
        dt_buffer_t other = {0};
        (void) s_write_row (
            self,
            dtkv_write_key (&other, scope, stamp, dtkv_versions_row_path (version, &self->key)),
            out);
        (void) s_write_row (self, dtkv_write_key (&other, scope, stamp, s_none), out);
        dt_buffer_deinit (&other);
    }
    dtkv_rows_remove (&self->changed,
                      dtkv_rows_get (&self->changed, s_changed_key (self, scope, key)));
}

// The next row of the first pass.
static const dtkv_row_t *s_next_row (const dtkv_versions_export_t *self, const dtkv_scope_t *scope)
{
    const msgpack_slice_t passed = dtkv_slice_of (&self->passed);
    return s_is_part (self, scope)
               ? s_version_after (self->versions, dtkv_slice_of (self->top), passed)
               : s_row_after (self->versions, scope, passed);
}

static bool s_is_recent (const dtkv_versions_export_t *self, const dtkv_row_t *row)
{
    const uint64_t stamp = dtkv_versions_row_index (row);
    return stamp > (stamp < PROTOCOL_STAMP_LEAST ? self->begun.index : self->begun.stamp);
}

static void s_scan (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out)
{
    dtkv_scope_t scope;
    s_write_scope (self, dtkv_slice_of (&self->scope), &scope, out);
    const dtkv_row_t *row = s_next_row (self, &scope);
    for (bool has_room = true; row && has_room; has_room = out->bytes < bytes_max) {
        const msgpack_slice_t key = dtkv_row_key (row);
        s_send (self, &scope, key, out);
        dtkv_buffer_set (&self->passed, key.data, key.bytes);
        // The pass must not chase a key that is written faster than its versions are sent.
        if (key.data[0] == 'V' && s_is_recent (self, row)) {
            dtkv_version_key (&self->passed, dtkv_versions_row_path (row, &self->key), UINT64_MAX);
        }
        row = s_next_row (self, &scope);
    }
    msgpack_write_uint (out, END_OF_ROWS);
    if (!row) {
        s_scan_next (self, dtkv_scope_next (self->versions, self->top->bytes, &scope), &scope);
    }
}

// A scope stays among the changes until its last row is sent, so its latest figures are sent too.
static void s_send_changed (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out)
{
    const dtkv_row_t *head = dtkv_rows_after (&self->changed, s_none, 0);
    const msgpack_slice_t id = dtkv_row_key (head);
    dt_assert (id.bytes == ID_BYTES);
    dtkv_scope_t scope;
    s_write_scope (self, dtkv_row_data (head, 0), &scope, out);
    const dtkv_row_t *noted = dtkv_rows_after (&self->changed, id, ID_BYTES);
    for (bool has_room = true; noted && has_room; has_room = out->bytes < bytes_max) {
        const msgpack_slice_t key = dtkv_row_key (noted);
        s_send (self, &scope, (msgpack_slice_t){key.data + ID_BYTES, key.bytes - ID_BYTES}, out);
        noted = dtkv_rows_after (&self->changed, id, ID_BYTES);
    }
    msgpack_write_uint (out, END_OF_ROWS);
    if (!noted) {
        dtkv_rows_remove (&self->changed, head);
    }
}

// The records of the first pass, or afterwards the changed rows.
static void s_fill (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out)
{
    dt_assert (!self->is_overrun);
    while (self->is_scanning && out->bytes < bytes_max) {
        s_scan (self, bytes_max, out);
    }
    while (self->changed.order.nodes > 0 && out->bytes < bytes_max) {
        s_send_changed (self, bytes_max, out);
    }
}

// The first pass begins as soon as the tree has versions, and its pages have nothing else.
void dtkv_versions_begin_page (dtkv_store_t *store, dtkv_export_page_t *page)
{
    if (store->tree.versions && !s_export_of (store)) {
        s_begin (store->tree.versions, store->applied_index, page->top);
    }
    dtkv_versions_export_t *self = s_export_of (store);
    if (self && self->is_overrun) {
        page->is_overrun = page->is_taken = true;
    } else if (self && self->is_scanning) {
        s_fill (self, page->bytes_max, &page->records);
        page->is_taken = true;
        page->is_scanning |= self->is_scanning;
    }
}

void dtkv_versions_export (dtkv_store_t *store, dtkv_export_page_t *page)
{
    dtkv_versions_export_t *self = s_export_of (store);
    if (self && page->has_space) {
        s_fill (self, page->bytes_max, &page->records);
    }
    page->changed += self ? self->changed.order.nodes : 0;
}

void dtkv_versions_end_export (dtkv_store_t *store)
{
    dtkv_versions_export_t *self = s_export_of (store);
    if (!self) {
        return;
    }
    self->versions->observe = NULL;
    self->versions->export = NULL;
    dtkv_rows_deinit (&self->changed);
    dt_buffer_deinit (&self->scope);
    dt_buffer_deinit (&self->passed);
    dt_buffer_deinit (&self->key);
    free (self);
}

// --- the target ------------------------------------------------------------------------------------

// Find or make the scope that takes the rows of one that arrives. Returns 0 or the step's result code.
static int s_open_scope (dtkv_stepping_t *stepping, const dtkv_scope_t *sent, dtkv_scope_t *scope)
{
    const dtkv_tree_t *tree = stepping->mover->tree;
    if (dtkv_scope_first_stored (tree->versions, sent->path, sent->path_bytes, scope)) {
        if (scope->path_bytes >= tree->hidden.path.bytes) {
            return scope->path_bytes == sent->path_bytes ? 0 : DTKV_CLIENT_REQ_ERROR;
        }
        return sent->path_bytes == tree->hidden.path.bytes &&
                       dtkv_scope_root (scope).bytes == sent->root_bytes
                   ? 0
                   : dtkv_refuse (stepping->context.why, DTKV_BAD_CHANGE,
                                  "the subtree has its own setting for versions, and the target "
                                  "keeps versions above it");
    }
    if (dtkv_versions_count_scopes (tree) >= DTKV_SCOPES_MAX) {
        return dtkv_refuse (stepping->context.why, DTKV_BAD_CHANGE,
                            "the target would have more than %d subtrees that keep versions",
                            DTKV_SCOPES_MAX);
    }
    // The source's id may be in use here. This uses up an index, so no other scope can get the same.
    *scope = (dtkv_scope_t){.id = stepping->context.change.index, .path_bytes = sent->path_bytes};
    memcpy (scope->path, sent->path, sent->path_bytes);
    dtkv_stepping_exceed (stepping, scope->id);
    return 0;
}

// Make a write as old in this group's time as it is in the source's. The source's clock was read before
// the page travelled, so the write cannot expire early. False if the row is malformed.
static bool s_put_write (const dtkv_stepping_t *stepping, dtkv_scope_t *scope, uint64_t stamp,
                         msgpack_slice_t value, dt_buffer_t *key)
{
    dtkv_versions_t *versions = stepping->mover->tree->versions;
    uint64_t words[DTKV_WRITE_WORDS_MAX];
    const size_t count = dtkv_write_words (stamp), bytes = count * sizeof *words;
    if (value.bytes < bytes) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        words[i] = bytes_get_u64 (value.data + i * sizeof *words);
    }
    words[DTKV_WRITE_CLUSTER_MS] += stepping->context.now_ms - stepping->step.source_ms;
    const msgpack_slice_t text = {value.data + bytes, value.bytes - bytes};
    if (words[DTKV_WRITE_NAME_BYTES] > text.bytes) {
        return false;
    }
    // This group may have its own share of the write, and may have lost some of that.
    const dtkv_row_t *known = dtkv_scope_write (versions, scope, stamp);
    if (!known || dtkv_row_word (known, DTKV_WRITE_EXTENT) <= words[DTKV_WRITE_EXTENT]) {
        dtkv_scope_put (versions, scope, dtkv_write_key (key, scope, stamp, s_none),
                        (dtkv_row_value_t){words, count, text});
    }
    return true;
}

// An index of the source, or a stamp. Only a scope that has stamps can have the latter.
static uint64_t s_read_stamp (const dtkv_stepping_t *stepping, const dtkv_scope_t *sent,
                              msgpack_cursor_t *cursor)
{
    const uint64_t stamp = msgpack_cursor_uint_max (cursor, INT64_MAX);
    dtkv_require (cursor, stamp <= stepping->step.source_index ||
                              (stamp >= PROTOCOL_STAMP_LEAST && dtkv_scope_has_stamps (sent)));
    return stamp;
}

// Returns false at the end of the record, or if it is malformed, which fails the cursor.
static bool s_take_row (const dtkv_stepping_t *stepping, const dtkv_scope_t *sent,
                        dtkv_scope_t *scope, msgpack_cursor_t *cursor, dt_buffer_t *buffer)
{
    dtkv_versions_t *versions = stepping->mover->tree->versions;
    uint64_t kind = msgpack_cursor_uint (cursor);
    if (kind == 'P' && versions->tree->splices_types) {
        kind = 'V';
    } else if (kind == 'P') { // It is refused below, as release 0.4.0 does.
        (void) dtkv_refuse (stepping->context.why, 0,
                            "the subtree's kept versions need feature level %d in the target; run "
                            "dtctl level raise",
                            DT_LEVEL_SPLICES);
    }
    if (kind == END_OF_ROWS) {
        return false;
    }
    const uint64_t index = s_read_stamp (stepping, sent, cursor);
    if (kind == 'K') {
        dtkv_scope_skip (versions, scope, index, s_read_stamp (stepping, sent, cursor));
        return cursor->rc == 0;
    }
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    const bool exists = msgpack_cursor_bool (cursor);
    const msgpack_slice_t value = msgpack_cursor_bytes (cursor);
    const bool is_write = kind == 'W' && path.bytes == 0;
    const bool is_part = dtkv_scope_is_divided_by (sent, stepping->mover->tree->hidden.path.bytes);
    dtkv_require (cursor, (kind == 'V' || (kind == 'W' && (exists || !is_part))) && index > 0);
    dtkv_require (cursor, path.bytes < UINT16_MAX - DTKV_WRITE_KEY_BYTES &&
                              value.bytes <= DTKV_VALUE_BYTES_CEILING);
    dtkv_require (cursor, is_write || dtkv_path_is_below (path.data, path.bytes, sent->path,
                                                          sent->path_bytes));
    if (cursor->rc != 0) {
        return false;
    }
    if (index >= PROTOCOL_STAMP_LEAST) {
        dtkv_stamps_observe (versions, index);
    }
    const msgpack_slice_t key = kind == 'V' ? dtkv_version_key (buffer, path, index)
                                            : dtkv_write_key (buffer, scope, index, path);
    const dtkv_row_t *old = dtkv_rows_get (&versions->rows, key);
    if (!exists && is_part) {
        dtkv_versions_drop (versions, scope, path, index, true);
    } else if (!exists) {
        scope->versions -= kind == 'V' && old;
        dtkv_scope_remove (versions, scope, old);
    } else if (is_write) {
        dtkv_require (cursor, s_put_write (stepping, scope, index, value, buffer));
    } else {
        scope->versions += kind == 'V' && !old;
        dtkv_scope_put (versions, scope, key, (dtkv_row_value_t){.data = value});
    }
    return cursor->rc == 0;
}

// Read the beginning of a record. Returns the value of its T row.
static msgpack_slice_t s_read_scope (const dtkv_stepping_t *stepping, msgpack_cursor_t *cursor,
                                     dtkv_scope_t *sent)
{
    const dt_buffer_t *top = &stepping->mover->tree->hidden.path;
    const msgpack_slice_t bytes = msgpack_cursor_bytes (cursor);
    dtkv_path_t path;
    dtkv_require (cursor, bytes.bytes <= sizeof sent->path && dtkv_stepping_path (&path, bytes) &&
                              dtkv_path_is_below (path.data, path.bytes, top->data, top->bytes));
    *sent = (dtkv_scope_t){.path_bytes = bytes.bytes};
    if (cursor->rc != 0) {
        return s_none;
    }
    memcpy (sent->path, bytes.data, bytes.bytes);
    sent->count = msgpack_cursor_uint_max (cursor, DTKV_VERSIONS_COUNT_MAX);
    sent->keep_ms = msgpack_cursor_uint_max (cursor, DTKV_TTL_MS_MAX);
    sent->oldest_index = msgpack_cursor_uint (cursor);
    const msgpack_slice_t trimming = msgpack_cursor_bytes (cursor);
    sent->root_bytes = msgpack_cursor_uint_max (cursor, bytes.bytes - 1);
    sent->first.stamp = msgpack_cursor_uint_max (cursor, INT64_MAX);
    sent->first.index = msgpack_cursor_uint (cursor);
    sent->split_stamp = s_read_stamp (stepping, sent, cursor);
    sent->lost_stamp = s_read_stamp (stepping, sent, cursor);
    sent->joined_stamp = s_read_stamp (stepping, sent, cursor);
    dtkv_require (cursor,
                  sent->oldest_index <= dtkv_most (stepping->step.source_index, sent->first.stamp));
    dtkv_require (cursor, trimming.bytes <= DTKV_VALUE_BYTES_CEILING);
    return trimming;
}

// A scope that a part joins keeps its own settings, and knows only what both have known.
static void s_take_scope (dtkv_versions_t *versions, const dtkv_scope_t *sent,
                          msgpack_slice_t trimming, dtkv_scope_t *scope)
{
    if (scope->path_bytes < sent->path_bytes) {
        dtkv_scope_lose_before (scope, (dtkv_stamped_t){sent->oldest_index, sent->first.index});
        scope->lost_stamp = dtkv_most (scope->lost_stamp, sent->lost_stamp);
        scope->joined_stamp = scope->lost_stamp;
        return;
    }
    const uint64_t id = scope->id, count = scope->versions, bytes = scope->bytes;
    const uint64_t lost_stamp = dtkv_most (scope->lost_stamp, sent->lost_stamp);
    *scope = *sent;
    scope->id = id;
    scope->versions = count;
    scope->bytes = bytes;
    scope->lost_stamp = lost_stamp;
    dt_buffer_t key = {0};
    dtkv_rows_remove (&versions->rows,
                      dtkv_rows_get (&versions->rows, dtkv_cursor_key (&key, scope)));
    if (trimming.bytes > 0 && scope->count > 0) {
        dtkv_rows_put (&versions->rows, dtkv_slice_of (&key), (dtkv_row_value_t){.data = trimming});
    }
    dt_buffer_deinit (&key);
}

int dtkv_versions_import (dtkv_stepping_t *stepping, msgpack_slice_t *rest)
{
    if (*rest->data != DTKV_RECORD_ROW) {
        return DTKV_NOT_MINE;
    }
    if (!stepping->mover->agreed->has_level_11) {
        // Members that run 0.3.0 refuse the record with the same code.
        return dtkv_refuse (stepping->context.why, DTKV_CLIENT_REQ_ERROR,
                            "the subtree keeps versions, but the target is below feature level %d; "
                            "run dtctl level raise",
                            DT_LEVEL_CORRECTIONS);
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (rest->data + 1, rest->bytes - 1);
    dtkv_scope_t sent, scope;
    const msgpack_slice_t trimming = s_read_scope (stepping, &cursor, &sent);
    const int code = cursor.rc ? DTKV_CLIENT_REQ_ERROR : s_open_scope (stepping, &sent, &scope);
    if (code != 0) {
        return code;
    }
    dtkv_versions_t *versions = dtkv_versions_of (stepping->mover->tree);
    s_take_scope (versions, &sent, trimming, &scope);
    dt_buffer_t key = {0};
    while (s_take_row (stepping, &sent, &scope, &cursor, &key)) {
    }
    dt_buffer_deinit (&key);
    dtkv_scope_store (versions, &scope); // Also after a fault, so that each row has its scope.
    const size_t left = cursor.rc == 0 ? msgpack_cursor_left (&cursor) : 0;
    *rest = (msgpack_slice_t){rest->data + rest->bytes - left, left};
    return cursor.rc == 0 ? 0 : DTKV_CLIENT_REQ_ERROR;
}

// --- leftovers -------------------------------------------------------------------------------------

// The hidden directory is inside the scope.
static void s_purge_part (dtkv_versions_t *versions, dtkv_scope_t *scope, uint64_t *budget)
{
    enum { ROWS_OF_VERSION = 3 };
    const msgpack_slice_t top = dtkv_slice_of (&versions->tree->hidden.path);
    dt_buffer_t path = {0};
    for (const dtkv_row_t *row; *budget > 0 && (row = s_version_after (versions, top, s_none));) {
        dtkv_versions_drop (versions, scope, dtkv_versions_row_path (row, &path),
                            dtkv_versions_row_index (row), false);
        *budget -= dtkv_least (*budget, ROWS_OF_VERSION);
    }
    dt_buffer_deinit (&path);
    dtkv_scope_store (versions, scope);
}

void dtkv_versions_move_purge (dtkv_tree_t *tree, uint64_t *budget)
{
    dtkv_versions_t *versions = tree->versions;
    const dt_buffer_t *top = &tree->hidden.path;
    dtkv_scope_t scope;
    while (*budget > 0 && dtkv_scope_first_stored (versions, top->data, top->bytes, &scope)) {
        if (scope.path_bytes < top->bytes) {
            s_purge_part (versions, &scope, budget);
            return;
        }
        const dtkv_row_t *row;
        for (--*budget; (row = s_row_after (versions, &scope, s_none)) && *budget > 0; --*budget) {
            dtkv_scope_remove (versions, &scope, row);
        }
        // A scope that is off goes with its last byte.
        scope.count = scope.keep_ms = 0;
        scope.bytes = row ? scope.bytes : 0;
        dtkv_versions_recount (versions, &scope);
        dtkv_scope_store (versions, &scope);
    }
}
