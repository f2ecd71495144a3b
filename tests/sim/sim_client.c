#include "tests/sim/sim_client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "tests/sim/sim_wire.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_quota.h"

enum { WINDOW_MAX = 16, CLIENTS_MAX = 16, MILLION = 1000000 };

#define ASK_AGAIN        INT64_MIN // a deadline: at once, and not for silence
#define ANSWER_WITHIN_NS (INT64_C (300) * 1000000)

typedef struct {
    bool used;
    protocol_request_t request; // body points into body
    dt_buffer_t body;
    uint64_t acknowledged; // before it was sent first
    int64_t deadline_ns;   // of this attempt
} s_slot_t;

typedef struct {
    s_slot_t slots[WINDOW_MAX];
    uint64_t session;  // 0: none
    uint64_t next_seq; // of the session
    int64_t next_ns;   // when it acts
    uint32_t node;     // whom it asks
} s_client_t;

struct sim_clients {
    sim_clients_options_t options;
    dt_random_t random;
    s_client_t clients[CLIENTS_MAX];
    uint64_t next_id;
    uint64_t next_value;
    uint64_t token; // of the grant seen last
    bool finishing;
    dt_buffer_t frame;
    sim_clients_counters_t counters;
};

static bool s_chance (sim_clients_t *self, uint32_t ppm)
{
    return dt_random_chance (&self->random, ppm, MILLION);
}

// --- requests ------------------------------------------------------------------------------------

// Where mount points come and go, or below.
static void s_write_mounted (sim_clients_t *self, dt_buffer_t *body)
{
    char path[16];
    bool below = s_chance (self, 500000);
    int bytes = snprintf (path, sizeof path, "m%u%s", (unsigned) dt_random_below (&self->random, 3),
                          below ? ".n0" : "");
    msgpack_write_bin (body, path, (uint32_t) bytes);
}

static void s_write_path (sim_clients_t *self, dt_buffer_t *body)
{
    char path[64];
    int bytes = 0;
    uint64_t depth = dt_random_between (&self->random, 1, 3);
    // Where something is counted, much of it is to be moved and removed.
    const uint64_t names = self->options.quotas ? 3 : self->options.names;
    if (self->options.mounts && s_chance (self, 250000)) {
        s_write_mounted (self, body);
        return;
    }
    for (uint64_t i = 0; i < depth; i++) {
        bytes += snprintf (path + bytes, sizeof path - (size_t) bytes, "%sn%u", i ? "." : "",
                           (unsigned) dt_random_below (&self->random, names));
    }
    msgpack_write_bin (body, path, (uint32_t) bytes);
}

// Every value is written once in a run.
static void s_write_value (sim_clients_t *self, dt_buffer_t *body)
{
    uint32_t bytes = (uint32_t) dt_random_between (&self->random, 8, self->options.value_max);
    uint8_t *value = dt_malloc (bytes);
    memset (value, (int) ('a' + self->next_value % 26), bytes);
    self->next_value++;
    memcpy (value, &self->next_value, sizeof self->next_value);
    msgpack_write_bin (body, value, bytes);
    free (value);
}

static uint32_t s_write_flags (sim_clients_t *self, uint32_t possible)
{
    return (uint32_t) dt_random_next (&self->random) & possible;
}

static void s_make_batch (sim_clients_t *self, dt_buffer_t *body, uint32_t operation)
{
    uint32_t items = (uint32_t) dt_random_between (&self->random, 0, 6);
    msgpack_write_array (body, 2);
    msgpack_write_array (body, items);
    for (uint32_t i = 0; i < items; i++) {
        if (operation == PROTOCOL_BATCH_PUT) {
            msgpack_write_array (body, 2);
            s_write_path (self, body);
            s_write_value (self, body);
        } else {
            s_write_path (self, body);
        }
    }
    uint32_t flags =
        PROTOCOL_FLAG_META | PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_ATOMIC;
    msgpack_write_uint (body, operation == PROTOCOL_BATCH_GET
                                  ? s_write_flags (self, PROTOCOL_FLAG_META)
                                  : s_write_flags (self, flags));
}

