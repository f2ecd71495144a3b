// Which requests the clients make. Every write returns what it has replaced. Values are numbers in decimal.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_cross_internal.h"

enum { LEASE_MS = 400 };

// --- making requests up ----------------------------------------------------------------------------

sim_cross_request_t sim_cross_plain (sim_cross_item_t item)
{
    return (sim_cross_request_t){.operation = item.operation, .items = {item}, .count = 1};
}

// An operation on one of the first `slots` things in some place.
static sim_cross_item_t s_draw_item (sim_cross_t *self, uint32_t slots, bool writes)
{
    const uint32_t slot = (uint32_t) sim_cross_below (self, slots);
    const uint32_t read = slot == SIM_CROSS_TOPIC ? PROTOCOL_TOPIC_GET : PROTOCOL_GET;
    const uint32_t write = slot == SIM_CROSS_TOPIC     ? PROTOCOL_PUBLISH
                           : slot >= SIM_CROSS_COUNTER ? PROTOCOL_INCREMENT
                                                       : PROTOCOL_PUT;
    return (sim_cross_item_t){.operation = writes ? write : read,
                              .place = (uint32_t) sim_cross_below (self, SIM_CROSS_PLACES),
                              .slot = slot,
                              .value = ++self->serial};
}

// A branch has each key only once.
static void s_add (sim_cross_request_t *request, sim_cross_item_t item, bool is_else)
{
    item.is_else = is_else;
    for (const sim_cross_item_t *old = request->items; old < request->items + request->count;
         old++) {
        if (old->place == item.place && old->slot == item.slot && old->is_else == is_else) {
            return;
        }
    }
    request->items[request->count++] = item;
}

static sim_cross_request_t s_draw_batch (sim_cross_t *self, bool writes)
{
    sim_cross_request_t request = {.operation = writes ? PROTOCOL_BATCH_PUT : PROTOCOL_BATCH_GET};
    for (uint64_t left = 2 + sim_cross_below (self, writes ? 2 : 7); left > 0; left--) {
        s_add (&request, s_draw_item (self, writes ? SIM_CROSS_COUNTER : SIM_CROSS_TOPIC, writes),
               false);
    }
    return request;
}

static sim_cross_request_t s_draw_transaction (sim_cross_t *self, bool writes)
{
    sim_cross_request_t request = {.operation = PROTOCOL_TRANSACTION};
    s_add (&request, s_draw_item (self, SIM_CROSS_LOCK, writes), false);
    for (uint64_t left = 1 + sim_cross_below (self, 3); left > 0; left--) {
        s_add (&request, s_draw_item (self, SIM_CROSS_LOCK, writes && sim_cross_below (self, 2)),
               false);
    }
    if (writes && sim_cross_below (self, 12) == 0) { // The whole transaction fails.
        sim_cross_item_t item = s_draw_item (self, 1, true);
        item.operation = PROTOCOL_REMOVE;
        item.slot = SIM_CROSS_ABSENT;
        s_add (&request, item, false);
    }
    if (sim_cross_below (self, 2) == 0) {
        sim_cross_item_t *condition = &request.condition;
        *condition = s_draw_item (self, SIM_CROSS_TOPIC, false);
        condition->value = self->latest[condition->place][condition->slot];
        condition->value -= condition->value > 0 && sim_cross_below (self, 3) == 0;
        s_add (&request, *condition, true);
        s_add (&request, s_draw_item (self, SIM_CROSS_LOCK, writes), true);
    }
    return request;
}

static sim_cross_request_t s_draw_write (sim_cross_t *self)
{
    const uint64_t choice = sim_cross_below (self, 4);
    return choice == 0   ? sim_cross_plain (s_draw_item (self, SIM_CROSS_LOCK, true))
           : choice == 1 ? s_draw_batch (self, true)
                         : s_draw_transaction (self, true);
}

