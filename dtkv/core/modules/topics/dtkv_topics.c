#include "dtkv/core/modules/topics/dtkv_topics.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"

DTKV_BY_PATH_ITEM (dtkv_topic_t);

enum { KEPT_SCRATCH_BYTES = 4096, EXPIRED_TOPICS_MAX = 1000 };

void dtkv_topics_init (dtkv_topics_t *self, raft_topic_outbox_t *outbox)
{
    *self = (dtkv_topics_t){.outbox = outbox, .due_ms = UINT64_MAX, .queues_due_ms = UINT64_MAX};
}

static void s_release (void *item)
{
    dtkv_topic_t *topic = item;
    dtkv_topic_release (&topic);
}

void dtkv_topics_deinit (dtkv_topics_t *self)
{
    dt_ranked_deinit (&self->items, s_release);
    dt_buffer_deinit (&self->open);
    dt_buffer_deinit (&self->staged);
    dt_buffer_deinit (&self->selected);
    dt_buffer_deinit (&self->lost_path);
    dt_buffer_deinit (&self->zones_to_check);
    dt_buffer_deinit (&self->pauses);
    dtkv_facts_clear (&self->scheduled);
    dtkv_feeds_deinit (&self->feeds);
    dtkv_taps_deinit (&self->taps);
}

size_t dtkv_topics_before (const dtkv_topics_t *self, const uint8_t *path, size_t bytes)
{
    return dtkv_by_path_before (&self->items, path, bytes);
}

const dtkv_topic_t *dtkv_topics_below (const dtkv_topics_t *self, const uint8_t *path, size_t bytes)
{
    const dtkv_topic_t *topic = dtkv_topics_at (self, dtkv_topics_before (self, path, bytes));
    return topic && dtkv_path_is_below (topic->path, topic->path_bytes, path, bytes) ? topic : NULL;
}

const dtkv_topic_t *dtkv_topics_find (const dtkv_topics_t *self, const uint8_t *path, size_t bytes)
{
    const dtkv_topic_t *topic = dtkv_topics_below (self, path, bytes);
    return topic && topic->path_bytes == bytes ? topic : NULL;
}

static bool s_is_behind (const dtkv_queue_t *queue, const dtkv_topic_t *topic)
{
    return dtkv_queue_is_keyed (queue) &&
           (queue->next < topic->end || queue->flow.parked.count > 0);
}

// `sign` is 1 or -1. The sums wrap around.
static void s_sum (dtkv_topic_sums_t *sums, dtkv_topic_t *topic, int64_t sign)
{
    sums->digest += (uint64_t) sign * dtkv_topic_digest (topic);
    sums->memory += (uint64_t) sign * dtkv_topic_memory (topic);
    sums->bytes += (uint64_t) sign * topic->bytes;
    sums->messages += (uint64_t) sign * (topic->end - topic->first);
    sums->timers += (uint64_t) sign * topic->timers;
    for (size_t i = 0; i < topic->queue_count; i++) {
        const dtkv_queue_t *queue = topic->queues[i];
        const uint64_t open = dtkv_queue_open_jobs (queue);
        const uint64_t dead = queue->jobs.sums.counts[PROTOCOL_JOB_DEAD];
        sums->digest += (uint64_t) sign * dtkv_queue_digest (queue);
        sums->memory += (uint64_t) sign * dtkv_queue_memory (queue);
        sums->queues += (uint64_t) sign;
        sums->queues_with_flow += (uint64_t) sign * dtkv_queue_has_flow (queue);
        if (topic->is_hidden) {
            continue;
        }
        if (s_is_behind (queue, topic)) {
            sums->queues_behind += (uint64_t) sign;
            sums->queues_low += (uint64_t) sign *
                                (queue->flow.reread_count > 0 ||
                                 (queue->next < topic->end && dtkv_queue_keys_needed (queue) > 0));
        }
        sums->missed += (uint64_t) sign * queue->missed;
        sums->open_jobs += (uint64_t) sign * open;
        sums->dead_letters += (uint64_t) sign * dead;
        sums->jobs_and_takes += (uint64_t) sign * (open + dead + queue->take_count);
        sums->copied_bytes += (uint64_t) sign * queue->jobs.sums.copied_bytes;
    }
}

