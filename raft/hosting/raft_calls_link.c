#include "raft/hosting/raft_calls_link.h"

#include <stdlib.h>

#include "actors/fiber/fiber_future.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_calls_internal.h"

#define PAUSE_NS RAFT_CALLS_MS (20)

enum { UNPACED_BYTES_MAX = 64 * 1024, QUEUED_BYTES_MAX = 8 * 1024 * 1024 };

typedef struct {
    const peers_t *links;   // Borrowed.
    uint32_t node_id;       // What is asked for.
    fiber_future_t *answer; // A reference.
} s_question_t;

static void s_free (s_question_t *question)
{
    fiber_future_unref (&question->answer);
    free (question);
}

static void s_answer (void *argument)
{
    s_question_t *question = argument;
    peer_status_t status;
    const bool is_named =
        peers_status (question->links, question->node_id, &status) && status.named;
    // It fails only if nobody waits any more.
    (void) fiber_future_post_complete (question->answer,
                                       is_named ? (int) status.waiting : DT_ERR_NOT_FOUND, NULL);
    s_free (question);
}

// Returns the bytes that are queued for the node, or an error of raft_calls_find_link.
static int s_ask (raft_calls_t *self, uint32_t node_id, int64_t deadline_ns)
{
    if (!self->peers) {
        return DT_ERR_NOT_FOUND;
    }
    fiber_future_t *answer = fiber_future_new (actor_group (self->actor), "link");
    s_question_t *question = dt_malloc (sizeof *question);
    *question = (s_question_t){self->links, node_id, fiber_future_ref (answer)};
    if (fiber_group_post (actor_group (self->peers), s_answer, question) != 0) {
        s_free (question);
        (void) fiber_future_complete (answer, DT_ERR_CANCELLED, NULL);
    }
    int result = 0;
    const int rc = fiber_future_await (answer, deadline_ns, &result, NULL);
    fiber_future_unref (&answer);
    return rc ? rc : result;
}

int raft_calls_find_link (raft_calls_t *self, uint32_t node_id, int64_t deadline_ns)
{
    const int rc = s_ask (self, node_id, deadline_ns);
    return rc < 0 ? rc : 0;
}

int raft_calls_pace (raft_calls_t *self, uint32_t node_id, const dt_buffer_t *body,
                     int64_t deadline_ns)
{
    if (body->bytes <= UNPACED_BYTES_MAX) {
        return 0;
    }
    while (fiber_now_ns () < deadline_ns) {
        const uint64_t before = self->paced_bytes; // Other fibers send while this one asks.
        const int queued = s_ask (self, node_id, deadline_ns);
        if (queued < 0) {
            return queued == DT_ERR_NOT_FOUND ? 0 : queued;
        }
        if ((uint64_t) queued + (self->paced_bytes - before) < QUEUED_BYTES_MAX) {
            self->paced_bytes += body->bytes;
            return 0;
        }
        (void) fiber_sleep_until (fiber_now_ns () + PAUSE_NS);
    }
    return DT_ERR_TIMEOUT;
}
