// document_etcd_users - recognizes the key in which an etcd gateway keeps its users.
//
// A restore, revert, import or apply must leave that key alone while it enables authentication, because
// another value, or none, would let everybody in. The tests are inline, because an embedded node
// needs them without the rest of this library.

#ifndef DOCUMENT_ETCD_USERS_H
#define DOCUMENT_ETCD_USERS_H

#include <string.h>

#include "dtkv/service/service_caller.h"

// The tags of the first fields of Table in dtkv/service/etcd/proto/userspb.proto.
enum {
    ETCD_USERS_TAG_FORMAT = 0x08,
    ETCD_USERS_TAG_REVISION = 0x10,
    ETCD_USERS_TAG_TOKEN_KEY = 0x1a,
    ETCD_USERS_TAG_USER = 0x22
};
enum { ETCD_USERS_KEY_BYTES = 32, ETCD_USERS_VARINT_MORE = 0x80 };

// Whether a key's name is one that a gateway may use for its users.
static inline bool document_may_hold_etcd_users (dt_bytes_t path)
{
    static const char suffix[] = "-auth";
    const size_t bytes = sizeof suffix - 1;
    return path.bytes > bytes &&
           memcmp ((const char *) path.data + path.bytes - bytes, suffix, bytes) == 0;
}

// Whether a value begins as a table of users does.
static inline bool document_is_etcd_table (dt_bytes_t value)
{
    const uint8_t *data = value.data;
    return value.bytes >= 3 && data[0] == ETCD_USERS_TAG_FORMAT &&
           data[2] == ETCD_USERS_TAG_REVISION;
}

// Whether a value is a table of users that enables authentication. The key that signs tokens is there
// only then, and so is the user root.
static inline bool document_is_etcd_users (dt_bytes_t value)
{
    const uint8_t *data = value.data;
    if (!document_is_etcd_table (value)) {
        return false;
    }
    size_t last = 3; // The last byte of the revision.
    while (last < value.bytes && data[last] & ETCD_USERS_VARINT_MORE) {
        last++;
    }
    const size_t user = last + 3 + ETCD_USERS_KEY_BYTES;
    return user < value.bytes && data[last + 1] == ETCD_USERS_TAG_TOKEN_KEY &&
           data[last + 2] == ETCD_USERS_KEY_BYTES && data[user] == ETCD_USERS_TAG_USER;
}

// Report that the work would change such a key. Returns a positive number.
int document_refuse_etcd_users (service_caller_t *caller, dt_bytes_t path);

#endif // DOCUMENT_ETCD_USERS_H
