// The read group_usage is here too, so that it reports the very numbers by which requests are refused.

#include "dtkv/core/ops/dtkv_share.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/core/tree/dtkv_by_path.h"
#include "raft/session/dtkv_session_shared.h"
#include "raft/session/session_usage.h"
#include "transport/protocol/msgpack_writer.h"

// FROZEN: these decide the results of log entries.
enum {
    // A grant that has only these rights makes nothing count for its principal.
    VISITING = PROTOCOL_RIGHT_LIST | PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WATCH |
               PROTOCOL_RIGHT_LOCK | PROTOCOL_RIGHT_OPERATE | PROTOCOL_RIGHT_PUBLISH,
    READERS_PART = 10, // All readers together have no more than this part of the leases.
};

enum { SHOWN_BYTES = 200 };

// --- tables --------------------------------------------------------------------------------------

static uint64_t s_size (const dtkv_tree_t *tree, protocol_pool_t pool, const dtkv_limits_t *limits)
{
    static const uint64_t sizes[PROTOCOL_POOLS] = {
        [PROTOCOL_POOL_VERSIONED] = DTKV_SCOPES_MAX,  [PROTOCOL_POOL_TRACKS] = DTKV_TRACKS_MAX,
        [PROTOCOL_POOL_TOPICS] = PROTOCOL_TOPICS_MAX, [PROTOCOL_POOL_QUEUES] = PROTOCOL_QUEUES_MAX,
        [PROTOCOL_POOL_FEEDS] = PROTOCOL_FEEDS_MAX,   [PROTOCOL_POOL_MOUNTS] = DTKV_MOUNTS_MAX,
    };
    if (!tree->has_shares && (pool == PROTOCOL_POOL_MOUNTS || pool == PROTOCOL_POOL_TOPICS)) {
        return pool == PROTOCOL_POOL_MOUNTS ? limits->batch_items_max : dtkv_topics_max (false);
    }
    return sizes[pool];
}

static bool s_is_below (const uint8_t *path, size_t bytes, msgpack_slice_t top)
{
    return dtkv_path_is_below (path, bytes, top.data, top.bytes);
}

static uint64_t s_count_scopes (const dtkv_versions_t *versions, msgpack_slice_t top)
{
    uint64_t count = 0;
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (versions, top.data, top.bytes, &scope); has;
         has = dtkv_scope_next (versions, top.bytes, &scope)) {
        count += scope.path_bytes >= top.bytes;
    }
    return count;
}

static uint64_t s_count_feeds (const dtkv_feeds_t *feeds, msgpack_slice_t top)
{
    uint64_t count = 0;
    for (size_t i = 0; i < feeds->count; i++) {
        count += s_is_below (feeds->items[i].topic.data, feeds->items[i].topic.bytes, top);
    }
    return count;
}

static dtkv_topic_use_t s_topic_use (const dtkv_tree_t *tree, msgpack_slice_t top)
{
    const dtkv_directory_t *directory = dtkv_find_directory (tree, top.data, top.bytes);
    return directory ? directory->topic_use : (dtkv_topic_use_t){0};
}

// The entries of a table at and below a path.
static uint64_t s_count (const dtkv_tree_t *tree, protocol_pool_t pool, msgpack_slice_t top)
{
    raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
    switch (pool) {
    case PROTOCOL_POOL_VERSIONED:
        return s_count_scopes (tree->versions, top);
    case PROTOCOL_POOL_TRACKS:
        return dtkv_tracks_count (tree->tracks, top);
    case PROTOCOL_POOL_TOPICS:
        return s_topic_use (tree, top).topics;
    case PROTOCOL_POOL_QUEUES:
        return s_topic_use (tree, top).queues;
    case PROTOCOL_POOL_FEEDS:
        return s_count_feeds (&tree->topics->feeds, top);
    default:
        dt_assert (pool == PROTOCOL_POOL_MOUNTS);
        return dtkv_by_path_end (&tree->mounts.items, top.data, top.bytes) -
               dtkv_by_path_before (&tree->mounts.items, top.data, top.bytes);
    }
}

// What is granted on the root says nothing about whose an entry is.
static bool s_gives_subtree (const dtkv_grant_t *grant)
{
    return (grant->rights & ~(uint32_t) VISITING) && grant->path_bytes > 0;
}

static void s_collect_path (void *paths, const dtkv_grant_t *grant)
{
    const msgpack_slice_t path = {grant->path, grant->path_bytes};
    dt_buffer_append (paths, &path, s_gives_subtree (grant) ? sizeof path : 0);
}