static dt_figures_t s_figures (const dtkv_topic_t *topic)
{
    dt_figures_t figures = {{[DTKV_TOPIC_QUEUES] = topic->queue_count,
                             [DTKV_TOPIC_UNFINISHED] = dtkv_topic_is_unfinished (topic),
                             [DTKV_TOPIC_FILES_DUE] = UINT64_MAX - dtkv_topic_due_ms (topic)}};
    for (size_t i = 0; !topic->is_hidden && i < topic->queue_count; i++) {
        const dtkv_queue_t *queue = topic->queues[i];
        const uint64_t open = dtkv_queue_open_jobs (queue);
        figures.of[DTKV_TOPIC_TO_COPY] += open > 0 ||
                                          queue->jobs.sums.counts[PROTOCOL_JOB_DEAD] > 0 ||
                                          s_is_behind (queue, topic);
        figures.of[DTKV_TOPIC_IN_USE] += open > 0 || queue->take_count > 0;
        figures.of[DTKV_TOPIC_QUEUES_DUE] =
            dtkv_most (figures.of[DTKV_TOPIC_QUEUES_DUE], UINT64_MAX - queue->due_ms);
    }
    return figures;
}

void dtkv_topics_refigure (dtkv_topics_t *self, dtkv_topic_t *topic)
{
    const dt_figures_t figures = s_figures (topic);
    dt_ranked_set (&self->items, dtkv_topics_before (self, topic->path, topic->path_bytes), topic,
                   &figures);
    self->due_ms = UINT64_MAX - dt_ranked_total (&self->items)->of[DTKV_TOPIC_FILES_DUE];
    self->queues_due_ms =
        dtkv_least (self->queues_due_ms, UINT64_MAX - figures.of[DTKV_TOPIC_QUEUES_DUE]);
}

dtkv_topic_t *const *dtkv_topics_select (dtkv_topics_t *self, dtkv_topic_figure_t figure,
                                         uint64_t least, size_t *count)
{
    dt_buffer_clear (&self->selected);
    dt_ranked_collect (&self->items, (dt_ranked_filter_t){figure, least}, &self->selected);
    *count = self->selected.bytes / sizeof (dtkv_topic_t *);
    return (dtkv_topic_t *const *) self->selected.data;
}

dtkv_topic_t **dtkv_topics_list (const dtkv_topics_t *self)
{
    dt_buffer_t list = {0};
    dt_ranked_collect (&self->items, (dt_ranked_filter_t){0}, &list);
    return (dtkv_topic_t **) list.data;
}

static void s_end_takes (dtkv_topic_t *topic, size_t from, size_t to, raft_topic_outbox_t *outbox)
{
    for (size_t i = from; i < to; i++) {
        dtkv_queue_end_takes (dtkv_topic_open_queue (topic, i),
                              &(dtkv_take_t){.due_ms = UINT64_MAX}, outbox);
    }
}

static void s_wake (const dtkv_topics_t *self, const dtkv_topic_t *topic)
{
    raft_topic_outbox_add (self->outbox,
                           (raft_topic_change_t){.file.topic = topic->id, .kind = RAFT_TOPIC_WAKE});
}

void dtkv_topics_add (dtkv_topics_t *self, dtkv_topic_t *topic)
{
    dt_ranked_insert (&self->items, dtkv_topics_before (self, topic->path, topic->path_bytes),
                      topic);
    self->count++;
    dtkv_topics_keep (self, topic);
}

void dtkv_topics_keep (dtkv_topics_t *self, dtkv_topic_t *topic)
{
    s_sum (&self->sums, topic, 1);
    dtkv_topics_refigure (self, topic);
    if (!topic->is_hidden) {
        dtkv_job_copy_note_due (self, topic, 0);
    }
}

// This takes the topic out of the sums, and away from a snapshot.
dtkv_topic_t *dtkv_topics_edit (dtkv_topics_t *self, const dtkv_topic_t *topic)
{
    dt_assert (!topic->is_open);
    dtkv_topic_t *own = (dtkv_topic_t *) topic;
    if (own->references > 1) {
        dt_assert (dtkv_topics_find (self, topic->path, topic->path_bytes) == topic);
        own->references--;
        own = dtkv_topic_copy (topic);
        dtkv_topics_refigure (self, own);
    }
    s_sum (&self->sums, own, -1);
    self->changes++;
    return own;
}

