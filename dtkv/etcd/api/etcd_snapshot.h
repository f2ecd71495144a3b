// etcd_snapshot - Maintenance Snapshot: a backup of the gateway's group that etcd's clients accept.
//
// The stream is a snapshot file of Dongting, followed by the padding and the SHA-256 that
// storage/snapshot/snapshot_file.h describes. The nodes check the caller's permission, and that the
// snapshot has every write that was acknowledged before the call.

#ifndef ETCD_SNAPSHOT_H
#define ETCD_SNAPSHOT_H

#include "dtkv/etcd/rpc/etcd_call.h"

// The method's on_message. Its on_gone and on_room are those of etcd_download.h.
void etcd_snapshot (etcd_call_t *call, const ProtobufCMessage *message);

#endif // ETCD_SNAPSHOT_H
