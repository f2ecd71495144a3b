#include "tests/sim/sim_tenant.h"

#include <inttypes.h>

#include "dtkv/core/watch/dtkv_watch.h"
#include "raft/session/dtkv_result.h"
#include "tests/sim/sim_rules.h"
#include "tests/sim/sim_wire.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define PAUSE_NS_MAX (INT64_C (400) * 1000000)

enum {
    REQUEST_MS = 500,
    WINDOW_BYTES = 100000, // it acknowledges nothing: new streams follow, and the old ones expire
    KIND_OPENED = 0,
    OPTION_DEPTH = 1,
    OPTION_FILTERS = 5,
    DEPTH_SUBTREE = 2,
    FILTER_NO_VALUES = 4,
};

// Each stream has all of these; a watch's id is its place here, plus 1.
static const struct {
    const char *path;
    bool values;
} s_watches[SIM_TENANT_WATCHES] = {{"", true},  {"n0", true},  {"n1", true},
                                   {"", false}, {"n0", false}, {"n1", false}};

static void s_on_entry (void *argument, uint64_t index)
{
    sim_tenant_t *self = argument;
    for (int i = 0; i < SIM_TENANT_WATCHES; i++) {
        const bool before = self->allowed[i];
        self->allowed[i] =
            sim_check_may (self->check, sim_rules_who (SIM_RULES_TENANT_NUMBER),
                           s_watches[i].values ? "watch" : "list", s_watches[i].path);
        if (before || self->allowed[i]) {
            self->allowed_at[i] = index;
        }
    }
}

void sim_tenant_init (sim_tenant_t *self, uint64_t seed, bool on, sim_check_t *check)
{
    *self = (sim_tenant_t){.check = check, .next_ns = on ? 0 : INT64_MAX};
    dt_random_init_stream (&self->random, seed, "tenant");
    if (on) {
        sim_check_tell_entries (check, s_on_entry, self);
    }
}

static void s_send (sim_tenant_t *self, uint32_t operation, const dt_buffer_t *body,
                    sim_port_t *port)
{
    const protocol_request_t request = {
        .id = ++self->last_id,
        .operation = operation,
        .timeout_ms = REQUEST_MS,
        .body = {body->data, body->bytes},
    };
    sim_wire_send (port, SIM_RULES_TENANT_NUMBER, &request);
}

// Each by itself: those that it may not have are not to keep it from the others.
static void s_add (sim_tenant_t *self, int place, dt_buffer_t *body, sim_port_t *port)
{
    dt_buffer_clear (body);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, self->stream);
    msgpack_write_array (body, 1);
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, (uint64_t) place + 1);
    msgpack_write_text (body, s_watches[place].path);
    msgpack_write_map (body, 2);
    msgpack_write_uint (body, OPTION_DEPTH);
    msgpack_write_uint (body, DEPTH_SUBTREE);
    msgpack_write_uint (body, OPTION_FILTERS);
    msgpack_write_uint (body, s_watches[place].values ? 0 : FILTER_NO_VALUES);
    s_send (self, PROTOCOL_WATCH_ADD, body, port);
}

void sim_tenant_act (sim_tenant_t *self, int64_t now_ns, sim_port_t *port)
{
    if (now_ns < self->next_ns || !port) {
        return;
    }
    dt_buffer_t body = {0};
    self->next_ns = now_ns + 1 + (int64_t) dt_random_below (&self->random, PAUSE_NS_MAX);
    if (self->stream) {
        for (int i = 0; i < SIM_TENANT_WATCHES; i++) {
            s_add (self, i, &body, port);
        }
        self->stream = 0;
    } else {
        protocol_number_write (&body, WINDOW_BYTES);
        s_send (self, PROTOCOL_WATCH_OPEN, &body, port);
        self->open_id = self->last_id;
    }
    dt_buffer_deinit (&body);
}

// A change is [ watch, index, ... ].
static void s_judge (const sim_tenant_t *self, msgpack_slice_t change)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, change.data, change.bytes);
    msgpack_cursor_array (&cursor);
    const uint64_t place = msgpack_cursor_uint (&cursor) - 1;
    const uint64_t index = msgpack_cursor_uint (&cursor);
    if (cursor.rc != 0 || place >= SIM_TENANT_WATCHES) {
        sim_check_fail (self->check, "the tenant is told a malformed change");
    } else if (index > self->allowed_at[place]) {
        sim_check_fail (self->check,
                        "a watch of '%s' is told of entry %" PRIu64
                        "; its right ended with entry %" PRIu64,
                        s_watches[place].path, index, self->allowed_at[place]);
    }
}

// What comes on any stream, the old ones too, is [ kind, seq, items, applied ]; the first of it
// [ 0, stream, ... ].
static void s_on_reply (sim_tenant_t *self, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    const uint64_t kind = msgpack_cursor_uint (&cursor);
    const uint64_t number = msgpack_cursor_uint (&cursor);
    if (reply->code != DTKV_SUCCESS || cursor.rc != 0) {
        return; // refused, or the answer to watch_add
    }
    if (kind == KIND_OPENED && reply->id == self->open_id) {
        self->stream = number;
    } else if (kind == DTKV_PUSH_EVENTS || kind == DTKV_PUSH_EVENTS_MORE) {
        for (uint32_t left = msgpack_cursor_array (&cursor); left; left--) {
            s_judge (self, msgpack_cursor_object (&cursor, 4));
        }
    }
}

void sim_tenant_take (sim_tenant_t *self, uint32_t client, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
    for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
        if (client == SIM_RULES_TENANT_NUMBER) {
            s_on_reply (self, &reply);
        }
    }
}
