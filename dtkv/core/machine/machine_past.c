#include "dtkv/core/machine/machine_past.h"

#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/session/dtkv_helpers.h"

enum { HISTORY_BYTES_MIN = 256 * 1024, HISTORY_BYTES_MAX = 1024 * 1024 * 1024 }; // Of a replay.

static dtkv_store_t *s_store (const dt_machine_t *machine)
{
    return dtkv_machine_store ((dt_machine_t *) machine);
}

static bool s_has_revisions (const dt_machine_t *live)
{
    return dtkv_store_tree (s_store (live))->tracks != nullptr;
}

static uint64_t s_expire (dt_machine_t *live, uint64_t now_ms)
{
    return dtkv_store_expire_past (s_store (live), now_ms);
}

static bool s_wants_replay (dt_machine_t *live, const raft_past_query_t *query, int code,
                            raft_past_start_t *start)
{
    return dtkv_store_wants_replay (s_store (live), query, code, start);
}

static void s_note_query (dt_machine_t *live, const raft_past_query_t *query)
{
    dtkv_store_add_query (s_store (live), query, &dtkv_machine_past (live)->focus);
}

static dt_machine_t *s_new_replay (dt_machine_t *live)
{
    dt_machine_t *replay = dtkv_machine_new_replay (live, HISTORY_BYTES_MAX);
    dtkv_focus_copy (&dtkv_machine_past (replay)->focus, &dtkv_machine_past (live)->focus);
    return replay;
}

static void s_forget_queries (dt_machine_t *live)
{
    dtkv_focus_deinit (&dtkv_machine_past (live)->focus);
}

static void s_tell_start (dt_machine_t *replay, uint64_t wall_ms)
{
    dtkv_store_tell_start (s_store (replay), wall_ms);
}

static int s_ask (dt_machine_t *live, dt_machine_t *replay, const raft_past_query_t *query,
                  dt_buffer_t *reply)
{
    return dtkv_store_read_replay (s_store (replay), s_store (live), dtkv_machine_who (live), query,
                                   reply);
}

// The history grows into half of what the second copy leaves, so that other groups can have replays too.
static uint64_t s_fit (const dt_machine_t *live, dt_machine_t *replay, uint64_t room_bytes)
{
    dtkv_store_t *store = s_store (replay);
    const dtkv_history_t *history = dtkv_store_history (store);
    dtkv_focus_t *focus = &dtkv_machine_past (replay)->focus;
    dtkv_focus_trim (focus, history->floor);
    const uint64_t fixed =
        dtkv_most (dtkv_store_memory (s_store (live)), dtkv_store_memory (store)) +
        focus->writes.bytes + focus->texts.bytes;
    const uint64_t spare = room_bytes > fixed ? room_bytes - fixed : 0;
    const uint64_t bound = dtkv_most (spare / 2, dtkv_least (dtkv_history_bytes (history), spare));
    dtkv_store_keep_history (store,
                             dtkv_most (HISTORY_BYTES_MIN, dtkv_least (bound, HISTORY_BYTES_MAX)));
    return fixed + dtkv_history_bytes (history);
}

static uint64_t s_earliest_ms (const dt_machine_t *live, raft_past_start_t oldest)
{
    const dtkv_tree_t *tree = dtkv_store_tree (s_store (live));
    const bool is_whole =
        oldest.wall_ms != 0 && dtkv_tree_past_floor (tree) <= oldest.index + tree->index_offset;
    return is_whole ? oldest.wall_ms
                    : dtkv_most (oldest.wall_ms, dtkv_machine_past (live)->whole_ms);
}

const raft_past_ops_t machine_past_ops = {
    .has_past = dtkv_machine_is,
    .has_revisions = s_has_revisions,
    .expire = s_expire,
    .wants_replay = s_wants_replay,
    .new_replay = s_new_replay,
    .note_query = s_note_query,
    .forget_queries = s_forget_queries,
    .tell_start = s_tell_start,
    .ask = s_ask,
    .fit = s_fit,
    .retire = dtkv_machine_retire_replay,
    .earliest_ms = s_earliest_ms,
};
