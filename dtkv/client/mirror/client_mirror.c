// dt_mirror_t: applies the events of a watch to a tree, and publishes a view after each write.
//
// The watch delivers all changes of a write in one event, however many pushes they took. While the
// whole state is arriving, the tree is a mixture of several moments, so no view is made of it.

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/coordination/client_objects.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/client/mirror/client_view.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"

enum { S_BYTES_MAX = 1 << 30 };

static const char S_DENIED[] = "operation not allowed here without the permission watch";

struct dt_mirror {
    dt_mirror_options_t options; // Constant. The path is owned.
    dt_client_t *client;         // Valid until the mirror has ended.
    dt_watch_t *watch;           // Owned.
    uint32_t process;            // See client_fork.h.

    // Under the mutex. Only the I/O thread changes the view and the status.
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    dt_view_t *view;           // The last valid one, or NULL.
    dt_mirror_status_t status; // As the application sees it.
    uint64_t seen_index;       // The tree, valid or not, includes the writes up to this index.

    // The I/O thread's.
    client_tree_t tree;
    bool complete;              // The tree holds the whole subtree.
    dt_mirror_status_t verdict; // On the complete tree: LIVE, or INVALID and why.
    uint64_t cluster_id;        // Of the first node that served the mirror.
};

static dt_mirror_status_t s_status (dt_mirror_state_t state, int code, const char *message)
{
    dt_mirror_status_t status = {.state = state, .code = code};
    snprintf (status.message, sizeof status.message, "%s",
              *message || !code ? message : dt_code_text (code));
    return status;
}

// False: the subtree is over a limit.
static bool s_apply (dt_mirror_t *self, dt_iterator_t changes)
{
    size_t skipped = self->options.path.bytes ? self->options.path.bytes + 1 : 0;
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        const char *whole = change.path.data;
        dt_bytes_t path = change.path.bytes > skipped
                              ? dt_bytes (whole + skipped, change.path.bytes - skipped)
                              : dt_text ("");
        if (skipped == 0 && path.bytes > 0 && *whole == '@') {
            continue;
        }
        if (!client_tree_set (&self->tree, path, change.removed ? NULL : &change.node) ||
            self->tree.bytes > self->options.bytes_max) {
            return false;
        }
    }
    return true;
}

// The watch would resume in another cluster at the same index, and mix the two trees.
static bool s_is_same_cluster (dt_mirror_t *self)
{
    dt_limits_t limits;
    if (dt_client_limits (self->client, &limits) != DT_SUCCESS) {
        return true;
    }
    self->cluster_id = self->cluster_id ? self->cluster_id : limits.cluster_id;
    return self->cluster_id == limits.cluster_id;
}

static void s_begin_state (dt_mirror_t *self)
{
    client_tree_deinit (&self->tree);
    self->complete = false;
    if (self->options.path.bytes == 0) {
        client_tree_set (&self->tree, dt_text (""), &(dt_node_t){.flags = DT_NODE_DIRECTORY});
    }
}

// Returns the new status. LIVE means only that the tree is complete and follows the writes.
static dt_mirror_status_t s_take (dt_mirror_t *self, dt_watch_t *watch,
                                  const dt_watch_event_t *event)
{
    char limit[DT_WATCH_MESSAGE_BYTES];
    switch (event->kind) {
    case DT_WATCH_AWAY:
        return s_status (DT_MIRROR_AWAY, event->code,
                         dt_watch_message (watch, limit, sizeof limit));
    case DT_WATCH_GAP:
        self->complete = false;
        return s_status (dt_watch_restart (watch) ? DT_MIRROR_ENDED : DT_MIRROR_AWAY, event->code,
                         "");
    case DT_WATCH_ENDED:
        return s_status (DT_MIRROR_ENDED, event->code, event->code == DT_DENIED ? S_DENIED : "");
    case DT_WATCH_READY:
        if (!s_is_same_cluster (self)) {
            return s_status (DT_MIRROR_ENDED, DT_CLIENT_REQ_ERROR,
                             "the endpoints now belong to another cluster");
        }
        break;
    case DT_WATCH_STATE_BEGIN:
        s_begin_state (self);
        break;
    case DT_WATCH_STATE:
    case DT_WATCH_CHANGES:
        if (!s_apply (self, event->changes)) {
            return s_status (DT_MIRROR_ENDED, DT_TOO_BIG,
                             "the subtree is larger than the mirror's memory limit");
        }
        break;
    case DT_WATCH_STATE_END:
        self->complete = self->tree.changed = true;
        break;
    case DT_WATCH_PROGRESS:
        break;
    }
    return s_status (self->complete ? DT_MIRROR_LIVE : DT_MIRROR_LOADING, 0, "");
}

