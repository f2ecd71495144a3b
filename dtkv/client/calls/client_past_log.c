// The writes of a subtree since a moment, newest first.
//
// Each group lists its writes in the order of their paths (protocol_past.h). So all of them are read, and
// only the newest are held. The page ends between two milliseconds, and the next one is asked for by time.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/client/request/client_refuse.h"
#include "transport/protocol/msgpack_writer.h"

enum { PAGE_BYTES = 8 << 20 };

typedef struct {
    uint64_t time_ms, index;
    dt_bytes_t encoded; // Owned: the item as the node sent it.
    dt_bytes_t path;    // Within that.
} s_change_t;

typedef struct {
    uint32_t items_max;
    dt_buffer_t changes; // Of s_change_t.
    size_t held_bytes;   // Of those, with their items.
    size_t trim_bytes;   // The changes are trimmed when they have so many.
    uint64_t cut_ms;     // The changes up to this time are left for later pages; 0: none are.
    bool is_malformed;
} s_log_t;

static int s_newest_first (const void *one, const void *other)
{
    const s_change_t *a = one, *b = other;
    if (a->time_ms != b->time_ms) {
        return a->time_ms < b->time_ms ? 1 : -1;
    }
    return a->index != b->index ? (a->index < b->index ? 1 : -1)
                                : client_compare_paths (a->path, b->path);
}

// Sort the changes, and drop those that do not fit a page. The parts of a diff may repeat one another.
static size_t s_trim (s_log_t *self)
{
    s_change_t *changes = (s_change_t *) (void *) self->changes.data;
    const size_t count = self->changes.bytes / sizeof *changes;
    if (count > 0) {
        qsort (changes, count, sizeof *changes, s_newest_first);
    }
    size_t kept = 0;
    self->held_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        const s_change_t *change = &changes[i], *newer = kept > 0 ? &changes[kept - 1] : NULL;
        const bool is_full = kept >= self->items_max || self->held_bytes >= PAGE_BYTES;
        if (newer && is_full && change->time_ms < newer->time_ms &&
            change->time_ms > self->cut_ms) {
            self->cut_ms = change->time_ms;
        }
        if ((self->cut_ms && change->time_ms <= self->cut_ms) ||
            (newer && s_newest_first (newer, change) == 0)) {
            free ((void *) change->encoded.data);
        } else {
            self->held_bytes += sizeof *change + change->encoded.bytes;
            changes[kept++] = *change;
        }
    }
    self->changes.bytes = kept * sizeof *changes;
    self->trim_bytes = self->held_bytes + PAGE_BYTES;
    return kept;
}

static void s_take_reply (void *user, const dt_result_t *reply)
{
    s_log_t *self = user;
    dt_iterator_t items = {0};
    self->is_malformed |= !dt_result_diff (reply, &items, NULL);
    const uint8_t *start = items.place;
    for (dt_version_t version; dt_version_next (&items, &version); start = items.place) {
        const size_t bytes = (size_t) (items.place - start);
        const uint8_t *copy = dt_memdup (start, bytes);
        const s_change_t change = {
            version.time_ms, version.index, dt_bytes (copy, bytes),
            dt_bytes (copy + ((const uint8_t *) version.path.data - start), version.path.bytes)};
        dt_buffer_append (&self->changes, &change, sizeof change);
        self->held_bytes += sizeof change + bytes;
    }
    self->is_malformed |= items.malformed;
    if (self->held_bytes > self->trim_bytes) {
        (void) s_trim (self);
    }
}

static int s_read (s_log_t *self, dt_client_t *client, dt_bytes_t path, dt_diff_range_t range,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_diff_hooks_t hooks = {.user = self, .take_reply = s_take_reply};
    int code;
    do {
        dt_result_t *previous = *result_p;
        dt_iterator_t items;
        code = client_diff (client, path, &range, options, &hooks, result_p);
        dt_result_free (&previous);
        if (code == DT_SUCCESS &&
            (self->is_malformed || !dt_result_diff (*result_p, &items, &range.after))) {
            dt_result_free (result_p);
            return DT_MALFORMED;
        }
        range.to_index = code || range.to_index ? range.to_index : (*result_p)->index;
    } while (code == DT_SUCCESS && range.after.bytes > 0);
    return code;
}

// Free the changes, and write them as a reply of versions_log: [ items, next index, next path ].
static void s_finish (s_log_t *self, dt_buffer_t *body)
{
    const size_t count = s_trim (self);
    const s_change_t *changes = (const s_change_t *) (void *) self->changes.data;
    msgpack_write_array (body, 3);
    msgpack_write_array (body, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        dt_buffer_append (body, changes[i].encoded.data, changes[i].encoded.bytes);
        free ((void *) changes[i].encoded.data);
    }
    msgpack_write_uint (body, self->cut_ms ? DT_AT_TIME (self->cut_ms) : 0);
    msgpack_write_bin (body, "", 0);
    dt_buffer_deinit (&self->changes);
}

int dt_client_past_log (dt_client_t *client, dt_bytes_t path, const dt_diff_range_t *range,
                        const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_call_options_t own = options ? *options : (dt_call_options_t){0};
    if (!range || range->after.bytes > 0 || own.flags & ~(uint32_t) DT_KEYS_ONLY) {
        return client_return_failure (
            client_refuse (DT_INVALID, "a log needs a range without `after`, and takes no flag "
                                       "other than DT_KEYS_ONLY"),
            NULL, result_p);
    }
    own.flags |= DT_PREVIOUS;
    s_log_t self = {range->items_max ? range->items_max : UINT32_MAX, .trim_bytes = PAGE_BYTES};
    const dt_diff_range_t whole = {client_past_mark (range->from_index),
                                   .to_index =
                                       range->to_index ? client_past_mark (range->to_index) : 0};
    dt_result_t *result = NULL;
    const int code = s_read (&self, client, path, whole, &own, &result);
    dt_buffer_t body = {0};
    s_finish (&self, &body);
    if (code == DT_SUCCESS) {
        dt_result_t page = *result, *last = result;
        page.operation = DT_OPERATION_VERSIONS_LOG;
        page.body = dt_bytes (body.data, body.bytes);
        page.tail_bytes = 0;
        result = client_result_copy (&page);
        dt_result_free (&last);
    }
    dt_buffer_deinit (&body);
    return client_return_result (code, &result, result_p);
}
