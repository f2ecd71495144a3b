#include "dtkv/cli/program/dtctl_feed.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cli/program/dtctl_cache.h"
#include "dtkv/client/coordination/client_thread.h"

enum {
    S_LOOK_MS = 100,
    S_QUIET_MS = 1000,   // A change of node that is quicker than this is not reported.
    S_RETRY_MS = 500,    // Between connection attempts.
    S_REFUSED_MS = 5000, // The same after a refusal.
    // A watch cannot tell a revoked client key from an outage, but a new connection can.
    S_RECONNECT_MS = 10000,
};

struct dtctl_feed {
    dtctl_t *ctl;
    const char *shown; // The path as it was typed.
    dt_bytes_t path;
    int wakeup; // An eventfd for the other threads.
    dtctl_cache_t cache;
    dtctl_notice_t notice;

    // While `connecting`, only the thread touches `client`, `attempt` and the secret of `ctl`.
    client_thread_t thread;
    bool connecting;
    atomic_bool attempted; // The thread has finished.
    dt_client_t *client;
    dt_mirror_status_t attempt; // How connecting went.
    uint64_t retry_ms;          // When to connect again.

    dt_mirror_t *mirror;       // NULL while there is no client.
    uint64_t cluster_id;       // Of the last connection, or 0.
    dt_mirror_status_t status; // Of the mirror, or why there is none.
    bool has_ended;            // That status is the end of a mirror, not a failure to connect.
    uint64_t contact_ms;       // When the cluster last answered.
    dt_view_t *view;
    bool is_cached;  // The view is from the cache.
    bool is_refused; // It would have changed an existing file.
    bool is_current; // The view is from the last connection.
    bool is_saved;   // A view from that connection has been cached.
};

static void s_on_news (void *user, dt_mirror_t *mirror, const dt_view_t *view,
                       const dt_mirror_status_t *status)
{
    (void) mirror;
    (void) view;
    (void) status;
    eventfd_write (((dtctl_feed_t *) user)->wakeup, 1);
}

static void *s_connect (void *user)
{
    dtctl_feed_t *self = user;
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = self->ctl->endpoints;
    options.name = "dtctl";
    options.group = self->ctl->group;
    options.timeout_ms = options.connect_timeout_ms = self->ctl->timeout_ms;
    options.session = false;
    self->attempt.code = dtctl_open (&self->ctl->secret, &self->client, &options,
                                     self->attempt.message, sizeof self->attempt.message);
    // The code is DT_TIMEOUT if one node has refused the key and another one is down.
    if (self->attempt.code == DT_TIMEOUT && dt_client_open_reason () == DT_REASON_KEY_REFUSED) {
        self->attempt.code = DT_DENIED;
    }
    atomic_store (&self->attempted, true);
    eventfd_write (self->wakeup, 1);
    return NULL;
}

static void s_disconnect (dtctl_feed_t *self)
{
    dt_mirror_destroy (&self->mirror);
    dt_client_close (&self->client);
    self->retry_ms =
        dtctl_now_ms () + (self->status.state == DT_MIRROR_ENDED ? S_REFUSED_MS : S_RETRY_MS);
}

static void s_take_attempt (dtctl_feed_t *self)
{
    dt_mirror_options_t options = {.path = self->path, .callback = s_on_news, .user = self};
    dt_limits_t limits;
    int code = self->attempt.code;
    code = code ? code : dt_client_limits (self->client, &limits);
    code = code ? code : dt_mirror_new (&self->mirror, self->client, &options);
    if (code == DT_SUCCESS) {
        if (self->cluster_id && self->cluster_id != limits.cluster_id) {
            dtctl_complain ("note: now reading from another cluster at %s", self->ctl->endpoints);
        }
        self->cluster_id = limits.cluster_id;
        self->contact_ms = dtctl_now_ms ();
        self->is_current = self->is_saved = false;
        return;
    }
    self->has_ended = false;
    bool away = dtctl_exit_of (code, DT_OUTCOME_NOT_DONE) == DTCTL_EXIT_UNAVAILABLE;
    self->status =
        (dt_mirror_status_t){.state = away ? DT_MIRROR_AWAY : DT_MIRROR_ENDED, .code = code};
    strcpy (self->status.message,
            *self->attempt.message ? self->attempt.message : dt_code_text (code));
    s_disconnect (self);
}

