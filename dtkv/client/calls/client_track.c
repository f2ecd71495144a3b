#include "dtkv/client/calls/client_track.h"

#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"
#include "dtkv/client/wire/client_stages.h"

int client_track_async (dt_client_t *self, dt_bytes_t path, dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_TRACK, SLOT_WRITE, NULL, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, &call, 1 + client_room (path), &place);
    if (rc == 0) {
        place = client_put_bytes (msgpack_put_array (place, 1), path);
        client_request_end (&request, &call, place);
    }
    return rc;
}

void client_track_ask (dt_client_t *self, dt_bytes_t path)
{
    self->tracked_id = path.bytes > 0 ? protocol_changed_id (path.data, path.bytes) : 0;
}

protocol_changed_t client_track_result (const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    if (client_result_extra (result, PROTOCOL_EXTRA_CHANGED, &cursor)) {
        return protocol_changed_read (&cursor);
    }
    return (protocol_changed_t){0};
}
