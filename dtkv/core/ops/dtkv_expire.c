#include "dtkv/core/ops/dtkv_expire.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "raft/session/dtkv_cost.h"

enum { HIDDEN_DELAY_MS = 1000 };

static void s_tell_audit (dtkv_audit_t *audit, const dtkv_node_t *node)
{
    dt_buffer_t path = {0};
    dtkv_node_path (node, &path);
    dtkv_audit_note_gone (audit, path.data, (uint32_t) path.bytes);
    dt_buffer_deinit (&path);
}

// Remove a node. Returns how many nodes that were.
static uint64_t s_remove (dtkv_tree_t *tree, const dtkv_sessions_t *sessions, dtkv_node_t *node,
                          const dtkv_change_t *change, uint64_t now_ms, dtkv_types_t *types)
{
    if (dtkv_hidden_has (&tree->hidden, node)) {
        uint64_t budget = UINT64_MAX; // It is a copy that this group has given away.
        dtkv_hidden_remove (tree, node, &budget);
        return UINT64_MAX - budget;
    }
    if (tree->audit) {
        s_tell_audit (tree->audit, node);
    }
    tree->topics->feeds.expiry_index = change->index;
    if (dtkv_node_is_lock (node)) {
        return dtkv_lock_leave (tree, sessions, change, now_ms, node);
    }
    dt_buffer_t bytes = {0};
    dtkv_node_path (node, &bytes);
    dtkv_path_t path = {
        .data = bytes.data,
        .bytes = (uint32_t) bytes.bytes,
        .parent_bytes = (uint32_t) (bytes.bytes - node->name_bytes),
    };
    path.parent_bytes -= path.parent_bytes > 0; // the dot
    uint64_t nodes =
        1 + (dtkv_node_is_directory (node) ? dtkv_node_directory (node)->descendants : 0);
    dtkv_types_remove (types, node, &path);
    dtkv_tree_remove (tree, change, node, &path);
    dt_buffer_deinit (&bytes);
    return nodes;
}

void dtkv_expire_remove (dtkv_tree_t *tree, dtkv_node_t *node, const dtkv_change_t *change,
                         uint64_t now_ms)
{
    (void) s_remove (tree, NULL, node, change, now_ms, NULL);
}

// A key goes with its directory if the session owns that too. Returns how many nodes are left.
static uint32_t s_omit_nested (dtkv_node_t **nodes, uint32_t count, uint64_t session)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const dtkv_directory_t *above = dtkv_tree_temporary_above (nodes[i]->parent);
        if (!above || above->temporary->lifetime.owner != session) {
            nodes[kept++] = nodes[i];
        }
    }
    return kept;
}

uint64_t dtkv_end_session (dtkv_tree_t *tree, dtkv_sessions_t *sessions, dtkv_session_t *session,
                           const dtkv_change_t *change, uint64_t now_ms, dtkv_types_t *types)
{
    const dtkv_ending_t ending = {session, session->deadline_ms <= now_ms, change->wall_ms, now_ms};
    uint64_t removed = DTKV_SUM (DTKV_ENTRY_ORDER, end_session, tree, &ending);
    uint32_t count = dtkv_temporaries_owned (&tree->temporaries, session->id);
    dtkv_node_t **nodes = dt_zalloc (count + 1, sizeof nodes[0]);
    dtkv_temporaries_list (&tree->temporaries, session->id, nodes);
    count = s_omit_nested (nodes, count, session->id);
    count -= count > 1 && dt_planted (DT_PLANTED_SESSION_NODES_LEFT);
    for (uint32_t i = 0; i < count; i++) {
        removed += s_remove (tree, sessions, nodes[i], change, now_ms, types);
        raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
    }
    free (nodes);
    dtkv_sessions_close (sessions, session);
    return removed;
}

void dtkv_expire_renew (dtkv_tree_t *tree, dtkv_node_t *node, const dtkv_change_t *change,
                        dtkv_lifetime_t lifetime)
{
    dt_buffer_t bytes = {0};
    dtkv_node_path (node, &bytes);
    const dtkv_path_t path = {.data = bytes.data, .bytes = (uint32_t) bytes.bytes};
    dtkv_tree_renew (tree, change, node, &path, &lifetime);
    dt_buffer_deinit (&bytes);
}

