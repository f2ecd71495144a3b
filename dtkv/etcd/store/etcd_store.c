#include "dtkv/etcd/store/etcd_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_track.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_poll.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_key.h"
#include "dtkv/etcd/store/etcd_login.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/tcp/tcp_loop_run.h"

enum {
    S_INLINE_BYTES = 384, // a longer answer takes an allocation more
    S_IN_FLIGHT_MAX = 100000,
    // For the own node to catch up. The client library would turn to the silent nodes after 2 seconds.
    S_CATCH_UP_MS = 1800,
    S_LED_MS =
        1500, // A linearizable read, of which there is one each second, proves a leader so long.
    S_TRACK_PAUSE_MS = 10000, // between attempts to have the root tracked
    // The client library allocates for this number in advance, and hundreds of logins may be open.
    S_SMALL_IN_FLIGHT_MAX = 16384,
    S_IN_FLIGHT_BYTES_MAX = 256 * 1024 * 1024,
};

struct etcd_store_ask {
    struct etcd_store_ask *next; // among those that are answered
    etcd_store_t *store;
    etcd_store_done_t *done;
    void *user;
    dt_result_t result;         // points into `bytes`
    protocol_changed_t changed; // What the reply says about the root.
    uint8_t *bytes;             // `inline_bytes`, or owned
    bool handed_out;            // `done` runs
    bool kept;                  // longer than that
    uint8_t inline_bytes[S_INLINE_BYTES];
};

struct etcd_store {
    tcp_source_t source; // first; the client's descriptor
    tcp_loop_t *loop;
    dt_client_t *client;                        // NULL once it is closed
    etcd_store_t *home;                         // asks the gateway's own node only; may be this one
    etcd_store_t *own_home;                     // owned; NULL: it is this one, or another store's
    etcd_logins_t *logins;                      // owned; NULL: there are none
    char *client_url;                           // owned
    etcd_store_ask_t *answered, **answered_end; // and not handed out yet
    bool has_asked;                             // since the client ran
    bool attends;                               // the loop will, at the end of its turn
    bool is_closed;                             // it is freed at the end of the turn
    size_t asks;                                // that are not freed yet
    etcd_refusals_t *refusals;                  // in a home, which owns it; otherwise NULL
    size_t root_bytes;
    dt_buffer_t path; // the root, a dot and the name of the key asked for last
    uint64_t kept_bytes;
    uint64_t cluster;     // its id; 0: not known yet
    etcd_head_t head;     // Only that of a home is used, for all stores that share the home.
    uint64_t term;        // The highest one heard of. Only that of a home is used.
    uint32_t writer;      // the node that answered the last write: it leads
    uint32_t member;      // without a home: that node; 0: not known yet
    uint32_t group;       // The gateway's group, as in the options.
    uint32_t other_group; // In a home: the last other group that answered; 0: none has.
    bool asks_term;       // the answer is under way
    int64_t track_ms;     // The store does not ask to have the root tracked before this time.
    int track_code;       // The last reason why that failed which was logged.
    bool verifies_root;   // It asks once even if the root seems tracked, to rule out a shared id.
    etcd_monitor_t *monitor; // In the main store, which owns it, and in its home. Otherwise NULL.
    bool owns_monitor;
    etcd_feeds_t *feeds;
    const dt_env_t *env;       // borrowed; NULL: nothing is logged
    int64_t log_ms;            // no refused watch is logged before
    int64_t login_log_ms;      // No login without a connection is logged before this time.
    int64_t size_log_ms;       // No request that is too large is logged before this time.
    int64_t connection_log_ms; // in a home: no refused connection is logged before
};

// --- answers -------------------------------------------------------------------------------------

static void s_attend (void *store);

static void s_attend_soon (etcd_store_t *self)
{
    if (!self->attends) {
        self->attends = true;
        tcp_loop_defer (self->loop, s_attend, self);
    }
}

