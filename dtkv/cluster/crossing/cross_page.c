#include "dtkv/cluster/crossing/cross_page.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_moment.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol.h"

// A directory that the walk is in.
typedef struct s_level {
    struct s_level *above;       // Owned: the one that has its mount point; or NULL.
    cross_directory_t directory; // The path points into `above`, or into the request.
    bool is_item;                // The page shows the mount point,
    msgpack_slice_t node;        // which is this, except with KEYS_ONLY.
    dt_buffer_t page, list;      // From its verdict. The following fields point into them.
    msgpack_cursor_t items, mounts;
    uint32_t left;           // Of the items.
    msgpack_slice_t next;    // Where its page has ended; empty if nothing follows.
    cross_directory_t mount; // The next mount point. Its group is 0 if there is none.
} s_level_t;

struct cross_page {
    const dtkv_request_t *request;
    bool counts;
    bool is_full;       // More follows the page.
    dt_buffer_t moment; // Of the groups that have answered, if the list asks for a new one.
    s_level_t *level;   // Owned: the lowest.
    uint32_t mounts;    // How many the walk has come to.
    uint64_t counted;   // Without being listed.
    dt_buffer_t groups; // A run of the groups that have answered, one for each mounted directory,
    uint32_t answers;   // and their number.
    dt_buffer_t last;   // The whole path after which the listing continues; or empty.
    dt_buffer_t path;   // Scratch.
    dt_buffer_t reply;
    dtkv_page_t page; // In the reply.
};

static void s_write_bytes (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
}

static msgpack_slice_t s_join (dt_buffer_t *path, msgpack_slice_t top, msgpack_slice_t name)
{
    dtkv_buffer_set (path, top.data, top.bytes);
    dt_buffer_append (path, ".", top.bytes > 0);
    dt_buffer_append (path, name.data, name.bytes);
    return dtkv_slice_of (path);
}

static msgpack_slice_t s_relative (msgpack_slice_t path, size_t top_bytes)
{
    const size_t skip = top_bytes + (top_bytes > 0);
    return path.bytes > skip ? (msgpack_slice_t){path.data + skip, path.bytes - skip}
                             : (msgpack_slice_t){0};
}

static int s_compare (msgpack_slice_t one, msgpack_slice_t other)
{
    return dtkv_path_compare (one.data, one.bytes, other.data, other.bytes);
}

// --- levels ----------------------------------------------------------------------------------------

static void s_next_mount (s_level_t *level)
{
    level->mount.path = msgpack_cursor_bytes (&level->mounts);
    level->mount.group = (uint32_t) msgpack_cursor_uint_max (&level->mounts, UINT32_MAX);
}

static bool s_makes_moment (const cross_page_t *self)
{
    return self->request->list.wants_moment && self->request->list.moment.bytes == 0;
}

static int s_enter (cross_page_t *self, bool is_item, msgpack_slice_t node)
{
    s_level_t *above = self->level;
    if (self->mounts++ == DTKV_CROSS_PAGE_MOUNTS_MAX) {
        self->is_full = true;
        return is_item && !s_makes_moment (self) ? DTKV_SUCCESS : DTKV_MOUNT_POINT;
    }
    self->level = dt_malloc (sizeof *self->level);
    *self->level =
        (s_level_t){.above = above, .directory = above->mount, .is_item = is_item, .node = node};
    s_next_mount (above);
    return DT_ERR_AGAIN;
}

static void s_leave (cross_page_t *self)
{
    s_level_t *level = self->level;
    self->level = level->above;
    dt_buffer_deinit (&level->page);
    dt_buffer_deinit (&level->list);
    free (level);
}

// A page is [ [ [ name, node ? ] ... ], next or nil, count ].
static void s_open (cross_page_t *self, msgpack_slice_t page, msgpack_slice_t mounts)
{
    s_level_t *level = self->level;
    dtkv_buffer_set (&level->page, page.data, page.bytes);
    dtkv_buffer_set (&level->list, mounts.data, mounts.bytes);
    msgpack_cursor_t cursor = dtkv_cursor_of (level->page.data, level->page.bytes);
    (void) msgpack_cursor_array (&cursor);
    level->items = cursor;
    level->left = msgpack_cursor_array (&level->items);
    msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    if (!msgpack_cursor_take_nil (&cursor)) {
        level->next = msgpack_cursor_bytes (&cursor);
    }
    self->counted += self->counts ? msgpack_cursor_uint (&cursor) : 0;
    level->mounts = dtkv_cursor_of (level->list.data, level->list.bytes);
    s_next_mount (level);
}

