#include "dtkv/service/cluster/admin_repair.h"

#include <inttypes.h>
#include <time.h>

#include "base/dt_escape.h"
#include "dtkv/client/calls/client_handover.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_mount.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_queue.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_types.h"

enum {
    S_ROUNDS_MAX = 20,       // Clients keep using the copy while it is emptied.
    S_BATCH_ITEMS = 50,      // With their conditions, they fit the lowest batch-items-max.
    S_CONTENDERS_MAX = 1000, // Of one lock, in one round.
    S_MOVE_POLL_MS = 100,
    S_QUIET_S = 10,     // A copy with a more recent write is in use.
    S_STORE_CODES = 64, // Lower codes are answers of the store.
    S_STOPPED = -1,     // Not a code of a request: `why` says what has stopped the repair.
};

typedef enum {
    S_KEY,
    S_DIRECTORY,
    S_TOPIC,
    S_LOCK,
    S_MOUNT,
    S_FIXED, // It goes only with its directory, like a key that a session owns.
} s_kind_t;

typedef struct {
    size_t path_at; // In `paths`.
    size_t path_bytes;
    uint64_t create_index;
    uint64_t modify_index;
    s_kind_t kind;
} s_item_t;

typedef struct {
    service_caller_t *caller;
    const admin_repair_t *repair;
    dt_call_options_t options; // For the group whose copy goes.
    uint64_t since_index;      // Later changes end the repair. UINT64_MAX if they do not matter.
    dt_buffer_t items; // The s_item_t of the copy, parents first, without its top directory.
    dt_buffer_t paths;
    dt_buffer_t why;
    dt_result_t *result; // Of the last request.
    bool is_too_large;   // One request cannot remove the copy.
    bool is_by_hand;     // The operator has saved the copy, so only recent changes matter.
    bool has_begun;      // A part of the copy may be gone.
} s_work_t;

static size_t s_count (const s_work_t *self)
{
    return self->items.bytes / sizeof (s_item_t);
}

static const s_item_t *s_at (const s_work_t *self, size_t i)
{
    return (const s_item_t *) self->items.data + i;
}

static dt_bytes_t s_path (const s_work_t *self, const s_item_t *item)
{
    return dt_bytes (self->paths.data + item->path_at, item->path_bytes);
}

// The place for the result of the next request.
static dt_result_t **s_next (s_work_t *self)
{
    dt_result_free (&self->result);
    return &self->result;
}

static int s_stop (s_work_t *self, dt_bytes_t path, const char *why)
{
    dt_escape (&self->why, path.data, path.bytes, "");
    dt_buffer_printf (&self->why, " %s", why);
    return S_STOPPED;
}

static int s_changed (s_work_t *self, dt_bytes_t path)
{
    if (!self->is_by_hand) {
        return s_stop (self, path, "has changed there since the revival");
    }
    (void) s_stop (self, path, "has changed there");
    dt_buffer_printf (&self->why,
                      " in the last %d seconds, so it is still in use. Stop its clients, save what "
                      "they have written, and run this command again after %d seconds. With "
                      "--force, it removes the copy anyway",
                      S_QUIET_S, S_QUIET_S);
    return S_STOPPED;
}

// --- reading the copy ----------------------------------------------------------------------------

static s_kind_t s_kind (const dt_node_t *node)
{
    const bool is_directory = node->flags & DT_NODE_DIRECTORY;
    if (node->flags & DT_NODE_MOUNT) {
        return S_MOUNT;
    }
    if (node->flags & DT_NODE_LOCK) {
        return S_LOCK;
    }
    if (node->flags & DT_NODE_TOPIC) {
        return is_directory ? S_TOPIC : S_FIXED;
    }
    if (node->meta.owner_session != 0 && !(node->flags & DT_NODE_ATTACHED)) {
        return S_FIXED;
    }
    return is_directory ? S_DIRECTORY : S_KEY;
}

