// A stream is a sequence of records. Each is a msgpack bin 32 that contains one array:
//
//   [HEADER, version, bytes_max, after, last]  First. The stream has all changes after `after` up to `last`.
//   [EVENT, index, path, before, after]        An image is a bin, which is empty if there was no key.
//                                              `before` may instead be a number N: the image is `after` of
//                                              the Nth event before this one, in the same stream.
//   [TIE, tie]                                 From version 2 on, after the last event of an entry (dtkv_tie.h).
//   [RESTART, after]                           Changes were lost while the stream was written. Everything
//                                              so far is void, and the history begins after this index.
//   [END]                                      Last.

#include "dtkv/core/dtkv_history_stream.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

typedef enum { RECORD_HEADER = 1, RECORD_EVENT, RECORD_RESTART, RECORD_END, RECORD_TIE } s_record_t;

enum {
    PREFIX_BYTES = 5, // Of a bin 32.
    RECORD_BYTES_MAX = 2 * DTKV_VALUE_BYTES_CEILING + DTKV_KEY_BYTES_CEILING + 1024,
    SLOTS_MAX = 256 * 1024,
};

// The list of subtree moves is not saved. Without it, the changes before a move would give wrong answers.
uint64_t dtkv_history_stream_floor (const dtkv_store_t *store)
{
    return dtkv_most (dtkv_history_oldest_watch (&store->history),
                      store->tree.migration->switch_index);
}

// --- writing -------------------------------------------------------------------------------------

struct dtkv_history_writer {
    const dtkv_history_t *history; // Borrowed.
    uint64_t after, last;          // As in the header.
    uint64_t next, end;            // The positions of the events that are still to be written.
    uint64_t
        *slots; // Owned. By the hash of a path: the position after its last written event, or 0.
    size_t slots_count; // A power of 2. Paths that share a slot only make the stream longer.
    bool has_begun;     // The header is written.
};

dtkv_history_writer_t *dtkv_history_writer_new (const dtkv_store_t *store, uint64_t after,
                                                uint64_t last)
{
    dt_assert (store->history.bytes_max > 0);
    dt_assert (last <= store->applied_index);
    dtkv_history_writer_t *self = dt_zalloc (1, sizeof *self);
    self->history = &store->history;
    self->after = dtkv_least (dtkv_most (after, dtkv_history_stream_floor (store)), last);
    self->last = last;
    self->next = dtkv_history_find (self->history, self->after);
    self->end = dtkv_history_find (self->history, last);
    self->slots_count = 1;
    while (self->slots_count < dtkv_least (4 * (self->end - self->next), SLOTS_MAX)) {
        self->slots_count *= 2;
    }
    self->slots = dt_zalloc (self->slots_count, sizeof *self->slots);
    return self;
}

void dtkv_history_writer_destroy (dtkv_history_writer_t **self_p)
{
    dtkv_history_writer_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        free (self->slots);
        free (self);
    }
}

// Returns where the record begins. `elements` does not count the kind.
static size_t s_open_record (dt_buffer_t *out, s_record_t kind, uint32_t elements)
{
    const size_t start = out->bytes;
    dt_buffer_reserve (out, PREFIX_BYTES);
    out->bytes += PREFIX_BYTES;
    msgpack_write_array (out, 1 + elements);
    msgpack_write_uint (out, kind);
    return start;
}

static void s_close_record (dt_buffer_t *out, size_t start)
{
    msgpack_put_fix_bin (out->data + start, (uint32_t) (out->bytes - start - PREFIX_BYTES));
}

static void s_write_header (dtkv_history_writer_t *self, dt_buffer_t *out)
{
    const size_t start = s_open_record (out, RECORD_HEADER, 4);
    msgpack_write_uint (out, self->history->tied_index > self->after ? DTKV_HISTORY_STREAM_VERSION
                                                                     : DTKV_HISTORY_STREAM_UNTIED);
    msgpack_write_uint (out, self->history->bytes_max);
    msgpack_write_uint (out, self->after);
    msgpack_write_uint (out, self->last);
    s_close_record (out, start);
    self->has_begun = true;
}

static void s_write_restart (dtkv_history_writer_t *self, dt_buffer_t *out)
{
    if (!dt_planted (DT_PLANTED_HISTORY_LOSS_UNNOTICED)) {
        const size_t start = s_open_record (out, RECORD_RESTART, 1);
        msgpack_write_uint (out, dtkv_least (self->history->floor, self->last));
        s_close_record (out, start);
    }
    self->next = dtkv_least (self->history->first, self->end);
}

