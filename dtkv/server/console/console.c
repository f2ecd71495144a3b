#include "dtkv/server/console/console.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/server/console/api/console_guard.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_run.h"
#include "dtkv/server/console/console_page.h"
#include "dtkv/server/console/zmq/console_zmq.h"
#include "dtkv/service/service_json.h"

enum {
    STRANGERS_MIN = 256,
    SILENCE_S = 30,
    IDLE_S = 1800, // Longer than clients keep a connection: Go 90 seconds, and Java 20 minutes.
    HEAD_BYTES_MAX = 64 * 1024, // the longest name, with each byte as %NN, would take 96 KiB
};

struct console {
    const dt_env_t *env;
    console_clients_t *clients;
    console_port_t port;
    tcp_tls_t *tls; // NULL: plain HTTP.
    http_server_t *server;
    console_zmq_t *zmq; // NULL unless it runs.
};

// --- routes --------------------------------------------------------------------------------------

// Whether a route is at an address; then *rest is what follows. What nothing follows may end with a
// slash or not, as people type it.
static bool s_leads (const console_route_t *route, const char *target, const char **rest)
{
    size_t bytes = strlen (route->address);
    bool prefix = route->address[bytes - 1] == '/';
    bytes -= prefix;
    if (strncmp (target, route->address, bytes) != 0 || (target[bytes] && target[bytes] != '/')) {
        return false;
    }
    *rest = target + bytes + (target[bytes] == '/');
    return prefix || !**rest;
}

static const console_route_t *s_find_route (console_call_t *call, const char **rest)
{
    const char *method = call->request->method;
    const char *target = call->request->target;
    dt_buffer_t allowed = {0};
    method = strcmp (method, "HEAD") == 0 ? "GET" : method;
    for (const console_route_t *route = console_routes; route->method; route++) {
        if (!s_leads (route, target, rest)) {
            continue;
        }
        if (strcmp (route->method, method) == 0) {
            dt_buffer_deinit (&allowed);
            return route;
        }
        dt_buffer_printf (&allowed, "%s%s", allowed.bytes ? ", " : "", route->method);
    }
    if (allowed.bytes > 0) {
        dt_buffer_append (&allowed, "", 1);
        http_answer_header (call->answer, "Allow", (char *) allowed.data);
        console_refuse (call, 405, DT_INVALID, "method %.20s is not allowed here; use %s", method,
                        (char *) allowed.data);
    } else {
        console_refuse (call, 404, DT_NOT_FOUND, "no such route; see docs/reference/HTTP.md");
    }
    dt_buffer_deinit (&allowed);
    return NULL;
}

// The route that the request may take, or NULL after answering.
static const console_route_t *s_check_route (console_call_t *call)
{
    const char *rest;
    const console_route_t *route = s_find_route (call, &rest);
    if (!route) {
        return NULL;
    }
    if (!service_path_read (&call->path, rest, &call->directory)) {
        console_refuse (call, 400, DT_INVALID_KEY,
                        "the path has invalid percent-encoding; " SERVICE_PATH_ADVICE);
        return NULL;
    }
    call->run.route = route;
    return console_run_check_body (call) &&
                   (strcmp (route->method, "GET") == 0 || console_write_headers_check (call))
               ? route
               : NULL;
}

// --- the page ------------------------------------------------------------------------------------

static void s_answer_page (console_call_t *call)
{
    const char *name = call->request->target + 1;
    const char *known = call->condition.none_match;
    const console_page_t *page = console_pages;
    name = *name ? name : "index.html";
    while (page->name && strcmp (page->name, name) != 0) {
        page++;
    }
    if (!page->name) {
        console_refuse (call, 404, DT_NOT_FOUND, "no such route; see docs/reference/HTTP.md");
        return;
    }
    http_answer_header (call->answer, "ETag", page->tag);
    http_answer_header (call->answer, "Cache-Control", "no-cache");
    http_answer_header (call->answer, "Content-Security-Policy",
                        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' "
                        "data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
                        "frame-ancestors 'none'");
    if (known && strstr (known, page->tag)) {
        console_answer_empty (call, 304);
        return;
    }
    call->answer->status = 200;
    call->answer->type = page->type;
    dt_buffer_append (&call->answer->body, page->data, page->bytes);
}

