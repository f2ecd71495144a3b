// etcd_registry - where gateways publish their client URLs for each other's member lists.
//
// The entries are keys in the directory ROOT-members, beside the root, and their values are URLs:
//
//     NODE-HASH    a running gateway of that node. It belongs to the gateway's session.
//     NODE         the last gateway of that node that was started with --advertise. It is permanent,
//                  and is used while no gateway of the node is running.
//
// A gateway writes an entry only if it is missing, so gateways never overwrite each other in turns.
// It writes nothing while the directory has other contents, because it may be another application's.

#ifndef ETCD_REGISTRY_H
#define ETCD_REGISTRY_H

#include "dtkv/etcd/store/etcd_store.h"

typedef struct etcd_registry etcd_registry_t;

// The main store is borrowed.
etcd_registry_t *etcd_registry_new (etcd_store_t *store);

// Call it after the store has been closed, when no request is pending. Accepts a NULL registry.
void etcd_registry_destroy (etcd_registry_t **self_p);

// Read the entries, and write this gateway's if it is missing. After a refusal, calls do nothing
// for ever longer times. In a cluster of a single node, a loopback URL is written only if it is
// advertised: there is no other member to fail over to, so the entry would only clutter the tree.
void etcd_registry_maintain (etcd_registry_t *self, bool is_single_node);

// Read the entries through `store`, which may be a login's, and then call `done`. If that fails, the
// last known entries stay.
void etcd_registry_refresh (etcd_registry_t *self, etcd_store_t *store, bool linearizable,
                            tcp_loop_function_t done, void *user);

// Set the client URLs of a member. The caller frees their array. The texts are valid until the entries
// are read again.
void etcd_registry_fill (const etcd_registry_t *self, Etcdserverpb__Member *member);

#endif // ETCD_REGISTRY_H
