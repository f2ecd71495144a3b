// The writes of a subtree since a moment, newest first.
//
// Each group lists its writes in the order of their paths (protocol_past.h). So all of them are read, and
// only the newest are held. The page ends between two milliseconds, and the next one is asked for by time.
//
// Each group has its share of a transaction at an index and a time of its own. The shares become one write
// here, which lasts from the first vote to the last commit.

#include "dtkv/client/calls/client_past_log.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"

enum { PAGE_BYTES = 8 << 20 };

enum {
    ITEM_ELEMENTS = 10
}; // Those of versions_log, of which the first two are the index and the time.

// An index and its time.
typedef struct {
    uint64_t index, time_ms;
} s_entry_t;

typedef struct {
    s_entry_t own;     // In its group.
    s_entry_t shown;   // For the whole write: that of its first share.
    uint64_t began_ms; // Of the write.
    client_past_write_t write;
    uint64_t older_ms; // When the last of the older writes was complete; 0 if there is none.
    dt_bytes_t rest;   // Owned: the item's other elements, as the node sent them.
    dt_bytes_t path;   // Within those.
} s_change_t;

typedef struct {
    uint32_t items_max;
    uint64_t from_index; // At which the log begins, without its mark; 0 if it begins at a time.
    dt_buffer_t changes; // Of s_change_t.
    size_t held_bytes;   // Of those, with their items.
    size_t trim_bytes;   // The changes are trimmed when they have so many.
    uint64_t cut_ms;     // The changes up to this time are left for later pages; 0: none are.
    bool is_malformed;
} s_log_t;

static int s_compare (uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

static int s_by_decision (const void *one, const void *other)
{
    const s_change_t *a = one, *b = other;
    const int order = s_compare (a->write.home, b->write.home);
    return order ? order : s_compare (a->write.decision, b->write.decision);
}

static int s_newest_write_first (const s_change_t *a, const s_change_t *b)
{
    const int order = s_compare (b->began_ms, a->began_ms);
    return order ? order : s_compare (b->shown.index, a->shown.index);
}

static int s_newest_first (const void *one, const void *other)
{
    const s_change_t *a = one, *b = other;
    int order = s_newest_write_first (a, b);
    order = order ? order : client_compare_paths (a->path, b->path);
    order = order ? order : s_compare (a->own.time_ms, b->own.time_ms);
    return order ? order : s_compare (a->own.index, b->own.index);
}

// The home's share comes first, because the others wait for its decision.
static bool s_precedes (const s_change_t *share, s_entry_t other)
{
    if (share->own.index == share->write.decision || other.index == share->write.decision) {
        return share->own.index == share->write.decision;
    }
    return share->own.time_ms != other.time_ms ? share->own.time_ms < other.time_ms
                                               : share->own.index < other.index;
}

// Give the changes of one transaction the same index and times.
static void s_join (s_change_t *changes, size_t count)
{
    s_change_t whole = changes[0];
    for (const s_change_t *each = changes; each < changes + count; each++) {
        whole.shown = s_precedes (each, whole.shown) ? each->own : whole.shown;
        whole.began_ms = each->began_ms < whole.began_ms ? each->began_ms : whole.began_ms;
        whole.write = each->write.end_ms > whole.write.end_ms ? each->write : whole.write;
    }
    for (s_change_t *each = changes; each < changes + count; each++) {
        each->shown = whole.shown;
        each->began_ms = whole.began_ms;
        each->write = whole.write;
    }
}

// A time holds in all groups. Only an index parts two writes of one millisecond.
static uint64_t s_moment_before (const s_change_t *change, const s_change_t *older)
{
    if (change->older_ms < change->began_ms) {
        return DT_AT_TIME (change->began_ms - 1);
    }
    const uint64_t index = change->shown.index;
    return older &&
                   (older->shown.index < index || protocol_index_is_far (older->shown.index, index))
               ? older->shown.index
               : index - 1;
}

// Sort the changes, and find the moment before each write.
static void s_order (const s_log_t *self, s_change_t *changes, size_t count)
{
    qsort (changes, count, sizeof *changes, s_by_decision);
    for (size_t first = 0, end = 1; first < count; first = end++) {
        while (end < count && changes[first].write.home != 0 &&
               s_by_decision (&changes[first], &changes[end]) == 0) {
            end++;
        }
        s_join (changes + first, end - first);
    }
    qsort (changes, count, sizeof *changes, s_newest_first);
    const s_change_t *older = nullptr;
    uint64_t older_ms = self->cut_ms;
    for (size_t i = count; i-- > 0;) {
        s_change_t *change = &changes[i];
        if (i + 1 < count && s_newest_write_first (change, change + 1) != 0) {
            older = change + 1;
            older_ms = older->write.end_ms > older_ms ? older->write.end_ms : older_ms;
        }
        change->older_ms = older_ms;
        // A write in the same millisecond may lie just before a log that begins at an index.
        change->write.before = older_ms == 0 && self->from_index != 0
                                   ? self->from_index
                                   : s_moment_before (change, older);
    }
}

// Drop the changes that do not fit a page. The parts of a diff may repeat one another.
static size_t s_trim (s_log_t *self)
{
    s_change_t *changes = (s_change_t *) (void *) self->changes.data;
    const size_t count = self->changes.bytes / sizeof *changes;
    if (count > 0) {
        s_order (self, changes, count);
    }
    size_t kept = 0;
    self->held_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        const s_change_t *change = &changes[i], *newer = kept > 0 ? &changes[kept - 1] : NULL;
        const bool is_full = kept >= self->items_max || self->held_bytes >= PAGE_BYTES;
        if (newer && is_full && newer->older_ms < newer->began_ms &&
            s_newest_write_first (newer, change) != 0 && newer->older_ms > self->cut_ms) {
            self->cut_ms = newer->older_ms;
        }
        if ((self->cut_ms && change->write.end_ms <= self->cut_ms) ||
            (newer && s_newest_first (newer, change) == 0)) {
            free ((void *) change->rest.data);
        } else {
            self->held_bytes += sizeof *change + change->rest.bytes;
            changes[kept++] = *change;
        }
    }
    self->changes.bytes = kept * sizeof *changes;
    self->trim_bytes = self->held_bytes + PAGE_BYTES;
    return kept;
}

