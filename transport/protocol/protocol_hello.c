#include "transport/protocol/protocol_hello.h"

#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_codec.h"

// Offsets of the limits beside their names, so that one loop writes and one finds them.
static const struct {
    const char *name;
    size_t offset;
} s_limits[] = {
#define PROTOCOL_HELLO_LIMIT_ROW(member) {#member, offsetof (protocol_limits_t, member)},
    PROTOCOL_HELLO_LIMIT_TABLE (PROTOCOL_HELLO_LIMIT_ROW)
#undef PROTOCOL_HELLO_LIMIT_ROW
};

#define LIMITS_COUNT (sizeof s_limits / sizeof *s_limits)

// Every body here starts at depth 2: the request or reply around it is the first level.
#define BODY_DEPTH (MSGPACK_DEPTH_MAX - 2)

static int s_request (msgpack_codec_t codec, protocol_hello_request_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 2, self->client_name.data != NULL);
    msgpack_codec_u64 (codec, &self->version);
    msgpack_codec_u64 (codec, &self->features);
    if (msgpack_codec_take (&rest, 1) && !msgpack_codec_nil (codec, false)) {
        msgpack_codec_str (codec, &self->client_name);
    }
    msgpack_codec_skip (codec, rest, BODY_DEPTH);
    return msgpack_codec_finish (codec, 0);
}

void protocol_hello_request_write (dt_buffer_t *buffer, const protocol_hello_request_t *hello)
{
    protocol_hello_request_t copy = *hello;
    (void) s_request (msgpack_writing (buffer), &copy);
}

int protocol_hello_request_read (msgpack_slice_t body, protocol_hello_request_t *hello)
{
    protocol_hello_request_t found = {0};
    int rc = s_request (MSGPACK_READING (body.data, body.bytes), &found);
    if (rc == 0) {
        *hello = found;
    }
    return rc;
}

static void s_write_limits (dt_buffer_t *buffer, const protocol_limits_t *limits)
{
    msgpack_write_map (buffer, LIMITS_COUNT);
    for (size_t i = 0; i < LIMITS_COUNT; i++) {
        uint64_t value;
        memcpy (&value, (const char *) limits + s_limits[i].offset, sizeof value);
        msgpack_write_text (buffer, s_limits[i].name);
        msgpack_write_uint (buffer, value);
    }
}

static void s_read_limits (msgpack_cursor_t *cursor, protocol_limits_t *limits)
{
    for (uint32_t pairs = msgpack_cursor_map (cursor); pairs && !cursor->rc; pairs--) {
        msgpack_slice_t name = msgpack_cursor_bytes (cursor);
        uint64_t value = msgpack_cursor_uint (cursor);
        for (size_t i = 0; i < LIMITS_COUNT; i++) {
            if (name.bytes == strlen (s_limits[i].name) && name.bytes &&
                memcmp (name.data, s_limits[i].name, name.bytes) == 0) {
                memcpy ((char *) limits + s_limits[i].offset, &value, sizeof value);
            }
        }
    }
}

// A reader counts all groups, but keeps only the first `groups_max`.
static int s_reply (msgpack_codec_t codec, protocol_hello_reply_t *self, uint32_t groups_max)
{
    const uint32_t rest = msgpack_codec_enter (codec, 8, 0);
    msgpack_codec_u64 (codec, &self->version);
    msgpack_codec_u64 (codec, &self->features);
    msgpack_codec_u64 (codec, &self->cluster_id);
    msgpack_codec_u64 (codec, &self->node_id);
    msgpack_codec_u64 (codec, &self->client_id);
    if (codec.in) {
        s_read_limits (codec.in, &self->limits);
    } else {
        s_write_limits (codec.out, &self->limits);
    }
    msgpack_codec_count (codec, &self->group_count, UINT32_MAX);
    for (uint32_t i = 0; i < self->group_count && !(codec.in && codec.in->rc); i++) {
        msgpack_codec_u32 (codec, i < groups_max ? &self->groups[i] : &(uint32_t) {0});
    }
    msgpack_codec_str (codec, &self->server_version);
    msgpack_codec_skip (codec, rest, BODY_DEPTH);
    return msgpack_codec_finish (codec, 0);
}

void protocol_hello_reply_write (dt_buffer_t *buffer, const protocol_hello_reply_t *hello)
{
    protocol_hello_reply_t copy = *hello;
    (void) s_reply (msgpack_writing (buffer), &copy, copy.group_count);
}

int protocol_hello_reply_read (msgpack_slice_t body, protocol_hello_reply_t *hello,
                               uint32_t *groups, uint32_t groups_max)
{
    protocol_hello_reply_t found = {.groups = groups};
    int rc = s_reply (MSGPACK_READING (body.data, body.bytes), &found, groups_max);
    if (rc == 0) {
        *hello = found;
    }
    return rc;
}

void protocol_status_open (dt_buffer_t *buffer, uint32_t pairs)
{
    msgpack_write_map (buffer, pairs);
}

void protocol_status_add_uint (dt_buffer_t *buffer, const char *name, uint64_t value)
{
    msgpack_write_text (buffer, name);
    msgpack_write_uint (buffer, value);
}

void protocol_status_add_bool (dt_buffer_t *buffer, const char *name, bool value)
{
    msgpack_write_text (buffer, name);
    msgpack_write_bool (buffer, value);
}

void protocol_status_add_text (dt_buffer_t *buffer, const char *name, const char *value)
{
    msgpack_write_text (buffer, name);
    msgpack_write_text (buffer, value);
}

int protocol_status_read_open (msgpack_cursor_t *cursor, msgpack_slice_t body)
{
    msgpack_cursor_init (cursor, body.data, body.bytes);
    uint32_t pairs = msgpack_cursor_map (cursor);
    return cursor->rc || pairs > INT32_MAX ? DT_ERR_MALFORMED : (int) pairs;
}

int protocol_status_read_next (msgpack_cursor_t *cursor, protocol_status_item_t *item)
{
    protocol_status_item_t found = {0};
    found.name = msgpack_cursor_bytes (cursor);
    found.kind = msgpack_cursor_kind (cursor);
    msgpack_cursor_t value = *cursor;
    found.raw = msgpack_cursor_object (cursor, BODY_DEPTH);
    if (cursor->rc) {
        return cursor->rc;
    }
    if (found.kind == MSGPACK_KIND_UINT) {
        found.number = msgpack_cursor_uint (&value);
    } else if (found.kind == MSGPACK_KIND_BOOL) {
        found.number = msgpack_cursor_bool (&value);
    } else if (found.kind == MSGPACK_KIND_BYTES) {
        found.text = msgpack_cursor_bytes (&value);
    }
    *item = found;
    return 0;
}

protocol_status_item_t protocol_status_find (msgpack_slice_t body, const char *name)
{
    msgpack_cursor_t cursor;
    protocol_status_item_t item;
    int left = protocol_status_read_open (&cursor, body);
    for (; left > 0 && protocol_status_read_next (&cursor, &item) == 0; left--) {
        if (item.name.bytes == strlen (name) && memcmp (item.name.data, name, item.name.bytes) == 0) {
            return item;
        }
    }
    return (protocol_status_item_t){0};
}
