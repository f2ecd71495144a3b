#include "dtkv/core/ops/dtkv_transaction.h"

#include "base/dt_level.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "transport/protocol/protocol_explain.h"
#include "transport/protocol/protocol_operation.h"

// Of what an operation holds, where the body, the list and the item are arrays already and the
// request is one around them.
enum { ITEM_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 4 };

_Static_assert((int) DTKV_TRANSACTION_NESTED_MAX == (int) PROTOCOL_TRANSACTION_NESTED_MAX,
               "a refusal names the limit");

// Read the header of an array and how many elements there are behind the first `required`.
static uint32_t s_open (msgpack_cursor_t *cursor, uint32_t required)
{
    uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < required) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return elements - required;
}

// Read over elements that are not known; true if they may say something.
static bool s_skip (msgpack_cursor_t *cursor, uint32_t elements)
{
    bool unknown = false;
    for (; elements && cursor->rc == 0; elements--) {
        unknown |= msgpack_cursor_take_unknown (cursor, ITEM_DEPTH);
    }
    return unknown;
}

dtkv_transaction_item_t dtkv_transaction_item (msgpack_cursor_t *cursor)
{
    dtkv_transaction_item_t self;
    uint32_t left = s_open (cursor, 2);
    self.operation = (uint16_t) msgpack_cursor_uint_max (cursor, UINT16_MAX);
    self.body = self.operation == PROTOCOL_TRANSACTION ? msgpack_cursor_bytes (cursor)
                                                       : msgpack_cursor_object (cursor, ITEM_DEPTH);
    self.unknown = s_skip (cursor, left);
    return self;
}

msgpack_cursor_t dtkv_transaction_inside (const dtkv_transaction_item_t *item)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, item->body.data, item->body.bytes);
    (void) msgpack_cursor_array (&cursor);
    return cursor;
}

// --- scanning ------------------------------------------------------------------------------------

// What stands in a transaction, with those that are nested.
typedef struct {
    bool writes;    // one of its operations is a write
    bool nests;     // one is a transaction
    bool unknown;   // there are elements that this version does not know
    uint64_t items; // conditions, operations and items of batches
    int code;       // of the first wrong path of a condition
} s_found_t;

typedef struct {
    const dtkv_limits_t *limits;
    s_found_t *found;
    unsigned nested; // how deep this one stands
} s_scan_t;

static void s_decode (const s_scan_t *self, dtkv_decoder_t *decoder, dtkv_request_t *request);

// Read a nested one exactly as it is read by itself: who judges it does that. False: it is no
// transaction, or stands too deep; so this nests no deeper than that bound.
static bool s_scan_nested (const s_scan_t *self, const dtkv_transaction_item_t *item)
{
    const s_scan_t inner = {self->limits, self->found, self->nested + 1};
    dtkv_decoder_t decoder = {.limits = self->limits, .flags_all = DTKV_FLAGS_ALL};
    dtkv_request_t request;
    msgpack_cursor_init (&decoder.cursor, item->body.data, item->body.bytes);
    self->found->nests = true;
    if (inner.nested > DTKV_TRANSACTION_NESTED_MAX) {
        return false;
    }
    dtkv_decoder_open (&decoder, dtkv_definition (PROTOCOL_TRANSACTION)->required);
    s_decode (&inner, &decoder, &request);
    const int code = dtkv_decoder_close (&decoder);
    self->found->unknown |= decoder.unknown;
    return code != DTKV_CLIENT_REQ_ERROR;
}

static bool s_scan_operation (const s_scan_t *self, const dtkv_transaction_item_t *item)
{
    s_found_t *found = self->found;
    dtkv_request_t request;
    found->unknown |= item->unknown;
    if (item->operation == PROTOCOL_TRANSACTION) {
        return s_scan_nested (self, item);
    }
    const bool may_be_inside = protocol_may_be_inside (item->operation, PROTOCOL_INSIDE_TRANSACTION);
    if ((!may_be_inside && item->operation != PROTOCOL_PATCH) ||
        dtkv_request_decode (&request, item->operation, item->body.data, item->body.bytes,
                             self->limits) == DTKV_CLIENT_REQ_ERROR) {
        return false;
    }
    // The limit has been applied to the client's request, so its pieces do not count.
    const bool is_piece = dtkv_piece_role (item->operation, &request) != DTKV_PIECE_NONE;
    found->items = is_piece ? found->items - 1 : found->items + request.item_count;
    found->writes |= dtkv_operation_writes (item->operation, NULL, 0);
    found->unknown |= request.unknown;
    return may_be_inside || is_piece;
}

static void s_scan_branch (const s_scan_t *self, msgpack_cursor_t *cursor)
{
    uint32_t count = msgpack_cursor_array (cursor);
    self->found->items += count;
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        const dtkv_transaction_item_t item = dtkv_transaction_item (cursor);
        if (cursor->rc == 0 && !s_scan_operation (self, &item)) {
            msgpack_cursor_fail (cursor);
        }
    }
}

static void s_scan_lists (const s_scan_t *self, msgpack_cursor_t *cursor, bool has_else)
{
    s_found_t *found = self->found;
    uint32_t conditions = msgpack_cursor_array (cursor);
    found->items += conditions;
    for (uint32_t i = 0; i < conditions && cursor->rc == 0; i++) {
        dtkv_path_t path;
        const dtkv_compare_t condition = dtkv_compare_read (cursor);
        int wrong =
            dtkv_path_parse (&path, condition.path.data, condition.path.bytes, self->limits);
        found->code = found->code ? found->code : wrong;
        found->unknown |= condition.unknown;
    }
    s_scan_branch (self, cursor);
    if (has_else && !msgpack_cursor_take_nil (cursor)) {
        s_scan_branch (self, cursor);
    }
}

