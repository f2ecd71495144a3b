// dtkv_versions - the earlier states of the keys and directories in chosen subtrees (docs/design/history.md).
//
// A "scope" is a subtree that keeps versions. Scopes do not overlap. A "version" is the state that a
// path had before a write. The present state is only in the tree. All of this is stored in rows:
//
//     key                         words                           data
//     S path                      those of dtkv_scope_t
//     V path 0 0 index            DTKV_VERSION_...                the value, or a splice (dtkv_splices.h)
//     W scope-id ~index           DTKV_WRITE_...                  the writer's name, the message
//     W scope-id ~index path 0    DTKV_CHANGE_...                 the path it was moved from or, from level 14 on, to
//     T scope-id ~0               1 in the pass over `%types`     the V key at which trimming continues
//     K scope-id ~index           the last index before a jump to that index
//     C                           the latest stamp
//
// A path is its sort key (dtkv_path.h), and numbers in keys are big-endian. So the versions of a path
// are together, oldest first, and the writes of a scope are together, newest first.
//
// The scopes at and below the path of the tree's hidden subtree are hidden with it: they are in the
// digest and in snapshots, but nothing reads, counts or trims them. They may be incomplete.
//
// A scope may contain mount points. Each mounted group then has a scope of its own, which is a "part" of
// the subtree. Once a scope has been divided, or has had a write that another group decided, the "index"
// in its rows is a stamp (protocol_stamp.h). While a directory leaves or joins a scope, its rows are
// "away": they lie behind a mount point, and are not read.

#ifndef DTKV_VERSIONS_H
#define DTKV_VERSIONS_H

#include "dtkv/core/tree/dtkv_rows.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "transport/protocol/protocol_stamp.h"

// These decide results, so they are a part of the state machine.
enum {
    DTKV_SCOPES_MAX = 256,
    DTKV_SCOPE_PATH_BYTES_MAX = 1024,
    DTKV_VERSIONS_COUNT_MAX = 1000000,
    DTKV_VERSIONS_TYPES_EXTRA = 100, // Added to the count for `%types`, which many keys share.
    DTKV_VERSIONS_WRITE_NODES_MAX = 500000, // A larger removal is refused.
    DTKV_VERSIONS_WRITE_BYTES_MAX = 64 * 1024 * 1024,
    DTKV_VERSIONS_STEP = 1024, // So many versions are trimmed, erased or compared at a time.
};

enum {
    DTKV_VERSION_KIND,
    DTKV_VERSION_SINCE,  // The index of the path's version before this one; 0 if it had none.
    DTKV_VERSION_NUMBER, // One more than that of the version before.
    DTKV_VERSION_WORDS,
};

enum {
    DTKV_WRITE_WALL_MS,
    DTKV_WRITE_CLUSTER_MS, // Signed, because a write that has moved may be older than its group.
    DTKV_WRITE_WRITER,
    DTKV_WRITE_EXTENT, // A dtkv_extent_t.
    DTKV_WRITE_NAME_BYTES,
    DTKV_WRITE_INDEX, // That the writer was told. The word is absent if the key has that index.
    DTKV_WRITE_WORDS_MAX,
};

enum {
    DTKV_CHANGE_KIND,        // Of the state afterwards.
    DTKV_CHANGE_SWEEP_INDEX, // Of a `%types` key: where dtkv_versions_sweep_types continues.
    DTKV_CHANGE_WORDS,
};

enum { DTKV_WRITE_SCOPE_BYTES = 9, DTKV_WRITE_KEY_BYTES = 17 }; // Up to the id, and to the index.

// How many of a write's versions are kept.
typedef enum { DTKV_EXTENT_ALL, DTKV_EXTENT_SOME, DTKV_EXTENT_GAP } dtkv_extent_t;

// The numbers are those of the protocol.
typedef enum {
    DTKV_STATE_ABSENT, // There is nothing, or something that has no versions, such as a lock.
    DTKV_STATE_KEY,
    DTKV_STATE_DIRECTORY,
    DTKV_STATE_ERASED, // A key whose value was erased.
    DTKV_STATE_UNKNOWN,
} dtkv_state_kind_t;

typedef struct {
    uint64_t kind;
    msgpack_slice_t value;
    uint64_t until_index; // If it is erased or unknown: the index of the next state.
} dtkv_state_t;

// A stamp, and the index that users know it by.
typedef struct {
    uint64_t stamp, index;
} dtkv_stamped_t;

enum { DTKV_SCOPE_PLAIN_WORDS = 6, DTKV_SCOPE_WORDS = 12 };

