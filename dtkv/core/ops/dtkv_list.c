// list: a page of a directory, or how many nodes there are.

#include <string.h>

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_moment.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "dtkv/core/ops/dtkv_reach.h"
#include "raft/session/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

// A page being written.
typedef struct {
    const dtkv_view_t *view;
    const dtkv_request_t *request;
    dt_buffer_t *reply;
    dtkv_page_t page;
    uint64_t counted; // with COUNT_ONLY, instead of items
    uint64_t looks;   // nodes it may still look at
    dt_buffer_t last; // name of the last node looked at
    bool more;        // there are nodes behind it
    dtkv_moment_t *since; // What differs from the state that it shows.
} s_page_t;

static void s_set_last (s_page_t *self, const uint8_t *name, size_t bytes)
{
    dt_buffer_clear (&self->last);
    dt_buffer_append (&self->last, name, bytes);
}

// Add an item. False: the page is full, and the item is not in it.
static bool s_add (s_page_t *self, const uint8_t *name, size_t bytes, const dtkv_node_t *node)
{
    bool keys_only = self->request->flags & PROTOCOL_FLAG_KEYS_ONLY;
    size_t before = self->reply->bytes;
    if (!dtkv_page_has_room (&self->page) ||
        !dtkv_page_may_fit (&self->page, keys_only ? 0 : node->value_bytes)) {
        self->more = true;
        return false;
    }
    msgpack_write_array (self->reply, keys_only ? 1 : 2);
    msgpack_write_bin (self->reply, name, (uint32_t) bytes);
    if (!keys_only) {
        dtkv_show_node (self->view, node, self->request->flags, self->reply);
    }
    if (!dtkv_page_keep (&self->page, before)) {
        self->more = true;
        return false;
    }
    s_set_last (self, name, bytes);
    return true;
}

// The result of a list in a transaction is replicated, so it can change only with the feature level.
static bool s_is_alone (const dtkv_view_t *view)
{
    return view->pasts != NULL;
}

// To a client, a mount point that leads to a group is a directory.
static bool s_is_directory (const dtkv_view_t *view, const dtkv_node_t *node)
{
    return dtkv_node_is_directory (node) ||
           (dtkv_node_is_mount (node) && *dtkv_node_value (node) != '0' &&
            (s_is_alone (view) || view->tree->has_shares));
}

// How many mount points below a path lead to a group.
static uint64_t s_mounted (const dtkv_view_t *view, const dtkv_path_t *top)
{
    return dtkv_by_path_below (&view->tree->mounts.items, top->data, top->bytes).of[DTKV_MOUNT_LEADS];
}

// How many mounted subtrees a client has to add to a count.
static uint64_t s_uncounted (const dtkv_view_t *view, const dtkv_request_t *request)
{
    const uint32_t counts_all = PROTOCOL_FLAG_COUNT_ONLY | PROTOCOL_FLAG_RECURSIVE;
    if ((request->flags & (counts_all | PROTOCOL_FLAG_MOUNTS_ONLY)) != counts_all ||
        view->tree->mounts.count == 0 || !s_is_alone (view)) {
        return 0;
    }
    return s_mounted (view, &request->path);
}

// Look at a node, and add it if it is of the kind asked for. False: the page ends before it.
static bool s_look (s_page_t *self, const uint8_t *name, size_t bytes, const dtkv_node_t *node)
{
    uint32_t flags = self->request->flags;
    if (!(flags & PROTOCOL_FLAG_DIRECTORIES_ONLY)) {
        if (flags & PROTOCOL_FLAG_COUNT_ONLY) { // of mount points, which are few
            self->counted++;
            return true;
        }
        return s_add (self, name, bytes, node);
    }
    if (self->looks == 0) {
        self->more = true;
        return false;
    }
    self->looks--;
    if (!s_is_directory (self->view, node)) {
        s_set_last (self, name, bytes);
        return true;
    }
    if (flags & PROTOCOL_FLAG_COUNT_ONLY) {
        self->counted++;
        s_set_last (self, name, bytes);
        return true;
    }
    return s_add (self, name, bytes, node);
}

