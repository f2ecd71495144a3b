// One read of nodes that live in several groups: a batch get for each group, put together.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/request/client_route.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

typedef struct {
    dt_client_t *client;
    const dt_bytes_t *paths;
    size_t count;
    dt_call_options_t options; // of the next request
    uint64_t min_index;        // that the client's own group must have reached
    bool waits;                // it had not: it is told to wait
    int64_t deadline_ms;
    msgpack_slice_t *items; // owned: the answer for each path; data NULL: still to be asked for
    size_t *asked;          // owned: the paths of the last request
    size_t asked_count;     //
    dt_result_t **results;  // owned, each too: items point into them; each of another group
    uint32_t parts;         // of results
} s_gather_t;

// Give the next request the time that is left. False: there is none.
static bool s_has_time (s_gather_t *self)
{
    int64_t left_ms = self->deadline_ms - client_now_ms ();
    self->options.timeout_ms = left_ms > 0 ? (uint32_t) left_ms : 1;
    return left_ms > 0;
}

// Ask for all that live, as far as is known, in the group of the path `first`.
static int s_ask (s_gather_t *self, size_t first, dt_result_t **result)
{
    uint32_t group = client_route_of (self->client, self->paths[first]);
    dt_bytes_t *paths = dt_malloc (self->count * sizeof *paths);
    self->asked_count = 0;
    for (size_t i = first; i < self->count; i++) {
        // Another thread may teach the client meanwhile: `first` is asked for in any case.
        if (i == first ||
            (!self->items[i].data && client_route_of (self->client, self->paths[i]) == group)) {
            paths[self->asked_count] = self->paths[i];
            self->asked[self->asked_count++] = i;
        }
    }
    // A request that is sent on takes its index along, for which another group may wait in vain. So
    // the index goes only to where the paths are known to live.
    bool waits = self->waits && group == self->client->options.group;
    self->options.min_index = waits ? self->min_index : 0;
    int code = dt_client_batch_get (self->client, paths, self->asked_count, &self->options, result);
    free (paths);
    return code;
}

static void s_drop (s_gather_t *self)
{
    for (uint32_t i = 0; i < self->parts; i++) {
        dt_result_free (&self->results[i]);
    }
    self->parts = 0;
    memset (self->items, 0, self->count * sizeof *self->items);
}

// Is the answer to the last request one that cannot stand beside the others? Then all is asked for
// again, with what was learned.
static bool s_is_stray (s_gather_t *self, const dt_result_t *result)
{
    if (result->group == self->client->options.group && result->index < self->min_index &&
        !self->waits) {
        self->waits = true;
        return true;
    }
    if (result->group != self->client->options.group && self->min_index != 0 &&
        self->options.read_mode == DT_READ_STALE) {
        self->options.min_index = self->min_index;
        client_route_leave_group (&self->options);
        return true;
    }
    for (uint32_t i = 0; i < self->parts; i++) {
        if (self->results[i]->group == result->group) { // it was sent on there: two indexes
            return true;
        }
    }
    return false;
}

// Keep the answers to the last request. False: they are not what was asked for.
static bool s_keep (s_gather_t *self, dt_result_t *result)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    bool good = msgpack_cursor_array (&cursor) == self->asked_count;
    for (size_t i = 0; good && i < self->asked_count; i++) {
        self->items[self->asked[i]] = msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX);
        good = cursor.rc == 0;
    }
    self->results = dt_realloc (self->results, (self->parts + 1) * sizeof *self->results);
    self->results[self->parts++] = result;
    return good;
}

