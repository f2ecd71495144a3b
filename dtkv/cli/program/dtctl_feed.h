// dtctl_feed - the latest state of a subtree, from the cluster or else from the cache.
//
// Once it has a first state, a feed never gives up: it reports each problem and tries again. It
// connects on a thread of its own, so that the caller can keep passing signals to its program.

#ifndef DTCTL_FEED_H
#define DTCTL_FEED_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/program/dtctl_draft.h"
#include "dtkv/client/dt_client_mirror.h"

typedef struct dtctl_feed dtctl_feed_t;

// Wait for the first state. Returns 0, or an exit code after complaining. Destroy it in any case.
// Runs with different bytes in `job` have separate caches.
int dtctl_feed_new (dtctl_feed_t **self_p, dtctl_t *ctl, const char *path, const dt_buffer_t *job);

// Waits for a connection attempt that is under way. Accepts a NULL feed.
void dtctl_feed_destroy (dtctl_feed_t **self_p);

// Wait briefly for news, a signal, or input at `fd` (-1: none). True: the view has changed.
bool dtctl_feed_wait (dtctl_feed_t *self, int fd);

// The last state in which the path existed; borrowed until the next wait. NULL after a denial.
const dt_view_t *dtctl_feed_view (const dtctl_feed_t *self);

// Check a draft that was written from the view. A cached state may not change an existing file,
// which could be from a later state. Returns NULL, or why the draft must not be committed.
const char *dtctl_feed_check_draft (dtctl_feed_t *self, const dtctl_draft_t *draft);

// The exit code for a view that could not be used.
int dtctl_feed_exit (const dtctl_feed_t *self);

// Say that the view has proved usable. It is cached if it `changed` the command's result, or if it
// is the first from this connection.
void dtctl_feed_used (dtctl_feed_t *self, bool changed);

#endif // DTCTL_FEED_H