// The same for what was at a path before an event.
static bool s_look_before (s_page_t *self, msgpack_slice_t name, const dtkv_event_t *event)
{
    const uint32_t flags = self->request->flags;
    const uint8_t *image = dtkv_event_before (event);
    const size_t bytes = event->before_bytes, start = self->reply->bytes;
    if (bytes == 0 ||
        ((flags & PROTOCOL_FLAG_DIRECTORIES_ONLY) && !dtkv_image_group (image, bytes) &&
         !(dtkv_image_flags (image, bytes) & DTKV_NODE_DIRECTORY))) {
        return true;
    }
    self->more = !dtkv_page_has_room (&self->page);
    if (!self->more) {
        msgpack_write_array (self->reply, flags & PROTOCOL_FLAG_KEYS_ONLY ? 1 : 2);
        msgpack_write_bin (self->reply, name.data, (uint32_t) name.bytes);
        if (!(flags & PROTOCOL_FLAG_KEYS_ONLY)) {
            dtkv_image_write (self->reply, image, bytes, true, flags & PROTOCOL_FLAG_META);
        }
        self->more = !dtkv_page_keep (&self->page, start);
    }
    if (!self->more) {
        s_set_last (self, name.data, name.bytes);
    }
    return !self->more;
}

// Look at the changed paths up to a node, and at the node unless it is one of them. A NULL node comes after
// all paths. False: the page has ended.
static bool s_visit (s_page_t *self, const uint8_t *name, size_t bytes, const dtkv_node_t *node)
{
    dtkv_moment_t *since = self->since;
    const size_t skip = self->request->path.bytes + (self->request->path.bytes > 0);
    while (since->at < since->count) {
        const dtkv_event_t *event = since->events[since->at].event;
        const msgpack_slice_t changed = {event->path + skip, event->path_bytes - skip};
        const int order = node ? dtkv_path_compare (changed.data, changed.bytes, name, bytes) : -1;
        if (order > 0) {
            break;
        }
        since->at = dtkv_events_path_end (since->events, since->count, since->at);
        if (!s_look_before (self, changed, event) || order == 0) {
            return !self->more;
        }
    }
    return !node || s_look (self, name, bytes, node);
}

static void s_fill_children (s_page_t *self, const dtkv_directory_t *directory)
{
    const dtkv_order_t *children = &directory->children;
    dtkv_position_t position = {0};
    msgpack_slice_t after = self->request->after;
    if (after.bytes && dtkv_order_find (children, after.data, after.bytes, &position)) {
        position = dtkv_order_next (children, position);
    }
    for (const dtkv_node_t *node; (node = dtkv_order_at (children, position));) {
        if (!s_visit (self, dtkv_node_name (node), node->name_bytes, node)) {
            return;
        }
        position = dtkv_order_next (children, position);
        if (self->request->flags & PROTOCOL_FLAG_DIRECTORIES_ONLY) {
            self->looks -= dtkv_order_skip_plain (children, &position, self->looks);
        }
    }
}

static void s_fill_subtree (s_page_t *self, const dtkv_directory_t *directory)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, directory, NULL, 0);
    if (self->request->after.bytes) {
        dtkv_walk_seek (&walk, self->request->after.data, self->request->after.bytes);
    }
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (!s_visit (self, walk.path.data, walk.path.bytes, node)) {
            break;
        }
        if (self->request->flags & PROTOCOL_FLAG_DIRECTORIES_ONLY) {
            self->looks -= dtkv_walk_skip_plain (&walk, self->looks);
        }
    }
    dtkv_walk_deinit (&walk);
}

// The mount points of the subtree, found without a walk through it.
static void s_fill_mounts (s_page_t *self)
{
    const dtkv_tree_t *tree = self->view->tree;
    const dtkv_request_t *request = self->request;
    const dtkv_path_t *top = &request->path;
    uint32_t skip = top->bytes ? top->bytes + 1 : 0;
    const dt_ranked_t *mounts = &tree->mounts.items;
    const size_t end = dtkv_by_path_end (mounts, top->data, top->bytes);
    dt_buffer_t from = {0};
    dt_buffer_append (&from, top->data, top->bytes);
    dt_buffer_append (&from, ".", top->bytes > 0);
    dt_buffer_append (&from, request->after.data, request->after.bytes);
    size_t i = dtkv_by_path_through (mounts, from.data, from.bytes, NULL);
    dt_buffer_deinit (&from);
    const uint32_t counts_all = PROTOCOL_FLAG_COUNT_ONLY | PROTOCOL_FLAG_RECURSIVE;
    if ((request->flags & (counts_all | PROTOCOL_FLAG_DIRECTORIES_ONLY)) == counts_all) {
        self->counted += request->flags & PROTOCOL_FLAG_KEYS_ONLY
                             ? dt_ranked_range (mounts, i, end).of[DTKV_MOUNT_LEADS]
                             : end - i;
        return;
    }
    for (; i < end; i++) {
        const dtkv_mount_t *mount = dt_ranked_at (mounts, i);
        const uint8_t *name = mount->path + skip;
        uint32_t bytes = mount->path_bytes - skip;
        const uint8_t *dot = memchr (name, '.', bytes);
        if (dot && !(request->flags & PROTOCOL_FLAG_RECURSIVE)) {
            i = dtkv_by_path_end (mounts, mount->path, (size_t) (dot - mount->path)) - 1;
            continue;
        }
        // A name alone would not show that the mount point leads nowhere.
        if (mount->group == 0 && (request->flags & PROTOCOL_FLAG_KEYS_ONLY)) {
            continue;
        }
        if (!s_look (self, name, bytes, dtkv_tree_find (tree, mount->path, mount->path_bytes))) {
            return;
        }
    }
}