etcd_store_ask_t *etcd_store_ask (etcd_store_t *self, etcd_store_done_t *done, void *user)
{
    self->has_asked = true;
    self->asks++;
    s_attend_soon (self);
    etcd_store_ask_t *ask = dt_malloc (sizeof *ask);
    ask->next = NULL;
    ask->store = self;
    ask->done = done;
    ask->user = user;
    ask->bytes = ask->inline_bytes;
    ask->changed = (protocol_changed_t){0};
    ask->handed_out = false;
    ask->kept = false;
    return ask;
}

static void s_send (etcd_store_ask_t *ask)
{
    etcd_store_t *self = ask->store;
    *self->answered_end = ask;
    self->answered_end = &ask->next;
    s_attend_soon (self);
}

static dt_bytes_t s_copy (uint8_t **to, dt_bytes_t bytes)
{
    dt_bytes_t copy = dt_bytes (*to, bytes.bytes);
    if (bytes.bytes > 0) {
        memcpy (*to, bytes.data, bytes.bytes);
        *to += bytes.bytes;
    }
    return copy;
}

void etcd_store_answered (void *user, const dt_result_t *result)
{
    etcd_store_ask_t *ask = user;
    size_t bytes = result->body.bytes + result->message.bytes + result->leader_address.bytes;
    if (bytes > sizeof ask->inline_bytes) {
        ask->bytes = dt_malloc (bytes);
    }
    uint8_t *to = ask->bytes;
    ask->result = *result;
    // Within the gateway, 0 stands for the gateway's own group.
    ask->result.group = result->group == ask->store->group ? 0 : result->group;
    ask->changed = client_track_result (result);
    ask->result.tail_bytes = 0;
    ask->result.body = s_copy (&to, result->body);
    ask->result.message = s_copy (&to, result->message);
    ask->result.leader_address = s_copy (&to, result->leader_address);
    s_send (ask);
}

void etcd_store_asked (etcd_store_ask_t *ask, int rc)
{
    if (rc) {
        ask->result = (dt_result_t){.code = rc, .outcome = DT_OUTCOME_NOT_DONE};
        if (rc == DT_INVALID || rc == DT_TOO_BIG) {
            ask->result.message = dt_text (dt_client_why ());
        }
        s_send (ask);
    }
}

static void s_hear (etcd_store_t *self, const dt_result_t *result);
static void s_hear_revision (etcd_store_t *self, const etcd_store_ask_t *ask);

static void s_ask_destroy (etcd_store_ask_t *ask)
{
    ask->store->asks--;
    if (ask->bytes != ask->inline_bytes) {
        free (ask->bytes);
    }
    free (ask);
}

static etcd_store_ask_t *s_ask_of (const dt_result_t *result)
{
    return (etcd_store_ask_t *) ((uint8_t *) result - offsetof (etcd_store_ask_t, result));
}

void etcd_store_keep (const dt_result_t *result)
{
    etcd_store_ask_t *ask = s_ask_of (result);
    ask->kept = true;
    ask->store->kept_bytes += result->body.bytes;
}

uint64_t etcd_store_kept_bytes (const etcd_store_t *self)
{
    return self->kept_bytes + (self->own_home ? self->own_home->kept_bytes : 0);
}

void etcd_store_let_go (const dt_result_t *result)
{
    etcd_store_ask_t *ask = s_ask_of (result);
    ask->kept = false;
    ask->store->kept_bytes -= result->body.bytes;
    if (!ask->handed_out) {
        s_ask_destroy (ask);
    }
}

// The time is kept in the home, because each refused login has a store of its own.
static void s_log_refused_connection (etcd_store_t *self, dt_bytes_t message)
{
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    // The home of a store that is being closed may be gone.
    if (self->env && self->client && now_ms >= self->home->connection_log_ms) {
        self->home->connection_log_ms = now_ms + 10000;
        dt_log_warn (self->env, "dtetcd", "the cluster has refused a connection: %.*s",
                     (int) message.bytes, (const char *) message.data);
    }
}

