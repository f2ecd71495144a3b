#include "tests/sim/sim_publishing.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "tests/dtkv/kv_request.h"

enum { MEMORY_MAX = 4 * 1024 * 1024 };

// --- calls ---------------------------------------------------------------------------------------

void sim_publishing_write (dt_buffer_t *body, const char *format, ...)
{
    char text[256];
    va_list list;
    va_start (list, format);
    const int bytes = vsnprintf (text, sizeof text, format, list);
    va_end (list);
    dt_assert ((size_t) bytes < sizeof text);
    kv_pack (body, text);
}

dt_buffer_t *sim_publisher_begin (sim_publisher_t *self, uint32_t operation,
                                  sim_publisher_judge_fn *judge)
{
    self->judge = judge;
    self->is_wrapped = false;
    return sim_topics_begin_empty (
        self->world, self->client,
        (sim_topics_call_t){.request.operation = operation, .path = SIM_TOPICS_TRIMMED});
}

// s_draw adds the operation that fails.
dt_buffer_t *sim_publisher_begin_write (sim_publisher_t *self, uint32_t operation,
                                        sim_publisher_judge_fn *judge)
{
    if (sim_publisher_below (self, 2)) {
        return sim_publisher_begin (self, operation, judge);
    }
    dt_buffer_t *body = sim_publisher_begin (self, PROTOCOL_TRANSACTION, judge);
    self->is_wrapped = true;
    self->client->call.must_fail = sim_publisher_below (self, 3) == 0;
    msgpack_write_array (body, 2);
    msgpack_write_array (body, 0);
    msgpack_write_array (body, 1 + self->client->call.must_fail);
    return sim_topics_write_pair (body, operation);
}

static void s_was_read (sim_publisher_t *self, const protocol_reply_t *reply,
                        msgpack_cursor_t *body)
{
    (void) body;
    const sim_topics_call_t *call = &self->client->call;
    sim_topics_judge (self->world, self->client, reply);
    const uint32_t *serials = (const void *) call->topic->serials.data;
    for (uint64_t offset = call->number; offset < self->client->read_to; offset++) {
        sim_publication_t *message = &self->run->messages[serials[offset]];
        message->offset = offset;
        if (!message->seen_ns) {
            message->seen_ns = sim_cluster_now_ns (self->world->cluster);
        }
    }
}

static void s_follow (sim_publisher_t *self)
{
    sim_publishing_write (sim_publisher_begin (self, PROTOCOL_TOPIC_READ, s_was_read),
                          "['trimmed' 0 %" PRIu64 " 1000 1000000 300]", self->client->read_to);
    self->client->call.number = self->client->read_to;
}

static void s_draw (sim_topics_t *world, sim_topics_client_t *client)
{
    static void (*const roles[SIM_TOPICS_CLIENTS]) (sim_publisher_t *) = {s_follow,
                                                                          sim_timers_draw,
                                                                          sim_producers_draw,
                                                                          sim_producers_draw,
                                                                          sim_feeds_observe,
                                                                          sim_feeds_change_source,
                                                                          sim_feeds_change_source,
                                                                          sim_feeds_change_source};
    sim_publishing_t *self = world->workload.state;
    sim_publisher_t *user = &self->users[client - world->clients];
    if (world->cluster->calm) {
        return;
    }
    if (!client->short_session || sim_publisher_below (user, 40) == 0) {
        sim_topics_open_session (world, client);
        return;
    }
    roles[user - self->users](user);
    if (client->call.must_fail) {
        sim_publishing_write (&client->body, "[%d ['absent']]", PROTOCOL_REMOVE);
    }
}

static void s_judge (sim_topics_t *world, sim_topics_client_t *client,
                     const protocol_reply_t *reply)
{
    sim_publishing_t *self = world->workload.state;
    sim_publisher_t *user = &self->users[client - world->clients];
    protocol_reply_t result = *reply;
    msgpack_cursor_t body;
    msgpack_cursor_init (&body, reply->body.data, reply->body.bytes);
    if (!user->judge) {
        sim_topics_judge (world, client, reply);
    } else if (reply->code == DTKV_SESSION_UNKNOWN) {
        sim_topics_expect (world, client->call.request.session_id == client->short_session);
        client->short_session = 0;
    } else if (client->call.must_fail) {
        sim_topics_expect (world, reply->code != 0);
        sim_topics_refuse (world, &client->call);
    } else {
        if (user->is_wrapped) {
            msgpack_cursor_array (&body);
            msgpack_cursor_bool (&body);
            msgpack_cursor_array (&body);
            msgpack_cursor_array (&body);
            result.code = (uint32_t) msgpack_cursor_uint (&body);
        }
        user->judge (user, &result, &body);
    }
    user->judge = NULL;
    sim_topics_expect (world, body.rc == 0);
}

// --- phases --------------------------------------------------------------------------------------

static void s_before_faults (sim_topics_t *world)
{
    sim_publishing_t *self = world->workload.state;
    for (size_t i = 0; i < SIM_TOPICS_CLIENTS; i++) {
        self->users[i] =
            (sim_publisher_t){.run = self, .world = world, .client = &world->clients[i]};
    }
    sim_feeds_add (self->users);
}

static const char *s_lacks_firing (sim_topics_t *world)
{
    sim_publishing_t *self = world->workload.state;
    sim_timers_list (self->users);
    sim_topics_await_answers (world);
    return self->has_timers ? "a timer has not fired" : NULL;
}

static void s_after_faults (sim_topics_t *world)
{
    sim_publishing_t *self = world->workload.state;
    sim_topics_await (world, s_lacks_firing, SIM_TOPICS_REST_S);
    do {
        s_follow (self->users);
        sim_topics_await_answers (world);
    } while (sim_is_fine (world) &&
             world->clients->read_to < world->newest[SIM_TOPICS_TRIMMED]->end);
    sim_timers_check (self->users);
    sim_producers_check (self->users);
    sim_feeds_check (self->users);
}

void sim_publishing_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                         sim_result_t *result)
{
    sim_publishing_t *self = dt_zalloc (1, sizeof *self);
    self->totals = totals;
    const sim_topics_workload_t workload = {
        SIM_TOPICS_CLIENTS, MEMORY_MAX, self, s_draw, s_judge, s_before_faults, s_after_faults};
    sim_topics_run_with (workload, seed, verbose, events, &self->totals->topics, result);
    for (size_t i = 0; i < SIM_PRODUCERS; i++) {
        dt_buffer_deinit (&self->producers[i].input);
        dt_buffer_deinit (&self->producers[i].opens);
        dt_buffer_deinit (&self->producers[i].replies);
    }
    for (size_t i = 0; i < SIM_FEEDS; i++) {
        dt_buffer_deinit (&self->feeds[i].keys);
        dt_buffer_deinit (&self->feeds[i].replayed);
        dt_buffer_deinit (&self->feeds[i].observed);
    }
    free (self);
}
