#include "dtkv/client/calls/client_seek.h"

#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/wire/client_cursor.h"

int client_seek_async (dt_client_t *self, dt_bytes_t path, const client_seek_t *seek,
                       const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (seek->writes),
                                     client_as_number (seek->time_ms),
                                     client_as_number (seek->index)};
    return client_send (self, DT_OPERATION_HISTORY_SEEK, body, 4, options, callback, user);
}

bool client_seek_advance (client_seek_t *seek, const dt_result_t *result)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    if (result->code != DT_SUCCESS || msgpack_cursor_array (&cursor) < 2) {
        return false;
    }
    seek->index = msgpack_cursor_uint (&cursor);
    seek->is_found = msgpack_cursor_take_nil (&cursor);
    seek->writes = seek->is_found ? 0 : msgpack_cursor_uint (&cursor);
    return cursor.rc == 0;
}