// The contents of a lock or a topic are left out. `name` is relative to the top.
static int s_add (s_work_t *self, dt_bytes_t name, const dt_node_t *node)
{
    const dt_bytes_t top = self->repair->path;
    s_item_t item = {self->paths.bytes, 0, node->meta.create_index, node->meta.modify_index,
                     s_kind (node)};
    dt_buffer_append (&self->paths, top.data, top.bytes);
    dt_buffer_append (&self->paths, ".", name.bytes > 0);
    dt_buffer_append (&self->paths, name.data, name.bytes);
    item.path_bytes = self->paths.bytes - item.path_at;
    const bool is_recent = self->is_by_hand && (item.kind == S_KEY || item.kind == S_FIXED) &&
                           node->meta.modify_time_ms > self->repair->since->wall_ms;
    if (is_recent || (item.kind != S_LOCK && item.modify_index > self->since_index)) {
        return s_changed (self, s_path (self, &item));
    }
    const s_item_t *last = s_count (self) > 0 ? s_at (self, s_count (self) - 1) : NULL;
    if (!last || (last->kind != S_LOCK && last->kind != S_TOPIC) ||
        !client_path_is_within (s_path (self, &item), s_path (self, last))) {
        dt_buffer_append (&self->items, &item, sizeof item);
    }
    return DT_SUCCESS;
}

static int s_read_below (s_work_t *self)
{
    dt_call_options_t options = self->options;
    options.flags = DT_RECURSIVE | DT_META;
    dt_list_t *list = client_list_open (self->repair->client, self->repair->path, 0, &options);
    int code = DT_SUCCESS;
    for (dt_list_item_t item; !code;) {
        code = dt_list_next (list, &item);
        code = code ? code : s_add (self, item.name, &item.node);
    }
    const dt_result_t *page = dt_list_result (list);
    *s_next (self) = page && page->code == code ? client_result_copy (page) : NULL;
    code = dt_list_done (list) ? DT_SUCCESS : code;
    dt_list_close (&list);
    return code;
}

static int s_read_items (s_work_t *self)
{
    dt_call_options_t options = self->options;
    options.flags = DT_META;
    dt_node_t top;
    dt_buffer_clear (&self->items);
    dt_buffer_clear (&self->paths);
    int code = dt_client_get (self->repair->client, self->repair->path, &options, s_next (self));
    if (code) {
        return code == DT_NOT_FOUND ? DT_SUCCESS : code; // It was a topic, and has been removed.
    }
    if (!dt_result_node (self->result, &top)) {
        return DT_MALFORMED;
    }
    return top.flags & DT_NODE_TOPIC ? s_add (self, dt_bytes (NULL, 0), &top) : s_read_below (self);
}

static bool s_has (const s_work_t *self, s_kind_t kind)
{
    for (size_t i = 0; i < s_count (self); i++) {
        if (s_at (self, i)->kind == kind) {
            return true;
        }
    }
    return false;
}

// --- what must hold before anything is removed ---------------------------------------------------

// The group may have survived with the beginning of a move, which it now gives up.
static int s_await_move (s_work_t *self)
{
    const admin_repair_t *repair = self->repair;
    const service_retry_t retry = service_retry (self->options.timeout_ms, S_MOVE_POLL_MS, NULL);
    protocol_subtree_status_t status;
    while (admin_subtree_status (repair->client, self->options, &status, NULL) == DT_SUCCESS) {
        if (!protocol_subtree_is_running (status.departure.phase) && status.leftover_keys == 0) {
            self->since_index =
                repair->since ? repair->since->position + status.index_offset : UINT64_MAX;
            return DT_SUCCESS;
        }
        if (!service_retry_wait (&retry)) {
            return s_stop (self, repair->path, "must wait until a move from that group has ended");
        }
    }
    return s_stop (self, repair->path, "cannot be read there");
}

// Only the history shows removals. The end of a temporary key is not a client's write.
static int s_check_history (s_work_t *self)
{
    dt_call_options_t options = self->options;
    options.flags = DT_KEYS_ONLY | DT_META; // A write counts even if it has kept the value.
    dt_buffer_t cursor = {0};
    int code;
    do {
        const dt_diff_range_t range = {.from_index = self->since_index,
                                       .after = dt_bytes (cursor.data, cursor.bytes)};
        dt_iterator_t items = {0};
        dt_bytes_t next = {0};
        code = dt_client_diff (self->repair->client, self->repair->path, &range, &options,
                               s_next (self));
        code = !code && !dt_result_diff (self->result, &items, &next) ? DT_MALFORMED : code;
        for (dt_diff_item_t item; !code && dt_diff_item_next (&items, &item);) {
            const bool is_harmless = item.has_after
                                         ? item.after.flags & DT_NODE_LOCK
                                         : item.before.flags & (DT_NODE_LOCK | DT_NODE_TEMPORARY);
            code = is_harmless ? DT_SUCCESS : s_changed (self, item.path);
        }
        code = !code && items.malformed ? DT_MALFORMED : code;
        dt_buffer_clear (&cursor);
        dt_buffer_append (&cursor, next.data, next.bytes);
    } while (!code && cursor.bytes > 0);
    dt_buffer_deinit (&cursor);
    if (code == DT_COMPACTED && self->is_by_hand) {
        return DT_SUCCESS; // The group keeps too little history, which a retry would not change.
    }
    return code == DT_COMPACTED
               ? s_stop (self, self->repair->path, "may have changed there since the revival")
               : code;
}

