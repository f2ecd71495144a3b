// Building a store out of a snapshot stream (format: top of dtkv_record.c).
//
// The stream may be damaged or hostile: every record is judged before it enters the store, nothing
// is allocated for lengths whose bytes have not arrived, and the digest is compared at the end.
//
// A restore that only checks runs the same code, and then drops what it has judged. Whoever adds a rule
// that looks back at an earlier node must make s_is_needed keep that node. The tests' kv_restore
// compares the verdicts of the two modes.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/dtkv_teams_stream.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "dtkv/core/tree/dtkv_node_record.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/session_load.h"

enum { FORESEEN_NODES = 32 }; // How many places in the hash table are fetched at a time.

struct dtkv_restore {
    dtkv_store_t *store; // owned until handed over
    dtkv_header_t header;
    dt_buffer_t pending;        // bytes of a record that is not complete
    dt_buffer_t path;           // of the node read last
    dtkv_directory_t **parents; // owned: parents[d] is where a node of depth d + 1 goes
    uint32_t *parent_bytes;     // owned: length of its path
    dt_buffer_t foreseen_path;  // Scratch space of s_foresee.
    uint32_t *foreseen_bytes;   // Owned. The parent_bytes of foreseen_path.
    uint32_t depth;             // parents known; 0 before the root
    session_load_t load;
    dtkv_teams_loader_t teams;
    size_t module;              // The first one that may have further records.
    bool is_in_modules;         // The nodes and the sessions are over.
    uint64_t offset;            // Bytes of the records that were taken.
    uint64_t dropped_nodes;     // They were judged and freed, and still count in the digest.
    bool is_checking;           // Nobody wants the store.
    bool is_of_store;           // The stream begins with the store's magic number.
    bool is_freeing;            // The store has been replaced by one that sweeps it up.
    bool header_read;
    bool complete; // the end was read and all is well
    int rc;        // sticky
};

// A record reader returns how many bytes it took, 0 if not all of the record is there yet, or an
// error.
typedef int64_t s_take_t;

dtkv_restore_t *dtkv_restore_new (const dtkv_store_options_t *options)
{
    dtkv_restore_t *self = dt_zalloc (1, sizeof *self);
    self->store = dtkv_store_new (options);
    self->load = (session_load_t){.sessions = &self->store->sessions, .header = &self->header};
    self->parents = dt_zalloc (DTKV_DEPTH_CEILING + 1, sizeof self->parents[0]);
    self->parent_bytes = dt_zalloc (DTKV_DEPTH_CEILING + 1, sizeof self->parent_bytes[0]);
    self->foreseen_bytes = dt_zalloc (DTKV_DEPTH_CEILING + 1, sizeof self->foreseen_bytes[0]);
    return self;
}

dtkv_restore_t *dtkv_restore_new_checking (uint64_t hash_seed)
{
    dtkv_restore_t *self = dtkv_restore_new (
        &(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT, .hash_seed = hash_seed});
    self->is_checking = self->load.is_checking = true;
    return self;
}

bool dtkv_restore_free_some (dtkv_restore_t *self)
{
    if (!self->is_freeing) {
        dtkv_store_t *empty = dtkv_store_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
        dtkv_store_retire (empty, &self->store);
        self->store = empty;
        self->is_freeing = true;
    }
    return dtkv_store_sweep (self->store);
}

void dtkv_restore_destroy (dtkv_restore_t **self_p)
{
    dtkv_restore_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    dtkv_store_destroy (&self->store);
    dt_buffer_deinit (&self->pending);
    dt_buffer_deinit (&self->path);
    dt_buffer_deinit (&self->foreseen_path);
    dtkv_teams_loader_deinit (&self->teams);
    free (self->foreseen_bytes);
    free (self->parents);
    free (self->parent_bytes);
    free (self);
}

static dtkv_loading_t s_loading (const dtkv_restore_t *self)
{
    return (dtkv_loading_t){self->store, &self->header, self->is_checking};
}