// A copy of a scope's row.
typedef struct {
    uint64_t id;           // The index at which it was created in this group.
    uint64_t count;        // Versions of each path; 0: any number.
    uint64_t keep_ms;      // 0: for ever. If `count` is 0 too, the scope is being deleted.
    uint64_t oldest_index; // No state before this index is known.
    uint64_t versions;
    uint64_t bytes; // Of its V and W rows.

    // The rest of the words are stored only if one of the first two is not 0.
    uint64_t root_bytes;  // Of a part: the length of the path that the user has set; otherwise 0.
    dtkv_stamped_t first; // Where stamps began, or `oldest_index` if that is later. 0: it has none.
    uint64_t split_stamp; // The writes up to it may have changes in other groups.
    uint64_t lost_stamp;  // The latest such write of which all changes here have been trimmed.
    uint64_t
        joined_stamp; // `lost_stamp`, when a part last joined. Those writes may only look whole.

    size_t path_bytes;
    uint8_t path[DTKV_SCOPE_PATH_BYTES_MAX];
} dtkv_scope_t;

// A result of dtkv_versions_bytes. Its path is the start of the path of a scope.
typedef struct {
    uint64_t scope_id; // Of the first scope below the path; 0 if there is no result.
    size_t path_bytes;
    uint64_t sum;
} dtkv_versions_sum_t;

enum { DTKV_VERSIONS_SUMS = 16 };

typedef struct dtkv_versions {
    dtkv_rows_t rows;
    dtkv_rows_t by_index; // Finds the stamp of a write (dtkv_stamps.c). It is derived from `rows`.
    dtkv_rows_t renames;  // Likewise (dtkv_versions_renames.c).
    dtkv_tree_t *tree;    // Borrowed.
    uint64_t due_ms;      // There is nothing to trim before this cluster time.

    // Called before a V or W row of a scope is put or removed, or with an empty key before the scope
    // itself is. It is NULL unless this node is sending a subtree.
    void (*observe) (void *context, const dtkv_scope_t *scope, msgpack_slice_t key, bool removes);
    struct dtkv_versions_export *export; // Owned: the context of that; or NULL.

    // Each key of a batch asks for the sums of the same quotas. They hold until a scope changes.
    dtkv_versions_sum_t sums[DTKV_VERSIONS_SUMS];

    // The paths of the scopes in which a removal may take far more space than it frees, because they have
    // kept a version of a long `%types` key; and a count of such versions. Neither is replicated.
    dtkv_rows_t costly;
    uint64_t costly_versions;

    // These are about the current entry.
    dtkv_rows_t touched;    // The state that each path had before it, under its V key for index 0.
    dtkv_rows_t gaps;       // The paths of the scopes in which it has changed too much.
    dtkv_rows_t moves;      // The source of each move into a scope, under the target's path.
    dtkv_rows_t departures; // The target of each move from a scope, under the source's path.
    uint64_t visits;
    dtkv_stamped_t agreed; // What the groups of a transaction have agreed on; or 0.
} dtkv_versions_t;

// The versions of a tree, which are created at the first call.
dtkv_versions_t *dtkv_versions_of (dtkv_tree_t *tree);
void dtkv_versions_destroy (dtkv_versions_t **self_p);

// These three accept NULL. The bytes are those of the scopes at and below a path.
uint64_t dtkv_versions_digest (const dtkv_versions_t *self);
uint64_t dtkv_versions_memory (const dtkv_versions_t *self);
uint64_t dtkv_versions_bytes (const dtkv_versions_t *self, const uint8_t *path, size_t bytes);

// Whether there are rows that release 0.3.0 does not know. Accepts NULL.
bool dtkv_versions_need_one_tree (const dtkv_versions_t *self);

// As dtkv_rows_restore.
int64_t dtkv_versions_restore (dtkv_tree_t *tree, const uint8_t *data, size_t bytes);

// The first and the next scope at, above or below a path. False if there is none, or `self` is NULL.
bool dtkv_scope_first (const dtkv_versions_t *self, const uint8_t *path, size_t bytes,
                       dtkv_scope_t *scope);
bool dtkv_scope_next (const dtkv_versions_t *self, size_t path_bytes, dtkv_scope_t *scope);

// As dtkv_scope_first, but the scope may be hidden.
bool dtkv_scope_first_stored (const dtkv_versions_t *self, const uint8_t *path, size_t bytes,
                              dtkv_scope_t *scope);

// Whether a path is at, above or below a subtree that is frozen for a move.
bool dtkv_versions_is_frozen (const dtkv_versions_t *self, msgpack_slice_t path);

// Call this when an entry changes what is kept about a path. If that is frozen, the switch then needs
// another page.
void dtkv_versions_disturb (dtkv_versions_t *self, msgpack_slice_t path, uint64_t index);

