// Carries the requests and replies of a merged watch, as client_watch_io.c does in the library.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "tests/sim/sim_moves_merged.h"

#define MS SIM_CLUSTER_MS

enum { WINDOW_BYTES = 4096, STALE_MS = 3000, LOST_ONE_IN = 200 };

typedef struct sim_moves_stream s_stream_t;

struct sim_moves_stream {
    client_watch_source_t source;
    s_stream_t *next;
    uint32_t group, node;                    // That it asks.
    uint64_t ids[CLIENT_WATCH_SEND_ACK + 1]; // Of its latest request of each kind.
};

static int64_t s_now_ms (const sim_moves_streams_t *self)
{
    return sim_cluster_now_ns (self->moves->cluster) / MS (1);
}

// NONE stands for the end of the stream.
static void s_send (sim_moves_streams_t *self, s_stream_t *stream, client_watch_send_t send)
{
    static const protocol_request_t requests[] = {
        [CLIENT_WATCH_SEND_NONE] = {.operation = PROTOCOL_WATCH_REMOVE,
                                    .read_mode = PROTOCOL_READ_STALE},
        [CLIENT_WATCH_SEND_OPEN] = {.operation = PROTOCOL_WATCH_OPEN},
        [CLIENT_WATCH_SEND_ADD] = {.operation = PROTOCOL_WATCH_ADD},
        [CLIENT_WATCH_SEND_ACK] = {.operation = PROTOCOL_WATCH_ACK,
                                   .read_mode = PROTOCOL_READ_STALE,
                                   .max_age_ms = STALE_MS},
    };
    dt_buffer_t body = {0};
    if (send == CLIENT_WATCH_SEND_NONE) {
        client_watch_write_close (&body, stream->source.state.stream);
    } else {
        client_watch_state_write (&stream->source.state, send, &body);
    }
    protocol_request_t request = requests[send];
    request.group = stream->group;
    request.body = (msgpack_slice_t){body.data, body.bytes};
    stream->ids[send] =
        sim_moves_send (self->moves, SIM_MOVES_MERGED_SENDER, stream->node, request);
    dt_buffer_deinit (&body);
}

static void s_leave (sim_moves_streams_t *self, s_stream_t *stream)
{
    if (stream->source.state.stream != 0) {
        s_send (self, stream, CLIENT_WATCH_SEND_NONE);
    }
    stream->source.state.stream = 0;
    memset (stream->ids, 0, sizeof stream->ids);
}

static void s_drop_closed (sim_moves_streams_t *self)
{
    for (s_stream_t **link = &self->first; *link;) {
        s_stream_t *stream = *link;
        if (stream->source.lane->is_closed) {
            *link = stream->next;
            s_leave (self, stream);
            client_watch_source_deinit (&stream->source);
            free (stream);
        } else {
            link = &stream->next;
        }
    }
}

static void s_add_missing (sim_moves_streams_t *self)
{
    for (client_merge_lane_t *lane = self->events.merge.lanes; lane; lane = lane->next) {
        if (!lane->stream && client_watch_events_is_open (&self->events)) {
            s_stream_t *stream = dt_zalloc (1, sizeof *stream);
            client_watch_source_init (&stream->source, &self->events, lane, ++self->moves->serial);
            stream->group = lane->group ? lane->group : SIM_MOVES_FIRST_GROUP;
            stream->next = self->first;
            self->first = stream;
        }
    }
}

// Returns false if nothing was due.
static bool s_send_next (sim_moves_streams_t *self, s_stream_t *stream)
{
    client_watch_state_t *state = &stream->source.state;
    if (client_watch_state_is_served (state) &&
        !sim_cluster_node_up (&self->moves->cluster->nodes[stream->node - 1])) {
        client_watch_state_lost (state, s_now_ms (self), DT_TIMEOUT);
    }
    if (!client_watch_state_is_served (state)) {
        s_leave (self, stream);
    }
    const client_watch_send_t send = client_watch_state_next (state, s_now_ms (self), true);
    if (send == CLIENT_WATCH_SEND_NONE) {
        return false;
    }
    if (send == CLIENT_WATCH_SEND_OPEN) {
        s_leave (self, stream);
        stream->node = sim_moves_any_host (self->moves, stream->group);
    } else if (state->phase == CLIENT_WATCH_ADDING) {
        client_watch_events_prepare (&self->events, &stream->source);
    }
    s_send (self, stream, send);
    return true;
}

int64_t sim_moves_streams_act (sim_moves_streams_t *self)
{
    int64_t next_ms = INT64_MAX;
    s_drop_closed (self);
    s_add_missing (self);
    for (s_stream_t *stream = self->first; stream; stream = stream->next) {
        while (s_send_next (self, stream)) {
            client_watch_state_check (&stream->source.state);
        }
        const int64_t due_ms = client_watch_state_due (&stream->source.state);
        next_ms = due_ms < next_ms ? due_ms : next_ms;
    }
    return next_ms == INT64_MAX ? INT64_MAX : MS (next_ms);
}

static void s_take (sim_moves_streams_t *self, s_stream_t *stream, client_watch_send_t sent,
                    const protocol_reply_t *reply)
{
    const dt_result_t result = {.code = (int) reply->code,
                                .index = reply->index,
                                .body = dt_bytes (reply->body.data, reply->body.bytes)};
    const bool is_push = sent == CLIENT_WATCH_SEND_OPEN;
    client_watch_moved_t moved;
    if (result.code != DT_SUCCESS || (!is_push && sent != CLIENT_WATCH_SEND_ADD) ||
        !client_watch_read_moved (result.body, is_push, &moved)) {
        client_watch_events_reply (&self->events, &stream->source, s_now_ms (self),
                                   self->moves->cluster->nodes_count, sent, &result);
    } else if (client_watch_state_moved (&stream->source.state, s_now_ms (self), &moved)) {
        s_leave (self, stream);
        stream->group = moved.group ? moved.group : SIM_MOVES_FIRST_GROUP;
    }
    if (!self->moves->cluster->calm && sim_moves_chance (self->moves, LOST_ONE_IN) &&
        client_watch_state_is_served (&stream->source.state)) {
        client_watch_state_lost (&stream->source.state, s_now_ms (self), DT_TIMEOUT);
    }
}

void sim_moves_streams_take (sim_moves_streams_t *self, const protocol_reply_t *reply)
{
    for (s_stream_t *stream = self->first; stream; stream = stream->next) {
        for (int sent = CLIENT_WATCH_SEND_OPEN; sent <= CLIENT_WATCH_SEND_ACK; sent++) {
            if (stream->ids[sent] == reply->id) {
                s_take (self, stream, (client_watch_send_t) sent, reply);
            }
        }
    }
}

void sim_moves_streams_init (sim_moves_streams_t *self, sim_moves_t *moves, const char *path,
                             const char *cursor)
{
    const dt_watch_options_t options = {.path = dt_text (path),
                                        .initial = true,
                                        .filters = DT_WATCH_PREVIOUS,
                                        .window_bytes = WINDOW_BYTES,
                                        .stale_ms = STALE_MS};
    client_parts_t parts = {0};
    const bool is_valid = !cursor || client_cursor_read (&parts, options.path, cursor);
    dt_assert (is_valid);
    *self = (sim_moves_streams_t){.moves = moves};
    client_watch_events_init (&self->events, &options, NULL, &parts);
}

void sim_moves_streams_deinit (sim_moves_streams_t *self)
{
    client_watch_events_deinit (&self->events);
    s_drop_closed (self);
    dt_assert (!self->first);
}
