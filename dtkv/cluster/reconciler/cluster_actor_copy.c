// The node's copy of the catalog: its file, and the trust, links and summary that follow from it.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_rejoin.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "storage/node/record_file.h"

#define SAVE_PAUSE_NS   CLUSTER_MS (250)
#define SAVE_RETRY_NS   CLUSTER_MS (10000)
#define MEASURE_NS      CLUSTER_MS (1000)
#define DISK_NOISE_PART 64

uint32_t cluster_actor_poller (const cluster_actor_t *self, int64_t age_ns)
{
    return self->poller && fiber_now_ns () - self->polled_ns < age_ns ? self->poller : 0;
}

void cluster_actor_want_link (cluster_actor_t *self, uint32_t node)
{
    // Take the node's place, or else the one that expires first.
    cluster_wanted_t *place = &self->wanted[0];
    for (size_t i = 1; i < RAFT_CALLS_LINKS_MAX && place->node != node; i++) {
        if (self->wanted[i].node == node || self->wanted[i].until_ns < place->until_ns) {
            place = &self->wanted[i];
        }
    }
    const bool is_new = place->node != node || place->until_ns <= fiber_now_ns ();
    *place = (cluster_wanted_t){node, fiber_now_ns () + CLUSTER_MS (30000)};
    if (is_new && self->is_loaded && !self->is_stopping) {
        cluster_actor_relink (self);
    }
}

static bool s_is_wanted (const cluster_actor_t *self, uint32_t node)
{
    for (size_t i = 0; i < RAFT_CALLS_LINKS_MAX && self->wanted[i].node != 0; i++) {
        if (self->wanted[i].node == node && self->wanted[i].until_ns > fiber_now_ns ()) {
            return true;
        }
    }
    return false;
}

void cluster_actor_on_request (void *argument, uint32_t node)
{
    cluster_actor_t *self = argument;
    if (self->has_held_links || s_is_wanted (self, node)) {
        cluster_actor_want_link (self, node);
    }
}

static bool s_needs_link (const cluster_actor_t *self, const cluster_node_t *node)
{
    if (s_is_wanted (self, node->id) && cluster_trust_has (&self->copy, node)) {
        return true;
    }
    if (self->reconciler && reconciler_calls (self->reconciler, node->id)) {
        return true;
    }
    if (node->id == cluster_actor_poller (self, CLUSTER_SILENT_NS)) {
        return true;
    }
    if (node->id == self->dismissed && fiber_now_ns () - self->dismissed_ns < CLUSTER_SILENT_NS) {
        return true;
    }
    // At rest, only the reconciler has links to all nodes.
    bool searches = !cluster_actor_poller (self, CLUSTER_LONELY_NS) &&
                    fiber_now_ns () - self->adopted_ns > CLUSTER_LONELY_NS;
    return (searches || self->surveys > 0 || self->has_held_links) &&
           cluster_trust_has (&self->copy, node);
}

static void s_list (const cluster_actor_t *self, const cluster_node_t *node,
                    raft_call_node_t *entry)
{
    entry->node_id = node->id;
    entry->directory_id = node->directory_id;
    memcpy (entry->key.bytes, node->key, sizeof entry->key.bytes);
    if (s_needs_link (self, node)) {
        memcpy (entry->endpoint, node->peer, strlen (node->peer));
    }
    // A node that has never reported may run an older version, and only its groups vouch for it.
    entry->trust = node->state == CLUSTER_NODE_REMOVED ? RAFT_CALL_TRUST_NEVER
                   : cluster_trust_has (&self->copy, node) && node->version[0]
                       ? RAFT_CALL_TRUST_ALWAYS
                       : RAFT_CALL_TRUST_IF_MEMBER;
}

void cluster_actor_relink (cluster_actor_t *self)
{
    _Static_assert ((int) CLUSTER_ENDPOINT_BYTES <= PEER_ENDPOINT_BYTES_MAX + 1, "endpoints fit");
    self->has_held_links = self->holds_links;
    size_t count = self->copy.nodes_count;
    raft_call_node_t *list = dt_zalloc (count + 1, sizeof *list);
    for (size_t i = 0; i < count; i++) {
        s_list (self, &self->copy.nodes[i], &list[i]);
    }
    if (count != self->listed_count ||
        (count > 0 && memcmp (list, self->listed, count * sizeof *list) != 0)) {
        raft_calls_set_nodes (self->calls, list, count);
    }
    free (self->listed);
    self->listed = list;
    self->listed_count = count;
}

void cluster_actor_hold_links (cluster_actor_t *self, bool holds)
{
    if (self) {
        self->holds_links = holds;
    }
}