// Read a topic in a group. Its time is that of its newest message, or 0.
static int s_read_topic (s_work_t *self, dt_bytes_t path, uint32_t group, dt_topic_t *topic)
{
    dt_call_options_t options = self->options;
    options.group = group;
    const int code = dt_client_topic_get (self->repair->client, path, &options, s_next (self));
    if (code || !dt_result_topic (self->result, topic)) {
        return code ? code : DT_MALFORMED;
    }
    topic->time_ms = topic->end > 0 ? topic->time_ms : 0;
    return DT_SUCCESS;
}

// Publishing leaves no trace in the tree.
static int s_check_topic (s_work_t *self, dt_bytes_t path, dt_topic_t *topic)
{
    const int code = s_read_topic (self, path, self->repair->dropped, topic);
    return !code && topic->time_ms > self->repair->since->wall_ms ? s_changed (self, path) : code;
}

static bool s_check_feed (void *work, dt_bytes_t path, const dt_topic_t *topic)
{
    s_work_t *self = work;
    const dt_bytes_t top = self->repair->path;
    if (topic->source.data &&
        (client_path_is_within (path, top) ? !client_path_is_within (topic->source, top)
                                           : client_path_is_within (topic->source, top) ||
                                                 client_path_is_within (top, topic->source))) {
        (void) s_stop (self, path, "is a change feed that a mount point would cut from its source");
    }
    return self->why.bytes == 0;
}

// The mount point comes last, so find out now whether it would be refused.
static int s_check_mountable (s_work_t *self)
{
    const admin_repair_t *repair = self->repair;
    (void) dt_client_topic_list (repair->client, dt_bytes (NULL, 0), s_check_feed, self,
                                 &self->options, NULL);
    if (self->why.bytes > 0) {
        return S_STOPPED;
    }
    dt_iterator_t items;
    dt_versions_info_t info;
    bool has_mounts;
    const int code =
        dt_client_versions_list (repair->client, repair->path, &self->options, s_next (self));
    return !code && dt_result_versions (self->result, &items, &has_mounts) &&
                   dt_versions_info_next (&items, &info)
               ? s_stop (self, info.path, "keeps versions there")
               : code;
}

// A move keeps indexes and times, so the other copy has this item, unless it was removed there.
static int s_check_moved (s_work_t *self, const s_item_t *item)
{
    const dt_bytes_t path = s_path (self, item);
    dt_call_options_t options = self->options;
    options.group = self->repair->kept;
    options.flags = DT_META;
    dt_node_t node;
    dt_topic_t older = {0}, newer = {0};
    int code = dt_client_get (self->repair->client, path, &options, s_next (self));
    const bool is_there = !code && dt_result_node (self->result, &node) &&
                          node.meta.create_index == item->create_index &&
                          node.meta.modify_index >= item->modify_index;
    if (is_there && item->kind == S_TOPIC) {
        code = s_read_topic (self, path, self->repair->dropped, &older);
        code = code ? code : s_read_topic (self, path, self->repair->kept, &newer);
    }
    return code >= S_STORE_CODES || (!code && is_there && older.time_ms <= newer.time_ms)
               ? code
               : s_stop (self, path, "may hold writes from after an earlier revival or restore");
}

// Changes count from the group's current index, which does not depend on any clock.
static int s_begin_looking (s_work_t *self)
{
    const int code =
        dt_client_get (self->repair->client, self->repair->path, &self->options, s_next (self));
    if (!self->result || (code && code != DT_NOT_FOUND)) {
        return code;
    }
    self->since_index = self->result->index;
    return DT_SUCCESS;
}

