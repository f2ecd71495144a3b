#include "dtkv/core/ops/dtkv_decoder.h"

void dtkv_decode_flags (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->flags = dtkv_decoder_flags (decoder);
}

void dtkv_decode_page (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    dtkv_decoder_after (decoder, &request->after);
}

void dtkv_decode_batch (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    // Of an item, and of what an item with a value holds.
    enum { ITEM_DEPTH = DTKV_INNER_DEPTH - 1, ELEMENT_DEPTH = ITEM_DEPTH - 1 };
    msgpack_cursor_t *cursor = &decoder->cursor;
    const bool with_values = request->has_values;
    request->item_count = msgpack_cursor_array (cursor);
    request->items = *cursor;
    for (uint32_t i = 0; i < request->item_count && cursor->rc == 0; i++) {
        uint32_t elements = with_values ? msgpack_cursor_array (cursor) : 1;
        dtkv_require (cursor, !with_values || elements >= 2);
        for (uint32_t known = with_values ? 2 : 1; known && cursor->rc == 0; known--) {
            msgpack_cursor_skip (cursor, with_values ? ELEMENT_DEPTH : ITEM_DEPTH);
        }
        if (elements > 2) {
            dtkv_decoder_skip (decoder, elements - 2, ELEMENT_DEPTH);
        }
    }
    request->items.end = cursor->place;
    request->flags = dtkv_decoder_flags (decoder);
    if (request->item_count > decoder->limits->batch_items_max) {
        dtkv_decoder_refuse (decoder, DTKV_BATCH_TOO_LARGE);
    }
}

uint64_t dtkv_decoder_ttl (dtkv_decoder_t *self)
{
    uint64_t ttl_ms = msgpack_cursor_uint (&self->cursor);
    if (ttl_ms > DTKV_TTL_MS_MAX) {
        dtkv_decoder_refuse (self, DTKV_INVALID_TTL);
    }
    return ttl_ms;
}
