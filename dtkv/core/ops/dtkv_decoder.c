#include "dtkv/core/ops/dtkv_decoder.h"

int dtkv_decoder_many (dtkv_decoder_t *self, dtkv_request_t *request, bool with_values)
{
    // Of an item, and of what an item with a value holds.
    enum { ITEM_DEPTH = DTKV_INNER_DEPTH - 1, ELEMENT_DEPTH = ITEM_DEPTH - 1 };
    msgpack_cursor_t *cursor = &self->cursor;
    dtkv_decoder_open (self, 1);
    request->item_count = msgpack_cursor_array (cursor);
    request->items = *cursor;
    request->with_values = with_values;
    for (uint32_t i = 0; i < request->item_count && cursor->rc == 0; i++) {
        uint32_t elements = with_values ? msgpack_cursor_array (cursor) : 1;
        if (with_values && elements < 2) {
            msgpack_cursor_fail (cursor);
        }
        for (uint32_t known = with_values ? 2 : 1; known && cursor->rc == 0; known--) {
            msgpack_cursor_skip (cursor, with_values ? ELEMENT_DEPTH : ITEM_DEPTH);
        }
        if (elements > 2) {
            dtkv_decoder_skip (self, elements - 2, ELEMENT_DEPTH);
        }
    }
    request->items.end = cursor->place;
    request->flags = dtkv_decoder_flags (self);
    if (request->item_count > self->limits->batch_items_max) {
        dtkv_decoder_refuse (self, DTKV_BATCH_TOO_LARGE);
    }
    return dtkv_decoder_close (self);
}

void dtkv_decoder_after (dtkv_decoder_t *self, dtkv_request_t *request)
{
    if (dtkv_decoder_more (self)) {
        dtkv_path_t after;
        request->after = msgpack_cursor_bytes (&self->cursor);
        if (dtkv_path_parse (&after, request->after.data, request->after.bytes, self->limits)) {
            dtkv_decoder_refuse (self, DTKV_INVALID_CURSOR);
        }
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
