#include "transport/net/net_common.h"

#include <stdlib.h>

#include "base/dt_memory.h"

#define SLOW_LINE_NS INT64_C (1000000000)

// What is told may be as old as that: whoever asks again gets the one that he has caused.
#define REPORT_NS (5 * INT64_C (1000000000))

void net_common_init (net_common_t *self, const dt_env_t *env, const net_limits_t *limits)
{
    *self = (net_common_t){.env = env, .settings = limits->shares, .slow_ns = limits->slow_ns};
    pthread_mutex_init (&self->lock, NULL);
    net_common_note_limits (self);
    atomic_init (&self->in_flight_max, limits->in_flight_max);
}

void net_common_adjust (net_common_t *self, const net_limits_t *limits)
{
    atomic_store (&self->in_flight_max, limits->in_flight_max);
    pthread_mutex_lock (&self->lock);
    self->slow_ns = limits->slow_ns;
    self->settings = limits->shares;
    net_common_note_limits (self);
    pthread_mutex_unlock (&self->lock);
}

void net_common_deinit (net_common_t *self)
{
    for (int i = 0; i < NET_COMMON_OPERATIONS; i++) {
        free (atomic_load (&self->durations[i]));
    }
    net_report_deinit (&self->reports);
    dt_buffer_deinit (&self->report.body);
    net_slow_deinit (&self->slow);
    net_shares_deinit (&self->shares);
    pthread_mutex_destroy (&self->lock);
}

// --- how long it took ----------------------------------------------------------------------------

static dt_histogram_t *s_durations (net_common_t *self, uint16_t operation)
{
    _Atomic (dt_histogram_t *) *place = &self->durations[operation % NET_COMMON_OPERATIONS];
    dt_histogram_t *durations = atomic_load_explicit (place, memory_order_relaxed);
    if (!durations) {
        durations = dt_zalloc (1, sizeof *durations);
        atomic_store_explicit (place, durations, memory_order_release);
    }
    return durations;
}

static void s_log_slow (net_common_t *self, const protocol_slow_t *slow, int64_t now_ns)
{
    if (self->slow_told_ns > 0 && now_ns - self->slow_told_ns < SLOW_LINE_NS) {
        self->slow_left_out++;
        return;
    }
    dt_buffer_t text = {0};
    net_slow_describe (slow, &text);
    if (self->slow_left_out > 0) {
        dt_buffer_printf (&text, "; %llu earlier slow requests were not logged",
                          (unsigned long long) self->slow_left_out);
    }
    dt_log_warn (self->env, "net", "slow request: %.*s", (int) text.bytes, text.data);
    dt_buffer_deinit (&text);
    self->slow_told_ns = now_ns;
    self->slow_left_out = 0;
}

void net_common_measure (net_common_t *self, net_answered_t *answered)
{
    int64_t now_ns = self->env->now_ns (self->env);
    net_answered_close (answered);
    pthread_mutex_lock (&self->lock);
    for (uint32_t i = 0; i < answered->count; i++) {
        const net_answered_run_t *run = &answered->runs[i];
        if (run->received_ns > 0 && now_ns > run->received_ns) {
            dt_histogram_add_many (s_durations (self, run->operation),
                                   (uint64_t) (now_ns - run->received_ns), run->count);
        }
    }
    for (uint32_t i = 0; i < answered->slow_count; i++) {
        protocol_slow_t *slow = &answered->slow[i];
        slow->time_ms = (uint64_t) self->env->wall_ms (self->env);
        net_slow_add (&self->slow, slow, now_ns);
        if (self->slow_ns > 0 && (int64_t) slow->stages.answered_us * 1000 > self->slow_ns) {
            s_log_slow (self, slow, now_ns);
        }
    }
    pthread_mutex_unlock (&self->lock);
}

int64_t net_common_worth_ns (net_common_t *self, int64_t now_ns)
{
    pthread_mutex_lock (&self->lock);
    int64_t worth_ns = net_slow_worth_ns (&self->slow, now_ns);
    pthread_mutex_unlock (&self->lock);
    return worth_ns;
}

void net_common_write_slow (net_common_t *self, uint64_t items_max, dt_buffer_t *body)
{
    pthread_mutex_lock (&self->lock);
    net_slow_write (&self->slow, self->env->now_ns (self->env), items_max, body);
    pthread_mutex_unlock (&self->lock);
}

void net_common_report (net_common_t *self, dt_buffer_t *body)
{
    pthread_mutex_lock (&self->lock);
    net_report_take (&self->reports, &self->report);
    if (self->env->now_ns (self->env) - self->report.made_ns > REPORT_NS) {
        dt_buffer_deinit (&self->report.body);
        atomic_store (&self->reports.wanted, true);
    }
    dt_buffer_append (body, self->report.body.data, self->report.body.bytes);
    pthread_mutex_unlock (&self->lock);
}

const dt_histogram_t *net_common_durations (const net_common_t *self, uint32_t operation)
{
    return operation < NET_COMMON_OPERATIONS
               ? atomic_load_explicit (&self->durations[operation], memory_order_acquire)
               : NULL;
}
