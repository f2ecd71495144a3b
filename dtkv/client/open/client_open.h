// client_open - how this project's own programs open a client from a key that they have already read.
// Not part of the installed library.

#ifndef CLIENT_OPEN_H
#define CLIENT_OPEN_H

#include <stdbool.h>

#include "dtkv/client/dt_client.h"

// libzmq's threads, which encrypt. Clients that share them take fewer descriptors, and closing such a
// client does not wait for the threads to end.
typedef struct client_open_threads client_open_threads_t;

// NULL: the process has no file descriptor left.
client_open_threads_t *client_open_threads_new (void);

// Every client that uses them must have been closed. Accepts NULL.
void client_open_threads_destroy (client_open_threads_t **self_p);

typedef struct {
    dt_bytes_t text;  // the content of a client's key file
    const char *file; // where newer keys are found; it may be a pipe, missing at the moment, or ""
    bool cluster_keys_only; // take only the cluster keys from `file`, and keep the pair in `text`
    bool polled;            // as dt_client_open_polled
    client_open_threads_t *threads; // borrowed; NULL: the client starts its own
    bool is_plain;                  // there is no key, and connections are not encrypted
    uint32_t patience_ms;           // as client_open_set_patience, also for the opening itself
} client_open_key_t;

// As dt_client_open_with_key, but the client follows key->file as if it had been opened with it.
int client_open_following (dt_client_t **client_p, const dt_client_options_t *options,
                           const client_open_key_t *key, char *error, size_t error_bytes);

// When a polled client has too many requests in flight, let threads other than the one that runs it wait,
// instead of returning DT_BUSY to them. Call it before other threads use the client.
void client_open_let_others_wait (dt_client_t *self);

// While this is on, a write does not time out until the writes before it have made no progress for the
// client's timeout. It is for programs whose users do not choose how many writes are in flight.
void client_open_wait_in_line (dt_client_t *self, bool is_on);

// A program gives some requests a brief timeout, so that a node or group that is down does not hold up the
// others. This lets such requests, except writes, last up to `patience_ms` longer where the cause is distance: while
// a connection is being made or data arrives, and for a few round trips. A silent node gets a fifth of it.
void client_open_set_patience (dt_client_t *self, uint32_t patience_ms);

// Make the requests in flight time out now, except for writes that a node may be carrying out. Only for a
// polled client, on the thread that runs it. No callback runs before this returns.
void client_open_hurry (dt_client_t *self);

// The group where a path lives, as far as the client has learned; 0: the node's default group.
uint32_t client_open_group_of (dt_client_t *self, dt_bytes_t path);

// Whether a node has refused the client's key, and no other node is likely to accept it. Only for a
// polled client, on the thread that runs it.
bool client_open_is_refused (const dt_client_t *self);

// A node's message about a limit on connections, if it has recently refused the client for that limit
// and every other node has failed too; otherwise NULL. Only for a polled client, on the thread that
// runs it. The text is valid until the client runs again.
const char *client_open_connection_limit (const dt_client_t *self);

#endif // CLIENT_OPEN_H
