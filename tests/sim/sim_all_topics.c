// Restores topics of the backup into the running cluster, with the pages that dtctl sends, and compares
// them with the backup. The users have worked since, so a topic may have grown, or be gone.
//
// Time runs meanwhile: a timer may fire, a delay may end, and an ordered queue may look further ahead.

#include <inttypes.h>

#include "base/dt_error.h"
#include "dtkv/core/modules/topics/dtkv_producer.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/service/backup/backup_topic.h"
#include "tests/sim/sim_all_internal.h"
#include "transport/protocol/protocol_fill.h"

enum { TOPICS_MAX = 4 }; // Of one group.

typedef struct {
    sim_all_t *all;
    backup_reader_t *reader;
    const backup_group_t *group;
    const dtkv_store_t *store; // Loaded from the backup.
    const dtkv_topic_t *topic; // One of its topics.
    const char *path;
    uint64_t id;       // Of the restore.
    uint64_t began_ms; // The cluster time before its first request.
    dt_buffer_t body;
} s_job_t;

// The store of the group's leader, or NULL. It is valid until time passes.
static const dtkv_store_t *s_live_store (const s_job_t *self)
{
    const sim_cluster_t *cluster = self->all->cluster;
    raft_status_t status;
    return sim_cluster_leader (cluster, self->group->id, &status)
               ? sim_node_store (cluster->nodes[status.leader - 1].node, self->group->id)
               : NULL;
}

static const dtkv_topic_t *s_find (const s_job_t *self, const dtkv_store_t *store)
{
    return dtkv_topics_find (dtkv_store_tree (store)->topics, self->topic->path,
                             self->topic->path_bytes);
}

// --- the restore ---------------------------------------------------------------------------------

static dt_buffer_t *s_open_body (s_job_t *self, uint32_t elements)
{
    dt_buffer_clear (&self->body);
    msgpack_write_array (&self->body, elements);
    msgpack_write_text (&self->body, self->path);
    return &self->body;
}

static uint32_t s_call (s_job_t *self, uint32_t operation)
{
    sim_all_call_with (self->all, operation, self->group->id, &self->body);
    return self->all->reply.code;
}

// The users may have moved the path, or put something else there.
static bool s_begin (s_job_t *self)
{
    const dtkv_store_t *live = s_live_store (self);
    const dtkv_topic_t *old = live ? s_find (self, live) : NULL;
    dt_buffer_t *body = s_open_body (self, 4);
    self->began_ms = live ? dtkv_store_cluster_time_ms (live) : 0;
    msgpack_write_uint (body, old ? old->id : 0);
    msgpack_write_uint (body, self->topic->first);
    msgpack_write_uint (body, self->topic->first == self->topic->end ? self->topic->time_ms : 0);
    const uint32_t code = s_call (self, PROTOCOL_TOPIC_BEGIN);
    msgpack_cursor_t reply = sim_wire_fields (&self->all->reply);
    self->id = msgpack_cursor_uint (&reply);
    return code == DTKV_SUCCESS;
}

static int s_read_file (void *context, const topic_extent_t *extent, backup_bytes_fn *take,
                        void *taker)
{
    const s_job_t *self = context;
    return backup_reader_read_blocks (self->reader, self->group,
                                      backup_group_file (self->group, extent->id), take, taker);
}

// DT_ERR_TOO_BIG: the page is over a quota or a limit, which the users have set.
static int s_send_page (void *context, msgpack_slice_t page)
{
    s_job_t *self = context;
    msgpack_write_uint (s_open_body (self, 5), self->id);
    dt_buffer_append (&self->body, page.data, page.bytes);
    switch (s_call (self, PROTOCOL_TOPIC_FILL)) {
    case DTKV_SUCCESS:
        return 0;
    case DTKV_OVER_QUOTA:
    case DTKV_VALUE_TOO_LONG:
    case DTKV_KEY_TOO_LONG:
    case DTKV_BATCH_TOO_LARGE:
        return DT_ERR_TOO_BIG;
    default:
        return DT_ERR_INVALID;
    }
}

