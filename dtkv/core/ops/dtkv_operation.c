#include "dtkv/core/ops/dtkv_operation.h"

#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

const dtkv_definition_t dtkv_undefined = {0};

int dtkv_run_write (dtkv_context_t *self, uint16_t operation, const dtkv_request_t *request)
{
    dtkv_write_fn *write = dtkv_definition (operation)->write;
    if (!write) {
        return dtkv_reply_nil (self, DTKV_CLIENT_REQ_ERROR);
    }
    dtkv_types_t *types = self->types;
    if (!types || !self->tree->has_level_13 || dtkv_part_is_promised (self->part)) {
        return write (self, request);
    }
    types->request = request;
    types->operation = operation;
    types->is_searched = false;
    const int code = write (self, request);
    types->request = NULL;
    dt_buffer_deinit (&types->written);
    return code;
}

int dtkv_run_read (const dtkv_view_t *view, uint16_t operation, const dtkv_request_t *request,
                   dt_buffer_t *reply)
{
    dtkv_read_fn *read = dtkv_definition (operation)->read;
    if (!read) {
        return dtkv_answer_nil (reply, DTKV_CLIENT_REQ_ERROR);
    }
    return read (view, request, reply);
}

bool dtkv_operation_known (uint32_t operation)
{
    return dtkv_definition (operation) != &dtkv_undefined ||
           protocol_is (operation, PROTOCOL_KIND_STREAM);
}

bool dtkv_operation_writes (uint16_t operation, const void *body, size_t bytes)
{
    return operation == PROTOCOL_TRANSACTION ? dtkv_transaction_writes (body, bytes)
                                             : protocol_is (operation, PROTOCOL_KIND_WRITE);
}

int dtkv_operation_validate (uint16_t operation, const void *body, size_t bytes,
                             const dtkv_limits_t *limits)
{
    dtkv_request_t request;
    return dtkv_request_decode (&request, operation, body, bytes, limits);
}

// Whether the body of a get is only a valid path, or that of a put only a valid path and value.
// Most are, and this finds it out in half the time that decoding takes.
static bool s_is_plain (bool has_value, const void *body, size_t bytes, const dtkv_limits_t *limits)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (body, bytes);
    if (msgpack_cursor_array (&cursor) != (has_value ? 2 : 1)) {
        return false;
    }
    const msgpack_slice_t key = msgpack_cursor_bytes (&cursor);
    const msgpack_slice_t value = has_value ? msgpack_cursor_bytes (&cursor) : (msgpack_slice_t){0};
    dtkv_path_t path;
    return msgpack_cursor_finished (&cursor) && value.bytes <= limits->value_bytes_max &&
           dtkv_path_parse (&path, key.data, key.bytes, limits) == 0;
}

int dtkv_operation_admit (uint16_t operation, const void *body, size_t bytes,
                          const dtkv_limits_t *limits)
{
    if ((operation == PROTOCOL_PUT || operation == PROTOCOL_GET) &&
        s_is_plain (operation == PROTOCOL_PUT, body, bytes, limits)) {
        return 0;
    }
    dtkv_request_t request;
    int code = dtkv_request_decode (&request, operation, body, bytes, limits);
    if (code != 0 || !request.unknown) {
        return code;
    }
    return dtkv_piece_is_inside (operation, (msgpack_slice_t){body, bytes}) ? DTKV_CLIENT_REQ_ERROR
                                                                            : PROTOCOL_HAS_UNKNOWN;
}
