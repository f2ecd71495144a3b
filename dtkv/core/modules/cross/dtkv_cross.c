#include "dtkv/core/modules/cross/dtkv_cross.h"

#include <stddef.h>

#include "raft/core/raft_room.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_codec.h"

// A step and a verdict each consist of numbers, followed by slices. Each is encoded as an array of one bin,
// which the actors on its way pass over at once. The bin has a number with a bit for each field that is
// neither 0 nor empty, the lowest for the first field, and then those fields.
typedef struct {
    size_t numbers, slices;
} s_layout_t;

#define LAYOUT(type, first_slice)                                                                  \
    ((s_layout_t){offsetof (type, first_slice) / sizeof (uint64_t),                                \
                  (sizeof (type) - offsetof (type, first_slice)) / sizeof (msgpack_slice_t)})

_Static_assert (sizeof (dtkv_cross_step_t) < 64 * sizeof (uint64_t), "each field has a bit");

static void s_write (const void *fields, s_layout_t layout, dt_buffer_t *out)
{
    const uint64_t *numbers = fields;
    const msgpack_slice_t *slices = (const void *) (numbers + layout.numbers);
    uint64_t present = 0;
    size_t bytes_max = (layout.numbers + layout.slices + 1) * MSGPACK_HEADER_BYTES_MAX;
    for (size_t i = layout.slices; i-- > 0;) {
        present = present * 2 + (slices[i].bytes > 0);
        bytes_max += slices[i].bytes;
    }
    for (size_t i = layout.numbers; i-- > 0;) {
        present = present * 2 + (numbers[i] > 0);
    }
    const bool is_long = bytes_max > UINT16_MAX;
    msgpack_write_array (out, 1);
    uint8_t *head = dt_buffer_reserve (out, MSGPACK_HEADER_BYTES_MAX + bytes_max);
    uint8_t *start = head + (is_long ? 5 : 3);
    uint8_t *place = msgpack_put_uint (start, present);
    for (; present != 0; present &= present - 1) {
        const size_t i = (size_t) __builtin_ctzll (present);
        if (i < layout.numbers) {
            place = msgpack_put_uint (place, numbers[i]);
        } else {
            const msgpack_slice_t slice = slices[i - layout.numbers];
            place = mempcpy (msgpack_put_bin (place, slice.bytes), slice.data, slice.bytes);
        }
    }
    if (is_long) {
        (void) msgpack_put_fix_bin (head, (uint32_t) (place - start));
    } else {
        (void) msgpack_put_fix_uint16 (head, (uint16_t) (place - start));
        *head = 0xc5; // A bin with a 16-bit length.
    }
    out->bytes += (size_t) (place - head);
}

// The fields must be zero.
static bool s_read (void *fields, s_layout_t layout, msgpack_slice_t encoded)
{
    uint64_t *numbers = fields;
    msgpack_slice_t *slices = (void *) (numbers + layout.numbers);
    msgpack_cursor_t outer = dtkv_cursor_of (encoded.data, encoded.bytes);
    dtkv_require_array (&outer, 1);
    const msgpack_slice_t run = msgpack_cursor_bytes (&outer);
    msgpack_cursor_t cursor = dtkv_cursor_of (run.data, run.bytes);
    const uint64_t all = (UINT64_C (1) << (layout.numbers + layout.slices)) - 1;
    for (uint64_t left = msgpack_cursor_uint_max (&cursor, all); left != 0; left &= left - 1) {
        const size_t i = (size_t) __builtin_ctzll (left);
        if (i < layout.numbers) {
            numbers[i] = msgpack_cursor_uint (&cursor);
        } else {
            slices[i - layout.numbers] = msgpack_cursor_bytes (&cursor);
        }
    }
    return msgpack_cursor_finished (&cursor) && msgpack_cursor_finished (&outer);
}

void dtkv_cross_step_write (const dtkv_cross_step_t *self, dt_buffer_t *out)
{
    s_write (self, LAYOUT (dtkv_cross_step_t, body), out);
}

bool dtkv_cross_step_read (dtkv_cross_step_t *self, msgpack_slice_t payload)
{
    *self = (dtkv_cross_step_t){0};
    return s_read (self, LAYOUT (dtkv_cross_step_t, body), payload) && self->kind > 0 &&
           (self->kind < DTKV_CROSS_KINDS || dtkv_cross_only_reads (self->kind)) &&
           self->needs <= RAFT_ROOM_NONE && (self->home | self->node | self->round) <= UINT32_MAX &&
           self->operation <= UINT8_MAX && self->stamp <= INT64_MAX;
}

void dtkv_verdict_write (const dtkv_verdict_t *self, dt_buffer_t *out)
{
    s_write (self, LAYOUT (dtkv_verdict_t, freed), out);
}

bool dtkv_verdict_read (dtkv_verdict_t *self, msgpack_slice_t body)
{
    *self = (dtkv_verdict_t){0};
    return s_read (self, LAYOUT (dtkv_verdict_t, freed), body) && self->kind < DTKV_VERDICT_KINDS;
}

static void s_vote (msgpack_codec_t codec, dtkv_vote_t *self)
{
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u32 (codec, &self->code);
    msgpack_codec_require (codec, self->code <= INT8_MAX);
    msgpack_codec_u32 (codec, &self->failed_item);
    msgpack_codec_u64 (codec, &self->ticket);
    msgpack_codec_u64 (codec, &self->stamp);
    msgpack_codec_require (codec, self->stamp <= INT64_MAX);
    msgpack_codec_bool (codec, &self->is_provisional);
    msgpack_codec_bin (codec, &self->outcome);
    msgpack_codec_bin (codec, &self->answers);
    msgpack_codec_bin (codec, &self->reply);
    msgpack_codec_bin (codec, &self->changed);
    msgpack_codec_bin (codec, &self->readings);
    msgpack_codec_bin (codec, &self->returning);
}

void dtkv_vote_write (const dtkv_vote_t *self, dt_buffer_t *out)
{
    s_vote (msgpack_writing (out), (dtkv_vote_t *) self);
}

bool dtkv_vote_read (dtkv_vote_t *self, msgpack_cursor_t *cursor)
{
    s_vote ((msgpack_codec_t){.in = cursor}, self);
    return cursor->rc == 0;
}
