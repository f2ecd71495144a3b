#include "dtkv/etcd/store/etcd_compactor.h"

#include <inttypes.h>

#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/dt_client_past.h"

enum {
    S_TICK_MS = 500,
    S_RECENT_MS = 60000, // Kubernetes compacts at the revision of five minutes ago.
    S_LOG_MS = 600000,   // Between two warnings of one kind.
};

static const char s_part[] = "dtetcd";

static int64_t s_now_ms (const etcd_compactor_t *self)
{
    return tcp_loop_now_ms (etcd_store_loop (self->store));
}

static bool s_may_log (const etcd_compactor_t *self, int64_t *log_ms)
{
    const bool is_due = s_now_ms (self) >= *log_ms;
    *log_ms = is_due ? s_now_ms (self) + S_LOG_MS : *log_ms;
    return is_due;
}

static void s_warn (etcd_compactor_t *self, const char *why)
{
    if (s_may_log (self, &self->failure_log_ms)) {
        dt_log_warn (self->env, s_part, "automatic compaction failed, and will be tried again: %s",
                     why);
    }
}

// DT_COMPACTED means that there is nothing to discard.
static void s_end_round (etcd_compactor_t *self, int code)
{
    self->is_busy = false;
    if (code == DT_DENIED) {
        s_warn (self, "the gateway's key needs the permission `operate`, and `read` on its root");
    } else if (code != DT_SUCCESS && code != DT_COMPACTED) {
        s_warn (self, dt_code_text (code));
    }
}

static void s_on_forgotten (void *user, const dt_result_t *result)
{
    etcd_compactor_t *self = user;
    if (!self->store) {
        return;
    }
    if (result->code == DT_SUCCESS) {
        dt_log_debug (self->env, s_part, "compacted the history at revision %" PRIu64,
                      self->target);
    }
    if (result->code == DT_SUCCESS || result->code == DT_COMPACTED) {
        self->compacted = self->target;
    }
    s_end_round (self, result->code);
}

static void s_compact (etcd_compactor_t *self, uint64_t revision)
{
    // The revisions of another group mean nothing in the gateway's group, which would be compacted.
    if (etcd_store_other_group (self->store) != 0) {
        s_warn (self,
                "the gateway's directory has been in another group since the gateway started");
        self->is_busy = false;
    } else if (revision > self->compacted) {
        self->target = revision;
        ETCD_STORE_ASK (self->store, s_on_forgotten, self, client_compact_async, revision, NULL);
    } else {
        self->is_busy = false;
    }
}

static void s_seek (etcd_compactor_t *self);

static void s_on_sought (void *user, const dt_result_t *result)
{
    etcd_compactor_t *self = user;
    if (!self->store) {
        return;
    }
    if (!client_seek_advance (&self->seek, result)) {
        s_end_round (self, result->code == DT_SUCCESS ? DT_MALFORMED : result->code);
    } else if (self->seek.is_found) {
        s_compact (self, self->seek.index);
    } else {
        s_seek (self);
    }
}

static void s_seek (etcd_compactor_t *self)
{
    ETCD_STORE_ASK (self->store, s_on_sought, self, client_seek_async,
                    etcd_store_root (self->store), &self->seek, NULL);
}

// The gateway's own samples need no wall clock, and also date removals. The times in the history are
// used only until the gateway has run for a whole retention.
static void s_begin_round (etcd_compactor_t *self)
{
    const etcd_retention_t *retention = &self->retention;
    const uint64_t past = etcd_timeline_past (&self->retained, s_now_ms (self));
    const int64_t time_ms = (int64_t) self->env->wall_ms (self->env) - retention->age_ms;
    self->is_busy = true;
    if (retention->changes > 0) {
        self->seek = (client_seek_t){.writes = retention->changes};
        s_seek (self);
    } else if (past == 0 && time_ms > 0) {
        self->seek = (client_seek_t){.time_ms = (uint64_t) time_ms};
        s_seek (self);
    } else {
        s_compact (self, past);
    }
}

// The monitor's reads keep the revision current, so taking a sample sends nothing.
static void s_tick (void *user)
{
    etcd_compactor_t *self = user;
    const int64_t now_ms = s_now_ms (self);
    const uint64_t revision = etcd_head_revision (etcd_store_head (self->store), 0);
    etcd_timeline_note (&self->retained, now_ms, revision);
    etcd_timeline_note (&self->recent, now_ms, revision);
    const bool is_on = self->retention.age_ms > 0 || self->retention.changes > 0;
    if (is_on && revision > self->compacted && !self->is_busy && now_ms >= self->round_ms) {
        self->round_ms = now_ms + etcd_retention_interval_ms (&self->retention);
        s_begin_round (self);
    }
    tcp_timer_start (etcd_store_loop (self->store), &self->timer, S_TICK_MS, s_tick, self);
}

void etcd_compactor_start (etcd_compactor_t *self, etcd_store_t *store,
                           const etcd_retention_t *retention, const dt_env_t *env)
{
    *self = (etcd_compactor_t){.store = store,
                               .env = env,
                               .retention = *retention,
                               .retained = {.span_ms = retention->age_ms},
                               .recent = {.span_ms = S_RECENT_MS}};
    s_tick (self);
}

void etcd_compactor_stop (etcd_compactor_t *self)
{
    self->store = NULL;
    tcp_timer_stop (&self->timer);
}

void etcd_compactor_note_request (etcd_compactor_t *self, uint64_t revision)
{
    if (self->store && revision > etcd_timeline_recent_after (&self->recent, s_now_ms (self)) &&
        s_may_log (self, &self->recent_log_ms)) {
        dt_log_warn (self->env, s_part,
                     "a client has compacted at revision %" PRIu64
                     ", which is very recent: it was current within the last minute, and watches "
                     "that resume before it fail. Revisions have gaps here, so compacting at the "
                     "current revision minus N "
                     "keeps fewer than N changes. Replace such a job by the gateway's "
                     "--auto-compaction-retention and --auto-compaction-mode",
                     revision);
    }
}
