#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_text.h"
#include "dtkv/etcd/rpc/etcd_json.h"

void etcd_json_write_text (dt_buffer_t *out, const char *text, size_t bytes)
{
    const uint8_t *data = (const uint8_t *) text;
    dt_buffer_t clean = {0};
    for (size_t at = 0; at < bytes;) {
        size_t length = dt_utf8_length (data + at, bytes - at);
        dt_buffer_append (&clean, length ? (const char *) data + at : "\xEF\xBF\xBD",
                          length ? length : 3);
        at += length ? length : 1;
    }
    dt_escape_json (out, clean.data ? clean.data : (const uint8_t *) "", clean.bytes);
    dt_buffer_deinit (&clean);
}

static void s_write_enum (dt_buffer_t *out, const ProtobufCEnumDescriptor *type, int number)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value (type, number);
    if (value) {
        dt_buffer_printf (out, "\"%s\"", value->name);
    } else {
        dt_buffer_printf (out, "%d", number);
    }
}

static void s_write_value (dt_buffer_t *out, const ProtobufCFieldDescriptor *field,
                           const void *value)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
        dt_buffer_printf (out, "%" PRId32, *(const int32_t *) value);
        break;
    case PROTOBUF_C_TYPE_UINT32:
        dt_buffer_printf (out, "%" PRIu32, *(const uint32_t *) value);
        break;
    case PROTOBUF_C_TYPE_INT64:
        dt_buffer_printf (out, "\"%" PRId64 "\"", *(const int64_t *) value);
        break;
    case PROTOBUF_C_TYPE_UINT64:
        dt_buffer_printf (out, "\"%" PRIu64 "\"", *(const uint64_t *) value);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        dt_buffer_printf (out, "%s", *(const protobuf_c_boolean *) value ? "true" : "false");
        break;
    case PROTOBUF_C_TYPE_ENUM:
        s_write_enum (out, field->descriptor, *(const int *) value);
        break;
    case PROTOBUF_C_TYPE_STRING: {
        const char *text = *(char *const *) value;
        etcd_json_write_text (out, text ? text : "", text ? strlen (text) : 0);
        break;
    }
    case PROTOBUF_C_TYPE_BYTES: {
        const ProtobufCBinaryData *bytes = value;
        dt_buffer_append (out, "\"", 1);
        // OpenSSL encodes several times as fast as libsodium, and every key and value passes here.
        uint8_t *digits = dt_buffer_reserve (out, (bytes->len + 2) / 3 * 4 + 1);
        out->bytes += (size_t) EVP_EncodeBlock (digits, bytes->data, (int) bytes->len);
        dt_buffer_append (out, "\"", 1);
        break;
    }
    case PROTOBUF_C_TYPE_MESSAGE:
        etcd_json_write (out, *(const ProtobufCMessage *const *) value);
        break;
    default: // the API has no other types
        dt_assert (!"a type that messages of the API have");
    }
}

static size_t s_size (ProtobufCType type)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
        return sizeof (int64_t);
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof (protobuf_c_boolean);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof (void *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof (ProtobufCBinaryData);
    default:
        return sizeof (int32_t);
    }
}

// Whether a field is left out: it is what it would be without being said.
static bool s_is_preset (const ProtobufCFieldDescriptor *field, const void *value)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING: {
        const char *text = *(char *const *) value;
        return !text || !*text;
    }
    case PROTOBUF_C_TYPE_BYTES:
        return ((const ProtobufCBinaryData *) value)->len == 0;
    default: {
        static const char zeros[sizeof (int64_t)] = {0};
        return memcmp (value, zeros, s_size (field->type)) == 0;
    }
    }
}

static void s_write_list (dt_buffer_t *out, const ProtobufCFieldDescriptor *field,
                          const void *values, size_t count)
{
    dt_buffer_append (out, "[", 1);
    for (size_t i = 0; i < count; i++) {
        dt_buffer_append (out, ",", i > 0);
        s_write_value (out, field, (const char *) values + i * s_size (field->type));
    }
    dt_buffer_append (out, "]", 1);
}

static bool s_is_set (const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const char *start = (const char *) message;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return *(const size_t *) (start + field->quantifier_offset) > 0;
    }
    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) { // said is said, also if it is zero
        return *(const uint32_t *) (start + field->quantifier_offset) == field->id;
    }
    return !s_is_preset (field, start + field->offset);
}

void etcd_json_write (dt_buffer_t *out, const ProtobufCMessage *message)
{
    const char *start = (const char *) message;
    bool first = true;
    dt_buffer_append (out, "{", 1);
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (!s_is_set (message, field)) {
            continue;
        }
        dt_buffer_append (out, ",", !first);
        dt_buffer_append (out, "\"", 1);
        dt_buffer_append (out, field->name, strlen (field->name));
        dt_buffer_append (out, "\":", 2);
        first = false;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            s_write_list (out, field, *(const void *const *) (start + field->offset),
                          *(const size_t *) (start + field->quantifier_offset));
        } else {
            s_write_value (out, field, start + field->offset);
        }
    }
    dt_buffer_append (out, "}", 1);
}