bool dtkv_restore_heads_fit (const dtkv_header_t *header)
{
    const uint64_t bytes_max = DTKV_SUM (DTKV_SAVING_ORDER, hooks->head_bytes_max, header);
    return header->erasures_bytes <= DTKV_ERASURES_BYTES_MAX && header->remotes_bytes <= bytes_max &&
           header->migration_bytes <= bytes_max - header->remotes_bytes;
}

int dtkv_restore_heads (dtkv_store_t *store, const dtkv_header_t *header, const uint8_t *data)
{
    const dtkv_loading_t loading = {.store = store, .header = header};
    msgpack_slice_t rest = {data, header->remotes_bytes + header->migration_bytes};
    return DTKV_FIRST_OF (DTKV_SAVING_ORDER, hooks->read_head, &loading, &rest);
}

static s_take_t s_take_header (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    self->is_of_store = self->is_of_store || dtkv_record_has_magic (data, bytes);
    if (bytes < DTKV_HEADER_BYTES) {
        return 0;
    }
    const s_take_t preface =
        DTKV_FIRST_OF (DTKV_SAVING_ORDER, hooks->read_preface, self->store, data, bytes);
    if (preface != 0) {
        return preface > (s_take_t) bytes ? 0 : preface;
    }
    int taken = dtkv_record_read_header (data, bytes, &self->header);
    if (taken <= 0) {
        return taken;
    }
    if (self->header.forgotten > self->header.applied_index ||
        self->header.erased > self->header.forgotten || self->header.spared > self->header.forgotten ||
        !dtkv_restore_heads_fit (&self->header)) {
        return DT_ERR_CORRUPT;
    }
    const msgpack_slice_t erasures = {data + taken, self->header.erasures_bytes};
    const size_t whole = (size_t) taken + erasures.bytes + self->header.remotes_bytes + self->header.migration_bytes;
    if (bytes < whole) {
        return 0;
    }
    if (!dtkv_erasures_are_sound (erasures, self->header.applied_index) ||
        dtkv_restore_heads (self->store, &self->header, erasures.data + erasures.bytes) != 0) {
        return DT_ERR_CORRUPT;
    }
    self->store->applied_index = self->header.applied_index;
    self->store->history.floor = self->store->history_start = self->header.applied_index;
    self->store->tree.forgotten = self->header.forgotten;
    self->store->tree.spared = self->header.spared;
    self->store->tree.erased = self->header.erased;
    self->store->tree.erasure_index = self->header.applied_index;
    dt_buffer_append (&self->store->tree.erasures, erasures.data, erasures.bytes);
    self->store->restored_ms = self->header.restored_ms;
    self->store->cluster_time_ms = self->header.cluster_time_ms;
    dtkv_store_agree (self->store, &self->header.agreed);
    self->teams = (dtkv_teams_loader_t){self->store->tree.teams, .index_max = self->header.applied_index};
    self->header_read = true;
    return (s_take_t) whole;
}

static bool s_sound_node (const dtkv_restore_t *self, const dtkv_node_record_t *record)
{
    bool directory = record->flags & DTKV_NODE_DIRECTORY;
    bool root = self->depth == 0;
    return dtkv_record_node_is_sound (record, self->header.applied_index) &&
           root == (record->depth == 0) && (root ? directory : record->depth <= self->depth) &&
           record->depth <= DTKV_DEPTH_CEILING && root == (record->name_bytes == 0) &&
           record->name_bytes <= DTKV_KEY_BYTES_CEILING && root == (record->version == 0) &&
           self->load.count == 0 && !self->is_in_modules;
}

// Names rise within a directory.
static bool s_in_order (const dtkv_directory_t *parent, const uint8_t *name, size_t name_bytes)
{
    const dtkv_order_t *children = &parent->children;
    if (children->nodes == 0) {
        return true;
    }
    const dtkv_node_t *last = dtkv_order_last (children);
    return dtkv_bytes_compare (name, name_bytes, dtkv_node_name (last), last->name_bytes) > 0;
}

