// body_decoder - reads the body of a request, element by element. Pure.
//
// Nothing of the bytes is believed. A wrong form beats all that is wrong with the content, and of that the
// first thing counts.

#ifndef BODY_DECODER_H
#define BODY_DECODER_H

#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol_operation.h"

// Elements that are not known may hold arrays and maps: how deep, where the request and the body
// are arrays already.
enum { DTKV_INNER_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 2 };

typedef struct {
    msgpack_cursor_t cursor;
    uint32_t left; // elements of the body not read yet
    int code;      // first thing wrong with the content
    const dtkv_limits_t *limits;
    uint32_t flags_all; // that the operation takes
    bool unknown;       // there are elements that this version does not know
} dtkv_decoder_t;

static inline void dtkv_decoder_refuse (dtkv_decoder_t *self, int code)
{
    if (!self->code) {
        self->code = code;
    }
}

// Refuse a body with too many items without reading the rest, which would hold up other clients.
static inline void dtkv_decoder_abandon (dtkv_decoder_t *self)
{
    self->code = DTKV_BATCH_TOO_LARGE;
    self->cursor.place = self->cursor.end;
    self->left = 0;
}

// Open the body, an array of at least `required` elements.
static inline void dtkv_decoder_open (dtkv_decoder_t *self, uint32_t required)
{
    self->left = msgpack_cursor_array (&self->cursor);
    if (self->left < required) {
        msgpack_cursor_fail (&self->cursor);
        self->left = 0;
        return;
    }
    self->left -= required;
}

// Read a str or bin; anything else is skipped and refused with `code`.
static inline bool dtkv_decoder_bytes (dtkv_decoder_t *self, int code, msgpack_slice_t *slice)
{
    msgpack_cursor_t *cursor = &self->cursor;
    if (msgpack_cursor_has_bytes (cursor)) {
        *slice = msgpack_cursor_bytes (cursor);
        return true;
    }
    *slice = (msgpack_slice_t) {0};
    msgpack_cursor_skip (cursor, DTKV_INNER_DEPTH);
    dtkv_decoder_refuse (self, code);
    return false;
}

static inline void dtkv_decoder_value (dtkv_decoder_t *self, msgpack_slice_t *value)
{
    if (dtkv_decoder_bytes (self, DTKV_INVALID_VALUE, value) &&
        value->bytes > self->limits->value_bytes_max) {
        dtkv_decoder_refuse (self, DTKV_VALUE_TOO_LONG);
    }
}

// Begin to read the next element, if it is there and not nil.
static inline bool dtkv_decoder_more (dtkv_decoder_t *self)
{
    if (self->left == 0) {
        return false;
    }
    self->left--;
    return !msgpack_cursor_take_nil (&self->cursor);
}

// An optional number; missing, nil and 0 are the default.
static inline uint64_t dtkv_decoder_optional (dtkv_decoder_t *self, uint64_t limit)
{
    return dtkv_decoder_more (self) ? msgpack_cursor_uint_max (&self->cursor, limit) : 0;
}

static inline uint32_t dtkv_decoder_flags (dtkv_decoder_t *self)
{
    const uint32_t flags = (uint32_t) dtkv_decoder_optional (self, self->flags_all);
    if (flags & ~self->flags_all) {
        self->code =
            DTKV_CLIENT_REQ_ERROR; // As for a number that is too high, whatever else is wrong.
    }
    return flags;
}

// How much a page may hold: an optional number, clamped to the limit.
static inline uint64_t dtkv_decoder_page (dtkv_decoder_t *self, uint64_t limit)
{
    uint64_t number = dtkv_decoder_optional (self, UINT64_MAX);
    return number == 0 || number > limit ? limit : number;
}

// Read over elements that are not known, and note if they may say something.
static inline void dtkv_decoder_skip (dtkv_decoder_t *self, uint32_t elements, unsigned depth)
{
    self->unknown |= dtkv_skip_unknown (&self->cursor, elements, depth);
}

// Read over what is not known, and come to a result.
static inline int dtkv_decoder_close (dtkv_decoder_t *self)
{
    dtkv_decoder_skip (self, self->left, DTKV_INNER_DEPTH);
    return msgpack_cursor_finished (&self->cursor) ? self->code : DTKV_CLIENT_REQ_ERROR;
}

// The optional path behind which a page begins.
static inline void dtkv_decoder_after (dtkv_decoder_t *self, msgpack_slice_t *after)
{
    if (dtkv_decoder_more (self)) {
        dtkv_path_t path;
        *after = msgpack_cursor_bytes (&self->cursor);
        if (dtkv_path_parse (&path, after->data, after->bytes, self->limits)) {
            dtkv_decoder_refuse (self, DTKV_INVALID_CURSOR);
        }
    }
}

#endif // BODY_DECODER_H
