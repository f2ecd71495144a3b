#include "dtkv/client/calls/client_send.h"

#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/wire/client_body.h"

// These operations send the flags or ignore them. All others refuse them.
static bool s_accepts_flags (dt_operation_t operation)
{
    return operation == DT_OPERATION_PUT_ATTACHED || operation == DT_OPERATION_TOPIC_SET ||
           operation == DT_OPERATION_RANGE_LIST || operation == DT_OPERATION_RANGE_REMOVE ||
           operation == DT_OPERATION_SESSION_OPEN_AS || operation == DT_OPERATION_SESSION_GET ||
           operation == DT_OPERATION_FORGET || operation == DT_OPERATION_RAISE_INDEX ||
           operation == DT_OPERATION_HISTORY_SEEK || operation == DT_OPERATION_DIFF;
}

static uint8_t *s_put (uint8_t *place, const client_element_t *element)
{
    const dt_bytes_t bytes = element->bytes;
    switch (element->kind) {
    case CLIENT_AS_NIL:
        return msgpack_put_nil (place);
    case CLIENT_AS_TRUE:
        return msgpack_put_true (place);
    case CLIENT_AS_NUMBER:
        return msgpack_put_uint (place, element->number);
    case CLIENT_AS_ENCODED:
        return bytes.bytes ? mempcpy (place, bytes.data, bytes.bytes) : place;
    default:
        return client_put_bytes (place, bytes);
    }
}

int client_send (dt_client_t *self, dt_operation_t operation, const client_element_t *body,
                 uint32_t count, const dt_call_options_t *options, dt_callback_t *callback,
                 void *user)
{
    const uint8_t flags = protocol_is (operation, PROTOCOL_KIND_WRITE) ? SLOT_WRITE : SLOT_SAFE;
    client_call_t call = {(uint8_t) operation, flags, options, callback, user, {0}};
    call.route.attaches = operation == DT_OPERATION_PUT_ATTACHED && body[2].number != 0;
    size_t room = MSGPACK_HEADER_BYTES_MAX;
    uint32_t elements = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!client_bytes_valid (body[i].bytes)) {
            return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
        }
        if (body[i].kind == CLIENT_AS_PATH) {
            client_route_call (self, &call, body[i].bytes);
        }
        room += client_room (body[i].bytes);
        elements += body[i].kind == CLIENT_AS_ENCODED ? (uint32_t) body[i].number : 1;
    }
    if (client_flags (options) && !s_accepts_flags (operation)) {
        return client_refuse (DT_INVALID, CLIENT_NO_FLAGS);
    }
    client_request_t request;
    uint8_t *place;
    const int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, elements);
        for (uint32_t i = 0; i < count; i++) {
            place = s_put (place, &body[i]);
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}