static void s_log_too_large (etcd_store_t *self, dt_bytes_t message)
{
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (self->env && message.bytes > 0 && now_ms >= self->size_log_ms) {
        self->size_log_ms = now_ms + 10000;
        dt_log_warn (self->env, "dtetcd", "the cluster has refused a request: %.*s",
                     (int) message.bytes, (const char *) message.data);
    }
}

// While a method handles a failure, etcd_error_end can find the node's message.
static void s_hand_out_failure (etcd_store_t *self, etcd_store_ask_t *ask)
{
    etcd_refusals_t *refusals = self->home->refusals;
    refusals->result = &ask->result;
    ask->done (ask->user, &ask->result);
    refusals->result = NULL;
}

static void s_hand_out (etcd_store_t *self)
{
    etcd_store_ask_t *ask = self->answered;
    self->answered = NULL;
    self->answered_end = &self->answered;
    while (ask) {
        etcd_store_ask_t *next = ask->next;
        s_hear (self, &ask->result);
        s_hear_revision (self, ask);
        if (etcd_error_is_connection_limit (&ask->result)) {
            s_log_refused_connection (self, ask->result.message);
        } else if (ask->result.code == DT_BATCH_TOO_LARGE) {
            s_log_too_large (self, ask->result.message);
        }
        if (!dt_code_is_success (ask->result.code) && self->client && self->home->monitor) {
            etcd_monitor_note_failure (self->home->monitor, &ask->result);
        }
        ask->handed_out = true;
        if (!dt_code_is_success (ask->result.code) && self->client) {
            s_hand_out_failure (self, ask);
        } else {
            ask->done (ask->user, &ask->result);
        }
        ask->handed_out = false;
        if (!ask->kept) {
            s_ask_destroy (ask);
        }
        ask = next;
    }
}

static void s_run_client (etcd_store_t *self)
{
    self->has_asked = false;
    int rc = dt_client_run (self->client);
    dt_assert (rc == 0);
}

static void s_on_ready (tcp_source_t *source, uint32_t events)
{
    (void) events;
    s_run_client ((etcd_store_t *) source);
}

// Requests leave before anything is written to clients: the nodes work meanwhile.
static void s_attend (void *store)
{
    etcd_store_t *self = store;
    self->attends = false;
    if (self->is_closed) { // this turn may have an event for it yet
        tcp_loop_finish (self->loop, free, self);
        return;
    }
    if (self->has_asked && self->client) {
        s_run_client (self);
    }
    s_hand_out (self);
}

// --- who leads -----------------------------------------------------------------------------------

uint64_t etcd_store_term (const etcd_store_t *self)
{
    return self->home->term;
}

void etcd_store_note_term (etcd_store_t *self, uint64_t term, uint64_t revision)
{
    // The home of a store that is being closed may be gone.
    if (self->client && term > self->home->term) {
        etcd_head_hear_change (&self->home->head, revision);
        self->home->term = term;
    }
}

typedef struct {
    etcd_store_t *store;
    uint64_t term;
    uint32_t node; // whose reply confirms the term; 0: any, because the read is linearizable
} s_claim_t;

static void s_on_confirmed (void *user, const dt_result_t *result)
{
    s_claim_t *claim = user;
    if (etcd_monitor_was_served (result) && (claim->node == 0 || claim->node == result->node_id)) {
        etcd_store_note_term (claim->store, claim->term, 0); // The reply's revision has been heard.
    }
    free (claim);
}

static void s_confirm (s_claim_t claim)
{
    const dt_call_options_t options = {.read_mode =
                                           claim.node ? DT_READ_STALE : DT_READ_LINEARIZABLE};
    ETCD_STORE_ASK (claim.store, s_on_confirmed, dt_memdup (&claim, sizeof claim),
                    dt_client_get_async, dt_text (ETCD_MONITOR_READABLE), &options);
}

