// batch_put, batch_remove: items in order, each with its own code, or all or nothing.

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { FORESEEN_ITEMS = 16 };

typedef int (s_item_fn) (dtkv_context_t *self, dtkv_request_t *request);

static int s_put_item (dtkv_context_t *self, dtkv_request_t *request)
{
    dtkv_path_t path = {0};
    msgpack_slice_t value = {0};
    int code = dtkv_request_item (request, &path, &value, self->limits);
    return code ? dtkv_reply_nil (self, code) : dtkv_put_value (self, &path, value, request->flags);
}

static int s_remove_item (dtkv_context_t *self, dtkv_request_t *request)
{
    dtkv_path_t path = {0};
    int code = dtkv_request_item (request, &path, NULL, self->limits);
    return code ? dtkv_reply_nil (self, code) : dtkv_remove_node (self, &path, request->flags);
}

static bool s_failed (int code)
{
    return code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE;
}

// An item of a promised part is refused if the trial has refused it, even if it would succeed by now.
static int s_run_in_part (dtkv_context_t *self, dtkv_request_t *request, s_item_fn *run_item)
{
    dtkv_part_t *part = self->part;
    const uint64_t number = ++part->items;
    msgpack_cursor_t next = part->next;
    if (msgpack_cursor_uint (&next) == number) {
        const int code = (int) msgpack_cursor_uint_max (&next, DTKV_RESULT_COUNT - 1);
        part->next = next;
        msgpack_cursor_skip (&request->items, DTKV_INNER_DEPTH);
        return dtkv_reply_nil (self, code);
    }
    const int code = run_item (self, request);
    if (part->is_trial && s_failed (code)) {
        msgpack_write_uint (&part->refusals, number);
        msgpack_write_uint (&part->refusals, (uint64_t) code);
        part->is_over_quota |= code == DTKV_OVER_QUOTA;
    }
    return code;
}

// Fetch the places of the next few items in the hash table together, so that the processor does not
// wait for them one after the other.
static void s_foresee (const dtkv_context_t *self, dtkv_request_t items)
{
    uint32_t hashes[FORESEEN_ITEMS];
    for (size_t i = 0; i < FORESEEN_ITEMS; i++) {
        dtkv_path_t path = {0};
        msgpack_slice_t value;
        if (dtkv_request_item (&items, &path, &value, self->limits)) {
            return;
        }
        hashes[i] = dtkv_tree_hash (self->tree, path.data, path.bytes);
    }
    dtkv_table_prefetch_many (&self->tree->table, hashes, FORESEEN_ITEMS);
}

// Carry out items up to the end, or up to the first failure if `stop` or if it needs new figures about
// a quota. Returns that failure's code and sets *failed to its number.
static int s_run (dtkv_context_t *self, const dtkv_request_t *request, s_item_fn *run_item,
                  bool stop, uint32_t *failed)
{
    dtkv_request_t items = *request;
    msgpack_write_array (self->body, request->item_count);
    for (uint32_t i = 0; i < request->item_count; i++) {
        if (i % FORESEEN_ITEMS == 0 && request->item_count - i >= FORESEEN_ITEMS) {
            s_foresee (self, items);
        }
        msgpack_write_array (self->body, 2);
        // The code comes before the node but is known after it: one byte, for all codes are below
        // 128.
        size_t place = self->body->bytes;
        msgpack_write_uint (self->body, 0);
        const size_t bytes_left = msgpack_cursor_left (&items.items);
        int code = self->part ? s_run_in_part (self, &items, run_item) : run_item (self, &items);
        raft_pacer_charge (self->tree->pacer,
                           dtkv_cost_of_item (bytes_left - msgpack_cursor_left (&items.items)));
        dt_assert (code >= 0 && code < DTKV_RESULT_COUNT);
        self->body->data[place] = (uint8_t) code;
        if (stop ? s_failed (code) : code == DTKV_OVER_QUOTA && self->needs_figures && *self->needs_figures) {
            *failed = i;
            return code;
        }
    }
    return DTKV_SUCCESS;
}

void dtkv_reply_aborted (dtkv_context_t *self, uint32_t count, uint32_t failed, int code)
{
    msgpack_write_array (self->body, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_array (self->body, 2);
        msgpack_write_uint (self->body, (uint64_t) (i == failed ? code : DTKV_BATCH_ABORTED));
        msgpack_write_nil (self->body);
    }
}

static int s_batch (dtkv_context_t *self, const dtkv_request_t *request, s_item_fn *run_item)
{
    uint32_t failed = 0;
    dtkv_bound_reply (self);
    const bool is_atomic = request->flags & PROTOCOL_FLAG_ATOMIC;
    if (!is_atomic && !(self->needs_figures && request->has_values)) {
        return s_run (self, request, run_item, false, &failed);
    }
    size_t start = self->body->bytes;
    if (self->tree->undo) {
        // Inside a transaction, which takes everything back if this fails.
        const int code = s_run (self, request, run_item, is_atomic, &failed);
        if (code != DTKV_SUCCESS && self->part) { // The batch may be the whole part.
            self->part->failed_item = failed;
            self->body->bytes = start;
            dtkv_reply_aborted (self, request->item_count, failed, code);
        }
        return code;
    }
    dtkv_undo_t undo = {0};
    self->tree->undo = &undo;
    int code = s_run (self, request, run_item, is_atomic, &failed);
    self->tree->undo = NULL;
    if (code == DTKV_SUCCESS) {
        dtkv_undo_commit (&undo);
        return code;
    }
    dtkv_undo_rollback (&undo, self->tree);
    self->body->bytes = start;
    dtkv_reply_aborted (self, request->item_count, failed, code);
    return code;
}

static void s_decode_put (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->has_values = true;
    dtkv_decode_batch (request, decoder);
}

int dtkv_batch_put (dtkv_context_t *self, const dtkv_request_t *request)
{
    return s_batch (self, request, s_put_item);
}

int dtkv_batch_remove (dtkv_context_t *self, const dtkv_request_t *request)
{
    return s_batch (self, request, s_remove_item);
}

DTKV_WRITE (batch_put, 1, s_decode_put,
            .traits = DTKV_MAKES_PARENTS | DTKV_EDITS_RULES);
DTKV_WRITE (batch_remove, 1, dtkv_decode_batch,
            .traits = DTKV_RECURSES | DTKV_EDITS_RULES | DTKV_UPROOTS);
