#include "dtkv/console/console.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/console/api/console_guard.h"
#include "dtkv/console/api/console_path.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/console_page.h"
#include "dtkv/service/service_json.h"

enum {
    CONNECTIONS_BESIDE_WATCHES = 224,
    STALE_TURNS = 4,
    SILENCE_S = 30,
    HEAD_BYTES_MAX = 64 * 1024, // the longest name, with each byte as %NN, would take 96 KiB
    BODY_BYTES_MAX = 4 * 1024 * 1024,
    SHORT_BODY_BYTES = 16 * 1024,
};

struct console {
    const dt_env_t *env;
    console_clients_t *clients;
    atomic_uint watches;      // that are open
    atomic_uint waiting;      // Reads that wait for a message.
    atomic_uint takes;        // Takes that may wait for a job.
    sem_t turns;              // Counts those that are free.
    sem_t stale_turns;        // Without a quorum, other reads hold all of `turns`.
    pthread_mutex_t encoding; // See console_call_t.
    console_seen_t seen;
    console_seen_t overview;
    http_tls_t *tls; // NULL: plain HTTP.
    http_server_t *server;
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
        console_refuse (call, 404, DT_NOT_FOUND, "no such route; see docs/HTTP.md");
    }
    dt_buffer_deinit (&allowed);
    return NULL;
}

static bool s_is_revoked (const console_call_t *call)
{
    return console_clients_expiry (call->clients, call->client) > 0 &&
           console_credential_is_revoked (call->client);
}

// Set call->client, or answer why the caller has none.
static bool s_authenticate (console_call_t *call)
{
    if (!console_call_take_client (call, NULL, &call->client)) {
        return false;
    }
    if (s_is_revoked (call)) {
        console_clients_give_back (call->clients, call->client);
        return console_refuse (call, 401, DT_REASON_KEY_REFUSED, CONSOLE_REVOKED_TEXT);
    }
    return true;
}

// A request holds several copies of its values while it runs, so all connections at once would take
// gigabytes. The state of the cluster never waits: it is needed most when reads are stuck.
static void s_run_in_turn (console_call_t *call, const console_route_t *route)
{
    const bool reads_tree =
        strcmp (route->method, "GET") == 0 && route->address[strlen (route->address) - 1] == '/';
    const bool needs_turn = reads_tree || call->request->body.bytes > SHORT_BODY_BYTES;
    if (!s_authenticate (call)) {
        return;
    }
    if (!needs_turn || console_call_take_turn (call)) {
        console_route_run (route, call);
        console_call_leave_turn (call);
    }
    if (call->answer->status == 403 && s_is_revoked (call)) { // It was revoked in the meantime.
        console_refuse (call, 401, DT_REASON_KEY_REFUSED, CONSOLE_REVOKED_TEXT);
    }
    console_clients_give_back (call->clients, call->client);
}

