#include "raft/machine/raft_push_pacer.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "transport/net/net_messages.h"

enum {
    SLICES_AHEAD = 8,
    POLL_NS = 100 * 1000, // Between looks at a marker.
};

// A message without replies. The net actor frees it when it has handled the messages before it.
typedef struct {
    net_replies_t replies; // First: what the net actor sees.
    atomic_int holders;    // The net actor and the sender. The last of them frees it.
} s_marker_t;

static void s_release (actor_message_t *message)
{
    s_marker_t *marker = (s_marker_t *) message;
    if (atomic_fetch_sub (&marker->holders, 1) == 1) {
        free (marker);
    }
}

static void s_wait_for (actor_t *net, actor_t *from)
{
    s_marker_t *marker = dt_zalloc (1, sizeof *marker);
    marker->replies.message = (actor_message_t){.type = NET_REPLIES, .free_fn = s_release};
    atomic_init (&marker->holders, 2);
    actor_answer (from, net, &marker->replies.message);
    while (atomic_load (&marker->holders) == 2 &&
           fiber_sleep_unless_stopping (fiber_now_ns () + POLL_NS) == 0) {
    }
    s_release (&marker->replies.message);
}

void raft_push_pacer_yield (raft_push_pacer_t *self, actor_t *from)
{
    actor_t *net = self->net;
    self->net = NULL;
    if (net && actor_host_of (net) != actor_host_of (from) && ++self->slices == SLICES_AHEAD) {
        self->slices = 0;
        s_wait_for (net, from);
    }
    fiber_yield ();
}
