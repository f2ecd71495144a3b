// increment: a value that is a number, as text.

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum {
    NUMBER_BYTES_MAX = 20, // of an int64_t in decimal
    COUNTER_FLAGS = PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_KEEP_TTL,
};

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->key.delta = msgpack_cursor_int (&decoder->cursor);
    request->flags = dtkv_decoder_flags (decoder);
    request->rights = PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_READ;
}

// Read a whole value as a decimal int64_t. False: it is none.
static bool s_parse (const uint8_t *text, size_t bytes, int64_t *number)
{
    bool negative = bytes && *text == '-';
    size_t i = negative;
    int64_t value = 0;
    if (i == bytes) {
        return false;
    }
    for (; i < bytes; i++) {
        int digit = text[i] - '0';
        // Below zero, where there is room for the lowest number.
        if (digit < 0 || digit > 9 || __builtin_mul_overflow (value, 10, &value) ||
            __builtin_sub_overflow (value, digit, &value)) {
            return false;
        }
    }
    *number = value;
    return negative || !__builtin_sub_overflow (0, value, number);
}

// Write a number in decimal, so that it ends at `end`. snprintf would be a fifth of an increment's cost.
static msgpack_slice_t s_format (int64_t number, uint8_t *end)
{
    uint8_t *start = end;
    uint64_t rest = number < 0 ? 0 - (uint64_t) number : (uint64_t) number;
    do {
        *--start = (uint8_t) ('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0) {
        *--start = '-';
    }
    return (msgpack_slice_t){start, (size_t) (end - start)};
}

int dtkv_increment (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    const dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    int64_t number = 0;
    if (dtkv_node_refusal (node)) {
        return dtkv_reply_nil (self, dtkv_node_refusal (node));
    }
    if (node && dtkv_node_is_directory (node)) {
        return dtkv_reply_nil (self, DTKV_DIR_EXISTS);
    }
    if ((node && !s_parse (dtkv_node_value (node), node->value_bytes, &number)) ||
        __builtin_add_overflow (number, request->key.delta, &number)) {
        return dtkv_reply_nil (self, DTKV_NOT_A_COUNTER);
    }
    uint8_t text[NUMBER_BYTES_MAX];
    const msgpack_slice_t value = s_format (number, text + sizeof text);
    if (value.bytes > self->limits->value_bytes_max) {
        return dtkv_reply_nil (self, DTKV_VALUE_TOO_LONG);
    }
    size_t start = self->body->bytes;
    int code = dtkv_put_value (self, path, value, request->flags & COUNTER_FLAGS);
    if (code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE) {
        return code;
    }
    self->body->bytes = start; // the number in place of put's nil
    msgpack_write_array (self->body, 1);
    msgpack_write_int (self->body, number);
    return DTKV_SUCCESS;
}

DTKV_WRITE (increment, 2, s_decode, .traits = DTKV_MAKES_PARENTS);
