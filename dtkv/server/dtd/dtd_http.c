#include "dtkv/server/dtd/dtd_http.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "transport/http/http_server.h"

enum {
    CONNECTIONS_MAX = 32,
    HEAD_BYTES_MAX = 32 * 1024, // with the cookies that a browser has for this machine
    ANSWERS_BYTES_MAX = 64 * 1024 * 1024,
    SILENCE_S = 5,
};

struct dtd_http {
    dtd_http_page_fn *page;
    void *argument;
    client_accounts_t *accounts; // of this port alone
    http_server_t *server;
};

static void s_answer (dtd_http_t *self, const http_request_t *request, http_answer_t *answer)
{
    answer->type = "text/plain; version=0.0.4; charset=utf-8";
    answer->closes = true; // released: scripts read to the end
    if (strcmp (request->method, "GET") != 0 && strcmp (request->method, "HEAD") != 0) {
        answer->status = 405;
        http_answer_header (answer, "Allow", "GET, HEAD");
        dt_buffer_printf (&answer->body, "Method Not Allowed\n");
        return;
    }
    char *path = dt_strdup (request->target);
    for (size_t bytes = strlen (path); bytes > 1 && path[bytes - 1] == '/'; bytes--) {
        path[bytes - 1] = 0;
    }
    answer->status = self->page (self->argument, path, &answer->body);
    free (path);
}

static void s_on_request (void *argument, http_request_t *request)
{
    http_answer_t answer = {0};
    (void) http_request_admit (request, false); // if not, it is answered as a stranger
    s_answer (argument, request, &answer);
    http_request_answer (request, &answer);
}

int dtd_http_start (dtd_http_t **self_p, const char *endpoint, dtd_http_page_fn *page,
                    void *argument, const dt_env_t *env)
{
    dtd_http_t *self = dt_zalloc (1, sizeof *self);
    self->page = page;
    self->argument = argument;
    self->accounts = client_accounts_new ((const uint64_t[PROTOCOL_POOLS_OF_PORTS]){
        [PROTOCOL_POOL_HTTP_CONNECTIONS] = CONNECTIONS_MAX,
        [PROTOCOL_POOL_HTTP_ANSWER_BYTES] = ANSWERS_BYTES_MAX});
    int rc = http_server_new (&self->server,
                              &(http_options_t){.what = "metrics",
                                                .accounts = self->accounts,
                                                .strangers_min = CONNECTIONS_MAX,
                                                .silence_s = SILENCE_S,
                                                .head_bytes_max = HEAD_BYTES_MAX,
                                                .handler = s_on_request,
                                                .argument = self},
                              env);
    if (rc != 0) {
        client_accounts_destroy (&self->accounts);
        free (self);
        return rc;
    }
    http_loop_start (http_server_loop (self->server));
    rc = http_server_listen (self->server, endpoint, NULL);
    if (rc != 0) {
        dtd_http_stop (&self);
        return rc;
    }
    dt_log_info (env, "http", "metrics at http://%s/metrics", http_server_address (self->server));
    *self_p = self;
    return 0;
}

void dtd_http_stop (dtd_http_t **self_p)
{
    dtd_http_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        http_server_stop (self->server);
        http_server_destroy (&self->server);
        client_accounts_destroy (&self->accounts);
        free (self);
    }
}
