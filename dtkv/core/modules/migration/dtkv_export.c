#include "dtkv/core/modules/migration/dtkv_export.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_node_record.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    CHANGED_SPARE = 1 << 20, // The changed paths may outnumber the subtree's nodes by this much.
    REMOVALS_MAX = 10000, // Noting more paths would hold up the group for longer than a new copy.
    DEPTH = 1,            // In the records, which only has to differ from the root's.
};

struct dtkv_export {
    uint64_t attempt;
    uint64_t pages;       // How many have been made.
    dt_buffer_t top;      // The subtree's path.
    dt_buffer_t passed;   // The last path of the first pass.
    dtkv_order_t changed; // A set of sort keys (dtkv_path.h).
    dtkv_order_t unknown; // A set of the ids of sessions that were sent without a client id.
    dt_buffer_t key;      // Scratch.
    uint64_t cluster_ms;  // The store's time when it was last seen to change,
    uint64_t seen_ms;     // and the caller's clock at that moment.
    bool is_scanning;
    bool skips_unknown; // The last page does not wait for `unknown` to become empty.
    bool is_overrun;    // It has missed a large removal, so the copy has to begin again.
};

// A page that is being made.
typedef struct {
    const dtkv_mover_t *mover;
    dtkv_export_t *export;
    dtkv_export_page_t shared; // With the modules.
    dt_buffer_t guests;
    dtkv_order_t owners; // A set of the ids of the sessions in `guests`.
} s_page_t;

// --- sets of byte strings, kept as the names of empty nodes ----------------------------------------

static bool s_set_add (dtkv_order_t *set, const void *key, size_t bytes)
{
    dtkv_position_t position;
    if (dtkv_order_find (set, key, bytes, &position)) {
        return false;
    }
    dtkv_order_insert (set, dtkv_node_new_value (key, bytes, NULL, 0));
    return true;
}

static bool s_set_remove (dtkv_order_t *set, const void *key, size_t bytes)
{
    dtkv_position_t position;
    if (!dtkv_order_find (set, key, bytes, &position)) {
        return false;
    }
    dtkv_node_t *node = dtkv_order_at (set, position);
    dtkv_order_remove (set, key, bytes);
    dtkv_node_destroy (&node);
    return true;
}

static void s_set_deinit (dtkv_order_t *set)
{
    dtkv_position_t position = {0};
    for (dtkv_node_t *node; (node = dtkv_order_at (set, position));) {
        position = dtkv_order_next (set, position);
        dtkv_node_destroy (&node);
    }
    dtkv_order_deinit (set);
}

// --- life ------------------------------------------------------------------------------------------

static const dt_buffer_t *s_sort_key (dtkv_export_t *self, const uint8_t *path, size_t bytes)
{
    dt_buffer_clear (&self->key);
    dtkv_path_sort_key (path, bytes, &self->key);
    return &self->key;
}

static bool s_observe (void *context, const uint8_t *path, size_t bytes, uint64_t removals)
{
    dtkv_export_t *self = context;
    if (!dtkv_path_is_below (path, bytes, self->top.data, self->top.bytes)) {
        return false;
    }
    if (!self->is_scanning ||
        dtkv_path_compare (path, bytes, self->passed.data, self->passed.bytes) <= 0) {
        const dt_buffer_t *key = s_sort_key (self, path, bytes);
        s_set_add (&self->changed, key->data, key->bytes);
    }
    self->is_overrun |= removals > REMOVALS_MAX;
    return !self->is_overrun;
}

// Whether the export still describes the departure.
static bool s_is_current (const dtkv_export_t *self, const dtkv_departure_t *departure)
{
    return dtkv_departure_is_copying (departure) && departure->attempt == self->attempt &&
           !self->is_overrun;
}

void dtkv_export_begin (dtkv_mover_t *mover, uint64_t attempt)
{
    const dtkv_departure_t *departure = &mover->tree->migration->departure;
    if (!dtkv_departure_is_copying (departure) || departure->attempt != attempt ||
        mover->tree->hidden.top) {
        return;
    }
    dtkv_export_drop (mover);
    dtkv_export_t *self = dt_zalloc (1, sizeof *self);
    self->attempt = attempt;
    self->cluster_ms = UINT64_MAX;
    self->is_scanning = true;
    dt_buffer_append (&self->top, departure->path.data, departure->path.bytes);
    dt_buffer_append (&self->passed, departure->path.data, departure->path.bytes);
    s_observe (self, self->top.data, self->top.bytes, 0);
    mover->export = self;
    mover->tree->observe = dt_planted (DT_PLANTED_SUBTREE_CHANGES_UNTRACKED) ? NULL : s_observe;
    mover->tree->observe_context = self;
}

