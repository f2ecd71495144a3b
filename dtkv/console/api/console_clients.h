// console_clients - connections to the cluster, one for each key that somebody showed; and to single
// nodes, which are asked for themselves.
//
// A caller has only the permissions of its own client key. The console has none of its own.

#ifndef CONSOLE_CLIENTS_H
#define CONSOLE_CLIENTS_H

#include "base/dt_env.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/console/api/console_credential.h"
#include "dtkv/console/api/console_options.h"

typedef struct console_clients console_clients_t;

// The options are copied, together with the text of `node`.
console_clients_t *console_clients_new (const console_options_t *options, const dt_env_t *env);

const console_options_t *console_clients_options (const console_clients_t *self);

// See console_set_cluster_keys.
void console_clients_set_keys (console_clients_t *self, const curve_keyring_t *keys);

// Nobody may have a client any more. Accepts NULL.
void console_clients_destroy (console_clients_t **self_p);

// Borrow the client of who sent this header Authorization (NULL: none), until it is given back.
// endpoint: of the node that is to answer; NULL: any. A code, with the reason in `error`: DT_DENIED: a key is needed, or this one is not known; DT_BUSY:
// too many different ones are in use; others of dt_client_open, whose DT_REASON_* is in *reason.
int console_clients_take (console_clients_t *self, const char *authorization, const char *endpoint,
                          dt_client_t **client, int *reason, char error[CONSOLE_ERROR_BYTES]);

// Open a client that is not shared, with the key in this header Authorization. The caller closes it.
// Any thread. Returns a code.
int console_clients_open (console_clients_t *self, const char *authorization,
                          const dt_client_options_t *options, dt_client_t **client);

// The endpoint of the console's own node.
const char *console_clients_endpoint (const console_clients_t *self);

// A number that no other client has or will have.
uint64_t console_clients_number (console_clients_t *self, const dt_client_t *client);
// When the token of a borrowed client expires, in ms since 1970; 0 if it has no token.
uint64_t console_clients_expiry (console_clients_t *self, const dt_client_t *client);

// Borrow it once more, for something that outlives the request. Returns the client.
dt_client_t *console_clients_share (console_clients_t *self, dt_client_t *client);

void console_clients_give_back (console_clients_t *self, dt_client_t *client);

#endif // CONSOLE_CLIENTS_H