void dtkv_topics_end_waits (dtkv_topics_t *self, dtkv_topic_t *topic)
{
    s_wake (self, topic);
    s_end_takes (topic, 0, topic->queue_count, self->outbox);
}

void dtkv_topics_remove (dtkv_topics_t *self, const dtkv_topic_t *topic)
{
    dtkv_topic_t *own = dtkv_topics_edit (self, topic);
    dtkv_topic_delete_before (own, own->end, self->outbox);
    dtkv_topics_end_waits (self, own);
    s_release (
        dt_ranked_remove (&self->items, dtkv_topics_before (self, own->path, own->path_bytes)));
    self->count--;
    self->due_ms = UINT64_MAX - dt_ranked_total (&self->items)->of[DTKV_TOPIC_FILES_DUE];
}

void dtkv_topics_raise_ids (dtkv_topics_t *self, uint64_t step)
{
    for (size_t i = 0; i < self->count; i++) {
        dtkv_topic_t *topic = dtkv_topics_edit (self, dtkv_topics_at (self, i));
        topic->id += dtkv_topic_is_unfinished (topic) ? 0 : step;
        s_end_takes (topic, 0, topic->queue_count, NULL);
        dtkv_topics_keep (self, topic);
    }
}

uint64_t dtkv_topics_jobs_left (const dtkv_topics_t *self, const dtkv_topic_t *topic)
{
    const uint64_t jobs = dtkv_topics_totals (self)->jobs_and_takes;
    return topic->is_open ? dtkv_left (topic->jobs_max, jobs)
                          : dtkv_topic_jobs_left (topic, self->tree, jobs);
}

static void s_allot_jobs (const dtkv_topics_t *self, dtkv_topic_t *open)
{
    const uint64_t jobs = self->before.jobs_and_takes;
    open->jobs_max =
        open->queue_count > 0 ? jobs + dtkv_topic_jobs_left (open, self->tree, jobs) : 0;
}

dtkv_topic_t *dtkv_topics_open (dtkv_topics_t *self, const dtkv_topic_t *topic)
{
    dt_assert (!topic->is_hidden);
    if (topic->is_open) {
        return (dtkv_topic_t *) topic;
    }
    if (self->open.bytes == 0) {
        self->before = self->sums;
    }
    dtkv_topic_t *open = dtkv_topics_edit (self, topic);
    open->is_open = true;
    s_allot_jobs (self, open);
    dt_buffer_append (&self->open, &open, sizeof open);
    return open;
}

void dtkv_topics_add_queue (dtkv_topics_t *self, const dtkv_topic_t *topic, uint64_t id)
{
    dtkv_topic_t *open = dtkv_topics_open (self, topic);
    dtkv_topic_add_queue (open, dtkv_queue_new (id, open->first));
    s_allot_jobs (self, open);
}

void dtkv_topics_remove_queue (dtkv_topics_t *self, const dtkv_topic_t *topic, size_t at)
{
    dtkv_topic_t *open = dtkv_topics_open (self, topic);
    s_end_takes (open, at, at + 1, self->outbox);
    dtkv_topic_remove_queue (open, at);
}

void dtkv_topics_stage (dtkv_topics_t *self, const dtkv_publish_t *publish)
{
    dt_assert (publish->topic->is_open);
    publish->topic->staged_count += publish->count;
    publish->topic->staged_bytes += publish->bytes;
    dt_buffer_append (&self->staged, publish, sizeof *publish);
}

static void s_clear (dt_buffer_t *scratch)
{
    dt_buffer_clear (scratch);
    if (scratch->capacity > KEPT_SCRATCH_BYTES) {
        dt_buffer_deinit (scratch);
    }
}

void dtkv_topics_unstage (dtkv_topics_t *self)
{
    const dtkv_publish_t *staged = (const void *) self->staged.data;
    for (size_t i = 0; i < self->staged.bytes / sizeof *staged; i++) {
        staged[i].topic->staged_count = staged[i].topic->staged_bytes = 0;
    }
    if (!dt_planted (DT_PLANTED_TOPIC_ABORT_PUBLISHES)) {
        s_clear (&self->staged);
    }
}

