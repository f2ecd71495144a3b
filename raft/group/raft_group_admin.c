// Requests about the group itself: its state, its members, its leader, its snapshots.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/core/raft_origin.h"
#include "raft/group/raft_change.h"
#include "raft/group/raft_group_internal.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_histogram.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_settings.h"

_Static_assert((int) PROTOCOL_MEMBERS_MAX == (int) RAFT_CONFIG_NODES_MAX, "one list");
_Static_assert((int) PROTOCOL_ENDPOINT_BYTES_MAX == (int) RAFT_ENDPOINT_BYTES_MAX, "one endpoint");

static msgpack_slice_t s_body (const net_requests_t *requests)
{
    return (msgpack_slice_t){requests->items[0].body, requests->items[0].body_bytes};
}

// --- status --------------------------------------------------------------------------------------

// What a leader found out about the others' clocks [LEASE-5].
static void s_describe_clocks (const raft_group_t *self, const raft_status_t *status,
                               dt_buffer_t *text)
{
    raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
    uint32_t count = raft_core_peers (self->core, peers, RAFT_CONFIG_NODES_MAX);
    for (uint32_t i = 0; i < count && i < RAFT_CONFIG_NODES_MAX; i++) {
        if (peers[i].clock_off) {
            dt_buffer_printf (text, "node %" PRIu32 " drifts %" PRId64 " ppm, ", peers[i].id,
                              peers[i].clock_ppm);
        }
    }
    dt_buffer_printf (text, "%s",
                      status->clocks_off ? "no leases"
                      : text->bytes > 0  ? "leases rely on the other nodes"
                                         : "ok");
    dt_buffer_append (text, "", 1);
}

// Are linearizable requests answered here? A leader does by itself, others by asking one.
static bool s_serves (const raft_status_t *status)
{
    return status->role == RAFT_LEADER
               ? status->ready
               : status->leader != 0 && status->repair_until == 0 && status->astray == 0;
}

// A replica that is being added learns that it is a member only near the end of catching up.
static bool s_is_joining (const raft_group_t *self, const raft_status_t *status)
{
    const raft_config_at_t *at = raft_core_config (self->core);
    return !status->retired && status->role != RAFT_LEADER &&
           !(at && raft_config_is_member (&at->config, self->options.node_id));
}

// Returns the number of fields that it has added.
static uint32_t s_add_latencies (const raft_measures_t *measures, dt_buffer_t *pairs)
{
    uint32_t count = 2;
    protocol_histogram_add (pairs, PROTOCOL_HISTOGRAM_LOG_WRITE, &measures->log_writes);
    protocol_histogram_add (pairs, PROTOCOL_HISTOGRAM_COMMIT, &measures->commits);
    for (int i = 0; i < RAFT_MEASURES_PEERS; i++) {
        const raft_trips_t *peer = atomic_load (&measures->peers[i]);
        if (peer) {
            char name[32];
            snprintf (name, sizeof name, PROTOCOL_HISTOGRAM_PEER "%" PRIu32, peer->node);
            protocol_histogram_add (pairs, name, &peer->trips);
            count++;
        }
    }
    return count;
}

static void s_add_alarmed (const raft_alarmed_t *alarmed, dt_buffer_t *pairs)
{
    dt_buffer_t ids = {0};
    for (int i = 0; alarmed && i < RAFT_ALARMED_MAX; i++) {
        const unsigned id = atomic_load (&alarmed->ids[i]);
        if (id != 0) {
            dt_buffer_printf (&ids, "%s%u", ids.bytes ? ", " : "", id);
        }
    }
    dt_buffer_append (&ids, "", 1);
    protocol_status_add_text (pairs, "snapshot_alarm_groups", (const char *) ids.data);
    dt_buffer_deinit (&ids);
}