static void s_add_root (dtkv_restore_t *self, const dtkv_node_record_t *record)
{
    dtkv_tree_t *tree = &self->store->tree;
    dtkv_record_set_metadata (record, &tree->root->node);
    dtkv_tree_set_child_version (tree, tree->root, NULL, 0, record->child_version,
                                 record->modify_index);
    self->parents[0] = tree->root;
    self->depth = 1;
}

// Whether a node may be the next child of a directory. A mount point says a group, and nothing ends
// with a directory above it. A hidden subtree may be in the middle of an update, and keeps fewer rules.
static bool s_fits (dtkv_directory_t *parent, const dtkv_node_t *node, bool is_hidden)
{
    uint32_t group;
    const bool is_mount = dtkv_node_is_mount (node);
    if (is_mount && !dtkv_mount_read (dtkv_node_value (node), node->value_bytes, &group)) {
        return false;
    }
    if (is_hidden) {
        return dtkv_lock_fits (parent, node);
    }
    return !((is_mount || !dtkv_temporary_may_nest (node)) && dtkv_tree_temporary_above (parent)) &&
           dtkv_lock_is_sound (parent, node);
}

// Whether a later record, or the end, may be judged by this node. It is at self->path, and all nodes
// below it have been read.
static bool s_is_needed (dtkv_restore_t *self, const dtkv_node_t *node)
{
    dtkv_tree_t *tree = &self->store->tree;
    const dt_buffer_t *path = &self->path;
    if (dtkv_node_subtree_nodes (node) > 1 || (node->flags & (DTKV_NODE_LOCK | DTKV_NODE_MOUNT)) ||
        dtkv_path_is_below (path->data, path->bytes, (const uint8_t *) DTKV_ACCESS_PATH,
                            sizeof DTKV_ACCESS_PATH - 1)) {
        return true;
    }
    // One node is enough to show that a session owns nodes, or that nodes are attached.
    const uint64_t owner = dtkv_node_lifetime (node).owner;
    if ((owner && !dtkv_temporaries_owns_at_least (&tree->temporaries, owner, 2)) ||
        (dtkv_node_is_attached (node) && tree->temporaries.attached == 1)) {
        return true;
    }
    return DTKV_FIRST_OF (DTKV_SAVING_ORDER, hooks->needs_node, tree, node, path);
}

// A node of this depth comes next, so the nodes on the path before it are complete from that depth on.
static void s_drop_finished (dtkv_restore_t *self, uint32_t depth)
{
    dtkv_tree_t *tree = &self->store->tree;
    dt_buffer_t *path = &self->path;
    for (uint32_t above = self->depth; above-- >= depth;) {
        if (self->parents[above]->children.nodes == 0) {
            continue;
        }
        dtkv_node_t *node = dtkv_order_last (&self->parents[above]->children);
        path->bytes = self->parent_bytes[above] + (above > 0) + node->name_bytes;
        if (s_is_needed (self, node)) {
            continue;
        }
        const uint64_t digest = dtkv_node_digest (node);
        const bool is_hidden = dtkv_hidden_covers (&tree->hidden, path->data, path->bytes);
        DTKV_CALL (DTKV_SAVING_ORDER, hooks->count_node, tree, node, is_hidden, true);
        dtkv_tree_unlink (tree, node, path->data, path->bytes);
        dtkv_node_destroy (&node);
        tree->digest += digest;
        self->dropped_nodes++;
    }
}

// Only the mount point of a hidden subtree may be above an enclave, and a left area redirects for it.
static bool s_cuts_off_enclave (const dtkv_tree_t *tree, const dt_buffer_t *path)
{
    const dt_buffer_t *hidden = &tree->hidden.path;
    return dtkv_borders_enclose (&tree->mounts, path->data, path->bytes) &&
           (dtkv_bytes_compare (path->data, path->bytes, hidden->data, hidden->bytes) != 0 ||
            !dtkv_mounts_above (&tree->mounts, path->data, path->bytes));
}