// The first read needs no quorum, but may reach another node.
void etcd_store_confirm_term (etcd_store_t *self, uint64_t term, uint32_t node)
{
    if (self->client && term > self->home->term) {
        s_confirm ((s_claim_t){self, term, node});
        s_confirm ((s_claim_t){self, term, 0});
    }
}

static void s_on_group (void *user, const dt_result_t *result)
{
    etcd_store_t *self = user;
    dt_group_t group;
    self->asks_term = false;
    if (dt_code_is_success (result->code) && dt_result_group (result, &group)) {
        etcd_store_confirm_term (self, group.term, result->node_id);
    }
}

static void s_ask_term (etcd_store_t *self)
{
    if (!self->asks_term && self->client) {
        self->asks_term = true;
        ETCD_STORE_ASK (self, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                        dt_bytes (NULL, 0), NULL);
    }
}

static bool s_is_write (const dt_result_t *result)
{
    return protocol_is (result->operation, PROTOCOL_KIND_WRITE) &&
           result->operation != DT_OPERATION_TRANSACTION;
}

// Headers tell what the last answers said. Who answers a write leads: if that is another node than before,
// there is a new term.
static void s_hear (etcd_store_t *self, const dt_result_t *result)
{
    dt_limits_t limits;
    if (result->group != 0 && result->index > 0) {
        self->home->other_group = result->group;
    }
    if (self->cluster == 0 && self->client && dt_client_limits (self->client, &limits) == 0) {
        self->cluster = limits.cluster_id;
    }
    if (result->outcome == DT_OUTCOME_DONE && result->node_id != self->writer &&
        s_is_write (result)) {
        self->writer = result->node_id;
        s_ask_term (self);
    }
}

uint32_t etcd_store_other_group (const etcd_store_t *self)
{
    return self->home->other_group;
}

// --- revisions -----------------------------------------------------------------------------------

static void s_on_tracked (void *user, const dt_result_t *result)
{
    etcd_store_t *self = user;
    if (dt_code_is_success (result->code) || !self->client) {
        return;
    }
    bool is_tracked = self->home->head.changed.index > 0;
    if (is_tracked && result->code == DT_CLIENT_REQ_ERROR) { // Another path has the root's id.
        client_track_ask (self->client, dt_bytes (NULL, 0));
        is_tracked = false;
    }
    if (self->env && !is_tracked && result->code != self->track_code) {
        const dt_bytes_t why =
            result->message.bytes > 0 ? result->message : dt_text (dt_code_text (result->code));
        self->track_code = result->code;
        dt_log_info (
            self->env, "dtetcd",
            "the cluster does not track the directory %.*s yet, so requests that change no "
            "key also raise the revision: %.*s",
            (int) self->root_bytes, (const char *) self->path.data, (int) why.bytes,
            (const char *) why.data);
    }
}

// A store asks for tracking only if the group is at the feature level for it: an operator who has not
// raised the level may still want to downgrade.
static void s_hear_revision (etcd_store_t *self, const etcd_store_ask_t *ask)
{
    // The home of a store that is being closed may be gone.
    if (!self->client || !etcd_head_hear (&self->home->head, &ask->result, &ask->changed) ||
        !ask->changed.is_told || ask->result.code == DT_DENIED ||
        (ask->changed.index > 0 && !self->verifies_root)) {
        return;
    }
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (now_ms >= self->track_ms) {
        self->track_ms = now_ms + S_TRACK_PAUSE_MS;
        self->verifies_root = false;
        ETCD_STORE_ASK (self, s_on_tracked, self, client_track_async, etcd_store_root (self));
    }
}

// Every reply is heard, so there is nothing more to do with this one.
static void s_on_root (void *user, const dt_result_t *result)
{
    (void) user;
    (void) result;
}

etcd_head_t *etcd_store_head (const etcd_store_t *self)
{
    return &self->home->head;
}

bool etcd_store_is_future (const etcd_store_t *self, const dt_result_t *result, int64_t revision)
{
    return revision > 0 &&
           (uint64_t) revision > etcd_head_revision (&self->home->head, result->index);
}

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