// [ [ condition ... ], [ [ operation, body ] ... ], [ [ operation, body ] ... ] ?, flags ? ]
static void s_decode (const s_scan_t *self, dtkv_decoder_t *decoder, dtkv_request_t *request)
{
    request->items = decoder->cursor;
    bool has_else = decoder->left > 0;
    decoder->left -= has_else;
    s_scan_lists (self, &decoder->cursor, has_else);
    request->items.end = decoder->cursor.place;
    request->flags = dtkv_decoder_flags (decoder);
}

static void s_decode_transaction (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    s_found_t found = {0};
    const s_scan_t scan = {decoder->limits, &found, 0};
    s_decode (&scan, decoder, request);
    request->transaction.writes = found.writes;
    request->transaction.nests = found.nests;
    decoder->unknown = found.unknown;
    dtkv_decoder_refuse (decoder, found.code);
    if (found.items > decoder->limits->batch_items_max) {
        dtkv_decoder_refuse (decoder, DTKV_BATCH_TOO_LARGE);
    }
}

// --- what it takes -------------------------------------------------------------------------------

typedef uint32_t (s_measure_fn) (const dtkv_transaction_item_t *item, unsigned nested);

// The highest measure of an operation of either branch; `enough` ends the search, and stands for a
// body that cannot be read. `nested` tells how deep this one stands: nothing may be scanned yet.
static uint32_t s_highest (const void *body, size_t bytes, s_measure_fn *measure, uint32_t enough,
                           unsigned nested)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    uint32_t branches = s_open (&cursor, 1);
    msgpack_cursor_skip (&cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
    branches = branches < 2 ? branches : 2;
    uint32_t highest = 0;
    for (; branches && cursor.rc == 0; branches--) {
        if (msgpack_cursor_take_nil (&cursor)) {
            continue;
        }
        uint32_t count = msgpack_cursor_array (&cursor);
        for (; count && cursor.rc == 0 && highest < enough; count--) {
            const dtkv_transaction_item_t item = dtkv_transaction_item (&cursor);
            uint32_t found = cursor.rc == 0 ? measure (&item, nested) : 0;
            highest = found > highest ? found : highest;
        }
        if (highest >= enough) {
            return enough;
        }
    }
    return cursor.rc != 0 ? enough : highest;
}

static uint32_t s_writes (const dtkv_transaction_item_t *item, unsigned nested)
{
    if (item->operation != PROTOCOL_TRANSACTION) {
        return dtkv_operation_writes (item->operation, NULL, 0);
    }
    return nested == DTKV_TRANSACTION_NESTED_MAX ||
           s_highest (item->body.data, item->body.bytes, s_writes, 1, nested + 1) > 0;
}

bool dtkv_transaction_writes (const void *body, size_t bytes)
{
    return s_highest (body, bytes, s_writes, 1, 0) > 0;
}

static uint32_t s_level (const dtkv_transaction_item_t *item, unsigned nested)
{
    if (item->operation == PROTOCOL_TRANSACTION) {
        return nested < DTKV_TRANSACTION_NESTED_MAX
                   ? s_highest (item->body.data, item->body.bytes, s_level, DT_LEVEL, nested + 1)
                   : 0;
    }
    return protocol_may_be_inside (item->operation, PROTOCOL_INSIDE_TRANSACTION)
               ? dtkv_operation_level (item->operation, item->body.data, item->body.bytes)
               : 0;
}

uint32_t dtkv_transaction_level (const void *body, size_t bytes)
{
    return s_highest (body, bytes, s_level, DT_LEVEL, 0);
}

static uint32_t s_publishes (const dtkv_transaction_item_t *item, unsigned nested)
{
    if (item->operation != PROTOCOL_TRANSACTION || nested == DTKV_TRANSACTION_NESTED_MAX) {
        return dtkv_operation_has (item->operation, DTKV_PUBLISHES);
    }
    return s_highest (item->body.data, item->body.bytes, s_publishes, 1, nested + 1);
}

bool dtkv_transaction_publishes (const void *body, size_t bytes)
{
    return s_highest (body, bytes, s_publishes, 1, 0) > 0;
}

// --- visiting ------------------------------------------------------------------------------------

void dtkv_transaction_visit (msgpack_cursor_t cursor, dtkv_condition_fn *condition,
                             dtkv_operation_fn *operation, void *context)
{
    for (uint32_t count = msgpack_cursor_array (&cursor); count; count--) {
        const msgpack_slice_t path = dtkv_compare_read (&cursor).path;
        if (condition) {
            condition (context, path);
        }
    }
    while (msgpack_cursor_left (&cursor) && !msgpack_cursor_take_nil (&cursor)) {
        for (uint32_t count = msgpack_cursor_array (&cursor); count; count--) {
            const dtkv_transaction_item_t item = dtkv_transaction_item (&cursor);
            operation (context, item.operation, item.body);
        }
    }
}

uint32_t dtkv_transaction_choose (msgpack_cursor_t *cursor, bool hold)
{
    if (!hold) {
        msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
        if (msgpack_cursor_left (cursor) == 0 || msgpack_cursor_take_nil (cursor)) {
            return 0;
        }
    }
    return msgpack_cursor_array (cursor);
}

void dtkv_transaction_visit_branch (msgpack_cursor_t cursor, bool hold,
                                    dtkv_operation_fn *operation, void *context)
{
    msgpack_cursor_skip (&cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
    for (uint32_t count = dtkv_transaction_choose (&cursor, hold); count; count--) {
        const dtkv_transaction_item_t item = dtkv_transaction_item (&cursor);
        operation (context, item.operation, item.body);
    }
}

DTKV_WRITE (transaction, 2, s_decode_transaction);
