// Rewrites a request. dtkv_spread_join.c folds the replies.
//
// An operation that removes a mount point changes where the later operations belong. So each route has a
// state, which follows the operations through the branches of the transaction.

#include "dtkv/core/modules/cross/dtkv_spread.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/ops/dtkv_patch.h"
#include "dtkv/core/ops/dtkv_transaction.h"

enum { HEADER_BYTES = 5 };

typedef enum { LIVE, GONE, UNSURE } s_state_t;

typedef struct {
    uint32_t offset; // Of the path in the result.
    uint32_t group;
} s_detour_t;

// An array whose length is filled in when it is closed.
typedef struct {
    dt_buffer_t *out;
    size_t at;
    uint32_t count;
} s_list_t;

typedef struct {
    dtkv_spread_t *spread;
    const uint8_t *request;  // Where its body begins.
    msgpack_slice_t message; // Of a patch.
    msgpack_cursor_t vetoes; // At the next one.
    uint8_t *states;         // An s_state_t for each route.
    dt_buffer_t removed;     // The size_t positions of the routes that some branch has removed.
    uint32_t blocks;         // How many transactions have been begun.
    bool is_possible;
    // Of the bundle that is being written:
    s_list_t pieces;
    s_list_t held;    // The pieces of items that are vetoed.
    dtkv_slot_t slot; // For the next piece.
    dt_buffer_t scratch;
} s_writer_t;

static msgpack_slice_t s_path (const dtkv_path_t *path)
{
    return (msgpack_slice_t){path->data, path->bytes};
}

static void s_write_bytes (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
}

static s_list_t s_open (dt_buffer_t *out)
{
    (void) dt_buffer_reserve (out, HEADER_BYTES);
    out->bytes += HEADER_BYTES;
    return (s_list_t){out, out->bytes - HEADER_BYTES, 0};
}

static void s_close (const s_list_t *list)
{
    (void) msgpack_put_fix_uint32 (list->out->data + list->at, list->count);
    list->out->data[list->at] = 0xdd; // An array with a 32-bit length.
}

static void s_close_as_bin (const s_list_t *list)
{
    (void) msgpack_put_fix_bin (list->out->data + list->at,
                                (uint32_t) (list->out->bytes - list->at - HEADER_BYTES));
}

// --- where paths belong ----------------------------------------------------------------------------

static bool s_is_live (s_writer_t *self, const dtkv_hop_t *hop)
{
    const uint8_t state = self->states[hop - self->spread->table.hops];
    self->is_possible &= state != UNSURE;
    return state == LIVE;
}

// The mount point that leads to a path by now; NULL for the home.
static const dtkv_hop_t *s_hop (s_writer_t *self, msgpack_slice_t path)
{
    const dtkv_hop_t *hop = dtkv_routes_above (&self->spread->table, path);
    while (hop && !s_is_live (self, hop)) {
        hop = hop->above;
    }
    return hop;
}

static uint32_t s_group (const dtkv_spread_t *self, const dtkv_hop_t *hop)
{
    return hop ? hop->group : self->home;
}

static uint32_t s_group_of_parent (s_writer_t *self, const dtkv_path_t *path)
{
    return s_group (self->spread, s_hop (self, (msgpack_slice_t){path->data, path->parent_bytes}));
}

// The next mount point that is still there, from position *at on; or NULL.
static const dtkv_hop_t *s_next_live (s_writer_t *self, size_t *at, size_t end)
{
    self->is_possible &= self->spread->body.bytes <= DTKV_SPREAD_BYTES_MAX;
    while (*at < end && self->spread->body.bytes <= DTKV_SPREAD_BYTES_MAX) {
        const dtkv_hop_t *hop = &self->spread->table.hops[(*at)++];
        if (s_is_live (self, hop)) {
            return hop;
        }
    }
    return NULL;
}

static bool s_reaches (s_writer_t *self, const dtkv_path_t *path, bool is_subtree)
{
    size_t end, at = dtkv_routes_within (&self->spread->table, s_path (path), is_subtree, &end);
    return path->bytes > 0 && s_next_live (self, &at, end);
}

