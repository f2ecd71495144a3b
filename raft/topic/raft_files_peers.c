// raft_files_peers - exchanges blocks with other replicas, and gives them to backups.
//
// Every request stands for itself, and is simply repeated if its answer is lost. The bodies of FILE_ASK
// and FILE_BLOCKS begin alike. Numbers are little-endian.
//
//     0  u32 format (1)
//     4  u64 topic id
//    12  u64 first offset of the file
//    20  u32 first block
//    24  u32 number of blocks, 1 to 128
//    28      FILE_BLOCKS only: the blocks. Those that the sender lacks are zeros.
//
// At a low pace, a request may wait for long. If it is repeated meanwhile, the answer is a FILE_BLOCKS
// without blocks, which tells the node to keep waiting.
//
// Blocks carry their own checksums, which cover their place. The body of LOW_ON_SPACE is the format.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/core/raft_message.h"
#include "raft/topic/raft_files_internal.h"
#include "storage/storage_bytes.h"
#include "transport/protocol/protocol_operation.h"

#define JOB_NS (5 * FILES_SECOND_NS) // A node that still waits has repeated its request by then.
#define CROSSING_NS (FILES_SECOND_NS / 2) // A request is repeated after a second at the earliest.

enum {
    FORMAT = 1,
    HEAD_BYTES = 28,
    ASKS_MAX = 3,         // Each waits twice as long as the one before.
    MEMBER_ASKS_MAX = 20, // A group that is recovering does not know its members yet.
    OWNER_JOBS_MAX = 16,
    JOBS_MAX = 1024,
    CODE_NOT_FOUND = 2, // docs/internals/PROTOCOL.md, section 6
};

struct files_ask {
    files_ask_t *next;
    uint32_t node_id;
    files_range_t range;
    uint8_t *blocks;
    bool is_answered;
    int unanswered; // How often it was sent since the node last said that it is queued.
};

struct files_job {
    raft_job_t job;
    files_job_t *next;
    files_range_t range;
    uint32_t node_id;         // The node that asks, if it is not a backup.
    net_requests_t *requests; // Owned: the request of a backup, or NULL.
};

static bool s_is_valid (files_range_t range, uint32_t count_max)
{
    return range.count > 0 && range.count <= count_max && range.from <= TOPIC_FILE_BLOCKS_MAX;
}

// Takes the blob, which may be NULL.
static void s_send (raft_files_t *self, uint32_t node_id, uint8_t kind, files_range_t range,
                    dt_blob_t *blob)
{
    peer_message_t *message = peer_message_new ();
    message->node_id = node_id;
    message->group_id = self->options.group_id;
    message->kind = kind;
    message->channel = blob ? PEER_BULK : PEER_CONTROL;
    uint8_t *head = dt_buffer_reserve (&message->head, HEAD_BYTES);
    bytes_put_u32 (head, FORMAT);
    bytes_put_u64 (head + 4, range.id.topic);
    bytes_put_u64 (head + 12, range.id.first);
    bytes_put_u32 (head + 20, range.from);
    bytes_put_u32 (head + 24, range.count);
    message->head.bytes = kind == RAFT_MESSAGE_LOW_ON_SPACE ? 4 : HEAD_BYTES;
    if (blob) {
        message->blob = blob;
        message->data = dt_blob_data (blob);
        message->bytes = dt_blob_bytes (blob);
    }
    actor_answer (self->options.actor, self->options.peers, &message->message);
}

// --- asking

raft_node_list_t raft_files_others (raft_files_t *self)
{
    const uint64_t answered = self->members_answered;
    for (int i = 0; i < MEMBER_ASKS_MAX && !self->ended_rc && answered == self->members_answered;
         i++) {
        raft_files_tell_group (self, FILES_MEMBERS, sizeof (files_members_t));
        const int64_t until_ns = fiber_now_ns () + FILES_SECOND_NS / 4;
        while (answered == self->members_answered && !self->ended_rc &&
               fiber_now_ns () < until_ns) {
            (void) fiber_condition_wait (self->changed, until_ns);
        }
    }
    return self->options.peers ? self->others : (raft_node_list_t){0};
}

// Wait for the answer to a request that was sent once.
static bool s_await (raft_files_t *self, files_ask_t *ask)
{
    for (;;) {
        const int64_t until_ns = fiber_now_ns () + (FILES_SECOND_NS << ask->unanswered++);
        while (!ask->is_answered && !self->ended_rc && fiber_now_ns () < until_ns) {
            (void) fiber_condition_wait (self->changed, until_ns);
        }
        if (ask->is_answered || self->ended_rc || ask->unanswered == ASKS_MAX) {
            return ask->is_answered;
        }
        s_send (self, ask->node_id, RAFT_MESSAGE_FILE_ASK, ask->range, NULL);
    }
}