// The topic gets no settings, so that it keeps every message for the comparison.
static int s_finish (s_job_t *self)
{
    dt_buffer_t *body = s_open_body (self, 4);
    msgpack_write_nil (body);
    msgpack_write_uint (body, self->id);
    msgpack_write_array (body, 0);
    return s_call (self, PROTOCOL_TOPIC_FINISH) == DTKV_SUCCESS ? 0 : DT_ERR_INVALID;
}

// --- the comparison ------------------------------------------------------------------------------

static const dtkv_node_t *s_namesake (const dtkv_order_t *nodes, const dtkv_node_t *node)
{
    dtkv_position_t at;
    return dtkv_order_find (nodes, dtkv_node_name (node), node->name_bytes, &at)
               ? dtkv_order_at (nodes, at)
               : NULL;
}

static bool s_has_same_value (const dtkv_node_t *one, const dtkv_node_t *other)
{
    return dtkv_bytes_compare (dtkv_node_value (one), one->value_bytes, dtkv_node_value (other),
                               other->value_bytes) == 0;
}

static bool s_has_job (const dtkv_queue_t *queue, const dtkv_job_t *saved)
{
    const dtkv_job_t *job = dtkv_jobs_from (&queue->jobs, saved->offset);
    return job && job->offset == saved->offset && job->key == saved->key &&
           job->attempts == saved->attempts - (saved->state == PROTOCOL_JOB_HELD) &&
           (job->state == saved->state
                ? job->state != PROTOCOL_JOB_HELD
                : job->state == PROTOCOL_JOB_READY && saved->state != PROTOCOL_JOB_DEAD) &&
           (!saved->copy || job->copy_digest == saved->copy_digest);
}

static bool s_is_same_queue (const dtkv_queue_t *queue, const dtkv_queue_t *saved, uint64_t first)
{
    uint64_t jobs = dtkv_queue_reported_next (queue) - dtkv_queue_reported_next (saved);
    bool is_same = queue->next >= saved->next && (jobs == 0 || dtkv_queue_is_keyed (saved)) &&
                   queue->acknowledged == saved->acknowledged &&
                   queue->failures == saved->failures &&
                   memcmp (queue->settings, saved->settings, sizeof saved->settings) == 0;
    for (size_t i = saved->jobs.begin; is_same && i < saved->jobs.end; i++) {
        const dtkv_job_t *job = &saved->jobs.items[i];
        if (job->copy || job->offset >= first) {
            is_same = s_has_job (queue, job);
            jobs++;
        }
    }
    return is_same && jobs == queue->jobs.end - queue->jobs.begin;
}

// Both forms of a topic.
typedef struct {
    const dtkv_topic_t *topic;
    const dtkv_directory_t *directory;
    uint64_t now_ms;
    const dtkv_access_t *rules;
} s_side_t;

static s_side_t s_side (const s_job_t *self, const dtkv_store_t *store)
{
    const dtkv_topic_t *topic = s_find (self, store);
    return (s_side_t){topic, dtkv_topic_directory (topic, dtkv_store_tree (store)),
                      dtkv_store_cluster_time_ms (store), dtkv_store_tree (store)->rules};
}

static const dtkv_queue_t *s_queue (s_side_t side, const dtkv_node_t *node)
{
    return side.topic->queues[dtkv_topic_find_queue (side.topic, node->create_index)];
}

static bool s_has_consumers (s_side_t live, s_side_t saved)
{
    const dtkv_order_t *nodes = &saved.directory->children;
    bool is_same =
        dtkv_topic_count_consumers (live.directory) == dtkv_topic_count_consumers (saved.directory);
    for (dtkv_position_t at = {0}; is_same && dtkv_order_at (nodes, at);
         at = dtkv_order_next (nodes, at)) {
        const dtkv_node_t *old = dtkv_order_at (nodes, at);
        const dtkv_node_t *node = s_namesake (&live.directory->children, old);
        is_same =
            !dtkv_topic_child_is_consumer (old) ||
            (node && s_has_same_value (node, old) &&
             (!dtkv_consumer_is_queue (old) ||
              s_is_same_queue (s_queue (live, node), s_queue (saved, old), saved.topic->first)));
    }
    return is_same;
}

