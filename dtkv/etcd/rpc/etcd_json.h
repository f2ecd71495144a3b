// etcd_json - messages as JSON, and back, by their descriptors [protobuf: JSON mapping]. Pure.
//
// As etcd's gateway has it: bytes are base64, 64-bit numbers are strings, enums are names. What is zero,
// false or empty is left out. When reading, numbers may stand in quotes or not, names may be written
// mod_revision or modRevision, and unknown names are passed over.
//
// The reader is hand-written because jansson is too slow for it: see docs/design/network.md.

#ifndef ETCD_JSON_H
#define ETCD_JSON_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "base/dt_buffer.h"

enum {
    ETCD_JSON_LEVELS_MAX = 64, // of values within values
    ETCD_JSON_WHY_BYTES = 160,
};

// Append a message.
void etcd_json_write (dt_buffer_t *out, const ProtobufCMessage *message);

// Append a text as a JSON string; bytes that are no UTF-8 become U+FFFD.
void etcd_json_write_text (dt_buffer_t *out, const char *text, size_t bytes);

typedef struct {
    const char *at, *end;          // what is still to be read
    char why[ETCD_JSON_WHY_BYTES]; // it cannot be
} etcd_json_t;

// Whether anything but blanks is left.
bool etcd_json_has_more (etcd_json_t *self);

// Read one object of this type and append it as protobuf. False: `why` says what is wrong; what was
// appended is of no use then.
bool etcd_json_read (etcd_json_t *self, const ProtobufCMessageDescriptor *type, dt_buffer_t *out);

#endif // ETCD_JSON_H
