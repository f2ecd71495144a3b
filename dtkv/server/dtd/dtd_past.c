#include "dtkv/server/dtd/dtd_past.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/wire/client_cursor.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "dtkv/server/console/api/console_samples.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "dtkv/server/store/node_tree.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/http/http_metrics.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

// One step asks GROUPS_MAX groups in turn, and those of up to as many more that had topics before.
enum { GROUPS_MAX = 100, ASK_MS = 1000, STEP_WORK_MS = 5000, TOPICS_MAX = 2 * CONSOLE_TRENDS_MAX };

typedef struct {
    uint32_t ids[GROUPS_MAX];
    size_t count;
} s_groups_t;

struct dtd_past {
    const node_config_t *config;
    node_t *node;
    const dt_env_t *env;
    console_trends_t *trends; // Owned.
    pthread_t thread;
    bool has_thread;
    atomic_bool is_stopping;

    // Only the thread uses these.
    uint64_t requests[CONSOLE_BOUNDS + 1]; // From the start to the last sample,
    int64_t sampled_ns;                    // which was taken then.
    size_t turn;                           // Where in the list of groups the next step begins.
    s_groups_t with_topics;
    size_t topics_left; // In this step.
    raft_call_reply_t reply;

    pthread_mutex_t lock;
    pthread_cond_t stopping;
    console_sample_t samples[CONSOLE_STEPS]; // A ring, by step.
    uint64_t step;                           // Of the newest one.
};

// The result is valid until the next question.
static bool s_ask (dtd_past_t *self, raft_call_t call, dt_result_t *result)
{
    call.node_id = self->config->node_id;
    const raft_calls_question_t question = {call, ASK_MS, &self->is_stopping};
    const bool is_answered =
        !atomic_load (&self->is_stopping) &&
        self->env->now_ns (self->env) - self->sampled_ns < STEP_WORK_MS * INT64_C (1000000) &&
        node_ask (self->node, &question, &self->reply) == 0 && self->reply.code == 0;
    *result = (dt_result_t){.body = dt_bytes (self->reply.body.data, self->reply.body.bytes)};
    return is_answered;
}

// 0 if the status has no such number.
static uint64_t s_number (const dt_result_t *status, const char *name)
{
    dt_iterator_t items;
    dt_result_status (status, &items);
    for (dt_status_item_t item; dt_status_item_next (&items, &item);) {
        if (admin_says (item.name, name)) {
            return item.number;
        }
    }
    return 0;
}

static void s_note_topics (dtd_past_t *self, uint32_t group)
{
    dt_buffer_t body = {0};
    dt_bytes_t path = dt_text ("");
    for (bool more = true; more && self->topics_left > 0;) {
        dt_buffer_clear (&body);
        msgpack_write_array (&body, path.bytes > 0 ? 3 : 1);
        msgpack_write_bin (&body, "", 0);
        if (path.bytes > 0) {
            msgpack_write_uint (&body, 0);
            msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
        }
        const raft_call_t call = {.group_id = group,
                                  .operation = DT_OPERATION_TOPIC_LIST,
                                  .read_mode = PROTOCOL_READ_STALE,
                                  .body = body.data,
                                  .bytes = body.bytes};
        dt_result_t page;
        dt_iterator_t items;
        msgpack_cursor_t cursor;
        if (!s_ask (self, call, &page) || !client_read_listing (&page, &items, &more) ||
            !client_cursor_resume (&items, &cursor)) {
            break;
        }
        const int64_t now_ms = self->env->wall_ms (self->env);
        for (; items.left > 0 && self->topics_left > 0; items.left--, self->topics_left--) {
            dt_topic_t topic;
            (void) msgpack_cursor_array (&cursor);
            path = client_cursor_bytes (&cursor);
            if (!client_read_topic (&cursor, &topic)) {
                more = false;
                break;
            }
            json_t *shown = console_json_topic (path, &topic);
            console_trends_note (self->trends, now_ms, shown);
            json_decref (shown);
        }
    }
    dt_buffer_deinit (&body);
}

// Count a group's keys, and note its topics. Returns whether it has any.
static bool s_visit (dtd_past_t *self, uint32_t group, bool hosts_all, console_sample_t *sample)
{
    dt_result_t status;
    if (!s_ask (self, (raft_call_t){.group_id = group, .operation = DT_OPERATION_STATUS},
                &status)) {
        return false;
    }
    // A replica that is catching up would draw what it has missed as a spike.
    const uint64_t leader = s_number (&status, "leader");
    const bool is_current = leader != 0 && s_number (&status, "ready");
    if (is_current && (hosts_all || leader == self->config->node_id)) {
        sample->keys += s_number (&status, "nodes");
        sample->counted++;
    }
    const bool has_topics = *self->config->console && s_number (&status, "topics") > 0;
    if (is_current && has_topics) {
        s_note_topics (self, group);
    }
    return has_topics;
}

static bool s_has (const s_groups_t *groups, uint32_t group)
{
    size_t at = 0;
    while (at < groups->count && groups->ids[at] != group) {
        at++;
    }
    return at < groups->count;
}

