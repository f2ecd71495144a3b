#include "dtkv/core/modules/topics/dtkv_topic_move.h"

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_queue_export.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "raft/session/dtkv_cost.h"

dtkv_topic_span_t dtkv_topic_move_span (const dtkv_topics_t *topics, const dt_buffer_t *top)
{
    if (top->bytes == 0 || topics->count == 0) {
        return (dtkv_topic_span_t){0};
    }
    const size_t first = dtkv_topics_before (topics, top->data, top->bytes);
    return (dtkv_topic_span_t){first,
                               dtkv_by_path_end (&topics->items, top->data, top->bytes) - first};
}

uint64_t dtkv_topic_move_bytes (const dtkv_topics_t *topics, const dt_buffer_t *top)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (topics, top);
    uint64_t bytes = 0;
    for (size_t i = 0; i < span.count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (topics, span.first + i);
        bytes += topic->is_hidden ? topic->bytes : 0;
    }
    return bytes;
}

// This changes only the sums, which belong to a shallow copy of a queue.
static void s_sum_as_sent (dtkv_jobs_t *jobs, const dtkv_sessions_t *sessions)
{
    for (dtkv_job_t *job = dtkv_jobs_find (jobs, PROTOCOL_JOB_HELD, 0); job;
         job = dtkv_jobs_next (jobs, job)) {
        if (job->session) {
            const dtkv_job_t sent = dtkv_queue_export_job (job, sessions);
            dtkv_job_sums_add (&jobs->sums, job, -1);
            dtkv_job_sums_add (&jobs->sums, &sent, 1);
        }
    }
}

uint64_t dtkv_topic_move_digest (const dtkv_topics_t *topics, const dtkv_sessions_t *sessions,
                                 const dt_buffer_t *top)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (topics, top);
    uint64_t digest = 0;
    for (size_t i = 0; i < span.count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (topics, span.first + i);
        if (!sessions && !topic->is_hidden) {
            continue; // It is in an enclave of the target.
        }
        const uint64_t words[] = {topic->id, topic->first, topic->end, topic->time_ms};
        digest = dtkv_words_hash (digest, words, sizeof words / sizeof *words);
        digest = dtkv_words_hash (digest, topic->settings, PROTOCOL_TOPIC_SETTINGS);
        for (size_t j = 0; j < topic->queue_count; j++) {
            dtkv_queue_t queue = *topic->queues[j];
            queue.takes_digest = digest; // Waiting takes do not move.
            queue.flow.wake_ms = 0;
            if (sessions) {
                s_sum_as_sent (&queue.jobs, sessions);
            }
            digest = dtkv_queue_digest (&queue);
        }
    }
    return digest;
}

bool dtkv_topic_move_is_whole (const dtkv_tree_t *tree)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (tree->topics, &tree->hidden.path);
    bool is_whole = true;
    for (size_t i = 0; is_whole && i < span.count; i++) {
        dtkv_topic_t revealed = *dtkv_topics_at (tree->topics, span.first + i);
        if (!revealed.is_hidden) {
            continue;
        }
        revealed.is_hidden = false;
        is_whole = dtkv_topic_is_sound (&revealed) &&
                   dtkv_topic_is_in_tree (dtkv_topics_at (tree->topics, span.first + i), tree);
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
    return is_whole;
}

size_t dtkv_topic_move_count_feeds (const dtkv_tree_t *tree)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (tree->topics, &tree->hidden.path);
    size_t feeds = 0;
    for (size_t i = 0; i < span.count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (tree->topics, span.first + i);
        feeds += topic->is_hidden &&
                 dtkv_topic_child (dtkv_topic_directory (topic, tree), PROTOCOL_TOPIC_SOURCE_KEY);
    }
    return feeds;
}

void dtkv_topic_move_hide (dtkv_tree_t *tree, const dt_buffer_t *top)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (tree->topics, top);
    for (size_t i = 0; i < span.count; i++) {
        dtkv_topic_t *topic =
            dtkv_topics_edit (tree->topics, dtkv_topics_at (tree->topics, span.first + i));
        dtkv_topic_refund (topic, tree);
        dtkv_topics_end_waits (tree->topics, topic);
        topic->is_hidden = true;
        topic->timers = 0;
        dtkv_feeds_update (tree, topic->path, topic->path_bytes);
        dtkv_topics_keep (tree->topics, topic);
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
}

// A time before this group's first entry becomes 1, because 0 would mean that nothing is due.
static uint64_t s_shift (uint64_t time_ms, uint64_t shift_ms)
{
    return (int64_t) (time_ms + shift_ms) > 0 ? time_ms + shift_ms : 1;
}

static void s_adopt_queue (dtkv_queue_t *queue, uint64_t shift_ms, const dtkv_tree_t *tree)
{
    dtkv_jobs_t *jobs = &queue->jobs;
    for (dtkv_job_t *job = dtkv_jobs_from (jobs, 0); job; job = dtkv_jobs_next (jobs, job)) {
        dtkv_jobs_edit (jobs, job);
        job->session = tree->rules && !dtkv_holder_session (job->session) ? job->session : 0;
        job->started_ms = s_shift (job->started_ms, shift_ms);
        job->due_ms = job->due_ms ? s_shift (job->due_ms, shift_ms) : 0;
        dtkv_jobs_keep (jobs, job);
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
    }
    dtkv_flow_shift (&queue->flow, shift_ms);
    queue->due_ms = dtkv_queue_find_due_ms (queue);
}

void dtkv_topic_move_reveal (dtkv_tree_t *tree, const dt_buffer_t *top, uint64_t shift_ms)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (tree->topics, top);
    shift_ms = dt_planted (DT_PLANTED_SUBTREE_TOPIC_TIME_KEPT) ? 0 : shift_ms;
    for (size_t i = 0; i < span.count; i++) {
        if (!dtkv_topics_at (tree->topics, span.first + i)->is_hidden) {
            continue;
        }
        dtkv_topic_t *topic =
            dtkv_topics_edit (tree->topics, dtkv_topics_at (tree->topics, span.first + i));
        topic->is_hidden = tree->topics->has_no_held_timer = false;
        topic->timers = dtkv_topic_directory (topic, tree)->sums.temporaries;
        dtkv_feeds_update (tree, topic->path, topic->path_bytes);
        dtkv_topic_shift_files (topic, shift_ms);
        for (size_t j = 0; j < topic->queue_count; j++) {
            s_adopt_queue (dtkv_topic_open_queue (topic, j), shift_ms, tree);
        }
        dtkv_topic_charge (topic, tree);
        dtkv_topics_keep (tree->topics, topic);
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
}

void dtkv_topic_move_purge (dtkv_tree_t *tree, uint64_t *budget)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (tree->topics, &tree->hidden.path);
    for (size_t i = span.count; i > 0 && *budget > 0; i--) {
        if (dtkv_topics_at (tree->topics, span.first + i - 1)->is_hidden) {
            dtkv_topics_remove (tree->topics, dtkv_topics_at (tree->topics, span.first + i - 1));
            --*budget;
        }
    }
}
