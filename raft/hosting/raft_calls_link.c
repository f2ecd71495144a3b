#include "raft/hosting/raft_calls_link.h"

#include <stdlib.h>

#include "actors/fiber/fiber_future.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_calls_internal.h"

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
    (void) fiber_future_post_complete (question->answer, is_named ? 0 : DT_ERR_NOT_FOUND, NULL);
    s_free (question);
}

int raft_calls_find_link (raft_calls_t *self, uint32_t node_id, int64_t deadline_ns)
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
