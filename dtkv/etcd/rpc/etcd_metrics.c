#include "dtkv/etcd/rpc/etcd_metrics.h"

#include <stdio.h>
#include <string.h>

#include "transport/http/http_metrics.h"

static const char *const s_codes[ETCD_CODES] = {
    "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated",
};

static const char *s_help (const char *name)
{
    static const char *const rows[][2] = {
        {"dtetcd_connections", "Open client connections."},
        {"dtetcd_held_bytes", "Bytes buffered for incomplete requests and unread responses."},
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
    for (int code = 0; code < ETCD_CODES; code++) {
        if (route->tally->ended[code] > 0) {
            snprintf (with_code, sizeof with_code, "grpc_code=\"%s\",%s", s_codes[code], labels);
            s_add (text, "grpc_server_handled_total", with_code, route->tally->ended[code]);
        }
    }
}

void etcd_metrics_write (dt_buffer_t *out, const etcd_service_t *service)
{
    metrics_text_t text = {.prefix = "", .help = s_help};
    s_add (&text, "dtetcd_connections", "", service->connections);
    s_add (&text, "dtetcd_held_bytes", "", service->held_bytes);
    for (const etcd_route_t *route = NULL; (route = etcd_router_next (service->router, route));) {
        s_add_calls (&text, route);
    }
    metrics_text_add_process (&text);
    metrics_text_write (&text, out);
}