static int s_compare_paths (const void *one, const void *other)
{
    const msgpack_slice_t *a = one;
    const msgpack_slice_t *b = other;
    return dtkv_path_compare (a->data, a->bytes, b->data, b->bytes);
}

static session_share_t s_share_of_table (const dtkv_tree_t *tree, const dtkv_principal_t *who,
                                         protocol_pool_t pool, session_share_t whole)
{
    dt_buffer_t collected = {0};
    dtkv_access_each_grant (tree->access, who, s_collect_path, &collected);
    msgpack_slice_t *paths = (void *) collected.data;
    const size_t count = collected.bytes / sizeof *paths;
    if (count > 0) {
        qsort (paths, count, sizeof *paths, s_compare_paths);
    }
    const bool is_table = protocol_ledger[pool].owner == PROTOCOL_OWNER_GRANTS;
    uint64_t used = 0;
    uint64_t left = UINT64_MAX; // In a pool of quotas: the least that one of the subtrees has left.
    for (size_t i = 0, top = 0; i < count; i++) {
        if (i > 0 && s_is_below (paths[i].data, paths[i].bytes, paths[top])) {
            continue;
        }
        top = i;
        used += is_table ? s_count (tree, pool, paths[i]) : 0;
        const dtkv_directory_t *directory =
            is_table ? NULL : dtkv_find_directory (tree, paths[i].data, paths[i].bytes);
        if (directory && dtkv_topic_space_used (directory, pool) > 0) {
            raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
            used += dtkv_topic_space_used (directory, pool);
            left = dtkv_least (
                left, dtkv_topic_space_left (tree, directory, paths[i], pool, whole.limit));
        }
    }
    dt_buffer_deinit (&collected);
    return (session_share_t){used, is_table
                                       ? protocol_ledger_share (pool, whole.limit, whole.used, used)
                                   : left == UINT64_MAX ? whole.limit
                                                        : used + left};
}

static session_share_t s_whole_table (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                                      protocol_pool_t pool)
{
    return (session_share_t){s_count (tree, pool, (msgpack_slice_t){0}),
                             s_size (tree, pool, limits)};
}

static bool s_is_team (const dtkv_tree_t *tree, const dtkv_principal_t *who)
{
    return tree->has_shares && tree->access->in_force && who &&
           !dtkv_access_may (tree->access, who, PROTOCOL_RIGHT_WRITE, NULL, 0);
}

bool dtkv_share_applies (const dtkv_context_t *self)
{
    return s_is_team (self->tree, self->who);
}

typedef struct {
    msgpack_slice_t path;
    bool is_granted;
} s_search_t;

static void s_search_grant (void *context, const dtkv_grant_t *grant)
{
    s_search_t *search = context;
    search->is_granted |=
        s_gives_subtree (grant) &&
        dtkv_path_is_below (search->path.data, search->path.bytes, grant->path, grant->path_bytes);
}

bool dtkv_share_counts (const dtkv_context_t *self, msgpack_slice_t path)
{
    s_search_t search = {path, !dtkv_share_applies (self)};
    if (!search.is_granted) {
        dtkv_access_each_grant (self->tree->access, self->who, s_search_grant, &search);
    }
    return search.is_granted;
}

// --- what a quota on bytes implies ---------------------------------------------------------------

static int s_refuse_implied (const dtkv_context_t *self, const dtkv_quota_t *quota, uint64_t limit,
                             const char *what)
{
    const msgpack_slice_t path =
        quota->bound ? quota->bound->quota_path : (msgpack_slice_t){quota->path, quota->path_bytes};
    if (self->why) {
        dt_buffer_clear (self->why);
        dt_buffer_printf (self->why, "the quota of %s", path.bytes > 0 ? "" : "the root");
        dt_escape (self->why, path.data, dtkv_least (path.bytes, SHOWN_BYTES), "");
        dt_buffer_printf (self->why, " is %" PRIu64 " bytes, which allows %" PRIu64 " %s",
                          quota->limits.bytes_max, limit, what);
    }
    return protocol_why_end (self->why, PROTOCOL_REASON_KEY_QUOTA);
}

