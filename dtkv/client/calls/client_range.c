// Range operations on the children of a directory.

#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_body.h"
#include "dtkv/client/wire/client_removal.h"

// [ path, from or nil, to or nil, flags ], and for a listing also: items-max, bytes-max, index ?
static int s_send (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                   const dt_range_t *range, const dt_call_options_t *options,
                   dt_callback_t *callback, void *user)
{
    if (!range) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    const bool lists = operation == DT_OPERATION_RANGE_LIST;
    if (!lists && !client_removal_is_bounded (range)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BOUND);
    }
    const client_element_t body[] = {
        client_as_path (path),
        client_nil_if (range->from.bytes == 0, client_as_bytes (range->from)),
        client_nil_if (range->to_end, client_as_bytes (range->to)),
        client_as_number (client_flags (options) | (lists && range->reverse ? DT_REVERSE : 0)),
        client_as_number (range->items_max),
        client_as_number (range->bytes_max),
        client_as_number (range->index),
    };
    const uint32_t count = !lists ? 4 : range->index ? 7 : 6;
    return client_send (self, operation, body, count, options, callback, user);
}

int dt_client_range_list_async (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                const dt_call_options_t *options, dt_callback_t *callback,
                                void *user)
{
    return s_send (self, DT_OPERATION_RANGE_LIST, path, range, options, callback, user);
}

static int s_list (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_range_list_async, path, range, options);
}

int dt_client_range_list (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    if (!range || !protocol_past_is_marked (range->index)) {
        return s_list (self, path, range, options, result_p);
    }
    if (client_flags (options) & DT_RECURSIVE) {
        return client_past_list (self, path, range, options, result_p);
    }
    dt_result_t *result = NULL;
    int64_t began_ms = 0;
    int code;
    do {
        code = s_list (self, path, range, options, &result);
    } while (client_past_waits (self, options, &began_ms, &result));
    if (dt_result_reason (result) == DT_REASON_BEFORE_MOVE) {
        dt_result_free (&result);
        code = client_past_list (self, path, range, options, &result);
    }
    return client_return_result (code, &result, result_p);
}

int dt_client_range_remove_async (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                  const dt_call_options_t *options, dt_callback_t *callback,
                                  void *user)
{
    return s_send (self, DT_OPERATION_RANGE_REMOVE, path, range, options, callback, user);
}