// Only the source of a move knows whether a hidden node has expired or was renewed. A node that a
// transaction holds must stay as its trial has found it.
void dtkv_expire_postpone (dtkv_tree_t *tree, dtkv_node_t *node, const dtkv_change_t *change,
                           uint64_t now_ms)
{
    dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    lifetime.deadline_ms =
        now_ms + (dtkv_claims_keep_node (tree, node) ? DTKV_HOLDS_RETRY_MS : HIDDEN_DELAY_MS);
    dtkv_expire_renew (tree, node, change, lifetime);
}

// Does the node end before the session?
static bool s_node_first (const dtkv_node_t *node, const dtkv_session_t *session)
{
    uint64_t deadline_ms = dtkv_node_temporary (node)->lifetime.deadline_ms;
    return deadline_ms != session->deadline_ms ? deadline_ms < session->deadline_ms
                                               : node->create_index < session->opened;
}

// A session that has expired, but cannot be removed yet because a transaction holds one of its nodes.
typedef struct {
    dtkv_session_t *session;
    uint64_t deadline_ms;
} s_spared_t;

// The sessions are out of the way only during the entry, so they stay expired.
static void s_restore_spared (dtkv_sessions_t *sessions, dt_buffer_t *run)
{
    const s_spared_t *spared = (const void *) run->data;
    for (size_t i = 0; i < run->bytes / sizeof *spared; i++) {
        dtkv_sessions_set_deadline (sessions, spared[i].session, spared[i].deadline_ms);
    }
    dt_buffer_deinit (run);
}

void dtkv_expire (dtkv_tree_t *tree, dtkv_sessions_t *sessions, const dtkv_change_t *change,
                  uint64_t now_ms, dtkv_types_t *types)
{
    uint64_t work = 0;
    uint64_t until_ms = now_ms + (dt_planted (DT_PLANTED_TTL_EARLY) ? 1000 : 0);
    dt_buffer_t spared = {0};
    while (work < DTKV_EXPIRE_MAX && !dtkv_types_is_exhausted (types) &&
           dtkv_expire_due_ms (tree, sessions) <= until_ms) {
        dtkv_node_t *node =
            dtkv_temporaries_first_due (&tree->temporaries, DTKV_EXPIRY_KEYS, until_ms, tree->pacer);
        dtkv_session_t *session = dtkv_sessions_first (sessions);
        if (!node && (!session || session->deadline_ms > until_ms)) {
            break; // Only timers and removed nodes were due.
        }
        const bool is_session = !node || (session && !s_node_first (node, session));
        if (is_session && dtkv_claims_keep_session (tree, session->id)) {
            const s_spared_t one = {session, session->deadline_ms};
            dt_buffer_append (&spared, &one, sizeof one);
            dtkv_sessions_set_deadline (sessions, session, DTKV_SESSION_SPARED);
        } else if (is_session) {
            work += 1 + dtkv_end_session (tree, sessions, session, change, now_ms, types);
        } else if (dtkv_hidden_has (&tree->hidden, node) || dtkv_claims_keep_node (tree, node)) {
            dtkv_expire_postpone (tree, node, change, now_ms);
            work++;
        } else {
            work += s_remove (tree, sessions, node, change, now_ms, types);
        }
    }
    tree->expiry_retry_ms = spared.bytes > 0 && work < DTKV_EXPIRE_MAX ? now_ms + DTKV_HOLDS_RETRY_MS : 0;
    s_restore_spared (sessions, &spared);
}

uint64_t dtkv_expire_due_ms (const dtkv_tree_t *tree, const dtkv_sessions_t *sessions)
{
    const dtkv_session_t *session = dtkv_sessions_first (sessions);
    uint64_t node_ms = dtkv_temporaries_due_ms (&tree->temporaries);
    uint64_t session_ms = session ? session->deadline_ms : UINT64_MAX;
    return node_ms < session_ms ? node_ms : session_ms;
}