static bool s_has_producers (s_side_t live, s_side_t saved)
{
    const dtkv_order_t *nodes = dtkv_topic_members (saved.directory, PROTOCOL_TOPIC_PRODUCERS);
    const dtkv_order_t *restored = dtkv_topic_members (live.directory, PROTOCOL_TOPIC_PRODUCERS);
    bool is_same = nodes->nodes == restored->nodes;
    for (dtkv_position_t at = {0}; is_same && dtkv_order_at (nodes, at);
         at = dtkv_order_next (nodes, at)) {
        const dtkv_node_t *node = s_namesake (restored, dtkv_order_at (nodes, at));
        const dtkv_producer_t old = dtkv_producer_read (dtkv_order_at (nodes, at));
        const dtkv_producer_t now = node ? dtkv_producer_read (node) : (dtkv_producer_t){0};
        is_same = now.epoch > old.epoch && now.sequence == old.sequence &&
                  dtkv_bytes_compare (now.checkpoint.data, now.checkpoint.bytes,
                                      old.checkpoint.data, old.checkpoint.bytes) == 0;
    }
    return is_same;
}

// Whether a timer, or NULL for one that has fired, has kept its time of day or the delay that it had left.
static bool s_is_on_time (const s_job_t *self, s_side_t live, const dtkv_node_t *timer,
                          uint64_t saved_due_ms)
{
    const uint64_t due_ms = timer ? dtkv_node_lifetime (timer).deadline_ms : 0;
    if (saved_due_ms >= PROTOCOL_FILL_TIME_OF_DAY) {
        return !timer || due_ms == saved_due_ms;
    }
    const uint64_t then_ms = dtkv_store_cluster_time_ms (self->store);
    const uint64_t left_ms = saved_due_ms > then_ms ? saved_due_ms - then_ms : 1;
    return timer ? self->began_ms + left_ms <= due_ms && due_ms <= live.now_ms + left_ms
                 : self->began_ms + left_ms <= live.now_ms;
}

// Whether a timer has become due, and is held because its owner lacks a permission.
static bool s_is_held (s_side_t live, const dtkv_node_t *timer)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (timer);
    return dtkv_timer_is_held (&lifetime, live.now_ms) && dtkv_timer_lacks (live.rules, timer);
}

// A schedule stays, and may have moved on by at most one occurrence a second. Adds the least and the
// most messages that it has published since to `counts`.
static bool s_has_schedule (const dtkv_node_t *timer, const dtkv_node_t *old, uint64_t counts[2])
{
    dtkv_schedule_t now, then;
    if (!timer || !dtkv_schedule_read (&now, timer) || !dtkv_schedule_read (&then, old) ||
        now.after_s < then.after_s) {
        return false;
    }
    msgpack_cursor_t messages;
    const uint64_t count = dtkv_timer_messages (old, &messages);
    counts[0] += now.after_s > then.after_s ? count : 0;
    counts[1] += (uint64_t) (now.after_s - then.after_s) * count;
    return dtkv_slice_compare (now.text, then.text) == 0 &&
           dtkv_slice_compare (now.zone_name, then.zone_name) == 0 &&
           dtkv_slice_compare (dtkv_timer_batch (timer), dtkv_timer_batch (old)) == 0;
}

