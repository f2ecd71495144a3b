// The page /metrics: the metrics of the gateway and of the cluster. They have etcd's names, so that its
// dashboards and alerts find them. A value that cannot be measured at the moment is left out.
// docs/reference/ETCD_COMPATIBILITY.md explains each metric.

#include "dtkv/etcd/api/etcd_methods.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/auth/etcd_guard.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "transport/http/http_metrics.h"
#include "transport/protocol/protocol_histogram.h"

enum { ANSWER_MS = 1000 };

static const char *s_help (const char *name)
{
    static const char *const rows[][2] = {
        {"dtetcd_alarm", "1 if the alarm is active."},
        {"dtetcd_node_up", "1 if the gateway's own node answers and is a member of the cluster."},
        {"etcd_disk_backend_commit_duration_seconds",
         "Latency from the start of a write until a quorum has it on disk."},
        {"etcd_disk_wal_fsync_duration_seconds",
         "Latency of durable writes to the node's Raft log."},
        {"etcd_mvcc_db_total_size_in_bytes", "Bytes of keys and values, as the quota counts them."},
        {"etcd_mvcc_db_total_size_in_use_in_bytes", "Same as etcd_mvcc_db_total_size_in_bytes."},
        {"etcd_network_peer_round_trip_time_seconds",
         "Round-trip time of heartbeats to another node."},
        {"etcd_network_peer_sent_failures_total",
         "Pings that the gateway's own node has not answered."},
        {"etcd_server_has_leader",
         "1 if the gateway's last linearizable read succeeded, and its node is not cut off."},
        {"etcd_server_id", "Always 1. The label gives the member's id in hexadecimal."},
        {"etcd_server_is_leader", "1 if the gateway's own node is the leader."},
        {"etcd_server_is_learner", "1 if the gateway's own node is an observer."},
        {"etcd_server_leader_changes_seen_total", "Terms with a leader that the gateway has seen."},
        {"etcd_server_proposals_applied_total",
         "Index of the last log entry that the node has applied."},
        {"etcd_server_proposals_committed_total", "Index of the last log entry that is committed."},
        {"etcd_server_proposals_failed_total",
         "Writes that found no leader, or whose outcome is unknown."},
        {"etcd_server_proposals_pending", "Entries in the node's log that are not committed yet."},
        {"etcd_server_quota_backend_bytes",
         "Limit of the quota on bytes that has the least space left."},
        {"dtetcd_connections", "Open client connections."},
        {"dtetcd_held_bytes", "Bytes buffered for incomplete requests and unread responses."},
        {"dtetcd_pool_size", "Size of a pool that the gateway's users share."},
        {"dtetcd_pool_used", "How much of a pool all users use together."},
        {"etcd_cluster_version", "Always 1. The label gives the version that the gateway reports."},
        {"etcd_network_client_grpc_received_bytes_total", "Bytes of gRPC messages from clients."},
        {"etcd_network_client_grpc_sent_bytes_total", "Bytes of gRPC messages to clients."},
        {"etcd_server_health_failures", "Requests for /health that failed."},
        {"etcd_server_health_success", "Requests for /health that passed."},
        {"etcd_server_healthcheck", "1 if a check of /livez or /readyz passed when it last ran."},
        {"etcd_server_healthchecks_total", "Checks of /livez and /readyz, by result."},
        {"etcd_server_version", "Always 1. The label gives the version that the gateway reports."},
        {"grpc_server_handling_seconds", "Duration of completed calls, by method."},
        {"grpc_server_msg_received_total", "Request messages, by method."},
        {"grpc_server_msg_sent_total", "Response messages, by method."},
        {"process_max_fds", "Limit on open file descriptors."},
        {"process_open_fds", "Open file descriptors."},
        {"process_start_time_seconds",
         "Time when the gateway began to serve, in seconds since 1970."},
        {"grpc_server_started_total", "Calls started, by method."},
        {"grpc_server_handled_total", "Calls completed, by method and status code."},
        {"process_cpu_seconds_total", "CPU time used by the process."},
        {"process_resident_memory_bytes", "Resident memory of the process."},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (strcmp (rows[i][0], name) == 0) {
            return rows[i][1];
        }
    }
    return "";
}

