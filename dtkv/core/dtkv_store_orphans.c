// Sessions whose principal was removed from the access rules.

#include <string.h>

#include "dtkv/core/dtkv_store_sessions.h"
#include "raft/session/dtkv_session_shared.h"

// The rules that the node heard of count only if they continue the group's own copy. Older ones
// would lack a principal that was added since, and its sessions must not end.
static const dtkv_access_t *s_newest_rules (const dtkv_store_t *self)
{
    const dtkv_access_t *own = &self->access;
    const dtkv_access_t *heard = self->newer;
    bool continues = heard && own->source != 0 && heard->source == own->source &&
                     heard->source_index > own->source_index;
    return continues ? heard : own;
}

// May it own a session?
static bool s_is_known (const dtkv_access_t *rules, uint64_t principal)
{
    const uint64_t holder = principal & ~DTKV_SESSION_SHARED;
    return holder == DTKV_ACCESS_NOBODY
               ? rules->has_anyone
               : principal == DTKV_SESSION_UNHELD || dtkv_access_numbered (rules, holder);
}

static bool s_knows_all_owners (const dtkv_access_t *rules, const dtkv_session_owners_t *owners)
{
    for (uint32_t i = 0; i < owners->count; i++) {
        if (!s_is_known (rules, owners->items[i].principal)) {
            return false;
        }
    }
    return true;
}

// The keys of a shared session belong to their paths, and must not go with its holder.
static bool s_may_have_keys (const dtkv_store_t *self, const dtkv_session_t *session)
{
    dt_buffer_t guests = {0};
    dtkv_store_find_guests (&self->sessions, self->tree.group_id, session->id, &guests);
    const bool has_guests = guests.bytes > 0;
    dt_buffer_deinit (&guests);
    return has_guests || dtkv_store_may_have_guests (self, session) ||
           dtkv_temporaries_of (&self->tree.temporaries, session->id);
}

uint32_t dtkv_store_orphans (const dtkv_store_t *self, uint64_t *session_ids, uint32_t count_max)
{
    const dtkv_access_t *rules = s_newest_rules (self);
    const dtkv_node_t *top =
        dtkv_tree_find (&self->tree, (const uint8_t *) DTKV_ACCESS_PATH, strlen (DTKV_ACCESS_PATH));
    if (!top || !self->access.in_force || !rules->in_force || rules->is_partial ||
        self->sessions.count == 0) {
        return 0;
    }
    const dtkv_session_t *session = s_knows_all_owners (rules, &self->sessions.owners)
                                        ? NULL
                                        : dtkv_sessions_behind (&self->sessions, 0);
    uint32_t count = 0;
    for (; session && count < count_max; session = dtkv_sessions_next (session)) {
        // A session from before there were rules never belonged to the principal `anyone`. Only the
        // home group of a guest knows whether the original is such a session, and the guest ends with it.
        bool had_owner = session->principal != DTKV_ACCESS_NOBODY ||
                         (session->opened > top->create_index && !dtkv_session_is_guest (session));
        if (had_owner && session->deadline_ms > self->cluster_time_ms &&
            !s_is_known (rules, session->principal) &&
            !(dtkv_principal_is_shared (session->principal) && s_may_have_keys (self, session))) {
            session_ids[count++] = session->id;
        }
    }
    return count;
}
