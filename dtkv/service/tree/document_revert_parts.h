// document_revert_parts - the state of a revert, and what its files do with it. Private to them.
//
// The differences pass through document_revert_undo.c, document_revert_lost.c and document_revert_types.c, and
// become changes in document_revert.c. A prefix is the path of a directory with a final dot, and empty for the root.

#ifndef DOCUMENT_REVERT_PARTS_H
#define DOCUMENT_REVERT_PARTS_H

#include <jansson.h>

#include "dtkv/service/tree/document_diff.h"
#include "dtkv/service/tree/document_period.h"
#include "dtkv/service/tree/document_revert.h"

// A revert does not change the nodes that have one of these flags.
enum { DOCUMENT_REVERT_STAYS = DT_NODE_TOPIC | DT_NODE_LOCK | DT_NODE_TEMPORARY };

// Some paths, of which the first few are named. Start with all zero.
typedef struct {
    size_t count;
    dt_buffer_t names;
} document_skipped_t;

// One path that goes back. It owns its bytes.
typedef struct {
    dt_bytes_t path;
    dt_state_t
        present; // It has a value only with `keeps_values`, for a rule, or for a `%types` key.
    dt_state_t earlier;
    uint64_t modify_index; // Of the present node,
    uint64_t hash;         // and of its value.
} document_revert_change_t;

// What the writes to undo have done. The maps are owned, and their states are for document_revert_unpack.
typedef struct {
    json_t *states; // In which they left each path that they changed.
    json_t *
        moves; // For each path that they moved: an array of its new path, and the state that it had.
    size_t cost;     // The memory of both.
    uint64_t end_ms; // When the last of them was complete.
    bool is_whole;   // No change is missing, even if some kept versions are gone.
    bool is_kept;    // The path keeps versions.
} document_revert_undo_t;

// Each json_t is an owned map, or NULL while it is empty.
struct document_revert {
    service_caller_t *caller;
    document_revert_options_t options;
    dt_patch_t patch;  // Has a precondition if the changes are to be sent as a patch.
    bool spans_groups; // That precondition is `digest`, because the subtree has mount points.
    uint64_t digest;
    document_period_t period; // Whose writes are taken back. Only that of an undo has an end.
    document_revert_undo_t undo;
    size_t seen, seen_bytes; // The differences that were read, and their paths and values.
    size_t write_bytes;      // The least that taking them back must write.
    document_revert_change_t *changes;
    size_t count, capacity;
    size_t steps;        // conditions and operations of the transaction
    bool is_kept;        // The changes come from kept versions.
    bool keeps_versions; // The path does, even if the changes come from the history.
    dt_bytes_t top;      // All changes are at or below this path.
    json_t *created;     // The directories among the changes that did not exist before.
    json_t *sources;     // The paths to which an undo moves keys back.
    json_t *mounts;      // The present mount points below the path, once they are needed.
    bool knows_mounts;
    json_t *markers; // The removed markers of `once`, which come back.

    document_skipped_t changed; // What later writes have put in the way of an undo.
    uint64_t changed_index;     // Of the last of those; or 0.

    // What stays as it is.
    document_skipped_t revoked; // Principals whose credentials do not come back.
    document_skipped_t rotated; // And those that keep their present ones instead.
    bool skips_rules;           // Access rules, quotas or etcd's users differ, and stay.
    document_skipped_t left;    // Locks and temporary nodes.
    document_skipped_t topics;  // Topics and consumers that differ.
    document_skipped_t mounted; // Directories that did not exist then, and are mount points now.
    document_skipped_t irreversible; // Keys that have become mount points, and former mount points.
    document_reach_t reach;          // The mounted subtrees whose past is not known.
    document_skipped_t newcomers;    // Keys that go, and may have been moved out of those.
    dt_buffer_t mount;               // The prefix of the last mount point that the diff has shown.
    json_t *skipped; // The paths of all the above. Those of the first two have their present flags.
    document_skipped_t obstacles; // Those of them that keep a permanent node from coming back.
    document_skipped_t lost;      // Keys without the needed version.
    size_t lost_bytes;            // Of their paths.
    json_t *lost_paths;           // Those keys. True if what is below one stays too.
    json_t *lost_parents;         // The prefixes above them. True if one must stay for their sake.
    json_t *untyped;              // The prefixes whose `%types` are lost.

    // For merging types.
    json_t *kinds; // The dt_diff_kind_t of each path that goes back.
    // The prefixes to merge: true if the write changed their types, and null if they are only on the
    // way to a key, or the source of a move.
    json_t *directories;
    json_t *children; // For each of those, whether each child that is written exists afterwards.
    json_t *missing;  // Those that the revert creates on the way to a key.
    json_t *moved;    // For each source directory, the types that the move took out of it.
    document_skipped_t recreated; // Keys that come back where the types cannot be read.
    bool needs_no_type;           // The path itself goes back to being a directory, or absent.
    bool has_lost_type;           // The path is a key whose earlier type is no longer kept.
};

// Free the bytes of a change.
void document_revert_change_free (document_revert_change_t *change);

// Make a difference a change, unless it has to stay.
void document_revert_add (document_revert_t *self, const dt_diff_item_t *item);

// Something stays at a path, so the directories that were created above it must stay too.
void document_revert_keep_parents (document_revert_t *self, dt_bytes_t path);

// Find the period of an undo, and what its writes have done.
int document_revert_undo_read (document_revert_t *self);

// The result points into the argument.
dt_state_t document_revert_unpack (const json_t *state);