void dtkv_topics_open_expired (dtkv_topics_t *self, uint64_t cluster_ms)
{
    // If more are due, due_ms stays in the past, so another CLOCK entry follows.
    const dt_ranked_filter_t due = {DTKV_TOPIC_FILES_DUE, UINT64_MAX - cluster_ms};
    for (size_t at = 0, opened = 0;
         opened < EXPIRED_TOPICS_MAX && (at = dt_ranked_next (&self->items, at, due)) < self->count;
         at++, opened++) {
        (void) dtkv_topics_open (self, dtkv_topics_at (self, at));
    }
}

// The lowest offset that a consumer needs. It is 0 without consumers, so such a topic keeps its messages.
static uint64_t s_needed_from (const dtkv_topic_t *topic, const dtkv_directory_t *directory)
{
    const dtkv_order_t *consumers = &directory->children;
    uint64_t lowest = UINT64_MAX;
    dtkv_position_t at = {0};
    for (const dtkv_node_t *node; (node = dtkv_order_at (consumers, at));
         at = dtkv_order_next (consumers, at)) {
        const uint64_t position = dtkv_consumer_position (node);
        lowest = position < lowest ? position : lowest;
    }
    for (size_t i = 0; i < topic->queue_count; i++) {
        const uint64_t offset = dtkv_queue_needed_from (topic->queues[i], topic->first);
        lowest = offset < lowest ? offset : lowest;
    }
    return lowest == UINT64_MAX ? 0 : lowest;
}

// A keyed queue that has caught up takes the keys from the publish, so nothing has to be read.
static void s_pass_keys (dtkv_topics_t *self, const dtkv_publish_t *publish, dtkv_topic_now_t now,
                         raft_pacer_t *pacer)
{
    dtkv_topic_t *topic = publish->topic;
    const dtkv_queue_context_t context = dtkv_topics_context (self, topic, now);
    dt_buffer_t hashes = {0};
    msgpack_cursor_t messages = publish->messages;
    for (size_t i = 0; i < topic->queue_count; i++) {
        const uint64_t wanted =
            topic->queues[i]->next + publish->count == topic->end
                ? dtkv_queue_keys_wanted (topic->queues[i], dtkv_queue_space (&context))
                : 0;
        const uint64_t count = dtkv_least (wanted, publish->count);
        while (hashes.bytes / 8 < count) {
            const dtkv_message_t message = dtkv_message_read (&messages);
            dtkv_words_write (&(uint64_t){dtkv_message_key_hash (&message)}, 1, &hashes);
            raft_pacer_charge (pacer, message.other_bytes / DTKV_COST_BYTES_PER_NS);
        }
        if (count > 0) {
            dtkv_queue_learn_keys (dtkv_topic_open_queue (topic, i),
                                   &(dtkv_keys_t){topic->end - publish->count, count, hashes.data},
                                   &context);
            raft_pacer_charge (pacer, count * DTKV_COST_VISIT_NS);
        }
    }
    dt_buffer_deinit (&hashes);
}

void dtkv_topics_append (dtkv_topics_t *self, const dtkv_publish_t *publish, dtkv_topic_now_t now,
                         raft_pacer_t *pacer)
{
    dt_assert (publish->topic->is_open);
    dt_buffer_t scratch = {0};
    msgpack_cursor_t messages = publish->messages;
    for (uint64_t i = 0; i < publish->count; i++) {
        const dtkv_message_t message = dtkv_message_read (&messages);
        const msgpack_slice_t stored = dtkv_message_stored (&message, &scratch);
        dtkv_topic_append (publish->topic, stored.data, stored.bytes, now, self->outbox);
        raft_pacer_charge (pacer, DTKV_COST_VISIT_NS + stored.bytes / DTKV_COST_BYTES_PER_NS);
    }
    dt_buffer_deinit (&scratch);
    self->published += publish->count;
    s_pass_keys (self, publish, now, pacer);
    s_wake (self, publish->topic);
}

