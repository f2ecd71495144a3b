#include "tests/dtkv/kv_model_txn.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_path.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static bool s_permitted (uint64_t operation)
{
    static const uint16_t list[] = {5,
                                    6,
                                    70,
                                    71,
                                    72,
                                    73,
                                    74,
                                    75,
                                    76,
                                    80,
                                    81,
                                    82,
                                    87,
                                    88,
                                    PROTOCOL_RANGE_LIST,
                                    PROTOCOL_RANGE_REMOVE,
                                    PROTOCOL_PUT_ATTACHED};
    for (size_t i = 0; i < sizeof list / sizeof list[0]; i++) {
        if (list[i] == operation) {
            return true;
        }
    }
    return false;
}

static bool s_name_or_nil (const kv_object_t *object)
{
    return object->kind == MSGPACK_KIND_NIL || object->kind == MSGPACK_KIND_BYTES;
}

// [ what, relation, wanted ], of a range with its ends behind it
static bool s_comparison_well_formed (const kv_object_t *operand, bool range)
{
    const kv_object_t *items = operand->items;
    return operand->kind == MSGPACK_KIND_ARRAY && operand->count >= (range ? 5 : 3) &&
           items[0].kind == MSGPACK_KIND_UINT && items[0].number < 5 &&
           items[1].kind == MSGPACK_KIND_UINT && items[1].number < 4 &&
           items[2].kind == (items[0].number == 3 ? MSGPACK_KIND_BYTES : MSGPACK_KIND_UINT) &&
           (!range || (s_name_or_nil (&items[3]) && s_name_or_nil (&items[4])));
}

static bool s_condition_well_formed (const kv_object_t *condition)
{
    const kv_object_t *items = condition->items;
    if (condition->kind != MSGPACK_KIND_ARRAY || condition->count < 2 ||
        items[0].kind != MSGPACK_KIND_UINT || items[0].number > 9 ||
        items[1].kind != MSGPACK_KIND_BYTES) {
        return false;
    }
    if (items[0].number < 2) {
        return true;
    }
    if (condition->count < 3 || items[0].number > 7) {
        return condition->count > 2 && s_comparison_well_formed (&items[2], items[0].number == 9);
    }
    return items[2].kind == (items[0].number == 4 ? MSGPACK_KIND_BYTES : MSGPACK_KIND_UINT);
}

static bool s_batch (uint64_t operation)
{
    return operation >= PROTOCOL_BATCH_GET && operation <= PROTOCOL_BATCH_REMOVE;
}

static const kv_object_t *s_else (const kv_object_t *body)
{
    return body->count > 2 && body->items[2].kind != MSGPACK_KIND_NIL ? &body->items[2] : NULL;
}

// What a transaction and all in it amount to.
typedef struct {
    uint64_t items;
    int code; // of the first wrong path of a condition
} s_sum_t;

static bool s_body (const kv_model_t *model, const kv_object_t *body, unsigned nested,
                    s_sum_t *sum);

// A branch's items, batches counted by theirs. False: not well-formed.
static bool s_branch (const kv_model_t *model, const kv_object_t *branch, unsigned nested,
                      s_sum_t *sum)
{
    if (branch->kind != MSGPACK_KIND_ARRAY) {
        return false;
    }
    sum->items += branch->count;
    for (uint32_t i = 0; i < branch->count; i++) {
        const kv_object_t *operation = &branch->items[i];
        if (operation->kind != MSGPACK_KIND_ARRAY || operation->count < 2 ||
            operation->items[0].kind != MSGPACK_KIND_UINT) {
            return false;
        }
        const uint64_t number = operation->items[0].number;
        const kv_object_t *body = &operation->items[1];
        if (number == PROTOCOL_TRANSACTION) {
            if (!body->packed || nested == 3 || !s_body (model, body, nested + 1, sum)) {
                return false;
            }
            continue;
        }
        if (!s_permitted (number) ||
            kv_model_txn_decode (model, (uint16_t) number, body) == DTKV_CLIENT_REQ_ERROR) {
            return false;
        }
        sum->items += s_batch (number) ? body->items[0].count : 0;
    }
    return true;
}