// The lock is held.
static void s_summarize (cluster_actor_t *self)
{
    const cluster_catalog_t *copy = &self->copy;
    cluster_summary_t *summary = &self->summary;
    summary->generation = copy->generation;
    summary->version = copy->version;
    summary->created_ms = copy->created_ms;
    summary->settings = copy->settings;
    summary->backup = copy->backup;
    summary->groups = (uint32_t) copy->groups_count;
    summary->is_removed = cluster_actor_is_removed (self);
    summary->nodes = 0;
    for (size_t i = 0; i < copy->nodes_count; i++) {
        uint32_t state = copy->nodes[i].state;
        summary->nodes += state != CLUSTER_NODE_NEW && state != CLUSTER_NODE_REMOVED;
    }
    summary->plans_running = 0;
    summary->plan_steps_done = 0;
    const cluster_plan_t *last = NULL;
    for (size_t i = 0; i < copy->plans_count; i++) {
        const cluster_plan_t *plan = &copy->plans[i];
        summary->plan_steps_done += plan->steps_done;
        summary->plans_running += !cluster_plan_has_ended (plan);
        last = cluster_plan_has_ended (plan) && (!last || plan->ended_ms >= last->ended_ms) ? plan
                                                                                            : last;
    }
    summary->plan_ended_ms = last ? last->ended_ms : 0;
    summary->has_failed_plan = last && last->state == CLUSTER_PLAN_FAILED;
}

static void s_on_changed (cluster_actor_t *self)
{
    self->is_unsaved = true;
    if (self->reconciler && self->reconciler->generation < self->copy.generation) {
        reconciler_end (self->reconciler);
    }
    cluster_actor_relink (self);
    cluster_actor_take_rules (self, false);
    fiber_condition_signal (self->save_wanted);
    fiber_condition_signal_all (self->changed);
}

void cluster_actor_adopt (cluster_actor_t *self, cluster_catalog_t *catalog)
{
    if (self->is_loaded && catalog->generation != self->copy.generation) {
        dt_log_info (self->env, CLUSTER_LOG_PART, "this node has generation %u of the catalog",
                     catalog->generation);
    }
    self->adopted_ns = fiber_now_ns ();
    cluster_catalog_t old = self->copy;
    pthread_mutex_lock (&self->lock);
    self->copy = *catalog;
    s_summarize (self);
    pthread_mutex_unlock (&self->lock);
    *catalog = (cluster_catalog_t){0};
    cluster_catalog_deinit (&old);
    s_on_changed (self);
}

void cluster_actor_offer (cluster_actor_t *self, msgpack_slice_t encoded)
{
    cluster_catalog_t offered = {0};
    if (cluster_wire_read (&offered, encoded.data, encoded.bytes) == 0 &&
        offered.cluster_id == self->options.cluster_id) {
        const cluster_stamp_t stamp = cluster_stamp_of (&offered);
        const cluster_stamp_t own = cluster_stamp_of (&self->copy);
        if (cluster_stamp_supersedes (&stamp, &own) &&
            !cluster_actor_doubts_rules (self, &offered)) {
            cluster_actor_adopt (self, &offered);
        }
    }
    cluster_catalog_deinit (&offered);
}

void cluster_actor_update (cluster_actor_t *self, msgpack_slice_t news)
{
    pthread_mutex_lock (&self->lock);
    if (cluster_news_apply (&self->copy, news) != 0) {
        self->copy.version = 0; // The reconciler then sends the whole catalog.
    }
    s_summarize (self);
    pthread_mutex_unlock (&self->lock);
    s_on_changed (self);
}

void cluster_actor_hear_of (cluster_actor_t *self, uint32_t reconciler)
{
    pthread_mutex_lock (&self->lock);
    self->summary.reconciler = reconciler;
    self->heard_ns = self->env->now_ns (self->env);
    pthread_mutex_unlock (&self->lock);
}

cluster_summary_t cluster_actor_summary (cluster_actor_t *self)
{
    if (!self) {
        return (cluster_summary_t){0};
    }
    pthread_mutex_lock (&self->lock);
    cluster_summary_t summary = self->summary;
    if (self->env->now_ns (self->env) - self->heard_ns > CLUSTER_SILENT_NS) {
        summary.reconciler = 0;
    }
    if (self->has_rejoined) {
        summary.rejoin_wait =
            cluster_rejoin_wait (&self->copy, self->facts.id, summary.reconciler != 0);
    }
    pthread_mutex_unlock (&self->lock);
    return summary;
}