// All want the first counters: in two orders, with a plain write, and with a read of all.
static sim_cross_request_t s_draw_rush (uint32_t client)
{
    sim_cross_request_t request = {.operation = PROTOCOL_TRANSACTION};
    for (uint32_t i = 0; i < SIM_CROSS_PLACES; i++) {
        s_add (&request,
               (sim_cross_item_t){.operation = client == 3 ? PROTOCOL_GET : PROTOCOL_INCREMENT,
                                  .place = client == 0 ? i : SIM_CROSS_PLACES - 1 - i,
                                  .slot = SIM_CROSS_COUNTER},
               false);
    }
    return client == 2 ? sim_cross_plain (request.items[1]) : request;
}

// A worker reads the job that it has taken, and acknowledges it together with its results.
static sim_cross_request_t s_draw_for_job (sim_cross_t *self, sim_cross_client_t *client)
{
    const sim_cross_item_t job = client->job;
    client->job.operation = 0;
    if (job.operation == PROTOCOL_TAKE_READ) {
        return sim_cross_plain (job);
    }
    sim_cross_request_t request = s_draw_transaction (self, true);
    s_add (&request, job, false);
    return request;
}

sim_cross_request_t sim_cross_draw (sim_cross_t *self, sim_cross_client_t *client)
{
    if (self->mood == SIM_CROSS_RUSH) {
        return s_draw_rush ((uint32_t) (client - self->clients));
    }
    if (client->job.operation != 0) {
        return s_draw_for_job (self, client);
    }
    if (client->lock.operation != 0 && sim_cross_below (self, 2) == 0) {
        sim_cross_request_t request = s_draw_write (self);
        request.guard = client->lock;
        return request;
    }
    sim_cross_item_t item = s_draw_item (self, SIM_CROSS_LOCK, false);
    const uint64_t choice = sim_cross_below (self, 12);
    if (choice < 2) {
        item.operation = choice ? PROTOCOL_LOCK : PROTOCOL_TAKE;
        item.slot = choice ? SIM_CROSS_LOCK : SIM_CROSS_QUEUE;
    }
    return choice < 4    ? sim_cross_plain (item)
           : choice == 4 ? s_draw_batch (self, false)
           : choice == 5 ? s_draw_transaction (self, false)
                         : s_draw_write (self);
}

// --- writing them ----------------------------------------------------------------------------------

void sim_cross_path (const sim_cross_t *self, const sim_cross_item_t *item,
                     char path[SIM_CROSS_PATH_BYTES])
{
    static const char *const names[] = {"a", "b", "m", "n", "t", "lock", "t.q", "absent"};
    snprintf (path, SIM_CROSS_PATH_BYTES, "%s.bank.%s", self->options.places[item->place],
              names[item->slot]);
}

static void s_write_path (const sim_cross_t *self, const sim_cross_item_t *item, dt_buffer_t *body)
{
    char path[SIM_CROSS_PATH_BYTES];
    sim_cross_path (self, item, path);
    msgpack_write_text (body, path);
}

static void s_write_value (uint64_t value, dt_buffer_t *body)
{
    char text[24];
    snprintf (text, sizeof text, "%" PRIu64, value);
    msgpack_write_text (body, text);
}

// Each letter stands for an element: the path, the value as text or as a number, the offset, a list with
// one message, an empty list, a lease, or the flags of a put. A digit stands for itself.
static void s_write_form (const sim_cross_t *self, const sim_cross_item_t *item, const char *form,
                          dt_buffer_t *body)
{
    msgpack_write_array (body, (uint32_t) strlen (form));
    for (; *form; form++) {
        if (*form == 'p') {
            s_write_path (self, item, body);
        } else if (*form == 't') {
            s_write_value (item->value, body);
        } else if (*form == 'm') {
            msgpack_write_array (body, 1);
            msgpack_write_array (body, 1);
            s_write_value (item->value, body);
        } else if (*form == 'e') {
            msgpack_write_array (body, 0);
        } else {
            msgpack_write_uint (body, *form == 'v'   ? item->value
                                      : *form == 'o' ? item->offset
                                      : *form == 'l' ? LEASE_MS
                                      : *form == 'f'
                                          ? PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_PREVIOUS
                                          : (uint64_t) (*form - '0'));
        }
    }
}

