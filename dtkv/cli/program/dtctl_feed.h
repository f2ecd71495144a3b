// dtctl_feed - the latest state of the layers, from the cluster or else from the cache.
//
// Once it has a first state, a feed never gives up: it reports each problem and tries again. It
// connects on a thread of its own, so that the caller can keep passing signals to its program.

#ifndef DTCTL_FEED_H
#define DTCTL_FEED_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/program/dtctl_draft.h"
#include "dtkv/cli/program/dtctl_layers.h"
#include "dtkv/cli/program/dtctl_notice.h"
#include "dtkv/service/config/config_value.h"

typedef struct dtctl_feed dtctl_feed_t;

typedef struct {
    const char *flag; // The one that names the layers.
    dt_buffer_t job;  // Runs with different bytes here have separate caches.
    bool follows;     // The command acts on later changes too.
    bool is_flat;     // The layers become variables, so `log` can stand beside `log.level`.
} dtctl_feed_options_t;

// Wait for the first state. Returns 0, or an exit code after complaining. Destroy it in any case.
int dtctl_feed_new (dtctl_feed_t **self_p, dtctl_t *ctl, const dtctl_feed_options_t *options);

// Waits for a connection attempt that is under way. Accepts a NULL feed.
void dtctl_feed_destroy (dtctl_feed_t **self_p);

// Wait briefly for news, a signal, or input at `fd` (-1: none). True: the view has changed.
// It does so only when --settle and --stagger allow.
bool dtctl_feed_wait (dtctl_feed_t *self, int fd);

// Change the view now if a change is waiting for those flags, and return whether one was.
bool dtctl_feed_hurry (dtctl_feed_t *self);

// When the last burst of changes began.
uint64_t dtctl_feed_changed_ms (const dtctl_feed_t *self);

// The last state in which the layers existed, merged; borrowed until the next call of this
// function. NULL after a denial, or after `notice` has said why, followed by `consequence`.
// Its root has the mark if a directory above a layer is secret.
const config_value_t *dtctl_feed_document (dtctl_feed_t *self, dtctl_notice_t *notice,
                                           const char *consequence);

// See dtctl_layers_origin and dtctl_layers_secrecy.
dtctl_origin_t dtctl_feed_origin (const dtctl_feed_t *self, const config_value_t *value,
                                  dt_buffer_t *path);
dtctl_secrecy_t dtctl_feed_secrecy (const dtctl_feed_t *self, bool with_past);

// Check a draft that was written from the view. A cached state may not change an existing file,
// which could be from a later state. Returns NULL, or why the draft must not be committed.
const char *dtctl_feed_check_draft (dtctl_feed_t *self, const dtctl_draft_t *draft);

// Check that the document has its secret values. Returns NULL, or why a result that needs them is refused.
const char *dtctl_feed_check_secrets (dtctl_feed_t *self);

// The exit code for a view that could not be used.
int dtctl_feed_exit (const dtctl_feed_t *self);

// Say that the view has proved usable. It is cached if it `changed` the command's result, or if it
// is the first from this connection. Secret values are left out. If the result `needs_secrets`, nothing is
// cached without --cache-secrets.
void dtctl_feed_used (dtctl_feed_t *self, bool changed, bool needs_secrets);

#endif // DTCTL_FEED_H