void dtkv_export_drop (dtkv_mover_t *mover)
{
    DTKV_CALL (DTKV_SAVING_ORDER, end_export, mover->store);
    dtkv_export_free (mover);
}

void dtkv_export_free (dtkv_mover_t *mover)
{
    dtkv_export_t *self = mover->export;
    if (!self) {
        return;
    }
    mover->export = NULL;
    mover->tree->observe = NULL;
    s_set_deinit (&self->changed);
    s_set_deinit (&self->unknown);
    dt_buffer_deinit (&self->top);
    dt_buffer_deinit (&self->passed);
    dt_buffer_deinit (&self->key);
    free (self);
}

void dtkv_export_drop_if_stale (dtkv_mover_t *mover)
{
    if (!s_is_current (mover->export, &mover->tree->migration->departure) ||
        mover->export->changed.nodes > dtkv_tree_nodes (mover->tree) + CHANGED_SPARE) {
        dtkv_export_drop (mover);
    }
}

// --- pages -----------------------------------------------------------------------------------------

// Returns false if the session's client id is not known yet.
static bool s_add_owner (s_page_t *page, const dtkv_session_t *session)
{
    dtkv_guest_t guest = {
        .id = session->id, .principal = session->principal, .ttl_ms = session->ttl_ms};
    if (dtkv_principal_is_shared (session->principal)) {
        guest.principal = DTKV_SESSION_UNHELD; // The target's level may not know holders.
    }
    if (dtkv_session_is_guest (session)) {
        guest.identity = *session->identity;
    } else {
        guest.identity = (dtkv_identity_t){
            .client_id = dtkv_session_client_id (session) != 0 ? session->identity->client_id
                                                               : session->sender,
            .home_id = session->id,
            .home_opened = session->opened,
            .home_group = page->mover->tree->group_id,
        };
    }
    if (s_set_add (&page->owners, &session->id, sizeof session->id)) {
        dtkv_guest_write (&guest, &page->guests);
    }
    return guest.identity.client_id != 0 || dtkv_session_is_guest (session);
}

// A waiter learns its token by asking for the lock again, which renews its contender. A snapshot does
// not record when that happened, so an older grant is assumed to be known.
static bool s_is_told_grant (const dtkv_mover_t *mover, const dtkv_node_t *node)
{
    return dtkv_node_is_lock (node) && node->version == DTKV_GRANT_UNTOLD_VERSION &&
           (dtkv_node_changed_index (node) > node->modify_index ||
            node->modify_index <= mover->restored_index);
}

// `node` NULL: there is none at the path.
static void s_add_node (s_page_t *page, const dtkv_node_t *node, const uint8_t *path, size_t bytes)
{
    static const dtkv_node_t absent[2]; // A node's name and value are behind it.
    const uint64_t owner = node ? dtkv_node_lifetime (node).owner : 0;
    if (owner == 0) {
        const size_t start = page->shared.records.bytes;
        dtkv_record_write_node (node ? node : absent, DEPTH, path, bytes, &page->shared.records);
        if (node && dtkv_node_is_temporary (node) &&
            (dtkv_node_expiry (node) == DTKV_EXPIRY_WALL_TIMERS || dtkv_node_is_schedule (node))) {
            dtkv_record_mark_wall (page->shared.records.data + start);
        }
        return;
    }
    const dtkv_session_t *session = dtkv_sessions_find (page->mover->sessions, owner, 0);
    dt_assert (session);
    dtkv_node_t *told = NULL;
    if (!dtkv_session_is_guest (session) && s_is_told_grant (page->mover, node)) {
        told = dtkv_node_copy (node, dtkv_node_name (node), node->name_bytes);
        told->version++;
    }
    dtkv_record_write_node (told ? told : node, DEPTH, path, bytes, &page->shared.records);
    dtkv_node_destroy (&told);
    if (!s_add_owner (page, session) && !dtkv_node_is_attached (node)) {
        s_set_add (&page->export->unknown, &owner, sizeof owner);
    }
}

static void s_add_path (s_page_t *page, const uint8_t *path, size_t bytes)
{
    s_add_node (page, dtkv_tree_find (page->mover->tree, path, bytes), path, bytes);
}

static bool s_is_full (const s_page_t *page)
{
    return page->shared.records.bytes + page->guests.bytes >= page->shared.bytes_max;
}

// The next nodes of the first pass may be in directories that were recreated after it passed them.
static void s_add_ancestors (s_page_t *page)
{
    dtkv_export_t *self = page->export;
    for (size_t bytes = self->top.bytes; bytes <= self->passed.bytes; bytes++) {
        if (bytes == self->passed.bytes || self->passed.data[bytes] == '.') {
            const dt_buffer_t *key = s_sort_key (self, self->passed.data, bytes);
            if (s_set_remove (&self->changed, key->data, key->bytes)) {
                s_add_path (page, self->passed.data, bytes);
            }
        }
    }
}

