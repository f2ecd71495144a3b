// Each group answers for its own part of the past, and refers to the other parts (docs/design/sharding.md). This file
// follows the referrals, and merges the parts' pages into one, up to where the shortest of them ends.

#include "dtkv/client/calls/client_diff.h"

#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/client/wire/client_cursor.h"
#include "dtkv/client/wire/client_paths.h"
#include "transport/protocol/msgpack_writer.h"

enum { PAGE_ITEMS = 10000, PAGE_BYTES = 1024 * 1024, REFERRALS_BYTES_MAX = 4 * 1024 * 1024 };

enum { READINGS_MAX = 3 };

// The first byte of a ticket for a subtree that was mounted before the diff, and during it.
enum { TICKET_OF_OLD_MOUNT = 1, TICKET_OF_MOUNT = 3 };

// A cursor begins with this if the diff ends at the present. No path does. Programs pass the index of the
// first page as the end of the later ones, which would cut off the other groups at an earlier time.
#define OPEN_END "."

typedef struct {
    dt_bytes_t path;
    uint32_t group;
    dt_bytes_t ticket;
} s_part_t;

typedef struct {
    dt_bytes_t path;
    msgpack_slice_t before, after; // Encoded nodes.
    uint64_t first, last;          // They order the changes of this path in different parts.
    dt_bytes_t hashes[2];          // Of the two values, if the nodes lack them; or no bytes.
} s_item_t;

typedef struct {
    dt_client_t *client;
    dt_bytes_t path;
    dt_diff_range_t range;
    dt_call_options_t options;
    client_diff_hooks_t hooks;
    dt_buffer_t referrals; // A run of them as the nodes sent them, each once.
    dt_buffer_t items;     // The page so far, as a run of s_write_item.
    dt_buffer_t last;      // The path at which it ends; empty if nothing follows.
    dt_buffer_t left_out;  // A run of paths.
    dt_result_t *result;   // Of the last request.
} s_diff_t;

static dt_bytes_t s_view (const dt_buffer_t *buffer)
{
    return dt_bytes (buffer->data, buffer->bytes);
}

static msgpack_cursor_t s_open (dt_bytes_t run)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, run.bytes ? run.data : "", run.bytes);
    return cursor;
}

int client_compare_paths (dt_bytes_t one, dt_bytes_t other)
{
    const uint8_t *a = one.data, *b = other.data;
    for (size_t i = 0; i < one.bytes && i < other.bytes; i++) {
        if (a[i] != b[i]) {
            return (a[i] == '.' ? -1 : a[i]) - (b[i] == '.' ? -1 : b[i]);
        }
    }
    return (one.bytes > other.bytes) - (one.bytes < other.bytes);
}

static bool s_is_beyond (const s_diff_t *self, dt_bytes_t path)
{
    return self->last.bytes > 0 && client_compare_paths (path, s_view (&self->last)) > 0;
}

static void s_end_at (s_diff_t *self, dt_bytes_t path)
{
    if (path.bytes > 0 && !s_is_beyond (self, path)) {
        dt_buffer_clear (&self->last);
        dt_buffer_append (&self->last, path.data, path.bytes);
    }
}

// --- merging -------------------------------------------------------------------------------------

static bool s_read_item (msgpack_cursor_t *cursor, s_item_t *item)
{
    if (msgpack_cursor_left (cursor) == 0) {
        return false;
    }
    const uint32_t more = client_cursor_enter (cursor, 6);
    (void) msgpack_cursor_uint (cursor);
    item->path = client_cursor_bytes (cursor);
    item->before = msgpack_cursor_object (cursor, MSGPACK_DEPTH_MAX);
    item->after = msgpack_cursor_object (cursor, MSGPACK_DEPTH_MAX);
    item->first = msgpack_cursor_uint (cursor);
    item->last = msgpack_cursor_uint (cursor);
    for (size_t i = 0; i < 2; i++) {
        item->hashes[i] = more >= 2 ? client_cursor_bytes (cursor) : dt_text ("");
    }
    client_cursor_skip (cursor, more >= 2 ? more - 2 : more);
    return cursor->rc == 0;
}

// The flags of an encoded node, or -1 if there is none.
static int64_t s_flags (msgpack_slice_t encoded)
{
    msgpack_cursor_t cursor = s_open (dt_bytes (encoded.data, encoded.bytes));
    dt_node_t node;
    return client_read_node (&cursor, &node, NULL) ? (int64_t) node.flags : -1;
}

