// How a node finds the catalog and the reconciler, and how it answers their polls.
//
// The reconciler polls every node that the catalog trusts. A node that is not polled greets the
// nodes that it knows. If they trust it, they give it a newer copy, from which it learns to trust the
// present reconciler. In any case they pass its introduction on to the reconciler.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "storage/node/record_file.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_catalog.h"

#define INTRODUCE_NS CLUSTER_MS (300)
#define PROVE_NS     CLUSTER_MS (500)
#define FETCH_NS     CLUSTER_MS (5000)
#define WARN_NS      CLUSTER_MS (60000)

enum {
    GREETED_MAX = 5, // In one round of a node that looks for the reconciler.
    INTRODUCTION_BYTES_MAX = 1024 * 1024,
};

static void s_know_members (cluster_catalog_t *known, const cluster_config_t *config)
{
    for (uint32_t i = 0; i < config->count; i++) {
        const cluster_member_t *member = &config->members[i];
        cluster_node_t *node = cluster_catalog_put_node (known, member->id);
        if (node && (node->state == 0 || node->state == CLUSTER_NODE_NEW)) {
            node->state = CLUSTER_NODE_ACTIVE;
            node->directory_id = 0;
            memset (node->key, 0, sizeof node->key);
            memcpy (node->peer, member->peer, sizeof node->peer);
            memcpy (node->service, member->service, sizeof node->service);
        }
        if (node && node->directory_id == 0) {
            node->directory_id = member->directory_id;
        }
        if (node && !cluster_trust_is_key (node->key)) {
            memcpy (node->key, member->key, sizeof node->key);
        }
    }
}

static void s_know_contacts (cluster_catalog_t *known, const raft_config_t *contacts)
{
    for (uint32_t i = 0; contacts && i < contacts->nodes_count; i++) {
        const raft_node_info_t *contact = &contacts->nodes[i];
        cluster_node_t *node = cluster_catalog_put_node (known, contact->id);
        if (node && node->state == 0) {
            memcpy (node->peer, contact->peer, sizeof node->peer);
            memcpy (node->service, contact->service, sizeof node->service);
        }
    }
}

int cluster_actor_known (cluster_actor_t *self, cluster_catalog_t *known)
{
    int rc = cluster_actor_scan (self, false);
    if (rc != 0) {
        return rc;
    }
    known->cluster_id = self->options.cluster_id;
    known->group = self->copy.group;
    for (size_t i = 0; i < self->copy.nodes_count; i++) {
        *cluster_catalog_put_node (known, self->copy.nodes[i].id) = self->copy.nodes[i];
    }
    for (size_t i = 0; i < self->report.count; i++) {
        const cluster_replica_t *replica = &self->report.replicas[i];
        if (replica->config && !replica->is_hidden && replica->state != CLUSTER_REPLICA_RETIRED) {
            s_know_members (known, replica->config);
        }
    }
    s_know_contacts (known, self->options.contacts);
    cluster_node_t *own = cluster_catalog_put_node (known, self->facts.id);
    if (own) {
        const cluster_node_t listed = *own;
        *own = self->report.node;
        own->state = listed.state;
        const cluster_node_t *reported = &self->report.node;
        memcpy (own->peer, listed.peer[0] ? listed.peer : reported->peer, sizeof own->peer);
        memcpy (own->service, listed.service[0] ? listed.service : reported->service,
                sizeof own->service);
    }
    return 0;
}

// Returns whether the node has answered, and is the one on record. `welcome` points into `reply`.
static bool s_greet (cluster_actor_t *self, const cluster_node_t *node, cluster_greeting_t greeting,
                     cluster_welcome_t *welcome, raft_call_reply_t *reply)
{
    dt_buffer_t body = {0};
    greeting.stamp = cluster_stamp_of (&self->copy);
    cluster_greeting_codec (msgpack_writing (&body), &greeting);
    const int64_t until_ns = fiber_now_ns () + (greeting.wants_copy ? FETCH_NS : CLUSTER_CALL_NS);
    int rc = cluster_actor_send (self, node->id, CLUSTER_GREET, &body, until_ns, reply);
    dt_buffer_deinit (&body);
    if (rc != 0 || cluster_welcome_codec (MSGPACK_READING (reply->body.data, reply->body.bytes),
                                          welcome) != 0) {
        return false;
    }
    const cluster_stamp_t own = cluster_stamp_of (&self->copy);
    return cluster_trust_believes (
        &own, &(cluster_answerer_t){node->directory_id, welcome->directory_id, welcome->stamp});
}

