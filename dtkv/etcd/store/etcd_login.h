// etcd_login - names and passwords of etcd's clients, where a cluster knows principals by their keys.
//
// The password is the secret key of the principal, as it stands in the file that `dtctl key new` made. With
// it the gateway connects to the cluster on his behalf: the nodes judge what he may, and nothing here knows
// more than a client may tell. The token holds the key, sealed with that of the gateway. So it opens every
// gateway that has the same key file, also after a restart, until it expires (etcd_token_uses.h).

#ifndef ETCD_LOGIN_H
#define ETCD_LOGIN_H

#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"

enum {
    ETCD_LOGIN_TOKEN_BYTES = 128, // with the zero
};

// For the main store. NULL: it has no key file, so there are no logins.
etcd_logins_t *etcd_logins_new (etcd_store_t *store);

// Closes the stores of all who are logged in. Accepts NULL.
void etcd_logins_destroy (etcd_logins_t **self_p);

// The token, or NULL and why there is none.
typedef void (etcd_login_done_t) (void *user, const char *token, etcd_error_t error);

// If many logins come at once, they wait for their turn. `done` may run within this call.
void etcd_login (etcd_logins_t *self, const char *name, const char *password,
                 etcd_login_done_t *done, void *user);

// The store as the owner of a call's token sees it. NULL: the call has been ended with the reason.
etcd_store_t *etcd_login_store (etcd_logins_t *self, etcd_call_t *call);

// A number that stands for the key in a token, or 0 if the token is not valid.
uint64_t etcd_login_key_number (const etcd_logins_t *self, const char *token);

#endif // ETCD_LOGIN_H