static void s_write_item (dt_buffer_t *out, const s_item_t *item)
{
    msgpack_write_array (out, 8);
    msgpack_write_uint (out, s_flags (item->before) < 0  ? DT_DIFF_CREATED
                             : s_flags (item->after) < 0 ? DT_DIFF_REMOVED
                                                         : DT_DIFF_CHANGED);
    msgpack_write_bin (out, item->path.data, (uint32_t) item->path.bytes);
    dt_buffer_append (out, item->before.data, item->before.bytes);
    dt_buffer_append (out, item->after.data, item->after.bytes);
    msgpack_write_uint (out, item->first);
    msgpack_write_uint (out, item->last);
    for (size_t i = 0; i < 2; i++) {
        msgpack_write_bin (out, item->hashes[i].data, (uint32_t) item->hashes[i].bytes);
    }
}

static s_item_t s_join (s_item_t one, s_item_t other)
{
    const s_item_t early = one.first <= other.first ? one : other;
    const s_item_t late = one.last >= other.last ? one : other;
    return (s_item_t){one.path,    early.before, late.after,
                      early.first, late.last,    {early.hashes[0], late.hashes[1]}};
}

// Merge a run of items into the page. False if it is malformed.
static bool s_merge (s_diff_t *self, dt_bytes_t run)
{
    msgpack_cursor_t cursors[2] = {s_open (s_view (&self->items)), s_open (run)};
    s_item_t items[2] = {0};
    bool has[2] = {s_read_item (&cursors[0], &items[0]), s_read_item (&cursors[1], &items[1])};
    const uint32_t most = self->range.items_max ? self->range.items_max : PAGE_ITEMS;
    dt_buffer_t merged = {0};
    for (uint32_t count = 1; has[0] || has[1]; count++) {
        const int order = !has[1]   ? -1
                          : !has[0] ? 1
                                    : client_compare_paths (items[0].path, items[1].path);
        const s_item_t item = order == 0 ? s_join (items[0], items[1]) : items[order > 0];
        if (s_is_beyond (self, item.path)) {
            break;
        }
        s_write_item (&merged, &item);
        has[0] = order <= 0 ? s_read_item (&cursors[0], &items[0]) : has[0];
        has[1] = order >= 0 ? s_read_item (&cursors[1], &items[1]) : has[1];
        if ((has[0] || has[1]) && (count >= most || merged.bytes > PAGE_BYTES)) {
            s_end_at (self, item.path);
        }
    }
    dt_buffer_deinit (&self->items);
    self->items = merged;
    return cursors[1].rc == 0;
}

static bool s_is_left_out (const s_diff_t *self, dt_bytes_t path)
{
    msgpack_cursor_t cursor = s_open (s_view (&self->left_out));
    while (msgpack_cursor_left (&cursor) > 0) {
        if (client_path_is_within (path, client_cursor_bytes (&cursor))) {
            return true;
        }
    }
    return false;
}

static bool s_read_referral (msgpack_cursor_t *cursor, s_part_t *part)
{
    const uint32_t extra = client_cursor_enter (cursor, 3);
    part->path = client_cursor_bytes (cursor);
    part->group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    part->ticket = client_cursor_bytes (cursor);
    client_cursor_skip (cursor, extra);
    return cursor->rc == 0;
}

// A mount replaces a directory by one in another group, which is not a change.
static bool s_was_mounted (const s_diff_t *self, dt_bytes_t path)
{
    msgpack_cursor_t cursor = s_open (s_view (&self->referrals));
    for (s_part_t part; s_read_referral (&cursor, &part);) {
        if (part.ticket.bytes > 0 && *(const uint8_t *) part.ticket.data == TICKET_OF_MOUNT &&
            client_compare_paths (part.path, path) == 0) {
            return true;
        }
    }
    return false;
}

// A part lists each path that was written, because the path may have changed in another part too.
static bool s_is_same (const s_diff_t *self, const s_item_t *item)
{
    const int64_t flags = s_flags (item->before);
    if (flags != s_flags (item->after)) {
        return false;
    }
    if (flags < 0 || (flags == DT_NODE_DIRECTORY && s_was_mounted (self, item->path))) {
        return true;
    }
    const bool has_values = !(self->options.flags & DT_KEYS_ONLY);
    const dt_bytes_t before =
        has_values ? dt_bytes (item->before.data, item->before.bytes) : item->hashes[0];
    const dt_bytes_t after =
        has_values ? dt_bytes (item->after.data, item->after.bytes) : item->hashes[1];
    return !(self->options.flags & DT_META) && before.bytes > 0 && before.bytes == after.bytes &&
           memcmp (before.data, after.data, before.bytes) == 0;
}