// Whether the period may have changed a path that differs; and whether a later write has changed it again.
bool document_revert_undo_concerns (const document_revert_t *self, const dt_diff_item_t *item);
bool document_revert_undo_is_newer (const document_revert_t *self, const dt_diff_item_t *item);

// Take one difference, in path order, and say whether the undo goes on with it.
bool document_revert_undo_takes (document_revert_t *self, const dt_diff_item_t *item);

// After all differences: refuse if later writes are in the way.
int document_revert_undo_check (const document_revert_t *self);

// Refuse an undo if a later write has renamed one of its paths, or a directory above one.
int document_revert_renames_check (const document_revert_t *revert);

// Add the paths outside an undo to which its period has moved keys, as far as the caller may read them.
void document_revert_renames_find_outside (const document_revert_t *revert,
                                           document_skipped_t *outside);

// Whether a path is that of a principal or a role.
bool document_revert_is_rule (dt_bytes_t path);

// Take what must not come back out of the change of a rule. Returns false if nothing is left of it.
bool document_revert_rules_edit (document_revert_t *self, document_revert_change_t *change);

// Refuse if the access rules would no longer be in force.
int document_revert_rules_check (const document_revert_t *self);

// Before the write: the `once` markers of the writes that it takes back, as a map that the caller frees.
// After the write: make them match no transaction. Both only note what they cannot do.
json_t *document_revert_markers_find (const document_revert_t *revert);
void document_revert_markers_void (const document_revert_t *revert, json_t *markers);

// Whether a difference is the removal of such a marker; and add it to a map if it has not expired.
bool document_revert_is_removed_marker (const dt_diff_item_t *item);
void document_revert_markers_note (json_t **removed, const dt_diff_item_t *item);

// After the write: bring back the markers that were removed. This only notes what it cannot do.
void document_revert_markers_restore (document_revert_t *revert);

// Make a patch fail if the subtree changes from now on. The last two are for document_send_patch,
// and may both be NULL.
int document_census (service_caller_t *caller, dt_bytes_t path, dt_patch_t *patch, bool *has_mounts,
                     uint64_t *digest);

// Note a difference if its version is gone. `user` is the revert.
document_diff_fn document_revert_note_lost;

// After that: refuse if there was one, unless the user has asked to skip those.
int document_revert_check_lost (const document_revert_t *self);

// Whether a path is lost, or is below a lost path that is not a directory now.
bool document_revert_is_lost (const document_revert_t *self, dt_bytes_t path);

// Whether a difference must not be taken back: its path is lost, it would remove a directory that has a
// lost key, or it is a part of lost types.
bool document_revert_skips_lost (document_revert_t *self, const dt_diff_item_t *item);

// Take one difference, in path order, and add it unless it is a `%types` key that has to be merged.
void document_revert_types_note (document_revert_t *self, const dt_diff_item_t *item);

// Have the type of `source` merged into its directory. The write to undo moved it to `target`.
int document_revert_types_move_back (document_revert_t *revert, dt_bytes_t source,
                                     dt_bytes_t target);

// Add the merged `%types` keys, which may be outside the path. Refuses as document_revert_lists_check does.
int document_revert_types_finish (document_revert_t *self);

// What a revert does to one directory.
typedef struct {
    dt_bytes_t prefix;
    json_t *children;  // For each segment that is written, whether it exists afterwards; or NULL.
    bool is_known;     // It existed at the target index, and `was_list` could be read.
    bool was_list;     // At the target index.
    bool is_list;      // Now.
    bool will_be_list; // After the revert.
} document_revert_directory_t;

// Refuse unless the directory ends up with the kind that it had, and as a valid list if it is one.
// A list that is not valid now may still have its values changed.
int document_revert_lists_check (service_caller_t *caller,
                                 const document_revert_directory_t *directory);

// Add the creation of the source of each node that the undo removes, after all differences and before
// the merged types. Refuses if a source is in use or cannot be read.
int document_revert_moves_restore (document_revert_t *self);

void document_skipped_add (document_skipped_t *self, dt_bytes_t path);

// Append the names, which are separated by commas.
void document_skipped_print (const document_skipped_t *self, dt_buffer_t *text);

// Note the reason and the names. Returns false if there are none.
bool document_skipped_say (const document_skipped_t *self, service_caller_t *caller,
                           const char *reason);

// Refuse if a subtree is left out, and a key that the revert discards may have come from there.
int document_revert_check_newcomers (const document_revert_t *self);

// Refuse if something that stays keeps a permanent node from coming back.
int document_revert_check_obstacles (document_revert_t *self);

// Report that the directory above the path is missing.
int document_revert_refuse_orphan (const document_revert_t *self);

// Call this if nothing differs. A path that does not exist is noted, as it may be misspelt. It is a
// failure, DT_NOT_FOUND, if neither its versions nor the past show that it has existed.
int document_revert_check_path (const document_revert_t *self);

// Find the operations of an undo again, for the same period.
int document_revert_plan_again (document_revert_t *self);

// Get the next operation; *place begins at 0. The removals come first, and the deepest of them.
bool document_revert_next_step (const document_revert_t *self, size_t *place,
                                document_step_t *step);

// Report that the revert does not fit one write.
int document_revert_refuse_size (service_caller_t *caller);

// Report that the differences exceed the caller's room.
int document_revert_refuse_room (service_caller_t *caller);

// Report that another write came in between.
int document_revert_refuse_changed (service_caller_t *caller);

#endif // DOCUMENT_REVERT_PARTS_H
