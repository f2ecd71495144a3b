#include "dtkv/etcd/rpc/etcd_shape.h"

#include <stdint.h>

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

static const ProtobufCMessageDescriptor *s_type_within (const ProtobufCMessageDescriptor *type,
                                                        uint64_t tag)
{
    const ProtobufCFieldDescriptor *field =
        (tag & 7) == 2 && tag >> 3 <= UINT32_MAX
            ? protobuf_c_message_descriptor_get_field (type, (unsigned) (tag >> 3))
            : NULL;
    return field && field->type == PROTOBUF_C_TYPE_MESSAGE ? field->descriptor : NULL;
}

bool etcd_shape_is_good (const ProtobufCMessageDescriptor *type, const void *data, size_t bytes)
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
            return true;
        }
        const ProtobufCMessageDescriptor *within = s_type_within (levels[level].type, tag);
        if (!within) {
            at += length;
        } else if (++level == ETCD_SHAPE_LEVELS_MAX) {
            return false;
        } else {
            levels[level] = (s_level_t){within, at + length};
        }
    }
    return true;
}
