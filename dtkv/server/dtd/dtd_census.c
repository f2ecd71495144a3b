#include "dtkv/server/dtd/dtd_census.h"

#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_rejoin.h"
#include "dtkv/server/dtd/dtd_http.h"
#include "dtkv/server/dtd/dtd_notify.h"
#include "raft/engine/node_keys.h"
#include "raft/engine/node_permit.h"
#include "raft/engine/node_ports.h"
#include "raft/hosting/raft_seeds.h"
#include "transport/peer/peer_seed_zmq.h"
#include "transport/peer/peer_vacancy_zmq.h"
#include "transport/protocol/msgpack_cursor.h"

#define MS(n) (INT64_C (1000000) * (n))

#define ASK_NS    MS (2000)
#define PAUSE_NS  MS (250)
#define LISTEN_NS MS (5000) // A running node calls each member that it misses within this time.
#define REMIND_NS MS (60000)

#define WAITING "this node has no data, and waits for the other nodes"

enum { CONTACTS_MAX = 2 * RAFT_CONFIG_NODES_MAX };

typedef struct {
    const node_config_t *config;
    const dt_env_t *env;
    curve_keyring_t keys;
    peer_vacancy_t *vacancy;                 // NULL while the node lacks its permit.
    raft_node_info_t contacts[CONTACTS_MAX]; // Whom to ask. Only the peer addresses count.
    size_t contacts_count;
    _Atomic int64_t called_ns; // When it began to listen, or `caller` last called.
    _Atomic uint32_t caller;   // A running node that is no initial member; or 0.
    cluster_rejoin_census_t census;
    raft_seeds_t answered;    // The members in the last answer.
    raft_index_t index;       // Of the configuration that the census has its members from.
    raft_node_info_t witness; // The node that has named those.
    dt_buffer_t findings;     // Of this round, for the log.
    char logged[1024];
    int64_t remind_ns;
} s_work_t;

static int s_page (void *argument, const char *path, dt_buffer_t *body)
{
    (void) argument;
    const bool is_liveness = strcmp (path, "/livez") == 0;
    dt_buffer_printf (body, is_liveness ? "ok\n" : WAITING "\n");
    return is_liveness ? 200 : 503;
}

static void s_on_caller (void *argument, uint32_t node_id)
{
    s_work_t *self = argument;
    if (!raft_config_is_member (self->config->members, node_id)) {
        self->caller = node_id;
        self->called_ns = self->env->now_ns (self->env);
    }
}

// Whoever starts the nodes one after the other waits until each is reported as started.
static int s_pause (int64_t pause_ns)
{
    (void) dtd_notify ("READY=1\nWATCHDOG=1\nSTATUS=" WAITING);
    sigset_t signals;
    sigemptyset (&signals);
    sigaddset (&signals, SIGTERM);
    sigaddset (&signals, SIGINT);
    const struct timespec pause = {.tv_nsec = (long) pause_ns};
    return sigtimedwait (&signals, NULL, &pause) > 0 ? DT_ERR_CANCELLED : 0;
}

static void s_add_contact (s_work_t *self, const raft_node_info_t *node)
{
    bool is_wanted = node->peer[0] && node->id % DT_REJOIN_STEP != self->config->node_id;
    for (size_t i = 0; is_wanted && i < self->contacts_count; i++) {
        is_wanted = strcmp (self->contacts[i].peer, node->peer) != 0;
    }
    if (is_wanted && self->contacts_count < CONTACTS_MAX) {
        self->contacts[self->contacts_count++] = *node;
    }
}

static void s_take_members (s_work_t *self, const raft_node_info_t *contact)
{
    const raft_seeds_t *members = &self->answered;
    if (members->index < self->index) {
        return;
    }
    self->index = members->index;
    self->witness = *contact;
    self->census.members = (cluster_ids_t){0};
    for (uint32_t i = 0; i < members->count; i++) {
        (void) cluster_ids_add (&self->census.members, members->nodes[i].id % DT_REJOIN_STEP);
        s_add_contact (self, &members->nodes[i]);
    }
}