// How many events ago the image before this event was written; 0 if that is not known.
static uint64_t s_find_before (dtkv_history_writer_t *self, const dtkv_event_t *event)
{
    uint64_t *slot =
        &self->slots[dt_hash64 (event->path, event->path_bytes, 0) & (self->slots_count - 1)];
    const uint64_t seen = *slot;
    *slot = self->next + 1;
    // This also rules out the events before a restart.
    if (seen <= self->history->first || event->before_bytes == 0) {
        return 0;
    }
    const dtkv_event_t *earlier = dtkv_history_at (self->history, seen - 1);
    const uint8_t *written = dtkv_event_after (earlier);
    const uint8_t *before = dtkv_event_before (event);
    // Large images are shared. Comparing their bytes would make a step long, although it writes little.
    const bool is_equal = earlier->after_bytes == event->before_bytes &&
                          (written == before || memcmp (written, before, event->before_bytes) == 0);
    return is_equal ? *slot - seen : 0;
}

static void s_write_event (dtkv_history_writer_t *self, dt_buffer_t *out)
{
    const dtkv_event_t *event = dtkv_history_at (self->history, self->next);
    const uint64_t distance = s_find_before (self, event);
    const size_t start = s_open_record (out, RECORD_EVENT, 4);
    msgpack_write_uint (out, event->index);
    msgpack_write_bin (out, event->path, event->path_bytes);
    if (distance > 0) {
        msgpack_write_uint (out, distance);
    } else {
        msgpack_write_bin (out, dtkv_event_before (event), event->before_bytes);
    }
    msgpack_write_bin (out, dtkv_event_after (event), event->after_bytes);
    s_close_record (out, start);
    if (event->has_tie) {
        const msgpack_slice_t tie = dtkv_event_tie (event);
        const size_t tie_start = s_open_record (out, RECORD_TIE, 1);
        msgpack_write_bin (out, tie.data, (uint32_t) tie.bytes);
        s_close_record (out, tie_start);
    }
    self->next++;
}

bool dtkv_history_writer_next (dtkv_history_writer_t *self, size_t bytes_max, dt_buffer_t *out)
{
    dt_assert (!self->history->recording);
    const size_t start = out->bytes;
    if (!self->has_begun) {
        s_write_header (self, out);
    }
    if (self->next < self->end && self->next < self->history->first) {
        s_write_restart (self, out);
    }
    while (self->next < self->end && out->bytes - start < bytes_max) {
        s_write_event (self, out);
    }
    if (self->next < self->end) {
        return false;
    }
    s_close_record (out, s_open_record (out, RECORD_END, 0));
    return true;
}

// --- loading -------------------------------------------------------------------------------------

struct dtkv_history_loader {
    dtkv_store_t *store;      // Borrowed.
    dtkv_history_t history;   // What has been loaded. It is trimmed only between streams.
    dtkv_setbacks_t setbacks; // Among the times of its events.
    dt_buffer_t pending;      // The beginning of a record.
    uint64_t last;            // Of the stream that is being read, or was read last.
    uint64_t index_min;       // The lowest index that the next event may have.
    uint64_t start;           // The position of the first event that the next one may refer to.
    bool is_in_stream;        // A header has been read, but not its end.
    int rc;                   // The first error.
};

dtkv_history_loader_t *dtkv_history_loader_new (dtkv_store_t *store)
{
    dtkv_history_loader_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    dtkv_history_init (&self->history, store->history.bytes_max, store->history.share);
    // Otherwise it would not fit its limit as it did when it was saved.
    self->history.is_compact = true;
    return self;
}

void dtkv_history_loader_destroy (dtkv_history_loader_t **self_p)
{
    dtkv_history_loader_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dtkv_history_deinit (&self->history);
        dt_buffer_deinit (&self->pending);
        free (self);
    }
}

// The events that follow are those after an index.
static void s_go_on_after (dtkv_history_loader_t *self, uint64_t index, bool keeps_earlier)
{
    if (!keeps_earlier) {
        dtkv_history_rest (&self->history, false, index);
    }
    self->index_min = index + 1;
    self->start = self->history.next;
}

static int s_take_header (dtkv_history_loader_t *self, msgpack_cursor_t *cursor)
{
    const uint64_t version = msgpack_cursor_uint (cursor);
    if (version > DTKV_HISTORY_STREAM_VERSION) {
        return DT_ERR_NEWER_FORMAT;
    }
    const uint64_t bytes_max = msgpack_cursor_uint (cursor);
    const uint64_t after = msgpack_cursor_uint (cursor);
    const uint64_t last = msgpack_cursor_uint_max (cursor, self->store->applied_index);
    if (!msgpack_cursor_finished (cursor) || version == 0 || bytes_max == 0 || after > last) {
        return DT_ERR_CORRUPT;
    }
    self->history.bytes_max = bytes_max;
    s_go_on_after (self, after, after == self->last);
    self->last = last;
    self->is_in_stream = true;
    return 0;
}

static msgpack_slice_t s_take_before (const dtkv_history_loader_t *self, msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_has_bytes (cursor)) {
        return msgpack_cursor_bytes (cursor);
    }
    const uint64_t distance = msgpack_cursor_uint_max (cursor, self->history.next - self->start);
    if (distance == 0) {
        msgpack_cursor_fail (cursor);
        return (msgpack_slice_t){0};
    }
    const dtkv_event_t *earlier = dtkv_history_at (&self->history, self->history.next - distance);
    return (msgpack_slice_t){dtkv_event_after (earlier), earlier->after_bytes};
}

