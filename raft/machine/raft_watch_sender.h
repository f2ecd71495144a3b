// raft_watch_sender - the end of the channel to the watch actor that a machine's actor holds.
//
// It sends blocks only while someone is watching. Requests for streams pass through it, each after a
// block that has all entries that the request must see.
//
// If the watch actor falls RAFT_WATCH_QUEUE_BYTES behind, no further blocks are made and requests wait
// here. Entries are applied all the same. Their changes stay in the machine for as long as it keeps
// them, so a stalled watch actor is handled like a slow client.

#ifndef RAFT_WATCH_SENDER_H
#define RAFT_WATCH_SENDER_H

#include "raft/machine/raft_watch_messages.h"

typedef struct raft_watch_sender raft_watch_sender_t;

enum { RAFT_WATCH_QUEUE_BYTES = 16 * 1024 * 1024 };

// The machine at this moment.
typedef struct {
    const dt_machine_t *machine; // For its digest.
    uint64_t index;              // What the reply to a read would have.
    bool is_led;                 // The node hears a leader.
    bool is_ending;              // Streams are to end.
} raft_watch_moment_t;

// All arguments are borrowed. `from` is the machine's actor, on which all other functions are called.
raft_watch_sender_t *raft_watch_sender_new (raft_feed_t *feed, actor_t *from, actor_t *watch);

// Free it after raft_watch_sender_close, or after all hosts were joined. Accepts NULL.
void raft_watch_sender_destroy (raft_watch_sender_t **self_p);

// Have the watch actor answer requests->items[at]. This starts the feed.
void raft_watch_sender_forward (raft_watch_sender_t *self, const net_requests_t *requests,
                                uint32_t at, const raft_watch_moment_t *moment);

// Send what is new, if the feed is running. Returns after how many ms it has to be called again even
// if nothing is applied; 0: never.
uint32_t raft_watch_sender_flush (raft_watch_sender_t *self, const raft_watch_moment_t *moment);

// Take WATCH_QUERY or WATCH_IDLE. The message stays the caller's.
void raft_watch_sender_handle (raft_watch_sender_t *self, actor_message_t *message);

// A WATCH_STATUS for the caller to fill in and send. NULL if the feed is stopped.
raft_watch_message_t *raft_watch_sender_status (raft_watch_sender_t *self);

// End all streams, and wait until the watch actor has let go of the machine. Other messages that
// arrive meanwhile are dropped.
void raft_watch_sender_close (raft_watch_sender_t *self, const raft_watch_moment_t *moment);

#endif // RAFT_WATCH_SENDER_H
