// A page ends where the shortest page of a part ends. Cursors are stamps and paths, so they stay valid
// when a part moves between two pages.

#include "dtkv/client/calls/client_versions_parts.h"

#include <stdlib.h>

#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_stamp.h"

enum { PAGE_BYTES = 1024 * 1024, SHOWN_BYTES = 200 };

static dt_bytes_t s_view (const dt_buffer_t *buffer)
{
    return dt_bytes (buffer->data, buffer->bytes);
}

static void s_write_bytes (dt_buffer_t *out, dt_bytes_t bytes)
{
    msgpack_write_bin (out, bytes.bytes ? bytes.data : "", (uint32_t) bytes.bytes);
}

// --- visiting the parts --------------------------------------------------------------------------

typedef struct {
    dt_client_t *client;
    dt_call_options_t options;
    dt_buffer_t queue;  // A run of the paths of the parts. The first is the one that was asked for.
    size_t next;        // Where the next one begins.
    dt_buffer_t path;   // Of the present part.
    size_t visits;      // Including the present one.
    dt_result_t *first; // The answer for the first part, once there is a later one.
    dt_result_t *result;     // The latest answer.
    msgpack_cursor_t cursor; // In its body.
    uint32_t extra;          // How many more elements it has than were asked for.
    int code;                // The failure that has ended the walk; or 0.
} s_walk_t;

static s_walk_t s_walk (dt_client_t *client, dt_bytes_t path, const dt_call_options_t *options)
{
    s_walk_t self = {client, .options = options ? *options : (dt_call_options_t){0}};
    s_write_bytes (&self.queue, path);
    return self;
}

static bool s_next (s_walk_t *self)
{
    if (self->code != 0 || self->next == self->queue.bytes) {
        return false;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->queue.data + self->next, self->queue.bytes - self->next);
    const dt_bytes_t path = client_cursor_bytes (&cursor);
    self->next = (size_t) (cursor.place - self->queue.data);
    dt_buffer_clear (&self->path);
    dt_buffer_append (&self->path, path.data, path.bytes);
    if (self->visits++ > 0) {
        client_route_leave_group (&self->options);
    }
    return true;
}

// End the walk with a failure about a path.
static void s_fail (s_walk_t *self, int code, dt_bytes_t path, const char *why, dt_bytes_t cause)
{
    dt_buffer_t text = {0};
    dt_buffer_append (&text, path.data, path.bytes < SHOWN_BYTES ? path.bytes : SHOWN_BYTES);
    dt_buffer_printf (&text, " %s", why);
    dt_buffer_append (&text, cause.data, cause.bytes);
    dt_result_t failure = self->result ? *self->result : (dt_result_t){0};
    if (failure.code != code) {
        failure.outcome = DT_OUTCOME_NOT_DONE;
        client_result_set_reason (&failure, 0);
    }
    failure.code = self->code = code;
    failure.message = s_view (&text);
    dt_result_t *copy = client_result_copy (&failure);
    dt_result_free (&self->result);
    self->result = copy;
    dt_buffer_deinit (&text);
}

static int s_send (s_walk_t *self, dt_operation_t operation, const client_element_t *body,
                   uint32_t count)
{
    WAIT_FOR (self->client, &self->result, client_send, operation, body, count, &self->options);
}

// Send a request about the present part, whose path is put into `body`, and enter a reply of `elements`.
static bool s_ask (s_walk_t *self, dt_operation_t operation, client_element_t *body, uint32_t count,
                   uint32_t elements)
{
    const dt_bytes_t path = s_view (&self->path);
    if (!self->first) {
        self->first = self->result;
        self->result = NULL;
    }
    dt_result_free (&self->result);
    body[0] = client_as_path (path.bytes ? path : dt_text (""));
    const int code = self->code = s_send (self, operation, body, count);
    if (code == DT_SUCCESS) {
        self->cursor = client_cursor_of (self->result);
        self->extra = client_cursor_enter (&self->cursor, elements);
    } else if (self->visits > 1 && code == DT_NOT_FOUND) {
        s_fail (self, DT_MOUNT_POINT, path,
                "is in another group, which keeps no versions of it; set them again with dtctl "
                "versions",
                dt_bytes (NULL, 0));
    } else if (self->visits > 1 && code != DT_COMPACTED && code != DT_CAS_MISMATCH) {
        const dt_bytes_t cause = self->result ? self->result->message : dt_bytes (NULL, 0);
        s_fail (self, code, path,
                "is in another group: ", cause.bytes ? cause : dt_text (dt_code_text (code)));
    }
    return code == DT_SUCCESS;
}

