#include "raft/hosting/raft_call_wire.h"

#include "base/dt_error.h"
#include "transport/protocol/msgpack_codec.h"
#include "transport/protocol/protocol.h"

enum { CALL_ELEMENTS = 9, REPLY_ELEMENTS = 6 };

int raft_wire_code (uint32_t number)
{
    return number < (uint32_t) -DT_ERR_MALFORMED ? (int) number : -(int) number;
}

static void s_call (msgpack_codec_t codec, raft_wire_call_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, CALL_ELEMENTS, 0);
    msgpack_codec_u64 (codec, &self->id);
    msgpack_codec_u64 (codec, &self->directory_id);
    msgpack_codec_u64 (codec, &self->call.epoch.generation);
    msgpack_codec_u64 (codec, &self->call.epoch.term);
    msgpack_codec_u32 (codec, &self->timeout_ms);
    msgpack_codec_bool (codec, &self->is_message);
    msgpack_codec_u32 (codec, &self->call.group_id);
    msgpack_codec_u32 (codec, &self->call.operation);
    msgpack_codec_u32 (codec, &self->call.read_mode);
    msgpack_codec_require (codec, self->timeout_ms <= PROTOCOL_TIMEOUT_MS_MAX);
    msgpack_codec_require (codec, self->call.read_mode <= UINT8_MAX);
    msgpack_codec_leave (codec, rest);
}

static void s_reply (msgpack_codec_t codec, raft_wire_reply_t *self)
{
    uint32_t code = (uint32_t) (self->code < 0 ? -self->code : self->code);
    uint32_t reason = self->reason;
    uint32_t rest = msgpack_codec_enter (codec, REPLY_ELEMENTS, reason != 0);
    msgpack_codec_u64 (codec, &self->id);
    msgpack_codec_u32 (codec, &self->outcome);
    msgpack_codec_u32 (codec, &code);
    msgpack_codec_u64 (codec, &self->index);
    msgpack_codec_u32 (codec, &self->leader_id);
    msgpack_codec_str (codec, &self->text);
    if (msgpack_codec_is_next (codec, MSGPACK_KIND_UINT, true) && msgpack_codec_take (&rest, 1)) {
        msgpack_codec_u32 (codec, &reason);
    }
    msgpack_codec_require (codec, self->outcome <= RAFT_CALL_EARLY);
    msgpack_codec_require (codec, code <= UINT16_MAX && reason <= UINT16_MAX);
    msgpack_codec_leave (codec, rest);
    if (codec.in && codec.in->rc == 0) {
        self->code = raft_wire_code (code);
        self->reason = (uint16_t) reason;
    }
}

void raft_wire_call_write (dt_buffer_t *head, const raft_wire_call_t *call)
{
    s_call (msgpack_writing (head), (raft_wire_call_t *) call);
}

void raft_wire_reply_write (dt_buffer_t *head, const raft_wire_reply_t *reply)
{
    s_reply (msgpack_writing (head), (raft_wire_reply_t *) reply);
}

bool raft_wire_call_read (raft_wire_call_t *call, const uint8_t *data, size_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    *call = (raft_wire_call_t){0};
    s_call (codec, call);
    call->call.body = codec.in->place;
    call->call.bytes = msgpack_cursor_left (codec.in);
    return codec.in->rc == 0 && call->call.bytes <= RAFT_CALL_BYTES_MAX;
}

bool raft_wire_reply_read (raft_wire_reply_t *reply, const uint8_t *data, size_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    *reply = (raft_wire_reply_t){0};
    s_reply (codec, reply);
    reply->body = (msgpack_slice_t){codec.in->place, msgpack_cursor_left (codec.in)};
    return codec.in->rc == 0 && reply->body.bytes <= RAFT_CALL_BYTES_MAX;
}