// Each timer is still there, or its messages follow the saved ones.
static bool s_has_timers (const s_job_t *self, s_side_t live, s_side_t saved)
{
    const dtkv_order_t *nodes = dtkv_topic_members (saved.directory, PROTOCOL_TOPIC_TIMERS);
    const dtkv_order_t *restored = dtkv_topic_members (live.directory, PROTOCOL_TOPIC_TIMERS);
    uint64_t end = saved.topic->end, repeated[2] = {0};
    bool is_same = true;
    for (dtkv_position_t at = {0}; is_same && dtkv_order_at (nodes, at);
         at = dtkv_order_next (nodes, at)) {
        const dtkv_node_t *old = dtkv_order_at (nodes, at);
        const dtkv_node_t *timer = s_namesake (restored, old);
        if (dtkv_node_is_schedule (old)) {
            is_same = s_has_schedule (timer, old, repeated);
            continue;
        }
        msgpack_cursor_t messages;
        const dtkv_lifetime_t lifetime = dtkv_node_lifetime (old);
        end += timer ? 0 : dtkv_timer_messages (old, &messages);
        is_same =
            (!timer || s_has_same_value (timer, old)) &&
            s_is_on_time (self, live, timer && !s_is_held (live, timer) ? timer : NULL,
                          dtkv_timer_is_held (&lifetime, saved.now_ms) ? saved.now_ms + 1
                                                                       : lifetime.deadline_ms);
    }
    return is_same && end + repeated[0] <= live.topic->end && live.topic->end <= end + repeated[1];
}

// NULL, or what the restored topic lacks.
static const char *s_compare (const s_job_t *self)
{
    const dtkv_store_t *store = s_live_store (self);
    if (!store || !s_find (self, store)) {
        return "place";
    }
    const s_side_t live = s_side (self, store);
    const s_side_t saved = s_side (self, self->store);
    const sim_fact_t about = {.path = self->path, .group = self->group->id};
    return live.topic->first != saved.topic->first ? "first offset"
           : !s_has_timers (self, live, saved)     ? "end or timers"
           : !s_has_consumers (live, saved)        ? "positions, queues or jobs"
           : !s_has_producers (live, saved)        ? "producers"
           : !sim_all_has_dumped_messages (self->all, about, saved.topic->first, saved.topic->end)
               ? "messages"
               : NULL;
}

// --- the phase -----------------------------------------------------------------------------------

static void s_restore (s_job_t *self)
{
    if (!s_begin (self)) {
        return;
    }
    int rc = backup_topic_send (
        &(backup_topic_t){self->store, self->topic, s_read_file, s_send_page, self});
    rc = rc ? rc : s_finish (self);
    if (rc != 0 && rc != DT_ERR_TOO_BIG) {
        sim_fail (self->all, "the topic '%.100s' cannot be restored: %s, code %u", self->path,
                  dt_error_text (rc), self->all->reply.code);
    }
    const char *lost = rc == 0 ? s_compare (self) : NULL;
    if (lost) {
        sim_fail (self->all, "the topic '%.100s' is restored without its %s", self->path, lost);
    }
    self->all->totals->topics += rc == 0;
}

void sim_all_restore_topics (sim_all_t *self, backup_reader_t *reader, const backup_group_t *group)
{
    dtkv_store_t *store = NULL;
    if (backup_reader_load (reader, group, &store) != 0) {
        sim_fail (self, "group %u of the backup cannot be loaded", group->id);
        return;
    }
    const dtkv_topics_t *topics = dtkv_store_tree (store)->topics;
    if (topics->count > 0) { // A request that is repeated must take effect once.
        sim_all_call (self, PROTOCOL_SESSION_OPEN, (sim_fact_t){.group = group->id},
                      "[ 86400000 ] => private [ A");
    }
    s_job_t job = {self, reader, group, .store = store};
    dt_buffer_t path = {0};
    const size_t from = topics->count > 0 ? sim_all_below (self, topics->count) : 0;
    for (size_t i = 0; i < topics->count && i < TOPICS_MAX && sim_is_fine (self); i++) {
        job.topic = dtkv_topics_at (topics, (from + i) % topics->count);
        dt_buffer_clear (&path);
        dt_buffer_append (&path, job.topic->path, job.topic->path_bytes);
        dt_buffer_append (&path, "", 1);
        job.path = (const char *) path.data;
        if (!dtkv_topic_is_unfinished (job.topic) && !job.topic->is_hidden) {
            s_restore (&job);
        }
    }
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&job.body);
    dtkv_store_destroy (&store);
}