// The operations after this one find no mount point at or below the path.
static void s_cut (s_writer_t *self, const dtkv_path_t *path)
{
    const uint32_t heir = s_group_of_parent (self, path);
    size_t end, at = dtkv_routes_within (&self->spread->table, s_path (path), true, &end);
    const size_t before = self->removed.bytes;
    while (path->bytes > 0 && s_next_live (self, &at, end)) {
        self->states[at - 1] = GONE;
        dt_buffer_append (&self->removed, &(size_t){at - 1}, sizeof (size_t));
    }
    dt_buffer_append (&self->spread->heirs, &heir, self->removed.bytes > before ? sizeof heir : 0);
}

bool dtkv_spread_is_heir (const dtkv_spread_t *self, uint32_t group)
{
    for (size_t at = 0; at < self->heirs.bytes; at += sizeof group) {
        if (memcmp (self->heirs.data + at, &group, sizeof group) == 0) {
            return true;
        }
    }
    return false;
}

static void s_set_removed (s_writer_t *self, size_t from_bytes, s_state_t state)
{
    for (size_t at = from_bytes, route; at < self->removed.bytes; at += sizeof route) {
        memcpy (&route, self->removed.data + at, sizeof route);
        self->states[route] = (uint8_t) state;
    }
}

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_writer_t *self = context;
    dtkv_spread_t *spread = self->spread;
    const msgpack_slice_t path = {place->path.data, place->home_bytes};
    const dtkv_hop_t *hop = s_hop (self, path);
    if (hop != dtkv_routes_above (&spread->table, path)) {
        const s_detour_t detour = {(uint32_t) (path.data - spread->body.data),
                                   s_group (spread, hop)};
        dt_buffer_append (&spread->detours, &detour, sizeof detour);
    }
}

static int s_compare_detours (const void *one, const void *other)
{
    const uint32_t a = ((const s_detour_t *) one)->offset, b = ((const s_detour_t *) other)->offset;
    return (a > b) - (a < b);
}

uint32_t dtkv_spread_group (const dtkv_spread_t *self, msgpack_slice_t path)
{
    const dtkv_hop_t *hop = dtkv_routes_above (&self->table, path);
    if (!hop || self->detours.bytes == 0) {
        return s_group (self, hop);
    }
    const s_detour_t key = {.offset = (uint32_t) (path.data - self->body.data)};
    const s_detour_t *detour = bsearch (&key, self->detours.data, self->detours.bytes / sizeof key,
                                        sizeof key, s_compare_detours);
    return detour ? detour->group : hop->group;
}

// --- operations and pieces -------------------------------------------------------------------------

// Returns where the operation's body begins.
static size_t s_begin (s_list_t *list, uint16_t operation)
{
    list->count++;
    msgpack_write_array (list->out, 2);
    msgpack_write_uint (list->out, operation);
    return list->out->bytes;
}

// Call this when the body of an operation is complete. What is only held may stay where it is mounted.
static void s_end (s_writer_t *self, const s_list_t *list, uint16_t operation, size_t body_at)
{
    const dt_buffer_t *out = list->out;
    dtkv_request_t request;
    if (self->removed.bytes > 0 && out == &self->spread->body &&
        dtkv_request_decode (&request, operation, out->data + body_at, out->bytes - body_at,
                             &DTKV_LIMITS_WIDEST) == 0) {
        dtkv_visit (operation, &request, &DTKV_LIMITS_WIDEST, s_on_place, self);
    }
}

static uint32_t s_add_slot (s_writer_t *self, dtkv_slot_kind_t kind)
{
    self->slot.kind = kind;
    dt_buffer_append (&self->spread->slots, &self->slot, sizeof self->slot);
    return dtkv_spread_slots (self->spread) - 1;
}