// --- the walk --------------------------------------------------------------------------------------

// False if the item does not fit.
static bool s_add (cross_page_t *self, msgpack_slice_t path, msgpack_slice_t node)
{
    const size_t before = self->reply.bytes;
    msgpack_write_array (&self->reply, node.bytes > 0 ? 2 : 1);
    s_write_bytes (&self->reply, s_relative (path, self->request->path.bytes));
    dt_buffer_append (&self->reply, node.data, node.bytes);
    if (!dtkv_page_keep (&self->page, before)) {
        return false;
    }
    dtkv_buffer_set (&self->last, path.data, path.bytes);
    return true;
}

// A node is [ flags, value, meta ? ]. A mount point gets the flags and the metadata of its directory.
static msgpack_slice_t s_describe (msgpack_slice_t mount, msgpack_slice_t directory,
                                   dt_buffer_t *out)
{
    if (mount.bytes == 0) {
        return mount;
    }
    msgpack_cursor_t own = dtkv_cursor_of (mount.data, mount.bytes);
    msgpack_cursor_t found = dtkv_cursor_of (directory.data, directory.bytes);
    (void) msgpack_cursor_array (&own);
    dt_buffer_clear (out);
    msgpack_write_array (out, msgpack_cursor_array (&found));
    msgpack_write_uint (out, msgpack_cursor_uint (&own) | msgpack_cursor_uint (&found));
    s_write_bytes (out, msgpack_cursor_bytes (&own));
    msgpack_cursor_skip (&found, 0);
    dt_buffer_append (out, found.place, msgpack_cursor_left (&found));
    return dtkv_slice_of (out);
}

static bool s_continues_in (const cross_page_t *self, msgpack_slice_t top)
{
    return dtkv_path_is_below (self->last.data, self->last.bytes, top.data, top.bytes);
}

// The page is full. A new moment still needs an index from each directory that follows.
static int s_walk_rest (cross_page_t *self)
{
    self->is_full = true;
    while (self->level && self->level->mount.group == 0) {
        s_leave (self);
    }
    return self->level && s_makes_moment (self) ? s_enter (self, false, (msgpack_slice_t){0})
                                                : DTKV_SUCCESS;
}

static int s_walk (cross_page_t *self)
{
    for (s_level_t *level; (level = self->level);) {
        const bool has_mount = level->mount.group != 0;
        if (has_mount && (self->counts || s_continues_in (self, level->mount.path))) {
            return s_enter (self, false, (msgpack_slice_t){0});
        }
        if (level->left == 0 && level->next.bytes == 0) {
            s_leave (self);
            continue;
        }
        if (level->left == 0) { // With DIRECTORIES_ONLY, the group has looked beyond its last item.
            const msgpack_slice_t next = s_join (&self->path, level->directory.path, level->next);
            if (s_compare (next, dtkv_slice_of (&self->last)) > 0) {
                dtkv_buffer_set (&self->last, next.data, next.bytes);
            }
            break;
        }
        if (!dtkv_page_has_room (&self->page)) {
            break;
        }
        level->left--;
        const bool has_node = msgpack_cursor_array (&level->items) > 1;
        const msgpack_slice_t path =
            s_join (&self->path, level->directory.path, msgpack_cursor_bytes (&level->items));
        const msgpack_slice_t node = has_node
                                         ? msgpack_cursor_object (&level->items, MSGPACK_DEPTH_MAX)
                                         : (msgpack_slice_t){0};
        const int order = has_mount ? s_compare (path, level->mount.path) : -1;
        if (order >= 0) { // Each mount point must be an item.
            return order == 0 ? s_enter (self, true, node) : DTKV_MOUNT_POINT;
        }
        if (!s_add (self, path, node)) {
            break;
        }
    }
    return self->level ? s_walk_rest (self) : DTKV_SUCCESS;
}

