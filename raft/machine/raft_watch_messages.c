#include "raft/machine/raft_watch_messages.h"

#include <stdlib.h>

#include "base/dt_memory.h"

static void s_free (actor_message_t *message)
{
    raft_watch_message_t *self = (raft_watch_message_t *) message;
    if (self->block) {
        self->ops->free_block (self->block);
    }
    if (self->query) {
        self->ops->free_query (self->query);
    }
    if (self->request) {
        net_requests_free (self->request);
    }
    dt_buffer_deinit (&self->pairs);
    free (self);
}

raft_watch_message_t *raft_watch_message_new (uint16_t type, raft_watch_channel_t *channel)
{
    raft_watch_message_t *self = dt_malloc (sizeof *self);
    *self = (raft_watch_message_t){
        .message = {.type = type, .free_fn = s_free},
        .channel = channel,
        .ops = channel->ops,
    };
    return self;
}
