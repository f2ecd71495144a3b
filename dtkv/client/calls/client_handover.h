// client_handover - keeps the indexes of a path rising when a mount or unmount changes its group.
//
// Fencing tokens are indexes, and each group counts its own. A move of a subtree raises the target's
// index by itself. A mount or unmount changes only one group, so the client has to do it.

#ifndef CLIENT_HANDOVER_H
#define CLIENT_HANDOVER_H

#include "dtkv/client/dt_client.h"

enum {
    // The former group keeps giving out indexes until the path has left it. This covers them.
    CLIENT_HANDOVER_MARGIN = 1000000,
    CLIENT_HANDOVER_WARNING_BYTES = 512,
};

typedef struct {
    dt_client_t *client;
    dt_bytes_t path;
    uint32_t timeout_ms; // Of one request; 0: the client's default.
    uint32_t from;       // The group that has the path.
    uint32_t to;         // The group that is about to get it.
} client_handover_t;

// Find an index above all that `from` has given out. If `may_be_gone`, a group that does not answer is
// assumed to have gone as far as a revival would have taken it. Returns a result code.
int client_handover_former_index (const client_handover_t *self, bool may_be_gone, uint64_t *index);

// If the index of `from` has leapt, raise that of `to` above it, which discards that group's history. A failure must
// not prevent the repair of a tree, so it only sets `warning` to the cause and the remedy.
void client_handover_raise (const client_handover_t *self,
                            char warning[CLIENT_HANDOVER_WARNING_BYTES]);

#endif // CLIENT_HANDOVER_H
