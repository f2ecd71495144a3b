// What a change of the access rules does to feeds, timers, jobs and takes (dtkv_review.h).

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_tap_topic.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/modules/topics/dtkv_topics_duties.h"
#include "dtkv/core/ops/dtkv_review.h"
#include "dtkv/core/tree/dtkv_behalf.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/protocol_revoked.h"

static void s_tell_stop (dtkv_review_t *self, const dtkv_feed_t *feed, uint32_t lacks)
{
    dt_buffer_clear (&self->path);
    dt_buffer_append (&self->path, feed->topic.data, feed->topic.bytes);
    dtkv_act_shorten (&self->path);
    dt_buffer_printf (&self->path, ": %s", protocol_revoked_text (lacks));
    self->cause.on_act (self->cause.act_argument,
                        &(dtkv_act_t){.wall_ms = self->change->wall_ms,
                                      .operation = "feed_stopped",
                                      .group_id = self->cause.group_id,
                                      .details = {self->path.data, self->path.bytes}});
}

static void s_review_feeds (dtkv_review_t *self)
{
    dtkv_tree_t *tree = self->tree;
    for (size_t i = 0; i < tree->topics->feeds.count; i++) {
        dtkv_feed_t *feed = &tree->topics->feeds.items[i];
        const dtkv_topic_t *topic =
            dtkv_topics_find (tree->topics, feed->topic.data, feed->topic.bytes);
        dtkv_node_t *key =
            dtkv_topic_child (dtkv_topic_directory (topic, tree), PROTOCOL_TOPIC_SOURCE_KEY);
        const uint32_t lacks = dtkv_feed_lacks (tree->rules, key);
        const bool stops = lacks != 0 && !dt_planted (DT_PLANTED_FEED_OUTLIVES_RIGHT);
        if (stops == feed->is_stopped || dtkv_review_is_moving (self, key)) {
            continue;
        }
        if (stops && self->cause.on_act) {
            s_tell_stop (self, feed, lacks);
        }
        const dtkv_path_t path = dtkv_review_path (self, key);
        const dtkv_change_t change = {self->change->index, self->change->wall_ms, key->writer};
        dtkv_tree_overwrite (tree, &change, key, &path, feed->source.data, feed->source.bytes);
        feed->is_stopped = stops;
        dtkv_feeds_reload (tree, &(dtkv_path_t){.data = topic->path, .bytes = topic->path_bytes},
                           change.index);
    }
}

static void s_find_released_timers (dtkv_review_t *self)
{
    const dtkv_temporaries_t *all = &self->tree->temporaries;
    const dtkv_deadlines_t *timers = &all->deadlines[DTKV_EXPIRY_TIMERS];
    bool holds_any = false;
    for (uint32_t i = 0; i < dtkv_deadlines_count (timers); i++) {
        const dtkv_temporary_t *timer = dtkv_deadlines_at (timers, i);
        raft_pacer_charge (self->tree->pacer, DTKV_COST_VISIT_NS);
        if (!dtkv_timer_is_held (&timer->lifetime, self->now_ms) ||
            !dtkv_temporaries_is_in_tree (all, timer)) {
            continue;
        }
        raft_pacer_charge (self->tree->pacer, DTKV_COST_NODE_NS);
        if (dtkv_review_is_moving (self, timer->node) ||
            dtkv_timer_lacks (self->tree->rules, timer->node)) {
            holds_any = true;
        } else {
            dt_buffer_append (&self->due, &timer->node, sizeof timer->node);
        }
    }
    self->tree->topics->has_no_held_timer = !holds_any;
}

uint64_t dtkv_timers_count_held (const dtkv_tree_t *tree, uint64_t now_ms)
{
    if (!tree->rules || !tree->rules->in_force || tree->topics->has_no_held_timer) {
        return 0;
    }
    const dtkv_deadlines_t *timers = &tree->temporaries.deadlines[DTKV_EXPIRY_TIMERS];
    uint64_t count = 0;
    for (uint32_t i = 0; i < dtkv_deadlines_count (timers); i++) {
        const dtkv_temporary_t *timer = dtkv_deadlines_at (timers, i);
        count += dtkv_timer_is_held (&timer->lifetime, now_ms) &&
                 dtkv_temporaries_is_in_tree (&tree->temporaries, timer);
    }
    return count;
}

// --- queues --------------------------------------------------------------------------------------

// What the rules say about the holder that was last looked at in one queue.
typedef struct {
    dtkv_review_t *review;
    const dtkv_node_t *key; // Of the queue.
    uint64_t holder;        // As in dtkv_job_t.session; 0 before the first.
    bool has_lost;
    bool may_lack_key; // Takes do not record their client key, so a changed principal takes again.
} s_verdict_t;

static bool s_is_changed (dtkv_review_t *self, const dtkv_principal_t *who)
{
    dt_buffer_clear (&self->path);
    dt_buffer_printf (&self->path, DTKV_ACCESS_PATH_WHO ".");
    dt_buffer_append (&self->path, who->name, who->name_bytes);
    const dtkv_node_t *rule = dtkv_tree_find (self->tree, self->path.data, self->path.bytes);
    return rule && rule->modify_index >= self->cause.first_index;
}

