// Requests about the past.

#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"

// [ path, index, flags ? ]
int dt_client_get_at_async (dt_client_t *self, dt_bytes_t path, uint64_t index,
                            const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (path)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_GET_AT, SLOT_SAFE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    uint32_t flags = client_flags (options);
    int rc = client_request_begin (&request, self, &call,
                                   1 + client_room (path) + 2 * MSGPACK_HEADER_BYTES_MAX, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, flags ? 3 : 2);
        place = client_put_bytes (place, path);
        place = msgpack_put_uint (place, index);
        if (flags) {
            place = msgpack_put_uint (place, flags);
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}

// [ path, from-index, to-index, flags, items-max, after ? ]
int dt_client_diff_async (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                          const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    if (!range || !client_bytes_valid (path) || !client_bytes_valid (range->after)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_DIFF, SLOT_SAFE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    size_t room =
        1 + client_room (path) + client_room (range->after) + 4 * MSGPACK_HEADER_BYTES_MAX;
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, range->after.bytes ? 6 : 5);
        place = client_put_bytes (place, path);
        place = msgpack_put_uint (place, range->from_index);
        place = msgpack_put_uint (place, range->to_index);
        place = msgpack_put_uint (place, client_flags (options));
        place = msgpack_put_uint (place, range->items_max);
        if (range->after.bytes) {
            place = client_put_bytes (place, range->after);
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}
