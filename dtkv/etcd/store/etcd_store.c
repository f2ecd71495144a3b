#include "dtkv/etcd/store/etcd_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "base/dt_memory.h"
#include "base/dt_resources_posix.h"
#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/calls/client_track.h"
#include "dtkv/client/dt_client_poll.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/etcd/store/etcd_lease_shares.h"
#include "dtkv/etcd/store/etcd_login.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/etcd/store/etcd_store_internal.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/tcp/tcp_loop_run.h"

enum {
    S_IN_FLIGHT_MAX = 100000,
    // For the own node to catch up. The client library would turn to the silent nodes after 2 seconds.
    S_CATCH_UP_MS = 1800,
    // A linearizable read, of which there is one each second, proves a leader so long.
    S_LED_MS = 1500,
    // The client library allocates for this number in advance, and hundreds of logins may be open.
    S_SMALL_IN_FLIGHT_MAX = 16384,
    S_IN_FLIGHT_BYTES_MAX = 256 * 1024 * 1024,
};

// --- the gateway's own node ------------------------------------------------------------------------

uint32_t etcd_store_member (const etcd_store_t *self)
{
    return self->home->member;
}

void etcd_store_set_member (etcd_store_t *self, uint32_t node)
{
    self->home->member = node;
}

etcd_store_t *etcd_store_home (etcd_store_t *self)
{
    return self->home;
}

etcd_monitor_t *etcd_store_monitor (const etcd_store_t *self)
{
    return self->home->monitor;
}

etcd_store_t *etcd_store_nearest (etcd_store_t *self)
{
    if (!self->owns_monitor || !self->monitor || !self->own_home) {
        return self;
    }
    const etcd_monitor_state_t *state = etcd_monitor_state (self->monitor);
    // The own node notices a lost quorum first, but it may also be the only one that is cut off.
    const bool has_leader =
        state->has_leader && (!etcd_monitor_is_cut_off (self->monitor) ||
                              tcp_loop_now_ms (self->loop) < state->led_ms + S_LED_MS);
    return state->own_node != 0 && state->own_node_serves && !has_leader ? self->own_home : self;
}

etcd_store_t *etcd_store_serializable (etcd_store_t *self, dt_call_options_t *options)
{
    etcd_store_t *source = etcd_store_nearest (self);
    // If the keys are in another group, the gateway has heard the indexes of two groups.
    const bool has_floor = self->client && self->home->other_group == 0;
    const uint64_t floor = has_floor ? self->home->head.revision : 0;
    options->read_mode = DT_READ_STALE;
    options->min_index = floor > options->min_index ? floor : options->min_index;
    options->timeout_ms = source != self ? S_CATCH_UP_MS : options->timeout_ms;
    return source;
}

etcd_store_t *etcd_store_reporter (etcd_store_t *self)
{
    etcd_monitor_t *monitor = self->home->monitor;
    if (!monitor) {
        return self->home;
    }
    if (etcd_survey_findings (etcd_monitor_survey (monitor))->code == DT_DENIED) {
        return self;
    }
    etcd_store_t *substitute = etcd_monitor_substitute (monitor);
    return etcd_monitor_state (monitor)->own_node_serves ? self->home
           : substitute                                  ? substitute
                                                         : self;
}

uint64_t etcd_store_status_number (const dt_result_t *result, const char *name)
{
    dt_iterator_t items;
    dt_status_item_t item;
    if (dt_result_status (result, &items)) {
        while (dt_status_item_next (&items, &item)) {
            if (admin_says (item.name, name)) {
                return item.number;
            }
        }
    }
    return 0;
}

// --- opening and closing ---------------------------------------------------------------------------

// Every reply is heard, so there is nothing more to do with this one.
static void s_on_root (void *user, const dt_result_t *result)
{
    (void) user;
    (void) result;
}

static etcd_store_t *s_new (tcp_loop_t *loop, dt_client_t *client,
                            const etcd_store_options_t *options)
{
    etcd_store_t *self = dt_zalloc (1, sizeof *self);
    self->loop = loop;
    self->client = client;
    self->source = (tcp_source_t){.fd = dt_client_fd (client), .on_ready = etcd_store_on_ready};
    self->answered_end = &self->answered;
    self->env = options->env;
    self->group = options->group;
    self->root_bytes = strlen (options->root);
    dt_buffer_append (&self->path, options->root, self->root_bytes);
    dt_buffer_append (&self->path, ".", 1);
    self->home = self;
    client_track_ask (client, dt_text (options->root));
    return self;
}

static int s_connect (dt_client_t **client_p, const dt_client_options_t *client_options,
                      const etcd_store_options_t *options, char *error, size_t error_bytes)
{
    if (options->key_file && options->key.bytes > 0) {
        const client_open_key_t login = {.text = options->key,
                                         .file = options->key_file,
                                         .cluster_keys_only = true,
                                         .polled = true,
                                         .threads = options->threads};
        return client_open_following (client_p, client_options, &login, error, error_bytes);
    }
    const dt_client_key_t key = {options->key_file, options->key};
    return dt_client_open_polled (client_p, client_options,
                                  key.file || key.text.bytes > 0 ? &key : NULL, error, error_bytes);
}