static void s_make_cas (sim_clients_t *self, dt_buffer_t *body)
{
    uint64_t condition = dt_random_below (&self->random, 3);
    msgpack_write_array (body, 4);
    s_write_path (self, body);
    msgpack_write_uint (body, condition);
    if (condition == DTKV_CONDITION_VALUE) {
        msgpack_write_nil (body);
    } else {
        msgpack_write_uint (body, dt_random_below (&self->random, 4));
    }
    if (s_chance (self, 200000)) {
        msgpack_write_nil (body);
    } else {
        s_write_value (self, body);
    }
}

static void s_make_temporary (sim_clients_t *self, dt_buffer_t *body, uint32_t operation)
{
    uint32_t flags =
        PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_META | PROTOCOL_FLAG_OWNED | PROTOCOL_FLAG_CONVERT;
    // Only some runs have takeovers, because they leave fewer keys without an owner.
    flags |= self->options.seed % 16 == 0 ? PROTOCOL_FLAG_TAKE_OVER : 0;
    uint64_t ttl_ms = dt_random_between (&self->random, 0, s_chance (self, 500000) ? 500 : 20000);
    bool put = operation == PROTOCOL_PUT_TEMP;
    msgpack_write_array (body, operation == PROTOCOL_UPDATE_TTL ? 2 : put ? 4 : 3);
    s_write_path (self, body);
    if (put) {
        s_write_value (self, body);
    }
    msgpack_write_uint (body, ttl_ms);
    if (operation != PROTOCOL_UPDATE_TTL) {
        msgpack_write_uint (body, s_write_flags (self, flags));
    }
}

// There are few locks, so that clients meet at them.
static void s_write_lock (dt_buffer_t *body, uint64_t number)
{
    char path[16];
    int bytes = snprintf (path, sizeof path, "lock-%u", (unsigned) number);
    msgpack_write_bin (body, path, (uint32_t) bytes);
}

// Of a grant seen in an answer, mostly.
static void s_write_token (sim_clients_t *self, dt_buffer_t *body)
{
    uint64_t back = s_chance (self, 200000) ? dt_random_below (&self->random, 20) : 0;
    msgpack_write_uint (body, self->token > back ? self->token - back : 0);
}

static void s_make_lock (sim_clients_t *self, dt_buffer_t *body, uint32_t operation)
{
    // The last one is a semaphore.
    static const uint8_t modes[] = {DTKV_LOCK_EXCLUSIVE, DTKV_LOCK_SHARED};
    uint64_t number = dt_random_below (&self->random, 3);
    bool unlock = operation == PROTOCOL_UNLOCK;
    msgpack_write_array (body, operation == PROTOCOL_LOCK ? 6 : unlock ? 3 : 2);
    s_write_lock (body, number);
    if (operation != PROTOCOL_LOCK) {
        s_write_token (self, body);
        if (unlock) {
            msgpack_write_uint (body, s_chance (self, 200000) ? PROTOCOL_FLAG_FORCE : 0);
        }
        return;
    }
    bool semaphore = number == 2;
    msgpack_write_uint (body, semaphore ? DTKV_LOCK_SEMAPHORE
                                        : modes[dt_random_below (&self->random, 2)]);
    msgpack_write_uint (body, dt_random_between (&self->random, 0, 3000));
    msgpack_write_uint (body, dt_random_between (&self->random, 0, 3000));
    msgpack_write_nil (body);
    msgpack_write_uint (body, semaphore ? 2 : 0); // permits
}

static void s_make_guarded (sim_clients_t *self, dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    msgpack_write_array (body, 1);
    msgpack_write_array (body, 2);
    s_write_lock (body, dt_random_below (&self->random, 3));
    s_write_token (self, body);
    msgpack_write_uint (body, PROTOCOL_PUT);
    msgpack_write_array (body, 3);
    s_write_path (self, body);
    s_write_value (self, body);
    msgpack_write_uint (body, s_write_flags (self, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_KEEP_TTL));
}

static void s_make_increment (sim_clients_t *self, dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    if (s_chance (self, 500000)) {
        msgpack_write_bin (body, "counter", 7);
    } else {
        s_write_path (self, body);
    }
    msgpack_write_int (body, (int64_t) dt_random_below (&self->random, 9) - 4);
    msgpack_write_uint (body, s_write_flags (self, PROTOCOL_FLAG_PARENTS));
}

