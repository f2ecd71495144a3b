// raft_watch_actor - the actor that serves the streams of a lane's groups: registrations, windows
// and fan-out (docs/design/history.md).
//
// Wiring only; the rules are in each machine's watcher (raft_feed.h). The actor knows a group only
// while that group has streams. Groups take turns, in slices of about a millisecond.

#ifndef RAFT_WATCH_ACTOR_H
#define RAFT_WATCH_ACTOR_H

#include "actors/actor.h"

typedef struct raft_watch raft_watch_t;

// Create the actor on a host. It must be stopped after the machines' actors, and before the network.
raft_watch_t *raft_watch_new (actor_host_t *host, const char *name);

// Free it after the host was joined. Accepts NULL.
void raft_watch_destroy (raft_watch_t **self_p);

actor_t *raft_watch_actor (raft_watch_t *self);

#endif // RAFT_WATCH_ACTOR_H
