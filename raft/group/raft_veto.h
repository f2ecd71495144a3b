// raft_veto - lets the program around the node refuse a change of a group's members or replicas.
//
// A group knows only itself. What the cluster as a whole forbids is decided behind this hook.

#ifndef RAFT_VETO_H
#define RAFT_VETO_H

#include <stdint.h>

enum { RAFT_VETO_TEXT_BYTES = 256 };

// What is about to happen to a node in a group.
typedef enum {
    RAFT_VETO_USE,   // It becomes a member or a voter, whoever has asked for that.
    RAFT_VETO_JOIN,  // It becomes a member, and a client has asked for that.
    RAFT_VETO_NAME,  // It is among the members with which a replica on this node is to begin.
    RAFT_VETO_HOST,  // It is this node, and gets a replica that is not one of the first voters.
    RAFT_VETO_FOUND, // It is this node, and becomes one of the first voters.
    RAFT_VETO_DROP,  // It is this node, and gives up its replica.
} raft_veto_act_t;

// All zero allows everything.
typedef struct {
    void *argument;
    // Any thread; only DROP may wait, and needs the keeper's. Returns 0, or with a text in `why`:
    // A PROTOCOL_REASON_*, which is positive: it is forbidden for good.
    // DT_ERR_CHANGE_BUSY: it is forbidden by a fact that may have changed in the last seconds.
    // DT_ERR_NOT_READY: the facts will be known within seconds.
    int (*ask) (void *argument, raft_veto_act_t act, uint32_t group_id, uint32_t node_id,
                char why[RAFT_VETO_TEXT_BYTES]);
} raft_veto_t;

#endif // RAFT_VETO_H
