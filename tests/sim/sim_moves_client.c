// What clients do with the registers and the counter of a subtree.
//
// Every other register is the only key in a directory tree of its own, which is removed as a whole.
// A value is a number that is written once, repeated until the value has its size.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "tests/sim/sim_moves_internal.h"

void sim_moves_unexpected (sim_moves_t *self, const sim_moves_client_t *client,
                           const protocol_reply_t *reply)
{
    const sim_moves_call_t *call = &client->call;
    sim_fail (self, "group %u answers %s of client %u in '%s' with code %u %.*s", call->group,
              protocol_operation_name (call->operation), client->number,
              call->tree ? call->tree->path : "", reply->code, (int) reply->message.bytes,
              reply->message.data ? (const char *) reply->message.data : "");
}

// --- registers -----------------------------------------------------------------------------------

static void s_write_path (dt_buffer_t *body, const sim_moves_call_t *call)
{
    char path[SIM_MOVES_PATH_BYTES];
    bool is_deep = call->key % 2 == 1 && call->operation != PROTOCOL_REMOVE;
    snprintf (path, sizeof path, "%s.r%u%s", call->tree->path, call->key,
              is_deep ? ".in.side" : "");
    msgpack_write_text (body, path);
}

static uint64_t s_read_value (sim_moves_t *self, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    msgpack_cursor_uint (&cursor);
    msgpack_slice_t bytes = msgpack_cursor_bytes (&cursor);
    uint64_t value = 0;
    if (bytes.bytes < sizeof value ||
        memcmp (bytes.data, bytes.data + sizeof value, bytes.bytes - sizeof value) != 0) {
        sim_fail (self, "a register has a value that nobody has written");
    } else {
        memcpy (&value, bytes.data, sizeof value);
    }
    return value;
}

static lin_outcome_t s_outcome (lin_kind_t kind, uint32_t code)
{
    switch (code) {
    case DTKV_SUCCESS:
        return kind == LIN_PUT ? LIN_NEW : LIN_OK;
    case DTKV_SUCCESS_OVERWRITE:
        return kind == LIN_PUT ? LIN_OVER : LIN_NONE;
    case DTKV_NOT_FOUND:
        return kind == LIN_GET ? LIN_OK : kind == LIN_REMOVE ? LIN_ABSENT : LIN_NONE;
    default:
        return LIN_NONE;
    }
}

static void s_on_register (sim_moves_t *self, sim_moves_client_t *client,
                           const protocol_reply_t *reply)
{
    const sim_moves_call_t *call = &client->call;
    lin_kind_t write = call->operation == PROTOCOL_PUT ? LIN_PUT : LIN_REMOVE;
    lin_kind_t kind = call->operation == PROTOCOL_GET ? LIN_GET : write;
    lin_item_t item = {call->key, call->value};
    lin_op_t op = {
        .client = client->number,
        .kind = kind,
        .mode = kind == LIN_GET ? LIN_LINEARIZABLE : LIN_NO_MODE,
        .items = 1,
        .outcome = reply ? s_outcome (kind, reply->code) : LIN_UNKNOWN,
        .call = (uint64_t) call->began_ns,
        .ret = reply ? (uint64_t) sim_cluster_now_ns (self->cluster) : LIN_NEVER,
        .index = reply ? reply->index : 0,
    };
    if (reply && op.outcome == LIN_NONE) {
        sim_moves_unexpected (self, client, reply);
        return;
    }
    if (reply && kind == LIN_GET && reply->code == DTKV_SUCCESS) {
        item.value = s_read_value (self, reply);
    } else if (reply && reply->code != DTKV_NOT_FOUND) {
        dt_buffer_append (&call->tree->changes, &reply->index, sizeof reply->index);
    }
    const char *why;
    int rc = lin_history_add (&call->tree->history, &op, &item, &why);
    dt_assert (rc == 0);
}

static dt_buffer_t *s_call_register (sim_moves_t *self, sim_moves_client_t *client,
                                     sim_moves_call_t call, uint32_t words)
{
    call.done = s_on_register;
    dt_buffer_t *body = sim_moves_call (self, client, call, words);
    s_write_path (body, &call);
    return body;
}