static int s_add_node (dtkv_restore_t *self, const dtkv_node_record_t *record, const uint8_t *name)
{
    dtkv_tree_t *tree = &self->store->tree;
    dtkv_directory_t *parent = self->parents[record->depth - 1];
    dt_buffer_t *path = &self->path;
    if (!s_in_order (parent, name, record->name_bytes)) {
        return DT_ERR_CORRUPT;
    }
    if (self->is_checking) {
        s_drop_finished (self, record->depth);
    }
    path->bytes = self->parent_bytes[record->depth - 1];
    if (path->bytes) {
        dt_buffer_append (path, ".", 1);
    }
    dt_buffer_append (path, name, record->name_bytes);
    if (path->bytes > DTKV_KEY_BYTES_CEILING || memchr (name, '.', record->name_bytes)) {
        return DT_ERR_CORRUPT;
    }
    const bool is_hidden = dtkv_hidden_covers (&tree->hidden, path->data, path->bytes);
    dtkv_node_t *node =
        dtkv_record_new_node (record, name, record->name_bytes, name + record->name_bytes);
    if (!s_fits (parent, node, is_hidden) ||
        (dtkv_node_is_mount (node) && s_cuts_off_enclave (tree, path))) {
        dtkv_node_destroy (&node);
        return DT_ERR_CORRUPT;
    }
    dtkv_tree_attach (tree, parent, path->data, path->bytes, node);
    DTKV_CALL (DTKV_SAVING_ORDER, hooks->count_node, tree, node, is_hidden, false);
    dtkv_directory_t *below = dtkv_node_is_directory (node) ? dtkv_node_directory (node) : NULL;
    if (dtkv_node_is_mount (node) &&
        dtkv_bytes_compare (path->data, path->bytes, tree->hidden.path.data,
                            tree->hidden.path.bytes) == 0) {
        dtkv_hidden_open (tree, node);
        below = tree->hidden.top;
    }
    self->depth = record->depth;
    if (below) {
        self->parents[self->depth] = below;
        self->parent_bytes[self->depth++] = (uint32_t) path->bytes;
    }
    return 0;
}

static s_take_t s_take_node (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    dtkv_node_record_t record;
    if (bytes < DTKV_NODE_BYTES) {
        return 0;
    }
    dtkv_record_read_node (data, &record);
    if (!s_sound_node (self, &record)) {
        return DT_ERR_CORRUPT;
    }
    size_t whole = DTKV_NODE_BYTES + (size_t) record.name_bytes + record.value_bytes;
    if (bytes < whole) {
        return 0;
    }
    if (record.depth == 0) {
        s_add_root (self, &record);
    } else {
        int rc = s_add_node (self, &record, data + DTKV_NODE_BYTES);
        if (rc) {
            return rc;
        }
    }
    return (s_take_t) whole;
}

// Who owns nodes is a session.
static bool s_sound_owners (const dtkv_restore_t *self)
{
    const dtkv_temporaries_t *temporaries = &self->store->tree.temporaries;
    for (uint32_t slot = 0; slot < temporaries->owners_capacity; slot++) {
        uint64_t id = temporaries->owners[slot].id;
        if (id && !dtkv_sessions_find (&self->store->sessions, id, 0)) {
            return false;
        }
    }
    return true;
}

