// A client without the library: one request per message over DEALERs.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/bench/dtbench_dealers.h"
#include "dtkv/cli/bench/dtbench_process.h"
#include "dtkv/cli/bench/dtbench_work.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

static const char s_directory[] = "benchmark";

typedef struct {
    uint64_t start_ns;
    uint64_t id; // of the request in flight; 0: none
    uint32_t key;
    dtbench_op_t op; // put, get or list
} plain_slot_t;

typedef struct {
    dtbench_worker_t *worker;
    dtbench_dealers_t dealers; // a slot's is the one of its number, in turn
    plain_slot_t *slots;
    uint32_t slot_count;
    uint32_t in_flight;
    uint64_t round;
    uint8_t *request; // being written
} plain_t;

static uint8_t *s_put_bytes (uint8_t *place, const void *data, size_t bytes)
{
    place = msgpack_put_bin (place, (uint32_t) bytes);
    memcpy (place, data, bytes);
    return place + bytes;
}

static uint8_t *s_put_list (const dtbench_options_t *options, const char *after, size_t bytes,
                            uint8_t *place)
{
    place = msgpack_put_array (place, 5);
    place = s_put_bytes (place, s_directory, sizeof s_directory - 1);
    place = msgpack_put_uint (place, 0);
    place = msgpack_put_uint (place, options->list_items);
    place = msgpack_put_uint (place, 0);
    return s_put_bytes (place, after + sizeof s_directory, bytes - sizeof s_directory);
}

static uint8_t *s_put_body (const dtbench_options_t *options, const plain_slot_t *slot,
                            const char *path, size_t path_bytes, uint8_t *place)
{
    if (slot->op == DTBENCH_LIST) {
        return s_put_list (options, path, path_bytes, place);
    }
    bool parents = options->groups > 1; // only the first group has the directory
    place = msgpack_put_array (place, slot->op == DTBENCH_GET ? 1 : parents ? 3 : 2);
    place = s_put_bytes (place, path, path_bytes);
    if (slot->op == DTBENCH_PUT) {
        place = msgpack_put_bin (place, options->value_bytes);
        dtbench_fill_value (options, slot->key, place);
        place += options->value_bytes;
        place = parents ? msgpack_put_uint (place, PROTOCOL_FLAG_PARENTS) : place;
    }
    return place;
}

static dtbench_op_t s_choose (dtbench_worker_t *worker)
{
    const dtbench_options_t *options = worker->options;
    if (options->op != DTBENCH_MIXED) {
        return options->op;
    }
    return dt_random_below (&worker->random, 100) < options->reads ? DTBENCH_GET : DTBENCH_PUT;
}

static void s_send (plain_t *self, uint32_t number, uint64_t now_ns)
{
    static const uint32_t operations[] = {
        [DTBENCH_PUT] = PROTOCOL_PUT, [DTBENCH_GET] = PROTOCOL_GET, [DTBENCH_LIST] = PROTOCOL_LIST};
    const dtbench_options_t *options = self->worker->options;
    plain_slot_t *slot = &self->slots[number];
    char path[40];
    size_t path_bytes;
    slot->op = s_choose (self->worker);
    slot->key = dtbench_next_key (self->worker, path, &path_bytes);
    slot->start_ns = now_ns;
    slot->id = ++self->round << 24 | number;
    uint8_t *start = self->request, *place = start;
    place = msgpack_put_array (place, 5);
    place = msgpack_put_uint (place, slot->id);
    place = msgpack_put_uint (place, operations[slot->op]);
    // With fewer requests in flight than groups, all groups still get their turn.
    const uint64_t turn = options->groups > self->slot_count ? self->round : number;
    place = msgpack_put_uint (place, options->group + turn % options->groups);
    place = msgpack_put_uint (place, options->timeout_ms);
    place = s_put_body (options, slot, path, path_bytes, place);
    dtbench_dealers_send (&self->dealers, number % self->dealers.count, start,
                          (size_t) (place - start));
    self->in_flight++;
}

