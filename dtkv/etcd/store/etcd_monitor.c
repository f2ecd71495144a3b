#include "dtkv/etcd/store/etcd_monitor.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_change.h"
#include "transport/protocol/protocol_operation.h"

static const char s_part[] = "gateway"; // in log lines

enum {
    PERIOD_MS = 1000,
    ANSWER_MS = 2000,
    SILENCE_MS = 1000,         // after which another node is asked for its status as well
    DENIED_MS = 60000,         // until a request that was denied is tried again
    BEHIND_MS = 1000,          // for which the index must stay too low to prove another cluster
    SUBSTITUTE_NODES_MAX = 16, // as many endpoints as a client takes
};

struct etcd_monitor {
    etcd_store_t *store;
    const dt_env_t *env;
    etcd_survey_t *survey;
    etcd_registry_t *registry;
    etcd_monitor_state_t state;
    tcp_timer_t timer;
    bool is_stopped;
    bool is_checking;      // A ping or a request for the members is pending.
    bool own_node_answers; // at the last ping
    dt_group_t group;      // the last known members; none at first
    int64_t group_next_ms; // The members are not asked for before this time.
    uint32_t serving_node; // the node that served the last read, or reported the members
    bool knows_cluster;    // cluster_id is set
    uint64_t cluster_id;
    uint64_t index;           // the highest that a linearizable read has seen
    int64_t replaced_ms;      // When a lower index proves another cluster; 0 unless it is lower.
    etcd_store_t *substitute; // owned; NULL while the own node serves
    char *substitute_nodes;   // owned; its endpoints
};

// --- reads ---------------------------------------------------------------------------------------

typedef struct {
    etcd_monitor_t *monitor;
    bool linearizable;
    uint64_t index; // The read must see at least this.
    etcd_store_done_t *done;
    void *user;
} s_read_t;

bool etcd_monitor_was_served (const dt_result_t *result)
{
    // A cluster without access rules does not have the key. A denial with an index was served too.
    const int code = result->code;
    return code == DT_SUCCESS || code == DT_NOT_FOUND || code == DT_PARENT_DIR_NOT_EXISTS ||
           (code == DT_DENIED && result->index > 0);
}

// One low index proves nothing, because replicas may differ by entries that change no key.
static void s_note_index (etcd_monitor_t *self, const s_read_t *read, uint64_t index)
{
    const int64_t now_ms = tcp_loop_now_ms (etcd_store_loop (self->store));
    if (index >= read->index) {
        self->replaced_ms = 0;
        self->index = index > self->index ? index : self->index;
    } else if (self->replaced_ms == 0) {
        self->replaced_ms = now_ms + BEHIND_MS;
    } else if (now_ms >= self->replaced_ms) {
        self->state.is_replaced = true;
    }
}

static void s_on_read (void *user, const dt_result_t *result)
{
    s_read_t *read = user;
    etcd_monitor_t *self = read->monitor;
    const bool served = etcd_monitor_was_served (result);
    self->serving_node = served ? result->node_id : self->serving_node;
    if (read->linearizable) {
        self->state.has_leader = served;
        self->state.led_ms =
            served ? tcp_loop_now_ms (etcd_store_loop (self->store)) : self->state.led_ms;
    }
    if (read->linearizable && served && result->index > 0) {
        s_note_index (self, read, result->index);
    }
    if (read->done) {
        read->done (read->user, result);
    }
    free (read);
}

void etcd_monitor_read (etcd_monitor_t *self, const dt_call_options_t *options,
                        etcd_store_done_t *done, void *user)
{
    s_read_t *read = dt_malloc (sizeof *read);
    *read = (s_read_t){self, options->read_mode != DT_READ_STALE, self->index, done, user};
    etcd_store_t *source =
        options->read_mode == DT_READ_STALE ? etcd_store_nearest (self->store) : self->store;
    ETCD_STORE_ASK (source, s_on_read, read, dt_client_get_async, dt_text (ETCD_MONITOR_READABLE),
                    options);
}

void etcd_monitor_note_failure (etcd_monitor_t *self, const dt_result_t *result)
{
    const int code = result->code;
    if (self->is_stopped) {
        return;
    }
    self->state.failed_writes += protocol_is (result->operation, PROTOCOL_KIND_WRITE) &&
                                 (code == DT_TIMEOUT || code == DT_OUTCOME_UNKNOWN ||
                                  code == DT_NOT_LEADER || code == DT_NOT_READY);
    etcd_survey_note_failure (self->survey, result);
}

// --- the status ----------------------------------------------------------------------------------

typedef struct {
    etcd_monitor_t *monitor;
    etcd_store_done_t *done; // NULL once it has been called
    void *user;
    int64_t end_ms;
    uint32_t pending; // requests
    tcp_timer_t timer;
} s_status_t;

static void s_on_status (void *user, const dt_result_t *result)
{
    s_status_t *self = user;
    etcd_store_done_t *done = self->done;
    self->pending--;
    if (done && (dt_code_is_success (result->code) || self->pending == 0)) {
        self->done = NULL;
        tcp_timer_stop (&self->timer);
        done (self->user, result);
    }
    if (self->pending == 0) {
        free (self);
    }
}

