#include "dtkv/etcd/rpc/etcd_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

static const char *const s_codes[ETCD_CODES] = {
    "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated",
};

static void s_head (dt_buffer_t *out, const char *name, const char *type, const char *help)
{
    dt_buffer_printf (out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void s_gauge (dt_buffer_t *out, const char *name, const char *help, uint64_t value)
{
    s_head (out, name, "gauge", help);
    dt_buffer_printf (out, "%s %" PRIu64 "\n", name, value);
}

// Labels that say which method: "/etcdserverpb.KV/Range" is Range of etcdserverpb.KV.
static void s_write_method (dt_buffer_t *out, const etcd_method_t *method)
{
    static const char *const types[] = {"unary", "server_stream", "client_stream", "bidi_stream"};
    const char *name = strrchr (method->path, '/') + 1;
    dt_buffer_printf (out, "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"", name,
                      (int) (name - method->path) - 2, method->path + 1,
                      types[(method->on_end ? 2 : 0) + method->streams]);
}

static void s_write_calls (dt_buffer_t *out, const etcd_router_t *router)
{
    s_head (out, "grpc_server_started_total", "counter", "Calls that methods were given.");
    for (const etcd_route_t *route = NULL; (route = etcd_router_next (router, route));) {
        dt_buffer_printf (out, "grpc_server_started_total{");
        s_write_method (out, route->method);
        dt_buffer_printf (out, "} %" PRIu64 "\n", route->tally->begun);
    }
    s_head (out, "grpc_server_handled_total", "counter", "Calls that have ended, by how they did.");
    for (const etcd_route_t *route = NULL; (route = etcd_router_next (router, route));) {
        for (int code = 0; code < ETCD_CODES; code++) {
            if (route->tally->ended[code] > 0) {
                dt_buffer_printf (out, "grpc_server_handled_total{grpc_code=\"%s\",",
                                  s_codes[code]);
                s_write_method (out, route->method);
                dt_buffer_printf (out, "} %" PRIu64 "\n", route->tally->ended[code]);
            }
        }
    }
}

static void s_write_process (dt_buffer_t *out)
{
    struct rusage usage = {0};
    (void) getrusage (RUSAGE_SELF, &usage);
    s_head (out, "process_cpu_seconds_total", "counter",
            "Processor time that the process has used.");
    dt_buffer_printf (out, "process_cpu_seconds_total %.3f\n",
                      (double) (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                          (double) (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    unsigned long long pages = 0;
    FILE *file = fopen ("/proc/self/statm", "re");
    if (file && fscanf (file, "%*u %llu", &pages) == 1) {
        s_gauge (out, "process_resident_memory_bytes",
                 "Memory of the machine that the process takes.",
                 pages * (uint64_t) sysconf (_SC_PAGESIZE));
    }
    if (file) {
        fclose (file);
    }
}

void etcd_metrics_write (dt_buffer_t *out, const etcd_service_t *service)
{
    s_gauge (out, "dtetcd_connections", "Clients' connections.", service->connections);
    s_gauge (out, "dtetcd_held_bytes",
             "Requests that are not whole, and answers that clients have not taken.",
             service->held_bytes);
    s_write_calls (out, service->router);
    s_write_process (out);
}