static void s_scan (s_page_t *page)
{
    dtkv_export_t *self = page->export;
    s_add_ancestors (page);
    const dtkv_node_t *top = dtkv_tree_find (page->mover->tree, self->top.data, self->top.bytes);
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), self->top.data, self->top.bytes);
    if (self->passed.bytes > self->top.bytes) {
        const size_t skip = self->top.bytes + 1;
        dtkv_walk_seek (&walk, self->passed.data + skip, self->passed.bytes - skip);
    }
    do {
        const dtkv_node_t *node = dtkv_walk_next (&walk);
        self->is_scanning = node != NULL;
        if (node) {
            s_add_node (page, node, walk.path.data, walk.path.bytes);
        }
    } while (self->is_scanning && !s_is_full (page));
    // s_observe relies on this order to tell which changes the pass will still see.
    dt_assert (!self->is_scanning || dtkv_path_compare (walk.path.data, walk.path.bytes,
                                                        self->passed.data, self->passed.bytes) > 0);
    dtkv_buffer_set (&self->passed, walk.path.data, walk.path.bytes);
    dtkv_walk_deinit (&walk);
}

static void s_add_changed (s_page_t *page)
{
    dtkv_export_t *self = page->export;
    while (self->changed.nodes > 0 && !s_is_full (page)) {
        dtkv_node_t *lowest = dtkv_order_at (&self->changed, (dtkv_position_t){0});
        uint8_t *path = dtkv_node_name (lowest);
        dtkv_order_remove (&self->changed, path, lowest->name_bytes);
        for (uint32_t i = 0; i < lowest->name_bytes; i++) {
            path[i] = dtkv_path_unsort_byte (path[i]);
        }
        s_add_path (page, path, lowest->name_bytes);
        dtkv_node_destroy (&lowest);
    }
}

// Each client writes or renews its session soon, and shows its id to the leader when it does.
static void s_add_known_owners (s_page_t *page)
{
    dtkv_order_t *unknown = &page->export->unknown;
    dt_buffer_t known = {0};
    dtkv_position_t position = {0};
    for (const dtkv_node_t *node;
         !s_is_full (page) && (node = dtkv_order_at (unknown, position));) {
        uint64_t id;
        memcpy (&id, dtkv_node_name (node), sizeof id);
        const dtkv_session_t *session = dtkv_sessions_find (page->mover->sessions, id, 0);
        if (!session ||
            ((session->sender != 0 || session->identity) && s_add_owner (page, session))) {
            dt_buffer_append (&known, &id, sizeof id);
        }
        position = dtkv_order_next (unknown, position);
    }
    for (size_t at = 0; at < known.bytes; at += sizeof (uint64_t)) {
        s_set_remove (unknown, known.data + at, sizeof (uint64_t));
    }
    dt_buffer_deinit (&known);
}

// The store's time stands still between entries, so the time since the last one is added.
static uint64_t s_source_ms (dtkv_export_t *self, const dtkv_mover_t *mover, uint64_t now_ms)
{
    if (self->cluster_ms != *mover->cluster_time_ms) {
        self->cluster_ms = *mover->cluster_time_ms;
        self->seen_ms = now_ms;
    }
    return self->cluster_ms + (now_ms - self->seen_ms);
}

void dtkv_export_skip_unknown (dtkv_mover_t *mover, uint64_t attempt)
{
    if (mover->export && mover->export->attempt == attempt) {
        mover->export->skips_unknown = true;
    }
}

void dtkv_export_add_messages (dtkv_mover_t *mover, uint64_t attempt, msgpack_slice_t reply)
{
    if (mover->export && mover->export->attempt == attempt) {
        DTKV_CALL (DTKV_SAVING_ORDER, hooks->take_reply, mover->store, reply);
    }
}

// The target compares this with what it has got.
static dtkv_used_t s_size (const dtkv_tree_t *tree, const dt_buffer_t *top)
{
    const dtkv_directory_t *directory = dtkv_find_directory (tree, top->data, top->bytes);
    dt_assert (directory);
    return (dtkv_used_t){.keys = directory->descendants,
                         .bytes = directory->below_bytes +
                                  DTKV_SUM (DTKV_SAVING_ORDER, moved_bytes, tree, top)};
}

