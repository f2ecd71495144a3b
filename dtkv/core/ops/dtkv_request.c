#include "dtkv/core/ops/dtkv_request.h"

#include "dtkv/core/ops/dtkv_decoder.h"
#include "transport/protocol/protocol_operation.h"

// By number of operation.
static dtkv_decode_fn *const s_decoders[] = {
#define DECODER(NAME, number, name, ...) [number] = dtkv_decode_##name,
    PROTOCOL_TREE_TABLE (DECODER) PROTOCOL_SESSION_TABLE (DECODER)
#undef DECODER
};

static uint32_t s_flags_all (uint16_t operation)
{
    switch (operation) {
    case PROTOCOL_REMOVE:
    case PROTOCOL_BATCH_REMOVE:
        return DTKV_FLAGS_OF_REMOVE;
    case PROTOCOL_GET:
    case PROTOCOL_GET_AT:
        return DTKV_FLAGS_OF_GET;
    case PROTOCOL_RANGE_LIST:
        return DTKV_FLAGS_OF_RANGE_LIST;
    case PROTOCOL_RANGE_REMOVE:
        return DTKV_FLAGS_OF_RANGE;
    default:
        return DTKV_FLAGS_ALL;
    }
}

int dtkv_request_decode (dtkv_request_t *self, uint16_t operation, const void *body, size_t bytes,
                         const dtkv_limits_t *limits)
{
    *self = (dtkv_request_t){0};
    if (operation >= sizeof s_decoders / sizeof s_decoders[0] || !s_decoders[operation]) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    dtkv_decoder_t decoder = {.limits = limits, .flags_all = s_flags_all (operation)};
    msgpack_cursor_init (&decoder.cursor, body, bytes);
    int code = s_decoders[operation](self, &decoder);
    self->paths = decoder.paths;
    self->unknown = decoder.unknown;
    return code;
}

int dtkv_request_item (dtkv_request_t *self, dtkv_path_t *path, msgpack_slice_t *value,
                       const dtkv_limits_t *limits)
{
    dtkv_decoder_t decoder = {.cursor = self->items, .limits = limits};
    uint32_t elements = self->with_values ? msgpack_cursor_array (&decoder.cursor) : 1;
    dtkv_decoder_path (&decoder, path);
    if (self->with_values) {
        dtkv_decoder_value (&decoder, value);
        for (; elements > 2; elements--) {
            msgpack_cursor_skip (&decoder.cursor, DTKV_INNER_DEPTH);
        }
    }
    self->items = decoder.cursor;
    return decoder.code;
}

void dtkv_request_guard (dtkv_request_t *self, msgpack_slice_t *path, uint64_t *token)
{
    uint32_t elements = msgpack_cursor_array (&self->items);
    *path = msgpack_cursor_bytes (&self->items);
    *token = msgpack_cursor_uint (&self->items);
    for (; elements > 2; elements--) {
        msgpack_cursor_skip (&self->items, DTKV_INNER_DEPTH);
    }
}
