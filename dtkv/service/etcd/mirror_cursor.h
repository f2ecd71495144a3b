// mirror_cursor - reads all keys of a server or of a snapshot, in order.

#ifndef MIRROR_CURSOR_H
#define MIRROR_CURSOR_H

#include "base/dt_buffer.h"
#include "dtkv/service/etcd/etcd_db.h"
#include "dtkv/service/etcd/etcd_remote.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

// Set `etcd` or `db`, and perhaps `is_consistent` and `keys_only`. Leave the rest zero.
typedef struct {
    etcd_remote_t *etcd; // Borrowed.
    const etcd_db_t *db; // Borrowed.
    bool is_consistent;  // All pages are read at the revision of the first one.
    bool keys_only;      // A server sends no values.
    int64_t revision;    // Of the first page, or of the snapshot. The first peek sets it.
    int64_t limit;       // The keys to ask for in the next page.
    dt_buffer_t next;    // The least key that is still to come.
    Etcdserverpb__RangeResponse *page;
    Mvccpb__KeyValue *unpacked; // What the last peek at a snapshot gave.
    size_t at;                  // The current key's place. Add 1 to move on.
} mirror_cursor_t;

// Get the current key, which is valid until the next peek. *kv is NULL at the end.
// Returns gRPC's code.
int mirror_cursor_peek (mirror_cursor_t *self, const Mvccpb__KeyValue **kv);

void mirror_cursor_deinit (mirror_cursor_t *self);

// Read one key at a revision; 0 is the current one. Returns gRPC's code, as etcd_remote_call.
int mirror_get (etcd_remote_t *etcd, ProtobufCBinaryData key, int64_t revision);

// The least key. As the end of a range, it means that there is no end.
#define MIRROR_ZERO ((ProtobufCBinaryData) {1, (uint8_t *) ""})

#endif // MIRROR_CURSOR_H
