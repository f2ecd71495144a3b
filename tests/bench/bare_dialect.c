#include "tests/bench/bare_dialect.h"

#include <string.h>

#include "dtkv/client/dt_client.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

// --- Dongting ------------------------------------------------------------------------------------

enum { GREETING_BYTES = 64, FRAME_LONG = 2, FRAME_COMMAND = 4, LONG_HEADER_BYTES = 9 };
enum { ID_REQUEST = 1, ID_STREAM }; // pushes come under the id that opened their stream

// Begin a frame with a request, whose body follows. Returns where its header is.
static size_t s_open (bare_talk_t *talk, uint64_t id, uint32_t operation)
{
    size_t at = talk->out.bytes;
    dt_buffer_append (&talk->out, (uint8_t[LONG_HEADER_BYTES]){FRAME_LONG}, LONG_HEADER_BYTES);
    protocol_request_open (&talk->out, &(protocol_request_t){.id = id, .operation = operation});
    return at;
}

static void s_close (bare_talk_t *talk, size_t at)
{
    size_t bytes = talk->out.bytes - at - LONG_HEADER_BYTES;
    talk->out.data[at + LONG_HEADER_BYTES - 2] = (uint8_t) (bytes >> 8);
    talk->out.data[at + LONG_HEADER_BYTES - 1] = (uint8_t) bytes;
}

static void s_dongting_ask (bare_talk_t *talk)
{
    static const char greeting[GREETING_BYTES] = "\377\0\0\0\0\0\0\0\1\177\3\0NULL";
    static const char ready[] = "\4\34\5READY\13Socket-Type\0\0\0\6DEALER";
    if (talk->asked == BARE_GREET) {
        dt_buffer_append (&talk->out, greeting, sizeof greeting);
        dt_buffer_append (&talk->out, ready, sizeof ready - 1);
        return;
    }
    if (talk->asked == BARE_WATCH) {
        size_t at = s_open (talk, ID_STREAM, PROTOCOL_WATCH_OPEN);
        msgpack_write_nil (&talk->out);
        s_close (talk, at);
        return;
    }
    if (talk->asked == BARE_UNWATCH) {
        size_t at = s_open (talk, ID_REQUEST, PROTOCOL_WATCH_REMOVE);
        msgpack_write_array (&talk->out, 2);
        msgpack_write_uint (&talk->out, talk->stream);
        msgpack_write_nil (&talk->out);
        s_close (talk, at);
        return;
    }
    bool puts = talk->asked == BARE_PUT;
    size_t at = s_open (talk, ID_REQUEST, puts ? PROTOCOL_PUT : PROTOCOL_GET);
    msgpack_write_array (&talk->out, puts ? 2 : 1);
    msgpack_write_text (&talk->out, talk->key);
    if (puts) {
        msgpack_write_bin (&talk->out, talk->value, BARE_VALUE_BYTES);
    }
    s_close (talk, at);
}

// [ kind, seq, items ... ]; the first message is [ 0, stream ... ].
static bare_heard_t s_on_push (bare_talk_t *talk, msgpack_cursor_t *cursor)
{
    uint64_t kind = msgpack_cursor_uint (cursor);
    if (kind != 0) {
        return kind == DTKV_PUSH_EVENTS     ? BARE_CHANGE
               : kind == DTKV_PUSH_PROGRESS ? BARE_NOTHING
                                            : BARE_WRONG;
    }
    talk->stream = msgpack_cursor_uint (cursor);
    size_t at = s_open (talk, ID_REQUEST, PROTOCOL_WATCH_ADD);
    msgpack_write_array (&talk->out, 2);
    msgpack_write_uint (&talk->out, talk->stream);
    msgpack_write_array (&talk->out, 1);
    msgpack_write_array (&talk->out, 2);
    msgpack_write_uint (&talk->out, 1);
    msgpack_write_text (&talk->out, talk->key);
    s_close (talk, at);
    return BARE_NOTHING;
}

