#include "dtkv/etcd/etcd_health_check.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/store/etcd_monitor.h"

static const char s_part[] = "gateway"; // in log lines

enum {
    S_PERIOD_MS = 1000,
    S_PATIENCE_MS = 3000, // an election is over sooner
    S_RECOVERY_MS = 100,  // between questions while calls are refused
};

struct etcd_health_check {
    const dt_env_t *env;
    etcd_service_t *service; // NULL: it is freed once the store has answered
    tcp_timer_t timer;       // does not run while the store is asked
};

static void s_on_time (void *argument);

static void s_wait (etcd_health_check_t *self)
{
    tcp_timer_start (self->service->loop, &self->timer,
                     self->service->leaderless ? S_RECOVERY_MS : S_PERIOD_MS, s_on_time, self);
}

static void s_on_read (void *user, const dt_result_t *result)
{
    etcd_health_check_t *self = user;
    if (!self->service) {
        free (self);
        return;
    }
    // Whatever else is said, even that the gateway may not read, somebody is there to say it.
    bool led = result->code != DT_TIMEOUT && result->code != DT_NOT_READY &&
               result->code != DT_NOT_LEADER && result->code != DT_STOPPING;
    if (led && self->service->leaderless) {
        dt_log_info (self->env, s_part, "the cluster is reachable again");
    } else if (!led && !self->service->leaderless) {
        dt_log_warn (self->env, s_part,
                     "the cluster has no leader, or no node answers at --endpoint: %.*s",
                     (int) result->message.bytes, (const char *) result->message.data);
    }
    etcd_service_set_led (self->service, led);
    s_wait (self);
}

static void s_on_time (void *argument)
{
    etcd_health_check_t *self = argument;
    etcd_store_t *store = self->service->store;
    etcd_monitor_read (etcd_store_monitor (store),
                       &(dt_call_options_t){.timeout_ms = S_PATIENCE_MS}, s_on_read, self);
}

etcd_health_check_t *etcd_health_check_new (const dt_env_t *env, etcd_service_t *service)
{
    etcd_health_check_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->service = service;
    s_wait (self);
    return self;
}

void etcd_health_check_destroy (etcd_health_check_t **self_p)
{
    etcd_health_check_t *self = *self_p;
    *self_p = NULL;
    if (self && tcp_timer_runs (&self->timer)) {
        tcp_timer_stop (&self->timer);
        free (self);
    } else if (self) {
        self->service = NULL;
    }
}
