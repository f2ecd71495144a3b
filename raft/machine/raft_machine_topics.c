// raft_machine_topics - passes a machine's blocks and planned reads on, and keeps the reads that wait at
// the end of a topic.
//
// A waiting read costs nothing while other keys and topics change. When its own topic or the access
// rules change, it is run again in its owner's turn, so its permissions are checked again too. The net
// actor counts waiting reads in the pool `waits`.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_internal.h"
#include "raft/machine/raft_topic_messages.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_hello.h"

enum { BUCKETS = 1024, MS_NS = 1000000, SWEEP_EVERY_NS = 20 * MS_NS };

enum { PRESENCE_EVERY_NS = 1000 * MS_NS }; // How often waits are checked for closed connections.

// The lists hold raft_topic_read_t, linked by message.next. job.deadline_ns is the end of the wait.
struct raft_topic_waiters {
    actor_message_t *buckets[BUCKETS]; // By the hash of the topic's id.
    actor_message_t *woken;
    size_t count;     // In all lists.
    int64_t sweep_ns; // When the deadlines are checked next.
};

static void s_free_changes (actor_message_t *message)
{
    raft_topic_outbox_deinit (&((raft_topic_changes_t *) message)->outbox);
    free (message);
}

static void s_free_read (actor_message_t *message)
{
    const raft_topic_read_t *read = (raft_topic_read_t *) message;
    if (read->requests) {
        net_requests_free (read->requests);
    }
    if (read->copy) {
        actor_message_t *copy = &read->copy->message;
        actor_message_free (&copy);
    }
    free (message);
}

static actor_message_t **s_bucket (raft_topic_waiters_t *self, uint64_t topic)
{
    return &self->buckets[dt_hash_mix (topic) % BUCKETS];
}

static void s_push (actor_message_t **list, raft_topic_read_t *read)
{
    read->message.next = *list;
    *list = &read->message;
}

static raft_topic_read_t *s_pop (actor_message_t **list)
{
    raft_topic_read_t *read = (raft_topic_read_t *) *list;
    *list = read->message.next;
    return read;
}

static void s_wake (raft_topic_waiters_t *self, uint64_t topic)
{
    for (actor_message_t **link = s_bucket (self, topic); *link;) {
        if (((raft_topic_read_t *) *link)->plan.page.topic == topic) {
            s_push (&self->woken, s_pop (link));
        } else {
            link = &(*link)->next;
        }
    }
}

void raft_machine_wake_topic_waits (raft_machine_host_t *self)
{
    raft_topic_waiters_t *waiters = self->topic_waiters;
    for (size_t i = 0; waiters && i < BUCKETS; i++) {
        while (waiters->buckets[i]) {
            s_push (&waiters->woken, s_pop (&waiters->buckets[i]));
        }
    }
}

void raft_machine_send_outbox (raft_machine_host_t *self)
{
    if (!self->outbox || self->outbox->changes.bytes == 0) {
        return;
    }
    size_t count;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (self->outbox, &count);
    bool changes_files = false;
    for (size_t i = 0; i < count; i++) {
        changes_files |= changes[i].kind != RAFT_TOPIC_WAKE;
        if (changes[i].kind == RAFT_TOPIC_WAKE) {
            raft_machine_note_served (self, changes[i].file.topic);
        }
        if (changes[i].kind == RAFT_TOPIC_WAKE && self->topic_waiters) {
            s_wake (self->topic_waiters, changes[i].file.topic);
        }
    }
    if (!changes_files) {
        raft_topic_outbox_deinit (self->outbox);
        return;
    }
    raft_topic_changes_t *message = dt_malloc (sizeof *message);
    *message = (raft_topic_changes_t){{.type = MACHINE_TOPIC_CHANGES, .free_fn = s_free_changes},
                                      *self->outbox};
    *self->outbox = (raft_topic_outbox_t){0};
    actor_answer (self->actor, self->snapshot, &message->message);
}

// When a read that waits at this time is looked at again.
static int64_t s_due_ns (const raft_topic_read_t *read, int64_t now_ns)
{
    const bool is_later = read->job.deadline_ns - now_ns > PRESENCE_EVERY_NS;
    return is_later && read->requests->clients->presence.cell ? now_ns + PRESENCE_EVERY_NS
                                                              : read->job.deadline_ns;
}

static void s_refuse (raft_machine_host_t *self, raft_topic_read_t *read, const char *why)
{
    net_replies_refuse (raft_machine_replies_to (self, read->requests->net), read->requests, 0, 1,
                        DT_ERR_BUSY, why, NULL);
    s_free_read (&read->message);
}