static int s_take_event (dtkv_history_loader_t *self, msgpack_cursor_t *cursor)
{
    const uint64_t index = msgpack_cursor_uint_max (cursor, self->last);
    const msgpack_slice_t name = msgpack_cursor_bytes (cursor);
    const msgpack_slice_t before = s_take_before (self, cursor);
    const msgpack_slice_t after = msgpack_cursor_bytes (cursor);
    dtkv_path_t path;
    if (!msgpack_cursor_finished (cursor) || index < self->index_min || name.bytes == 0 ||
        dtkv_path_parse (&path, name.data, name.bytes, &DTKV_LIMITS_WIDEST) != 0 ||
        before.bytes + after.bytes == 0 || !dtkv_image_is_sound (before) ||
        !dtkv_image_is_sound (after)) {
        return DT_ERR_CORRUPT;
    }
    dtkv_history_add (&self->history, index, name, before, after);
    if (after.bytes > 0 && dtkv_image_modify_index (after.data, after.bytes) == index) {
        dtkv_setbacks_observe (&self->setbacks, index,
                               dtkv_image_modify_ms (after.data, after.bytes));
    }
    self->index_min = index;
    return 0;
}

static int s_take_tie (dtkv_history_loader_t *self, msgpack_cursor_t *cursor)
{
    const msgpack_slice_t tie = msgpack_cursor_bytes (cursor);
    if (!msgpack_cursor_finished (cursor) || self->history.next == self->start) {
        return DT_ERR_CORRUPT;
    }
    dtkv_history_tie (&self->history, self->index_min, tie);
    return 0;
}

static int s_take_restart (dtkv_history_loader_t *self, msgpack_cursor_t *cursor)
{
    const uint64_t after = msgpack_cursor_uint_max (cursor, self->last);
    if (!msgpack_cursor_finished (cursor) || after < self->index_min) {
        return DT_ERR_CORRUPT;
    }
    s_go_on_after (self, after, false);
    return 0;
}

static int s_take_record (dtkv_history_loader_t *self, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (data, bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const uint64_t kind = msgpack_cursor_uint (&cursor);
    if (!self->is_in_stream) {
        return kind == RECORD_HEADER ? s_take_header (self, &cursor) : DT_ERR_CORRUPT;
    }
    if (kind == RECORD_EVENT && elements == 5) {
        return s_take_event (self, &cursor);
    }
    if (kind == RECORD_TIE && elements == 2) {
        return s_take_tie (self, &cursor);
    }
    if (kind == RECORD_RESTART && elements == 2) {
        return s_take_restart (self, &cursor);
    }
    if (kind != RECORD_END || elements != 1 || !msgpack_cursor_finished (&cursor)) {
        return DT_ERR_CORRUPT;
    }
    dtkv_history_trim (&self->history);
    self->is_in_stream = false;
    return 0;
}

int dtkv_history_loader_feed (dtkv_history_loader_t *self, const void *data, size_t bytes)
{
    if (self->rc != 0) {
        return self->rc;
    }
    dt_buffer_t *pending = &self->pending;
    dt_buffer_append (pending, data, bytes);
    size_t taken = 0;
    while (self->rc == 0 && pending->bytes - taken >= PREFIX_BYTES) {
        const uint8_t *at = pending->data + taken;
        const size_t size =
            (size_t) at[1] << 24 | (size_t) at[2] << 16 | (size_t) at[3] << 8 | at[4];
        if (at[0] != 0xc6 || size > RECORD_BYTES_MAX) {
            self->rc = DT_ERR_CORRUPT;
        } else if (pending->bytes - taken - PREFIX_BYTES < size) {
            break;
        } else {
            self->rc = s_take_record (self, at + PREFIX_BYTES, size);
            taken += PREFIX_BYTES + size;
        }
    }
    if (taken > 0) {
        pending->bytes -= taken;
        memmove (pending->data, pending->data + taken, pending->bytes);
    }
    return self->rc;
}

int dtkv_history_loader_finish (dtkv_history_loader_t *self)
{
    dtkv_store_t *store = self->store;
    if (self->rc != 0) {
        return self->rc;
    }
    if (store->history.bytes_max == 0) {
        return DT_ERR_UNSUPPORTED;
    }
    if (self->is_in_stream || self->pending.bytes > 0 || self->last != store->applied_index) {
        return DT_ERR_CORRUPT;
    }
    dt_assert (store->applied_index == store->tree.migration->mover->restored_index);
    dtkv_history_deinit (&store->history);
    store->history = self->history;
    store->setbacks = self->setbacks;
    self->history = (dtkv_history_t){0};
    self->rc = DT_ERR_CLOSED;
    dtkv_pasts_deinit (store->pasts); // They refer to positions in the replaced history.
    *store->pasts = (dtkv_pasts_t){0};
    store->history_start = store->history.floor;
    // The snapshot says what was compacted. The streams may reach further back.
    dtkv_history_forget (&store->history, store->tree.forgotten);
    return 0;
}
