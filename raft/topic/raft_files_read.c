// raft_files_read - carries out the reads that the state machine has planned.
//
// One fiber serves the hot reads, which start in memory. It hands the others to a second fiber, so that
// readers at the end of a topic never wait for the disk. In both, owners take turns.
//
// The reply to a take waits for neither. It gets its message only if that is short and in memory. Otherwise
// the worker sends a read, whose blocks then stay in memory for the next takes.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_aligned.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/topic/raft_files_internal.h"
#include "storage/topic/topic_scan.h"

enum {
    WINDOW_BLOCKS = 64,
    QUANTUM_NS = 1000 * 1000,
    OWNER_BYTES_MAX = 8 * 1024 * 1024,
    BYTES_MAX = 32 * 1024 * 1024,
    READ_BYTES = 512, // The memory of a queued read, without its tail and its request's body.
    SLICE_BYTES = 256 * 1024,    // Other fibers run after so many bytes of replies.
    READ_COST_BYTES = 4096,      // What each reply counts beyond its length.
    TAKEN_BYTES_MAX = 16 * 1024, // Of a message in the reply to a take.
    HOT = 0,
    COLD = 1,
};

// Where the blocks of one read come from.
typedef struct {
    files_handle_t handle;
    const raft_topic_read_t *read;
    const raft_file_t *hot; // For a hot read: the file, or NULL if all is in the tail.
    uint8_t *window;        // For a cold read: space for WINDOW_BLOCKS.
    uint32_t window_from;
    uint32_t window_count;
    bool is_lost; // A damaged block was met, and its repair has failed.
    dt_buffer_t items;
    dt_buffer_t body;
    uint8_t tail[TOPIC_BLOCK_BYTES];
} s_reader_t;

static void s_queue (raft_files_t *self, int queue, raft_topic_read_t *read);

static const uint8_t *s_load (void *context, uint32_t number, bool reads_on)
{
    s_reader_t *self = context;
    const topic_extent_t *file = &self->read->plan.file;
    if (number == file->blocks) {
        return self->tail;
    }
    if (!self->window) {
        return raft_file_block (self->hot, number);
    }
    if (number < self->window_from || number - self->window_from >= self->window_count) {
        const uint32_t wanted = reads_on ? WINDOW_BLOCKS : 1;
        self->window_from = number;
        self->window_count = file->blocks - number < wanted ? file->blocks - number : wanted;
        raft_files_read_any (&self->handle, number, self->window_count, self->window);
    }
    const uint8_t *block = self->window + (size_t) (number - self->window_from) * TOPIC_BLOCK_BYTES;
    return topic_block_is_sound (block, file->id, number) ||
                   dt_planted (DT_PLANTED_TOPIC_BLOCK_UNVERIFIED)
               ? block
               : NULL;
}

static void s_answer_client (raft_files_t *self, const raft_topic_read_t *read, net_answer_t answer)
{
    net_replies_t *replies = net_replies_new ();
    answer.index = answer.code == 0 ? read->index : 0;
    answer.has_digest = answer.code == 0 && read->requests->items->want_digest;
    answer.digest = read->digest;
    answer.passed = &read->requests->passed;
    answer.now_ns = self->options.env->now_ns (self->options.env);
    net_replies_add (replies, read->requests, 0, &answer);
    if (read->taken.bytes > 0 && read->requests->items->weight.is_open_ended) {
        net_replies_note_work (replies, read->taken.work_ns);
    }
    if (read->taken.bytes == 0 && net_requests_are_slow (read->requests, answer.now_ns)) {
        net_replies_tell_slow (replies, read->requests,
                               &(net_end_t){0, 1, answer.code, answer.passed}, answer.now_ns);
    }
    net_replies_send (&replies, self->options.actor, read->requests->net);
}

static void s_answer (raft_files_t *self, raft_topic_read_t *read, net_answer_t answer)
{
    if (read->requests) {
        s_answer_client (self, read, answer);
    } else {
        read->copy->is_read = answer.code == 0;
        read->copy->is_reduced = read->copy->is_read && read->plan.reduce;
        if (read->copy->is_reduced) {
            read->plan.reduce (answer.body, answer.body_bytes, &read->copy->payload);
        } else {
            dt_buffer_append (&read->copy->payload, answer.body, answer.body_bytes);
        }
        actor_answer (self->options.actor, self->options.group, &read->copy->message);
        read->copy = NULL;
    }
    actor_message_t *message = &read->message;
    actor_message_free (&message);
}