// Whether a path in a scope is not served by this group.
static inline bool dtkv_versions_is_away (const dtkv_versions_t *self, msgpack_slice_t path)
{
    const dtkv_mounts_t *mounts = &self->tree->mounts;
    return mounts->count > 0 && dtkv_mounts_above (mounts, path.data, path.bytes);
}

// The scopes that count towards DTKV_SCOPES_MAX, which include those that are arriving.
uint32_t dtkv_versions_count_scopes (const dtkv_tree_t *tree);

// The bytes of the scopes that travel whole with the subtree at a path, hidden or not. Accepts NULL.
uint64_t dtkv_versions_whole_bytes (const dtkv_versions_t *self, const dt_buffer_t *path);

// Call this when the subtree at a path has been hidden or revealed. `switch_index` is the source's.
// Accepts NULL.
void dtkv_versions_note_switch (dtkv_versions_t *self, const dt_buffer_t *path,
                                uint64_t switch_index);

// Whether dtkv_scope_first finds a scope.
bool dtkv_versions_overlap (const dtkv_versions_t *self, const dtkv_path_t *path);

static inline bool dtkv_scope_is_on (const dtkv_scope_t *scope)
{
    return scope->count > 0 || scope->keep_ms > 0;
}

static inline bool dtkv_scope_has_stamps (const dtkv_scope_t *scope)
{
    return scope->first.stamp != 0;
}

static inline msgpack_slice_t dtkv_scope_top (const dtkv_scope_t *scope)
{
    return (msgpack_slice_t) {scope->path, scope->path_bytes};
}

// The path for which the user has turned versions on.
static inline msgpack_slice_t dtkv_scope_root (const dtkv_scope_t *scope)
{
    return (msgpack_slice_t) {scope->path,
                              scope->root_bytes ? scope->root_bytes : scope->path_bytes};
}

// Whether a move of the subtree at a path takes only some of the versions that the user has asked for.
static inline bool dtkv_scope_is_divided_by (const dtkv_scope_t *scope, size_t path_bytes)
{
    return scope->path_bytes <= path_bytes && dtkv_scope_root (scope).bytes < path_bytes;
}

// Note that no state before a write is known any more.
void dtkv_scope_lose_before (dtkv_scope_t *scope, dtkv_stamped_t write);

// Write a scope back, or remove it if it is off and empty.
void dtkv_scope_store (dtkv_versions_t *self, const dtkv_scope_t *scope);

// Put and remove a V or W row, and count it in its scope. The row to remove may be NULL.
void dtkv_scope_put (dtkv_versions_t *self, dtkv_scope_t *scope, msgpack_slice_t key,
                     dtkv_row_value_t value);
void dtkv_scope_remove (dtkv_versions_t *self, dtkv_scope_t *scope, const dtkv_row_t *row);

// Make a key in a buffer, and return its contents. With an empty path, the second function makes the
// key of the write itself.
msgpack_slice_t dtkv_version_key (dt_buffer_t *key, msgpack_slice_t path, uint64_t index);
msgpack_slice_t dtkv_write_key (dt_buffer_t *key, const dtkv_scope_t *scope, uint64_t index,
                                msgpack_slice_t path);
msgpack_slice_t dtkv_cursor_key (dt_buffer_t *key, const dtkv_scope_t *scope); // Of its T row.

// The index and the path in the key of a V or W row. The path is made in the buffer.
uint64_t dtkv_versions_row_index (const dtkv_row_t *row);
msgpack_slice_t dtkv_versions_row_path (const dtkv_row_t *row, dt_buffer_t *path);

// The row of a write itself, or NULL; and what is in such a row.
const dtkv_row_t *dtkv_scope_write (const dtkv_versions_t *self, const dtkv_scope_t *scope,
                                    uint64_t stamp);
uint64_t dtkv_write_index (const dtkv_row_t *write);
msgpack_slice_t dtkv_write_text (const dtkv_row_t *write);

static inline size_t dtkv_write_words (uint64_t stamp)
{
    return stamp < PROTOCOL_STAMP_LEAST ? DTKV_WRITE_INDEX : DTKV_WRITE_WORDS_MAX;
}

// The first version at or below `top` that is at a path from an index on, or at a later path. With
// `path` as the top and `is_exact`, only a version of that very path. NULL if there is none.
const dtkv_row_t *dtkv_versions_seek (const dtkv_versions_t *self, size_t top_bytes,
                                      msgpack_slice_t path, uint64_t index, bool is_exact);

// Whether the last segment is `%types`, `%types2` and so on (docs/reference/FORMATS.md).
bool dtkv_versions_is_types (msgpack_slice_t path);

