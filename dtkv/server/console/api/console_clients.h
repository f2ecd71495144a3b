// console_clients - connections to the cluster, one for each token or key that a caller has shown; and to
// single nodes, which are asked about themselves.
//
// A caller has only the permissions of its own client key. The console has none of its own. The clients
// have no threads: the HTTP loop runs them, so their callbacks run there, and it must not wait for them.

#ifndef CONSOLE_CLIENTS_H
#define CONSOLE_CLIENTS_H

#include "base/dt_env.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/server/console/api/console_credential.h"
#include "dtkv/server/console/api/console_options.h"
#include "transport/http/http_loop.h"

typedef struct console_clients console_clients_t;

// The options are copied, together with the text of `node`. The loop is borrowed, and has not started.
console_clients_t *console_clients_new (const console_options_t *options, http_loop_t *loop,
                                        const dt_env_t *env);

const console_options_t *console_clients_options (const console_clients_t *self);

// See console_set_cluster_keys.
void console_clients_set_keys (console_clients_t *self, const curve_keyring_t *keys);

// The node stops. After half a second, requests no longer wait for a quorum or for messages. Not on the loop.
void console_clients_stop (console_clients_t *self);

bool console_clients_are_stopping (const console_clients_t *self);

// After the loop's thread has ended. Nobody may have a client any more. Accepts NULL.
void console_clients_destroy (console_clients_t **self_p);

// Identify the sender of this header Authorization (NULL: none) without waiting. False: it is refused, and
// `error` says why. Otherwise *client is borrowed as by console_clients_take, or is NULL if only a node can
// tell whether the credential is good.
bool console_clients_find (console_clients_t *self, const char *authorization, uint64_t *who,
                           client_account_t **account, dt_client_t **client,
                           char error[CONSOLE_ERROR_BYTES]);

// Borrow the sender's client until it is given back. Not on the loop's own stack. `endpoint` is that of the node that
// is to answer; NULL: any. Returns a code, with a text in `error` and a DT_REASON_* in *reason. DT_DENIED: a
// key is needed, or this one is not known. DT_BUSY: the principal uses too many different ones. Others are
// those of dt_client_open.
int console_clients_take (console_clients_t *self, const char *authorization, const char *endpoint,
                          dt_client_t **client, int *reason, char error[CONSOLE_ERROR_BYTES]);

// The same for a request that waits with up to two calls in flight. The client is one that has the space.
int console_clients_take_to_wait (console_clients_t *self, const char *authorization,
                                  dt_client_t **client, int *reason,
                                  char error[CONSOLE_ERROR_BYTES]);

void console_clients_give_back (console_clients_t *self, dt_client_t *client);
void console_clients_give_back_waited (console_clients_t *self, dt_client_t *client);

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

// Why the credential of a borrowed client no longer stands for `account`, as a static text; NULL: it does.
// Only on the loop.
const char *console_clients_why_ended (console_clients_t *self, const dt_client_t *client,
                                       const client_account_t *account);

// The default timeout of a borrowed client's calls.
uint32_t console_clients_timeout_ms (console_clients_t *self, const dt_client_t *client);

#endif // CONSOLE_CLIENTS_H
