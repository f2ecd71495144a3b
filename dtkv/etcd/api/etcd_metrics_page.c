// The page /metrics: the gateway's own metrics, and those of the cluster under etcd's names. A value
// that cannot be measured at the moment is left out. docs/ETCD_OPERATIONS.md explains each metric.

#include "dtkv/etcd/api/etcd_methods.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/rpc/etcd_metrics.h"
#include "dtkv/etcd/store/etcd_monitor.h"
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
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (strcmp (rows[i][0], name) == 0) {
            return rows[i][1];
        }
    }
    return etcd_metrics_help (name);
}

static void s_add (metrics_text_t *text, const char *name, const char *labels, uint64_t value)
{
    metrics_text_add (text, name, strlen (name), labels, (double) value);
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
    etcd_metrics_add (&text, call);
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
        const etcd_findings_t *findings = etcd_survey_findings (etcd_monitor_survey (monitor));
        // Older nodes refuse the request, and count it as malformed.
        if (findings->node.level >= DT_LEVEL_TOPICS &&
            etcd_monitor_state (monitor)->own_node_serves) {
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