// Returns the number of fields that it has added.
static uint32_t s_add_setting_alarms (const raft_measures_t *measures, dt_buffer_t *pairs)
{
    dt_buffer_t names = {0};
    for (int i = 0; measures && i < RAFT_SETTING_ALARMS_MAX; i++) {
        const char *name = atomic_load (&measures->setting_alarms[i]);
        if (name) {
            dt_buffer_printf (&names, "%s%s", names.bytes ? ", " : "", name);
        }
    }
    dt_buffer_append (&names, "", 1);
    protocol_status_add_text (pairs, "setting_alarms", (const char *) names.data);
    dt_buffer_deinit (&names);
    return 1;
}

// A follower may not know that it is behind: its version is older, or the news is stuck on its link.
static void s_add_voters_behind (const raft_group_t *self, dt_buffer_t *pairs)
{
    raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
    const uint32_t count = raft_core_peers (self->core, peers, RAFT_CONFIG_NODES_MAX);
    dt_buffer_t ids = {0};
    for (uint32_t i = 0; i < count && i < RAFT_CONFIG_NODES_MAX; i++) {
        if (peers[i].is_behind) {
            dt_buffer_printf (&ids, "%s%" PRIu32, ids.bytes ? " " : "", peers[i].id);
        }
    }
    dt_buffer_append (&ids, "", 1);
    protocol_status_add_text (pairs, "voters_behind", (const char *) ids.data);
    dt_buffer_deinit (&ids);
}