static void s_on_silence (void *argument);

static void s_ask_status (s_status_t *self, etcd_store_t *store)
{
    tcp_loop_t *loop = etcd_store_loop (store);
    const int64_t left_ms = self->end_ms - tcp_loop_now_ms (loop);
    self->pending++;
    ETCD_STORE_ASK (store, s_on_status, self, dt_client_status_async,
                    &(dt_call_options_t){.timeout_ms = left_ms > 0 ? (uint32_t) left_ms : 1});
    if (left_ms > SILENCE_MS) {
        tcp_timer_start (loop, &self->timer, SILENCE_MS, s_on_silence, self);
    }
}

// The main store asks all of its endpoints, and the substitute all members.
static void s_on_silence (void *argument)
{
    s_status_t *self = argument;
    const etcd_monitor_t *monitor = self->monitor;
    s_ask_status (self, monitor->substitute ? monitor->substitute : monitor->store);
}

void etcd_monitor_ask_status (etcd_monitor_t *self, etcd_store_t *store, uint32_t timeout_ms,
                              etcd_store_done_t *done, void *user)
{
    s_status_t *status = dt_malloc (sizeof *status);
    *status = (s_status_t){.monitor = self,
                           .done = done,
                           .user = user,
                           .end_ms = tcp_loop_now_ms (etcd_store_loop (store)) + timeout_ms};
    s_ask_status (status, etcd_store_reporter (store));
}

bool etcd_monitor_is_cut_off (const etcd_monitor_t *self)
{
    const etcd_findings_t *found = etcd_survey_findings (self->survey);
    return self->state.own_node_serves && found->code == DT_SUCCESS &&
           found->node_id == self->state.own_node && found->node.leader == 0;
}

// --- the own node --------------------------------------------------------------------------------

static bool s_is_member (const etcd_monitor_t *self, uint32_t node)
{
    for (uint32_t i = 0; i < self->group.members_count; i++) {
        if (self->group.members[i].id == node) {
            return true;
        }
    }
    return node != 0 && self->group.members_count == 0;
}

static void s_close_substitute (etcd_monitor_t *self)
{
    etcd_store_t *store = self->substitute;
    self->substitute = NULL; // Whoever is answered now must not ask it again.
    etcd_store_close (&store);
    free (self->substitute_nodes);
    self->substitute_nodes = NULL;
}

// A client asks only its given endpoints for a status, so the other members need a client of their own.
static void s_update_substitute (etcd_monitor_t *self)
{
    dt_buffer_t nodes = {0};
    size_t count = 0;
    for (uint32_t i = 0; !self->state.own_node_serves && i < self->group.members_count; i++) {
        const dt_group_node_t *member = &self->group.members[i];
        if (member->id != self->state.own_node && *member->service &&
            count < SUBSTITUTE_NODES_MAX) {
            dt_buffer_printf (&nodes, "%s%s", count++ > 0 ? "," : "", member->service);
        }
    }
    dt_buffer_append (&nodes, "", 1);
    const char *endpoints = (const char *) nodes.data;
    if (strcmp (endpoints, self->substitute_nodes ? self->substitute_nodes : "") != 0) {
        s_close_substitute (self);
        self->substitute_nodes = dt_strdup (endpoints);
        etcd_store_options_t options = etcd_store_options (self->store);
        options.endpoints = endpoints;
        options.is_small = true;
        char why[256] = "";
        if (count > 0 && etcd_store_open (&self->substitute, etcd_store_loop (self->store),
                                          &options, why, sizeof why) != 0) {
            dt_log_warn (self->env, s_part, "cannot connect to the other nodes at %s: %s",
                         endpoints, why);
        }
    }
    dt_buffer_deinit (&nodes);
}

// The gateway keeps its member while that node is only down, as a member of etcd keeps its id.
static void s_choose_member (etcd_monitor_t *self)
{
    const uint32_t choices[] = {self->state.own_node, etcd_store_member (self->store),
                                self->serving_node, self->group.members[0].id};
    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
        if (s_is_member (self, choices[i])) {
            etcd_store_set_member (self->store, choices[i]);
            return;
        }
    }
}

static void s_finish_check (etcd_monitor_t *self)
{
    const bool serves = self->own_node_answers && s_is_member (self, self->state.own_node);
    if (!serves && self->state.own_node_serves) {
        dt_log_warn (
            self->env, s_part,
            "the node at the first endpoint %s; the gateway uses the other nodes, if there are any",
            self->own_node_answers ? "has no replica of the gateway's group" : "does not answer");
    } else if (serves && !self->state.own_node_serves) {
        dt_log_info (self->env, s_part, "the node at the first endpoint serves again");
    }
    self->state.own_node_serves = serves;
    self->state.is_learner = serves && self->group.members_count > 0 &&
                             !admin_change_has (&self->group.voters, self->state.own_node);
    self->is_checking = false;
    s_choose_member (self);
    s_update_substitute (self);
    if (!self->state.is_replaced) {
        etcd_registry_maintain (self->registry, self->group.members_count == 1);
    }
}