// Read the mount points with which a reply ends. They are visited later.
static void s_refer (s_walk_t *self)
{
    for (uint32_t left = msgpack_cursor_array (&self->cursor); left > 0 && !self->cursor.rc;
         left--) {
        const dt_bytes_t path = client_cursor_bytes (&self->cursor);
        if (path.bytes <= self->path.bytes) { // The walk ends because paths grow.
            msgpack_cursor_fail (&self->cursor);
        }
        s_write_bytes (&self->queue, path);
    }
    if (self->cursor.rc != 0 && self->code == 0) {
        s_fail (self, DT_MALFORMED, s_view (&self->path),
                "got a reply from the node that cannot be parsed", dt_bytes (NULL, 0));
    }
}

// Replace *result_p, unless that is NULL, by the failure, or by the first answer with another body.
static int s_end (s_walk_t *self, dt_buffer_t *body, dt_result_t **result_p)
{
    if (result_p && self->code != 0) {
        dt_result_free (result_p);
        *result_p = self->result;
        self->result = NULL;
    } else if (result_p) {
        dt_result_t whole = *(self->first ? self->first : self->result);
        whole.body = s_view (body);
        whole.has_digest = false;
        whole.tail_bytes = 0;
        dt_result_free (result_p);
        *result_p = client_result_copy (&whole);
    }
    if (body) {
        dt_buffer_deinit (body);
    }
    dt_result_free (&self->first);
    dt_result_free (&self->result);
    dt_buffer_deinit (&self->queue);
    dt_buffer_deinit (&self->path);
    return self->code;
}

// Whether a cursor's path comes before all paths of the present part (< 0), among them (0), or after them.
// The first part gets any cursor, so that its group refuses one that is outside the path.
static int s_locate (const s_walk_t *self, dt_bytes_t after)
{
    const dt_bytes_t top = s_view (&self->path);
    const bool is_inside =
        after.bytes >= top.bytes && memcmp (after.data, top.data, top.bytes) == 0 &&
        (after.bytes == top.bytes || ((const char *) after.data)[top.bytes] == '.');
    return is_inside || self->visits == 1 ? 0 : client_compare_paths (after, top);
}

static client_element_t s_after (const s_walk_t *self, dt_bytes_t after)
{
    return client_nil_if (after.bytes == 0 || s_locate (self, after) != 0, client_as_bytes (after));
}

// --- the setting ---------------------------------------------------------------------------------

static bool s_ask_list (s_walk_t *self, dt_iterator_t *items)
{
    client_element_t body[] = {{0}, client_as_number (PROTOCOL_PARTS_PAGE)};
    if (s_ask (self, DT_OPERATION_VERSIONS_LIST, body, 2, 3)) {
        *items = client_cursor_items (&self->cursor);
        client_cursor_skip (&self->cursor, items->left + 1);
        s_refer (self);
    }
    return self->code == 0;
}

static bool s_ask_set (s_walk_t *self, size_t root_bytes, dt_versions_limits_t limits)
{
    client_element_t body[] = {{0},
                               client_as_number (limits.count),
                               client_as_number (limits.keep_ms),
                               client_as_number (root_bytes)};
    return s_ask (self, DT_OPERATION_VERSIONS_SET, body, 4, 2);
}

// Set the top, and then each part. *is_found: one of them has a setting.
static s_walk_t s_set_all (dt_client_t *client, dt_bytes_t path, dt_versions_limits_t limits,
                           const dt_call_options_t *options, bool *is_found)
{
    s_walk_t walk = s_walk (client, path, options);
    while (s_next (&walk) && s_ask_set (&walk, path.bytes, limits)) {
        *is_found |= msgpack_cursor_bool (&walk.cursor);
        s_refer (&walk);
    }
    return walk;
}

