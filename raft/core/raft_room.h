// raft_room - what a node has room for, in memory and on its disk.
//
// A node that runs out of either still takes what frees it: a write says how little room it is
// content with, and goes as long as there is that much. Only a leader decides, before it appends:
// what is in the log is taken by every replica alike.

#ifndef RAFT_ROOM_H
#define RAFT_ROOM_H

#include "raft/core/raft_types.h"

// From much to little. Numbers belong to the peer protocol.
typedef enum {
    RAFT_ROOM_ANY = 0,      // for whatever comes
    RAFT_ROOM_SMALL = 1,    // for writes that add little: a lock, a session, a mount point
    RAFT_ROOM_REMOVALS = 2, // for what adds nothing
    RAFT_ROOM_NONE = 3,     // for nothing
} raft_room_t;

// What bounds a write now.
typedef struct {
    raft_room_t room;    // what there is room for
    int rc;              // of ANY: 0; else NO_MEMORY or NO_SPACE
    raft_node_id_t node; // who lacks it
    bool is_read_only;   // The group takes only entries that need RAFT_ROOM_NONE.
} raft_bound_t;

// The name of a room: "any", "small", "removals", "none".
const char *raft_room_name (raft_room_t room);

#endif // RAFT_ROOM_H
