// Runs the relay of one tap (feed_relay.h) for as long as this node leads its group and the tap has work.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/feed_relay.h"
#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "transport/protocol/protocol_operation.h"

#define PAUSE_MIN_NS  CLUSTER_MS (2)   // After a failure. It doubles each time,
#define PAUSE_MAX_NS  CLUSTER_MS (500) // up to this.
#define LINGER_NS     CLUSTER_MS (500) // An idle job keeps its routes for this long.
#define WARN_AFTER_NS CLUSTER_MS (5000)

typedef struct {
    group_route_t route;
    bool is_found; // The group has answered the latest call.
} s_route_t;

typedef struct {
    migrator_job_t *job;
    feed_relay_t relay;
    bool runs_errands;
    bool has_task;
    s_route_t *routes; // Owned.
    size_t route_count;
} s_self_t;

uint64_t migrator_feed_key (const dtkv_tap_t *tap)
{
    const dtkv_feed_t *feed = &tap->feed;
    return dt_hash64 (feed->source.data, feed->source.bytes,
                      dt_hash64 (feed->topic.data, feed->topic.bytes, tap->id));
}

static s_route_t *s_route (s_self_t *self, uint32_t group)
{
    for (size_t i = 0; i < self->route_count; i++) {
        if (self->routes[i].route.id == group) {
            return &self->routes[i];
        }
    }
    self->routes = dt_realloc (self->routes, (self->route_count + 1) * sizeof *self->routes);
    self->routes[self->route_count] = (s_route_t){.route.id = group};
    return &self->routes[self->route_count++];
}

// A step is proposed unchecked, so a read must first show that the group stores a tree. A node also
// redirects a read without the catalog, which it does not do for a step.
static int s_call_other (migrator_job_t *job, s_route_t *other, const dt_buffer_t *payload)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 0);
    int code =
        other->is_found ? 0 : migrator_call (job, &other->route, PROTOCOL_SUBTREE_STATUS, &body);
    dt_buffer_deinit (&body);
    if (code == 0) {
        code = migrator_call (job, &other->route, DTKV_STEP, payload);
        other->is_found = other->route.silent_ns == 0;
    }
    return code;
}

static int s_call (void *argument, uint32_t group, const dt_buffer_t *payload, dt_buffer_t *reply)
{
    s_self_t *self = argument;
    migrator_job_t *job = self->job;
    const int code = group == job->group_id ? migrator_call (job, NULL, DTKV_STEP, payload)
                                            : s_call_other (job, s_route (self, group), payload);
    dtkv_buffer_set (reply, job->reply.body.data, job->reply.body.bytes);
    return code;
}

static bool s_is_gone (void *argument, uint32_t group)
{
    s_self_t *self = argument;
    return migrator_is_abandoned (self->job, group) ||
           group_service_is_gone (&self->job->migrator->service, &s_route (self, group)->route);
}

static void s_visit (void *argument, dtkv_store_t *store)
{
    s_self_t *self = argument;
    const dtkv_taps_t *taps = &dtkv_store_tree (store)->topics->taps;
    self->has_task = false;
    for (size_t i = 0; !self->has_task && i < taps->count; i++) {
        const dtkv_tap_t *tap = taps->items[i];
        self->has_task =
            migrator_feed_key (tap) == self->job->key &&
            (self->runs_errands
                 ? feed_relay_take_errand (&self->relay, tap, dtkv_store_cluster_time_ms (store))
                 : feed_relay_take_parcels (&self->relay, tap));
    }
}

static void s_warn (const s_self_t *self, int code)
{
    const char *text = protocol_code (code)->text;
    dt_log_warn (self->job->migrator->service.env, "feeds",
                 "group %" PRIu32 ": a change feed is waiting for group %" PRIu32 ": %s",
                 self->job->group_id, self->relay.waits_for,
                 self->job->reply.text[0] ? self->job->reply.text
                 : text                   ? text
                                          : "unknown error");
}

// Each new parcel of any group ends a plain pause.
static void s_sleep (const migrator_job_t *job, int64_t duration_ns)
{
    const int64_t end_ns = fiber_now_ns () + duration_ns;
    while (fiber_now_ns () < end_ns && !job->migrator->service.is_stopping) {
        migrator_pause (job, end_ns - fiber_now_ns ());
    }
}

static void s_run (migrator_job_t *job, bool runs_errands)
{
    s_self_t self = {.job = job, .runs_errands = runs_errands};
    self.relay = (feed_relay_t){.port = {&self, s_call, s_is_gone}, .group = job->group_id};
    int64_t pause_ns = PAUSE_MIN_NS;
    int64_t progress_ns = fiber_now_ns ();
    bool has_warned = false;
    while (migrator_leads (job)) {
        const uint64_t wakes = job->migrator->service.wakes;
        if (!migrator_visit (job, s_visit, &self) ||
            (!self.has_task && fiber_now_ns () >= progress_ns + LINGER_NS)) {
            break;
        }
        if (!self.has_task) {
            migrator_pause (job, wakes == job->migrator->service.wakes ? LINGER_NS : 0);
            continue;
        }
        const int code = feed_relay_run (&self.relay);
        if (code == 0) {
            pause_ns = PAUSE_MIN_NS;
            progress_ns = fiber_now_ns ();
            has_warned = false;
            continue;
        }
        if (!has_warned && fiber_now_ns () >= progress_ns + WARN_AFTER_NS) {
            has_warned = true;
            s_warn (&self, code);
        }
        s_sleep (job, pause_ns);
        pause_ns = 2 * pause_ns < PAUSE_MAX_NS ? 2 * pause_ns : PAUSE_MAX_NS;
    }
    feed_relay_deinit (&self.relay);
    free (self.routes);
}

void migrator_deliver_changes (migrator_job_t *job)
{
    s_run (job, false);
}

void migrator_run_errands (migrator_job_t *job)
{
    s_run (job, true);
}
