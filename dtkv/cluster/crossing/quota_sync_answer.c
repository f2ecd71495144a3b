// How a node answers the questions about the groups that it leads.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/quota_sync_internal.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/msgpack_writer.h"

// This limits the questions in a message and the hints that wait. Both are sent again in each round.
enum { ITEMS_MAX = 65536 };

typedef struct {
    dtkv_link_t link; // Its path points into the message.
    uint32_t asker;   // The group that has this link.
    uint32_t leader;  // Of the group that is asked; 0 if this node does not know.
    bool is_led;      // This node leads that group, and its state is current.
    bool is_answered; // `records` is set.
    bool is_hint;     // As dtkv_exchange_answer returned.
    dt_buffer_t records;
} s_item_t;

typedef struct {
    raft_node_t *node;
    s_item_t *items; // Owned.
    size_t count;
} s_job_t;

static bool s_read (s_job_t *job, const raft_call_asked_t *asked)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, asked->body, asked->bytes);
    bool is_sound = true;
    while (is_sound && msgpack_cursor_left (&cursor) > 0 && job->count < ITEMS_MAX) {
        if ((job->count & (job->count - 1)) == 0) {
            job->items = dt_realloc (job->items, (2 * job->count + 1) * sizeof *job->items);
        }
        s_item_t *item = &job->items[job->count++];
        *item = (s_item_t){0};
        const uint32_t elements = msgpack_cursor_array (&cursor);
        item->link.kind = (dtkv_link_kind_t) msgpack_cursor_uint_max (&cursor, DTKV_LINK_BOUND);
        item->link.group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        item->link.path = msgpack_cursor_bytes (&cursor);
        item->asker = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        is_sound = cursor.rc == 0 && elements == 4 && item->link.path.bytes > 0 && item->asker != 0;
    }
    return is_sound;
}

// A follower, or a leader that is still replaying its log, could answer with the state of long ago.
static void s_visit_core (void *argument, const raft_inspected_t *seen)
{
    s_job_t *job = argument;
    raft_status_t status = {0};
    if (seen->core) {
        raft_core_status (seen->core, &status);
    }
    for (size_t i = 0; i < job->count; i++) {
        if (job->items[i].link.group == seen->group_id) {
            job->items[i].leader = status.leader;
            job->items[i].is_led = status.caught_up;
        }
    }
}

static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    s_job_t *job = argument;
    for (size_t i = 0; i < job->count; i++) {
        s_item_t *item = &job->items[i];
        if (item->link.group == seen->group_id && item->is_led && !item->is_answered &&
            dtkv_machine_is (seen->machine)) {
            const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (seen->machine));
            item->is_hint = dtkv_exchange_answer (tree, item->asker, &item->link, &item->records);
            item->is_answered = true;
        }
    }
}

static void s_inspect (void *argument)
{
    s_job_t *job = argument;
    raft_node_inspect (job->node, &(raft_inspection_t){RAFT_INSPECT_CORES, 0, s_visit_core, job});
    raft_node_inspect (job->node,
                       &(raft_inspection_t){RAFT_INSPECT_MACHINES, 0, s_visit_machine, job});
}

static void s_hint (quota_sync_t *self, const s_item_t *item, uint32_t node)
{
    if (self->hints_count == ITEMS_MAX) {
        return;
    }
    const msgpack_slice_t path = item->link.path;
    self->hints = dt_realloc (self->hints, (self->hints_count + 1) * sizeof *self->hints);
    self->hints[self->hints_count++] = (quota_hint_t){
        .group = item->link.group,
        .link = {DTKV_LINK_BOUND, item->asker, {dt_memdup (path.data, path.bytes), path.bytes}},
        .node = node,
    };
    fiber_condition_signal_later (self->service.wanted);
}

void quota_hints_free (quota_hint_t *hints, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free ((void *) hints[i].link.path.data);
    }
    free (hints);
}

void quota_sync_answer (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    if (asked->group_id != 0) {
        quota_sync_answer_renewal (argument, asked, reply);
        return;
    }
    quota_sync_t *self = argument;
    s_job_t job = {.node = raft_calls_node (self->service.calls)};
    if (!s_read (&job, asked)) {
        reply->code = DT_ERR_MALFORMED;
        free (job.items);
        return;
    }
    group_service_run_apart (s_inspect, &job);
    for (size_t i = 0; i < job.count; i++) {
        s_item_t *item = &job.items[i];
        if (item->is_answered) {
            msgpack_write_bin (&reply->body, item->records.data, (uint32_t) item->records.bytes);
        } else {
            msgpack_write_uint (&reply->body, item->leader);
        }
        if (item->is_hint) {
            s_hint (self, item, asked->sender.node_id);
        }
        dt_buffer_deinit (&item->records);
    }
    free (job.items);
}
