// raft_machine_pacing - the host's side of raft_pacer.h: times one request, and interrupts it when it
// has run for a slice.

#include <stdio.h>

#include "actors/fiber/fiber.h"
#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "raft/machine/raft_machine_internal.h"
#include "transport/protocol/protocol_operation.h"

#define SLOW_WARNING_PAUSE_NS (10 * INT64_C (1000000000))

// A read that has been outdated this often is not suspended again, so that it finishes whatever others
// write. Entries then wait for it.
enum { RESTARTS_MAX = 3 };

static void s_report (raft_pacer_t *pacer, uint64_t work_ns)
{
    raft_machine_host_t *self =
        (raft_machine_host_t *) (void *) ((char *) pacer - offsetof (raft_machine_host_t, pacer));
    if (self->is_interrupted) {
        return; // The work is not that of a request.
    }
    if (self->talk.take_time) {
        self->talk.take_time (self->machine, work_ns);
    }
    // A put is not timed, but it may create many parents, replace a large value or change large
    // access rules. Once it has overrun the slice by a whole slice, it is timed like other requests.
    if (!self->is_timing) {
        self->spent_ns += (int64_t) work_ns;
        if (self->is_putting && self->spent_ns >= INT64_C (2) * RAFT_MACHINE_SLICE_NS) {
            raft_machine_begin_timing (self);
        }
        return;
    }
    const int64_t slice_ns = self->env->now_ns (self->env) - self->slice_begun_ns;
    if (slice_ns < RAFT_MACHINE_SLICE_NS || dt_planted (DT_PLANTED_REQUEST_UNSLICED)) {
        return;
    }
    if (pacer->wants_stop) {
        pacer->is_due = true;
        return;
    }
    self->earlier_slices_ns += slice_ns;
    self->is_interrupted = true;
    raft_machine_send_replies (self);
    fiber_yield ();
    self->is_interrupted = false;
    self->slice_begun_ns = self->env->now_ns (self->env);
}

void raft_machine_offer_pacer (raft_machine_host_t *self)
{
    self->pacer.report = s_report;
    if (self->talk.tell_pacer) {
        self->talk.tell_pacer (self->machine, &self->pacer);
    }
}

void raft_machine_begin_timing (raft_machine_host_t *self)
{
    self->is_timing = true;
    self->earlier_slices_ns = 0;
    self->slice_begun_ns = self->env->now_ns (self->env);
}

int64_t raft_machine_end_timing (raft_machine_host_t *self)
{
    self->is_timing = false;
    const int64_t work_ns =
        self->earlier_slices_ns + self->env->now_ns (self->env) - self->slice_begun_ns;
    self->spent_ns += work_ns;
    return work_ns;
}

void raft_machine_warn_slow (raft_machine_host_t *self, const dt_entry_t *entry, int64_t took_ns)
{
    const char *name = self->talk.name ? self->talk.name (self->machine) : NULL;
    const bool is_command = entry->type == DT_ENTRY_COMMAND && entry->operation == PROTOCOL_COMMAND;
    const int64_t now_ns = self->env->now_ns (self->env);
    if (!name || (!is_command && entry->type != DT_ENTRY_CLOCK) || now_ns < self->slow_warning_ns) {
        return;
    }
    self->slow_warning_ns = now_ns + SLOW_WARNING_PAUSE_NS;
    char what[32] = "a clock entry";
    if (is_command) {
        msgpack_cursor_t body;
        msgpack_cursor_init (&body, entry->payload, entry->payload_bytes);
        (void) msgpack_cursor_array (&body);
        snprintf (what, sizeof what, "operation %u", (unsigned) msgpack_cursor_uint (&body));
    }
    dt_log_warn (self->env, actor_name (self->actor),
                 "slow apply: the state machine %s of group %u took %lld ms for %s; this blocks "
                 "all groups on its thread, so split long work into several commands",
                 name, self->group_id, (long long) (took_ns / 1000000), what);
}

void raft_machine_drop_progress (raft_machine_host_t *self, raft_progress_t *progress)
{
    if (progress->suspended) {
        progress->suspended->destroy (progress->suspended);
        progress->suspended = NULL;
        self->suspended_count--;
    }
}

static int s_start (raft_machine_host_t *self, const net_request_t *request)
{
    raft_progress_t *progress = &self->progress;
    raft_pacer_t *pacer = &self->pacer;
    pacer->may_suspend = progress->restarts < RESTARTS_MAX;
    const int code = self->machine->ops->query (self->machine, request->operation, request->body,
                                                request->body_bytes, &self->body);
    pacer->may_suspend = false;
    if (pacer->suspended) {
        dt_assert (code == RAFT_READ_SUSPENDED);
        *progress = (raft_progress_t){pacer->suspended, progress->restarts, true};
        pacer->suspended = NULL;
        if (++self->suspended_count > RAFT_MACHINE_SUSPENDED_MAX) {
            raft_machine_drop_progress (self, progress);
        }
    } else {
        *progress = (raft_progress_t){0};
    }
    return raft_machine_end_query (self, code);
}

int raft_machine_query (raft_machine_host_t *self, const net_request_t *request)
{
    raft_progress_t *progress = &self->progress;
    if (!progress->suspended) {
        return s_start (self, request);
    }
    const int code = progress->suspended->resume (progress->suspended, &self->body);
    if (code == RAFT_READ_SUSPENDED) {
        return code;
    }
    raft_machine_drop_progress (self, progress);
    if (code == RAFT_READ_OUTDATED) {
        progress->restarts++;
        return s_start (self, request);
    }
    *progress = (raft_progress_t){0};
    return code;
}

bool raft_machine_host_is_interrupted (const raft_machine_host_t *self)
{
    return self->is_interrupted;
}