// The number in a name like key123.
static uint32_t s_key_of (dt_bytes_t name)
{
    uint32_t key = 0;
    for (size_t i = strlen ("key"); i < name.bytes; i++) {
        key = key * 10 + (uint32_t) (((const char *) name.data)[i] - '0');
    }
    return key;
}

// A page holds names after the one that was asked for, in their order, with whole values.
static int s_check_page (const dtbench_worker_t *worker, const dt_result_t *result)
{
    const dtbench_options_t *options = worker->options;
    dt_iterator_t iterator;
    dt_list_item_t item;
    dt_bytes_t last = {0};
    uint64_t count;
    if (!dt_code_is_success (result->code)) {
        return result->code;
    }
    if (!dt_result_list (result, &iterator, NULL, &count) || count > options->list_items) {
        return DTBENCH_CODE_WRONG_VALUE;
    }
    while (dt_list_item_next (&iterator, &item)) {
        size_t shorter = last.bytes < item.name.bytes ? last.bytes : item.name.bytes;
        int order = shorter ? memcmp (last.data, item.name.data, shorter) : 0;
        if (order > 0 || (order == 0 && last.bytes >= item.name.bytes) ||
            !dtbench_value_matches (options, s_key_of (item.name), item.node.value)) {
            return DTBENCH_CODE_WRONG_VALUE;
        }
        last = item.name;
        count--;
    }
    return iterator.malformed || count ? DTBENCH_CODE_WRONG_VALUE : result->code;
}

static int s_check (plain_t *self, const plain_slot_t *slot, const protocol_reply_t *reply)
{
    const dt_result_t result = {
        .code = (int) (reply->code % DTBENCH_CODES),
        .body = {reply->body.data, reply->body.bytes},
    };
    return slot->op == DTBENCH_GET    ? dtbench_check_value (self->worker, &result, slot->key)
           : slot->op == DTBENCH_LIST ? s_check_page (self->worker, &result)
                                      : result.code;
}

static void s_on_reply (void *argument, uint32_t dealer, const protocol_reply_t *reply)
{
    plain_t *self = argument;
    uint32_t number = (uint32_t) (reply->id & 0xffffff);
    plain_slot_t *slot = number < self->slot_count ? &self->slots[number] : NULL;
    if (!slot || slot->id != reply->id || number % self->dealers.count != dealer) {
        self->worker->failures[DT_MALFORMED]++;
        return;
    }
    int code = s_check (self, slot, reply);
    uint64_t now_ns = dtbench_now_ns ();
    dtbench_count (self->worker, code, slot->start_ns, now_ns);
    slot->id = 0;
    self->in_flight--;
    if (atomic_load_explicit (self->worker->phase, memory_order_relaxed) != DTBENCH_STOP) {
        s_send (self, number, now_ns);
    }
}

void dtbench_plain_run (dtbench_worker_t *worker, uint32_t pending)
{
    const dtbench_options_t *options = worker->options;
    plain_t self = {.worker = worker, .slot_count = pending};
    dtbench_dealers_open (&self.dealers, options, options->connections ? options->connections : 1);
    self.slots = dt_zalloc (pending, sizeof *self.slots);
    self.request = dt_malloc (128 + options->value_bytes);
    for (uint32_t i = 0; i < pending; i++) {
        s_send (&self, i, dtbench_now_ns ());
    }
    while (self.in_flight > 0) {
        int malformed = dtbench_dealers_take (&self.dealers, (int) options->timeout_ms + 1000,
                                              s_on_reply, &self);
        if (malformed < 0) {
            worker->failures[DT_TIMEOUT] += self.in_flight; // nothing came for too long
            break;
        }
        worker->failures[DT_MALFORMED] += (uint64_t) malformed;
    }
    dtbench_dealers_close (&self.dealers);
    free (self.slots);
    free (self.request);
}