// Set the parts below the top, unless one has a setting of its own. *is_new: this turns versions on.
static int s_set_parts (dt_client_t *client, dt_bytes_t path, dt_versions_limits_t limits,
                        const dt_call_options_t *options, bool *is_new, dt_result_t **result_p)
{
    s_walk_t walk = s_walk (client, path, options);
    const dt_call_options_t writing = walk.options;
    walk.options.guards = NULL;
    walk.options.guard_count = 0;
    bool has_top = false;
    for (dt_iterator_t items; s_next (&walk) && s_ask_list (&walk, &items);) {
        for (dt_versions_info_t info; walk.code == 0 && dt_versions_info_next (&items, &info);) {
            has_top |= walk.visits == 1;
            if (info.path.bytes != path.bytes) {
                s_fail (&walk, DT_CAS_MISMATCH, info.path,
                        "keeps versions, so a path above it cannot have a setting of its own",
                        dt_bytes (NULL, 0));
            }
        }
    }
    *is_new = walk.code == 0 && !has_top;
    walk.options = writing;
    walk.next = walk.visits = 0;
    while (s_next (&walk) && (walk.visits == 1 || s_ask_set (&walk, path.bytes, limits))) {
    }
    return s_end (&walk, NULL, walk.code ? result_p : NULL);
}

// If this is interrupted, the top must not keep versions while a part does not.
int client_versions_set (dt_client_t *client, dt_bytes_t path, dt_versions_limits_t limits,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    const bool is_on = limits.count > 0 || limits.keep_ms > 0;
    const int refusal = (*result_p)->code;
    bool is_new = false, is_found = false;
    int code = is_on ? s_set_parts (client, path, limits, options, &is_new, result_p) : 0;
    if (code == 0) {
        s_walk_t walk = s_set_all (client, path, limits, options, &is_found);
        const bool has_none =
            refusal == DT_NOT_FOUND && !is_found && (!walk.code || walk.visits == 1);
        dt_buffer_t body = {0};
        msgpack_write_nil (&body);
        code = s_end (&walk, &body, has_none ? NULL : result_p);
        code = has_none ? refusal : code;
    }
    if (code != 0 && is_new) { // If this fails too, a listing shows the parts that are left.
        s_walk_t walk = s_set_all (client, path, (dt_versions_limits_t){0}, options, &is_found);
        (void) s_end (&walk, NULL, NULL);
    }
    return code;
}

// Replace the figures of one part by those of the whole subtree. Appends to `warning` if it cannot.
static void s_sum_up (dt_client_t *client, const dt_call_options_t *options,
                      dt_versions_info_t *whole, dt_buffer_t *warning)
{
    s_walk_t walk = s_walk (client, whole->path, options);
    dt_versions_info_t sum = {whole->path, whole->limits, .bytes = 0};
    uint64_t latest = 0;
    bool agree = true;
    for (dt_iterator_t items; s_next (&walk) && s_ask_list (&walk, &items);) {
        dt_versions_info_t info;
        uint64_t oldest;
        if (!client_versions_info_next (&items, &info, &oldest) ||
            info.path.bytes != sum.path.bytes) {
            info = (dt_versions_info_t){0};
            oldest = 0;
        }
        agree &= info.limits.count == sum.limits.count && info.limits.keep_ms == sum.limits.keep_ms;
        sum.oldest_index = oldest > latest ? info.oldest_index : sum.oldest_index;
        latest = oldest > latest ? oldest : latest;
        sum.versions += info.versions;
        sum.bytes += info.bytes;
    }
    *whole = walk.code ? *whole : sum;
    const bool is_denied = walk.code == DT_DENIED && walk.visits == 1; // It may list only its part.
    if ((walk.code || !agree) && !is_denied && warning->bytes == 0) {
        const dt_bytes_t cause = walk.result && walk.result->message.bytes
                                     ? walk.result->message
                                     : dt_text (dt_code_text (walk.code));
        dt_buffer_append (warning, sum.path.data, sum.path.bytes);
        dt_buffer_printf (warning, walk.code
                                       ? ": only one group is counted: "
                                       : ": its groups have different settings, because a change "
                                         "was interrupted; repeat that change");
        dt_buffer_append (warning, cause.data, walk.code ? cause.bytes : 0);
    }
    (void) s_end (&walk, NULL, NULL);
}

int client_versions_list (dt_client_t *client, const dt_call_options_t *options,
                          dt_result_t **result_p)
{
    dt_iterator_t items;
    dt_versions_info_t info;
    uint64_t oldest;
    bool has_mounts, has_parts = false;
    if (!dt_result_versions (*result_p, &items, &has_mounts)) {
        return DT_SUCCESS; // The caller finds that out as well.
    }
    dt_buffer_t body = {0}, warning = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, items.left);
    while (client_versions_info_next (&items, &info, &oldest)) {
        if (oldest != 0) {
            has_parts = true;
            s_sum_up (client, options, &info, &warning);
        }
        const uint64_t numbers[] = {info.limits.count, info.limits.keep_ms, info.oldest_index,
                                    info.versions, info.bytes};
        msgpack_write_array (&body, 6);
        s_write_bytes (&body, info.path);
        for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
            msgpack_write_uint (&body, numbers[i]);
        }
    }
    msgpack_write_bool (&body, has_mounts);
    if (has_parts && !items.malformed) {
        dt_result_t whole = **result_p;
        whole.body = s_view (&body);
        whole.message = s_view (&warning);
        whole.tail_bytes = 0;
        dt_result_t *copy = client_result_copy (&whole);
        dt_result_free (result_p);
        *result_p = copy;
    }
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&warning);
    return DT_SUCCESS;
}

