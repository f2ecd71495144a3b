// A cursor over a directory, page by page; over a subtree also through its mount points, each by a
// cursor of its own in the group behind it. Paths grow with each, so they end. That is needed only
// if the node cannot join the groups' pages itself.
//
// A list that keeps its moment fails if a subtree changes groups between two pages. Others continue.
// If it leaves, the next page skips its remaining keys, so the mount points are read again, and the
// listing continues behind the new one. If it comes back, the next page repeats its keys, so those
// below the mount point entered last are dropped.

#include "dtkv/client/calls/client_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/dt_client_typed.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_places.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_body.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/protocol_past.h"
#include "transport/protocol/protocol_types.h"

// A listing waits so long for a mounted group, and half as long after each failure.
enum { DESCRIBE_MS = 2000 };

struct dt_list {
    dt_client_t *client;
    dt_call_options_t options;
    dt_buffer_t path;
    uint32_t items_max;
    dt_range_t range;       // of children; names: in bounds
    bool ranged;            // only these
    dt_buffer_t bounds;     // from, and behind it to
    dt_result_t *page;      // read last
    dt_result_t *failure;   // Of the last attempt to read another page; or NULL.
    dt_iterator_t iterator; // in page
    uint64_t left_ms;       // of the item given last, if it is of this group
    dt_bytes_t after;       // where the next page begins; in page
    bool started;           // a page was read
    bool done;
    client_places_t mounts; // of the subtree, if items do not say it themselves
    uint64_t mounts_index;  // as of which no mount point is missing from them
    dt_buffer_t start;      // the name after which the first page begins; empty: at the beginning
    dt_buffer_t name;       // of the mount point entered, and behind it of the item below it
    size_t mount_bytes;     // of that, the mount point's
    dt_list_t *below;       // what is behind it; NULL: none is entered
    dt_buffer_t groups;     // read from, each once, 4 bytes
    bool is_joined;         // The pages come from client_list_across.
    bool is_one_moment;     // The first of those was also the last.
    bool keeps_moment;      // See client_list_keep_moment.
    dt_buffer_t moment;     // That the node has named.
    uint64_t first_index;   // Of the first page.
    bool passes_keys;       // It comes from client_list_open.
    uint32_t patience_ms;   // For describing the next mount point; 0: that is not done.
    uint32_t undescribed;   // The mount points whose groups have not answered.
    bool skips_types;       // See dt_list_skip_types.
    bool pauses;            // See client_list_slice.
    bool has_paused;        // It has done so after the present page.
    dt_buffer_t key_mounts; // The names of mount points that lead to a key, each after its length.
};

dt_list_t *dt_list_open (dt_client_t *client, dt_bytes_t path, uint32_t page_items_max,
                         const dt_call_options_t *options)
{
    dt_list_t *self = dt_zalloc (1, sizeof *self);
    self->client = client;
    if (options) {
        self->options = *options;
    }
    if (path.bytes) {
        dt_buffer_append (&self->path, path.data, path.bytes);
    }
    self->items_max = page_items_max;
    self->left_ms = DT_LEFT_UNKNOWN;
    client_list_describe_mounts (self);
    client_list_join_groups (self);
    client_list_keep_moment (self, dt_bytes (NULL, 0));
    return self;
}

dt_list_t *client_list_open (dt_client_t *client, dt_bytes_t path, uint32_t page_items_max,
                             const dt_call_options_t *options)
{
    dt_list_t *self = dt_list_open (client, path, page_items_max, options);
    self->passes_keys = true;
    self->keeps_moment = false;
    self->is_joined = false;
    self->patience_ms = 0;
    return self;
}

void client_list_keep_moment (dt_list_t *self, dt_bytes_t moment)
{
    self->keeps_moment = !(self->options.flags & (DT_MOUNTS_ONLY | DT_COUNT_ONLY));
    dt_buffer_append (&self->moment, moment.data, moment.bytes);
}

dt_bytes_t client_list_moment (const dt_list_t *self)
{
    return dt_bytes (self->moment.data, self->moment.bytes);
}

void client_list_describe_mounts (dt_list_t *self)
{
    const bool crosses =
        !(self->options.flags & DT_MOUNTS_ONLY) && client_route_crosses (self->client, &self->options);
    self->patience_ms = crosses ? DESCRIBE_MS : 0;
}

uint32_t client_list_undescribed (const dt_list_t *self)
{
    return self->undescribed + (self->below ? client_list_undescribed (self->below) : 0);
}