// What a subtree takes of its quota's allowance with one more entry; 0 if that entry is not counted. A table
// keeps the whole path of each mount point. The limit on keys is enough for short ones.
static uint64_t s_memory_with (const dtkv_tree_t *tree, msgpack_slice_t top, protocol_pool_t pool,
                               const dtkv_path_t *path)
{
    if (pool == PROTOCOL_POOL_MOUNTS && path->bytes > DTKV_MOUNT_SHORT_BYTES) {
        const dt_figures_t mounts = dtkv_by_path_below (&tree->mounts.items, top.data, top.bytes);
        return (s_count (tree, pool, top) + 1) *
               dtkv_most (mounts.of[DTKV_MOUNT_LONGEST], path->bytes);
    }
    const uint64_t cost = pool == PROTOCOL_POOL_TOPICS   ? DTKV_TOPIC_MEMORY + path->bytes
                          : pool == PROTOCOL_POOL_QUEUES ? DTKV_QUEUE_MEMORY
                                                         : 0;
    return cost > 0 ? s_topic_use (tree, top).memory + cost : 0;
}

static int s_judge_memory (const dtkv_context_t *self, protocol_pool_t pool,
                           const dtkv_path_t *path)
{
    const dtkv_quota_t *quota = dtkv_quotas_above (self->tree->quotas, path->data, path->bytes);
    for (; quota; quota = quota->above) {
        const msgpack_slice_t top = {quota->path, quota->path_bytes};
        if (s_memory_with (self->tree, top, pool, path) > dtkv_topic_memory_max (quota)) {
            return s_refuse_implied (self, quota, dtkv_topic_memory_max (quota),
                                     pool == PROTOCOL_POOL_MOUNTS
                                         ? "bytes for the paths of mount points; use a shorter "
                                           "path, or raise the quota's --bytes"
                                         : "bytes of memory for topics, queues and jobs; remove "
                                           "some, or raise the quota's --bytes");
        }
    }
    return 0;
}

int dtkv_share_judge_keys (const dtkv_context_t *self, const dtkv_quota_t *quota, uint64_t keys)
{
    const uint64_t limit = dtkv_quota_team_keys_max (quota);
    return keys > limit && dtkv_share_applies (self)
               ? s_refuse_implied (self, quota, limit, "keys; give it --keys to allow more")
               : 0;
}

void dtkv_share_mention_copies (const dtkv_context_t *self, const dtkv_quota_t *quota)
{
    const dtkv_directory_t *top = dtkv_find_directory (self->tree, quota->path, quota->path_bytes);
    if (top && dtkv_tree_copied (self->tree, top) > 0) {
        dt_buffer_printf (self->why,
                          "; copies of dead letters and stuck jobs take %" PRIu64 " bytes",
                          dtkv_tree_copied (self->tree, top));
    }
}

int dtkv_share_judge (const dtkv_context_t *self, protocol_pool_t pool, const dtkv_path_t *path)
{
    dt_assert (protocol_ledger[pool].owner == PROTOCOL_OWNER_GRANTS);
    if (!dtkv_share_applies (self)) {
        return 0;
    }
    const int code = s_judge_memory (self, pool, path);
    const session_share_t whole = s_whole_table (self->tree, self->limits, pool);
    // Nobody is over a share while all entries together would fit into one.
    if (code || whole.used < protocol_ledger_share (pool, whole.limit, 0, 0)) {
        return code;
    }
    return session_share_judge (s_share_of_table (self->tree, self->who, pool, whole), pool,
                                PROTOCOL_REASON_OVER_SHARE, self->why);
}

// --- sessions ------------------------------------------------------------------------------------

// Principals that may write the same paths are one team, which is known by a hash of those paths.
enum { TEAM_READERS, TEAM_NONE, TEAM_UNKNOWN };

static void s_hash_grant (void *team, const dtkv_grant_t *grant)
{
    if (grant->rights & PROTOCOL_RIGHT_WRITE) {
        *(uint64_t *) team += dt_hash64 (grant->path_bytes > 0 ? grant->path : (const void *) "",
                                         grant->path_bytes, 1);
    }
}

static uint64_t s_team (const dtkv_tree_t *tree, const dtkv_principal_t *who)
{
    uint64_t team = who->number == DTKV_ACCESS_LOCAL ? TEAM_UNKNOWN : TEAM_READERS;
    dtkv_access_each_grant (tree->access, who, s_hash_grant, &team);
    raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
    return team;
}

// Whom the sessions of one owner are charged to as leases.
typedef struct {
    uint64_t team;
    dt_buffer_t path; // If the holder was removed: a key of its leases. They count for its writers.
} s_payer_t;

static const dtkv_node_t *s_oldest_key (const dtkv_tree_t *tree, uint64_t session)
{
    const dtkv_node_t *oldest = NULL;
    for (const dtkv_temporary_t *owned = dtkv_temporaries_of (&tree->temporaries, session); owned;
         owned = dtkv_temporaries_next (&tree->temporaries, owned)) {
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
        if (!oldest || dtkv_deadlines_compare_created (owned->node, oldest) < 0) {
            oldest = owned->node;
        }
    }
    return oldest;
}