static void s_write_remove (s_writer_t *self, dtkv_piece_t piece, msgpack_slice_t path,
                            uint32_t flags, bool is_shown)
{
    s_list_t *list = self->slot.code ? &self->held : &self->pieces;
    const size_t body_at = s_begin (list, PROTOCOL_REMOVE);
    if (self->slot.code == 0) {
        (void) s_add_slot (self, is_shown ? DTKV_SLOT_SHOWN : DTKV_SLOT_SILENT);
    }
    msgpack_write_array (list->out, 3);
    s_write_bytes (list->out, path);
    dtkv_piece_write (&piece, list->out);
    msgpack_write_uint (list->out, is_shown ? flags : flags & ~(uint32_t) PROTOCOL_FLAG_PREVIOUS);
    s_end (self, list, PROTOCOL_REMOVE, body_at);
}

// The reply shows the directory, and not its mount point.
static void s_add_remove (s_writer_t *self, const dtkv_path_t *path, uint32_t flags)
{
    size_t end, at = dtkv_routes_within (&self->spread->table, s_path (path),
                                         flags & PROTOCOL_FLAG_RECURSIVE, &end);
    s_write_remove (self, (dtkv_piece_t){.role = DTKV_PIECE_OUTER}, s_path (path), flags,
                    !s_reaches (self, path, false));
    for (const dtkv_hop_t *hop; (hop = s_next_live (self, &at, end));) {
        s_write_remove (self, (dtkv_piece_t){.role = DTKV_PIECE_MOUNTED}, hop->path, flags,
                        hop->path.bytes == path->bytes);
    }
    if (self->slot.code == 0) {
        s_cut (self, path);
    }
}

static void s_add_topic_removal (s_writer_t *self, const dtkv_request_t *request)
{
    const msgpack_slice_t path = s_path (&request->path);
    dt_buffer_clear (&self->scratch);
    msgpack_write_uint (&self->scratch, request->topic.id);
    s_write_remove (self, (dtkv_piece_t){.role = DTKV_PIECE_OUTER}, path, 0, false);
    s_write_remove (
        self, (dtkv_piece_t){.role = DTKV_PIECE_MOUNTED, .cargo = dtkv_slice_of (&self->scratch)},
        path, 0, true);
    s_cut (self, &request->path);
}

static void s_write_move (s_writer_t *self, const dtkv_request_t *request, msgpack_slice_t from,
                          dtkv_piece_t piece)
{
    dt_buffer_t *out = self->pieces.out;
    const size_t body_at = s_begin (&self->pieces, PROTOCOL_MOVE);
    piece.number =
        s_add_slot (self, piece.role == DTKV_PIECE_ARRIVAL ? DTKV_SLOT_SHOWN : DTKV_SLOT_CARGO);
    msgpack_write_array (out, 4);
    s_write_bytes (out, from);
    s_write_bytes (out, s_path (&request->to));
    dtkv_piece_write (&piece, out);
    msgpack_write_uint (out, request->flags);
    s_end (self, &self->pieces, PROTOCOL_MOVE, body_at);
}

static void s_add_move (s_writer_t *self, const dtkv_request_t *request)
{
    const msgpack_slice_t from = s_path (&request->path);
    const uint32_t first = dtkv_spread_slots (self->spread);
    size_t end, at = dtkv_routes_within (&self->spread->table, from, from.bytes > 0, &end);
    self->spread->renames_in_home |= dtkv_move_is_rename (request) &&
                                     s_group_of_parent (self, &request->path) == self->spread->home;
    s_write_move (self, request, from, (dtkv_piece_t){.role = DTKV_PIECE_OUTER});
    for (const dtkv_hop_t *hop; (hop = s_next_live (self, &at, end));) {
        s_write_move (self, request, hop->path, (dtkv_piece_t){.role = DTKV_PIECE_MOUNTED});
    }
    s_cut (self, &request->path);
    dt_buffer_clear (&self->scratch);
    for (uint32_t slot = first; slot < dtkv_spread_slots (self->spread); slot++) {
        const msgpack_slice_t cargo = dtkv_spread_found (self->spread, slot);
        dt_buffer_append (&self->scratch, cargo.data, cargo.bytes);
    }
    s_write_move (
        self, request, from,
        (dtkv_piece_t){.role = DTKV_PIECE_ARRIVAL, .cargo = dtkv_slice_of (&self->scratch)});
}

