// document_revert_types - makes revert treat a key's type as a part of that key, and keep lists whole.
//
// One `%types` key describes a whole directory. If only some keys of the directory go back, it must
// be merged name by name. This is a filter between the differences and the plan of a revert.

#ifndef DOCUMENT_REVERT_TYPES_H
#define DOCUMENT_REVERT_TYPES_H

#include <jansson.h>

#include "dtkv/service/tree/document_revert_lost.h"
#include "dtkv/service/tree/document_types.h"

// Set the first seven members, and leave the rest zero.
typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    uint64_t index;
    bool is_undo;
    document_diff_fn *each; // Gets the differences to take back.
    void *user;
    const document_revert_lost_t *lost; // These keys keep their types.
    json_t *changes;                    // The dt_diff_kind_t of each path that goes back.
    // Those to merge, with a final dot: true if the write changed their types, and null if they
    // are only on the way to a key, or the source of a move.
    json_t *directories;
    json_t *children;   // For each of those, whether each child that is written exists afterwards.
    json_t *missing;    // Those that the revert creates on the way to a key.
    json_t *moved;      // For each source directory, the types that the move took out of it.
    bool needs_no_type; // The path itself goes back to being a directory, or absent.
    bool has_lost_type; // The path is a key whose earlier type is no longer kept.
} document_revert_types_t;

// Put a value, which is consumed, into a map with any bytes as names. *map may be NULL.
void document_revert_map_set (json_t **map, dt_bytes_t name, json_t *value);

// Take one difference, in path order. `user` is the filter.
document_diff_fn document_revert_types_note;

// Pass on the creation of `item`, which the write to undo moved to `target`. If `is_outermost`, its
// directory does not come back with it, so its type is merged there.
int document_revert_types_move_back (document_revert_types_t *self, const dt_diff_item_t *item,
                                     dt_bytes_t target, bool is_outermost);

// Pass on the merged `%types` keys, which may be outside the path. Refuses as
// document_revert_lists_check does.
int document_revert_types_finish (document_revert_types_t *self);

// Forget the differences. The filter can then be used again.
void document_revert_types_clear (document_revert_types_t *self);

#endif // DOCUMENT_REVERT_TYPES_H