// One for each owner. A removed holder whose leases have no keys pays nothing, because they are closed.
static s_payer_t *s_payers_new (const dtkv_tree_t *tree, const dtkv_sessions_t *sessions)
{
    const dtkv_session_owners_t *owners = &sessions->owners;
    s_payer_t *payers = dt_zalloc (owners->count + 1, sizeof *payers);
    uint32_t removed = 0;
    for (uint32_t i = 0; i < owners->count; i++) {
        const uint64_t owner = owners->items[i].principal;
        const bool is_shared = dtkv_principal_is_shared (owner);
        const dtkv_principal_t *holder =
            is_shared ? dtkv_access_numbered (tree->access, owner & ~DTKV_SESSION_SHARED) : NULL;
        payers[i].team = holder                         ? s_team (tree, holder)
                         : owner == DTKV_SESSION_UNHELD ? TEAM_UNKNOWN
                                                        : TEAM_NONE;
        removed += is_shared && payers[i].team == TEAM_NONE;
    }
    for (const dtkv_session_t *session = dtkv_sessions_behind (sessions, 0); session && removed > 0;
         session = dtkv_sessions_next (session)) {
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
        s_payer_t *payer =
            dtkv_principal_is_shared (session->principal)
                ? payers + (dtkv_session_owners_at (owners, session->principal) - owners->items)
                : NULL;
        const dtkv_node_t *key =
            payer && payer->team == TEAM_NONE ? s_oldest_key (tree, session->id) : NULL;
        if (key) {
            payer->team = TEAM_UNKNOWN;
            dtkv_node_path (key, &payer->path);
            removed--;
        }
    }
    return payers;
}

static void s_payers_free (s_payer_t *payers, const dtkv_sessions_t *sessions)
{
    for (uint32_t i = 0; i < sessions->owners.count; i++) {
        dt_buffer_deinit (&payers[i].path);
    }
    free (payers);
}

// A team that is alone gets `sessions-max`.
static uint64_t s_leases_size (const dtkv_sessions_t *sessions, uint64_t team)
{
    const uint64_t size = sessions->limits->sessions_max + sessions->limits->sessions_max / 3;
    return team == TEAM_READERS ? size / READERS_PART + 1 : size;
}

// Readers have a pool of their own, so their leases take nothing from a gateway.
static session_share_t s_share_of_leases (const dtkv_tree_t *tree, const dtkv_sessions_t *sessions,
                                          const s_payer_t *payers, const dtkv_principal_t *who)
{
    const uint64_t team = s_team (tree, who);
    uint64_t total = 0;
    uint64_t used = 0;
    for (uint32_t i = 0; i < sessions->owners.count; i++) {
        const s_payer_t *payer = &payers[i];
        if (payer->team != TEAM_NONE && (payer->team == TEAM_READERS) == (team == TEAM_READERS)) {
            const bool pays =
                payer->team == team ||
                (payer->path.bytes > 0 && dtkv_access_may (tree->access, who, PROTOCOL_RIGHT_WRITE,
                                                           payer->path.data, payer->path.bytes));
            total += sessions->owners.items[i].sessions;
            used += pays ? sessions->owners.items[i].sessions : 0;
        }
    }
    const uint64_t size = s_leases_size (sessions, team);
    return team == TEAM_UNKNOWN
               ? (session_share_t){total, size}
               : (session_share_t){used,
                                   protocol_ledger_share (PROTOCOL_POOL_LEASES, size, total, used)};
}

int dtkv_share_judge_lease (const dtkv_tree_t *tree, const dtkv_sessions_t *sessions,
                            const dtkv_principal_t *who, dt_buffer_t *why)
{
    if (!tree->has_shares) {
        return sessions->shared < sessions->limits->sessions_max ? 0 : DTKV_TOO_MANY_SESSIONS;
    }
    const uint64_t team = s_team (tree, who);
    if (sessions->shared <
        protocol_ledger_share (PROTOCOL_POOL_LEASES, s_leases_size (sessions, team), 0, 0)) {
        return 0;
    }
    s_payer_t *payers = s_payers_new (tree, sessions);
    const session_share_t share = s_share_of_leases (tree, sessions, payers, who);
    s_payers_free (payers, sessions);
    return session_share_judge (share, PROTOCOL_POOL_LEASES, DTKV_TOO_MANY_SESSIONS, why);
}

