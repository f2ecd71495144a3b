#include "dtkv/core/ops/dtkv_request.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_definition.h"

// Paths are read only in this file, as the row says. So access rules and mount points see them all.
static inline __attribute__ ((always_inline)) void s_read_path (dtkv_decoder_t *decoder,
                                                                dtkv_path_t *path)
{
    msgpack_slice_t slice;
    if (dtkv_decoder_bytes (decoder, DTKV_INVALID_KEY, &slice)) {
        int code = dtkv_path_parse (path, slice.data, slice.bytes, decoder->limits);
        if (code) {
            dtkv_decoder_refuse (decoder, code);
        }
    }
}

static void s_read_guards (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    request->item_count = msgpack_cursor_array (cursor);
    if (request->item_count == 0 || request->item_count > DTKV_LOCK_GUARDS_MAX) {
        msgpack_cursor_fail (cursor);
    }
    request->items = *cursor;
    for (uint32_t i = 0; i < request->item_count && cursor->rc == 0; i++) {
        uint32_t elements = msgpack_cursor_array (cursor);
        if (elements < 2) {
            msgpack_cursor_fail (cursor);
            return;
        }
        dtkv_path_t path;
        s_read_path (decoder, &path);
        msgpack_cursor_uint (cursor);
        dtkv_decoder_skip (decoder, elements - 2, DTKV_INNER_DEPTH - 3);
    }
    request->items.end = cursor->place;
}

static __attribute__ ((noinline)) void s_read_other_paths (dtkv_request_t *request,
                                                           dtkv_decoder_t *decoder, uint8_t paths)
{
    if (paths == PROTOCOL_PATHS_TWO || paths == PROTOCOL_PATHS_SOURCE) {
        s_read_path (decoder, &request->path);
    }
    if (paths == PROTOCOL_PATHS_GUARDS) {
        s_read_guards (request, decoder);
    } else if (paths == PROTOCOL_PATHS_TWO) {
        s_read_path (decoder, &request->to);
    } else if (paths == PROTOCOL_PATHS_SOURCE && !msgpack_cursor_take_nil (&decoder->cursor)) {
        request->topic.has_source = true;
        s_read_path (decoder, &request->topic.source);
    }
}

int dtkv_request_decode (dtkv_request_t *self, uint16_t operation, const void *body, size_t bytes,
                         const dtkv_limits_t *limits)
{
    memset (self, 0, sizeof *self);
    if (operation >= PROTOCOL_ROWS || !dtkv_definitions[operation]) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const dtkv_definition_t *definition = dtkv_definitions[operation];
    const protocol_row_t *row = &protocol_rows[operation];
    const uint8_t paths = row->paths;
    dtkv_decoder_t decoder = {.limits = limits, .flags_all = DTKV_FLAGS_ALL | row->more_flags};
    msgpack_cursor_init (&decoder.cursor, body, bytes);
    dtkv_decoder_open (&decoder, definition->required);
    if (paths == PROTOCOL_PATHS_ONE) {
        s_read_path (&decoder, &self->path);
    } else {
        s_read_other_paths (self, &decoder, paths);
    }
    // Most gets have no flags, and save the call.
    if (definition->decode && (decoder.left > 0 || definition->decode != dtkv_decode_flags)) {
        definition->decode (self, &decoder);
    }
    const int code = dtkv_decoder_close (&decoder);
    self->unknown = decoder.unknown;
    return code;
}

int dtkv_request_item (dtkv_request_t *self, dtkv_path_t *path, msgpack_slice_t *value,
                       const dtkv_limits_t *limits)
{
    dtkv_decoder_t decoder = {.cursor = self->items, .limits = limits};
    uint32_t elements = self->has_values ? msgpack_cursor_array (&decoder.cursor) : 1;
    s_read_path (&decoder, path);
    if (self->has_values) {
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

void dtkv_request_unguard (uint16_t *operation, msgpack_slice_t *body)
{
    if (*operation == PROTOCOL_GUARDED) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, body->data, body->bytes);
        (void) msgpack_cursor_array (&cursor);
        msgpack_cursor_skip (&cursor, DTKV_INNER_DEPTH);
        *operation = (uint16_t) msgpack_cursor_uint (&cursor);
        *body = msgpack_cursor_object (&cursor, DTKV_INNER_DEPTH);
    }
}

uint64_t dtkv_request_peek_flags (uint16_t operation, msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t before = dtkv_definition (operation)->required;
    if (msgpack_cursor_array (&cursor) <= before) {
        return 0;
    }
    for (; before > 0; before--) {
        msgpack_cursor_skip (&cursor, DTKV_INNER_DEPTH);
    }
    return msgpack_cursor_take_nil (&cursor) ? 0 : msgpack_cursor_uint (&cursor);
}
