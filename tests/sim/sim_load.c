#include "tests/sim/sim_load.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/request/client_places.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { ROOT = 1, GROUP_CLIENTS = 4, PATH_BYTES = 64, SETTLE_MS = 5000 };

// A run is measured in transactions, because the clients of an overloaded group wait for seconds.
enum { WARM_UP_EACH = 20, MEASURED_EACH = 40, MEASURED_MIN = 10000, PATIENCE_MS = 60000 };

// A client has one request open at a time, whose id is the client's place.
typedef struct {
    uint32_t group, other; // Those of its two keys.
    bool is_open;
    uint32_t refusals; // Of its present transaction.
    int64_t due_ns;    // The end of its pause after the last of them.
    client_places_t places;
} s_client_t;

struct sim_load {
    sim_load_options_t options;
    s_client_t *clients; // Owned.
    uint32_t open;
    bool is_charging, has_failed;
    uint64_t done, crossed, far, repeated;
    int64_t free_ns[SIM_NET_NODES_MAX + 1]; // When each node has done its work so far.
    int64_t work_ns[SIM_NET_NODES_MAX + 1];
};

// --- time ------------------------------------------------------------------------------------------

static void s_charge (sim_load_t *self, uint32_t node, size_t bytes)
{
    const int64_t now_ns = sim_lan_now_ns (self->options.lan);
    const int64_t ns = self->is_charging ? self->options.byte_ns * (int64_t) bytes : 0;
    self->free_ns[node] = (self->free_ns[node] > now_ns ? self->free_ns[node] : now_ns) + ns;
    self->work_ns[node] += ns;
}

void sim_load_see_frame (sim_load_t *self, uint32_t from, uint32_t to, size_t bytes)
{
    s_charge (self, from, bytes);
    s_charge (self, to, bytes);
}

static void s_step (sim_load_t *self, int64_t until_ns)
{
    sim_lan_t *lan = self->options.lan;
    for (uint32_t id = 1; id <= lan->count; id++) {
        lan->nodes[id].frozen = self->free_ns[id] > sim_lan_now_ns (lan);
        until_ns =
            lan->nodes[id].frozen && self->free_ns[id] < until_ns ? self->free_ns[id] : until_ns;
    }
    self->has_failed |= sim_lan_step (lan, until_ns) != 0;
}

// --- requests --------------------------------------------------------------------------------------

static uint32_t s_first_of_region (const sim_load_t *self, uint32_t group)
{
    return group - (group - 1) % self->options.region_groups;
}

// Write a group's mount point, and return its length.
static size_t s_directory (const sim_load_t *self, uint32_t group, char path[PATH_BYTES])
{
    const uint32_t first = s_first_of_region (self, group);
    return (size_t) (first == ROOT || first == group
                         ? snprintf (path, PATH_BYTES, "g%" PRIu32, group)
                         : snprintf (path, PATH_BYTES, "g%" PRIu32 ".g%" PRIu32, first, group));
}

static uint32_t s_leader (const sim_load_t *self, uint32_t group)
{
    const uint32_t voter = self->options.voters[group - 1][0];
    raft_status_t status;
    raft_core_status (sim_node_core (self->options.lan->nodes[voter].node, group), &status);
    return status.leader ? status.leader : voter;
}

// Frees the body.
static void s_send (sim_load_t *self, s_client_t *client, uint32_t group, uint32_t operation,
                    dt_buffer_t *body)
{
    const uint32_t node = s_leader (self, group);
    sim_wire_send (sim_node_port (self->options.lan->nodes[node].node), node,
                   &(protocol_request_t){.id = (uint64_t) (client - self->clients) + 1,
                                         .operation = operation,
                                         .group = group,
                                         .timeout_ms = 60000,
                                         .body = {body->data, body->bytes}});
    s_charge (self, node, body->bytes);
    client->is_open = true;
    self->open++;
    dt_buffer_deinit (body);
}

static void s_mount (sim_load_t *self, s_client_t *client)
{
    char path[PATH_BYTES];
    dt_buffer_t body = {0};
    (void) s_directory (self, client->group, path);
    msgpack_write_array (&body, 3);
    msgpack_write_text (&body, path);
    msgpack_write_uint (&body, client->group);
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    const uint32_t first = s_first_of_region (self, client->group);
    s_send (self, client, first == client->group ? ROOT : first, PROTOCOL_MOUNT, &body);
}

// The group of a transaction's second key.
static uint32_t s_choose_other (const sim_load_t *self, uint32_t group)
{
    const sim_load_options_t *options = &self->options;
    dt_random_t *random = &options->lan->random;
    if (!dt_random_chance (random, options->cross_percent, 100)) {
        return group;
    }
    const bool is_free = dt_random_chance (random, options->far_percent, 100);
    const uint32_t first = is_free ? ROOT : s_first_of_region (self, group);
    const uint32_t count = is_free ? options->groups : options->region_groups;
    dt_assert (count > 1);
    return first + (group - first + (uint32_t) dt_random_between (random, 1, count - 1)) % count;
}

static void s_transact (sim_load_t *self, s_client_t *client)
{
    if (client->refusals == 0) {
        client->other = s_choose_other (self, client->group);
    }
    client_route_t route = {0};
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, 0);
    msgpack_write_array (&body, 2);
    for (int i = 0; i < 2; i++) {
        char path[PATH_BYTES];
        const size_t bytes = s_directory (self, i ? client->other : client->group, path);
        snprintf (path + bytes, sizeof path - bytes, ".account-%d-%d",
                  (int) (client - self->clients), i);
        client_places_route (&client->places, &route, dt_text (path));
        msgpack_write_array (&body, 2);
        msgpack_write_uint (&body, PROTOCOL_INCREMENT);
        msgpack_write_array (&body, 3);
        msgpack_write_text (&body, path);
        msgpack_write_uint (&body, 1);
        msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    }
    s_send (self, client, route.group ? route.group : ROOT, PROTOCOL_TRANSACTION, &body);
}

