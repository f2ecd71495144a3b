// client_hints - where nodes last sent the client for each group, and why a node last made it retry.
// Both are kept to explain a failed request.
//
// Through an SSH tunnel or a forwarded port a client often reaches only a follower. Its reads work,
// but every write is sent on to an address that the client cannot reach, and times out. The write
// may never be sent at all, because it waits for a session, so hints are kept by group. They belong
// to the I/O thread.

#ifndef CLIENT_HINTS_H
#define CLIENT_HINTS_H

#include "dtkv/client/connection/client_loop.h"

// A format that takes the name of the host and the resolver's reason.
#define CLIENT_HOST_UNKNOWN                                                                        \
    "the cluster refers this client to host '%s', which is unknown here (the name cannot be "      \
    "resolved): %s"

enum {
    CLIENT_HINTS_MAX = 8,       // groups; the oldest hint makes way for another group's
    CLIENT_REFUSAL_BYTES = 512, // a longer message is cut
};

typedef struct {
    uint32_t group;   // as it was asked for
    uint32_t node_id; // the node that was named; 0: there is no hint
    uint32_t link;    // to the address that was named
    bool leads;       // it was named as the leader, not only as a node that hosts the group
    int64_t heard_ms; // when it was named
} client_hint_t;

typedef struct {
    uint32_t group;
    int reason;
    int64_t heard_ms;
    char message[CLIENT_REFUSAL_BYTES]; // empty: there is no refusal
} client_refusal_t;

// All zero: there are none.
typedef struct {
    client_hint_t hints[CLIENT_HINTS_MAX];
    client_refusal_t refusal;
} client_hints_t;

// Remember a NOT_LEADER or UNKNOWN_GROUP reply. `link` leads to the node that the reply names; -1 if
// it names none.
void client_hints_note (client_hints_t *self, uint32_t group, const dt_result_t *reply, int link,
                        int64_t now_ms);

// Whether the node that was recently named for a group cannot be reached at the address named.
bool client_hints_is_unreachable (const client_hints_t *self, const client_loop_t *loop,
                                  uint32_t group);

// If it cannot, write which node it is, its address and what to do, and return true.
bool client_hints_explain (const client_hints_t *self, const client_loop_t *loop, uint32_t group,
                           char *text, size_t text_bytes);

// Remember the message and the reason of a reply after which a request is sent again.
void client_hints_note_refusal (client_hints_t *self, uint32_t group, const dt_result_t *reply,
                                int64_t now_ms);

// The last such message, if it is recent and about this group. Otherwise NULL.
const char *client_hints_refusal (const client_hints_t *self, uint32_t group, int64_t now_ms);

#endif // CLIENT_HINTS_H