dt_list_t *dt_list_range_open (dt_client_t *client, dt_bytes_t path, const dt_range_t *range,
                               const dt_call_options_t *options)
{
    dt_list_t *self = dt_list_open (client, path, range->items_max, options);
    self->options.flags &= ~(uint32_t) (protocol_past_is_marked (range->index) ? 0 : DT_RECURSIVE);
    self->ranged = true;
    self->is_joined = false;
    self->range = *range;
    size_t to_bytes = range->to_end ? 0 : range->to.bytes;
    dt_buffer_append (&self->bounds, range->from.data, range->from.bytes);
    dt_buffer_append (&self->bounds, range->to.data, to_bytes);
    self->range.from = dt_bytes (self->bounds.data, range->from.bytes);
    self->range.to = dt_bytes (to_bytes ? self->bounds.data + range->from.bytes : NULL, to_bytes);
    return self;
}

// The page of a range that follows the present one.
static int s_fetch_range (dt_list_t *self, dt_result_t **result_p)
{
    dt_range_t range = self->range;
    range.index = range.index ? range.index : self->first_index;
    if (self->started && range.reverse) {
        range.to = self->after;
        range.to_end = false;
    } else if (self->started) {
        range.from = self->after;
    }
    return dt_client_range_list (self->client, dt_bytes (self->path.data, self->path.bytes), &range,
                                 &self->options, result_p);
}

static bool s_enters_mounts (const dt_list_t *self)
{
    return (self->options.flags & DT_RECURSIVE) && !(self->options.flags & DT_MOUNTS_ONLY) &&
           client_route_crosses (self->client, &self->options) && !self->is_joined && !self->ranged;
}

void client_list_join_groups (dt_list_t *self)
{
    self->is_joined |= s_enters_mounts (self);
}

bool client_list_is_joined (const dt_list_t *self)
{
    return self->is_joined;
}

bool client_list_is_one_moment (const dt_list_t *self)
{
    return self->is_one_moment;
}

// Add the present mount points to those that are known. One that has gone does no harm.
static int s_fetch_mounts (dt_list_t *self)
{
    dt_call_options_t options = self->options;
    options.flags = DT_RECURSIVE | DT_MOUNTS_ONLY | DT_KEYS_ONLY;
    dt_list_t *mounts =
        dt_list_open (self->client, dt_bytes (self->path.data, self->path.bytes), 0, &options);
    dt_list_item_t item;
    int code;
    uint64_t first_index = 0; // A move after the first page must cause another fetch.
    self->mounts.keeps_all = true;
    while ((code = dt_list_next (mounts, &item)) == DT_SUCCESS) {
        first_index = first_index ? first_index : mounts->page->index;
        client_places_learn (&self->mounts, item.name, 1);
    }
    code = dt_list_done (mounts) ? DT_SUCCESS : code;
    if (code == DT_SUCCESS) {
        self->mounts_index = first_index ? first_index : mounts->page->index;
    }
    self->failure = mounts->failure;
    mounts->failure = NULL;
    dt_list_close (&mounts);
    return code;
}

static void s_note_group (dt_list_t *self, const void *group)
{
    for (size_t i = 0; i < self->groups.bytes; i += sizeof (uint32_t)) {
        if (memcmp (self->groups.data + i, group, sizeof (uint32_t)) == 0) {
            return;
        }
    }
    dt_buffer_append (&self->groups, group, sizeof (uint32_t));
}

// Whether a name is below the mount point that was entered last.
static bool s_is_listed (const dt_list_t *self, dt_bytes_t name)
{
    return self->mount_bytes > 0 && name.bytes >= self->mount_bytes &&
           memcmp (name.data, self->name.data, self->mount_bytes) == 0;
}

// The whole path of a name. The caller frees it.
static dt_buffer_t s_join (const dt_list_t *self, dt_bytes_t name)
{
    dt_buffer_t path = {0};
    if (self->path.bytes) {
        dt_buffer_append (&path, self->path.data, self->path.bytes);
        dt_buffer_append (&path, ".", 1);
    }
    dt_buffer_append (&path, name.data, name.bytes);
    return path;
}