static void s_on_status (raft_group_t *self, net_requests_t *requests)
{
    raft_status_t status;
    raft_core_status (self->core, &status);
    machine_status_t *message = raft_machine_message_new (MACHINE_STATUS);
    message->requests = requests;
    message->index = status.applied;
    dt_buffer_t *pairs = &message->pairs;
    // INT64_MIN, no lease, must not be subtracted from.
    int64_t now_ns = self->env->now_ns (self->env);
    int64_t until_ns = status.role == RAFT_LEADER ? status.lease_until_ns : status.reads_until_ns;
    int64_t lease_ns = until_ns > now_ns ? until_ns - now_ns : 0;
    const struct {
        const char *name;
        uint64_t value;
    } numbers[] = {
        {"node", self->options.node_id},
        {"group", self->options.group_id},
        {"term", status.hard_state.term},
        {"leader", status.leader},
        {"first_index", status.first},
        {"last_index", status.last},
        {"durable_index", status.durable},
        {"commit_index", status.commit},
        {"applied_index", status.applied},
        {"snapshot_index", status.snapshot},
        {"snapshot_bytes", status.snapshot_bytes},
        {"snapshot_alarms",
         self->options.snapshot_alarms ? atomic_load (self->options.snapshot_alarms) : 0},
        {"wall_ms", (uint64_t) self->env->wall_ms (self->env)},
        {"clock_jump_ms",
         self->options.measures ? raft_wall_watch_alarm_ms (self->options.measures->wall) : 0},
        {"clock_ahead_node",
         self->options.measures ? raft_wall_watch_ahead_node (self->options.measures->wall) : 0},
        {"config_index", status.config_index},
        {"level", status.level},
        {"level_known", status.level_of_members},
        {"cluster_time_ms", status.cluster_time_ms},
        {"uncommitted_bytes", status.uncommitted_bytes},
        {"reads_waiting", status.reads_waiting},
        {"log_writes", self->tally.log_writes},
        {"log_writes_over_10ms", self->tally.log_writes_slow},
        {"log_write_us", (uint64_t) self->tally.log_write_ns / 1000},
        {"leader_changes", self->tally.leader_changes},
        {"writes_refused", self->tally.writes_refused},
        {"repairs", self->tally.repairs},
        {"snapshot_taken_ms", self->tally.snapshot_taken_ms},
        {"backup_taken_ms", self->tally.backup_taken_ms},
        {"lease_ms", (uint64_t) lease_ns / 1000000},
        {"transfer_to", status.transfer_to},
        {"revival", raft_term_revival (status.hard_state.term)},
        {"origin_conflict", raft_origin_conflict (self->core, now_ns)},
        {"compared_index", status.mark.index},
        {"compared_digest", status.mark.digest},
    };
    protocol_status_add_text (pairs, "role", raft_role_name (status.role));
    protocol_status_add_bool (pairs, "ready", s_serves (&status));
    protocol_status_add_bool (pairs, "disk_full", status.disk_full);
    protocol_status_add_bool (pairs, "repairing", status.repair_until > 0);
    protocol_status_add_bool (pairs, "astray", status.astray > 0);
    protocol_status_add_bool (pairs, "snapshot_rejected", self->tally.is_snapshot_rejected);
    protocol_status_add_bool (pairs, "taking_snapshot", status.snapshot_in_progress);
    protocol_status_add_bool (pairs, "asleep", status.asleep);
    protocol_status_add_bool (pairs, "retired", status.retired);
    protocol_status_add_bool (pairs, "joining", s_is_joining (self, &status));
    const plain_access_t *plain = self->options.measures ? self->options.measures->plain : NULL;
    protocol_status_add_bool (pairs, "insecure", plain && atomic_load (&plain->clients.is_allowed));
    protocol_status_add_bool (pairs, "rules_stale",
                              self->options.measures &&
                                  atomic_load (&self->options.measures->rules_stale));
    protocol_status_add_text (pairs, "disk",
                              status.failed_rc     ? dt_error_text (status.failed_rc)
                              : status.disk_stalls ? "does not answer"
                              : status.disk_full   ? "full"
                                                   : "ok");
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        protocol_status_add_uint (pairs, numbers[i].name, numbers[i].value);
    }
    s_add_alarmed (self->options.alarmed, pairs);
    protocol_status_add_bool (pairs, "superseded", status.superseded);
    protocol_status_add_bool (pairs, "behind", status.is_behind);
    s_add_voters_behind (self, pairs);
    message->count = 17 + sizeof numbers / sizeof *numbers;
    message->count += s_add_setting_alarms (self->options.measures, pairs);
    const char *sickness = raft_group_sickness (self);
    protocol_status_add_text (pairs, "writes", sickness ? sickness : "ok");
    message->count++;
    if (self->options.topic_gate) {
        protocol_status_add_uint (pairs, "topic_low_disk_node",
                                  raft_group_low_disk_node (self, now_ns));
        message->count++;
    }
    const char *api =
        self->options.measures ? atomic_load (&self->options.measures->api_endpoint) : NULL;
    if (api) {
        protocol_status_add_text (pairs, "zmq_api", api);
        message->count++;
    }
    if (plain) {
        protocol_status_add_uint (pairs, "plain_clients", atomic_load (&plain->clients.open));
        protocol_status_add_uint (pairs, "plain_peers", atomic_load (&plain->peers.open));
        message->count += 2;
    }
    if (status.role == RAFT_LEADER) {
        dt_buffer_t clocks = {0};
        s_describe_clocks (self, &status, &clocks);
        protocol_status_add_text (pairs, "clocks", (const char *) clocks.data);
        dt_buffer_deinit (&clocks);
        message->count++;
    }
    uint64_t latencies = 0;
    if (protocol_number_read (s_body (requests), &latencies) == 0 && latencies == 1 &&
        self->options.measures) {
        message->count += s_add_latencies (self->options.measures, pairs);
    }
    raft_group_complete_status (self, message);
}

// --- members -------------------------------------------------------------------------------------

static void s_on_config_get (raft_group_t *self, net_requests_t *requests)
{
    const raft_config_at_t *at = raft_core_config (self->core);
    if (!at) {
        raft_group_refuse_all (self, requests, DT_ERR_NOT_READY,
                               "this node does not know the group's configuration yet");
        return;
    }
    raft_status_t status;
    raft_core_status (self->core, &status);
    dt_buffer_t body = {0};
    raft_change_tell (&body, self->core, &self->options.presets, self->options.book);
    raft_group_answer (self, requests, 0, status.applied, &body, NULL);
    dt_buffer_deinit (&body);
}