// --- batches ---------------------------------------------------------------------------------------

// The next item of a batch, and whether it reaches a mount point.
static bool s_next_item (s_writer_t *self, dtkv_request_t *items, dtkv_path_t *path)
{
    return dtkv_request_item (items, path, NULL, &DTKV_LIMITS_WIDEST) == 0 &&
           s_reaches (self, path, items->flags & PROTOCOL_FLAG_RECURSIVE);
}

// Items that reach no mount point. The failure of a transaction does not say which item of a batch has
// caused it, so those of an atomic batch become single removes.
static void s_add_items (s_writer_t *self, msgpack_slice_t items, uint32_t count, uint32_t flags)
{
    const bool is_atomic = flags & PROTOCOL_FLAG_ATOMIC;
    const uint16_t operation = is_atomic ? PROTOCOL_REMOVE : PROTOCOL_BATCH_REMOVE;
    dt_buffer_t *out = self->pieces.out;
    const size_t body_at = s_begin (&self->pieces, operation);
    (void) s_add_slot (self, is_atomic ? DTKV_SLOT_SHOWN : DTKV_SLOT_RUN);
    msgpack_write_array (out, 2);
    if (!is_atomic) {
        msgpack_write_array (out, count);
    }
    dt_buffer_append (out, items.data, items.bytes);
    msgpack_write_uint (out, flags);
    s_end (self, &self->pieces, operation, body_at);
}

// The code of the veto for the item at an offset; 0 if it has none.
static uint32_t s_take_veto (s_writer_t *self, uint32_t offset)
{
    uint32_t found = 0;
    for (msgpack_cursor_t next = self->vetoes; found == 0 && msgpack_cursor_left (&next) > 0;) {
        const uint64_t vetoed = msgpack_cursor_uint (&next);
        const uint32_t code = (uint32_t) msgpack_cursor_uint_max (&next, DTKV_RESULT_COUNT - 1);
        if (next.rc != 0 || vetoed > offset) {
            break;
        }
        self->vetoes = next;
        found = vetoed == offset ? code : 0;
    }
    return found;
}

static void s_add_batch (s_writer_t *self, dtkv_request_t items)
{
    const bool is_atomic = items.flags & PROTOCOL_FLAG_ATOMIC;
    self->spread->may_veto |= !is_atomic;
    for (uint32_t at = 0, count; at < items.item_count; at += count) {
        const uint8_t *start = items.items.place;
        dtkv_path_t path;
        self->slot = (dtkv_slot_t){.item = at};
        count = 1;
        if (s_next_item (self, &items, &path)) {
            self->slot.offset = is_atomic ? 0 : (uint32_t) (start - self->request);
            self->slot.code = s_take_veto (self, (uint32_t) (start - self->request));
            if (self->slot.code != 0) {
                (void) s_add_slot (self, DTKV_SLOT_VETOED);
            }
            s_add_remove (self, &path, items.flags);
            continue;
        }
        for (dtkv_request_t next = items;
             !is_atomic && at + count < items.item_count && !s_next_item (self, &next, &path);) {
            items.items = next.items;
            count++;
        }
        s_add_items (self, (msgpack_slice_t){start, (size_t) (items.items.place - start)}, count,
                     items.flags);
    }
}

// --- patches ---------------------------------------------------------------------------------------

typedef struct {
    s_writer_t *writer;
    const dtkv_request_t *request;
    bool *is_told; // Whether a piece for a route has had the message. The last is for the path.
    msgpack_slice_t top; // The path of the open piece,
    s_list_t items;      // and its items. `out` is NULL if none is open.
    const dtkv_hop_t *hop;
} s_patching_t;

static void s_close_patch (s_patching_t *self)
{
    if (self->items.out) {
        s_close (&self->items);
    }
    self->items.out = NULL;
}