int cross_page_take (cross_page_t *self, const dtkv_verdict_t *verdict)
{
    const s_level_t *level = self->level;
    msgpack_cursor_t cursor = dtkv_cursor_of (verdict->vote.data, verdict->vote.bytes);
    dtkv_vote_t vote;
    if (!dtkv_vote_read (&vote, &cursor)) {
        return DTKV_MOUNT_POINT;
    }
    if (vote.code != DTKV_SUCCESS) { // A client that names a group can replace a mounted directory.
        const bool is_replaced = vote.code == DTKV_NOT_FOUND || vote.code == DTKV_PARENT_NOT_DIR;
        return level->above && is_replaced ? DTKV_MOUNT_POINT : (int) vote.code;
    }
    s_open (self, vote.reply, verdict->list);
    if (s_makes_moment (self)) {
        dtkv_moment_add (&self->moment, vote.group, verdict->index);
    }
    if (self->is_full) {
        return s_walk_rest (self);
    }
    if (level->above) {
        msgpack_write_uint (&self->groups, vote.group);
        self->answers++;
    }
    if (level->is_item && !s_add (self, level->directory.path,
                                  s_describe (level->node, verdict->findings, &self->path))) {
        return s_walk_rest (self);
    }
    return s_walk (self);
}

cross_directory_t cross_page_wanted (const cross_page_t *self, dt_buffer_t *body)
{
    const msgpack_slice_t path = self->level->directory.path;
    const msgpack_slice_t moment = self->request->list.moment;
    dt_assert (self->is_full || dtkv_page_has_room (&self->page));
    msgpack_write_array (body, moment.bytes > 0 ? 7 : 5);
    s_write_bytes (body, path);
    msgpack_write_uint (body, self->request->flags);
    msgpack_write_uint (body, self->is_full ? 1 : self->page.items_max - self->page.count);
    msgpack_write_uint (body,
                        dtkv_most (dtkv_left (self->page.bytes_max, cross_page_bytes (self)), 1));
    if (self->last.bytes > path.bytes && s_continues_in (self, path)) {
        s_write_bytes (body, s_relative (dtkv_slice_of (&self->last), path.bytes));
    } else {
        msgpack_write_nil (body);
    }
    if (moment.bytes > 0) {
        msgpack_write_nil (body);
        s_write_bytes (body, moment);
    }
    return self->level->directory;
}

// --- the whole -------------------------------------------------------------------------------------

size_t cross_page_bytes (const cross_page_t *self)
{
    return self->reply.bytes - self->page.start;
}

msgpack_slice_t cross_page_finish (cross_page_t *self)
{
    dt_buffer_t *reply = &self->reply;
    dtkv_page_close (&self->page);
    if (self->is_full) {
        s_write_bytes (reply, s_relative (dtkv_slice_of (&self->last), self->request->path.bytes));
    } else {
        msgpack_write_nil (reply);
    }
    msgpack_write_uint (reply, self->page.count + self->counted);
    msgpack_write_uint (reply, 0);
    msgpack_write_array (reply, self->answers);
    dt_buffer_append (reply, self->groups.data, self->groups.bytes);
    if (self->request->list.wants_moment) {
        s_write_bytes (reply, s_makes_moment (self) ? dtkv_slice_of (&self->moment)
                                                    : self->request->list.moment);
    }
    return dtkv_slice_of (reply);
}

cross_page_t *cross_page_new (const dtkv_request_t *request, uint32_t home)
{
    const msgpack_slice_t top = {request->path.data, request->path.bytes};
    cross_page_t *self = dt_zalloc (1, sizeof *self);
    self->request = request;
    self->counts = request->flags & PROTOCOL_FLAG_COUNT_ONLY;
    self->level = dt_zalloc (1, sizeof *self->level);
    self->level->directory = (cross_directory_t){home, top};
    if (request->after.bytes > 0 && !self->counts) {
        (void) s_join (&self->last, top, request->after);
    }
    msgpack_write_array (&self->reply, request->list.wants_moment ? 6 : 5);
    dtkv_page_open (&self->page, &self->reply, request->items_max, request->bytes_max);
    return self;
}

void cross_page_destroy (cross_page_t **self_p)
{
    cross_page_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        while (self->level) {
            s_leave (self);
        }
        dt_buffer_deinit (&self->groups);
        dt_buffer_deinit (&self->moment);
        dt_buffer_deinit (&self->last);
        dt_buffer_deinit (&self->path);
        dt_buffer_deinit (&self->reply);
        free (self);
    }
}
