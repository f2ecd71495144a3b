// What the replies add to the history.

#include <inttypes.h>

#include "tests/sim/sim_cross_internal.h"

enum { PLACE_KEYS = 10, JOB_KEYS = 1000 };

typedef struct {
    sim_cross_t *cross;
    sim_cross_client_t *client;
    lin_access_t accesses[SIM_CROSS_ITEMS_MAX + 2];
    size_t count;
} s_reading_t;

static void s_note (s_reading_t *self, const sim_cross_item_t *item, uint64_t seen,
                    uint64_t written)
{
    const uint64_t job = item->operation == PROTOCOL_SETTLE ? item->offset : 0;
    self->accesses[self->count++] = (lin_access_t){
        job * JOB_KEYS + (uint64_t) item->place * PLACE_KEYS + item->slot, seen, written};
    if (item->slot < SIM_CROSS_TOPIC) {
        self->cross->latest[item->place][item->slot] = written ? written : seen;
    }
}

// Go to an element of the array at the cursor.
static msgpack_cursor_t *s_enter (msgpack_cursor_t *cursor, uint32_t element)
{
    for (msgpack_cursor_array (cursor); element > 0; element--) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    }
    return cursor;
}

static uint64_t s_read_node (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t text = msgpack_cursor_bytes (s_enter (cursor, 1));
    uint64_t value = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        value = value * 10 + (uint64_t) (text.data[i] - '0');
    }
    return value;
}

static void s_read_topic (s_reading_t *self, const sim_cross_item_t *item, msgpack_cursor_t *cursor)
{
    msgpack_cursor_t copy = *cursor;
    s_note (self, item, msgpack_cursor_uint (s_enter (&copy, 2)), 0);
    // The consumers, the first of them, its queue, and what that has counted.
    self->cross->counted_jobs[item->place] =
        msgpack_cursor_uint (s_enter (s_enter (s_enter (s_enter (cursor, 6), 0), 3), 6));
}

static void s_read_job (s_reading_t *self, const sim_cross_item_t *item, msgpack_cursor_t *cursor)
{
    sim_cross_item_t *job = &self->client->job;
    *job = *item;
    if (item->operation == PROTOCOL_TAKE) {
        job->value = msgpack_cursor_uint (s_enter (cursor, 1));
        job->operation = job->value != 0 ? PROTOCOL_TAKE_READ : 0;
    } else {
        job->offset = msgpack_cursor_uint (s_enter (cursor, 3));
        job->operation = PROTOCOL_SETTLE;
    }
}

// The body of an operation that has succeeded.
static bool s_read_result (s_reading_t *self, const sim_cross_item_t *item, msgpack_slice_t body)
{
    msgpack_cursor_t cursor = sim_wire_cursor (body.data, body.bytes);
    uint64_t number;
    switch (item->operation) {
    case PROTOCOL_GET:
        s_note (self, item, s_read_node (&cursor), 0);
        break;
    case PROTOCOL_PUT:
        if (item->value != 0) { // Otherwise it creates the key.
            s_note (self, item, s_read_node (&cursor), item->value);
        }
        break;
    case PROTOCOL_INCREMENT:
        number = msgpack_cursor_uint (s_enter (&cursor, 0));
        s_note (self, item, number - 1, number);
        break;
    case PROTOCOL_PUBLISH:
        number = msgpack_cursor_uint (&cursor);
        s_note (self, item, number, number + 1);
        break;
    case PROTOCOL_TOPIC_GET:
        s_read_topic (self, item, &cursor);
        break;
    case PROTOCOL_LOCK:
        self->client->lock = *item;
        self->client->lock.value = msgpack_cursor_uint (s_enter (&cursor, 0));
        s_note (self, item, LIN_SERIAL_LOWER, self->client->lock.value);
        break;
    case PROTOCOL_TAKE:
    case PROTOCOL_TAKE_READ:
        s_read_job (self, item, &cursor);
        break;
    case PROTOCOL_SESSION_OPEN:
        self->client->sessions[self->client->sent.group].id =
            msgpack_cursor_uint (s_enter (&cursor, 0));
        break;
    case PROTOCOL_SETTLE:
        s_note (self, item, 0, 1);
        self->cross->jobs[item->place]++;
        self->cross->options.totals->jobs++;
        break;
    default:
        return item->operation != PROTOCOL_REMOVE;
    }
    return cursor.rc == 0;
}

static bool s_is_success (uint64_t code)
{
    return code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE;
}