// Consumes the view, which may be NULL. The mirror may be gone when this returns.
static void s_publish (dt_mirror_t *self, dt_view_t *view, dt_mirror_status_t *status,
                       uint64_t index)
{
    pthread_mutex_lock (&self->mutex);
    bool is_news = view || status->state != self->status.state ||
                   strcmp (status->message, self->status.message) != 0;
    dt_view_t *old = view ? self->view : NULL;
    self->view = view ? view : self->view;
    status->index = status->state == DT_MIRROR_LIVE ? index : self->status.index;
    self->status = *status;
    self->seen_index = index;
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->mutex);
    dt_view_release (&old);
    if (is_news && self->options.callback) {
        self->options.callback (self->options.user, self, view, status);
    }
}

static void s_on_event (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    dt_mirror_t *self = user;
    if (self->status.state == DT_MIRROR_ENDED) {
        return;
    }
    dt_mirror_status_t status = s_take (self, watch, event);
    dt_view_t *view = NULL;
    if (status.state == DT_MIRROR_LIVE && self->tree.changed) {
        view = client_view_new (&self->tree, event->index, self->options.path, &status);
        status.state = view ? DT_MIRROR_LIVE : DT_MIRROR_INVALID;
        self->tree.changed = false;
        self->verdict = status;
    } else if (status.state == DT_MIRROR_LIVE) {
        status = self->verdict;
    } else if (status.state == DT_MIRROR_ENDED) {
        client_tree_deinit (&self->tree);
        client_watch_end (watch, status.code);
    }
    s_publish (self, view, &status, event->index);
}

int dt_mirror_new (dt_mirror_t **mirror_p, dt_client_t *client, const dt_mirror_options_t *options)
{
    dt_bytes_t path = options->path;
    *mirror_p = NULL;
    if (path.bytes && !path.data) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    if (client_is_inherited (client->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    dt_mirror_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    self->options.path.data = path.bytes ? dt_memdup (path.data, path.bytes) : NULL;
    self->options.bytes_max = options->bytes_max ? options->bytes_max : S_BYTES_MAX;
    self->client = client;
    self->process = client->process;
    self->status = s_status (DT_MIRROR_AWAY, DT_NOT_READY, "no node with a leader has answered");
    pthread_condattr_t monotonic;
    pthread_condattr_init (&monotonic);
    pthread_condattr_setclock (&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init (&self->changed, &monotonic);
    pthread_condattr_destroy (&monotonic);
    pthread_mutex_init (&self->mutex, NULL);
    dt_watch_options_t watched = {.path = path,
                                  .initial = true,
                                  .progress = true,
                                  .group = options->group,
                                  .stale_ms = options->stale_ms,
                                  .callback = s_on_event,
                                  .user = self};
    *mirror_p = self; // The callback may run, and even destroy the mirror, before this returns.
    int code = dt_watch_new (&self->watch, client, &watched);
    if (code) {
        dt_mirror_destroy (mirror_p);
    }
    return code;
}

void dt_mirror_destroy (dt_mirror_t **self_p)
{
    dt_mirror_t *self = *self_p;
    *self_p = NULL;
    if (!self || client_is_inherited (self->process)) {
        return;
    }
    dt_watch_destroy (&self->watch);
    dt_view_release (&self->view);
    client_tree_deinit (&self->tree);
    pthread_cond_destroy (&self->changed);
    pthread_mutex_destroy (&self->mutex);
    free ((void *) self->options.path.data);
    free (self);
}

// Under the mutex.
static bool s_has_reached (const dt_mirror_t *self, uint64_t index)
{
    dt_mirror_state_t state = self->status.state;
    return state == DT_MIRROR_ENDED ||
           ((state == DT_MIRROR_LIVE || state == DT_MIRROR_INVALID) && self->seen_index >= index);
}

int dt_mirror_wait (dt_mirror_t *self, uint64_t index, uint32_t wait_ms)
{
    dt_mirror_status_t status;
    dt_mirror_status (self, &status);
    int code = status.state == DT_MIRROR_ENDED ? status.code : client_may_wait (self->client);
    if (code) {
        return code;
    }
    if (status.index < index) {
        dt_watch_ask (self->watch); // The write may have been outside the subtree.
    }
    int64_t until_ms = client_now_ms () + wait_ms;
    struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    pthread_mutex_lock (&self->mutex);
    while (!s_has_reached (self, index) && client_now_ms () < until_ms) {
        pthread_cond_timedwait (&self->changed, &self->mutex, &until);
    }
    code = s_has_reached (self, index) ? self->status.code : DT_TIMEOUT;
    pthread_mutex_unlock (&self->mutex);
    return code;
}

void dt_mirror_status (dt_mirror_t *self, dt_mirror_status_t *status)
{
    if (client_is_inherited (self->process)) {
        *status = s_status (DT_MIRROR_ENDED, DT_CLOSED, CLIENT_NO_CHILD);
        return;
    }
    pthread_mutex_lock (&self->mutex);
    *status = self->status;
    pthread_mutex_unlock (&self->mutex);
}

dt_view_t *dt_mirror_view (dt_mirror_t *self)
{
    if (client_is_inherited (self->process)) {
        return NULL;
    }
    pthread_mutex_lock (&self->mutex);
    dt_view_t *view = self->view;
    if (view) {
        atomic_fetch_add (&view->references, 1);
    }
    pthread_mutex_unlock (&self->mutex);
    return view;
}