// The reply that one group would have given. `first` is that of the first part.
static dt_result_t *s_finish (const s_diff_t *self, const dt_result_t *first)
{
    dt_buffer_t items = {0}, body = {0};
    uint32_t count = 0;
    msgpack_cursor_t cursor = s_open (s_view (&self->items));
    for (s_item_t item; s_read_item (&cursor, &item);) {
        if (!s_is_same (self, &item) && !s_is_left_out (self, item.path)) {
            s_write_item (&items, &item);
            count++;
        }
    }
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, count);
    dt_buffer_append (&body, items.data, items.bytes);
    dt_buffer_clear (&items);
    dt_buffer_append (&items, OPEN_END, self->range.to_index == 0);
    dt_buffer_append (&items, self->last.data, self->last.bytes);
    if (self->last.bytes > 0) {
        msgpack_write_bin (&body, items.data, (uint32_t) items.bytes);
    } else {
        msgpack_write_nil (&body);
    }
    dt_result_t whole = *first;
    whole.body = s_view (&body);
    whole.has_digest = false;
    whole.tail_bytes = 0;
    dt_result_t *copy = client_result_copy (&whole);
    dt_buffer_deinit (&items);
    dt_buffer_deinit (&body);
    return copy;
}

// --- the parts -----------------------------------------------------------------------------------

static int s_send_once (s_diff_t *self, const s_part_t *part, uint64_t margin_ms)
{
    const bool is_first = part->ticket.bytes == 0;
    const client_element_t body[] = {
        client_as_path (part->path),
        client_as_number (is_first ? self->range.from_index : 0),
        client_as_number (is_first ? self->range.to_index : 0),
        client_as_number (self->options.flags),
        client_as_number (self->range.items_max),
        client_nil_if (self->range.after.bytes == 0, client_as_bytes (self->range.after)),
        client_as_bytes (part->ticket),
        client_as_number (margin_ms),
    };
    dt_call_options_t options = self->options;
    options.group = part->group;
    if (!is_first) {
        client_route_leave_group (&options);
    }
    dt_result_free (&self->result);
    WAIT_FOR (self->client, &self->result, client_send, DT_OPERATION_DIFF, body, 8, &options);
}

static int s_send (s_diff_t *self, const s_part_t *part, uint64_t margin_ms)
{
    int64_t began_ms = 0;
    int code;
    do {
        code = s_send_once (self, part, margin_ms);
    } while (client_past_waits (self->client, &self->options, &began_ms, &self->result));
    return code;
}

// Enter an array, and return the run of its elements.
static dt_bytes_t s_read_run (msgpack_cursor_t *cursor)
{
    const uint32_t count = msgpack_cursor_array (cursor);
    const uint8_t *start = cursor->place;
    client_cursor_skip (cursor, count);
    return dt_bytes (start, cursor->rc ? 0 : (size_t) (cursor->place - start));
}

// Take the referrals of the last reply, and if there are any at all, its items.
static int s_take (s_diff_t *self)
{
    msgpack_cursor_t cursor = client_cursor_of (self->result);
    const bool has_referrals = client_cursor_enter (&cursor, 2) > 0;
    dt_bytes_t items = s_read_run (&cursor);
    if (self->hooks.take_reply) {
        self->hooks.take_reply (self->hooks.user, self->result);
        items.bytes = 0;
    }
    const dt_bytes_t next = client_cursor_value (&cursor);
    msgpack_cursor_t referrals = s_open (has_referrals ? s_read_run (&cursor) : dt_bytes (NULL, 0));
    dt_buffer_t *known = &self->referrals;
    const size_t known_bytes = known->bytes;
    while (msgpack_cursor_left (&referrals) > 0 && referrals.rc == 0) {
        const msgpack_slice_t referral = msgpack_cursor_object (&referrals, MSGPACK_DEPTH_MAX);
        if (referral.data && (known_bytes == 0 ||
                              !memmem (known->data, known_bytes, referral.data, referral.bytes))) {
            dt_buffer_append (known, referral.data, referral.bytes);
        }
    }
    s_end_at (self, next);
    if (cursor.rc != 0 || referrals.rc != 0 || (known->bytes > 0 && !s_merge (self, items))) {
        return DT_MALFORMED;
    }
    return known->bytes > REFERRALS_BYTES_MAX ? DT_TOO_BIG : DT_SUCCESS;
}