// One condition, and two writes of which the second may fail and take the first back.
static void s_make_transaction (sim_clients_t *self, dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    msgpack_write_array (body, 1);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, dt_random_below (&self->random, 2)); // exists, absent
    s_write_path (self, body);
    msgpack_write_array (body, 2);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, PROTOCOL_PUT);
    msgpack_write_array (body, 3);
    s_write_path (self, body);
    s_write_value (self, body);
    msgpack_write_uint (body, s_write_flags (self, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_PREVIOUS));
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, PROTOCOL_REMOVE);
    msgpack_write_array (body, 2);
    s_write_path (self, body);
    msgpack_write_uint (body, s_write_flags (self, PROTOCOL_FLAG_RECURSIVE));
    msgpack_write_array (body, 1);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, PROTOCOL_GET);
    msgpack_write_array (body, 1);
    s_write_path (self, body);
}

static void s_make_mount (sim_clients_t *self, dt_buffer_t *body, uint32_t operation)
{
    bool mount = operation == PROTOCOL_MOUNT;
    msgpack_write_array (body, mount ? 3 : 1);
    s_write_mounted (self, body);
    if (mount) {
        msgpack_write_uint (body, dt_random_between (&self->random, 101, 102));
        msgpack_write_uint (body,
                            s_write_flags (self, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_RECURSIVE));
    }
}

// Set or remove one.
static void s_make_quota (sim_clients_t *self, dt_buffer_t *body, uint32_t operation)
{
    static const char *const names[] = {"/", "n0", "n1", "n0/n1"};
    protocol_quota_t quota = {
        .disk_max = PROTOCOL_QUOTA_NONE,
        .keys_max = dt_random_between (&self->random, 3, 40),
        .bytes_max = dt_random_between (&self->random, 0, 20 * (uint64_t) self->options.value_max),
        .warn_percent = PROTOCOL_QUOTA_WARN,
    };
    char path[32];
    dt_buffer_t value = {0};
    int bytes =
        snprintf (path, sizeof path, "@quota.%s", names[dt_random_below (&self->random, 4)]);
    protocol_quota_write (&quota, &value);
    msgpack_write_array (body, operation == PROTOCOL_PUT ? 3 : 1);
    msgpack_write_bin (body, path, (uint32_t) bytes);
    if (operation == PROTOCOL_PUT) {
        msgpack_write_bin (body, value.data, (uint32_t) value.bytes);
        msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
    }
    dt_buffer_deinit (&value);
}

static void s_make_store_body (sim_clients_t *self, dt_buffer_t *body, uint32_t operation)
{
    if (self->options.quotas && (operation == PROTOCOL_PUT || operation == PROTOCOL_REMOVE) &&
        s_chance (self, 100000)) {
        s_make_quota (self, body, operation);
        return;
    }
    switch (operation) {
    case PROTOCOL_PUT:
        msgpack_write_array (body, 3);
        s_write_path (self, body);
        s_write_value (self, body);
        msgpack_write_uint (body,
                            s_write_flags (self, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_PREVIOUS |
                                                     PROTOCOL_FLAG_META) |
                                (s_chance (self, 100000) ? PROTOCOL_FLAG_SEQUENTIAL : 0));
        break;
    case PROTOCOL_BATCH_GET:
    case PROTOCOL_BATCH_PUT:
    case PROTOCOL_BATCH_REMOVE:
        s_make_batch (self, body, operation);
        break;
    case PROTOCOL_COMPARE_AND_SET:
        s_make_cas (self, body);
        break;
    case PROTOCOL_PUT_TEMP:
    case PROTOCOL_MKDIR_TEMP:
    case PROTOCOL_UPDATE_TTL:
        s_make_temporary (self, body, operation);
        break;
    case PROTOCOL_LOCK:
    case PROTOCOL_UNLOCK:
    case PROTOCOL_LOCK_RENEW:
        s_make_lock (self, body, operation);
        break;
    case PROTOCOL_GUARDED:
        s_make_guarded (self, body);
        break;
    case PROTOCOL_TRANSACTION:
        s_make_transaction (self, body);
        break;
    case PROTOCOL_MOVE:
        msgpack_write_array (body, 3);
        s_write_path (self, body);
        s_write_path (self, body);
        msgpack_write_uint (body, s_write_flags (self, PROTOCOL_FLAG_PARENTS));
        break;
    case PROTOCOL_INCREMENT:
        s_make_increment (self, body);
        break;
    case PROTOCOL_MOUNT:
    case PROTOCOL_UNMOUNT:
        s_make_mount (self, body, operation);
        break;
    default: // get, remove, mkdir, list
        msgpack_write_array (body, 2);
        s_write_path (self, body);
        msgpack_write_uint (body,
                            s_write_flags (self, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_RECURSIVE |
                                                     PROTOCOL_FLAG_META));
    }
}

