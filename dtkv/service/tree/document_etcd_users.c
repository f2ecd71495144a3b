#include "dtkv/service/tree/document_etcd_users.h"

#include <string.h>

// The tags of the first fields of Table in dtkv/service/etcd/proto/userspb.proto.
enum { TAG_FORMAT = 0x08, TAG_REVISION = 0x10, TAG_TOKEN_KEY = 0x1a, TAG_USER = 0x22 };
enum { TOKEN_KEY_BYTES = 32, VARINT_MORE = 0x80 };

bool document_may_hold_etcd_users (dt_bytes_t path)
{
    static const char suffix[] = "-auth";
    const size_t bytes = sizeof suffix - 1;
    return path.bytes > bytes &&
           memcmp ((const char *) path.data + path.bytes - bytes, suffix, bytes) == 0;
}

bool document_is_etcd_table (dt_bytes_t value)
{
    const uint8_t *data = value.data;
    return value.bytes >= 3 && data[0] == TAG_FORMAT && data[2] == TAG_REVISION;
}

// The key that signs tokens is there only while authentication is enabled, which needs the user root.
bool document_is_etcd_users (dt_bytes_t value)
{
    const uint8_t *data = value.data;
    if (!document_is_etcd_table (value)) {
        return false;
    }
    size_t last = 3; // The last byte of the revision.
    while (last < value.bytes && data[last] & VARINT_MORE) {
        last++;
    }
    const size_t user = last + 3 + TOKEN_KEY_BYTES;
    return user < value.bytes && data[last + 1] == TAG_TOKEN_KEY &&
           data[last + 2] == TOKEN_KEY_BYTES && data[user] == TAG_USER;
}

int document_refuse_etcd_users (service_caller_t *caller, dt_bytes_t path)
{
    return service_refuse_at (caller, SERVICE_IN_THE_WAY, path,
                              "holds the users of an etcd gateway, and changing it could turn "
                              "authentication off; leave that key out, or run etcdctl auth disable "
                              "first");
}