// --- opening and closing ---------------------------------------------------------------------------

static etcd_store_t *s_new (tcp_loop_t *loop, dt_client_t *client, const char *root)
{
    etcd_store_t *self = dt_zalloc (1, sizeof *self);
    self->loop = loop;
    self->client = client;
    self->source = (tcp_source_t){.fd = dt_client_fd (client), .on_ready = s_on_ready};
    self->answered_end = &self->answered;
    self->root_bytes = strlen (root);
    dt_buffer_append (&self->path, root, self->root_bytes);
    dt_buffer_append (&self->path, ".", 1);
    self->home = self;
    client_track_ask (client, dt_text (root));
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

// A client of the first endpoint alone, if there are more. It waits for nobody.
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
    client_options.connect_timeout_ms = 0;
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
    client_options.group = options->home ? options->home->group : options->group;
    client_options.connect_timeout_ms = options->connect_timeout_ms;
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
    etcd_store_t *self = s_new (loop, client, options->root);
    self->group = client_options.group;
    self->own_home = home ? s_new (loop, home, options->root) : NULL;
    self->env = options->home ? options->home->env : options->env;
    if (self->own_home) {
        self->own_home->env = self->env;
        self->own_home->group = self->group;
    }
    self->home = options->home ? options->home : self->own_home ? self->own_home : self;
    if (!options->home) {
        self->home->refusals = dt_zalloc (1, sizeof (etcd_refusals_t));
        self->home->refusals->env = self->env;
    }
    if (tcp_loop_watch (loop, &self->source, EPOLLIN) != 0 ||
        (home && tcp_loop_watch (loop, &self->own_home->source, EPOLLIN) != 0)) {
        snprintf (error, error_bytes, "%s", strerror (errno));
        etcd_store_close (&self);
        return DT_INVALID;
    }
    self->client_url = dt_strdup (options->client_url);
    s_ask_term (self);
    if (self->own_home) {
        self->own_home->track_ms = INT64_MAX; // It has no session, and may not reach the leader.
    }
    if (!options->home) {
        self->verifies_root = true;
        ETCD_STORE_ASK (self, s_on_root, self, dt_client_get_async, etcd_store_root (self), NULL);
    }
    if (options->is_monitored) {
        self->monitor = self->home->monitor = etcd_monitor_new (self, options);
        self->owns_monitor = true;
    }
    self->logins = etcd_logins_new (self, options);
    *self_p = self;
    return 0;
}

void etcd_store_disconnect (etcd_store_t *self)
{
    dt_client_t *client = self->client;
    self->client = NULL;
    dt_client_close (&client);
    self->source.fd = -1;
    while (self->answered) {
        s_hand_out (self);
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
    self->is_closed = true;
    free (self->refusals);
    dt_buffer_deinit (&self->path);
    free (self->client_url);
    s_attend_soon (self); // to be freed
    *self_p = NULL;
}

dt_client_t *etcd_store_client (etcd_store_t *self)
{
    return self->client;
}

void etcd_store_log_refused_watch (etcd_store_t *self, const char *message)
{
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (self->env && now_ms >= self->log_ms) {
        self->log_ms = now_ms + 10000;
        dt_log_warn (self->env, "dtetcd", "the cluster has refused a watch: %s", message);
    }
}

void etcd_store_log_refused_login (etcd_store_t *self, const char *why)
{
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (self->env && now_ms >= self->login_log_ms) {
        self->login_log_ms = now_ms + 10000;
        dt_log_warn (self->env, "dtetcd", "cannot open a connection for a login: %s", why);
    }
}

etcd_refusals_t *etcd_store_refusals (etcd_store_t *self)
{
    return self->home->refusals;
}

void etcd_store_log_error (etcd_store_t *self, const char *message)
{
    if (self->env) {
        dt_log_error (self->env, "dtetcd", "%s", message);
    }
}

tcp_loop_t *etcd_store_loop (etcd_store_t *self)
{
    return self->loop;
}

etcd_feeds_t **etcd_store_feeds (etcd_store_t *self)
{
    return &self->feeds;
}

const char *etcd_store_client_url (const etcd_store_t *self)
{
    return self->client_url;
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
        s_log_refused_connection (self, dt_text (limit));
        etcd_error_end (call, ETCD_ERROR_TOO_MANY_CONNECTIONS);
        return NULL;
    }
    return self;
}