static uint32_t s_draw_operation (sim_clients_t *self, const s_client_t *client)
{
    static const uint16_t operations[] = {
        PROTOCOL_PUT,          PROTOCOL_PUT,
        PROTOCOL_PUT,          PROTOCOL_PUT,
        PROTOCOL_GET,          PROTOCOL_GET,
        PROTOCOL_REMOVE,       PROTOCOL_MKDIR,
        PROTOCOL_LIST,         PROTOCOL_BATCH_GET,
        PROTOCOL_BATCH_PUT,    PROTOCOL_BATCH_PUT,
        PROTOCOL_BATCH_REMOVE, PROTOCOL_COMPARE_AND_SET,
        PROTOCOL_PUT_TEMP,     PROTOCOL_PUT_TEMP,
        PROTOCOL_MKDIR_TEMP,   PROTOCOL_UPDATE_TTL,
        PROTOCOL_LOCK,         PROTOCOL_LOCK,
        PROTOCOL_UNLOCK,       PROTOCOL_LOCK_RENEW,
        PROTOCOL_GUARDED,      PROTOCOL_TRANSACTION,
        PROTOCOL_MOVE,         PROTOCOL_INCREMENT,
    };
    if (s_chance (self, self->options.snapshot_ppm)) {
        return PROTOCOL_SNAPSHOT_TAKE;
    }
    if (!client->session && s_chance (self, self->options.session_ppm)) {
        return PROTOCOL_SESSION_OPEN;
    }
    if (client->session && s_chance (self, 20000)) {
        return s_chance (self, 300000) ? PROTOCOL_SESSION_CLOSE : PROTOCOL_SESSION_KEEPALIVE;
    }
    if (self->options.quotas && s_chance (self, 100000)) {
        return PROTOCOL_MOVE; // takes what is counted along
    }
    if (self->options.mounts && s_chance (self, 50000)) {
        return s_chance (self, 600000) ? PROTOCOL_MOUNT : PROTOCOL_UNMOUNT;
    }
    return operations[dt_random_below (&self->random, sizeof operations / sizeof *operations)];
}

static uint64_t s_lowest_seq (const s_client_t *client)
{
    uint64_t lowest = client->next_seq;
    for (int i = 0; i < WINDOW_MAX; i++) {
        const s_slot_t *slot = &client->slots[i];
        if (slot->used && slot->request.session_id == client->session &&
            slot->request.session_seq && slot->request.session_seq < lowest) {
            lowest = slot->request.session_seq;
        }
    }
    return lowest;
}

static void s_make (sim_clients_t *self, s_client_t *client, s_slot_t *slot)
{
    uint32_t operation = s_draw_operation (self, client);
    dt_buffer_clear (&slot->body);
    slot->request = (protocol_request_t){.operation = operation};
    switch (operation) {
    case PROTOCOL_SNAPSHOT_TAKE:
        break;
    case PROTOCOL_SESSION_OPEN:
        protocol_number_write (&slot->body, dt_random_between (&self->random, 1000, 60000));
        break;
    case PROTOCOL_SESSION_CLOSE:
    case PROTOCOL_SESSION_KEEPALIVE:
        protocol_number_write (&slot->body, client->session);
        break;
    default:
        s_make_store_body (self, &slot->body, operation);
        if (dtkv_operation_writes ((uint16_t) operation, slot->body.data, slot->body.bytes) &&
            client->session && s_chance (self, self->options.session_ppm)) {
            slot->request.session_id = client->session;
            bool once = !s_chance (self, 300000); // or each time it arrives
            slot->request.session_seq = once ? client->next_seq++ : 0;
        } else if (s_chance (self, 300000)) {
            slot->request.read_mode = PROTOCOL_READ_INDEX;
        }
    }
    slot->request.body = (msgpack_slice_t){slot->body.data, slot->body.bytes};
    slot->acknowledged = sim_check_acknowledged (self->options.check);
    slot->used = true;
}

