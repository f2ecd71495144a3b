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
#include "dtkv/cli/program/dtctl_document.h"
#include "dtkv/cli/program/dtctl_pace.h"
#include "dtkv/client/coordination/client_thread.h"
#include "dtkv/client/mirror/client_view.h"
#include "dtkv/service/config/config_keys.h"
#include "dtkv/service/config/config_secrets.h"
#include "transport/protocol/protocol_index.h"

#define S_LEFT_OUT "(this secret is not cached)"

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
    dtctl_layers_t layers; // Open while there is a client.
    dtctl_pace_t pace;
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

    uint64_t cluster_id;       // Of the last connection, or 0.
    dt_mirror_status_t status; // Of the layers, or why they are closed.
    bool has_ended;            // That status is the end of a mirror, not a failure to connect.
    uint64_t contact_ms;       // When the cluster last answered.
    dt_view_t *latest;         // The last view from the cluster, which may be waiting for the pace.
    dt_view_t *view;           // The one that the command works with.
    dtctl_document_t document; // Made from that view.
    config_value_t *merged; // Made from that document, if there are several layers or a mark above.
    bool is_below_secret;   // A directory above a layer is marked, as far as is known.
    size_t saved_secrets;   // How many marks the document had when it was last cached.
    dtctl_notice_t cache_note;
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
    self->attempt.code =
        dtctl_open (&self->ctl->secret, &self->client, &options, options.timeout_ms,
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
    dtctl_layers_close (&self->layers);
    dt_client_close (&self->client);
    self->retry_ms =
        dtctl_now_ms () + (self->status.state == DT_MIRROR_ENDED ? S_REFUSED_MS : S_RETRY_MS);
}

static void s_take_attempt (dtctl_feed_t *self)
{
    dt_limits_t limits;
    int code = self->attempt.code;
    code = code ? code : dt_client_limits (self->client, &limits);
    code = code ? code : dtctl_layers_open (&self->layers, self->client, s_on_news, self);
    if (code == DT_SUCCESS) {
        if (self->cluster_id && self->cluster_id != limits.cluster_id) {
            dtctl_complain ("note: now reading from another cluster at %s", self->ctl->endpoints);
        }
        self->cluster_id = limits.cluster_id;
        self->contact_ms = dtctl_now_ms ();
        self->is_current = self->is_saved = false;
        dt_view_release (&self->latest);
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
    } else if (!self->connecting && !self->layers.client && dtctl_now_ms () >= self->retry_ms) {
        atomic_store (&self->attempted, false);
        self->connecting = client_thread_start (&self->thread, s_connect, self);
    }
}

bool dtctl_feed_hurry (dtctl_feed_t *self)
{
    self->pace.is_waiting = false;
    if (!self->latest || self->latest == self->view) {
        return false;
    }
    dt_view_release (&self->view);
    self->view = self->latest;
    atomic_fetch_add (&self->view->references, 1);
    self->is_current = true;
    self->is_cached = self->is_refused = false;
    return true;
}

