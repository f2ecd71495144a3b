// etcd_login_pool - the connections that a gateway keeps for logins with a principal's secret key.
//
// A node takes a client's identity from the key of its connection, so each key needs a connection of its
// own. All clients that log in with that key share it, and all connections share libzmq's threads. A
// connection is only a cache, because a token holds everything that is needed to open it again. It is
// closed when it is idle, when another key needs its place, and when the nodes no longer know its key.
//
//     UNCONFIRMED --a node names the principal--> CONFIRMED <--> REVOKED
//          |                                          |             |
//          +------------------------------------------+-------------+--> CLOSED

#ifndef ETCD_LOGIN_POOL_H
#define ETCD_LOGIN_POOL_H

#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "transport/security/key_file.h"

enum { ETCD_LOGIN_CONNECTIONS_MAX = 256 }; // keys with calls in progress at one time

// Reads as the name of the connection's principal.
#define ETCD_LOGIN_OWN_NAME "@access.self"

typedef struct etcd_login_pool etcd_login_pool_t;
typedef struct etcd_login_connection etcd_login_connection_t;

// For the main store and its keys, which are copied.
etcd_login_pool_t *etcd_login_pool_new (etcd_store_t *store, const key_file_t *keys);

// Close all connections. Their open requests are answered within this call.
void etcd_login_pool_destroy (etcd_login_pool_t **self_p);

// The store for a call whose token holds this key. It stays open as long as the call. If the nodes do
// not know the key, the call is ended later. NULL: the call has been ended with the reason.
etcd_store_t *etcd_login_pool_serve (etcd_login_pool_t *self, const curve_key_t *secret,
                                     etcd_call_t *call);

// A connection on which to try a password. It is valid while a request to its store is unanswered.
// NULL: try again later; *error is what to report if there is no time for that.
etcd_login_connection_t *etcd_login_pool_try (etcd_login_pool_t *self, const curve_key_t *secret,
                                              etcd_error_t *error);

// Whether the key has a connection now.
bool etcd_login_pool_has (etcd_login_pool_t *self, const curve_key_t *secret);

etcd_store_t *etcd_login_connection_store (const etcd_login_connection_t *self);

// Take a node's answer to a get of ETCD_LOGIN_OWN_NAME.
void etcd_login_connection_hear (etcd_login_connection_t *self, const dt_result_t *result);

// A login under this name has succeeded. Its token must work, even if the key had another name before.
void etcd_login_connection_accept (etcd_login_connection_t *self, const char *name);

// Whether the connection was closed because the nodes do not know its key.
bool etcd_login_connection_was_refused (const etcd_login_connection_t *self);

#endif // ETCD_LOGIN_POOL_H
