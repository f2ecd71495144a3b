#include "dtkv/server/dtd/dtd_report.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/engine/node_metrics.h"
#include "raft/engine/node_metrics_names.h"
#include "transport/protocol/msgpack_writer.h"

enum { SECTIONS = 3 };

struct dtd_report {
    const dtd_config_t *config;
    dtd_settings_t *settings;
    node_t *node;
    dtd_log_t *log;
    dtd_past_t *past;
    const dt_env_t *env;
    int64_t start_ms;  // wall clock
    bool begun;        // there is a thread to be joined
    atomic_bool works; // it is not done yet
    pthread_t thread;
};

static void s_add (dt_buffer_t *body, const char *name, dt_buffer_t *text)
{
    msgpack_write_array (body, 2);
    msgpack_write_text (body, name);
    msgpack_write_bin (body, text->data, (uint32_t) text->bytes);
    dt_buffer_clear (text);
}

static void *s_make (void *argument)
{
    dtd_report_t *self = argument;
    net_report_made_t made = {.made_ns = self->env->now_ns (self->env)};
    dt_buffer_t text = {0};
    metrics_text_t *metrics = dt_zalloc (1, sizeof *metrics);
    metrics->prefix = "dongting_";
    metrics->help = metrics_help;
    const metrics_process_t process = {&self->config->node, self->node, self->start_ms};
    msgpack_write_array (&made.body, SECTIONS);
    dtd_settings_write (self->settings, &text);
    s_add (&made.body, "settings", &text);
    metrics_add_process (metrics, &process);
    metrics_add (metrics, "log_lines_lost_total", (double) dtd_log_lost (self->log));
    metrics_text_write (metrics, &text);
    dt_buffer_printf (&text, "# time_ms %lld\n", (long long) self->env->wall_ms (self->env));
    dtd_past_write (self->past, &text);
    s_add (&made.body, "metrics", &text);
    dtd_log_tail (self->log, &text);
    s_add (&made.body, "log", &text);
    net_report_give (node_reports (self->node), &made);
    free (metrics);
    dt_buffer_deinit (&text);
    atomic_store (&self->works, false);
    return NULL;
}

dtd_report_t *dtd_report_new (const dtd_config_t *config, dtd_settings_t *settings, node_t *node,
                              dtd_log_t *log, dtd_past_t *past, const dt_env_t *env)
{
    dtd_report_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->settings = settings;
    self->node = node;
    self->log = log;
    self->past = past;
    self->env = env;
    self->start_ms = env->wall_ms (env);
    return self;
}

static void s_join (dtd_report_t *self)
{
    if (self->begun) {
        pthread_join (self->thread, NULL);
        self->begun = false;
    }
}

void dtd_report_watch (dtd_report_t *self)
{
    if (atomic_load (&self->works) || !net_report_is_wanted (node_reports (self->node))) {
        return;
    }
    s_join (self);
    atomic_store (&self->works, true);
    self->begun = pthread_create (&self->thread, NULL, s_make, self) == 0;
    if (!self->begun) {
        atomic_store (&self->works, false);
    }
}

void dtd_report_destroy (dtd_report_t **self_p)
{
    dtd_report_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        s_join (self);
        free (self);
    }
}