// A group says that two of the paths live apart: [ [ path, group or nil ], [ path, group or nil ]
// ]. Asking for one of them alone teaches the client its mount point, unless another thread's call
// did. False: nothing is known that was not when the group was asked.
static bool s_learn (s_gather_t *self, const dt_result_t *spans)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, spans->body.data, spans->body.bytes);
    bool learned = false;
    self->options.min_index = 0;
    for (uint32_t left = msgpack_cursor_array (&cursor); left && cursor.rc == 0; left--) {
        uint32_t elements = msgpack_cursor_array (&cursor);
        msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        bool elsewhere = !msgpack_cursor_take_nil (&cursor);
        for (uint32_t i = elsewhere ? 1 : 2; i < elements && cursor.rc == 0; i++) {
            msgpack_cursor_skip (&cursor, 1);
        }
        if (cursor.rc == 0 && elsewhere) {
            dt_bytes_t apart = dt_bytes (path.data, path.bytes);
            if (client_route_of (self->client, apart) == spans->group && s_has_time (self)) {
                // While a subtree moves, a late answer to another call can erase what this teaches.
                dt_result_t *found = NULL;
                dt_client_get (self->client, apart, &self->options, &found);
                learned = learned || (found && found->group != spans->group);
                dt_result_free (&found);
            }
            learned = learned || client_route_of (self->client, apart) != spans->group;
        }
    }
    return learned;
}

// The first path without an answer; count: there is none.
static size_t s_first_open (const s_gather_t *self)
{
    size_t first = 0;
    while (first < self->count && self->items[first].data) {
        first++;
    }
    return first;
}

static int s_collect (s_gather_t *self, dt_result_t **result)
{
    for (size_t first; (first = s_first_open (self)) < self->count;) {
        dt_result_free (result);
        if (!s_has_time (self)) {
            return DT_TIMEOUT;
        }
        int code = s_ask (self, first, result);
        if (code == DT_SPANS_GROUPS && (s_learn (self, *result) || !s_has_time (self))) {
            continue;
        }
        if (code != DT_SUCCESS) {
            return code;
        }
        if (s_is_stray (self, *result)) {
            s_drop (self);
            continue;
        }
        bool good = s_keep (self, *result);
        *result = NULL;
        if (!good) {
            return DT_MALFORMED;
        }
    }
    return DT_SUCCESS;
}

// All answers in the order of the paths, as one batch get would have given them.
static dt_result_t *s_put_together (const s_gather_t *self)
{
    dt_result_t whole = *self->results[0];
    dt_buffer_t body = {0};
    if (self->parts > 1) {
        msgpack_write_array (&body, (uint32_t) self->count);
        for (size_t i = 0; i < self->count; i++) {
            dt_buffer_append (&body, self->items[i].data, self->items[i].bytes);
        }
        whole.body = dt_bytes (body.data, body.bytes);
        whole.group = 0;
        whole.node_id = 0;
        whole.index = 0;
        whole.has_digest = false;
        whole.tail_bytes = 0;
    }
    dt_result_t *copy = client_result_copy (&whole);
    dt_buffer_deinit (&body);
    return copy;
}

int dt_client_gather (dt_client_t *self, const dt_bytes_t *paths, size_t count,
                      const dt_call_options_t *options, uint32_t *parts, dt_result_t **result_p)
{
    if (parts) {
        *parts = 1;
    }
    bool one_group = options && options->group && options->group != self->options.group;
    if (count == 0 || one_group) {
        return dt_client_batch_get (self, paths, count, options, result_p);
    }
    s_gather_t gather = {.client = self, .paths = paths, .count = count};
    dt_result_t *result = NULL;
    gather.options = options ? *options : gather.options;
    gather.min_index = gather.options.min_index;
    uint32_t timeout_ms = gather.options.timeout_ms;
    gather.deadline_ms = client_now_ms () + (timeout_ms ? timeout_ms : self->options.timeout_ms);
    gather.items = dt_zalloc (count, sizeof *gather.items);
    gather.asked = dt_malloc (count * sizeof *gather.asked);
    int code = s_collect (&gather, &result);
    if (code == DT_SUCCESS && result_p) {
        result = s_put_together (&gather);
    }
    if (parts) {
        *parts = gather.parts;
    }
    s_drop (&gather);
    free (gather.results);
    free (gather.asked);
    free (gather.items);
    if (result_p) {
        *result_p = result;
    } else {
        dt_result_free (&result);
    }
    return code;
}