static void s_enter (dt_list_t *self, dt_bytes_t mount)
{
    dt_buffer_t path = s_join (self, mount);
    dt_call_options_t options = self->options;
    client_route_leave_group (&options);
    dt_buffer_clear (&self->name);
    dt_buffer_append (&self->name, mount.data, mount.bytes);
    dt_buffer_append (&self->name, ".", 1);
    self->mount_bytes = self->name.bytes;
    self->below =
        dt_list_open (self->client, dt_bytes (path.data, path.bytes), self->items_max, &options);
    self->below->passes_keys = self->passes_keys;
    self->below->is_joined = false;
    self->below->keeps_moment = self->keeps_moment;
    self->below->pauses = self->pauses;
    self->below->patience_ms = self->patience_ms;
    dt_buffer_deinit (&path);
}

// The length of the highest known mount point at or above a name; 0: there is none.
static size_t s_mount_bytes (const dt_list_t *self, dt_bytes_t name)
{
    const uint8_t *data = name.data;
    for (size_t bytes = 1; bytes <= name.bytes; bytes++) {
        if ((bytes == name.bytes || data[bytes] == '.') &&
            client_places_find (&self->mounts, dt_bytes (data, bytes))) {
            return bytes;
        }
    }
    return 0;
}

// If the subtree in which the last page ended has left, list the rest of it before the next page.
static void s_enter_departed (dt_list_t *self, dt_bytes_t after)
{
    size_t bytes = s_mount_bytes (self, after);
    bool within_last = s_is_listed (self, after) || (self->mount_bytes == after.bytes + 1 &&
                                                     !memcmp (self->name.data, after.data, after.bytes));
    size_t last_bytes = within_last ? self->mount_bytes : 0;
    if (bytes == 0 || (within_last && last_bytes <= bytes + 1)) {
        return;
    }
    s_enter (self, dt_bytes (after.data, bytes));
    if (bytes == after.bytes) {
        return;
    }
    dt_list_t *below = self->below;
    const uint8_t *rest = (const uint8_t *) after.data + bytes + 1;
    dt_buffer_append (&below->start, rest, after.bytes - bytes - 1);
    if (within_last) { // That mount point has moved along, and is not to be listed again.
        dt_buffer_append (&below->name, rest, last_bytes - bytes - 2);
        dt_buffer_append (&below->name, ".", 1);
        below->mount_bytes = below->name.bytes;
    }
}

// Catch up with the mount points as of a page that began after `after`.
static int s_follow_mounts (dt_list_t *self, uint64_t index, dt_bytes_t after)
{
    if (after.bytes == 0 && !(self->options.flags & DT_KEYS_ONLY)) {
        self->mounts_index = index; // The items of a first page say it themselves.
    }
    int code = index == self->mounts_index ? DT_SUCCESS : s_fetch_mounts (self);
    if (code == DT_SUCCESS && after.bytes > 0) {
        s_enter_departed (self, after);
    }
    return code;
}

// Keep the moment of a first page.
static void s_note_moment (dt_list_t *self, const dt_result_t *page)
{
    if (self->ranged || !self->keeps_moment || self->moment.bytes > 0) {
        return;
    }
    msgpack_cursor_t cursor = client_cursor_of (page);
    (void) client_cursor_enter (&cursor, 6);
    for (int i = 0; i < 5; i++) {
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    }
    const msgpack_slice_t moment = msgpack_cursor_bytes (&cursor);
    dt_buffer_append (&self->moment, moment.data, moment.bytes);
}

// Fetch the page after the present one, which stays if that fails.
static int s_fetch (dt_list_t *self)
{
    dt_page_t page = {self->items_max, 0,
                      self->started ? self->after : dt_bytes (self->start.data, self->start.bytes)};
    dt_result_t *result;
    int code = DT_SUCCESS;
    dt_result_free (&self->failure);
    if (!self->started && s_enters_mounts (self) && (self->options.flags & DT_KEYS_ONLY)) {
        code = s_fetch_mounts (self);
    }
    if (code != DT_SUCCESS) {
        return code;
    }
    const dt_bytes_t path = dt_bytes (self->path.data, self->path.bytes);
    const dt_bytes_t known = client_list_moment (self);
    const dt_bytes_t *moment = self->keeps_moment ? &known : NULL;
    const dt_call_options_t *options = &self->options;
    code = self->ranged      ? s_fetch_range (self, &result)
           : self->is_joined ? client_list_across (self->client, path, &page, moment, options, &result)
           : moment ? client_list_page (self->client, path, &page, false, moment, options, &result)
                    : dt_client_list (self->client, path, &page, options, &result);
    if (self->is_joined && code == DT_MOUNT_POINT) {
        self->is_joined = false;
        return s_fetch (self);
    }
    dt_iterator_t iterator;
    dt_bytes_t after;
    if (code == DT_SUCCESS && !dt_result_list (result, &iterator, &after, NULL)) {
        code = DT_MALFORMED;
    }
    if (code == DT_SUCCESS) {
        s_note_moment (self, result);
        if (s_enters_mounts (self)) {
            code = s_follow_mounts (self, result->index, page.after);
        }
        if (code != DT_SUCCESS) {
            dt_result_free (&result);
            return code;
        }
    }
    if (code != DT_SUCCESS) {
        self->failure = result;
        return code;
    }
    dt_result_free (&self->page);
    self->page = result;
    self->iterator = iterator;
    self->after = after;
    self->is_one_moment = self->is_joined && !self->started && after.bytes == 0;
    self->first_index = self->started ? self->first_index : result->index;
    self->started = true;
    s_note_group (self, &result->group);
    for (msgpack_cursor_t groups = client_list_groups (result); msgpack_cursor_left (&groups) > 0;) {
        s_note_group (self, &(uint32_t){(uint32_t) msgpack_cursor_uint (&groups)});
    }
    return DT_SUCCESS;
}