// --- sending -------------------------------------------------------------------------------------

static void s_send_garbage (sim_clients_t *self, uint32_t number, sim_port_t *port)
{
    // Half of a frame, or the whole with one byte changed to what msgpack does not know.
    size_t bytes = dt_random_below (&self->random, self->frame.bytes);
    sim_port_push (port, number + 100, self->frame.data, bytes);
    uint8_t noise[3] = {0xc1, (uint8_t) dt_random_next (&self->random), 0xff};
    sim_port_push (port, number + 100, noise, sizeof noise);
    self->counters.garbage++;
}

static void s_send (sim_clients_t *self, s_client_t *client, s_slot_t *slot, int64_t now_ns,
                    sim_port_t *port)
{
    uint32_t number = self->options.first_number + (uint32_t) (client - self->clients);
    slot->deadline_ns = now_ns + ANSWER_WITHIN_NS;
    slot->request.id = ++self->next_id;
    slot->request.group = self->options.group;
    slot->request.timeout_ms = 200;
    if (slot->request.session_seq) {
        slot->request.session_ack = s_lowest_seq (client);
    }
    sim_check_sent (self->options.check, &slot->request);
    dt_buffer_clear (&self->frame);
    protocol_header_write (&self->frame, number + 1, 0, 0);
    protocol_request_write (&self->frame, &slot->request);
    sim_port_push (port, number, self->frame.data, self->frame.bytes);
    self->counters.sent++;
    if (s_chance (self, self->options.duplicate_ppm)) {
        sim_port_push (port, number, self->frame.data, self->frame.bytes);
        self->counters.duplicated++;
    }
    // What a broken frame holds before its break is carried out, so it must not be new.
    if (s_chance (self, self->options.garbage_ppm)) {
        s_send_garbage (self, number, port);
    }
}

// The answer did not come: a session's write is sent again, all else is given up.
static void s_on_silence (sim_clients_t *self, s_client_t *client, s_slot_t *slot, int64_t now_ns,
                          sim_port_t *port)
{
    if (!slot->request.session_seq) {
        slot->used = false;
        self->counters.given_up++;
    } else if (port) {
        self->counters.retried++;
        s_send (self, client, slot, now_ns, port);
    }
}

// Whom a client asks: another node by chance if its own is down or silent.
static sim_port_t *s_port (sim_clients_t *self, s_client_t *client, sim_port_t *const *ports,
                           uint32_t count, bool silent)
{
    if (count > 1 && (silent || client->node >= count || !ports[client->node])) {
        client->node = (uint32_t) dt_random_below (&self->random, count);
    }
    return ports[client->node];
}

static void s_act (sim_clients_t *self, s_client_t *client, int64_t now_ns,
                   sim_port_t *const *ports, uint32_t ports_count)
{
    s_slot_t *unused = NULL;
    sim_port_t *port = s_port (self, client, ports, ports_count, false);
    for (uint32_t i = 0; i < self->options.window; i++) {
        s_slot_t *slot = &client->slots[i];
        if (slot->used && slot->deadline_ns <= now_ns) {
            port = s_port (self, client, ports, ports_count, slot->deadline_ns != ASK_AGAIN);
            s_on_silence (self, client, slot, now_ns, port);
        }
        unused = slot->used ? unused : slot;
    }
    if (unused && port && !self->finishing) {
        s_make (self, client, unused);
        s_send (self, client, unused, now_ns, port);
    }
    int64_t pause = (int64_t) dt_random_below (&self->random, (uint64_t) self->options.pause_ns);
    client->next_ns = now_ns + 1000 + (port ? pause : 50000000);
}

int64_t sim_clients_next_ns (const sim_clients_t *self)
{
    int64_t next = INT64_MAX;
    for (uint32_t i = 0; i < self->options.count; i++) {
        next = self->clients[i].next_ns < next ? self->clients[i].next_ns : next;
    }
    return next;
}

