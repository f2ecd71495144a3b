#include "tests/sim/sim_revoked.h"

#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "transport/protocol/protocol_operation.h"

enum { GRACE_MS = 60000 };

typedef struct {
    const dtkv_store_t *store;
    const dtkv_tree_t *tree;
    bool has_lost; // The entry has taken a permission away.
} s_scene_t;

// A stopped feed and the end of its topic, or the number of a topic's timers that must not fire.
typedef struct {
    uint64_t file_index;   // Of the topic.
    uint64_t source_index; // The modify index of the feed's @source; 0 for timers.
    uint64_t number;
} s_watched_t;

static const dtkv_principal_t *s_who (const s_scene_t *self, uint64_t number)
{
    const dtkv_access_t *rules = dtkv_store_own_access (self->store);
    const dtkv_principal_t *who = dtkv_access_numbered (rules, number);
    return who ? who : dtkv_access_who (rules, number);
}

static bool s_may (const s_scene_t *self, uint64_t number, uint16_t operation,
                   const dtkv_node_t *node)
{
    dt_buffer_t path = {0};
    dtkv_node_path (node, &path);
    const dtkv_access_t *rules = dtkv_store_own_access (self->store);
    const dtkv_principal_t *who = s_who (self, number);
    bool may = dtkv_access_may (rules, who, protocol_row (operation)->right, path.data, path.bytes);
    if (operation == PROTOCOL_TIMER_SET || operation == PROTOCOL_TOPIC_SOURCE) {
        const uint32_t narrow =
            operation == PROTOCOL_TIMER_SET ? PROTOCOL_RIGHT_PUBLISH : PROTOCOL_RIGHT_CREATE;
        may = may || dtkv_access_may (rules, who, narrow, path.data, path.bytes);
    }
    dt_buffer_deinit (&path);
    return may;
}

static const dtkv_node_t *s_source (const s_scene_t *self, const dtkv_topic_t *topic)
{
    return dtkv_topic_child (dtkv_topic_directory (topic, self->tree), PROTOCOL_TOPIC_SOURCE_KEY);
}

static bool s_may_feed (const s_scene_t *self, const dtkv_node_t *key)
{
    const dtkv_principal_t *who = s_who (self, key->writer);
    return dtkv_access_may (dtkv_store_own_access (self->store), who, PROTOCOL_RIGHT_WATCH,
                            dtkv_node_value (key), key->value_bytes) &&
           (who->number == DTKV_ACCESS_NOBODY ||
            s_may (self, key->writer, PROTOCOL_TIMER_SET, &key->parent->node) ||
            s_may (self, key->writer, PROTOCOL_TOPIC_SOURCE, &key->parent->node));
}

static uint64_t s_forbidden_timers (const s_scene_t *self, const dtkv_topic_t *topic)
{
    const dtkv_directory_t *directory = dtkv_topic_directory (topic, self->tree);
    const dtkv_order_t *timers = dtkv_topic_members (directory, PROTOCOL_TOPIC_TIMERS);
    uint64_t count = 0;
    dtkv_position_t at = {0};
    for (const dtkv_node_t *timer; (timer = dtkv_order_at (timers, at));
         at = dtkv_order_next (timers, at)) {
        count += !s_may (self, timer->writer, PROTOCOL_TIMER_SET, &directory->node);
    }
    return count;
}

// The local administrator may still use a session from before the rules, which has no principal. What it
// takes or renews there stays until the rules take something away (docs/design/access.md).
static bool s_is_judged (const s_scene_t *self, uint64_t principal)
{
    return principal != DTKV_ACCESS_NOBODY || self->has_lost;
}

static bool s_may_work (const s_scene_t *self, uint64_t holder, const dtkv_node_t *queue)
{
    const dtkv_session_t *session =
        dtkv_sessions_find (dtkv_store_session_table (self->store), holder, 0);
    const uint64_t principal = session ? session->principal : holder % DTKV_HOLDER_PRINCIPAL;
    return holder == 0 || !s_is_judged (self, principal) ||
           (s_may (self, principal, PROTOCOL_TAKE, queue) &&
            s_may (self, principal, PROTOCOL_TOPIC_READ, &queue->parent->node));
}

static const char *s_check_queue (const s_scene_t *self, const dtkv_queue_t *queue,
                                  const dtkv_node_t *key)
{
    for (size_t i = 0; i < queue->take_count; i++) {
        if (!s_may_work (self, queue->takes[i].session, key)) {
            return "a take waits without its permission";
        }
    }
    for (size_t i = queue->jobs.begin; i < queue->jobs.end; i++) {
        if (!s_may_work (self, queue->jobs.items[i].session, key)) {
            return "a job is held without its permission";
        }
    }
    return NULL;
}