static int s_check_unchanged (s_work_t *self)
{
    int code = s_check_mountable (self);
    code = code ? code : s_read_items (self);
    for (size_t i = 0; !code && i < s_count (self); i++) {
        const s_item_t *item = s_at (self, i);
        dt_topic_t topic;
        if (item->kind == S_TOPIC) {
            code = s_check_topic (self, s_path (self, item), &topic);
        }
        if (!code && self->repair->since->has_gone_back && item->kind != S_LOCK &&
            item->kind != S_MOUNT) {
            code = s_check_moved (self, item);
        }
    }
    return code ? code : s_check_history (self);
}

static int s_raise_index (s_work_t *self)
{
    const admin_repair_t *repair = self->repair;
    const client_handover_t handover = {repair->client, repair->path, self->options.timeout_ms,
                                        repair->dropped, repair->kept};
    char warning[CLIENT_HANDOVER_WARNING_BYTES] = "";
    client_handover_raise (&handover, warning);
    if (warning[0] && repair->since && !self->is_by_hand) {
        return s_stop (self, repair->path, "would get lower indexes in the other group");
    }
    if (warning[0]) {
        service_warn (self->caller, "warning: %s", warning);
    }
    return DT_SUCCESS;
}

// --- removing ------------------------------------------------------------------------------------

// The removal of a topic takes no condition, so the topic is first made to refuse messages.
static int s_remove_topic (s_work_t *self, dt_bytes_t path)
{
    dt_client_t *client = self->repair->client;
    int code = DT_SUCCESS;
    if (self->repair->since) {
        dt_topic_t before, after;
        dt_topic_settings_t full = DT_TOPIC_UNCHANGED;
        full.max_messages = full.refuse_when_full = 1;
        code = s_check_topic (self, path, &before);
        // A change feed cannot refuse messages, but clients cannot publish to it either.
        if (!code &&
            dt_code_is_success (dt_client_topic_set (client, path, &full, &self->options, NULL))) {
            code = s_check_topic (self, path, &after);
            if (code) {
                (void) dt_client_topic_set (client, path, &before.settings, &self->options, NULL);
            }
        }
    }
    return code ? code : dt_client_topic_remove (client, path, 0, &self->options, s_next (self));
}

// The first contender holds the lock, and its token is its index.
static int s_remove_lock (s_work_t *self, dt_bytes_t path)
{
    dt_client_t *client = self->repair->client;
    dt_call_options_t options = self->options;
    const dt_page_t page = {.items_max = 1};
    int code = DT_SUCCESS;
    for (int i = 0; (!code || code == DT_FENCED) && i < S_CONTENDERS_MAX; i++) {
        dt_iterator_t items;
        dt_list_item_t first;
        options.flags = DT_META;
        code = dt_client_list (client, path, &page, &options, s_next (self));
        if (code) {
            break;
        }
        if (!dt_result_list (self->result, &items, NULL, NULL) ||
            !dt_list_item_next (&items, &first)) {
            return dt_client_remove (client, path, &self->options, s_next (self));
        }
        options.flags = DT_FORCE;
        code =
            dt_client_unlock (client, path, first.node.meta.modify_index, &options, s_next (self));
    }
    return code == DT_NOT_FOUND ? DT_SUCCESS : code;
}

// The other copy has the mount points that are still wanted. What is behind this one stays.
static int s_remove_mount (s_work_t *self, dt_bytes_t path)
{
    dt_client_t *client = self->repair->client;
    const int code = client_mount_remove (client, path, &self->options, s_next (self));
    return code ? code : dt_client_remove (client, path, &self->options, s_next (self));
}

static int s_remove_each (s_work_t *self, s_kind_t kind, int (*remove) (s_work_t *, dt_bytes_t))
{
    int code = DT_SUCCESS;
    for (size_t i = 0; !code && i < s_count (self); i++) {
        if (s_at (self, i)->kind == kind) {
            code = remove (self, s_path (self, s_at (self, i)));
        }
    }
    return code;
}

// Remove keys or directories, children first. A key must be as it was read, and a directory empty.
static int s_remove_all (s_work_t *self, s_kind_t kind)
{
    const uint32_t flags = DT_ABSENT_OK | (self->repair->since ? 0 : DT_RECURSIVE);
    int code = DT_SUCCESS;
    for (size_t left = s_count (self); !code && left > 0;) {
        dt_txn_t *txn = dt_txn_new ();
        for (int taken = 0; taken < S_BATCH_ITEMS && left > 0;) {
            const s_item_t *item = s_at (self, --left);
            if (item->kind == kind) {
                // The node changes a `%types` key when its siblings are removed.
                if (self->repair->since &&
                    !protocol_types_is_path (s_path (self, item).data, s_path (self, item).bytes)) {
                    dt_txn_if_modify_index (txn, s_path (self, item), item->modify_index);
                }
                dt_txn_remove (txn, s_path (self, item), flags);
                taken++;
            }
        }
        if (dt_txn_writes (txn)) {
            dt_iterator_t results;
            bool has_held = false;
            code = dt_client_transaction (self->repair->client, txn, &self->options, s_next (self));
            if (!code && !(dt_result_txn (self->result, &has_held, &results) && has_held)) {
                code = DT_CAS_MISMATCH;
            }
        }
        dt_txn_destroy (&txn);
    }
    return code;
}