static void s_answer_route (console_call_t *call)
{
    const char *rest;
    const console_route_t *route = s_find_route (call, &rest);
    if (!route) {
        return;
    }
    if (!service_path_read (&call->path, rest, &call->directory)) {
        console_refuse (call, 400, DT_INVALID_KEY,
                        "the path has invalid percent-encoding; write a percent sign as %%25");
        return;
    }
    if (call->request->refused) {
        console_refuse (call, call->request->refused,
                        call->request->refused == 413 ? DT_VALUE_TOO_LONG : DT_BUSY,
                        "the request body exceeds the limit of %d bytes, or too many large bodies "
                        "are being sent at once",
                        BODY_BYTES_MAX);
        return;
    }
    if (strcmp (route->method, "GET") == 0 || console_write_headers_check (call)) {
        s_run_in_turn (call, route);
    }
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
        console_refuse (call, 404, DT_NOT_FOUND, "no such route; see docs/HTTP.md");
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

static void s_answer (void *argument, const http_request_t *received, http_answer_t *answer)
{
    console_t *self = argument;
    const console_options_t *options = console_clients_options (self->clients);
    http_request_t unprefixed = *received;
    unprefixed.target = s_skip_prefix (received->target, options->prefix);
    const http_request_t *request = &unprefixed;
    console_call_t call = {.env = self->env,
                           .clients = self->clients,
                           .watches = &self->watches,
                           .waiting = &self->waiting,
                           .takes = &self->takes,
                           .turns = &self->turns,
                           .encoding = &self->encoding,
                           .seen = &self->seen,
                           .overview = &self->overview,
                           .request = request,
                           .answer = answer};
    dt_buffer_t match = {0}, none_match = {0};
    call.condition.match = http_request_header_list (request, "If-Match", &match);
    call.condition.none_match = http_request_header_list (request, "If-None-Match", &none_match);
    const console_guard_t guard = {.host = http_request_header (request, "Host"),
                                   .origin = http_request_header (request, "Origin"),
                                   .site = http_request_header (request, "Sec-Fetch-Site"),
                                   .has_own_header =
                                       http_request_header (request, "X-Requested-With") != NULL,
                                   .is_tls = self->tls != NULL,
                                   .hosts = options->hosts};
    bool reads = strcmp (request->method, "GET") == 0 || strcmp (request->method, "HEAD") == 0;
    bool page = reads && strncmp (request->target, "/v1/", 4) != 0;
    if (reads && (console_call_has (&call, "stale") || console_call_has (&call, "max_age_ms"))) {
        call.turns = &self->stale_turns;
    }
    const char *why = console_guard_refuse (&guard, page);
    http_answer_header (answer, "X-Content-Type-Options", "nosniff");
    http_answer_header (answer, "Cross-Origin-Resource-Policy", "same-origin");
    http_answer_header (answer, "Referrer-Policy", "no-referrer");
    if (request->malformed) {
        console_refuse (&call, 400, DT_INVALID, "%s", request->malformed);
    } else if (why) {
        console_refuse (&call, 403, DT_DENIED, "%s", why);
    } else if (page && !*request->target) {
        s_lead_to_page (&call, options->prefix);
    } else if (page) {
        s_answer_page (&call);
    } else {
        http_answer_header (answer, "Cache-Control", "no-store");
        http_answer_header (answer, "Content-Security-Policy", "default-src 'none'; sandbox");
        s_answer_route (&call);
    }
    json_decref (call.error_fields);
    dt_buffer_deinit (&call.path);
    dt_buffer_deinit (&match);
    dt_buffer_deinit (&none_match);
}

static void s_free (console_t *self)
{
    console_clients_destroy (&self->clients);
    http_tls_destroy (&self->tls);
    sem_destroy (&self->turns);
    sem_destroy (&self->stale_turns);
    pthread_mutex_destroy (&self->encoding);
    pthread_mutex_destroy (&self->seen.lock);
    dt_buffer_deinit (&self->seen.text);
    pthread_mutex_destroy (&self->overview.lock);
    dt_buffer_deinit (&self->overview.text);
    free (self);
}

int console_start (console_t **self_p, const console_options_t *options, const dt_env_t *env)
{
    console_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->clients = console_clients_new (options, env);
    sem_init (&self->turns, 0, CONSOLE_TURNS);
    sem_init (&self->stale_turns, 0, STALE_TURNS);
    pthread_mutex_init (&self->encoding, NULL);
    pthread_mutex_init (&self->seen.lock, NULL);
    pthread_mutex_init (&self->overview.lock, NULL);
    char why[HTTP_TLS_WHY_BYTES];
    int rc = *options->tls.certificate ? http_tls_new (&self->tls, &options->tls, env, why) : 0;
    if (rc != 0) {
        dt_log_error (env, "http", "%s", why);
        s_free (self);
        return rc;
    }
    rc = http_server_start (
        &self->server,
        &(http_options_t){.what = "console",
                          .endpoint = options->endpoint,
                          .patient = true,
                          .connections_max = CONNECTIONS_BESIDE_WATCHES + options->watches_max,
                          .silence_s = SILENCE_S,
                          .head_bytes_max = HEAD_BYTES_MAX,
                          .body_bytes_max = BODY_BYTES_MAX,
                          .handler = s_answer,
                          .argument = self,
                          .tls = self->tls},
        env);
    if (rc != 0) {
        s_free (self);
        return rc;
    }
    dt_log_info (env, "http", "console at %s://%s%s/", self->tls ? "https" : "http",
                 http_server_address (self->server), options->prefix);
    *self_p = self;
    return 0;
}

void console_set_cluster_keys (console_t *self, const curve_keyring_t *keys)
{
    console_clients_set_keys (self->clients, keys);
}

void console_stop (console_t **self_p)
{
    console_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        http_server_stop (&self->server);
        s_free (self);
    }
}