static void s_reconnect (dtctl_feed_t *self)
{
    if (self->connecting && atomic_load (&self->attempted)) {
        client_thread_join (&self->thread);
        self->connecting = false;
        s_take_attempt (self);
    } else if (!self->connecting && !self->mirror && dtctl_now_ms () >= self->retry_ms) {
        atomic_store (&self->attempted, false);
        self->connecting = client_thread_start (&self->thread, s_connect, self);
    }
}

static bool s_take_view (dtctl_feed_t *self)
{
    dt_view_t *view = dt_mirror_view (self->mirror);
    // A misspelt path, or an empty cluster at the old address, must not blank a configuration.
    if (!dt_view_get (view, dt_text (""))) {
        self->status = (dt_mirror_status_t){
            .state = DT_MIRROR_INVALID, .code = DT_NOT_FOUND, .message = "it does not exist"};
        dt_view_release (&view);
        return false;
    }
    bool changed = view != self->view;
    dt_view_release (&self->view);
    self->view = view;
    self->is_current = true;
    self->is_cached = self->is_refused = false;
    return changed;
}

// True: the view has changed.
static bool s_update (dtctl_feed_t *self)
{
    if (self->mirror) {
        dt_mirror_status (self->mirror, &self->status);
        self->has_ended = self->status.state == DT_MIRROR_ENDED;
        // Only the first state is compared, because the path may later move to another group.
        if (self->status.state == DT_MIRROR_LIVE && (!self->view || self->is_cached) &&
            self->status.index < self->ctl->min_index) {
            self->status = (dt_mirror_status_t){.state = DT_MIRROR_AWAY,
                                                .code = DT_TIMEOUT,
                                                .message = "it has not reached --min-index"};
        }
        uint64_t now_ms = dtctl_now_ms ();
        self->contact_ms = self->status.state == DT_MIRROR_AWAY ? self->contact_ms : now_ms;
        if (self->status.state == DT_MIRROR_ENDED ||
            now_ms - self->contact_ms > S_RECONNECT_MS + self->ctl->timeout_ms) {
            s_disconnect (self);
        }
    }
    if (self->status.code == DT_DENIED) {
        dtctl_cache_forget (&self->cache);
        dt_view_release (&self->view);
    }
    return self->status.state == DT_MIRROR_LIVE && s_take_view (self);
}

static void s_poll (dtctl_feed_t *self, int fd)
{
    struct pollfd polled[] = {{self->wakeup, POLLIN, 0}, {fd, POLLIN, 0}};
    eventfd_t count;
    poll (polled, 2, S_LOOK_MS);
    eventfd_read (self->wakeup, &count);
}

// The status names the missing permission, unless a node has refused the connection itself.
static const char *s_denial_remedy (const dtctl_feed_t *self)
{
    if (self->status.code != DT_DENIED) {
        return "";
    }
    if (!self->ctl->secret.is_named && !self->ctl->secret.is_in_use) {
        return "; give a client key with --key";
    }
    return self->has_ended
               ? "; an administrator can give it to your principal with dtctl access grant"
               : "; check that the client key is registered, with dtctl access show";
}

static void s_report (dtctl_feed_t *self, const char *consequence)
{
    if (self->status.state == DT_MIRROR_AWAY && self->status.code != DT_DENIED) {
        dtctl_notice (&self->notice, "the cluster at %s is unavailable: %s%s", self->ctl->endpoints,
                      self->status.message, consequence);
        return;
    }
    dtctl_notice (&self->notice, "cannot read %s: %s%s%s", self->shown, self->status.message,
                  s_denial_remedy (self), consequence);
}