static const s_verdict_t *s_judge (s_verdict_t *self, uint64_t holder)
{
    dtkv_review_t *review = self->review;
    raft_pacer_charge (review->tree->pacer, DTKV_COST_VISIT_NS);
    if (holder == self->holder) {
        return self;
    }
    const dtkv_access_t *rules = review->tree->rules;
    const dtkv_session_t *session = dtkv_sessions_find (review->sessions, holder, 0);
    const dtkv_principal_t *who =
        dtkv_behalf_of (rules, session ? session->principal : holder & ~DTKV_HOLDER_PRINCIPAL);
    self->holder = holder;
    self->has_lost = !dtkv_behalf_may (rules, who, PROTOCOL_TAKE, self->key) ||
                     !dtkv_behalf_may (rules, who, PROTOCOL_TOPIC_READ, &self->key->parent->node);
    self->may_lack_key = s_is_changed (review, who);
    raft_pacer_charge (review->tree->pacer, DTKV_COST_NODE_NS);
    return self;
}

// A take without a holder is from before the rules or the feature level. Its worker takes again.
static bool s_ends_take (void *verdict, const dtkv_take_t *take)
{
    const s_verdict_t *self = take->session ? s_judge (verdict, take->session) : NULL;
    return (!self || self->has_lost || self->may_lack_key) &&
           !dt_planted (DT_PLANTED_TAKE_OUTLIVES_RIGHT);
}

// The first job, from this one on, that goes back. One without a holder stays until its lease ends.
static dtkv_job_t *s_lost_job (s_verdict_t *verdict, const dtkv_queue_t *queue, dtkv_job_t *job)
{
    while (job && !(job->session && s_judge (verdict, job->session)->has_lost)) {
        job = dtkv_jobs_next (&queue->jobs, job);
    }
    return dt_planted (DT_PLANTED_JOB_OUTLIVES_RIGHT) ? NULL : job;
}

static dtkv_job_t *s_first_lost_job (s_verdict_t *verdict, const dtkv_queue_t *queue)
{
    return s_lost_job (verdict, queue, dtkv_jobs_find (&queue->jobs, PROTOCOL_JOB_HELD, 0));
}

// Returns the topic, which is a copy if it had to be opened during a snapshot.
static const dtkv_topic_t *s_review_queue (dtkv_review_t *self, const dtkv_topic_t *topic,
                                           const dtkv_node_t *key)
{
    s_verdict_t verdict = {.review = self, .key = key};
    const size_t at = dtkv_topic_find_queue (topic, key->create_index);
    dt_assert (at < topic->queue_count);
    bool changes = s_first_lost_job (&verdict, topic->queues[at]) != NULL;
    for (size_t i = 0; !changes && i < topic->queues[at]->take_count; i++) {
        changes = s_ends_take (&verdict, &topic->queues[at]->takes[i]);
    }
    if (!changes) {
        return topic;
    }
    dtkv_topics_t *topics = self->tree->topics;
    dtkv_topic_t *open = dtkv_topics_open (topics, topic);
    dtkv_queue_t *queue = dtkv_topic_open_queue (open, at);
    const dtkv_queue_context_t context =
        dtkv_topics_context (topics, open, (dtkv_topic_now_t){self->change->wall_ms, self->now_ms});
    for (dtkv_job_t *job = s_first_lost_job (&verdict, queue); job;
         job = s_lost_job (&verdict, queue, job)) {
        const dtkv_settlement_t release = {
            .offset = job->offset, .count = 1, .action = PROTOCOL_SETTLE_RELEASE};
        dtkv_queue_settle (queue, &release, &context);
    }
    dtkv_queue_end_takes_if (queue, s_ends_take, &verdict, context.outbox);
    return open;
}

static void s_review_queues (dtkv_review_t *self)
{
    size_t count;
    dtkv_topic_t *const *busy =
        dtkv_topics_select (self->tree->topics, DTKV_TOPIC_IN_USE, 1, &count);
    for (size_t i = 0; i < count; i++) {
        const dtkv_topic_t *topic = busy[i];
        const dtkv_order_t *consumers = &dtkv_topic_directory (topic, self->tree)->children;
        dtkv_position_t at = {0};
        for (const dtkv_node_t *node; (node = dtkv_order_at (consumers, at));
             at = dtkv_order_next (consumers, at)) {
            topic = dtkv_consumer_is_queue (node) ? s_review_queue (self, topic, node) : topic;
            raft_pacer_charge (self->tree->pacer, DTKV_COST_VISIT_NS);
        }
    }
}

// --- the whole -----------------------------------------------------------------------------------

void dtkv_topics_revoke (dtkv_review_t *self)
{
    dtkv_tree_t *tree = self->tree;
    s_review_feeds (self);
    for (size_t i = 0; i < tree->topics->taps.count; i++) {
        dtkv_tap_review (tree, tree->topics->taps.items[i]);
    }
    dtkv_feeds_mend (tree, self->change->index);
    if (!tree->topics->has_no_held_timer) {
        s_find_released_timers (self);
    }
    if (tree->rules->in_force && self->cause.may_have_lost) {
        s_review_queues (self);
    }
}

bool dtkv_topics_has_grants (const dtkv_tree_t *tree)
{
    const dtkv_topics_t *topics = tree->topics;
    return topics->feeds.count > 0 || topics->taps.count > 0 ||
           topics->sums.jobs_and_takes > topics->sums.dead_letters ||
           (topics->sums.timers > 0 && !topics->has_no_held_timer);
}
