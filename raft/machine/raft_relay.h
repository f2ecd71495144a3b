// raft_relay - lets a service of the node take over requests that one group cannot answer alone (docs/design/sharding.md).

#ifndef RAFT_RELAY_H
#define RAFT_RELAY_H

#include <stdbool.h>
#include <stdint.h>

struct net_requests;

// Why a machine has refused a request with BUSY, SPANS_GROUPS or OVER_QUOTA. Nothing has changed then.
typedef enum {
    RAFT_OBSTACLE_NONE,  // The refusal is the client's answer.
    RAFT_OBSTACLE_SPANS, // The request needs other groups too.
    RAFT_OBSTACLE_HELD,  // It has to wait for a request that does.
    // The group has answered, with any code, but a session of the request reaches into other groups.
    // This counts only for a request with `names_sessions` (docs/design/sharding.md).
    RAFT_OBSTACLE_SESSION,
    RAFT_OBSTACLE_FIGURES, // The refusal rests on figures about other groups, which may be old.
} raft_obstacle_t;

// All zero: there is no such service. Any thread may call the functions, and they do not wait.
typedef struct {
    void *argument;
    // Take the writes that are known to need other groups out of a batch, before it enters the log.
    void (*divert) (void *argument, struct net_requests *writes);
    // Answer a request in the group's place. False if the service has stopped.
    bool (*take) (void *argument, const struct net_requests *requests, uint32_t at,
                  raft_obstacle_t obstacle);
    // Have the paths of a read released for a moment. The group still answers the read.
    void (*make_way) (void *argument, const struct net_requests *read);
} raft_relay_t;

#endif // RAFT_RELAY_H