// The file may also have been dropped since the read was planned. The client learns that when it retries.
static void s_answer_damage (s_reader_t *self, raft_topic_read_t *read, topic_scan_t *scan)
{
    raft_files_t *files = self->handle.files;
    if (!self->is_lost) {
        s_answer (
            files, read,
            (net_answer_t){
                .code = DT_ERR_NOT_READY,
                .text =
                    "this node is repairing or has just deleted these messages; try again soon"});
        return;
    }
    const uint64_t from =
        scan->offset > read->plan.page.offset ? scan->offset : read->plan.page.offset;
    uint64_t end = topic_scan_end_of_damage (scan);
    end = end > from ? end : from + 1;
    char text[256];
    snprintf (
        text, sizeof text,
        "the messages at offsets %" PRIu64 " to %" PRIu64 " are damaged on node %" PRIu32
        ", and no other node that it can reach has them; reading can continue at offset %" PRIu64,
        from, end - 1, files->options.node_id, end);
    s_answer (files, read, (net_answer_t){.code = DT_ERR_CORRUPT, .text = text});
}

// Collect messages from the current one on. The messages before a damaged block are delivered.
static int s_collect (s_reader_t *self, topic_scan_t *scan, uint32_t *count)
{
    const raft_topic_plan_t *plan = &self->read->plan;
    dt_buffer_t *items = &self->items;
    int rc = 0;
    while (rc == 0 && (*count == 0 || items->bytes + scan->bytes <= plan->bytes_max)) {
        const size_t before = items->bytes;
        msgpack_write_array (items, 2);
        msgpack_write_uint (items, scan->time_ms);
        rc = topic_scan_copy (scan, items);
        if (rc != 0) {
            items->bytes = before;
        } else if (++*count == plan->items_max) {
            break;
        } else {
            rc = topic_scan_next (scan);
        }
    }
    return rc;
}

static topic_target_t s_target (const raft_topic_read_t *read)
{
    return (topic_target_t){read->plan.page.offset, read->plan.time_ms};
}

// Most readers continue where their last read ended.
static uint32_t *s_hint (raft_files_t *self, uint64_t topic, uint64_t offset)
{
    const size_t count = sizeof self->read_hints / sizeof *self->read_hints;
    return &self->read_hints[dt_hash_mix (dt_hash_mix (topic) + offset) % count];
}

static topic_scan_t s_new_scan (s_reader_t *self)
{
    const raft_topic_plan_t *plan = &self->read->plan;
    return (topic_scan_t){
        .load = s_load,
        .context = self,
        .first = plan->file.id.first,
        .end = plan->file_end,
        .blocks = plan->file.blocks + (self->read->tail_bytes > 0),
        .guess = *s_hint (self->handle.files, plan->file.id.topic, plan->page.offset),
    };
}

// After a cold read of one short message: keep its blocks if takes have been looking in this file.
static void s_keep_window (const s_reader_t *self)
{
    raft_files_t *files = self->handle.files;
    const raft_topic_budget_t *budget = files->options.gate->budget;
    raft_file_t *file = raft_file_find (&files->table, self->handle.id);
    const size_t bytes = (size_t) self->window_count * TOPIC_BLOCK_BYTES;
    if (file && file->ahead.wanted_ns && file->health < RAFT_FILE_SUSPECT && bytes > 0 &&
        atomic_load (&budget->cached) + bytes <= budget->bytes_max) {
        raft_file_set_ahead (&files->table, file,
                             (raft_read_ahead_t){dt_memdup (self->window, bytes), self->window_from,
                                                 self->window_count, file->ahead.wanted_ns});
        raft_files_tidy (files, false);
    }
}

