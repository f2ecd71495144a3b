// client_watch_flow - flow control for a watch that has a callback, in a program that serves many watches
// with a polled client. Not part of the installed library. Only on the thread that runs the client.

#ifndef CLIENT_WATCH_FLOW_H
#define CLIENT_WATCH_FLOW_H

#include "dtkv/client/dt_client_watch.h"

// While a watch is paused, its callback does not run, and its last event stays valid.
void client_watch_pause (dt_watch_t *self, bool is_paused);

// It gets the watch's user, and the size of the changes that wait or have partly arrived. It may destroy
// the watch.
typedef void (client_watch_weigh_fn) (void *user, size_t bytes);

// Have `weigh` called whenever that size may have changed.
void client_watch_weigh (dt_watch_t *self, client_watch_weigh_fn *weigh);

// The group that the watch asks; 0: the node's default group.
uint32_t client_watch_group (const dt_watch_t *self);

#endif // CLIENT_WATCH_FLOW_H