static bool s_body (const kv_model_t *model, const kv_object_t *body, unsigned nested, s_sum_t *sum)
{
    if (body->count < 2 || body->items[0].kind != MSGPACK_KIND_ARRAY ||
        (body->count > 3 && body->items[3].kind != MSGPACK_KIND_NIL &&
         (body->items[3].kind != MSGPACK_KIND_UINT || body->items[3].number > DTKV_FLAGS_ALL))) {
        return false;
    }
    const kv_object_t *conditions = &body->items[0];
    sum->items += conditions->count;
    for (uint32_t i = 0; i < conditions->count; i++) {
        if (!s_condition_well_formed (&conditions->items[i])) {
            return false;
        }
        int wrong = kv_model_txn_path (model, conditions->items[i].items[1].bytes);
        sum->code = sum->code ? sum->code : wrong;
    }
    return s_branch (model, &body->items[1], nested, sum) &&
           (!s_else (body) || s_branch (model, s_else (body), nested, sum));
}

int kv_model_txn_check (const kv_model_t *model, const dtkv_limits_t *limits,
                        const kv_object_t *body)
{
    s_sum_t sum = {0};
    if (!s_body (model, body, 0, &sum)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    return sum.code ? sum.code : sum.items > limits->batch_items_max ? DTKV_BATCH_TOO_LARGE : 0;
}

static bool s_any_write (const kv_object_t *branch)
{
    for (uint32_t i = 0; i < branch->count; i++) {
        uint64_t operation = branch->items[i].items[0].number;
        if (operation == PROTOCOL_TRANSACTION) {
            if (kv_model_txn_writes (&branch->items[i].items[1])) {
                return true;
            }
            continue;
        }
        if (operation != PROTOCOL_GET && operation != PROTOCOL_LIST &&
            operation != PROTOCOL_BATCH_GET && operation != PROTOCOL_RANGE_LIST) {
            return true;
        }
    }
    return false;
}

bool kv_model_txn_writes (const kv_object_t *body)
{
    return s_any_write (&body->items[1]) || (s_else (body) && s_any_write (s_else (body)));
}

static bool s_relation (int order, uint64_t relation)
{
    const bool stands[] = {order == 0, order != 0, order<0, order> 0};
    return stands[relation];
}

// facts NULL: there is no such node.
static bool s_compares (const kv_object_t *operand, const kv_model_facts_t *facts)
{
    static const uint8_t kinds[] = {DTKV_IF_VERSION, DTKV_IF_MODIFY_INDEX, DTKV_IF_CREATE_INDEX, 0,
                                    KV_MODEL_FACT_OWNER};
    const uint64_t what = operand->items[0].number;
    const kv_object_t *wanted = &operand->items[2];
    if (what == 3) {
        return facts && !facts->directory &&
               s_relation (dtkv_bytes_compare (facts->value.data, facts->value.bytes,
                                               wanted->bytes.data, wanted->bytes.bytes),
                           operand->items[1].number);
    }
    const uint64_t number = facts ? facts->numbers[kinds[what]] : 0;
    return s_relation ((number > wanted->number) - (number < wanted->number),
                       operand->items[1].number);
}

// Of a range: every child in it. 0, DTKV_MOUNT_POINT or DTKV_BATCH_TOO_LARGE.
static int s_all_compare (const kv_model_t *model, const kv_object_t *condition, uint64_t *looks,
                          bool *hold)
{
    const kv_object_t *operand = &condition->items[2];
    kv_model_facts_t facts;
    uint64_t count = 0;
    *hold = true;
    for (size_t i = 0; kv_model_txn_child (model, condition->items[1].bytes, i, &facts); i++) {
        const bool from =
            dtkv_bytes_compare (facts.name.data, facts.name.bytes, operand->items[3].bytes.data,
                                operand->items[3].bytes.bytes) >= 0;
        const bool to =
            operand->items[4].kind == MSGPACK_KIND_NIL ||
            dtkv_bytes_compare (facts.name.data, facts.name.bytes, operand->items[4].bytes.data,
                                operand->items[4].bytes.bytes) < 0;
        const uint64_t what = operand->items[0].number;
        if (from && to && facts.is_mounted && what != DTKV_WHAT_VERSION &&
            what != DTKV_WHAT_OWNER) {
            *hold = false;
            return what == DTKV_WHAT_VALUE ? 0 : DTKV_MOUNT_POINT;
        }
        if (from && to) {
            count++;
            *hold = *hold && s_compares (operand, &facts);
        }
    }
    *hold = count ? *hold : s_compares (operand, NULL);
    if (count > *looks) {
        return DTKV_BATCH_TOO_LARGE;
    }
    *looks -= count;
    return 0;
}

static bool s_holds (const kv_model_t *model, const kv_object_t *condition)
{
    kv_model_facts_t facts;
    uint64_t kind = condition->items[0].number;
    bool there = kv_model_txn_facts (model, condition->items[1].bytes, &facts);
    if (kind == DTKV_IF_COMPARE) {
        return s_compares (&condition->items[2], there ? &facts : NULL);
    }
    if (!there) {
        return kind == DTKV_IF_ABSENT;
    }
    if (kind <= DTKV_IF_ABSENT) {
        return kind == DTKV_IF_EXISTS;
    }
    if (kind == DTKV_IF_VALUE) {
        msgpack_slice_t value = condition->items[2].bytes;
        return !facts.directory && facts.value.bytes == value.bytes &&
               (value.bytes == 0 || memcmp (facts.value.data, value.data, value.bytes) == 0);
    }
    if (kind == DTKV_IF_LOCK_TOKEN) {
        return kv_model_txn_token (model, condition->items[1].bytes, condition->items[2].number);
    }
    if ((kind == DTKV_IF_CHILD_VERSION && !facts.directory)) {
        return false;
    }
    return facts.numbers[kind] == condition->items[2].number;
}

static const kv_object_t *s_chosen (const kv_object_t *body, bool hold)
{
    static const kv_object_t nothing;
    const kv_object_t *branch = hold ? &body->items[1] : s_else (body);
    return branch ? branch : &nothing;
}

static void s_note (const kv_model_t *model, const kv_object_t *condition, dt_buffer_t *tested)
{
    const uint64_t kind = condition->items[0].number;
    const msgpack_slice_t path = condition->items[1].bytes;
    if (kind == DTKV_IF_VERSION || kind == DTKV_IF_MODIFY_INDEX || kind == DTKV_IF_CHILD_VERSION) {
        kv_model_txn_note (model, path, 0, kind == DTKV_IF_CHILD_VERSION, tested);
    } else if (kind >= DTKV_IF_COMPARE) {
        const kv_object_t *operand = condition->items[2].items;
        const uint64_t what = operand[0].number;
        if (what == DTKV_WHAT_MODIFY_INDEX && operand[1].number == DTKV_RELATION_LESS) {
            kv_model_txn_note (model, path, operand[2].number, false, tested);
        } else if (kind == DTKV_IF_COMPARE &&
                   (what == DTKV_WHAT_MODIFY_INDEX || what == DTKV_WHAT_VERSION)) {
            kv_model_txn_note (model, path, 0, false, tested);
        }
    }
}

// `tested` may be NULL.
static int s_judge (const kv_model_t *model, const kv_object_t *body, uint64_t *looks, bool *hold,
                    dt_buffer_t *tested)
{
    *hold = true;
    int code = 0;
    for (uint32_t i = 0; i < body->items[0].count && *hold && !code; i++) {
        const kv_object_t *condition = &body->items[0].items[i];
        if (condition->items[0].number == DTKV_IF_ALL_COMPARE) {
            code = s_all_compare (model, condition, looks, hold);
        } else {
            *hold = s_holds (model, condition);
        }
        if (tested && *hold && !code) {
            s_note (model, condition, tested);
        }
    }
    return code;
}

// Can all conditions that matter be judged?
static int s_judge_all (const kv_model_t *model, const kv_object_t *body, uint64_t *looks,
                        dt_buffer_t *tested)
{
    bool hold;
    int code = s_judge (model, body, looks, &hold, tested);
    const kv_object_t *branch = s_chosen (body, hold);
    for (uint32_t i = 0; i < branch->count && !code; i++) {
        if (branch->items[i].items[0].number == PROTOCOL_TRANSACTION) {
            code = s_judge_all (model, &branch->items[i].items[1], looks, tested);
        }
    }
    return code;
}

static bool s_fine (uint64_t operation, int code)
{
    return code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE ||
           (operation == PROTOCOL_GET && code == DTKV_NOT_FOUND) ||
           ((operation == PROTOCOL_MKDIR || operation == PROTOCOL_MKDIR_TEMP) &&
            code == DTKV_DIR_EXISTS);
}

static void s_write_item (dt_buffer_t *reply, int code)
{
    msgpack_write_array (reply, 2);
    msgpack_write_uint (reply, (uint64_t) code);
}

typedef struct {
    kv_model_t *model;
    const kv_model_t *before; // by which conditions are judged
    size_t end;               // the reply must not go beyond
} s_run_t;

static int s_run (const s_run_t *self, const kv_object_t *body, size_t start, dt_buffer_t *reply);

// Of a nested one the reply is a bin with a long header.
static int s_run_nested (const s_run_t *self, const kv_object_t *body, size_t start,
                         dt_buffer_t *reply)
{
    dt_buffer_t inner = {0};
    int code = s_run (self, body, start + 5, &inner);
    const uint8_t head[] = {0xc6, (uint8_t) (inner.bytes >> 24), (uint8_t) (inner.bytes >> 16),
                            (uint8_t) (inner.bytes >> 8), (uint8_t) inner.bytes};
    dt_buffer_append (reply, head, sizeof head);
    dt_buffer_append (reply, inner.data, inner.bytes);
    dt_buffer_deinit (&inner);
    return code;
}

// `start`: bytes of the whole reply that come before this one's.
static int s_run (const s_run_t *self, const kv_object_t *body, size_t start, dt_buffer_t *reply)
{
    bool hold;
    uint64_t looks = UINT64_MAX;
    (void) s_judge (self->before, body, &looks, &hold, NULL);
    const kv_object_t *branch = s_chosen (body, hold);
    msgpack_write_array (reply, 2);
    msgpack_write_bool (reply, hold);
    const size_t items_at = reply->bytes;
    msgpack_write_array (reply, branch->count);
    for (uint32_t i = 0; i < branch->count; i++) {
        const kv_object_t *items = branch->items[i].items;
        dt_buffer_t item = {0};
        size_t before = start + reply->bytes + 2; // the item's array and code
        int code = items[0].number == PROTOCOL_TRANSACTION
                       ? s_run_nested (self, &items[1], before, &item)
                       : kv_model_txn_operation (self->model, (uint16_t) items[0].number, &items[1],
                                                 before, &item);
        if (before + item.bytes > self->end) {
            code = DTKV_BATCH_TOO_LARGE;
        }
        if (s_fine (items[0].number, code)) {
            s_write_item (reply, code);
            dt_buffer_append (reply, item.data, item.bytes);
            dt_buffer_deinit (&item);
            continue;
        }
        dt_buffer_deinit (&item);
        reply->bytes = items_at;
        msgpack_write_array (reply, branch->count);
        for (uint32_t k = 0; k < branch->count; k++) {
            s_write_item (reply, k == i ? code : DTKV_BATCH_ABORTED);
            msgpack_write_nil (reply);
        }
        return code;
    }
    return DTKV_SUCCESS;
}

int kv_model_txn_run (kv_model_t *model, const kv_model_t *before, uint64_t looks,
                      const kv_object_t *body, size_t end, dt_buffer_t *reply)
{
    dt_buffer_t tested = {0};
    int code = s_judge_all (before, body, &looks, &tested);
    if (code) {
        dt_buffer_deinit (&tested);
        msgpack_write_nil (reply);
        return code;
    }
    const size_t start = reply->bytes;
    dt_buffer_t whole = {0};
    kv_model_txn_heed (model, tested);
    code = s_run (&(s_run_t){model, before, end}, body, start, &whole);
    kv_model_txn_heed (model, (dt_buffer_t){0});
    dt_buffer_deinit (&tested);
    dt_buffer_append (reply, whole.data, whole.bytes);
    dt_buffer_deinit (&whole);
    return code;
}