// --- group_usage ---------------------------------------------------------------------------------

typedef struct {
    session_usage_t usage; // It is the first, so that the hooks can find the rest.
    const dtkv_tree_t *tree;
    session_share_t tables[PROTOCOL_POOLS]; // Of the pools that count what is stored at a path.
    s_payer_t *payers;                      // Owned.
} s_report_t;

static void s_report_between (session_usage_t *usage)
{
    const dtkv_tree_t *tree = ((const s_report_t *) usage)->tree;
    session_usage_add (usage, NULL, PROTOCOL_POOL_HOLD_BYTES,
                       (session_share_t){tree->cross->holds.memory, DTKV_HOLDS_BYTES_MAX});
    session_usage_add (usage, NULL, PROTOCOL_POOL_OUTBOX_BYTES,
                       (session_share_t){tree->topics->taps.bytes, DTKV_OUTBOX_BYTES_MAX});
}

static void s_report_all (s_report_t *self)
{
    const dtkv_sessions_t *sessions = self->usage.sessions;
    const uint64_t size = self->tree->has_shares ? s_leases_size (sessions, TEAM_UNKNOWN)
                                                 : sessions->limits->sessions_max;
    session_usage_add (&self->usage, NULL, PROTOCOL_POOL_LEASES,
                       (session_share_t){sessions->shared, size});
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        session_usage_add (&self->usage, NULL, pool, self->tables[pool]);
    }
}

static void s_report_last (session_usage_t *usage, const dtkv_principal_t *who)
{
    s_report_t *self = (s_report_t *) usage;
    if (!who) {
        s_report_all (self);
        return;
    }
    const dtkv_tree_t *tree = self->tree;
    const dtkv_sessions_t *sessions = usage->sessions;
    session_usage_add (usage, who, PROTOCOL_POOL_HOLD_BYTES,
                       (session_share_t){dtkv_holds_memory_of (&tree->cross->holds, who->number),
                                         dtkv_holds_share (&tree->cross->holds, who->number)});
    session_usage_add (usage, who, PROTOCOL_POOL_OUTBOX_BYTES,
                       (session_share_t){dtkv_taps_bytes_of (&tree->topics->taps, who->number),
                                         dtkv_taps_share (&tree->topics->taps, who->number)});
    if (dtkv_session_owners_count (&sessions->owners, DTKV_SESSION_SHARED | who->number) > 0) {
        session_usage_add (usage, who, PROTOCOL_POOL_LEASES,
                           s_share_of_leases (tree, sessions, self->payers, who));
    }
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        if (self->tables[pool].used > 0 && s_is_team (tree, who)) {
            session_usage_add (usage, who, pool,
                               s_share_of_table (tree, who, pool, self->tables[pool]));
        }
    }
}

static void s_decode_usage (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    session_ops_decode (PROTOCOL_GROUP_USAGE, &request->session, decoder);
}

static int dtkv_group_usage (const dtkv_view_t *view, const dtkv_request_t *request,
                             dt_buffer_t *reply)
{
    const dtkv_tree_t *tree = view->tree;
    s_report_t report = {.usage = {.sessions = view->sessions,
                                   .own = tree->access,
                                   .permit = view->permit,
                                   .has_shares = tree->has_shares,
                                   .add_between = s_report_between,
                                   .add_last = s_report_last},
                         .tree = tree,
                         .payers = s_payers_new (tree, view->sessions)};
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        if (protocol_ledger[pool].owner == PROTOCOL_OWNER_GRANTS) {
            report.tables[pool] = s_whole_table (tree, view->limits, pool);
        }
    }
    const dtkv_topic_sums_t *sums = &tree->topics->sums;
    const uint64_t copied_max = tree->topics->copied_bytes_max;
    report.tables[PROTOCOL_POOL_JOBS] =
        (session_share_t){sums->jobs_and_takes, PROTOCOL_GROUP_JOBS_MAX};
    report.tables[PROTOCOL_POOL_COPIES] =
        (session_share_t){sums->copied_bytes, dtkv_least (copied_max ? copied_max : UINT64_MAX,
                                                          DTKV_GROUP_COPIED_BYTES_MAX)};
    report.tables[PROTOCOL_POOL_TOPIC_MEMORY] =
        (session_share_t){tree->root->topic_use.memory, PROTOCOL_USAGE_NONE};
    session_usage_write (&report.usage, request->session.first_principal, reply);
    s_payers_free (report.payers, view->sessions);
    return DTKV_SUCCESS;
}

DTKV_READ (group_usage, 0, s_decode_usage);