static const char *s_check_topic (const s_scene_t *self, const dtkv_topic_t *topic)
{
    const dtkv_node_t *source = s_source (self, topic);
    if (source && self->tree->migration->departure.phase != PROTOCOL_SUBTREE_FROZEN &&
        s_may_feed (self, source) == dtkv_feed_is_stopped (source)) {
        return "a change feed runs without its permissions, or is stopped with them";
    }
    const dtkv_order_t *children = &dtkv_topic_directory (topic, self->tree)->children;
    const char *wrong = NULL;
    dtkv_position_t at = {0};
    for (const dtkv_node_t *node; !wrong && (node = dtkv_order_at (children, at));
         at = dtkv_order_next (children, at)) {
        if (dtkv_consumer_is_queue (node)) {
            wrong = s_check_queue (
                self, topic->queues[dtkv_topic_find_queue (topic, node->create_index)], node);
        }
    }
    return wrong;
}

static const char *s_check_watched (const s_scene_t *self, const sim_revoked_t *seen,
                                    const dtkv_topic_t *topic)
{
    const s_watched_t *watched = (const void *) seen->watched.data;
    const dtkv_node_t *source = s_source (self, topic);
    for (size_t i = 0; i < seen->watched.bytes / sizeof *watched; i++) {
        if (watched[i].file_index != topic->file_index) {
            continue;
        }
        if (watched[i].source_index == 0 && s_forbidden_timers (self, topic) < watched[i].number) {
            return "a timer has fired without its permission";
        }
        if (source && source->modify_index == watched[i].source_index &&
            topic->end != watched[i].number) {
            return "a stopped change feed has got a message";
        }
    }
    return NULL;
}

static const char *s_check_session (const s_scene_t *self, const dtkv_session_t *session)
{
    const dtkv_tree_t *tree = self->tree;
    for (const dtkv_temporary_t *owned = dtkv_temporaries_of (&tree->temporaries, session->id);
         owned; owned = dtkv_temporaries_next (&tree->temporaries, owned)) {
        const dtkv_node_t *node = owned->node;
        const bool is_lock = dtkv_node_is_lock (node);
        if (owned->lifetime.attached || node->writer == DTKV_ACCESS_LOCAL ||
            dtkv_hidden_has (&tree->hidden, node) ||
            (is_lock ? s_may (self, session->principal, PROTOCOL_LOCK, &node->parent->node)
                     : s_may (self, session->principal, PROTOCOL_PUT_TEMP, node))) {
            continue;
        }
        if (is_lock && dtkv_lock_place (node).token == dtkv_store_applied_index (self->store)) {
            return "a lock was granted without its permission";
        }
        if (owned->lifetime.deadline_ms > dtkv_store_cluster_time_ms (self->store) + GRACE_MS &&
            tree->migration->departure.phase != PROTOCOL_SUBTREE_FROZEN) {
            return "a lock or an owned key stays without its permission";
        }
    }
    return NULL;
}

static void s_watch (const s_scene_t *self, sim_revoked_t *seen, const dtkv_topic_t *topic,
                     const dt_entry_t *entry)
{
    const dtkv_node_t *source = s_source (self, topic);
    s_watched_t watched = {topic->file_index, 0, 0};
    if (source && !s_may_feed (self, source)) {
        watched = (s_watched_t){topic->file_index, source->modify_index, topic->end};
    } else if (entry->type == DT_ENTRY_CLOCK) {
        watched.number = s_forbidden_timers (self, topic);
    }
    dt_buffer_append (&seen->watched, &watched, sizeof watched);
}

const char *sim_revoked_see_entry (sim_revoked_t *self, const dtkv_store_t *store,
                                   const dt_entry_t *entry, bool is_applied)
{
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    const dtkv_access_t *rules = dtkv_store_own_access (store);
    const s_scene_t scene = {store, tree, is_applied && dtkv_access_has_lost (&self->rules, rules)};
    if (!is_applied) {
        dt_buffer_clear (&self->watched);
        dtkv_access_deinit (&self->rules);
        dtkv_access_copy (&self->rules, rules);
    }
    if (!rules->in_force || !tree->rules || tree->rules->is_partial) {
        return NULL;
    }
    const char *wrong = NULL;
    for (size_t i = 0; !wrong && i < tree->topics->count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (tree->topics, i);
        if (!topic->is_hidden && !is_applied) {
            s_watch (&scene, self, topic, entry);
        } else if (!topic->is_hidden) {
            wrong = s_check_watched (&scene, self, topic);
            wrong = wrong ? wrong : s_check_topic (&scene, topic);
        }
    }
    for (const dtkv_session_t *session = dtkv_sessions_behind (dtkv_store_session_table (store), 0);
         is_applied && !wrong && session; session = dtkv_sessions_next (session)) {
        wrong = s_is_judged (&scene, session->principal) ? s_check_session (&scene, session) : NULL;
    }
    return wrong;
}
