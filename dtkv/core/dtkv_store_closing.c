// The checks hold nothing, so a key must not slip past them. One that is attached by a decision before the
// home's check has a guest or a hold in its group. A later decision leaves its index in the session, and a
// move changes the mount points of its source. The close is refused then, and the checks are repeated.

#include "dtkv/core/dtkv_store_closing.h"

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_store_sessions.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_session_shared.h"

static bool s_may_write (const dtkv_store_t *self, const uint8_t *path, size_t bytes)
{
    dt_assert (self->who); // While rules are in force, every entry is applied for a principal.
    return dtkv_access_may (&self->access, self->who, PROTOCOL_RIGHT_WRITE, path, bytes);
}

static bool s_may_write_keys (const dtkv_store_t *self, uint64_t owner)
{
    const dtkv_temporaries_t *all = &self->tree.temporaries;
    dt_buffer_t path = {0};
    bool may = true;
    for (const dtkv_temporary_t *owned = dtkv_temporaries_of (all, owner); may && owned;
         owned = dtkv_temporaries_next (all, owned)) {
        dt_buffer_clear (&path);
        dtkv_node_path (owned->node, &path);
        may = s_may_write (self, path.data, path.bytes);
    }
    dt_buffer_deinit (&path);
    return may;
}

static bool s_may_write_guests (const dtkv_store_t *self, uint64_t home, uint64_t id,
                                uint64_t opened)
{
    dt_buffer_t found = {0};
    dtkv_store_find_guests (&self->sessions, home, id, &found);
    const uint64_t *ids = (const void *) found.data;
    bool may = true;
    for (size_t i = 0; may && i < found.bytes / sizeof *ids; i++) {
        const dtkv_session_t *guest = dtkv_sessions_find (&self->sessions, ids[i], 0);
        dt_assert (guest);
        may = guest->identity->home_opened != opened || s_may_write_keys (self, guest->id);
    }
    dt_buffer_deinit (&found);
    return may;
}

// Whether the principal may not write one of the paths between two positions.
static bool s_has_foreign (const dtkv_store_t *self, const dt_ranked_t *paths, size_t at,
                           size_t end)
{
    for (; at < end; at++) {
        const dtkv_mount_t *mount = dt_ranked_at (paths, at);
        if (!s_may_write (self, mount->path, mount->path_bytes)) {
            return true;
        }
    }
    return false;
}

// A grant covers a whole subtree, so nothing below a mount point that the principal may write is asked.
// A mark or a left area does not say where its subtree is now. The group that keeps the rules is the first
// one, and its mount points lead there. Only the home needs this: the others were reached from above.
static void s_list_groups (const dtkv_store_t *self, bool is_home, dt_buffer_t *list)
{
    if (s_may_write (self, (const uint8_t *) "", 0)) {
        return;
    }
    const dtkv_mounts_t *mounts = &self->tree.mounts;
    const dt_ranked_t *areas = &mounts->borders[DTKV_LEFT_AREA];
    size_t at = dtkv_mounts_after_group (mounts, 0);
    if (is_home && self->access.source != 0 &&
        (s_has_foreign (self, &mounts->by_group, 0, at) ||
         s_has_foreign (self, areas, 0, dt_ranked_count (areas)))) {
        msgpack_write_uint (list, self->access.source);
    }
    for (const dtkv_mount_t *first; (first = dt_ranked_at (&mounts->by_group, at));) {
        const size_t end = dtkv_mounts_after_group (mounts, first->group);
        dt_assert (end > at);
        if (s_has_foreign (self, &mounts->by_group, at, end)) {
            msgpack_write_uint (list, first->group);
        }
        at = end;
    }
}

static bool s_needs_checks (const dtkv_store_t *self, const dtkv_session_t *session)
{
    dt_buffer_t groups = {0};
    if (dtkv_store_may_have_guests (self, session)) {
        s_list_groups (self, true, &groups);
    }
    const bool needs = groups.bytes > 0;
    dt_buffer_deinit (&groups);
    return needs;
}

static bool s_are_checks_current (const dtkv_store_t *self, const dtkv_session_t *session,
                                  const dtkv_cross_step_t *step)
{
    return session->ack < step->since && self->tree.migration->switch_index < step->since &&
           self->tree.mounts.digest == step->mounts;
}

static int s_ask_for_checks (dtkv_store_t *self)
{
    self->obstacle = RAFT_OBSTACLE_SPANS;
    return dtkv_refuse (self->why, DTKV_BUSY,
                        "the permissions for the session's keys in other groups could not be "
                        "checked; try again");
}

int dtkv_store_permit_closing (dtkv_store_t *self, const dtkv_session_t *session)
{
    const dtkv_cross_step_t *step = dtkv_store_step (self);
    if (step && step->ticket != session->opened) { // The id has been opened again.
        return s_ask_for_checks (self);
    }
    if (!dtkv_principal_is_shared (session->principal) || !self->access.in_force) {
        return 0;
    }
    // The home has guests of its own sessions if a subtree has come back.
    if ((step && (step->flags & DTKV_CROSS_DENIES)) || !s_may_write_keys (self, session->id) ||
        (self->agreed.has_level_11 &&
         !s_may_write_guests (self, self->tree.group_id, session->id, session->opened))) {
        // The caller may not be allowed to know the key's name.
        dtkv_store_set_why (self,
                            "closing a shared session needs the permission `write` on all keys "
                            "that are attached to it");
        return DTKV_DENIED;
    }
    return (step && s_are_checks_current (self, session, step)) || !s_needs_checks (self, session)
               ? 0
               : s_ask_for_checks (self);
}

// Whether an unfinished transaction may attach a key to the step's session.
static bool s_is_promised (const dtkv_store_t *self, const dtkv_cross_step_t *step)
{
    const dtkv_holds_t *holds = &self->tree.cross->holds;
    bool is_promised = false;
    for (size_t at = 0; !is_promised && at < holds->items.count; at++) {
        const dtkv_hold_t *hold = dtkv_holds_at (holds, at);
        if (hold->home == step->home) {
            dtkv_caller_t caller = {0};
            dtkv_caller_read (&caller, hold->caller);
            is_promised = dtkv_caller_guest (&caller, step->session_id) != NULL;
            dtkv_caller_deinit (&caller);
        }
    }
    return is_promised;
}

int dtkv_store_check_closing (dtkv_store_t *self, const dtkv_cross_step_t *step, dt_buffer_t *list)
{
    const bool is_home = step->home == self->tree.group_id;
    const dtkv_session_t *original =
        is_home ? dtkv_sessions_find (&self->sessions, step->session_id, self->cluster_time_ms)
                : NULL;
    msgpack_write_uint (list, original ? original->opened : 0);
    if (is_home && !original) {
        return 0;
    }
    if (!self->access.in_force || self->access.is_partial) {
        return DTKV_BUSY; // Its copy of the rules has not arrived yet.
    }
    if (!is_home && !s_may_write_guests (self, step->home, step->session_id, step->ticket)) {
        return DTKV_DENIED;
    }
    s_list_groups (self, is_home, list);
    return s_is_promised (self, step) ? DTKV_BUSY : 0;
}
