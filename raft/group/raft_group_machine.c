#include "raft/group/raft_group_machine.h"

#include "actors/actor_host.h"
#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_hello.h"

enum {
    PING_NS = 100000000,
    LOOK_NS = 500000000,
    STATUS_WAIT_NS = 500000000, // Less than dtctl and the metrics wait for a node.
    STALL_TIMEOUTS = 15,
    TIMEOUT_MS_LEAST = 1000, // Quick elections do not make an application's queries any quicker.
};

// For how long the thread has certainly not finished a round.
static int64_t s_busy_ns (raft_machine_thread_t *self, int64_t now_ns)
{
    if (now_ns - self->pinged_ns < PING_NS) {
        return 0;
    }
    const uint64_t rounds = fiber_dispatcher_rounds (actor_host_dispatcher (self->host));
    if (rounds != self->rounds || actor_host_silent_ns (self->host) == 0) {
        self->alive_ns = self->pinged_ns;
        self->pinged_ns = now_ns;
        self->rounds = rounds;
        actor_host_ping (self->host);
    }
    return now_ns - self->pinged_ns;
}

// Consumes `status`. `part` is NULL if the machine is busy.
static void s_answer (raft_group_t *self, machine_status_t *status, const machine_status_t *part)
{
    const char *name = self->options.machine_name;
    dt_buffer_t body = {0};
    msgpack_write_map (&body, status->count + (part ? part->count : 1 + (name != NULL)));
    dt_buffer_append (&body, status->pairs.data, status->pairs.bytes);
    if (part) {
        dt_buffer_append (&body, part->pairs.data, part->pairs.bytes);
    } else {
        protocol_status_add_bool (&body, "machine_busy", true);
        if (name) {
            protocol_status_add_text (&body, "machine", name);
        }
    }
    raft_group_answer (self, status->requests, 0, status->index, &body, NULL);
    dt_buffer_deinit (&body);
    status->requests = NULL;
    actor_message_free (&(actor_message_t *){&status->message});
}

static void s_answer_oldest (raft_group_t *self, const machine_status_t *part)
{
    actor_message_t *oldest = self->watched.status;
    self->watched.status = oldest->next;
    s_answer (self, (machine_status_t *) oldest, part);
}

static int64_t s_status_due_ns (const raft_group_t *self)
{
    const machine_status_t *oldest = (machine_status_t *) self->watched.status;
    return oldest ? oldest->requests->taken_ns + STATUS_WAIT_NS : FIBER_FOREVER;
}

void raft_group_complete_status (raft_group_t *self, machine_status_t *status)
{
    raft_machine_thread_t *thread = self->options.machine_thread;
    if (!thread || status->requests->items[0].want_digest) {
        raft_group_to_machine (self, &status->message);
        return;
    }
    if (self->watched.late_parts > 0 ||
        s_busy_ns (thread, status->requests->taken_ns) >= STATUS_WAIT_NS) {
        s_answer (self, status, NULL);
        return;
    }
    actor_message_t **end = &self->watched.status;
    while (*end) {
        end = &(*end)->next;
    }
    *end = &status->message;
    raft_group_to_machine (self, raft_machine_message_new (MACHINE_STATUS));
}

void raft_group_on_machine_status (raft_group_t *self, const machine_status_t *part)
{
    if (self->watched.late_parts > 0) {
        self->watched.late_parts--;
    } else {
        s_answer_oldest (self, part);
    }
}

void raft_group_expire_status (raft_group_t *self, int64_t until_ns)
{
    while (self->watched.status && s_status_due_ns (self) <= until_ns) {
        s_answer_oldest (self, NULL);
        self->watched.late_parts++;
    }
}

static void s_log_change (const raft_group_t *self, int64_t busy_ms)
{
    const char *name = self->options.machine_name ? self->options.machine_name : "(unnamed)";
    if (self->watched.is_stalled) {
        dt_log_warn (
            self->env, actor_name (self->actor),
            "the state machine %s of group %u is stalled: it, or another machine on thread "
            "%s, has been busy for %lld s; if such calls are normal, raise election-time",
            name, self->options.group_id, actor_host_name (self->options.machine_thread->host),
            (long long) busy_ms / 1000);
    } else {
        dt_log_warn (self->env, actor_name (self->actor),
                     "the state machine %s of group %u is running again", name,
                     self->options.group_id);
    }
}

void raft_group_watch_machine (raft_group_t *self, bool has_message)
{
    if (!self->options.machine_thread) {
        return;
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    const int64_t busy_ms = s_busy_ns (self->options.machine_thread, now_ns) / 1000000;
    const int64_t part_ms = busy_ms / STALL_TIMEOUTS;
    const bool stalls = part_ms >= TIMEOUT_MS_LEAST && part_ms >= self->options.election_timeout_ms;
    if (stalls != self->watched.is_stalled) {
        self->watched.is_stalled = stalls;
        s_log_change (self, busy_ms);
    }
    if (self->core) {
        raft_core_set_machine_stalled (self->core, stalls);
    }
    self->watched.used_ns = has_message ? now_ns : self->watched.used_ns;
    raft_group_expire_status (self, now_ns);
}

// A group that sleeps, or has one voter, keeps looking until the thread has got past its last work.
int64_t raft_group_machine_due_ns (const raft_group_t *self)
{
    const raft_machine_thread_t *thread = self->options.machine_thread;
    if (!thread || !self->core || self->watched.status) {
        return s_status_due_ns (self);
    }
    const bool looks =
        self->watched.is_stalled || thread->alive_ns < self->watched.used_ns + PING_NS;
    return looks ? self->env->now_ns (self->env) + LOOK_NS : FIBER_FOREVER;
}