// Read an item, and the numbers that follow its usual elements. `rest` points into the item.
static bool s_next (dt_iterator_t *items, dt_version_t *version, dt_bytes_t *rest,
                    uint64_t numbers[4])
{
    const uint8_t *start = items->place;
    if (!dt_version_next (items, version)) {
        return false;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, start, (size_t) (items->place - start));
    const uint32_t more = client_cursor_enter (&cursor, ITEM_ELEMENTS);
    client_cursor_skip (&cursor, 2);
    start = cursor.place;
    client_cursor_skip (&cursor, ITEM_ELEMENTS - 2);
    *rest = dt_bytes (start, (size_t) (cursor.place - start));
    for (uint32_t i = 0; i < 4; i++) {
        numbers[i] = i < more ? msgpack_cursor_uint (&cursor) : 0;
    }
    return true;
}

bool client_past_log_next (dt_iterator_t *iterator, dt_version_t *change,
                           client_past_write_t *write)
{
    dt_bytes_t rest;
    uint64_t numbers[4];
    if (!s_next (iterator, change, &rest, numbers)) {
        return false;
    }
    *write = (client_past_write_t){
        .decision = numbers[0], .home = numbers[1], .end_ms = numbers[2], .before = numbers[3]};
    return true;
}

static void s_take_reply (void *user, const dt_result_t *reply)
{
    s_log_t *self = user;
    dt_iterator_t items = {0};
    self->is_malformed |= !dt_result_diff (reply, &items, NULL);
    dt_bytes_t rest;
    uint64_t tie[4]; // The decision, its group, and the time of the vote.
    for (dt_version_t version; s_next (&items, &version, &rest, tie);) {
        const char *copy = dt_memdup (rest.data, rest.bytes);
        const s_entry_t own = {version.index, version.time_ms};
        const s_change_t change = {
            own,
            own,
            .began_ms = tie[2] != 0 && tie[2] < own.time_ms ? tie[2] : own.time_ms,
            .write = {.end_ms = own.time_ms, .decision = tie[0], .home = tie[1]},
            .rest = dt_bytes (copy, rest.bytes),
            .path = dt_bytes (copy + ((const char *) version.path.data - (const char *) rest.data),
                              version.path.bytes)};
        dt_buffer_append (&self->changes, &change, sizeof change);
        self->held_bytes += sizeof change + rest.bytes;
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
        const s_change_t *change = &changes[i];
        msgpack_write_array (body, ITEM_ELEMENTS + 4);
        msgpack_write_uint (body, change->shown.index);
        msgpack_write_uint (body, change->shown.time_ms);
        dt_buffer_append (body, change->rest.data, change->rest.bytes);
        msgpack_write_uint (body, change->write.decision);
        msgpack_write_uint (body, change->write.home);
        msgpack_write_uint (body, change->write.end_ms);
        msgpack_write_uint (body, change->write.before);
        free ((void *) change->rest.data);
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
    if (!protocol_past_time_ms (range->from_index)) {
        self.from_index = range->from_index & ~PROTOCOL_PAST_INDEX;
    }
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
