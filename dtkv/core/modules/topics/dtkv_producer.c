#include "dtkv/core/modules/topics/dtkv_producer.h"

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_codec.h"

enum { HEAD_ELEMENTS = 3 };

static void s_head (msgpack_codec_t codec, dtkv_producer_t *self)
{
    msgpack_codec_u64 (codec, &self->epoch);
    msgpack_codec_u64 (codec, &self->sequence);
    if (!msgpack_codec_nil (codec, !self->checkpoint.data)) {
        msgpack_codec_bin (codec, &self->checkpoint);
    }
}

// Returns the number of batches.
static uint32_t s_producer (msgpack_codec_t codec, dtkv_producer_t *self)
{
    const uint32_t optional = 2 * self->batch_count + (self->digest.data != NULL);
    uint32_t rest = msgpack_codec_enter (codec, HEAD_ELEMENTS, optional), count = 0;
    s_head (codec, self);
    for (; count < PROTOCOL_PRODUCER_BATCHES && msgpack_codec_take (&rest, 2); count++) {
        msgpack_codec_u64 (codec, &self->batches[count].sequence);
        msgpack_codec_u64 (codec, &self->batches[count].offset);
    }
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_bin (codec, &self->digest);
        msgpack_codec_require (codec, self->digest.bytes == DTKV_PRODUCER_DIGEST_BYTES);
    }
    msgpack_codec_require (codec, rest == 0);
    return count;
}

static bool s_read (dtkv_producer_t *self, const dtkv_node_t *node)
{
    const msgpack_codec_t codec = MSGPACK_READING (dtkv_node_value (node), node->value_bytes);
    *self = (dtkv_producer_t){0};
    self->batch_count = s_producer (codec, self);
    return msgpack_cursor_finished (codec.in) && self->sequence <= INT64_MAX &&
           self->checkpoint.bytes <= PROTOCOL_CHECKPOINT_BYTES_MAX;
}

bool dtkv_producer_is_sound (const dtkv_node_t *node)
{
    dtkv_producer_t producer;
    return node->flags == DTKV_NODE_TOPIC && s_read (&producer, node);
}

dtkv_producer_t dtkv_producer_read (const dtkv_node_t *node)
{
    dtkv_producer_t self;
    const bool is_read = s_read (&self, node);
    dt_assert (is_read);
    return self;
}

void dtkv_producer_write (const dtkv_producer_t *self, dt_buffer_t *value)
{
    (void) s_producer (msgpack_writing (value), (dtkv_producer_t *) self);
}

void dtkv_producer_describe (const dtkv_node_t *node, dt_buffer_t *out)
{
    dtkv_producer_t self = dtkv_producer_read (node);
    msgpack_write_array (out, HEAD_ELEMENTS + (self.digest.data ? 3 : 2));
    msgpack_write_bin (out, dtkv_node_name (node), node->name_bytes);
    s_head (msgpack_writing (out), &self);
    msgpack_write_uint (out, node->modify_ms);
    if (self.digest.data) {
        msgpack_write_bin (out, self.digest.data, DTKV_PRODUCER_DIGEST_BYTES);
    }
}

void dtkv_producer_advance (dtkv_producer_t *self, uint64_t next_sequence, uint64_t offset)
{
    memmove (self->batches + 1, self->batches, sizeof self->batches - sizeof *self->batches);
    self->batches[0] = (dtkv_producer_batch_t){self->sequence, offset};
    self->batch_count += self->batch_count < PROTOCOL_PRODUCER_BATCHES;
    self->sequence = next_sequence;
}

const dtkv_producer_batch_t *dtkv_producer_find (const dtkv_producer_t *self, uint64_t sequence,
                                                 uint64_t next_sequence)
{
    for (uint32_t i = 0; i < self->batch_count; i++) {
        const uint64_t end = i == 0 ? self->sequence : self->batches[i - 1].sequence;
        if (self->batches[i].sequence == sequence && end == next_sequence) {
            return &self->batches[i];
        }
    }
    return NULL;
}