static s_take_t s_take_end (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    if (bytes < DTKV_END_BYTES) {
        return 0;
    }
    uint64_t digest;
    int rc = dtkv_record_read_end (data, &digest);
    if (rc) {
        return rc;
    }
    const dtkv_loading_t loading = s_loading (self);
    if (!self->depth || self->load.count != self->header.sessions ||
        self->store->tree.table.nodes + self->dropped_nodes != self->header.nodes ||
        !s_sound_owners (self) || DTKV_FIRST_OF (DTKV_SAVING_ORDER, end_load, &loading) != 0 ||
        digest != dtkv_store_digest (self->store)) {
        return DT_ERR_CORRUPT;
    }
    if (!dt_planted (DT_PLANTED_SNAPSHOT_WITHOUT_RULES)) {
        // A snapshot has no level. If a lower one is told afterwards, the rules are read again.
        self->store->usual.unknown_rights = 0;
        dtkv_store_renew_access (self->store);
        if (self->header.guarded != dtkv_store_is_guarded (self->store)) {
            return DT_ERR_CORRUPT;
        }
    }
    if (self->header.attached != dtkv_store_attaches (self->store)) {
        return DT_ERR_CORRUPT;
    }
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->follow_level, self->store);
    self->complete = true;
    return DTKV_END_BYTES;
}

// The modules' records come in the order of the modules, and the end follows them.
static s_take_t s_take_for_module (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    const dtkv_loading_t loading = s_loading (self);
    self->is_in_modules = true;
    for (; self->module < DTKV_MODULES; self->module++) {
        const dtkv_module_t *module = dtkv_modules[self->module];
        const s_take_t taken = module->load ? module->load (&loading, data, bytes) : DTKV_NOT_MINE;
        if (taken != DTKV_NOT_MINE) {
            return taken;
        }
    }
    if (data[0] == DTKV_RECORD_TEAMS && self->header.required >= DTKV_SNAPSHOT_LEVEL_14) {
        return dtkv_teams_loader_take (&self->teams, data, bytes);
    }
    return data[0] == DTKV_RECORD_END ? s_take_end (self, data, bytes) : DT_ERR_CORRUPT;
}

static s_take_t s_take (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    if (self->complete) {
        return DT_ERR_CORRUPT; // bytes behind the end
    }
    if (!self->header_read) {
        return s_take_header (self, data, bytes);
    }
    if (self->load.replies_left) {
        return session_load_take (&self->load, data, bytes);
    }
    switch (data[0]) {
    case DTKV_RECORD_NODE:
        return s_take_node (self, data, bytes);
    case DTKV_RECORD_SESSION:
        return self->depth && !self->is_in_modules ? session_load_take (&self->load, data, bytes)
                                                   : DT_ERR_CORRUPT;
    default:
        return s_take_for_module (self, data, bytes);
    }
}

// Each node goes to a random place in the hash table, which is rarely in the processor's cache.
// Fetch the places of the next few nodes together. The records have not been judged yet, so this
// only keeps within bounds. Returns the bytes that it has looked at.
static size_t s_foresee (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    dt_buffer_t *path = &self->foreseen_path;
    uint32_t depth = self->depth;
    uint32_t hashes[FORESEEN_NODES];
    size_t count = 0;
    size_t at = 0;
    dt_buffer_clear (path);
    dt_buffer_append (path, self->path.data, self->path.bytes);
    memcpy (self->foreseen_bytes, self->parent_bytes, depth * sizeof self->parent_bytes[0]);
    while (count < FORESEEN_NODES && bytes - at >= DTKV_NODE_BYTES &&
           data[at] == DTKV_RECORD_NODE) {
        dtkv_node_record_t record;
        dtkv_record_read_node (data + at, &record);
        size_t whole = DTKV_NODE_BYTES + (size_t) record.name_bytes + record.value_bytes;
        if (record.depth == 0 || record.depth > depth || record.depth > DTKV_DEPTH_CEILING ||
            whole > bytes - at) {
            break;
        }
        path->bytes = self->foreseen_bytes[record.depth - 1];
        if (path->bytes) {
            dt_buffer_append (path, ".", 1);
        }
        dt_buffer_append (path, data + at + DTKV_NODE_BYTES, record.name_bytes);
        hashes[count++] = dtkv_tree_hash (&self->store->tree, path->data, path->bytes);
        self->foreseen_bytes[record.depth] = (uint32_t) path->bytes;
        depth = record.depth + 1;
        at += whole;
    }
    // The header's count is not trusted: a split takes a few times what these nodes have brought.
    if (count == FORESEEN_NODES) {
        dtkv_table_expect (&self->store->tree.table, hashes[0], self->header.nodes);
    }
    if (count > 0) {
        dtkv_table_prefetch_many (&self->store->tree.table, hashes, count);
    }
    return at;
}

