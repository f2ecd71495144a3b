#include "transport/protocol/protocol_request.h"

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_key.h"
#include "transport/protocol/protocol_operation.h"

enum {
    REQUEST_ELEMENTS = 5, // that must be there
    REFUSED_MAX = 4096,   // of a frame, each with its reason; then the rest is dropped
};

// Read the value of a key that version 0.1.0 did not know. That version ignored any value there, so
// everything but `true` still means false.
static inline bool s_take_true (msgpack_cursor_t *cursor, unsigned depth)
{
    if (msgpack_cursor_left (cursor) && *cursor->place == 0xc3) {
        cursor->place++;
        return true;
    }
    msgpack_cursor_skip (cursor, depth);
    return false;
}

// The same for the key `strict`, where a number other than 0 also means true, as in C or Perl.
static bool s_take_strict (msgpack_cursor_t *cursor)
{
    return msgpack_cursor_kind (cursor) == MSGPACK_KIND_UINT
               ? msgpack_cursor_uint (cursor) != 0
               : s_take_true (cursor, MSGPACK_REQUEST_DEPTH_MAX - 1);
}

static void s_read_header (protocol_frame_t *self)
{
    msgpack_cursor_t *cursor = &self->cursor;
    uint64_t seen = 0;
    bool unknown = false; // judged at the end: the key that asks for strict checking may follow
    for (uint32_t pairs = msgpack_cursor_map (cursor); pairs && !cursor->rc; pairs--) {
        switch (protocol_key_read (cursor, PROTOCOL_MAP_HEADER, &seen)) {
        case PROTOCOL_HEADER_CLIENT_ID:
            self->client_id = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_HEADER_SESSION_ID:
            self->session_id = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_HEADER_SESSION_ACK:
            self->session_ack = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_HEADER_STRICT:
            self->strict = s_take_strict (cursor);
            break;
        case MSGPACK_KEY_NO_NUMBER:
            unknown = true;
            // fallthrough
        default:
            msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX - 1);
        }
    }
    if (unknown && self->strict) {
        msgpack_cursor_fail (cursor);
    }
    self->session_said = seen >> PROTOCOL_HEADER_SESSION_ID & 1;
}

// Refuse the object at `start`, and stand behind it if it can be told where it ends.
static void s_refuse_object (protocol_frame_t *self, const uint8_t *start)
{
    msgpack_cursor_t *cursor = &self->cursor;
    const uint8_t *end = cursor->end;
    msgpack_cursor_init (cursor, start, (size_t) (end - start));
    msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX);
    self->failed = cursor->rc != 0;
    self->refused = (msgpack_slice_t){start, (size_t) (cursor->place - start)};
}

void protocol_frame_init (protocol_frame_t *self, const void *data, size_t bytes)
{
    *self = (protocol_frame_t){.empty = true};
    msgpack_cursor_init (&self->cursor, data, bytes);
    if (__builtin_expect (msgpack_cursor_kind (&self->cursor) == MSGPACK_KIND_MAP, 0)) {
        s_read_header (self);
        if (self->cursor.rc != 0) {
            s_refuse_object (self, data);
            self->header_refused = true;
        }
    }
}

static msgpack_slice_t s_take_trace (msgpack_cursor_t *cursor)
{
    msgpack_slice_t trace = msgpack_cursor_bytes (cursor);
    if (trace.bytes > PROTOCOL_TRACE_BYTES_MAX) {
        msgpack_cursor_fail (cursor);
    }
    return trace;
}

// Earlier versions ignore this option, so a value of another type is still ignored.
static uint64_t s_take_id (msgpack_cursor_t *cursor)
{
    msgpack_cursor_t trial = *cursor;
    const uint64_t id = msgpack_cursor_uint (&trial);
    msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
    return trial.rc ? 0 : id;
}

// The same holds for a label.
static msgpack_slice_t s_take_label (msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_kind (cursor) == MSGPACK_KIND_BYTES) {
        return msgpack_cursor_bytes (cursor);
    }
    msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
    return (msgpack_slice_t){0};
}

