#include "dtkv/etcd/rpc/etcd_metrics.h"

#include <stdio.h>
#include <string.h>

#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "dtkv/etcd/rpc/etcd_version.h"

const char *const etcd_check_names[ETCD_CHECKS] = {"data_corruption", "serializable_read",
                                                   "linearizable_read", "non_learner", "auth"};

static const char *const s_codes[ETCD_CODES] = {
    "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated",
};

const char *etcd_metrics_help (const char *name)
{
    static const char *const rows[][2] = {
        {"dtetcd_connections", "Open client connections."},
        {"dtetcd_held_bytes", "Bytes buffered for incomplete requests and unread responses."},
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

static void s_count (etcd_probe_count_t *count, bool passed)
{
    count->passed += passed;
    count->failed += !passed;
    count->passed_last = passed;
}

void etcd_metrics_count_health (etcd_call_t *call, bool passed)
{
    s_count (&call->link->service->probes.health, passed);
}

void etcd_metrics_count_check (etcd_call_t *call, bool is_livez, etcd_check_t check, bool passed)
{
    s_count (&call->link->service->probes.checks[is_livez][check], passed);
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

void etcd_metrics_add (metrics_text_t *text, const etcd_call_t *call)
{
    const etcd_service_t *service = call->link->service;
    s_add (text, "dtetcd_connections", "", service->connections);
    s_add (text, "dtetcd_held_bytes", "", service->held_bytes);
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