etcd_logins_t *etcd_store_logins (etcd_store_t *self)
{
    return self->logins;
}

// --- keys and values -------------------------------------------------------------------------------

dt_bytes_t etcd_store_root (const etcd_store_t *self)
{
    return dt_bytes (self->path.data, self->root_bytes);
}

dt_bytes_t etcd_store_path (etcd_store_t *self, const void *key, size_t bytes)
{
    self->path.bytes = self->root_bytes + 1;
    etcd_key_encode (&self->path, key, bytes);
    return dt_bytes (self->path.data, self->path.bytes);
}

bool etcd_store_key_of_name (dt_bytes_t name, dt_bytes_t *key)
{
    *key = name;
    return etcd_key_decode ((uint8_t *) name.data, &key->bytes);
}

bool etcd_store_key (const etcd_store_t *self, dt_bytes_t path, dt_buffer_t *key)
{
    size_t start = self->root_bytes + 1;
    if (path.bytes <= start || memcmp (path.data, self->path.data, start) != 0) {
        return false;
    }
    size_t bytes = path.bytes - start;
    dt_buffer_reserve (key, bytes);
    uint8_t *place = key->data + key->bytes;
    memcpy (place, (const uint8_t *) path.data + start, bytes);
    if (!etcd_key_decode (place, &bytes)) {
        return false;
    }
    key->bytes += bytes;
    return true;
}

uint64_t etcd_store_status_number (const dt_result_t *result, const char *name)
{
    dt_iterator_t items;
    dt_status_item_t item;
    if (dt_result_status (result, &items)) {
        while (dt_status_item_next (&items, &item)) {
            if (item.name.bytes == strlen (name) &&
                memcmp (item.name.data, name, strlen (name)) == 0) {
                return item.number;
            }
        }
    }
    return 0;
}

uint64_t etcd_store_session (int64_t lease)
{
    return lease == 0 ? 0 : DT_SESSION_WISHED | (uint64_t) (lease > 0 ? lease : 0);
}

int64_t etcd_store_lease (const dt_node_t *node)
{
    uint64_t session = node->meta.owner_session;
    bool is_lease = (node->flags & DT_NODE_ATTACHED) && (session & DT_SESSION_WISHED);
    return is_lease ? (int64_t) (session & ~DT_SESSION_WISHED) : 0;
}

static ProtobufCBinaryData s_binary (dt_bytes_t bytes)
{
    return (ProtobufCBinaryData){.len = bytes.bytes, .data = (uint8_t *) bytes.data};
}

void etcd_store_key_value (Mvccpb__KeyValue *to, dt_bytes_t key, const dt_node_t *node)
{
    mvccpb__key_value__init (to);
    to->key = s_binary (key);
    to->value = s_binary (node->value);
    to->create_revision = (int64_t) node->meta.create_index;
    to->mod_revision = (int64_t) node->meta.modify_index;
    to->version = (int64_t) node->meta.version;
    to->lease = etcd_store_lease (node);
}

// --- headers ---------------------------------------------------------------------------------------

void etcd_store_header (const etcd_store_t *self, Etcdserverpb__ResponseHeader *header,
                        uint64_t index)
{
    etcdserverpb__response_header__init (header);
    header->cluster_id = self->cluster;
    header->member_id = etcd_store_member (self);
    header->revision = (int64_t) etcd_head_revision (&self->home->head, index);
    header->raft_term = self->home->term;
}