// `hop` is NULL for the group of the patch's own path.
static void s_open_patch (s_patching_t *self, dtkv_piece_role_t role, const dtkv_hop_t *hop)
{
    s_writer_t *writer = self->writer;
    const dtkv_routes_t *table = &writer->spread->table;
    dt_buffer_t *out = writer->pieces.out;
    bool *is_told = &self->is_told[hop ? (size_t) (hop - table->hops) : table->count];
    const bool is_digest = role == DTKV_PIECE_DIGEST;
    s_close_patch (self);
    self->hop = hop;
    self->top = hop ? hop->path : s_path (&self->request->path);
    (void) s_begin (&writer->pieces, PROTOCOL_PATCH);
    msgpack_write_array (out, 5);
    s_write_bytes (out, self->top);
    const uint32_t number = s_add_slot (writer, is_digest ? DTKV_SLOT_DIGEST : DTKV_SLOT_SILENT);
    dtkv_piece_write (&(dtkv_piece_t){.role = role, .number = number}, out);
    s_write_bytes (out, *is_told ? (msgpack_slice_t){0} : writer->message);
    *is_told = true;
    if (is_digest) {
        msgpack_write_uint (out, 0);
    } else {
        msgpack_write_nil (out);
    }
    self->items = s_open (out);
}

static void s_write_item (s_patching_t *self, const dtkv_patch_item_t *item, msgpack_slice_t path)
{
    const size_t skip = dtkv_least (self->top.bytes + (self->top.bytes > 0), path.bytes);
    dt_buffer_t *out = self->items.out;
    self->items.count++;
    msgpack_write_array (out, item->action == PROTOCOL_PATCH_PUT ? 3 : 2);
    msgpack_write_uint (out, item->action);
    s_write_bytes (out,
                   path.bytes > 0 ? (msgpack_slice_t){path.data + skip, path.bytes - skip} : path);
    if (item->action == PROTOCOL_PATCH_PUT) {
        s_write_bytes (out, item->value);
    }
}

// The mount point below the patch's own path that leads to a path; or NULL.
static const dtkv_hop_t *s_hop_below (s_patching_t *self, msgpack_slice_t path)
{
    const dtkv_hop_t *hop = s_hop (self->writer, path);
    return hop && hop->path.bytes > self->request->path.bytes ? hop : NULL;
}

static void s_add_item (s_patching_t *self, const dtkv_patch_item_t *item, msgpack_slice_t whole)
{
    s_writer_t *writer = self->writer;
    const bool is_subtree = item->action == PROTOCOL_PATCH_REMOVE_TREE;
    dtkv_path_t path;
    const bool is_below = item->name.bytes > 0 && dtkv_path_parse (&path, whole.data, whole.bytes,
                                                                   &DTKV_LIMITS_WIDEST) == 0;
    if (!is_below || item->action < PROTOCOL_PATCH_REMOVE ||
        !s_reaches (writer, &path, is_subtree)) {
        const dtkv_hop_t *hop = is_below ? s_hop_below (self, whole) : NULL;
        if (!self->items.out || hop != self->hop) {
            s_open_patch (self, DTKV_PIECE_ITEMS, hop);
        }
        s_write_item (self, item, whole);
        return;
    }
    s_open_patch (self, DTKV_PIECE_OUTER,
                  s_hop_below (self, (msgpack_slice_t){path.data, path.parent_bytes}));
    s_write_item (self, item, whole);
    size_t end, at = dtkv_routes_within (&writer->spread->table, whole, is_subtree, &end);
    for (const dtkv_hop_t *hop; (hop = s_next_live (writer, &at, end));) {
        s_open_patch (self, DTKV_PIECE_MOUNTED, hop);
        s_write_item (self, item, hop->path);
    }
    s_close_patch (self);
    s_cut (writer, &path);
}

