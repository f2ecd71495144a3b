// Sessions whose principal was removed from the access rules.

#include <string.h>

#include "dtkv/core/dtkv_store_sessions.h"

// The keys of a shared session belong to their paths, and must not go with its holder.
static uint64_t s_may_have_keys (const void *store, const dtkv_session_t *session)
{
    const dtkv_store_t *self = store;
    dt_buffer_t guests = {0};
    dtkv_store_find_guests (&self->sessions, self->tree.group_id, session->id, &guests);
    const bool has_guests = guests.bytes > 0;
    dt_buffer_deinit (&guests);
    return has_guests || dtkv_store_may_have_guests (self, session) ||
           dtkv_temporaries_of (&self->tree.temporaries, session->id);
}

uint32_t dtkv_store_orphans (const dtkv_store_t *self, uint64_t *session_ids, uint32_t count_max)
{
    const dtkv_node_t *top =
        dtkv_tree_find (&self->tree, (const uint8_t *) DTKV_ACCESS_PATH, strlen (DTKV_ACCESS_PATH));
    const session_view_t view = {&self->sessions, &self->access, self->cluster_time_ms,
                                 s_may_have_keys, self};
    return top ? session_ops_orphans (&view, self->newer, top->create_index, session_ids, count_max)
               : 0;
}
