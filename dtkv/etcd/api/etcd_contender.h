// etcd_contender - a place in the queue for a lock or an election, as clients of etcd keep it among themselves:
// the keys below NAME/ in the order in which they were created, each named after its owner's lease. Who is
// first has it. So whoever asks here and whoever uses the Go client's concurrency package meet in one queue.
//
//     begin --> queue: make the key, or find it --> wait for the key before it to go, again and again --> done

#ifndef ETCD_CONTENDER_H
#define ETCD_CONTENDER_H

#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/service/etcd/proto/v3electionpb.pb-c.h"

// A request for the whole queue of this name, sorted by creation, but in no direction yet. It points into
// `keys`, which is the caller's and empty.
Etcdserverpb__RangeRequest etcd_contender_queue (ProtobufCBinaryData name, dt_buffer_t *keys);

// Answer the call: its key was the first of the queue at `revision`.
typedef void (etcd_contender_reply_t) (const etcd_unary_t *unary, V3electionpb__LeaderKey *first,
                                       uint64_t revision);

// Take over a call, until it is answered by `reply` or ended with an error. Lease 0: a new one of 60 seconds
// that nobody keeps alive, as etcd's own servers take. The value is put into the key, also if it was there.
void etcd_contender_begin (etcd_call_t *call, const V3electionpb__CampaignRequest *request,
                           etcd_contender_reply_t *reply);

// The call's on_gone. It gives up the place, and removes the key.
void etcd_contender_gone (etcd_call_t *call);

// End any call for a lock or an election. etcd gives all their errors the code UNKNOWN.
void etcd_contender_fail (etcd_call_t *call, etcd_error_t error);

#endif // ETCD_CONTENDER_H