static void s_read_options (protocol_frame_t *self, protocol_request_t *request)
{
    msgpack_cursor_t *cursor = &self->cursor;
    uint64_t seen = 0;
    uint64_t header_session = request->session_id;
    for (uint32_t pairs = msgpack_cursor_map (cursor); pairs && !cursor->rc; pairs--) {
        switch (protocol_key_read (cursor, PROTOCOL_MAP_OPTIONS, &seen)) {
        case PROTOCOL_OPTION_SESSION_SEQ:
            request->session_seq = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_OPTION_SESSION_ID:
            request->session_id = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_OPTION_SESSION_ACK:
            request->session_ack = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_OPTION_MIN_INDEX:
            request->min_index = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_OPTION_READ_MODE:
            request->read_mode = (uint32_t) msgpack_cursor_uint_max (cursor, PROTOCOL_READ_STALE);
            break;
        case PROTOCOL_OPTION_MAX_AGE_MS:
            request->max_age_ms = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
            break;
        case PROTOCOL_OPTION_WANT_DIGEST:
            request->want_digest = msgpack_cursor_bool (cursor);
            break;
        case PROTOCOL_OPTION_WANT_STAGES:
            request->want_stages = self->strict
                                       ? msgpack_cursor_bool (cursor)
                                       : s_take_true (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
            break;
        case PROTOCOL_OPTION_WANT_CHANGED:
            request->want_changed = self->strict ? msgpack_cursor_uint (cursor) : s_take_id (cursor);
            break;
        case PROTOCOL_OPTION_SESSIONS_HERE:
            request->sessions_here = self->strict
                                         ? msgpack_cursor_bool (cursor)
                                         : s_take_true (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
            break;
        case PROTOCOL_OPTION_LABEL:
            request->label = s_take_label (cursor);
            break;
        case PROTOCOL_OPTION_TRACE:
            request->trace = s_take_trace (cursor);
            break;
        case MSGPACK_KEY_NO_NUMBER:
            if (self->strict) {
                msgpack_cursor_fail (cursor);
            }
            // fallthrough
        default:
            msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
        }
    }
    bool session_said = self->session_said || (seen >> PROTOCOL_OPTION_SESSION_ID & 1);
    if (request->session_seq && !session_said && self->strict &&
        protocol_is (request->operation, PROTOCOL_KIND_WRITE)) {
        msgpack_cursor_fail (cursor);
    }
    // The header's ack speaks of the header's session, not of another one named here.
    bool own_ack = seen >> PROTOCOL_OPTION_SESSION_ACK & 1;
    if (request->session_id != header_session && !own_ack) {
        request->session_ack = 0;
    }
}

// Read the body: an array or nil.
static inline msgpack_slice_t s_take_body (msgpack_cursor_t *cursor)
{
    uint8_t type = msgpack_cursor_left (cursor) ? *cursor->place : 0;
    if (__builtin_expect ((type & 0xf0) != 0x90 && type != 0xc0 && type != 0xdc && type != 0xdd,
                          0)) {
        msgpack_cursor_fail (cursor);
    }
    return msgpack_cursor_object (cursor, MSGPACK_REQUEST_DEPTH_MAX - 1);
}

// Read what follows the body: options, and elements of a later version, which are ignored.
static void s_read_tail (protocol_frame_t *self, uint32_t elements, protocol_request_t *request)
{
    // None and undefined become nil, an empty map of PHP or Lua an empty array.
    msgpack_cursor_t *cursor = &self->cursor;
    bool none = msgpack_cursor_left (cursor) && (*cursor->place == 0xc0 || *cursor->place == 0x90);
    if (none) {
        cursor->place++;
    } else {
        s_read_options (self, request);
    }
    for (; elements > 1 && !self->cursor.rc; elements--) {
        msgpack_cursor_skip (&self->cursor, MSGPACK_REQUEST_DEPTH_MAX - 1);
    }
}

// Refuse the request at `start`. Only behind what looks like a request another one is looked for:
// each byte of a text would be one that is not.
static int s_refuse (protocol_frame_t *self, const uint8_t *start, uint32_t elements)
{
    const msgpack_slice_t header = self->refused;
    if (!self->failed) {
        s_refuse_object (self, start);
    }
    if (self->header_refused) {
        self->refused = header; // what is to be explained
    }
    if (self->failed || elements < REQUEST_ELEMENTS || ++self->refusals == REFUSED_MAX) {
        self->failed = true;
        msgpack_cursor_fail (&self->cursor);
    }
    return DT_ERR_MALFORMED;
}

int protocol_frame_next (protocol_frame_t *self, protocol_request_t *request)
{
    msgpack_cursor_t *cursor = &self->cursor;
    const uint8_t *start = cursor->place;
    if (__builtin_expect (start == cursor->end, 0)) {
        bool told = !self->empty;
        self->empty = false;
        request->id = 0;
        return told ? 0 : s_refuse (self, start, 0);
    }
    self->empty = false;
    uint32_t elements = msgpack_cursor_array (cursor);
    uint64_t id = elements ? msgpack_cursor_uint (cursor) : 0;
    uint64_t operation = msgpack_cursor_uint (cursor);
    uint64_t group = msgpack_cursor_uint (cursor);
    uint64_t timeout_ms = msgpack_cursor_uint (cursor);
    *request = (protocol_request_t){
        .id = id,
        .operation = (uint32_t) operation,
        .group = (uint32_t) group,
        .timeout_ms = (uint32_t) timeout_ms,
        .client_id = self->client_id,
        .session_id = self->session_id,
        .session_ack = self->session_ack,
    };
    if (__builtin_expect (
            elements < REQUEST_ELEMENTS || (operation | group | timeout_ms) > UINT32_MAX, 0)) {
        return s_refuse (self, start, elements);
    }
    request->body = s_take_body (cursor);
    if (__builtin_expect (elements > REQUEST_ELEMENTS, 0)) {
        s_read_tail (self, elements - REQUEST_ELEMENTS, request);
    }
    if (__builtin_expect (cursor->rc != 0 || self->header_refused, 0)) {
        return s_refuse (self, start, elements);
    }
    if (timeout_ms - 1 >= PROTOCOL_TIMEOUT_MS_MAX) {
        request->timeout_ms = timeout_ms ? PROTOCOL_TIMEOUT_MS_MAX : PROTOCOL_TIMEOUT_MS_DEFAULT;
    }
    return 1;
}

static void s_write_pair (dt_buffer_t *buffer, uint32_t key, uint64_t value)
{
    if (value) {
        msgpack_write_uint (buffer, key);
        msgpack_write_uint (buffer, value);
    }
}

void protocol_header_write (dt_buffer_t *buffer, uint64_t client_id, uint64_t session_id,
                            uint64_t session_ack)
{
    msgpack_write_map (buffer, !!client_id + !!session_id + !!session_ack);
    s_write_pair (buffer, PROTOCOL_HEADER_CLIENT_ID, client_id);
    s_write_pair (buffer, PROTOCOL_HEADER_SESSION_ID, session_id);
    s_write_pair (buffer, PROTOCOL_HEADER_SESSION_ACK, session_ack);
}

void protocol_header_write_strict (dt_buffer_t *buffer, uint64_t client_id)
{
    msgpack_write_map (buffer, 1 + !!client_id);
    s_write_pair (buffer, PROTOCOL_HEADER_CLIENT_ID, client_id);
    msgpack_write_uint (buffer, PROTOCOL_HEADER_STRICT);
    msgpack_write_bool (buffer, true);
}

static uint32_t s_count_options (const protocol_request_t *request)
{
    return !!request->session_seq + !!request->session_id + !!request->session_ack +
           !!request->min_index + !!request->read_mode + request->want_digest +
           request->want_stages + !!request->trace.data + !!request->max_age_ms +
           !!request->want_changed + request->sessions_here;
}

void protocol_request_open (dt_buffer_t *buffer, const protocol_request_t *request)
{
    uint8_t *start = dt_buffer_reserve (buffer, 5 * MSGPACK_HEADER_BYTES_MAX);
    uint8_t *place = msgpack_put_array (start, s_count_options (request) ? 6 : 5);
    place = msgpack_put_uint (place, request->id);
    place = msgpack_put_uint (place, request->operation);
    place = msgpack_put_uint (place, request->group);
    place = msgpack_put_uint (place, request->timeout_ms);
    buffer->bytes += (size_t) (place - start);
}

void protocol_request_close (dt_buffer_t *buffer, const protocol_request_t *request)
{
    uint32_t options = s_count_options (request);
    if (options == 0) {
        return;
    }
    dt_assert (request->trace.bytes <= PROTOCOL_TRACE_BYTES_MAX);
    msgpack_write_map (buffer, options);
    s_write_pair (buffer, PROTOCOL_OPTION_SESSION_SEQ, request->session_seq);
    s_write_pair (buffer, PROTOCOL_OPTION_SESSION_ID, request->session_id);
    s_write_pair (buffer, PROTOCOL_OPTION_SESSION_ACK, request->session_ack);
    s_write_pair (buffer, PROTOCOL_OPTION_MIN_INDEX, request->min_index);
    s_write_pair (buffer, PROTOCOL_OPTION_READ_MODE, request->read_mode);
    if (request->want_digest) {
        msgpack_write_uint (buffer, PROTOCOL_OPTION_WANT_DIGEST);
        msgpack_write_bool (buffer, true);
    }
    if (request->want_stages) {
        msgpack_write_uint (buffer, PROTOCOL_OPTION_WANT_STAGES);
        msgpack_write_bool (buffer, true);
    }
    if (request->trace.data) {
        msgpack_write_uint (buffer, PROTOCOL_OPTION_TRACE);
        msgpack_write_bin (buffer, request->trace.data, (uint32_t) request->trace.bytes);
    }
    s_write_pair (buffer, PROTOCOL_OPTION_MAX_AGE_MS, request->max_age_ms);
    s_write_pair (buffer, PROTOCOL_OPTION_WANT_CHANGED, request->want_changed);
    if (request->sessions_here) {
        msgpack_write_uint (buffer, PROTOCOL_OPTION_SESSIONS_HERE);
        msgpack_write_bool (buffer, true);
    }
}

void protocol_request_write (dt_buffer_t *buffer, const protocol_request_t *request)
{
    protocol_request_open (buffer, request);
    if (request->body.bytes) {
        dt_buffer_append (buffer, request->body.data, request->body.bytes);
    } else {
        msgpack_write_nil (buffer);
    }
    protocol_request_close (buffer, request);
}