// A long range takes several requests at once, which nodes of every version queue.
bool raft_files_ask (raft_files_t *self, uint32_t node_id, files_range_t range, uint8_t *blocks)
{
    dt_assert (range.count <= FILES_RANGE_BLOCKS);
    files_ask_t asks[FILES_RANGE_BLOCKS / FILES_PIECE_BLOCKS];
    size_t count = 0;
    bool is_answered = !self->ended_rc;
    for (uint32_t at = 0; is_answered && at < range.count; at += FILES_PIECE_BLOCKS) {
        const uint32_t left = range.count - at;
        const files_range_t part = {range.id, range.from + at,
                                    left < FILES_PIECE_BLOCKS ? left : FILES_PIECE_BLOCKS};
        asks[count] = (files_ask_t){
            self->asks, node_id, part, blocks + (size_t) at * TOPIC_BLOCK_BYTES, false, 0};
        self->asks = &asks[count++];
        s_send (self, node_id, RAFT_MESSAGE_FILE_ASK, part, NULL);
    }
    for (size_t i = 0; i < count; i++) {
        is_answered = is_answered && s_await (self, &asks[i]);
        files_ask_t **link = &self->asks;
        while (*link != &asks[i]) {
            link = &(*link)->next;
        }
        *link = asks[i].next;
    }
    return is_answered;
}

static void s_on_blocks (raft_files_t *self, const peer_message_t *message, files_range_t range)
{
    for (files_ask_t *ask = self->asks; ask; ask = ask->next) {
        if (ask->node_id == message->node_id && memcmp (&ask->range, &range, sizeof range) == 0) {
            memcpy (ask->blocks, message->data + HEAD_BYTES, message->bytes - HEAD_BYTES);
            ask->is_answered |= message->bytes > HEAD_BYTES;
            ask->unanswered = 0;
        }
    }
    fiber_condition_signal_all (self->changed);
}

void raft_files_announce_low (raft_files_t *self)
{
    const dt_env_t *env = self->options.env;
    atomic_store (&self->options.gate->low_until_ns, env->now_ns (env) + RAFT_TOPIC_LOW_NS);
    const raft_node_list_t others = raft_files_others (self);
    for (uint32_t i = 0; i < others.count; i++) {
        s_send (self, others.ids[i], RAFT_MESSAGE_LOW_ON_SPACE, (files_range_t){0}, NULL);
    }
}

// --- answering

static void s_answer_backup (raft_files_t *self, net_requests_t *requests,
                             const net_answer_t *answer)
{
    net_replies_t *replies = net_replies_new ();
    net_replies_add (replies, requests, 0, answer);
    net_replies_send (&replies, self->options.actor, requests->net);
    net_requests_free (requests);
}

// The code for a backup that wants these blocks. Damage is reported, so that it gets repaired.
static int s_verify (raft_files_t *self, files_range_t range, const uint8_t *blocks)
{
    for (uint32_t i = 0; i < range.count; i++) {
        if (topic_block_is_sound (blocks + (size_t) i * TOPIC_BLOCK_BYTES, range.id,
                                  range.from + i)) {
            continue;
        }
        const raft_file_t *file = raft_file_find (&self->table, range.id);
        if (file && !file->is_live && range.from + i < file->written) {
            raft_files_report_gone (self, file);
        }
        if (!file || !file->is_live || range.from + i >= file->written) {
            return CODE_NOT_FOUND;
        }
        return raft_files_report_damage (self, range.id, range.from + i) ? DT_ERR_CORRUPT
                                                                         : DT_ERR_NOT_READY;
    }
    return 0;
}

static void s_serve_backup (raft_files_t *self, net_requests_t *requests, int code,
                            const dt_blob_t *blob)
{
    dt_buffer_t body = {0};
    if (code == 0) {
        msgpack_write_bin (&body, dt_blob_data (blob), (uint32_t) dt_blob_bytes (blob));
    }
    const char *text =
        code == CODE_NOT_FOUND
            ? "this node does not have those blocks, or has deleted them: take a new snapshot"
        : code == DT_ERR_CORRUPT ? "the message file is damaged, and this node could not repair it"
        : code == DT_ERR_NOT_READY ? "this node is repairing the message file; try again soon"
                                   : NULL;
    s_answer_backup (
        self, requests,
        &(net_answer_t){.code = code, .body = body.data, .body_bytes = body.bytes, .text = text});
    dt_buffer_deinit (&body);
}

static void s_serve (raft_files_t *self, const files_job_t *job)
{
    const files_range_t range = job->range;
    dt_blob_t *blob = dt_blob_new ((size_t) range.count * TOPIC_BLOCK_BYTES);
    files_handle_t handle = {.files = self, .id = range.id};
    raft_files_read_any (&handle, range.from, range.count, dt_blob_data (blob));
    raft_files_close (&handle);
    const int code = s_verify (self, range, dt_blob_data (blob));
    if (job->requests) {
        s_serve_backup (self, job->requests, code, blob);
        dt_blob_unref (&blob);
        return;
    }
    if (self->credit_blocks >= range.count) {
        self->credit_blocks -= range.count;
    } else {
        self->is_pacing = true;
        raft_files_sleep (
            self, raft_pace_take (self->options.pace, dt_blob_bytes (blob), fiber_now_ns ()));
        self->is_pacing = false;
    }
    s_send (self, job->node_id, RAFT_MESSAGE_FILE_BLOCKS, range, blob);
    self->last_answer.node_id = job->node_id;
    self->last_answer.range = range;
    self->last_answer.until_ns = fiber_now_ns () + CROSSING_NS;
}

