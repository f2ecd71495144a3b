#include "dtkv/core/modules/topics/dtkv_schedule_limit.h"

#include "dtkv/core/tree/dtkv_behalf.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    PAUSED_TTL_MS = 2, // FROZEN. It marks the lifetime of a paused schedule.
    SECOND_US = 1000000,
    LATE_MS_MAX = 60000,     // What fires late may use the limit of the time that it has missed.
    NOTED_BYTES = 32 * 1024, // A schedule beyond this is paused when it fires again.
};

static uint64_t s_timers (const dtkv_tree_t *tree)
{
    const dtkv_deadlines_t *deadlines = tree->temporaries.deadlines;
    return (uint64_t) dtkv_deadlines_count (&deadlines[DTKV_EXPIRY_TIMERS]) +
           dtkv_deadlines_count (&deadlines[DTKV_EXPIRY_WALL_TIMERS]);
}

static bool s_is_recent (void *now_ms, dtkv_fact_t *row)
{
    return row->at / 1000 + LATE_MS_MAX > *(const uint64_t *) now_ms;
}

void dtkv_schedule_count (dtkv_tree_t *tree, const dtkv_node_t *timer, const dtkv_path_t *path,
                          dtkv_occurrence_t occurrence, dtkv_topic_now_t now)
{
    dtkv_topics_t *topics = tree->topics;
    const dtkv_access_t *rules = tree->has_timer_turns ? dtkv_behalf_rules (tree) : NULL;
    const dtkv_principal_t *who = rules ? dtkv_behalf_of (rules, timer->writer) : NULL;
    const uint64_t limit = who && who->limits ? who->limits->values[PROTOCOL_POOL_WRITES] : 0;
    if (limit == 0 || topics->pauses.bytes >= NOTED_BYTES) {
        return;
    }
    const dtkv_fact_t *row = dtkv_facts_find (&topics->scheduled, who->number);
    if (!row) {
        dtkv_facts_revise (&topics->scheduled, s_is_recent, &now.cluster_ms);
    }
    const uint64_t late_ms = dtkv_left (now.wall_ms, (uint64_t) occurrence.time_s * 1000);
    const uint64_t due_us = dtkv_left (now.cluster_ms, dtkv_least (late_ms, LATE_MS_MAX)) * 1000;
    // Nobody waits for more turns than there are timers, so cancelled ones leave no debt.
    const uint64_t latest_us =
        now.cluster_ms * 1000 + SECOND_US + s_timers (tree) * SECOND_US / limit;
    const uint64_t used_us =
        dtkv_least (dtkv_most (row ? row->at : 0, due_us) + SECOND_US / limit, latest_us);
    dtkv_facts_put (&topics->scheduled, (dtkv_fact_t){who->number, used_us, 0});
    const uint64_t until_ms = dtkv_left (used_us, SECOND_US) / 1000; // A second's may come at once.
    if (until_ms > now.cluster_ms) {
        msgpack_write_bin (&topics->pauses, path->data, path->bytes);
        msgpack_write_nil (&topics->pauses);
        msgpack_write_uint (&topics->pauses, until_ms);
    }
}

void dtkv_schedule_pause (dtkv_tree_t *tree, dtkv_node_t *timer, const dtkv_path_t *path,
                          uint64_t until_ms, const dtkv_change_t *change, uint64_t now_ms)
{
    const uint64_t deadline_ms = dtkv_node_lifetime (timer).deadline_ms;
    const bool is_wall = dtkv_deadline_is_wall (deadline_ms);
    const uint64_t left_ms =
        dtkv_left (deadline_ms, is_wall ? DTKV_DEADLINE_WALL + change->wall_ms : now_ms);
    if ((is_wall || dtkv_schedule_is_paused (tree, timer)) && now_ms + left_ms < until_ms) {
        tree->topics->schedule_waits++;
        dtkv_tree_renew (tree, change, timer, path,
                         &(dtkv_lifetime_t){.ttl_ms = PAUSED_TTL_MS, .deadline_ms = until_ms});
    }
}

bool dtkv_schedule_is_paused (const dtkv_tree_t *tree, const dtkv_node_t *timer)
{
    return tree->has_timer_turns && dtkv_node_expiry (timer) == DTKV_EXPIRY_TIMERS &&
           dtkv_node_lifetime (timer).ttl_ms == PAUSED_TTL_MS;
}