// --- what an index stands for --------------------------------------------------------------------

// Join what the parts at and below a path know, and shorten the path to that of the setting.
static s_walk_t s_ask_moment (dt_client_t *client, dt_bytes_t *path, uint64_t index,
                              const dt_call_options_t *options, protocol_moment_t *moment)
{
    client_element_t body[] = {
        {0}, client_as_number (index), {0}, client_as_number (PROTOCOL_PARTS_MOMENT)};
    s_walk_t walk = s_walk (client, *path, options);
    while (s_next (&walk) && s_ask (&walk, DT_OPERATION_VERSIONS_LOG, body, 4, 5)) {
        protocol_moment_t known = {.kind = msgpack_cursor_uint (&walk.cursor)};
        known.least = msgpack_cursor_uint (&walk.cursor);
        known.most = msgpack_cursor_uint (&walk.cursor);
        const size_t root_bytes = msgpack_cursor_uint (&walk.cursor);
        path->bytes = root_bytes < path->bytes ? root_bytes : path->bytes;
        s_refer (&walk);
        if (walk.extra >= 2 && walk.code == 0) {
            known.early_ms = msgpack_cursor_uint (&walk.cursor);
            known.late_ms = msgpack_cursor_uint (&walk.cursor);
        }
        *moment = walk.visits == 1 ? known : protocol_moment_join (*moment, known);
    }
    return walk;
}

// The index may be that of a write beside the path, which a caller without the permission cannot learn.
static int s_find_moment (dt_client_t *client, dt_bytes_t path, uint64_t index,
                          const dt_call_options_t *options, protocol_moment_t *moment,
                          dt_result_t **result_p)
{
    dt_bytes_t root = path;
    s_walk_t walk = s_ask_moment (client, &root, index, options, moment);
    if (walk.code == 0 && moment->kind < PROTOCOL_MOMENT_EXACT && root.bytes < path.bytes) {
        (void) s_end (&walk, NULL, NULL);
        walk = s_ask_moment (client, &root, index, options, moment);
        walk.code = walk.code == DT_DENIED && walk.visits == 1 ? 0 : walk.code;
    }
    return s_end (&walk, NULL, walk.code ? result_p : NULL);
}

// --- pages ---------------------------------------------------------------------------------------

// A log is ordered by descending stamps, and then by paths. All differences have one stamp.
typedef struct {
    uint64_t stamp;
    dt_bytes_t path, encoded;
} s_item_t;

typedef struct {
    bool is_log;
    dt_buffer_t items; // A run of them, in order.
    uint32_t count;
    uint64_t
        end_stamp; // With `end_path`, the last position that all parts have covered; 0: all have ended.
    dt_buffer_t end_path;
    uint64_t lost_stamp, split_stamp; // The highest of the parts (dtkv_versions.h).
    bool is_cut;                      // A part has ended at the time of the reader's grant.
} s_page_t;

static int s_compare (s_item_t one, s_item_t other)
{
    return one.stamp != other.stamp ? (one.stamp < other.stamp) - (one.stamp > other.stamp)
                                    : client_compare_paths (one.path, other.path);
}

static bool s_is_beyond (const s_page_t *self, s_item_t item)
{
    return s_compare (item, (s_item_t){self->end_stamp, .path = s_view (&self->end_path)}) > 0;
}

static void s_end_at (s_page_t *self, s_item_t end)
{
    if (end.stamp != 0 && !s_is_beyond (self, end)) {
        self->end_stamp = end.stamp;
        dt_buffer_clear (&self->end_path);
        dt_buffer_append (&self->end_path, end.path.data, end.path.bytes);
    }
}

