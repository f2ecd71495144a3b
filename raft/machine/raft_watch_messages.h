// raft_watch_messages - what a machine's actor and the watch actor say to each other.
//
//     machine's actor                          watch actor
//         BLOCK (the first: everything)  -->   begins to serve the group
//         REQUEST                        -->   replies to the client, at the index of the last block
//         BLOCK, BLOCK ...               -->   pushes to the streams
//                                        <--   QUERY
//         BLOCK (with the answer)        -->
//                                        <--   IDLE (no streams for a while)
//         STOP                           -->   forgets the group
//
// Blocks are bounded by `queued_bytes`, and requests by the net actor's limits on requests in flight.

#ifndef RAFT_WATCH_MESSAGES_H
#define RAFT_WATCH_MESSAGES_H

#include <stdatomic.h>

#include "raft/machine/raft_feed.h"
#include "raft/machine/raft_turns.h"
#include "transport/net/net_messages.h"

enum {
    // To the watch actor. It handles a group's messages in order, except that a request which
    // waits for its client's turn is overtaken by blocks and by the requests of other clients.
    WATCH_BLOCK = 370,
    WATCH_REQUEST,
    WATCH_STATUS, // A status request, to which the watcher adds its figures.
    WATCH_STOP,
    WATCH_CLOSE, // As WATCH_STOP, but the machine's actor is ending and waits for WATCH_CLOSED.
    // To the machine's actor.
    WATCH_QUERY = 380,
    WATCH_IDLE,
    WATCH_CLOSED, // The last message, after which the channel may be freed.
};

// Between one machine's actor and the watch actor. It is made for the group's first stream request,
// and freed with the machine.
typedef struct {
    const raft_feed_ops_t *ops;     // Constant, as are the next two.
    void *watcher;                  // Only the watch actor may use it.
    actor_t *machine;               // The machine's actor.
    atomic_size_t queued_bytes;     // Of the blocks that were sent and have not been taken.
    struct raft_watch_group *group; // Belongs to the watch actor. NULL while the feed is stopped.
} raft_watch_channel_t;

typedef struct {
    actor_message_t message;
    raft_watch_channel_t *channel; // Borrowed; not used when the message is freed.
    const raft_feed_ops_t *ops;    // Frees the block or the query.

    void *block;    // BLOCK: owned. NULL if only the next two flags have changed.
    size_t bytes;   // BLOCK: its part of queued_bytes.
    bool is_led;    // BLOCK: the node hears a leader.
    bool is_ending; // BLOCK: streams are to end, also those that are opened later.

    net_requests_t *request; // REQUEST, STATUS: owned; exactly one.
    raft_job_t job;          // REQUEST, STATUS: while it waits for its client's turn.
    net_answer_t answer; // REQUEST, STATUS: the index and digest for the reply. BLOCK: the index.
    dt_buffer_t pairs;   // STATUS: owned; the names and values so far.
    uint64_t count;      // STATUS: the number of pairs. IDLE: the requests since the feed began.

    void *query; // QUERY: owned.
} raft_watch_message_t;

// Allocate a message; its free function releases what it owns.
raft_watch_message_t *raft_watch_message_new (uint16_t type, raft_watch_channel_t *channel);

#endif // RAFT_WATCH_MESSAGES_H