static void s_read (s_reader_t *self, raft_topic_read_t *read, uint32_t from_block)
{
    const raft_topic_plan_t *plan = &read->plan;
    topic_scan_t scan = s_new_scan (self);
    uint32_t count = 0;
    dt_buffer_clear (&self->items);
    int rc = topic_scan_seek (&scan, s_target (read), from_block);
    protocol_topic_page_t page = plan->page;
    page.offset = scan.offset;
    rc = rc ? rc : s_collect (self, &scan, &count);
    if (count == 0 || rc == DT_ERR_CORRUPT) {
        // A tail cannot be damaged, but it can show that the block before it is the wrong one.
        const uint32_t number =
            scan.number < plan->file.blocks ? scan.number : plan->file.blocks - 1;
        self->is_lost = raft_files_report_damage (self->handle.files, plan->file.id, number);
    }
    if (count == 0) {
        s_answer_damage (self, read, &scan);
        return;
    }
    if (self->window) {
        *s_hint (self->handle.files, plan->file.id.topic, page.offset + count) = scan.number;
    }
    if (self->window && plan->items_max == 1 && scan.bytes <= TAKEN_BYTES_MAX) {
        s_keep_window (self);
    }
    protocol_topic_page_write (&page, count, &self->body);
    dt_buffer_append (&self->body, self->items.data, self->items.bytes);
    s_answer (self->handle.files, read,
              (net_answer_t){.body = self->body.data, .body_bytes = self->body.bytes});
}

// Whether the read starts in memory. *from_block becomes the first block that is there.
static bool s_is_hot (s_reader_t *self, uint32_t *from_block)
{
    const topic_extent_t *extent = &self->read->plan.file;
    self->hot = raft_file_find (&self->handle.files->table, extent->id);
    const bool has_blocks = self->hot && raft_file_block (self->hot, extent->blocks - 1);
    *from_block = has_blocks ? self->hot->memory_from : extent->blocks;
    if (!has_blocks && self->read->tail_bytes == 0) {
        return false;
    }
    return *from_block == 0 ||
           topic_scan_may_start_at (s_load (self, *from_block, false), s_target (self->read));
}

static void s_begin (s_reader_t *self, const raft_topic_read_t *read)
{
    self->read = read;
    self->handle.id = read->plan.file.id;
    self->window_count = 0;
    dt_buffer_clear (&self->body);
    memcpy (self->tail, read->tail, read->tail_bytes);
    memset (self->tail + read->tail_bytes, 0, sizeof self->tail - read->tail_bytes);
}

static void s_serve (s_reader_t *self, raft_topic_read_t *read)
{
    raft_files_t *files = self->handle.files;
    const dt_env_t *env = files->options.env;
    uint32_t from_block = 0;
    s_begin (self, read);
    if (files->ended_rc) {
        s_answer (files, read, (net_answer_t){.code = DT_ERR_STOPPING});
    } else if (read->requests && env->now_ns (env) >= read->requests->deadline_ns) {
        s_answer (files, read,
                  (net_answer_t){.code = DT_ERR_TIMEOUT,
                                 .text = "the read timed out while it waited behind other reads"});
    } else if (self->window || s_is_hot (self, &from_block)) {
        s_read (self, read, from_block);
        raft_files_close (&self->handle);
    } else {
        atomic_fetch_add (&files->options.gate->disk_reads, 1);
        s_queue (files, COLD, read);
    }
}

// A read is charged in advance, 1 ns for each byte that it is likely to return, because the queue
// changes while the read waits for the disk.
static int64_t s_cost_ns (const raft_topic_read_t *read)
{
    const raft_topic_plan_t *plan = &read->plan;
    const uint64_t each = (plan->file.blocks + UINT64_C (1)) * TOPIC_BLOCK_BYTES /
                          (plan->file_end - plan->file.id.first);
    const uint64_t left = plan->file_end - plan->page.offset;
    const uint64_t bytes = each * (left < plan->items_max ? left : plan->items_max);
    return (int64_t) (READ_COST_BYTES + each + (bytes < plan->bytes_max ? bytes : plan->bytes_max));
}

static void s_run (raft_files_t *self, int queue)
{
    s_reader_t *reader = dt_zalloc (1, sizeof *reader);
    reader->handle.files = self;
    reader->window = queue == COLD
                         ? dt_aligned_new (TOPIC_BLOCK_BYTES, WINDOW_BLOCKS * TOPIC_BLOCK_BYTES)
                         : NULL;
    for (size_t sent = 0; !raft_turns_is_empty (self->reads[queue]);) {
        char *job = (char *) raft_turns_next (self->reads[queue]).job;
        raft_topic_read_t *read = (void *) (job - offsetof (raft_topic_read_t, job));
        raft_turns_charge (self->reads[queue], s_cost_ns (read), true);
        s_serve (reader, read);
        sent += READ_COST_BYTES + reader->body.bytes;
        if (sent >= SLICE_BYTES) {
            sent = 0;
            fiber_yield ();
        }
    }
    raft_turns_destroy (&self->reads[queue]);
    dt_buffer_deinit (&reader->items);
    dt_buffer_deinit (&reader->body);
    dt_aligned_free (reader->window);
    free (reader);
    raft_files_end_task (self, FILES_READ_HOT + queue);
}

