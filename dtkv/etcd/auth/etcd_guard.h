// etcd_guard - the gate that enforces etcd's users and roles on every request.
//
//     the request is open, or a fresh table permits it ------------------------------> its method
//     otherwise: hold it, read the table --> permitted --> check its leases' keys ---> its method
//                                        `-> refused
//
// A request is refused only by a table that was read after the request arrived. So a new permission works
// at once on all gateways. A stream's requests keep their order. Without a quorum, the last known table
// decides on watches and on requests that show no keys (etcd_permit_copy).
//
// Watches, downloads and calls that wait for a lock or an election are checked again when the users change.

#ifndef ETCD_GUARD_H
#define ETCD_GUARD_H

#include "dtkv/etcd/auth/etcd_audit.h"
#include "dtkv/etcd/auth/etcd_password.h"
#include "dtkv/etcd/auth/etcd_users_cache.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"

typedef struct etcd_guard etcd_guard_t;

// `env` and `store` are borrowed. `requires_auth`: while authentication is disabled, refuse all that it
// would protect, instead of serving it to everybody.
etcd_guard_t *etcd_guard_new (const dt_env_t *env, etcd_store_t *store, bool requires_auth);

// Call this when all calls have ended, and before the store is closed. Accepts NULL.
void etcd_guard_destroy (etcd_guard_t **self_p);

etcd_gate_t *etcd_guard_gate (etcd_guard_t *self);

// --- for methods. The guard delivers the requests of the Auth service unchecked. -------------------

etcd_guard_t *etcd_guard_of (const etcd_call_t *call);
etcd_users_cache_t *etcd_guard_cache (etcd_guard_t *self);
etcd_passwords_t *etcd_guard_passwords (etcd_guard_t *self);
etcd_audit_t *etcd_guard_audit (etcd_guard_t *self);

// Replace `who` by the words for the caller in the log. Call it when the request has just been permitted.
void etcd_guard_describe_caller (const etcd_guard_t *self, const etcd_call_t *call,
                                 dt_buffer_t *who);

// Within on_permissions: whether the call's user may no longer make a request. `reason` is then replaced
// by the text with which a watch is cancelled.
bool etcd_guard_denies (const etcd_call_t *call, const ProtobufCMessage *request,
                        dt_buffer_t *reason);

// Whether clients are served without a login, as far as the gateway knows.
bool etcd_guard_is_off (const etcd_guard_t *self);

// The table, if it lets the call's user make a request about users and roles. NULL: the call was ended.
const etcd_users_t *etcd_guard_admit (etcd_guard_t *self, etcd_call_t *call,
                                      const ProtobufCMessage *request);

#endif // ETCD_GUARD_H