static void s_visit_groups (dtd_past_t *self, console_sample_t *sample)
{
    dt_result_t list;
    dt_iterator_t items;
    sample->groups = node_cluster_summary (self->node).groups;
    if ((sample->groups > GROUPS_MAX && !*self->config->console) ||
        !s_ask (self, (raft_call_t){.operation = DT_OPERATION_GROUP_LIST}, &list) ||
        !dt_result_hosted (&list, &items) || items.left == 0) {
        return;
    }
    const size_t hosted = items.left;
    const s_groups_t known = self->with_topics;
    uint32_t chosen[2 * GROUPS_MAX];
    size_t count = 0, at = 0;
    self->turn %= hosted;
    for (dt_hosted_t each; dt_hosted_next (&items, &each); at++) {
        if ((at + hosted - self->turn) % hosted < GROUPS_MAX || s_has (&known, each.group)) {
            dt_assert (count < 2 * GROUPS_MAX);
            chosen[count++] = each.group;
        }
    }
    self->turn += GROUPS_MAX;
    self->topics_left = TOPICS_MAX;
    self->with_topics.count = 0;
    sample->groups = hosted > sample->groups ? hosted : sample->groups; // There may be no catalog.
    for (size_t i = 0; i < count; i++) {
        if (s_visit (self, chosen[i], hosted == sample->groups, sample) &&
            self->with_topics.count < GROUPS_MAX) {
            self->with_topics.ids[self->with_topics.count++] = chosen[i];
        }
    }
    sample->counted = sample->groups > GROUPS_MAX ? 0 : sample->counted;
}

static void s_count_requests (dtd_past_t *self, console_sample_t *sample)
{
    uint64_t sums[CONSOLE_BOUNDS + 1] = {0}, counts[CONSOLE_BOUNDS + 1];
    for (uint32_t operation = 0; operation < PROTOCOL_ROWS; operation++) {
        const dt_histogram_t *durations = node_durations (self->node, operation);
        if (durations) {
            counts[CONSOLE_BOUNDS] =
                dt_histogram_below (durations, console_bounds_ns, counts, CONSOLE_BOUNDS);
            for (size_t i = 0; i <= CONSOLE_BOUNDS; i++) {
                sums[i] += counts[i];
            }
        }
    }
    for (size_t i = 0; i <= CONSOLE_BOUNDS; i++) {
        sample->requests[i] = sums[i] - self->requests[i];
        self->requests[i] = sums[i];
    }
}

// Wait for the next step. Returns it, or 0 if the node stops.
static uint64_t s_await_step (dtd_past_t *self)
{
    const int64_t first = self->env->wall_ms (self->env) / CONSOLE_STEP_MS;
    int64_t now_ms;
    pthread_mutex_lock (&self->lock);
    while (!atomic_load (&self->is_stopping) &&
           (now_ms = self->env->wall_ms (self->env)) / CONSOLE_STEP_MS == first) {
        struct timespec end;
        clock_gettime (CLOCK_MONOTONIC, &end);
        const int64_t ns = end.tv_nsec + (CONSOLE_STEP_MS - now_ms % CONSOLE_STEP_MS) * 1000000;
        end = (struct timespec){end.tv_sec + ns / 1000000000, ns % 1000000000};
        pthread_cond_timedwait (&self->stopping, &self->lock, &end);
    }
    pthread_mutex_unlock (&self->lock);
    return atomic_load (&self->is_stopping)
               ? 0
               : (uint64_t) (self->env->wall_ms (self->env) / CONSOLE_STEP_MS);
}

static void *s_run (void *argument)
{
    dtd_past_t *self = argument;
    (void) pthread_setname_np (pthread_self (), "past");
    for (uint64_t step; (step = s_await_step (self)) != 0;) {
        const int64_t now_ns = self->env->now_ns (self->env);
        console_sample_t sample = {.step = step,
                                   .length_ms = (uint64_t) (now_ns - self->sampled_ns) / 1000000,
                                   .memory_bytes = metrics_resident_bytes ()};
        self->sampled_ns = now_ns;
        s_count_requests (self, &sample);
        s_visit_groups (self, &sample);
        pthread_mutex_lock (&self->lock);
        self->samples[step % CONSOLE_STEPS] = sample;
        self->step = step;
        pthread_mutex_unlock (&self->lock);
    }
    return NULL;
}

dtd_past_t *dtd_past_new (const node_config_t *config, node_t *node, const dt_env_t *env)
{
    dtd_past_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->node = node;
    self->env = env;
    self->trends = console_trends_new ();
    self->sampled_ns = env->now_ns (env);
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->stopping, &attributes);
    pthread_condattr_destroy (&attributes);
    pthread_mutex_init (&self->lock, NULL);
    const int error = pthread_create (&self->thread, NULL, s_run, self);
    self->has_thread = error == 0;
    if (error) {
        dt_log_warn (env, "dtd", "the console's graphs will be empty: cannot start a thread: %s",
                     strerror (error));
    }
    return self;
}

void dtd_past_destroy (dtd_past_t **self_p)
{
    dtd_past_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    atomic_store (&self->is_stopping, true);
    pthread_cond_signal (&self->stopping);
    pthread_mutex_unlock (&self->lock);
    if (self->has_thread) {
        pthread_join (self->thread, NULL);
    }
    pthread_cond_destroy (&self->stopping);
    pthread_mutex_destroy (&self->lock);
    dt_buffer_deinit (&self->reply.body);
    console_trends_destroy (&self->trends);
    free (self);
}

void dtd_past_write (dtd_past_t *self, dt_buffer_t *text)
{
    pthread_mutex_lock (&self->lock);
    for (uint64_t i = 1; i <= CONSOLE_STEPS; i++) {
        const console_sample_t *sample = &self->samples[(self->step + i) % CONSOLE_STEPS];
        if (sample->step > 0 && sample->step + CONSOLE_STEPS == self->step + i) {
            console_sample_write (sample, text);
        }
    }
    pthread_mutex_unlock (&self->lock);
}

console_trends_t *dtd_past_trends (dtd_past_t *self)
{
    return self->trends;
}
