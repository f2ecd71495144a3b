// etcd_db - the current keys and the leases in a snapshot of etcd. Pure.
//
// A snapshot is etcd's database (bolt.h), followed by its SHA-256 if it was saved through the
// API. The bucket `key` has one pair for each change that is not compacted. The pair's key is the
// revision in 8 big-endian bytes, '_', the change's place in that revision in 8 bytes, and 't' if the
// change is a deletion. Its value is a KeyValue message. A pair without a value changes no key:
// `etcdutl snapshot restore --bump-revision` writes one to raise the revision.

#ifndef ETCD_DB_H
#define ETCD_DB_H

#include "dtkv/service/etcd/bolt.h"
#include "dtkv/service/etcd/proto/mvccpb.pb-c.h"

typedef struct {
    int64_t id;
    int64_t ttl_s; // As it was granted.
} etcd_db_lease_t;

typedef struct {
    struct etcd_db_change *changes; // The latest change of each key that exists, sorted by key.
    size_t keys;                    // How many there are.
    etcd_db_lease_t *leases;
    size_t lease_count;
    bool has_auth;    // Authentication is enabled.
    int64_t revision; // When the snapshot was taken. It is at least 1.
} etcd_db_t;

// Check the whole file, and index it. The file must outlive `self`. Returns NULL, or a static text
// that says how the file is damaged. Call etcd_db_deinit in both cases.
const char *etcd_db_init (etcd_db_t *self, bolt_slice_t file);
void etcd_db_deinit (etcd_db_t *self);

// The key at a place below `keys`. Free it with protobuf_c_message_free_unpacked.
Mvccpb__KeyValue *etcd_db_key (const etcd_db_t *self, size_t place);

#endif // ETCD_DB_H
