// Range operations on the children of a directory.

#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"

static uint8_t *s_put_name (uint8_t *place, dt_bytes_t name, bool given)
{
    return given ? client_put_bytes (place, name) : msgpack_put_nil (place);
}

// Begin a body with this many elements: [ path, from or nil, to or nil, flags. The caller writes
// the remaining elements.
static int s_begin (client_request_t *request, dt_client_t *self, client_call_t *call,
                    dt_bytes_t path, const dt_range_t *range, uint32_t elements, uint8_t **place)
{
    bool ends = range && !range->to_end;
    if (!range || !client_bytes_valid (path) || !client_bytes_valid (range->from) ||
        (ends && !client_bytes_valid (range->to))) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_route_call (self, call, path);
    size_t room = 1 + client_room (path) + client_room (range->from) +
                  (ends ? client_room (range->to) : 1) + 4 * MSGPACK_HEADER_BYTES_MAX;
    int rc = client_request_begin (request, self, call, room, place);
    if (rc) {
        return rc;
    }
    bool reverse = range->reverse && call->operation == DT_OPERATION_RANGE_LIST;
    *place = msgpack_put_array (*place, elements);
    *place = client_put_bytes (*place, path);
    *place = s_put_name (*place, range->from, range->from.bytes);
    *place = s_put_name (*place, range->to, ends);
    *place = msgpack_put_uint (*place, client_flags (call->options) | (reverse ? DT_REVERSE : 0));
    return 0;
}

// [ path, from or nil, to or nil, flags, items-max, bytes-max, index ? ]
int dt_client_range_list_async (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                const dt_call_options_t *options, dt_callback_t *callback,
                                void *user)
{
    client_call_t call = {DT_OPERATION_RANGE_LIST, SLOT_SAFE, options, callback, user, {0}};
    client_request_t request;
    uint8_t *place;
    int rc = s_begin (&request, self, &call, path, range, range && range->index ? 7 : 6, &place);
    if (rc == 0) {
        place = msgpack_put_uint (place, range->items_max);
        place = msgpack_put_uint (place, range->bytes_max);
        if (range->index) {
            place = msgpack_put_uint (place, range->index);
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}

// [ path, from or nil, to or nil, flags ]
int dt_client_range_remove_async (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                  const dt_call_options_t *options, dt_callback_t *callback,
                                  void *user)
{
    client_call_t call = {DT_OPERATION_RANGE_REMOVE, SLOT_WRITE, options, callback, user, {0}};
    client_request_t request;
    uint8_t *place;
    int rc = s_begin (&request, self, &call, path, range, 4, &place);
    if (rc == 0) {
        client_request_end (&request, &call, place);
    }
    return rc;
}