static void s_run (void *argument)
{
    raft_files_t *self = argument;
    while (!raft_turns_is_empty (self->served)) {
        files_job_t *job = (files_job_t *) raft_turns_next (self->served).job;
        raft_turns_charge (self->served, job->range.count, true);
        if (job->requests || (!self->ended_rc && fiber_now_ns () < job->job.deadline_ns)) {
            s_serve (self, job);
        }
        files_job_t **link = &self->jobs;
        while (*link != job) {
            link = &(*link)->next;
        }
        *link = job->next;
        free (job);
        fiber_yield ();
    }
    raft_turns_destroy (&self->served);
    raft_files_end_task (self, FILES_SERVE);
}

// Turns count blocks here, and the limits count requests.
static bool s_queue (raft_files_t *self, uint64_t owner, files_job_t wanted)
{
    if (!self->served) {
        self->served =
            raft_turns_new (&(raft_turns_options_t){FILES_PIECE_BLOCKS, OWNER_JOBS_MAX, JOBS_MAX});
        raft_files_start_task (self, FILES_SERVE, s_run, self);
    }
    files_job_t *job = dt_memdup (&wanted, sizeof wanted);
    job->job = (raft_job_t){.deadline_ns = fiber_now_ns () + JOB_NS, .bytes = 1};
    const bool is_queued = raft_turns_add (self->served, owner, &job->job);
    if (is_queued) {
        job->next = self->jobs;
        self->jobs = job;
    } else {
        free (job);
    }
    return is_queued;
}

void raft_files_take_backup (raft_files_t *self, net_requests_t *requests)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, requests->items->body, requests->items->body_bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const uint64_t index = msgpack_cursor_uint (&cursor);
    files_job_t job = {.requests = requests};
    job.range.id.topic = msgpack_cursor_uint (&cursor);
    job.range.id.first = msgpack_cursor_uint (&cursor);
    job.range.from = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    job.range.count = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    if (cursor.rc != 0 || elements < 5 || !s_is_valid (job.range, FILES_RANGE_BLOCKS)) {
        s_answer_backup (self, requests,
                         &(net_answer_t){.code = DT_ERR_MALFORMED,
                                         .text = protocol_row (PROTOCOL_TOPIC_FILE_READ)->form});
        return;
    }
    raft_files_pin (self, index);
    if (!s_queue (self, net_client_owner (requests->clients), job)) {
        s_answer_backup (self, requests, &(net_answer_t){.code = DT_ERR_BUSY});
    }
}

static void s_on_ask (raft_files_t *self, uint32_t node_id, files_range_t range)
{
    if (node_id == self->last_answer.node_id && fiber_now_ns () < self->last_answer.until_ns &&
        memcmp (&self->last_answer.range, &range, sizeof range) == 0) {
        return;
    }
    for (files_job_t *job = self->jobs; job; job = job->next) {
        if (job->node_id == node_id && memcmp (&job->range, &range, sizeof range) == 0) {
            job->job.deadline_ns = fiber_now_ns () + JOB_NS;
            if (self->is_pacing) { // If the disk hangs instead, the node had better ask another.
                s_send (self, node_id, RAFT_MESSAGE_FILE_BLOCKS, range, NULL);
            }
            return;
        }
    }
    (void) s_queue (self, node_id, (files_job_t){.range = range, .node_id = node_id});
}

static bool s_handle (raft_files_t *self, const peer_message_t *message)
{
    const uint8_t *data = message->data;
    if (message->bytes < 4 || bytes_get_u32 (data) != FORMAT) {
        return false;
    }
    if (message->bytes < HEAD_BYTES) {
        return false;
    }
    const files_range_t range = {{bytes_get_u64 (data + 4), bytes_get_u64 (data + 12)},
                                 bytes_get_u32 (data + 20),
                                 bytes_get_u32 (data + 24)};
    const bool asks = message->kind == RAFT_MESSAGE_FILE_ASK;
    const bool has_blocks =
        !asks && message->bytes == HEAD_BYTES + (size_t) range.count * TOPIC_BLOCK_BYTES;
    if (!s_is_valid (range, FILES_PIECE_BLOCKS) || (message->bytes != HEAD_BYTES && !has_blocks)) {
        return false;
    }
    if (asks) {
        s_on_ask (self, message->node_id, range);
    } else {
        s_on_blocks (self, message, range);
    }
    return true;
}

void raft_files_take_peer (raft_files_t *self, peer_message_t *message)
{
    if (!s_handle (self, message)) {
        dt_log_warn (self->options.env, actor_name (self->options.actor),
                     "ignoring a malformed message of kind %u from node %u", message->kind,
                     message->node_id);
    }
    peer_message_destroy (&message);
}
