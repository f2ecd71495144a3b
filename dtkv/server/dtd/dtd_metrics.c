#include "dtkv/server/dtd/dtd_metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/server/dtd/dtd_http.h"
#include "raft/engine/node_metrics_names.h"
#include "dtkv/server/dtd/dtd_metrics_parts.h"
#include "dtkv/server/dtd/dtd_reach.h"
#include "transport/http/http_metrics.h"
#include "dtkv/server/store/node_tree.h"

enum {
    ANSWER_MS = 1000, // of the node to one question; less than before the client asks another node
    PAGE_NS = 4000000000,
};

struct dtd_metrics {
    metrics_process_t process;
    const dtd_log_t *log;
    dtd_backup_t *backup; // NULL if the node takes no scheduled backups.
    const dt_env_t *env;
    char service[DTD_REACH_BYTES]; // of the node
    dt_client_t *client;           // NULL: it has not answered yet
    dtd_http_t *http;
    // Of the page being written.
    metrics_text_t text;
    dt_buffer_t complaints; // why the node is not ready, a line for each
};

static bool s_connect (dtd_metrics_t *self)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = self->service;
    options.name = "metrics";
    options.timeout_ms = options.connect_timeout_ms = ANSWER_MS;
    return self->client || dt_client_open (&self->client, &options, NULL, 0) == DT_SUCCESS;
}

static const char *s_ask (void *client, uint32_t operation, uint32_t group_id, dt_buffer_t *body)
{
    const dt_call_options_t options = {.group = group_id};
    dt_result_t *result = NULL;
    const int code = operation == DT_OPERATION_STATUS
            ? dt_client_status (client, &options, &result)
            : dt_client_admin (client, (dt_admin_t) operation, (dt_bytes_t){0}, &options, &result);
    if (dt_code_is_success (code)) {
        dt_buffer_append (body, result->body.data, result->body.bytes);
    }
    dt_result_free (&result);
    return dt_code_is_success (code) ? NULL : dt_code_text (code);
}

// --- pages ---------------------------------------------------------------------------------------

// A rolling restart must not move on while a node that has rejoined still waits for its replicas.
// Neither may it if the node has come back with a disk from before it rejoined.
static void s_check_rejoin (dtd_metrics_t *self)
{
    const cluster_summary_t summary = node_cluster_summary (self->process.node);
    if (summary.rejoin_wait) {
        dt_buffer_printf (&self->complaints, "node: %s\n", summary.rejoin_wait);
    } else if (summary.is_removed && self->process.config->rejoin) {
        dt_buffer_printf (&self->complaints, "node: this node was removed from the cluster\n");
    }
}

// Ask the node for everything. Topics come last, so that they cannot make a group late.
static void s_gather (dtd_metrics_t *self, uint32_t topic_series_max)
{
    int64_t deadline_ns = self->env->now_ns (self->env) + PAGE_NS;
    dt_buffer_clear (&self->complaints);
    s_check_rejoin (self);
    if (node_needs_first_rules (self->process.node)) {
        dt_buffer_printf (&self->complaints, "node: the cluster has no access rules yet\n");
    }
    metrics_add_process (&self->text, &self->process);
    metrics_add (&self->text, "log_lines_lost_total", (double) dtd_log_lost (self->log));
    bool up = s_connect (self);
    metrics_add (&self->text, "up", up);
    metrics_cluster_t cluster = {self->process.config, self->process.node, self->backup, {0}};
    if (up) {
        dt_buffer_t topic_groups = {0};
        const metrics_groups_t groups = {
            s_ask,        self->client,      self->env,
            deadline_ns,  &self->complaints, self->process.config->groups_count > 0,
            &topic_groups};
        cluster.hosted = metrics_add_groups (&self->text, &groups);
        if (topic_series_max > 0) {
            const bool is_complete = metrics_add_topics (&self->text, &groups, topic_series_max);
            metrics_add (&self->text, "topic_series_complete", is_complete && cluster.hosted.is_listed && cluster.hosted.silent == 0);
        }
        dt_buffer_deinit (&topic_groups);
    } else {
        dt_buffer_printf (&self->complaints, "node: the node does not answer its clients\n");
    }
    metrics_add_cluster (&self->text, &cluster);
    metrics_add (&self->text, "ready", self->complaints.bytes == 0);
}

static int s_say_ready (dtd_metrics_t *self, dt_buffer_t *body)
{
    dt_buffer_t unused = {0};
    s_gather (self, 0);
    metrics_text_write (&self->text, &unused);
    dt_buffer_deinit (&unused);
    if (self->complaints.bytes > 0) {
        dt_buffer_append (body, self->complaints.data, self->complaints.bytes);
        return 503;
    }
    dt_buffer_printf (body, "ok\n");
    return 200;
}

static int s_say_alive (dtd_metrics_t *self, dt_buffer_t *body)
{
    bool alive = s_connect (self) && dt_code_is_success (dt_client_ping (self->client, NULL, NULL));
    dt_buffer_printf (body, alive ? "ok\n" : "the node does not answer its clients\n");
    return alive ? 200 : 503;
}

static int s_page (void *argument, const char *path, dt_buffer_t *body)
{
    dtd_metrics_t *self = argument;
    if (strcmp (path, "/metrics") == 0) {
        s_gather (self, self->process.config->metrics_topic_series);
        metrics_text_write (&self->text, body);
        return 200;
    }
    if (strcmp (path, "/readyz") == 0 || strcmp (path, "/health") == 0) {
        return s_say_ready (self, body);
    }
    if (strcmp (path, "/livez") == 0) {
        return s_say_alive (self, body);
    }
    dt_buffer_printf (body, "not found; use /metrics, /livez or /readyz\n");
    return 404;
}

int dtd_metrics_start (dtd_metrics_t **self_p, const node_config_t *config, const node_t *node,
                       const dtd_log_t *log, dtd_backup_t *backup, int64_t start_ms,
                       const dt_env_t *env)
{
    dtd_metrics_t *self = dt_zalloc (1, sizeof *self);
    self->process = (metrics_process_t){config, node, start_ms};
    self->log = log;
    self->backup = backup;
    self->env = env;
    self->text.prefix = "dongting_";
    self->text.help = metrics_help;
    // As clients do, where that takes no key: it is they who must be served.
    dtd_reach (*config->cluster_key ? node_admin_socket (node) : node_endpoint (node),
               self->service);
    int rc = dtd_http_start (&self->http, config->metrics, s_page, self, env);
    if (rc != 0) {
        free (self);
        return rc;
    }
    *self_p = self;
    return 0;
}

void dtd_metrics_stop (dtd_metrics_t **self_p)
{
    dtd_metrics_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dtd_http_stop (&self->http);
        dt_client_close (&self->client);
        dt_buffer_deinit (&self->complaints);
        free (self);
    }
}