// A client of the first endpoint alone, if there are more.
static int s_connect_home (dt_client_t **client_p, dt_client_options_t client_options,
                           const etcd_store_options_t *options, char *error, size_t error_bytes)
{
    *client_p = NULL;
    size_t bytes = options->endpoints ? strcspn (options->endpoints, ", \t") : 0;
    if (options->home || bytes == 0 || options->endpoints[bytes] == 0) {
        return 0;
    }
    char *first = dt_memdup (options->endpoints, bytes + 1);
    first[bytes] = 0;
    client_options.endpoints = first;
    client_options.session = false;
    int rc = s_connect (client_p, &client_options, options, error, error_bytes);
    free (first);
    return rc;
}

int etcd_store_open (etcd_store_t **self_p, tcp_loop_t *loop, const etcd_store_options_t *options,
                     char *error, size_t error_bytes)
{
    *self_p = NULL;
    dt_client_options_t client_options;
    dt_client_options_init (&client_options);
    client_options.endpoints = options->endpoints;
    client_options.name = "dtetcd";
    client_options.group = options->group;
    client_options.connect_timeout_ms = 0;
    client_options.session = true;
    client_options.nonblocking = true;
    client_options.in_flight_max = options->is_small ? S_SMALL_IN_FLIGHT_MAX : S_IN_FLIGHT_MAX;
    client_options.in_flight_bytes_max = S_IN_FLIGHT_BYTES_MAX;
    dt_client_t *client;
    dt_client_t *home;
    int rc = s_connect (&client, &client_options, options, error, error_bytes);
    if (rc) {
        return rc;
    }
    rc = s_connect_home (&home, client_options, options, error, error_bytes);
    if (rc) {
        dt_client_close (&client);
        return rc;
    }
    client_open_wait_in_line (client, true);
    client_sessions_follow_paths (client); // A revision is an index of the group that has the keys.
    etcd_store_t *self = s_new (loop, client, options);
    self->own_home = home ? s_new (loop, home, options) : NULL;
    self->home = options->home ? options->home : self->own_home ? self->own_home : self;
    if (!options->home) {
        etcd_shares_init (&self->home->shares, dt_resources_memory (""));
        self->home->refusals = dt_zalloc (1, sizeof (etcd_refusals_t));
        self->home->refusals->env = self->env;
    }
    if (tcp_loop_watch (loop, &self->source, EPOLLIN) != 0 ||
        (home && tcp_loop_watch (loop, &self->own_home->source, EPOLLIN) != 0)) {
        snprintf (error, error_bytes, "%s", strerror (errno));
        etcd_store_close (&self);
        return DT_INVALID;
    }
    etcd_store_ask_term (self);
    if (self->own_home) {
        self->own_home->track_ms = INT64_MAX; // It has no session, and may not reach the leader.
    }
    if (!options->home) {
        self->options = *options;
        self->options.client_url = dt_strdup (options->client_url);
        self->options.home = self->home;
        self->verifies_root = true;
        ETCD_STORE_ASK (self, s_on_root, self, dt_client_get_async, etcd_store_root (self), NULL);
        self->monitor = self->home->monitor = etcd_monitor_new (self);
        self->owns_monitor = true;
        self->logins = etcd_logins_new (self);
    }
    *self_p = self;
    return 0;
}

etcd_store_options_t etcd_store_options (const etcd_store_t *self)
{
    return self->options;
}

void etcd_store_disconnect (etcd_store_t *self)
{
    dt_client_t *client = self->client;
    self->client = NULL;
    dt_client_close (&client);
    self->source.fd = -1;
    while (self->answered) {
        etcd_store_hand_out (self);
    }
}

bool etcd_store_is_idle (const etcd_store_t *self)
{
    return self->asks == 0 && !self->feeds;
}

void etcd_store_close (etcd_store_t **self_p)
{
    etcd_store_t *self = *self_p;
    if (!self) {
        return;
    }
    etcd_monitor_t *monitor = self->owns_monitor ? self->monitor : NULL;
    etcd_monitor_stop (monitor);
    // Whoever is answered and asks again is told DT_CLOSED.
    etcd_logins_destroy (&self->logins);
    etcd_store_close (&self->own_home);
    etcd_store_disconnect (self);
    etcd_monitor_destroy (&monitor);
    etcd_lease_shares_forget (self);
    self->is_closed = true;
    free (self->refusals);
    dt_buffer_deinit (&self->path);
    free ((char *) self->options.client_url);
    etcd_store_attend_soon (self); // to be freed
    *self_p = NULL;
}

dt_client_t *etcd_store_client (etcd_store_t *self)
{
    return self->client;
}

etcd_refusals_t *etcd_store_refusals (etcd_store_t *self)
{
    return self->home->refusals;
}

tcp_loop_t *etcd_store_loop (etcd_store_t *self)
{
    return self->loop;
}

etcd_feeds_t **etcd_store_feeds (etcd_store_t *self)
{
    return &self->feeds;
}

etcd_store_t *etcd_store_of (etcd_call_t *call)
{
    etcd_store_t *self = etcd_call_store (call);
    const char *token = etcd_call_token (call);
    if (token && self->logins) {
        self = etcd_login_store (self->logins, call);
    }
    if (!self) {
        return NULL;
    }
    // Most clients would give up before the request times out, and so never see the reason.
    const char *limit = self->client ? client_open_connection_limit (self->client) : NULL;
    if (limit) {
        etcd_store_log_refused (self, ETCD_REFUSED_CONNECTION, dt_text (limit));
        etcd_error_end (call, ETCD_ERROR_TOO_MANY_CONNECTIONS);
        return NULL;
    }
    return self;
}

etcd_logins_t *etcd_store_logins (etcd_store_t *self)
{
    return self->logins;
}
