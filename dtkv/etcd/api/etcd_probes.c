// The pages /health, /livez and /readyz. They describe what a client of this gateway would get, so they
// pass as long as any node can serve the gateway and its guard can admit users. They need no permission.
// But a gateway whose own node is cut off has no leader, like a member of etcd in that situation.

#include "dtkv/etcd/api/etcd_methods.h"

#include <string.h>

#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/auth/etcd_guard.h"
#include "dtkv/etcd/rpc/etcd_query.h"
#include "dtkv/etcd/store/etcd_monitor.h"

enum {
    READ_MS = 2500,
    LEADERLESS_MS = 500, // for a linearizable read, if the last one has failed
};

typedef struct {
    etcd_unary_t unary;
    etcd_monitor_t *monitor;
    bool is_health; // The page is /health.
    bool is_livez;  // The page is /livez or below it.
    bool is_verbose;
    bool wanted[ETCD_CHECKS];
    const char *failures[ETCD_CHECKS]; // static texts; NULL if the check has passed
    bool minds_space;                  // NOSPACE fails /health.
    bool no_space;                     // It does so now.
    int pending;                       // steps that have not finished
} s_probe_t;

static void s_count (etcd_probe_count_t *count, bool passed)
{
    count->passed += passed;
    count->failed += !passed;
    count->passed_last = passed;
}

static void s_show_health (const s_probe_t *self, etcd_call_t *call)
{
    const char *serializable = self->failures[ETCD_CHECK_SERIALIZABLE_READ];
    const char *linearizable = self->failures[ETCD_CHECK_LINEARIZABLE_READ];
    const char *range = serializable ? serializable : linearizable;
    const char *reason = self->no_space                                           ? "ALARM NOSPACE"
                         : self->failures[ETCD_CHECK_DATA_CORRUPTION]             ? "ALARM CORRUPT"
                         : linearizable == etcd_error_text (ETCD_ERROR_NO_LEADER) ? "RAFT NO LEADER"
                                                                                  : NULL;
    const char *auth = self->failures[ETCD_CHECK_AUTH];
    const char *detail = "";
    if (!reason && (range || auth)) {
        reason = range ? "RANGE ERROR:" : "AUTH ERROR:";
        detail = range ? range : auth;
    }
    const bool passes = !reason;
    dt_buffer_t body = {0};
    dt_buffer_printf (&body, "{\"health\":\"%s\",\"reason\":\"%s%s\"}", passes ? "true" : "false",
                      reason ? reason : "", detail);
    s_count (&call->link->service->probes.health, passes);
    etcd_call_show (call, passes ? 200 : 503, ETCD_PAGE_JSON, &body);
    dt_buffer_deinit (&body);
}

static void s_show_checks (const s_probe_t *self, etcd_call_t *call)
{
    dt_buffer_t body = {0};
    bool passes = true;
    for (int check = 0; check < ETCD_CHECKS; check++) {
        const char *failure = self->failures[check];
        if (self->wanted[check]) {
            dt_buffer_printf (&body, "[%c]%s %s%s\n", failure ? '-' : '+', etcd_check_names[check],
                              failure ? "failed: " : "ok", failure ? failure : "");
            s_count (&call->link->service->probes.checks[self->is_livez][check], !failure);
            passes = passes && !failure;
        }
    }
    if (passes && !self->is_verbose) {
        dt_buffer_clear (&body);
    }
    dt_buffer_printf (&body, "%s\n", passes ? "ok" : "");
    etcd_call_show (call, passes ? 200 : 503, ETCD_PAGE_TEXT, &body);
    dt_buffer_deinit (&body);
}

static void s_finish_step (s_probe_t *self)
{
    if (--self->pending > 0) {
        return;
    }
    if (self->unary.call && self->wanted[ETCD_CHECK_AUTH]) {
        self->failures[ETCD_CHECK_AUTH] =
            etcd_users_cache_obstacle (etcd_guard_cache (etcd_guard_of (self->unary.call)));
    }
    if (self->unary.call) {
        (self->is_health ? s_show_health : s_show_checks) (self, self->unary.call);
    }
    free (self);
}

static void s_on_serializable (void *user, const dt_result_t *result)
{
    s_probe_t *self = user;
    if (!etcd_monitor_was_served (result)) {
        self->failures[ETCD_CHECK_SERIALIZABLE_READ] =
            etcd_error_text (etcd_error_of (result->code));
    }
    s_finish_step (self);
}

static void s_on_linearizable (void *user, const dt_result_t *result)
{
    s_probe_t *self = user;
    if (!etcd_monitor_was_served (result)) {
        const etcd_error_t error = etcd_error_of (result->code);
        self->failures[ETCD_CHECK_LINEARIZABLE_READ] =
            etcd_error_text (error == ETCD_ERROR_TIMEOUT ? ETCD_ERROR_NO_LEADER : error);
    }
    s_finish_step (self);
}