// The state of a node, which may be NULL, and the state in a V row.
dtkv_state_t dtkv_state_of_node (const dtkv_node_t *node);
dtkv_state_t dtkv_state_of_row (const dtkv_row_t *row);
bool dtkv_state_equals (dtkv_state_t one, dtkv_state_t other);

// The state that a path in a scope had once the entry `index` was applied.
dtkv_state_t dtkv_state_at (const dtkv_tree_t *tree, const dtkv_scope_t *scope,
                            msgpack_slice_t path, uint64_t index);

// --- dtkv_versions_record.c ---

// Remember the state of the paths that the entry is changing. The tree has versions.
dtkv_listener_fn dtkv_versions_listen;

// Call this when a node moves. Accepts NULL.
void dtkv_versions_note_move (dtkv_versions_t *self, const dtkv_path_t *from,
                              const dtkv_path_t *to);

// The same if it moves to another group.
void dtkv_versions_note_departure (dtkv_versions_t *self, const dtkv_path_t *from,
                                   const dtkv_path_t *to);

// The versions of a mounted part stay behind in its group, so the entry leaves a gap. Accepts NULL.
void dtkv_versions_note_loss (dtkv_versions_t *self, const dtkv_path_t *path);

// Forget what the entry has touched.
void dtkv_versions_discard (dtkv_versions_t *self);

typedef struct {
    msgpack_slice_t name;
    msgpack_slice_t message;
} dtkv_author_t;

// At the end of an entry that has visits or gaps: make a version of each touched path that is different now.
void dtkv_versions_settle (dtkv_tree_t *tree, const dtkv_change_t *change, uint64_t now_ms,
                           dtkv_author_t author);

// --- dtkv_versions_renames.c ---

// Call this after any row has been added, and before it is removed.
void dtkv_versions_index_rename (dtkv_versions_t *self, const dtkv_row_t *row, bool is_added);

// --- dtkv_versions_skips.c ---

// Note that the indexes between two have not been those of a scope, or of the scopes at and below a path.
// Only the latest far jumps are kept, and only from feature level 11 on.
void dtkv_scope_skip (dtkv_versions_t *self, const dtkv_scope_t *scope, uint64_t last,
                      uint64_t next);
void dtkv_versions_skip (dtkv_tree_t *tree, msgpack_slice_t path, uint64_t last, uint64_t next);

// The same for all scopes after a restore or a revival. The group must go on at feature level 13.
void dtkv_versions_skip_lost (dtkv_tree_t *tree, uint64_t last, uint64_t next);

bool dtkv_scope_has_skipped (const dtkv_versions_t *self, const dtkv_scope_t *scope,
                             uint64_t index);

// The K row after another one, or the first after NULL. The latest comes first.
const dtkv_row_t *dtkv_scope_next_skip (const dtkv_versions_t *self, const dtkv_scope_t *scope,
                                        const dtkv_row_t *skip);

// Remove all but so many of them.
void dtkv_scope_drop_skips (dtkv_versions_t *self, const dtkv_scope_t *scope, uint32_t kept);

// --- dtkv_versions_trim.c ---

// Remove the version that a write has made of a path, or with an empty path a gap. `is_loss`: it is not
// kept anywhere else either.
void dtkv_versions_drop (dtkv_versions_t *self, dtkv_scope_t *scope, msgpack_slice_t path,
                         uint64_t index, bool is_loss);

// Drop the oldest version of a path if it has more than the count allows. False if it has not. This is
// not for `%types` keys.
bool dtkv_versions_trim_path (dtkv_versions_t *self, dtkv_scope_t *scope, msgpack_slice_t path);

// Call this when a `%types` key has got a version; `previous_index` is that of the one before. It looks
// at a few of the versions beyond the count, in rotation, and drops those that no kept change in the
// directory needs. Returns DTKV_CHANGE_SWEEP_INDEX for the new version, and adds its work to *steps.
uint64_t dtkv_versions_sweep_types (dtkv_versions_t *self, dtkv_scope_t *scope,
                                    msgpack_slice_t path, uint64_t previous_index, uint32_t *steps);

// Call this when the count of a scope has changed. Trimming then applies it to all paths.
void dtkv_versions_recount (dtkv_versions_t *self, const dtkv_scope_t *scope);

// Do one step of the trimming that is due.
void dtkv_versions_trim (dtkv_versions_t *self, uint64_t now_ms);

// Lower `due_ms` to the time at which a scope needs trimming, and compute it for all scopes.
void dtkv_versions_schedule (dtkv_versions_t *self, const dtkv_scope_t *scope);
void dtkv_versions_schedule_all (dtkv_versions_t *self);

#endif // DTKV_VERSIONS_H