// Returns what the log is to say about the node.
static const char *s_count (s_work_t *self, const raft_node_info_t *contact,
                            const peer_seed_answer_t *answer)
{
    const uint32_t seat = answer->node_id % DT_REJOIN_STEP;
    if (answer->body.bytes <= PEER_SEED_NIL_BYTES) {
        (void) cluster_ids_add (&self->census.empty, seat);
        return "has no data";
    }
    if (self->config->cluster_id != 0 && answer->cluster_id != self->config->cluster_id) {
        return "has another cluster-id";
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, answer->body.data, answer->body.bytes);
    const bool is_taken = msgpack_cursor_bool (&cursor);
    if (cursor.rc != 0 ||
        !raft_seeds_read (&self->answered, cursor.place, msgpack_cursor_left (&cursor))) {
        return "gives a malformed answer";
    }
    // A founder that the group has dropped is not new either, even if nobody remembers it.
    const bool is_dropped = self->census.is_founder && self->census.id == self->config->node_id &&
                            !raft_seeds_have (&self->answered, self->census.id);
    self->census.is_taken |= is_taken || is_dropped;
    (void) cluster_ids_add (&self->census.running, seat);
    s_take_members (self, contact);
    return "is running";
}

static void s_ask (s_work_t *self, const raft_node_info_t *contact)
{
    static const char *const failures[] = {
        [PEER_SEED_UNREACHABLE] = "cannot be reached",
        [PEER_SEED_NO_HANDSHAKE] = "fails the handshake (check cluster-key)",
        [PEER_SEED_SILENT] = "does not answer",
        [PEER_SEED_CLIENT_PORT] = "is an endpoint for clients",
        [PEER_SEED_TOO_OLD] = DT_TOO_OLD,
    };
    const peer_seed_question_t question = {
        .endpoint = contact->peer,
        .keys = &self->keys,
        .node_id = self->census.id,
        .deadline_ns = self->env->now_ns (self->env) + ASK_NS,
        .accepts_empty = true,
    };
    peer_seed_answer_t answer = {0};
    const peer_seed_outcome_t outcome = peer_seed_ask (&question, self->env, &answer);
    dt_buffer_printf (&self->findings, "; %s %s", contact->peer,
                      outcome == PEER_SEED_ANSWERED ? s_count (self, contact, &answer)
                                                    : failures[outcome]);
    dt_buffer_deinit (&answer.body);
}

static int s_ask_all (s_work_t *self, uint32_t id)
{
    const node_config_t *config = self->config;
    cluster_rejoin_census_t *census = &self->census;
    *census = (cluster_rejoin_census_t){.id = id,
                                        .step = DT_REJOIN_STEP,
                                        .is_founder = !config->join,
                                        .lacks_permit = !self->vacancy};
    for (uint32_t i = 0; i < config->members->voters.count; i++) {
        (void) cluster_ids_add (&census->founders, config->members->voters.ids[i] % census->step);
    }
    cluster_ids_remove (&census->founders, config->node_id);
    self->index = 0;
    dt_buffer_clear (&self->findings);
    int rc = 0;
    for (size_t i = 0; rc == 0 && !census->is_taken && i < self->contacts_count; i++) {
        s_ask (self, &self->contacts[i]);
        rc = s_pause (0);
    }
    // A caller that has fallen silent may still have the data.
    const bool is_recent = self->env->now_ns (self->env) - self->called_ns < LISTEN_NS;
    census->may_have_survivor = is_recent || self->caller != 0;
    if (self->caller != 0) {
        dt_buffer_printf (&self->findings, "; node %" PRIu32 " %s", (uint32_t) self->caller,
                          is_recent ? "still runs in this cluster"
                                    : "has stopped calling, but may have data (start it, or "
                                      "restart this node to give that data up)");
    }
    return rc;
}