static void s_write_item (const sim_cross_t *self, const sim_cross_item_t *item, dt_buffer_t *body)
{
    static const char *const forms[PROTOCOL_ROWS] = {
        [PROTOCOL_GET] = "p",          [PROTOCOL_PUT] = "ptf",         [PROTOCOL_INCREMENT] = "p1",
        [PROTOCOL_REMOVE] = "p",       [PROTOCOL_TOPIC_GET] = "p",     [PROTOCOL_PUBLISH] = "pm",
        [PROTOCOL_TOPIC_SET] = "p3e1", [PROTOCOL_QUEUE_SET] = "pve",   [PROTOCOL_TAKE] = "p10l",
        [PROTOCOL_TAKE_READ] = "pv",   [PROTOCOL_SETTLE] = "pv0o",     [PROTOCOL_LOCK] = "p00l",
        [PROTOCOL_SESSION_OPEN] = "v", [PROTOCOL_SESSION_CLOSE] = "v",
    };
    s_write_form (self, item, forms[item->operation], body);
}

static uint32_t s_count_branch (const sim_cross_request_t *request, bool is_else)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < request->count; i++) {
        count += request->items[i].is_else == is_else;
    }
    return count;
}

static void s_write_transaction (const sim_cross_t *self, const sim_cross_request_t *request,
                                 dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    msgpack_write_array (body, request->condition.operation != 0);
    if (request->condition.operation != 0) {
        s_write_form (self, &request->condition, "4pt", body); // The key has this value.
    }
    for (int is_else = 0; is_else < 2; is_else++) {
        msgpack_write_array (body, s_count_branch (request, is_else));
        for (uint32_t i = 0; i < request->count; i++) {
            if (request->items[i].is_else == is_else) {
                msgpack_write_array (body, 2);
                msgpack_write_uint (body, request->items[i].operation);
                s_write_item (self, &request->items[i], body);
            }
        }
    }
}

static void s_write_batch (const sim_cross_t *self, const sim_cross_request_t *request,
                           dt_buffer_t *body)
{
    const bool writes = request->operation == PROTOCOL_BATCH_PUT;
    msgpack_write_array (body, 2);
    msgpack_write_array (body, request->count);
    for (uint32_t i = 0; i < request->count; i++) {
        if (writes) {
            s_write_form (self, &request->items[i], "pt", body);
        } else {
            s_write_path (self, &request->items[i], body);
        }
    }
    const uint32_t atomic = request->items->value % 2 ? PROTOCOL_FLAG_ATOMIC : 0;
    msgpack_write_uint (body, writes ? PROTOCOL_FLAG_PREVIOUS | atomic : 0);
}

static bool s_is_batch (const sim_cross_request_t *request)
{
    return request->operation == PROTOCOL_BATCH_PUT || request->operation == PROTOCOL_BATCH_GET;
}

uint32_t sim_cross_write (const sim_cross_t *self, const sim_cross_request_t *request,
                          dt_buffer_t *body)
{
    if (request->guard.operation != 0) {
        msgpack_write_array (body, 3);
        msgpack_write_array (body, 1);
        s_write_form (self, &request->guard, "pv", body);
        msgpack_write_uint (body, request->operation);
    }
    if (request->operation == PROTOCOL_TRANSACTION) {
        s_write_transaction (self, request, body);
    } else if (s_is_batch (request)) {
        s_write_batch (self, request, body);
    } else {
        s_write_item (self, request->items, body);
    }
    return request->guard.operation != 0 ? PROTOCOL_GUARDED : request->operation;
}