static void s_page (const dtkv_view_t *view, const dtkv_request_t *request,
                    const dtkv_directory_t *directory, dtkv_moment_t *since, dt_buffer_t *reply)
{
    s_page_t page = {
        .view = view, .request = request, .reply = reply, .looks = view->limits->list_items_max};
    page.since = since;
    dtkv_page_open (&page.page, reply, request->items_max, request->bytes_max);
    if (request->flags & PROTOCOL_FLAG_MOUNTS_ONLY) {
        s_fill_mounts (&page);
    } else if (request->flags & PROTOCOL_FLAG_RECURSIVE) {
        s_fill_subtree (&page, directory);
    } else {
        s_fill_children (&page, directory);
    }
    if (!page.more) {
        (void) s_visit (&page, NULL, 0, NULL);
    }
    dtkv_page_close (&page.page);
    if (page.more) {
        msgpack_write_bin (reply, page.last.data, (uint32_t) page.last.bytes);
    } else {
        msgpack_write_nil (reply);
    }
    msgpack_write_uint (reply, page.page.count + page.counted);
    dt_buffer_deinit (&page.last);
    const uint64_t visits = view->limits->list_items_max - page.looks + page.page.count;
    raft_pacer_charge (view->tree->pacer, visits * DTKV_COST_VISIT_NS);
}

static void s_count (const dtkv_request_t *request, const dtkv_directory_t *directory,
                     dt_buffer_t *reply)
{
    msgpack_write_array (reply, 0);
    msgpack_write_nil (reply);
    msgpack_write_uint (reply, request->flags & PROTOCOL_FLAG_RECURSIVE
                                   ? directory->descendants
                                   : directory->children.nodes);
}

// What follows is [ nil, moment ], or after `across` only the moment. As above, nothing is an error.
static void s_decode_moment (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    const uint32_t elements = request->list.crosses_mounts ? 1 : 2;
    msgpack_cursor_t ahead = decoder->cursor;
    if (decoder->left < elements || (elements == 2 && !msgpack_cursor_take_nil (&ahead)) ||
        (request->flags & (PROTOCOL_FLAG_COUNT_ONLY | PROTOCOL_FLAG_MOUNTS_ONLY))) {
        return;
    }
    msgpack_slice_t moment = {0};
    if (msgpack_cursor_has_bytes (&ahead)) {
        moment = msgpack_cursor_bytes (&ahead);
    } else {
        (void) msgpack_cursor_uint_max (&ahead, 0);
    }
    if (ahead.rc == 0) {
        request->list.wants_moment = true;
        request->list.moment = moment;
        decoder->cursor = ahead;
        decoder->left -= elements;
    }
}

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->flags = dtkv_decoder_flags (decoder);
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    request->bytes_max = dtkv_decoder_page (decoder, decoder->limits->list_bytes_max);
    if (dtkv_decoder_more (decoder)) {
        dtkv_path_t after;
        request->after = msgpack_cursor_bytes (&decoder->cursor);
        if (dtkv_path_parse (&after, request->after.data, request->after.bytes, decoder->limits) ||
            (after.depth > 1 && !(request->flags & PROTOCOL_FLAG_RECURSIVE))) {
            dtkv_decoder_refuse (decoder, DTKV_INVALID_CURSOR);
        }
    }
    // Released nodes pass over this element in their logs, so nothing in its place may be an error.
    msgpack_cursor_t ahead = decoder->cursor;
    if (decoder->left > 0 && msgpack_cursor_bool (&ahead) &&
        dtkv_reach_lists_subtree (PROTOCOL_LIST, request->flags)) {
        request->list.crosses_mounts = true;
        decoder->cursor = ahead;
        decoder->left--;
    }
    s_decode_moment (request, decoder);
    if (request->flags & (PROTOCOL_FLAG_KEYS_ONLY | PROTOCOL_FLAG_COUNT_ONLY)) {
        request->rights = PROTOCOL_RIGHT_LIST;
    }
}