static void s_log_wait (s_work_t *self)
{
    const char *rule =
        self->census.id != self->config->node_id
            ? "It has been a member, and rejoins once the others have a quorum. If a majority has "
              "lost its data, mount the original volumes, or run dtctl group revive --all"
        : self->census.lacks_permit
            ? "It does not create the cluster by itself. Mount its volume and restart it, or "
              "restore a backup. For a new, empty cluster, run `dtd --create` once on each initial "
              "member, with a cluster-id that no cluster has had before"
        : self->census.is_founder
            ? "It creates the cluster once all initial members answer, and no node has data"
            : "It starts once a node of the cluster answers";
    char text[sizeof self->logged];
    snprintf (text, sizeof text, WAITING "%.*s. %s", (int) self->findings.bytes,
              self->findings.data ? (const char *) self->findings.data : "", rule);
    const int64_t now_ns = self->env->now_ns (self->env);
    const bool is_news = strcmp (text, self->logged) != 0;
    if (is_news || now_ns >= self->remind_ns) {
        dt_log (self->env, is_news ? DT_LOG_INFO : DT_LOG_WARN, "rejoin", "%s", text);
        memcpy (self->logged, text, sizeof text);
        self->remind_ns = now_ns + REMIND_NS;
    }
}

// A node without its permit stays silent, which keeps the others from creating the cluster too.
static int s_listen (s_work_t *self, node_complaint_t *why)
{
    const node_config_t *config = self->config;
    if (self->vacancy || node_permit_is_missing (config)) {
        return 0;
    }
    char endpoint[NODE_LISTEN_BYTES];
    (void) node_ports_resolve (config->replicate, self->env, endpoint);
    const peer_vacancy_options_t options = {
        .endpoint = endpoint,
        .pair = self->keys.count > 0 ? &self->keys.pairs[0] : NULL,
        .node_id = config->node_id,
        .cluster_id = config->cluster_id,
        .on_caller = s_on_caller,
        .argument = self,
    };
    self->called_ns = self->env->now_ns (self->env);
    const int rc = peer_vacancy_new (&self->vacancy, &options, self->env);
    if (rc != 0) {
        node_complain (why, "replicate: %s", dt_error_text (rc));
    }
    return rc;
}

static int s_wait (s_work_t *self, node_complaint_t *why)
{
    for (uint64_t id = self->config->node_id; id <= UINT32_MAX;) {
        const int rc = s_listen (self, why);
        if (rc != 0) {
            return rc;
        }
        if (s_ask_all (self, (uint32_t) id) != 0) {
            return DT_ERR_CANCELLED;
        }
        const cluster_rejoin_verdict_t verdict = cluster_rejoin_judge (&self->census);
        if (verdict == CLUSTER_REJOIN_NEXT_ID) {
            id += DT_REJOIN_STEP;
            continue;
        }
        if (verdict != CLUSTER_REJOIN_WAIT) {
            return 0;
        }
        s_log_wait (self);
        if (s_pause (PAUSE_NS) != 0) {
            return DT_ERR_CANCELLED;
        }
    }
    return node_complain (why, "node-id: this node has rejoined too often; give it another id");
}

int dtd_census_take (const node_config_t *config, const dt_env_t *env, dtd_census_result_t *result,
                     node_complaint_t *why)
{
    s_work_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    raft_node_info_t seed = {0};
    snprintf (seed.peer, sizeof seed.peer, "%s", config->seed);
    s_add_contact (self, &seed);
    for (uint32_t i = 0; i < config->members->nodes_count; i++) {
        s_add_contact (self, &config->members->nodes[i]);
    }
    dtd_http_t *http = NULL;
    int rc = node_keys_load (config, &self->keys, why);
    if (rc == 0 && *config->metrics) {
        // A failure is logged, and never keeps a node from starting.
        (void) dtd_http_start (&http, config->metrics, s_page, NULL, env);
    }
    rc = rc ? rc : s_wait (self, why);
    if (rc == 0) {
        *result = (dtd_census_result_t){self->census.id, self->witness};
        (void) dtd_notify ("STATUS=");
    }
    dtd_http_stop (&http);
    peer_vacancy_destroy (&self->vacancy);
    curve_wipe (&self->keys, sizeof self->keys);
    dt_buffer_deinit (&self->findings);
    free (self);
    return rc;
}