// --- requests ------------------------------------------------------------------------------------

static void s_explain (http_answer_t *answer, const char *text)
{
    const bool is_busy = answer->status == 503;
    const bool is_long = answer->status == 414 || answer->status == 431;
    answer->type = "application/json";
    console_json_append (&answer->body, console_json_error (is_busy   ? DT_BUSY
                                                            : is_long ? DT_TOO_BIG
                                                                      : DT_INVALID,
                                                            is_busy ? DT_REASON_OVER_SHARE : 0,
                                                            DT_OUTCOME_NOT_DONE, dt_text (text)));
    dt_buffer_append (&answer->body, "\n", 1);
}

// What follows the prefix in a URL, or the whole URL if a proxy has removed the prefix already.
static const char *s_skip_prefix (const char *target, const char *prefix)
{
    const size_t bytes = strlen (prefix);
    const bool has_prefix =
        strncmp (target, prefix, bytes) == 0 && (!target[bytes] || target[bytes] == '/');
    return has_prefix ? target + bytes : target;
}

// The page uses relative URLs, so its own URL must end with a slash.
static void s_lead_to_page (console_call_t *call, const char *prefix)
{
    dt_buffer_t place = {0};
    dt_buffer_printf (&place, "%s/%c", prefix, 0);
    http_answer_header (call->answer, "Location", (char *) place.data);
    console_answer_empty (call, 307);
    dt_buffer_deinit (&place);
}

static void s_on_request (void *argument, http_request_t *request)
{
    console_t *self = argument;
    const console_options_t *options = console_clients_options (self->clients);
    request->target = s_skip_prefix (request->target, options->prefix);
    console_call_t *call = console_run_new (&self->port, self->clients, self->env, request);
    http_answer_t *answer = call->answer;
    const console_route_t *route = NULL;
    const console_guard_t guard = {.host = http_request_header (request, "Host"),
                                   .origin = http_request_header (request, "Origin"),
                                   .site = http_request_header (request, "Sec-Fetch-Site"),
                                   .has_own_header =
                                       http_request_header (request, "X-Requested-With") != NULL,
                                   .is_tls = self->tls != NULL,
                                   .hosts = options->hosts};
    bool reads = strcmp (request->method, "GET") == 0 || strcmp (request->method, "HEAD") == 0;
    bool page = reads && strncmp (request->target, "/v1/", 4) != 0;
    const char *why = console_guard_refuse (&guard, page);
    http_answer_header (answer, "X-Content-Type-Options", "nosniff");
    http_answer_header (answer, "Cross-Origin-Resource-Policy", "same-origin");
    http_answer_header (answer, "Referrer-Policy", "no-referrer");
    if (request->malformed) {
        console_refuse (call, 400, DT_INVALID, "%s", request->malformed);
    } else if (why) {
        console_refuse (call, 403, DT_DENIED, "%s", why);
    } else if (page && !*request->target) {
        s_lead_to_page (call, options->prefix);
    } else if (page) {
        s_answer_page (call);
    } else {
        http_answer_header (answer, "Cache-Control", "no-store");
        http_answer_header (answer, "Content-Security-Policy", "default-src 'none'; sandbox");
        route = s_check_route (call);
    }
    if (route) {
        console_run_begin (call, route);
    } else {
        console_run_end (call);
    }
}

// No browser speaks ZeroMQ, so neither the page nor its guard is needed.
static void s_on_message (void *argument, http_request_t *request)
{
    console_t *self = argument;
    console_call_t *call = console_run_new (&self->port, self->clients, self->env, request);
    const console_route_t *route = s_check_route (call);
    if (call->answer->status == 404) { // It would pass for "there is no such key".
        console_invalid (call, "path must begin with a route, as in keys/app/db or watch/app; see "
                               "docs/reference/HTTP.md");
    }
    if (route) {
        console_run_begin (call, route);
    } else {
        console_run_end (call);
    }
}

