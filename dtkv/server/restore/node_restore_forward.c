#include "dtkv/server/restore/node_restore_forward.h"

#include <sys/param.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_moment_posix.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "dtkv/server/restore/node_restore.h"
#include "dtkv/service/backup/backup_revoked.h"
#include "dtkv/service/tree/document_etcd_users.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

static const char s_part[] = "restore"; // In log lines.

void node_restore_forward_init (node_restore_forward_t *self, const backup_reader_t *reader,
                                const char *path, const char *key_file, const dt_env_t *env)
{
    *self = (node_restore_forward_t){.later.env = env};
    if (reader && backup_reader_has_manifest (reader)) {
        self->later = (backup_later_t){path, backup_reader_manifest (reader), key_file, .env = env};
        backup_later_open (&self->later);
    }
}

static void s_drop_rules (node_restore_forward_t *self)
{
    while (self->rules_count > 0) {
        dtkv_access_deinit (&self->rules[--self->rules_count]);
    }
}

void node_restore_forward_deinit (node_restore_forward_t *self)
{
    s_drop_rules (self);
    backup_later_close (&self->later);
}

// --- revocations ---------------------------------------------------------------------------------

// The changes to one store.
typedef struct {
    node_restore_forward_t *forward;
    dtkv_tree_t *tree;
    bool is_at_heir;   // The later state is that of a restored cluster, which may be a foreign one.
    dt_buffer_t users; // The paths of the keys with etcd's users, as a run of bins.
    dt_buffer_t edits; // A run of paths, each followed by its new value, or by nil for a removal.
} s_work_t;

static msgpack_slice_t s_value (const dtkv_node_t *node)
{
    return (msgpack_slice_t){dtkv_node_value (node), node->value_bytes};
}

static bool s_has_users (const dtkv_node_t *node)
{
    return node && !dtkv_node_is_directory (node) &&
           document_is_etcd_users ((dt_bytes_t){dtkv_node_value (node), node->value_bytes});
}

static void s_look_later (s_work_t *self, uint32_t group, backup_visit_fn *visit)
{
    node_restore_forward_t *forward = self->forward;
    forward->has_credentials = true;
    if (forward->later.restored) {
        self->is_at_heir = false;
        const uint64_t known_ms = backup_later_visit (&forward->later, group, false, visit, self);
        self->is_at_heir = true;
        (void) backup_later_visit (&forward->later, group, true, visit, self);
        forward->known_ms = forward->known_ms ? MIN (forward->known_ms, known_ms) : known_ms;
    }
}

static uint64_t s_rules_birth_ms (const dtkv_tree_t *tree)
{
    static const char path[] = DTKV_ACCESS_PATH;
    const dtkv_node_t *top = dtkv_tree_find (tree, (const uint8_t *) path, strlen (path));
    return top ? top->create_ms : 0;
}

static void s_take_birth (void *birth_ms, const dtkv_store_t *store, uint64_t)
{
    *(uint64_t *) birth_ms = s_rules_birth_ms (dtkv_store_tree (store));
}

// A restored cluster comes from this one if its rules were created at the same time. A copy has its own time.
static bool s_is_foreign (const s_work_t *self, const dtkv_store_t *later)
{
    const uint32_t group = self->forward->rules_group;
    uint64_t birth_ms = 0;
    if (group == self->tree->group_id) {
        birth_ms = s_rules_birth_ms (self->tree);
    } else {
        backup_later_visit_own (&self->forward->later, group, s_take_birth, &birth_ms);
    }
    return birth_ms != s_rules_birth_ms (dtkv_store_tree (later));
}

static void s_take_rules (void *context, const dtkv_store_t *store, uint64_t wall_ms)
{
    (void) wall_ms;
    const s_work_t *self = context;
    node_restore_forward_t *forward = self->forward;
    const dtkv_access_t *later = dtkv_store_own_access (store);
    if (later->source == 0 && later->in_force &&
        !(self->is_at_heir && s_is_foreign (self, store))) {
        dt_assert (forward->rules_count < sizeof forward->rules / sizeof *later);
        dtkv_access_copy (&forward->rules[forward->rules_count++], later);
    }
}