bool cluster_actor_find_host (void *argument, uint32_t group_id, uint32_t turn,
                              raft_node_info_t *host)
{
    cluster_actor_t *self = argument;
    if (cluster_actor_summary (self).reconciler == 0) {
        return false; // The group may have moved since the copy was last updated.
    }
    *host = (raft_node_info_t){0};
    pthread_mutex_lock (&self->lock);
    const cluster_group_t *group = cluster_catalog_group (&self->copy, group_id);
    // This node does not host the group, so a record that lists it as a member is outdated.
    uint32_t count = group && !cluster_group_has (group, self->facts.id) ? group->voters.count : 0;
    for (uint32_t i = 0; i < count && host->id == 0; i++) {
        const cluster_node_t *node =
            cluster_catalog_node (&self->copy, group->voters.ids[(turn + i) % count]);
        if (node && node->service[0]) {
            host->id = node->id;
            snprintf (host->service, sizeof host->service, "%s", node->service);
        }
    }
    pthread_mutex_unlock (&self->lock);
    return host->id != 0;
}

void cluster_actor_copy (cluster_actor_t *self, cluster_catalog_t *catalog)
{
    dt_buffer_t stored = {0};
    pthread_mutex_lock (&self->lock);
    cluster_wire_write (&self->copy, CLUSTER_WIRE_PRIVATE, &stored);
    pthread_mutex_unlock (&self->lock);
    cluster_catalog_deinit (catalog);
    // This leaves the catalog empty on failure, which cannot happen with what was just written.
    (void) cluster_wire_read (catalog, stored.data, stored.bytes);
    dt_buffer_deinit (&stored);
}

static void s_load (cluster_actor_t *self)
{
    dt_buffer_t stored = {0};
    cluster_catalog_t catalog = {0};
    int rc = record_file_load (&catalog_file, self->vfs, self->options.cluster_id, &stored);
    rc = rc ? rc : cluster_wire_read (&catalog, stored.data, stored.bytes);
    if (rc == 0) {
        cluster_actor_adopt (self, &catalog);
    } else if (rc != DT_ERR_NOT_FOUND) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "cannot read the file " CATALOG_FILE_NAME
                     " (%s); this node will get a new copy of the catalog from the other nodes",
                     dt_error_text (rc));
    }
    dt_buffer_deinit (&stored);
    self->is_unsaved = false;
    self->is_loaded = true;
    fiber_condition_signal_all (self->changed);
}

static int s_save (cluster_actor_t *self)
{
    dt_buffer_t stored = {0};
    cluster_wire_write (&self->copy, CLUSTER_WIRE_PRIVATE, &stored);
    self->is_unsaved = false;
    int rc = record_file_save (&catalog_file, self->vfs, self->options.cluster_id, &stored);
    self->is_unsaved = self->is_unsaved || rc != 0;
    dt_buffer_deinit (&stored);
    return rc;
}

// Every change makes the reconciler derive the catalog again, so small ones are not reported.
static void s_measure_disk (cluster_actor_t *self)
{
    uint64_t bytes;
    if (self->vfs->ops->free_bytes (self->vfs, "", &bytes) != 0) {
        return;
    }
    const uint64_t known = self->facts.disk_free_bytes;
    if (known == 0 || (bytes > known ? bytes - known : known - bytes) > known / DISK_NOISE_PART) {
        self->facts.disk_free_bytes = bytes > 0 ? bytes : 1;
    }
}

// The node must not cancel a fiber that is waiting for the disk, so this is not the main fiber.
void cluster_actor_run_saver (void *argument)
{
    cluster_actor_t *self = argument;
    cluster_actor_load_book (self);
    s_load (self);
    if (!cluster_actor_spawn ("scanner", cluster_actor_run_scanner, self)) {
        fiber_fatal (DT_ERR_BUSY, "cannot start the fibers of the cluster actor");
    }
    int rc = 0;
    int64_t next_ns = 0;
    int64_t measure_ns = 0;
    while (!self->is_stopping) {
        // The scanner cannot do this, because a node whose disk hangs must still report.
        if (fiber_now_ns () >= measure_ns) {
            cluster_actor_save_book (self);
            s_measure_disk (self);
            measure_ns = fiber_now_ns () + MEASURE_NS;
            continue;
        }
        if (!self->is_unsaved || fiber_now_ns () < next_ns) {
            const bool saves_first = self->is_unsaved && next_ns < measure_ns;
            (void) fiber_condition_wait (self->save_wanted, saves_first ? next_ns : measure_ns);
            continue;
        }
        int before = rc;
        rc = s_save (self);
        next_ns = fiber_now_ns () + (rc ? SAVE_RETRY_NS : SAVE_PAUSE_NS);
        next_ns = dt_planted (DT_PLANTED_COPY_NOT_SAVED) ? FIBER_FOREVER : next_ns;
        if (rc != 0 && before == 0) {
            dt_log_warn (self->env, CLUSTER_LOG_PART,
                         "cannot save the file " CATALOG_FILE_NAME " (%s); the node keeps trying",
                         dt_error_text (rc));
        }
    }
    cluster_actor_save_book (self);
    if (self->is_unsaved && rc == 0) {
        (void) s_save (self); // After a failure, the next start gets the changes from other nodes.
    }
}
