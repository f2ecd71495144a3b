// The reconciler's fibers that poll the nodes, and its records of the nodes that it has heard from.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/cluster/reconciler/reconciler.h"

#define RETRY_NS      CLUSTER_MS (200)
#define LONG_CALL_NS  CLUSTER_MS (5000)  // Now and then, in case a copy or a report is very large.
#define JOIN_NS       CLUSTER_MS (3000)  // For a new node to fetch the catalog.
#define FORGET_NS     CLUSTER_MS (60000) // For a node that is not trusted.
#define RIVAL_WAIT_NS CLUSTER_MS (15000) // For a rival that wins to act first.

enum {
    FAILURES_DOWN = 2, // The first call over a new link may be lost, so one failure says nothing.
    LONG_CALL_EVERY = 4,
    LAST_POLLS_MAX = 3, // Of a node that is no longer trusted.
    NEWS_BYTE_NS = 16,  // Half a gigabit per second.
    NEWS_BURST_NS = 8 * 1024 * NEWS_BYTE_NS,
};

static reconciler_node_t *s_at (const reconciler_t *self, size_t place)
{
    return (reconciler_node_t *) self->sources[place];
}

// The number of records that come before the node.
static size_t s_place (const reconciler_t *self, uint32_t node_id)
{
    size_t low = 0, high = self->sources_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (self->sources[middle]->node_id < node_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

reconciler_node_t *reconciler_node (const reconciler_t *self, uint32_t node_id)
{
    size_t at = s_place (self, node_id);
    return at < self->sources_count && self->sources[at]->node_id == node_id ? s_at (self, at)
                                                                             : NULL;
}

static reconciler_node_t *s_put (reconciler_t *self, uint32_t node_id)
{
    reconciler_node_t *node = reconciler_node (self, node_id);
    if (node) {
        return node;
    }
    node = dt_zalloc (1, sizeof *node);
    node->source.node_id = node_id;
    node->reconciler = self;
    node->heard_ns = fiber_now_ns ();
    size_t at = s_place (self, node_id);
    self->sources = dt_realloc (self->sources, (self->sources_count + 1) * sizeof *self->sources);
    memmove (self->sources + at + 1, self->sources + at,
             (self->sources_count++ - at) * sizeof *self->sources);
    self->sources[at] = &node->source;
    return node;
}

static bool s_is_trusted (const reconciler_t *self, uint32_t node_id)
{
    const cluster_node_t *record = cluster_catalog_node (&self->view, node_id);
    return node_id == self->actor->facts.id || (record && cluster_trust_has (&self->view, record));
}

bool reconciler_calls (const reconciler_t *self, uint32_t node_id)
{
    const reconciler_node_t *node = reconciler_node (self, node_id);
    return (node && node->poller) || s_is_trusted (self, node_id) ||
           cluster_lineage_has_remains (&self->view, node_id);
}

static bool s_is_behind (const reconciler_node_t *node)
{
    const cluster_stamp_t stamp = cluster_stamp_of (&node->reconciler->view);
    return node->has_stamp && cluster_stamp_supersedes (&stamp, &node->stamp);
}

static bool s_needs_proof (const reconciler_node_t *node)
{
    const raft_node_options_t *options = &node->reconciler->actor->options;
    return curve_key_is_set (&options->node_key) && node->source.node_id != options->node_id;
}

static void s_write_poll (const reconciler_node_t *node, bool is_fresh, dt_buffer_t *body)
{
    reconciler_t *self = node->reconciler;
    cluster_poll_t poll = {.stamp = cluster_stamp_of (&self->view),
                           .term = self->term,
                           .boot_id = node->source.report.boot_id,
                           .since = node->source.report.sequence,
                           .is_fresh = is_fresh,
                           .are_rules_current = fiber_now_ns () < self->rules_current_until_ns,
                           .wants_proof =
                               s_needs_proof (node) && (node->token == 0 || node->failures > 0)};
    dt_buffer_t news = {0};
    bool is_behind = s_is_behind (node) && node->source.node_id != self->actor->facts.id;
    if (is_behind && cluster_stamp_is_same_catalog (&poll.stamp, &node->stamp) &&
        node->stamp.version >= self->history_base) {
        poll.base = node->stamp.version;
        for (uint64_t version = poll.base + 1; version <= poll.stamp.version; version++) {
            const dt_buffer_t *records = &self->history[version % RECONCILER_HISTORY_MAX];
            dt_buffer_append (&news, records->data, records->bytes);
        }
    } else if (is_behind) {
        cluster_wire_write (&self->view, CLUSTER_WIRE_PRIVATE, &news);
    }
    const int64_t now_ns = fiber_now_ns ();
    self->news_sent_ns = self->news_sent_ns > now_ns ? self->news_sent_ns : now_ns;
    self->news_sent_ns += (int64_t) news.bytes * NEWS_BYTE_NS;
    poll.news = (msgpack_slice_t){news.data, news.bytes};
    cluster_poll_codec (msgpack_writing (body), &poll);
    dt_buffer_deinit (&news);
}

static void s_on_other_catalog (reconciler_node_t *node)
{
    reconciler_t *self = node->reconciler;
    const cluster_stamp_t own = cluster_stamp_of (&self->view);
    const cluster_node_t *record = cluster_catalog_node (&self->view, node->source.node_id);
    int64_t now_ns = fiber_now_ns ();
    if (record && node->stamp.generation > own.generation) {
        const cluster_node_t held = *record; // The view may change during the call.
        cluster_actor_fetch (self->actor, &held);
    } else if (cluster_stamp_is_rival (&own, &node->stamp)) {
        if (self->rival_since_ns == 0 || now_ns - self->rival_seen_ns > RIVAL_WAIT_NS) {
            self->rival_since_ns = now_ns;
        }
        self->rival_seen_ns = now_ns;
        // A rival that wins may have lost its quorum, and would then never act.
        self->actor->must_outgrow_rival |= cluster_stamp_beats (&own, &node->stamp) ||
                                           now_ns - self->rival_since_ns > RIVAL_WAIT_NS;
    }
}

static int s_take_report (reconciler_node_t *node, msgpack_slice_t encoded)
{
    reconciler_t *self = node->reconciler;
    cluster_source_t *source = &node->source;
    const cluster_report_t before = source->report;
    int rc = cluster_report_read (&source->report, encoded.data, encoded.bytes);
    if (rc != 0) {
        source->report.boot_id = 0; // The next poll asks for everything.
        return rc;
    }
    const cluster_node_t *record = cluster_catalog_node (&self->view, source->node_id);
    const cluster_node_t *own = &source->report.node;
    if (own->id != source->node_id ||
        (record && record->directory_id != 0 && record->directory_id != own->directory_id)) {
        // Another installation answers at the node's address.
        cluster_report_deinit (&source->report);
        self->is_dirty = self->is_dirty || before.node.id != 0;
        return DT_ERR_FOREIGN;
    }
    self->is_dirty |=
        !source->is_up || source->is_stranger || before.boot_id != source->report.boot_id ||
        before.sequence != source->report.sequence || !cluster_node_equals (&before.node, own);
    source->is_up = true;
    source->is_stranger = false;
    node->heard_ns = fiber_now_ns ();
    return 0;
}

// A large catalog sent to all nodes at once would hold up this node's heartbeats. It would lose the lead,
// and the next reconciler would do the same.
static bool s_must_wait (const reconciler_node_t *node)
{
    return s_is_behind (node) && node->reconciler->news_sent_ns > fiber_now_ns () + NEWS_BURST_NS;
}

static int s_poll (reconciler_node_t *node)
{
    reconciler_t *self = node->reconciler;
    const uint64_t round = self->round_wanted;
    dt_buffer_t body = {0};
    s_write_poll (node, round > node->round, &body);
    bool is_long = node->failures % LONG_CALL_EVERY == LONG_CALL_EVERY - 1;
    const int64_t until_ns = fiber_now_ns () + (is_long ? LONG_CALL_NS : CLUSTER_CALL_NS);
    raft_call_reply_t reply = {0};
    cluster_polled_t polled = {0};
    int rc = cluster_actor_send (self->actor, node->source.node_id, CLUSTER_POLL, &body, until_ns,
                                 &reply);
    rc = rc ? rc
            : cluster_polled_codec (MSGPACK_READING (reply.body.data, reply.body.bytes), &polled);
    node->has_stamp = node->has_stamp && node->failures < FAILURES_DOWN; // Send no copy in vain.
    if (rc == 0 && polled.report.bytes > 0 && s_needs_proof (node) &&
        (node->token == 0 || polled.token != node->token)) {
        // It still needs the catalog, from which it learns how to reach this node.
        node->stamp = polled.stamp;
        node->has_stamp = true;
        rc = DT_ERR_DENIED;
    }
    if (rc == 0 && !self->is_over) {
        node->stamp = polled.stamp;
        node->has_stamp = true;
        rc = polled.report.bytes ? s_take_report (node, polled.report) : DT_ERR_FOREIGN;
        node->round = rc == 0 ? round : node->round;
        if (rc == 0 && s_is_trusted (self, node->source.node_id)) {
            reconciler_take_rules (node, &polled);
        }
        if (polled.report.bytes == 0) {
            s_on_other_catalog (node);
        }
    }
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    return rc;
}

// A node that lags although it was just sent the news cannot use them, and is not hurried.
static void s_pause (reconciler_node_t *node, bool is_stuck)
{
    reconciler_t *self = node->reconciler;
    bool is_retry = node->failures > 0 && node->failures < FAILURES_DOWN;
    int64_t next_ns = fiber_now_ns () + (is_retry ? RETRY_NS : CLUSTER_POLL_NS);
    for (int rc = 0; rc == 0 && !self->is_over;) {
        if (node->failures == 0 &&
            (node->round < self->round_wanted || (s_is_behind (node) && !is_stuck))) {
            return;
        }
        rc = fiber_condition_wait (self->actor->poll_wanted, next_ns);
    }
}

static void s_run_poller (void *argument)
{
    reconciler_node_t *node = argument;
    reconciler_t *self = node->reconciler;
    cluster_source_t *source = &node->source;
    uint32_t last_polls = 0;
    bool was_joining = false;
    while (!self->is_over) {
        if (s_must_wait (node)) {
            (void) fiber_sleep_until (self->news_sent_ns);
            continue;
        }
        // A node that loses the catalog's trust is still sent the version that says so. It must not
        // go on receiving the catalog by claiming that it still lags.
        last_polls = s_is_trusted (self, source->node_id) ? 0 : last_polls + 1;
        if (last_polls > LAST_POLLS_MAX ||
            (last_polls > 0 && (node->failures > 0 || !s_is_behind (node)))) {
            break;
        }
        const bool was_behind = s_is_behind (node);
        const cluster_stamp_t before = node->stamp;
        int rc = s_poll (node);
        if (rc == DT_ERR_INTERRUPTED) {
            continue;
        }
        node->failures = rc ? node->failures + 1 : 0;
        // A new node trusts the reconciler only once it has the catalog. It is not down, so a round
        // of fresh reports must wait for it. It then makes a new link, which may lose the next call.
        const bool is_joining = rc == DT_ERR_DENIED && fiber_now_ns () < node->joining_until_ns;
        if (rc != 0 && (is_joining || was_joining)) {
            node->failures = FAILURES_DOWN - 1;
        }
        was_joining = is_joining;
        if (node->failures >= FAILURES_DOWN && source->is_up && !source->is_stranger) {
            source->is_up = false;
            self->is_dirty = true;
        }
        if (self->is_dirty || self->round_folded < self->round_wanted) {
            fiber_condition_signal_all (self->actor->changed);
        }
        s_pause (node, was_behind && !cluster_stamp_supersedes (&node->stamp, &before));
    }
    node->poller = NULL;
    source->is_stranger = true;
    self->is_dirty = true;
    fiber_condition_signal_all (self->actor->changed);
    reconciler_leave (self);
}

static void s_start_poller (reconciler_t *self, uint32_t node_id)
{
    reconciler_node_t *node = s_put (self, node_id);
    if (!node->poller) {
        node->failures = 0;
        node->has_stamp = false;
        node->joining_until_ns = self->is_ready ? fiber_now_ns () + JOIN_NS : 0;
        node->poller = reconciler_spawn (self, "poller", s_run_poller, node);
    }
}

void reconciler_review_nodes (reconciler_t *self)
{
    s_start_poller (self, self->actor->facts.id);
    for (size_t i = 0; i < self->view.nodes_count; i++) {
        if (cluster_trust_has (&self->view, &self->view.nodes[i])) {
            s_start_poller (self, self->view.nodes[i].id);
        }
    }
    int64_t now_ns = fiber_now_ns ();
    size_t kept = 0;
    for (size_t i = 0; i < self->sources_count; i++) {
        reconciler_node_t *node = s_at (self, i);
        cluster_source_t *source = &node->source;
        if (source->is_stranger && source->is_up && now_ns - node->heard_ns > CLUSTER_SILENT_NS) {
            source->is_up = false;
            self->is_dirty = true;
        }
        if (node->poller || now_ns - node->heard_ns < FORGET_NS) {
            self->sources[kept++] = source;
        } else {
            cluster_report_deinit (&source->report);
            free (node);
            self->is_dirty = true;
        }
    }
    self->sources_count = kept;
}

uint64_t reconciler_round_polled (const reconciler_t *self)
{
    uint64_t round = self->round_wanted;
    for (size_t i = 0; i < self->sources_count; i++) {
        const reconciler_node_t *node = s_at (self, i);
        if (node->poller && node->failures < FAILURES_DOWN && node->round < round) {
            round = node->round;
        }
    }
    return round;
}

static bool s_has_room_for_stranger (const reconciler_t *self)
{
    size_t strangers = 0;
    for (size_t i = 0; i < self->sources_count; i++) {
        strangers += !s_at (self, i)->poller;
    }
    return strangers < 2 * CLUSTER_STRANGERS_MAX;
}

// Whether two introductions say the same. The sequence number covers the replicas.
static bool s_is_repeated (const cluster_report_t *before, const cluster_report_t *report)
{
    return before->sequence == report->sequence &&
           cluster_node_equals (&before->node, &report->node);
}

void reconciler_meet (reconciler_t *self, const cluster_introduce_t *introduce)
{
    cluster_report_t report = {0};
    if (cluster_report_read_introduction (&report, introduce->introduction.data,
                                          introduce->introduction.bytes) != 0) {
        return;
    }
    reconciler_node_t *node = reconciler_node (self, report.node.id);
    node = node || !s_has_room_for_stranger (self) ? node : s_put (self, report.node.id);
    cluster_source_t *source = node ? &node->source : NULL;
    bool is_polled = node && node->poller;
    if (is_polled && introduce->is_trusted && !source->is_up) {
        // The polls do not reach it, perhaps because the catalog has no address for it.
        self->is_dirty |=
            source->is_stranger || !cluster_node_equals (&source->report.node, &report.node);
        if (source->is_stranger) {
            cluster_report_deinit (&source->report);
        }
        source->report.node = report.node;
        source->is_stranger = false;
    } else if (node && (!is_polled || source->is_stranger || source->report.node.id == 0)) {
        // A stranger that uses the id of a trusted node cannot displace that node's report.
        self->is_dirty |= !source->is_up || !s_is_repeated (&source->report, &report);
        const cluster_report_t before = source->report;
        source->report = report;
        report = before;
        source->is_up = source->is_stranger = true;
        node->heard_ns = fiber_now_ns ();
    }
    if (is_polled && node->failures >= FAILURES_DOWN) {
        fiber_interrupt (node->poller); // It is back, so do not wait for the next attempt.
    }
    cluster_report_deinit (&report);
    fiber_condition_signal_all (self->actor->changed);
}