static void s_add_patch (s_writer_t *self, const dtkv_request_t *request)
{
    const dtkv_routes_t *table = &self->spread->table;
    s_patching_t patching = {self, request, .is_told = dt_zalloc (table->count + 1, sizeof (bool))};
    self->is_possible &= request->patch.has_digest || !request->patch.is_conditional;
    if (request->patch.has_digest) {
        self->spread->digest = request->patch.digest;
        s_open_patch (&patching, DTKV_PIECE_DIGEST, NULL);
        size_t end;
        for (size_t at = dtkv_routes_within (table, s_path (&request->path), true, &end); at < end;
             at++) {
            if (table->hops[at].path.bytes > request->path.bytes) {
                s_open_patch (&patching, DTKV_PIECE_DIGEST, &table->hops[at]);
            }
        }
        s_close_patch (&patching);
    }
    dtkv_request_t items = *request;
    for (self->slot.item = 0; self->slot.item < request->item_count; self->slot.item++) {
        const dtkv_patch_item_t item = dtkv_patch_next (&items, &self->scratch);
        s_add_item (&patching, &item, dtkv_slice_of (&self->scratch));
    }
    s_close_patch (&patching);
    free (patching.is_told);
}

// --- lists -----------------------------------------------------------------------------------------

// `after` is a whole path, or empty.
static void s_write_list (s_writer_t *self, const dtkv_request_t *request, msgpack_slice_t top,
                          msgpack_slice_t after)
{
    dt_buffer_t *out = self->pieces.out;
    const size_t skip = top.bytes + (top.bytes > 0);
    const bool continues =
        after.bytes > skip && dtkv_path_is_below (after.data, after.bytes, top.data, top.bytes);
    const size_t body_at = s_begin (&self->pieces, PROTOCOL_LIST);
    (void) s_add_slot (self, DTKV_SLOT_PAGE);
    msgpack_write_array (out, continues ? 5 : 4);
    s_write_bytes (out, top);
    msgpack_write_uint (out, request->flags);
    msgpack_write_uint (out, request->items_max);
    msgpack_write_uint (out, request->bytes_max);
    if (continues) {
        s_write_bytes (out, (msgpack_slice_t){after.data + skip, after.bytes - skip});
    }
    s_end (self, &self->pieces, PROTOCOL_LIST, body_at);
}

// A count of directories comes in pages, which cannot be cut at a common path.
static void s_add_list (s_writer_t *self, const dtkv_request_t *request)
{
    const msgpack_slice_t top = s_path (&request->path);
    const bool counts = request->flags & PROTOCOL_FLAG_COUNT_ONLY;
    self->is_possible &= !counts || !(request->flags & PROTOCOL_FLAG_DIRECTORIES_ONLY);
    dt_buffer_clear (&self->scratch);
    if (request->after.bytes > 0 && !counts) {
        dt_buffer_append (&self->scratch, top.data, top.bytes);
        dt_buffer_append (&self->scratch, ".", top.bytes > 0);
        dt_buffer_append (&self->scratch, request->after.data, request->after.bytes);
    }
    const msgpack_slice_t after = dtkv_slice_of (&self->scratch);
    s_write_list (self, request, top, after);
    size_t end, at = dtkv_routes_within (&self->spread->table, top, true, &end);
    for (const dtkv_hop_t *hop; (hop = s_next_live (self, &at, end));) {
        const msgpack_slice_t path = hop->path;
        if (path.bytes > top.bytes &&
            (dtkv_path_compare (after.data, after.bytes, path.data, path.bytes) < 0 ||
             dtkv_path_is_below (after.data, after.bytes, path.data, path.bytes))) {
            self->slot.item = (uint32_t) at;
            s_write_list (self, request, path, after);
        }
    }
}

static bool s_has_mount_inside (s_writer_t *self, msgpack_slice_t top)
{
    size_t end, at = dtkv_routes_within (&self->spread->table, top, true, &end);
    const dtkv_hop_t *hop = s_next_live (self, &at, end);
    return hop && (hop->path.bytes > top.bytes || s_next_live (self, &at, end));
}

// --- the request -----------------------------------------------------------------------------------