// Make the result a failure of our own.
static int s_fail_lost (s_diff_t *self, dt_bytes_t path, const char *why)
{
    dt_buffer_t text = {0};
    dt_buffer_append (&text, path.data, path.bytes < 200 ? path.bytes : 200);
    dt_buffer_printf (&text, " %s", why);
    dt_result_free (&self->result);
    self->result = client_result_copy (&(dt_result_t){.code = DT_COMPACTED,
                                                      .operation = DT_OPERATION_DIFF,
                                                      .outcome = DT_OUTCOME_NOT_DONE,
                                                      .message = s_view (&text)});
    dt_buffer_deinit (&text);
    return DT_COMPACTED;
}

static int s_add_part (s_diff_t *self, const s_part_t *part, uint32_t first_group)
{
    const client_diff_hooks_t *hooks = &self->hooks;
    int code =
        part->group == 0
            ? s_fail_lost (self, part->path, "was mounted or unmounted in between")
            : s_send (self, part,
                      hooks->margin_ms ? hooks->margin_ms (hooks->user, first_group, part->group)
                                       : 0);
    if (code == DT_UNKNOWN_GROUP && !client_result_is_hidden_outage (self->result)) {
        code = s_fail_lost (self, part->path, "has been in a group that no node knows");
    }
    if (code == DT_SUCCESS) {
        return s_take (self);
    }
    const bool is_uncertain =
        self->result && dt_result_reason (self->result) == DT_REASON_FOREIGN_INDEX;
    if (!hooks->left_out || part->path.bytes == self->path.bytes ||
        (hooks->is_exact && is_uncertain)) {
        return code;
    }
    hooks->left_out (hooks->user, part->path, code,
                     self->result ? self->result->message : dt_bytes (NULL, 0));
    msgpack_write_bin (&self->left_out, part->path.data, (uint32_t) part->path.bytes);
    return DT_SUCCESS;
}

// Read the referral at an offset from a copy, because the run grows meanwhile.
static bool s_copy_referral (const s_diff_t *self, size_t at, dt_buffer_t *copy, s_part_t *part)
{
    msgpack_cursor_t cursor =
        s_open (dt_bytes (self->referrals.data + at, self->referrals.bytes - at));
    const msgpack_slice_t encoded = msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX);
    dt_buffer_clear (copy);
    dt_buffer_append (copy, encoded.data, encoded.bytes);
    cursor = s_open (s_view (copy));
    return s_read_referral (&cursor, part);
}

static int s_follow_referrals (s_diff_t *self)
{
    dt_result_t *first = self->result;
    self->result = NULL;
    dt_buffer_t referral = {0};
    int code = DT_SUCCESS;
    for (size_t at = 0; code == DT_SUCCESS && at < self->referrals.bytes; at += referral.bytes) {
        s_part_t part;
        if (!s_copy_referral (self, at, &referral, &part)) {
            code = DT_MALFORMED;
        } else if (!s_is_beyond (self, part.path) && !s_is_left_out (self, part.path)) {
            code = s_add_part (self, &part, first->group);
        }
    }
    if (code == DT_SUCCESS) {
        dt_result_free (&self->result);
        self->result = s_finish (self, first);
    }
    dt_result_free (&first);
    dt_buffer_deinit (&referral);
    return code;
}

static int s_ask_one_group (s_diff_t *self)
{
    dt_result_free (&self->result);
    WAIT_FOR (self->client, &self->result, dt_client_diff_async, self->path, &self->range,
              &self->options);
}

static int s_diff (s_diff_t *self)
{
    if (!client_route_crosses (self->client, &self->options)) {
        int64_t began_ms = 0;
        int code;
        do {
            code = s_ask_one_group (self);
        } while (client_past_waits (self->client, &self->options, &began_ms, &self->result));
        return code == DT_SUCCESS && self->hooks.take_reply ? s_take (self) : code;
    }
    dt_bytes_t *after = &self->range.after;
    if (after->bytes > 0 && *(const char *) after->data == *OPEN_END) {
        *after = dt_bytes ((const char *) after->data + 1, after->bytes - 1);
        self->range.to_index = 0;
    }
    int code = s_send (self, &(s_part_t){self->path, self->options.group, dt_text ("")},
                       self->hooks.margin_ms ? 1 : 0);
    const int taken = code ? code : s_take (self);
    if (self->referrals.bytes == 0) {
        return code; // The caller gets the group's own reply.
    }
    return taken ? taken : s_follow_referrals (self);
}

// Free all but the result.
static void s_deinit (s_diff_t *self)
{
    dt_buffer_deinit (&self->referrals);
    dt_buffer_deinit (&self->items);
    dt_buffer_deinit (&self->last);
    dt_buffer_deinit (&self->left_out);
}