void sim_clients_act (sim_clients_t *self, int64_t now_ns, sim_port_t *const *ports,
                      uint32_t ports_count)
{
    for (uint32_t i = 0; i < self->options.count; i++) {
        if (self->clients[i].next_ns <= now_ns) {
            s_act (self, &self->clients[i], now_ns, ports, ports_count);
        }
    }
}

// --- replies -------------------------------------------------------------------------------------

static void s_note_token (sim_clients_t *self, const s_slot_t *slot, const protocol_reply_t *reply)
{
    if (slot->request.operation == PROTOCOL_LOCK &&
        (reply->code == DTKV_SUCCESS || reply->code == DTKV_LOCK_BY_SELF)) {
        self->token = sim_wire_number (reply);
    }
}

static void s_on_session_reply (s_client_t *client, const s_slot_t *slot,
                                const protocol_reply_t *reply)
{
    if (slot->request.operation == PROTOCOL_SESSION_OPEN && reply->code == 0) {
        client->session = sim_wire_number (reply);
        client->next_seq = 1;
    } else if (slot->request.operation == PROTOCOL_SESSION_CLOSE ||
               (reply->code == 31 && slot->request.session_id == client->session)) {
        client->session = 0;
    }
}

// A node that does not lead says who does, and one without the group says who has it.
static void s_on_refusal (s_client_t *client, s_slot_t *slot, const protocol_reply_t *reply)
{
    if (reply->code == -DT_ERR_NOT_LEADER || reply->code == -DT_ERR_UNKNOWN_GROUP) {
        client->node = (uint32_t) reply->leader_node_id - 1; // nobody: one by chance
        slot->deadline_ns = ASK_AGAIN;
    }
}

static void s_on_reply (sim_clients_t *self, s_client_t *client, const protocol_reply_t *reply)
{
    for (uint32_t i = 0; i < self->options.window; i++) {
        s_slot_t *slot = &client->slots[i];
        if (!slot->used || slot->request.id != reply->id) {
            continue;
        }
        sim_check_reply (self->options.check, &slot->request, reply, slot->acknowledged);
        if (!self->finishing && s_chance (self, self->options.lost_ppm)) {
            self->counters.lost++;
            return;
        }
        if (reply->code >= 64) {
            self->counters.refused++;
            self->counters.disk_failed += reply->code == 74;
            self->counters.denied += reply->code == -DT_ERR_DENIED;
            s_on_refusal (client, slot, reply);
            if (slot->request.session_seq && reply->code != -DT_ERR_DENIED) {
                return; // sent again when its time is over
            }
        }
        self->counters.answered++;
        slot->used = false;
        if (reply->code < 64) {
            s_on_session_reply (client, slot, reply);
            s_note_token (self, slot, reply);
        }
        return;
    }
}

void sim_clients_take (sim_clients_t *self, uint32_t client, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    protocol_reply_t reply;
    int rc;
    while ((rc = protocol_reply_next (&cursor, &reply)) == 1) {
        if (client - self->options.first_number < self->options.count) {
            s_on_reply (self, &self->clients[client - self->options.first_number], &reply);
        }
    }
    if (rc != 0) {
        sim_check_fail (self->options.check, "a frame of replies is malformed");
    }
}

void sim_clients_finish (sim_clients_t *self)
{
    self->finishing = true;
}

uint32_t sim_clients_outstanding (const sim_clients_t *self)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->options.count; i++) {
        for (uint32_t k = 0; k < self->options.window; k++) {
            count += self->clients[i].slots[k].used;
        }
    }
    return count;
}

const sim_clients_counters_t *sim_clients_counters (const sim_clients_t *self)
{
    return &self->counters;
}

sim_clients_t *sim_clients_new (const sim_clients_options_t *options)
{
    sim_clients_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    dt_random_init_stream (&self->random, options->seed, "workload");
    return self;
}

void sim_clients_destroy (sim_clients_t **self_p)
{
    sim_clients_t *self = *self_p;
    *self_p = NULL;
    for (int i = 0; i < CLIENTS_MAX; i++) {
        for (int k = 0; k < WINDOW_MAX; k++) {
            dt_buffer_deinit (&self->clients[i].slots[k].body);
        }
    }
    dt_buffer_deinit (&self->frame);
    free (self);
}