bool dtctl_feed_wait (dtctl_feed_t *self, int fd)
{
    s_poll (self, fd);
    s_reconnect (self);
    bool changed = s_update (self);
    bool is_brief =
        self->status.state == DT_MIRROR_AWAY && dtctl_now_ms () - self->contact_ms < S_QUIET_MS;
    if (self->status.code && !is_brief) {
        s_report (self, "; keeping the present configuration and trying again");
    } else if (self->status.state == DT_MIRROR_LIVE && dtctl_notice_clear (&self->notice)) {
        dtctl_complain ("following %s again", self->shown);
    }
    return changed;
}

static int s_await_state (dtctl_feed_t *self)
{
    s_connect (self);
    s_take_attempt (self);
    while (!s_update (self) && self->mirror && self->status.state != DT_MIRROR_INVALID &&
           dtctl_now_ms () - self->contact_ms < self->ctl->timeout_ms) {
        s_poll (self, -1);
    }
    if (self->view) {
        return 0;
    }
    s_report (self, "");
    if (self->status.state == DT_MIRROR_AWAY && self->status.code != DT_DENIED) {
        self->view = dtctl_cache_load (&self->cache, self->cluster_id);
        self->is_cached = true;
        return self->view ? 0 : DTCTL_EXIT_UNAVAILABLE;
    }
    bool is_flawed = self->status.state == DT_MIRROR_INVALID && self->status.code != DT_NOT_FOUND;
    return is_flawed || !self->status.code ? DTCTL_EXIT_ERROR
                                           : dtctl_exit_of (self->status.code, DT_OUTCOME_NOT_DONE);
}

int dtctl_feed_new (dtctl_feed_t **self_p, dtctl_t *ctl, const char *path, const dt_buffer_t *job)
{
    dt_bytes_t stored;
    // To tell the root from a key that is named `/`, dtctl_take_path would need a connection.
    int rc = dtctl_take_path (ctl, strcmp (path, "/") == 0 ? "." : path, true, &stored);
    if (rc) {
        return rc;
    }
    int wakeup = sodium_init () < 0 ? -1 : eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (wakeup < 0) {
        dtctl_complain ("cannot start: %s", strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    dtctl_feed_t *self = *self_p = dt_zalloc (1, sizeof *self);
    self->ctl = ctl;
    self->shown = stored.bytes ? path : "the whole tree";
    self->path = stored;
    self->wakeup = wakeup;
    dtctl_cache_init (&self->cache, ctl, stored, job);
    return s_await_state (self);
}

void dtctl_feed_destroy (dtctl_feed_t **self_p)
{
    dtctl_feed_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    if (self->connecting) {
        client_thread_join (&self->thread);
    }
    s_disconnect (self);
    dt_view_release (&self->view);
    dtctl_cache_deinit (&self->cache);
    close (self->wakeup);
    free (self);
}

const dt_view_t *dtctl_feed_view (const dtctl_feed_t *self)
{
    return self->view;
}

const char *dtctl_feed_check_draft (dtctl_feed_t *self, const dtctl_draft_t *draft)
{
    self->is_refused = self->is_cached && *draft->temporary && access (draft->target, F_OK) == 0;
    return self->is_refused ? "it may be newer than the cached state; wait for the cluster, or "
                              "remove the file"
                            : NULL;
}

int dtctl_feed_exit (const dtctl_feed_t *self)
{
    return self->is_refused ? DTCTL_EXIT_UNAVAILABLE : DTCTL_EXIT_ERROR;
}

void dtctl_feed_used (dtctl_feed_t *self, bool changed)
{
    if (self->view && self->is_current && (changed || !self->is_saved)) {
        dtctl_cache_save (&self->cache, self->view, self->cluster_id);
        self->is_saved = true;
    }
}
