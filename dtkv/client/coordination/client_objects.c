#include "dtkv/client/coordination/client_objects.h"

static int64_t s_check (dt_client_t *self)
{
    client_locks_check (self);
    client_watches_check (self);
    return self->locks_due_ms < self->watches_due_ms ? self->locks_due_ms : self->watches_due_ms;
}

static void s_close (dt_client_t *self)
{
    client_locks_close (self);
    client_watches_close (self);
}

const client_object_hooks_t client_object_hooks = {
    .check = s_check,
    .reply = client_watches_reply,
    .session_lost = client_locks_session_lost,
    .close = s_close,
};