// True: the latest view has changed.
static bool s_update (dtctl_feed_t *self)
{
    dt_view_t *view = NULL;
    if (self->layers.client) {
        view = dtctl_layers_view (&self->layers, &self->status);
        self->has_ended = self->status.state == DT_MIRROR_ENDED;
        // Only the first state is compared, because the path may later move to another group.
        if ((view || self->status.code == DT_NOT_FOUND) && (!self->view || self->is_cached) &&
            self->status.index < self->ctl->min_index) {
            self->status = (dt_mirror_status_t){.state = DT_MIRROR_AWAY,
                                                .code = DT_TIMEOUT,
                                                .message = "it has not reached --min-index"};
            dt_view_release (&view);
        } else if (view && (!self->view || self->is_cached) &&
                   protocol_index_may_be_lost (self->ctl->min_index, self->status.index)) {
            self->status = (dt_mirror_status_t){
                .state = DT_MIRROR_ENDED,
                .code = DT_COMPACTED,
                .message = "a restore or a revival may have undone the write of --min-index"};
            dt_view_release (&view);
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
        dt_view_release (&self->latest);
        dt_view_release (&self->view);
    }
    const bool changed = view && view != self->latest;
    if (view) {
        dt_view_release (&self->latest);
        self->latest = view;
    }
    return changed;
}

static void s_poll (dtctl_feed_t *self, int fd)
{
    struct pollfd polled[] = {{self->wakeup, POLLIN, 0}, {fd, POLLIN, 0}};
    eventfd_t count;
    poll (polled, 2, dtctl_pace_wait_ms (&self->pace, dtctl_now_ms (), S_LOOK_MS));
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
    dtctl_notice (&self->notice, "cannot read %s: %s%s%s", self->layers.shown, self->status.message,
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
        dtctl_complain ("following %s again", self->layers.shown);
    }
    return dtctl_pace_is_due (&self->pace, changed, dtctl_now_ms ()) && dtctl_feed_hurry (self);
}

static int s_await_state (dtctl_feed_t *self)
{
    s_connect (self);
    s_take_attempt (self);
    while (!s_update (self) && self->layers.client && self->status.state != DT_MIRROR_INVALID &&
           dtctl_now_ms () - self->contact_ms < self->ctl->timeout_ms) {
        s_poll (self, -1);
    }
    if (dtctl_feed_hurry (self)) {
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

int dtctl_feed_new (dtctl_feed_t **self_p, dtctl_t *ctl, const dtctl_feed_options_t *options)
{
    dtctl_layers_t layers;
    dtctl_pace_t pace;
    int rc = dtctl_layers_init (&layers, ctl, options->flag);
    rc = rc ? rc : dtctl_pace_init (&pace, ctl, options->follows);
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
    self->layers = layers;
    self->layers.is_flat = options->is_flat;
    self->pace = pace;
    self->wakeup = wakeup;
    dt_buffer_t name = {0};
    dtctl_layers_name (&layers, &name);
    dtctl_cache_init (&self->cache, ctl, dt_bytes (name.data, name.bytes), &options->job);
    dt_buffer_deinit (&name);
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
    dt_view_release (&self->latest);
    dt_view_release (&self->view);
    dtctl_document_deinit (&self->document);
    config_value_destroy (&self->merged);
    dtctl_cache_deinit (&self->cache);
    close (self->wakeup);
    free (self);
}

static bool s_lacks_mark (const config_value_t *cached, const config_value_t *live)
{
    if (!cached || !live || cached->marks & PROTOCOL_MARK_SECRET) {
        return false;
    }
    bool lacks = live->marks & PROTOCOL_MARK_SECRET;
    for (size_t i = 0; !lacks && i < cached->count; i++) {
        const config_value_t *child = cached->children[i];
        lacks = s_lacks_mark (child, config_value_find (live, child->name, child->name_bytes));
    }
    return lacks;
}

// Whether a cached view has a value from before it was marked secret.
static bool s_predates_mark (void *user, const dt_view_t *view)
{
    const dtctl_feed_t *self = user;
    dtctl_document_t cached = {0};
    config_value_t *merged = NULL;
    config_error_t error;
    const bool predates = dtctl_document_update (&cached, view, &error) != 0 ||
                          dtctl_layers_merge (&self->layers, cached.root, &merged, &error) != 0 ||
                          s_lacks_mark (cached.root, self->document.root) ||
                          s_lacks_mark (merged ? merged : cached.root, self->merged);
    config_value_destroy (&merged);
    dtctl_document_deinit (&cached);
    return predates;
}

// This does not wait for dtctl_feed_used, because the command may fail each time.
static void s_purge_cache (dtctl_feed_t *self)
{
    if (!self->is_cached && self->document.root &&
        (self->is_below_secret || config_secrets_count (self->document.root) > 0) &&
        dtctl_cache_purge (&self->cache, s_predates_mark, self)) {
        self->is_saved = false;
    }
}

const config_value_t *dtctl_feed_document (dtctl_feed_t *self, dtctl_notice_t *notice,
                                           const char *consequence)
{
    config_error_t error;
    if (!self->view) {
        return NULL;
    }
    config_value_destroy (&self->merged);
    if (dtctl_document_update (&self->document, self->view, &error) != 0 ||
        dtctl_layers_merge (&self->layers, self->document.root, &self->merged, &error) != 0) {
        dtctl_notice (notice, "%s%s", error.text, consequence);
        s_purge_cache (self);
        return NULL;
    }
    // Asking would delay the round during an outage. A cached state has the mark in itself.
    if (!self->is_cached && self->layers.client && self->status.state == DT_MIRROR_LIVE) {
        self->is_below_secret = dtctl_feed_secrecy (self, false).is_whole;
    }
    if (self->is_below_secret) {
        self->merged = self->merged ? self->merged : config_value_copy (self->document.root);
        self->merged->marks |= PROTOCOL_MARK_SECRET;
    }
    s_purge_cache (self);
    return self->merged ? self->merged : self->document.root;
}

static bool s_has_left_out (const config_value_t *value)
{
    bool found = strcmp (value->text, S_LEFT_OUT) == 0;
    for (size_t i = 0; !found && i < value->count; i++) {
        found = s_has_left_out (value->children[i]);
    }
    return found;
}

const char *dtctl_feed_check_secrets (dtctl_feed_t *self)
{
    self->is_refused = self->is_cached && s_has_left_out (self->document.root);
    return self->is_refused ? "it needs a secret that is not cached; wait for the cluster" : NULL;
}

uint64_t dtctl_feed_changed_ms (const dtctl_feed_t *self)
{
    return self->pace.first_ms;
}

dtctl_origin_t dtctl_feed_origin (const dtctl_feed_t *self, const config_value_t *value,
                                  dt_buffer_t *path)
{
    return dtctl_layers_origin (&self->layers, self->view, self->document.root, value, path);
}

dtctl_secrecy_t dtctl_feed_secrecy (const dtctl_feed_t *self, bool with_past)
{
    return dtctl_layers_secrecy (&self->layers, self->ctl, with_past);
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

typedef struct {
    client_tree_t tree;
    const char *top; // Where the document goes in the view.
    dt_buffer_t path;
} s_builder_t;

static int s_add_key (void *user, const config_key_t *key, const config_value_t *value)
{
    s_builder_t *self = user;
    const dt_node_t node = {.flags = key->is_directory ? DT_NODE_DIRECTORY : 0,
                            .value = dt_bytes (key->value, key->value_bytes)};
    (void) value;
    dt_buffer_clear (&self->path);
    dt_buffer_printf (&self->path, "%s%s", self->top, *self->top && key->path_bytes ? "." : "");
    dt_buffer_append (&self->path, key->path, key->path_bytes);
    return !client_tree_set (&self->tree, dt_bytes (self->path.data, self->path.bytes), &node);
}

// Make a view that gives this document, as its only layer. NULL if that cannot be.
static dt_view_t *s_view_of (const dtctl_feed_t *self, const config_value_t *document)
{
    s_builder_t builder = {.top = self->layers.count > 1 ? "0" : ""};
    dt_mirror_status_t status;
    const bool is_built = config_value_is_container (document) &&
                          s_add_key (&builder, &(config_key_t){.is_directory = true}, NULL) == 0 &&
                          config_flatten (document, NULL, s_add_key, &builder) == 0;
    dt_view_t *view = is_built ? client_view_new (&builder.tree, dt_view_index (self->view),
                                                  dt_text (""), &status)
                               : NULL;
    client_tree_deinit (&builder.tree);
    dt_buffer_deinit (&builder.path);
    return view;
}

void dtctl_feed_used (dtctl_feed_t *self, bool changed, bool needs_secrets)
{
    if (!self->view || !self->is_current || !self->cache.folder) {
        return;
    }
    const config_value_t *document = self->merged ? self->merged : self->document.root;
    const size_t secrets = config_secrets_count (document);
    if (!changed && self->is_saved && secrets == self->saved_secrets) {
        return;
    }
    // The merged document lacks the secrets that a later layer has replaced.
    const bool is_plain = secrets + config_secrets_count (self->document.root) == 0;
    dt_view_t *own = NULL;
    if (!is_plain && !needs_secrets) {
        config_value_t *masked = config_secrets_mask (document, S_LEFT_OUT);
        own = s_view_of (self, masked);
        config_value_destroy (&masked);
    } else if (!is_plain && dtctl_args_has (&self->ctl->args, "cache-secrets")) {
        own = s_view_of (self, document);
    } else if (!is_plain) {
        dtctl_notice (&self->cache_note,
                      "note: no state is cached for an outage, because the result needs a secret; "
                      "give --cache-secrets or --cache none");
    }
    dtctl_cache_save (&self->cache, is_plain ? self->view : own, self->cluster_id);
    dt_view_release (&own);
    self->is_saved = true;
    self->saved_secrets = secrets;
}