static void s_add (metrics_text_t *text, const char *name, const char *labels, uint64_t value)
{
    metrics_text_add (text, name, strlen (name), labels, (double) value);
}

static const char *const s_codes[ETCD_CODES] = {
    "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated",
};

static void s_add_durations (metrics_text_t *text, const char *labels, const etcd_tally_t *tally)
{
    uint64_t bounds_ns[ETCD_TALLY_BUCKETS], counts[ETCD_TALLY_BUCKETS], count = 0;
    for (int i = 0; i < ETCD_TALLY_BUCKETS; i++) {
        bounds_ns[i] = (uint64_t) etcd_tally_bounds_ms[i] * 1000000;
        count += tally->buckets[i];
        counts[i] = count;
    }
    const metrics_buckets_t buckets = {bounds_ns, counts, ETCD_TALLY_BUCKETS,
                                       count + tally->buckets[ETCD_TALLY_BUCKETS],
                                       (double) tally->took_ms / 1000};
    metrics_text_add_buckets (text, "grpc_server_handling_seconds", labels, &buckets);
}

// The path "/etcdserverpb.KV/Range" is the method Range of the service etcdserverpb.KV.
static void s_add_calls (metrics_text_t *text, const etcd_route_t *route)
{
    static const char *const types[] = {"unary", "server_stream", "client_stream", "bidi_stream"};
    const etcd_method_t *method = route->method;
    const char *name = strrchr (method->path, '/') + 1;
    char labels[200], with_code[256];
    snprintf (labels, sizeof labels, "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"",
              name, (int) (name - method->path) - 2, method->path + 1,
              types[(method->on_end ? 2 : 0) + method->streams]);
    s_add (text, "grpc_server_started_total", labels, route->tally->begun);
    s_add (text, "grpc_server_msg_received_total", labels, route->tally->received);
    s_add (text, "grpc_server_msg_sent_total", labels, route->tally->sent);
    if (route->tally->begun > 0) {
        s_add_durations (text, labels, route->tally);
    }
    for (int code = 0; code < ETCD_CODES; code++) {
        if (code == ETCD_OK || route->tally->ended[code] > 0) {
            snprintf (with_code, sizeof with_code, "grpc_code=\"%s\",%s", s_codes[code], labels);
            s_add (text, "grpc_server_handled_total", with_code, route->tally->ended[code]);
        }
    }
}

static void s_add_check (metrics_text_t *text, const char *type, const char *name,
                         const etcd_probe_count_t *count)
{
    char labels[128];
    if (count->passed + count->failed == 0) {
        return;
    }
    snprintf (labels, sizeof labels, "name=\"%s\",type=\"%s\"", name, type);
    s_add (text, "etcd_server_healthcheck", labels, count->passed_last);
    snprintf (labels, sizeof labels, "name=\"%s\",status=\"success\",type=\"%s\"", name, type);
    s_add (text, "etcd_server_healthchecks_total", labels, count->passed);
    snprintf (labels, sizeof labels, "name=\"%s\",status=\"error\",type=\"%s\"", name, type);
    s_add (text, "etcd_server_healthchecks_total", labels, count->failed);
}

static void s_add_versions (metrics_text_t *text, const etcd_call_t *call)
{
    char labels[64];
    const etcd_version_t *version = etcd_call_version (call);
    snprintf (labels, sizeof labels, "server_version=\"%s\"", version->server);
    s_add (text, "etcd_server_version", labels, 1);
    snprintf (labels, sizeof labels, "cluster_version=\"3.%u\"", version->minor);
    s_add (text, "etcd_cluster_version", labels, 1);
}

static void s_add_pools (metrics_text_t *text, const etcd_call_t *call)
{
    const etcd_shares_t *shares = call->link->service->shares;
    const size_t logins = etcd_passwords_jobs (etcd_guard_passwords (etcd_guard_of (call)));
    for (size_t i = 0; i <= ETCD_POOLS; i++) {
        char labels[64];
        snprintf (labels, sizeof labels, "pool=\"%s\"", protocol_ledger[ETCD_POOL_FIRST + i].name);
        s_add (text, "dtetcd_pool_size", labels,
               i < ETCD_POOLS ? shares->size[i] : ETCD_PASSWORD_JOBS_MAX);
        s_add (text, "dtetcd_pool_used", labels, i < ETCD_POOLS ? shares->used[i] : logins);
    }
}