dt_bytes_t client_list_next_key_mount (const dt_list_t *self, size_t *at)
{
    size_t bytes = 0;
    if (*at == self->key_mounts.bytes) {
        return dt_bytes (NULL, 0);
    }
    memcpy (&bytes, self->key_mounts.data + *at, sizeof bytes);
    *at += sizeof bytes + bytes;
    return dt_bytes (self->key_mounts.data + *at - bytes, bytes);
}

// `name` is below the mount point entered. Without bytes it is that mount point.
static void s_note_key_mount (dt_list_t *self, dt_bytes_t name)
{
    const size_t bytes = self->mount_bytes + name.bytes - (name.bytes == 0);
    dt_buffer_append (&self->key_mounts, &bytes, sizeof bytes);
    dt_buffer_append (&self->key_mounts, self->name.data, bytes - name.bytes);
    dt_buffer_append (&self->key_mounts, name.data, name.bytes);
}

// The next item behind the mount point entered. DT_NOT_FOUND: there is none.
static int s_next_below (dt_list_t *self, dt_list_item_t *item)
{
    int code = dt_list_next (self->below, item);
    if (code == DT_PARENT_NOT_DIR && self->passes_keys) {
        s_note_key_mount (self, dt_bytes (NULL, 0));
        code = DT_NOT_FOUND;
    }
    if (code == DT_SUCCESS) {
        self->name.bytes = self->mount_bytes;
        dt_buffer_append (&self->name, item->name.data, item->name.bytes);
        item->name = dt_bytes (self->name.data, self->name.bytes);
    } else if (code == DT_NOT_FOUND) { // the end, or somebody removed its directory there
        for (size_t i = 0; i < self->below->groups.bytes; i += sizeof (uint32_t)) {
            s_note_group (self, self->below->groups.data + i);
        }
        dt_bytes_t name;
        for (size_t at = 0; (name = client_list_next_key_mount (self->below, &at)).bytes;) {
            s_note_key_mount (self, name);
        }
        self->undescribed += self->below->undescribed;
        dt_list_close (&self->below);
    }
    return code;
}

static bool s_is_mount (const dt_list_t *self, const dt_list_item_t *item)
{
    uint32_t group;
    return item->has_node ? dt_node_group (&item->node, &group) && group != 0
                          : client_places_find (&self->mounts, item->name) != 0;
}

// Give a mount point the flags and metadata of the directory or topic that it leads to.
static void s_describe (dt_list_t *self, dt_list_item_t *item)
{
    dt_buffer_t path = s_join (self, item->name);
    dt_call_options_t options = self->options;
    client_route_leave_group (&options);
    const uint32_t timeout_ms =
        options.timeout_ms ? options.timeout_ms : self->client->options.timeout_ms;
    options.timeout_ms = timeout_ms < self->patience_ms ? timeout_ms : self->patience_ms;
    options.flags &= DT_META;
    dt_result_t *result = NULL;
    dt_node_t found;
    const int code = dt_client_get (self->client, dt_bytes (path.data, path.bytes), &options, &result);
    if (code == DT_SUCCESS && dt_result_node (result, &found) && found.flags & DT_NODE_DIRECTORY) {
        item->node.flags |= found.flags;
        item->node.meta = found.meta;
    } else if (code != DT_SUCCESS && code != DT_NOT_FOUND && code != DT_DENIED) {
        self->patience_ms = (self->patience_ms + 1) / 2;
        self->undescribed++;
    }
    dt_result_free (&result);
    dt_buffer_deinit (&path);
}

