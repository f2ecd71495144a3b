#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "tests/sim/sim_cross_internal.h"

#define MS SIM_CLUSTER_MS

enum {
    WITHIN_S = 90,     // For an answer, while there are no faults.
    RUSH_ANSWERS = 4,  // Each client must get so many,
    RUSH_WITHIN_S = 5, // in this time.
    MODE_CREATE = 3,
};

int64_t sim_cross_act (sim_cross_t *self)
{
    const int64_t now_ns = sim_cluster_now_ns (self->cluster);
    int64_t next_ns = sim_cross_crash (self);
    sim_cross_end_doubt (self);
    for (sim_cross_client_t *client = self->clients; client < self->clients + SIM_CROSS_CLIENTS;
         client++) {
        if (client->next_ns <= now_ns && client->request.operation == 0) {
            client->next_ns = INT64_MAX;
            if (self->mood != SIM_CROSS_IDLE) {
                const sim_cross_request_t request = sim_cross_draw (self, client);
                sim_cross_call (self, client, &request);
            }
        }
        if (client->next_ns <= now_ns) {
            sim_cross_attempt (self, client);
        }
        next_ns = client->next_ns < next_ns ? client->next_ns : next_ns;
    }
    return next_ns;
}

static void s_await (sim_cross_t *self, const sim_cross_client_t *client)
{
    sim_wait_t wait = sim_wait_begin (self->cluster, WITHIN_S);
    while (sim_is_fine (self) && client->request.operation != 0) {
        sim_wait_step (&wait, MS (2), "group %u does not carry out %s; its last code was %u",
                       client->sent.group, protocol_operation_name (client->sent.operation),
                       client->code);
    }
}

static void s_do (sim_cross_t *self, sim_cross_item_t item)
{
    const sim_cross_request_t request = sim_cross_plain (item);
    sim_cross_call (self, self->clients, &request);
    s_await (self, self->clients);
}

static void s_call_session (sim_cross_t *self, sim_cross_client_t *client, uint32_t group,
                            sim_cross_item_t item)
{
    sim_cross_request_t request = sim_cross_plain (item);
    request.group = group;
    sim_cross_call (self, client, &request);
    s_await (self, client);
}

static void s_open_sessions (sim_cross_t *self)
{
    const sim_cross_item_t item = {.operation = PROTOCOL_SESSION_OPEN,
                                   .value = SIM_CROSS_SESSION_MS};
    for (uint32_t group = 1; group <= self->options.groups; group++) {
        for (size_t i = 0; i < SIM_CROSS_CLIENTS; i++) {
            s_call_session (self, &self->clients[i], group, item);
        }
    }
}

static void s_close_sessions (sim_cross_t *self)
{
    for (size_t at = 0; at < self->opened.bytes / sizeof (sim_cross_opened_t); at++) {
        const sim_cross_opened_t opened = ((const sim_cross_opened_t *) self->opened.data)[at];
        s_call_session (
            self, self->clients, opened.group,
            (sim_cross_item_t){.operation = PROTOCOL_SESSION_CLOSE, .value = opened.id});
    }
}

void sim_cross_set_up (sim_cross_t *self)
{
    s_open_sessions (self);
    for (uint32_t place = 0; place < SIM_CROSS_PLACES; place++) {
        for (uint32_t slot = 0; slot < SIM_CROSS_TOPIC; slot++) {
            s_do (self,
                  (sim_cross_item_t){.operation = PROTOCOL_PUT, .place = place, .slot = slot});
        }
        s_do (self, (sim_cross_item_t){
                        .operation = PROTOCOL_TOPIC_SET, .place = place, .slot = SIM_CROSS_TOPIC});
        s_do (self, (sim_cross_item_t){.operation = PROTOCOL_QUEUE_SET,
                                       .place = place,
                                       .slot = SIM_CROSS_QUEUE,
                                       .value = MODE_CREATE});
    }
}