static bool s_read_item (const s_page_t *self, dt_iterator_t *items, s_item_t *item)
{
    const uint8_t *start = items->place;
    if (!start) {
        return false;
    }
    dt_version_t version = {0};
    dt_diff_item_t difference = {0};
    item->stamp = 1;
    const bool exists = self->is_log ? client_version_next (items, &version, &item->stamp)
                                     : dt_diff_item_next (items, &difference);
    item->path = self->is_log ? version.path : difference.path;
    item->encoded =
        dt_bytes (start, exists ? (size_t) ((const uint8_t *) items->place - start) : 0);
    return exists;
}

static dt_iterator_t s_items (const s_page_t *self)
{
    return (dt_iterator_t){.place = self->items.data,
                           .end = self->count ? self->items.data + self->items.bytes : NULL,
                           .left = self->count};
}

// Take the items and the cursor of the latest reply, and then its mount points.
static void s_merge (s_page_t *self, s_walk_t *walk)
{
    dt_iterator_t runs[2] = {s_items (self), client_cursor_items (&walk->cursor)};
    client_cursor_skip (&walk->cursor, runs[1].left);
    s_item_t end = {.stamp = self->is_log ? msgpack_cursor_uint (&walk->cursor) : 1};
    end.path = client_cursor_value (&walk->cursor);
    end.stamp = self->is_log || end.path.bytes > 0 ? end.stamp : 0;
    s_end_at (self, end);
    s_item_t items[2];
    bool has[2] = {s_read_item (self, &runs[0], &items[0]),
                   s_read_item (self, &runs[1], &items[1])};
    dt_buffer_t merged = {0};
    self->count = 0;
    while (has[0] || has[1]) {
        const size_t from = !has[0] || (has[1] && s_compare (items[1], items[0]) < 0);
        const s_item_t item = items[from];
        if (s_is_beyond (self, item)) {
            break;
        }
        dt_buffer_append (&merged, item.encoded.data, item.encoded.bytes);
        self->count++;
        has[from] = s_read_item (self, &runs[from], &items[from]);
        if (merged.bytes > PAGE_BYTES) {
            s_end_at (self, item);
        }
    }
    dt_buffer_deinit (&self->items);
    self->items = merged;
    if (runs[1].malformed) {
        msgpack_cursor_fail (&walk->cursor);
    }
    s_refer (walk);
    self->is_cut |= self->is_log && walk->code == 0 && walk->result->message.bytes > 0;
    if (self->is_log && walk->extra >= 2 && walk->code == 0) {
        const uint64_t lost = msgpack_cursor_uint (&walk->cursor);
        const uint64_t split = msgpack_cursor_uint (&walk->cursor);
        self->lost_stamp = lost > self->lost_stamp ? lost : self->lost_stamp;
        self->split_stamp = split > self->split_stamp ? split : self->split_stamp;
    }
}

// A group that has dropped its whole share of a write cannot mark that write as incomplete.
static bool s_may_lack_shares (const s_page_t *self)
{
    dt_iterator_t items = s_items (self);
    for (s_item_t item; self->lost_stamp != 0 && s_read_item (self, &items, &item);) {
        const uint64_t stamp = item.stamp & ~PROTOCOL_STAMP_GIVEN;
        if (stamp <= self->lost_stamp &&
            (stamp <= self->split_stamp || stamp & PROTOCOL_STAMP_SPANS)) {
            return true;
        }
    }
    return false;
}

static int s_end_page (s_page_t *self, s_walk_t *walk, dt_result_t **result_p)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, self->is_log ? 3 : 2);
    msgpack_write_array (&body, self->count);
    dt_buffer_append (&body, self->items.data, self->items.bytes);
    if (self->is_log) {
        msgpack_write_uint (&body, self->end_stamp);
    }
    if (self->is_log || self->end_stamp != 0) {
        s_write_bytes (&body, s_view (&self->end_path));
    } else {
        msgpack_write_nil (&body);
    }
    if (walk->code == 0 && (self->is_cut || s_may_lack_shares (self))) {
        (walk->first ? walk->first : walk->result)->message = dt_text (
            self->is_cut
                ? PROTOCOL_LOG_IS_CUT
                : "older writes to several groups may lack changes that are no longer kept");
    }
    dt_buffer_deinit (&self->items);
    dt_buffer_deinit (&self->end_path);
    return s_end (walk, &body, result_p);
}