static bare_heard_t s_on_reply (bare_talk_t *talk, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (reply->code != 0 && reply->code != DT_SUCCESS_OVERWRITE) {
        return BARE_WRONG;
    }
    if (reply->id == ID_STREAM) {
        msgpack_cursor_array (&cursor);
        return s_on_push (talk, &cursor);
    }
    if (talk->asked != BARE_GET) {
        return BARE_ANSWER;
    }
    msgpack_cursor_array (&cursor); // [ node-flags, value ]
    msgpack_cursor_uint (&cursor);
    msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
    return value.bytes == BARE_VALUE_BYTES && memcmp (value.data, talk->value, value.bytes) == 0
               ? BARE_ANSWER
               : BARE_WRONG;
}

static size_t s_dongting_hear (bare_talk_t *talk, const uint8_t *data, size_t bytes,
                               bare_heard_t *heard)
{
    *heard = BARE_NOTHING;
    if (data[0] == 0xff) { // no frame begins so
        return bytes < GREETING_BYTES ? 0 : GREETING_BYTES;
    }
    size_t header = data[0] & FRAME_LONG ? LONG_HEADER_BYTES : 2;
    size_t length = 0;
    for (size_t i = 1; i < header && i < bytes; i++) {
        length = length << 8 | data[i];
    }
    if (bytes < header || bytes - header < length) {
        return 0;
    }
    if (data[0] & FRAME_COMMAND) {
        *heard = BARE_ANSWER; // READY
        return header + length;
    }
    msgpack_cursor_t cursor;
    protocol_reply_t reply;
    msgpack_cursor_init (&cursor, data + header, length);
    for (int rc; *heard != BARE_WRONG && (rc = protocol_reply_next (&cursor, &reply)) != 0;) {
        bare_heard_t one = rc == 1 ? s_on_reply (talk, &reply) : BARE_WRONG;
        *heard = one == BARE_NOTHING ? *heard : one;
    }
    return header + length;
}

const bare_dialect_t bare_dongting = {"dongting", s_dongting_ask, s_dongting_hear};

// --- Redis ---------------------------------------------------------------------------------------

// Changes are told by its keyspace notifications, which name the command and not the value.
#define REDIS_CHANNEL "__keyspace@0__:"

static void s_append_text (dt_buffer_t *out, const char *text)
{
    dt_buffer_append (out, text, strlen (text));
}

// Its inline form: values here are letters.
static void s_redis_ask (bare_talk_t *talk)
{
    static const char *const commands[] = {[BARE_GREET] = "PING",
                                           [BARE_PUT] = "SET ",
                                           [BARE_GET] = "GET ",
                                           [BARE_WATCH] = "SUBSCRIBE " REDIS_CHANNEL,
                                           [BARE_UNWATCH] = "UNSUBSCRIBE " REDIS_CHANNEL};
    s_append_text (&talk->out, commands[talk->asked]);
    s_append_text (&talk->out, talk->asked == BARE_GREET ? "" : talk->key);
    if (talk->asked == BARE_PUT) {
        s_append_text (&talk->out, " ");
        dt_buffer_append (&talk->out, talk->value, BARE_VALUE_BYTES);
    }
    s_append_text (&talk->out, "\r\n");
}

static bool s_begins (const uint8_t *line, size_t bytes, const char *text)
{
    return bytes >= strlen (text) && memcmp (line, text, strlen (text)) == 0;
}

// Line by line: the last one of a message says all that matters.
static size_t s_redis_hear (bare_talk_t *talk, const uint8_t *data, size_t bytes,
                            bare_heard_t *heard)
{
    const uint8_t *end = memchr (data, '\n', bytes);
    if (!end) {
        return 0;
    }
    bytes = (size_t) (end - data) + 1;
    if (data[0] == '-' || s_begins (data, bytes, "$-1")) {
        *heard = BARE_WRONG;
    } else if (data[0] == '+' || data[0] == ':') {
        *heard = BARE_ANSWER;
    } else if (talk->asked == BARE_GET && data[0] != '$') {
        *heard = bytes == BARE_VALUE_BYTES + 2 && memcmp (data, talk->value, BARE_VALUE_BYTES) == 0
                     ? BARE_ANSWER
                     : BARE_WRONG;
    } else {
        *heard = s_begins (data, bytes, "set\r") ? BARE_CHANGE : BARE_NOTHING;
    }
    return bytes;
}

const bare_dialect_t bare_redis = {"redis", s_redis_ask, s_redis_hear};
