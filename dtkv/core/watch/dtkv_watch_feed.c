#include "dtkv/core/watch/dtkv_watch_feed.h"

#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "dtkv/core/tree/dtkv_pack.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum {
    ANSWER_BYTES = 256 * 1024, // An answer ends once it has this many bytes,
    ANSWER_ITEMS = 2048,       // or this many keys and directories.
    ITEM_COPY_BYTES = 2048,    // Packing this much of a value that is left out counts as an item.
};

// --- initial state -------------------------------------------------------------------------------

typedef struct {
    dt_buffer_t *items; // The answer so far.
    uint32_t count;     // The keys and directories in it.
    size_t bytes_max;   // Where the window of the current stream ends in it.
    dt_buffer_t image;  // Reused.
} s_answer_t;

static bool s_has_room (const s_answer_t *self)
{
    return self->count < ANSWER_ITEMS && self->items->bytes < ANSWER_BYTES &&
           self->items->bytes < self->bytes_max;
}

static void s_add_item (s_answer_t *self, const dtkv_watch_page_t *page, msgpack_slice_t path,
                        const dtkv_node_t *node)
{
    self->count++;
    msgpack_write_bin (self->items, path.data, (uint32_t) path.bytes);
    if (page->has_values) {
        dtkv_reply_node (self->items, node, PROTOCOL_FLAG_META);
        return;
    }
    dt_buffer_clear (&self->image);
    dtkv_reply_node (&self->image, node, PROTOCOL_FLAG_META);
    dtkv_image_write (self->items, self->image.data, self->image.bytes, false, true);
    self->count += (uint32_t) (self->image.bytes / ITEM_COPY_BYTES);
}

// Whether a path relative to the directory begins with a name of the range.
static bool s_is_in (const dtkv_range_t *range, const uint8_t *path, size_t bytes)
{
    const uint8_t *dot = memchr (path, '.', bytes);
    return dtkv_range_has (range, path, dot ? (size_t) (dot - path) : bytes);
}

// Add what is below the watched directory. True: there is no more.
static bool s_read_below (s_answer_t *self, const dtkv_watch_page_t *page,
                          const dtkv_directory_t *directory)
{
    const size_t top = page->path.bytes;
    const size_t skip = top ? top + 1 : 0;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, directory, page->path.data, top);
    if (page->cursor.bytes > top) {
        dtkv_walk_seek (&walk, page->cursor.data + skip, page->cursor.bytes - skip);
    } else if (page->is_ranged) {
        dtkv_walk_from (&walk, page->range.from.data, page->range.from.bytes);
    }
    bool is_last = false;
    while (!is_last && s_has_room (self)) {
        if (page->depth < 2) {
            walk.entered = NULL; // Children of children are too deep.
        }
        const dtkv_node_t *node = dtkv_walk_next (&walk);
        is_last = !node || (page->is_ranged &&
                            !s_is_in (&page->range, walk.path.data + skip, walk.path.bytes - skip));
        if (!is_last) {
            s_add_item (self, page, (msgpack_slice_t){walk.path.data, walk.path.bytes}, node);
        }
    }
    dtkv_walk_deinit (&walk);
    return is_last;
}

static void s_read_page (s_answer_t *self, dtkv_watch_page_t *page, const dtkv_tree_t *tree)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, page->path.data, page->path.bytes);
    page->is_read = true;
    page->from = self->items->bytes;
    if (node && !page->has_begun && !page->is_ranged) {
        s_add_item (self, page, page->path, node);
    }
    page->is_last = !node || !dtkv_node_is_directory (node) || page->depth == 0 ||
                    s_read_below (self, page, dtkv_node_directory (node));
    page->to = self->items->bytes;
}

// A page that is not the last one leaves no room, so the later pages of its stream stay unread.
static void s_answer (dtkv_watch_query_t *query, const dtkv_tree_t *tree)
{
    s_answer_t answer = {.items = &query->items};
    for (uint32_t i = 0; i < query->count; i++) {
        dtkv_watch_page_t *page = &query->pages[i];
        if (i == 0 || page->stream != page[-1].stream) {
            answer.bytes_max = query->items.bytes + page->room_bytes;
        }
        if (s_has_room (&answer)) {
            s_read_page (&answer, page, tree);
        }
    }
    dt_buffer_deinit (&answer.image);
}

// --- blocks --------------------------------------------------------------------------------------

static void s_add_access (dtkv_watch_block_t *block, const dtkv_access_t *access)
{
    block->access = dt_malloc (sizeof *block->access);
    dtkv_access_copy (block->access, access);
    block->bytes += sizeof *access;
}

static void s_add_switches (dtkv_watch_block_t *block, const dtkv_switches_t *switches)
{
    block->switches = dt_zalloc (1, sizeof *block->switches);
    for (uint32_t i = 0; i < switches->count; i++) {
        dtkv_switch_t moved = switches->items[i];
        moved.mounts.bytes = 0; // Only a diff needs them.
        dtkv_switches_add (block->switches, &moved, 0);
        block->bytes += sizeof *switches->items + switches->items[i].path_bytes +
                        switches->items[i].enclaves.bytes;
    }
    dt_buffer_append (&block->switches->skips, switches->skips.data, switches->skips.bytes);
    block->bytes += switches->skips.bytes;
}