// Say why an offer has not brought the newer copy. The welcome is not authenticated, so it only
// chooses the words.
static void s_warn_if_behind (cluster_actor_t *self, uint32_t node_id,
                              const cluster_welcome_t *welcome)
{
    const cluster_stamp_t own = cluster_stamp_of (&self->copy);
    if (!welcome->takes_requests || !cluster_stamp_supersedes (&welcome->stamp, &own) ||
        cluster_actor_poller (self, CLUSTER_SILENT_NS) || fiber_now_ns () < self->next_warning_ns) {
        return;
    }
    self->next_warning_ns = fiber_now_ns () + WARN_NS;
    if (welcome->is_offer_lost) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "node %u has a newer copy of the catalog, but cannot reach this node. Check "
                     "the firewall, and this node's settings replicate and advertise-peer",
                     node_id);
    } else {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "node %u has a newer copy of the catalog, but has not proven its node key, so "
                     "the copy is ignored. If all node keys were changed while this node was down, "
                     "stop this node, delete its file " CATALOG_FILE_NAME ", and start it again",
                     node_id);
    }
}

// Anyone who has the cluster key can reply at the address of a node that is down. A catalog says
// whom to trust, so it is taken from a reply only if there is no node key that could be proven.
void cluster_actor_fetch (cluster_actor_t *self, const cluster_node_t *node)
{
    const cluster_greeting_t greeting = {
        .wants_copy = true,
        .wants_offer =
            curve_key_is_set (&self->options.node_key) && cluster_trust_is_key (node->key),
    };
    raft_call_reply_t reply = {0};
    cluster_welcome_t welcome;
    bool has_answered = s_greet (self, node, greeting, &welcome, &reply);
    if (has_answered && greeting.wants_offer) {
        s_warn_if_behind (self, node->id, &welcome);
    } else if (has_answered && welcome.copy.bytes > 0) {
        cluster_actor_offer (self, welcome.copy);
    }
    dt_buffer_deinit (&reply.body);
}

// A survey in progress. The fiber that began it may be cancelled, so its last user frees it.
typedef struct {
    cluster_actor_t *actor;
    cluster_node_t *nodes;
    cluster_survey_t survey; // A sighting for each node.
    dt_buffer_t introduction;
    size_t begun;
    size_t users;
} s_round_t;

static void s_leave (s_round_t *round)
{
    if (--round->users == 0) {
        free (round->nodes);
        free (round->survey.sightings);
        dt_buffer_deinit (&round->introduction);
        free (round);
    }
}

static void s_run_greeter (void *argument)
{
    s_round_t *round = argument;
    const cluster_node_t *node = &round->nodes[round->begun];
    cluster_sighting_t *sighting = &round->survey.sightings[round->begun++];
    const cluster_greeting_t greeting = {
        .introduction = {round->introduction.data, round->introduction.bytes}};
    raft_call_reply_t reply = {0};
    sighting->node_id = node->id;
    sighting->has_answered = s_greet (round->actor, node, greeting, &sighting->welcome, &reply);
    sighting->welcome.copy = (msgpack_slice_t){0};
    dt_buffer_deinit (&reply.body);
    fiber_condition_signal_all (round->actor->changed);
    s_leave (round);
}

static void s_choose (s_round_t *round, const cluster_catalog_t *known, bool is_complete)
{
    cluster_actor_t *self = round->actor;
    size_t first = is_complete ? 0 : self->next_greeted, i = 0;
    for (; i < known->nodes_count && (is_complete || round->survey.count < GREETED_MAX); i++) {
        const cluster_node_t *node = &known->nodes[(first + i) % known->nodes_count];
        bool is_contact =
            self->options.contacts && raft_config_node (self->options.contacts, node->id);
        bool is_wanted = node->id == self->facts.id
                             ? is_complete
                             : cluster_trust_has (known, node) ||
                                   (is_contact && node->state != CLUSTER_NODE_REMOVED);
        if (is_wanted) {
            round->nodes[round->survey.count++] = *node;
        }
    }
    self->next_greeted += is_complete ? 0 : i;
}

// While the others cannot reach this node, every fetch times out. Another greeting may end that, so a
// search leaves the remaining nodes to its next round.
static void s_fetch_newer (s_round_t *round, bool is_complete)
{
    cluster_actor_t *self = round->actor;
    int64_t deadline_ns = is_complete ? FIBER_FOREVER : fiber_now_ns () + CLUSTER_LONELY_NS;
    size_t first = is_complete ? 0 : self->next_fetched;
    for (size_t i = 0; i < round->survey.count; i++) {
        size_t at = (first + i) % round->survey.count;
        const cluster_sighting_t *sighting = &round->survey.sightings[at];
        const cluster_stamp_t own = cluster_stamp_of (&self->copy);
        if (sighting->has_answered && sighting->welcome.takes_requests &&
            cluster_stamp_supersedes (&sighting->welcome.stamp, &own)) {
            cluster_actor_fetch (self, &round->nodes[at]);
            if (fiber_now_ns () >= deadline_ns) {
                self->next_fetched = at + 1;
                return;
            }
        }
    }
}

