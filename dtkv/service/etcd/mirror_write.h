// mirror_write - brings a mirror's batch to the destination, and settles conflicts with other writers.
//
// A change is guarded: it is made only if the key is as the mirror last wrote or read it. So a request may
// be repeated, or arrive late. The two sides have no common clock, so nobody knows which of two writes came
// first, and a key that a program has changed at the destination stays as it is.

#ifndef MIRROR_WRITE_H
#define MIRROR_WRITE_H

#include "dtkv/service/etcd/etcd_mirror.h"

// The version that the destination is to have for a key; 0 if it counts versions by itself.
int64_t mirror_version (const mirror_t *self, const Mvccpb__KeyValue *kv);

// Record what the destination has for a key. kv NULL: nothing, or it is not known.
void mirror_remember (mirror_t *self, ProtobufCBinaryData key, mirror_entry_state_t state,
                      const Mvccpb__KeyValue *kv);

// Write the batch and empty it. After a failure, the batch must be written again as it is, or be abandoned.
// Returns gRPC's code.
int mirror_write (mirror_t *self);

// Empty the batch. A new watch brings its changes again, but only a new copy may follow if it was sent.
void mirror_abandon (mirror_t *self);

#endif // MIRROR_WRITE_H