// Ask the veto about each node that the target makes a member or a voter. Only a leader does, so
// that other nodes still redirect the client.
static int s_ask_veto (const raft_group_t *self, const net_requests_t *requests,
                       const raft_config_t *target, char why[RAFT_VETO_TEXT_BYTES])
{
    const raft_veto_t *veto = &self->options.veto;
    raft_status_t status;
    raft_core_status (self->core, &status);
    if (!veto->ask || status.role != RAFT_LEADER) {
        return 0;
    }
    const raft_config_t *now = &raft_core_config (self->core)->config;
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < target->voters.count + target->observers.count; i++) {
        const bool votes = i < target->voters.count;
        const raft_node_id_t id =
            votes ? target->voters.ids[i] : target->observers.ids[i - target->voters.count];
        const bool is_new = !raft_config_is_member (now, id);
        if (is_new || (votes && !raft_config_is_voter (now, id))) {
            rc = veto->ask (veto->argument,
                            is_new && requests->by_node == 0 ? RAFT_VETO_JOIN : RAFT_VETO_USE,
                            self->options.group_id, id, why);
        }
    }
    return rc;
}

static void s_on_prepare (raft_group_t *self, net_requests_t *requests)
{
    raft_plan_t *plan = dt_zalloc (1, sizeof *plan);
    raft_config_t *target = &plan->config;
    const raft_config_at_t *at = raft_core_config (self->core);
    const char *why = raft_change_read (s_body (requests), plan);
    if (!why) {
        raft_group_resolve_target (self, target);
    }
    why = why ? why : raft_change_judge (target, at ? &at->config : NULL);
    why = why ? why : raft_change_judge_places (target, self->core, self->options.book);
    if (!self->peers && target->nodes_count > 1) {
        why = "this node has no endpoint for other nodes to connect to: configure the setting "
              "replicate and restart the node";
    }
    char objection[RAFT_VETO_TEXT_BYTES];
    const int rc = why ? DT_ERR_BAD_CHANGE : s_ask_veto (self, requests, target, objection);
    if (rc != 0) {
        raft_group_refuse_all (self, requests, rc, why ? why : objection);
    } else {
        bool succeeds = plan->flags & PROTOCOL_CHANGE_SUCCEED;
        raft_group_step (
            self, &(raft_event_t){
                      .kind = RAFT_EVENT_CONFIG_CHANGE,
                      .config_change = {.request = requests,
                                        .change = {.kind = RAFT_CHANGE_PREPARE,
                                                   .auto_commit =
                                                       plan->flags & PROTOCOL_CHANGE_AUTO_COMMIT,
                                                   .patient = plan->flags & PROTOCOL_CHANGE_PATIENT,
                                                   .needs_ready = plan->flags & PROTOCOL_CHANGE_READY,
                                                   .force = plan->flags & PROTOCOL_CHANGE_FORCE,
                                                   .successor = plan->successor,
                                                   .succeeds = succeeds ? plan->succeeds : 0,
                                                   .made_from = plan->index,
                                                   .target = target}},
                  });
    }
    free (plan);
}

// Whether the body of a config_set is [ [ "raise-level", 1 ] ].
static bool s_asks_to_raise_level (msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t pairs = msgpack_cursor_array (&cursor);
    uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
    uint64_t value = msgpack_cursor_uint (&cursor);
    return msgpack_cursor_finished (&cursor) && pairs == 1 && elements == 2 && value == 1 &&
           name.bytes == strlen (PROTOCOL_RAISE_LEVEL) &&
           memcmp (name.data, PROTOCOL_RAISE_LEVEL, name.bytes) == 0;
}

// Propose a change of settings or of the level, unless a member may not know the level.
static void s_set (raft_group_t *self, net_requests_t *requests, const raft_change_t *change)
{
    raft_node_id_t node;
    int rc = raft_core_judge_level (self->core, change->level, &node);
    if (rc != 0) {
        raft_group_refuse_newer (self, requests, 0, rc, node);
        net_requests_free (requests);
        return;
    }
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_CONFIG_CHANGE,
                               .config_change = {.request = requests, .change = *change},
                           });
}