static void s_plan_principal (s_work_t *self, msgpack_slice_t path, const dtkv_node_t *node)
{
    dtkv_rule_t named;
    if (!dtkv_access_name_rule (path, &named)) {
        return;
    }
    dt_buffer_t text = {};
    dt_buffer_append (&text, dtkv_node_value (node), node->value_bytes);
    bool stays = true, has_lost = false;
    for (size_t i = 0; stays && i < self->forward->rules_count; i++) {
        const dtkv_access_rule_t *later = dtkv_access_find (&self->forward->rules[i], &named);
        dt_buffer_t rest = {};
        stays = later != nullptr;
        has_lost |= !later || backup_drop_revoked (dtkv_slice_of (&text), later->written.text,
                                                   false, &rest) != BACKUP_REVOKED_NONE;
        dt_buffer_deinit (&text);
        text = rest;
    }
    if (has_lost) {
        msgpack_write_bin (&self->edits, path.data, path.bytes);
        if (stays) {
            msgpack_write_bin (&self->edits, text.data, (uint32_t) text.bytes);
        } else {
            msgpack_write_nil (&self->edits);
        }
        dt_log (self->forward->later.env,
                self->forward->has_told_rules ? DT_LOG_DEBUG : DT_LOG_INFO, s_part,
                "the principal %.*s %s", (int) named.name.bytes, named.name.data,
                stays ? "is restored without the client keys and tokens that it has lost since"
                      : "has been removed since, and is not restored");
    }
    dt_buffer_deinit (&text);
}

static void s_plan_rules (s_work_t *self, const dtkv_access_t *access)
{
    node_restore_forward_t *forward = self->forward;
    const uint32_t group = access->source ? access->source : self->tree->group_id;
    if (forward->rules_group != group) {
        forward->rules_group = group;
        s_drop_rules (forward);
        s_look_later (self, group, s_take_rules);
    }
    static const char who[] = DTKV_ACCESS_PATH_WHO;
    const dtkv_node_t *top = dtkv_tree_find (self->tree, (const uint8_t *) who, strlen (who));
    if (forward->rules_count == 0 || !top || !dtkv_node_is_directory (top)) {
        return;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), who, strlen (who));
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (!dtkv_node_is_directory (node)) {
            s_plan_principal (self, (msgpack_slice_t){walk.path.data, (uint32_t) walk.path.bytes},
                              node);
        }
    }
    dtkv_walk_deinit (&walk);
    forward->has_told_rules |= self->edits.bytes > 0;
}

// If authentication was turned off later, the restored users are the stricter choice.
static void s_take_users (void *context, const dtkv_store_t *store, uint64_t wall_ms)
{
    (void) wall_ms;
    s_work_t *self = context;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->users.data, self->users.bytes);
    while (msgpack_cursor_has_bytes (&cursor)) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const dtkv_node_t *later = dtkv_tree_find (dtkv_store_tree (store), path.data, path.bytes);
        const dtkv_node_t *own = dtkv_tree_find (self->tree, path.data, path.bytes);
        const msgpack_slice_t old = s_value (own);
        if (s_has_users (later) && (!self->is_at_heir || later->create_ms == own->create_ms) &&
            dtkv_bytes_compare (old.data, old.bytes, dtkv_node_value (later), later->value_bytes) !=
                0) {
            msgpack_write_bin (&self->edits, path.data, path.bytes);
            msgpack_write_bin (&self->edits, dtkv_node_value (later), later->value_bytes);
            dt_log_info (self->forward->later.env, s_part,
                         "etcd's users in %.*s have changed since, and keep their latest state",
                         (int) path.bytes, path.data);
        }
    }
}