// What the gateway measures itself: its calls, its probes and its process.
static void s_add_gateway (metrics_text_t *text, const etcd_call_t *call)
{
    const etcd_service_t *service = call->link->service;
    s_add (text, "dtetcd_connections", "", service->connections);
    s_add (text, "dtetcd_held_bytes", "", service->held_bytes);
    s_add_pools (text, call);
    s_add_versions (text, call);
    s_add (text, "etcd_network_client_grpc_received_bytes_total", "", service->grpc_received_bytes);
    s_add (text, "etcd_network_client_grpc_sent_bytes_total", "", service->grpc_sent_bytes);
    s_add (text, "etcd_server_health_success", "", service->probes.health.passed);
    s_add (text, "etcd_server_health_failures", "", service->probes.health.failed);
    for (int check = 0; check < ETCD_CHECKS; check++) {
        s_add_check (text, "readyz", etcd_check_names[check], &service->probes.checks[0][check]);
        s_add_check (text, "livez", etcd_check_names[check], &service->probes.checks[1][check]);
    }
    for (const etcd_route_t *route = NULL; (route = etcd_router_next (service->router, route));) {
        if (!route->method->on_page) {
            s_add_calls (text, route);
        }
    }
    s_add (text, "process_start_time_seconds", "", (uint64_t) service->start_ms / 1000);
    metrics_text_add_process (text);
    metrics_text_add_files (text);
}

static void s_add_state (metrics_text_t *text, const etcd_monitor_state_t *state, uint32_t member)
{
    char labels[32];
    s_add (text, "dtetcd_node_up", "", state->own_node_serves && state->own_node != 0);
    s_add (text, "etcd_server_proposals_failed_total", "", state->failed_writes);
    snprintf (labels, sizeof labels, "To=\"%" PRIx32 "\"", state->own_node);
    s_add (text, "etcd_network_peer_sent_failures_total", labels, state->failed_pings);
    if (member != 0) {
        snprintf (labels, sizeof labels, "server_id=\"%" PRIx32 "\"", member);
        s_add (text, "etcd_server_id", labels, 1);
    }
}

static void s_add_findings (metrics_text_t *text, const etcd_findings_t *findings,
                            const etcd_monitor_state_t *state)
{
    const admin_node_t *node = &findings->node;
    const etcd_usage_t *usage = &findings->usage;
    s_add (text, "dtetcd_alarm", "alarm=\"NOSPACE\"", findings->no_space);
    if (!node->answers) {
        return;
    }
    const bool is_own = findings->node_id == state->own_node;
    s_add (text, "dtetcd_alarm", "alarm=\"CORRUPT\"", findings->corrupt);
    s_add (text, "etcd_server_is_leader", "", is_own && strcmp (node->role, "leader") == 0);
    s_add (text, "etcd_server_is_learner", "", state->is_learner);
    s_add (text, "etcd_server_leader_changes_seen_total", "", findings->leader_changes);
    s_add (text, "etcd_server_proposals_committed_total", "", node->commit_index);
    s_add (text, "etcd_server_proposals_applied_total", "", node->applied_index);
    s_add (text, "etcd_server_proposals_pending", "",
           findings->last_index > node->commit_index ? findings->last_index - node->commit_index
                                                     : 0);
    // etcd's alerts divide the size by the quota, so both must count the same bytes.
    const uint64_t bytes = usage->bytes_max > 0 ? usage->bytes : findings->bytes;
    s_add (text, "etcd_mvcc_db_total_size_in_bytes", "", bytes);
    s_add (text, "etcd_mvcc_db_total_size_in_use_in_bytes", "", bytes);
    if (usage->bytes_max > 0) {
        s_add (text, "etcd_server_quota_backend_bytes", "", usage->bytes_max);
    }
}