static void s_learn (s_round_t *round, bool is_complete)
{
    for (size_t i = 0; i < round->survey.count; i++) {
        const cluster_sighting_t *sighting = &round->survey.sightings[i];
        if (sighting->has_answered && sighting->welcome.reconciler != 0) {
            cluster_actor_hear_of (round->actor, sighting->welcome.reconciler);
        }
    }
    s_fetch_newer (round, is_complete);
}

int cluster_actor_survey (cluster_actor_t *self, const cluster_catalog_t *known, bool is_complete,
                          cluster_survey_t *survey)
{
    int rc = cluster_actor_scan (self, false);
    if (rc != 0) {
        return rc;
    }
    s_round_t *round = dt_zalloc (1, sizeof *round);
    round->actor = self;
    round->users = 1;
    round->nodes = dt_zalloc (known->nodes_count + 1, sizeof *round->nodes);
    round->survey.sightings = dt_zalloc (known->nodes_count + 1, sizeof (cluster_sighting_t));
    s_choose (round, known, is_complete);
    if (!is_complete && round->survey.count > 0 && !cluster_actor_is_removed (self)) {
        cluster_report_write_introduction (&self->report, &round->introduction);
    }
    self->surveys += is_complete;
    cluster_actor_relink (self);
    for (size_t i = 0; i < round->survey.count; i++) {
        round->users += cluster_actor_spawn ("greeter", s_run_greeter, round) != NULL;
    }
    while (rc != DT_ERR_CANCELLED && round->users > 1) {
        rc = fiber_condition_wait (self->changed, FIBER_FOREVER);
    }
    if (rc != DT_ERR_CANCELLED) {
        s_learn (round, is_complete);
    }
    if (rc != DT_ERR_CANCELLED && survey) {
        *survey = round->survey;
        round->survey.sightings = NULL;
    }
    self->surveys -= is_complete;
    s_leave (round);
    return rc == DT_ERR_CANCELLED ? rc : 0;
}

// The reconciler cannot check who has sent an introduction, so that is done here.
static void s_pass_on (cluster_actor_t *self, const raft_call_sender_t *sender,
                       msgpack_slice_t introduction)
{
    uint32_t reconciler = cluster_actor_poller (self, CLUSTER_LONELY_NS);
    cluster_report_t report = {0};
    if (reconciler != 0 && introduction.bytes <= INTRODUCTION_BYTES_MAX &&
        cluster_report_read_introduction (&report, introduction.data, introduction.bytes) == 0 &&
        report.node.id == sender->node_id && report.node.directory_id == sender->directory_id) {
        dt_buffer_t body = {0};
        cluster_introduce_codec (msgpack_writing (&body),
                                 &(cluster_introduce_t){sender->is_trusted, introduction});
        // The node greets again if this is lost.
        (void) cluster_actor_send (self, reconciler, CLUSTER_INTRODUCE, &body,
                                   fiber_now_ns () + INTRODUCE_NS, NULL);
        dt_buffer_deinit (&body);
    }
    cluster_report_deinit (&report);
}

// The first call over a new link may be lost, so there are two attempts. If both fail, the node
// greets again. Returns whether the node has answered, even if it has refused the copy.
static bool s_send_offer (cluster_actor_t *self, const raft_call_asked_t *asked,
                          const dt_buffer_t *copy)
{
    const uint32_t node_id = asked->sender.node_id;
    const int64_t first_ns = fiber_now_ns () + CLUSTER_CALL_NS;
    self->surveys++;
    cluster_actor_relink (self);
    int rc = cluster_actor_send (self, node_id, CLUSTER_OFFER, copy, first_ns, NULL);
    if (rc == DT_ERR_TIMEOUT) {
        rc = cluster_actor_send (self, node_id, CLUSTER_OFFER, copy,
                                 asked->deadline_ns - CLUSTER_CALL_NS, NULL);
    }
    self->surveys--;
    return rc == 0 || rc == DT_ERR_DENIED;
}