static bool s_needs_bundle (s_writer_t *self, uint16_t operation, dtkv_request_t request)
{
    dtkv_path_t path;
    switch (operation) {
    case PROTOCOL_REMOVE:
        return s_reaches (self, &request.path, request.flags & PROTOCOL_FLAG_RECURSIVE);
    case PROTOCOL_TOPIC_REMOVE:
        return s_reaches (self, &request.path, false);
    case PROTOCOL_MOVE:
        return s_reaches (self, &request.path, true) ||
               s_group_of_parent (self, &request.path) !=
                   s_group (self->spread, s_hop (self, s_path (&request.to)));
    case PROTOCOL_BATCH_REMOVE:
        while (request.item_count > 0 && !s_next_item (self, &request, &path)) {
            request.item_count--;
        }
        return request.item_count > 0;
    case PROTOCOL_LIST:
        return dtkv_reach_lists_subtree (operation, request.flags) &&
               s_has_mount_inside (self, s_path (&request.path));
    default:
        return operation == PROTOCOL_PATCH;
    }
}

static void s_add_bundle (s_writer_t *self, s_list_t *list, uint16_t operation,
                          const dtkv_request_t *request)
{
    dtkv_spread_t *spread = self->spread;
    dtkv_bundle_t bundle = {.block = self->blocks++,
                            .first = dtkv_spread_slots (spread),
                            .items = request->item_count,
                            .operation = operation,
                            .is_atomic = request->flags & PROTOCOL_FLAG_ATOMIC};
    dt_buffer_t held = {0};
    (void) s_begin (list, PROTOCOL_TRANSACTION);
    const s_list_t bin = s_open (list->out);
    msgpack_write_array (list->out, 3);
    msgpack_write_array (list->out, 0);
    self->pieces = s_open (list->out);
    self->held = s_open (&held);
    self->slot = (dtkv_slot_t){0};
    if (operation == PROTOCOL_REMOVE) {
        s_add_remove (self, &request->path, request->flags);
    } else if (operation == PROTOCOL_TOPIC_REMOVE) {
        s_add_topic_removal (self, request);
    } else if (operation == PROTOCOL_MOVE) {
        s_add_move (self, request);
    } else if (operation == PROTOCOL_BATCH_REMOVE) {
        s_add_batch (self, *request);
    } else if (operation == PROTOCOL_LIST) {
        bundle.items = (uint32_t) request->items_max;
        bundle.bytes_max = (uint32_t) request->bytes_max;
        bundle.path_bytes = request->path.bytes;
        s_add_list (self, request);
    } else {
        s_add_patch (self, request);
    }
    s_close (&self->pieces);
    s_close (&self->held);
    dt_buffer_append (list->out, held.data, held.bytes);
    dt_buffer_deinit (&held);
    s_close_as_bin (&bin);
    bundle.end = dtkv_spread_slots (spread);
    dt_buffer_append (&spread->bundles, &bundle, sizeof bundle);
}

static void s_add_block (s_writer_t *self, msgpack_cursor_t cursor);

// The request has been decoded, so this recurses only as deep as transactions may be nested.
static void s_add_branch (s_writer_t *self, msgpack_cursor_t cursor, bool branch)
{
    dtkv_limits_t limits = DTKV_LIMITS_WIDEST;
    limits.list_items_max = DTKV_LIMITS_DEFAULT.list_items_max;
    limits.list_bytes_max = DTKV_LIMITS_DEFAULT.list_bytes_max;
    s_list_t list = s_open (&self->spread->body);
    for (uint32_t left = dtkv_transaction_choose (&cursor, branch); left > 0; left--) {
        const dtkv_transaction_item_t item = dtkv_transaction_item (&cursor);
        dtkv_request_t request;
        if (item.operation == PROTOCOL_TRANSACTION) {
            (void) s_begin (&list, PROTOCOL_TRANSACTION);
            const s_list_t bin = s_open (list.out);
            s_add_block (self, dtkv_transaction_inside (&item));
            s_close_as_bin (&bin);
        } else if (dtkv_request_decode (&request, item.operation, item.body.data, item.body.bytes,
                                        &limits) == 0 &&
                   s_needs_bundle (self, item.operation, request)) {
            s_add_bundle (self, &list, item.operation, &request);
        } else {
            const size_t body_at = s_begin (&list, item.operation);
            dt_buffer_append (list.out, item.body.data, item.body.bytes);
            s_end (self, &list, item.operation, body_at);
        }
    }
    s_close (&list);
}