// The wait ends early enough for the empty reply to arrive before the client's own timeout.
static void s_let_wait (raft_machine_host_t *self, raft_topic_read_t *read)
{
    if (!self->topic_waiters) {
        self->topic_waiters = dt_zalloc (1, sizeof *self->topic_waiters);
        self->topic_waiters->sweep_ns = FIBER_FOREVER;
    }
    raft_topic_waiters_t *waiters = self->topic_waiters;
    const int64_t now_ns = self->env->now_ns (self->env);
    const int64_t allowed_ns = (read->requests->deadline_ns - now_ns) / 4 * 3;
    const int64_t wanted_ns = (int64_t) read->plan.wait_ms * MS_NS;
    read->job.deadline_ns = now_ns + (wanted_ns < allowed_ns ? wanted_ns : allowed_ns);
    if (s_due_ns (read, now_ns) < waiters->sweep_ns) {
        waiters->sweep_ns = s_due_ns (read, now_ns);
    }
    s_push (s_bucket (waiters, read->plan.page.topic), read);
    waiters->count++;
}

static raft_topic_read_t *s_new_read (raft_machine_host_t *self, const dt_buffer_t *plan)
{
    dt_assert (plan->bytes >= sizeof (raft_topic_plan_t));
    const size_t tail_bytes = plan->bytes - sizeof (raft_topic_plan_t);
    raft_topic_read_t *read = dt_malloc (sizeof *read + tail_bytes);
    *read = (raft_topic_read_t){
        .message = {.type = MACHINE_TOPIC_READ, .free_fn = s_free_read},
        .tail_bytes = tail_bytes,
    };
    memcpy (&read->plan, plan->data, sizeof read->plan);
    memcpy (read->tail, plan->data + sizeof read->plan, tail_bytes);
    raft_machine_send_outbox (self); // The blocks that the plan names must arrive before it.
    return read;
}

void raft_machine_plan_copy (raft_machine_host_t *self, machine_copy_t *copy)
{
    dt_buffer_clear (&self->body);
    copy->operation = self->talk.plan_copy (self->machine, &self->body, &copy->payload);
    if (self->body.bytes == 0) {
        copy->is_read = copy->is_reduced = copy->operation != 0; // It copies no messages.
        actor_answer (self->actor, self->group, &copy->message);
        return;
    }
    raft_topic_read_t *read = s_new_read (self, &self->body);
    read->copy = copy;
    actor_answer (self->actor, self->snapshot, &read->message);
}

void raft_machine_take_plan (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at,
                             uint64_t index)
{
    raft_topic_read_t *read = s_new_read (self, &self->body);
    read->requests = net_requests_copy (requests, at);
    raft_machine_note_reader (self, read->plan.page.topic, read->requests->clients->presence,
                              read->plan.wait_ms == 0);
    read->index = index;
    read->digest = requests->items[at].want_digest ? self->machine->ops->digest (self->machine) : 0;
    if (read->plan.wait_ms > 0 && read->requests->clients->terms.may_not_wait) {
        s_refuse (self, read, "this client has reached its share of waits (see dtctl usage)");
    } else if (read->plan.wait_ms > 0) {
        s_let_wait (self, read);
    } else {
        read->requests->received_ns =
            requests->received_ns; // Its latency counts, unless it has waited.
        actor_answer (self->actor, self->snapshot, &read->message);
    }
}

// Whether a take has the argument read-from, whose only value is 0. The store ignores it.
static bool s_wants_message (const net_request_t *take, msgpack_slice_t *path)
{
    enum { READ_FROM_AT = 5 };
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, take->body, take->body_bytes);
    if (msgpack_cursor_array (&cursor) <= READ_FROM_AT) {
        return false;
    }
    *path = msgpack_cursor_bytes (&cursor);
    for (int i = 1; i < READ_FROM_AT; i++) {
        msgpack_cursor_skip (&cursor, 0);
    }
    return msgpack_cursor_uint (&cursor) == 0 && cursor.rc == 0;
}

// Run the take_read that the client would send next. NULL unless the message is in the topic's files.
static raft_topic_read_t *s_plan_job (raft_machine_host_t *self, msgpack_slice_t path,
                                      uint64_t token)
{
    dt_buffer_t body = {0}, plan = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (&body, token);
    const int code =
        self->machine->ops->query (self->machine, PROTOCOL_TAKE_READ, body.data, body.bytes, &plan);
    raft_topic_read_t *read = code == RAFT_READ_PLANNED ? s_new_read (self, &plan) : NULL;
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&plan);
    return read;
}

