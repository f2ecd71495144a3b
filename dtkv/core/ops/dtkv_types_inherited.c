// Decides whether a move takes a secret mark along that its path only inherits.

#include <string.h>

#include "base/dt_planted.h"
#include "dtkv/core/ops/dtkv_types_private.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_helpers.h"

// The children of a list that a move looks at for a mark. It is a part of the state machine.
enum { LENDERS_MAX = 8 };

// Whether a path has the mark, or a directory above it whose path is longer than `top_bytes`.
static bool s_is_covered (dtkv_types_t *self, const dt_buffer_t *whole, size_t top_bytes)
{
    dtkv_path_t path;
    if (dtkv_path_parse (&path, whole->data, whole->bytes, &DTKV_LIMITS_WIDEST) != 0) {
        return false;
    }
    protocol_traits_t traits = dtkv_types_traits_in (
        self, path.data, path.parent_bytes, dtkv_path_name (&path), dtkv_path_name_bytes (&path));
    for (; path.bytes > top_bytes; path = dtkv_path_parent (&path)) {
        dtkv_types_charge (self, path.bytes);
        traits |= dtkv_types_traits_in (self, path.data, path.bytes, PROTOCOL_TYPES_SELF, 1);
    }
    return traits & SECRET;
}

static bool s_is_item (dtkv_types_t *self, const dtkv_path_t *path)
{
    const uint8_t first = *dtkv_path_name (path);
    return first >= '0' && first <= '9' &&
           dtkv_types_directory (self, path->data, path->parent_bytes) &&
           protocol_traits_type (dtkv_types_traits_in (
               self, path->data, path->parent_bytes, PROTOCOL_TYPES_SELF, 1)) == PROTOCOL_TYPE_LIST;
}

// For an item of a list at or above a path: whether the list's first items have the mark at that place.
// A mark is set in all items, so only those that came later lack it.
static bool s_borrows (dtkv_types_t *self, const dtkv_path_t *path, const dtkv_path_t *item)
{
    const size_t bytes = item->parent_bytes;
    const dtkv_directory_t *list = dtkv_types_directory (self, path->data, bytes);
    bool is_secret = false;
    dtkv_walk_t walk;
    dt_buffer_t place = {0};
    dtkv_walk_init (&walk, list, path->data, bytes);
    for (int i = 0; i < LENDERS_MAX && !is_secret && dtkv_walk_next (&walk); i++) {
        walk.entered = NULL;
        dtkv_buffer_set (&place, walk.path.data, walk.path.bytes);
        dt_buffer_append (&place, path->data + item->bytes, path->bytes - item->bytes);
        is_secret = s_is_covered (self, &place, bytes);
    }
    dt_buffer_deinit (&place);
    dtkv_walk_deinit (&walk);
    return is_secret;
}

// Whether a directory at or below `item` holds something that is secret only through other items, and would
// no longer be after a move.
static bool s_borrows_below (dtkv_types_t *self, const dtkv_path_t *from, const dtkv_path_t *to,
                             const dtkv_path_t *item)
{
    const dtkv_directory_t *directory = dtkv_types_directory (self, from->data, from->bytes);
    const bool is_renumbered = item->bytes == from->bytes && s_is_item (self, to) &&
                               to->parent_bytes == from->parent_bytes &&
                               memcmp (to->data, from->data, to->parent_bytes) == 0;
    if (!directory || is_renumbered) {
        return false;
    }
    bool borrows = false;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, directory, from->data, from->bytes);
    while (!borrows && dtkv_walk_next (&walk)) {
        const dtkv_path_t below = {.data = walk.path.data, .bytes = (uint32_t) walk.path.bytes};
        borrows = dtkv_types_is_exhausted (self) ||
                  (s_borrows (self, &below, item) &&
                   !s_is_covered (self, &walk.path, from->parent_bytes));
    }
    dtkv_walk_deinit (&walk);
    return borrows;
}

protocol_traits_t dtkv_types_inherited (dtkv_types_t *self, const dtkv_path_t *from,
                                        const dtkv_path_t *to)
{
    if (!self || !self->carries_marks || dt_planted (DT_PLANTED_MARK_STAYS_BEHIND)) {
        return 0;
    }
    for (dtkv_path_t above = dtkv_path_parent (from);
         !dtkv_path_is_below (to->data, to->bytes, above.data, above.bytes);
         above = dtkv_path_parent (&above)) {
        if (dtkv_types_traits_in (self, above.data, above.bytes, PROTOCOL_TYPES_SELF, 1) & SECRET) {
            return SECRET;
        }
    }
    for (dtkv_path_t item = *from; item.bytes > 0; item = dtkv_path_parent (&item)) {
        if (s_is_item (self, &item) &&
            (s_borrows (self, from, &item) || s_borrows_below (self, from, to, &item))) {
            return SECRET;
        }
    }
    return 0;
}

bool dtkv_types_leaves_secret (dtkv_types_t *self, const dtkv_request_t *move)
{
    return dtkv_types_inherited (self, &move->path, &move->to) != 0;
}