static void s_on_set (raft_group_t *self, net_requests_t *requests)
{
    raft_change_t change = {.kind = RAFT_CHANGE_SET};
    if (s_asks_to_raise_level (s_body (requests))) {
        change.level = raft_core_newest_level (self->core);
        s_set (self, requests, &change);
        return;
    }
    const char *why;
    int rc = protocol_settings_read (s_body (requests), &change.settings, &why);
    if (rc != 0) {
        raft_group_refuse_all (self, requests, rc, why);
        return;
    }
    group_settings_t fixed = group_settings_for (&change.settings, GROUP_SETTING_FOR_BIRTH);
    if (fixed.given | fixed.taken) {
        raft_group_refuse_all (self, requests, DT_ERR_BAD_CHANGE,
                               "the state machine of a group cannot be changed; add a new group "
                               "for a different state machine");
        return;
    }
    change.level = group_settings_level (&change.settings);
    s_set (self, requests, &change);
}

static void s_on_leave (raft_group_t *self, net_requests_t *requests, raft_change_kind_t kind)
{
    uint64_t joint_index = 0;
    if (protocol_number_read (s_body (requests), &joint_index) != 0) {
        raft_group_refuse_all (self, requests, DT_ERR_MALFORMED, NULL);
        return;
    }
    raft_group_step (self,
                     &(raft_event_t){
                         .kind = RAFT_EVENT_CONFIG_CHANGE,
                         .config_change = {.request = requests,
                                           .change = {.kind = kind, .joint_index = joint_index}},
                     });
}

static void s_on_transfer (raft_group_t *self, net_requests_t *requests)
{
    uint64_t target = 0;
    if (protocol_number_read (s_body (requests), &target) != 0 || target > UINT32_MAX) {
        raft_group_refuse_all (self, requests, DT_ERR_MALFORMED, NULL);
        return;
    }
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_TRANSFER,
                               .transfer = {.request = requests,
                                            .target = (raft_node_id_t) target,
                                            .deadline_ns = requests->deadline_ns},
                           });
}

void raft_group_on_admin (raft_group_t *self, net_requests_t *requests)
{
    switch (requests->items[0].operation) {
    case PROTOCOL_STATUS:
        s_on_status (self, requests);
        return;
    case PROTOCOL_CONFIG_GET:
        s_on_config_get (self, requests);
        return;
    case PROTOCOL_CONFIG_PREPARE:
        s_on_prepare (self, requests);
        return;
    case PROTOCOL_CONFIG_COMMIT:
        s_on_leave (self, requests, RAFT_CHANGE_COMMIT);
        return;
    case PROTOCOL_CONFIG_ABORT:
        s_on_leave (self, requests, RAFT_CHANGE_ABORT);
        return;
    case PROTOCOL_CONFIG_SET:
        s_on_set (self, requests);
        return;
    case PROTOCOL_TRANSFER_LEADER:
        s_on_transfer (self, requests);
        return;
    case PROTOCOL_SNAPSHOT_READ:
        raft_group_on_snapshot_read (self, requests);
        return;
    case PROTOCOL_LOG_READ:
        raft_group_on_log_read (self, requests);
        return;
    case PROTOCOL_TOPIC_FILE_READ:
        raft_group_on_topic_file_read (self, requests);
        return;
    case PROTOCOL_REPLICA_REVIVE:
        raft_group_on_revive (self, requests);
        return;
    default: // PROTOCOL_SNAPSHOT_TAKE and PROTOCOL_SNAPSHOT_BEGIN
        raft_group_on_snapshot_take (self, requests);
    }
}

// --- answers -------------------------------------------------------------------------------------

void raft_group_answer_change (raft_group_t *self, const raft_effect_t *effect)
{
    net_requests_t *requests = effect->config_answer.request;
    dt_buffer_t body = {0};
    protocol_number_write (&body, effect->config_answer.index);
    raft_group_answer (self, requests, effect->config_answer.rc, effect->config_answer.index, &body,
                       effect->config_answer.why);
    dt_buffer_deinit (&body);
}

void raft_group_answer_transfer (raft_group_t *self, const raft_effect_t *effect)
{
    net_requests_t *requests = effect->transfer_answer.request;
    dt_buffer_t body = {0};
    protocol_number_write (&body, effect->transfer_answer.leader);
    raft_group_answer (self, requests, effect->transfer_answer.rc, 0, &body,
                       effect->transfer_answer.why);
    dt_buffer_deinit (&body);
}
