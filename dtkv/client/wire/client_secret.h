// client_secret - a client's own key and the cluster keys that it trusts, and the reasons why a
// handshake fails. Pure.

#ifndef CLIENT_SECRET_H
#define CLIENT_SECRET_H

#include "transport/security/key_file.h"

typedef struct {
    curve_pair_t own;
    // Public keys of the cluster. A node shows one of them, and a socket looks for one: they are
    // tried in order.
    curve_key_t cluster_keys[CURVE_KEYRING_PAIRS];
    size_t count; // 0: connections are plain
} client_secret_t;

// How a connection ended before it worked.
typedef enum {
    CLIENT_END_KEY,       // as if the node had another key: it just hangs up
    CLIENT_END_REFUSED,   // the node does not accept this client
    CLIENT_END_MECHANISM, // one side encrypts, the other does not
    CLIENT_END_MALFORMED, // the peer uses another protocol
    CLIENT_END_ELSE,      // nothing listens there, or the reason is unknown
} client_end_t;

// Copy the keys from a client's key file.
void client_secret_take (client_secret_t *self, const key_file_t *file);

// Why a node turned the client away, with the remedy, as static text; NULL: it did not.
const char *client_secret_refusal (const client_secret_t *self, client_end_t end);

#endif // CLIENT_SECRET_H