// Conditions are judged before any operation, so they belong where their paths are now.
static void s_add_block (s_writer_t *self, msgpack_cursor_t cursor)
{
    const size_t removed = self->removed.bytes;
    const msgpack_slice_t conditions = msgpack_cursor_object (&cursor, MSGPACK_REQUEST_DEPTH_MAX);
    self->blocks++;
    msgpack_write_array (&self->spread->body, 3);
    dt_buffer_append (&self->spread->body, conditions.data, conditions.bytes);
    s_add_branch (self, cursor, true);
    s_set_removed (self, removed, LIVE);
    s_add_branch (self, cursor, false);
    s_set_removed (self, removed, UNSURE);
}

static void s_add_request (s_writer_t *self, uint16_t operation, msgpack_slice_t body)
{
    dtkv_spread_t *spread = self->spread;
    spread->operation = operation == PROTOCOL_GUARDED ? operation : (uint16_t) PROTOCOL_TRANSACTION;
    if (operation == PROTOCOL_GUARDED) {
        msgpack_cursor_t cursor = dtkv_cursor_of (body.data, body.bytes);
        (void) msgpack_cursor_array (&cursor);
        const msgpack_slice_t guards = msgpack_cursor_object (&cursor, DTKV_INNER_DEPTH);
        msgpack_write_array (&spread->body, 3);
        dt_buffer_append (&spread->body, guards.data, guards.bytes);
        msgpack_write_uint (&spread->body, PROTOCOL_TRANSACTION);
        dtkv_request_unguard (&operation, &body);
    }
    spread->number = operation;
    dtkv_request_t request;
    if (dtkv_request_decode (&request, operation, body.data, body.bytes, &DTKV_LIMITS_WIDEST) !=
        0) {
        self->is_possible = false;
    } else if (operation == PROTOCOL_TRANSACTION) {
        s_add_block (self, request.items);
    } else {
        self->is_possible &= s_needs_bundle (self, operation, request);
        self->blocks++;
        msgpack_write_array (&spread->body, 2);
        msgpack_write_array (&spread->body, 0);
        s_list_t list = s_open (&spread->body);
        if (self->is_possible) {
            s_add_bundle (self, &list, operation, &request);
        }
        s_close (&list);
    }
}

static void s_clear_result (dtkv_spread_t *self)
{
    dtkv_routes_deinit (&self->table);
    dt_buffer_deinit (&self->body);
    dt_buffer_deinit (&self->heirs);
    dt_buffer_deinit (&self->bundles);
    dt_buffer_deinit (&self->slots);
    dt_buffer_deinit (&self->found);
    dt_buffer_deinit (&self->detours);
    self->operation = 0;
    self->renames_in_home = false;
}

bool dtkv_spread_write (dtkv_spread_t *self, uint16_t operation, msgpack_slice_t body)
{
    s_clear_result (self);
    if (!dtkv_routes_init (&self->table, dtkv_slice_of (&self->routes))) {
        return false;
    }
    dtkv_spread_note (self, dtkv_slice_of (&self->findings));
    s_writer_t writer = {.spread = self,
                         .request = body.data,
                         .message = dtkv_patch_message (operation, body.data, body.bytes),
                         .vetoes = dtkv_cursor_of (self->vetoes.data, self->vetoes.bytes),
                         .states = dt_zalloc (self->table.count + 1, 1),
                         .is_possible = true};
    s_add_request (&writer, operation, body);
    free (writer.states);
    dt_buffer_deinit (&writer.removed);
    dt_buffer_deinit (&writer.scratch);
    return writer.is_possible;
}

void dtkv_spread_deinit (dtkv_spread_t *self)
{
    s_clear_result (self);
    dt_buffer_deinit (&self->routes);
    dt_buffer_deinit (&self->findings);
    dt_buffer_deinit (&self->vetoes);
    *self = (dtkv_spread_t){0};
}