// Take all complete records. Returns the bytes taken; errors go to self->rc.
static size_t s_take_all (dtkv_restore_t *self, const uint8_t *data, size_t bytes)
{
    size_t taken = 0;
    size_t foreseen = 0;
    while (taken < bytes) {
        if (taken >= foreseen && self->path.bytes > 0 && self->load.count == 0 && !self->is_checking) {
            foreseen = taken + s_foresee (self, data + taken, bytes - taken);
        }
        s_take_t step = s_take (self, data + taken, bytes - taken);
        if (step < 0) {
            self->rc = (int) step;
            return taken;
        }
        if (step == 0) {
            return taken;
        }
        taken += (size_t) step;
        self->offset += (uint64_t) step;
    }
    return taken;
}

int dtkv_restore_feed (dtkv_restore_t *self, const void *data, size_t bytes)
{
    const uint8_t *place = data;
    while (!self->rc && self->pending.bytes && bytes) {
        // Complete the pending record with a little more at a time, then go on in the input itself.
        size_t more = self->pending.bytes < 4096 ? 4096 : self->pending.bytes;
        more = more < bytes ? more : bytes;
        size_t before = self->pending.bytes;
        dt_buffer_append (&self->pending, place, more);
        size_t taken = s_take_all (self, self->pending.data, self->pending.bytes);
        if (taken > before) {
            // Part of the bytes just added was taken: the rest is in the input.
            place += taken - before;
            bytes -= taken - before;
            dt_buffer_clear (&self->pending);
        } else {
            if (taken > 0) {
                memmove (self->pending.data, self->pending.data + taken, self->pending.bytes - taken);
            }
            self->pending.bytes -= taken;
            place += more;
            bytes -= more;
        }
    }
    if (!self->rc && bytes) {
        size_t taken = s_take_all (self, place, bytes);
        if (!self->rc) {
            dt_buffer_append (&self->pending, place + taken, bytes - taken);
        }
    }
    return self->rc;
}

uint64_t dtkv_restore_digest (const dtkv_restore_t *self)
{
    return dtkv_store_digest (self->store);
}

int dtkv_restore_verdict (const dtkv_restore_t *self)
{
    return self->rc || self->complete ? self->rc : DT_ERR_CORRUPT;
}

bool dtkv_restore_is_of_store (const dtkv_restore_t *self)
{
    return self->is_of_store;
}

const dtkv_tree_t *dtkv_restore_tree (const dtkv_restore_t *self)
{
    return &self->store->tree;
}

uint64_t dtkv_restore_offset (const dtkv_restore_t *self)
{
    return self->offset;
}

int dtkv_restore_finish (dtkv_restore_t *self, dtkv_store_t **store_p)
{
    dt_assert (!self->is_checking);
    self->rc = dtkv_restore_verdict (self);
    if (self->rc) {
        return self->rc;
    }
    dt_assert (self->store);
    if (self->store->tree.audit) {
        dtkv_audit_t *audit = self->store->tree.audit;
        audit->skip (audit, dtkv_store_log_index (self->store));
    }
    for (size_t i = DTKV_MODULES; i-- > 0;) { // Moves wake the node first.
        if (dtkv_modules[i]->hooks->start) {
            dtkv_modules[i]->hooks->start (self->store);
        }
    }
    *store_p = self->store;
    self->store = NULL;
    return 0;
}