static void s_on_surveyed (void *user)
{
    s_probe_t *self = user;
    const etcd_findings_t *findings = etcd_survey_findings (etcd_monitor_survey (self->monitor));
    self->no_space = self->minds_space && findings->no_space;
    if (self->wanted[ETCD_CHECK_LINEARIZABLE_READ] && etcd_monitor_is_cut_off (self->monitor)) {
        self->failures[ETCD_CHECK_LINEARIZABLE_READ] = etcd_error_text (ETCD_ERROR_NO_LEADER);
    }
    if (self->wanted[ETCD_CHECK_DATA_CORRUPTION] && findings->corrupt) {
        self->failures[ETCD_CHECK_DATA_CORRUPTION] = "alarm activated: CORRUPT";
    }
    s_finish_step (self);
}

static void s_run (s_probe_t *self)
{
    self->monitor = etcd_store_monitor (self->unary.store);
    self->pending = 1;
    if (self->wanted[ETCD_CHECK_SERIALIZABLE_READ]) {
        dt_call_options_t options = {.timeout_ms = READ_MS, .read_mode = DT_READ_STALE};
        // A node that is behind does not fail /livez, because restarting the gateway would not help.
        if (!self->is_livez) {
            (void) etcd_store_serializable (self->unary.store, &options);
        }
        self->pending++;
        etcd_monitor_read (self->monitor, &options, s_on_serializable, self);
    }
    if (self->wanted[ETCD_CHECK_LINEARIZABLE_READ]) {
        const bool has_leader = etcd_monitor_state (self->monitor)->has_leader;
        const dt_call_options_t options = {.timeout_ms = has_leader ? READ_MS : LEADERLESS_MS};
        self->pending++;
        etcd_monitor_read (self->monitor, &options, s_on_linearizable, self);
    }
    if (self->wanted[ETCD_CHECK_NON_LEARNER] && etcd_monitor_state (self->monitor)->is_learner) {
        self->failures[ETCD_CHECK_NON_LEARNER] = "not supported for learner";
    }
    if (self->minds_space || self->wanted[ETCD_CHECK_DATA_CORRUPTION] ||
        self->wanted[ETCD_CHECK_LINEARIZABLE_READ]) {
        self->pending++;
        etcd_survey_refresh_quickly (etcd_monitor_survey (self->monitor), s_on_surveyed, self);
    }
    s_finish_step (self);
}

static void s_health (etcd_call_t *call, const char *query)
{
    s_probe_t *self = etcd_unary_begin_page (call, sizeof *self);
    const bool serializable = etcd_query_has (query, "serializable", "true");
    self->is_health = true;
    self->minds_space = !etcd_query_has (query, "exclude", "NOSPACE");
    self->wanted[ETCD_CHECK_DATA_CORRUPTION] = !etcd_query_has (query, "exclude", "CORRUPT");
    self->wanted[ETCD_CHECK_AUTH] = !etcd_query_has (query, "exclude", "AUTH");
    self->wanted[ETCD_CHECK_SERIALIZABLE_READ] = serializable;
    self->wanted[ETCD_CHECK_LINEARIZABLE_READ] = !serializable;
    s_run (self);
}

static void s_checks (etcd_call_t *call, const char *query)
{
    s_probe_t *self = etcd_unary_begin_page (call, sizeof *self);
    const char *path = etcd_call_method (call)->path;
    const char *only = strchr (path + 1, '/');
    self->is_livez = strncmp (path, "/livez", strlen ("/livez")) == 0;
    self->is_verbose = etcd_query_has (query, "verbose", NULL);
    for (int check = 0; check < ETCD_CHECKS; check++) {
        const char *name = etcd_check_names[check];
        self->wanted[check] = only ? strcmp (only + 1, name) == 0
                                   : (!self->is_livez || check == ETCD_CHECK_SERIALIZABLE_READ) &&
                                         !etcd_query_has (query, "exclude", name);
    }
    s_run (self);
}

#define S_PAGE(name, function) {.path = (name), .on_page = (function), .on_gone = etcd_unary_gone}

const etcd_method_t etcd_probe_methods[] = {
    S_PAGE ("/health", s_health),
    S_PAGE ("/livez", s_checks),
    S_PAGE ("/livez/serializable_read", s_checks),
    S_PAGE ("/readyz", s_checks),
    S_PAGE ("/readyz/data_corruption", s_checks),
    S_PAGE ("/readyz/serializable_read", s_checks),
    S_PAGE ("/readyz/linearizable_read", s_checks),
    S_PAGE ("/readyz/non_learner", s_checks),
    S_PAGE ("/readyz/auth", s_checks),
    {0},
};
