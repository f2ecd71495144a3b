// The group actor's part in raft_admission.h. While a write waits, the later writes of its principal
// wait behind it, so their order is kept. Those of other principals go ahead.

#include <string.h>

#include "base/dt_error.h"
#include "raft/group/raft_group_internal.h"
#include "transport/protocol/protocol_operation.h"

#define WAIT_NS  INT64_C (3000000000) // Then the client is told to retry.
#define POLL_NS  INT64_C (1000000)    // Between looks at the news.
#define AGAIN_NS INT64_C (100000000)  // Writes are judged again after this time even without news.

// Selects the writes of a principal from one of them on.
typedef struct {
    uint64_t who;
    const net_request_t *first;
} s_line_t;

static uint64_t s_who (const net_request_t *request)
{
    return request->proven ? request->principal : 0;
}

static bool s_is_in_line (void *argument, const net_request_t *request)
{
    const s_line_t *line = argument;
    return request == line->first || (request > line->first && s_who (request) == line->who &&
                                      request->operation != PROTOCOL_SESSION_KEEPALIVE);
}

static bool s_must_follow (void *argument, const net_request_t *request)
{
    return s_who (request) == *(const uint64_t *) argument &&
           request->operation != PROTOCOL_SESSION_KEEPALIVE;
}

static void s_keep (raft_group_t *self, net_requests_t *writes)
{
    if (writes) {
        dt_buffer_append (&self->waiting.writes, (const void *) &writes, sizeof (void *));
    }
}

static void s_let_wait (raft_group_t *self, net_requests_t *requests, uint32_t at, const char *text)
{
    s_line_t line = {s_who (&requests->items[at]), &requests->items[at]};
    net_requests_t *writes = net_requests_split (requests, s_is_in_line, &line);
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns - writes->taken_ns >= WAIT_NS ||
        (writes->deadline_ns > 0 && now_ns >= writes->deadline_ns)) {
        raft_group_refuse_all (self, writes, DT_ERR_NOT_READY, text);
        return;
    }
    s_keep (self, writes);
    dt_buffer_append (&self->waiting.principals, &line.who, sizeof line.who);
}

void raft_group_admit (raft_group_t *self, net_requests_t *requests)
{
    const raft_admission_t *admission = &self->options.admission;
    // A node's own entries may have a client's write in them. They never wait, because others in their
    // batch may be what the wait is for. Their sender gets DT_ERR_AGAIN instead.
    const bool is_own = requests->by_node != 0;
    if (!admission->judge ||
        (is_own && requests->count > 0 && requests->items->operation < PROTOCOL_ROWS)) {
        return;
    }
    const dt_buffer_t *principals = &self->waiting.principals;
    for (size_t at = 0; at < principals->bytes && requests->count > 0 && !is_own;
         at += sizeof (uint64_t)) {
        s_keep (self, net_requests_split (requests, s_must_follow, principals->data + at));
    }
    raft_refusal_t refusal;
    uint32_t at = 0;
    while ((at = admission->judge (admission->argument, requests, at, &refusal)) <
           requests->count) {
        if (refusal.rc == DT_ERR_AGAIN && !is_own) {
            s_let_wait (self, requests, at, refusal.text);
            continue;
        }
        raft_group_refuse (self, requests, at, at + 1, refusal.rc, refusal.text);
        net_request_t *refused = &requests->items[at];
        memmove (refused, refused + 1, (--requests->count - at) * sizeof *refused);
    }
}

// `propose` is NULL if the group stops.
static void s_release (raft_group_t *self, raft_group_propose_fn *propose)
{
    dt_buffer_t writes = self->waiting.writes;
    self->waiting.writes = (dt_buffer_t){0};
    dt_buffer_deinit (&self->waiting.principals);
    for (size_t at = 0; at < writes.bytes; at += sizeof (void *)) {
        net_requests_t *requests;
        memcpy ((void *) &requests, writes.data + at, sizeof (void *));
        if (propose) {
            propose (self, requests);
        } else {
            raft_group_refuse_all (self, requests, DT_ERR_STOPPING,
                                   "the group is stopping on this node");
        }
    }
    dt_buffer_deinit (&writes);
}

int64_t raft_group_waiting_due_ns (const raft_group_t *self)
{
    return self->waiting.writes.bytes > 0 ? self->env->now_ns (self->env) + POLL_NS : FIBER_FOREVER;
}

void raft_group_resume_waiting (raft_group_t *self, raft_group_propose_fn *propose)
{
    if (self->waiting.writes.bytes == 0) {
        return;
    }
    const unsigned news = atomic_load (self->options.admission.news);
    const int64_t now_ns = self->env->now_ns (self->env);
    if (!propose || news != self->waiting.news || now_ns >= self->waiting.again_ns) {
        self->waiting.news = news;
        self->waiting.again_ns = now_ns + AGAIN_NS;
        s_release (self, propose);
    }
}
