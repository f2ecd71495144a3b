#include "dtkv/dtd/dtd_http.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "transport/http/http_server.h"

enum {
    CONNECTIONS_MAX = 32,
    HEAD_BYTES_MAX = 32 * 1024, // with the cookies that a browser has for this machine
    SILENCE_S = 5,
};

struct dtd_http {
    dtd_http_page_fn *page;
    void *argument;
    http_server_t *server;
};

static void s_answer (void *argument, const http_request_t *request, http_answer_t *answer)
{
    dtd_http_t *self = argument;
    answer->type = "text/plain; version=0.0.4; charset=utf-8";
    http_answer_header (answer, "Connection", "close"); // released: scripts read to the end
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

int dtd_http_start (dtd_http_t **self_p, const char *endpoint, dtd_http_page_fn *page,
                    void *argument, const dt_env_t *env)
{
    dtd_http_t *self = dt_zalloc (1, sizeof *self);
    self->page = page;
    self->argument = argument;
    int rc = http_server_start (&self->server,
                                &(http_options_t){.what = "metrics",
                                                  .endpoint = endpoint,
                                                  .connections_max = CONNECTIONS_MAX,
                                                  .silence_s = SILENCE_S,
                                                  .head_bytes_max = HEAD_BYTES_MAX,
                                                  .handler = s_answer,
                                                  .argument = self},
                                env);
    if (rc != 0) {
        free (self);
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
        http_server_stop (&self->server);
        free (self);
    }
}