// --- the members ---------------------------------------------------------------------------------

// Each data directory has a random id. A cluster that was created again has none of the old ones, even
// if its id and its addresses are the same. A single node that has lost its disk does not count.
static bool s_has_other_directories (const dt_group_t *before, const dt_group_t *now)
{
    uint32_t changed = 0;
    for (uint32_t i = 0; i < before->members_count; i++) {
        for (uint32_t j = 0; j < now->members_count; j++) {
            const dt_group_node_t *old = &before->members[i], *new = &now->members[j];
            if (old->id == new->id && old->directory != 0 && new->directory != 0) {
                changed++;
            }
            if (old->directory != 0 && old->directory == new->directory) {
                return false;
            }
        }
    }
    return changed > before->members_count / 2;
}

void etcd_monitor_note_group (etcd_monitor_t *self, const dt_group_t *group, uint32_t node)
{
    self->state.is_replaced =
        self->state.is_replaced || s_has_other_directories (&self->group, group);
    self->group = *group;
    self->serving_node = node;
    s_choose_member (self);
}

static void s_on_group (void *user, const dt_result_t *result)
{
    etcd_monitor_t *self = user;
    dt_group_t group;
    if (self->is_stopped) {
        return;
    }
    if (dt_code_is_success (result->code) && dt_result_group (result, &group)) {
        etcd_monitor_note_group (self, &group, result->node_id);
        // Other gateways may never see the term of a candidate. But without any term, a client
        // could not tell that the data is old.
        if (group.leader != 0 || etcd_store_term (self->store) == 0) {
            etcd_store_confirm_term (self->store, group.term, result->node_id);
        }
    } else if (result->code == DT_DENIED) {
        self->group_next_ms = tcp_loop_now_ms (etcd_store_loop (self->store)) + DENIED_MS;
    }
    s_finish_check (self);
}

static void s_on_ping (void *user, const dt_result_t *result)
{
    etcd_monitor_t *self = user;
    if (self->is_stopped) {
        return;
    }
    self->own_node_answers = dt_code_is_success (result->code);
    self->state.failed_pings += !self->own_node_answers;
    if (self->own_node_answers) {
        self->state.own_node = result->node_id;
        s_choose_member (self);
    }
    if (tcp_loop_now_ms (etcd_store_loop (self->store)) < self->group_next_ms) {
        s_finish_check (self);
        return;
    }
    ETCD_STORE_ASK (self->store, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                    dt_bytes (NULL, 0), &(dt_call_options_t){.timeout_ms = ANSWER_MS});
}

static void s_check_cluster_id (etcd_monitor_t *self)
{
    dt_limits_t limits;
    if (dt_client_limits (etcd_store_client (self->store), &limits) == 0) {
        self->state.is_replaced = self->state.is_replaced ||
                                  (self->knows_cluster && limits.cluster_id != self->cluster_id);
        self->knows_cluster = true;
        self->cluster_id = limits.cluster_id;
    }
}

static void s_on_time (void *argument)
{
    etcd_monitor_t *self = argument;
    s_check_cluster_id (self);
    if (!self->is_checking) {
        self->is_checking = true;
        etcd_store_t *home = etcd_store_home (self->store);
        ETCD_STORE_ASK (home, s_on_ping, self, dt_client_ping_async,
                        &(dt_call_options_t){.timeout_ms = ANSWER_MS});
    }
    etcd_survey_refresh (self->survey, NULL, NULL);
    tcp_timer_start (etcd_store_loop (self->store), &self->timer, PERIOD_MS, s_on_time, self);
}

// --- lifecycle -----------------------------------------------------------------------------------

etcd_monitor_t *etcd_monitor_new (etcd_store_t *store)
{
    etcd_monitor_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->env = etcd_store_options (store).env;
    self->survey = etcd_survey_new (self, store, self->env);
    self->registry = etcd_registry_new (store);
    self->state.own_node_serves = true;
    s_on_time (self);
    etcd_monitor_read (self, &(dt_call_options_t){.timeout_ms = ANSWER_MS}, NULL, NULL);
    return self;
}

void etcd_monitor_stop (etcd_monitor_t *self)
{
    if (self) {
        self->is_stopped = true;
        tcp_timer_stop (&self->timer);
        s_close_substitute (self);
    }
}

void etcd_monitor_destroy (etcd_monitor_t **self_p)
{
    etcd_monitor_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        etcd_survey_destroy (&self->survey);
        etcd_registry_destroy (&self->registry);
        free (self);
    }
}

const etcd_monitor_state_t *etcd_monitor_state (const etcd_monitor_t *self)
{
    return &self->state;
}

etcd_survey_t *etcd_monitor_survey (etcd_monitor_t *self)
{
    return self->survey;
}

etcd_registry_t *etcd_monitor_registry (etcd_monitor_t *self)
{
    return self->registry;
}

etcd_store_t *etcd_monitor_substitute (etcd_monitor_t *self)
{
    return self->substitute;
}