static void s_learn (s_client_t *client, msgpack_slice_t moved)
{
    msgpack_cursor_t cursor = sim_wire_cursor (moved.data, moved.bytes);
    (void) msgpack_cursor_array (&cursor);
    const msgpack_slice_t mount = msgpack_cursor_bytes (&cursor);
    client_places_learn (&client->places, dt_bytes (mount.data, mount.bytes),
                         (uint32_t) msgpack_cursor_uint (&cursor));
}

// As in the libraries: the first redirects are followed at once, and then the pause doubles up to 256 ms.
static int64_t s_pause_ns (uint32_t refusals)
{
    return refusals < 3 ? 0 : MS (2) << (refusals < 7 ? refusals : 7);
}

void sim_load_take (sim_load_t *self, uint32_t node, const uint8_t *data, size_t bytes)
{
    s_charge (self, node, bytes);
    msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
    for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
        s_client_t *client = &self->clients[reply.id - 1];
        client->is_open = false;
        client->refusals = reply.code != 0 ? client->refusals + 1 : 0;
        client->due_ns = sim_lan_now_ns (self->options.lan) + s_pause_ns (client->refusals);
        self->open--;
        self->repeated += reply.code != 0;
        self->done += reply.code == 0;
        self->crossed += reply.code == 0 && client->other != client->group;
        self->far += reply.code == 0 && s_first_of_region (self, client->other) !=
                                            s_first_of_region (self, client->group);
        if (reply.code == DTKV_MOVED) {
            s_learn (client, reply.body);
        } else if (reply.code != 0 && (reply.code <= -DT_ERR_MALFORMED || !self->is_charging)) {
            fprintf (stderr, "node %" PRIu32 " refuses a request with code %" PRIu32 "\n", node,
                     reply.code);
            self->has_failed = true;
        }
    }
}

// --- a run -----------------------------------------------------------------------------------------

// Returns how many ns so many transactions have taken.
static int64_t s_work (sim_load_t *self, uint64_t transactions)
{
    const int64_t begin_ns = sim_lan_now_ns (self->options.lan);
    const int64_t until_ns = begin_ns + MS (PATIENCE_MS);
    const uint32_t count = self->options.groups * GROUP_CLIENTS;
    self->done = self->crossed = self->far = self->repeated = 0;
    memset (self->work_ns, 0, sizeof self->work_ns);
    while (!self->has_failed && self->done < transactions &&
           sim_lan_now_ns (self->options.lan) < until_ns) {
        const int64_t now_ns = sim_lan_now_ns (self->options.lan);
        for (uint32_t i = 0; i < count && self->open < count; i++) {
            if (!self->clients[i].is_open && self->clients[i].due_ns <= now_ns) {
                s_transact (self, &self->clients[i]);
            }
        }
        s_step (self, until_ns);
    }
    return sim_lan_now_ns (self->options.lan) - begin_ns;
}

static void s_print (const sim_load_t *self, int64_t ns)
{
    const uint32_t nodes = self->options.lan->count;
    dt_assert (nodes > 0);
    int64_t most_ns = 0, all_ns = 0;
    for (uint32_t id = 1; id <= nodes; id++) {
        most_ns = self->work_ns[id] > most_ns ? self->work_ns[id] : most_ns;
        all_ns += self->work_ns[id];
    }
    const double seconds = (double) ns / 1e9;
    printf ("%.0f transactions/s, %.0f of them across groups and %.0f across regions; %" PRIu64
            " requests repeated; nodes are %" PRId64 " %% busy, and the busiest %" PRId64 " %%\n",
            (double) self->done / seconds, (double) self->crossed / seconds,
            (double) self->far / seconds, self->repeated, all_ns * 100 / nodes / ns,
            most_ns * 100 / ns);
}

static void s_drain (sim_load_t *self)
{
    while (self->open > 0 && !self->has_failed) {
        s_step (self, INT64_MAX);
    }
}

bool sim_load_run (sim_load_t *self)
{
    for (uint32_t group = ROOT + 1; group <= self->options.groups && !self->has_failed; group++) {
        s_mount (self, &self->clients[group - 1]);
        s_drain (self);
    }
    const uint64_t clients = (uint64_t) self->options.groups * GROUP_CLIENTS;
    const uint64_t measured = MEASURED_EACH * clients;
    if (!self->options.is_early) {
        sim_lan_pass (self->options.lan, SETTLE_MS);
    }
    // First, at no cost, clients and coordinators learn the mount points, and nodes open their links.
    (void) s_work (self, WARM_UP_EACH * clients);
    s_drain (self);
    self->is_charging = true;
    (void) s_work (self, WARM_UP_EACH * clients);
    const int64_t ns = s_work (self, measured > MEASURED_MIN ? measured : MEASURED_MIN);
    if (self->has_failed || self->done == 0) {
        return false;
    }
    s_print (self, ns);
    return true;
}

sim_load_t *sim_load_new (const sim_load_options_t *options)
{
    sim_load_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    self->clients = dt_zalloc ((size_t) options->groups * GROUP_CLIENTS, sizeof *self->clients);
    for (uint32_t i = 0; i < options->groups * GROUP_CLIENTS; i++) {
        self->clients[i].group = i % options->groups + 1;
    }
    return self;
}

void sim_load_destroy (sim_load_t **self_p)
{
    sim_load_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (uint32_t i = 0; i < self->options.groups * GROUP_CLIENTS; i++) {
            client_places_deinit (&self->clients[i].places);
        }
        free (self->clients);
        free (self);
    }
}
