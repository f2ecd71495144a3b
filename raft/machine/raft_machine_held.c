// raft_machine_held - requests that have met an obstacle (raft_relay.h).
//
// Writes go to the relay. A read waits here, and runs again whenever something has been released. If that
// keeps failing, because one holder follows another, the relay queues for the read's paths.

#include "base/dt_error.h"
#include "raft/machine/raft_machine_internal.h"
#include "transport/protocol/protocol_operation.h"

enum { HELD_MAX = 1000 }; // Further reads are refused, and their clients try again.

#define PATIENCE_NS (20 * INT64_C (1000000))

static net_requests_t **s_reads (const dt_buffer_t *held, size_t *count)
{
    *count = held->bytes / sizeof (net_requests_t *);
    return (net_requests_t **) (void *) held->data;
}

static bool s_let_wait (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    if (self->ending || self->held.bytes >= HELD_MAX * sizeof (net_requests_t *) ||
        now_ns >= requests->deadline_ns) {
        return false;
    }
    net_requests_t *read = net_requests_copy (requests, at);
    read->received_ns = requests->received_ns;
    if (self->held.bytes == 0) {
        self->held_releases = self->talk.releases (self->machine);
    }
    if (self->held_due_ns == FIBER_FOREVER) {
        self->held_due_ns = now_ns + PATIENCE_NS;
    }
    dt_buffer_append (&self->held, (const void *) &read, sizeof (net_requests_t *));
    return true;
}

bool raft_machine_pass_on (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at)
{
    const raft_obstacle_t obstacle =
        self->relay.take ? self->talk.obstacle (self->machine) : RAFT_OBSTACLE_NONE;
    if (obstacle == RAFT_OBSTACLE_HELD && requests->message.type == NET_READ) {
        return s_let_wait (self, requests, at);
    }
    if (obstacle == RAFT_OBSTACLE_NONE ||
        self->relay.take (self->relay.argument, requests, at, obstacle)) {
        return obstacle != RAFT_OBSTACLE_NONE;
    }
    // The group's own answer would look final. A close is either done, or refused with BUSY.
    if (requests->items[at].operation == PROTOCOL_SESSION_CLOSE) {
        return false;
    }
    net_replies_add (raft_machine_replies_to (self, requests->net), requests, at,
                     &(net_answer_t){.code = DT_ERR_STOPPING, .text = "this node is stopping"});
    return true;
}

void raft_machine_retry_held (raft_machine_host_t *self)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    const bool is_due = now_ns >= self->held_due_ns;
    if (!is_due && !self->ending && self->held_releases == self->talk.releases (self->machine)) {
        return;
    }
    dt_buffer_t before = self->held;
    self->held = (dt_buffer_t){0};
    size_t count;
    net_requests_t **reads = s_reads (&before, &count);
    for (size_t i = 0; i < count; i++) {
        raft_machine_on_reads (self, reads[i]);
    }
    dt_buffer_deinit (&before);
    reads = s_reads (&self->held, &count);
    if (count == 0) {
        self->held_due_ns = FIBER_FOREVER;
    } else if (is_due) {
        self->held_due_ns = now_ns + PATIENCE_NS;
        if (now_ns - reads[0]->taken_ns >= PATIENCE_NS) {
            self->relay.make_way (self->relay.argument, reads[0]);
        }
    }
}

void raft_machine_refuse_held (raft_machine_host_t *self, int rc)
{
    size_t count;
    net_requests_t **reads = s_reads (&self->held, &count);
    for (size_t i = 0; i < count; i++) {
        net_replies_refuse (raft_machine_replies_to (self, reads[i]->net), reads[i], 0, 1, rc, NULL,
                            NULL);
        net_requests_free (reads[i]);
    }
    dt_buffer_deinit (&self->held);
    self->held_due_ns = FIBER_FOREVER;
}
