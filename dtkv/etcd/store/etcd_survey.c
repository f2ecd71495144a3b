#include "dtkv/etcd/store/etcd_survey.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_monitor.h"

static const char s_part[] = "gateway"; // in log lines

enum {
    ANSWER_MS = 2000,
    DENIED_MS = 60000, // until a request that was denied is tried again
};

typedef struct {
    tcp_loop_function_t done;
    void *user;
} s_waiter_t;

// The root directory, or one above it. Each may have a quota.
typedef struct {
    etcd_survey_t *survey;
    size_t path_bytes; // of the root's path
    int64_t next_ms;   // It is not asked for before this time.
} s_level_t;

struct etcd_survey {
    etcd_monitor_t *monitor;
    etcd_store_t *store;
    const dt_env_t *env;
    etcd_findings_t findings;
    etcd_space_t space;
    s_level_t *levels; // owned
    size_t levels_count;
    uint64_t term;          // the last one that had a leader
    int64_t status_next_ms; // The status is not asked for before this time.
    dt_buffer_t waiting;    // s_waiter_t, for the next round
    bool is_wanted;         // Another round is needed.
    // The round that is running.
    size_t pending;     // requests; 0 if no round is running
    dt_buffer_t served; // s_waiter_t
    etcd_usage_t usage;
    bool is_current; // It reads linearizably, and began after the last refusal.
    bool has_failed; // `usage` is incomplete.
};

static int64_t s_now_ms (const etcd_survey_t *self)
{
    return tcp_loop_now_ms (etcd_store_loop (self->store));
}

// `refusal` is the result that has raised the alarm, or NULL.
static void s_update_alarms (etcd_survey_t *self, const dt_result_t *refusal)
{
    etcd_findings_t *findings = &self->findings;
    const bool no_space = etcd_space_is_alarmed (&self->space) || findings->node.disk_full;
    if (no_space && !findings->no_space && refusal) {
        dt_log_warn (self->env, s_part, "alarm NOSPACE: the cluster has refused a write: %s",
                     etcd_reason (refusal->code, refusal->message).text);
    } else if (no_space && !findings->no_space && findings->node.disk_full) {
        dt_log_warn (self->env, s_part, "alarm NOSPACE: the disk of node %" PRIu32 " is full",
                     findings->node_id);
    } else if (no_space && !findings->no_space) {
        dt_log_warn (
            self->env, s_part,
            "alarm NOSPACE: a quota is full or nearly full; delete keys, or raise the quota (see "
            "dtctl quota show)");
    } else if (!no_space && findings->no_space) {
        dt_log_info (self->env, s_part, "the alarm NOSPACE has ended");
    }
    findings->no_space = no_space;
    findings->corrupt = findings->node.diverged;
    findings->usage = self->space.usage;
}

static void s_begin (etcd_survey_t *self);

static void s_finish_request (etcd_survey_t *self)
{
    if (self->pending > 1) {
        self->pending--;
        return;
    }
    if (!self->has_failed) {
        etcd_space_note_usage (&self->space, &self->usage, self->is_current);
    }
    etcd_space_expire (&self->space, s_now_ms (self));
    s_update_alarms (self, NULL);
    const s_waiter_t *waiters = (const s_waiter_t *) self->served.data;
    for (size_t i = 0; i < self->served.bytes / sizeof *waiters; i++) {
        waiters[i].done (waiters[i].user);
    }
    dt_buffer_deinit (&self->served);
    self->pending = 0;
    if (self->is_wanted) {
        s_begin (self);
    }
}

static void s_on_quota (void *user, const dt_result_t *result)
{
    s_level_t *level = user;
    etcd_survey_t *self = level->survey;
    if (result->code == DT_DENIED) {
        level->next_ms = s_now_ms (self) + DENIED_MS;
        self->usage.is_partial = true;
    } else if (dt_code_is_success (result->code)) {
        admin_page_t page;
        admin_quota_t quota;
        admin_page_open (&page, result);
        // The first quota is at the path that was asked for, or below it.
        if (admin_page_next_quota (&page, &quota) && quota.path.bytes == level->path_bytes) {
            etcd_usage_add (&self->usage, &quota);
        }
    } else {
        self->has_failed = true;
    }
    s_finish_request (self);
}