// The directory that a list shows, which is empty if it has gone since. Returns 0, or why there is none.
static int s_find (const dtkv_view_t *view, const dtkv_request_t *request,
                   const dtkv_event_t *change, const dtkv_directory_t **directory)
{
    static const dtkv_directory_t none;
    const dtkv_node_t *node = dtkv_tree_find (view->tree, request->path.data, request->path.bytes);
    *directory = node && dtkv_node_is_directory (node) ? dtkv_node_directory (node) : &none;
    if (change ? change->before_bytes == 0 : !node) {
        return DTKV_NOT_FOUND;
    }
    const uint32_t flags =
        change ? dtkv_image_flags (dtkv_event_before (change), change->before_bytes) : node->flags;
    return flags & DTKV_NODE_DIRECTORY ? 0 : DTKV_PARENT_NOT_DIR;
}

static void s_write_moment (const dtkv_view_t *view, msgpack_slice_t given, dt_buffer_t *reply)
{
    dt_buffer_t now = {0};
    dtkv_moment_add (&now, view->tree->group_id, view->applied_index);
    const msgpack_slice_t moment = given.bytes > 0 ? given : dtkv_slice_of (&now);
    msgpack_write_bin (reply, moment.data, (uint32_t) moment.bytes);
    dt_buffer_deinit (&now);
}

static int s_list (const dtkv_view_t *view, const dtkv_request_t *request, dtkv_moment_t *since,
                   dt_buffer_t *reply)
{
    const dtkv_directory_t *directory;
    uint32_t flags = request->flags;
    const int code = s_find (view, request, since->itself, &directory);
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    const uint64_t uncounted = s_uncounted (view, request);
    const bool crosses = request->list.crosses_mounts && s_is_alone (view);
    const bool has_moment = request->list.wants_moment && s_is_alone (view);
    if (crosses && s_mounted (view, &request->path) > 0) {
        return dtkv_answer_nil (reply, DTKV_MOUNT_POINT);
    }
    const uint32_t elements = has_moment ? 6 : crosses ? 5 : uncounted ? 4 : 3;
    msgpack_write_array (reply, elements);
    // How many directories or mount points there are nobody keeps: they are counted.
    if ((flags & PROTOCOL_FLAG_COUNT_ONLY) &&
        !(flags & (PROTOCOL_FLAG_DIRECTORIES_ONLY | PROTOCOL_FLAG_MOUNTS_ONLY))) {
        s_count (request, directory, reply);
    } else {
        s_page (view, request, directory, since, reply);
    }
    if (elements > 3) {
        msgpack_write_uint (reply, uncounted);
    }
    if (elements > 4) {
        msgpack_write_array (reply, 0); // No other group has a part in it.
    }
    if (has_moment) {
        s_write_moment (view, request->list.moment, reply);
    }
    return DTKV_SUCCESS;
}

int dtkv_list (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    dtkv_moment_t since = {0};
    int code = request->list.moment.bytes > 0 && s_is_alone (view)
                   ? dtkv_moment_init (&since, view, request)
                   : 0;
    code = code ? dtkv_answer_nil (reply, code) : s_list (view, request, &since, reply);
    dtkv_moment_deinit (&since);
    return code;
}

// By how many keys it may look at.
static uint64_t s_estimate (const dtkv_context_t *context, const dtkv_request_t *request)
{
    const uint32_t flags = request->flags;
    const dtkv_directory_t *directory =
        dtkv_find_directory (context->tree, request->path.data, request->path.bytes);
    if (!directory) {
        return 0;
    }
    if (flags & PROTOCOL_FLAG_MOUNTS_ONLY) {
        return (uint64_t) context->tree->mounts.count * DTKV_COST_LISTED_NS;
    }
    const uint64_t keys =
        flags & PROTOCOL_FLAG_RECURSIVE ? directory->descendants : directory->children.nodes;
    const uint64_t most = flags & PROTOCOL_FLAG_DIRECTORIES_ONLY ? context->limits->list_items_max
                          : flags & PROTOCOL_FLAG_COUNT_ONLY     ? 0
                                                                 : request->items_max;
    return dtkv_least (keys, most) * DTKV_COST_LISTED_NS;
}

DTKV_READ (list, 1, s_decode, .traits = DTKV_OPEN_ENDED, .estimate = s_estimate);