// Empty the copy and replace it by a mount point. After a refusal by the store, it may be called again.
static int s_replace (s_work_t *self)
{
    const admin_repair_t *repair = self->repair;
    int code = s_read_items (self);
    // A recursive mount would also remove a write that has just arrived.
    const bool is_recursive = !repair->since || s_has (self, S_FIXED);
    code = code ? code : s_remove_each (self, S_TOPIC, s_remove_topic);
    if (!code && (repair->since || self->is_too_large)) {
        code = s_remove_all (self, S_KEY);
    }
    code = code ? code : s_remove_each (self, S_LOCK, s_remove_lock);
    code = code ? code : s_remove_each (self, S_MOUNT, s_remove_mount);
    if (!code && (!is_recursive || self->is_too_large)) {
        code = s_remove_all (self, S_DIRECTORY);
    }
    if (!code && is_recursive && repair->since) {
        code = s_read_items (self);
    }
    dt_call_options_t options = self->options;
    options.flags = DT_PARENTS | (is_recursive ? DT_RECURSIVE : 0);
    const uint32_t target = repair->is_reached && repair->holder == 0 ? repair->kept : 0;
    code = code ? code
                : client_mount_make (repair->client, repair->path, target, &options, s_next (self));
    self->is_too_large |= code == DT_BATCH_TOO_LARGE;
    return code;
}

static int s_repoint (s_work_t *self)
{
    const admin_repair_t *repair = self->repair;
    dt_call_options_t options = self->options;
    options.group = repair->holder;
    const int code = client_mount_remove (repair->client, repair->path, &options, s_next (self));
    return code ? code
                : client_mount_make (repair->client, repair->path, repair->kept, &options,
                                     s_next (self));
}

static int s_run (s_work_t *self)
{
    int code = s_await_move (self);
    code = code || !self->is_by_hand ? code : s_begin_looking (self);
    code = code || !self->repair->since ? code : s_check_unchanged (self);
    code = code ? code : s_raise_index (self);
    if (code) {
        return code;
    }
    self->has_begun = true;
    int rounds = 0;
    do {
        code = s_replace (self);
    } while (code > 0 && code < S_STORE_CODES && ++rounds < S_ROUNDS_MAX);
    return code || !self->repair->is_reached || self->repair->holder == 0 ? code : s_repoint (self);
}

int admin_repair (service_caller_t *caller, const admin_repair_t *repair)
{
    struct timespec now;
    clock_gettime (CLOCK_REALTIME, &now);
    const admin_repair_since_t quiet = {.wall_ms = (uint64_t) (now.tv_sec - S_QUIET_S) * 1000 +
                                                   (uint64_t) now.tv_nsec / 1000000};
    const bool is_by_hand = !repair->since && !repair->is_forced;
    admin_repair_t guarded = *repair;
    guarded.since = is_by_hand ? &quiet : repair->since;
    s_work_t self = {
        .caller = caller,
        .repair = &guarded,
        .is_by_hand = is_by_hand,
        .options = {.group = repair->dropped, .timeout_ms = caller->timeout_ms, .no_session = true},
    };
    const int code = s_run (&self);
    int rc = 0;
    if (code == S_STOPPED) {
        rc = service_complain (caller, DT_BAD_CHANGE,
                               "the copy in group %" PRIu32 " %s, because %.*s", repair->dropped,
                               self.has_begun ? "was not fully removed" : "was not removed",
                               (int) self.why.bytes, (const char *) self.why.data);
    } else if (code) {
        rc = service_fail_as (caller, "repair", repair->path, code, self.result);
    }
    dt_result_free (&self.result);
    dt_buffer_deinit (&self.items);
    dt_buffer_deinit (&self.paths);
    dt_buffer_deinit (&self.why);
    return rc;
}