void cluster_actor_on_greet (cluster_actor_t *self, const raft_call_asked_t *asked,
                             raft_call_reply_t *reply)
{
    cluster_greeting_t greeting;
    reply->code = cluster_greeting_codec (MSGPACK_READING (asked->body, asked->bytes), &greeting);
    if (reply->code != 0) {
        return;
    }
    if (greeting.introduction.bytes > 0) {
        self->has_met_stranger = true;
        s_pass_on (self, &asked->sender, greeting.introduction);
        cluster_actor_dismiss (self, asked->sender.node_id);
    }
    uint32_t count;
    uint32_t *hidden = raft_node_hidden_groups (self->node, &count);
    cluster_welcome_t welcome = {
        .directory_id = self->facts.directory_id,
        .takes_requests = asked->sender.is_trusted && raft_node_knows_rules (self->node),
        .stamp = cluster_stamp_of (&self->copy),
        .reconciler = cluster_actor_poller (self, CLUSTER_LONELY_NS),
        .hosted_generation = count ? protocol_catalog_generation (hidden[count - 1]) : 0,
    };
    free (hidden);
    dt_buffer_t copy = {0};
    if (greeting.wants_copy && asked->sender.is_trusted &&
        cluster_stamp_supersedes (&welcome.stamp, &greeting.stamp)) {
        cluster_wire_write (&self->copy, CLUSTER_WIRE_PRIVATE, &copy);
        if (greeting.wants_offer) {
            welcome.is_offer_lost = !s_send_offer (self, asked, &copy);
        } else {
            welcome.copy = (msgpack_slice_t){copy.data, copy.bytes};
        }
    }
    cluster_welcome_codec (msgpack_writing (&reply->body), &welcome);
    dt_buffer_deinit (&copy);
}

// Returns false if the poll comes from a deposed reconciler, or from one of another catalog.
static bool s_follow (cluster_actor_t *self, uint32_t reconciler, const cluster_poll_t *poll)
{
    const cluster_stamp_t own = cluster_stamp_of (&self->copy);
    const raft_call_epoch_t seen = raft_calls_epoch (self->calls);
    bool is_same = cluster_stamp_is_same_catalog (&poll->stamp, &own);
    if ((!is_same && poll->stamp.generation <= own.generation) ||
        (seen.generation == poll->stamp.generation && seen.term > poll->term)) {
        return false;
    }
    if (seen.generation <= poll->stamp.generation) {
        raft_calls_set_epoch (self->calls, (raft_call_epoch_t){poll->stamp.generation, poll->term});
    }
    bool is_news = reconciler != cluster_actor_poller (self, CLUSTER_LONELY_NS);
    self->poller = reconciler;
    self->polled_ns = fiber_now_ns ();
    cluster_actor_hear_of (self, reconciler);
    if (poll->news.bytes > 0 && poll->base == 0) {
        cluster_actor_offer (self, poll->news);
    } else if (poll->news.bytes > 0 && is_same && poll->base == own.version) {
        cluster_actor_update (self, poll->news);
    }
    if (dt_planted (DT_PLANTED_COPY_SAVED_AT_REST) && is_same) {
        cluster_actor_update (self, (msgpack_slice_t){0});
    }
    const cluster_stamp_t updated = cluster_stamp_of (&self->copy);
    const bool is_current = cluster_stamp_is_same_catalog (&poll->stamp, &updated) &&
                            poll->stamp.version == updated.version;
    if (is_current) {
        cluster_actor_rely_on_copy (self, true);
    }
    if (is_current && poll->are_rules_current) {
        cluster_actor_take_rules (self, true);
    }
    if (is_news) {
        cluster_actor_relink (self);
        fiber_condition_signal_all (self->changed);
    }
    return true;
}

static void s_prove (cluster_actor_t *self, uint32_t reconciler)
{
    self->token = self->token ? self->token : self->env->entropy (self->env) | 1;
    dt_buffer_t body = {0};
    protocol_number_write (&body, self->token);
    self->is_unproven = cluster_actor_send (self, reconciler, CLUSTER_PROVE, &body,
                                            fiber_now_ns () + PROVE_NS, NULL) != 0;
    dt_buffer_deinit (&body);
}

void cluster_actor_on_poll (cluster_actor_t *self, const raft_call_asked_t *asked,
                            raft_call_reply_t *reply)
{
    cluster_poll_t poll;
    reply->code = cluster_poll_codec (MSGPACK_READING (asked->body, asked->bytes), &poll);
    if (reply->code != 0) {
        return;
    }
    dt_buffer_t report = {0}, rules = {0};
    bool confirms_rules = false;
    if (s_follow (self, asked->sender.node_id, &poll)) {
        if (poll.wants_proof) {
            s_prove (self, asked->sender.node_id);
        } else {
            self->is_unproven = false;
        }
        if (cluster_actor_scan (self, poll.is_fresh) != 0) {
            reply->code = DT_ERR_STOPPING;
            return;
        }
        bool follows = poll.boot_id == self->report.boot_id && poll.since <= self->report.sequence;
        cluster_report_write (&self->report, follows ? poll.since : 0, &report);
        confirms_rules = cluster_actor_report_rules (self, poll.are_rules_current, &rules);
    }
    cluster_polled_t polled = {.stamp = cluster_stamp_of (&self->copy),
                               .report = {report.data, report.bytes},
                               .token = self->token,
                               .rules = {rules.data, rules.bytes},
                               .confirms_rules = confirms_rules};
    cluster_polled_codec (msgpack_writing (&reply->body), &polled);
    dt_buffer_deinit (&rules);
    dt_buffer_deinit (&report);
}