static void s_add_arrival (dtkv_watch_block_t *block, const dtkv_tree_t *tree)
{
    block->group = tree->group_id;
    if (tree->migration->arrival.attempt != 0) {
        dt_buffer_append (&block->arriving, tree->hidden.path.data, tree->hidden.path.bytes);
        block->has_arrived_whole = tree->migration->arrival.is_complete;
    }
}

// Returns a digest of the holds that are in doubt.
static uint64_t s_add_settled (dtkv_watch_block_t *block, const dtkv_holds_t *holds)
{
    uint64_t digest = 0;
    block->settled = block->applied;
    const dtkv_hold_t *hold;
    for (size_t at = 0; holds->granted + holds->waiting > 0 && (hold = dtkv_holds_at (holds, at));
         at++) {
        if (hold->state == DTKV_HOLD_DOUBTFUL) {
            digest += dt_hash64 (&hold->ticket, sizeof hold->ticket, 0);
        } else if (hold->state != DTKV_HOLD_DECIDED && hold->ticket <= block->settled) {
            block->settled = hold->ticket - 1;
        }
    }
    return digest;
}

static void s_add_doubts (dtkv_watch_block_t *block, const dtkv_holds_t *holds)
{
    dt_buffer_t paths = {0};
    const dtkv_hold_t *hold;
    for (size_t at = 0; (hold = dtkv_holds_at (holds, at)); at++) {
        if (hold->state == DTKV_HOLD_DOUBTFUL) {
            dt_buffer_clear (&paths);
            dtkv_hold_write_paths (hold, &paths);
            dtkv_tie_add (&block->doubts, (dtkv_tie_member_t){.ticket = hold->ticket,
                                                              .paths = {paths.data, paths.bytes}});
        }
    }
    dt_buffer_deinit (&paths);
    block->has_new_doubts = true;
    block->bytes += block->doubts.bytes;
}

dtkv_watch_block_t *dtkv_watch_feed_next (dtkv_watch_feed_t *self, const dtkv_store_t *store,
                                          dtkv_watch_query_t *query)
{
    const dtkv_history_t *history = dtkv_store_history (store);
    const dtkv_access_t *access = dtkv_store_access (store);
    const dtkv_mounts_t *mounts = &dtkv_store_tree (store)->mounts;
    const dtkv_switches_t *switches = dtkv_store_switches (store);
    const uint64_t applied = dtkv_store_applied_index (store);
    const uint64_t switch_index = switches->count ? switches->items[switches->count - 1].index : 0;
    const bool has_new_rules =
        access != self->access || access->built_from != self->access_built_from;
    const uint64_t aged_index = dtkv_store_aged_index (store, self->aged_index);
    if (self->has_begun && !query && !has_new_rules && applied == self->applied &&
        aged_index == self->aged_index && !dtkv_history_is_past (history, &self->history)) {
        return NULL;
    }
    dtkv_watch_block_t *block = dt_zalloc (1, sizeof *block);
    block->is_first = !self->has_begun;
    block->applied = applied;
    block->rules_index = dtkv_store_rules_index (store);
    block->aged_index = aged_index;
    block->limits = *dtkv_store_limits (store);
    s_add_arrival (block, dtkv_store_tree (store));
    dtkv_history_cut (history, &self->history, &block->changes);
    block->bytes = sizeof *block + block->changes.bytes;
    if (history->gaps != self->gaps) {
        block->gap = dt_zalloc (1, sizeof *block->gap);
        if (history->gaps == self->gaps + 1) { // Several together count as the whole tree.
            dtkv_gap_copy (block->gap, &history->gap);
        }
    }
    if (has_new_rules) {
        s_add_access (block, access);
    }
    dtkv_mounts_write_since (mounts, self->mounts_version, &block->mounts);
    block->bytes += block->mounts.bytes;
    if (switch_index != self->switch_index || switches->skips.bytes != self->skips_bytes) {
        s_add_switches (block, switches);
    }
    const dt_buffer_t *erasures = &dtkv_store_tree (store)->erasures;
    const uint64_t erasure_index = dtkv_store_tree (store)->erasure_index;
    if (erasure_index != self->erasure_index) {
        dt_buffer_append (&block->erasures, erasures->data, erasures->bytes);
        block->bytes += erasures->bytes;
    }
    const uint64_t doubts_digest = s_add_settled (block, &dtkv_store_tree (store)->cross->holds);
    if (doubts_digest != self->doubts_digest) {
        s_add_doubts (block, &dtkv_store_tree (store)->cross->holds);
    }
    if (query) {
        s_answer (query, dtkv_store_tree (store));
        block->answer = query;
        block->bytes += query->items.bytes;
    }
    *self = (dtkv_watch_feed_t){
        .has_begun = true,
        .applied = applied,
        .aged_index = aged_index,
        .history = self->history,
        .gaps = history->gaps,
        .access = access,
        .access_built_from = access->built_from,
        .mounts_version = mounts->version,
        .switch_index = switch_index,
        .skips_bytes = switches->skips.bytes,
        .doubts_digest = doubts_digest,
        .erasure_index = erasure_index,
    };
    return block;
}