void sim_cross_set_busy (sim_cross_t *self, bool is_busy)
{
    self->mood = is_busy ? SIM_CROSS_BUSY : SIM_CROSS_IDLE;
    self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
    for (size_t i = 0; i < SIM_CROSS_CLIENTS; i++) {
        if (self->clients[i].request.operation == 0) {
            self->clients[i].next_ns = self->cluster->director_ns;
        }
    }
}

static void s_await_all (sim_cross_t *self)
{
    self->mood = SIM_CROSS_IDLE;
    for (size_t i = 0; i < SIM_CROSS_CLIENTS; i++) {
        s_await (self, &self->clients[i]);
        self->clients[i].answers = 0;
    }
}

static void s_rush (sim_cross_t *self)
{
    sim_cross_set_busy (self, true);
    self->mood = SIM_CROSS_RUSH;
    sim_wait_t wait = sim_wait_begin (self->cluster, RUSH_WITHIN_S);
    for (size_t i = 0; i < SIM_CROSS_CLIENTS; i++) {
        while (sim_is_fine (self) && self->clients[i].answers < RUSH_ANSWERS) {
            sim_wait_step (&wait, MS (2), "client %zu starves; its last code was %u", i,
                           self->clients[i].code);
        }
    }
}

static void s_read_everything (sim_cross_t *self)
{
    for (uint32_t place = 0; place < SIM_CROSS_PLACES; place++) {
        for (uint32_t slot = 0; slot <= SIM_CROSS_TOPIC; slot++) {
            const uint32_t operation = slot == SIM_CROSS_TOPIC ? PROTOCOL_TOPIC_GET : PROTOCOL_GET;
            s_do (self, (sim_cross_item_t){.operation = operation, .place = place, .slot = slot});
        }
        if (self->jobs[place] != self->counted_jobs[place]) {
            sim_fail (self,
                      "%" PRIu64 " jobs in %s were acknowledged, but the queue counts %" PRIu64,
                      self->jobs[place], self->options.places[place], self->counted_jobs[place]);
        }
    }
}

void sim_cross_finish (sim_cross_t *self)
{
    s_await_all (self);
    s_rush (self);
    s_await_all (self);
    s_read_everything (self);
    s_close_sessions (self);
    dt_buffer_t why = {0};
    if (sim_is_fine (self) && !lin_serial_judge (&self->history, &why)) {
        sim_fail (self, "the history is not strictly serializable: %.*s", (int) why.bytes,
                  (const char *) why.data);
    }
    dt_buffer_deinit (&why);
}

sim_cross_t *sim_cross_new (const sim_cross_options_t *options)
{
    sim_cross_t *self = dt_zalloc (1, sizeof *self);
    self->cluster = options->cluster;
    self->options = *options;
    dt_random_init_stream (&self->random, self->cluster->seed, "cross");
    self->pause_ns = (int64_t) dt_random_between (&self->random, MS (30), MS (300));
    const bool has_crashes = sim_cross_below (self, 4) != 0;
    self->crashes_in_moves = has_crashes ? 2 : 0;
    for (size_t kind = 1; kind < DTKV_CROSS_KINDS; kind++) {
        const bool is_rare = sim_cross_is_rare (kind);
        for (size_t victim = 0; victim < SIM_CROSS_VICTIMS; victim++) {
            self->wants_crash[kind][victim] =
                has_crashes && sim_cross_below (self, is_rare ? 2 : 4) == 0;
        }
    }
    return self;
}

void sim_cross_destroy (sim_cross_t **self_p)
{
    sim_cross_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (size_t i = 0; i < SIM_CROSS_CLIENTS; i++) {
            dt_buffer_deinit (&self->clients[i].body);
        }
        dt_buffer_deinit (&self->opened);
        dt_buffer_deinit (&self->written);
        lin_serial_deinit (&self->history);
        free (self);
    }
}
