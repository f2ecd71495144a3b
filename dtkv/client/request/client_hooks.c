// What the loop calls for each of its clients: the request layer's side of client_loop_hooks_t.

#include <string.h>

#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_io.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_submit.h"

static void s_copy_limits (dt_client_t *self, const protocol_hello_reply_t *hello)
{
    dt_limits_t *limits = &self->limits;
    limits->protocol_version = (uint32_t) hello->version;
    limits->features = hello->features;
    limits->cluster_id = hello->cluster_id;
    limits->node_id = (uint32_t) hello->node_id;
    limits->client_id = self->task.client_id;
#define COPY_LIMIT(member) limits->member = hello->limits.member;
    PROTOCOL_HELLO_LIMIT_TABLE (COPY_LIMIT)
#undef COPY_LIMIT
    size_t bytes = hello->server_version.bytes;
    bytes = bytes < sizeof limits->server_version ? bytes : sizeof limits->server_version - 1;
    memset (limits->server_version, 0, sizeof limits->server_version);
    if (bytes) {
        memcpy (limits->server_version, hello->server_version.data, bytes);
    }
}

// Take limits over for submitters; those that make no sense keep their defaults.
static void s_apply_limits (dt_client_t *self, const protocol_limits_t *limits)
{
    if (limits->frame_bytes_max >= 1024 && limits->frame_bytes_max <= CLIENT_FRAME_BYTES_DEFAULT) {
        atomic_store (&self->frame_bytes_max, limits->frame_bytes_max);
    }
    if (limits->session_replies_max) {
        uint64_t most = self->session_bits / 2;
        atomic_store (&self->session_window,
                      limits->session_replies_max < most ? limits->session_replies_max : most);
    }
}

static void s_hello (client_task_t *task, const protocol_hello_reply_t *hello)
{
    dt_client_t *self = client_of_task (task);
    self->counters.connects++;
    s_apply_limits (self, &hello->limits);
    pthread_mutex_lock (&self->lock);
    s_copy_limits (self, hello);
    self->group_count =
        hello->group_count < CLIENT_GROUPS_MAX ? hello->group_count : CLIENT_GROUPS_MAX;
    memcpy (self->groups, self->loop->groups_read, self->group_count * sizeof *self->groups);
    self->hello_seen = true;
    pthread_cond_broadcast (&self->room);
    pthread_mutex_unlock (&self->lock);
    client_check_soon (self);
}

static bool s_run (client_task_t *task)
{
    return client_io_run (client_of_task (task));
}

static void s_send (client_task_t *task)
{
    dt_client_t *self = client_of_task (task);
    self->moved = client_io_send (self) || self->moved;
}

static void s_give_slots (client_task_t *task)
{
    client_io_give_slots (client_of_task (task));
}

static bool s_has_unsent (client_task_t *task)
{
    return client_of_task (task)->own.lanes.dirty != NULL;
}

static int64_t s_due_ms (client_task_t *task)
{
    return client_io_due (client_of_task (task));
}

static void s_link_lost (client_task_t *task, uint32_t link, uint32_t epoch)
{
    client_lost_link (client_of_task (task), link, epoch);
}

static void s_note (client_task_t *task, int code, int reason, const char *text)
{
    client_note (client_of_task (task), code, reason, "%s", text);
}

const client_loop_hooks_t client_loop_hooks = {
    .run = s_run,
    .send = s_send,
    .give_slots = s_give_slots,
    .has_unsent = s_has_unsent,
    .due_ms = s_due_ms,
    .receive = client_receive,
    .hello = s_hello,
    .link_lost = s_link_lost,
    .note = s_note,
};
