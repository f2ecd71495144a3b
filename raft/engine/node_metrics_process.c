#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "raft/engine/node_connections.h"
#include "raft/engine/node_metrics.h"
#include "transport/protocol/protocol_operation.h"

enum { OPERATIONS = 256 };

static void s_add_audit (metrics_text_t *text, const metrics_process_t *self)
{
    if (*self->config->audit_file) {
        node_audit_state_t audit = node_audit (self->node);
        metrics_add (text, "audit_failing", audit.failing);
        metrics_add (text, "audit_lines_lost_total", (double) audit.lines_lost);
        metrics_add (text, "audit_waiting_bytes", (double) audit.bytes);
    }
}

static void s_add_process (metrics_text_t *text, const metrics_process_t *self)
{
    struct statvfs disk;
    metrics_add_labelled (text, "build_info", "version=\"" NODE_VERSION "\"", 1);
    metrics_add (text, "process_start_time_seconds", (double) self->start_ms / 1000);
    metrics_text_add_process (text);
    metrics_text_add_files (text);
    uint64_t bytes, bytes_max;
    node_memory (self->node, &bytes, &bytes_max);
    metrics_add (text, "memory_bytes", (double) bytes);
    metrics_add (text, "memory_max_bytes", (double) bytes_max);
    metrics_add (text, "insecure", node_is_insecure (self->node));
    metrics_add (text, "snapshot_alarms",
                 atomic_load (&node_measures (self->node)->snapshot_alarms));
    metrics_add (text, "clock_jump_seconds",
                 (double) raft_wall_watch_alarm_ms (node_measures (self->node)->wall) / 1000);
    metrics_add (text, "rules_stale", atomic_load (&node_measures (self->node)->rules_stale));
    unsigned alarms = 0;
    for (size_t i = 0; i < RAFT_SETTING_ALARMS_MAX; i++) {
        alarms += atomic_load (&node_measures (self->node)->setting_alarms[i]) != NULL;
    }
    metrics_add (text, "setting_alarms", alarms);
    s_add_audit (text, self);
    if (statvfs (node_config_data_dir (self->config), &disk) == 0) {
        metrics_add (text, "disk_free_bytes", (double) disk.f_bavail * (double) disk.f_frsize);
        metrics_add (text, "disk_size_bytes", (double) disk.f_blocks * (double) disk.f_frsize);
    }
}

static void s_add_by_endpoint (metrics_text_t *text, const char *name, double clients, double nodes)
{
    metrics_add_labelled (text, name, "at=\"clients\"", clients);
    metrics_add_labelled (text, name, "at=\"nodes\"", nodes);
}

static void s_add_connections (metrics_text_t *text, const metrics_process_t *self)
{
    const int ports[] = {node_port_of_endpoint (node_endpoint (self->node)),
                         node_port_of_endpoint (self->config->replicate)};
    int counts[2];
    node_count_connections (ports, counts, 2);
    s_add_by_endpoint (text, "connections", counts[0], counts[1]);

    static plain_access_t none; // Never written: the counts of a node without allow-plain.
    const plain_access_t *plain = node_measures (self->node)->plain;
    plain = plain ? plain : &none;
    s_add_by_endpoint (text, "plain_connections", atomic_load (&plain->clients.open),
                       atomic_load (&plain->peers.open));
    s_add_by_endpoint (text, "plain_connections_total",
                       (double) atomic_load (&plain->clients.total),
                       (double) atomic_load (&plain->peers.total));

    zap_counters_t counters;
    node_connections (self->node, &counters);
    for (int i = 0; i < ZAP_API; i++) { // That one refuses no key.
        char labels[32];
        snprintf (labels, sizeof labels, "at=\"%s\"", zap_domain_name ((zap_domain_t) i));
        metrics_add_labelled (text, "connections_refused_total", labels,
                              (double) counters.refused[i]);
    }
    metrics_add (text, "connections_unencrypted_total", (double) counters.unencrypted);
}

static void s_add_clients (metrics_text_t *text, const metrics_process_t *self)
{
    net_counters_t counters;
    node_counters (self->node, &counters);
    s_add_connections (text, self);
    metrics_add (text, "requests_total", (double) counters.requests);
    metrics_add (text, "requests_refused_total", (double) counters.refused);
    metrics_add (text, "requests_denied_total", (double) counters.denied);
    metrics_add (text, "requests_busy_total", (double) counters.busy);
    metrics_add (text, "requests_malformed_total", (double) counters.malformed);
    metrics_add (text, "replies_lost_total", (double) counters.replies_lost);
    metrics_add (text, "requests_in_flight", (double) counters.in_flight);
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

enum { THREADS_MAX = 160, NAME_BYTES = 16 };

typedef struct {
    char name[NAME_BYTES];
    uint64_t used_ns;
} s_thread_t;

// The first line of a file about a thread; false: it has ended.
static bool s_read_thread (const char *task, const char *about, char *line, int bytes)
{
    char path[300];
    snprintf (path, sizeof path, "/proc/self/task/%s/%s", task, about);
    FILE *file = fopen (path, "re");
    bool read = file && fgets (line, bytes, file);
    if (file) {
        fclose (file);
    }
    return read;
}

static void s_count_thread (s_thread_t *threads, size_t *count, const s_thread_t *one)
{
    size_t at = 0;
    while (at < *count && strcmp (threads[at].name, one->name) != 0) {
        at++;
    }
    if (at < *count) {
        threads[at].used_ns += one->used_ns;
    } else if (at < THREADS_MAX) {
        threads[(*count)++] = *one;
    }
}

// The busiest thread shows what a node can do at most. Threads of one name count as one. Without
// /proc there are no samples.
static void s_add_threads (metrics_text_t *text)
{
    s_thread_t threads[THREADS_MAX];
    size_t count = 0;
    DIR *directory = opendir ("/proc/self/task");
    for (const struct dirent *entry; directory && (entry = readdir (directory));) {
        s_thread_t one = {0};
        char used[64];
        // Those of the kernel that work for a ring have a number each.
        if (entry->d_name[0] != '.' &&
            s_read_thread (entry->d_name, "comm", one.name, NAME_BYTES) &&
            s_read_thread (entry->d_name, "schedstat", used, sizeof used) &&
            strncmp (one.name, "iou-", 4) != 0 && sscanf (used, "%" SCNu64, &one.used_ns) == 1) {
            one.name[strcspn (one.name, "\n\"\\")] = 0; // These would break the label.
            s_count_thread (threads, &count, &one);
        }
    }
    if (directory) {
        closedir (directory);
    }
    for (size_t i = 0; i < count; i++) {
        char labels[NAME_BYTES + 16];
        snprintf (labels, sizeof labels, "thread=\"%.15s\"", threads[i].name);
        metrics_add_labelled (text, "thread_cpu_seconds_total", labels,
                              (double) threads[i].used_ns / 1e9);
    }
}

void metrics_add_process (metrics_text_t *text, const metrics_process_t *process)
{
    s_add_process (text, process);
    s_add_threads (text);
    s_add_clients (text, process);
    s_add_durations (text, process->node);
}