// Read the page once. `seen` gets its items with their indexes, if they are from the present of several groups.
static int s_read_page (s_diff_t diff, dt_buffer_t *seen, dt_result_t **result_p)
{
    const int code = s_diff (&diff);
    if (code == DT_SUCCESS && diff.referrals.bytes > 0 && diff.range.to_index == 0) {
        msgpack_write_bin (seen, diff.items.data, (uint32_t) diff.items.bytes);
    }
    s_deinit (&diff);
    dt_result_free (result_p);
    *result_p = diff.result;
    return code;
}

// A transaction may commit between the reads of two groups. Two equal readings show the moment between them.
int client_diff (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                 const dt_call_options_t *options, const client_diff_hooks_t *hooks,
                 dt_result_t **result_p)
{
    if (!range || !client_bytes_valid (range->after)) {
        return client_return_failure (client_refuse (DT_INVALID, CLIENT_NO_BYTES), NULL, result_p);
    }
    const s_diff_t diff = {self, path, *range, options ? *options : (dt_call_options_t){0},
                           .hooks = hooks ? *hooks : (client_diff_hooks_t){0}};
    dt_result_t *result = NULL;
    dt_buffer_t before = {0};
    bool is_steady = false;
    int code = DT_SUCCESS;
    for (int i = 0; i < READINGS_MAX && !is_steady; i++) {
        dt_buffer_t seen = {0};
        code = s_read_page (diff, &seen, &result);
        is_steady =
            seen.bytes == 0 || diff.hooks.is_exact || diff.hooks.take_reply ||
            (seen.bytes == before.bytes && memcmp (seen.data, before.data, seen.bytes) == 0);
        dt_buffer_deinit (&before);
        before = seen;
    }
    if (!is_steady) {
        result->message = dt_text (CLIENT_DIFF_UNSTEADY);
    }
    dt_buffer_deinit (&before);
    return client_return_result (code, &result, result_p);
}

int dt_client_diff (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                    const dt_call_options_t *options, dt_result_t **result_p)
{
    return client_diff (self, path, range, options, NULL, result_p);
}

// --- quiet subtrees ------------------------------------------------------------------------------

static bool s_is_in_old_mount (const s_diff_t *self, dt_bytes_t path)
{
    msgpack_cursor_t cursor = s_open (s_view (&self->referrals));
    for (s_part_t part; s_read_referral (&cursor, &part);) {
        if (part.ticket.bytes > 0 && *(const uint8_t *) part.ticket.data == TICKET_OF_OLD_MOUNT &&
            client_path_is_within (path, part.path)) {
            return true;
        }
    }
    return false;
}

// Judge the reply for a part of a mounted subtree. The last part of a path does not refer to it again.
static bool s_take_quiet (const s_diff_t *self, const s_part_t *part, client_quiet_fn *each,
                          void *user)
{
    msgpack_cursor_t cursor = client_cursor_of (self->result);
    (void) client_cursor_enter (&cursor, 3);
    const bool is_quiet = s_read_run (&cursor).bytes == 0;
    client_cursor_skip (&cursor, 1);
    msgpack_cursor_t referrals = s_open (s_read_run (&cursor));
    for (s_part_t next; s_read_referral (&referrals, &next);) {
        if (next.path.bytes == part->path.bytes) {
            return is_quiet;
        }
    }
    each (user, part->path, part->group, self->result->index);
    return is_quiet;
}

bool client_diff_is_quiet (dt_client_t *client, dt_bytes_t path, uint64_t index,
                           const dt_call_options_t *options, const client_diff_hooks_t *hooks,
                           client_quiet_fn *each, void *user)
{
    s_diff_t self = {client, path, {.from_index = index, .items_max = 1}, .options = *options};
    bool is_quiet = s_send (&self, &(s_part_t){path, options->group, dt_text ("")}, 0) == 0 &&
                    s_take (&self) == 0;
    const uint32_t first_group = is_quiet ? self.result->group : 0;
    dt_buffer_t referral = {0};
    for (size_t at = 0; is_quiet && at < self.referrals.bytes; at += referral.bytes) {
        s_part_t part;
        is_quiet = s_copy_referral (&self, at, &referral, &part) && part.group != 0;
        const bool is_mounted = is_quiet && s_is_in_old_mount (&self, part.path);
        if (is_mounted || (is_quiet && part.path.bytes == path.bytes)) {
            is_quiet = s_send (&self, &part,
                               hooks->margin_ms (hooks->user, first_group, part.group)) == 0 &&
                       s_take (&self) == 0 &&
                       (!is_mounted || s_take_quiet (&self, &part, each, user));
        }
    }
    dt_buffer_deinit (&referral);
    dt_result_free (&self.result);
    s_deinit (&self);
    return is_quiet;
}
