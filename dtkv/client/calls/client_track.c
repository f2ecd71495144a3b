#include "dtkv/client/calls/client_track.h"

#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/wire/client_stages.h"

int client_track_async (dt_client_t *self, dt_bytes_t path, dt_callback_t *callback, void *user)
{
    const client_element_t body = client_as_path (path);
    return client_send (self, DT_OPERATION_TRACK, &body, 1, NULL, callback, user);
}

static int s_untrack_async (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (1)};
    return client_send (self, DT_OPERATION_TRACK, body, 2, options, callback, user);
}

int client_untrack (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                    dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_untrack_async, path, options);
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