static int s_log_page (dt_client_t *client, dt_bytes_t path, dt_versions_cursor_t cursor,
                       const dt_call_options_t *options, dt_result_t **result_p)
{
    s_walk_t walk = s_walk (client, path, options);
    s_page_t page = {.is_log = true};
    while (s_next (&walk)) {
        const bool is_past = cursor.path.bytes > 0 && s_locate (&walk, cursor.path) > 0;
        client_element_t body[] = {{0},
                                   client_as_number (cursor.index - is_past),
                                   s_after (&walk, cursor.path),
                                   client_as_number (PROTOCOL_PARTS_PAGE)};
        if (s_ask (&walk, DT_OPERATION_VERSIONS_LOG, body, 4, 4)) {
            s_merge (&page, &walk);
        }
    }
    return s_end_page (&page, &walk, result_p);
}

int client_versions_log (dt_client_t *client, dt_bytes_t path, dt_versions_cursor_t cursor,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    int code = 0;
    if (cursor.index == 0) {
        // A transaction may commit between two parts. Once one part has shown it, all others hold or have it.
        code = s_log_page (client, path, (dt_versions_cursor_t){0}, options, result_p);
        dt_iterator_t items;
        dt_version_t newest;
        dt_versions_cursor_t next;
        if (code != 0 || !dt_result_versions_log (*result_p, &items, &next) ||
            !client_version_next (&items, &newest, &cursor.index)) {
            return code;
        }
    } else if (!(cursor.index & PROTOCOL_STAMP_GIVEN)) {
        protocol_moment_t moment = {0};
        code = s_find_moment (client, path, cursor.index, options, &moment, result_p);
        cursor.index = protocol_moment_latest (moment) | PROTOCOL_STAMP_GIVEN;
    }
    return code ? code : s_log_page (client, path, cursor, options, result_p);
}

int client_versions_diff (dt_client_t *client, dt_bytes_t path, dt_versions_diff_t diff,
                          uint64_t margin_ms, const dt_call_options_t *options,
                          dt_result_t **result_p)
{
    protocol_moment_t moment = {0};
    const int code = diff.index & PROTOCOL_STAMP_GIVEN
                         ? 0
                         : s_find_moment (client, path, diff.index, options, &moment, result_p);
    if (code != 0) {
        return code;
    }
    s_walk_t walk = s_walk (client, path, options);
    s_page_t page = {0};
    while (s_next (&walk)) {
        client_element_t body[] = {
            {0},
            client_as_number (diff.index),
            client_as_number (client_versions_mode (diff)),
            s_after (&walk, diff.after),
            client_as_number (PROTOCOL_PARTS_PAGE),
            client_as_number (moment.kind),
            client_as_number (moment.least),
            client_as_number (moment.most),
            client_as_number (diff.is_undo ? 0 : moment.early_ms + margin_ms),
            client_as_number (diff.is_undo ? 0 : moment.late_ms + margin_ms)};
        if ((diff.after.bytes == 0 || s_locate (&walk, diff.after) <= 0) &&
            s_ask (&walk, DT_OPERATION_VERSIONS_DIFF, body, 10, 3)) {
            s_merge (&page, &walk);
        }
    }
    return s_end_page (&page, &walk, result_p);
}

// Each part erases from the cursor on. It does no harm that some get further than the next cursor.
int client_versions_forget (dt_client_t *client, dt_bytes_t path, dt_versions_cursor_t cursor,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    s_walk_t walk = s_walk (client, path, options);
    dt_buffer_t next_path = {0}, reply = {0};
    uint64_t erased = 0, next_index = 0;
    while (s_next (&walk)) {
        const int place = cursor.path.bytes > 0 ? s_locate (&walk, cursor.path) : -1;
        client_element_t body[] = {{0},
                                   client_as_number (place == 0 ? cursor.index : 0),
                                   s_after (&walk, cursor.path),
                                   client_as_number (PROTOCOL_PARTS_PAGE)};
        if (place > 0 || !s_ask (&walk, DT_OPERATION_VERSIONS_FORGET, body, 4, 4)) {
            continue;
        }
        erased += msgpack_cursor_uint (&walk.cursor);
        const uint64_t index = msgpack_cursor_uint (&walk.cursor);
        const dt_bytes_t at = client_cursor_bytes (&walk.cursor);
        if (index != 0 && (next_index == 0 || client_compare_paths (at, s_view (&next_path)) < 0)) {
            next_index = index;
            dt_buffer_clear (&next_path);
            dt_buffer_append (&next_path, at.data, at.bytes);
        }
        s_refer (&walk);
    }
    msgpack_write_array (&reply, 3);
    msgpack_write_uint (&reply, erased);
    msgpack_write_uint (&reply, next_index);
    s_write_bytes (&reply, s_view (&next_path));
    dt_buffer_deinit (&next_path);
    return s_end (&walk, &reply, result_p);
}