// The next item of the present page. False: the page has no more.
static bool s_next_of_page (dt_list_t *self, dt_list_item_t *item)
{
    while (self->started && client_list_item_next (&self->iterator, item, &self->left_ms)) {
        if (s_is_listed (self, item->name)) {
            continue;
        }
        if (item->has_node && self->patience_ms && !self->range.index && !self->is_joined &&
            s_is_mount (self, item)) {
            s_describe (self, item);
        }
        if (s_enters_mounts (self) && s_is_mount (self, item)) {
            s_enter (self, item->name);
        }
        return true;
    }
    return false;
}

static int s_next (dt_list_t *self, dt_list_item_t *item)
{
    while (!self->done) {
        int code = self->below ? s_next_below (self, item) : DT_NOT_FOUND;
        if (code != DT_NOT_FOUND) {
            return code;
        }
        if (s_next_of_page (self, item)) {
            return DT_SUCCESS;
        }
        if (self->started && self->iterator.malformed) {
            return DT_MALFORMED;
        }
        self->done = self->started && self->after.bytes == 0;
        self->has_paused = self->pauses && self->started && !self->done && !self->has_paused;
        code = self->done ? DT_SUCCESS : self->has_paused ? CLIENT_LIST_PAUSED : s_fetch (self);
        if (code) {
            return code;
        }
    }
    return DT_NOT_FOUND;
}

int dt_list_next (dt_list_t *self, dt_list_item_t *item)
{
    int code;
    do {
        code = s_next (self, item);
    } while (code == DT_SUCCESS && self->skips_types &&
             protocol_types_is_path (item->name.data, item->name.bytes));
    return code;
}

void dt_list_skip_types (dt_list_t *self)
{
    self->skips_types = true;
}

int dt_list_count (dt_list_t *self, uint64_t *count)
{
    dt_list_item_t item;
    uint64_t total = 0;
    int code;
    while ((code = dt_list_next (self, &item)) == DT_SUCCESS) {
        total++;
    }
    if (!self->done) {
        return code;
    }
    *count = total;
    return DT_SUCCESS;
}

void client_list_slice (dt_list_t *self, dt_bytes_t after)
{
    self->pauses = true;
    dt_buffer_append (&self->start, after.data, after.bytes);
}

void client_list_position (const dt_list_t *self, dt_buffer_t *name)
{
    for (; self->below; self = self->below) {
        dt_buffer_append (name, self->name.data, self->mount_bytes);
    }
    dt_buffer_append (name, self->after.data, self->after.bytes);
}

bool client_list_is_at_mount (const dt_list_t *self)
{
    return self->below && (!self->below->started || client_list_is_at_mount (self->below));
}

bool client_list_leave_mount (dt_list_t *self, dt_buffer_t *name)
{
    if (!self->below) {
        return false;
    }
    for (; self->below->below; self = self->below) {
        dt_buffer_append (name, self->name.data, self->mount_bytes);
    }
    dt_buffer_append (name, self->name.data, self->mount_bytes - 1);
    dt_list_close (&self->below);
    return true;
}

uint64_t client_list_index (const dt_list_t *self)
{
    return self->page ? self->page->index : 0;
}

uint64_t dt_list_left_ms (const dt_list_t *self)
{
    return self->below ? dt_list_left_ms (self->below) : self->left_ms;
}

bool dt_list_done (const dt_list_t *self)
{
    return self->done;
}

uint32_t dt_list_parts (const dt_list_t *self)
{
    return self->groups.bytes ? (uint32_t) (self->groups.bytes / sizeof (uint32_t)) : 1;
}

const dt_result_t *dt_list_result (const dt_list_t *self)
{
    return self->below ? dt_list_result (self->below) : self->failure ? self->failure : self->page;
}

void dt_list_close (dt_list_t **self_p)
{
    dt_list_t *self = *self_p;
    if (self) {
        dt_list_close (&self->below);
        client_places_deinit (&self->mounts);
        dt_result_free (&self->page);
        dt_result_free (&self->failure);
        dt_buffer_deinit (&self->path);
        dt_buffer_deinit (&self->start);
        dt_buffer_deinit (&self->name);
        dt_buffer_deinit (&self->groups);
        dt_buffer_deinit (&self->key_mounts);
        dt_buffer_deinit (&self->bounds);
        dt_buffer_deinit (&self->moment);
        free (self);
        *self_p = NULL;
    }
}
