#include "dtkv/etcd/rpc/etcd_shape.h"

#include <stdint.h>
#include <string.h>

typedef struct {
    const ProtobufCMessageDescriptor *type;
    const uint8_t *end;
} s_level_t;

static bool s_read_varint (const uint8_t **at, const uint8_t *end, uint64_t *number)
{
    *number = 0;
    for (unsigned shift = 0; *at < end && shift < 64; shift += 7) {
        uint8_t byte = *(*at)++;
        *number |= (uint64_t) (byte & 127) << shift;
        if (byte < 128) {
            return true;
        }
    }
    return false;
}

// Go past a field's number and what is in front of its value. False: there is none that could be read.
static bool s_read_field (const uint8_t **at, const uint8_t *end, uint64_t *tag, size_t *bytes)
{
    uint64_t number = 0;
    if (!s_read_varint (at, end, tag)) {
        return false;
    }
    *bytes = 0;
    switch (*tag & 7) {
    case 0:
        return s_read_varint (at, end, &number);
    case 1:
        *bytes = 8;
        break;
    case 2:
        if (!s_read_varint (at, end, &number) || number > (size_t) (end - *at)) {
            return false;
        }
        *bytes = (size_t) number;
        break;
    case 5:
        *bytes = 4;
        break;
    default: // groups, which protobuf-c refuses
        return false;
    }
    return *bytes <= (size_t) (end - *at);
}

// NULL unless the tag names a known field whose value has a length.
static const ProtobufCFieldDescriptor *s_field_of (const ProtobufCMessageDescriptor *type,
                                                   uint64_t tag)
{
    return (tag & 7) == 2 && tag >> 3 <= UINT32_MAX
               ? protobuf_c_message_descriptor_get_field (type, (unsigned) (tag >> 3))
               : NULL;
}

// Only a type that contains itself reaches the last level.
static bool s_needs_check (const ProtobufCMessageDescriptor *type, int level)
{
    for (unsigned i = 0; level < ETCD_SHAPE_LEVELS_MAX && i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        if (field->type == PROTOBUF_C_TYPE_STRING ||
            (field->type == PROTOBUF_C_TYPE_MESSAGE &&
             s_needs_check (field->descriptor, level + 1))) {
            return true;
        }
    }
    return level == ETCD_SHAPE_LEVELS_MAX;
}

bool etcd_shape_needs_check (const ProtobufCMessageDescriptor *type)
{
    return s_needs_check (type, 0);
}

etcd_shape_t etcd_shape_of (const ProtobufCMessageDescriptor *type, const void *data, size_t bytes)
{
    s_level_t levels[ETCD_SHAPE_LEVELS_MAX];
    const uint8_t *at = data;
    int level = 0;
    levels[0] = (s_level_t){type, bytes > 0 ? at + bytes : at}; // an empty one may be nowhere
    while (level >= 0) {
        if (at == levels[level].end) {
            level--;
            continue;
        }
        uint64_t tag = 0;
        size_t length = 0;
        if (!s_read_field (&at, levels[level].end, &tag, &length)) {
            return ETCD_SHAPE_GOOD;
        }
        const ProtobufCFieldDescriptor *field = s_field_of (levels[level].type, tag);
        if (field && field->type == PROTOBUF_C_TYPE_STRING && memchr (at, 0, length)) {
            return ETCD_SHAPE_ZERO_BYTE;
        }
        if (!field || field->type != PROTOBUF_C_TYPE_MESSAGE) {
            at += length;
        } else if (++level == ETCD_SHAPE_LEVELS_MAX) {
            return ETCD_SHAPE_TOO_DEEP;
        } else {
            levels[level] = (s_level_t){field->descriptor, at + length};
        }
    }
    return ETCD_SHAPE_GOOD;
}
