#include "dtkv/dtd/dtd_metrics_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "dtkv/dtd/dtd_connections.h"
#include "dtkv/dtd/dtd_metrics_threads.h"
#include "transport/protocol/protocol_operation.h"

enum { OPERATIONS = 256 };

static void s_add (metrics_text_t *text, const char *name, double value)
{
    metrics_text_add (text, name, strlen (name), "", value);
}

static void s_add_audit (metrics_text_t *text, const metrics_process_t *self)
{
    if (*self->config->audit_file) {
        node_audit_state_t audit = node_audit (self->node);
        s_add (text, "audit_failing", audit.failing);
        s_add (text, "audit_lines_lost_total", (double) audit.lines_lost);
        s_add (text, "audit_waiting_bytes", (double) audit.bytes);
    }
}

static void s_add_process (metrics_text_t *text, const metrics_process_t *self)
{
    struct statvfs disk;
    metrics_text_add (text, "build_info", 10, "version=\"" NODE_VERSION "\"", 1);
    s_add (text, "process_start_time_seconds", (double) self->start_ms / 1000);
    metrics_text_add_process (text);
    metrics_text_add_files (text);
    uint64_t bytes, bytes_max;
    node_memory (self->node, &bytes, &bytes_max);
    s_add (text, "memory_bytes", (double) bytes);
    s_add (text, "memory_max_bytes", (double) bytes_max);
    s_add (text, "insecure", node_is_insecure (self->node));
    s_add (text, "snapshot_alarms", atomic_load (&node_measures (self->node)->snapshot_alarms));
    s_add (text, "clock_jump_seconds",
           (double) raft_wall_watch_alarm_ms (node_measures (self->node)->wall) / 1000);
    s_add (text, "rules_stale", atomic_load (&node_measures (self->node)->rules_stale));
    unsigned alarms = 0;
    for (size_t i = 0; i < RAFT_SETTING_ALARMS_MAX; i++) {
        alarms += atomic_load (&node_measures (self->node)->setting_alarms[i]) != NULL;
    }
    s_add (text, "setting_alarms", alarms);
    s_add_audit (text, self);
    s_add (text, "log_lines_lost_total", (double) dtd_log_lost (self->log));
    if (statvfs (self->config->data_dir, &disk) == 0) {
        s_add (text, "disk_free_bytes", (double) disk.f_bavail * (double) disk.f_frsize);
        s_add (text, "disk_size_bytes", (double) disk.f_blocks * (double) disk.f_frsize);
    }
}

static void s_add_open (metrics_text_t *text, const metrics_process_t *self)
{
    const int ports[] = {dtd_port_of_endpoint (node_endpoint (self->node)),
                         dtd_port_of_endpoint (self->config->replicate)};
    int counts[2];
    dtd_count_connections (ports, counts, 2);
    metrics_text_add (text, "connections", 11, "at=\"clients\"", counts[0]);
    metrics_text_add (text, "connections", 11, "at=\"nodes\"", counts[1]);
}

static void s_add_plain (metrics_text_t *text, const plain_access_t *plain)
{
    static const char open[] = "plain_connections", total[] = "plain_connections_total";
    static const char clients[] = "at=\"clients\"", nodes[] = "at=\"nodes\"";
    metrics_text_add (text, open, strlen (open), clients, atomic_load (&plain->clients.open));
    metrics_text_add (text, open, strlen (open), nodes, atomic_load (&plain->peers.open));
    metrics_text_add (text, total, strlen (total), clients,
                      (double) atomic_load (&plain->clients.total));
    metrics_text_add (text, total, strlen (total), nodes,
                      (double) atomic_load (&plain->peers.total));
}

static void s_add_connections (metrics_text_t *text, const metrics_process_t *self)
{
    s_add_open (text, self);
    static plain_access_t none; // Never written: the counts of a node without allow-plain.
    const plain_access_t *plain = node_measures (self->node)->plain;
    s_add_plain (text, plain ? plain : &none);
    static const char refused[] = "connections_refused_total";
    zap_counters_t counters;
    node_connections (self->node, &counters);
    for (int i = 0; i < ZAP_DOMAINS; i++) {
        char labels[32];
        snprintf (labels, sizeof labels, "at=\"%s\"", zap_domain_name ((zap_domain_t) i));
        metrics_text_add (text, refused, strlen (refused), labels, (double) counters.refused[i]);
    }
    s_add (text, "connections_unencrypted_total", (double) counters.unencrypted);
}

static void s_add_clients (metrics_text_t *text, const metrics_process_t *self)
{
    net_counters_t counters;
    node_counters (self->node, &counters);
    s_add_connections (text, self);
    s_add (text, "requests_total", (double) counters.requests);
    s_add (text, "requests_refused_total", (double) counters.refused);
    s_add (text, "requests_denied_total", (double) counters.denied);
    s_add (text, "requests_busy_total", (double) counters.busy);
    s_add (text, "requests_malformed_total", (double) counters.malformed);
    s_add (text, "replies_lost_total", (double) counters.replies_lost);
    s_add (text, "requests_in_flight", (double) counters.in_flight);
}

static void s_add_durations (metrics_text_t *text, const node_t *node)
{
    char labels[64];
    for (uint32_t operation = 0; operation < OPERATIONS; operation++) {
        const dt_histogram_t *durations = node_durations (node, operation);
        const char *name = protocol_operation_name (operation);
        if (durations && name) {
            snprintf (labels, sizeof labels, "operation=\"%s\"", name);
            metrics_text_add_histogram (text, "request_duration_seconds", labels, durations);
        }
    }
    const raft_measures_t *measures = node_measures (node);
    metrics_text_add_histogram (text, "commit_duration_seconds", "", &measures->commits);
    metrics_text_add_histogram (text, "log_write_duration_seconds", "", &measures->log_writes);
    for (int i = 0; i < RAFT_MEASURES_PEERS; i++) {
        const raft_trips_t *peer = atomic_load (&measures->peers[i]);
        if (peer) {
            snprintf (labels, sizeof labels, "peer=\"%" PRIu32 "\"", peer->node);
            metrics_text_add_histogram (text, "peer_round_trip_seconds", labels, &peer->trips);
        }
    }
}

void metrics_add_process (metrics_text_t *text, const metrics_process_t *process)
{
    s_add_process (text, process);
    metrics_add_threads (text);
    s_add_clients (text, process);
    s_add_durations (text, process->node);
}
