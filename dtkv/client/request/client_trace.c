#include "dtkv/client/request/client_trace.h"

#include <time.h>

#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/wire/client_stages.h"

// The loop's own clock is too coarse.
static uint64_t s_now_us (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (uint64_t) now.tv_sec * 1000000 + (uint64_t) now.tv_nsec / 1000;
}

void client_trace_begin (dt_client_t *self)
{
    client_trace_t *trace = &self->trace;
    pthread_mutex_lock (&self->places_lock);
    trace->latency = (protocol_latency_t){0};
    trace->since_us = s_now_us ();
    trace->has_failed = false;
    atomic_store (&trace->is_on, true);
    pthread_mutex_unlock (&self->places_lock);
}

// What the client waits for after a refusal. UNKNOWN if it will not try again.
static protocol_stage_t s_cause (int code)
{
    switch (code) {
    case DT_NOT_LEADER:
    case DT_NOT_READY:
    case DT_STOPPING:
    case DT_TOO_STALE:
    case DT_OUTCOME_UNKNOWN:
        return PROTOCOL_STAGE_LEADER;
    case DT_MOVED:
    case DT_SPANS_GROUPS:
    case DT_UNKNOWN_GROUP:
        return PROTOCOL_STAGE_REDIRECT;
    case DT_BUSY:
    case DT_DISK_FAILED:
    case DT_SESSION_UNKNOWN:
    case DT_SESSION_WINDOW_FULL:
        return PROTOCOL_STAGE_RETRY;
    default:
        return PROTOCOL_STAGE_UNKNOWN;
    }
}

void client_trace_note_failure (dt_client_t *self, uint32_t slot, const dt_result_t *result)
{
    if (self->slots[slot].flags & SLOT_INTERNAL) {
        return;
    }
    client_trace_t *trace = &self->trace;
    pthread_mutex_lock (&self->places_lock);
    trace->has_failed = true;
    trace->cause = result ? s_cause (result->code) : PROTOCOL_STAGE_RETRY;
    trace->slot = slot;
    trace->leader_id = result && result->code == DT_NOT_LEADER ? result->leader_node_id : 0;
    pthread_mutex_unlock (&self->places_lock);
}

void client_trace_note_sent (dt_client_t *self, const void *frame, uint32_t node_id)
{
    client_trace_t *trace = &self->trace;
    pthread_mutex_lock (&self->places_lock);
    if (trace->has_failed && atomic_load (&self->slots[trace->slot].frame) == frame) {
        // Followers go on naming a leader that has died, so only one that was reached is a redirect.
        // After an election the last redirect includes a long pause, which the election has caused.
        const bool is_redirect = trace->leader_id != 0 && trace->leader_id == node_id &&
                                 trace->latency.us[PROTOCOL_STAGE_LEADER] == 0;
        const uint64_t now_us = s_now_us ();
        trace->latency.us[is_redirect ? PROTOCOL_STAGE_REDIRECT : trace->cause] +=
            now_us - trace->since_us;
        trace->since_us = now_us;
        trace->has_failed = false;
    }
    pthread_mutex_unlock (&self->places_lock);
}

// Add the last attempt, which a node has reported on. What it did not see was outside it.
static void s_add_answered (protocol_latency_t *latency, const protocol_stages_t *stages,
                            uint64_t attempt_us)
{
    protocol_stages_t seen = *stages;
    // The node's clock may run a little faster than ours.
    seen.answered_us = seen.answered_us < attempt_us ? seen.answered_us : attempt_us;
    const protocol_latency_t node = protocol_latency_of_node (&seen);
    for (protocol_stage_t stage = 0; stage < PROTOCOL_STAGE_COUNT; stage++) {
        latency->us[stage] += node.us[stage];
    }
    latency->us[PROTOCOL_STAGE_NETWORK] += attempt_us - seen.answered_us;
    latency->agreed_by = node.agreed_by;
    latency->is_link_full = node.is_link_full;
}

protocol_latency_t client_trace_end (dt_client_t *self, const dt_result_t *result)
{
    client_trace_t *trace = &self->trace;
    pthread_mutex_lock (&self->places_lock);
    atomic_store (&trace->is_on, false);
    protocol_latency_t latency = trace->latency;
    const uint64_t attempt_us = s_now_us () - trace->since_us;
    const protocol_stage_t cause = trace->has_failed ? trace->cause : PROTOCOL_STAGE_UNKNOWN;
    pthread_mutex_unlock (&self->places_lock);

    protocol_stages_t stages;
    if (result && client_result_stages (result, &stages)) {
        s_add_answered (&latency, &stages, attempt_us);
    } else {
        latency.us[cause] += attempt_us;
    }
    return latency;
}
