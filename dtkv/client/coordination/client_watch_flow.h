// client_watch_flow - flow control for a watch that has a callback, in a program that serves many watches
// with a polled client. Not part of the installed library. Only on the thread that runs the client.

#ifndef CLIENT_WATCH_FLOW_H
#define CLIENT_WATCH_FLOW_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/dt_client_watch.h"

// While a watch is paused, its callback does not run, and its last event stays valid.
void client_watch_pause (dt_watch_t *self, bool is_paused);

// It gets the watch's user, and the size of the changes that wait or have partly arrived. It may destroy
// the watch.
typedef void (client_watch_weigh_fn) (void *user, size_t bytes);

// Have `weigh` called whenever that size may have changed.
void client_watch_weigh (dt_watch_t *self, client_watch_weigh_fn *weigh);

// Append what dt_watch_cursor gives, without a terminating zero. Any thread may call this and the next two.
void client_watch_write_cursor (dt_watch_t *self, dt_buffer_t *out);

// Like dt_watch_ask, but return a number. client_watch_confirmed reaches it, with DT_WATCH_PROGRESS, when
// the changes of all groups have been given. For a watch in one group, whose indexes say that, it is
// UINT64_MAX.
uint64_t client_watch_confirm (dt_watch_t *self);
uint64_t client_watch_confirmed (dt_watch_t *self);

// Like client_watch_confirm, but without a request: it confirms only the changes from before each group began
// to serve the watch, and may take a second. Call it from the callback.
uint64_t client_watch_confirm_start (dt_watch_t *self);

// As client_watch_confirmed, but it counts for a watch in one group too.
uint64_t client_watch_answered (dt_watch_t *self);

// Like dt_watch_range_resume, but it waits for nobody. The range may be NULL.
int client_watch_start (dt_watch_t **watch_p, dt_client_t *client,
                        const dt_watch_options_t *options, const dt_range_t *range,
                        const char *cursor);

#endif // CLIENT_WATCH_FLOW_H
