#include "dtkv/client/calls/client_seek.h"

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"

int client_seek_async (dt_client_t *self, dt_bytes_t path, const client_seek_t *seek,
                       const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_HISTORY_SEEK, SLOT_SAFE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    const size_t room = 1 + client_room (path) + 3 * (size_t) MSGPACK_HEADER_BYTES_MAX;
    const int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = client_put_bytes (msgpack_put_array (place, 4), path);
        place = msgpack_put_uint (place, seek->writes);
        place = msgpack_put_uint (place, seek->time_ms);
        place = msgpack_put_uint (place, seek->index);
        client_request_end (&request, &call, place);
    }
    return rc;
}

bool client_seek_advance (client_seek_t *seek, const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    if (result->code != DT_SUCCESS || msgpack_cursor_array (&cursor) < 2) {
        return false;
    }
    seek->index = msgpack_cursor_uint (&cursor);
    seek->is_found = msgpack_cursor_take_nil (&cursor);
    seek->writes = seek->is_found ? 0 : msgpack_cursor_uint (&cursor);
    return cursor.rc == 0;
}

static int s_seek_page (dt_client_t *self, dt_bytes_t path, const client_seek_t *seek,
                        const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, client_seek_async, path, seek, options);
}

int client_seek (dt_client_t *self, dt_bytes_t path, client_seek_t *seek,
                 const dt_call_options_t *options)
{
    int code = DT_SUCCESS;
    while (code == DT_SUCCESS && !seek->is_found) {
        dt_result_t *result = NULL;
        code = s_seek_page (self, path, seek, options, &result);
        if (code == DT_SUCCESS && !client_seek_advance (seek, result)) {
            code = DT_MALFORMED;
        }
        dt_result_free (&result);
    }
    return code;
}