// Whether a request or an item of a batch may be refused with this code.
static bool s_may_refuse (const s_reading_t *self, uint64_t code)
{
    const sim_cross_request_t *request = &self->client->request;
    bool may = (code == DTKV_FENCED && request->guard.operation != 0) ||
               (self->cross->options.has_rivals &&
                (code == DTKV_OVER_QUOTA || code == DTKV_BATCH_TOO_LARGE));
    for (uint32_t i = 0; i < request->count; i++) {
        const uint32_t operation = request->items[i].operation;
        may |= (operation == PROTOCOL_REMOVE && code == DTKV_NOT_FOUND) ||
               (operation == PROTOCOL_LOCK &&
                (code == DTKV_LOCK_BY_SELF || code == DTKV_LOCK_BY_OTHER)) ||
               ((operation == PROTOCOL_SETTLE || operation == PROTOCOL_TAKE_READ) &&
                code == DTKV_NOT_HELD) ||
               (operation == PROTOCOL_SESSION_CLOSE && code == DTKV_SESSION_UNKNOWN);
    }
    return may;
}

// The results of a batch, or of one branch of a transaction.
static bool s_read_results (s_reading_t *self, msgpack_cursor_t *cursor, bool is_else)
{
    const sim_cross_request_t *request = &self->client->request;
    uint32_t left = msgpack_cursor_array (cursor);
    bool is_right = true;
    for (const sim_cross_item_t *item = request->items; item < request->items + request->count;
         item++) {
        if (item->is_else == is_else) {
            const uint64_t code = msgpack_cursor_uint (s_enter (cursor, 0));
            const msgpack_slice_t body = msgpack_cursor_object (cursor, MSGPACK_DEPTH_MAX);
            is_right &= s_is_success (code)
                            ? s_read_result (self, item, body)
                            : request->operation == PROTOCOL_BATCH_PUT && s_may_refuse (self, code);
            left--;
        }
    }
    return is_right && left == 0 && msgpack_cursor_finished (cursor);
}

static bool s_read_transaction (s_reading_t *self, msgpack_cursor_t *cursor)
{
    const sim_cross_item_t *condition = &self->client->request.condition;
    const bool holds = msgpack_cursor_bool (s_enter (cursor, 0));
    if (holds && condition->operation != 0) {
        s_note (self, condition, condition->value, 0);
    }
    // The other branch begins with a get of the condition's key.
    return s_read_results (self, cursor, !holds) &&
           (holds || (condition->operation != 0 && self->accesses->seen != condition->value));
}

static void s_keep_written (sim_cross_t *cross, uint32_t transaction, const lin_access_t *access)
{
    const sim_cross_item_t key = {.place = (uint32_t) (access->key / PLACE_KEYS),
                                  .slot = (uint32_t) (access->key % PLACE_KEYS)};
    if (access->written != 0 && key.slot < SIM_CROSS_TOPIC) {
        sim_cross_written_t written = {.transaction = transaction, .value = access->written};
        sim_cross_path (cross, &key, written.path);
        dt_buffer_append (&cross->written, &written, sizeof written);
    }
}

size_t sim_cross_written (const sim_cross_t *self, const sim_cross_written_t **items)
{
    *items = (const sim_cross_written_t *) self->written.data;
    return self->written.bytes / sizeof **items;
}

static void s_record (const s_reading_t *self)
{
    sim_cross_t *cross = self->cross;
    const uint32_t number = lin_serial_add (&cross->history, (uint64_t) self->client->began_ns,
                                            (uint64_t) sim_cluster_now_ns (cross->cluster),
                                            self->accesses, self->count);
    cross->options.totals->judged++;
    for (const lin_access_t *access = self->accesses; access < self->accesses + self->count;
         access++) {
        sim_say (cross,
                 "transaction %" PRIu32 ": key %" PRIu64 " was %" PRIu64 ", written %" PRIu64,
                 number, access->key, access->seen, access->written);
        s_keep_written (cross, number, access);
    }
}

bool sim_cross_learn (sim_cross_t *cross, sim_cross_client_t *client, const protocol_reply_t *reply)
{
    const sim_cross_request_t *request = &client->request;
    s_reading_t self = {.cross = cross, .client = client};
    if (!s_is_success (reply->code)) {
        client->lock.operation = reply->code == DTKV_FENCED ? 0 : client->lock.operation;
        return s_may_refuse (&self, reply->code);
    }
    msgpack_cursor_t cursor = sim_wire_cursor (reply->body.data, reply->body.bytes);
    const bool is_right = request->operation == request->items->operation
                              ? s_read_result (&self, request->items, reply->body)
                          : request->operation == PROTOCOL_TRANSACTION
                              ? s_read_transaction (&self, &cursor)
                              : s_read_results (&self, &cursor, false);
    if (request->guard.operation != 0) {
        s_note (&self, &request->guard, request->guard.value, 0);
        cross->options.totals->guarded++;
    }
    if (self.count > 0) {
        s_record (&self);
    }
    return is_right;
}