static void s_close (dtkv_topics_t *self, dtkv_topic_t *topic, const dtkv_tree_t *tree,
                     dtkv_topic_now_t now)
{
    const dtkv_directory_t *directory = dtkv_topic_directory (topic, tree);
    topic->timers = directory->sums.temporaries;
    // The limits come first, because they can delete the job that holds back consumed messages.
    dtkv_topic_retain (topic, now.cluster_ms, self->outbox);
    if (topic->settings[PROTOCOL_TOPIC_UNTIL_CONSUMED]) {
        dtkv_topic_delete_before (topic, s_needed_from (topic, directory), self->outbox);
    }
    for (size_t i = 0; i < topic->queue_count; i++) {
        const dtkv_queue_context_t context = dtkv_topics_context (self, topic, now);
        const uint64_t jobs = *context.group_jobs;
        dtkv_queue_t *queue = dtkv_topic_open_queue (topic, i);
        const uint64_t other_missed = queue->missed + dtkv_left (topic->first, queue->next);
        const uint64_t looks = dtkv_queue_serve (queue, &context);
        if (queue->missed > other_missed) {
            self->lost_jobs += queue->missed - other_missed;
            dtkv_buffer_set (&self->lost_path, topic->path, topic->path_bytes);
        }
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS + (looks + *context.group_jobs - jobs) *
                                                                DTKV_COST_VISIT_NS);
    }
    topic->staged_count = topic->staged_bytes = 0;
    topic->is_open = false;
    const dtkv_departure_t *departure = &tree->migration->departure;
    tree->migration->has_changed_frozen |=
        departure->phase == PROTOCOL_SUBTREE_FROZEN &&
        dtkv_path_is_below (topic->path, topic->path_bytes, departure->path.data,
                            departure->path.bytes);
    dtkv_topic_charge (topic, tree);
    s_sum (&self->sums, topic, 1);
    dtkv_topics_refigure (self, topic);
    dtkv_job_copy_note_due (self, topic, now.cluster_ms);
}

void dtkv_topics_settle (dtkv_topics_t *self, const dtkv_tree_t *tree, dtkv_topic_now_t now)
{
    const dtkv_publish_t *publishes = (const void *) self->staged.data;
    for (size_t i = 0; i < self->staged.bytes / sizeof *publishes; i++) {
        dtkv_topics_append (self, &publishes[i], now, tree->pacer);
    }
    dtkv_feeds_flush (&self->feeds, tree, now);
    dtkv_topic_t *const *open = (const void *) self->open.data;
    for (size_t i = 0; i < self->open.bytes / sizeof *open; i++) {
        s_close (self, open[i], tree, now);
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
    s_clear (&self->staged);
    s_clear (&self->open);
}

void dtkv_topics_check (const dtkv_topics_t *self, const dtkv_tree_t *tree)
{
    dtkv_topic_sums_t sums = {0};
    uint64_t disk_bytes = 0;
    dt_assert (self->open.bytes == 0);
    dt_ranked_check (&self->items);
    for (size_t i = 0; i < self->count; i++) {
        dtkv_topic_t *topic = dtkv_topics_at (self, i);
        const dt_figures_t stored = dt_ranked_range (&self->items, i, i + 1);
        const dt_figures_t figures = s_figures (topic);
        dt_assert (memcmp (&stored, &figures, sizeof figures) == 0);
        dt_assert (dtkv_topics_before (self, topic->path, topic->path_bytes) == i);
        dt_assert (dtkv_topic_is_sound (topic));
        dt_assert (topic->is_hidden == dtkv_topic_has_hidden_path (topic, tree));
        s_sum (&sums, topic, 1);
        if (topic->is_hidden) {
            continue;
        }
        dt_assert (dtkv_topic_is_in_tree (topic, tree));
        dt_assert (topic->timers == dtkv_topic_directory (topic, tree)->sums.temporaries);
        dt_assert (dtkv_topic_due_ms (topic) >= self->due_ms);
        for (size_t j = 0; j < topic->queue_count; j++) {
            dt_assert (topic->queues[j]->due_ms >= self->queues_due_ms);
        }
        disk_bytes += topic->bytes;
    }
    dt_assert (tree->root->disk_bytes == disk_bytes);
    dt_assert (memcmp (&sums, &self->sums, sizeof sums) == 0);
}