void sim_moves_put (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree,
                    uint32_t key)
{
    uint64_t number = ++self->serial;
    size_t bytes =
        key < SIM_MOVES_REGISTERS_SMALL
            ? sizeof number
            : dt_random_between (&self->random, self->large_bytes / 2, self->large_bytes);
    dt_buffer_t value = {0};
    while (value.bytes < bytes) {
        dt_buffer_append (&value, &number, sizeof number);
    }
    sim_moves_call_t call = {.operation = PROTOCOL_PUT, .tree = tree, .key = key, .value = number};
    dt_buffer_t *body = s_call_register (self, client, call, 3);
    msgpack_write_bin (body, value.data, (uint32_t) value.bytes);
    msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
    dt_buffer_deinit (&value);
}

void sim_moves_get (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree,
                    uint32_t key)
{
    s_call_register (self, client,
                     (sim_moves_call_t){.operation = PROTOCOL_GET, .tree = tree, .key = key}, 1);
}

static void s_remove (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree,
                      uint32_t key)
{
    sim_moves_call_t call = {.operation = PROTOCOL_REMOVE, .tree = tree, .key = key};
    msgpack_write_uint (s_call_register (self, client, call, 2), PROTOCOL_FLAG_RECURSIVE);
}

// --- the counter ---------------------------------------------------------------------------------

static void s_on_increment (sim_moves_t *self, sim_moves_client_t *client,
                            const protocol_reply_t *reply)
{
    sim_moves_tree_t *tree = client->call.tree;
    if (!reply) {
        return;
    }
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    uint64_t count = msgpack_cursor_uint (&cursor);
    tree->count = count > tree->count ? count : tree->count;
    tree->increments_done++;
    dt_buffer_append (&tree->changes, &reply->index, sizeof reply->index);
    if (cursor.rc != 0) {
        sim_moves_unexpected (self, client, reply);
    } else if (count <= client->call.floor || tree->count < tree->increments_done) {
        sim_fail (self, "an increment in %s was lost: group %u counts %" PRIu64 " again",
                  tree->path, client->call.group, count);
    } else if (count > tree->increments) {
        sim_fail (self, "an increment in %s happened twice: %" PRIu64 " count as %" PRIu64,
                  tree->path, tree->increments, count);
    }
}

void sim_moves_increment (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree)
{
    char path[SIM_MOVES_PATH_BYTES];
    sim_moves_call_t call = {.operation = PROTOCOL_INCREMENT,
                             .tree = tree,
                             .done = s_on_increment,
                             .floor = tree->count};
    dt_buffer_t *body = sim_moves_call (self, client, call, 3);
    msgpack_write_text (body, sim_moves_path (tree, "count", path));
    msgpack_write_uint (body, 1);
    msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
    tree->increments++;
}

// --- what to do next -----------------------------------------------------------------------------

// Half of the calls go to the subtree that the operator has chosen last.
static sim_moves_tree_t *s_choose_tree (sim_moves_t *self)
{
    const sim_moves_tree_t *moving = self->moves[self->moves_count].tree;
    return moving && sim_moves_chance (self, 2)
               ? &self->trees[moving - self->trees]
               : &self->trees[dt_random_below (&self->random, SIM_MOVES_TREES)];
}

void sim_moves_client_work (sim_moves_t *self, sim_moves_client_t *client)
{
    if (sim_moves_chance (self, 200)) {
        sim_moves_restart_client (self, client);
    }
    sim_moves_tree_t *tree = s_choose_tree (self);
    uint32_t keys = sim_moves_chance (self, 10) ? SIM_MOVES_REGISTERS : SIM_MOVES_REGISTERS_SMALL;
    uint32_t key = (uint32_t) dt_random_below (&self->random, keys);
    uint64_t choice = dt_random_below (&self->random, 10);
    if (choice < 2) {
        sim_moves_put (self, client, tree, key);
    } else if (choice < 4) {
        sim_moves_get (self, client, tree, key);
    } else if (choice < 5) {
        s_remove (self, client, tree, key);
    } else if (choice < 7) {
        sim_moves_increment (self, client, tree);
    } else {
        sim_moves_claim_work (self, client, tree);
    }
}