static void s_fill (s_page_t *page)
{
    dtkv_export_t *self = page->export;
    dtkv_export_page_t *shared = &page->shared;
    if (self->is_scanning && !shared->is_taken) {
        s_scan (page);
        shared->is_scanning = self->is_scanning;
    }
    // A large appendix and a large value might not fit into one entry together.
    shared->has_space =
        !self->is_scanning && !shared->is_taken && shared->appendix.bytes / 2 <= shared->bytes_max;
    if (shared->has_space) {
        s_add_changed (page);
    }
    shared->changed = self->changed.nodes;
    DTKV_CALL (DTKV_SAVING_ORDER, export, page->mover->store, shared);
    if (shared->has_space) {
        s_add_known_owners (page);
    }
}

static dtkv_export_progress_t s_write (const s_page_t *page, uint64_t now_ms, dt_buffer_t *payload)
{
    dtkv_export_t *self = page->export;
    const dtkv_export_page_t *shared = &page->shared;
    const dtkv_migration_t *migration = page->mover->tree->migration;
    const uint64_t unknown = self->skips_unknown ? 0 : self->unknown.nodes;
    const bool is_last = dtkv_migration_is_frozen (migration) && !shared->is_scanning &&
                         shared->changed == 0 && unknown == 0 && !shared->is_stale;
    const dtkv_step_t step = {
        .kind = DTKV_STEP_PAGE,
        .attempt = self->attempt,
        .page = self->pages + 1,
        .source_index = *page->mover->applied_index,
        .source_ms = s_source_ms (self, page->mover, now_ms),
        .size = s_size (page->mover->tree, &self->top),
        .guests = dtkv_slice_of (&page->guests),
        .data = dtkv_slice_of (&shared->records),
        .is_last = is_last,
        .appendix = dtkv_slice_of (&shared->appendix),
        .appendix_digest = is_last ? shared->appendix_digest : 0,
    };
    const bool is_empty =
        !is_last && step.data.bytes + step.guests.bytes + step.appendix.bytes == 0;
    if (!is_empty) {
        dtkv_step_write (&step, payload);
        self->pages++;
    }
    return (dtkv_export_progress_t){
        .changed = shared->changed,
        .unknown = unknown,
        .frozen_index = is_last ? migration->departure.frozen_index : 0,
        .is_scanning = shared->is_scanning,
        .is_empty = is_empty,
        .is_behind = shared->is_behind,
        .is_gaining = shared->is_gaining,
    };
}

bool dtkv_export_next (dtkv_mover_t *mover, uint64_t attempt, uint64_t now_ms, size_t bytes_max,
                       dt_buffer_t *payload, dtkv_export_progress_t *progress)
{
    dtkv_export_t *self = mover->export;
    dt_assert (bytes_max > 0);
    if (!self || self->attempt != attempt) {
        return false;
    }
    dt_assert (s_is_current (self, &mover->tree->migration->departure));
    s_page_t page = {.mover = mover,
                     .export = self,
                     .shared = {.top = &self->top,
                                .bytes_max = bytes_max,
                                .is_scanning = self->is_scanning,
                                .request = payload,
                                .is_gaining = true}};
    DTKV_CALL (DTKV_SAVING_ORDER, hooks->begin_page, mover->store, &page.shared);
    if (page.shared.is_overrun) {
        dtkv_export_drop (mover);
    } else if (page.shared.needs_read) {
        progress->needs_read = true;
    } else {
        s_fill (&page);
        *progress = s_write (&page, now_ms, payload);
    }
    s_set_deinit (&page.owners);
    dt_buffer_deinit (&page.shared.appendix);
    dt_buffer_deinit (&page.shared.records);
    dt_buffer_deinit (&page.guests);
    return !page.shared.is_overrun;
}

void dtkv_export_quotas (const dtkv_tree_t *tree, dt_buffer_t *out)
{
    const dt_buffer_t *top = &tree->migration->departure.path;
    const dtkv_quotas_t *quotas = tree->quotas;
    dt_buffer_t text = {0};
    size_t at = dtkv_by_path_before (&quotas->items, top->data, top->bytes);
    for (const dtkv_quota_t *quota;
         (quota = dtkv_quotas_next_own (quotas, &at, top->data, top->bytes));) {
        const dtkv_mount_t *mount =
            dtkv_mounts_above (&tree->hidden.mounts, quota->path, quota->path_bytes);
        if (mount && mount->group == tree->migration->departure.target) {
            continue; // It has had no effect, and must not replace the enclave's own quota.
        }
        dt_buffer_clear (&text);
        protocol_quota_name_write (quota->path, quota->path_bytes, &text);
        msgpack_write_bin (out, text.data, (uint32_t) text.bytes);
        dt_buffer_clear (&text);
        protocol_quota_write (&quota->limits, &text);
        msgpack_write_bin (out, text.data, (uint32_t) text.bytes);
    }
    dt_buffer_deinit (&text);
}