static void s_plan_users (s_work_t *self)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, self->tree->root, nullptr, 0);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (document_may_hold_etcd_users ((dt_bytes_t){walk.path.data, walk.path.bytes}) &&
            s_has_users (node)) {
            msgpack_write_bin (&self->users, walk.path.data, (uint32_t) walk.path.bytes);
        }
    }
    dtkv_walk_deinit (&walk);
    if (self->users.bytes > 0) {
        s_look_later (self, self->tree->group_id, s_take_users);
    }
}

static void s_edit (const s_work_t *self, const dtkv_change_t *change)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->edits.data, self->edits.bytes);
    while (msgpack_cursor_has_bytes (&cursor)) {
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        dtkv_node_t *node = dtkv_tree_find (self->tree, name.data, name.bytes);
        const dtkv_path_t path = {
            .data = name.data,
            .bytes = name.bytes,
            .parent_bytes = name.bytes > node->name_bytes ? name.bytes - node->name_bytes - 1 : 0};
        if (msgpack_cursor_take_nil (&cursor)) {
            dtkv_tree_remove (self->tree, change, node, &path);
        } else {
            const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
            dtkv_tree_overwrite (self->tree, change, node, &path, value.data, value.bytes);
        }
    }
}

uint64_t node_restore_forward_revoke (node_restore_forward_t *self, dtkv_store_t *store,
                                      uint64_t position)
{
    s_work_t work = {self, .tree = dtkv_store_mover (store)->tree};
    if (dtkv_store_own_access (store)->in_force) {
        s_plan_rules (&work, dtkv_store_own_access (store));
    }
    s_plan_users (&work);
    uint64_t hash = 0;
    if (work.edits.bytes > 0) {
        s_edit (&work, &(dtkv_change_t){position + work.tree->index_offset,
                                        self->later.restored->finished_ms, DTKV_ACCESS_LOCAL});
        hash = dt_hash64 (work.edits.data, work.edits.bytes, 0) | 1;
        self->has_changes = true;
    }
    dt_buffer_deinit (&work.users);
    dt_buffer_deinit (&work.edits);
    return hash;
}

// --- indexes -------------------------------------------------------------------------------------

// A subtree that moved after the backup may have raised this group's indexes to those of any other
// group. These are whole steps ahead if that group has been through more restores, so the difference
// is made up.
uint64_t node_restore_forward_step (const node_restore_forward_t *self,
                                    const backup_manifest_t *manifest, uint32_t group)
{
    uint64_t own = 0, most = 0;
    for (size_t i = 0; manifest && i < manifest->groups_count; i++) {
        const backup_group_t *saved = &manifest->groups[i];
        const uint64_t steps = (saved->index + saved->index_offset) / NODE_RESTORE_STEP;
        own = saved->id == group ? steps : own;
        most = MAX (steps, most);
    }
    return (most - own + 1) * NODE_RESTORE_STEP + backup_later_lead (&self->later, group);
}

// --- the report ----------------------------------------------------------------------------------

void node_restore_forward_report (const node_restore_forward_t *self)
{
    const dt_env_t *env = self->later.env;
    if (self->has_changes || self->later.highest.groups_count > 0) {
        dt_log_warn (env, s_part,
                     "this restore has taken %s from the later backups or logs beside %s. Give the "
                     "other nodes those too, or they will refuse this node",
                     self->has_changes ? "revocations" : "a higher index", self->later.path);
    }
    if (self->has_credentials) {
        char time[DT_MOMENT_TEXT_BYTES] = "the backup";
        if (self->known_ms != 0) {
            dt_moment_write (self->known_ms, time);
        }
        dt_log_warn (
            env, s_part,
            "no revocation after %s is known here, so client keys, tokens and etcd's users "
            "that were revoked later work again. Permissions are those of the restored "
            "moment. Check both before clients connect (dtctl access show, dtctl token ls)",
            time);
    }
    dt_log_info (
        env, s_part,
        "fencing tokens keep rising, unless the cluster has been restored or revived twice "
        "since the newest backup that is known here. In that case, run dtctl raise-index "
        "before clients connect");
}