static void s_add_latency (metrics_text_t *text, const dt_status_item_t *item)
{
    protocol_histogram_t latency;
    if (item->kind != DT_STATUS_TEXT ||
        !protocol_histogram_read (&latency, item->text.data, item->text.bytes)) {
        return;
    }
    char field[48], labels[32] = "";
    snprintf (field, sizeof field, "%.*s", (int) item->name.bytes, (const char *) item->name.data);
    const size_t prefix = strlen (PROTOCOL_HISTOGRAM_PEER);
    const char *name = strcmp (field, PROTOCOL_HISTOGRAM_LOG_WRITE) == 0
                           ? "etcd_disk_wal_fsync_duration_seconds"
                       : strcmp (field, PROTOCOL_HISTOGRAM_COMMIT) == 0
                           ? "etcd_disk_backend_commit_duration_seconds"
                           : NULL;
    if (strncmp (field, PROTOCOL_HISTOGRAM_PEER, prefix) == 0) {
        name = "etcd_network_peer_round_trip_time_seconds";
        snprintf (labels, sizeof labels, "To=\"%lx\"", strtoul (field + prefix, NULL, 10));
    }
    if (name) {
        const metrics_buckets_t buckets = {latency.bounds_ns, latency.counts, latency.bounds,
                                           latency.count, (double) latency.sum_ns / 1e9};
        metrics_text_add_buckets (text, name, labels, &buckets);
    }
}

// `latencies` is the own node's status with latencies, or NULL.
static void s_show (etcd_call_t *call, const dt_result_t *latencies)
{
    etcd_store_t *store = etcd_call_store (call);
    etcd_monitor_t *monitor = etcd_store_monitor (store);
    const etcd_monitor_state_t *state = etcd_monitor_state (monitor);
    metrics_text_t text = {.prefix = "", .help = s_help};
    s_add_gateway (&text, call);
    s_add (&text, "etcd_server_has_leader", "",
           state->has_leader && !etcd_monitor_is_cut_off (monitor));
    s_add_state (&text, state, etcd_store_member (store));
    s_add_findings (&text, etcd_survey_findings (etcd_monitor_survey (monitor)), state);
    dt_iterator_t items;
    dt_status_item_t item;
    if (latencies && dt_result_status (latencies, &items)) {
        while (dt_status_item_next (&items, &item)) {
            s_add_latency (&text, &item);
        }
    }
    dt_buffer_t body = {0};
    metrics_text_write (&text, &body);
    etcd_call_show (call, 200, ETCD_PAGE_METRICS, &body);
    dt_buffer_deinit (&body);
}

static void s_on_latencies (void *user, const dt_result_t *result)
{
    etcd_unary_t *self = user;
    if (self->call) {
        s_show (self->call, dt_code_is_success (result->code) ? result : NULL);
    }
    free (self);
}

static void s_on_surveyed (void *user)
{
    static const uint8_t with_latencies[] = {0x91, 1}; // [ 1 ]
    etcd_unary_t *self = user;
    if (self->call) {
        etcd_store_t *store = self->store;
        etcd_monitor_t *monitor = etcd_store_monitor (store);
        if (etcd_monitor_state (monitor)->own_node_serves) {
            etcd_store_t *home = etcd_store_home (store);
            ETCD_STORE_ASK (home, s_on_latencies, self, dt_client_admin_async,
                            (dt_admin_t) DT_OPERATION_STATUS,
                            dt_bytes (with_latencies, sizeof with_latencies),
                            &(dt_call_options_t){.timeout_ms = ANSWER_MS});
            return;
        }
        s_show (self->call, NULL);
    }
    free (self);
}

static void s_metrics (etcd_call_t *call, const char *query)
{
    (void) query;
    etcd_unary_t *self = etcd_unary_begin_page (call, sizeof *self);
    etcd_survey_refresh_quickly (etcd_monitor_survey (etcd_store_monitor (etcd_call_store (call))),
                                 s_on_surveyed, self);
}

const etcd_method_t etcd_metrics_methods[] = {
    {.path = "/metrics", .on_page = s_metrics, .on_gone = etcd_unary_gone},
    {0},
};