static void s_run_hot (void *self)
{
    s_run (self, HOT);
}

static void s_run_cold (void *self)
{
    s_run (self, COLD);
}

static void s_queue (raft_files_t *self, int queue, raft_topic_read_t *read)
{
    if (!self->reads[queue]) {
        self->reads[queue] =
            raft_turns_new (&(raft_turns_options_t){QUANTUM_NS, OWNER_BYTES_MAX, BYTES_MAX});
        raft_files_start_task (self, FILES_READ_HOT + queue, queue == HOT ? s_run_hot : s_run_cold,
                               self);
    }
    const net_requests_t *requests = read->requests;
    read->job = (raft_job_t){.bytes = READ_BYTES + read->tail_bytes +
                                      (requests ? requests->items->body_bytes : 0)};
    if (!raft_turns_add (self->reads[queue], requests ? net_client_turn (requests->clients) : 0,
                         &read->job)) {
        s_answer (self, read,
                  (net_answer_t){
                      .code = DT_ERR_BUSY,
                      .text = "this client has too many reads waiting for their turn; try again"});
    }
}

static const uint8_t *s_load_ahead (void *context, uint32_t number, bool reads_on)
{
    (void) reads_on;
    const raft_file_t *file = context;
    if (number < file->ahead.from || number - file->ahead.from >= file->ahead.count) {
        return NULL;
    }
    const uint8_t *block =
        file->ahead.blocks + (size_t) (number - file->ahead.from) * TOPIC_BLOCK_BYTES;
    return topic_block_is_sound (block, file->id, number) ? block : NULL;
}

// Find the read's first message without the disk.
static bool s_seek_in_memory (s_reader_t *self, topic_scan_t *scan)
{
    const topic_target_t target = s_target (self->read);
    uint32_t from_block;
    if (s_is_hot (self, &from_block)) {
        return topic_scan_seek (scan, target, from_block) == 0;
    }
    raft_file_t *file = raft_file_find (&self->handle.files->table, self->handle.id);
    if (!file) {
        return false;
    }
    file->ahead.wanted_ns = fiber_now_ns ();
    scan->load = s_load_ahead;
    scan->context = file;
    scan->blocks = file->ahead.from + file->ahead.count;
    const uint8_t *first = s_load_ahead (file, file->ahead.from, false);
    return first && topic_scan_may_start_at (first, target) &&
           topic_scan_seek (scan, target, file->ahead.from) == 0;
}

// The take has been applied, so it succeeds whatever becomes of its message.
static void s_answer_take (raft_files_t *files, raft_topic_read_t *read)
{
    s_reader_t self = {.handle.files = files};
    s_begin (&self, read);
    topic_scan_t scan = s_new_scan (&self);
    uint32_t count = 0;
    const bool has_message = !files->ended_rc && s_seek_in_memory (&self, &scan) &&
                             scan.bytes <= TAKEN_BYTES_MAX && s_collect (&self, &scan, &count) == 0;
    msgpack_write_array (&self.body, RAFT_TAKEN_ELEMENTS + has_message);
    dt_buffer_append (&self.body, read->taken.elements, read->taken.bytes);
    if (has_message) {
        *s_hint (files, self.handle.id.topic, scan.offset + 1) = scan.number;
        protocol_topic_page_write (&read->plan.page, count, &self.body);
        dt_buffer_append (&self.body, self.items.data, self.items.bytes);
    }
    s_answer (files, read, (net_answer_t){.body = self.body.data, .body_bytes = self.body.bytes});
    dt_buffer_deinit (&self.items);
    dt_buffer_deinit (&self.body);
}

void raft_files_take_read (raft_files_t *self, raft_topic_read_t *read)
{
    if (read->taken.bytes > 0) {
        s_answer_take (self, read);
    } else {
        s_queue (self, HOT, read);
    }
}