static void s_ask_quotas (etcd_survey_t *self)
{
    const dt_call_options_t options = {.timeout_ms = ANSWER_MS,
                                       .read_mode =
                                           self->is_current ? DT_READ_LINEARIZABLE : DT_READ_STALE};
    for (size_t i = 0; i < self->levels_count; i++) {
        s_level_t *level = &self->levels[i];
        if (s_now_ms (self) >= level->next_ms) {
            dt_buffer_t body = {0};
            admin_page_ask_quotas (
                &body, dt_bytes (etcd_store_root (self->store).data, level->path_bytes), 1, NULL);
            self->pending++;
            ETCD_STORE_ASK (self->store, s_on_quota, level, dt_client_admin_async,
                            DT_ADMIN_QUOTA_LIST, dt_bytes (body.data, body.bytes), &options);
            dt_buffer_deinit (&body);
        } else {
            self->usage.is_partial = true;
        }
    }
}

static void s_on_status (void *user, const dt_result_t *result)
{
    etcd_survey_t *self = user;
    etcd_findings_t *findings = &self->findings;
    findings->code = result->code;
    findings->node = (admin_node_t){0};
    if (result->code == DT_DENIED) {
        self->status_next_ms = s_now_ms (self) + DENIED_MS;
    }
    if (result->code == DT_SUCCESS && etcd_store_client (self->store)) {
        admin_node_read (&findings->node, result);
        findings->node_id = result->node_id;
        findings->last_index = etcd_store_status_number (result, "last_index");
        findings->bytes = etcd_store_status_number (result, "bytes");
        findings->quotas = etcd_store_status_number (result, "quotas");
        if (findings->node.leader != 0 && findings->node.term > self->term) {
            self->term = findings->node.term;
            findings->leader_changes++;
        }
        etcd_usage_init (&self->usage, etcd_store_status_number (result, "quota_use_percent"));
        self->has_failed = false;
        self->is_current = self->space.needs_baseline && findings->node.leader != 0;
        if (findings->quotas > 0) {
            s_ask_quotas (self);
        }
    }
    s_finish_request (self);
}

static void s_begin (etcd_survey_t *self)
{
    self->served = self->waiting;
    self->waiting = (dt_buffer_t){0};
    self->is_wanted = false;
    self->has_failed = true;
    self->pending = 1;
    if (s_now_ms (self) < self->status_next_ms || !etcd_store_client (self->store)) {
        s_finish_request (self);
        return;
    }
    etcd_monitor_ask_status (self->monitor, self->store, ANSWER_MS, s_on_status, self);
}

void etcd_survey_refresh (etcd_survey_t *self, tcp_loop_function_t done, void *user)
{
    if (done) {
        const s_waiter_t waiter = {done, user};
        dt_buffer_append (&self->waiting, &waiter, sizeof waiter);
    }
    self->is_wanted = true;
    if (self->pending == 0) {
        s_begin (self);
    }
}

void etcd_survey_refresh_quickly (etcd_survey_t *self, tcp_loop_function_t done, void *user)
{
    if (self->findings.code == DT_TIMEOUT) {
        done (user);
    } else {
        etcd_survey_refresh (self, done, user);
    }
}

void etcd_survey_note_failure (etcd_survey_t *self, const dt_result_t *result)
{
    if (etcd_space_note_failure (&self->space, result->code, s_now_ms (self))) {
        self->is_current = false;
        s_update_alarms (self, result);
        etcd_survey_refresh (self, NULL, NULL);
    }
}

void etcd_survey_disarm (etcd_survey_t *self)
{
    etcd_space_disarm (&self->space);
    s_update_alarms (self, NULL);
}

const etcd_findings_t *etcd_survey_findings (const etcd_survey_t *self)
{
    return &self->findings;
}

etcd_survey_t *etcd_survey_new (etcd_monitor_t *monitor, etcd_store_t *store, const dt_env_t *env)
{
    etcd_survey_t *self = dt_zalloc (1, sizeof *self);
    self->monitor = monitor;
    self->store = store;
    self->env = env;
    self->findings.code = DT_NOT_READY;
    const dt_bytes_t root = etcd_store_root (store);
    self->levels = dt_zalloc (root.bytes + 1, sizeof *self->levels);
    for (size_t at = 0; at <= root.bytes; at++) {
        if (at == 0 || at == root.bytes || ((const char *) root.data)[at] == '.') {
            self->levels[self->levels_count++] = (s_level_t){.survey = self, .path_bytes = at};
        }
    }
    return self;
}

void etcd_survey_destroy (etcd_survey_t **self_p)
{
    etcd_survey_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        free (self->levels);
        free (self);
    }
}