static void s_free (console_t *self)
{
    http_threads_destroy (&self->port.threads);
    console_clients_destroy (&self->clients);
    http_server_destroy (&self->server);
    console_zmq_destroy (&self->zmq);
    tcp_tls_destroy (&self->tls);
    pthread_mutex_destroy (&self->port.lock);
    pthread_mutex_destroy (&self->port.seen.lock);
    dt_buffer_deinit (&self->port.seen.text);
    pthread_mutex_destroy (&self->port.overview.lock);
    dt_buffer_deinit (&self->port.overview.text);
    free (self);
}

// It is not a warning, because few nodes ever have so many watches, and a refusal names the pool.
static void s_tell_if_small (const console_options_t *options, const dt_env_t *env)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_WAITS;
    const uint64_t size = client_accounts_size (options->accounts, pool);
    const uint64_t share = protocol_ledger_share (pool, size, 0, 0);
    if (share < options->watches_max) {
        dt_log_info (env, "http",
                     "memory and the open file limit are enough for %" PRIu64
                     " watches and waiting requests, and for %" PRIu64 " of one principal",
                     size, share);
    }
}

int console_start (console_t **self_p, const console_options_t *options, const dt_env_t *env)
{
    console_t *self = dt_zalloc (1, sizeof *self);
    console_port_t *port = &self->port;
    self->env = env;
    pthread_mutex_init (&port->lock, NULL);
    pthread_mutex_init (&port->seen.lock, NULL);
    pthread_mutex_init (&port->overview.lock, NULL);
    const int rc = http_server_new (&self->server,
                                    &(http_options_t){.what = "console",
                                                      .accounts = options->accounts,
                                                      .strangers_min = STRANGERS_MIN,
                                                      .silence_s = SILENCE_S,
                                                      .idle_s = IDLE_S,
                                                      .explain = s_explain,
                                                      .head_bytes_max = HEAD_BYTES_MAX,
                                                      .body_bytes_max = CONSOLE_BODY_BYTES_MAX,
                                                      .handler = s_on_request,
                                                      .argument = self},
                                    env);
    if (rc != 0) {
        s_free (self);
        return rc;
    }
    port->loop = http_server_loop (self->server);
    port->threads = http_threads_new (port->loop);
    http_line_init (&port->work, http_loop_events (port->loop), PROTOCOL_POOL_HTTP_WORK_BYTES,
                    CONSOLE_TURN_WAIT_MS);
    self->clients = console_clients_new (options, port->loop, env);
    http_loop_start (port->loop);
    s_tell_if_small (options, env);
    *self_p = self;
    return 0;
}

int console_serve_http (console_t *self, const char *endpoint, const tcp_tls_files_t *tls)
{
    char why[TCP_RENEWAL_WHY_BYTES];
    int rc = *tls->cert ? tcp_tls_new (&self->tls, tls, self->env, why) : 0;
    if (rc != 0) {
        dt_log_error (self->env, "http", "%s", why);
        return rc;
    }
    if (self->tls) {
        tcp_tls_renew (self->tls); // This reports an expired certificate.
    }
    rc = http_server_listen (self->server, endpoint, self->tls);
    if (rc != 0) {
        tcp_tls_destroy (&self->tls);
        return rc;
    }
    dt_log_info (self->env, "http", "console at %s://%s%s/", self->tls ? "https" : "http",
                 http_server_address (self->server),
                 console_clients_options (self->clients)->prefix);
    return 0;
}

void console_serve_zmq (console_t *self, transport_port_t *port)
{
    self->zmq = console_zmq_start (
        &(console_zmq_options_t){.port = port,
                                 .server = self->server,
                                 .threads = self->port.threads,
                                 .accounts = console_clients_options (self->clients)->accounts,
                                 .handler = s_on_message,
                                 .argument = self});
}

void console_set_cluster_keys (console_t *self, const curve_keyring_t *keys)
{
    console_clients_set_keys (self->clients, keys);
    if (self->zmq) {
        console_zmq_show (self->zmq, &keys->pairs[0]);
    }
}

void console_stop (console_t **self_p)
{
    console_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        console_clients_stop (self->clients);
        console_zmq_stop (self->zmq);
        http_server_stop (self->server);
        s_free (self);
    }
}