bool raft_machine_forward_take (raft_machine_host_t *self, const net_requests_t *requests,
                                uint32_t at, uint64_t index, int64_t work_ns)
{
    const net_request_t *take = &requests->items[at];
    msgpack_slice_t path;
    if (!self->outbox || self->ending || take->want_digest || take->tracked_id ||
        !s_wants_message (take, &path)) {
        return false;
    }
    msgpack_cursor_t reply;
    msgpack_cursor_init (&reply, self->body.data, self->body.bytes);
    const uint32_t count = msgpack_cursor_array (&reply);
    const msgpack_slice_t elements = {reply.place, (size_t) (reply.end - reply.place)};
    (void) msgpack_cursor_uint (&reply);
    const uint64_t token = msgpack_cursor_uint (&reply);
    const uint64_t jobs = msgpack_cursor_uint (&reply);
    raft_topic_read_t *read = jobs == 1 ? s_plan_job (self, path, token) : NULL;
    if (!read) {
        return false;
    }
    dt_assert (count == RAFT_TAKEN_ELEMENTS);
    dt_assert (elements.bytes <= sizeof read->taken.elements);
    read->taken = (raft_taken_t){.work_ns = work_ns, .bytes = elements.bytes};
    memcpy (read->taken.elements, elements.data, elements.bytes);
    read->index = index;
    read->requests = net_requests_copy (requests, at);
    read->requests->received_ns = requests->received_ns;
    read->requests->passed = *self->passed;
    actor_answer (self->actor, self->snapshot, &read->message);
    return true;
}

// The reply is the one that was true when the wait began.
static void s_answer_empty (raft_machine_host_t *self, raft_topic_read_t *read)
{
    dt_buffer_clear (&self->body);
    protocol_topic_page_write (&read->plan.page, 0, &self->body);
    net_replies_add (raft_machine_replies_to (self, read->requests->net), read->requests, 0,
                     &(net_answer_t){.index = read->index,
                                     .body = self->body.data,
                                     .body_bytes = self->body.bytes,
                                     .has_digest = read->requests->items->want_digest,
                                     .digest = read->digest});
    self->topic_waiters->count--;
    s_free_read (&read->message);
}

// End the waits of a list that last no longer than `until_ns`.
static void s_sweep (raft_machine_host_t *self, actor_message_t **link, int64_t until_ns)
{
    while (*link) {
        const raft_topic_read_t *read = (raft_topic_read_t *) *link;
        if (transport_presence_is_gone (&read->requests->clients->presence)) {
            self->topic_waiters->count--;
            s_refuse (self, s_pop (link), "the connection seemed to be closed; try again");
            continue;
        }
        const int64_t deadline_ns = s_due_ns (read, until_ns);
        if (deadline_ns <= until_ns) {
            s_answer_empty (self, s_pop (link));
            continue;
        }
        const int64_t next_ns =
            deadline_ns - until_ns > SWEEP_EVERY_NS ? deadline_ns : until_ns + SWEEP_EVERY_NS;
        if (next_ns < self->topic_waiters->sweep_ns) {
            self->topic_waiters->sweep_ns = next_ns;
        }
        link = &(*link)->next;
    }
}

static void s_sweep_all (raft_machine_host_t *self, int64_t until_ns)
{
    raft_topic_waiters_t *waiters = self->topic_waiters;
    waiters->sweep_ns = FIBER_FOREVER;
    s_sweep (self, &waiters->woken, until_ns);
    for (size_t i = 0; i < BUCKETS; i++) {
        s_sweep (self, &waiters->buckets[i], until_ns);
    }
    if (waiters->count == 0) {
        free (waiters);
        self->topic_waiters = NULL;
    }
    raft_machine_send_replies (self);
}

void raft_machine_end_topic_waits (raft_machine_host_t *self)
{
    if (self->topic_waiters) {
        s_sweep_all (self, INT64_MAX);
    }
}

void raft_machine_settle_topics (raft_machine_host_t *self)
{
    raft_machine_send_outbox (self);
    raft_topic_waiters_t *waiters = self->topic_waiters;
    if (!waiters) {
        return;
    }
    for (; waiters->woken; waiters->count--) {
        raft_topic_read_t *read = s_pop (&waiters->woken);
        raft_machine_defer_reads (self, read->requests, 0);
        free (read);
    }
    const int64_t until_ns = self->ending ? INT64_MAX : self->env->now_ns (self->env);
    if (until_ns >= waiters->sweep_ns) {
        s_sweep_all (self, until_ns);
    }
}

int64_t raft_machine_topics_due_ns (const raft_machine_host_t *self)
{
    return self->topic_waiters ? self->topic_waiters->sweep_ns : FIBER_FOREVER;
}

uint32_t raft_machine_topic_status (const raft_machine_host_t *self, dt_buffer_t *map)
{
    const raft_topic_gate_t *gate = self->topic_gate;
    if (!gate) {
        return 0;
    }
    protocol_status_add_uint (map, "topic_waiting_reads",
                              self->topic_waiters ? self->topic_waiters->count : 0);
    protocol_status_add_uint (map, "topic_disk_reads", atomic_load (&gate->disk_reads));
    protocol_status_add_uint (map, "topic_unwritten_bytes", atomic_load (&gate->unwritten));
    protocol_status_add_uint (map, "topic_damaged_files", atomic_load (&gate->damaged_files));
    protocol_status_add_uint (map, "topic_repaired_blocks", atomic_load (&gate->repaired_blocks));
    return 5;
}
