// The named producers of sim_publishing. All processes of one name publish the same endless input.

#include <inttypes.h>

#include "base/dt_assert.h"
#include "tests/sim/sim_publishing.h"

typedef struct {
    uint64_t open_index; // Of the process that got the reply.
    uint64_t index;
    bool is_fenced;
} s_reply_t;

static uint32_t s_serial (sim_publisher_t *self, uint64_t sequence)
{
    dt_buffer_t *input = &self->process.producer->input;
    while (input->bytes <= sequence * sizeof (uint32_t)) {
        const uint32_t serial = ++self->world->serial;
        dt_assert (serial < SIM_TOPICS_MESSAGES_MAX);
        dt_buffer_append (input, &serial, sizeof serial);
    }
    return ((const uint32_t *) (const void *) input->data)[sequence];
}

// The checkpoint has the bytes of the sequence number.
static void s_opened (sim_publisher_t *self, const protocol_reply_t *reply, msgpack_cursor_t *body)
{
    sim_process_t *process = &self->process;
    sim_topics_expect (self->world, reply->code == 0 || reply->code == DTKV_SUCCESS_OVERWRITE);
    msgpack_cursor_array (body);
    msgpack_cursor_bytes (body);
    process->open_index = reply->index;
    process->epoch = msgpack_cursor_uint (body);
    process->sequence = process->last_from = msgpack_cursor_uint (body);
    dt_buffer_append (&process->producer->opens, &reply->index, sizeof reply->index);
    if (process->sequence > 0) {
        const msgpack_slice_t checkpoint = msgpack_cursor_bytes (body);
        sim_topics_expect (self->world,
                           checkpoint.bytes == sizeof process->sequence &&
                               memcmp (checkpoint.data, &process->sequence, checkpoint.bytes) == 0);
    }
}

static void s_open (sim_publisher_t *self, unsigned name)
{
    self->process = (sim_process_t){.producer = &self->run->producers[name]};
    sim_publishing_write (sim_publisher_begin (self, PROTOCOL_PRODUCER_OPEN, s_opened),
                          "['trimmed' '%u']", name);
}

static void s_acknowledge (sim_publisher_t *self, uint64_t offset)
{
    for (uint64_t sequence = self->process.from; sequence < self->process.to; sequence++) {
        const sim_topics_call_t call = {.serial = s_serial (self, sequence), .count = 1};
        sim_topics_acknowledge (self->world, &call, self->client->call.topic, offset++);
    }
}

static void s_published (sim_publisher_t *self, const protocol_reply_t *reply,
                         msgpack_cursor_t *body)
{
    sim_process_t *process = &self->process;
    const s_reply_t note = {process->open_index, reply->index, reply->code == DTKV_FENCED};
    const bool has_number = reply->code == 0 || (!self->is_wrapped && !note.is_fenced);
    const uint64_t number = has_number ? msgpack_cursor_uint (body) : 0;
    dt_buffer_append (&process->producer->replies, &note, sizeof note);
    if (note.is_fenced) {
        process->open_index = 0;
    } else if (process->from > process->sequence) {
        sim_topics_expect (self->world, reply->code == DTKV_OUT_OF_SEQUENCE);
        sim_topics_expect (self->world, !has_number || number == process->sequence);
    } else {
        sim_topics_expect (self->world,
                           reply->code == DTKV_DUPLICATE ||
                               (reply->code == 0 && process->from == process->sequence));
        if (has_number) {
            s_acknowledge (self, number);
        }
        process->last_from = process->from;
        process->sequence = process->to;
    }
    process->to = 0;
    self->run->totals->produced += reply->code == 0;
    self->run->totals->duplicates += reply->code == DTKV_DUPLICATE;
    self->run->totals->fenced += note.is_fenced;
}

// Sometimes the last batch again, or one that leaves a gap.
static void s_draw_batch (sim_publisher_t *self)
{
    sim_process_t *process = &self->process;
    const unsigned percent = sim_publisher_below (self, 100);
    const bool repeats = percent < 15 && process->last_from < process->sequence;
    process->from = repeats ? process->last_from : process->sequence + (percent >= 95);
    process->to = repeats ? process->sequence : process->from + 1 + sim_publisher_below (self, 3);
}

void sim_producers_draw (sim_publisher_t *self)
{
    sim_process_t *process = &self->process;
    if (!process->open_index || sim_publisher_below (self, 15) == 0) {
        s_open (self, sim_publisher_below (self, SIM_PRODUCERS));
        return;
    }
    if (process->to == 0) { // Otherwise its session was lost, or its transaction has failed.
        s_draw_batch (self);
    }
    dt_buffer_t *body = sim_publisher_begin_write (self, PROTOCOL_PUBLISH, s_published);
    sim_topics_use_session (self->client,
                            sim_publisher_below (self, 2) ? self->client->short_session : 0);
    sim_topics_write_path (body, 3, "trimmed");
    msgpack_write_array (body, (uint32_t) (process->to - process->from));
    for (uint64_t sequence = process->from; sequence < process->to; sequence++) {
        sim_topics_write_message (s_serial (self, sequence), body);
    }
    msgpack_write_array (body, 5);
    sim_publishing_write (body, "'%td'", process->producer - self->run->producers);
    msgpack_write_uint (body, process->epoch);
    msgpack_write_uint (body, process->from);
    msgpack_write_uint (body, process->to);
    msgpack_write_bin (body, &process->to, sizeof process->to);
}

static void s_check_fencing (sim_topics_t *world, const sim_producer_t *producer)
{
    const uint64_t *opens = (const void *) producer->opens.data;
    const s_reply_t *replies = (const void *) producer->replies.data;
    for (size_t i = 0; i < producer->replies.bytes / sizeof *replies; i++) {
        bool is_superseded = false;
        for (size_t j = 0; j < producer->opens.bytes / sizeof *opens; j++) {
            is_superseded |= replies[i].open_index < opens[j] && opens[j] <= replies[i].index;
        }
        sim_topics_expect (world, replies[i].is_fenced == is_superseded);
    }
}

void sim_producers_check (sim_publisher_t *self)
{
    const sim_publication_t *messages = self->run->messages;
    for (unsigned name = 0; name < SIM_PRODUCERS; name++) {
        const sim_producer_t *producer = &self->run->producers[name];
        s_open (self, name);
        sim_topics_await_answers (self->world);
        s_check_fencing (self->world, producer);
        const uint32_t *input = (const void *) producer->input.data;
        for (size_t i = 0; i < producer->input.bytes / sizeof *input; i++) {
            const bool is_read = messages[input[i]].seen_ns != 0;
            if (is_read != (i < self->process.sequence) ||
                (is_read && i > 0 && messages[input[i]].offset < messages[input[i - 1]].offset)) {
                sim_fail (self->world, "message %zu of the %" PRIu64 " of producer %u is %s", i,
                          self->process.sequence, name, is_read ? "out of order" : "lost");
            }
        }
    }
}
